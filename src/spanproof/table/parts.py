"""Tables of parts: records chosen in any order, with nothing that only other records need.

In these tables equal resources and scopes may be stored once, so a record's `scope` need not
ascend. Every other column of parents does.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Final, TypeVar

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Integers
from spanproof.table import views
from spanproof.table.batches import Batches, children_of, with_column
from spanproof.table.contents import scope_contents
from spanproof.table.part import Part
from spanproof.table.table import Table

B = TypeVar("B", bound=Batches)
_SHARED: Final = ("resources", "resource_attributes", "scopes", "scope_attributes")


def take_groups(table: B, records: Integers, group: Integers) -> tuple[B, dict[str, Integers]]:
    """These records, and the group of every row of the result, by batch. `group` ascends.

    Records may repeat. Each group has its own copy of the scopes and resources that it uses.
    Dictionaries stay whole. O(rows).
    """
    signal = table.signal
    rows: dict[str, Integers] = {signal.records: records}
    groups: dict[str, Integers] = {signal.records: group}
    parents: dict[str, Integers] = {}
    for child in (signal.records, "scopes"):
        column, name = signal.parents[child]
        n = max(getattr(table, name).num_rows, 1)
        pairs = groups[child].astype(np.int64) * n + table.numbers(child, column)[rows[child]]
        used, parents[child] = _number(pairs)
        groups[name], rows[name] = np.divmod(used, n)
    for name, (column, parent) in signal.parents.items():
        if name not in rows:
            n = getattr(table, parent).num_rows
            rows[name], parents[name] = children_of(table.numbers(name, column), n, rows[parent])
            groups[name] = groups[parent][parents[name]]
    batches = {name: _take(getattr(table, name), chosen) for name, chosen in rows.items()}
    for name, new in parents.items():
        column = views.column(new.astype(np.int32))
        batches[name] = with_column(batches[name], signal.parents[name][0], column)
    batches["residue"], groups["residue"] = _take_residue(table, rows, groups)
    surveys = {} if table.part is None else table.part.surveys
    return replace(table, **batches, part=Part(table.positions[records], surveys)), groups


def take(table: B, records: Integers) -> B:
    """These records in this order, each with its position. Dictionaries stay whole."""
    return take_groups(table, records, np.zeros(records.size, np.int32))[0]


def compacted(table: B) -> B:
    """Without the resources, scopes and dictionary entries that no record uses."""
    table = take(table, np.arange(len(table)))
    for name, batch in table.batches.items():
        columns = {}
        for field, array in zip(batch.schema, batch.columns, strict=True):
            if pa.types.is_dictionary(field.type) and len(array.dictionary):
                present = views.valid(array)
                codes = np.zeros(len(array), np.int32)
                used, codes[present] = _number(views.values(array.indices)[present])
                texts = views.computed("take", array.dictionary, views.column(used))
                columns[field.name] = dictionary_array(views.column(codes, present), texts)
        table = table.with_columns(name, columns) if columns else table
    return table


def share_scopes(table: Table) -> Table:
    """With only the first of equal scopes and resources. Each message of a part repeats them."""
    if table.scopes.num_rows < 2:
        return table
    resource, scope = scope_contents(table)
    for name, column, same in (("scopes", "resource", resource), ("spans", "scope", scope)):
        first = np.unique(same, return_index=True)[1].astype(np.int32)[same]
        table = table.with_columns(name, {column: views.column(first[table.numbers(name, column)])})
    return _drop_unused_scopes(table)


def _drop_unused_scopes(table: Table) -> Table:
    """And unused resources. The spans are copied only if one of those has a residue."""
    used, place = _number(table.numbers("spans", "scope"))
    if used.size == table.scopes.num_rows:
        return table
    owners = [kind for kind, name in table.signal.owners.items() if name in _SHARED]
    if np.isin(table.numbers("residue", "owner"), owners).any():
        return take(table, np.arange(len(table)))
    examples = np.empty(used.size, np.int64)
    examples[place] = np.arange(place.size)
    kept = take(table, examples).batches
    table = table.replacing(**{name: kept[name] for name in _SHARED})
    return table.with_columns("spans", {"scope": views.column(place)})


def concat_parts(tables: Iterable[Table]) -> Table:
    """One after the other, with their positions, and the surveys of the first."""
    several = list(tables)
    if not several:
        return Table.empty()
    surveys: Mapping[str, Any] = several[0].part.surveys if several[0].part else {}
    positions = np.concatenate([table.positions for table in several])
    return replace(Table.concat(several, [0] * len(several)), part=Part(positions, surveys))


def merged_by_position(tables: Iterable[Table]) -> Table:
    """The spans of these tables in the order of the input; of equal positions, the first."""
    table = share_scopes(concat_parts(tables))
    return take(table, np.unique(table.positions, return_index=True)[1])


def order_texts(table: B, *, all_columns: bool = False) -> B:
    """With the texts of spans' attributes numbered by their first use, as a reader numbers them."""
    columns = [("span_attributes", "str"), ("event_attributes", "str")]
    if all_columns:
        fields = ((name, field) for name, batch in table.batches.items() for field in batch.schema)
        columns = [(name, each.name) for name, each in fields if pa.types.is_dictionary(each.type)]
    for name, column in columns:
        array = table.batches[name].column(column)
        present, codes = views.valid(array), np.zeros(len(array), np.int32)
        used, place = _number(views.values(array.indices)[present])
        first = np.empty(used.size, np.int64)
        first[place[::-1]] = np.arange(place.size)[::-1]
        order = np.argsort(first)
        codes[present] = np.argsort(order)[place]
        texts = views.computed("take", array.dictionary, views.column(used[order]))
        array = dictionary_array(views.column(codes, present), texts)
        table = table.with_columns(name, {column: array})
    return table


