"""The charts that a self-contained report has room for: of the newest points, by name."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields, replace
from itertools import islice
from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.findings.durations import moment
from spanproof.findings.printable import printable
from spanproof.page.documents.embedded import ServiceChart
from spanproof.page.metrics.chart import Choices, Drawing, draw_streams
from spanproof.page.signals import read_services
from spanproof.table.metrics import POINTS, Metrics
from spanproof.topics.metrics.labels import Labels
from spanproof.topics.metrics.streams import Stream, streams

CHARTS_MAX: Final = 200
POINTS_MAX: Final = 100_000
_TABLE_POINTS: Final = 1000  # small metrics share a table, since each one takes time to prepare


def choose_charts(metrics: Metrics) -> list[ServiceChart]:
    """One of each metric. If that lacks lines, also one for each service, while there is room."""
    notes, times = [], [metrics.numbers(batch, "time_unix_nano") for batch in POINTS]
    if metrics.n_points > POINTS_MAX:
        since = int(np.partition(np.concatenate(times), -POINTS_MAX)[-POINTS_MAX])
        masks: dict[str, Mask] = {b: own >= since for b, own in zip(POINTS, times, strict=True)}
        kept = metrics.keep_rows({"metrics": _count_points(metrics, masks) > 0, **masks})
        if kept.n_points < metrics.n_points:
            metrics, notes = kept, [f"not in this report: points before {moment(since)}"]
    charts, further = [], []
    for metric in islice(_split(metrics), CHARTS_MAX):
        drawing = metric.draw(metric.is_own, notes)
        charts.append(ServiceChart("", drawing.chart))
        if drawing.lacks_series:
            further += [(metric, service) for service in metric.list_services()]
    return charts + [
        ServiceChart(service, metric.draw(is_chosen, notes).chart)
        for metric, (service, is_chosen) in further[: CHARTS_MAX - len(charts)]
    ]


class _Metric:
    """One name in a table of several. Masks are by row of its metrics."""

    def __init__(
        self, name: str, is_own: Mask, table: Metrics, labels: Labels, every: list[Stream]
    ) -> None:
        self.is_own, self._name = is_own, printable(name)
        self._table, self._labels, self._streams = table, labels, every

    def list_services(self) -> list[tuple[str, Mask]]:
        """None if it has only one."""
        numbers, names = read_services(self._table)
        used = np.unique(numbers[self.is_own]).tolist()
        return [(printable(names[n]), self.is_own & (numbers == n)) for n in used if len(used) > 1]

    def draw(self, is_chosen: Mask, notes: list[str]) -> Drawing:
        """Draw it without advice, since a report cannot filter or group the series."""
        own = []
        for stream in self._streams:
            keep = is_chosen[self._table.numbers(stream.batch, "parent_id")[stream.ordered]]
            if keep.any():
                names = (field.name for field in fields(stream.points) if field.name != "repeated")
                columns = {name: getattr(stream.points, name)[keep] for name in names}
                own.append(replace(stream, points=replace(stream.points, **columns)))
        return draw_streams(self._name, self._table, self._labels, own, Choices(), notes)


def _split(metrics: Metrics) -> Iterator[_Metric]:
    codes, texts = metrics.codes("metrics", "name")
    sizes = np.bincount(codes, _count_points(metrics, {}))
    names = {code: texts[code].as_py() for code in np.flatnonzero(sizes).tolist()}
    chosen = np.array(sorted(names, key=names.__getitem__), np.int64)
    numbers = np.cumsum(sizes[chosen]) // max(_TABLE_POINTS, metrics.n_points // 20)
    for together in np.split(chosen, np.flatnonzero(np.diff(numbers)) + 1):
        is_kept = np.isin(codes, together)
        table = metrics.keep(is_kept, emptied=False)
        shared = table, Labels(table), list(streams(table))
        for code in together.tolist():
            yield _Metric(names[code], codes[is_kept] == code, *shared)


def _count_points(metrics: Metrics, masks: dict[str, Mask]) -> np.ndarray:
    """By row of the metrics; of a batch with a mask, only those points."""
    parents = [metrics.numbers(b, "parent_id")[masks.get(b, slice(None))] for b in POINTS]
    return np.bincount(np.concatenate(parents), minlength=len(metrics))
