"""One task, done and timed where it stands: in a thread, a process, or the caller itself.

Decides what counts as its time, and that whatever it raises is an outcome. Refuses to know spans.
"""

from __future__ import annotations

from inspect import iscoroutine
from threading import current_thread, main_thread
from time import perf_counter_ns, thread_time_ns, time_ns
from typing import Any, NamedTuple

from spanproof.runtime.parallel.outcomes import Task
from spanproof.vocabulary.parallel import FAILED, OK


class Done(NamedTuple):
    """What a `TaskRun` says of the task itself."""

    outcome: str
    start_ns: int
    duration_ns: int
    cpu_ns: int | None
    result: Any = None
    error: BaseException | None = None


class Clock:
    """Runs from when it is made; wall time for the start, a steady clock for the length."""

    def __init__(self) -> None:
        self.start_ns, self._begun, self._cpu = time_ns(), perf_counter_ns(), thread_time_ns()

    def done(
        self, result: Any = None, error: BaseException | None = None, *, alone: bool = True
    ) -> Done:
        """The task has ended; `alone`: all that its thread did meanwhile was the task's."""
        cpu_ns = thread_time_ns() - self._cpu if alone else None
        outcome = OK if error is None else FAILED
        passed_ns = perf_counter_ns() - self._begun
        return Done(outcome, self.start_ns, passed_ns, cpu_ns, result, error)


def do(task: Task) -> Done:
    """Call it. Only an interrupt of the main thread is raised: it ends the program."""
    clock = Clock()
    try:
        result = task()
    except BaseException as error:
        if isinstance(error, KeyboardInterrupt) and current_thread() is main_thread():
            raise
        return clock.done(error=error)
    if iscoroutine(result):
        result.close()
        return clock.done(error=TypeError("the task is a coroutine: run it on asyncio"))
    return clock.done(result)


async def do_async(task: Task, *, alone: bool) -> Done:
    """Call it and await what it gives. Raises only what ends the program, or this coroutine."""
    from asyncio import CancelledError

    clock = Clock()
    try:
        awaitable = task()
        if not hasattr(awaitable, "__await__"):
            message = 'the task gives nothing to await: run it on threads, with on="threads"'
            return clock.done(error=TypeError(message))
        result = await awaitable
    except (KeyboardInterrupt, CancelledError):
        raise
    except BaseException as error:  # noqa: BLE001 - told by the outcome
        return clock.done(error=error, alone=alone)
    return clock.done(result, alone=alone)
