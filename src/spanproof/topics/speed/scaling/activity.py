"""What went on at once within runs: how many spans were at work, over time.

A run is a span with all that is below it. A span is at work while it runs and none of its children
does: whether it computes or waits for something outside, the trace does not tell. Source:
Kumar 1988, Measuring parallelism in computation-intensive programs (the parallelism profile).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Float64, Int32, Mask, Nanoseconds
from spanproof.calls.trees import Calls


def owners(above: Int32, heads: Mask) -> Int32:
    """int32[n]: the nearest head above each row, itself included; −1 where there is none.

    O(n log depth). `above` has no circles.
    """
    n = above.size
    up = np.append(np.where(heads, np.arange(n), np.where(above < 0, n, above)), n)
    while (further := up[up]).tobytes() != up.tobytes():
        up = further
    return np.where(up[:n] == n, -1, up[:n]).astype(np.int32)


def outermost(above: Int32, heads: Mask) -> Mask:
    """bool[n]: the heads that no other one is above."""
    up = np.where(above < 0, 0, above)
    return heads & ((above < 0) | (owners(above, heads)[up] < 0))


@dataclass(frozen=True, slots=True)
class Activity:
    """Stretches of time in which nothing began or ended, run by run.

    bounds  int64[runs+1]  where each run's stretches begin
    begin   int64[s]       nanoseconds after the run's start
    length  int64[s]
    level   int32[s]       spans at work
    """

    bounds: Int32
    begin: Nanoseconds
    length: Nanoseconds
    level: Int32

    def profile(self, run: int, parts: int) -> Float64:
        """The mean number at work in each of so many equal parts of a run."""
        part = slice(int(self.bounds[run]), int(self.bounds[run + 1]))
        begin, length, level = self.begin[part], self.length[part], self.level[part]
        end = float(begin[-1] + length[-1]) if begin.size else 0.0
        if not end:
            return np.zeros(parts)
        work = np.append(0.0, np.cumsum(length * level.astype(np.float64)))
        edges = np.linspace(0.0, end, parts + 1)
        return np.diff(np.interp(edges, np.append(begin, end), work)) * parts / end

    def total(self, of: npt.NDArray[Any]) -> npt.NDArray[Any]:
        """float64[runs]: a figure of each stretch, weighted by its length and added up."""
        run = np.repeat(np.arange(self.bounds.size - 1), np.diff(self.bounds))
        return np.bincount(run, of * self.length, self.bounds.size - 1)


def activity(calls: Calls, heads: Int32) -> Activity:
    """The activity of the runs that these rows head, none of them within another. O(n log n)."""
    from spanproof.kernels.at_work import levels

    n = calls.above.size
    mask = np.zeros(n, np.bool_)
    mask[heads] = True
    owner = owners(calls.above, mask)
    number = np.full(n + 1, -1, np.int32)
    number[heads] = np.arange(heads.size)
    group = number[owner]
    rows = np.flatnonzero((group >= 0) & calls.usable).astype(np.int32)
    head = heads[group[rows]]
    low = np.clip(calls.start[rows], calls.start[head], calls.end[head]) - calls.start[head]
    high = np.clip(calls.end[rows], calls.start[head], calls.end[head]) - calls.start[head]
    event, when = np.concatenate([rows, ~rows]), np.concatenate([low, high])
    run = np.concatenate([group[rows], group[rows]])
    by = np.lexsort((when, run))
    event, when, run = np.ascontiguousarray(event[by]), when[by], run[by]
    level, scratch = np.zeros(event.size, np.int32), np.zeros((2, n), np.int32)
    levels(event, calls.above, group, scratch[0], scratch[1], level)
    length = np.append(np.diff(when), 0) if when.size else when
    length[np.flatnonzero(np.diff(run))] = 0  # to the next run
    bounds = np.searchsorted(run, np.arange(heads.size + 1))
    return Activity(bounds.astype(np.int32), when, length, level)
