"""A history as SVG: a line a process, a bar an operation, from left to right as it happened.

Heavy and red is what violates a level. Where it holds, a line joins the moments at which the
operations took effect. What is wider than the picture goes on below. Refuses to know why the
operations were chosen.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.charts.shapes import circle, line, number, titled
from spanproof.drawing.marks import LARGER, MARGIN_PX, middle
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text, fitted
from spanproof.drawing.spacetime.marks import text
from spanproof.findings.durations import plural
from spanproof.history import Outcome
from spanproof.topics.stores.report.places import Band, Piece, bands
from spanproof.topics.stores.report.selection import Bar, Drawing

_BAR_PX: Final = 21
_LINE_PX: Final = 31
_BAND_PX: Final = 16  # between the parts of a long picture
_REST_PX: Final = 18  # above the lines: how much was left out
_GAP_PX: Final = 11  # between events
_PAD_PX: Final = 8  # between a bar's edge and its name
_DOT_PX: Final = 4.0
_TIP_PX: Final = 9
_NAME_CELLS: Final = 22


def draw(drawing: Drawing, width: int, top: float) -> tuple[list[str], float]:
    """(the picture's marks from `top` on, where it ends). O(bands · bars)."""
    names = [fitted(name, _NAME_CELLS) for name in drawing.lines]
    margin = max(map(cell_len, names), default=0) * CHARACTER_PX * LARGER
    left = MARGIN_PX + margin + 12
    room = max(width - left - MARGIN_PX - _TIP_PX, 120.0)
    cells = int((room - 3 * _PAD_PX) / CHARACTER_PX)
    laid = _Layout(drawing, names, [_name(bar, cells) for bar in drawing.bars], left)
    marks: list[str] = []
    for band in bands(drawing, [laid.room(i) for i in range(len(laid.told))], _GAP_PX, room):
        drawn, top = _band(laid, band, top)
        marks += drawn
    return marks, top - _BAND_PX


class _Layout(NamedTuple):
    """A drawing with the words that it has room for; `left`: where its axis begins."""

    drawing: Drawing
    names: Sequence[str]
    told: Sequence[str]
    left: float

    def room(self, i: int) -> float:
        """What the name of a bar needs."""
        dot = _DOT_PX if self.drawing.bars[i].point is not None else 0
        return cell_len(self.told[i]) * CHARACTER_PX + 2 * _PAD_PX + dot


def _name(bar: Bar, cells: int) -> str:
    told = f"{bar.number}: {bar.told}" if bar.number and bar.point is None else bar.told
    mark = " ✗" if bar.role == "accused" else ""
    return fitted(told, max(cells - len(mark), 6)) + mark


def _band(laid: _Layout, band: Band, top: float) -> tuple[list[str], float]:
    """(a part of the axis with all lines that have anything there, where the next one begins)."""
    pieces = [
        (i, bar, piece)
        for i, bar in enumerate(laid.drawing.bars)
        if (piece := band.piece(laid.drawing, bar, laid.room(i)))
    ]
    lines = sorted({bar.line for _i, bar, _piece in pieces})
    top += _REST_PX if laid.drawing.hidden else 0
    y = {line: top + i * _LINE_PX + _LINE_PX / 2 for i, line in enumerate(lines)}
    bottom = top + len(lines) * _LINE_PX
    marks = list(_rest(laid, band, top, bottom))
    marks += [text(Text(MARGIN_PX, y[i], laid.names[i]), "st-name") for i in lines if laid.names[i]]
    marks += [titled(bar.title, _shape(laid, bar, piece, y[bar.line])) for _i, bar, piece in pieces]
    marks += [*_order(laid, band, y), '<g class="st-halo">']
    marks += [_label(laid, i, piece, y[bar.line]) for i, bar, piece in pieces]
    marks += ["</g>", *_dots(laid, band, y)]
    return marks, bottom + _BAND_PX


def _shape(laid: _Layout, bar: Bar, piece: Piece, y: float) -> str:
    """Open where the bar goes on in another band, with a tip where it never ended."""
    left = number(laid.left + piece.left - (0 if piece.begins else 4))
    right = number(laid.left + piece.right)
    top, bottom = number(y - _BAR_PX / 2), number(y + _BAR_PX / 2)
    tip = f"L{number(laid.left + piece.right + _TIP_PX)} {number(y)}L{right} {bottom}"
    side = (tip if bar.end is None else f"V{bottom}") if piece.ends else f"M{right} {bottom}"
    outline = f"M{left} {top}H{right}{side}H{left}{'Z' if piece.begins and piece.ends else ''}"
    if piece.begins and not piece.ends:
        outline = f"M{right} {top}H{left}V{bottom}H{right}"
    style = _style(bar)
    if piece.begins or piece.ends:
        return f'<path class="{style}" d="{outline}"/>'
    inside = f"M{left} {top}H{right}V{bottom}H{left}Z"
    return f'<path class="{style} cs-inside" d="{inside}"/><path class="{style}" d="{outline}"/>'


def _label(laid: _Layout, i: int, piece: Piece, y: float) -> str:
    """The name, where it has room; else it stands in the next band."""
    if piece.name is None:
        return ""
    bar = laid.drawing.bars[i]
    x = laid.left + piece.name + _PAD_PX + _DOT_PX * (bar.point is not None)
    style = "st-red" if bar.role == "accused" else "st-dim" if _failed(bar) else ""
    return titled(bar.title, text(Text(x, y, laid.told[i]), style))


def _failed(bar: Bar) -> bool:
    return bar.outcome is Outcome.FAIL


def _style(bar: Bar) -> str:
    role = {"accused": " cs-accused", "core": " cs-core", "": " cs-effect"}.get(bar.role, "")
    return f"cs-bar{role}{' cs-open' if bar.outcome is not Outcome.OK else ''}"


def _points(laid: _Layout, band: Band, y: dict[int, float]) -> list[tuple[Bar, float, float]]:
    """Bars that took effect in this band, in the order of that, and where."""
    found = [
        (bar, laid.left + band.x(bar.point), y[bar.line])
        for bar in laid.drawing.bars
        if bar.point is not None and band.has(bar.point)
    ]
    return sorted(found, key=lambda point: point[1])


def _order(laid: _Layout, band: Band, y: dict[int, float]) -> Iterator[str]:
    """The line that joins the moments; names are read across it."""
    points = _points(laid, band, y)
    if len(points) > 1:
        path = "L".join(f"{number(x)} {number(at)}" for _bar, x, at in points)
        yield f'<path class="cs-order" d="M{path}"/>'


def _dots(laid: _Layout, band: Band, y: dict[int, float]) -> Iterator[str]:
    for bar, x, at in _points(laid, band, y):
        yield circle(x, at, _DOT_PX, "cs-dot", f"{bar.number}: {bar.told} took effect here")


def _rest(laid: _Layout, band: Band, top: float, bottom: float) -> Iterator[str]:
    """Where operations that are not drawn began, and how many; as far as there is room."""
    taken = laid.left - 12
    for event, n in laid.drawing.hidden.items():
        if not band.has(event):
            continue
        x = laid.left + band.x(event) - _GAP_PX / 2
        caption = f"…{n:,}"
        half = cell_len(caption) * CHARACTER_PX / 2
        if x - half >= taken:
            title = f"{plural(n, 'operation')} began here (not drawn)"
            mark = line(x, top, x, bottom, "cs-rest")
            yield titled(
                title, mark, middle(max(x, laid.left + half - 12), top - 8, caption, "st-dim")
            )
            taken = x + half + 8
