"""Any text → the traces that stand in it, as JSON that their readers take.

Decides where a value begins and ends among other lines, and what is merely somebody else's output
(passed over, and counted) and what a trace that was torn or broken (an error). Asked only where a
file could not be read as it stands. Refuses to know spans.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from itertools import chain, islice, takewhile
from typing import Any, Final, NamedTuple

import msgspec

from spanproof.errors import TraceError, copy_error
from spanproof.findings.skipped import INVALID_TEXT
from spanproof.formats.consoles import collector, dotnet
from spanproof.formats.consoles.reader import JAVASCRIPT
from spanproof.formats.incomplete import Answers
from spanproof.formats.otlp.json_reader import KEEP_GOING
from spanproof.formats.printed.relaxed import Parsed, parse
from spanproof.formats.printed.scraps import Scraps
from spanproof.formats.printed.streams import EMPTY_PARTIAL, Stream, streams_of, without
from spanproof.formats.printed.wrappers import resembles_span, traces_in
from spanproof.formats.unicode import is_utf8

_WORTH_IT: Final = re.compile(
    rb"race[ _]?[iI][dD]|pan #|esource_?[sSmMlL]|cope_?[sSmMlL]|ctivity\.Id|bservation"
)
_OPENING: Final = re.compile(
    rb"""(?:\[ *+){0,3}\{[ \t]*+(?:["']|$|//|[A-Za-z_$][\w$]*+: )|(?:\[ *+){1,3}$"""
)
_OF_A_TRACE: Final = re.compile(
    rb'"(?:resource|scopeSpans|span_?I[dD]"|span_id"|SpanID"|traceI[dD]"|startTimeUnixNano)'
    rb'|"(?:SpanName|parentObservationId)"|"msg":"ResourceSpans #'
    rb"|(?m:^)\{\s*+(?:resource|traceId): "
)
_TAIL: Final = re.compile(
    rb"\}\]\}\s*+$|Trace ID {7}: |Activity\.Duration: |"
    rb'"(?:[sS]panI[dD]|span_id|(?:start|end)TimeUnixNano|SpanName|Links\.Attributes)" ?:'
)
_AS_JSON: Final = re.compile(rb'[\[\s]*+\{\s*+(?:"|\Z)')
_KEY: Final = re.compile(rb'[{,]\s*+"([^"]*+)("?)')
_FIRST_KEYS: Final = (  # what may stand in a trace before any mark of _OF_A_TRACE
    b"resourceSpans resource_spans resourceMetrics resourceLogs resource scopeSpans scope batches "
    b"result trace data spans traceId traceID trace_id context name Name SpanContext id parentId "
    b"kind timestamp duration localEndpoint operationName processes Timestamp TraceId"
).split()
_FAILED_ANSWER: Final = re.compile(rb'\{\s*+"(?:errors?|took|_scroll_id|pit_id|timed_out)"')
_EMPTY_PARTIAL: Final = re.compile(EMPTY_PARTIAL)
_BETWEEN: Final = re.compile(rb"[\s,`]*+")
_PLACE: Final = re.compile(r"(?:line (\d+))?[,: ]*+(?:byte \d+)?")
_FAILURES_MAX: Final = 8  # values that are looked for in vain in one line
_VALID: Final = msgspec.json.Decoder(msgspec.Raw)


class Piece(NamedTuple):
    """One line of JSON in a format, and the line of the file in which it began."""

    format: str
    json: bytes
    line: int


class Text(NamedTuple):
    """All pieces of one format as JSON lines, and the line of the file that each began in."""

    format: str
    json: bytes
    lines: list[int]

    def placed(self, error: TraceError) -> TraceError:
        """A reader's error, placed in the file."""
        found = _PLACE.match(error.place)
        line = self.lines[int(found[1] or 1) - 1 if found else 0]
        path = error.place[found.end() if found else 0 :]
        place = ": ".join(filter(None, (f"line {line}", path)))
        return copy_error(error, place=place, path="")


@dataclass(slots=True)
class Sifted:
    """What a text holds."""

    pieces: list[Piece] = field(default_factory=list)
    broken: list[TraceError] = field(default_factory=list)
    unread: list[TraceError] = field(default_factory=list)  # no error, but the rest is not whole
    scraps: Scraps = field(default_factory=Scraps)
    answers: Answers = field(default_factory=Answers)
    failed_answers: list[tuple[bytes, int]] = field(default_factory=list)
    notes: Counter[str] = field(default_factory=Counter)
    rearranged: bool = False  # it is neither one value nor one a line

    def add(self, value: Any, line: int) -> bool:
        """Keep the traces in a JSON value; whether there are any."""
        found = list(traces_in(value, self.notes))
        self.pieces += (Piece(name, json.replace(b"\n", b" "), line) for name, json in found)
        if found or _EMPTY_PARTIAL.match(value):
            self.answers.add(value, f"line {line}")
        elif _FAILED_ANSWER.match(value):
            self.failed_answers.append((value, line))
        elif resembles_span(value):
            lacks = "JSON with most keys of a span, but in no format that is read"
            self.unread.append(TraceError(lacks, f"line {line}"))
        return bool(found)

    def gaps(self) -> list[TraceError]:
        """What the pieces lack, beside what is broken. Among answers, one without traces counts."""
        for value, line in self.failed_answers if self.notes["envelope"] else ():
            self.answers.add(value, f"line {line}")
        named = {error.place for error in self.broken + self.unread}
        remains = [
            TraceError("the remains of a span or request: its JSON is broken", f"line {line}")
            for line in self.scraps.remains(piece.json for piece in self.pieces)
            if f"line {line}" not in named
        ]
        return self.unread + remains + self.answers.gaps(self.notes)

    def take(self, value: Parsed, line: int, *, alone: bool) -> None:
        """The same, and note how it was written; `alone`: it is the first and last of one line."""
        if self.add(value.json, line):
            self.rearranged |= not alone
            self.notes["shortened"] += value.shortened
            self.notes[INVALID_TEXT] += value.n_repaired
            self.notes["relaxed_json"] += value.relaxed and self.pieces[-1].format != JAVASCRIPT

    def is_news(self, tried: str) -> bool:
        """Whether there is more to say than the reader of that format, which refused it, said."""
        if not self.pieces:
            return bool(self.broken) and not tried
        families = {name.partition("-")[0] for name in (tried, *(p.format for p in self.pieces))}
        has_notes = any(n for note, n in self.notes.items() if note != INVALID_TEXT)
        return len(families) > 1 or has_notes or self.rearranged

    def texts(self) -> list[Text]:
        """One for each format, in the order of their first pieces."""
        pieces: dict[str, list[Piece]] = {}
        for piece in self.pieces:
            pieces.setdefault(piece.format, []).append(piece)
        return [
            Text(name, b"\n".join(piece.json for piece in own), [piece.line for piece in own])
            for name, own in pieces.items()
        ]


def sift(text: bytes) -> Sifted:
    """Pieces and errors in the order of the file. Time and memory linear in the text."""
    sifted = Sifted()
    if not _WORTH_IT.search(text) or (_is_json(text) and sifted.add(text, 1)):
        return sifted
    sifted = Sifted()
    if b"\r" in text and b"\n" not in text:
        text, sifted.rearranged = text.replace(b"\r", b"\n"), True
    for stream in streams_of(text, sifted.notes):
        _Sieve(stream, sifted).run()
    sifted.pieces.sort(key=lambda piece: piece.line)
    sifted.broken.sort(key=lambda error: int(error.place.removeprefix("line ")))
    return sifted


def _is_json(text: Any) -> bool:
    try:
        _VALID.decode(text)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return False
    return True


def _begins_trace(read: bytes) -> bool:
    """Whether JSON breaks off after no other keys than a trace begins with; the last may be cut."""
    if not _AS_JSON.match(read) or read.rstrip().endswith(b"}"):
        return False
    return all(
        key[1] in _FIRST_KEYS if key[2] else any(own.startswith(key[1]) for own in _FIRST_KEYS)
        for key in islice(_KEY.finditer(read), 2)
    )


class _Sieve:
    """Goes through one program's lines, a value or a line at a time."""

    def __init__(self, stream: Stream, sifted: Sifted) -> None:
        self._lines, self._numbers, self._sifted = stream.lines, stream.numbers, sifted
        self._find_message_end = stream.find_message_end
        self._read_until = 0  # by a value that broke

    def run(self) -> None:
        at = 0
        while at < len(self._lines):
            if not self._lines[at].strip():
                at += 1
            elif collector.begins(self._lines, at):
                at = self._debug(at)
            elif dotnet.begins(self._lines[at]):
                at = self._activity(at)
            else:
                at = self._values(at)

    def _debug(self, at: int) -> int:
        block = collector.block(self._lines, at, self._find_message_end(at))
        self._sifted.pieces.append(Piece(collector.FORMAT, block.json, self._numbers[at]))
        for line, found in block.torn:
            self._break(line, found)
        self._skip(block.unread)
        self._count_repaired(at, block.end)
        self._sifted.notes["other_lines"] += block.n_other_lines
        self._sifted.notes["without_resource"] += block.n_without_resource
        return block.end

    def _activity(self, at: int) -> int:
        activity = dotnet.activity(self._lines, at)
        if activity.fault:
            self._break(at, activity.fault)
        else:
            self._sifted.pieces.append(Piece(dotnet.FORMAT, activity.json, self._numbers[at]))
            self._sifted.notes["event_seconds"] += activity.n_events
            self._count_repaired(at, activity.end)
            self._skip([(at, found) for found in activity.unread])
        self._sifted.notes["other_lines"] += activity.n_other_lines
        return activity.end

    def _count_repaired(self, first: int, end: int) -> None:
        """The lines that a reader of plain text took with U+FFFD."""
        lines = self._lines[first:end]
        if not is_utf8(b"\n".join(lines)):
            self._sifted.notes[INVALID_TEXT] += sum(not is_utf8(line) for line in lines)

    def _values(self, first: int) -> int:
        """Take the values that begin in a line; the next line to look at."""
        at, column, n_before = first, 0, len(self._sifted.pieces)
        failures, outside = 0, []
        while failures < _FAILURES_MAX and (opening := _OPENING.search(self._lines[at], column)):
            start = opening.start()
            outside.append(self._lines[at][column:start])
            bare = without(outside[0])
            value = self._value(at, start, bare)
            if value.json is not None:
                self._sifted.take(value, self._numbers[at], alone=not (value.line or column))
                if value.line:
                    at += value.line
                    self._lines[at] = bare(self._lines[at])
                column = value.column
            elif self._was_trace(at, start, value, bare):
                return self._broken(at, value, bare)
            elif value.line:
                self._keep_scrap(at, self._lines[at])
                return self._pass(at, self._resumed(at, value))
            else:
                column, failures = max(value.column, start + 1), failures + 1
        outside.append(self._lines[at][column:])
        if len(self._sifted.pieces) == n_before:
            rest = b" ".join(outside)
            self._keep_scrap(at, self._lines[at] if failures or b"}" in rest else rest)
        return self._end(first, at, outside, n_before)

    def _keep_scrap(self, at: int, text: bytes) -> None:
        self._sifted.scraps.add(at, self._numbers[at], text)

    def _end(self, first: int, last: int, outside: list[bytes], n_before: int) -> int:
        """Judge what stands around the values of these lines, which gave the last pieces."""
        pieces = self._sifted.pieces
        found, prefixed = len(pieces) > n_before, bool(outside[0].strip())
        if _TAIL.search(b" ".join(outside)):
            del pieces[n_before:]
            self._break(first, "cut off: the beginning of this span or request is missing")
            return self._after_indented(last + 1, bytes)
        if not found:
            return self._pass(first, last + 1)
        if not prefixed and not _BETWEEN.fullmatch(outside[-1]):
            del pieces[n_before:]
            self._break(last, "JSON with text after its end")
        self._sifted.notes["log_prefix"] += prefixed
        return last + 1

    def _was_trace(
        self, at: int, start: int, value: Parsed, bare: Callable[[bytes], bytes]
    ) -> bool:
        """Whether a broken value has a trace's keys, or is all of its line and begins like one."""
        line, after = self._lines[at], next(self._from(at + 1, bare), b"")
        stray = start and line[start:] == b"[" and not after[:1].isspace()
        if stray and at >= self._read_until:  # it ends somebody's line, and opens nothing
            return False
        later: Iterator[bytes] = islice(self._from(at + 1, bare), max(value.line - 1, 0))
        if line.startswith(b'{"', start):  # a torn line takes the next for its own
            later = takewhile(lambda own: not own.startswith((b"{", b"[")), later)
        read = b"\n".join([line[start:], *later])
        return bool(_OF_A_TRACE.search(read)) or (not line[:start].strip() and _begins_trace(read))

    def _value(self, at: int, start: int, bare: Callable[[bytes], bytes]) -> Parsed:
        """As JSON that fills its line or is indented, which is fast; else token by token."""
        line = self._lines[at]
        if _is_json(rest := memoryview(line)[start:]):
            return Parsed(bytes(rest), 0, len(line))
        if len(line) == 1:
            end = self._after_indented(at + 1, bare)
            if _is_json(json := b"\n".join(self._lines[at:end])):
                return Parsed(json, end - 1 - at, len(self._lines[end - 1]))
        parsed = parse(chain([line], self._from(at + 1, bare)), start)
        return parsed if parsed.json and _is_json(parsed.json) else parsed._replace(json=None)

    def _broken(self, at: int, value: Parsed, bare: Callable[[bytes], bytes]) -> int:
        where = self._numbers[min(at + value.line, len(self._numbers) - 1)]
        more = f" at or before line {where}" if value.line else ""
        self._break(at, f"JSON cut off or broken{more}")
        return self._after_indented(self._resumed(at, value), bare)

    def _from(self, at: int, bare: Callable[[bytes], bytes]) -> Iterator[bytes]:
        return (bare(self._lines[i]) for i in range(at, len(self._lines)))

    def _after_indented(self, at: int, bare: Callable[[bytes], bytes]) -> int:
        """The line after those that are indented, and after the bracket that closes them."""
        for line in self._from(at, bare):
            if not line[:1].isspace():
                return at + (line[:1] in (b"}", b"]"))
            at += 1
        return at

    def _resumed(self, at: int, value: Parsed) -> int:
        """Where to go on: a torn line takes the next for its own. No line is read thrice."""
        if at < self._read_until:
            return at + max(value.line, 1)
        self._read_until = at + value.line
        return at + 1

    def _pass(self, first: int, end: int) -> int:
        self._sifted.notes["other_lines"] += sum(1 for x in self._lines[first:end] if x.strip())
        return end

    def _skip(self, faults: list[tuple[int, str]]) -> None:
        self._sifted.unread += (TraceError(why, f"line {self._numbers[at]}") for at, why in faults)

    def _break(self, at: int, found: str) -> None:
        number = self._numbers[min(at, len(self._numbers) - 1)]
        self._sifted.broken.append(TraceError(found, f"line {number}", KEEP_GOING))
