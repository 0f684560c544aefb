"""Raft's elections as other nodes saw them: the leader that a node follows, the vote that a
candidate received. They show two leaders or two votes where a culprit's own log is not at hand.

Sound. O(elections).
"""

from __future__ import annotations

from typing import TypeVar

from spanproof.journal import Journal
from spanproof.topics.consensus.breaches import Breaches
from spanproof.vocabulary.consensus import Kind

K = TypeVar("K")


def judge(journal: Journal, breaches: Breaches) -> None:
    """Adds what the nodes' own events do not show already."""
    _check_leaders(journal, breaches)
    _check_votes(journal, breaches)
    if journal.from_log and len(journal) and _has_one_witness(journal):
        why = (
            "the log covers only one node, so it cannot show two leaders; help: add the other "
            "nodes' logs"
        )
        breaches.unseen("raft.election_safety", -1, why, "other nodes")


def _has_one_witness(journal: Journal) -> bool:
    """Whether a single node speaks, of itself alone, in a cluster that may have more."""
    if len(journal.actors) > 1 or Kind.LEADER_TRUSTED in journal.occurring:
        return False
    return len(journal.nodes) > 1 or Kind.CONFIGURATION_CHANGED not in journal.occurring


def _check_leaders(journal: Journal, breaches: Breaches) -> None:
    def describe(row: int) -> str:
        node = journal.name(journal.node[row])
        if journal.kind[row] == Kind.BECAME_LEADER:
            return f"node {node} became leader"
        return f"node {node} heard from leader {journal.name(journal.peer[row])}"

    own = [(row, term, node) for row, _kind, node, term, *_ in journal.rows(Kind.BECAME_LEADER)]
    seen = [
        (row, term, leader)
        for row, _kind, _node, term, _index, leader, *_ in journal.rows(Kind.LEADER_TRUSTED)
        if term >= 0 and leader >= 0 and journal.from_log  # an event may have its span's term
    ]
    for (row, leader), (earlier, first), term in _find_clashes(own, seen):
        nodes = [journal.name(first), journal.name(leader)]
        message = f"term {term} has two leaders: {describe(earlier)}, and {describe(row)}"
        node = journal.name(journal.node[row])
        breaches.say(
            "raft.election_safety", row, earlier, message, term=term, node=node, nodes=nodes
        )


def _check_votes(journal: Journal, breaches: Breaches) -> None:
    given = journal.rows(Kind.VOTE_GRANTED, Kind.VOTED_FOR_SELF)
    own = [
        (row, (node, term), node if kind == Kind.VOTED_FOR_SELF else candidate)
        for row, kind, node, term, _index, candidate, *_ in given
    ]
    seen = [
        (row, (voter, term), node)
        for row, _kind, node, term, _index, voter, *_ in journal.rows(Kind.VOTE_RECEIVED)
        if voter >= 0 and node >= 0
    ]
    for (row, second), (earlier, first), (voter, term) in _find_clashes(own, seen):
        node, nodes = journal.name(voter), [journal.name(first), journal.name(second)]
        message = f"node {node} voted for both {nodes[0]} and {nodes[1]} in term {term}"
        breaches.say(
            "raft.one_vote_per_term", row, earlier, message, term=term, node=node, nodes=nodes
        )


def _find_clashes(
    own: list[tuple[int, K, int]], seen: list[tuple[int, K, int]]
) -> list[tuple[tuple[int, int], tuple[int, int], K]]:
    """Of (row, key, node): the later and the earlier (row, node), and the key, for each node of a
    key that only `seen` has, beside another."""
    rows: dict[K, dict[int, int]] = {}
    for row, key, node in own if seen else ():
        rows.setdefault(key, {}).setdefault(node, row)
    clashes = []
    for row, key, node in seen:
        nodes = rows.setdefault(key, {})
        if nodes.setdefault(node, row) == row and len(nodes) > 1:
            first, at = next(iter(nodes.items()))
            clashes.append((max((row, node), (at, first)), min((row, node), (at, first)), key))
    return clashes
