"""Groups of series in equal steps of time, for a chart: levels, rates, means and quantiles.

A point belongs to the step in which it was taken, and a step includes its end. Only a rate is
spread over the time since the point before. In each result, NaN is unknown.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Float64, Int64, Mask
from spanproof.table import views
from spanproof.table.metrics import Metrics
from spanproof.table.series import numbered, senders_of
from spanproof.topics.metrics import explicit
from spanproof.topics.metrics.distributions import Histogram, Histograms
from spanproof.topics.metrics.explicit import Explicit
from spanproof.topics.metrics.exponential import Exponential
from spanproof.topics.metrics.measuring import Growth, Period, in_order, spread
from spanproof.topics.metrics.streams import Stream
from spanproof.topics.metrics.temporality import DELTA, to_delta
from spanproof.vocabulary.metrics import Data

_SECOND_NS: Final = 10**9


def choose_period(
    streams: Sequence[tuple[Stream, Mask]], since: int, until: int, steps_max: int
) -> Period:
    """The part of a period that has chosen points, in steps long enough for a point of each series.

    It begins where its first point began to count, but at most one usual interval earlier.
    """
    times, starts, usual = [np.zeros(0, np.int64)], [np.zeros(0, np.int64)], 0
    for stream, is_chosen in streams:
        points = stream.points
        inside = is_chosen & (points.time >= max(since, 1)) & (points.time < until)
        times.append(points.time[inside])
        starts.append(points.start[inside & (points.start > 0) & is_counting(stream)])
        interval = _find_interval(stream, inside) or _find_interval(stream, points.time > 0)
        usual = max(usual, interval)
    time, start = np.concatenate(times), np.concatenate(starts)
    if not time.size:
        return Period(0, 0, 0)
    first, end = int(time.min()), int(time.max())
    begin = int(start.min(initial=first)) if start.size else first - usual
    begin = max(begin, first - usual if usual else 0, since, 0)
    begin = begin if begin < end else end - _SECOND_NS
    return Period(begin, end, max(min((end - begin) // usual, steps_max), 1) if usual else 1)


def _find_interval(stream: Stream, is_chosen: Mask) -> int:
    """The nanoseconds between exports that nine in ten chosen points keep to, or 0 if unknown."""
    points = stream.points
    if stream.temporality == DELTA:  # a series that counted nothing may send no point
        lengths = (points.time - points.start)[is_chosen & (points.start > 0)]
    else:
        lengths = np.diff(points.time, prepend=0)[is_chosen & ~points.first]
    lengths = lengths[lengths > 0]
    return int(np.quantile(lengths, 0.9, method="lower")) if lengths.size else 0


def is_counting(stream: Stream) -> bool:
    """Whether it has a rate. Histograms and summaries count their values."""
    return stream.monotonic and stream.data != Data.GAUGE


class Steps:
    """`group` has a number below `n` for each point of the stream, or −1 to leave it out.

    `unplaced` marks the first points of cumulative series that counted something at an unknown
    time before them, which no step shows. Overlapping and conflicting points are left out too.
    """

    def __init__(
        self, metrics: Metrics, stream: Stream, group: Int64, n: int, over: Period
    ) -> None:
        self._stream, self._group, self._n, self._over = stream, group, n, over
        self._metrics, points = metrics, stream.points
        self._interval_ns = _find_interval(stream, points.time > 0)
        share = (points.time - over.begin_ns) / (over.end_ns - over.begin_ns)
        self._step = np.maximum(np.ceil(np.round(share * over.steps, 9)) - 1, 0).astype(np.int64)
        self._is_inside = (group >= 0) & (share >= 0) & (points.time <= over.end_ns)
        self._begins = points.first | points.reset | points.fall | points.overlap
        if stream.temporality == DELTA:
            self._begins = np.ones_like(points.first)
        self._growth = self._measure_growth()
        self._is_counted = self._is_inside & self._growth.known & (share > 0)
        self.unplaced: Mask = self._is_inside & ~self._growth.known & (points.value != 0)
        self.unplaced &= is_counting(stream) & ~points.overlap & ~points.conflict

    def measure_means(self) -> Float64:
        """float64[n, steps], as all results are: the mean of the points."""
        return self._average(self._group, self._n)

    def measure_sums(self) -> Float64:
        """The sum of each series' mean; of deltas, the sum of the points."""
        points = self._stream.points
        if self._stream.temporality == DELTA:
            chosen = self._is_inside & ~points.overlap & ~points.conflict
            return self._add(points.value.astype(np.float64), chosen)
        series, groups = self._number_series()
        return self._add_rows(self._average(series, groups.size), groups)

    def measure_rates(self) -> Float64:
        """Growth a second.

        Senders export at different moments, so the first and last steps lack a part of most
        series. There, each series is divided by the time that is known of it, not by the step.
        """
        growth, points, over = self._growth, self._stream.points, self._over
        growth = growth._replace(known=growth.known & (self._group >= 0))
        step_ns = (over.end_ns - over.begin_ns) / over.steps
        rates = spread(growth, points.time, self._group, self._n, over) / (step_ns / _SECOND_NS)
        series, groups = self._number_series()
        firsts = points.first & (self._group >= 0)
        since = np.where(growth.known[firsts], over.begin_ns, points.time[firsts])
        until = points.time[np.roll(points.first, -1) & (self._group >= 0)]
        until = np.where(over.end_ns - until > self._interval_ns, over.end_ns, until)  # it ended
        for step in {0, over.steps - 1}:
            begin, end = (over.begin_ns + round(at * step_ns) for at in (step, step + 1))
            counted = spread(growth, points.time, series, groups.size, Period(begin, end, 1))
            seconds = (np.minimum(until, end) - np.maximum(since, begin)) / _SECOND_NS
            rates[:, step] = self._add_rows(counted / seconds[:, None], groups)[:, 0]
        return rates

    def measure_recorded_means(self) -> Float64:
        """The mean of the values that histograms or summaries got in each step."""
        column = getattr(self._metrics, self._stream.batch)["sum"]
        sums = views.values(column, null=np.nan)[self._stream.ordered]
        counts = self._growth.value.astype(np.float64)
        chosen = self._is_counted & (counts > 0)
        before = np.where(
            self._begins | (np.roll(self._stream.points.value, 1) == 0), 0, np.roll(sums, 1)
        )
        return self._add(sums - before, chosen) / self._add(counts, chosen)

    def measure_quantiles(self, quantiles: Sequence[float]) -> Float64:
        """float64[quantiles, n, steps], of the values that histograms got in each step."""
        histograms, rows = Histograms(self._metrics, self._stream.batch), self._stream.ordered
        is_sound = histograms.sound[rows]
        chosen = self._is_counted & is_sound & (self._begins | np.roll(is_sound, 1))
        at = np.flatnonzero(chosen & (self._growth.value > 0))
        cells, places = np.unique(self._list_cells(self._group)[at], return_inverse=True)
        follows = ~self._begins[at]
        totals = histograms.merged(rows[at], places, cells.size)
        earlier = histograms.merged(rows[at[follows] - 1], places[follows], cells.size)
        values = np.full((len(quantiles), self._n * self._over.steps), np.nan)
        for cell, total, before in zip(cells.tolist(), totals, earlier, strict=True):
            if own := _subtract(total, before):
                estimates = map(own.quantile, quantiles)
                values[:, cell] = [np.nan if one is None else one.value for one in estimates]
        return values.reshape(len(quantiles), self._n, self._over.steps)

    def _measure_growth(self) -> Growth:
        points = self._stream.points
        if self._stream.temporality == DELTA:
            before = np.where(points.first, 0, np.roll(points.time, 1))
            start, value = np.where(points.start > 0, points.start, before), points.value
            is_known = start > 0
        else:
            start, value, is_known = to_delta(points)
            start = np.where(points.first, self._find_last_absence(), start)
            is_known &= ~points.first | (start >= self._over.begin_ns)
            # Some SDKs start a series with its first value, a moment before they export it.
            earlier = np.maximum(points.time - self._interval_ns, self._over.begin_ns)
            is_new = points.first & (start < points.time)
            start = np.where(is_new, np.minimum(start, earlier), start)
        is_known &= (points.time > start) & ~points.overlap & ~points.conflict
        return Growth(value, (points.time - start) / _SECOND_NS, is_known)

    def _find_last_absence(self) -> Int64:
        """For a series' first point: its sender's previous export, or else the point's start.

        Some SDKs give every series the start of the process. The points of one export may have
        different times, so an earlier export lies at least half an interval back.
        """
        points = self._stream.points
        if not self._interval_ns:
            return points.start
        senders = senders_of(self._metrics, self._stream.batch)[self._stream.ordered]
        runs, times = numbered(senders, points.start).astype(np.int64), np.unique(points.time)
        exports = np.unique(runs * times.size + np.searchsorted(times, points.time))
        limits = np.searchsorted(times, points.time - self._interval_ns // 2)
        at = np.searchsorted(exports, runs * times.size + limits) - 1
        has_earlier = (at >= 0) & (exports[at] // times.size == runs)
        return np.where(has_earlier, times[exports[at] % times.size], points.start)

    def _number_series(self) -> tuple[Int64, Int64]:
        """For each point a number of its series, counting only those in a group; their groups."""
        firsts = self._stream.points.first & (self._group >= 0)
        return np.cumsum(firsts) - 1, self._group[firsts]

    def _list_cells(self, group: Int64) -> Int64:
        return group * self._over.steps + self._step

    def _average(self, group: Int64, n: int) -> Float64:
        values = self._stream.points.value[self._is_inside].astype(np.float64)
        cells = self._list_cells(group)[self._is_inside]
        return in_order(values, cells, n * self._over.steps).mean.reshape(n, self._over.steps)

    def _add(self, values: Float64, chosen: Mask) -> Float64:
        cells = self._list_cells(self._group)[chosen]
        sums = in_order(values[chosen], cells, self._n * self._over.steps)
        return np.where(sums.count > 0, sums.sum, np.nan).reshape(self._n, self._over.steps)

    def _add_rows(self, by_series: Float64, groups: Int64) -> Float64:
        sums, counts = (np.zeros((self._n, by_series.shape[1])) for _ in range(2))
        np.add.at(sums, groups, np.where(np.isnan(by_series), 0, by_series))
        np.add.at(counts, groups, ~np.isnan(by_series))
        return np.where(counts > 0, sums, np.nan)


def _subtract(total: Histogram | None, before: Histogram | None) -> Histogram | None:
    """The buckets that were filled since; None if one has shrunk. The extremes remain bounds."""
    if isinstance(total, Explicit) and isinstance(before, Explicit):
        both = explicit.merged([total, before])
        old = explicit.merged([before, replace(total, counts=(0,) * len(total.counts))])
        counts = tuple(n - 2 * m for n, m in zip(both.counts, old.counts, strict=True))
        return replace(total, bounds=both.bounds, counts=counts) if min(counts) >= 0 else None
    if isinstance(total, Exponential) and isinstance(before, Exponential):
        total, before = total.coarser(before.scale), before.coarser(total.scale)
        positive, negative = (
            {index: new.get(index, 0) - old.get(index, 0) for index in {*new, *old}}
            for new, old in ((total.positive, before.positive), (total.negative, before.negative))
        )
        n_zeros = total.zero_count - before.zero_count
        if min([n_zeros, *positive.values(), *negative.values()]) < 0:
            return None
        return replace(total, positive=positive, negative=negative, zero_count=n_zeros)
    return total
