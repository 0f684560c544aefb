"""Own time leaves out the waits for a processor, and still passes for what waits for ever."""

import os
import subprocess
import sys

import pytest

from spanproof.guards import stopwatch
from spanproof.guards.stopwatch import SLOWDOWN_MAX, Share, Stopwatch, count_own_time


class Machine:
    """Its time passes only by sleeping. The thread "a" waits for a processor for `queued` of it."""

    def __init__(self, patch):
        self.now, self.queued, self.shares = 100, 0, {"a": Share(7, 9)}
        patch.setattr(stopwatch, "_monotonic", lambda: self.now)
        patch.setattr(stopwatch, "_sleep", self.sleep)

    def sleep(self, seconds):
        self.now += seconds
        self.shares["a"] = Share(7, self.shares["a"].queued_s + self.queued * seconds)


@pytest.fixture
def machine(monkeypatch):
    return Machine(monkeypatch)


@pytest.mark.parametrize(
    ("shares", "expected"),
    [
        pytest.param([], 100, id="the system does not tell"),
        pytest.param([Share(0, 0)], 100, id="asleep"),
        pytest.param([Share(100, 0)], 100, id="running"),
        pytest.param([Share(6, 94)], 6, id="starved"),
        pytest.param([Share(3, 47)], 53, id="starved, and asleep for half the time"),
        pytest.param([Share(3, 47), Share(3, 47)], 6, id="starved in turn"),
        pytest.param([Share(6, 94), Share(6, 94)], 6, id="starved at once"),
        pytest.param([Share(0, 100)], 100 / SLOWDOWN_MAX, id="never running"),
    ],
)
def test_own_time(shares, expected):
    assert count_own_time(100, shares) == expected


def test_a_thread_counts_from_the_start_or_its_birth_and_also_after_its_end(machine):
    watch = Stopwatch(machine.shares.copy)
    machine.now += 10
    machine.shares |= {"a": Share(7, 10), "b": Share(0, 2)}
    assert watch.read() == 7
    del machine.shares["b"]
    assert watch.read() == 7


def test_what_a_thread_waited_before_it_was_first_seen_may_be_old(machine):
    watch = Stopwatch(machine.shares.copy, first={})
    machine.now += 10
    assert watch.read() == 10
    machine.shares |= {"a": Share(7, 10), "b": Share(0, 2)}
    assert watch.read() == 7


@pytest.mark.parametrize(("queued", "taken"), [(0, 2), (0.9, 20), (1, 2 * SLOWDOWN_MAX)])
def test_a_wait_is_as_much_longer_as_the_machine_is_busy(machine, queued, taken):
    machine.queued = queued
    Stopwatch(machine.shares.copy).wait(2)
    assert machine.now - 100 == pytest.approx(taken, abs=0.02)


def test_a_wait_ends_when_it_is_done(machine):
    Stopwatch(machine.shares.copy).wait(2, lambda: machine.now >= 101, period_s=0.5)
    assert machine.now == 101


@pytest.mark.integration
@pytest.mark.skipif(not stopwatch.read_this_thread(), reason="the system does not tell")
def test_a_family_has_its_children_and_no_other_process():
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as child:
        family = stopwatch.read_family()
        child.communicate(b"\n")
    pids = {int(thread.split("/")[2]) for thread in family}
    assert {os.getpid(), child.pid} <= pids
    assert os.getppid() not in pids
    assert stopwatch.read_this_thread().keys() <= family.keys()
    assert stopwatch.measure_slowdown(child.pid) == 1  # it is gone
