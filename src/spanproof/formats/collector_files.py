"""Whether a file is a Collector's configuration, its log or its own metrics, and its lines.

Decides that by content. Refuses to know what they mean: topics/processes/collector/ does.
"""

from __future__ import annotations

import re
import sys
from collections import Counter
from collections.abc import Iterator
from functools import partial
from io import SEEK_END, BytesIO
from itertools import chain
from pathlib import Path
from typing import IO, Final, Literal, NamedTuple

import numpy as np

from spanproof.errors import LimitError, TraceError
from spanproof.formats.recognition import recognise
from spanproof.formats.source import (
    allowance,
    compression_of,
    gunzip,
    unpacks_too_far,
    unzstd_file,
)
from spanproof.guards.text import as_utf8

Kind = Literal[
    "configuration",
    "log",
    "scrape",
    "text",  # no reader knows its beginning, so it may be a log that others share
    "other",
]

_HEAD_BYTES: Final = 65536
PACKED_HEAD_BYTES: Final = 2**18  # zstd unpacks nothing before a whole block, of up to 128 KiB
_CHUNK_BYTES: Final = 2**20
_PRINTED_SPAN_BYTES: Final = 2**16
_LINE_BYTES_MAX: Final = 4 * 2**20  # a longer line comes in pieces
_OVERLAP_BYTES: Final = 128  # of such pieces, so that the words of a message are whole in one
_HOLE: Final = bytes(16)  # longer than the length before a message
_METRICS: Final = re.compile(  # how Prometheus's text begins, perhaps as it was pasted
    rb'(?:HTTP/.*?\n\r?\n|```\w*)?\s*(?:# (?:HELP|TYPE) \S++ |\{?"?otelcol[_.][\w.]++[ {"])',
    re.DOTALL,
)
_OWN_METRIC: Final = re.compile(rb'otelcol[_.](?:rec|proc|exp)[\w.]++[ {"]')
_OWN_SAMPLE: Final = re.compile(rb'(?m)(?:^|\r)[ \t]*+\{?"?' + _OWN_METRIC.pattern)
# What a Collector prints when it gives up (core, otelcol/collector.go and service/service.go).
LAST_WORDS: Final = (
    r"(?:collector server run finished with error: |Error: (?="
    r"failed to get config: cannot (?:unmarshal|resolve)|cannot start pipelines"
    r"|invalid configuration: (?:service|\w{1,12}s::|no \w{8} configuration|empty configuration)"
    r"|failed to (?:(?:build|start) (?:pipelines|extensions)|setup configuration components"
    r"|create (?:meter provider|tracer provider|resource:)|register process metrics"
    r"|shutdown (?:service after|the retiring))))"
)
_LOG: Final = re.compile(
    rb'otelcol\.component\.(?:id|kind)\\?":|service(?:@v0[\w.]{1,20})?/service\.go:\d'
    rb'|"kind\\?": ?\\?"(?:exporter|receiver|processor)\\?", ?\\?"(?:name|data_type)'
    rb"|otelconftelemetry/\w++\.go:\d|" + LAST_WORDS.encode()
)
_SECTION: Final = re.compile(  # in YAML, in JSON, or in the quoted text of a ConfigMap
    rb'(?m)(?:(?:^|\r)[ \t]*+"?|[{,] ?"?|\\n *+)(receivers|exporters|pipelines)"?:'
)
_DOCUMENT: Final = re.compile(rb'(?i)"(?:resource_?(?:spans|logs|metrics)|trace_?id)"\s*+:')
_WORDS: Final = (  # each mark above has one
    b"otelco", b"exporter", b"receiver", b"processor", b"service.go", b"Error: ", b"with error: ",
)  # fmt: skip
_OF_TELEMETRY: Final = (  # spans as they are printed or sent, or logs and metrics as they are sent
    b"ResourceSpans #", b"Trace ID  ", b"resourceSpans", b"resource_spans", b"resourceLogs",
    b"resourceMetrics",
)  # fmt: skip
_TRACE_IDS: Final = (b"traceId", b"traceID", b"TraceId", b"TraceID", b"trace_id")
_BINARY: Final = re.compile(rb"[\x00-\x08\x0e-\x1a]")


class File(NamedTuple):
    """`name` is what the user wrote; `path` is a copy if that is a pipe."""

    name: str
    path: Path
    kind: Kind
    is_found: bool = False  # in a folder or by a glob, and not named
    max_bytes: int | None = None  # what it may unpack to, if the user has said so

    @property
    def is_collectors(self) -> bool:
        return self.kind not in ("text", "other")


def identify(name: str, path: Path) -> File:
    """By its first bytes. What cannot be read is "other", so that its own reader says why."""
    if (head := _read_head(path)) is None:
        return File(name, path, "other")
    is_plain = not (_BINARY.search(head, 0, 512) or _DOCUMENT.search(head))
    return File(name, path, _find_kind(head) or ("text" if is_plain else "other"))


def may_be_collectors(beginning: bytes) -> bool:
    """By the first bytes of a pipe. The Collector's own metrics may follow other ones."""
    head = _unpack_head(BytesIO(beginning)) or b""
    return bool(_find_kind(head)) or _is_prometheus(head)


