"""A world's record → a journal, the clients' operations, and spans of both."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from dataclasses import replace
from importlib.metadata import version
from typing import Any, Final

import numpy as np

from spanproof.history import Operation
from spanproof.journal import Journal, Writer
from spanproof.journal.spans import Call, spans_of
from spanproof.simulation.host import CALM, FAULT, LOST, REQUEST, SETTLE, START, SYNC, TIMER
from spanproof.simulation.world import World
from spanproof.table import Table
from spanproof.vocabulary import consensus, operations
from spanproof.vocabulary.consensus import Kind

_KINDS: Final = {
    TIMER: Kind.TIMER_FIRED,
    SYNC: Kind.DISK_SYNCED,
    REQUEST: Kind.REQUEST_RECEIVED,
    FAULT: Kind.FAULT_INJECTED,
    LOST: Kind.MESSAGE_LOST,
    START: Kind.LOGGED,
    CALM: Kind.NETWORK_CALMED,
    SETTLE: Kind.SETTLED,
}


def journal_of(world: World, *, with_steps: bool = True) -> Journal:
    """Without steps it lacks the events that no verdict depends on, and is made sooner."""
    writer = Writer()
    nodes = {node: writer.nodes[str(node)] for node in world.ids} | {-1: -1}
    values, steps = writer.values, world.steps
    rows = [
        (
            kind,
            nodes[node],
            term,
            index,
            nodes.get(peer, -1),
            mark,
            values[value],
            -1,
            step,
            steps[step - 1][0],
        )
        for kind, node, term, index, peer, mark, value, step in world.notes
    ]
    for number, (at, _tie, node, source, what, cause) in enumerate(steps, 1):
        if with_steps or source in (CALM, SETTLE):
            index, peer, mark, value = _columns(source, what)
            head = (_KINDS.get(source, Kind.MESSAGE_RECEIVED), nodes[node], -1, index, nodes[peer])
            writer.rows.append((*head, mark, values[value], cause or -1, number, at))
    writer.rows = sorted(
        writer.rows + rows, key=lambda row: row[8]
    )  # stable: a step, then its notes
    journal = writer.journal(
        len(writer.rows), declared=world.setup.protocol.declared, in_one_order=True
    )
    caused = journal.cause > 0
    journal.cause[caused] = np.searchsorted(journal.place, journal.cause[caused], side="right") - 1
    return replace(journal, values=list(map(spoken, journal.values)))


def _columns(source: int, what: Any) -> tuple[int, int, int, Hashable]:
    """Index, peer, mark and value of a step's own event."""
    if source >= 0:
        return -1, source, -1, type(what).__name__
    if source == LOST:
        return -1, what[0], -1, what[1]
    if source == SETTLE:
        return what[0], -1, what[1], None
    return (
        -1,
        -1,
        -1,
        {START: "start", CALM: None}.get(source, str(what) if source == FAULT else what),
    )


def spoken(value: Any) -> str:
    """A command, a request or any other value as text."""
    match value:
        case ("put", client, number, key, written):
            return f"put {key}={written} by client {client}" + (
                f" #{number}" if number != written else ""
            )
        case ("get", client, number, key):
            return f"get {key} by client {client} #{number}"
        case tuple() if type(value) is tuple:
            return " ".join(map(spoken, value)).strip()
        case _:
            return str(value)


def operations_of(world: World) -> list[Operation]:
    """Each write and each answered read of a key, from its first request to its first answer."""
    answers = {
        request: (world.steps[step - 1][0], result)
        for step, request, result in reversed(world.outputs)
    }
    asked = {step[4]: step[0] for step in reversed(world.steps) if step[3] == REQUEST}
    found = []
    for request, at in reversed(asked.items()):
        returned, result = answers.get(request, (None, None))
        match request:
            case ("put", _client, _number, key, value):
                outcome = "info" if returned is None else "ok"
                found.append(
                    Operation("write", value, None, at, returned, outcome=outcome, key=key)
                )
            case ("get", _client, _number, key) if returned is not None:
                found.append(Operation("read", None, result, at, returned, key=key))
    return found


def table_of(world: World, config_hash: str) -> Table:
    """The run as one trace."""
    setup = world.setup
    about = {
        "service.version": version("spanproof"),
        consensus.SEED: setup.seed,
        consensus.CONFIG_HASH: config_hash,
    }
    return spans_of(
        journal_of(world), service=setup.protocol.name, about=about, calls=_calls(world)
    )


def _calls(world: World) -> Iterator[Call]:
    for number, op in enumerate(operations_of(world), 1):
        said = {
            operations.SESSION: f"call {number}",  # clients do not wait for their answers
            operations.OBJECT: "register",
            operations.LEVEL: "linearizable",
            operations.COMPLETE: True,
            operations.FUNCTION: op.f,
            operations.KEY: op.key,
            operations.OUTCOME: op.outcome,
        }
        said |= {operations.ARGUMENT: op.arg} if op.f == "write" else {operations.RESULT: op.ret}
        yield Call(
            f"{op.f} {op.key}", op.invoke, world.now if op.returned is None else op.returned, said
        )
