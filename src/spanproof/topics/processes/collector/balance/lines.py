"""One line of a Collector's log, as text or JSON and behind any prefix: its kind and its fields."""

from __future__ import annotations

import math
import re
from contextlib import suppress
from datetime import UTC, datetime
from typing import Final, NamedTuple

import msgspec

from spanproof.formats.collector_files import LAST_WORDS
from spanproof.guards.text import ERRORS
from spanproof.topics.processes.collector.balance.messages import (
    BEGINNINGS,
    LineKind,
    classify_other,
)
from spanproof.topics.processes.collector.balance.telemetry import Subject

_KNOWN: Final = "|".join(map(re.escape, BEGINNINGS))
CANDIDATE: Final = re.compile(  # a known message, Go's or the Collector's last words, or a level
    rf"(?:{_KNOWN}|panic: |fatal error: |dropped_items|Error: |finished with error: "
    r'|(?:error|warn|fatal|ERROR|WARN)(?=[\t"\\# ]))[^\n]*+'.encode()
)
_MESSAGE: Final = re.compile(_KNOWN)
_LEVELS: Final = "(?i:(debug|info|warn|error|fatal))"
_TEXT: Final = re.compile(  # the time, the level, the caller if it is logged, and the message
    r"(\d{4}-\d\d-\d\dT[\d:.]++(?:Z|[+-][\d:]++)?|(?<![\d.])\d[\d.]++e\+09)\s++"
    rf"{_LEVELS}\s++(?:\S++(?<=\d)\s++)?"
)
_PASTED: Final = re.compile(  # the same after any time or none; the level may be missing too
    rf"(?:(?:[^\t]{{0,80}}?\s)??{_LEVELS}\s++)?(?:[^\t]{{0,200}}?\.go:\d++\s++)?\s*+"
)
_LAST_WORDS: Final = re.compile(rf'(?:[^"{{(]{{0,300}}? )??({LAST_WORDS})')
_CONTINUED: Final = re.compile(r"(?:error\(s\)|error\(s\) decoding|errors):$")  # mapstructure's
_PREFIX: Final = re.compile(r"[^{]*?(?=\d{4}[-/]\d\d[-/]\d\d[T ]|\{|panic: |fatal error: |Error: )")
_OF_COMPONENT: Final = re.compile(r'otelcol\.component\.id|"kind\\?": ?\\?"(?:exp|rec|proc)')
_ERROR_LEVEL: Final = re.compile(r'\terror\t|\\terror\\t|"level\\?": ?\\?"error')
_COMMON: Final = ("start", "printed")  # any program may write their words
_ROLES: Final = ("receiver", "processor", "exporter", "connector", "extension")
_CLOCK: Final = re.compile(r"\d\d:\d\d:\d\d")
_PANIC: Final = re.compile(r'(?:[^"{(]{0,300}[\]|:ZF] )?(?:panic|fatal error): ')
_WRAPPED: Final = re.compile(rb'\{ ?"log":|\{.*"MESSAGE" ?:')
_ESCAPED_TAB: Final = f"#{9:03o}"  # rsyslog writes a control character as its octal code


class _Resource(msgspec.Struct, gc=False):
    instance: str = msgspec.field(name="service.instance.id", default="")
    version: str = msgspec.field(name="service.version", default="")


class Fields(msgspec.Struct, gc=False):
    """`kind`, `name` and `data_type` are the names before v0.120.0."""

    level: str = ""
    ts: str | float = ""
    msg: str = ""
    resource: _Resource = msgspec.field(default_factory=_Resource)
    role: str = msgspec.field(name="otelcol.component.kind", default="")
    component: str = msgspec.field(name="otelcol.component.id", default="")
    signal: str = msgspec.field(name="otelcol.signal", default="")
    kind: str = ""
    name: str = ""
    data_type: str = ""
    pipeline: str = ""
    version: str = msgspec.field(name="Version", default="")
    n_processors: int = msgspec.field(name="NumCPU", default=0)
    error: str = ""
    message: str = ""
    status: object = ""  # other messages give this key other types
    dropped_items: int = 0
    rejected_items: int = 0
    dropped_spans: int = 0
    dropped_data_points: int = 0
    dropped_log_records: int = 0
    dropped_profiles: int = 0
    dropped_samples: int = 0
    n_unrestored: int = msgspec.field(name="errorCount", default=1)
    n_stored: int = msgspec.field(name="itemsSize", default=0)

    @property
    def is_ours(self) -> bool:
        return bool(self.role or self.kind.lower() in _ROLES or self.resource.instance)

    @property
    def subject(self) -> Subject:
        signal = self.signal or self.data_type or self.pipeline.partition("/")[0]
        return Subject(
            (self.role or self.kind).lower(), self.component or self.name, signal.lower()
        )

    @property
    def n_items(self) -> int:
        of_signals = self.dropped_spans + self.dropped_data_points + self.dropped_log_records
        of_profiles = self.dropped_profiles + self.dropped_samples
        return self.dropped_items + self.rejected_items + self.n_stored + of_signals + of_profiles


