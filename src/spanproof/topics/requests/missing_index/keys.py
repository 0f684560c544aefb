"""Whether a key of an index can serve a condition on its column. In doubt, it can.

Source: PostgreSQL, "Index Types", "Indexes and ORDER BY" and "Indexes and Collations"; SQLite,
"Datatypes", on collating sequences; MySQL, "Invisible Indexes". The tests ask their planners.
"""

from __future__ import annotations

from typing import Final, Literal

from msgspec.structs import replace

from spanproof.calls.catalog import Index, Key, Table, name_collation
from spanproof.calls.query_blocks import ANY_COLLATION, Block, Condition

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
    # PostgreSQL's lower() passes the column's collation on, and SQLite's has the default.
    is_reset = bool(condition.column.function) and not key.collation
    return is_reset or key.collation == table.collations.get(condition.column.name, "")


def forget_details(block: Block) -> Block:
    """Return it as a catalog of version 1 shows it, which is all that the first revision saw."""

    def forget_in_table(table: Table) -> Table:
        indexes = tuple(Index(one.keys, one.is_unique, one.predicate) for one in table.indexes)
        return replace(table, indexes=indexes, collations={})

    def forget(conditions: list[Condition]) -> list[Condition]:
        return [
            Condition(one.column, one.test if one.collation in ("", ANY_COLLATION) else "computed")
            for one in conditions
        ]

    order = block.first_order
    return block._replace(
        sources={alias: table and forget_in_table(table) for alias, table in block.sources.items()},
        conditions=forget(block.conditions),
        alternatives=[[*map(forget, branches)] for branches in block.alternatives],
        on_joined=forget(block.on_joined),
        first_order=order._replace(nulls="") if order and not order.collation else None,
    )
