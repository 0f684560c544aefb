"""Consensus by a rotating coordinator: Chandra & Toueg 1996, figure 6.

It is safe whatever its failure detector says, and decides once that is ◇S. `detector=heartbeats`
is their figure 10, which is eventually perfect under partial synchrony. With `timeouts` a node
suspects the coordinator whenever a round takes long.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final, NamedTuple

from spanproof.protocols.binary.rounds import BINARY, IN_ROUNDS, RESEND, Rounds
from spanproof.protocols.node import TIMEOUT_NS, Effects, Settings
from spanproof.protocols.protocol import Mutant

COLLECT, AWAIT, COUNT = range(3)
BEAT, SUSPECT = "heartbeat", "suspect"


class Estimate(NamedTuple):
    """`stamp`: the round in which its sender adopted the value; 0 for its input."""

    round: int
    stamp: int
    value: int


class Proposal(NamedTuple):
    round: int
    value: int


class Vote(NamedTuple):
    round: int
    adopted: bool


class Heartbeat(NamedTuple):
    pass


class ChandraToueg(Rounds):
    PHASES = (Estimate, Proposal, Vote)

    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.estimate = self.stamp = 0
        self.suspected: set[int] = set()
        self.patience = {
            node: TIMEOUT_NS for node in cluster if node != id and settings.detector == "heartbeats"
        }

    @property
    def coordinator(self) -> int:
        return self.cluster[(self.stage.round - 1) % len(self.cluster)]

    def begin(self, io: Effects, estimate: int) -> None:
        super().begin(io, estimate)
        self.estimate, round_ = estimate, self.stage.round
        self.tell(io, self.coordinator, Estimate(round_, self.stamp, estimate))
        if self.coordinator != self.id:
            self.enter(round_, AWAIT)
            if not self.patience:
                io.set_timer(SUSPECT, 2 * TIMEOUT_NS)

    def end_phase(self, io: Effects, messages: list[Any]) -> bool:
        round_, phase = self.stage
        if phase == AWAIT:
            if not messages and self.coordinator not in self.suspected:
                return False
            self._vote(io, messages[0] if messages else None)
        elif len(messages) < self.quorum:
            return False
        elif phase == COLLECT:
            self.enter(round_, AWAIT)
            self.tell_all(io, Proposal(round_, self.latest(messages)))
        elif sum(vote.adopted for vote in messages) >= self.quorum:
            self.decide(io, self.estimate)
        else:
            self.begin(io, self.estimate)
        return True

    def latest(self, estimates: list[Estimate]) -> int:
        """A value that a majority has adopted has the highest stamp in every later majority."""
        return max(estimates).value

    def _vote(self, io: Effects, proposal: Proposal | None) -> None:
        io.cancel_timer(SUSPECT)
        if proposal:
            self.stamp, self.estimate = proposal
        self.tell(io, self.coordinator, Vote(self.stage.round, proposal is not None))
        if self.coordinator == self.id:
            self.enter(self.stage.round, COUNT)
        else:
            self.begin(io, self.estimate)

    def decide(self, io: Effects, value: int) -> None:
        super().decide(io, value)
        for timer in (BEAT, SUSPECT, *(f"{SUSPECT} {node}" for node in self.patience)):
            io.cancel_timer(timer)

    # -- the failure detector

    def on_start(self, io: Effects) -> None:
        for node, patience in self.patience.items():
            io.set_timer(f"{SUSPECT} {node}", patience)
            io.set_timer(BEAT, 0)

    def on_timer(self, io: Effects, name: str) -> None:
        if name == RESEND:
            super().on_timer(io, name)
        elif name == BEAT:
            io.set_timer(BEAT, TIMEOUT_NS // 3)
            for node in self.patience:
                io.send(node, Heartbeat())
        else:
            if name == SUSPECT:
                self._vote(io, None)
            else:
                self.suspected.add(int(name.removeprefix(SUSPECT)))
            self.go_on(io)

    def on_message(self, io: Effects, source: int, message: Any) -> None:
        if type(message) is not Heartbeat:
            super().on_message(io, source, message)
        elif self.decision is None:
            if source in self.suspected:  # wrongly: it gets longer next time
                self.suspected.remove(source)
                self.patience[source] += TIMEOUT_NS
            io.set_timer(f"{SUSPECT} {source}", self.patience[source])


class _StampsIgnored(ChandraToueg):
    def latest(self, estimates: list[Estimate]) -> int:
        return estimates[-1].value


_UNAIDED: Final = {"resends": False, "detector": "timeouts"}
CHANDRA_TOUEG: Final = replace(
    IN_ROUNDS,
    name="chandra-toueg",
    node=ChandraToueg,
    settings={**IN_ROUNDS.settings, "detector": ("heartbeats", "timeouts")},
    leads=lambda node: node.coordinator == node.id,
    space=IN_ROUNDS.space._replace(settings=_UNAIDED),
    binary=BINARY._replace(settings=_UNAIDED, period=lambda n_nodes: n_nodes),
    mutants={
        "stamps-ignored": Mutant(
            _StampsIgnored,
            "the coordinator proposes an arbitrary estimate instead of the most recent one",
            ("consensus.agreement",),
            settings={"detector": "timeouts"},
            faults="loss=0.5,reorder=0.3,requests=100,duration=2s",
        )
    },
)
