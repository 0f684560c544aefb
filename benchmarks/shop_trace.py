"""One large trace: a load test, under whose root span recorded requests go on.

The spans keep their services, parents, attributes, events, links and times.
"""

from __future__ import annotations

from collections.abc import Iterator

from opentelemetry.proto.trace.v1.trace_pb2 import ScopeSpans, Span, TracesData
from senders import Shop, Spans
from shop_spans import FAULTY

TRACE_ID = "10ad7e57" * 4
_ROOT_ID = bytes.fromhex(TRACE_ID[:16])
_MARGIN_NS = 10**6


def make_trace(n_spans: int, source: Spans | None = None) -> list[bytes]:
    """OTLP requests with exactly that many spans: the root, and those that start first.

    By default they are those of the faulty shop.
    """
    source = source or Shop(FAULTY)
    requests = [TracesData.FromString(data) for data in source.make_requests(2 * n_spans)]
    scopes = [scope for request in requests for scope in _list_scopes(request)]
    spans = [span for scope in scopes for span in scope.spans if not _is_pending(span)]
    spans = sorted(spans, key=lambda span: span.start_time_unix_nano)[: n_spans - 1]
    trace_id = bytes.fromhex(TRACE_ID)
    for span in spans:
        span.parent_span_id = span.parent_span_id or _ROOT_ID
        for member in (span, *span.links):
            member.trace_id = trace_id
    for scope in scopes:
        for index in reversed(range(len(scope.spans))):
            if scope.spans[index].trace_id != trace_id:
                del scope.spans[index]
    return [
        request.SerializeToString()
        for request in (*requests, _make_root(spans))
        if any(scope.spans for scope in _list_scopes(request))
    ]


def _list_scopes(request: TracesData) -> Iterator[ScopeSpans]:
    return (scope for group in request.resource_spans for scope in group.scope_spans)


def _is_pending(span: Span) -> bool:
    """Logfire's notice that a span has started, which only Jaeger would show as a row."""
    return any(pair.value.string_value == "pending_span" for pair in span.attributes)


def _make_root(spans: list[Span]) -> TracesData:
    request = TracesData()
    group = request.resource_spans.add()
    group.resource.attributes.add(key="service.name").value.string_value = "tester"
    group.scope_spans.add().spans.add(
        trace_id=spans[0].trace_id,
        span_id=_ROOT_ID,
        name="load test",
        kind=Span.SPAN_KIND_INTERNAL,
        start_time_unix_nano=spans[0].start_time_unix_nano - _MARGIN_NS,
        end_time_unix_nano=max(span.end_time_unix_nano for span in spans) + _MARGIN_NS,
    )
    return request
