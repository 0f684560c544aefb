"""Jaeger's query service, and `spanproof serve`, which answers the same API.

API v3 is used from Jaeger 1.53 on. Before that it passed through a gateway and a translation that
drops the scope of spans, so the older API is used. Its searches always adjust times, so each trace
is fetched again. That search was removed after Jaeger 2.20.

Source: jaegertracing/jaeger: apiv3/query_parser.go and http_gateway.go (August 2026, and v1.60.0);
cmd/query/app/http_handler.go (v1.31.0); memory/tenant.go and clickhouse/tracestore/query_builder.go
in internal/storage/v2 (August 2026), which refuse a search that is too deep. Parameters have
several spellings, and a server ignores those that it does not know.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Callable, Sequence
from functools import cached_property, partial
from typing import Final

import msgspec

from spanproof.findings.durations import moment
from spanproof.formats.reading import Reading
from spanproof.guards.transport import Answer
from spanproof.sources.backend import (
    Backend,
    OutdatedSearchError,
    Page,
    Search,
    Window,
    fetch_each,
    is_missing,
)
from spanproof.sources.limits import Limits
from spanproof.table import Table
from spanproof.table.schema import snake_case
from spanproof.vocabulary.attributes import SERVICE_NAME

RAW: Final = {"raw": "true", "rawTraces": "true", "raw_traces": "true"}
_OWN_SERVICES: Final = ("jaeger", "jaeger-all-in-one", "jaeger-query")  # it traces our requests
_TOO_DEEP: Final = (
    rb"search depth (?:must be greater than 0 and|\d+ exceeds maximum allowed (\d{1,9}))"
)
_NO_TRACES: Final = Window(10**9, 2 * 10**9)


class _Services(msgspec.Struct):
    services: list[str] | None = None
    data: list[str] | None = None
    error: object = None
    errors: object = None


class _Span(msgspec.Struct, rename="camel"):
    start_time: int = 0


class _Trace(msgspec.Struct):
    id: str = msgspec.field(name="traceID")
    spans: list[_Span] | None = None


class _Traces(msgspec.Struct):
    data: list[_Trace] | None
    errors: list[dict[str, object]] | None = None


class Jaeger(Backend):
    title, port, limits = "Jaeger", 16686, Limits(default_page_size=100)
    loses = "Jaeger's API returns no metrics or log records, and may drop copies of spans"

    @cached_property
    def _api(self) -> tuple[str, list[str]]:
        """(the path of the API to use, the services)."""
        answer = self.client.request("/api/v3/services", accept=is_missing)
        is_gateway = "Grpc-Metadata-Content-Type" in answer.headers
        path = "/api/v3"
        if is_missing(answer) or is_gateway or not answer.body.lstrip().startswith(b"{"):
            path, answer = "/api", self.client.request("/api/services", accept=is_missing)
        if is_missing(answer):
            raise self.refuse_stranger(self.client.describe(answer))
        listed = self.decode(answer, _Services)
        if (listed.error or listed.errors) and not self.condition.services:
            self.gaps.append(f"the list of services is partial: {self.client.describe(answer)}")
        return path, sorted(listed.services or listed.data or ())

    def list_services(self) -> Sequence[str]:
        return self._api[1]

    def describe_losses(self, table: Table) -> str:
        """Its newer stores, and `spanproof serve`, keep spans as they were sent."""
        if (table.numbers("spans", "start_time_unix_nano") % 1000).any():
            return self.loses
        return (
            f"{self.loses}; its store keeps times only to the microsecond, and no flags or "
            "attributes of links"
        )

    def list_searches(self, window: Window) -> list[Search]:
        path, known = self._api
        services = self.condition.services or [name for name in known if name not in _OWN_SERVICES]
        if not self.condition.services and len(services) < len(known):
            self.remarks.append("Jaeger's traces of itself were skipped")
        elif not self.condition.services and path == "/api/v3" and self._searches_all(window):
            services = [""]  # otherwise a trace comes once for each of its services
        search = self._search if path == "/api/v3" else self._search_older
        operations = self.condition.operations or [""]
        return [partial(search, service, name) for service in services for name in operations]

    def _searches_all(self, window: Window) -> bool:
        """Whether its store searches without a service. Others fail, or find nothing."""
        parameters = _spell_search("", "", window, 1)
        answer = self.client.request("/api/v3/traces", parameters, accept=lambda _answer: True)
        return answer.status == 200 and b'"spans"' in answer.body

    def _search(self, service: str, operation: str, window: Window, limit: int) -> Page:
        def is_too_much(answer: Answer) -> bool:
            is_refused = answer.status in (400, 500) and limit > self.limits.page_size
            return is_refused or (answer.status == 503 and b"search stopped" in answer.body)

        def ask(window: Window, limit: int) -> Answer:
            return self.client.request(
                "/api/v3/traces",
                _spell_search(service, operation, window, limit),
                accept=lambda answer: (
                    is_missing(answer) or is_too_much(answer) or _is_too_deep(answer)
                ),
            )

        answer = self._ask_within_depth(ask, window, limit)
        if is_too_much(answer):
            return Page({}, lacking=self.client.describe(answer))
        if is_missing(answer) and b"httpCode" not in answer.body:  # not Jaeger's "no traces"
            raise self.refuse_stranger(self.client.describe(answer))
        found = self.read(_with_spans([_keep_found(answer)]))
        if found and not service:
            self._notice_own_services(found.table)
        return Page.of(found)

    def _notice_own_services(self, table: Table) -> None:
        """A new Jaeger lists itself only once it has stored the trace of a query, such as ours."""
        names = table.attribute("resources", SERVICE_NAME)
        if own := [name for name in _OWN_SERVICES if name in names]:
            path, known = self._api
            self._api = path, sorted({*known, *own})
            raise OutdatedSearchError

    def _search_older(self, service: str, operation: str, window: Window, limit: int) -> Page:
        def ask(window: Window, limit: int) -> Answer:
            start_us, end_us = (time_ns // 1000 for time_ns in window)
            parameters = {"service": service, "start": start_us, "end": end_us, "limit": limit}
            parameters |= {"operation": operation} if operation else {}
            return self.client.request("/api/traces", parameters, accept=_is_too_deep)

        answer = self._ask_within_depth(ask, window, limit)
        found = self.decode(answer, _Traces)
        starts = {
            trace.id: 1000 * min((span.start_time for span in trace.spans or ()), default=0)
            for trace in found.data or ()
        }
        # An error that names a trace is about adjusting it.
        errors = [str(error.get("msg")) for error in found.errors or () if not error.get("traceID")]
        return Page(self.check_ids(starts), lacking="".join(errors[:1]))

    def _ask_within_depth(
        self, ask: Callable[[Window, int], Answer], window: Window, limit: int
    ) -> Answer:
        """Adopts the store's limit. One that its refusal does not name is found by bisection."""
        answer = ask(window, limit)
        if answer.status != 200 and (refusal := re.search(_TOO_DEEP, answer.body)):
            depth = int(refusal[1] or 0) or bisect_left(
                range(1, limit), True, key=lambda n: _is_too_deep(ask(_NO_TRACES, n))
            )
            if 0 < depth < limit:
                self.limits = self.limits.lower_page_size(depth)
                answer = ask(window, depth)
        if _is_too_deep(answer):
            raise self.client.refuse(self.client.describe(answer))
        return answer

    def fetch(self, trace_ids: Sequence[str]) -> Reading | None:
        path = self._api[0]

        def fetch_one(trace_id: str) -> bytes:
            answer = self.client.request(f"{path}/traces/{trace_id}", RAW, accept=_is_not_found)
            return _keep_found(answer)

        return self.read(_with_spans(fetch_each(fetch_one, trace_ids)))


def _spell_search(service: str, operation: str, window: Window, limit: int) -> dict[str, str | int]:
    parameters: dict[str, str | int] = {
        "query.serviceName": service,
        "query.operationName": operation,
        "query.startTimeMin": moment(window.start_ns),
        "query.startTimeMax": moment(window.end_ns),
        "query.searchDepth": limit,
        "query.rawTraces": "true",
    }
    parameters |= {snake_case(name): value for name, value in parameters.items()}
    return {name: value for name, value in parameters.items() if value} | {
        "query.num_traces": limit
    }


def _is_too_deep(answer: Answer) -> bool:
    return answer.status != 200 and bool(re.search(_TOO_DEEP, answer.body))


def _is_not_found(answer: Answer) -> bool:
    return is_missing(answer) or (answer.status == 500 and b"trace not found" in answer.body)


def _keep_found(answer: Answer) -> bytes:
    return answer.body if answer.status == 200 else b""


def _with_spans(bodies: list[bytes]) -> list[bytes]:
    """Without the answers that are nothing but an empty result."""
    empty = (b"", b"{}", b'{"result":{}}', b'{"result":{"resourceSpans":[]}}')
    return [body for body in bodies if len(body) > 200 or b"".join(body.split()) not in empty]
