"""A timeline of locks as SVG: a lane a lock, a bar for each hold, whoever waited below it.

What had not ended runs out to the right with an arrow; red is what a deadlock consists of.
Decides which bars find a row of their own and which names find room. Refuses to know executions.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.characters import short
from spanproof.drawing.charts.palette import N_SERIES
from spanproof.drawing.charts.shapes import box, line, polygon, titled
from spanproof.drawing.marks import LARGER, MARGIN_PX, middle
from spanproof.drawing.spacetime.axis import Axis, axis
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text
from spanproof.drawing.spacetime.marks import text
from spanproof.findings.durations import STEPS_NS, duration
from spanproof.findings.printable import printable
from spanproof.topics.threads.pictures.model import MANY, Lane, Stretch, Timeline
from spanproof.topics.threads.pictures.sentences import cells_after, doing

_NARROW_PX: Final = 720  # below, lanes have their names above, not beside them
_NAME_CELLS: Final = 24
_HELD_PX: Final = 18
_WAIT_PX: Final = 15
_ROWS_MAX: Final = 4  # of holds, and of waits, in a lane
_BETWEEN_PX: Final = 12
_OPEN_PX: Final = 26.0  # what has not ended runs out beyond the axis, so far at least
_OPEN_SHARE_MAX: Final = 0.3
_FOLD_PX: Final = 26
_APART_PX: Final = 100  # ticks
_WIDTH_MIN: Final = 1.5
_HEIGHT_MIN: Final = 2.0
_LABEL_CELLS_MIN: Final = 7  # less of a name tells nothing


class _Bar(NamedTuple):
    stretch: Stretch
    left: float
    right: float
    row: int


class _Area(NamedTuple):
    """Where the lanes lie, and their axis."""

    at: Axis
    left: float
    right: float  # of the axis; open bars run on to the margin
    width: int


def draw(timeline: Timeline, width: int, top: float) -> tuple[list[str], float]:
    """(the picture's marks from `top` on, where it ends). O(stretches · rows)."""
    area = _area(timeline, width)
    top = y = top + (34 if timeline.folds else 20)
    marks: list[str] = []
    for lane in timeline.lanes:
        drawn, y = _lane(timeline, lane, area, y)
        marks += drawn
    ruler = [*_ticks(timeline, area, top, y), *_folds(timeline, area, top, y)]
    y += 18
    marks += _legend(timeline, y, width)
    y += 18 if width < _NARROW_PX else 0
    for sentence in timeline.left_out:
        y += 18
        marks.append(text(Text(MARGIN_PX, y, f"… {sentence}"), "st-dim"))
    return [*ruler, *marks], y + 16


def _area(timeline: Timeline, width: int) -> _Area:
    cells = max(
        (min(cell_len(printable(lane.name)), _NAME_CELLS) for lane in timeline.lanes), default=0
    )
    left = MARGIN_PX + (cells * CHARACTER_PX * LARGER + 14 if width >= _NARROW_PX else 0)
    beyond = min(max(cells_after(timeline) * CHARACTER_PX, _OPEN_PX), width * _OPEN_SHARE_MAX)
    right = width - MARGIN_PX - beyond
    return _Area(axis(timeline.length, timeline.folds, left, right, _FOLD_PX), left, right, width)


def _lane(timeline: Timeline, lane: Lane, area: _Area, top: float) -> tuple[list[str], float]:
    """(a lane's marks, where the next one begins)."""
    beside = area.width >= _NARROW_PX
    room = int((area.width - 2 * MARGIN_PX) / CHARACTER_PX / LARGER)
    y = top + _BETWEEN_PX / 2 + (0 if beside else 17)
    name = short(printable(lane.name), _NAME_CELLS if beside else room)
    place = Text(MARGIN_PX, y + _HELD_PX / 2 if beside else y - 9, name)
    marks = [titled(printable(lane.name), text(place, "st-name"))]
    n_hidden = lane.n_more
    for waits, height in ((False, _HELD_PX), (True, _WAIT_PX)):
        bars, n = _packed([s for s in lane.stretches if s.waits == waits], area)
        n_hidden += n
        marks += [_bar(timeline, lane, bar, y + bar.row * (height + 2), height) for bar in bars]
        y += (max((bar.row for bar in bars), default=-1) + 1) * (height + 2)
    if n_hidden:
        marks.append(text(Text(area.left, y + 7, f"… {n_hidden:,} more"), "st-dim"))
        y += 16
    y += _BETWEEN_PX / 2
    marks.append(line(MARGIN_PX, y, area.width - MARGIN_PX, y, "st-grid"))
    return marks, y


def _packed(stretches: list[Stretch], area: _Area) -> tuple[list[_Bar], int]:
    """(the bars, none over another, from left to right; how many found no row)."""
    free = [0.0] * _ROWS_MAX
    bars, n_hidden = [], 0
    for stretch in sorted(stretches, key=lambda s: (s.start, not s.stuck, s.who)):
        left = area.at.at(stretch.start)
        end = area.width - MARGIN_PX if stretch.end is None else area.at.at(stretch.end)
        row = next((k for k, until in enumerate(free) if until <= left + 0.5), None)
        if row is None:
            n_hidden += stretch.n
            continue
        free[row] = end
        bars.append(_Bar(stretch, left, max(end, left + _WIDTH_MIN), row))
    return bars, n_hidden


def _bar(timeline: Timeline, lane: Lane, bar: _Bar, y: float, height: float) -> str:
    stretch = bar.stretch
    several = stretch.who == MANY
    who = f"{stretch.n:,}×" if several else printable(timeline.names[stretch.who])
    shape = _shape(bar, y, height, _style(stretch))
    told = doing(timeline, stretch)
    room = int((bar.right - bar.left - 8) / CHARACTER_PX)
    label = ""
    if room >= min(cell_len(who), _LABEL_CELLS_MIN):
        shown = told if cell_len(told) <= room else short(who, room)
        label = text(Text(bar.left + 5, y + height / 2, shown))
    colour = f"st-s{stretch.who % N_SERIES}" if not several else "lk-some"
    return f'<g class="{colour}">{titled(_title(timeline, lane, stretch), shape, label)}</g>'


def _style(stretch: Stretch) -> str:
    if stretch.waits and stretch.n > 1:
        return "lk-many lk-queue"
    if stretch.waits:
        return "lk-wait lk-stuck" if stretch.stuck else "lk-wait"
    return "lk-many" if stretch.who == MANY else "st-bar lk-held"


def _shape(bar: _Bar, y: float, height: float, style: str) -> str:
    """A bar, as high as its share; with a point to the right where it had not ended."""
    if bar.stretch.n > 1:
        part = max(height * bar.stretch.share, _HEIGHT_MIN)
        return box(bar.left, y + height - part, bar.right - bar.left, part, style, 0)
    if bar.stretch.end is not None:
        return box(bar.left, y, bar.right - bar.left, height, style, 2)
    neck = bar.right - 8
    points = [(bar.left, y), (neck, y), (bar.right, y + height / 2), (neck, y + height)]
    return polygon([*points, (bar.left, y + height)], style)


def _title(timeline: Timeline, lane: Lane, stretch: Stretch) -> str:
    """The tooltip: who did what with which lock, and how long."""
    who = "several" if stretch.who == MANY else printable(timeline.names[stretch.who])
    what = printable(lane.name)
    thread, lock = (who, what) if timeline.by == "lock" else (what, who)
    did = "waits for" if stretch.waits else "reads under" if stretch.shared else "holds"
    merged = f", {stretch.n:,} times, {stretch.share:.0%} of the time" if stretch.n > 1 else ""
    lines = [f"{thread} {did} {lock}{merged}"]
    if timeline.timed:
        end = timeline.length if stretch.end is None else stretch.end
        lines.append(f"{duration(end - stretch.start)}, from {duration(stretch.start)} on")
    else:
        last = "" if stretch.end is None else f" to {timeline.start + stretch.end:,}"
        lines.append(f"from event {timeline.start + stretch.start:,}{last}")
    if stretch.end is None:
        lines.append("not ended when the recording did")
    return "\n".join(lines)


def _ticks(timeline: Timeline, area: _Area, top: float, bottom: float) -> Iterator[str]:
    """Round values, and where the axis goes on after a fold; as far as there is room."""
    step = next((s for s in STEPS_NS if s * area.at.scale >= _APART_PX), STEPS_NS[-1])
    base = 0 if timeline.timed else timeline.start
    taken = 0.0
    for piece in area.at.stretches:
        if piece.fold:
            continue
        resumed = [piece.start] if piece.start else []
        first = -(-(piece.start + base) // step) * step - base
        for value in [*resumed, *range(first, piece.end + 1, step)]:
            told = duration(value) if timeline.timed else f"{value + base:,}"
            half = cell_len(told) * CHARACTER_PX / 2
            x = area.at.at(value)
            middle_x = max(x, area.left + half)
            if middle_x - half >= taken:
                taken = middle_x + half + 10
                yield line(x, top - 4, x, bottom, "st-grid")
                yield middle(middle_x, top - 12, told, "st-dim")


def _folds(timeline: Timeline, area: _Area, top: float, bottom: float) -> Iterator[str]:
    """Strips in which nothing happens, and how long they are."""
    taken = 0.0
    for fold in timeline.folds:
        left, right = area.at.at(fold.start), area.at.at(fold.end)
        for x in (left + 3, right - 3):
            yield line(x, top - 2, x, bottom, "st-tear st-far")
        told = f"⋯ {duration(fold.length)}"
        half = cell_len(told) * CHARACTER_PX / 2
        x = min(max((left + right) / 2, taken + half + 8), area.width - MARGIN_PX - half)
        if x - half > taken:
            yield middle(x, top - 26, told, "st-dim")
            taken = x + half


def _legend(timeline: Timeline, y: float, width: int) -> Iterator[str]:
    """The signs that occur."""
    every = [stretch for lane in timeline.lanes for stretch in lane.stretches]
    signs = [("st-bar lk-held", "holds it", any(not s.waits for s in every))]
    signs.append(("lk-wait", "waits for it", any(s.waits and not s.stuck for s in every)))
    signs.append(("lk-wait lk-stuck", "waits forever", any(s.waits and s.stuck for s in every)))
    merged = any(s.n > 1 for s in every)
    signs.append(("lk-many", "many short ones, as high as their share of the time", merged))
    x = float(MARGIN_PX)
    for style, told, occurs in signs:
        if not occurs:
            continue
        length = 30 + cell_len(told) * CHARACTER_PX + 16
        if x + length > width:
            x, y = float(MARGIN_PX), y + 18
        yield f'<g class="st-s0">{box(x, y - 6, 22, 12, style, 2)}</g>'
        yield text(Text(x + 29, y, told), "st-dim")
        x += length
