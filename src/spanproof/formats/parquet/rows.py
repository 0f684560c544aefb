"""Rows that stand alone: each carries its resource, its scope and its residue.

Decides the columns that layout 2 adds to those of `nesting`, and how tables are made of such rows
after a query engine has filtered, sorted or joined them. With several signals, each is a column of
structs, and a row has one of these. Refuses to know files.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import islice
from typing import Any, Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Float64, Int32, Int64, Mask
from spanproof.errors import NotATraceError, TraceError
from spanproof.formats.log import Log
from spanproof.formats.otlp.json_reader import KEEP_GOING
from spanproof.formats.parquet import nesting
from spanproof.formats.parquet.casting import cast_column, is_list, list_edges
from spanproof.formats.parquet.texts import validate_rows
from spanproof.table import views
from spanproof.table.batches import Batches, no_rows, offsets
from spanproof.table.logs import LOGS, Logs
from spanproof.table.metrics import METRICS, Metrics
from spanproof.table.mixed import Mixed
from spanproof.table.schema import RESIDUE, TEXT, TRACES, Signal
from spanproof.table.table import Table
from spanproof.vocabulary.otlp import ValueType

VERSION: Final = 2
SIGNALS: Final = {signal.name: signal for signal in (TRACES, METRICS, LOGS)}
COLUMN_OF: Final = {"traces": "span", "metrics": "metric", "logs": "log"}  # where there are several
ORIGINS: Final = {"resource": "resources", "instrumentation_scope": "scopes"}  # column: batch
EMPTY_REQUESTS_MAX: Final = 2**20
HINT: Final = "only Parquet that `spanproof convert` wrote is read, and ClickHouse's otel_traces"
_NO_TABLE: Final = "rows that are not a table's"
_WRONG_ROWS_MAX: Final = 100  # of a batch; each takes many attempts to find
_LAYOUT: Final = "spanproof_layout"
_DERIVED: Final = ("service_name", "host_name")
_TABLES: Final[dict[str, Any]] = {"traces": Table, "metrics": Metrics, "logs": Logs}
# `row` counts from the record's first row in the owner's batch.
_RESIDUE: Final = pa.list_(pa.field("element", pa.struct(RESIDUE), nullable=False))


# -- columns


def signal_schema(signal: Signal, version: int = VERSION) -> pa.Schema:
    """The columns of one signal's rows."""
    added = [
        pa.field("host_name", TEXT),
        *(pa.field(name, nesting.struct_type(signal, batch)) for name, batch in ORIGINS.items()),
        pa.field("residue", _RESIDUE, nullable=False),
        pa.field(_LAYOUT, pa.int32(), nullable=False),
    ]
    return pa.schema([*nesting.schema_of(signal), *(added if version > 1 else ())])


def file_schema(signals: Sequence[Signal], version: int = VERSION) -> pa.Schema:
    """The columns of a file with these signals."""
    if len(signals) == 1:
        return signal_schema(signals[0], version)
    return pa.schema(
        [pa.field(COLUMN_OF[s.name], nesting.optional(signal_schema(s, version))) for s in signals]
    )


def find_columns(schema: pa.Schema) -> dict[str, list[str]]:
    """By signal, the names of the columns to read. Raises TraceError unless the rows are ours."""
    structs = {
        signal: [field.name for field in schema.field(column).type]
        for signal, column in COLUMN_OF.items()
        if schema.names.count(column) == 1 and pa.types.is_struct(schema.field(column).type)
    }
    closest = min(SIGNALS, key=lambda signal: len(_missing(signal, schema.names)))
    if structs and _missing(closest, schema.names):
        return {
            signal: [f"{COLUMN_OF[signal]}.{name}" for name in _wanted(signal, names)]
            for signal, names in structs.items()
        }
    return {closest: _wanted(closest, schema.names)}


def _missing(signal: str, names: list[str]) -> list[str]:
    wanted = signal_schema(SIGNALS[signal]).names
    return [name for name in wanted if name not in (*names, *_DERIVED, _LAYOUT)]


