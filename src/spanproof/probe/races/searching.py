"""Tries every schedule with one pause, until one ends twice as no serial order does.

Sound, as far as the masks of `masking` go: each schedule really ran. Complete for one pause,
since a pause before a step that commutes with all of the other worker's equals a pause after it.

A `Schedule` names the worker that begins, and the number of steps after which it pauses. The action
of a step is READ, LOCK, WRITE, COMMIT, or NEUTRAL for a BEGIN or a savepoint.

A search has three ends: a `Race`, no race, or `NotReplayedError` if there is no verdict. That error
has one of the kinds in `reasons`. `find_race` is the whole search of a test. `dev` drives a
`Search` itself, since it wants every race of a pair.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final, NamedTuple

from . import reasons
from .cache_keys import is_own_write, list_read_keys
from .comparing import Oracle, is_same_race
from .equivalence import list_equivalents
from .model import (
    CACHE,
    NAMES,
    NEUTRAL,
    READ,
    WRITE,
    Answer,
    Change,
    NotReplayedError,
    Outcome,
    Race,
    Run,
    Schedule,
    Step,
    name_other,
)
from .processes import read_seconds, wait_for_input

SCHEDULES_MAX, SECONDS_MAX = 200, 300
_TICK_SECONDS: Final = 1  # of the slowest clock that a row usually records
_BLIND_WRITES: Final = ("SET", "SETEX", "MSET", "DEL", "UNLINK", "DELETE", "CLEAR", "TOUCH")
_WRITING_METHODS: Final = ("POST", "PUT", "PATCH", "DELETE")

Play = Callable[[Schedule, int, list[Run]], Run]
"""Runs a schedule, as `Stage.play` does. It also gets a repetition's number and the serial runs."""


class Clock(NamedTuple):
    read_seconds: Callable[[], float] = read_seconds
    sleep: Callable[[float], object] = lambda seconds: wait_for_input([], seconds)


_REAL_CLOCK: Final = Clock()


def find_race(
    play: Play,
    *,
    is_symmetric: bool,
    clock: Clock = _REAL_CLOCK,
    complete: Callable[[Race, Oracle], Race] = lambda race, _oracle: race,
) -> Race | None:
    """Return the first race between the two functions, or None if they have none.

    `complete` adds what further runs show of it.
    """
    search = Search(play, clock)
    # A test whose requests never reach their code must not pass.
    if error := _find_useless_function(search.serial) or _find_lack_of_changes(search.serial):
        raise error
    # If a function races against itself, pausing the second worker would show nothing new.
    schedules = list_schedules(search.serial, NAMES[:1] if is_symmetric else NAMES)
    if race := next(search.find_races(schedules, SCHEDULES_MAX, SECONDS_MAX), None):
        return complete(race, search.oracle)
    # This comes last, since a race would be real anyway.
    if error := _find_idle_writer(search.serial):
        raise error
    return None


