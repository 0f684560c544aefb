"""Descriptions for the generated reference, where the code has only names.

Every key is a name in the code. `generate.py` or a test fails if a name has no description here.
"""

from __future__ import annotations

import sys
from collections.abc import Collection
from typing import Final

# Facts are counted in the unchanged input, before normalisation.
FACTS: Final = {
    "spans": "Span records, including duplicates and malformed spans.",
    "traces": "Distinct trace ids. Missing and all-zero ids are not counted.",
    "services": "Distinct values of `service.name`. Spans without a name count as one more "
    "service.",
    "roots": "Spans without a parent id. An all-zero id counts as absent.",
    "links": "Links of all spans.",
    "links_to_absent_span": "Links whose target is not in the file.",
    "links_to_other_trace": "Links whose target has another trace id, whether or not the target is "
    "in the file.",
    "events": "Events of all spans.",
    "missing_parents": "Spans whose parent id matches no span of their trace.",
    "self_parents": "Spans that are their own parent.",
    "parent_cycles": "Cycles of two or more spans through their parents. Each cycle counts once.",
    "duplicate_ids": "Spans that repeat the trace id and span id of an earlier span.",
    "shared_client_server_pairs": "Ids shared by exactly one CLIENT and one SERVER span, which is "
    "how Zipkin records a call.",
    "no_start_time": "Spans with a start time of 0 in a file that also has real dates. The rows "
    "below do not count these spans.",
    "end_before_start": "Spans that end before they start. This includes an end time of 0, unless "
    "the format allows a span to omit its duration and the span omitted it.",
    "child_starts_before_parent": "Spans that start before their parent.",
    "of_which_cross_service": "Spans that start before a parent in another service.",
    "max_early_us": "The longest time by which a span starts before its parent, in microseconds.",
    "child_ends_after_parent": "Spans that end after their parent. This is normal for asynchronous "
    "work.",
    "starts_after_parent_end": "Spans that start after their parent has ended. This is also normal "
    "for asynchronous work.",
}

SIGNAL_FACTS: Final = {
    "gauges": "Metrics whose points are sampled values.",
    "sums": "Metrics whose points can be added up.",
    "histograms": "Histograms with explicit bucket bounds.",
    "exponential_histograms": "Histograms whose buckets grow by a constant factor.",
    "summaries": "Metrics with quantiles.",
    "delta_metrics": "Metrics with delta temporality, in which each point covers only its own "
    "interval.",
    "series": "Distinct series. The points of a series share their resource, scope, metric and "
    "attributes.",
    "points_without_value": "Points that are flagged as having no recorded value.",
    "exemplars": "Sample measurements attached to points, often with the id of their span.",
    "log_records_in_traces": "Log records with a trace id.",
    "log_records_without_time": "Log records with neither a timestamp nor an observed timestamp.",
}

FIGURES: Final = {
    "pram.steps": "T, the number of steps that each run of a PRAM took.",
    "pram.work": "W, the total number of steps of all processors in the run.",
    "pram.speedup": "S = T₁ / T, where T₁ is the number of steps of a sequential program for the "
    "same problem. Present only if the data has such a run.",
    "pram.efficiency": "S / p, for p processors.",
    "consistency.levels": "For each history with no promised level, the strongest levels that "
    "hold. For other histories, the promised level, if it holds.",
    "causality.reversed_pairs": "Pairs of spans (a, b) where parents and links lead from a to b, "
    "but a starts later. Edges on cycles and edges with an ambiguous source are excluded.",
    "causality.reversed_pairs_exact": "Whether `causality.reversed_pairs` is exact. Otherwise it "
    "is a lower bound. Without links, the count is always exact.",
    "causality.vector_clocks": "Recorded vector clocks that were compared with the causal order. "
    "Present only if spans have vector clocks.",
    "causality.unreadable_clocks": "Values of `vector_clock` that are malformed, or that count no "
    "event of their own node.",
    "causality.unchecked_clocks": "1 if there were too many vector clocks to check.",
    "log.out_of_order": "Log records with an earlier timestamp than a record before them in their "
    "batch.",
    "log.same_time": "Pairs of log records in one batch that are adjacent in time order and have "
    "the same timestamp.",
    "log.ordered_by_spans": "The pairs of `log.same_time` that their spans put in order, because "
    "one span ended before the other began.",
    "order.edges": "The number of edges of each kind. Temporal edges are counted after transitive "
    "reduction, because the number of pairs is quadratic.",
    "order.temporal_pairs": "Pairs of spans (a, b) of one resource where a ended before b began.",
    "skew.violations": "Edges whose recorded times are in the wrong order, by outcome: within the "
    "clocks' resolution, explained by offsets, contradictory if an assumption holds, or "
    "impossible.",
}

