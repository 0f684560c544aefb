"""What the generated reference says where the code has names and numbers only.

Every key is a name in the code; `generate.py` fails where one is missing here or no longer
exists there.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from typing import Final

# Facts are counted in the input as it stands, before normalisation.
FACTS: Final = {
    "spans": "Span records, copies and oddities included.",
    "traces": "Different trace ids among them; missing and all-zero ids are no trace.",
    "services": "Different values of `service.name`; spans without one count as one more.",
    "roots": "Spans without a parent id; an id of zeros is none.",
    "links": "Links of all spans.",
    "links_to_absent_span": "Links whose target is not in the file.",
    "links_to_other_trace": "Links whose target has another trace id, there or not.",
    "events": "Events of all spans.",
    "missing_parents": "Spans whose parent id is set and belongs to no span of their trace.",
    "self_parents": "Spans whose parent is themselves.",
    "parent_cycles": "Cycles of two or more parents; a cycle counts once.",
    "duplicate_ids": "Spans beyond the first of one (trace id, span id).",
    "shared_client_server_pairs": "Ids carried by exactly one CLIENT and one SERVER span, as "
    "Zipkin's halves of one call do.",
    "no_start_time": "Spans with a start of 0 in a file that also holds modern times. They take "
    "no part in the rows below.",
    "end_before_start": "Spans whose end is less than their start, an end of 0 among them "
    "(unless the format leaves durations out and said none).",
    "child_starts_before_parent": "Spans that start before their parent does.",
    "of_which_cross_service": "Those of them whose parent belongs to another service.",
    "max_early_us": "The longest time by which one of them is early, in microseconds.",
    "child_ends_after_parent": "Spans that end after their parent does: a fact and no fault, "
    "since asynchronous children do.",
    "starts_after_parent_end": "Spans that start after their parent has ended: no fault either.",
}

SIGNAL_FACTS: Final = {
    "gauges": "Metrics whose points are values as they were.",
    "sums": "Metrics whose points add up.",
    "histograms": "Metrics with explicit bounds.",
    "exponential_histograms": "Metrics whose buckets grow by a factor.",
    "summaries": "Metrics with quantiles.",
    "delta_metrics": "Those whose points each count anew.",
    "series": "Different streams of points: same resource, scope, metric and attributes.",
    "points_without_value": "Points that say that nothing was recorded.",
    "exemplars": "Single measurements that points hold on to, often with their span.",
    "log_records_in_traces": "Log records with a trace id.",
    "log_records_without_time": "Log records that say neither when they came about nor when they "
    "were observed.",
}

FIGURES: Final = {
    "pram.steps": "T: steps that each run of a PRAM took.",
    "pram.work": "W: steps of all its processors together.",
    "pram.speedup": "S = T₁ / T, T₁ being the steps of one processor that solves the same problem "
    "in its own way, where the data has such a run.",
    "pram.efficiency": "S / p, for p processors.",
    "consistency.levels": "The strongest levels of consistency that hold, of each history whose "
    "clients were promised nothing; the promised one of others, if it was kept.",
    "causality.reversed_pairs": "Pairs (a, b) with a path of parent and link edges from a to b, "
    "where a starts later. Edges on cycles, and edges whose cause is in doubt, are left out.",
    "causality.reversed_pairs_exact": "Whether that is the exact number; else there are at least "
    "so many. Parents alone are always counted exactly, whatever their number.",
    "causality.vector_clocks": "Recorded vector clocks that were held against the order; where "
    "spans carry any.",
    "causality.unreadable_clocks": "Values of `vector_clock` that are no clock, or count no event "
    "of their own node.",
    "causality.unchecked_clocks": "1 where clocks were too many to check.",
    "log.out_of_order": "Log records timed before one that stands earlier in their batch.",
    "log.same_time": "Neighbours in time, within a batch, that have the same one.",
    "log.ordered_by_spans": "Those of them that their spans order: one had ended before the other "
    "began.",
    "order.edges": "Edges by kind, as built. Temporal ones as their transitive reduction has "
    "them, since the pairs are quadratic in number.",
    "order.temporal_pairs": "Ordered pairs of the temporal relation: a ended before b began, on "
    "one resource.",
    "skew.violations": "Edges in the wrong order at face value, by what becomes of them: "
    "within the clocks' resolution, explained by offsets, a contradiction if an assumption holds, "
    "or impossible.",
}

COVERED: Final = {
    "origins": "Spans in error without an error below them.",
    "calls": "CLIENT spans with a start and an end.",
    "without_kind": "Spans without a kind, which count as INTERNAL.",
    "crowded_roots": "SERVER roots left unpaired among over 16 possible callers; absent if 0.",
    "without_times": "Spans without a usable start or end, but for those of spanproof's runtime.",
    "executions": "Parallel executions, but for those in error.",
    "compared": "Those of them that say how long the same tasks take alone.",
    "histories": "Histories of operations on stores and shared variables.",
    "operations": "Operations, or transactions, in them.",
    "spans": "Spans judged, after normalisation.",
    "traces": "Traces they belong to.",
    "edges": "As the figure `order.edges`.",
    "missing_parents": "Spans whose parent is not in the data.",
    "doubtful_parents": "Spans with an edge to a parent that several spans could be.",
    "absent_link_targets": "Links whose target is not in the data.",
    "without_start": "Spans that no verdict about time could take in.",
    "dropped": "Attributes, events and links that SDKs say they dropped.",
    "clocks": "Clocks that timed the spans, as far as their resources tell them apart.",
    "constraints": "Edges that bound how far clocks stand apart, by kind, those within one clock "
    "included.",
    "took_no_part": "What bounds no clock, by reason: doubtful parents and links, edges on a "
    "cycle of causes, edges of spans without times; parents, targets and links that are missing.",
    "transitions": "Steps of Turing machines whose two configurations were recorded.",
    "runs": "Runs of a PRAM.",
    "points": "Metric points, those without a number among them.",
    "series": "Series that they belong to.",
    "repeated": "Points that were delivered again, equal in everything, and counted once.",
    "gaps": "Delta points that begin later than the last one ended: nobody counted in between.",
    "resets": "Cumulative points that count from a new start.",
    "left_out": "Parts of the input that `--keep-going` passed over.",
    "log_records": "Log records.",
    "in_spans": "Those whose span is in the data.",
    "in_absent_spans": "Those that name a span which is not.",
    "without_time": "Log records without any time.",
    "lines": "Lines of a log that a monitor's pattern matches.",
    "skipped_lines": "Those that it does not.",
    "keys": "Keys, each with an instance of the monitor.",
}

TABLES: Final = {
    "resources": "A row a ResourceSpans message, empty ones included.",
    "resource_attributes": "Attributes of resources.",
    "entity_refs": "Entity references of resources.",
    "entity_keys": "The keys that entity references name.",
    "scopes": "A row a ScopeSpans message, empty ones included.",
    "scope_attributes": "Attributes of instrumentation scopes.",
    "spans": "A row a span.",
    "span_attributes": "Attributes of spans.",
    "events": "A row an event of a span.",
    "event_attributes": "Attributes of events.",
    "links": "A row a link of a span.",
    "link_attributes": "Attributes of links.",
    "residue": "Whole fields that fit no column, as they stood on the wire.",
}

_NUMBERED: Final = {
    "parent_id": "row of the owner; ascends",
    "schema_url": "empty where absent",
    "present": "whether the message was there, if an empty one",
    "dropped_attributes_count": "as the SDK counted",
    "trace_state": "W3C trace state, as text",
    "flags": "all 32 bits, reserved ones too",
    "time_unix_nano": "nanoseconds; 2⁶³ − 1 and more saturate",
    "key": "text, interned",
}
COLUMNS: Final = {  # "table.column", or a column's name in every table
    **_NUMBERED,
    "resources.request": "number of the message it came in",
    "entity_refs.type": "type of the entity",
    "entity_keys.describes": "whether the key describes; else it identifies",
    "scopes.resource": "row of `resources`; ascends",
    "scopes.name": "of the instrumentation",
    "scopes.version": "of the instrumentation",
    "spans.scope": "row of `scopes`; ascends",
    "trace_id": "null where absent or not of 16 bytes; those stand in `residue`",
    "span_id": "null where absent or not of 8 bytes; those stand in `residue`",
    "spans.parent_span_id": "null where absent or not of 8 bytes",
    "name": "text, interned",
    "spans.kind": "0 to 5, or whatever number came",
    "spans.start_time_unix_nano": "nanoseconds; 2⁶³ − 1 and more saturate",
    "spans.end_time_unix_nano": "nanoseconds; 0: never ended",
    "spans.dropped_events_count": "as the SDK counted",
    "spans.dropped_links_count": "as the SDK counted",
    "spans.status_code": "null where there is no Status at all",
    "spans.status_message": "empty where absent",
    "spans.dialect": "bits for how the span was spelt; 0: canonical OTLP",
    "type": "which column holds the value: see below",
    "str": "a string",
    "int": "an integer",
    "double": "a double; NaN keeps its bits",
    "bool": "a boolean",
    "bytes": "bytes",
    "ser": "the value's own encoding: maps, slices, and scalars with unknown fields",
    "residue.owner": "the message kind; attributes of a kind add 16",
    "residue.row": "row of the table that the owner belongs to",
    "residue.field": "field number",
    "residue.wire": "the field's bytes, tag included",
}

SIGNAL_TABLES: Final = {
    "metrics": "A row a metric; its points stand in the batch that `data` names.",
    "metric_attributes": "What OTLP calls a metric's metadata.",
    "number_points": "Points of gauges and sums.",
    "number_point_attributes": "Attributes of those points.",
    "number_exemplars": "Exemplars of those points.",
    "number_exemplar_attributes": "Attributes that the exemplars have beyond their point's.",
    "histogram_points": "Points of histograms with explicit bounds.",
    "histogram_point_attributes": "Attributes of those points.",
    "bucket_counts": "Counts of the buckets of each point, one more than it has bounds.",
    "explicit_bounds": "Upper bounds of all buckets but the last; each belongs to its bucket.",
    "histogram_exemplars": "Exemplars of those points.",
    "histogram_exemplar_attributes": "Attributes that the exemplars have beyond their point's.",
    "exponential_points": "Points of exponential histograms.",
    "exponential_point_attributes": "Attributes of those points.",
    "positive_counts": "Counts of the buckets of positive values, from `positive_offset` on.",
    "negative_counts": "The same for negative values, by magnitude.",
    "exponential_exemplars": "Exemplars of those points.",
    "exponential_exemplar_attributes": "Attributes that the exemplars have beyond their point's.",
    "summary_points": "Points of summaries.",
    "summary_point_attributes": "Attributes of those points.",
    "quantiles": "Quantiles of summaries.",
    "logs": "A row a log record.",
    "log_attributes": "Attributes of log records.",
    "bodies": "What each record says, if anything: one value, as attributes have.",
}

SIGNAL_COLUMNS: Final = {  # "table.column", or a column's name in every table
    "scope": "row of `scopes`; ascends",
    "parent_id": "row of the owner; ascends",
    "name": "text, interned",
    "description": "empty where absent",
    "unit": "UCUM, as text",
    "data": "which of the batches has the points: see below",
    "aggregation_temporality": "see below, or whatever number came",
    "is_monotonic": "of sums: they never fall",
    "start_time_unix_nano": "nanoseconds; 0 where unknown",
    "time_unix_nano": "nanoseconds; 2⁶³ − 1 and more saturate",
    "observed_time_unix_nano": "when the record was seen by a collector",
    "flags": "all 32 bits; the lowest of a point's: no value was recorded",
    "logs.flags": "all 32 bits, the lowest eight as in a trace context",
    "int": "an integer",
    "double": "a double; NaN keeps its bits",
    "count": "how many values",
    "sum": "of all values",
    "min": "the least of them",
    "max": "the greatest of them",
    "bound": "rises from bucket to bucket",
    "scale": "a bucket ends at 2^(2^−scale) times its begin",
    "zero_count": "values too near to 0 for a bucket",
    "zero_threshold": "how near that is",
    "positive_offset": "index of the first bucket; null where there are no buckets at all",
    "negative_offset": "the same for negative values",
    "quantile": "0 to 1",
    "value": "at that quantile",
    "trace_id": "null where absent or not of 16 bytes; those stand in `residue`",
    "span_id": "null where absent or not of 8 bytes; those stand in `residue`",
    "severity_number": "1 (trace) to 24 (fatal), 0 where unknown, or whatever number came",
    "severity_text": "as the source calls it",
    "event_name": "of records that are events",
    "dropped_attributes_count": "as the SDK counted",
    "dialect": "bits for how the ids were spelt, as in `spans`",
    "type": "which column holds the value, as in attributes",
    "str": "a string",
    "bool": "a boolean",
    "bytes": "bytes",
    "ser": "the value's own encoding: maps, slices, and scalars with unknown fields",
}

ATTRIBUTES: Final = {
    "service.name": "the name of a span's service; among spans with one id, a child goes to the "
    "one of its own service; the last resort of a clock's name",
    "service.instance.id": "names a clock",
    "telemetry.sdk.language": "the SDK that timed a span: `nodejs` and `webjs` cut starts to the "
    "millisecond; `webjs` is a browser",
    "opentracing.ref_type": "`follows_from`: the span's parent is one by Jaeger's FOLLOWS_FROM",
    "sw8.trace_id": "marks spans that came from SkyWalking, which counts milliseconds",
    "spanproof.skew.offset_ns": "what `convert --correct-skew` took off a span's times",
    "spanproof.skew.offset_least_ns": "the least that it could have been; absent where nothing "
    "bounds it",
    "spanproof.skew.offset_most_ns": "and the most",
    "network.local.address": "where Zipkin's and Jaeger's endpoint addresses go; tells services "
    "of one name apart",
    "host.id": "names a clock",
    "host.name": "names a clock",
    "k8s.node.name": "names a clock",
    "container.id": "names a clock",
    "k8s.pod.uid": "names a clock",
    "k8s.pod.name": "names a clock",
    **dict.fromkeys(
        ("session.id", "device.id", "app.installation.id"),
        "names the clock of a visitor's device, in a service that names no host and answers no "
        "call",
    ),
    **dict.fromkeys(
        (
            *("device.model.identifier", "device.model.name", "device.manufacturer"),
            *("browser.platform", "browser.language", "browser.mobile"),
        ),
        "marks a visitor's device, likewise",
    ),
    **dict.fromkeys(
        ("jaeger.warnings", "@jaeger@warnings"),
        "Jaeger's warnings: by how much it moved a span; no difference between two copies",
    ),
    **dict.fromkeys(
        (
            *("peer.service", "server.address", "server.port", "net.peer.name", "net.peer.port"),
            *("url.full", "http.url", "rpc.service", "db.system.name", "db.system"),
        ),
        "the callee of a failed call",
    ),
    **dict.fromkeys(
        (
            *("exception.message", "exception.type", "error", "error.message", "error.type"),
            *("grpc.error_message", "rpc.grpc.status_code"),
            *("http.response.status_code", "http.status_code"),
        ),
        "the error of a span without a status message",
    ),
    **dict.fromkeys(
        ("container.name", "k8s.container.name", "k8s.deployment.name"),
        "whose counters fell, to be matched with a callee",
    ),
    "logfire.span_type": "`pending_span` marks the announcement of a span",
    "logfire.pending_parent_id": "the real parent of the span that a pending span announces",
    "spanproof.proc": "the task that an operation belongs to: a coroutine, an actor, a goroutine",
    "spanproof.seq": "the operation's number within that task, rising by one",
    "thread.id": "with `process.pid`, the thread that a span ran on",
    "process.pid": "the process that a thread belongs to",
    "process.creation.time": "tells processes with the same id apart",
    "spanproof.run.id": "of a resource: processes with the same id are of one run",
    "spanproof.node": "whose count in a vector clock a span's event is",
    "vector_clock": "a span's vector clock, at its start: a JSON object from node to count",
    "remote_clock": "the clock that a message brought; written by live tracking",
    "merged_clock": "the join of that and the clock before; written by live tracking",
    "spanproof.instant": "the span is one event of a log, and so one point",
    "spanproof.operation": "the operation's name; written by live tracking",
    "spanproof.message.destination": "of a message sent: a node, a group, or `*` for all; "
    "written by live tracking",
    "spanproof.causal_delivery.violated": "true, or as an event's name: the message came out of "
    "causal order (`causality.delivery`)",
    "spanproof.causal_delivery.missing": "messages that should have come before this one, the "
    "first ten; written by live tracking",
    "spanproof.causal_delivery.missing_count": "how many they are; written by live tracking",
    "spanproof.baggage.key": "of a clock too long to travel: its baggage member's key; written "
    "by the propagator",
    "spanproof.baggage.member_bytes": "and the member's length",
    "spanproof.baggage.header_bytes": "and the header's length with it",
}

NOTES: Final = {
    "trailing_bytes": "Bytes after the end of gzip data; they are ignored, as gzip does.",
    "byte_order_mark": "UTF-8 text that begins with a byte order mark.",
    "other_lines": "Lines that hold no trace (a program's other output, profiles), or no event of "
    "a consensus protocol; they are skipped.",
    "other_records": "Items that hold no trace, in a list of which others do; they are skipped.",
    "log_prefix": "What docker, kubectl or a logger put around a line; it was removed.",
    "relaxed_json": "Values with trailing commas, comments, single quotes or a bare NaN.",
    "shortened": "Places where Node printed `[Object]` or `... 20 more items`. Such events and "
    "links count as dropped.",
    "envelope": "The answer of an API around the traces: `result`, `hits`, `_source`.",
    "more_hits": "Hits of an Elasticsearch query that its answer does not hold: raise `size`.",
    "more_rows": "Rows of a ClickHouse or Langfuse query that its answer does not hold.",
    "without_resource": "Spans of the `debug` exporter whose request begins before the file does.",
    "unknown_key:KEY": "A key that the format does not have. Jaeger's and Zipkin's are kept as "
    "attributes.",
    "event_seconds": "Events whose time .NET's console exporter printed to the second.",
    "part_of_request": "A `ResourceSpans`, `ScopeSpans` or `Span` without a request around it.",
    "zero_parent": 'Spans whose `parentSpanId` is "0", which no span has; they are roots.',
    "unknown_field": "A protobuf field that OTLP does not define; kept, and written again.",
    "wrong_wire_type": "A known field with another wire type; kept as an unknown one.",
    "unknown_group": "A protobuf group, properly closed; kept.",
    "snake_case": "Keys such as `resource_spans` where OTLP/JSON has `resourceSpans`.",
    "instrumentation_library": "OTLP before 2022: `instrumentationLibrarySpans`.",
    "tempo_envelope": "Tempo's `batches`, or its `trace` around the message.",
    "array_of_requests": "A JSON array of requests where one was expected.",
    "unknown_reference": "A Jaeger reference that is neither CHILD_OF nor FOLLOWS_FROM; a link.",
    "foreign_parent": "A Jaeger CHILD_OF reference to another trace, or to no span; a link.",
    "unknown_kind": "A Zipkin kind that is none; kept as the attribute `zipkin.kind`.",
    "tag_of_another_type": "A tag whose value is not of the type it declares; its JSON type holds.",
    "unread_field": "A member of Jaeger's JSON outside its spans that is neither read nor empty.",
    "derived_fields": "Members that a user interface computed from the rest; not kept.",
    "trace_warnings": "Warnings that Jaeger attached to a whole trace; not kept.",
    "not_a_trace": "Found in a directory or by a glob, and no trace: passed over.",
    "start_event": "Events whose clock does not count their host, read as its first event.",
    "unread_lines": "Lines of a consensus protocol's log that look like events and cannot be read.",
    "unmatched_text": "Lines of a log, not blank, that belong to no event.",
    "unread_time": "Events of a log whose date or time stamp is in no known shape; kept as "
    "`log.date` or `log.timestamp`, and the event has no time.",
    "utc_assumed": "Events of a log whose date names no time zone.",
    "unknown_process": "A span of a process that the file does not describe.",
}

CONVENTIONS: Final = """
What OpenTelemetry's conventions do not name: locks, conditions, shared variables, tasks, channels
and actors. The checks `deadlock`, `race`, `lock`, `channel` and `actor` judge any trace that keeps
to this page, from any source; [other names](configuration.md) can be mapped.

