"""`ActivityGraph`: activities that take time and wait for each other; work, span and width.

Decides longest paths, and what each activity adds to them. Sound and complete: everything is
exact. Refuses to know traces. Sources: Kelley & Walker 1959 (critical path, slack); Devaux
2014, Managing projects as investments (drag); Dilworth 1950, Fulkerson 1956 (width).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.errors import LimitError, UsageError

WIDTH_MAX: Final = 10_000  # activities whose width is computed: it needs all ordered pairs
WORK_MAX: Final = 2**62


@dataclass(frozen=True, eq=False)
class ActivityGraph:
    """A directed acyclic graph of n numbered activities, with m dependencies between them.

    - `durations`: n non-negative integers, in any unit.
    - `edges`: pairs `(a, b)`, meaning that activity b starts after a has ended. Duplicates count
      once.

    Raises UsageError if an edge names an unknown activity, if a duration is not a non-negative
    integer, or if the edges form a cycle. Raises LimitError if the durations sum to 2^62 or more.
    """

    durations: Sequence[int]
    edges: Sequence[tuple[int, int]]

    def __post_init__(self) -> None:
        n = len(self.durations)
        for a, b in self.edges:
            if not (0 <= a < n and 0 <= b < n):
                raise UsageError(f"edge ({a}, {b}): there are activities 0 to {n - 1}")
        if any(not isinstance(d, int | np.integer) for d in self.durations):
            raise UsageError("a duration is not a whole number", "use a smaller unit")
        if any(d < 0 for d in self.durations):
            raise UsageError("an activity has a negative duration", "durations are 0 or more")
        if sum(self.durations) >= WORK_MAX:
            raise LimitError("the durations add up to 2^62 or more", hint="use a larger unit")
        if self._order.size < n:
            raise UsageError("the edges close a cycle: nothing in it could ever begin")

    @property
    def work(self) -> int:
        """T₁: the time that one worker needs."""
        return int(sum(self.durations))

    @property
    def span(self) -> int:
        """T∞: the time needed with unlimited workers, which is the longest path. O(n + m)."""
        return int((self.earliest_start + self._duration).max(initial=0))

    @property
    def parallelism(self) -> float:
        """T₁ / T∞: the highest possible speed-up. It is 1 if all durations are 0."""
        return self.work / self.span if self.span else 1.0

    @cached_property
    def earliest_start(self) -> Int64:
        """int64[n]: the length of the longest path that leads to each activity. O(n + m)."""
        return self._longest(self._after, self._order)

    @cached_property
    def slack(self) -> Int64:
        """int64[n]: how much later each activity can end without delaying the whole. O(n + m)."""
        return self.span - self.earliest_start - self._tail

    @cached_property
    def drag(self) -> Int64:
        """int64[n]: how much earlier the whole graph would end if each activity took no time.

        In topological order, a path that avoids an activity lies entirely before it, lies entirely
        after it, or has an edge that jumps over it. The longest such path limits the gain. O((n +
        m) log n).
        """
        n = self._duration.size
        finish, order = self.earliest_start + self._duration, self._order
        tail = self._tail
        place = np.empty(n, np.int64)
        place[order] = np.arange(n)
        around = np.zeros(n, np.int64)  # by place
        if n:
            around[1:] = np.maximum.accumulate(finish[order])[:-1]
            around[:-1] = np.maximum(around[:-1], np.maximum.accumulate(tail[order][::-1])[-2::-1])
        a, b = self._pairs
        across = _range_maxima(n, place[a] + 1, place[b], finish[a] + tail[b])
        around = np.maximum(around, across)[place]
        through = self.earliest_start + tail - self._duration
        return self.span - np.maximum(around, through)

    @cached_property
    def critical_path(self) -> tuple[int, ...]:
        """The activities of a longest path, in order. Ties go to the lowest activity numbers."""
        if not self._duration.size:
            return ()
        indptr, target = self._after
        length = self.earliest_start + self._tail
        begins = np.flatnonzero((length == self.span) & (self.earliest_start == 0))
        path = [int(begins[0])]
        while True:
            row = path[-1]
            finish = int(self.earliest_start[row] + self._duration[row])
            following = target[indptr[row] : indptr[row + 1]]
            on = following[(self.earliest_start[following] == finish)
                           & (self._tail[following] == self.span - finish)]  # fmt: skip
            if not on.size:
                return tuple(path)
            path.append(int(on.min()))

    @cached_property
    def width(self) -> int:
        """The size of the largest set of activities that do not depend on each other.

        It equals the size of a minimum chain cover (Dilworth), which is found as a maximum matching
        in the transitive closure (Fulkerson; Hopcroft & Karp 1973, using bit sets). Raises
        LimitError above `WIDTH_MAX` (10,000) activities. O(n^2.5) at worst, with inner loops that
        process 64 bits at a time.
        """
        n = self._duration.size
        if n > WIDTH_MAX:
            raise LimitError(
                f"the width of {n:,} activities is not computed",
                hint=f"up to {WIDTH_MAX:,} are",
            )
        indptr, target = self._after
        later = [0] * n
        for row in self._order[::-1].tolist():
            for to in target[indptr[row] : indptr[row + 1]].tolist():
                later[row] |= later[to] | 1 << to
        return n - _matching(later)

    @property
    def _duration(self) -> Int64:
        return np.array(self.durations, np.int64)

    @cached_property
    def _pairs(self) -> tuple[Int32, Int32]:
        pairs = np.array(self.edges, np.int32).reshape(-1, 2)
        return np.ascontiguousarray(pairs[:, 0]), np.ascontiguousarray(pairs[:, 1])

    @cached_property
    def _after(self) -> tuple[Int32, Int32]:
        return _adjacency(len(self.durations), *self._pairs)

    @cached_property
    def _order(self) -> Int32:
        from spanproof.kernels.closure import topological_order

        n = len(self.durations)
        order = np.zeros(n, np.int32)
        return order[: topological_order(*self._after, order, np.zeros(n, np.int32))]

    @cached_property
    def _tail(self) -> Int64:
        """int64[n]: the longest path from each activity's start to the end of all."""
        a, b = self._pairs
        before = _adjacency(len(self.durations), b, a)
        return self._longest(before, np.ascontiguousarray(self._order[::-1])) + self._duration

    def _longest(self, after: tuple[Int32, Int32], order: Int32) -> Int64:
        from spanproof.kernels.activities import longest

        begin = np.zeros(len(self.durations), np.int64)
        longest(order, *after, self._duration, begin)
        return begin


