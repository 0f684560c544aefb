"""How OTLP's messages map to the decoder's columns: arrays made of the signal's tables.

A slot is a column of 32-bit cells; a slice takes two (offset, length). `wide` columns have
64 bits; one that may be absent has a cell before it that says which member it is. The order of
slots within an attribute table, `entity_keys` and `residue`, and which tables these two are, is
known to the kernel (kernels/otlp_protobuf.py, KV_* and TABLE_*).
"""

from __future__ import annotations

from functools import cache
from typing import Any, Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64
from spanproof.table.schema import TRACES, Signal
from spanproof.vocabulary.metrics import DATA
from spanproof.vocabulary.otlp import WIRE_TYPE, Field, Message, Type, ValueType

_ATTRIBUTES: Final = ("parent_id", "key/", "type", "value/", "ser/", "bits!")
_FIRST: Final = ("resources", "entity_refs", "entity_keys", "residue")

M = Message
MEMBERS: Final = {
    "stringValue": ValueType.STR,
    "boolValue": ValueType.BOOL,
    "intValue": ValueType.INT,
    "doubleValue": ValueType.DOUBLE,
    "arrayValue": ValueType.SLICE,
    "kvlistValue": ValueType.MAP,
    "bytesValue": ValueType.BYTES,
}
NUMBERS: Final = {"asInt": ValueType.INT, "asDouble": ValueType.DOUBLE}
HAS: Final = {  # a column that is null without its message: the cell that says so
    "status_code": "has_status",
    "positive_offset": "has_positive",
    "negative_offset": "has_negative",
}
_STRINDEX: Final = 8  # AnyValue's member for profiles: a value we cannot read, kept
_DATA_OF: Final = {message: data for data, (message, _points) in DATA.items()}


class Layout(NamedTuple):
    """The kernel's arrays, and the columns behind its slots.

    `columns`: of each table; "/" marks a slice, "!" a wide one, "?" a wide one with its member.
    """

    signal: Signal
    columns: dict[str, tuple[str, ...]]
    fields: Int32
    tables: Int32
    parents: Int32
    slots: dict[tuple[str, str], int]
    n_slots: int

    def places(self, rows: dict[str, int]) -> tuple[Int64, int, int]:
        """(each slot's first cell, cells of 32 bits, cells of 64) for that many rows a table."""
        bases = np.zeros(self.n_slots, np.int64)
        sizes, slot = [0, 0], 0
        for table, columns in self.columns.items():
            for column in columns:
                for wide in _SLOTS[column[-1] if column[-1] in _SLOTS else ""]:
                    bases[slot] = sizes[wide]
                    sizes[wide] += rows[table]
                    slot += 1
        return bases, sizes[0], sizes[1]


_SLOTS: Final = {"": (0,), "/": (0, 0), "!": (1,), "?": (0, 1)}  # of a column: which are wide


@cache
def layout(name: str = TRACES.name) -> Layout:
    """The arrays of a signal, by its name; made once."""
    from spanproof.kernels import otlp_protobuf as k

    signal = _signal(name)
    tables = (*_FIRST, *(batch for batch in signal.schemas if batch not in _FIRST))
    columns = {table: _columns(signal.schemas[table]) for table in tables}
    slots: dict[tuple[str, str], int] = {}
    n = 0
    for table, listed in columns.items():
        for column in listed:
            slots[table, column.rstrip("/!?")] = n
            n += len(_SLOTS[column[-1] if column[-1] in _SLOTS else ""])
    fields = np.full((max(Message) + 1, 32, k.FIELD_WIDTH), -1, np.int32)
    fields[0, 0, 2] = slots.get((signal.records, "dialect"), -1)
    for kind, rows in signal.fields.items():
        for f in rows:
            wire = k.REPEATED if (kind, f.name) in signal.numbers_of else WIRE_TYPE[f.type]
            fields[kind, f.number] = (wire, *_action(signal, kind, f, slots, tables, k))
    fields[M.ANY_VALUE, _STRINDEX] = (0, k.ACTION_MEMBER_OTHER, 0, ValueType.EMPTY, 0)
    of_kinds = [tables.index(signal.batch_of.get(M(kind), signal.records)) if kind in set(M) else 0
                for kind in range(max(M) + 1)]  # fmt: skip
    parents = np.array([slots[t, columns[t][0]] for t in tables], np.int32)
    return Layout(
        signal, columns, fields.reshape(-1), np.array(of_kinds, np.int32), parents, slots, n
    )


