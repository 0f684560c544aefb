"""What a journal holds, counted: the `facts` of its input."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np

from spanproof.journal.events import Journal
from spanproof.journal.summaries import Replication
from spanproof.vocabulary.consensus import Kind


def facts_of(journal: Journal) -> dict[str, Any]:
    """O(events)."""
    facts: dict[str, Any] = {"events": journal.n_records, "nodes": len(journal.actors)}
    if "raft" in journal.families:
        facts |= _of_raft(journal)
    if "paxos" in journal.families:
        facts |= _of_paxos(journal)
    return facts


def facts_of_all(journals: Sequence[Journal]) -> dict[str, Any]:
    """Of the clusters in one log: counts add up."""
    facts = facts_of(journals[0])
    for journal in journals[1:]:
        for name, n in facts_of(journal).items():
            facts[name] = max(facts[name], n) if name.startswith("highest") else facts[name] + n
    return facts | ({"clusters": len(journals)} if len(journals) > 1 else {})


def _of_raft(journal: Journal) -> dict[str, int]:
    leaders = {(node, term) for _row, _kind, node, term, *_ in journal.rows(Kind.BECAME_LEADER)}
    own_terms = (journal.kind >= Kind.TERM_CHANGED) & (journal.kind <= Kind.VOTE_GRANTED)
    commits = np.isin(journal.kind, (Kind.ENTRY_COMMITTED, Kind.ENTRY_APPLIED))
    last_commit = int(journal.index[commits].max(initial=0))
    summed = [s.index_ for s in journal.summaries if isinstance(s, Replication) and s.committed]
    return {
        "leaders": len(leaders),
        "highest_term": journal.number(int(journal.term[own_terms].max(initial=0))),
        "highest_commit": max([journal.number(last_commit), *summed]),
    }


def _of_paxos(journal: Journal) -> dict[str, Any]:
    quorums = Acceptors(journal)
    proposals = set()
    sent: dict[tuple[int, int], int] = {}
    accepted: defaultdict[tuple[int, int, int], set[int]] = defaultdict(set)
    chosen: dict[tuple[int, int], int] = {}
    kinds = (Kind.PREPARE_SENT, Kind.ACCEPT_SENT, Kind.VALUE_ACCEPTED)
    for _row, kind, node, number, slot, _peer, _mark, value in journal.rows(*kinds):
        proposals.add(number)
        if kind == Kind.ACCEPT_SENT:
            sent.setdefault((slot, number), value)
        elif kind == Kind.VALUE_ACCEPTED:
            taken = value if value >= 0 else sent.get((slot, number), -1)
            accepted[slot, number, taken].add(node)
            if quorums.suffice(slot, accepted[slot, number, taken]):
                chosen.setdefault((slot, number), taken)
    values = dict.fromkeys(chosen[key] for key in sorted(chosen))
    n_messages = int((journal.kind == Kind.MESSAGE_RECEIVED).sum())
    return {
        "messages": n_messages or journal.n_records,
        "acceptors": len(quorums.everybody),
        "proposals": len(proposals),
        "chosen_proposals": len({number for _slot, number in chosen}),
        "chosen_values": [journal.text(value) for value in values if value >= 0],
        "refused_promises": int((journal.kind == Kind.PROMISE_REJECTED).sum()),
    }


class Acceptors:
    """Who decides each slot: by the recorded configurations, else all that answered as
    acceptors."""

    def __init__(self, journal: Journal) -> None:
        changes = journal.rows(Kind.CONFIGURATION_CHANGED)
        since = {slot: value for _row, _kind, _node, _term, slot, *_, value in reversed(changes)}
        self._firsts = sorted(since)
        self._sets = [frozenset[int]().union(*journal.halves(since[at])) for at in self._firsts]
        if not since:
            answers = (Kind.PROMISE_GIVEN, Kind.PROMISE_REJECTED, Kind.VALUE_ACCEPTED)
            answered = {node for _row, _kind, node, *_ in journal.rows(*answers)}
            answered |= {row[5] for row in journal.rows(Kind.PROMISE_RECEIVED)}
            self._firsts, self._sets = [-1], [frozenset(answered)]
        self.everybody = frozenset[int]().union(*self._sets)
        # One or two that merely occur are more likely a part of a cluster than all of it.
        self.are_known = (
            any(node >= 0 for _row, _kind, node, *_ in changes) or len(self.everybody) > 2
        )
        if any(journal.edges):  # other acceptors, or another change of them, may lie outside
            self.are_known &= bool(since) and self._firsts[-1] <= 0

    def of(self, slot: int) -> frozenset[int]:
        return self._sets[max(bisect_right(self._firsts, slot) - 1, 0)]

    def suffice(self, slot: int, nodes: Iterable[int]) -> bool:
        acceptors = self.of(slot)
        return 2 * len(acceptors.intersection(nodes)) > len(acceptors)
