"""Aggregate metrics into totals, rates and quantiles."""

from spanproof.topics.metrics.aggregates import Aggregates, aggregate
from spanproof.topics.metrics.aggregator import SimdMetricAggregator

__all__ = ["Aggregates", "SimdMetricAggregator", "aggregate"]
