"""The search of packed states: its tables, its room, and its use of several cores."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.kernels import network_states as kernel
from spanproof.kernels.network_states import N_EXPANDED, N_JOBS, N_ROWS, N_STATES, N_UNSEEN
from spanproof.scale.machine import count_cores
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.networks.packing import Layout, Packing
from spanproof.topics.processes.networks.rules import Vector
from spanproof.topics.processes.refinement.prefixes import Growing, Log
from spanproof.topics.processes.refinement.room import SLICE, Room

_REQUESTS_MAX: Final = 1024  # of one call of the kernel
_THREADS_MAX: Final = 4  # new states are entered by one thread, so more would wait for it
_SHARE: Final = 4096  # states that a thread expands in one go
_SHARE_MIN: Final = 512  # fewer cost less than waking a thread
_SHARE_ROWS: Final = 1 << 17  # and their transitions, at most
_ALONE: Final = 200_000  # steps of one thread between two looks for work to share


class _Workspace:
    """What one thread writes besides states and transitions."""

    def __init__(self, packing: Packing, n_unseen: int = 0) -> None:
        self.unseen = np.empty((n_unseen + 2) * packing.width, np.int64)
        self.counts = np.zeros(kernel.N_COUNTS, np.int64)
        self.requests = np.zeros(_REQUESTS_MAX * (packing.width + 2), np.int64)
        self.scratch = np.empty(3 * packing.n_components, np.int64)
        self.arrays = self.unseen, self.counts, self.requests, self.scratch


class PackedSearch(Growing):
    """The states that `initial` reaches, each a few words in a hash table.

    Where the frontier is wide, threads expand a share of it each, and one then enters the new
    states in order. So the numbers of states do not depend on the number of threads.
    """

    first_instalment = 16_384

    def __init__(self, packing: Packing, initial: Sequence[int], name: str, bounds: Bounds) -> None:
        super().__init__(bounds)
        self._packing, self._name, self._width, n = packing, name, packing.width, 1024
        self._words = np.zeros(n * packing.width, np.int64)
        self._words[: len(initial)] = initial
        self._slots = np.zeros(2 * n, np.int32)
        kernel.index(self._words, self._width, 1, self._slots)
        self._log = Log._make(np.zeros(size, np.int32) for size in (n, n, 4 * n, 4 * n))
        self._own = _Workspace(packing)
        self._counts = self._own.counts
        self._counts[N_STATES] = self._counts[N_ROWS] = 1
        self._shares: list[tuple[Log, _Workspace]] = []
        self._n_threads = min(count_cores(), _THREADS_MAX)

    @property
    def n_states(self) -> int:
        return int(self._counts[N_STATES])

    @property
    def labels(self) -> tuple[str, ...]:
        return tuple(self._packing.labels)

    def unpack(self, words: Sequence[int] | Int64) -> tuple[Layout, Vector]:
        """The format of a packed state, and the state of each component."""
        layout = self._packing.layouts[words[0] & kernel.FORMAT_MASK]
        return layout, layout.unpack(words)

    def words_of(self, state: int) -> Int64:
        return self._words[state * self._width : (state + 1) * self._width]

    def _answer(self, requests: list[list[int]]) -> None:
        """Fill the gaps in the tables that the kernel met."""
        raise AssertionError(f"tables without gaps led to {requests}")

    def logged(self) -> Log:
        return self._log

    def _expand(self, states: Int32) -> None:
        counts, limit, status = self._counts, self._bounds.limit(), kernel.PAUSED
        counts[N_JOBS] = 0
        while status != kernel.DONE:
            if self._width < self._packing.width or len(self._own.scratch) < 3 * self._packing.n_components:
                self._widen()
            if status == kernel.PAUSED:  # and not right after a request: more are likely
                self._expand_in_threads(states)
            status = kernel.explore(
                *self._packing.tables, states, self._width, limit, _ALONE, False,
                self._words, self._slots, *self._log, *self._own.arrays,
            )  # fmt: skip
            self.n_expanded = int(counts[N_EXPANDED])
            if status == kernel.REQUESTED:
                requests = self._own.requests[: counts[kernel.N_REQUESTS] * (self._width + 2)]
                self._answer(requests.reshape(-1, self._width + 2).tolist())
            elif status != kernel.DONE:
                self._make_room(
                    len(self._slots) // 2 if status == kernel.STATES_FULL else 0,
                    len(self._log.label) + 1 if status == kernel.TRANSITIONS_FULL else 0,
                )

    def _expand_in_threads(self, states: Int32) -> None:
        """Go on while enough of the next states are known, and their tables have no gap."""
        if self._n_threads == 1 or not self._next_shares(states):
            return
        from concurrent.futures import ThreadPoolExecutor

        self._shares = self._shares or [
            (Log._make(np.empty((4, _SHARE_ROWS), np.int32)), _Workspace(self._packing, _SHARE_ROWS))
            for _ in range(self._n_threads)
        ]
        with ThreadPoolExecutor(self._n_threads - 1) as pool:
            while shares := self._next_shares(states):
                try:
                    others = [pool.submit(self._look_ahead, *job) for job in enumerate(shares) if job[0]]
                except RuntimeError:  # a limit on threads is no reason to fail
                    self._n_threads = 1
                    return
                statuses = [self._look_ahead(0, shares[0]), *[other.result() for other in others]]
                for share, status, (log, space) in zip(shares, statuses, self._shares, strict=True):
                    if not self._enter(share, log, space) or status == kernel.REQUESTED:
                        return
                    if status != kernel.DONE:
                        break

    def _next_shares(self, states: Int32) -> list[Int32]:
        """A run of the next states for each thread, all known and not expanded; or none."""
        job, n = int(self._counts[N_JOBS]), self._n_threads
        if self.n_states - self.n_expanded < n * _SHARE_MIN:
            return []
        if self.n_states + n * _SHARE_ROWS > self._bounds.limit():  # the bound is exact
            return []
        fitting = _SHARE_ROWS * self.n_expanded // (2 * int(self._counts[N_ROWS]))
        due = states[job : job + n * max(min(_SHARE, fitting), 1)]
        ready = (due < self.n_states) & (self._log.first.take(due, mode="clip") == 0)
        if not ready.all():
            due = due[: ready.argmin()]
        return np.array_split(due, n) if len(due) >= n * min(_SHARE_MIN, max(fitting, 1)) else []

    def _look_ahead(self, thread: int, share: Int32) -> int:
        log, space = self._shares[thread]
        space.counts[:] = 0
        space.counts[N_STATES], space.counts[N_ROWS] = self.n_states, 1
        return kernel.explore(
            *self._packing.tables, share, self._width, self.n_states, SLICE, True,
            self._words, self._slots, *log, *space.arrays,
        )  # fmt: skip

    def _enter(self, share: Int32, log: Log, space: _Workspace) -> int:
        """Add what a thread found. Returns the number of states that it expanded."""
        found = space.counts.tolist()
        self._make_room(self.n_states + found[N_UNSEEN] + 1, int(self._counts[N_ROWS]) + found[N_ROWS])
        kernel.enter(
            share[: found[N_EXPANDED]], *log[1:], space.unseen, self._width,
            self._words, self._slots, *self._log, self._counts,
        )  # fmt: skip
        self._counts[N_JOBS] += found[N_EXPANDED]
        self.n_expanded = int(self._counts[N_EXPANDED])
        return int(found[N_EXPANDED])

    def _make_room(self, n_states: int, n_rows: int) -> None:
        """Check the bounds, and hold more than so many states and at least so many rows."""
        room = Room(self._bounds, f"exploring {self._name}", self.n_states)
        room.check(8 * int(self._counts[N_ROWS]))  # a prefix will be a copy of the transitions
        while n_states >= len(self._log.first):
            slots = room.zeros(self._slots, 2 * len(self._slots))
            first, last = map(room.doubled, self._log[:2])
            self._words = room.doubled(self._words)
            self._slots, self._log = slots, self._log._replace(first=first, last=last)
            kernel.index(self._words, self._width, self.n_states, slots)
        while n_rows > len(self._log.label):
            label, target = map(room.doubled, self._log[2:])
            self._log = self._log._replace(label=label, target=target)

    def _widen(self) -> None:
        """Fit the states and the workspaces to a larger format."""
        width = self._packing.width
        if width > self._width:
            room = Room(self._bounds, f"exploring {self._name}", self.n_states)
            words = room.zeros(self._words, len(self._log.first) * width)
            words.reshape(-1, width)[:, : self._width] = self._words.reshape(-1, self._width)
            self._words, self._width, self._slots[:] = words, width, 0
            kernel.index(words, width, self.n_states, self._slots)
        self._own, self._shares = _Workspace(self._packing), []
        self._own.arrays = self._own.unseen, self._counts, self._own.requests, self._own.scratch