class Search:
    """Runs both serial orders when it is made, and then the schedules that it is given.

    `serial` has the run in which A begins, that in which B begins, and then their repetitions.

    is_symmetric   the functions are equal, so a run in which A begins stands for B's too
    repeats_first  the first repetition runs before all else, to warm workers that are kept
    """

    def __init__(
        self,
        play: Play,
        clock: Clock = _REAL_CLOCK,
        *,
        is_symmetric: bool = False,
        repeats_first: bool = False,
    ) -> None:
        self._play, self._clock, self._is_symmetric = play, clock, is_symmetric
        self.n_tried = self.n_covered = 0  # schedules; a run may cover several
        self._seconds, self._is_repeated_later = 0.0, False
        self._repeated = self._run_serial(1, []) if repeats_first else []
        self.serial = self._run_serial(0, self._repeated)
        # These runs had to assume that both functions send a request, or that neither does (see
        # `Scheduler._announce_changes`). If that was wrong, they are done again.
        if len({_get_first_answer(run).has_request for run in self.serial}) > 1:
            self.serial = self._run_serial(0, self.serial)
        self._next_tick = clock.read_seconds() + _TICK_SECONDS
        self.oracle = Oracle(self.serial)

    def find_races(self, schedules: list[Schedule], n_max: int, seconds: int) -> Iterator[Race]:
        """Yield a race for each wrong outcome. Raise NotReplayedError if there may be others.

        It tries at most `n_max` schedules, and begins none after so many `seconds` of the workers'
        own time. Each repetition of the serial orders gives a new oracle that masks more, so a run
        is judged again after it. When a race is yielded, the data are as its schedule leaves them.
        """
        covered: set[Schedule] = set()  # they would end as one that has been tried
        proven: list[tuple[Run, Run]] = []  # the two runs of each race
        has_unrepeated = False
        for schedule in schedules:
            if schedule in covered:
                continue
            if (is_late := self._seconds > seconds) or self.n_tried == n_max:
                figures = self.n_covered, len(schedules), seconds if is_late else n_max
                raise reasons.describe_limit(*figures, is_time=is_late, has_race=bool(proven))
            run = self._run(schedule, 0, self.serial)
            covered.update((schedule, *list_equivalents(run)))
            self.n_tried, self.n_covered = self.n_tried + 1, len(covered.intersection(schedules))
            if not self._is_suspect(run, proven):
                continue
            self._repeat_serial_later()
            # A clock that has ticked since the first serial runs explains it.
            if self.oracle.allows(run):
                continue
            again = self._run(schedule, 0, self.serial)
            # A race is reported only after it has been reproduced. But this is no pass either.
            if self.oracle.allows(again):
                has_unrepeated = True
                continue
            proven.append((run, again))
            yield Race(self.oracle.mask_run(run), self.oracle.serial, attributes={})
        if has_unrepeated:
            raise reasons.describe_unrepeated()

    def _is_suspect(self, run: Run, proven: list[tuple[Run, Run]]) -> bool:
        """Return whether this run seems to show a race that has not been proven yet.

        The first time that one does, the serial orders are repeated before it is judged.
        """
        if self.oracle.allows(run):
            return False
        # Many schedules end alike, and one proof of each wrong outcome is enough.
        if any(self._ends_alike(run, runs) for runs in proven):
            return False
        # Until the serial orders have run twice, a generated key or a random value looks wrong.
        if len(self.serial) == len(NAMES):
            self._repeat_serial()
        return not self.oracle.allows(run)

    def _ends_alike(self, run: Run, proof: tuple[Run, Run]) -> bool:
        """Of two equal functions, it is all the same which one gets the wrong answer."""
        outcome, *known = (self.oracle.mask(one.outcome) for one in (run, *proof))
        if is_same_race(outcome, known):
            return True
        return self._is_symmetric and is_same_race(_swap_answers(outcome), known)

    def _run(self, schedule: Schedule, repetition: int, serial: list[Run]) -> Run:
        run = self._play(schedule, repetition, serial)
        self._seconds += run.seconds
        return run

    def _run_serial(self, repetition: int, serial: list[Run]) -> list[Run]:
        first = self._run(Schedule(NAMES[0]), repetition, serial)
        if self._is_symmetric:
            return [first, _swap_names(first)]
        return [first, self._run(Schedule(NAMES[1]), repetition, serial)]

    def _repeat_serial_later(self) -> None:
        """Repeat them at a later second than their first runs, so that the masks hide the clock.

        Once is enough for all races of a pair. But under `dev`, a sleep only moves the workers'
        clock. A real one, as in a column's default, may then tick before the next race.
        """
        if self._is_repeated_later:
            return
        self._clock.sleep(self._next_tick - self._clock.read_seconds())
        self._is_repeated_later = self._clock.read_seconds() >= self._next_tick
        if not self._is_symmetric:
            self._repeat_serial()
            return
        # B has other random numbers than A, which may explain the run. So it now really begins.
        run = self._run(Schedule(NAMES[1]), 0, self.serial)
        self.serial += _swap_names(run), run
        self._learn_masks()

    def _repeat_serial(self) -> None:
        """Run both orders again, with other keys and random numbers, to learn what varies."""
        self.serial += self._repeated or self._run_serial(
            len(self.serial) // len(NAMES), self.serial
        )
        self._repeated = []
        self._learn_masks()

    def _learn_masks(self) -> None:
        self.oracle = Oracle(self.serial)
        # If a serial order has no one outcome, nothing can be compared with it.
        if disagreement := self.oracle.find_disagreement():
            raise reasons.describe_disagreement(disagreement)


def _swap_names(run: Run) -> Run:
    """Return the serial run of two equal functions in which the other one begins."""
    assert run.alone
    return run._replace(
        schedule=Schedule(name_other(run.schedule.first)),
        steps=tuple(step._replace(worker=name_other(step.worker)) for step in run.steps),
        outcome=_swap_answers(run.outcome),
        alone=_swap_answers(run.alone),
    )


def _swap_answers(outcome: Outcome) -> Outcome:
    answers = {name_other(name): answer for name, answer in outcome.answers.items()}
    return outcome._replace(answers=answers)


def list_schedules(serial: list[Run], names: tuple[str, ...]) -> list[Schedule]:
    """Return the schedules that pause one of these workers, those most likely to race first."""
    # A function that uses the test's objects has read their rows before its first step. That is
    # a stale read only if the other function changes one of those rows.
    has_stale_objects = {name_other(run.schedule.first) for run in serial if run.has_outdated}
    at_start = [Schedule(name, 0) for name in names if name in has_stale_objects]
    later = {
        Schedule(name, pause): step for name in names for pause, step in _list_pauses(serial, name)
    }

    def rank(schedule: Schedule) -> tuple[bool, bool]:
        """Put the database before a cache, and in each the writes first: most is stale there."""
        return later[schedule].system == CACHE, later[schedule].action != WRITE

    return at_start + sorted(later, key=rank)


