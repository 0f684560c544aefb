"""Chooses, among the stale reads of a long request, the one on which its check rests.

`kinds.py` takes the last stale read before a write. In a request with dozens of reads, that is
often the wrong one. These facts tell them apart:

- A worker that has waited for a lock goes on with what it read before. The one that held the lock
  has missed nothing.
- A check stops the request that comes second. So that request still makes the check's read.
- A read that only joins a changed table, as a prefetch does, says less than one of its rows.
- A read of a table in which nothing of note changes says less than any other.
- Of several inserts into one table, the other worker may have seen one, and missed the next.
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.diagnosis.races import kinds
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.diagnosis.races.stale_reads import (
    find_number,
    find_stale_read,
    list_stale_reads,
    may_miss_insert,
    misses_own_table,
)
from spanproof.diagnosis.races.taken_locks import (
    TakenLock,
    has_same_code,
    is_exclusive_lock,
    list_taken_locks,
)
from spanproof.probe.races.comparing import list_differences
from spanproof.probe.races.model import CACHE, WRITE, Race, Step, name_other

_OF_CHECKS: Final = (
    Kind.CHECK_THEN_UPDATE,
    Kind.CHECK_THEN_INSERT,
    Kind.WRITE_SKEW,
    Kind.STALE_READ,
)


def blame(race: Race) -> Cause:
    """Return the cause of the race, with the lock that its code takes in vain."""
    cause = kinds.find_cause(race)
    cause = _blame_missed_insert(race, cause) or cause
    if cause.kind is Kind.MIXED_WRITES:
        return cause._replace(lock=_find_common_lock(race, cause.write))
    if not cause.read or cause.read.system == CACHE or cause.kind is Kind.UNHANDLED_CONFLICT:
        return cause
    if cause.kind in _OF_CHECKS and not cause.write.error and cause.read.verb != kinds.LOADED:
        cause = _blame_waiter(race, cause) or _blame_check(race, cause) or cause
    return cause._replace(lock=_choose_lock(race, cause))


def _blame_missed_insert(race: Race, cause: Cause) -> Cause | None:
    """Return the insert that has doubled a row, if a later step on that table is blamed for it."""
    if cause.kind not in (Kind.CHECK_THEN_UPDATE, Kind.STALE_READ, Kind.WRITE_SKEW):
        return None
    run, table = race.run, cause.table
    if any(run.count_new_rows(table) <= one.count_new_rows(table) for one in race.serial.values()):
        return None
    later = run.list_steps(run.schedule.first)[run.schedule.pause :]
    write = next((step for step in later if step.is_insert_into(table)), None)
    if not write or not (read := find_stale_read(run, write, table)):
        return None
    if kinds.name_check(race, read, write) is not Kind.CHECK_THEN_INSERT:
        return None
    return kinds.add_details(run, Cause(Kind.CHECK_THEN_INSERT, write, read, table))


def _blame_waiter(race: Race, cause: Cause) -> Cause | None:
    """Return the cause in the other worker, if that has read before it waited for a lock."""
    other = name_other(cause.write.worker)
    # If this worker has read under a lock, the other may have waited for it only with its write.
    has_lock = bool(cause.read and is_exclusive_lock(cause.read))
    waits = (step for step in race.run.list_steps(other) if step.has_waited)
    locks = (s for s in waits if is_exclusive_lock(s) or (has_lock and s.action == WRITE))
    if not (lock := next(locks, None)) or not (reads := _list_checks(race, lock)):
        return None
    read = _choose_read(race, reads, cause.table)
    return _complete(race, read, read if lock.action == WRITE else lock, cause.write)


def _blame_check(race: Race, cause: Cause) -> Cause | None:
    """Return another cause in the same worker, if its read cannot be that of the check."""
    reads = _list_checks(race, cause.write)
    # A login sets only a time of use in its user's row, and the diagnosis leaves that change out.
    changed = {one.table for run in race.serial.values() for one in run.outcome.changes}
    reads = [read for read in reads if read.tables[0] in changed] or reads
    if not reads or any(read is cause.read for read in reads):
        return None
    read = _choose_read(race, reads, cause.table)
    if read.tables[0] == cause.table and cause.kind is not Kind.STALE_READ:
        return kinds.add_details(race.run, cause._replace(read=read))
    return _complete(race, read, read, cause.write)


def _list_checks(race: Race, end: Step) -> list[Step]:
    """Return the stale reads before this step that can decide what its worker does."""
    as_second = race.serial[name_other(end.worker)].list_steps(end.worker)
    made = {(step.callers, step.text) for step in as_second}
    return [
        read
        for read in list_stale_reads(race.run, end, "")
        if read.system != CACHE and (read.callers, read.text) in made
        if misses_own_table(race.run, read)
    ]


def _choose_read(race: Race, reads: list[Step], table: str) -> Step:
    """Prefer a read of rows that end wrong, then one of `table`, and then the last call."""
    serial = race.serial[name_other(reads[0].worker)]
    differences = list_differences(race.run.outcome, serial.outcome)
    wrong = {change.table for change in differences if change.old}
    # The further queries of one call only fetch what belongs to the rows of its first.
    firsts = {read.callers or read.place: read for read in reversed(reads)}.values()
    return max(
        firsts,
        key=lambda read: (
            read.tables[0] in wrong,
            read.tables[0] == table,
            find_number(race.run, read),
        ),
    )


def _complete(race: Race, read: Step, start: Step, blamed: Step) -> Cause | None:
    """Return the cause with this read, and with a write that follows `start`.

    That is one to the table of the read, or else one like that which was `blamed` so far.
    """
    table, at_start = read.tables[0], find_number(race.run, start)
    writes = [
        write
        for write in kinds.list_writes(race.run, read.worker)
        if find_number(race.run, write) > at_start
    ]
    if write := next((write for write in writes if write.tables[0] == table), None):
        kind = kinds.name_check(race, read, write)
    else:
        alike = [write for write in writes if write.tables[:1] == blamed.tables[:1]]
        kind, write = Kind.STALE_READ, next(iter(alike or writes), None)
    return write and kinds.add_details(race.run, Cause(kind, write, read, table))


def _find_common_lock(race: Race, resumed: Step) -> TakenLock | None:
    """Return a lock that both take, although their writes interleave."""
    writes = kinds.list_writes(race.run, resumed.worker)
    locks = list_taken_locks(race.run, resumed, writes[-1]) if writes else []
    return next((lock._replace(is_late=False) for lock in locks if lock.is_shared), None)


def _choose_lock(race: Race, cause: Cause) -> TakenLock | None:
    """Return the first lock that could end the race, if it were used in the right way."""
    assert cause.read
    fitting = (
        lock
        for lock in list_taken_locks(race.run, cause.read, cause.write)
        if lock.is_shared or cause.table in lock.step.tables[:1] or cause.lacks_own_row
        if not _is_useless(race, cause, lock)
    )
    # One that is still held needs the smaller change.
    lock = min(fitting, key=lambda lock: lock.is_released, default=None)
    return lock._replace(is_shared=True) if lock and has_same_code(race) else lock


def _is_useless(race: Race, cause: Cause, lock: TakenLock) -> bool:
    """Return whether no other place in the code would let this lock end the race."""
    assert cause.read
    is_on_table = cause.table in lock.step.tables[:1]
    is_of_check = is_on_table and _read_condition(lock.step) == _read_condition(cause.read)
    if is_of_check and may_miss_insert(race.run, cause.read, cause.table):
        return True  # FOR UPDATE locks no row that does not exist yet
    # If both hold it from the read to the write by the same lines, each has a lock of its own.
    return has_same_code(race) and not (lock.is_late or lock.is_released)


def _read_condition(step: Step) -> str:
    return re.split(" (?:ORDER BY|LIMIT|FOR) ", step.text.partition(" WHERE ")[2])[0]
