"""Tasks in parallel → their traces → what these say of how the work scales."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from spanproof.errors import UsageError
from spanproof.recording import Recording
from spanproof.runtime.parallel.outcomes import Execution
from spanproof.runtime.parallel.series import TASKS_MAX, series
from spanproof.runtime.parallel.work import Work
from spanproof.runtime.parallel.workloads import tasks_of
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.recorder.sinks import form_of
from spanproof.topics.speed.scaling.answer import scaling
from spanproof.topics.speed.scaling.report import ScalingReport


def run_parallel(
    name: str,
    *,
    on: str = "threads",
    workers: Sequence[int] = (1, 2, 4, 8),
    tasks: int = 32,
    grow: bool = False,
    repeats: int = 5,
    timeout_s: float | None = None,
    output: str | None = None,
    seed: int = 0,
    progress: Callable[[str], None] | None = None,
) -> ScalingReport:
    """Run a workload, or `module:function`, on each number of workers: `spanproof run parallel`.

    `grow`: so many tasks for each worker, instead of in all. `output`: where the traces are kept
    (OTLP, by the ending); it is written also when a run is interrupted. Raises UsageError for what
    does not exist, and what a task raised if one did.
    """
    if not 1 <= tasks * (max(workers) if grow else 1) <= TASKS_MAX:
        raise UsageError(f"{tasks:,} tasks", f"from 1 to {TASKS_MAX:,} are possible")
    recorder = Recorder({"service.name": "spanproof"}, spans_max=10 * TASKS_MAX, environment={})
    if output is not None:
        from pathlib import Path

        from spanproof.formats.otlp.protobuf_writer import encode

        form_of(Path(output))  # fail now, not when there is something to lose
        encode(recorder.table())  # loads what that needs: a task that never ends would slow it down
    tracer = recorder.get_tracer("spanproof.parallel")

    def work(n: int) -> Work:
        made, merge = tasks_of(name, tasks * n if grow else tasks, on)
        return Work(tasks=made, merge=merge, name=name, tracer=tracer)

    n_runs, wrong = len(set(workers)) * repeats, None
    try:
        runs = series(
            work, on=on, workers=workers, repeats=repeats, timeout_s=timeout_s, seed=seed
        )  # fmt: skip
        for i, execution in enumerate(runs, 1):
            if progress:
                progress(f"run {i} of {n_runs}: {_said(execution)}")
            wrong = None if execution.whole else execution
    finally:
        if output is not None:
            with _hurried():
                recorder.dump(output)
    if wrong is not None:
        _raise(wrong, name)
    return scaling(Recording(recorder.table(), config=False, progress=progress))


@contextmanager
def _hurried() -> Iterator[None]:
    """Tasks that were given up may still compute on threads; they let go of Python sooner now."""
    before_s = sys.getswitchinterval()
    sys.setswitchinterval(1e-5)
    try:
        yield
    finally:
        sys.setswitchinterval(before_s)


def _said(execution: Execution) -> str:
    speedup = "" if execution.speedup is None else f", speed-up {execution.speedup:.3g}"
    return f"{execution.workers} workers{speedup}"


def _raise(execution: Execution, name: str) -> None:
    """What went wrong first, as the caller's mistake: the tasks are his."""
    try:
        _ = execution.results
    except BaseExceptionGroup as group:
        first = group.exceptions[0]
        raise UsageError(
            f"{name}: {group.message} failed; first error: {first!r}",
            "keep the spans with --traces FILE to see every error",
        ) from group
