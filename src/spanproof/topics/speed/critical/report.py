"""What critical paths add up to, as plain values and as JSON.

Decides the fields. Refuses to know tables and orders. The same report gives the same bytes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from spanproof.drawing.json_text import written
from spanproof.topics.speed.critical.contexts import Contexts

SCHEMA: Final = "spanproof.critical-path/1"
Name = tuple[str, str]
"""(service, operation)"""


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
    calls: int = 0  # on a path or not
    requests: int = 0  # traces that have such a call
    calls_range: tuple[int, int] = (0, 0)  # the fewest and the most in one of those traces

    @property
    def calls_per_request(self) -> float:
        """The mean over the traces that have such a call."""
        return self.calls / self.requests if self.requests else 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class GenAiUse:
    """The calls of one model or tool, on a path or not."""

    operation: Name  # (service, label)
    model: str
    tool: str
    calls: int
    duration_ns: int  # of the calls together
    input_tokens: int | None  # None: no count, or only the sum of the calls below
    output_tokens: int | None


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
class Wait:
    """The spans of one operation that were left out because they only wait."""

    operation: Name
    reason: str  # one of waits.REASONS
    spans: int
    duration_ns: int  # of those spans together


@dataclass(frozen=True, slots=True, kw_only=True)
class Frames:
    """Calling contexts as a tree: callers have lower numbers than what they call."""

    caller: Sequence[int] = ()
    operation: Sequence[Name] = ()
    own_ns: Sequence[int] = ()

    @staticmethod
    def of(contexts: Contexts | None) -> Frames:
        """Internal: those of merged contexts, or none."""
        if contexts is None:
            return Frames()
        tree = contexts.ordered()
        names = [(service, name) for service, name in tree.operation]
        return Frames(caller=tree.caller, operation=names, own_ns=tree.own_ns)


class TraceSums(NamedTuple):
    """The figures of some traces that have a path, added up."""

    traces: int = 0
    in_flight_ns: int = 0
    work_ns: int = 0
    with_several_roots: int = 0

    def merged(self, other: TraceSums) -> TraceSums:
        return TraceSums(*(a + b for a, b in zip(self, other, strict=True)))


@dataclass(frozen=True, slots=True, kw_only=True)
class CriticalPathReport:
    """The critical paths of some traces, sorted: the most time first, then by name.

    An operation is a service and a label: "GET cart/items/{id}" for a span named "GET".
    On the engines "local" and "spark", `traces` has the 1,000 longest, and `traces_left_out` counts
    the others. Every other figure is of all traces. `omitted` names the fields that are empty or 0
    because there were too many contexts or clocks.
    """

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
    waits: tuple[Wait, ...] = ()  # the longest first
    waiting_traces: int = 0  # traces that are nothing but waits, and so not among `traces`
    gen_ai: tuple[GenAiUse, ...] = ()  # the longest first
    unlisted: TraceSums = field(default_factory=TraceSums)  # of those not among `traces`
    omitted: tuple[str, ...] = ()

    @property
    def traces_left_out(self) -> int:
        """Traces that have a path, but are not among `traces`."""
        return self.unlisted.traces

    @property
    def n_paths(self) -> int:
        """Traces that have a path."""
        return len(self.traces) + self.unlisted.traces

    @property
    def without_path(self) -> int:
        """Traces none of whose spans has a start and an end."""
        return self.n_traces - self.n_paths - self.waiting_traces

    @property
    def in_flight_ns(self) -> int:
        return sum(trace.in_flight_ns for trace in self.traces) + self.unlisted.in_flight_ns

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
    document: dict[str, Any] = {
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
        "waits": [_wait(wait) for wait in report.waits],
        "waiting_traces": report.waiting_traces,
        "traces": [_trace(trace, told=bool(report.what_if)) for trace in report.traces],
        "by_operation": [_operation(row, report.total_ns) for row in report.by_operation],
        "by_context": [_context(row, report.total_ns) for row in report.by_context],
        "contexts_left_out": report.contexts_left_out,
    }
    document["gen_ai"] = [_use(use) for use in report.gen_ai]
    if report.traces_left_out:
        document["traces_left_out"] = report.traces_left_out
    if report.omitted:
        document["omitted"] = list(report.omitted)
    if report.what_if:
        document["what_if"] = [
            {"operation": asked.asked, "gain_ns": asked.gain_ns, "traces": asked.traces}
            for asked in report.what_if
        ]
    if report.path:
        document["path"] = [_stretch(stretch) for stretch in report.path]
        document["slack"] = [_slack(span) for span in report.near]
    return document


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
        "calls": row.calls,
        "calls_per_request": round(row.calls_per_request, 6),
    }


def _use(use: GenAiUse) -> dict[str, Any]:
    return {
        "service": use.operation[0],
        "label": use.operation[1],
        "model": use.model,
        "tool": use.tool,
        "calls": use.calls,
        "duration_ns": use.duration_ns,
        "input_tokens": use.input_tokens,
        "output_tokens": use.output_tokens,
    }


def _wait(wait: Wait) -> dict[str, Any]:
    return {
        "service": wait.operation[0],
        "operation": wait.operation[1],
        "reason": wait.reason,
        "spans": wait.spans,
        "duration_ns": wait.duration_ns,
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
