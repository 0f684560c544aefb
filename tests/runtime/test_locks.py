"""Traced locks for threads: they lock as the plain ones do, and the spans tell what happened."""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from queue import Empty
from typing import Any

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.support.recorded import execution, lines

from spanproof.execution import Op
from spanproof.runtime import locks
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.turns import Ticket, Turns
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.attributes import LOGFIRE_PENDING, LOGFIRE_SPAN_TYPE


class World:
    """A recorder, and primitives that write to it, called by their names."""

    def __init__(self) -> None:
        self.recorder = Recorder()
        self.tracer = self.recorder.get_tracer("test")

    def make(self, kind: str, name: str, *args: object, **options: object):
        return getattr(locks, kind)(*args, name=name, tracer=self.tracer, **options)

    def thread(self, name: str, work: Callable[[], object]) -> locks.Thread:
        """Started; a daemon, so that a test that fails does not hang."""
        thread = locks.Thread(target=work, name=name, daemon=True, tracer=self.tracer)
        thread.start()
        return thread

    def told(self, thread: str = "MainThread") -> list[str]:
        return lines(self.recorder, thread)


@pytest.fixture
def world() -> World:
    return World()


def until(condition: Callable[[], object]) -> None:
    """Other threads run until it holds; a test that waits in vain is ended by its time limit."""
    pause = threading.Event()
    for _ in range(10_000):
        if condition():
            return
        pause.wait(0.001)
    raise AssertionError("in vain")


def spans(recorder: Recorder, name: str) -> list[dict[str, object]]:
    """The attributes of the spans of that name, in the order of their starts."""
    table = recorder.table(open=True)
    told = table.spans.column("name").to_pylist()
    keys = (names.LOCK_OUTCOME, names.LOCK_SEQ, names.LOCK_COUNT, names.LOCK_HOLDER)
    columns = {key: table.attribute("spans", key) for key in keys}
    return [
        {key: columns[key][row] for key in keys} for row, found in enumerate(told) if found == name
    ]


@pytest.mark.parametrize("kind", ["Lock", "RLock"])
def test_a_section_is_an_acquisition_and_its_release(world: World, kind: str) -> None:
    lock = world.make(kind, "a")
    with lock:
        pass
    assert world.told() == ["acquire a", "release a"]


def test_each_level_of_a_reentrant_lock_is_told_with_its_depth(world: World) -> None:
    lock = world.make("RLock", "a")
    with lock, lock:
        pass
    assert [s[names.LOCK_COUNT] for s in spans(world.recorder, names.LOCK_ACQUIRE)] == [1, 2]
    assert [s[names.LOCK_COUNT] for s in spans(world.recorder, names.LOCK_RELEASE)] == [1, 0]
    assert [s[names.LOCK_SEQ] for s in spans(world.recorder, names.LOCK_RELEASE)] == [2, 1]


def test_who_waits_says_for_whom_and_is_counted_after_him(world: World) -> None:
    lock = world.make("Lock", "a")
    lock.acquire()
    thread = world.thread("T", lambda: lock.acquire() and lock.release())
    until(lambda: "request a" in world.told("T"))
    lock.release()
    thread.join()
    first, second = spans(world.recorder, names.LOCK_ACQUIRE)
    assert (first[names.LOCK_SEQ], second[names.LOCK_SEQ]) == (1, 2)
    assert str(second[names.LOCK_HOLDER]).startswith("MainThread#")
    assert world.told("T") == ["request a", "acquire a", "release a", "end"]


def test_a_try_and_a_time_out_are_told_apart(world: World) -> None:
    lock = world.make("Lock", "a")
    with lock:
        assert not lock.acquire(blocking=False)
        assert not lock.acquire(timeout=0)
        assert not lock.acquire(timeout=0.001)
    outcomes = [s[names.LOCK_OUTCOME] for s in spans(world.recorder, names.LOCK_ACQUIRE)]
    assert outcomes == [names.ACQUIRED, names.BUSY, names.BUSY, names.TIMEOUT]
    assert world.recorder.table().attribute("spans", names.TIMEOUT_MS)[3] == 1


