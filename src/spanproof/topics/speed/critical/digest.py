"""What the critical paths of one part add to the report, as data that merges."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from operator import add
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Mask, Nanoseconds
from spanproof.calls.gen_ai import GenAi
from spanproof.calls.labels import Labels
from spanproof.calls.paths import Paths, Until, paths_without_waits
from spanproof.calls.trees import calls_of
from spanproof.calls.waits import REASONS, Waits
from spanproof.order.names import Names
from spanproof.recording import Recording
from spanproof.recording.derived import Derived
from spanproof.recording.steps import Sent
from spanproof.topics.speed.critical.contexts import Contexts, Operation, merge_contexts
from spanproof.topics.speed.critical.counts import Counts
from spanproof.topics.speed.critical.operations import (
    OPERATIONS_MAX,
    AiSums,
    Operations,
    Sums,
    hash_operations,
    merge_by_key,
)
from spanproof.topics.speed.critical.quantiles import send_amounts
from spanproof.topics.speed.critical.report import (
    Name,
    PathStretch,
    SpanSlack,
    TracePath,
    TraceSums,
    Wait,
    WhatIf,
)
from spanproof.topics.speed.critical.totals import Totals, sums_of, totals_of
from spanproof.topics.speed.critical.what_if import Change, estimate_gains
from spanproof.topics.speed.critical.work_span import WorkSpan, work_span

SPANS_MAX: Final = 100_000  # of one trace, whose segments and slacks are listed one by one
TRACES_MAX: Final = 1000  # that are collected from parts, the longest first


class Question(NamedTuple):
    """The arguments of `critical_path`."""

    trace: str = ""
    until: Until = "root"
    across: bool = False
    changes: Sequence[Change] = ()
    correct_skew: bool = False
    keep_waits: bool = False


class Digest(NamedTuple):
    """What some parts add to the report. Operations are labels; None stands for too many."""

    operations: dict[Operation, Sums] | None
    contexts: Contexts | None
    waits: dict[tuple[Name, str], Wait]
    ai: dict[Operation, AiSums]
    duration_ns: dict[Operation, int]  # of the calls of each operation
    all_traces: TraceSums
    traces: list[TracePath]
    path: tuple[PathStretch, ...]  # of a trace that is the only one with a path in its part
    near: tuple[SpanSlack, ...]
    n_asynchronous: int
    what_if: list[WhatIf]

    def merged(self, other: Digest) -> Digest:
        operations = _merge_operations(self.operations, other.operations)
        fits = operations is not None
        traces = _rank(self.traces + other.traces)
        alone = len(traces) == 1
        return Digest(
            operations=operations,
            contexts=merge_contexts(self.contexts, other.contexts),
            waits=merge_by_key(self.waits, other.waits, _add_waits) if fits else {},
            ai=merge_by_key(self.ai, other.ai, AiSums.merged) if fits else {},
            duration_ns=merge_by_key(self.duration_ns, other.duration_ns, add) if fits else {},
            all_traces=self.all_traces.merged(other.all_traces),
            traces=traces[:TRACES_MAX],
            path=self.path + other.path if alone else (),
            near=self.near + other.near if alone else (),
            n_asynchronous=self.n_asynchronous + other.n_asynchronous,
            what_if=[
                replace(a, gain_ns=a.gain_ns + b.gain_ns, traces=a.traces + b.traces)
                for a, b in zip(self.what_if, other.what_if, strict=True)
            ],
        )


def _merge_operations(
    one: dict[Operation, Sums] | None, other: dict[Operation, Sums] | None
) -> dict[Operation, Sums] | None:
    if one is None or other is None:
        return None
    both = merge_by_key(one, other, Sums.merged)
    return both if len(both) <= OPERATIONS_MAX else None


def digest_part(
    question: Question, labels: Derived[Labels], part: Recording, *, keep_waits: bool
) -> Sent:
    """The time of each operation on each path, with the value (`Counts`, `Digest`)."""
    calls = calls_of(part.identity)
    paths, waits, n_waiting = paths_without_waits(
        calls, until=question.until, across=question.across, keep_waits=keep_waits
    )
    totals = totals_of(paths, labels(part))
    work = work_span(paths.calls, until=question.until)
    work = replace(work, own_ns=np.where(waits.idle, 0, work.own_ns))
    gains, answers = estimate_gains(question.changes, totals, work, waits.idle)
    names, alone = Names(part.spans), paths.traces.size == 1
    all_traces, traces = _list_traces(totals, work, names, gains, shorten=part.is_part)
    operations = Operations(totals)
    digest = Digest(
        operations=operations.add_up(),
        contexts=totals.contexts(),
        waits=_add_up_waits(waits, totals),
        ai=operations.add_up_ai(GenAi(part.call_attributes)),
        duration_ns=operations.name(sums_of(*operations.find_durations(), len(totals.operations))),
        all_traces=all_traces,
        traces=traces,
        path=_path(paths, totals, work, names) if alone else (),
        near=_slacks(paths, totals, work, names, waits.idle) if alone else (),
        n_asynchronous=calls.n_asynchronous,
        what_if=answers,
    )
    operation, time_ns = totals.times_by_trace()
    groups = hash_operations(totals.operations)[operation]
    return send_amounts(groups, time_ns, (Counts.of(totals, n_waiting), digest))


def _name(totals: Totals, row: int) -> Name:
    service, name = totals.operations[totals.label[row]]
    return service, name


def _add_up_waits(waits: Waits, totals: Totals) -> dict[tuple[Name, str], Wait]:
    rows = np.flatnonzero(waits.reason >= 0)
    both = totals.label[rows].astype(np.int64) * len(REASONS) + waits.reason[rows]
    _kinds, first, group = np.unique(both, return_index=True, return_inverse=True)
    sums = sums_of(group, waits.calls.end[rows] - waits.calls.start[rows], first.size)
    found = (
        Wait(
            operation=_name(totals, row), reason=REASONS[waits.reason[row]], spans=n, duration_ns=ns
        )
        for row, n, ns in zip(rows[first].tolist(), np.bincount(group).tolist(), sums, strict=True)
    )
    return {(wait.operation, wait.reason): wait for wait in found}


def _add_waits(one: Wait, other: Wait) -> Wait:
    duration_ns = one.duration_ns + other.duration_ns
    return replace(one, spans=one.spans + other.spans, duration_ns=duration_ns)


def _list_traces(
    totals: Totals, work: WorkSpan, names: Names, gains: Nanoseconds, *, shorten: bool
) -> tuple[TraceSums, list[TracePath]]:
    """Return the sums of all traces with a path, and all of those traces or the longest."""
    paths = totals.paths
    calls, chosen = paths.calls, paths.traces
    n, trace = calls.n_traces, calls.identity.trace
    own = sums_of(trace[work.order], work.own_ns[work.order], n)
    whole = sums_of(trace[calls.usable], (calls.end - calls.start)[calls.usable], n)
    size = np.bincount(trace[trace >= 0], minlength=n)
    number = np.repeat(np.arange(n, dtype=np.int32), np.diff(paths.bounds))
    waits = paths.waits != 0
    in_flight = sums_of(number[waits], (paths.high - paths.low)[waits], n)
    work_ns = sum(own[t] for t in chosen.tolist())
    sums = TraceSums(chosen.size, sum(in_flight), work_ns, int((calls.n_roots[chosen] > 1).sum()))
    if shorten and chosen.size > TRACES_MAX:
        length = paths.length_ns[chosen]
        chosen = chosen[length >= np.sort(length)[-TRACES_MAX]]
    ids = {t: names.id_of(int(paths.begin[t]), "trace_id") for t in chosen.tolist()}
    lengths = paths.length_ns.tolist()
    ranked = sorted(ids, key=lambda t: (-lengths[t], ids[t]))[: TRACES_MAX if shorten else None]
    return sums, [
        TracePath(
            id=ids[t],
            top=_name(totals, paths.top[t]),
            critical_path_ns=lengths[t],
            in_flight_ns=in_flight[t],
            work_ns=own[t],
            durations_ns=whole[t],
            spans=int(size[t]),
            roots=int(calls.n_roots[t]),
            gain_ns=int(gains[t]),
            later_ns=int(calls.end[calls.last[t]] - calls.end[paths.begin[t]]),
        )
        for t in ranked
    ]


def _rank(traces: Iterable[TracePath]) -> list[TracePath]:
    return sorted(traces, key=lambda t: (-t.critical_path_ns, t.id))


def _path(paths: Paths, totals: Totals, work: WorkSpan, names: Names) -> tuple[PathStretch, ...]:
    """The segments of the only trace; none where there are too many to list."""
    (trace,) = paths.traces.tolist()
    if int(paths.bounds[trace + 1] - paths.bounds[trace]) > SPANS_MAX:
        return ()
    known = paths.until == "root"
    slack, drag = (work.slack_ns, work.drag_ns) if known else (work.low, work.low)
    return tuple(
        PathStretch(
            operation=_name(totals, segment.row),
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
    rows = work.order[paths.calls.identity.trace[work.order] == paths.traces[0]]
    if paths.until != "root" or rows.size > SPANS_MAX:
        return ()
    slack, drag, on = work.slack_ns, work.drag_ns, paths.on_path
    rows = rows[np.lexsort((rows, slack[rows], -drag[rows]))]
    return tuple(
        SpanSlack(
            operation=_name(totals, row),
            span_id=names.id_of(row),
            own_ns=int(work.own_ns[row]),
            slack_ns=int(slack[row]),
            drag_ns=int(drag[row]),
            on_path=bool(on[row]),
        )
        for row in rows[~idle[rows]].tolist()
    )
