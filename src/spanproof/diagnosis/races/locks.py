"""How to take the lock that ends a race, in the setup that the replay has seen.

Sources: PostgreSQL, "SELECT", on the locking clause; SQLite, "Transaction"; Django, "SQLite notes"
and "QuerySet API", on `select_for_update`; SQLAlchemy, "Transactions with SQLite".
"""

from __future__ import annotations

import re
from enum import Enum, auto
from typing import Final, NamedTuple

from spanproof.diagnosis.races.callers import is_read_outside_view, name_function, place_transaction
from spanproof.diagnosis.races.kinds import Cause
from spanproof.diagnosis.races.lines import find_helper_call
from spanproof.diagnosis.races.stale_reads import may_miss_insert
from spanproof.diagnosis.races.taken_locks import TakenLock, has_same_code, is_exclusive_lock
from spanproof.probe.races.model import DJANGO, NEUTRAL, SQLITE, Race, Step, name_other

_HAS_TRANSACTION_MODE: Final = 5, 1  # Django
_NOT_LOCKABLE: Final = (  # PostgreSQL refuses FOR UPDATE with these
    r"(?i)^SELECT DISTINCT\b|\b(?:GROUP BY|UNION|INTERSECT|EXCEPT)\b|\bOVER ?\("
    r"|\b(?:count|sum|avg|max|min)\("
)
_OUTER_JOIN: Final = r"(?i)\b(?:LEFT|RIGHT|FULL)(?: OUTER)? JOIN\b"


class Lock(Enum):
    """The first four lock all of an SQLite database, and the others rows of PostgreSQL."""

    TRANSACTION_MODE = auto()
    BEGIN_IMMEDIATE = auto()
    IN_THE_LISTENER = auto()
    EMPTY_UPDATE = auto()
    SHARED_ROW = auto()
    ALL_IN_ORDER = auto()
    OWN_QUERY = auto()
    AT_THE_READ = auto()


class Names(NamedTuple):
    """What the code calls a table, and its fields by column."""

    table: str
    model: str
    fields: dict[str, str]


def choose_lock(cause: Cause, race: Race) -> Lock:
    """Return the lock that fits the setup."""
    write, read, steps = cause.write, cause.first_read, race.run.list_steps(cause.write.worker)
    if write.system == SQLITE and write.orm == DJANGO:
        is_old = race.setup.django_version < _HAS_TRANSACTION_MODE
        return Lock.EMPTY_UPDATE if is_old else Lock.TRANSACTION_MODE
    if write.system == SQLITE:
        # A second BEGIN is an error.
        if any((step.verb, step.action) == ("BEGIN", NEUTRAL) for step in steps):
            return Lock.IN_THE_LISTENER
        return Lock.EMPTY_UPDATE if (read or steps[0]).has_begun else Lock.BEGIN_IMMEDIATE
    # No lock on the rows of a table keeps a new one out.
    if cause.lacks_own_row or (read and may_miss_insert(race.run, read, cause.table)):
        return Lock.SHARED_ROW
    if cause.is_in_loop:
        return Lock.ALL_IN_ORDER
    if not read:
        return Lock.AT_THE_READ
    is_only_joined = read.tables[:1] != (cause.table,)
    if is_only_joined or re.search(_NOT_LOCKABLE, read.text):
        return Lock.OWN_QUERY
    if is_exclusive_lock(read):  # each worker has locked a row of its own
        return Lock.SHARED_ROW
    return Lock.AT_THE_READ


def advise_lock(cause: Cause, race: Race, names: Names, *, is_brief: bool = False) -> list[str]:
    """Return lines of advice, of which the first says how to take the lock.

    If it `is_brief`, that line has no second clause.
    """
    if cause.lock:
        return _word_for_taken(cause.lock, cause, is_same_code=has_same_code(race))
    write, read, steps = cause.write, cause.first_read, race.run.list_steps(cause.write.worker)
    lock = choose_lock(cause, race)
    where = ""
    if read and write.orm == DJANGO:  # a session of SQLAlchemy is in a transaction anyway
        where = place_transaction(read, write)
        if is_read_outside_view(read, write) and not is_brief:
            where = "; the read is outside the view, so repeat it in there"
    if write.system == SQLITE:
        return [_word_for_sqlite(lock, write, names) + where]
    return _word_for_postgresql(lock, cause, steps, names, where)


