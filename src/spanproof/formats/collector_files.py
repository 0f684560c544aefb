"""Whether a file is a Collector's configuration, its log or its own metrics, and its lines.

Decides that by content. Refuses to know what they mean: topics/processes/collector/ does.
"""

from __future__ import annotations

import codecs
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final, Literal, NamedTuple

import numpy as np

from spanproof.errors import TraceError
from spanproof.formats.recognition import recognise
from spanproof.formats.source import compression_of, gunzip, unzstd_file

Kind = Literal[
    "configuration",
    "log",
    "scrape",
    "text",  # no reader knows its beginning, so it may be a log that others share
    "other",
]

HEAD_BYTES: Final = 65536
_CHUNK_BYTES: Final = 2**20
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
_UTF16: Final = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)  # as PowerShell's > writes
_OF_TELEMETRY: Final = (  # spans as they are printed or sent, or logs and metrics as they are sent
    b"ResourceSpans #", b"Trace ID  ", b"resourceSpans", b"resource_spans", b"resourceLogs",
    b"resourceMetrics", b"traceId", b"traceID", b"TraceId", b"TraceID", b"trace_id",
)  # fmt: skip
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
    return File(name, path, find_kind(head) or ("text" if is_plain else "other"))


def search(file: File) -> File:
    """Text in which a Collector's lines come late gets its kind too."""
    if file.kind != "text":
        return file
    is_metrics = is_prometheus(_read_head(file.path) or b"")
    with suppress(OSError, TraceError):
        if any(map((_OWN_METRIC if is_metrics else _LOG).search, read_lines(file.path))):
            return file._replace(kind="scrape" if is_metrics else "log")
    return file


def find_kind(head: bytes) -> Kind | None:
    """None if these first bytes are of none of the three."""
    if not any(word in head for word in _WORDS) or _BINARY.search(head, 0, 512):
        return None
    if is_prometheus(head):
        return "scrape" if _OWN_METRIC.search(head) else None
    if _LOG.search(head):
        return None if _has_own_reader(head) else "log"
    sections = set(_SECTION.findall(head.removeprefix(codecs.BOM_UTF8)))
    is_other = len(sections) <= 1 or _DOCUMENT.search(head) or _has_own_reader(head)
    return None if is_other else "configuration"


def is_prometheus(head: bytes) -> bool:
    return bool(_METRICS.match(head.removeprefix(codecs.BOM_UTF8)))


def _has_own_reader(head: bytes) -> bool:
    """A shared log may also hold the lines of a Raft library, say. Any JSON is taken for OTLP."""
    try:
        return recognise(np.frombuffer(head, np.uint8)) != "otlp-json"
    except TraceError:
        return False


def may_hold_spans(file: File) -> bool:
    """Anywhere in it; also if it breaks off, since the reader of traces can keep going."""
    try:
        return any(map(_has_spans, read_lines(file.path)))
    except (OSError, TraceError):
        return True


def _has_spans(text: bytes) -> bool:
    return any(mark in text for mark in _OF_TELEMETRY)


def _read_head(path: Path) -> bytes | None:
    head = b""
    try:
        if not path.is_file():
            return None
        for piece in _read_unpacked(path, HEAD_BYTES):
            head += piece
            if len(head) >= HEAD_BYTES:
                break
    except (OSError, ValueError, TraceError):
        return head or None
    return head[:HEAD_BYTES]


def read_lines(path: Path) -> Iterator[bytes]:
    """The unpacked file in chunks of whole lines. Raises OSError and TraceError."""
    rest = b""
    for piece in _read_unpacked(path, _CHUNK_BYTES):
        lines, newline, begun = piece.rpartition(b"\n")
        if newline:
            yield rest + lines + newline
            rest = b""
        rest = (rest + begun)[:_LINE_BYTES_MAX]
    yield rest


def _read_unpacked(path: Path, n_bytes: int) -> Iterator[bytes]:
    def read_at(at: int, n: int) -> bytes:
        file.seek(at)
        return file.read(n)

    with path.open("rb") as file:
        magic, size = read_at(0, 4), path.stat().st_size
        compression, pieces = compression_of(magic), iter(partial(file.read, n_bytes), b"")
        file.seek(0)
        if compression == "gzip":
            yield from (piece for piece, _ in gunzip(read_at, size, Counter()))
        elif compression == "zstd":
            yield from (piece for piece, _ in unzstd_file(file, size))
        elif magic.startswith(_UTF16):
            yield from (text.encode() for text in codecs.iterdecode(pieces, "utf-16", "replace"))
        else:
            yield from pieces
