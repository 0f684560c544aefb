"""Where the messages of a protobuf file begin and end: one message, or a delimited stream.

Two framings occur: a varint length before each message, and the Collector's file exporter's
four bytes, big-endian; in the latter each message may be zstd-compressed by itself.
Decided by content: a framing fits if its first message is cut out by it exactly, or has
zstd's mark. A stream that breaks off later is still that stream, broken. Frames of JSON do not come
here: `framed_json.py` has made lines of them.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from spanproof.arrays import Bytes
from spanproof.errors import LimitError, TraceError, exceeded_size
from spanproof.formats.framed_json import cut_off
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.source import allowance, unzstd
from spanproof.vocabulary.protobuf import read_varint

SINGLE, VARINT, BE32, BE32_ZSTD = (
    "otlp-protobuf",
    "otlp-protobuf-varint-delimited",
    "otlp-protobuf-be32-delimited",
    "otlp-protobuf-be32-delimited-zstd-each",
)
_ZSTD = b"\x28\xb5\x2f\xfd"
_FIRST_TAG = 0x0A  # field 1 with a length: resource_spans, and its like in other signals
_FIXED_BYTES = {1: 8, 5: 4}  # by wire type
LENGTH_BYTES_MAX = 5  # of the varint of a tag or a length


def measure_field(data: bytes | memoryview, at: int, end: int) -> tuple[int, int, int]:
    """(tag, where its content begins, its length). It begins at −1 if it is broken or a group."""
    tag, at = read_varint(data, at, min(end, at + LENGTH_BYTES_MAX))
    if tag < 8 or tag & 7 not in (0, 1, 2, 5):
        return tag, -1, 0
    if tag & 7 in _FIXED_BYTES:
        return tag, at, _FIXED_BYTES[tag & 7]
    if tag & 7 == 2:
        size, at = read_varint(data, at, min(end, at + LENGTH_BYTES_MAX))
        return tag, at, size
    _value, after = read_varint(data, at, min(end, at + 10))
    return (tag, -1, 0) if after < 0 else (tag, at, after - at)


def fields(data: Bytes, at: int, end: int) -> Iterator[tuple[int, int, int, int]]:
    """(number, wire type, content's begin, its end) of a message's fields.

    Ends early, without the last field, where the bytes are no message; groups are not entered.
    """
    view = data.data
    while at < end:
        tag, at, size = measure_field(view, at, end)
        if at < 0 or size > end - at:
            return
        yield tag >> 3, tag & 7, at, at + size
        at += size


def is_message(data: Bytes, at: int, end: int) -> bool:
    """Whether the bytes are, at their top level, a request: fields to the end, the first one 1."""
    if at == end:
        return True
    if data[at] != _FIRST_TAG:
        return False
    reached = at
    for _number, _wire, _begin, after in fields(data, at, end):
        reached = after
    return reached == end


def recognise(data: Bytes) -> str | None:
    """The framing's name, or None where the bytes are no OTLP protobuf at all."""
    n = data.size
    if n > 4:
        size = int.from_bytes(data[:4].tobytes())
        if size > 4 and data[4:8].tobytes() == _ZSTD:
            return BE32_ZSTD
        if 0 < size <= n - 4 and is_message(data, 4, 4 + size):
            return BE32
    single = data[0] == _FIRST_TAG
    if single and is_message(data, 0, n):
        return SINGLE
    size, begin = read_varint(data.data, 0, LENGTH_BYTES_MAX)
    if begin > 0 and 0 < size <= n - begin and is_message(data, begin, begin + size):
        return VARINT
    return SINGLE if single else None


def cut(data: Bytes, framing: str, *, max_bytes: int | None, keep_going: bool) -> Wire:
    """The stream's messages. Raises TraceError where the stream breaks off.

    With `keep_going` the messages before the break are kept, the rest is in `left_out`.
    `max_bytes` bounds what messages compressed one by one may unpack to, together; None: as
    much as a compressed file of that size may.
    """
    if framing == SINGLE:
        return Wire(data=data, starts=np.zeros(1, np.int64), ends=np.array([data.size], np.int64))
    wire = cut_whole_frames(data, framing)
    if (at := int(wire.ends.max(initial=0))) < data.size:
        if not keep_going:
            raise cut_off(at)
        wire.left_out.append(cut_off(at))
    if framing == BE32_ZSTD:
        return _unpacked(wire, allowance(data.size, max_bytes), keep_going=keep_going)
    return wire


def cut_whole_frames(data: Bytes, framing: str) -> Wire:
    """The messages of a delimited stream that end within these bytes."""
    from spanproof.kernels.otlp_frames import find_frames

    none = np.zeros(0, np.int64)
    starts, ends = np.empty((2, find_frames(data, framing == VARINT, none, none)), np.int64)
    find_frames(data, framing == VARINT, starts, ends)
    return Wire(data=data, starts=starts, ends=ends)


def unpacks_too_far(allowed: int, at: int) -> LimitError:
    """The error for the compressed frame with which they exceed what is allowed."""
    return exceeded_size(
        f"unpacks to over {allowed:,} bytes",
        f"byte {at}",
        "--max-bytes N allows more",
        max_bytes=allowed,
    )


def _unpacked(packed: Wire, allowed: int, *, keep_going: bool) -> Wire:
    data, left_out = packed.data, packed.left_out
    whole, bounds = bytearray(), []
    for start, end in zip(packed.starts.tolist(), packed.ends.tolist(), strict=True):
        before = len(whole)
        try:
            for piece, _at in unzstd(data[start:end]):
                whole += piece
                if len(whole) > allowed:
                    break
        except TraceError as error:
            broken = TraceError(error.found, f"byte {start}", error.hint)
            if not keep_going:
                raise broken from None
            left_out.append(broken)
            del whole[before:]
            continue
        if len(whole) > allowed:
            raise unpacks_too_far(allowed, start)
        bounds.append((before, len(whole)))
    return Wire(
        data=np.frombuffer(whole, np.uint8),
        starts=np.array([b for b, _ in bounds], np.int64),
        ends=np.array([e for _, e in bounds], np.int64),
        left_out=left_out,
    )
