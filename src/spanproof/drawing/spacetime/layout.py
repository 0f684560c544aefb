"""A space-time diagram as geometry, in pixels, for a picture of one width.

Decides where spans, messages and marks lie and which texts find room: none covers another.
Refuses to know colours, markup and fonts but for the width of a character.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.spacetime.axis import Axis, axis
from spanproof.drawing.spacetime.labels import (
    CHARACTER_PX,
    Text,
    Texts,
    beside,
    fitted,
    name_of,
    named,
)
from spanproof.drawing.spacetime.model import TIME, Message, SpaceTime
from spanproof.drawing.spacetime.ticks import Tick, fold_labels, ticks
from spanproof.findings.durations import duration
from spanproof.findings.printable import printable

LANE_PX: Final = 20
BAR_PX: Final = 15
BAND_PX: Final = 13  # above and below the lanes of a process: messages need room to be seen
INSTANTS_PX: Final = 20  # more, where instants have their names there
LABEL_PX: Final = 15  # a process's name where it stands above its lanes
NARROW_PX: Final = 720  # below, names stand above the lines, not beside them
MARGIN_PX: Final = 14
AXIS_PX: Final = 22
INSTANT_PX: Final = 5.0  # radius
OPEN_PX: Final = 34  # a span without an end is drawn so long
_WIDTH_MIN: Final = 2.5
_FOLD_PX: Final = 26
_NAME_CELLS_MAX: Final = 30


class Line(NamedTuple):
    """A process: its line at `y`, its band from `top` to `bottom`."""

    y: float
    top: float
    bottom: float
    name: Text
    detail: Text | None


class Bar(NamedTuple):
    """A span: `shape` is "bar", "open" or "instant"; `y` is its middle."""

    x: float
    y: float
    width: float
    shape: str
    label: Text | None

    @property
    def beside(self) -> tuple[float, float] | None:
        """From where to where the label stands, if not within the bar."""
        if self.label is None or (self.shape == "bar" and self.x < self.label.x < self.right):
            return None
        return self.label.span

    @property
    def right(self) -> float:
        return self.x + self.width


class Arrow(NamedTuple):
    """A message; where it stays in one lane it bends upwards."""

    x1: float
    y1: float
    x2: float
    y2: float
    bent: bool
    told: Text | None  # how early its effect is


class Piece(NamedTuple):
    """A stretch of the critical path, on a span or (`jumps`) from one to the next."""

    x1: float
    y1: float
    x2: float
    y2: float
    jumps: bool


class Layout(NamedTuple):
    """In the order of the diagram's own parts; the plot lies between the four edges."""

    left: float
    right: float
    head: float  # the middle of the axis's texts
    top: float
    bottom: float
    lines: tuple[Line, ...]
    bars: tuple[Bar, ...]
    arrows: tuple[Arrow, ...]
    dots: tuple[tuple[float, float], ...]
    path: tuple[Piece, ...]
    ticks: tuple[Tick, ...]
    folds: tuple[tuple[float, float, Text], ...]


def layout(diagram: SpaceTime, width: int, top: float) -> Layout:
    """Lay a diagram out below `top`. O(spans · log spans + messages · texts near them)."""
    names = [printable(p.service) or "(no service)" for p in diagram.processes]
    beside = width >= NARROW_PX
    gutter = max((min(cell_len(name), _NAME_CELLS_MAX) for name in names), default=0)
    left = MARGIN_PX + (gutter * CHARACTER_PX * 1.08 + 14 if beside else 0)
    right = float(width - MARGIN_PX)
    n_folds = len(diagram.folds)
    fold = min(_FOLD_PX, (right - left) * 0.3 / n_folds) if n_folds else 0.0
    at = axis(diagram.length, diagram.folds, left + 4, right - 4, fold)
    told_folds, n_rows = fold_labels(diagram, at, left, right)
    head, top = top + 10, top + AXIS_PX + 13 * n_rows
    lines = tuple(_lines(diagram, names, top, beside=beside))
    texts = Texts(left, right)
    bars = _bars(diagram, lines, at, texts)
    return Layout(
        left=left,
        right=right,
        head=head,
        top=top,
        bottom=lines[-1].bottom if lines else top,
        lines=lines,
        bars=bars,
        arrows=tuple(_arrow(lines, bars, m, at, texts) for m in diagram.messages),
        dots=tuple((at.at(dot.at), bars[dot.stay].y) for dot in diagram.dots),
        path=tuple(_path(diagram, bars, at)),
        ticks=tuple(ticks(diagram, at, left, right)),
        folds=tuple(
            (at.at(f.start), at.at(f.end), Text(x, top - 13 * (n_rows - row) + 4, told))
            for f, (x, row, told) in zip(diagram.folds, told_folds, strict=True)
        ),
    )


