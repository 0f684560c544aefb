"""Durations in logarithmic buckets, and their quantiles. A bucket's middle is within 0.8 %."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers
from spanproof.kernels.span_groups import PAGE_BITS, UNTIMED
from spanproof.topics.speed.critical.traffic import QUANTILES

N_BUCKETS: Final = UNTIMED + 1
_COUNT_BITS: Final = 31
_COUNT_MASK: Final = (1 << _COUNT_BITS) - 1
_AT_GROUP: Final = _COUNT_BITS + UNTIMED.bit_length()


class Histograms(NamedTuple):
    """So many durations of a group are in a bucket. Equal groups and buckets add up."""

    group: Int64
    bucket: Int64
    n: Int64

    def take(self, groups: Int64) -> Histograms:
        """Each place of `groups` becomes a group. The cells must be sorted by their group."""
        low, high = (np.searchsorted(self.group, groups, side) for side in ("left", "right"))
        place = np.repeat(np.arange(groups.size), high - low)
        cells = np.arange(place.size) + (high - np.cumsum(high - low))[place]
        return Histograms(place, self.bucket[cells], self.n[cells])

    def find_quantiles(self, numbers: Integers) -> dict[int, tuple[int, ...]]:
        """For the groups of each number together, which is below 2²⁰.

        A number without a duration has no entry. O(cells · log cells).
        """
        number = numbers[self.group].astype(np.int64)
        cells = pack_cells(self._replace(group=number))[self.bucket != UNTIMED]
        cells.sort()
        number, bucket, n = unpack_cells(cells)
        before = np.append(0, np.cumsum(n))
        first = np.flatnonzero(np.diff(number, prepend=-1))
        sizes = np.diff(before[first], append=before[-1])
        ranks = before[first, None] + np.ceil(sizes[:, None] * QUANTILES).astype(np.int64)
        middles = _find_middles(bucket[np.searchsorted(before, ranks) - 1])
        return dict(zip(number[first].tolist(), map(tuple, middles.tolist()), strict=True))


def pack_cells(histograms: Histograms) -> Int64:
    """A number for each cell, which sorts by group and bucket."""
    return histograms.group << _AT_GROUP | histograms.bucket << _COUNT_BITS | histograms.n


def unpack_cells(cells: Int64) -> Histograms:
    return Histograms(cells >> _AT_GROUP, cells >> _COUNT_BITS & UNTIMED, cells & _COUNT_MASK)


def renumber_cells(cells: Int64, numbers: Int64) -> Int64:
    """Each group gets its number."""
    return cells + (numbers - np.arange(numbers.size) << _AT_GROUP).take(cells >> _AT_GROUP)


def add_up_cells(lists: Sequence[Int64]) -> Int64:
    """One for each group and bucket, sorted."""
    cells = np.concatenate(lists)
    cells.sort()
    firsts = np.flatnonzero(np.diff(cells >> _COUNT_BITS, prepend=-1))
    return cells[firsts] & ~_COUNT_MASK | np.add.reduceat(cells & _COUNT_MASK, firsts)


def _find_middles(bucket: Int64) -> Int64:
    shift = np.maximum((bucket >> PAGE_BITS) - 1, 0)
    return np.asarray((bucket - (shift << PAGE_BITS) << shift) + (1 << shift >> 1))
