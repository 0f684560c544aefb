"""Values grouped by series: count, sum, extremes, mean, variance and quantiles of each.

Guaranteed: the result depends on each series' values and their order alone, not on threads, on how
the input was cut, or on the other series. NaN is skipped and counted apart. −0.0 is less than 0.0.
∞ − ∞ is NaN. Integers are added as integers and never wrap. Cost: O(values), quantiles a sort.
Sources: Higham 2002, Accuracy and Stability, 4.2; Chan, Golub & LeVeque 1979; Hyndman & Fan 1996.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, TypeAlias

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Float64, Int64
from spanproof.errors import UsageError
from spanproof.topics.metrics import tree

Values: TypeAlias = npt.NDArray[Any]  # float64 or int64

SMALLER: Final = 2.0**-64
_WORD: Final = 2**32 - 1
_EPSILON: Final = 2.0**-53
_LANE_DEPTH: Final = 34  # additions above a value within a block of 256
_BLOCK: Final = 256


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Aggregates:
    """The statistics of several series, as arrays with an entry for each series.

    - `count`: the number of values that are not NaN. `unknown` is the number that are.
    - `sum`: float64 for floats. For integers it is int64, or object if a sum needs more bits.
    - `low`, `high`: the minimum and the maximum.
    - `squares`: the sum of squared deviations from the mean, or NaN if it was not requested.

    For a series with no values, `count` and `sum` are 0. The other statistics are NaN, or 0 in
    integer arrays.
    """

    count: Int64  # numbers, NaN not among them
    unknown: Int64  # NaN
    sum: npt.NDArray[Any]  # float64; of integers int64, or object where one needs more bits
    low: Values
    high: Values
    squares: Float64  # squared distances from the mean, summed; NaN unless asked for
    quantiles: dict[float, Float64] = field(default_factory=dict)

    @property
    def mean(self) -> Float64:
        """`sum / count`, or NaN for a series with no values."""
        with np.errstate(all="ignore"):
            return np.where(self.count > 0, self.sum.astype(np.float64) / self.count, np.nan)

    @property
    def variance(self) -> Float64:
        """The population variance, `squares / count`."""
        with np.errstate(all="ignore"):
            return np.where(self.count > 0, self.squares / self.count, np.nan)

    @property
    def sum_error(self) -> Float64:
        """An upper bound on the rounding error of each sum. It is 0 for integers.

        The bound is (34 + log2(n / 256)) · 2⁻⁵³ · Σ|value|. If the values have both signs, n ·
        max|value| replaces Σ|value|. It is infinite or NaN if the sum is.
        """
        if self.sum.dtype != np.float64:
            return np.zeros(self.count.size)
        with np.errstate(all="ignore"):
            greatest = np.maximum(np.abs(self.low), np.abs(self.high))
            one_sign = (self.low >= 0) | (self.high <= 0)
            levels = np.ceil(np.log2(np.maximum((self.count + self.unknown) / _BLOCK, 1.0)))
            depth = np.minimum(self.count, _LANE_DEPTH + levels) * _EPSILON
            # Σ|value| itself is only known as rounded, hence the second order.
            share = depth / (1 - 2 * depth)
            error = np.where(one_sign, share * np.abs(self.sum), share * self.count * greatest)
            return np.where(self.count > 0, error, 0.0)


def aggregate(
    values: npt.ArrayLike,
    series: npt.ArrayLike | None = None,
    *,
    n_series: int | None = None,
    squares: bool = True,
    quantiles: Sequence[float] = (),
    workers: int = 1,
) -> Aggregates:
    """Compute the count, sum, minimum, maximum, variance and quantiles of each series.

    - `series`: the series number of each value, starting at 0. By default there is one series.
    - `squares`: with False, the variance is not computed, which saves one pass over the values.
    - `quantiles`: the quantiles to compute, by linear interpolation between order statistics
      (Hyndman & Fan's type 7, which is NumPy's default).
    - `workers`: the number of threads. It does not affect the result.

    For example:

        >>> from spanproof.topics.metrics import aggregate
        >>> found = aggregate([1.0, 2.0, 4.0, float("nan")], series=[0, 0, 1, 1])
        >>> found.sum.tolist(), found.unknown.tolist()
        ([3.0, 4.0], [0, 1])
    """
    held = _held(values)
    if any(not 0 <= q <= 1 for q in quantiles):
        raise UsageError("a quantile is between 0 and 1", "0.5 is the median")
    if series is None:
        bounds = np.array([0, held.size], np.int64)
    else:
        held, bounds = _together(held, np.asarray(series), n_series)
    if held.dtype == np.int64:
        found = _of_integers(held, bounds, squares=squares)
    else:
        found = _of_doubles(held, bounds, squares=squares, workers=workers)
    ranked = _quantiles(held, bounds, found.count, quantiles)
    return replace(found, quantiles=ranked)


def _held(values: npt.ArrayLike) -> Values:
    held = np.asarray(values)
    if held.ndim != 1 or held.dtype.kind not in "iuf":
        raise UsageError(f"values are one row of numbers, not {held.ndim} of {held.dtype}")
    if held.dtype == np.uint64 and held.size and held.max() > 2**63 - 1:
        raise UsageError("an unsigned integer above 2⁶³ − 1", "give them as float64")
    kind = np.float64 if held.dtype.kind == "f" else np.int64
    return np.ascontiguousarray(held, kind)


def _together(values: Values, series: npt.NDArray[Any], n: int | None) -> tuple[Values, Int64]:
    from spanproof.kernels.metric_series import together

    if series.shape != values.shape or series.dtype.kind not in "iu":
        raise UsageError("`series` has an integer for each value")
    if n is None:
        n = int(series.max()) + 1 if series.size else 0
    if n > 2**31 - 1 or (series.size and (series.min() < 0 or series.max() >= n)):
        raise UsageError(f"a series is numbered from 0 to {min(n, 2**31 - 1) - 1}")
    bounds, grouped = np.zeros(n + 1, np.int64), np.empty(values.size, np.int64)
    together(np.ascontiguousarray(series, np.int32), values.view(np.int64), bounds, grouped)
    return grouped.view(values.dtype), bounds


def _of_doubles(values: Float64, bounds: Int64, *, squares: bool, workers: int) -> Aggregates:
    count, total, low, high, away = tree.folded(values, bounds, squared=squares, workers=workers)
    for k in overflown(total, low, high):
        part = values[bounds[k] : bounds[k + 1]] * SMALLER
        ends = np.array([0, part.size], np.int64)
        found = tree.folded(part, ends, squared=squares, workers=workers)
        with np.errstate(over="ignore"):
            total[k], away[k] = found[1][0] / SMALLER, found[4][0] / SMALLER / SMALLER
    return Aggregates(
        count=count,
        unknown=np.diff(bounds) - count,
        sum=total,
        low=low,
        high=high,
        squares=away if squares else np.full(count.size, np.nan),
    )


def overflown(total: Float64, low: Float64, high: Float64) -> Int64:
    """Series of finite values whose sum went beyond the doubles: on the way, or in the end.

    Only the end counts, so they are added again, `SMALLER` times each.
    """
    return np.flatnonzero(~np.isfinite(total) & np.isfinite(low) & np.isfinite(high))


def _of_integers(values: Int64, bounds: Int64, *, squares: bool) -> Aggregates:
    """Sums in two words of 32 bits each, whose own sums cannot overflow."""
    count = np.diff(bounds)
    some = np.flatnonzero(count)
    begins = bounds[some]
    upper, lower, low, high = (np.zeros(count.size, np.int64) for _ in range(4))
    if some.size:
        upper[some] = np.add.reduceat(values >> 32, begins)
        lower[some] = np.add.reduceat(values & _WORD, begins)
        low[some] = np.minimum.reduceat(values, begins)
        high[some] = np.maximum.reduceat(values, begins)
    upper += lower >> 32
    lower &= _WORD
    if upper.size and (upper.min() < -(2**31) or upper.max() >= 2**31):
        total: npt.NDArray[Any] = (upper.astype(object) << 32) + lower
    else:
        total = (upper << 32) + lower
    away = np.full(count.size, np.nan)
    if squares:
        away = tree.folded(values.astype(np.float64), bounds, squared=True)[4]
    return Aggregates(
        count=count,
        unknown=np.zeros(count.size, np.int64),
        sum=total,
        low=low,
        high=high,
        squares=away,
    )


def _quantiles(
    values: Values, bounds: Int64, count: Int64, wanted: Sequence[float]
) -> dict[float, Float64]:
    if not wanted:
        return {}
    ranked = values.astype(np.float64)
    for begin, end in zip(bounds[:-1].tolist(), bounds[1:].tolist(), strict=True):
        ranked[begin:end].sort()  # NaN last
    found = {}
    some = np.flatnonzero(count)
    for quantile in wanted:
        place = (count[some] - 1) * quantile
        below = np.floor(place).astype(np.int64)
        above = np.minimum(below + 1, count[some] - 1)
        a, b = ranked[bounds[some] + below], ranked[bounds[some] + above]
        with np.errstate(all="ignore"):
            share = place - below
            # Weighed apart, since b − a may be beyond the doubles; ∞ at no distance weighs nothing.
            apart = np.where(np.isfinite(b - a), a + (b - a) * share, a * (1 - share) + b * share)
            between = np.where((a == b) | (share == 0), a, apart)
        found[quantile] = np.full(count.size, np.nan)
        found[quantile][some] = between + 0.0  # whichever zero: 0.0
    return found
