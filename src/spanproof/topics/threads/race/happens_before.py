"""Races by vector clocks: under happens-before, schedulable happens-before, and without locks.

Decides how much room the clocks need, and which events they have to see. Which race is worth
telling is the judge's business.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.execution import Execution, Op
from spanproof.guards.budget import check_deadline

BYTES_MAX: Final = 2**30  # of clocks


class Pairs(NamedTuple):
    """Racy events in ascending order, and for each an earlier one that it races with."""

    event: Integers
    earlier: Integers


class Room(NamedTuple):
    """Where the clocks of threads, locks and signals stand: kernels/race_slots.py."""

    slot: Int32
    of_lock: Int32
    of_token: Int32
    width: int
    n_rows: int

    @property
    def n_bytes(self) -> int:
        return 4 * self.n_rows * self.width


def room(execution: Execution) -> Room:
    """O(events)."""
    from spanproof.kernels import race_slots as k

    thread, op, object_ = execution.thread, execution.op, execution.object
    n_threads, n_tokens = len(execution.threads), execution.n_tokens
    width, slot = n_threads, np.arange(n_threads, dtype=np.int32)
    if (op == Op.JOIN).any():  # else nobody leaves a slot to others
        life, following = np.empty(4 * n_threads, np.int32), np.empty(n_threads, np.int32)
        width = k.slots(thread, op, object_, life, following, slot)
    of_lock, of_token = np.empty(2 * len(execution.locks), np.int32), np.empty(n_tokens, np.int32)
    n_rows = k.lock_rows(thread, op, object_, execution.lock, slot, width, of_lock)
    if n_tokens:
        last, free = np.empty(n_tokens, np.int32), np.empty(n_tokens, np.int32)
        n_rows = k.signal_rows(op, execution.token, n_rows, last, free, of_token)
    return Room(slot, of_lock, of_token, width, n_rows)


class Clocks:
    """Vector clocks over an execution, asked about the accesses to some locations.

    All others are passed over: an access under a lock that its location always has is ordered
    with every other one there, and hands on nothing that the lock does not.
    """

    def __init__(self, execution: Execution, where: Room) -> None:
        self._execution, self._where = execution, where

    def happens_before(self, locations: Integers) -> Pairs:
        """Complete for the order recorded; what follows its first race may be the fruit of it."""
        return self._in_parts(self._where, locations)

    def without_locks(self, locations: Integers, ordering: Integers | None = None) -> Pairs:
        """Those that only the order of locks keeps apart, if anything does.

        `ordering`: as for `after_reads`.
        """
        where = self._where._replace(of_lock=np.full_like(self._where.of_lock, -1))
        if ordering is None or not ordering.size:
            return self._in_parts(where, locations)
        return Clocks(self._execution, where).after_reads(locations, ordering)

    def schedulable(self, plain: Pairs) -> Pairs:
        """Those that some schedule has, whatever else is a race (Mathur et al. 2018).

        `plain`: what happens-before leaves unordered. Only there can a read have a writer that
        was not before it already. None where the clocks of so many writers do not fit: each such
        race is a sync-preserving one, too.
        """
        locations = np.unique(self._execution.object[plain.event])
        if not 0 < locations.size <= self._at_once:
            return Pairs(plain.event[:0], plain.earlier[:0])
        return self.after_reads(locations, locations)

    def after_reads(self, locations: Integers, ordering: Integers) -> Pairs:
        """Those that remain if each read of the locations in `ordering` follows its write.

        If their clocks do not fit, reads order nothing.
        """
        both = np.union1d(locations, ordering)
        if both.size > self._at_once:
            return self.happens_before(locations)
        writer = np.full(len(self._execution.variables), -1, np.int32)
        writer[ordering] = np.arange(ordering.size) + self._where.n_rows
        event, earlier = self._among(self._where, both, writer)
        asked = np.isin(self._execution.object[event], locations)
        return Pairs(event[asked], earlier[asked])

    @property
    def _at_once(self) -> int:
        """Locations whose clocks fit, with all their threads reading and writing at once."""
        return max(BYTES_MAX // (20 * self._where.width), 1)

    def _in_parts(self, where: Room, locations: Integers) -> Pairs:
        starts = range(0, locations.size, self._at_once)
        parts = [self._among(where, locations[at : at + self._at_once]) for at in starts]
        event, earlier = (np.concatenate(columns) for columns in zip(*parts, strict=True))
        order = np.argsort(event, kind="stable")
        return Pairs(event[order], earlier[order])

    def _among(self, where: Room, locations: Integers, writer: Int32 | None = None) -> Pairs:
        asked = np.zeros(len(self._execution.variables) + 1, bool)
        asked[locations] = True
        access = self._execution.op <= Op.WRITE
        rows = np.flatnonzero(~access | asked[np.where(access, self._execution.object, -1)])
        event, earlier = unordered(picked(self._execution, rows), where, writer)
        return Pairs(rows[event], rows[earlier])


def unordered(execution: Execution, where: Room, writer: Int32 | None = None) -> Pairs:
    """Accesses with a conflicting one that is not before them, and the latest such one.

    `writer`: of each location a row of clocks for its last write, −1 for none; None for plain
    happens-before. O(events), and O(threads) where accesses are unordered.
    """
    from spanproof.kernels import race_clocks as k

    width, n_locations = where.width, len(execution.variables)
    writer = np.empty(0, np.int32) if writer is None else writer
    n_rows = max(where.n_rows, int(writer.max(initial=-1)) + 1)
    clocks = np.zeros(n_rows * width, np.int32)
    clocks[: width * width : width + 1] = 1
    last, at = np.zeros(2 * n_locations, np.int64), np.empty(2 * n_locations, np.int32)
    crowds, found = np.empty(2 * width * 64, np.int32), np.empty(2**12, np.int32)
    pool, begin = np.array([-1, 0, 0], np.int64), 0
    while begin >= 0:
        check_deadline()
        begin = k.races(
            begin,
            execution.thread,
            execution.op,
            execution.object,
            execution.lock,
            execution.token,
            where.slot,
            where.of_lock,
            where.of_token,
            writer,
            width,
            clocks,
            last,
            at,
            crowds,
            pool,
            found,
        )
        if begin >= 0 and 2 * pool[2] == found.size:
            found = np.concatenate([found, np.empty_like(found)])
        elif begin >= 0:
            crowds = np.concatenate([crowds, np.empty_like(crowds)])
    event, earlier = found[: 2 * int(pool[2])].reshape(-1, 2).T
    return Pairs(event, earlier)


def picked(execution: Execution, events: slice | Integers) -> Execution:
    """Some events of an execution, with the same names."""
    names = (
        "thread",
        "op",
        "object",
        "lock",
        "token",
        "place",
        "row",
        "time_ns",
        "unsure",
        "returned",
        "value",
    )
    columns = {name: getattr(execution, name) for name in names}
    return replace(execution, **{k: column[events] for k, column in columns.items() if column.size})
