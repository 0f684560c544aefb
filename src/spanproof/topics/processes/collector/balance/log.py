"""A Collector's logs, summed up for each of its processes.

One pass: only the lines that matter are decoded, and of equal messages only a sum is kept. If there
are several files, each such line also leaves a hash, by which a copy of it is known.
"""

from __future__ import annotations

import math
import re
from collections import Counter, deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from spanproof.topics.processes.collector.balance.lines import (
    CANDIDATE,
    DamagedLineError,
    Line,
    find_last_words,
    find_stream,
    goes_on,
    is_panic,
    read_line,
    unwrap,
)
from spanproof.topics.processes.collector.balance.messages import count_unsplit, find_cause
from spanproof.topics.processes.collector.balance.telemetry import (
    OF_STORAGE,
    SAMPLING_FIRST,
    SAMPLING_TICK_S,
    Exit,
    Life,
    Mark,
    MessageKind,
    Messages,
    Topic,
)

_COLOUR: Final = re.compile(rb"\x1b\[[0-9;]{0,32}m")
_LINE: Final = re.compile(rb"[^\n]++")
_QUOTED_MAX: Final = 2000  # characters of an error
_QUOTED_WHOLE: Final = (
    "unknown",
    "harmless",
    *OF_STORAGE,
)  # their kind does not say what they were
_LIVES_MAX: Final = 200  # without a scrape; older ones are added up
TOPICS_MAX: Final = 5000  # of one process


@dataclass(slots=True)
class _Open:
    """A process whose lines may go on."""

    life: Life
    previous: Life | None  # the one that wrote to its stream before it, unless that is a replica
    scraped_at: float = math.nan
    last_time: float = math.nan
    last_path: str = ""
    recent: dict[MessageKind, deque[float]] = field(default_factory=dict)


class _Copies:
    """Knows the lines of earlier files. Equal lines within one file are separate events."""

    def __init__(self) -> None:
        self._earlier, self._own = Counter[int](), Counter[int]()
        self._starts: dict[str, str] = {}  # this file's last one in each stream
        self._is_last = True

    def begin(self, *, is_last: bool) -> None:
        for key, n in self._own.items():
            self._earlier[key] = max(self._earlier[key], n)
        self._own, self._starts, self._is_last = Counter(), {}, is_last

    def has(self, line: Line) -> bool:
        """Without an instance id, only its stream and its start tell a process from a replica."""
        if self._is_last and not self._earlier:
            return False
        fields = line.fields
        content = (
            repr(line.time),
            line.kind,
            fields.subject,
            fields.n_items,
            fields.error,
            fields.message,
        )
        if fields.resource.instance:
            keys = [hash((fields.resource.instance, content))]
        else:
            if line.kind == "start":
                self._starts[line.stream] = repr(line.time)
            starts = dict.fromkeys([self._starts.get(line.stream), None])
            keys = [hash((line.stream, start, content)) for start in starts]
        if self._is_last and keys[0] not in self._earlier:
            return False
        self._own.update(keys)
        return self._own[keys[0]] <= self._earlier[keys[0]]


