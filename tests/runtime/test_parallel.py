"""Tasks run in parallel: all of them, not more at once than workers, and every one told."""

from __future__ import annotations

import asyncio
import multiprocessing
import subprocess
import sys
from functools import partial
from threading import Barrier, Event, Lock

import pytest
from opentelemetry import baggage, trace
from opentelemetry.context import attach, detach
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.support import parallel_tasks as tasks
from tests.support.paths import ROOT

import spanproof
from spanproof.errors import UsageError
from spanproof.runtime.parallel import Baseline, execute, execute_async, threads
from spanproof.runtime.parallel.executing import executor_of
from spanproof.runtime.parallel.workloads import WORKLOADS, tasks_of
from spanproof.runtime.recorder import Recorder

LONG_S = 120.0  # a test that needs it has found a mistake


class Exported:
    """Spans of the official SDK, by name."""

    def __init__(self) -> None:
        self._exporter = InMemorySpanExporter()
        provider = TracerProvider()
        provider.add_span_processor(SimpleSpanProcessor(self._exporter))
        self.tracer = provider.get_tracer("tests")

    def all(self):
        return self._exporter.get_finished_spans()

    def __getitem__(self, name):
        (span,) = [span for span in self.all() if span.name == name]
        return span

    def below(self, name):
        """Names of the spans whose parent is called so, sorted."""
        ids = {span.context.span_id for span in self.all() if span.name == name}
        return sorted(
            span.name for span in self.all() if span.parent and span.parent.span_id in ids
        )


async def awaited(number: int) -> int:
    await asyncio.sleep(0)
    return 2 * number


def some(on: str, n: int):
    return [partial(awaited if on == "asyncio" else tasks.double, i) for i in range(n)]


# -- what is told


@pytest.mark.integration
@pytest.mark.parametrize("on", ["threads", "processes", "asyncio"])
def test_results_come_in_order_and_every_task_has_a_span(on):
    told = Exported()
    execution = execute(
        some(on, 5), on=on, workers=2, tracer=told.tracer, name="doubling", baseline="measure"
    )
    assert execution.results == [0, 2, 4, 6, 8]
    assert execution.executor == (executor_of("threads") if on == "threads" else on)
    whole = told["parallel_execution"]
    assert told.below("parallel_execution") == [f"task_{i}" for i in range(5)]
    said = dict(whole.attributes)
    assert said["task_count"] == 5
    assert said["spanproof.workers"] == 2
    assert said["spanproof.workload"] == "doubling"
    assert said["spanproof.sequential_source"] == "measured"
    assert said["speedup"] == pytest.approx(
        said["spanproof.sequential_time_ms"] / said["total_time_ms"]
    )
    assert said["efficiency"] == said["speedup"] / 2
    assert (said["speedup"], said["efficiency"]) == (execution.speedup, execution.efficiency)
    alone = told["spanproof.sequential_execution"]
    assert [link.context for link in alone.links] == [whole.context]
    assert alone.start_time >= whole.end_time
    assert told.below("spanproof.sequential_execution") == [f"task_{i}" for i in range(5)]


@pytest.mark.integration
def test_spans_of_worker_processes_come_back():
    told = Exported()
    execute(some("processes", 2), on="processes", workers=2, tracer=told.tracer, baseline=None)
    assert told.below("task_0") == told.below("task_1") == ["outer"]
    assert told.below("outer") == ["inner", "inner"]
    outer = next(span for span in told.all() if dict(span.attributes).get("number") == 1)
    assert outer.attributes["otel.scope.name"] == "tests.tasks"
    assert outer.status.status_code is trace.StatusCode.OK
    assert told["parallel_execution"].start_time <= outer.start_time <= outer.end_time
    inner = next(s for s in told.all() if s.name == "inner" and s.parent == outer.context)
    assert inner.kind is trace.SpanKind.CLIENT
    assert [event.name for event in inner.events] == ["doubled"]


@pytest.mark.integration
@pytest.mark.parametrize("on", ["threads", "processes"])
def test_a_task_knows_its_span_and_the_callers_baggage(on):
    told, token = Exported(), attach(baggage.set_baggage("user", "ann"))
    try:
        execution = execute([tasks.where], on=on, workers=1, tracer=told.tracer, baseline=None)
    finally:
        detach(token)
    context = told["task_0"].context
    assert execution.results == [(context.trace_id, context.span_id, "ann")]


def test_an_execution_belongs_to_the_span_that_asked_for_it():
    told = Exported()
    with told.tracer.start_as_current_span("request"):
        execute([int], workers=1, tracer=told.tracer, baseline="measure")
    assert told.below("request") == ["parallel_execution", "spanproof.sequential_execution"]


