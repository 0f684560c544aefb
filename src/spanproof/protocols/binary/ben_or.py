"""Randomised consensus: Ben-Or 1983, Another advantage of free choice, protocol A.

As in Aguilera & Toueg 2012, figure 1. It decides with probability 1, and needs no clock.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final, NamedTuple

from spanproof.protocols.binary.rounds import BINARY, IN_ROUNDS, Rounds
from spanproof.protocols.node import Effects
from spanproof.protocols.protocol import Mutant


class Report(NamedTuple):
    round: int
    value: int


class Proposal(NamedTuple):
    """None: the reports that it saw were not a majority for one value."""

    round: int
    value: int | None


class BenOr(Rounds):
    PHASES = (Report, Proposal)

    def begin(self, io: Effects, estimate: int) -> None:
        super().begin(io, estimate)
        self.tell_all(io, Report(self.stage.round, estimate))

    def end_phase(self, io: Effects, messages: list[Any]) -> bool:
        if len(messages) < self.quorum:
            return False
        values, (round_, phase) = [message.value for message in messages], self.stage
        if phase == 0:
            self.enter(round_, 1)
            self.tell_all(io, Proposal(round_, self.proposal(io, values)))
        elif not (named := [value for value in values if value is not None]):
            self.begin(io, io.random(2))
        elif len(named) > (len(self.cluster) - 1) // 2:  # f + 1: every other node sees one of them
            self.decide(io, named[0])
        else:
            self.begin(io, named[0])
        return True

    def proposal(self, io: Effects, reports: list[int]) -> int | None:  # noqa: ARG002 - a mutant's
        """Two majorities meet, so all proposals of a round that name a value name the same."""
        return next((value for value in reports if reports.count(value) >= self.quorum), None)


class _EarlyCoin(BenOr):
    def proposal(self, io: Effects, reports: list[int]) -> int | None:
        value = super().proposal(io, reports)
        return io.random(2) if value is None else value


class _HalfIsEnough(BenOr):
    @property
    def quorum(self) -> int:
        return max(len(self.cluster) // 2, 1)


_AGREEMENT: Final = ("consensus.agreement",)
BEN_OR: Final = replace(
    IN_ROUNDS,
    name="ben-or",
    node=BenOr,
    binary=BINARY,
    mutants={
        "coin-before-second-phase": Mutant(
            _EarlyCoin, "a node that sees no majority proposes a random value", _AGREEMENT
        ),
        "half-is-enough": Mutant(
            _HalfIsEnough,
            "a node waits for n/2 messages instead of n − f",
            _AGREEMENT,
            faults="requests=1000,duration=50ms",
            n_nodes=4,
        ),
    },
)
