"""Section 3.4.1, parallel tasks: `ParallelPerformanceTracer`.

The document assumes 100 ms for each task alone; here that time is measured, or not claimed.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterable
from functools import partial
from inspect import isawaitable
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime.parallel import Execution, execute, execute_async
from spanproof.runtime.parallel.executing import WORKERS_MAX, Wanted
from spanproof.runtime.parallel.outcomes import Task
from spanproof.vocabulary.parallel import ASYNCIO


class ParallelPerformanceTracer:
    """Run tasks concurrently in a `parallel_execution` span, with a child span for each task.

    `on` and `workers` are as for `spanproof.runtime.parallel.execute`, except that on asyncio all
    tasks start together unless `workers` is given. The attribute `execution` is the most recent
    `Execution`, which has a `speedup` and an `efficiency` if it has a baseline.
    """

    def __init__(
        self, tracer: Tracer | None = None, *, on: str = ASYNCIO, workers: int | None = None
    ) -> None:
        self._tracer, self._on, self._workers = tracer, on, workers
        self.execution: Execution | None = None

    async def trace_parallel(
        self, tasks: Iterable[Task | Awaitable[Any]], *, baseline: Wanted = None
    ) -> list[Any]:
        """Run the tasks and return their results in order.

        Each runs once. With `baseline="measure"`, functions run a second time, sequentially, to
        measure the speed-up. A coroutine can run only once, so it has no speed-up figure unless
        you pass a `Baseline`.

        Raises an ExceptionGroup if any task raises an exception.
        """
        given = list(tasks)
        if not given:
            return []
        if baseline == "measure" and any(map(isawaitable, given)):
            baseline = None
        calls = [partial(_itself, task) if isawaitable(task) else task for task in given]
        how: dict[str, Any] = {
            "workers": self._workers,
            "baseline": baseline,
            "tracer": self._tracer,
        }
        if self._on == ASYNCIO:
            if self._workers is None:
                how["workers"] = min(len(calls), WORKERS_MAX)
            execution = await execute_async(calls, **how)
        else:
            execution = await asyncio.to_thread(execute, calls, on=self._on, **how)
        self.execution = execution
        return execution.results


def _itself(task: Awaitable[Any]) -> Awaitable[Any]:
    return task
