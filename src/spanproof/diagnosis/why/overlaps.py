"""Stretches of time in which requests wait for a resource or hold it, and how they overlap."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int64, Integers, Mask

_TOGETHER: Final = 0.2  # of the time between two starts, for the time between their ends
_NEIGHBOURS: Final = 3


class Stretches(NamedTuple):
    """Times are those that the spans recorded, so stretches of one resource need one clock."""

    resource: Integers
    start: Int64
    end: Int64

    def take(self, chosen: Mask | Integers) -> Stretches:
        return Stretches(self.resource[chosen], self.start[chosen], self.end[chosen])

    def count_peak(self) -> int:
        """The most that are open at once on one resource."""
        step = np.repeat([-1, 1], self.start.size)
        order = np.lexsort((step, np.append(self.end, self.start), np.tile(self.resource, 2)))
        return int(np.cumsum(step[order]).max(initial=0))

    def pool(self) -> Stretches:
        """Put all stretches on one resource, such as a database that several processes share."""
        return self._replace(resource=np.zeros_like(self.resource))


class Waits:
    """Measures how much of some waiting time passes during other stretches. O(n log n).

    Resources are laid end to end on one axis, where sums need no groups. `_ticks` has every start
    and end on that axis in order, and `_waited` the total waiting time up to each. That total is
    linear between ticks, so two interpolations give the waiting time within any stretch.
    """

    def __init__(self, waits: Stretches) -> None:
        self.stretches = waits
        self._origin = int(waits.start.min())
        self._length = int(waits.end.max()) - self._origin
        self._low, self._high = self._lay(waits)
        self.total_ns = max(float((self._high - self._low).sum()), 1.0)
        ticks = np.append(self._low, self._high)
        order = np.argsort(ticks, kind="stable")
        n_open = np.cumsum(np.where(order < self._low.size, 1, -1))[:-1]
        self._ticks = ticks[order]
        self._waited = np.append(0, np.cumsum(n_open * np.diff(self._ticks)))

    def _place(self, resource: Integers, times: Int64) -> Float64:
        offset = (times - self._origin).clip(0, self._length)
        return np.asarray(offset + resource * float(self._length + 1))

    def _lay(self, stretches: Stretches) -> tuple[Float64, Float64]:
        resource, start, end = stretches
        return self._place(resource, start), self._place(resource, end)

    def _measure(self, low: Float64, high: Float64) -> Float64:
        first, last = (np.interp(each, self._ticks, self._waited) for each in (low, high))
        return np.asarray((last - first) / self.total_ns)

    def measure_overlaps(self, holds: Stretches) -> Float64:
        """For each hold, the share of all waiting time that passes during it."""
        return self._measure(*self._lay(holds))

    def measure_cover(self, holds: Stretches) -> float:
        """The share of all waiting time in which at least one of the holds is open."""
        low, high = self._lay(holds.take(np.lexsort((holds.start, holds.resource))))
        # Each hold is cut to what lies beyond the earlier ones, so that no time counts twice.
        reach = np.maximum.accumulate(np.append(0, high))[:-1]
        return float(self._measure(np.maximum(low, reach), np.maximum(high, reach)).sum())

    def count_within(self, resource: Integers, times: Int64, margin: float) -> Integers:
        """For each wait, how many of the times lie in it, but not within `margin` of its ends."""
        placed, edge = np.sort(self._place(resource, times)), margin * (self._high - self._low)
        first, last = np.searchsorted(placed, [self._low + edge, self._high - edge])
        return np.asarray(last - first)

    def find_released(self) -> Mask:
        """The waits that end together with another one, although they began apart."""
        order = np.argsort(self._high, kind="stable")
        low, high, together = self._low[order], self._high[order], np.zeros(order.size, np.bool_)
        for step in range(1, _NEIGHBOURS + 1):
            between_ends = high[step:] - high[:-step]
            is_pair = between_ends < _TOGETHER * np.abs(low[step:] - low[:-step])
            is_pair &= between_ends < high[step:] - low[step:]
            together[order[step:][is_pair]] = together[order[:-step][is_pair]] = True
        return together
