"""The names under which an aggregation is recorded: its spans and their attributes."""

from __future__ import annotations

from typing import Final

AGGREGATION: Final = "metric_aggregation"  # of one metric: both ways, below it
SIMD_AGGREGATION: Final = "simd_aggregation"
SCALAR_AGGREGATION: Final = "scalar_aggregation"

VALUE_COUNT: Final = "value_count"
SIMD_WIDTH: Final = "simd_width"
DURATION_US: Final = "duration_us"
RESULT: Final = "result"
METRIC: Final = "spanproof.metric"
FUNCTION: Final = "spanproof.aggregation.function"
ERROR_BOUND: Final = "spanproof.aggregation.error_bound"
BYTES_PER_S: Final = "spanproof.bytes_per_s"

MEANINGS: Final = {  # attribute: (type, what it says, example)
    METRIC: ("string", "the name of the metric", "queue.length"),
    FUNCTION: ("string", "sum, min, max, mean or variance", "sum"),
    VALUE_COUNT: ("int", "the number of values, including NaNs", "1000000"),
    SIMD_WIDTH: (
        "int",
        "the number of doubles that one instruction processes; absent if unknown",
        "4",
    ),
    DURATION_US: ("double", "time of the computation alone, in microseconds", "412.5"),
    RESULT: ("double", "the result", "500091.1"),
    ERROR_BOUND: ("double", "the largest possible error of a vectorised sum", "2.5e-09"),
    BYTES_PER_S: ("double", "bytes read per second", "1.6e+10"),
}
