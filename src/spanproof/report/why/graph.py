"""The service graph, callers above their callees: text that is safe to show, and geometry."""

from __future__ import annotations

from itertools import pairwise
from typing import Final, NamedTuple

from rich.cells import cell_len

from spanproof.diagnosis.why.model import Diagnosis
from spanproof.drawing.characters import short
from spanproof.drawing.waterfall.figure import service_name
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.report.why.figures import describe
from spanproof.report.why.layers import Box, Edge, Size, arrange
from spanproof.report.why.neighbourhood import Call, all_services, choose, distances, path_services

_NAME_PX: Final = 7.3  # a character of a monospaced font at 12 px
_SMALL_PX: Final = 6.7  # and at 11 px
_LINE_PX: Final = 14
_BOX_PX: Final = 40
_LOOP_PX: Final = 22
_ARROW_PX: Final = 8


class Room(NamedTuple):
    """How much a drawing may hold."""

    width: int
    services: int
    links: int
    labels: int
    characters: int  # of a name


WIDE: Final = Room(width=1240, services=24, links=36, labels=12, characters=28)
NARROW: Final = Room(width=345, services=9, links=12, labels=5, characters=19)


class Node(NamedTuple):
    """A service."""

    box: Box
    name: str
    remark: str
    title: str
    style: str


class Arrow(NamedTuple):
    """A link. `line` and `head` are SVG path data."""

    line: str
    head: str
    label: Box | None
    lines: tuple[str, ...]
    title: str
    style: str


class Graph(NamedTuple):
    """A drawing, and a sentence on what it leaves out."""

    width: float
    height: float
    nodes: list[Node]
    arrows: list[Arrow]
    left_out: str


def service_graph(diagnosis: Diagnosis, calls: list[Call], room: Room) -> Graph:
    """The part of the graph around the suspects that fits the room. `calls` are ranked."""
    services, chosen = choose(diagnosis, calls, room.services, room.links)
    labelled = [call for call in chosen if call.lines][: room.labels]
    labels = {call: _label_size(call.lines) for call in labelled}
    loops = {call.link.caller: call for call in chosen if call.link.caller == call.link.callee}
    between = _from_the_top(diagnosis, [c for c in chosen if c.link.caller != c.link.callee])
    texts = [
        (short(service_name(service), room.characters), _remark(diagnosis, service, services))
        for service in services
    ]
    sizes = []
    for service, (name, remark) in zip(services, texts, strict=True):
        width = max(cell_len(name) * _NAME_PX, len(remark) * _SMALL_PX, 40) + 16
        loop = loops.get(service)
        aside = _LOOP_PX + (labels[loop].width if loop in labels else 0) if loop else 0
        sizes.append(Size(round(width), _BOX_PX, aside))
    edges = [
        Edge(services.index(call.link.caller), services.index(call.link.callee), labels.get(call))
        for call in between
    ]
    layout = arrange(sizes, edges, room.width)
    arrows = [
        _arrow(diagnosis, call, *_curve(route.points), route.label)
        for call, route in zip(between, layout.routes, strict=True)
    ]
    for service, call in loops.items():
        box = layout.boxes[services.index(service)]
        arrows.append(_arrow(diagnosis, call, *_loop(box, labels.get(call))))
    nodes = [
        Node(box, *text, service_name(service), _style(diagnosis, service))
        for service, text, box in zip(services, texts, layout.boxes, strict=True)
    ]
    arrows.sort(key=lambda arrow: bool(arrow.style))  # marked links lie on top
    missing = (len(all_services(diagnosis)) - len(services), len(calls) - len(chosen))
    return Graph(layout.width, layout.height, nodes, arrows, _left_out(*missing))