COVERED: Final = {
    "origins": "Failed spans with no failed span below them.",
    "calls": "CLIENT spans with a start and an end.",
    "roots_without_request": "Traces of a recording that has no request, if most of them have "
    "one or two spans.",
    "unread_queries": "Queries that no rule could read, by the reason. The number is 0 if they "
    "were not recorded.",
    "unseen_requests": "By service: calls that succeeded while its spans did not arrive. Absent "
    "if there are none.",
    "request_spans": "SERVER and CONSUMER spans, and other roots that have a call below them.",
    "without_kind": "Spans without a kind, which count as INTERNAL.",
    "selected_traces": "1 if `--trace` restricted the check to one trace; otherwise absent.",
    "crowded_roots": "SERVER root spans that were not paired with a caller because there were more "
    "than 16 candidates. Absent if 0.",
    "without_times": "Spans without a usable start or end, excluding the spans of spanproof's "
    "runtime.",
    "executions": "Parallel executions, excluding those that failed.",
    "compared": "Parallel executions that record how long the same tasks take sequentially.",
    "histories": "Histories of operations on stores and shared variables.",
    "operations": "Operations or transactions in those histories.",
    "spans": "Spans that were checked, after normalisation.",
    "traces": "The traces of those spans.",
    "edges": "The same as the figure `order.edges` of [the JSON report](report.md#figures).",
    "missing_parents": "Spans whose parent is not in the data.",
    "doubtful_parents": "Spans whose parent id matches several spans.",
    "absent_link_targets": "Links whose target is not in the data.",
    "without_start": "Spans that have no start time, and so were left out of all checks of time.",
    "dropped": "Attributes, events and links that SDKs report as dropped.",
    "clocks": "The clocks that timed the spans, as far as resource attributes distinguish them.",
    "constraints": "Edges that limit the offsets between clocks, by kind. Edges within one clock "
    "are included.",
    "took_no_part": "What could not be used to limit an offset, by reason: ambiguous parents and "
    "links, edges on a cycle, edges of spans without times, and missing parents, link targets and "
    "links.",
    "transitions": "Steps of Turing machines whose two configurations were recorded.",
    "runs": "Runs of a PRAM.",
    "points": "Metric points, including those without a value.",
    "series": "The series of those points.",
    "repeated": "Identical points that were delivered more than once. Each was counted once.",
    "gaps": "Delta points that begin after the previous point ended, so that an interval is not "
    "covered.",
    "resets": "Cumulative points with a new start time.",
    "raced_requests": "Requests of different kinds that `dev --races` has raced against "
    "themselves.",
    "raced_pairs": "Pairs of requests that it has raced, including those double clicks.",
    "limited_routes": "Routes of which its limits have left out further pairs.",
    "schedules": "Schedules with a pause that it has tried.",
    "left_out": "Parts of the input that `--keep-going` skipped.",
    "log_records": "Log records.",
    "in_spans": "Log records whose span is in the data.",
    "in_absent_spans": "Log records that refer to a span that is not in the data.",
    "without_time": "Log records without a timestamp.",
    "lines": "Lines of a log that a monitor's pattern matches.",
    "skipped_lines": "Lines of the log that the pattern does not match.",
    "keys": "Distinct keys. Each key has its own instance of the monitor.",
}