def test_what_is_recorded_passes_every_check():
    recorder = Recorder({"service.name": "tests"})
    tracer = recorder.get_tracer("tests")
    for on in ("threads", "asyncio"):
        execute(some(on, 4), on=on, workers=2, tracer=tracer, merge=sum, baseline="measure")
    report = spanproof.check(recorder.table(), fail_on="error")
    assert report.verdict is spanproof.Verdict.HOLDS
    # Tasks that do nothing gain nothing, and a machine may be busy: that is no mistake of traces.
    assert set(report.counts) <= {"parallelism.loss", "parallelism.stragglers"}


# -- how many run at once


def test_as_many_run_at_once_as_there_are_workers():
    meeting = Barrier(3)  # nobody passes it before all three are there
    execution = execute(
        [partial(meeting.wait, LONG_S)] * 6, workers=3, timeout_s=LONG_S, baseline=None
    )
    assert execution.whole
    assert {task.worker for task in execution.tasks} == {0, 1, 2}


def test_never_more_run_at_once_than_there_are_workers():
    lock, running, most = Lock(), 0, 0

    async def task():
        nonlocal running, most
        with lock:
            running += 1
            most = max(most, running)
        for _ in range(5):
            await asyncio.sleep(0)
        with lock:
            running -= 1

    assert execute([task] * 20, on="asyncio", workers=3, baseline=None).whole
    assert most == 3


# -- the sequential time


def test_tasks_run_twice_only_to_be_measured():
    calls = []
    task = partial(calls.append, 1)
    measured = execute([task] * 3, workers=2, baseline="measure")
    assert len(calls) == 6
    assert measured.baseline.source == "measured"
    once = execute([task] * 3, workers=2)
    assert len(calls) == 9
    assert (once.speedup, once.efficiency) == (None, None)
    told = Exported()
    later = execute([task] * 3, baseline=measured.baseline.recorded(), tracer=told.tracer)
    assert len(calls) == 12
    assert later.speedup == measured.baseline.total_ns / later.total_ns
    assert told["parallel_execution"].attributes["spanproof.sequential_source"] == "recorded"


def test_merging_is_a_part_of_both():
    told, merged = Exported(), []

    def merge(results):
        merged.append(results)
        return sum(results)

    execution = execute(
        [partial(int, i) for i in range(4)], merge=merge, tracer=told.tracer, baseline="measure"
    )
    assert execution.merged == 6
    assert merged == [[0, 1, 2, 3]] * 2
    for whole in ("parallel_execution", "spanproof.sequential_execution"):
        assert "spanproof.merge" in told.below(whole)


# -- what goes wrong


@pytest.mark.integration
@pytest.mark.parametrize("on", ["threads", "processes"])
def test_a_task_that_fails_stops_no_other(on):
    told = Exported()
    given = [tasks.fail, partial(tasks.double, 4), tasks.fail]
    execution = execute(given, on=on, workers=2, tracer=told.tracer, baseline="measure")
    assert [task.outcome for task in execution.tasks] == ["failed", "ok", "failed"]
    assert execution.speedup is None  # who fails does less
    with pytest.raises(ExceptionGroup, match="2 of 3 tasks") as raised:
        _ = execution.results
    assert [str(error) for error in raised.value.exceptions] == ["no such row"] * 2
    assert told["task_0"].status.status_code is trace.StatusCode.ERROR
    assert [event.name for event in told["task_0"].events] == ["exception"]
    assert "speedup" not in told["parallel_execution"].attributes
    # Nothing that failed is run again.
    assert "spanproof.sequential_execution" not in {span.name for span in told.all()}


@pytest.mark.extended
def test_a_worker_process_that_dies_takes_its_task_alone():
    given = [tasks.vanish, partial(tasks.double, 1), tasks.vanish, partial(tasks.double, 2)]
    execution = execute(given, on="processes", workers=1)
    assert [task.outcome for task in execution.tasks] == ["failed", "ok", "failed", "ok"]
    assert "exit status 3" in str(execution.tasks[0].error)
    assert execution.tasks[3].result == 4
    assert not multiprocessing.active_children()


@pytest.mark.integration
def test_what_cannot_travel_is_told():
    with pytest.raises(UsageError, match="task 1 cannot be sent to another process"):
        execute([tasks.where, lambda: None], on="processes", workers=1)
    given = [tasks.gives_a_function, tasks.fail_stubbornly]
    function, stubborn = execute(given, on="processes", workers=1).tasks
    assert "the result, a function, cannot be sent back" in str(function.error)
    assert isinstance(stubborn.error, RuntimeError)
    assert str(stubborn.error) == "StubbornError: no row"
    assert not multiprocessing.active_children()


