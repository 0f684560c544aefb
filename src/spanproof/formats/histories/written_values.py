"""Values of histories as they are written."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Iterable
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.errors import UsageError
from spanproof.history import EMPTY, NOTHING, History
from spanproof.history.building import value_of

_INTEGER: Final = re.compile(r"0|-?[1-9][0-9]{0,17}")


def plain_name(name: str) -> int | str:
    """The name of a key or a process as the number that it may have been."""
    return int(name) if _INTEGER.fullmatch(name) else name


def told(history: History, column: Int32) -> list[Any]:
    """The value of each code; `...` where there is none or nobody knows it."""
    distinct, place = np.unique(column, return_inverse=True)
    found = [
        ... if code == NOTHING else None if code == EMPTY else value_of(history.values, code)
        for code in distinct.tolist()
    ]
    return [found[i] for i in place.tolist()]


def as_json(value: Any) -> str:
    """Raises UsageError for what JSON has no word for."""
    try:
        return json.dumps(value, allow_nan=False, default=_listed, ensure_ascii=False)
    except (TypeError, ValueError) as error:
        raise UsageError(f"{value!r:.60} cannot be written as JSON", str(error)) from None


def as_edn(value: Any) -> str:
    """Text, numbers, lists and maps. Raises UsageError for anything else."""
    if value is None:
        return "nil"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, str):
        return as_json(value)
    if isinstance(value, int) or (isinstance(value, float) and math.isfinite(value)):
        return repr(value)
    if isinstance(value, dict):
        return "{" + ", ".join(f"{as_edn(k)} {as_edn(v)}" for k, v in value.items()) + "}"
    if isinstance(value, list | tuple | frozenset):
        return "[" + " ".join(map(as_edn, _listed(value))) + "]"
    raise UsageError(f"{value!r:.60} cannot be written as EDN", "")


def _listed(value: Any) -> Iterable[Any]:
    if isinstance(value, frozenset):
        return sorted(value, key=repr)
    if isinstance(value, list | tuple):
        return value
    raise TypeError(f"a {type(value).__name__}")
