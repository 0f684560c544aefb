"""Raft for the world: its settings, its clients, when it has settled, and its invariants."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from itertools import combinations, permutations
from typing import Final, NamedTuple

from spanproof.protocols import store
from spanproof.protocols.node import NOBODY, Request, Settings
from spanproof.protocols.protocol import Nodes, Protocol, Space, View
from spanproof.protocols.raft.follower import LEADER
from spanproof.protocols.raft.mutants import MUTANTS
from spanproof.protocols.raft.node import Raft
from spanproof.protocols.raft.server import serving
from spanproof.vocabulary.consensus import FAMILIES, Kind


def _fits(settings: Settings) -> bool:
    """A lease rests on check-quorum; removed nodes disturb a cluster with neither guard."""
    guarded = settings.pre_vote or settings.check_quorum
    leased = settings.check_quorum or settings.reads != "lease"
    return leased and (not settings.spare if settings.membership == "fixed" else guarded)


def _tolerates(settings: Settings) -> Iterator[str]:
    yield from ("crash", "drift")
    if settings.reads != "lease":
        yield "jump"
    if settings.pre_vote and settings.check_quorum and settings.membership == "fixed":
        yield "deaf"


def _leader(nodes: Nodes) -> Raft | None:
    return max((n for n in nodes if n.role == LEADER), key=lambda node: node.term, default=None)


def _request(view: View) -> tuple[int, Request]:
    node = view.one_of([node for node in view.nodes if node.role == LEADER] or view.nodes)
    if node.settings.membership != "fixed" and view.draw(2):
        return node.id, _change(view, node)
    if node.settings.transfers and view.draw(12) == 0:
        return node.id, ("transfer", view.one_of(node.cluster))
    return node.id, store.operation(view)


def _change(view: View, node: Raft) -> Request:
    def one() -> str:
        other = view.one_of(node.cluster)
        return view.one_of("rrl" if other in node.configuration.voters else "vvl") + str(other)

    if node.configuration.outgoing:
        return ("change", "leave", "")
    how = "simple" if node.settings.membership == "simple" else view.one_of(("joint", "auto-joint"))
    return ("change", how, " ".join(one() for _ in range(1 if how == "simple" else 2)))


def _last(view: View) -> tuple[int, Request] | None:
    leader = _leader(view.nodes)
    return (leader.id, store.put(view)) if leader else None


def _members(nodes: Nodes) -> Nodes:
    leader = _leader(nodes)
    return [node for node in nodes if not leader or node.id in leader.configuration.members]


def _settled(nodes: Nodes) -> Hashable:
    if (leader := _leader(nodes)) is None or leader.successor != NOBODY:
        return None
    state = (leader.id, leader.term, leader.log.last)
    agreed = all((node.leader, node.term, node.commit) == state for node in _members(nodes))
    return state if agreed else None


class _Standing(NamedTuple):
    leads: bool
    leased: bool
    term: int
    end: tuple[int, int]  # of the log: its last term and index
    commit: int
    commit_term: int
    voters: frozenset[int]


def _shapes(nodes: Nodes) -> Iterator[Hashable]:
    """For every two nodes: their roles, which is ahead in term, log, commit and membership, and
    whether the second has a log that could win an election."""
    middle = sorted(node.log.end for node in nodes)[len(nodes) // 2]
    standings = dict.fromkeys(
        _Standing(
            n.role == LEADER, n.lease_until > 0, n.term, n.log.end, n.commit, n.log.term(n.commit),
            n.configuration.voters,
        )
        for n in nodes
    )  # fmt: skip
    for a, b in permutations(standings, 2):
        if a.leads or not b.leads:
            yield (
                (a.leads, a.leased, b.leads, a.term > b.term),
                (a.end[0] > b.end[0], a.end[0] < b.end[0], a.end[1] > b.end[1], b.end >= middle),
                (a.commit > b.commit, a.commit < a.end[1]),
                (a.commit_term < b.end[0], a.commit_term == a.term),
                (len(a.voters - b.voters), len(b.voters - a.voters)),
            )


# -- figure 3, as properties of a state


def _terms(node: Raft, last: int) -> list[int]:
    return [node.log.term(index) for index in range(1, last + 1)]


def _election_safety(nodes: Nodes) -> bool:
    terms = [node.term for node in nodes if node.role == LEADER]
    return len(terms) == len(set(terms))


def _log_matching(nodes: Nodes) -> bool:
    return all(
        a.log.entries[:index] == b.log.entries[:index]
        for a, b in combinations(nodes, 2)
        for index in range(1, min(a.log.last, b.log.last) + 1)
        if a.log.term(index) == b.log.term(index)
    )


def _leader_completeness(nodes: Nodes) -> bool:
    return all(
        _terms(leader, node.commit) == _terms(node, node.commit)
        for leader in nodes
        for node in nodes
        if leader.role == LEADER and node.term <= leader.term
    )


def _state_machine_safety(nodes: Nodes) -> bool:
    pairs = ((a, b, min(a.commit, b.commit)) for a, b in combinations(nodes, 2))
    return all(a.log.entries[:commit] == b.log.entries[:commit] for a, b, commit in pairs)


RAFT: Final = Protocol(
    name="raft",
    node=Raft,
    settings={
        "pre_vote": (True, False),
        "check_quorum": (True, False),
        "reads": ("index", "lease", "log"),
        "batch": (8, 1, 1, 2),
        "inflight": (8, 1, 2),
        "snapshot_every": (0, 0, 2, 8),
        "membership": ("fixed", "fixed", "fixed", "simple", "joint"),
        "spare": (0, 1),
        "transfers": (False, False, True),
        "drift": (0.01,),
    },
    fits=_fits,
    tolerates=_tolerates,
    request=_request,
    last=_last,
    settled=_settled,
    correct=_members,
    leads=lambda node: node.role == LEADER,
    shapes=_shapes,
    recorded=(*FAMILIES["raft"], Kind.CONFIGURATION_CHANGED),
    assumes=store.lease_assumption,
    mutants=MUTANTS,
    serves=store.COMMANDS,
    server=serving,
    in_service={"batch": 512, "inflight": 4, "snapshot_every": 10_000},
    space=Space(
        always={
            "raft.election_safety": _election_safety,
            "raft.log_matching": _log_matching,
            "raft.leader_completeness": _leader_completeness,
            "raft.state_machine_safety": _state_machine_safety,
        },
        sometimes={"an entry is committed": lambda nodes: any(node.commit for node in nodes)},
        settings={"pre_vote": False, "check_quorum": False, "batch": 1},
        epoch=lambda node: node.term,
        epochs=2,
        messages=1,
        symmetric=lambda ids: ids,
    ),
)
