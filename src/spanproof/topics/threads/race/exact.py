"""Predictable races of small windows: every correct reordering is tried.

Sound, and complete for reorderings of the events within a window of at most 30; what came before
it stays as recorded. Windows overlap by half, so that any two accesses at most half a window
apart are asked about. In general this is NP-hard (Mathur, Pavlogiannis & Viswanathan 2020).
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline
from spanproof.topics.threads.race.happens_before import Pairs
from spanproof.topics.threads.race.lines import Lines

STATES_MAX: Final = 2**18  # of a window; what has more is counted as not exhausted


class Meeting(NamedTuple):
    """An earlier access, and the events that lead from the window's begin to both."""

    earlier: int
    window: int
    schedule: tuple[int, ...]


class Exhausted(NamedTuple):
    """At most one meeting for each event, and how many windows were tried."""

    met: dict[int, Meeting]
    n_windows: int
    n_cut: int  # those with more states than the budget

    @property
    def pairs(self) -> Pairs:
        events = sorted(self.met)
        earlier = [self.met[event].earlier for event in events]
        return Pairs(np.array(events, np.int64), np.array(earlier, np.int64))


def exhausted(
    execution: Execution, laid: Lines, bare: Int32, size: int, known: Collection[int]
) -> Exhausted:
    """Windows of `size` events; none for 0. `bare`: −1 for locations that cannot have a race;
    `known`: events that need no search.

    Exponential in `size` at worst, at most 2¹⁸ states a window; linear in the windows.
    """
    n, step = len(execution), max(size // 2, 1)
    met: dict[int, Meeting] = {}
    n_windows = n_cut = 0
    asked = np.flatnonzero(execution.op <= Op.WRITE) if size else np.empty(0, np.int64)
    asked = asked[bare[execution.object[asked]] >= 0]
    last = max(-(-(n - size) // step), 0)
    busy = np.unique(np.clip(np.concatenate([asked // step, asked // step - 1]), 0, last))
    done = set(known)
    for begin in (busy * step).tolist():
        check_deadline()
        window = _Window(execution, laid, bare, begin, min(begin + size, n), done)
        if any(window.clash):
            n_windows += 1
            n_cut += not window.exhaust(met)
            done.update(met)
    return Exhausted(met, n_windows, n_cut)


class _Window:
    """Events `begin` to `end`, numbered from 0, as kernels/race_windows.py wants them."""

    def __init__(
        self,
        execution: Execution,
        laid: Lines,
        bare: Int32,
        begin: int,
        end: int,
        done: set[int],
    ) -> None:
        self._begin, self._size = begin, end - begin
        self._op = execution.op[begin:end].tolist()
        self._thread = execution.thread[begin:end].tolist()
        self._object = execution.object[begin:end].tolist()
        self._token = execution.token[begin:end].tolist()
        self._bare = bare
        self.clash = [0 if begin + e in done else self._clashing(e) for e in range(self._size)]
        self._laid = laid

    def _clashing(self, e: int) -> int:
        """Earlier accesses that conflict with this one, a bit each."""
        if self._op[e] > Op.WRITE or self._bare[self._object[e]] < 0:
            return 0
        return sum(
            1 << d
            for d in range(e)
            if self._op[d] <= Op.WRITE
            and self._object[d] == self._object[e]
            and self._thread[d] != self._thread[e]
            and Op.WRITE in (self._op[d], self._op[e])
        )

    def exhaust(self, met: dict[int, Meeting]) -> bool:
        """Try all reorderings; False if there were too many states."""
        from spanproof.kernels import race_windows as k

        event = np.zeros((self._size, 6), np.int64)
        event[:, k.NEEDS], event[:, k.CLASH] = self._needs(), self.clash
        event[:, k.BASE :] = self._values()
        rival_at, rival = self._rivals()
        n_states = 2**10
        while True:
            check_deadline()
            states, origin = np.empty(n_states, np.int64), np.empty(2 * n_states, np.int32)
            table, found = (
                np.full(4 * n_states, -1, np.int32),
                np.full((self._size, 2), -1, np.int32),
            )
            status = k.exhaust(
                event.ravel(), rival_at, rival, states, origin, table, found.reshape(-1)
            )
            if status != k.FULL or n_states >= STATES_MAX:
                break
            n_states *= 16
        for e in np.flatnonzero(found[:, 0] >= 0).tolist():
            path, at = [], int(found[e, 1])
            while at > 0:
                path.append(self._begin + int(origin[2 * at + 1]))
                at = int(origin[2 * at])
            earlier = self._begin + int(found[e, 0])
            met[self._begin + e] = Meeting(earlier, self._begin, tuple(path[::-1]))
        return status != k.FULL

    def _needs(self) -> list[int]:
        """What must have happened before each event: direct predecessors, a bit each."""
        needs = []
        last: dict[int, int] = {}
        born: dict[int, int] = {}
        posted: dict[int, int] = {}
        for e, (op, thread) in enumerate(zip(self._op, self._thread, strict=True)):
            before = last.get(thread, 0) | born.pop(thread, 0)
            if op == Op.FORK:
                born[self._object[e]] = 1 << e
            elif op == Op.JOIN:  # a thread that did nothing has been forked at least
                joined = self._object[e]
                before |= last.get(joined, 0) | born.get(joined, 0)
            elif op in (Op.TAKE, Op.WAKE):
                before |= posted.get(self._token[e], 0)
            elif op in (Op.POST, Op.NOTIFY, Op.NOTIFY_ALL):
                posted[self._token[e]] = 1 << e
            last[thread] = 1 << e
            needs.append(before)
        return needs

    def _values(self) -> list[tuple[int, int, int, int]]:
        """Of each access the digit that tells its location's last write."""
        read = {x for op, x in zip(self._op, self._object, strict=True) if op == Op.READ}
        writes: dict[int, int] = dict.fromkeys(sorted(read), 0)
        numbers = []
        for op, x in zip(self._op, self._object, strict=True):
            if op == Op.WRITE and x in writes:
                writes[x] += 1
                numbers.append((0, writes[x]))
            else:
                numbers.append((writes.get(x, 0), -1))
        bases, base = {}, 1
        for x, count in writes.items():
            bases[x] = base
            base *= count + 1
        return [
            (bases[x], writes[x] + 1, *number) if op <= Op.WRITE and x in bases else (0, 1, 0, -1)
            for op, x, number in zip(self._op, self._object, numbers, strict=True)
        ]

    def _rivals(self) -> tuple[Int32, np.ndarray]:
        """For each event that begins a section the others' that exclude it."""
        span = slice(self._begin, self._begin + self._size)
        opens, closes = self._laid.opens[span].tolist(), self._laid.closes[span].tolist()
        mode = self._laid.section[4::5]
        begins = {j: 1 << e for e, j in enumerate(opens) if j >= 0}
        ends = {j: 1 << e for e, j in enumerate(closes) if j >= 0}
        thread = {
            j: self._thread[e] for j_s in (opens, closes) for e, j in enumerate(j_s) if j >= 0
        }
        at, rivals = [0], []
        for e, j in enumerate(opens):
            for i in thread if j >= 0 else ():
                same_lock = mode[i] >> 1 == mode[j] >> 1
                if same_lock and not mode[i] & mode[j] & 1 and thread[i] != self._thread[e]:
                    rivals += [begins.get(i, 0), ends.get(i, 0)]
            at.append(len(rivals) // 2)
        return np.array(at, np.int32), np.array(rivals, np.int64)
