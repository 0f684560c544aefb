"""A drawing as geometry: what the page's waterfalls are made from.

Decides where everything lies, in per cent of the drawing's length and height, so that a figure
fits any width without a script. Refuses to know colours and markup.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from spanproof.drawing.waterfall.model import Arrow, Bar, Drawing
from spanproof.findings import Code
from spanproof.findings.durations import duration, moment, ticks
from spanproof.findings.printable import label, printable
from spanproof.findings.spans import SpanLine
from spanproof.findings.verdicts import UNLISTED

DEPTH_MAX: Final = 24  # indented this far; deeper rows stand below each other
MISSING_PARENT: Final = "structure.missing_parent"
_TICKS: Final = 6
_WIDTH_MIN: Final = 0.05  # per cent; the page gives it some pixels
_RELATIVES: Final = {"parent": "its parent", "link": "the span that it links to"}
_FLAGS: Final = {
    MISSING_PARENT: "parent missing",
    "causality.reversed_edge": "starts early",
    "skew.explained": "clock offset",
    "skew.rounded": "rounded time",
    "skew.impossible": "impossible time",
    "skew.contradiction": "times conflict",
    "status.origin": "origin",
    "deadlock.actual": "deadlock",
    "deadlock.predicted": "possible deadlock",
}
# Of other codes the second half says it, but for these checks: "schedulable" is no flag.
_FLAGS_OF_CHECKS: Final = {"race": "data race", "consistency": "consistency"}

Numbers = Mapping[tuple[SpanLine, str], int]
"""(span, code) → the number on the page of a finding that names the span."""


class Mark(NamedTuple):
    """A flag at a span's label; `finding` is its number on the page, -1 where it has none."""

    told: str
    code: str
    severity: str
    finding: int


