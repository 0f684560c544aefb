"""The signs that a space-time diagram's SVG is put together from, as markup.

Refuses to know traces: what it is given lies somewhere and is called something.
"""

from __future__ import annotations

import math
from typing import Final, NamedTuple

from spanproof.drawing.spacetime.labels import Text
from spanproof.drawing.spacetime.layout import Arrow
from spanproof.findings.printable import escaped

_TIP_PX: Final = 8.0
_BEND_PX: Final = 16.0


def number(value: float) -> str:
    """At most two decimals: the same bytes wherever the picture is drawn."""
    told = f"{value:.2f}".rstrip("0").rstrip(".")
    return "0" if told in ("", "-0") else told


def text(placed: Text, style: str = "") -> str:
    """`placed.y` is the middle of the letters."""
    kind = f' class="{style}"' if style else ""
    anchor = ' text-anchor="end"' if placed.end else ""
    place = f'x="{number(placed.x)}" y="{number(placed.y + 4)}"'
    return f"<text{kind} {place}{anchor}>{escaped(placed.text)}</text>"


def line(x1: float, y1: float, x2: float, y2: float, style: str) -> str:
    ends = zip(("x1", "y1", "x2", "y2"), (x1, y1, x2, y2), strict=True)
    return f'<line class="{style}" ' + " ".join(f'{k}="{number(v)}"' for k, v in ends) + "/>"


class Drawn(NamedTuple):
    """An arrow in two parts, for names stand between them: over the shafts, below the tips."""

    shaft: str
    tip: str


def arrow(laid: Arrow, style: str, title: str = "") -> Drawn:
    """The tip ends exactly where the arrow does; with a title the shaft is a broad target."""
    x1, y1, x2, y2 = laid.x1, laid.y1, laid.x2, laid.y2
    from_x, from_y = ((x1 + x2) / 2, y1 - _BEND_PX) if laid.bent else (x1, y1)
    length = math.hypot(x2 - from_x, y2 - from_y) or 1.0
    dx, dy = (x2 - from_x) / length, (y2 - from_y) / length
    tip = min(_TIP_PX, length)
    neck_x, neck_y = x2 - dx * tip, y2 - dy * tip
    bend = f"Q{number(from_x)} {number(from_y)} " if laid.bent else "L"
    shaft = f"M{number(x1)} {number(y1)}{bend}{number(neck_x)} {number(neck_y)}"
    wings = [(neck_x - side * dy * tip * 0.42, neck_y + side * dx * tip * 0.42) for side in (1, -1)]
    points = " ".join(f"{number(x)},{number(y)}" for x, y in ((x2, y2), *wings))
    told = f"<title>{escaped(title)}</title>" if title else ""
    hit = f'<path class="st-hit" d="{shaft}"/>' if title else ""
    return Drawn(
        f'<g class="st-arrow {style}">{told}<path d="{shaft}"/>{hit}</g>',
        f'<polygon class="{style}" points="{points}"/>',
    )
