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
    """Runs tasks at once, as a span `parallel_execution` with one below it for each.

    `on` and `workers` as for `spanproof.runtime.parallel.execute`; on asyncio, all tasks begin at
    once unless `workers` is given. `execution` is the latest, with its `speedup` and `efficiency`.
    """

    def __init__(
        self, tracer: Tracer | None = None, *, on: str = ASYNCIO, workers: int | None = None
    ) -> None:
        self._tracer, self._on, self._workers = tracer, on, workers
        self.execution: Execution | None = None

    async def trace_parallel(
        self, tasks: Iterable[Task | Awaitable[Any]], *, baseline: Wanted = "measure"
    ) -> list[Any]:
        """What each task gave, in their order. Raises an ExceptionGroup of what they raised.

        Functions **run twice**, the second time one after another, to measure the speed-up;
        `baseline=None` runs them once. A coroutine can only run once, and so has no speed-up
        unless a `Baseline` is given.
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
