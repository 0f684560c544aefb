"""Which values of a queue, a priority queue and a stack can come and go when.

Decides for each operation a gap between two events, or names values and an operation for which
there is none. Sound and complete for unique values. O(n log n) time.
Sources: Henzinger, Sezgin & Vafeiadis, CONCUR 2013; Lee & Mathur, OOPSLA 2025.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.history.building import value_of
from spanproof.history.operations import History
from spanproof.topics.stores.linearizable.rules.inside import (
    TAKE,
    Accused,
    Inside,
    contents,
    ordered,
)
from spanproof.topics.stores.linearizable.rules.nesting import Nested, nest
from spanproof.topics.stores.linearizable.rules.ruled import said

NAMED: Final = 5  # values in a sentence


def queue(history: History) -> Int64 | Accused:
    """First in, first out."""
    from spanproof.kernels.rules_lives import line_up

    inside = contents(history)
    if isinstance(inside, Accused):
        return inside
    since, until, line, n = inside.since, inside.until, inside.line, inside.since.size
    added, _taken, first, _last = inside.seen.T
    entry = line.low[added]
    seen = np.where(first < 0, line.end[line.key[added]], line.high[first])
    by = [np.argsort(column).astype(np.int32) for column in (entry, seen, until)]
    scratch = np.empty(n, np.uint8), np.empty(n, np.int32)
    order, life = np.empty(max(n, 2), np.int32), np.empty(3 * n, np.int32)
    if line_up(entry, since, seen, until, *by, *scratch, order, life) >= 0:
        return _unordered(history, inside, int(order[0]), int(order[1]))
    comes, head, goes = life.reshape(-1, 3).T
    at = line.low.copy()
    own = inside.item >= 0
    item = inside.item[own]
    at[own] = np.where(inside.what[own] == TAKE, goes[item], np.maximum(at[own], head[item]))
    stuck = _place_empty(inside, at)
    if stuck >= 0:
        return _covered(history, inside, stuck, np.zeros(n, np.int32))
    rank = np.empty(n, np.int32)
    rank[order[:n]] = np.arange(n)
    return ordered(inside, at, comes, goes, rank, nested=False)


def priority_queue(history: History) -> Int64 | Accused | None:
    """The least value first; None where values cannot be compared."""
    inside = contents(history)
    if isinstance(inside, Accused):
        return inside
    code = history.arg[inside.line.row[inside.seen[:, 0]]]
    if (code < 0).any():
        return None
    values = history.values[code]
    try:
        order = np.argsort(values, kind="stable")
        one, next_ = order[:-1], order[1:]
        if not ((values[one] < values[next_]) | (code[one] == code[next_])).all():
            return None  # 1 beside 1.0
    except TypeError:
        return None
    rank = np.empty(order.size, np.int32)
    rank[order] = np.arange(order.size)
    at = np.empty(inside.item.size, np.int32)
    life = np.stack([inside.since - 1, inside.until], axis=1).reshape(-1).astype(np.int32)
    stuck = _fit(inside, rank, at, life)
    if stuck >= 0:
        return _covered(history, inside, stuck, rank)
    comes, goes = life.reshape(-1, 2).T
    return ordered(inside, at, comes, goes, rank, nested=True)


def stack(history: History) -> Int64 | Accused:
    """Last in, first out."""
    inside = contents(history)
    if isinstance(inside, Accused):
        return inside
    at = np.zeros(inside.item.size, np.int32)
    stuck = _place_empty(inside, at)
    if stuck >= 0:
        return _covered(history, inside, stuck, np.zeros(inside.since.size, np.int32))
    nested = nest(inside, at)
    if isinstance(nested, Nested):
        return ordered(inside, at, nested.comes, nested.goes, nested.rank, nested=True)
    codes = history.arg[inside.line.row[inside.seen[nested[:NAMED], 0]]]
    values = ", ".join(str(value_of(history.values, code)) for code in codes.tolist())
    more = ", …" if nested.size > NAMED else ""
    reason = (
        f"the values {values}{more} were not removed in last-in, first-out order: each of them "
        "was pushed too late or popped too early to be at the bottom"
    )
    return Accused(inside.about(nested), reason)


def _place_empty(inside: Inside, at: Int32) -> int:
    """Put what found the container empty where it can be so; −1, or an operation that cannot."""
    empty = np.flatnonzero((inside.item < 0) & (inside.what != 0))
    if not empty.size:
        return -1
    line = inside.line
    alone = inside._replace(
        line=line._replace(low=line.low[empty], high=line.high[empty]),
        what=inside.what[empty],
        item=inside.item[empty],
    )
    found = np.empty(empty.size, np.int32)
    rank = np.arange(inside.since.size, dtype=np.int32)
    stuck = _fit(alone, rank, found, np.empty(0, np.int32))
    at[empty] = found
    return -1 if stuck < 0 else int(empty[stuck])


def _fit(inside: Inside, rank: Int32, at: Int32, life: Int32) -> int:
    """See the kernel `fit`."""
    from spanproof.kernels.rules_lives import best_inside, fit

    line, since, until = inside.line, inside.since, inside.until
    mark, heap = np.empty(line.size, np.int32), np.empty(since.size, np.int32)
    best = np.empty(2 << (line.size - 1).bit_length(), np.int32)
    best_inside(since, until, rank, mark, heap, best)
    del mark, heap
    return fit(inside.what, inside.item, line.low, line.high, since, until, rank, best, at, life)


def _covered(history: History, inside: Inside, stuck: int, rank: Int32) -> Accused:
    """An operation, and values that come before what it found, one of them always inside."""
    own, high = int(inside.item[stuck]), int(inside.line.high[stuck])
    gap = int(inside.line.low[stuck])
    if own >= 0 and inside.what[stuck] == TAKE:
        gap = int(inside.until[own])
    rivals = (inside.since < high) & (inside.until > gap) & (inside.since < inside.until)
    if own >= 0:
        rivals &= rank < rank[own]
    found, best = [own] if own >= 0 else [], -1
    for v in np.flatnonzero(rivals).tolist():  # by `since`
        if inside.since[v] > gap:
            found.append(best)
            gap = int(inside.until[best])
            if gap >= high:
                break
        if best < 0 or inside.until[v] > inside.until[best]:
            best = v
    else:
        found.append(best)
    row = int(inside.line.row[stuck])
    better = "a smaller value" if own >= 0 else "a value"
    return Accused(
        inside.about(found, stuck),
        f"{said(history, row)}: the object contained {better} the whole time",
    )


def _unordered(history: History, inside: Inside, one: int, two: int) -> Accused:
    """Two values, each of which must be before the other."""
    reasons = [_before(history, inside, a, b) for a, b in ((one, two), (two, one))]
    return Accused(inside.about([one, two]), f"{reasons[0]}, yet {reasons[1]}")


def _before(history: History, inside: Inside, one: int, two: int) -> str:
    """Why a value of a queue must be before another."""
    line = inside.line
    added, taken, first, last = inside.seen[[one, two]].T
    if inside.since[one] < line.low[added[1]]:
        early = added[0] if line.high[added[0]] < line.low[added[1]] else first[0]
        late = added[1]
    else:
        early, late = first[0], last[1] if taken[1] >= 0 else -1
    text = f"{said(history, int(line.row[early]))} returned "
    if late < 0:
        return (
            f"{text}although no operation removed the value of "
            f"{said(history, int(line.row[added[1]]))}"
        )
    return f"{text}before {said(history, int(line.row[late]))} began"
