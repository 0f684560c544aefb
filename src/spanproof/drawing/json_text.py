"""Plain data as JSON text that every parser reads and every file can hold.

The same value gives the same bytes. NaN and the infinities, which JSON cannot say, are written as
proto3 JSON writes them; bytes as hex; an unpaired surrogate (a file name that is no UTF-8) as its
escape, so that the text is always UTF-8.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Mapping
from enum import Enum
from typing import Any, Final

from spanproof.findings.credentials import hide_in_data

_DEPTH_MAX: Final = 64  # of evidence; JSON's own encoder gives up far deeper
_SURROGATE: Final = re.compile("[\ud800-\udfff]")


def written(
    value: Any, *, indent: int | None = 2, compact: bool = False, hides: bool = True
) -> str:
    """Plain data as JSON that every parser reads and every file can hold.

    `compact`: one line, without spaces. `hides`: without credentials.
    """
    layout: dict[str, Any] = {"separators": (",", ":")} if compact else {"indent": indent}
    data = hide_in_data(plain(value)) if hides else plain(value)
    text = json.dumps(data, ensure_ascii=False, allow_nan=False, **layout)
    return _SURROGATE.sub(lambda m: f"\\u{ord(m[0]):04x}", text) + "\n"


def plain(value: Any, depth: int = 0) -> Any:
    """The value in JSON's own types; deeper than 64 it is text."""
    if value is None or type(value) in (bool, int, str):
        return value
    if depth > _DEPTH_MAX:
        return str(type(value).__name__)
    match value:
        case Enum():
            return plain(value.value, depth + 1)
        case bool() | int() | str():  # subclasses of them
            return bool(value) if isinstance(value, bool) else _base(value)
        case float():
            return _float(float(value))
        case bytes() | bytearray() | memoryview():
            return bytes(value).hex()
        case Mapping():
            return {str(k): plain(v, depth + 1) for k, v in value.items()}
        case list() | tuple():
            return [plain(v, depth + 1) for v in value]
        case set() | frozenset():
            return sorted((plain(v, depth + 1) for v in value), key=repr)
    if hasattr(value, "item"):  # a NumPy scalar, without importing NumPy
        return plain(value.item(), depth + 1)
    return str(value)


def _base(value: int | str) -> int | str:
    return str(value) if isinstance(value, str) else int(value)


def _float(value: float) -> float | str:
    if math.isnan(value):
        return "NaN"
    if math.isinf(value):
        return "Infinity" if value > 0 else "-Infinity"
    return value
