"""One look at all parties, as the events of a standstill's span.

Decides whether a part that does not move is worth writing while the rest does.
"""

from __future__ import annotations

import signal
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from types import FrameType
from typing import Any, Final

from spanproof.runtime import tasks
from spanproof.runtime.libraries.green_threads import count_schedulers
from spanproof.runtime.places import USER, rank_file
from spanproof.runtime.processes.pools import list_executor_jobs
from spanproof.runtime.processes.survey import Survey
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.certainty import (
    allow_for_handovers,
    allow_for_signals,
    inherit_time_outs,
)
from spanproof.runtime.standstill.facts import list_facts
from spanproof.runtime.standstill.futures import (
    CHANGED,
    Scene,
    Wait,
    find_running_job,
    locate_submission,
)
from spanproof.runtime.standstill.movement import State
from spanproof.runtime.standstill.parties import Party
from spanproof.runtime.standstill.waits import is_idle_loop, polled_by, wait_of
from spanproof.runtime.tracebacks import is_ours
from spanproof.vocabulary import standstill as names
from spanproof.vocabulary.concurrency import CODE_LINE, CODE_PATH, PROC, STACK
from spanproof.vocabulary.standstill import Doing, Fact

PARTIES_MAX: Final = 5000  # in one span; threads come first
_NOT_THE_PROGRAM_S: Final = ("spanproof.", "asyncio.runners", "trio._core._ki", "_signal")
_MISTAKES: Final = (
    Doing.WAKEUP,
    Doing.FORKED_LOCK,
    Doing.LOCK,
    Doing.CONNECTION,
    Doing.SHARED_LOCK,
    Doing.FILE_LOCK,
    Doing.DATABASE,
)
_FOR_OTHERS: Final = (Doing.JOIN, Doing.JOB, Doing.QUEUED_JOB)


