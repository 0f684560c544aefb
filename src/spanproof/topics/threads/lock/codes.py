"""Codes of `lock`: who waits for locks, and for whom."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm, Severity

CODES: Final[dict[str, Code]] = {
    "lock.contention": Code(
        Severity.NOTE,
        "threads spend much of their time waiting for a lock",
        "The code under the lock runs one thread at a time: more threads do not help.",
        "Hold the lock for less time, split it, or use a read-write lock.",
        harm=Harm.TIME_LOST,
    ),
    "lock.convoy": Code(
        Severity.WARNING,
        "lock convoy: threads keep queueing for one lock",
        "Each thread holds the lock briefly, but the queue never empties and slows them all.",
        "Take the lock less often: batch the work, or do it outside the lock.",
        harm=Harm.TIME_LOST,
    ),
    "lock.starvation": Code(
        Severity.WARNING,
        "starvation: some threads wait for a lock or pool while others get it repeatedly",
        "The thread that releases it takes it again before a waiting thread wakes up.",
        "Serve waiting threads in order: hand each item to the one that has waited longest.",
        harm=Harm.TIME_LOST,
    ),
}