class Place(NamedTuple):
    """Where a span lies on an axis. `shape` is "bar", "open" (no end) or "nowhere"."""

    shape: str
    left: float
    width: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """A span: its label and its bar."""

    number: int
    indent: int
    service: str
    name: str
    place: Place
    told: str  # beside the bar
    told_side: str  # "right", "left" or "inside"
    title: str
    error: bool
    marks: tuple[Mark, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Slant:
    """From a parent's start to that of its early child."""

    x1: float
    y1: float
    x2: float
    y2: float
    title: str
    severity: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Figure:
    """A trace drawn: `number` names it on the page."""

    number: int
    trace_id: str
    started: str
    length: str
    n_spans: int
    n_left_out: int
    n_errors: int  # spans whose status says so
    severity: str  # of the worst finding, or empty
    marks: tuple[Mark, ...]  # the first of each code
    rows: tuple[Row, ...]
    ticks: tuple[tuple[float, str], ...]
    slants: tuple[Slant, ...]
    services: tuple[str, ...] = ()


def figure(drawing: Drawing, number: int, findings: Numbers) -> Figure:
    """Lay a drawing out. O(bars + arrows)."""
    length_ns = max(drawing.length_ns, 1)
    rows = tuple(
        _row(bar, i, length_ns, findings, drawing.legend) for i, bar in enumerate(drawing.bars)
    )
    marks: dict[str, Mark] = {}
    for mark in (mark for row in rows for mark in row.marks):
        marks.setdefault(mark.told, mark)
    n_spans = max(drawing.n_spans, len(rows))
    return Figure(
        number=number,
        trace_id=printable(drawing.trace_id),
        started=moment(drawing.start_ns),
        length=duration(drawing.length_ns),
        n_spans=n_spans,
        n_left_out=n_spans - len(rows),
        n_errors=sum(bar.error for bar in drawing.bars),
        severity=worst((code for bar in drawing.bars for code in bar.codes), drawing.legend),
        marks=tuple(marks.values()),
        rows=rows,
        ticks=tuple(
            (percent(at, length_ns), duration(at)) for at in ticks(drawing.length_ns, _TICKS)
        ),
        slants=tuple(_slant(drawing, rows, arrow) for arrow in timed_arrows(drawing)),
        services=tuple(dict.fromkeys(row.service for row in rows)),
    )


def worst(codes: Iterable[str], legend: Mapping[str, Code]) -> str:
    """The highest severity of these codes, or "" of none."""
    severities = [legend.get(code, UNLISTED).severity for code in codes]
    return max(severities).label if severities else ""


def service_name(service: str) -> str:
    """What the page calls a service."""
    return printable(service) or "(no service)"


def span_name(name: str) -> str:
    """What the page calls an operation."""
    return printable(name) or "(no name)"


def place(offset_ns: int | None, duration_ns: int | None, length_ns: int) -> Place:
    """A span on an axis from 0 to `length_ns`; what lies beyond its ends is cut off."""
    if offset_ns is None:
        return Place("nowhere", 0.0, 100.0)
    left = percent(offset_ns, length_ns)
    if duration_ns is None:
        return Place("open", left, round(100 - left, 4))
    width = round(max(percent(offset_ns + duration_ns, length_ns) - left, _WIDTH_MIN), 4)
    return Place("bar", min(left, round(100 - width, 4)), width)


def percent(ns: int, length_ns: int) -> float:
    return round(min(max(100 * ns / length_ns, 0.0), 100.0), 4)


def lasted(bar: Bar) -> str:
    """Its duration, or why it has none."""
    if bar.span.start_ns is None:
        return "no start time"
    if bar.span.duration_ns is not None:
        return duration(bar.span.duration_ns)
    return "ends before it starts" if "structure.end_before_start" in bar.codes else "no end"


def timed_arrows(drawing: Drawing) -> list[Arrow]:
    """Those between two bars that both have a start."""
    timed = {i for i, bar in enumerate(drawing.bars) if bar.offset_ns is not None}
    return [a for a in drawing.arrows if a.cause != a.effect and {a.cause, a.effect} <= timed]


def _row(
    bar: Bar, number: int, length_ns: int, findings: Numbers, legend: Mapping[str, Code]
) -> Row:
    span = bar.span
    at = place(bar.offset_ns, span.duration_ns, length_ns)
    codes = dict.fromkeys([*bar.codes, *[MISSING_PARENT] * bar.missing_parent])
    service, name = service_name(span.service), span_name(span.name)
    return Row(
        number=number,
        indent=min(bar.depth, DEPTH_MAX),
        service=service,
        name=name,
        place=at,
        told=lasted(bar),
        told_side=_side(at),
        title=f"{service} · {name}\n{span.kind or 'span'} {printable(span.span_id)}",
        error=bar.error,
        marks=tuple(
            Mark(
                _flag(code), printable(code), worst([code], legend), findings.get((span, code), -1)
            )
            for code in codes
        ),
    )


def _flag(code: str) -> str:
    check, _, name = code.partition(".")
    return _FLAGS.get(code) or _FLAGS_OF_CHECKS.get(check) or printable(label(name or code))


def _side(at: Place) -> str:
    if at.left + at.width < 82:
        return "right"
    return "left" if at.left > 18 else "inside"


def _slant(drawing: Drawing, rows: tuple[Row, ...], arrow: Arrow) -> Slant:
    parent, child = rows[arrow.cause], rows[arrow.effect]
    relative = _RELATIVES.get(arrow.kind, "a span that must come first")
    return Slant(
        x1=parent.place.left,
        x2=child.place.left,
        y1=percent(2 * arrow.cause + 1, 2 * len(rows)),
        y2=percent(2 * arrow.effect + 1, 2 * len(rows)),
        title=f"{printable(arrow.code)}\n{child.service} · {child.name}\n"
        f"starts {duration(arrow.early_ns)} before {relative}\n{parent.service} · {parent.name}",
        severity=worst([arrow.code], drawing.legend),
    )