def test_an_interrupt_leaves_no_half_state(world: World) -> None:
    lock = world.make("Lock", "a")
    lock.acquire()

    handled = []

    def interrupt(_signal: int, frame) -> None:
        if not handled and frame.f_code.co_filename.endswith("lock_observer.py"):
            handled.append(True)
            raise KeyboardInterrupt

    before = signal.signal(signal.SIGUSR1, interrupt)

    def strike() -> None:
        try:
            until(lambda: "request a" in world.told())
        finally:  # else a lock that says nothing would hang the test
            # Again and again: one that comes just before the wait does not interrupt it.
            until(lambda: os.kill(os.getpid(), signal.SIGUSR1) or handled)

    thread = world.thread("T", strike)
    try:
        with pytest.raises(KeyboardInterrupt):
            lock.acquire()
    finally:
        thread.join()
        signal.signal(signal.SIGUSR1, before)
    lock.release()
    assert not lock.locked()
    assert spans(world.recorder, names.LOCK_ACQUIRE)[-1][names.LOCK_OUTCOME] == names.CANCELLED


def test_a_lock_may_be_released_by_another_thread(world: World) -> None:
    lock = world.make("Lock", "a")
    lock.acquire()
    world.thread("T", lock.release).join()
    assert not lock.locked()
    assert world.told("T") == ["post a", "end"]  # so used it is a signal, and no lock


@pytest.mark.integration
def test_a_wait_gives_the_lock_up_and_names_its_notification(world: World) -> None:
    condition = world.make("Condition", "c")
    ready: list[int] = []

    def wait() -> None:
        with condition, condition:  # however often it is held
            condition.wait_for(lambda: ready)

    thread = world.thread("T", wait)
    until(lambda: "wait c" in world.told("T"))
    with condition:
        condition.notify()  # not ready yet
    until(lambda: world.told("T").count("wait c") == 2)
    with condition:
        ready.append(1)
        condition.notify_all()
    thread.join()
    acquire = ["acquire c"] * 2
    assert [line for line in world.told("T") if "request" not in line] == [
        *acquire, "wait c", "wake c", "wait c", "wake c", "release c", "release c", "end",
    ]  # fmt: skip
    told = execution(world.recorder)
    notified = told.token[(told.op == Op.NOTIFY) | (told.op == Op.NOTIFY_ALL)]
    assert told.token[told.op == Op.WAKE].tolist() == notified.tolist()


def test_a_plain_condition_over_a_traced_lock_tells_the_releases(world: World) -> None:
    lock = world.make("RLock", "a")
    condition = threading.Condition(lock)
    with condition:
        condition.wait(0)
    told = [line for line in world.told() if "request" not in line]
    assert told == ["acquire a", "release a", "acquire a", "release a"]


def test_the_nth_acquisition_of_a_semaphore_follows_a_release(world: World) -> None:
    semaphore = world.make("BoundedSemaphore", "s", 1)
    with semaphore:
        assert not semaphore.acquire(blocking=False)
    with semaphore:
        pass
    with pytest.raises(ValueError, match="released too many times"):
        semaphore.release()
    told = execution(world.recorder)
    assert told.op.tolist() == [Op.TAKE, Op.POST, Op.TAKE, Op.POST]
    assert told.token[1] == told.token[2]


def test_a_wait_for_an_event_follows_the_set_that_freed_it(world: World) -> None:
    event = world.make("Event", "e")
    event.set()
    event.set()  # frees nobody
    event.clear()
    assert not event.wait(0)
    event.set()
    event.wait()
    told = execution(world.recorder)
    assert told.op.tolist() == [Op.POST, Op.POST, Op.TAKE]
    assert told.token[0] != told.token[1] == told.token[2]


