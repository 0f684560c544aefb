"""The paths of both APIs, and the forms of their answers and errors.

An incomplete answer has its data and an error side by side; without any data it is a 503.

Source: jaegertracing/jaeger, jaegerquery/internal/apiv3/http_gateway.go and http_handler.go;
grafana/grafana, pkg/tsdb/jaeger/client.go.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from threading import Semaphore
from typing import Any, Final, TypeVar

from msgspec import Raw
from starlette.datastructures import QueryParams
from starlette.responses import Response

from spanproof.errors import UsageError
from spanproof.formats.jaeger.writer import convert_traces
from spanproof.formats.otlp.json_parts import join_documents
from spanproof.formats.store.reader import StoreReader
from spanproof.serve.api import parameters
from spanproof.serve.api.budget import Deadline, Found
from spanproof.serve.api.listing import Listing, Operation
from spanproof.serve.api.parameters import JaegerSearch
from spanproof.serve.api.schemas import (
    COUNT,
    DURATION,
    KIND,
    TEXT,
    TIME,
    TRACE_ID,
    list_of,
    object_of,
    refer,
    wrap_older,
)
from spanproof.serve.api.search import search_traces
from spanproof.serve.api.trace_summaries import summarize_trace
from spanproof.serve.api.traces import render_traces
from spanproof.serve.query import conditions
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.routing import (
    Answer,
    ErrorForm,
    Parameter,
    Route,
    Schema,
    describe_errors,
)
from spanproof.serve.web import error_response, json_response

BUDGET_SECONDS: Final = 10.0
SCANS_AT_ONCE: Final = 2
TRACE_IDS_MAX: Final = 100
_INCOMPLETE: Final = "this is only a part of the answer: "
_ATTRIBUTES: Final = (
    "A JSON object of strings. Each is an attribute of the span, its resource, scope, events or"
    " links; or one of error, otel.status_code, otel.status_description, span.kind, event,"
    " otel.scope.name, otel.scope.version and w3c.tracestate."
)
_PAIRS: Final[Schema] = {
    "type": "string",
    "contentMediaType": "application/json",
    "examples": ['{"error":"true"}'],
}
_LIMIT: Final = f"The most traces to return; 0 means the default, {parameters.LIMIT_DEFAULT}."
_V3_SEARCH: Final = (
    Parameter("query.serviceName", TEXT, "The span's service."),
    Parameter("query.operationName", TEXT, "The span's name."),
    Parameter("query.attributes", _PAIRS, _ATTRIBUTES),
    Parameter("query.startTimeMin", TIME, "The span starts at this time or later."),
    Parameter("query.startTimeMax", TIME, "The span starts before this time."),
    Parameter("query.durationMin", DURATION, "The span lasts at least this long."),
    Parameter("query.durationMax", DURATION, "The span lasts at most this long."),
    Parameter("query.searchDepth", COUNT, _LIMIT),
    Parameter("q", TEXT, conditions.DESCRIPTION),
)
_OLDER_SEARCH: Final = (
    Parameter("service", TEXT, "The span's service."),
    Parameter("operation", TEXT, "The span's name."),
    Parameter("tags", _PAIRS, _ATTRIBUTES),
    Parameter("tag", list_of(TEXT | {"pattern": ":"}), "The same, as key:value."),
    Parameter("start", COUNT, "The span's earliest start, in microseconds since 1970."),
    Parameter("end", COUNT, "Its latest start."),
    Parameter("minDuration", DURATION, "The span lasts at least this long."),
    Parameter("maxDuration", DURATION, "The span lasts at most this long."),
    Parameter("limit", COUNT, _LIMIT),
    Parameter("q", TEXT, conditions.DESCRIPTION),
    Parameter("traceID", list_of(TRACE_ID), "Return these traces instead of searching."),
)
_OF_OPERATIONS: Final = (
    Parameter("service", TEXT | {"minLength": 1}, "The service.", is_required=True),
    Parameter("spanKind", KIND, "Only operations of this kind."),
)
_DEPENDENCIES: Final = "The calls between services, counted by whole minutes"

T = TypeVar("T")


class QueryApi:
    """Thread-safe. `budget` is in seconds for each search or list; a lookup is never cut."""

    def __init__(
        self,
        reader: StoreReader,
        index: SpanIndex,
        *,
        budget: float = BUDGET_SECONDS,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._reader, self._listing = reader, Listing(index)
        self._stored = StoredSpans(reader, index)
        self._start_deadline = partial(Deadline, budget, clock)
        self._scans = Semaphore(SCANS_AT_ONCE)

    def list_routes(self) -> list[Route]:
        trace_id = Parameter("trace_id", TRACE_ID)
        traces, trace = {"result": refer("OtlpTraces")}, refer("JaegerTrace")
        return [
            _v3("/traces/{trace_id}", self._get_trace, "One whole trace",
                traces, (400, 404, 413), trace_id),
            _v3("/traces", self._search,
                "Search for traces; the parameters may also be spelled in snake case",
                traces, (400, 404, 503), *_V3_SEARCH),
            _v3("/trace-summaries", self._search_summaries,
                "The same search, with a summary of each trace instead of its spans",
                {"summaries": list_of(refer("TraceSummary"))}, (400, 503), *_V3_SEARCH),
            _v3("/services", self._list_services, "The services",
                {"services": list_of(TEXT)}, (503,)),
            _v3("/operations", self._list_operations, "The operations of a service",
                {"operations": list_of(refer("Operation"))}, (400, 503), *_OF_OPERATIONS),
            _v3("/dependencies", self._list_dependencies, _DEPENDENCIES,
                {"dependencies": list_of(refer("Dependency"))}, (400, 503),
                Parameter("startTime", TIME, "The start of the time range."),
                Parameter("endTime", TIME, "Its end.")),
            _older("/traces/{trace_id}", self._get_older_trace, "One whole trace",
                   trace, (400, 404, 413), trace_id),
            _older("/traces", self._search_older, "Search for traces",
                   trace, (400, 404, 413, 503), *_OLDER_SEARCH),
            _older("/services", self._list_older_services, "The services", TEXT, (503,)),
            # Grafana escapes no slash in a service's name.
            _older("/services/{service:path}/operations", self._list_older_names,
                   "The names of a service's operations", TEXT, (503,),
                   Parameter("service", TEXT)),
            _older("/operations", self._list_older_operations, "The operations of a service",
                   refer("Operation"), (400, 503), *_OF_OPERATIONS),
            _older("/dependencies", self._list_older_dependencies, _DEPENDENCIES,
                   refer("JaegerDependency"), (400, 503),
                   Parameter("endTs", COUNT,
                             "The end, in milliseconds since 1970; by default now."),
                   Parameter("lookback", COUNT, "The length, in milliseconds; by default a day.")),
        ]  # fmt: skip

    def _scan(self, scan: Callable[[Deadline], Found[T]]) -> Found[T]:
        """Few scans run at once, which bounds their memory. Waiting counts against the budget."""
        deadline = self._start_deadline()
        if not self._scans.acquire(timeout=deadline.seconds):
            return Found([], "the server is busy with other queries; ask again")
        try:
            return scan(deadline)
        finally:
            self._scans.release()

    def _find_traces(self, query: JaegerSearch, convert: Callable[[bytes], bytes]) -> Found[bytes]:
        return self._scan(lambda deadline: search_traces(self._stored, query, deadline, convert))

    def _fetch(self, *texts: str) -> list[bytes]:
        ids = [parameters.parse_trace_id(text) for text in texts]
        return list(render_traces(self._reader, ids))

    def _find_operations(self, service: str, kind: str = "") -> Found[Operation]:
        found = self._scan(partial(self._listing.list_operations, service))
        return Found([each for each in found.items if kind in ("", each.kind)], found.gap)

    def _describe_operations(self, given: QueryParams) -> Found[dict[str, str]]:
        found = self._find_operations(*parameters.read_service_and_kind(given))
        return Found(
            [{"name": each.name, "spanKind": each.kind} for each in found.items], found.gap
        )

    def _describe_dependencies(
        self, times: tuple[int, int], spell: Callable[[int], object]
    ) -> Found[dict[str, object]]:
        found = self._scan(partial(self._listing.list_dependencies, *times))
        rows = [{"parent": a, "child": b, "callCount": spell(n)} for a, b, n in found.items]
        return Found(rows, found.gap)

    # -- API v3

    def _get_trace(self, _given: QueryParams, trace_id: str) -> Response:
        return _answer_traces(Found(self._fetch(trace_id)))

    def _search(self, given: QueryParams) -> Response:
        return _answer_traces(self._find_traces(parameters.read_v3_search(given), bytes))

    def _search_summaries(self, given: QueryParams) -> Response:
        found = self._find_traces(parameters.read_v3_search(given), summarize_trace)
        return _answer("summaries", Found([Raw(summary) for summary in found.items], found.gap))

    def _list_services(self, _given: QueryParams) -> Response:
        return _answer("services", self._scan(self._listing.list_services))

    def _list_operations(self, given: QueryParams) -> Response:
        return _answer("operations", self._describe_operations(given))

    def _list_dependencies(self, given: QueryParams) -> Response:
        times = parameters.read_v3_times(given, "startTime", "endTime")
        return _answer("dependencies", self._describe_dependencies(times, str))

    # -- the older API

    def _get_older_trace(self, _given: QueryParams, *trace_ids: str) -> Response:
        if not (traces := self._fetch(*trace_ids)):
            return _refuse_older(404, "trace not found")
        n_missing = len({*map(parameters.parse_trace_id, trace_ids)}) - len(traces)
        gap = f"{n_missing} of the traces are not stored" if n_missing else ""
        return _answer_older(Found([Raw(_convert(trace)) for trace in traces], gap))

    def _search_older(self, given: QueryParams) -> Response:
        query = parameters.read_older_search(given)
        if trace_ids := [text for text in given.getlist("traceID") if text]:
            if len(trace_ids) > TRACE_IDS_MAX:
                raise UsageError(f"a request takes at most {TRACE_IDS_MAX} trace ids")
            return self._get_older_trace(given, *trace_ids)
        found = self._find_traces(query, _convert)
        return _answer_older(Found([Raw(trace) for trace in found.items], found.gap))

    def _list_older_services(self, _given: QueryParams) -> Response:
        return _answer_older(self._scan(self._listing.list_services))

    def _list_older_names(self, _given: QueryParams, service: str) -> Response:
        found = self._find_operations(service)
        return _answer_older(Found(sorted({each.name for each in found.items}), found.gap))

    def _list_older_operations(self, given: QueryParams) -> Response:
        return _answer_older(self._describe_operations(given))

    def _list_older_dependencies(self, given: QueryParams) -> Response:
        times = parameters.read_older_times(given, time.time_ns())
        return _answer_older(self._describe_dependencies(times, int))


def _v3(
    path: str,
    handler: Callable[..., Response],
    summary: str,
    data: Mapping[str, Schema],
    statuses: tuple[int, ...],
    *known: Parameter,
) -> Route:
    """The handler takes the query's parameters, and then those of the path."""
    errors = describe_errors(*statuses, 500)
    if 503 in errors:
        errors[503] = "Nothing was found within the budget, but there may be something."
    return Route(
        f"/api/v3{path}",
        lambda request: handler(request.query_params, *request.path_params.values()),
        summary,
        Answer("The answer.", object_of({**data}, error=refer("Error"))),
        parameters=known,
        errors=errors,
        ignores_unknown=True,  # Jaeger's clients send further ones
    )


