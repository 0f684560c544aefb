"""The fix for a kind of race, for the ORM, the database and the setup of its write.

The suites in tests/probe/races/programs/ apply each of them.
Sources: PostgreSQL, "Transaction Isolation"; SQLAlchemy, "Transactions with SQLite".
"""

from __future__ import annotations

import linecache
import re
from collections.abc import Set as AbstractSet
from typing import Final, NamedTuple

from spanproof.diagnosis.races.assignments import list_update_fields
from spanproof.diagnosis.races.callers import drops_update_fields
from spanproof.diagnosis.races.constraints import list_candidates
from spanproof.diagnosis.races.guards import list_extra_calls
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.diagnosis.races.locks import Names, advise_lock
from spanproof.probe.races.cache_keys import is_own_write
from spanproof.probe.races.indexes import Cure, Index, Trial, write_term
from spanproof.probe.races.model import (
    BUSY,
    CACHE,
    DJANGO,
    DUPLICATE,
    SQLALCHEMY,
    SQLITE,
    Race,
    Step,
)

_INSERT_ONCE: Final = {
    DJANGO: (
        "put only the write into a transaction.atomic(), catch IntegrityError outside it, and go "
        "on as if the check had found the row"
    ),
    SQLALCHEMY: (
        "put only the write, without the check, into session.begin_nested(), and on "
        "IntegrityError go on as if the check had found the row"
    ),
}
_INSERT_OR_NOTHING: Final = (
    "add the row with sqlalchemy.dialects.sqlite.insert({}).values(…).on_conflict_do_nothing(), "
    "and if its rowcount is 0, go on as if the check had found the row"
)
_FOR_A_CACHE: Final = "read and change the key in one command: add() or SET NX, or incr() to count"
_BY_COMMAND: Final = {  # that writes the key. Source: Redis 8, "Commands" and "Transactions"
    "DEL|DELETE|UNLINK": "go on only if delete() says that it has removed the key, or use GETDEL",
    r"H?(?:INCR|DECR)\w*": "count first, and check the value that this command returns",
    "EVAL|EVALSHA|FCALL": "count first and check the value that this returns, or move the check "
    "into the script",  # django-redis counts by a script
    "ENQUEUE": "enqueue the job with its job_id and unique=True before you do anything else, and "
    "stop at a DuplicateJobError; that needs a recent RQ",
    "SADD": "add the member first, and go on only if SADD returns 1",
    r"H(?:M?SET|DEL)|[LR]PUSH|Z\w+": "read and write between WATCH and EXEC, or in a Lua script",
}
_LOCKED_IN_MEMORY: Final = (
    "a lock in memory, which is made at its first use, prevents this race within one process, "
    "but not between the processes of a server"
)
_NULLS_DIFFER: Final = "the check looks for NULL, which a plain unique constraint lets pass twice"
_MAY_BE_NULL: Final = (
    "this allows many rows whose {} is NULL; if the code also checks for None there, add a partial "
    "constraint for those"
)
_FROM_STALE_READS: Final = (
    Kind.LOST_UPDATE,
    Kind.CHECK_THEN_UPDATE,
    Kind.WRITE_SKEW,
    Kind.STALE_READ,
)
_FOR_UPDATE: Final = {DJANGO: "select_for_update()", SQLALCHEMY: "with_for_update()"}


class Advice(NamedTuple):
    """`helps` say what to do, the main fix first. `notes` warn of what does not work."""

    helps: list[str]
    notes: list[str]


def advise(cause: Cause, race: Race, changed_elsewhere: AbstractSet[str] = frozenset()) -> Advice:
    """Return how to end the race.

    `changed_elsewhere` has the columns that other requests change, each as "table.column".
    """
    helps, notes = _advise_on_cause(cause, race, changed_elsewhere)
    if calls := list_extra_calls(race):
        helps.append(
            f"do so before the call {calls[0]}, and give that call an idempotency key which is "
            "the same for both, such as the row's id"
        )
    return Advice(helps, [_LOCKED_IN_MEMORY, *notes] if race.is_locked_in_memory else notes)


def _advise_on_cause(cause: Cause, race: Race, changed_elsewhere: AbstractSet[str]) -> Advice:
    if cause.kind is Kind.SKIPPED_WORK:
        return Advice(["wait for the other one, or say so: answer 409, or return False"], [])
    if any(step.system == CACHE for step in (cause.write, cause.read) if step):
        return Advice([_advise_on_key(cause, race)], [])
    trial, cure = plan_trial(cause, race, changed_elsewhere), race.setup.cure
    if trial and cure in trial.candidates:
        return _advise_on_cure(cure, cause, race)
    return Advice(_choose_fix(cause, race), _list_notes(cause))


