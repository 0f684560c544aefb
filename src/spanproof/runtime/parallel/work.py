"""One execution from its first task to what its span says: the steps that all ways have in common.

Decides where the clock starts and stops, and when a speed-up is told. Refuses to know how workers
work, and who asked.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Protocol

from opentelemetry.context import attach, detach
from opentelemetry.trace import Tracer

from spanproof.runtime.parallel import aio
from spanproof.runtime.parallel.doing import do, do_async
from spanproof.runtime.parallel.ledger import Ledger
from spanproof.runtime.parallel.outcomes import Baseline, Execution, Task, TaskRun, results_of
from spanproof.vocabulary import parallel as names

Merge = Callable[[list[Any]], Any]


class Team(Protocol):
    """Workers that are ready."""

    def run(self, tasks: list[Task], workers: int, ledger: Ledger, timeout_s: float | None) -> bool:
        """Run them all on so many of the workers; False if the time was up before."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Work:
    """What is to be run, and how it is told."""

    tasks: list[Task]
    merge: Merge | None = None
    name: str = ""
    tracer: Tracer | None = None

    def on(self, executor: str, workers: int, team: Team, timeout_s: float | None) -> Pending:
        """Run it with that team. Raises UsageError for tasks that cannot be run so."""
        ledger = self._ledger(executor, workers)
        in_time = False
        try:
            in_time = team.run(self.tasks, workers, ledger, timeout_s)
            return self._ended(ledger, executor, workers, in_time=in_time)
        except BaseException as error:
            self._broken(ledger, error)
            raise

    async def on_loop(self, workers: int, timeout_s: float | None) -> Pending:
        """The same on the running event loop."""
        ledger = self._ledger(names.ASYNCIO, workers)
        try:
            in_time = await aio.run(self.tasks, workers, ledger, timeout_s)
            return self._ended(ledger, names.ASYNCIO, workers, in_time=in_time)
        except BaseException as error:
            self._broken(ledger, error)
            raise

    def alone(self, pending: Pending) -> Baseline | None:
        """How long the tasks take one after another, here; None if one of them fails."""
        if not pending.execution.whole:
            return None
        ledger = self._ledger_alone(pending)
        try:
            for number, task in enumerate(self.tasks):
                token = attach(ledger.began(number, 0))
                try:
                    ledger.ended(number, do(task))
                finally:
                    detach(token)
            return self._baseline(ledger)
        except BaseException as error:
            self._broken(ledger, error)
            raise

    async def alone_on_loop(self, pending: Pending) -> Baseline | None:
        """The same for tasks that are awaited."""
        if not pending.execution.whole:
            return None
        ledger = self._ledger_alone(pending)
        try:
            for number, task in enumerate(self.tasks):
                token = attach(ledger.began(number, 0))
                try:
                    ledger.ended(number, await do_async(task, alone=True))
                finally:
                    detach(token)
            return self._baseline(ledger)
        except BaseException as error:
            self._broken(ledger, error)
            raise

    # -- steps that all of them share

    def _ledger(self, executor: str, workers: int) -> Ledger:
        fields = {names.WORKERS: workers, **self._fields(executor)}
        return Ledger(names.PARALLEL_EXECUTION, self.tasks, fields, self.tracer)

    def _ledger_alone(self, pending: Pending) -> Ledger:
        """Of the baseline, which links to what is compared with it."""
        fields = self._fields(pending.execution.executor)
        links = [pending.ledger.span.get_span_context()]
        return Ledger(names.SEQUENTIAL_EXECUTION, self.tasks, fields, self.tracer, links)

    def _fields(self, executor: str) -> dict[str, Any]:
        return {names.EXECUTOR: executor} | ({names.WORKLOAD: self.name} if self.name else {})

    def _ended(self, ledger: Ledger, executor: str, workers: int, *, in_time: bool) -> Pending:
        merged = self._merged(ledger)
        runs = ledger.stop(names.CANCELLED if in_time else names.TIMEOUT)
        execution = Execution(
            executor=executor, workers=workers, tasks=runs, total_ns=ledger.total_ns, merged=merged
        )
        return Pending(ledger, execution)

    def _baseline(self, ledger: Ledger) -> Baseline | None:
        self._merged(ledger)
        runs = ledger.stop()
        ledger.close({}, error=_wrong(runs))
        if _wrong(runs):
            return None
        return Baseline(
            task_count=len(runs),
            total_ns=ledger.total_ns,
            source=names.MEASURED,
        )

    def _merged(self, ledger: Ledger) -> Any:
        """What the caller makes of the results, as a part of the whole; None if one is missing."""
        runs = tuple(run for run in ledger.runs if run is not None and run.outcome == names.OK)
        if self.merge is None or len(runs) < len(self.tasks):
            return None
        with ledger.merging():
            return self.merge(results_of(runs))

    def _broken(self, ledger: Ledger, error: BaseException) -> None:
        """The execution ends here, and its spans with it."""
        ledger.stop()
        ledger.close({}, error=repr(error))


@dataclass(frozen=True, slots=True)
class Pending:
    """An execution whose span is still to be told what it compares with."""

    ledger: Ledger
    execution: Execution

    def against(self, baseline: Baseline | None) -> Execution:
        """The execution with its speed-up, if that can be told. Ends the span."""
        execution = replace(self.execution, baseline=baseline)
        fields: dict[str, Any] = {}
        if baseline is not None:
            fields[names.SEQUENTIAL_TIME_MS] = baseline.total_ns / 1e6
            fields[names.SEQUENTIAL_SOURCE] = baseline.source
        if execution.speedup is not None and execution.efficiency is not None:
            fields[names.SPEEDUP] = execution.speedup
            fields[names.EFFICIENCY] = execution.efficiency
        self.ledger.close(fields, _wrong(execution.tasks))
        return execution


def _wrong(runs: tuple[TaskRun, ...]) -> str:
    n = sum(run.outcome != names.OK for run in runs)
    return f"{n} of {len(runs)} tasks failed" if n else ""
