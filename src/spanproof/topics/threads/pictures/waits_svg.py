"""The wait-for graph as SVG: members as cards in a ring, whoever is stuck behind them below.

An arrow leads from who waits to the lock, and from the lock to who has it: to follow them is to
go round the deadlock. Two columns at any width, so that no arrow crosses another.
Refuses to know how it was found out.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.characters import short
from spanproof.drawing.charts.shapes import Point, box, titled
from spanproof.drawing.marks import LARGER, MARGIN_PX, PILL_PX, pill, way
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text
from spanproof.drawing.spacetime.marks import text
from spanproof.findings.printable import printable
from spanproof.topics.threads.pictures.model import Wait, Waiter, WaitGraph
from spanproof.topics.threads.pictures.sentences import held, since, since_short, wanted

_CARD_MAX_PX: Final = 400
_GAP_SHARE: Final = 0.23  # of the width, between the columns: a lock's name stands there
_BETWEEN_PX: Final = 66  # cards of one column
_ROW_PX: Final = 16
_PAD_PX: Final = 11
_LOOP_CELLS: Final = 16
_CHIP_CELLS_MIN: Final = 6
_CHIP_CELLS_MAX: Final = 30


class _Card(NamedTuple):
    x: float
    y: float
    width: float
    height: float
    rows: tuple[tuple[str, str], ...]  # text and its class
    title: str

    @property
    def centre(self) -> float:
        return self.x + self.width / 2

    @property
    def right(self) -> float:
        return self.x + self.width

    @property
    def bottom(self) -> float:
        return self.y + self.height


def draw(graph: WaitGraph, width: int, y: float) -> tuple[list[str], float]:
    """(the picture's marks from `y` on, where it ends). O(threads)."""
    y += 6
    marks: list[str] = []
    if graph.ring:
        cards = _cards(graph, width, y)
        for i, card in enumerate(cards):
            marks += [*_edge(graph, cards, i), _drawn(card, happened=graph.happened)]
        y = max(card.bottom for card in cards) + 18
    rest = [i for i in range(len(graph.waiters)) if i not in graph.ring]
    waiting = [i for i in rest if graph.waiters[i].wait]
    if waiting and graph.ring:
        marks.append(text(Text(MARGIN_PX, y + 8, "stuck behind them"), "st-name"))
        y += 26
    for i in waiting:
        drawn, height = _row(graph, i, width, y)
        marks += drawn
        y += height
    for sentence in graph.left_out:
        marks.append(text(Text(MARGIN_PX, y + 6, f"… {sentence}"), "st-dim"))
        y += 18
    marks += _legend(graph, y + 10)
    return marks, y + 26


def _cards(graph: WaitGraph, width: int, top: float) -> list[_Card]:
    """The ring: its first at the top left, the next beside it, then down and up again."""
    n = len(graph.ring)
    gap = width * _GAP_SHARE
    size = min((width - 2 * MARGIN_PX - gap) / 2, _CARD_MAX_PX)
    room = int((size - 2 * _PAD_PX) / CHARACTER_PX)
    told = [_told(graph.waiters[i], room, happened=graph.happened) for i in graph.ring]
    n_right = (n + 1) // 2 if n > 1 else 0
    places = [(0, 0)] + [(1, row) for row in range(n_right)]
    places += [(0, row) for row in range(n - n_right - 1, 0, -1)]
    heights = [2 * _PAD_PX + _ROW_PX * len(rows) for rows in told]
    tops = [top]
    for row in range(max(n_right, 1)):
        here = [h for h, place in zip(heights, places, strict=True) if place[1] == row]
        tops.append(tops[-1] + max(here) + _BETWEEN_PX)
    return [
        _Card(
            x=MARGIN_PX + column * (size + gap),
            y=tops[row],
            width=size,
            height=tops[row + 1] - tops[row] - _BETWEEN_PX,
            rows=rows,
            title=_title(graph.waiters[i]),
        )
        for i, (column, row), rows in zip(graph.ring, places, told, strict=True)
    ]


def _told(waiter: Waiter, n_cells: int, *, happened: bool) -> tuple[tuple[str, str], ...]:
    """The lines of a card: the name, what it holds, what it waits for; since when and where."""
    rows = [(short(printable(waiter.name), int(n_cells / LARGER)), "st-name")]
    for lock in waiter.holds:
        rows.append((short(held(lock, n_cells), n_cells), ""))
        rows += [(part, "st-dim") for part in since_short(lock.since, n_cells)]
    if waiter.wait:
        does, at = ("waits for", "since ") if happened else ("asks for", "")
        what = wanted(waiter.wait, n_cells - len(does) - 1)
        rows.append((short(f"{does} {what}", n_cells), "st-red"))
        rows += [(part, "st-dim") for part in since_short(waiter.wait.since, n_cells, at)]
    return tuple(rows)


def _title(waiter: Waiter) -> str:
    """The tooltip: everything in full, a line each."""
    lines = [printable(waiter.name)]
    lines += [f"{held(lock)} since {since(lock.since)}" for lock in waiter.holds]
    if waiter.wait:
        lines.append(f"waits for {wanted(waiter.wait)} since {since(waiter.wait.since)}")
    return "\n".join([*lines, *(["has ended"] if waiter.ended else [])])


def _drawn(card: _Card, *, happened: bool) -> str:
    rows = [
        text(Text(card.x + _PAD_PX, card.y + _PAD_PX + _ROW_PX * (k + 0.5), told), style)
        for k, (told, style) in enumerate(card.rows)
    ]
    style = "lk-card lk-in" if happened else "lk-card lk-in lk-may"
    frame_ = box(card.x, card.y, card.width, card.height, style, 6)
    return titled(card.title, frame_, *rows)


def _edge(graph: WaitGraph, cards: list[_Card], i: int) -> Iterator[str]:
    """From a member to the lock it waits for, and on to the member that has it."""
    wait = graph.waiters[graph.ring[i]].wait
    assert wait is not None
    course = _course(cards[i], cards[(i + 1) % len(cards)], n_cards=len(cards))
    name = _wanted(wait)
    shape, half = pill(*course.lock, name, course.n_cells)
    x, y = course.lock

    def beside(point: Point) -> Point:
        """Where the lock's frame is met on the way from or to a point."""
        if point[0] == x:
            return x, y + (PILL_PX / 2 if point[1] > y else -PILL_PX / 2)
        return x + (half if point[0] > x else -half), y

    yield way([*course.before, beside(course.before[-1])], "lk-waits")
    yield way([beside(course.after[0]), *course.after], "lk-holds")
    yield titled(name, shape)


class _Course(NamedTuple):
    """An edge's corners before and after the lock in its middle, and the room for its name."""

    before: list[Point]
    lock: Point
    after: list[Point]
    n_cells: int


def _course(a: _Card, b: _Card, *, n_cards: int) -> _Course:
    if a is b:  # it waits for itself: out at the side and back
        x, high, low = a.right + 80, a.y + a.height * 0.28, a.y + a.height * 0.76
        before, after = [(a.right, low), (x, low)], [(x, high), (a.right, high)]
        return _Course(before, (x, (high + low) / 2), after, _LOOP_CELLS)
    if a.x == b.x:  # up or down a column
        start, end = (a.bottom, b.y) if b.y > a.y else (a.y, b.bottom)
        room = int((a.width - 30) / CHARACTER_PX)
        return _Course([(a.centre, start)], (a.centre, (start + end) / 2), [(a.centre, end)], room)
    start, end = (a.right, b.x) if b.x > a.x else (a.x, b.right)
    share = 0.5 if n_cards > 2 else 0.3 if b.x > a.x else 0.7  # of two, one above the other
    level = a.y + a.height * share
    after = [(end, level)]
    if level > b.bottom:  # the left column is one shorter: up into its last card
        after = [(b.centre, level), (b.centre, b.bottom)]
    room = int((abs(end - start) - 46) / CHARACTER_PX)
    return _Course([(start, level)], ((start + end) / 2, level), after, room)


def _row(graph: WaitGraph, i: int, width: int, y: float) -> tuple[list[str], float]:
    """(one that waits outside the ring: chip, lock, chip, and the details; how high that is)."""
    waiter, wait = graph.waiters[i], graph.waiters[i].wait
    if wait is None:
        return [], 0
    style = "lk-card lk-in" if i in graph.members else "lk-card"
    others = [graph.waiters[k] for k in wait.holders]
    names = [other.name + (" (ended)" if other.ended else "") for other in others]
    names += wait.elsewhere
    more = f" +{len(names) - 1}" if len(names) > 1 else ""
    end = printable(names[0]) + more if names else "no thread left"
    name, n_cells = _wanted(wait), _chip_cells(width)
    chip, x = _chip(MARGIN_PX, y, printable(waiter.name), n_cells, style)
    marks = [chip]
    at = x + 30 + pill(0, 0, name, n_cells)[1]
    shape, half = pill(at, y + 13, name, n_cells)
    marks += [way([(x, y + 13), (at - half, y + 13)], "lk-waits"), titled(name, shape)]
    marks.append(way([(at + half, y + 13), (at + half + 30, y + 13)], "lk-holds"))
    held_by = "lk-card lk-in" if any(k in graph.members for k in wait.holders) else "lk-card"
    chip, x = _chip(at + half + 30, y, end, n_cells, held_by)
    marks.append(chip)
    told = "; ".join([*since_short(wait.since, 99), *map(held, waiter.holds)])
    x += 14
    room = int((width - MARGIN_PX - x) / CHARACTER_PX)
    if cell_len(told) <= room:
        return [titled(_title(waiter), *marks, text(Text(x, y + 13, told), "st-dim"))], 36
    room = int((width - 2 * MARGIN_PX) / CHARACTER_PX)
    marks.append(text(Text(MARGIN_PX, y + 36, short(told, room)), "st-dim"))
    return [titled(_title(waiter), *marks)], 56


def _wanted(wait: Wait) -> str:
    """What stands between the two threads."""
    return "its end" if wait.how == "end" else printable(wait.wanted)


def _chip_cells(width: int) -> int:
    """How much of a name has room where three stand in a row."""
    return int((width - 2 * MARGIN_PX - 120) / 3 / CHARACTER_PX)


def _chip(x: float, y: float, name: str, n_cells: int, style: str) -> tuple[str, float]:
    """(a name in a frame, where that ends)."""
    shown = short(name, min(n_cells, _CHIP_CELLS_MAX))
    length = max(cell_len(shown), _CHIP_CELLS_MIN) * CHARACTER_PX + 16
    return box(x, y, length, 26, style, 5) + text(Text(x + 8, y + 13, shown)), x + length


def _legend(graph: WaitGraph, y: float) -> list[str]:
    x = float(MARGIN_PX)
    marks = []
    asks = "waits for" if graph.happened else "would wait for"
    for style, told in (("lk-waits", asks), ("lk-holds", "held by")):
        marks += [way([(x, y), (x + 24, y)], style), text(Text(x + 30, y, told), "st-dim")]
        x += 30 + cell_len(told) * CHARACTER_PX + 20
    return marks
