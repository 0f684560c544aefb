"""A copy of an SQLite database: its image, written to a private file before each run."""

from __future__ import annotations

import os
import sqlite3
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, suppress
from typing import Any, Final
from urllib.parse import quote

from ..comparing import VARIES
from ..model import SQLITE, Change, NotReplayedError, Value
from ..processes import write_file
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


def read_committed_image(path: str) -> bytes:
    try:  # a read-only connection would leave the files of a write-ahead log behind
        with closing(sqlite3.Connection(f"file:{quote(path)}?mode=rw", uri=True)) as connection:
            return read_image(connection, path)
    except sqlite3.Error as error:
        raise NotReplayedError(f"the database {path} cannot be read: {error}") from None


class SqliteCopy(Copy):
    """It keeps no connection open, since a worker would inherit SQLite's record of its locks."""

    def __init__(self, name: str, image: bytes, path: str) -> None:
        self._image, self._path = image, path
        self._rows: list[tuple[Table, Counter[Any]]] = []
        self._row_ids: dict[str, str] = {}  # by table, the column whose values SQLite chooses
        self._links: dict[tuple[str, str], str] = {}  # by table and column, the table referred to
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
                    table = self._describe(connection, own)
                    self._rows.append((table, _read_rows(connection, table)))
        tables = frozenset(table.name for table, _ in self._rows)
        self.route = Route(SQLITE, path, None, tables, frozenset(virtual))

    def restore(self, key_offset: int) -> None:
        for end in ("", "-journal", "-wal", "-shm"):
            with suppress(FileNotFoundError):
                os.unlink(self._path + end)
        write_file(self._path, self._image)
        if key_offset:
            with self._connect() as connection:
                if query(connection, "SELECT 1 FROM sqlite_master WHERE name = 'sqlite_sequence'"):
                    connection.executescript(
                        f"""PRAGMA synchronous = OFF;
                        INSERT INTO sqlite_sequence SELECT name, 0 FROM sqlite_master
                        WHERE type = 'table' AND name NOT IN (SELECT name FROM sqlite_sequence);
                        UPDATE sqlite_sequence SET seq = seq + {key_offset}"""
                    )

    def read_changes(self) -> Iterator[Change]:
        changes: list[Change] = []
        with self._connect() as connection:
            for table, old in self._rows:
                new = _read_rows(connection, table)
                if new.items() != old.items():
                    removed, added = _format(subtract(old, new)), _format(subtract(new, old))
                    changes += table.pair_rows(removed, added)
        # Without AUTOINCREMENT, keys cannot be offset. So new ones are masked by the schema.
        inserted = [one for one in changes if not one.old and one.table in self._row_ids]
        keys = {(one.table, one.new[self._row_ids[one.table]]) for one in inserted}
        for change in changes:
            for column, value in change.new.items():
                if (self._links.get((change.table, column)), value) in keys:
                    change.new[column] = VARIES
        return iter(changes)

    def _connect(self) -> closing[sqlite3.Connection]:
        connection = sqlite3.Connection(self._path, isolation_level=None)
        connection.text_factory = lambda data: data.decode(errors="backslashreplace")
        return closing(connection)

    def _describe(self, connection: sqlite3.Connection, name: str) -> Table:
        columns = query(connection, "SELECT name, upper(type), pk FROM pragma_table_info(?)", name)
        key = {column: kind for column, kind, is_key in columns if is_key}
        links = query(connection, 'SELECT "from", "table" FROM pragma_foreign_key_list(?)', name)
        self._links.update({(name, column): target for column, target in links})
        if list(key.values()) == ["INTEGER"]:
            [self._row_ids[name]] = key
            self._links.setdefault((name, self._row_ids[name]), name)
        return Table(name, [column for column, _, _ in columns], list(key))


def _read_rows(connection: sqlite3.Connection, table: Table) -> Counter[Any]:
    columns = ", ".join(map(_quote_name, table.columns))
    return Counter(query(connection, f"SELECT {columns} FROM {_scan(table.name)}"))


def _scan(table: str) -> str:
    """An index may need a collation that only the application has."""
    return f"{_quote_name(table)} NOT INDEXED"


def _quote_name(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def _format(rows: list[Any]) -> list[list[Value]]:
    return [[None if value is None else str(value) for value in row] for row in rows]
