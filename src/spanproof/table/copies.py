"""Exact copies of spans, log records and data points, as exporters make when they retry.

An item is known by two hashes that are the same in every process: one of its ids and times, and
one of all its content, with its metric, scope and resource. How it was batched and spelt is no
content, and an empty status, resource or scope equals an absent one. Two items that differ are
taken for copies only if both hashes collide, which have 63 bits each.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import accumulate
from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int64, Integers, Mask
from spanproof.table import views
from spanproof.table.batches import Batches, offsets
from spanproof.table.hashes import hash_columns, hash_texts
from spanproof.table.metrics import POINTS, Metrics
from spanproof.table.mixed import Mixed

KINDS: Final = ("spans", "logs", *POINTS)
"""The batches whose rows are items."""
_KEYS: Final = {
    "spans": ("trace_id", "span_id"),
    "logs": ("trace_id", "span_id", "time_unix_nano", "observed_time_unix_nano"),
    **dict.fromkeys(POINTS, ("start_time_unix_nano", "time_unix_nano")),
}
_NO_CONTENT: Final = {"request", "dialect", "present", "parent_id", "scope", "resource"}
_HOLDERS: Final = {"scopes", "metrics", *KINDS}  # their siblings are no part of their content


def count_items(held: Mixed, kind: str) -> int:
    """How many items of a kind there are."""
    return int(getattr(table_of(held, kind), kind).num_rows)


def hash_keys(held: Mixed, kind: str) -> Int64:
    """For each item of a kind, the hash of its ids and times."""
    batch = getattr(table_of(held, kind), kind)
    return hash_columns(*(word for name in _KEYS[kind] for word in _to_words(batch[name])))


def hash_contents(held: Mixed, kind: str) -> Int64:
    """For each item of a kind, the hash of its content. O(bytes of the table)."""
    return hash_rows(table_of(held, kind), kind)


def find_repeats(*columns: Integers) -> Mask:
    """Whether an earlier row is equal in all these columns."""
    order = np.lexsort(columns)
    repeats = np.zeros(order.size, np.bool_)
    repeats[order[1:]] = np.all([np.diff(column[order]) == 0 for column in columns], axis=0)
    return repeats


def find_copies(several: Sequence[Mixed]) -> list[dict[str, Mask]]:
    """For each of these, by kind: which items are copies of an earlier one, in any of them."""
    copies: list[dict[str, Mask]] = [{} for _held in several]
    for kind in KINDS:
        filled = [i for i, held in enumerate(several) if count_items(held, kind)]
        keys = [hash_keys(several[i], kind) for i in filled]
        if not filled or np.diff(np.sort(key := np.concatenate(keys))).all():
            continue
        contents = np.concatenate([hash_contents(several[i], kind) for i in filled])
        ends = list(accumulate(map(len, keys)))
        for i, repeats in zip(filled, np.split(find_repeats(key, contents), ends), strict=False):
            copies[i][kind] = repeats
    return copies


def drop_items(held: Mixed, dropped: Mapping[str, Mask]) -> Mixed:
    """Without the marked items, and without the metrics, scopes and resources that this empties."""
    kept = {kind: ~mask for kind, mask in dropped.items() if mask.any()}
    points: dict[str, Mask] = {kind: kept[kind] for kind in POINTS if kind in kept}
    return Mixed(
        traces=held.traces.keep(kept["spans"], emptied=False) if "spans" in kept else held.traces,
        metrics=_keep_points(held.metrics, points) if points else held.metrics,
        logs=held.logs.keep(kept["logs"], emptied=False) if "logs" in kept else held.logs,
    )


def _keep_points(metrics: Metrics, points: dict[str, Mask]) -> Metrics:
    kept = np.ones(len(metrics), np.bool_)
    for kind, mask in points.items():  # all points of a metric are of one kind
        metric = metrics.numbers(kind, "parent_id")
        kept[metric[~mask]] = False
        kept[metric[mask]] = True
    return metrics.keep_rows({"metrics": kept, **points}, emptied=False)


def table_of(held: Mixed, kind: str) -> Batches:
    return {"spans": held.traces, "logs": held.logs}.get(kind, held.metrics)


def hash_rows(table: Batches, name: str) -> Int64:
    """For each row of a batch, the hash of its content, with that of its scope and resource."""
    own = _hash_own(table, name)
    if name not in table.signal.parents:
        return own
    column, holder = table.signal.parents[name]
    return hash_columns(own, hash_rows(table, holder)[table.numbers(name, column)])


def _hash_own(table: Batches, name: str) -> Int64:
    """Each row of a batch, with its attributes, events and other rows that belong to it."""
    batch = getattr(table, name)
    if not (n := batch.num_rows):
        return np.zeros(0, np.int64)
    words: list[Integers] = []
    for field in batch.schema:
        if field.name not in _NO_CONTENT:
            words += _to_words(batch[field.name])
            if field.nullable and field.name != "status_code":
                words.append(views.valid(batch[field.name]).view(np.uint8))
    for child, (column, parent) in table.signal.parents.items():
        if parent == name and child not in _HOLDERS:
            words.append(_hash_lists(_hash_own(table, child), table.numbers(child, column), n))
    return hash_columns(*words, _hash_residue(table, name, n))


def _hash_residue(table: Batches, name: str, n: int) -> Int64:
    """For each row of a batch, what fits none of its columns."""
    if not table.residue.num_rows:
        return np.zeros(n, np.int64)
    owner, row = table.numbers("residue", "owner"), table.numbers("residue", "row")
    at = np.flatnonzero(np.isin(owner, [k for k, of in table.signal.owners.items() if of == name]))
    at = at[np.lexsort((owner[at], row[at]))]
    wires = _to_words(views.taken(table.residue, at)["wire"])
    return _hash_lists(hash_columns(owner[at], *wires), row[at], n)


def _hash_lists(hashes: Int64, parent: Integers, n: int) -> Int64:
    """For each of n parents, the hashes of its children in their order; 0 without children."""
    starts = offsets(parent, n)
    placed = hash_columns(hashes, np.arange(hashes.size) - starts[parent])
    return np.diff(np.append(0, np.cumsum(placed))[starts])  # sums wrap around


def _to_words(array: pa.Array) -> list[Integers]:
    """A column as columns of integers, which are 0 for a null."""
    if pa.types.is_dictionary(array.type):
        hashes = np.append(hash_texts(array.dictionary.to_pylist()), 0)
        return [hashes[views.values(array.indices, null=-1)]]
    valid = views.valid(array)
    if pa.types.is_binary(array.type):
        hashes = np.zeros(valid.size, np.int64)
        if valid.any():
            hashes[valid] = hash_texts(array.drop_null().to_pylist())
        return [hashes]
    if pa.types.is_fixed_size_binary(array.type):
        return list(views.id_bytes(array).view(np.int64).T * valid)
    numbers = views.values(array)
    return [(numbers.view(np.int64) if numbers.dtype.kind == "f" else numbers) * valid]