def _adjacency(n: int, source: Int32, target: Int32) -> tuple[Int32, Int32]:
    by = np.argsort(source, kind="stable")
    indptr = np.zeros(n + 1, np.int32)
    np.cumsum(np.bincount(source, minlength=n), out=indptr[1:])
    return indptr, target[by]


def _range_maxima(n: int, low: Int64, high: Int64, value: Int64) -> Int64:
    """int64[n]: at each place the largest value whose range [low, high) covers it, or 0.

    Each range is two of a power of two; those are handed down by halves.
    """
    best = np.zeros(n, np.int64)
    there = high > low
    low, high, value = low[there], high[there], value[there]
    if not low.size:
        return best
    power = np.array([int(size).bit_length() - 1 for size in (high - low).tolist()])
    wide = np.zeros(n, np.int64)
    for k in range(int(power.max()), -1, -1):
        mine = power == k
        np.maximum.at(wide, low[mine], value[mine])
        np.maximum.at(wide, high[mine] - (1 << k), value[mine])
        if k:
            half = 1 << (k - 1)
            narrow = wide.copy()
            narrow[half:] = np.maximum(narrow[half:], wide[:-half])
            wide = narrow
    return np.maximum(best, wide)


def _matching(later: list[int]) -> int:
    """The size of a largest matching; later[a] has bit b where (a, b) may be matched."""
    n = len(later)
    of_left, of_right = [-1] * n, [-1] * n
    size = 0
    for a in range(n):  # greedily first
        free = later[a]
        while free:
            b = (free & -free).bit_length() - 1
            if of_right[b] < 0:
                of_left[a], of_right[b] = b, a
                size += 1
                break
            free &= free - 1
    while layers := _layers(later, of_left, of_right):
        size += _augmented(later, of_left, of_right, layers)
    return size


def _layers(later: list[int], of_left: list[int], of_right: list[int]) -> list[int]:
    """Right sides by distance from the free left sides, as bit sets; the last has a free one."""
    layers: list[int] = []
    unseen = (1 << len(later)) - 1
    vacant = sum(1 << b for b, a in enumerate(of_right) if a < 0)
    lefts = [a for a, b in enumerate(of_left) if b < 0]
    while lefts:
        reached = 0
        for a in lefts:
            reached |= later[a]
        reached &= unseen
        unseen &= ~reached
        if not reached:
            return []
        if reached & vacant:
            return [*layers, reached & vacant]
        layers.append(reached)
        lefts = [of_right[b] for b in _bits(reached)]
    return []


def _augmented(later: list[int], of_left: list[int], of_right: list[int], layers: list[int]) -> int:
    """Disjoint shortest augmenting paths through the layers, depth first; how many."""
    left = list(layers)
    gained = 0
    for root in [a for a, b in enumerate(of_left) if b < 0]:
        path = [root]
        taken: list[int] = []
        while path:
            depth = len(path) - 1
            choice = later[path[-1]] & left[depth]
            if not choice:
                path.pop()
                if taken:
                    taken.pop()
                continue
            bit = choice & -choice
            left[depth] ^= bit
            taken.append(bit.bit_length() - 1)
            if depth == len(layers) - 1:
                for a, b in zip(path, taken, strict=True):
                    of_left[a], of_right[b] = b, a
                gained += 1
                break
            path.append(of_right[taken[-1]])
    return gained


def _bits(number: int) -> list[int]:
    found = []
    while number:
        bit = number & -number
        found.append(bit.bit_length() - 1)
        number ^= bit
    return found
