"""The processes that run tasks."""

from __future__ import annotations

import gc
import multiprocessing
import signal
import sys
import threading
from collections.abc import Callable
from functools import partial

import pyarrow as pa

from spanproof.errors import LimitError
from spanproof.guards.workers import Finished, Pool, Recipe, Start
from spanproof.scale.local.allocators import use_one_heap
from spanproof.scale.local.directory import Directory
from spanproof.scale.local.tasks import LESS_MEMORY, Assignment, Runner


class OwnProcess:
    """A pool without workers, for one core or little memory."""

    def __init__(self, directory: Directory) -> None:
        self._runner = Runner(directory)
        self._waiting: list[tuple[int, Assignment]] = []

    @property
    def has_room(self) -> bool:
        return not self._waiting

    def submit(self, number: int, task: Assignment) -> None:
        self._waiting.append((number, task))

    def wait(self) -> list[Finished]:
        number, assignment = self._waiting.pop()
        try:
            self._runner.run(assignment)
        except Exception as error:  # noqa: BLE001 - the engine raises it
            return [Finished(number, None, error)]
        return [Finished(number, None, None)]

    def cancel(self) -> None:
        self._waiting.clear()

    close = cancel


class Workers(Pool):
    def __init__(self, directory: Directory, n_workers: int) -> None:
        recipe = Recipe(
            partial(_prepare, directory),
            _describe_death,
            lambda: Start.FORK if can_fork() else Start.FRESH,
            (directory.descriptor, directory.lock),
            {"OPENBLAS_NUM_THREADS": "1"},
        )
        super().__init__(recipe, n_workers)

    def submit(self, number: int, task: object) -> None:
        try:
            super().submit(number, task)
        except OSError as error:
            hint = "a smaller --memory needs fewer workers"
            raise LimitError(f"cannot start a worker process: {error.strerror}", "", hint) from None


def can_fork() -> bool:
    """Whether no other thread may hold a lock that a forked worker needs.

    The thread that shows progress locks only the standard streams, which a worker replaces. The
    clients of object storage have threads and connections that Python does not see.
    """
    if multiprocessing.current_process().daemon:  # `multiprocessing` allows it no children
        return False
    others = {each.name for each in threading.enumerate() if each is not threading.current_thread()}
    return sys.platform == "linux" and others <= {"progress"} and "pyarrow.fs" not in sys.modules


def _prepare(directory: Directory) -> Callable[[Assignment], None]:
    gc.freeze()  # a collection would copy the pages that are shared with the driver
    pa.set_cpu_count(1)
    use_one_heap()
    return Runner(directory).run


def _describe_death(code: int) -> Exception:
    if code == -signal.SIGKILL:
        found = "a worker was killed, probably because the system ran out of memory"
        return LimitError(found, "", LESS_MEMORY)
    if -code in (signal.SIGTERM, signal.SIGHUP, signal.SIGXCPU):
        return LimitError(f"a worker was ended by {signal.Signals(-code).name}")
    cause = f"signal {-code}" if code < 0 else f"status {code}"
    return RuntimeError(f"a worker ended with {cause}")
