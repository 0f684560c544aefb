"""From a file to its tables: unpack it, recognise its format, and ask that format's reader.

Text that cannot be read as it stands is sifted for traces (`printed/`), and read piece by piece.
Spans are not normalised here.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.errors import LimitError, NotATraceError, TraceError
from spanproof.formats.damage import LOST_BEGINNING, begins_within_json, classify_refusal
from spanproof.formats.dispatch import READERS, prepare_gaps, read_as, read_otlp_json
from spanproof.formats.how import AS_USUAL, How
from spanproof.formats.otlp import frames
from spanproof.formats.reading import (
    SEGMENT,
    STORE,
    Reading,
    Unsettled,
    count_signals,
    make_reading,
    read_wires,
)
from spanproof.formats.recognition import (
    LOG,
    find_late_log,
    may_be_text,
    recognise,
)
from spanproof.formats.source import (
    Source,
    is_long_file,
    is_stored,
    locate,
    open_source,
    source_of,
)
from spanproof.table.mixed import Mixed

__all__ = [
    "READERS",
    "SEGMENT",
    "STORE",
    "Reading",
    "Unsettled",
    "count_signals",
    "read_bytes",
    "read_document",
    "read_file",
    "read_source",
    "read_wires",
]

_ANSWERED: Final = ("jaeger", "langfuse", "grafana")  # and Tempo's OTLP


def read_file(path: str, how: How = AS_USUAL, trace: str = "") -> Reading:
    """One file ("-" is standard input) as a table; with `log_regex`, a log with vector clocks.

    Raises TraceError with file and place where it cannot be read whole; with `keep_going`
    the readable rest, and `left_out` says what is missing. Time linear in the input, memory
    at most about 3 times the unpacked input.

    A server's directory counts as a file, with its copies. Given `trace`, a whole trace id, only
    its requests that may have that trace are read.
    """
    if is_stored(path := locate(path)):
        from spanproof.formats.store.input import read_stored

        return read_stored(path, how, trace)
    try:
        if (reading := _read_long_stream(path, how)) is not None:
            return reading
        source = open_source(path, max_bytes=how.max_bytes, keep_going=how.keep_going)
        return read_source(source, "", how)
    except TraceError as error:
        raise error.within(str(locate(path))) from None


def _read_long_stream(path: str, how: How) -> Reading | None:
    """A large file of delimited protobuf, which need not be in memory.

    None for any other, and for malformed messages: only the whole file has their places.
    """
    if _find_asked_format(how) or not is_long_file(path, how.max_bytes):
        return None
    from spanproof.formats.otlp.streams import read_stream

    if (stream := read_stream(path, how)) is None:
        return None
    try:
        reading = read_wires(stream.source, stream.framing, stream.wires, how, stream.traces)
    except TraceError:
        return None
    return None if len(reading.left_out) > len(stream.source.left_out) else reading


def read_bytes(path: str, content: bytes, how: How = AS_USUAL, name: str = "") -> Reading:
    """As `read_file`, of a file that is in memory; `name` is its format's, if that is known."""
    try:
        source = source_of(path, content, max_bytes=how.max_bytes, keep_going=how.keep_going)
        return read_source(source, name, how)
    except TraceError as error:
        raise error.within(path) from None


def read_source(source: Source, name: str, how: How) -> Reading:
    """As it stands; else the traces within it; else, with `keep_going`, what can be read."""
    _remove_hole(source, how)
    if name := name or _find_asked_format(how):
        return read_as(source, name, how)
    spare = replace(source) if how.keep_going else source  # a reader lets go of the bytes
    try:
        name = recognise(source.data)
        if not _is_json(name):
            return read_as(source, name, how)
        return _read_answers(source, name, replace(how, keep_going=False))
    except TraceError as error:
        if isinstance(error, LimitError) and not how.keep_going:
            raise
        refusal = error
    return _read_refused(spare, name, how, refusal)


