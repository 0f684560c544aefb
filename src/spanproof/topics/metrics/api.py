"""What programs import as `spanproof.metrics`."""

from spanproof.topics.metrics.aggregates import Aggregates, aggregate
from spanproof.topics.metrics.aggregator import SimdMetricAggregator
from spanproof.topics.metrics.explicit import Explicit
from spanproof.topics.metrics.exponential import Exponential
from spanproof.topics.metrics.temporality import timeline, to_cumulative, to_delta

__all__ = [
    "Aggregates",
    "Explicit",
    "Exponential",
    "SimdMetricAggregator",
    "aggregate",
    "timeline",
    "to_cumulative",
    "to_delta",
]
