"""The least negative cycle of a component: fewest edges, then least weight, then numbers.

Round by round: the least weight of a walk of k edges from a domain to every other, for k = 1,
2, …; the first k at which some walk back to its start is negative is the length of the
shortest negative cycle, and such a walk visits no domain twice (else a part of it were a
shorter one). Exact, as `offsets` is. Source: Bellman 1958; docs/clocks.md.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64, distinct
from spanproof.errors import LimitError
from spanproof.order.skew.offsets import Graph, Offsets

_BUDGET: Final = 10**10  # edges looked at: some ten seconds


def least_cycle(offsets: Offsets, component: int) -> Int64:
    """Edges of the least negative cycle of an infeasible component, head to tail, from its
    lowest domain.

    Of several as short and as negative: the one with the lowest start, then by its edges.
    O(length · domains · edges) of the component at worst. Raises LimitError beyond a budget.
    """
    graph = _Component(offsets.graph, component)
    length, _weight, start = graph.least(len(offsets.circle(component)))
    return graph.walk(start, length)


class _Component:
    """A component with its domains numbered from 0, in their order; edges by source."""

    def __init__(self, graph: Graph, component: int) -> None:
        edges = graph.edges_of(component)
        self.edge = np.arange(edges.start, edges.stop)
        source, target = graph.source[edges], graph.target[edges]
        domains = distinct(np.concatenate([source, target]))
        self.n = int(domains.size)
        self.source = np.searchsorted(domains, source).astype(np.int32)
        self.target = np.searchsorted(domains, target).astype(np.int32)
        self.weight = graph.weight[edges]
        self.exact = graph.exact
        self.indptr = np.searchsorted(self.source, np.arange(self.n + 1)).astype(np.int32)

    def least(self, longest: int) -> tuple[int, int, int]:
        """(length, weight, start) of the least negative cycle."""
        from spanproof.kernels._jit import interpreted
        from spanproof.kernels.cycles import least_cycle as kernel

        # Weights beyond what int64 can add up: the kernel's own source, on Python's integers.
        run: Callable[..., int] = kernel
        weight: npt.NDArray[Any] = self.weight
        budget = _BUDGET
        dtype: Any = np.int64
        if not self.exact:
            run = interpreted(kernel)
            budget, dtype = _BUDGET // 200, object
            weight = np.array(weight.tolist(), object)
        distance, fresh = np.zeros(self.n, dtype), np.zeros(self.n, dtype)
        seen, touched = np.full(self.n, -1, np.int32), np.full(self.n, -1, np.int32)
        front, queue = np.zeros(self.n, np.int32), np.zeros(self.n, np.int32)
        best = np.zeros(3, dtype)
        spent = run(
            self.indptr,
            self.target,
            weight,
            longest,
            budget,
            distance,
            fresh,
            seen,
            touched,
            front,
            queue,
            best,
        )
        if spent >= 0:
            raise LimitError(
                f"the shortest contradiction among {self.n} clocks takes too long to find",
                hint="join clocks with --same-clock A,B, or check fewer spans at a time",
            )
        return int(best[0]), int(best[1]), int(best[2])

    def walk(self, start: int, length: int) -> Int64:
        """Edges of the least walk of that length from a domain back to it: the rounds of
        that start once more, kept, and followed backwards."""
        rounds: list[dict[int, int]] = [{start: 0}]
        least: dict[int, int] = {start: 0}
        for _ in range(length - 1):
            fresh: dict[int, int] = {}
            for row, reached in rounds[-1].items():
                for e in range(int(self.indptr[row]), int(self.indptr[row + 1])):
                    to, sum_ns = int(self.target[e]), reached + int(self.weight[e])
                    known = min(least.get(to, sum_ns + 1), fresh.get(to, sum_ns + 1))
                    if to > start and sum_ns < known:
                        fresh[to] = sum_ns
            least |= fresh
            rounds.append(fresh)
        by_target = np.argsort(self.target, kind="stable")
        into = np.searchsorted(self.target[by_target], np.arange(self.n + 1))
        at, edges = start, []
        for before in reversed(rounds):
            steps = [
                (before[int(self.source[e])] + int(self.weight[e]), e)
                for e in by_target[into[at] : into[at + 1]].tolist()
                if int(self.source[e]) in before
            ]
            _sum, e = min(steps)
            edges.append(int(self.edge[e]))
            at = int(self.source[e])
        return np.array(edges[::-1], np.int64)
