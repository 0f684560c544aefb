"""How long threads waited for each lock and held it, and who was in their way.

A wait is from asking to having, or to giving up. It is put down to whoever had the lock when it
was asked for: the last to have taken it, where several read it.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, distinct
from spanproof.execution import Execution
from spanproof.topics.threads.holds import Holds

# A lock is contended if this share of its threads' time went by in waiting for it, in so many
# waits: below, a lock that is asked for twice in a short program would be a finding.
SHARE_LEAST: Final = 0.1
WAITS_LEAST: Final = 10
QUEUED_LEAST_NS: Final = 100_000_000  # in all; the scheduler alone causes shorter queues
_PAIRS_MOST: Final = 10


class Times:
    """Every hold with its times; `order` has them lock by lock, as they were acquired."""

    def __init__(self, execution: Execution, holds: Holds) -> None:
        self.execution, self.holds = execution, holds
        time = execution.time_ns
        had = holds.acquired >= 0
        got = np.where(had, holds.acquired, holds.ended)  # or gave up
        self.wait_ns: Int64 = np.where(got >= 0, np.maximum(time[got] - time[holds.asked], 0), 0)
        over = had & (holds.ended >= 0)
        self.hold_ns: Int64 = np.where(
            over, np.maximum(time[holds.ended] - time[holds.acquired], 0), -1
        )
        rows = np.flatnonzero(had)
        self.order: Int64 = rows[np.argsort(holds.lock[rows], kind="stable")]

    def measure_queue_ns(self, waits: Int64) -> int:
        """For how long at least one of these holds was being waited for."""
        asked = self.execution.time_ns[self.holds.asked[waits]]
        order = np.argsort(asked, kind="stable")
        begin = asked[order]
        end = np.maximum.accumulate(begin + self.wait_ns[waits[order]])
        return int((np.minimum(end, np.append(begin[1:], end[-1:])) - begin).sum())

    def is_brief(self, waits: Int64) -> bool:
        """Whether these waits together are too short to be worth a change."""
        return self.measure_queue_ns(waits) < QUEUED_LEAST_NS

    def in_the_way(self, waits: Int64) -> Int32:
        """For each of these holds the one that had the lock when it was asked for; −1: none."""
        holds, n = self.holds, len(self.execution) + 1
        key = holds.lock[self.order].astype(np.int64) * n + holds.acquired[self.order]
        asked = holds.lock[waits].astype(np.int64) * n + holds.asked[waits]
        at = np.searchsorted(key, asked) - 1
        found = self.order[at] if self.order.size else np.zeros(waits.size, np.int64)
        there = (at >= 0) & (holds.lock[found] == holds.lock[waits])
        there &= (holds.ended[found] < 0) | (holds.ended[found] > holds.asked[waits])
        return np.where(there, found, -1).astype(np.int32)


class Contention(NamedTuple):
    """One lock that somebody waited for; `waits` are rows of the holds, in order.

    `share` of the time between their first and last events the lock's threads waited for it.
    """

    lock: int
    waits: Int64
    total_wait_ns: int
    share: float

    @property
    def excessive(self) -> bool:
        return self.share >= SHARE_LEAST and self.waits.size >= WAITS_LEAST


def contentions_of(times: Times) -> list[Contention]:
    """Every lock that was waited for, the most waited for first."""
    holds = times.holds
    n_locks = len(times.execution.locks)
    waits = np.flatnonzero(times.wait_ns > 0)
    waits = waits[np.argsort(holds.lock[waits], kind="stable")]
    total = np.zeros(n_locks, np.int64)
    np.add.at(total, holds.lock[waits], times.wait_ns[waits])
    locks, first = np.unique(holds.lock[waits], return_index=True)
    lived = _lived_ns(times, np.isin(holds.lock, locks))
    parts = np.split(waits, first[1:])
    found = [
        Contention(
            lock=lock,
            waits=mine,
            total_wait_ns=int(total[lock]),
            share=float(total[lock]) / max(int(lived[lock]), 1),
        )
        for lock, mine in zip(locks.tolist(), parts, strict=False)
    ]
    return sorted(found, key=lambda lock: (-lock.total_wait_ns, lock.lock))


def blockers(times: Times, lock: Contention) -> list[tuple[int, int, int, int]]:
    """(who waited, for whom, how often, how many ns), the longest first; at most 10."""
    behind = times.in_the_way(lock.waits)
    known = behind >= 0
    waits, behind = lock.waits[known], behind[known]
    pairs, which = np.unique(
        np.stack([times.holds.thread[waits], times.holds.thread[behind]]),
        axis=1,
        return_inverse=True,
    )
    which = which.ravel()
    n_times = np.bincount(which, minlength=pairs.shape[1])
    ns = np.zeros(pairs.shape[1], np.int64)
    np.add.at(ns, which, times.wait_ns[waits])
    rows = np.argsort(-ns, kind="stable")[:_PAIRS_MOST]
    return [
        (int(pairs[0, row]), int(pairs[1, row]), int(n_times[row]), int(ns[row])) for row in rows
    ]


def _lived_ns(times: Times, asked_for: Mask) -> Int64:
    """By lock: how long the threads that asked for it were seen, taken together."""
    execution, holds = times.execution, times.holds
    n_threads = len(execution.threads)
    begun = np.full(n_threads, np.iinfo(np.int64).max)
    ended = np.zeros(n_threads, np.int64)
    np.minimum.at(begun, execution.thread, execution.time_ns)
    np.maximum.at(ended, execution.thread, execution.time_ns)
    users = distinct(holds.lock[asked_for].astype(np.int64) * n_threads + holds.thread[asked_for])
    lived = np.zeros(len(execution.locks), np.int64)
    np.add.at(lived, users // n_threads, (ended - begun)[users % n_threads])
    return lived
