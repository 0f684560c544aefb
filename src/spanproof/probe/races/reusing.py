"""Lets the same two workers do all runs of a pair, as long as that makes no difference.

A new worker costs several times as much as its request: for the fork, for the pages that it
touches, for its connections, and for all that the application does only once. A real server keeps
its processes too. But here the data are restored between two runs, and a worker's memory is not. An
application that remembers a row, or counts requests, would then act as it never does on these data.

So a serial order runs on new workers first. Whenever it runs again, it must do the same as then.
Otherwise the pair begins again, with new workers for each run.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from .model import NAMES, NEUTRAL, READ, WRITE, Run, Schedule, Step, name_other
from .staging import Stage


class MemoryMattersError(Exception):
    """The runs so far say nothing, since the workers remember earlier ones."""


class ReusingPlay:
    """It is called as `Stage.play` is. Two equal requests have only one serial order."""

    def __init__(self, stage: Stage, *, is_symmetric: bool) -> None:
        self._stage, self._is_symmetric = stage.keep_workers(), is_symmetric
        self._firsts: dict[str, Run] = {}  # by serial order
        self._needs_check = False

    def __call__(self, schedule: Schedule, repetition: int, serial: list[Run]) -> Run:
        if self._firsts and self._stage.setting.is_kept and not self._stage.spares:
            raise MemoryMattersError  # a worker has kept a lock, a file or a thread, and had to end
        run = self._stage.play(schedule, repetition, serial)
        if not (self._firsts or self._stage.spares):  # they cannot be kept, but nothing is lost
            self._stage = self._stage.keep_workers(is_kept=False)
        if self._stage.setting.is_kept:
            self._check(run, serial)
        return run

    def check_last_runs(self) -> bool:
        """A limit in memory may be reached only after many runs, and shows in a new answer.

        Return whether that has taken a run.
        """
        if needs_check := self._needs_check:
            self(Schedule(NAMES[1]), 0, [])
        return needs_check

    def _check(self, run: Run, serial: list[Run]) -> None:
        if run.schedule.pause is None:
            first = self._firsts.setdefault("" if self._is_symmetric else run.schedule.first, run)
            is_as_expected, self._needs_check = does_repeat(first, run), False
        else:
            is_as_expected = pauses_as_planned(run, serial[NAMES.index(run.schedule.first)])
            self._needs_check |= may_have_met_limit(run, serial)
        if not is_as_expected:
            raise MemoryMattersError


def does_repeat(first: Run, later: Run) -> bool:
    """Return whether a later run of a serial order does what its first run did."""
    if first.outcome.effects != later.outcome.effects:
        return False
    if _count_changes(first) != _count_changes(later):
        return False
    writes = [step for step in (*first.steps, *later.steps) if step.action == WRITE]
    written = {change.table for change in first.outcome.changes}
    written.update(table for step in writes for table in step.tables)  # with the keys of a cache
    return _list_turns(first, written) == _list_turns(later, written)


def pauses_as_planned(run: Run, serial: Run) -> bool:
    """Return whether its pause, which is a number, came before the step that it was meant for."""
    name, n_steps = run.schedule.first, (run.schedule.pause or 0) + 1
    return _identify(run.list_steps(name)[:n_steps]) == _identify(serial.list_steps(name)[:n_steps])


def may_have_met_limit(run: Run, serial: list[Run]) -> bool:
    """Return whether its answers could be those of workers that have served too many requests."""
    answers = {answer.visible for answer in run.outcome.answers.values()}
    if answers - {answer.visible for one in serial for answer in one.outcome.answers.values()}:
        return True
    # Both may be turned away as otherwise only the second is.
    return answers.isdisjoint(one.outcome.answers[one.schedule.first].visible for one in serial)


def _list_turns(run: Run, written: set[str]) -> list[object]:
    """Return the answer and the telling steps of the worker that begins, and then of the other."""
    turns: list[object] = []
    for name in (run.schedule.first, name_other(run.schedule.first)):
        steps = [step for step in run.list_steps(name) if _is_telling(step, written)]
        turns += run.outcome.answers[name].visible, _identify(steps)
    return turns


def _is_telling(step: Step, written: set[str]) -> bool:
    """An application may well remember what neither request changes, such as its content types."""
    if step.action == NEUTRAL:
        return False
    return step.action != READ or not step.tables or not written.isdisjoint(step.tables)


def _identify(steps: Iterable[Step]) -> list[object]:
    """Not by their texts, which have the names of savepoints and cursors."""
    return [(step.action, step.verb, step.path, step.line) for step in steps]


def _count_changes(run: Run) -> Counter[object]:
    rows = (change for change in run.outcome.changes if not change.is_in_cache)
    return Counter((one.table, bool(one.old), bool(one.new)) for one in rows)
