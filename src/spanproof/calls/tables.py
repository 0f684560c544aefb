"""The verb and the tables of a query: what stays equal when a release rewrites its text.

Statements are not parsed. A table is the name after FROM, JOIN, INTO, UPDATE or TABLE.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from spanproof.calls.statements import drop_comments, is_sql
from spanproof.guards.repeats import repeat_possessively

_NAME: Final = r"[^\W\d][\w$]*+" + repeat_possessively(r"\.[^\W\d][\w$]*+")
_ALIAS: Final = r"(?: (?:AS )?\w++)?"
_MORE_NAMES: Final = repeat_possessively(rf"{_ALIAS}, ?{_NAME}(?!\()")
_NO_TABLE: Final = (  # words that are followed by a column or by nothing
    r"(?i)\b(?:(?:FOR(?: NO KEY)?|KEY|DO) UPDATE|DISTINCT FROM|(?:EXTRACT|SUBSTRING|TRIM) ?\("
    r"[^()]{0,80}?\bFROM)\b"
)
_TOKEN: Final = (
    r"(?i)[()]|\b(?:FROM|JOIN|INTO|UPDATE|TABLES?|^TRUNCATE(?! TABLE)|INDEX (?:\w++ ){0,5}ON)"
    rf"(?: (?:ONLY|LATERAL|IGNORE|IF(?: NOT)? EXISTS))? "
    rf"({_NAME})(?!\()({_MORE_NAMES})"
)
_OTHER_SQL: Final = r"(?i)\W*(?:ALTER|CREATE|DROP|TRUNCATE|LOCK|OPTIMIZE|UPSERT)\b"
_SUBQUERY_NAME: Final = rf"(?i)(?:\bWITH(?: RECURSIVE)?|,) ({_NAME}) AS ?\("


class Query(NamedTuple):
    """The first table is that of the outermost statement. A command of Redis has none."""

    verb: str
    tables: tuple[str, ...]


def read_query(shape: str, collection: str = "") -> Query:
    """`shape` is a statement or an operation, and `collection` what its span names as the table."""
    text = re.sub(r'["`\[\]]', "", drop_comments(shape))
    verb = word[0].upper() if (word := re.search(r"[^\W\d]\w*", text)) else ""
    if not is_sql(text) and not re.match(_OTHER_SQL, text):
        return Query(verb, (collection,) if collection else ())
    text, depth, named = re.sub(_NO_TABLE, lambda m: "(" * m[0].count("("), text), 0, []
    for token in re.finditer(_TOKEN, re.sub(r"(?i)(\bINTO [\w.$]++)\(", r"\1 (", text)):
        if token[1]:
            more = re.findall(rf", ?({_NAME})", token[2])
            named += [(depth > 0, name.lower()) for name in (token[1], *more)]
        else:
            depth += 1 if token[0] == "(" else -1
    subqueries = {name.lower() for name in re.findall(_SUBQUERY_NAME, text)}
    outer_first = (name for _is_inner, name in sorted(named, key=lambda pair: pair[0]))
    tables = tuple(name for name in dict.fromkeys(outer_first) if name not in subqueries)
    if not tables and collection:
        tables = (collection,)
    return Query("SELECT" if verb == "WITH" else verb, tables)
