"""How work scales, as lines of text: a table by workers, the laws, what was at work over time."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.drawing.tables import more, table
from spanproof.findings.durations import duration, plural, unread
from spanproof.topics.speed.scaling.estimate import AtWorkers, Scaling
from spanproof.topics.speed.scaling.laws import LAWS
from spanproof.topics.speed.scaling.report import FittedSeries, ScalingReport
from spanproof.topics.speed.scaling.sentences import best, laws, number, percent, title, within

_BARS: Final = " ▁▂▃▄▅▆▇█"
_ROWS_MAX: Final = 40  # numbers of workers
_PLAIN: Final = " .:-=+*%#"


def text(report: ScalingReport, *, top: int = 20, ascii_only: bool = False) -> str:
    """The report as text, of at most `top` series."""
    lines = []
    if not report.series:
        lines.append("no runs: no span has a start and a later end")
    for told in report.series[:top]:
        lines += [*_series(told, _PLAIN if ascii_only else _BARS), ""]
    lines += more(len(report.series) - top, "group")
    for why, n in report.left_out.items():
        lines.append(f"{plural(n, 'span')} left out: {why}")
    if report.unread:
        lines.append(unread(report.unread))
    return "\n".join(lines).rstrip("\n") + "\n"


def _series(told: FittedSeries, bars: str) -> Iterator[str]:
    scaling = told.scaling
    n = sum(len(at.runs) for at in scaling.counts) + len(scaling.unknown)
    yield f"{title(scaling)}: {plural(n, 'run')}"
    if scaling.unknown:
        yield from _unknown(told, bars)
    if not scaling.counts:
        return
    yield f"  {_alone(scaling)}"
    yield ""
    shown = scaling.counts[:_ROWS_MAX]
    yield from table([_head(scaling), *(_row(at, scaling) for at in shown)])
    if left_out := len(scaling.counts) - len(shown):
        yield f"… {plural(left_out, 'more number')} of workers: --format json lists them"
    yield ""
    yield "active spans over time, in a typical run"
    for at in shown:
        yield f"  {at.workers:>5,}  {_profile(told.profiles[at.workers], at.workers, bars)}"
    yield ""
    yield from _laws(told)


def _alone(scaling: Scaling) -> str:
    """What a speed-up is measured against."""
    if scaling.alone_from == "recorded":
        alone = sorted(run.sequential_ns or 0 for at in scaling.counts for run in at.runs)
        return f"sequential time: {duration(alone[len(alone) // 2])}, as recorded"
    if scaling.alone_from:
        return "sequential time: taken from the runs with one worker"
    return "no sequential time is recorded, so the table shows throughput instead of speed-up"


def _head(scaling: Scaling) -> tuple[str, ...]:
    value = "speed-up" if scaling.measure == "speed-up" else "per second"
    return (
        "workers", "runs", "time", value, "efficiency", "serial", "single", "idle",
        "imbalance", "slower",
    )  # fmt: skip


def _row(at: AtWorkers, scaling: Scaling) -> tuple[str, ...]:
    speedup = scaling.measure == "speed-up"
    return (
        f"{at.workers:,}",
        f"{len(at.runs):,}",
        duration(at.length_ns),
        within(at.value),
        percent(at.value.value / at.workers) if speedup else "",
        percent(at.serial.value) if at.serial else "",
        percent(at.single),
        percent(at.idle),
        percent(at.imbalance),
        "" if at.slower is None else f"{number(at.slower)} ×",
    )


def _profile(levels: tuple[float, ...], most: float, bars: str) -> str:
    """A character for each part of the time; a full one: as many at work as there are workers."""
    top = max(most, *levels, 1e-9)
    return "".join(bars[round((len(bars) - 1) * level / top)] for level in levels).rstrip()


def _unknown(told: FittedSeries, bars: str) -> Iterator[str]:
    """Runs of whom nobody says how many workers they had."""
    runs = told.scaling.unknown
    yield f"  {plural(len(runs), 'run')} without a number of workers; help: add --workers N"
    if 0 not in told.profiles:
        return
    middle = sorted(runs, key=lambda run: run.length_ns)[len(runs) // 2]
    length, at_work = duration(middle.length_ns), number(middle.at_work)
    yield f"  a typical one took {length}, with {at_work} spans active on average"
    yield f"  {_profile(told.profiles[0], 0, bars)}"


def _laws(told: FittedSeries) -> Iterator[str]:
    scaling = told.scaling
    width = len("Karp–Flatt")
    if scaling.superlinear:
        where = ", ".join(f"{n:,}" for n in scaling.superlinear)
        yield (
            f"superlinear on {where} workers: each is faster than a single worker, usually "
            "because of caches"
        )
    yield "laws"
    for _name, law, said in laws(told):
        yield f"  {law:<{width}}  {said}"
    if said := best(scaling):
        yield f"  {said}"
    for one in told.foretold:
        value = f"{scaling.measure} {within(one.value)} by {LAWS[one.law].title}"
        beyond = ", extrapolated beyond twice the workers measured" if one.beyond else ""
        yield f"  on {one.workers:,} workers: {value}{beyond}"
