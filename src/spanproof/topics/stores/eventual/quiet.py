"""Quiescent convergence: once writing has stopped, do all sessions read the same?

Decides by the reads that began after the last write of their key had returned. Holds if the last
one of every session agrees, and what they see had not been replaced by a write that knew of it.
Violated only with a declared settling time: without one, a store may always say "not yet".
Burckhardt, Principles of Eventual Consistency, 2014, chapter 5.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64
from spanproof.findings import Verdict
from spanproof.findings.durations import plural
from spanproof.findings.lists import keep_first
from spanproof.history import History, operation
from spanproof.history.operations import NEVER, NOTHING, Outcome
from spanproof.topics.stores.decision import Answer, Budget, entry, holds, unknown, violated
from spanproof.topics.stores.sessions.accesses import Accesses
from spanproof.topics.stores.sessions.causal import CIRCLE, causal

LEVEL = "eventual"
RULE = "reads after the last write"
_SHOWN_MAX = 8  # elements of a set


class Late(NamedTuple):
    """Reads after the last write of their key, the last one of each session.

    rows      int64[·] by key
    diverged  two of them that disagree, or none
    missing   keys that nobody read so late
    settled   how long after the last write of its key a read still saw something else, at most
    """

    rows: Int64
    diverged: tuple[int, ...]
    missing: list[str]
    settled: int


def late_reads(history: History, settling: int = 0) -> Late:
    """`settling`: reads count from so long after the last write, in the history's unit."""
    ok = history.outcome == Outcome.OK
    answers = np.isin(
        history.f, [i for i, f in enumerate(history.functions) if f in {"read", "get"}]
    )
    changes = ~answers & (history.outcome != Outcome.FAIL)
    quiet = np.full(int(history.key.max(initial=-1)) + 1, -1, np.int64)
    end = np.where(history.returned == NEVER, history.invoke, history.returned)
    np.maximum.at(quiet, history.key[changes], end[changes])
    reads = np.flatnonzero(answers & ok & (history.ret != NOTHING))
    reads = reads[history.invoke[reads] > quiet[history.key[reads]] + settling]
    reads = reads[
        np.lexsort((reads, history.invoke[reads], history.process[reads], history.key[reads]))
    ]
    key, process, ret = history.key[reads], history.process[reads], history.ret[reads]
    last = np.ones(reads.size, bool)
    last[:-1] = (key[1:] != key[:-1]) | (process[1:] != process[:-1])
    final = reads[last]
    clash = (key[last][1:] == key[last][:-1]) & (ret[last][1:] != ret[last][:-1])
    at = int(clash.argmax()) if clash.any() else -1
    agreed = np.full(quiet.size, NOTHING, np.int32)
    agreed[key[last]] = ret[last]
    other = reads[ret != agreed[key]]
    waited = history.invoke[other] - quiet[history.key[other]]
    missing = np.setdiff1d(np.flatnonzero(quiet >= 0), key)
    return Late(
        rows=final,
        diverged=(int(final[at]), int(final[at + 1])) if at >= 0 else (),
        missing=[str(history.keys[x].as_py() or "") for x in missing.tolist()],
        settled=int(waited.max(initial=0)),
    )


def convergence(history: History, a: Accesses | None, budget: Budget) -> Answer:
    """`a`: the same as reads and writes, if it is known which write each read saw."""
    late = late_reads(history, max(history.settling, 0))
    evidence: dict[str, Any] = {"settled after": late.settled}
    wrong, rows, anomaly = _told(history, late.diverged), late.diverged, "divergence"
    if not wrong and a is not None and (rows := _replaced(a, late.rows, budget)):
        wrong, anomaly = "the last reads agree on a value that had been overwritten", "lost update"
    if wrong and history.settling < 0:
        return unknown(
            LEVEL, RULE, f"{wrong}; help: decide it with --settling TIME",
            rows=rows, evidence=evidence,
        )  # fmt: skip
    if wrong:
        return violated(LEVEL, RULE, wrong, rows, anomaly=anomaly, evidence=evidence)
    if late.missing:
        named = ", ".join(keep_first(late.missing, 5, "…"))
        keys = f" of {plural(len(late.missing), 'key')}: {named}" if named else ""
        reason = f"no read follows the last write{keys}"
        return unknown(LEVEL, RULE, reason, evidence=evidence)
    return holds(LEVEL, RULE, evidence={**evidence, "last reads": late.rows[:100].tolist()})


def _told(history: History, diverged: tuple[int, ...]) -> str:
    """Two last reads that disagree, in words."""
    told = [operation(history, row) for row in diverged]
    if told and all(isinstance(op.ret, tuple) and len(op.ret) > _SHOWN_MAX for op in told):
        for one, other in (told, told[::-1]):
            seen = set(other.ret)
            if only := [element for element in one.ret if element not in seen]:
                return (
                    f"session {one.process} last read {plural(len(only), 'element')} that session "
                    f"{other.process} did not, such as {only[0]}"
                )
    return " and ".join(f"session {op.process} last read {entry(op.key, op.ret)}" for op in told)


def _replaced(a: Accesses, final: Int64, budget: Budget) -> tuple[int, ...]:
    """A last read, what it saw, and a write of its key that had known of that.

    One more session, which hears of the last write of every other and then reads each key: a
    causally consistent store would not show it anything that was replaced.
    """
    place = np.full(int(final.max(initial=-1)) + 2, -1, np.int64)
    known = a.row < place.size
    place[a.row[known]] = np.flatnonzero(known)
    reads = place[final]
    reads = reads[reads >= 0]
    writes = np.flatnonzero(a.writes)
    last = np.ones(writes.size, bool)
    last[:-1] = a.thread[writes][1:] != a.thread[writes][:-1]
    seen = np.concatenate([writes[last], a.source[reads]])
    told = np.concatenate([writes[last], reads])
    more, key = np.zeros(told.size, np.int32), np.full(told.size, a.keys)
    key[seen.size - reads.size :] = a.key[reads]

    def join(column: npt.NDArray[Any], added: Any) -> npt.NDArray[Any]:
        return np.concatenate([column, added]).astype(column.dtype)

    end = Accesses(
        join(a.row, a.row[told]),
        join(a.thread, more + a.thread.max(initial=0) + 1),
        join(a.session, more - 1),
        join(
            np.where(a.writes > 0, a.key, a.keys), key
        ),  # earlier reads only pass on what they saw
        join(a.source, seen),
        join(a.writes, more),
        join(a.open, more),
        a.invoke,
    )
    shown = causal(end, budget)
    if shown.verdict is not Verdict.VIOLATED or shown.algorithm == CIRCLE:
        return ()
    rows = dict.fromkeys(end.row[shown.accused].tolist())
    return tuple(sorted(rows, key=lambda row: row not in final))
