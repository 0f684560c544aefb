"""The finished spans of OpenTelemetry's Python SDK as OTLP, without importing it.

Whatever has the attributes of a `ReadableSpan` is one. Source: opentelemetry-python, `sdk.trace`.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from spanproof.formats.foreign import (
    SPAN_ID_BYTES,
    TRACE_ID_BYTES,
    Grouped,
    Span,
    remoteness,
)
from spanproof.formats.otlp.wire import attributes
from spanproof.vocabulary.otlp import SpanKind, StatusCode

_Encoded = dict[tuple[str, str | int], bytes]
_NEEDED: Final = ("context", "parent", "name", "start_time", "end_time", "resource", "events")


def is_span(thing: object) -> bool:
    """Whether it can be read as a span."""
    return all(hasattr(thing, name) for name in _NEEDED)


def request_of(spans: Iterable[Any]) -> bytes:
    """One TracesData message. O(spans)."""
    return request_of_groups((span.resource, (span,)) for span in spans)


def request_of_groups(groups: Iterable[tuple[Any, Iterable[Any]]]) -> bytes:
    """The same for pairs of a resource and its spans, whose own resources are not read."""
    grouped, known = Grouped(), _Encoded()
    resources: dict[int, tuple[object, bytes]] = {}  # kept alive, so that no id is used again
    for resource, spans in groups:
        if id(resource) not in resources:
            resources[id(resource)] = resource, attributes(1, _pairs(resource))
        for span in (_span(each, known) for each in spans):
            grouped.add(resources[id(resource)][1], span.scope(), span.encoded())
    return b"".join(grouped.messages())


def _span(read: Any, known: _Encoded) -> Span:
    span = Span(name=_text(read.name), start_ns=read.start_time or 0, end_ns=read.end_time or 0)
    if read.context is not None:
        span.trace_id, span.span_id, span.trace_state = _context(read.context)
        span.flags = int(read.context.trace_flags) & 0xFF
    if read.parent is not None:
        span.parent_span_id = _context(read.parent)[1]
        span.flags |= remoteness(read.parent.is_remote)
    span.kind = SpanKind[read.kind.name]
    span.code = StatusCode[read.status.status_code.name]
    span.message = _text(read.status.description)
    if scope := getattr(read, "instrumentation_scope", None):
        span.scope_name, span.scope_version = _text(scope.name), _text(scope.version)
    span.attributes.append(_encode_attributes(read, known))
    for event in read.events:
        span.event(event.timestamp, _text(event.name), _pairs(event), _dropped(event))
    for link in read.links:
        span.link(*_context(link.context), _pairs(link), _dropped(link))
    for what in ("attributes", "events", "links"):
        if n_dropped := _dropped(read, what):
            span.drop(what, n_dropped)
    return span


def _encode_attributes(read: Any, known: _Encoded) -> bytes:
    """Most pairs repeat. The types are exact, since `True` and `1.0` are equal to `1`."""
    fields = []
    for pair in _pairs(read):
        if type(pair[1]) in (str, int):
            fields.append(known.get(pair) or known.setdefault(pair, attributes(9, [pair])))
        else:
            fields.append(attributes(9, [pair]))
    return b"".join(fields)


def _context(context: Any) -> tuple[bytes, bytes, str]:
    state = context.trace_state.to_header() if context.trace_state else ""
    return context.trace_id.to_bytes(TRACE_ID_BYTES), context.span_id.to_bytes(SPAN_ID_BYTES), state


def _pairs(owner: Any) -> Iterable[tuple[str, Any]]:
    return dict(getattr(owner, "attributes", None) or {}).items()


def _dropped(owner: Any, what: str = "attributes") -> int:
    return int(getattr(owner, f"dropped_{what}", 0))


def _text(text: object) -> str:
    return str(text or "").encode(errors="replace").decode()
