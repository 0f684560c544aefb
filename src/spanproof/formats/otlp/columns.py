"""Filled cells → Arrow columns, stretch by stretch; the batches are built once at the end.

Refuses to know the wire format: it sees offsets, lengths and numbers. What fits no column
(ids of another length, times beyond int64) is put into the residue here.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any, Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.formats.otlp import wire
from spanproof.formats.otlp.layout import HAS, Layout
from spanproof.table import views
from spanproof.table.batches import no_rows
from spanproof.table.interning import Interner
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.otlp import ValueType

_SIGNED: Final = ("scale", "positive_offset", "negative_offset")  # zig-zag on the wire
Taken = dict[tuple[str, str], Any]  # (batch, column): its array


class Stretch(NamedTuple):
    """What the kernel filled from one stretch of bytes."""

    plan: Layout
    data: Bytes
    ser: Bytes
    cells: Int32
    wide: Int64
    bases: Int64
    rows: dict[str, int]
    n_bytes: int  # of the message bytes it was filled from

    @property
    def nbytes(self) -> int:
        """What its cells take."""
        return self.cells.nbytes + self.wide.nbytes

    def column(self, table: str, name: str) -> Int32:
        base = self.bases[self.plan.slots[table, name]]
        return self.cells[base : base + self.rows[table]]

    def wide_column(self, table: str, name: str) -> Int64:
        base = self.bases[self.plan.slots[table, name]]
        return self.wide[base : base + self.rows[table]]

    def numbers(self, table: str, name: str) -> tuple[Int32, Int64]:
        """(which member it is, 0 for none; its bits) of a number that may be absent."""
        slot, n = self.plan.slots[table, name], self.rows[table]
        member, bits = self.bases[slot], self.bases[slot + 1]
        return self.cells[member : member + n], self.wide[bits : bits + n]

    def slices(self, table: str, name: str) -> tuple[Int32, Int32]:
        slot, n = self.plan.slots[table, name], self.rows[table]
        at, size = self.bases[slot], self.bases[slot + 1]
        return self.cells[at : at + n], self.cells[size : size + n]


class Columns:
    """Collects the columns of every stretch; row numbers run on."""

    def __init__(self, plan: Layout) -> None:
        self._signal = plan.signal
        self._parts: dict[tuple[str, str], list[pa.Array]] = {}
        self._interners: dict[tuple[str, str], Interner] = defaultdict(Interner)
        self._rows = dict.fromkeys(plan.columns, 0)

    def without_texts(self, stretch: Stretch) -> Taken:
        """The columns that depend on no other stretch. Changes nothing: any thread may ask."""
        return self._columns(stretch, texts=False)

    def _columns(self, stretch: Stretch, *, texts: bool) -> Taken:
        return {
            (name, field.name): self._column(stretch, name, field)
            for name, schema in self._signal.schemas.items()
            if stretch.rows[name]
            for field in schema
            if pa.types.is_dictionary(field.type) == texts
        }

    def add(self, stretch: Stretch, without_texts: Taken, message: int) -> None:
        """Take over a stretch whose first message is number `message` of all.

        Raises NotUtf8, and is unchanged then but for texts that no row points to.
        """
        taken = without_texts | self._columns(stretch, texts=True)
        parents = self._signal.parents
        by = {name: self._rows[parent] for name, (_column, parent) in parents.items()}
        for name, (column, _parent) in {**parents, "resources": ("request", "")}.items():
            if stretch.rows[name]:
                rows = stretch.column(name, column) + np.int32(by.get(name, message))
                taken[name, column] = views.column(rows)
        for column, array in self._residue(stretch, message).items():
            taken["residue", column] = array
        for key, array in taken.items():
            self._parts.setdefault(key, []).append(array)
        for name, added in stretch.rows.items():
            self._rows[name] += added

    def batches(self) -> dict[str, pa.RecordBatch]:
        """Everything that was added, by the names of the signal's schemas."""
        batches = {}
        for name, schema in self._signal.schemas.items():
            if (name, schema.names[0]) not in self._parts:
                batches[name] = no_rows(self._signal, name)
                continue
            arrays = [self._joined(name, field) for field in schema]
            batches[name] = pa.RecordBatch.from_arrays(arrays, schema=schema)
        return batches

    def _joined(self, name: str, field: pa.Field) -> pa.Array:
        is_text = pa.types.is_dictionary(field.type)
        parts = self._parts.pop((name, field.name))
        storage = pa.int32() if is_text else field.type
        if all(part.null_count == len(part) for part in parts):
            array = _nulls(sum(map(len, parts)), storage)
        else:
            parts = [part if part.type == storage else _nulls(len(part), storage) for part in parts]
            array = parts[0] if len(parts) == 1 else pa.concat_arrays(parts)
        if not is_text:
            return array
        texts = self._interners.pop((name, field.name)).dictionary()
        return pa.DictionaryArray.from_arrays(array, texts, safe=False)

    def _column(self, stretch: Stretch, name: str, field: pa.Field) -> pa.Array | None:
        if name == "residue" or field.name == self._signal.parents.get(name, ("request",))[0]:
            return None  # row numbers: the caller's business
        if "ser" in self._signal.schemas[name].names:
            return self._attribute_column(stretch, name, field)
        kind = field.type
        if field.name in ("int", "double"):
            member, bits = stretch.numbers(name, "value")
            of = ValueType.INT if field.name == "int" else ValueType.DOUBLE
            return _numbers(bits, member == of.value, field)
        if pa.types.is_dictionary(kind):
            return views.column(
                self._codes(stretch, name, field.name, stretch.slices(name, field.name))
            )
        if pa.types.is_fixed_size_binary(kind):
            return _ids(stretch, name, field.name, kind)
        if kind == pa.int64():
            times = stretch.wide_column(name, field.name)
            return views.column(np.where(times < 0, TIME_MAX, times))
        if kind.bit_width == 64:  # a count, or a double
            if field.nullable:
                member, bits = stretch.numbers(name, field.name)
                return _numbers(bits, member != 0, field)
            bits = stretch.wide_column(name, field.name)
            return _numbers(bits, np.ones(bits.size, np.bool_), field)
        cells = stretch.column(name, field.name)
        if field.name in _SIGNED:
            cells = (cells.view(np.uint32) >> 1).view(np.int32) ^ -(cells & 1)
        if field.name in HAS:
            return views.column(cells.copy(), stretch.column(name, HAS[field.name]) != 0)
        return views.column(cells.astype(kind.to_pandas_dtype()))

    def _attribute_column(self, stretch: Stretch, name: str, field: pa.Field) -> pa.Array:
        types = stretch.column(name, "type")
        at, size = stretch.slices(name, "value")
        match field.name:
            case "key":
                return views.column(self._codes(stretch, name, "key", stretch.slices(name, "key")))
            case "type":
                return views.column(types.astype(np.uint8))
            case "str":
                codes = np.zeros(types.size, np.int32)
                rows = np.flatnonzero(types == ValueType.STR.value)
                codes[rows] = self._codes(stretch, name, "str", (at[rows], size[rows]))
                return views.column(codes, types == ValueType.STR.value)
            case "int":
                return _numbers(
                    stretch.wide_column(name, "bits"), types == ValueType.INT.value, field
                )
            case "double":
                return _numbers(
                    stretch.wide_column(name, "bits"), types == ValueType.DOUBLE.value, field
                )
            case "bool":
                bits = stretch.wide_column(name, "bits") != 0
                return views.column(bits, types == ValueType.BOOL.value)
            case "bytes":
                return _binaries(stretch.data, at, size, types == ValueType.BYTES.value)
        at, size = stretch.slices(name, "ser")
        return _binaries(stretch.ser, at, size, size >= 0)

    def _codes(self, stretch: Stretch, name: str, column: str, slices: tuple[Any, Any]) -> Int32:
        return self._interners[name, column].codes(stretch.data, *slices)

    def _residue(self, stretch: Stretch, message: int) -> dict[str, pa.Array]:
        odd = _without_column(stretch)
        if not odd and not stretch.rows["residue"]:
            return {}
        owner = stretch.column("residue", "owner").astype(np.uint8)
        row = stretch.column("residue", "row")
        number = stretch.column("residue", "field")
        at, size = stretch.slices("residue", "wire")
        wires = _binaries(stretch.data, at, size, np.ones(at.size, np.bool_))
        if odd:
            owners, rows, numbers, more = zip(*odd, strict=True)
            owner = np.concatenate([owner, np.array(owners, np.uint8)])
            row = np.concatenate([row, np.array(rows, np.int32)])
            number = np.concatenate([number, np.array(numbers, np.int32)])
            wires = pa.array([*wires.to_pylist(), *more], pa.binary())
        by = np.zeros(256, np.int32)
        for kind, table in self._signal.owners.items():
            by[kind] = message if table is None else self._rows[table]
        return {
            "owner": views.column(owner),
            "row": views.column(row + by[owner]),
            "field": views.column(number.copy()),
            "wire": wires,
        }


