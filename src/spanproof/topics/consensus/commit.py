"""Atomic commit: Gray & Lamport 2006, Consensus on Transaction Commit, section 2. O(events).

Sound and complete. The participants are the voters of the last configuration.
"""

from __future__ import annotations

from collections import defaultdict

from spanproof.journal import Journal
from spanproof.topics.consensus.breaches import Breaches
from spanproof.vocabulary.consensus import FAMILIES, Kind


def judge(journal: Journal, breaches: Breaches) -> None:
    outcomes = (Kind.TRANSACTION_COMMITTED, Kind.TRANSACTION_ABORTED)
    breaches.expect({"commit.atomicity": (outcomes,)})
    breaches.expect(
        {"commit.all_prepared": ((Kind.PARTICIPANT_PREPARED,), (Kind.CONFIGURATION_CHANGED,))}
    )
    first: defaultdict[int, dict[int, int]] = defaultdict(dict)  # transaction → outcome → row
    prepared: defaultdict[int, set[int]] = defaultdict(set)
    for row, kind, node, *_, transaction in journal.rows(*FAMILIES["commit"]):
        if kind == Kind.PARTICIPANT_PREPARED:
            prepared[transaction].add(node)
        elif first[transaction].setdefault(kind, row) == row and len(first[transaction]) == 2:
            committer, aborter = (
                journal.name(journal.node[first[transaction][each]]) for each in outcomes
            )
            said = (
                f"node {committer} committed {_named(journal, transaction)}, and node {aborter} "
                "aborted it"
            )
            earlier = min(first[transaction].values())
            breaches.say("commit.atomicity", row, earlier, said, nodes=[committer, aborter])
    changes = journal.rows(Kind.CONFIGURATION_CHANGED)
    participants = (
        [node for half in journal.halves(changes[-1][-1]) for node in half] if changes else []
    )
    for transaction, rows in first.items():
        row = rows.get(Kind.TRANSACTION_COMMITTED, -1)
        if row >= 0 and (silent := [n for n in participants if n not in prepared[transaction]]):
            name = journal.name(silent[0])
            said = (
                f"{_named(journal, transaction)} was committed, but node {name} never prepared it"
            )
            breaches.say("commit.all_prepared", row, -1, said, certain=False, node=name)


def _named(journal: Journal, transaction: int) -> str:
    return f"transaction {journal.text(transaction):.40}" if transaction >= 0 else "the transaction"
