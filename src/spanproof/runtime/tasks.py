"""Which task runs now, and how many traced operations it has done.

A task is whatever runs one thing after another: a thread, or an asyncio task within one (one
OS thread is no order between tasks). Its name is never used again in this process, as thread
idents are; its count gives program order where two time stamps are equal. Refuses to know
what an operation is, and who writes it down.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from opentelemetry.context import Context

__all__ = ["Proc", "adopt", "current", "current_loop", "of_task"]

_numbers: Final = itertools.count(1)
_KEPT_AT: Final = "_spanproof_proc"


class Proc:
    """A task's name, and the count of its traced operations. Only the task itself counts.

    `step()` gives the number of the task's next operation, from 1; a signal handler or a
    finaliser that steps in between gets a number of its own. `home` is the context of the
    span that stands for the whole task, where there is one: what the task does outside of
    any other span belongs there.
    """

    __slots__ = ("__weakref__", "home", "name", "step")

    def __init__(self, name: str) -> None:
        self.name = f"{name}#{_process}{next(_numbers)}"
        self.step: Callable[[], int] = itertools.count(1).__next__  # one C call: never torn
        self.home: Context | None = None

    @property
    def n_steps(self) -> int:
        """How many numbers were given. A count shows its next one in its `repr` alone."""
        return int(repr(self.step.__self__)[len("count(") : -1]) - 1  # type: ignore[attr-defined]


class _OfThread(threading.local):
    proc: Proc | None = None


_process = ""  # of a forked child: its number, since it goes on with its parent's names
_of_thread: Final = _OfThread()


def current() -> Proc:
    """The running asyncio task, else the running thread. About 0.1 µs."""
    loop = asyncio._get_running_loop()  # noqa: SLF001 - documented for this; get_running_loop raises
    if loop is not None and (task := asyncio.current_task(loop)) is not None:
        return of_task(task)
    return _of_thread.proc or adopt(Proc(_thread_name()))


def current_loop() -> str:
    """The event loop that runs in this thread, called by the thread's own task; "" for none."""
    if asyncio._get_running_loop() is None:  # noqa: SLF001 - as above
        return ""
    return f"event loop of {(_of_thread.proc or adopt(Proc(_thread_name()))).name}"


def adopt(proc: Proc) -> Proc:
    """The running thread is that task from now on."""
    _of_thread.proc = proc
    return proc


def of_task(task: asyncio.Task[Any]) -> Proc:
    """That task, whether it runs or not."""
    proc: Proc | None = getattr(task, _KEPT_AT, None)
    if proc is None:
        proc = Proc(task.get_name())
        setattr(task, _KEPT_AT, proc)
    return proc


def _thread_name() -> str:
    """Not `current_thread()`: that would list a thread that `threading` did not start."""
    ident = threading.get_ident()
    return next((t.name for t in threading.enumerate() if t.ident == ident), "thread")


def _forked() -> None:
    """In a child process: the thread that goes on is another task than its parent's."""
    global _process  # noqa: PLW0603 - of the process, as its number is
    _process = f"{os.getpid()}."
    _of_thread.proc = None


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forked)
