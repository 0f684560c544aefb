"""A Collector's log, as text or JSON and behind any prefix, summed up for each of its processes.

One pass, in memory that does not grow with the log: only the lines that matter are decoded, and of
equal messages only a sum is kept.
"""

from __future__ import annotations

import math
import re
from collections import deque
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Final, NamedTuple

import msgspec

from spanproof.topics.processes.collector.balance.messages import (
    BEGINNINGS,
    LineKind,
    count_unsplit,
    find_cause,
)
from spanproof.topics.processes.collector.balance.telemetry import (
    SAMPLING_FIRST,
    SAMPLING_TICK_S,
    Life,
    Mark,
    MessageKind,
    Messages,
    Subject,
    Topic,
)

_KNOWN: Final = "|".join(map(re.escape, BEGINNINGS))
_CANDIDATE: Final = re.compile(  # a known message, Go's last words, or the level "error"
    rf'(?:{_KNOWN}|panic: |fatal error: |error(?=[\t"\\#]|  ))[^\n]*+'.encode()
)
_MESSAGE: Final = re.compile(_KNOWN)
_COLOUR: Final = re.compile(rb"\x1b\[[0-9;]{0,32}m")
_TEXT: Final = re.compile(  # the time, the level, the caller if it is logged, and the message
    r"(\d{4}-\d\d-\d\dT[\d:.]++(?:Z|[+-][\d:]++)?|\d[\d.]++e\+09)\s++"
    r"(?i:(debug|info|warn|error))\s++(?:\S++(?<=\d)\s++)?"
)
_PREFIX: Final = re.compile(r"[^{]*?(?=\d{4}-\d\d-\d\dT|\{|panic: |fatal error: )")
_CLOCK: Final = re.compile(r"\d\d:\d\d:\d\d")
_PANIC: Final = re.compile(r'(?:[^"{(]{0,300}[\]|:ZF] )?(?:panic|fatal error): ')
_WRAPPED: Final = re.compile(rb'\{ ?"log":|\{.*"MESSAGE" ?:')
_ESCAPED_TAB: Final = f"#{9:03o}"  # rsyslog writes a control character as its octal code
_ERROR_MAX: Final = 2000
_LIVES_MAX: Final = 200  # without a scrape; older ones are added up
_TOPICS_MAX: Final = 5000  # of one process


class _Resource(msgspec.Struct, gc=False):
    instance: str = msgspec.field(name="service.instance.id", default="")
    version: str = msgspec.field(name="service.version", default="")


class _Fields(msgspec.Struct, gc=False):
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
    n_stored: int = msgspec.field(name="itemsSize", default=0)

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


_decode: Final = msgspec.json.Decoder(_Fields).decode


class _Line(NamedTuple):
    kind: LineKind
    stream: str
    time: float  # NaN if it is not known
    fields: _Fields


@dataclass(slots=True)
class _Open:
    """A process whose lines may go on."""

    life: Life
    previous: Life | None  # the one that wrote to its stream before it, unless that is a replica
    scraped_at: float = math.nan
    last_time: float = math.nan
    last_path: str = ""
    recent: dict[MessageKind, deque[float]] = field(default_factory=dict)


