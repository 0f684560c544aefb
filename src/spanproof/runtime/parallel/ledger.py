"""What has become of each task of one execution, written down as spans while it runs.

Decides the spans' names, parents and attributes, and that the first to say how a task ended is
believed: a thread that was given up may still come back. Refuses to know how tasks are run.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from time import perf_counter_ns, time_ns
from typing import Any

from opentelemetry.context import Context
from opentelemetry.trace import Link, SpanContext, Status, StatusCode, Tracer, set_span_in_context

from spanproof.runtime.parallel.carried import SpanRecord, replay
from spanproof.runtime.parallel.doing import Done
from spanproof.runtime.parallel.outcomes import Task, TaskRun
from spanproof.runtime.recording import Span, SpanWriter, here
from spanproof.vocabulary import parallel as names

Fields = dict[str, Any]


class Ledger(SpanWriter):
    """Runs its own clock, from when it is made until `stop`.

    A driver calls `began` where a worker has a task, runs the task in the context that this gives,
    and calls `ended`; several threads may do so at once.
    """

    __slots__ = ("_begun", "_open", "_start_ns", "home", "runs", "span", "total_ns")

    def __init__(
        self,
        name: str,
        tasks: Sequence[Task],
        fields: Fields,
        tracer: Tracer | None = None,
        links: Sequence[SpanContext] = (),
    ) -> None:
        super().__init__(tracer)
        above = self.context()
        self.runs: list[TaskRun | None] = [None] * len(tasks)
        self._open: dict[int, tuple[Span, int, int]] = {}
        # The span gets these very times, since the claimed speed-up is checked against its length.
        self._begun, self._start_ns = perf_counter_ns(), time_ns()
        fields = {names.TASK_COUNT: len(tasks)} | fields
        self.span = self._started(name, above, fields, links, self._start_ns)
        self.home = set_span_in_context(self.span, above)
        self.total_ns = 0

    def _started(
        self,
        name: str,
        parent: Context,
        fields: Fields,
        links: Sequence[SpanContext] = (),
        start_ns: int | None = None,
    ) -> Span:
        before, here.writing = here.writing, True
        try:
            linked = [Link(context) for context in links]
            return self._tracer.start_span(
                name, parent, attributes=fields, links=linked, start_time=start_ns
            )
        finally:
            here.writing = before

    # -- tasks

    def began(self, number: int, worker: int) -> Context:
        """A worker has the task; the context to run it in, the task's span current."""
        span = self._started(f"{names.TASK}{number}", self.home, {names.WORKER: worker})
        self._open[number] = span, worker, time_ns()
        return set_span_in_context(span, self.home)

    def ended(self, number: int, done: Done, told: Sequence[SpanRecord] = ()) -> None:
        """The task has ended; `told`: spans that it made in another process."""
        span, worker, since_ns = self._open.pop(number, (None, -1, 0))  # one step: never torn
        if span is None:
            return
        if not done.start_ns:  # its worker cannot say: it is gone
            done = done._replace(start_ns=since_ns, duration_ns=time_ns() - since_ns)
        self.runs[number] = TaskRun(
            number=number,
            outcome=done.outcome,
            worker=worker,
            start_ns=done.start_ns,
            duration_ns=done.duration_ns,
            cpu_ns=done.cpu_ns,
            result=done.result,
            error=done.error,
        )
        end_ns = done.start_ns + done.duration_ns
        before, here.writing = here.writing, True
        try:
            if told:
                replay(told, self._tracer, set_span_in_context(span, self.home))
            fields: Fields = {names.DURATION_MS: done.duration_ns / 1e6, names.RESULT: done.outcome}
            if done.cpu_ns is not None:
                fields[names.CPU_TIME_MS] = done.cpu_ns / 1e6
            span.set_attributes(fields)
            if done.outcome != names.OK:
                if done.error is not None:
                    span.record_exception(done.error, timestamp=end_ns)
                span.set_status(Status(StatusCode.ERROR, repr(done.error or done.outcome)))
            span.end(end_ns)
        finally:
            here.writing = before

    # -- the whole

    @contextmanager
    def merging(self) -> Iterator[None]:
        """The caller makes one of all results."""
        span = self._started(names.MERGE, self.home, {})
        try:
            yield
        finally:
            span.end()

    def stop(self, outcome: str = names.CANCELLED) -> tuple[TaskRun, ...]:
        """Stop the clock. What is still running has this outcome, what was not begun none."""
        self.total_ns = perf_counter_ns() - self._begun
        for number in sorted(self._open.copy()):
            self.ended(number, Done(outcome, 0, 0, None))
        return tuple(
            run or TaskRun(number=number, outcome=names.CANCELLED)
            for number, run in enumerate(self.runs)
        )

    def close(self, fields: Fields, error: str = "") -> None:
        """End the span when the clock stopped, with what is known only now."""
        before, here.writing = here.writing, True
        try:
            self.span.set_attributes({names.TOTAL_TIME_MS: self.total_ns / 1e6} | fields)
            if error:
                self.span.set_status(Status(StatusCode.ERROR, error))
            self.span.end(self._start_ns + self.total_ns)
        finally:
            here.writing = before
