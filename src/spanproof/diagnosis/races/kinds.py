"""The kind of a race, and the read and the write that make it.

The *paused* worker is the one that begins the racing schedule. A write is *guarded* if its worker
makes it when it comes first in a serial order, but not when it comes second: a check stops it.
`stale_reads.py` says when a read is *stale*.

The first of these that the race shows gives its kind:

    what it shows                                     kind
    the database reports a deadlock                   deadlock
    a new crash, at a duplicate key                   check, then insert; write skew
    a new crash, at another conflict                  unhandled conflict
    a new refusal, which leaves a write behind        partial write
    no write where there always is one, and no error  skipped work
    a key of a cache lacks a change; rows are right   lost update
    a column is back at its old value                 full-row save
    both change a column, and one change is missing   lost update
    a write after a stale read of its table           check, then insert or update; write skew;
                                                      stale read
    any step after a stale read                       stale read
    none of these                                     interleaved writes

Source of "lost update" and "write skew": Berenson et al., "A Critique of ANSI SQL Isolation
Levels", 1995.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable
from enum import Enum
from itertools import takewhile
from typing import Final, NamedTuple

from spanproof.diagnosis.races.stale_reads import (
    find_loading,
    find_saved_read,
    find_stale_read,
    list_stale_reads,
)
from spanproof.diagnosis.races.taken_locks import TakenLock
from spanproof.probe.races import model
from spanproof.probe.races.cache_keys import is_own_write
from spanproof.probe.races.comparing import list_differences, list_leftovers
from spanproof.probe.races.model import Ending, Outcome, Race, Raised, Run, Step, Value, name_other

LOADED: Final = "LOADED"  # the verb of the read that stands for an object of the test
_AGGREGATE: Final = r"(?i)\b(?:count|sum|max|min)\(|\bDESC\b.*\bLIMIT\b"
_RETURNS_FALSE: Final = (Ending(model.RESULT, "False"),)  # so a plain function declines

_Writes = Counter[tuple[str, str]]  # how many there are, by verb and table


class Cell(NamedTuple):
    """A column of a row."""

    table: str
    key: tuple[tuple[str, Value], ...]
    column: str

    @property
    def row(self) -> tuple[str, tuple[tuple[str, Value], ...]]:
        return self.table, self.key


class Kind(Enum):
    """Its name for people."""

    DEADLOCK = "deadlock"
    UNHANDLED_CONFLICT = "unhandled conflict"
    FULL_ROW_SAVE = "full-row save"
    LOST_UPDATE = "lost update"
    CHECK_THEN_UPDATE = "check, then update"
    CHECK_THEN_INSERT = "check, then insert"
    WRITE_SKEW = "write skew"
    STALE_READ = "stale read"
    PARTIAL_WRITE = "partial write"
    SKIPPED_WORK = "skipped work"
    MIXED_WRITES = "interleaved writes"


class Cause(NamedTuple):
    """`write` acts on what `read` saw. `columns` are those of `table` that the fix names."""

    kind: Kind
    write: Step
    read: Step | None = None
    table: str = ""
    columns: tuple[str, ...] = ()
    is_counter: bool = False
    is_split: bool = False  # the paused worker has committed a part of its writes
    is_caught: bool = False  # a constraint has refused the write, and the code has gone on
    undone: str = ""  # the column that a full-row save overwrites
    is_shared: bool = False  # the other worker saves through the same line
    first_read: Step | None = None  # of the stale reads of `table`; a lock must come before it
    is_in_loop: bool = False  # its worker repeats the write, by the same callers
    lock: TakenLock | None = None  # one that the code takes in vain

    @property
    def lacks_own_row(self) -> bool:
        """Whether the two workers write no common row, which a lock could protect."""
        return self.kind in (Kind.WRITE_SKEW, Kind.MIXED_WRITES, Kind.CHECK_THEN_INSERT)

    @property
    def is_read_before_lock(self) -> bool:
        return bool(self.lock and self.lock.is_late)


def add_loading(race: Race) -> Race:
    """Return it with a read that stands for an object of the test, if that is what is stale.

    Only such an object explains a race that pauses before its first step.
    """
    run, paused = race.run, race.run.schedule.first
    if run.schedule.pause != 0:
        return race
    changed = list_cells(race.serial[name_other(paused)].alone)
    sample = next((step for step in run.steps if step.is_in_database), run.steps[0])
    loading = Step(
        worker=paused,
        system=sample.system,
        orm=sample.orm,
        action=model.READ,
        verb=LOADED,
        tables=tuple(dict.fromkeys(cell.table for cell in changed)),
        text="",
        path="",
        line=0,
        function="",
        is_in_transaction=False,
    )
    return race._replace(run=run._replace(steps=(loading, *run.steps)))


def has_same_rows(outcome: Outcome, other: Outcome) -> bool:
    """Return whether they agree in rows and effects, whatever their answers."""
    return outcome.effects == other.effects and not list_differences(outcome, other)


def list_cells(outcome: Outcome | None) -> dict[Cell, Value]:
    """Return the new values in updated rows."""
    updates = [change for change in outcome.changes if change.old] if outcome else []
    return {
        Cell(change.table, change.key, column): value
        for change in updates
        for column, value in change.new.items()
    }


def find_cause(race: Race) -> Cause:
    """Return the kind of the race, with what its fix depends on. `blaming.py` goes on from it."""
    return add_details(race.run, _classify(race))


def add_details(run: Run, cause: Cause) -> Cause:
    first_read = _find_first_read(run, cause)
    return cause._replace(first_read=first_read, is_in_loop=_is_in_loop(run, cause.write))


def _find_first_read(run: Run, cause: Cause) -> Step | None:
    """Return the read before which a lock must be taken. Code may check twice before it inserts."""
    if cause.kind is not Kind.CHECK_THEN_INSERT:
        return cause.read
    reads = list_stale_reads(run, cause.write, cause.table)
    return next((read for read in reads if read.tables[0] == cause.table), cause.read)


def _is_in_loop(run: Run, write: Step) -> bool:
    steps = run.list_steps(write.worker)
    return sum((step.callers, step.text) == (write.callers, write.text) for step in steps) > 1


def _classify(race: Race) -> Cause:
    """Go through the table at the top of this file."""
    paused = race.run.schedule.first
    other = name_other(paused)
    a, b = model.NAMES
    return (
        _find_deadlock(race.run)
        or _explain_crash(race, a)
        or _explain_crash(race, b)
        or _explain_giving_up(race, a)
        or _explain_giving_up(race, b)
        or _find_lost_count(race)
        or _find_full_row_save(race, paused)
        or _find_full_row_save(race, other)
        or _find_lost_update(race)
        or _find_outdated_check(race)
        or _find_any_stale_read(race)
        or _explain_mixed_writes(race.run)
    )


# Errors


def _find_deadlock(run: Run) -> Cause | None:
    victim = next((step for step in run.steps if step.error == model.DEADLOCK), None)
    return Cause(Kind.DEADLOCK, victim) if victim else None


def _explain_crash(race: Race, name: str) -> Cause | None:
    """Return the conflict at which this worker crashes, if it does so only in the race."""
    answer = race.run.outcome.answers[name]
    if not answer.is_failure:
        return None
    if any(run.outcome.answers[name].endings == answer.endings for run in race.serial.values()):
        return None  # it crashes so without a race
    step = _find_failed_step(_drop_calls(race.run.list_steps(name)), answer.error)
    if not step:
        return None
    if step.error == model.DUPLICATE and _follows_guarded_call(race, step):
        return None  # that call is the damage, and the key may only be the id in its one answer
    if step.error == model.DUPLICATE:
        return _explain_duplicate(race, step)
    if step.error in (model.BUSY, model.NOT_SERIALIZABLE) or _is_noticed(answer.error):
        return Cause(Kind.UNHANDLED_CONFLICT, step, find_stale_read(race.run, step))
    return None  # such as a `DoesNotExist`, which a stale read explains better


def _follows_guarded_call(race: Race, write: Step) -> bool:
    """Return whether its worker has made a call before it that it leaves out as the second."""

    def list_calls(steps: Iterable[Step]) -> set[tuple[str, ...]]:
        return {s.tables for s in steps if s.system == model.HTTP and s.action == model.WRITE}

    earlier = takewhile(lambda step: step is not write, race.run.list_steps(write.worker))
    as_second = race.serial[name_other(write.worker)].list_steps(write.worker)
    return bool(list_calls(earlier) - list_calls(as_second))


def _find_failed_step(steps: list[Step], error: Raised | None) -> Step | None:
    """Return the last step that the database has refused, or else the last one before the crash."""
    if _is_stale_data(error):  # a flush has failed, and an error page may read more after it
        steps = [step for step in steps if step.verb in ("UPDATE", "DELETE")] or steps
    candidates = [step for step in steps if step.error] or steps
    return candidates[-1] if candidates else None


def _is_stale_data(error: Raised | None) -> bool:
    """Return whether it is, or names, SQLAlchemy's error for a write that has found no row."""
    if not error:
        return False
    texts = error.name, error.message, *(line.text for line in error.lines)
    return any("StaleDataError" in text for text in texts)