class LogReader:
    """Takes the whole lines of files, the oldest file first.

    `uptimes` has each instance's age at its last scrape.
    """

    def __init__(self, uptimes: Mapping[str, float]) -> None:
        self.broken: Mark | None = None  # the first message whose fields cannot be read
        self.first_time, self.n_messages = math.inf, 0
        self._uptimes, self._path, self._n_lines = uptimes, "", 0
        self._open: dict[tuple[str, str], _Open] = {}  # by stream and instance
        self._latest: dict[str, _Open] = {}  # by stream
        self._older: Life | None = None

    @property
    def lives(self) -> list[Life]:
        return [*filter(None, [self._older]), *(one.life for one in self._open.values())]

    def begin(self, path: str) -> None:
        self._path, self._n_lines = path, 0

    def take(self, chunk: bytes) -> None:
        text, counted = _COLOUR.sub(b"", chunk) if b"\x1b" in chunk else chunk, 0
        for found in _CANDIDATE.finditer(text):
            begin = text.rfind(b"\n", 0, found.start()) + 1
            self._n_lines += text.count(b"\n", counted, begin)
            counted = begin
            self._take_text(_unwrap(text[begin : found.end()]))
        self._n_lines += text.count(b"\n", counted)

    @property
    def _here(self) -> Mark:
        return Mark(self._path, self._n_lines + 1)

    def _take_text(self, text: str) -> None:
        if _PANIC.match(text):
            if process := self._latest.get(_find_stream(text)):
                process.life.panic = process.life.panic or self._here
        elif not (fields := _read_fields(text)):
            if _is_damaged(text):
                self.broken = self.broken or self._here
        elif kind := _classify(fields):
            self._take_line(_Line(kind, _find_stream(text), _parse_time(fields.ts), fields))

    def _take_line(self, line: _Line) -> None:
        self.first_time, self.n_messages = min(self.first_time, line.time), self.n_messages + 1
        known = self._open.get((line.stream, line.fields.resource.instance))
        if known and known.last_path != self._path and line.time <= known.last_time:
            return  # two files overlap
        process = known if known and not _begins_anew(known.life, line) else self._add(line)
        life, process.last_time, process.last_path = process.life, line.time, self._path
        life.replaced = life.panic = None  # it is still running, so those were another's
        match line.kind:
            case "start":
                self._start(process, line)
            case "reloading":
                life.reloaded = self._here
            case "stopping":
                life.stopping = self._here
            case "stopped":
                life.stopping, life.has_stopped = None, True
            case kind:
                self._count(process, kind, line)

    def _start(self, process: _Open, line: _Line) -> None:
        life = process.life
        life.has_start, life.version = True, line.fields.version
        process.scraped_at = line.time + self._uptimes.get(life.instance, math.nan)
        if process.previous and not process.previous.has_stopped:
            process.previous.replaced = self._here

    def _add(self, line: _Line) -> _Open:
        resource, latest = line.fields.resource, self._latest.get(line.stream)
        is_replica = latest and (line.time < latest.last_time or line.time < latest.scraped_at)
        previous = latest.life if latest and not is_replica else None
        life = Life(resource.instance, resource.version, is_logged=True)
        process = _Open(life, previous)
        if (key := (line.stream, resource.instance)) in self._open:
            self._start(process, line)  # before its predecessor becomes part of a sum
            self._close(key)
        elif len(self._open) > _LIVES_MAX + len(self._uptimes):
            self._close(next(one for one in self._open if one[1] not in self._uptimes))
        self._open[key] = self._latest[line.stream] = process
        return process

    def _close(self, key: tuple[str, str]) -> None:
        process = self._open.pop(key)
        if self._latest.get(key[0]) is process:
            del self._latest[key[0]]
        if self._older:
            self._older.absorb(process.life)
        else:
            self._older, process.life.instance = process.life, ""

    def _count(self, process: _Open, kind: MessageKind, line: _Line) -> None:
        fields, known = line.fields, process.life.messages
        status = f"{fields.status} " if kind == "answered" else ""
        error = f"{status}{fields.error or fields.message}".rstrip()[:_ERROR_MAX]
        topic = Topic(kind, fields.subject, find_cause(kind, error))
        if not (messages := known.get(topic)):
            if len(known) >= _TOPICS_MAX:
                self.broken = self.broken or self._here
                return
            said = f"{fields.msg.strip()} {error}".strip() if kind == "unknown" else error
            messages = known[topic] = Messages(*self._here, said[:_ERROR_MAX])
        n_items = count_unsplit(error) if kind == "unsplit" else max(fields.n_items, 0)
        messages.n_lines += 1
        messages.n_items += n_items
        if line.time > process.scraped_at:
            messages.n_items_later += n_items
        messages.is_recent = line.time > process.scraped_at - SAMPLING_TICK_S
        _note_sampling(process, kind, line.time)


def _note_sampling(process: _Open, kind: MessageKind, time: float) -> None:
    """The sampler counts by text alone, so one component's messages can hide another's."""
    if (recent := process.recent.get(kind)) is None:
        recent = process.recent[kind] = deque(maxlen=SAMPLING_FIRST)
    recent.append(time)
    if len(recent) == SAMPLING_FIRST and not time - recent[0] > SAMPLING_TICK_S:
        process.life.sampled.add(kind)


def _begins_anew(life: Life, line: _Line) -> bool:
    """Two processes may share an id. A component can also log an error before the start's line."""
    if line.kind != "start":
        return False
    has_worked = any(topic.kind != "unknown" for topic in life.messages)
    return has_worked or life.has_start or life.has_stopped or bool(life.stopping)


def _unwrap(raw: bytes) -> str:
    if _WRAPPED.match(raw):
        with suppress(msgspec.DecodeError, UnicodeError, RecursionError):
            wrapped = msgspec.json.decode(raw, type=_Wrapped)
            return wrapped.log or wrapped.message
    return raw.decode(errors="replace").replace(_ESCAPED_TAB, "\t")


def _find_stream(text: str) -> str:
    """The prefix that names a container, as those of kubectl and Compose do; a time names none."""
    prefix = found[0] if (found := _PREFIX.match(text)) else ""
    return "" if _CLOCK.search(prefix) or prefix.strip(" :0123456789") == "" else prefix.strip()


def _read_fields(text: str) -> _Fields | None:
    begin = text.find('{"')
    head = _TEXT.search(text, 0, begin if begin >= 0 else len(text))
    try:
        fields = _decode(text[begin:] if begin >= 0 else "{}")
    except (msgspec.DecodeError, RecursionError):
        return None
    if head:
        fields.ts, fields.level, fields.msg = (
            head[1],
            head[2],
            text[head.end() : begin if begin >= 0 else None],
        )
    return fields if fields.msg else None


def _is_damaged(text: str) -> bool:
    """Whether a line that cannot be read is a message about data, and not a quotation of one."""
    known = _MESSAGE.search(text)
    if not known or BEGINNINGS[known[0]] in ("start", "printed"):
        return False
    return "Str(" not in text[: known.start()]  # as the debug exporter prints a record's body


def _classify(fields: _Fields) -> LineKind | None:
    is_ours = bool(fields.role or fields.kind or fields.resource.instance)
    if not (known := _MESSAGE.match(fields.msg)):
        return "unknown" if is_ours and fields.level.lower() == "error" else None
    kind = BEGINNINGS[known[0]]
    if kind == "start":
        return kind if fields.version and (fields.n_processors or is_ours) else None
    return kind if is_ours or kind in ("reloading", "stopping", "stopped") else None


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
