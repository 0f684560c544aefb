"""What a reader wants to know first of a file's metrics and logs: counts, nothing repaired.

The counts of parts add up, as long as each series lies in one part.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int64, Integers
from spanproof.table.logs import Logs
from spanproof.table.metrics import POINTS, Metrics
from spanproof.table.series import numbered, series_of
from spanproof.table.views import valid
from spanproof.vocabulary.metrics import NO_RECORDED_VALUE, Data, Temporality


def count_metric_facts(metrics: Metrics, inputs: Integers, n_inputs: int) -> dict[str, Int64]:
    """Every fact by name, in the order of the reference, for each input.

    `inputs` has the input of each metric. O(points + attributes log attributes + inputs).
    """
    data = metrics.numbers("metrics", "data")
    delta = metrics.numbers("metrics", "aggregation_temporality") == Temporality.DELTA
    series, valueless, exemplars = [], [], []
    for points in POINTS:
        of_point = inputs[metrics.numbers(points, "parent_id")]
        number = numbered(series_of(metrics, points), of_point)
        series.append(of_point[np.unique(number, return_index=True)[1]])
        valueless.append(of_point[(metrics.numbers(points, "flags") & NO_RECORDED_VALUE) != 0])
        if points != "summary_points":
            batch = points.replace("points", "exemplars")
            exemplars.append(of_point[metrics.numbers(batch, "parent_id")])
    counted = {
        "gauges": inputs[data == Data.GAUGE],
        "sums": inputs[data == Data.SUM],
        "histograms": inputs[data == Data.HISTOGRAM],
        "exponential_histograms": inputs[data == Data.EXPONENTIAL_HISTOGRAM],
        "summaries": inputs[data == Data.SUMMARY],
        "delta_metrics": inputs[delta],
        "series": np.concatenate(series),
        "points_without_value": np.concatenate(valueless),
        "exemplars": np.concatenate(exemplars),
    }
    return {name: np.bincount(each, minlength=n_inputs) for name, each in counted.items()}


def count_log_facts(logs: Logs, inputs: Integers, n_inputs: int) -> dict[str, Int64]:
    """The same for log records. O(records + inputs)."""
    times = (logs.numbers("logs", f"{of}time_unix_nano") for of in ("", "observed_"))
    counted = {
        "log_records_in_traces": inputs[valid(logs.logs["trace_id"])],
        "log_records_without_time": inputs[np.maximum(*times) == 0],
    }
    return {name: np.bincount(each, minlength=n_inputs) for name, each in counted.items()}
