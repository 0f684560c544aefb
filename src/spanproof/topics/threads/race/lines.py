"""An execution laid out for reordering: each slot's events one behind the other, and its sections.

Decides what must have happened before an event under every schedule: kernels/race_lines.py.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.errors import LimitError
from spanproof.execution import Execution, Op
from spanproof.topics.threads.race.happens_before import Room

CELLS_MAX: Final = 2**24  # of what lines remember to have known
NODES_MAX: Final = 2**25  # of chains of sections


class Hold(NamedTuple):
    """A critical section, numbered in the order of the acquisitions, and its lock."""

    section: int
    lock: int
    is_shared: bool


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Lines:
    """Arrays for the kernels, which say what stands in them (`arrays`: in their order).

    at      int32[n]  the entry of each event
    opens   int32[n]  the critical section that an event begins, −1 for none
    closes  int32[n]  the one that it ends, −1 for none
    """

    at: Int32
    opens: Int32
    closes: Int32
    entry: Int32
    step: Int32
    first: Int32
    section: Int32
    users: Int32
    acquired: Int32
    held: Int32

    @property
    def arrays(self) -> tuple[Int32, ...]:
        return (
            self.entry,
            self.step,
            self.first,
            self.section,
            self.users,
            self.acquired,
            self.held,
        )

    def list_held(self, event: int) -> list[Hold]:
        """Return the critical sections around an event, the last acquired first."""
        holds, node = [], int(self.entry[4 * self.at[event] + 3])
        while node >= 0:
            section = int(self.held[2 * node])
            lock, is_shared = divmod(int(self.section[5 * section + 4]), 2)
            holds.append(Hold(section, lock, bool(is_shared)))
            node = int(self.held[2 * node + 1])
        return holds


def lines(execution: Execution, where: Room, ends: Int32) -> Lines:
    """`ends`: the release of each acquisition (execution/sections.py).

    O(events), and a sort of the acquisitions. Raises LimitError for tens of thousands of locks held
    at once that are given up out of order.
    """
    from spanproof.kernels import race_lines as k

    op, thread, slot = execution.op, execution.thread, where.slot
    n, width = len(execution), where.width
    begins = np.flatnonzero(ends >= 0)
    ended = ends[begins] < n
    opens, closes = np.full(n, -1, np.int32), np.full(n, -1, np.int32)
    opens[begins] = np.arange(begins.size)
    closes[ends[begins[ended]]] = np.flatnonzero(ended)

    forked = execution.object[op == Op.FORK]  # each begins with an entry of its own
    sizes = np.bincount(slot[thread], minlength=width) + np.bincount(slot[forked], minlength=width)
    bounds = np.concatenate([[0], np.cumsum(sizes)]).astype(np.int32)
    n_entries, n_nodes, status = int(bounds[-1]), begins.size + 64, k.FULL
    entry, at, used = (
        np.empty(4 * n_entries, np.int32),
        np.empty(n, np.int32),
        np.zeros(1, np.int64),
    )
    while status == k.FULL:
        n_nodes, used[0] = 2 * n_nodes, 0
        if n_nodes > max(NODES_MAX, 4 * begins.size):
            raise LimitError("locks are nested too deeply and released out of order")
        held = np.empty(2 * n_nodes, np.int32)
        status = k.lines(
            thread,
            op,
            execution.object,
            execution.token,
            slot,
            opens,
            closes,
            bounds[:-1].copy(),
            np.full(len(execution.variables), -1, np.int32),
            np.full(execution.n_tokens, -1, np.int32),
            np.full(len(execution.threads), -1, np.int32),
            np.full(len(execution.threads), -1, np.int32),
            entry,
            at,
            held,
            used,
        )
    _reduce(at, bounds, entry)

    waits = op[begins] == Op.WAKE
    lock = np.where(waits, execution.lock[begins], execution.object[begins]).astype(np.int64)
    mode = 2 * lock + (op[begins] == Op.ACQUIRE_SHARED)
    users, acquired, keys = _users(mode * width + slot[thread[begins]], width)
    section = np.empty((begins.size, 5), np.int32)
    section[:, 0] = at[begins]
    section[:, 1] = -1
    section[ended, 1] = at[ends[begins[ended]]]
    section[:, 2] = np.searchsorted(keys, 2 * lock)  # those that exclude it: of readers, writers
    section[:, 3] = np.searchsorted(keys, 2 * lock + 2 - mode % 2)
    section[:, 4] = mode
    step = np.empty(3 * n_entries, np.int32)
    step = step[: 3 * k.steps(entry, step)]
    first = np.stack([bounds[:-1], np.searchsorted(step[::3], bounds[:-1])], axis=1)
    return Lines(
        at=at,
        opens=opens,
        closes=closes,
        entry=entry,
        step=step,
        first=first.astype(np.int32).ravel(),
        section=section.ravel(),
        users=users,
        acquired=acquired,
        held=held,
    )


def _reduce(at: Int32, bounds: Int32, entry: Int32) -> None:
    """Leave out causes that follow from others."""
    from spanproof.kernels.race_lines import reduce

    width, longest = bounds.size - 1, int(np.diff(bounds).max(initial=1))
    n_memories = min(max(CELLS_MAX // width**2, 1), longest)
    grid = -(-longest // n_memories)
    memory = np.empty(n_memories * width**2, np.int32)
    first, knows = bounds[:-1].copy(), np.zeros(width**2, np.int32)
    reduce(at, first, grid, first.copy(), knows, memory, entry)


def _users(key: Int32, width: int) -> tuple[Int32, Int32, Int32]:
    """(a slot's range of sections for each lock and mode; the sections; the modes)."""
    acquired = np.argsort(key, kind="stable").astype(np.int32)
    groups, begin = np.unique(key[acquired], return_index=True)
    users = np.stack([groups % width, begin, np.append(begin, key.size)[1:]], axis=1)
    return users.astype(np.int32).ravel(), acquired, groups // width
