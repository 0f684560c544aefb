"""Which points belong to one series: every point numbered by what identifies its stream.

Two points are of one series if their resource's attributes, their scope's name, version and
attributes, the metric's name, unit, kind, temporality and monotonicity, and their own attributes
are equal; attributes as sets, a key given twice by its last value, and the description is no part.
Source: OpenTelemetry, Metrics Data Model, "OpenTelemetry Protocol data model". Exact: numbers
are given to equal bytes, not to equal hashes.
"""

from __future__ import annotations

from typing import Any

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32
from spanproof.table.batches import Batches
from spanproof.table.interning import Interner
from spanproof.table.metrics import POINTS, Metrics
from spanproof.table.resources import attribute_codes


def series_of(metrics: Metrics, points: str = "number_points") -> Int32:
    """int32[n]: the series of each row of that batch, numbered from 0 by first appearance.

    O(points + attributes log attributes).
    """
    scope = metrics.numbers("metrics", "scope")
    resource = metrics.numbers("scopes", "resource")[scope]
    metric = numbered(
        _sets(metrics, "resource_attributes", "resources")[resource],
        _sets(metrics, "scope_attributes", "scopes")[scope],
        metrics.codes("scopes", "name")[0][scope],
        metrics.codes("scopes", "version")[0][scope],
        metrics.codes("metrics", "name")[0],
        metrics.codes("metrics", "unit")[0],
        metrics.numbers("metrics", "data"),
        metrics.numbers("metrics", "aggregation_temporality"),
        metrics.numbers("metrics", "is_monotonic"),
    )
    own = _sets(metrics, points.removesuffix("s") + "_attributes", points)
    return numbered(metric[metrics.numbers(points, "parent_id")], own)


def senders_of(metrics: Metrics, points: str) -> Int32:
    """int32[n]: equal numbers for the rows of that batch whose resources have equal attributes."""
    resource = metrics.numbers("scopes", "resource")[metrics.numbers("metrics", "scope")]
    senders = _sets(metrics, "resource_attributes", "resources")
    return senders[resource[metrics.numbers(points, "parent_id")]]


def _sets(table: Batches, batch: str, owner: str) -> Int32:
    """int32[owners]: equal numbers for equal sets of attributes."""
    parent = table.numbers(batch, "parent_id")
    keys = table.codes(batch, "key")[0]
    n = getattr(table, owner).num_rows
    # By owner, then key; of a key given twice the last row stays.
    order = np.lexsort((keys, parent))
    last = np.ones(order.size, np.bool_)
    p, k = parent[order], keys[order]
    last[:-1] = (p[1:] != p[:-1]) | (k[1:] != k[:-1])
    order = order[last]
    pairs = attribute_codes(table, batch)[order]
    edges = np.searchsorted(parent[order], np.arange(n + 1))
    return interned(pairs, edges[:-1], np.diff(edges))


def numbered(*columns: npt.NDArray[Any]) -> Int32:
    """int32[rows]: equal numbers for rows that are equal in every column."""
    width = len(columns)
    if not columns[0].size:
        return np.zeros(0, np.int32)
    words = np.stack([column.astype(np.int64) for column in columns], axis=1).reshape(-1)
    starts = np.arange(0, words.size, width, dtype=np.int64)
    return interned(words, starts, np.full(starts.size, width))


def interned(words: npt.NDArray[Any], starts: Any, lengths: Any) -> Int32:
    """int32[rows]: numbers by first appearance of words[start:start + length]."""
    interner = Interner(text=False)
    size = words.itemsize
    data = np.ascontiguousarray(words).view(np.uint8)
    numbers = np.empty(len(starts), np.int32)
    step = 2**30 // size  # the interner's offsets have 32 bits
    first = 0
    while first < len(starts):
        begin = int(starts[first])
        last = max(int(np.searchsorted(starts, begin + step)), first + 1)
        at = ((starts[first:last] - begin) * size).astype(np.int32)
        sizes = (lengths[first:last] * size).astype(np.int32)
        numbers[first:last] = interner.codes(data[begin * size :], at, sizes)
        first = last
    return numbers


__all__ = ["POINTS", "interned", "numbered", "series_of"]
