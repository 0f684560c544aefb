"""What the console exporters of the Python, JavaScript and Go SDKs print, as OTLP.

Decides where each of their fields goes; `python.py` does so for Python. It takes JSON: `printed/`
finds the spans among other output, and makes JSON of Node's notation. Events and links that Node
did not print (`[Object]`) count as dropped.

Source: `ConsoleSpanExporter` of opentelemetry-js (1.x and 2.x), `tracetest.SpanStub` of
opentelemetry-go, which `stdouttrace` prints.
"""

from __future__ import annotations

import base64
from collections import Counter
from collections.abc import Callable
from collections.abc import Set as AbstractSet
from decimal import Decimal
from functools import partial
from typing import Any, Final

from spanproof.formats.consoles import keys, python
from spanproof.formats.consoles.python import NOT_FINITE, pairs_of
from spanproof.formats.foreign import SPAN_ID_BYTES, TRACE_ID_BYTES, Span, remoteness
from spanproof.formats.json_values import (
    Fields,
    each,
    integer_of,
    text_of,
    truth_of,
    within,
    wrong,
)
from spanproof.formats.listed import read_spans
from spanproof.formats.otlp.wire import Wire, attributes
from spanproof.formats.timestamps import micros_ns, rfc3339_ns, unix_ns
from spanproof.formats.unknown_keys import Shape
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind, StatusCode

JAVASCRIPT: Final = "javascript-console"
GO: Final = "go-console"

_DEPTH_MAX: Final = 20
_GO_CODES: Final = {"0": "UNSET", "1": "ERROR", "2": "OK"}  # not in OTLP's order


def format_of(keys: AbstractSet[str]) -> str:
    """Whose span an object with these keys is; "" if nobody's."""
    if name := python.format_of(keys):
        return name
    if {"SpanContext", "StartTime"} <= keys:
        return GO
    if {"traceId", "id", "timestamp", "attributes"} <= keys and keys & {"status", "events"}:
        return JAVASCRIPT
    return ""


def to_wire(data: Any, name: str, *, keep_going: bool = False) -> Wire:
    """The spans of that format in JSON text, as `read_spans` reads and raises."""
    notes = Counter[str]()
    readers: dict[str, tuple[Callable[[Fields], tuple[bytes, Span]], Shape]] = {
        python.PRINTED: (partial(python.translate, notes=notes), keys.PYTHON),
        python.PLAIN: (partial(python.translate, notes=notes), keys.PLAIN_PYTHON),
        JAVASCRIPT: (_javascript, keys.JAVASCRIPT),
        GO: (_go, keys.GO),
    }
    wire = read_spans(data, *readers[name], keep_going=keep_going)
    wire.notes += notes
    return wire


def _time(fields: Fields, key: str) -> int:
    at = fields.get(key)
    return 0 if at is None else unix_ns(rfc3339_ns(at, f".{key}"), f".{key}")


def _kind(fields: Fields, key: str, first: int) -> SpanKind:
    """The kind of a number, where INTERNAL is `first`."""
    if fields.get(key) is None:
        return SpanKind.UNSPECIFIED
    number = integer_of(fields, key) - first + SpanKind.INTERNAL
    if not SpanKind.UNSPECIFIED <= number <= SpanKind.CONSUMER:
        raise wrong(fields[key], "a span's kind", f".{key}")
    return SpanKind(number)


def _code(name: str, place: str) -> StatusCode:
    if (name := name.upper() or "UNSET") not in StatusCode.__members__:
        raise wrong(name, "a status code", place)
    return StatusCode[name]


# -- JavaScript


def _javascript(fields: Fields) -> tuple[bytes, Span]:
    span = Span(name=text_of(fields, "name"), dialect=int(Dialect.MICROSECONDS))

    def context(of: Fields) -> tuple[bytes, bytes, str]:
        trace_id = span.id(text_of(of, "traceId"), TRACE_ID_BYTES)
        return trace_id, span.id(text_of(of, "spanId"), SPAN_ID_BYTES), ""

    def parent(of: Fields) -> bytes:
        span.flags = remoteness(truth_of(of, "isRemote")) if "isRemote" in of else 0
        return context(of)[1]

    def status(of: Fields) -> None:
        code = integer_of(of, "code")
        span.code = _code({0: "UNSET", 1: "OK", 2: "ERROR"}.get(code, str(code)), ".code")
        span.message = text_of(of, "message")

    def scope(of: Fields) -> None:
        span.scope_name = text_of(of, "name") or span.scope_name
        span.scope_version = text_of(of, "version") or span.scope_version

    def event(of: Fields) -> None:
        dropped = integer_of(of, "droppedAttributesCount")
        span.event(_hr_time(of.get("time")), text_of(of, "name"), pairs_of(of), dropped)

    span.trace_id = span.id(text_of(fields, "traceId"), TRACE_ID_BYTES)
    span.span_id = span.id(text_of(fields, "id"), SPAN_ID_BYTES)
    named = text_of(fields, "parentId") or text_of(fields, "parentSpanId")
    span.parent_span_id = within(fields, "parentSpanContext", parent) or span.id(
        named, SPAN_ID_BYTES
    )
    span.trace_state, span.kind = text_of(fields, "traceState"), _kind(fields, "kind", 0)
    if fields.get("timestamp") is not None:
        span.start_ns = unix_ns(_micros(fields, "timestamp"), ".timestamp")
        if fields.get("duration") is not None:
            span.end_ns = unix_ns(span.start_ns + _micros(fields, "duration"), ".duration")
    within(fields, "status", status)
    within(fields, "instrumentationLibrary", scope)
    within(fields, "instrumentationScope", scope)
    span.attributes.append(attributes(9, pairs_of(fields)))
    each(_printed(span, fields, "events"), "events", event)
    links = _printed(span, fields, "links")
    each(links, "links", lambda k: span.link(*within(k, "context", context), pairs_of(k)))
    return within(fields, "resource", _resource), span


