"""What critical paths add up to, as plain values, as text and as JSON.

Decides words, columns and spelling. Refuses to know tables and orders. The same report gives
the same bytes.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from spanproof.drawing.json_text import written
from spanproof.drawing.tables import more, table
from spanproof.findings.durations import duration, moment, plural, unread
from spanproof.findings.printable import label, printable

SCHEMA: Final = "spanproof.critical-path/1"
Name = tuple[str, str]
"""(service, operation)"""
_NEAR_MAX: Final = 5  # spans beside the path that are shown, those of least slack first
_UNTIL: Final = {"root": "until the root's end", "last": "until the last end"}


@dataclass(frozen=True, slots=True, kw_only=True)
class TracePath:
    """The critical path of one trace in figures."""

    id: str
    top: Name  # where the path begins: the root, unless spans are missing
    critical_path_ns: int
    in_flight_ns: int  # of it, between the starts of a cause and of what it set off
    work_ns: int  # T₁: time in which spans did not wait for a call
    durations_ns: int  # all durations added up
    spans: int
    roots: int
    gain_ns: int = 0  # by what-if
    later_ns: int = 0  # how much later the last span of the trace ends than the path

    @property
    def parallelism(self) -> float:
        """T₁ / T∞; 1 where the path has no length."""
        return self.work_ns / self.critical_path_ns if self.critical_path_ns else 1.0


@dataclass(frozen=True, slots=True, kw_only=True)
class OperationShare:
    operation: Name
    exclusive_ns: int
    in_flight_ns: int
    traces: int
    quantiles_ns: tuple[int, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class ContextShare:
    context: tuple[Name, ...]
    exclusive_ns: int
    traces: int


@dataclass(frozen=True, slots=True, kw_only=True)
class PathStretch:
    """A segment of one trace's path. Slack and drag are those of its span."""

    operation: Name
    span_id: str
    start_ns: int
    end_ns: int
    in_flight: bool
    slack_ns: int | None
    drag_ns: int | None


@dataclass(frozen=True, slots=True, kw_only=True)
class SpanSlack:
    """A span that the root may have waited for."""

    operation: Name
    span_id: str
    own_ns: int
    slack_ns: int
    drag_ns: int
    on_path: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class WhatIf:
    asked: str  # as it was asked: "cart · get=50%"
    gain_ns: int  # of all traces together
    traces: int  # that gain something


@dataclass(frozen=True, slots=True, kw_only=True)
class Frames:
    """Calling contexts as a tree: callers have lower numbers than what they call."""

    caller: Sequence[int] = ()
    operation: Sequence[Name] = ()
    own_ns: Sequence[int] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class CriticalPathReport:
    """The critical paths of some traces, sorted: the most time first, then by name."""

    until: str
    spans: int
    n_traces: int
    traces: tuple[TracePath, ...]
    by_operation: tuple[OperationShare, ...]
    by_context: tuple[ContextShare, ...]
    contexts_left_out: int
    total_ns: int
    excluded: dict[str, int] = field(default_factory=dict)
    asynchronous: int = 0
    what_if: tuple[WhatIf, ...] = ()
    path: tuple[PathStretch, ...] = ()  # where there is one trace alone
    near: tuple[SpanSlack, ...] = ()  # its spans, the most drag first, then the least slack
    frames: Frames = field(default_factory=Frames)
    left_out: int = 0  # parts of the input that could not be read
    skewed: int = 0  # effects that late clocks show before their causes, in all traces
    corrected: tuple[str, ...] = ()  # what was done to which clocks first, a sentence each

    @property
    def without_path(self) -> int:
        """Traces none of whose spans has a start and an end."""
        return self.n_traces - len(self.traces)

    @property
    def in_flight_ns(self) -> int:
        return sum(trace.in_flight_ns for trace in self.traces)

    @property
    def exit_status(self) -> int:
        """0: there are paths; 3: unknown, no trace has one."""
        return 0 if self.traces else 3


# -- JSON


def json(report: CriticalPathReport) -> str:
    """The report as JSON text."""
    return written(content(report))


def content(report: CriticalPathReport) -> dict[str, Any]:
    """What the JSON says, as plain data."""
    said: dict[str, Any] = {
        "schema": SCHEMA,
        "until": report.until,
        "spans": report.spans,
        "critical_path_ns": report.total_ns,
        "in_flight_ns": report.in_flight_ns,
        "without_path": report.without_path,
        "left_out": report.left_out,
        "skewed": report.skewed,
        "corrected": list(report.corrected),
        "excluded": report.excluded,
        "asynchronous": report.asynchronous,
        "traces": [_trace(trace, told=bool(report.what_if)) for trace in report.traces],
        "by_operation": [_operation(row, report.total_ns) for row in report.by_operation],
        "by_context": [_context(row, report.total_ns) for row in report.by_context],
        "contexts_left_out": report.contexts_left_out,
    }
    if report.what_if:
        said["what_if"] = [
            {"operation": asked.asked, "gain_ns": asked.gain_ns, "traces": asked.traces}
            for asked in report.what_if
        ]
    if report.path:
        said["path"] = [_stretch(stretch) for stretch in report.path]
        said["slack"] = [_slack(span) for span in report.near]
    return said


