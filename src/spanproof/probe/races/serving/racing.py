"""Does the jobs of `dev` in a fork of a parked fork: it races each pair on copies of the data."""

from __future__ import annotations

import gc
import os
from contextlib import ExitStack, suppress
from functools import partial
from typing import Final, NamedTuple

from ..cache_keys import is_own_write, list_read_keys
from ..copies.postgres_clients import ServerError
from ..copies.snapshots import Snapshots, ask_nobody
from ..heap import Heap, Remember
from ..hooks import clients, django, queues
from ..model import (
    CACHE,
    NAMES,
    POSTGRESQL,
    READ,
    WRITE,
    NotReplayedError,
    OwnRoleNeededError,
    Race,
    Run,
    Schedule,
    Step,
    Store,
)
from ..reasons import NOT_AS_SENT, NOT_REPEATED, OUT_OF_TIME, TOO_MANY_SCHEDULES
from ..replaying import Isolation, explain_failure, open_stage
from ..reusing import MemoryMattersError, ReusingPlay
from ..searching import Clock, Play, Search, list_schedules
from ..shared_answers import rests_on_shared_answer
from ..staging import Stage
from ..timeline import Timeline
from .messages import DevChannel, Job, Result
from .priority import Courtesy
from .repeating import count_places, list_checked_tables, repeat
from .sending import Origin, send
from .telling import Teller

SCHEDULES_MAX, SECONDS_MAX = 60, 120  # of one pair; the seconds are the workers' own
_BETWEEN_RUNS: Final = (TOO_MANY_SCHEDULES, OUT_OF_TIME, NOT_REPEATED)  # they cut no run short
_GARBAGE_MAX: Final = 20_000  # new objects between two collections


class Site(NamedTuple):
    """What a parked fork has. `stores` are those that its request has used.

    `remember` is for what all forks of one server have in common. Those of tests have none.
    """

    isolation: Isolation
    snapshots: Snapshots
    stores: list[Store]
    dev: DevChannel
    remember: Remember | None


def do_jobs(site: Site, job: Job) -> None:
    """This one, and those that follow it for as long as they can use the same copies."""
    django.warm_up(has_many_workers=Origin.recording.is_test)
    heap, stage = Heap.of_server(site.remember) if site.remember else Heap(), None
    gc.freeze()
    gc.set_threshold(_GARBAGE_MAX)
    gc.enable()
    with ExitStack() as cleanup:
        while job:
            result = Result()
            try:
                if not stage and (snapshots := _choose_data(site, job)):
                    opening = open_stage(
                        heap,
                        site.isolation,
                        site.dev.descriptor,
                        ask_nobody,
                        snapshots,
                        site.remember,
                    )
                    stage = _adapt_stage(cleanup.enter_context(opening))
                if stage:
                    stage.copies.is_settled = False
                    result = stage.attempt(partial(_do_job, site, stage, job))
                    stage.copies.is_settled = not result.error
                    stage.stop_spares()
                else:
                    result = Result(does_apply=False)
            except EOFError:
                raise
            except Exception as error:  # noqa: BLE001 - `dev` shows it
                result = result._replace(error=explain_failure(error))
                if job.data and isinstance(error, ServerError):  # a new constraint forbids old rows
                    result = result._replace(does_apply=False)
            site.dev.send(result)
            if result.error or job.is_separate:  # the copies may be in any state
                return
            job = site.dev.receive()


def _adapt_stage(stage: Stage) -> Stage:
    """A test's thread has its fixtures. Any other is in the middle of a request."""
    is_test, is_under_way = Origin.recording.is_test, Origin.recording.is_under_way
    needs_thread = not is_test or is_under_way
    hooks = {**clients.HOOKS, **queues.HOOKS}
    setting = stage.setting._replace(
        has_test_objects=is_test, needs_thread=needs_thread, hooks=hooks
    )
    return stage._replace(setting=setting, give_way=Courtesy().give_way)


def _choose_data(site: Site, job: Job) -> Snapshots | None:
    """Return None if the older data do not fit today's schema."""
    if not job.data:
        return site.snapshots
    if not os.path.exists(job.data):
        raise NotReplayedError("another request has confirmed the fix meanwhile")
    for store in site.stores:  # a request that has not written has no snapshot yet
        site.snapshots.begin(store, ask_nobody)
    site.snapshots.finish()
    return site.snapshots.load_older(job.data)


def _do_job(site: Site, stage: Stage, job: Job) -> Result:
    for store in site.stores:
        if store.system == POSTGRESQL:  # its copy takes long, and the clock of a run would go on
            stage.copies.find_route(store)
    stage, Origin.exchanges = stage._replace(timeline=Timeline(job.time_ns)), job.exchanges
    for name, request in zip(NAMES, (job.first, job.second)):
        stage.functions[name] = partial(send, request)
    if job.sender:
        stage.restore(0)
        answer = stage.go_on(partial(send, job.sender))
        if answer.is_failure or answer.is_refusal:
            return Result(does_apply=False)
        stage.keep()
    if job.is_alone or job.n_before:
        stage.restore(0)
        answer = stage.go_on(partial(repeat, job.first, job.n_before or 1))
        if job.is_alone:
            return Result(changes=stage.copies.read_changes())
        if answer.n_sent != job.n_before:
            return Result(does_apply=False)
        stage.keep()
    if not stage.setting.has_test_objects:  # a worker would keep their values of the last run
        with suppress(MemoryMattersError):
            return _race(site, stage, ReusingPlay(stage, is_symmetric=job.is_symmetric), job)
        stage.stop_spares()
    return _race(site, stage, stage.play, job)


