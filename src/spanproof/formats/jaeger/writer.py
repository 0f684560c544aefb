"""Spans as the JSON that Jaeger's API answers with and its UI opens.

Decides where each of OTLP's fields goes, the way back of `reader`. Times are rounded down to
microseconds, lists and maps become JSON text; the attributes of links and scopes have no place.
Refuses to know metrics and logs.

Source: OpenTelemetry specification, "OpenTelemetry to Jaeger Transformation" and "Transformation
to non-OTLP Formats"; the shape is that of Jaeger's own conversion fixtures.
"""

from __future__ import annotations

import io
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any, BinaryIO, Final

import msgspec

from spanproof.formats.json_values import Fields
from spanproof.formats.otlp.json_writer import write_json_lines
from spanproof.table import Table
from spanproof.vocabulary.attributes import FOLLOWS_FROM, REF_TYPE, SERVICE_NAME
from spanproof.vocabulary.otlp import SpanKind, StatusCode


class _Value(msgspec.Struct, rename="camel", gc=False):
    string_value: str | None = None
    bool_value: bool | None = None
    int_value: int | None = None
    double_value: Any = None  # a number, or a word such as "NaN"
    bytes_value: str | None = None
    array_value: Fields | None = None
    kvlist_value: Fields | None = None


class _Attribute(msgspec.Struct, gc=False):
    key: str = ""
    value: _Value | None = None


class _Event(msgspec.Struct, rename="camel", gc=False):
    time_unix_nano: int = 0
    name: str = ""
    attributes: tuple[_Attribute, ...] = ()


class _Link(msgspec.Struct, rename="camel", gc=False):
    trace_id: str = ""
    span_id: str = ""
    attributes: tuple[_Attribute, ...] = ()


class _Status(msgspec.Struct, frozen=True, gc=False):
    code: int = 0
    message: str = ""


class _Span(_Link):
    trace_state: str = ""
    parent_span_id: str = ""
    name: str = ""
    kind: int = 0
    start_time_unix_nano: int = 0
    end_time_unix_nano: int | None = None
    events: tuple[_Event, ...] = ()
    links: tuple[_Link, ...] = ()
    status: _Status = _Status()
    flags: int = 0
    dropped_attributes_count: int = 0
    dropped_events_count: int = 0
    dropped_links_count: int = 0


class _Scope(msgspec.Struct, frozen=True, gc=False):
    name: str = ""
    version: str = ""


class _ScopeSpans(msgspec.Struct, gc=False):
    scope: _Scope = _Scope()
    spans: tuple[msgspec.Raw, ...] = ()  # decoded one at a time


class _Resource(msgspec.Struct, gc=False):
    attributes: tuple[_Attribute, ...] = ()


class _ResourceSpans(msgspec.Struct, rename="camel", gc=False):
    resource: msgspec.Raw = msgspec.Raw(b"{}")
    scope_spans: tuple[_ScopeSpans, ...] = ()


class _Tag(msgspec.Struct, gc=False):
    key: str
    type: str
    value: object


# Not strict, since OTLP's JSON has its integers of 64 bits in quotes.
_DOCUMENT: Final = msgspec.json.Decoder(dict[str, list[_ResourceSpans]])
_RESOURCE: Final = msgspec.json.Decoder(_Resource, strict=False)
_SPAN: Final = msgspec.json.Decoder(_Span, strict=False)
_KINDS: Final = {int(k): _Tag("span.kind", "string", k.name.lower()) for k in SpanKind if k}
_CODES: Final = {
    int(StatusCode.OK): [_Tag("otel.status_code", "string", "OK")],
    int(StatusCode.ERROR): [
        _Tag("otel.status_code", "string", "ERROR"),
        _Tag("error", "bool", value=True),
    ],
}
_FOLLOWS: Final = _Tag(REF_TYPE, "string", FOLLOWS_FROM)
_WAS_PARENT: Final = _Tag(REF_TYPE, "string", "child_of")
_RESOURCES_MAX: Final = 1024  # whose JSON is remembered


def write_jaeger(table: Table, out: BinaryIO) -> None:
    """One document, traces in the order of their first spans. O(bytes)."""
    lines = io.BytesIO()
    write_json_lines(table, lines)
    lines.seek(0)
    out.write(b'{"data":[')
    out.writelines(b"," * (i > 0) + trace for i, trace in enumerate(convert_traces(lines)))
    out.write(b"]}\n")


def convert_traces(lines: Iterable[bytes]) -> Iterator[bytes]:
    """The JSON of each trace in documents of canonical OTLP/JSON."""
    texts: dict[str, io.BytesIO] = defaultdict(io.BytesIO)
    processes: dict[str, dict[bytes, str]] = defaultdict(dict)
    encode = msgspec.json.Encoder().encode
    for process, span in _spans(lines):
        trace_id = span["traceID"]
        known, write = processes[trace_id], texts[trace_id].write
        write(b"," if known else b'{"traceID":' + encode(trace_id) + b',"spans":[')
        if process not in known:
            known[process] = f"p{len(known) + 1}"
        span["processID"] = known[process]
        write(encode(span))
    for trace_id, known in processes.items():
        named = {name: msgspec.Raw(process) for process, name in known.items()}
        text = texts.pop(trace_id)
        text.write(b'],"processes":' + encode(named) + b"}")
        yield text.getvalue()