def _read_refused(spare: Source, name: str, how: How, refusal: TraceError) -> Reading:
    """`name` is the format whose reader has refused it, or "" if none was recognised."""
    is_text = may_be_text(spare.data) and (name in {"", frames.SINGLE} or _is_json(name))
    try:
        if is_text and (sifted := _sifted(spare, name, how)):
            return sifted
    except NotATraceError as error:
        raise classify_refusal(error, spare) from None
    if is_text and (log := find_late_log(spare.data.tobytes())):  # its first lines were others
        return read_as(spare, log, how)
    if is_text or not name:
        refusal = classify_refusal(refusal, spare)
    is_other = name == "otlp-json" and isinstance(refusal, NotATraceError)  # as any JSON is named
    if how.keep_going and _is_json(name) and not is_other:
        return _read_answers(spare, name, how)
    raise refusal


def _find_asked_format(how: How) -> str:
    """The format that an option implies, or ""."""
    asked = {"lines": how.monitor, "consensus-log": how.log_map, LOG: how.log_regex}
    return next((name for name, by in asked.items() if by is not None), "")


def _remove_hole(source: Source, how: How) -> None:
    """Text behind NUL bytes: its file was truncated under a writer, as by `copytruncate`."""
    if source.data[:4].any() or not (
        n := int(np.argmax(source.data != 0) if source.data.size else 0)
    ):
        return
    if may_be_text(source.data[n:]):
        hint = "it was truncated while it was written; --keep-going checks the rest"
        error = TraceError(f"{n:,} NUL bytes replace the beginning of the file", "byte 0", hint)
        if not how.keep_going:
            raise error
        source.left_out.append(error)
        source.data = source.data[n:]


def _read_answers(source: Source, name: str, how: How) -> Reading:
    """JSON, and what it says that it lacks if it is a backend's answer."""
    if name.startswith("otlp-json"):
        return read_otlp_json(source, name, how, may_be_answers=True)
    if not name.startswith(_ANSWERED):
        return read_as(source, name, how)
    add_gaps = prepare_gaps(source)
    return add_gaps(read_as(source, name, how))


def read_document(source: Source, how: How) -> Reading:
    """OTLP/JSON as it stands, without looking for traces within other text."""
    return _read_answers(source, "otlp-json", how)


def _is_json(name: str) -> bool:
    return name.startswith(
        ("otlp-json", "jaeger", "zipkin", "langfuse", "grafana", "clickhouse-json")
    )


def _sifted(source: Source, tried: str, how: How) -> Reading | None:
    """The traces within a text; None where that tells nothing new to the reader that was tried."""
    from spanproof.formats.printed.sifting import sift
    from spanproof.formats.unread import named

    sifted = sift(source.data.tobytes())
    if not sifted.pieces and (other := named(source.data)):
        raise other
    if not sifted.is_news(tried):
        return None
    if not sifted.pieces:  # prose may quote a part of a trace
        raise NotATraceError(sifted.broken[0].found, sifted.broken[0].place)
    if sifted.broken and not how.keep_going:
        raise sifted.broken[0]
    parts, left_out = [], sifted.broken + sifted.gaps()
    if not left_out and begins_within_json(source.data):
        left_out.append(TraceError(LOST_BEGINNING, "byte 0"))
    for text in sifted.texts():
        part = replace(
            source, data=np.frombuffer(text.json, np.uint8), notes=Counter(), left_out=[]
        )
        try:
            parts.append(read_as(part, text.format, how))
        except TraceError as error:
            raise text.placed(error) from None
        left_out += (text.placed(e) if e.place else e for e in parts[-1].left_out)
    name = "+".join(part.format for part in parts)
    whole = make_reading(source, name, {}, Mixed.concat(part.mixed for part in parts))
    return replace(
        whole,
        notes=sum((part.notes for part in parts), whole.notes + sifted.notes),
        left_out=(*whole.left_out, *(error.within(source.path) for error in left_out)),
    )
