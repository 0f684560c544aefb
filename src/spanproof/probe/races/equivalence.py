"""Tells from one run which later pauses would end just as it has, so that they need no run.

During the pause, the second worker takes some steps. If the first worker's next step commutes with
all of those, a pause after it changes nothing. This is a partial-order reduction (Flanagan and
Godefroid, "Dynamic partial-order reduction for model checking software", POPL 2005).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Final

from .model import CACHE, NEUTRAL, READ, Run, Schedule, Step, name_other

_ENDING_VERBS: Final = ("COMMIT", "END", "ROLLBACK")  # of a transaction


def list_equivalents(run: Run) -> list[Schedule]:
    """Return the schedules with a later pause that would end as this run has."""
    first, pause = run.schedule.first, run.schedule.pause or 0
    own, theirs = run.list_steps(first), run.list_steps(name_other(first))
    passed = [*takewhile(lambda step: step.worker != first, run.steps[pause:])]  # in the pause
    if passed and passed[-1].was_blocked:
        pauses = _list_while_blocked(own, pause, passed)
    elif len(passed) == len(theirs) and not any(step.has_waited for step in passed):
        pauses = _list_while_unrelated(own, pause, passed)
    else:  # the second worker has waited for something that no step shows
        return []
    return [Schedule(first, later) for later in pauses]


def _list_while_blocked(own: list[Step], pause: int, passed: list[Step]) -> Iterator[int]:
    """Yield the pauses during which the second worker would wait for the same lock.

        A:  0 lock row    (pause)    1 update    2 update    3 commit
        B:                read, and wait for the lock

    B sees nothing of steps 1 and 2 before the commit. With a pause before step 2 or 3, it would
    read and wait just so. A pause after the commit is another matter.
    """
    *earlier, blocked = passed
    if any(step.system != CACHE and step.action not in (READ, NEUTRAL) for step in earlier):
        return  # it has changed or locked rows during the pause
    for number, step in enumerate(own[pause:], pause):
        if not (_commutes(step, earlier) if step.system == CACHE else _is_hidden(step, blocked)):
            return
        yield number + 1  # just after this step


def _is_hidden(step: Step, blocked: Step) -> bool:
    """Return whether a worker that waits for a lock cannot notice this statement."""
    if step.system != blocked.system:  # another database is outside the transaction
        return False
    if not step.is_in_transaction:  # it takes effect at once
        return False
    if step.error:  # it can abort the transaction
        return False
    if step.verb in _ENDING_VERBS:
        return False
    return "unlock" not in step.text  # as in `pg_advisory_unlock`


def _list_while_unrelated(own: list[Step], pause: int, passed: list[Step]) -> Iterator[int]:
    """Yield the pauses within a stretch of steps that have nothing to do with the second worker.

        A:  0 read a    (pause)    1 write log    2 write log    3 write log    4 write a
        B:              read and write a, to its end

    The last write of the stretch keeps its pause. By then, A may have taken a lock in memory or
    fixed the snapshot of a transaction, and no step shows that.
    """
    last_write = pause
    for number, step in enumerate(own[pause:], pause):
        # Which of several open transactions a commit ends is not known.
        ended = own[:number] if step.verb in _ENDING_VERBS else []
        together = step, *(one for one in ended if one.is_in_transaction)
        if step.error or not all(_commutes(one, passed) for one in together):
            break
        if step.system != CACHE and step.action not in (READ, NEUTRAL):
            last_write = number
    yield from range(pause + 1, last_write)


def _commutes(step: Step, others: Sequence[Step]) -> bool:
    """Return whether it is all the same if this step comes before or after all of the others."""
    return not any(_conflict(step, other) for other in others)


def _conflict(first: Step, second: Step) -> bool:
    """Return whether one of them may write what the other reads or writes."""
    if first.system != second.system:
        return False
    if first.action == second.action == READ:
        return False
    if first.access is None or second.access is None:  # it may touch anything
        return True
    if not first.access.written.isdisjoint(second.access.read | second.access.written):
        return True
    return not second.access.written.isdisjoint(first.access.read)
