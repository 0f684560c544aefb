"""The clocks' offsets as a picture: a row a clock, the interval of its offset as a bar.

Clocks beyond a bound are left out and counted.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from rich.cells import cell_len

from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.plot import Plot, Scale
from spanproof.drawing.charts.shapes import path, polygon, text, titled
from spanproof.drawing.charts.style import CHARACTER_PX
from spanproof.drawing.spacetime.labels import fitted
from spanproof.findings.durations import duration, moment, plural
from spanproof.findings.printable import printable
from spanproof.order.skew import Domain, Interval, Model
from spanproof.topics.clocks.axis import axis_of, signed
from spanproof.topics.clocks.report import SkewReport, offset, ordered, reason

ROWS_MAX: Final = 400
_WIDTH_PX: Final = 1000
_ROW_PX: Final = 26
_HEAD_PX: Final = 84
_MARGIN_PX: Final = 14
_NAME_MAX: Final = 40
_HEAD_MAX: Final = 114  # characters: about as wide as the picture
_TICKS: Final = 6
_ARROW_PX: Final = 7
_THIN_PX: Final = 3
_STYLE: Final = ".in{fill:var(--c0)}.off{fill:var(--c1)}.any{fill:var(--c8);opacity:.28}"


def svg(report: SkewReport) -> str:
    """The picture as an SVG document. O(clocks)."""
    domains = ordered(report)
    shown = domains[:ROWS_MAX]
    names = [fitted(printable(domain.name), _NAME_MAX) for domain in shown]
    left = _MARGIN_PX + 12 + max(map(cell_len, ["clock", *names])) * CHARACTER_PX
    offset_labels = [_offset(domain, report) for domain in shown]
    right = _WIDTH_PX - _MARGIN_PX - 12 - max(map(len, ["offset", *offset_labels])) * CHARACTER_PX
    axis, bottom = axis_of([domain.offset_ns for domain in shown]), _HEAD_PX + _ROW_PX * len(shown)
    offsets = Scale(axis.low_ns, axis.high_ns, left + _ARROW_PX, right - _ARROW_PX)
    plot = Plot(offsets, Scale(len(shown), 0, bottom, _HEAD_PX))
    head = printable(f"{report.verdict.word}: {reason(report)}", 1000)
    marks = [
        text(_MARGIN_PX, 24, fitted(head, _HEAD_MAX), "head"),
        text(_MARGIN_PX, 44, _under(report), "dim"),
        *plot.x_axis({t: signed(t) if t else "0" for t in offsets.ticks_ns(_TICKS)}, above=True),
    ]
    for i, domain in enumerate(shown):
        top = plot.y.at(i)
        labels = text(_MARGIN_PX, top + 17, names[i])
        labels += text(_WIDTH_PX - _MARGIN_PX, top + 17, offset_labels[i], "end")
        marks.append(titled(_title(domain, report), labels, *_row(domain, report, offsets, top)))
    marks.append(text(_MARGIN_PX, bottom + 24, _legend(len(domains) - len(shown)), "dim"))
    return chart(_WIDTH_PX, bottom + 24 + _MARGIN_PX, head, *marks, style=_STYLE)


def _bar(scale: Scale, interval: Interval, y: float, height: float, style: str) -> str:
    """A bar with an arrowhead on each side that is not bounded, or not on the axis."""
    low, high = interval
    left_tip = _ARROW_PX if low is None or low < scale.low else 0
    right_tip = _ARROW_PX if high is None or high > scale.high else 0
    x1 = scale.start if left_tip else scale.at(low or 0)
    x2 = scale.end if right_tip else scale.at(high or 0)
    if x2 - x1 + left_tip + right_tip < _THIN_PX:  # a point is seen as a line, as high as the row
        x1, x2 = (x1 + x2 - _THIN_PX) / 2, (x1 + x2 + _THIN_PX) / 2
        y, height = y - 4, height + 8
    left = (x1, y), (x1 - left_tip, y + height / 2), (x1, y + height)
    right = (x2, y + height), (x2 + right_tip, y + height / 2), (x2, y)
    return polygon([*left, *right], style)


def _row(domain: Domain, report: SkewReport, scale: Scale, top: float) -> Iterator[str]:
    if domain.name == report.reference:
        yield path(f"M{scale.at(0):.1f} {top + 7:.1f}l6 6l-6 6l-6 -6z", "fill-ink")
    elif domain.offset_ns is not None:
        low, high = domain.offset_ns
        style = "off" if (low or 0) > 0 or (high or 0) < 0 else "in"
        definite = domain.definite_offset_ns
        if domain.offset_ns == (None, None):
            style = "any"
        elif definite is not None and definite != domain.offset_ns:
            yield _bar(scale, definite, top + 6, 14, "any")
        yield _bar(scale, domain.offset_ns, top + 9, 8, style)


def _title(domain: Domain, report: SkewReport) -> str:
    """The tooltip: everything known of the clock, a line each."""
    lines = [printable(domain.name), f"{plural(domain.n_spans, 'span')}"]
    lines[1] += f", times to {duration(domain.resolution_ns)}"
    if domain.name == report.reference:
        return "\n".join([*lines, "the reference: its offset is 0"])
    lines.append(f"offset: {offset(domain.offset_ns)}")
    lines.append(f"without assumptions: {offset(domain.definite_offset_ns)}")
    if domain.drift_ppm is not None:
        low, high = domain.drift_ppm
        lines.append(f"drift: {low:.3f} to {high:.3f} ppm")
    return "\n".join(lines)


def _offset(domain: Domain, report: SkewReport) -> str:
    return "reference" if domain.name == report.reference else offset(domain.offset_ns)


def _under(report: SkewReport) -> str:
    """What the picture shows, under its head."""
    clocks = plural(len(report.domains), "clock")
    reference = fitted(printable(report.reference), _NAME_MAX)
    told = f"{clocks}: each clock's time minus the time of {reference}"
    if report.model is Model.DRIFT:
        return f"{told} when that is {moment(report.origin_ns)}"
    return f"{told} at that instant"


def _legend(n_more: int) -> str:
    told = "orange: certainly off; pale: range without assumptions; arrow: no bound on that side"
    return told + (f"; {plural(n_more, 'more clock')}: --format json" if n_more else "")
