"""Adds to the span of a query what the catalog says of its tables, and keeps that catalog fresh.

A migration usually runs in another terminal, where no probe sees it. So the catalog is read again
when a query comes and the last reading is old. An idle application causes no reading.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec
from msgspec.structs import replace

from spanproof.calls.catalog import (
    Catalog,
    Model,
    Table,
    encode_catalog,
    is_for_administrators,
    name_inserted_table,
)
from spanproof.calls.tables import read_query
from spanproof.guards.stopwatch import measure_slowdown
from spanproof.probe.logins import ADDRESS
from spanproof.report.project.files import read_source
from spanproof.serve.dev.catalogs import reading
from spanproof.serve.dev.catalogs.connecting import UnreadableError, locate_sqlite
from spanproof.serve.dev.catalogs.logins import Address, Login, Logins
from spanproof.serve.dev.marks import add_attribute
from spanproof.serve.dev.writers import read_pid
from spanproof.vocabulary.calls import CATALOG, CONNECTION

_READERS: Final = {
    "postgresql": reading.read_postgresql,
    "mysql": reading.read_mysql,
    "mariadb": reading.read_mysql,
    "sqlite": reading.read_sqlite,
}
_FRESH_NS: Final = 5 * 10**8
_IDLE_FACTOR: Final = 20  # a reading lasts for at least so many times the work that it took
_SETTLING_S: Final = 0.03
_DATABASES_MAX: Final = 64
_STATEMENTS_MAX: Final = 4096
_PROBED: Final = f'"{CONNECTION[0]}"'.encode()
_STATEMENT: Final = re.compile(
    rb'"db\.query\.text","value":\{"stringValue":"(?>(?:[^"\\]++|\\.)*)"'
)
_USED_KEYS: Final = frozenset({*ADDRESS, "db.query.text", "db.system.name", "url.path"})
_SYSTEM_TABLES: Final = ("pg_", "sqlite_", "information_schema.", "mysql.", "dual")


class _Attribute(msgspec.Struct):
    key: str
    value: dict[str, Any]


class _Span(msgspec.Struct, rename="camel"):
    start_time_unix_nano: str
    attributes: list[_Attribute]

    def read_values(self) -> dict[str, str]:
        used = (one for one in self.attributes if one.key in _USED_KEYS)
        return {one.key: str(next(iter(one.value.values()), "")) for one in used}


class _Effects(NamedTuple):
    inserted_table: str
    changes_schema: bool
    searches_rows: bool


@lru_cache(1024)
def _read_effects(statement: str) -> _Effects:
    return _Effects(
        name_inserted_table(statement),
        bool(re.match(r"(?i)\s*(?:CREATE|ALTER|DROP)\b", statement)),
        bool(re.search(r"(?i)\bFROM\b|^\s*UPDATE\b", statement)),
    )


def _is_from_administrator(root: bytes) -> bool:
    values = msgspec.json.decode(root, type=_Span).read_values() if root else {}
    return is_for_administrators(values.get("url.path", ""))


def choose_pause(work_ns: int, taken_ns: int, n_failures: int) -> int:
    """Return for how long a reading holds, from its start. `work_ns` is its processor time.

    A slow answer of a busy server must not hide a migration for minutes. But a server that does
    not answer at all holds up the spans each time, so it is asked seldom.
    """
    waiting_ns = taken_ns * (_IDLE_FACTOR if n_failures else 2)
    return max(_FRESH_NS << n_failures, _IDLE_FACTOR * work_ns, waiting_ns)


class _Database:
    """`tables` are by name in lower case and then by schema, and `texts` by statement."""

    def __init__(self, system: str, address: Address, login: Login | None) -> None:
        self._system, self._address, self._login = system, address, login
        self.last = Catalog()
        self.fresh_until_ns = self._read_ns = self._n_failures = 0
        self.tables: dict[str, dict[str, Table]] = {}
        self.inserted: set[str] = set()
        self.texts: dict[str, str] = {}

    def expire(self) -> None:
        """The last reading holds only for the queries before it."""
        if not self._n_failures:
            self.fresh_until_ns = self._read_ns

    def refresh(self, pid: int) -> bool:
        """Return whether a table's indexes have changed. After a failure, the old ones stay.

        `pid` is that of the process that uses the database.
        """
        before, has_changed = self.last, False
        first = self._read()
        if first == before:
            return False
        # A test may be between a CREATE TABLE and its CREATE INDEX, and SQLite's file may be half
        # written. So a change counts only where a second reading agrees.
        is_refused = first.problem and self._system != "sqlite"
        settling_s = _SETTLING_S * measure_slowdown(pid)
        if not (is_refused or self._is_at_rest(10 * settling_s)):
            time.sleep(settling_s)
            self._read()
        first_tables = {(table.schema, table.name): table for table in first.tables}
        for table in self.last.tables:
            if first.problem or first_tables.get((table.schema, table.name)) == table:
                known = self.tables.setdefault(table.name.lower(), {})
                has_changed |= known.get(table.schema, table).indexes != table.indexes
                known[table.schema] = table
        if self.last != first:
            self.last = replace(self.last, tables=())  # so that the next reading is a change
        self.texts.clear()
        return has_changed

    def merge_schemas(self, table: Table) -> Table:
        """With the indexes of all tables of its name, since a session can set its `search_path`."""
        twins = self.tables[table.name.lower()].values()
        indexes = dict.fromkeys(one for twin in twins for one in twin.indexes)
        levels = dict.fromkeys(one for twin in twins for one in twin.partitionings)
        return replace(table, indexes=tuple(indexes), partitionings=tuple(levels))

    def _is_at_rest(self, seconds: float) -> bool:
        """Tests may have an SQLite file each, and waiting for each would add up."""
        if self._system != "sqlite" or not self._login:
            return False
        with suppress(OSError, UnreadableError):
            path = locate_sqlite(self._address, self._login)
            files = filter(Path.exists, (path, Path(f"{path}-wal")))
            return all(file.stat().st_mtime < time.time() - seconds for file in files)
        return True

    def _read(self) -> Catalog:
        start_ns = self._read_ns = time.time_ns()
        worked_ns = time.thread_time_ns()
        try:
            self.last, self._n_failures = self._ask(), 0
        except Exception as error:  # noqa: BLE001 - each driver has its own, and `dev` must go on
            self.last = Catalog(self.last.system, problem=self._explain(error))
            self._n_failures = min(self._n_failures + 1, 7)  # refused logins may lock an account
        cost_ns = time.thread_time_ns() - worked_ns, time.time_ns() - start_ns
        self.fresh_until_ns = start_ns + choose_pause(*cost_ns, self._n_failures)
        return self.last

    def _ask(self) -> Catalog:
        if self._system not in _READERS:
            raise UnreadableError(f"the catalog of {self._system} is not supported")
        if self._login is None:
            raise UnreadableError(f"the login for {self._address[0]} is not known")
        return _READERS[self._system](self._address, self._login)

    def _explain(self, error: Exception) -> str:
        if isinstance(error, UnreadableError):
            return str(error)
        reason = str(error).partition("\n")[0].rpartition("failed: ")[2].removeprefix("FATAL:")
        if isinstance(error, ImportError):
            reason = "a driver is missing, so install the extra `serve` again"
        return f"the catalog of {self._address[0]} cannot be read ({reason.strip()[:200]})"


class Catalogs:
    """`note_migration` gets the start of the first query that has met other indexes.

    `n_changes` counts the new databases and the statements that change a schema.
    """

    def __init__(self, spool: Path, project: Path, note_migration: Callable[[int], None]) -> None:
        self._logins, self._project, self._note_migration = Logins(spool), project, note_migration
        self._databases: dict[tuple[Address, Login | None], _Database] = {}
        self._models: dict[str, Model] = {}  # by table
        self.n_changes = 0

    def close(self) -> None:
        self._logins.close()

    def note_model(self, table: str, model: Model) -> None:
        """A process that defines models is new, and may follow a migration."""
        self._models[table.lower()] = model
        for database in self._databases.values():
            database.texts.clear()
            database.expire()

    def attach(self, writer: str, span: bytes, seen: set[int], root: bytes = b"") -> bytes:
        """Return the span's OTLP/JSON with its catalog, unless its request has `seen` the query."""
        if _PROBED not in span or not (found := _STATEMENT.search(span)) or hash(found[0]) in seen:
            return span
        seen.add(hash(found[0]))
        decoded = msgspec.json.decode(span, type=_Span)
        values = decoded.read_values()
        if values.get("db.system.name", "redis") == "redis":
            return span
        database, statement = self._find_database(writer, values), values["db.query.text"]
        inserted, changes_schema, searches_rows = _read_effects(statement)
        if inserted and inserted not in database.inserted and not _is_from_administrator(root):
            database.inserted.add(inserted)
            database.texts.clear()
        if changes_schema:
            self.n_changes += 1
            database.expire()
            return span
        if not searches_rows:
            return span
        start_ns = int(decoded.start_time_unix_nano)
        if start_ns > database.fresh_until_ns and database.refresh(read_pid(writer)):
            self._note_migration(start_ns)
        if statement not in database.texts:
            if len(database.texts) > _STATEMENTS_MAX:
                database.texts.clear()
            database.texts[statement] = self._describe(database, statement)
        text = database.texts[statement]
        return add_attribute(span, CATALOG[0], {"stringValue": text}) if text else span

    def _find_database(self, writer: str, values: dict[str, str]) -> _Database:
        name, host, port = (values.get(key, "") for key in ADDRESS)
        system, address = values["db.system.name"], (name, host, port)
        login = self._logins.find(str(read_pid(writer)), address)
        if system == "sqlite":
            login = login or Login(folder=str(self._project))
        self.n_changes += (address, login) not in self._databases
        database = self._databases.pop((address, login), None) or _Database(system, address, login)
        self._databases[address, login] = database  # the one that was used longest ago is first
        if len(self._databases) > _DATABASES_MAX:
            del self._databases[next(iter(self._databases))]
        return database

    def _describe(self, database: _Database, statement: str) -> str:
        """Return the JSON of each table that is a word of the statement, or "" if it needs none."""
        names = re.findall(r'"[^"]+"|`[^`]+`|[\w$]+', statement.lower())
        words = {name.strip('"`') for name in names}
        tables = tuple(
            replace(
                table if schema.lower() in words else database.merge_schemas(table),
                model=self._find_model(name),
                has_inserts=name in database.inserted,
            )
            for name in sorted(words & database.tables.keys())
            for nth, (schema, table) in enumerate(sorted(database.tables[name].items()))
            if nth == 0 or schema.lower() in words
        )
        if tables:
            return encode_catalog(Catalog(database.last.system, tables))
        for name in read_query(statement).tables:
            if not name.startswith(_SYSTEM_TABLES):
                problem = database.last.problem or f"{name} is no ordinary table, or is gone"
                return encode_catalog(Catalog(problem=problem))
        return ""

    def _find_model(self, table: str) -> Model | None:
        """With the line of its class, which is looked up only for a model that is used."""
        model = self._models.get(table)
        if model and not model.line and (file := read_source(self._project, model.path)):
            start = re.compile(rf"\s*class {re.escape(model.name)}\b").match
            line = next((nth for nth, text in enumerate(file.lines, 1) if start(text)), 0)
            model = self._models[table] = replace(model, line=line)
        return model
