"""A graph as an SVG document for light and dark pages; each state's term is its tooltip."""

from __future__ import annotations

from itertools import pairwise
from typing import Final

from spanproof.drawing.charts import shapes
from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.shapes import TIP, text, titled
from spanproof.drawing.charts.style import CHARACTER_PX
from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.pictures.graph import Graph, Node
from spanproof.topics.processes.pictures.layout import Box, laid_out

ARROWS_MAX: Final = 1000
_MARGIN, _TOP, _ROW, _RADIUS, _LOOP = 20, 84, 46, 15, 26  # px
_STYLE: Final = """\
.edge{fill:none;stroke:var(--soft);marker-end:url(#tip)}.tau path,.cut circle{stroke-dasharray:4 3}
.state circle{fill:var(--paper);stroke:var(--ink)}g:hover .edge{stroke:var(--c1);stroke-width:2}
.first circle{fill:var(--c0-soft);stroke-width:2}.stuck circle{stroke:var(--red);stroke-width:3}
"""


def as_svg(graph: Graph) -> str:
    """Raises UsageError for a graph that nobody could read."""
    if len(graph.arrows) > ARROWS_MAX:
        raise UsageError(
            f"{len(graph.arrows):,} arrows are too many for SVG, whose limit is {ARROWS_MAX:,}",
            "draw fewer states with `lts draw --states N`, or write DOT for Graphviz: -o FILE.dot",
        )
    room = {ends: _width(labels) for ends, labels in graph.arrows.items()}
    widths = [2 * (_RADIUS + _LOOP + room.pop((i, i), -_LOOP + 6)) for i in range(len(graph.nodes))]
    boxes, ways = laid_out(widths, room)
    marks = [
        _arrow(labels, *(_curve(ways[s, t]) if s != t else _loop(boxes[s], labels)))
        for (s, t), labels in graph.arrows.items()
    ]
    marks += [_node(node, boxes[i], first=not i) for i, node in enumerate(graph.nodes)]
    legend = "blue: initial state" + " · red: deadlock" * any(node.stuck for node in graph.nodes)
    legend += " · dashed circle: successors omitted" * any(node.cut for node in graph.nodes)
    right = max(box.x + box.width / 2 for way in (boxes, *ways.values()) for box in way)
    return chart(
        round(max(right, CHARACTER_PX * max(len(graph.title), len(legend)))) + 2 * _MARGIN,
        _TOP + _ROW * max(box.row for box in boxes) + _RADIUS + _MARGIN,
        graph.title,
        TIP,
        text(_MARGIN, 26, graph.title, "bold"),
        text(_MARGIN, 44, legend, "dim"),
        *marks,
        style=_STYLE,
    )


def _caption(labels: list[str]) -> str:
    return printable(", ".join("τ" if label == TAU else label for label in labels), 32)


def _width(labels: list[str]) -> float:
    return CHARACTER_PX * len(_caption(labels)) + 4


def _at(box: Box) -> complex:
    return complex(_MARGIN + box.x, _TOP + _ROW * box.row)


def _points(*points: complex) -> str:
    return " ".join(f"{point.real:.0f},{point.imag:.0f}" for point in points)


def _curve(way: list[Box]) -> tuple[str, complex]:
    """A Catmull–Rom spline through the boxes, from rim to rim; and where its label stands."""
    points = list(map(_at, way))
    for end, inner in ((0, 1), (-1, -2)):
        points[end] += _RADIUS * (points[inner] - points[end]) / abs(points[inner] - points[end])
    padded = [points[0], *points, points[-1]]
    knots = [(point, (padded[i + 2] - padded[i]) / 6) for i, point in enumerate(points)]
    pieces = ("C" + _points(a + da, b - db, b) for (a, da), (b, db) in pairwise(knots))
    return "M" + _points(points[0]) + "".join(pieces), points[1]


def _loop(box: Box, labels: list[str]) -> tuple[str, complex]:
    rim = _at(box) + _RADIUS - 1
    path = f"M{_points(rim - 6j)}C{_points(rim + 32 - 20j, rim + 32 + 20j, rim + 6j)}"
    return path, rim + _LOOP + _width(labels) / 2


def _arrow(labels: list[str], path: str, at: complex) -> str:
    width, style = _width(labels), "tau" if labels == [TAU] else ""
    ground = shapes.box(at.real - width / 2, at.imag - 8, width, 16, "fill-paper")
    caption = text(at.real, at.imag + 4, _caption(labels), "mid")
    return titled(", ".join(labels), shapes.path(path, "edge"), ground, caption, style=style)


def _node(node: Node, box: Box, *, first: bool) -> str:
    kinds = {"state": True, "first": first, "stuck": node.stuck, "cut": node.cut}
    at, style = _at(box), " ".join(kind for kind, applies in kinds.items() if applies)
    ring = shapes.circle(at.real, at.imag, _RADIUS, "")
    name = text(at.real, at.imag + 4, node.name, "mid")
    return titled(node.term or node.name, ring, name, style=style)
