"""The points of one metric as lines over time. `topics/metrics/steps.py` computes their values."""

from __future__ import annotations

import json
import math
from collections import Counter
from collections.abc import Callable
from typing import Any, Final, Literal, NamedTuple, TypeAlias

import numpy as np
from msgspec import structs

from spanproof.arrays import Float64, Int64, Mask
from spanproof.findings.credentials import hide_value
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.page.documents.metrics import MetricChart, MetricLine
from spanproof.page.signals import spell_value
from spanproof.table import views
from spanproof.table.metrics import Metrics
from spanproof.topics.metrics.distributions import Histograms
from spanproof.topics.metrics.labels import Labels
from spanproof.topics.metrics.measuring import Period
from spanproof.topics.metrics.steps import Steps, choose_period, is_counting
from spanproof.topics.metrics.streams import Stream, streams
from spanproof.topics.metrics.summaries import QUANTILES, name_kind
from spanproof.topics.metrics.temporality import DELTA
from spanproof.vocabulary.metrics import Data

STEPS_DEFAULT: Final = 60
LINES_MAX: Final = 12
GROUPS_MAX: Final = 2000  # lines that are computed, to choose the largest
KEYS_MAX: Final = 100
_NARROW_DOWN: Final = "; filter or group the series"
_HISTOGRAMS: Final = (Data.HISTOGRAM, Data.EXPONENTIAL_HISTOGRAM)
_Measure: TypeAlias = Literal["rate", "mean", "sum", "change"]


class Choices(NamedTuple):
    period: tuple[int, int] = (0, 2**64)
    match: Callable[[Metrics, str], Mask] | None = None  # the wanted rows of a batch of points
    by: list[str] | None = None  # None: the service, container, host and the point's attributes
    steps_max: int = STEPS_DEFAULT


class _Groups(NamedTuple):
    """The possible lines of one stream."""

    stream: Stream
    of_point: Int64  # −1 for none
    names: list[tuple[str, tuple[tuple[str, str], ...]]]  # the unit and the labels of each
    n_left_out: int  # series


class Drawing(NamedTuple):
    """If it `lacks_series`, there were too many for one chart."""

    chart: MetricChart
    lacks_series: bool


def draw_chart(name: str, metrics: Metrics, choices: Choices, notes: list[str]) -> MetricChart:
    own = list(streams(metrics))
    keys = sorted({key for stream in own for key in _list_keys(metrics, stream)})
    labels = Labels(metrics)
    chart = draw_streams(name, metrics, labels, own, choices, notes, advice=_NARROW_DOWN).chart
    return structs.replace(chart, keys=[printable(key) for key in keys[:KEYS_MAX]])


def draw_streams(
    name: str,
    metrics: Metrics,
    labels: Labels,
    own: list[Stream],
    choices: Choices,
    notes: list[str],
    *,
    advice: str = "",
) -> Drawing:
    """Draw some series of the table, without its keys. `advice` ends a note on left-out series."""
    every = [_group(metrics, labels, stream, choices) for stream in own]
    every = [groups for groups in every if groups.names]
    if not every:
        return Drawing(MetricChart(name, None, None, 0, [], [], notes), lacks_series=False)
    chosen = [(groups.stream, groups.of_point >= 0) for groups in every]
    over = choose_period(chosen, *choices.period, choices.steps_max)
    is_alone = sum(len(groups.names) for groups in every) == 1
    with np.errstate(all="ignore"):  # an infinite point gives an unknown value
        sizes = [
            (-size, groups.names[group], number, group)
            for number, groups in enumerate(every)
            for group, size in enumerate(
                [0.0] if is_alone else _measure_sizes(metrics, groups, over)
            )
        ]
        largest = [(number, group) for *_, number, group in sorted(sizes)[:LINES_MAX]]
        lines, omissions = dict[tuple[int, int], MetricLine](), Counter[str]()
        for number, groups in enumerate(every):
            if shown := [group for of, group in largest if of == number]:
                drawn = _draw_lines(metrics, groups, shown, over, omissions)
                lines |= {(number, group): line for group, line in zip(shown, drawn, strict=True)}
    notes = [*notes, *(text.format(f"{n:,}") for text, n in omissions.items() if n)]
    if n_smaller := len(sizes) - len(largest):
        notes.append(f"not shown: {plural(n_smaller, 'smaller line')}{advice}")
    if n_left_out := sum(groups.n_left_out for groups in every):
        notes.append(f"not compared: {n_left_out:,} more series{advice}")
    if any(groups.stream.data == Data.SUMMARY for groups in every):
        notes.append("not shown: the quantiles of a summary, which cannot be combined")
    start_us, end_us = over.begin_ns // 1000, over.end_ns // 1000
    chart = MetricChart(
        name, start_us, end_us, over.steps, [*map(lines.__getitem__, largest)], [], notes
    )
    return Drawing(chart, lacks_series=bool(n_smaller or n_left_out))


