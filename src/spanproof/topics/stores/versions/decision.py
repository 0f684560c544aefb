"""Which levels a history of versions keeps, from strict serializable down to read uncommitted.

A level is violated by an anomaly of one or two transactions or by a cycle of the dependencies that
it respects: both are sound whatever else is unknown. It holds if an order of all transactions
explains every answer, which is replayed before it is claimed. Refuses to know formats and wording.

List-append is decided completely but for snapshots among appends that nobody read, where a search
runs within the budget. Registers have a partial order of versions: what it leaves open is asked of
the judge of read/write transactions. O(operations + elements) for each level that is decided.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.findings import Verdict
from spanproof.history import History, Outcome, Transactions
from spanproof.topics.stores.decision import Answer, Budget, doubted, holds, unknown, violated
from spanproof.topics.stores.lattice import settled, with_weaker
from spanproof.topics.stores.versions.assumed import assumed
from spanproof.topics.stores.versions.cycles import cycle_of
from spanproof.topics.stores.versions.dependencies import (
    DATA,
    RT,
    RW,
    SO,
    WR,
    WW,
    Dependencies,
    ended,
)
from spanproof.topics.stores.versions.faults import KINDS, shown_by
from spanproof.topics.stores.versions.interleaving import WriteOrder
from spanproof.topics.stores.versions.observed import Versions, versions_of
from spanproof.topics.stores.versions.sentences import Teller
from spanproof.topics.stores.versions.serial import Explained, by_dependencies, serial
from spanproof.topics.stores.versions.snapshots import by_snapshots
from spanproof.vocabulary.consistency import EDGES, LEVELS, VERSIONS

GRAPH: Final = "dependency graph"
ANOMALY: Final = "anomalies"


class Rule(NamedTuple):
    """No cycle of these dependencies; `snapshots`: unless two anti-dependencies stand in a row."""

    kinds: int
    snapshots: bool = False


RULES: Final = {
    "strict-serializable": Rule(DATA | SO | RT),
    "strong-session-serializable": Rule(DATA | SO),
    "serializable": Rule(DATA),
    "strong-snapshot-isolation": Rule(DATA | SO | RT, snapshots=True),
    "strong-session-snapshot-isolation": Rule(DATA | SO, snapshots=True),
    "snapshot-isolation": Rule(DATA, snapshots=True),
    "repeatable-read": Rule(DATA),
    "read-committed": Rule(WW | WR),
    "read-uncommitted": Rule(WW),
}


def answers(
    history: History | Transactions,
    levels: frozenset[str],
    budget: Budget,
    assume: Collection[str] = (),
) -> Iterable[Answer]:
    """An answer for every level of LEVELS["versions"] that is asked for.

    `assume`: what a store of registers is said to keep in any case, by names of `assumed.SOURCES`:
    then a history that breaks it together with the level violates the level.
    """
    assert isinstance(history, Transactions)
    judge, edges = _Judge(history, budget, assume), EDGES[VERSIONS]
    found: dict[str, Answer] = {}
    # From the strongest down, as all that is implied by a level that holds is settled with it;
    # then from the weakest up, as its violation is the plainest reason for all others.
    for level in LEVELS[VERSIONS]:
        if level in levels and level not in settled(found.values(), edges):
            found |= judge.holds(level)
    needed = with_weaker(levels, EDGES[VERSIONS])
    for level in reversed(LEVELS[VERSIONS]):
        if level in needed and level not in settled(found.values(), edges):
            found[level] = judge.violated(level) or judge.open(level)
    return [answer for level, answer in settled(found.values(), edges).items() if level in levels]


class _Judge:
    def __init__(self, history: Transactions, budget: Budget, assume: Collection[str]) -> None:
        self._history, self._budget = history, budget
        self._versions = versions_of(history)
        pairs = [] if self._versions.total else assumed(self._versions, assume)
        self._dependencies = Dependencies(self._versions, pairs)
        self._tell = Teller(self._versions)
        self._elsewhere = Elsewhere(history, budget)
        self._asked: dict[int, Explained | list[Dependencies] | None] = {}

    def holds(self, level: str) -> dict[str, Answer]:
        """By level, the answer if an order explains everything; else nothing."""
        rule = RULES[level]
        if self._faults(with_weaker({level}, EDGES[VERSIONS])) or untold_versions(self._versions):
            return {}
        if untold_order(self._versions, rule.kinds):
            return {}
        if rule.kinds & RW == 0:
            found = by_dependencies(self._graph(rule, own_writes_seen=True), rule.kinds)
        else:
            found = serial(self._dependencies, rule.kinds)
        if found is None and rule.snapshots:
            snapshots = self._snapshots(rule.kinds)
            found = snapshots if isinstance(snapshots, Explained) else None
        if found is None:
            return {}
        evidence = {} if found.seen is None else {"snapshots": found.seen.tolist()}
        return {level: holds(level, GRAPH, found.order, evidence=evidence)}

    def violated(self, level: str) -> Answer | None:
        """The plainest anomaly that this level forbids, and weaker ones do not."""
        if names := self._faults({level}):
            fault, kind = self._versions.faults[names[0]], KINDS[names[0]]
            rows = dict.fromkeys(map(self._tell.owner, shown_by(self._versions, names[0])))
            return violated(
                *(level, ANOMALY, kind.words(self._tell, fault), tuple(rows)),
                anomaly=names[0],
                evidence={"anomalies": {name: self._versions.faults[name].times for name in names}},
            )
        rule = RULES[level]
        given = self._graph(rule, own_writes_seen=False)
        if given.walk(given.edges(rule.kinds), snapshots=rule.snapshots).order() is None:
            cases = [given]
        elif rule.snapshots and isinstance(found := self._snapshots(rule.kinds), list):
            cases = found
        else:
            return None
        steps = self._budget.steps
        cycles = [cycle_of(c, rule.kinds, snapshots=rule.snapshots, budget=steps) for c in cases]
        return violated(
            *(level, GRAPH, self._tell.cycles(cycles), self._tell.rows(cycles)),
            anomaly=cycles[0].name,
            evidence=self._tell.evidence(cycles),
        )

    def open(self, level: str) -> Answer:
        """What neither an order nor a cycle decides."""
        if reason := untold_order(self._versions, RULES[level].kinds):
            return unknown(level, GRAPH, reason)
        if not self._versions.total and RULES[level].kinds == WW:
            return self._interleaved(level)
        if not self._versions.total:
            found = self._elsewhere.answer(level)
            if found.verdict is Verdict.HOLDS and self._dependencies.decided:
                reason = (
                    "the level holds with some version order, but possibly not with the assumed one"
                )
                return doubted(found, reason)
            return found
        reason = untold_versions(self._versions)
        return unknown(
            level, GRAPH, reason or "the budget was spent on appends that were never read"
        )

    def _graph(self, rule: Rule, *, own_writes_seen: bool) -> Dependencies:
        """Where dirty reads are allowed, they show more of the order of a register's writes."""
        if rule.kinds != WW or self._versions.total:
            return self._dependencies
        return WriteOrder(self._versions, self._dependencies.decided, own_writes_seen)

    def _interleaved(self, level: str) -> Answer:
        """Writes of registers that interleave if each transaction saw its own, or are ambiguous."""
        graph = self._graph(RULES[level], own_writes_seen=True)
        if by_dependencies(graph, WW) is None:
            cycles = [cycle_of(graph, WW, snapshots=False, budget=self._budget.steps)]
            reason = f"{self._tell.cycles(cycles)}, unless a transaction missed its own write"
            return unknown(level, GRAPH, reason, rows=self._tell.rows(cycles))
        found = self._elsewhere.answer(level)  # of read committed, which asks for more
        kept = found.verdict is Verdict.HOLDS and not self._dependencies.decided
        if kept or found.anomaly == "thin-air read":
            return found
        return unknown(level, GRAPH, untold_versions(self._versions))

    def _faults(self, levels: set[str]) -> list[str]:
        """Anomalies of one or two transactions that one of these levels is the first to forbid."""
        found = self._versions.faults
        complete = self._history.complete
        return [
            name
            for name, kind in KINDS.items()
            if name in found and levels & set(kind.breaks) and (complete or name != "thin air")
        ]

    def _snapshots(self, kinds: int) -> Explained | list[Dependencies] | None:
        """Each question once."""
        if kinds not in self._asked:
            self._asked[kinds] = by_snapshots(self._dependencies, kinds, self._budget)
        return self._asked[kinds]


