"""Queues, priority queues and stacks: which keys the rules decide, and the least violation.

Decides what unknown outcomes and missing operations allow to say. A container's histories stay
linearizable if all operations of some values are left out, or such as found it empty. So what
violates without doubtful values violates with them. A removal whose value nobody knows may have
taken what is never seen again: only values that others took are judged then, and a guess is tried.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.history.operations import EMPTY, NOTHING, History, Outcome
from spanproof.topics.stores.cores import minimal
from spanproof.topics.stores.linearizable.rules import places
from spanproof.topics.stores.linearizable.rules.inside import ADD, TAKE, Accused, Inside, contents
from spanproof.topics.stores.linearizable.rules.line import items_of, n_keys
from spanproof.topics.stores.linearizable.rules.ruled import Ruled, violated

Place = Callable[[History], Int64 | Accused | None]
TRIES: Final = 16  # keys with doubts that are found to be violated before the others are left


def contained(history: History, place: Place, rule: str) -> Ruled:
    """All keys of a history by one of the rules of `placing`."""
    left = np.zeros(n_keys(history), np.bool_)
    f, key = history.f, history.key
    alive = (history.outcome != Outcome.FAIL) & ~((f > TAKE) & (history.outcome == Outcome.INFO))
    value = np.where(f == ADD, history.arg, history.ret)
    open_ = alive & (value == NOTHING)
    left[key[open_ & (f == ADD)]] = True
    value[value == EMPTY] = NOTHING
    (item,), n_items = items_of(key, value, n_values=len(history.values))
    added = alive & (f == ADD) & (item >= 0)
    count = np.bincount(item[added], minlength=n_items)
    left[key[added][count[item[added]] > 1]] = True
    certain = alive & ~open_ & ~left[key]
    doubtful = np.full(left.size, not history.complete)
    doubtful[key[open_]] = True
    if not doubtful.any():
        return _decided(history, np.flatnonzero(certain), place, rule, left)

    taken = np.zeros(n_items + 1, np.bool_)  # the last: found empty
    taken[item[certain & (f == TAKE)]] = True
    taken[-1] = False
    strange = certain & (item >= 0) & (np.append(count, 0)[item] == 0) & (not history.complete)
    sure = certain & ~strange & (taken[item] | ~doubtful[key])
    found = _decided(history, np.flatnonzero(sure), place, rule, left)
    if found.core:
        return found
    left[key[strange | (open_ & (history.outcome == Outcome.OK))]] = True
    return _held(history, certain, open_, place, rule, left)


def _held(
    history: History, certain: Mask, lost: Mask, place: Place, rule: str, left: Mask
) -> Ruled:
    """Keys that hold without what is unknown, and so with it, or with a guess of what the lost
    removals took; the others are left."""
    doubtful = np.full(left.size, not history.complete)
    doubtful[history.key[lost]] = True
    for attempt in range(TRIES + 1):
        if attempt == TRIES:
            left |= doubtful
        rows = np.flatnonzero(certain & ~left[history.key])
        placed = _placed(history, rows, place)
        if not isinstance(placed, Accused):
            break
        key = history.key[rows[placed.rows[0]]]
        mine = history.key == key
        removals = np.flatnonzero(lost & mine)
        history, given = guessed(history, np.flatnonzero(certain & mine), removals)
        certain, lost = certain.copy(), lost & ~mine
        certain[given] = True
        left[key] = not given.size
    assert not isinstance(placed, Accused)
    return _ordered(rows, placed, rule, left)


def _decided(history: History, rows: Int64, place: Place, rule: str, left: Mask) -> Ruled:
    placed = _placed(history, rows, place)
    if not isinstance(placed, Accused):
        return _ordered(rows, placed, rule, left)
    core = rows[placed.rows]
    if not placed.least:
        groups = _groups(history, core[history.key[core] == history.key[core[0]]])
        core = _joined(minimal(groups, lambda some: _violates(history, some, place)).kept)
        told = place(history.keep(core))
        assert isinstance(told, Accused)
        core, placed = core[told.rows], told
    return violated(left, core.tolist(), placed.reason, rule)


def _placed(history: History, rows: Int64, place: Place) -> Int64 | Accused | None:
    """The answer for some of the operations; its rows are places in `rows`."""
    if not rows.size:
        return rows
    return place(history if rows.size == len(history) else history.keep(rows))


def _ordered(rows: Int64, placed: Int64 | None, rule: str, left: Mask) -> Ruled:
    if placed is None:
        return Ruled(np.ones_like(left), np.zeros(0, np.int64), (), "", rule)
    return Ruled(left, rows[placed], (), "", rule)


def _groups(history: History, rows: Int64) -> list[Int64]:
    """What can be left out together: a value's addition and removal; any other operation alone."""
    groups: dict[tuple[int, int, int], list[int]] = {}
    for row in rows.tolist():
        f, key = int(history.f[row]), int(history.key[row])
        value = int(history.arg[row] if f == ADD else history.ret[row])
        alone = f > TAKE or value == EMPTY
        groups.setdefault((key, value, row if alone else -1), []).append(row)
    return [np.array(group) for group in groups.values()]


def _violates(history: History, groups: Sequence[Int64], place: Place) -> bool:
    rows = _joined(groups)
    looks = (history.f[rows] > TAKE) & (history.ret[rows] != EMPTY)
    if looks.any():  # at a value that was left out: so are they
        added = rows[history.f[rows] == ADD]
        looks &= ~np.isin(history.ret[rows], history.arg[added])
    rows = rows[~looks]
    return bool(rows.size) and isinstance(place(history.keep(rows)), Accused)


def _joined(groups: Sequence[Int64]) -> Int64:
    return np.sort(np.concatenate([np.zeros(0, np.int64), *groups]))


queue: Final = partial(contained, place=places.queue, rule="queue rule")
priority_queue: Final = partial(contained, place=places.priority_queue, rule="priority rule")
stack: Final = partial(contained, place=places.stack, rule="nesting rule")


# -- What removals took whose answer was lost: a guess, which an order has to confirm. Decides by
# when each value that nobody was seen to take must have been gone, and gives the earliest removals
# to the most pressing values. O(n log n) time, for queues, priority queues and stacks.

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
