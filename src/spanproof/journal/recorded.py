"""Spans → journals, one for each cluster.

An event takes what it does not say from its span. Events go by their logical clock, else by their
times. Where a node's numbers have a gap, or an event cannot be used, the journal says that events
are missing, and nothing is concluded from an absence. `summary_spans.py` reads the spans that sum
up a round.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Any, Final, NamedTuple

import msgspec

from spanproof.journal.events import Answers, Journal, Writer
from spanproof.journal.summaries import Flaw
from spanproof.journal.summary_spans import READERS, Round, Step, is_summary, steps_of
from spanproof.table import Table, views
from spanproof.vocabulary import consensus as names
from spanproof.vocabulary.consensus import EVENTS, NAMED, Kind

_FIELDS: Final = sorted({name for event in EVENTS.values() for name in event.fields})
_CLOCKS: Final = (names.ORDER, names.SEQUENCE, names.CAUSE)
_INHERITED: Final = ("term", "index", "follower", "proposal_number", "value", "accepted_value")
_OF_SPANS: Final = (*names.SUMMARY_KEYS, *_INHERITED, "slot")
_OF_PROCESSES: Final = ("service.name", "host.name", "process.pid")
_OF_ANY_PROPOSER: Final = (Kind.PREPARE_SENT, Kind.ACCEPT_SENT, Kind.VALUE_CHOSEN)
_ANSWERS: Final = (names.PAXOS_PROMISE, names.PAXOS_ACCEPTED)
_NO_PANICS: Final = {
    Kind.PANICKED: f"not recorded: panicked; help: if you record it, list it in {names.RECORDED}"
}


class _Event(NamedTuple):
    """`tie` orders what a coarse clock cannot, in favour of the node: the lower number first."""

    order: int
    tie: int
    span: int
    node: Any
    step: Step


@dataclass
class _Cluster:
    n_records: int = 0
    events: list[_Event] = field(default_factory=list)
    votes: list[_Event] = field(default_factory=list)  # that candidates report
    flaws: Counter[Flaw] = field(default_factory=Counter)
    declared: set[Kind] = field(default_factory=set)

    def add(self, span: int, node: Any, step: Step, tie: int = 0) -> None:
        order = step.fields.get(names.ORDER)
        self.events.append(
            _Event(order if type(order) is int else step.time, tie, span, node, step)
        )

    def add_summary(self, row: int, span: Round, voters: Any) -> None:
        steps = steps_of(span)
        tie = span.number("term", "entry_term", "proposal_number") or 0
        if voters and span.node is not None:
            first = steps[0] if steps else Step(span.start, Kind.LOGGED, {})
            fields = {"voters": voters, names.ORDER: first.fields.get(names.ORDER)}
            steps.insert(0, Step(first.time, Kind.CONFIGURATION_CHANGED, fields))
        for step in steps or [Step(span.start, Kind.LOGGED, {})]:
            self.add(row, span.node, step, tie)
            if step.kind is Kind.VOTE_RECEIVED:
                fields = {"term": step.fields["term"], "candidate": span.node}
                vote = Step(step.time, Kind.VOTE_GRANTED, fields)
                self.votes += [
                    _Event(0, 0, row, n, vote) for n in (step.fields["voter"], span.node)
                ]
        self.flaws.update(span.flaws)
        self.declared |= span.declared


class _Spans:
    """The columns that say whose each span is."""

    def __init__(self, table: Table) -> None:
        self._table = table
        self._resource = table.numbers("scopes", "resource")[table.numbers("spans", "scope")]

    def inherited(self, key: str) -> list[Any]:
        around, own = (self._table.attribute(owner, key) for owner in ("resources", "spans"))
        return [
            around[at] if value is None else value
            for value, at in zip(own, self._resource.tolist(), strict=True)
        ]

    def name_nodes(self, rounds: dict[int, Round], stated: list[Any], run_of: list[int]) -> None:
        """Of summary spans that state no node: it is their process, unless that has several.

        A process with one candidate has that name. One that promises a number twice holds several
        acceptors; so may a service without instance ids, unless others stand beside it.
        """
        instances = self.inherited("service.instance.id")
        columns = [self.inherited(key) for key in _OF_PROCESSES]
        process_of = {
            row: (
                run_of[row],
                str(instances[row] or "/".join(str(c[row]) for c in columns if c[row] is not None)),
            )
            for row in rounds
        }
        candidates: defaultdict[tuple[int, str], set[Any]] = defaultdict(set)
        promised: Counter[tuple[tuple[int, str], Any, Any]] = Counter()
        answering, winners = set(), {}
        for row, span in rounds.items():
            if span.name == names.RAFT_ELECTION and stated[row] is not None:
                candidates[process_of[row]].add(str(stated[row]))
                if span.outcome(Kind.BECAME_LEADER, "election_won", "won"):
                    winners[process_of[row], span.number("term")] = stated[row]
            elif span.name in _ANSWERS and stated[row] is None:
                answering.add(process_of[row])
                numbers = (span.number("proposal_number"), span.number("slot"))
                promised[process_of[row], *numbers] += len(span.of(Kind.PROMISE_GIVEN))
        shared = {process for (process, number, _), n in promised.items() if n > 1 and number}
        n_answering = Counter(run for run, _name in answering)
        for row, span in rounds.items():
            run, name = process = process_of[row]
            if stated[row] is not None:
                continue
            if span.name in _ANSWERS:
                is_one = process not in shared and (instances[row] or n_answering[run] > 1)
                span.node = name if is_one else None
            elif span.name == names.RAFT_LOG_REPLICATION and (own := candidates[process]):
                winner = winners.get((process, span.number("entry_term")))
                span.node = min(own) if len(own) == 1 else winner

    def n_children(self, span_names: list[Any]) -> Counter[int]:
        """By row: how many followers the span has `append_entries` children for."""
        table = self._table
        traces, ids, parents = (
            table.spans[key].to_pylist() for key in ("trace_id", "span_id", "parent_span_id")
        )
        rows = {key: row for row, key in enumerate(zip(traces, ids, strict=True))}
        children = {
            (rows.get((traces[row], parents[row]), -1), str(follower))
            for row, follower in enumerate(table.attribute("spans", "follower"))
            if follower is not None and span_names[row] == names.APPEND_ENTRIES
        }
        return Counter(parent for parent, _follower in children)


def journals_of(table: Table, runs: Sequence[int] = ()) -> list[Journal]:
    """O(events log events). Raises LimitError for a cluster of too many nodes.

    `runs`: that of each span, where each run has clusters of its own.
    """
    spans, span_names = _Spans(table), views.listed(table.spans["name"])
    stated = [
        candidate if node is None else node
        for node, candidate in zip(
            spans.inherited(names.NODE), table.attribute("spans", "candidate"), strict=True
        )
    ]
    instances, cluster_of = spans.inherited("service.instance.id"), spans.inherited(names.CLUSTER)
    events = _events(table)
    starts, ends = (table.numbers("spans", f"{at}_time_unix_nano") for at in ("start", "end"))
    rows = sorted({*events, *(row for row, name in enumerate(span_names) if name in READERS)})
    are_ours = all(events[row] and _is_numbered(events[row]) for row in rows)
    attributes = _attributes(table, "spans", () if are_ours else _OF_SPANS)
    run_of = _join_continued(runs, instances, events) if runs else [0] * len(table)
    clusters: dict[tuple[str, int], _Cluster] = {}
    rounds: dict[int, Round] = {}
    for row in rows:
        cluster = clusters.get(key := (str(cluster_of[row]), run_of[row])) or _Cluster()
        clusters[key], node = cluster, instances[row] if stated[row] is None else stated[row]
        cluster.n_records += max(len(events[row]), 1)
        if span_names[row] in READERS:
            times = (int(starts[row]), int(ends[row]))
            span = Round(span_names[row], node, *times, attributes[row], events[row])
            if is_summary(span):
                rounds[row] = span
                continue
        for step in events[row]:
            is_whole = step.fields.get(names.ORDER)
            cluster.add(row, node, step if is_whole else _completed(step, attributes[row]))
    if rounds:
        spans.name_nodes(rounds, stated, run_of)
        n_children, voters = spans.n_children(span_names), spans.inherited(names.VOTERS)
        for row, span in rounds.items():
            span.n_children = n_children[row]
            clusters[str(cluster_of[row]), run_of[row]].add_summary(row, span, voters[row])
    keys = (names.RECORDED, names.ANSWERS, names.ORDERED, names.DOUBTS)
    about = [spans.inherited(key) for key in keys]
    found = [cluster for cluster in clusters.values() if cluster.events]
    for cluster in found:
        cluster.events.sort(key=lambda event: event[:2])
    found.sort(key=lambda cluster: cluster.events[0].order)
    return [_journal(each, *(column[each.events[0].span] for column in about)) for each in found]


def _is_numbered(steps: list[Step]) -> bool:
    """Such events need nothing of their span."""
    return all(step.fields.get(names.ORDER) and names.SEQUENCE in step.fields for step in steps)


def _completed(step: Step, span: dict[str, Any]) -> Step:
    around = {"value": span.get("accepted_value")} | {k: span[k] for k in _INHERITED if k in span}
    return step._replace(fields={**around, **step.fields})


def _join_continued(
    runs: Sequence[int], nodes: list[Any], events: dict[int, list[Step]]
) -> list[int]:
    """The run of each span; one in which a node begins by restarting is part of the one before."""
    first: dict[tuple[int, str], Step] = {}
    for row, steps in events.items():
        for step in (each for each in steps if each.kind is not Kind.CONFIGURATION_CHANGED):
            key = (runs[row], str(nodes[row]))
            first[key] = min(first.get(key, step), step, key=lambda each: each.time)
    continued = {run for (run, _node), step in first.items() if step.kind is Kind.RESTARTED}
    number = list(accumulate(int(run not in continued) for run in range(max(runs) + 1)))
    return [number[run] for run in runs]


def _events(table: Table) -> defaultdict[int, list[Step]]:
    """Those whose names we know, by the row of their span."""
    events = defaultdict(list)
    for fields, span, time, name in zip(
        _attributes(table, "events", (*_FIELDS, *_CLOCKS)),
        table.numbers("events", "parent_id").tolist(),
        table.numbers("events", "time_unix_nano").tolist(),
        views.listed(table.events["name"]),
        strict=True,
    ):
        if name in NAMED:
            events[span].append(Step(time, NAMED[name], fields))
    return events


def _attributes(table: Table, owner: str, keys: tuple[str, ...]) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = [{} for _ in range(getattr(table, owner).num_rows)]
    present = set(table.codes(f"{owner[:-1]}_attributes", "key")[1].to_pylist())
    for key in present.intersection(keys):
        for own, value in zip(found, table.attribute(owner, key), strict=True):
            if value is not None:
                own[key] = value
    return found


def _in_order(cluster: _Cluster) -> Iterator[_Event]:
    """A vote that a candidate received was granted. When is unknown, so it comes last, and is left
    out where it would be compared with the voter's fsyncs."""
    yield from cluster.events
    if all(event.step.kind is not Kind.STATE_PERSISTED for event in cluster.events):
        fields = ((vote, *vote.step.fields.values()) for vote in cluster.votes)
        yield from {(str(vote.node), *map(str, rest)): vote for vote, *rest in fields}.values()


