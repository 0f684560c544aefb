"""A few spans on one time axis: the geometry of a finding's small picture, in per cent.

A conflict of microseconds between spans of seconds is narrower than a line. Its picture is a lens,
which shows only the time around it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from msgspec.structs import replace

from spanproof.findings.durations import plural, roughly
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import Sketch, SketchBar, SketchGap, SketchLine
from spanproof.page.faults.spans import Span

LINES_MAX: Final = 5
_LANES_MAX: Final = 8
_VISIBLE_PART: Final = 25  # a gap below this part of the axis needs a lens
_LENS_GAPS: Final = 3  # the length of a lens; the gap itself is in the middle
_WIDTH_MIN: Final = 0.05


class _Rule(NamedTuple):
    """A point of a first span is not after a point of a second; each is its end, or its start."""

    ends: tuple[bool, bool]
    roles: tuple[str, str]
    text: str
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


class _Axis(NamedTuple):
    start_ns: int
    length_ns: int

    @staticmethod
    def fit(spans: Sequence[Span]) -> _Axis:
        """From the first start to the last end, with room to show what never ends."""
        times = [t for s in spans for end in (False, True) if (t := _time(s, end)) is not None]
        first = min(times, default=0)
        length_ns = max(times, default=0) - first
        is_open = any(span.line.duration_ns is None for span in spans)
        return _Axis(first, length_ns + length_ns // 4 if is_open else length_ns)

    @property
    def text(self) -> str:
        return roughly(self.length_ns) if self.length_ns else ""

    def place(self, time_ns: int) -> float:
        percent = 100 * (time_ns - self.start_ns) / max(self.length_ns, 1)
        return round(min(max(percent, 0.0), 100.0), 2)

    def draw_gap(self, start_ns: int, gap_ns: int, text: str) -> SketchGap:
        width = self.place(self.start_ns + gap_ns)
        return SketchGap(self.place(start_ns), width, text.format(roughly(gap_ns)))

    def draw_bar(self, span: Span) -> SketchBar:
        start, end = span.line.start_ns, _time(span, end=True)
        if start is None:
            return SketchBar("nowhere", 0.0, 100.0, span.failed)
        left, is_earlier = self.place(start), start < self.start_ns
        if end is None:
            return SketchBar("open", left, round(100 - left, 2), span.failed, is_earlier)
        width = round(max(self.place(end) - left, _WIDTH_MIN), 2)
        left, is_later = min(left, round(100 - width, 2)), end > self.start_ns + self.length_ns
        return SketchBar("bar", left, width, span.failed, is_earlier, is_later)

    def draw_line(self, span: Span, indent: int = 0, role: str = "") -> SketchLine:
        amount = "no start time" if span.line.start_ns is None else span.no_end
        if span.line.duration_ns is not None:
            amount = roughly(span.line.duration_ns)
        return SketchLine(span.reference, "", role, amount, indent, [self.draw_bar(span)])


def draw_conflict(kind: str, first: Span, second: Span) -> Sketch | None:
    """Two spans with the time by which they break a constraint of that kind, if they do."""
    rule = _RULES.get(kind)
    if rule is None:
        return None
    late, early = _time(first, rule.ends[0]), _time(second, rule.ends[1])
    if late is None or early is None or late <= early:
        return None
    gap_ns, axis = late - early, _Axis.fit([first, second])
    text = axis.text
    if gap_ns * _VISIBLE_PART < axis.length_ns:
        axis = _Axis(early - gap_ns, _LENS_GAPS * gap_ns)
        text = f"zoomed in: {axis.text} of {text}"
    pair = [(first, rule.roles[0]), (second, rule.roles[1])][:: -1 if rule.upward else 1]
    lines = [axis.draw_line(span, indent, role) for indent, (span, role) in enumerate(pair)]
    return Sketch(lines, text, axis.draw_gap(early, gap_ns, rule.text))


def draw_path(spans: Sequence[Span], n_between: int) -> Sketch:
    """From a root down to a span, with so many left out after the root."""
    axis = _Axis.fit(spans)
    lines = [axis.draw_line(span, indent) for indent, span in enumerate(spans)]
    if n_between:
        lines.insert(1, _remark(f"… {plural(n_between, 'span')} in between", 1))
    return Sketch(lines, axis.text, None)


def draw_together(spans: Sequence[Span], n_spans: int, absent: str | None = None) -> Sketch:
    """The first of `n_spans` spans; below their parent, if its id is given as `absent`."""
    indent = int(absent is not None)
    shown = spans[: LINES_MAX - indent]
    axis = _Axis.fit(shown)
    lines = [axis.draw_line(span, indent) for span in shown]
    if absent is not None:
        bar = SketchBar("absent", 0.0, 100.0)
        lines.insert(0, SketchLine(None, printable(absent), "missing parent", "", 0, [bar]))
    if n_spans > len(shown):
        lines.append(_remark(f"… {plural(n_spans - len(shown), 'more span')}", indent))
    return Sketch(lines, axis.text, None)


def draw_lanes(spans: Sequence[Span], roles: Sequence[str], gap_ns: int, *, is_cut: bool) -> Sketch:
    """Spans of one name and role share a line where they do not overlap, so that repetition shows.

    `gap_ns` marks that much time before the last span. `is_cut`: there are more spans than these.
    """
    axis = _Axis.fit(spans)
    names = [(role, s.line.service, s.line.name) for s, role in zip(spans, roles, strict=True)]
    alike: dict[tuple[str, str, str], list[list[Span]]] = {name: [] for name in names}
    for name, span in sorted(
        zip(names, spans, strict=True), key=lambda one: one[1].line.start_ns or 0
    ):
        start = span.line.start_ns or 0
        if free := [lane for lane in alike[name] if (_time(lane[-1], end=True) or 0) <= start]:
            free[0].append(span)
        else:
            alike[name].append([span])
    lanes, lines = [(name[0], lane) for name, own in alike.items() for lane in own], []
    for role, lane in lanes[:_LANES_MAX]:
        line = axis.draw_line(lane[0], role=role)
        if len(lane) > 1:
            amount = f"{'the first ' if is_cut else ''}{len(lane)} spans"
            line = replace(line, amount=amount, bars=list(map(axis.draw_bar, lane)))
        lines.append(line)
    if is_cut or len(lanes) > _LANES_MAX:
        lines.append(_remark("… and more spans", 0))
    since_ns = (spans[-1].line.start_ns or 0) - gap_ns
    return Sketch(
        lines, axis.text, axis.draw_gap(since_ns, gap_ns, "no span for {}") if gap_ns else None
    )


def _remark(text: str, indent: int) -> SketchLine:
    return SketchLine(None, text, "", "", indent, [])


def _time(span: Span, end: bool) -> int | None:
    start_ns, duration_ns = span.line.start_ns, span.line.duration_ns
    if not end or start_ns is None:
        return start_ns
    return None if duration_ns is None else start_ns + duration_ns
