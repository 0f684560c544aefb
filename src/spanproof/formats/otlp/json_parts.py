"""Requests of spans as OTLP/JSON without a table, in documents of any groups of their spans.

The JSON equals that of `json_writer`, but for the order of keys. That writer spends tens of
milliseconds before its first span, and cannot give a document for each trace.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from typing import Final

import msgspec
import numpy as np

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.formats.otlp.json_objects import read_objects
from spanproof.kernels import protobuf_json as k
from spanproof.vocabulary.otlp import FIELDS, WIRE_TYPE, Message, Type

_OPENING: Final = b'{"resourceSpans":['
_CLOSING: Final = b"]}"
_KINDS: Final = np.array([Message.RESOURCE_SPANS, Message.SCOPE_SPANS, Message.SPAN], np.int32)
_LISTS: Final = (b'"scopeSpans":[', b'"spans":[')
_LIST_OF: Final = {Message.RESOURCE_SPANS: "scopeSpans", Message.SCOPE_SPANS: "spans"}
_MESSAGES: Final = {int(kind): kind for kind in FIELDS}
_TYPES: Final = {
    Type.MESSAGE: k.MESSAGE, Type.STRING: k.STRING, Type.ID: k.HEX, Type.UINT32: k.UINT32,
    Type.ENUM: k.ENUM, Type.FIXED32: k.FIXED32, Type.FIXED64: k.FIXED64, Type.INT64: k.INT64,
    Type.BOOL: k.BOOL,
}  # fmt: skip


class SpanTexts:
    """The JSON of the spans of requests that `read_outline` has accepted. O(bytes).

    A row is the number of a span among all of them. `span_ids` has a number for each row, which
    is the same for equal ids of 8 bytes.
    """

    def __init__(self, requests: Iterable[bytes]) -> None:
        self._lines: list[bytes] = []
        tables = [np.zeros((0, k.PART_WIDTH), np.int64)]
        for request in requests:
            tables.append(_list_parts(request))
            self._lines += _write_lines(request, tables[-1])
        parts = np.concatenate(tables)
        resources, scopes, self._spans = (np.flatnonzero(parts[:, k.LEVEL] == n) for n in range(3))
        for rows, key in zip((resources, scopes), _LISTS, strict=True):
            for row in rows.tolist():
                line = self._lines[row]
                self._lines[row] = b"".join((line[:-1], b"," * (len(line) > 2), key))
        self._resources = resources[np.searchsorted(resources, self._spans) - 1].tolist()
        self._scopes = scopes[np.searchsorted(scopes, self._spans) - 1].tolist()
        self.span_ids: Int64 = parts[self._spans, k.ID_HIGH] << 32 | parts[self._spans, k.ID_LOW]

    def write_document(self, rows: Int64) -> bytes:
        """One line with these spans, ascending and at least one, in their resources and scopes."""
        lines, resources, scopes = self._lines, self._resources, self._scopes
        texts, resource, scope = [], -1, -1
        for row, line in zip(rows.tolist(), self._spans[rows].tolist(), strict=True):
            if scopes[row] == scope:
                texts += (b",", lines[line])
            elif resources[row] == resource:
                scope = scopes[row]
                texts += (b"]},", lines[scope], lines[line])
            else:
                resource, scope = resources[row], scopes[row]
                texts += (b"]}]},", lines[resource], lines[scope], lines[line])
        texts[0] = _OPENING
        texts.append(b"]}]}" + _CLOSING)
        return b"".join(texts)


def join_documents(documents: list[bytes]) -> bytes:
    """One document with the spans of several from `SpanTexts.write_document`."""
    if len(documents) == 1:
        return documents[0]
    texts: list[bytes | memoryview] = []
    for document in documents:
        texts += (b",", memoryview(document)[len(_OPENING) : -len(_CLOSING)])
    return b"".join([_OPENING, *texts[1:], _CLOSING])


def _list_parts(request: bytes) -> Int64:
    n, capacity = len(request) // 64 + 3, 0  # a guess: a request of smaller parts is walked twice
    while n > capacity:
        capacity = n
        parts = np.empty(n * k.PART_WIDTH, np.int64)
        n = k.list_parts(np.frombuffer(request, np.uint8), parts)
    return parts[: n * k.PART_WIDTH].reshape(n, k.PART_WIDTH).copy()


def _write_lines(request: bytes, parts: Int64) -> list[bytes]:
    data, room, size = np.frombuffer(request, np.uint8), 2 * len(request) + 1024, -1
    stack, status = np.empty(k.STACK, np.int64), np.zeros(1, np.int64)
    while size < 0:
        room *= 2
        text, holes = np.empty(room, np.uint8), np.empty(room // 32, np.int64)
        size = k.write_parts(data, parts.reshape(-1), _KINDS, *_rules(), text, holes, stack, status)
    lines = text[:size].tobytes()
    if n_holes := int(status[0]):
        rows = holes[: n_holes * k.HOLE_WIDTH].reshape(-1, k.HOLE_WIDTH).tolist()
        texts = [b""] * (2 * n_holes + 1)
        texts[::2] = lines.split(b"\0")
        texts[1::2] = [_write_hole(request[begin:end], _MESSAGES[n]) for n, begin, end in rows]
        lines = b"".join(texts)
    return lines.split(b"\n")[:-1]


def _write_hole(message: bytes, kind: Message) -> bytes:
    fields = read_objects(message, kind)
    fields.pop(_LIST_OF.get(kind, ""), None)
    return msgspec.json.encode(fields)


@cache
def _rules() -> tuple[Int32, Bytes]:
    """The kernel's table of fields, and their names."""
    rules, names = np.zeros((max(FIELDS) + 1, k.TAGS, k.RULE_WIDTH), np.int32), b""
    for kind, fields in FIELDS.items():
        for field in fields:
            flags = k.REPEATED * field.repeated | k.ONE_OF * (kind is Message.ANY_VALUE)
            at, names = len(names), names + f'"{field.name}":'.encode()
            rule = _TYPES.get(field.type, k.OTHER), field.message or 0, flags, at, len(names)
            rules[kind, field.number << 3 | WIRE_TYPE[field.type]] = rule
    return rules.reshape(-1), np.frombuffer(names, np.uint8)