def _race(site: Site, stage: Stage, play: Play, job: Job) -> Result:
    reusing = play if isinstance(play, ReusingPlay) else None
    clock = Clock(sleep=stage.timeline.skip)
    search = Search(play, clock, is_symmetric=job.is_symmetric, repeats_first=bool(reusing))
    first, second = search.serial[:2]
    result = _describe_serial_runs(first, second)
    if obstacle := _find_obstacle(job, first, second):
        is_news = job.is_as_recorded and not _has_nothing_to_race(job, first)
        return result._replace(does_apply=False, error=obstacle if is_news else None)
    schedules = list_schedules(search.serial, NAMES[:1] if job.is_symmetric else NAMES)
    schedules = [schedule for schedule in schedules if _is_before_write(search, schedule)]
    teller, error = Teller(site.dev, site.snapshots, stage, job), None

    def count(result: Result) -> Result:
        n_listed, n_covered = len(schedules), search.n_covered
        return result._replace(n_schedules=search.n_tried, n_covered=n_covered, n_listed=n_listed)

    try:
        for race in search.find_races(schedules, SCHEDULES_MAX, SECONDS_MAX):
            if not _is_artefact(job, race):
                result = teller.add_race(count(result), race, play, search.oracle)
    except OwnRoleNeededError:
        raise
    except NotReplayedError as raised:
        error = raised
    is_intact = not error or error.kind in _BETWEEN_RUNS
    if reusing and is_intact:
        reusing.check_last_runs()
    result = count(result)._replace(error=error)
    return _add_places(stage, job, first, result) if is_intact else result


def _add_places(stage: Stage, job: Job, first: Run, result: Result) -> Result:
    if result.has_guard:  # this race was that for the last place
        return result
    if job.is_as_recorded:
        return result._replace(n_places=count_places(stage, job.first, first))
    if job.seeks_limit:
        return result._replace(
            n_places=count_places(stage, job.first, first, job.second),
            n_places_second=count_places(stage, job.second, first, job.first),
        )
    return result


def _describe_serial_runs(first: Run, second: Run) -> Result:
    assert first.alone
    assert second.alone
    writes = (
        step.text.partition(" WHERE ")[0]
        for step in first.list_steps("A")
        if _is_database_write(step)
    )
    return Result(
        changes=first.alone.changes,
        changes_second=second.alone.changes,
        has_guard=first.outcome.answers["A"].visible != second.outcome.answers["A"].visible,
        writes=tuple(dict.fromkeys(writes)),
        checked=list_checked_tables(first),
        effects=first.alone.effects,
    )


def _is_artefact(job: Job, race: Race) -> bool:
    """Return whether it comes from what stands in for the real thing in a replay."""
    if any(step.is_mocked for step in race.run.steps):
        return True
    return rests_on_shared_answer(race, job.list_exchanges())


def _find_obstacle(job: Job, first: Run, second: Run) -> NotReplayedError | None:
    """Return why these two serial runs show nothing about the requests."""
    answer = first.outcome.answers["A"]
    does_write = _does_write(first, "A", needs_rows=job.wrote_rows[0])
    is_turned_away = answer.is_refusal and (answer.status != job.status or not job.status)
    if answer.is_failure or is_turned_away or not does_write:
        deed = answer.describe()
        if answer.error and answer.status:  # without a status, its ending has that name
            deed += f" ({answer.error.name})"
        elif not (answer.error or does_write):
            deed += ", and writes nothing"
        return NotReplayedError(f"on the copy, it {deed}", kind=NOT_AS_SENT)
    needs_rows = job.wrote_rows[1]
    if second.outcome.answers["B"].is_failure or not _does_write(
        second, "B", needs_rows=needs_rows
    ):
        return NotReplayedError("on the copy, it does not always write", kind=NOT_AS_SENT)
    changes = second.alone.changes if second.alone else ()
    if job.needs_change and all(needs_rows and change.is_in_cache for change in changes):
        return NotReplayedError("it changes nothing", kind=NOT_AS_SENT)
    return None


def _has_nothing_to_race(job: Job, first: Run) -> bool:
    """Return whether the first is a job that does not write, which nobody could know before."""
    answer = first.outcome.answers["A"]
    if answer.is_failure or _does_write(first, "A"):
        return False
    return job.first.is_delivery and not answer.is_refusal  # many only send a mail


def _does_write(run: Run, name: str, *, needs_rows: bool = False) -> bool:
    """Return whether this worker writes to a database, or else to a cache if that is enough."""
    steps = run.list_steps(name)
    return any(map(_is_database_write, steps)) or (not needs_rows and any(map(is_own_write, steps)))


def _is_database_write(step: Step) -> bool:
    return step.action == WRITE and step.is_in_database


def _is_before_write(search: Search, schedule: Schedule) -> bool:
    """Or before a lock or a commit. Pauses before reads would double the time, for few races."""
    if not schedule.pause:
        return True
    steps = search.serial[NAMES.index(schedule.first)].list_steps(schedule.first)
    *earlier, step = steps[: schedule.pause + 1]
    if step.takes_lock:
        return True
    if step.system != CACHE:
        return step.action != READ
    if not is_own_write(step):
        return False
    if list_read_keys(earlier).intersection(step.tables):
        return True  # it has looked at the key
    if any(map(_is_database_write, steps[schedule.pause :])):
        return True  # the key may be a lock
    return not any(map(_is_database_write, earlier))  # after rows, it is a copy of those
