"""A span in JSON with the field names of the Python SDK: as it prints one, or as programs save one.

Decides which spellings are certain. Ids stand in `context` or in the span itself, as hex with or
without `0x`, or as the SDK's integers. A time is RFC 3339 or a number. A kind that is a number is
not certain, since the SDK counts from INTERNAL and OTLP from UNSPECIFIED: it is noted, not read.

Source: `ReadableSpan` and its `to_json` in opentelemetry-python.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from decimal import Decimal
from typing import Any, Final

from spanproof.errors import TraceError
from spanproof.formats.foreign import SPAN_ID_BYTES, TRACE_ID_BYTES, Span, kind_of, status_of
from spanproof.formats.json_values import Fields, each, object_of, text_of, whole, within, wrong
from spanproof.formats.otlp.wire import attributes
from spanproof.formats.timestamps import dated_ns, unix_ns
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind

PRINTED: Final = "python-console"
PLAIN: Final = "python-spans"
NOT_FINITE: Final = frozenset({"NaN", "Infinity", "-Infinity"})

_PARENTS: Final = ("parent_id", "parent_span_id", "parent")
_OF_A_PLAIN_SPAN: Final = frozenset({"trace_id", "span_id", "name", "start_time", "end_time"})
_OF_A_LOG_RECORD: Final = frozenset({"level", "levelname", "severity"})
_STATE: Final = re.compile(r"\{key=([^,{]*+), value=([^{}]*+)\}")  # in the repr of a TraceState
_NANOSECONDS: Final = re.compile(r"\.[0-9]{7}")
_WITHOUT_ZONE: Final = re.compile(r".{11}[0-9:.]++")
_CENTURY_NS: Final = (946_684_800 * 10**9, 4_102_444_800 * 10**9)  # the years 2000 to 2099


def format_of(keys: AbstractSet[str]) -> str:
    """The format of an object with these keys; "" if it is no such span."""
    if {"context", "start_time"} <= keys and not keys.isdisjoint(_PARENTS):
        return PRINTED
    return PLAIN if keys >= _OF_A_PLAIN_SPAN and keys.isdisjoint(_OF_A_LOG_RECORD) else ""


def pairs_of(fields: Fields, name: str = "attributes") -> Iterator[tuple[str, Any]]:
    """Of the object under `name`. What is not finite has become text on its way into JSON."""
    for key, value in object_of(fields, name).items():
        yield key, float(value) if type(value) is str and value in NOT_FINITE else value


def translate(fields: Fields, notes: Counter[str]) -> tuple[bytes, Span]:
    """The Resource message and the span. Raises TraceError, and has then noted nothing."""
    span = Span(name=text_of(fields, "name"))
    clock = _Clock(fields)

    def event(of: Fields) -> None:
        span.event(clock.read(of, "timestamp"), text_of(of, "name"), pairs_of(of))

    def scope(of: Fields) -> None:
        span.scope_name = text_of(of, "name") or None
        span.scope_version = text_of(of, "version") or None

    span.trace_id, span.span_id, span.trace_state = _context(span, fields)
    span.parent_span_id = _parent(span, fields)
    span.start_ns, span.end_ns = clock.read(fields, "start_time"), clock.read(fields, "end_time")
    span.dialect |= Dialect.MICROSECONDS if clock.is_coarse else 0
    _take_status(span, fields)
    if fields.get("instrumentation_scope"):
        within(fields, "instrumentation_scope", scope)
    span.attributes.append(attributes(9, pairs_of(fields)))
    each(fields, "events", event)
    each(fields, "links", lambda link: span.link(*_context(span, link), pairs_of(link)))
    resource, kind = _resource(fields), _kind(fields)
    span.kind = kind or SpanKind.UNSPECIFIED
    if kind is None:
        notes["unknown_kind"] += 1
    if clock.lacks_zone:
        notes["times_without_zone"] += 1
    return resource, span


def _context(span: Span, owner: Fields) -> tuple[bytes, bytes, str]:
    """The ids and the trace state of a span, a parent or a link."""

    def read(of: Fields) -> tuple[bytes, bytes, str]:
        state = text_of(of, "trace_state")
        if state.startswith("["):
            state = ",".join(map("=".join, _STATE.findall(state)))
        trace_id = _id(span, of, "trace_id", TRACE_ID_BYTES)
        return trace_id, _id(span, of, "span_id", SPAN_ID_BYTES), state

    return read(owner) if "span_id" in owner else within(owner, "context", read)


def _id(span: Span, fields: Fields, key: str, n_bytes: int) -> bytes:
    if type(value := fields.get(key)) is not int:
        return span.id(text_of(fields, key).removeprefix("0x"), n_bytes)
    if not 0 <= value < 256**n_bytes:
        raise wrong(value, f"an id of {n_bytes} bytes", f".{key}")
    return value.to_bytes(n_bytes)


def _parent(span: Span, fields: Fields) -> bytes:
    found = b""
    for key in filter(fields.get, _PARENTS):
        if fields[key] == "None":  # str() of a root's parent
            continue
        if type(fields[key]) is not dict:
            own = _id(span, fields, key, SPAN_ID_BYTES)
        elif not (own := within(fields, key, lambda of: _context(span, of)[1])):
            raise wrong(fields[key], "the id of a span", f".{key}")
        if found and own != found:
            raise TraceError("a second parent, which is not the first", f".{key}")
        found = own
    return found


def _kind(fields: Fields) -> SpanKind | None:
    name = "" if fields.get("kind") is None else fields["kind"]
    if type(name) is int or (type(name) is str and name.strip().isdigit()):
        return None
    return kind_of(text_of(fields, "kind").removeprefix("SpanKind."))


def _take_status(span: Span, fields: Fields) -> None:
    """Of `status`, which is an object or the code itself, and of the keys beside it."""

    def take(of: Fields, codes: tuple[str, ...], messages: tuple[str, ...]) -> None:
        for key in (key for key in codes if of.get(key) is not None):
            name = str(of[key]).removeprefix("StatusCode.")
            if (code := status_of(name)) is None:
                raise wrong(of[key], "a status code", f".{key}")
            span.code = max(code, span.code or code)
        for key in messages:
            span.message = span.message or text_of(of, key)

    if is_object := type(fields.get("status")) is dict:
        within(
            fields,
            "status",
            lambda of: take(of, ("status_code", "code"), ("description", "message")),
        )
    codes = ("status_code",) if is_object else ("status", "status_code")
    take(fields, codes, ("status_message", "status_description"))


def _resource(fields: Fields) -> bytes:
    resource = object_of(fields, "resource")  # its attributes themselves, before version 1.12
    try:
        pairs = dict(pairs_of(resource if "attributes" in resource else {"attributes": resource}))
    except TraceError as error:
        raise TraceError(error.found, f".resource{error.place}") from None
    if service := text_of(fields, "service_name"):
        pairs.setdefault(SERVICE_NAME, service)
    return attributes(1, pairs.items())


class _Clock:
    """Reads the times of one span.

    Whole numbers are nanoseconds, unless normalisation finds another unit. A fraction would be lost
    before that, so its unit is found here by the same rule: the time lies in this century.
    """

    def __init__(self, span: Fields) -> None:
        self._has_fractions = Decimal in (type(span.get("start_time")), type(span.get("end_time")))
        self.is_coarse = self.lacks_zone = False

    def read(self, fields: Fields, key: str) -> int:
        value, place = fields.get(key), f".{key}"
        if value is None:
            return 0
        if type(number := whole(value)) is str:
            return unix_ns(self._read_text(value, place), place)
        if type(number) is Decimal or (self._has_fractions and type(number) is int):
            return self._read_fraction(Decimal(number), place)
        if type(number) is not int:
            raise wrong(value, "a time (nanoseconds, or RFC 3339)", place)
        return unix_ns(number, place)

    def _read_text(self, text: str, place: str) -> int:
        self.is_coarse |= not _NANOSECONDS.search(text)
        self.lacks_zone |= bool(_WITHOUT_ZONE.fullmatch(text))
        return dated_ns(text, place)

    def _read_fraction(self, number: Decimal, place: str) -> int:
        for unit_ns in (1, 10**3, 10**6, 10**9) if number.adjusted() < 20 else ():
            if _CENTURY_NS[0] <= number * unit_ns < _CENTURY_NS[1]:
                self.is_coarse = True  # a double has no more digits
                return round(number * unit_ns / 1000) * 1000
        raise wrong(number, "a time (nanoseconds, or RFC 3339)", place)
