"""Quorum stores: each node coordinates, asks `r` of the N replicas and writes to `w`.

A write first asks for the highest version, and a read may write back what it found. With r + w > N
and write-back that is the register of Attiya, Bar-Noy & Dolev 1995, for several writers as in Lynch
& Shvartsman 1997. Any other setting is Dynamo's (DeCandia et al. 2007), and only converges.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple

from spanproof.protocols.node import TIMEOUT_NS, Effects, Request, Settings
from spanproof.protocols.protocol import Mutant
from spanproof.protocols.replicas.gossip import REPLICATED, Cell, Replica

RETRY: Final = "retry"
_TRIES: Final = 20


class Query(NamedTuple):
    request: Request


class Found(NamedTuple):
    request: Request
    cell: Cell


class Update(NamedTuple):
    request: Request
    cell: Cell


class Updated(NamedTuple):
    request: Request


@dataclass
class _Call:
    question: Query | Update
    newest: Cell | None = None
    answered: set[int] = field(default_factory=set)
    n_tries: int = 0


def sizes(settings: Settings, n_nodes: int) -> tuple[int, int]:
    """(r, w): 0 is a majority, and more than all is all."""
    r, w = (min(getattr(settings, name, 0) or n_nodes // 2 + 1, n_nodes) for name in "rw")
    return r, w


class Quorum(Replica):
    """Requests: "put" and "get" of `store.py`, none of them twice."""

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.r, self.w = sizes(settings, len(cluster))
        self.calls: dict[Request, _Call] = {}

    def writes_back(self) -> bool:
        """Without it, a read can return a write in progress, and a later read the value before."""
        return getattr(self.settings, "write_back", True)

    # -- coordinator

    def on_request(self, io: Effects, request: Request) -> None:
        if not self.calls:
            io.set_timer(RETRY, TIMEOUT_NS)
        self._ask(io, _Call(Query(request)))

    def _ask(self, io: Effects, call: _Call) -> None:
        self.calls[call.question.request] = call
        for node in self.cluster:
            if node not in call.answered:
                io.send(node, call.question)

    def on_timer(self, io: Effects, name: str) -> None:
        if name != RETRY:
            super().on_timer(io, name)
            return
        calls, self.calls = self.calls, {}
        for call in calls.values():
            call.n_tries += 1
            if call.n_tries < _TRIES:
                self._ask(io, call)
                io.set_timer(RETRY, TIMEOUT_NS)

    def on_Found(self, io: Effects, source: int, found: Found) -> None:
        request, cell = found
        if (call := self.calls.get(request)) is None or type(call.question) is not Query:
            return
        call.answered.add(source)
        if call.newest is not None and call.newest.version > cell.version:
            cell = call.newest
        call.newest = cell
        if len(call.answered) < self.r:
            return
        if request[0] == "put":
            _put, client, number, key, value = request
            cell = Cell(key, None, (cell.version[0] + 1, client, number), value)
        elif not self.writes_back():
            self._answer(io, request, cell.value)
            return
        self._ask(io, _Call(Update(request, cell)))

    def on_Updated(self, io: Effects, source: int, updated: Updated) -> None:
        request = updated.request
        if (call := self.calls.get(request)) and isinstance(call.question, Update):
            call.answered.add(source)
            if len(call.answered) >= self.w:
                self._answer(io, request, call.question.cell.value if request[0] == "get" else None)

    def _answer(self, io: Effects, request: Request, result: Any) -> None:
        del self.calls[request]
        io.output(request, result)

    # -- replica

    def on_Query(self, io: Effects, source: int, query: Query) -> None:
        io.send(source, Found(query.request, self.cell(query.request[3])))

    def on_Update(self, io: Effects, source: int, update: Update) -> None:
        # The cell is gossiped to the coordinator too: it sends an update before its own copy is
        # on disk, so a crash can take the cell from it while all others have it.
        self.merge(io, update.cell, self.id)
        io.send(source, Updated(update.request))


class _NoWriteBack(Quorum):
    def writes_back(self) -> bool:
        return False


def _level(settings: Settings, n_nodes: int) -> str:
    is_strict = sum(sizes(settings, n_nodes)) > n_nodes
    return "linearizable" if is_strict and settings.write_back else "eventual"


QUORUM: Final = replace(
    REPLICATED,
    name="quorum",
    node=Quorum,
    settings={"r": (0, 1, 2, 3), "w": (0, 1, 2, 3), "write_back": (True, False)},
    level=_level,
)
ABD: Final = replace(
    REPLICATED,
    name="abd",
    node=Quorum,
    level=lambda _settings, _n_nodes: "linearizable",
    mutants={
        "no-write-back": Mutant(
            _NoWriteBack,
            "a read does not write back the value that it returns",
            ("consistency.linearizable",),
            faults="loss=0.3,requests=200,duration=300ms",
        )
    },
)