def _trace(trace: TracePath, *, told: bool) -> dict[str, Any]:
    said = {
        "id": trace.id,
        "critical_path_ns": trace.critical_path_ns,
        "work_ns": trace.work_ns,
        "parallelism": round(trace.parallelism, 6),
        "durations_ns": trace.durations_ns,
        "in_flight_ns": trace.in_flight_ns,
        "later_ns": trace.later_ns,
        "root": {"service": trace.top[0], "operation": trace.top[1]},
        "roots": trace.roots,
        "spans": trace.spans,
    }
    return {**said, "gain_ns": trace.gain_ns} if told else said


def _operation(row: OperationShare, total_ns: int) -> dict[str, Any]:
    return {
        "service": row.operation[0],
        "operation": row.operation[1],
        "exclusive_ns": row.exclusive_ns,
        "share": _share(row.exclusive_ns, total_ns),
        "traces": row.traces,
        "in_flight_ns": row.in_flight_ns,
        **dict(zip(("p50_ns", "p90_ns", "p99_ns"), row.quantiles_ns, strict=True)),
    }


def _context(row: ContextShare, total_ns: int) -> dict[str, Any]:
    return {
        "context": [list(name) for name in row.context],
        "exclusive_ns": row.exclusive_ns,
        "share": _share(row.exclusive_ns, total_ns),
        "traces": row.traces,
    }


def _stretch(stretch: PathStretch) -> dict[str, Any]:
    return {
        "service": stretch.operation[0],
        "operation": stretch.operation[1],
        "span_id": stretch.span_id,
        "start_ns": stretch.start_ns,
        "end_ns": stretch.end_ns,
        "in_flight": stretch.in_flight,
        "slack_ns": stretch.slack_ns,
        "drag_ns": stretch.drag_ns,
    }


def _slack(span: SpanSlack) -> dict[str, Any]:
    return {
        "service": span.operation[0],
        "operation": span.operation[1],
        "span_id": span.span_id,
        "own_ns": span.own_ns,
        "slack_ns": span.slack_ns,
        "drag_ns": span.drag_ns,
        "on_path": span.on_path,
    }


def _share(part: int, whole: int) -> float:
    return round(part / whole, 6) if whole else 0.0


# -- text


def text(report: CriticalPathReport, *, by: str = "operation", top: int = 20) -> str:
    """The report as lines: totals, then a table by operation, context or trace."""
    lines = [*_head(report), ""]
    if not report.traces:
        lines.append("nothing to find a path in: no span of a trace has a start and an end")
    else:
        rows = {"operation": _operations, "context": _contexts, "trace": _traces}[by](report)
        lines += [*table(rows[: top + 1]), *more(len(rows) - 1 - top, by)]
    if report.path:
        lines += ["", *_path(report, top)]
    if report.what_if:
        lines += ["", *_what_ifs(report)]
    return "\n".join(lines) + "\n"


def _head(report: CriticalPathReport) -> Iterator[str]:
    traces, spans = plural(len(report.traces), "trace"), plural(report.spans, "span")
    yield f"critical path of {traces}, {spans}, {_UNTIL[report.until]}: {duration(report.total_ns)}"
    if report.in_flight_ns:
        in_flight = duration(report.in_flight_ns)
        yield f"  in flight, between the starts of a cause and of what it set off: {in_flight}"
    if report.traces and report.until == "root":  # more than what led there goes on until the last
        work = sum(trace.work_ns for trace in report.traces)
        parallelism = work / report.total_ns if report.total_ns else 1.0
        yield f"  work: {duration(work)}, average parallelism {parallelism:.2f}"
    if len(report.traces) == 1 and report.traces[0].roots > 1:
        trace = report.traces[0]
        yield f"  {trace.roots:,} spans have no parent here; the path begins with {name(trace.top)}"
    elif several := sum(trace.roots > 1 for trace in report.traces):
        yield f"  {plural(several, 'trace')} with several roots: one path for each all the same"
    if len(report.traces) == 1 and report.traces[0].later_ns:
        later = duration(report.traces[0].later_ns)
        yield f"  the trace goes on for {later} after that end: --until last asks what led there"
    if report.asynchronous:
        yield f"  {plural(report.asynchronous, 'span')} set off and not waited for"
    for why, n in report.excluded.items():
        yield f"  {plural(n, 'span')} left out: {label(why)}"
    if report.left_out:
        yield f"  {unread(report.left_out)}"
    for sentence in report.corrected:
        yield f"  {sentence}"
    if report.skewed:
        seen = f"the clocks differ, to judge by {plural(report.skewed, 'edge')}"
        yield f"  {seen}: --correct-skew takes their offsets off first"
    if report.without_path and report.n_traces:
        yield f"  {plural(report.without_path, 'trace')} without a path"


