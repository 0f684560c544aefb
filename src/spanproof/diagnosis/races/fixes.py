"""The fix for a kind of race, for the ORM and the database of its write.

The suites in tests/probe/races/programs/ apply each of them.
Sources: PostgreSQL, "Transaction Isolation"; SQLite, "Transaction"; Django, "SQLite notes".
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.diagnosis.races.assignments import list_update_fields
from spanproof.diagnosis.races.callers import drops_update_fields, place_transaction
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.probe.races.model import BUSY, CACHE, DJANGO, DUPLICATE, SQLALCHEMY, SQLITE, Step

_LOCK_ROWS: Final = {
    DJANGO: "select_for_update(), in one transaction.atomic() with the write",
    SQLALCHEMY: "with_for_update(of={}), and commit only after the write",
}
_LOCK_IN_ORDER: Final = {
    DJANGO: 'list(….order_by("pk").select_for_update()), in one transaction.atomic() with the loop',
    SQLALCHEMY: "order_by() on the key and with_for_update(of={}), and commit only after the loop",
}
_LOCK_SQLITE: Final = {
    DJANGO: (
        'set "transaction_mode": "IMMEDIATE" in the OPTIONS of the database (Django 5.1), and put '
        "the read and the write into one transaction.atomic()"
    ),
    SQLALCHEMY: 'run session.execute(text("BEGIN IMMEDIATE")) before the first read',
}
_INSERT_ONCE: Final = {
    DJANGO: (
        "put only the write into a transaction.atomic(), catch IntegrityError outside it, and go "
        "on as if the check had found the row (a get_or_create() does so already)"
    ),
    SQLALCHEMY: (
        "put only the write, without the check, into session.begin_nested(), and on "
        "IntegrityError go on as if the check had found the row"
    ),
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
    kind, write = cause.kind, cause.write
    is_django = write.orm == DJANGO
    if kind is Kind.DEADLOCK:
        return "take the locks in one order everywhere: by table, and rows sorted by primary key"
    if kind is Kind.UNHANDLED_CONFLICT and write.error != BUSY:
        return "catch the error, roll back, and then repeat the transaction or answer 409"
    lock = _advise_lock(cause, model)
    if kind is Kind.FULL_ROW_SAVE:
        return _advise_on_save(cause, fields, lock)
    if kind is Kind.CHECK_THEN_INSERT:
        return _advise_on_insert(cause, lock)
    if kind is Kind.PARTIAL_WRITE:
        return (
            f"make all writes of {write.worker} in one transaction, and roll it back on a conflict"
        )
    if cause.is_split:
        how = "transaction.atomic()" if is_django else "transaction, with one commit at the end"
        return f"put the writes of {write.worker} into one {how}"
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


def _advise_lock(cause: Cause, model: str) -> str:
    write, read = cause.write, cause.first_read
    where = place_transaction(read, write) if read and write.orm == DJANGO else ""
    if write.system == SQLITE:
        return _LOCK_SQLITE[write.orm] + where
    if cause.kind in (Kind.WRITE_SKEW, Kind.MIXED_WRITES, Kind.CHECK_THEN_INSERT):
        return (
            f"first lock a row that both share, such as the parent, using "
            f"{_LOCK_ROWS[write.orm].format('Parent')}\n"
            "without such a row, use pg_advisory_xact_lock()"
        )
    if cause.is_in_loop:
        return (
            f"before the loop, lock all its rows of {cause.table} in one query, using "
            f"{_LOCK_IN_ORDER[write.orm].format(model)}{where}\n"
            "locking them one by one could deadlock"
        )
    how = _LOCK_ROWS[write.orm].format(model)
    return f"lock the row of {cause.table} at the stale read, using {how}{where}"


def _advise_on_save(cause: Cause, changed: list[str], lock: str) -> str:
    """A lock costs more than a list of fields, but it cannot lose a write."""
    write = cause.write
    if write.orm != DJANGO:
        return f"leave {cause.undone} out of the UPDATE unless {write.worker} changes it\nor {lock}"
    if drops_update_fields(write):
        return (
            f"{lock}\nupdate_fields would do nothing, since the model's save() does not pass it on"
        )
    if not cause.is_shared and (fields := list_update_fields(write, changed, cause.undone)):
        names = ", ".join(f'"{field}"' for field in fields)
        return (
            f"write only the columns that {write.worker} changes: save(update_fields=[{names}])\n"
            "add any field that a caller has set on the object and not yet saved"
        )
    return (
        f"{lock}\ndo the same in other views that reach this save\n"
        "a fixed list of update_fields could lose changes here, since the fields can vary"
    )


def _advise_on_insert(cause: Cause, lock: str) -> str:
    """A constraint has to forbid just what the check does. Where that is in doubt, a lock does."""
    if cause.is_caught:
        return "if the row exists by the time of the insert, stop and answer as the check does"
    if cause.write.error == DUPLICATE:
        return _INSERT_ONCE[cause.write.orm]
    if not (cause.read and (columns := _list_unique_columns(cause.read, cause.table))):
        return lock
    return (
        f"remove any duplicates, and migrate to a unique constraint on {cause.table} "
        f"({', '.join(columns)})\n"
        f"then wherever these columns are set, {_INSERT_ONCE[cause.write.orm]}"
    )


def _list_unique_columns(read: Step, table: str) -> list[str]:
    """Return none unless each part of its condition compares a column of the table with a value.

    If that ignores case, as Django's `iexact` does by LIKE on SQLite, the constraint must too.
    """
    condition = read.text.partition(" WHERE ")[2].replace('"', "").replace("::text", "")
    condition = re.split(r" (?:GROUP BY|ORDER BY|LIMIT) |\) AS ", condition)[0]
    column, value = rf"{re.escape(table)}\.(\w+)", r"(?:[%?$:]\S*|\d+)"
    like = "LIKE" if read.system == SQLITE else "ILIKE"
    # Between two UPPERs, Django's LIKE is `icontains` or its kin. SQLAlchemy's is `ilike`.
    equals = "=" if read.orm == DJANGO else "(?:=|LIKE)"
    folded = rf"(?:upper|lower)\({column}\) {equals} \w*\(?{value}"
    folded += rf"|{column} {like} {value}(?: ESCAPE \S+)?"
    columns = []
    for part in (own.strip("() ") for own in condition.split(" AND ")):
        if exact := re.fullmatch(rf"{column} = {value}|{value} = {column}", part):
            columns.append(exact[1] or exact[2])
        elif loose := re.fullmatch(folded, part, re.IGNORECASE):
            name = loose[1] or loose[2]
            columns.append(f'Lower("{name}")' if read.orm == DJANGO else f"func.lower({name})")
        else:
            return []
    return [*dict.fromkeys(columns)]