def _wanted(signal: str, names: list[str]) -> list[str]:
    every, missing = signal_schema(SIGNALS[signal]).names, _missing(signal, names)
    if _LAYOUT not in names and 2 * len(missing) > len(every):
        raise NotATraceError("a table, but not spanproof's", hint=HINT)
    if missing:
        raise TraceError(
            f"rows without the columns {', '.join(missing)}",
            hint="keep all columns (SELECT *) of a file that this version of spanproof converted",
        )
    if twice := [name for name in every if names.count(name) > 1]:
        raise TraceError(f"two columns are named {twice[0]}", hint="select each column once")
    return [name for name in every if name in names and name not in _DERIVED]


def refuse_layout(version: str) -> TraceError:
    return TraceError(
        f"a table of layout {version!r}, but layouts up to {VERSION} are read",
        hint="a newer spanproof wrote it; upgrade",
    )


# -- tables to rows


def split_into_rows(table: Batches, max_rows: int, max_bytes: int) -> Iterator[pa.RecordBatch]:
    """A row for each record, in batches of about these bounds with only the texts they use."""
    signal = table.signal
    scopes = table.numbers(signal.records, "scope")
    resources = table.numbers("scopes", "resource")[scopes]
    origins = [nesting.structs_of(table, batch) for batch in ORIGINS.values()]
    own, residue = nesting.columns_of(table), _residue_lists(table)
    hosts = nesting.resource_texts(table, "host.name")
    sizes = _row_bytes(table, "resources")[resources] + _row_bytes(table, "scopes")[scopes]
    ends = np.cumsum(sizes + table.nbytes / max(len(table), 1))
    schema, start = signal_schema(signal), 0
    while start < len(table):
        fitting = int(np.searchsorted(ends, ends[start] + max_bytes))
        rows = slice(start, min(start + max_rows, fitting))
        columns = [
            *(column[rows] for column in (*own, hosts)),
            origins[0].take(views.column(resources[rows])),
            origins[1].take(views.column(scopes[rows])),
            residue[rows],
            views.column(np.full(rows.stop - start, VERSION, np.int32)),
        ]
        # Parquet would store a column's whole dictionary in every row group.
        yield pa.RecordBatch.from_arrays([*map(cast_column, columns, schema)], schema=schema)
        start = rows.stop


def _row_bytes(table: Batches, batch: str) -> Float64:
    """About how much memory a copy of each row takes, with what is nested in it."""
    rows = getattr(table, batch)
    sizes = np.full(rows.num_rows, 6.0 * rows.num_columns)
    for column in rows.columns:
        if pa.types.is_binary(column.type):
            sizes += views.values(views.computed("binary_length", column))
    for child in nesting.nested_in(table.signal, batch):
        parents = table.numbers(child, table.signal.parents[child][0])
        sizes += np.bincount(parents, _row_bytes(table, child), rows.num_rows)
    return sizes


def _records_of(table: Batches, batch: str) -> Int32:
    """For each row of a batch of records, or of one nested in it, its record."""
    if batch == table.signal.records:
        return np.arange(len(table), dtype=np.int32)
    column, parent = table.signal.parents[batch]
    return _records_of(table, parent)[table.numbers(batch, column)]


def _owned_by_records(signal: Signal, owners: Int32) -> Iterator[tuple[str, Mask]]:
    for owner, batch in signal.owners.items():
        if batch and batch not in nesting.AROUND and (own := owners == owner).any():
            yield batch, own


def _residue_lists(table: Batches) -> pa.Array:
    rows = table.numbers("residue", "row").copy()
    records = np.full(rows.size, -1, np.int32)
    for batch, own in _owned_by_records(table.signal, table.numbers("residue", "owner")):
        of_rows = _records_of(table, batch)
        records[own] = of_rows[rows[own]]
        rows[own] -= np.searchsorted(of_rows, records[own]).astype(np.int32)
    order = np.argsort(records, kind="stable")[np.count_nonzero(records < 0) :]
    relative = table.with_columns("residue", {"row": views.column(rows)}).residue
    elements = relative.take(views.column(order)).to_struct_array()
    edges = offsets(records[order], len(table)).astype(np.int32)
    return pa.ListArray.from_arrays(views.column(edges), elements, type=_RESIDUE)


# -- rows to tables


