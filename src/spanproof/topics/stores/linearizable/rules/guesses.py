"""What removals took whose answer was lost: a guess, which an order has to confirm.

Decides by when each value that nobody was seen to take must have been gone, and gives the earliest
removals to the most pressing values. Refuses to know whether that explains the history.
O(n log n) time, for queues, priority queues and stacks.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import replace

import numpy as np

from spanproof.arrays import Int64
from spanproof.history.operations import History
from spanproof.topics.stores.linearizable.rules.inside import ADD, Accused, Inside, contents

_ANY = np.iinfo(np.int64).min


def guessed(history: History, rows: Int64, lost: Int64) -> tuple[History, Int64]:
    """The history with answers for some of the `lost` removals, and which of them these are.

    `rows`: all other operations on the same object. None are given where they would not do.
    """
    inside = contents(history.keep(rows))
    if isinstance(inside, Accused):
        return history, lost[:0]
    left = np.flatnonzero(inside.seen[:, 1] < 0)
    due = _due(inside, left, *_bounds(history, rows, inside))
    left, due = left[due >= 0], due[due >= 0]
    if left.size > lost.size:
        return history, lost[:0]
    pressing = left[np.lexsort((inside.since[left], due))]
    given = lost[np.argsort(history.invoke[lost], kind="stable")][: left.size]
    ret = history.ret.copy()
    ret[given] = history.arg[rows[inside.line.row[inside.seen[pressing, 0]]]]
    return replace(history, ret=ret), given


def _bounds(history: History, rows: Int64, inside: Inside) -> tuple[Int64, Int64]:
    """Two numbers for each value: whoever finds a value shows that another is gone, which was there
    before, if the first number of the one is below the second of the other."""
    added = inside.seen[:, 0]
    entry, since = inside.line.low[added].astype(np.int64), inside.since.astype(np.int64)
    if history.object == "queue":
        return -entry, -since
    if history.object == "stack":
        return since, entry
    values = history.values[history.arg[rows[inside.line.row[added]]]]
    rank = np.empty(added.size, np.int64)
    rank[np.argsort(values, kind="stable")] = np.arange(added.size)
    return -rank, -rank


def _due(inside: Inside, left: Int64, shows: Int64, gone: Int64) -> Int64:
    """The first return, for each of these values, of what shows that it is gone; −1 for none.

    From the last invocation to the first; of what began since then, only those are kept that no
    other, which shows as much, returned before.
    """
    finds = np.flatnonzero(inside.what != ADD)
    item, line = inside.item[finds], inside.line
    bound = np.where(item >= 0, np.append(shows, 0)[item], _ANY)
    order = np.argsort(-line.low[finds], kind="stable")
    later = np.stack([line.low[finds], bound, line.high[finds]], axis=1)[order].tolist()
    due, at = np.full(left.size, -1, np.int64), 0
    bounds: list[int] = []
    returns: list[int] = []  # the higher the bound, the earlier
    for i in np.argsort(-inside.since[left], kind="stable").tolist():
        since, own = int(inside.since[left[i]]), int(gone[left[i]])
        while at < len(later) and later[at][0] > since:
            _low, least, high = later[at]
            at += 1
            place = bisect_left(bounds, least)
            if place and returns[place - 1] <= high:
                continue
            end = place
            while end < len(returns) and returns[end] >= high:
                end += 1
            bounds[place:end], returns[place:end] = [least], [high]
        if place := bisect_left(bounds, own):
            due[i] = returns[place - 1]
    return due
