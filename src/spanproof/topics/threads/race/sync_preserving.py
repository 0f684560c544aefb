"""Sync-preserving races: conflicting accesses that meet when every lock keeps its order.

Sound, each with a schedule that was run again; complete for schedules in which the sections of
each lock keep their order (Mathur, Pavlogiannis & Viswanathan, POPL 2021).
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline
from spanproof.topics.threads.race.happens_before import Pairs, Room
from spanproof.topics.threads.race.lines import Lines

CELLS_MAX: Final = 2**26  # positions on lines that are kept at a time


class Meetings:
    """Which accesses of an execution can meet, and how.

    What is needed to reach an access is found for many at once, O(lines · events), and kept until
    others are asked about.
    """

    def __init__(self, execution: Execution, where: Room, laid: Lines) -> None:
        self._execution, self._where, self._laid = execution, where, laid
        self._entries = np.full(1, -1, np.int32)
        self._past = np.empty(0, np.int32)

    def of(self, locations: Integers) -> Pairs:
        """Every access to some locations that can meet an earlier one, and the first such one.

        In parts of 2²⁶ / lines accesses; O(lines) for each access.
        """
        from spanproof.kernels import race_preserving as k

        execution, width = self._execution, self._where.width
        earlier = np.full(len(execution), -1, np.int32)
        asked = np.zeros(len(execution.variables), bool)
        asked[locations] = True
        rows = np.flatnonzero(execution.op <= Op.WRITE)
        rows = rows[asked[execution.object[rows]]]
        rows = rows[np.argsort(execution.object[rows], kind="stable")]
        for part in _parts(execution.object[rows], CELLS_MAX // width):
            check_deadline()
            some, group, location = _groups(execution, self._where, rows[part])
            reached = self._reached(some)
            access = np.stack([self._laid.at[some], reached], axis=1).astype(np.int32).ravel()
            found = np.full(some.size, -1, np.int32)
            k.meetings(
                location, group, access, self._past, *self._laid.arrays, *self._scratch(), found
            )
            earlier[some] = found
        racy = np.flatnonzero(earlier >= 0)
        return Pairs(racy, earlier[racy])

    def schedules(self, pairs: Integers) -> tuple[Int32, Mask]:
        """For pairs (later event, earlier event) how far each line goes before they meet.

        A row a pair, and whether the schedule, run again, leads to the two. At most 2²⁶ / lines
        pairs at a time.
        """
        from spanproof.kernels import race_preserving as k

        reached = self._reached(pairs.ravel()).astype(np.int32)
        needed = np.empty(len(pairs) * self._where.width, np.int32)
        k.schedules(reached, self._past, *self._laid.arrays, *self._scratch(), needed)
        until = needed.reshape(-1, self._where.width)
        return until, replayed(self._execution, self._where, self._laid, pairs, until)

    def _reached(self, rows: Integers) -> Integers:
        """Where in `past` it stands what is needed to reach each event."""
        from spanproof.kernels import race_preserving as k

        entries = self._laid.at[rows]
        place = np.searchsorted(self._entries, entries)
        if not np.array_equal(np.take(self._entries, place, mode="clip"), entries):
            self._entries = np.sort(entries)
            self._past = np.empty(self._entries.size * self._where.width, np.int32)
            laid = self._laid
            order = laid.entry, laid.step, laid.first
            k.pasts(self._entries, *order, *self._scratch(), self._past)
            place = np.searchsorted(self._entries, entries)
        return place

    def _scratch(self) -> tuple[Int32, Int32, Int32]:
        until, line, waiting = (np.empty(self._where.width, np.int32) for _ in range(3))
        return until, line, waiting


def _parts(location: Int32, size: int) -> list[slice]:
    """Slices of about that size that leave each location whole."""
    ends = np.append(np.flatnonzero(np.diff(location)) + 1, location.size)
    parts, begin = [], 0
    while begin < location.size:
        fitting = ends[(ends > begin) & (ends <= begin + size)]
        end = int(fitting[-1] if fitting.size else ends[ends > begin][0])
        parts.append(slice(begin, end))
        begin = end
    return parts


def _groups(execution: Execution, where: Room, rows: Integers) -> tuple[Integers, Int32, Int32]:
    """(the accesses by location, line and operation; groups of the same; locations' groups)."""
    writes = execution.op[rows] == Op.WRITE
    line = where.slot[execution.thread[rows]]
    key = (execution.object[rows].astype(np.int64) * where.width + line) * 2 + writes
    order = np.argsort(key, kind="stable")
    keys, begin = np.unique(key[order], return_index=True)
    ends = np.append(begin, rows.size)[1:]
    group = np.stack([begin, ends, keys // 2 % where.width, keys % 2], axis=1)
    bounds = np.flatnonzero(np.diff(keys // 2 // where.width, prepend=-1, append=-1))
    return rows[order], group.astype(np.int32).ravel(), bounds.astype(np.int32)


def replayed(execution: Execution, where: Room, laid: Lines, pairs: Integers, until: Int32) -> Mask:
    """Whether each schedule runs, and its two accesses come next: kernels/race_replay.py."""
    from spanproof.kernels import race_replay as k

    n_entries, thread = laid.entry.size // 4, execution.thread
    ends = np.append(laid.first[2::2], n_entries)
    behind = np.append(laid.entry[2::4], len(execution))  # no event stands behind a line's end
    leaves = behind[np.where(until < ends, until, n_entries)]
    runs = np.take_along_axis(until, where.slot[thread[pairs]], axis=1) == laid.at[pairs]
    runs = runs.all(axis=1)
    for begin in range(0, len(pairs), k.WIDTH):
        check_deadline()
        some = slice(begin, begin + k.WIDTH)
        schedule, line = np.indices(leaves[some].shape)
        stops = np.stack([leaves[some], line, schedule], axis=-1).reshape(-1, 3)
        unborn = np.zeros(len(execution.threads), np.int64)
        right = k.replay(
            thread,
            execution.op,
            execution.object,
            execution.token,
            laid.opens,
            laid.closes,
            laid.section,
            where.slot,
            stops[np.argsort(stops[:, 0], kind="stable")].astype(np.int32).ravel(),
            np.empty(where.width, np.int64),
            unborn,
            np.zeros(2 * len(execution.locks), np.int64),
            np.empty(laid.section.size // 5, np.int64),
            np.zeros(len(execution.variables), np.int64),
            np.zeros(execution.n_tokens, np.int64),
        )
        numbers = np.arange(len(pairs[some]))
        born = (unborn[thread[pairs[some]]] >> numbers[:, None] & 1 == 0).all(axis=1)
        runs[some] &= (right >> numbers & 1 == 1) & born
    return runs
