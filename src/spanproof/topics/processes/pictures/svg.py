"""A graph as an SVG document for light and dark pages; each state's term is its tooltip."""

from __future__ import annotations

from itertools import pairwise
from typing import Final

from spanproof.drawing.charts import shapes
from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.shapes import TIP, text, titled
from spanproof.drawing.charts.style import CHARACTER_PX
from spanproof.drawing.layers import Box, Edge, Layout, Route, Size, arrange
from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.pictures.graph import Graph, Node

ARROWS_MAX: Final = 1000
_MARGIN, _RADIUS, _LOOP, _LABEL = 20, 15, 26, 16  # px
_ORIGIN: Final = 8 + 57j  # of the layout, which has margins of its own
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
    layout, routes = _lay_out(graph)
    boxes = layout.boxes
    marks = [
        _arrow(
            labels,
            *(_curve(routes[s, t], boxes[s], boxes[t]) if s != t else _loop(boxes[s], labels)),
        )
        for (s, t), labels in graph.arrows.items()
    ]
    marks += [_node(node, boxes[i], first=not i) for i, node in enumerate(graph.nodes)]
    legend = _describe_marks(graph)
    return chart(
        round(max(layout.width, CHARACTER_PX * max(len(graph.title), len(legend)))) + 2 * _MARGIN,
        round(_ORIGIN.imag + layout.height + _ORIGIN.real),
        graph.title,
        TIP,
        text(_MARGIN, 26, graph.title, "bold"),
        text(_MARGIN, 44, legend, "dim"),
        *marks,
        style=_STYLE,
    )


def _lay_out(graph: Graph) -> tuple[Layout, dict[tuple[int, int], Route]]:
    """States stand in the order of their numbers, so every route leads from the lower number."""
    widths = {ends: _width(labels) for ends, labels in graph.arrows.items()}
    loops = {s: _LOOP + width for (s, t), width in widths.items() if s == t}
    sizes = [Size(2 * _RADIUS, 2 * _RADIUS, loops.get(i, 0)) for i in range(len(graph.nodes))]
    between = sorted(((s, t) for s, t in widths if s != t), key=sorted)
    edges = [Edge(min(ends), max(ends), Size(widths[ends], _LABEL)) for ends in between]
    layout = arrange(sizes, edges)
    return layout, dict(zip(between, layout.routes, strict=True))


def _describe_marks(graph: Graph) -> str:
    meanings = {
        "blue: initial state": True,
        "red: deadlock": any(node.stuck for node in graph.nodes),
        "dashed circle: successors omitted": any(node.cut for node in graph.nodes),
    }
    return " · ".join(meaning for meaning, applies in meanings.items() if applies)


def _caption(labels: list[str]) -> str:
    return printable(", ".join("τ" if label == TAU else label for label in labels), 32)


def _width(labels: list[str]) -> float:
    return CHARACTER_PX * len(_caption(labels)) + 4


def _at(box: Box) -> complex:
    return _ORIGIN + complex(box.x + box.width / 2, box.y + box.height / 2)


def _points(*points: complex) -> str:
    return " ".join(f"{point.real:.0f},{point.imag:.0f}" for point in points)


def _curve(route: Route, source: Box, target: Box) -> tuple[str, complex]:
    """A Catmull–Rom spline through the rows, from rim to rim; and where its label stands."""
    assert route.label
    rims = [_ORIGIN + complex(x, y) for x, y in route.points[1:-1]]  # two in each row
    middles = [(top + bottom) / 2 for top, bottom in zip(rims[::2], rims[1::2], strict=True)]
    points = [_at(source), *(middles if source.y < target.y else middles[::-1]), _at(target)]
    for end, inner in ((0, 1), (-1, -2)):
        points[end] += _RADIUS * (points[inner] - points[end]) / abs(points[inner] - points[end])
    padded = [points[0], *points, points[-1]]
    knots = [(point, (padded[i + 2] - padded[i]) / 6) for i, point in enumerate(points)]
    pieces = ("C" + _points(a + da, b - db, b) for (a, da), (b, db) in pairwise(knots))
    return "M" + _points(points[0]) + "".join(pieces), _at(route.label)


def _loop(box: Box, labels: list[str]) -> tuple[str, complex]:
    rim = _at(box) + _RADIUS - 1
    path = f"M{_points(rim - 6j)}C{_points(rim + 32 - 20j, rim + 32 + 20j, rim + 6j)}"
    return path, rim + _LOOP + _width(labels) / 2


def _arrow(labels: list[str], path: str, at: complex) -> str:
    width, style = _width(labels), "tau" if labels == [TAU] else ""
    ground = shapes.box(at.real - width / 2, at.imag - _LABEL / 2, width, _LABEL, "fill-paper")
    caption = text(at.real, at.imag + 4, _caption(labels), "mid")
    return titled(", ".join(labels), shapes.path(path, "edge"), ground, caption, style=style)


def _node(node: Node, box: Box, *, first: bool) -> str:
    kinds = {"state": True, "first": first, "stuck": node.stuck, "cut": node.cut}
    at, style = _at(box), " ".join(kind for kind, applies in kinds.items() if applies)
    ring = shapes.circle(at.real, at.imag, _RADIUS, "")
    name = text(at.real, at.imag + 4, node.name, "mid")
    return titled(node.term or node.name, ring, name, style=style)
