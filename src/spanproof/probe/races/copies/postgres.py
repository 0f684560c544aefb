"""A copy of a PostgreSQL database, on the same server. It needs only the right CREATEDB.

`CREATE DATABASE … TEMPLATE` fails while the program is connected, and would lack uncommitted rows.
"""

from __future__ import annotations

import json
import os
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Any, Final

from ...system import make_id
from ..model import POSTGRESQL, Change, NotReplayedError, Store
from .base import Copy, Route, subtract
from .postgres_clients import Client, ServerError, connect
from .postgres_schema import RELATIONS, SCHEMAS, dump_schema
from .postgres_snapshot import SETTINGS, Relation, Snapshot, evaluate, read_sequences, take_snapshot

_PREFIX: Final = "spanproof_race_"
_DELETED_ROWS_MAX: Final = 2000  # beyond it, TRUNCATE is faster
_SESSIONS: Final = "pg_stat_activity WHERE datname = current_database()"
# The owner of a copy keeps a session open under the copy's name, from before it creates the copy.
_ABANDONED: Final = f"""SELECT datname v FROM pg_database
    WHERE datname ~ '^{_PREFIX}[0-9a-f]{{16}}$' AND pg_get_userbyid(datdba) = current_user
    AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE application_name = pg_database.datname)"""
_ORIGINAL: Final = """SELECT to_jsonb(d) || jsonb_build_object(
        'encoding', pg_encoding_to_char(encoding), 'user', session_user,
        'started', extract(epoch FROM pg_postmaster_start_time()),
        'version', current_setting('server_version_num')::int,
        'may_create', (SELECT rolcreatedb OR rolsuper FROM pg_roles WHERE rolname = current_user),
        'settings', ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setdatabase = d.oid
            AND (setrole = 0 OR pg_get_userbyid(setrole) = session_user) ORDER BY setrole)) v
    FROM pg_database d WHERE datname = current_database()"""
_TRIGGERS: Final = """SELECT json_build_array(tgrelid::regclass::text, quote_ident(tgname)) v
    FROM pg_trigger WHERE tgenabled IN ('O', 'A') AND (NOT tgisinternal OR tgconstraint = 0)"""
# The application may switch to another role. Only the owner can connect in the first place.
_GRANTS: Final = f"""SELECT format('GRANT ALL ON %s TO PUBLIC', oid::regclass) v
    FROM {RELATIONS} c WHERE relkind IN ('r', 'p', 'v', 'm', 'S')
    UNION ALL SELECT format('GRANT USAGE ON SCHEMA %s TO PUBLIC', oid::regnamespace)
    FROM ({SCHEMAS}) s"""
_REFRESHES: Final = f"""SELECT 'REFRESH MATERIALIZED VIEW ' || oid::regclass v
    FROM {RELATIONS} c WHERE relkind = 'm' ORDER BY oid"""


def label_session(worker: int) -> str:
    return f"spanproof {worker}"


