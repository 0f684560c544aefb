"""Tables and narrow rows as messages, cut by the part that each record goes to.

A table's message has row numbers and dictionaries of its own. Each column becomes an array of
numbers. Texts and bytes become two, their lengths and their content, and each batch has one more
with a bit for each column that may be null. All messages are cut, or joined, in one go.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache
from typing import Any, Final, TypeVar

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.recording.steps import Columns
from spanproof.scale.engine import Task
from spanproof.scale.packing import Packing, Sliced
from spanproof.table import views
from spanproof.table.batches import Batches, no_rows
from spanproof.table.grouping import number_keys
from spanproof.table.logs import LOGS
from spanproof.table.metrics import METRICS
from spanproof.table.part import Part
from spanproof.table.parts import dictionary_array, take_groups
from spanproof.table.schema import TRACES

B = TypeVar("B", bound=Batches)
_SIGNALS: Final = {signal.name: signal for signal in (TRACES, METRICS, LOGS)}
_POSITIONS: Final = "positions"


def cut_table(table: Batches, records: Integers, to: Integers) -> Iterator[tuple[int, pa.Buffer]]:
    """(receiver, message) for each receiver of these records, which keep their order."""
    order, receivers, bounds = _sort_by_receiver(to)
    if not receivers:
        return
    group = np.repeat(np.arange(len(receivers), dtype=np.int32), np.diff(bounds))
    arrays = _flatten(*take_groups(table, records[order], group), len(receivers))
    messages = _make_packing(table.signal.name).pack(arrays, len(receivers))
    yield from zip(receivers, messages, strict=True)


def join_tables(kind: type[B], messages: Iterable[pa.Buffer], surveys: Mapping[str, Any]) -> B:
    """The records of these messages, in order, with their positions."""
    arrays, signal = _make_packing(kind.signal.name).unpack(messages), kind.signal
    bounds = {
        name: arrays[f"{name}.{fields[0].name}"].bounds for name, fields in signal.schemas.items()
    }
    for name in bounds:
        _shift_parents(kind, name, arrays, bounds, +1)
    batches = {
        name: _join_batch(name, fields, arrays) if bounds[name][-1] else no_rows(signal, name)
        for name, fields in signal.schemas.items()
    }
    return replace(kind(**batches), part=Part(arrays[_POSITIONS].values, surveys))


def cut_rows(columns: Columns, to: Integers) -> Iterator[tuple[int, pa.Buffer]]:
    """(receiver, message) for each receiver of these rows."""
    order, receivers, bounds = _sort_by_receiver(to)
    arrays = {name: Sliced(values[order], bounds) for name, values in columns.items()}
    return zip(receivers, Packing(types_of(columns)).pack(arrays, len(receivers)), strict=True)


def join_rows(types: Mapping[str, str], messages: Iterable[pa.Buffer]) -> Columns:
    """The rows of these messages; `types` names their columns and NumPy types."""
    arrays = Packing(types).unpack(messages)
    return {name: arrays[name].values for name in types}


def send_rows(task: Task, channel: str, columns: Columns, to: Integers) -> None:
    for receiver, message in cut_rows(columns, to):
        task.send(channel, receiver, message)


def receive_rows(task: Task, channel: str, types: Mapping[str, str]) -> Columns:
    return join_rows(types, task.receive(channel))


def types_of(columns: Columns) -> dict[str, str]:
    """What `join_rows` needs to know of these columns."""
    return {name: values.dtype.str for name, values in columns.items()}


def _sort_by_receiver(to: Integers) -> tuple[Int64, list[int], Int64]:
    """(a stable order, the receivers, where the rows of each begin and the last end)."""
    counts = np.bincount(to)
    order = np.argsort(to.astype(np.uint16) if counts.size <= 2**16 else to, kind="stable")
    receivers = np.flatnonzero(counts)
    return order, receivers.tolist(), np.append(0, np.cumsum(counts[receivers]))


@cache
def _make_packing(signal: str) -> Packing:
    types = {_POSITIONS: "<i8"}
    for name, fields in _SIGNALS[signal].schemas.items():
        types[f"{name} present"] = np.min_scalar_type(2 ** len(_list_nullable(fields)) - 1).str
        for field in fields:
            key = f"{name}.{field.name}"
            if pa.types.is_dictionary(field.type):
                types |= {key: "<i4", f"{key} texts": "<i4", f"{key} texts content": "|u1"}
            elif pa.types.is_binary(field.type):
                types |= {key: "<i4", f"{key} content": "|u1"}
            elif pa.types.is_fixed_size_binary(field.type):
                types[key] = f"|V{field.type.byte_width}"
            else:
                types[key] = np.dtype(field.type.to_pandas_dtype()).str
    return Packing(types)


def _list_nullable(fields: pa.Schema) -> list[str]:
    return [field.name for field in fields if field.nullable]


def _flatten(table: Batches, groups: dict[str, Integers], n: int) -> dict[str, Sliced]:
    """The arrays of a table whose rows are sorted into `n` groups."""
    edges = np.arange(n + 1)
    bounds = {name: np.searchsorted(of, edges.astype(of.dtype)) for name, of in groups.items()}
    arrays = {_POSITIONS: Sliced(table.positions, bounds[table.signal.records])}
    for name, batch in table.batches.items():
        if not batch.num_rows:
            continue
        if nullable := _list_nullable(batch.schema):
            present = np.zeros(batch.num_rows, np.min_scalar_type(2 ** len(nullable) - 1))
            for bit, column in enumerate(nullable):
                present |= views.valid(batch.column(column)) * present.dtype.type(1 << bit)
            arrays[f"{name} present"] = Sliced(present, bounds[name])
        for column, array in zip(batch.schema.names, batch.columns, strict=True):
            arrays |= _flatten_column(f"{name}.{column}", array, groups[name], bounds[name])
        _shift_parents(type(table), name, arrays, bounds, -1)
    return arrays


def _flatten_column(
    key: str, array: pa.Array, group: Integers, bounds: Integers
) -> dict[str, Sliced]:
    if pa.types.is_dictionary(array.type):
        codes = np.zeros(len(array), np.int32)
        chosen: Mask | slice = views.valid(array) if array.null_count else slice(None)
        old = views.values(array.indices)[chosen]
        codes[chosen], used, ends = _renumber(old, group[chosen], bounds.size - 1)
        texts = views.computed("take", array.dictionary, views.column(used))
        return {key: Sliced(codes, bounds)} | _flatten_bytes(f"{key} texts", texts, ends)
    if pa.types.is_binary(array.type):
        return _flatten_bytes(key, array, bounds)
    if pa.types.is_fixed_size_binary(array.type):
        return {key: Sliced(views.id_bytes(array).view(f"V{array.type.byte_width}")[:, 0], bounds)}
    return {key: Sliced(views.values(array), bounds)}


def _flatten_bytes(key: str, array: pa.Array, bounds: Integers) -> dict[str, Sliced]:
    if not len(array):
        return {}
    _present, offsets, content = array.buffers()
    ends = np.frombuffer(offsets, np.int32, len(array) + 1, 4 * array.offset)
    return {
        key: Sliced(np.diff(ends), bounds),
        f"{key} content": Sliced(np.frombuffer(content or b"", np.uint8), ends[bounds]),
    }


def _renumber(codes: Int32, group: Integers, n: int) -> tuple[Int32, Int32, Integers]:
    """(codes within each group, the old code of each new one, where each group's begin)."""
    edges = np.arange(n + 1, dtype=group.dtype)
    if not codes.size or codes.min() == codes.max():  # as in most columns
        ends = np.append(0, np.cumsum(np.diff(np.searchsorted(group, edges)) > 0))
        return np.zeros_like(codes), codes[: ends[-1]], ends
    number = number_keys(group, codes)
    example = np.empty(int(number.max()) + 1, np.intp)
    example[number] = np.arange(codes.size)
    example.sort()  # by group
    ends, new = np.searchsorted(group[example], edges), np.empty(example.size, np.int32)
    new[number[example]] = np.arange(example.size) - ends[group[example]]
    return new[number], codes[example], ends


def _join_batch(name: str, fields: pa.Schema, arrays: dict[str, Sliced]) -> pa.RecordBatch:
    bits = arrays[f"{name} present"].values
    bitmaps = {
        column: views.bitmap(bits & (1 << bit) != 0)
        for bit, column in enumerate(_list_nullable(fields))
    }
    columns = [
        _join_column(f"{name}.{field.name}", field.type, bitmaps.get(field.name), arrays)
        for field in fields
    ]
    return pa.RecordBatch.from_arrays(columns, schema=fields)


def _join_column(
    key: str, kind: pa.DataType, bitmap: pa.Buffer | None, arrays: dict[str, Sliced]
) -> pa.Array:
    values, bounds = arrays[key]
    if pa.types.is_dictionary(kind):
        texts = _join_column(f"{key} texts", pa.string(), None, arrays)
        if bounds.size > 2 and len(texts):
            once = views.computed("dictionary_encode", texts)
            places = values + np.repeat(arrays[f"{key} texts"].bounds[:-1], np.diff(bounds))
            values, texts = views.values(once.indices).take(places, mode="clip"), once.dictionary
        codes = pa.Array.from_buffers(pa.int32(), values.size, [bitmap, pa.py_buffer(values)])
        return dictionary_array(codes, texts)
    parts: list[npt.NDArray[Any]] = [values]
    if pa.types.is_boolean(kind):
        parts = [np.packbits(values, bitorder="little")]
    elif pa.types.is_binary(kind) or pa.types.is_string(kind):
        content, ends = arrays[f"{key} content"].values, np.zeros(values.size + 1, np.int32)
        if content.size >= 2**31:
            raise pa.ArrowCapacityError("an array of texts holds less than 2 GiB")
        if content.size:
            np.cumsum(values, out=ends[1:])
        parts = [ends, content]
    return pa.Array.from_buffers(kind, values.size, [bitmap, *map(pa.py_buffer, parts)])


def _shift_parents(
    kind: type[Batches],
    name: str,
    arrays: dict[str, Sliced],
    bounds: Mapping[str, Integers],
    sign: int,
) -> None:
    """Add to the rows that a batch refers to where their message begins, or subtract it."""
    if name == "resources" or bounds[name].size <= 2 or not bounds[name][-1]:
        return

    def find_first(parent: str) -> Int32:
        return np.repeat((sign * bounds[parent][:-1]).astype(np.int32), np.diff(bounds[name]))

    if name == "residue":
        column, owner = "row", arrays["residue.owner"].values
        first = np.zeros(owner.size, np.int32)
        for number, parent in kind.signal.owners.items():
            if parent is not None:
                np.copyto(first, find_first(parent), where=owner == number)
    else:
        column, parent = kind.signal.parents[name]
        first = find_first(parent)
    first += arrays[f"{name}.{column}"].values
    arrays[f"{name}.{column}"] = Sliced(first, bounds[name])
