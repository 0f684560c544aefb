"""Traces, metrics or logs as OTLP protobuf: sizes from the leaves up, then every byte in its place.

Decides which column is which field, by walking the signal's message tables (`table.schema.Signal`):
fields ascend, then comes a row's residue as it is. Decoding what is written gives the same
messages again, unknown fields too. Refuses to know what records mean.

About 100 bytes of work space a row, all rows at once. Source: opentelemetry-proto v1.11.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Any, Final

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Bytes, Mask
from spanproof.errors import LimitError, TraceError
from spanproof.formats.otlp.fields import (
    Children,
    Field,
    Message,
    OneOf,
    Part,
    Run,
    Texts,
    Varint,
    Word,
    packed_varints,
)
from spanproof.formats.otlp.residue import Residue, Slices, silent, slices
from spanproof.table import views
from spanproof.table.batches import Batches
from spanproof.table.schema import KEY_VALUE_OF
from spanproof.vocabulary.metrics import DATA
from spanproof.vocabulary.otlp import FIELDS, WIRE_TYPE, Type, ValueType
from spanproof.vocabulary.otlp import Field as Row
from spanproof.vocabulary.otlp import Message as Kind

SIZE_MAX: Final = 2**31 - 1
"""Bytes of one protobuf message; the official parsers take no more."""


def encode(table: Batches) -> bytes:
    """One TracesData, MetricsData or LogsData with the rows of every request.

    The same bytes are an Export…ServiceRequest.
    Raises LimitError where it would be larger than a protobuf message may be. O(rows + bytes).
    """
    messages = Messages(table)
    check_size(int(messages.requests.sizes.sum()))
    return messages.written().tobytes()


def encode_requests(table: Batches) -> Iterator[bytes]:
    """One message for each request number, in order; empty where a number has no rows.

    Raises LimitError where one would be larger than a protobuf message may be.
    """
    messages = Messages(table)
    sizes = messages.requests.sizes
    check_size(int(sizes.max(initial=0)))
    data = messages.written()
    edges = np.concatenate([np.zeros(1, np.int64), np.cumsum(sizes)]).tolist()
    last = -1
    for number, (begin, end) in zip(messages.numbers.tolist(), pairwise(edges), strict=True):
        yield from (b"" for _ in range(last + 1, number))
        yield data[begin:end].tobytes()
        last = number


class Messages:
    """A table's rows as measured messages.

    `numbers` are the request numbers that have rows or residue, ascending; `requests` their
    messages; `resources`, `scopes` and `records` those of the Resources, Scopes, and spans,
    metrics or log records.
    """

    def __init__(self, table: Batches) -> None:
        self._table, self._signal, self._residue = table, table.signal, Residue(table)
        self._shared = self._signal.shared()
        self.records = self._records()
        self.scopes = self._of(Kind.SCOPE)
        groups = self._of(
            Kind.SCOPE_SPANS,
            scope=Part(self.scopes, table.numbers("scopes", "present")),
            **{self._below(Kind.SCOPE_SPANS): self._within(self.records, self._signal.records)},
        )
        self.resources = self._of(Kind.RESOURCE)
        resources = self._of(
            Kind.RESOURCE_SPANS,
            resource=Part(self.resources, table.numbers("resources", "present")),
            **{self._below(Kind.RESOURCE_SPANS): self._within(groups, "scopes")},
        )
        rows = table.numbers("resources", "request")
        self.numbers = np.union1d(rows, self._residue.rows(Kind.TRACES))
        children = Children(resources, np.searchsorted(self.numbers, rows))
        (field,) = self._signal.fields[Kind.TRACES]
        self.requests = self._message(Kind.TRACES, self.numbers.size, {field.name: children})

    def written(self) -> Bytes:
        """The requests' bytes, one after the other."""
        ends = np.cumsum(self.requests.sizes)
        data = np.empty(int(ends[-1]) if ends.size else 0, np.uint8)
        self.requests.write(ends - self.requests.sizes, data)
        return data

    def _records(self) -> Message:
        return self._of(Kind.SPAN)

    def _below(self, kind: Kind) -> str:
        """The field that leads from a group to what it groups."""
        return self._signal.fields[kind][1].name

    def _within(self, message: Message, batch: str) -> Children:
        """The rows of a batch as messages, each within its parent."""
        return Children(message, self._table.numbers(batch, self._signal.parents[batch][0]))

    def _of(self, kind: Kind, **given: Field) -> Message:
        """Every row of the kind's batch as a message, what lies within it included."""
        batch = self._signal.batch_of[kind]
        if kind == Kind.METRIC and self._signal.name == "metrics":
            given["gauge"] = self._data()  # whichever of the five it is
            given |= dict.fromkeys(("sum", "histogram", "exponentialHistogram", "summary"), _NONE)
        for field in self._signal.fields[kind]:
            if field.name not in given and (made := self._nested(kind, field)) is not None:
                given[field.name] = made
        return self._message(kind, getattr(self._table, batch).num_rows, given)

    def _nested(self, kind: Kind, field: Row) -> Field | None:
        """A field that has rows or messages of its own; None where it is a column."""
        if field.message == Kind.KEY_VALUE:
            return self._attributes(kind)
        if field.message == Kind.ANY_VALUE:
            return self._within(_any_values(self._table, "bodies"), "bodies")
        if field.message is not None and field.repeated:
            return self._within(self._of(field.message), self._signal.batch_of[field.message])
        if field.message is not None:
            batch, column = self._signal.batch_of[kind], _PRESENT_WITH[field.message]
            return Part(self._of(field.message), views.valid(getattr(self._table, batch)[column]))
        if (kind, field.name) in self._signal.numbers_of:
            return self._numbers(self._signal.numbers_of[kind, field.name], field.type)
        return self._keys(field) if field.repeated else None

    def _keys(self, field: Row) -> Children:
        """An entity's keys of one sort."""
        table = self._table
        parents, describes = (table.numbers("entity_keys", c) for c in ("parent_id", "describes"))
        rows = describes if field.name == "descriptionKeys" else ~describes
        codes, dictionary = table.codes("entity_keys", "key")
        # A repeated string is framed as a message is whose content it would be.
        starts, lengths, data = slices(dictionary)
        run = Run(Slices(starts[codes[rows]], lengths[codes[rows]], data))
        return Children(Message(int(rows.sum()), [(0, run)]), parents[rows])

    def _numbers(self, batch: str, kind: Type) -> Run:
        """Packed numbers: the column as it is, or as varints; nothing where there are none."""
        column, parent = self._signal.parents[batch]
        n = getattr(self._table, parent).num_rows
        edges = np.searchsorted(self._table.numbers(batch, column), np.arange(n + 1))
        values = np.ascontiguousarray(views.values(getattr(self._table, batch).column(1)))
        if kind == Type.UINT64:
            starts, data = packed_varints(values)
            edges = starts[edges]
        else:
            edges, data = edges * 8, values.view(np.uint8)
        lengths = np.diff(edges).astype(np.int64)
        return Run(Slices(edges[:-1].astype(np.int64), np.where(lengths > 0, lengths, -1), data))

    def _data(self) -> OneOf:
        """What a metric's points are in, whichever member it is: the fields have one numbering."""
        table, n = self._table, len(self._table)
        points = [(1 << 3 | 2, self._within(self._of(kind), self._signal.batch_of[kind]))
                  for kind in dict.fromkeys(kind for _data, kind in DATA.values())]  # fmt: skip
        fields: list[tuple[int, Field]] = [
            *points,
            (2 << 3, Varint(table.numbers("metrics", "aggregation_temporality"))),
            (3 << 3, Varint(table.numbers("metrics", "is_monotonic"))),
        ]
        for kind, _points in DATA.values():
            if (runs := self._residue.runs(kind, n)) is not None:
                fields.append((0, Run(runs)))
        numbers = {f.message: f.number for f in self._signal.fields[Kind.METRIC]}
        tags = np.zeros(256, np.int64)
        for data, (kind, _points) in DATA.items():
            tags[data] = numbers[kind] << 3 | 2
        return OneOf(Message(n, fields), tags[table.numbers("metrics", "data")])

    def _attributes(self, owner: Kind) -> Children:
        batch = self._signal.attributes_of[owner]
        rows: pa.RecordBatch = getattr(self._table, batch)
        types = self._table.numbers(batch, "type")
        value = Part(_any_values(self._table, batch), types != ValueType.MISSING)
        key = _texts(self._table, batch, "key")
        fields: list[tuple[int, Field]] = [(1 << 3 | 2, key), (2 << 3 | 2, value)]
        if (runs := self._residue.runs(KEY_VALUE_OF + owner, rows.num_rows)) is not None:
            fields.append((0, Run(runs)))
        return self._within(Message(rows.num_rows, fields), batch)

    def _message(self, kind: Kind, n: int, given: dict[str, Field]) -> Message:
        """The kind's fields in their order, from `given` or the column that each has."""
        fields = [
            (f.number << 3 | (2 if f.repeated else WIRE_TYPE[f.type]),
             given.get(f.name) or self._column(kind, f))
            for f in self._signal.fields[kind]
        ]  # fmt: skip
        runs = self._residue.runs(kind, self.numbers if kind == Kind.TRACES else n)
        if runs is not None:
            fields.append((0, Run(runs)))
        return Message(n, fields)

    def _column(self, kind: Kind, field: Row) -> Field:
        batch = self._signal.batch_of[kind]
        column = self._signal.column(kind, field)
        if field.type == Type.STRING:
            return _texts(self._table, batch, column)
        array = getattr(self._table, batch)[column]
        if field.type == Type.ID:
            return Run(_ids(array))
        values = views.values(array)
        if field.type == Type.SINT32:  # zig-zag
            return Varint((values << 1 ^ values >> 31).view(np.uint32))
        if WIRE_TYPE[field.type] == 0:
            return Varint(values)
        if values.dtype.itemsize == 8:
            values = values.view(np.int64)
        nullable = self._signal.schemas[batch].field(column).nullable
        present = views.valid(array) if nullable else values != 0
        if (kind, field.number) in self._shared:
            present = present & ~silent(self._table, kind, field.number)
        return Word(8 if WIRE_TYPE[field.type] == 1 else 4, values, present)


