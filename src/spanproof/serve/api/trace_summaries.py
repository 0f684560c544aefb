"""A trace as a row of the search results on Jaeger's page.

Source: jaegertracing/jaeger v2.20.0, jaegerquery/querysvc/summary.go; jaeger-ui v2.20.0,
src/api/v3/client.ts and schemas.ts. Unlike there, a time that is not set does not count as 1970.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Final

import msgspec

from spanproof.formats.json_values import Fields
from spanproof.page.signals import UNKNOWN_SERVICE
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.otlp import StatusCode


class _Status(msgspec.Struct, frozen=True, gc=False):
    code: int = 0


class _Span(msgspec.Struct, rename="camel", gc=False):
    trace_id: str
    span_id: str
    parent_span_id: str = ""
    name: str = ""
    start_time_unix_nano: int = 0
    end_time_unix_nano: int = 0
    status: _Status = _Status()


class _ScopeSpans(msgspec.Struct, gc=False):
    spans: list[_Span]


class _Value(msgspec.Struct, rename="camel", frozen=True, gc=False):
    string_value: str = ""


class _Attribute(msgspec.Struct, gc=False):
    key: str = ""
    value: _Value = _Value()


class _Resource(msgspec.Struct, frozen=True, gc=False):
    attributes: tuple[_Attribute, ...] = ()


class _ResourceSpans(msgspec.Struct, rename="camel", gc=False):
    scope_spans: list[_ScopeSpans]
    resource: _Resource = _Resource()


# Not strict, since OTLP's JSON has its times in quotes.
_DOCUMENT: Final = msgspec.json.Decoder(dict[str, list[_ResourceSpans]], strict=False)
_ERROR: Final = int(StatusCode.ERROR)


def summarize_trace(document: bytes) -> bytes:
    """The `TraceSummary` of one trace's OTLP/JSON, in JSON."""
    by_service: dict[str, list[_Span]] = defaultdict(list)
    for source in _DOCUMENT.decode(document)["resourceSpans"]:
        own = by_service[_name_service(source.resource)]
        for scope in source.scope_spans:
            own += scope.spans
    spans = [span for own in by_service.values() for span in own]
    ids = {span.span_id for span in spans}
    summary: Fields = {
        "traceId": spans[0].trace_id,
        **_count(spans),
        "orphanSpanCount": sum(s.parent_span_id not in ids and _has_parent(s) for s in spans),
        "services": [{"name": name, **_count(own)} for name, own in sorted(by_service.items())],
    }
    roots = [(name, s) for name, own in by_service.items() for s in own if not _has_parent(s)]
    if roots:
        service, root = min(roots, key=lambda each: each[1].start_time_unix_nano)
        summary |= {"rootServiceName": service, "rootOperationName": root.name}
    if starts := [span.start_time_unix_nano for span in spans if span.start_time_unix_nano]:
        summary["minStartTimeUnixNano"] = str(min(starts))
    if end := max(span.end_time_unix_nano for span in spans):
        summary["maxEndTimeUnixNano"] = str(end)
    return msgspec.json.encode(summary)


def _name_service(resource: _Resource) -> str:
    names = [each.value.string_value for each in resource.attributes if each.key == SERVICE_NAME]
    return (names[-1] if names else "") or UNKNOWN_SERVICE


def _has_parent(span: _Span) -> bool:
    return bool(span.parent_span_id.strip("0"))


def _count(spans: list[_Span]) -> dict[str, int]:
    n_errors = sum(span.status.code == _ERROR for span in spans)
    return {"spanCount": len(spans), "errorSpanCount": n_errors}
