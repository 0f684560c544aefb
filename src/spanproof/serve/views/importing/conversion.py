"""The bytes of a file → requests that the store takes. This runs in a child process.

The file's name is only a label, and is never opened. Defects that the checks report are kept,
unless the store cannot hold them; a note then says so.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from hashlib import blake2b
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import numpy as np
from starlette.responses import Response

from spanproof.errors import LimitError, NotATraceError, TraceError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.formats.histories.reading import histories_of, looks_like
from spanproof.formats.histories.spans_writer import spans_of
from spanproof.formats.how import AS_USUAL, How
from spanproof.formats.otlp.outline import read_outline, select_items
from spanproof.formats.otlp.protobuf_writer import Messages, encode
from spanproof.formats.readers import read_source
from spanproof.formats.reading import Reading
from spanproof.formats.source import allowance, source_of
from spanproof.formats.store.input import read_stored
from spanproof.formats.store.segments import MAGIC
from spanproof.page.documents.search import Imported
from spanproof.serve.judge.window import WEIGHT_MAX
from spanproof.serve.limits import Limits
from spanproof.serve.views.importing.ids import make_storable
from spanproof.serve.views.importing.route import Converted
from spanproof.serve.web import error_response
from spanproof.table import Table
from spanproof.table.mixed import Mixed

UNPACKED_BYTES_MAX: Final = 256 << 20
REQUEST_BYTES: Final = 1 << 19
_HEAD_BYTES: Final = 1 << 16
_GAPS_NAMED_MAX: Final = 10
_LINE_MAX: Final = 600
_HISTORY: Final = "history"  # as the format of a file
_NO_LEVEL: Final = (
    "a history promises no consistency level, so only what every level forbids is a finding; "
    "run `spanproof consistency` on the file to test linearizability or serializability"
)
_CHECK: Final = "run `spanproof check` on the file"


def convert_file(name: str, content: bytes, limits: Limits) -> Converted | Response:
    """The requests, or the refusal."""
    try:
        return _convert(name, content, limits.max_request_bytes)
    except TraceError as error:
        where = f"{name}:{error.place}" if error.place else name
        message = printable(f"{where}: {error.found}", _LINE_MAX)
        if error.hint:
            scope = " (on the command line)" if "--" in error.hint else ""
            message += f"\n  help: {printable(error.hint, _LINE_MAX)}{scope}"
        return error_response(413 if isinstance(error, LimitError) else 400, message)
    except (MemoryError, RecursionError):
        return error_response(413, f"{name}: too large, or nested too deeply\n  help: {_CHECK}")


def _convert(name: str, content: bytes, request_bytes_max: int) -> Converted:
    bytes_max = max(UNPACKED_BYTES_MAX, request_bytes_max)
    reading = _read(name, content, bytes_max)
    held, losses = make_storable(reading.in_spans().mixed)
    gaps = [*_describe_gaps(reading), *losses]
    notes = [*gaps, *reading.describe_skipped(), *reading.remarks]
    if reading.format == _HISTORY:
        gaps.append(_NO_LEVEL)
    counts = len(held.traces), len(held.logs), held.metrics.n_points
    if not any(counts):
        cause = losses[0] if losses else "it has no spans, log records or data points"
        raise TraceError(f"nothing to store: {cause}", hint=_CHECK)
    if sum(counts) > WEIGHT_MAX:
        notes.append(f"the server may check a large file in parts; {_CHECK} to check it whole")
    requests, size = [], 0
    for table in filter(len, held.tables):
        signal = table.signal.name
        if Messages(table).requests.sizes.sum() > bytes_max:  # a column holds a text only once
            raise LimitError(f"over {bytes_max:,} bytes as OTLP", hint=_CHECK)
        for data in _cut(signal, encode(table), min(REQUEST_BYTES, request_bytes_max)):
            if len(data) > request_bytes_max:
                raise LimitError(f"one item has over {request_bytes_max:,} bytes", hint=_CHECK)
            if (size := size + len(data)) > bytes_max:
                raise LimitError(f"over {bytes_max:,} bytes as OTLP", hint=_CHECK)
            requests.append((signal, data))
    notes = [printable(note, _LINE_MAX) for note in notes]
    return Converted(
        Imported(reading.format, *counts, notes), requests, printable("; ".join(gaps), _LINE_MAX)
    )


def _read(name: str, content: bytes, bytes_max: int) -> Reading:
    if content.startswith(MAGIC):
        with TemporaryDirectory() as directory:  # a segment is read only from a file
            (path := Path(directory, "segment")).write_bytes(content)
            return read_stored(str(path), How(max_bytes=bytes_max))
    source = source_of(name, content, max_bytes=allowance(len(content), None, bytes_max))
    try:
        return read_source(source, "", AS_USUAL)
    except NotATraceError:
        text = source.data.tobytes()
        if not looks_like(text[:_HEAD_BYTES].lstrip()):
            raise
    return _read_histories(text)


def _read_histories(text: bytes) -> Reading:
    """Ids come from the content, so that the histories of two files never mix."""
    digest = blake2b(text, digest_size=6).hexdigest()
    spans = Table.concat(
        spans_of(history, id=f"{label or 'history'} ({digest}-{number})")
        for number, (label, history) in enumerate(histories_of(text), 1)
    )
    return replace(Reading.of(Mixed(traces=spans)), format=_HISTORY, remarks=(_NO_LEVEL,))


def _describe_gaps(reading: Reading) -> Iterator[str]:
    for error in reading.left_out[:_GAPS_NAMED_MAX]:
        yield ": ".join(filter(None, ("the file is incomplete", error.place, error.found)))
    if more := reading.left_out[_GAPS_NAMED_MAX:]:
        yield f"the file has {plural(len(more), 'more gap')}"


def _cut(signal: str, data: bytes, size: int) -> Iterator[bytes]:
    """Halve a request until its parts have that size, or are mostly a repeated resource."""
    outline = read_outline(signal, data)
    n_items = outline.invalid.size
    if len(data) > size and n_items > 1:
        is_early = np.arange(n_items) < n_items // 2
        halves = [select_items(data, outline, keep) for keep in (is_early, ~is_early)]
        if sum(map(len, halves)) < 1.5 * len(data):
            del data
            while halves:
                yield from _cut(signal, halves.pop(0), size)
            return
    yield data