def read_rows(rows: pa.RecordBatch, log: Log | None = None, n_before: int = 0) -> Mixed:
    """The tables of rows that carry their resources, as a query engine hands them over.

    The order of the records is kept. Columns are found by name, and others are ignored. Text that
    is not UTF-8 is repaired. Raises TraceError if a column is missing; a row that holds what no
    table holds goes to `log`, with its number among the `n_before` and these. O(values).
    """
    found, log = find_columns(rows.schema), log or Log(keep_going=False)
    with as_trace_errors(what=_NO_TABLE):
        rows = validate_rows(rows, log.notes)
    try:
        return _read_tables(rows, found)
    except _WrongRowsError as error:
        wrong = list(islice(_find_wrong(rows, found, 0, error), _WRONG_ROWS_MAX + 1))
        if len(wrong) > _WRONG_ROWS_MAX or len(wrong) == len(rows) > 1:  # a column is wrong
            raise TraceError(error.found, hint=HINT) from None
    kept = np.ones(len(rows), np.bool_)
    for row, found_there in wrong:
        log.add(TraceError(found_there, f"row {n_before + row + 1}", KEEP_GOING))
        kept[row] = False
    return _read_tables(rows.filter(views.column(kept)), found)


class _WrongRowsError(TraceError):
    """Some of the rows hold what no table holds."""


def _read_tables(rows: pa.RecordBatch, found: dict[str, list[str]]) -> Mixed:
    several = "." in next(iter(found.values()))[0]
    with as_trace_errors(what=_NO_TABLE, kind=_WrongRowsError):
        tables: dict[str, Any] = {
            name: _read_signal(SIGNALS[name], own_columns(rows, name if several else None))
            for name in found
        }
    return Mixed(**tables)


def _find_wrong(
    rows: pa.RecordBatch, found: dict[str, list[str]], first: int, error: TraceError
) -> Iterator[tuple[int, str]]:
    """Each row that cannot be read alone and why, by halving rows that gave this error."""
    if len(rows) == 1:
        yield first, f"a wrong value: {_shorten(error.__cause__)}"
    half = len(rows) // 2
    for at, part in ((first, rows[:half]), (first + half, rows[half:])) if half else ():
        try:
            _read_tables(part, found)
        except _WrongRowsError as own:
            yield from _find_wrong(part, found, at, own)


def own_columns(rows: pa.RecordBatch, signal: str | None) -> dict[str, pa.Array]:
    """The columns by name; with a signal, those of its rows among the rows of several."""
    if signal is not None:
        structs = rows.column(COLUMN_OF[signal])
        rows = pa.RecordBatch.from_struct_array(structs.filter(views.column(views.valid(structs))))
    return dict(zip(rows.schema.names, rows.columns, strict=True))


def _read_signal(signal: Signal, given: dict[str, pa.Array]) -> Batches:
    schema = signal_schema(signal)

    def cast(name: str, rows: Mask | None = None) -> pa.Array:
        array = given[name] if rows is None else given[name].filter(views.column(rows))
        return cast_column(array, schema.field(name).with_nullable(False))

    if _LAYOUT in given and (newest := views.values(cast(_LAYOUT)).max(initial=0)) > VERSION:
        raise refuse_layout(str(newest))
    # Neighbours share a resource if it is equal: a number means nothing once files are joined.
    new_resource = _differs_from_previous(given["resource"])
    new_scope = new_resource | _differs_from_previous(given["scope"])
    new_scope |= _differs_from_previous(given["instrumentation_scope"])
    own = {
        field.name: cast_column(given[field.name], field)
        for field in nesting.schema_of(signal)
        if field.name not in _DERIVED
    }
    own["scope"] = _number_runs(new_scope)
    resources, scopes = cast("resource", new_resource), cast("instrumentation_scope", new_scope)
    batches = nesting.batches_of(signal, own) | {"residue": no_rows(signal, "residue")}
    batches |= nesting.unnest(signal, "resources", resources, [])
    batches |= nesting.unnest(signal, "scopes", scopes, [_number_runs(new_resource[new_scope])])
    table = _TABLES[signal.name](**batches)
    requests = _number_runs(_differs_from_previous(table.resources.column("request")))
    table = table.with_columns("resources", {"request": requests})
    return make_table(signal, table.batches | {"residue": _read_residue(table, cast("residue"))})


