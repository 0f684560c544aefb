"""What the console exporter of the .NET SDK prints of activities, as OTLP/JSON.

Decides where an activity ends, and where a value of several lines does: the text has no escapes
and no types, so attributes are texts. An event's time is printed to the second and in the
machine's culture: it becomes the reading of that text that is nearest to its span.

Source: opentelemetry-dotnet, ConsoleActivityExporter.cs: with `Activity.Id`, with
`Activity.ActivitySourceName`, and with an "Instrumentation scope".
"""

from __future__ import annotations

import re
from itertools import islice, product
from typing import Final, NamedTuple

import msgspec

from spanproof.errors import TraceError
from spanproof.formats.answers import quoted
from spanproof.formats.foreign import SPAN_ID_BYTES, kind_of, status_of
from spanproof.formats.json_values import Fields, wrong
from spanproof.formats.printed.streams import without
from spanproof.formats.timestamps import rfc3339_ns
from spanproof.formats.unknown_keys import meant_by

FORMAT: Final = "dotnet-console"

_BEGINS: Final = re.compile(rb"Activity\.(?:Trace)?Id: ++\S++\s*+$")
_FIELD: Final = re.compile(r"Activity\.(\w++) ?:\s*+(.*)")
_STATUS: Final = re.compile(r"(StatusCode|StatusDescription|Error) ?: ?(.*)")
_RESOURCE: Final = "Resource associated with Activity:"
_SECTIONS: Final = {
    "Activity.Tags:": "tags",
    "Activity.TagObjects:": "tags",
    "Activity.Baggage:": "baggage",
    "Activity.Events:": "events",
    "Activity.Links:": "links",
    "Instrumentation scope (ActivitySource):": "scope",
    _RESOURCE: "resource",
}
_ONCE: Final = ("SpanId", "StartTime", "Duration")
_NAMES: Final = (
    *_ONCE, "Id", "TraceId", "ParentId", "ParentSpanId", "TraceFlags", "TraceState", "Kind",
    "DisplayName", "ActivitySourceName", "ActivitySourceVersion", "StatusCode", "StatusDescription",
)  # fmt: skip
_BEFORE_PARENT: Final = frozenset({"Id", "TraceId", "SpanId", "TraceFlags", "TraceState"})
_LABELS: Final = (*(f"Activity.{name}" for name in _NAMES), *(text[:-1] for text in _SECTIONS))
_LABEL_MAX: Final = 48
_PAIR: Final = re.compile(r"(\S.{0,255}?):(?: (.*))?")
_EVENT: Final = re.compile(r"(.*)\[([^\[\]]{8,60} [+-]\d\d:\d\d)\]")
_LINK: Final = re.compile(r"([0-9a-f]{32}) ([0-9a-f]{16})")
_LOGGED: Final = re.compile(r"(?:trce|dbug|info|warn|fail|crit): \S+\[\d+\]")
_OTHER_EXPORT: Final = re.compile(r"LogRecord\.\w++:|Metric Name: |Export \S")
_LOGGED_INDENT: Final = " " * 6
_W3C: Final = re.compile(r"[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}")
_START: Final = re.compile(r"(.{10}T\d\d)[:.](\d\d)[:.](.*)")  # the culture chooses ":" or "."
_DURATION: Final = re.compile(r"(-?)(?:(\d{1,5})\.)?(\d\d):(\d\d):(\d\d)(?:\.(\d{1,9}))?", re.ASCII)


class Activity(NamedTuple):
    """One request; `end` is the line after it, `fault` why there is no request."""

    json: bytes
    end: int
    fault: str
    n_other_lines: int
    n_events: int
    unread: list[str]  # why lines of it were not read


def begins(line: bytes) -> bool:
    """Whether an activity begins in that line."""
    return b"Activity." in line and _BEGINS.search(line) is not None


def activity(lines: list[bytes], first: int) -> Activity:
    """What `begins` there. Linear in the lines up to the next one; the last looks back once."""
    bare = without(prefix := _BEGINS.split(lines[first])[0])
    indent = prefix if prefix.isspace() else b""
    reader, end = _Reader(), first + 1
    reader.take(lines[first][len(prefix) :].decode(errors="replace"))
    at = first
    for at in range(first + 1, len(lines)):
        if begins(lines[at]) or reader.ended:
            break
        if reader.take(bare(lines[at].removeprefix(indent)).decode(errors="replace")):
            end = at + 1
    try:
        if at == len(lines) - 1 and not reader.resource:
            _refuse_last(lines, first)
        json, fault = msgspec.json.encode(reader.request()), ""
    except TraceError as error:
        json, fault = b"", error.found
    return Activity(json, end, fault, reader.n_other_lines, len(reader.events), reader.unread)


