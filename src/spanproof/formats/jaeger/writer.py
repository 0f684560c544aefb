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

_TYPES: Final = {
    "stringValue": "string",
    "boolValue": "bool",
    "intValue": "int64",
    "doubleValue": "float64",
    "bytesValue": "binary",
}
_KINDS: Final = {int(kind): kind.name.lower() for kind in SpanKind if kind}
_CODES: Final = {int(code): code.name for code in StatusCode if code}


class _Scoped(msgspec.Struct):
    scope: dict[str, Any] = {}
    spans: list[msgspec.Raw] = []  # decoded one at a time


class _Sourced(msgspec.Struct, rename="camel"):
    resource: dict[str, Any] = {}
    scope_spans: list[_Scoped] = []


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
    spans: dict[str, list[bytes]] = defaultdict(list)
    processes: dict[str, dict[bytes, str]] = defaultdict(dict)
    for process, span in _spans(lines):
        known = processes[span["traceID"]]
        span["processID"] = known.setdefault(process, f"p{len(known) + 1}")
        spans[span["traceID"]].append(msgspec.json.encode(span))
    for trace_id, encoded in spans.items():
        trace = {
            "traceID": trace_id,
            "spans": [msgspec.Raw(span) for span in encoded],
            "processes": {name: msgspec.Raw(each) for each, name in processes[trace_id].items()},
        }
        yield msgspec.json.encode(trace)


def _spans(lines: Iterable[bytes]) -> Iterator[tuple[bytes, Fields]]:
    """Each span with the JSON of its process."""
    for line in lines:
        for source in msgspec.json.decode(line, type=dict[str, list[_Sourced]])["resourceSpans"]:
            tags = _tags(source.resource)
            names = [str(tag["value"]) for tag in tags if tag["key"] == SERVICE_NAME]
            process = msgspec.json.encode(
                {
                    "serviceName": names[-1] if names else "unknown_service",
                    "tags": [tag for tag in tags if tag["key"] != SERVICE_NAME],
                }
            )
            for scoped in source.scope_spans:
                for span in scoped.spans:
                    yield process, _span(msgspec.json.decode(span), scoped.scope)


def _span(span: Fields, scope: Fields) -> Fields:
    start, end = (_micros(span, f"{point}TimeUnixNano") for point in ("start", "end"))
    references = [_reference(_ref_type(link), link) for link in span.get("links", ())]
    own, follows = _tags(span), _tag(REF_TYPE, "string", FOLLOWS_FROM)
    if parent := span.get("parentSpanId"):
        kind = "CHILD_OF"
        if follows in own and span.get("kind") != SpanKind.CONSUMER:
            kind = "FOLLOWS_FROM"
            own.remove(follows)
        references.insert(0, _reference(kind, span | {"spanId": parent}))
    # Else a reader would take its link for its parent.
    linked_root = not parent and any(to["traceID"] == span.get("traceId") for to in references)
    status = span.get("status", {})
    fields = {
        "span.kind": ("string", _KINDS.get(span.get("kind", 0))),
        "otel.status_code": ("string", _CODES.get(status.get("code"))),
        "error": ("bool", status.get("code") == StatusCode.ERROR),
        "otel.status_description": ("string", status.get("message")),
        "w3c.tracestate": ("string", span.get("traceState")),
        **{f"otel.scope.{key}": ("string", scope.get(key)) for key in ("name", "version")},
        **{
            f"otel.dropped_{what}_count": ("int64", span.get(f"dropped{what.title()}Count"))
            for what in ("attributes", "events", "links")
        },
    }
    # First, since of two tags with one key the reader takes the first for the field.
    tags = [_tag(key, kind, value) for key, (kind, value) in fields.items() if value]
    return {
        "traceID": span.get("traceId", ""),
        "spanID": span.get("spanId", ""),
        **({"parentSpanID": "0" * 16} if linked_root else {}),
        "flags": span.get("flags", 0) & 1,  # sampled; the next bit would mean "debug" to Jaeger
        "operationName": span.get("name", ""),
        "references": references,
        "startTime": start,
        **({"duration": end - start} if "endTimeUnixNano" in span else {}),
        "tags": tags + own,
        "logs": [
            {
                "timestamp": _micros(event, "timeUnixNano"),
                "fields": [_tag("event", "string", event.get("name", "")), *_tags(event)],
            }
            for event in span.get("events", ())
        ],
    }


def _micros(fields: Fields, key: str) -> int:
    return int(fields.get(key, 0)) // 1000


def _ref_type(link: Fields) -> str:
    was_parent = _tag(REF_TYPE, "string", "child_of") in _tags(link)
    return "CHILD_OF" if was_parent else "FOLLOWS_FROM"


def _reference(kind: str, to: Fields) -> Fields:
    return {"refType": kind, "traceID": to.get("traceId", ""), "spanID": to.get("spanId", "")}


def _tag(key: str, kind: str, value: object) -> Fields:
    return {"key": key, "type": kind, "value": value}


def _tags(owner: Fields) -> list[Fields]:
    tags = []
    for attribute in owner.get("attributes", ()):
        held = attribute.get("value", {})
        kind, value = _TYPES.get(next(iter(held), "")), _plain(held)
        if kind is None:
            value = "" if value is None else msgspec.json.encode(value).decode()
        elif kind == "int64" and abs(value) >= 2**53:  # a browser would round the number
            value = str(value)
        tags.append(_tag(attribute.get("key", ""), kind or "string", value))
    return tags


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
