"""Builds tables from the rows of a catalog, which `reading.py` has brought into one form."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from spanproof.calls.catalog import PARTITIONINGS, Index, Key, Kind, Table
from spanproof.serve.dev.catalogs.definitions import list_columns, list_predicates, simplify_key

_KINDS: Final[dict[Kind, str]] = {
    "few": r"bool|enum|tinyint\(1\)|bit\(1\)",
    "time": r"timestamp|datetime",
    "long": r"(?:tiny|medium|long)?(?:text|blob)",
}
_WHOLE: Final = 0  # in place of a partition


class ColumnRow(NamedTuple):
    schema: str
    table: str
    name: str
    declared: str  # its type
    collation: str = ""
    long_type: str = ""


class KeyRow(NamedTuple):
    """The `nth` key of an index or a partitioning, with what holds for all its keys."""

    schema: str
    table: str
    index_name: object
    is_unique: bool
    condition: str | None
    nth: int
    expression: str
    details: Key = Key()
    method: str = ""
    is_invisible: bool = False
    is_primary: bool = False
    lacks_primary: bool = False
    partition: int = _WHOLE  # the one that it is made on


def build_tables(
    columns: Iterable[ColumnRow],
    foreign_keys: Iterable[Sequence[Any]],
    keys: Iterable[KeyRow],
    leaves: Iterable[Sequence[Any]] = (),
) -> tuple[Table, ...]:
    """Each row begins with a schema and a table. Those that need no schema come first.

    A *leaf* is a partition that holds rows. Its row ends with a list of it and those above it.
    """
    by_table: defaultdict[tuple[str, str], dict[str, ColumnRow]] = defaultdict(dict)
    for column in sorted(columns):
        by_table[column.schema, column.table][column.name] = column
    foreign, paths = defaultdict(set), defaultdict(list)
    for schema, table, name in foreign_keys:
        foreign[schema, table].add(name)
    for schema, table, path in leaves:
        paths[schema, table].append(path)
    indexes: defaultdict[tuple[str, str], dict[object, list[KeyRow]]] = defaultdict(dict)
    for key in sorted(keys, key=lambda key: key.nth):
        indexes[key.schema, key.table].setdefault(key.index_name, []).append(key)
    return tuple(
        _build_table(own, foreign[name], _merge_leaves(indexes[name].values(), paths[name], own))
        for name, own in by_table.items()
    )


def _build_table(
    columns: dict[str, ColumnRow], foreign_keys: set[str], indexes: list[Index]
) -> Table:
    rows = [*columns.values()]
    return Table(
        rows[0].table,
        {one.name: _classify_type(one.declared) for one in rows},
        tuple(one for one in indexes if one.method not in PARTITIONINGS),
        tuple(sorted(foreign_keys)),
        rows[0].schema,
        collations={one.name: one.collation for one in rows if one.collation},
        long_types={one.name: one.long_type for one in rows if one.long_type},
        partitionings=tuple(one for one in indexes if one.method in PARTITIONINGS),
    )


def _classify_type(declared: str) -> Kind:
    return next((kind for kind, types in _KINDS.items() if re.match(types, declared.lower())), "")


def _merge_leaves(
    indexes: Iterable[list[KeyRow]], paths: list[list[int]], columns: Collection[str]
) -> list[Index]:
    """Return each index once, with the groups of leaves that lack it.

    The leaves of a group have the same indexes. So the partition for a new day changes nothing.
    """
    made_on = defaultdict[int, set[Index]](set)
    for keys in indexes:
        made_on[keys[0].partition].update(_build_indexes(keys, columns))
    by_leaf = (made_on[_WHOLE].union(*(made_on[one] for one in path)) for path in paths or [[]])
    groups = sorted({*map(frozenset, by_leaf)}, key=lambda group: sorted(map(repr, group)))
    return [
        replace(index, missing_in=tuple(n for n, group in enumerate(groups) if index not in group))
        for index in sorted(frozenset[Index]().union(*groups), key=repr)
    ]


def _describe_key(key: KeyRow, columns: Collection[str]) -> Key:
    """An expression is stored without quotes, so its words may not show its columns."""
    named = () if key.expression in columns else list_columns(key.expression, columns)
    if all(re.fullmatch(r"\w+", name) for name in named):
        return key.details
    return replace(key.details, columns=tuple(name.lower() for name in named))


def _build_indexes(keys: Sequence[KeyRow], columns: Collection[str]) -> Iterator[Index]:
    """One for each way to meet its condition."""
    first, details = keys[0], tuple(_describe_key(key, columns) for key in keys)
    expressions = (key.expression for key in keys)
    names = tuple(one.lower() if one in columns else simplify_key(one) for one in expressions)
    for predicate in list_predicates(first.condition or "", columns):
        yield Index(
            names,
            bool(first.is_unique),
            predicate,
            first.method,
            details if any(one != Key() for one in details) else (),
            first.is_invisible,
            first.is_primary,
            first.lacks_primary,
        )
