"""The text of the Collector's `debug` exporter, with `verbosity: detailed`, as OTLP/JSON.

Decides where one ResourceSpans of it ends, and where a value of several lines does: the text has
no escapes. Its predecessor, `logging`, is read too. Refuses to know the metrics and logs in it.

Source: opentelemetry-collector, exporter/debugexporter/internal/otlptext.
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

import msgspec

from spanproof.errors import TraceError
from spanproof.formats.json_values import Fields
from spanproof.formats.printed.streams import without
from spanproof.formats.timestamps import rfc3339_ns

FORMAT: Final = "collector-debug"

_BEGINS: Final = re.compile(rb"(ResourceSpans|ScopeSpans|Span) #\d++\s*+$")
_SECOND: Final = re.compile(
    rb"Resource (?:SchemaURL|attributes|labels):|ScopeSpans (?:#|SchemaURL:)|Trace ID {1,7}:"
)
_FOREIGN: Final = re.compile(
    r"(?:Resource[A-Z]\w{2,8}|Spans?) #\d++\s*+$|\t(?i:debug|info|warn|error)\t"
)
_PART: Final = re.compile(r"(ScopeSpans|InstrumentationLibrarySpans|Span|SpanEvent|SpanLink) #\d++")
_SCOPE: Final = re.compile(r"Instrumentation(?:Scope|Library)(?: (.*))?")
_ATTRIBUTES: Final = re.compile(
    r"(?:-> )?Attributes::?|(?:Resource|InstrumentationScope) (?:attributes|labels):"
)
_HEADING: Final = re.compile(r"Events:|Links:|Resource entity refs:|\w++ SchemaURL:.*")
_FIELD: Final = re.compile(r"(?:-> )?(\w++(?: \w++)?) *+:(?: (.*))?")
_TYPED: Final = re.compile(r": ([A-Za-z_]{3,7})\(")
_TIME: Final = re.compile(r"(\d{4}-\d\d-\d\d) ([\d:.]{8,18}) ([+-]\d\d)(\d\d)(?: \S+)?")
_FIELDS: Final = {
    "Trace ID": "traceId",
    "Parent ID": "parentSpanId",
    "ID": "spanId",
    "Name": "name",
    "Kind": "kind",
    "TraceState": "traceState",
    "Start time": "startTimeUnixNano",
    "End time": "endTimeUnixNano",
    "Timestamp": "timeUnixNano",
    "Status code": "code",
    "Status message": "message",
    **{f"Dropped{of}Count": f"dropped{of}Count" for of in ("Attributes", "Events", "Links")},
}
_MEMBERS: Final = {"int": "intValue", "double": "doubleValue", "bytes": "bytesValue"}
_DOUBLES: Final = {"+Inf": "Infinity", "-Inf": "-Infinity"}
_UNSPELT: Final = "json: unsupported value: "  # stands before NaN and the infinities
_DEPTH_MAX: Final = 20


class Block(NamedTuple):
    """One request; `end` is the line after it, `torn` those in which unfinished spans begin."""

    json: bytes
    end: int
    torn: list[int]


def begins(lines: list[bytes], at: int) -> bool:
    """Whether a ResourceSpans begins in that line, or a part of one that was cut out."""
    return bool(_BEGINS.search(lines[at]) and at + 1 < len(lines) and _SECOND.search(lines[at + 1]))


def block(lines: list[bytes], first: int) -> Block:
    """What `begins` there. Linear in the lines up to the next one."""
    bare = without(_SECOND.split(lines[first + 1], 1)[0])
    reader, end = _Reader(), first + 1
    reader.take(f"{_BEGINS.findall(lines[first])[0].decode()} #0", first)
    for at in range(first + 1, len(lines)):
        line = bare(lines[at]).decode(errors="replace")
        if _is_foreign(line, closed=reader.closed):
            break
        if reader.take(line, at):
            end = at + 1
    reader.end_value()
    torn = [at for at, span in reader.spans if "endTimeUnixNano" not in span]
    for scope in reader.resource["scopeSpans"]:
        scope["spans"] = [span for span in scope["spans"] if "endTimeUnixNano" in span]
    return Block(msgspec.json.encode({"resourceSpans": [reader.resource]}), end, torn)


def _is_foreign(line: str, *, closed: bool) -> bool:
    """Whether it is the logger's next line or, after a whole value, somebody's JSON."""
    said = line.strip()
    if said.startswith("-> ") or _PART.fullmatch(said):
        return False
    in_json = said.startswith("{") or ('{"' in said and not _FIELD.fullmatch(said))
    return bool(_FOREIGN.search(line)) or (closed and in_json)


class _Reader:
    """Takes lines; `resource` grows."""

    def __init__(self) -> None:
        self.resource: Fields = {"resource": {}, "scopeSpans": []}
        self.spans: list[tuple[int, Fields]] = []
        self._owner: Fields = self.resource["resource"]  # of the fields and attributes that come
        self._attributes: list[Fields] | None = None
        self._value: list[str] = []  # the lines of the attribute at hand

    @property
    def closed(self) -> bool:
        """Whether the text may end here."""
        return not self._value or self._value[-1].rstrip().endswith(")")

    def take(self, line: str, at: int) -> bool:
        """Whether the line is, or may be, the last of the text."""
        said = line.strip()
        if part := _PART.fullmatch(said):
            self._begin(part[1], at)
        elif _ATTRIBUTES.fullmatch(said):
            self.end_value()
            self._attributes = self._owner.setdefault("attributes", [])
        elif _HEADING.fullmatch(said):
            self.end_value()
            self._attributes = None
        elif self._attributes is not None and said.startswith("-> "):
            self.end_value()
            self._value = [line.lstrip()[3:]]
        elif self._value:
            self._value.append(line)
            return self.closed
        elif scope := _SCOPE.fullmatch(line.lstrip()):
            name, _, version = (scope[1] or "").rpartition(" ")
            self._owner |= {"name": name or version, "version": version if name else ""}
        elif (field := _FIELD.fullmatch(said)) and field[1] in _FIELDS:
            self._field(_FIELDS[field[1]], field[2] or "")
        else:
            return False
        return True

    def _begin(self, part: str, at: int) -> None:
        self.end_value()
        self._owner, self._attributes = {}, None
        scopes = self.resource["scopeSpans"]
        if part.endswith("Spans") or not scopes:
            scopes.append({"scope": self._owner if part.endswith("Spans") else {}, "spans": []})
        if part == "Span":
            scopes[-1]["spans"].append(self._owner)
            self.spans.append((at, self._owner))
        elif part in {"SpanEvent", "SpanLink"} and self.spans:
            self.spans[-1][1].setdefault(f"{part[4:].lower()}s", []).append(self._owner)

    def _field(self, name: str, said: str) -> None:
        owner = self._owner.setdefault("status", {}) if name in {"code", "message"} else self._owner
        if name.endswith("UnixNano"):
            owner.setdefault(name, _time(said))
        elif said:
            owner.setdefault(name, said.upper() if name in {"kind", "code"} else said)

    def end_value(self) -> None:
        """The attribute at hand reaches to the last bracket that ends a line."""
        lines, self._value = self._value, []
        if not lines or self._attributes is None:
            return
        if typed := _TYPED.search(lines[0]):
            ends = (i for i in reversed(range(len(lines))) if lines[i].rstrip().endswith(")"))
            text = "\n".join(lines[: next(ends, 0) + 1]).rstrip().removesuffix(")")
            key, value = text[: typed.start()], _typed(typed[1].lower(), text[typed.end() :])
        else:
            key, _, text = lines[0].partition(": ")
            value = {"stringValue": text}
        self._attributes.append({"key": key, "value": value})


def _time(said: str) -> int | str:
    """Nanoseconds of a time as Go prints it; what is none stays, for OTLP's reader to refuse."""
    if found := _TIME.fullmatch(said):
        try:
            return rfc3339_ns("{}T{}{}:{}".format(*found.groups()), "")
        except TraceError:
            pass
    return said


def _typed(kind: str, text: str) -> Fields:
    if kind == "double":
        text = text.removeprefix(_UNSPELT)
        text = _DOUBLES.get(text, text)
    if kind in _MEMBERS:
        return {_MEMBERS[kind]: text}
    if kind in {"slice", "map", "array"}:
        try:
            return _any_value(msgspec.json.decode(text), 0)
        except (msgspec.DecodeError, RecursionError):
            pass
    if kind == "bool":
        return {"boolValue": text == "true"}
    return {} if kind == "empty" else {"stringValue": text}


def _any_value(value: Any, depth: int) -> Fields:
    match value:
        case list() if depth < _DEPTH_MAX:
            return {"arrayValue": {"values": [_any_value(item, depth + 1) for item in value]}}
        case dict() if depth < _DEPTH_MAX:
            pairs = [{"key": key, "value": _any_value(v, depth + 1)} for key, v in value.items()]
            return {"kvlistValue": {"values": pairs}}
        case bool():
            return {"boolValue": value}
        case int() | float():
            return {
                "intValue" if type(value) is int and abs(value) < 2**63 else "doubleValue": value
            }
    return {"stringValue": value} if isinstance(value, str) else {}
