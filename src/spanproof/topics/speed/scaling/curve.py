"""Speed-ups over workers, drawn: what was measured, what laws say, and where they only guess."""

from __future__ import annotations

from collections.abc import Iterator
from math import isfinite
from typing import Final

import numpy as np

from spanproof.drawing.charts.plot import Plot, Scale
from spanproof.drawing.charts.shapes import circle, line, polygon, polyline, text, titled
from spanproof.topics.speed.scaling.estimate import AtWorkers
from spanproof.topics.speed.scaling.intervals import Fit
from spanproof.topics.speed.scaling.report import FittedSeries
from spanproof.topics.speed.scaling.sentences import number, within

COLOURS: Final = {"linear": "c8", "amdahl": "c2", "usl": "c0", "gustafson": "c1"}
TOP, BOTTOM, LEFT, RIGHT = 56, 356, 56, 556
_STEPS: Final = 48  # of a curve on each side of the last measurement
_TICKS: Final = 6


def curve(fitted: FittedSeries) -> Iterator[str]:
    """The measured values with their intervals, and every law that was fitted."""
    scaling = fitted.scaling
    counts, last = scaling.counts, scaling.counts[-1].workers
    most = max(
        [2 * last if scaling.fits else last * 1.1, *(one.workers for one in fitted.foretold)]
    )
    high = max(max(at.value.value, min(at.value.high or 0, 2 * at.value.value)) for at in counts)
    for name in scaling.best[:1]:
        caption = scaling.fits[name].at(np.array([last, most], np.float64))
        high = max(high, *(one.value for one in caption if isfinite(one.value)))
    plot = Plot(Scale(0, most, LEFT, RIGHT), Scale(0, 1.12 * high, BOTTOM, TOP))
    yield from plot.x_axis({workers: number(workers) for workers in plot.x.ticks(_TICKS)})
    yield from plot.y_axis({value: number(value) for value in plot.y.ticks(_TICKS)})
    is_speedup = scaling.measure == "speed-up"
    yield text(LEFT, TOP - 10, f"{'speed-up' if is_speedup else 'per second'}, by workers", "dim")
    if is_speedup:
        end = min(plot.x.high, plot.y.high)
        ideal = line(*plot.at(0, 0), *plot.at(end, end), "axis ideal")
        yield titled("each worker does as much as one alone", ideal)
    for name, fit in scaling.fits.items():
        if name in scaling.best[:1] or name != "linear":
            law = _law(fit, plot, last, is_best=name in scaling.best[:1])
            yield plot.clip(titled(f"{fit.law.title}: {fit.law.formula}", *law))
    for at in counts:
        marks = _measured(at, plot, odd=at.workers in scaling.superlinear)
        yield titled(f"{at.workers:,} workers: {within(at.value)}", *marks)


def _law(fit: Fit, plot: Plot, last: int, *, is_best: bool) -> Iterator[str]:
    """Solid as far as was measured, dashed beyond; the best one with its interval."""
    n = np.append(np.linspace(min(1, last), last, _STEPS), np.linspace(last, plot.x.high, _STEPS))
    estimates, colour = list(zip(n.tolist(), fit.at(n), strict=True)), COLOURS[fit.name]
    if is_best and len(fit.drawn):
        edge = [plot.at(workers, each.low or 0) for workers, each in estimates]
        edge += [plot.at(workers, each.high or 0) for workers, each in reversed(estimates)]
        yield polygon(edge, f"band fill-{colour}")
    points = [plot.at(workers, each.value) for workers, each in estimates]
    style = f"stroke-{colour} best" if is_best else f"stroke-{colour}"
    yield polyline(points[:_STEPS], style)
    yield polyline(points[_STEPS:], f"{style} beyond")


def _measured(at: AtWorkers, plot: Plot, *, odd: bool) -> Iterator[str]:
    value = at.value
    if value.low is not None and value.high is not None:
        ends = max(value.low, 0), min(value.high, plot.y.high)
        yield polyline([plot.at(at.workers, end) for end in ends], "stroke-ink", 1.4)
    yield circle(*plot.at(at.workers, value.value), 3.6, "fill-c1" if odd else "fill-ink")
