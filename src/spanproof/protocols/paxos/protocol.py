"""Paxos and Multi-Paxos for the world: clients, when they have settled, invariants, mutants."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from itertools import pairwise
from typing import Any, Final

from spanproof.protocols import store
from spanproof.protocols.node import Effects, Request
from spanproof.protocols.paxos.multi import MultiPaxos
from spanproof.protocols.paxos.synod import (
    ROUND,
    Accept,
    Accepted,
    Prepare,
    Promise,
    Synod,
    ballot_above,
)
from spanproof.protocols.protocol import Binary, Mutant, Nodes, Protocol, Space, Use, View, ranks
from spanproof.vocabulary.consensus import FAMILIES, Kind

RECORDED: Final = (*FAMILIES["paxos"], Kind.CONFIGURATION_CHANGED)


class Lean(Synod):
    """With three options of the paper: refusals are silent, a proposer abandons its ballot when it
    sees a higher one (2.2), and it alone learns of that ballot (2.3). So old messages have no
    effect, and the configurations are finite up to a shift of ballots."""

    def use_of(self, message: Any) -> Use:
        kind, ballot = type(message), message.ballot
        if kind is Prepare or kind is Accept:
            counts = ballot > self.promised if kind is Prepare else self.may_accept(ballot)
        else:
            is_open = self.promises is not None if kind is Promise else not self.learned
            counts = is_open and self.promised <= ballot == self.ballot
        return Use.NOW if counts else Use.NEVER

    def counted_by(self, accepted: Accepted) -> Hashable:
        return accepted

    def on_message(self, io: Effects, source: int, message: Any) -> None:
        if self.use_of(message) is Use.NOW:
            if type(message) is Prepare or message.ballot != self.ballot:
                self.acceptors = {}
            super().on_message(io, source, message)
            if self.promised > self.ballot:
                self.ballot, self.promises = 0, None


class _PromiseForgotten(Synod):
    def recovered(self) -> None:
        self.promised = self.accepted


class _AcceptOnlyAbove(Synod):
    def may_accept(self, ballot: int) -> bool:
        return ballot > self.promised


class _HighestByArrival(Synod):
    def value_for(self, reports: list[Promise]) -> Any:
        return reports[-1].value if reports else self.wish


class _BallotReused(Synod):
    def recovered(self) -> None:
        self.ballot = 0

    def next_ballot(self) -> int:
        return ballot_above(max(self.ballot, self.seen), self.id)


class _LearnerCountsValues(Synod):
    def counted_by(self, accepted: Accepted) -> Hashable:
        return accepted.value


class _OwnValue(Synod):
    def value_for(self, _reports: list[Promise]) -> Any:
        return self.wish


def _proposal(view: View) -> tuple[int, Request] | None:
    idle = [node for node in view.nodes if node.wish is None and not node.learned]
    return (view.one_of(idle).id, ("propose", f"v{len(view.asked) + 1}")) if idle else None


def _synod_shapes(nodes: Nodes) -> Iterator[Hashable]:
    """How the ballots stand to each other; and the values, by the ballots that they are in."""
    order = ranks(ballot for node in nodes for ballot in (0, node.ballot, node.promised))
    yield tuple(
        sorted((order[n.ballot], order[n.promised], n.accepted == n.promised) for n in nodes)
    )
    ranked = sorted(nodes, key=lambda node: node.accepted)
    values = [None, *(node.value for node in ranked)]
    learned = {value for node in nodes for value in node.learned}
    heard = max(len(node.acceptors) for node in nodes) > 1
    yield (
        tuple((values.index(node.value), node.value in learned) for node in ranked),
        tuple(a.accepted < b.accepted for a, b in pairwise(ranked)),
        heard,
    )


PAXOS: Final = Protocol(
    name="paxos",
    node=Synod,
    request=_proposal,
    last=_proposal,
    settled=lambda nodes: all(node.learned for node in nodes) or None,
    leads=lambda node: node.promises is not None,
    shapes=_synod_shapes,
    recorded=RECORDED,
    binary=Binary(
        decision=lambda node: node.learned[0] if node.learned else None,
        proposers=lambda ids: ids[:2],
        node=Lean,
        round=lambda node: max(node.ballot, node.promised) // ROUND,
        fields=("ballot", "promised", "accepted"),
        stride=ROUND,
        use=Lean.use_of,
    ),
    mutants={
        "promise-forgotten": Mutant(
            _PromiseForgotten,
            "an acceptor forgets its promise when it restarts",
            ("paxos.promise_kept",),
            strategy="guided",
        ),
        "accept-only-above": Mutant(
            _AcceptOnlyAbove,
            "an acceptor rejects the proposal number that it promised",
            ("paxos.progress",),
        ),
        "highest-by-arrival": Mutant(
            _HighestByArrival,
            "a proposer uses the value of the last promise to arrive, not the highest-numbered one",
            ("paxos.value_rule",),
            strategy="guided",
        ),
        "ballot-reused": Mutant(
            _BallotReused,
            "a restarted proposer reuses proposal numbers",
            ("paxos.one_value_per_proposal",),
            faults="duplicate=0.7,reorder=0.3,crash=50,requests=200,duration=300ms",
        ),
        "learner-counts-values": Mutant(
            _LearnerCountsValues,
            "a learner adds up acceptances of a value across proposals",
            ("paxos.agreement",),
            faults="loss=0.4,reorder=0.5,requests=100,duration=2s",
        ),
        "own-value": Mutant(
            _OwnValue,
            "a proposer ignores the accepted values in its promises",
            ("paxos.agreement",),
        ),
    },
    space=Space(
        always={
            "paxos.agreement": lambda nodes: len({v for node in nodes for v in node.learned}) < 2
        },
        sometimes={"a value is learned": lambda nodes: any(node.learned for node in nodes)},
        requests=lambda ids: [(node, ("propose", f"v{node}")) for node in ids[:2]],
        epoch=lambda node: node.ballot // ROUND,
        epochs=1,
    ),
)


def _request(view: View) -> tuple[int, Request]:
    leaders = [node for node in view.nodes if leads(node)]
    node = view.one_of(leaders if leaders and view.draw(4) else view.nodes)
    if node.settings.membership and view.draw(8) == 0:
        kept = {view.one_of(node.cluster) for _ in range(len(node.cluster) + 1)}
        return node.id, ("acceptors", *sorted(kept))
    return node.id, store.operation(view)


def leads(node: MultiPaxos) -> bool:
    return node.leader == node.id


def log_settled(nodes: Nodes) -> Hashable:
    """One leader, with nothing under way, and all have executed what it has."""
    states = {(node.leader, node.executed) for node in nodes}
    idle = any(leads(node) and node.executed and not (node.open or node.queue) for node in nodes)
    return states.pop() if idle and len(states) == 1 else None


def _log_shape(nodes: Nodes) -> Hashable:
    order = ranks(ballot for node in nodes for ballot in (node.ballot, node.promised))
    most = max(node.executed for node in nodes)
    return tuple(
        sorted(
            (order[node.ballot], order[node.promised], leads(node), node.executed < most,
             min(len(node.open), 2), max(node.accepted, default=0) > most,
             len(node.acceptors[-1][1]))
            for node in nodes
        )
    )  # fmt: skip


def logs_agree(nodes: Nodes) -> bool:
    chosen = {each for node in nodes for each in node.chosen.items()}
    return len(chosen) == len({slot for slot, _command in chosen})


MULTI_PAXOS: Final = Protocol(
    name="multi-paxos",
    node=MultiPaxos,
    settings={
        "alpha": (4, 1, 16),
        "reads": ("log", "lease"),
        "membership": (False, True),
        "drift": (0.01,),
    },
    tolerates=lambda settings: ("crash", "drift", *["jump"] * (settings.reads != "lease")),
    request=_request,
    last=lambda view: next(
        ((node.id, store.put(view)) for node in view.nodes if leads(node)), None
    ),
    settled=log_settled,
    leads=leads,
    shapes=lambda nodes: [_log_shape(nodes)],
    recorded=RECORDED,
    assumes=store.lease_assumption,
    serves=store.COMMANDS,
    in_service={"alpha": 256},
    space=Space(
        always={"paxos.agreement": logs_agree},
        sometimes={"a command is executed": lambda nodes: any(node.executed for node in nodes)},
        requests=lambda ids: [(node, ("put", node, 1, "x", int(node))) for node in ids[:2]],
        epoch=lambda node: node.ballot // ROUND,
        epochs=1,
        messages=1,
        depth=12,
    ),
)
