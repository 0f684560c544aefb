"""Contention, convoys and starvation in words, with their distributions as evidence."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from spanproof.arrays import Int64
from spanproof.execution import Execution, Op
from spanproof.execution.events import OPERAND, Operand
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import duration, plural
from spanproof.findings.harm import Impact
from spanproof.order.names import base
from spanproof.topics.threads.lock.codes import CODES
from spanproof.topics.threads.lock.convoys import Convoy
from spanproof.topics.threads.lock.starvation import Starved
from spanproof.topics.threads.lock.times import Contention, Times, blockers

_ROWS_MOST = 10  # spans that a finding points to


def contention(times: Times, found: Contention) -> Finding:
    """How long a lock was waited for and held, and who was in whose way."""
    execution, holds = times.execution, times.holds
    name = str(execution.locks[found.lock].as_py())
    held = times.hold_ns[(holds.lock == found.lock) & (times.hold_ns >= 0)]
    threads = execution.threads
    pairs = [
        {
            "waiter": threads[waiter].as_py(),
            "holder": threads[holder].as_py(),
            "times": n_times,
            "wait_ns": ns,
        }
        for waiter, holder, n_times, ns in blockers(times, found)
    ]
    message = (
        f"threads waited {duration(found.total_wait_ns)} for {name} in "
        f"{plural(int(found.waits.size), 'wait')}, {found.share:.0%} of their time"
    )
    if pairs:
        worst = pairs[0]
        length = duration(worst["wait_ns"])
        message += f"; {worst['waiter']} waited longest, {length} for {worst['holder']}"
    longest = found.waits[np.argsort(-times.wait_ns[found.waits], kind="stable")]
    return _finding(
        times,
        "lock.contention",
        message,
        longest,
        {
            "lock": name,
            "share": round(found.share, 4),
            "wait_ns": _spread(times.wait_ns[found.waits]),
            "hold_ns": _spread(held),
            "blocked_by": pairs,
        },
        is_brief=times.is_brief(found.waits),
    )


def convoy(times: Times, found: Convoy) -> Finding:
    """Who queued, from when to when, and how little each had the lock."""
    execution, holds = times.execution, times.holds
    name = str(execution.locks[found.lock].as_py())
    begin = int(execution.time_ns[holds.acquired[found.holds[0]]])
    end = int(execution.time_ns[holds.acquired[found.holds[-1]]])
    message = (
        f"{plural(found.n_threads, 'thread')} queued behind {name} for {duration(end - begin)}: "
        f"median wait {duration(found.median_wait_ns)}, median hold "
        f"{duration(found.median_hold_ns)}"
    )
    members = np.unique(holds.thread[found.holds]).tolist()
    return _finding(
        times,
        "lock.convoy",
        message,
        found.holds,
        {
            "lock": name,
            "threads": [execution.threads[t].as_py() for t in members[:100]],
            "n_threads": found.n_threads,
            "holds": int(found.holds.size),
            "from_ns": begin,
            "lasted_ns": end - begin,
            "wait_ns": _spread(times.wait_ns[found.holds[1:]]),
            "hold_ns": _spread(times.hold_ns[found.holds[times.hold_ns[found.holds] >= 0]]),
            "convoys": found.n_convoys,
        },
        is_brief=found.is_brief,
    )


def starvation(execution: Execution, starved: Sequence[Starved]) -> Finding:
    """Who waited how long at one lock or pool, and who had it how often during the longest wait."""
    worst, threads = starved[0], execution.threads
    op, place = Op(int(execution.op[worst.asked])), int(execution.place[worst.asked])
    name = str(execution.names(OPERAND[op])[execution.object[worst.asked]].as_py())
    at = execution.places[place].as_py() if place >= 0 else ""
    rounds = sorted(worst.rounds.items(), key=lambda other: (-other[1], other[0]))[:_ROWS_MOST]
    what = f"lock {name}" if OPERAND[op] is Operand.LOCK else f"pool {name}"
    never = "" if worst.served else " and never got it"
    message = (
        f"{plural(len(starved), 'thread')} starved at {what}: "
        f"{threads[worst.thread]} waited {duration(worst.wait_ns)}{f' at {base(at)}' * bool(at)}"
        f"{never}, while {threads[rounds[0][0]]} got it {rounds[0][1]:,} times"
    )
    rows = (int(execution.row[one.asked]) for one in starved[:_ROWS_MOST] if execution.row.size)
    evidence = {
        "lock": name,
        "place": at,
        "starved": [
            {"thread": threads[one.thread].as_py(), "wait_ns": one.wait_ns, "served": one.served}
            for one in starved[:100]
        ],
        "went_round": [{"thread": threads[who].as_py(), "times": n} for who, n in rounds],
    }
    spans, impact = tuple(dict.fromkeys(rows)), Impact(revision=worst.revision)
    return Finding.of(CODES, "lock.starvation", message, spans, evidence, impact=impact)


def _spread(ns: Int64) -> dict[str, int]:
    """A distribution in a few numbers; the quantiles are lengths that occurred."""
    if not ns.size:
        return {"n": 0}
    quantiles = np.quantile(ns, (0.5, 0.9, 0.99), method="inverted_cdf").astype(np.int64)
    names = ("median", "p90", "p99")
    return {
        "n": int(ns.size),
        "total": int(ns.sum()),
        **dict(zip(names, quantiles.tolist(), strict=True)),
        "longest": int(ns.max()),
    }


def _finding(
    times: Times, code: str, message: str, holds: Int64, evidence: dict[str, Any], *, is_brief: bool
) -> Finding:
    row = times.execution.row
    events = times.holds.asked[holds[:_ROWS_MOST]]
    rows = dict.fromkeys(int(row[e]) for e in events if row.size and row[e] >= 0)
    impact = Impact(Harm.MINOR if is_brief else None)
    return Finding.of(CODES, code, message, tuple(rows), evidence, impact=impact)