def test_who_waited_for_an_event_names_the_set_that_came(world: World) -> None:
    event = world.make("Event", "e")
    thread = world.thread("T", event.wait)
    until(lambda: "await e" in world.told("T"))
    event.set()
    thread.join()
    told = execution(world.recorder)
    assert told.token[told.op == Op.TAKE].tolist() == told.token[told.op == Op.POST].tolist()


def test_all_arrive_at_a_barrier_before_any_leaves(world: World) -> None:
    barrier = world.make("Barrier", "b", 3)
    threads = [world.thread(name, lambda: [barrier.wait() for _ in range(5)]) for name in "TUV"]
    for thread in threads:
        thread.join()
    seqs = [s[names.LOCK_SEQ] for s in spans(world.recorder, names.LOCK_ACQUIRE)]
    assert sorted(seqs) == [generation for generation in range(1, 6) for _ in range(3)]


def test_a_thread_is_forked_and_joined(world: World) -> None:
    world.thread("T", lambda: None).join()
    told = [line for line in lines(world.recorder) if "request" not in line]
    assert told == ["MainThread fork T", "T end", "MainThread join T"]


def test_a_thread_runs_what_its_class_or_its_owner_says() -> None:
    did = []

    class Worker(locks.Thread):
        def run(self) -> None:
            did.append("class")

    Worker().start()
    own = Worker()
    own.run = lambda: did.append("owner")
    own.start()
    own.join()
    with pytest.raises(RuntimeError, match="threads can only be started once"):
        own.start()
    until(lambda: len(did) == 2)
    assert sorted(did) == ["class", "owner"]


def test_a_queue_hands_on_what_came_before(world: World) -> None:
    queue = world.make("SimpleQueue", "q")
    with pytest.raises(Empty):
        queue.get_nowait()
    with pytest.raises(Empty):
        queue.get(timeout=0.001)
    with pytest.raises(ValueError, match="non-negative"):
        queue.get(timeout=-1)
    thread = world.thread("T", lambda: [queue.put(i) for i in range(3)])
    assert [queue.get() for _ in range(3)] == [0, 1, 2]
    thread.join()
    assert queue.empty()
    assert queue.qsize() == 0


def test_through_any_tracer_a_blocked_acquisition_is_told_at_once() -> None:
    """A span that never ends is never exported; its announcement is."""
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    lock = locks.Lock(name="a", tracer=provider.get_tracer("test"))
    with lock:
        pass
    assert len(exporter.get_finished_spans()) == 2  # an uncontended one needs no announcement
    lock.acquire()
    thread = threading.Thread(target=lambda: lock.acquire(), daemon=True)  # noqa: PLW0108 - a frame
    thread.start()
    until(lambda: len(exporter.get_finished_spans()) == 4)
    told = exporter.get_finished_spans()[-1]
    assert told.attributes[LOGFIRE_SPAN_TYPE] == LOGFIRE_PENDING
    assert told.attributes[names.LOCK_NAME] == "a"
    assert "<lambda>" in told.attributes[names.STACK]
    lock.release()
    thread.join()


def test_a_lock_that_a_fork_found_held_can_be_had_again(world: World) -> None:
    for kind in ("Lock", "RLock"):
        lock = world.make(kind, "a")
        lock.acquire()
        lock._at_fork_reinit()
        with lock:
            pass


# -- read-write locks


def test_readers_share_and_writers_do_not(world: World) -> None:
    lock = world.make("ReadWriteLock", "w")
    with lock.read, lock.read:
        world.thread("T", lambda: lock.read.acquire() and lock.read.release()).join()
        tries: list[bool] = []
        world.thread("U", lambda: tries.append(lock.write.acquire(timeout=0.001))).join()
        assert tries == [False]
    with lock.write, lock.read, lock.write:  # a writer may read and write
        world.thread("V", lambda: tries.append(lock.read.acquire(blocking=False))).join()
        assert tries == [False, False]
    assert world.told("T") == ["acquire_shared w", "release_shared w", "end"]
    with pytest.raises(RuntimeError, match="un-acquired"):
        lock.read.release()
    with pytest.raises(ValueError, match="non-blocking"):
        lock.read.acquire(blocking=False, timeout=1)


