"""Two-phase commit of one transaction: Gray & Lamport 2006, Consensus on Transaction Commit, 3.

Node 0 coordinates. As in their specification, a participant prepares or gives up when it likes, and
the coordinator may abort until it has committed. A prepared participant blocks until it hears.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from spanproof.protocols.node import TIMEOUT_NS, Effects, Node, Settings
from spanproof.protocols.protocol import Mutant, Nodes, Protocol, Space
from spanproof.vocabulary.consensus import FAMILIES, Kind, voters_text

COORDINATOR: Final = 0
WORKING, PREPARED, COMMITTED, ABORTED = range(4)
_OUTCOMES: Final = {COMMITTED: Kind.TRANSACTION_COMMITTED, ABORTED: Kind.TRANSACTION_ABORTED}


class Prepared(NamedTuple):
    """A vote to commit; sent again, it asks for the decision."""


class Decision(NamedTuple):
    state: int


class _Party(Node):
    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.state = WORKING

    def decide(self, io: Effects, state: int) -> None:
        self.state = state
        io.persist(state)
        io.attest(_OUTCOMES[state])
        for timer in ("prepare", "commit", "give up", "ask"):
            io.cancel_timer(timer)


class Coordinator(_Party):
    def __init__(self, id: int, cluster: tuple[int, ...], settings: Settings) -> None:  # noqa: A002
        super().__init__(id, cluster, settings)
        self.prepared: set[int] = set()

    def on_start(self, io: Effects) -> None:
        io.note(Kind.CONFIGURATION_CHANGED, value=voters_text(self.cluster[1:]))
        io.set_timer("give up", 4 * TIMEOUT_NS)

    def on_recover(self, io: Effects, records: Sequence[Any]) -> None:
        """Without a decision on disk nobody has heard one, so it may abort."""
        io.note(Kind.RESTARTED)
        self.decide(io, records[-1] if records else ABORTED)

    def on_Prepared(self, io: Effects, participant: int, _vote: Prepared) -> None:
        if self.state != WORKING:
            io.send(participant, Decision(self.state))
        elif participant not in self.prepared:
            self.prepared.add(participant)
            if len(self.prepared) == len(self.cluster) - 1:
                io.set_timer("commit", 0)

    def on_timer(self, io: Effects, name: str) -> None:
        self.decide(io, COMMITTED if name == "commit" else ABORTED)

    def decide(self, io: Effects, state: int) -> None:
        """The decision is on disk before anybody hears it."""
        super().decide(io, state)
        for participant in self.cluster[1:]:
            io.send(participant, Decision(state))


class Participant(_Party):
    def on_start(self, io: Effects) -> None:
        io.set_timer("prepare", io.random(TIMEOUT_NS))
        io.set_timer("give up", io.random(8 * TIMEOUT_NS))

    def on_recover(self, io: Effects, records: Sequence[Any]) -> None:
        io.note(Kind.RESTARTED)
        if records and records[-1] == PREPARED:
            self.vote(io)
        else:
            self.decide(io, records[-1] if records else ABORTED)

    def on_timer(self, io: Effects, name: str) -> None:
        if name == "give up":
            self.decide(io, ABORTED)
        else:
            self.vote(io)

    def vote(self, io: Effects) -> None:
        """From here on it may not abort alone, crash or not."""
        if self.state != PREPARED:
            self.state = PREPARED
            io.persist(PREPARED)
            io.attest(Kind.PARTICIPANT_PREPARED)
        io.cancel_timer("give up")
        io.send(self.cluster[0], Prepared())
        if self.settings.retries:
            io.set_timer("ask", TIMEOUT_NS)

    def on_Decision(self, io: Effects, _coordinator: int, decision: Decision) -> None:
        if self.state in (WORKING, PREPARED):
            self.decide(io, decision.state)


class _ForgetfulCoordinator(Coordinator):
    def on_recover(self, io: Effects, _records: Sequence[Any]) -> None:
        super().on_recover(io, ())


class _ImpatientParticipant(Participant):
    def vote(self, io: Effects) -> None:
        super().vote(io)
        io.set_timer("give up", TIMEOUT_NS // 2)


def _parties(coordinator: type[Node], participant: type[Node]) -> Any:
    return lambda id, *rest: (coordinator if id == COORDINATOR else participant)(id, *rest)  # noqa: A006


def _all(nodes: Nodes, *states: int) -> bool:
    return all(node.state in states for node in nodes)


TWO_PHASE_COMMIT: Final = Protocol(
    name="two-phase-commit",
    node=_parties(Coordinator, Participant),
    settings={"retries": (True,)},
    ids=lambda n: tuple(range(n + 1)),
    settled=lambda nodes: _all(nodes, COMMITTED, ABORTED) or None,
    leads=lambda node: node.id == COORDINATOR,
    shapes=lambda nodes: [tuple(sorted((node.id == COORDINATOR, node.state) for node in nodes))],
    recorded=(*FAMILIES["commit"], Kind.CONFIGURATION_CHANGED),
    mutants={
        "coordinator-forgets": Mutant(
            _parties(_ForgetfulCoordinator, Participant),
            "the coordinator forgets its decision when it restarts",
            ("commit.atomicity",),
        ),
        "abort-after-yes": Mutant(
            _parties(Coordinator, _ImpatientParticipant),
            "a prepared participant aborts after a timeout",
            ("commit.atomicity",),
        ),
    },
    space=Space(
        always={
            "commit.atomicity": lambda nodes: (
                not {node.state for node in nodes} >= {COMMITTED, ABORTED}
            )
        },
        sometimes={
            "all commit": lambda nodes: _all(nodes, COMMITTED),
            "all abort": lambda nodes: _all(nodes, ABORTED),
        },
        eventually={"commit.termination": lambda nodes: _all(nodes, COMMITTED, ABORTED)},
        settings={"retries": False},
        symmetric=lambda ids: ids[1:],
        network="duplicating",
    ),
)
