"""The search of packed states: its tables, its room, and its use of several cores."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.kernels import network_states as kernel
from spanproof.kernels.network_states import N_EXPANDED, N_JOBS, N_ROWS, N_STATES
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
    """What one thread writes besides the shared tables, for so many transitions."""

    def __init__(self, packing: Packing, n_rows: int) -> None:
        self.log = Log._make(np.empty((4, n_rows), np.int32))
        self.found = np.empty((n_rows + 2) * packing.width, np.int64)
        self.counts = np.zeros(kernel.N_COUNTS, np.int64)
        self.requests = np.zeros(_REQUESTS_MAX * (packing.width + 2), np.int64)
        self.scratch = np.empty(3 * packing.n_components, np.int64)
        self.rows, self.n_new = np.empty(n_rows, np.int32), 0  # those whose targets were not known
        self.hashes = np.empty(2 * kernel.BATCH, np.int64)


class PackedSearch(Growing):
    """The states that state 0 reaches, each a few words in a hash table.

    Where the frontier is wide, threads expand a share of it each, and one then enters the new
    states in order. So the numbers of states do not depend on the number of threads.
    """

    first_instalment = 16_384

    def __init__(self, name: str, bounds: Bounds) -> None:
        super().__init__(bounds)
        self._packing, self._activity, self._width, n = Packing(), f"exploring {name}", 1, 1024
        self._words, self._slots = np.zeros(n, np.int64), np.zeros(2 * n, np.int32)
        self._log = Log._make(np.zeros(size, np.int32) for size in (n, n, 4 * n, 4 * n))
        self._counts = np.zeros(kernel.N_COUNTS, np.int64)
        self._counts[N_ROWS] = 1
        self._own = _Workspace(self._packing, 0)
        self._spaces: list[_Workspace] = []  # of the threads
        self._n_threads = 0  # not counted yet

    def _start(self, initial: Sequence[int]) -> None:
        """Enter state 0, once its format is in the tables."""
        self._widen()
        self._words[: len(initial)], self._counts[N_STATES] = initial, 1
        self._index()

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
            self._widen()
            if status == kernel.PAUSED:  # and not right after a request: more are likely
                self._expand_in_threads(states)
            own = self._own
            status = kernel.explore(
                *self._packing.tables, states, self._width, limit, _ALONE, False,
                self._words, self._slots, *self._log, own.found, counts, own.requests, own.scratch,
            )  # fmt: skip
            self.n_expanded = int(counts[N_EXPANDED])
            if status == kernel.REQUESTED:
                requests = own.requests[: counts[kernel.N_REQUESTS] * (self._width + 2)]
                self._answer(requests.reshape(-1, self._width + 2).tolist())
            elif status != kernel.DONE:
                self._make_room(
                    len(self._slots) // 2 if status == kernel.STATES_FULL else 0,
                    len(self._log.label) + 1 if status == kernel.TRANSITIONS_FULL else 0,
                )

    def _expand_in_threads(self, states: Int32) -> None:
        """Go on while enough of the next states are known, and their tables have no gap."""
        if not self._next_shares(states):
            return
        from concurrent.futures import ThreadPoolExecutor

        spaces = self._spaces
        spaces += [
            _Workspace(self._packing, _SHARE_ROWS) for _ in range(self._n_threads - len(spaces))
        ]
        with ThreadPoolExecutor(self._n_threads) as pool:
            while shares := self._next_shares(states):
                jobs = list(zip(shares, spaces, strict=False))
                try:
                    others = [pool.submit(self._look_ahead, *job) for job in jobs[1:]]
                except RuntimeError:  # a limit on threads is no reason to fail
                    self._n_threads = 1
                    return
                statuses = [self._look_ahead(*jobs[0]), *[other.result() for other in others]]
                for job, status in zip(jobs, statuses, strict=True):
                    if not self._enter(*job) or status == kernel.REQUESTED:
                        return
                    if status != kernel.DONE:
                        break

    def _next_shares(self, states: Int32) -> list[Int32]:
        """A run of the next states for each thread, all known and not expanded; or none."""
        if self.n_states - self.n_expanded < _SHARE_MIN:
            return []
        self._n_threads = n = self._n_threads or min(count_cores(), _THREADS_MAX)
        job = int(self._counts[N_JOBS])
        if self.n_states + n * _SHARE_ROWS > self._bounds.limit():  # the bound is exact
            return []
        fitting = _SHARE_ROWS * self.n_expanded // (2 * int(self._counts[N_ROWS]))
        due = states[job : job + n * max(min(_SHARE, fitting), 1)]
        ready = (due < self.n_states) & (self._log.first.take(due, mode="clip") == 0)
        if not ready.all():
            due = due[: ready.argmin()]
        return np.array_split(due, n) if len(due) >= n * min(_SHARE_MIN, max(fitting, 1)) else []

    def _look_ahead(self, share: Int32, space: _Workspace) -> int:
        counts, table = space.counts, (self._words, self._slots)
        counts[:] = 0
        counts[N_STATES], counts[N_ROWS] = self.n_states, 1
        status = kernel.explore(
            *self._packing.tables, share, self._width, self.n_states, SLICE, True,
            *table, *space.log, space.found, counts, space.requests, space.scratch,
        )  # fmt: skip
        space.n_new = kernel.look_up(
            int(counts[N_ROWS]) - 1, self._width, *table,
            space.found, space.log.target, space.rows, space.hashes,
        )  # fmt: skip
        return status

    def _enter(self, share: Int32, space: _Workspace) -> int:
        """Add what a thread found. Returns the number of states that it expanded."""
        counts, n_done = self._counts, int(space.counts[N_EXPANDED])
        begin, n_rows = int(counts[N_ROWS]), int(space.counts[N_ROWS]) - 1
        self._make_room(self.n_states + space.n_new + 1, begin + n_rows)
        counts[N_STATES] = kernel.enter(
            space.found, space.rows[: space.n_new], self._width, self.n_states,
            self._words, self._slots, space.log.target, space.hashes,
        )  # fmt: skip
        for ours, theirs in zip(self._log[:2], space.log[:2], strict=True):
            ours[share[:n_done]] = theirs[:n_done] + (begin - 1)
        for ours, theirs in zip(self._log[2:], space.log[2:], strict=True):
            ours[begin : begin + n_rows] = theirs[1 : 1 + n_rows]
        counts[[N_ROWS, N_JOBS, N_EXPANDED]] += n_rows, n_done, n_done
        self.n_expanded += n_done
        return n_done

    def _make_room(self, n_states: int, n_rows: int) -> None:
        """Check the bounds, and hold more than so many states and at least so many rows."""
        room = Room(self._bounds, self._activity, self.n_states)
        room.check(8 * int(self._counts[N_ROWS]))  # a prefix will be a copy of the transitions
        while n_states >= len(self._log.first):
            slots = room.zeros(self._slots, 2 * len(self._slots))
            first, last = map(room.doubled, self._log[:2])
            self._words = room.doubled(self._words)
            self._slots, self._log = slots, self._log._replace(first=first, last=last)
            self._index()
        while n_rows > len(self._log.label):
            label, target = map(room.doubled, self._log[2:])
            self._log = self._log._replace(label=label, target=target)

    def _widen(self) -> None:
        """Fit the states and the workspaces to a larger format."""
        width = self._packing.width
        if width == self._width and len(self._own.scratch) == 3 * self._packing.n_components:
            return
        if width > self._width:
            room = Room(self._bounds, self._activity, self.n_states)
            words = room.zeros(self._words, len(self._log.first) * width)
            words.reshape(-1, width)[:, : self._width] = self._words.reshape(-1, self._width)
            self._words, self._width, self._slots[:] = words, width, 0
            self._index()
        self._own, self._spaces = _Workspace(self._packing, 0), []

    def _index(self) -> None:
        kernel.index(self._words, self._width, self.n_states, self._slots, self._own.hashes)