def search(file: File) -> list[File]:
    """The file under each kind that it has anywhere: a scrape may follow a log. Raises TraceError.

    What stays "other" has not been searched: it is no text, or it is a named file of traces.
    """
    if file.kind == "configuration" or (file.kind == "other" and not _is_searchable(file)):
        return [file]
    kinds: set[Kind] = {file.kind} if file.is_collectors else set()
    sections: set[bytes] = set()
    for lines in filter(_has_words, read_lines(file)):
        if "log" not in kinds and _LOG.search(lines):
            kinds.add("log")
        if "scrape" not in kinds and _OWN_METRIC.search(lines) and _OWN_SAMPLE.search(lines):
            kinds.add("scrape")
        if not kinds:
            sections.update(_SECTION.findall(lines))
    if kinds:
        return [file._replace(kind=kind) for kind in sorted(kinds)]
    is_configuration = file.kind == "text" and len(sections) > 1
    return [file._replace(kind="configuration" if is_configuration else "text")]


def _is_searchable(file: File) -> bool:
    head = _read_head(file.path)
    if head is None or _BINARY.search(head, 0, 512):
        return False
    return file.is_found or not may_hold_spans(file)


def _has_words(text: bytes) -> bool:
    return any(word in text for word in _WORDS)


def _find_kind(head: bytes) -> Kind | None:
    """None if these first bytes are of none of the three."""
    if not _has_words(head) or _BINARY.search(head, 0, 512):
        return None
    if _is_prometheus(head):
        return "scrape" if _OWN_METRIC.search(head) else None
    if _LOG.search(head):
        return None if _has_own_reader(head) else "log"
    sections = set(_SECTION.findall(head))
    is_other = len(sections) <= 1 or _DOCUMENT.search(head) or _has_own_reader(head)
    return None if is_other else "configuration"


def _is_prometheus(head: bytes) -> bool:
    return bool(_METRICS.match(head))


def _has_own_reader(head: bytes) -> bool:
    """A shared log may also hold the lines of a Raft library, say. Any JSON is taken for OTLP."""
    try:
        return recognise(np.frombuffer(head, np.uint8)) != "otlp-json"
    except TraceError:
        return False


def may_hold_spans(file: File) -> bool:
    """Anywhere in it; also if it breaks off, since the reader of traces can keep going."""
    try:
        return any(map(_has_spans, _read_overlapping(file)))
    except TraceError:
        return True


def _read_overlapping(file: File) -> Iterator[bytes]:
    """A span that is printed on many lines is whole in one of these texts."""
    text = b""
    for lines in read_lines(file):
        text += lines
        if len(text) >= _CHUNK_BYTES:
            yield text
            text = text[-_PRINTED_SPAN_BYTES:].partition(b"\n")[2]
    yield text


def _has_spans(text: bytes) -> bool:
    """Any message may name a trace, so an id alone shows no span."""
    if any(mark in text for mark in _OF_TELEMETRY):
        return True
    if not any(key in text for key in _TRACE_IDS):
        return False
    from spanproof.formats.printed.sifting import sift

    found = sift(text)
    return bool(found.pieces or found.broken or found.unread)


def _read_head(path: Path) -> bytes | None:
    try:
        if not path.is_file():
            return None
        with path.open("rb") as file:
            return _unpack_head(file)
    except (OSError, ValueError):
        return None


def _unpack_head(file: IO[bytes]) -> bytes | None:
    head = b""
    try:
        for piece in _as_text(_read_unpacked(file, _HEAD_BYTES)):
            head += piece
            if len(head) >= _HEAD_BYTES:
                break
    except TraceError:
        return head or None
    return head[:_HEAD_BYTES]


def read_lines(file: File) -> Iterator[bytes]:
    """The unpacked file in chunks of whole lines. Raises TraceError."""
    try:
        with file.path.open("rb") as stored:
            yield from _join_lines(_as_text(_read_unpacked(stored, _CHUNK_BYTES, file.max_bytes)))
    except OSError as error:
        raise TraceError(error.strerror or str(error), "", "check the path", file.name) from None
    except LimitError as error:
        raise error.within(file.name) from None
    except TraceError as error:
        raise TraceError(error.found, error.place, "fetch it again", file.name) from None


def _as_text(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """logrotate's `copytruncate` leaves NUL bytes for the old lines, unless the writer appends."""
    if (head := next(pieces, b"")).startswith(_HOLE):
        stripped = (piece.lstrip(b"\0") for piece in chain([head], pieces))
        head = next(filter(None, stripped), head)
    return as_utf8(chain([head], pieces))


def _join_lines(pieces: Iterator[bytes]) -> Iterator[bytes]:
    rest = b""
    for piece in pieces:
        lines, newline, begun = piece.rpartition(b"\n")
        if newline:
            yield rest + lines + newline
            rest = b""
        rest += begun
        if len(rest) > _LINE_BYTES_MAX:
            yield rest
            rest = rest[-_OVERLAP_BYTES:]
    yield rest


def _limit(pieces: Iterator[tuple[bytes, int]], size: int, most: int | None) -> Iterator[bytes]:
    """By default only the ratio to the stored size is limited, since nothing is kept."""
    allowed, total = allowance(size, most, sys.maxsize), 0
    for piece, at in pieces:
        total += len(piece)
        if total > allowed:
            raise unpacks_too_far(allowed, total, at, explicit=most is not None)
        yield piece


def _read_unpacked(file: IO[bytes], n_bytes: int, max_bytes: int | None = None) -> Iterator[bytes]:
    def read_at(at: int, n: int) -> bytes:
        file.seek(at)
        return file.read(n)

    magic, size = read_at(0, 4), file.seek(0, SEEK_END)
    compression, pieces = compression_of(magic), iter(partial(file.read, n_bytes), b"")
    file.seek(0)
    if compression == "gzip":
        yield from _limit(gunzip(read_at, size, Counter()), size, max_bytes)
    elif compression == "zstd":
        yield from _limit(unzstd_file(file, size), size, max_bytes)
    else:
        yield from pieces
