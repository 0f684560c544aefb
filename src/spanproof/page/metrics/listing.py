"""The metrics of a table, each with its services and the number of its series."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import Final

import numpy as np

from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.page.documents.metrics import Metric, MetricList
from spanproof.page.signals import read_services
from spanproof.table import views
from spanproof.table.metrics import POINTS, Metrics
from spanproof.table.series import series_of
from spanproof.topics.metrics.summaries import name_kind
from spanproof.vocabulary.metrics import Data

METRICS_MAX: Final = 2000
_DESCRIPTION_MAX: Final = 500


def list_metrics(metrics: Metrics, notes: list[str]) -> MetricList:
    n_series_by_row = np.zeros(len(metrics), np.int64)
    for batch in POINTS:
        if (parents := metrics.numbers(batch, "parent_id")).size:
            firsts = np.unique(series_of(metrics, batch), return_index=True)[1]
            n_series_by_row += np.bincount(parents[firsts], minlength=len(metrics))
    rows = np.flatnonzero(n_series_by_row)
    numbers, names = read_services(metrics)
    columns = (
        views.listed(views.taken(metrics.metrics[column], rows))
        for column in ("name", "unit", "description", "data", "is_monotonic")
    )
    n_series = Counter[tuple[str, str, str]]()
    services, descriptions = defaultdict(set), dict[tuple[str, str, str], str]()
    for row, name, unit, description, data, is_monotonic in zip(rows, *columns, strict=True):
        key = name, unit, name_kind(Data(data), is_monotonic=is_monotonic)
        n_series[key] += int(n_series_by_row[row])
        services[key].add(names[numbers[row]])
        descriptions[key] = description or descriptions.get(key, "")
    if len(n_series) > METRICS_MAX:
        notes = [*notes, f"not listed: {plural(len(n_series) - METRICS_MAX, 'more metric')}"]
    listed = [
        Metric(
            name=printable(key[0]),
            unit=printable(key[1]),
            type=key[2],
            description=printable(descriptions[key], _DESCRIPTION_MAX),
            services=[printable(service) for service in sorted(services[key])],
            n_series=n_series[key],
        )
        for key in sorted(n_series)[:METRICS_MAX]
    ]
    return MetricList(listed, notes)
