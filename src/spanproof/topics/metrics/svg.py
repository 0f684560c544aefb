"""What metrics did over time, as a picture: a panel a metric, a line for each of its rows.

Counters and histograms are shown by what they counted a second.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.plot import Plot, Scale
from spanproof.drawing.charts.shapes import circle, path, polyline, text, titled, translate
from spanproof.drawing.charts.style import CHARACTER_PX
from spanproof.findings.durations import duration, moment, plural
from spanproof.findings.printable import printable
from spanproof.topics.metrics.report import MetricsReport, number
from spanproof.topics.metrics.summaries import Summary

STEPS_MAX: Final = 120  # of a course over time
LINES_MAX: Final = 6  # of a panel
FINDINGS_MAX: Final = 10
_WIDTH, _LEFT, _TOP = 1024, 16, 74
_PANEL, _HEIGHT, _GAP = 464, 136, 40
_AXIS, _PLOT_TOP, _PLOT = 62, 10, 66  # the plot lies right of its axis
_COUNTED: Final = ("counter", "histogram", "exponential histogram", "summary")
_TITLE_MAX, _LEGEND_MAX, _SAID_MAX = 46, 22, 130
_STYLE: Final = ".curve{stroke-width:1.6}"


class Panel(NamedTuple):
    """The rows of one metric, and whether it is known for a contradiction."""

    rows: list[Summary]
    faulty: bool


def svg(report: MetricsReport, *, top: int = 50) -> str:
    """The picture as an SVG document, of at most `top` metrics."""
    panels = _panels(report)
    lines = [f"{f.code}: {f.message}" for f in report.findings[:FINDINGS_MAX]]
    if (more := len(report.findings) - len(lines) + report.findings_left_out) > 0:
        lines.append(f"{plural(more, 'more finding')}: spanproof check --only metric lists them")
    if len(panels) > top:
        lines.insert(0, f"{plural(len(panels) - top, 'more metric')}: --top N shows N")
    parts, bottom = [], _TOP
    for i, panel in enumerate(panels[:top]):
        x = _LEFT + i % 2 * (_PANEL + _GAP)
        y = _TOP + i // 2 * _HEIGHT
        parts.append(translate(x, y, *_panel(report, panel)))
        bottom = y + _HEIGHT
    for i, line in enumerate(lines):
        parts.append(text(_LEFT, bottom + 14 + 18 * i, printable(line, _SAID_MAX)))
    height = bottom + 18 * len(lines) + 10
    length = report.end_unix_ns - report.begin_unix_ns
    head = f"{plural(report.points, 'point')} of {report.series:,} series"
    period = f"{duration(length)} from {moment(report.begin_unix_ns)}"
    heading = text(_LEFT, 24, head, "head"), text(_LEFT, 42, period, "dim")
    return chart(_WIDTH, height, head, *heading, *parts, style=_STYLE)


def _panels(report: MetricsReport) -> list[Panel]:
    """Metrics by name; those that contradict themselves first."""
    of: dict[tuple[str, str, str, str], list[Summary]] = {}
    for row in report.metrics:
        of.setdefault((row.name, row.unit, row.kind, row.temporality), []).append(row)
    named = {finding.evidence["metric"] for finding in report.findings}
    panels = [Panel(rows, rows[0].name in named) for rows in of.values()]
    return sorted(panels, key=lambda panel: not panel.faulty)


def _panel(report: MetricsReport, panel: Panel) -> Iterator[str]:
    first = panel.rows[0]
    counted = first.kind in _COUNTED
    length_ns = report.end_unix_ns - report.begin_unix_ns
    courses = [_course(row, length_ns, counted=counted) for row in panel.rows]
    order = sorted(range(len(courses)), key=lambda i: -_mean(courses[i]))[:LINES_MAX]
    known = [v for i in order for v in courses[i] if v is not None]
    low, high = min(known, default=0.0), max(known, default=0.0)
    low = min(low, 0.0) if counted or (low > 0 and low < high / 2) else low
    unit = "" if counted else first.unit
    upwards = Scale(low, high if high or low else 1, _PLOT_TOP + _PLOT, _PLOT_TOP + 4)
    plot = Plot(Scale(0, length_ns, _AXIS, _PANEL), upwards)
    mark, style = ("✗ ", "bold fill-red") if panel.faulty else ("", "bold")
    yield titled(_tooltip(first), text(0, 0, printable(mark + first.name, _TITLE_MAX), style))
    yield text(_PANEL, 0, printable(_unit(first, counted=counted), 24), "end dim")
    yield from plot.x_axis({ns: duration(ns) for ns in plot.x.ticks_ns(5)})
    if not known:
        yield text(_AXIS + 8, 48, "no trend: too few points", "dim")
        return
    yield from plot.y_axis({value: printable(number(value, unit), 16) for value in (low, high)})
    for rank, i in reversed(list(enumerate(order))):
        curve = _curve(plot, courses[i], f"c{rank}", counted=counted)
        yield titled(_named(panel.rows[i]) or first.name, *curve)
    yield from _legend(panel, order)


def _course(row: Summary, length_ns: int, *, counted: bool) -> list[float | None]:
    """As it is, or by the second; what is infinite has no place in a picture."""
    each = length_ns / 1e9 / max(len(row.course), 1) if counted else 1.0
    return [None if v is None or not math.isfinite(v) else v / each for v in row.course]


def _mean(course: Sequence[float | None]) -> float:
    known = [abs(v) / len(course) for v in course if v is not None]
    return sum(known)


def _curve(plot: Plot, course: list[float | None], colour: str, *, counted: bool) -> Iterator[str]:
    """Rates are steps. Other values lie in the middle of their step, with dots if they are few."""
    if counted:
        yield path(plot.steps(course), f"curve stroke-{colour}")
        return
    step = plot.x.high / max(len(course), 1)
    points = [plot.at(step * (i + 0.5), v) for i, v in enumerate(course) if v is not None]
    yield polyline(points, f"curve stroke-{colour}")
    if len(points) <= 24:
        yield from (circle(x, y, 2, f"fill-{colour}") for x, y in points)


def _legend(panel: Panel, order: Sequence[int]) -> Iterator[str]:
    """What the lines are called, if there are attributes that tell them apart."""
    if all(value is None for row in panel.rows for value in row.attributes.values()):
        return
    y, x = _PLOT_TOP + _PLOT + 31, float(_AXIS)
    for rank, i in enumerate(order):
        caption = printable(_named(panel.rows[i]), _LEGEND_MAX)
        room = 22 + CHARACTER_PX * len(caption)
        if x + room > _PANEL - 60 and rank:
            break
        yield path(f"M{x:.1f} {y - 4}h10", f"curve stroke-c{rank}")
        yield text(x + 14, y, caption)
        x += room
    else:
        rank += 1
    if more := len(panel.rows) - rank:
        yield text(_PANEL, y, f"{more:,} more", "end dim")


def _named(row: Summary) -> str:
    return " · ".join("–" if v is None else str(v) for v in row.attributes.values())


def _unit(row: Summary, *, counted: bool) -> str:
    if row.kind == "counter":
        return f"{row.unit} a second".strip() if row.unit not in {"", "1"} else "a second"
    return "measurements a second" if counted else row.unit


def _tooltip(row: Summary) -> str:
    kind = f"{row.temporality} {row.kind}" if row.temporality else row.kind
    return printable(f"{row.name}: {kind}", 300)
