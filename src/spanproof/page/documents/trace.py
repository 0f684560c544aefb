"""Traces as columns. The server sends one trace, and a report embeds all of its own together.

A span is named by its row, and a text by its index in `Traces.texts`.
"""

from __future__ import annotations

from msgspec import Struct

from spanproof.page.documents.findings import Mark


class Attributes(Struct, frozen=True):
    """Those of owner i are the texts from `offsets[i]` up to `offsets[i + 1]`."""

    offsets: list[int]
    keys: list[int]
    values: list[int]


class SpanColumns(Struct, frozen=True):
    """`parent` is a row, −1 for none, or −2 if it is missing. Equal subtrees share a `shape`."""

    id: list[int]
    parent: list[int]
    parent_id: list[int]
    depth: list[int]
    shape: list[int]
    process: list[int]
    scope: list[int]
    name: list[int]
    label: list[int]
    kind: list[int]
    failed: list[int]
    status_message: list[int]
    n_dropped: list[int]  # attributes, events and links that the SDK dropped
    duration_ns: list[int | None]
    attributes: Attributes


class Scopes(Struct, frozen=True):
    """The libraries that made spans, each with the number of its resource."""

    name: list[int]
    version: list[int]
    resource: list[int]


class Events(Struct, frozen=True):
    """`span` ascends. `after_ns` counts from that span's start."""

    span: list[int]
    name: list[int]
    after_ns: list[int | None]
    attributes: Attributes


class Links(Struct, frozen=True):
    span: list[int]
    trace_id: list[int]
    span_id: list[int]
    attributes: Attributes


class LogRecords(Struct, frozen=True):
    trace_id: list[int]
    span_id: list[int]
    time_us: list[int]
    severity: list[int]
    body: list[int]
    attributes: Attributes


class Timing(Struct, frozen=True):
    """The start of each span from its trace's `start_us`, and the pieces of the critical paths.

    A piece is a span, and two times from that span's start.
    """

    start_ns: list[int | None]
    critical: tuple[list[int], list[int], list[int]]


class Messages(Struct, frozen=True):
    """Arrows between spans. Each time counts from the start of its own span."""

    sender: list[int]
    receiver: list[int]
    sent_ns: list[int]
    received_ns: list[int]
    is_assumed: list[int]


class HappensBefore(Struct, frozen=True):
    """A graph of points. Span a precedes span b if a path leads from `end[a]` to `start[b]`."""

    start: list[int]
    end: list[int]
    cause: list[int]
    effect: list[int]


class TraceHead(Struct, frozen=True):
    """`rows` are in reading order. If `is_logical`, times are Lamport's steps, not nanoseconds."""

    id: str
    start_us: int
    rows: list[int]
    is_logical: bool
    is_cut: bool
    marks: list[Mark]
    notes: list[str]


class Traces(Struct, frozen=True):
    """`corrected` is None if no clock is moved. `clock_notes` say which are, or why not."""

    traces: list[TraceHead]
    texts: list[str]
    processes: list[tuple[str, str]]  # a service, and its instance or task
    spans: SpanColumns
    scopes: Scopes
    resources: Attributes
    events: Events
    links: Links
    logs: LogRecords
    recorded: Timing
    corrected: Timing | None
    clock_notes: list[str]
    messages: Messages
    order: HappensBefore
