"""Paths, or a table → the critical paths of the traces in it, as a report."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final, Unpack

import numpy as np

from spanproof.arrays import Mask, Nanoseconds
from spanproof.errors import LimitError, UsageError, suggestion
from spanproof.order.names import Names
from spanproof.order.skew import solve
from spanproof.order.vouched import NOTHING
from spanproof.recording import Options, Recording, Source
from spanproof.recording.correction import without_skew
from spanproof.recording.selection import alone
from spanproof.table.gen_ai import GenAi
from spanproof.table.identity import Identity, identify
from spanproof.table.label_words import shorten
from spanproof.table.labels import labels_of
from spanproof.topics.speed.critical.calls import calls_of
from spanproof.topics.speed.critical.operations import Operations
from spanproof.topics.speed.critical.paths import Paths, Until, paths_without_waits
from spanproof.topics.speed.critical.report import (
    ContextShare,
    CriticalPathReport,
    Name,
    OperationShare,
    PathStretch,
    SpanSlack,
    TracePath,
    Wait,
    WhatIf,
)
from spanproof.topics.speed.critical.totals import Operation, Totals, sums_of, totals_of
from spanproof.topics.speed.critical.waits import REASONS, Waits
from spanproof.topics.speed.critical.work_span import WHOLE, WorkSpan, work_span

SPANS_MAX: Final = 100_000  # of one trace, whose segments and slacks are listed one by one
_ASKED: Final = re.compile(r"(?P<name>.+)=\s*(?P<percent>\d+(?:\.\d+)?)\s*%", re.DOTALL)


def critical_path(
    source: Source,
    *,
    trace: str = "",
    until: Until = "root",
    across: bool = False,
    what_if: str | Iterable[str] = (),
    correct_skew: bool = False,
    keep_waits: bool = False,
    **options: Unpack[Options],
) -> CriticalPathReport:
    """Find the critical paths in files, directories and globs, or in a table.

    Files are normalised as in `check`. Operations are span names. The report's `labelled` is the
    same report by label, which names a call's peer, route, statement or model.

    - `trace`: a prefix of the id of the only trace to analyse. For a single trace, the report has
      each segment of the path, and the slack and drag of every span.
    - `until`: "root" follows what the root span of each trace waited for. "last" follows what led
      to the last end in the trace, across asynchronous edges.
    - `across`: with "last", also follow links into other traces.
    - `what_if`: estimate how much sooner the roots would have ended. "SERVICE · OPERATION=50%" or
      "OPERATION=50%" removes half of that operation's own time.
    - `correct_skew`: subtract the clocks' offsets first, as `convert` does. Without it, the report
      counts the spans that clock offsets put in the wrong order.
    - `keep_waits`: keep spans that only wait (for the client or a message, heartbeats, open
      streams). By default they are left out and listed in `waits`, unless nothing else took time.

    Raises UsageError and TraceError as `check` does, and UsageError for an operation that does not
    occur.
    """
    recording = Recording.of(source, **options).in_spans
    recording.how.progress(f"finding the critical paths of {len(recording.spans):,} spans")
    asked = (what_if,) if isinstance(what_if, str) else tuple(what_if)
    if asked and until != "root":
        raise UsageError("--what-if cannot be combined with --until last", "remove --until last")
    if trace and across:
        raise UsageError("--across needs the other traces too", "remove --trace")
    identity = recording.identity
    corrected: list[str] = []
    if correct_skew:  # by all traces together: they share their clocks
        table, corrected = without_skew(identity.table, None, NOTHING)
        identity = identify(table)
    skewed = _skewed(identity)
    if trace:
        identity = alone(identity, trace)
    calls = calls_of(identity)
    paths, waits, n_waiting = paths_without_waits(
        calls, until=until, across=across, keep_waits=keep_waits
    )
    labels = labels_of(identity)
    by_name, by_label = Operations(totals_of(paths)), Operations(totals_of(paths, labels))
    work = work_span(paths.calls, until=until)
    work = replace(work, own_ns=np.where(waits.idle, 0, work.own_ns))
    gains, answers = _what_ifs(asked, (by_name.totals, by_label.totals), work, waits.idle)
    gen_ai = by_label.gen_ai_uses(GenAi(labels.attributes))
    named, labelled = (
        replace(
            _report(operations, waits, work, gains),
            what_if=answers,
            asynchronous=calls.n_asynchronous,
            waiting_traces=n_waiting,
            left_out=len(recording.left_out),
            skewed=skewed,
            corrected=tuple(corrected),
            gen_ai=gen_ai,
        )
        for operations in (by_name, by_label)
    )
    return replace(named, labelled=labelled)


def _skewed(identity: Identity) -> int:
    """Effects that are timed before their causes because two clocks differ."""
    try:
        return solve(identity).explained
    except LimitError:  # of clocks: what the path says does not depend on it
        return 0


def _report(
    operations: Operations, waits: Waits, work: WorkSpan, gains: Nanoseconds
) -> CriticalPathReport:
    totals, paths = operations.totals, operations.totals.paths
    calls, names = paths.calls, Names(paths.calls.identity.table)
    contexts, left_out = totals.by_context()
    number = {operation: i for i, operation in enumerate(totals.operations)}
    traces = _traces(paths, totals, work, names, gains)
    alone = paths.traces.size == 1
    return CriticalPathReport(
        until=paths.until,
        spans=calls.parent.size,
        n_traces=calls.identity.n_traces,
        traces=tuple(traces),
        by_operation=tuple(
            OperationShare(
                operation=_name(t.operation), exclusive_ns=t.exclusive_ns,
                in_flight_ns=t.in_flight_ns, traces=t.traces, quantiles_ns=t.quantiles_ns,
                calls=operations.calls[number[t.operation]],
                requests=operations.requests[number[t.operation]],
                calls_range=operations.calls_range[number[t.operation]],
            )
            for t in totals.by_operation()
        ),
        by_context=tuple(
            ContextShare(
                context=tuple(map(_name, t.context)), exclusive_ns=t.exclusive_ns, traces=t.traces
            )
            for t in contexts
        ),
        contexts_left_out=left_out,
        total_ns=totals.total_ns,
        excluded=calls.excluded,
        waits=_waits(waits, totals),
        path=_path(paths, totals, work, names) if alone else (),
        near=_slacks(paths, totals, work, names, waits.idle) if alone else (),
        frames=totals.frames(),
    )  # fmt: skip


def _name(operation: Operation) -> Name:
    return operation.service, operation.name


def _waits(waits: Waits, totals: Totals) -> tuple[Wait, ...]:
    rows = np.flatnonzero(waits.reason >= 0)
    both = totals.label[rows].astype(np.int64) * len(REASONS) + waits.reason[rows]
    kinds, group, spans = np.unique(both, return_inverse=True, return_counts=True)
    length = waits.calls.end[rows] - waits.calls.start[rows]
    sums = sums_of(group, length, kinds.size)
    found = (
        Wait(
            operation=_name(totals.operations[kind // len(REASONS)]),
            reason=REASONS[kind % len(REASONS)],
            spans=n,
            duration_ns=ns,
        )
        for kind, n, ns in zip(kinds.tolist(), spans.tolist(), sums, strict=True)
    )
    return tuple(sorted(found, key=lambda w: (-w.duration_ns, w.operation, w.reason)))


def _traces(
    paths: Paths, totals: Totals, work: WorkSpan, names: Names, gains: Nanoseconds
) -> list[TracePath]:
    calls = paths.calls
    n = calls.n_traces
    reached = work.order
    trace = calls.identity.trace
    own = sums_of(trace[reached], work.own_ns[reached], n)
    usable = np.flatnonzero(calls.usable).astype(np.int32)
    whole = sums_of(trace[usable], (calls.end - calls.start)[usable], n)
    size = np.bincount(trace[trace >= 0], minlength=n)
    number = np.repeat(np.arange(n, dtype=np.int32), np.diff(paths.bounds))
    waits = paths.waits != 0
    in_flight = sums_of(number[waits], (paths.high - paths.low)[waits], n)
    found = [
        TracePath(
            id=names.id_of(int(paths.begin[t]), "trace_id"),
            top=_name(totals.operations[totals.label[paths.top[t]]]),
            critical_path_ns=int(paths.length_ns[t]),
            in_flight_ns=in_flight[t],
            work_ns=own[t],
            durations_ns=whole[t],
            spans=int(size[t]),
            roots=int(calls.n_roots[t]),
            gain_ns=int(gains[t]),
            later_ns=int(calls.end[calls.last[t]] - calls.end[paths.begin[t]]),
        )
        for t in paths.traces.tolist()
    ]
    return sorted(found, key=lambda t: (-t.critical_path_ns, t.id))


def _path(paths: Paths, totals: Totals, work: WorkSpan, names: Names) -> tuple[PathStretch, ...]:
    """The segments of the only trace; none where there are too many to list."""
    (trace,) = paths.traces.tolist()
    if int(paths.bounds[trace + 1] - paths.bounds[trace]) > SPANS_MAX:
        return ()
    known = paths.until == "root"
    slack, drag = (work.slack_ns, work.drag_ns) if known else (work.low, work.low)
    return tuple(
        PathStretch(
            operation=_name(totals.operations[totals.label[segment.row]]),
            span_id=names.id_of(segment.row),
            start_ns=segment.start_ns,
            end_ns=segment.end_ns,
            in_flight=segment.waits,
            slack_ns=int(slack[segment.row]) if known else None,
            drag_ns=int(drag[segment.row]) if known else None,
        )
        for segment in paths.of(trace)
    )


def _slacks(
    paths: Paths, totals: Totals, work: WorkSpan, names: Names, idle: Mask
) -> tuple[SpanSlack, ...]:
    """Every span that the only root may have waited for; none where there are too many."""
    if paths.until != "root" or work.order.size > SPANS_MAX:
        return ()
    slack, drag, on = work.slack_ns, work.drag_ns, paths.on_path
    rows = work.order[np.lexsort((work.order, slack[work.order], -drag[work.order]))]
    return tuple(
        SpanSlack(
            operation=_name(totals.operations[totals.label[row]]),
            span_id=names.id_of(row),
            own_ns=int(work.own_ns[row]),
            slack_ns=int(slack[row]),
            drag_ns=int(drag[row]),
            on_path=bool(on[row]),
        )
        for row in rows[~idle[rows]].tolist()
    )


def _what_ifs(
    asked: Sequence[str], groupings: Sequence[Totals], work: WorkSpan, idle: Mask
) -> tuple[Nanoseconds, tuple[WhatIf, ...]]:
    """(gain of each trace if all that was asked came true; the gain of each question)."""
    n = work.low.size
    together, answers = np.full(n, WHOLE, np.int64), []
    for text in asked:
        mask, stays = _asked(text, groupings)
        mask &= ~idle
        alone = np.full(n, WHOLE, np.int64)
        alone[mask] = stays
        together[mask] = np.minimum(together[mask], stays)
        gains = work.what_if(alone)
        answers.append(
            WhatIf(asked=text, gain_ns=sum(gains.tolist()), traces=int((gains > 0).sum()))
        )
    if not answers:
        return np.zeros(work.calls.n_traces, np.int64), ()
    return work.what_if(together), tuple(answers)


def _asked(text: str, groupings: Sequence[Totals]) -> tuple[Mask, int]:
    """(rows of the operation, in the first grouping that has it; millionths of time that stay)."""
    match = _ASKED.fullmatch(text.strip())
    if match is None or float(match["percent"]) > 100:
        raise UsageError(
            f"{text!r} is not a valid value for --what-if",
            "write 'SERVICE · OPERATION=50%' for 50% less own time; 100% at most",
        )
    wanted = match["name"].strip()
    stays = WHOLE - round(float(match["percent"]) * WHOLE / 100)
    known: list[str] = []
    for totals in groupings:
        full = [" · ".join(filter(None, operation)) for operation in totals.operations]
        names = [operation.name for operation in totals.operations]
        shown = [" · ".join(filter(None, (o.service, shorten(o.name)))) for o in totals.operations]
        for spelt in (full, names, shown, [*map(shorten, names)]):
            if chosen := [i for i, one in enumerate(spelt) if one == wanted]:
                return np.isin(totals.label, chosen), stays
        known += [*full, *names]
    hint = suggestion(
        wanted, [*dict.fromkeys(known)], "run without --what-if to list the operations", quoted=True
    )
    raise UsageError(f"there is no operation {wanted!r}", hint)