class Original:
    """A connection to the application's server, by which a copy is created and dropped.

    With the `facts` of an earlier one, it stays out of the application's database if it can. That
    may be gone by now, and a test runner cannot drop it while a session is open.
    """

    def __init__(self, store: Store, facts: dict[str, Any] | None = None) -> None:
        _, self._driver, self._parameters = store
        self.copy_name = _PREFIX + make_id(8)
        log_in = partial(connect, self._driver, self._parameters, self.copy_name)
        try:
            self._client = log_in("postgres" if facts else "")
        except ServerError:
            if not facts:
                raise
            self._client = log_in()
        self.address = self._client.find_address()
        self.facts = facts or self._client.fetch(_ORIGINAL)[0]
        self.name: str = self.facts["datname"]
        self.identity = self.facts["started"], self.name  # however the server was addressed

    def close(self) -> None:
        self._client.close()

    def begin_snapshot(self, ask_program: Callable[..., Snapshot | None]) -> Callable[[], Snapshot]:
        """Return a function that reads the data as they are now, whatever is written meanwhile.

        If a connection of the program has uncommitted writes, only that one can read them.
        """
        if self.facts["version"] < 130000:
            raise NotReplayedError("a replay needs PostgreSQL 13 or later")
        if not self.facts["may_create"]:
            raise NotReplayedError(
                f"the PostgreSQL role {self.facts['user']} may not create a database for the copy",
                f'run ALTER ROLE "{self.facts["user"]}" CREATEDB',
            )
        writers = self._client.fetch(f"SELECT pid v FROM {_SESSIONS} AND backend_xid IS NOT NULL")
        if writers and (snapshot := ask_program(POSTGRESQL, self.name, writers)):
            return lambda: snapshot
        self._client.execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", "SELECT 1")

        def read() -> Snapshot:
            try:
                return take_snapshot(self._client, self.name)
            finally:
                self._client.execute("ROLLBACK")

        return read

    def create_copy(self, snapshot: Snapshot) -> Client:
        """Return a connection to a new database with the same schema."""
        for name in self._client.fetch(_ABANDONED):
            with suppress(ServerError):  # another start may be dropping it too
                self._client.execute(f"DROP DATABASE {name} WITH (FORCE)")
        obstacle = snapshot.obstacle
        # An extension that only a superuser may install is often in template1, for the tests.
        for template in ("template0", "template1") if snapshot.schema else ():
            try:
                return self._create(template, snapshot.schema)
            except ServerError as error:  # noqa: PERF203
                obstacle = obstacle or str(error)
        try:
            return self._create("template0", [dump_schema(self._describe_for_libpq())])
        except ServerError as error:
            causes = ", and ".join(dict.fromkeys((obstacle, str(error))))
            hint = "install a pg_dump that is as new as the server" * ("pg_dump" in causes)
            reason = f"the schema of the database {self.name} cannot be copied: {causes}"
            raise NotReplayedError(reason, hint) from None

    def drop_copy(self) -> None:
        try:
            self._client.execute(f"DROP DATABASE IF EXISTS {self.copy_name} WITH (FORCE)")
        except ServerError:  # FORCE may not end an autovacuum worker, which a plain DROP does
            ending = f"""SELECT pg_terminate_backend(pid) FROM pg_stat_activity
                WHERE datname = '{self.copy_name}' AND usename = session_user"""
            self._client.execute(ending)
            self._client.execute(f"DROP DATABASE IF EXISTS {self.copy_name}")

    def _create(self, template: str, schema: list[str]) -> Client:
        facts, name = self.facts, self.copy_name
        self.drop_copy()
        options = f"""TEMPLATE {template} ENCODING {_quote(facts["encoding"])}
            LC_COLLATE {_quote(facts["datcollate"])} LC_CTYPE {_quote(facts["datctype"])}"""
        if facts.get("datlocprovider") == "i":
            locale = facts.get("datlocale") or facts["daticulocale"]
            options += f" LOCALE_PROVIDER icu ICU_LOCALE {_quote(locale)}"
        self._client.execute(f"CREATE DATABASE {name} {options} ALLOW_CONNECTIONS false")
        self._client.execute(
            f"REVOKE ALL ON DATABASE {name} FROM PUBLIC",
            f"ALTER DATABASE {name} SET synchronous_commit = off",
            f"ALTER DATABASE {name} ALLOW_CONNECTIONS true",
        )
        client = connect(self._driver, self._parameters, name, name)
        if client.fetch("SELECT current_database() v") != [name]:
            raise NotReplayedError(
                "a connection to the copy leads to another database",
                "connect to PostgreSQL itself in the tests, not through a pooler",
            )
        for key, _, value in (setting.partition("=") for setting in facts["settings"]):
            with suppress(ServerError):  # those that need a superuser, such as logging
                client.execute(
                    f"SELECT set_config({_quote(key)}, {_quote(value)}, true)",
                    f'ALTER DATABASE {name} SET "{key}" FROM CURRENT',
                )
        client.execute(*(f"SET {own}" for own in (*SETTINGS, "check_function_bodies = off")))
        for start in range(0, len(schema), 200):  # a transaction can hold only so many locks
            client.execute(*schema[start : start + 200])
        client.execute(*client.fetch(_GRANTS))
        return client

    def _describe_for_libpq(self) -> dict[str, str]:
        host, port = split_address(self.address)
        password = self._parameters.get("password") or os.environ.get("PGPASSWORD", "")
        login = {"PGUSER": self.facts["user"], "PGPASSWORD": password}
        return {"PGHOST": host, "PGPORT": str(port), "PGDATABASE": self.name, **login}


