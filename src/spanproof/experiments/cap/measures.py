"""Measure availability, latency, staleness, lost writes and consistency from clients' spans.

The measurements do not depend on the protocol.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from spanproof.experiments.cap.schedule import (
    END_NS,
    SIDES,
    START_NS,
    WINDOW_NS,
    WINDOWS,
    Schedule,
    Store,
    node_of,
)
from spanproof.history import Operation
from spanproof.recording import Recording
from spanproof.table import Table
from spanproof.table.facts import ORIGIN_NS
from spanproof.topics.stores.answer import consistency
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.report.model import Judged
from spanproof.vocabulary import operations as names

_BUDGET: Final = Budget(steps=500_000)


class Fate(NamedTuple):
    """Of one request. `behind`: of a read, the newer writes that had been acknowledged before it
    began, the first of them `stale_ns` before. `lost`: a write that was acknowledged, while its key
    ends with the value of one that was over before it began."""

    at: int
    side: str
    latency_ns: int | None
    behind: int = 0
    stale_ns: int = 0
    lost: bool = False


class Measured(NamedTuple):
    store: Store
    spans: Table
    judged: Judged
    fates: list[Fate]
    converged: bool

    def window(self, window: str, side: str = "") -> dict[str, Any]:
        """Without a side, of both."""
        nth = WINDOWS.index(window)
        fates = [
            f for f in self.fates if (f.at - START_NS) // WINDOW_NS == nth and side in ("", f.side)
        ]
        times = sorted(fate.latency_ns for fate in fates if fate.latency_ns is not None)
        return {
            "window": window,
            "side": side,
            "issued": len(fates),
            "answered": len(times),
            **{f"p{q}_ms": _ms(times[len(times) * q // 100]) if times else None for q in (50, 99)},
            "stale_reads": sum(fate.behind > 0 for fate in fates),
            "stale_versions": max((fate.behind for fate in fates), default=0),
            "stale_ms": _ms(max((fate.stale_ns for fate in fates), default=0)),
            "lost_acknowledged": sum(fate.lost for fate in fates),
        }

    @property
    def levels(self) -> dict[str, str]:
        return {level: answer.verdict.value for level, answer in self.judged.answers.items()}

    @property
    def is_available(self) -> bool:
        return all(fate.latency_ns is not None for fate in self.fates)

    @property
    def was_lucky(self) -> bool:
        return self.store.promise != "CP" and self.levels["linearizable"] == "holds"

    @property
    def broken(self) -> str:
        """How it failed what its kind promises, if it did."""
        if not self.converged:
            return "did not converge"
        if self.store.promise == "CP" and self.levels["linearizable"] != "holds":
            return "could not be shown to be linearizable"
        return "left a request unanswered" * (self.store.promise == "AP" and not self.is_available)


def _ms(ns: int) -> float:
    return round(ns / 1e6, 2)


def measured(schedule: Schedule, store: Store) -> Measured:
    """Run a store under a schedule, and return the measurements from its trace.

    They include the store's consistency, the outcome of each operation, and whether the replicas
    converged.
    """
    spans = schedule.spans(store)
    (judged,) = consistency(Recording(spans, config=False), budget=_BUDGET)
    by_key: defaultdict[Any, list[Operation]] = defaultdict(list)
    for op in _operations(spans):
        by_key[op.key].append(op)
    fates, converged = list[Fate](), True
    for operations in by_key.values():
        last = {op.ret for op in operations if op.invoke - ORIGIN_NS >= END_NS}
        converged &= len(last) == 1 and None not in last
        fates += _fates(schedule, operations, last)
    return Measured(store, spans, judged, sorted(fates, key=lambda fate: fate.at), converged)


def _operations(spans: Table) -> Iterator[Operation]:
    """All of them: a history leaves out the reads that nobody answered."""
    keys = (names.FUNCTION, names.ARGUMENT, names.RESULT, names.SESSION, names.OUTCOME, names.KEY)
    times = (spans.numbers("spans", f"{end}_time_unix_nano").tolist() for end in ("start", "end"))
    columns = (spans.attribute("spans", key) for key in keys)
    for f, arg, ret, session, outcome, key, begin, end in zip(*columns, *times, strict=True):
        yield Operation(f, arg, ret, begin, end, session, outcome or "ok", key)


def _fates(schedule: Schedule, operations: list[Operation], last: set[Any]) -> Iterator[Fate]:
    """Of one key. O(reads · writes)."""
    acknowledged = [op for op in operations if (op.f, op.outcome) == ("write", "ok")]
    over_at = {0: 0} | {op.arg: op.returned or 0 for op in acknowledged}

    def newer_than(value: Any) -> list[Operation]:
        return [op for op in acknowledged if value in over_at and over_at[value] < op.invoke]

    lost = set.intersection(*({op.arg for op in newer_than(value)} for value in last))
    for op in operations:
        at, side = op.invoke - ORIGIN_NS, SIDES[node_of(op) in schedule.minority]
        if at >= END_NS:
            continue
        if op.outcome != "ok" or op.returned is None:
            yield Fate(at, side, None)
        elif op.f == "write":
            yield Fate(at, side, op.returned - op.invoke, lost=op.arg in lost)
        else:
            ages = [age for w in newer_than(op.ret) if (age := op.invoke - over_at[w.arg]) > 0]
            yield Fate(at, side, op.returned - op.invoke, len(ages), max(ages, default=0))