def name(operation: Name) -> str:
    """ "service · operation", safe to show."""
    service, what = operation
    return f"{printable(service) or '(no service)'} · {printable(what) or '(no name)'}"


def share(part: int, whole: int) -> str:
    """ "12.3 %"; what is not 0 does not read as 0."""
    if not whole:
        return "0 %"
    percent = 100 * part / whole
    return "< 0.1 %" if 0 < percent < 0.05 else f"{percent:.1f} %"


def _operations(report: CriticalPathReport) -> list[tuple[str, ...]]:
    waits = any(row.in_flight_ns for row in report.by_operation)
    head = ("share", "exclusive", *(["in flight"] if waits else []), "traces", "median", "99 %")
    rows: list[tuple[str, ...]] = [(*head, "operation")]
    for row in report.by_operation:
        waited = [duration(row.in_flight_ns)] if waits else []
        times = (share(row.exclusive_ns, report.total_ns), duration(row.exclusive_ns), *waited)
        quantiles = (duration(row.quantiles_ns[0]), duration(row.quantiles_ns[-1]))
        rows.append((*times, f"{row.traces:,}", *quantiles, name(row.operation)))
    return rows


def _contexts(report: CriticalPathReport) -> list[tuple[str, ...]]:
    rows: list[tuple[str, ...]] = [("share", "exclusive", "traces", "context")]
    for row in report.by_context:
        shown = row.context if len(row.context) <= 6 else row.context[-5:]
        told = " → ".join(name(operation) for operation in shown)
        cut = len(row.context) - len(shown)
        rows.append(
            (
                share(row.exclusive_ns, report.total_ns),
                duration(row.exclusive_ns),
                f"{row.traces:,}",
                (f"({cut:,} more) → " if cut else "") + told,
            )
        )
    return rows


def _traces(report: CriticalPathReport) -> list[tuple[str, ...]]:
    rows: list[tuple[str, ...]] = [("path", "work", "parallelism", "spans", "trace")]
    rows += [
        (
            duration(trace.critical_path_ns),
            duration(trace.work_ns),
            f"{trace.parallelism:.2f}",
            f"{trace.spans:,}",
            f"{printable(trace.id) or '(no id)'}  {name(trace.top)}",
        )
        for trace in report.traces
    ]
    return rows


def _path(report: CriticalPathReport, top: int) -> Iterator[str]:
    first = report.path[0].start_ns
    yield f"the path, from {moment(first)}"
    rows: list[tuple[str, ...]] = [("at", "length", "drag", "span")]
    rows += [
        (
            duration(stretch.start_ns - first),
            duration(stretch.end_ns - stretch.start_ns),
            "" if stretch.drag_ns is None or stretch.in_flight else duration(stretch.drag_ns),
            name(stretch.operation)
            + (" (waits to be begun)" if stretch.in_flight else "")
            + f"  {printable(stretch.span_id)}",
        )
        for stretch in report.path
    ]
    yield from table(rows[: top + 1])
    yield from more(len(report.path) - top, "segment")
    near = sorted((s for s in report.near if not s.on_path), key=lambda s: s.slack_ns)
    if near:
        yield ""
        yield "beside it, what may end how much later"
        beside: list[tuple[str, ...]] = [("slack", "own time", "span")]
        beside += [
            (duration(s.slack_ns), duration(s.own_ns), f"{name(s.operation)}  {s.span_id}")
            for s in near[:_NEAR_MAX]
        ]
        yield from table(beside)
        if len(near) > _NEAR_MAX:
            yield f"… {plural(len(near) - _NEAR_MAX, 'more span')}: --format json names them"


def _what_ifs(report: CriticalPathReport) -> Iterator[str]:
    for asked in report.what_if:
        gained = f"{duration(asked.gain_ns)} less ({share(asked.gain_ns, report.total_ns)})"
        yield f"what if {printable(asked.asked)}: {gained}, in {plural(asked.traces, 'trace')}"