def test_a_thread_that_is_given_up_may_come_back_late(monkeypatch):
    begun, gate, late = Event(), Event(), Event()

    def times():  # the time is up when the task has begun, however long that takes
        yield 0.0
        yield 10.0 * begun.wait(LONG_S)

    monkeypatch.setattr(threads, "monotonic", times().__next__)

    def hang():
        begun.set()
        gate.wait()
        late.set()
        return "late"

    told = Exported()
    execution = execute([hang, int], workers=1, timeout_s=5, tracer=told.tracer)
    gate.set()
    assert late.wait(LONG_S)
    assert [task.outcome for task in execution.tasks] == ["timeout", "cancelled"]
    assert told["task_0"].attributes["result"] == "timeout"
    with pytest.raises(ExceptionGroup) as raised:
        _ = execution.results
    assert [type(error) for error in raised.value.exceptions] == [TimeoutError] * 2


@pytest.mark.integration
def test_a_process_that_is_given_up_ends():
    execution = execute([tasks.hang] * 3, on="processes", workers=2, timeout_s=0.01)
    assert [task.outcome for task in execution.tasks] == ["timeout", "timeout", "cancelled"]
    assert not multiprocessing.active_children()


def test_a_coroutine_that_is_given_up_is_cancelled():
    cleaned = []

    async def hang():
        try:
            await asyncio.Event().wait()
        finally:
            cleaned.append(True)

    execution = execute([hang], on="asyncio", workers=1, timeout_s=0.01)
    assert (execution.tasks[0].outcome, cleaned) == ("timeout", [True])


def test_who_awaits_an_execution_may_be_cancelled():
    cleaned, told = [], Exported()

    async def program():
        begun = asyncio.Event()

        async def hang():
            begun.set()
            try:
                await asyncio.Event().wait()
            finally:
                cleaned.append(True)

        execution = asyncio.create_task(execute_async([hang], workers=1, tracer=told.tracer))
        await begun.wait()
        execution.cancel()
        with pytest.raises(asyncio.CancelledError):
            await execution

    asyncio.run(program())
    assert cleaned == [True]
    assert {span.name for span in told.all()} == {"parallel_execution", "task_0"}


@pytest.mark.integration
def test_an_interrupt_ends_the_command_and_keeps_the_traces(tmp_path):
    command = [
        *(sys.executable, "-m", "spanproof", "run", "parallel"),
        *("tests.support.parallel_tasks:interrupt_and_hang", "--workers", "1", "--traces"),
    ]
    traces = tmp_path / "traces.jsonl"
    done = subprocess.run(
        [*command, str(traces)], cwd=ROOT, capture_output=True, timeout=LONG_S, check=False
    )
    assert done.returncode == 130, done.stderr
    assert done.stderr == b"spanproof: interrupted\n"
    names = spanproof.read(traces).spans.column("name").to_pylist()
    assert "parallel_execution" in names


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ({"tasks": []}, "there are no tasks"),
        ({"tasks": [0]}, "task 0 is 0, and cannot be called"),
        ({"on": "fibres"}, "unknown executor 'fibres'"),
        ({"workers": 0}, "0 workers"),
        ({"baseline": Baseline(task_count=2, total_ns=1)}, "the baseline has 2 tasks"),
    ],
)
def test_what_does_not_go_together_is_told(given, said):
    with pytest.raises(UsageError, match=said):
        execute(**{"tasks": [int], **given})


def test_a_task_for_the_other_kind_of_executor_is_told():
    for on, task, said in (("threads", partial(awaited, 1), "run it on asyncio"),
                           ("asyncio", int, "run it on threads")):  # fmt: skip
        (run,) = execute([task], on=on, workers=1).tasks
        assert said in str(run.error)


def test_free_threads_are_not_claimed(monkeypatch):
    monkeypatch.setattr(sys, "_is_gil_enabled", lambda: True, raising=False)
    assert executor_of("threads") == "threads"
    with pytest.raises(UsageError, match="has a global lock"):
        executor_of("free-threads")
    monkeypatch.setattr(sys, "_is_gil_enabled", lambda: False, raising=False)
    assert executor_of("threads") == executor_of("free-threads") == "free-threads"


@pytest.mark.integration
@pytest.mark.parametrize("name", WORKLOADS)
def test_every_workload_runs(name):
    for on in ("threads", "asyncio"):
        given, merge = tasks_of(name, 2, on)
        assert execute(given, on=on, workers=2, merge=merge, baseline=None).whole


def test_a_function_of_ones_own_gets_the_tasks_number_if_it_wants_it():
    given, _merge = tasks_of("tests.support.parallel_tasks:double", 3, "threads")
    assert [task() for task in given] == [0, 2, 4]
    (task,), _merge = tasks_of("tests.support.parallel_tasks:gives_a_function", 1, "threads")
    assert callable(task())
