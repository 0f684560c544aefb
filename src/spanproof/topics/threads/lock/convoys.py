"""Convoys: threads that queue behind one lock, pass it, and queue again.

Blasgen et al. 1979 describe them: once a queue has formed behind a lock that is often asked
for, each thread that releases it soon stands at the queue's end again, so that the queue stays
though every hold is short. Here a convoy is a longest run of exclusive holds of one lock, each
asked for before the one before it had ended, in which at least three threads pass, on average
three times each, and the median wait is no shorter than the median hold.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, distinct
from spanproof.guards.budget import check_deadline
from spanproof.topics.threads.lock.times import Times

THREADS_LEAST: Final = 3
PASSES_LEAST: Final = 3  # of each thread, on average


class Convoy(NamedTuple):
    """The longest convoy behind one lock, as rows of the holds in order; and how many it had.

    It `is_brief` if all of them together are.
    """

    lock: int
    holds: Int64
    n_threads: int
    median_wait_ns: int
    median_hold_ns: int
    n_convoys: int
    is_brief: bool = False


def convoys_of(times: Times) -> list[Convoy]:
    """One a lock, that with the most holds first, and the brief ones last. O(holds log holds)."""
    holds = times.holds
    rows = times.order[~holds.shared[times.order]]
    if not rows.size:
        return []
    before = np.roll(rows, 1)
    queued = (
        (holds.lock[rows] == holds.lock[before])
        & (times.wait_ns[rows] > 0)
        & ((holds.ended[before] < 0) | (holds.asked[rows] < holds.ended[before]))
    )
    queued[0] = False
    run = np.cumsum(~queued) - 1
    size = np.bincount(run)
    pairs = distinct(run * len(times.execution.threads) + holds.thread[rows])
    n_threads = np.bincount(pairs // len(times.execution.threads), minlength=size.size)
    long_ = (n_threads >= THREADS_LEAST) & (size >= PASSES_LEAST * n_threads)
    first = np.cumsum(size) - size
    found: dict[int, list[Convoy]] = {}
    for number in np.flatnonzero(long_).tolist():
        check_deadline()
        mine = rows[first[number] : first[number] + size[number]]
        wait = int(np.median(times.wait_ns[mine[1:]]))
        hold = int(np.median(times.hold_ns[mine[times.hold_ns[mine] >= 0]]))
        if wait >= hold:
            lock = int(holds.lock[mine[0]])
            found.setdefault(lock, []).append(
                Convoy(
                    lock=lock,
                    holds=mine,
                    n_threads=int(n_threads[number]),
                    median_wait_ns=wait,
                    median_hold_ns=hold,
                    n_convoys=0,
                )
            )
    longest = [_longest(times, convoys) for convoys in found.values()]
    return sorted(longest, key=lambda convoy: (convoy.is_brief, -convoy.holds.size, convoy.lock))


def _longest(times: Times, convoys: list[Convoy]) -> Convoy:
    is_brief = times.is_brief(np.concatenate([convoy.holds for convoy in convoys]))
    longest = max(convoys, key=lambda convoy: convoy.holds.size)
    return longest._replace(n_convoys=len(convoys), is_brief=is_brief)
