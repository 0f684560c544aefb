"""Durations in logarithmic buckets, and their quantiles. A bucket's middle is within 0.8 %."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers
from spanproof.kernels.span_groups import PAGE_BITS, UNTIMED
from spanproof.topics.speed.critical.traffic import QUANTILES

N_BUCKETS: Final = UNTIMED + 1
_COUNT_BITS: Final = 31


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
        number, kept = numbers[self.group].astype(np.int64), self.bucket != UNTIMED
        cells = (number * N_BUCKETS + self.bucket << _COUNT_BITS | self.n)[kept]
        cells.sort()
        number, bucket = np.divmod(cells >> _COUNT_BITS, N_BUCKETS)
        before = np.append(0, np.cumsum(cells & (1 << _COUNT_BITS) - 1))
        first = np.flatnonzero(np.diff(number, prepend=-1))
        sizes = np.diff(before[first], append=before[-1])
        ranks = before[first, None] + np.ceil(sizes[:, None] * QUANTILES).astype(np.int64)
        middles = _find_middles(bucket[np.searchsorted(before, ranks) - 1])
        return dict(zip(number[first].tolist(), map(tuple, middles.tolist()), strict=True))


def _find_middles(bucket: Int64) -> Int64:
    shift = np.maximum((bucket >> PAGE_BITS) - 1, 0)
    return np.asarray((bucket - (shift << PAGE_BITS) << shift) + (1 << shift >> 1))
