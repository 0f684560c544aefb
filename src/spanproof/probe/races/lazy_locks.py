"""Finds out whether a proven race needs two processes, since in one a new lock would prevent it.

A lock that exists at the fork counts as one lock in both workers. But of one that is made at its
first use, as by `defaultdict(threading.Lock)`, each worker makes its own. Where it is kept does not
matter here, since further runs answer two questions:

1. Do the functions meet at a lock? One worker runs the first up to its pause, and then the second
   in another thread. That must ask for the very object that the first one holds.
2. Does this lock prevent the race? The search is repeated while it counts as one lock. A lock that
   begins after the read, or ends before the commit, lets some schedule do the same damage.

Most races hold no new lock at their pause, and cost only the beginning of one run.
"""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from functools import partial
from typing import Any, Final

from .comparing import ANSWERS, EFFECTS, list_differences
from .gate import Gate
from .hooks.locks import LockName, Meeting, Moment, share_lock
from .model import NAMES, READ, NotReplayedError, Outcome, Race, Run, Step, name_other
from .searching import SCHEDULES_MAX, Clock, Search, list_schedules
from .staging import Stage
from .worker import Hook, call_function

_SECONDS_MAX: Final = 60  # of the workers' own time, for the second search
_PATIENCE_SECONDS: Final = 3  # for a cold start, beyond twice the time of the race's run


def note_lazy_lock(stage: Stage, race: Race, *, is_symmetric: bool) -> Race:
    """Return it with `is_locked_in_memory`, which stays false in doubt. The data are changed."""
    try:
        names = _find_common_lock(stage, race.run)
        is_locked = bool(names) and _is_prevented(stage, race, names, is_symmetric=is_symmetric)
    except NotReplayedError:
        stage.copies.read_changes()  # by which they learn what to restore
        return race
    return race._replace(is_locked_in_memory=is_locked)


def _find_common_lock(stage: Stage, run: Run) -> dict[str, LockName]:
    """Return what each function calls the lock at which they meet. It is empty without one."""
    first, pause = run.schedule
    if not pause:  # it has not begun, and holds nothing
        return {}
    second = name_other(first)
    own, others = run.list_steps(first), run.list_steps(second)
    if pause >= len(own):
        return {}
    waits = (_find_moment(others, n) for n, step in enumerate(others) if step.has_waited)
    meeting = Meeting(
        partial(call_function, stage.functions[second]),
        _find_moment(own, pause),
        next(waits, None),
        _PATIENCE_SECONDS + 2 * run.seconds,
    )
    names = _add_hook(stage, meeting.install).inspect(first)
    return dict(zip((first, second), names or ()))


def _find_moment(steps: list[Step], number: int) -> Moment:
    """A step's number would not do, since a new worker may send more than one that was kept."""
    place = steps[number].place
    return Moment(place, sum(step.place == place for step in steps[:number]))


def _is_prevented(
    stage: Stage, race: Race, names: dict[str, LockName], *, is_symmetric: bool
) -> bool:
    stage = _add_hook(stage, partial(share_lock, names))
    clock = Clock(sleep=stage.timeline.skip) if stage.timeline.shift_ns else Clock()
    try:
        search = Search(stage.play, clock, is_symmetric=is_symmetric)
        schedules = [race.run.schedule]
        for schedule in list_schedules(search.serial, NAMES[:1] if is_symmetric else NAMES):
            steps = search.serial[NAMES.index(schedule.first)].list_steps(schedule.first)
            step = steps[schedule.pause or 0]
            if step.action != READ or step.takes_lock or _is_before_read(race.run):
                schedules.append(schedule)
        damage = _list_damage(race)
        others = search.find_races(schedules, SCHEDULES_MAX, _SECONDS_MAX)
        return all(damage.isdisjoint(_list_damage(other)) for other in others)
    finally:
        stage.stop_spares()


def _is_before_read(run: Run) -> bool:
    """Such pauses show few races, and are tried again only for one of those."""
    return run.list_steps(run.schedule.first)[run.schedule.pause or 0].action == READ


def _list_damage(race: Race) -> set[str]:
    """Return the tables and other parts in which it differs from the nearer serial order."""
    parts = (_compare(race.run.outcome, run.outcome) for run in race.serial.values())
    return min(parts, key=len)


def _compare(outcome: Outcome, serial: Outcome) -> set[str]:
    parts = {change.table for change in list_differences(outcome, serial)}
    if outcome.effects != serial.effects:
        parts.add(EFFECTS)
    if any(outcome.answers[name].visible != serial.answers[name].visible for name in NAMES):
        parts.add(ANSWERS)
    return parts


def _add_hook(stage: Stage, hook: Callable[[list[Any], Any, Gate], None]) -> Stage:
    """Return a stage with new workers for each run, since a kept one has made its locks."""
    hooks: dict[str, Hook] = {**stage.setting.hooks, "_thread": partial(hook, stage.setting.locks)}
    setting = stage.setting._replace(hooks=hooks, is_kept=False)
    return stage._replace(setting=setting, spares=[], timeline=copy(stage.timeline))
