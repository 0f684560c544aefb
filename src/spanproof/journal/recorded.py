"""Spans → journals, one for each cluster.

An event takes what it does not say from its span. Events go by their logical clock, else by their
times. Where a node's numbers have a gap, or an event cannot be used, the journal says that events
are missing, and nothing is concluded from an absence.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any, Final, NamedTuple

from spanproof.journal.events import Answers, Journal, Writer
from spanproof.table import Table, views
from spanproof.vocabulary import consensus as names
from spanproof.vocabulary.consensus import EVENTS, NAMED, Kind

_FIELDS: Final = sorted({name for event in EVENTS.values() for name in event.fields})
_CLOCKS: Final = (names.ORDER, names.SEQUENCE, names.CAUSE)
_OF_SPANS: Final = ("term", "index", "follower", "proposal_number", "value", "accepted_value")


class _Event(NamedTuple):
    order: int
    time: int
    span: int
    kind: Kind
    node: Any
    said: dict[str, Any]


def journals_of(table: Table) -> list[Journal]:
    """O(events log events). Raises LimitError for a cluster of too many nodes."""
    resource = table.numbers("scopes", "resource")[table.numbers("spans", "scope")].tolist()

    def inherited(key: str) -> list[Any]:
        around = table.attribute("resources", key)
        own = table.attribute("spans", key)
        return [
            around[at] if value is None else value for value, at in zip(own, resource, strict=True)
        ]

    known = (inherited(names.NODE), table.attribute("spans", "candidate"))
    nodes = [
        next((name for name in each if name is not None), None)
        for each in zip(*known, inherited("service.instance.id"), strict=True)
    ]
    clusters: defaultdict[Any, list[_Event]] = defaultdict(list)
    cluster_of = inherited(names.CLUSTER)
    for event in _events(table, nodes):
        clusters[cluster_of[event.span]].append(event)
    about = [inherited(key) for key in (names.RECORDED, names.ANSWERS, names.ORDERED)]
    return [
        _journal(events, *(column[events[0].span] for column in about))
        for events in clusters.values()
    ]


def _events(table: Table, nodes: list[Any]) -> list[_Event]:
    said = _said(table, "events", (*_FIELDS, *_CLOCKS))
    around = _said(table, "spans", _OF_SPANS)
    spans = table.numbers("events", "parent_id").tolist()
    times = table.numbers("events", "time_unix_nano").tolist()
    events = []
    for own, span, time, name in zip(
        said, spans, times, views.listed(table.events["name"]), strict=True
    ):
        if name in NAMED:
            order = own.get(names.ORDER)
            whole = (
                own if order else {"value": around[span].get("accepted_value")} | around[span] | own
            )
            stamp = order if type(order) is int else time
            events.append(_Event(stamp, time, span, NAMED[name], nodes[span], whole))
    announced = {event.span for event in events if event.kind == Kind.BECAME_LEADER}
    ends = table.numbers("spans", "end_time_unix_nano").tolist()
    span_names = views.listed(table.spans["name"])
    events += [
        _Event(ends[span], ends[span], span, Kind.BECAME_LEADER, nodes[span], around[span])
        for span, won in enumerate(table.attribute("spans", "won"))
        if won is True and span_names[span] == names.RAFT_ELECTION and span not in announced
    ]
    return sorted(events, key=lambda event: event.order)


def _said(table: Table, owner: str, keys: tuple[str, ...]) -> list[dict[str, Any]]:
    said: list[dict[str, Any]] = [{} for _ in range(getattr(table, owner).num_rows)]
    present = set(table.codes(f"{owner[:-1]}_attributes", "key")[1].to_pylist())
    for key in filter(present.__contains__, keys):
        for own, value in zip(said, table.attribute(owner, key), strict=True):
            if value is not None:
                own[key] = value
    return said


def _journal(events: list[_Event], declared: Any, answers: Any, ordered: Any) -> Journal:
    writer = Writer()
    numbers: dict[str | None, int] = {}
    rows: dict[Any, int] = {}  # by logical clock; by sender too, since two nodes may show the same
    for order, time, span, kind, name, said in events:
        node = None if name in (None, "") else str(name)
        number, last = said.get(names.SEQUENCE), numbers.get(node, 0)
        if type(number) is int:
            if number == last and (node, order) in rows:  # exported twice
                continue
            if number != last + 1 and (number, kind) != (1, Kind.RESTARTED):
                writer.add(Kind.EVENTS_MISSING, node, {}, span, time)
            numbers[node] = number
        sent = said.get(names.CAUSE)
        cause = rows.get((str(said.get("from")), sent), rows.get(sent, -1))
        try:
            if node is None and kind >= Kind.LEADER_TRUSTED:
                raise ValueError("the event's node is unknown")  # noqa: TRY301 - as the others
            writer.add(kind, node, said, span, time, cause)
        except ValueError:
            writer.add(Kind.EVENTS_MISSING, node, {}, span, time)
        rows[order] = rows[node, order] = len(writer.rows) - 1
    return writer.journal(
        len(events),
        declared=frozenset(NAMED[name] for name in str(declared).split() if name in NAMED),
        answers=next((when for when in Answers if when.value == answers), Answers.LEAVING),
        in_one_order=ordered is True,
        of_spans=True,
    )
