"""Hangs inside locks and executors that a library owns: the advice is named, and it cures them."""

from __future__ import annotations

import re
import sys
from pathlib import Path

import pytest
from tests.support.pythons import SECONDS_MAX, started, wait_for_report

import spanproof

pytestmark = pytest.mark.integration

RECORD = ("-m", "spanproof", "record", "-o", "x.jsonl", "--deadlock-after", "0.3", "app.py")
HANDLER = """
import multiprocessing, queue, signal, threading, time
lock, event = multiprocessing.Lock(), multiprocessing.Event()
items, signals = multiprocessing.SimpleQueue(), queue.SimpleQueue()
is_handled = False
def interrupt(): signal.raise_signal(signal.SIGUSR1)
def interrupt_sleeper():
    while not event._cond._sleeping_count.get_value(): pass
    event.is_set()  # returns once the sleeper has released the event's lock
    while not is_handled:  # a signal that comes just before sem_wait() does not interrupt it
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        time.sleep(0.01)
def act():
    {action}
def act_later(): signals.get(), act()
if {is_cured}: threading.Thread(target=act_later).start()
def handle(number, frame):
    global is_handled
    if is_handled: return
    is_handled = True
    signals.put(number) if {is_cured} else act()
signal.signal(signal.SIGUSR1, handle)
{main}
"""
HANDLERS = {  # what the handler does, what it interrupts, and the advice
    "lock": ("with lock: pass", "with lock: interrupt()", "take no lock in a signal handler"),
    "event": ("event.set()", "with event._cond: interrupt()", "not even inside an event"),
    "queue": ("items.put(1)", "with items._wlock: interrupt()", "not even inside an event"),
    "join": (
        "other = threading.Thread(target=plain.acquire); other.start(); other.join()",
        "with (plain := threading.Lock()): interrupt()",
        "do not wait in a signal handler",
    ),
    "sleeper": (
        "event.set()",
        "threading.Thread(target=interrupt_sleeper).start(); event.wait()",
        r"call set\(\) or notify\(\) in another thread",
    ),
}
CALLS = """
import asyncio, threading
from asgiref.sync import async_to_sync, sync_to_async
has_begun, ready = threading.Event(), threading.Event()
async def announce():
    while not has_begun.is_set(): await asyncio.sleep(0.01)
    await sync_to_async(ready.set)()
def wait(loop, task):
    has_begun.set()
    {wait}
async def main():
    task = asyncio.create_task(announce())
    await sync_to_async(wait, thread_sensitive={is_sensitive})(asyncio.get_running_loop(), task)
    await task
{run}
"""
WAITS = {
    "event": ("ready.wait()", "asyncio.run(main())"),
    "under async_to_sync": ("ready.wait()", "async_to_sync(main)()"),
    "task": (
        "asyncio.run_coroutine_threadsafe(asyncio.wait([task]), loop).result()",
        "asyncio.run(main())",
    ),
}


def report_hang(folder: Path, program: str, pattern: str) -> str:
    (folder / "app.py").write_text(program)
    with started(sys.executable, folder, *RECORD) as process:
        wait_for_report(
            process, folder / "x.jsonl", lambda one: bool(re.search(pattern, one.text()))
        )
    return spanproof.check(folder / "x.jsonl", keep_going=True).text()


def assert_ends(folder: Path, program: str) -> None:
    (folder / "app.py").write_text(program)
    with started(sys.executable, folder, "app.py") as process:
        assert process.wait(SECONDS_MAX) == 0


@pytest.mark.parametrize("name", HANDLERS)
def test_a_signal_handler_should_leave_multiprocessing_to_a_thread(name, tmp_path):
    action, main, advice = HANDLERS[name]
    text = report_hang(tmp_path, HANDLER.format(action=action, main=main, is_cured=False), advice)
    assert "handle() handles SIGUSR1" in text
    assert "re-entrant" not in text
    assert_ends(tmp_path, HANDLER.format(action=action, main=main, is_cured=True))


def test_a_handler_that_waits_for_another_threads_lock_has_interrupted_no_holder(tmp_path):
    main = "t = threading.Thread(target=lock.acquire); t.start(); t.join(); interrupt()"
    program = HANDLER.format(action="with lock: pass", main=main, is_cured=False)
    assert "interrupted" not in report_hang(tmp_path, program, "waits for lock")


def test_a_handler_that_joins_under_its_own_lock_should_release_that(tmp_path):
    action = (
        "with plain: other = threading.Thread(target=plain.acquire); other.start(); other.join()"
    )
    main = "plain = threading.Lock(); interrupt()"
    program = HANDLER.format(action=action, main=main, is_cured=False)
    assert "interrupted" not in report_hang(tmp_path, program, "release the lock before you wait")


@pytest.mark.parametrize("name", WAITS)
def test_sync_to_async_should_not_wait_in_the_shared_thread(name, tmp_path):
    pytest.importorskip("asgiref")
    wait, run = WAITS[name]
    program = CALLS.format(wait=wait, run=run, is_sensitive=True)
    assert "give the executor" not in report_hang(tmp_path, program, "thread_sensitive=False")
    assert_ends(tmp_path, CALLS.format(wait=wait, run=run, is_sensitive=False))


def test_a_call_with_a_thread_of_its_own_is_not_told_to_get_one(tmp_path):
    pytest.importorskip("asgiref")
    program = CALLS.format(
        wait="threading.Event().wait()", run="asyncio.run(main())", is_sensitive=False
    )
    assert "thread_sensitive" not in report_hang(tmp_path, program, "waits for event")