# -- What a history does not tell, and what would help: the reasons for "unknown".


def untold_order(versions: Versions, kinds: int) -> str:
    """Why sessions, or times, cannot be respected; "" if they can or need not be."""
    history = versions.history
    rows = np.flatnonzero(versions.counted)
    if kinds & RT:
        timed = history.begin.size or len(history) < 2
        return (
            ""
            if timed
            else "the transactions have no times; help: record their begin and commit times"
        )
    if not kinds & SO:
        return ""
    if rows.size > 1 and (history.session[rows] < 0).any():
        row = int(rows[np.argmax(history.session[rows] < 0)])
        return f"T{row} has no session; help: record a session for each"
    if history.begin.size:
        rows = rows[history.outcome[rows] == Outcome.OK]
        rows = rows[np.argsort(history.session[rows], kind="stable")]
        before, after = rows[:-1], rows[1:]
        meet = ended(history)[before] > history.begin[after]
        meet &= history.session[before] == history.session[after]
        if meet.any():
            at = int(np.argmax(meet))
            return (
                f"T{after[at]} began before T{before[at]} of the same session had returned: "
                "several clients share one session name"
            )
    return ""


def untold_versions(versions: Versions) -> str:
    """Why nobody can tell which write was read; "" if somebody can."""
    tell = Teller(versions)
    if fault := versions.faults.get("ambiguous"):
        again = "which is also the initial value"
        if fault.other != fault.accused:
            again = f"and so did T{tell.owner(fault.other)}"
        return f"{tell.who(fault.accused)}, {again}; help: write each value to a key only once"
    if fault := versions.faults.get("thin air"):
        return f"{tell.thin_air(fault)} in this history; help: record every transaction"
    return ""


