"""The framework document's classes do what its sketches do, and `check` judges their spans."""

from __future__ import annotations

import asyncio
import gc
import subprocess
import sys
import threading
import time
import weakref
from functools import partial

import pytest
from opentelemetry.trace import set_span_in_context
from tests.support.notation import table_of

import spanproof
from spanproof import UsageError
from spanproof.framework import (
    ChannelTracer,
    DataRace,
    HappensBeforeAnalyzer,
    LockTracer,
    ParallelPerformanceTracer,
    Strategy,
    SupervisorTracer,
    TracedActor,
    ViolationType,
)
from spanproof.runtime import ActorSystem, Recorder, TracedCell
from spanproof.runtime.channels import ClosedError
from spanproof.runtime.locks import Lock


@pytest.fixture
def recorder():
    return Recorder({"service.name": "shop"})


@pytest.fixture
def tracer(recorder):
    return recorder.get_tracer("test")


def judged(recorder, check):
    """The verdict of that check among all, and every code that was found."""
    report = spanproof.check(recorder.table(open=True))
    [verdict] = [each.verdict.value for each in report.checks if each.check == check]
    return verdict, {finding.code for finding in report.findings}


def said(recorder, span, key):
    table = recorder.table()
    rows = zip(table.spans["name"].to_pylist(), table.attribute("spans", key), strict=True)
    return [value for name, value in rows if name == span]


def one_after_another(*functions):
    """Each in a plain thread: the trace has nothing that orders them."""
    for function in functions:
        thread = threading.Thread(target=function)
        thread.start()
        thread.join()


# -- shared memory


@pytest.mark.parametrize("make", [threading.Lock, threading.RLock])
def test_the_caller_s_own_lock_is_taken_and_written_down(make, recorder, tracer):
    locks, mutex, free = LockTracer(tracer), make(), []
    guard = locks.lock(mutex, "stock")
    one_after_another(lambda: free.append(mutex.acquire(blocking=False)))
    locks.unlock(guard)
    one_after_another(lambda: free.append(mutex.acquire(blocking=False)))
    assert free == [False, True]
    assert said(recorder, "lock_release", "lock_name") == ["stock"]
    assert said(recorder, "lock_acquire", "code.file.path") == [__file__]
    assert judged(recorder, "deadlock") == ("holds", set())
    with pytest.raises(RuntimeError, match="already"):
        locks.unlock(guard)
    gone = weakref.ref(mutex)
    mutex = guard = None
    gc.collect(0)
    assert gone() is None


def test_a_traced_lock_is_written_once_and_other_things_are_refused(recorder, tracer):
    with LockTracer(tracer).lock(Lock(name="own", tracer=tracer), "other"):
        pass
    assert said(recorder, "lock_acquire", "lock_name") == ["own"]
    with pytest.raises(UsageError, match="cannot take a Semaphore"):
        LockTracer(tracer).lock(asyncio.Semaphore())


@pytest.mark.integration
@pytest.mark.parametrize("name", [None, "run.jsonl", "run.pb"])
def test_tasks_that_wait_for_each_other_are_a_deadlock(name, tmp_path):
    recorder = Recorder(path=name and tmp_path / name)
    locks = LockTracer(recorder.get_tracer("test"))
    assert locks.detect_deadlock(recorder) == []

    async def both(first, second):
        with await locks.lock(*first):
            await asyncio.sleep(0)
            locks.unlock(await locks.lock(*second))

    async def main():
        a, b = (asyncio.Lock(), "a"), (asyncio.Lock(), "b")
        stuck = asyncio.gather(both(a, b), both(b, a), return_exceptions=True)
        for _ in range(3):
            await asyncio.sleep(0)
        assert not stuck.done()
        recorder.flush()
        assert name or judged(recorder, "deadlock")[0] == "violated"
        return locks.detect_deadlock(recorder)

    assert [finding.code for finding in asyncio.run(main())] == ["deadlock.actual"]
    recorder.shutdown()


