"""Which edges a space-time diagram draws, and which of them findings rest on.

Between processes every parent, answer, link and message that a vector clock tells; within
one only what goes backwards or what a finding names. Refuses to know why an edge is wrong.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from spanproof.drawing.spacetime.model import Message
from spanproof.drawing.spacetime.places import Places
from spanproof.drawing.spans import SpanLines
from spanproof.findings import Finding
from spanproof.order.relations import Relation
from spanproof.vocabulary.otlp import SpanKind

_Codes = dict[str, None]  # ordered, each once
_ENDS: Final = {  # relation: (the cause's point, the effect's)
    Relation.PARENT_START: ("start", "start"),
    Relation.SYNC_END: ("end", "end"),
    Relation.LINK_START: ("start", "start"),
    Relation.LINK_END: ("start", "end"),
}
_NAMED: Final = {  # as evidence names an edge
    "parent": Relation.PARENT_START,
    "parent_start": Relation.PARENT_START,
    "sync_end": Relation.SYNC_END,
    "link": Relation.LINK_START,
    "link_start": Relation.LINK_START,
    "link_end": Relation.LINK_END,
}


class Edge(NamedTuple):
    """From one point to another, by their numbers."""

    relation: Relation
    cause: int
    effect: int


class Messages(NamedTuple):
    """In the order of their effects, and what could not be drawn."""

    drawn: tuple[Message, ...]
    n_links_away: int  # links to spans that are not drawn
    n_edges_away: int  # edges of findings to such spans


def messages(places: Places, findings: Sequence[Finding], line: SpanLines) -> Messages:
    """The edges that join the spans of a picture. O(spans + links + clock edges)."""
    told, n_edges_away = _told(places, findings, line)
    edges, n_links_away = _joined(places)
    found: list[Message] = []
    for edge in dict.fromkeys([*edges, *told]):
        message = _message(places, edge, tuple(told.get(edge, ())))
        if message is not None and (message.wrong or _between(places, edge)):
            found.append(message)
    return Messages(tuple(found), n_links_away, n_edges_away)


def _between(places: Places, edge: Edge) -> bool:
    """Whether the edge shows a message: one that went from one process to another."""
    columns = places.columns
    a, b = (int(columns.points.span[point]) for point in edge[1:])
    if edge.relation is Relation.LINK_END and columns.linked_early[b]:  # LINK_START says as much
        return False
    return columns.process(a) != columns.process(b)


def _edge(places: Places, relation: Relation, cause: int, effect: int) -> Edge:
    """The edge of that kind from one row to another."""
    points = places.columns.points
    first, second = (points.start if end == "start" else points.end for end in _ENDS[relation])
    return Edge(relation, int(first[cause]), int(second[effect]))


def _joined(places: Places) -> tuple[list[Edge], int]:
    """(every edge that joins two of the rows, how many links of the trace lead elsewhere)."""
    columns, number = places.columns, places.number
    trace, found, n_away = columns.identity.trace, [], 0
    for row in places.rows:
        parent = int(columns.identity.parent[row])
        if parent in number and parent != row:
            found.append(_edge(places, Relation.PARENT_START, parent, row))
            if _answers(places, row, parent):
                found.append(_edge(places, Relation.SYNC_END, row, parent))
        for link in columns.links(row):
            target = int(columns.identity.target[link])
            if target in number and target != row:
                if columns.linked_early[row]:
                    found.append(_edge(places, Relation.LINK_START, target, row))
                found.append(_edge(places, Relation.LINK_END, target, row))
            n_away += target not in number and trace[row] == trace[places.rows[0]]
    return found + _clock_edges(places, found), n_away


def _answers(places: Places, row: int, parent: int) -> bool:
    """Whether the parent waited for the span's end, as `order.point_edges.sync_end` has it."""
    columns = places.columns
    kinds = int(columns.kind[row]), int(columns.kind[parent])
    return kinds == (SpanKind.SERVER, SpanKind.CLIENT) and not columns.failed[parent]


def _clock_edges(places: Places, drawn: Sequence[Edge]) -> list[Edge]:
    """What vector clocks tell and no other edge does: without what follows from the rest."""
    columns = places.columns
    edges, span = columns.clock_edges, columns.points.span
    causes: dict[int, list[int]] = defaultdict(list)
    for cause, effect in zip(edges.cause.tolist(), edges.effect.tolist(), strict=True):
        if int(span[cause]) in places.number and int(span[effect]) in places.number:
            causes[effect].append(cause)
    joined = {(int(span[edge.cause]), int(span[edge.effect])) for edge in drawn}
    return [
        Edge(Relation.CLOCK, cause, effect)
        for effect, direct in drop_implied(causes).items()
        for cause in direct
        if (int(span[cause]), int(span[effect])) not in joined
    ]


