"""Circles of requests that causes alone keep apart, whatever the locks do.

A cheap necessary condition: most circles that no schedule brings together fail it, and the
others need not be looked at from their first event on.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.topics.threads.deadlock.lock_graph import Requests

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