def test_a_recorder_answers_for_its_own_part_of_a_file(tmp_path):
    for is_shared in (False, True):
        recorder = Recorder(path=tmp_path / "run.jsonl")
        tracer, mutex = recorder.get_tracer("test"), threading.Lock()
        total = TracedCell(0, name="total", tracer=tracer)

        def write(mutex=mutex if is_shared else None, tracer=tracer, total=total):
            with LockTracer(tracer).lock(mutex or threading.Lock()):
                total.value = 1

        one_after_another(write, write)
        recorder.shutdown()
        assert len(DataRace.found_in(recorder)) == (0 if is_shared else 1)
    (tmp_path / "run.jsonl").write_text("")
    with pytest.raises(UsageError, match="cannot be read back"):
        DataRace.found_in(recorder)


def test_what_cannot_be_decided_is_no_empty_list():
    recorder = Recorder(spans_max=3)
    locks = LockTracer(recorder.get_tracer("test"))
    for _ in range(4):
        locks.unlock(locks.lock(threading.Lock()))
    for ask, trace in (
        (locks.detect_deadlock, recorder),
        (locks.detect_deadlock, Recorder()),  # not the one that got the spans
        (locks.detect_deadlock, table_of("a@web 1-2")),
        (DataRace.found_in, table_of("a@web 1-2")),
        (HappensBeforeAnalyzer().detect_causality_violations, Recorder()),
    ):
        with pytest.raises(spanproof.TraceError, match="cannot decide"):
            ask(trace)


def test_a_deadlock_of_another_schedule_is_given_on_request(recorder, tracer):
    locks, a, b = LockTracer(tracer), threading.Lock(), threading.Lock()

    def both(first, second):
        with locks.lock(first), locks.lock(second):
            pass

    one_after_another(partial(both, a, b), partial(both, b, a))
    assert locks.detect_deadlock(recorder) == []
    [finding] = locks.detect_deadlock(recorder.otlp(), predicted=True)
    assert finding.code == "deadlock.predicted"


@pytest.mark.parametrize(("shared", "races"), [(True, []), (False, ["total"])])
def test_only_one_and_the_same_lock_prevents_a_race(shared, races, recorder, tracer):
    total, mutex = TracedCell(0, name="total", tracer=tracer), threading.Lock()

    def write():
        with LockTracer(tracer).lock(mutex if shared else threading.Lock(), "total"):
            total.value = 1

    one_after_another(write, write)
    found = DataRace.found_in(recorder)
    assert [race.x.partition("#")[0] for race in found] == races
    assert all(race.p1 != race.p2 for race in found)


# -- messages


@pytest.mark.parametrize("n_received", [2, 0])
def test_a_channel_delivers_and_what_stays_in_it_is_found(n_received, recorder, tracer):
    async def main():
        channel = ChannelTracer(tracer, "orders", 2)
        for message in "ab":
            await channel.send(message)
        channel.close()
        assert [await channel.recv() for _ in range(n_received)] == [*"ab"][:n_received]
        if n_received == 2:
            with pytest.raises(ClosedError):
                await channel.recv()

    asyncio.run(main())
    assert said(recorder, "channel_send", "channel_size") == [2, 2]
    assert judged(recorder, "channel")[1] == (set() if n_received == 2 else {"channel.lost"})


class Adder(TracedActor):
    """Adds numbers up, and raises what is an error."""

    def __init__(self, *messages, tracer=None):
        super().__init__(tracer)
        self.messages, self.total, self.n_resets = list(messages), 0, 0

    async def handle(self, message):
        if isinstance(message, BaseException):
            raise message
        if message == "negate":
            return self.become(self.subtract)
        self.total += message
        return self.total

    async def subtract(self, message):
        return await self.handle(-message if isinstance(message, int) else message)

    async def run(self):
        while self.messages:
            await self.traced_handle(self.messages.pop(0))
        return self.total

    def reset(self):
        self.total, self.n_resets = 0, self.n_resets + 1


