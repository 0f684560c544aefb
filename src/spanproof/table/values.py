"""Attribute values that nest, from the encoding they are kept in (the column `ser`).

Decides how an AnyValue's wire bytes are read by hand: as the official parser does (the last
member wins, a message given twice merges, unknown fields are passed over).
Refuses to know columns and what a value means.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import Any, Final

from spanproof.errors import TraceError
from spanproof.vocabulary.otlp import DEPTH_MAX, FIELDS, WIRE_TYPE, Message, WireType
from spanproof.vocabulary.protobuf import read_varint

_TAGS: Final = {
    kind: {f.number << 3 | WIRE_TYPE[f.type] for f in fields} for kind, fields in FIELDS.items()
}
_OF_VALUE, _OF_PAIR = _TAGS[Message.ANY_VALUE], _TAGS[Message.KEY_VALUE]
_OF_LIST: Final = _TAGS[Message.ARRAY_VALUE]  # a KeyValueList has the same
_VARINT, _LEN = int(WireType.VARINT), int(WireType.LEN)  # an enum is slow in a loop
_HINT: Final = "the value is not an AnyValue's encoding; was the file damaged?"


def python_value(wire: bytes) -> Any:
    """An encoded AnyValue as lists and dicts of str, bool, int, float, bytes and None.

    A key given twice keeps its last value. Raises TraceError, its place the byte's offset within
    the value, where it is none. O(bytes).
    """
    return _read_value(wire, 0, len(wire), 0, None)


def _read_value(wire: bytes, at: int, end: int, depth: int, value: Any) -> Any:
    """`value` is what an earlier occurrence of the same field gave."""
    for number, begin, stop in _find_fields(wire, at, end, depth, _OF_VALUE):
        match number:
            case 1:
                value = _text(wire[begin:stop], begin)
            case 2:
                value = read_varint(wire, begin, stop)[0] != 0
            case 3:
                value = (read_varint(wire, begin, stop)[0] + 2**63) % 2**64 - 2**63
            case 4:
                value = struct.unpack_from("<d", wire, begin)[0]
            case 5:
                value = value if isinstance(value, list) else []
                for _, first, last in _find_fields(wire, begin, stop, depth + 1, _OF_LIST):
                    value.append(_read_value(wire, first, last, depth + 2, None))
            case 6:
                value = value if isinstance(value, dict) else {}
                for _, first, last in _find_fields(wire, begin, stop, depth + 1, _OF_LIST):
                    value.update([_read_pair(wire, first, last, depth + 2)])
            case _:
                value = wire[begin:stop]
    return value


def _read_pair(wire: bytes, at: int, end: int, depth: int) -> tuple[str, Any]:
    key, value = "", None
    for number, begin, stop in _find_fields(wire, at, end, depth, _OF_PAIR):
        if number == 1:
            key = _text(wire[begin:stop], begin)
        else:
            value = _read_value(wire, begin, stop, depth + 1, value)
    return key, value


def _find_fields(
    wire: bytes, at: int, end: int, depth: int, tags: set[int]
) -> Iterator[tuple[int, int, int]]:
    """(number, where its content begins, where it ends) of each field that has one of the tags."""
    if depth > DEPTH_MAX:
        raise TraceError(f"nested deeper than {DEPTH_MAX}", str(at), _HINT)
    for number, wire_type, start, begin, stop in pieces(wire, at, end):
        if not 0 < number < 2**29:
            raise TraceError(f"field number {number}", str(start), _HINT)
        if number << 3 | wire_type in tags:
            yield number, begin, stop


def fields(wire: bytes) -> list[tuple[int, int, bytes]]:
    """(field number, wire type, content) of whole fields; a group's content is left out.

    A length-delimited field's content comes without its length. Raises TraceError. O(bytes).
    """
    return [
        (number, kind, b"" if kind == WireType.GROUP else wire[begin:end])
        for number, kind, _start, begin, end in pieces(wire)
    ]


def pieces(
    wire: bytes, at: int = 0, end: int | None = None
) -> Iterator[tuple[int, int, int, int, int]]:
    """(field number, wire type, where its tag begins, its content begins, it ends) of each field.

    Raises TraceError where one is broken, after those before it. O(bytes).
    """
    end = len(wire) if end is None else end
    while at < end:
        start = at
        tag, content = varint_at(wire, at, end)
        if tag & 7 == _VARINT:
            _, at = varint_at(wire, content, end)
        elif tag & 7 == _LEN:
            size, content = varint_at(wire, content, end)
            at = _skip(content, end, size)
        else:
            at = skip_field(wire, content, end, tag)
        yield tag >> 3, tag & 7, start, content, at


def skip_field(wire: bytes, at: int, end: int, tag: int) -> int:
    """Behind an unknown field, a group with all that it holds."""
    groups: list[int] = []
    while True:
        number, wire_type = tag >> 3, tag & 7
        if wire_type == WireType.VARINT:
            _, at = varint_at(wire, at, end)
        elif wire_type == WireType.FIXED64:
            at = _skip(at, end, 8)
        elif wire_type == WireType.FIXED32:
            at = _skip(at, end, 4)
        elif wire_type == WireType.LEN:
            size, at = varint_at(wire, at, end)
            at = _skip(at, end, size)
        elif wire_type == WireType.GROUP and len(groups) < DEPTH_MAX:
            groups.append(number)
        elif wire_type != WireType.END_GROUP or not groups or groups.pop() != number:
            raise TraceError(f"wire type {wire_type} where none belongs", str(at), _HINT)
        if not groups:
            return at
        tag, at = varint_at(wire, at, end)


def varint_at(wire: bytes, at: int, end: int) -> tuple[int, int]:
    """The number that begins at `at`, and where it ends."""
    if at < end and (byte := wire[at]) < 0x80:  # most tags, and most lengths
        return byte, at + 1
    value, after = read_varint(wire, at, min(end, at + 10))
    if after < 0:
        raise TraceError("a number that is cut off or has more than ten bytes", str(at), _HINT)
    return value, after


def _skip(at: int, end: int, size: int) -> int:
    if size > end - at:
        raise TraceError(f"a length of {size}, {end - at} bytes left", str(at), _HINT)
    return at + size


def _text(content: bytes, at: int) -> str:
    try:
        return content.decode()
    except UnicodeDecodeError as error:
        raise TraceError("a text that is not UTF-8", str(at + error.start), _HINT) from None
