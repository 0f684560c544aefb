"""`replay`: the trace that a tracer was told to write, rebuilt from the trace of its operations.

Decides nothing of its own: each operation is done again, in order, with what it was called with.
Refuses to guess: where an operation may be missing, there is no trace.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

import numpy as np
from opentelemetry.context import Context
from opentelemetry.trace import (
    NonRecordingSpan,
    SpanKind,
    StatusCode,
    set_span_in_context,
)
from opentelemetry.trace import Span as ApiSpan

from spanproof.errors import TraceError
from spanproof.runtime.meta.calls import read, unlisted
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.recorder.spans import Span
from spanproof.table import Table
from spanproof.table.values import python_value
from spanproof.vocabulary import meta as names
from spanproof.vocabulary.otlp import ValueType

_COLUMN = {
    ValueType.STR: "str",
    ValueType.INT: "int",
    ValueType.DOUBLE: "double",
    ValueType.BOOL: "bool",
    ValueType.BYTES: "bytes",
}


def replay(
    table: Table, *, level: int = 1, resource: Mapping[str, Any] | None = None, scope: str = ""
) -> Table:
    """Rebuild the original trace from the spans that `meta_trace` recorded.

    The result has the same ids, names, times, attributes, events, links and status. `level=1`
    rebuilds the program's own spans, `level=2` rebuilds the spans of level 1, and so on. The
    recorded operations do not include the resource or the scope, so pass them as arguments.

    Raises TraceError if operations are missing or truncated. O(operations).
    """
    recorder = Recorder(
        resource, spans_max=len(table) + 1, events_max=len(table) + 1, environment={}
    )
    tracer = recorder.get_tracer(scope)
    spans: dict[str, ApiSpan] = {}
    for number, (operation, told) in enumerate(_operations(table, level), 1):
        _expect_whole(told, number, level)
        own = told[names.SPAN_ID]
        if operation == names.START_SPAN:
            span = tracer.start_span(
                told[names.NAME],
                _below(spans, told.get(names.PARENT)),
                SpanKind[told[names.KIND]],
                unlisted(told),
                start_time=told[names.TIME],
            )
            spans[own] = span
            if isinstance(span, Span):
                span.trace_id = bytes.fromhex(told[names.TRACE_ID])
                span.span_id = bytes.fromhex(own)
        elif own in spans:
            _again(spans[own], operation, told)
    return recorder.table()


def _expect_whole(told: dict[str, Any], number: int, level: int) -> None:
    """Raise TraceError unless this is the operation of that number, with all its arguments."""
    lacking = ""
    if told.get(names.SEQ) != number:
        lacking = f"operation {number} is missing"
    elif names.SPENT in told:
        lacking = "the limit on spans was reached"
    elif names.LEFT_OUT in told:
        lacking = "some of its attributes were left out"
    if lacking:
        hint = "trace again with a larger spans_max, or with fewer attributes per call"
        raise TraceError(lacking, f"level {level}, operation {told.get(names.SEQ)}", hint)


def _below(spans: dict[str, ApiSpan], parent: str | None) -> Context:
    """The place of a new span: below one that was rebuilt, one from elsewhere, or none."""
    if parent is None:
        return Context()
    context = read(parent)
    known = spans.get(f"{context.span_id:016x}")
    return set_span_in_context(known or NonRecordingSpan(context), Context())


def _again(span: ApiSpan, operation: str, told: dict[str, Any]) -> None:
    attributes = unlisted(told)
    match operation:
        case names.SET_ATTRIBUTE | names.SET_ATTRIBUTES:
            span.set_attributes(attributes)
        case names.ADD_EVENT:
            span.add_event(told[names.NAME], attributes, told[names.TIME])
        case names.RECORD_EXCEPTION:
            span.add_event("exception", attributes, told[names.TIME])
        case names.ADD_LINK:
            span.add_link(read(told[names.LINK]), attributes)
        case names.SET_STATUS:
            span.set_status(StatusCode[told[names.STATUS]], told[names.TEXT])
        case names.UPDATE_NAME:
            span.update_name(told[names.NAME])
        case names.END_SPAN:
            span.end(told[names.TIME])


def _operations(table: Table, level: int) -> Iterator[tuple[str, dict[str, Any]]]:
    """(its name, what it was called with) of each operation of a level, in order."""
    levels = np.array([value == level for value in table.attribute("spans", names.LEVEL)], np.bool_)
    chosen = table.keep(levels)
    told: list[dict[str, Any]] = [{} for _ in range(len(chosen))]
    rows = chosen.span_attributes
    columns = {kind: rows.column(name).to_pylist() for kind, name in _COLUMN.items()}
    nested = rows.column("ser").to_pylist()
    keys, owners = rows.column("key").to_pylist(), rows.column("parent_id").to_pylist()
    for row, kind in enumerate(rows.column("type").to_pylist()):
        value = columns[kind][row] if kind in columns else nested[row]
        told[owners[row]][keys[row]] = value if kind in columns else python_value(value or b"")
    names_of = chosen.spans.column("name").to_pylist()
    order = sorted(range(len(told)), key=lambda row: told[row].get(names.SEQ, 0))
    return ((names_of[row], told[row]) for row in order)
