"""How work scales, as a picture: the curve with its laws, and the active spans over time."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.plot import Plot, Scale
from spanproof.drawing.charts.shapes import line, path, text, titled, translate
from spanproof.findings.durations import duration, plural
from spanproof.findings.printable import printable
from spanproof.topics.speed.scaling.curve import BOTTOM, COLOURS, TOP, curve
from spanproof.topics.speed.scaling.report import FittedSeries, ScalingReport
from spanproof.topics.speed.scaling.sentences import best, laws, number, title

SERIES_MAX: Final = 20
PROFILES_MAX: Final = 6
_WIDTH: Final = 1000
_LEFT, _RIGHT = 640, 960  # of the profiles
_LINE_PX: Final = 18
_SAID_MAX: Final = 132  # characters: about as wide as the picture
_STYLE: Final = """\
.ideal{stroke-dasharray:2 4}.best{stroke-width:2.2}.beyond{stroke-dasharray:6 4}
.band{opacity:.16}.work{fill:var(--c0);fill-opacity:.5}
"""


def svg(report: ScalingReport) -> str:
    """The picture as an SVG document; a part for each series of runs."""
    parts, top = [], 0
    for fitted in report.series[:SERIES_MAX]:
        lines = list(_said(fitted))
        parts.append(translate(0, top, *_one(fitted), *_below(lines)))
        top += BOTTOM + 56 + _LINE_PX * len(lines)
    if (left_out := len(report.series) - SERIES_MAX) > 0:
        parts.append(text(16, top + 14, f"{left_out:,} more series: --format json", "dim"))
        top += 30
    if not report.series:
        parts.append(text(16, 24, "no runs: no span has a start and a later end", "head"))
        top = 40
    return chart(_WIDTH, top, _title(report), *parts, style=_STYLE)


def _title(report: ScalingReport) -> str:
    return "; ".join(title(told.scaling) for told in report.series[:SERIES_MAX]) or "no runs"


def _one(fitted: FittedSeries) -> Iterator[str]:
    scaling = fitted.scaling
    n = sum(len(at.runs) for at in scaling.counts) + len(scaling.unknown)
    yield text(16, 24, printable(f"{title(scaling)}: {plural(n, 'run')}"), "head")
    if scaling.counts:
        yield from curve(fitted)
    yield from _profiles(fitted)


def _profiles(fitted: FittedSeries) -> Iterator[str]:
    """Spans at work over time: a strip for each number of workers, to one scale."""
    shown = _spread(sorted(fitted.profiles), PROFILES_MAX)
    if not shown:
        return
    yield text(_LEFT, TOP - 10, "active spans over time, in a typical run", "dim")
    most = max(*shown, *(max(fitted.profiles[n]) for n in shown), 1)
    height = (BOTTOM - TOP) / len(shown)
    length = {at.workers: at.length_ns for at in fitted.scaling.counts}
    for i, workers in enumerate(shown):
        base = TOP + height * (i + 1) - 6
        levels = fitted.profiles[workers]
        plot = Plot(Scale(0, 1, _LEFT, _RIGHT), Scale(0, most, base, base - height + 24))
        caption = (
            f"{plural(workers, 'worker')}, {duration(length[workers])}" if workers else "a run"
        )
        area = path(f"{plot.steps(levels)}V{base:.1f}H{_LEFT}z", "work")
        yield titled(f"{caption}: {number(sum(levels) / len(levels))} on average", area)
        yield line(_LEFT, base, _RIGHT, base, "grid")
        yield text(_LEFT, plot.y.end - 4, caption)


def _spread(counts: list[int], most: int) -> list[int]:
    """At most so many of them, from the first to the last."""
    if len(counts) <= most:
        return counts
    return [counts[round(i * (len(counts) - 1) / (most - 1))] for i in range(most)]


def _said(told: FittedSeries) -> Iterator[tuple[str, str]]:
    """(the law whose curve it is about, or ""; a line below the picture)."""
    if not told.scaling.counts:
        yield "", "the number of workers is unknown; help: add --workers N"
        return
    for name, law, said in laws(told):
        yield name, f"{law}: {said}"
    if said := best(told.scaling):
        yield "", said


def _below(lines: list[tuple[str, str]]) -> Iterator[str]:
    for i, (name, sentence) in enumerate(lines):
        y = BOTTOM + 48 + _LINE_PX * i
        if name:
            yield path(f"M16 {y - 4}h20", f"stroke-{COLOURS[name]} best")
        yield text(44, y, printable(sentence, _SAID_MAX))