def _refuse_last(lines: list[bytes], first: int) -> None:
    if any(_RESOURCE.encode() in line for line in islice(lines, first)):
        raise TraceError("an activity is cut off: it has no resource")


class _Reader:
    """Takes the lines of one activity."""

    def __init__(self) -> None:
        self.fields: dict[str, str] = {}
        self.tags: list[list[str]] = []  # each the key, and the lines of its value
        self.resource: list[list[str]] = []
        self.scope: list[list[str]] = []
        self.scope_tags: list[list[str]] = []
        self.events: list[tuple[str, str, list[list[str]]]] = []
        self.links: list[tuple[str, str, list[list[str]]]] = []
        self.ended, self.n_other_lines = False, 0
        self.unread: list[str] = []
        self._section = ""
        self._pairs: list[list[str]] | None = None  # those that the next attribute joins
        self._indent: int | None = None  # of these attributes
        self._value: list[str] | None = None  # what further lines would continue
        self._waiting: list[str] = []  # lines that are ours only if the activity goes on
        self._n_foreign, self._in_log = 0, False

    def take(self, line: str) -> bool:
        """Whether the line is certainly the activity's."""
        self._in_log = bool(_LOGGED.search(line)) or (
            self._in_log and line.startswith(_LOGGED_INDENT) and not line[6:7].isspace()
        )
        if self._in_log:
            self._n_foreign += 1
            return False
        value = self._value
        may_be_parent = self.fields.keys() <= _BEFORE_PARENT
        if _OTHER_EXPORT.match(line):
            self._section, self._pairs, self._value = "", None, None
        elif self._heading(line) or self._item(line.strip()) or self._attribute(line):
            if value is not None:
                value += self._waiting
            else:
                self._n_foreign += sum(1 for other in self._waiting if other.strip())
            for other in self._waiting:
                self._refuse_damaged(other.strip())
            is_root = self.fields.keys().isdisjoint(("ParentSpanId", "ParentId"))
            if may_be_parent and is_root and (last := "".join(self._waiting).strip()):
                self.unread.append(f"{quoted(last.encode())} is in the place of the parent's id")
            self.n_other_lines += self._n_foreign
            self._waiting, self._n_foreign = [], 0
            return True
        self.ended = self._section == "resource"
        self._waiting.append(line)
        return False

    def _heading(self, line: str) -> bool:
        text = line.strip()
        if section := _SECTIONS.get(text):
            pairs = {"tags": self.tags, "resource": self.resource, "scope": self.scope}
            self._section = section
            self._collect(pairs.get(section, [] if section == "baggage" else None))
        elif self._section == "scope" and text == "Tags:":
            self._collect(self.scope_tags)
        elif field := _FIELD.fullmatch(text) or self._status(line):
            name = "StatusDescription" if field[1] == "Error" else field[1]
            if name in _ONCE and name in self.fields:
                self.unread.append(
                    f"Activity.{name} appears twice: the next activity's first line is missing"
                )
            elif name == "ParentSpanId" and len(field[2]) < 2 * SPAN_ID_BYTES:
                self.unread.append("Activity.ParentSpanId is cut off")
            elif name not in _NAMES:
                self.unread.append(f"a field of an activity is unknown: {quoted(text.encode())}")
            self.fields.setdefault(name, field[2])
            self._section = ""
            self._collect(None)
        else:
            return False
        return True

    def _refuse_damaged(self, text: str) -> None:
        """Note a line that is no field and no heading, but nearly one, or the beginning of one."""
        label = text.partition(":")[0][:_LABEL_MAX]
        is_cut = text and ":" not in text and any(own.startswith(text) for own in _LABELS)
        if is_cut or label.startswith("Activity.") or (label and meant_by(label, _LABELS)):
            self.unread.append(f"a line of an activity is damaged: {quoted(text.encode())}")

    def _status(self, line: str) -> re.Match[str] | None:
        """The status has no `Activity.` before it, and may be indented as if it were a tag."""
        found = _STATUS.fullmatch(line.strip()) if self._section in {"", "tags"} else None
        if found and found[1] == "StatusCode":
            return found if found[2].isalpha() and status_of(found[2]) is not None else None
        return found if "StatusCode" in self.fields else None

    def _collect(self, pairs: list[list[str]] | None) -> None:
        self._pairs, self._indent, self._value = pairs, None, None

    def _item(self, text: str) -> bool:
        """Whether an event or a link begins."""
        shape, items = (_EVENT, self.events) if self._section == "events" else (_LINK, self.links)
        if self._section not in {"events", "links"} or not (found := shape.fullmatch(text)):
            return False
        items.append((found[1].strip(), found[2], []))
        self._collect(items[-1][2])
        return True

    def _attribute(self, line: str) -> bool:
        indent = len(line) - len(text := line.lstrip())
        pair = _PAIR.fullmatch(text)
        if self._pairs is None or pair is None or self._indent not in {None, indent}:
            return False
        self._indent, self._value = indent, [pair[1], pair[2] or ""]
        self._pairs.append(self._value)
        return True

    def request(self) -> Fields:
        """Raises TraceError where a field is missing or wrong."""
        fields = self.fields
        if own := _W3C.fullmatch(fields.get("Id", "")):
            fields |= {"TraceId": own[1], "SpanId": own[2]}
        if parent := _W3C.fullmatch(fields.get("ParentId", "")):
            fields.setdefault("ParentSpanId", parent[2])
        for name in ("TraceId", "SpanId", "StartTime", "Duration"):
            if not fields.get(name):
                raise TraceError(f"an activity is cut off: it has no Activity.{name}")
        start = rfc3339_ns(_START.sub(r"\1:\2:\3", fields["StartTime"], 1), "")
        end = start + _duration_ns(fields["Duration"])
        if (kind := kind_of(fields.get("Kind", ""))) is None:
            raise wrong(fields["Kind"], "a span's kind", "")
        span = {
            "traceId": fields["TraceId"],
            "spanId": fields["SpanId"],
            "parentSpanId": fields.get("ParentSpanId", ""),
            "traceState": fields.get("TraceState", ""),
            "name": fields.get("DisplayName", ""),
            "kind": kind,
            "startTimeUnixNano": start,
            "endTimeUnixNano": end,
            "attributes": _attributes(self.tags),
            "status": {
                "code": status_of(fields.get("StatusCode", "")) or 0,
                "message": fields.get("StatusDescription", ""),
            },
            "events": [
                {"name": name, "timeUnixNano": _near(at, start, end), "attributes": _attributes(of)}
                for name, at, of in self.events
            ],
            "links": [
                {"traceId": trace_id, "spanId": span_id, "attributes": _attributes(of)}
                for trace_id, span_id, of in self.links
            ],
        }
        scope = {pair[0].lower(): pair[1] for pair in self.scope}
        source = {
            "name": scope.get("name", fields.get("ActivitySourceName", "")),
            "version": scope.get("version", fields.get("ActivitySourceVersion", "")),
            "attributes": _attributes(self.scope_tags),
        }
        scopes = [{"scope": source, "spans": [span], "schemaUrl": scope.get("schema url", "")}]
        url = "".join(pair[1] for pair in self.resource if pair[0] == "Schema URL")
        resource = {"attributes": _attributes([p for p in self.resource if p[0] != "Schema URL"])}
        return {"resourceSpans": [{"resource": resource, "scopeSpans": scopes, "schemaUrl": url}]}


