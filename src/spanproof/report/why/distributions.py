"""The symptom's durations in both periods, on one logarithmic axis. Places are percentages."""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from spanproof.diagnosis.why.model import Figures, Symptom
from spanproof.findings.durations import plural, roughly
from spanproof.report.why.figures import percent

_SECOND_NS: Final = 10**9
_DECADES_NS: Final = tuple(10**power for power in range(11))
_LONG_NS: Final = tuple(n * _SECOND_NS for n in (60, 600, 3600, 36_000, 86_400, 864_000))
_TICKS_MAX: Final = 10
_NARROW_GAP: Final = 22  # between the labels that a narrow page keeps
_TOPS: Final = (0.02, 0.05, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.8, 1.0)


class Bar(NamedTuple):
    """A bucket that holds requests."""

    left: float
    width: float
    height: float
    title: str


class Mark(NamedTuple):
    """A quantile."""

    at: float
    name: str
    text: str


class Tick(NamedTuple):
    """A duration on the axis. A narrow page omits the labels of minor ones."""

    at: float
    text: str
    minor: bool


class Panel(NamedTuple):
    """One period."""

    about: str
    bars: list[Bar]
    marks: list[Mark]


class Distributions(NamedTuple):
    """Both periods at one scale. `top` is the share of requests at the top of a panel."""

    before: Panel
    during: Panel
    ticks: list[Tick]
    top: str


def distributions(symptom: Symptom) -> Distributions | None:
    """The picture, or None if the histogram is empty."""
    histogram = symptom.histogram
    bounds = [max(bound, 1) for bound in histogram.bounds_ns]
    periods = [counts for counts in (histogram.before, histogram.during) if any(counts)]
    if len(bounds) < 2 or not periods:
        return None
    if bounds[-1] <= bounds[0]:  # all requests took the same time
        bounds[-1] = 2 * bounds[0]
    tallest = max(max(counts) / sum(counts) for counts in periods)
    top = next(top for top in _TOPS if top >= tallest)
    return Distributions(
        _panel(symptom.before, histogram.before, bounds, top),
        _panel(symptom.during, histogram.during, bounds, top),
        _ticks(bounds),
        percent(top),
    )


def _at(ns: int, bounds: Sequence[int]) -> float:
    within = min(max(ns, bounds[0]), bounds[-1])
    return round(100 * math.log(within / bounds[0]) / math.log(bounds[-1] / bounds[0]), 2)


def _panel(figures: Figures, counts: Sequence[int], bounds: Sequence[int], top: float) -> Panel:
    total = sum(counts)
    bars = [
        Bar(
            _at(low, bounds),
            round(_at(high, bounds) - _at(low, bounds), 2),
            round(100 * n / total / top, 2),
            f"{roughly(low)} to {roughly(high)}: {plural(n, 'request')}, {percent(n / total)}",
        )
        for (low, high), n in zip(pairwise(bounds), counts, strict=False)
        if n
    ]
    marks = [
        Mark(_at(ns, bounds), name, roughly(ns))
        for name, ns in (("p50", figures.p50_ns), ("p99", figures.p99_ns))
        if ns is not None
    ]
    return Panel(f"{plural(figures.calls, 'request')}, {figures.errors:,} failed", bars, marks)


def _ticks(bounds: Sequence[int]) -> list[Tick]:
    """The finest series of round durations that fits, or else the ends of the axis."""
    low, high = bounds[0], bounds[-1]
    values: list[int] = []
    for tenths in ((10, 15, 20, 30, 40, 50, 70), (10, 20, 50), (10, 30), (10,)):
        steps = {decade * tenth // 10 for decade in _DECADES_NS for tenth in tenths}
        steps = {step for step in steps if step < _LONG_NS[0]}.union(_LONG_NS)
        values = sorted(step for step in steps if low <= step <= high)
        if len(values) <= _TICKS_MAX:
            break
    if len(values) < 2:
        values = [low, high]
    ticks, last = [], -math.inf
    for ns in values:
        at = _at(ns, bounds)
        minor = at - last < _NARROW_GAP
        last = last if minor else at
        ticks.append(Tick(at, roughly(ns), minor))
    return ticks
