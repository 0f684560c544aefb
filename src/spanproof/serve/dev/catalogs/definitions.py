"""Reads the pieces of SQL that a catalog keeps only as text: keys, conditions and collations."""

from __future__ import annotations

import re
from collections.abc import Collection
from itertools import pairwise
from typing import Final

from spanproof.calls.catalog import name_collation

_QUOTED: Final = r"""(?>(?:'[^']*+')+)|(?>(?:"[^"]*+")+)|(?>(?:`[^`]*+`)+)"""
_COMMENT: Final = r"--[^\n]*+|/\*.*?(?:\*/|\Z)"
_SQLITE_TOKEN: Final = re.compile(rf"(?s){_COMMENT}|{_QUOTED}|\[[^]]*+]|[\w$]++|[(),]")
_CAST: Final = (
    r'::(?:"[^"]*+"|[\w.]++)(?:\(\d++\))?(?: varying| precision| with(?:out)? time zone)?'
)
_TOKEN: Final = re.compile(rf"(?s){_COMMENT}|{_CAST}|{_QUOTED}|[\w$]++|\S")
_TO_TEXT: Final = ("::text", "::character varying")


def split_list(statement: str) -> list[str]:
    """Return the items in its first parentheses, such as an index's keys, and last what follows."""
    parts, depth, start = [], 0, 0
    for token in _SQLITE_TOKEN.finditer(statement):
        if depth == 1 and token[0] in (",", ")"):
            parts.append(statement[start : token.start()])
        if (depth, token[0]) in ((0, "("), (1, ","), (1, ")")):
            start = token.end()
        depth += (token[0] == "(") - (token[0] == ")")
        if parts and not depth:
            break
    return [*parts, statement[start:]]


def list_collations(statement: str) -> dict[int, str]:
    """By the position of a column in this CREATE TABLE. One in parentheses is that of a CHECK."""
    collations = {}
    for nth, column in enumerate(split_list(statement) if "collate" in statement.lower() else ()):
        words = (word for word in _SQLITE_TOKEN.findall(column) if word[:2] not in ("--", "/*"))
        depth = 0
        for word, following in pairwise(words):
            depth += (word == "(") - (word == ")")
            if not depth and word.lower() == "collate":
                collations[nth] = name_collation(following.strip("'\"`[]"))
    return collations


def replace_brackets(statement: str) -> str:
    """Write SQLite's `[name]` as `"name"`. In PostgreSQL, brackets belong to arrays."""

    def requote(token: re.Match[str]) -> str:
        if not token[0].startswith("["):
            return token[0]
        return '"{}"'.format(token[0][1:-1].replace('"', '""'))

    return _SQLITE_TOKEN.sub(requote, statement)


def list_columns(expression: str, columns: Collection[str]) -> tuple[str, ...]:
    """Return those that it names. A type, a function or a string may be spelled like one."""
    pairs = pairwise([*_list_tokens(expression), ""])
    names = {_unquote(token) for token, following in pairs if following != "("}
    return tuple(column for column in columns if column.lower() in names)


def list_predicates(condition: str, columns: Collection[str]) -> list[tuple[str, ...]]:
    """Return each set of columns whose tests may imply the condition of a partial index."""
    named = list_columns(condition, columns)
    if named and "or" in _list_tokens(condition):  # one branch is enough
        return [(column,) for column in named]
    return [named]


def simplify_key(expression: str) -> str:
    """`UPPER(("email")::text) DESC` becomes `upper(email)`."""
    words = [token for token in _list_tokens(expression) if token not in ("(", ")", *_TO_TEXT)]
    match words:
        case ["upper" | "lower" as function, name, *rest] if _is_suffix(rest):
            return f"{function}({_unquote(name)})"
    noise = r'["`]|::(?:text|character varying)|\s(?:asc|desc|collate\s+\S+)\b'
    return re.sub(noise, "", re.sub(r"'[^']*'", "?", expression).lower()).strip()


def _is_suffix(words: list[str]) -> bool:
    """Whether they only say how the key is sorted."""
    after_collation = words[2:] if words[:1] == ["collate"] else words
    return after_collation in ([], ["asc"], ["desc"])


def _list_tokens(expression: str) -> list[str]:
    """In lower case, and without comments."""
    return [one for one in _TOKEN.findall(expression.lower()) if one[:2] not in ("--", "/*")]


def _unquote(token: str) -> str:
    mark = token[0]
    return token[1:-1].replace(2 * mark, mark) if mark in '"`' else token
