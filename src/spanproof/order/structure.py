"""What a graph looks like: its reduction, its closure, its largest antichains, its ordered pairs.

Refuses to know what the points are. What a budget does not allow is None, or −1 in a column.
Source: Dilworth 1950 (width); Aho, Garey and Ullman 1972 (reduction).
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask, mark_changes
from spanproof.errors import LimitError
from spanproof.order.graph import Graph
from spanproof.order.index import Index, chains_of, index_of

CLOSURE_BUDGET: Final = 4 * 10**9  # words that pair counting may look at: some seconds
ASK_BUDGET: Final = 2 * 10**8  # pairs of causes that the reduction may ask about
FLOW_BUDGET: Final = 2 * 10**9  # edges that the search for antichains may look at
CLOSURE_BYTES: Final = 2**28
_ASKED: Final = 2**22  # at a time


def reduction(graph: Graph, index: Index) -> tuple[Int32, Int32]:
    """(causes, effects) of the edges that no other path replaces, by the nodes' first points.

    Raises LimitError where nodes have too many causes. O(edges + pairs of causes).
    """
    needed = _needed(graph, index)
    if needed is None:
        raise LimitError("too many edges lead to one point", hint="choose a trace with --trace")
    effect = np.repeat(np.arange(len(graph), dtype=np.int32), np.diff(graph.in_ptr))
    return graph.point(graph.cause[needed]), graph.point(effect[needed])


def closure(graph: Graph, *, bytes_max: int) -> Bytes:
    """uint8[p, ⌈p/8⌉]: of each point those before it, as bits. Raises LimitError."""
    from spanproof.kernels.order_counts import closure_bits

    p = graph.node.size
    width = (p + 7) // 8
    if 2 * p * width > bytes_max:
        raise LimitError(
            f"the closure of {p:,} points takes {p * width:,} bytes",
            hint="ask about pairs instead, or raise bytes_max",
        )
    bits = np.zeros(len(graph) * width, np.uint8)
    closure_bits(graph.in_ptr, graph.cause, *graph.points, bits)
    return bits.reshape(len(graph), width)[graph.node]


def antichain(graph: Graph, via: Int32) -> Int32 | None:
    """Points of a largest antichain, ascending; `via`: a cover by chains, to begin with."""
    found = _antichains(graph, via)
    return None if found is None else np.flatnonzero(found[1][graph.node]).astype(np.int32)


def counted(graph: Graph, parts: Int32) -> tuple[Int64, Int64, Int64]:
    """(ordered pairs, edges of the reduction, width) of components; −1: budget spent."""
    from spanproof.kernels.order_counts import closure_pairs

    low, high = graph.bounds[parts], graph.bounds[parts + 1]
    size = (high - low).astype(np.int64)
    edges = graph.in_ptr[high].astype(np.int64) - graph.in_ptr[low]
    cost = (size + edges) * (size // 60 + 1)
    cheap = np.argsort(cost, kind="stable")
    afford = cheap[np.cumsum(cost[cheap]) <= CLOSURE_BUDGET]
    pairs = np.full(parts.size, -1, np.int64)
    counted = np.zeros(afford.size, np.int64)
    closure_pairs(
        low[afford], high[afford], graph.weight, graph.in_ptr, graph.cause,
        np.zeros(len(graph), np.int64), counted,
    )  # fmt: skip
    pairs[afford] = counted
    chains = chains_of(graph, np.ones(graph.cause.size, np.bool_))
    needed = _needed(graph, index_of(chains))
    reduced = np.full(parts.size, -1, np.int64)
    if needed is not None:
        before = np.concatenate([[0], np.cumsum(needed)])
        reduced = (before[graph.in_ptr[high]] - before[graph.in_ptr[low]]).astype(np.int64)
    widths = _antichains(graph, chains.via, parts)
    return pairs, reduced, np.full(parts.size, -1, np.int64) if widths is None else widths[0]


def _needed(graph: Graph, index: Index) -> Mask | None:
    """bool[m], by `graph.cause`: edges that no other path replaces; None beyond the budget.

    An edge u → v is needed iff no other cause of v happens after u.
    """
    fan = np.diff(graph.in_ptr).astype(np.int64)
    needed = mark_changes(graph.cause)  # given twice: causes ascend
    needed[graph.in_ptr[:-1][fan > 0]] = True
    if int((fan * (fan - 1) // 2).sum()) > ASK_BUDGET:
        return None
    of_edge = np.repeat(np.arange(fan.size), fan)
    last = graph.in_ptr[1:][of_edge].astype(np.int64)
    # The k-th next cause of the same effect, for all edges at once: causes ascend, so that
    # only a later one can be after an earlier one.
    at = np.flatnonzero(fan[of_edge] > 1)
    step = 1
    first = graph.point(np.arange(len(graph), dtype=np.int32))
    while at.size:
        at = at[at + step < last[at]]
        for chunk in np.split(at, range(_ASKED, at.size, _ASKED)) if at.size else []:
            a, b = first[graph.cause[chunk]], first[graph.cause[chunk + step]]
            needed[chunk[index.ask(a, b, either=False)[0]]] = False
        step += 1
    return needed


def _antichains(graph: Graph, via: Int32, parts: Int32 | None = None) -> tuple[Int64, Mask] | None:
    """(width of each part, bool[N]: nodes of the antichains); None where none was affordable.

    Parts are components, all unless some are named; −1 where the budget was spent.
    """
    from spanproof.kernels.width import least_flows

    chosen = np.arange(graph.bounds.size - 1) if parts is None else parts
    by_size = chosen[np.argsort(np.diff(graph.bounds)[chosen], kind="stable")]
    n, m = len(graph), graph.cause.size
    total, member = np.zeros(by_size.size, np.int32), np.zeros(n, np.uint8)
    solved = least_flows(
        graph.bounds[by_size], graph.bounds[by_size + 1], graph.weight, graph.in_ptr, graph.cause,
        graph.out_ptr, graph.effect, graph.at, via, FLOW_BUDGET,
        np.zeros(m, np.int32), *(np.zeros(n, np.int32) for _ in range(3)),
        np.zeros(2 * n, np.int32), np.zeros(2 * n, np.uint8), np.zeros(2 * n, np.int32),
        total, member, np.zeros(2, np.int64),
    )  # fmt: skip
    if parts is None and solved < by_size.size:
        return None
    found = np.full(graph.bounds.size - 1, -1, np.int64)
    found[by_size[:solved]] = total[:solved]
    return found[chosen], member.view(np.bool_)
