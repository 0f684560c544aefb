"""Whole traces for a search, and `/api/view/summaries`, which describes the rows in sight."""

from __future__ import annotations

import numpy as np
from msgspec.structs import replace
from starlette.datastructures import QueryParams

from spanproof.arrays import Int64
from spanproof.calls.labels import label_alone
from spanproof.errors import UsageError
from spanproof.findings.credentials import hide_credentials
from spanproof.findings.printable import printable
from spanproof.formats.store.reader import StoreReader
from spanproof.order.names import Names
from spanproof.page.documents.search import TraceSummary
from spanproof.recording import Recording
from spanproof.serve.api.parameters import SUMMARIES_MAX, read_text, read_trace_ids
from spanproof.serve.api.schemas import TRACE_ID, list_of, one_of
from spanproof.serve.query.examples import read_recording
from spanproof.serve.query.signals import SignalReader
from spanproof.serve.query.spans import UNKNOWN, measure_spans
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.web import json_response
from spanproof.table import views
from spanproof.table.identity import NO_PARENT
from spanproof.vocabulary.calls import N_QUERIES


def list_summary_routes(reader: StoreReader) -> list[Route]:
    ids = list_of(TRACE_ID) | {"maxItems": SUMMARIES_MAX}
    route = Route(
        "/api/view/summaries",
        lambda request: json_response(_summarize(reader, request.query_params)),
        "The spans, services, errors and length of some traces",
        Answer("In the order asked for; null where no span was found.", list[TraceSummary | None]),
        parameters=[
            Parameter("trace", ids, "The ids of the traces."),
            Parameter("count", one_of("logs"), "Also count their log records."),
        ],
        errors=describe_errors(400, 500),
    )
    return [route]


def _summarize(reader: StoreReader, given: QueryParams) -> list[TraceSummary | None]:
    trace_ids, count = read_trace_ids(given), read_text(given, "count")
    if count not in ("", "logs"):
        raise UsageError("malformed parameter count: expected logs")
    n_logs, has_all_logs = SignalReader(reader).count_logs(trace_ids if count else [])
    wanted = np.array(trace_ids, "S16")
    recording, is_whole = read_recording(reader, wanted)
    table = recording.spans
    ids = views.id_bytes(table.spans["trace_id"]).reshape(-1).view("S16")
    starts, durations = measure_spans(
        table.numbers("spans", "start_time_unix_nano"), table.numbers("spans", "end_time_unix_nano")
    )

    def summarize(rows: np.ndarray, number: int) -> TraceSummary:
        return replace(
            summarize_trace(recording, rows, starts, durations),
            is_partial=not (is_whole and has_all_logs),
            n_logs=n_logs[number] if count else None,
        )

    traces = (np.flatnonzero(ids == one) for one in wanted)
    return [summarize(rows, n) if rows.size else None for n, rows in enumerate(traces)]


def summarize_trace(
    recording: Recording, rows: Int64, starts: Int64, durations: Int64
) -> TraceSummary:
    """Of the spans in these rows. The times are those of `measure_spans`, for all rows."""
    timed = rows[starts[rows] != UNKNOWN]
    ends = starts[timed] + np.maximum(durations[timed], 0)
    roots = rows[recording.identity.parent[rows] == NO_PARENT]
    root = roots[np.argsort(-durations[roots], kind="stable")[:1]].astype(np.int32)
    request = "".join(label_alone(recording.requests, root, keep_names=True))
    attributes = recording.call_attributes
    path = (
        attributes.path.take(root).otherwise(attributes.url.take(root)).at(0) if root.size else ""
    )
    n_queries = int(attributes.counts(N_QUERIES[:1])[root].max(initial=-1))
    return TraceSummary(
        n_spans=rows.size,
        n_services=np.unique(recording.identity.service[rows]).size,
        n_errors=int(attributes.failed[rows].sum()),
        duration_ns=int(ends.max() - starts[timed].min()) if timed.size else None,
        is_partial=False,
        root_id="".join(map(Names(recording.spans).id_of, root.tolist())),
        request=printable(hide_credentials(request)),
        http_status=int(attributes.http_status[root].sum()),
        path=printable(path),
        url=printable(attributes.read_target(int(root[0]))) if n_queries >= 0 else "",
        n_queries=n_queries if n_queries >= 0 else None,
    )