def _list_pauses(serial: list[Run], name: str) -> Iterator[tuple[int, Step]]:
    """Yield each step of this worker before which a pause can matter, with its number.

    Two things must hold. The step does not commute with the other worker's, or a pause after it
    would do as well. And an earlier step depends on the other worker too, or the run would just be
    the serial order in which the other comes first.
    """
    written = _list_written_tables(serial, name_other(name))
    steps = serial[NAMES.index(name)].list_steps(name)
    has_earlier_dependency = False
    for number, step in enumerate(steps):
        is_dependent = not _commutes(step, written)
        # After a step that takes a lock in memory, a pause would keep the other worker out.
        if (is_dependent or step.takes_lock) and has_earlier_dependency:
            yield number, step
        # Any read can fix the snapshot of its transaction, and so what later reads see.
        may_fix_snapshot = step.action == READ and step.is_in_transaction
        if is_dependent or may_fix_snapshot:
            has_earlier_dependency = True


def _list_written_tables(serial: list[Run], name: str) -> set[str]:
    """Return the tables that this worker may write."""
    steps = [step for run in serial for step in run.list_steps(name)]
    named = {table for step in steps if step.action == WRITE for table in step.tables}
    # A trigger changes tables that no statement names, and we do not know whose trigger it was.
    return named | {change.table for run in serial for change in run.outcome.changes}


def _commutes(step: Step, written: set[str]) -> bool:
    """Return whether it is all the same if this step comes before or after the other worker's."""
    if step.action == NEUTRAL:  # such as BEGIN, or a savepoint
        return True
    if step.action != READ:
        return False
    if not step.tables:  # it may read any, as through a view
        return False
    return written.isdisjoint(step.tables)


def _find_useless_function(serial: list[Run]) -> NotReplayedError | None:
    """Return why one of the functions does not reach the code that it is meant to test."""
    # One function may crash when it comes first, if it needs the other's row. Both may not.
    do_both_fail_first = all(_get_first_answer(run).is_failure for run in serial)
    for name, run_as_first in zip(NAMES, serial):
        answer = _get_first_answer(run_as_first)
        if do_both_fail_first or _never_succeeds(name, serial):
            return reasons.describe_failure(name, answer)
        if not (_list_statements(run_as_first.list_steps(name)) or _changes_key(run_as_first)):
            return reasons.describe_no_query(name, answer)
    return None


def _never_succeeds(name: str, serial: list[Run]) -> bool:
    """Return whether this function crashes or is refused in both serial orders."""
    answers = [run.outcome.answers[name] for run in serial]
    # A refusal that changes a row can race, as when a wrong password counts towards a lockout.
    own = serial[NAMES.index(name)]
    has_changed_row = not all(change.is_in_cache for change in _list_changes_alone(own))
    if has_changed_row or _changes_key(own):
        return all(answer.is_failure for answer in answers)
    return all(answer.is_failure or answer.is_refusal for answer in answers)


def _find_lack_of_changes(serial: list[Run]) -> NotReplayedError | None:
    """Return why there is nothing to race for, if no row changes in either serial order."""
    # The second function may undo what the first did.
    changes = [one for run in serial for one in (*run.outcome.changes, *_list_changes_alone(run))]
    if not all(change.is_in_cache for change in changes):
        return None
    if any(map(_has_state_in_cache, serial)):
        return None
    run = serial[0]
    has_write = any(step.action == WRITE for step in _list_statements(run.steps))
    return reasons.describe_no_change(run.outcome.answers, has_write=has_write)


def _changes_key(run: Run) -> bool:
    """Return whether the first function of a serial run builds on a key of its own in a cache.

    One that only sets or deletes a key may not have got as far as its real work.
    """
    steps = run.list_steps(run.schedule.first)
    read, writes = list_read_keys(steps), filter(is_own_write, steps)
    does_build = any(read & {*one.tables} or one.verb not in _BLIND_WRITES for one in writes)
    return does_build and any(change.is_in_cache for change in _list_changes_alone(run))


def _has_state_in_cache(run: Run) -> bool:
    """Return whether the first function of a serial run does more than to fill a cache."""
    if not _changes_key(run):
        return False
    second = name_other(run.schedule.first)
    if _get_first_answer(run).visible != run.outcome.answers[second].visible:  # the key stops it
        return True
    return any(map(is_own_write, run.list_steps(second)))


def _find_idle_writer(serial: list[Run]) -> NotReplayedError | None:
    """Return why a request that should write does not. An invalid form answers 200 or 302."""
    for name, answer in serial[0].outcome.answers.items():
        has_write = any(step.action == WRITE for run in serial for step in run.list_steps(name))
        if answer.method in _WRITING_METHODS and not has_write:
            return reasons.describe_no_write(name, answer)
    return None


def _get_first_answer(run: Run) -> Answer:
    return run.outcome.answers[run.schedule.first]


def _list_changes_alone(run: Run) -> tuple[Change, ...]:
    """Return what the first function of a serial run had changed when the second began."""
    return run.alone.changes if run.alone else ()


def _list_statements(steps: Iterable[Step]) -> list[Step]:
    """Return the steps that go to a database."""
    return [step for step in steps if step.is_in_database]
