"""`EventOrder`: happens-before over points, the starts, events and ends of spans.

Decides which edges make the order, and holds what follows from them. Edges that are in doubt
take no part, nor does an assumed edge that one clock refutes: both are counted. Refuses to
know what is a violation.
Source: Lamport 1978; docs/order.md.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.errors import UsageError
from spanproof.order.clock_edges import clock
from spanproof.order.clocks import clocks_of
from spanproof.order.edges import Edges
from spanproof.order.graph import Graph, graph_of
from spanproof.order.index import Chains, Index, chains_of, index_of
from spanproof.order.order import adjacency
from spanproof.order.point_edges import BUILDERS, Builder
from spanproof.order.points import Points, points_of
from spanproof.order.processes import processes_of
from spanproof.order.relations import ASSUMED, DEFINITE, EDGE_KINDS, Relation
from spanproof.order.resolution import resolution_ns
from spanproof.order.structure import CLOSURE_BYTES, antichain, closure, reduction
from spanproof.order.traces import Statistics, Traces
from spanproof.order.tracing import traced
from spanproof.table import Table
from spanproof.table.identity import Identity, identify

if TYPE_CHECKING:
    from opentelemetry.trace import Tracer

EVERY_BUILDER: Final[dict[Relation, Builder]] = {**BUILDERS, Relation.CLOCK: clock}
CERTAIN: Final = frozenset(r for r in EVERY_BUILDER if EDGE_KINDS[r].grade == DEFINITE)
"""Kinds of edges that hold whatever the instrumentation did."""
USUAL: Final = CERTAIN | {Relation.SYNC_END, Relation.LINK_START}
"""Those, and what is true of almost every call and link."""


class PointStep(NamedTuple):
    """One edge of a path, from cause to effect, by point."""

    cause: int
    effect: int
    relation: Relation


@dataclass(frozen=True)
class EventOrder:
    """The happens-before order of points: the starts, ends and events of spans.

    Create it with `build_events`. It is immutable. In array shapes, p is the number of points, and
    n is the number of spans.

    - `edges`: the edges between points, grouped by kind. Those that `build_events` derived come
      first, followed by those that the caller supplied.
    - `n_built`: how many of these groups `build_events` derived.
    - `left_out`: the number of edges that were not used, by reason: "doubtful" or "refuted". An
      assumed edge is refuted if one clock timed both of its ends, and its effect is earlier than
      its cause.
    """

    identity: Identity
    points: Points
    edges: tuple[Edges, ...]
    n_built: int
    left_out: dict[str, int]

    def happens_before(self, a: Any, b: Any) -> Any:
        """Return whether point `a` happens before point `b`.

        Given two int32[q] arrays, compare them pair by pair and return bool[q]. Points on the same
        cycle do not happen before each other.

        The first call builds `index` in O(points + edges). A query then takes O(1) using vector
        clocks. If the order has too many chains for vector clocks, most queries still take O(1).

        Raises UsageError for a point that does not exist.
        """
        return self._asked(a, b, either=False)

    def concurrent(self, a: Any, b: Any) -> Any:
        """Return whether two different points are unordered.

        Arguments, cost and errors are as for `happens_before`.
        """
        return self._asked(a, b, either=True)

    def _asked(self, a: Any, b: Any, *, either: bool) -> Any:
        first, second = np.broadcast_arrays(np.asarray(a, np.int32), np.asarray(b, np.int32))
        shape = first.shape
        first, second = (np.ascontiguousarray(x.reshape(-1)) for x in (first, second))
        answer, wrong = self.index.ask(first, second, either=either)
        if wrong >= 0:
            raise UsageError(
                f"there are no points {first[wrong]} and {second[wrong]}",
                f"points are numbered from 0 to {len(self.points) - 1}",
            )
        found = answer.reshape(shape)
        return found if shape else bool(found)

    @cached_property
    def graph(self) -> Graph:
        """All edges as one graph, numbered for fast queries."""
        cause, effect = (
            np.concatenate([np.zeros(0, np.int32), *(getattr(e, end) for e in self.edges)])
            for end in ("cause", "effect")
        )
        return graph_of(len(self.points), cause, effect)

    @cached_property
    def process(self) -> Int32:
        """int32[n]: the sequential process that each span ran in, as far as the data shows."""
        return processes_of(self.identity)[0]

    @cached_property
    def chains(self) -> Chains:
        """A chain cover of the order. The chains follow processes where possible."""
        graph, place = self.graph, self.process[self.points.span]
        at = place[graph.point(np.arange(len(graph), dtype=np.int32))]
        effect = np.repeat(np.arange(len(graph)), np.diff(graph.in_ptr))
        return chains_of(graph, at[graph.cause] == at[effect])

    @cached_property
    def index(self) -> Index:
        """The reachability index that `happens_before` and `concurrent` use."""
        return index_of(self.chains)

    @cached_property
    def lamport(self) -> Int32:
        """int32[p]: each point's Lamport clock, the length of the longest chain that ends at it."""
        clocks: Int32 = (self.graph.level + np.int32(1))[self.graph.node]
        return clocks

    def past(self, points: Any) -> Mask:
        """Return a bool[p] mask of the points before any of `points`. O(points + edges)."""
        return self.graph.before(self._nodes(points))[self.graph.node]

    def future(self, points: Any) -> Mask:
        """Return a bool[p] mask of the points after any of `points`. O(points + edges)."""
        return self.graph.after(self._nodes(points))[self.graph.node]

    def cut(self, points: Any) -> Mask:
        """Return the smallest consistent cut that contains `points`, as a bool[p] mask.

        The cut consists of these points, their past, and any points on a cycle with them.
        """
        node = self.graph.node
        return self.past(points) | np.isin(node, node[np.atleast_1d(points)])

    def is_consistent(self, cut: Mask) -> bool:
        """Return whether a cut (a bool[p] mask) contains all causes of its points. O(edges).

        Source: Chandy and Lamport 1985, Distributed snapshots; Mattern 1989, 4.
        """
        return not any((cut[e.effect] & ~cut[e.cause]).any() for e in self.edges)

    def path(self, a: int, b: int) -> tuple[PointStep, ...] | None:
        """Return a shortest path from point `a` to `b`, or None if `a` does not happen before `b`.

        `EDGE_KINDS[relation].says` describes each step in words. O(points + edges).
        """
        self._nodes([a, b])
        if not self.happens_before(a, b):
            return None
        from spanproof.kernels.reachability import reach

        indptr, target, kind = adjacency(len(self.points), self.edges)
        via, how = np.full(len(self.points), -1, np.int32), np.zeros(len(self.points), np.uint8)
        none, queue = np.zeros(0, np.int32), np.zeros(len(self.points) + 1, np.int32)
        reach(a, indptr, target, kind, False, none, none, none, none.copy(), queue, via, how)
        steps = [PointStep(int(via[b]), b, Relation(how[b]))]
        while steps[-1].cause != a:
            at = steps[-1].cause
            steps.append(PointStep(int(via[at]), at, Relation(how[at])))
        return tuple(reversed(steps))

    @cached_property
    def traces(self) -> Traces:
        """The order of each trace, considered separately from the other traces."""
        built, more = self.edges[: self.n_built], self.edges[self.n_built :]
        return Traces(self.identity, self.points, built, more, self.graph, self.process)

    def statistics(self) -> list[Statistics]:
        """Return the width, height, concurrency and pair counts of each trace."""
        return self.traces.statistics()

    def reduction(self) -> tuple[Int32, Int32]:
        """Return the transitive reduction: the fewest edges that give the same order.

        The result is two int32[m] arrays, the causes and the effects. A cycle is represented by its
        first point. Raises LimitError if points have too many causes. O(edges + pairs of causes).
        """
        return reduction(self.graph, self.index)

    def closure(self, *, bytes_max: int = CLOSURE_BYTES) -> Bytes:
        """Return the transitive closure as a bit matrix, uint8[p, ⌈p/8⌉].

        Row i has a bit set for each point that happens before point i. Unpack a row with
        `np.unpackbits(row, bitorder="little")`. Raises LimitError if the computation needs more
        than `bytes_max` bytes. O((points + edges) · points / 8).
        """
        return closure(self.graph, bytes_max=bytes_max)

    def antichain(self) -> Int32 | None:
        """Return a largest set of mutually concurrent points, in ascending order.

        These points may all have happened at the same time. Returns None if the search would take
        too long.
        """
        return antichain(self.graph, self.chains.via)

    def _nodes(self, points: Any) -> Int32:
        chosen = np.atleast_1d(np.asarray(points, np.int32))
        if chosen.size and (chosen.min() < 0 or chosen.max() >= len(self.points)):
            raise UsageError(
                "there is no such point", f"points are numbered from 0 to {len(self.points) - 1}"
            )
        return np.unique(self.graph.node[chosen]).astype(np.int32)

    def counts(self) -> dict[str, int]:
        """Return the number of edges of each kind."""
        return {edges.relation.name.lower(): len(edges) for edges in self.edges}


