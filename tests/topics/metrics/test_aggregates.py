"""Aggregates of values: right, the same however they are computed, and by vector instructions."""

from __future__ import annotations

import math
import statistics

import numpy as np
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from numpy.testing import assert_array_equal
from tests.oracles import metrics as plain

from spanproof.errors import UsageError
from spanproof.metrics import SimdMetricAggregator, aggregate
from spanproof.topics.metrics import tree, vectors
from spanproof.topics.metrics.aggregator import FUNCTIONS, one_by_one

pytestmark = pytest.mark.kernels

# A busy machine is no fault.

# Small enough that no sum of them overflows: what happens then is asked for by name.
NUMBERS = st.floats(-1e300, 1e300) | st.just(math.nan)
LISTS = st.lists(NUMBERS, max_size=40)
NAN = math.nan


def bits(value: float) -> str:
    """Tells −0.0 from 0.0; all NaN are one."""
    return float(value).hex()


@given(LISTS)
@example([-0.0])
@example([NAN, -0.0, 0.0])
@example([0.0, -0.0, 5.0])
@example([-3.0, -0.0, 0.0])
def test_one_series_has_what_the_definitions_say(values):
    found, scalar = aggregate(values), one_by_one(np.array(values, np.float64))
    some = plain.numbers(values)
    assert found.count.tolist() == scalar.count.tolist() == [len(some)]
    assert found.unknown.tolist() == scalar.unknown.tolist() == [len(values) - len(some)]
    assert bits(found.sum[0]) == bits(plain.tree_sum(values))
    if not some:
        assert np.isnan([found.low[0], found.high[0], found.mean[0], found.variance[0]]).all()
        return
    for of in (found, scalar):
        assert list(map(bits, (of.low[0], of.high[0]))) == list(map(bits, plain.extremes(values)))


@given(LISTS, st.integers(0, 700))
def test_sums_are_as_near_the_exact_one_as_is_said(values, repeated):
    values *= 1 + repeated // max(len(values), 1)
    exact, found = plain.exact_sum(values), aggregate(values, squares=False)
    assert abs(plain.Fraction(float(found.sum[0])) - exact) <= plain.Fraction(
        float(found.sum_error[0])
    )
    scalar = float(one_by_one(np.array(values, np.float64)).sum[0])
    size = sum(map(abs, map(plain.Fraction, plain.numbers(values))), plain.Fraction(0))
    bound = (
        abs(exact) * plain.Fraction(2) ** -52 + size * len(values) ** 2 * plain.Fraction(2) ** -104
    )
    assert abs(plain.Fraction(scalar) - exact) <= bound


@given(st.lists(st.floats(-1e6, 1e6), min_size=1, max_size=40), st.integers(1, 30))
def test_variance_is_that_of_the_definition(values, repeated):
    values *= repeated
    exact = float(plain.squares(values))
    size = max(map(abs, values))
    for found in (aggregate(values), one_by_one(np.array(values))):
        error = 1e-9 * exact + 1e-12 * size * size * len(values)
        assert found.squares[0] == pytest.approx(exact, abs=error)


def test_a_sum_is_one_tree_for_any_length(monkeypatch):
    rng = np.random.default_rng(5)
    values = rng.normal(size=5000) * 10.0 ** rng.integers(-8, 8, 5000)
    values[rng.integers(0, 5000, 40)] = NAN
    for n in (0, 1, 7, 8, 255, 256, 257, 1023, 1025, 3 * 256, 4999, 5000):
        assert bits(aggregate(values[:n]).sum[0]) == bits(plain.tree_sum(values[:n].tolist()))


@pytest.mark.parametrize("workers", [2, 3, 5])
def test_threads_change_nothing(monkeypatch, workers):
    monkeypatch.setattr(tree, "CHUNK", 512)
    rng = np.random.default_rng(workers)
    values = rng.normal(size=9000) * 10.0 ** rng.integers(-8, 8, 9000)
    values[2000:3100] = NAN
    for series in (None, rng.integers(0, 4, 9000), np.sort(rng.integers(0, 40, 9000))):
        one, many = (aggregate(values, series, workers=w) for w in (1, workers))
        for column in ("count", "unknown", "sum", "low", "high", "squares"):
            assert_array_equal(getattr(one, column), getattr(many, column))


@given(st.lists(st.tuples(st.integers(0, 5), NUMBERS), max_size=60))
def test_a_series_has_among_others_what_it_has_alone(points):
    series = np.array([number for number, _value in points], np.int64)
    values = np.array([value for _number, value in points], np.float64)
    found = aggregate(values, series, n_series=6, quantiles=[0.3])
    for number in range(6):
        alone = aggregate(values[series == number], quantiles=[0.3])
        for column in ("count", "unknown", "sum", "low", "high", "squares"):
            assert bits(getattr(found, column)[number]) == bits(getattr(alone, column)[0])
        assert bits(found.quantiles[0.3][number]) == bits(alone.quantiles[0.3][0])


