"""A table's histograms: added up as arrays they are what they are one by one."""

from __future__ import annotations

import json
import math

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData
from tests.support.properties import examples
from tests.support.signal_tables import EXAMPLES, read

from spanproof.errors import UsageError
from spanproof.topics.metrics import explicit, exponential
from spanproof.topics.metrics.answer import metric_report
from spanproof.topics.metrics.distributions import Histograms
from spanproof.topics.metrics.explicit import Explicit
from spanproof.topics.metrics.exponential import Exponential

pytestmark = pytest.mark.kernels

COUNTS = st.one_of(st.integers(0, 9), st.sampled_from([2**32 - 1, 2**62, 2**64 - 1]))
BOUNDS = st.sampled_from([(), (1.0,), (1.0, 2.0), (1.0, 2.0, 5.0), (2.0, 5.0), (2.0, 1.0)])
OFFSETS = st.one_of(st.integers(-20, 20), st.sampled_from([-(2**31), 2**31 - 1]))
EXTREME = st.sampled_from([None, None, -1.5, 0.25, 3.0, 1e308, math.inf, math.nan])


def told(draw, point, total):
    """Sum, least, greatest and count, the last of which may be wrong."""
    for name in ("sum", "min", "max"):
        value = draw(EXTREME)
        if value is not None:
            setattr(point, name, value)
    point.count = (total + draw(st.sampled_from([0, 0, 0, 1]))) % 2**64


@st.composite
def points(draw):
    """Histograms of both kinds, sound and unsound, and a group for each."""
    message = MetricsData()
    metrics = message.resource_metrics.add().scope_metrics.add().metrics
    plain, exponent = metrics.add().histogram, metrics.add().exponential_histogram
    for _ in range(draw(st.integers(0, 8))):
        bounds = draw(BOUNDS)
        size = len(bounds) + 1 if draw(st.integers(0, 9)) else draw(st.integers(0, 3))
        counts = draw(st.lists(COUNTS, min_size=size, max_size=size))
        point = plain.data_points.add(explicit_bounds=bounds, bucket_counts=counts)
        told(draw, point, sum(counts))
        point = exponent.data_points.add(
            scale=draw(st.sampled_from([-11, -10, -1, 0, 1, 3, 20])),
            zero_count=draw(COUNTS),
            zero_threshold=draw(st.sampled_from([0.0, 0.0, 0.5, 3.0, math.nan])),
        )
        total = point.zero_count
        for side in (point.positive, point.negative):
            side.offset = draw(OFFSETS)
            side.bucket_counts.extend(draw(st.lists(COUNTS, max_size=5)))
            total += sum(side.bucket_counts)
        told(draw, point, total)
    n = len(plain.data_points)
    return message, draw(st.lists(st.integers(0, 2), min_size=n, max_size=n))


def some(point):
    held = {name: getattr(point, name) for name in ("sum", "min", "max") if point.HasField(name)}
    return {k: v for k, v in held.items() if k == "sum" or not math.isnan(v)}


def value_of(point):
    """The histogram of an official message, or None."""
    try:
        if hasattr(point, "explicit_bounds"):
            counts = tuple(point.bucket_counts) or (point.count,)
            found = Explicit(bounds=tuple(point.explicit_bounds), counts=counts, **some(point))
        else:
            positive, negative = (
                {side.offset + i: n for i, n in enumerate(side.bucket_counts) if n}
                for side in (point.positive, point.negative)
            )
            found = Exponential(
                scale=point.scale, positive=positive, negative=negative, **some(point),
                zero_count=point.zero_count, zero_threshold=point.zero_threshold,
            )  # fmt: skip
    except UsageError:
        return None
    return found if found.count == point.count else None


@examples(2 * EXAMPLES)
@given(points())
def test_arrays_add_up_to_what_values_do(drawn):
    message, group = drawn
    table = read("metrics", message.SerializeToString())
    plain, exponent = message.resource_metrics[0].scope_metrics[0].metrics
    for batch, held in (
        ("histogram_points", plain.histogram.data_points),
        ("exponential_points", exponent.exponential_histogram.data_points),
    ):
        values = [value_of(point) for point in held]
        histograms = Histograms(table, batch)
        assert histograms.sound.tolist() == [value is not None for value in values]
        of_group = np.array(group, np.int64)
        merged = list(histograms.merged(np.arange(of_group.size), of_group, 3))
        for number, found in enumerate(merged):
            parts = [v for v, g in zip(values, group, strict=True) if v is not None and g == number]
            wanted = None
            if parts and batch == "histogram_points":
                wanted = explicit.merged(parts)
            elif parts:
                wanted = exponential.merged(parts).canonical()
            assert repr(found) == repr(wanted)  # as NaN is not itself


def histogram(counts, total):
    return {
        "startTimeUnixNano": 10**18,
        "timeUnixNano": 10**18 + 10**9,
        "count": sum(counts),
        "sum": total,
        "bucketCounts": counts,
        "explicitBounds": [1.0],
    }


def report_of(tmp_path, kind, *data):
    metrics = [{"name": "m", kind: {"aggregationTemporality": 1, "dataPoints": list(data)}}]
    path = tmp_path / "m.json"
    path.write_text(json.dumps({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}))
    return metric_report(path)


def test_as_many_measurements_are_not_yet_the_same_ones(tmp_path):
    """A histogram delivered again counts once; another one of the same time is a contradiction."""
    one, other = histogram([2, 3], 4.0), histogram([3, 2], 4.0)
    again = report_of(tmp_path, "histogram", one, one)
    assert (again.repeated, again.findings, again.metrics[0].count) == (1, (), 5)
    both = report_of(tmp_path, "histogram", one, other)
    assert both.repeated == 0
    assert [finding.code for finding in both.findings] == ["metric.two_writers"]


def test_integers_stay_integers_beside_other_metrics_doubles(tmp_path):
    """2⁶² + 1 has no double; that some other metric of the file has doubles is no matter."""
    point = {"startTimeUnixNano": 1, "timeUnixNano": 2, "asInt": str(2**62 + 1)}
    metrics = [
        {"name": "whole", "sum": {"aggregationTemporality": 1, "dataPoints": [point]}},
        {"name": "broken", "sum": {"aggregationTemporality": 1, "dataPoints": [{"asDouble": 0.5}]}},
    ]
    path = tmp_path / "m.json"
    path.write_text(json.dumps({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}))
    assert {row.name: row.total for row in metric_report(path).metrics} == {
        "whole": 2**62 + 1,
        "broken": 0.5,
    }
