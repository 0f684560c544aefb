"""Tries every schedule with one pause, until one ends twice as no serial order does.

Sound, as far as the masks of `masking` go: each schedule really ran. Complete for one pause,
since a pause before a step that commutes with all of the other worker's equals a pause after it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from .comparing import Oracle, is_equal
from .model import (
    CACHE,
    NAMES,
    NEUTRAL,
    READ,
    WRITE,
    NotReplayedError,
    Race,
    Run,
    Schedule,
    name_other,
)
from .processes import read_seconds, wait_for_input

SCHEDULES_MAX, SECONDS_MAX = 200, 300
_TICK_SECONDS: Final = 1  # of the slowest clock that a row usually records

Play = Callable[[Schedule, int, list[Run]], Run]  # as `Stage.play`


def find_race(play: Play, *, is_symmetric: bool) -> Race | None:
    """If a function races against itself, the second worker need not be paused."""
    search = Search(play)
    _check_serial(search.serial)
    schedules = list_schedules(search.serial, NAMES[:1] if is_symmetric else NAMES)
    if race := next(search.find_races(schedules, SCHEDULES_MAX, SECONDS_MAX), None):
        return race
    _check_writers(search.serial)
    return None


class Search:
    """It begins by running both serial orders. `serial` grows by their repetitions."""

    def __init__(self, play: Play) -> None:
        self._play, self._start, self.n_tried = play, read_seconds(), 0
        serial = [play(Schedule(name), 0, []) for name in NAMES]
        if len({run.outcome.answers[run.schedule.first].has_request for run in serial}) > 1:
            serial = [play(Schedule(name), 0, serial) for name in NAMES]  # see `_Scheduler.run`
        self.serial, self._first_end, self._oracle = serial, read_seconds(), Oracle(serial)

    def find_races(self, schedules: list[Schedule], n_max: int, seconds: int) -> Iterator[Race]:
        """Yield one for each wrong outcome. Raise NotReplayedError if there may be others."""
        unrepeated, covered, proven = False, set[Schedule](), list[Run]()
        for schedule in schedules:
            if schedule in covered:
                continue
            if self.n_tried == n_max or read_seconds() - self._start > seconds:
                tried = f"only {self.n_tried} of {len(schedules)} schedules were tried"
                tried += ", without a race" * (not proven)
                raise NotReplayedError(
                    f"{tried}; the limits are {n_max} schedules and {seconds} s",
                    "use less data, or race the functions that the requests call",
                )
            run = self._play(schedule, 0, self.serial)
            self.n_tried += 1
            covered.update(_list_equivalents(run))
            if self._oracle.allows(run) or self._is_among(run, proven):
                continue
            if len(self.serial) == len(NAMES) and self._repeat_serial().allows(run):
                continue
            again = self._play(schedule, 0, self.serial)
            # With serial runs before and after, a clock that has ticked meanwhile shows in those.
            wait_for_input([], self._first_end + _TICK_SECONDS - read_seconds())
            if (oracle := self._repeat_serial()).allows(run):
                continue
            if oracle.allows(again):
                unrepeated = True
            else:
                proven.append(run)
                yield Race(oracle.mask_run(run), oracle.serial, {})
        if unrepeated:
            raise NotReplayedError(
                "a schedule ended as no serial order does, but not when it was repeated",
                "make the functions repeatable; threads or random choices may decide what they do",
            )

    def _is_among(self, run: Run, others: list[Run]) -> bool:
        mask = self._oracle.mask
        return any(is_equal(mask(run.outcome), mask(other.outcome)) for other in others)

    def _repeat_serial(self) -> Oracle:
        serial = self.serial
        serial.extend([self._play(Schedule(name), len(serial) // 2, serial) for name in NAMES])
        self._oracle = Oracle(serial)
        if differing := self._oracle.find_disagreement():
            raise NotReplayedError(
                f"{differing} differ between two runs of the same serial order",
                "make the functions repeatable, for example with a mock for their random choices",
            )
        return self._oracle


def list_schedules(serial: list[Run], names: tuple[str, ...]) -> list[Schedule]:
    """Pauses before a write come first, since the most is stale there."""
    ranked = []
    changed = {change.table for run in serial for change in run.outcome.changes}  # by triggers too
    for name in names:
        steps = next(run for run in serial if run.schedule.first == name).list_steps(name)
        others = [step for run in serial for step in run.list_steps(name_other(name))]
        written = changed.union(*(step.tables for step in others if step.action == WRITE))
        has_met = False
        for number, step in enumerate(steps):
            is_apart = step.action == READ and step.tables and written.isdisjoint(step.tables)
            commutes = step.action == NEUTRAL or is_apart
            if has_met and not commutes:
                rank = step.system == CACHE, step.action != WRITE
                ranked.append((rank, Schedule(name, number)))
            # Any read can fix the snapshot of its transaction.
            has_met |= not commutes or (step.action == READ and step.is_in_transaction)
    # With a pause before its first step, a function has only read the test's objects.
    outdated = [name_other(run.schedule.first) for run in serial if run.has_outdated]
    at_start = [Schedule(name, 0) for name in names if name in outdated]
    return at_start + [schedule for _, schedule in sorted(ranked)]


def _list_equivalents(run: Run) -> Iterator[Schedule]:
    """If the second has only read when it waits for a lock, it would do so at a later pause too.

    That holds until the first commits or releases something.
    """
    first, pause = run.schedule.first, run.schedule.pause or 0
    others = (own for own in run.list_steps(name_other(first)) if own.action not in (READ, NEUTRAL))
    if not (held_up := next(others, None)) or not held_up.was_blocked:
        return
    for number, step in enumerate(run.list_steps(first)[pause:], pause):
        is_hidden = step.is_in_transaction and step.system == held_up.system and not step.error
        if not is_hidden or step.verb in ("COMMIT", "END", "ROLLBACK") or "unlock" in step.text:
            return
        yield Schedule(first, number + 1)


def _check_writers(serial: list[Run]) -> None:
    """An invalid form answers 200 or 302. This comes last, since a race would be real anyway."""
    for name, answer in serial[0].outcome.answers.items():
        has_written = any(step.action == WRITE for run in serial for step in run.list_steps(name))
        if answer.method in ("POST", "PUT", "PATCH", "DELETE") and not has_written:
            raise NotReplayedError(
                f"the {answer.method} of function {name} {answer.describe()}, but writes nothing",
                "check its data; if it is meant only to read, return just its `status_code`",
            )


def _check_serial(serial: list[Run]) -> None:
    """A test whose requests never reach their code must not pass."""
    hint = "call it once in the test, and check its URL, its login and its data"
    do_both_fail = all(run.outcome.answers[run.schedule.first].is_failure for run in serial)
    for name, first in zip(NAMES, serial):
        answers = [run.outcome.answers[name] for run in serial]
        answer = first.outcome.answers[name]
        steps = [step for step in first.list_steps(name) if step.system != CACHE]
        has_written = first.alone and first.alone.changes
        in_vain = (own.is_failure or (own.is_refusal and not has_written) for own in answers)
        if do_both_fail or all(in_vain):
            reason = f"function {name} {answer.describe()} even without a race"
            raise NotReplayedError(reason, hint * (not answer.details), answer.details)
        if not steps:
            reason = f"function {name} {answer.describe()} without a query through an ORM"
            raise NotReplayedError(reason, hint)
    if not any(
        outcome and outcome.changes for run in serial for outcome in (run.alone, run.outcome)
    ):
        if any(step.action == WRITE and step.system != CACHE for step in serial[0].steps):
            hint = "let each function commit, and write values that the rows do not have yet"
        ends = (f"{name} {own.describe()}" for name, own in serial[0].outcome.answers.items())
        raise NotReplayedError(f"neither function changes a row ({', '.join(ends)})", hint)
