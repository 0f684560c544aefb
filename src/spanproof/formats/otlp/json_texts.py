"""Messages of OTLP protobuf as OTLP/JSON: the one place that spells it.

The spelling is lowerCamelCase, lower-case hex ids, 64-bit integers as strings, enums as integers,
bytes as base64, NaN and infinities as strings, defaults left out as proto3 JSON does, and empty
messages kept. Protobuf's unknown fields have no place in JSON and are left out.

Source: OTLP specification 1.11, "JSON Protobuf Encoding"; ProtoJSON; protobuf.dev, "Encoding".
"""

from __future__ import annotations

import struct
from base64 import b64encode
from collections.abc import Iterator, Mapping
from typing import Final

import numpy as np

from spanproof.arrays import Bytes, Int64
from spanproof.kernels import protobuf_json as k
from spanproof.table.values import pieces
from spanproof.vocabulary.otlp import WIRE_TYPE, Field, Message, Type, WireType
from spanproof.vocabulary.protobuf import block

_CHUNK_BYTES: Final = 2**18  # of JSON that is written at once
_NOT_FINITE: Final = {b"nan": b'"NaN"', b"inf": b'"Infinity"', b"-inf": b'"-Infinity"'}
_TYPES: Final = {
    Type.MESSAGE: k.MESSAGE, Type.STRING: k.STRING, Type.ID: k.HEX, Type.BYTES: k.BYTES,
    Type.BOOL: k.BOOL, Type.UINT32: k.UINT32, Type.SINT32: k.SINT32, Type.ENUM: k.ENUM,
    Type.INT64: k.INT64, Type.UINT64: k.UINT64, Type.FIXED32: k.FIXED32, Type.FIXED64: k.FIXED64,
    Type.SFIXED64: k.SFIXED64, Type.DOUBLE: k.DOUBLE,
}  # fmt: skip


class Speller:
    """Writes well-formed messages that have these fields. Lists of numbers must be packed."""

    def __init__(self, fields: Mapping[Message, tuple[Field, ...]]) -> None:
        self._fields = {kind: {_get_tag(f): f for f in own} for kind, own in fields.items()}
        rules, names = np.zeros((max(fields) + 1, k.TAGS, k.RULE_WIDTH), np.int32), b""
        for kind, by_tag in self._fields.items():
            for tag, field in by_tag.items():
                at, bracket = len(names), "[" if field.repeated else ""
                names += f'"{field.name}":{bracket}'.encode()
                flags = _get_flags(kind, field)
                rules[kind, tag] = _TYPES[field.type], field.message or 0, flags, at, len(names)
        self._rules = rules.reshape(-1), np.frombuffer(names, np.uint8)

    def write(self, content: bytes, kind: int = Message.TRACES) -> bytes:
        """The JSON of one message; by default, of a request. O(bytes)."""
        data = np.frombuffer(content, np.uint8)
        return next(self.write_lines(data, np.array([0]), np.array([data.size]), kind))

    def write_lines(self, data: Bytes, begins: Int64, ends: Int64, kind: int) -> Iterator[bytes]:
        """The JSON of the message between each begin and end. O(their bytes)."""
        unfinished: list[bytes] = []
        for chunk in self.write_chunks(data, begins, ends, kind):
            *lines, rest = chunk.split(b"\n")
            if lines:
                lines[0], unfinished = b"".join([*unfinished, lines[0]]), []
            unfinished.append(rest)
            yield from lines

    def write_chunks(self, data: Bytes, begins: Int64, ends: Int64, kind: int) -> Iterator[bytes]:
        """The same lines with their ends, in chunks that are written as they are asked for."""
        stack, room = np.zeros(k.STACK, np.int64), min(_CHUNK_BYTES, 8 * data.size + 256)
        while stack[k.ROW] < begins.size:
            text, holes = np.empty(room, np.uint8), np.empty(room // 8 + k.HOLE_WIDTH, np.int64)
            n = k.write_messages(data, begins, ends, kind, *self._rules, text, holes, stack)
            *rows, last = holes[: (n + 1) * k.HOLE_WIDTH].reshape(-1, k.HOLE_WIDTH).tolist()
            if chunk := self._fill_holes(data.data, text[: last[k.PLACE]].tobytes(), rows):
                yield chunk
            else:  # the next string is too long
                room *= 2

    def _fill_holes(self, data: memoryview, text: bytes, holes: list[list[int]]) -> bytes:
        texts, at = [], 0
        for kind, begin, end, place in holes:
            if kind == k.DOUBLE_HOLE:  # the shortest digits that give the same double again
                digits = b"%r" % struct.unpack_from("<d", data, begin)
                filling = _NOT_FINITE.get(digits, digits)
            elif kind == k.BYTES_HOLE:
                filling = b'"%b"' % b64encode(data[begin:end])
            else:
                filling = self.write(self._merge(bytes(data[begin:end]), Message(kind)), kind)
            texts += [text[at:place], filling]
            at = place
        return b"".join([*texts, text[at:]])

    def _merge(self, content: bytes, kind: Message) -> bytes:
        """The message with each field once: the last value wins, and lists and messages join."""
        found: dict[Field, list[bytes]] = {}
        for number, wire_type, start, begin, end in pieces(content):
            if (field := self._fields[kind].get(number << 3 | wire_type)) is None:
                continue
            if kind is Message.ANY_VALUE and field not in found:  # another member of the oneof
                found.clear()
            if field.repeated:
                found.setdefault(field, []).append(content[start:end])
            elif _is_joined(field):
                found.setdefault(field, []).append(content[begin:end])
            else:
                found[field] = [content[start:end]]
        joined = ((field, b"".join(parts)) for field, parts in found.items())
        return b"".join(block(f.number, value) if _is_joined(f) else value for f, value in joined)


def _is_joined(field: Field) -> bool:
    """Whether two occurrences mean the same as one that has both contents."""
    return field.message is not None and not field.repeated


def _get_tag(field: Field) -> int:
    return field.number << 3 | (WireType.LEN if field.repeated else WIRE_TYPE[field.type])


def _get_flags(kind: Message, field: Field) -> int:
    if kind is Message.ANY_VALUE:
        return k.ONE_OF
    if field.repeated and WIRE_TYPE[field.type] != WireType.LEN:
        return k.REPEATED | k.PACKED
    return k.REPEATED if field.repeated else 0
