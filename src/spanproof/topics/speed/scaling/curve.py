"""Speed-ups over workers, drawn: what was measured, what laws say, and where they only guess.

Decides where everything lies in its box. Refuses to know colours, which are classes.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import isfinite
from typing import Final, NamedTuple

import numpy as np

from spanproof.findings.printable import escaped
from spanproof.topics.speed.scaling.estimate import AtWorkers
from spanproof.topics.speed.scaling.intervals import Estimate, Fit
from spanproof.topics.speed.scaling.report import FittedSeries
from spanproof.topics.speed.scaling.sentences import number, within

_STEPS: Final = 48  # of a curve on each side of the last measurement
_TICKS: Final = 6
_FAR: Final = 9  # heights of the box: what lies higher is drawn no higher, and cut off


class Box(NamedTuple):
    """A part of the picture, in px."""

    left: int
    top: int
    width: int
    height: int

    @property
    def right(self) -> int:
        return self.left + self.width

    @property
    def bottom(self) -> int:
        return self.top + self.height


class _Plot(NamedTuple):
    """Workers to the right, speed-up or throughput upwards."""

    box: Box
    workers: float
    value: float

    def at(self, workers: float, value: float) -> tuple[float, float]:
        y = min(max(value, 0.0), _FAR * self.value) if isfinite(value) else _FAR * self.value
        return (
            self.box.left + self.box.width * workers / self.workers,
            self.box.bottom - self.box.height * y / self.value,
        )


def curve(told: FittedSeries, box: Box) -> Iterator[str]:
    """The measured values with their intervals, and every law that was fitted."""
    scaling = told.scaling
    counts, last = scaling.counts, scaling.counts[-1].workers
    most = max([2 * last if scaling.fits else last * 1.1, *(one.workers for one in told.foretold)])
    high = max(max(at.value.value, min(at.value.high or 0, 2 * at.value.value)) for at in counts)
    for name in scaling.best[:1]:
        said = scaling.fits[name].at(np.array([last, most], np.float64))
        high = max(high, *(one.value for one in said if isfinite(one.value)))
    plot = _Plot(box, most, 1.12 * high)
    yield from _axes(plot, scaling.measure)
    size = f"{box.width} {box.height}"
    yield f'<svg x="{box.left}" y="{box.top}" width="{box.width}" height="{box.height}"'
    yield f' viewBox="{box.left} {box.top} {size}">'  # which cuts off what lies outside
    if scaling.measure == "speed-up":
        (x1, y1), (x2, y2) = plot.at(0, 0), plot.at(plot.value, plot.value)
        yield '<g><title>each worker does as much as one alone</title><line class="ideal"'
        yield f' x1="{x1:.1f}" y1="{y1:.1f}" x2="{x2:.1f}" y2="{y2:.1f}"/></g>'
    for name, fit in scaling.fits.items():
        if name in scaling.best[:1] or name != "linear":
            yield from _law(fit, plot, last, is_best=name in scaling.best[:1])
    yield "</svg>"
    for at in counts:
        yield from _measured(at, plot, odd=at.workers in scaling.superlinear)


def _axes(plot: _Plot, measure: str) -> Iterator[str]:
    box = plot.box
    for value in _ticks(plot.value):
        _x, y = plot.at(0, value)
        yield f'<line x1="{box.left}" x2="{box.right}" y1="{y:.1f}" y2="{y:.1f}"/>'
        yield f'<text class="dim end" x="{box.left - 8}" y="{y + 4:.1f}">{number(value)}</text>'
    for workers in _ticks(plot.workers):
        x, _y = plot.at(workers, 0)
        yield f'<text class="dim mid" x="{x:.1f}" y="{box.bottom + 18}">{number(workers)}</text>'
    told = measure if measure == "speed-up" else "per second"
    yield f'<text class="dim" x="{box.left}" y="{box.top - 10}">{told}, by workers</text>'


def _ticks(most: float) -> Sequence[float]:
    """Round numbers from 0 on, a handful."""
    step = 10 ** np.floor(np.log10(most / _TICKS))
    step *= next(factor for factor in (1, 2, 5, 10) if most / (factor * step) <= _TICKS)
    ticks: list[float] = (np.arange(int(most / step) + 1) * step).tolist()
    return ticks


def _law(fit: Fit, plot: _Plot, last: int, *, is_best: bool) -> Iterator[str]:
    """Solid as far as was measured, dashed beyond; the best one with its interval."""
    inside = np.linspace(min(1, last), last, _STEPS)
    beyond = np.linspace(last, plot.workers, _STEPS)
    style = f"{fit.name} best" if is_best else fit.name
    yield f"<g><title>{escaped(f'{fit.law.title}: {fit.law.formula}')}</title>"
    if is_best and len(fit.drawn):
        n = np.concatenate([inside, beyond])
        said = fit.at(n)
        edge = [plot.at(*p) for p in zip(n.tolist(), (s.low or 0 for s in said), strict=True)]
        edge += [
            plot.at(*p)
            for p in reversed(list(zip(n.tolist(), (s.high or 0 for s in said), strict=True)))
        ]
        yield f'<path class="band {fit.name}" d="{_path(edge)}z"/>'
    for n, more in ((inside, ""), (beyond, " beyond")):
        points = [plot.at(w, s.value) for w, s in zip(n.tolist(), fit.at(n), strict=True)]
        yield f'<path class="{style}{more}" d="{_path(points)}"/>'
    yield "</g>"


def _path(points: Sequence[tuple[float, float]]) -> str:
    return "M" + "L".join(f"{x:.1f} {y:.1f}" for x, y in points)


def _measured(at: AtWorkers, plot: _Plot, *, odd: bool) -> Iterator[str]:
    value: Estimate = at.value
    x, y = plot.at(at.workers, value.value)
    told = f"{at.workers:,} workers: {within(value)}"
    yield f"<g><title>{escaped(told)}</title>"
    if value.low is not None and value.high is not None:
        (_x, low), (_x, high) = plot.at(0, value.low), plot.at(0, min(value.high, plot.value))
        yield f'<line class="bar" x1="{x:.1f}" x2="{x:.1f}" y1="{low:.1f}" y2="{high:.1f}"/>'
    style = ' class="odd"' if odd else ""
    yield f'<circle cx="{x:.1f}" cy="{y:.1f}" r="3.6"{style}/></g>'
