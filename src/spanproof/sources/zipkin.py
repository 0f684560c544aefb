"""Zipkin's API, version 2. A search returns traces with their spans, and never adjusts them.

In memory and on Cassandra, a trace's root must begin within the window, and so must a span with the
names asked for. So windows with names overlap by the length of the traces seen first, and a last
search looks for longer ones. On Elasticsearch any one span is enough.

Elasticsearch and Cassandra find ids, then read the spans of all of them up to a fixed number, and
say nothing if they reach it. Elasticsearch reads them only from the daily indices of the window. An
answer that either may have cut gives only ids, which are fetched again.

Source: openzipkin/zipkin 3.6.1: ZipkinQueryApiV2; QueryRequest.test; InMemoryStorage.getTraces;
ElasticsearchSpanStore.getTraces and SearchRequest.MAX_RESULT_WINDOW; SelectFromSpan and
CassandraStorageBuilder.maxTraceCols.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final

import msgspec

from spanproof.formats.filter import Condition
from spanproof.formats.moments import DAY_NS
from spanproof.formats.reading import Reading
from spanproof.guards.http import Client
from spanproof.sources.backend import Backend, Page, Search, Window, fetch_each, is_missing
from spanproof.sources.limits import Limits

_MS: Final = 10**6
_MARGIN_NS: Final = 600 * 10**9  # a trace that begins this much earlier is still found
_ELASTICSEARCH_SPANS: Final = 10_000
_CASSANDRA_ROWS: Final = 100_000
_SHORTEST_NS: Final = 10 * 10**9  # window, once a trace alone has reached a cap
_IDS_IN_URL: Final = 100  # which then stays below 4 KiB


class Zipkin(Backend):
    title, port = "Zipkin", 9411
    loses = (
        "Zipkin keeps no metrics, log records or links, rounds times to microseconds, and stores "
        "attributes as text and names in lower case"
    )
    limits = Limits(
        default_page_size=10,
        span_caps=(_ELASTICSEARCH_SPANS, _CASSANDRA_ROWS),
        window_ns_min=_MS,
        window_ns_max=DAY_NS - 3 * _MARGIN_NS,  # a day is its default QUERY_LOOKBACK
        margin_before_ns=_MARGIN_NS,
        margin_after_ns=_MARGIN_NS // 10,
    )
    _overlap_ns = _MARGIN_NS
    _n_measured = 0  # traces on which the overlap rests; it is fixed by the first full page
    _needs_overlap = False
    _has_trace_many = True  # a proxy or an old server may lack that path

    def __init__(self, client: Client, condition: Condition) -> None:
        super().__init__(client, condition)
        self._too_large: set[str] = set()  # traces that alone reach a cap

    def list_services(self) -> Sequence[str]:
        return self.decode(self.client.request("/api/v2/services"), list[str])

    def list_searches(self, window: Window) -> list[Search]:  # noqa: ARG002 - they fit all
        self._needs_overlap = self.condition.has_names
        return [
            partial(self._search, service.lower(), operation.lower())
            for service in self.condition.services or [""]
            for operation in self.condition.operations or [""]
        ]

    def _search(
        self, service: str, operation: str, window: Window, limit: int, duration_us_min: int = 0
    ) -> Page:
        overlap_ns = _MARGIN_NS if duration_us_min else self._overlap_ns * self._needs_overlap
        start_ms, end_ms = window.start_ns // _MS, -(-(window.end_ns + overlap_ns) // _MS)
        parameters: dict[str, str | int] = {
            "serviceName": service,
            "spanName": operation,
            "minDuration": duration_us_min,
            "endTs": end_ms,
            "lookback": end_ms - start_ms,
            "limit": limit,
        }
        given = {name: value for name, value in parameters.items() if value}
        answer = self.client.request("/api/v2/traces", given)
        n_spans = sum(map(len, self.decode(answer, list[list[msgspec.Raw]])))
        page = Page.of(self.read([answer.body] if n_spans else []))
        self.limits = self.limits.rule_out_span_caps(n_spans)
        if not duration_us_min:
            self._adjust_overlap(page, n_spans)
        if n_spans in self.limits.span_caps and self._too_large.isdisjoint(page.starts):
            return page._replace(traces=None, lacking=f"Zipkin cut it at {n_spans:,} spans")
        if self.limits.is_near_span_cap(n_spans):
            return page._replace(traces=None, is_large=True)
        if _stops_short_of_midnight(start_ms * _MS, end_ms * _MS):
            return page._replace(traces=None)
        return page

    def _adjust_overlap(self, page: Page, n_spans: int) -> None:
        n_traces = len(page.starts)
        if self._needs_overlap and self._shows_elasticsearch(page, n_spans):
            self._needs_overlap = False
            self.limits = replace(self.limits, window_ns_min=_MS)
        elif self._needs_overlap and n_traces > self._n_measured:
            self._n_measured = n_traces if n_traces < self.limits.page_size else 2**63
            longest_ns = max(page.ends[each] - start_ns for each, start_ns in page.starts.items())
            self._overlap_ns = min(max(longest_ns, 0), _MARGIN_NS)
            self.limits = replace(self.limits, window_ns_min=max(self._overlap_ns // 4, _MS))

    def _shows_elasticsearch(self, page: Page, n_spans: int) -> bool:
        """Another store's answer may have that size by chance, so its traces must have more."""
        if n_spans != _ELASTICSEARCH_SPANS or n_spans not in self.limits.span_caps:
            return False
        whole = self.fetch(list(page.starts))
        return whole is not None and len(whole.table) > n_spans

    def vary(self, search: Search, page: Page) -> Search:
        """It keeps the newest traces, so this looks before them, without an overlap."""
        oldest_ns = min(page.starts.values()) // _MS * _MS

        def search_before(window: Window, limit: int) -> Page:
            end_ns = min(max(oldest_ns, window.start_ns + _MS), window.end_ns + _MARGIN_NS)
            end_ns -= self._overlap_ns * self._needs_overlap
            return search(window._replace(end_ns=end_ns), limit)

        return search_before

    def list_further_searches(self, search: Search) -> list[Search]:
        assert isinstance(search, partial)
        longer = partial(search, duration_us_min=self._overlap_ns // 1000 + 1)
        return [longer] if self._needs_overlap else []

    def fetch(self, trace_ids: Sequence[str]) -> Reading | None:
        ids = [each.removeprefix("0" * 16) for each in trace_ids]
        groups = (ids[at : at + _IDS_IN_URL] for at in range(0, len(ids), _IDS_IN_URL))
        return self.read([body for group in groups for body in self._fetch_group(group)])

    def _fetch_group(self, ids: list[str]) -> list[bytes]:
        """Halves the group until no answer is near a cap."""
        if len(ids) == 1 or not self._has_trace_many:
            return fetch_each(self._fetch_one, ids)
        answer = self.client.request(
            "/api/v2/traceMany", {"traceIds": ",".join(ids)}, accept=lambda a: a.status < 500
        )
        if answer.status != 200:
            self._has_trace_many = False
            return self._fetch_group(ids)
        n_spans = sum(map(len, self.decode(answer, list[list[msgspec.Raw]])))
        self.limits = self.limits.rule_out_span_caps(n_spans)
        if self.limits.is_near_span_cap(n_spans):
            half = len(ids) // 2
            return self._fetch_group(ids[:half]) + self._fetch_group(ids[half:])
        return [answer.body] if n_spans else []

    def _fetch_one(self, trace_id: str) -> bytes:
        answer = self.client.request(f"/api/v2/trace/{trace_id}", accept=is_missing)
        n_spans = 0 if is_missing(answer) else len(self.decode(answer, list[msgspec.Raw]))
        if n_spans in self.limits.span_caps:
            self.gaps.append(describe_span_cap(f"trace {trace_id}", n_spans))
            self._too_large.add(trace_id.zfill(32))
            # No window with one of its spans gives a whole answer, however short it is.
            shortest_ns = max(self.limits.window_ns_min, _SHORTEST_NS)
            self.limits = replace(self.limits, window_ns_min=shortest_ns)
        return answer.body if n_spans else b""


def describe_span_cap(what: str, n_spans: int) -> str:
    store = "Elasticsearch" if n_spans == _ELASTICSEARCH_SPANS else "Cassandra"
    return f"{what} may have more than the {n_spans:,} spans that Zipkin reads from {store} at once"


def _stops_short_of_midnight(start_ns: int, end_ns: int) -> bool:
    """Whether traces of this window may reach into a day, in UTC, that it does not touch."""
    before, after = (start_ns - _MARGIN_NS) // DAY_NS, (end_ns + _MARGIN_NS) // DAY_NS
    return before < start_ns // DAY_NS or after > end_ns // DAY_NS
