"""Critical paths by definition: recursion over dictionaries, longest paths computed anew.

`exclusive` is the rule of tests/data/concurrency/critical-path/README.md, word for word.
`Graph` spells the activity graph of critical/work_span.py out as nodes and
weighted edges, and answers every question by another longest path. Works on plain spans.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple


class Span(NamedTuple):
    id: object
    parent: object  # an id, or None
    start: int
    end: int


def taken(span: Span, low: int, high: int) -> tuple[int, int] | None:
    """The part of a call within its caller's window, or None: not waited for."""
    if span.start >= high or (span.end <= low and span.start < low):
        return None
    if span.start < low and span.end > high:
        return None
    return max(span.start, low), min(span.end, high)


def path(spans: Sequence[Span], root: Span) -> list[tuple[object, int, int]]:
    """(id, from, to) of each stretch, in the order of time; stretches of length 0 left out."""
    found: list[tuple[object, int, int]] = []

    def walk(span: Span, low: int, high: int) -> None:
        calls = []
        for place, call in enumerate(spans):
            if call.parent == span.id and (part := taken(call, low, high)):
                calls.append((part[1], call.start, -place, part[0], call))
        now = high
        while ready := [c for c in calls if c[0] <= now]:
            last = max(ready, key=lambda c: c[:3])
            calls.remove(last)
            end, _start, _place, start, call = last
            found.append((span.id, end, now))
            walk(call, start, end)
            now = start
        found.append((span.id, low, now))

    walk(root, root.start, root.end)
    return [stretch for stretch in reversed(found) if stretch[1] < stretch[2]]


def visited(spans: Sequence[Span], root: Span) -> set[object]:
    return {span for span, _low, _high in path(spans, root)}


class Graph:
    """Points of time joined by edges of least lengths: (from, to, own time of, length).

    A point is ("begin", id), ("end", id) or ("seen", id): the caller has seen the call end.
    """

    def __init__(self, spans: Sequence[Span], root: Span) -> None:
        self.edges: list[tuple[tuple, tuple, object, int]] = []
        self.window: dict[object, tuple[int, int]] = {}
        self.alone: dict[object, int] = {}
        self.root = root
        place = {span.id: i for i, span in enumerate(spans)}

        def add(span: Span, low: int, high: int) -> None:
            self.window[span.id] = low, high
            events = []
            covered: set[int] = set()
            for call in spans:
                if call.parent != span.id or not (part := taken(call, low, high)):
                    continue
                covered.update(range(*part))
                brief = part[0] == part[1]
                tie = (call.start, -place[call.id])
                events.append((part[0], 1 if brief else 2, *tie, 0, ("begin", call.id)))
                events.append((part[1], 1 if brief else 0, *tie, 1, ("seen", call.id)))
                self.edges.append((("end", call.id), ("seen", call.id), None, 0))
                add(call, *part)
            self.alone[span.id] = high - low - len(covered)
            events.sort(key=lambda e: e[:5])
            before, now = ("begin", span.id), low
            for at, *_tie, point in events:
                own = at - now if point[0] == "begin" else 0
                self.edges.append((before, point, span.id, own))
                before, now = point, at
            self.edges.append((before, ("end", span.id), span.id, high - now))

        add(root, root.start, root.end)

    def length(
        self, share: Mapping[object, float] | None = None, late: Mapping[object, int] | None = None
    ) -> int:
        """The longest path to the root's end, own times scaled, ends of spans put off."""
        time: dict[tuple, int] = {("begin", self.root.id): 0}
        for _round in range(len(self.edges) + 1):
            changed = False
            for a, b, owner, own in self.edges:
                if a not in time:
                    continue
                length = int(own * share[owner]) if share and owner in share else own
                if b[0] == "end" and late:
                    length += late.get(b[1], 0)
                if time[a] + length > time.get(b, -1):
                    time[b], changed = time[a] + length, True
            if not changed:
                break
        return time["end", self.root.id]

    def drag(self, span: object) -> int:
        return self.length() - self.length({span: 0})

    def slack(self, span: object) -> int:
        """The largest delay of the span's end that leaves the root's end where it is."""
        whole = self.length()
        low, high = 0, whole + 1
        while high - low > 1:
            middle = (low + high) // 2
            if self.length(late={span: middle}) == whole:
                low = middle
            else:
                high = middle
        return low


