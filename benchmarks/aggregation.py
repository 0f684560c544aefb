"""Aggregates of many values, beside the memory's bandwidth, a Python loop, DuckDB and Polars.

The bandwidth is what a compiled loop reaches that only reads: it folds the words into one by
exclusive or, which the compiler may vectorise. Sum, least and greatest come out of one pass; NumPy
takes one for each. DuckDB and Polars use every core, the grouping here a single one; wall time.
"""

from __future__ import annotations

import time
from collections.abc import Callable

import numba
import numpy as np
from measuring import Ratio, cpu, row

from spanproof.metrics import aggregate
from spanproof.topics.metrics.vectors import simd_width

VALUES = 100_000_000
LOOPED = 1_000_000
POINTS = 10_000_000
SERIES = 100_000
HISTOGRAMS = 20_000
BUCKETS = 60


@numba.njit
def _read(words):
    folded = 0
    for i in range(words.size):
        folded ^= words[i]
    return folded


def _looped(values: list[float]) -> tuple[float, float, float]:
    total, low, high = 0.0, values[0], values[0]
    for value in values:
        total += value
        if value < low:  # noqa: PLR1730 - a call would be slower
            low = value
        if value > high:  # noqa: PLR1730
            high = value
    return total, low, high


def extremes(_n_spans: int, repeats: int) -> None:
    values = np.random.default_rng(1).random(VALUES)
    words = values.view(np.int64)

    def ours() -> float:
        return cpu(lambda: aggregate(values, squares=False))

    r = Ratio(ours, lambda: cpu(lambda: _read(words)), repeats)
    work = f"sum, min and max of {VALUES:,} doubles in one pass, {simd_width()} an instruction"
    row(
        work,
        f"{_rate(values, r.piece)} GB/s; baseline {_rate(values, r.baseline)}",
        f"{r.of(lambda a, b: a / b)} × the time of only reading them",
        "≤ 1.5",
    )
    three = [values.sum, values.min, values.max]
    r = Ratio(ours, lambda: cpu(lambda: [of() for of in three]), repeats)
    row(work, "as above", f"{r.of(lambda a, b: b / a)} × NumPy, three passes", "–")
    listed = values[:LOOPED].tolist()
    r = Ratio(ours, lambda: cpu(lambda: _looped(listed)), repeats)
    row(
        work,
        f"{VALUES / r.piece / 1e6:,.0f} M values/s; baseline {LOOPED / r.baseline / 1e6:.0f} M",
        f"{r.of(lambda a, b: b * VALUES / LOOPED / a)} × a Python loop over {LOOPED:,}",
        "≥ 50",
    )


def _rate(values: np.ndarray, seconds: float) -> str:
    return f"{values.nbytes / seconds / 1e9:.1f}"


def groups(_n_spans: int, repeats: int) -> None:
    rng = np.random.default_rng(2)
    series = rng.integers(0, SERIES, POINTS).astype(np.int32)
    values = rng.random(POINTS)
    for name, baseline in _databases(series, values).items():
        r = Ratio(
            lambda: _wall(lambda: aggregate(values, series, squares=False)),
            lambda baseline=baseline: _wall(baseline),
            repeats,
        )
        row(
            f"count, sum, min and max of {POINTS:,} points by {SERIES:,} series, mixed",
            f"{r.piece * 1000:.0f} ms; baseline {r.baseline * 1000:.0f} ms",
            f"{r.of(lambda a, b: b / a)} × {name}",
            "–" if "numpy" in name else "≥ 1",
        )


def _databases(series: np.ndarray, values: np.ndarray) -> dict[str, Callable[[], object]]:
    """The same question to others, their tables in memory."""
    import duckdb
    import polars as pl
    import pyarrow as pa

    table = pa.table({"series": series, "value": values})
    duck = duckdb.connect()
    duck.register("arrow", table)
    duck.execute("create table points as select * from arrow")
    asked = "select series, count(value), sum(value), min(value), max(value) from points group by 1"
    frame = pl.from_arrow(table)
    value = pl.col("value")
    wanted = (value.count().alias("n"), value.sum(), value.min().alias("a"), value.max().alias("b"))
    return {
        f"DuckDB {duckdb.__version__}": lambda: duck.sql(asked).to_arrow_table(),
        f"Polars {pl.__version__}": lambda: frame.group_by("series").agg(*wanted),
        "`numpy.bincount`, counts and sums alone": lambda: (
            np.bincount(series, minlength=SERIES),
            np.bincount(series, values, SERIES),
        ),
    }


def histograms(_n_spans: int, repeats: int) -> None:
    """Buckets added as arrays; the baseline merges the same histograms as values, made before."""
    from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData

    from spanproof.formats.otlp.protobuf_reader import decode_metrics
    from spanproof.formats.otlp.wire import Wire
    from spanproof.topics.metrics import exponential
    from spanproof.topics.metrics.distributions import Histograms
    from spanproof.topics.metrics.exponential import Exponential

    rng = np.random.default_rng(3)
    message, values = MetricsData(), []
    metric = message.resource_metrics.add().scope_metrics.add().metrics.add()
    for scale, offset in zip(
        rng.integers(2, 5, HISTOGRAMS).tolist(),
        rng.integers(-50, 50, HISTOGRAMS).tolist(),
        strict=True,
    ):
        counts = rng.integers(1, 9, BUCKETS).tolist()
        point = metric.exponential_histogram.data_points.add(scale=scale, count=sum(counts))
        point.positive.offset = offset
        point.positive.bucket_counts.extend(counts)
        values.append(Exponential(scale=scale, positive=dict(enumerate(counts, offset))))
    table = decode_metrics(Wire.of([message.SerializeToString()]))
    rows, group = np.arange(HISTOGRAMS), np.zeros(HISTOGRAMS, np.int64)
    r = Ratio(
        lambda: cpu(lambda: list(Histograms(table, "exponential_points").merged(rows, group, 1))),
        lambda: cpu(lambda: exponential.merged(values).canonical()),
        repeats,
    )
    row(
        f"{HISTOGRAMS:,} exponential histograms of {BUCKETS} buckets on three scales, merged",
        f"{r.piece * 1000:.0f} ms; baseline {r.baseline * 1000:.0f} ms",
        f"{r.of(lambda a, b: b / a)} × one after another in Python",
        "–",
    )


def _wall(work: Callable[[], object]) -> float:
    begun = time.perf_counter()
    result = work()
    taken = time.perf_counter() - begun
    del result
    return taken


PARTS = {"aggregates": extremes, "metric_groups": groups, "metric_histograms": histograms}