def _is_noticed(error: Raised | None) -> bool:
    """Return whether the ORM or the application has noticed the conflict, and raised this."""
    if _is_stale_data(error):
        return True
    if not (error and error.lines):
        return False
    return bool(re.search("(?:^|: )raise ", error.lines[-1].text))


def _explain_duplicate(race: Race, write: Step) -> Cause:
    table = "".join(write.tables[:1])
    read = find_stale_read(race.run, write, table)
    # Without a guard, both are meant to add a row, and have computed the same key, as by max() + 1.
    is_guarded = bool(_count_guarded(race, write.worker))
    if read and re.search(_AGGREGATE, read.text) and not is_guarded:
        return Cause(Kind.WRITE_SKEW, write, read, table)
    return Cause(Kind.CHECK_THEN_INSERT, write, read, table)


# A worker gives up


def _explain_giving_up(race: Race, name: str) -> Cause | None:
    """Return how this worker stops badly: it leaves something behind, or does not say so."""
    return _find_partial_write(race, name) or _find_skipped_work(race, name)


def _find_partial_write(race: Race, name: str) -> Cause | None:
    answer = race.run.outcome.answers[name]
    if not (answer.is_refusal or answer.endings == _RETURNS_FALSE):
        return None
    if any(run.outcome.answers[name].visible == answer.visible for run in race.serial.values()):
        return None  # a serial order refuses it alike, so it is meant to keep some writes
    leftovers = list_leftovers(name, race.run.outcome, race.serial)
    for write in list_writes(race.run, name):
        if write.tables[0] in leftovers:
            return Cause(Kind.PARTIAL_WRITE, write, None, write.tables[0])
    return None


