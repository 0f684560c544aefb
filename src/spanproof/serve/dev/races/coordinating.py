"""Accepts the parked forks, gives them their jobs, and stores what comes of those as spans."""

from __future__ import annotations

import fcntl
import math
import os
import pickle
import select
import socket
import statistics
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple, Self

from spanproof.diagnosis.races.proofs import plan_trial_for_proof
from spanproof.findings.replays import Record
from spanproof.probe.races.copies.shelf import Shelf
from spanproof.probe.races.indexes import Trial
from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.obstacles import KINDS, OF_SQLITE
from spanproof.probe.races.reasons import NOT_RECORDED
from spanproof.probe.races.serving.messages import (
    COMPLETE,
    RANKED,
    DevChannel,
    Job,
    News,
    Result,
    Visit,
)
from spanproof.probe.races.worker import describe_own_failure
from spanproof.scale.machine import count_cores, measure_free_memory
from spanproof.serve.dev.races.explaining import (
    KILLED,
    OBSTACLES,
    SKIPPED,
    explain_error,
    explain_result,
)
from spanproof.serve.dev.races.following import Follower
from spanproof.serve.dev.races.planning import Planner
from spanproof.serve.dev.races.skipping import Skips
from spanproof.serve.dev.races.storing import Obstacles, Store, store_record
from spanproof.serve.dev.races.tasks import Candidate, Purpose, Task
from spanproof.serve.dev.races.tokens import RecentCalls

_JOBS_MAX: Final = 4  # at once; each has a database, and connections to it
_QUIET_S: Final = 2  # the user counts as busy for so long after a request
_TICK_S: Final = 0.1
_CLEANING_S: Final = 20  # that the forks get to remove their copies, at the end
_ONLY_PYTHON: Final = "nothing was raced (--races covers only Python, not Node)"
# A request may well have written, in a way that the probe names as not checked.
_NOTHING_RACED: Final = "nothing was raced (send a request that writes with Django or SQLAlchemy)"
_ADMITTED_MAX: Final = 1000
_TIMED_MAX: Final = 20  # the last jobs say how long the next will take


class Progress(NamedTuple):
    """What has been raced, how many jobs have not ended, and how long those will take.

    `seconds_left` is 0 until a job has ended. Each job may still lead to further ones.
    """

    n_requests: int = 0
    n_pairs: int = 0
    n_schedules: int = 0
    n_left: int = 0
    seconds_left: float = 0


