"""Records whose oneof or body came in several parts, written as one.

Protobuf lets a message be given twice: the parts merge, and in a oneof a later member takes an
earlier one away with all that was in it. Columns cannot take rows back, so the decoder stops at
such a record, which no exporter writes, and goes on with what stands here.
Source: protobuf.dev, "Encoding", Last One Wins.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import TraceError
from spanproof.formats.otlp.wire import Wire
from spanproof.table.values import pieces
from spanproof.vocabulary.otlp import WireType
from spanproof.vocabulary.protobuf import block

_MEMBERS: Final = {"metrics": (5, 7, 9, 10, 11), "logs": (5,)}
_PATH: Final = (1, 2, 2)  # fields that lead from a request to its records


def joined(
    wire: Wire, starts: Int64, ends: Int64, message: int, position: int, signal: str
) -> tuple[Wire, Int64, Int64]:
    """The messages from a position on, every record's parts joined; those before it are gone.

    What is broken stays as it is. Places within the new bytes are not those in the file.
    Linear in the bytes, in Python.
    """
    written, edges = bytearray(), [0]
    for i in range(message, starts.size):
        begin = position if i == message else int(starts[i])
        content = wire.data[begin : int(ends[i])].tobytes()
        written += _within(content, _PATH, lambda record: _record(record, _MEMBERS[signal]))
        edges.append(len(written))
    after = np.concatenate([np.zeros(message, np.int64), np.array(edges, np.int64)])
    return replace(wire, data=np.frombuffer(written, np.uint8)), after[:-1], after[1:]


def _within(message: bytes, path: tuple[int, ...], change: Callable[[bytes], bytes]) -> bytes:
    """The message with every one that the path leads to changed."""
    if not path:
        return change(message)
    written, done = bytearray(), 0
    try:
        for number, kind, start, begin, end in pieces(message):
            if (number, kind) == (path[0], WireType.LEN):
                written += message[done:start]
                written += block(number, _within(message[begin:end], path[1:], change))
                done = end
    except TraceError:
        pass  # the decoder says where, and what
    return bytes(written + message[done:])


def _record(record: bytes, members: tuple[int, ...]) -> bytes:
    """With the contents of the last member, as often as it was given without another between."""
    rest, content, last, done = bytearray(), bytearray(), 0, 0
    try:
        for number, kind, start, begin, end in pieces(record):
            if number in members and kind == WireType.LEN:
                rest += record[done:start]
                if number != last:
                    content.clear()
                content += record[begin:end]
                last, done = number, end
    except TraceError:
        pass
    return (block(last, bytes(content)) if last else b"") + bytes(rest + record[done:])
