"""The look of the experiments' pictures: white paper, large type, colours that all can tell
apart."""

from __future__ import annotations

from typing import Final

from spanproof.drawing.svg import document
from spanproof.findings.printable import escaped

WIDTH, MARGIN = 1280, 40
INK, SOFT, RULE, BAND = "#1f2430", "#5c6675", "#c9ced6", "#f1f3f6"
BLUE, ORANGE, PURPLE, GREEN, RED = "#0072b2", "#d98200", "#7b3fa0", "#00845f", "#c0172c"
_STYLE: Final = (
    "text{font-family:system-ui,'DejaVu Sans',sans-serif}"
    "path{fill:none;stroke-linecap:round;stroke-linejoin:round}"
)


def slide(height: float, title: str, subtitle: str, *marks: str) -> str:
    paper = '<rect width="100%" height="100%" fill="#fff"/>'
    head = text(MARGIN, 52, title, 27, bold=True), text(MARGIN, 80, subtitle, 15, SOFT)
    return document(WIDTH, round(height), title, _STYLE, paper, *head, *marks)


def text(
    x: float,
    y: float,
    said: str,
    size: int = 14,
    colour: str = INK,
    *,
    bold: bool = False,
    anchor: str = "start",
    turn: int = 0,
) -> str:
    more = ' font-weight="bold"' * bold + f' text-anchor="{anchor}"' * (anchor != "start")
    more += f' transform="rotate({turn} {x:.1f} {y:.1f})"' * bool(turn)
    place = f'x="{x:.1f}" y="{y:.1f}"'
    return f'<text {place} font-size="{size}" fill="{colour}"{more}>{escaped(said)}</text>'


def box(x: float, y: float, width: float, height: float, colour: str, radius: int = 0) -> str:
    size = f'width="{width:.1f}" height="{height:.1f}"'
    return f'<rect x="{x:.1f}" y="{y:.1f}" {size} rx="{radius}" fill="{colour}"/>'


def dot(x: float, y: float, radius: float, colour: str) -> str:
    return f'<circle cx="{x:.1f}" cy="{y:.1f}" r="{radius:.1f}" fill="{colour}"/>'


def line(colour: str, width: float, *points: tuple[float, float]) -> str:
    path = "L".join(f"{x:.1f} {y:.1f}" for x, y in points)
    return f'<path d="M{path}" stroke="{colour}" stroke-width="{width}"/>'


def arrow(colour: str, width: float, *points: tuple[float, float], short: float = 0) -> str:
    """It ends `short` before its last point."""
    start, end = (complex(*point) for point in points[-2:])
    along = (end - start) / (abs(end - start) or 1)
    tip = end - short * along
    left, right = (tip - along * (4 + 2 * width) * complex(1, side) for side in (0.45, -0.45))
    head = line(colour, width, *((each.real, each.imag) for each in (left, tip, right)))
    return line(colour, width, *points[:-1], (tip.real, tip.imag)) + head


def titled(title: str, *marks: str) -> str:
    """A browser shows the title when the pointer rests on them."""
    return f"<g><title>{escaped(title)}</title>{''.join(marks)}</g>" if title else "".join(marks)
