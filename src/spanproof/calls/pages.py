"""Tells pages from a query for each item, by the values that the probe saw vary.

    SELECT … WHERE author = $1 AND id > $2 ORDER BY id LIMIT $3 OFFSET $4
                            key         bound                offset    offset

The pages of one list keep their keys, and move on by an offset or a bound. The values are known
only by their hashes (`probe/placeholders.py`).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from enum import Enum, auto
from functools import lru_cache
from typing import Final

from spanproof.calls.statements import read_offsets
from spanproof.probe.placeholders import PLACEHOLDER

_MARK: Final = "\0"
_WORD: Final = r"[\w.]+|[-<>=!@~#]+|[(),\0]"
# Prisma's. It has no LIMIT if its order is not unique, since the client then cuts the page.
_CURSOR: Final = r"(?i)[<>]=? ?\(SELECT\b"
_INEQUALITIES: Final = frozenset({"<", "<=", ">", ">=", "BETWEEN"})
_SIZES: Final = frozenset({"LIMIT", "OFFSET", "FETCH", "TOP"})
_ENDS: Final = frozenset({"AND", "OR", "FROM", "WHERE", "JOIN", "GROUP", "ORDER", "UNION", "THEN"})


class _Role(Enum):
    KEY = auto()
    BOUND = auto()
    OFFSET = auto()  # or a limit


def vary_like_pages(
    calls: Iterable[tuple[str, str]], n_rows_max: int, n_items_min: int
) -> bool | None:
    """Return None if only their text can tell. Each call is a statement and its hashes.

    `n_rows_max` is the size of their largest result. So many lists as `n_items_min` are a loop,
    even if each is read in pages.
    """
    seen, statement = set(), ""
    for statement, text in calls:
        roles, hashes = _find_roles(statement), text.split()
        if len(roles) != len(hashes):
            return None
        key, bound, offset = (
            tuple(one for one, own in zip(hashes, roles, strict=True) if own is role)
            for role in _Role
        )
        seen.add((key, bound, (offset, read_offsets(statement))))
    n_keys = len({key for key, _, _ in seen})
    if n_keys >= n_items_min:
        return False
    if len({(key, offset) for key, _, offset in seen}) > n_keys:
        return True
    if len(seen) > n_keys:  # a bound moves; for one row, as with the rate on each date
        if n_rows_max == 1:
            return False
        return True if re.search(_CURSOR, statement) else None
    return False if n_keys > 1 else None


@lru_cache(maxsize=512)
def _find_roles(statement: str) -> tuple[_Role, ...]:
    """For each placeholder.

    A bound may repeat its value in an equality, as in `a > ? OR (a = ? AND b > ?)`. So a first
    pass collects the columns of the bounds.
    """

    def simplify(word: re.Match[str]) -> str:
        is_name = word[0][0] in '"`'
        return _MARK if word[1] else re.sub(r"\W", "", word[0]) if is_name else " "

    words = re.findall(_WORD, re.sub(PLACEHOLDER, simplify, statement).upper())
    bounded = {column for role, column in _read_words(words, set()) if role is _Role.BOUND}
    return tuple(role for role, column in _read_words(words, bounded) if column == _MARK)


def _read_words(words: list[str], bounded: set[str]) -> Iterator[tuple[_Role, str]]:
    """Yield each placeholder, and each column that is compared, with its role.

    All within the parentheses of a bound belongs to it. Prisma writes a cursor as
    `a >= (SELECT a FROM t WHERE id = ?)`.
    """
    roles, column, is_between = [_Role.KEY], "", False  # one role for each open parenthesis
    for at, word in enumerate(words):
        outer = roles[-2] if len(roles) > 1 else _Role.KEY
        if word == "(":
            roles.append(roles[-1])
        elif word == ")":
            roles = roles[:-1] or roles
        elif word in _SIZES:
            roles[-1] = _Role.OFFSET
        elif word in _ENDS:
            roles[-1], is_between = roles[-1] if is_between else outer, False
        elif word in _INEQUALITIES or word == "=":
            if word != "=" or column in bounded:
                roles[-1], is_between = _Role.BOUND, word == "BETWEEN"
            yield roles[-1], column
        elif word == _MARK:
            # As in `? < id`, and in `? IS NULL OR id > ?`, which may have a cast.
            after = words[at + 1 : at + 3]
            is_bound = "IS" in after or not _INEQUALITIES.isdisjoint(after[:1])
            yield _Role.BOUND if is_bound else roles[-1], _MARK
        else:
            column = word
