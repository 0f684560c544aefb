"""A race as SVG: a line a thread, time downwards, a row an event; between the two accesses a gap
in red where an arrow is missing.

The first thread's words stand left of its line, the last one's right: whatever the width, they
have room. Refuses to know why the events were chosen.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.characters import short
from spanproof.drawing.charts.palette import N_SERIES
from spanproof.drawing.charts.shapes import Point, box, circle, line, titled
from spanproof.drawing.marks import LARGER, MARGIN_PX, middle, way
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text
from spanproof.drawing.spacetime.marks import text
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.topics.threads.pictures.model import Race, Sync
from spanproof.topics.threads.pictures.sentences import since, since_short

_ROW_PX: Final = 26
_ACCESS_PX: Final = 44
_SKIP_PX: Final = 20
_APART_MAX_PX: Final = 240  # lines of threads
_GUTTER_CELLS: Final = 18  # for words beside the outer lines, where the picture is narrow
_HELD_PX: Final = 9
_BORN_PX: Final = 14


class _Layout(NamedTuple):
    x: tuple[float, ...]  # of each thread's line
    y: tuple[float, ...]  # of each row
    skips: tuple[tuple[float, int], ...]  # (where, how many events)
    top: float
    bottom: float


def draw(race: Race, width: int, top: float) -> tuple[list[str], float]:
    """(the picture's marks from `top` on, where it ends). O(rows · edges)."""
    laid = _layout(race, width, top)
    marks = [*_threads(race, laid, width), *_held(race, laid), *_arrows(race, laid)]
    marks += [*_missing(race, laid), '<g class="st-halo">']
    marks += [mark for i in range(len(race.steps)) for mark in _words(race, laid, i, width)]
    marks += ["</g>", *_points(race, laid)]
    y = laid.bottom + 20
    marks += _legend(race, y)
    for sentence in race.left_out:
        y += 18
        marks.append(text(Text(MARGIN_PX, y, f"… {sentence}"), "st-dim"))
    return marks, y + 14


def _layout(race: Race, width: int, top: float) -> _Layout:
    n = len(race.threads)
    gutter = min(_GUTTER_CELLS * CHARACTER_PX, width / 4)
    apart = min((width - 2 * (MARGIN_PX + gutter)) / (n - 1), _APART_MAX_PX)
    left = (width - apart * (n - 1)) / 2
    top += 34
    y, at, skips = [], top + 4, []
    for i, step in enumerate(race.steps):
        if step.skipped and i:
            skips.append((at + _SKIP_PX / 2 - 2, step.skipped))
            at += _SKIP_PX
        y.append(at + _ROW_PX / 2)
        at += _ACCESS_PX if step.accused else _ROW_PX
    return _Layout(tuple(left + apart * i for i in range(n)), tuple(y), tuple(skips), top, at)


def _threads(race: Race, laid: _Layout, width: int) -> Iterator[str]:
    """Their lines, dotted where events are left out, and their names."""
    apart = laid.x[1] - laid.x[0]
    for i, (x, name) in enumerate(zip(laid.x, race.threads, strict=True)):
        from_ = laid.top
        for y, _n in laid.skips:
            yield line(x, from_, x, y - 8, "lk-life")
            yield line(x, y - 8, x, y + 8, "lk-skip")
            from_ = y + 8
        yield line(x, from_, x, laid.bottom, "lk-life")
        outer = i in (0, len(race.threads) - 1)
        room = 2 * min(x - MARGIN_PX, width - x - MARGIN_PX, apart / 2 - 4) - 16
        told = short(printable(name), int(room / CHARACTER_PX / LARGER))
        half = cell_len(told) * CHARACTER_PX * LARGER / 2 + 8
        style = "lk-card lk-in" if outer else "lk-card"
        frame_ = box(x - half, laid.top - 26, 2 * half, 24, style, 5)
        label = Text(x - half + 8, laid.top - 14, told)
        yield titled(printable(name), frame_, text(label, "st-name"))
    for y, n in laid.skips:
        told = f"⋯ {plural(n, 'event')}"
        yield text(Text(laid.x[0] - 14, y, told, end=True), "st-dim")


def _held(race: Race, laid: _Layout) -> Iterator[str]:
    """Bars on the lines: a lock was held. Several lie side by side."""
    colour = {lock: i for i, lock in enumerate(sorted({h.lock for h in race.holdings}))}
    for holding in race.holdings:
        inner = sum(
            other.thread == holding.thread and other.first < holding.first
            for other in race.holdings
        )
        way_ = -1 if holding.thread == 0 else 1
        x = laid.x[holding.thread] - _HELD_PX / 2 + way_ * inner * (_HELD_PX - 3)
        end = laid.y[holding.last] if holding.last < len(laid.y) else laid.bottom
        start = laid.y[holding.first]
        bar = box(x, start, _HELD_PX, end - start, "st-bar lk-held", 2)
        title = f"{printable(race.threads[holding.thread])} holds {printable(holding.lock)}"
        yield f'<g class="st-s{colour[holding.lock] * 2 % N_SERIES}">{titled(title, bar)}</g>'


def _arrows(race: Race, laid: _Layout) -> Iterator[str]:
    """What did order the threads; over threads that are not drawn, told so."""
    for edge in race.edges:
        (x1, y1), (x2, y2) = _ends(race, laid, edge)
        side = 6 if x2 > x1 else -6
        near = side if edge.effect is not None else side / 6  # no point is there, only the line
        ends = [(x1 + side, y1), (x2 - near, y2)]
        yield way(ends, "lk-soft" if race.ordered else "lk-holds")
        if edge.n_between:
            told = f"via {plural(edge.n_between, 'more thread')}"
            yield f'<g class="st-halo">{middle((x1 + x2) / 2, (y1 + y2) / 2, told, "st-dim")}</g>'


def _ends(race: Race, laid: _Layout, edge: Sync) -> tuple[Point, Point]:
    """From point to point; a thread that is started begins a little below."""
    y = laid.y[edge.cause]
    below = y + _BORN_PX if edge.effect is None else laid.y[edge.effect]
    return (laid.x[race.steps[edge.cause].thread], y), (laid.x[edge.thread], below)


def _missing(race: Race, laid: _Layout) -> Iterator[str]:
    """The gap where an arrow would have to be."""
    first, second = race.pair
    x1, x2 = (laid.x[race.steps[i].thread] for i in race.pair)
    y1, y2 = laid.y[first], laid.y[second]
    yield line(x1, y1, x2, y2, "lk-none")
    told = "may meet" if race.ordered else "nothing orders them"
    if cell_len(told) * CHARACTER_PX > laid.x[1] - laid.x[0] - 8:
        told = "no order"
    shares = (0.5, 0.62, 0.38) if len(race.threads) == 2 else (0.25, 0.75, 0.3, 0.7)
    places = [(x1 + (x2 - x1) * share, y1 + (y2 - y1) * share) for share in shares]
    x, y = max(places, key=lambda place: min(_clear(race, laid, *place), 14))
    yield f'<g class="st-halo">{middle(x, y, told, "st-red")}</g>'


def _clear(race: Race, laid: _Layout, x: float, y: float) -> float:
    """How far above or below (x, y) the nearest arrow or word passes."""
    found = [abs(at - y) for at, step in zip(laid.y, race.steps, strict=True)
             if 0 < step.thread < len(race.threads) - 1]  # fmt: skip
    for edge in race.edges:
        (x1, y1), (x2, y2) = _ends(race, laid, edge)
        if min(x1, x2) < x < max(x1, x2):
            found.append(abs(y1 + (y2 - y1) * (x - x1) / (x2 - x1) - y))
    return min(found, default=99)


def _words(race: Race, laid: _Layout, i: int, width: int) -> Iterator[str]:
    """What the event did, beside its point on the side where no arrow is; where, if accused."""
    step, n = race.steps[i], len(race.threads)
    x, y = laid.x[step.thread], laid.y[i]
    outer = step.thread in (0, n - 1)
    left = step.thread == 0 or (not outer and _leaves_right(race, i))
    apart = width if outer else laid.x[1] - laid.x[0]
    room = int((min(x if left else width - x, apart) - 14 - 8) / CHARACTER_PX)
    place = x - 14 if left else x + 14
    told = printable(step.told)
    if step.accused and cell_len(told) > room:
        told = told.partition(" ")[0]  # the heading names the location
    style = "st-red" if step.accused else ""
    yield text(Text(place, y, short(told, room), end=left), style)
    if step.accused:
        where = since_short(step.at, room, "")[-1]  # the place, if one line has no room for both
        yield text(Text(place, y + 15, where, end=left), "st-dim")


def _leaves_right(race: Race, i: int) -> bool:
    """Is there an arrow at the right of this row's point?"""
    others = [edge.thread for edge in race.edges if edge.cause == i]
    others += [race.steps[edge.cause].thread for edge in race.edges if edge.effect == i]
    return any(other > race.steps[i].thread for other in others)


def _points(race: Race, laid: _Layout) -> Iterator[str]:
    for step, y in zip(race.steps, laid.y, strict=True):
        style, radius = ("lk-access", 7) if step.accused else ("lk-event", 3.6)
        title = f"{printable(race.threads[step.thread])} {printable(step.told)}\n{since(step.at)}"
        yield titled(title, circle(laid.x[step.thread], y, radius, style))


def _legend(race: Race, y: float) -> list[str]:
    """The signs that occur."""
    x = float(MARGIN_PX)
    marks = []
    if race.edges:
        arrow = way([(x, y), (x + 22, y)], "lk-soft" if race.ordered else "lk-holds")
        marks += [arrow, text(Text(x + 28, y, "comes before"), "st-dim")]
        x += 28 + 12 * CHARACTER_PX + 20
    if race.holdings:
        bar = box(x, y - 8, _HELD_PX, 16, "st-bar lk-held", 2)
        marks += [f'<g class="st-s0">{bar}</g>', text(Text(x + 16, y, "holds a lock"), "st-dim")]
    return marks
