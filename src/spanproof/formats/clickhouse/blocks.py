"""The bytes of an export → its rows as Arrow columns, a block at a time.

Decides what a row is in JSON, CSV and Parquet, and what becomes of a broken one. A column from
text holds bytes, nested values as they were written. Refuses to know what a column means.

Source: ClickHouse, "Formats for input and output data": JSONEachRow, JSON, JSONCompact and their
variants with strings or names, CSVWithNames, TabSeparatedWithNames (also …AndTypes), Parquet.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Container, Iterator
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Any, Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Bytes, Int64, Mask
from spanproof.errors import NotATraceError, TraceError
from spanproof.formats.answers import quoted
from spanproof.formats.clickhouse import layout
from spanproof.formats.clickhouse.slices import Members, Slices
from spanproof.formats.incomplete import Answers
from spanproof.formats.json_values import Text
from spanproof.formats.otlp.json_reader import KEEP_GOING
from spanproof.formats.parquet.others import batches_in, column_names
from spanproof.kernels import cells
from spanproof.table import views

ROWS: Final = 2**15  # of a block
_CELLS: Final = 2**20  # of a block of CSV
_HEAD: Final = 65536
_LISTED: Final = 20  # rows of a block that are named for one fault
_QUOTED_CELL: Final = re.compile(rb'\t"[\[{]|(?m:^)"')


@dataclass(slots=True)
class Log:
    """What there is to say of a file beside its spans."""

    keep_going: bool
    notes: Counter[str] = field(default_factory=Counter)
    left_out: list[TraceError] = field(default_factory=list)
    answers: Answers = field(default_factory=Answers)

    def add(self, error: TraceError) -> None:
        """Raise it or, with `keep_going`, keep it."""
        if not self.keep_going:
            raise error
        self.left_out.append(error)


@dataclass(frozen=True, slots=True)
class Block:
    """Rows, and where each stands: its line and its number within a list, 0 for none."""

    log: Log
    lines: Int64
    numbers: Int64
    columns: dict[str, pa.Array] = field(default_factory=dict)

    def __len__(self) -> int:
        return self.lines.size

    def __getitem__(self, rows: Any) -> Block:
        """The places of these rows, without columns."""
        return Block(self.log, self.lines[rows], self.numbers[rows])

    def refuse(
        self, wrong: Mask, found: Callable[[int], str], column: str = "", hint: str = KEEP_GOING
    ) -> None:
        """Report rows as wrong; `found` says what stands in one."""
        rows = np.flatnonzero(wrong).tolist()
        for i, row in enumerate(rows[:_LISTED], 1):
            line, number = self.lines[row], self.numbers[row]
            parts = (f"line {line}" if line else "", f"row {number}" if number else "", column)
            more = f"; likewise {len(rows) - i:,} more" if i == _LISTED < len(rows) else ""
            self.log.add(TraceError(found(row) + more, ", ".join(filter(None, parts)), hint))

    def holding(self, columns: dict[str, pa.Array], kept: Mask) -> Block:
        """The rows that are kept, with their part of the columns."""
        if not kept.all():
            columns = {name: column.filter(views.column(kept)) for name, column in columns.items()}
        return replace(self[kept], columns=columns)


def require(names: Container[str]) -> None:
    """Raise NotATraceError unless the columns that make a span are among these."""
    if missing := [name for name in layout.REQUIRED if name not in names]:
        raise NotATraceError(
            f"a ClickHouse table of spans without {', '.join(missing)}",
            hint=f"export it with SELECT *, or at least {', '.join(layout.REQUIRED)}",
        )


# -- CSV and TSV


def of_csv(data: Bytes, log: Log) -> Iterator[Block]:
    """Empty rows, the row of types and repeated headers are skipped. O(bytes)."""
    head = data[:_HEAD].tobytes()
    header = layout.header_of(head)
    if header is None:
        raise TraceError("a table without a header", "line 1", "export it as CSVWithNames")
    require(header.names)
    if twice := [name for name in layout.COLUMNS if header.names.count(name) > 1]:
        raise TraceError(f"two columns are named {twice[0]}", hint="select each column once")
    log.notes["other_lines"] += len(re.findall(rb"(?m)^.*[A-Za-z0-9]", head[: header.start]))
    is_csv = header.separator != "\t" or bool(_QUOTED_CELL.search(head, header.start))
    width = len(header.names)
    state = np.array([header.end + 1, head.count(b"\n", 0, header.end) + 2], np.int64)
    while state[cells.STATE_AT] < data.size:
        room = _CELLS // width
        starts, ends = np.zeros((2, room * width), np.int64)
        kinds, (counts, lines) = np.zeros(room * width, np.uint8), np.zeros((2, room), np.int64)
        separator = ord(header.separator)
        n = cells.cut_rows(
            data, separator, is_csv, width, starts, ends, kinds, counts, lines, state
        )
        block = Block(log, lines[:n], np.zeros(n, np.int64))
        yield _csv_block(block, Slices(data, starts, ends, kinds)[: n * width], counts[:n], header)


def _csv_block(block: Block, every: Slices, counts: Int64, header: layout.Header) -> Block:
    width = len(header.names)
    filled = (every.ends - every.starts).reshape(-1, width).any(axis=1) | (counts < 0)
    block.refuse(
        filled & (counts != width),
        lambda row: (
            "a row is cut off, or a quote in it is not closed"
            if counts[row] == cells.OPEN_QUOTE
            else f"the header has {width} cells, but this row "
            f"{counts[row] if counts[row] < width else 'more'}"
        ),
    )
    slices = {name: every[i::width] for i, name in enumerate(header.names)}
    times = slices["Timestamp"]
    kept = filled & (counts == width) & ~_repeat_header(times) & ~slices["SpanId"].are(b"SpanId")
    columns = {name: _csv_column(name, slices[name]) for name in layout.COLUMNS if name in slices}
    return block.holding(columns, kept)


def _repeat_header(times: Slices) -> Mask:
    return times.begin_with(b"DateTime") | times.begin_with(b"Nullable(DateTime")


def _csv_column(name: str, column: Slices) -> pa.Array:
    if name not in layout.REQUIRED + layout.TEXTS:  # TSV escapes JSON, but no literal again
        column.kinds[(column.kinds == cells.ESCAPED) & ~column.begin_with(b'{"')] = cells.BARE
    return column.column((column.kinds == cells.DOUBLED) | ~column.are(b"\\N"))


# -- JSON


def of_json(data: Bytes, log: Log) -> Iterator[Block]:
    """A row a line, after a line of names or not; or lists of rows, bare or under `data`."""
    documents, lines = _documents(data)
    block = Block(log, lines, np.zeros_like(lines))
    first = documents[:1].members()
    if first.broken.any():
        text = Text(data)
        text.value(text.whole)  # says where
        raise TraceError("JSON that holds no rows", "byte 0", "export them as JSONEachRow")
    if layout.looks_like(_words(first.keys)):
        yield from _json_blocks(block, documents, [])
    elif layout.looks_like(names := _words(first.values[first.values.kinds == cells.ESCAPED])):
        yield from _json_blocks(block[1:], documents[1:], names)
    else:
        lists = (_json_list(block[i : i + 1], documents[i : i + 1]) for i in range(len(documents)))
        for names, alike in groupby(lists, key=lambda each: each[2]):  # small answers share blocks
            places, rows, _names = zip(*alike, strict=True)
            lines = np.concatenate([place.lines for place in places])
            numbers = np.concatenate([place.numbers for place in places])
            yield from _json_blocks(Block(log, lines, numbers), Slices.concat(rows), names)


def _documents(data: Bytes) -> tuple[Slices, Int64]:
    """The lines that are not blank, with their numbers, if the first is a value; else the whole."""
    step = 2**24
    breaks = [np.flatnonzero(data[i : i + step] == 10) + i for i in range(0, data.size, step)]
    ends = np.concatenate([*breaks, [data.size]])
    lines = Slices.between(data, np.concatenate([[0], ends[:-1] + 1]), ends)
    numbers = np.flatnonzero((lines.starts < lines.ends) & ~lines.are(b"\r"))
    if numbers.size > 1 and not lines[numbers[:1]].members().broken[0]:
        return lines[numbers], numbers + 1
    return Slices.between(data, np.zeros(1, np.int64), ends[-1:]), np.zeros(1, np.int64)


def _words(slices: Slices) -> list[str]:
    return [word.decode(errors="replace") for word in slices[:_HEAD].column().to_pylist()]


def _json_list(place: Block, document: Slices) -> tuple[Block, Slices, list[str]]:
    """The places of a document's rows, the rows, and the names of their columns if it has any."""
    members, names = _opened(place, document), list[str]()
    keys = _words(members.keys)
    rows = members.values
    if any(keys):
        parts = {key: members.values[i : i + 1] for i, key in enumerate(keys)}
        if "data" not in parts:
            return place, document, []
        rows = _opened(place, parts["data"]).values
        if "meta" in parts:
            meta = _opened(place, parts["meta"]).values.members().columns(("name",), [])
            names = _words(Slices.of(meta["name"])) if meta else []
        if "exception" in parts:
            failure = f"the query failed after these rows: {_words(parts['exception'])[0][:200]!r}"
            place.refuse(np.ones(1, np.bool_), lambda _row: failure)
        total = _words(parts.get("rows_before_limit_at_least", rows[:0]))
        if total and re.fullmatch(r"[0-9]{1,18}", total[0]):
            place.log.answers.add_rows(int(total[0]), len(rows))
    block = Block(place.log, np.repeat(place.lines, len(rows)), np.arange(1, len(rows) + 1))
    return block, rows, names


