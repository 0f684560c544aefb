"""Ends the process when Python would wait forever for what a test has left behind."""

from __future__ import annotations

import atexit
import os
import sys
import threading
from _thread import allocate_lock
from contextlib import suppress
from typing import Any, Final, NoReturn

from spanproof.guards.stopwatch import Stopwatch, read_family, read_this_process
from spanproof.runtime.recording import here
from spanproof.runtime.system import start_thread

_EXIT_FUNCTIONS_S: Final = 5.0


def guard_exit(status: int, patience_s: float) -> None:
    """End the process with `status` if its exit waits that long for threads or child processes.

    The time counts from when Python begins to exit, since a program may go on after `pytest.main`.
    Source: `threading._shutdown`, which calls the functions of `_register_atexit`, the last first,
    and then joins the threads.
    """
    if not _list_stragglers():
        return
    exiting = allocate_lock()
    exiting.acquire()

    def guard() -> None:
        here.writing = True
        exiting.acquire()
        Stopwatch(read_family).wait(patience_s)
        while not (names := _list_stragglers()):  # unless the process has ended meanwhile
            Stopwatch(read_family).wait(patience_s)
        with suppress(Exception):
            sys.stderr.write(f"spanproof: not waiting for {', '.join(names)} to end\n")
        end_process(status)

    start_thread(guard)  # since Python 3.12, none can be started during the exit
    threading._register_atexit(exiting.release)  # type: ignore[attr-defined]  # noqa: SLF001 - see above


def end_process(status: int) -> NoReturn:
    """Exit at once, but let `atexit` save what it can, such as coverage data."""
    for child in _list_children():
        with suppress(Exception):
            child.kill()
    done = allocate_lock()
    done.acquire()

    def run_exit_functions() -> None:
        atexit._run_exitfuncs()  # noqa: SLF001 - `os._exit` skips them
        done.release()

    with suppress(RuntimeError):  # the interpreter takes no new threads
        start_thread(run_exit_functions)
        Stopwatch(read_this_process).wait(_EXIT_FUNCTIONS_S, lambda: not done.locked())
    for stream in (sys.stdout, sys.stderr):
        with suppress(Exception):
            stream.flush()
    os._exit(status)


def _list_children() -> list[Any]:
    """`multiprocessing` joins these at the exit."""
    process = sys.modules.get("multiprocessing.process")
    return process.active_children() if process else []


def _list_stragglers() -> list[str]:
    threads = (thread for thread in threading.enumerate() if thread is not threading.main_thread())
    return [one.name for one in (*threads, *_list_children()) if not one.daemon]
