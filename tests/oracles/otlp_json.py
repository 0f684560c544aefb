"""A protobuf message of traces as the objects of its OTLP/JSON. It must be well formed.

Source: protobuf.dev, "Encoding" (the last value wins, and messages merge); ProtoJSON.
"""

from __future__ import annotations

import struct
from base64 import b64encode
from collections.abc import Callable
from math import isfinite, isnan
from typing import Any, Final

from spanproof.formats.json_values import Fields
from spanproof.table.values import skip_field, varint_at
from spanproof.vocabulary.otlp import FIELDS, WIRE_TYPE, Message, Type, WireType


def _signed(value: int, bits: int) -> int:
    return (value + 2 ** (bits - 1)) % 2**bits - 2 ** (bits - 1)


def _convert_double(content: bytes) -> float | str:
    value: float = struct.unpack("<d", content)[0]
    if isfinite(value):
        return value
    return "NaN" if isnan(value) else "Infinity" if value > 0 else "-Infinity"


_CONVERT: Final[dict[Type, Callable[[Any], object]]] = {
    Type.STRING: bytes.decode,
    Type.BYTES: lambda content: b64encode(content).decode(),
    Type.ID: bytes.hex,
    Type.UINT32: lambda value: value % 2**32,
    Type.ENUM: lambda value: _signed(value, 32),
    Type.FIXED32: lambda content: int.from_bytes(content, "little"),
    Type.FIXED64: lambda content: str(int.from_bytes(content, "little")) if any(content) else "",
    Type.INT64: lambda value: str(_signed(value, 64)),
    Type.DOUBLE: _convert_double,
    Type.BOOL: bool,
}
_BY_TAG: Final = {
    kind: {
        f.number << 3 | WIRE_TYPE[f.type]: (f.name, f.message, f.repeated, _CONVERT.get(f.type))
        for f in fields
    }
    for kind, fields in FIELDS.items()
}
_FIXED_BYTES: Final[dict[int, int]] = {WireType.FIXED64: 8, WireType.FIXED32: 4}
_ONEOF: Final = Message.ANY_VALUE


def read_objects(data: bytes, kind: Message = Message.TRACES) -> Fields:
    """The JSON object of a message; by default, of an ExportTraceServiceRequest. O(bytes)."""
    empty: Fields = {"resourceSpans": []} if kind is Message.TRACES else {}
    return _merge(empty, kind, data, 0, len(data))


def _merge(target: Fields, kind: Message, data: bytes, at: int, end: int) -> Fields:
    fields = _BY_TAG[kind]
    while at < end:
        tag, at = varint_at(data, at, end)
        if tag not in fields:
            at = skip_field(data, at, end, tag)
            continue
        name, message, repeated, convert = fields[tag]
        if kind is _ONEOF and name not in target:
            target.clear()
        size = _FIXED_BYTES.get(tag & 7)
        is_varint = size is None and tag & 7 != WireType.LEN
        if size is None:
            size, at = varint_at(data, at, end)
        begin, at = at, at if is_varint else at + size
        if convert:
            value = convert(size if is_varint else data[begin:at])
        else:
            earlier = {} if repeated else target.get(name, {})
            value = _merge(earlier, message or kind, data, begin, at)
        if repeated:
            target.setdefault(name, []).append(value)
        elif value or not convert or kind is _ONEOF:
            target[name] = value
        else:
            target.pop(name, None)
    return target
