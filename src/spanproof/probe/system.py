"""The clock, random numbers, files and threads, as they were before the program replaced them.

freezegun, pyfakefs and gevent replace every module attribute that is one of these functions, so
each is kept in a `Held`.
"""

from __future__ import annotations

import _thread
import os
import sys
import time

TYPE_CHECKING = False  # importing `typing` would slow down the start of every process
if TYPE_CHECKING:
    from collections.abc import Callable


class Held:
    """Built-in functions do not become methods."""

    open, write, close, urandom, getpid = os.open, os.write, os.close, os.urandom, os.getpid
    read, unlink, utime, getcwd = os.read, os.unlink, os.utime, os.getcwd
    start_thread, make_lock = _thread.start_new_thread, _thread.allocate_lock
    wall_clock, wall_seconds, counter = time.time_ns, time.time, time.perf_counter_ns
    clock = getattr(time, "clock_gettime_ns", None)
    process_clock, make_local = time.process_time_ns, _thread._local
    thread_clock = getattr(time, "thread_time_ns", time.process_time_ns)
    sleep, make_reentrant_lock, is_finalizing = time.sleep, _thread.RLock, sys.is_finalizing
    load_average, times = getattr(os, "getloadavg", None), os.times


class Interpreter:
    """Whether the `sampler` is safe here. This must be followed before that module is loaded."""

    is_main = getattr(_thread, "_is_main_interpreter", lambda: True)()
    has_gil = sys.implementation.name == "cpython" and "free-threading" not in sys.version
    allows_sampling = is_main and has_gil
    stop_sampler: Callable[[], None] | None = None

    @classmethod
    def forbid_sampling(cls) -> None:
        cls.allows_sampling = False
        if cls.stop_sampler:
            cls.stop_sampler()

    @classmethod
    def forbid_sampling_before(cls, module: object, name: str) -> None:
        """Let a function of a module end all sampling before it runs."""
        original = getattr(module, name)

        def call(*args: object, **kwargs: object) -> object:
            cls.forbid_sampling()
            return original(*args, **kwargs)

        call.__name__, call.__qualname__, call.__doc__ = name, name, original.__doc__
        setattr(module, name, call)

    @classmethod
    def watch_audit_hooks(cls) -> None:
        cls.forbid_sampling_before(sys, "addaudithook")
        try:
            if sys.version_info < (3, 14):  # it checks its argument only if there is a hook
                sys.audit(None)  # type: ignore[arg-type] # wrong on purpose
        except TypeError:
            cls.forbid_sampling()


# time-machine fakes the wall clock below Python. These clocks go on while the machine sleeps.
_STEADY = getattr(time, "CLOCK_BOOTTIME" if sys.platform == "linux" else "CLOCK_MONOTONIC", 0)
_offset_ns = 0


def read_clock() -> int:
    """Return the nanoseconds since the epoch."""
    return (Held.clock(_STEADY) if Held.clock else Held.counter()) + _offset_ns


# The largest of several, since the process may be paused between the two readings.
_offset_ns = max(Held.wall_clock() - read_clock() for _ in range(3))


def make_id(n_bytes: int) -> str:
    """Return random hex digits. The program's own generator may be seeded, and is left alone."""
    return Held.urandom(n_bytes).hex()


def make_ids(n_ids: int) -> list[str]:
    """Return ids of spans, with one system call."""
    return Held.urandom(8 * n_ids).hex(" ", 8).split()


def is_from_signal_handler(error: BaseException) -> bool:
    """Return whether the program raised it in a handler that interrupted us, as for a timeout.

    Such an error must go on to the program. A handler is the only function that gets the frame of
    its caller without being the probe's own.
    """
    entry = error.__traceback__
    while entry and entry.tb_next:
        caller, entry = entry.tb_frame, entry.tb_next
        if not entry.tb_frame.f_code.co_filename.startswith(os.path.dirname(__file__)):
            for value in entry.tb_frame.f_locals.values():
                if any(one is caller for one in (value if type(value) is tuple else (value,))):
                    return True
    return False
