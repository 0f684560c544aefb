"""Finds a lock that the code already takes, and why it has not prevented the race.

Sources: PostgreSQL, "Explicit Locking": a lock lasts until its transaction ends, except for an
advisory lock of the session. SQLite, "Transaction", on BEGIN IMMEDIATE.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from spanproof.diagnosis.races.stale_reads import find_number
from spanproof.probe.races import model
from spanproof.probe.races.model import Race, Run, Step

_NOT_EXCLUSIVE: Final = r"(?i)\bFOR (?:KEY )?SHARE\b|_lock_shared\b|_advisory_unlock"
_OF_SESSION: Final = r"(?i)\bpg_(?:try_)?advisory_lock\b"


class TakenLock(NamedTuple):
    """A lock of the worker that writes.

    is_late      it comes after the stale read
    is_released  it ends between the stale read and the write
    is_shared    the other worker takes it too
    """

    step: Step
    is_late: bool
    is_released: bool
    is_shared: bool


def list_taken_locks(run: Run, read: Step, write: Step) -> list[TakenLock]:
    """Return the locks that are held at the read or at the write, in the order of the run."""
    at_read, at_write = find_number(run, read), find_number(run, write)
    found = []
    for number, step in enumerate(run.steps[:at_write]):
        if step.worker != write.worker or not is_exclusive_lock(step):
            continue
        end = _find_end(run, number)
        is_late, is_released = number > at_read, end < at_write
        if is_released and not number <= at_read <= end:
            continue
        theirs = [n for n, other in enumerate(run.steps) if _is_counterpart(other, step)]
        if not any(_do_overlap(run, number, n) for n in theirs):
            found.append(TakenLock(step, is_late, is_released, is_shared=bool(theirs)))
    return found


def has_same_code(race: Race) -> bool:
    """Return whether the two workers run the same lines when each comes first."""
    of_a, of_b = (
        {(step.callers, step.place) for step in run.list_steps(name)}
        for name, run in race.serial.items()
    )
    return of_a == of_b


def is_exclusive_lock(step: Step) -> bool:
    return step.action == model.LOCK and not (step.error or re.search(_NOT_EXCLUSIVE, step.text))


def _is_counterpart(other: Step, lock: Step) -> bool:
    """Return whether the other worker locks the same table, or calls the same function."""
    if other.worker == lock.worker or not is_exclusive_lock(other):
        return False
    return other.tables[:1] == lock.tables[:1] if lock.tables else other.text == lock.text


def _do_overlap(run: Run, *numbers: int) -> bool:
    """Return whether both locks were held at once. Then they are on different rows or keys."""
    first, second = sorted(numbers)
    return second < _find_end(run, first) and not run.steps[second].has_waited


def _find_end(run: Run, number: int) -> int:
    """Return the number of the step that releases the lock, or else the length of the run."""
    lock = run.steps[number]
    is_of_session = bool(re.search(_OF_SESSION, lock.text))
    if not (is_of_session or lock.is_in_transaction or lock.verb == "BEGIN"):
        return number
    for later, step in enumerate(run.steps[number:], number):
        is_end = step.action == model.COMMIT or step.text.upper() == "ROLLBACK"
        if step.worker == lock.worker and (
            "_advisory_unlock" in step.text if is_of_session else is_end
        ):
            return later
    return len(run.steps)
