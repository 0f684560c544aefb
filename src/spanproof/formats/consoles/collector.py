"""The text of the Collector's `debug` exporter, with `verbosity: detailed`, as OTLP/JSON.

Decides where one ResourceSpans of it ends, and where a text of several lines does. The exporter
escapes nothing, so a line that is none of its own waits: it belongs to the name, message or value
before it if the request goes on, and to the log if not. Its predecessor, `logging`, is read too.
Refuses to know the metrics and logs in it.

Source: opentelemetry-collector, exporter/debugexporter/internal/otlptext.
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

import msgspec

from spanproof.errors import TraceError
from spanproof.formats.answers import quoted
from spanproof.formats.json_values import Fields
from spanproof.formats.printed.streams import without
from spanproof.formats.timestamps import dated_ns

FORMAT: Final = "collector-debug"

_BEGINS: Final = re.compile(rb"(ResourceSpans|ScopeSpans|Span) #(\d{1,9})\s*+$")
_SECOND: Final = re.compile(
    rb"Resource (?:SchemaURL|attributes|labels):|ScopeSpans (?:#|SchemaURL:)|Trace ID {1,7}:"
)
_NEXT: Final = re.compile(r"(?:Resource[A-Z]\w{2,8}|Spans?) #\d++\s*+$")
_TRAILER: Final = re.compile(r'\s*+\{".*"(?:otelcol\.(?:signal|component\.id)"|kind": ?"exporter")')
_LOGGED: Final = re.compile(r'\t(?i:debug|info|warn|error)\t|\{"|^\s*+\{')
_PART: Final = re.compile(
    r"(ScopeSpans|InstrumentationLibrarySpans|Span|SpanEvent|SpanLink) #(\d{1,9})"
)
_SCOPE: Final = re.compile(r"Instrumentation(?:Scope|Library)(?: (.*))?")
_ATTRIBUTES: Final = re.compile(
    r"(?:-> )?Attributes::?|(?:Resource|InstrumentationScope) (?:attributes|labels):"
)
_ENTITIES: Final = "Resource entity refs:"
_HEADING: Final = re.compile(rf"Events:|Links:|{_ENTITIES}|\w++ SchemaURL:.*")
_FIELD: Final = re.compile(r"(?:-> )?(\w++(?: \w++)?) *+:(?: (.*))?")
_ALIGNED: Final = re.compile(r" {4}(?:\w[\w ]{14}|Dropped\w++):| {5}-> ")
_TYPED: Final = re.compile(r": ([A-Za-z_]{3,7})\(")
_TIME: Final = re.compile(r"(\S+ [\d:.]{8,18} [+-]\d{4})(?: \S+)?")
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
_REQUIRED: Final = {
    "End time": "end time",
    "Start time": "start time",
    "ID": "id",
    "Trace ID": "trace id",
    "Parent ID": "line for its parent",
}
_ID_LENGTHS: Final = {"traceId": 32, "spanId": 16, "parentSpanId": 16}
_MEMBERS: Final = {"int": "intValue", "double": "doubleValue", "bytes": "bytesValue"}
_DOUBLES: Final = {"+Inf": "Infinity", "-Inf": "-Infinity"}
_UNSPELT: Final = "json: unsupported value: "  # stands before NaN and the infinities
_DEPTH_MAX: Final = 20

Fault = tuple[int, str]
"""A line, and what is wrong there."""


class Block(NamedTuple):
    """One request; `end` is the line after it. It lacks `torn` spans and `unread` lines."""

    json: bytes
    end: int
    torn: list[Fault]
    unread: list[Fault]
    n_other_lines: int
    n_without_resource: int


def begins(lines: list[bytes], at: int) -> bool:
    """Whether a ResourceSpans begins in that line, or a part of one that was cut out."""
    return bool(_BEGINS.search(lines[at]) and at + 1 < len(lines) and _SECOND.search(lines[at + 1]))


def block(lines: list[bytes], first: int, message_end: int | None) -> Block:
    """What `begins` there. Linear in the lines up to the next one.

    A log with `encoding: json` shows where each of its messages ends, and no request goes beyond.
    """
    bare = without(_SECOND.split(lines[first + 1], 1)[0])
    reader, (part, number) = _Reader(first), _BEGINS.findall(lines[first])[0]
    if part != b"ResourceSpans":
        reader.begin(part.decode(), int(number), first)
    own = range(first + 1, message_end or len(lines))
    took_all = all(reader.take(bare(lines[at]).decode(errors="replace"), at) for at in own)
    reader.finish(is_marked=took_all and message_end is not None)
    torn = []
    for at, span, labels in reader.spans:
        if missing := next((label for label in _REQUIRED if label not in labels), ""):
            torn.append((at, f"a span is cut off: it has no {_REQUIRED[missing]}"))
            span.clear()
    for scope in reader.resource["scopeSpans"]:
        scope["spans"] = list(filter(None, scope["spans"]))
    json = msgspec.json.encode({"resourceSpans": [reader.resource]})
    n_orphans = 0 if part == b"ResourceSpans" else len(reader.spans) - len(torn)
    return Block(json, reader.end, torn, reader.unread, reader.n_other_lines, n_orphans)


class _Reader:
    """Takes lines; `resource` grows."""

    def __init__(self, first: int) -> None:
        self.resource: Fields = {"resource": {}, "scopeSpans": []}
        self.spans: list[tuple[int, Fields, set[str]]] = []
        self.unread: list[Fault] = []
        self.end, self.n_other_lines = first + 1, 0
        self._owner: Fields = self.resource["resource"]  # of the fields and attributes that come
        self._labels: set[str] = set()  # of its fields so far
        self._attributes: list[Fields] | None = None
        self._value = ""  # the first line of the attribute at hand
        self._text: tuple[Fields, str] | None = None  # the name or message at hand
        self._waiting: list[str] = []  # the lines from `end` on
        self._next: dict[str, int] = {}  # the number that is due, by part
        self._in_entities = False

    def take(self, line: str, at: int) -> bool:
        """Whether the request may go on."""
        text = line.strip()
        if part := _PART.fullmatch(text):
            is_due = self._next.get(part[1], 0) == int(part[2])
            if not is_due and any(map(_LOGGED.search, self._waiting)):
                return False
            self._settle()
            if not is_due:
                self.unread.append((at, f"{text} is not the next in its list: one is missing"))
            self.begin(part[1], int(part[2]), at)
        elif _TRAILER.match(line):
            self._settle()
            return False
        elif _NEXT.search(line) and not text.startswith("-> "):
            if self._is_same_message(text):
                self._settle()
            return False
        elif not self._take_own(line, text, at):
            self._waiting.append(line)
            return True
        self.end = at + 1
        return True

    def _is_same_message(self, heading: str) -> bool:
        """Whether the heading follows the waiting lines within one message of the log.

        With `use_internal_logger: false`, only a summary stands before a message's first heading.
        """
        follows_summary = heading == "ResourceSpans #0" and any(map(_LOGGED.search, self._waiting))
        return heading.startswith("ResourceSpans") and not follows_summary

    def _take_own(self, line: str, text: str, at: int) -> bool:
        """Whether the line is a heading, an attribute or a field."""
        is_open = self._is_open()
        if not is_open and (_ATTRIBUTES.fullmatch(text) or _HEADING.fullmatch(text)):
            self._settle()
            self._in_entities = text == _ENTITIES
            listed = _ATTRIBUTES.fullmatch(text)
            self._attributes = self._owner.setdefault("attributes", []) if listed else None
        elif self._attributes is not None and text.startswith("-> "):
            if self._value and not (_TYPED.search(line) if is_open else ": " in line):
                return False
            self._settle()
            self._value = line.lstrip()[3:]
        elif self._value:
            return False
        elif not self._text and (scope := _SCOPE.fullmatch(line.lstrip())):
            self._settle()
            name, _, version = (scope[1] or "").rpartition(" ")
            self._owner |= {"name": name or version, "version": version if name else ""}
        elif not self._in_entities:
            return self._take_field(line, at)
        return True

    def _take_field(self, line: str, at: int) -> bool:
        field = _FIELD.fullmatch(line.strip())
        if not (field and field[1] in _FIELDS and field[1] not in self._labels):
            if not _ALIGNED.match(line):
                return False
            self._settle()
            if not field or field[1] != "Flags":
                self._refuse(line, at)
            return True
        self._settle()
        self._labels.add(field[1])
        name, text = _FIELDS[field[1]], field[2] or ""
        owner = self._owner.setdefault("status", {}) if name in {"code", "message"} else self._owner
        if len(text) not in (0, _ID_LENGTHS.get(name, len(text))) or (
            name.endswith("UnixNano") and text.isdigit()
        ):
            self.unread.append((at, f"a field is cut off: {quoted(line.encode())}"))
        if name.endswith("UnixNano"):
            owner[name] = _time(text)
        elif text:
            owner[name] = text.upper() if name in {"kind", "code"} else text
        if name in {"name", "message"}:
            self._text = owner, name
        return True

    def _is_open(self) -> bool:
        """Whether the attribute at hand still lacks its closing bracket."""
        last = next(filter(str.strip, reversed(self._waiting[-8:])), self._value)
        return bool(_TYPED.search(self._value)) and not last.rstrip().endswith(")")

    def begin(self, part: str, number: int, at: int) -> None:
        """Begin a scope, a span, an event or a link."""
        self._owner, self._labels, self._attributes, self._in_entities = {}, set(), None, False
        scopes = self.resource["scopeSpans"]
        if part.endswith("Spans") or not scopes:
            scopes.append({"scope": self._owner if part.endswith("Spans") else {}, "spans": []})
            self._next["Span"] = 0
        if part == "Span":
            scopes[-1]["spans"].append(self._owner)
            self.spans.append((at, self._owner, self._labels))
            self._next |= {"SpanEvent": 0, "SpanLink": 0}
        elif part in {"SpanEvent", "SpanLink"} and self.spans:
            self.spans[-1][1].setdefault(f"{part[4:].lower()}s", []).append(self._owner)
        self._next[part] = number + 1

    def finish(self, *, is_marked: bool) -> None:
        """Without a mark of its end, the request keeps no waiting lines but the rest of a value."""
        if not is_marked:
            del self._waiting[self._count_value_lines() :]
        self._settle()

    def _count_value_lines(self) -> int:
        """How many of the waiting lines belong to the attribute at hand."""
        n_own, is_closed = 0, self._value.rstrip().endswith(")")
        for n, line in enumerate(self._waiting if self._value else (), 1):
            if is_closed and _LOGGED.search(line):
                break
            is_closed = line.rstrip().endswith(")")
            n_own = n if is_closed else n_own
        return n_own

    def _settle(self) -> None:
        """Give the waiting lines to the text before them; the request goes on after them."""
        lines, self._waiting = self._waiting, []
        n_own = 0
        if self._value:
            n_own = self._end_value(lines)
        elif self._text and lines:
            owner, name = self._text
            owner[name], n_own = "\n".join([owner.get(name, ""), *lines]).rstrip(), len(lines)
        self._value, self._text = "", None
        for at, line in enumerate(lines[n_own:], self.end + n_own):
            if _LOGGED.search(line):
                self.n_other_lines += 1
            elif line.strip():
                self._refuse(line, at)
        self.end += len(lines)

    def _refuse(self, line: str, at: int) -> None:
        self.unread.append(
            (at, f"a line among the spans is not understood: {quoted(line.encode())}")
        )

    def _end_value(self, more: list[str]) -> int:
        """The attribute at hand reaches to the last bracket that ends a line; how many it takes."""
        assert self._attributes is not None
        lines, last = [self._value, *more], 0
        if typed := _TYPED.search(self._value):
            ends = (i for i in reversed(range(len(lines))) if lines[i].rstrip().endswith(")"))
            if (last := next(ends, -1)) < 0:
                self.unread.append((self.end - 1, "an attribute is cut off"))
                return 0
            text = "\n".join(lines[: last + 1]).rstrip().removesuffix(")")
            key, value = text[: typed.start()], _typed(typed[1].lower(), text[typed.end() :])
        else:
            key, colon, text = self._value.partition(": ")
            value = {"stringValue": text}
            if not colon:
                self._refuse(self._value, self.end - 1)
        self._attributes.append({"key": key, "value": value})
        return last


def _time(text: str) -> int | str:
    """Nanoseconds of a time as Go prints it; what is none stays, for OTLP's reader to refuse."""
    if found := _TIME.fullmatch(text):
        try:
            return dated_ns(found[1], "")
        except TraceError:
            pass
    return text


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
        case list() | dict():  # OTLP's reader refuses much deeper values, so the rest stays JSON
            return {"stringValue": msgspec.json.encode(value).decode()}
        case bool():
            return {"boolValue": value}
        case int() | float():
            return {
                "intValue" if type(value) is int and abs(value) < 2**63 else "doubleValue": value
            }
    return {"stringValue": value} if isinstance(value, str) else {}
