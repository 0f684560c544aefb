"""Tries unique indexes on the copy, so that only those are advised which end a proven race.

The code cannot be edited, so the loser may crash at the new index. That counts as a cure if it has
done nothing yet that its check should have stopped, since the advice also says to catch the error.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from contextlib import suppress
from copy import copy
from itertools import takewhile

from .comparing import Oracle, is_equal
from .indexes import Cure, Trial
from .model import (
    DUPLICATE,
    NAMES,
    WRITE,
    NotReplayedError,
    Race,
    Run,
    Schedule,
    Step,
    name_other,
)
from .staging import Stage


def note_cure(stage: Stage, oracle: Oracle, race: Race, trial: Trial | None) -> Race:
    """Return it with the first candidate that cures it, if any does. The data are changed."""
    if not trial:
        return race
    # A crash may end a worker, and those that are kept must stay as they are.
    stage = stage.keep_workers(is_kept=False)._replace(spares=[], timeline=copy(stage.timeline))
    cures = (one for one in trial.candidates if _try(stage, oracle, race, trial, one))
    return race._replace(setup=race.setup._replace(cure=next(cures, ())))


def _try(stage: Stage, oracle: Oracle, race: Race, trial: Trial, cure: Cure) -> bool:
    stage.restore(0)
    if not stage.copies.add_indexes(trial.table, cure):
        return False  # rows break it, or the database is too old for it
    is_cured = False
    try:
        with suppress(NotReplayedError):
            is_cured = _replay(stage, oracle, race, trial)
    finally:
        stage.stop_spares()
    stage.copies.read_changes()  # by which they learn what to restore
    stage.copies.drop_indexes()
    return is_cured


def _replay(stage: Stage, oracle: Oracle, race: Race, trial: Trial) -> bool:
    known = [*race.serial.values()]
    serial = {}
    for name in NAMES:
        serial[name] = stage.play(Schedule(name), 0, known)
        if not is_equal(oracle.mask(serial[name].outcome), oracle.serial[name].outcome):
            return False  # it forbids what the requests do one after the other
    runs = (stage.play(one, 0, known) for one in list_schedules(race.run, serial, trial))
    return all(oracle.allows(run) or is_stopped_in_time(run, serial, trial.table) for run in runs)


def list_schedules(proof: Run, serial: dict[str, Run], trial: Trial) -> list[Schedule]:
    """Return that of the proof, and a pause before the insert that follows each of the checks.

    The pause is counted anew, since a new worker may send more than one that was kept.
    """
    first, pause = proof.schedule
    before = proof.list_steps(first)[: (pause or 0) + 1]
    steps = serial[first].list_steps(first)
    alike = [n for n, step in enumerate(steps) if _identify(step) == _identify(before[-1])]
    n_earlier = _count(before)[_identify(before[-1])] - 1
    schedules = [Schedule(first, alike[n_earlier] if n_earlier < len(alike) else pause)]
    steps = serial[trial.worker].list_steps(trial.worker)
    for check in trial.checks:
        start = next((n for n, step in enumerate(steps) if step.text == check), len(steps))
        inserts = [n for n in range(start, len(steps)) if steps[n].is_insert_into(trial.table)]
        schedules += [Schedule(trial.worker, n) for n in inserts[:1]]
    return [*dict.fromkeys(schedules)]


def is_stopped_in_time(run: Run, serial: dict[str, Run], table: str) -> bool:
    """Return whether one worker fails at a duplicate before it does what its check should stop."""
    refused = [step for step in run.steps if step.error == DUPLICATE and step.is_insert_into(table)]
    if not refused:
        return False
    loser, winner = refused[-1].worker, name_other(refused[-1].worker)
    answers = run.outcome.answers
    if not answers[loser].is_failure:
        return False  # it has caught the error, and still ends wrong
    usual = [one.outcome.answers[winner].visible for one in serial.values()]
    if answers[winner].visible not in usual:
        return False
    if run.count_new_rows(table) > max(one.count_new_rows(table) for one in serial.values()):
        return False
    if Counter(run.outcome.effects) - Counter(serial[winner].outcome.effects):
        return False  # it has sent its mail by then
    earlier = takewhile(lambda step: step is not refused[-1], run.list_steps(loser))
    writes = (step for step in earlier if step.action == WRITE and not step.is_insert_into(table))
    return not _count(writes) - _count(serial[winner].list_steps(loser))


def _count(steps: Iterable[Step]) -> Counter[object]:
    return Counter(map(_identify, steps))


def _identify(step: Step) -> object:
    return step.place, step.verb, step.tables
