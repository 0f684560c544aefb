"""The lock graph: who asked for which lock with which others in hand, and its circles.

A circle of requests is a risk if distinct threads make them, each for a lock that the next has
in hand in a conflicting mode, and no two members hold conflicting locks (a guard keeps those
apart). Source: Havelund 2000, Using Runtime Analysis to Guide Model Checking of Java Programs;
Bensalem & Havelund 2005, Dynamic Deadlock Analysis of Multi-threaded Programs (Goodlock).
Refuses to know whether any schedule gets there.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.guards.budget import check_deadline
from spanproof.table import views
from spanproof.table.components import find_strong
from spanproof.topics.threads.holds import Holds

LENGTH_MOST: Final = 8  # members of a circle
_STEPS_MOST: Final = 20_000_000  # requests looked at, for each length
_CIRCLES_MOST: Final = 100_000  # of each length


class Requests(NamedTuple):
    """Requests made with locks in hand; equal ones (thread, lock, mode, locks in hand) are one.

    A lock's code is twice its row, plus one if it is had only to read.

    thread, code  int32[q]    who asks, and for what
    begin, held   int32       codes of the locks in hand: held[begin[q]:begin[q + 1]]
    event         int32[x]    events from which the thread had the lock, or waits for it still
    times         int32[q+1]  offsets into `event`: every time the request was made
    whole         False if a thread had more locks at once than are looked at
    """

    thread: Int32
    code: Int32
    begin: Int32
    held: Int32
    event: Int32
    times: Int32
    whole: bool

    def in_hand(self, request: int) -> list[int]:
        return self.held[self.begin[request] : self.begin[request + 1]].tolist()


class Circle(NamedTuple):
    """Who asks for which lock in it, and the circles of requests that say so."""

    asks: tuple[tuple[int, int], ...]  # (thread, lock), ascending
    requests: tuple[tuple[int, ...], ...]
    guarded: bool

    @property
    def threads(self) -> frozenset[int]:
        return frozenset(thread for thread, _lock in self.asks)


class Circles(NamedTuple):
    """`searched`: every circle of at most so many members was found."""

    found: list[Circle]
    searched: int


def requests_of(holds: Holds, n_threads: int, limited: Mask) -> Requests:
    """`limited` is the execution's: who would not have waited for ever asks for nothing here, but
    has the lock in hand as others do. O(holds · locks in hand at once)."""
    from spanproof.kernels.deadlock_requests import DEPTH, distinct_requests

    m = len(holds)
    code = (2 * holds.lock + holds.shared).astype(np.int32)
    request, first = np.empty(m, np.int32), np.empty(m, np.int32)
    begin, held = np.empty(m + 1, np.int32), np.empty(8 * m + DEPTH, np.int32)
    n = distinct_requests(
        holds.thread,
        code,
        holds.asked,
        holds.acquired,
        holds.ended,
        holds.handed.astype(np.uint8),
        np.zeros((DEPTH + 1) * n_threads, np.int32),
        np.full(1 << (2 * m + 1).bit_length(), -1, np.int32),
        request,
        first,
        begin,
        held,
    )
    whole, n = n >= 0, n if n >= 0 else -1 - n
    event = np.where(holds.acquired >= 0, holds.acquired, holds.asked)
    made = np.flatnonzero(request >= 0)
    if limited.size:
        made = made[~limited[event[made]]]
    made = made[np.argsort(request[made], kind="stable")]
    kept, times = np.unique(request[made], return_index=True)
    lengths = np.diff(begin[: n + 1])
    return Requests(
        thread=holds.thread[first[kept]],
        code=code[first[kept]],
        begin=np.append(0, np.cumsum(lengths[kept])).astype(np.int32),
        held=held[: begin[n]][np.repeat(np.isin(np.arange(n), kept), lengths)],
        event=event[made],
        times=np.append(times, made.size).astype(np.int32),
        whole=whole,
    )


def circles_of(requests: Requests, n_locks: int) -> Circles:
    """Circles of up to 8 members, the shortest first; of guarded ones only pairs.

    Each is as short as it can be: none whose members include a smaller circle. The search is
    exponential in the length at worst, and so has a budget for each length.
    """
    from spanproof.kernels.deadlock_circles import find_circles

    asker = np.repeat(np.arange(requests.thread.size, dtype=np.int32), np.diff(requests.begin))
    asked = requests.code[asker] >> 1
    in_hand = requests.held >> 1
    edges = _distinct(asked.astype(np.int64) * max(n_locks, 1) + in_hand)
    after, before = (edges // max(n_locks, 1)), (edges % max(n_locks, 1)).astype(np.int32)
    within = find_strong(_offsets(after, n_locks), before)
    knotted = within[asked] == within[in_hand]
    if not knotted.any():
        return Circles([], LENGTH_MOST)
    pairs = _distinct(in_hand[knotted].astype(np.int64) * asker.size + asker[knotted])
    holder = (pairs % asker.size).astype(np.int32)
    by_lock = _offsets(pairs // asker.size, n_locks)
    bounds = _offsets(after, n_locks)
    found: list[Circle] = []
    searched = LENGTH_MOST
    for length, guarded in ((2, False), (2, True), *((k, False) for k in range(3, 9))):
        check_deadline()
        circles = np.empty(_CIRCLES_MOST * length, np.int32)
        n = find_circles(
            requests.thread,
            requests.code,
            requests.begin,
            requests.held,
            by_lock,
            holder,
            within,
            bounds,
            before,
            length,
            guarded,
            _STEPS_MOST,
            np.full(n_locks, -1, np.int32),
            np.empty(2 * length + n_locks, np.int32),
            circles,
            np.zeros(1, np.int64),
        )
        if n < 0 and not guarded:
            searched = min(searched, length - 1)
        n = n if n >= 0 else -1 - n
        found += _joined(requests, circles[: n * length].reshape(n, length), guarded=guarded)
        if searched < length:
            break
    open_ = {circle.asks for circle in found if not circle.guarded}
    return Circles([c for c in found if not (c.guarded and c.asks in open_)], searched)


def _joined(requests: Requests, circles: Int32, *, guarded: bool) -> list[Circle]:
    """One for all circles in which the same threads ask for the same locks."""
    groups: dict[tuple[tuple[int, int], ...], list[tuple[int, ...]]] = {}
    threads, locks = requests.thread[circles].tolist(), (requests.code[circles] >> 1).tolist()
    for members, who, what in zip(circles.tolist(), threads, locks, strict=True):
        asks = tuple(sorted(zip(who, what, strict=True)))
        groups.setdefault(asks, []).append(tuple(members))
    return [Circle(asks, tuple(members), guarded) for asks, members in groups.items()]


def _distinct(keys: Int64) -> Int64:
    """Each once, ascending. Hashing first: there are far fewer than were given."""
    return np.sort(views.values(views.computed("unique", views.column(keys))))


def _offsets(sorted_rows: Integers, n: int) -> Int32:
    """Where each of n rows begins among the sorted ones, and the end of the last."""
    return np.searchsorted(sorted_rows, np.arange(n + 1)).astype(np.int32)
