"""What is known of the values of a container, from operations that all answered.

Decides when each value must be inside, and the order of operations once each has its place in
time. Refuses to know which value comes out first.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.history.operations import EMPTY, NOTHING, History, Outcome
from spanproof.topics.stores.linearizable.rules.line import Line, items_of, line_of
from spanproof.topics.stores.linearizable.rules.ruled import said

ADD, TAKE, LOOK = range(3)  # functions of queues, stacks and priority queues
MISS = 3  # found a certain value missing: in a set


class Accused(NamedTuple):
    """Rows that no order explains, and why; `least`: none too many."""

    rows: Int64
    reason: str
    least: bool = False


class Inside(NamedTuple):
    """Operations on the line, and values, numbered by when they must be inside.

    what   uint8[n]   ADD, TAKE or else a look; item int32[n]  its value, −1: found none
    seen   int32[v,4] operations that added it, took it, and those that saw it and returned first
                      or were invoked last; −1
    since  int32[v]   position of the first event after which it must be inside …
    until  int32[v]   … up to this one; if it was never taken, the end of its key
    """

    line: Line
    what: Bytes
    item: Int32
    seen: Int32
    since: Int32
    until: Int32

    def about(self, items: Int32 | list[int], *operations: int) -> Int64:
        """Rows of these operations, and of all that are about these values."""
        found = np.isin(self.item, items)
        found[list(operations)] = True
        return self.line.row[found]


def contents(history: History) -> Inside | Accused:
    """What is known of the values of a queue, a stack or a priority queue."""
    line = line_of(history, np.arange(len(history)), founders=False)
    what = history.f[line.row]
    value = np.where(what == ADD, history.arg[line.row], history.ret[line.row])
    value[value == EMPTY] = NOTHING
    return inside_of(history, line, what, value)


def inside_of(history: History, line: Line, what: Bytes, code: Int32) -> Inside | Accused:
    """What is known of each value; or one that was taken twice, never added or seen too early.

    `what` each operation did with the value of this code. Additions must be of different values;
    those of unknown outcome count if they were seen.
    """
    from spanproof.kernels.rules_lives import observers

    (item,), n_items = items_of(line.key, code, n_values=len(history.values))
    seen = np.empty((n_items, 4), np.int32)
    twice = observers(what, item, line.high, seen.reshape(-1))
    if twice >= 0:
        told = twice, seen[item[twice], 1], seen[item[twice], 0]
        return _accused(history, line, told, "removed the same value as {1}")
    added, taken, first, last = seen.T
    sure = history.outcome[line.row[added]] == Outcome.OK
    used = np.flatnonzero((first >= 0) | ((added >= 0) & sure))
    added, taken, first, last = seen[used].T
    if (bad := added < 0).any():
        return _accused(history, line, (first[bad].min(),), "found a value that was never added")
    if (bad := (first >= 0) & (line.high[first] < line.low[added])).any():
        k = int(np.flatnonzero(bad)[0])
        return _accused(history, line, (first[k], added[k]), "returned before {1} began")
    if (bad := (taken >= 0) & (line.high[taken] < line.low[last])).any():
        k = int(np.flatnonzero(bad)[0])
        told = last[k], taken[k], added[k]
        return _accused(history, line, told, "began after {1} had returned")
    since = np.where(first < 0, line.high[added], np.minimum(line.high[added], line.high[first]))
    until = np.maximum(line.low[last], line.low[added])
    until = np.where(taken < 0, line.end[line.key[added]], until)
    order = np.argsort(since)
    number = np.full(n_items + 1, -1, np.int32)  # the last: of no value
    number[used[order]] = np.arange(used.size)
    item, seen = number[item], seen[used[order]]
    found = np.flatnonzero((item >= 0) & (what != MISS))  # not before their value can come
    line.low[found] = np.maximum(line.low[found], line.low[seen[item[found], 0]])
    return Inside(line, what, item, seen, since[order], until[order])


def ordered(
    inside: Inside, at: Int32, comes: Int32, goes: Int32, rank: Int32, *, nested: bool
) -> Int64:
    """Rows in the order of their places in time.

    at           the gap of each operation that takes a value, looks, or finds none
    comes, goes  the gaps between which each value is inside
    rank         in one gap, values go by it; they come by it as well, or if `nested` against it

    In each gap first go those that were inside, and those that only come to go; then looks at what
    stays; then come those that stay.
    """
    item, what = inside.item, inside.what
    comes, goes, rank = (np.append(column, 0) for column in (comes, goes, rank))  # of no value
    at = np.where(what == ADD, comes[item], at).astype(np.int64)
    goes_now = (item >= 0) & (at == goes[item])
    comes_now = (item >= 0) & (at == comes[item]) & ~goes_now
    by = rank[item].astype(np.int64)
    if nested:
        by = np.where(comes_now, rank.size - by, by)
    phase = np.where(goes_now, 0, np.where(comes_now, 2, 1))
    role = np.where(what == ADD, 0, np.where(what == TAKE, 2, 1))
    # Below 2**63 for all that fits into memory: positions and values are each below 2**29.
    order = np.argsort(((at * 3 + phase) * (rank.size + 1) + by) * 3 + role, kind="stable")
    unseen = (what == ADD) & (item < 0)  # of unknown outcome, and nobody saw it
    if unseen.any():
        order = order[~unseen[order]]
    return inside.line.row[order]


def _accused(history: History, line: Line, told: tuple[int, ...], reason: str) -> Accused:
    rows = line.row[[i for i in told if i >= 0]]
    names = [said(history, int(row)) for row in rows]
    return Accused(rows, f"{names[0]} {reason.format(*names)}", least=True)
