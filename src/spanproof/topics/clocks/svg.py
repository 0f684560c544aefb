"""The clocks' offsets as a picture: a row a clock, the interval of its offset as a bar.

Decides layout and colours. Self-contained: no script, no font, no link; readable on light
and dark pages, titles as tooltips. Clocks beyond a bound are left out and counted.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from rich.cells import cell_len, set_cell_size

from spanproof.drawing.svg import document
from spanproof.findings.durations import duration, moment, plural, ticks
from spanproof.findings.printable import escaped, printable
from spanproof.order.skew import Domain, Interval, Model
from spanproof.topics.clocks.axis import Axis, axis_of, signed
from spanproof.topics.clocks.report import SkewReport, offset, ordered, reason

ROWS_MAX: Final = 400
_WIDTH_PX: Final = 1000
_ROW_PX: Final = 26
_HEAD_PX: Final = 84
_MARGIN_PX: Final = 14
_CHARACTER_PX: Final = 7.3  # the widest of the usual monospaced fonts
_NAME_MAX: Final = 40
_HEAD_MAX: Final = 114  # characters: about as wide as the picture
_TICKS: Final = 6
_ARROW_PX: Final = 7
_THIN_PX: Final = 3
_STYLE: Final = """\
svg{font:12px ui-monospace,Menlo,Consolas,monospace;background:#fff;color:#1a1f26;\
--axis:#c9d0d9;--in:#2f7ab8;--off:#c4570b}
text{fill:currentColor}.dim{opacity:.68}.head{font-weight:600;font-size:14px}
.end{text-anchor:end}.mid{text-anchor:middle}
line{stroke:var(--axis)}.zero{stroke:currentColor;stroke-opacity:.55}
.in{fill:var(--in)}.off{fill:var(--off)}.any{fill:#8a929e;opacity:.28}
.ref{fill:currentColor}
@media (prefers-color-scheme:dark){svg{background:#14181d;color:#e3e7ec;--axis:#39424d;\
--in:#6db3ea;--off:#f2974f}}
"""


def svg(report: SkewReport) -> str:
    """The picture as an SVG document. O(clocks)."""
    domains = ordered(report)
    shown = domains[:ROWS_MAX]
    names = [_cut(printable(domain.name), _NAME_MAX) for domain in shown]
    left = _MARGIN_PX + 12 + max(map(cell_len, ["clock", *names])) * _CHARACTER_PX
    told = [_offset(domain, report) for domain in shown]
    right = _WIDTH_PX - _MARGIN_PX - 12 - max(map(len, ["offset", *told])) * _CHARACTER_PX
    plot = _Plot(axis_of([domain.offset_ns for domain in shown]), left, right)
    height = _HEAD_PX + _ROW_PX * len(shown) + _MARGIN_PX + 24
    head = f"{report.verdict.word}: {reason(report)}"
    rows = [
        line
        for i, (domain, name, words) in enumerate(zip(shown, names, told, strict=True))
        for line in _row(domain, (name, words), report, plot, _HEAD_PX + _ROW_PX * i)
    ]
    return document(
        _WIDTH_PX,
        height,
        printable(head, 1000),
        _STYLE,
        _text(_MARGIN_PX, 24, _cut(printable(head, 1000), _HEAD_MAX), "head"),
        _text(_MARGIN_PX, 44, _under(report), "dim"),
        *plot.ticks(_HEAD_PX - 6, height - _MARGIN_PX - 24),
        *rows,
        _text(_MARGIN_PX, height - _MARGIN_PX, _legend(len(domains) - len(shown)), "dim"),
    )


class _Plot:
    """Where offsets lie between two edges, in px."""

    def __init__(self, axis: Axis, left: float, right: float) -> None:
        self.axis, self.left, self.right = axis, left, right

    def x(self, ns: int) -> float:
        # Bars that end at the axis' ends leave room for the arrows of those that do not.
        low, high = self.left + _ARROW_PX, self.right - _ARROW_PX
        return low + (high - low) * self.axis.share(ns)

    def ticks(self, top: int, bottom: int) -> Iterator[str]:
        length = self.axis.high_ns - self.axis.low_ns
        steps = ticks(length, _TICKS)
        step = steps[1] if len(steps) > 1 else 0
        first = -(-self.axis.low_ns // step) if step else 0
        last = self.axis.high_ns // step if step else 0
        for n in range(first, last + 1):
            x = self.x(n * step)
            style = ' class="zero"' if not n else ""
            yield f'<line x1="{x:.1f}" x2="{x:.1f}" y1="{top}" y2="{bottom}"{style}/>'
            yield _text(x, top - 6, signed(n * step) if n else "0", "dim mid")

    def bar(self, interval: Interval, y: float, height: float, style: str) -> str:
        """A bar with an arrow's head on each side that is not bounded, or not on the axis."""
        low, high = interval
        opened = low is None or low < self.axis.low_ns, high is None or high > self.axis.high_ns
        x1 = self.left if opened[0] else self.x(low or 0)
        x2 = self.right if opened[1] else self.x(high or 0)
        if x2 - x1 < _THIN_PX:  # a point is seen as a line, as high as the row
            x1, x2 = (x1 + x2 - _THIN_PX) / 2, (x1 + x2 + _THIN_PX) / 2
            y, height = y - 4, height + 8
        middle, a = y + height / 2, _ARROW_PX
        points = [(x1 + a, y), (x1, middle), (x1 + a, y + height)] if opened[0] else [
            (x1, y), (x1, y + height)]  # fmt: skip
        points += [(x2 - a, y + height), (x2, middle), (x2 - a, y)] if opened[1] else [
            (x2, y + height), (x2, y)]  # fmt: skip
        told = " ".join(f"{px:.1f},{py:.1f}" for px, py in points)
        return f'<polygon class="{style}" points="{told}"/>'


def _row(
    domain: Domain, told: tuple[str, str], report: SkewReport, plot: _Plot, top: int
) -> Iterator[str]:
    base = top + 17
    yield f"<g><title>{escaped(_title(domain, report))}</title>"
    yield _text(_MARGIN_PX, base, told[0])
    yield _text(_WIDTH_PX - _MARGIN_PX, base, told[1], "end")
    if domain.name == report.reference:
        x, y = plot.x(0), top + 13
        yield f'<path class="ref" d="M{x:.1f} {y - 6}l6 6l-6 6l-6 -6z"/>'
    elif domain.offset_ns is not None:
        low, high = domain.offset_ns
        style = "off" if (low or 0) > 0 or (high or 0) < 0 else "in"
        definite = domain.definite_offset_ns
        if domain.offset_ns == (None, None):
            style = "any"
        elif definite is not None and definite != domain.offset_ns:
            yield plot.bar(definite, top + 6, 14, "any")
        yield plot.bar(domain.offset_ns, top + 9, 8, style)
    yield "</g>"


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
    reference = _cut(printable(report.reference), _NAME_MAX)
    told = f"{clocks}: each clock's time minus the time of {reference}"
    if report.model is Model.DRIFT:
        return f"{told} when that is {moment(report.origin_ns)}"
    return f"{told} at that instant"


def _legend(n_more: int) -> str:
    told = "orange: certainly off; pale: range without assumptions; arrow: no bound on that side"
    return told + (f"; {plural(n_more, 'more clock')}: --format json" if n_more else "")


def _cut(text: str, room: int) -> str:
    return text if cell_len(text) <= room else set_cell_size(text, room - 1).rstrip() + "…"


def _text(x: float, y: float, text: str, style: str = "") -> str:
    named = f' class="{style}"' if style else ""
    return f'<text x="{x:.1f}" y="{y}"{named}>{escaped(text)}</text>'
