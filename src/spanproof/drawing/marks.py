"""The signs that pictures of threads are put together from, as markup.

Refuses to know what the signs mean.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final

from rich.cells import cell_len

from spanproof.drawing.characters import short
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text
from spanproof.drawing.spacetime.marks import number, text
from spanproof.findings.printable import escaped

MARGIN_PX: Final = 14
LARGER: Final = 1.09  # letters of names, as to others
PILL_PX: Final = 22
_TIP_PX: Final = 8.0

Point = tuple[float, float]


def box(x: float, y: float, width: float, height: float, style: str, rx: float = 3) -> str:
    place = f'x="{number(x)}" y="{number(y)}" width="{number(width)}" height="{number(height)}"'
    return f'<rect class="{style}" {place} rx="{number(rx)}"/>'


def titled(title: str, *marks: str) -> str:
    """Marks with one tooltip."""
    return f"<g><title>{escaped(title)}</title>{''.join(marks)}</g>"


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
    (x1, y1), (x2, y2) = points[-2:]
    length = math.hypot(x2 - x1, y2 - y1) or 1.0
    dx, dy = (x2 - x1) / length, (y2 - y1) / length
    neck = x2 - dx * _TIP_PX, y2 - dy * _TIP_PX
    wings = [(neck[0] - side * dy * 3.6, neck[1] + side * dx * 3.6) for side in (1, -1)]
    line = "L".join(f"{number(x)} {number(y)}" for x, y in [*points[:-1], neck])
    tip = " ".join(f"{number(x)},{number(y)}" for x, y in ((x2, y2), *wings))
    return (
        f'<path class="lk-way {style}" d="M{line}"/>'
        f'<polygon class="lk-tip {style}" points="{tip}"/>'
    )
