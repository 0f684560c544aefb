"""Filled cells → columns that grow stretch by stretch, and become Arrow's without a copy.

Refuses to know the wire format: it sees offsets, lengths and numbers. What fits no column
(ids of another length, times beyond int64) is put into the residue here.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cache
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Bytes, Int32, Int64, Mask, Numbers
from spanproof.errors import LimitError
from spanproof.formats.otlp import wire
from spanproof.formats.otlp.layout import HAS, Layout, layout
from spanproof.table import views
from spanproof.table.batches import no_rows
from spanproof.table.grouping import mask_of
from spanproof.table.growing import GrowingColumn
from spanproof.table.interning import Interner
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.otlp import ValueType
from spanproof.vocabulary.protobuf import block

_SIGNED: Final = ("scale", "positive_offset", "negative_offset")  # zig-zag on the wire
_SPARE: Final = 2  # times the rows that the stretches so far suggest; unused ones take no memory
_Odd = tuple[int, int, int, bytes]  # a row of the residue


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
    """Collects the columns of every stretch; row numbers run on.

    `n_bytes` is the size of all messages, from which the length of each column is estimated.
    """

    def __init__(self, plan: Layout, n_bytes: int) -> None:
        self._signal = plan.signal
        self._batches: dict[str, _Batch] = {}
        self._n_bytes, self._n_added_bytes = n_bytes, 0

    def add(self, stretch: Stretch, message: int) -> None:
        """Take over a stretch whose first message is number `message` of all.

        Raises NotUtf8, and is unchanged then but for texts that no row points to.
        """
        n_bytes = self._n_added_bytes + stretch.n_bytes
        growth = _SPARE * self._n_bytes / n_bytes if 0 < n_bytes < self._n_bytes else 1
        names = [name for name in self._signal.schemas if stretch.rows[name] and name != "residue"]
        first_rows = {name: batch.n_rows for name, batch in self._batches.items()}
        batches = [self._prepare(name, stretch.rows[name], growth) for name in names]
        codes = [batch.encode_texts(stretch) for batch in batches]
        for batch, texts in zip(batches, codes, strict=True):
            for column, own in texts.items():
                batch.write(column, own)
            column, parent = self._signal.parents.get(batch.name, ("request", ""))
            rows = stretch.column(batch.name, column)
            batch.write(column, rows + np.int32(first_rows.get(parent, 0) if parent else message))
            batch.add_others(stretch, column)
        if (odd := _without_column(stretch)) or stretch.rows["residue"]:
            batches.append(self._prepare("residue", stretch.rows["residue"] + len(odd), growth))
            by = np.zeros(256, np.int32)
            for kind, table in self._signal.owners.items():
                by[kind] = message if table is None else first_rows.get(table, 0)
            batches[-1].add_residue(stretch, odd, by)
        for batch in batches:
            batch.n_rows = batch.end
        self._n_added_bytes = n_bytes

    def _prepare(self, name: str, n_rows: int, growth: float) -> _Batch:
        if name not in self._batches:
            self._batches[name] = _Batch(name, self._signal.schemas[name])
        batch = self._batches[name]
        batch.end = batch.n_rows + n_rows
        batch.n_expected = int(batch.end * growth)
        return batch

    def batches(self) -> dict[str, pa.RecordBatch]:
        """Everything that was added, by the names of the signal's schemas."""
        return {
            name: batch.finish()
            if (batch := self._batches.pop(name, None)) and batch.n_rows
            else no_rows(self._signal, name)
            for name in self._signal.schemas
        }


