"""What a database's catalog says of the tables that a statement names.

`dev` adds it as JSON to the span of the query (`serve/dev/catalogs/`). So each trace can be checked
alone, and against the indexes of its own time.

Version 1 has no `version`. Version 2 adds how each index and key is built, the collations and long
types of columns, and partitions. It only adds fields, so the readers of version 1 can read it too.
"""

from __future__ import annotations

import re
from itertools import chain, repeat
from typing import Annotated, Final, Literal

import msgspec
from msgspec import Meta, Struct
from msgspec.structs import replace

from spanproof.probe.tables import find_tables

VERSION: Final = 2

Kind = Literal["", "few", "time", "long"]
"""Of a column: a boolean or enumeration; a timestamp; text of which MySQL indexes only a prefix."""

BY_RANGE: Final = "range partitions"
BY_LIST: Final = "list partitions"
BY_HASH: Final = "hash partitions"
PARTITIONINGS: Final = (BY_RANGE, BY_LIST, BY_HASH)

_TIME_NAME: Final = r"(?i).*ed_(?:at|on|time)|created(?:at)?|(?:.*_)?timestamp"


class Key(Struct, frozen=True, omit_defaults=True):
    """How an index keeps one of its keys.

    collation  its name in lower case, or "" for the database's default
    order      "", "DESC", "NULLS FIRST" or "DESC NULLS LAST"; NULLS only where it is unusual
    lacks      which of "=", "range" and "order" its method or its operator class cannot serve
    columns    those in it, if it is an expression with a name that needs quotes
    """

    collation: str = ""
    order: str = ""
    lacks: tuple[str, ...] = ()
    columns: tuple[str, ...] = ()


class Index(Struct, frozen=True, omit_defaults=True):
    """A key is a column, `upper(column)`, `lower(column)` or another expression, in lower case.

    `method` is "" for a B-tree, "rowid" for SQLite's INTEGER PRIMARY KEY, and else the database's
    name for it, such as "hash". `details` has a `Key` for each key, unless all are plain.

    A partition can have indexes of its own. Those with the same indexes are a group, and
    `missing_in` has the numbers of the groups that lack this one.
    """

    keys: tuple[str, ...]
    is_unique: bool = False
    predicate: tuple[str, ...] = ()  # the columns in the condition of a partial index
    method: str = ""
    details: tuple[Key, ...] = ()
    is_invisible: bool = False  # to MySQL's planner; MariaDB says "ignored"
    is_primary: bool = False  # only in MySQL, where each other index ends with its keys
    lacks_primary: bool = False  # MariaDB's planner does not see that end of a unique index
    missing_in: tuple[int, ...] = ()

    def list_keys(self) -> list[tuple[str, Key]]:
        return [*zip(self.keys, chain(self.details, repeat(Key())), strict=False)]


class Model(Struct, frozen=True, omit_defaults=True):
    """`fields` has pairs of a column and its name in the model, where the two differ.

    `enumerations` are the columns for which it lists the possible values.
    """

    orm: str
    name: str
    path: str
    line: int = 0
    fields: tuple[tuple[str, str], ...] = ()
    enumerations: tuple[str, ...] = ()


class Table(Struct, frozen=True, omit_defaults=True):
    """`schema` is empty if the name alone finds it. `has_inserts`: `dev` has seen one so far.

    `collations` has those of columns that are not the default, as in `Key`. `long_types` has the
    type of each column in PostgreSQL whose values can be too long for a B-tree.
    `partitionings` has the keys of each level of partitions, with a method of `PARTITIONINGS`.
    """

    name: str
    columns: dict[str, Kind]
    indexes: tuple[Index, ...] = ()
    foreign_keys: tuple[str, ...] = ()
    schema: str = ""
    model: Model | None = None
    has_inserts: bool = False
    collations: dict[str, str] = {}
    long_types: dict[str, str] = {}
    partitionings: tuple[Index, ...] = ()

    @property
    def has_timestamp(self) -> bool:
        """By type or by name, since many applications store a time as a number or as text."""
        columns = self.columns.items()
        return any(kind == "time" or re.fullmatch(_TIME_NAME, name) for name, kind in columns)

    def is_reference(self, column: str) -> bool:
        """A foreign key, which many applications name as one without declaring it."""
        return column in self.foreign_keys or column.endswith("_id")

    def find_column(self, name: str) -> str:
        """Return the catalog's spelling of it, or ""."""
        if name in self.columns:
            return name
        return next((own for own in self.columns if own.lower() == name.lower()), "")


class Catalog(Struct, frozen=True, omit_defaults=True):
    """`problem` says why it has no tables."""

    system: Literal["", "postgresql", "sqlite", "mysql", "mariadb"] = ""
    tables: tuple[Table, ...] = ()
    problem: str = ""
    version: int = 1

    def find_table(self, schema: str, name: str) -> Table | None:
        named = [table for table in self.tables if table.name.lower() == name.lower()]
        return min(named, key=lambda table: table.schema.lower() != schema.lower(), default=None)


class _Versioned(Struct):
    version: Annotated[int, Meta(ge=1)] = 1


def encode_catalog(catalog: Catalog) -> str:
    return msgspec.json.encode(replace(catalog, version=VERSION)).decode()


def decode_catalog(text: str) -> Catalog:
    """The version is read first, since the fields of a later one may have any shape and meaning."""
    try:
        if (version := msgspec.json.decode(text, type=_Versioned).version) > VERSION:
            problem = f"the recorded catalog has version {version}, which needs a newer spanproof"
            return Catalog(problem=problem)
        return msgspec.json.decode(text, type=Catalog)
    except (msgspec.DecodeError, RecursionError):
        return Catalog(problem="the recorded catalog is damaged")


def name_collation(name: str) -> str:
    """Return it as in `Key`. The default is SQLite's BINARY, or PostgreSQL's "default"."""
    return "" if name.lower() in ("binary", "default") else name.lower()


def is_for_administrators(path: str) -> bool:
    """What they add by hand stays small, so the inserts of such a request are no sign of growth."""
    return bool(re.search(r"/(?:[\w-]+-)?admin(?:/|$)", path))


def name_inserted_table(statement: str) -> str:
    """Return it in lower case and without its schema, or "" if the statement inserts nothing."""
    if not re.search(r"(?i)\b(?:INSERT|REPLACE)\s", statement):  # SELECT has an INTO too
        return ""
    return next((one.name.lower() for one in find_tables(statement) if one.clause == "INTO"), "")
