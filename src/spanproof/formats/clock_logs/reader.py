"""Logs with vector clocks (ShiViz) as OTLP: each event a span of no length.

Decides where each group of the expression goes: host names the resource's service, event
the span, date or timestamp both its ends; clock becomes the attribute `vector_clock`, other
groups `log.<group>`. An execution is a trace, and its name that of the scope; its id and the
spans' ids are hashes of the text, so that the same log gives the same bytes. No span has a
parent: the clocks say what happened before what. Refuses to judge clocks: that is the order's
business.

Source: ShiViz (see notations.py).
"""

from __future__ import annotations

import re
from collections import Counter
from contextlib import suppress
from hashlib import blake2b
from typing import Any, Final

import numpy as np

from spanproof.errors import LimitError, NotATraceError, TraceError
from spanproof.formats.clock_logs.notations import (
    SHOWN,
    counts_of,
    executions,
    header_of,
    pattern_of,
    shape_of,
    shape_said,
)
from spanproof.formats.clock_logs.times import log_time
from spanproof.formats.foreign import SPAN_ID_BYTES, TRACE_ID_BYTES, Grouped, Span, attribute
from spanproof.formats.json_values import Gaps, below
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.otlp.wire import text as text_field
from spanproof.guards.patterns import Pattern
from spanproof.guards.text import decode
from spanproof.vocabulary.attributes import INSTANT, SERVICE_NAME, VECTOR_CLOCK
from spanproof.vocabulary.clock_text import clock_json
from spanproof.vocabulary.otlp import SpanKind

BYTES_MAX: Final = 2**28  # text may take four times as much in memory
LINE_CHARS_MAX: Final = 2**16
NAME_CHARS_MAX: Final = 1024
_READ: Final = frozenset({"host", "clock", "event", "date", "timestamp"})
_LONG: Final = re.compile(rf"^.{{{LINE_CHARS_MAX + 1},}}$", re.MULTILINE)
_OF_CLOCK: Final = re.compile(r'"([^"\\]{1,256})\\?" ?: ?\d|(?<!\S)(\S{1,256}) \{(?:\\?"|$)')
_SHOWN_CHARS: Final = 80
_HEAD: Final = 2**16  # characters that tell how events look
_STARTS_MAX: Final = 64  # each clock is compared with each
_OWN_HINT: Final = "each event's clock counts its own host, from 1; only a start may have 0"


def looks_like(head: bytes) -> bool:
    """Whether a text says itself how its events look, or has events of a built-in shape."""
    text = decode(head).replace("\r\n", "\n")
    return header_of(text) is not None or shape_of(text) is not None


def to_wire(
    data: Any, regex: str | None = None, *, keep_going: bool = False, max_bytes: int | None = None
) -> Wire:
    """Every event of a log (uint8 array) as a span, a TracesData message an execution.

    `regex` says how an event looks; else the log's first line, if that is a common expression;
    else the built-in shapes are tried. Raises UsageError for a regex that is none,
    NotATraceError where it matches nothing, TraceError for an uncommon expression in the log,
    and with the line of a broken clock (with `keep_going` that event is left out), LimitError
    for a text over 256 MiB (unless `max_bytes` allows it) or a line over 65,536 characters.
    O(bytes) for the built-in shapes; LimitError where a regex of one's own takes too long.
    """
    pattern = None if regex is None else pattern_of(regex)
    gaps = Gaps(keep_going=keep_going)
    raw = np.asarray(data, np.uint8).tobytes()
    reader = _Reader(_text_of(raw, gaps, max_bytes or BYTES_MAX), gaps)
    header = header_of(reader.text[:_HEAD])
    shape = pattern or (shape_said(header) if header else shape_of(reader.text[:_HEAD]))
    found = executions(reader.text, header.end if header else 0)
    messages = [] if shape is None else [reader.execution(*e, shape) for e in enumerate(found, 1)]
    if not reader.n_events:
        raise NotATraceError(
            "not a trace: no event of a log with vector clocks in it",
            "byte 0",
            "--log-regex must match an event; see docs/order.md",
        )
    return Wire.of(
        [message for message in messages if message], notes=reader.notes, left_out=gaps.errors
    )


def _text_of(raw: bytes, gaps: Gaps, bytes_max: int) -> str:
    """The text in lines. Those too long are blanked where gaps are allowed."""
    if len(raw) > bytes_max:
        raise LimitError(
            f"a log of {len(raw):,} bytes, over the limit of {bytes_max:,}",
            "byte 0",
            "--max-bytes N raises the limit",
        )
    text = decode(raw).replace("\r\n", "\n")  # expressions are written for such lines
    if _LONG.search(text) is None:
        return text

    def blank(line: re.Match[str]) -> str:
        with gaps.at(f"line {text.count(chr(10), 0, line.start()) + 1}"):
            raise LimitError(
                f"a line of {line.end() - line.start():,} characters",
                "",
                f"lines of logs have at most {LINE_CHARS_MAX:,}",
            )
        return " " * (line.end() - line.start())

    return _LONG.sub(blank, text)


