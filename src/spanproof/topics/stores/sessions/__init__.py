"""Sequential, cache, causal and PRAM consistency, and the session guarantees.

Decides each level for registers and maps whose reads tell whose write they saw. Refuses to know
real time, but as a hint where to search. Definitions: docs of `vocabulary.consistency`; a view of a
session is an order of all writes and its own reads in which each read sees the last write.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from spanproof.findings import Verdict
from spanproof.guards.budget import check_deadline
from spanproof.history import History
from spanproof.history.operations import NOTHING
from spanproof.topics.stores.decision import Answer, Budget, holds, unknown
from spanproof.topics.stores.lattice import settled
from spanproof.topics.stores.sessions.causal import causal, convergent
from spanproof.topics.stores.sessions.guarantees import guaranteed
from spanproof.topics.stores.sessions.latest_write import latest_write, may_see
from spanproof.topics.stores.sessions.own_writes import own_writes
from spanproof.topics.stores.sessions.reads_from import Case, EachRead, Judge
from spanproof.topics.stores.sessions.reads_writes import (
    ReadsWrites,
    Unordered,
    sources,
    told,
    touching,
    without_unread,
)
from spanproof.topics.stores.sessions.result import Shown
from spanproof.topics.stores.sessions.sentences import explained, out_of_thin_air
from spanproof.topics.stores.sessions.single import cache, sequential
from spanproof.topics.stores.sessions.views import viewed
from spanproof.vocabulary.consistency import EDGES, OPERATIONS

# In the order in which they are asked: what is cheap and tells most comes first.
JUDGES: Final[dict[str, Judge]] = {
    "ccv": convergent,
    "cc": causal,
    "cm": viewed("cm"),
    "pram": viewed("pram"),
    "sequential": sequential,
    "cache": cache,
    "monotonic-writes": viewed("monotonic-writes"),
    "writes-follow-reads": viewed("writes-follow-reads"),
    "monotonic-reads": viewed("monotonic-reads"),
    "read-your-writes": EachRead(latest_write, may_see),
    "weak-read-your-writes": own_writes,
}
# How to replay what a judge shows.
REPLAYED: Final = {
    "sequential": "in `order`, each read sees the last write of its key",
    "cache": "in the view of each key, each read sees the last write",
    "ccv": (
        "each read sees the last write of its key, in `order`, among the writes that causally "
        "precede it"
    ),
    "cc": "`order` respects causality, and no write that precedes a read overwrote what it saw",
}
VIEWED: Final = "in the view of each session, its reads see the last write of their keys"
ATOMIC: Final = frozenset({"sequential", "cache"})  # they judge a compare-and-set as one moment
CAS: Final = (
    "a compare-and-set, which this level does not treat as atomic; help: check another level"
)
TOUCHING: Final = "operations of one session that share a timestamp; help: use a finer clock"
UNSEEN: Final = "values with no recorded write; help: record every operation"


def answers(history: History, levels: frozenset[str], budget: Budget) -> Iterable[Answer]:
    """An answer for each of these levels; what follows from another one is not decided again."""
    case = _case(history)
    if isinstance(case, Answer):
        return [replace(case, level=level) for level in sorted(levels)]
    known: dict[str, Answer] = {}
    for level in JUDGES:
        check_deadline()
        if level in levels and (level not in known or known[level].verdict is Verdict.UNKNOWN):
            known[level] = decided(history, level, case, budget)
            known = settled(known.values(), EDGES[OPERATIONS])
    return [known[level] for level in sorted(levels)]


def together(history: History, name: str, parts: frozenset[str], budget: Budget) -> Answer:
    """One answer for several session guarantees.

    A causally convergent store keeps them all: it may put a late write before one that a session
    has read already, which no single view shows.
    """
    case = _case(history)
    if isinstance(case, Answer):
        return replace(case, level=name)
    answer = decided(history, name, case, budget, guaranteed(parts))
    if answer.verdict is Verdict.VIOLATED:
        causal = case.judge(convergent, budget)
        if causal.verdict is Verdict.HOLDS:
            return replace(decided(history, "ccv", case, budget), level=name)
    return answer


def _case(history: History) -> Case | Answer:
    """What there is to judge; or the answer for every level, still without its name."""
    read = told(history)
    if isinstance(read, Unordered):
        return unknown("", "none", read.reason, rows=read.rows)
    read = without_unread(read)
    found = sources(read)
    nobody = (read.seen != NOTHING) & (found.many == 0) & ~found.initial
    if nobody.any():
        if history.complete:
            return out_of_thin_air(history, read, int(nobody.argmax()))
        read = read.keep(~nobody)._replace(doubts=(*read.doubts, UNSEEN))
    return Case(read, history.invoke)


def decided(
    history: History, level: str, case: Case, budget: Budget, judge: Judge | None = None
) -> Answer:
    """One level, by its own judge or by this one."""
    judges = JUDGES | ({level: judge} if judge else {})

    def ask(level: str, part: ReadsWrites) -> Shown:
        return Case(part, history.invoke).judge(judges[level], budget)

    shown, read = case.judge(judges[level], budget), case.told
    if shown.verdict is Verdict.VIOLATED:
        answer = explained(history, level, read, shown, ask)
        if not touching(history, answer.rows):
            return answer
        reason = f"{answer.reason}, but that depends on {TOUCHING}"
        return unknown(level, shown.algorithm, reason, rows=answer.rows)
    if shown.verdict is Verdict.UNKNOWN:
        return unknown(level, shown.algorithm, shown.lacking)
    doubts = list(read.doubts)
    if level not in ATOMIC and ((read.seen != NOTHING) & (read.put != NOTHING)).any():
        doubts.append(CAS)
    if doubts:
        return unknown(
            level,
            shown.algorithm,
            f"no violation found, but the result depends on {'; '.join(doubts)}",
        )
    evidence = {"replay": REPLAYED.get(level, VIEWED), **shown.evidence}
    return holds(level, shown.algorithm, shown.order, views=shown.views, evidence=evidence)