class Coordinator:
    """Runs the replays of one `dev`. It works within `with`, on a thread of its own.

    `store` gets OTLP/JSON, and `warn` each new reason that something was not raced. `show` gets
    the progress after each job. `find_version` gets a process, and returns that of its code.
    """

    def __init__(
        self,
        folder: Path,
        store: Store,
        find_version: Callable[[str], int],
        warn: Callable[[str], None],
        show: Callable[[Progress], None],
        obstacles: Obstacles,
    ) -> None:
        folder.mkdir(mode=0o700)
        self.address, self.shelf = str(folder / "socket"), Shelf(str(folder))
        self._store, self._find_version, self._warn, self._show = store, find_version, warn, show
        reserve = (measure_free_memory() or 0) // 2
        self._planner = Planner(lambda: (measure_free_memory() or 0) >= reserve)
        self._follower, self._calls = Follower(folder), RecentCalls()
        self._listener = socket.socket(socket.AF_UNIX)
        self._folder = os.open(folder, os.O_RDONLY)  # the path of a socket may have only 107 bytes
        fcntl.flock(self._folder, fcntl.LOCK_EX)  # for so long, forks offer their copies to others
        self._listener.bind(f"/proc/self/fd/{self._folder}/socket")
        self._listener.listen(socket.SOMAXCONN)
        self._forks: dict[DevChannel, Candidate | None] = {}  # None until its request has ended
        self._early: dict[DevChannel, Visit] = {}  # they have overtaken an earlier request's fork
        self._admitted: deque[str] = deque(maxlen=_ADMITTED_MAX)  # the ids of their spans
        self._leaving: list[DevChannel] = []  # they remove their copies
        # A slot runs one job at a time. Each has the host of its last job, which keeps its copies.
        # A job often waits for its database, so there is one more than there are cores.
        self._n_cores = count_cores()
        self._slots: list[Candidate | None] = [None] * min(self._n_cores + 1, _JOBS_MAX)
        self._progress, self._service, self._quiet_at = Progress(), "", 0.0
        self._starts: dict[Task, float] = {}  # of those that run
        self._news: dict[Task, Result] = {}  # of those that run and have proven a race
        self._durations: deque[float] = deque(maxlen=_TIMED_MAX)
        self._skips, self._obstacles = Skips(self._save, warn), obstacles
        self._is_last, self._is_skipped = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._run, name="races", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        """Wait until the forks have removed their copies."""
        self.stop()
        deadline = time.monotonic() + _CLEANING_S
        while self._leaving and time.monotonic() < deadline:
            self._see_off(_wait_for([*self._leaving], _TICK_S))
        self._listener.close()
        os.close(self._folder)

    def read_progress(self) -> Progress:
        n_left, durations = (
            len(self._planner.waiting) + len(self._planner.running),
            [*self._durations],
        )
        n_rounds = math.ceil(n_left / len(self._slots))
        seconds = n_rounds * statistics.fmean(durations) if durations else 0
        return self._progress._replace(n_left=n_left, seconds_left=seconds)

    def wait(self, seconds: float) -> bool:
        """Return whether all is done within that time. Call it once the application has ended."""
        self._is_last.set()
        self._thread.join(seconds)
        return not self._thread.is_alive()

    def skip(self) -> None:
        """Leave what has not been raced yet."""
        self._is_skipped.set()

    def stop(self) -> None:
        """Skip the rest, and return when nothing more will be stored."""
        self.skip()
        self._thread.join()

    def store_totals(self, service: str, *, is_node: bool = False) -> None:
        """Store what was raced in all. Call it after the end; `service` is only a default."""
        self._service = self._service or service
        self._skips.add_jobs_of_jobs()
        progress = self._progress
        if not (progress.n_requests or self._skips or self._obstacles.add_announced()):
            self._save(Record(skipped=_ONLY_PYTHON if is_node else _NOTHING_RACED))
        tried = progress.n_requests, progress.n_pairs, progress.n_schedules
        self._save(Record(tried=tried, n_limited=len(self._planner.limited_routes)))

    def _run(self) -> None:
        reason = SKIPPED
        try:
            while not self._is_skipped.is_set():
                is_last = self._is_last.is_set()  # then every fork has connected already
                if not self._serve(_TICK_S) and is_last and self._is_done():
                    break
            self._read_last_news()
        except Exception:  # noqa: BLE001 - the application and the other checks go on
            reason = "spanproof failed"
            self._warn(f"--races has failed; please report this: {traceback.format_exc()}")
        self._listener.shutdown(socket.SHUT_RDWR)
        fcntl.flock(self._folder, fcntl.LOCK_UN)
        for channel in [*self._forks]:
            self._release(channel, reason)

    def _read_last_news(self) -> None:
        """A proof may be on its way when the user stops."""
        for channel, host in [*self._forks.items()]:
            while self._find_running(host) and _wait_for([channel], 0):
                self._read(channel)

    def _is_done(self) -> bool:
        return not self.read_progress().n_left and None not in self._forks.values()

    def _serve(self, seconds: float) -> bool:
        """Wait so long for the forks, and act on their news. Return whether there was any."""
        # The end of a connection that has only brought a visit must not let that overtake others.
        forks = [one for one in self._forks if one not in self._early or self._early[one].has_fork]
        ready = _wait_for([DevChannel(self._listener), *forks, *self._leaving], seconds)
        self._see_off(ready)
        for channel in ready:
            if channel.socket is self._listener:
                self._forks[DevChannel(self._listener.accept()[0])] = None
            elif channel in self._forks:
                self._read(channel)
        self._admit_in_order()
        self._start_jobs()
        unneeded = self._planner.list_unneeded() if ready else []
        for channel, candidate in [*self._forks.items()]:
            if candidate in unneeded:
                self._release(channel, "")  # it has no jobs that would need a reason
        return bool(ready)

    def _read(self, channel: DevChannel) -> None:
        try:
            message = channel.receive()
        except (EOFError, pickle.UnpicklingError):
            self._release(channel, KILLED)
            return
        if isinstance(message, Visit):
            self._early[channel] = message
        elif isinstance(message, NotReplayedError):  # the application is starting
            is_certain = message.kind != OF_SQLITE
            (self._obstacles.add if is_certain else self._obstacles.announce)(message)
        elif task := self._find_running(self._forks[channel]):
            self._hear(task, message)

    def _hear(self, task: Task, message: News | Result) -> None:
        visits = task.host.visit, *task.visits
        if isinstance(message, Result):
            self._finish(task, self._calls.hide_tokens(message, visits))
            return
        result = self._news[task] = self._calls.hide_tokens(message.result, visits)
        if message.state == COMPLETE:
            self._save_all(task, self._follower.list_early_records(task, result))
        elif message.state == RANKED:
            trial = None
            with suppress(Exception):  # writing its proof fails alike, and names the failure
                trial = plan_trial_for_proof(*result.races[-1], task.visits)
            self._send(task.host, trial)

    def _admit_in_order(self) -> None:
        """A fork that reads its data reports late. The pairs must not depend on how late."""
        is_any_missing = False
        for channel, candidate in [*self._forks.items()]:  # in the order of their requests
            visit = self._early.get(channel)
            if visit and not (is_any_missing and self._has_overtaken(visit)):
                self._admit(channel, self._early.pop(channel))
            else:
                is_any_missing |= candidate is None

    def _has_overtaken(self, visit: Visit) -> bool:
        return bool(visit.previous) and visit.previous not in self._admitted

    def _admit(self, channel: DevChannel, visit: Visit) -> None:
        """Plan the tasks for the request that this fork was made for."""
        candidate = Candidate(visit, self._find_version(visit.writer), is_parked=visit.has_fork)
        self._forks[channel] = candidate
        self._calls.add(visit)
        if visit.has_fork:
            self._service, self._quiet_at = visit.service, time.monotonic() + _QUIET_S
        if visit.is_writer and not visit.request.is_delivery:  # a job has the id of its sender
            self._admitted.append(visit.span_id)
        if obstacle := self._planner.add(candidate):
            self._skips.add_route(visit.route, OBSTACLES[obstacle])
        self._planner.waiting += self._follower.list_confirmations(candidate)

    def _find_running(self, host: Candidate | None) -> Task | None:
        return next((task for task in self._planner.running if task.host is host), None)

    def _start_jobs(self) -> None:
        for slot, last_host in enumerate(self._slots):
            if not self._find_running(last_host):
                self._start_job(slot)

    def _start_job(self, slot: int) -> None:
        """Give a free slot its next job, if there is one."""
        last_host = self._slots[slot]
        occupied = [host for host in self._slots if host is not last_host]
        task = None if self._is_reserved(slot) else self._planner.take(last_host, occupied)
        if not task:
            self._slots[slot] = None
            self._send(last_host, None)
            return
        self._slots[slot], self._starts[task] = task.host, time.monotonic()
        job = task.make_job(self._follower.choose_file(task.host))
        if task.host is not last_host or job.is_separate:  # the last job's copies are of no use
            self._send(last_host, None)
        self._send(task.host, job)

    def _is_reserved(self, slot: int) -> bool:
        """Return whether this slot stays free, to leave a core to a user who is busy."""
        is_user_busy = time.monotonic() < self._quiet_at and not self._is_last.is_set()
        return is_user_busy and slot >= max(self._n_cores - 1, 1)

    def _send(self, host: Candidate | None, job: Job | Trial | None) -> None:
        """Send it to the host's fork, if it has one. Between jobs, None removes its copies."""
        for channel, candidate in self._forks.items():
            if host and candidate is host:
                with suppress(EOFError):  # the next read notices it
                    channel.send(job)

    def _finish(self, task: Task, result: Result) -> None:
        news = self._news.pop(task, Result())
        if result.error and len(news.races) > len(result.races):  # it has broken off
            result = news._replace(error=result.error)
        self._planner.finish(task, result)
        self._skips.note_jobs(task, result)
        self._durations.append(time.monotonic() - self._starts.pop(task))
        is_raced = result.does_apply and bool(
            result.n_schedules or result.races or not result.error
        )
        if is_raced and task.is_race:
            self._count(task, result)
        self._save_all(task, self._follower.list_records(task, result))
        if result.error and result.error.kind in KINDS:  # it is the same for every request
            self._obstacles.add(result.error)
        elif _is_worth_naming(task, result):
            requests = tuple(visit.request for visit in task.visits)
            self._skips.add_task(task, explain_result(result, requests))
        self._show(self.read_progress())

    def _save_all(self, task: Task, records: Iterable[Record]) -> None:
        try:
            for record in records:
                self._save(record, task.host.visit)
        except Exception:  # noqa: BLE001 - it costs only this pair
            self._skips.add_task(task, explain_error(describe_own_failure()))

    def _count(self, task: Task, result: Result) -> None:
        """Add a pair that was raced to the progress. Each different request has one DOUBLE."""
        self._skips.note_raced(task)
        n_requests, n_pairs, n_schedules, *_left = self._progress
        if task.purpose is Purpose.DOUBLE:
            n_requests += 1
        self._progress = Progress(n_requests, n_pairs + 1, n_schedules + result.n_schedules)

    def _release(self, channel: DevChannel, reason: str) -> None:
        """Let a fork end. `reason` is for the jobs that it has not done."""
        if visit := self._early.pop(channel, None):
            self._admit(channel, visit)  # so that it is named
        candidate = self._forks.pop(channel)
        for task in self._planner.drop(candidate) if candidate else ():
            self._starts.pop(task, None)
            if news := self._news.pop(task, None):
                self._count(task, news)
                self._save_all(task, self._follower.list_last_records(task, news))
            self._skips.add_task(task, reason, is_news=not self._is_skipped.is_set())
        with suppress(OSError):
            channel.socket.shutdown(socket.SHUT_WR)
        self._leaving.append(channel)

    def _see_off(self, ready: list[DevChannel]) -> None:
        """Close the channels of the leaving forks that have ended."""
        for channel in [channel for channel in ready if channel in self._leaving]:
            with suppress(ConnectionError):
                if channel.socket.recv(2**16):  # a late result; the fork is still there
                    continue
            self._leaving.remove(channel)
            channel.close()

    def _save(self, record: Record, visit: Visit | None = None) -> None:
        # By the time of the request, the record's lines are found after an edit.
        moment_ns = visit.start_ns if visit else time.time_ns()
        store_record(self._store, record, visit.service if visit else self._service, moment_ns)


def _is_worth_naming(task: Task, result: Result) -> bool:
    """Return whether the user should hear why this task has failed."""
    if not result.error:
        return False
    if task.purpose is Purpose.CONFIRM:
        return False  # its record has the reason
    if all(visit.request.method == "GET" and not visit.writes for visit in task.visits):
        return False  # nearly always, such a page only fills its cache
    if task.purpose is Purpose.TRIAL:  # only a new call shows that its request has more to do
        return result.error.kind == NOT_RECORDED
    return True


def _wait_for(channels: list[DevChannel], seconds: float) -> list[DevChannel]:
    poll = select.poll()
    for channel in channels:
        poll.register(channel.descriptor, select.POLLIN)
    ready = dict(poll.poll(seconds * 1000))
    return [channel for channel in channels if channel.descriptor in ready]
