"""Requests of spans as OTLP/JSON without a table, in documents of any groups of their spans.

The JSON equals that of `json_writer`, but for the order of keys. That writer spends tens of
milliseconds before its first span, and cannot give a document for each trace.
"""

from __future__ import annotations

import io
from collections.abc import Iterator
from functools import cache
from operator import itemgetter
from typing import Final

import msgspec
import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.formats.otlp.json_objects import read_objects
from spanproof.kernels import protobuf_json as k
from spanproof.vocabulary.otlp import FIELDS, WIRE_TYPE, Message, Type

_OPENING: Final = b'{"resourceSpans":['
_CLOSING: Final = b"]}"
_KINDS: Final = np.array([Message.RESOURCE_SPANS, Message.SCOPE_SPANS, Message.SPAN], np.int32)
_CHUNK_BYTES: Final = 2**18  # of protobuf that is written at once
_LIST_OF: Final[dict[int, str]] = {
    Message.RESOURCE_SPANS: "scopeSpans",
    Message.SCOPE_SPANS: "spans",
}
_TYPES: Final = {
    Type.MESSAGE: k.MESSAGE, Type.STRING: k.STRING, Type.ID: k.HEX, Type.UINT32: k.UINT32,
    Type.ENUM: k.ENUM, Type.FIXED32: k.FIXED32, Type.FIXED64: k.FIXED64, Type.INT64: k.INT64,
    Type.BOOL: k.BOOL,
}  # fmt: skip


class SpanTexts:
    """The spans of a request that `read_outline` has accepted.

    `span_ids` has a number for each span, which is the same for equal ids of 8 bytes.
    """

    def __init__(self, request: bytes | bytearray) -> None:
        self._data = np.frombuffer(request, np.uint8)
        self._parts = parts = _list_parts(self._data)
        self._open_holes: dict[int, bytes] = {}  # by where they begin
        self._levels = [np.flatnonzero(parts[:, k.LEVEL] == level) for level in range(3)]
        spans = self._levels[2]
        self.span_ids: Int64 = parts[spans, k.ID_HIGH] << 32 | parts[spans, k.ID_LOW]

    def write_documents(self, rows: Int64, groups: Int64) -> Iterator[bytes]:
        """One line for each run of equal `groups`: the spans at these rows, in their scopes.

        Memory: one document and a chunk, since they are written as they are asked for.
        O(their bytes).
        """
        is_last = np.ones(rows.size, np.bool_)
        is_last[:-1] = groups[:-1] != groups[1:]
        parts, closes = self._arrange(self._levels[2][rows], is_last)
        sizes = np.cumsum(_measure(parts[:-1]))
        document, first = _open_document(), 0
        while first < closes.size:
            stop = int(np.searchsorted(sizes, sizes[first] + _CHUNK_BYTES, "right"))
            n_bytes = int(sizes[stop - 1] - (sizes[first - 1] if first else 0))
            text, ends, holes = _write_parts(self._data, parts[first : stop + 1], n_bytes)
            commas = ends[closes[first:stop]] - 1
            events = [(place, self._fill_hole(*hole)) for *hole, place in holes.tolist()]
            events += [(place, b"") for place in commas.tolist()]
            at = 0
            for place, hole in sorted(events, key=itemgetter(0)):
                document.writelines((text[at:place], hole or _CLOSING))
                at = place if hole else place + 1
                if not hole:
                    yield document.getvalue()
                    document = _open_document()
            document.write(text[at:])
            first = stop

    def _arrange(self, spans: Int64, is_last: Mask) -> tuple[Int64, Mask]:
        """The parts to write, and one more; and which of them end a document."""
        is_first = np.roll(is_last, 1)
        owners = [own[np.searchsorted(own, spans) - 1] for own in self._levels[:2]]
        opens = [is_first | (own != np.roll(own, 1)) for own in owners]
        is_written = np.stack([*opens, np.ones_like(is_last)], axis=1)
        order = np.stack([*owners, spans], axis=1)[is_written]
        closes = np.zeros_like(is_written)
        closes[:, 2] = is_last
        return self._parts[np.append(order, order[:1])], closes[is_written]

    def _fill_hole(self, kind: int, begin: int, end: int) -> bytes:
        """Those with a list are remembered, since each document would read all their spans."""
        key = _LIST_OF.get(kind)
        if key and begin in self._open_holes:
            return self._open_holes[begin]
        fields = read_objects(self._data[begin:end].tobytes(), Message(kind))
        if not key:
            return msgspec.json.encode(fields)
        del fields[key]  # it comes last, and stays open
        self._open_holes[begin] = msgspec.json.encode(fields | {key: []}).removesuffix(b"]}")
        return self._open_holes[begin]


def _open_document() -> io.BytesIO:
    document = io.BytesIO()
    document.write(_OPENING)
    return document


def _measure(parts: Int64) -> Int64:
    """A guess at their bytes, without those of their lists."""
    sizes = parts[:, k.END] - parts[:, k.BEGIN]
    return np.where(parts[:, k.LEVEL] == 2, sizes, np.minimum(sizes, 512))


def join_documents(documents: list[bytes]) -> bytes:
    """One document with the spans of several from `SpanTexts.write_documents`."""
    if len(documents) == 1:
        return documents[0]
    texts: list[bytes | memoryview] = []
    for document in documents:
        texts += (b",", memoryview(document)[len(_OPENING) : -len(_CLOSING)])
    return b"".join([_OPENING, *texts[1:], _CLOSING])


def _list_parts(data: Bytes) -> Int64:
    n, capacity = data.size // 64 + 3, 0  # a guess: a request of smaller parts is walked twice
    while n > capacity:
        capacity = n
        parts = np.empty(n * k.PART_WIDTH, np.int64)
        n = k.list_parts(data, parts)
    return parts[: n * k.PART_WIDTH].reshape(n, k.PART_WIDTH)


def _write_parts(data: Bytes, parts: Int64, n_bytes: int) -> tuple[memoryview, Int64, Int64]:
    """(the text, where each part ends in it, the rows of its holes)."""
    ends, stack = np.empty(len(parts) - 1, np.int64), np.empty(k.STACK, np.int64)
    room, n = 2 * n_bytes + 1024, -1
    while n < 0:
        room *= 2
        text, holes = np.empty(room, np.uint8), np.empty(room // 32, np.int64)
        n = k.write_parts(data, parts.reshape(-1), _KINDS, *_rules(), text, ends, holes, stack)
    return text[: ends[-1]].data, ends, holes[: n * k.HOLE_WIDTH].reshape(n, k.HOLE_WIDTH)


@cache
def _rules() -> tuple[Int32, Bytes]:
    """The kernel's table of fields, and their names."""
    rules, names = np.zeros((max(FIELDS) + 1, k.TAGS, k.RULE_WIDTH), np.int32), b""
    for kind, fields in FIELDS.items():
        for field in fields:
            flags = k.REPEATED * field.repeated | k.ONE_OF * (kind is Message.ANY_VALUE)
            at, names = len(names), names + f'"{field.name}":{"[" * field.repeated}'.encode()
            rule = _TYPES.get(field.type, k.OTHER), field.message or 0, flags, at, len(names)
            rules[kind, field.number << 3 | WIRE_TYPE[field.type]] = rule
    return rules.reshape(-1), np.frombuffer(names, np.uint8)
