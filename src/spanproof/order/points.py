"""Points: the starts, events and ends of spans, numbered. What an event-level order is about.

The points of a span are numbered in a row, start first, its events as they were recorded,
end last; spans follow each other in row order. An instant (one entry of a log with vector
clocks, `spanproof.instant`) is one point: its start is its end.
Refuses to know edges.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.table import Table, views
from spanproof.table.facts import latest_ns, started
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.attributes import INSTANT

START: Final = 0
EVENT: Final = 1
END: Final = 2


@dataclass(frozen=True)
class Points:
    """p points of n spans and k events; made by `points_of`.

    table
    start  int32[n]  point of each span's start
    end    int32[n]  point of its end; of an instant, its only point
    event  int32[k]  point of each row of the table's events
    """

    table: Table
    start: Int32
    end: Int32
    event: Int32

    def __len__(self) -> int:
        return int(self.end[-1]) + 1 if self.end.size else 0

    @cached_property
    def span(self) -> Int32:
        """int32[p]: row of the span that each point belongs to."""
        sizes = self.end - self.start + 1
        return np.repeat(np.arange(self.start.size, dtype=np.int32), sizes)

    @cached_property
    def what(self) -> Bytes:
        """uint8[p]: START, EVENT or END; an instant's point is its START."""
        what = np.full(len(self), EVENT, np.uint8)
        what[self.end] = END
        what[self.start] = START
        return what

    @cached_property
    def time(self) -> Int64:
        """int64[p]: Unix nanoseconds; where `timed` is false it says nothing."""
        time = np.zeros(len(self), np.int64)
        time[self.end] = self.table.numbers("spans", "end_time_unix_nano")
        time[self.start] = self.table.numbers("spans", "start_time_unix_nano")
        time[self.event] = self.table.numbers("events", "time_unix_nano")
        return time

    @cached_property
    def timed(self) -> Mask:
        """bool[p]: points whose time can be compared with others.

        Where no span has a time other than 0, none has one at all. An end before its start
        is no time, nor is an end or event of 0.
        """
        start = self.table.numbers("spans", "start_time_unix_nano")
        end = self.table.numbers("spans", "end_time_unix_nano")
        some = latest_ns(self.table) > 0
        begun = started(self.table) & (start < TIME_MAX) & some
        timed = (self.time > 0) & (self.time < TIME_MAX)
        timed[self.end] &= begun & (end >= start)
        timed[self.start] = begun
        return timed


def points_of(table: Table) -> Points:
    """Number the points of a table. O(spans + events)."""
    n = len(table)
    owner = table.numbers("events", "parent_id")
    instant = instants(table)
    count = np.bincount(owner, minlength=n)[:n] + np.where(instant, 1, 2)
    first = np.zeros(n + 1, np.int32)
    np.cumsum(count, out=first[1:])
    by_owner = np.argsort(owner, kind="stable")
    sorted_owner = owner[by_owner]
    # Events of one owner stand in recorded order: the k-th is the k-th after its start.
    place = np.arange(owner.size) - np.searchsorted(sorted_owner, sorted_owner)
    event = np.zeros(owner.size, np.int32)
    event[by_owner] = first[sorted_owner] + 1 + place
    return Points(table, first[:-1], np.where(instant, first[:-1], first[1:] - 1), event)


def instants(table: Table) -> Mask:
    """bool[n]: spans that stand for one event; they have no events of their own."""
    marked = np.zeros(len(table), np.bool_)
    rows = views.find_text(*table.codes("span_attributes", "key"), INSTANT)
    if rows.size:
        mine = views.taken(table.span_attributes, rows)
        true = views.values(mine.column("bool"))
        marked[views.values(mine.column("parent_id"))[true]] = True
        marked[table.numbers("events", "parent_id")] = False
    return marked
