"""The requests of one endpoint over time."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Int64, is_in
from spanproof.page.documents.endpoints import Step
from spanproof.page.endpoints import choose_bounds
from spanproof.page.services import measure_traffic
from spanproof.serve.views.services.durations import N_BUCKETS, Histograms
from spanproof.serve.views.services.groups import Group
from spanproof.serve.views.services.survey import Survey
from spanproof.table.schema import TIME_MAX

_SECOND_US: Final = 10**6


def list_steps(survey: Survey, groups: Sequence[Group]) -> list[Step]:
    """A request that started outside the period, unlike its trace, counts at its edge."""
    keys = np.array([group.key for group in groups], np.int64)
    failing = keys[[survey.table.operations[group.operation].failed for group in groups]]
    bounds_us = _choose_bounds(survey, groups)
    errors = np.zeros(bounds_us.size - 1, np.int64)
    counts = np.zeros((errors.size, N_BUCKETS), np.int64)
    for count in survey.homes.read_counts():
        key, start_ms, bucket = count.list_requests(keys)
        step = np.searchsorted(bounds_us[1:-1], 1000 * start_ms, "right")  # at whole milliseconds
        np.add.at(counts.reshape(-1), step * N_BUCKETS + bucket, 1)
        np.add.at(errors, step[is_in(key, failing)], 1)
    step, bucket = np.nonzero(counts)
    histograms = Histograms(step, bucket, counts[step, bucket])
    quantiles, bounds = histograms.find_quantiles(np.arange(errors.size)), bounds_us.tolist()
    rows = zip(bounds[:-1], bounds[1:], counts.sum(axis=1).tolist(), errors.tolist(), strict=True)
    return [
        Step(a, b, measure_traffic(n, n_errors, quantiles.get(at, ()), (b - a) / _SECOND_US))
        for at, (a, b, n, n_errors) in enumerate(rows)
    ]


def _choose_bounds(survey: Survey, groups: Sequence[Group]) -> Int64:
    """Round times within the period that was given, or else within that of the traces."""
    starts = [ns for group in groups for ns in group.starts_ns]
    start, end = survey.period_ns or (min(starts), max(starts))
    if survey.question.since_ns and survey.question.until_ns <= TIME_MAX:
        start, end = survey.since, survey.until
    return choose_bounds(start, end)
