"""The verb and the tables of a query: what stays equal when a release rewrites its text."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from spanproof.calls.statements import drop_comments, is_sql
from spanproof.probe.tables import list_outer_first

_OTHER_SQL: Final = r"(?i)\W*(?:ALTER|CREATE|DROP|TRUNCATE|LOCK|OPTIMIZE|UPSERT)\b"


class Query(NamedTuple):
    """The first table is that of the outermost statement. A command of Redis has none."""

    verb: str
    tables: tuple[str, ...]


def read_query(shape: str, collection: str = "") -> Query:
    """`shape` is a statement or an operation, and `collection` what its span names as the table."""
    text = drop_comments(shape)
    verb = word[0].upper() if (word := re.search(r"[^\W\d]\w*", text)) else ""
    if not is_sql(text) and not re.match(_OTHER_SQL, text):
        return Query(verb, (collection,) if collection else ())
    tables = tuple(dict.fromkeys(table.path.lower() for table in list_outer_first(shape)))
    if not tables and collection:
        tables = (collection,)
    return Query("SELECT" if verb == "WITH" else verb, tables)
