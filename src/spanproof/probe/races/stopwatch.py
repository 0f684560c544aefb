"""Measures a process by its own time, which a busy machine does not make longer.

That is its processor time, and the time for which it sleeps. The time in which it is ready to run,
and waits for a processor, does not count. So a limit ends what computes or waits for ever, and
nothing that is merely starved.
Sources: clock_getcpuclockid(3) and proc_pid_stat(5).
"""

from __future__ import annotations

import posix
import threading
from contextlib import suppress
from typing import Final

from ..system import Held
from .processes import read_file, wait_for_input

TICK_SECONDS: Final = 0.05
_CPUCLOCK_SCHED: Final = 2  # Linux, `posix-timers.h`


class Stopwatch:
    """It starts when it is made. Whoever waits for the process tells it of each quiet tick."""

    def __init__(self, process: int) -> None:
        self._process = process
        self._start = self._running_seconds = read_processor_seconds(process) or 0.0
        self._sleeping_seconds = 0.0

    def read_seconds(self) -> float:
        """A process that has ended keeps its last reading."""
        self._running_seconds = read_processor_seconds(self._process) or self._running_seconds
        return self._running_seconds - self._start + self._sleeping_seconds

    def note_tick(self, seconds: float) -> None:
        """Nothing has happened for so long. That counts if the process is asleep."""
        if is_asleep(self._process):
            self._sleeping_seconds += seconds

    def wait(self, descriptors: list[int], limit: float, tick: float = TICK_SECONDS) -> bool:
        """Wait for input, and return False if the watch reaches the limit first."""
        while self.read_seconds() < limit:
            if wait_for_input(descriptors, tick):
                return True
            self.note_tick(tick)
        return False

    def pause(self, limit: float, tick: float) -> bool:
        """Sleep for one tick, as a loop that polls does. Return False at the limit instead."""
        if self.read_seconds() >= limit:
            return False
        wait_for_input([], tick)
        self.note_tick(tick)
        return True


def read_processor_seconds(process: int) -> float | None:
    """Return that of all its threads, or None if it is gone."""
    assert Held.clock
    with suppress(OSError):
        return Held.clock(~process << 3 | _CPUCLOCK_SCHED) / 1e9
    return None


def is_asleep(process: int) -> bool:
    """Whether none of its threads wants a processor or a disk. The caller's thread is left out."""
    threads, caller = f"/proc/{process}/task", str(threading.get_native_id())
    try:
        others = [thread for thread in posix.listdir(threads) if thread != caller]
        states = [read_file(f"{threads}/{thread}/stat") for thread in others]
    except OSError:  # a thread has just ended, or the whole process
        return read_processor_seconds(process) is None
    return not any(state.rpartition(b") ")[2].startswith((b"R", b"D")) for state in states)
