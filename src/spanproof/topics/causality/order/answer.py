"""Paths, or a table → the causal order of each trace, as a report."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final, Unpack

import numpy as np

from spanproof.errors import UsageError
from spanproof.order.event_order import (
    CERTAIN,
    EVERY_BUILDER,
    USUAL,
    EventOrder,
    PointStep,
    build_events,
)
from spanproof.order.names import Names
from spanproof.order.points import END, EVENT
from spanproof.order.processes import processes_of
from spanproof.order.relations import EDGE_KINDS, Relation
from spanproof.recording import Options, Recording, Source
from spanproof.recording.selection import alone, only
from spanproof.topics.causality.order.report import (
    Because,
    Cone,
    Diagram,
    Named,
    OrderReport,
    Point,
    TraceOrder,
    Why,
)

DRAWN_MAX: Final = 2000  # points of a diagram: Graphviz takes a minute for more
NAMED_MAX: Final = 1000  # spans of a cone that are named
_KINDS: Final = {"definite": CERTAIN, "usual": USUAL}


def causal_order(
    source: Source,
    *,
    edges: str | Iterable[str] = "usual",
    trace: str = "",
    span: str = "",
    why: tuple[str, str] | None = None,
    draw: bool = False,
    **options: Unpack[Options],
) -> OrderReport:
    """Order the starts, ends and events of each trace, as `spanproof order` does.

    - `edges`: "definite", "usual", or kinds of edges as a list or separated by commas.
    - `trace`: a prefix of the id of the only trace to analyse. Paths through other traces are
      ignored.
    - `span`: a prefix of the id of a span whose causal past and future are reported.
    - `draw`: add the edges that a diagram needs.

    Raises UsageError and TraceError as `check` does.
    """
    relations = _relations(edges)
    recording = Recording.of(source, **options).in_spans
    identity = recording.identity
    if trace:
        identity = alone(identity, trace)
    recording.how.announce(f"ordering {len(identity.table):,} spans")
    order = build_events(identity, relations=relations)
    report = _Report(order, Names(identity.table)).report(span, why, draw=draw)
    return replace(report, left_out={**report.left_out, "unread": len(recording.left_out)})


def _relations(edges: str | Iterable[str]) -> Collection[Relation]:
    wanted = edges.split(",") if isinstance(edges, str) else list(edges)
    by_label = {relation.label: {relation} for relation in EVERY_BUILDER}
    known = {**by_label, **_KINDS}
    unknown = [name for name in wanted if name.strip() not in known]
    if unknown or not wanted:
        raise UsageError(
            f"there is no kind of ordering {unknown[0] if unknown else ''!r}",
            f"kinds: {', '.join(known)}",
        )
    return set().union(*(known[name.strip()] for name in wanted))


@dataclass(frozen=True)
class _Report:
    order: EventOrder
    names: Names

    def report(self, span: str, why: tuple[str, str] | None, *, draw: bool) -> OrderReport:
        order, identity = self.order, self.order.identity
        _numbers, first = np.unique(identity.trace, return_index=True)
        ids = {
            int(identity.trace[row]): self.names.id_of(row, "trace_id") for row in first.tolist()
        }
        found = order.statistics()
        return OrderReport(
            spans=len(identity.table),
            points=len(order.points),
            edges=order.counts(),
            left_out=order.left_out,
            circular=int((order.graph.weight[order.graph.node] > 1).sum()),
            traces=tuple(
                TraceOrder(
                    id=ids[s.trace],
                    points=s.points,
                    processes=s.processes,
                    ordered_pairs=s.ordered_pairs,
                    concurrent_pairs=s.concurrent_pairs,
                    reduction_edges=s.reduction_edges,
                    width=s.width,
                    height=s.height,
                )
                for s in found
            ),
            at_once=self._at_once() if len(found) == 1 else (),
            cone=self._cone(span) if span else None,
            why=self._why(*map(self._row, why)) if why else None,
            diagram=self._diagram() if draw else None,
        )

    def _named(self, row: int, what: str = "") -> Named:
        return Named(name=self.names(row), span_id=self.names.id_of(row), what=what)

    def _what(self, point: int) -> str:
        """ "start", "end", an event's name; "" for an instant."""
        points, row = self.order.points, int(self.order.points.span[point])
        if points.start[row] == points.end[row]:
            return ""
        if points.what[point] != EVENT:
            return "end" if points.what[point] == END else "start"
        event = int(np.flatnonzero(points.event == point)[0])
        return points.table.events.column("name")[event].as_py() or "event"

    def _at_once(self) -> tuple[Named, ...]:
        """A largest set of points that nothing orders."""
        widest = self.order.antichain()
        if widest is None:
            return ()
        return tuple(map(self._at, widest[:NAMED_MAX].tolist()))

    def _row(self, span: str) -> int:
        """The only span whose id begins so."""
        return only(dict(enumerate(self._ids)), span, "span")

    @cached_property
    def _ids(self) -> list[str]:
        return [self.names.id_of(row) for row in range(len(self.order.identity.table))]

    def _why(self, a: int, b: int) -> Why:
        start, end = self.order.points.start, self.order.points.end
        asked = [(end[a], start[b]), (end[b], start[a]), (start[a], start[b]), (start[b], start[a])]
        for first, then in asked:
            path = self.order.path(int(first), int(then))
            if path is not None:
                return Why(
                    first=self._at(int(first)),
                    then=self._at(int(then)),
                    edges=tuple(self._because(step) for step in path),
                )
        return Why(first=self._at(int(start[a])), then=self._at(int(start[b])), edges=())

    def _because(self, step: PointStep) -> Because:
        cause, effect, kind = self._at(step.cause), self._at(step.effect), EDGE_KINDS[step.relation]
        names = (
            f"the {point.what} of {point.name}" if step.relation is Relation.WITHIN else point.name
            for point in (cause, effect)
        )
        return Because(
            kind=step.relation.name.lower(),
            grade=kind.grade,
            cause=cause,
            effect=effect,
            says=kind.says.format(**dict(zip(("cause", "effect"), names, strict=True))),
        )

    def _at(self, point: int) -> Named:
        return self._named(int(self.order.points.span[point]), self._what(point))

    def _cone(self, span: str) -> Cone:
        order, points, row = self.order, self.order.points, self._row(span)
        before = np.flatnonzero(order.past(points.start[row])[points.start])
        after = np.flatnonzero(order.future(points.start[row])[points.start])
        return Cone(
            span=self._named(row),
            n_before=int(before.size),
            n_after=int(after.size),
            n_concurrent=int(points.start.size - before.size - after.size - 1),
            before=tuple(map(self._named, before[:NAMED_MAX].tolist())),
            after=tuple(map(self._named, after[:NAMED_MAX].tolist())),
        )

    def _diagram(self) -> Diagram:
        points = self.order.points
        if len(points) > DRAWN_MAX:
            raise UsageError(
                f"{len(points):,} points are too many to draw (at most {DRAWN_MAX:,})",
                "choose a trace with --trace",
            )
        process, names = processes_of(self.order.identity)
        drawn = [
            Point(process=int(process[row]), span=self.names(row), what=self._what(point))
            for point, row in enumerate(points.span.tolist())
        ]
        cause, effect = self.order.reduction()
        return Diagram(
            processes=tuple(names),
            points=tuple(drawn),
            edges=tuple(zip(cause.tolist(), effect.tolist(), strict=True)),
        )
