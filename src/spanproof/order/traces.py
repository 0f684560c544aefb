"""The order of each trace by itself: what it looks like, in numbers.

A trace's points are ordered as they are in the whole order, paths through other traces
included. Trees of spans are counted by the sizes of their subtrees, whatever their number;
everything else within budgets, and what they do not allow is None.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.errors import LimitError
from spanproof.order.edges import Edges
from spanproof.order.graph import Graph, graph_of, sorted_edges
from spanproof.order.pairs import forest
from spanproof.order.points import Points
from spanproof.order.relations import Relation
from spanproof.order.structure import counted
from spanproof.table.components import find_strong
from spanproof.table.facts import parent_cycles
from spanproof.table.identity import Identity

DETOUR_BUDGET: Final = 10**7  # edges outside a trace that may be followed
_NEEDED: Final = frozenset({Relation.WITHIN, Relation.PARENT_START})
_OF_TREES: Final = _NEEDED | {Relation.SYNC_END}


class Statistics(NamedTuple):
    """The order of one trace's points. None: its budget was spent.

    trace   its number in the identity; −1: the spans without a trace id
    height  points on a longest chain; width: of a largest set of unordered points
    """

    trace: int
    points: int
    processes: int
    ordered_pairs: int | None
    reduction_edges: int | None
    width: int | None
    height: int

    @property
    def pairs(self) -> int:
        return self.points * (self.points - 1) // 2

    @property
    def concurrent_pairs(self) -> int | None:
        return None if self.ordered_pairs is None else self.pairs - self.ordered_pairs

    @property
    def concurrency(self) -> float | None:
        """Concurrent pairs among all; 0 for a single point."""
        concurrent = self.concurrent_pairs
        return None if concurrent is None else concurrent / max(self.pairs, 1)


@dataclass(frozen=True)
class Traces:
    """An order with each trace apart: paths through others are edges of their own.

    built  edges as this package finds them, by kind
    more   edges that others supplied, of whatever kind and shape
    points, whole, process  those of the order
    """

    identity: Identity
    points: Points
    built: tuple[Edges, ...]
    more: tuple[Edges, ...]
    whole: Graph
    process: Int32

    @cached_property
    def trace(self) -> Int32:
        """int32[p]: number of each point's trace, −1 for none."""
        return self.identity.trace[self.points.span]

    @cached_property
    def numbers(self) -> Int32:
        """The traces' numbers, by first appearance."""
        numbers, first = np.unique(self.identity.trace, return_index=True)
        return numbers[np.argsort(first, kind="stable")]

    def statistics(self) -> list[Statistics]:
        """Of each trace, by first appearance. O(points + edges) for trees of spans."""
        rows = self.trace + 1  # a place for −1
        n = int(rows.max(initial=0)) + 1
        points = np.bincount(rows, minlength=n)
        process, span_rows = self.process, self.identity.trace + 1
        pairs = np.unique(span_rows.astype(np.int64) << 32 | process) >> 32
        processes = np.bincount(pairs, minlength=n)
        height = np.zeros(n, np.int64)
        np.maximum.at(height, rows, (self.graph.level + 1)[self.graph.node])
        ordered, edges, width = self._counted(rows, n)
        return [
            Statistics(
                trace=t - 1,
                points=int(points[t]),
                processes=int(processes[t]),
                ordered_pairs=_known(ordered[t]),
                reduction_edges=_known(edges[t]),
                width=_known(width[t]),
                height=int(height[t]),
            )
            for t in (self.numbers + 1).tolist()
        ]

    def _counted(self, rows: Int32, n: int) -> tuple[Int64, Int64, Int64]:
        """(ordered pairs, edges of the reduction, width) of each trace; −1: not known."""
        trees = self._trees(n)
        found = self._of_trees(trees, n)
        graph = self.graph
        of_node = rows[graph.point(np.arange(len(graph), dtype=np.int32))]
        rest = np.flatnonzero(~trees[of_node[graph.bounds[:-1]]]).astype(np.int32)
        if rest.size:
            trace = of_node[graph.bounds[rest]]
            for k, part in enumerate(counted(graph, rest)):
                unknown = part < 0
                np.add.at(found[k], trace, np.where(unknown, 0, part))
                found[k][trace[unknown]] = -1
        return found

    @property
    def edges(self) -> tuple[Edges, ...]:
        return self.built + self.more

    def _trees(self, n: int) -> Mask:
        """bool[n]: traces whose edges are those of trees of spans, and no circles."""
        if not {edges.relation for edges in self.built} >= _NEEDED:
            return np.zeros(n, np.bool_)
        trees = np.ones(n, np.bool_)
        others = [edges for edges in self.built if edges.relation not in _OF_TREES]
        for edges in (*others, *self.more):
            trees[self.trace[edges.cause] + 1] = False
            trees[self.trace[edges.effect] + 1] = False
        if self.graph.knots:
            knotted = self.graph.weight[self.graph.node] > 1
            trees[self.trace[knotted] + 1] = False
        return trees

    def _of_trees(self, trees: Mask, n: int) -> tuple[Int64, Int64, Int64]:
        from spanproof.kernels.order_counts import nested_orders

        points, spans = self.points, len(self.identity.table)
        parent, waited = np.full(spans, -1, np.int32), np.zeros(spans, np.int32)
        for edges in self.built:
            if edges.relation is Relation.PARENT_START:
                parent[points.span[edges.effect]] = points.span[edges.cause]
            elif edges.relation is Relation.SYNC_END:
                waited[points.span[edges.cause]] = 1
        part = np.where(trees[self.identity.trace + 1], self.identity.trace + 1, -1)
        size = points.end - points.start + 1
        scratch = [np.zeros(spans, np.int32) for _ in range(4)]
        counts = [np.zeros(n, np.int64) for _ in range(3)]
        nested_orders(
            _downwards(parent), part.astype(np.int32), parent, waited, size, *scratch, *counts
        )
        pairs, edges_left, wide = counts
        return pairs, edges_left, wide

    @cached_property
    def graph(self) -> Graph:
        """The points with edges within traces only, and detours drawn straight.

        Raises LimitError for too many of those.
        """
        chosen = [
            (e.cause[same], e.effect[same])
            for e in self.edges
            for same in [self.trace[e.cause] == self.trace[e.effect]]
        ]
        if sum(cause.size for cause, _effect in chosen) == sum(map(len, self.edges)):
            return self.whole
        chosen.append(self._detours())
        cause, effect = (np.concatenate([pair[k] for pair in chosen]) for k in (0, 1))
        return graph_of(len(self.points), cause, effect)

    def _detours(self) -> tuple[Int32, Int32]:
        """Pairs of a trace joined by a path through other traces alone.

        There are some only where traces lead to each other in a circle.
        """
        trace = self.trace
        cause, effect = (
            np.concatenate([np.zeros(0, np.int32), *(getattr(e, end) for e in self.edges)])
            for end in ("cause", "effect")
        )
        across = np.flatnonzero(trace[cause] != trace[effect])
        across = across[_rings(trace[cause[across]], trace[effect[across]])]
        if not across.size:
            return cause[:0], effect[:0]
        indptr, target = sorted_edges(trace.size, cause, effect)
        found, budget = [], DETOUR_BUDGET
        for start in np.unique(cause[across]).tolist():
            seen, queue = {start}, deque([start])
            while queue:
                at = queue.popleft()
                for to in target[indptr[at] : indptr[at + 1]].tolist():
                    budget -= 1
                    if trace[to] != trace[start]:
                        if to not in seen:
                            seen.add(to)
                            queue.append(to)
                    elif at != start:
                        found.append((start, to))
                if budget < 0:
                    raise LimitError(
                        "traces lead to each other by too many paths", hint="choose fewer traces"
                    )
        pairs = np.unique(np.array(found, np.int32).reshape(-1, 2), axis=0)
        return pairs[:, 0], pairs[:, 1]


def _rings(source: Int32, target: Int32) -> Mask:
    """bool[m]: edges between traces that lead round to where they began."""
    names, numbers = np.unique(np.concatenate([source, target]), return_inverse=True)
    a = numbers[: source.size].astype(np.int32)
    b = numbers[source.size :].astype(np.int32)
    indptr, ordered = sorted_edges(int(names.size), a, b)
    member = find_strong(indptr, ordered)
    return member[a] == member[b]


def _downwards(parent: Int32) -> Int32:
    """Rows so that each stands behind its parent; on a circle, in any order."""
    cycle, _count = parent_cycles(parent)
    above = np.where(cycle >= 0, -1, parent).astype(np.int32)
    return forest(above, np.ones(parent.size, np.bool_))[0]


def _known(count: np.int64) -> int | None:
    return None if count < 0 else int(count)
