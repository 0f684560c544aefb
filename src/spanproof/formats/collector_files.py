"""Whether a file is a Collector's configuration, its log or its own metrics, and its lines.

Decides that by content. Refuses to know what they mean: topics/processes/collector/ does.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from io import SEEK_END, BytesIO
from pathlib import Path
from typing import IO, Final, Literal, NamedTuple

import numpy as np

from spanproof.errors import TraceError
from spanproof.formats.recognition import recognise
from spanproof.formats.source import compression_of, gunzip, unzstd_file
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
_LINE_BYTES_MAX: Final = 4 * 2**20  # a longer line is no message about data, and is cut
_METRICS: Final = re.compile(  # how Prometheus's text begins, perhaps as it was pasted
    rb'(?:HTTP/.*?\n\r?\n|```\w*)?\s*(?:# (?:HELP|TYPE) \S++ |\{?"?otelcol[_.][\w.]++[ {"])',
    re.DOTALL,
)
_OWN_METRIC: Final = re.compile(rb'otelcol[_.](?:rec|proc|exp)[\w.]++[ {"]')
_LOG: Final = re.compile(
    rb'otelcol\.component\.(?:id|kind)\\?":|service(?:@v0[\w.]{1,20})?/service\.go:\d'
    rb'|"kind\\?": ?\\?"(?:exporter|receiver|processor)\\?", ?\\?"(?:name|data_type)'
    rb"|otelconftelemetry/\w++\.go:\d"
)
_SECTION: Final = re.compile(  # in YAML, in JSON, or in the quoted text of a ConfigMap
    rb'(?m)(?:(?:^|\r)[ \t]*+"?|[{,] ?"?|\\n *+)(receivers|exporters|pipelines)"?:'
)
_DOCUMENT: Final = re.compile(rb'(?i)"(?:resource_?(?:spans|logs|metrics)|trace_?id)"\s*+:')
_WORDS: Final = (b"otelco", b"exporter", b"receiver", b"service.go")  # each mark above has one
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


def search(file: File) -> File:
    """Text in which a Collector's lines come late gets its kind too."""
    if file.kind != "text":
        return file
    is_metrics = _is_prometheus(_read_head(file.path) or b"")
    with suppress(OSError, TraceError):
        if any(map((_OWN_METRIC if is_metrics else _LOG).search, read_lines(file.path))):
            return file._replace(kind="scrape" if is_metrics else "log")
    return file


def _find_kind(head: bytes) -> Kind | None:
    """None if these first bytes are of none of the three."""
    if not any(word in head for word in _WORDS) or _BINARY.search(head, 0, 512):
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
        return any(map(_has_spans, _read_overlapping(file.path)))
    except (OSError, TraceError):
        return True


def _read_overlapping(path: Path) -> Iterator[bytes]:
    """A span that is printed on many lines is whole in one of these texts."""
    text = b""
    for lines in read_lines(path):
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
        for piece in as_utf8(_read_unpacked(file, _HEAD_BYTES)):
            head += piece
            if len(head) >= _HEAD_BYTES:
                break
    except TraceError:
        return head or None
    return head[:_HEAD_BYTES]


def read_lines(path: Path) -> Iterator[bytes]:
    """The unpacked file in chunks of whole lines. Raises OSError and TraceError."""
    rest = b""
    with path.open("rb") as file:
        for piece in as_utf8(_read_unpacked(file, _CHUNK_BYTES)):
            lines, newline, begun = piece.rpartition(b"\n")
            if newline:
                yield rest + lines + newline
                rest = b""
            rest = (rest + begun)[:_LINE_BYTES_MAX]
    yield rest


def _read_unpacked(file: IO[bytes], n_bytes: int) -> Iterator[bytes]:
    def read_at(at: int, n: int) -> bytes:
        file.seek(at)
        return file.read(n)

    magic, size = read_at(0, 4), file.seek(0, SEEK_END)
    compression, pieces = compression_of(magic), iter(partial(file.read, n_bytes), b"")
    file.seek(0)
    if compression == "gzip":
        yield from (piece for piece, _ in gunzip(read_at, size, Counter()))
    elif compression == "zstd":
        yield from (piece for piece, _ in unzstd_file(file, size))
    else:
        yield from pieces
