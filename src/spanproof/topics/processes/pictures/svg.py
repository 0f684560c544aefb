"""A graph as an SVG document for light and dark pages; each state's term is its tooltip."""

from __future__ import annotations

from itertools import pairwise
from typing import Final

from spanproof.drawing.svg import document
from spanproof.errors import UsageError
from spanproof.findings.printable import escaped, printable
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.pictures.graph import Graph, Node
from spanproof.topics.processes.pictures.layout import Box, laid_out

ARROWS_MAX: Final = 1000
_MARGIN, _TOP, _ROW, _RADIUS, _LOOP, _LETTER = 20, 84, 46, 15, 26, 7.3  # px
# No variables and no dominant-baseline: librsvg, which converts SVG outside browsers, has neither.
_STYLE: Final = """\
svg{font:12px ui-monospace,Menlo,Consolas,monospace}
svg{background:#fff;color:#1a1f26}
text{fill:currentColor}g text{text-anchor:middle}.head{font-weight:600}
g path{fill:none;stroke:#7b8794;marker-end:url(#tip)}.tau path,.cut circle{stroke-dasharray:4 3}
rect,circle{fill:#fff}circle{stroke:currentColor}.dim{opacity:.68}
.first circle{fill:#4a90d955;stroke-width:2}.stuck circle{stroke:#cf2f2a;stroke-width:3}
g:hover path{stroke:#e2a13c;stroke-width:2}
@media(prefers-color-scheme:dark){svg{background:#14181d;color:#e3e7ec}rect,circle{fill:#14181d}}"""
_TIP: Final = (
    '<marker id="tip" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="8" markerHeight="8" '
    'markerUnits="userSpaceOnUse" orient="auto"><path d="M0 0L8 4L0 8z" fill="#7b8794"/></marker>'
)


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
    return document(
        round(max(right, _LETTER * len(graph.title), _LETTER * len(legend))) + 2 * _MARGIN,
        _TOP + _ROW * max(box.row for box in boxes) + _RADIUS + _MARGIN,
        graph.title,
        _STYLE,
        _TIP,
        f'<text class="head" x="{_MARGIN}" y="26">{escaped(graph.title)}</text>',
        f'<text class="dim" x="{_MARGIN}" y="44">{legend}</text>',
        *marks,
    )


def _caption(labels: list[str]) -> str:
    return printable(", ".join("τ" if label == TAU else label for label in labels), 32)


def _width(labels: list[str]) -> float:
    return _LETTER * len(_caption(labels)) + 4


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
    kind, width = ' class="tau"' * (labels == [TAU]), _width(labels)
    return (
        f'<g{kind}><title>{escaped(", ".join(labels))}</title><path d="{path}"/>'
        f'<rect x="{at.real - width / 2:.0f}" y="{at.imag - 8:.0f}" '
        f'width="{width:.0f}" height="16"/>'
        f'<text x="{at.real:.0f}" y="{at.imag + 4:.0f}">{escaped(_caption(labels))}</text></g>'
    )


def _node(node: Node, box: Box, *, first: bool) -> str:
    kinds = "state" + " first" * first + " stuck" * node.stuck + " cut" * node.cut
    return (
        f'<g class="{kinds}" transform="translate({_points(_at(box))})">'
        f'<title>{escaped(node.term or node.name)}</title><circle r="{_RADIUS}"/>'
        f'<text y="4">{node.name}</text></g>'
    )