def dictionary_array(codes: pa.Array, texts: pa.Array) -> pa.DictionaryArray:
    """Of codes that are known to be in range."""
    return pa.DictionaryArray.from_arrays(codes, texts, safe=False)


def _take(batch: pa.RecordBatch, rows: Integers) -> pa.RecordBatch:
    return views.computed("take", batch, views.column(rows)) if rows.size else batch.slice(0, 0)


def _number(keys: Integers) -> tuple[Int64, Int32]:
    """(the distinct keys, ascending; each key's place among them). Keys are not negative."""
    size = int(keys.max(initial=-1)) + 1
    if size > 8 * keys.size:
        distinct, place = np.unique(keys, return_inverse=True)
        return distinct.astype(np.int64), place.astype(np.int32)
    used = np.zeros(size, np.bool_)
    used[keys] = True
    return np.flatnonzero(used), (np.cumsum(used, dtype=np.int32) - 1)[keys]


def _take_residue(
    table: Batches, rows: dict[str, Integers], groups: dict[str, Integers]
) -> tuple[pa.RecordBatch, Integers]:
    """The residue of the chosen rows, by group. That of whole requests is left out."""
    if not table.residue.num_rows:
        return table.residue, np.zeros(0, np.int64)
    owner, row = table.numbers("residue", "owner"), table.numbers("residue", "row")
    found = [np.zeros((3, 0), np.int64)]
    for kind, name in table.signal.owners.items():
        own = np.flatnonzero(owner == kind)
        if name is not None and own.size:
            own = own[np.argsort(row[own], kind="stable")]
            at, place = children_of(row[own], getattr(table, name).num_rows, rows[name])
            found.append(np.stack([own[at], place, groups[name][place]]))
    old, new, group = np.concatenate(found, axis=1)
    order = np.lexsort((old, group))
    column = views.column(new[order].astype(np.int32))
    return with_column(_take(table.residue, old[order]), "row", column), group[order]
