"""How many pairs of spans are timed against their causal order: counted, not enumerated.

A pair (a, b) counts where a path of parent and link edges leads from a to b and a starts
later. Edges on cycles are left out, and so are edges whose cause is in doubt. Exact for
forests of any size in O(n log n); where links join trees, the closure is counted by bits as
long as that fits a budget, and is a lower bound otherwise.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, distinct
from spanproof.order.order import Order
from spanproof.order.relations import Relation
from spanproof.table.components import find_weak
from spanproof.table.indexing import mask_of, take

BUDGET: Final = 4 * 10**9  # steps; a step costs about a nanosecond


def reversed_pairs(
    order: Order, *, budget: int = BUDGET, circle: Int64 | None = None
) -> tuple[int, bool]:
    """(pairs, whether that is exact; else there are at least so many).

    `circle` numbers the cycles that pass through spans outside the order; it is −1 for the others.
    """
    n = len(order.table)
    component = order.components
    if circle is not None:
        component = np.where(circle >= 0, ~circle, component)
    parts = {}
    for edges in order.edges:
        keep = (take(component, edges.cause) != take(component, edges.effect)) & ~edges.doubtful
        parts[edges.relation] = edges.cause[keep], edges.effect[keep]
    parent = np.full(n, -1, np.int32)
    cause, effect = parts[Relation.PARENT]
    parent[effect] = cause
    link_cause, link_effect = parts[Relation.LINK]
    cause = np.concatenate([cause, link_cause])
    effect = np.concatenate([effect, link_effect])
    is_doubtful = take(order.start, cause) > take(order.start, effect)
    is_doubtful |= ~(take(order.timed, cause) & take(order.timed, effect))
    if not link_cause.size and not is_doubtful.any():
        return 0, True
    root = find_weak(n, cause, effect)
    # Elsewhere starts rise along every edge, and so along every path.
    may_count = take(mask_of(root[effect[is_doubtful]], n), root)
    linked = distinct(root[link_effect])
    size = np.bincount(root, minlength=n)[linked]
    edges_in = np.bincount(take(root, effect), minlength=n)[linked]
    cost = (size + edges_in) * ((size + 59) // 60)
    by_cost = np.argsort(cost, kind="stable")
    afforded = linked[by_cost[np.cumsum(cost[by_cost]) <= budget]]
    counted = take(mask_of(afforded, n), root)
    pairs = _in_graph(order, counted & may_count, cause, effect, root)
    pairs += _in_forest(order, parent, ~counted & may_count)
    exact = afforded.size == linked.size
    if not exact:
        pairs += _reversed_links(order, parent, link_cause, link_effect, ~counted)
    return pairs, exact


def forest(parent: Int32, among: Mask) -> tuple[Int32, Int32, Int32]:
    """(rows in preorder, where each row's subtree ends, depth) of the rows chosen."""
    rows = np.flatnonzero(among).astype(np.int32)
    number = np.full(parent.size, -1, np.int32)
    number[rows] = np.arange(rows.size, dtype=np.int32)
    above = np.where(parent[rows] >= 0, number[parent[rows]], -1)
    return walk_forest(above, np.argsort(above, kind="stable").astype(np.int32))


def walk_forest(parent: Int32, child: Int32) -> tuple[Int32, Int32, Int32]:
    """The same of all rows. `child` lists them by parent, roots first, in the walk's order."""
    from spanproof.kernels.forest import preorder

    n, n_roots = parent.size, int((parent < 0).sum())
    indptr = np.zeros(n + 1, np.int32)
    np.cumsum(np.bincount(parent[parent >= 0], minlength=n), out=indptr[1:])
    roots = np.full(n + 1, -1, np.int32)
    roots[:n_roots] = child[:n_roots]
    order, last, depth = (np.zeros(n, np.int32) for _ in range(3))
    preorder(indptr, child[n_roots:], roots, order, last, depth)
    return order, last, depth


def _in_forest(order: Order, parent: Int32, among: Mask) -> int:
    """Pairs of an ancestor and a descendant timed the wrong way, among whole trees."""
    from spanproof.kernels.forest import reversed_pairs as kernel

    if not among.any():
        return 0
    walk, _last, depth = forest(parent, among)
    start = order.start[among]
    starts, rank = np.unique(start, return_inverse=True)
    return int(
        kernel(
            walk,
            depth,
            (rank + 1).astype(np.int32),
            order.timed[among].astype(np.uint8),
            np.zeros(int(depth.max()) + 1, np.int32),
            np.zeros(starts.size + 1, np.int32),
        )
    )


def _in_graph(order: Order, among: Mask, cause: Int32, effect: Int32, root: Int32) -> int:
    """Pairs by closure, in the weak components chosen."""
    from spanproof.kernels.closure import reversed_pairs as kernel
    from spanproof.kernels.closure import topological_order

    n = among.size
    if not among.any():
        return 0
    keep = among[effect]
    cause, effect = cause[keep], effect[keep]
    sequence, degree = np.zeros(n, np.int32), np.zeros(n, np.int32)
    by_cause = np.argsort(cause, kind="stable")
    indptr = np.zeros(n + 1, np.int32)
    np.cumsum(np.bincount(cause, minlength=n), out=indptr[1:])
    topological_order(indptr, effect[by_cause], sequence, degree)
    sequence = sequence[among[sequence]]
    sequence = sequence[np.argsort(root[sequence], kind="stable")]  # by component
    place = np.full(n, -1, np.int32)
    place[sequence] = np.arange(sequence.size, dtype=np.int32)
    component = root[sequence]
    heads = np.flatnonzero(np.diff(component, prepend=-1))
    bounds = np.append(heads, sequence.size).astype(np.int32)

    by_effect = np.argsort(place[effect], kind="stable")
    causes = place[cause][by_effect]
    into = np.zeros(sequence.size + 1, np.int32)
    np.cumsum(np.bincount(place[effect], minlength=sequence.size), out=into[1:])

    timed, start = order.timed[sequence], order.start[sequence]
    number = np.repeat(np.arange(heads.size), np.diff(bounds))  # component of each row
    sources = np.flatnonzero(timed)
    sources = sources[np.lexsort((start[sources], number[sources]))]
    firsts = np.searchsorted(number[sources], np.arange(heads.size + 1))
    times, rank = np.unique(start, return_inverse=True)
    key = number.astype(np.int64) * times.size + rank
    no_later = np.searchsorted(key[sources], key, side="right") - firsts[number]
    earlier = np.where(timed, no_later, -1)
    return int(
        kernel(
            bounds,
            into,
            causes.astype(np.int32),
            sources.astype(np.int32),
            firsts.astype(np.int32),
            earlier.astype(np.int32),
            np.zeros(sequence.size, np.int64),
        )
    )


def _reversed_links(order: Order, parent: Int32, cause: Int32, effect: Int32, among: Mask) -> int:
    """Reversed links, each pair once, that join no ancestor to its descendant."""
    walk, last, _depth = forest(parent, np.ones(parent.size, np.bool_))
    place = np.zeros(parent.size, np.int32)
    place[walk] = np.arange(walk.size, dtype=np.int32)
    wrong = among[effect] & order.timed[cause] & order.timed[effect]
    wrong &= order.start[cause] > order.start[effect]
    below = (place[cause] <= place[effect]) & (place[effect] < last[cause])
    pairs = np.stack([cause, effect], axis=1)[wrong & ~below]
    return int(np.unique(pairs, axis=0).shape[0])
