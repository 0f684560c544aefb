"""Shows which values vary between the runs of a query that may read a page, but not the values.

Pages vary their offset or their bound, and "the latest row of each parent" varies the parent. Both
can have the same text. So each placeholder gets a short keyed hash; `calls/pages.py` reads them.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Any, Final

from .statements import hash_values, mark_literals

HASHES: Final = "spanproof.query.placeholder_hashes"
# In a masked text. The group has a placeholder of any driver, or what stands for a literal.
PLACEHOLDER: Final = (
    r"""(?s:--[^\n]*|/\*.*?(?:\*/|\Z)|"[^"]*"|`[^`]*`|::)"""
    r"|(\0|\?\d*|%s|%\(\w+\)s|(?<![\w$])[$:@]\w+)"
)
_OFFSET: Final = r"(?i)\bOFFSET\b|\bLIMIT\s+[^\s,]+\s*,"
_BOUND: Final = r"(?i)[<>]", r"(?i)\bORDER BY\b", r"(?i)\b(?:LIMIT|FETCH|TOP)\b"
_PLACEHOLDERS_MAX: Final = 32
_DIGITS: Final = 6


def describe_placeholders(statement: str, system: str, values: Any) -> dict[str, str]:
    """Return the attribute, if it may be a page. `hash_values` must have accepted the values."""
    if not (sources := _list_sources(statement, system)):
        return {}
    hashes = (
        hash_values(f"{nth} {literal}", _pick(values, key))[:_DIGITS]
        for nth, (literal, key) in enumerate(sources)
    )
    return {HASHES: " ".join(hashes)}


@lru_cache(512)
def _list_sources(statement: str, system: str) -> tuple[tuple[str, int | str], ...]:
    """For each placeholder: its literal, or else the index or the name of its value."""
    if not (re.search(_OFFSET, statement) or all(re.search(one, statement) for one in _BOUND)):
        return ()
    text, literals = mark_literals(statement, system)
    marks = [mark for mark in re.findall(PLACEHOLDER, text) if mark]
    if len(marks) > _PLACEHOLDERS_MAX:
        return ()
    sources: list[tuple[str, int | str]] = []
    unused, indices = iter(literals), iter(range(len(marks)))
    for mark in marks:
        name = mark[2:-2] if mark[0] == "%" else mark[1:]
        if mark == "\0":
            sources.append((next(unused, ""), ""))
        else:
            sources.append(("", int(name) - 1 if name.isdecimal() else name or next(indices)))
    return tuple(sources)


def _pick(values: Any, key: int | str) -> object:
    if issubclass(type(values), dict):
        return dict.get(values, key)
    is_listed = type(values) in (list, tuple) and type(key) is int and 0 <= key < len(values)
    return values[key] if is_listed else None