def _opened(block: Block, values: Slices) -> Members:
    members = values.members()
    block.refuse(members.broken, lambda _row: "JSON cut off or broken")
    return members


def _json_blocks(places: Block, rows: Slices, names: list[str]) -> Iterator[Block]:
    for at in range(0, len(rows), ROWS):
        block = _json_block(places[at : at + ROWS], rows[at : at + ROWS], names)
        if len(block):
            require(block.columns)
            yield block


def _json_block(block: Block, rows: Slices, names: list[str]) -> Block:
    members = _opened(block, rows)
    columns = members.columns(layout.COLUMNS, names)
    nothing = pa.nulls(len(block), pa.large_binary())
    ids = columns.get("SpanId", nothing)
    kept = views.valid(ids) | views.valid(columns.get("TraceId", nothing))
    if names:
        kept &= (members.counts == len(names)) | ~rows.begin_with(b"[")
    block.refuse(
        ~kept & (members.counts > 0),
        lambda row: f"not a row of this table: {quoted(rows[[row]].column()[0].as_py())}",
    )
    kept &= ~_repeat_header(Slices.of(columns.get("Timestamp", nothing)))
    return block.holding(columns, kept & ~Slices.of(ids).are(b"SpanId"))


# -- Parquet


def of_parquet(data: Bytes, log: Log, max_bytes: int) -> Iterator[Block]:
    """Columns of the types that the file has."""
    require(names := column_names(data))
    at = 1
    wanted = [name for name in layout.COLUMNS if name in names]
    for batch in batches_in(data, wanted, ROWS, max_bytes):
        numbers = np.arange(at, at + batch.num_rows)
        columns = dict(zip(batch.schema.names, batch.columns, strict=True))
        yield Block(log, np.zeros_like(numbers), numbers, columns)
        at += batch.num_rows
