"""Constant offsets: which components of clocks have them, within what, or why none do.

Sound and complete: difference constraints have a solution or a negative cycle, never both
(Cormen et al., 3rd ed., 24.4). Exact: int64, and Python's integers where weights are so large
that a sum of them could overflow. Refuses to know spans.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Integers, Mask
from spanproof.errors import LimitError
from spanproof.order.skew.answer import Interval
from spanproof.order.skew.constraints import Constraints
from spanproof.table.components import find_weak

BUDGET: Final = 4 * 10**9  # edges looked at: some seconds
_DENSE: Final = 2**22  # pairs of domains for which a table is kept
_SUM_LIMIT: Final = 2**60
_HELD: Final = 64


@dataclass(frozen=True, eq=False, repr=False)
class Graph:
    """The tightest constraint of each ordered pair of different domains.

    Edges stand by component, then source and target.
    n          domains
    source, target, weight  int32[e], int32[e], int64[e]
    row        int64[e]   which constraint it is; the first of several as tight
    component  int32[n]   weakly connected component of each domain, dense
    bounds     int32[c+1] where each component's edges begin
    """

    n: int
    source: Int32
    target: Int32
    weight: Int64
    row: Int64
    component: Int32
    bounds: Int32

    @cached_property
    def exact(self) -> bool:
        """Whether sums along any path fit int64."""
        widest = max(int(self.weight.max(initial=0)), -int(self.weight.min(initial=0)))
        longest = int(np.bincount(self.component, minlength=1).max(initial=1)) + 1
        return widest * longest < _SUM_LIMIT

    def edges_of(self, component: int) -> slice:
        return slice(int(self.bounds[component]), int(self.bounds[component + 1]))


def graph_of(constraints: Constraints, chosen: Mask, n: int) -> Graph:
    """The graph of the chosen constraints among n domains. O(constraints + n)."""
    rows = np.flatnonzero(chosen & (constraints.source != constraints.target))
    return graph_among(
        constraints.source[rows], constraints.target[rows], constraints.slack_ns[rows], rows, n
    )


def graph_among(
    source: Integers, target: Integers, slack: Integers, rows: Integers, n: int
) -> Graph:
    """The graph of these constraints, each between different domains; `rows` numbers them."""
    key = source.astype(np.int64) * n + target
    best = tightest(key, slack, n * n)
    source, target = source[best], target[best]
    component = np.unique(find_weak(n, source, target), return_inverse=True)[1].astype(np.int32)
    order = np.lexsort((target, source, component[source]))
    best, source, target = best[order], source[order], target[order]
    n_components = int(component.max(initial=-1)) + 1
    bounds = np.searchsorted(component[source], np.arange(n_components + 1))
    return Graph(
        n,
        source.astype(np.int32),
        target.astype(np.int32),
        slack[best].astype(np.int64),
        rows[best].astype(np.int64),
        component,
        bounds.astype(np.int32),
    )


def tightest(key: Integers, slack: Integers, n_keys: int) -> Int64:
    """Of each key the place with the least slack, and of those the first."""
    if n_keys > _DENSE:
        keys, key = np.unique(key, return_inverse=True)
        n_keys = keys.size
    least = np.full(n_keys, np.iinfo(np.int64).max)
    np.minimum.at(least, key, slack)
    best = np.flatnonzero(slack == least[key])
    first = np.full(n_keys, -1, np.int64)
    first[key[best[::-1]]] = best[::-1]
    return first[first >= 0]


@dataclass(frozen=True, eq=False, repr=False)
class Offsets:
    """What constant offsets a graph has.

    feasible  bool[c]  by component
    knot      int32[c] where not feasible, a domain that `via` leads round a negative cycle
    via       int32[n] edge
    anchor    int32[c] the domain whose offset is 0
    upper, lower  n values: of each domain's offset; None where nothing bounds it, or where
              its component is not feasible
    """

    graph: Graph
    feasible: Mask
    knot: Int32
    via: Int32
    anchor: Int32
    upper: list[int | None]
    lower: list[int | None]

    def fits(self, domain: int) -> bool:
        return bool(self.feasible[self.graph.component[domain]])

    def interval(self, domain: int, reference: int) -> Interval | None:
        """Of a domain's offset to the reference's; None: no offset exists."""
        if not self.fits(domain):
            return None
        same = self.graph.component[domain] == self.graph.component[reference]
        return (self.lower[domain], self.upper[domain]) if same else (None, None)

    def between(self, a: int, b: int) -> Interval | None:
        """Of b's offset minus a's. O(edges of the component), kept for the last few a."""
        if a == b:
            return (0, 0)
        if not self.fits(a) or not self.fits(b):
            return None
        if self.graph.component[a] != self.graph.component[b]:
            return (None, None)
        if a not in self._held:
            alone = np.array([a])
            self._held[a] = (
                _spread(self.graph, alone, back=False),
                _spread(self.graph, alone, back=True),
            )
            if len(self._held) > _HELD:
                self._held.popitem(last=False)
        there, back = self._held[a]
        least = back[b]
        return (None if least is None else -least, there[b])

    @cached_property
    def _held(self) -> OrderedDict[int, tuple[list[int | None], list[int | None]]]:
        return OrderedDict()

    def circle(self, component: int) -> list[int]:
        """Edges of some negative cycle of an infeasible component, from its end backwards."""
        at = start = int(self.knot[component])
        edges: list[int] = []
        while not edges or at != start:
            edges.append(int(self.via[at]))
            at = int(self.graph.source[edges[-1]])
        return edges

    @cached_property
    def point(self) -> list[int | None]:
        """Offsets that satisfy every constraint of the feasible components, anchors at 0.

        The greatest ones that do and do not exceed a target for each: 0 where its interval
        allows 0, else the middle where it has two ends, else its end. No target lies below
        an interval, so the anchor stays at 0 (its own target) and every offset within its
        interval. O(n · edges) at worst.
        """
        target = [_aim(low, high) for low, high in zip(self.lower, self.upper, strict=True)]
        for anchor in self.anchor.tolist():
            target[anchor] = 0
        known = self.feasible[self.graph.component]
        found = _relaxed(self.graph, self.feasible, target, known, back=False)
        return [x if fits else None for x, fits in zip(found, known, strict=True)]


def _aim(low: int | None, high: int | None) -> int:
    """0 if that lies between; else the middle, or the one end there is."""
    if low is not None and high is not None and (low > 0 or high < 0):
        return (low + high) // 2
    if low is not None and low > 0:
        return low
    return high if high is not None and high < 0 else 0


def offsets_of(graph: Graph, weight_of: Integers, reference: int) -> Offsets:
    """Decide a graph; `weight_of` (int[n], spans of each domain) chooses the anchors of the
    components that the reference is not in. Raises LimitError where the budget is spent."""
    n = graph.n
    n_components = graph.bounds.size - 1
    _found, knot, via = _relax(graph, [0] * n, np.ones(n, np.uint8), back=False)
    order = np.lexsort((np.arange(n), -np.asarray(weight_of), graph.component))
    heads = np.searchsorted(graph.component[order], np.arange(n_components))
    anchor = order[heads].astype(np.int32) if n else np.zeros(0, np.int32)
    if n:
        anchor[graph.component[reference]] = reference
    feasible = knot < 0
    started = anchor[feasible]
    there, back = (_spread(graph, started, back=way) for way in (False, True))
    lower = [None if least is None else -least for least in back]
    return Offsets(graph, feasible, knot, via, anchor, there, lower)


def _spread(graph: Graph, sources: Integers, *, back: bool) -> list[int | None]:
    """Distances from the sources, one a component; None where there is no path."""
    known = np.zeros(graph.n, np.bool_)
    known[sources] = True
    chosen = np.zeros(graph.bounds.size - 1, np.bool_)
    chosen[graph.component[sources]] = True
    return _relaxed(graph, chosen, [0] * graph.n, known, back=back)


def _relaxed(
    graph: Graph, chosen: Mask, start: list[int], known: Mask, *, back: bool
) -> list[int | None]:
    """Distances within the chosen components, which have no negative cycle."""
    if not chosen.all():
        graph = _only(graph, chosen)
    seen = known.astype(np.uint8)
    found, _knot, _via = _relax(graph, start, seen, back=back)
    return [int(x) if there else None for x, there in zip(found, seen.tolist(), strict=True)]


def _only(graph: Graph, chosen: Mask) -> Graph:
    """The graph without the edges of the other components."""
    keep = chosen[graph.component[graph.source]]
    sizes = np.where(chosen, np.diff(graph.bounds), 0)
    return Graph(
        graph.n,
        graph.source[keep],
        graph.target[keep],
        graph.weight[keep],
        graph.row[keep],
        graph.component,
        np.concatenate([[0], np.cumsum(sizes)]).astype(np.int32),
    )


def _relax(
    graph: Graph, start: list[int], known: Bytes, *, back: bool
) -> tuple[list[int], Int32, Int32]:
    """(distances, knots, via); `known` is written."""
    from spanproof.kernels._jit import interpreted
    from spanproof.kernels.skew import relax

    # Weights beyond what int64 can add up: the kernel's own source, on Python's integers.
    run: Callable[..., int] = relax
    dtype: Any = np.int64
    within = graph.exact and max(map(abs, start), default=0) < _SUM_LIMIT
    if not within:
        run, dtype = interpreted(relax), object
    source, target = (graph.target, graph.source) if back else (graph.source, graph.target)
    distance = np.array(start, dtype)
    weight = graph.weight if within else np.array(graph.weight.tolist(), object)
    knot = np.full(graph.bounds.size - 1, -1, np.int32)
    via = np.full(graph.n, -1, np.int32)
    mark = np.full(graph.n, -1, np.int64)
    budget = BUDGET if within else BUDGET // 200
    spent = run(graph.bounds, source, target, weight, budget, distance, known, via, mark, knot)
    if spent >= 0:
        raise LimitError(
            f"reconciling {graph.n} clocks takes too long "
            f"(pairs that communicate: {graph.source.size})",
            hint="join clocks with --same-clock A,B, or check fewer spans at a time",
        )
    return distance.tolist(), knot, via
