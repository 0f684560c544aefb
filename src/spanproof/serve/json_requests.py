"""An OTLP/JSON request → the protobuf that its sender could have sent instead.

The JSON reader notes in a field of its own how a record was spelled. That field is removed, so
that a span is the same whichever way it came, and a retry in another encoding is kept once.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import Final, NamedTuple

import msgspec
import numpy as np

from spanproof.errors import NotATraceError, TraceError
from spanproof.formats.otlp.json_reader import is_value, to_wire
from spanproof.formats.unicode import repair_json
from spanproof.serve.protobuf_items import ITEM_PATH
from spanproof.table.values import pieces
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import DIALECT_FIELD
from spanproof.vocabulary.protobuf import block, varint

LEFT_OUT_MAX: Final = 100_000  # bounds the time and the memory of a repair
_DIALECT_TAG: Final = varint(DIALECT_FIELD << 3)
_NO_TRACE_ID: Final = block(1, b"")  # the last of two fields counts
_SIGNALS: Final = {b"Spans": "traces", b"Metrics": "metrics", b"Logs": "logs"}
_SIGNAL_KEY: Final = re.compile(rb'"resource(Spans|Metrics|Logs)"')
# Keys in lower case and without underscores: the lists of items, and those on the way to them.
_ITEMS: Final = {"traces": "spans", "metrics": "datapoints", "logs": "logrecords"}
_AROUND_ITEMS: Final = re.compile(
    "(resource|scope|instrumentationlibrary)(spans|metrics|logs)|batches|trace"
    "|metrics|gauge|sum|summary|(exponential)?histogram"
)


class Converted(NamedTuple):
    """The protobuf, the reader's notes, and an error for each part that it left out."""

    data: bytes
    notes: Counter[str]
    left_out: list[TraceError]


def convert_json(signal: str, body: bytes, *, lines: bool = False) -> Converted | None:
    """None for an object that has only unknown keys, which must be ignored. Raises TraceError.

    A span with an id that is neither hex nor base64 loses its trace id, and so is rejected.
    """
    text = np.frombuffer(body, np.uint8)
    wire = to_wire(text, signal, lines=lines, keep_going=True, left_out_max=LEFT_OUT_MAX)
    if not wire.data.size and wire.left_out and isinstance(wire.left_out[0], NotATraceError):
        if body.lstrip().startswith(b"{") and is_value(text):
            return None
        raise wire.left_out[0]
    data = _remove_dialects(wire.data.tobytes(), signal, ITEM_PATH)
    return Converted(data, wire.notes, wire.left_out)


def guess_json_signal(body: bytes) -> str:
    """The signal whose key comes first; else empty."""
    found = _SIGNAL_KEY.search(body)
    return _SIGNALS[found[1]] if found else ""


def count_json_items(signal: str, body: bytes, *, lines: bool) -> int | None:
    """The spans, log records or data points, whatever their form; None if this is not JSON."""
    text = repair_json(body).text
    try:
        documents = filter(bytes.strip, text.split(b"\n")) if lines else [text]
        return sum(_count(msgspec.json.decode(one, type=msgspec.Raw), signal) for one in documents)
    except (msgspec.DecodeError, RecursionError):
        return None


def _count(value: msgspec.Raw, signal: str, key: str = "") -> int:
    """Only one level is decoded at a time, and nothing within an item."""
    opening = bytes(memoryview(value)[:1])
    if opening == b"[":
        members = msgspec.json.decode(value, type=list[msgspec.Raw])
        return len(members) if key == _ITEMS[signal] else sum(_count(m, signal) for m in members)
    if opening != b"{":
        return 0
    fields = msgspec.json.decode(value, type=dict[str, msgspec.Raw])
    plain = ((name.replace("_", "").lower(), member) for name, member in fields.items())
    return sum(
        _count(member, signal, name)
        for name, member in plain
        if name == _ITEMS[signal] or _AROUND_ITEMS.fullmatch(name)
    )


def _remove_dialects(message: bytes, signal: str, path: tuple[int, ...]) -> bytes:
    if _DIALECT_TAG not in message:
        return message
    kept = []
    for number, _, start, content, end in pieces(message):
        if path and number == path[0]:
            kept.append(block(number, _remove_dialects(message[content:end], signal, path[1:])))
        elif number != DIALECT_FIELD:
            kept.append(message[start:end])
        elif signal == "traces" and message[content] & Dialect.TEXT_ID:
            kept.append(_NO_TRACE_ID)
    return b"".join(kept)