@pytest.mark.parametrize(
    ("values", "total"),
    [
        ([math.inf, 1.0], math.inf),
        ([math.inf, -math.inf], NAN),
        ([1e308, 1e308, -1e308], 1e308),  # beyond the doubles on the way alone
        ([1e308, 1e308], math.inf),
        ([NAN], 0.0),
        ([], 0.0),
    ],
)
def test_what_cannot_be_a_number_is_defined(values, total):
    assert bits(aggregate(values).sum[0]) == bits(total)
    assert bits(SimdMetricAggregator().scalar_sum(values)) == bits(total)


@pytest.mark.parametrize(
    ("values", "quantile", "value"),
    [
        ([1.0, math.inf], 0.0, 1.0),  # ∞ · 0 is no number
        ([1.0, math.inf], 0.5, math.inf),
        ([-math.inf, 1.0], 0.0, -math.inf),
        ([-math.inf, math.inf], 0.5, NAN),
        ([-1.5e308, 1.5e308], 0.5, 0.0),  # their distance is beyond the doubles
    ],
)
def test_quantiles_between_what_lies_far_apart(values, quantile, value):
    assert bits(aggregate(values, quantiles=[quantile]).quantiles[quantile][0]) == bits(value)


def test_what_large_values_are_off_by_is_finite_and_so_is_their_variance():
    found = aggregate([1.5e308] * 3 + [-1.5e308] * 3)
    assert 0 < found.sum_error[0] < 1e295
    assert aggregate([1.5e308, 1.5e308]).variance[0] == 0.0


@given(st.lists(st.tuples(st.integers(0, 3), st.integers(-(2**63), 2**63 - 1)), max_size=30))
def test_integers_never_wrap(points):
    series = [number for number, _value in points]
    values = np.array([value for _number, value in points], np.int64)
    found = aggregate(values, np.array(series, np.int64), n_series=4)
    for number in range(4):
        own = [value for s, value in points if s == number]
        assert int(found.sum[number]) == sum(own)
        if own:
            assert (found.low[number], found.high[number]) == (min(own), max(own))
            assert found.mean[number] == pytest.approx(sum(own) / len(own), rel=1e-15)


@given(st.lists(st.floats(-1e9, 1e9), min_size=1, max_size=40), st.floats(0, 1))
def test_quantiles_are_numpys(values, quantile):
    found = aggregate(values, quantiles=[quantile]).quantiles[quantile][0]
    assert found == pytest.approx(np.quantile(values, quantile), abs=1e-5)
    assert aggregate(values, quantiles=[0.5]).quantiles[0.5][0] == pytest.approx(
        statistics.median(values), abs=1e-5
    )


def test_what_is_not_a_row_of_numbers_is_refused():
    for wrong in ([["a"]], ["a"], [[1.0]]):
        with pytest.raises(UsageError, match="one row of numbers"):
            aggregate(wrong)
    with pytest.raises(UsageError, match="an integer for each value"):
        aggregate([1.0, 2.0], [0])
    with pytest.raises(UsageError, match="numbered from 0 to 1"):
        aggregate([1.0, 2.0], [0, 2], n_series=2)
    with pytest.raises(UsageError, match="between 0 and 1"):
        aggregate([1.0], quantiles=[50])


# -- told of as spans


@pytest.mark.parametrize("function", FUNCTIONS)
def test_both_ways_agree_and_say_what_they_did(function):
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import SimpleSpanProcessor
    from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

    kept = InMemorySpanExporter()
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(kept))
    aggregator = SimdMetricAggregator(provider.get_tracer("test"))
    values = [0.5, 2.0, 4.0, -1.0] * 100
    result = aggregator.simd(values, function)
    assert aggregator.scalar(values, function) == pytest.approx(result, rel=1e-14)
    simd, scalar = kept.get_finished_spans()
    assert (simd.name, scalar.name) == ("simd_aggregation", "scalar_aggregation")
    for span in (simd, scalar):
        assert span.attributes["value_count"] == 400
        assert span.attributes["result"] == pytest.approx(result, rel=1e-14)
        assert span.attributes["spanproof.aggregation.function"] == function
        assert span.attributes["duration_us"] > 0
        assert span.attributes["spanproof.bytes_per_s"] > 0
    assert scalar.attributes["simd_width"] == 1
    assert simd.attributes.get("simd_width") == vectors.simd_width()


def test_an_unknown_function_is_refused():
    with pytest.raises(UsageError, match="no function 'median'"):
        SimdMetricAggregator().simd([1.0], "median")
