"""Lost updates behind locks that exist before the assertion."""

import asyncio
import threading
from contextlib import ExitStack, contextmanager

import pytest
from common import race
from lazily_locked import make_tables, read, write

from spanproof.probe.races import searching
from spanproof.testing import assert_no_race

make_tables()
searching._TICK_SECONDS = 0  # no row has a time
LOCK, OTHER = threading.Lock(), threading.Lock()


class Service:
    of_class = threading.RLock()

    def __init__(self):
        self.condition, self.semaphore = threading.Condition(), threading.BoundedSemaphore()


service = Service()


@contextmanager
def call_methods():
    service.condition.acquire()
    yield
    service.condition.release()


def check_both(hold):
    def released():
        with hold():
            n = read()
        with hold():
            write(n + 1)

    def covered():
        with hold():
            write(read() + 1)

    race(released, kind="lost update")
    assert_no_race(covered)


def test_a_lock_of_the_module():
    check_both(lambda: LOCK)


@pytest.mark.parametrize(
    "hold", [lambda: Service.of_class, lambda: service.semaphore, call_methods]
)
def test_other_kinds(hold):
    check_both(hold)


@pytest.mark.parametrize("lock", [asyncio.Lock(), asyncio.Semaphore(), asyncio.Condition()])
def test_asyncio(lock):
    async def released():
        async with lock:
            n = read()
        async with lock:
            write(n + 1)

    async def covered():
        async with lock:
            write(read() + 1)

    race(released, kind="lost update")
    assert_no_race(covered)


def test_the_write_is_not_the_first_step_under_the_lock():
    def count():
        with LOCK:
            n = read()
        with LOCK:
            read("other")
            write(n + 1)

    race(count, kind="lost update")


def test_a_wait_releases_the_lock():
    def count():
        with service.condition:
            n = read()
            service.condition.wait(0)
            write(n + 1)

    race(count, kind="lost update")


def test_a_semaphore_for_two_admits_both():
    semaphore = threading.Semaphore(2)

    def count():
        with semaphore:
            write(read() + 1)

    race(count, kind="lost update")


@pytest.mark.parametrize(("outer", "inner"), [(LOCK, OTHER), (OTHER, LOCK)])
def test_an_outer_lock_is_enough(outer, inner):
    def count():
        with outer:
            with inner:
                n = read()
            with inner:
                write(n + 1)

    assert_no_race(count)


def test_a_lock_is_taken_before_the_other_is_released():
    def count():
        with ExitStack() as first:
            first.enter_context(LOCK)
            with OTHER:
                n = read()
            with OTHER:
                first.close()
                write(n + 1)

    assert_no_race(count)
