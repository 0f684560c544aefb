"""Does the jobs of `dev` in a parked fork: a pair's races, their aftermath, and a route's limit."""

from __future__ import annotations

import gc
import os
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from ..comparing import list_differences
from ..copies.postgres_clients import ServerError
from ..copies.snapshots import Snapshots, ask_nobody
from ..heap import Heap
from ..hooks import django
from ..model import (
    CACHE,
    NAMES,
    READ,
    WRITE,
    Answer,
    NotReplayedError,
    Race,
    Run,
    Schedule,
    Store,
)
from ..processes import write_file
from ..replaying import Isolation, add_setup, explain_failure, open_stage
from ..searching import Search, list_schedules
from ..staging import Stage
from .messages import DevChannel, Failure, Job, Request, Result
from .priority import are_processors_claimed
from .sending import prepare, send

if TYPE_CHECKING:
    from .watching import Recording

SCHEDULES_MAX, SECONDS_MAX = 60, 120  # of one pair
REPEATS_MAX: Final = 50  # of a request, in search of its limit
_REPEATED_STEPS_MAX: Final = 400
_PAGES_MAX: Final = 3
_TOO_MANY_REQUESTS: Final = 429
_NICENESS: Final = 10  # with more, a busy machine would starve a run until its time limit


class Site(NamedTuple):
    """What a parked fork has. `stores` are those that its request has used."""

    recording: Recording
    isolation: Isolation
    snapshots: Snapshots
    stores: list[Store]
    dev: DevChannel

    def prepare(self, work: Callable[..., Answer], *arguments: object) -> Callable[[], object]:
        return prepare(self.recording, partial(work, self.recording, *arguments))


def do_jobs(site: Site, job: Job) -> None:
    """This one, and those that follow it for as long as they can use the same copies."""
    with suppress(OSError):  # the user's own requests come first
        os.nice(_NICENESS)
        write_file("/proc/self/autogroup", b"%d" % _NICENESS)  # between sessions; see sched(7)
    django.warm_up()
    heap, stage = Heap(), None
    gc.freeze()
    gc.enable()
    with ExitStack() as cleanup:
        while job:
            result = Result()
            try:
                if not stage and (snapshots := _choose_data(site, job)):
                    opening = open_stage(
                        heap, site.isolation, site.dev.descriptor, ask_nobody, snapshots
                    )
                    stage = cleanup.enter_context(opening)
                    setting = stage.setting._replace(has_test_objects=site.recording.is_test)
                    stage = stage._replace(setting=setting, should_yield=are_processors_claimed)
                if stage:
                    result = stage.attempt(partial(_do_job, site, stage, job))
                else:
                    result = Result(does_apply=False)
                if result.races and job.save_as and not os.path.exists(job.save_as):
                    site.snapshots.save(job.save_as)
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
    stage.stop_spares()
    for name, request in zip(NAMES, (job.first, job.second)):
        stage.functions[name] = site.prepare(send, request)
    if job.is_alone or job.n_before:
        stage.copies.restore(0)
        answer = stage.go_on(site.prepare(_repeat, job.first, job.n_before or 1))
        if job.is_alone:
            return Result(changes=stage.copies.read_changes())
        if answer.n_sent != job.n_before:
            return Result(does_apply=False)
        stage.copies.keep()
    return _race(site, stage, job)


def _race(site: Site, stage: Stage, job: Job) -> Result:
    search = Search(stage.play)
    first, second = search.serial[:2]
    assert first.alone
    assert second.alone
    result = Result(
        changes=first.alone.changes,
        changes_second=second.alone.changes,
        has_guard=first.outcome.answers["A"].visible != second.outcome.answers["A"].visible,
    )
    is_symmetric = job.first == job.second
    is_as_recorded = is_symmetric and not job.is_separate  # one request, on its own data
    if obstacle := _find_obstacle(job, first, second):
        return result._replace(does_apply=False, error=obstacle if is_as_recorded else None)
    schedules = list_schedules(search.serial, NAMES[:1] if is_symmetric else NAMES)
    schedules = [schedule for schedule in schedules if _is_before_write(search, schedule)]
    races, error = [], None
    try:
        for race in search.find_races(schedules, SCHEDULES_MAX, SECONDS_MAX):
            if not any(step.is_mocked for step in race.run.steps):
                failure = _find_lasting_failure(site, stage, job, race)
                races.append((add_setup(stage, race), failure))
    except NotReplayedError as raised:
        error = raised
    result = result._replace(races=tuple(races), n_schedules=search.n_tried, error=error)
    if is_as_recorded and not error and not result.has_guard:
        result = result._replace(n_places=_count_places(site, stage, job.first, first))
    return result


