"""`execute`: tasks in parallel, on request also alone, and what that says of the speed-up.

Decides the order: in parallel first, so that nothing is run twice that failed or took too long,
and so that the second run, alone, has the warmer caches: a speed-up is not flattered. Refuses to
know how workers work.
"""

from __future__ import annotations

import asyncio
import os
import sys
from collections.abc import Iterable
from contextlib import AbstractContextManager
from typing import Final, Literal

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.runtime.parallel.outcomes import Baseline, Execution, Task
from spanproof.runtime.parallel.work import Merge, Team, Work
from spanproof.vocabulary import parallel as names

WORKERS_MAX: Final = 10_000

Wanted = Baseline | Literal["measure"] | None


def execute(
    tasks: Iterable[Task],
    *,
    on: str = names.THREADS,
    workers: int | None = None,
    baseline: Wanted = None,
    merge: Merge | None = None,
    timeout_s: float | None = None,
    name: str = "",
    tracer: Tracer | None = None,
) -> Execution:
    """Run each task once, in parallel, and trace them. With a baseline, report the speed-up.

    - `tasks`: functions that take no arguments.
    - `on`: "threads", "processes" (tasks are pickled), "asyncio" (tasks return awaitables), or
      "free-threads", which requires a Python without the global interpreter lock.
    - `workers`: how many tasks run concurrently. The default is the number of processors.
    - `baseline`: with "measure", tasks that all succeed **run a second time**, one after another,
      to measure the sequential time. A `Baseline` from an earlier execution is used without
      measuring again, and the span records this. With None, no speed-up is reported.
    - `merge`: a function that receives all results. It is the serial part of the work, and counts
      towards both the parallel and the sequential time.
    - `timeout_s`: unfinished tasks are abandoned after this many seconds. On threads, they continue
      to run in the background.
    - `tracer`: records a `parallel_execution` span with a child for each task. The default is the
      global provider's tracer.

    A failing task does not stop the others. The `results` property of the returned `Execution`
    raises the tasks' errors.

    Raises UsageError if the tasks, the number of workers or the baseline are invalid.
    """
    work = Work(tasks=list(tasks), merge=merge, name=name, tracer=tracer)
    n = _checked(work, workers, baseline)
    if on == names.ASYNCIO:
        return asyncio.run(on_loop(work, n, baseline, timeout_s))
    with team_of(on, n, work.tasks[0]) as team:
        return with_team(work, n, team, executor_of(on), baseline, timeout_s)


def with_team(
    work: Work,
    workers: int,
    team: Team,
    executor: str,
    baseline: Wanted,
    timeout_s: float | None = None,
) -> Execution:
    """Run it on some of a team's workers, then alone if that is to be measured."""
    pending = work.on(executor, workers, team, timeout_s)
    return pending.against(work.alone(pending) if baseline == "measure" else baseline)


async def execute_async(
    tasks: Iterable[Task],
    *,
    workers: int | None = None,
    baseline: Wanted = None,
    merge: Merge | None = None,
    timeout_s: float | None = None,
    name: str = "",
    tracer: Tracer | None = None,
) -> Execution:
    """Run tasks as `execute(on="asyncio")` does, in an event loop that is already running."""
    work = Work(tasks=list(tasks), merge=merge, name=name, tracer=tracer)
    return await on_loop(work, _checked(work, workers, baseline), baseline, timeout_s)


async def on_loop(
    work: Work, workers: int, baseline: Wanted, timeout_s: float | None = None
) -> Execution:
    """The same on the running event loop."""
    pending = await work.on_loop(workers, timeout_s)
    return pending.against(await work.alone_on_loop(pending) if baseline == "measure" else baseline)


def team_of(on: str, workers: int, first: Task) -> AbstractContextManager[Team]:
    """Workers of that kind, not yet started. Raises UsageError where there are none such."""
    if executor_of(on) == names.PROCESSES:
        from spanproof.runtime.parallel.processes import Processes

        return Processes(workers, first)
    from spanproof.runtime.parallel.threads import Threads

    return Threads(workers)


def executor_of(on: str) -> str:
    """What that is called here: threads run at once where no global lock keeps them from it."""
    if on not in names.EXECUTORS:
        raise UsageError(f"unknown executor {on!r}", f"one of {', '.join(names.EXECUTORS)}")
    if on not in (names.THREADS, names.FREE_THREADS):
        return on
    locked = getattr(sys, "_is_gil_enabled", lambda: True)()
    if on == names.FREE_THREADS and locked:
        raise UsageError(
            "this Python has a global lock: its threads run one at a time",
            "run a free-threaded build (python3.14t), or ask for processes",
        )
    return names.THREADS if locked else names.FREE_THREADS


def processors() -> int:
    """How many this process may use."""
    if hasattr(os, "sched_getaffinity"):
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1


def _checked(work: Work, workers: int | None, baseline: Wanted) -> int:
    n = processors() if workers is None else workers
    if not 1 <= n <= WORKERS_MAX:
        raise UsageError(f"{n} workers", f"from 1 to {WORKERS_MAX:,} are possible")
    if not work.tasks:
        raise UsageError("there are no tasks to run")
    for number, task in enumerate(work.tasks):
        if not callable(task):
            raise UsageError(
                f"task {number} is {task!r}, and cannot be called",
                "give functions, not what they return: functools.partial(resize, image)",
            )
    if isinstance(baseline, Baseline) and baseline.task_count != len(work.tasks):
        raise UsageError(
            f"the baseline has {baseline.task_count} tasks, but this run has {len(work.tasks)}",
            "measure a baseline for these tasks",
        )
    return n
