"""A recording → its traces as the page draws them. O(spans · log spans + attributes)."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Final

import numpy as np
from msgspec.structs import replace

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.calls.label_words import shorten_statement
from spanproof.calls.paths import critical_paths
from spanproof.calls.routes import name_requests
from spanproof.calls.shown_names import list_shown_names
from spanproof.calls.waits import waits_of
from spanproof.drawing.names import service_name
from spanproof.drawing.spacetime.places import Columns
from spanproof.drawing.waterfall.siblings import number_shapes
from spanproof.errors import TraceError, UsageError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.order.event_order import EventOrder, build_events
from spanproof.order.names import Names
from spanproof.order.tree import reading_order
from spanproof.page.documents import trace as documents
from spanproof.page.documents.findings import Mark
from spanproof.page.stacks import add_stacks
from spanproof.page.trace.logs import describe_logs
from spanproof.page.trace.ordering import describe_messages, describe_order
from spanproof.page.trace.texts import Texts
from spanproof.recording import Recording
from spanproof.recording.correction import without_skew
from spanproof.table import Table
from spanproof.table.identity import Identity
from spanproof.table.logs import Logs
from spanproof.table.resources import same_resource
from spanproof.table.schema import TIME_MAX
from spanproof.topics.speed.critical import calls_of
from spanproof.vocabulary.otlp import SpanKind

NO_ID: Final = "(no id)"
LOGS_MAX: Final = 50_000
_START: Final = "start_time_unix_nano"


def describe_traces(
    recording: Recording,
    logs: Logs,
    marks: Mapping[str, list[Mark]],
    notes: Sequence[str] = (),
    n_cut: Mapping[str, int] = MappingProxyType({}),
    *,
    is_drawn: bool = True,
    is_searched: bool = False,
) -> documents.Traces:
    """`marks` and `n_cut` are by trace id; the latter counts the spans that were left out.

    Unless it `is_drawn`, it has no shapes, corrected clocks, critical paths, messages or order.
    If it `is_searched` in the browser, it has all names under which its spans may be shown.
    """
    table, identity, texts = recording.spans, recording.identity, Texts()
    walk, depth = reading_order(recording.order)
    events = build_events(identity)
    axis = _Axis(events)
    process, processes = _number_processes(recording)
    moved, clock_notes = _correct_clocks(recording, depth == 0) if is_drawn else (table, [])
    shift_ns = moved.numbers("spans", _START) - table.numbers("spans", _START)
    notes = list(notes)
    if len(logs) > LOGS_MAX:
        notes.append(f"Only the first {LOGS_MAX:,} of {len(logs):,} log records are shown.")
        logs = logs.keep(np.arange(len(logs)) < LOGS_MAX)

    names, heads, is_whole = Names(table), [], np.ones(len(table), np.bool_)
    for rows in np.split(walk, np.flatnonzero(np.diff(identity.trace[walk])) + 1):
        first, own = int(rows[0]), []
        trace_id = printable(names.id_of(first, "trace_id"))
        if n := n_cut.get(trace_id):
            is_whole[rows] = False
            own = [f"Left out for their size: {plural(n, 'span')}, and the critical path."]
        heads.append(
            documents.TraceHead(
                id=trace_id or NO_ID,
                start_us=int(axis.origin_ns[first]) // 1000,
                rows=rows.tolist(),
                is_logical=bool(axis.is_logical[first]),
                is_cut=bool(n),
                marks=marks.get(trace_id, []),
                notes=own + notes,
            )
        )

    def describe_timing(times: Table, shift: Int64 | int) -> documents.Timing:
        starts = _with_gaps(axis.start - axis.origin_ns + shift, axis.has_start)
        paths = _find_paths(identity.with_table(times), is_whole) if is_drawn else ([], [], [])
        return documents.Timing(starts, paths)

    owner = table.numbers("events", "parent_id")
    traces = documents.Traces(
        traces=heads,
        processes=processes,
        spans=_describe_spans(recording, texts, depth, process, axis),
        names=_describe_names(recording, texts) if is_searched else None,
        scopes=texts.add_scopes(table),
        resources=texts.add_attributes(table, "resource"),
        events=documents.Events(
            owner.tolist(),
            texts.add_messages(table, "events", "name"),
            axis.measure(owner, events.points.event),
            texts.add_attributes(table, "event"),
        ),
        links=documents.Links(
            table.numbers("links", "parent_id").tolist(),
            texts.add_ids(table, "links", "trace_id"),
            texts.add_ids(table, "links", "span_id"),
            texts.add_attributes(table, "link"),
        ),
        logs=describe_logs(logs, texts),
        recorded=describe_timing(table, 0),
        corrected=describe_timing(moved, shift_ns) if shift_ns.any() else None,
        clock_notes=clock_notes,
        messages=documents.Messages([], [], [], [], []),
        order=documents.HappensBefore([], [], [], []),
        encoded=texts.list_encoded(),
        texts=texts.to_list(),  # last, when all have been added
    )
    if is_drawn:
        has_real_time = recording.order.precedence is not None
        clock = same_resource(table)[identity.resource] if has_real_time else None
        traces = replace(
            traces,
            spans=replace(traces.spans, shape=_number_shapes(recording, walk, depth, axis)),
            messages=describe_messages(events, process, axis.time, axis.timed),
            order=describe_order(events, clock, shift_ns),
        )
    return add_stacks(traces)


class _Axis:
    """The time of each point. In a trace without any timestamp, it is Lamport's clock."""

    def __init__(self, events: EventOrder) -> None:
        self.points = points = events.points
        trace, has_start = events.identity.trace + 1, points.timed[points.start]
        first = np.full(trace.max() + 1, TIME_MAX)
        np.minimum.at(first, trace[has_start], points.time[points.start[has_start]])
        self.is_logical = first[trace] == TIME_MAX
        self.origin_ns = np.where(self.is_logical, 0, first[trace] // 1000 * 1000)
        self.time, self.timed = points.time, points.timed | self.is_logical[points.span]
        if self.is_logical.any():
            self.time = np.where(self.is_logical[points.span], events.lamport, points.time)
        self.start, self.has_start = self.time[points.start], self.timed[points.start]

    def measure(self, rows: Integers, points: Integers) -> list[int | None]:
        """From the start of each span to a point."""
        known = self.has_start[rows] & self.timed[points]
        return _with_gaps(self.time[points] - self.start[rows], known)


def _with_gaps(values: Int64, known: Mask) -> list[int | None]:
    listed = values.tolist()
    for row in np.flatnonzero(~known).tolist():
        listed[row] = None
    return listed


def _number_processes(recording: Recording) -> tuple[Int32, list[tuple[str, str]]]:
    first, number = (columns := Columns(recording.order)).group_by_process()
    names: dict[tuple[str, str], int] = {}
    of_group = [names.setdefault(columns.process(row), len(names)) for row in first.tolist()]
    listed = [(service_name(service), printable(detail)) for service, detail in names]
    return np.array(of_group, np.int32)[number], listed


def _correct_clocks(recording: Recording, is_root: Mask) -> tuple[Table, list[str]]:
    """The clock of most roots stays in place, since most spans may be on the wrong one."""
    try:
        clocks = recording.order.clocks
        n_roots = np.bincount(clocks.of[is_root & ~clocks.device[clocks.of]])
        reference = clocks.names[n_roots.argmax()] if n_roots.size else None
        return without_skew(recording.spans, reference, recording.vouched)
    except TraceError as error:
        return recording.spans, [error.found]
    except UsageError as error:
        return recording.spans, [f"not corrected: {printable(error.message)}"]


def _find_paths(identity: Identity, chosen: Mask) -> tuple[list[int], list[int], list[int]]:
    paths = critical_paths(waits_of(calls_of(identity)).calls)
    keep = (paths.waits == 0) & chosen[paths.row]
    rows = paths.row[keep]
    start = identity.table.numbers("spans", _START)[rows]
    return rows.tolist(), (paths.low[keep] - start).tolist(), (paths.high[keep] - start).tolist()


def _number_shapes(recording: Recording, walk: Int32, depth: Int32, axis: _Axis) -> list[int]:
    identity, labels, place = recording.identity, recording.labels, np.argsort(walk)
    above = np.where(depth > 0, place[np.maximum(identity.parent, 0)], -1)
    key = (identity.service.astype(np.int64) + 1) << 36 | labels.code.astype(np.int64) << 5
    key |= _read_kinds(recording.spans) << 2 | labels.attributes.failed << 1
    key |= axis.timed[axis.points.end]
    return np.array(number_shapes(above[walk].tolist(), key[walk].tolist()))[place].tolist()


def _read_kinds(table: Table) -> Integers:
    kind = table.numbers("spans", "kind")
    return np.where((kind > 0) & (kind < len(SpanKind)), kind, 0)


def _describe_names(recording: Recording, texts: Texts) -> documents.SearchNames:
    def add(*names: str) -> list[int]:
        return texts.add(printable(name, sys.maxsize) for name in names).tolist()

    number, names = list_shown_names(recording.requests)
    calls = [
        documents.CallNames(
            add(one.label, one.label_alone),
            add(*one.labels),
            add(*one.short_forms),
            *add(one.route),
        )
        for one in names
    ]
    servers = np.flatnonzero(_read_kinds(recording.spans) == SpanKind.SERVER)
    request = np.zeros(number.size, np.int32)
    request[servers] = texts.add(name_requests(recording.requests, servers).to_list())
    return documents.SearchNames(number.tolist(), request.tolist(), calls)


def _describe_spans(
    recording: Recording, texts: Texts, depth: Int32, process: Int32, axis: _Axis
) -> documents.SpanColumns:
    table, identity, labels = recording.spans, recording.identity, recording.labels
    failed, kind = labels.attributes.failed, _read_kinds(table)
    parts = ("attributes", "events", "links")
    dropped = [table.numbers("spans", f"dropped_{part}_count") for part in parts]
    return documents.SpanColumns(
        kind=texts.add(each.name.lower() if each else "" for each in SpanKind)[kind].tolist(),
        name=texts.add_column(table, "spans", "name"),
        label=texts.add(labels.texts)[labels.code].tolist(),
        title=texts.add(map(shorten_statement, labels.texts))[labels.code].tolist(),
        status_code=table.numbers("spans", "status_code").tolist(),
        status_message=texts.add_messages(table, "spans", "status_message"),
        trace_state=texts.add_column(table, "spans", "trace_state"),
        attributes=texts.add_attributes(table, "span"),
        id=texts.add_ids(table, "spans", "span_id"),
        parent=identity.parent.tolist(),
        parent_id=texts.add_ids(table, "spans", "parent_span_id"),
        depth=depth.tolist(),
        shape=[],
        process=process.tolist(),
        scope=table.numbers("spans", "scope").tolist(),
        failed=failed.astype(np.int8).tolist(),
        n_dropped=np.array(dropped, np.int64).sum(axis=0).tolist(),
        duration_ns=axis.measure(np.arange(len(table)), axis.points.end),
    )
