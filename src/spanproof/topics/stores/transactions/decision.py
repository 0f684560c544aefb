"""Which levels a history of reads and writes keeps.

Decides in which order levels are asked, and what the lattice makes of an answer. Refuses to know
how one is decided.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import cache, partial
from typing import Any, Final

import numpy as np

from spanproof.findings import Verdict
from spanproof.guards.budget import check_deadline
from spanproof.history import History, Transactions
from spanproof.topics.stores.cores import minimal
from spanproof.topics.stores.decision import Answer, Budget, holds, unknown, violated
from spanproof.topics.stores.lattice import settled, with_weaker
from spanproof.topics.stores.transactions import inference, levels, write_order
from spanproof.topics.stores.transactions.levels import (
    RULES,
    Clash,
    Decision,
    ExhaustedError,
    Ordered,
    Spent,
)
from spanproof.topics.stores.transactions.reads_from import Observed, observe, trace
from spanproof.topics.stores.transactions.repeated import Case, decide_any, judged_in_time
from spanproof.topics.stores.transactions.sentences import Core, flawed, key_of, value_at
from spanproof.vocabulary.consistency import EDGES, TRANSACTIONS

Decide = Callable[[Observed, Budget], Decision]

# From the weakest up. Each one's session variants are the level itself: sessions always count.
DECIDE: Final[Mapping[str, Decide]] = {
    "pl-2": levels.committed_only,
    "read-committed": levels.read_committed,
    "read-atomic": levels.read_atomic,
    "cc": inference.causal,
} | {level: partial(write_order.decide, rule=rule) for level, rule in RULES.items()}
SAME: Final = {
    "strong-session-serializable": "serializable",
    "strong-session-snapshot-isolation": "snapshot-isolation",
}
# Causal consistency parts what is cheap from what is not: it is asked first, whatever is wanted.
ASKED: Final = (
    "cc",
    "read-atomic",
    "read-committed",
    "pl-2",
    *reversed(RULES),
)
QUESTIONS: Final = 100_000  # nodes judged anew, in all, to find a least core


def answers(
    history: History | Transactions, levels: frozenset[str], budget: Budget
) -> Iterable[Answer]:
    """An answer for every level of LEVELS["transactions"] that is asked for.

    Read committed, read atomic and causal consistency take polynomial time; what is above them is
    a search (NP-complete: Papadimitriou 1979; Biswas & Enea 2019), mostly settled before it begins.
    """
    assert isinstance(history, Transactions)
    sources = trace(history)
    if flaw := flawed(history, sources):
        reason, rows, anomaly = flaw
        return [violated(x, "reads", reason, rows, anomaly=anomaly) for x in sorted(levels)]
    edges = EDGES[TRANSACTIONS]
    observed = observe(history, sources)
    wanted = {SAME.get(level, level) for level in levels}
    found: dict[str, Answer] = {}
    broken: dict[str, Case] = {}
    in_time = cache(partial(judged_in_time, history, budget))
    for level in ASKED:
        check_deadline()
        if level not in wanted and not (level == "cc" and wanted & set(RULES)):
            continue
        if level in settled(found.values(), edges) or (level in RULES and "cc" in broken):
            continue
        timed = history.begin.size or len(history) < 2  # one has nobody to come after
        if level in RULES and RULES[level].timed and not timed:
            reason = "the transactions have no times; help: record their begin and commit times"
            found[level] = unknown(level, "none", reason)
            continue
        decide = partial(_decide, level, budget=budget)
        case = decide_any(history, sources, observed, decide, in_time)
        if isinstance(case.decision, Clash):
            broken[level] = case
        elif isinstance(case.decision, Ordered):
            witness = _witness(history, case.observed, case.decision)
            found[level] = holds(level, case.decision.how, **witness)
        else:
            found[level] = unknown(level, "search", case.decision.reason)
            told = in_time() if level == "strict-serializable" else None
            if told and told.verdict is Verdict.VIOLATED:
                found[level] = replace(told, level=level, algorithm="search in time", implied_by="")
    for level in DECIDE:  # the weakest first: it is the plainest reason for all above it
        if level in broken and level not in settled(found.values(), edges):
            found[level] = _blamed(history, broken[level], level)
    known = settled(found.values(), edges)
    for level, same in SAME.items():  # unknown alike, which no edge says
        if level in levels and level not in known:
            known[level] = replace(known[same], level=level)
    return [answer for level, answer in known.items() if level in levels]


def _decide(level: str, observed: Observed, budget: Budget) -> Decision:
    try:
        return DECIDE[level](observed, budget)
    except ExhaustedError as lacking:
        return Spent(str(lacking))


def _witness(history: Transactions, observed: Observed, found: Ordered) -> dict[str, Any]:
    """The order of commits; how many of them each transaction's snapshot holds, if it has one; and
    after how many of them a value appeared that nobody is known to have written."""
    last = found.width - 1
    committed = found.events[found.events % found.width == last] // found.width
    rows = observed.row[committed]
    recorded = rows >= 0
    evidence: dict[str, Any] = {}
    if last:
        commits = (found.events % 2 == 1) & (observed.row[found.events // 2] >= 0)
        held = np.empty(found.events.size, np.int64)
        held[found.events] = np.cumsum(commits)
        evidence["snapshots"] = held[2 * committed[recorded]].tolist()
    unseen = ~recorded & (committed > 0)
    if unseen.any():
        source, first = np.unique(observed.read_from, return_index=True)
        reads = observed.read_at[first[np.searchsorted(source, committed[unseen])]]
        after = np.cumsum(recorded)[unseen]
        evidence["unseen"] = [
            {"after": commits, "key": key_of(history, read), "value": value_at(history, read)}
            for commits, read in zip(after.tolist(), reads.tolist(), strict=True)
        ]
    return {"order": rows[recorded], "evidence": evidence}


def _blamed(history: Transactions, case: Case, level: str) -> Answer:
    """The least transactions that break the level, and of their reads those that matter."""
    few = Budget(steps=1_000_000, bytes=2**24)
    observed, found = case.observed, case.decision
    assert isinstance(found, Clash)

    def breaks(part: Observed, level: str = level) -> bool:
        return isinstance(_decide(level, part, few), Clash)

    core = minimal(
        found.nodes.tolist(),
        lambda nodes: breaks(observed.part(np.array(nodes, np.int64))),
        max(QUESTIONS // max(found.nodes.size, 1), 20),
    )
    kept = observed.part(np.array(core.kept, np.int64))
    reads = minimal(range(kept.read_key.size), lambda reads: breaks(kept.reading(reads)))
    kept = kept.reading(reads.kept)
    weaker = with_weaker([level], EDGES[TRANSACTIONS])
    weakest = next(one for one in DECIDE if one == level or (one in weaker and breaks(kept, one)))
    told = Core(history, kept, weakest)
    repeated = (
        "for every possible writer of the repeated values; for example: " if case.rows else ""
    )
    return violated(
        level,
        found.how,
        repeated + told.reason(),
        case.rows or tuple(kept.row[kept.row >= 0].tolist()),
        anomaly=told.anomaly.name,
        evidence=told.evidence(),
    )
