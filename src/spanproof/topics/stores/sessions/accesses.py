"""Reads and writes, each read knowing which write it saw: what the kernels go by.

Decides what directly precedes an access, and in which column a clock counts it. Refuses to know
values: what a read saw has been settled.
"""

from __future__ import annotations

from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask, mark_changes

NO_READ: Final = -2
INITIAL: Final = -1
NO_EDGES: Final = np.zeros(0, np.int32)


class Groups(NamedTuple):
    """Writes by key and column: groups of key x are key_first[x]:key_first[x + 1], and those of
    group g are written[group_first[g]:group_first[g + 1]]; `of` has the group of each access."""

    key_first: Int32
    group_first: Int32
    column: Int32
    written: Int32
    of: Int32


class Accesses:
    """n accesses by thread, in the order of each.

    row      int64[n]  of the history
    thread   int32[n]  what has an order of its own: a session, or what it did to one key
    session  int32[n]  row of the history's processes
    key      int32[n]
    source   int32[n]  the access whose write was read; INITIAL; NO_READ
    writes   uint8[n]
    open     bool[n]   it may take effect after accesses that follow it in its session
    invoke   int64[·]  when each operation of the history was asked for: it guides a search
    apart              each key is judged alone, and accesses of two have no order
    origin   int64[n]  which accesses these were before they were put apart
    """

    def __init__(
        self,
        row: Int64,
        thread: Int32,
        session: Int32,
        key: Int32,
        source: Int32,
        writes: Bytes,
        open_: Mask,
        invoke: Int64,
        *,
        apart: bool = False,
        origin: Int64 | None = None,
    ) -> None:
        self.row, self.session, self.key = row, session, key
        self.source, self.writes, self.open = source, writes, open_
        self.invoke, self.apart = invoke, apart
        self.origin = np.arange(row.size) if origin is None else origin
        self._new = mark_changes(thread)
        self.thread = np.cumsum(self._new, dtype=np.int32) - np.int32(1)

    def __len__(self) -> int:
        return self.row.size

    @cached_property
    def keys(self) -> int:
        """How many keys there may be."""
        return int(self.key.max(initial=-1)) + 1

    def last(self, mask: Mask) -> Int32:
        """For each access the last one before it in its thread that `mask` has; −1."""
        at = np.arange(len(self), dtype=np.int32)
        found = np.full(len(self), -1, np.int32)
        np.maximum.accumulate(np.where(mask, at, -1)[:-1], out=found[1:])
        found[found < np.maximum.accumulate(np.where(self._new, at, 0))] = -1
        return found

    @cached_property
    def before(self) -> Int32:
        """What each access follows in its thread; −1: nothing."""
        return self.last(~self.open)

    @cached_property
    def reads_from(self) -> Int32:
        """The write that each access must follow because it read it; −1: none."""
        return np.maximum(self.source, -1)

    @cached_property
    def _place(self) -> Int32:
        """The thread's number among those of its key, or among all."""
        if not self.apart:
            return self.thread
        first = np.maximum.accumulate(np.where(mark_changes(self.key), self.thread, 0))
        return self.thread - first

    @cached_property
    def sessions(self) -> int:
        """Columns that are whole threads."""
        return int(self._place.max(initial=-1)) + 1

    @cached_property
    def column(self) -> Int32:
        """Where clocks count each access. What is open is ordered after nothing but its causes,
        and has a column of its own."""
        found = self._place.copy()
        found[self.open] = self.sessions + np.arange(int(self.open.sum()))
        return found

    @cached_property
    def columns(self) -> int:
        """How many a clock has."""
        return self.sessions + int(self.open.sum())

    @cached_property
    def groups(self) -> Groups:
        """Writes by key and column."""
        writes = np.flatnonzero(self.writes)
        group = self.key[writes] * np.int64(self.columns) + self.column[writes]
        by_group = np.argsort(group, kind="stable")
        writes, group = writes[by_group], group[by_group]
        new = mark_changes(group)
        first = np.flatnonzero(new)
        of = np.full(len(self), -1, np.int32)
        of[writes] = np.cumsum(new) - 1
        key_first = np.searchsorted(self.key[writes[first]], np.arange(self.keys + 1))
        return Groups(
            key_first=key_first.astype(np.int32),
            group_first=np.append(first, writes.size).astype(np.int32),
            column=self.column[writes[first]],
            written=writes.astype(np.int32),
            of=of,
        )

    def near(self, access: int) -> Int64:
        """All accesses: those first that were asked for at about the same time, or that are the
        nearest ones to the same key."""
        time = self.invoke[self.row]
        order = np.argsort(np.abs(time - time[access]), kind="stable")
        place = np.arange(order.size)
        same = self.key[order] == self.key[access]
        place[same] = np.arange(int(same.sum()))
        return order[np.argsort(place, kind="stable")]

    def part(self, begin: int, end: int) -> Accesses:
        """These alone; whatever they read is among them."""
        part = slice(begin, end)
        source = self.source[part]
        return Accesses(
            self.row[part],
            self.thread[part],
            self.session[part],
            self.key[part] - self.key[begin],
            np.where(source >= 0, source - begin, source).astype(np.int32),
            self.writes[part],
            self.open[part],
            self.invoke,
            apart=self.apart,
        )

    def by_key(self) -> Accesses:
        """The same, each key apart."""
        order = np.argsort(self.key, kind="stable")
        place = np.empty(len(self), np.int32)
        place[order] = np.arange(len(self), dtype=np.int32)
        key, source = self.key[order], self.source[order]
        return Accesses(
            self.row[order],
            key * np.int64(self.thread.max(initial=0) + 1) + self.thread[order],
            self.session[order],
            key,
            np.where(source >= 0, place[np.maximum(source, 0)], source),
            self.writes[order],
            self.open[order],
            self.invoke,
            apart=True,
            origin=order,
        )
