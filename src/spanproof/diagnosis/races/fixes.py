"""The fix for a kind of race, for the ORM and the database of its write.

The suites in tests/probe/races/programs/ apply each of them.
Sources: PostgreSQL, "Transaction Isolation"; SQLite, "Transaction"; Django, "SQLite notes".
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.diagnosis.races.assignments import list_assigned
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.probe.races.model import BUSY, CACHE, DJANGO, DUPLICATE, SQLALCHEMY, SQLITE

_LOCK_ROWS: Final = {
    DJANGO: "select_for_update(), in one transaction.atomic() with the write",
    SQLALCHEMY: "with_for_update(of={}), and commit only after the write",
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
_FROM_STALE_READS: Final = (
    Kind.LOST_UPDATE,
    Kind.CHECK_THEN_UPDATE,
    Kind.WRITE_SKEW,
    Kind.STALE_READ,
)
_FOR_UPDATE: Final = {DJANGO: "select_for_update()", SQLALCHEMY: "with_for_update()"}


def advise(cause: Cause, attributes: dict[tuple[str, str], str]) -> list[str]:
    """Return lines that begin with "help:" or "note:"."""
    write, kind = cause.write, cause.kind
    if kind is Kind.SKIPPED_WORK:
        return ["help: wait for the other one, or say so: answer 409, or return False"]
    if CACHE in (write.system, cause.read and cause.read.system):
        return ["help: read and change the key in one command: add() or SET NX, or incr() to count"]
    names = [attributes.get((cause.table, own), f"{cause.table}.c.{own}") for own in cause.columns]
    models = (name.partition(".")[0] for key, name in attributes.items() if key[0] == cause.table)
    fix = _choose_fix(cause, names, next(models, "Model"))
    lines = [f"help: {line}" for line in fix.splitlines()]
    needs_lock = kind in _FROM_STALE_READS or write.error == BUSY
    if needs_lock:
        name = "transaction.atomic()" if write.orm == DJANGO else "a transaction"
        lines.append(f"note: {name} alone does not cure this, since both can still read first")
    if write.system == SQLITE and needs_lock:
        lines.append(
            f"note: FOR UPDATE ({_FOR_UPDATE[write.orm]}) does nothing on SQLite; "
            "if you deploy on PostgreSQL, try it there"
        )
    return lines


def _choose_fix(cause: Cause, attributes: list[str], model: str) -> str:
    fields = [name.rpartition(".")[2] for name in attributes]
    kind, write, table = cause.kind, cause.write, cause.table
    is_django = write.orm == DJANGO
    if kind is Kind.DEADLOCK:
        return "take the locks in one order everywhere: by table, and rows sorted by primary key"
    if kind is Kind.UNHANDLED_CONFLICT and write.error != BUSY:
        return "catch the error, roll back, and then repeat the transaction or answer 409"
    if kind is Kind.FULL_ROW_SAVE:
        fields += (own for own in list_assigned(write) if f"{own}_id" not in fields)
        names = ", ".join(f'"{field}"' for field in dict.fromkeys(fields)) or "…"
        how = f"save(update_fields=[{names}])" if is_django else names
        return (
            f"write only the columns that {write.worker} changes: {how}\n"
            "add every other field that the code can set, even if this request leaves it as it is"
        )
    if kind is Kind.CHECK_THEN_INSERT:
        how = _INSERT_ONCE[write.orm]
        if cause.is_caught:
            return "if the row exists by the time of the insert, stop and answer as the check does"
        if write.error != DUPLICATE:
            return f"add a unique constraint on {_name_checked(cause)}, and {how}"
        return how + ", or catch IntegrityError outside a transaction.atomic()" * is_django
    if kind is Kind.PARTIAL_WRITE:
        return (
            f"make all writes of {write.worker} in one transaction, and roll it back on a conflict"
        )
    if cause.is_split:
        how = "transaction.atomic()" if is_django else "transaction, with one commit at the end"
        return f"put the writes of {write.worker} into one {how}"
    if write.system == SQLITE:
        lock = _LOCK_SQLITE[write.orm]
    elif kind in (Kind.WRITE_SKEW, Kind.MIXED_WRITES):
        lock = (
            f"first lock a row that both share, such as the parent, using "
            f"{_LOCK_ROWS[write.orm].format('Parent')}\n"
            "without such a row, use pg_advisory_xact_lock()"
        )
    else:
        how = _LOCK_ROWS[write.orm].format(model)
        lock = f"lock the row of {table} at the stale read, using {how}"
    if cause.is_counter:
        old = f'F("{fields[0]}")' if is_django else attributes[0]
        add = f"let the database add: row.{fields[0]} = {old} + amount"
        return f"{add}\nif the code checks the value first, {lock}"
    if kind is Kind.CHECK_THEN_UPDATE and write.verb == "DELETE":
        return f"stop if the DELETE removes no row, before any other write\nor {lock}"
    if kind is Kind.CHECK_THEN_UPDATE:
        how = "filter(…)" if is_django else "where(…)"
        check = (
            f"make the {write.verb} the first write, repeat the check in its {how}, "
            "and stop if it changes no row"
        )
        return f"{check}\nor {lock}"
    return lock


def _name_checked(cause: Cause) -> str:
    """A constraint on only some of the columns of a check would forbid rows that are allowed."""
    condition = cause.read.text.partition(" WHERE ")[2] if cause.read else ""
    condition = re.split(r" (?:GROUP BY|ORDER BY|LIMIT) ", condition)[0]
    tests = re.findall(r'(\w+)"?\."?(\w+)"?( = [%?$:]| = \d)?', condition)
    columns = ", ".join(dict.fromkeys(name for table, name, _ in tests if table == cause.table))
    is_plain = all(table == cause.table and equals for table, _, equals in tests)
    if columns and is_plain and not re.search(r"\b(?:OR|NOT)\b", condition):
        return f"{cause.table} ({columns})"
    named = f" ({columns})" * bool(columns)
    return f"{cause.table} that matches the whole condition of the stale read{named}"
