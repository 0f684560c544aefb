"""What a set of runs says of how their work scales, and what it cannot say.

Decides which laws the data can support: a law is refused, with the reason, rather than fitted to
what cannot tell its parameters apart. Refuses to know how runs were found, and wording of reports.

Sources: Karp & Flatt 1990, Measuring parallel processor performance; Gunther 2007, ch. 4 to 6;
Burnham & Anderson 2002, Model selection, 2.4 and 2.6 (AICc, differences of 2).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import groupby
from math import log
from operator import attrgetter
from statistics import median
from typing import Final, NamedTuple

import numpy as np

from spanproof.topics.speed.scaling.intervals import Estimate, Fit, fit, mean_of, student
from spanproof.topics.speed.scaling.laws import LAWS
from spanproof.topics.speed.scaling.runs import Run, Series

RUNS_MAX: Final = 100  # of one worker count, for a fit
POINTS_MAX: Final = 400  # of all of them
ABOVE: Final = 1.02  # times the workers: a speed-up beyond that is superlinear
TIED: Final = 2.0  # of AICc
_USL_MOST: Final = 4  # the least that the most workers may be, and their ratio to the fewest
FIXED, GROWING, CHANGING = "fixed", "growing", "changing"


@dataclass(frozen=True, slots=True, kw_only=True)
class AtWorkers:
    """Runs with one number of workers. Shares and counts are medians over them."""

    workers: int
    runs: tuple[Run, ...]
    length_ns: int
    value: Estimate  # speed-up, or throughput
    serial: Estimate | None  # Karp and Flatt's e
    single: float  # Gustafson's s′: the share of time in which one span was at work, or none
    at_work: float
    idle: float
    imbalance: float | None
    slower: float | None  # tasks' lengths together, by what they take alone

    @property
    def typical(self) -> Run:
        """The run of median length."""
        return sorted(self.runs, key=attrgetter("length_ns", "row"))[(len(self.runs) - 1) // 2]


@dataclass(frozen=True, slots=True, kw_only=True)
class Scaling:
    """What a series of runs says."""

    series: Series
    measure: str  # speed-up, throughput
    alone_from: str  # where the sequential time is from: recorded, one worker, or nowhere
    work: str  # fixed, growing, changing with the workers
    counts: tuple[AtWorkers, ...]
    unknown: tuple[Run, ...] = ()  # of whom nobody says how many workers they had
    fits: dict[str, Fit] = field(default_factory=dict)
    refused: dict[str, str] = field(default_factory=dict)
    superlinear: tuple[int, ...] = ()  # worker counts
    trend: Estimate | None = None  # of e, for each worker more; superlinear runs have no such part

    @property
    def best(self) -> tuple[str, ...]:
        """The law that explains most for its parameters, and those as good; none to compare: ()."""
        told = {name: f.aicc for name, f in self.fits.items() if f.aicc is not None}
        if len(told) < 2:
            return ()
        least = min(told.values())
        near = [name for name, aicc in told.items() if aicc <= least + TIED]
        return tuple(sorted(near, key=lambda name: told[name]))

    @property
    def peak(self) -> Estimate | None:
        """On how many workers the USL has its most; None where no turn was seen."""
        usl = self.fits.get("usl")
        if usl is None or not (usl.parameters["coherency"].low or 0) > 0:
            return None
        contention, coherency = usl.law.parameters(np.vstack([usl.weights, usl.drawn])).T
        turning = np.maximum(coherency, 1e-18)  # where a sample has none, as far away as can be
        peaks = np.maximum(np.sqrt((1 - contention) / turning), 1)
        low, high = np.quantile(peaks[1:], [0.025, 0.975])
        return Estimate(float(peaks[0]), float(low), float(high))


class _Point(NamedTuple):
    run: Run
    workers: int
    value: float


def scaling_of(series: Series, runs: Sequence[Run]) -> Scaling:
    """What these runs, all of one series, say. O(runs log runs), and the fits."""
    known = sorted((r for r in runs if r.workers), key=attrgetter("workers", "row"))
    unknown = tuple(run for run in runs if not run.workers)
    work = _growth(known)
    alone_ns, source = _alone(known, work)
    points = [
        _Point(run, run.workers or 0, _value(run, alone_ns.get(run.row))) for run in known
    ]  # fmt: skip
    counts = tuple(
        _at(workers, list(of), alone_ns) for workers, of in groupby(points, attrgetter("workers"))
    )
    above = _superlinear(counts, is_speedup=bool(alone_ns))
    refused = {name: why for name in LAWS if (why := _refusal(name, counts, work, above))}
    some = _some(points, len(counts))
    fits = {
        name: fit(name, [p.workers for p in some], [p.value for p in some])
        for name in LAWS
        if name not in refused
    }
    return Scaling(
        series=series,
        measure="speed-up" if alone_ns else "throughput",
        alone_from=source,
        work=work,
        counts=counts,
        unknown=unknown,
        fits=fits,
        refused=refused,
        superlinear=above,
        trend=_trend(points) if alone_ns and not above else None,
    )


def _some(points: Sequence[_Point], n_counts: int) -> list[_Point]:
    """What is fitted: all, or as many of each worker count, evenly from first to last."""
    most = max(min(RUNS_MAX, POINTS_MAX // max(n_counts, 1)), 1)
    chosen: list[_Point] = []
    for _workers, of in groupby(points, attrgetter("workers")):
        chosen += _evenly(list(of), most)
    return _evenly(chosen, POINTS_MAX)


def _evenly(points: list[_Point], most: int) -> list[_Point]:
    step = max(len(points) / most, 1)
    return [points[int(i * step)] for i in range(min(len(points), most))]


def _growth(runs: Sequence[Run]) -> str:
    """Whether the work is the same on any number of workers, or grows as they do."""
    told = all(run.sequential_ns for run in runs)  # else by tasks; else it is taken to be fixed
    sizes: dict[int, list[float]] = {}
    for run in runs:
        size = run.sequential_ns if told else run.n_tasks
        sizes.setdefault(run.workers or 0, []).append(size or 1)
    if len(sizes) < 2:
        return FIXED
    x = [log(workers) for workers in sizes]
    y = [log(median(of)) for of in sizes.values()]
    slope = float(np.polyfit(x, y, 1)[0])
    return FIXED if abs(slope) < 0.25 else GROWING if 0.75 < slope < 1.25 else CHANGING


def _alone(runs: Sequence[Run], work: str) -> tuple[dict[int, float], str]:
    """(row of each run → how long its work takes alone, where that is from)."""
    if runs and all(run.sequential_ns for run in runs):
        return {run.row: float(run.sequential_ns or 0) for run in runs}, "recorded"
    single = [run.length_ns for run in runs if run.workers == 1]
    if single and work == FIXED:
        return dict.fromkeys((run.row for run in runs), sum(single) / len(single)), "one worker"
    return {}, ""


def _value(run: Run, alone_ns: float | None) -> float:
    """Speed-up; where it cannot be told, tasks a second, or runs where those are not counted."""
    return (alone_ns or max(run.n_tasks, 1) * 1e9) / run.length_ns


def _at(workers: int, points: Sequence[_Point], alone_ns: dict[int, float]) -> AtWorkers:
    runs = tuple(point.run for point in points)
    loads = [run.imbalance for run in runs if run.imbalance is not None]
    slower = [
        run.tasks_ns / run.sequential_ns for run in runs if run.sequential_ns and run.tasks_ns
    ]
    serial = None
    if alone_ns and workers > 1:
        serial = mean_of([_serial(point) for point in points])
    return AtWorkers(
        workers=workers,
        runs=runs,
        length_ns=round(median(run.length_ns for run in runs)),
        value=mean_of([point.value for point in points]),
        serial=serial,
        single=median(run.single for run in runs),
        at_work=median(run.at_work for run in runs),
        idle=median(run.idle for run in runs),
        imbalance=median(loads) if loads else None,
        slower=median(slower) if slower else None,
    )


def _serial(point: _Point) -> float:
    """e = (1/S − 1/p) / (1 − 1/p): the serial part that would explain the speed-up alone."""
    return (1 / point.value - 1 / point.workers) / (1 - 1 / point.workers)


def _superlinear(counts: Sequence[AtWorkers], *, is_speedup: bool) -> tuple[int, ...]:
    """Where each worker does more than one alone does; without speed-ups, than with the fewest."""
    if not counts:
        return ()
    first = counts[0]
    most = 1.0 if is_speedup else (first.value.high or first.value.value) / first.workers
    return tuple(
        at.workers
        for at in counts
        if at.workers > (1 if is_speedup else first.workers)
        and (at.value.value if at.value.low is None else at.value.low) / at.workers > ABOVE * most
    )


def _refusal(name: str, counts: Sequence[AtWorkers], work: str, above: Sequence[int]) -> str:
    """Why the data cannot support a law; "" where it can."""
    law, n = LAWS[name], [at.workers for at in counts]
    if len(n) < law.counts_min:
        return f"needs {law.counts_min} different numbers of workers, and the runs have {len(n)}"
    if work == CHANGING:
        return "the amount of work varies, but not in proportion to the workers"
    if name == "amdahl" and work == GROWING:
        return "needs a fixed amount of work, but here it grows with the workers"
    if name == "gustafson" and work == FIXED:
        return "needs work that grows with the workers, but here it is fixed"
    if name == "usl" and (n[-1] < _USL_MOST or n[-1] < _USL_MOST * n[0]):
        return f"needs a run with at least {_USL_MOST} times the workers of the smallest run"
    if above:
        return f"cannot explain the superlinear speed-up at {above[0]} workers"
    return ""


def _trend(points: Sequence[_Point]) -> Estimate | None:
    """By how much e rises with each worker; None where that cannot be told."""
    several = [point for point in points if point.workers > 1]
    freedom = len(several) - 2
    if len({point.workers for point in several}) < 2 or freedom < 1:
        return None
    x = np.array([point.workers for point in several], np.float64)
    y = np.array([_serial(point) for point in several])
    x -= x.mean()
    slope = float((x * y).sum() / (x * x).sum())
    rest = y - y.mean() - slope * x
    spread = student(freedom) * float(np.sqrt((rest**2).sum() / freedom / (x * x).sum()))
    return Estimate(slope, slope - spread, slope + spread)
