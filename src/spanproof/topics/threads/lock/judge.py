"""Lock: do threads spend their time waiting for locks, and for whom?

Sound, of the times as recorded; complete above the thresholds that each finding names. Without
times there is nothing to ask, and nothing is said. O(events log events).
Source: Blasgen, Gray, Mitoma & Price 1979, The Convoy Phenomenon.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import islice

import numpy as np

from spanproof.arrays import distinct
from spanproof.execution import Execution
from spanproof.findings import Finding, Judgement
from spanproof.guards.budget import check_deadline
from spanproof.recording import Recording
from spanproof.recording.extracts import judge_processes
from spanproof.recording.steps import Steps
from spanproof.topics.threads.certainty import is_whole, missing
from spanproof.topics.threads.executions import of_each
from spanproof.topics.threads.holds import holds_of
from spanproof.topics.threads.lock.convoys import convoys_of
from spanproof.topics.threads.lock.sentences import contention, convoy, starvation
from spanproof.topics.threads.lock.starvation import starved_of
from spanproof.topics.threads.lock.times import Contention, Times, contentions_of

_LOCKS_TOLD = 5  # in the figures
_NO_LOCK = "no lock was recorded"


def analyse(limit: int | None) -> Steps[Judgement]:
    """`judge` on the spans of threads."""
    answer = yield from judge_processes(partial(judge, limit=limit), limit, [_NO_LOCK])
    waits = answer.figures.get("lock.wait_ns", {})
    if len(waits) <= _LOCKS_TOLD:
        return answer
    longest = sorted(waits.items(), key=lambda item: -item[1])[:_LOCKS_TOLD]  # of all groups
    return replace(answer, figures=answer.figures | {"lock.wait_ns": dict(longest)})


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Every execution of the recording."""
    return of_each(recording, judge_execution, limit)


def judge_execution(execution: Execution, *, limit: int | None = None) -> Judgement:
    """Every code of `lock`, a finding a lock, that with the longest waits first."""
    check_deadline()
    covered = {
        "spans": int(distinct(execution.row[execution.row >= 0]).size),
        "events": len(execution),
        "locks": len(execution.locks),
    }
    if not execution.time_ns.size:
        lacking = "the recording has no timestamps" if len(execution) else _NO_LOCK
        return Judgement(check="lock", covered=covered, lacking=missing(execution) or lacking)
    times = Times(execution, holds_of(execution))
    contended = contentions_of(times)
    excessive = [lock for lock in contended if lock.excessive]
    excessive.sort(key=lambda lock: times.is_brief(lock.waits))
    convoys = convoys_of(times)
    starved = [found for found in starved_of(execution) if is_whole(execution, found[0].thread)]
    told: dict[str, tuple[int, Iterator[Finding]]] = {
        "lock.contention": (len(excessive), (contention(times, lock) for lock in excessive)),
        "lock.starvation": (len(starved), (starvation(execution, found) for found in starved)),
        "lock.convoy": (len(convoys), (convoy(times, found) for found in convoys)),
    }
    return Judgement(
        check="lock",
        findings=tuple(f for _n, findings in told.values() for f in islice(findings, limit)),
        counts={code: n for code, (n, _findings) in told.items() if n},
        covered=covered,
        figures=_figures(times, contended),
        lacking=missing(execution),
    )


def _figures(times: Times, contended: list[Contention]) -> dict[str, object]:
    if not len(times.holds):
        return {}
    most = {
        times.execution.locks[lock.lock].as_py(): lock.total_wait_ns
        for lock in contended[:_LOCKS_TOLD]
    }
    return {
        "lock.acquisitions": int(np.count_nonzero(times.holds.acquired >= 0)),
        "lock.waited": int(np.count_nonzero(times.wait_ns > 0)),
        **({"lock.wait_ns": most} if most else {}),
    }
