"""Rows grouped by keys, and what is asked of every group at once: order, sums, medians."""

from __future__ import annotations

import math
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from spanproof.arrays import Float64, Int32, Int64, Integers, Mask, Numbers
from spanproof.table.indexing import mask_of, rows_where, take
from spanproof.table.interning import Numbering

__all__ = ["Groups", "mask_of", "number_keys", "rows_where"]


def number_keys(*keys: Integers) -> Int32:
    """int32[m]: a dense number for each combination. O(m) expected.

    Each key is −1 or more, and below 2**31.
    """
    if keys[0].size <= 1:
        return np.zeros(keys[0].size, np.int32)
    ranges = [int(key.max(initial=0)) + 2 for key in keys]
    if math.prod(ranges) <= keys[0].size:  # a table is faster than a hash
        cell = np.zeros(keys[0].size, np.int32)
        for key, size in zip(keys, ranges, strict=True):
            cell *= size
            cell += key
        return take(np.cumsum(mask_of(cell, math.prod(ranges)), dtype=np.int32) - 1, cell)
    words = np.zeros((keys[0].size, (len(keys) + 1) // 2), np.int64)
    halves = words.view(np.uint32)
    for nth, key in enumerate(keys):
        np.add(key, 2, out=halves[:, nth], casting="unsafe")  # all zeros would be no key
    return Numbering(8 * words.shape[1]).numbers(words.reshape(-1), np.ones(len(words), np.bool_))


@dataclass(frozen=True, eq=False, repr=False)
class Groups:
    """Group g is `rows[bounds[g]:bounds[g + 1]]`. Values "by place" are aligned with `rows`."""

    rows: Int32
    bounds: Int32

    @staticmethod
    def by(rows: Integers, *keys: Integers) -> Groups:
        """These rows by their keys, which are aligned with them. No group is empty."""
        if not rows.size:
            return Groups(np.zeros(0, np.int32), np.zeros(1, np.int32))
        number = number_keys(*keys)
        return Groups.numbered(rows, number, int(number.max(initial=-1)) + 1)

    @staticmethod
    def numbered(rows: Integers, number: Integers, n_groups: int) -> Groups:
        """The same where the caller has numbered the groups; some may be empty."""
        from spanproof.kernels.event_graph import by_cause

        bounds, grouped = np.zeros(n_groups + 2, np.int32), np.empty(rows.size, np.int32)
        by_cause(*(np.ascontiguousarray(one, np.int32) for one in (number, rows)), bounds, grouped)
        return Groups(grouped, bounds[:-1])

    def __len__(self) -> int:
        return self.bounds.size - 1

    def members(self, group: int) -> Int32:
        return self.rows[self.bounds[group] : self.bounds[group + 1]]

    @cached_property
    def sizes(self) -> Int32:
        return self.bounds[1:] - self.bounds[:-1]

    @cached_property
    def number(self) -> Int32:
        """By place: the group."""
        return np.arange(len(self), dtype=np.int32).repeat(self.sizes)

    @property
    def position(self) -> Integers:
        """By place: how many rows of its group come before it."""
        return np.arange(self.rows.size, dtype=np.int32) - take(self.bounds, self.number)

    @property
    def places(self) -> Groups:
        """The same groups, with each place as its row."""
        return Groups(np.arange(self.rows.size, dtype=np.int32), self.bounds)

    @property
    def first(self) -> Int32:
        return self.rows[self.bounds[:-1]]

    @property
    def last(self) -> Int32:
        return self.rows[self.bounds[1:] - 1]

    def plus(self, more: Groups) -> Groups:
        """These groups, and then the others."""
        bounds = np.append(self.bounds, self.rows.size + more.bounds[1:])
        return Groups(np.append(self.rows, more.rows), bounds)

    def keep(self, chosen: Mask) -> Groups:
        """The chosen groups."""
        if not chosen.size:
            return self
        bounds = np.zeros(np.count_nonzero(chosen) + 1, np.int32)
        np.cumsum(self.sizes[chosen], out=bounds[1:])
        return Groups(self.rows[np.repeat(chosen, self.sizes)], bounds)

    def only(self, chosen: Mask) -> Groups:
        """Each group with the chosen places alone."""
        return Groups(
            self.rows[chosen], np.append(0, np.cumsum(chosen))[self.bounds].astype(np.int32)
        )

    def sort(self, first: Int64, second: Int64, third: Int64) -> Groups:
        """Each group in the order of three keys, which are by row."""
        from spanproof.kernels.requests import sort_within

        rows = self.rows.copy()
        sort_within(self.bounds, first, second, third, rows)
        return Groups(rows, self.bounds)

    def split(self, continues: Mask) -> Groups:
        """Cut before each place after the first that does not continue the one before it."""
        begins = np.ones(self.rows.size + 1, np.bool_)
        begins[1:-1] = ~continues
        begins[self.bounds] = True
        return Groups(self.rows, rows_where(begins))

    def search(self, values: Int64, group: Integers, wanted: Int64) -> Int32:
        """The first place of each given group whose value is no less than the wanted one."""
        from spanproof.kernels.requests import search_within

        places = np.empty(wanted.size, np.int32)
        search_within(self.bounds, values, group.astype(np.int32), wanted, places)
        return places

    def sum(self, values: Numbers) -> Float64:
        """Of values by place; exact below 2**53, and never wrapped around."""
        if not self.rows.size:
            return np.zeros(len(self))
        sums, filled = np.zeros(len(self)), self.sizes > 0
        sums[filled] = np.add.reduceat(values, self.bounds[:-1][filled], dtype=np.float64)
        return sums

    def max(self, values: Numbers) -> Numbers:
        return np.maximum.reduceat(values, self.bounds[:-1]) if len(self) else values[:0]

    def find_leaders(self, values: Numbers) -> Int32:
        """By place: the row with the greatest value so far in its group; the last of equal ones."""
        order = np.lexsort((values, self.number))
        rank = np.empty(order.size, np.int64)
        rank[order] = np.arange(order.size)
        return self.rows[order[np.maximum.accumulate(rank)]]

    def median(self, values: Int64, *, skip: int = 0) -> Float64:
        """Of values by place, without the `skip` least of each group."""
        ordered = values[self.places.sort(values, values, values).rows]
        middle = self.bounds[:-1].astype(np.int64) + skip + self.bounds[1:] - 1
        return ordered[middle // 2] / 2 + ordered[(middle + 1) // 2] / 2

    def count_distinct(self, codes: Integers) -> Int64:
        """Of codes by place, without −1."""
        pairs = Groups.by(np.arange(codes.size), self.number, codes).first
        return np.bincount(self.number[pairs[codes[pairs] >= 0]], minlength=len(self))