class _Reader:
    """Takes the events of a text one by one; `notes` grow."""

    __slots__ = ("_counted", "_gaps", "_line", "n_events", "notes", "text")

    def __init__(self, text: str, gaps: Gaps) -> None:
        self.text, self._gaps = text, gaps
        self.notes: Counter[str] = Counter()
        self.n_events = 0
        self._counted, self._line = 0, 1  # position and its line

    def execution(
        self, number: int, told: tuple[str, int, int], shape: re.Pattern[str] | Pattern
    ) -> bytes:
        """One TracesData message; empty for an execution without events."""
        text, grouped = self.text, Grouped()
        name, at, end = told
        scope = text_field(1, name[:NAME_CHARS_MAX]) if name else None
        trace_id = _hash(
            TRACE_ID_BYTES,
            f"{number}\n{name}\n".encode(),
            text[at:end].encode("utf-8", "replace"),
        )
        n_before = self.n_events
        events = [found for found in shape.finditer(text, at, end) if found.end() > found.start()]
        starts, hosts = _starts(events), set[str]()
        self.notes["start_event"] += len(starts)
        all_hosts = {found["host"] for found in events}
        for found in events:
            self._skip(at, found.start(), all_hosts)
            at = found.end()
            self.n_events += 1
            span = Span(kind=SpanKind.INTERNAL, trace_id=trace_id)
            span.span_id = _hash(SPAN_ID_BYTES, trace_id, b"%d" % (self.n_events - n_before))
            with self._gaps.at(f"line {self._line_at(max(found.span('clock')[0], found.start()))}"):
                host = found["host"] or ""
                clock = _clock(found["clock"] or "", host, starts, first=host not in hosts)
                hosts.add(host)
                span.tell(VECTOR_CLOCK, clock)
                self._take_event(found, span)
                grouped.add(attribute(1, SERVICE_NAME, host), scope, span.encoded())
        self._skip(at, end, all_hosts)
        self.notes += Counter()  # without zeros
        return grouped.messages()[0]

    def _skip(self, begin: int, end: int, hosts: set[str]) -> None:
        """Count the lines between events. One that has a part of a clock is left out, by name."""
        for line in SHOWN.finditer(self.text, begin, end) if begin < end else ():
            self.notes["unmatched_text"] += 1
            if any((part[1] or part[2]) in hosts for part in _OF_CLOCK.finditer(line[0])):
                found = f"a clock that belongs to no event: {line[0][:_SHOWN_CHARS]}"
                self._gaps.errors.append(TraceError(found, f"line {self._line_at(line.start())}"))

    def _take_event(self, found: re.Match[str], span: Span) -> None:
        """All but its host and its clock goes into the span."""
        groups = {name: told for name, told in found.groupdict().items() if told is not None}
        event = groups.get("event", "")
        span.name = event[:NAME_CHARS_MAX]
        span.tell(INSTANT, True)
        if len(event) > NAME_CHARS_MAX:
            span.tell("log.event", event)
        self._take_time(span, groups)
        for name in sorted(groups.keys() - _READ):
            span.tell(f"log.{name}", groups[name])

    def _take_time(self, span: Span, groups: dict[str, str]) -> None:
        """Both ends, by the first of timestamp and date that is a time; the rest is kept."""
        texts = {name: groups.get(name, "") for name in ("timestamp", "date")}
        told = {name: text for name, text in texts.items() if text.strip()}
        for name, text in told.items():
            time = None if span.start_ns else log_time(text)
            if time is None:
                span.tell(f"log.{name}", text)
            else:
                span.start_ns = span.end_ns = time.unix_ns
                self.notes["utc_assumed"] += not time.zoned
        self.notes["unread_time"] += bool(told) and not span.start_ns

    def _line_at(self, at: int) -> int:
        """The line of a position, which never falls."""
        self._line += self.text.count("\n", self._counted, at)
        self._counted = at
        return self._line


def _starts(events: list[re.Match[str]]) -> dict[str, dict[str, int]]:
    """Hosts whose first event does not count itself, with its clock: a model checker's start."""
    firsts = {found["host"] or "": found["clock"] or "" for found in reversed(events)}
    starts = {}
    for host, told in firsts.items():
        with suppress(TraceError):  # it is told when the event is read
            if host and host not in (counts := counts_of(told)):
                starts[host] = counts
    hosts_are_wrong = len(starts) > _STARTS_MAX or len(starts) == len(events)
    return {} if hosts_are_wrong else starts


def _clock(told: str, host: str, starts: dict[str, dict[str, int]], *, first: bool) -> str:
    """The clock's canonical JSON, which counts its own host.

    A start becomes the first event of its host, and every clock that is greater counts it.
    """
    try:
        counts = counts_of(told)
    except TraceError as error:
        raise below(error, ", clock") from None
    if host not in counts and not (first and host in starts):
        raise TraceError(
            f"the clock of host {host[:NAME_CHARS_MAX]!r} has no count of it", ", clock", _OWN_HINT
        )
    known = {
        other: counts.get(other, 0) + 1
        for other, start in starts.items()
        if other == host or other in counts or _less(start, counts)
    }
    return clock_json(counts | known)


def _less(one: dict[str, int], other: dict[str, int]) -> bool:
    return one != other and all(other.get(host, 0) >= n for host, n in one.items())


def _hash(n_bytes: int, *parts: bytes) -> bytes:
    """Bytes that the parts decide; each is told apart from the next by its length."""
    digest = blake2b(digest_size=n_bytes)
    for part in parts:
        digest.update(b"%d:" % len(part))
        digest.update(part)
    return digest.digest()
