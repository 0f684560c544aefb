"""A recorded run of tasks and channels, as a case for a process of the π-calculus.

An event is a communication: a send together with its receive, or a send that nobody received.
Events are ordered by their tasks, by forks and joins, and by signals; never by clocks. The whole
recording is one case, since tasks that talk to each other need not share a trace.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from spanproof.execution.events import Execution, Op
from spanproof.execution.losses import Losses
from spanproof.execution.recorded import execution_of
from spanproof.execution.records import Records
from spanproof.execution.steps import Maker
from spanproof.recording import Recording
from spanproof.table import Table
from spanproof.table.values import python_value
from spanproof.topics.processes.conformance.mobile_model import Communication, Matched
from spanproof.topics.processes.conformance.posets import Case, Causes, Poset, coded
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.process import AnyProcess
from spanproof.topics.processes.pi.process import PiProcess
from spanproof.vocabulary import concurrency as names


class _Event(NamedTuple):
    said: Communication
    task: str
    synchronous: bool
    rows: list[int]  # its spans, the send first


def case(
    recording: Recording, process: PiProcess, bounds: Bounds = DEFAULT
) -> tuple[Case, AnyProcess]:
    """The run, and the process over the run's own channels."""
    table, records = recording.identity.table, Records(recording.identity)
    unjudged = Case(recording.inputs[0].path if recording.inputs else "recorded", None, (), ())
    events = _events(table, records) if len(records) else []
    if obstacle := _obstacle(events):
        return unjudged._replace(gap=obstacle), process
    try:
        poset = _poset(execution_of(recording.identity), events, bounds)
    except BoundError as error:
        return unjudged._replace(gap=str(error)), process
    if poset is None:
        return unjudged._replace(
            gap="the order of its events has a cycle (run spanproof check)"
        ), process
    spans = table.spans.select(["span_id", "name"]).take([event.rows[0] for event in events])
    lossy = Losses(records, Maker(records)).lossy.any()
    found = Case(
        unjudged.id,
        poset,
        [(span or b"").hex() for span in spans["span_id"].to_pylist()],
        [event.task for event in events],
        spans["name"].to_pylist(),
        gap="some operations of its tasks are missing" if lossy else "",
    )
    return found, Matched(process, poset, [events[i].said for i in poset.given.tolist()], bounds)


def _events(table: Table, records: Records) -> list[_Event]:
    texts = [*records.texts.to_pylist(), "unknown"]
    channel, task = records.codes(names.CHANNEL_ID), records.codes(names.PROC)
    message, carried = (
        records.numbers(names.MESSAGE_SEQ),
        table.attribute("spans", names.MESSAGE_CHANNELS),
    )
    synchronous = records.has(names.CHANNEL_KIND, "rendezvous")
    sends = np.flatnonzero(records.named(names.CHANNEL_SEND))
    receives = np.flatnonzero(records.named(names.CHANNEL_RECV) & (message >= 0))
    several = len(set(records.process[sends])) > 1  # each process numbers its own channels
    events: dict[object, _Event] = {}
    for i in (*sends.tolist(), *receives.tolist()):
        row, instance = int(records.span[i]), records.process[i]
        sent = python_value(carried[row]) if isinstance(carried[row], bytes) else None
        ids = [texts[channel[i]], *(sent if isinstance(sent, list) else ())]
        channels = tuple(f"{x!s}@{instance}" if several else str(x) for x in ids)
        said = Communication(channels, received=bool(message[i] >= 0))
        event = _Event(said, str(texts[task[i]]), synchronous[i], [])
        events.setdefault((channels[0], message[i]) if said.received else i, event).rows.append(row)
    return list(events.values())


def _obstacle(events: list[_Event]) -> str:
    """Why the recording cannot be judged."""
    for event in events:
        if not event.synchronous:
            return f"{event.said.channels[0]} is not synchronous, as the π-calculus requires"
    return "" if events else "it has no sends on traced channels; use --map to check other spans"


def _poset(execution: Execution, events: list[_Event], bounds: Bounds) -> Poset | None:
    """All steps of an event's spans become one node: the last of them."""
    event_of = {row: k for k, event in enumerate(events) for row in event.rows}
    steps = [(i, event_of[row]) for i, row in enumerate(execution.row.tolist()) if row in event_of]
    n = len(execution) + len(events)
    node, merged = np.arange(len(execution), n), np.arange(n)
    for i, k in steps:
        node[k] = i
    for i, k in steps:
        merged[i] = node[k]
    edges = merged[np.array(list(_edges(execution)), np.int64).reshape(-1, 2)]
    cause, effect = edges[edges[:, 0] != edges[:, 1]].T
    _, sender = coded([event.task for event in events])
    return Causes(n, cause, effect, bounds).poset(node, [e.said.label for e in events], sender)


def _edges(execution: Execution) -> Iterator[tuple[int, int]]:
    last: dict[int, int] = {}  # step, by task
    posted: dict[int, int] = {}  # step, by signal
    columns = execution.thread, execution.op, execution.object, execution.token
    for i, (task, op, other, token) in enumerate(zip(*(c.tolist() for c in columns), strict=True)):
        if task in last:
            yield last[task], i
        last[task] = i
        if op == Op.FORK:
            last.setdefault(other, i)
        elif op == Op.JOIN and other in last:
            yield last[other], i
        elif op == Op.POST:
            posted[token] = i
        elif op == Op.TAKE and token in posted:
            yield posted[token], i
