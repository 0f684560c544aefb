"""Reads all that a copy of a PostgreSQL database needs, through one connection."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from .base import ROWS_MAX, Table, check_size
from .postgres_clients import Client
from .postgres_schema import FUNCTIONS, RELATIONS, read_schema

# With these, names are qualified, and the text of a value means the same on another connection.
SETTINGS: Final = (
    "search_path = ''",
    "DateStyle = ISO",
    "IntervalStyle = postgres",
    "extra_float_digits = 3",
    "row_security = off",  # an error instead of fewer rows
    "jit = off",
)
_TABLES: Final = f"""SELECT json_build_array(c.oid::regclass::text, relname,
    ARRAY(SELECT json_build_array(attname, quote_ident(attname), format_type(atttypid, atttypmod),
            EXISTS (SELECT FROM pg_constraint
                WHERE conrelid = c.oid AND contype = 'p' AND attnum = ANY (conkey)))
        FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped
            AND attgenerated = '' ORDER BY attnum),
    ARRAY(SELECT conrelid::regclass::text FROM pg_constraint WHERE confrelid = c.oid
        OR confrelid IN (SELECT relid FROM pg_partition_ancestors(c.oid)))) v
    FROM {RELATIONS} c WHERE relkind = 'r' ORDER BY relname, oid"""
_SEQUENCES: Final = f"""SELECT json_build_array(c.oid::regclass::text, seqmax) v
    FROM pg_sequence JOIN {RELATIONS} c ON c.oid = seqrelid"""
_ROUTINES: Final = f"""SELECT proname v FROM {FUNCTIONS} f
    UNION SELECT relname FROM {RELATIONS} c WHERE relkind IN ('v', 'm', 'p') OR relhassubclass"""
_ARGUMENTS_MAX: Final = 100  # of a function in PostgreSQL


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
    """`schema` is empty if it needs `pg_dump`, for the reason in `obstacle`."""

    schema: list[str]
    obstacle: str
    relations: list[Relation]
    rows: list[list[str]]  # for each relation
    sequences: list[tuple[str, int, int, bool]]  # name, maximum, `last_value` and `is_called`
    routines: list[str]


def take_snapshot(client: Client, name: str) -> Snapshot:
    """The connection is in a transaction, and is left as it was, with the same locks."""
    client.execute("SAVEPOINT spanproof")
    try:
        limits = "lock_timeout = '5s'", "statement_timeout = '60s'"
        client.execute(*(f"SET LOCAL {setting}" for setting in (*SETTINGS, *limits)))
        relations = [_read_relation(*row) for row in client.fetch(_TABLES) if row[2]]
        _check_size(client, name, relations)
        return Snapshot(
            *read_schema(client),
            relations,
            evaluate(client, (relation.select_rows() for relation in relations)),
            read_sequences(client),
            client.fetch(_ROUTINES),
        )
    finally:
        client.execute("ROLLBACK TO SAVEPOINT spanproof", "RELEASE SAVEPOINT spanproof")


def read_sequences(client: Client) -> list[tuple[str, int, int, bool]]:
    sequences = client.fetch(_SEQUENCES)
    state = "(SELECT json_build_array(last_value, is_called) FROM {})"
    states = evaluate(client, (state.format(sequence) for sequence, _ in sequences))
    return [(*sequence, *own) for sequence, own in zip(sequences, states)]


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
    sizes = f"SELECT pg_table_size(oid) v FROM {RELATIONS} c WHERE relkind = 'r'"
    check_size(name, n_bytes=sum(client.fetch(sizes)))
    count = f"(SELECT count(*) FROM (SELECT FROM ONLY {{}} LIMIT {ROWS_MAX + 1}) r)"
    check_size(name, sum(evaluate(client, (count.format(own.name) for own in relations))))