def _older(
    path: str,
    handler: Callable[..., Response],
    summary: str,
    item: Schema,
    statuses: tuple[int, ...],
    *known: Parameter,
) -> Route:
    route = _v3(path, handler, f"{summary} (older API)", {}, statuses, *known)
    answer = Answer("The answer.", wrap_older(list_of(item)))
    return replace(route, path=f"/api{path}", answer=answer, error_form=OLDER_ERRORS)


def _convert(document: bytes) -> bytes:
    """One trace in Jaeger's JSON."""
    return next(convert_traces([document]))


def _answer_traces(found: Found[bytes]) -> Response:
    if not found.items and not found.gap:
        return error_response(404, "No traces found")
    return _answer("result", found, lambda documents: Raw(join_documents(documents)))


def _answer(key: str, found: Found[Any], join: Callable[[list[Any]], object] = list) -> Response:
    if found.gap and not found.items:
        return error_response(503, found.gap)
    error = {"error": {"httpCode": 503, "message": _INCOMPLETE + found.gap}} if found.gap else {}
    return json_response({key: join(found.items), **error})


def _answer_older(found: Found[Any]) -> Response:
    if found.gap and not found.items:
        return _refuse_older(503, found.gap)
    errors = [{"code": 503, "msg": _INCOMPLETE + found.gap}] if found.gap else None
    return json_response(_wrap(found.items, errors))


def _refuse_older(status: int, message: str) -> Response:
    return json_response(_wrap(None, [{"code": status, "msg": message}]), status)


def _wrap(data: list[Any] | None, errors: list[dict[str, object]] | None) -> dict[str, object]:
    return {"data": data, "total": len(data or ()), "limit": 0, "offset": 0, "errors": errors}


OLDER_ERRORS: Final = ErrorForm(_refuse_older, wrap_older({"type": "null"}))
