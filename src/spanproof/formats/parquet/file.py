"""Tables as one Parquet file: a row a record, for anybody's queries, and the same tables back.

The columns are those of `rows`, and `footer` holds resources and scopes once more, with those that
have no records. A file as it was written is read by its footer, without the columns that repeat it;
one that another tool has rewritten is read by its rows, and so are row groups of a file whose
footer is too large to hold. Compressed with zstd, with checksums.

Refuses to know other Parquet files: they are a TraceError.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import ExitStack
from functools import partial
from itertools import accumulate
from math import inf
from os import SEEK_END, PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO, Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.errors import LimitError, TraceError, exceeded_size
from spanproof.formats.log import Log
from spanproof.formats.parquet import footer, nesting
from spanproof.formats.parquet.casting import cast_column, make_nulls
from spanproof.formats.parquet.rows import (
    COLUMN_OF,
    HINT,
    ORIGINS,
    SIGNALS,
    VERSION,
    as_trace_errors,
    file_schema,
    find_columns,
    make_table,
    own_columns,
    read_rows,
    split_into_rows,
)
from spanproof.table import views
from spanproof.table.batches import Batches
from spanproof.table.mixed import Mixed

if TYPE_CHECKING:
    from pyarrow.parquet import FileMetaData

MAX_BYTES: Final = 2**30
BATCH_BYTES: Final = 2**24
_ROW_GROUP: Final = 2**17
_ROW_GROUP_BYTES: Final = 2**26  # in memory, with each row's copy of its resource
_REPEATS: Final = 8  # times the limit that those copies may be, since few are held at once
_GATHERED_MAX: Final = 2**22  # bytes of one column in one row group
_FOOTER_BYTES_MIN: Final = 2**20
_FOOTER_BATCHES: Final = 2  # the largest footer that is held while row groups are read, in batches


def write_parquet(tables: Batches | Mixed, path: str | PathLike[str] | BinaryIO) -> None:
    """Write a table, or those of several signals, to a file, by its path or opened.

    Raises LimitError where resources, scopes and residue are more than METADATA_MAX. OSError
    is the caller's. O(rows × attributes of their resources).
    """
    import pyarrow.parquet as pq

    parts = tables.tables if isinstance(tables, Mixed) else (tables,)
    signals, packed = [table.signal for table in parts], footer.pack_batches(parts)
    schema = file_schema(signals).with_metadata({footer.FORMAT: b"%d" % VERSION})
    with ExitStack() as stack:
        if isinstance(path, (str, PathLike)):
            path = stack.enter_context(Path(path).open("wb"))
        sink = pa.PythonFile(path, "w")
        writer = pq.ParquetWriter(
            sink,
            schema,
            compression="zstd",
            # Always: a long text that recurs is to stay one text, here and for the reader.
            dictionary_pagesize_limit=2**30,
            write_page_checksum=True,
        )
        stack.enter_context(writer)
        for i, table in enumerate(parts):
            for rows in split_into_rows(table, _ROW_GROUP, _ROW_GROUP_BYTES):
                columns = rows.columns if len(parts) == 1 else _as_column(rows, schema, i)
                writer.write_table(pa.Table.from_arrays(columns, schema=schema))
        writer.add_key_value_metadata(footer.complete_footer(packed, signals, sink.tell()))


def _as_column(rows: pa.RecordBatch, schema: pa.Schema, place: int) -> list[pa.Array]:
    """One signal's rows as structs, beside nulls for the other signals."""
    structs = pa.StructArray.from_arrays(rows.columns, fields=list(schema.field(place).type))
    return [structs if i == place else pa.nulls(len(rows), f.type) for i, f in enumerate(schema)]


def read_mixed(
    source: str | PathLike[str] | BinaryIO, *, max_bytes: int = MAX_BYTES, log: Log | None = None
) -> Mixed:
    """Everything in a file that `write_parquet` wrote. `log` is that of `read_rows`.

    Raises TraceError for any other file and for a damaged one, LimitError where it unpacks to
    more than `max_bytes`; OSError only for a path that cannot be opened. O(rows).
    """
    if isinstance(source, (str, PathLike)):
        with Path(source).open("rb") as file:
            return _Reader(file, log=log).read_whole(max_bytes)
    return _Reader(source, log=log).read_whole(max_bytes)


class RowGroup(NamedTuple):
    """The sizes are those of the columns that are read; `unpacked_bytes` is an estimate."""

    n_rows: int
    stored_bytes: int
    unpacked_bytes: int


def list_row_groups(file: BinaryIO | pa.NativeFile) -> list[RowGroup]:
    """The row groups of a seekable file, from its footer. Raises as `read_mixed` does."""
    return _Reader(file).groups


