"""A copy of an SQLite database: its image, written to a private file before each run."""

from __future__ import annotations

import os
import re
import sqlite3
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, suppress
from typing import Any, Final
from urllib.parse import quote

from ..indexes import Cure, quote_name, write_statements
from ..model import SQLITE, Change, NotReplayedError, Value
from ..processes import read_file, write_file
from .base import Copy, Route, Table, check_size, subtract

_SCHEMA: Final = "SELECT name, type, rootpage FROM sqlite_master WHERE type IN ('table', 'view')"
_SHADOWS: Final = ("data", "idx", "docsize", "segments", "segdir", "stat", "node", "parent")


def query(connection: sqlite3.Connection, statement: str, *values: object) -> list[Any]:
    """A plain cursor passes by the program's row factory and instrumentation."""
    return sqlite3.Cursor(connection).execute(statement, values).fetchall()


def read_image(connection: sqlite3.Connection, name: str) -> bytes:
    """`serialize` sees what the connection has not committed, for which `backup` would wait."""
    size = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size"
    check_size(name, n_bytes=(n_bytes := query(connection, size)[0][0]))
    return connection.serialize() if n_bytes else b""


def read_committed_image(path: str, seconds: float = 5) -> bytes:
    """It waits so long for a lock."""
    uri = f"file:{quote(path)}?mode=rw"  # read-only, it would leave a write-ahead log behind
    try:
        with closing(sqlite3.Connection(uri, timeout=seconds, uri=True)) as connection:
            return read_image(connection, path)
    except sqlite3.Error as error:
        raise NotReplayedError(f"the database {path} cannot be read: {error}") from None


class SqliteCopy(Copy):
    """It keeps no connection open, since a worker would inherit SQLite's record of its locks."""

    def __init__(self, name: str, image: bytes, path: str) -> None:
        self._image, self._indexed_image, self._path = image, b"", path
        self._rows: list[tuple[Table, Counter[Any]]] = []
        self.restore(0)
        with self._connect() as connection:
            schema = query(connection, _SCHEMA)
            virtual = {own for own, _, page in schema if not page}  # with the views
            indexes = {f"{own}_{end}" for own in virtual for end in _SHADOWS}
            n_rows = 0
            for own, _, page in schema:
                if page and own not in indexes and not own.startswith("sqlite_"):
                    n_rows += query(connection, f"SELECT count(*) FROM {_scan(own)}")[0][0]
                    check_size(name, n_rows)
                    table = _describe(connection, own)
                    self._rows.append((table, _read_rows(connection, table)))
            _add_autoincrement(connection, [table for table, _ in self._rows])
        self._image = read_file(path)
        tables = frozenset(table.name for table, _ in self._rows)
        self.route = Route(SQLITE, path, None, tables, frozenset(virtual))

    def restore(self, key_offset: int) -> None:
        for end in ("", "-journal", "-wal", "-shm"):
            with suppress(FileNotFoundError):
                os.unlink(self._path + end)
        write_file(self._path, self._indexed_image or self._image)
        if key_offset:
            with self._connect() as connection:
                query(connection, "UPDATE sqlite_sequence SET seq = seq + ?", key_offset)

    def keep(self) -> None:
        with self._connect() as connection:
            self._rows = [(table, _read_rows(connection, table)) for table, _ in self._rows]
        self._image = read_file(self._path)

    def add_indexes(self, table: str, cure: Cure) -> bool:
        try:
            with self._connect() as connection:
                for statement in write_statements(quote_name(table), cure).values():
                    query(connection, statement)
        except sqlite3.Error:
            return False
        self._indexed_image = read_file(self._path)
        return True

    def drop_indexes(self) -> None:
        self._indexed_image = b""

    def read_changes(self) -> Iterator[Change]:
        with self._connect() as connection:
            for table, old in self._rows:
                new = _read_rows(connection, table)
                if new.items() != old.items():
                    removed, added = _format(subtract(old, new)), _format(subtract(new, old))
                    yield from table.pair_rows(removed, added)

    def _connect(self) -> closing[sqlite3.Connection]:
        connection = sqlite3.Connection(self._path, isolation_level=None)
        connection.text_factory = lambda data: data.decode(errors="backslashreplace")
        query(connection, "PRAGMA synchronous = OFF")
        return closing(connection)


def _describe(connection: sqlite3.Connection, name: str) -> Table:
    columns = query(connection, "SELECT name, pk FROM pragma_table_info(?)", name)
    return Table(name, [own for own, _ in columns], [own for own, is_key in columns if is_key])


def _add_autoincrement(connection: sqlite3.Connection, tables: list[Table]) -> None:
    """Only with it can generated keys be offset. It changes nothing in how a table is stored.

    Source: SQLite, "Autoincrement" and "ALTER TABLE", on other kinds of schema changes.
    """
    connection.executescript(  # the first such table makes `sqlite_sequence`
        """CREATE TABLE spanproof_keys (id INTEGER PRIMARY KEY AUTOINCREMENT);
        DROP TABLE spanproof_keys; PRAGMA writable_schema = ON; BEGIN"""
    )
    for name, _, key in tables:
        # Only a key that is the rowid needs no index.
        if not key or query(
            connection, "SELECT 1 FROM pragma_index_list(?) WHERE origin = 'pk'", name
        ):
            continue
        where = "WHERE type = 'table' AND name = ?"
        [(sql,)] = query(connection, f"SELECT sql FROM sqlite_master {where}", name)
        if not re.search(r"(?i)\bAUTOINCREMENT\b|\bKEY\s+(ASC|ON)\b", sql):
            sql = re.sub(r"(?i)\bPRIMARY\s+KEY(\s*\([^()]*)?", r"\g<0> AUTOINCREMENT", sql)
            query(connection, f"UPDATE sqlite_master SET sql = ? {where}", sql, name)
        if not query(connection, "SELECT 1 FROM sqlite_sequence WHERE name = ?", name):
            last = f"SELECT ?, coalesce(max(rowid), 0) FROM {_scan(name)}"
            query(connection, f"INSERT INTO sqlite_sequence {last}", name)
    query(connection, "COMMIT")


def _read_rows(connection: sqlite3.Connection, table: Table) -> Counter[Any]:
    columns = ", ".join(map(quote_name, table.columns))
    return Counter(query(connection, f"SELECT {columns} FROM {_scan(table.name)}"))


def _scan(table: str) -> str:
    """An index may need a collation that only the application has."""
    return f"{quote_name(table)} NOT INDEXED"


def _format(rows: list[Any]) -> list[list[Value]]:
    return [[None if value is None else str(value) for value in row] for row in rows]
