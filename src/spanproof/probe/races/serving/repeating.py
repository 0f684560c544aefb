"""What one worker alone finds out: a route's limit, and the requests that fail after a race.

A worker that was kept tries first. It seldom finds anything, and only then a new one must confirm
that, since the cause could be in its memory.
"""

from __future__ import annotations

import re
from functools import partial
from typing import Final

from ..cache_keys import is_own_write
from ..comparing import list_differences
from ..masking import blur_times
from ..model import (
    COMMIT,
    NAMES,
    WRITE,
    Answer,
    Change,
    NotReplayedError,
    Race,
    Run,
    Schedule,
    Step,
    Value,
)
from ..searching import Play
from ..staging import Stage
from .messages import Failure, Job, Request
from .sending import Origin, send

REPEATS_MAX: Final = 50  # of a request, in search of its limit
_REPEATED_STEPS_MAX: Final = 400
_COUNTING: Final = re.compile(r"(?i)\b(?:COUNT|SUM)\(")
_PAGES_MAX: Final = 3
_TOO_MANY_REQUESTS: Final = 429


def count_places(stage: Stage, request: Request, twice: Run, rival: Request | None = None) -> int:
    """A race against a limit shows only at the last place. Return how many there are, or 0.

    A `rival` takes the first place, which may be larger. What is left then fits either, not both.
    """
    if not may_have_limit(twice):
        return 0
    steps = twice.list_steps("A")
    n_steps = sum(step.is_in_database for step in steps) or len(steps)
    n_max = max(3, min(REPEATS_MAX, _REPEATED_STEPS_MAX // n_steps))
    function = partial(repeat, request, n_max, rival)
    try:
        stage.restore(0)
        if answer := stage.go_on_quickly(function):
            if answer.n_sent == n_max:
                return 0
            stage.restore(0)
        answer = stage.go_on(function)
    except NotReplayedError:
        return 0
    if not answer.is_refusal:
        return 0
    return answer.n_sent + 1 if rival else answer.n_sent


def may_have_limit(twice: Run) -> bool:
    """Return whether a check can come to fail, since it reads what each request adds to."""
    assert twice.alone
    firsts = {change.row: change for change in twice.alone.changes}
    grown = {one.table for one in twice.outcome.changes if _has_grown(firsts.get(one.row), one)}
    return any(not grown.isdisjoint(step.tables) for step in _list_checks(twice))


def list_checked_tables(run: Run) -> tuple[str, ...]:
    """Return those that A, which begins this serial run, reads in a check and adds a row to."""
    assert run.alone
    added = {change.table for change in run.alone.changes if not change.old}
    return tuple(sorted(added & {table for step in _list_checks(run) for table in step.tables}))


def _list_checks(run: Run) -> list[Step]:
    """Return the reads of A on which its writes may depend."""
    own = run.list_steps("A")
    keys = {key for step in own if is_own_write(step) for key in step.tables}
    steps = [step for step in own if step.is_in_database or keys.intersection(step.tables)]
    last = max((n for n, step in enumerate(steps) if step.action in (WRITE, COMMIT)), default=0)
    # What follows the last write only fills the answer, unless it counts and may undo that write.
    checks = [*steps[:last], *(step for step in steps[last:] if _COUNTING.search(step.text))]
    return [step for step in checks if step.action != WRITE]


def _has_grown(first: Change | None, second: Change) -> bool:
    """Return whether the second request has changed more of this row than a time from the clock."""
    if first is None or first.new.keys() != second.new.keys():
        return True
    values = ((first.new[column], value) for column, value in second.new.items())
    return any(old != new and not _are_near(old, new) for old, new in values)


def _are_near(first: Value, second: Value) -> bool:
    """A date that each request extends is far from the one before."""
    blur = partial(blur_times, [])
    return first is not None and second is not None and blur(first) == blur(second)


def repeat(request: Request, n_max: int, before: Request | None = None) -> Answer:
    """Return how often it got its first answer, and whether it was then refused.

    A limit on the rate of requests is none on the data.
    """
    if before:
        send(before)
    first = send(request)
    for n_sent in range(1, n_max):
        answer = send(request)
        if answer.visible != first.visible:
            is_refusal = not answer.is_failure and answer.status != _TOO_MANY_REQUESTS
            return Answer((), is_refusal=is_refusal, n_sent=n_sent)
    return Answer((), n_sent=n_max)


def find_lasting_failure(stage: Stage, play: Play, job: Job, race: Race) -> Failure | None:
    """Try the pages that read the damaged tables, and then both requests once more.

    The data must be as the race has left them.
    """
    orders = [list_differences(race.run.outcome, run.outcome) for run in race.serial.values()]
    if not all(orders):
        return None
    tables = {change.table for changes in orders for change in changes}
    pages = [page for page, read in Origin.recording.pages.values() if not read.isdisjoint(tables)]
    requests = [*dict.fromkeys((*pages[-_PAGES_MAX:], job.first, job.second))]
    sending = partial(_send_until_failure, requests)

    def try_after(schedule: Schedule, requests: list[Request]) -> Answer:
        play(schedule, 0, [*race.serial.values()])
        return stage.go_on(partial(_send_until_failure, requests))

    try:
        if not (answer := stage.go_on_quickly(sending)):
            answer = stage.go_on(sending)
        elif answer.is_failure:
            answer = try_after(race.run.schedule, requests)
        if not answer.is_failure:
            return None
        requests = requests[: answer.n_sent]
        if any(try_after(Schedule(name), requests).is_failure for name in NAMES):
            return None
    except NotReplayedError:  # a page may call another service; the race stands without it
        stage.copies.read_changes()
        return None
    return Failure(requests[-1], answer.error)


def _send_until_failure(requests: list[Request]) -> Answer:
    """Return the first failure, with the number of requests that were sent."""
    for n_sent, request in enumerate(requests, 1):
        if (answer := send(request)).is_failure:
            return answer._replace(n_sent=n_sent)
    return Answer(())
