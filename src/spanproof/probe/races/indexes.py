"""The unique indexes that advice may name, and the statements that add them to a copy."""

from __future__ import annotations

from typing import NamedTuple


class Key(NamedTuple):
    """A column of an index."""

    column: str
    ignores_case: bool = False


class Index(NamedTuple):
    """With a `condition`, it holds only for the rows whose columns have these values, or NULL."""

    keys: tuple[Key, ...]
    condition: tuple[tuple[str, str | None], ...] = ()
    has_equal_nulls: bool = False


Cure = tuple[Index, ...]  # they are needed together


class Trial(NamedTuple):
    """The cures to try on a table, the best first.

    Each must stop the insert that `worker` makes after each of the statements in `checks`.
    """

    table: str
    worker: str
    checks: tuple[str, ...]
    candidates: tuple[Cure, ...]


def write_statements(table: str, cure: Cure) -> dict[str, str]:
    """Return them by the names of their indexes. `table` is quoted already.

    Sources: PostgreSQL 15 and SQLite, "CREATE INDEX".
    """
    statements = {}
    for number, index in enumerate(cure):
        name, keys = f"spanproof_cure_{number}", ", ".join(map(_write_key, index.keys))
        parts = [f"CREATE UNIQUE INDEX {name} ON {table} ({keys})"]
        if index.has_equal_nulls:
            parts.append("NULLS NOT DISTINCT")
        if index.condition:
            terms = (write_term(quote_name(column), value) for column, value in index.condition)
            parts.append(f"WHERE {' AND '.join(terms)}")
        statements[name] = " ".join(parts)
    return statements


def write_term(column: str, value: str | None) -> str:
    if value is None:
        return f"{column} IS NULL"
    return "{} = '{}'".format(column, value.replace("'", "''"))


def _write_key(key: Key) -> str:
    return f"lower({quote_name(key.column)})" if key.ignores_case else quote_name(key.column)


def quote_name(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
