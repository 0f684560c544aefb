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
    """A partial order of p points; made by `build_events`. Immutable.

    edges     by kind, over points: first what was built here, then what others supplied
    n_built   how many of them were built here
    left_out  edges that take no part: "doubtful", "refuted" (an assumed one whose effect is
              timed before its cause by one clock)
    """

    identity: Identity
    points: Points
    edges: tuple[Edges, ...]
    n_built: int
    left_out: dict[str, int]

    def happens_before(self, a: Any, b: Any) -> Any:
        """Whether point a happens before point b; for arrays int32[q], bool[q], pair by pair.

        On a circle of causes no point is before another. Building the index costs
        O(points + edges) once, a question O(1) by vector clocks, and where the order has too
        many chains for those, O(1) mostly (see `index`). Raises UsageError for a point that
        does not exist.
        """
        return self._asked(a, b, either=False)

    def concurrent(self, a: Any, b: Any) -> Any:
        """Whether two different points are unordered. Arguments, cost and errors as above."""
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
        """Every edge, numbered so that questions are cheap."""
        cause, effect = (
            np.concatenate([np.zeros(0, np.int32), *(getattr(e, end) for e in self.edges)])
            for end in ("cause", "effect")
        )
        return graph_of(len(self.points), cause, effect)

    @cached_property
    def process(self) -> Int32:
        """int32[n]: number of the sequential process that each span ran in, as far as told."""
        return processes_of(self.identity)[0]

    @cached_property
    def chains(self) -> Chains:
        """A cover of the order by chains, along processes where it can."""
        graph, place = self.graph, self.process[self.points.span]
        at = place[graph.point(np.arange(len(graph), dtype=np.int32))]
        effect = np.repeat(np.arange(len(graph)), np.diff(graph.in_ptr))
        return chains_of(graph, at[graph.cause] == at[effect])

    @cached_property
    def index(self) -> Index:
        """What answers questions of order."""
        return index_of(self.chains)

    @cached_property
    def lamport(self) -> Int32:
        """int32[p]: Lamport's clock of each point: how many stand on a longest chain to it."""
        clocks: Int32 = (self.graph.level + np.int32(1))[self.graph.node]
        return clocks

    def past(self, points: Any) -> Mask:
        """bool[p]: what happened before any of these points. O(points + edges)."""
        return self.graph.before(self._nodes(points))[self.graph.node]

    def future(self, points: Any) -> Mask:
        """bool[p]: what any of these points happened before. O(points + edges)."""
        return self.graph.after(self._nodes(points))[self.graph.node]

    def cut(self, points: Any) -> Mask:
        """bool[p]: the least consistent cut with these points: they, all before them, and what
        is on a circle with them."""
        node = self.graph.node
        return self.past(points) | np.isin(node, node[np.atleast_1d(points)])

    def is_consistent(self, cut: Mask) -> bool:
        """Whether a cut (bool[p]) holds every cause of what it holds. O(edges).

        Source: Chandy and Lamport 1985, Distributed snapshots; Mattern 1989, 4.
        """
        return not any((cut[e.effect] & ~cut[e.cause]).any() for e in self.edges)

    def path(self, a: int, b: int) -> tuple[PointStep, ...] | None:
        """Why point a happens before point b: the fewest edges that lead there, or None.

        `EDGE_KINDS[relation].says` puts each into a sentence. O(points + edges).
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
        """The order of each trace by itself."""
        built, more = self.edges[: self.n_built], self.edges[self.n_built :]
        return Traces(self.identity, self.points, built, more, self.graph, self.process)

    def statistics(self) -> list[Statistics]:
        """Of each trace: ordered and concurrent pairs, width, height, concurrency."""
        return self.traces.statistics()

    def reduction(self) -> tuple[Int32, Int32]:
        """(causes int32[m], effects int32[m]): the fewest edges with the same order.

        Of points on a circle the first stands for all. Raises LimitError where points have too
        many causes. O(edges + pairs of causes).
        """
        return reduction(self.graph, self.index)

    def closure(self, *, bytes_max: int = CLOSURE_BYTES) -> Bytes:
        """uint8[p, ⌈p/8⌉]: of each point those that happened before it, as bits (little endian).

        `np.unpackbits(row, bitorder="little")` gives them apart. Raises LimitError where it would
        take more bytes. O((points + edges) · points / 8).
        """
        return closure(self.graph, bytes_max=bytes_max)

    def antichain(self) -> Int32 | None:
        """Points, ascending, of which none happened before another: as many as there can be.

        What may have happened all at once. None where that takes too long to find.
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
        """Edges by kind."""
        return {edges.relation.name.lower(): len(edges) for edges in self.edges}


def build_events(
    source: Table | Identity,
    *,
    relations: Collection[Relation] = USUAL,
    more: Sequence[Edges] = (),
    tracer: Tracer | None = None,
) -> EventOrder:
    """The order of a table's points by these kinds of edges, and by edges made elsewhere.

    `more` are edges over `points_of(table)` of any kind; a `tracer` of OpenTelemetry gets a span
    `build_hb_graph` of it. Raises UsageError for a relation that
    no builder makes. O(spans · log spans + links + events).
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