_PRESENT_WITH: Final = {  # a message within its parent's row: the column that is null without it
    Kind.STATUS: "status_code",
    Kind.POSITIVE: "positive_offset",
    Kind.NEGATIVE: "negative_offset",
}
_NONE: Final = Varint(np.zeros(0, np.int64))


def _texts(table: Batches, batch: str, column: str) -> Texts:
    """A text column; empty texts are left out."""
    codes, dictionary = table.codes(batch, column)
    starts, lengths, source = slices(dictionary)
    return Texts(codes, starts, np.where(lengths == 0, -1, lengths), source)


def _ids(array: pa.FixedSizeBinaryArray) -> Slices:
    width, n = array.type.byte_width, len(array)
    data = array.buffers()[1]
    lengths = np.full(n, width, np.int64)
    if array.null_count:
        lengths[array.is_null().to_numpy(zero_copy_only=False)] = -1
    source = np.zeros(0, np.uint8) if data is None else np.frombuffer(data, np.uint8)
    return Slices((np.arange(n) + array.offset) * width, lengths, source)


def _any_values(table: Batches, batch: str) -> Message:
    """The AnyValue of each attribute: its encoding where it is kept, else the member by type."""
    rows: pa.RecordBatch = getattr(table, batch)
    types = table.numbers(batch, "type")
    unknown = np.flatnonzero(types > ValueType.MISSING)
    if unknown.size:
        row = int(unknown[0])
        raise TraceError(f"type {types[row]} is not a value type", f"{batch} row {row}")
    kept = slices(rows["ser"])
    if (kept.lengths >= 0).any():
        types = np.where(kept.lengths >= 0, np.uint8(ValueType.EMPTY), types)

    def words(column: str, of: ValueType) -> tuple[npt.NDArray[Any], Mask]:
        mask = types == of
        if not mask.any():
            return np.zeros(0, np.int64), mask
        array = rows[column].fill_null(False if column == "bool" else 0)
        return array.to_numpy(zero_copy_only=False), mask

    def run(row: Slices, of: ValueType) -> Run:
        mask = types == of
        lengths = np.where(mask, np.maximum(row.lengths, 0), -1) if mask.any() else None
        return Run(row._replace(lengths=np.zeros(0, np.int64) if lengths is None else lengths))

    doubles, is_double = words("double", ValueType.DOUBLE)
    fields: dict[str, Field] = {
        "stringValue": _strings(table, batch, types == ValueType.STR),
        "boolValue": Varint(*words("bool", ValueType.BOOL)),
        "intValue": Varint(*words("int", ValueType.INT)),
        "doubleValue": Word(8, doubles.view(np.int64), is_double),
        # Always kept as their encoding; without it, empty.
        "arrayValue": run(kept, ValueType.SLICE),
        "kvlistValue": run(kept, ValueType.MAP),
        "bytesValue": run(slices(rows["bytes"]), ValueType.BYTES),
    }
    tagged = [(f.number << 3 | WIRE_TYPE[f.type], fields[f.name]) for f in FIELDS[Kind.ANY_VALUE]]
    return Message(rows.num_rows, [*tagged, (0, Run(kept))])


def _strings(table: Batches, batch: str, present: Mask) -> Texts:
    """The string of each attribute that is one; a null there is an empty one."""
    codes, dictionary = table.codes(batch, "str")
    starts, lengths, source = slices(dictionary)
    empty = lengths.size
    codes = np.where(codes < 0, np.int32(empty), codes)
    codes = np.where(present, codes, np.int32(-1))
    return Texts(codes, np.append(starts, 0), np.append(lengths, 0), source)


def check_size(size: int) -> None:
    """Raise LimitError for a message that no parser would take."""
    if size > SIZE_MAX:
        raise LimitError(
            f"the message would have {size} bytes, more than the {SIZE_MAX} of any protobuf",
            hint="write JSON lines (.jsonl) or Parquet (.parquet)",
        )
