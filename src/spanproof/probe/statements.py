"""Keeps a query's values out of its span: literals are masked, and only a keyed hash is left."""

from __future__ import annotations

import re
from _blake2 import blake2s  # `hashlib` would load OpenSSL
from functools import lru_cache
from typing import Any, Final

from .objects import get_module_name
from .system import Held

_TEXT_MAX: Final = 16_000
_DEPTH_MAX: Final = 4
_MYSQL: Final = frozenset({"mysql", "mariadb"})
# Its key never leaves the process, so no value can be guessed. Copying it is faster than keying.
_HASH: Final = blake2s(b"values", digest_size=8, key=Held.urandom(16))

_NUMBER: Final = r"(?<![\w$:?.@])(?:0x[\da-f]+|\d+(?:\.\d+)?(?:e[+-]?\d+)?)\b"
_COMMENT: Final = r"--[^\n]*|/\*.*?(?:\*/|\Z)"
_POSITION: Final = r"\bORDER BY \d{1,3}(?=\s(?:ASC|DESC|LIMIT)\b)"  # of a column, and so no value
_KEPT: Final = (
    rf"{_POSITION}|\b(?:LIMIT|OFFSET|TOP|FIRST|NEXT)\s+\d+(?:,\s*\d+)?|`[^`]*`|{_COMMENT}"
)
_ESCAPED: Final = r"{0}(?:[^{0}\\]|\\.?|{0}{0})*(?:{0}|\Z)"
_TOKENS: Final = {  # the first group is kept, and all else is a literal
    "mysql": f"({_KEPT})|{_ESCAPED.format(chr(39))}|{_ESCAPED.format(chr(34))}|{_NUMBER}",
    "": rf"""({_KEPT}|"[^"]*")|\bE{_ESCAPED.format(chr(39))}|'(?:[^']|'')*(?:'|\Z)|{_NUMBER}"""
    r"|(?P<tag>\$(?:[a-z_]\w*)?\$).*?(?:(?P=tag)|\Z)",
}
# By id, since a class may hash itself.
_PLAIN: Final = frozenset(map(id, (bool, bytes, float, int, str, type(None))))
_PLAIN_MODULES: Final = frozenset({"datetime", "decimal", "ipaddress", "uuid", "zoneinfo"})


def read_statement(statement: str, system: str) -> tuple[str, str, str]:
    """Return its operation, its text with `?` for each literal, and those literals."""
    is_mysql = system in _MYSQL
    if len(statement) <= _TEXT_MAX:
        return _mask(statement, is_mysql)
    operation, text, literals = _mask(statement[:_TEXT_MAX], is_mysql)
    return operation, text, f"{literals}{hash(statement):x}"


def mask_whole(statement: str, system: str) -> str:
    """Return all of it without literals and comments, since a write or a lock may stand last."""
    if len(statement) <= _TEXT_MAX:
        return drop_comments(_mask(statement, system in _MYSQL)[1])
    return drop_comments.__wrapped__(_mask.__wrapped__(statement, system in _MYSQL)[1])  # uncached


def mark_literals(statement: str, system: str) -> tuple[str, list[str]]:
    """Return its text with NUL for each literal, since `?` may be a placeholder; and those."""
    _operation, text, literals = _mask(statement[:_TEXT_MAX], system in _MYSQL, "\0")
    return text, literals.split("\0")


@lru_cache(512)
def _mask(statement: str, is_mysql: bool, mark: str = "?") -> tuple[str, str, str]:
    literals: list[str] = []

    def replace(token: re.Match[str]) -> str:
        if token[1]:
            return token[1]
        literals.append(token[0])
        return mark

    text = re.sub("(?is)" + _TOKENS["mysql" if is_mysql else ""], replace, statement)
    tokens = re.finditer(f"(?s){_COMMENT}|([A-Za-z]{{1,20}})", text)
    return (
        next((token[1].upper() for token in tokens if token[1]), "query"),
        text,
        "\0".join(literals),
    )


@lru_cache(512)
def drop_comments(text: str) -> str:
    """Return a masked text without its comments, and with single spaces between its words."""
    return " ".join(re.sub(f"(?s){_COMMENT}", " ", text).split())


def hash_values(literals: str, values: object) -> str:
    """Return a text that is equal for equal values, or "" if they cannot be compared."""
    try:
        shown = _show(values, _DEPTH_MAX)
    except ValueError:  # a number with too many digits
        return ""
    if shown is None:
        return ""
    digest = _HASH.copy()
    digest.update(f"{literals}\0{shown}".encode("utf-8", "replace"))
    return digest.hexdigest()


def is_plain(value: Any, depth: int = _DEPTH_MAX) -> bool:
    """Return whether only the standard library's code runs to show it."""
    kind = type(value)
    if kind is dict:
        return is_plain([*value.items()], depth)
    if kind is list or kind is tuple:
        return depth > 0 and all(is_plain(item, depth - 1) for item in value)
    if id(kind) in _PLAIN:
        return True
    return get_module_name(kind) in _PLAIN_MODULES and is_plain(getattr(value, "tzinfo", None))


def _show(value: Any, depth: int) -> str | None:
    """None for an unknown object: its `repr` could run a query, or show only its address."""
    if issubclass(type(value), dict):
        value = tuple(dict.items(value))
    kind = type(value)
    if kind is tuple or kind is list:
        for item in value:
            if id(type(item)) not in _PLAIN:
                break
        else:  # the usual case
            return repr(value)
        parts = [_show(item, depth - 1) for item in value] if depth else [None]
        return None if None in parts else repr(parts)
    if is_plain(value):
        return repr(value)
    if get_module_name(kind) == "datetime":  # its time zone is a library's
        return f"{value.replace(tzinfo=None)!r} {id(value.tzinfo)}"
    for plain in (str, int, float, bytes):  # enumerations, and the adapters of drivers
        if issubclass(kind, plain):
            return plain.__repr__(value)
    return None
