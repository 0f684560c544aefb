"""A world's record → a journal, the clients' operations, and spans of both."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from dataclasses import replace
from importlib.metadata import version
from itertools import dropwhile
from typing import Any, Final

import numpy as np

from spanproof.history import Operation
from spanproof.journal import Journal, Writer
from spanproof.journal.spans import Call, spans_of
from spanproof.protocols.node import Request
from spanproof.protocols.store import LAST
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
_OPERATIONS: Final = {  # request: its object and function in a history
    "put": ("register", "write"),
    "get": ("register", "read"),
    "add": ("counter", "add"),
    "count": ("counter", "read"),
    "insert": ("set", "add"),
    "members": ("set", "read"),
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
        case ("add" | "insert" as what, client, _number, key, amount):
            return f"{what} {amount} to {key} by client {client}"
        case ("get" | "count" | "members" as what, client, number, key):
            return f"{what} {key}" + (f" by client {client} #{number}" if client != LAST else "")
        case tuple() if type(value) is tuple:
            return " ".join(map(spoken, value)).strip()
        case _:
            return str(value)


def level_of(world: World) -> str:
    return world.setup.protocol.level(world.setup.settings, len(world.ids))


def histories_of(world: World) -> dict[str, list[Operation]]:
    """By object: each update and each answered read, from its first request to its first answer.

    Of a store that only promises to converge, the reads are the last ones, on the calm network.
    """
    answers = {
        request: (world.steps[step - 1][0], result)
        for step, request, result in reversed(world.outputs)
    }
    asked = {step[4]: step[0] for step in reversed(world.steps) if step[3] == REQUEST}
    counting = last_reads(world) if level_of(world) == "eventual" else answers
    found: dict[str, list[Operation]] = {}
    for request, at in reversed(asked.items()):
        if len(request) not in (4, 5) or request[0] not in _OPERATIONS:
            continue
        (kind, f), (returned, result) = _OPERATIONS[request[0]], answers.get(request, (None, None))
        if f != "read" or (returned is not None and request in counting):
            arg, outcome = (
                None if f == "read" else request[-1],
                "info" if returned is None else "ok",
            )
            session = f"call {sum(map(len, found.values())) + 1}"  # clients do not wait for answers
            if request[1] == LAST:
                session += f" at node {request[2]}"
            found.setdefault(kind, []).append(
                Operation(f, arg, result, at, returned, session, outcome, request[3])
            )
    return found


def last_reads(world: World) -> dict[Request, int]:
    """Those that were asked for once the network was calm, each with its node."""
    calm = dropwhile(lambda step: step[3] != CALM, world.steps)
    asked = ((step[4], step[2]) for step in calm if step[3] == REQUEST)
    return {request: node for request, node in asked if request[1:2] == (LAST,)}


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
    level = level_of(world)
    for kind, history in histories_of(world).items():
        shared = {operations.OBJECT: kind, operations.LEVEL: level, operations.COMPLETE: True}
        if level == "eventual":
            shared |= {operations.ID: kind, operations.SETTLING: 0}
        for op in history:
            said = {
                operations.SESSION: op.process,
                **shared,
                operations.FUNCTION: op.f,
                operations.KEY: op.key,
                operations.OUTCOME: op.outcome,
            }
            said |= {operations.RESULT: op.ret} if op.f == "read" else {operations.ARGUMENT: op.arg}
            end = world.now if op.returned is None else op.returned
            yield Call(f"{op.f} {op.key}", op.invoke, end, said)