def test_a_message_is_handled_in_a_span(recorder, tracer):
    actor = Adder(tracer=tracer)
    assert asyncio.run(actor.traced_handle(2)) == 2
    with pytest.raises(KeyError):
        asyncio.run(actor.traced_handle(KeyError()))
    assert [said(recorder, "actor_handle", key) for key in ("message_type", "result")] == [
        ["int", "KeyError"],
        ["ok", "failed"],
    ]
    assert judged(recorder, "actor")[0] == "holds"


def test_it_is_an_actor_with_a_mailbox_too(recorder, tracer):
    async def main():
        async with ActorSystem(tracer) as system:
            adder = system.spawn(Adder)
            return [await adder.ask(message) for message in (5, "negate", 2)]

    assert asyncio.run(main()) == [5, None, 3]
    assert said(recorder, "actor_handle", "actor_type") == ["Adder"] * 3


def by_error(error):
    return {OSError: Strategy.Restart, ValueError: Strategy.Stop}.get(
        type(error), Strategy.Escalate
    )


@pytest.mark.integration
@pytest.mark.parametrize(
    ("messages", "outcome", "decisions"),
    [
        ([1, 2], 3, ["stop"]),
        ([1, "negate", OSError(), 2, OSError(), 4], 4, ["restart", "restart", "stop"]),
        ([OSError(), ValueError(), 1], None, ["restart", "stop"]),
        ([OSError(), KeyError(), 1], KeyError, ["restart", "escalate"]),
        ([OSError(), OSError(), OSError(), 1], OSError, ["restart", "restart", "escalate"]),
    ],
)
def test_a_supervisor_restarts_stops_or_escalates(messages, outcome, decisions, recorder, tracer):
    actor = Adder(*messages)
    try:
        got = asyncio.run(
            SupervisorTracer(tracer, by_error, intensity=2, period_s=3600).supervise(actor)
        )
    except (KeyError, OSError) as error:
        got = type(error)
    assert (got, actor.n_resets) == (outcome, decisions.count("restart"))
    assert said(recorder, "actor_supervision", "spanproof.supervisor.decision") == decisions
    verdict, codes = judged(recorder, "actor")
    gave_up = decisions[-1] == "escalate"
    assert (verdict, "actor.never_recovers" in codes) == (("holds", "violated")[gave_up], gave_up)


def test_a_cancelled_supervisor_ends_its_actor(recorder, tracer):
    class Waiter(TracedActor):
        async def run(self):
            begun.set()
            await asyncio.Future()

    async def main():
        task = asyncio.create_task(SupervisorTracer(tracer).supervise(Waiter()))
        await begun.wait()
        task.cancel()
        await asyncio.wait([task])
        return task.cancelled(), len(asyncio.all_tasks())

    begun = asyncio.Event()
    assert asyncio.run(main()) == (True, 1)
    assert judged(recorder, "actor")[0] == "holds"


def test_what_cannot_be_supervised_is_refused(tracer):
    with pytest.raises(UsageError, match="`run`"):
        asyncio.run(SupervisorTracer(tracer).supervise(TracedActor()))
    with pytest.raises(UsageError, match="not a strategy"):
        SupervisorTracer(tracer, "again")


# -- parallel tasks


async def square(n):
    await asyncio.sleep(0)
    return n * n


@pytest.mark.integration
@pytest.mark.parametrize(
    ("on", "task", "measured"),
    [
        ("asyncio", square, False),
        ("asyncio", lambda n: partial(square, n), True),
        ("threads", lambda n: partial(pow, n, 2), True),
    ],
)
def test_a_speed_up_is_measured_or_not_claimed(on, task, measured, recorder, tracer):
    parallel = ParallelPerformanceTracer(tracer, on=on)
    assert asyncio.run(parallel.trace_parallel([])) == []
    assert asyncio.run(parallel.trace_parallel(map(task, range(3)), baseline="measure")) == [
        0,
        1,
        4,
    ]
    assert said(recorder, "parallel_execution", "speedup") == [parallel.execution.speedup]
    assert (parallel.execution.speedup is not None) == measured
    verdict, codes = judged(recorder, "parallelism")
    assert (verdict, "parallelism.claim" in codes) == ("holds", False)


