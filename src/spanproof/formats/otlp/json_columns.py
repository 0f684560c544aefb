"""Rows as JSON texts, a stretch of rows at a time, put together by Arrow column by column.

Decides how each column is spelt. A field's text is `,"name":value`, or nothing where JSON
leaves it out; an object is its fields' texts behind each other, the first comma become a
brace. Refuses to know which stretch is asked for, and where texts go.

Texts are large_binary throughout: their offsets have 64 bits.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from spanproof.arrays import Int64
from spanproof.formats.otlp import json_texts as json_values
from spanproof.formats.otlp.protobuf_writer import PRESENT_WITH
from spanproof.formats.otlp.residue import Residue
from spanproof.table import views
from spanproof.table.batches import Batches
from spanproof.vocabulary.metrics import DATA
from spanproof.vocabulary.otlp import Field, Message, Type, ValueType

TEXT: Final = pa.large_binary()
NOTHING: Final = pa.scalar(b"", TEXT)
COMMA: Final = pa.scalar(b",", TEXT)
_HEX: Final = np.frombuffer(bytes(range(256)).hex().encode(), np.uint16)


class Columns:
    """The texts of a table's rows; those of its dictionaries are made once.

    Every method takes the rows from `first` to before `last` and gives a large_binary array
    of a text for each, without nulls. Raises TraceError for a nested value that is none.
    """

    def __init__(self, table: Batches) -> None:
        self._table, self._signal = table, table.signal
        residue = Residue(table)
        self._exact = {
            (kind, number): {
                row: json_values.held(wire) for row, wire in residue.values(kind, number).items()
            }
            for kind, number in self._signal.shared()
        }
        self._present = {
            Message.RESOURCE: table.numbers("resources", "present"),
            Message.SCOPE: table.numbers("scopes", "present"),
        }
        for kind, column in PRESENT_WITH.items():
            if kind in self._signal.batch_of:
                batch = getattr(table, self._signal.batch_of[kind])
                self._present[kind] = views.valid(batch[column]).copy()
                self._present[kind][residue.rows(kind)] = True
        self._quotes: dict[tuple[int, int, int], pa.Array] = {}

    def records(self, first: int, last: int) -> pa.Array:
        """`{…},` of each span, metric or log record."""
        return _objects(self._fields(Message.SPAN, first, last), last - first, b"},")

    def resources(self, first: int, last: int) -> pa.Array:
        """The field `resource` of each ResourceSpans."""
        return self._part(Message.RESOURCE, b',"resource":', first, last)

    def scopes(self, first: int, last: int) -> pa.Array:
        """The field `scope` of each ScopeSpans."""
        return self._part(Message.SCOPE, b',"scope":', first, last)

    def schema_urls(self, batch: str, first: int, last: int) -> pa.Array:
        """The field `schemaUrl` of each row of `resources` or `scopes`."""
        return _joined(
            [self._text(batch, "schema_url", b',"schemaUrl":', first, last)], last - first
        )

    # -- messages within messages

    def _part(self, kind: Message, name: bytes, first: int, last: int) -> pa.Array:
        """A message that a row has or has not; content implies presence."""
        texts = _joined(self._fields(kind, first, last), last - first)
        present = self._present[kind][first:last] | (pc.binary_length(texts).to_numpy() > 0)
        if not present.any():
            return texts
        return pc.if_else(
            pa.array(present), _around(name, _objects([texts], last - first), b""), NOTHING
        )

    def _children(self, kind: Message, name: bytes, first: int, last: int) -> pa.Array:
        edges = self._edges(self._signal.batch_of[kind], first, last)
        begin, end = int(edges[0]), int(edges[-1])
        if begin == end:
            return NOTHING
        return _list(name + b"[", _objects(self._fields(kind, begin, end), end - begin), edges)

    def _data(self, first: int, last: int) -> pa.Array:
        """What a metric's points are in, under the name of the member that it is."""
        data = self._table.numbers("metrics", "data")[first:last]
        names = {f.message: f',"{f.name}":' for f in self._signal.fields[Message.METRIC]}
        before = [""] * 256
        for member, (kind, _points) in DATA.items():
            before[member] = names[kind]
        points = dict.fromkeys(kind for _data, kind in DATA.values())
        fields = [self._children(kind, b',"dataPoints":', first, last) for kind in points]
        own = self._signal.fields[Message.SUM][1:]
        fields += [self._column(Message.SUM, field, first, last) for field in own]
        texts = _objects(fields, last - first)
        named = pa.array(before, pa.large_string()).cast(TEXT).take(pa.array(data))
        texts = pc.binary_join_element_wise(named, texts, NOTHING)
        return pc.if_else(pa.array(data != 0), texts, NOTHING)

    def _keys(self, field: Field, first: int, last: int) -> pa.Array:
        """The keys of one sort of each entity reference."""
        keys = self._edges("entity_keys", first, last)
        texts = self._text("entity_keys", "key", b"", int(keys[0]), int(keys[-1]), empty=True)
        describes = self._table.numbers("entity_keys", "describes")[keys[0] : keys[-1]]
        rows = describes if field.name == "descriptionKeys" else ~describes
        counts = np.append(0, np.cumsum(rows))[keys - keys[0]]
        return _list(f',"{field.name}":['.encode(), texts.filter(pa.array(rows)), counts)

    def _numbers(self, batch: str, name: bytes, first: int, last: int) -> pa.Array:
        """A list of numbers of each row."""
        edges = self._edges(batch, first, last)
        begin, end = int(edges[0]), int(edges[-1])
        if begin == end:
            return NOTHING
        array = getattr(self._table, batch).column(1).slice(begin, end - begin)
        return _list(name + b"[", _spelt(array), edges)

    def _attributes(self, owner: Message, name: bytes, first: int, last: int) -> pa.Array:
        batch = self._signal.attributes_of[owner]
        edges = self._edges(batch, first, last)
        begin, end = int(edges[0]), int(edges[-1])
        if begin == end:
            return NOTHING
        fields = [
            self._text(batch, "key", b',"key":', begin, end),
            self._any_values(batch, begin, end),
        ]
        return _list(name + b"[", _objects(fields, end - begin), edges)

    def _body(self, first: int, last: int) -> pa.Array:
        """The field `body` of each log record; the last one where a table has several."""
        edges = self._edges("bodies", first, last)
        begin, end = int(edges[0]), int(edges[-1])
        if begin == end:
            return NOTHING
        values = self._any_values("bodies", begin, end)
        bodies = _around(b',"body":', pc.binary_replace_slice(values, 0, 9, b""), b"")
        some = np.diff(edges) > 0
        return pc.coalesce(bodies.take(pa.array(edges[1:] - begin - 1, mask=~some)), NOTHING)

    def _edges(self, batch: str, first: int, last: int) -> Int64:
        """Where the children of each row begin, and where the last one's end."""
        parents = self._table.numbers(batch, self._signal.parents[batch][0])
        return np.searchsorted(parents, np.arange(first, last + 1)).astype(np.int64)

    # -- columns

    def _fields(self, kind: Message, first: int, last: int) -> list[pa.Array]:
        """The fields of a kind in their order."""
        fields = self._signal.fields[kind]
        if kind == Message.METRIC and self._signal.name == "metrics":
            members = {message for message, _points in DATA.values()}
            texts = [self._field(kind, f, first, last) for f in fields if f.message not in members]
            return [*texts[:-1], self._data(first, last), texts[-1]]
        return [self._field(kind, field, first, last) for field in fields]

    def _field(self, kind: Message, field: Field, first: int, last: int) -> pa.Array:
        name = f',"{field.name}":'.encode()
        if field.message == Message.KEY_VALUE:
            return self._attributes(kind, name, first, last)
        if field.message == Message.ANY_VALUE:
            return self._body(first, last)
        if field.message is not None and field.repeated:
            return self._children(field.message, name, first, last)
        if field.message is not None:
            return self._part(field.message, name, first, last)
        if (kind, field.name) in self._signal.numbers_of:
            return self._numbers(self._signal.numbers_of[kind, field.name], name, first, last)
        if field.repeated:
            return self._keys(field, first, last)
        return self._column(kind, field, first, last)

    def _column(self, kind: Message, field: Field, first: int, last: int) -> pa.Array:
        batch, column = self._signal.batch_of[kind], self._signal.column(kind, field)
        name = f',"{field.name}":'.encode()
        if field.type == Type.STRING:
            return self._text(batch, column, name, first, last)
        array = getattr(self._table, batch)[column].slice(first, last - first)
        if field.type == Type.ID:
            texts = _around(name + b'"', _hex(array), b'"')
        elif (kind, field.number) in self._exact:
            texts = _numbers(name + b'"', array, b'"')
        elif array.type.bit_width == 64:
            nullable = self._signal.schemas[batch].field(column).nullable
            return _some_numbers(name, array, nullable=nullable)
        else:
            return _numbers(name, views.values(array))
        exact = self._exact[kind, field.number]
        if not exact:
            return pc.coalesce(texts, NOTHING)
        found = (exact.get(row) for row in range(first, last))
        held = [None if text is None else name + b'"' + text + b'"' for text in found]
        return pc.coalesce(pa.array(held, TEXT), texts, NOTHING)

    def _text(
        self, batch: str, column: str, name: bytes, first: int, last: int, *, empty: bool = False
    ) -> pa.Array:
        """A text column in quotes behind its name; unless `empty`, an empty text is left out."""
        array = getattr(self._table, batch)[column].slice(first, last - first)
        texts = self._quoted(array.dictionary).take(array.indices)
        if empty:
            return _around(name, texts, b"")
        some = pc.greater(pc.binary_length(texts), 2)
        if not pc.any(some).as_py():
            return NOTHING
        return pc.if_else(some, _around(name, texts, b""), NOTHING)

    def _quoted(self, dictionary: pa.StringArray) -> pa.Array:
        """Its texts in quotes; a dictionary that columns share is spelt once."""
        _, offsets, data = dictionary.buffers()
        address = (data or offsets).address if len(dictionary) else 0
        key = (address, dictionary.offset, len(dictionary))
        if key not in self._quotes:
            texts = [json_values.quoted(text) for text in dictionary.to_pylist()]
            self._quotes[key] = pa.array(texts, TEXT)
        return self._quotes[key]

    def _any_values(self, batch: str, first: int, last: int) -> pa.Array:
        """The field `value` of each attribute."""
        rows = getattr(self._table, batch).slice(first, last - first)
        types, kept = rows["type"].to_numpy(), rows["ser"]
        scalar = kept.is_null().to_numpy(zero_copy_only=False)
        missing = pa.array(scalar & (types == ValueType.MISSING))
        texts = [pc.if_else(missing, NOTHING, pa.scalar(None, TEXT))] if pc.any(missing) else []
        if not scalar.all():
            texts.append(_mapped(kept, json_values.kept))

        def members(
            of: ValueType, before: bytes, spelt: Callable[[], pa.Array], after: bytes, empty: bytes
        ) -> None:
            mask = scalar & (types == of)
            if mask.any():
                text = pc.coalesce(spelt(), pa.scalar(empty, TEXT))
                text = _around(b',"value":{' + before, text, after + b"}")
                texts.append(pc.if_else(pa.array(mask), text, pa.scalar(None, TEXT)))

        def strings() -> pa.Array:
            return self._text(batch, "str", b"", first, last, empty=True)

        members(ValueType.STR, b'"stringValue":', strings, b"", b'""')
        members(ValueType.INT, b'"intValue":"', lambda: _cast(rows["int"]), b'"', b"0")
        members(ValueType.BOOL, b'"boolValue":', lambda: _cast(rows["bool"]), b"", b"false")
        members(
            ValueType.DOUBLE,
            b'"doubleValue":',
            lambda: _mapped(rows["double"], json_values.double),
            b"",
            b"0.0",
        )
        members(
            ValueType.BYTES,
            b'"bytesValue":"',
            lambda: _mapped(rows["bytes"], json_values.base64),
            b'"',
            b"",
        )
        empty = pa.nulls(last - first, TEXT)
        members(ValueType.SLICE, b'"arrayValue":', lambda: empty, b"", b"{}")
        members(ValueType.MAP, b'"kvlistValue":', lambda: empty, b"", b"{}")
        return pc.coalesce(empty, *texts, pa.scalar(b',"value":{}', TEXT))


