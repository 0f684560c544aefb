"""The kind of a race, and the read and the write that make it.

Source of "lost update" and "write skew": Berenson et al., "A Critique of ANSI SQL Isolation
Levels", 1995.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from enum import Enum
from typing import Final, NamedTuple

from spanproof.probe.races import model
from spanproof.probe.races.comparing import list_differences, list_traces
from spanproof.probe.races.model import Outcome, Race, Run, Step, Value, name_other

_AGGREGATE: Final = r"(?i)\b(?:count|sum|max|min)\(|\bDESC\b.*\bLIMIT\b"
_NO_ROWS: Final = r"(?i)^SELECT (?:count\(|EXISTS|[%?$]\w* AS)"

Cell = tuple[str, tuple[tuple[str, Value], ...], str]  # a table, the key of a row, and a column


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


def add_loading(race: Race) -> Race:
    """A pause before the first step means that an object of the test is the stale read."""
    run = race.run
    if run.schedule.pause != 0:
        return race
    cells = list_cells(race.serial[name_other(run.schedule.first)].alone)
    tables = tuple(dict.fromkeys(table for table, _, _ in cells))
    system, orm = next(step[1:3] for step in run.steps if step.system != model.CACHE)
    what = system, orm, model.READ, "has the test's object of", tables, ""
    loading = Step(run.schedule.first, *what, "", 0, "", is_in_transaction=False)
    return race._replace(run=run._replace(steps=(loading, *run.steps)))


def find_cause(race: Race) -> Cause:
    cause = _classify(race)
    write, steps = cause.write, race.run.list_steps(cause.write.worker)
    n_alike = sum((step.callers, step.text) == (write.callers, write.text) for step in steps)
    cause = cause._replace(is_in_loop=n_alike > 1)
    if cause.kind is not Kind.CHECK_THEN_INSERT:
        return cause._replace(first_read=cause.read)
    reads = _list_stale_reads(race.run, cause.write, cause.table)  # it may check more than once
    checks = (read for read in reads if read.tables[0] == cause.table)
    return cause._replace(first_read=next(checks, cause.read))


def _classify(race: Race) -> Cause:
    run, paused = race.run, race.run.schedule.first
    if cause := _explain_error(race) or _explain_giving_up(race):
        return cause
    for name in (paused, name_other(paused)):
        if cause := _find_overwrite(race, name):
            return cause
    # A guard shows where the second of a serial order writes less, or something else.
    first, second = (race.serial[name] for name in (paused, name_other(paused)))
    skipped = _count_writes(first, paused) - _count_writes(second, paused)
    if cause := _find_lost_update(race):
        return cause._replace(is_counter=cause.is_counter and not skipped)
    steps = run.list_steps(paused)
    writes = [step for step in steps if _is_write(step)]
    theirs = _count_writes(run, name_other(paused))
    # An insert that the other one has seen, and so left out, is not the fault.
    seen = _count_writes(second, name_other(paused)) - theirs
    writes = [
        step for step in writes if step.verb != "INSERT" or ("INSERT", step.tables[0]) not in seen
    ]
    skipped -= seen
    writes = [step for step in writes if (step.verb, step.tables[0]) in skipped] or writes
    differing = {change.table for change in list_differences(run.outcome, second.outcome)}
    for write in sorted(writes, key=lambda step: step.tables[0] not in differing):
        if read := _find_stale_read(run, write, write.tables[0]):
            kind = _name_check(race, read, write, is_guard=bool(skipped))
            is_caught = kind is Kind.CHECK_THEN_INSERT and write.error == model.DUPLICATE
            return Cause(kind, write, read, write.tables[0], is_caught=is_caught)
    resumed = steps[min(run.schedule.pause or 0, len(steps) - 1)]
    for step in (*writes, resumed):
        if read := _find_stale_read(run, step):
            return Cause(Kind.STALE_READ, step, read, read.tables[0])
    is_split = any(
        step.action == model.COMMIT or (_is_write(step) and not step.is_in_transaction)
        for step in steps[: run.schedule.pause]
    )
    return Cause(Kind.MIXED_WRITES, resumed, is_split=is_split)


def list_cells(outcome: Outcome | None) -> dict[Cell, Value]:
    """Return the new values in updated rows."""
    changes = [change for change in outcome.changes if change.old] if outcome else []
    return {(one.table, one.key, name): value for one in changes for name, value in one.new.items()}


def _explain_error(race: Race) -> Cause | None:
    run = race.run
    if victim := next((step for step in run.steps if step.error == model.DEADLOCK), None):
        return Cause(Kind.DEADLOCK, victim)
    for name, answer in sorted(run.outcome.answers.items()):
        usual = {serial.outcome.answers[name].text for serial in race.serial.values()}
        if not answer.is_failure or answer.text in usual:
            continue
        steps = run.list_steps(name)
        if "StaleDataError" in answer.details:  # an error page may read more after the flush
            steps = [own for own in steps if own.verb in ("UPDATE", "DELETE")] or steps
        step = next((own for own in reversed(steps) if own.error), steps[-1] if steps else None)
        if step and step.error == model.DUPLICATE:
            table = "".join(step.tables[:1])
            read = _find_stale_read(run, step, table)
            is_guard = _count_writes(race.serial[name], name) - _count_writes(
                race.serial[name_other(name)], name
            )
            is_computed = read and not is_guard and re.search(_AGGREGATE, read.text)
            kind = Kind.WRITE_SKEW if is_computed else Kind.CHECK_THEN_INSERT
            return Cause(kind, step, read, table)
        # The application has noticed the conflict itself, if its last line is a `raise`.
        is_noticed = "StaleDataError" in answer.details or re.search(
            r": raise .*\n.*$", answer.details
        )
        if step and (step.error in (model.BUSY, model.NOT_SERIALIZABLE) or is_noticed):
            return Cause(Kind.UNHANDLED_CONFLICT, step, _find_stale_read(run, step))
    return None


def _explain_giving_up(race: Race) -> Cause | None:
    """One of them stops, and either leaves something behind or does not say that it has stopped."""
    for name in model.NAMES:
        steps = race.run.list_steps(name)
        writes = [step for step in steps if _is_write(step)]
        traces = list_traces(name, race.run.outcome, race.serial) or []
        answer = race.run.outcome.answers[name]
        left = [step for step in writes if step.tables[0] in traces]
        is_usual = any(run.outcome.answers[name][:2] == answer[:2] for run in race.serial.values())
        if left and not is_usual and (answer.is_refusal or answer.text == "returns False"):
            return Cause(Kind.PARTIAL_WRITE, left[0], None, left[0].tables[0])
        always_writes = all(_count_writes(run, name) for run in race.serial.values())
        if steps and always_writes and not (writes or answer.is_failure or answer.is_refusal):
            return Cause(Kind.SKIPPED_WORK, steps[-1])
    return None


def _find_overwrite(race: Race, name: str) -> Cause | None:
    """It writes back the old value of a column that only the other one changes."""
    own, raced = list_cells(race.serial[name].alone), list_cells(race.run.outcome)
    kept = list_cells(race.serial[name_other(name)].outcome)
    for cell in list_cells(race.serial[name_other(name)].alone):
        is_undone = cell not in own and cell not in raced and cell in kept
        if is_undone and (write := _find_assignment(race.run, race.run.list_steps(name), cell)):
            columns = tuple(column for *row, column in own if tuple(row) == cell[:2])
            read = _find_loading(race.run, write, cell[0])
            cause = Cause(Kind.FULL_ROW_SAVE, write, read, cell[0], columns, undone=cell[2])
            theirs = {(step.path, step.line) for step in race.run.list_steps(name_other(name))}
            return cause._replace(is_shared=(write.path, write.line) in theirs)
    return None


def _find_lost_update(race: Race) -> Cause | None:
    raced = list_cells(race.run.outcome)
    alone = [list_cells(run.alone) for run in race.serial.values()]
    serial = [list_cells(run.outcome) for run in race.serial.values()]
    for cell in alone[0]:
        builds_on_first = cell in alone[1] and serial[0].get(cell) != alone[0][cell]
        if builds_on_first and all(own.get(cell) != raced.get(cell) for own in serial):
            write = _find_assignment(race.run, race.run.steps, cell)
            if write and (read := _find_loading(race.run, write, cell[0])):
                return Cause(Kind.LOST_UPDATE, write, read, cell[0], cell[2:], _adds_up(race, cell))
    return None


def _adds_up(race: Race, cell: Cell) -> bool:
    """Whether a serial order changes the number by the sum of what each does alone."""
    first, second = race.serial.values()
    assert first.alone
    old = next(one.old[cell[2]] for one in first.alone.changes if one[:2] == cell[:2])
    values = [list_cells(own).get(cell, old) for own in (first.alone, second.alone, first.outcome)]
    try:
        one, other, both = (float(value or "") - float(old or "") for value in values)
    except ValueError:
        return False
    return abs(one + other - both) < 1e-9


def _name_check(race: Race, read: Step, write: Step, *, is_guard: bool) -> Kind:
    if write.verb == "INSERT":
        is_lookup = is_guard and not re.search(_AGGREGATE, read.text)
        return Kind.CHECK_THEN_INSERT if is_lookup else Kind.WRITE_SKEW
    one, other = (
        {own.key for own in run.alone.changes if own.old and own.table == write.tables[0]}
        for run in race.serial.values()
        if run.alone
    )
    if (one or other) and one.isdisjoint(other):
        return Kind.WRITE_SKEW
    return Kind.CHECK_THEN_UPDATE if is_guard else Kind.STALE_READ


def _find_assignment(run: Run, steps: Iterable[Step], cell: Cell) -> Step | None:
    """Return the last update that sets the column to a value from the application.

    Of the saves in a loop, only those count whose object was loaded too early.
    """
    pattern = rf'(?i)(?:SET|,) "?{re.escape(cell[2])}"? ?= ?(?:[%?$:]|NULL|CASE|\(CASE)'
    updates = (step for step in steps if step.verb == "UPDATE" and step.tables[:1] == cell[:1])
    setting = [step for step in updates if re.search(pattern, step.text)][::-1]
    stale = (s for s in setting if not s.loaded_before or _find_saved_read(run, s, cell[0]))
    return next(stale, setting[0] if setting else None)


def _find_saved_read(run: Run, write: Step, table: str) -> Step | None:
    """Return the read that has loaded the saved object, if it is known and stale."""
    end = next(number for number, step in enumerate(run.steps) if step is write)
    number = end - write.loaded_before
    return run.steps[number] if _is_stale(run, number, table) else None


def _find_loading(run: Run, write: Step, table: str) -> Step | None:
    """Return the stale read that has loaded a row. A later one may only join or count its table."""
    if read := _find_saved_read(run, write, table):
        return read
    steps = tuple(
        step
        for step in run.steps
        if step.action != model.READ
        or (step.tables[:1] == (table,) and not re.search(_NO_ROWS, step.text))
    )
    loading = _find_stale_read(run._replace(steps=steps), write, table)
    return loading or _find_stale_read(run, write, table)


def _find_stale_read(run: Run, write: Step, table: str = "") -> Step | None:
    """Return the last one before the write."""
    return next(_list_stale_reads(run, write, table, order=-1), None)


def _list_stale_reads(run: Run, write: Step, table: str, order: int = 1) -> Iterator[Step]:
    """Yield those of its worker before the write; with an `order` of −1, the last first."""
    end = next(number for number, step in enumerate(run.steps) if step is write)
    for number in range(end)[::order]:
        if run.steps[number].worker == write.worker and _is_stale(run, number, table):
            yield run.steps[number]


def _is_stale(run: Run, number: int, table: str) -> bool:
    """Whether it is a read that has missed a write of the other worker, to that table or any."""
    read, missed = run.steps[number], set[str]()
    if read.action not in (model.READ, model.LOCK):
        return False
    for own_number, step in enumerate(run.steps):
        if step.worker == read.worker:
            continue
        if own_number < number and step.action == model.COMMIT:
            missed.clear()
        elif step.action == model.WRITE and (own_number > number or step.is_in_transaction):
            missed.update(step.tables[:1])
    return bool(missed.intersection(read.tables, [table] if table else read.tables))


def _is_write(step: Step) -> bool:
    return step.action == model.WRITE and step.system != model.CACHE and bool(step.tables)


def _count_writes(run: Run, name: str) -> Counter[tuple[str, str]]:
    return Counter((step.verb, step.tables[0]) for step in run.list_steps(name) if _is_write(step))
