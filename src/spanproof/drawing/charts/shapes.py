"""SVG elements as markup. Lengths are in pixels, `style` is a list of classes, text is escaped."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import Final

from rich.cells import cell_len

from spanproof.drawing.charts.style import CHARACTER_PX
from spanproof.findings.printable import escaped

Point = tuple[float, float]

TIP: Final = (
    '<marker id="tip" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="8" markerHeight="8" '
    'markerUnits="userSpaceOnUse" orient="auto"><path class="fill-soft" d="M0 0L8 4L0 8z"/>'
    "</marker>"
)
"""The arrowhead of curves that have `marker-end:url(#tip)`."""


def number(value: float) -> str:
    """At most two decimals: the same bytes wherever the picture is drawn."""
    digits = f"{value:.2f}".rstrip("0").rstrip(".")
    return "0" if digits == "-0" else digits


def element(tag: str, style: str = "", markup: str = "", /, **attributes: float | str) -> str:
    """Write `font-size` as `font_size`. Empty attributes are left out."""
    opening = tag + "".join(
        f' {name.replace("_", "-")}="{escaped(value) if isinstance(value, str) else number(value)}"'
        for name, value in ({"class": style} | attributes).items()
        if value != ""
    )
    return f"<{opening}>{markup}</{tag}>" if markup else f"<{opening}/>"


def text(x: float, y: float, content: str, style: str = "", **attributes: float | str) -> str:
    """`y` is the baseline."""
    return element("text", style, escaped(content), x=x, y=y, **attributes)


def line(x1: float, y1: float, x2: float, y2: float, style: str) -> str:
    return element("line", style, x1=x1, y1=y1, x2=x2, y2=y2)


def box(x: float, y: float, width: float, height: float, style: str, rx: float = 3) -> str:
    return element("rect", style, x=x, y=y, width=width, height=height, rx=rx or "")


def circle(x: float, y: float, radius: float, style: str, title: str = "") -> str:
    return element("circle", style, _tooltip(title), cx=x, cy=y, r=radius)


def path(commands: str, style: str) -> str:
    return element("path", style, d=commands)


def polyline(points: Iterable[Point], style: str, width: float = 1) -> str:
    return element("polyline", style, points=_join(points), stroke_width=width)


def polygon(points: Iterable[Point], style: str) -> str:
    return element("polygon", style, points=_join(points))


def step_towards(start: Point, goal: Point, length: float) -> Point:
    share = length / (math.dist(start, goal) or 1)
    return start[0] + share * (goal[0] - start[0]), start[1] + share * (goal[1] - start[1])


def arrowhead(start: Point, end: Point, style: str, length: float = 8) -> tuple[Point, str]:
    """Where the shaft from `start` stops, and a triangle whose tip is exactly at `end`."""
    x, y = step_towards(end, start, length)
    wings = [(x - side * (end[1] - y), y + side * (end[0] - x)) for side in (0.42, -0.42)]
    return (x, y), polygon([end, *wings], style)


def titled(title: str, *marks: str, style: str = "") -> str:
    """Marks with one tooltip."""
    return element("g", style, _tooltip(title) + "".join(marks))


def translate(x: float, y: float, *marks: str) -> str:
    return element("g", "", "\n".join(marks), transform=f"translate({number(x)} {number(y)})")


def legend(
    entries: Iterable[tuple[str, str]], left: float, right: float, y: float
) -> tuple[list[str], float]:
    """A square for each (name, style), in as many rows as they need; and the last baseline."""
    marks, x = [], left
    for name, style in entries:
        width = 32 + cell_len(name) * CHARACTER_PX
        if x > left and x + width > right:
            x, y = left, y + 20
        marks.append(box(x, y - 10, 12, 12, style, 2) + text(x + 17, y, name))
        x += width
    return marks, y


def _tooltip(title: str) -> str:
    return f"<title>{escaped(title)}</title>" if title else ""


def _join(points: Iterable[Point]) -> str:
    return " ".join(f"{number(x)},{number(y)}" for x, y in points)