**Counts order, times do not.** Two clock readings may be equal, and a thread may be stopped between
an operation and the reading. So each object counts its own operations while it is held, and each
task counts its own; both counts are recorded. Times decide only what they leave open. Counts that
contradict each other are an error, and a number that is missing from a task's count says that the
recording is not whole. Traces with less can be judged too: `thread.id` and time stand in for
`spanproof.proc` and `spanproof.seq`, a name for an id. An operation that does not record its task,
or to what, is left out, and the recording is then
[not whole](../races.md).

**What has not ended is recorded as well**, or a program that hangs would leave nothing of what it
hangs on: by a span without an end; by a log record with the event name `spanproof.span.start`; or
by a pending span, as Logfire has them. An operation that is about to wait is recorded at once.

**Ids hold within a process**, which is identified by `service.instance.id` or `process.pid` of its
resource. Processes recorded at the same time need one or the other; `spanproof.run.id` tells
[runs](../verdicts.md) apart.
"""

OPERATIONS: Final = """\
On the span of a request to a store, an object or a service: a client span of the
conventions for databases or RPCs, as a rule. Those conventions say what was asked; these attributes
add the answer, and whatever else an operation needs to be judged. One span may record a whole
transaction. What is true of every operation may stand on the resource instead.
[Histories](configuration.md) says how to use them, and how spans with other names are read.
"""

PARALLEL: Final = """\
Tasks that run on several workers at once, and the same tasks alone: what `spanproof scaling` reads,
and [`spanproof.runtime.parallel`](../scaling.md) writes.
"""

AGGREGATIONS: Final = """\
A span `simd_aggregation` or `scalar_aggregation`, of kind INTERNAL, for each call of
`spanproof.metrics.SimdMetricAggregator`, from before its first value was read until the result was
there. [Metrics](../metrics.md) has an example.
"""

CONVENTION_EVENTS: Final = """\
On whatever span is current. Where none records, they are spans of no length with the same name and
attributes.
"""

CONSISTENCY: Final = """\
These are the levels that [`spanproof consistency`](../consistency.md) checks, under the names that
`--levels` and the reports use. If a level holds, every weaker level holds too.
"""
LATTICES: Final = {
    "operations": "Single operations",
    "transactions": "Transactions",
    "versions": "Transactions whose version order is known",
    "workloads": "Invariants of test workloads",
}
OBJECTS: Final = """\
`--object` takes one of these names, or `module:attribute` for a `spanproof.Spec` of your own.
"""

TURING: Final = """\
A run is a span, and below it stands a span for each configuration. The check `turing` judges any
trace that keeps to this section, from any source. [Turing machines](../machines.md)
says how spanproof makes them.
"""

PROCESSES: Final = """\
What `--emit-trace` writes. Each component is a service. In a communication each receiver links to
the sender, and the sender links to each receiver's previous span. Times are made up: a step takes
a millisecond.
"""

PRAM: Final = """\
A run of a parallel program is a root span, and below it a span for each processor that did anything
in a step. Times are made up: a step takes a microsecond. [Parallel programs](../machines.md)
says what can be read off them.
"""

META: Final = """\
What a program does to its tracer, each operation a span of another trace. [Trace a
tracer](../machines.md) says how, and how the first trace is rebuilt from the second.
"""


def require_same(code_names: Iterable[str], worded: Iterable[str], what: str) -> None:
    """Stops the generator where a name has no description, or a description has no name."""
    missing, extra = set(code_names) - set(worded), set(worded) - set(code_names)
    if missing or extra:
        sys.exit(f"docs/wording.py, {what}: not worded {sorted(missing)}, gone {sorted(extra)}")
