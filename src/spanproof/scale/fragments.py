"""Tables and narrow rows as messages of Arrow IPC, cut by the part that each record goes to.

A table's message is a record batch of one row, in which each batch is a list of structs and each
dictionary a list of texts. So Arrow cuts and joins thousands of them without a loop over columns.
Their cost is mostly by column, so empty batches are left out: a bit mask in front names the others.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache
from itertools import pairwise
from struct import Struct
from typing import Any, Final, TypeVar

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.recording.steps import Columns
from spanproof.scale.engine import Task
from spanproof.table import views
from spanproof.table.batches import Batches, no_rows
from spanproof.table.logs import LOGS
from spanproof.table.metrics import METRICS
from spanproof.table.part import Part
from spanproof.table.parts import dictionary_array, take_groups
from spanproof.table.schema import TRACES

B = TypeVar("B", bound=Batches)
_SIGNALS: Final = {signal.name: signal for signal in (TRACES, METRICS, LOGS)}
_MASK: Final = Struct("<Q")
_FEW_TEXTS: Final = 4  # per row: up to that many pairs of a message and a text are tabulated


def cut_table(table: Batches, records: Integers, to: Integers) -> Iterator[tuple[int, pa.Buffer]]:
    """(receiver, message) for each receiver of these records, which keep their order."""
    order, receivers, bounds = _sort_by_receiver(to)
    if not receivers:
        return
    group = np.repeat(np.arange(len(receivers), dtype=np.int32), np.diff(bounds))
    taken, groups = take_groups(table, records[order], group)
    mask = sum(1 << bit for bit, batch in enumerate(taken.batches.values()) if batch.num_rows)
    batch, head = _nest(taken, groups, len(receivers), mask), _MASK.pack(mask)
    del taken, groups
    for row, receiver in enumerate(receivers):
        yield receiver, pa.py_buffer(b"".join([head, batch.slice(row, 1).serialize()]))


def join_tables(kind: type[B], messages: Iterable[pa.Buffer], surveys: Mapping[str, Any]) -> B:
    """The records of these messages, in order, with their positions."""
    signal, nested = kind.signal, _read_nested(kind.signal.name, messages)
    if nested is None:
        return replace(kind.empty(), part=Part(np.zeros(0, np.int64), surveys))
    lists = dict(zip(nested.schema.names, nested.columns, strict=True))
    bounds = {name: views.values(column.offsets) for name, column in lists.items()}
    joined = {name: no_rows(signal, name) for name in signal.schemas if name not in lists}
    for name, fields in signal.schemas.items():
        if name in joined:
            continue
        arrays = dict(zip(fields.names, lists[name].values.flatten(), strict=True))
        message = np.repeat(np.arange(nested.num_rows, dtype=np.int32), np.diff(bounds[name]))
        for column in _text_columns(fields):
            codes, texts = arrays[column], lists[f"{name}.{column}"].values
            if nested.num_rows > 1 and len(texts):
                once = views.computed("dictionary_encode", texts)
                places = views.values(codes) + bounds[f"{name}.{column}"][message]
                new = views.values(once.indices).take(places, mode="clip")
                codes, texts = views.column(new, views.valid(codes)), once.dictionary
            arrays[column] = dictionary_array(codes, texts)
        if nested.num_rows > 1:
            _shift_parents(kind, name, arrays, bounds, message, +1)
        joined[name] = pa.RecordBatch.from_arrays(list(arrays.values()), schema=fields)
    positions = views.values(lists["positions"].values)
    return replace(kind(**joined), part=Part(positions, surveys))


def cut_rows(columns: Columns, to: Integers) -> Iterator[tuple[int, pa.Buffer]]:
    """(receiver, message) for each receiver of these rows."""
    order, receivers, bounds = _sort_by_receiver(to)
    arrays = [views.column(values[order]) for values in columns.values()]
    batch = pa.RecordBatch.from_arrays(arrays, names=list(columns))
    for receiver, (low, high) in zip(receivers, pairwise(bounds.tolist()), strict=True):
        yield receiver, batch.slice(low, high - low).serialize()


def join_rows(types: Mapping[str, str], messages: Iterable[pa.Buffer]) -> Columns:
    """The rows of these messages; `types` names their columns and NumPy types."""
    schema = pa.schema([(name, pa.from_numpy_dtype(np.dtype(t))) for name, t in types.items()])
    batches = [pa.ipc.read_record_batch(message, schema) for message in messages]
    if not batches:
        return {name: np.zeros(0, dtype) for name, dtype in types.items()}
    joined = _concat(batches, schema)
    return {name: views.values(joined.column(name)) for name in types}


def send_rows(task: Task, channel: str, columns: Columns, to: Integers) -> None:
    for receiver, message in cut_rows(columns, to):
        task.send(channel, receiver, message)


def receive_rows(task: Task, channel: str, types: Mapping[str, str]) -> Columns:
    return join_rows(types, task.receive(channel))


def types_of(columns: Columns) -> dict[str, str]:
    """What `join_rows` needs to know of these columns."""
    return {name: values.dtype.str for name, values in columns.items()}


def _read_nested(signal: str, messages: Iterable[pa.Buffer]) -> pa.RecordBatch | None:
    """The rows of all messages, with the columns that any of them has."""
    batches, union = [], 0
    for message in messages:
        (mask,) = _MASK.unpack_from(message)
        batches.append(pa.ipc.read_record_batch(message.slice(_MASK.size), _schema(signal, mask)))
        union |= mask
    if len(batches) < 2:
        return batches[0] if batches else None
    schema = _schema(signal, union)
    empty = {f.name: _lists(np.zeros(2, np.int32), pa.nulls(0, f.type.value_type)) for f in schema}
    for at, batch in enumerate(batches):
        if batch.num_columns < len(schema):
            columns = empty | dict(zip(batch.schema.names, batch.columns, strict=True))
            batches[at] = pa.RecordBatch.from_arrays(list(columns.values()), schema=schema)
    return _concat(batches, schema)


def _concat(batches: list[pa.RecordBatch], schema: pa.Schema) -> pa.RecordBatch:
    return pa.Table.from_batches(batches, schema).combine_chunks().to_batches()[0]


def _sort_by_receiver(to: Integers) -> tuple[Int64, list[int], Int64]:
    """(a stable order, the receivers, where the rows of each begin and the last end)."""
    counts = np.bincount(to)
    order = np.argsort(to.astype(np.uint16) if counts.size <= 2**16 else to, kind="stable")
    receivers = np.flatnonzero(counts)
    return order, receivers.tolist(), np.append(0, np.cumsum(counts[receivers]))


def _text_columns(fields: pa.Schema) -> list[str]:
    return [field.name for field in fields if pa.types.is_dictionary(field.type)]


@cache
def _schema(signal: str, mask: int) -> pa.Schema:
    columns = [("positions", pa.list_(pa.int64()))]
    for bit, (name, fields) in enumerate(_SIGNALS[signal].schemas.items()):
        if not mask >> bit & 1:
            continue
        texts = _text_columns(fields)
        plain = [(f.name, pa.int32() if f.name in texts else f.type) for f in fields]
        columns.append((name, pa.list_(pa.struct(plain))))
        columns += [(f"{name}.{column}", pa.list_(pa.string())) for column in texts]
    return pa.schema(columns)


def _nest(table: Batches, groups: dict[str, Integers], n: int, mask: int) -> pa.RecordBatch:
    """A row for each group, with row numbers and dictionaries of its own."""
    kind, edges = type(table), np.arange(n + 1)
    bounds = {name: np.searchsorted(of, edges).astype(np.int32) for name, of in groups.items()}
    lists = {"positions": _lists(bounds[kind.signal.records], views.column(table.positions))}
    for name, batch in table.batches.items():
        if not batch.num_rows:
            continue
        arrays = dict(zip(batch.schema.names, batch.columns, strict=True))
        for column in _text_columns(batch.schema):
            array, present = arrays[column], views.valid(arrays[column])
            codes = np.zeros(present.size, np.int32)
            chosen: Mask | slice = present if array.null_count else slice(None)
            old, group = views.values(array.indices)[chosen], groups[name][chosen]
            codes[chosen], used, ends = _renumber(old, group, n, len(array.dictionary))
            arrays[column] = views.column(codes, present)
            texts = views.computed("take", array.dictionary, views.column(used))
            lists[f"{name}.{column}"] = _lists(ends, texts)
        _shift_parents(kind, name, arrays, bounds, groups[name], -1)
        rows = pa.StructArray.from_arrays(list(arrays.values()), names=list(arrays))
        lists[name] = _lists(bounds[name], rows)
    schema = _schema(kind.signal.name, mask)
    return pa.RecordBatch.from_arrays([lists[name] for name in schema.names], schema=schema)


def _lists(bounds: Integers, values: pa.Array) -> pa.ListArray:
    return pa.ListArray.from_arrays(views.column(bounds.astype(np.int32)), values)


def _renumber(codes: Int32, group: Integers, n: int, n_texts: int) -> tuple[Int32, Int64, Int64]:
    """(codes within each group, the old code of each new one, where each group's begin)."""
    if not codes.size:
        return codes, np.zeros(0, np.int64), np.zeros(n + 1, np.int64)
    if n * n_texts <= _FEW_TEXTS * codes.size:
        pairs, used = group.astype(np.int64) * n_texts + codes, np.zeros((n, n_texts), np.bool_)
        used.reshape(-1)[pairs] = True
        new = np.cumsum(used, axis=1, dtype=np.int32) - 1
        return new.reshape(-1)[pairs], used.nonzero()[1], np.append(0, np.cumsum(used.sum(axis=1)))
    new, slot, olds = np.empty_like(codes), np.empty(n_texts, np.int32), []
    counting = np.arange(codes.size, dtype=np.int32)
    for low, high in pairwise(np.searchsorted(group, np.arange(n + 1)).tolist()):
        own = codes[low:high].astype(np.intp)
        slot[own] = counting[low:high]  # one row stays for each text
        olds.append(own[slot[own] == counting[low:high]])
        slot[olds[-1]] = counting[: olds[-1].size]
        new[low:high] = slot[own]
    return new, np.concatenate(olds), np.cumsum([0, *map(len, olds)])


def _shift_parents(
    kind: type[Batches],
    name: str,
    arrays: dict[str, pa.Array],
    bounds: Mapping[str, Integers],
    group: Integers,
    sign: int,
) -> None:
    """Add to the rows that a batch refers to where their group begins, or subtract it."""
    if name == "resources" or not group.size:
        return
    if name == "residue":
        column, owner, first = "row", views.values(arrays["owner"]), np.zeros(group.size, np.int32)
        for number, parent in kind.signal.owners.items():
            if parent is not None and parent in bounds:
                first[owner == number] = bounds[parent][group[owner == number]]
    else:
        column, parent = kind.signal.parents[name]
        first = bounds[parent][group].astype(np.int32)
    arrays[column] = views.column(views.values(arrays[column]) + np.int32(sign) * first)
