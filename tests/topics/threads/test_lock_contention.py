"""Waiting for locks: who waited how long for whom, on simulated threads with a fair lock."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pytest

from spanproof.execution import Execution, Op
from spanproof.findings import Finding, Severity
from spanproof.topics.threads.lock.judge import judge_execution


def queue(
    n_threads: int, n_times: int, *, think_ns: int, hold_ns: int
) -> tuple[Execution, Counter[tuple[int, int]]]:
    """Threads that think, take the one lock in turn and hold it; and who waited for whom, in ns.

    Thread t starts t ns late, so that nothing happens at one moment.
    """
    ready = {t: t for t in range(n_threads)}
    left = Counter(dict.fromkeys(ready, n_times))
    free_at = 0
    steps: list[tuple[int, int, int, int]] = []  # (time, order at that time, thread, op)
    waited: Counter[tuple[int, int]] = Counter()
    spans: list[tuple[int, int, int]] = []  # who had it from when to when
    while ready:
        thread = min(ready, key=lambda t: ready[t])
        asked = ready.pop(thread)
        begun = max(asked, free_at)
        if begun > asked:
            steps.append((asked, 1, thread, Op.REQUEST))
            had = next(t for t, since, until in reversed(spans) if since <= asked < until)
            waited[thread, had] += begun - asked
        steps += [(begun, 2, thread, Op.ACQUIRE), (begun + hold_ns, 0, thread, Op.RELEASE)]
        spans.append((thread, begun, begun + hold_ns))
        free_at = begun + hold_ns
        left[thread] -= 1
        if left[thread]:
            ready[thread] = free_at + think_ns
    time, _order, thread_, op = np.array(sorted(steps), np.int64).T
    nothing = np.full(time.size, -1, np.int32)
    execution = Execution(
        thread=thread_.astype(np.int32),
        op=op.astype(np.uint8),
        object=np.zeros(time.size, np.int32),
        lock=nothing,
        token=nothing,
        place=nothing,
        time_ns=time + 10**18,
        threads=pa.array([f"T{t}" for t in range(n_threads)]),
        locks=pa.array(["jobs"]),
    )
    return execution, waited


def found(execution: Execution) -> dict[str, Finding]:
    return {finding.code: finding for finding in judge_execution(execution).findings}


def test_threads_that_come_back_to_a_queue_are_a_convoy() -> None:
    execution, waited = queue(4, 10, think_ns=50, hold_ns=1000)
    findings = found(execution)
    assert set(findings) == {"lock.contention", "lock.convoy"}
    evidence = findings["lock.contention"].evidence
    assert evidence["wait_ns"]["total"] == sum(waited.values())
    assert evidence["hold_ns"] == {
        "n": 40,
        "total": 40_000,
        "median": 1000,
        "p90": 1000,
        "p99": 1000,
        "longest": 1000,
    }
    pairs = {(p["waiter"], p["holder"]): p["wait_ns"] for p in evidence["blocked_by"]}
    assert pairs == {(f"T{a}", f"T{b}"): ns for (a, b), ns in waited.items()}
    convoy = findings["lock.convoy"].evidence
    assert (convoy["n_threads"], convoy["holds"], convoy["convoys"]) == (4, 40, 1)


@pytest.mark.parametrize(
    ("n_threads", "think_ns", "codes"),
    [
        (4, 100_000, set()),  # they seldom meet
        (2, 50, {"lock.contention"}),  # two in turn are no queue that stays
        (3, 5000, set()),
    ],
)
def test_what_is_no_convoy(n_threads: int, think_ns: int, codes: set[str]) -> None:
    execution, _waited = queue(n_threads, 12, think_ns=think_ns, hold_ns=1000)
    assert set(found(execution)) == codes


def test_few_waits_are_no_finding_but_figures() -> None:
    execution, waited = queue(3, 2, think_ns=50, hold_ns=1000)
    judgement = judge_execution(execution)
    assert not judgement.findings
    assert judgement.figures == {
        "lock.acquisitions": 6,
        "lock.waited": 5,
        "lock.wait_ns": {"jobs": sum(waited.values())},
    }


def test_without_times_nothing_is_said() -> None:
    execution, _waited = queue(4, 10, think_ns=50, hold_ns=1000)
    judgement = judge_execution(replace(execution, time_ns=np.empty(0, np.int64)))
    assert (judgement.findings, judgement.counts, judgement.figures) == ((), {}, {})
    assert judgement.lacking == "the recording has no timestamps"


def test_a_shifted_epoch_changes_no_length() -> None:
    execution, _waited = queue(4, 10, think_ns=50, hold_ns=1000)
    later = replace(execution, time_ns=execution.time_ns + 12345)
    messages = [[f.message for f in judge_execution(e).findings] for e in (execution, later)]
    assert messages[0] == messages[1]


@pytest.mark.parametrize("code", ["lock.contention", "lock.convoy"])
@pytest.mark.parametrize(
    ("n_threads", "hold_ns", "severity"),
    [
        (4, 25_000, Severity.NOTE),
        (4, 2_500_000, Severity.NOTE),
        (4, 2_700_000, Severity.WARNING),
        (100, 10_000, Severity.NOTE),  # their waits overlap
    ],
)
def test_a_queue_is_minor_if_it_stands_for_less_than_100_ms(
    code: str, n_threads: int, hold_ns: int, severity: Severity
) -> None:
    execution, _waited = queue(n_threads, 10, think_ns=50, hold_ns=hold_ns)
    assert found(execution)[code].severity is severity