def plan_trial(
    cause: Cause, race: Race, changed_elsewhere: AbstractSet[str] = frozenset()
) -> Trial | None:
    """Return the constraints that would be advised, if they cured the race on the copy."""
    if cause.kind is not Kind.CHECK_THEN_INSERT or cause.write.error == DUPLICATE:
        return None
    if cause.lock:  # the code means to rely on it
        return None
    if list_extra_calls(race):  # a constraint would stop the loser only after its call
        return None
    return list_candidates(cause, race, _find_names(cause, race).fields, changed_elsewhere)


def _advise_on_key(cause: Cause, race: Race) -> str:
    """Return the fix for the command by which the worker changes the key that it has read."""
    steps = cause.write, *reversed(race.run.list_steps(cause.write.worker))
    keys = set(cause.read.tables if cause.read else cause.write.tables)
    verb = next((step.verb for step in steps if is_own_write(step) and keys & {*step.tables}), "")
    fitting = (text for verbs, text in _BY_COMMAND.items() if re.fullmatch(verbs, verb))
    return next(fitting, _FOR_A_CACHE)


def advise_briefly_on_save(cause: Cause, race: Race) -> str:
    """Return the main fix of a full-row save as one clause, which names neither A nor B."""
    names = _find_names(cause, race)
    lock = advise_lock(cause, race, names, is_brief=True)
    return _advise_on_save(cause, names, lock, saver="it")[0]


def _list_notes(cause: Cause) -> list[str]:
    write = cause.write
    needs_lock = cause.kind in _FROM_STALE_READS or write.error == BUSY
    if cause.lock or not needs_lock:
        return []
    name = "transaction.atomic()" if write.orm == DJANGO else "a transaction"
    notes = [f"{name} alone does not cure this, since both can still read first"]
    if write.system == SQLITE:
        notes.append(
            f"FOR UPDATE ({_FOR_UPDATE[write.orm]}) does nothing on SQLite; "
            "if you deploy on PostgreSQL, try it there"
        )
    return notes


def _find_names(cause: Cause, race: Race) -> Names:
    """Return the code's names for the table. Interleaved writes have none, so any stands in."""
    used = (step.tables for step in (cause.write, *race.run.steps) if step.is_in_database)
    table = cause.table or next((tables[0] for tables in used if tables), "")
    attributes = {
        column: attribute.split(".")
        for (its_table, column), attribute in race.attributes.items()
        if its_table == table
    }
    model = next((model for model, _ in attributes.values()), "Model")
    return Names(table, model, {column: field for column, (_, field) in attributes.items()})


def _choose_fix(cause: Cause, race: Race) -> list[str]:
    kind, write = cause.kind, cause.write
    if kind is Kind.DEADLOCK:
        return ["take the locks in one order everywhere: by table, and rows sorted by primary key"]
    if kind is Kind.UNHANDLED_CONFLICT and write.error != BUSY:
        return ["catch the error, roll back, and then repeat the transaction or answer 409"]
    if kind is Kind.PARTIAL_WRITE:
        return [
            f"make all writes of {write.worker} in one transaction, and roll it back on a conflict"
        ]
    if cause.is_split:
        is_django = write.orm == DJANGO
        how = "transaction.atomic()" if is_django else "transaction, with one commit at the end"
        return [f"put the writes of {write.worker} into one {how}"]
    names = _find_names(cause, race)
    lock = advise_lock(cause, race, names)
    if kind is Kind.FULL_ROW_SAVE:
        return _advise_on_save(cause, names, lock, saver=write.worker)
    if cause.lock and not (cause.is_counter or write.error):  # the code means to rely on it
        return lock
    if kind is Kind.CHECK_THEN_INSERT:
        return _advise_on_insert(cause, race, names) or lock
    if cause.is_counter:
        checked = _lead_in("if the code checks the value first,", lock)
        return [_advise_on_counter(cause, names), *checked]
    if kind is Kind.CHECK_THEN_UPDATE:
        return [_advise_on_check(write), *_lead_in("or", lock)]
    return lock


def _lead_in(words: str, lines: list[str]) -> list[str]:
    first, *remarks = lines
    return [f"{words} {first}", *remarks]


def _advise_on_check(write: Step) -> str:
    if write.verb == "DELETE":
        return "stop if the DELETE removes no row, before any other write"
    how = "filter(…)" if write.orm == DJANGO else "where(…)"
    return (
        f"make the {write.verb} the first write, repeat the check in its {how}, "
        "and stop if it changes no row"
    )


