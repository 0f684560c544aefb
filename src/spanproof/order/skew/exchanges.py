"""What one clock exchanged with others: its constraints with them, and the spans they are of.

Refuses to know whether it was set, and when.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers, Mask

FAR: Final = 2**62  # later, and farther apart, than anything


@dataclass(frozen=True)
class Exchanges:
    """m constraints of one clock with others, of k spans of its own.

    into    bool[m]   whether the effect is its own
    other   int[m]    the other domain
    slack   int64[m]
    shown   int64[m]  its own time in each; `there`: the other's
    ends    bool[m]   whether its own point is a span's end
    span    int[m]    which of its spans, below k
    """

    into: Mask
    other: Integers
    slack: Int64
    shown: Int64
    there: Int64
    ends: Mask
    span: Integers
    k: int

    def by_span(self, of: np.ufunc, values: Int64, start: int) -> Int64:
        """int64[k]: the least or greatest of the values of each span's constraints."""
        found = np.full(self.k, start)
        of.at(found, self.span, values)
        return found

    @cached_property
    def first(self) -> Int64:
        """int64[k]: the earliest time of each span; `last`: the latest."""
        return self.by_span(np.minimum, self.shown, FAR)

    @cached_property
    def last(self) -> Int64:
        return self.by_span(np.maximum, self.shown, -FAR)

    @cached_property
    def timed(self) -> tuple[Mask, Mask]:
        """bool[k]: spans whose start, and whose end, takes part."""
        start, end = (
            np.bincount(self.span[points], minlength=self.k) > 0
            for points in (~self.ends, self.ends)
        )
        return start, end

    @cached_property
    def _calls(self) -> tuple[Mask, Int64]:
        """(bool[m]: constraints of a span with another clock that also has one the other way;
        int64[m]: what the two leave to an offset: how much longer one was than the other)."""
        pair = self.span.astype(np.int64) * (int(self.other.max(initial=0)) + 1) + self.other
        pairs, place = np.unique(pair, return_inverse=True)
        tight = np.full((2, pairs.size), FAR)
        np.minimum.at(tight, (self.into.astype(np.int64), place), self.slack)
        both: Mask = np.all(tight < FAR, axis=0)
        return both[place], np.where(both, tight.sum(axis=0, where=both), 0)[place]

    @property
    def lasting(self) -> Mask:
        """bool[m]: of calls that took time. The end of one that ran when the clock was set back
        may be its start: some SDKs let no span end before it starts."""
        return self._calls[0] & (self.first < self.last)[self.span]

    @cached_property
    def ordinary(self) -> Mask:
        """bool[k]: spans that one clock could have timed, as far as each other clock tells."""
        found = np.ones(self.k, np.bool_)
        found[self.span[self._calls[1] < 0]] = False
        return found

    @cached_property
    def latency_ns(self) -> int:
        """The longest way there and back of those."""
        return int(self._calls[1].max(initial=0))


class Bounds(NamedTuple):
    """int64[d]: each clock's offset minus one's; ±FAR where nothing bounds it."""

    low: Int64
    high: Int64

    def broken(self, own: Exchanges) -> Mask:
        """bool[m]: constraints that the one cannot meet in place of the clock."""
        low, high = self.low[own.other], self.high[own.other]
        return np.where(own.into, -high > own.slack, low > own.slack)
