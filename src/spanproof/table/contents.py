"""What a point says beside its count: equal numbers for points that say the same.

With it, a histogram that was delivered again is told from another one of as many measurements.
Exemplars are no part of it: which ones are kept is chance. Exact, as `series` is.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.table import views
from spanproof.table.metrics import Metrics
from spanproof.table.series import interned, numbered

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
