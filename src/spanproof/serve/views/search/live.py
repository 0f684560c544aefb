"""`/api/view/requests`: the newest traces, and then those that have arrived since.

A trace is due once its root has arrived. One without a root is due some time after its first entry,
or else after its first span. A cursor has a position for each of the three, and an answer has the
traces that are due and match at its own cursor, but not at the one before. So the server keeps
nothing between polls, and the work depends on what is new, not on the size of the store.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from typing import Final, NamedTuple

import numpy as np
from starlette.datastructures import QueryParams
from starlette.requests import Request
from starlette.responses import Response

from spanproof.arrays import Mask
from spanproof.errors import UsageError
from spanproof.formats.store.records import POSITIONS_PER_FILE
from spanproof.guards.stopwatch import read_own_clock
from spanproof.page.documents.search import NewRequests
from spanproof.serve.api.budget import Deadline
from spanproof.serve.api.parameters import Search, read_text, read_view_search
from spanproof.serve.api.schemas import TEXT
from spanproof.serve.query.spans import FileSpans, StoredSpans, hash_traces
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.views.search.hits import Faults, describe_hits
from spanproof.serve.views.search.matches import take_step
from spanproof.serve.views.search.route import FILTERS, STEP_SECONDS
from spanproof.serve.web import json_response
from spanproof.vocabulary.otlp import SpanKind

REQUESTS_MAX: Final = 200
TRACES_MAX: Final = 20_000  # that one poll looks at
ENTRY_WAIT_SECONDS: Final = 10  # two batches of an SDK with its default settings
SPAN_WAIT_SECONDS: Final = 60
_EARLIER_SPANS: Final = 500_000  # among which the beginning of a new span's trace is looked for
_CURSOR: Final = "^[0-9]{1,19}-[0-9]{1,19}-[0-9]{1,19}$"
_UNFILTERED: Final = read_view_search(QueryParams())
_DESCRIPTION: Final = (
    f"Without `after`, the newest {REQUESTS_MAX} traces; with it, those that are new since that"
    " answer. Each trace is listed once, when its root has arrived and it matches as in"
    f" /api/view/search. A trace without a root is listed by its longest span, {ENTRY_WAIT_SECONDS}"
    f" seconds after its first server or consumer span, or else {SPAN_WAIT_SECONDS} seconds after"
    " its first span."
)


class _Cursor(NamedTuple):
    """The position before which each kind of span makes its trace due."""

    roots: int
    entries: int
    spans: int


class LiveRoute:
    """Thread-safe. `now` is the clock of the store's arrivals, in nanoseconds."""

    def __init__(
        self,
        stored: StoredSpans,
        faults: Faults,
        now: Callable[[], int] = time.time_ns,
        *,
        is_dev: bool = False,
    ) -> None:
        self._is_dev = is_dev
        self._stored, self._faults, self._now = stored, faults, now

    def list_routes(self) -> list[Route]:
        after = Parameter("after", TEXT | {"pattern": _CURSOR}, "The previous answer's cursor.")
        route = Route(
            "/api/view/requests",
            self._answer,
            "The newest requests, or those that have arrived since",
            Answer("The traces, newest first.", NewRequests),
            description=_DESCRIPTION,
            parameters=(*FILTERS, after),
            errors=describe_errors(400, 500),
            pool="search",
        )
        return [route]

    def _answer(self, request: Request) -> Response:
        search, text = (
            read_view_search(request.query_params),
            read_text(request.query_params, "after"),
        )
        if text and not re.fullmatch(_CURSOR, text):
            raise UsageError("malformed parameter after: expected the cursor of an earlier answer")
        after = _Cursor(*map(int, text.split("-"))) if text else None
        return json_response(self._stored.index.retry(lambda: self._list(search, after)))

    def _list(self, search: Search, after: _Cursor | None) -> NewRequests:
        usage, notes = self._stored.reader.usage(), []
        if after and max(after) > usage.end:
            after, notes = (
                None,
                ["the cursor is no longer valid, so the list begins again"],
            )
        if after and usage.evicted_spans and after.roots < usage.first:
            notes.append("some requests may have been evicted before they were listed")
        waited = map(self._find_waited, (ENTRY_WAIT_SECONDS, SPAN_WAIT_SECONDS))
        cursor = _Cursor(usage.end, *(min(position, usage.end) for position in waited))
        stored = replace(self._stored, stop=usage.end)
        if after is None:
            ids = _find_newest(stored, search, cursor, notes)[:REQUESTS_MAX]
        else:
            cursor = _Cursor(*map(max, cursor, after))
            ids, oldest = _find_changed(stored, after, cursor, notes)
            stored = _look_back(stored, oldest)
            ids = _keep_listed(stored, search, cursor, ids, notes)
            ids = ids[~_find_ids(ids, _keep_listed(stored, search, after, ids, notes))]
        tops = take_step(stored, _UNFILTERED, ids[:REQUESTS_MAX])
        matches = tops.matches[np.argsort(-tops.matches["start_ns"], kind="stable")]
        hits = describe_hits(stored, tops.files, matches, self._faults, notes, is_dev=self._is_dev)
        text = "-".join(map(str, cursor))
        return NewRequests(hits, ids.size - len(hits), text, [*dict.fromkeys(notes)])

    def _find_waited(self, seconds: int) -> int:
        """The position after the last record that arrived at least so long ago."""
        limit, files = self._now() - seconds * 10**9, self._stored.reader.files
        for number in reversed(files.refresh().files):
            if files.summarize(number)[0].oldest_arrival <= limit:
                for columns in self._stored.index.read_newest_first(numbers={number}):
                    if (old := columns.records[columns.records["arrival"] <= limit]).size:
                        return int(old["position"][-1]) + 1
        return 0


