"""Puts the rows of a proof into today's schema, so that a new constraint is tried on them.

That works only while every table has the same columns. What a new column should hold, only the
application's own migration knows.
"""

from __future__ import annotations

import sqlite3
from contextlib import closing

from ..indexes import quote_name
from .postgres_snapshot import Snapshot
from .sqlite import query


def migrate_postgres(older: Snapshot, today: Snapshot) -> Snapshot | None:
    """Rows that a new constraint forbids are noticed only when the copy is made."""
    old, new = ([(one.name, *one.types.items()) for one in own.relations] for own in (older, today))
    return today._replace(rows=older.rows, sequences=older.sequences) if old == new else None


def migrate_sqlite(older: bytes, today: bytes) -> bytes | None:
    """Both are images. Raises sqlite3.Error for rows that a new constraint forbids."""
    with closing(sqlite3.Connection(":memory:", isolation_level=None)) as connection:
        query(connection, "ATTACH ':memory:' AS older")
        for name, image in (("older", older), ("main", today)):
            # These two bytes tell of a write-ahead log, which an image in memory cannot have.
            connection.deserialize(image[:18] + b"\1\1" + image[20:], name=name)
        definitions = "SELECT sql FROM {}.sqlite_master ORDER BY name"
        old, new = (query(connection, definitions.format(name)) for name in ("older", "main"))
        if old == new:
            return older
        if (tables := _list_columns(connection, "main")) != _list_columns(connection, "older"):
            return None
        triggers = query(connection, "SELECT name, sql FROM sqlite_master WHERE type = 'trigger'")
        for name, _sql in triggers:  # they have done their work on these rows already
            query(connection, f"DROP TRIGGER main.{quote_name(name)}")
        for table, columns in tables.items():
            query(connection, f"DELETE FROM main.{table}")
            rows = f"SELECT {columns} FROM older.{table}"
            query(connection, f"INSERT INTO main.{table} ({columns}) {rows}")
        for _name, sql in triggers:
            query(connection, sql)
        image = connection.serialize()
    return image[:18] + today[18:20] + image[20:]


def _list_columns(connection: sqlite3.Connection, database: str) -> dict[str, str]:
    """By table, both as SQL. `sqlite_sequence` comes last, since the others' inserts change it."""
    tables = f"""SELECT name FROM {database}.sqlite_master
        WHERE type = 'table' AND rootpage AND name NOT LIKE 'sqlite_stat%'
        ORDER BY name = 'sqlite_sequence'"""
    columns = "SELECT name FROM pragma_table_info(?, ?) ORDER BY name"
    return {
        quote_name(table): ", ".join(
            quote_name(name) for (name,) in query(connection, columns, table, database)
        )
        for (table,) in query(connection, tables)
    }
