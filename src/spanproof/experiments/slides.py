"""Slides for the experiments: charts in large type. Colours are names from the palette."""

from __future__ import annotations

from spanproof.drawing.charts import shapes
from spanproof.drawing.charts.document import chart

WIDTH, MARGIN = 1280, 40


def slide(height: float, title: str, subtitle: str, *marks: str) -> str:
    head = text(MARGIN, 52, title, 27, style="bold"), text(MARGIN, 80, subtitle, 15, "soft")
    font = 'system-ui,"DejaVu Sans",sans-serif'
    return chart(WIDTH, round(height), title, *head, *marks, font=font)


def text(
    x: float,
    y: float,
    label: str,
    size: int,
    colour: str = "ink",
    style: str = "",
    *,
    turn: int = 0,
) -> str:
    rotation = f"rotate({turn} {x:.1f} {y:.1f})" if turn else ""
    style = f"fill-{colour} {style}".strip()
    return shapes.text(x, y, label, style, font_size=size, transform=rotation)


def arrow(colour: str, width: float, *points: shapes.Point, short: float) -> str:
    """It ends `short` before its last point."""
    end = shapes.step_towards(points[-1], points[-2], short)
    neck, tip = shapes.arrowhead(points[-2], end, f"fill-{colour}", 5 + 2 * width)
    return shapes.polyline([*points[:-1], neck], f"stroke-{colour}", width) + tip