def _from_the_top(diagnosis: Diagnosis, calls: list[Call]) -> list[Call]:
    """The path, then the links nearest to where requests enter: these point down in a cycle."""
    pairs = [(call.link.caller, call.link.callee) for call in calls]
    entries = {caller for caller, _ in pairs} - {callee for _, callee in pairs}
    entries.update([diagnosis.symptom.service] if diagnosis.symptom else [])
    hops = distances(sorted(entries), pairs)
    return sorted(calls, key=lambda c: (not c.on_path, hops.get(c.link.caller, len(hops))))


def _ranks(diagnosis: Diagnosis, service: str) -> list[int]:
    return [i for i, suspect in enumerate(diagnosis.suspects, 1) if suspect.service == service]


def _remark(diagnosis: Diagnosis, service: str, shown: list[str]) -> str:
    """The second line of a box: its role, and the number of its neighbours that are not drawn."""
    neighbours = {link.callee for link in diagnosis.links if link.caller == service}
    neighbours |= {link.caller for link in diagnosis.links if link.callee == service}
    parts = []
    if ranks := _ranks(diagnosis, service):
        parts.append("suspect " + ", ".join(map(str, ranks)))
    elif diagnosis.suspects and diagnosis.symptom and diagnosis.symptom.service == service:
        parts.append("symptom")
    if n_hidden := len(neighbours.difference(shown)):
        parts.append(f"+{n_hidden:,}")
    return " · ".join(parts)


def _style(diagnosis: Diagnosis, service: str) -> str:
    if ranks := _ranks(diagnosis, service):
        return "first" if ranks[0] == 1 else "other"
    return "on-path" if service in path_services(diagnosis) else ""


def _label_size(lines: tuple[str, ...]) -> Size:
    return Size(round(max(map(len, lines)) * _SMALL_PX) + 8, len(lines) * _LINE_PX + 4)


def _arrow(diagnosis: Diagnosis, call: Call, line: str, head: str, label: Box | None) -> Arrow:
    link = call.link
    title = (
        f"{service_name(link.caller)} → {service_name(link.callee)}\n"
        f"{printable(diagnosis.before.name)}: {describe(link.before)}\n"
        f"{printable(diagnosis.during.name)}: {describe(link.during)}"
    )
    style = f"{call.change.replace(' ', '-')} {'on-path' * call.on_path}".strip()
    return Arrow(line, head, label, call.lines if label else (), title, style)


def _curve(points: list[tuple[float, float]]) -> tuple[str, str]:
    """(a smooth line through the points, the arrowhead at its end)."""
    tip_x, tip_y = points[-1]
    base_y = tip_y - (_ARROW_PX if tip_y > points[0][1] else -_ARROW_PX)
    line = f"M{points[0][0]:g} {points[0][1]:g}"
    for (x0, y0), (x1, y1) in pairwise([*points[:-1], (tip_x, base_y)]):
        middle = (y0 + y1) / 2
        line += f"V{y1:g}" if x0 == x1 else f"C{x0:g} {middle:g} {x1:g} {middle:g} {x1:g} {y1:g}"
    return line, f"M{tip_x:g} {tip_y:g}L{tip_x - 4.5:g} {base_y:g}h9z"


def _loop(box: Box, label: Size | None) -> tuple[str, str, Box | None]:
    """(line, arrowhead, label) of a service's calls to itself, to the right of its box."""
    x, y = round(box.x + box.width, 1), box.y + box.height / 2
    place = Box(x + _LOOP_PX, y - label.height / 2, label.width, label.height) if label else None
    return f"M{x:g} {y - 9:g}h8a9 9 0 0 1 0 18", f"M{x:g} {y + 9:g}l8 -4.5v9z", place


def _left_out(n_services: int, n_links: int) -> str:
    parts = [plural(n, noun) for n, noun in ((n_services, "service"), (n_links, "link")) if n]
    if not parts:
        return ""
    hint = " “+N” in a box counts its neighbours that are not drawn." * bool(n_services)
    return f"Not drawn: {' and '.join(parts)}.{hint}"