def _find_newest(
    stored: StoredSpans, search: Search, cursor: _Cursor, notes: list[str]
) -> np.ndarray:
    """The ids of the last listed traces to arrive, the last first."""
    ids, start_deadline = np.zeros(0, "V16"), cache(partial(Deadline, STEP_SECONDS, read_own_clock))
    while ids.size < REQUESTS_MAX:
        step = take_step(
            stored, search, None, lambda n: start_deadline().has_passed() or n >= REQUESTS_MAX
        )
        new = np.ascontiguousarray(step.matches["trace_id"])
        ids = _drop_repeats(np.append(ids, _keep_due(stored, cursor, new)))
        notes += step.notes
        if step.cursor is None:
            break
        if ids.size < REQUESTS_MAX and start_deadline().has_passed():
            notes.append("only the newest requests were searched; the search finds older ones")
            break
        search = search._replace(cursor=step.cursor)
    return ids


def _find_changed(
    stored: StoredSpans, after: _Cursor, cursor: _Cursor, notes: list[str]
) -> tuple[np.ndarray, int]:
    """The traces with a span between the cursors, the last first; and their oldest file."""
    ids, oldest = np.zeros(0, "V16"), cursor.roots // POSITIONS_PER_FILE
    for kind, start, stop in zip(_Cursor._fields, after, cursor, strict=True):
        numbers = range(start // POSITIONS_PER_FILE, stop // POSITIONS_PER_FILE + 1)
        for columns in stored.index.read_newest_first(numbers=numbers) if start < stop else ():
            file = FileSpans(columns, stop)
            if (first := file.count_before(start)) < len(file):
                traces = file.trace[first:][::-1]
                if kind != "roots":  # those with a root are due already
                    traces = traces[~np.isin(traces, file.trace[file.is_root])]
                ids = _drop_repeats(np.append(ids, file.trace_ids[traces]))
                oldest = min(oldest, columns.source.number)
            if ids.size > TRACES_MAX:
                notes.append("more requests are left out than could be counted")
                return ids[:TRACES_MAX], oldest
    return ids, oldest


def _look_back(stored: StoredSpans, oldest: int) -> StoredSpans:
    """Only the files from this one on, and some before it."""
    files, numbers, n_earlier = stored.reader.files, set(), 0
    for number in reversed(files.refresh().files):
        numbers.add(number)
        n_earlier += files.summarize(number)[0].spans * (number < oldest)
        if n_earlier >= _EARLIER_SPANS:
            break
    return replace(stored, numbers=frozenset(numbers))


def _keep_listed(
    stored: StoredSpans, search: Search, cursor: _Cursor, ids: np.ndarray, notes: list[str]
) -> np.ndarray:
    """Those of the traces that were due and matched at this cursor."""
    stored = replace(stored, stop=cursor.roots)
    ids = _keep_due(stored, cursor, ids)
    if search == _UNFILTERED or not ids.size:
        return ids
    step = take_step(stored, search, ids)
    notes += step.notes
    return ids[_find_ids(ids, step.matches["trace_id"])]


def _keep_due(stored: StoredSpans, cursor: _Cursor, ids: np.ndarray) -> np.ndarray:
    traces, parts = stored.read_traces(ids)
    is_due = np.zeros(len(traces), np.bool_)
    for file, places, trace in parts:
        is_entry = np.isin(file.read_field("kind", places), (SpanKind.SERVER, SpanKind.CONSUMER))
        kinds = file.is_root[places], is_entry, np.ones_like(is_entry)
        for counts, stop in zip(kinds, cursor, strict=True):
            is_due[trace[counts & (places < file.count_before(stop))]] = True
        if is_due.all():
            break
    return ids[is_due[traces.number]]


def _find_ids(ids: np.ndarray, others: np.ndarray) -> Mask:
    return np.isin(hash_traces(ids), hash_traces(others))


def _drop_repeats(ids: np.ndarray) -> np.ndarray:
    return ids[np.sort(np.unique(hash_traces(ids), return_index=True)[1])]
