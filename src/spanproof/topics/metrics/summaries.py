"""What a table's metrics say, a row a metric or a group of its series.

Guaranteed: the same points give the same summary, in whatever order and however often they were
delivered: nothing is added up but in an order of the values' own. What contradicts itself is
counted in `faults`; its total is as good as its points. O(points log points).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int64
from spanproof.table.metrics import Metrics
from spanproof.topics.metrics import exact, measuring
from spanproof.topics.metrics.distributions import Histogram, Histograms
from spanproof.topics.metrics.labels import Labels
from spanproof.topics.metrics.measuring import Period
from spanproof.topics.metrics.ranks import Estimate
from spanproof.topics.metrics.streams import Stream, streams
from spanproof.vocabulary.metrics import Data, Temporality

QUANTILES: Final = (0.5, 0.9, 0.99)
STEPS_MAX: Final = 16  # of a course over time
KINDS: Final = {
    Data.NONE: "empty",
    Data.GAUGE: "gauge",
    Data.SUM: "counter",
    Data.HISTOGRAM: "histogram",
    Data.EXPONENTIAL_HISTOGRAM: "exponential histogram",
    Data.SUMMARY: "summary",
}
UP_DOWN: Final = "up-down counter"
TEMPORALITIES: Final[dict[int, str]] = {
    Temporality.DELTA: "delta",
    Temporality.CUMULATIVE: "cumulative",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Summary:
    """A metric, or those of its series that agree in the attributes asked for.

    `count`: measurements; of gauges and sums, points. `total`: what was counted since the first
    start, or where an up-down counter stands. None: cannot be said, or says nothing, as the mean
    of running totals.
    """

    name: str
    unit: str
    kind: str
    temporality: str
    attributes: dict[str, Any]
    series: int
    points: int
    count: int
    total: float | int | None
    per_s: float | None  # growth between the points; with one point, since its start
    low: float | None
    mean: float | None
    high: float | None
    variance: float | None = None  # of the points' values
    quantiles: dict[float, Estimate] = field(default_factory=dict)
    course: tuple[float | None, ...] = ()  # over the time of the whole table, in equal steps
    faults: dict[str, int] = field(default_factory=dict)


def summaries(
    metrics: Metrics,
    *,
    by: Sequence[str] | None = (),
    quantiles: Sequence[float] = QUANTILES,
    steps_max: int = STEPS_MAX,
) -> tuple[list[Summary], Period]:
    """A summary for each metric and each combination of values of the attributes in `by`.

    `by=None`: for each series. An attribute is looked for at the point, then at its resource.
    Beside them the time that their courses tell of.
    """
    labels = Labels(metrics)
    every = [stream for stream in streams(metrics) if stream.points.time.size]
    over = measuring.period(every, steps_max)
    found = [
        row
        for stream in every
        for row in _rows(metrics, stream, grouped(labels, stream, by), quantiles, over)
    ]
    found.sort(key=lambda row: (row.name, row.unit, row.kind, repr(row.attributes)))
    return found, over


def name_kind(data: Data, *, is_monotonic: bool) -> str:
    """Such as "gauge" or "counter"."""
    return KINDS[data] if is_monotonic or data != Data.SUM else UP_DOWN


def _rows(
    metrics: Metrics,
    stream: Stream,
    groups: Groups,
    quantiles: Sequence[float],
    over: Period,
) -> Iterator[Summary]:
    n, group, points = len(groups.names), groups.of_point, stream.points
    total = measuring.totals(stream, group, n)
    rate = measuring.rates(stream, group, n)
    course = measuring.courses(stream, group, n, over)
    n_points = np.bincount(group, minlength=n)
    faults = {
        name: np.bincount(group[getattr(points, name)], minlength=n)
        for name in ("overlap", "conflict", "fall")
    }
    if stream.batch == "number_points":
        values = _of_numbers(stream, group, n, quantiles, total)
    else:
        values = _of_histograms(metrics, stream, group, n, quantiles, total)
    for i, (name, fields) in enumerate(zip(groups.names, values, strict=True)):
        yield Summary(
            name=name.name,
            unit=name.unit,
            kind=name_kind(stream.data, is_monotonic=stream.monotonic),
            temporality=TEMPORALITIES.get(stream.temporality, ""),
            attributes=dict(name.attributes),
            series=int(groups.n_series[i]),
            points=int(n_points[i]),
            per_s=_number(rate[i]),
            course=tuple(map(_number, course[i])),
            faults={what: int(count[i]) for what, count in faults.items() if count[i]}
            | fields.pop("faults", {}),
            **fields,
        )


def _of_numbers(
    stream: Stream, group: Int64, n: int, quantiles: Sequence[float], total: npt.NDArray[Any]
) -> Iterator[dict[str, Any]]:
    found = measuring.in_order(stream.points.value, group, n, quantiles)
    mean, variance = found.mean, found.variance  # of all at once
    running = stream.monotonic and stream.temporality == Temporality.CUMULATIVE
    for i in range(n):
        whole = None if stream.data == Data.GAUGE else _number(total[i])
        fields = {"count": int(found.count[i]), "total": whole}
        if whole is None and stream.data != Data.GAUGE:
            fields["faults"] = {"infinite": 1}  # ∞ − ∞
        if running:
            yield fields | dict.fromkeys(("low", "mean", "high"))
            continue
        yield fields | {
            "low": _number(found.low[i]),
            "mean": _number(mean[i]),
            "high": _number(found.high[i]),
            "variance": _number(variance[i]),
            "quantiles": {
                q: Estimate(*[float(column[i])] * 3) for q, column in found.quantiles.items()
            },
        }


def _of_histograms(
    metrics: Metrics,
    stream: Stream,
    group: Int64,
    n: int,
    quantiles: Sequence[float],
    total: npt.NDArray[Any],
) -> Iterator[dict[str, Any]]:
    """Of those points that together count everything once: deltas, and the last before a reset."""
    counted = stream.points.last | (stream.temporality == Temporality.DELTA)
    rows, of_row = stream.ordered[counted], group[counted]
    if stream.data == Data.SUMMARY:
        order = np.argsort(of_row, kind="stable")
        sums = metrics.numbers(stream.batch, "sum")[rows[order]]
        for i, part in enumerate(np.split(sums, np.cumsum(np.bincount(of_row, minlength=n))[:-1])):
            yield _distribution(int(total[i]), exact.total(part.tolist()), None, ())
        return
    read = Histograms(metrics, stream.batch)
    unsound = np.bincount(of_row[~read.sound[rows]], minlength=n).tolist()
    for i, histogram in enumerate(read.merged(rows, of_row, n)):
        fields = _distribution(int(total[i]), None, histogram, quantiles)
        if unsound[i]:
            fields["faults"] = {"miscounted": unsound[i]}
        yield fields


def _distribution(
    count: int, total: float | None, histogram: Histogram | None, quantiles: Sequence[float]
) -> dict[str, Any]:
    if histogram is not None:  # of what adds up
        count, total = histogram.count, histogram.sum
    estimates = {q: histogram.quantile(q) for q in quantiles} if histogram else {}
    return {
        "count": count,
        "total": total,
        "low": histogram.min if histogram else None,
        "mean": total / count if total is not None and count else None,
        "high": histogram.max if histogram else None,
        "quantiles": {q: found for q, found in estimates.items() if found is not None},
    }


def _number(value: Any) -> Any:
    """As Python has it; None for NaN, which says that there is nothing to say."""
    number = value.item() if isinstance(value, np.generic) else value
    return None if number != number else number  # noqa: PLR0124


# -- Which series are told of together: those of one metric that agree in chosen attributes.


class Group(NamedTuple):
    """What a row of a summary is about."""

    name: str
    unit: str
    attributes: tuple[tuple[str, Any], ...]


class Groups(NamedTuple):
    """Every group of a stream, and the number of each point's."""

    names: list[Group]
    of_point: Int64  # in the timeline's order
    n_series: Int64  # of each group


def grouped(labels: Labels, stream: Stream, by: Sequence[str] | None) -> Groups:
    """The groups of a stream's series, by first appearance; `by=None`: each series is one.

    O(points + series · attributes asked for).
    """
    points = stream.points
    of_series, numbers = [], dict[tuple[Any, ...], int]()
    names: list[Group] = []
    for number, row in enumerate(stream.ordered[points.first].tolist()):
        name, unit = labels.metric(stream.batch, row)
        if by is None:
            attributes = labels.series(stream.batch, row)
        else:
            attributes = {key: labels.value(stream.batch, row, key) for key in by}
        group = Group(name, unit, tuple(attributes.items()))
        # Texts, since True == 1, and lists have no hash.
        known = (name, unit, repr(group.attributes), number if by is None else 0)
        of_series.append(numbers.setdefault(known, len(numbers)))
        if len(names) < len(numbers):
            names.append(group)
    held = np.array(of_series, np.int64)
    series = np.cumsum(points.first) - 1
    return Groups(names, held[series], np.bincount(held, minlength=len(names)))
