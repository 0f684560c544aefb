"""`Metrics`: metrics and their points as columns, in OTel-Arrow's data model with ids of 32 bits.

A row of `metrics` is a Metric; its points stand in one of four batches, which `data` names:
`number_points` (gauges and sums), `histogram_points`, `exponential_points`, `summary_points`.
Every `parent_id` ascends, so that a point's attributes, exemplars, counts and bounds are one slice.

Arrays to compute with, all of one length and without a copy:

    start = metrics.numbers("number_points", "start_time_unix_nano")  # int64[n]
    time = metrics.numbers("number_points", "time_unix_nano")         # int64[n]
    value = metrics.values("number_points")                           # float64[n], NaN: no value
    series = series_of(metrics, "number_points")                      # int32[n], table/series.py

Integers beyond 2⁵³ are exact in the column `int`. A point's bucket counts are
`numbers("bucket_counts", "count")[at[i]:at[i + 1]]` with `at = metrics.edges("bucket_counts")`.
Refuses to know what a series may do and how points are added up.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, ClassVar, Final

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Float64, Int64
from spanproof.table import views
from spanproof.table.batches import Batches, offsets
from spanproof.table.part import Part
from spanproof.table.schema import (
    AROUND,
    ATTRIBUTES,
    ATTRIBUTES_AROUND,
    BATCH_OF_AROUND,
    COLUMNS_AROUND,
    PARENTS_AROUND,
    RESIDUE,
    TEXT,
    Signal,
)
from spanproof.vocabulary.metrics import METRIC_FIELDS
from spanproof.vocabulary.otlp import Message

POINTS: Final = ("number_points", "histogram_points", "exponential_points", "summary_points")


def _points(*columns: pa.Field) -> pa.Schema:
    return pa.schema(
        [
            pa.field("parent_id", pa.int32(), nullable=False),
            pa.field("start_time_unix_nano", pa.int64(), nullable=False),
            pa.field("time_unix_nano", pa.int64(), nullable=False),
            *columns,
            pa.field("flags", pa.uint32(), nullable=False),  # vocabulary.metrics.NO_RECORDED_VALUE
        ]
    )


def _numbers(column: str, kind: pa.DataType) -> pa.Schema:
    return pa.schema(
        [pa.field("parent_id", pa.int32(), nullable=False), pa.field(column, kind, nullable=False)]
    )


# An integer or a double, or (both null) no number at all.
_NUMBER: Final = (pa.field("int", pa.int64()), pa.field("double", pa.float64()))
_COUNT: Final = pa.field("count", pa.uint64(), nullable=False)
_SUM: Final = pa.field("sum", pa.float64())
_EXTREMES: Final = (pa.field("min", pa.float64()), pa.field("max", pa.float64()))
_EXEMPLARS: Final = pa.schema(
    [
        pa.field("parent_id", pa.int32(), nullable=False),
        pa.field("time_unix_nano", pa.int64(), nullable=False),
        *_NUMBER,
        pa.field("span_id", pa.binary(8)),
        pa.field("trace_id", pa.binary(16)),
    ]
)

SCHEMAS: Final[dict[str, pa.Schema]] = {
    **AROUND,
    "metrics": pa.schema(
        [
            pa.field("scope", pa.int32(), nullable=False),
            pa.field("name", TEXT, nullable=False),
            pa.field("description", TEXT, nullable=False),
            pa.field("unit", TEXT, nullable=False),
            pa.field("data", pa.uint8(), nullable=False),  # vocabulary.metrics.Data
            pa.field("aggregation_temporality", pa.int32(), nullable=False),  # …Temporality
            pa.field("is_monotonic", pa.bool_(), nullable=False),
        ]
    ),
    "metric_attributes": ATTRIBUTES,  # OTLP's field `metadata`
    "number_points": _points(*_NUMBER),
    "number_point_attributes": ATTRIBUTES,
    "number_exemplars": _EXEMPLARS,
    "number_exemplar_attributes": ATTRIBUTES,
    "histogram_points": _points(_COUNT, _SUM, *_EXTREMES),
    "histogram_point_attributes": ATTRIBUTES,
    "bucket_counts": _numbers("count", pa.uint64()),
    "explicit_bounds": _numbers("bound", pa.float64()),
    "histogram_exemplars": _EXEMPLARS,
    "histogram_exemplar_attributes": ATTRIBUTES,
    "exponential_points": _points(
        _COUNT,
        _SUM,
        *_EXTREMES,
        pa.field("scale", pa.int32(), nullable=False),
        pa.field("zero_count", pa.uint64(), nullable=False),
        pa.field("zero_threshold", pa.float64(), nullable=False),
        pa.field("positive_offset", pa.int32()),  # null: no Buckets at all
        pa.field("negative_offset", pa.int32()),
    ),
    "exponential_point_attributes": ATTRIBUTES,
    "positive_counts": _numbers("count", pa.uint64()),
    "negative_counts": _numbers("count", pa.uint64()),
    "exponential_exemplars": _EXEMPLARS,
    "exponential_exemplar_attributes": ATTRIBUTES,
    "summary_points": _points(_COUNT, pa.field("sum", pa.float64(), nullable=False)),
    "summary_point_attributes": ATTRIBUTES,
    "quantiles": pa.schema(
        [
            pa.field("parent_id", pa.int32(), nullable=False),
            pa.field("quantile", pa.float64(), nullable=False),
            pa.field("value", pa.float64(), nullable=False),
        ]
    ),
    "residue": RESIDUE,
}

M = Message
METRICS: Final = Signal(
    name="metrics",
    records="metrics",
    fields=METRIC_FIELDS,
    schemas=SCHEMAS,
    parents=PARENTS_AROUND
    | {
        "metrics": ("scope", "scopes"),
        "metric_attributes": ("parent_id", "metrics"),
        **dict.fromkeys(POINTS, ("parent_id", "metrics")),
        "number_point_attributes": ("parent_id", "number_points"),
        "number_exemplars": ("parent_id", "number_points"),
        "number_exemplar_attributes": ("parent_id", "number_exemplars"),
        "histogram_point_attributes": ("parent_id", "histogram_points"),
        "bucket_counts": ("parent_id", "histogram_points"),
        "explicit_bounds": ("parent_id", "histogram_points"),
        "histogram_exemplars": ("parent_id", "histogram_points"),
        "histogram_exemplar_attributes": ("parent_id", "histogram_exemplars"),
        "exponential_point_attributes": ("parent_id", "exponential_points"),
        "positive_counts": ("parent_id", "exponential_points"),
        "negative_counts": ("parent_id", "exponential_points"),
        "exponential_exemplars": ("parent_id", "exponential_points"),
        "exponential_exemplar_attributes": ("parent_id", "exponential_exemplars"),
        "summary_point_attributes": ("parent_id", "summary_points"),
        "quantiles": ("parent_id", "summary_points"),
    },
    batch_of=BATCH_OF_AROUND
    | {
        M.METRIC: "metrics",
        M.GAUGE: "metrics",
        M.SUM: "metrics",
        M.HISTOGRAM: "metrics",
        M.EXPONENTIAL_HISTOGRAM: "metrics",
        M.SUMMARY: "metrics",
        M.NUMBER_POINT: "number_points",
        M.HISTOGRAM_POINT: "histogram_points",
        M.EXPONENTIAL_POINT: "exponential_points",
        M.SUMMARY_POINT: "summary_points",
        M.NUMBER_EXEMPLAR: "number_exemplars",
        M.HISTOGRAM_EXEMPLAR: "histogram_exemplars",
        M.EXPONENTIAL_EXEMPLAR: "exponential_exemplars",
        M.POSITIVE: "exponential_points",
        M.NEGATIVE: "exponential_points",
        M.QUANTILE: "quantiles",
    },
    columns=COLUMNS_AROUND
    | {
        **{(M.METRIC, name): "data" for name in ("gauge", "sum", "histogram", "summary")},
        (M.METRIC, "exponentialHistogram"): "data",
        (M.EXPONENTIAL_POINT, "positive"): "has_positive",
        (M.EXPONENTIAL_POINT, "negative"): "has_negative",
        (M.POSITIVE, "offset"): "positive_offset",
        (M.NEGATIVE, "offset"): "negative_offset",
    },
    attributes_of=ATTRIBUTES_AROUND
    | {
        M.METRIC: "metric_attributes",
        M.NUMBER_POINT: "number_point_attributes",
        M.HISTOGRAM_POINT: "histogram_point_attributes",
        M.EXPONENTIAL_POINT: "exponential_point_attributes",
        M.SUMMARY_POINT: "summary_point_attributes",
        M.NUMBER_EXEMPLAR: "number_exemplar_attributes",
        M.HISTOGRAM_EXEMPLAR: "histogram_exemplar_attributes",
        M.EXPONENTIAL_EXEMPLAR: "exponential_exemplar_attributes",
    },
    numbers_of={
        (M.HISTOGRAM_POINT, "bucketCounts"): "bucket_counts",
        (M.HISTOGRAM_POINT, "explicitBounds"): "explicit_bounds",
        (M.POSITIVE, "bucketCounts"): "positive_counts",
        (M.NEGATIVE, "bucketCounts"): "negative_counts",
    },
)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Metrics(Batches):
    """Metrics as columns; each field an Arrow batch of the schema of that name."""

    resources: pa.RecordBatch
    resource_attributes: pa.RecordBatch
    entity_refs: pa.RecordBatch
    entity_keys: pa.RecordBatch
    scopes: pa.RecordBatch
    scope_attributes: pa.RecordBatch
    metrics: pa.RecordBatch
    metric_attributes: pa.RecordBatch
    number_points: pa.RecordBatch
    number_point_attributes: pa.RecordBatch
    number_exemplars: pa.RecordBatch
    number_exemplar_attributes: pa.RecordBatch
    histogram_points: pa.RecordBatch
    histogram_point_attributes: pa.RecordBatch
    bucket_counts: pa.RecordBatch
    explicit_bounds: pa.RecordBatch
    histogram_exemplars: pa.RecordBatch
    histogram_exemplar_attributes: pa.RecordBatch
    exponential_points: pa.RecordBatch
    exponential_point_attributes: pa.RecordBatch
    positive_counts: pa.RecordBatch
    negative_counts: pa.RecordBatch
    exponential_exemplars: pa.RecordBatch
    exponential_exemplar_attributes: pa.RecordBatch
    summary_points: pa.RecordBatch
    summary_point_attributes: pa.RecordBatch
    quantiles: pa.RecordBatch
    residue: pa.RecordBatch
    part: Part | None = field(default=None, repr=False)  # internal: set for a part of an input

    signal: ClassVar[Signal] = METRICS

    @property
    def n_points(self) -> int:
        """Points of every kind."""
        return sum(int(getattr(self, points).num_rows) for points in POINTS)

    def values(self, batch: str = "number_points") -> Float64:
        """float64[n]: the number of each point or exemplar; NaN where there is none.

        An integer beyond 2⁵³ is the double nearest to it.
        """
        rows: pa.RecordBatch = getattr(self, batch)
        doubles: Float64 = views.values(rows["double"], null=np.nan)
        if rows["int"].null_count == rows.num_rows:
            return doubles
        return np.where(views.valid(rows["int"]), views.values(rows["int"]), doubles)

    def edges(self, batch: str) -> Int64:
        """int64[n + 1]: where the rows of each parent begin in a batch, and where the last end."""
        column, parent = METRICS.parents[batch]
        rows: npt.NDArray[Any] = self.numbers(batch, column)
        return offsets(rows, getattr(self, parent).num_rows)