ATTRIBUTES: Final = {
    "service.name": "the span's service. If several spans share a parent's id, a child is assigned "
    "to the one in its own service. It also identifies a clock if no other attribute does",
    "service.instance.id": "identifies a clock",
    "telemetry.sdk.language": "the SDK that timed the span. `nodejs` and `webjs` round start times "
    "down to the millisecond, and `webjs` runs in a browser",
    "opentracing.ref_type": "`follows_from` means that the parent came from a FOLLOWS_FROM "
    "reference in Jaeger",
    "sw8.trace_id": "marks spans from SkyWalking, whose timestamps are in milliseconds",
    "spanproof.skew.offset_ns": "the offset that `convert --correct-skew` subtracted from the "
    "span's times",
    "spanproof.skew.offset_least_ns": "the smallest possible value of that offset; absent if there "
    "is no lower bound",
    "spanproof.skew.offset_most_ns": "the largest possible value of that offset; absent if there "
    "is no upper bound",
    "network.local.address": "the endpoint address from Zipkin or Jaeger, which distinguishes "
    "services with the same name",
    "host.id": "identifies a clock",
    "host.name": "identifies a clock",
    "k8s.node.name": "identifies a clock",
    "container.id": "identifies a clock",
    "k8s.pod.uid": "identifies a clock",
    "k8s.pod.name": "identifies a clock",
    **dict.fromkeys(
        ("session.id", "device.id", "app.installation.id"),
        "identifies the clock of an end user's device, if the service names no host and serves no "
        "calls",
    ),
    **dict.fromkeys(
        (
            *("device.model.identifier", "device.model.name", "device.manufacturer"),
            *("browser.platform", "browser.language", "browser.mobile"),
        ),
        "marks an end user's device, if the service names no host and serves no calls",
    ),
    **dict.fromkeys(
        ("jaeger.warnings", "@jaeger@warnings"),
        "Jaeger's warnings, which show how far it moved a span; ignored when duplicates are "
        "compared",
    ),
    **dict.fromkeys(
        ("service.namespace", "deployment.environment.name", "deployment.environment"),
        "tells services with the same name apart, in findings about requests",
    ),
    **dict.fromkeys(
        (
            *("exception.message", "exception.type", "error", "error.message", "error.type"),
            "grpc.error_message",
        ),
        "describes the error of a span that has no status message",
    ),
    "exception.stacktrace": "locates a failure in the application's code",
    **dict.fromkeys(
        ("container.name", "k8s.container.name", "k8s.deployment.name"),
        "matches a container whose counters were reset with the callee of failed calls",
    ),
    "logfire.span_type": "`pending_span` marks the announcement of a span",
    "logfire.pending_parent_id": "the real parent of the span that a pending span announces",
    "spanproof.proc": "the task that an operation belongs to: a coroutine, an actor, a goroutine",
    "spanproof.seq": "the operation's sequence number within its task, which increases by one",
    "thread.id": "with `process.pid`, the thread that a span ran on",
    "process.pid": "the process that a thread belongs to",
    "process.creation.time": "distinguishes processes with the same id",
    "spanproof.run.id": "on a resource, identifies the run that the process belongs to",
    "spanproof.node": "the node whose entry in the vector clock counts this span",
    "vector_clock": "a span's vector clock, at its start: a JSON object from node to count",
    "remote_clock": "the vector clock that arrived with a message; written by live tracking",
    "merged_clock": "`remote_clock` merged with the node's previous clock; written by live "
    "tracking",
    "spanproof.instant": "marks a span that represents one event of a log, and so a single point "
    "in time",
    "spanproof.operation": "the operation's name; written by live tracking",
    "spanproof.message.destination": "the destination of a sent message: a node, a group, or `*` "
    "for all; written by live tracking",
    "spanproof.causal_delivery.violated": "marks a message that arrived out of causal order "
    "(`causality.delivery`), either as an attribute that is true or as the name of an event",
    "spanproof.causal_delivery.missing": "the first ten messages that should have arrived before "
    "this one; written by live tracking",
    "spanproof.causal_delivery.missing_count": "the total number of those messages; written by "
    "live tracking",
    "spanproof.baggage.key": "the baggage key of a vector clock that was too long to send; written "
    "by the propagator",
    "spanproof.baggage.member_bytes": "the length of that baggage entry",
    "spanproof.baggage.header_bytes": "the length that the baggage header would have had with that "
    "entry",
}

