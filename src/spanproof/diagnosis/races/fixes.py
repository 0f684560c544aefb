"""The fix for a kind of race, for the ORM and the database of its write.

The suites in tests/probe/races/programs/ apply each of them.
Sources: PostgreSQL, "Transaction Isolation"; SQLite, "Transaction"; Django, "SQLite notes".
"""

from __future__ import annotations

from typing import Final

from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.probe.races.model import BUSY, CACHE, DJANGO, DUPLICATE, SQLALCHEMY, SQLITE

_LOCK_ROWS: Final = {
    DJANGO: "select_for_update(), in one transaction.atomic() with the write",
    SQLALCHEMY: "with_for_update(), and commit only after the write",
}
_LOCK_SQLITE: Final = {
    DJANGO: (
        'set "transaction_mode": "IMMEDIATE" in the OPTIONS of the database (Django 5.1), and put '
        "the read and the write into one transaction.atomic()"
    ),
    SQLALCHEMY: 'run session.execute(text("BEGIN IMMEDIATE")) before the first read',
}
_INSERT_ONCE: Final = {
    DJANGO: "use get_or_create()",
    SQLALCHEMY: "insert in session.begin_nested(), and treat IntegrityError as a row that exists",
}
_FOR_UPDATE: Final = {DJANGO: "select_for_update()", SQLALCHEMY: "with_for_update()"}


def advise(cause: Cause) -> list[str]:
    """Return lines that begin with "help:" or "note:"."""
    write, kind = cause.write, cause.kind
    if CACHE in (write.system, cause.read and cause.read.system):
        return ["help: test and set the key in one command, such as cache.add() or SET with NX"]
    lines = [f"help: {_choose_fix(cause)}"]
    needs_lock = kind in (
        Kind.LOST_UPDATE,
        Kind.CHECK_THEN_UPDATE,
        Kind.WRITE_SKEW,
        Kind.STALE_READ,
    )
    if needs_lock:
        name = "transaction.atomic()" if write.orm == DJANGO else "a transaction"
        lines.append(f"note: {name} alone does not cure this, since both can still read first")
    if write.system == SQLITE and (needs_lock or write.error == BUSY):
        lines.append(
            f"note: FOR UPDATE ({_FOR_UPDATE[write.orm]}) does nothing on SQLite; "
            "if you deploy on PostgreSQL, run this test there"
        )
    return lines


def _choose_fix(cause: Cause) -> str:
    kind, write, table = cause.kind, cause.write, cause.table
    is_django = write.orm == DJANGO
    if kind is Kind.DEADLOCK:
        return "take the locks in one order everywhere: by table, and rows sorted by primary key"
    if kind is Kind.UNHANDLED_CONFLICT and write.error != BUSY:
        return "catch the error, roll back, and then repeat the transaction or answer 409"
    if kind is Kind.FULL_ROW_SAVE:
        names = ", ".join(f'"{column}"' for column in cause.columns) or "…"
        how = f"save(update_fields=[{names}])" if is_django else names
        return f"write only the columns that {write.worker} changes: {how}"
    if kind is Kind.CHECK_THEN_INSERT:
        how = _INSERT_ONCE[write.orm]
        if write.error != DUPLICATE:
            return f"add a unique constraint on the columns of {table} that are checked, and {how}"
        return how + ", or catch IntegrityError outside a transaction.atomic()" * is_django
    if cause.is_counter:
        [column] = cause.columns
        old = f'F("{column}")' if is_django else f"Model.{column}"
        return f"let the database add: row.{column} = {old} + amount"
    if kind is Kind.MIXED_WRITES and not write.is_in_transaction:
        return f"put the writes of {write.worker} into one transaction.atomic()"
    if write.system == SQLITE:
        lock = _LOCK_SQLITE[write.orm]
    elif kind in (Kind.WRITE_SKEW, Kind.MIXED_WRITES):
        lock = (
            f"first lock a row that both share, such as the parent, using {_LOCK_ROWS[write.orm]}; "
            "without such a row, use pg_advisory_xact_lock()"
        )
    else:
        lock = f"read the row of {table} using {_LOCK_ROWS[write.orm]}"
    if kind is Kind.CHECK_THEN_UPDATE:
        how = "filter(…)" if is_django else "where(…)"
        check = (
            f"make the {write.verb} the first write, repeat the check in its {how}, "
            "and stop if it changes no row"
        )
        return f"{check}; or {lock}"
    return lock
