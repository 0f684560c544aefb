"""The numbers of a table's metrics, aggregated both ways, as traces.

Each metric is a trace: below its root, each function by vector instructions and one value after
another, with what they took and what came out. Numbers are taken as they stand, running totals too.
"""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatchcase
from pathlib import Path

import numpy as np

from spanproof.errors import UsageError
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.recorder.sinks import form_of
from spanproof.table.metrics import Metrics
from spanproof.topics.metrics.aggregator import FUNCTIONS, SimdMetricAggregator
from spanproof.vocabulary import aggregation as names

METRICS_MAX = 10_000


def record_aggregations(metrics: Metrics, output: str, *, only: Sequence[str] = ()) -> int:
    """Write the traces of the metrics chosen, gauges and sums, to a file; return how many.

    `only` are patterns such as "http.*". Raises UsageError for an ending that is no format, and
    for more than 10,000 metrics.
    """
    form_of(Path(output))  # fail now, not when there is something to lose
    codes, texts = metrics.codes("metrics", "name")
    of_point = codes[metrics.numbers("number_points", "parent_id")]
    order = np.argsort(of_point, kind="stable")
    values = metrics.values()[order]
    held = {
        name: values[slice(*np.searchsorted(of_point[order], [code, code + 1]))]
        for code, name in enumerate(texts.to_pylist())
        if not only or any(fnmatchcase(name, pattern) for pattern in only)
    }
    held = {name: own for name, own in sorted(held.items()) if own.size}
    if len(held) > METRICS_MAX:
        raise UsageError(f"{len(held):,} metrics", "select some with --metric")
    recorder = Recorder({"service.name": "spanproof"}, spans_max=20 * METRICS_MAX, environment={})
    tracer = recorder.get_tracer("spanproof.metrics")
    aggregator = SimdMetricAggregator(tracer)
    for name, own in held.items():
        with tracer.start_as_current_span(names.AGGREGATION, attributes={names.METRIC: name}):
            for function in FUNCTIONS:
                aggregator.simd(own, function)
                aggregator.scalar(own, function)
    recorder.dump(output)
    return len(held)
