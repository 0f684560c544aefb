"""Run tasks in parallel, trace them, and measure the speed-up.

    from functools import partial
    from spanproof.runtime.parallel import execute

    tasks = [partial(resize, image) for image in images]
    execution = execute(tasks, on="processes", workers=4, baseline="measure")
    execution.results, execution.speedup, execution.efficiency

`executing` has what a program calls, `work` the steps of one execution and `ledger` its spans;
`threads`, `processes` and `aio` are the three kinds of workers, `workloads` tasks to try them on.
Source: SYSTEMS 4.1; Amdahl 1967 for what a speed-up is measured against.
"""

from spanproof.runtime.parallel.executing import execute, execute_async
from spanproof.runtime.parallel.outcomes import Baseline, Execution, TaskRun

__all__ = ["Baseline", "Execution", "TaskRun", "execute", "execute_async"]
