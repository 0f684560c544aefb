"""A second pass over the index, for the requests of one endpoint."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.page.documents.endpoints import Step
from spanproof.page.services import measure_traffic
from spanproof.serve.query.periods import Part
from spanproof.serve.query.spans import KeySet, hash_traces
from spanproof.serve.views.services.durations import N_BUCKETS, Histograms
from spanproof.serve.views.services.groups import Counted, Example, Group, GroupCounter
from spanproof.serve.views.services.survey import Survey
from spanproof.table.hashes import hash_columns
from spanproof.table.schema import TIME_MAX

STEPS_MAX: Final = 120
SAMPLED_MAX: Final = 100
_SECOND_US: Final = 10**6
_STEPS_US: Final = (
    *(n * 10**power for power in (3, 4, 5) for n in (1, 2, 5)),
    *(n * unit * _SECOND_US for unit in (1, 60) for n in (1, 2, 5, 10, 15, 30)),
    *(n * 3600 * _SECOND_US for n in (1, 2, 3, 6, 12)),
    *(86_400 * _SECOND_US << power for power in range(11)),  # up to 120 of these cover all times
)


class Series:
    """`sample` has requests that were chosen by their ids. `is_reached` is by `traces`."""

    def __init__(self, survey: Survey, groups: Sequence[Group], traces: KeySet) -> None:
        self._traces = traces
        self._keys = np.array([group.key for group in groups], np.int64)
        self._is_own = np.zeros(len(survey.table.operations), np.bool_)
        self._is_own[[group.operation for group in groups]] = True
        self._has_failed = np.array([one.failed for one in survey.table.operations], np.bool_)
        self._bounds_us = _choose_bounds(survey, groups)
        self._counts = np.zeros((self._bounds_us.size - 1, N_BUCKETS), np.int64)
        self._errors = np.zeros(self._bounds_us.size - 1, np.int64)
        self._sample: list[tuple[int, Example]] = []
        self.is_reached = np.zeros(len(traces), np.bool_)
        counter = GroupCounter(survey.since, survey.until)
        for part, key in survey.read_parts():
            if (rows := np.flatnonzero(self._is_own.take(part.operation))).size:
                self._add(part, rows, counter.add(part, key, rows))

    @property
    def sample(self) -> list[Example]:
        return [example for _rank, example in self._sample]

    def list_steps(self) -> list[Step]:
        """A request that started outside the period, unlike its trace, counts at its edge."""
        step, bucket = np.nonzero(self._counts)
        histograms = Histograms(step, bucket, self._counts[step, bucket])
        quantiles = histograms.find_quantiles(np.arange(self._errors.size))
        bounds, counts = self._bounds_us.tolist(), self._counts.sum(axis=1).tolist()
        rows = zip(bounds[:-1], bounds[1:], counts, self._errors.tolist(), strict=True)
        return [
            Step(a, b, measure_traffic(n, n_errors, quantiles.get(at, ()), (b - a) / _SECOND_US))
            for at, (a, b, n, n_errors) in enumerate(rows)
        ]

    def _add(self, part: Part, rows: Int64, counted: Counted) -> None:
        is_own = (counted.group >= 0) & np.isin(counted.key, self._keys)
        rows, bucket = rows[is_own], counted.bucket[is_own]
        start_us = (part.start[rows].view(np.uint64) // 1000).view(np.int64)
        step = np.searchsorted(self._bounds_us[1:-1], start_us, "right")
        np.add.at(self._counts.reshape(-1), step * N_BUCKETS + bucket, 1)
        np.add.at(self._errors, step[self._has_failed[part.operation[rows]]], 1)
        trace = part.trace[rows]
        hashes = hash_traces(part.trace_ids[trace])
        number = self._traces.find(hashes)
        self.is_reached[number[number >= 0]] = True
        rank = hash_columns(hashes, part.span_id[rows])
        last = self._sample[-1][0] if len(self._sample) == SAMPLED_MAX else np.iinfo(np.int64).max
        best = np.flatnonzero(rank <= last)
        best = best[np.argsort(rank[best])[:SAMPLED_MAX]]
        ids = part.trace_ids[trace[best]].view("V16"), part.span_id[rows[best]]
        examples = map(Example, *(one.tolist() for one in (*ids, counted.size[trace[best]])))
        self._sample += zip(rank[best].tolist(), examples, strict=True)
        self._sample = sorted(self._sample)[:SAMPLED_MAX]


def _choose_bounds(survey: Survey, groups: Sequence[Group]) -> Int64:
    """Round times within the period that was given, or else within that of the traces."""
    starts = [ns for group in groups for ns in group.starts_ns]
    start, end = survey.period_ns or (min(starts), max(starts))
    if survey.question.since_ns and survey.question.until_ns <= TIME_MAX:
        start, end = survey.since, survey.until
    start //= 1000
    end = max(-(-end // 1000), start + 1)
    step = next(us for us in _STEPS_US if (end - 1) // us - start // us < STEPS_MAX)
    return np.array([start, *range(start - start % step + step, end, step), end], np.int64)
