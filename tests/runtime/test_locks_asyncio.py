"""Traced locks and tasks of asyncio: as the plain ones, and cancelled they leave nothing behind."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine

import pytest
from tests.support.recorded import execution, instrumented, lines, precedes

from spanproof.execution import Op
from spanproof.runtime import aio
from spanproof.runtime.memory import TracedCell
from spanproof.runtime.recorder import Recorder
from spanproof.vocabulary import concurrency as names


@pytest.fixture
def recorder() -> Recorder:
    return Recorder()


def run(recorder: Recorder, main: Callable[..., Awaitable[object]]) -> None:
    """`main`, given a maker of primitives, with every task traced."""
    tracer = recorder.get_tracer("test")

    def make(kind: str, name: str, *args: object):
        return getattr(aio, kind)(*args, name=name, tracer=tracer)

    with asyncio.Runner() as runner:
        runner.get_loop().set_task_factory(aio.task_factory(tracer))
        runner.run(main(make))


def did(recorder: Recorder, task: str) -> list[str]:
    return [line for line in lines(recorder, task) if not line.startswith("request_join")]


async def turn() -> None:
    """Everybody else gets on."""
    for _ in range(5):
        await asyncio.sleep(0)


def test_tasks_take_turns_at_a_lock(recorder: Recorder) -> None:
    async def main(make) -> None:
        lock = make("Lock", "a")

        async def work() -> None:
            async with lock:
                await turn()

        async with lock:
            task = asyncio.create_task(work(), name="T")
            await turn()
        await task

    run(recorder, main)
    assert did(recorder, "T") == ["request a", "acquire a", "release a", "end"]
    (waited,) = [h for h in recorder.table().attribute("spans", names.LOCK_HOLDER) if h]
    assert waited.startswith("main#")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("kind", "arguments"), [("Lock", ()), ("Semaphore", (1,)), ("BoundedSemaphore", (1,))]
)
@pytest.mark.parametrize("freed_first", [False, True])
def test_a_cancelled_acquisition_leaves_no_half_state(
    recorder: Recorder, kind: str, arguments: tuple[int, ...], *, freed_first: bool
) -> None:
    async def main(make) -> None:
        lock = make(kind, "a", *arguments)
        await lock.acquire()
        task = asyncio.create_task(lock.acquire(), name="T")
        await turn()
        if freed_first:  # the lock is on its way to the task as that is cancelled
            lock.release()
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        if not freed_first:
            lock.release()
        assert not lock.locked()
        async with asyncio.timeout(1), lock:
            pass

    run(recorder, main)
    assert did(recorder, "T")[1] == "give_up"
    execution(recorder)


def test_a_condition_names_the_notification_that_woke_a_task(recorder: Recorder) -> None:
    async def main(make) -> None:
        condition = make("Condition", "c")

        async def wait() -> None:
            async with condition:
                await condition.wait()

        tasks = [asyncio.create_task(wait(), name=name) for name in "TU"]
        for _ in tasks:
            await turn()
            async with condition:
                condition.notify()
        await asyncio.gather(*tasks)
        with pytest.raises(RuntimeError):
            condition.notify_all()
        with pytest.raises(RuntimeError):
            await condition.wait()

    run(recorder, main)
    told = execution(recorder)
    assert told.token[told.op == Op.WAKE].tolist() == told.token[told.op == Op.NOTIFY].tolist()
    assert did(recorder, "T") == ["acquire c", "wait c", "wake c", "release c", "end"]


def test_a_notification_is_not_lost_with_a_cancelled_waiter(recorder: Recorder) -> None:
    async def main(make) -> None:
        condition = make("Condition", "c")
        woken = []

        async def wait(name: str) -> None:
            async with condition:
                await condition.wait()
                woken.append(name)

        first, second = [asyncio.create_task(wait(name), name=name) for name in "TU"]
        await turn()
        async with condition:
            condition.notify()
            first.cancel()
        with pytest.raises(asyncio.CancelledError):
            await first
        async with asyncio.timeout(1):
            await second
        assert woken == ["U"]

    run(recorder, main)


def test_events_and_barriers_number_those_they_free(recorder: Recorder) -> None:
    async def main(make) -> None:
        event, barrier = make("Event", "e"), make("Barrier", "b", 3)

        async def work() -> None:
            await event.wait()
            await barrier.wait()
            await barrier.wait()

        async with asyncio.TaskGroup() as group:
            for _ in range(3):
                group.create_task(work())
            await turn()
            event.set()
        await event.wait()

    run(recorder, main)
    table = recorder.table()
    told = zip(
        table.attribute("spans", names.LOCK_KIND),
        table.attribute("spans", names.LOCK_SEQ),
        table.spans.column("name").to_pylist(),
        strict=True,
    )
    seqs = sorted((k, seq) for k, seq, name in told if name == names.LOCK_ACQUIRE)
    assert seqs == [("barrier", 1)] * 3 + [("barrier", 2)] * 3 + [("event", 1)] * 4


def test_a_semaphore_counts(recorder: Recorder) -> None:
    async def main(make) -> None:
        semaphore = make("Semaphore", "s", 2)
        inside = 0

        async def work() -> None:
            nonlocal inside
            async with semaphore:
                inside += 1
                assert inside <= 2
                await turn()
                inside -= 1

        await asyncio.gather(*[work() for _ in range(5)])

    run(recorder, main)
    told = execution(recorder)
    assert (told.op == Op.TAKE).sum() == (told.op == Op.POST).sum() == 5


def test_readers_share_and_a_cancelled_writer_lets_them_pass(recorder: Recorder) -> None:
    async def main(make) -> None:
        lock = make("ReadWriteLock", "w")

        async def write() -> None:
            async with lock.write:
                pass

        async def read() -> None:
            async with lock.read:
                pass

        async with lock.read:
            writer = asyncio.create_task(write(), name="T")
            await turn()
            reader = asyncio.create_task(read(), name="U")
            await turn()
            assert not reader.done()  # behind the writer
            writer.cancel()
            async with asyncio.timeout(5):
                await reader
        async with asyncio.timeout(1):
            await write()

    run(recorder, main)
    assert did(recorder, "T") == ["request w", "give_up", "end"]


# -- tasks


JOINS: dict[str, Callable[[asyncio.Task[None]], Awaitable[object]]] = {
    "await": lambda task: task,
    "wait": lambda task: asyncio.wait([task]),
    "wait_for": lambda task: asyncio.wait_for(task, 1),
    "as_completed": lambda task: next(iter(asyncio.as_completed([task]))),
    "gather": lambda task: asyncio.gather(task, asyncio.sleep(0)),
}


def run_instrumented(main: Callable[[], Coroutine[None, None, None]]) -> Recorder:
    """What was recorded of a plain program, its first task being called `main`."""

    async def program() -> None:
        await asyncio.create_task(main(), name="main")

    with instrumented() as recorder:
        asyncio.run(program())
    return recorder


@pytest.mark.integration
@pytest.mark.parametrize("way", JOINS)
def test_whoever_learns_of_a_task_s_end_has_joined_it(way: str) -> None:
    async def main() -> None:
        task = asyncio.create_task(turn(), name="T")
        await JOINS[way](task)

    told = lines(run_instrumented(main))
    assert told.index("main fork T") < told.index("T end") < told.index("main join T")
    assert told.count("main join T") == 1


def test_who_runs_an_event_loop_waits_for_its_first_task() -> None:
    with instrumented() as recorder:
        asyncio.run(turn())
    told = lines(recorder, "MainThread")
    task = told[0].removeprefix("fork ")
    assert told.index(f"request_join {task}") < told.index(f"join {task}")


def test_who_leaves_a_task_group_has_joined_its_tasks() -> None:
    async def main() -> None:
        async with asyncio.TaskGroup() as group:
            for name in "TUV":
                group.create_task(turn(), name=name)
        async with asyncio.TaskGroup():
            pass

    joins = [line for line in lines(run_instrumented(main), "main") if line.startswith("join")]
    assert sorted(joins) == ["join T", "join U", "join V"]


# -- what tasks hand on: a write before and a read after must be ordered


def orders(main: Callable[[Callable[[], None], Callable[[], None]], Awaitable[object]]) -> bool:
    """Whether `main`, given a write and a read of one variable, has the one before the other."""

    async def program() -> None:
        cell = TracedCell(0, name="x", tracer=recorder.get_tracer("test"))
        await main(lambda: setattr(cell, "value", 1), lambda: cell.value)

    with instrumented() as recorder:
        asyncio.run(program())
    told = execution(recorder)
    ops = told.op.tolist()
    return precedes(told, ops.index(Op.WRITE), ops.index(Op.READ))


async def through_queue(write: Callable[[], None], read: Callable[[], None]) -> None:
    queue = asyncio.LifoQueue()

    async def get() -> None:
        await queue.get()
        read()
        queue.task_done()

    getter = asyncio.create_task(get())
    await turn()
    write()
    queue.put_nowait(1)
    await queue.join()
    assert not getter.cancelled()


async def through_room(write: Callable[[], None], read: Callable[[], None]) -> None:
    queue = asyncio.Queue(1)
    await queue.put(1)

    async def put() -> None:
        await queue.put(2)
        read()

    putter = asyncio.create_task(put())
    await turn()
    write()
    await queue.get()
    await turn()
    assert putter.done()


async def through_work(write: Callable[[], None], read: Callable[[], None]) -> None:
    queue = asyncio.Queue()

    async def work(act: Callable[[], object]) -> None:
        await queue.get()
        act()
        queue.task_done()

    queue.put_nowait(1)
    queue.put_nowait(2)
    workers = [asyncio.create_task(work(act)) for act in (write, bool)]
    await queue.join()
    read()
    assert len(workers) == 2


async def through_future(write: Callable[[], None], read: Callable[[], None]) -> None:
    future = asyncio.get_running_loop().create_future()

    async def settle() -> None:
        write()
        future.set_exception(ValueError)

    task = asyncio.create_task(settle())
    with pytest.raises(ValueError):
        await future
    read()
    assert not task.cancelled()


async def through_thread(write: Callable[[], None], read: Callable[[], None]) -> None:
    await asyncio.to_thread(write)
    read()


async def into_thread(write: Callable[[], None], read: Callable[[], None]) -> None:
    write()
    await asyncio.to_thread(read)


async def through_shield(write: Callable[[], None], read: Callable[[], None]) -> None:
    async def work() -> None:
        await turn()
        write()

    await asyncio.shield(work())
    read()


async def through_nothing(write: Callable[[], None], read: Callable[[], None]) -> None:
    async def work() -> None:
        write()

    task = asyncio.create_task(work())
    await asyncio.sleep(0)
    read()
    await task


WAYS = (
    through_queue, through_room, through_work, through_future, through_thread, into_thread,
    through_shield,
)  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize("way", WAYS, ids=lambda way: way.__name__)
def test_what_is_handed_on_is_ordered(way: Callable[..., Awaitable[object]]) -> None:
    assert orders(way)


def test_having_run_first_orders_nothing() -> None:
    assert not orders(through_nothing)