def _joined(texts: list[pa.Array], n: int) -> pa.Array:
    """The texts of each row behind each other."""
    texts = [text for text in texts if text is not NOTHING]
    return pc.binary_join_element_wise(pa.repeat(NOTHING, n), *texts, NOTHING)


def _objects(fields: list[pa.Array], n: int, end: bytes = b"}") -> pa.Array:
    """`{…}` of each row's fields."""
    texts = pc.binary_replace_slice(_joined(fields, n), 0, 1, b"{")
    return pc.binary_join_element_wise(texts, pa.scalar(end, TEXT), NOTHING)


def _list(name: bytes, texts: pa.Array, edges: Int64) -> pa.Array:
    """A repeated field: the texts from each edge to the next; nothing where there are none."""
    lists = pa.LargeListArray.from_arrays(pa.array(edges - edges[0]), texts)
    some = pa.array(np.diff(edges) > 0)
    return pc.if_else(some, _around(name, pc.binary_join(lists, COMMA), b"]"), NOTHING)


def _numbers(before: bytes, array: Any, after: bytes = b"") -> pa.Array:
    """A number column; zeros are left out."""
    array = pa.array(array)
    some = views.values(array) != 0
    if not some.any():
        return NOTHING
    if pa.types.is_int64(array.type):  # a time: a negative one is what its 64 bits say
        array = array.view(pa.uint64())
    return pc.if_else(pa.array(some), _around(before, _cast(array), after), NOTHING)


