"""Tables → the space-time diagram of a trace: its spans in their lanes, and what joins them.

Decides which spans are drawn. Where their points lie stands in
places.py, which edges join them in edges.py. Refuses to know how the
picture looks.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, islice
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.drawing.spacetime.edges import messages
from spanproof.drawing.spacetime.model import (
    AXES,
    LOGICAL,
    TIME,
    Dot,
    Process,
    Segment,
    SpaceTime,
    Stay,
    folds,
    points,
)
from spanproof.drawing.spacetime.places import Columns, Places
from spanproof.drawing.waterfall.bars import Drawer
from spanproof.errors import UsageError
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.table.identity import MISSING

SPANS_MAX: Final = 500
DOTS_MAX: Final = 1000
Path = Sequence[tuple[int, int, int]]
"""Critical path: (row, start, end) in Unix nanoseconds, along the path."""


class SpaceTimes:
    """Draws traces of one order as space-time diagrams."""

    def __init__(self, drawer: Drawer) -> None:
        self._order, self._lines, self._legend = drawer.order, drawer.lines, drawer.legend
        self._columns = Columns(drawer.order)

    def draw(
        self,
        whole: Int32,
        depth: Int32,
        findings: Sequence[Finding] = (),
        *,
        axis: str | None = None,
        spans_max: int = SPANS_MAX,
        path: Path = (),
    ) -> SpaceTime:
        """The diagram of the spans of one trace.

        whole     int32[k]  its rows in reading order
        depth     int32[n]  by row of the table
        findings  those drawn as violations; rows in other traces take no part
        axis      TIME, LOGICAL, or None: time where any span of it is timed
        path      the critical path, if it is known
        At most `spans_max` spans of it, as `chosen` has them; what is left out is
        said. Raises UsageError for another axis. O(k + drawn · log drawn), and the levels once
        for the logical axis.
        """
        if axis not in (None, *AXES):
            raise UsageError(f"there is no axis {axis!r}", f"axes: {', '.join(AXES)}")
        if axis is None:
            axis = TIME if bool(self._order.timed[whole].any()) or not whole.size else LOGICAL
        rows, others = chosen(self._columns, whole, findings, (s[0] for s in path), spans_max)
        places = Places(self._columns, axis, [*rows, *others])
        here = int(self._order.identity.trace[whole[0]]) if whole.size else -1
        stays = self._stays(places, depth, findings, here)
        dots, n_dots_left = self._dots(places)
        joined = messages(places, findings, self._lines)
        left_out = [
            _sentence(int(whole.size) - len(rows), "more span", "of this trace not drawn"),
            _sentence(len(rows) + len(others) - len(stays), "span", "without a start not drawn"),
            _sentence(n_dots_left, "event", "not drawn"),
            _sentence(joined.n_links_away, "link", "to spans that are not drawn"),
            _sentence(joined.n_edges_away, "edge", "not drawn, from findings about omitted spans"),
        ]
        return SpaceTime(
            trace_id=self._lines.trace_id(int(whole[0])) if whole.size else "",
            axis=axis,
            start_ns=places.origin if axis == TIME else 0,
            length=places.length,
            n_spans=int(whole.size),
            extent=self._lines.extent(whole),
            processes=_processes(places, stays),
            stays=stays,
            dots=dots,
            messages=joined.drawn,
            folds=folds(points(stays, dots)) if axis == TIME else (),
            path=_segments(places, path),
            left_out=tuple(filter(None, left_out)),
            legend=self._legend,
        )

    def _stays(
        self, places: Places, depth: Int32, findings: Sequence[Finding], here: int
    ) -> tuple[Stay, ...]:
        codes: dict[int, dict[str, None]] = defaultdict(dict)
        for finding in findings:
            for row in finding.rows:
                codes[row][finding.explained_by or finding.code] = None
        columns, identity = self._columns, self._order.identity
        parent, trace = identity.parent, identity.trace
        numbers: dict[tuple[str, str], int] = {}  # processes, as they first appear
        placed = [
            Stay(
                span=self._lines(row),
                process=numbers.setdefault(columns.process(row), len(numbers)),
                lane=0,
                depth=int(depth[row]),
                start=places.start(row),
                end=places.end(row),
                instant=bool(columns.instant[row]),
                error=bool(columns.failed[row]),
                missing_parent=bool(parent[row] == MISSING),
                codes=tuple(codes[row]),
                elsewhere="" if trace[row] == here else self._lines.trace_id(row) or "(no id)",
            )
            for row in places.rows
        ]
        above = [places.number.get(int(parent[row]), -1) for row in places.rows]
        lanes = _lanes(placed, above)
        return tuple(replace(stay, lane=lane) for stay, lane in zip(placed, lanes, strict=True))

    def _dots(self, places: Places) -> tuple[tuple[Dot, ...], int]:
        """(events within the axis, how many more there are)."""
        found: list[Dot] = []
        n_left = 0
        names, number = self._order.table.events.column("name"), self._columns.points.event
        for i, row in enumerate(places.rows):
            for event in self._columns.events(row):
                at = places.at(int(number[event]))
                if at is None or not 0 <= at <= places.length or len(found) >= DOTS_MAX:
                    n_left += 1
                else:
                    found.append(Dot(stay=i, at=at, name=names[event].as_py() or ""))
        return tuple(found), n_left


def _sentence(n: int, noun: str, rest: str) -> str:
    return f"{plural(n, noun)} {rest}" if n > 0 else ""


def _processes(places: Places, stays: Sequence[Stay]) -> tuple[Process, ...]:
    n_lanes: dict[int, int] = {}
    names = {}
    for stay, row in zip(stays, places.rows, strict=True):
        n_lanes[stay.process] = max(n_lanes.get(stay.process, 0), stay.lane + 1)
        names[stay.process] = places.columns.process(row)
    return tuple(
        Process(service=name.service, detail=name.detail, n_lanes=n_lanes[p])
        for p, name in names.items()
    )


def _segments(places: Places, path: Path) -> tuple[Segment, ...]:
    found = []
    for row, start_ns, end_ns in path:
        i = places.number.get(row)
        if i is None:
            continue
        if places.axis == TIME:
            start, end = start_ns - places.origin, end_ns - places.origin
        else:  # levels say nothing of the time within a span
            start, end = places.start(row), places.end(row) or 0
        found.append(Segment(stay=i, start=start, end=max(start, end)))
    return tuple(dict.fromkeys(found))


def _lanes(stays: Sequence[Stay], above: Sequence[int]) -> list[int]:
    """A lane for each stay: none overlaps another of its process, children below parents.

    Greedy by start, the longer first; O(stays · lanes).
    """
    ends: dict[int, list[int]] = defaultdict(list)  # process → where each lane is free again
    lanes = [0] * len(stays)
    by_start = sorted(range(len(stays)), key=lambda i: (stays[i].start, -_until(stays[i]), i))
    for i in by_start:
        stay, busy = stays[i], ends[stays[i].process]
        up = above[i]
        least = lanes[up] if up >= 0 and stays[up].process == stay.process else 0
        lane = next(
            (k for k in range(least, len(busy)) if busy[k] < stay.start), max(least, len(busy))
        )
        busy.extend([-1] * (lane + 1 - len(busy)))
        busy[lane] = _until(stay)
        lanes[i] = lane
    return lanes


def _until(stay: Stay) -> int:
    return stay.start if stay.end is None else max(stay.end, stay.start)


# -- Which spans a space-time diagram has room for. Those of the trace: what findings and the
# critical path name first, each with the spans above it, then the first ones. And of other traces
# what findings name beside them or what they link to, since a proof may lead through several
# traces.


class Chosen(NamedTuple):
    rows: list[int]  # of the trace, in reading order
    others: list[int]  # of other traces, in row order


def chosen(
    columns: Columns,
    whole: Int32,
    findings: Sequence[Finding],
    path: Iterable[int],
    spans_max: int,
) -> Chosen:
    """At most so many spans of the trace `whole`, and half as many of others.

    O(k + spans drawn · their depth + their links).
    """
    named = [row for finding in findings for row in finding.rows]
    rows = _of_trace(columns, whole, chain(named, path), spans_max)
    linked = (int(columns.identity.target[link]) for row in rows for link in columns.links(row))
    others = dict.fromkeys(_elsewhere(columns, whole, chain(named, linked)))
    return Chosen(rows, sorted(islice(others, max(spans_max // 2, 1))))


def _of_trace(columns: Columns, whole: Int32, named: Iterable[int], spans_max: int) -> list[int]:
    if whole.size <= spans_max:
        return [int(row) for row in whole.tolist()]
    parent, trace = columns.identity.parent, columns.identity.trace
    keep: set[int] = set()
    for name in named:
        row = name
        while row >= 0 and row not in keep and len(keep) < spans_max:
            if trace[row] != trace[whole[0]]:
                break
            keep.add(row)
            row = int(parent[row])
    # The first ones fill the rest: of those no more than `spans_max` need be looked at.
    for row in whole[:spans_max].tolist():
        if len(keep) >= spans_max:
            break
        keep.add(row)
    wanted = np.isin(whole, np.fromiter(keep, np.int32, len(keep)))
    return [int(row) for row in whole[wanted].tolist()]


def _elsewhere(columns: Columns, whole: Int32, named: Iterable[int]) -> Iterator[int]:
    trace = columns.identity.trace
    here = trace[whole[0]] if whole.size else -1
    return (row for row in named if row >= 0 and trace[row] != here)