def _find_obstacle(job: Job, first: Run, second: Run) -> NotReplayedError | None:
    """Return why these two serial runs show nothing about the requests."""
    answer = first.outcome.answers["A"]
    is_turned_away = answer.is_refusal and answer.status != job.status
    if answer.is_failure or is_turned_away or not _does_write(first, "A"):
        deed = answer.describe()
        if answer.error:
            deed += f" ({answer.error.name})"
        elif not _does_write(first, "A"):
            deed += ", and writes nothing"
        return NotReplayedError(f"on the copy, it {deed}")
    if second.outcome.answers["B"].is_failure or not _does_write(second, "B"):
        return NotReplayedError("on the copy, it does not always write")
    if job.needs_change and not (second.alone and second.alone.changes):
        return NotReplayedError("it changes nothing")
    return None


def _does_write(run: Run, name: str) -> bool:
    """Return whether this worker writes to a database."""
    return any(step.action == WRITE and step.system != CACHE for step in run.list_steps(name))


def _is_before_write(search: Search, schedule: Schedule) -> bool:
    """Or before a lock or a commit. Pauses before reads would double the time, for few races."""
    run = search.serial[NAMES.index(schedule.first)]
    step = run.list_steps(schedule.first)[schedule.pause or 0]
    return not schedule.pause or (step.action != READ and step.system != CACHE)


def _count_places(site: Site, stage: Stage, request: Request, twice: Run) -> int:
    """A race against a limit shows only at the last place. Return how many there are, or 0."""
    assert twice.alone
    steps = [step for step in twice.list_steps("A") if step.system != CACHE]
    read = {table for step in steps if step.action != WRITE for table in step.tables}
    firsts = {change.row: change for change in twice.alone.changes}
    grown = {change.table for change in twice.outcome.changes if firsts.get(change.row) != change}
    if read.isdisjoint(grown):  # no check of it can come to fail
        return 0
    n_max = max(3, min(REPEATS_MAX, _REPEATED_STEPS_MAX // len(steps)))
    stage.copies.restore(0)
    try:
        answer = stage.go_on(site.prepare(_repeat, request, n_max))
    except NotReplayedError:
        return 0
    return answer.n_sent if answer.is_refusal else 0


def _repeat(recording: Recording, request: Request, n_max: int) -> Answer:
    """Return how often it got its first answer, and whether it was then refused.

    A limit on the rate of requests is none on the data.
    """
    first = send(recording, request)
    for n_sent in range(1, n_max):
        answer = send(recording, request)
        if answer.visible != first.visible:
            is_refusal = not answer.is_failure and answer.status != _TOO_MANY_REQUESTS
            return Answer((), is_refusal=is_refusal, n_sent=n_sent)
    return Answer((), n_sent=n_max)


def _find_lasting_failure(site: Site, stage: Stage, job: Job, race: Race) -> Failure | None:
    """Try the pages that read the damaged tables, and then both requests once more."""
    orders = [list_differences(race.run.outcome, run.outcome) for run in race.serial.values()]
    if not all(orders):
        return None
    tables = {change.table for changes in orders for change in changes}
    pages = [page for page, read in site.recording.pages.values() if not read.isdisjoint(tables)]
    requests = [*dict.fromkeys((*pages[-_PAGES_MAX:], job.first, job.second))]

    def try_after(schedule: Schedule, requests: list[Request]) -> Answer:
        stage.play(schedule, 0, [*race.serial.values()])
        return stage.go_on(site.prepare(_send_until_failure, requests))

    try:
        if not (answer := try_after(race.run.schedule, requests)).is_failure:
            return None
        requests = requests[: answer.n_sent]
        if any(try_after(Schedule(name), requests).is_failure for name in NAMES):
            return None
    except NotReplayedError:  # a page may call another service; the race stands without it
        stage.copies.read_changes()
        return None
    return Failure(requests[-1], answer.error)


def _send_until_failure(recording: Recording, requests: list[Request]) -> Answer:
    """Return the first failure, with the number of requests that were sent."""
    for n_sent, request in enumerate(requests, 1):
        if (answer := send(recording, request)).is_failure:
            return answer._replace(n_sent=n_sent)
    return Answer(())