class LogReader:
    """Takes the whole lines of files, the oldest file first.

    `uptimes` has each instance's age at its last scrape.
    """

    def __init__(self, uptimes: Mapping[str, float]) -> None:
        self.broken: Mark | None = None  # the first message whose fields cannot be read
        self.overflow: Mark | None = None  # the first message beyond TOPICS_MAX
        self.exits: dict[tuple[str, str], Exit] = {}  # by file and stream, unless a start follows
        self.first_time, self.n_messages = math.inf, 0
        self._copies = _Copies()
        self._uptimes, self._path, self._n_lines = uptimes, "", 0
        self._open: dict[tuple[str, str], _Open] = {}  # by stream and instance
        self._latest: dict[str, _Open] = {}  # by stream
        self._older: Life | None = None

    @property
    def lives(self) -> list[Life]:
        return [*filter(None, [self._older]), *(one.life for one in self._open.values())]

    def begin(self, path: str, *, is_last: bool) -> None:
        self._path, self._n_lines = path, 0
        self._copies.begin(is_last=is_last)

    def take(self, chunk: bytes) -> None:
        text, counted = _COLOUR.sub(b"", chunk) if b"\x1b" in chunk else chunk, 0
        for found in CANDIDATE.finditer(text):
            begin = text.rfind(b"\n", 0, found.start()) + 1
            self._n_lines += text.count(b"\n", counted, begin)
            counted = begin
            line = unwrap(text[begin : found.end()])
            if last_words := find_last_words(line):
                self._take_exit(find_stream(line), *last_words, _LINE.finditer(text, found.end()))
            else:
                self._take_text(line)
        self._n_lines += text.count(b"\n", counted)

    @property
    def _here(self) -> Mark:
        return Mark(self._path, self._n_lines + 1)

    def _take_exit(
        self, stream: str, n_prefix: int, error: str, following: Iterator[re.Match[bytes]]
    ) -> None:
        self.n_messages += 1
        if (self._path, stream) in self.exits:  # older releases print it twice
            return
        while goes_on(error) and len(error) < _QUOTED_MAX and (line := next(following, None)):
            text = unwrap(line[0])
            begin = min([n_prefix, *(at for mark in "'*" if (at := text.find(mark)) >= 0)])
            error = f"{error} {text[begin:].strip()}".rstrip()
        self.exits[self._path, stream] = Exit(self._here, error[:_QUOTED_MAX])

    def _take_text(self, text: str) -> None:
        if is_panic(text):
            if process := self._latest.get(find_stream(text)):
                process.life.panic = process.life.panic or self._here
            return
        try:
            line = read_line(text)
        except DamagedLineError:
            self.broken = self.broken or self._here
            return
        if not line:
            return
        self.first_time, self.n_messages = min(self.first_time, line.time), self.n_messages + 1
        if line.kind == "start":
            self._forget_failed_start(line.stream)
        if not self._copies.has(line):
            self._take_line(line)

    def _forget_failed_start(self, stream: str) -> None:
        """A Collector that did not start has accepted nothing, so a later start settles that."""
        if (earlier := self.exits.get((self._path, stream))) and not earlier.is_at_shutdown:
            del self.exits[self._path, stream]

    def _take_line(self, line: Line) -> None:
        known = self._open.get((line.stream, line.fields.resource.instance))
        is_new = not known or _begins_anew(known.life, line) or self._is_beside(known, line)
        process = known if known and not is_new else self._add(line)
        life = process.life
        if life.instance or process.last_path == self._path:
            life.replaced = life.panic = None  # it is still running, so those were another's
        process.last_time, process.last_path = line.time, self._path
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

    def _is_beside(self, known: _Open, line: Line) -> bool:
        """Another file with other lines from the same time is a replica's."""
        is_nameless = not line.fields.resource.instance
        return is_nameless and known.last_path != self._path and line.time < known.last_time

    def _start(self, process: _Open, line: Line) -> None:
        life = process.life
        life.has_start, life.version = True, line.fields.version
        process.scraped_at = line.time + self._uptimes.get(life.instance, math.nan)
        if process.previous and not process.previous.has_stopped:
            process.previous.replaced = self._here

    def _add(self, line: Line) -> _Open:
        resource, latest = line.fields.resource, self._latest.get(line.stream)
        is_replica = latest and (line.time < latest.last_time or line.time < latest.scraped_at)
        previous = latest.life if latest and not is_replica else None
        life = Life(resource.instance, resource.version, is_logged=True)
        process = _Open(life, previous)
        is_crowded = len(self._open) > _LIVES_MAX + len(self._uptimes) + len(self._latest)
        known = self._open.get(key := (line.stream, resource.instance))
        if known and not resource.instance and known.last_path != self._path:
            # It stays apart, since it may have a scrape of its own.
            self._open[f"{line.stream}\n{known.last_path}", ""] = self._open.pop(key)
        elif known:
            self._start(process, line)  # before its predecessor becomes part of a sum
            self._close(key)
        elif is_crowded and (oldest := next(filter(self._is_superseded, self._open), None)):
            self._close(oldest)
        self._open[key] = self._latest[line.stream] = process
        return process

    def _is_superseded(self, key: tuple[str, str]) -> bool:
        """The last process of a stream stays, so that its crash is seen."""
        return key[1] not in self._uptimes and self._latest.get(key[0]) is not self._open[key]

    def _close(self, key: tuple[str, str]) -> None:
        process = self._open.pop(key)
        if self._latest.get(key[0]) is process:
            del self._latest[key[0]]
        if self._older:
            self._older.absorb(process.life)
        else:
            self._older, process.life.instance = process.life, ""

    def _count(self, process: _Open, kind: MessageKind, line: Line) -> None:
        fields, known = line.fields, process.life.messages
        status = f"{fields.status} " if kind == "answered" else ""
        error = f"{status}{fields.error or fields.message}".rstrip()
        topic = Topic(kind, fields.subject, find_cause(kind, error))
        if not (messages := known.get(topic)):
            if len(known) >= TOPICS_MAX:
                self.overflow = self.overflow or self._here
                return
            quote = f"{fields.msg.strip()} {error}".strip() if kind in _QUOTED_WHOLE else error
            messages = known[topic] = Messages(*self._here, quote[:_QUOTED_MAX])
        n_items = _count_items(kind, line, error)
        messages.n_lines += 1
        messages.n_items += n_items
        if line.time > process.scraped_at:
            messages.n_items_later += n_items
        messages.is_recent = line.time > process.scraped_at - SAMPLING_TICK_S
        _note_sampling(process, kind, line.time)


def _count_items(kind: MessageKind, line: Line, error: str) -> int:
    """Of a stored queue's losses, the requests: one, unless the message has their number."""
    if kind == "unsplit":
        return count_unsplit(error)
    if kind == "unrestored":
        return max(line.fields.n_unrestored, 1)
    return max(line.fields.n_items, 0)


def _note_sampling(process: _Open, kind: MessageKind, time: float) -> None:
    """The sampler counts by text alone, so one component's messages can hide another's."""
    if (recent := process.recent.get(kind)) is None:
        recent = process.recent[kind] = deque(maxlen=SAMPLING_FIRST)
    recent.append(time)
    if len(recent) == SAMPLING_FIRST and not time - recent[0] > SAMPLING_TICK_S:
        process.life.sampled.add(kind)


def _begins_anew(life: Life, line: Line) -> bool:
    """Two processes may share an id. A component can also log an error before the start's line."""
    if line.kind != "start":
        return False
    has_worked = any(topic.kind not in ("unknown", "harmless") for topic in life.messages)
    return has_worked or life.has_start or life.has_stopped or bool(life.stopping)
