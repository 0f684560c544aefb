"""OTLP messages written field by field: how the readers of other formats reach the table.

JSON, Jaeger and Zipkin are translated into OTLP protobuf, and one compiled decoder makes
the columns. So there is one place that knows how a span becomes rows, and what a format
cannot say is missing the same way everywhere.
"""

from __future__ import annotations

import struct
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Final

import numpy as np

from spanproof.arrays import Bytes, Int64
from spanproof.errors import TraceError
from spanproof.vocabulary.protobuf import block, varint

Pairs = Iterable[tuple[str, object]]
"""Attributes, their values as Python has them."""

_DEPTH_MAX: Final = 20  # of values; three messages a level are within what the decoder takes


@dataclass(slots=True, kw_only=True)
class Wire:
    """Messages of one signal in one buffer: message i is `data[starts[i]:ends[i]]`.

    `numbers` says which message of all that were read each one is, where others lie between.
    `notes` counts oddities of the file (rule name → times), `signals` what a reader of traces
    saw and is none, `left_out` what `--keep-going` passed over. `ours` says that spanproof
    wrote the bytes itself, so that `DIALECT_FIELD` means what it says.
    """

    data: Bytes
    starts: Int64
    ends: Int64
    ours: bool = False
    numbers: Int64 | None = None
    notes: Counter[str] = field(default_factory=Counter)
    signals: Counter[str] = field(default_factory=Counter)
    left_out: list[TraceError] = field(default_factory=list)

    @classmethod
    def of(
        cls,
        messages: list[bytes],
        *,
        notes: Counter[str] | None = None,
        left_out: list[TraceError] | None = None,
    ) -> Wire:
        """Messages that a reader in Python wrote, put together."""
        ends = np.cumsum([len(m) for m in messages], dtype=np.int64)
        starts = np.concatenate([np.zeros(1, np.int64), ends[:-1]])[: len(messages)]
        data = np.frombuffer(bytearray().join(messages), np.uint8)
        return cls(
            data=data,
            starts=starts,
            ends=ends,
            ours=True,
            notes=notes if notes is not None else Counter(),
            left_out=left_out if left_out is not None else [],
        )


def number(field: int, value: int) -> bytes:
    """A varint field."""
    return varint(field << 3) + varint(value)


def fixed64(field: int, value: int) -> bytes:
    return varint(field << 3 | 1) + struct.pack("<Q", value & 2**64 - 1)


def fixed32(field: int, value: int) -> bytes:
    return varint(field << 3 | 5) + struct.pack("<I", value & 2**32 - 1)


def double(field: int, value: float) -> bytes:
    return varint(field << 3 | 1) + struct.pack("<d", value)


def text(field: int, content: str) -> bytes:
    return block(field, content.encode())


def key_value(field: int, key: str, value: str | bool | float | bytes) -> bytes:
    """A KeyValue with a scalar AnyValue, the member chosen by the value's type."""
    match value:
        case str():
            member = text(1, value)
        case bool():
            member = number(2, value)
        case int():
            member = number(3, value)
        case float():
            member = double(4, value)
        case bytes():
            member = block(7, value)
    return block(field, text(1, key) + block(2, member))


def attributes(field: int, pairs: Pairs, depth: int = 0) -> bytes:
    """KeyValue fields with values of any shape; what OTLP has no type for becomes text."""
    return b"".join(
        block(field, _lenient(1, key) + block(2, _any_value(value, depth))) for key, value in pairs
    )


def _any_value(value: object, depth: int) -> bytes:
    match value:
        case bool():
            member = number(2, value)
        case int() if -(2**63) <= value < 2**63:
            member = number(3, value)
        case float() | Decimal():
            member = double(4, float(value))
        case bytes():
            member = block(7, value)
        case str() | None:
            member = b"" if value is None else _lenient(1, value)
        case Mapping() | Sequence() if depth >= _DEPTH_MAX:
            member = text(1, "…")
        case Mapping():
            member = block(6, attributes(1, value.items(), depth + 1))
        case Sequence():
            member = block(5, b"".join(block(1, _any_value(item, depth + 1)) for item in value))
        case _:
            member = _lenient(1, value)
    return member


def _lenient(field: int, value: object) -> bytes:
    return block(field, str(value).encode(errors="replace"))
