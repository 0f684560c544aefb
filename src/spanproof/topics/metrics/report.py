"""What metrics say, as plain values, as text and as JSON.

Decides words, columns and spelling. Refuses to know tables. The same report gives the same bytes.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Final

from rich.cells import cell_len, set_cell_size

from spanproof.drawing.json_text import written
from spanproof.drawing.tables import more, table
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.topics.metrics.ranks import Estimate
from spanproof.topics.metrics.summaries import Summary

SCHEMA: Final = "spanproof.metrics/1"
ROWS_MAX: Final = 50  # of a table of text
WIDTH_PIPED: Final = 100
_NAME_MIN: Final = 24
_SENTENCE_MAX: Final = 1000
_BARS: Final = "▁▂▃▄▅▆▇█"
_PREFIXES: Final = ((1e12, " T"), (1e9, " G"), (1e6, " M"), (1e3, " k"), (1.0, ""))
_SECONDS: Final = ((1.0, " s"), (1e-3, " ms"), (1e-6, " µs"), (1e-9, " ns"))
_TIMES: Final = {"s": 1.0, "ms": 1e-3, "us": 1e-6, "µs": 1e-6, "ns": 1e-9}  # units, in seconds
_GAUGES: Final = ("gauge", "up-down counter")
_TABLES: Final = {  # heading: kinds of metrics in it
    "gauges and up-down counters": _GAUGES,
    "counters": ("counter",),
    "histograms and summaries": ("histogram", "exponential histogram", "summary"),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class MetricsReport:
    """Summaries of metrics, and what stands against adding them up."""

    points: int
    series: int
    repeated: int  # points delivered again, and counted once
    begin_unix_ns: int  # of the time that courses tell of
    end_unix_ns: int
    metrics: tuple[Summary, ...]
    findings: tuple[Finding, ...] = ()
    findings_left_out: int = 0
    lacking: str = ""


# -- JSON


def json(report: MetricsReport) -> str:
    """The report as JSON text."""
    return written(
        {
            "schema": SCHEMA,
            "points": report.points,
            "series": report.series,
            "repeated": report.repeated,
            "begin_unix_ns": report.begin_unix_ns,
            "end_unix_ns": report.end_unix_ns,
            "reason": report.lacking,
            "metrics": [_plain(summary) for summary in report.metrics],
            "findings": [
                {
                    "code": finding.code,
                    "severity": finding.severity.label,
                    "message": finding.message,
                    "evidence": finding.evidence,
                }
                for finding in report.findings
            ],
        }
    )


def _plain(summary: Summary) -> dict[str, Any]:
    """JSON has no infinities: they are told as null, what lies within them as unbounded."""
    told = asdict(summary)
    told["quantiles"] = {f"{q:g}": asdict(e) for q, e in summary.quantiles.items()}
    found: dict[str, Any] = _finite(told)
    return found


def _finite(value: Any) -> Any:
    match value:
        case float():
            return value if math.isfinite(value) else None
        case dict():
            return {str(key): _finite(held) for key, held in value.items()}
        case list() | tuple():
            return [_finite(held) for held in value]
        case bytes():
            return value.hex()
    return value


# -- text


def text(report: MetricsReport, *, width: int = WIDTH_PIPED, top: int = ROWS_MAX) -> str:
    """A table for each kind of metric, its course over time drawn, and findings in sentences."""
    lines = [f"{plural(report.points, 'point')} of {report.series:,} series"]
    if report.repeated:
        lines[0] += f"; {report.repeated:,} of them duplicates, counted once"
    if report.lacking:
        lines.append(report.lacking)
    for heading, kinds in _TABLES.items():
        rows = [summary for summary in report.metrics if summary.kind in kinds]
        if rows:
            lines += ["", *_table(heading, rows, max(width, 60), top)]
    if report.findings:
        lines.append("")
        for finding in report.findings:
            lines.append(f"{finding.code}: {printable(finding.message, _SENTENCE_MAX)}")
        if report.findings_left_out > 0:
            lines.append(
                f"… {report.findings_left_out:,} more: spanproof check --only metric lists them"
            )
    return "\n".join(lines) + "\n"


def _table(heading: str, rows: Sequence[Summary], width: int, top: int) -> Iterator[str]:
    shown = rows[:top]
    cells = [_cells(summary) for summary in shown]
    head = list(max((len(row), i, row) for i, row in enumerate(cells))[2])
    told = [[row.get(column, "–") for column in head] for row in cells]
    widths = [max(map(len, column)) for column in zip(head, *told, strict=True)]
    course = max(len(summary.course) for summary in shown)
    room = max(width - sum(widths) - 2 * len(widths) - course - 2, _NAME_MIN, len(heading))
    named = min(room, max(cell_len(text) for text in [heading, *map(_name, shown)]))
    lines = [[set_cell_size(heading, named), *head, "trend"]]
    for summary, row in zip(shown, told, strict=True):
        least = None if summary.kind in _GAUGES else 0.0
        lines.append([_name(summary, named), *row, sparkline(summary.course, least)])
    yield from table(lines, "<>", "")
    yield from more(len(rows) - top, "row")


def _cells(summary: Summary) -> dict[str, str]:
    """What stands in a row, by its column."""

    def told(value: float | None) -> str:
        return number(value, summary.unit)

    row = {"series": f"{summary.series:,}"}
    if summary.kind == "counter":
        rate = summary.per_s
        if rate is not None:  # seconds a second
            rate *= _TIMES.get(summary.unit, 1.0)
        return row | {"total": told(summary.total), "per s": number(rate)}
    if summary.kind in _GAUGES:
        return row | {
            "min": told(summary.low),
            "mean": told(summary.mean),
            "max": told(summary.high),
            "now": told(summary.total),
        }
    return (
        row
        | {"count": number(summary.count), "mean": told(summary.mean)}
        | {f"p{100 * q:g}": _estimate(e, summary.unit) for q, e in summary.quantiles.items()}
        | {"max": told(summary.high)}
    )


def _name(summary: Summary, room: int = 1000) -> str:
    """The metric, its unit, and the attributes by which it was told apart; those stay whole."""
    name = printable(summary.name)
    if summary.unit not in {"", "1", *_TIMES}:
        name += f" {printable(summary.unit)}"
    values = ["–" if v is None else printable(str(v)) for v in summary.attributes.values()]
    own = "".join(f" · {value}" for value in values)
    if cell_len(name + own) <= room:
        return name + own
    if not values:
        return set_cell_size(name, room - 1) + "…"
    return set_cell_size("…" + name[-max(room - cell_len(own) - 1, 8) :] + own, room)


def number(value: float | None, unit: str = "") -> str:
    """Three digits: "1.34 k", "0.025"; times in a unit of theirs; "–" where nothing can be said."""
    if value is None or math.isnan(value):
        return "–"
    if value == 0 or math.isinf(value):
        return "0" if value == 0 else "∞" if value > 0 else "−∞"
    scales = _SECONDS if unit in _TIMES else _PREFIXES
    size = abs(value) * _TIMES.get(unit, 1.0)
    scale, suffix = next((s for s in scales if size >= 0.9995 * s[0]), scales[-1])
    scaled = size / scale
    if not 1e-4 <= scaled < 1e5:
        short, suffix = f"{size:.2e}".replace("-", "−"), " s" if unit in _TIMES else ""
    else:
        digits = max(0, 2 - math.floor(math.log10(scaled)))
        short = f"{scaled:.{digits}f}"
        short = short.rstrip("0").rstrip(".") if "." in short else short
    return ("−" if value < 0 else "") + short + suffix


def _estimate(estimate: Estimate, unit: str) -> str:
    """With "≤" or "≥" where the bucket is open, and so only one end is known."""
    if math.isinf(estimate.low):
        return f"≤{number(estimate.high, unit)}"
    if math.isinf(estimate.high):
        return f"≥{number(estimate.low, unit)}"
    return number(estimate.value, unit)


def sparkline(course: Sequence[float | None], least: float | None = None) -> str:
    """A bar a step, from `least`, or the least there is, to the greatest; a blank for None."""
    known = [value for value in course if value is not None and math.isfinite(value)]
    if not known:
        return ""
    low, high = min(known) if least is None else min(least, *known), max(known)
    bars = []
    for value in course:
        if value is None or not math.isfinite(value):
            bars.append(" ")
        elif high / 2 == low / 2:  # halves: the whole distance may be beyond the doubles
            bars.append(_BARS[0])
        else:
            bars.append(_BARS[round((value / 2 - low / 2) / (high / 2 - low / 2) * 7)])
    return "".join(bars).rstrip()
