"""Is the speed-up that an execution claims that of its times?

With a sequential time it is their ratio. Without one there is a bound: alone, the work takes no
longer than its tasks took here, added up, and the time in which none ran. A task whose span is
missing may have lasted all the time. Source: the work law, Cormen et al., 3rd ed., §27.1.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf, isfinite
from typing import Any, Final

from spanproof.findings.durations import duration, plural
from spanproof.table import Table
from spanproof.topics.speed.scaling.runs import Run
from spanproof.vocabulary import parallel as names

CLAIM_OFF: Final = 0.05  # the part by which a speed-up may be off: times are rounded, clocks differ
SUPERLINEAR: Final = 2  # how many times the bound a sequential time of unknown source may be


class Claims:
    """What the executions of a table say of their speed-ups."""

    def __init__(self, table: Table) -> None:
        self._speedups = table.attribute("spans", names.SPEEDUP)
        self._sources = table.attribute("spans", names.SEQUENTIAL_SOURCE)

    def fault(self, run: Run) -> tuple[str, dict[str, Any]] | None:
        """(message, evidence) of a speed-up that the run's times contradict."""
        claimed = self._claimed(run)
        if claimed is None:
            return None
        if not run.sequential_ns:
            return _beyond_tasks(run, claimed, 1 + CLAIM_OFF)
        real = run.sequential_ns / run.length_ns
        if abs(claimed - real) > CLAIM_OFF * real:
            alone, took = duration(run.sequential_ns), duration(run.length_ns)
            times = f"{took} in parallel, {alone} alone"
            return (
                f"claimed speed-up {claimed:.3g}, measured {real:.3g}: {times}",
                {"claimed": claimed, "speedup": real, "sequential_ns": run.sequential_ns},
            )
        if self._sources[run.row] in (names.MEASURED, names.RECORDED):
            return None
        return _beyond_tasks(run, claimed, SUPERLINEAR)

    def count_open(self, runs: Sequence[Run]) -> int:
        """The claims that only missing spans could bear out."""
        return sum(
            (self._claimed(run) or 0) * run.length_ns > (1 + CLAIM_OFF) * _recorded_ns(run)
            for run in runs
            if not run.sequential_ns and not self.fault(run)
        )

    def _claimed(self, run: Run) -> float | None:
        value = self._speedups[run.row]
        return float(value) if type(value) in (int, float) and isfinite(value) else None


def describe_open(n: int) -> str:
    """Why so many claims stay open; "" for none."""
    needs = f"{names.SEQUENTIAL_TIME_MS}, or {names.TASK_COUNT} and a span for each task"
    return f"{plural(n, 'claimed speed-up')} cannot be checked without {needs}" if n else ""


def _beyond_tasks(run: Run, claimed: float, allowance: float) -> tuple[str, dict[str, Any]] | None:
    most = _speedup_max(run)
    if claimed <= allowance * most:
        return None
    if run.n_recorded >= run.n_tasks > 0:
        why = f"{plural(run.n_recorded, 'task')} took {duration(run.tasks_ns)} in all"
    elif most == run.workers:
        why = f"it had {plural(run.workers or 0, 'worker')}"
    else:
        why = f"it had {plural(run.n_tasks, 'task')}"
    took = duration(run.length_ns)
    return (
        f"claimed speed-up {claimed:.3g}, at most {most:.3g}: {took} in parallel, and {why}",
        {"claimed": claimed, "speedup_max": most, "tasks": run.n_tasks, "tasks_ns": run.tasks_ns},
    )


def _speedup_max(run: Run) -> float:
    recorded = _recorded_ns(run) / run.length_ns
    n_missing = max(run.n_tasks - run.n_recorded, 0) if run.n_tasks else inf
    return max(recorded, min(recorded + n_missing, run.n_tasks or inf, run.workers or inf))


def _recorded_ns(run: Run) -> int:
    """How long what was recorded takes, one thing after another."""
    return run.tasks_ns + run.uncovered_ns