# -- until the last end, across asynchronous edges


class Loose(NamedTuple):
    """A span with what else may have set it off; kind as OTLP numbers them."""

    id: object
    parent: object
    start: int
    end: int
    kind: int = 0
    links: tuple[object, ...] = ()


def _runs(span: Loose, parent: Loose) -> bool:
    """Whether the parent was running when the span began, and is no mere sender."""
    return span.start < parent.end and not (span.kind == 5 and parent.kind == 4)


def _waited_for(span: Loose, parent: Loose) -> bool:
    return _runs(span, parent) and taken(span, parent.start, parent.end) is not None


def _move_send(span: Loose, spans: Sequence[Loose]) -> Loose:
    """The only PRODUCER below another is its send if it ends later, and then stands beside it.

    All times here are within a millisecond, so no send starts too early for that.
    """
    creator = next((s for s in spans if s.id == span.parent and s.kind == 4), None)
    sends = [s for s in spans if s.parent == span.parent and s.kind == 4]
    if creator and creator.parent is not None and sends == [span] and span.end > creator.end:
        return span._replace(parent=creator.parent)
    return span


def until_last(spans: Sequence[Loose]) -> list[tuple[object, int, int, bool]]:
    """(id, from, to, in flight) from the last end back to where nothing is known before."""
    spans = [_move_send(span, spans) for span in spans]
    by_id = {span.id: span for span in spans}
    calls = [
        Span(s.id, s.parent if s.parent in by_id and _waited_for(s, by_id[s.parent]) else None,
             s.start, s.end)
        for s in spans
    ]  # fmt: skip
    last = min(range(len(spans)), key=lambda i: (-spans[i].end, spans[i].start, i))
    span, now = spans[last], spans[last].end
    found: list[tuple[object, int, int, bool]] = []
    met: set[object] = set()
    while True:
        # What the span did until now: as if it had ended, calls that still ran left out.
        known = Span(span.id, None, min(span.start, now), now)
        ran = [c for c in calls if c.id != span.id and (c.parent != span.id or c.end <= now)]
        if now == span.end and not found:
            ran = [c for c in calls if c.id != span.id]
        stretches = path([known, *ran], known)
        found += [(*stretch, False) for stretch in reversed(stretches)]
        met |= {span.id} | {c.id for c in ran if _within(c, known, ran)}
        now = known.start
        while True:
            up = _cause(span, by_id)
            if up is None or up.id in met:
                return found[::-1]
            if up.id == span.parent and _runs(span, up) and not _listens(span, by_id):
                span = up
                break
            if up.start < now:
                found.append((span.id, up.start, now, True))
                now = up.start
            span = up
            met.add(span.id)


def _within(call: Span, known: Span, ran: Sequence[Span]) -> bool:
    """Whether the walk of `path` comes to the call."""
    return call.id in visits([known, *ran], known)


def visits(spans: Sequence[Span], root: Span) -> set[object]:
    """As `visited`, spans without a stretch of their own too."""
    met: set[object] = set()

    def walk(span: Span, low: int, high: int) -> None:
        met.add(span.id)
        calls = []
        for place, call in enumerate(spans):
            if call.parent == span.id and (part := taken(call, low, high)):
                calls.append((part[1], call.start, -place, part[0], call))
        now = high
        while ready := [c for c in calls if c[0] <= now]:
            latest = max(ready, key=lambda c: c[:3])
            calls.remove(latest)
            walk(latest[4], latest[3], latest[0])
            now = latest[3]

    walk(root, root.start, root.end)
    return met


def _listens(span: Loose, by_id: Mapping[object, Loose]) -> bool:
    return span.kind == 5 and any(k in by_id and k != span.id for k in span.links)


def _cause(span: Loose, by_id: Mapping[object, Loose]) -> Loose | None:
    parent = by_id.get(span.parent)
    if parent is not None and _runs(span, parent) and not _listens(span, by_id):
        return parent
    found = [by_id[k] for k in span.links if k in by_id and k != span.id]
    if parent is not None and not _runs(span, parent):
        found.append(parent)
    if not found:
        return None
    in_time = [s for s in found if s.start <= span.start]
    if in_time:
        return max(in_time, key=lambda s: (s.start, -s.id))
    return min(found, key=lambda s: (s.start, s.id))
