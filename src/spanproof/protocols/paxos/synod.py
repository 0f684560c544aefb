"""Single-decree Paxos. Every node is proposer, acceptor and learner.

Each rule that a mutant breaks is a method of its own.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Any, Final, NamedTuple

from spanproof.protocols.node import Effects, Node, Request, Settings, election_timeout_ns
from spanproof.vocabulary.consensus import Kind, voters_text

ROUND: Final = 100  # a ballot is ROUND × round + proposer: ordered, and never two proposers'
RETRY: Final = "retry"


class Prepare(NamedTuple):
    """Phase 1a: a proposer asks for promises."""

    ballot: int


class Promise(NamedTuple):
    """Phase 1b: an acceptor's promise, with the ballot and value that it last accepted.

    `accepted` is 0 if the acceptor has not accepted any proposal.
    """

    ballot: int
    accepted: int
    value: Any


class Accept(NamedTuple):
    """Phase 2a: a proposer asks that this value be accepted."""

    ballot: int
    value: Any


class Accepted(NamedTuple):
    """Phase 2b: an acceptor has accepted this value."""

    ballot: int
    value: Any


class Nack(NamedTuple):
    """A refusal, with the ballot that the acceptor has promised."""

    promised: int


def ballot_above(seen: int, proposer: int) -> int:
    return (seen // ROUND + 1) * ROUND + proposer


class Synod(Node):
    """Requests: ("propose", value)."""

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.ballot = self.promised = self.accepted = 0  # on disk, with `value`
        self.value: Any = None
        self.wish: Any = None
        self.seen = 0  # the highest ballot that a refusal named
        self.promises: dict[int, Promise] | None = None  # during phase 1
        self.acceptors: dict[Hashable, set[int]] = {}
        self.learned: list[Any] = []

    def on_start(self, io: Effects) -> None:
        io.note(Kind.CONFIGURATION_CHANGED, value=voters_text(self.cluster))

    def on_recover(self, io: Effects, records: Sequence[Any]) -> None:
        if records:
            self.ballot, self.promised, self.accepted, self.value = records[-1]
        self.recovered()
        io.note(Kind.RESTARTED)

    def recovered(self) -> None:
        """Everything that was on disk is loaded."""

    def _persist(self, io: Effects) -> None:
        """2.5: an acceptor's answer, and a proposer's highest ballot, are on disk before they
        leave."""
        io.persist((self.ballot, self.promised, self.accepted, self.value))

    def _to_all(self, io: Effects, message: Hashable) -> None:
        for node in self.cluster:
            io.send(node, message)

    # -- proposer: 2.2

    def on_request(self, io: Effects, request: Request) -> None:
        if self.wish is None and not self.learned:
            _propose, self.wish = request
            io.note(Kind.VALUE_PROPOSED, value=self.wish)
            self.on_timer(io, RETRY)

    def next_ballot(self) -> int:
        return ballot_above(max(self.ballot, self.promised, self.seen), self.id)

    def on_timer(self, io: Effects, _name: str) -> None:
        """Phase 1a. Random time-outs end a duel of proposers (2.4)."""
        self.ballot, self.promises = self.next_ballot(), {}
        self._persist(io)
        io.attest(Kind.PREPARE_SENT, self.ballot)
        self._to_all(io, Prepare(self.ballot))
        io.set_timer(RETRY, election_timeout_ns(io))

    def on_Promise(self, io: Effects, acceptor: int, promise: Promise) -> None:
        """Phase 2a, once for a ballot."""
        if self.promises is None or promise.ballot != self.ballot or acceptor in self.promises:
            return
        self.promises[acceptor] = promise
        if promise.accepted:
            io.note(
                Kind.ACCEPTANCE_REPORTED, self.ballot, -1, acceptor, promise.accepted, promise.value
            )
        io.note(Kind.PROMISE_RECEIVED, self.ballot, -1, acceptor)
        if 2 * len(self.promises) > len(self.cluster):
            value = self.value_for([each for each in self.promises.values() if each.accepted])
            self.promises = None
            io.note(Kind.ACCEPT_SENT, self.ballot, value=value)
            self._to_all(io, Accept(self.ballot, value))

    def value_for(self, reports: list[Promise]) -> Any:
        """P2c: that of the highest accepted ballot; its own only if there is none."""
        return max(reports, key=lambda report: report.accepted).value if reports else self.wish

    def on_Nack(self, _io: Effects, _acceptor: int, nack: Nack) -> None:
        if nack.promised > max(self.ballot, self.promised):
            self.seen = max(self.seen, nack.promised)

    # -- acceptor: P1a

    def on_Prepare(self, io: Effects, proposer: int, prepare: Prepare) -> None:
        if prepare.ballot > self.promised:
            self.promised = prepare.ballot
            self._persist(io)
            io.attest(Kind.PROMISE_GIVEN, prepare.ballot, -1, proposer)
            io.send(proposer, Promise(prepare.ballot, self.accepted, self.value))
        else:
            io.attest(Kind.PROMISE_REJECTED, prepare.ballot, -1, proposer, self.promised)
            io.send(proposer, Nack(self.promised))

    def may_accept(self, ballot: int) -> bool:
        return ballot >= self.promised

    def on_Accept(self, io: Effects, proposer: int, accept: Accept) -> None:
        if self.may_accept(accept.ballot):
            self.promised = self.accepted = accept.ballot
            self.value = accept.value
            self._persist(io)
            io.attest(Kind.VALUE_ACCEPTED, accept.ballot, -1, proposer, -1, accept.value)
            self._to_all(io, Accepted(*accept))
        else:
            io.attest(Kind.ACCEPT_REJECTED, accept.ballot, -1, proposer, self.promised)
            io.send(proposer, Nack(self.promised))

    # -- learner: 2.3

    def counted_by(self, accepted: Accepted) -> Hashable:
        """A majority must have accepted the same ballot, not merely the same value."""
        return accepted.ballot

    def on_Accepted(self, io: Effects, acceptor: int, accepted: Accepted) -> None:
        if accepted.value in self.learned:
            return
        acceptors = self.acceptors.setdefault(self.counted_by(accepted), set())
        acceptors.add(acceptor)
        if 2 * len(acceptors) > len(self.cluster):
            self.learned.append(accepted.value)
            self.acceptors = {}
            io.note(Kind.VALUE_CHOSEN, accepted.ballot, value=accepted.value)
            io.cancel_timer(RETRY)