def _number_runs(begins: Mask) -> pa.Array:
    return views.column(np.cumsum(begins, dtype=np.int32) - np.int32(1))


def _differs_from_previous(array: pa.Array) -> Mask:
    differs = np.ones(len(array), np.bool_)
    if len(array) > 1:
        differs[1:] = ~_are_equal(array[1:], array[:-1])
    return differs


def _are_equal(left: pa.Array, right: pa.Array) -> Mask:
    """Row by row, for two selections from one array. Null equals null."""
    there = views.valid(left)
    equal: Mask = there == views.valid(right)
    if left.null_count == len(left):
        return equal
    if pa.types.is_struct(left.type):
        for mine, other in zip(left.flatten(), right.flatten(), strict=True):
            equal &= _are_equal(mine, other)
    elif is_list(left.type):
        edges, others = list_edges(left), list_edges(right)
        equal &= np.diff(edges) == np.diff(others)
        if not equal.all():
            left, right = left.filter(views.column(equal)), right.filter(views.column(equal))
            edges = list_edges(left)
        unequal: Int64 = np.flatnonzero(~_are_equal(left.flatten(), right.flatten()))
        equal[np.flatnonzero(equal)[np.searchsorted(edges, unequal, "right") - 1]] = False
    else:
        if pa.types.is_dictionary(left.type):
            left, right = left.indices, right.indices
        elif pa.types.is_float64(left.type):  # NaN, and the sign of zero
            left, right = left.view(pa.int64()), right.view(pa.int64())
        equal &= views.values(views.computed("equal", left, right)) | ~there
    return equal


def _read_residue(table: Batches, lists: pa.Array) -> pa.RecordBatch:
    residue = pa.RecordBatch.from_arrays(lists.flatten().flatten(), schema=RESIDUE)
    records = np.repeat(np.arange(len(table)), np.diff(list_edges(lists)))
    relative, rows = views.values(residue.column("row")), np.full(len(residue), -1, np.int32)
    for batch, own in _owned_by_records(table.signal, views.values(residue.column("owner"))):
        edges = offsets(_records_of(table, batch), len(table))
        at = edges[records[own]] + relative[own]
        rows[own] = np.where((relative[own] >= 0) & (at < edges[records[own] + 1]), at, -1)
    if (rows < 0).any():
        raise ValueError("residue of a row that its record does not have")
    return residue.set_column(1, RESIDUE.field("row"), views.column(rows))


# -- mistakes


def make_table(signal: Signal, batches: dict[str, pa.RecordBatch]) -> Batches:
    """The table of batches from a file. Raises ValueError for what decoding could not give."""
    table: Batches = _TABLES[signal.name](**batches)
    table.validate()
    for batch, schema in signal.schemas.items():
        if "ser" in schema.names and table.numbers(batch, "type").max(initial=0) > max(ValueType):
            raise ValueError(f"{batch}: a type that no value has")
    if table.numbers("residue", "row").min(initial=0) < 0:
        raise ValueError("residue: a negative row")
    requests = table.numbers("resources", "request")
    if requests.size and (requests[0] < 0 or (np.diff(requests) < 0).any()):
        raise ValueError("resources.request does not ascend")
    # They may have gaps, but not so many that writing them out is an attack.
    rows = table.resources.num_rows + table.residue.num_rows
    if table.n_requests > rows + EMPTY_REQUESTS_MAX:
        raise ValueError(f"{table.n_requests} requests of {rows} rows")
    return table


@contextmanager
def as_trace_errors(
    hint: str = HINT, what: str = "not a whole Parquet file", kind: type[TraceError] = TraceError
) -> Iterator[None]:
    """What Arrow and `validate` raise on a file's contents, as the file's mistake."""
    try:
        yield
    except MemoryError:  # Arrow's is an ArrowException too
        raise
    except (pa.ArrowException, ValueError, OSError, KeyError, IndexError, OverflowError) as error:
        raise kind(f"{what}: {_shorten(error)}", hint=hint) from error


def _shorten(error: BaseException | None) -> str:
    """Return the beginning of what Arrow or `validate` said."""
    return str(error).split("\n", 1)[0][:200]
