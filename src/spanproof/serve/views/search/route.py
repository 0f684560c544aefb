"""`/api/view/search`: the whole store in steps, the last records to arrive first.

A cursor is the position of the last record that was searched, so the server keeps nothing between
steps. Memory: that of `select_spans`, and a row for each trace that the step finds.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from functools import cache, partial
from typing import Final

import numpy as np
from starlette.requests import Request
from starlette.responses import Response

from spanproof.errors import UsageError
from spanproof.findings.durations import plural
from spanproof.page.documents.search import Hits
from spanproof.serve.api.budget import Deadline
from spanproof.serve.api.parameters import STATUSES, Search, read_view_search
from spanproof.serve.api.schemas import DIGITS, PERIOD, TEXT, list_of, one_of
from spanproof.serve.query import conditions
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.views.search.hits import Faults, describe_hits
from spanproof.serve.views.search.matches import take_step
from spanproof.serve.web import error_response, json_response
from spanproof.table.hashes import hash_columns
from spanproof.table.schema import TIME_MAX

FIRST_STEP_SECONDS: Final = 0.1
STEP_SECONDS: Final = 0.45
HITS_MAX: Final = 1000
OUTLIERS_MAX: Final = 100  # each of the newest, the slowest and the failed
_DURATION: Final = TEXT | {"examples": ["250ms", "1.5 s", "300\u00b5s"]}
FILTERS: Final = (
    Parameter("q", TEXT | {"examples": ["reviews status=error"]}, conditions.DESCRIPTION),
    Parameter("service", TEXT, "The span's service."),
    Parameter("operation", TEXT, "The span's name or label; {id} stands for any word."),
    Parameter("match", one_of("label"), "Compare `operation` only with labels."),
    Parameter("min_duration", _DURATION, "The span lasts at least this long."),
    Parameter("max_duration", _DURATION, "The span lasts at most this long."),
    Parameter("status", one_of(*STATUSES), "It failed, or ended without error."),
    Parameter(
        "attribute",
        list_of(TEXT),
        "key=value, or a key that is present. The keys are those of /api/v3/traces.",
    ),
    *PERIOD,
)
_PARAMETERS: Final = (
    *FILTERS,
    Parameter("finding", TEXT, "The id or the code of a finding that has a case in the trace."),
    Parameter("cursor", DIGITS, "From the previous step, which had the same conditions."),
)
_DESCRIPTION: Final = (
    "One span must meet every condition, and start in the period. Without q, a service, operation"
    " or attribute, that span is the root, or the longest span of a trace without one; but an"
    " error may be in any span. Names match as they were sent, and as the page shows them."
    " Steps go from the last spans to arrive to the first, and take about half a second each."
)


class SearchRoute:
    """Thread-safe."""

    def __init__(
        self,
        stored: StoredSpans,
        faults: Faults,
        clock: Callable[[], float] = time.monotonic,
        *,
        is_dev: bool = False,
    ) -> None:
        self._is_dev = is_dev
        self._stored, self._faults, self._clock = stored, faults, clock

    def list_routes(self) -> list[Route]:
        route = Route(
            "/api/view/search",
            self._answer,
            "One step of a search of the whole store",
            Answer("The traces of this step, newest first.", Hits),
            description=_DESCRIPTION,
            parameters=_PARAMETERS,
            errors=describe_errors(400, 500),
            pool="search",
        )
        return [route]

    def _answer(self, request: Request) -> Response:
        search = read_view_search(request.query_params)
        try:
            return json_response(self._stored.index.retry(lambda: self._search(search)))
        except UsageError as error:
            return error_response(500, str(error))

    def _search(self, search: Search) -> Hits:
        since, until = min(search.query.since, TIME_MAX), min(search.query.until, TIME_MAX)
        notes, wanted = [], None
        if search.finding:
            trace_ids, note = self._faults.list_traces(search.finding, since, until)
            wanted = np.frombuffer(bytes.fromhex("".join(trace_ids)), "V16")
            notes += [note] if note else []
        seconds = FIRST_STEP_SECONDS if search.cursor is None else STEP_SECONDS
        # It starts after the first part, since each step has to prepare its first file again.
        start_deadline = cache(partial(Deadline, seconds, self._clock))
        step = take_step(self._stored, search, wanted, lambda _n: start_deadline().has_passed())
        notes += step.notes
        hits = describe_hits(
            self._stored,
            step.files,
            _sample(step.matches),
            self._faults,
            notes,
            is_dev=self._is_dev,
        )
        if step.cursor is None:
            notes += self._describe_losses(since)
        cursor = None if step.cursor is None else str(step.cursor)
        return Hits(hits, step.matches.size, cursor, step.progress, notes)

    def _describe_losses(self, since: int) -> Iterator[str]:
        usage = self._stored.reader.usage()
        if usage.evicted_spans and since <= (usage.evicted_until or 0):
            yield f"not searched: {plural(usage.evicted_spans, 'span')} that the server has evicted"
        if usage.damage:
            yield f"not searched: {plural(len(usage.damage), 'damaged part')} of the store"


def _sample(matches: np.ndarray) -> np.ndarray:
    """Newest first. The sample is by a hash of the id, since every nth would follow a rhythm."""
    words = np.ascontiguousarray(matches["trace_id"]).view(np.int64).reshape(-1, 2).T
    lots, failed = hash_columns(*words), np.flatnonzero(matches["failed"])
    chosen = np.zeros(matches.size, np.bool_)
    for name in ("start_ns", "duration_ns"):
        chosen[_find_least(-matches[name], OUTLIERS_MAX)] = True
    chosen[failed[_find_least(lots[failed], OUTLIERS_MAX)]] = True
    others = np.flatnonzero(~chosen)
    chosen[others[_find_least(lots[others], HITS_MAX - int(chosen.sum()))]] = True
    matches = matches.compress(chosen)
    return matches[np.argsort(-matches["start_ns"], kind="stable")]


def _find_least(values: np.ndarray, n: int) -> np.ndarray:
    """The rows of the n least; of equal ones the first. O(values)."""
    if values.size <= n:
        return np.arange(values.size)
    bound = np.partition(values, n)[n]
    return np.append(np.flatnonzero(values < bound), np.flatnonzero(values == bound))[:n]
