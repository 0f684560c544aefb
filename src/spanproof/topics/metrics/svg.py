"""What metrics did over time, as a picture: a panel a metric, a line for each of its rows.

Decides layout and colours. Self-contained: no script, no font, no link; readable on light and dark
pages, titles as tooltips. Counters and histograms are shown by what they counted a second.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from spanproof.drawing.svg import document
from spanproof.findings.durations import duration, moment, plural, ticks
from spanproof.findings.printable import escaped, printable
from spanproof.topics.metrics.report import MetricsReport, number
from spanproof.topics.metrics.summaries import Summary

STEPS_MAX: Final = 120  # of a course over time
LINES_MAX: Final = 6  # of a panel
FINDINGS_MAX: Final = 10
_WIDTH, _LEFT, _TOP = 1000, 16, 74
_PANEL, _HEIGHT, _GAP = 464, 128, 40
_AXIS, _PLOT_TOP, _PLOT = 62, 10, 66  # the plot lies right of its axis
_ACROSS: Final = _PANEL - _AXIS
_COLOURS: Final = ("#2f7ab8", "#c4570b", "#3d8b5f", "#8a5ab5", "#b0892a", "#7a828e")
_COUNTED: Final = ("counter", "histogram", "exponential histogram", "summary")
_TITLE_MAX, _LEGEND_MAX, _SAID_MAX = 46, 22, 130
# No variables: not every viewer of SVG knows them.
_STYLE: Final = """\
svg{font:12px ui-monospace,Menlo,Consolas,monospace;background:#fff;color:#1a1f26}
text{fill:currentColor}.dim{opacity:.68}.head{font-weight:600;font-size:14px}
.name{font-weight:600}.end{text-anchor:end}.bad{fill:#c4570b}
line{stroke:#c9d0d9}path{fill:none;stroke-width:1.6;stroke-linejoin:round;stroke-linecap:round}
.dot{stroke-width:4}
@media(prefers-color-scheme:dark){svg{background:#14181d;color:#e3e7ec}line{stroke:#39424d}}"""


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
        parts += [f'<g transform="translate({x} {y})">', *_panel(report, panel), "</g>"]
        bottom = y + _HEIGHT
    parts += [_text(_LEFT, bottom + 14 + 18 * i, line, _SAID_MAX) for i, line in enumerate(lines)]
    height = bottom + 18 * len(lines) + 10
    length = report.end_unix_ns - report.begin_unix_ns
    head = f"{plural(report.points, 'point')} of {report.series:,} series"
    return document(
        _WIDTH,
        height,
        head,
        _STYLE,
        _text(_LEFT, 24, head, _SAID_MAX, "head"),
        _text(
            _LEFT,
            42,
            f"{duration(length)} from {moment(report.begin_unix_ns)}",
            _SAID_MAX,
            "dim",
        ),
        *parts,
    )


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
    base = _PLOT_TOP + _PLOT
    mark = "✗ " if panel.faulty else ""
    yield f"<g><title>{escaped(_tooltip(first))}</title>"
    yield _text(0, 0, mark + first.name, _TITLE_MAX, "name bad" if panel.faulty else "name")
    yield "</g>"
    yield _text(_PANEL, 0, _unit(first, counted=counted), 24, "end dim")
    for at in ticks(length_ns, 5):
        x = _AXIS + _ACROSS * at / max(length_ns, 1)
        yield f'<line x1="{x:.1f}" x2="{x:.1f}" y1="{_PLOT_TOP}" y2="{base}"/>'
        if x < _PANEL - 40:
            yield _text(x + 3, base + 12, duration(at), 12, "dim")
    yield f'<line x1="{_AXIS}" x2="{_PANEL}" y1="{base}" y2="{base}"/>'
    if not known:
        yield _text(_AXIS + 8, 48, "no trend: too few points", 60, "dim")
        return
    for rank, i in reversed(list(enumerate(order))):
        shape = _steps if counted else _line
        said = _named(panel.rows[i])
        yield f'<g stroke="{_COLOURS[rank]}"><title>{escaped(said or first.name)}</title>'
        yield from shape(courses[i], low, high)
        yield "</g>"
    for value in dict.fromkeys((low, high)):
        yield _text(_AXIS - 6, _place(value, low, high) + 4, number(value, unit), 16, "end dim")
    yield from _legend(panel, order)


def _course(row: Summary, length_ns: int, *, counted: bool) -> list[float | None]:
    """As it is, or by the second; what is infinite has no place in a picture."""
    each = length_ns / 1e9 / max(len(row.course), 1) if counted else 1.0
    return [None if v is None or not math.isfinite(v) else v / each for v in row.course]


def _mean(course: Sequence[float | None]) -> float:
    known = [abs(v) / len(course) for v in course if v is not None]
    return sum(known)


def _place(value: float, low: float, high: float) -> float:
    """Pixels from the top; halves, since the difference may be beyond the doubles."""
    apart = high / 2 - low / 2
    share = (value / 2 - low / 2) / apart if apart > 0 else 0.5 * (low != 0)
    return _PLOT_TOP + _PLOT - 3 - (_PLOT - 8) * share


def _steps(course: Sequence[float | None], low: float, high: float) -> Iterator[str]:
    """A level a step; broken where nothing is known."""
    width, path, open_ = _ACROSS / len(course), [], False
    for i, value in enumerate(course):
        if value is None:
            open_ = False
            continue
        y = _place(value, low, high)
        path.append(f"V{y:.1f}" if open_ else f"M{_AXIS + width * i:.1f} {y:.1f}")
        path.append(f"H{_AXIS + width * (i + 1):.1f}")
        open_ = True
    yield f'<path d="{"".join(path)}"/>'


def _line(course: Sequence[float | None], low: float, high: float) -> Iterator[str]:
    """From value to value, each in the middle of its step; few ones have dots."""
    width = _ACROSS / len(course)
    known = [
        f"{_AXIS + width * (i + 0.5):.1f} {_place(value, low, high):.1f}"
        for i, value in enumerate(course)
        if value is not None
    ]
    if known:
        yield f'<path d="M{"L".join(known)}"/>'
    if len(known) <= 24:
        yield f'<path class="dot" d="{"".join(f"M{at}h0" for at in known)}"/>'


def _legend(panel: Panel, order: Sequence[int]) -> Iterator[str]:
    """What the lines are called, if there are attributes that tell them apart."""
    if all(value is None for row in panel.rows for value in row.attributes.values()):
        return
    y, x = _PLOT_TOP + _PLOT + 27, float(_AXIS)
    for rank, i in enumerate(order):
        said = printable(_named(panel.rows[i]), _LEGEND_MAX)
        room = 22 + 7.3 * len(said)
        if x + room > _PANEL - 60 and rank:
            break
        yield f'<path stroke="{_COLOURS[rank]}" d="M{x:.1f} {y - 4}h10"/>'
        yield _text(x + 14, y, said, _LEGEND_MAX)
        x += room
    else:
        rank += 1
    if more := len(panel.rows) - rank:
        yield _text(_PANEL, y, f"{more:,} more", 16, "end dim")


def _named(row: Summary) -> str:
    return " · ".join("–" if v is None else str(v) for v in row.attributes.values())


def _unit(row: Summary, *, counted: bool) -> str:
    if row.kind == "counter":
        return f"{row.unit} a second".strip() if row.unit not in {"", "1"} else "a second"
    return "measurements a second" if counted else row.unit


def _tooltip(row: Summary) -> str:
    return printable(f"{row.name}: {row.temporality} {row.kind}".replace(":  ", ": "), 300)


def _text(x: float, y: float, said: str, most: int, style: str = "") -> str:
    named = f' class="{style}"' if style else ""
    return f'<text x="{x:.1f}" y="{y:.1f}"{named}>{escaped(printable(said, most))}</text>'