def read_row_groups(
    file: BinaryIO | pa.NativeFile,
    groups: Iterable[int],
    *,
    batch_bytes: int = BATCH_BYTES,
    log: Log | None = None,
) -> Iterator[Mixed]:
    """The records of these row groups in order, in tables of about `batch_bytes`.

    Each table has the resources and scopes from its first record's to its last's, and counts its
    requests from 0. Raises TraceError. Memory: a few tables and one group's dictionaries; in
    layout 1, the footer too.
    """
    most = max(_FOOTER_BATCHES * batch_bytes, _FOOTER_BYTES_MIN)
    return _Reader(file, most, log).read_groups(groups, batch_bytes)


class _Reader:
    """An open file: which columns are read, and whether its footer describes its rows."""

    def __init__(
        self, file: BinaryIO | pa.NativeFile, footer_bytes: float = inf, log: Log | None = None
    ) -> None:
        """A footer of more than `footer_bytes` is not used if the rows can do without it."""
        import pyarrow.parquet as pq

        self._log = log
        self._open = partial(
            pq.ParquetFile,
            file,
            page_checksum_verification=True,
            thrift_string_size_limit=2 * footer.METADATA_MAX,
            thrift_container_size_limit=2**24,
            buffer_size=2**16,  # or whole column chunks are held
            pre_buffer=False,
        )
        with as_trace_errors():
            self.parquet = self._open()
            metadata, schema = self.parquet.metadata, self.parquet.schema_arrow
            offset = file.seek(0, SEEK_END) - 8 - metadata.serialized_size
            self.footer = footer.read_footer(metadata.metadata or {}, offset)
            if (
                self.footer
                and self.footer.version > 1
                and self.footer.unpacked_bytes > footer_bytes
            ):
                self.footer = None
            leaves = [metadata.schema.column(i) for i in range(metadata.num_columns)]
            if self.footer is None:
                self.columns = [name for names in find_columns(schema).values() for name in names]
            else:
                signals = self.footer.signals
                if not schema.equals(file_schema(signals, self.footer.version)):
                    raise TraceError("Parquet whose columns are not a table's", hint=HINT)
                self.columns = [
                    self._path(signal.name, name)
                    for signal in signals
                    for name in nesting.schema_of(signal).names
                    if name != "service_name"
                ]
            prefixes = tuple(f"{name}." for name in self.columns)
            self.leaves = {
                i: leaf.path
                for i, leaf in enumerate(leaves)
                if f"{leaf.path}.".startswith(prefixes)
            }
            self.groups = measure_groups(metadata, self.leaves)

    def _path(self, signal: str, column: str) -> str:
        several = self.footer and len(self.footer.signals) > 1
        return f"{COLUMN_OF[signal]}.{column}" if several else column

    def _unnest(self, rows: pa.RecordBatch, signal: str) -> footer.Named:
        columns = own_columns(rows, signal if self._path(signal, "") else None)
        return nesting.batches_of(SIGNALS[signal], columns)

    def _batches(self, group: int, batch_bytes: int) -> Iterator[pa.RecordBatch]:
        # Arrow reads a nested dictionary only within one row group at a time.
        size = self.groups[group]
        n = max(1, min(size.n_rows, size.n_rows * batch_bytes // max(size.unpacked_bytes, 1)))
        parquet = self.parquet
        if self.footer is None:
            metadata = parquet.metadata
            coded = find_dictionaries(metadata, group)
            texts = [i for i in coded if metadata.schema.column(i).logical_type.type == "STRING"]
            parquet = self._open(metadata=metadata, read_dictionary=texts)
        return parquet.iter_batches(n, [group], self.columns, use_threads=False)

    def read_whole(self, max_bytes: int) -> Mixed:
        if self.footer is None:
            return self._read_rewritten(max_bytes)
        check_size([*self.groups, RowGroup(0, 0, self.footer.unpacked_bytes)], max_bytes)
        with as_trace_errors():
            groups = [self.parquet.read_row_group(i, self.columns) for i in range(len(self.groups))]
            rows = pa.concat_tables(groups or [self.parquet.read(self.columns)])
            del groups
            rows = rows.unify_dictionaries().combine_chunks()
            whole = pa.RecordBatch.from_arrays(
                [c.chunk(0) if c.num_chunks else make_nulls(0, c.type) for c in rows.columns],
                schema=rows.schema,
            )
            tables: dict[str, Any] = {
                name: make_table(SIGNALS[name], around | self._unnest(whole, name))
                for name, around in self.footer.unpack().items()
            }
        return Mixed(**tables)

    def _read_rewritten(self, max_bytes: int) -> Mixed:
        own = [i for i, path in self.leaves.items() if not ORIGINS.keys() & path.split(".")[:2]]
        check_size(measure_groups(self.parquet.metadata, own), max_bytes)
        check_size(self.groups, max_bytes, times=_REPEATS)
        parts, size = [], 0
        for part in self.read_groups(range(len(self.groups)), _ROW_GROUP_BYTES):
            parts.append(part)
            if (size := size + sum(table.nbytes for table in part.tables)) > max_bytes:
                raise refuse_size(max_bytes)
        return Mixed.concat(parts)

    def read_groups(self, groups: Iterable[int], batch_bytes: int) -> Iterator[Mixed]:
        before: dict[str, dict[str, int]] = {}
        following = -1
        firsts = [0, *accumulate(size.n_rows for size in self.groups)]
        with as_trace_errors():
            stored = self.footer.unpack() if self.footer else {}
        for group in groups:
            with as_trace_errors():
                if group != following:
                    before = {
                        name: self._count_rows(name, around["residue"], group)
                        for name, around in stored.items()
                    }
                following = group + 1
                at = firsts[group]
                for rows in self._batches(group, batch_bytes):
                    yield (
                        self._join(rows, stored, before)
                        if stored
                        else read_rows(rows, self._log, at)
                    )
                    at += len(rows)

    def _join(
        self,
        rows: pa.RecordBatch,
        stored: dict[str, footer.Named],
        before: dict[str, dict[str, int]],
    ) -> Mixed:
        """The tables of these rows and their share of the footer. Advances `before`."""
        rows.validate(full=True)
        tables: dict[str, Any] = {}
        for name, around in stored.items():
            signal, own = SIGNALS[name], self._unnest(rows, name)
            if len(own[signal.records]):
                batches = footer.add_around(signal, own, around, before[name])
                tables[name] = make_table(signal, {k: _compact(v) for k, v in batches.items()})
                before[name] = {batch: n + len(own[batch]) for batch, n in before[name].items()}
        return Mixed(**tables)

    def _count_rows(self, name: str, residue: pa.RecordBatch, group: int) -> dict[str, int]:
        """For each of a signal's own batches that has residue, its rows before this row group."""
        signal = SIGNALS[name]
        owners = np.unique(views.values(residue.column("owner"))).tolist()
        batches = {signal.owners[owner] or "residue" for owner in owners} - set(nesting.AROUND)
        counts = dict.fromkeys(batches, 0)
        if batches == {signal.records} and not self._path(name, ""):
            return {signal.records: sum(size.n_rows for size in self.groups[:group])}
        for earlier in range(group if batches else 0):
            for rows in self._batches(earlier, BATCH_BYTES):
                own = self._unnest(rows, name)
                counts = {batch: n + len(own[batch]) for batch, n in counts.items()}
        return counts


def _compact(batch: pa.RecordBatch) -> pa.RecordBatch:
    """Without the texts that only other rows of the row group use."""
    columns = [*map(cast_column, batch.columns, batch.schema)]
    return pa.RecordBatch.from_arrays(columns, schema=batch.schema)


def measure_groups(metadata: FileMetaData, leaves: Iterable[int]) -> list[RowGroup]:
    """The size that these columns claim to have in each row group.

    A value counts as four bytes at least: a run of equal values is few bytes in a page, and one
    entry each in a column.
    """
    found, wanted = [], list(leaves)
    for group in map(metadata.row_group, range(metadata.num_row_groups)):
        columns = [group.column(i) for i in wanted]
        if any(c.num_values < 0 or c.total_uncompressed_size < 0 for c in columns):
            raise TraceError("Parquet with a column of negative size", hint=HINT)
        stored = sum(c.total_compressed_size for c in columns)
        unpacked = sum(max(4 * c.num_values, c.total_uncompressed_size) for c in columns)
        found.append(RowGroup(group.num_rows, stored, unpacked))
    if sum(group.n_rows for group in found) != metadata.num_rows:  # Arrow would read so few
        raise TraceError("Parquet whose numbers of rows do not add up", hint=HINT)
    return found


def find_dictionaries(metadata: FileMetaData, group: int) -> list[int]:
    """The leaves to read as dictionaries, so that a text that recurs stays one text.

    Not those whose texts are mostly stored one by one: Arrow would gather all of the row group's.
    """
    found, chunks = [], metadata.row_group(group)
    for leaf, chunk in enumerate(map(chunks.column, range(chunks.num_columns))):
        encodings = " ".join(chunk.encodings)
        in_dictionary = chunk.data_page_offset - (chunk.dictionary_page_offset or 0)
        has_overflowed = (
            chunk.total_uncompressed_size > _GATHERED_MAX
            and 2 * in_dictionary < chunk.total_compressed_size
        )
        if "DICTIONARY" in encodings and "DELTA" not in encodings and not has_overflowed:
            found.append(leaf)
    return found


def check_size(groups: list[RowGroup], max_bytes: int, times: int = 1) -> None:
    """Refuse, before anything is unpacked, what says it would unpack to too much."""
    if sum(group.unpacked_bytes for group in groups) > times * max_bytes:
        raise refuse_size(max_bytes)


def refuse_size(max_bytes: int) -> LimitError:
    """Return the error for a file that unpacks to more than is allowed."""
    found = f"unpacks to over {max_bytes:,} bytes"
    return exceeded_size(found, "", "--max-bytes N raises the limit", max_bytes=max_bytes)