def build_events(
    source: Table | Identity,
    *,
    relations: Collection[Relation] = USUAL,
    more: Sequence[Edges] = (),
    tracer: Tracer | None = None,
) -> EventOrder:
    """Build the happens-before order of the starts, ends and events of a table's spans.

    - `relations`: the kinds of edges to derive from the spans.
    - `more`: additional edges of any kind, between the points of `points_of(table)`.
    - `tracer`: an OpenTelemetry tracer that records this call as a `build_hb_graph` span.

    Raises UsageError for a kind of edge that cannot be derived. O(spans · log spans + links +
    events).
    """
    unknown = [relation.label for relation in relations if relation not in EVERY_BUILDER]
    if unknown:
        names = ", ".join(relation.label for relation in EVERY_BUILDER)
        raise UsageError(f"no builder makes {unknown[0]} edges between points", f"kinds: {names}")
    identity = source if isinstance(source, Identity) else identify(source)
    n_spans = len(identity.table)
    return traced(lambda: _built(identity, relations, more), n_spans, tracer)


def _built(
    identity: Identity, relations: Collection[Relation], more: Sequence[Edges]
) -> EventOrder:
    points = points_of(identity.table)
    built = [make(identity, points) for r, make in EVERY_BUILDER.items() if r in relations]
    refutes = _Refutes(identity, points)
    edges, left_out = [], {"doubtful": 0, "refuted": 0}
    for found in (*built, *more):
        sure = ~found.doubtful
        left_out["doubtful"] += int(found.doubtful.sum())
        if EDGE_KINDS[found.relation].grade == ASSUMED and len(found):
            refuted = sure & refutes(found)
            left_out["refuted"] += int(refuted.sum())
            sure &= ~refuted
        edges.append(found if sure.all() else _only(found, sure))
    return EventOrder(identity, points, tuple(edges), len(built), left_out)


def _only(edges: Edges, chosen: Mask) -> Edges:
    return replace(
        edges,
        cause=edges.cause[chosen],
        effect=edges.effect[chosen],
        doubtful=edges.doubtful[chosen],
    )


class _Refutes:
    """Tells edges whose effect one clock has timed before the cause, resolution allowed for."""

    def __init__(self, identity: Identity, points: Points) -> None:
        self._identity, self._points = identity, points

    def __call__(self, edges: Edges) -> Mask:
        points = self._points
        time, timed, span = points.time, points.timed, points.span
        early = timed[edges.cause] & timed[edges.effect]
        early &= time[edges.effect] < time[edges.cause]
        rows = np.flatnonzero(early)
        if not rows.size:
            return early
        cause, effect = edges.cause[rows], edges.effect[rows]
        domain, resolution = self._clocks
        late = time[effect] + resolution[span[effect]] < time[cause]
        early[rows] = late & (domain[span[cause]] == domain[span[effect]])
        return early

    @cached_property
    def _clocks(self) -> tuple[Int32, Int64]:
        resolution = resolution_ns(self._identity)
        return clocks_of(self._identity).of, np.where(resolution > 1, resolution, 0)
