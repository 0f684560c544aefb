"""Reads all that a copy of a PostgreSQL database needs, through one connection."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any, Final, NamedTuple

from .base import ROWS_MAX, Table, check_size
from .postgres_clients import Client, ServerError, quote
from .postgres_locks import lock_tables, repeat_while_locked
from .postgres_schema import (
    FUNCTIONS,
    HIDDEN,
    RELATIONS,
    SCHEMAS,
    HiddenTable,
    list_hidden,
    read_extensions,
    read_schema,
    read_version,
)
from .shelf import Shelf

# With these, the text of a value means the same on another connection.
SETTINGS: Final = (
    "DateStyle = ISO",
    "IntervalStyle = postgres",
    "extra_float_digits = 3",
    "row_security = off",  # an error instead of fewer rows
)
# The function of an index or a constraint may name others without their schema. The application
# may choose its own path when it connects, so all other schemas follow.
_PATH: Final = f"""SELECT quote_ident(nspname) v FROM pg_namespace WHERE oid IN ({SCHEMAS})
    ORDER BY array_position(current_schemas(false), nspname), oid"""
_TABLES: Final = f"""SELECT json_build_array(c.oid::regclass::text, relname,
    ARRAY(SELECT json_build_array(attname, quote_ident(attname), format_type(atttypid, atttypmod),
            EXISTS (SELECT FROM pg_constraint
                WHERE conrelid = c.oid AND contype = 'p' AND attnum = ANY (conkey)))
        FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped
            AND attgenerated = '' ORDER BY attnum),
    ARRAY(SELECT conrelid::regclass::text FROM pg_constraint WHERE confrelid = c.oid
        OR confrelid IN (SELECT relid FROM pg_partition_ancestors(c.oid)))) v
    FROM {RELATIONS} c WHERE relkind = 'r' AND oid NOT IN ({HIDDEN}) ORDER BY relname, oid"""
# Each with an expression for its state. A role may have only USAGE on a sequence, and needs no
# right on that of an identity column.
_SEQUENCES: Final = f"""SELECT json_build_array(c.oid::regclass::text, seqmax, CASE
    WHEN has_schema_privilege(relnamespace, 'USAGE') AND has_sequence_privilege(c.oid, 'SELECT')
    THEN format('(SELECT json_build_array(last_value, is_called) FROM %s)', c.oid::regclass)
    ELSE format('(SELECT json_build_array(coalesce(n, %s), n IS NOT NULL) FROM (%s) s (n))',
        seqstart, CASE WHEN has_sequence_privilege(c.oid, 'USAGE')
        THEN format('SELECT pg_sequence_last_value(%s)', c.oid)
        ELSE coalesce((SELECT format('SELECT max(%1$I) FROM %2$s WHERE %1$I BETWEEN %3$s AND %4$s',
                attname, attrelid::regclass, seqmin, seqmax)
            FROM pg_depend JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
            WHERE objid = c.oid AND deptype = 'i' AND attrelid NOT IN ({HIDDEN})),
            'SELECT NULL::bigint') END) END) v
    FROM pg_sequence JOIN {RELATIONS} c ON c.oid = seqrelid"""
_ROUTINES: Final = f"""SELECT proname v FROM {FUNCTIONS} f
    UNION SELECT relname FROM {RELATIONS} c WHERE relkind IN ('v', 'm', 'p') OR relhassubclass"""
_ARGUMENTS_MAX: Final = 100  # of a function in PostgreSQL

SequenceState = tuple[str, int, int, bool]  # name, maximum, `last_value` and `is_called`


class Relation(NamedTuple):
    """A table as SQL names it."""

    name: str
    table: Table
    types: dict[str, str]  # by quoted column
    referrers: list[str]  # the tables that have a foreign key to it

    def select_rows(self) -> str:
        """Return an expression for its rows: texts, each a JSON array of its columns' texts."""
        values = ", ".join(f"{column}::text" for column in self.types)
        return f"ARRAY(SELECT to_json(ARRAY[{values}])::text FROM ONLY {self.name})"


class Snapshot(NamedTuple):
    """`schema` is empty if it needs `pg_dump`, for the reason in `obstacle`.

    `version` changes with any change to the schema, and with some other statements too.
    """

    version: str
    extensions: list[str]
    schema: list[str]
    obstacle: str
    hidden: list[HiddenTable]
    path: str  # a value for `search_path`
    relations: list[Relation]
    routines: list[str]
    rows: list[list[str]]  # for each relation
    sequences: list[SequenceState]


