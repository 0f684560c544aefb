"""A worker's task can be stopped or die, and the others go on."""

import os
import signal
import sys
from contextlib import closing
from functools import partial
from operator import call

import pytest

from spanproof.guards.workers import Pool, Recipe, Start

pytestmark = pytest.mark.integration

HANG = partial(exec, "import threading; threading.Event().wait()")
PREPARE = partial(partial, call)  # a task is a function; this file need not be imported


@pytest.fixture(params=Start)
def pool(request):
    if request.param is Start.FORK and sys.platform != "linux":
        pytest.skip("only Linux forks")
    with closing(Pool(Recipe(PREPARE, ChildProcessError, lambda: request.param), 2)) as pool:
        yield pool


def run(pool, task):
    pool.submit(7, task)
    [(number, result, error)] = pool.wait()
    assert number == 7
    return error or result


def test_a_death_takes_only_its_own_task(pool):
    pool.submit(0, HANG)
    first = run(pool, os.getpid)
    assert "ValueError" in run(pool, partial(int, "x")).__notes__[0]
    assert run(pool, partial(signal.raise_signal, signal.SIGINT)) is None
    assert run(pool, os.getpid) == first
    assert run(pool, partial(os._exit, 3)).args == (3,)
    assert run(pool, os.getpid) not in (first, os.getpid())
    assert (pool.n_busy, pool.wait(0)) == (1, [])


def test_cancelling_spares_an_idle_worker(pool):
    pool.submit(0, HANG)
    idle = run(pool, os.getpid)
    pool.cancel()
    pool.submit(0, HANG)
    assert run(pool, os.getpid) == idle
    pool.submit(1, HANG)
    assert not pool.has_room
    pool.kill()
    assert isinstance(pool.wait()[0].error, ChildProcessError)
