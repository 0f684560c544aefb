"""The signs that pictures of threads are put together from, as markup.

Refuses to know what the signs mean.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from rich.cells import cell_len

from spanproof.drawing.characters import short
from spanproof.drawing.charts.shapes import (
    Point,
    arrowhead,
    box,
    number,
    path,
)
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text
from spanproof.drawing.spacetime.marks import text

MARGIN_PX: Final = 14
LARGER: Final = 1.09  # letters of names, as to others
PILL_PX: Final = 22


def middle(x: float, y: float, told: str, style: str = "") -> str:
    """Text around its middle."""
    return text(Text(x - cell_len(told) * CHARACTER_PX / 2, y, told), style)


def pill(x: float, y: float, told: str, n_cells: int) -> tuple[str, float]:
    """(a name in a rounded frame around (x, y), half the frame's width)."""
    shown = short(told, n_cells)
    half = cell_len(shown) * CHARACTER_PX / 2 + 9
    return box(x - half, y - PILL_PX / 2, 2 * half, PILL_PX, "lk-pill", PILL_PX / 2) + middle(
        x, y, shown
    ), half


def way(points: Sequence[Point], style: str) -> str:
    """An arrow along the points; its tip ends exactly at the last one."""
    neck, tip = arrowhead(points[-2], points[-1], f"lk-tip {style}")
    shaft = "L".join(f"{number(x)} {number(y)}" for x, y in [*points[:-1], neck])
    return path(f"M{shaft}", f"lk-way {style}") + tip