class _Wrapped(msgspec.Struct):
    """A line of Docker's json-file driver, or of journalctl -o json."""

    log: str = ""
    message: str = msgspec.field(name="MESSAGE", default="")


_decode: Final = msgspec.json.Decoder(Fields).decode


class DamagedLineError(Exception):
    """A line may be a message about data, but is cut off or in another form."""


class Line(NamedTuple):
    kind: LineKind
    stream: str
    time: float  # NaN if it is not known
    fields: Fields


def unwrap(raw: bytes) -> str:
    if _WRAPPED.match(raw):
        with suppress(msgspec.DecodeError, UnicodeError, RecursionError):
            wrapped = msgspec.json.decode(raw, type=_Wrapped)
            return wrapped.log or wrapped.message
    return raw.decode(errors=ERRORS).replace(_ESCAPED_TAB, "\t")


def find_stream(text: str) -> str:
    """The prefix that names a container, as those of kubectl and Compose do; a time names none."""
    prefix = found[0] if (found := _PREFIX.match(text)) else ""
    return "" if _CLOCK.search(prefix) or prefix.strip(" :0123456789") == "" else prefix.strip()


def is_panic(text: str) -> bool:
    return bool(_PANIC.match(text))


def find_last_words(text: str) -> tuple[int, str] | None:
    """The length of the line's own prefix, and the error with which a Collector gave up."""
    if "rror: " not in text or not (found := _LAST_WORDS.match(text)):
        return None
    return found.start(1), text[found.end() :].strip()


def goes_on(last_words: str) -> bool:
    """Whether the next line of the log has the cause."""
    return bool(_CONTINUED.search(last_words))


def read_line(text: str) -> Line | None:
    """None for a line that says nothing about data. Raises DamagedLineError."""
    begin = text.find('{"')
    head, written = (text[:begin], text[begin:]) if begin >= 0 else (text, "{}")
    try:
        fields = _decode(written)
    except (msgspec.DecodeError, RecursionError):
        fields, head = Fields(), ""
    stream = _read_head(head, fields, find_stream(text))
    if kind := _classify(fields):
        return Line(kind, stream, _parse_time(fields.ts), fields)
    if _is_damaged(text, fields):
        raise DamagedLineError
    return None


def _read_head(head: str, fields: Fields, stream: str) -> str:
    """Adds what stands before the JSON to the fields, and returns the stream."""
    if found := _TEXT.search(head):
        fields.ts, fields.level, fields.msg = found[1], found[2], head[found.end() :]
    elif fields.is_ours and not fields.msg and (found := _PASTED.match(head)):
        known = _MESSAGE.search(head)  # a log viewer shows time and level in columns of their own
        is_telling = known and (fields.version or BEGINNINGS[known[0]] not in _COMMON)
        fields.msg = head[known.start() if known and is_telling else found.end() :]
        fields.level = found[1] or ("error" if fields.error else "warn")
        return ""
    return stream


def _is_damaged(text: str, fields: Fields) -> bool:
    """Whether a line that was not understood is a message about data, and not a quotation."""
    if fields.is_ours and fields.n_items and not fields.msg:
        return True
    own = text.partition("Str(")[0]  # as the debug exporter prints a record's body
    if any(BEGINNINGS[known] not in _COMMON for known in _MESSAGE.findall(own)):
        return True
    return bool(_OF_COMPONENT.search(own) and _ERROR_LEVEL.search(own))


def _classify(fields: Fields) -> LineKind | None:
    if not (known := _MESSAGE.match(fields.msg)):
        is_said = fields.is_ours and fields.msg
        return classify_other(fields.level.lower(), fields.msg, fields.subject) if is_said else None
    kind = BEGINNINGS[known[0]]
    if kind == "start":
        return kind if fields.version and (fields.n_processors or fields.is_ours) else None
    return kind if fields.is_ours or kind in ("reloading", "stopping", "stopped") else None


def _parse_time(written: str | float) -> float:
    if not isinstance(written, str):
        return written
    try:
        if written.endswith("e+09"):
            return float(written)
        moment = datetime.fromisoformat(written)
    except ValueError:
        return math.nan
    return (moment if moment.tzinfo else moment.replace(tzinfo=UTC)).timestamp()
