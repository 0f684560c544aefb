"""Whole traces for a search, and `/api/view/summaries`, which describes the rows in sight."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.formats.otlp.outline import select_items
from spanproof.formats.store.reader import StoreReader
from spanproof.page.documents.search import TraceSummary
from spanproof.recording import Recording
from spanproof.serve.api.parameters import SUMMARIES_MAX, read_trace_ids
from spanproof.serve.api.schemas import (
    TRACE_ID,
    list_of,
)
from spanproof.serve.query.traces import decode_requests
from spanproof.serve.routing import (
    Answer,
    Parameter,
    Route,
    describe_errors,
)
from spanproof.serve.views.search.batches import (
    UNKNOWN,
    find_ids,
    measure_spans,
    read_ids,
    read_traces,
)
from spanproof.serve.web import json_response

BYTES_MAX: Final = 64 << 20


class TraceFetcher:
    """`is_partial` becomes true once a limit has left spans unread."""

    def __init__(self, reader: StoreReader) -> None:
        self._reader, self.is_partial = reader, False

    def fetch(self, trace_ids: np.ndarray) -> Recording:
        """Their spans without copies. Raises TraceError, OSError."""
        requests, is_whole = [], True
        for data, outline, is_last in read_traces(self._reader, trace_ids):
            keep = find_ids(outline.trace_ids, trace_ids) & ~outline.invalid
            requests.append(data if keep.all() else select_items(data, outline, keep))
            is_whole = is_last
            if sum(map(len, requests)) > BYTES_MAX:
                break
        self.is_partial |= not is_whole
        return Recording(decode_requests(requests), names=False)


def list_summary_routes(reader: StoreReader) -> list[Route]:
    ids = list_of(TRACE_ID) | {"maxItems": SUMMARIES_MAX}
    route = Route(
        "/api/view/summaries",
        lambda request: json_response(_summarize(reader, read_trace_ids(request.query))),
        "The spans, services, errors and length of some traces",
        Answer("In the order asked for; null where no span was found.", list[TraceSummary | None]),
        parameters=[Parameter("trace", ids, "The ids of the traces.")],
        errors=describe_errors(400, 500),
    )
    return [route]


def _summarize(reader: StoreReader, trace_ids: list[bytes]) -> list[TraceSummary | None]:
    fetcher, wanted = TraceFetcher(reader), np.array(trace_ids, "S16")
    recording = fetcher.fetch(wanted)
    table = recording.spans
    ids = read_ids(table, "trace_id").view("S16")
    starts, durations = measure_spans(
        table.numbers("spans", "start_time_unix_nano"), table.numbers("spans", "end_time_unix_nano")
    )
    ends = starts + np.maximum(durations, 0)

    def summarize(rows: np.ndarray) -> TraceSummary:
        timed = rows[starts[rows] != UNKNOWN]
        return TraceSummary(
            n_spans=rows.size,
            n_services=np.unique(recording.identity.service[rows]).size,
            n_errors=int(recording.call_attributes.failed[rows].sum()),
            duration_ns=int(ends[timed].max() - starts[timed].min()) if timed.size else None,
            is_partial=fetcher.is_partial,
        )

    traces = (np.flatnonzero(ids == one) for one in wanted)
    return [summarize(rows) if rows.size else None for rows in traces]