def _ids(stretch: Stretch, name: str, column: str, kind: pa.DataType) -> pa.Array:
    from spanproof.kernels.gather import gather_fixed

    at, size = stretch.slices(name, column)
    ids = np.zeros(at.size * kind.byte_width, np.uint8)
    valid = np.zeros(at.size, np.uint8)
    gather_fixed(stretch.data, at, size, kind.byte_width, ids, valid)
    return pa.Array.from_buffers(kind, at.size, [views.bitmap(valid == 1), pa.py_buffer(ids)])


def _nulls(n: int, kind: pa.DataType) -> pa.Array:
    """Most columns of values hold none. Zeros that nobody writes to take no memory."""
    width = 4 if kind == pa.binary() else max(kind.bit_width // 8, 1)
    zeros = pa.py_buffer(np.zeros(width * (n + 1), np.uint8))
    return pa.Array.from_buffers(kind, n, [zeros] * kind.num_buffers, null_count=n)


def _numbers(bits: Int64, valid: Mask, field: pa.Field) -> pa.Array:
    if not valid.any():
        return pa.nulls(bits.size)
    return pa.Array.from_buffers(
        field.type, bits.size, [views.bitmap(valid), pa.py_buffer(bits.copy())]
    )


def _binaries(
    data: Bytes,
    at: Int32,
    size: Int32,
    valid: Mask,
) -> pa.Array:
    """A nullable binary column of slices, null where `valid` is False."""
    from spanproof.kernels.gather import gather

    if not valid.any():
        return pa.nulls(at.size)
    lengths = np.where(valid, size, 0).astype(np.int32)
    offsets = np.zeros(at.size + 1, np.int64)
    np.cumsum(lengths, out=offsets[1:])
    column = np.empty(int(offsets[-1]), np.uint8)
    if column.size:
        gather(data, at, lengths, offsets, column)
    buffers = [views.bitmap(valid), pa.py_buffer(offsets.astype(np.int32)), pa.py_buffer(column)]
    return pa.Array.from_buffers(pa.binary(), at.size, buffers)


def _without_column(stretch: Stretch) -> list[tuple[int, int, int, bytes]]:
    """Ids of another length, then times at or above TIME_MAX, as residue rows."""
    odd, late = [], []
    signal = stretch.plan.signal
    for (kind, number), (name, column) in signal.shared().items():
        if not stretch.rows[name]:
            continue
        type_ = signal.schemas[name].field(column).type
        if type_ == pa.int64():
            times = stretch.wide_column(name, column)
            rows = np.flatnonzero((times < 0) | (times == TIME_MAX)).tolist()
            late += [
                (int(kind), row, number, wire.fixed64(number, int(times[row]))) for row in rows
            ]
            continue
        at, size = stretch.slices(name, column)
        for row in np.flatnonzero((size != 0) & (size != type_.byte_width)):
            content = stretch.data[at[row] : at[row] + size[row]].tobytes()
            odd.append((int(kind), int(row), number, wire.block(number, content)))
    return odd + late
