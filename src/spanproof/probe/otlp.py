"""Writes spans and logs as OTLP/JSON. Source: opentelemetry-proto, "JSON Protobuf Encoding"."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

from . import spool
from .masks import mask_message
from .spool import quote
from .system import Held, read_clock

if TYPE_CHECKING:
    from .spans import Span

SCOPE: Final = "spanproof.probe"
_LINE_SPANS: Final = 200
_TEXT_MAX: Final = 16_384
_FRAMES_MAX: Final = 40


class Service:
    """The attributes of this process's resource. The program's own SDK may add to them."""

    attributes: dict[str, Any] = {}  # noqa: RUF012 - there is no instance


def describe_service() -> dict[str, Any]:
    """A service without a name is named after its folder."""
    given = os.environ.get("OTEL_RESOURCE_ATTRIBUTES", "").split(",")
    parts = (pair.partition("=") for pair in given)
    pairs = {key.strip(): value.strip() for key, _, value in parts if value}
    name = os.environ.get("OTEL_SERVICE_NAME") or pairs.get("service.name") or _FOLDER
    host = os.uname().nodename if hasattr(os, "uname") else os.environ.get("COMPUTERNAME", "")
    own = {"service.name": name, "host.name": host, "telemetry.sdk.language": "python"}
    return {**pairs, **own, "telemetry.sdk.name": "spanproof"}


_FOLDER: Final = os.path.basename(os.getcwd()) or "app"
Service.attributes = describe_service()


def write_spans(spans: Sequence[Span]) -> None:
    if spool.folder and spans:
        parts = (spans[at : at + _LINE_SPANS] for at in range(0, len(spans), _LINE_SPANS))
        spool.append("".join(f"{{{_encode_request(part)}}}\n" for part in parts))


def write_with_open_root(span: Span, root: Span) -> None:
    """`dev` stores the last version of the root that it gets."""
    if spool.folder:
        provisional = f'"open":"{root.span_id}",{_encode_request([root])}'
        spool.append(f"{{{_encode_request([span])}}}\n{{{provisional}}}\n")


def write_log(
    span: Span, scope: str, severity: tuple[int, str], text: str, attributes: Mapping[str, Any]
) -> None:
    """The time is that of the spans' clock, since the program's may be frozen by a test."""
    spool.append(
        f'{{"resourceLogs":[{{{_encode_resource()},"scopeLogs":[{{"scope":{{"name":{quote(scope)}}},'
        f'"logRecords":[{{"timeUnixNano":"{read_clock()}","severityNumber":{severity[0]},'
        f'"severityText":"{severity[1]}","body":{_encode_value(text)},"traceId":"{span.trace_id}",'
        f'"spanId":"{span.span_id}","attributes":[{_encode_attributes(attributes)}]}}]}}]}}]}}\n'
    )


def _encode_resource() -> str:
    attributes = _encode_attributes({**Service.attributes, "process.pid": Held.getpid()})
    return f'"resource":{{"attributes":[{attributes}]}}'


def _encode_request(spans: Iterable[Span]) -> str:
    return (
        f'"resourceSpans":[{{{_encode_resource()},"scopeSpans":[{{"scope":'
        f'{{"name":"{SCOPE}"}},"spans":[{",".join(map(_encode_span, spans))}]}}]}}]'
    )


def _encode_span(span: Span) -> str:
    more = ""
    if span.foreign is not None:
        merge_foreign(span)
        links = [link.context for link in tuple(span.foreign.links)]
        ids = (f'{{"traceId":"{to.trace_id:032x}","spanId":"{to.span_id:016x}"}}' for to in links)
        more += f',"links":[{",".join(ids)}]'
    if span.error is not None:
        more += f',"status":{{"code":2,"message":{quote(span.error)}}}'
    if span.events:
        events = (
            f'{{"name":{quote(name)},"timeUnixNano":"{time}",'
            f'"attributes":[{_encode_attributes(attributes)}]}}'
            for name, time, attributes in span.events
        )
        more += f',"events":[{",".join(events)}]'
    return (
        f'{{"traceId":"{span.trace_id}","spanId":"{span.span_id}","parentSpanId":'
        f'"{span.parent_id}","name":{quote(span.name)},"kind":{span.kind},"startTimeUnixNano":'
        f'"{span.start}","endTimeUnixNano":"{span.end}",'
        f'"attributes":[{_encode_attributes(span.attributes)}]{more}}}'
    )


def merge_foreign(span: Span) -> None:
    """Add what the program's own span says. Ours stays where both have a value.

    The times stay ours too, since the SDK's clock may be frozen by a test.
    """
    other = span.foreign
    span.name, span.attributes = other.name, {**other.attributes, **span.attributes}
    if span.is_hooked and "db.query.text" in span.attributes:
        span.attributes.pop("db.statement", None)  # it may have values
    if other.status.status_code.name == "ERROR":
        span.error = span.error or other.status.description or ""
    known = {name for name, _time, _attributes in span.events}
    for event in tuple(other.events):
        if event.name not in known:
            time = min(span.start + max(event.timestamp - other.start_time, 0), span.end or 2**63)
            span.events += ((event.name, time, dict(event.attributes or {})),)


def _encode_attributes(attributes: Mapping[str, Any]) -> str:
    try:
        return ",".join(map(_encode_common_pair, attributes, attributes.values()))
    except TypeError:  # a list
        return ",".join(map(_encode_pair, attributes, attributes.values()))


def _encode_pair(key: str, value: object) -> str:
    return f'{{"key":{quote(key)},"value":{_encode_value(value)}}}'


_encode_common_pair: Final = lru_cache(1024, typed=True)(_encode_pair)


def _encode_value(value: object) -> str:
    if isinstance(value, bool):
        return '{"boolValue":true}' if value else '{"boolValue":false}'
    if isinstance(value, int) and -(2**63) <= value < 2**63:
        return f'{{"intValue":"{value:d}"}}'
    if isinstance(value, float) and abs(value) <= sys.float_info.max:
        return f'{{"doubleValue":{float(value)!r}}}'
    if isinstance(value, (list, tuple)):
        return f'{{"arrayValue":{{"values":[{",".join(map(_encode_value, value))}]}}}}'
    return (
        f'{{"stringValue":{quote((value if isinstance(value, str) else str(value))[:_TEXT_MAX])}}}'
    )


def name_type(error: BaseException) -> str:
    kind = type(error)
    return f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")


def summarise_error(error: BaseException, described: Mapping[str, Any]) -> str:
    """Return the message of a failed span's status, as OpenTelemetry's SDK words it."""
    return ": ".join(filter(None, (type(error).__name__, described["exception.message"])))


def describe_error(error: BaseException) -> dict[str, Any]:
    """Return the attributes of an exception's event. Its stack has no source text."""
    try:
        message = mask_message(str(error))[:1000]
    except Exception:  # noqa: BLE001 - the program's own `__str__`
        message = ""
    lines, entry = [], error.__traceback__
    while entry:
        code = entry.tb_frame.f_code
        lines.append(f'  File "{code.co_filename}", line {entry.tb_lineno}, in {code.co_name}\n')
        entry = entry.tb_next
    name = name_type(error)
    stack = (
        f"Traceback (most recent call last):\n{''.join(lines[-_FRAMES_MAX:])}{name}: {message}\n"
    )
    return {"exception.type": name, "exception.message": message, "exception.stacktrace": stack}