# -- What a partial order of versions leaves open, asked of the judge that needs none. Decides which
# of its levels is the same one. There sessions are part of every level, so they are left out where
# this one does not have them. But first it is asked for the stronger levels: the more order is
# known, the less has to be searched, and what holds there holds here.


class Same(NamedTuple):
    """A level among those of read/write transactions, with or without sessions."""

    level: str
    sessions: bool = True


_SERIAL: Final = (Same("strict-serializable"), Same("serializable"))
_SNAPSHOTS: Final = (Same("strong-snapshot-isolation"), Same("snapshot-isolation"))
SAME: Final[dict[str, tuple[Same, ...]]] = {  # the last one is the level, others are stronger
    "strict-serializable": _SERIAL[:1],
    "strong-session-serializable": _SERIAL,
    "serializable": (*_SERIAL, Same("serializable", sessions=False)),
    "strong-snapshot-isolation": _SNAPSHOTS[:1],
    "strong-session-snapshot-isolation": _SNAPSHOTS,
    "snapshot-isolation": (*_SNAPSHOTS, Same("snapshot-isolation", sessions=False)),
    "repeatable-read": (*_SERIAL, Same("serializable", sessions=False)),
    "read-committed": (Same("pl-2", sessions=False),),
    "read-uncommitted": (Same("pl-2", sessions=False),),
}


class Elsewhere:
    """Asks each question once."""

    def __init__(self, history: Transactions, budget: Budget) -> None:
        self._history, self._budget = replace(history, object="transactions"), budget
        self._found: dict[Same, Answer] = {}

    def answer(self, level: str) -> Answer:
        """The answer for the same level of the same history as plain reads and writes."""
        *stronger, same = SAME[level]
        for other in stronger:
            if self._asked(other).verdict is Verdict.HOLDS:
                return replace(self._asked(other), level=level)
        return replace(self._asked(same), level=level)

    def _asked(self, same: Same) -> Answer:
        from spanproof.topics.stores.levels import decide

        if same not in self._found:
            history = self._history
            if not same.sessions:
                history = replace(history, session=np.full(len(history), -1, np.int32))
            self._found[same] = decide(history, [same.level], self._budget)[same.level]
        return self._found[same]
