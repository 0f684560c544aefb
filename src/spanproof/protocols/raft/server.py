"""`Server`: a Raft node that any client may ask, and that takes requests in batches.

A follower hands requests to its leader, and again to the next one; sessions let each run once (the
thesis, 6.2 and 6.3). It answers a write when it applies the entry itself.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, Final, NamedTuple

from spanproof.protocols.node import NOBODY, TIMEOUT_NS, Effects, Node, Request, Settings
from spanproof.protocols.raft.follower import LEADER
from spanproof.protocols.raft.node import Raft
from spanproof.protocols.store import COMMANDS

RETRY: Final = "retry"
_AGAIN_NS: Final = 2 * TIMEOUT_NS
_TRIES: Final = 12


class Submit(NamedTuple):
    """To the node itself: whatever is asked until it arrives goes in one batch."""


class Forward(NamedTuple):
    requests: tuple[Request, ...]


class Answer(NamedTuple):
    request: Request
    result: Hashable


class Server(Raft):
    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.unsent: dict[Request, None] = {}
        self.n_tries: dict[Request, int] = {}  # of what may still be waiting
        self.askers: dict[Request, int] = {}  # of the reads that this leader has yet to answer

    def on_request(self, io: Effects, request: Request) -> None:
        if request[0] not in COMMANDS:
            super().on_request(io, request)
            return
        if not self.n_tries:
            io.set_timer(RETRY, _AGAIN_NS)
        self.n_tries[request] = 0
        self.waiting.add(request)
        self._queue(io, request)

    def _queue(self, io: Effects, request: Request) -> None:
        if not self.unsent:
            io.send(self.id, Submit())
        self.unsent[request] = None

    def trust(self, io: Effects, leader: int) -> None:
        if leader not in (self.leader, NOBODY):
            self.askers.clear()
            for request in self.n_tries:
                if request in self.waiting:
                    self._queue(io, request)
        super().trust(io, leader)

    def on_timer(self, io: Effects, name: str) -> None:
        if name != RETRY:
            super().on_timer(io, name)
            return
        tried, self.n_tries = self.n_tries, {}
        for request, n in tried.items():
            if n == _TRIES:
                self.waiting.discard(request)
            elif request in self.waiting:
                self.n_tries[request] = n + 1
                if n:
                    self._queue(io, request)
        if self.n_tries:
            io.set_timer(RETRY, _AGAIN_NS)

    def on_message(self, io: Effects, source: int, message: Any) -> None:
        """The messages of this class belong to no term."""
        if type(message) in (Submit, Forward, Answer):
            Node.on_message(self, io, source, message)
        else:
            super().on_message(io, source, message)

    def on_Submit(self, io: Effects, _source: int, _submit: Submit) -> None:
        requests, self.unsent = tuple(self.unsent), {}
        if self.leader == self.id:
            self.on_Forward(io, self.id, Forward(requests))
        elif self.leader != NOBODY:
            io.send(self.leader, Forward(requests))

    def on_Forward(self, io: Effects, source: int, forward: Forward) -> None:
        if self.role != LEADER or self.successor != NOBODY:
            return
        logged, reads = list[Request](), list[Request]()
        for request in forward.requests:
            is_read = request[0] == "get" and self.settings.reads != "log"
            (reads if is_read else logged).append(request)
        if reads:
            self.askers |= dict.fromkeys(reads, source)
            self.read(io, *reads)
        if logged:
            self.append(io, *logged)

    def answer(self, io: Effects, request: Request) -> None:
        if (asker := self.askers.pop(request, NOBODY)) != NOBODY:
            io.send(asker, Answer(request, self.store.read(request)))

    def on_Answer(self, io: Effects, _source: int, answer: Answer) -> None:
        if answer.request in self.waiting:
            self.waiting.remove(answer.request)
            io.output(*answer)

    def compact(self, io: Effects) -> None:
        """A snapshot costs as much as the store is large: it waits for as many entries (5.1.2)."""
        if self.applied - self.log.snapshot.last >= len(self.store.data):
            super().compact(io)


def serving(node: type[Node]) -> type[Node]:
    """Raft, or one of its mutants, as a server."""
    return Server if node is Raft else type(node.__name__, (node, Server), {})