def _find_skipped_work(race: Race, name: str) -> Cause | None:
    answer, steps = race.run.outcome.answers[name], _drop_calls(race.run.list_steps(name))
    if answer.is_failure or answer.is_refusal:  # it says that it has stopped
        return None
    if list_writes(race.run, name):
        return None
    if not all(list_writes(run, name) for run in race.serial.values()):
        return None  # it can have nothing to do without a race
    return Cause(Kind.SKIPPED_WORK, steps[-1]) if steps else None


# A value is overwritten


def _find_full_row_save(race: Race, name: str) -> Cause | None:
    """Return where this worker writes back the old value of a column that the other changes."""
    run = race.run
    for cell in _list_undone(race, name):
        if write := _find_assignment(run, run.list_steps(name), cell):
            changed = list_cells(race.serial[name].alone)
            their_lines = {(step.path, step.line) for step in run.list_steps(name_other(name))}
            return Cause(
                Kind.FULL_ROW_SAVE,
                write,
                find_loading(run, write, cell.table),
                cell.table,
                columns=tuple(other.column for other in changed if other.row == cell.row),
                undone=cell.column,
                is_shared=(write.path, write.line) in their_lines,
            )
    return None


def _list_undone(race: Race, name: str) -> list[Cell]:
    """Return the cells that only the other worker changes, and that the race leaves unchanged."""
    other_first = race.serial[name_other(name)]
    only_theirs = list_cells(other_first.alone).keys() - list_cells(race.serial[name].alone).keys()
    # If this worker resets the cell in a serial order too, it means to.
    lasting = only_theirs.intersection(list_cells(other_first.outcome))
    undone = lasting - list_cells(race.run.outcome).keys()
    return [cell for cell in list_cells(other_first.alone) if cell in undone]


