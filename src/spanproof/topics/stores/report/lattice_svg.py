"""The lattice with what holds: a box a level, stronger ones above, ✓, ✗ and ? in them.

Lines lead from a level to what it implies.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache, partial
from itertools import pairwise
from typing import Final

from rich.cells import cell_len

from spanproof.drawing.charts.shapes import box, number, titled
from spanproof.drawing.layers import Box, Edge, Layout, Size, arrange
from spanproof.drawing.marks import middle
from spanproof.drawing.spacetime.labels import CHARACTER_PX
from spanproof.findings.printable import printable
from spanproof.topics.stores.report.model import Judged, edges_of, promise
from spanproof.topics.stores.report.sentences import SIGNS, reason

_BOX_PX: Final = 24
_LINE_PX: Final = 14  # more for a second name
_PAD_PX: Final = 20  # of a box, left and right together


def draw(judged: Judged, width: int, top: float) -> tuple[list[str], float]:
    """(the lattice's marks from `top` on, in the middle of the width, smaller where that is little;
    where it ends)."""
    implied = tuple((edge.stronger, edge.weaker) for edge in edges_of(judged))
    levels, layout = lay_out(tuple(judged.answers), implied)
    marks = [_edge(route.points) for route in layout.routes]
    marks += map(partial(_level, judged), levels, layout.boxes)
    scale = min(width / layout.width, 1)
    place = f"translate({number((width - scale * layout.width) / 2)} {number(top)})"
    group = f'<g transform="{place} scale({scale:.3f})">'
    return [group, *marks, "</g>"], top + layout.height * scale


@lru_cache(maxsize=32)  # a page draws each lattice in several widths
def lay_out(
    names: tuple[str, ...], implied: tuple[tuple[str, str], ...]
) -> tuple[list[list[str]], Layout]:
    """Return the names in each box, and the layout. Levels that imply each other share a box."""
    known = {(a, b) for a, b in implied if a in names and b in names}
    first = {b: a for a, b in known if (b, a) in known and (len(a), a) < (len(b), b)}
    levels = [[a, *(b for b in names if first.get(b) == a)] for a in names if a not in first]
    place = {name: i for i, level in enumerate(levels) for name in level}
    pairs = {(place[a], place[b]) for a, b in known if place[a] != place[b]}
    sizes = [
        Size(
            (max(map(cell_len, level)) + 2) * CHARACTER_PX + _PAD_PX,
            _BOX_PX + _LINE_PX * (len(level) - 1),
        )
        for level in levels
    ]
    lines = [Edge(a, b) for a, b in sorted(_drop_implied(pairs))]
    # A level without lines would look strong in the first row. An unseen line moves it down.
    alone = sorted(set(place.values()).difference(*pairs))
    unseen = [Edge(last.source, level) for last in lines[-1:] for level in alone]
    layout = arrange(sizes, lines + unseen)
    return levels, layout._replace(routes=layout.routes[: len(lines)])


def _drop_implied(pairs: set[tuple[int, int]]) -> set[tuple[int, int]]:
    """Return the edges whose ends no longer way joins. They have no cycle."""
    direct, ways = set(pairs), pairs
    while ways := {(a, d) for a, b in ways for c, d in pairs if b == c}:
        direct -= ways
    return direct


def _level(judged: Judged, names: Sequence[str], at: Box) -> str:
    first, *others = names
    answer = judged.answers[first]
    told = [f"{' = '.join(names)}: {promise(first, judged)}"]
    told.append(f"{answer.verdict.value}: {printable(answer.algorithm)}")
    told += [reason(judged, first)] if answer.reason else []
    style = f"cs-box cs-{answer.verdict.value}"
    shape = box(at.x, at.y, at.width, at.height, style, 5)
    lines = [f"{SIGNS[answer.verdict]} {first}", *(f"= {name}" for name in others)]
    x, y = at.x + at.width / 2, at.y + (at.height - _LINE_PX * len(others)) / 2
    text = (middle(x, y + i * _LINE_PX, line) for i, line in enumerate(lines))
    return titled("\n".join(told), shape, *text)


def _edge(points: Sequence[tuple[float, float]]) -> str:
    """From below the upper box through the gaps of the rows between to the lower one."""
    path = f"M{number(points[0][0])} {number(points[0][1])}"
    for (x, y), (to_x, to_y) in pairwise(points):
        half = number((y + to_y) / 2)
        path += f"C{number(x)} {half} {number(to_x)} {half} {number(to_x)} {number(to_y)}"
    return f'<path class="cs-edge" d="{path}"/>'