def begin_reading(client: Client, name: str, shelf: Shelf | None = None) -> Callable[[], Snapshot]:
    """Lock the tables if they are free, and return a function that reads them.

    The locks keep a TRUNCATE from emptying the snapshot meanwhile. The connection is in a
    transaction, and that function leaves it as it was, with the same locks.
    """
    client.execute("SAVEPOINT spanproof")
    is_held = False
    with suppress(ServerError):  # the holder may be the request, which waits for us
        lock_tables(client)
        is_held = True
    if not is_held:
        client.execute("ROLLBACK TO SAVEPOINT spanproof")

    def try_reading() -> Snapshot:
        nonlocal is_held
        try:
            if not is_held:
                lock_tables(client)
            return _read(client, name, shelf)
        finally:
            is_held = False
            client.execute("ROLLBACK TO SAVEPOINT spanproof")

    def finish() -> Snapshot:
        try:
            return repeat_while_locked(try_reading)
        finally:
            client.execute("RELEASE SAVEPOINT spanproof")

    return finish


def _read(client: Client, name: str, shelf: Shelf | None) -> Snapshot:
    """The definitions of a large schema take much longer to read than its rows."""
    path, version = ", ".join(client.fetch(_PATH)) or "''", read_version(client)
    client.execute(*(f"SET LOCAL {setting}" for setting in SETTINGS))
    read = partial(_read_definitions, client, version, path)
    empty, sequences = shelf.remember((version, path), read) if shelf else read()
    client.execute(f"SET LOCAL search_path = {path}")
    used = list_used(client, [relation.name for relation in empty.relations])
    relations = [relation for relation in empty.relations if relation.name in used]
    _check_size(client, name, relations)
    rows = dict(zip(used, evaluate(client, (relation.select_rows() for relation in relations))))
    return empty._replace(
        rows=[rows.get(relation.name, []) for relation in empty.relations],
        sequences=_read_states(client, sequences),
    )


def _read_definitions(client: Client, version: str, path: str) -> tuple[Snapshot, list[Any]]:
    """Return a snapshot without any data, and the expressions for the states of its sequences."""
    client.execute("SET LOCAL search_path = ''")  # then the server qualifies each name
    relations = [_read_relation(*row) for row in client.fetch(_TABLES) if row[2]]
    definitions = read_extensions(client), *read_schema(client), list_hidden(client)
    routines, sequences = client.fetch(_ROUTINES), client.fetch(_SEQUENCES)
    return Snapshot(version, *definitions, path, relations, routines, [], []), sequences


def list_used(client: Client, tables: list[str]) -> list[str]:
    """Return those that have any page. Most of a large schema have none, and need no query."""
    if not tables:
        return []
    names = f"unnest(ARRAY[{', '.join(map(quote, tables))}]::text[]) v"
    used = set(client.fetch(f"SELECT v FROM {names} WHERE pg_relation_size(v::regclass) > 0"))
    return [table for table in tables if table in used]


def read_sequences(client: Client) -> list[SequenceState]:
    return _read_states(client, client.fetch(_SEQUENCES))


def _read_states(client: Client, sequences: list[Any]) -> list[SequenceState]:
    states = evaluate(client, (expression for _, _, expression in sequences))
    return [(name, most, *state) for (name, most, _), state in zip(sequences, states)]


def evaluate(client: Client, expressions: Iterable[str]) -> list[Any]:
    """Return the value of each, with few queries."""
    rest, values = list(expressions), []
    for start in range(0, len(rest), _ARGUMENTS_MAX):
        part = ", ".join(rest[start : start + _ARGUMENTS_MAX])
        values += client.fetch(f"SELECT json_build_array({part}) v")[0]
    return values


def _read_relation(name: str, short: str, columns: list[Any], referrers: list[str]) -> Relation:
    key = [column for column, _, _, is_key in columns if is_key]
    label = short if name.startswith("public.") else name.replace('"', "")
    table = Table(label, [column for column, *_ in columns], key)
    return Relation(name, table, {quoted: kind for _, quoted, kind, _ in columns}, referrers)


def _check_size(client: Client, name: str, relations: list[Relation]) -> None:
    sizes = evaluate(client, (f"pg_table_size({quote(own.name)})" for own in relations))
    check_size(name, n_bytes=sum(sizes))
    count = f"(SELECT count(*) FROM (SELECT FROM ONLY {{}} LIMIT {ROWS_MAX + 1}) r)"
    check_size(name, sum(evaluate(client, (count.format(own.name) for own in relations))))