def _signal(name: str) -> Signal:
    if name == "metrics":
        from spanproof.table.metrics import METRICS

        return METRICS
    if name == "logs":
        from spanproof.table.logs import LOGS

        return LOGS
    return TRACES


def _columns(schema: pa.Schema) -> tuple[str, ...]:
    """The decoder's columns for those of a batch."""
    if "ser" in schema.names:
        return _ATTRIBUTES
    found: list[str] = []
    for field in schema:
        kind = field.type
        if field.name in HAS:
            found.append(HAS[field.name])
        if field.name in ("int", "double"):
            if "value?" not in found:
                found.append("value?")
        elif pa.types.is_dictionary(kind) or pa.types.is_binary(kind) or _is_id(kind):
            found.append(field.name + "/")
        elif kind.bit_width == 64:
            found.append(field.name + ("?" if field.nullable else "!"))
        else:
            found.append(field.name)
    return tuple(found)


def _is_id(kind: pa.DataType) -> bool:
    return bool(pa.types.is_fixed_size_binary(kind))


def _action(
    signal: Signal,
    kind: Message,
    field: Field,
    slots: dict[tuple[str, str], int],
    tables: tuple[str, ...],
    k: Any,
) -> tuple[int, int, int, int]:
    """(action, slot, child, is text) of one field; of a message within its row, its member."""
    name = field.name
    text = int(field.type == Type.STRING)
    child = int(field.message) if field.message is not None else 0
    if kind == M.ANY_VALUE:
        shape = {
            Type.MESSAGE: k.ACTION_MEMBER_NESTED,
            Type.DOUBLE: k.ACTION_MEMBER_FIXED64,
            Type.INT64: k.ACTION_MEMBER_VARINT,
            Type.BOOL: k.ACTION_MEMBER_VARINT,
        }.get(field.type, k.ACTION_MEMBER_SLICE)
        return shape, child, int(MEMBERS[name]), text
    if kind == M.KEY_VALUE:
        # Which table a KeyValue's row is in is known at run time only: attributes share the
        # slots' order, and the kernel adds the table's first slot.
        return (k.ACTION_VALUE, 0, child, 0) if child else (k.ACTION_ATTRIBUTE_KEY, 0, 0, 1)
    if kind in (M.ARRAY_VALUE, M.KEY_VALUE_LIST):
        return k.ACTION_ROW, 0, child, 0
    if kind == M.ENTITY_REF and field.repeated:
        return k.ACTION_KEY, 0, int(name == "descriptionKeys"), 1
    if field.message == M.KEY_VALUE:
        return k.ACTION_ATTRIBUTE, tables.index(signal.attributes_of[kind]), child, 0
    if field.message == M.ANY_VALUE:
        return k.ACTION_BODY, tables.index("bodies"), child, 0
    if (kind, name) in signal.numbers_of:
        numbers = tables.index(signal.numbers_of[kind, name])
        return k.ACTION_ROW, numbers, int(WIRE_TYPE[field.type]), 0
    if field.message is not None and field.repeated:
        return k.ACTION_ROW, 0, child, 0
    batch = signal.batch_of[kind]
    if name in NUMBERS:
        return k.ACTION_NUMBER, slots[batch, "value"], int(NUMBERS[name]), 0
    slot = slots[batch, signal.column(kind, field)]
    if field.message in _DATA_OF:
        return k.ACTION_ONE_OF, slot, child, int(_DATA_OF[field.message])
    if field.message is not None:
        return k.ACTION_MERGE, slot, child, 1
    if (
        field.type == Type.DOUBLE
        and signal.schemas[batch].field(signal.column(kind, field)).nullable
    ):
        return k.ACTION_NUMBER, slot, int(ValueType.DOUBLE), 0
    shape = {
        Type.FIXED64: k.ACTION_FIXED64,
        Type.DOUBLE: k.ACTION_FIXED64,
        Type.FIXED32: k.ACTION_FIXED32,
        Type.UINT32: k.ACTION_VARINT32,
        Type.SINT32: k.ACTION_VARINT32,
        Type.ENUM: k.ACTION_VARINT32,
        Type.BOOL: k.ACTION_VARINT32,
    }.get(field.type, k.ACTION_SLICE)
    return shape, slot, int(ValueType.BOOL) if field.type == Type.BOOL else 0, text