class Snapshot:
    """What each of `found` is at; `quiet` has those that do not move."""

    def __init__(self, found: list[Party], quiet: Mapping[str, State]) -> None:
        self._found, self._quiet = found, quiet
        standing = frozenset(name for name, state in quiet.items() if state is State.STANDS)
        self._first_waiters: dict[str, str] = {}  # by pool
        self._scene = scene = Scene(found, standing)
        with suppress(*CHANGED):
            scene.process_jobs.update(list_executor_jobs(scene))
        self._waits = {party.name: _wait(scene, party, quiet.get(party.name)) for party in found}
        self.survey = Survey(scene, quiet, self._waits)
        with suppress(*CHANGED):
            allow_for_handovers(scene, self._waits)
            allow_for_signals(scene, self._waits)
            inherit_time_outs(scene, self._waits)

    @property
    def is_held_up(self) -> bool:
        """Whether something that the program needs for its end waits, not for others that work."""
        return any(map(self._is_held_up, self._found))

    def _is_held_up(self, party: Party) -> bool:
        wait = self._waits[party.name]
        if party.name not in self._quiet or wait.doing in (Doing.IDLE, Doing.LOOP):
            return False
        if wait.doing in _FOR_OTHERS:
            return not self._quiet.keys().isdisjoint(wait.on)
        daemon = party.thread is not None and party.thread.daemon
        return not daemon or wait.doing in _MISTAKES or self._blocks_loop(party)

    def attributes(self) -> dict[str, Any]:
        """Of the process."""
        return {
            names.HANDLED: list(list_handled_signals()),
            names.FORKED: tasks.is_forked(),
            names.OMITTED: max(len(self._found) - PARTIES_MAX, 0) + count_schedulers(),
            **self.survey.describe_process(),
        }

    def events(self) -> Iterator[dict[str, Any]]:
        """The attributes of each party's."""
        for party in sorted(self._found, key=lambda p: (p.task is not None, p.name))[:PARTIES_MAX]:
            yield self._fields(party, self._waits[party.name])

    def list_facts(self) -> list[Fact]:
        """List what has happened and may explain the waits."""
        return list_facts(self._scene, self._waits)

    @cached_property
    def _job_places(self) -> dict[str, FrameType | None]:
        """A job or task that is a library's function is placed where the program waits for it."""
        places = {}
        for party in self._found:
            wait = self._waits[party.name]
            for name in self._scene.names.intersection(wait.on):
                is_task = wait.doing is Doing.JOIN and self._scene.by_name[name].host
                if is_task or wait.doing is Doing.JOB:
                    places[name] = frames.place(party.stack)
        return places

    def _find_submission(self, party: Party) -> tuple[str, int]:
        job = find_running_job(party) if party.name in self._scene.stand else None
        if job:
            return locate_submission(job)
        wait = self._waits[party.name]
        modules = {f.f_globals.get("__name__") for f in party.stack if not is_ours(f.f_globals)}
        only_waits = wait.ends_by is names.EndsBy.ANYONE and modules <= {"threading", "queue"}
        if party.proc and (only_waits or wait.doing is Doing.PIPE_WRITE):
            return party.proc.started_at  # of `Thread(target=event.wait)`, or of a queue's feeder
        return "", 0

    def _blocks_loop(self, party: Party) -> bool:
        """Whether it is a task, or a thread in a callback, that keeps an event loop from others."""
        if party.host is not None:
            return party.host.guest is party and party.host.name in self._quiet
        stands = self._quiet.get(party.name) is State.STANDS
        return stands and party.loop is not None and not party.guest and not is_idle_loop(party)

    def _fields(self, party: Party, wait: Wait) -> dict[str, Any]:
        host, place = party.host, frames.place(party.stack) or self._job_places.get(party.name)
        blocked = host and host.guest is not party and self._blocks_loop(host.guest or host)
        path, line = party.proc.started_at if host and party.proc else self._find_submission(party)
        if place and not frames.is_program(place):  # prefer the user's line that started it
            path, line = (path, line) if path or not party.proc else party.proc.started_at
            place = None if path and rank_file(path) == USER else place
        if place:
            path, line = place.f_code.co_filename, place.f_lineno
        is_first = (
            wait.holds and self._first_waiters.setdefault(wait.object, party.name) == party.name
        )
        holds = wait.holds if is_first else ()  # thousands may wait at one pool
        fields = {
            PROC: party.name,
            names.DOING: wait.doing.value,
            names.ENDS_BY: wait.ends_by.value,
            names.OBJECT: wait.object,
            names.WAITS_FOR: list(wait.on),
            names.HELD_AT: wait.held_at,
            names.HOLDERS: [holder for holder, _place in holds],
            names.TAKEN_AT: [taken_at for _holder, taken_at in holds],
            names.IS_TASK: host is not None,
            names.CHILD_PID: wait.pid,
            names.POLLS: self._quiet.get(party.name) is State.POLLS,
            names.BEHIND: host.name if host and blocked else "",
            names.BLOCKS_LOOP: self._blocks_loop(party),
            names.DAEMON: party.thread is not None and party.thread.daemon,
            CODE_PATH: path,
            CODE_LINE: line,
            names.FUNCTION: place and place.f_code.co_qualname,
            STACK: frames.text(party.stack),
            **self.survey.describe_party(party),
        }
        return {key: value for key, value in fields.items() if value}


def _wait(scene: Scene, party: Party, state: State | None) -> Wait:
    """Variables of a frame that runs are not read: on a free-threaded Python that may crash."""
    if state is State.STANDS or (state is State.RUNS and party.guest):
        try:
            return wait_of(scene, party)
        except CHANGED:
            return Wait(Doing.RUNS)
    if state is State.POLLS:
        return polled_by(scene, party)
    return Wait(Doing.RUNS if state is State.RUNS else Doing.MOVES)


def list_handled_signals() -> Iterator[str]:
    """Signals for which the program has a handler: one of them may end any wait."""
    # On Windows, `Signals` also has the events of a console, which no handler can be set for.
    for number in filter(signal.valid_signals().__contains__, signal.Signals):
        handler = signal.getsignal(number)
        function = getattr(handler, "func", handler)  # of a partial
        module = str(getattr(function, "__module__", ""))
        if callable(handler) and not module.startswith(_NOT_THE_PROGRAM_S):
            yield number.name