def _find_lost_update(race: Race) -> Cause | None:
    run = race.run
    for cell in list_cells(race.serial[model.NAMES[0]].alone):
        if not _has_lost_change(race, cell):
            continue
        if not (write := _find_assignment(run, run.steps, cell)):
            continue  # the database computes the value
        if not (read := find_loading(run, write, cell.table)):
            continue
        # Letting the database add would bypass a guard.
        is_counter = _adds_up(race, cell) and not _count_guarded(race, run.schedule.first)
        return Cause(Kind.LOST_UPDATE, write, read, cell.table, (cell.column,), is_counter)
    return None


def _find_lost_count(race: Race) -> Cause | None:
    """Return a lost update in a cache. If rows are wrong too, those say more."""
    run = race.run
    orders = [list_differences(run.outcome, serial.outcome) for serial in race.serial.values()]
    only_keys = (keys for keys in orders if all(change.is_in_cache for change in keys))
    for key in next(only_keys, []):
        if not _has_lost_change(race, Cell(key.table, key.key, model.CACHE_VALUE)):
            continue
        writes = (step for step in reversed(run.steps) if is_own_write(step))
        for write in (step for step in writes if key.table in step.tables):
            if read := find_stale_read(run, write, key.table):
                return Cause(Kind.LOST_UPDATE, write, read, key.table)
    return None


def _has_lost_change(race: Race, cell: Cell) -> bool:
    """Return whether B builds on A's change of this cell, and the race gives it a wrong value."""
    a_first, b_first = (race.serial[name] for name in model.NAMES)
    if not all(cell in list_cells(run.alone) for run in (a_first, b_first)):
        return False
    after_both = [list_cells(run.outcome).get(cell) for run in (a_first, b_first)]
    if after_both[0] == list_cells(a_first.alone)[cell]:  # B leaves it as A has set it
        return False
    return list_cells(race.run.outcome).get(cell) not in after_both


def _adds_up(race: Race, cell: Cell) -> bool:
    """Return whether a serial order changes the number by the sum of what each does alone."""
    a_first, b_first = (race.serial[name] for name in model.NAMES)
    assert a_first.alone
    old = next(
        change.old[cell.column] for change in a_first.alone.changes if change.row == cell.row
    )
    outcomes = a_first.alone, b_first.alone, a_first.outcome
    values = [list_cells(outcome).get(cell, old) for outcome in outcomes]
    try:
        by_a, by_b, by_both = (float(value or "") - float(old or "") for value in values)
    except ValueError:  # NULL, or no number
        return False
    return abs(by_a + by_b - by_both) < 1e-9


def _find_assignment(run: Run, steps: Iterable[Step], cell: Cell) -> Step | None:
    """Return the last update that sets the column to a value from the application."""
    pattern = rf'(?i)(?:SET|,) "?{re.escape(cell.column)}"? ?= ?(?:[%?$:]|NULL|CASE|\(CASE)'
    updates = (step for step in steps if (step.verb, *step.tables[:1]) == ("UPDATE", cell.table))
    setting = [step for step in updates if re.search(pattern, step.text)]
    for step in reversed(setting):
        # Of the saves in a loop, only those count whose object was loaded too early.
        if not step.loaded_before or find_saved_read(run, step, cell.table):
            return step
    return setting[-1] if setting else None


# The paused worker goes on with what it has read


def _find_outdated_check(race: Race) -> Cause | None:
    """Return a write of the paused worker that follows a stale read of the same table."""
    run = race.run
    other_first = race.serial[name_other(run.schedule.first)]
    wrong = {change.table for change in list_differences(run.outcome, other_first.outcome)}
    # The writes to a table that ends wrong come first.
    for write in sorted(_list_suspects(race), key=lambda step: step.tables[0] not in wrong):
        if read := find_stale_read(run, write, write.tables[0]):
            kind = name_check(race, read, write)
            is_caught = kind is Kind.CHECK_THEN_INSERT and write.error == model.DUPLICATE
            is_caught = is_caught and not _follows_guarded_call(race, write)
            return Cause(kind, write, read, write.tables[0], is_caught=is_caught)
    return None


