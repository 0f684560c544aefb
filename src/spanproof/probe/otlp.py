"""Writes spans and logs as OTLP/JSON. Source: opentelemetry-proto, "JSON Protobuf Encoding"."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

from . import spool
from .masks import mask_attribute, mask_random
from .spool import quote
from .system import Held, read_clock

if TYPE_CHECKING:
    from .spans import Span

SCOPE: Final = "spanproof.probe"
CONNECTION: Final = "spanproof.db.connection"
VALUES: Final = "spanproof.query.values_hash"
RETURNED_ROWS: Final = "db.response.returned_rows"
_TEXT_MAX: Final = 16_384
_CLOSING: Final = "]}]}]"  # of `_encode_opening`


class Service:
    """The attributes of this process's resource. The program's own SDK may add to them."""

    attributes: dict[str, Any] = {}  # noqa: RUF012 - there is no instance
    encoded: tuple[object, int, str] = (None, 0, "")  # attributes, a process id, and their JSON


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


class RequestWriter:
    """Writes the spans of one request. What their lines share is renewed only with the root."""

    def __init__(self, root: Span) -> None:
        self._root_id, self._path, self._opening = root.span_id, "", ""

    def write(self, span: Span, state: str) -> None:
        """Write a span as it is now. `serve/dev/requests.py` explains the states."""
        if spool.folder:
            if span.span_id == self._root_id or not self._opening:
                self._path = spool.name_file()
                self._opening = f'{{"request":"{self._root_id}",{_encode_opening()}'
            spool.append(
                f"{self._opening}{_encode_span(span)}{_CLOSING},"
                f'"span":"{span.span_id}","state":"{state}"}}\n',
                self._path,
            )

    def write_row_counts(self, counts: dict[str, int]) -> None:
        """`dev` adds them to these spans, which is cheaper than writing each a second time."""
        pairs = ",".join(f'"{span_id}":{n_rows}' for span_id, n_rows in counts.items())
        spool.append(f'{{"request":"{self._root_id}","rows":{{{pairs}}}}}\n', self._path)


def write_with_open_root(span: Span, root: Span) -> None:
    """`dev` stores the last version of the root, and of a query whose rows are still to come."""
    if spool.folder:
        provisional = f'"open":"{root.span_id}",{_encode_request(root)}'
        mark = f'"open":"{span.span_id}",' if is_fetched_later(span) else ""
        spool.append(f"{{{mark}{_encode_request(span)}}}\n{{{provisional}}}\n")


def is_fetched_later(span: Span) -> bool:
    """SQLite finds the rows of a query only as the program asks for them."""
    attributes = span.attributes
    is_sqlite = attributes.get("db.system.name") == "sqlite"
    return is_sqlite and _returns_rows(attributes.get("db.query.text", ""))


@lru_cache(512)
def _returns_rows(statement: str) -> bool:
    return statement.lstrip()[:4].upper() in ("SELE", "WITH")


def write_log(
    span: Span, scope: str, severity: tuple[int, str], text: str, attributes: Mapping[str, Any]
) -> None:
    """The time is that of the spans' clock, since the program's may be frozen by a test."""
    spool.append(
        f'{{"resourceLogs":[{{{_encode_resource()},"scopeLogs":[{{"scope":{{"name":{quote(scope)}}},'
        f'"logRecords":[{{"timeUnixNano":"{read_clock()}","severityNumber":{severity[0]},'
        f'"severityText":"{severity[1]}","body":{_encode_value("body", text)},'
        f'"traceId":"{span.trace_id}","spanId":"{span.span_id}",'
        f'"attributes":[{_encode_attributes(attributes)}]}}]}}]}}]}}\n'
    )


def _encode_resource() -> str:
    attributes, pid, text = Service.encoded
    if attributes is not Service.attributes or pid != Held.getpid():
        own, pid = Service.attributes, Held.getpid()
        text = f'"resource":{{"attributes":[{_encode_attributes({**own, "process.pid": pid})}]}}'
        Service.encoded = own, pid, text
    return text


def _encode_opening() -> str:
    scope = f'"scope":{{"name":"{SCOPE}"}}'
    return f'"resourceSpans":[{{{_encode_resource()},"scopeSpans":[{{{scope},"spans":['


def _encode_request(span: Span) -> str:
    return f"{_encode_opening()}{_encode_span(span)}{_CLOSING}"


def _encode_span(span: Span) -> str:
    more, own = "", span.attributes.copy()  # another thread may add one
    if span.foreign is not None:
        attributes = _encode_attributes(merge_attributes(own, span.foreign.attributes))
    elif digest := own.pop(VALUES, ""):  # the queries of a loop differ only in this
        last = f'{{"key":"{VALUES}","value":{{"stringValue":"{digest}"}}}}'
        attributes = f"{_encode_own(*own, *own.values())},{last}"
    else:
        attributes = _encode_own(*own, *own.values())
    if span.foreign is not None and span.is_finished:
        _merge_outcome(span)
        links = [link.context for link in tuple(span.foreign.links)]
        ids = (f'{{"traceId":"{to.trace_id:032x}","spanId":"{to.span_id:016x}"}}' for to in links)
        more += f',"links":[{",".join(ids)}]'
    if span.error is not None:
        more += f',"status":{{"code":2,"message":{quote(mask_random(span.error))}}}'
    if span.events:
        events = (
            f'{{"name":{quote(mask_random(name))},"timeUnixNano":"{time}",'
            f'"attributes":[{_encode_attributes(attributes)}]}}'
            for name, time, attributes in span.events
        )
        more += f',"events":[{",".join(events)}]'
    return (
        f'{{"traceId":"{span.trace_id}","spanId":"{span.span_id}","parentSpanId":'
        f'"{span.parent_id}","name":{_encode_name(span.name)},"kind":{span.kind},'
        f'"startTimeUnixNano":"{span.start}","endTimeUnixNano":"{span.end}",'
        f'"attributes":[{attributes}]{more}}}'
    )


@lru_cache(256)
def _encode_name(name: str) -> str:
    return quote(mask_random(name, is_data=False))


def merge_attributes(own: Mapping[str, Any], foreign: Mapping[str, Any]) -> dict[str, Any]:
    """Add those of the program's own span. Ours stay where both have a value."""
    merged = {**foreign, **own}
    if "db.query.text" in own:
        merged.pop("db.statement", None)  # it may have values
    if CONNECTION in own and "server.address" in foreign:
        # Baselines know a query by the SDK's host, but not by ours (`calls/attributes.py`).
        merged["net.peer.name"] = foreign["server.address"]
    return merged


