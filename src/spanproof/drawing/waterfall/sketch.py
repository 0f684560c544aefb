"""A few spans on one time axis: the small picture of a finding. Geometry, in per cent.

A conflict of microseconds between spans of seconds is narrower than a line: its picture is a lens,
which shows only the time around it. Refuses to know findings, colours and markup.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.drawing.waterfall.figure import (
    Place,
    lasted,
    percent,
    place,
    service_name,
    span_name,
)
from spanproof.drawing.waterfall.model import Bar
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import printable
from spanproof.findings.spans import SpanLine

LINES_MAX: Final = 5
_LANES_MAX: Final = 8
_SEEN: Final = 25  # a gap below this part of the axis needs a lens
_LENS: Final = 3  # gaps that it shows, the gap itself in the middle


class Line(NamedTuple):
    """A span, or, without one, a remark; the `place` of a missing span has the shape "absent"."""

    name: str
    place: Place | None = None
    span: SpanLine | None = None
    service: str = ""
    role: str = ""
    told: str = ""
    indent: int = 0
    error: bool = False
    runs_on: tuple[bool, bool] = (False, False)  # beyond the left edge, the right edge
    more: tuple[tuple[Place, bool], ...] = ()  # later spans on this line, and whether each failed


class Gap(NamedTuple):
    """The time by which a span is early or late."""

    left: float
    width: float
    told: str


class Sketch(NamedTuple):
    lines: tuple[Line, ...]
    axis: str  # how much time it shows
    gap: Gap | None = None


class _Rule(NamedTuple):
    """A point of a first span is not after a point of a second; each is its end, or its start."""

    ends: tuple[bool, bool]
    roles: tuple[str, str]
    told: str
    upward: bool = False  # the second is the parent


_RULES: Final = {
    "parent_start": _Rule((False, False), ("parent", "child"), "starts {} before its parent"),
    "link_start": _Rule((False, False), ("linked", "links to it"), "starts {} too early"),
    "link_end": _Rule((False, True), ("linked", "links to it"), "ends {} before the other starts"),
    "sync_end": _Rule((True, True), ("server", "caller"), "ends {} after its caller", upward=True),
    "internal_end": _Rule(
        (True, True), ("child", "parent"), "ends {} after its parent", upward=True
    ),
}


def conflict(kind: str, first: Bar, second: Bar) -> Sketch | None:
    """Two spans with the time by which they break a constraint of that kind, if they do."""
    rule = _RULES.get(kind)
    if rule is None:
        return None
    late, early = _point(first.span, rule.ends[0]), _point(second.span, rule.ends[1])
    if late is None or early is None or late <= early:
        return None
    gap_ns = late - early
    start_ns, length_ns = _extent([first, second])
    axis = duration(length_ns)
    if gap_ns * _SEEN < length_ns:
        start_ns, length_ns = early - gap_ns, _LENS * gap_ns
        axis = f"zoomed in: {duration(length_ns)} of {axis}"
    pair = [(first, rule.roles[0]), (second, rule.roles[1])][:: -1 if rule.upward else 1]
    return Sketch(
        tuple(
            _line(bar, start_ns, length_ns, indent)._replace(role=role)
            for indent, (bar, role) in enumerate(pair)
        ),
        axis,
        Gap(
            percent(early - start_ns, length_ns),
            percent(gap_ns, length_ns),
            rule.told.format(duration(gap_ns)),
        ),
    )


def path(bars: Sequence[Bar]) -> Sketch:
    """From a root down to a span; of a long way, the root and the last steps."""
    shown = [bars[0], *bars[1:][1 - LINES_MAX :]]
    start_ns, length_ns = _extent(shown)
    lines = [_line(bar, start_ns, length_ns, indent) for indent, bar in enumerate(shown)]
    if n_between := len(bars) - len(shown):
        lines.insert(1, Line(f"… {plural(n_between, 'span')} in between", indent=1))
    return Sketch(tuple(lines), duration(length_ns))


def together(bars: Sequence[Bar], n_spans: int, absent: str | None = None) -> Sketch:
    """The first of `n_spans` spans; below their parent, if its id is given as `absent`."""
    shown = bars[: LINES_MAX - (absent is not None)]
    start_ns, length_ns = _extent(shown)
    lines = [_line(bar, start_ns, length_ns, int(absent is not None)) for bar in shown]
    if absent is not None:
        missing = Line(printable(absent), Place("absent", 0.0, 100.0), role="missing parent")
        lines.insert(0, missing)
    if n_spans > len(shown):
        lines.append(
            Line(f"… {plural(n_spans - len(shown), 'more span')}", indent=lines[-1].indent)
        )
    return Sketch(tuple(lines), duration(length_ns) if length_ns else "")


def lanes(
    bars: Sequence[Bar], roles: Sequence[str], gap_ns: int = 0, *, is_cut: bool = False
) -> Sketch:
    """Spans of one name share a line where they do not overlap, so that repetition shows.

    Spans with different `roles` do not. `gap_ns` marks that much time before the last span.
    `is_cut`: there are more spans than these.
    """
    start_ns, length_ns = _extent(bars)
    names = [(role, b.span.service, b.span.name) for b, role in zip(bars, roles, strict=True)]
    alike: dict[tuple[str, str, str], list[list[Bar]]] = {name: [] for name in names}
    for name, bar in sorted(
        zip(names, bars, strict=True), key=lambda one: one[1].span.start_ns or 0
    ):
        own, start = alike[name], bar.span.start_ns or 0
        free = [lane for lane in own if (_point(lane[-1].span, end=True) or 0) <= start]
        if free:
            free[0].append(bar)
        else:
            own.append([bar])
    every, lines = [(name[0], lane) for name, own in alike.items() for lane in own], []
    for role, (first, *later) in every[:_LANES_MAX]:
        line = _line(first, start_ns, length_ns, 0)._replace(role=role)
        others = (_line(bar, start_ns, length_ns, 0) for bar in later)
        more = tuple((other.place, other.error) for other in others if other.place)
        amount = f"{'the first ' if is_cut else ''}{len(more) + 1} spans"
        lines.append(line._replace(more=more, told=amount) if more else line)
    if is_cut or len(every) > _LANES_MAX:
        lines.append(Line("… and more spans"))
    if not gap_ns:
        return Sketch(tuple(lines), duration(length_ns))
    left = percent((bars[-1].span.start_ns or 0) - gap_ns - start_ns, length_ns)
    gap = Gap(left, percent(gap_ns, length_ns), f"no span for {duration(gap_ns)}")
    return Sketch(tuple(lines), duration(length_ns), gap)


def _point(span: SpanLine, end: bool) -> int | None:
    if not end or span.start_ns is None:
        return span.start_ns
    return None if span.duration_ns is None else span.start_ns + span.duration_ns


def _extent(bars: Sequence[Bar]) -> tuple[int, int]:
    """(the first start, the time to the last end), with room to show what never ends."""
    points = [at for b in bars for end in (False, True) if (at := _point(b.span, end)) is not None]
    first, last = min(points, default=0), max(points, default=0)
    unended = any(bar.span.duration_ns is None for bar in bars)
    return first, (last - first) + (last - first) // 4 * unended


def _line(bar: Bar, start_ns: int, length_ns: int, indent: int) -> Line:
    span = bar.span
    offset_ns = None if span.start_ns is None else span.start_ns - start_ns
    return Line(
        name=span_name(span.name),
        place=place(offset_ns, span.duration_ns, max(length_ns, 1)),
        span=span,
        service=service_name(span.service),
        told=lasted(bar),
        indent=indent,
        error=bar.error,
        runs_on=((offset_ns or 0) < 0, (offset_ns or 0) + (span.duration_ns or 0) > length_ns),
    )
