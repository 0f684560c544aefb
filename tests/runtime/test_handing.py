"""What one task hands on to another comes before what that does with it, whatever the schedule."""

from __future__ import annotations

import asyncio
import queue
import sched
import threading
import time
from collections.abc import Callable
from concurrent import futures
from functools import partial

import pytest
from tests.support.recorded import execution, instrumented

from spanproof.findings import Severity
from spanproof.runtime import TracedCell
from spanproof.topics.registry import CODES
from spanproof.topics.threads.race import judge as race

Act = Callable[[], object]


def errors(main: Callable[[Act, Act], object]) -> set[str]:
    """Codes of the races that are found when `main` is given a write and a read of a variable."""
    with instrumented() as recorder:
        cell = TracedCell(0, name="x", tracer=recorder.get_tracer("test"))
        main(lambda: setattr(cell, "value", 1), lambda: cell.value)
    found = race.judge_execution(execution(recorder)).findings
    return {f.code for f in found if CODES[f.code].severity is Severity.ERROR}


def elsewhere(*acts: Act) -> None:
    """Done by another thread, which has ended then, though nothing says so."""
    thread = threading.Thread(target=lambda: [act() for act in acts])
    thread.start()
    while thread.is_alive():
        time.sleep(0.001)


def through_queue(write: Act, read: Act) -> None:
    for jobs in (queue.Queue(), queue.PriorityQueue(), queue.SimpleQueue()):
        elsewhere(write, partial(jobs.put, 1))
        jobs.get()
        read()


def through_work(write: Act, read: Act) -> None:
    jobs: queue.Queue[int] = queue.Queue()
    for _ in range(2):
        jobs.put(1)
    for work in (write, bool):
        elsewhere(jobs.get, work, jobs.task_done)
    jobs.join()
    read()


def through_future(write: Act, read: Act) -> None:
    future: futures.Future[int] = futures.Future()
    elsewhere(write, lambda: future.set_result(1))
    assert future.result() == 1
    read()


def through_futures(write: Act, read: Act) -> None:
    future: futures.Future[int] = futures.Future()
    elsewhere(write, lambda: future.set_result(1))
    assert futures.wait([future]).done
    read()


def through_a_future_of_asyncio(write: Act, read: Act) -> None:
    async def main() -> None:
        future = asyncio.Future()
        elsewhere(write, partial(future.get_loop().call_soon_threadsafe, future.set_result, 1))
        await future
        read()

    asyncio.run(main())


def through_event(write: Act, read: Act) -> None:
    event = threading.Event()
    elsewhere(write, event.set)
    assert event.is_set()
    read()


def through_schedule(write: Act, read: Act) -> None:
    schedule = sched.scheduler()
    elsewhere(write, lambda: schedule.enter(0, 1, read))
    schedule.run()


def to_the_action_of_a_barrier(write: Act, read: Act) -> None:
    barrier = threading.Barrier(2, action=read)
    thread = threading.Thread(target=lambda: (write(), barrier.wait()))
    thread.start()
    while not barrier.n_waiting:
        time.sleep(0.001)
    barrier.wait()
    thread.join()  # after the read, which it therefore does not order


def into_an_event_loop(write: Act, read: Act) -> None:
    async def main() -> None:
        loop, over = asyncio.get_running_loop(), asyncio.Event()
        elsewhere(write, lambda: loop.call_soon_threadsafe(lambda: (read(), over.set())))
        await over.wait()

    asyncio.run(main())


def by_chance(write: Act, read: Act) -> None:
    elsewhere(write)
    read()


WAYS = (
    through_queue, through_work, through_future, through_futures, through_event, through_schedule,
    through_a_future_of_asyncio,
    to_the_action_of_a_barrier, into_an_event_loop,
)  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize("way", WAYS, ids=lambda way: way.__name__)
def test_what_is_handed_on_is_no_race(way: Callable[[Act, Act], object]) -> None:
    assert errors(way) == set()


def test_what_came_first_by_chance_is_one() -> None:
    assert "race.schedulable" in errors(by_chance)


# -- tasks of one event loop


def together(*tasks: Callable[[], object]) -> None:
    async def main() -> None:
        await asyncio.gather(*(task() for task in tasks))

    asyncio.run(main())


def test_a_step_of_an_event_loop_is_done_alone() -> None:
    def main(write: Act, read: Act) -> None:
        async def count() -> None:
            read()
            write()

        together(count, count)

    assert errors(main) == set()


def test_what_was_read_before_an_await_may_be_outdated_after_it() -> None:
    def main(write: Act, read: Act) -> None:
        async def count() -> None:
            read()
            await asyncio.sleep(0)
            write()

        together(count, count)

    assert "race.schedulable" in errors(main)