def _group(metrics: Metrics, labels: Labels, stream: Stream, choices: Choices) -> _Groups:
    """Series with equal labels share a line, so it continues after a restart."""
    points, batch = stream.points, stream.batch
    series, rows = np.cumsum(points.first) - 1, stream.ordered[points.first]
    is_inside = (points.time >= max(choices.period[0], 1)) & (points.time < choices.period[1])
    is_chosen: Mask = np.bincount(series[is_inside], minlength=rows.size) > 0
    if choices.match:
        is_chosen &= choices.match(metrics, batch)[rows]
    of_series, numbers = np.full(rows.size, -1), dict[Any, int]()
    for number in np.flatnonzero(is_chosen).tolist():
        row = int(rows[number])
        if choices.by is None:
            values = labels.source(batch, row) | labels.series(batch, row)
        else:
            values = {key: labels.value(batch, row, key) for key in choices.by}
        spelled = sorted((key, _spell(value)) for key, value in values.items() if value is not None)
        name = labels.metric(batch, row)[1], tuple(spelled)
        if name in numbers or len(numbers) < GROUPS_MAX:
            of_series[number] = numbers.setdefault(name, len(numbers))
        elif choices.by is None:  # finding all labels of a series is slow
            break
    n_left_out = int((is_chosen & (of_series < 0)).sum())
    return _Groups(stream, of_series[series], list(numbers), n_left_out)


def _spell(value: Any) -> str:
    if isinstance(value, list | dict):
        return json.dumps(value, ensure_ascii=False, default=bytes.hex)
    return spell_value(value)


def _list_keys(metrics: Metrics, stream: Stream) -> list[str]:
    codes, texts = metrics.codes(f"{stream.batch[:-1]}_attributes", "key")
    keys: list[str] = views.taken(texts, np.unique(codes)).to_pylist()
    return keys


def _measure(stream: Stream, steps: Steps) -> tuple[_Measure, Float64]:
    if is_counting(stream):
        return "rate", steps.measure_rates()
    if stream.data == Data.GAUGE:
        return "mean", steps.measure_means()
    return "change" if stream.temporality == DELTA else "sum", steps.measure_sums()


def _measure_sizes(metrics: Metrics, groups: _Groups, over: Period) -> list[float]:
    steps = Steps(
        metrics, groups.stream, groups.of_point, len(groups.names), over._replace(steps=1)
    )
    sizes: list[float] = np.nan_to_num(np.abs(_measure(groups.stream, steps)[1][:, 0])).tolist()
    return sizes


def _draw_lines(
    metrics: Metrics, groups: _Groups, chosen: list[int], over: Period, omissions: Counter[str]
) -> list[MetricLine]:
    """Adds to `omissions`, whose keys are notes with a place for their count."""
    stream, points = groups.stream, groups.stream.points
    numbers = np.full(len(groups.names) + 1, -1)
    numbers[chosen] = np.arange(len(chosen))
    of_point = numbers[groups.of_point]
    steps = Steps(metrics, stream, of_point, len(chosen), over)
    measure, values = _measure(stream, steps)
    others: dict[str, Float64] = {}
    is_wrong = (points.overlap | points.conflict) & (measure in ("rate", "change"))
    if stream.batch != "number_points":
        others["mean"] = steps.measure_recorded_means()
    if stream.data in _HISTOGRAMS:
        quantiles = steps.measure_quantiles(QUANTILES)
        others |= {f"p{q * 100:.0f}": own for q, own in zip(QUANTILES, quantiles, strict=True)}
        is_unsound = ~Histograms(metrics, stream.batch).sound[stream.ordered] & (of_point >= 0)
        omissions["left out of the quantiles: miscounted histograms ({})"] += int(is_unsound.sum())
    n_wrong = int((is_wrong & (of_point >= 0)).sum())
    omissions["left out: points that overlap or contradict others ({})"] += n_wrong
    omissions["not shown: what {} series counted before the first point"] += int(
        steps.unplaced.sum()
    )
    n_series = np.bincount(of_point[points.first & (of_point >= 0)], minlength=len(chosen))
    return [
        MetricLine(
            labels=[(printable(key), printable(hide_value(key, text))) for key, text in labels],
            unit=printable(unit),
            type=name_kind(stream.data, is_monotonic=stream.monotonic),
            n_series=int(n_series[line]),
            measure=measure,
            values=_list_finite(values[line]),
            **{field: _list_finite(own[line]) for field, own in others.items()},
        )
        for line, (unit, labels) in enumerate(groups.names[group] for group in chosen)
    ]


def _list_finite(values: Float64) -> list[float | None]:
    return [value if math.isfinite(value) else None for value in values.tolist()]
