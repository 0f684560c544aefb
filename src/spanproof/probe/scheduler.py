"""Tells a thread's own time from the time that a busy machine takes from it.

    elapsed = running + waiting for a processor + asleep

The thread's processor clock gives the first part. Linux gives the second (the kernel's
Documentation/scheduler/sched-stats.rst, "/proc/<pid>/schedstat"). A thread may be asleep because
a *helper* waits for a processor: the holder of the GIL, a worker thread, or a child. So on a busy
machine, its sleep is in doubt if the helpers have run for long enough to explain it. During a call
it is always noted as unclear, though the rules count it for the call's length.

`node/scheduler.cjs` does the same for Node, and `calls/delays.py` reads the results.
"""

from __future__ import annotations

import os
from typing import Any, Final, NamedTuple

from .system import Held, Interpreter, is_from_signal_handler, read_clock

UNCLEAR: Final = "spanproof.busy.unclear_ms"
OF_SPAN: Final = "spanproof.busy.lost_ms", UNCLEAR
OF_PAUSE: Final = "spanproof.busy.lost_before_ms", "spanproof.busy.unclear_before_ms"
PERIOD_NS: Final = 10**7  # a thread is read at most once in it, so a shorter time is not measured

_BUSY: Final = 2  # the slowdown from which the time asleep is in doubt
_SLICE_NS: Final = 3 * 10**6  # about as long as a thread runs when its turn comes
_LONG_WAIT_NS: Final = 5 * 10**7  # a shorter one may be chance
_LOAD_PERIOD_NS: Final = 10**8
_NOTABLE_SHARE: Final = 0.1
_MARGIN: Final = 2  # the load is that of one moment, and is not spread evenly over the processors
_N_PROCESSORS: Final = os.cpu_count() or 1

# The clock; a thread's time running and waiting; the time that its process and the children that
# have ended were running; that thread.
Reading = tuple[int, int, int, int, object]


class Usage(NamedTuple):
    """Nanoseconds of a thread. Work takes `slowdown` times as long as on an idle machine.

    `helping` is the processor time of the work whose waits are not in `waiting`.
    """

    elapsed: int
    running: int
    waiting: int
    slowdown: float
    helping: int

    @property
    def asleep(self) -> int:
        return max(self.elapsed - self.running - self.waiting, 0)

    @property
    def is_busy(self) -> bool:
        return self.slowdown >= _BUSY

    @property
    def is_helped(self) -> bool:
        """Whether its helpers have worked enough to explain its sleep, at this load."""
        return self.helping * (self.slowdown + 1) * _MARGIN >= self.asleep

    def measure_unclear(self) -> int:
        """Return the time asleep that may be the machine's, if it slept for any other program."""
        # Even work that did nothing but compute would need its share on an idle machine.
        return self.asleep - int(self.asleep / self.slowdown) if self.is_busy else 0

    def measure_for_helpers(self, proven: int = 0) -> int:
        """Return the same if it slept for its helpers. `proven` of it is known to be its own."""
        own = max(proven, min(self.helping, int(self.asleep / self.slowdown)))
        return max(self.asleep - own, 0) if self.is_busy else 0


class _State:
    thread: Any = Held.make_local()  # its `last` reading
    load = 0, 0.0  # the clock, and the load at that time


def read_thread(now: int) -> Reading:
    """Return a reading of this thread that is younger than `PERIOD_NS`."""
    last: Reading | None = getattr(_State.thread, "last", None)
    if last is None or now - last[0] >= PERIOD_NS:
        fields, thread = _read_fields("/proc/thread-self/schedstat"), last[4] if last else object()
        # Without a descriptor to spare, the count stands still.
        waiting = int(fields[1]) if len(fields) > 1 else last[2] if last else 0
        family = Held.process_clock() + int(sum(Held.times()[2:4]) * 10**9)
        last = _State.thread.last = now, Held.thread_clock(), waiting, family, thread
    return last


def measure_usage(first: Reading | None, since: int, until: int) -> Usage:
    """Return what this thread did in a period that has just ended. `first` is from its start."""
    last = read_thread(read_clock())
    return compare_readings(first, last, since, until, _read_load(last[0]))


def compare_readings(
    first: Reading | None, last: Reading, since: int, until: int, load: float
) -> Usage:
    """`load` is the number of other threads for each processor that run or wait to."""
    running = waiting = 0
    helping = last[3] - first[3] if first else until - since
    if first and first[4] is last[4]:  # else the work has moved to another thread
        outside = max(since - first[0], 0) + max(last[0] - until, 0)
        running = max(last[1] - first[1] - outside, 0)
        waiting = max(last[2] - first[2] - outside, 0)
        if last[2]:  # the system counts this thread's waits
            helping -= last[1] - first[1]
    waiting = min(waiting, until - since)
    # A quota, or a choice of processors, delays a thread although the machine has idle ones.
    own = 1 + waiting / max(running, _SLICE_NS) if waiting >= _LONG_WAIT_NS else 1
    return Usage(until - since, running, waiting, max(load, own), max(helping, 0))


def describe_delay(usage: Usage, unclear: int, keys: tuple[str, str]) -> dict[str, int]:
    """Return the attributes of a period, or none if the machine made little difference to it."""
    if usage.waiting + unclear < max(PERIOD_NS / 2, _NOTABLE_SHARE * usage.elapsed):
        return {}
    return {key: ns // 10**6 for key, ns in zip(keys, (usage.waiting, unclear)) if ns >= 10**6}


def _read_load(now: int) -> float:
    """Linux counts the threads that can run now. Other systems have an average."""
    if now - _State.load[0] >= _LOAD_PERIOD_NS:
        if len(fields := _read_fields("/proc/loadavg")) > 3:
            n_others: float = int(fields[3].partition(b"/")[0]) - 1
        else:
            n_others = _call_system(lambda: Held.load_average()[0], 0) if Held.load_average else 0
        _State.load = now, n_others / _N_PROCESSORS
    return _State.load[1]


def _read_fields(path: str) -> list[bytes]:
    """The file is opened each time, since a program may count or close its descriptors."""

    def read() -> list[bytes]:
        file = Held.open(path, os.O_RDONLY)
        try:
            return Held.read(file, 256).split()
        finally:
            Held.close(file)

    # An audit hook, which ends sampling, would see the file.
    fields: list[bytes] = _call_system(read, []) if Interpreter.allows_sampling else []
    return fields


def _call_system(function: Any, default: Any) -> Any:
    try:
        return function()
    except OSError as error:
        if is_from_signal_handler(error):
            raise
        return default


if hasattr(os, "register_at_fork"):  # a child's counts begin at zero
    os.register_at_fork(after_in_child=lambda: setattr(_State.thread, "last", None))
