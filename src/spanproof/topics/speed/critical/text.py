"""Critical paths as text: first the operations that requests wait for, then the figures.

Decides words and columns. Refuses to know tables and orders.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from spanproof.calls.label_words import shorten
from spanproof.drawing.tables import more, table
from spanproof.errors import LimitError
from spanproof.findings.durations import duration, moment, plural, unread
from spanproof.findings.printable import label, printable
from spanproof.topics.speed.critical.contexts import CONTEXTS_MAX

if TYPE_CHECKING:  # `check` names the slowest operation without the report
    from spanproof.topics.speed.critical.report import CriticalPathReport, Name

_NEAR_MAX: Final = 5  # spans beside the path that are shown, those of least slack first
_WAITS_MAX: Final = 3
_UNTIL: Final = {"root": "until the root's end", "last": "until the last end"}
_LEGEND: Final = (
    "exclusive: time on the critical path, without the time in child spans",
    "p50/trace, p99/trace: that time for all calls in a trace together, not for one call",
)
_WAITS: Final = {
    "client": "waits for the client",
    "queue": "waits for a message",
    "heartbeat": "heartbeat",
    "stream": "open stream",
    "sibling": "waits while other calls run",
}


def text(report: CriticalPathReport, *, by: str = "operation", top: int = 20) -> str:
    """The report as lines: totals, then a table by operation, context or trace."""
    lines = [*_answer(report), *_head(report), ""]
    if not report.traces:
        lines.append("no critical path: no span has a trace id, a start and an end")
    elif by == "context" and "by_context" in report.omitted:
        raise too_many_contexts()
    elif by == "trace" and report.traces_left_out:
        lines += table(_traces(report)[: top + 1])
        n_more = plural(report.n_paths - min(top, len(report.traces)), "more trace")
        lines.append(f"… {n_more}: --top N shows up to {len(report.traces):,} on this engine")
    else:
        rows = {"operation": _operations, "context": _contexts, "trace": _traces}[by](report)
        lines += [*table(rows[: top + 1]), *more(len(rows) - 1 - top, by)]
        lines += _LEGEND if by == "operation" else ()
    if report.gen_ai:
        lines += ["", *_gen_ai(report, top)]
    if report.waits:
        lines += ["", *_waits(report)]
    if report.path:
        lines += ["", *_path(report, top)]
    if report.what_if:
        lines += ["", *_what_ifs(report)]
    return "\n".join(lines) + "\n"


def too_many_contexts() -> LimitError:
    return LimitError(
        f"there are more than {CONTEXTS_MAX:,} calling contexts, too many for this engine",
        hint="use --engine memory, on less input if need be; or use --by operation",
    )


def _answer(report: CriticalPathReport) -> Iterator[str]:
    """Which operations make the requests slow: the first, and the second if it has a tenth."""
    first = [row for row in report.by_operation[:2] if row.exclusive_ns]
    first[1:] = [row for row in first[1:] if 10 * row.exclusive_ns >= report.total_ns]
    if first:
        named = (f"{name(r.operation)} ({share(r.exclusive_ns, report.total_ns)})" for r in first)
        yield f"most time goes to {', then '.join(named)}"


def _gen_ai(report: CriticalPathReport, top: int) -> Iterator[str]:
    yield "models and tools, on the path or not"
    rows: list[tuple[str, ...]] = [("calls", "time", "tokens in", "tokens out", "operation")]
    for use in report.gen_ai[:top]:
        tokens = ("-" if n is None else f"{n:,}" for n in (use.input_tokens, use.output_tokens))
        rows.append((f"{use.calls:,}", duration(use.duration_ns), *tokens, name(use.operation)))
    yield from table(rows)
    yield from more(len(report.gen_ai) - top, "operation")


def _waits(report: CriticalPathReport) -> Iterator[str]:
    spans = plural(sum(wait.spans for wait in report.waits), "waiting span")
    whole = f", {plural(report.waiting_traces, 'whole trace')}" if report.waiting_traces else ""
    yield f"left out: {spans}{whole} (--keep-waits counts them)"
    yield from table(
        [
            (duration(w.duration_ns), f"{w.spans:,} ×", f"{name(w.operation)}: {_WAITS[w.reason]}")
            for w in report.waits[:_WAITS_MAX]
        ]
    )
    if (rest := len(report.waits) - _WAITS_MAX) > 0:
        yield f"… {plural(rest, 'more operation')}: --format json lists them"


def _head(report: CriticalPathReport) -> Iterator[str]:
    traces, spans = plural(report.n_paths, "trace"), plural(report.spans, "span")
    yield f"critical path of {traces}, {spans}, {_UNTIL[report.until]}: {duration(report.total_ns)}"
    if report.in_flight_ns:
        in_flight = duration(report.in_flight_ns)
        yield f"  in flight, from the start of a sender to the start of its receiver: {in_flight}"
    if report.traces and report.until == "root":  # more than what led there goes on until the last
        work = sum(trace.work_ns for trace in report.traces) + report.unlisted.work_ns
        parallelism = work / report.total_ns if report.total_ns else 1.0
        yield f"  work: {duration(work)}, average parallelism {parallelism:.2f}"
    several = sum(trace.roots > 1 for trace in report.traces) + report.unlisted.with_several_roots
    if report.n_paths == 1 and report.traces[0].roots > 1:
        trace = report.traces[0]
        yield f"  {trace.roots:,} spans have no parent here; the path begins with {name(trace.top)}"
    elif several:
        yield f"  {plural(several, 'trace')} with several roots: each counts with one path"
    if report.n_paths == 1 and report.traces[0].later_ns:
        later = duration(report.traces[0].later_ns)
        yield f"  the trace continues for {later} after its root: --until last includes that"
    if report.asynchronous:
        yield f"  {plural(report.asynchronous, 'asynchronous span')}"
    for why, n in report.excluded.items():
        yield f"  {plural(n, 'span')} left out: {label(why)}"
    if report.left_out:
        yield f"  {unread(report.left_out)}"
    for sentence in report.corrected:
        yield f"  {sentence}"
    if report.skewed:
        seen = f"{plural(report.skewed, 'ordering conflict')} from clock offsets"
        yield f"  {seen}: --correct-skew removes the offsets first"
    if "skewed" in report.omitted:
        yield "  ordering conflicts from clock offsets were not counted: there are too many clocks"
    if report.without_path and report.n_traces:
        yield f"  {plural(report.without_path, 'trace')} without a path"


def name(operation: Name) -> str:
    """ "service · operation", safe to show."""
    service, _what = operation
    return f"{printable(service) or '(no service)'} · {name_briefly(operation)}"


def name_briefly(operation: Name) -> str:
    """Return the operation's name without its service, safe to show."""
    _service, what = operation
    return printable(shorten(what)) or "(no name)"


