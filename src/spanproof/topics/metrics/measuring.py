"""Numbers of each group of points: totals, growth, extremes, and the course over time.

Points are brought into an order of their values before they are added, so that a sum does not
depend on which series came first.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Float64, Int64, Mask
from spanproof.topics.metrics.aggregates import Aggregates, aggregate
from spanproof.topics.metrics.streams import Stream
from spanproof.topics.metrics.temporality import DELTA, to_delta
from spanproof.vocabulary.metrics import Data


class Growth(NamedTuple):
    """What was counted in each stretch between two points."""

    value: npt.NDArray[Any]
    seconds: Float64
    known: Mask


def in_order(
    values: npt.NDArray[Any], group: Int64, n: int, quantiles: Sequence[float] = ()
) -> Aggregates:
    """Aggregates of each group, whatever order the points have."""
    order = np.lexsort((values, group))
    return aggregate(values[order], group[order], n_series=n, quantiles=quantiles)


def totals(stream: Stream, group: Int64, n: int) -> npt.NDArray[Any]:
    """What each group counted, from the first start on; or where its up-down counters stand."""
    points = stream.points
    if stream.temporality == DELTA:
        counted = np.ones(points.value.size, np.bool_)
    elif stream.monotonic:
        counted = points.last
    else:
        counted = np.append(points.first[1:], [True] * (points.first.size > 0))
    return in_order(points.value[counted], group[counted], n).sum


def growth(stream: Stream) -> Growth | None:
    """What a monotonic stream counted between its points; None where nothing only grows.

    The first point of a series counts from its start; where others follow, they say more of what
    it does now, and it is left out.
    """
    points = stream.points
    if not stream.monotonic or stream.data == Data.GAUGE:
        return None
    if stream.temporality == DELTA:
        start, value, known = points.start, points.value, points.start > 0
    else:
        start, value, known = to_delta(points)
        alone = points.first & np.append(points.first[1:], [True] * (points.first.size > 0))
        known = known & (~points.first | alone)
    seconds = (points.time - start) / 1e9
    return Growth(value, seconds, known & (seconds > 0))


def rates(stream: Stream, group: Int64, n: int) -> Float64:
    """Growth a second: of each series over the time it was seen, then added up. NaN: unknown."""
    found = growth(stream)
    if found is None or not stream.points.first.any():
        return np.full(n, np.nan)
    begins = np.flatnonzero(stream.points.first)
    grown = np.add.reduceat(np.where(found.known, found.value, 0).astype(np.float64), begins)
    seconds = np.add.reduceat(np.where(found.known, found.seconds, 0.0), begins)
    told = seconds > 0
    with np.errstate(over="ignore"):  # ∞ is what it is then
        each = grown[told] / seconds[told]
    rate = in_order(each, group[begins[told]], n)
    return np.where(rate.count > 0, rate.sum, np.nan)


class Period(NamedTuple):
    """The time that a table's points speak of, in equal steps."""

    begin_ns: int
    end_ns: int
    steps: int


def period(every: Sequence[Stream], steps_max: int) -> Period:
    """From the first point to the last; of deltas, from where the first began to count.

    That is at most a mean distance of points earlier: some count from a start long ago. As many
    steps as there are distances, if that is not too many.
    """
    times = [np.unique(stream.points.time) for stream in every]
    moments = np.unique(np.concatenate([np.zeros(0, np.int64), *times]))
    moments = moments[moments > 0]  # 0: not told
    if not moments.size:
        return Period(0, 0, 0)
    begin, end = int(moments[0]), int(moments[-1])
    starts = [
        stream.points.start[stream.points.start > 0]
        for stream in every
        if stream.temporality == DELTA
    ]
    first = min((int(held.min()) for held in starts if held.size), default=begin)
    if first < begin and moments.size > 1:
        first = max(first, begin - (end - begin) // (moments.size - 1))
    steps = moments.size - 1 + (first < begin)
    return Period(min(first, begin), end, min(steps, steps_max))


def courses(stream: Stream, group: Int64, n: int, over: Period) -> Float64:
    """float64[n, steps]: the mean value in each step of a period, or what was counted in it.

    What was counted between two points is spread evenly over the time between them. NaN where
    nothing is known.
    """
    points, found = stream.points, growth(stream)
    until = (points.time - over.begin_ns).astype(np.float64)
    length, steps = float(over.end_ns - over.begin_ns), over.steps
    if not steps:
        return np.full((n, 0), np.nan)
    if found is None:
        timed = points.time > 0
        step = np.maximum(np.ceil(until[timed] / length * steps).astype(np.int64) - 1, 0)
        values = points.value[timed].astype(np.float64)
        cells = in_order(values, group[timed] * steps + step, n * steps)
        return cells.mean.reshape(n, steps)
    return spread(found, points.time, group, n, over)


def spread(counts: Growth, time: Int64, group: Int64, n: int, over: Period) -> Float64:
    """float64[n, steps]: how much of the stretches that end at these times falls into each step."""
    until = (time - over.begin_ns).astype(np.float64)
    length, steps = float(over.end_ns - over.begin_ns), over.steps
    # In an order of their own, since what is added in another one rounds otherwise.
    order = np.lexsort((counts.value, counts.seconds, time, group))
    order = order[counts.known[order]]
    value, taken = counts.value[order].astype(np.float64), counts.seconds[order] * 1e9
    since, of = until[order] - taken, group[order]
    course = np.full((n, steps), np.nan)
    before = _share(0.0, since, taken)
    for i in range(steps):
        after = _share(length * (i + 1) / steps, since, taken)
        part = after - before
        there = np.flatnonzero(part > 0)
        counted = np.bincount(of[there], value[there] * part[there], n)
        known = np.bincount(of[there], minlength=n) > 0
        course[known, i] = counted[known]
        before = after
    return course


def _share(moment: float, since: Float64, taken: Float64) -> Float64:
    """The part of each stretch that is over at a moment; less than a billionth is rounding."""
    return np.asarray(np.round(np.clip((moment - since) / taken, 0.0, 1.0), 9), np.float64)