def _lines(diagram: SpaceTime, names: list[str], top: float, *, beside: bool) -> Iterator[Line]:
    services = [process.service for process in diagram.processes]
    pointed = {stay.process for stay in diagram.stays if stay.instant}
    for i, (process, name) in enumerate(zip(diagram.processes, names, strict=True)):
        band = BAND_PX + (INSTANTS_PX if i in pointed else 0)
        first = top + band + (0 if beside else LABEL_PX)
        bottom = first + LANE_PX * process.n_lanes + band
        y = first + LANE_PX / 2
        place = (MARGIN_PX, y) if beside else (MARGIN_PX, top + 11)
        told = printable(process.detail, 24) if services.count(process.service) > 1 else ""
        detail = None
        if told and beside:
            detail = Text(MARGIN_PX, y + 13, fitted(told, _NAME_CELLS_MAX))
        elif told:
            x = MARGIN_PX + (cell_len(name) + 2) * CHARACTER_PX * 1.08
            detail = Text(x, top + 11, told)
        yield Line(y, top, bottom, Text(*place, fitted(name, _NAME_CELLS_MAX)), detail)
        top = bottom


def _bars(diagram: SpaceTime, lines: tuple[Line, ...], at: Axis, texts: Texts) -> tuple[Bar, ...]:
    bars = []
    for stay in diagram.stays:
        x, y = at.at(stay.start), lines[stay.process].y + LANE_PX * stay.lane
        shape, width = "open", float(OPEN_PX)
        if stay.instant:
            shape, width = "instant", 0.0
        elif stay.end is not None:
            shape, width = "bar", max(at.at(stay.end) - x, _WIDTH_MIN)
        bars.append(Bar(x, y, width, shape, None))
    lanes: dict[float, list[int]] = defaultdict(list)
    for i in sorted(range(len(bars)), key=lambda i: (bars[i].x, i)):
        lanes[bars[i].y].append(i)
    shut = [(at.at(fold.start), at.at(fold.end)) for fold in diagram.folds]
    for lane in lanes.values():
        _label(diagram, bars, lane, shut, texts)
    return tuple(bars)


def _label(
    diagram: SpaceTime,
    bars: list[Bar],
    lane: list[int],
    shut: list[tuple[float, float]],
    texts: Texts,
) -> None:
    """Name the spans of a lane, from left to right: within the bar, else beside it.

    Instants take turns above and below their line, which gives each twice the room.
    """
    taken = texts.left
    for k, i in enumerate(lane):
        bar, stay = bars[i], diagram.stays[i]
        if bar.shape == "instant":
            after = next((bars[j].x - 9 for j in lane[k + 2 : k + 3]), texts.right)
            y = bar.y + (12 if k % 2 else -12)
            label = named(stay, y, [(bar.x - INSTANT_PX, after)])
            if label is not None and not texts.free(label):  # of another lane's instant
                label = None
        else:
            end = bar.x + bar.width
            after = bars[lane[k + 1]].x - 4 if k + 1 < len(lane) else texts.right
            within = list(_open(bar.x + 4, end - 3, shut)) if bar.shape == "bar" else []
            label = named(stay, bar.y, [*within, (end + 4, after)])
            name = name_of(stay)
            if label is None and cell_len(name) * CHARACTER_PX <= bar.x - 4 - taken:
                label = Text(bar.x - 4, bar.y, name, end=True)  # at the right edge: before it
            length = 0 if label is None or label.end else cell_len(label.text) * CHARACTER_PX
            taken = max(end, 0 if label is None else label.x + length) + 4
        if label is not None:
            bars[i] = bar._replace(label=label)
            texts.add(label)


def _open(
    left: float, right: float, shut: list[tuple[float, float]]
) -> Iterator[tuple[float, float]]:
    """What folds leave of a stretch."""
    for a, b in shut:
        if a > left and a < right:
            yield left, a - 2
        if b > left and a < right:
            left = b + 3
    if left < right:
        yield left, right


def _arrow(
    lines: tuple[Line, ...],
    bars: tuple[Bar, ...],
    message: Message,
    at: Axis,
    texts: Texts,
) -> Arrow:
    cause, effect = bars[message.cause], bars[message.effect]
    x1, x2 = at.at(message.sent), at.at(message.received)
    way = (effect.y > cause.y) - (effect.y < cause.y)
    y1, y2 = cause.y + way * _edge(cause), effect.y - way * _edge(effect)
    if way == 0:
        y1 = y2 = cause.y - _edge(cause)
    told = None
    if message.wrong and message.early_ns:
        between = [line.bottom for line in lines if min(y1, y2) < line.bottom < max(y1, y2)]
        text = f"{duration(message.early_ns)} early"
        told = beside((x1, y1, x2, y2), between, text, texts)
    return Arrow(x1, y1, x2, y2, way == 0, told)


def _edge(bar: Bar) -> float:
    return INSTANT_PX if bar.shape == "instant" else BAR_PX / 2


def _path(diagram: SpaceTime, bars: tuple[Bar, ...], at: Axis) -> Iterator[Piece]:
    """Right below the spans, and from each to the next."""
    before: tuple[float, float] | None = None
    for segment in diagram.path:
        y = bars[segment.stay].y + BAR_PX / 2 + 1.5
        x1, x2 = at.at(segment.start), at.at(segment.end)
        if before not in (None, (x1, y)) and diagram.axis == TIME:  # levels have no "then"
            yield Piece(*before, x1, y, jumps=True)
        yield Piece(x1, y, x2, y, jumps=False)
        before = x2, y
