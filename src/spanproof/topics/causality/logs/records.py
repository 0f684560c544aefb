"""What is known of the order of log records: their times, their spans, and their batches.

Decides which span a record was written in, whether one clock timed both, and which neighbours in
time have the same one. Refuses to know words.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask, Nanoseconds
from spanproof.order import Order
from spanproof.table.batches import Batches
from spanproof.table.identity import Identity
from spanproof.table.interning import Numbering
from spanproof.table.logs import Logs
from spanproof.table.schema import TIME_MAX
from spanproof.table.views import valid
from spanproof.vocabulary.attributes import CLOCK_DOMAIN, SERVICE_NAME

# How coarse a record's time may be. Python's loggers take it as seconds in a double, which has a
# quarter of a microsecond left since 2004; others count milliseconds, or whole seconds.
RESOLUTIONS_NS: Final = (10**9, 10**6, 10**3)


class Same(NamedTuple):
    """Neighbours in time, of one batch, that have the same one.

    `pairs` counts them; `unordered` are the later records of those that their spans do not order.
    """

    pairs: int
    unordered: Int64


class Records(NamedTuple):
    """Made by `records_of`; every array in row order of the log records.

    time_ns   int64[n]  when it happened, else when it was observed; 0 where neither is known
    batch     int64[n]  the group of one scope that it was handed over in
    span      int64[n]  row of the span it names; −1: none, absent, or one of several
    early_ns  int64[n]  by how much it is timed before that span's start, by the same clock
    n_absent            records that name a span which is not in the data
    """

    order: Order
    time_ns: Nanoseconds
    batch: Int64
    span: Int64
    early_ns: Nanoseconds
    n_absent: int

    def out_of_order(self) -> Int64:
        """Records timed before one that stands earlier in their batch. O(records)."""
        rows = np.flatnonzero(self.time_ns > 0)
        batch, time = self.batch[rows], self.time_ns[rows]
        # The latest time so far, batch by batch: lifted so that no batch reaches the next one.
        rank = np.unique(time, return_inverse=True)[1].astype(np.int64)
        lifted = rank + batch * (rank.max(initial=0) + 1)
        return rows[lifted < np.maximum.accumulate(lifted)]

    def same_time(self) -> Same:
        """Neighbours with one time; a span that ended before another began orders theirs."""
        start = self.order.table.numbers("spans", "start_time_unix_nano")
        end = self.order.table.numbers("spans", "end_time_unix_nano")
        own = self.span >= 0
        begun = np.zeros(self.span.size, np.int64)
        ended = np.full(self.span.size, TIME_MAX)
        begun[own], ended[own] = start[self.span[own]], end[self.span[own]]
        rows = np.flatnonzero(self.time_ns > 0)
        rows = rows[np.lexsort((begun[rows], self.time_ns[rows], self.batch[rows]))]
        a, b = rows[:-1], rows[1:]
        same = (self.batch[a] == self.batch[b]) & (self.time_ns[a] == self.time_ns[b])
        a, b = a[same], b[same]
        apart = own[a] & own[b] & (ended[a] > 0) & (ended[a] <= begun[b])
        return Same(int(same.sum()), np.sort(b[~apart]))


def records_of(order: Order, logs: Logs) -> Records:
    """The records with what their spans say of them. O(spans + records)."""
    time = logs.numbers("logs", "time_unix_nano")
    time = np.where(time > 0, time, logs.numbers("logs", "observed_time_unix_nano"))
    batch = logs.numbers("logs", "scope").astype(np.int64)
    span, named = _spans(order.identity, logs)
    early = np.zeros(time.size, np.int64)
    rows = np.flatnonzero((span >= 0) & (time > 0) & (time < TIME_MAX))
    rows = rows[order.timed[span[rows]] & _one_clock(order.identity, logs, rows, span[rows])]
    start = order.table.numbers("spans", "start_time_unix_nano")[span[rows]]
    late = time[rows] + _resolution_ns(time[rows])
    early[rows] = np.where(late <= start, start - time[rows], 0)
    return Records(order, time, batch, span, early, int((named & (span == -1)).sum()))


def _spans(identity: Identity, logs: Logs) -> tuple[Int64, Mask]:
    """(row of the span that each record names; whether it names any).

    −1 where it is absent, −2 where several spans have its id.
    """
    ids = [(table, column) for column in ("trace_id", "span_id")
           for table in (identity.table.spans, logs.logs)]  # fmt: skip
    numbers = []
    for first in (0, 2):
        numbering = Numbering(ids[first][0][ids[first][1]].type.byte_width)
        for batch, column in ids[first : first + 2]:
            array = batch[column]
            buffer = array.buffers()[1]
            width = array.type.byte_width // 8
            words = np.frombuffer(buffer, np.int64) if buffer else np.zeros(0, np.int64)
            words = words[array.offset * width :][: len(array) * width]
            numbers.append(numbering.numbers(words, valid(array)).astype(np.int64))
    of_spans, of_logs = (
        np.where((trace < 0) | (span < 0), -1, trace << 32 | span)
        for trace, span in ((numbers[0], numbers[2]), (numbers[1], numbers[3]))
    )
    by_key = np.argsort(of_spans, kind="stable")
    keys = of_spans[by_key]
    at, behind = (np.searchsorted(keys, of_logs, side=side) for side in ("left", "right"))
    named = of_logs >= 0
    found = np.full(of_logs.size, -1, np.int64)
    one = named & (behind - at == 1)
    found[one] = by_key[at[one]]
    found[named & (behind - at > 1)] = -2
    return found, named


def _one_clock(identity: Identity, logs: Logs, rows: Int64, spans: Int64) -> Mask:
    """bool[rows]: whether the resources of record and span name the same clock."""
    resource = logs.numbers("scopes", "resource")[logs.numbers("logs", "scope")[rows]]
    numbers: dict[tuple[str, ...], int] = {}
    theirs, mine = (
        np.array([numbers.setdefault(clock, len(numbers)) for clock in _clocks(table)], np.int64)
        for table in (identity.table, logs)
    )
    if not rows.size:
        return np.zeros(0, np.bool_)
    return np.asarray(mine[resource] == theirs[identity.resource[spans]])


def _clocks(table: Batches) -> list[tuple[str, ...]]:
    """What names the clock of each resource: all that may, and the service."""
    columns = [table.attribute("resources", key) for key in (*CLOCK_DOMAIN, SERVICE_NAME)]
    return [tuple(map(str, row)) for row in zip(*columns, strict=True)]


def _resolution_ns(time: Nanoseconds) -> Nanoseconds:
    """How coarse each time is at most: by the zeros it ends in, and a microsecond at least."""
    found = np.full(time.size, RESOLUTIONS_NS[-1], np.int64)
    for unit_ns in reversed(RESOLUTIONS_NS):
        found[time % unit_ns == 0] = unit_ns
    return found
