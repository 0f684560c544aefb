"""Finds the stale read on which a step of a race acts.

A read is *stale* if it has missed a write of the other worker to one of its tables: that write
came later, or was not yet committed. Where a function takes a `table`, only a missed write to that
table counts, and "" stands for any.
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.probe.races import model
from spanproof.probe.races.model import Run, Step

_NO_ROWS: Final = r"(?i)^SELECT (?:count\(|EXISTS|[%?$]\w* AS)"


def list_stale_reads(run: Run, write: Step, table: str) -> list[Step]:
    """Return the stale reads that the same worker has made before the write."""
    earlier = run.steps[: find_number(run, write)]
    return [
        step
        for number, step in enumerate(earlier)
        if step.worker == write.worker and _is_stale(run, number, table)
    ]


def find_stale_read(run: Run, write: Step, table: str = "") -> Step | None:
    """Return the last stale read before the write."""
    reads = list_stale_reads(run, write, table)
    return reads[-1] if reads else None


def find_saved_read(run: Run, write: Step, table: str) -> Step | None:
    """Return the read that has loaded the saved object, if it is known and stale."""
    number = find_number(run, write) - write.loaded_before  # if unknown, the write itself
    return run.steps[number] if _is_stale(run, number, table) else None


def find_loading(run: Run, write: Step, table: str) -> Step | None:
    """Return the stale read that has loaded the row which the write saves."""
    if read := find_saved_read(run, write, table):
        return read
    reads = list_stale_reads(run, write, table)
    candidates = [read for read in reads if _loads_rows(read, table)] or reads
    return candidates[-1] if candidates else None


def misses_own_table(run: Run, read: Step) -> bool:
    """Return whether it is stale in the table that it selects from, and not only in a join."""
    return bool(read.tables) and _is_stale(run, find_number(run, read), read.tables[0])


def may_miss_insert(run: Run, read: Step, table: str) -> bool:
    """Return whether the other worker adds a row to the table that the read could have found.

    It could not if it selects a row that both change by its primary key.
    """
    if not any(one.is_insert_into(table) for one in run.list_steps(model.name_other(read.worker))):
        return False
    old = (change for change in run.outcome.changes if change.table == table and change.old)
    keys = {column for change in old for column, _value in change.key}
    compared = re.findall(r'(\w+)"? (?:=|IN) ', read.text.partition(" WHERE ")[2])
    return not (keys and keys.issubset(compared))


def _loads_rows(read: Step, table: str) -> bool:
    """Return whether it does more than join the table, count its rows or test for one."""
    if read.action == model.LOCK:
        return True
    return read.tables[0] == table and not re.search(_NO_ROWS, read.text)


def find_number(run: Run, wanted: Step) -> int:
    """Return its place in the run, where the steps of a loop can be equal to each other."""
    return next(number for number, step in enumerate(run.steps) if step is wanted)


def _is_stale(run: Run, number: int, table: str) -> bool:
    read = run.steps[number]
    if read.action not in (model.READ, model.LOCK):
        return False
    if read.system == model.HTTP:  # its answer is the recorded one, whatever happens
        return False
    missed = _list_missed_tables(run, number).intersection(read.tables)
    return table in missed if table else bool(missed)


def _list_missed_tables(run: Run, number: int) -> set[str]:
    """Return the tables to which the other worker makes a write that this step cannot see."""
    other, missed = model.name_other(run.steps[number].worker), set[str]()
    for step in run.steps[:number]:
        if step.worker != other:
            continue
        if step.action == model.COMMIT:
            missed.clear()
        elif step.action == model.WRITE and step.is_in_transaction:
            missed.update(step.tables[:1])
    for step in run.steps[number:]:
        if step.worker == other and step.action == model.WRITE:
            missed.update(step.tables if step.system == model.CACHE else step.tables[:1])
    return missed