class PostgresCopy(Copy):
    """It reads and restores only the tables that a run has written."""

    def __init__(self, original: Original, snapshot: Snapshot) -> None:
        self._client = client = original.create_copy(snapshot)
        self._relations = {relation.name: relation for relation in snapshot.relations}
        self._rows = dict(zip(self._relations, snapshot.rows))
        self._sequences, self._triggers = snapshot.sequences, client.fetch(_TRIGGERS)
        self._refreshes = client.fetch(_REFRESHES)
        # A constraint may call a function that names others without their schema.
        client.execute("SET search_path = public")
        self._load([name for name, rows in self._rows.items() if rows])
        self._rows = self._read_rows(list(self._relations))  # as this connection writes them
        self._versions = self._read_versions(list(self._relations))
        self._written: list[str] = []
        tables = frozenset(relation.table.name for relation in snapshot.relations)
        routines = frozenset(snapshot.routines)
        self.route = Route(POSTGRESQL, original.copy_name, original.address, tables, routines)

    def restore(self, key_offset: int) -> None:
        names, self._written = self._written, []
        for name in names:  # it grows: rows that refer to deleted ones must go too
            referrers = dict.fromkeys(self._relations[name].referrers)
            names.extend(own for own in referrers if own not in names and own in self._rows)
        if names:
            versions = self._read_versions([name for name in names if not self._rows[name]])
            names = [name for name in names if self._rows[name] or versions[name]]
            self._load(names)
            self._versions.update(self._read_versions(names))
        settings = (
            f"setval({_quote(name)}, {last + key_offset * (last + 2 * key_offset < most)}, {used})"
            for name, most, last, used in self._sequences
        )
        evaluate(self._client, settings)

    def keep(self) -> None:
        names = list(self._relations)
        self._rows, self._versions = self._read_rows(names), self._read_versions(names)
        self._sequences, self._written = read_sequences(self._client), []

    def read_changes(self) -> Iterator[Change]:
        versions = self._read_versions(list(self._relations))
        self._written = [name for name in versions if versions[name] != self._versions[name]]
        for name, rows in self._read_rows(self._written).items():
            old, new = Counter(self._rows[name]), Counter(rows)
            removed = list(map(json.loads, subtract(old, new)))
            added = list(map(json.loads, subtract(new, old)))
            yield from self._relations[name].table.pair_rows(removed, added)

    def is_blocking(self, worker: int) -> bool:
        others = f"application_name NOT IN ('', '{label_session(worker)}')"  # '' is autovacuum
        holders = f"ARRAY(SELECT pid FROM pg_stat_get_activity(NULL) WHERE {others})"
        query = f"{_select_sessions(worker)} AND pg_blocking_pids(pid) && {holders}"
        return bool(self._client.fetch(query))

    def is_connected(self, worker: int) -> bool:
        return bool(self._client.fetch(_select_sessions(worker)))

    def _read_rows(self, names: list[str]) -> dict[str, list[str]]:
        expressions = (self._relations[name].select_rows() for name in names)
        return dict(zip(names, evaluate(self._client, expressions)))

    def _read_versions(self, names: list[str]) -> dict[str, str | None]:
        """A write changes a table's count or its rows' transaction ids. None means no rows."""
        version = "(SELECT count(*) || ' ' || sum(xmin::text::bigint) FROM ONLY {})"
        return dict(zip(names, evaluate(self._client, map(version.format, names))))

    def _load(self, names: list[str]) -> None:
        """Foreign keys cannot be switched off, but are checked only at the end of a statement.

        So one statement empties all the tables, and one fills them.
        """
        if sum(len(self._rows[name]) for name in names) > _DELETED_ROWS_MAX:
            emptying = f"TRUNCATE {', '.join(f'ONLY {name}' for name in names)} CASCADE"
        else:
            emptying = _combine([f"DELETE FROM ONLY {name}" for name in names])
        filled = (name for name in names if self._rows[name])
        triggers = [(table, trigger) for table, trigger in self._triggers if table in names]
        self._client.execute(
            *(f"ALTER TABLE {table} DISABLE TRIGGER {trigger}" for table, trigger in triggers),
            "SET CONSTRAINTS ALL IMMEDIATE",
            emptying,
            _combine([_write_insert(self._relations[name], self._rows[name]) for name in filled]),
            *(f"ALTER TABLE {table} ENABLE TRIGGER {trigger}" for table, trigger in triggers),
            *self._refreshes,
        )


def split_address(address: str | tuple[str, int]) -> tuple[str, int]:
    """Return a host, or the folder of a socket, and a port."""
    if isinstance(address, str):
        return os.path.dirname(address), int(address.rpartition(".")[2])
    return address


def _select_sessions(worker: int) -> str:
    """The view pg_stat_activity takes several times as long to plan."""
    return f"""SELECT pid v FROM pg_stat_get_activity(NULL)
        WHERE datid = (SELECT oid FROM pg_database WHERE datname = current_database())
        AND application_name = '{label_session(worker)}'"""


def _write_insert(relation: Relation, rows: list[str]) -> str:
    values = ", ".join(f"(r ->> {i})::{kind}" for i, kind in enumerate(relation.types.values()))
    return f"""INSERT INTO {relation.name} ({", ".join(relation.types)}) OVERRIDING SYSTEM VALUE
        SELECT {values} FROM jsonb_array_elements({_quote("[" + ",".join(rows) + "]")}) r"""


def _combine(statements: list[str]) -> str:
    parts = ", ".join(f"s{i} AS ({statement})" for i, statement in enumerate(statements))
    return f"WITH {parts} SELECT 1" if parts else "SELECT 1"


def _quote(text: str) -> str:
    return "E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"