def _word_for_taken(lock: TakenLock, cause: Cause, *, is_same_code: bool) -> list[str]:
    """Return how to make use of the lock that the code already takes."""
    step, table, other = lock.step, cause.table, name_other(cause.write.worker)
    its = f"the lock that {name_function(step.place)} already takes" if step.path else "the lock"
    is_on_row = table in step.tables[:1] and not cause.lacks_own_row  # any UPDATE waits for it
    if lock.is_released:
        first = f"keep {its} until all writes are done, by committing only then"
    elif not cause.read:
        fix = f"take {its} before the first write"
        return [fix if is_same_code else f"in the code of both, {fix}"]
    elif lock.is_late:
        # A query leaves the objects of a session as they are ("Populate Existing").
        how = "refresh_from_db()" if cause.write.orm == DJANGO else "session.refresh(row)"
        how = "by repeating the query" if cause.lacks_own_row else f"as with {how}"
        first = f"read {table} again after {its}, {how}, and check and use only the new values"
    elif lock.is_shared:
        return [f"in the code of {other} too, read {table} only after {its}"]
    else:
        return [f"in the code of {other}, before its first read of {table}, take {its}"]
    if lock.is_shared or is_on_row:
        return [first]
    return [first, f"take that lock in the code of {other} too, before its first read of {table}"]


def _word_for_postgresql(
    lock: Lock, cause: Cause, steps: list[Step], names: Names, where: str
) -> list[str]:
    if cause.write.orm == DJANGO:
        # The nullable side of an outer join cannot be locked, and a manager may add that join.
        has_outer_join = any(re.search(_OUTER_JOIN, step.text) for step in steps)
        call = 'select_for_update(of=("self",))' if has_outer_join else "select_for_update()"
        how = f"{call}, in one transaction.atomic() with the write"
        in_order = f'list(….order_by("pk").{call}), in one transaction.atomic() with the loop'
    else:
        call = f"with_for_update(of={'its model' if lock is Lock.SHARED_ROW else names.model})"
        how = f"{call}, and commit only after the write"
        in_order = f"order_by() on the key and {call}, and commit only after the loop"
    if lock is Lock.SHARED_ROW:
        return [
            f"first lock a row that both share, such as the parent, using {how}",
            "without such a row, use pg_advisory_xact_lock()",
        ]
    if lock is Lock.ALL_IN_ORDER:
        what = f"before the loop, lock all its rows of {cause.table} in one query"
        return [f"{what}, using {in_order}{where}", "locking them one by one could deadlock"]
    if lock is Lock.OWN_QUERY:
        what = f"before the stale read, lock the row of {cause.table} in a query of its own"
        return [f"{what}, using {how}{where}"]
    what = f"lock the row of {cause.table} at the stale read"
    return [f"{what}, using {how}{where}", *_mention_helper(cause)]


def _mention_helper(cause: Cause) -> list[str]:
    """Say where the query is, if the line that names the stale read only calls it."""
    read = cause.read
    if not read or not find_helper_call(read, cause.write):
        return []
    return [f"that query is in {name_function(read.place)}, so let it lock for this caller only"]


def _word_for_sqlite(lock: Lock, write: Step, names: Names) -> str:
    """Return how to lock the whole database.

    A write takes the lock even if it changes no row. After a read, it would not wait for it.
    """
    together = "put the read and the write into one transaction.atomic()"
    column, field = next(iter(names.fields.items()), ("rowid", "id"))
    if lock is Lock.TRANSACTION_MODE:
        return f'set "transaction_mode": "IMMEDIATE" in the OPTIONS of the database, and {together}'
    if lock is Lock.BEGIN_IMMEDIATE:
        return 'run session.execute(text("BEGIN IMMEDIATE")) before the first read'
    if lock is Lock.IN_THE_LISTENER:
        return 'send "BEGIN IMMEDIATE" where your code sends "BEGIN", as in a listener for "begin"'
    if write.orm == DJANGO:
        update = f'{names.model}.objects.filter(pk__isnull=True).update({field}=F("{field}"))'
        return f"lock the database with {update} as its transaction's first query, and {together}"
    sql = f'UPDATE "{names.table}" SET "{column}" = "{column}" WHERE 0'  # noqa: S608 - only shown
    update = f"session.execute(text('{sql}'))"
    return f"lock the database with {update} as the transaction's first query"
