"""Pictures of threads as one SVG, below each other.

Self-contained: no script, no font, no link, and no ids that several pictures on one page would
share. Light or dark as the reader has it, with tooltips. What a picture shows is drawn by the
file of its kind.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from spanproof.drawing.charts.document import diagram_frame
from spanproof.drawing.marks import MARGIN_PX
from spanproof.drawing.spacetime.labels import CHARACTER_PX, Text, fitted
from spanproof.drawing.spacetime.marks import text
from spanproof.topics.threads.pictures import race_svg as race
from spanproof.topics.threads.pictures import timeline_svg as timeline
from spanproof.topics.threads.pictures import waits_svg as waits
from spanproof.topics.threads.pictures.model import Picture, Race, Timeline, WaitGraph
from spanproof.topics.threads.pictures.sentences import heading
from spanproof.topics.threads.pictures.style import BOTH

WIDTH_PX: Final = 1200
WIDTH_MIN_PX: Final = 320
_HEAD_PX: Final = 46
_BETWEEN_PX: Final = 14


def svg(pictures: Sequence[Picture], *, width: int = WIDTH_PX, standalone: bool = True) -> str:
    """The pictures, `width` pixels wide and as high as they need.

    Without `standalone`, an element of a page that has `BOTH` styles in its own and says above
    it what `heading` does. O(what is in the pictures).
    """
    width = max(width, WIDTH_MIN_PX)
    headings = [heading(picture) for picture in pictures]
    marks: list[str] = []
    y = 0.0
    for picture, (title, about) in zip(pictures, headings, strict=True):
        if standalone:
            marks += _head(title, about, width, y)
        drawn, end = _drawn(picture, width, y + (_HEAD_PX if standalone else 4))
        marks += drawn
        y = end + _BETWEEN_PX
    name = "; ".join(title for title, _about in headings)
    about = ". ".join(f"{title}: {about}" for title, about in headings)
    height, style = max(y - _BETWEEN_PX, 1), BOTH if standalone else ""
    return diagram_frame(width, height, name, *marks, style=style, description=about)


def _head(title: str, about: str, width: int, y: float) -> list[str]:
    room = (width - 2 * MARGIN_PX) / CHARACTER_PX
    larger = 14 / 11  # the title's letters
    return [
        text(Text(MARGIN_PX, y + 18, fitted(title, int(room / larger))), "st-head"),
        text(Text(MARGIN_PX, y + 36, fitted(about, int(room))), "st-dim"),
    ]


def _drawn(picture: Picture, width: int, top: float) -> tuple[list[str], float]:
    match picture:
        case WaitGraph():
            return waits.draw(picture, width, top)
        case Timeline():
            return timeline.draw(picture, width, top)
        case Race():
            return race.draw(picture, width, top)
