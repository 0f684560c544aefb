"""Masks the long random strings of a request, as the probes do, before `dev` stores it.

Java's agent and the SDKs of other languages send their spans over OTLP, and mask nothing.
"""

from __future__ import annotations

import re
from functools import cache
from typing import Final

from spanproof.formats.otlp.layout import layout
from spanproof.probe.masks import mask_attribute, mask_random
from spanproof.table.values import pieces
from spanproof.vocabulary.otlp import Field, Message, Type, WireType
from spanproof.vocabulary.protobuf import block

_MAY_HAVE: Final = re.compile(rb"[\w+/.$:=,%-]{32}")
_MESSAGES: Final = {(Message.STATUS, "message"), (Message.EVENT, "name")}


def mask_request(signal: str, data: bytes) -> bytes:
    """Return a valid request of protobuf with those masked. All else stays byte for byte."""
    return _mask_message(signal, Message.TRACES, data, "")


def _mask_message(signal: str, kind: Message, data: bytes, key: str) -> bytes:
    """`key` joins those of the attributes around it, or begins with "body" in a record's body."""
    if not _MAY_HAVE.search(data):
        return data
    fields, masked = _list_fields(signal)[kind], bytearray()
    for number, wire_type, start, begin, end in pieces(data):
        field, old = fields.get(number) if wire_type == WireType.LEN else None, data[begin:end]
        new = old
        if field and field.message is not None:
            new = _mask_message(signal, field.message, old, "body" if field.name == "body" else key)
        elif field and (kind, field.name) == (Message.KEY_VALUE, "key"):
            key = f"{key}.{old.decode()}" if key else old.decode()
        elif field and field.type == Type.STRING:
            new = _mask_text(kind, field.name, key, old.decode()).encode()
        masked += data[start:end] if new == old else block(number, new)
    return bytes(masked)


def _mask_text(kind: Message, field: str, key: str, text: str) -> str:
    if kind == Message.ANY_VALUE:
        return mask_attribute(key, text)
    return mask_random(text, is_data=(kind, field) in _MESSAGES)


@cache
def _list_fields(signal: str) -> dict[Message, dict[int, Field]]:
    by_kind = layout(signal).signal.fields
    return {kind: {one.number: one for one in fields} for kind, fields in by_kind.items()}
