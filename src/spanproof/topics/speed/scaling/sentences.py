"""Figures of scaling in words, for text and pictures alike."""

from __future__ import annotations

from collections.abc import Iterator

from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.topics.speed.scaling.estimate import Scaling
from spanproof.topics.speed.scaling.intervals import Estimate, Fit
from spanproof.topics.speed.scaling.laws import LAWS
from spanproof.topics.speed.scaling.report import FittedSeries


def title(scaling: Scaling) -> str:
    """ "shop · resize, on threads"."""
    series = scaling.series
    name = series.workload or series.name
    where = " · ".join(printable(part) for part in (series.service, name) if part) or "(no name)"
    return f"{where}, on {printable(series.executor)}" if series.executor else where


def number(value: float) -> str:
    """Three digits that count, and no exponent where it can be done without."""
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def within(estimate: Estimate, unit: str = "") -> str:
    """ "3.1 (2.9 to 3.3)"."""
    if estimate.low is None or estimate.high is None:
        return f"{number(estimate.value)}{unit}"
    low, high = number(max(estimate.low, 0.0)), number(estimate.high)
    return f"{number(estimate.value)}{unit} ({low} to {high}{unit})"


def percent(value: float | None) -> str:
    return "" if value is None else f"{round(100 * value):,} %"


def _part(estimate: Estimate) -> str:
    """A share as per cent with its interval."""
    return within(Estimate(*(None if v is None else 100 * v for v in estimate)), " %")  # type: ignore[arg-type] # the first is never None


def of_law(fit: Fit, scaling: Scaling) -> str:
    """What a law's parameters say."""
    if fit.name == "usl":
        contention, coherency = fit.parameters["contention"], fit.parameters["coherency"]
        return f"contention {_part(contention)}, coherency {_part(coherency)}; {_turn(scaling)}"
    serial = fit.parameters["serial"]
    told = f"serial part {_part(serial)}"
    if fit.name == "amdahl" and scaling.measure == "speed-up":
        least = 1 / serial.value if serial.value > 1e-6 else None
        told += f", so never more than {number(least)} times as fast" if least else ""
    return told


def _turn(scaling: Scaling) -> str:
    if scaling.peak is None:
        return f"no slowdown up to {plural(scaling.counts[-1].workers, 'worker')}"
    peak = scaling.peak
    told = f"peak at {within(peak)} workers"
    beyond = peak.value > 2 * scaling.counts[-1].workers
    return f"{told}, which is extrapolated" if beyond else told


def laws(told: FittedSeries) -> Iterator[tuple[str, str, str]]:
    """(name of a law that was fitted, or "", its title, what it says or why it is not fitted)."""
    scaling = told.scaling
    for name, law in LAWS.items():
        if name == "linear":
            continue
        if name in scaling.refused:
            yield "", law.title, f"not fitted: {scaling.refused[name]}"
        else:
            yield name, law.title, of_law(scaling.fits[name], scaling)
    if scaling.trend is not None:
        yield "", "Karp–Flatt", _trend(scaling.trend)


def _trend(trend: Estimate) -> str:
    if trend.low is not None and trend.low > 0:
        return "the serial part grows with the workers: they slow each other down"
    if trend.high is not None and trend.high < 0:
        return "the serial part falls as workers are added: the first ones add the most overhead"
    return "the serial part is the same at all numbers of workers, within the noise"


def best(scaling: Scaling) -> str:
    """Which law explains most for its parameters; "" where none can be compared."""
    if not scaling.best:
        return ""
    first, *others = (LAWS[name].title for name in scaling.best)
    off = f", off by {percent(scaling.fits[scaling.best[0]].misfit)} at most"
    if not others:
        return f"{first} fits best{off}"
    return f"{first} fits{off}; the data cannot separate it from {' and '.join(others)} (AICc)"
