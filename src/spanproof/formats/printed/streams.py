"""A log → what each program wrote: without colours, and without what carried its lines.

Decides what is a carrier's: the prefixes of docker compose, kubectl and container runtimes, and
a JSON record around a message. Refuses to know what the lines say.
"""

from __future__ import annotations

import json
import re
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

import msgspec

from spanproof.formats.recognition import COLOUR

_CARRIER: Final = re.compile(
    rb"(?P<who> {0,8}+[\w.-]{1,128}+ *+\|(?: |$)|\[pod/[^\]]{1,512}+\] )?"
    rb"(?:\d{4}-\d\d-\d\dT[\d:.]{8,18}+(?:Z|[+-]\d\d:\d\d)"
    rb"(?: std(?:out|err) (?P<part>[FP]))?(?: |$))?"
)
EMPTY_PARTIAL: Final = rb'\{\s*+"trace":\s*+\{\s*+\},\s*+"status":\s*+"PARTIAL"'
"""The beginning of a partial answer of Tempo without any span."""
_OF_SPANS: Final = re.compile(  # such a line is no record, though it may have a `message`
    rb'\{\s*+"resource|.*?"(?:resourceSpans|batches|_source)"\s*+:\s*+[\[{]|'
    rb'(?=.*?"start_time"\s*+:)(?=.*?"end_time"\s*+:).*?"span_id"\s*+:|' + EMPTY_PARTIAL
)
_PREFIX_MAX: Final = 400
_LOGGER: Final = re.compile(rb'[^{}"]{1,%d}+' % _PREFIX_MAX)
_BYTES: Final = "surrogateescape"
_NO_BYTE: Final = re.compile(r"[\ud800-\udc7f\udd00-\udfff]")  # surrogates that it cannot encode


class _Record(msgspec.Struct):
    """A line of a structured log; Docker's has `log`, which ends with the line's end."""

    log: str = ""
    msg: str = ""
    message: str = ""
    text_payload: str = msgspec.field(default="", name="textPayload")


_RECORD: Final = msgspec.json.Decoder(_Record)


@dataclass(slots=True)
class Stream:
    """The lines of one program, and the number that each has in the file."""

    lines: list[bytes] = field(default_factory=list)
    numbers: list[int] = field(default_factory=list)
    n_records: int = 0  # of a structured log, whose messages are among the lines
    _begun: list[bytes] = field(default_factory=list)

    def add(self, number: int, text: bytes, *, whole: bool) -> None:
        """Runtimes cut long lines into parts: all but the last are not `whole`."""
        self._begun.append(text)
        if whole:
            self.end(number)

    def end(self, number: int) -> None:
        text = b"".join(self._begun)
        self._begun.clear()
        if (record := _record(text) or _prefixed_record(text)) and (
            said := record.msg or record.message or record.text_payload
        ):
            text = said.encode(errors=_BYTES)
            self.n_records += 1
        lines = [line.rstrip(b"\r") for line in COLOUR.sub(b"", text).split(b"\n")]
        self.lines += lines
        self.numbers += [number] * len(lines)

    def find_message_end(self, at: int) -> int | None:
        """The index after the record's message that has this line, if it ends with a line feed.

        Any other may be a part of a longer text, as where each line has a record of its own.
        """
        end = bisect_right(self.numbers, self.numbers[at], at)
        return None if self.lines[end - 1] else end


def streams_of(text: bytes, notes: Counter[str]) -> list[Stream]:
    """Each container's lines; one that names none goes with the line before it. O(bytes)."""
    streams: dict[bytes, Stream] = {}
    who, number = b"", 0
    for number, line in enumerate(COLOUR.sub(b"", text).split(b"\n"), 1):
        said, whole = line.rstrip(b"\r"), True
        if (carrier := _CARRIER.match(said)) and carrier.end():
            who = (carrier["who"] or who).rstrip(b" |")
            said, whole = said[carrier.end() :], carrier["part"] != b"P"
            notes["log_prefix"] += 1
        elif (record := _record(said)) and record.log:
            said, whole = (
                record.log.removesuffix("\n").encode(errors=_BYTES),
                record.log.endswith("\n"),
            )
            whole |= b'"stream"' not in line
            notes["log_prefix"] += 1
        if who not in streams:
            streams[who] = Stream()
        streams[who].add(number, said, whole=whole)
    for stream in streams.values():
        stream.end(number)
        notes["log_prefix"] += stream.n_records
    return list(streams.values())


def _record(line: bytes) -> _Record | None:
    if not (line.startswith(b'{"') and line.endswith(b"}")) or _OF_SPANS.match(line):
        return None
    try:
        return _RECORD.decode(line)
    except (msgspec.ValidationError, RecursionError):
        return None
    except (msgspec.DecodeError, UnicodeDecodeError):
        return _invalid_record(line)


def _prefixed_record(line: bytes) -> _Record | None:
    """The Collector's record of spans behind a logger's prefix, as in the system's journal.

    Other JSON at the end of a line stays as it is: it may be the value of a span's attribute.
    """
    prefix = _LOGGER.match(line) if b'"msg":"ResourceSpans #' in line else None
    return _record(line[prefix.end() :]) if prefix else None


def _invalid_record(line: bytes) -> _Record | None:
    """One whose text is no Unicode. That stays so, for the reader of a span in it to repair."""
    try:
        members = json.loads(line.decode(errors=_BYTES))
    except (ValueError, RecursionError):
        return None
    texts = [members.get(key, "") for key in _Record.__struct_encode_fields__]
    if not all(type(text) is str for text in texts):
        return None
    return _Record(*(_NO_BYTE.sub("\udcff", text) for text in texts))


def without(prefix: bytes) -> Callable[[bytes], bytes]:
    """What takes a logger's prefix off a line that has one like it: its numbers may differ."""
    if len(prefix) > _PREFIX_MAX or not prefix.strip():
        return bytes
    shape = re.sub(rb"\d+", b"0", prefix)

    def bare(line: bytes) -> bytes:
        found = _like(shape).match(line)
        return line[found.end() :] if found else line

    return bare


@lru_cache(maxsize=64)
def _like(shape: bytes) -> re.Pattern[bytes]:
    words = (re.escape(word).replace(b"0", rb"\d++") for word in shape.split())
    return re.compile(rb"\s*+" + rb"\s++".join(words) + rb"\s?")