def _journal(cluster: _Cluster, declared: Any, answers: Any, ordered: Any, doubts: Any) -> Journal:
    writer, summaries = Writer(), []
    numbers: dict[str | None, int] = {}
    rows: dict[Any, int] = {}  # by logical clock; by sender too, since two nodes may show the same
    for order, _tie, span, name, (time, kind, fields, summary) in _in_order(cluster):
        node = None if name in (None, "") else str(name)
        number, last = fields.get(names.SEQUENCE), numbers.get(node, 0)
        if type(number) is int:
            if number == last and (node, order) in rows:  # exported twice
                continue
            if number != last + 1 and (number, kind) != (1, Kind.RESTARTED):
                writer.add(Kind.EVENTS_MISSING, node, {}, span, time)
            numbers[node] = number
        sent = fields.get(names.CAUSE)
        sent = sent if type(sent) is int else None
        cause = rows.get((str(fields.get("from")), sent), rows.get(sent, -1))
        if lacking := _add(writer, kind, node, fields, (span, time, cause)):
            cluster.flaws[Flaw(f"{kind.name.lower()} event", lacking)] += 1
            writer.add(Kind.EVENTS_MISSING, node, {}, span, time)
        elif summary:
            summaries.append(summary._replace(row=len(writer.rows) - 1))
        rows[order] = rows[node, order] = len(writer.rows) - 1
    named = {NAMED[name] for name in str(declared).split() if name in NAMED}
    is_by_hand = not numbers and doubts is None and Kind.PANICKED not in named
    return writer.journal(
        cluster.n_records,
        declared=frozenset(named | cluster.declared),
        answers=next((when for when in Answers if when.value == answers), Answers.LEAVING),
        in_one_order=ordered is True,
        of_spans=True,
        from_log=doubts is not None,
        doubts=_NO_PANICS if is_by_hand else _parse_doubts(doubts),
        summaries=summaries,
        is_summed_up=bool(cluster.declared) and not numbers,
        is_numbered=bool(numbers),
        first_order=cluster.events[0].order,
        flaws=cluster.flaws,
    )


def _add(
    writer: Writer, kind: Kind, node: str | None, fields: Any, where: tuple[int, int, int]
) -> str:
    """What the event lacks, if it could not be written."""
    if node is None and kind >= Kind.LEADER_TRUSTED and kind not in _OF_ANY_PROPOSER:
        return f"a node ({names.NODE} or service.instance.id)"
    try:
        writer.add(kind, node, fields, *where)
    except ValueError:
        event = EVENTS[kind]
        required = list(event.fields)[: event.n_required]
        absent = [name for name in required if fields.get(name) is None]
        return " and ".join(absent) or "whole numbers in its fields"
    return ""


def _parse_doubts(text: Any) -> dict[Kind, str]:
    try:
        named = msgspec.json.decode(text or "{}", type=dict[str, str])
    except (msgspec.DecodeError, TypeError):
        return dict.fromkeys(Kind, f"the attribute {names.DOUBTS} cannot be read")
    return {NAMED[name]: why for name, why in named.items() if name in NAMED}
