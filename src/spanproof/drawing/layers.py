"""Lays out a directed graph in layers, after Sugiyama, Tagawa and Toda (1981).

Boxes and labels stand in rows, and an edge has a slot of its own in every row that it passes. So
nothing overlaps, and no edge runs behind a box or a label. It knows sizes, not services.
A layout from left to right is one from top to bottom, mirrored at the diagonal.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from heapq import heappop, heappush
from itertools import count, pairwise
from typing import Final, NamedTuple

_MARGIN_PX: Final = 12
_SPACE_PX: Final = 14  # between neighbours in a row
_ROW_GAP_PX: Final = 44
_LABEL_GAP_PX: Final = 20  # from a label to the box that its edge ends at
_STRETCH_MAX_PX: Final = 56  # of a gap between rows
_PORT_PX: Final = 12  # between edges that meet one box
_SWEEPS: Final = 8
_UNLIMITED_PX: Final = 10**7


class Size(NamedTuple):
    """The room for a box or a label. `aside` stays free after it in its row."""

    width: float
    height: float
    aside: float = 0

    def mirror(self) -> Size:
        return Size(self.height, self.width, self.aside)


_NO_ROOM: Final = Size(0, 0)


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


@dataclass(eq=False, slots=True)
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
    sizes: Sequence[Size], edges: Sequence[Edge], width: float = _UNLIMITED_PX, height: float = 0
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
    row_of = {level: row for row, level in enumerate(levels)}
    boxes = [_Slot(size, row_of[2 * n]) for size, n in zip(sizes, layer, strict=True)]
    label_slots = {i: _Slot(size, row_of[level]) for i, (level, size) in labels.items()}
    chains = [
        _link(boxes[upper], boxes[lower], label_slots.get(i))
        for i, (upper, lower) in enumerate(downwards)
    ]
    rows = _make_rows(boxes + [slot for chain in chains for slot in chain[1:-1]], levels)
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
    below: list[set[int]] = [set() for _ in range(n_boxes)]
    found = []
    for source, target, _ in edges:
        reached, new = {target}, {target}
        while new := {lower for upper in new for lower in below[upper]} - reached:
            reached |= new
        upper, lower = (target, source) if source in reached else (source, target)
        below[upper].add(lower)
        found.append((upper, lower))
    return found


def _layers(sizes: Sequence[Size], edges: list[tuple[int, int]], width: float) -> list[int]:
    """For each box, the first layer below its sources that has room for it."""
    sources: list[set[int]] = [set() for _ in sizes]
    targets: list[set[int]] = [set() for _ in sizes]
    for upper, lower in edges:
        sources[lower].add(upper)
        targets[upper].add(lower)
    layer: dict[int, int] = {}
    filled = [0.0] * (len(sizes) + 1)
    ready = [i for i, own in enumerate(sources) if not own]
    while ready:
        i = heappop(ready)
        needed = sizes[i].width + sizes[i].aside + _SPACE_PX
        n = max((layer[source] + 1 for source in sources[i]), default=0)
        while filled[n] and filled[n] + needed > width:
            n += 1
        layer[i] = n
        filled[n] += needed
        for target in targets[i]:
            if sources[target] <= layer.keys():
                heappush(ready, target)
    for i, own in enumerate(sources):  # a box without sources moves down to its targets
        n = min((layer[target] - 1 for target in targets[i]), default=0)
        needed = sizes[i].width + sizes[i].aside + _SPACE_PX
        if not own and n > layer[i] and filled[n] + needed <= width:
            layer[i] = n
            filled[n] += needed
    return [layer[i] for i in range(len(sizes))]


def _link(upper: _Slot, lower: _Slot, label: _Slot | None) -> list[_Slot]:
    """Returns the slots of an edge, one in each row, and makes them neighbours."""
    chain = [upper, *(_Slot(_NO_ROOM, row) for row in range(upper.row + 1, lower.row)), lower]
    if label:
        chain[-2] = label
    for first, second in pairwise(chain):
        first.below.append(second)
        second.above.append(first)
    return chain


def _make_rows(slots: list[_Slot], levels: list[int]) -> list[list[_Slot]]:
    rows: list[list[_Slot]] = [[] for _ in levels]
    for slot in slots:
        rows[slot.row].append(slot)
    rows = _order(rows)
    position = {slot: i for row in rows for i, slot in enumerate(row)}
    for row, level in zip(rows, levels, strict=True):
        if level % 2:  # edges cross before their labels, where there is room
            row.sort(key=lambda slot: position[slot.below[0]])
    return rows


def _order(rows: list[list[_Slot]]) -> list[list[_Slot]]:
    """Sorts rows by the mean position of neighbours, and keeps the order with fewest crossings."""
    position = {slot: i for row in rows for i, slot in enumerate(row)}
    tried = []
    for sweep in range(_SWEEPS):
        down = sweep % 2 == 0
        for row in rows if down else rows[::-1]:
            wanted = {
                slot: sum(map(position.__getitem__, neighbours)) / len(neighbours)
                for slot in row
                if (neighbours := slot.above if down else slot.below)
            }
            moving = iter(sorted(wanted, key=wanted.__getitem__))
            row[:] = [next(moving) if slot in wanted else slot for slot in row]
            position.update(zip(row, count()))
        crossings = sum(_count_crossings(row, position) for row in rows)
        if not crossings:
            return rows
        tried.append((crossings, [list(row) for row in rows]))
    return min(tried, key=lambda attempt: attempt[0])[1]


def _count_crossings(row: list[_Slot], position: dict[_Slot, int]) -> int:
    """Below a row, an edge crosses those that begin further left and end further right."""
    ends: list[int] = []
    n_crossings = 0
    for slot in row:
        for end in sorted(map(position.__getitem__, slot.below)):
            at = bisect_right(ends, end)
            n_crossings += len(ends) - at
            ends.insert(at, end)
    return n_crossings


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

    for sweep in range(2 * _SWEEPS):
        for i in range(len(rows))[:: -1 if sweep % 2 else 1]:
            _move(rows[i], [_amid(slot) for slot in rows[i]], packed[i], width)
    for i, level in enumerate(levels):  # an edge bends before its label, and not again after it
        if level % 2:
            _move(rows[i], [slot.below[0].x for slot in rows[i]], packed[i], width)
    slots = [slot for row in rows for slot in row]
    left = min(slot.x - slot.size.width / 2 for slot in slots)
    for slot in slots:
        slot.x += _MARGIN_PX - left
    return round(max(s.x + s.size.width / 2 + s.size.aside for s in slots) + _MARGIN_PX)


def _move(
    row: list[_Slot], wanted: list[float], packed: tuple[list[float], float], width: float
) -> None:
    """Moves the slots as near to these places as their order and the width allow."""
    centres, needed = packed
    shifts = _ascending([x - centre for x, centre in zip(wanted, centres, strict=True)])
    if shifts[0] < 0 or shifts[-1] > width - needed:
        shifts = [min(max(shift, 0), width - needed) for shift in shifts]
    for slot, centre, shift in zip(row, centres, shifts, strict=True):
        slot.x = centre + shift


def _amid(slot: _Slot) -> float:
    total, neighbours = 0.0, slot.above + slot.below or [slot]
    for neighbour in neighbours:  # this is the innermost loop, where `fmean` is too slow
        total += neighbour.x
    return total / len(neighbours)


def _ascending(values: list[float]) -> list[float]:
    """The nearest sequence that never falls, by pooling adjacent violators."""
    pools: list[tuple[float, int]] = []
    for value in values:
        mean, n = value, 1
        while pools and pools[-1][0] > mean:
            before, m = pools.pop()
            mean, n = (before * m + mean * n) / (m + n), m + n
        pools.append((mean, n))
    return [mean for mean, n in pools for _ in range(n)]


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


def _find_ports(ends: list[tuple[_Slot, _Slot]]) -> dict[int, float]:
    """Where each edge meets its box, given that box and the edge's next slot."""
    sharing: defaultdict[_Slot, list[tuple[float, int]]] = defaultdict(list)
    for i, (box, neighbour) in enumerate(ends):
        sharing[box].append((neighbour.x, i))
    ports = {}
    for box, edges in sharing.items():
        step = min(_PORT_PX, box.size.width / (len(edges) + 1))
        for nth, (_, i) in enumerate(sorted(edges)):
            ports[i] = box.x + step * (nth - (len(edges) - 1) / 2)
    return ports


def _points(
    chains: list[list[_Slot]], bands: list[tuple[float, float]]
) -> list[list[tuple[float, float]]]:
    """Each chain from top to bottom: upright within a row, slanted only between rows."""

    starts = _find_ports([(chain[0], chain[1]) for chain in chains])
    ends = _find_ports([(chain[-1], chain[-2]) for chain in chains])
    found = []
    for i, (first, *between, last) in enumerate(chains):
        points = [(starts[i], bands[first.row][1])]
        points += [(slot.x, y) for slot in between for y in bands[slot.row]]
        points += [(ends[i], bands[last.row][0])]
        found.append(list(dict.fromkeys((round(x, 1), y) for x, y in points)))
    return found