def _some_numbers(before: bytes, array: pa.Array, *, nullable: bool) -> pa.Array:
    """Numbers of 64 bits: those that are there, or (not `nullable`) are not zero."""
    some = views.valid(array) if nullable else views.values(array).view(np.int64) != 0
    if not some.any():
        return NOTHING
    rows = np.flatnonzero(some)
    where = np.zeros(some.size, np.int64)
    where[rows] = np.arange(rows.size)
    texts = _around(before, _spelt(array.take(pa.array(rows))), b"")
    return pc.coalesce(texts.take(pa.array(where, mask=~some)), NOTHING)


def _spelt(array: pa.Array) -> pa.Array:
    """Numbers of 64 bits, none of them null: doubles, or integers in quotes."""
    if pa.types.is_float64(array.type):
        return _mapped(array, json_values.double)
    return _around(b'"', _cast(array), b'"')


def _around(before: bytes, texts: pa.Array, after: bytes) -> pa.Array:
    parts = [pa.scalar(before, TEXT), texts, pa.scalar(after, TEXT)]
    return pc.binary_join_element_wise(*parts, NOTHING)


def _cast(array: pa.Array) -> pa.Array:
    return array.cast(pa.large_string()).cast(TEXT)


def _mapped(array: pa.Array, spelt: Callable[[Any], bytes]) -> pa.Array:
    """A text of each value that is not null, one by one in Python."""
    return pa.array([None if v is None else spelt(v) for v in array.to_pylist()], TEXT)


def _hex(array: pa.FixedSizeBinaryArray) -> pa.Array:
    """Lower-case hex of each id, null for a null."""
    n, width = len(array), array.type.byte_width
    data = array.buffers()[1]
    if data is None or array.null_count == n:
        return pa.nulls(n, TEXT)
    raw = np.frombuffer(data, np.uint8)[array.offset * width : (array.offset + n) * width]
    ends = np.arange(0, 2 * width * n + 1, 2 * width, dtype=np.int64)
    texts = pa.Array.from_buffers(TEXT, n, [None, pa.py_buffer(ends), pa.py_buffer(_HEX[raw])])
    return pc.if_else(array.is_valid(), texts, pa.scalar(None, TEXT)) if array.null_count else texts
