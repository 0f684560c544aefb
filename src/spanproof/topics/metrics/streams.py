"""A table's points as timelines: one for each kind of point, in which every series stands in order.

Decides which points speak: those flagged as "no recorded value" and those without a number do not.
Refuses to know how series are grouped and told of.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, distinct
from spanproof.table import views
from spanproof.table.metrics import POINTS, Metrics
from spanproof.table.series import interned, numbered, series_of
from spanproof.topics.metrics.temporality import Timeline, timeline
from spanproof.vocabulary.metrics import NO_RECORDED_VALUE, Data


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Stream:
    """Points of one kind and temporality; `points.order` counts in `rows`."""

    batch: str  # "number_points", …
    data: Data
    temporality: int
    monotonic: bool
    rows: Int64  # of the batch
    points: Timeline
    kind: tuple[int, ...]  # its row of `kinds_of`
    first_rows: Int64  # of the batch, by series

    @property
    def ordered(self) -> Int64:
        """The batch's row of each point of the timeline."""
        return self.rows[self.points.order]


def streams(metrics: Metrics) -> Iterator[Stream]:
    """Every series of the table, together with those of its kind. O(points log points)."""
    kinds, of_metric = kinds_of(metrics)
    for batch in POINTS:
        parent = metrics.numbers(batch, "parent_id")
        if not parent.size:
            continue
        speaks = (metrics.numbers(batch, "flags") & NO_RECORDED_VALUE) == 0
        values = _values(metrics, batch)
        if values.dtype == np.float64:
            speaks &= ~np.isnan(values)
        series = series_of(metrics, batch)
        first_rows = np.flatnonzero(np.diff(np.maximum.accumulate(series), prepend=-1))
        start, time = (metrics.numbers(batch, f"{t}_unix_nano") for t in ("start_time", "time"))
        contents = contents_of(metrics, batch)
        of_point = of_metric[parent]
        for number in distinct(of_point).tolist():
            rows = np.flatnonzero(speaks & (of_point == number))
            kind = kinds[number]
            data, temporality, is_monotonic = Data(int(kind[0])), int(kind[1]), bool(kind[2])
            told = values[rows]
            if kind[3]:
                told = views.values(metrics.number_points["int"])[rows]
            # What histograms and summaries count does not become less.
            monotonic = is_monotonic or batch != "number_points"
            if data == Data.SUMMARY:
                temporality = 2
            points = timeline(
                series[rows], start[rows], time[rows], told, contents[rows],
                temporality=temporality, monotonic=monotonic,
            )  # fmt: skip
            yield Stream(
                batch=batch,
                data=data,
                temporality=temporality,
                monotonic=monotonic,
                rows=rows,
                points=points,
                kind=tuple(kind.tolist()),
                first_rows=first_rows,
            )


def _values(metrics: Metrics, batch: str) -> npt.NDArray[Any]:
    """The number of each point; of a histogram, how much it counted."""
    if batch != "number_points":
        counts = metrics.numbers(batch, "count")
        return np.minimum(counts, np.uint64(2**63 - 1)).astype(np.int64)
    return metrics.values()


def kinds_of(metrics: Metrics) -> tuple[Int64, Int32]:
    """Rows of (data, temporality, monotonic, whole), and the row of each metric.

    Whole: every number that a metric of that name has is an integer, and is kept as one.
    """
    name = metrics.codes("metrics", "name")[0]
    parent = metrics.numbers("number_points", "parent_id")
    points = metrics.number_points
    whole = np.zeros(int(name.max(initial=-1)) + 1, np.bool_)
    whole[name[parent[views.valid(points["int"])]]] = True
    whole[name[parent[views.valid(points["double"])]]] = False
    columns = [
        metrics.numbers("metrics", column).astype(np.int64)
        for column in ("data", "aggregation_temporality", "is_monotonic")
    ]
    own = np.isin(columns[0], (Data.GAUGE, Data.SUM))
    columns.append((whole[name] & own).astype(np.int64))
    of_metric = numbered(*columns)
    _numbers, first = np.unique(of_metric, return_index=True)
    return np.stack(columns, axis=1)[first], of_metric


# -- What a point says beside its count: equal numbers for points that say the same. With it, a
# histogram that was delivered again is told from another one of as many measurements. Exemplars are
# no part of it: which ones are kept is chance. Exact, as `series` is.

_TOLD: Final = {  # batch: its own columns, and those of what belongs to its rows
    "number_points": ((), ()),
    "histogram_points": (
        ("sum", "min", "max"),
        (("bucket_counts", "count"), ("explicit_bounds", "bound")),
    ),
    "exponential_points": (
        ("sum", "min", "max", "scale", "zero_count", "zero_threshold",
         "positive_offset", "negative_offset"),
        (("positive_counts", "count"), ("negative_counts", "count")),
    ),
    "summary_points": (("sum",), (("quantiles", "quantile"), ("quantiles", "value"))),
}  # fmt: skip


def contents_of(metrics: Metrics, points: str) -> Int32:
    """int32[n]: numbered by first appearance; 0 for number points, whose value says all.

    O(points + buckets).
    """
    rows = getattr(metrics, points)
    own, below = _TOLD[points]
    columns = []
    for name in own:
        known = views.valid(rows[name])
        values = np.ascontiguousarray(np.where(known, views.values(rows[name]), 0))
        bits = values.view(np.int64) if values.itemsize == 8 else values
        columns += [known, bits]
    for batch, name in below:
        edges = metrics.edges(batch)
        columns.append(interned(metrics.numbers(batch, name), edges[:-1], np.diff(edges)))
    return numbered(*columns) if columns else np.zeros(rows.num_rows, np.int32)
