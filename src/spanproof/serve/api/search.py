"""Search for traces: the newest records first, until the limit, the deadline or the answer's size.

Memory: one batch of records with its table, the records of `_TRACES_AT_ONCE` traces, the answer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import Final

import numpy as np

from spanproof.errors import LimitError
from spanproof.formats.store.reader import StoreReader
from spanproof.serve.api.budget import Deadline, Found
from spanproof.serve.api.matching import Query, match_spans, may_match
from spanproof.serve.api.traces import fetch_traces, render_trace
from spanproof.serve.query.traces import decode_requests
from spanproof.table import views

ANSWER_BYTES_MAX: Final = 64 * 2**20
BATCH_BYTES_MAX: Final = 4 * 2**20
_BATCH_BYTES_FIRST: Final = 2**18  # the usual search ends within it
_TRACES_AT_ONCE: Final = 20


class _OutOfTimeError(Exception):
    pass


def search_traces(
    reader: StoreReader, query: Query, deadline: Deadline, convert: Callable[[bytes], bytes]
) -> Found[bytes]:
    """The traces with a matching span, each whole, as `convert` makes them of OTLP's JSON.

    They are ordered by the last record with a matching span, and within it by that span's start.
    """
    traces: list[bytes] = []
    size = 0
    try:
        for data in islice(_find_traces(reader, query, deadline), query.limit):
            if size > ANSWER_BYTES_MAX:
                return Found(
                    traces, f"it is cut after {ANSWER_BYTES_MAX >> 20} MiB; lower the limit"
                )
            if traces and deadline.has_passed():
                raise _OutOfTimeError  # noqa: TRY301 - one message for both places
            traces.append(convert(render_trace(data)))
            size += len(traces[-1])
    except _OutOfTimeError:
        advice = "narrow the time range, or name a service or an operation"
        return Found(traces, f"the search stopped after {deadline.seconds:g} s; {advice}")
    except LimitError as error:
        return Found(traces, error.found)
    return Found(traces)


def _find_traces(reader: StoreReader, query: Query, deadline: Deadline) -> Iterator[bytes]:
    seen: set[bytes] = set()
    for batch in _batch(_select_records(reader, query, deadline)):
        new = (trace_id for trace_id in _match_traces(query, batch) if trace_id not in seen)
        while ids := list(islice(new, min(_TRACES_AT_ONCE, query.limit))):
            seen.update(ids)
            yield from fetch_traces(reader, ids).values()


def _select_records(
    reader: StoreReader, query: Query, deadline: Deadline
) -> Iterator[bytes | None]:
    """Ends with None if the time is up before the last record."""
    for record in reader.newest_spans(query.since, query.until):
        if deadline.has_passed():
            yield None
            return
        if may_match(query, record.data):
            yield record.data


def _batch(records: Iterable[bytes | None]) -> Iterator[list[bytes]]:
    """Batches grow, since each call of the decoder has a fixed cost of several milliseconds."""
    batch: list[bytes] = []
    size, goal = 0, _BATCH_BYTES_FIRST
    for data in records:
        if data is None:
            yield batch
            raise _OutOfTimeError
        batch.append(data)
        size += len(data)
        if size >= goal:
            yield batch
            batch, size, goal = [], 0, min(2 * goal, BATCH_BYTES_MAX)
    yield batch


def _match_traces(query: Query, batch: list[bytes]) -> list[bytes]:
    """The distinct ids, in the order of the answer."""
    if not batch:
        return []
    table = decode_requests(batch)
    rows = np.flatnonzero(match_spans(query, table))
    resource = table.numbers("scopes", "resource")[table.numbers("spans", "scope")[rows]]
    record = table.numbers("resources", "request")[resource]
    order = np.lexsort((-table.numbers("spans", "start_time_unix_nano")[rows], record))
    ids = views.id_bytes(table.spans.column("trace_id"))[rows[order]]
    return list(dict.fromkeys(ids.reshape(-1).view("V16").tolist()))