def _merge_outcome(span: Span) -> None:
    """The times stay ours, since the SDK's clock may be frozen by a test."""
    other = span.foreign
    span.name = other.name
    if other.status.status_code.name == "ERROR":
        span.error = span.error or other.status.description or ""
    known = {name for name, _time, _attributes in span.events}
    for event in tuple(other.events):
        if event.name not in known:
            time = min(span.start + max(event.timestamp - other.start_time, 0), span.end or 2**63)
            span.events += ((event.name, time, dict(event.attributes or {})),)


@lru_cache(256)
def _encode_own(*keys_and_values: Any) -> str:
    n_keys = len(keys_and_values) // 2
    return ",".join(map(_encode_common_pair, keys_and_values[:n_keys], keys_and_values[n_keys:]))


def _encode_attributes(attributes: Mapping[str, Any]) -> str:
    try:
        return ",".join(map(_encode_common_pair, attributes, attributes.values()))
    except TypeError:  # a list
        return ",".join(map(_encode_pair, attributes, attributes.values()))


def _encode_pair(key: str, value: object) -> str:
    return f'{{"key":{quote(key)},"value":{_encode_value(key, value)}}}'


_encode_common_pair: Final = lru_cache(1024, typed=True)(_encode_pair)


def _encode_value(key: str, value: object) -> str:
    if isinstance(value, bool):
        return '{"boolValue":true}' if value else '{"boolValue":false}'
    if isinstance(value, int) and -(2**63) <= value < 2**63:
        return f'{{"intValue":"{value:d}"}}'
    if isinstance(value, float) and abs(value) <= sys.float_info.max:
        return f'{{"doubleValue":{float(value)!r}}}'
    if isinstance(value, (list, tuple)):
        values = ",".join(_encode_value(key, one) for one in value)
        return f'{{"arrayValue":{{"values":[{values}]}}}}'
    text = mask_attribute(key, (value if isinstance(value, str) else str(value))[: 2 * _TEXT_MAX])
    return f'{{"stringValue":{quote(text[:_TEXT_MAX])}}}'