class _Batch:
    """The columns of one batch. The rows from `n_rows` to `end` are being added."""

    def __init__(self, name: str, schema: pa.Schema) -> None:
        self.name, self._schema = name, schema
        self.n_rows = self.end = self.n_expected = 0
        self._has_values = "ser" in schema.names  # of attributes, or of bodies
        self._columns: dict[str, GrowingColumn] = {}
        self._interners: dict[str, Interner] = defaultdict(Interner)
        # The rows that have bytes, the lengths of these, and the bytes.
        self._binaries: dict[str, list[tuple[Int64, Int32, Bytes]]] = defaultdict(list)

    def _reserve(self, column: str, dtype: npt.DTypeLike, width: int = 1) -> Numbers:
        if column not in self._columns:
            self._columns[column] = GrowingColumn(dtype)
        places = (self.n_rows * width, self.end * width, self.n_expected * width)
        return self._columns[column].reserve(*places)

    def write(
        self, column: str, values: Numbers | Mask, dtype: npt.DTypeLike | None = None
    ) -> None:
        """Many columns have only zeros, and so need no memory."""
        if values[-1] or values.any():
            self._reserve(column, dtype or values.dtype)[:] = values

    def encode_texts(self, stretch: Stretch) -> dict[str, Int32]:
        """The codes of each column of texts. Raises NotUtf8."""
        codes = {}
        for field in self._schema:
            if not pa.types.is_dictionary(field.type):
                continue
            if self._has_values and field.name == "str":
                at, size = stretch.slices(self.name, "value")
                size = size | np.negative(self._types(stretch) != ValueType.STR.value, dtype="i4")
            else:
                at, size = stretch.slices(self.name, field.name)
            codes[field.name] = self._interners[field.name].codes(stretch.data, at, size)
        return codes

    def _types(self, stretch: Stretch) -> Int32:
        return stretch.column(self.name, "type")

    def add_others(self, stretch: Stretch, parent_column: str) -> None:
        if not self._has_values:
            for field in self._schema:
                if field.name != parent_column and not pa.types.is_dictionary(field.type):
                    self._add_column(stretch, field)
            return
        types = self._types(stretch)
        self.write("type", types, np.uint8)
        self.write("bits", stretch.wide_column(self.name, "bits"))
        at, size = stretch.slices(self.name, "value")
        self._add_binaries("bytes", stretch.data, at, size, types == ValueType.BYTES.value)
        at, size = stretch.slices(self.name, "ser")
        self._add_binaries("ser", stretch.ser, at, size, size >= 0)

    def _add_column(self, stretch: Stretch, field: pa.Field) -> None:
        """A column that may be null has another beside it, whose name ends in "?"."""
        name, column, kind = self.name, field.name, field.type
        if column in ("int", "double"):
            member, bits = stretch.numbers(name, "value")
            self._write_numbers(column, bits, member == ValueType[column.upper()].value)
        elif pa.types.is_fixed_size_binary(kind):
            from spanproof.kernels.gather import gather_fixed

            ids, width = self._reserve(column, np.uint8, kind.byte_width), kind.byte_width
            valid = np.empty(stretch.rows[name], np.uint8)
            gather_fixed(stretch.data, *stretch.slices(name, column), width, ids, valid)
            self.write(column + "?", valid == 1)
        elif kind == pa.int64():
            times = stretch.wide_column(name, column).view(np.uint64)
            self.write(column, np.minimum(times, np.uint64(TIME_MAX)))
        elif kind.bit_width == 64 and field.nullable:  # a count, or a double
            member, bits = stretch.numbers(name, column)
            self._write_numbers(column, bits, member != 0)
        elif kind.bit_width == 64:
            self.write(column, stretch.wide_column(name, column))
        else:
            cells = stretch.column(name, column)
            if column in _SIGNED:
                cells = (cells.view(np.uint32) >> 1).view(np.int32) ^ -(cells & 1)
            self.write(column, cells, kind.to_pandas_dtype())
            if column in HAS:
                self.write(column + "?", stretch.column(name, HAS[column]) != 0)

    def _write_numbers(self, column: str, bits: Int64, valid: Mask) -> None:
        if valid.any():
            self.write(column, bits)
            self.write(column + "?", valid)

    def _add_binaries(self, column: str, data: Bytes, at: Int32, size: Int32, valid: Mask) -> None:
        from spanproof.kernels.gather import gather

        if (rows := np.flatnonzero(valid)).size:
            lengths, offsets = size[rows], np.zeros(rows.size + 1, np.int64)
            np.cumsum(lengths, out=offsets[1:])
            content = np.empty(int(offsets[-1]), np.uint8)
            gather(data, at[rows], lengths, offsets, content)
            self._binaries[column].append((rows + self.n_rows, lengths, content))

    def add_residue(self, stretch: Stretch, odd: list[_Odd], first_rows: Int32) -> None:
        """`first_rows` is by owner."""
        at, size = stretch.slices("residue", "wire")
        self._add_binaries("wire", stretch.data, at, size, np.ones(at.size, np.bool_))
        owner, row, number = (stretch.column("residue", name) for name in ("owner", "row", "field"))
        if odd:
            *more, wires = zip(*odd, strict=True)
            owner, row, number = np.hstack([[owner, row, number], np.array(more, np.int32)])
            rows, lengths = np.arange(self.end - len(odd), self.end), [*map(len, wires)]
            content = np.frombuffer(b"".join(wires), np.uint8)
            self._binaries["wire"].append((rows, np.array(lengths, np.int32), content))
        self.write("owner", owner, np.uint8)
        self.write("row", row + first_rows[owner])
        self.write("field", number)

    def finish(self) -> pa.RecordBatch:
        arrays = [self._finish_column(field) for field in self._schema]
        return pa.RecordBatch.from_arrays(arrays, schema=self._schema)

    def _read(self, column: str, dtype: npt.DTypeLike, width: int = 1) -> Numbers:
        if column not in self._columns:
            return np.zeros(self.n_rows * width, dtype)
        return self._columns[column].finish(self.n_rows * width)

    def _finish_column(self, field: pa.Field) -> pa.Array:
        name, kind, n = field.name, field.type, self.n_rows
        if kind == pa.binary():
            return _join_binaries(self._binaries[name], n)
        column, valid = name, None
        if self._has_values and name in ("str", "int", "double", "bool"):
            # The numbers of all types share their memory.
            column = name if name == "str" else "bits"
            valid = self._read("type", np.uint8) == ValueType[name.upper()].value
        elif _may_be_null(field):
            valid = self._read(name + "?", np.bool_)
        if pa.types.is_dictionary(kind):
            codes = views.column(self._read(column, np.int32), valid)
            texts = self._interners[name].dictionary()
            return pa.DictionaryArray.from_arrays(codes, texts, safe=False)
        if valid is not None and not valid.any():
            return _nulls(n, kind)
        if kind == pa.bool_():
            return views.column(self._read(column, np.bool_) != 0, valid)
        width = kind.byte_width if pa.types.is_fixed_size_binary(kind) else 1
        values = self._read(column, f"V{kind.byte_width // width}", width)
        return pa.Array.from_buffers(kind, n, [views.bitmap(valid), pa.py_buffer(values)])


