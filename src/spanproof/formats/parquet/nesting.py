"""A signal's batches as rows that hold lists of what belongs to them, and the batches back.

Decides the columns that a query sees: those of the records' own batch, `service_name` (derived;
not read back), and for each batch below it a list, of structs or, where a batch has one column,
of plain values; a log's body is a struct, not a list. Refuses to know files.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.table import views
from spanproof.table.batches import Batches, offsets
from spanproof.table.schema import TEXT, Signal
from spanproof.vocabulary.attributes import SERVICE_NAME

AROUND: Final = (  # batches that have no record to stand in
    "resources",
    "resource_attributes",
    "entity_refs",
    "entity_keys",
    "scopes",
    "scope_attributes",
    "residue",
)
_BODY: Final = "bodies"


def schema_of(signal: Signal) -> pa.Schema:
    """The columns of a signal's rows."""
    own = [*signal.schemas[signal.records], pa.field("service_name", TEXT)]
    return pa.schema([*own, *_below(signal, signal.records)])


def columns_of(table: Batches) -> list[pa.Array]:
    """The columns of `schema_of`, with a row for each record; none is copied."""
    records: pa.RecordBatch = getattr(table, table.signal.records)
    below = _lists(table, table.signal.records)
    return [*records.columns, resource_texts(table, SERVICE_NAME), *below]


def batches_of(signal: Signal, columns: Mapping[str, pa.Array]) -> dict[str, pa.RecordBatch]:
    """The batches whose rows have these columns; those of AROUND are not among them."""
    own = [columns[name] for name in signal.schemas[signal.records].names]
    found = {signal.records: _batch(signal, signal.records, own)}
    below = [columns[_column(child)] for child in nested_in(signal, signal.records)]
    _unfold(signal, signal.records, below, found)
    return found


def struct_type(signal: Signal, batch: str) -> pa.DataType:
    """A resource or a scope as one value, without its scopes or records."""
    return optional(_fields(signal, batch))


def structs_of(table: Batches, batch: str) -> pa.Array:
    """A value of `struct_type` for each row of the batch."""
    kind = struct_type(table.signal, batch)
    return pa.StructArray.from_arrays(_arrays(table, batch), fields=list(kind))


def unnest(
    signal: Signal, batch: str, elements: pa.Array, parents: list[pa.Array]
) -> dict[str, pa.RecordBatch]:
    """The batch whose rows are these values, after its column of parents, and those within it."""
    inner = elements.flatten() if pa.types.is_struct(elements.type) else [elements]
    n = len(signal.schemas[batch]) - len(parents)
    found = {batch: _batch(signal, batch, [*parents, *inner[:n]])}
    _unfold(signal, batch, inner[n:], found)
    return found


def optional(fields: Iterable[pa.Field]) -> pa.DataType:
    """A struct that a row may lack: Parquet then wants every field of it to be nullable."""
    return pa.struct([field.with_nullable(True) for field in fields])


@cache
def _children(name: str, parents: tuple[tuple[str, str], ...]) -> tuple[str, ...]:
    return tuple(batch for batch, parent in parents if parent == name)


def nested_in(signal: Signal, batch: str) -> tuple[str, ...]:
    """The batches whose rows stand as lists in the rows of this one."""
    children = _children(batch, tuple((name, of[1]) for name, of in signal.parents.items()))
    return tuple(child for child in children if child not in {"scopes", signal.records})


def _column(batch: str) -> str:
    """What a list is called within its row."""
    for ending in ("attributes", "exemplars"):
        if batch.endswith(ending):
            return ending
    return "body" if batch == _BODY else batch


def _below(signal: Signal, batch: str) -> list[pa.Field]:
    return [
        pa.field(_column(child), _kind(signal, child), nullable=child == _BODY)
        for child in nested_in(signal, batch)
    ]


def _own_fields(signal: Signal, batch: str) -> list[pa.Field]:
    """Without the column of parents, which is the first."""
    return list(signal.schemas[batch])[batch in signal.parents :]


def _fields(signal: Signal, batch: str) -> list[pa.Field]:
    return [*_own_fields(signal, batch), *_below(signal, batch)]


def _arrays(table: Batches, batch: str) -> list[pa.Array]:
    rows: pa.RecordBatch = getattr(table, batch)
    return [rows[f.name] for f in _own_fields(table.signal, batch)] + _lists(table, batch)


def _kind(signal: Signal, batch: str) -> pa.DataType:
    fields = _fields(signal, batch)
    if batch == _BODY:
        return optional(fields)
    element = fields[0].type if len(fields) == 1 else pa.struct(fields)
    return pa.list_(pa.field("element", element, nullable=False))


def _lists(table: Batches, batch: str) -> list[pa.Array]:
    """What belongs to the rows of a batch, a list or struct for each."""
    return [_list(table, child) for child in nested_in(table.signal, batch)]


def _list(table: Batches, batch: str) -> pa.Array:
    column, parent = table.signal.parents[batch]
    kind = _kind(table.signal, batch)
    arrays = _arrays(table, batch)
    edges = offsets(table.numbers(batch, column), getattr(table, parent).num_rows)
    if batch == _BODY:
        structs = pa.StructArray.from_arrays(arrays, fields=list(kind))
        none = np.diff(edges) == 0
        return structs.take(pa.array(np.where(none, 0, edges[1:] - 1), mask=none))
    element = kind.value_type
    elements = (
        pa.StructArray.from_arrays(arrays, fields=list(element))
        if pa.types.is_struct(element)
        else arrays[0]
    )
    return pa.ListArray.from_arrays(pa.array(edges.astype(np.int32)), elements, type=kind)


def _unfold(
    signal: Signal, batch: str, columns: list[pa.Array], found: dict[str, pa.RecordBatch]
) -> None:
    """Put into `found` what belongs to the rows of a batch."""
    for child, column in zip(nested_in(signal, batch), columns, strict=True):
        if child == _BODY:
            some = np.flatnonzero(views.valid(column)).astype(np.int32)
            parents, elements = some, column.take(pa.array(some))
        else:
            counts = np.diff(column.offsets.to_numpy())
            parents = np.repeat(np.arange(len(column), dtype=np.int32), counts)
            elements = column.flatten()
        found |= unnest(signal, child, elements, [views.column(parents)])


def _batch(signal: Signal, name: str, columns: list[pa.Array]) -> pa.RecordBatch:
    return pa.RecordBatch.from_arrays(columns, schema=signal.schemas[name])


def resource_texts(table: Batches, key: str) -> pa.Array:
    """For each record, an attribute of its resource; null where that is not a text."""
    names = [name if isinstance(name, str) else None for name in table.attribute("resources", key)]
    of_resources = pa.array(names, pa.string()).dictionary_encode()
    scopes = table.numbers(table.signal.records, "scope")
    return of_resources.take(pa.array(table.numbers("scopes", "resource")[scopes]))