def _spans(lines: Iterable[bytes]) -> Iterator[tuple[bytes, Fields]]:
    """Each span with the JSON of its process."""
    processes: dict[bytes, bytes] = {}
    for line in lines:
        if len(processes) > _RESOURCES_MAX:
            processes.clear()
        for source in _DOCUMENT.decode(line)["resourceSpans"]:
            if not (process := processes.get(resource := bytes(source.resource))):
                process = processes[resource] = _write_process(_RESOURCE.decode(resource))
            for scoped in source.scope_spans:
                scope = [("name", scoped.scope.name), ("version", scoped.scope.version)]
                tags = [_Tag(f"otel.scope.{key}", "string", text) for key, text in scope if text]
                for span in scoped.spans:
                    yield process, _span(_SPAN.decode(span), tags)


def _write_process(resource: _Resource) -> bytes:
    tags = _tags(resource.attributes)
    names = [str(tag.value) for tag in tags if tag.key == SERVICE_NAME]
    return msgspec.json.encode(
        {
            "serviceName": names[-1] if names else "unknown_service",
            "tags": [tag for tag in tags if tag.key != SERVICE_NAME],
        }
    )


def _span(span: _Span, scope_tags: list[_Tag]) -> Fields:
    own, references = _tags(span.attributes), []
    fields: Fields = {"traceID": span.trace_id, "spanID": span.span_id}
    if span.parent_span_id:
        kind = "CHILD_OF"
        if _FOLLOWS in own and span.kind != SpanKind.CONSUMER:
            kind = "FOLLOWS_FROM"
            own.remove(_FOLLOWS)
        references.append(_reference(kind, span.trace_id, span.parent_span_id))
    elif span.trace_id and any(link.trace_id == span.trace_id for link in span.links):
        fields["parentSpanID"] = "0" * 16  # else a reader would take its link for its parent
    for link in span.links:
        kind = "CHILD_OF" if _WAS_PARENT in _tags(link.attributes) else "FOLLOWS_FROM"
        references.append(_reference(kind, link.trace_id, link.span_id))
    fields["flags"] = span.flags & 1  # sampled; the next bit would mean "debug" to Jaeger
    fields["operationName"] = span.name
    fields["references"] = references
    fields["startTime"] = start = span.start_time_unix_nano // 1000
    if span.end_time_unix_nano is not None:
        fields["duration"] = span.end_time_unix_nano // 1000 - start
    # First, since of two tags with one key the reader takes the first for the field.
    fields["tags"] = _tag_fields(span, scope_tags) + own
    fields["logs"] = [*map(_log, span.events)]
    return fields


def _tag_fields(span: _Span, scope_tags: list[_Tag]) -> list[_Tag]:
    """The fields for which Jaeger has no place of their own."""
    tags = [_KINDS[span.kind]] if span.kind in _KINDS else []
    tags += _CODES.get(span.status.code, ())
    if span.status.message:
        tags.append(_Tag("otel.status_description", "string", span.status.message))
    if span.trace_state:
        tags.append(_Tag("w3c.tracestate", "string", span.trace_state))
    tags += scope_tags
    counts = span.dropped_attributes_count, span.dropped_events_count, span.dropped_links_count
    if any(counts):
        named = zip(("attributes", "events", "links"), counts, strict=True)
        tags += [_Tag(f"otel.dropped_{what}_count", "int64", n) for what, n in named if n]
    return tags


def _log(event: _Event) -> Fields:
    fields = [_Tag("event", "string", event.name), *_tags(event.attributes)]
    return {"timestamp": event.time_unix_nano // 1000, "fields": fields}


def _reference(kind: str, trace_id: str, span_id: str) -> Fields:
    return {"refType": kind, "traceID": trace_id, "spanID": span_id}


def _tags(attributes: tuple[_Attribute, ...]) -> list[_Tag]:
    tags = []
    for attribute in attributes:
        key, held = attribute.key, attribute.value
        if held is None:
            tags.append(_Tag(key, "string", ""))
        elif held.string_value is not None:
            tags.append(_Tag(key, "string", held.string_value))
        elif (n := held.int_value) is not None:  # a browser would round a larger number
            tags.append(_Tag(key, "int64", n if abs(n) < 2**53 else str(n)))
        else:
            tags.append(_Tag(key, *_convert_rare(held)))
    return tags


def _convert_rare(held: _Value) -> tuple[str, object]:
    """The type and the value of a tag."""
    if held.bool_value is not None:
        return "bool", held.bool_value
    if held.double_value is not None:
        return "float64", held.double_value
    if held.bytes_value is not None:
        return "binary", held.bytes_value
    if held.array_value is not None:
        return "string", msgspec.json.encode(_plain({"arrayValue": held.array_value})).decode()
    if held.kvlist_value is not None:
        return "string", msgspec.json.encode(_plain({"kvlistValue": held.kvlist_value})).decode()
    return "string", ""


def _plain(held: Fields) -> Any:
    """An AnyValue without its type."""
    match held:
        case {"intValue": digits}:
            return int(digits)
        case {"arrayValue": array}:
            return [_plain(item) for item in array.get("values", ())]
        case {"kvlistValue": pairs}:
            return {p.get("key", ""): _plain(p.get("value", {})) for p in pairs.get("values", ())}
    return next(iter(held.values()), None)