def test_a_pause_at_the_start_of_an_execution_makes_no_false_claim(recorder, tracer, monkeypatch):
    # As if the thread lost a second after the tracer had read its own clock.
    monkeypatch.setattr("spanproof.runtime.parallel.ledger.time_ns", lambda: time.time_ns() + 10**9)
    parallel = ParallelPerformanceTracer(tracer, on="asyncio")
    asyncio.run(parallel.trace_parallel([partial(square, n) for n in range(3)], baseline="measure"))
    assert "parallelism.claim" not in judged(recorder, "parallelism")[1]


@pytest.mark.parametrize("on", ["asyncio", "threads"])
def test_a_task_runs_once_unless_a_baseline_is_asked_for(on, tracer):
    sent = []

    async def send():
        sent.append(1)

    task = send if on == "asyncio" else partial(sent.append, 1)
    asyncio.run(ParallelPerformanceTracer(tracer, on=on).trace_parallel([task] * 3))
    assert len(sent) == 3


def test_all_tasks_begin_at_once(tracer):
    barrier = asyncio.Barrier(50)
    waits = [barrier.wait() for _ in range(50)]
    results = asyncio.run(ParallelPerformanceTracer(tracer).trace_parallel(waits))
    assert sorted(results) == list(range(50))


# -- happens-before


def test_spans_are_ordered_by_their_ids_and_reversed_times_are_found(recorder, tracer):
    def span(name, start, end, parent=None):
        context, epoch = parent and set_span_in_context(parent), 1_700_000_000 * 10**9
        made = tracer.start_span(name, context, start_time=epoch + start * 10**9)
        made.end(epoch + end * 10**9)
        return made

    root = span("root", 2, 9)
    a, b, early = span("a", 3, 6, root), span("b", 4, 7, root), span("early", 1, 8, root)
    ids = [f"{each.get_span_context().span_id:016x}" for each in (root, early)]
    own = Recorder()
    analyzer = HappensBeforeAnalyzer(own.get_tracer("test"))
    graph = analyzer.build_hb_graph(recorder)
    for name in (root, ids[0].upper(), bytes.fromhex(ids[0]), int(ids[0], 16)):
        assert analyzer.happens_before(graph, name, a)
    assert not analyzer.happens_before(graph, a, root)
    assert [analyzer.concurrent(graph, a, other) for other in (b, root)] == [True, False]
    with pytest.raises(UsageError, match="0 spans"):
        analyzer.concurrent(graph, a, 1)
    [violation] = analyzer.detect_causality_violations(recorder)
    assert violation[:3] == (*ids, ViolationType.TimestampReverse)
    assert said(own, "build_hb_graph", "spans") == [4]
    assert said(own, "detect_causality_violations", "violation_count") == [1]


def test_links_in_a_cycle_are_a_violation(recorder, tracer):
    a, b = (tracer.start_span(name, start_time=5) for name in "ab")
    for span, other in ((a, b), (b, a)):
        span.add_link(other.get_span_context())
        span.end(6)
    found = HappensBeforeAnalyzer().detect_causality_violations(recorder)
    assert [violation.violation_type for violation in found] == [ViolationType.Cycle]


@pytest.mark.extended
def test_it_may_be_imported_when_locks_are_traced_already():
    program = """
import asyncio, threading
from spanproof.runtime import Recorder, instrument
before, recorder = asyncio.Lock(), Recorder()
instrument(recorder)
from spanproof.framework import LockTracer
locks = LockTracer(recorder.get_tracer(""))
locks.unlock(locks.lock(threading.Lock()))
async def main():
    for mutex in (asyncio.Lock(), before):
        locks.unlock(await locks.lock(mutex, "before"))
asyncio.run(main())
assert recorder.table().attribute("spans", "lock_name").count("before") == 2
"""
    subprocess.run([sys.executable, "-c", program], check=True)