def _resource(fields: Fields) -> bytes:
    """`JSON.stringify` writes a Resource's private fields, and not its getter `attributes`.

    SDK 1.x has an object. 2.x has pairs, of which the first with a value counts for each key; a
    value that is still a promise is written as `{}`.
    """
    for key in ("attributes", "_attributes", "_memoizedAttributes", "_syncAttributes"):
        if fields.get(key) is not None:
            return attributes(1, pairs_of(fields, key))
    pairs, values = fields.get("_rawAttributes") or [], dict[str, Any]()
    for pair in pairs if type(pairs) is list else [pairs]:
        match pair:
            case [str(), None | dict()] | None:  # Node prints `[Array]` for what lies too deep
                pass
            case [str(key), value]:
                values.setdefault(key, value)
            case _:
                raise wrong(pair, "a key and its value", "._rawAttributes")
    return attributes(1, values.items())


def _printed(span: Span, fields: Fields, key: str) -> Fields:
    """The events or links without those that Node left out, which the span counts as dropped."""
    items = fields.get(key)
    if type(items) is not list:
        return fields
    span.drop(key, items.count(None))
    return {key: [item for item in items if item is not None]}


def _micros(fields: Fields, key: str) -> int:
    """Nanoseconds of a double of microseconds, whose last digits are those of its rounding."""
    value = fields[key]
    if type(value) is Decimal and value.adjusted() < 20:
        value = round(value, 3)
    return micros_ns(value, f".{key}")


def _hr_time(time: object) -> int:
    match time:
        case None:
            return 0
        case [int(seconds), int(nanos)] if abs(seconds) + abs(nanos) < 2**64:
            return unix_ns(seconds * 10**9 + nanos, ".time")
    raise wrong(time, "seconds and nanoseconds", ".time")


# -- Go


def _go(fields: Fields) -> tuple[bytes, Span]:
    span = Span(name=text_of(fields, "Name"), kind=_kind(fields, "SpanKind", 1))

    def context(of: Fields) -> tuple[bytes, bytes, str]:
        trace_id = span.id(text_of(of, "TraceID"), TRACE_ID_BYTES)
        return trace_id, span.id(text_of(of, "SpanID"), SPAN_ID_BYTES), text_of(of, "TraceState")

    def parent(of: Fields) -> None:
        if any(span_id := context(of)[1]):
            span.parent_span_id, span.flags = span_id, remoteness(truth_of(of, "Remote"))

    def status(of: Fields) -> None:
        code = str(of.get("Code") or "")
        span.code = _code(_GO_CODES.get(code, code), ".Code")
        span.message = text_of(of, "Description")

    def scope(of: Fields) -> None:
        span.scope_name = text_of(of, "Name") or span.scope_name
        span.scope_version = text_of(of, "Version") or span.scope_version

    def event(of: Fields) -> None:
        dropped = integer_of(of, "DroppedAttributeCount")
        span.event(_time(of, "Time"), text_of(of, "Name"), _key_values(of), dropped)

    def link(of: Fields) -> None:
        dropped = integer_of(of, "DroppedAttributeCount")
        span.link(*within(of, "SpanContext", context), _key_values(of), dropped)

    span.trace_id, span.span_id, span.trace_state = within(fields, "SpanContext", context)
    within(fields, "Parent", parent)
    span.start_ns, span.end_ns = _time(fields, "StartTime"), _time(fields, "EndTime")
    within(fields, "Status", status)
    within(fields, "InstrumentationLibrary", scope)
    within(fields, "InstrumentationScope", scope)
    span.attributes.append(attributes(9, _key_values(fields)))
    each(fields, "Events", event)
    each(fields, "Links", link)
    for what in ("attributes", "events", "links"):
        span.drop(what, integer_of(fields, f"Dropped{what.title()}"))
    return attributes(1, _key_values(fields, "Resource")), span


def _key_values(fields: Fields, key: str = "Attributes", depth: int = 0) -> list[tuple[str, Any]]:
    """In 1.48, a resource is a plain object, and so is each attribute (stdouttrace/json.go)."""
    if type(fields.get(key)) is dict:
        return list(pairs_of(fields, key))

    def read(pair: Fields) -> list[tuple[str, Any]]:
        if "Key" not in pair or "Value" not in pair:
            return list(pairs_of({key: pair}, key))
        return [(text_of(pair, "Key"), within(pair, "Value", partial(_go_value, depth=depth)))]

    return [pair for pairs in each(fields, key, read) for pair in pairs]


def _go_value(typed: Fields, depth: int) -> Any:
    value = typed.get("Value")
    match text_of(typed, "Type"):
        case "FLOAT64":
            return _go_double(value)
        case "FLOAT64SLICE" if type(value) is list:
            return list(map(_go_double, value))
        case "SLICE" if depth < _DEPTH_MAX:
            return each(typed, "Value", partial(_go_value, depth=depth + 1))
        case "MAP" if depth < _DEPTH_MAX:
            return dict(_key_values(typed, "Value", depth + 1))
        case "BYTESLICE":
            try:
                return base64.b64decode(text_of(typed, "Value"), validate=True)
            except ValueError:
                raise wrong(value, "base64", ".Value") from None
    return value


def _go_double(value: Any) -> Any:
    """Go writes 2.0 as 2, and what is not finite as text."""
    is_number = type(value) is int or (type(value) is str and value in NOT_FINITE)
    return Decimal(value) if is_number else value