def _may_be_null(field: pa.Field) -> bool:
    kind = field.type
    if pa.types.is_dictionary(kind) or (kind == pa.int64() and field.name != "int"):
        return False
    is_number = kind.bit_width == 64 and field.nullable
    return bool(is_number or field.name in HAS or pa.types.is_fixed_size_binary(kind))


def _nulls(n: int, kind: pa.DataType) -> pa.Array:
    """Most columns of values hold none. Zeros that nobody writes to take no memory."""
    width = 4 if kind == pa.binary() else max(kind.bit_width // 8, 1)
    zeros = pa.py_buffer(np.zeros(width * (n + 1), np.uint8))
    return pa.Array.from_buffers(kind, n, [zeros] * kind.num_buffers, null_count=n)


def _join_binaries(parts: list[tuple[Int64, Int32, Bytes]], n: int) -> pa.Array:
    """Raises LimitError beyond what one array holds."""
    if not parts:
        return _nulls(n, pa.binary())
    rows, lengths, content = map(np.concatenate, zip(*parts, strict=True))
    if content.size >= 2**31:
        raise LimitError("over 2 GiB of bytes and lists in one column", hint="split the input")
    ends = np.cumsum(np.append(0, lengths)).astype(np.int32)
    offsets = np.repeat(ends, np.diff(rows, prepend=-1, append=n))
    buffers = [views.bitmap(mask_of(rows, n)), pa.py_buffer(offsets), pa.py_buffer(content)]
    return pa.Array.from_buffers(pa.binary(), n, buffers)


@cache
def _list_shared(name: str) -> list[tuple[int, int, str, str, int]]:
    """(kind of message, field, batch, column, width of an id or 0 for a time) of a signal."""
    signal = layout(name).signal
    return [
        (int(kind), number, batch, column, 0 if type_ == pa.int64() else type_.byte_width)
        for (kind, number), (batch, column) in signal.shared().items()
        for type_ in [signal.schemas[batch].field(column).type]
    ]


def _without_column(stretch: Stretch) -> list[_Odd]:
    """Ids of another length, then times at or above TIME_MAX, as residue rows."""
    odd, late = [], []
    for kind, number, name, column, width in _list_shared(stretch.plan.signal.name):
        if not stretch.rows[name]:
            continue
        if not width:
            times = stretch.wide_column(name, column)
            rows = np.flatnonzero(times.view(np.uint64) >= TIME_MAX).tolist()
            late += [(kind, row, number, wire.fixed64(number, int(times[row]))) for row in rows]
            continue
        at, size = stretch.slices(name, column)
        for row in np.flatnonzero((size != 0) & (size != width)):
            content = stretch.data[at[row] : at[row] + size[row]].tobytes()
            odd.append((kind, int(row), number, block(number, content)))
    return odd + late
