"""What came of tasks that ran in parallel: values, and the figures that follow from them.

Decides when a speed-up may be told: only of a sequential time that was measured, and only if
every task did all of its work. Refuses to know how tasks are run.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Final

from spanproof.vocabulary.parallel import CANCELLED, FAILED, OK, RECORDED, TIMEOUT

Task = Callable[[], Any]
"""A function without arguments; to run on asyncio, one that gives an awaitable."""

_TELLS: Final = {
    TIMEOUT: "was running when the time was up",
    CANCELLED: "was not started, or was cancelled",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskRun:
    """The outcome and timing of one task.

    `outcome` is "ok", "failed", "cancelled" or "timeout". If the task never started, `worker` is −1
    and `start_ns` is 0. Otherwise `start_ns` is a Unix time. `cpu_ns` is None if the worker runs
    several tasks concurrently.
    """

    number: int
    outcome: str  # ok, failed, cancelled, timeout
    worker: int = -1
    start_ns: int = 0  # Unix time
    duration_ns: int = 0
    cpu_ns: int | None = None  # None where a worker does several things at once
    result: Any = None
    error: BaseException | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Baseline:
    """The time that the tasks took when they ran one after another, with no other work."""

    task_count: int
    total_ns: int
    source: str = RECORDED  # or measured: just before what it is compared with

    def recorded(self) -> Baseline:
        """Return a copy marked as recorded, for use with later executions of the same tasks."""
        return replace(self, source=RECORDED)


@dataclass(frozen=True, slots=True, kw_only=True)
class Execution:
    """The result of running tasks in parallel.

    `tasks` is in the order in which the tasks were given. `merged` is the result of the `merge`
    function, if there was one.
    """

    executor: str  # asyncio, threads, free-threads, processes
    workers: int
    tasks: tuple[TaskRun, ...]
    total_ns: int
    baseline: Baseline | None = None
    merged: Any = None  # what `merge` made of the results

    @property
    def whole(self) -> bool:
        """Whether every task succeeded."""
        return all(task.outcome == OK for task in self.tasks)

    @property
    def speedup(self) -> float | None:
        """The sequential time divided by the parallel time, T₁ / T_p.

        It is None if there is no baseline, or if a task failed and therefore did less work.
        """
        if self.baseline is None or not self.whole or not self.total_ns:
            return None
        return self.baseline.total_ns / self.total_ns

    @property
    def efficiency(self) -> float | None:
        """The speed-up divided by the number of workers, or None if there is no speed-up figure."""
        return None if self.speedup is None else self.speedup / self.workers

    @property
    def results(self) -> list[Any]:
        """The return value of each task. Raises an ExceptionGroup if any task raised an error."""
        return results_of(self.tasks)


def results_of(tasks: tuple[TaskRun, ...]) -> list[Any]:
    """Each task's result, or an ExceptionGroup of all that went wrong."""
    wrong = [_error(task) for task in tasks if task.outcome != OK]
    if wrong:
        raise BaseExceptionGroup(f"{len(wrong)} of {len(tasks)} tasks", wrong)
    return [task.result for task in tasks]


def _error(task: TaskRun) -> BaseException:
    if task.outcome == FAILED and task.error is not None:
        return task.error
    return TimeoutError(f"task {task.number} {_TELLS.get(task.outcome, task.outcome)}")