def share(part: int, whole: int) -> str:
    """ "12.3 %"; what is not 0 does not read as 0."""
    if not whole:
        return "0 %"
    percent = 100 * part / whole
    return "< 0.1 %" if 0 < percent < 0.05 else f"{percent:.1f} %"


def _operations(report: CriticalPathReport) -> list[tuple[str, ...]]:
    waits = any(row.in_flight_ns for row in report.by_operation)
    head = ("share", "exclusive", *(["in flight"] if waits else []), "traces")
    rows: list[tuple[str, ...]] = [(*head, "p50/trace", "p99/trace", "calls/trace", "operation")]
    for row in report.by_operation:
        waited = [duration(row.in_flight_ns)] if waits else []
        times = (share(row.exclusive_ns, report.total_ns), duration(row.exclusive_ns), *waited)
        quantiles = (duration(row.quantiles_ns[0]), duration(row.quantiles_ns[-1]))
        fewest, most = row.calls_range
        calls = f"{most:,}" if fewest == most else f"{fewest:,} to {most:,}"
        rows.append((*times, f"{row.traces:,}", *quantiles, calls, name(row.operation)))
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
            + (" (not started yet)" if stretch.in_flight else "")
            + f"  {printable(stretch.span_id)}",
        )
        for stretch in report.path
    ]
    yield from table(rows[: top + 1])
    yield from more(len(report.path) - top, "segment")
    near = sorted((s for s in report.near if not s.on_path), key=lambda s: s.slack_ns)
    if near:
        yield ""
        yield "off the path: how much later each span could end"
        beside: list[tuple[str, ...]] = [("slack", "own time", "span")]
        beside += [
            (duration(s.slack_ns), duration(s.own_ns), f"{name(s.operation)}  {s.span_id}")
            for s in near[:_NEAR_MAX]
        ]
        yield from table(beside)
        if len(near) > _NEAR_MAX:
            yield f"… {plural(len(near) - _NEAR_MAX, 'more span')}: --format json lists them"


def _what_ifs(report: CriticalPathReport) -> Iterator[str]:
    for asked in report.what_if:
        gained = f"{duration(asked.gain_ns)} less ({share(asked.gain_ns, report.total_ns)})"
        yield f"what if {printable(asked.asked)}: {gained}, in {plural(asked.traces, 'trace')}"
