"""Multi-Paxos: one ballot for all slots, and a leader that keeps it (Paxos Made Simple, 3).

The acceptors of slot s are those named by the commands up to s − α, so a leader may run α slots
ahead of what it has executed. Reads under a lease follow Chandra, Griesemer & Redstone 2007, 5.2.
What is chosen is not kept on disk: a restarted node learns it again.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable, Sequence
from typing import Any, Final, NamedTuple

from spanproof.protocols.node import (
    NOBODY,
    TIMEOUT_NS,
    Effects,
    Node,
    Request,
    Settings,
    election_timeout_ns,
    lease_ns,
)
from spanproof.protocols.paxos.synod import Nack, ballot_above
from spanproof.protocols.store import NOOP, Store
from spanproof.vocabulary.consensus import Kind, voters_text

ELECTION, HEARTBEAT = "election", "heartbeat"
_CATCH_UP: Final = 32  # slots in one message


class Prepare(NamedTuple):
    ballot: int
    first: int  # the first slot that the proposer has not executed


class Promise(NamedTuple):
    ballot: int
    accepted: tuple[tuple[int, int, Request], ...]  # slot, ballot, command


class Accept(NamedTuple):
    ballot: int
    slot: int
    command: Request


class Accepted(NamedTuple):
    ballot: int
    slot: int


class Chosen(NamedTuple):
    commands: tuple[tuple[int, Request], ...]


class Heartbeat(NamedTuple):
    ballot: int
    sent_at: int  # by the leader's clock; it comes back


class Alive(NamedTuple):
    ballot: int
    sent_at: int
    executed: int


class Forward(NamedTuple):
    command: Request


class MultiPaxos(Node):
    """Requests: the commands of `store.py`, and ("acceptors", id, …)."""

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.ballot = self.promised = 0
        self.accepted: dict[int, tuple[int, Request]] = {}
        self.chosen: dict[int, Request] = {}
        self.executed = 0
        self.acceptors = [(1, frozenset(cluster))]  # each from its slot on
        self.store = Store()
        self.waiting: set[Request] = set()
        self.leader, self.seen = NOBODY, 0
        self.lessee, self.leased_until = NOBODY, 0
        self._resign()

    def _resign(self) -> None:
        self.proposing = False
        self.promises: dict[int, dict[int, tuple[int, Request]]] = {}
        self.next = self.reported = 0  # the next slot to propose in; the last that a promise names
        self.queue: deque[Request] = deque()
        self.open: dict[int, tuple[Request, set[int]]] = {}
        self.granted: dict[int, int] = {}

    def on_start(self, io: Effects) -> None:
        io.note(Kind.CONFIGURATION_CHANGED, index=1, value=voters_text(self.cluster))
        io.set_timer(ELECTION, election_timeout_ns(io))

    def on_recover(self, io: Effects, records: Sequence[Any]) -> None:
        for self.ballot, self.promised, slot, command in records:
            if slot:
                self.accepted[slot] = (self.promised, command)
        io.note(Kind.RESTARTED)
        if self.settings.reads == "lease":  # it may have given one just before the crash
            self.leased_until = io.now + TIMEOUT_NS
        self.on_start(io)

    def _persist(self, io: Effects, slot: int = 0, command: Request = ()) -> None:
        io.persist((self.ballot, self.promised, slot, command))

    def _to_all(self, io: Effects, message: Hashable) -> None:
        for node in self.cluster:
            io.send(node, message)

    def _trust(self, io: Effects, leader: int) -> None:
        if leader != self.leader:
            self.leader = leader
            io.note(Kind.LEADER_TRUSTED, peer=leader)

    def _acceptors_of(self, slot: int) -> frozenset[int]:
        return next(acceptors for first, acceptors in reversed(self.acceptors) if first <= slot)

    def _is_majority(self, slot: int, nodes: Any) -> bool:
        acceptors = self._acceptors_of(slot)
        return 2 * len(acceptors.intersection(nodes)) > len(acceptors)

    def _yield_to(self, io: Effects, ballot: int) -> None:
        self.seen = max(self.seen, ballot)
        if self.proposing and ballot > self.ballot:
            self._resign()
            self._trust(io, NOBODY)
            io.cancel_timer(HEARTBEAT)
            io.set_timer(ELECTION, election_timeout_ns(io))

    # -- acceptor

    def _is_bound(self, io: Effects, proposer: int) -> bool:
        return proposer != self.lessee and io.now < self.leased_until

    def on_Prepare(self, io: Effects, proposer: int, prepare: Prepare) -> None:
        """The same ballot gets the same promise again: its first answer may be lost."""
        if prepare.ballot < self.promised or self._is_bound(io, proposer):
            io.attest(Kind.PROMISE_REJECTED, prepare.ballot, -1, proposer, self.promised)
            io.send(proposer, Nack(self.promised))
            return
        if prepare.ballot > self.promised:
            self.promised = prepare.ballot
            self._persist(io)
            self._yield_to(io, prepare.ballot)
            if not self.proposing:
                io.set_timer(ELECTION, election_timeout_ns(io))
        accepted = sorted(
            (slot, *each) for slot, each in self.accepted.items() if slot >= prepare.first
        )
        io.attest(Kind.PROMISE_GIVEN, prepare.ballot, -1, proposer)
        io.send(proposer, Promise(prepare.ballot, tuple(accepted)))

    def on_Accept(self, io: Effects, proposer: int, accept: Accept) -> None:
        ballot, slot, command = accept
        if ballot < self.promised:
            io.attest(Kind.ACCEPT_REJECTED, ballot, slot, proposer, self.promised)
            io.send(proposer, Nack(self.promised))
            return
        if self.accepted.get(slot) != (ballot, command):
            self.promised, self.accepted[slot] = ballot, (ballot, command)
            self._persist(io, slot, command)
            self._yield_to(io, ballot)
        io.attest(Kind.VALUE_ACCEPTED, ballot, slot, proposer, -1, command)
        io.send(proposer, Accepted(ballot, slot))

    def on_Heartbeat(self, io: Effects, leader: int, beat: Heartbeat) -> None:
        if beat.ballot < (highest := max(self.promised, self.seen)):
            io.send(leader, Nack(highest))
        elif not self._is_bound(io, leader):
            self._yield_to(io, beat.ballot)
            self._trust(io, leader)
            if self.settings.reads == "lease":
                self.lessee, self.leased_until = leader, io.now + TIMEOUT_NS
            if leader != self.id:
                io.set_timer(ELECTION, election_timeout_ns(io))
            io.send(leader, Alive(*beat, self.executed))

    # -- proposer

    def on_timer(self, io: Effects, name: str) -> None:
        if name == HEARTBEAT:
            self._beat(io)
            return
        self._resign()
        self._trust(io, NOBODY)
        self.ballot = ballot_above(max(self.ballot, self.promised, self.seen), self.id)
        self.proposing, self.next = True, self.executed + 1
        self._persist(io)
        io.attest(Kind.PREPARE_SENT, self.ballot)
        self._to_all(io, Prepare(self.ballot, self.next))
        io.set_timer(ELECTION, election_timeout_ns(io))

    def _beat(self, io: Effects) -> None:
        """Also asks again for whatever has not been answered."""
        io.set_timer(HEARTBEAT, TIMEOUT_NS // 3)
        self._to_all(io, Heartbeat(self.ballot, io.now))
        for node in self.cluster:
            if node not in self.promises:
                io.send(node, Prepare(self.ballot, self.executed + 1))
        for slot, (command, answered) in self.open.items():
            for node in sorted(self._acceptors_of(slot) - answered):
                io.send(node, Accept(self.ballot, slot, command))

    def on_Nack(self, io: Effects, _acceptor: int, nack: Nack) -> None:
        self._yield_to(io, nack.promised)

    def on_Promise(self, io: Effects, acceptor: int, promise: Promise) -> None:
        if not self.proposing or promise.ballot != self.ballot or acceptor in self.promises:
            return
        self.promises[acceptor] = {
            slot: (ballot, command) for slot, ballot, command in promise.accepted
        }
        for slot, ballot, command in promise.accepted:
            if slot >= self.next:
                io.note(Kind.ACCEPTANCE_REPORTED, self.ballot, slot, acceptor, ballot, command)
                self.reported = max(self.reported, slot)
        io.note(Kind.PROMISE_RECEIVED, self.ballot, -1, acceptor)
        if self.leader != self.id and self._is_majority(self.executed + 1, self.promises):
            self._trust(io, self.id)
            io.cancel_timer(ELECTION)
            self._beat(io)
        self._propose(io)

    def _propose(self, io: Effects) -> None:
        """Phase 2a for each slot whose acceptors are known and have promised."""
        self.next = max(self.next, self.executed + 1) if self.proposing else 0
        while (
            self.proposing
            and self.next <= self.executed + self.settings.alpha
            and self._is_majority(self.next, self.promises)
        ):
            slot, acceptors = self.next, sorted(self._acceptors_of(self.next))
            reports = [
                self.promises[node][slot]
                for node in acceptors
                if slot in self.promises.get(node, ())
            ]
            if reports:
                command = max(reports, key=lambda report: report[0])[1]
            elif slot <= self.reported or (slot < self.acceptors[-1][0] and not self.queue):
                command = NOOP  # a gap, or a slot before new acceptors take over
                io.note(Kind.VALUE_PROPOSED, value=command)
            elif self.queue:
                command = self.queue.popleft()
            else:
                return
            self.next, self.open[slot] = slot + 1, (command, set())
            io.note(Kind.ACCEPT_SENT, self.ballot, slot, value=command)
            for node in acceptors:
                io.send(node, Accept(self.ballot, slot, command))

    def on_Accepted(self, io: Effects, acceptor: int, accepted: Accepted) -> None:
        if accepted.ballot == self.ballot and accepted.slot in self.open:
            command, answered = self.open[accepted.slot]
            answered.add(acceptor)
            if self._is_majority(accepted.slot, answered):
                self._learn(io, accepted.slot, command, self.ballot)
                for node in self.cluster:
                    if node != self.id:
                        io.send(node, Chosen(((accepted.slot, command),)))

    def on_Alive(self, io: Effects, node: int, alive: Alive) -> None:
        if self.proposing and alive.ballot == self.ballot and self.settings.reads == "lease":
            self.granted[node] = max(self.granted.get(node, alive.sent_at), alive.sent_at)
        if behind := range(alive.executed + 1, min(self.executed, alive.executed + _CATCH_UP) + 1):
            io.send(node, Chosen(tuple((slot, self.chosen[slot]) for slot in behind)))

    # -- learner

    def on_Chosen(self, io: Effects, _source: int, chosen: Chosen) -> None:
        for slot, command in chosen.commands:
            self._learn(io, slot, command, -1)

    def _learn(self, io: Effects, slot: int, command: Request, ballot: int) -> None:
        """A slot is executed when all before it are chosen."""
        self.open.pop(slot, None)
        if slot not in self.chosen:
            self.chosen[slot] = command
            io.note(Kind.VALUE_CHOSEN, ballot, slot, value=command)
        while self.executed + 1 in self.chosen:
            self.executed += 1
            self.execute(io, self.chosen[self.executed])
        self._propose(io)

    def execute(self, io: Effects, command: Request) -> None:
        if command[0] == "acceptors":
            first = self.executed + self.settings.alpha
            self.acceptors.append((first, frozenset(command[1:])))
            io.note(Kind.CONFIGURATION_CHANGED, index=first, value=voters_text(command[1:]))
        else:
            self.store.apply(io, command, self.waiting)

    # -- clients

    def on_request(self, io: Effects, request: Request) -> None:
        if request[0] == "get" and self._holds_lease(io):
            io.output(request, self.store.read(request))
            return
        io.note(Kind.VALUE_PROPOSED, value=request)
        self.waiting.add(request)
        self.submit(io, request)

    def submit(self, io: Effects, command: Request) -> None:
        if self.leader != NOBODY:
            io.send(self.leader, Forward(command))

    def on_Forward(self, io: Effects, _source: int, forward: Forward) -> None:
        if self.proposing and forward.command not in self.queue:
            self.queue.append(forward.command)
            self._propose(io)

    def _holds_lease(self, io: Effects) -> bool:
        """Nobody else can get the next slot chosen, and no earlier leader has."""
        slot, oldest = self.executed + 1, io.now - lease_ns(self.settings.drift)
        granting = [node for node, sent_at in self.granted.items() if sent_at > oldest]
        return (
            self.reported < slot
            and self._is_majority(slot, self.promises)
            and self._is_majority(slot, granting)
        )
