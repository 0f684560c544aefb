"""A copy of a PostgreSQL database, on the same server: its rows, and what guards that server.

Replays log in with a temporary role if they can (`postgres_server`). With the application's own
role, the server would let a function reach beyond the copy, so the copy has no such function.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from typing import Final, NamedTuple

from ..indexes import Cure, write_statements
from ..model import POSTGRESQL, Change, ForeignKey, ForeignKeys, NotReplayedError
from .base import Copy, Route, subtract
from .postgres_clients import ServerError, quote
from .postgres_reach import find_in_definition, find_in_routine
from .postgres_schema import FUNCTIONS, RELATIONS, SCHEMAS
from .postgres_server import EmptyCopy, Original
from .postgres_snapshot import Relation, Snapshot, evaluate, list_used, read_sequences

DISARMED: Final = "spanproof_disarmed"  # as the name of a constraint, it marks our own error
GIVE_CREATEROLE: Final = (
    "give your role CREATEROLE, and let new roles log in with a password, so that the server can "
    "guard itself"
)
_DELETED_ROWS_MAX: Final = 2000  # beyond it, TRUNCATE is faster
_TRIGGERS: Final = """SELECT json_build_array(tgrelid::regclass::text, quote_ident(tgname)) v
    FROM pg_trigger WHERE tgenabled IN ('O', 'A') AND (NOT tgisinternal OR tgconstraint = 0)"""
_REFRESHES: Final = f"""SELECT 'REFRESH MATERIALIZED VIEW ' || oid::regclass v
    FROM {RELATIONS} c WHERE relkind = 'm' ORDER BY oid"""
_OBJECTS: Final = f"SELECT oid v FROM {RELATIONS} c ORDER BY oid"
_ADDED: Final = "SELECT oid::regclass::text v FROM pg_class WHERE relname IN ({})"
_CONSTRAINTS: Final = f"""SELECT json_build_array(
        (SELECT oid::regclass::text FROM pg_class WHERE oid = conrelid AND NOT relhassubclass),
        format('ALTER %s DROP CONSTRAINT %I', owner, conname),
        format('ALTER %s ADD CONSTRAINT %I %s NOT VALID',
            owner, conname, pg_get_constraintdef(oid))) v
    FROM pg_constraint, coalesce('TABLE ' || nullif(conrelid, 0)::regclass,
        'DOMAIN ' || contypid::regtype) owner
    WHERE connamespace IN ({SCHEMAS}) AND coninhcount = 0 AND conparentid = 0
        AND (conrelid IN (SELECT oid FROM {RELATIONS} c WHERE relkind = 'r' OR contype <> 'f')
            OR contypid IN (SELECT oid FROM pg_type WHERE typowner = current_user::regrole))
        AND (contype IN ({{}}) OR NOT convalidated) ORDER BY oid"""
# Each with its language, its body, and the start of a statement that replaces that.
_ROUTINES: Final = f"""SELECT json_build_array(pronamespace::regnamespace || '.' || proname,
        lanname, coalesce(nullif(prosrc, ''), substring(pg_get_functiondef(f.oid) FROM '\\n.*')),
        format('CREATE OR REPLACE %s %s.%I (%s) %s',
            CASE prokind WHEN 'p' THEN 'PROCEDURE' ELSE 'FUNCTION' END,
            pronamespace::regnamespace, proname, pg_get_function_arguments(f.oid),
            'RETURNS ' || pg_get_function_result(f.oid))) v
    FROM {FUNCTIONS} f JOIN pg_language l ON l.oid = prolang WHERE prokind IN ('f', 'p')"""
_SETTING: Final = """SELECT count(setval((s ->> 0)::regclass, (s ->> 1)::bigint, (s ->> 2)::bool)) v
    FROM jsonb_array_elements({}) s"""


class _Constraint(NamedTuple):
    """One that can be added without a test of the rows. `table` is None if it is of several."""

    table: str | None
    dropping: str
    adding: str


def label_session(worker: int) -> str:
    return f"spanproof {worker}"


class PostgresCopy(Copy):
    """It reads and restores only the tables that a run has written."""

    def __init__(self, original: Original, empty: EmptyCopy, snapshot: Snapshot) -> None:
        client, login, self._schema = self._empty = empty
        self._client, self._sequences = client, snapshot.sequences
        self._relations = {relation.name: relation for relation in snapshot.relations}
        self._rows = dict(zip(self._relations, snapshot.rows))
        client.execute("SET search_path = ''")  # for names as the snapshot has them
        self._triggers, refreshes = client.fetch(_TRIGGERS), client.fetch(_REFRESHES)
        self._path = snapshot.path
        self._constraints = self._read_constraints("NULL")
        if not login:
            self._disarm_routines()
        self._logs = [table.name for table in snapshot.hidden if not table.has_any_right]
        for name, _, has_any_right in snapshot.hidden:
            rights = "ALL" if has_any_right else "SELECT"
            client.execute(f"REVOKE {rights} ON {name} FROM PUBLIC, CURRENT_USER")
        self._refreshes: list[str] = []
        self._breaks_valid_constraint = False
        present = self._read_rows(list(self._relations))  # an earlier owner's, if it has had one
        loaded = self._reload([name for name, rows in self._rows.items() if rows != present[name]])
        for refresh in refreshes:
            with suppress(ServerError):  # it stays unpopulated, so a request that reads it fails
                client.execute(refresh)
                self._refreshes.append(refresh)
        self._rows |= self._read_rows(loaded, loaded)  # as this connection writes them
        self._objects = client.fetch(_OBJECTS)
        client.begin_preparing()  # what follows is repeated for each run
        self._versions = self._read_first_versions(list(self._relations))
        self._written: list[str] = []
        self._indexes: list[str] = []  # that are on trial
        tables = frozenset(relation.table.name for relation in snapshot.relations)
        names = tables, frozenset(snapshot.routines)
        keys = None if self._triggers else _list_foreign_keys(snapshot)
        self.route = Route(POSTGRESQL, original.copy_name, original.address, *names, login, keys)

    def leave(self) -> EmptyCopy | None:
        """End our session. Return None if the copy no longer has the definitions that it got."""
        is_intact = self.route.login == self._empty.login
        is_intact &= self._client.fetch(_OBJECTS) == self._objects  # a request may create a table
        self._client.close()
        return self._empty if is_intact else None

    def use_own_role(self) -> None:
        if self.route.login:
            self._disarm_routines()
            self.route = self.route._replace(login=None)

    def add_indexes(self, table: str, cure: Cure) -> bool:
        names = (name for name, one in self._relations.items() if one.table.name == table)
        if not (name := next(names, "")):
            return False
        statements = write_statements(name, cure)
        try:
            self._client.execute(*statements.values())  # in one transaction
        except ServerError:
            return False
        self._indexes = self._client.fetch(_ADDED.format(", ".join(map(quote, statements))))
        return True

    def drop_indexes(self) -> None:
        self._client.execute(*(f"DROP INDEX {name}" for name in self._indexes))
        self._indexes = []

    def restore(self, key_offset: int) -> None:
        names, self._written = self._written, []
        self._versions.update(self._read_first_versions(self._reload(names)))
        states = [
            (name, last + key_offset if last + 2 * key_offset < most else last, is_used)
            for name, most, last, is_used in self._sequences
        ]
        self._client.fetch(_SETTING.format(quote(json.dumps(states))))

    def keep(self) -> None:
        names = list(self._relations)
        self._rows, self._versions = self._read_rows(names), self._read_versions(names)
        self._sequences, self._written = read_sequences(self._client), []

    def read_changes(self) -> Iterator[Change]:
        versions = self._read_versions(list(self._relations))
        self._written = [name for name in versions if versions[name] != self._versions[name]]
        used = [name for name in self._written if versions[name]]
        for name, rows in self._read_rows(self._written, used).items():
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

    def has_locks(self, worker: int) -> bool:
        query = f"{_select_sessions(worker)} AND pid IN (SELECT pid FROM pg_lock_status())"
        return bool(self._client.fetch(query))

    def _read_rows(self, names: list[str], used: list[str] | None = None) -> dict[str, list[str]]:
        """`used` are those of them that may have rows, if that is known."""
        used = list_used(self._client, names) if used is None else used
        expressions = (self._relations[name].select_rows() for name in used)
        return {name: [] for name in names} | dict(zip(used, evaluate(self._client, expressions)))

    def _read_first_versions(self, names: list[str]) -> dict[str, str | None]:
        """Of tables that have their first rows."""
        return self._read_versions(names, [name for name in names if self._rows[name]])

    def _read_versions(
        self, names: list[str], used: list[str] | None = None
    ) -> dict[str, str | None]:
        """A write changes a table's count or its rows' transaction ids. None means no rows."""
        used = list_used(self._client, names) if used is None else used
        version = "(SELECT count(*) || ' ' || sum(xmin::text::bigint) FROM ONLY {})"
        versions = evaluate(self._client, map(version.format, used))
        return dict.fromkeys(names) | dict(zip(used, versions))

    def _reload(self, changed: list[str]) -> list[str]:
        """Give these tables their first rows again, which all others have. Return those loaded."""
        names = [*changed]
        for name in names:  # it grows: rows that refer to deleted ones must go too
            referrers = dict.fromkeys(self._relations[name].referrers)
            names.extend(own for own in referrers if own not in names and own in self._rows)
        if names := [name for name in names if self._rows[name] or name in changed]:
            self._load(names)
        return names

    def _disarm_routines(self) -> None:
        """Let each routine that could reach beyond the copy raise an error instead.

        So only the replays that get to it end, however indirectly they do. A handler for OTHERS
        does not catch an `assert_failure`.
        """
        if found := next(filter(None, map(find_in_definition, self._schema)), ""):
            reason = f"a view, a default or a rule of the database uses {found}"
            raise NotReplayedError(f"{reason}, which could reach beyond the copy", GIVE_CREATEROLE)
        for name, language, body, head in self._client.fetch(_ROUTINES):
            if find_in_routine(language, body):
                fields = f"MESSAGE = {quote(f'{name}()')}, CONSTRAINT = '{DISARMED}'"
                raising = f"BEGIN RAISE assert_failure USING {fields}; END"
                self._client.execute(f"{head} LANGUAGE plpgsql AS {quote(raising)}")

    def _load(self, names: list[str]) -> None:
        """Old rows may break a constraint that is NOT VALID, or one that depends on the time.

        Those are added after the rows, and then hold for new ones as they do in the original.
        """
        try:
            self._replace_rows(names, [c for c in self._constraints if c.table in (None, *names)])
        except ServerError:
            if self._breaks_valid_constraint:
                raise
            self._breaks_valid_constraint = True
            self._constraints = self._read_constraints("'c', 'f'")
            self._load(names)

    def _read_constraints(self, kinds: str) -> list[_Constraint]:
        """Return those that are not valid, and all of these kinds, which take long to read."""
        self._client.execute("SET search_path = ''")
        rows = self._client.fetch(_CONSTRAINTS.replace("{}", kinds))
        self._client.execute(f"SET search_path = {self._path}")
        return [_Constraint(*row) for row in rows]

    def _replace_rows(self, names: list[str], late: list[_Constraint]) -> None:
        """Foreign keys cannot be switched off, but are checked only at the end of a statement.

        So one statement empties all the tables, and one fills them.
        """
        emptied, prepare = names + self._logs, self._client.prepare
        if sum(len(self._rows[name]) for name in names) > _DELETED_ROWS_MAX:
            emptying = f"TRUNCATE {', '.join(f'ONLY {name}' for name in names)} CASCADE"
            emptying += ";" + _combine([f"DELETE FROM ONLY {name}" for name in self._logs])
        else:
            emptying = prepare(_combine([f"DELETE FROM ONLY {name}" for name in emptied]))
        filled = (name for name in names if self._rows[name])
        inserts = [_write_insert(self._relations[name], self._rows[name]) for name in filled]
        triggers = [(table, trigger) for table, trigger in self._triggers if table in emptied]
        self._client.execute(
            *(constraint.dropping for constraint in late),
            *(f"ALTER TABLE {table} DISABLE TRIGGER {trigger}" for table, trigger in triggers),
            "SET CONSTRAINTS ALL IMMEDIATE",
            emptying,
            prepare(_combine(inserts)),
            *(f"ALTER TABLE {table} ENABLE TRIGGER {trigger}" for table, trigger in triggers),
            *(constraint.adding for constraint in late),
            *self._refreshes,
        )


def _list_foreign_keys(snapshot: Snapshot) -> ForeignKeys | None:
    """Return None if a function, a view, a rule or an unreadable table may link tables too."""
    if snapshot.routines or snapshot.obstacle or snapshot.hidden:
        return None
    labels = {relation.name: relation.table.name for relation in snapshot.relations}
    return frozenset(
        ForeignKey(labels.get(referrer, referrer), relation.table.name)
        for relation in snapshot.relations
        for referrer in relation.referrers
    )


def _select_sessions(worker: int) -> str:
    """The view pg_stat_activity takes several times as long to plan."""
    return f"""SELECT pid v FROM pg_stat_get_activity(NULL)
        WHERE datid = (SELECT oid FROM pg_database WHERE datname = current_database())
        AND application_name = '{label_session(worker)}'"""


def _write_insert(relation: Relation, rows: list[str]) -> str:
    values = ", ".join(f"(r ->> {i})::{kind}" for i, kind in enumerate(relation.types.values()))
    return f"""INSERT INTO {relation.name} ({", ".join(relation.types)}) OVERRIDING SYSTEM VALUE
        SELECT {values} FROM jsonb_array_elements({quote("[" + ",".join(rows) + "]")}) r"""


def _combine(statements: list[str]) -> str:
    parts = ", ".join(f"s{i} AS ({statement})" for i, statement in enumerate(statements))
    return f"WITH {parts} SELECT 1" if parts else "SELECT 1"
