"""`Wait`, and whose work a future stands for: a task's, an executor's, an event loop's.

Source: the standard library's own records (`concurrent.futures.thread`, `asyncio.tasks`), which
are private. What is not found where it is expected is left unknown; tests on each version of
Python say so.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextvars import Context
from functools import cached_property, partial
from typing import Any, Final, NamedTuple

from spanproof.runtime import tasks
from spanproof.runtime.aio.future import future_name
from spanproof.runtime.locks.condition import ConditionObserver
from spanproof.runtime.locks.queue import queued_items
from spanproof.runtime.loops import future_sources, loop_jobs
from spanproof.runtime.observation import find_observer
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.labels import Labels
from spanproof.runtime.standstill.parties import Party
from spanproof.vocabulary.standstill import Doing, EndsBy

_POOLS: Final = "concurrent.futures.thread"
RUNS_JOB: Final = f"{_POOLS}._WorkItem.run"
_RUNS_PORTAL_JOB: Final = "anyio.from_thread.BlockingPortal._call_func"
CHANGED: Final = (AttributeError, LookupError, RuntimeError, TypeError)
"""What reading raises if a party has just moved, or a library is not as expected."""


class Wait(NamedTuple):
    """What one party is at, as `vocabulary.standstill` has it."""

    doing: Doing
    ends_by: EndsBy = EndsBy.OUTSIDE
    object: str = ""
    on: Sequence[str] = ()
    held_at: str = ""
    pid: int = 0
    holds: Sequence[tuple[str, str]] = ()  # who took each connection or permit, and where
    may_be_passed_on: bool = False  # somebody else than its taker could return one of those
    is_cancellable: bool = True
    loop: Any = None  # the event loop that has to run for the wait to end
    needs: Sequence[str] = ()  # resources, as in `vocabulary.interprocess`
    retries_since_ns: int = 0


def list_blockers(name: str, waits: Mapping[str, Wait]) -> list[str]:
    """Return that party, and all for whom it waits, also through others."""
    found = [name]
    for one in found:  # grows while it is walked
        found += [other for other in waits[one].on if other in waits and other not in found]
    return found


class Scene:
    """All parties, and the ways to find one. Only of those that `stand` are variables read."""

    def __init__(self, parties: Sequence[Party], stand: frozenset[str]) -> None:
        self.parties, self.stand = parties, stand
        self.names = {party.name for party in parties}
        self._of = {id(party.task or party.thread): party for party in parties}
        self.by_name = {party.name: party for party in parties}
        self.standing = [party for party in parties if party.name in stand]
        self.labels = Labels([party.stack for party in self.standing])
        self.pool_waits: dict[str, Wait] = {}  # by name: each pool is read once
        self.process_jobs: dict[int, Wait] = {}  # by the id of a future
        self._callers: dict[tuple[str, str], dict[int, list[str]]] = {}

    @cached_property
    def unfinished(self) -> dict[str, object]:
        """Threads and tasks by name, including the tasks of event loops that do not run."""
        return {proc.name: task for task, proc in tasks.list_all() if not proc.has_ended}

    def find_callers(self, function: str, variable: str, value: object) -> list[str]:
        """Name those that stand in a call of the function in which the variable has that value."""
        if (function, variable) not in self._callers:
            index = self._callers.setdefault((function, variable), {})
            for party, found in self._list_calls(function):
                if variable in found:
                    index.setdefault(id(found[variable]), []).append(party.name)
        return self._callers[function, variable].get(id(value), [])

    def _list_calls(self, function: str) -> Iterator[tuple[Party, dict[str, Any]]]:
        for party in self.standing:
            for frame in () if party.guest else party.stack:
                if frames.called(frame) == function:
                    yield party, frames.read_variables(frame)

    def name_of(self, task_or_thread: object) -> list[str]:
        """Its name; none where it has ended."""
        party = self._of.get(id(task_or_thread)) if task_or_thread is not None else None
        return [party.name] if party else []

    def all_of(self, futures: Sequence[Any]) -> Wait:
        """A wait for all of these."""
        waits = [self.of_future(future) for future in futures if not _is_done(future)]
        named = [wait for wait in waits if wait.ends_by is EndsBy.ALL]
        if len(named) > 1:
            return Wait(Doing.JOIN, EndsBy.ALL, on=sorted({name for w in named for name in w.on}))
        return next(iter(named or waits), Wait(Doing.FUTURE))

    def any_of(self, futures: Sequence[Any]) -> Wait:
        """A wait for one of these."""
        waits = [self.of_future(future) for future in futures if not _is_done(future)]
        if len(waits) == 1 or (waits and waits[0].needs and all(w == waits[0] for w in waits)):
            return waits[0]
        if waits and all(wait.on and not wait.needs for wait in waits):
            on = sorted({name for wait in waits for name in wait.on})
            same = all(wait.doing is Doing.QUEUED_JOB for wait in waits)
            return waits[0]._replace(on=on) if same else Wait(Doing.JOIN, EndsBy.ANY, on=on)
        return Wait(Doing.FUTURE, EndsBy.ANYONE)

    def of_future(self, future: Any) -> Wait:
        """A wait for a future of `asyncio` or of `concurrent.futures`."""
        if on := self.name_of(future):
            return Wait(Doing.JOIN, EndsBy.ALL, on=on)
        if children := getattr(future, "_children", None):  # what `gather` gives
            return self.all_of(children)
        if (reference := future_sources.get(future)) and (source := reference()) is not None:
            return self.of_future(source)
        if asked := loop_jobs.get(future):
            loop = asked[0]()
            on = [party.name for party in self.parties if loop and party.loop is loop]
            return Wait(
                Doing.LOOP_JOB, EndsBy.ALL if on else EndsBy.ANYONE, asked[1], on, loop=loop
            )
        name = future_name(future)
        otherwise = Wait(Doing.FUTURE, EndsBy.ANYONE, name, loop=getattr(future, "_loop", None))
        return self._jobs.get(id(future), otherwise)

    @cached_property
    def _jobs(self) -> dict[int, Wait]:
        """By the id of its future: each job of a thread pool that runs, or is in its queue."""
        return dict((*self.list_queued_jobs(), *self._running())) | self.process_jobs

    def list_queued_jobs(self) -> Iterator[tuple[int, Wait]]:
        """List the jobs of thread pools that have not started, with the ids of their futures."""
        workers: dict[Any, list[str]] = {}
        for thread, queue in list(getattr(sys.modules.get(_POOLS), "_threads_queues", {}).items()):
            workers.setdefault(queue, []).extend(self.name_of(thread))
        for queue, on in workers.items():
            for job in queued_items(queue):
                if job is not None and on:
                    yield (
                        id(job.future),
                        Wait(Doing.QUEUED_JOB, EndsBy.ANY, name_job(job), sorted(on)),
                    )

    def _running(self) -> Iterator[tuple[int, Wait]]:
        for party in self.standing:
            if job := find_running_job(party):
                yield id(job.future), Wait(Doing.JOB, EndsBy.ALL, name_job(job), [party.name])
        for party, found in self._list_calls(_RUNS_PORTAL_JOB):
            name = name_function(found["func"])
            yield id(found["future"]), Wait(Doing.JOB, EndsBy.ALL, name, [party.name])


def find_running_job(party: Party) -> Any:
    """Return the job of a thread pool in which this thread stands, or None."""
    calls = (f for f in party.stack if party.task is None and frames.called(f) == RUNS_JOB)
    return next((frames.read_variables(frame).get("self") for frame in calls), None)


def locate_submission(job: Any) -> tuple[str, int]:
    """Return the line that submitted a job, which is where its future's condition was created."""
    observer = find_observer(getattr(job.future, "_condition", None), ConditionObserver)
    path, _, line = (observer.spans.created_at if observer else ":0").rpartition(":")
    return path, int(line)


def _is_done(future: Any) -> bool:
    """Without its own method, which would take a lock or be recorded."""
    return getattr(future, "_state", "PENDING") not in ("PENDING", "RUNNING")


def is_ready(future: Any) -> bool:
    """Whether a future of `asyncio` has its result."""
    return asyncio.isfuture(future) and _is_done(future)


def name_job(job: Any) -> str:
    """Name the function that a job calls."""
    return name_function(job.task[0] if sys.version_info >= (3, 14) else job.fn)


def name_function(function: object) -> str:
    """Name a callable, or the one that it wraps."""
    while isinstance(function, partial):
        in_context = isinstance(getattr(function.func, "__self__", None), Context)  # `to_thread`
        function = function.args[0] if in_context and function.args else function.func
    return tasks.shorten(str(getattr(function, "__qualname__", type(function).__qualname__)))
