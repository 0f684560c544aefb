"""What consecutive points of a series say together: which add up, and which contradict each other.

A delta point counts what came after its start up to its time; a cumulative one everything since its
start. Points are put in order of time first, and one delivered twice is one, so that nothing
depends on who brought them when. Source: OpenTelemetry, Metrics Data Model, Temporality, Resets
and Gaps, Overlap. Refuses to know what the values are: a number, or a histogram's count.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64, Mask, mark_changes
from spanproof.errors import UsageError

DELTA: Final = 1
CUMULATIVE: Final = 2


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Timeline:
    """Points of many series in order of series, time and start; each array has a row a point.

    The masks say something of a point and the one before it in its series.
    """

    order: Int64  # the points' rows as they were given, those delivered twice once
    series: Int64
    start: Int64  # 0: not told
    time: Int64
    value: npt.NDArray[Any]
    repeated: Int64  # rows left out, since an equal point is in `order`
    first: Mask  # of its series
    overlap: Mask  # begins before the last one ended; of cumulative ones, and it counts less
    conflict: Mask  # the same stretch told twice, with different values
    reset: Mask  # counts from a new start on
    fall: Mask  # cumulative, and less than before, though the start is the same
    gap: Mask  # delta, and nobody counted since the last one ended
    last: Mask  # of its sequence: no later point counts from the same start


def timeline(
    series: npt.ArrayLike,
    start: npt.ArrayLike,
    time: npt.ArrayLike,
    value: npt.ArrayLike,
    content: npt.ArrayLike | None = None,
    *,
    temporality: int = CUMULATIVE,
    monotonic: bool = True,
) -> Timeline:
    """Sort metric points by series and time, and mark resets, gaps, overlaps and conflicts.

    `series`, `start`, `time` and `value` have an entry for each point. For points that have data
    besides their value, as histograms do, `content` gives equal numbers to points with equal data.
    Gauges have no temporality (0), so only conflicts are marked for them. O(n log n).
    """
    values = np.asarray(value)
    content = np.zeros(values.shape, np.int64) if content is None else content
    columns = [np.asarray(column, np.int64) for column in (series, start, time, content)]
    if any(column.shape != values.shape or column.ndim != 1 for column in columns):
        raise UsageError("each column has a row for each point")
    bits = np.ascontiguousarray(values).view(np.int64)
    order = np.lexsort((columns[3], bits, columns[1], columns[2], columns[0]))
    same = _equal(order, *columns, bits)
    repeated, order = order[same], order[~same]
    s, begin, end = (column[order] for column in columns[:3])
    held = values[order]
    first = mark_changes(s)

    def after(condition: Mask) -> Mask:
        """The condition on a point and its predecessor, as a mask of all points."""
        return np.concatenate([first[:1] & False, condition & ~first[1:]])

    told = (begin[1:] > 0) & (begin[:-1] > 0)
    together = end[1:] == end[:-1]
    twice = begin[1:] == begin[:-1]
    if temporality != DELTA:  # one moment has one value, since whenever it counts
        twice |= (begin[1:] < end[:-1]) & (held[1:] != held[:-1])
    conflict = after(together & twice)
    none = np.zeros(order.size, np.bool_)
    overlap = reset = fall = gap = none
    if temporality == DELTA:
        overlap = after((begin[1:] > 0) & (begin[1:] < end[:-1])) & ~conflict
        gap = after((begin[1:] > 0) & (begin[1:] > end[:-1]))
    elif temporality == CUMULATIVE:
        reset = after(told & (begin[1:] >= end[:-1]))
        if monotonic:
            with np.errstate(invalid="ignore"):
                less = held[1:] < held[:-1]
            moved = begin[1:] != begin[:-1]
            # A start that wobbles is how some read a clock; only together with a fall it is another
            # writer's. Without a start, a fall is all that tells of a reset.
            overlap = after(told & less & moved & (begin[1:] < end[:-1])) & ~conflict
            fall = after(told & less & ~moved & ~together)
            reset = reset | after(less & ~told & ~together)
    last = np.ones(order.size, np.bool_)
    last[:-1] = first[1:] | reset[1:] | fall[1:] | overlap[1:]
    return Timeline(
        order=order,
        series=s,
        start=begin,
        time=end,
        value=held,
        repeated=repeated,
        first=first,
        overlap=overlap,
        conflict=conflict,
        reset=reset,
        fall=fall,
        gap=gap,
        last=last,
    )


def _equal(order: Int64, *columns: npt.NDArray[Any]) -> Mask:
    """Which rows are equal to their predecessor in every column."""
    same = np.zeros(order.size, np.bool_)
    same[1:] = True
    for column in columns:
        same[1:] &= column[order[1:]] == column[order[:-1]]
    return same


def _roomy(values: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """A copy in which no difference of two values wraps: beyond 64 bits, Python's integers."""
    whole = values.dtype.kind == "i" and values.size
    if whole and max(int(values.max()), -int(values.min())) * 2 >= 2**63:
        return values.astype(object)
    return values.copy()


def to_delta(points: Timeline) -> tuple[Int64, npt.NDArray[Any], Mask]:
    """Convert cumulative points to deltas, and return the arrays `(start, value, known)`.

    Each delta is the change since the previous point. The first point of a sequence counts from its
    start time, and `known` is False if it has no start time.
    """
    value, start = _roomy(points.value), points.start.copy()
    begins = points.first | points.reset | points.fall | points.overlap
    on = np.flatnonzero(~begins)
    with np.errstate(invalid="ignore", over="ignore"):  # ∞ − ∞ is NaN
        value[on] -= _roomy(points.value)[on - 1]
    start[on] = points.time[on - 1]
    # After a fall with the same start, counting began again at some moment since the last point.
    again = np.flatnonzero(points.fall | (points.reset & (points.start == 0)))
    start[again] = points.time[again - 1]
    return start, value, start > 0
