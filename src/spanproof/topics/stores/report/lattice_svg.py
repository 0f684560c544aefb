"""The lattice with what holds: a box a level, stronger ones above, ✓, ✗ and ? in them.

Decides where the boxes lie. Lines lead from a level to what it implies.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.charts.shapes import box, number, titled
from spanproof.drawing.marks import MARGIN_PX, middle
from spanproof.drawing.spacetime.labels import CHARACTER_PX
from spanproof.findings.printable import printable
from spanproof.topics.stores.report.layers import Layers, layers
from spanproof.topics.stores.report.model import Judged, edges_of, promise
from spanproof.topics.stores.report.sentences import SIGNS, reason

_BOX_PX: Final = 24
_LINE_PX: Final = 14  # more for a second name
_ROW_PX: Final = 62
_GAP_PX: Final = 16
_PAD_PX: Final = 20  # of a box, left and right together
_ROUNDS: Final = 40


def draw(judged: Judged, width: int, top: float) -> tuple[list[str], float]:
    """(the lattice's marks from `top` on, in the middle of the width, smaller where that is little;
    where it ends)."""
    known = tuple(judged.answers)
    pairs = ((edge.stronger, edge.weaker) for edge in edges_of(judged))
    laid = layers(known, tuple(pair for pair in pairs if set(pair) <= set(known)))
    twin = dict(laid.equals)
    boxes = [[_Box.of(name, twin.get(name)) for name in row] for row in laid.rows]
    at = _places(laid, [[box.width for box in row] for row in boxes], width / 2)
    marks = [_edge([(at[i][k], top + i * _ROW_PX) for i, k in way]) for way in laid.ways]
    ends = [width / 2.0]
    for i, row in enumerate(boxes):
        y = top + i * _ROW_PX
        ends += [x + box.width / 2 for box, x in zip(row, at[i], strict=True)]
        marks += [_level(judged, box, x, y) for box, x in zip(row, at[i], strict=True) if box.names]
    last = max((box.height for box in boxes[-1]), default=0.0) if boxes else 0.0
    bottom = top + max(len(boxes) - 1, 0) * _ROW_PX + last
    scale = (width / 2 - MARGIN_PX / 2) / (max(ends) - width / 2 or 1.0)
    if scale >= 1:
        return marks, bottom
    place = f"translate({number(width / 2 * (1 - scale))} {number(top * (1 - scale))})"
    smaller = f'<g transform="{place} scale({scale:.3f})">'
    return [smaller, *marks, "</g>"], top + (bottom - top) * scale


class _Box(NamedTuple):
    """A level, and the one that is the same; without names, a line that passes."""

    names: tuple[str, ...]
    width: float
    height: float

    @classmethod
    def of(cls, name: str, twin: str | None) -> _Box:
        names = (name, twin) if twin else (name,)
        if not name:
            return cls((), 4.0, 0.0)
        width = (max(map(cell_len, names)) + 2) * CHARACTER_PX + _PAD_PX
        return cls(names, width, _BOX_PX + _LINE_PX * (len(names) - 1))


def _level(judged: Judged, level: _Box, x: float, top: float) -> str:
    first, *others = level.names
    answer = judged.answers[first]
    told = [f"{' = '.join(level.names)}: {promise(first, judged)}"]
    told.append(f"{answer.verdict.value}: {printable(answer.algorithm)}")
    told += [reason(judged, first)] if answer.reason else []
    style = f"cs-box cs-{answer.verdict.value}"
    shape = box(x - level.width / 2, top, level.width, level.height, style, 5)
    lines = [f"{SIGNS[answer.verdict]} {first}", *(f"= {name}" for name in others)]
    text = (middle(x, top + _BOX_PX / 2 + i * _LINE_PX, line) for i, line in enumerate(lines))
    return titled("\n".join(told), shape, *text)


def _edge(points: Sequence[tuple[float, float]]) -> str:
    """From below the upper box through the gaps of the rows between to the lower one."""
    path = ""
    for (x, top), (to_x, to_y) in pairwise(points):
        y = top + _BOX_PX
        path += f"V{number(y)}" if path else f"M{number(x)} {number(y)}"
        half = number((y + to_y) / 2)
        path += f"C{number(x)} {half} {number(to_x)} {half} {number(to_x)} {number(to_y)}"
    return f'<path class="cs-edge" d="{path}"/>'


def _places(laid: Layers, widths: Sequence[Sequence[float]], middle_x: float) -> list[list[float]]:
    """The middle of each item: near those that it is joined to, and none over another; of all
    together, `middle_x`."""
    beside: dict[tuple[int, int], list[tuple[int, int]]] = {}
    for way in laid.ways:
        for a, b in pairwise(way):
            beside.setdefault(a, []).append(b)
            beside.setdefault(b, []).append(a)
    at = [_apart([0.0] * len(row), row) for row in widths]
    for _round in range(_ROUNDS):
        for i, row in enumerate(widths):
            wanted = []
            for k in range(len(row)):
                near = [at[a][b] for a, b in beside.get((i, k), ())]
                wanted.append(sum(near) / len(near) if near else at[i][k])
            at[i] = _apart(wanted, row)
    every = [pair for row, of in zip(at, widths, strict=True) for pair in zip(row, of, strict=True)]
    ends = min(x - w / 2 for x, w in every), max(x + w / 2 for x, w in every)
    return [[x + middle_x - sum(ends) / 2 for x in row] for row in at]


def _apart(wanted: Sequence[float], widths: Sequence[float]) -> list[float]:
    """The places nearest to those wanted (least squares) at which the items do not overlap.

    With the least distances taken off, that is isotonic regression: neighbours out of order are
    pooled at their mean (Ayer et al. 1955).
    """
    offsets = [0.0]
    for a, b in pairwise(widths):
        offsets.append(offsets[-1] + (a + b) / 2 + _GAP_PX)
    pools: list[tuple[float, int]] = []
    for want, offset in zip(wanted, offsets, strict=False):
        mean, n = want - offset, 1
        while pools and pools[-1][0] > mean:
            before, m = pools.pop()
            mean, n = (before * m + mean * n) / (m + n), m + n
        pools.append((mean, n))
    spread = [mean for mean, n in pools for _ in range(n)]
    return [mean + offset for mean, offset in zip(spread, offsets, strict=False)]
