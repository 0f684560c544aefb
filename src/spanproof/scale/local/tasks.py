"""Runs one task, in a worker or in the driver, and keeps its result in the run's directory."""

from __future__ import annotations

import pickle
from collections.abc import Callable
from contextlib import closing
from typing import Any, Final, NamedTuple

from spanproof.errors import LimitError
from spanproof.scale.local.allocators import Tidier
from spanproof.scale.local.directory import FULL, Directory
from spanproof.scale.local.messages import FileTask, Inbox

LESS_MEMORY: Final = "free some memory or give a smaller --memory; if you gave --parts, raise it"


class Assignment(NamedTuple):
    """`stage` begins the names of the stage's files. `kept_bytes` need not be freed afterwards."""

    stage: str
    number: int
    inboxes: dict[str, Inbox]
    kept_bytes: int


class Outcome(NamedTuple):
    """What a finished task left: its pickled result, and the index of each channel it wrote."""

    result: bytes
    indexes: dict[str, bytes]


def save_work(directory: Directory, stage: str, work: bytes) -> None:
    directory.write(f"{stage}.work", work)


def load_outcome(directory: Directory, stage: str, number: int) -> Outcome | None:
    """None unless the task has finished."""
    data = directory.read(f"{stage}.{number}.done")
    return None if data is None else Outcome(*unpickle(data))


def unpickle(data: bytes) -> Any:
    return pickle.loads(data)  # noqa: S301 - from our own processes, or our private directory


class Runner:
    """Keeps the work of the current stage between its tasks."""

    def __init__(self, directory: Directory) -> None:
        self._directory, self._tidier = directory, Tidier()
        self._works: dict[str, Callable[[FileTask], Any]] = {}

    def run(self, assignment: Assignment) -> None:
        try:
            self._run(assignment.stage, assignment.number, assignment.inboxes)
        except OSError as error:
            if error.errno not in FULL:
                raise
            raise self._directory.explain(error) from None  # the temporary file of a reader
        except MemoryError:
            raise LimitError(
                "a task of the local engine ran out of memory", "", LESS_MEMORY
            ) from None
        finally:
            self._tidier.release(assignment.kept_bytes)

    def _run(self, stage: str, number: int, inboxes: dict[str, Inbox]) -> None:
        if stage not in self._works:
            self._works.clear()
            if (work := self._directory.read(f"{stage}.work")) is None:
                raise self._directory.describe_damage()
            self._works[stage] = unpickle(work)
            del work
        with closing(FileTask(self._directory, stage, number, inboxes)) as task:
            result = pickle.dumps(self._works[stage](task), pickle.HIGHEST_PROTOCOL)
            outcome = pickle.dumps((result, task.finish()), pickle.HIGHEST_PROTOCOL)
        self._directory.write(f"{stage}.{number}.done", outcome)
