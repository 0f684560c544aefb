"""Whether a key of an index can serve a condition on its column. In doubt, it can.

Source: PostgreSQL, "Index Types", "Indexes and ORDER BY" and "Indexes and Collations"; SQLite,
"Datatypes", on collating sequences; MySQL, "Invisible Indexes". The tests ask their planners.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, Literal

from spanproof.calls.catalog import Index, Key, Table, name_collation
from spanproof.calls.query_blocks import ANY_COLLATION, Condition, LaterKey

Mismatch = Literal["", "invisible", "method", "collation", "nulls"]

_USES: Final = {"=": "=", "in": "=", "flag": "=", "range": "range", "order": "order"}


def find_mismatch(table: Table, index: Index, key: Key, condition: Condition) -> Mismatch:
    """Return why the key cannot serve it, or ""."""
    if index.is_invisible:
        return "invisible"
    if condition.test not in _USES:  # any other operator, such as LIKE, may have a special index
        return "method" if index.method == "hash" else ""
    if _USES[condition.test] in key.lacks:
        return "method"
    if not _has_collation(table, index, key, condition):
        return "collation"
    # An index is read in either direction, but that also moves its nulls to the other end.
    if condition.test == "order" and bool(condition.nulls) != ("NULLS" in key.order):
        return "nulls"
    return ""


def _has_collation(table: Table, index: Index, key: Key, condition: Condition) -> bool:
    if condition.collation == ANY_COLLATION or condition.test == "flag" or index.method == "rowid":
        return True
    if condition.collation:
        return key.collation == name_collation(condition.collation)
    column = condition.column
    own = "" if column.drops_collation else table.collations.get(column.name, "")
    return key.collation == own


def has_later_keys(
    table: Table, index: Index, nth: int, later: Collection[LaterKey], fixed: Collection[str]
) -> bool:
    """Whether the keys after the `nth` give the rest of an order. `fixed` keys have one value."""
    wanted = [(one.name.lower(), one.is_opposite) for one in later if one.name.lower() not in fixed]
    (_name, first), *own = index.list_keys()[nth:]
    for ending in (index, *_list_endings(table, index)):
        keys = own + [one for one in ending.list_keys() if one[0] not in index.keys]
        given = [
            (name, key.order != first.order) if "order" not in key.lacks else None
            for name, key in keys
            if name not in fixed
        ]
        if given[: len(wanted)] == wanted:
            return True
    return False


def _list_endings(table: Table, index: Index) -> list[Index]:
    """InnoDB ends an index with the primary key. If none is marked, any unique one may be that."""
    if index.lacks_primary:
        return []
    primaries = [one for one in table.indexes if one.is_primary]
    return primaries or [one for one in table.indexes if one.is_unique]
