"""Lays out a small directed graph in layers, after Sugiyama, Tagawa and Toda (1981).

Boxes and labels stand in rows, and an edge has a slot of its own in every row that it passes. So
nothing overlaps, and no edge runs behind a box or a label. It knows sizes, not services.
A layout from left to right is one from top to bottom, mirrored at the diagonal.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import combinations, pairwise
from statistics import fmean
from typing import Final, NamedTuple

_MARGIN_PX: Final = 12
_SPACE_PX: Final = 14  # between neighbours in a row
_ROW_GAP_PX: Final = 44
_LABEL_GAP_PX: Final = 20  # from a label to the box that its edge ends at
_STRETCH_MAX_PX: Final = 56  # of a gap between rows
_PORT_PX: Final = 12  # between edges that meet one box
_SWEEPS: Final = 8


class Size(NamedTuple):
    """The room for a box or a label. `aside` stays free after it in its row."""

    width: float
    height: float
    aside: float = 0

    def mirror(self) -> Size:
        return Size(self.height, self.width, self.aside)


class Edge(NamedTuple):
    """An edge between two different boxes, by their indexes."""

    source: int
    target: int
    label: Size | None = None


class Box(NamedTuple):
    """A rectangle by its upper left corner."""

    x: float
    y: float
    width: float
    height: float

    def mirror(self) -> Box:
        return Box(self.y, self.x, self.height, self.width)


class Route(NamedTuple):
    """The points of an edge from its source to its target, and the place of its label."""

    points: list[tuple[float, float]]
    label: Box | None


class Layout(NamedTuple):
    """Boxes and routes, in the order in which they were given."""

    width: float
    height: float
    boxes: list[Box]
    routes: list[Route]


@dataclass(eq=False)
class _Slot:
    """A box, a label, or the place where an edge passes a row. `x` is its centre."""

    size: Size
    row: int
    x: float = 0
    y: float = 0
    above: list[_Slot] = field(default_factory=list)
    below: list[_Slot] = field(default_factory=list)

    def box(self) -> Box:
        width, height, _ = self.size
        return Box(round(self.x - width / 2, 1), self.y, width, height)


def arrange(
    sizes: Sequence[Size], edges: Sequence[Edge], width: float, height: float = 0
) -> Layout:
    """From top to bottom, within `width` if every row fits. A cycle's last edge points back.

    The boxes of a row get the height of its tallest. Gaps grow somewhat to fill `height`.
    """
    downwards = _without_cycles(len(sizes), edges)
    layer = _layers(sizes, downwards, width - 2 * _MARGIN_PX + _SPACE_PX)
    # Even levels hold boxes, and odd ones the labels of the edges that end right below.
    labels = {
        i: (2 * layer[lower] - 1, edge.label)
        for i, (edge, (_, lower)) in enumerate(zip(edges, downwards, strict=True))
        if edge.label
    }
    levels = sorted({2 * n for n in layer} | {level for level, _ in labels.values()})
    boxes = [_Slot(size, levels.index(2 * n)) for size, n in zip(sizes, layer, strict=True)]
    chains = []
    label_slots = {i: _Slot(size, levels.index(level)) for i, (level, size) in labels.items()}
    for i, (upper, lower) in enumerate(downwards):
        between = [_Slot(Size(0, 0), row) for row in range(boxes[upper].row + 1, boxes[lower].row)]
        if i in label_slots:
            between[-1] = label_slots[i]
        chains.append([boxes[upper], *between, boxes[lower]])
        for first, second in pairwise(chains[-1]):
            first.below.append(second)
            second.above.append(first)
    slots = boxes + [slot for chain in chains for slot in chain[1:-1]]
    rows = _order([[slot for slot in slots if slot.row == row] for row in range(len(levels))])
    for row, level in enumerate(levels):  # edges cross before their labels, where there is room
        if level % 2:
            rows[row] = [slot for box in rows[row + 1] for slot in rows[row] if box in slot.below]
    used = _place_across(rows, levels, width)
    bands = _place_down(rows, levels, height)
    for slot in boxes:
        slot.y, bottom = bands[slot.row]
        slot.size = slot.size._replace(height=bottom - slot.y)
    routes = []
    for i, points in enumerate(_points(chains, bands)):
        upwards = downwards[i][0] != edges[i].source
        label = label_slots[i].box() if i in label_slots else None
        routes.append(Route(points[::-1] if upwards else points, label))
    end = bands[-1][1] + _MARGIN_PX if bands else 0
    return Layout(used, end, [slot.box() for slot in boxes], routes)


def arrange_sideways(
    sizes: Sequence[Size], edges: Sequence[Edge], width: float, height: float
) -> Layout:
    """As `arrange`, but from left to right: its rows become columns."""
    mirrored = [edge._replace(label=edge.label.mirror()) if edge.label else edge for edge in edges]
    layout = arrange([size.mirror() for size in sizes], mirrored, height, width)
    routes = [
        Route([(y, x) for x, y in points], label.mirror() if label else None)
        for points, label in layout.routes
    ]
    return Layout(layout.height, layout.width, [box.mirror() for box in layout.boxes], routes)


def _without_cycles(n_boxes: int, edges: Sequence[Edge]) -> list[tuple[int, int]]:
    """(upper, lower) of each edge."""
    reaches = [{i} for i in range(n_boxes)]
    found = []
    for source, target, _ in edges:
        upper, lower = (target, source) if source in reaches[target] else (source, target)
        found.append((upper, lower))
        for reached in reaches:
            if upper in reached:
                reached.update(reaches[lower])
    return found


def _layers(sizes: Sequence[Size], edges: list[tuple[int, int]], width: float) -> list[int]:
    """For each box, the first layer below its sources that has room for it."""
    sources = [[upper for upper, lower in edges if lower == i] for i in range(len(sizes))]
    layer: dict[int, int] = {}
    filled = [0.0] * (len(sizes) + 1)
    while len(layer) < len(sizes):
        i = next(
            i for i, own in enumerate(sources) if i not in layer and all(s in layer for s in own)
        )
        needed = sizes[i].width + sizes[i].aside + _SPACE_PX
        n = max((layer[source] + 1 for source in sources[i]), default=0)
        while filled[n] and filled[n] + needed > width:
            n += 1
        layer[i] = n
        filled[n] += needed
    for i, own in enumerate(sources):  # a box without sources moves down to its targets
        n = min((layer[lower] - 1 for upper, lower in edges if upper == i), default=0)
        needed = sizes[i].width + sizes[i].aside + _SPACE_PX
        if not own and n > layer[i] and filled[n] + needed <= width:
            layer[i] = n
            filled[n] += needed
    return [layer[i] for i in range(len(sizes))]


def _order(rows: list[list[_Slot]]) -> list[list[_Slot]]:
    """Sorts rows by the mean position of neighbours, and keeps the order with fewest crossings."""
    position = {slot: i for row in rows for i, slot in enumerate(row)}
    tried = []
    for sweep in range(_SWEEPS):
        down = sweep % 2 == 0
        for row in rows if down else rows[::-1]:
            wanted = {s: [position[n] for n in (s.above if down else s.below)] for s in row}
            moving = iter(sorted((s for s in row if wanted[s]), key=lambda s: fmean(wanted[s])))
            row[:] = [next(moving) if wanted[slot] else slot for slot in row]
            position.update((slot, i) for i, slot in enumerate(row))
        crossings = sum(
            (a - c) * (b - d) < 0
            for row in rows
            for (a, b), (c, d) in combinations(
                [(position[slot], position[below]) for slot in row for below in slot.below], 2
            )
        )
        tried.append((crossings, [list(row) for row in rows]))
    return min(tried, key=lambda attempt: attempt[0])[1]


def _offsets(row: list[_Slot]) -> tuple[list[float], float]:
    """(the centres of a tightly packed row, its width)."""
    centres, at = [], 0.0
    for slot in row:
        centres.append(at + slot.size.width / 2)
        at += slot.size.width + slot.size.aside + _SPACE_PX
    return centres, at - _SPACE_PX


def _place_across(rows: list[list[_Slot]], levels: list[int], width: float) -> float:
    """Moves each slot towards its neighbours, and returns the width that is used."""
    if not rows:
        return 0
    packed = [_offsets(row) for row in rows]
    width = max(width - 2 * _MARGIN_PX, *(needed for _, needed in packed))
    for row, (centres, needed) in zip(rows, packed, strict=True):
        for slot, centre in zip(row, centres, strict=True):
            slot.x = centre + (width - needed) / 2

    def move(i: int, wanted: list[float]) -> None:
        centres, needed = packed[i]
        shifts = _ascending([x - centre for x, centre in zip(wanted, centres, strict=True)])
        for slot, centre, shift in zip(rows[i], centres, shifts, strict=True):
            slot.x = centre + min(max(shift, 0), width - needed)

    for sweep in range(2 * _SWEEPS):
        for i in range(len(rows))[:: -1 if sweep % 2 else 1]:
            move(i, [fmean(n.x for n in slot.above + slot.below or [slot]) for slot in rows[i]])
    for i, level in enumerate(levels):  # an edge bends before its label, and not again after it
        if level % 2:
            move(i, [slot.below[0].x for slot in rows[i]])
    slots = [slot for row in rows for slot in row]
    left = min(slot.x - slot.size.width / 2 for slot in slots)
    for slot in slots:
        slot.x += _MARGIN_PX - left
    return round(max(s.x + s.size.width / 2 + s.size.aside for s in slots) + _MARGIN_PX)


def _ascending(values: list[float]) -> list[float]:
    """The nearest sequence that never falls, by pooling adjacent violators."""
    pools: list[list[float]] = []
    for value in values:
        pools.append([value])
        while len(pools) > 1 and fmean(pools[-2]) > fmean(pools[-1]):
            pools[-2:] = [pools[-2] + pools[-1]]
    return [mean for pool in pools for mean in [fmean(pool)] * len(pool)]


def _place_down(
    rows: list[list[_Slot]], levels: list[int], height: float
) -> list[tuple[float, float]]:
    """Sets each slot's `y`, and returns the top and bottom of each row."""
    heights = [max(slot.size.height for slot in row) for row in rows]
    gaps = [_MARGIN_PX]
    for row, level in zip(rows[1:], levels, strict=False):
        reach = max((abs(s.x - above.x) for s in row for above in s.above), default=0)
        gap = _LABEL_GAP_PX if level % 2 else _ROW_GAP_PX
        gaps.append(max(gap, round(reach / 7)))  # flat edges are hard to follow
    stretching = [i + 1 for i, level in enumerate(levels[:-1]) if not level % 2]
    spare = max(height - sum(heights) - sum(gaps) - _MARGIN_PX, 0)
    for i in stretching:
        gaps[i] += min(int(spare / len(stretching)), _STRETCH_MAX_PX)
    bands: list[tuple[float, float]] = []
    for row, gap, tallest in zip(rows, gaps, heights, strict=False):
        top = gap + (bands[-1][1] if bands else 0)
        for slot in row:
            slot.y = top + (tallest - slot.size.height) / 2
        bands.append((top, top + tallest))
    return bands


def _points(
    chains: list[list[_Slot]], bands: list[tuple[float, float]]
) -> list[list[tuple[float, float]]]:
    """Each chain from top to bottom: upright within a row, slanted only between rows."""

    def port(i: int, end: int, neighbour: int) -> float:
        slot = chains[i][end]
        sharing = sorted((c[neighbour].x, j) for j, c in enumerate(chains) if c[end] is slot)
        step = min(_PORT_PX, slot.size.width / (len(sharing) + 1))
        return slot.x + step * ([j for _, j in sharing].index(i) - (len(sharing) - 1) / 2)

    found = []
    for i, (first, *between, last) in enumerate(chains):
        start, end = port(i, 0, 1), port(i, -1, -2)
        points = [(start, bands[first.row][1])]
        points += [(slot.x, y) for slot in between for y in bands[slot.row]]
        points += [(end, bands[last.row][0])]
        found.append(list(dict.fromkeys((round(x, 1), y) for x, y in points)))
    return found
