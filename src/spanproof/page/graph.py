"""Chooses the part of a service graph that fits, and draws callers above their callees."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.drawing.characters import short
from spanproof.drawing.layers import Box, Edge, Size, arrange
from spanproof.drawing.names import service_name
from spanproof.findings.durations import plural
from spanproof.page.documents import pictures
from spanproof.page.documents.pictures import (
    Graph,
    GraphEdge,
    GraphLayout,
    GraphNode,
    Tone,
)

_NAME_PX: Final = 7.3  # a character of a monospaced font at 12 px
_SMALL_PX: Final = 6.7  # and at 11 px
_LINE_PX: Final = 14
_LOOP_PX: Final = 22
_ARROW_PX: Final = 8
_EXCESS_MAX: Final = 1.1  # times the room's width, before labels are dropped


class Room(NamedTuple):
    """How much a drawing may hold."""

    width: int
    services: int
    links: int
    labels: int
    characters: int  # of a name


WIDE: Final = Room(width=1200, services=24, links=36, labels=20, characters=28)
NARROW: Final = Room(width=440, services=10, links=13, labels=6, characters=19)


class Node(NamedTuple):
    """A service by its raw name. `lines` stand below that. All other text is safe to show."""

    service: str
    lines: Sequence[str]
    title: str
    tone: Tone
    findings: Sequence[str] = ()
    is_inferred: bool = False


class Arrow(NamedTuple):
    """`ends` are the raw names of two nodes: the caller and the callee."""

    ends: tuple[str, str]
    lines: Sequence[str]
    title: str
    tone: Tone
    findings: Sequence[str] = ()
    is_dashed: bool = False
    is_on_path: bool = False

    @property
    def is_marked(self) -> bool:
        return self.is_on_path or self.tone != "plain"


class Network(NamedTuple):
    """Each list has the most important first. The counts include what is not in the lists.

    - `anchors`: services that are chosen before any arrow.
    - `entries`: services that belong at the top even if others call them.
    """

    nodes: Sequence[Node]
    arrows: Sequence[Arrow]
    anchors: Sequence[str]
    n_services: int
    n_links: int
    entries: Sequence[str] = ()


def draw_graph(network: Network) -> Graph | None:
    """None without services."""
    return Graph(_fit(network, WIDE), _fit(network, NARROW)) if network.nodes else None


def count_hops(starts: Iterable[str], pairs: Iterable[tuple[str, str]]) -> dict[str, int]:
    """The least number of steps from any of `starts` to each service that they reach."""
    following: dict[str, list[str]] = {}
    for first, second in pairs:
        following.setdefault(first, []).append(second)
    hops = dict.fromkeys(starts, 0)
    waiting = deque(hops)
    while waiting:
        service = waiting.popleft()
        for other in following.get(service, ()):
            if other not in hops:
                hops[other] = hops[service] + 1
                waiting.append(other)
    return hops


def _fit(network: Network, room: Room) -> GraphLayout:
    """Edges and labels take width too, so a layout that is too wide is tried with fewer."""
    nodes, arrows = _choose(network, room)
    layouts = []
    for share in (1, 0.8, 0.6):
        tighter = room._replace(width=int(share * room.width), labels=int(share * room.labels))
        layouts.append(_lay_out(network, nodes, arrows, tighter))
        if layouts[-1].width <= _EXCESS_MAX * room.width:
            break
    return min(layouts, key=lambda layout: layout.width)


def _choose(network: Network, room: Room) -> tuple[list[Node], list[Arrow]]:
    """Arrows that bring in a service, or give it its first caller, come before further ones."""
    arrows = network.arrows
    services = dict.fromkeys([*dict.fromkeys(network.anchors)][: room.services])
    linked: set[str] = set()
    called: set[str] = set()
    needed: list[int] = []
    for i, arrow in enumerate(arrows):
        ends = dict.fromkeys(arrow.ends)
        fits = len(services | ends) <= room.services and len(needed) < room.links
        if fits and (arrow.is_marked or arrow.ends[0] not in linked or arrow.ends[1] not in called):
            services |= ends
            linked.update(ends)
            called.add(arrow.ends[1])
            needed.append(i)
    nodes = {node.service: node for node in network.nodes}
    names = [*(services | dict.fromkeys(nodes))][: room.services]
    shown = set(names)
    further = [i for i, arrow in enumerate(arrows) if shown.issuperset(arrow.ends)]
    chosen = sorted([*dict.fromkeys(needed + further)][: room.links])
    return [_add_hidden(nodes[name], arrows, shown) for name in names], [arrows[i] for i in chosen]


def _add_hidden(node: Node, arrows: Sequence[Arrow], shown: set[str]) -> Node:
    """With the number of its neighbours that are not drawn."""
    hidden = {end for arrow in arrows if node.service in arrow.ends for end in arrow.ends} - shown
    return node._replace(lines=[*node.lines, f"+{len(hidden):,}"]) if hidden else node


def _lay_out(network: Network, nodes: list[Node], arrows: list[Arrow], room: Room) -> GraphLayout:
    labelled = [arrow for arrow in arrows if arrow.lines][: room.labels]
    labels = {arrow.ends: _measure_label(arrow.lines) for arrow in labelled}
    loops = {arrow.ends[0]: arrow for arrow in arrows if len(set(arrow.ends)) == 1}
    between = _sort_from_top([each for each in arrows if len(set(each.ends)) > 1], network.entries)
    texts = [[short(service_name(node.service), room.characters), *node.lines] for node in nodes]
    sizes = []
    for node, (name, *lines) in zip(nodes, texts, strict=True):
        width = max(cell_len(name) * _NAME_PX, 40, *(len(line) * _SMALL_PX for line in lines))
        label = labels.get((node.service, node.service), Size(0, 0))
        height = max((len(lines) + 1) * _LINE_PX + 12, 40, label.height)
        aside = _LOOP_PX + label.width if node.service in loops else 0
        sizes.append(Size(round(width) + 16, height, aside))
    place = {node.service: i for i, node in enumerate(nodes)}
    edges = [Edge(place[a.ends[0]], place[a.ends[1]], labels.get(a.ends)) for a in between]
    layout = arrange(sizes, edges, room.width)
    drawn = [
        _make_edge(arrow, *_draw_curve(route.points), route.label)
        for arrow, route in zip(between, layout.routes, strict=True)
    ]
    for service, arrow in loops.items():
        box = layout.boxes[place[service]]
        drawn.append(_make_edge(arrow, *_draw_loop(box, labels.get(arrow.ends))))
    return GraphLayout(
        layout.width,
        layout.height,
        [*map(_make_node, nodes, layout.boxes, texts)],
        sorted(drawn, key=lambda edge: edge.is_on_path or edge.tone != "plain"),  # those lie on top
        _describe_left_out(network.n_services - len(nodes), network.n_links - len(arrows)),
    )


def _sort_from_top(arrows: list[Arrow], entries: Sequence[str]) -> list[Arrow]:
    """The path, then the arrows nearest to where requests enter: these point down in a cycle."""
    pairs = [arrow.ends for arrow in arrows]
    uncalled = {caller for caller, _ in pairs} - {callee for _, callee in pairs}
    hops = count_hops(sorted(uncalled.union(entries)), pairs)
    return sorted(arrows, key=lambda each: (not each.is_on_path, hops.get(each.ends[0], len(hops))))


def _measure_label(lines: Sequence[str]) -> Size:
    return Size(round(max(map(len, lines)) * _SMALL_PX) + 8, len(lines) * _LINE_PX + 4)


def _make_node(node: Node, box: Box, lines: list[str]) -> GraphNode:
    return GraphNode(
        service_name(node.service), pictures.Box(*box), lines, node.title, node.tone,
        list(node.findings), is_inferred=node.is_inferred,
    )  # fmt: skip


def _make_edge(arrow: Arrow, line: str, head: str, label: Box | None) -> GraphEdge:
    caller, callee = map(service_name, arrow.ends)
    return GraphEdge(
        caller, callee, line, head, pictures.Box(*label) if label else None,
        list(arrow.lines) if label else [], arrow.title, arrow.tone, list(arrow.findings),
        is_dashed=arrow.is_dashed, is_on_path=arrow.is_on_path,
    )  # fmt: skip


def _draw_curve(points: list[tuple[float, float]]) -> tuple[str, str]:
    """(a smooth line through the points, the arrowhead at its end)."""
    tip_x, tip_y = points[-1]
    base_y = tip_y - (_ARROW_PX if tip_y > points[0][1] else -_ARROW_PX)
    line = f"M{points[0][0]:g} {points[0][1]:g}"
    for (x0, y0), (x1, y1) in pairwise([*points[:-1], (tip_x, base_y)]):
        middle = (y0 + y1) / 2
        line += f"V{y1:g}" if x0 == x1 else f"C{x0:g} {middle:g} {x1:g} {middle:g} {x1:g} {y1:g}"
    return line, f"M{tip_x:g} {tip_y:g}L{tip_x - 4.5:g} {base_y:g}h9z"


def _draw_loop(box: Box, label: Size | None) -> tuple[str, str, Box | None]:
    """(line, arrowhead, label) of a service's calls to itself, to the right of its box."""
    x, y = round(box.x + box.width, 1), box.y + box.height / 2
    place = Box(x + _LOOP_PX, y - label.height / 2, label.width, label.height) if label else None
    return f"M{x:g} {y - 9:g}h8a9 9 0 0 1 0 18", f"M{x:g} {y + 9:g}l8 -4.5v9z", place


def _describe_left_out(n_services: int, n_links: int) -> str:
    parts = [plural(n, noun) for n, noun in ((n_services, "service"), (n_links, "link")) if n]
    if not parts:
        return ""
    hint = " “+N” in a box counts its neighbours that are not drawn." if n_services else ""
    return f"Not drawn: {' and '.join(parts)}.{hint}"