def name_check(race: Race, read: Step, write: Step) -> Kind:
    is_guarded = bool(_count_unstopped(race))
    if write.verb == "INSERT":
        # A count or a maximum is about many rows, so no unique key can stand in for it.
        is_lookup = not re.search(_AGGREGATE, read.text)
        return Kind.CHECK_THEN_INSERT if is_guarded and is_lookup else Kind.WRITE_SKEW
    if _write_different_rows(race, write.tables[0]):
        return Kind.WRITE_SKEW
    return Kind.CHECK_THEN_UPDATE if is_guarded else Kind.STALE_READ


def _write_different_rows(race: Race, table: str) -> bool:
    """Return whether rows of the table are updated or deleted, but none of them by both workers."""
    of_a, of_b = (
        {change.key for change in run.alone.changes if change.old and change.table == table}
        for run in race.serial.values()
        if run.alone
    )
    return bool(of_a or of_b) and of_a.isdisjoint(of_b)


def _find_any_stale_read(race: Race) -> Cause | None:
    """Return a stale read of any table, before a write or before the step after the pause."""
    for step in (*_list_suspects(race), _find_resumed(race.run)):
        if read := find_stale_read(race.run, step):
            return Cause(Kind.STALE_READ, step, read, read.tables[0])
    return None


def _explain_mixed_writes(run: Run) -> Cause:
    before_pause = run.list_steps(run.schedule.first)[: run.schedule.pause]
    return Cause(Kind.MIXED_WRITES, _find_resumed(run), is_split=any(map(_commits, before_pause)))


def _commits(step: Step) -> bool:
    return step.action == model.COMMIT or (_is_write(step) and not step.is_in_transaction)


def _find_resumed(run: Run) -> Step:
    """Return the step with which the paused worker goes on, or else its last one."""
    steps = run.list_steps(run.schedule.first)
    later = _drop_calls(steps[run.schedule.pause or 0 :])
    return later[0] if later else _drop_calls(steps)[-1]


def _drop_calls(steps: list[Step]) -> list[Step]:
    """An outside call can be the damage of a race, but no fix goes there."""
    return [step for step in steps if step.system != model.HTTP]


def _list_suspects(race: Race) -> list[Step]:
    """Return the writes of the paused worker that may be the fault: the guarded ones, or all."""
    left_out, unstopped = _count_left_out(race), _count_unstopped(race)
    writes = [
        write
        for write in list_writes(race.run, race.run.schedule.first)
        # An insert that the other one has seen, and so left out, is not the fault.
        if write.verb != "INSERT" or ("INSERT", write.tables[0]) not in left_out
    ]
    return [write for write in writes if (write.verb, write.tables[0]) in unstopped] or writes


def _count_unstopped(race: Race) -> _Writes:
    """Count the guarded writes of the paused worker, except where the other's guard has held."""
    return _count_guarded(race, race.run.schedule.first) - _count_left_out(race)


def _count_left_out(race: Race) -> _Writes:
    """Count the writes that the other worker makes when it comes first, but not in the race."""
    other = name_other(race.run.schedule.first)
    return _count_writes(race.serial[other], other) - _count_writes(race.run, other)


def _count_guarded(race: Race, name: str) -> _Writes:
    as_first, as_second = race.serial[name], race.serial[name_other(name)]
    return _count_writes(as_first, name) - _count_writes(as_second, name)


def _count_writes(run: Run, name: str) -> _Writes:
    return Counter((write.verb, write.tables[0]) for write in list_writes(run, name))


def list_writes(run: Run, name: str) -> list[Step]:
    return [step for step in run.list_steps(name) if _is_write(step)]


def _is_write(step: Step) -> bool:
    """Return whether it writes to a known table of a database."""
    return step.action == model.WRITE and step.is_in_database and bool(step.tables)
