"""The signs that a space-time diagram's SVG is put together from, as markup.

Refuses to know traces: what it is given lies somewhere and is called something.
"""

from __future__ import annotations

import math
from typing import Final, NamedTuple

from spanproof.drawing.charts import shapes
from spanproof.drawing.charts.shapes import arrowhead, number, path, titled
from spanproof.drawing.spacetime.labels import Text
from spanproof.drawing.spacetime.layout import Arrow

_TIP_PX: Final = 8.0
_BEND_PX: Final = 16.0


def text(placed: Text, style: str = "") -> str:
    """`placed.y` is the middle of the letters."""
    anchor = "end" if placed.end else ""
    return shapes.text(placed.x, placed.y + 4, placed.text, style, text_anchor=anchor)


class Drawn(NamedTuple):
    """An arrow in two parts, for names stand between them: over the shafts, below the tips."""

    shaft: str
    tip: str


def arrow(laid: Arrow, style: str, title: str = "") -> Drawn:
    """The tip ends exactly where the arrow does; with a title the shaft is a broad target."""
    x1, y1, x2, y2 = laid.x1, laid.y1, laid.x2, laid.y2
    from_x, from_y = ((x1 + x2) / 2, y1 - _BEND_PX) if laid.bent else (x1, y1)
    length = min(_TIP_PX, math.hypot(x2 - from_x, y2 - from_y))
    (neck_x, neck_y), tip = arrowhead((from_x, from_y), (x2, y2), style, length)
    bend = f"Q{number(from_x)} {number(from_y)} " if laid.bent else "L"
    shaft = f"M{number(x1)} {number(y1)}{bend}{number(neck_x)} {number(neck_y)}"
    hit = path(shaft, "st-hit") if title else ""
    return Drawn(titled(title, path(shaft, ""), hit, style=f"st-arrow {style}"), tip)