NOTES: Final = {
    "trailing_bytes": "Bytes after the end of the gzip data. They are ignored, as gzip ignores "
    "them.",
    "byte_order_mark": "Text that begins with a byte order mark, in UTF-8 or UTF-16.",
    "other_lines": "Skipped lines that contain no trace (such as profiles, or a program's other "
    "output), or no event of a consensus protocol.",
    "other_records": "Skipped items of a list that contain no trace, while other items do.",
    "log_prefix": "Text that docker, kubectl or a logger added around a line. It was removed.",
    "relaxed_json": "Values with trailing commas, comments, single quotes or a bare NaN.",
    "shortened": "Places where Node printed `[Object]` or `... 20 more items`. Such events and "
    "links count as dropped.",
    "envelope": "An API response around the traces, such as `result`, `hits` or `_source`.",
    "more_hits": "Hits of an Elasticsearch query that are missing from its response. Raise `size`.",
    "more_rows": "Rows of a ClickHouse or Langfuse query that are missing from its response.",
    "without_resource": "Spans from the `debug` exporter whose resource was printed before the "
    "start of the file.",
    "unknown_key:KEY": "A key that the format does not define. In Jaeger and Zipkin files it is "
    "kept as an attribute.",
    "event_seconds": "Events whose time .NET's console exporter printed in whole seconds.",
    "invalid_text": "Strings with bytes that are not UTF-8, or with half of a surrogate pair. "
    "These become U+FFFD.",
    "integer_as_double": "An `intValue` or `asInt` beyond 64 bits, or with a fraction. It is read "
    "as a double.",
    "times_without_zone": "Spans of a plain list whose times have no zone. UTC is assumed.",
    "part_of_request": "A `ResourceSpans`, `ScopeSpans` or `Span` without a request around it.",
    "zero_parent": 'Spans whose `parentSpanId` is "0" when no span has that id. They are read as '
    "roots.",
    "unknown_field": "A protobuf field that OTLP does not define. It is kept, and written back on "
    "conversion.",
    "wrong_wire_type": "A known protobuf field with the wrong wire type. It is kept as an unknown "
    "field.",
    "unknown_group": "A well-formed protobuf group. It is kept.",
    "snake_case": "Keys such as `resource_spans` where OTLP/JSON has `resourceSpans`.",
    "instrumentation_library": "The key `instrumentationLibrarySpans`, which OTLP used before "
    "2022.",
    "tempo_envelope": "Tempo's `batches`, or its `trace` around the message.",
    "array_of_requests": "A JSON array of requests where one was expected.",
    "unknown_reference": "A Jaeger reference that is neither CHILD_OF nor FOLLOWS_FROM. It is read "
    "as a link.",
    "foreign_parent": "A Jaeger CHILD_OF reference to another trace, or to no span. It is read as "
    "a link.",
    "unknown_kind": "A span kind that the format does not define. Zipkin's is kept as the "
    "attribute `zipkin.kind`.",
    "tag_of_another_type": "A tag whose value does not have its declared type. The JSON type is "
    "used.",
    "unread_field": "A non-empty member of Jaeger's JSON, outside the spans, that is not read.",
    "derived_fields": "Members that a user interface computed from the other members. They are "
    "dropped.",
    "trace_warnings": "Warnings that Jaeger attached to a whole trace. They are dropped.",
    "not_a_trace": "A file that was found in a directory or by a glob and is not a trace. It is "
    "skipped.",
    "start_event": "Events whose vector clock has no entry for their host. They are read as that "
    "host's first event.",
    "unread_lines": "Lines of a consensus protocol's log that look like events and cannot be read.",
    "unmatched_text": "Non-blank lines of a log that belong to no event.",
    "unread_time": "Log events whose date or timestamp has an unknown format. The text is kept as "
    "`log.date` or `log.timestamp`, and the event has no time.",
    "utc_assumed": "Log events whose date has no time zone. UTC is assumed.",
    "unknown_process": "A span of a process that the file does not describe.",
}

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


def require_same(code_names: Collection[str], worded: Collection[str], what: str) -> None:
    """Stops the generator where a name has no description, or a description has no name."""
    missing, extra = set(code_names) - set(worded), set(worded) - set(code_names)
    if missing or extra:
        sys.exit(f"docs/*.py, {what}: describe {sorted(missing)}, remove {sorted(extra)}")
