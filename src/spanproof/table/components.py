"""The connected components of a graph, by kernels that are loaded on first use."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from spanproof.arrays import Int32, Integers


def find_strong(indptr: Int32, target: Int32) -> Int32:
    """Return each node's strongly connected component, in reverse topological order. O(n + m)."""
    from spanproof.kernels.components import strong_components

    n = indptr.size - 1
    component = np.full(n, -1, np.int32)
    scratch = np.zeros(n, np.int32), np.empty(n, np.int32), np.empty(3 * n, np.int32)
    strong_components(indptr, target, component, *scratch)
    return component


def find_strong_in_lists(targets: Sequence[Sequence[int]]) -> Int32:
    """Likewise, given the nodes that each node points to."""
    indptr = np.cumsum([0, *map(len, targets)], dtype=np.int32)
    return find_strong(indptr, np.array([node for own in targets for node in own], np.int32))


def find_weak(n: int, source: Integers, target: Integers) -> Int32:
    """Return for each of `n` nodes the first one that edges of either direction join it with."""
    from spanproof.kernels.closure import weak_components

    root = np.empty(n, np.int32)
    weak_components(
        np.ascontiguousarray(source, np.int32), np.ascontiguousarray(target, np.int32), root
    )
    return root
