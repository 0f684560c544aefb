"""All keys of a history on one line: their events, one key's after the other's.

Decides positions: of two events of one key the earlier is lower, at equal times the invocation, so
that intervals that touch overlap. What a rule says of one object it then says of all keys at
once, since operations on two keys never overlap. Refuses to know what operations do.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.history.operations import NEVER, History, Outcome

SLOTS = 3  # of each key besides its events: two before them, one behind
SHIFT = 8  # of codes, so that the constants below zero are none


class Line(NamedTuple):
    """Operations by their invocation; before them, if wanted, a founder of each key.

    row    int64[m]    of the history; −1 for a founder
    key    int32[m]    row of the history's keys
    low    int32[m]    position of the invocation …
    high   int32[m]    … and of the return; founders have the first two positions of their key
    end    int32[k]    the last position of each key, behind all of its events
    """

    row: Int64
    key: Int32
    low: Int32
    high: Int32
    end: Int32

    @property
    def size(self) -> int:
        """Number of positions."""
        return int(self.end[-1]) + 1 if self.end.size else 0


def n_keys(history: History) -> int:
    """How many rows the keys have; unnamed ones count."""
    return max(len(history.keys), int(history.key.max(initial=-1)) + 1)


def line_of(history: History, rows: Int64, *, founders: bool) -> Line:
    """The line of these operations. O(n log n), O(n) where they are sorted already."""
    n, count = rows.size, n_keys(history)
    events = np.concatenate([history.invoke[rows], history.returned[rows]])
    np.maximum(events[:n], events[n:], out=events[n:])  # a clock may have stepped back
    events[n:][history.outcome[rows] == Outcome.INFO] = NEVER  # what ended may still take effect
    order = np.argsort(events, kind="stable")
    del events
    key = history.key[rows]
    group = key[np.where(order < n, order, order - n)]
    if count > 1:
        by_key = np.argsort(group.astype(np.uint16) if count < 2**16 else group, kind="stable")
        order, group = order[by_key], group[by_key]
    place = np.arange(2, 2 * n + 2, dtype=np.int32) + SLOTS * group
    asked = order < n
    by_invocation = order[asked]
    high = np.empty(n, np.int32)
    high[order[~asked] - n] = place[~asked]
    end = np.cumsum(2 * np.bincount(key, minlength=count) + SLOTS, dtype=np.int64) - 1
    line = Line(
        row=rows[by_invocation],
        key=key[by_invocation],
        low=place[asked],
        high=high[by_invocation],
        end=end.astype(np.int32),
    )
    return _founded(line) if founders else line


def _founded(line: Line) -> Line:
    """The line with a founder for each key."""
    start = np.concatenate([[0], line.end[:-1] + 1]).astype(np.int32)[: line.end.size]
    return line._replace(
        row=np.concatenate([np.full(start.size, -1), line.row]),
        key=np.concatenate([np.arange(start.size, dtype=np.int32), line.key]),
        low=np.concatenate([start, line.low]),
        high=np.concatenate([start + 1, line.high]),
    )


def items_of(key: Int32, *codes: Int32, n_values: int) -> tuple[list[Int32], int]:
    """Numbers for the values of each key, the same in all columns; −1 stays −1. And how many."""
    if not key.any() and n_values < 4 * key.size:  # one key
        return [np.where(c == -1, -1, c + SHIFT).astype(np.int32) for c in codes], n_values + SHIFT
    pairs = [np.where(c == -1, -1, key * np.int64(n_values + SHIFT) + c + SHIFT) for c in codes]
    known, found = np.unique(np.concatenate(pairs), return_inverse=True)
    none = int(known[:1].sum() == -1)
    split: list[Int32] = np.split((found - none).astype(np.int32), len(codes))
    return split, known.size - none
