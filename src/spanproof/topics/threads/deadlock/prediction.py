"""Can some schedule of the same threads bring a circle of requests together?

Sound: a schedule that was found is replayed by the plain rules before it counts. Complete for
schedules that keep the order of each lock's sections. Source: Tunç, Mathur, Pavlogiannis,
Viswanathan 2023, Sound Dynamic Deadlock Prediction in Linear Time (SPDOffline); with
notification before wake-up and signal before its receipt as further causes, without which it
reports deadlocks that no schedule reaches.

For each cycle, we build the smallest set of events that must precede its requests: earlier events
of the same thread, its start, the ends of joined threads, the write that each read saw, the signals
that were taken, and the end of the earlier of two critical sections on one lock. If a request
falls into this set, the thread's next such request is tried. If none is left, no schedule exists.
Unlike in the paper, vector clocks only discard cycles that causality alone rules out. For the other
cycles each event is visited once, so the cost does not grow with the number of threads.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline
from spanproof.topics.threads.deadlock.lock_graph import Circle, Requests
from spanproof.topics.threads.holds import Holds, holdings_of

_EVENTS_MOST: Final = 10**9  # looked at, over all circles: some 20 seconds


class Rules(IntEnum):
    """What a schedule has to keep."""

    THREADS = 0  # the order of each thread, forks and joins
    ALL = 1  # also what reads saw, signals, and the order of each lock's sections


class Meeting(NamedTuple):
    """A past in which every member stands before its request.

    until     int32[t]  last event of each thread, −1: none; run in recorded order
    requests  the circle, and `events`, one for each member: the request that it stands before
    """

    until: Int32
    requests: tuple[int, ...]
    events: tuple[int, ...]


class Pasts:
    """Looks for meetings under one set of rules. Built in O(events · log events)."""

    def __init__(
        self,
        execution: Execution,
        holds: Holds,
        requests: Requests,
        circles: Iterable[Circle],
        rules: Rules,
    ) -> None:
        from spanproof.kernels.deadlock_causes import direct_causes

        n, n_threads, thread = len(execution), len(execution.threads), execution.thread
        cause, self._forked = np.empty(n, np.int32), np.full(n_threads, -1, np.int32)
        direct_causes(
            execution.op,
            thread,
            execution.object,
            execution.token,
            rules,
            np.full(n_threads, -1, np.int32),
            np.full(len(execution.variables), -1, np.int32),
            np.full(execution.n_tokens, -1, np.int32),
            cause,
            self._forked,
        )
        self._thread, self._requests = thread, requests
        wanted = (r for circle in circles for members in circle.requests for r in members)
        self._apart = Apart(thread, cause, self._forked, requests, wanted)
        self._woken = np.where(execution.op == Op.WAKE, cause, -1)[requests.event]
        hold = np.full(n, -1, np.int32)
        if rules is Rules.ALL:
            had = np.flatnonzero(holds.acquired >= 0)
            hold[holds.acquired[had]] = had
        event = np.flatnonzero((cause >= 0) | (hold >= 0))
        event = event[np.argsort(thread[event], kind="stable")]
        cause, hold = cause[event], hold[event]
        ended = np.where(hold >= 0, holds.ended[hold], -1)
        code = np.where(hold >= 0, 2 * holds.lock[hold] + holds.shared[hold], -1)
        columns = event, cause, thread[cause], code, hold, ended, thread[ended], thread[event]
        self._steps = np.stack(columns, axis=1).astype(np.int32).ravel()
        self._bounds = np.searchsorted(thread[event], np.arange(n_threads + 1)).astype(np.int32)
        self._locks = np.zeros(8 * len(execution.locks), np.int32)
        self._reader = np.empty(event.size, np.int32)
        self._budget = np.array([_EVENTS_MOST], np.int64)
        self._calls = 0

    @property
    def spent(self) -> bool:
        """Did the budget end a search, so that a meeting may have been missed?"""
        return bool(self._budget[0] < 0)

    def spend(self, n_events: int) -> None:
        """Charge the budget for events that were looked at elsewhere."""
        self._budget[0] -= n_events

    def meeting(self, members: tuple[int, ...]) -> Meeting | None:
        """The earliest meeting of a circle of requests. O(events before it)."""
        from spanproof.kernels.deadlock_past import common_past

        if self.spent or (first := self._apart.first(members)) is None:
            return None
        self._calls += 1
        ends = self._requests.times[1:][list(members)]
        until = np.empty(len(self._forked), np.int32)
        chosen = np.empty(len(members), np.int32)
        found = common_past(
            self._thread,
            self._forked,
            self._steps,
            self._bounds,
            self._requests.event,
            self._woken,
            np.array([first, ends], np.int32).T.ravel(),
            self._calls,
            until,
            np.empty(3 * until.size, np.int32),
            self._locks,
            self._reader,
            chosen,
            self._budget,
        )
        if found != 1:
            return None
        return Meeting(until, members, tuple(self._requests.event[chosen].tolist()))


class Replay:
    """Runs schedules by the plain rules; shares nothing with how they were found."""

    def __init__(self, execution: Execution, requests: Requests) -> None:
        self._execution, self._requests = execution, requests
        self._holdings = holdings = holdings_of(execution)
        keys = zip(
            holdings.thread.tolist(), holdings.lock.tolist(), holdings.shared.tolist(), strict=True
        )
        self._number = {key: number for number, key in enumerate(keys)}
        self._twin = np.array(
            [self._number.get((t, lock, not shared), -1) for t, lock, shared in self._number],
            np.int32,
        )
        forks = execution.object[execution.op == Op.FORK]
        self._to_fork = np.zeros(len(execution.threads), np.int32)
        self._to_fork[forks] = 1

    def deadlocks(self, meeting: Meeting) -> bool:
        """Can every event of the schedule happen, and is each member then in the next one's way?"""
        from spanproof.kernels.deadlock_replay import replay

        execution, holdings = self._execution, self._holdings
        n_threads, n_holdings = len(execution.threads), holdings.lock.size
        depth = np.zeros(2 * n_holdings, np.int32)
        given = np.zeros(2 * execution.n_tokens, np.int32)
        stopped = replay(
            execution.op,
            execution.thread,
            holdings.target,
            execution.token,
            holdings.of_event,
            self._twin,
            meeting.until,
            np.concatenate([np.zeros(2 * n_threads, np.int32), self._to_fork]),
            np.zeros(2 * len(execution.variables), np.int32),
            given,
            depth,
            np.zeros(2 * len(execution.locks), np.int32),
        )
        if stopped >= 0:
            return False
        for event in meeting.events:
            token = int(execution.token[event])
            if execution.op[event] == Op.WAKE and token >= 0 and not given[given.size // 2 + token]:
                return False  # it would wait to be notified, not for the lock
        circle = meeting.requests
        return all(
            self._in_the_way(depth, request, other)
            for request, other in zip(circle, (*circle[1:], circle[0]), strict=True)
        )

    def _in_the_way(self, depth: Int32, request: int, other: int) -> bool:
        """Has the other's thread the lock that is asked for, in a conflicting mode?"""
        thread, code = int(self._requests.thread[other]), int(self._requests.code[request])
        modes = (False,) if code & 1 else (False, True)
        numbers = [self._number.get((thread, code >> 1, shared), -1) for shared in modes]
        return any(number >= 0 and depth[number] > 0 for number in numbers)


def first_meeting(pasts: Pasts, circle: Circle) -> Meeting | None:
    """The first of its circles of requests that can come together."""
    check_deadline()
    for members in circle.requests:
        if meeting := pasts.meeting(members):
            return meeting
    return None


# -- Circles of requests that causes alone keep apart, whatever the locks do. A cheap necessary
# condition: most circles that no schedule brings together fail it, and the others need not be
# looked at from their first event on.

_CLOCKS_MOST: Final = 1 << 26  # entries kept at once: 256 MB


class Apart:
    """Vector clocks at every time that some requests were made. O(events + causes · threads)."""

    def __init__(
        self, thread: Int32, cause: Int32, forked: Int32, requests: Requests, wanted: Iterable[int]
    ) -> None:
        from spanproof.kernels.deadlock_clocks import clocks_before

        self._thread, self._times, self._n_threads = thread, requests.times, forked.size
        rows = np.unique(np.fromiter(wanted, np.int64))
        sizes = np.diff(requests.times)[rows]
        self._start = dict(zip(rows.tolist(), (np.cumsum(sizes) - sizes).tolist(), strict=True))
        own = np.zeros(requests.event.size + 1, np.int8)
        np.add.at(own, requests.times[rows], 1)
        np.add.at(own, requests.times[rows + 1], -1)
        self._event = requests.event[np.cumsum(own[:-1]) > 0]
        uses = np.bincount(cause[cause >= 0], minlength=thread.size).astype(np.int32)
        forks = forked[np.bincount(thread, minlength=forked.size) > 0]
        np.add.at(uses, forks[forks >= 0], 1)
        room = min(int(np.count_nonzero(uses)), _CLOCKS_MOST // max(forked.size, 1))
        self._clocks = np.empty(0, np.int32)
        if (self._event.size + forked.size) * forked.size > _CLOCKS_MOST:
            return
        kept = np.empty((room + 1, forked.size), np.int32)
        kept[:, 0] = np.arange(1, room + 2)
        kept[-1, 0] = -1
        in_order = np.argsort(self._event, kind="stable")
        clocks = np.empty((self._event.size, forked.size), np.int32)
        known = clocks_before(
            thread,
            cause,
            forked,
            self._event[in_order],
            uses,
            np.empty(thread.size, np.int32),
            np.full(forked.size**2, -1, np.int32),
            kept.ravel(),
            clocks.ravel(),
        )
        if known:
            self._clocks = np.empty_like(clocks)
            self._clocks[in_order] = clocks
            self._clocks = self._clocks.ravel()

    def first(self, members: tuple[int, ...]) -> list[int] | None:
        """For each request the first time at which none need be before another; None: never.

        Places in `Requests.event`. Where clocks would take too much memory, the very first.
        """
        from spanproof.kernels.deadlock_clocks import stand_apart

        times = [int(self._times[r]) for r in members]
        if not self._clocks.size:
            return times
        start = [self._start[r] for r in members]
        ends = [
            s + int(self._times[r + 1]) - t for r, s, t in zip(members, start, times, strict=True)
        ]
        slices = np.array([start, ends], np.int32).T.ravel()
        chosen = np.empty(len(members), np.int32)
        if not stand_apart(
            self._thread, self._event, slices, self._clocks, self._n_threads, chosen
        ):
            return None
        return [t + int(c) - s for t, c, s in zip(times, chosen, start, strict=True)]