def test_one_reader_may_become_the_writer_and_a_second_is_refused(world: World) -> None:
    lock = world.make("ReadWriteLock", "w")
    did = []

    def upgrade() -> None:
        with lock.read, lock.write:
            did.append("upgraded")

    with lock.read:
        thread = world.thread("T", upgrade)
        until(lambda: "request w" in world.told("T"))
        with pytest.raises(RuntimeError, match="each would wait for the other"):
            lock.write.acquire()
    thread.join()
    assert did == ["upgraded"]


def test_turns_go_by_arrival_so_that_nobody_starves() -> None:
    turns, freed = Turns(), []

    def ticket(owner: str, *, writes: bool) -> Ticket:
        return Ticket(owner, writes, lambda: freed.append(owner))

    assert turns.ask("a", writes=False)
    writer = ticket("w", writes=True)
    turns.queue(writer)
    assert not turns.ask("b", writes=False)  # behind the writer
    assert turns.ask("a", writes=False)  # who reads may read again
    late = [ticket(name, writes=False) for name in "bc"]
    for one in late:
        turns.queue(one)
    turns.release("a", writes=False)
    turns.release("a", writes=False)
    assert freed == ["w"]
    turns.release("w", writes=True)
    assert freed == ["w", "b", "c"]
    assert [one.seq for one in (writer, *late)] == [3, 4, 5]


def test_who_stops_waiting_lets_those_behind_pass() -> None:
    turns, freed = Turns(), []
    turns.ask("a", writes=False)
    writer = Ticket("w", writes=True, wake=lambda: freed.append("w"))
    reader = Ticket("b", writes=False, wake=lambda: freed.append("b"))
    turns.queue(writer)
    turns.queue(reader)
    assert turns.leave(writer) == 0
    assert freed == ["b"]
    assert turns.leave(reader) == reader.seq > 0


# -- many


def hammered(n_threads: int, n_each: int, bare: Any = None) -> tuple[int, Recorder]:
    """Threads that count under a lock; what they counted, and the recorder."""
    recorder = Recorder(spans_max=3 * n_threads * n_each)
    lock = bare or locks.Lock(name="a", tracer=recorder.get_tracer("test"))
    count = 0

    def work(_i: int) -> None:
        nonlocal count
        for _ in range(n_each):
            with lock:
                count += 1

    with ThreadPoolExecutor(n_threads) as pool:
        list(pool.map(work, range(n_threads)))
    return count, recorder


@pytest.mark.integration
def test_under_load_every_operation_is_told_once() -> None:
    count, recorder = hammered(8, 250)
    assert count == 2000
    told = spans(recorder, names.LOCK_RELEASE)
    assert sorted(s[names.LOCK_SEQ] for s in told) == list(range(1, 2001))
    execution(recorder)  # no contradiction


@pytest.mark.extended
def test_a_million_operations_of_64_threads() -> None:
    """Prints the cost under contention: `pytest -s --kind extended tests/runtime/test_locks.py`."""
    n_threads, n_each, n_rounds = 64, 250, 32
    taken_s = bare_s = 0.0
    for _ in range(n_rounds):
        begun = time.perf_counter()
        count, recorder = hammered(n_threads, n_each)
        taken_s += time.perf_counter() - begun
        assert count == n_threads * n_each
        assert recorder.dropped == 0
        released = [s[names.LOCK_SEQ] for s in spans(recorder, names.LOCK_RELEASE)]
        assert sorted(released) == list(range(1, count + 1))
        execution(recorder)
        begun = time.perf_counter()
        hammered(n_threads, n_each, threading.Lock())
        bare_s += time.perf_counter() - begun
    n = 2 * n_threads * n_each * n_rounds
    print(f"\n{n:,} operations: {taken_s:.1f} s; with the bare lock {bare_s:.1f} s")
