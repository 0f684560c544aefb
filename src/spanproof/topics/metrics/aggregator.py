"""`SimdMetricAggregator`: one function of many values, computed and told of as a span.

Beside each vectorised function stands the same, one value after another; the first's sum is told
with its error bound. Refuses to know where the values come from.
"""

from __future__ import annotations

from collections.abc import Callable
from time import perf_counter_ns
from typing import TYPE_CHECKING, Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Float64
from spanproof.errors import UsageError
from spanproof.topics.metrics.aggregates import SMALLER, Aggregates, aggregate, overflown
from spanproof.vocabulary import aggregation as names

if TYPE_CHECKING:
    from opentelemetry.trace import Tracer

FUNCTIONS: Final[dict[str, Callable[[Aggregates], npt.NDArray[Any]]]] = {
    "sum": lambda found: found.sum,
    "min": lambda found: found.low,
    "max": lambda found: found.high,
    "mean": lambda found: found.mean,
    "variance": lambda found: found.variance,
}


class SimdMetricAggregator:
    """Aggregate values with or without vector (SIMD) instructions, and trace each aggregation.

    `tracer` is an OpenTelemetry tracer, or None to record nothing. Each span has `value_count`,
    `duration_us`, `result`, the bytes read per second, and `simd_width`. The width is the number of
    doubles per instruction, and is absent if the machine code cannot be inspected on this platform.

        >>> from spanproof.metrics import SimdMetricAggregator
        >>> SimdMetricAggregator().simd_sum([0.5, 0.25, 4])
        4.75
    """

    def __init__(self, tracer: Tracer | None = None) -> None:
        self._tracer = tracer

    def simd_sum(self, values: npt.ArrayLike) -> float:
        """Return the sum, ignoring NaN. This is the same as `simd(values, "sum")`."""
        return self.simd(values, "sum")

    def scalar_sum(self, values: npt.ArrayLike) -> float:
        """Return the sum, adding one value at a time. This is `scalar(values, "sum")`."""
        return self.scalar(values, "sum")

    def simd(self, values: npt.ArrayLike, function: str = "sum") -> float:
        """Compute "sum", "min", "max", "mean" or "variance" with vector instructions."""
        return self._told(names.SIMD_AGGREGATION, _simd, values, function)

    def scalar(self, values: npt.ArrayLike, function: str = "sum") -> float:
        """Compute the same functions as `simd`, without vector instructions.

        Sums are compensated (Neumaier 1974), and therefore almost exact.
        """
        return self._told(names.SCALAR_AGGREGATION, one_by_one, values, function)

    def _told(
        self,
        span_name: str,
        compute: Callable[[Float64, bool], Aggregates],
        values: npt.ArrayLike,
        function: str,
    ) -> float:
        if function not in FUNCTIONS:
            raise UsageError(f"there is no function {function!r}", f"{', '.join(FUNCTIONS)}")
        held = np.ascontiguousarray(values, np.float64).reshape(-1)
        squared = function == "variance"
        if self._tracer is None:
            return float(FUNCTIONS[function](compute(held, squared))[0])
        width = _width(span_name)
        compute(held[:0], squared)  # the first time, kernels are loaded: before the clock runs
        with self._tracer.start_as_current_span(span_name) as span:
            begun = perf_counter_ns()
            found = compute(held, squared)
            taken_ns = max(perf_counter_ns() - begun, 1)
            result = float(FUNCTIONS[function](found)[0])
            span.set_attributes(
                {
                    names.FUNCTION: function,
                    names.VALUE_COUNT: held.size,
                    **({} if width is None else {names.SIMD_WIDTH: width}),
                    names.DURATION_US: taken_ns / 1000,
                    names.RESULT: result,
                    names.BYTES_PER_S: held.nbytes / taken_ns * 1e9,
                }
            )
            if function == "sum" and span_name == names.SIMD_AGGREGATION:
                span.set_attribute(names.ERROR_BOUND, float(found.sum_error[0]))
        return result


def one_by_one(values: Float64, squared: bool = True) -> Aggregates:
    """What `aggregate` says of values that are one series, by scalar instructions."""
    from spanproof.kernels import metric_scalar

    count = np.zeros(1, np.int64)
    total, low, high, away = (np.zeros(1) for _ in range(4))
    ends = np.array([0, values.size], np.int64)
    with np.errstate(all="ignore"):
        metric_scalar.one_by_one(values, ends, count, total, low, high, away)
        if overflown(total, low, high).size:
            metric_scalar.one_by_one(values * SMALLER, ends, count, total, low, high, away)
            total, low, high = total / SMALLER, low / SMALLER, high / SMALLER
            away = away / SMALLER / SMALLER
    return Aggregates(
        count=count, unknown=values.size - count, sum=total, low=low, high=high,
        squares=away if squared else np.full(1, np.nan),
    )  # fmt: skip


def _simd(values: Float64, squared: bool) -> Aggregates:
    return aggregate(values, squares=squared)


def _width(span_name: str) -> int | None:
    if span_name == names.SCALAR_AGGREGATION:
        return 1
    from spanproof.topics.metrics.vectors import simd_width

    return simd_width()