def _advise_on_counter(cause: Cause, names: Names) -> str:
    """Return how to let the database add.

    Before Django 6.0, an F() stays in the object's field, and each save() adds again.
    """
    column = cause.columns[0]
    field = names.fields.get(column, column)
    if cause.write.orm != DJANGO:
        old = f"{names.model}.{field}" if column in names.fields else f"{cause.table}.c.{column}"
        return f"let the database add: row.{field} = {old} + amount"
    update = f'{names.model}.objects.filter(pk=row.pk).update({field}=F("{field}") + amount)'
    return f"let the database add: {update}, and leave {field} out of any later save()"


def _advise_on_save(cause: Cause, names: Names, lock: list[str], *, saver: str) -> list[str]:
    """Return the fix of a full-row save, in which `saver` names the request that saves.

    A lock costs more than a list of fields, but it cannot lose a write.
    """
    write = cause.write
    if write.orm != DJANGO:
        leave_out = f"leave {cause.undone} out of the UPDATE unless {saver} changes it"
        return [leave_out, *_lead_in("or", lock)]
    if drops_update_fields(write):
        return [
            *lock,
            "update_fields would do nothing, since the model's save() does not pass it on",
        ]
    changed = [names.fields.get(column, column) for column in cause.columns]
    if not cause.is_shared and (fields := list_update_fields(write, changed, cause.undone)):
        listed = ", ".join(f'"{field}"' for field in fields)
        return [
            f"write only the columns that {saver} changes: save(update_fields=[{listed}])",
            "add any field that a caller has set on the object and not yet saved",
        ]
    return [
        *lock,
        "do the same in other views that reach this save",
        "a fixed list of update_fields could lose changes here, since the fields can vary",
    ]


def _advise_on_insert(cause: Cause, race: Race, names: Names) -> list[str]:
    """Return how to make use of a constraint that exists, if one does."""
    if list_extra_calls(race):  # it stops the loser only after its call
        return []
    if cause.is_caught:
        return ["if the row exists by the time of the insert, stop and answer as the check does"]
    return [_advise_on_duplicate(cause.write, names)] if cause.write.error == DUPLICATE else []


def _advise_on_cure(cure: Cure, cause: Cause, race: Race) -> Advice:
    names = _find_names(cause, race)
    constraints = ", and ".join(_name_constraint(index, cause, names) for index in cure)
    helps = [
        f"migrate to {constraints}",
        f"then wherever these columns are set, {_advise_on_duplicate(cause.write, names)}",
    ]
    keys = dict.fromkeys(key.column for index in cure for key in index.keys)
    nulls = [column for index in cure for column, value in index.condition if value is None]
    if nulls or cure[0].has_equal_nulls:
        return Advice(helps, [_NULLS_DIFFER])
    if nullable := [column for column in keys if (cause.table, column) in race.setup.nullable]:
        return Advice(helps, [_MAY_BE_NULL.format(" or ".join(nullable))])
    return Advice(helps, [])


def _advise_on_duplicate(write: Step, names: Names) -> str:
    """Return how to insert a row that may exist already.

    Outside a transaction of SQLite's driver, a savepoint commits, and no rollback undoes it.
    """
    if write.orm == SQLALCHEMY and write.system == SQLITE and not write.has_begun:
        return _INSERT_OR_NOTHING.format(names.model)
    call = re.search(
        r"(?<=\.)a?(?:get|update)_or_create", linecache.getline(write.path, write.line)
    )
    if call and write.orm == DJANGO and write.error != DUPLICATE:
        return f"{_INSERT_ONCE[write.orm]} (your {call[0]}() does so already)"
    return _INSERT_ONCE[write.orm]


def _name_constraint(index: Index, cause: Cause, names: Names) -> str:
    is_django, options = cause.write.orm == DJANGO, []
    lower = 'Lower("{}")' if is_django else "func.lower({})"
    keys = (lower.format(column) if is_folded else column for column, is_folded in index.keys)
    kind, target = "unique constraint", f"{cause.table} ({', '.join(keys)})"
    if index.condition and is_django:
        kind = "partial unique constraint"
        terms = (_write_lookup(names.fields.get(name, name), one) for name, one in index.condition)
        options.append(f"condition=Q({', '.join(terms)})")
    elif index.condition:
        kind = "partial unique index"
        sql = " AND ".join(write_term(column, value) for column, value in index.condition)
        options.append(f'{cause.write.system.lower()}_where=text("{sql}")')
    if index.has_equal_nulls:
        option = "nulls_distinct=False" if is_django else "postgresql_nulls_not_distinct=True"
        options.append(f"{option} (NULLS NOT DISTINCT)")
    return (
        f"a {kind} on {target}, with {' and '.join(options)}"
        if options
        else f"a {kind} on {target}"
    )


def _write_lookup(field: str, value: str | None) -> str:
    return f"{field}__isnull=True" if value is None else f'{field}="{value}"'
