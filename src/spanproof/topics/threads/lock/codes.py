"""Codes of `lock`: who waits for locks, and for whom."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "lock.contention": Code.of(
        Harm.TIME_LOST,
        "threads spend much of their time waiting for a lock",
        "The code under the lock runs one thread at a time: more threads do not help.",
        "Hold the lock for less time, split it, or use a read-write lock.",
    ),
    "lock.convoy": Code.of(
        Harm.TIME_LOST,
        "lock convoy: threads keep queueing for one lock",
        "Each thread holds the lock briefly, but the queue never empties and slows them all.",
        "Take the lock less often: batch the work, or do it outside the lock.",
    ),
    "lock.starvation": Code.of(
        Harm.TIME_LOST,
        "starvation: some threads wait for a lock or pool while others get it repeatedly",
        "The thread that releases it takes it again before a waiting thread wakes up.",
        "Serve waiting threads in order: hand each item to the one that has waited longest.",
    ),
}
