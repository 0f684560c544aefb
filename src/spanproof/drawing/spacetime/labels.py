"""Which texts find room in a space-time diagram, and how much of them: none covers another.

Refuses to know what else lies there, and fonts but for the width of a character.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Final, NamedTuple

from rich.cells import cell_len, set_cell_size

from spanproof.drawing.spacetime.model import Stay
from spanproof.findings.durations import duration
from spanproof.findings.printable import printable

CHARACTER_PX: Final = 6.7  # the widest of the usual monospaced fonts at 11 px
_FLAT: Final = 0.25  # the slope below which an arrow is nearly a line of text
_SHORTEST: Final = 5  # cells: less of a name tells nothing


class Text(NamedTuple):
    x: float
    y: float  # of its middle
    text: str
    end: bool = False  # x is its end

    @property
    def span(self) -> tuple[float, float]:
        length = cell_len(self.text) * CHARACTER_PX
        return (self.x - length, self.x) if self.end else (self.x, self.x + length)


class Texts:
    """The texts that were placed: each asks whether it covers another."""

    def __init__(self, left: float, right: float) -> None:
        self.left, self.right = left, right
        self._by_row: dict[int, list[tuple[float, float, float]]] = defaultdict(list)

    def add(self, text: Text) -> None:
        x1, x2 = text.span
        for row in (int(text.y // 16), int(text.y // 16) + 1):
            self._by_row[row].append((x1, x2, text.y))

    def free(self, text: Text) -> bool:
        x1, x2 = text.span
        near = self._by_row[int(text.y // 16)] + self._by_row[int(text.y // 16) + 1]
        return (
            self.left <= x1
            and x2 <= self.right
            and not any(a < x2 + 4 and x1 < b + 4 and abs(y - text.y) < 13 for a, b, y in near)
        )


def fitted(text: str, n_cells: int) -> str:
    """The text, cut with "…" where it is longer."""
    if cell_len(text) <= n_cells:
        return text
    return set_cell_size(text, max(n_cells - 1, 0)).rstrip() + "…"


def name_of(stay: Stay) -> str:
    return ("! " if stay.error else "") + (printable(stay.span.name) or "(no name)")


def named(stay: Stay, y: float, rooms: list[tuple[float, float]]) -> Text | None:
    """Name and duration in the first room that holds them; the name; what fits of it."""
    name = name_of(stay)
    timed = stay.span.duration_ns is not None and not stay.instant
    told = f"  {duration(stay.span.duration_ns or 0)}" if timed else ""
    cells = [(int((b - a) / CHARACTER_PX), a) for a, b in rooms]
    for text in dict.fromkeys((name + told, name)):
        for room, x in cells:
            if cell_len(text) <= room:
                return Text(x, y, text)
    room, x = max(cells, default=(0, 0.0))
    return Text(x, y, fitted(name, room)) if room >= _SHORTEST else None


def beside(
    line: tuple[float, float, float, float], rows: list[float], text: str, texts: Texts
) -> Text | None:
    """The text beside an arrow, where it crosses from one process to another if it does."""
    x1, y1, x2, y2 = line
    half = cell_len(text) * CHARACTER_PX / 2
    rise = abs(y2 - y1) / max(abs(x2 - x1), 1.0)
    shares = [(y - y1) / (y2 - y1) for y in rows] + [0.5, 0.3, 0.7]
    for share in shares:
        x, y = x1 + share * (x2 - x1), y1 + share * (y2 - y1)
        places = [Text(x + 8, y, text), Text(x - 8, y, text, end=True)]
        if rise < _FLAT:  # it would be struck through: above or below
            away = 8 + rise * half
            places = [Text(x - half, y - away, text), Text(x - half, y + away, text)]
        for place in places:
            if texts.free(place):
                texts.add(place)
                return place
    return None
