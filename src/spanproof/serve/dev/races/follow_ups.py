"""Decides which further task the result of one calls for. `planning` explains the terms."""

from __future__ import annotations

from collections.abc import Iterator

from spanproof.probe.races.model import NAMES, Change
from spanproof.probe.races.reasons import TOO_SLOW
from spanproof.probe.races.serving.messages import Result
from spanproof.serve.dev.races.suspects import has_other_work
from spanproof.serve.dev.races.tasks import Candidate, Purpose, Task


def needs_double(candidate: Candidate, changes: tuple[Change, ...], double: Result) -> bool:
    """Return whether it is a job that may write, although the last DOUBLE of its kind did not.

    All jobs of a task are of one kind, since nobody has seen what they write.
    """
    if not (candidate.visit.request.is_delivery and candidate.is_parked):
        return False
    if candidate.is_doubled or double.does_apply:
        return False
    return bool(changes) or not candidate.is_examined  # its ALONE may have shown no write either


def may_work_alone(result: Result) -> bool:
    """Return whether a DOUBLE has shown no rows, for a reason that an ALONE may not meet."""
    if not result.error or result.changes or not result.does_apply:
        return False
    return result.error.kind == TOO_SLOW or NAMES[1] in result.error.workers


def list_follow_ups(task: Task, result: Result) -> Iterator[Task]:
    """Yield the race that a result calls for: that for the last place, or that after a TRIAL."""
    if task.purpose is Purpose.TRIAL and has_other_work(task.second.visit, result.changes):
        yield Task(Purpose.PAIR, task.host, task.first, task.second)
    if task.purpose is not Purpose.DOUBLE and not task.seeks_limit:
        return
    # Of two rivals, the one that fits more often is the smaller. Only it leaves room for each.
    n_places, repeated, other = result.n_places, task.first, task.second
    if result.n_places_second > n_places:
        n_places, repeated, other = result.n_places_second, task.second, task.first
    if n_places > 1:  # with a single place, this task has raced for the last one
        yield Task(Purpose.LIMIT, task.host, repeated, other, n_places - 1, sender=task.sender)
