"""Metric: can what a series' points count be added up, each event once?

Sound of the points as recorded; complete for points that say since when they count. Holds with the
points and series seen, violated with the two points that contradict each other.
Source: OpenTelemetry, Metrics Data Model: Single-Writer, Temporality, Resets and Gaps, Overlap.
O(points log points + buckets). Refuses to know spans.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Any, Final

import numpy as np

from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.durations import count, duration, plural
from spanproof.findings.harm import Impact
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.table.metrics import POINTS, Metrics
from spanproof.topics.metrics.codes import CODES
from spanproof.topics.metrics.distributions import Histograms
from spanproof.topics.metrics.labels import Labels
from spanproof.topics.metrics.streams import Stream, kinds_of, streams
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.metrics import Temporality

_COUNTED_TWICE: Final = "metric.counted_twice"
_TWO_WRITERS: Final = "metric.two_writers"
_SILENT_RESET: Final = "metric.silent_reset"
_MISCOUNTED: Final = "metric.miscounted"
_ORDER: Final = (_COUNTED_TWICE, _TWO_WRITERS, _SILENT_RESET, _MISCOUNTED)
_Kinds = dict[tuple[int, ...], int]
"""For each kind of metric, the position of the first."""


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """A finding for each series and code, with the first two points; at most `limit` a code."""
    return recording.run(analyse(limit))


def analyse(limit: int | None) -> Steps[Judgement]:
    """A part has all points of a metric. The survey only settles the order of the findings."""
    kinds = yield from collect(_find_kinds, _merge_kinds)
    digest = partial(_digest, limit, kinds)
    judgement = yield from collect(digest, partial(Judgement.plus, limit=limit))
    lacking = "" if judgement.covered["points"] else "there are no metric points"
    return replace(judgement, lacking=lacking)


def _find_kinds(recording: Recording) -> _Kinds:
    kinds, of_metric = kinds_of(recording.metrics)
    first = recording.metrics.positions[np.unique(of_metric, return_index=True)[1]]
    return dict(zip(map(tuple, kinds.tolist()), first.tolist(), strict=True))


def _merge_kinds(first: _Kinds, second: _Kinds) -> _Kinds:
    return first | second | {kind: min(first[kind], second[kind]) for kind in first.keys() & second}


def _digest(limit: int | None, kinds: _Kinds, recording: Recording) -> Judgement:
    metrics = recording.metrics
    labels = Labels(metrics)
    findings: list[Finding] = []
    counts: Counter[str] = Counter()
    covered: Counter[str] = Counter(points=metrics.n_points, series=0)
    for stream in sorted(streams(metrics), key=lambda s: (POINTS.index(s.batch), kinds[s.kind])):
        covered["series"] += int(stream.points.first.sum())
        covered["repeated"] += int(stream.points.repeated.size)
        covered["gaps"] += int(stream.points.gap.sum())
        covered["resets"] += int(stream.points.reset.sum())
        owner = metrics.positions[metrics.numbers(stream.batch, "parent_id")]
        for code, rows, n in _faults(metrics, stream):
            counts[code] += 1
            if limit is None or counts[code] <= limit:
                first = int(stream.first_rows[stream.points.series[rows[0]]])
                rank = POINTS.index(stream.batch), kinds[stream.kind], _ORDER.index(code)
                finding = _finding(labels, stream, code, rows, n)
                findings.append(replace(finding, rank=(*rank, int(owner[first]), first)))
    return Judgement(
        check="metric",
        findings=tuple(findings),
        counts=dict(counts),
        covered=dict(covered),
    )


def _faults(metrics: Metrics, stream: Stream) -> Iterator[tuple[str, tuple[int, ...], int]]:
    """(code, places in the timeline, the accused last; how often it happened in that series)."""
    points = stream.points
    delta = stream.temporality == Temporality.DELTA
    of_pairs = {
        _COUNTED_TWICE: points.overlap if delta else None,
        _TWO_WRITERS: points.conflict if delta else points.conflict | points.overlap,
        _SILENT_RESET: points.fall,
    }
    for code, mask in of_pairs.items():
        if mask is not None and mask.any():
            places = np.flatnonzero(mask)
            _series, first, n = np.unique(
                points.series[places], return_index=True, return_counts=True
            )
            for place, times in sorted(zip(places[first].tolist(), n.tolist(), strict=True)):
                yield code, (place - 1, place), times
    if stream.batch in {"histogram_points", "exponential_points"}:
        sound = Histograms(metrics, stream.batch).sound[stream.ordered]
        worst: dict[int, list[int]] = {}
        for place in np.flatnonzero(~sound).tolist():
            worst.setdefault(int(points.series[place]), []).append(place)
        for places_of in worst.values():
            yield _MISCOUNTED, (places_of[0],), len(places_of)


def _finding(labels: Labels, stream: Stream, code: str, places: tuple[int, ...], n: int) -> Finding:
    points = stream.points
    row = int(stream.ordered[places[0]])
    name, unit = labels.metric(stream.batch, row)
    told = [
        {
            "start_unix_ns": int(points.start[place]),
            "time_unix_ns": int(points.time[place]),
            "value": points.value[place].item(),
        }
        for place in places
    ]
    more = f"; {plural(n, 'time')} in this series" if n > 1 else ""
    evidence: dict[str, Any] = {
        "metric": name,
        "unit": unit,
        "series": labels.series(stream.batch, row),
        "points": told,
        "times": n,
    }
    if code == _SILENT_RESET:
        evidence["source"] = labels.source(stream.batch, row)
    services = tuple(str(value) for key, value in evidence["series"].items() if key == SERVICE_NAME)
    message = f"{name}: {_sentence(code, told)}{more}"
    finding = Finding.of(CODES, code, message, (), evidence, services=services)
    if len(told) > 1 and stream.temporality and not all(one["start_unix_ns"] for one in told):
        # They may have counted different stretches.
        return replace(finding, impact=Impact(Harm.BROKEN_TRACE))
    return finding


def _sentence(code: str, points: list[dict[str, Any]]) -> str:
    before, after = points[0], points[-1]
    old, new = (_number(point["value"]) for point in (before, after))
    if code == _COUNTED_TWICE:
        both = min(before["time_unix_ns"], after["time_unix_ns"]) - after["start_unix_ns"]
        return f"two delta points both count the same {duration(both)}"
    if code == _TWO_WRITERS:
        if before == after:  # in all but what the measurements were
            size = plural(before["value"], "measurement")
            return f"two different histograms of {size} each are reported for one moment"
        if before["time_unix_ns"] == after["time_unix_ns"]:
            return f"{old} and {new} are both reported for one moment"
        return f"{new} follows {old}, but counts from another start that overlaps the first"
    if code == _SILENT_RESET:
        return f"drops from {old} to {new} without a new start time"
    return (
        f"a histogram whose buckets do not add up to its {plural(before['value'], 'measurement')}"
    )


def _number(value: float) -> str:
    """Digits as far as an integer of 64 bits has them."""
    if abs(value) >= 2.0**63:
        return f"{value:.3g}"
    return count(int(value) if value == int(value) else value)
