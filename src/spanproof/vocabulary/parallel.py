"""The names under which parallel executions are recorded: their spans and attributes.

Decides the spelling, once, for those who run tasks and those who read what came of it, and what
each attribute says. Refuses to know how a speed-up is computed.
"""

from __future__ import annotations

from typing import Final

# -- spans
PARALLEL_EXECUTION: Final = "parallel_execution"
SEQUENTIAL_EXECUTION: Final = "spanproof.sequential_execution"  # the same tasks, alone
TASK: Final = "task_"  # and the task's number, from 0
MERGE: Final = "spanproof.merge"  # what the caller does with all results

# -- attributes
TASK_COUNT: Final = "task_count"
TOTAL_TIME_MS: Final = "total_time_ms"
SPEEDUP: Final = "speedup"
EFFICIENCY: Final = "efficiency"
DURATION_MS: Final = "duration_ms"
RESULT: Final = "result"
WORKERS: Final = "spanproof.workers"
EXECUTOR: Final = "spanproof.executor"
WORKLOAD: Final = "spanproof.workload"
SEQUENTIAL_TIME_MS: Final = "spanproof.sequential_time_ms"
SEQUENTIAL_SOURCE: Final = "spanproof.sequential_source"
WORKER: Final = "spanproof.worker"
CPU_TIME_MS: Final = "spanproof.cpu_time_ms"

ASYNCIO: Final = "asyncio"
THREADS: Final = "threads"
FREE_THREADS: Final = "free-threads"  # threads of a Python without a global lock
PROCESSES: Final = "processes"
EXECUTORS: Final = (ASYNCIO, THREADS, FREE_THREADS, PROCESSES)

MEASURED: Final = "measured"  # just before, by running the same tasks alone
RECORDED: Final = "recorded"  # by an earlier run of them

OK: Final = "ok"
FAILED: Final = "failed"
CANCELLED: Final = "cancelled"
TIMEOUT: Final = "timeout"

_ENDED_WELL: Final = "if every task was ok, and the sequential time is known"
_EXECUTION: Final = {
    TASK_COUNT: "required",
    TOTAL_TIME_MS: "recommended",
    WORKLOAD: "if it has a name",
    EXECUTOR: "recommended",
}

SPANS: Final = {  # span: (from when to when, attributes and how much each is needed)
    PARALLEL_EXECUTION: (
        "lasts from when all workers are ready until every task has ended",
        _EXECUTION
        | {
            WORKERS: "required",
            SEQUENTIAL_TIME_MS: "if it is known",
            SEQUENTIAL_SOURCE: "if it is known",
            SPEEDUP: _ENDED_WELL,
            EFFICIENCY: _ENDED_WELL,
        },
    ),
    SEQUENTIAL_EXECUTION: (
        (
            "runs the same tasks one after another. It links to the parallel execution that it is "
            "the baseline for"
        ),
        _EXECUTION,
    ),
    f"{TASK}<i>": (
        "lasts from when a worker takes task i until the task ends",
        {
            DURATION_MS: "recommended",
            RESULT: "recommended",
            WORKER: "recommended",
            CPU_TIME_MS: "if its worker did nothing else",
        },
    ),
    MERGE: ("covers the merging of the tasks' results", {}),
}

MEANINGS: Final = {  # attribute: (type, what it says, example)
    TASK_COUNT: ("int", "the number of tasks", "32"),
    TOTAL_TIME_MS: (
        "double",
        ("the time from submitting the first task until the last one ends"),
        "41.7",
    ),
    SPEEDUP: ("double", "the sequential time, divided by the total time", "3.1"),
    EFFICIENCY: ("double", "the speed-up, divided by the workers", "0.78"),
    DURATION_MS: ("double", "how long the task itself took", "4.9"),
    RESULT: ("string", f"{OK}, {FAILED}, {CANCELLED}, {TIMEOUT}", OK),
    WORKERS: ("int", "how many tasks could run concurrently", "4"),
    EXECUTOR: ("string", ", ".join(EXECUTORS), THREADS),
    WORKLOAD: ("string", "the workload's name; runs with the same name are compared", "resize"),
    SEQUENTIAL_TIME_MS: ("double", "how long the same tasks took sequentially", "129.3"),
    SEQUENTIAL_SOURCE: (
        "string",
        f"{MEASURED} for this execution, or {RECORDED} by an earlier one",
        MEASURED,
    ),
    WORKER: ("int", "the worker that ran the task, from 0", "2"),
    CPU_TIME_MS: ("double", "processor time of the task", "4.8"),
}