def _attributes(pairs: list[list[str]]) -> list[Fields]:
    return [{"key": key, "value": {"stringValue": "\n".join(lines)}} for key, *lines in pairs]


def _duration_ns(text: str) -> int:
    if not (found := _DURATION.fullmatch(text)):
        raise wrong(text, "a duration (00:00:01.5000000)", "")
    sign, days, hours, minutes, seconds, fraction = found.groups("0")
    whole = ((int(days) * 24 + int(hours)) * 60 + int(minutes)) * 60 + int(seconds)
    return int(f"{sign}{whole}{fraction:0<9}")


def _near(text: str, start: int, end: int) -> int:
    """The time of an event; the span's start if it is in that second, or if no reading fits."""
    numbers = [int(digits) for digits in re.findall(r"[0-9]+", text[:-6])]
    if len(numbers) != 6:
        return start
    a, b, c, hour, minute, second = numbers
    hours = {hour % 12, hour % 12 + 12} if any(map(str.isalpha, text)) else {hour}
    readings = []
    for (year, month, day), h in product([(a, b, c), (c, a, b), (c, b, a)], sorted(hours)):
        spelt = f"{year:04}-{month:02}-{day:02}T{h:02}:{minute:02}:{second:02}{text[-6:]}"
        try:
            readings.append(rfc3339_ns(spelt, ""))
        except TraceError:
            continue
    at = min(readings, key=lambda at: max(start - at, at - end), default=start)
    far = max(start - at, at - end) > 86_400 * 10**9  # another calendar
    return start if far or 0 <= start - at < 10**9 else at