def drop_implied(causes: dict[int, list[int]]) -> dict[int, list[int]]:
    """Each point's direct causes without those that another of them implies.

    Points on a circle, and after one, keep all of theirs. O(edges · points / 64).
    """
    effects: dict[int, list[int]] = defaultdict(list)
    missing = {effect: len(direct) for effect, direct in causes.items()}
    for effect, direct in causes.items():
        for cause in direct:
            effects[cause].append(effect)
    ready = [point for point in effects if point not in missing]
    bit = {point: 1 << i for i, point in enumerate({**effects, **causes})}
    past: dict[int, int] = {}  # what happened before each point, a bit each
    kept = dict(causes)
    for point in ready:  # grows meanwhile
        direct = causes.get(point, [])
        past[point] = 0
        for cause in direct:
            past[point] |= past[cause]
        if direct:
            kept[point] = [cause for cause in direct if not past[point] & bit[cause]]
        for cause in direct:
            past[point] |= bit[cause]
        for effect in effects[point]:
            missing[effect] -= 1
            if not missing[effect]:
                ready.append(effect)
    return kept


def _message(places: Places, edge: Edge, codes: tuple[str, ...]) -> Message | None:
    points, number = places.columns.points, places.number
    sent, received = places.at(edge.cause), places.at(edge.effect)
    if sent is None or received is None:
        return None
    timed = bool(points.timed[edge.cause] and points.timed[edge.effect])
    early_ns = int(points.time[edge.cause]) - int(points.time[edge.effect]) if timed else 0
    return Message(
        relation=edge.relation,
        cause=number[int(points.span[edge.cause])],
        effect=number[int(points.span[edge.effect])],
        sent=sent,
        received=received,
        early_ns=max(early_ns, 0),
        codes=codes,
    )


def _told(
    places: Places, findings: Sequence[Finding], line: SpanLines
) -> tuple[dict[Edge, _Codes], int]:
    """(the edges that findings rest on, with the codes; how many lead to spans not drawn)."""
    told: dict[Edge, _Codes] = defaultdict(dict)
    away = set()
    for finding in findings:
        for relation, a, b in _evidence(finding, line):
            cause, effect = _directed(places, relation, a, b)
            if cause in places.number and effect in places.number:
                told[_edge(places, relation, cause, effect)][finding.code] = None
            elif cause in places.number or effect in places.number:
                away.add((relation, cause, effect))
    return told, len(away)


def _directed(places: Places, relation: Relation, a: int, b: int) -> tuple[int, int]:
    """(cause, effect): the two rows as the data has them, in whatever order they came."""
    identity = places.columns.identity
    if relation is Relation.PARENT_START:
        return (b, a) if identity.parent[a] == b and identity.parent[b] != a else (a, b)
    if relation is Relation.SYNC_END:
        return (b, a) if identity.parent[b] == a and identity.parent[a] != b else (a, b)
    links = places.columns.links
    of_a, of_b = (b in identity.target[list(links(a))], a in identity.target[list(links(b))])
    return (b, a) if of_a and not of_b else (a, b)


def _evidence(finding: Finding, line: SpanLines) -> Iterator[tuple[Relation, int, int]]:
    """The edges that a finding names, as pairs of its rows."""
    evidence, rows = finding.evidence, finding.rows
    edge = evidence.get("edge")
    if isinstance(edge, str) and edge in _NAMED and len(rows) == 2:
        yield _NAMED[edge], rows[1], rows[0]
    by_id: dict[str, int] = {}
    for row in rows:
        by_id.setdefault(line(row).span_id, row)
    for key, kind, ends in (
        ("edges", "edge", ("from", "to")),
        ("constraints", "kind", ("from_span", "to_span")),
    ):
        for named in evidence.get(key) or ():
            relation = _NAMED.get(str(named.get(kind)).replace("-", "_"))
            pair = [by_id.get(str(named.get(end))) for end in ends]
            if relation is not None and pair[0] is not None and pair[1] is not None:
                yield relation, pair[0], pair[1]
