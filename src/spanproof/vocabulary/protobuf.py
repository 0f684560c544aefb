"""Single values in protobuf's encoding.

Source: OpenTelemetry specification, "Mapping Arbitrary Data to OTLP AnyValue".
"""

from __future__ import annotations

import struct
from collections.abc import Mapping
from typing import Any

_ONE_BYTE = [bytes((n,)) for n in range(0x80)]  # most tags, and most lengths


def varint(number: int) -> bytes:
    """A number of up to 64 bits; a negative one takes ten bytes, as protobuf has it."""
    if 0 <= number < 0x80:
        return _ONE_BYTE[number]
    number &= 2**64 - 1
    written = bytearray()
    while number > 0x7F:
        written.append(number & 0x7F | 0x80)
        number >>= 7
    written.append(number)
    return bytes(written)


def read_varint(data: bytes | memoryview, at: int, end: int) -> tuple[int, int]:
    """(the number at `at`, the position after it), or (0, −1) if it does not end before `end`."""
    value = shift = 0
    for byte in data[at:end]:
        value |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return value & 2**64 - 1, at + shift // 7
    return 0, -1


def encoded(value: Any) -> bytes:
    """The AnyValue of a value, as the column `ser` keeps it. O(bytes · depth)."""
    match value:
        case None:
            return b""
        case str():
            return block(1, utf8(value))
        case bool():
            return varint(2 << 3) + varint(value)
        case int() if -(2**63) <= value < 2**63:
            return varint(3 << 3) + varint(value)
        case int():
            return block(1, str(value).encode())
        case float():
            return varint(4 << 3 | 1) + struct.pack("<d", value)
        case bytes():
            return block(7, value)
        case Mapping():
            pairs = (block(1, utf8(k)) + block(2, encoded(v)) for k, v in value.items())
            return block(6, b"".join(block(1, pair) for pair in pairs))
    return block(5, b"".join(block(1, encoded(element)) for element in value))


def block(field: int, content: bytes) -> bytes:
    """A length-delimited field."""
    return varint(field << 3 | 2) + varint(len(content)) + content


def utf8(text: object) -> bytes:
    """Half of a surrogate pair becomes a question mark, and any other object its text."""
    return (text if isinstance(text, str) else str(text)).encode(errors="replace")
