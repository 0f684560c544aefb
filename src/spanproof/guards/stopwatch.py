"""Own time: the time on the wall clock, without that which threads spent waiting for a processor.

On an idle machine the two are the same. On a busy one, a limit on own time still ends what sleeps
or spins for ever, but not what merely gets too small a share. Only Linux says how long a thread
has waited; elsewhere, own time is that of the wall clock. A wait is added when it ends.

It needs only the standard library, and nothing that a test can mock (see `runtime/system.py`).
Source: Linux, Documentation/scheduler/sched-stats.rst, "/proc/<pid>/schedstat"; proc_pid_stat(5).
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

SLOWDOWN_MAX: Final = 50  # beyond it, the wall clock ends the wait
_THIS_THREAD: Final = "/proc/thread-self"
_POLL_S: Final = 0.1

_monotonic: Final = partial(time.monotonic)
_sleep: Final = partial(time.sleep)
_open: Final = partial(os.open)
_read: Final = partial(os.read)
_close: Final = partial(os.close)
_list_folder: Final = partial(os.listdir)
_read_link: Final = partial(os.readlink)
_getpid: Final = partial(os.getpid)


class Share(NamedTuple):
    """The seconds for which a thread has run, and has been ready to run but had no processor."""

    ran_s: float = 0
    queued_s: float = 0


Shares = dict[str, Share]
"""By the folder of each thread in /proc."""


def count_own_time(wall_s: float, shares: Iterable[Share]) -> float:
    """Return how long these threads would have taken on an idle machine, at a low estimate."""
    shares = [*shares]
    if_in_turn_s = wall_s - sum(share.queued_s for share in shares)
    # Threads that queue at the same time make that too low, but each needs its time to run.
    longest_run_s = max((share.ran_s for share in shares), default=0)
    return min(wall_s, max(if_in_turn_s, longest_run_s, wall_s / SLOWDOWN_MAX))


def read_own_clock() -> float:
    """Return seconds on a clock that stands still while this thread waits for a processor."""
    return _monotonic() - (_read_share(_THIS_THREAD) or Share()).queued_s


def measure_slowdown(pid: int) -> float:
    """Return how many times as long the work of a process has taken so far as it would alone."""
    shares = read_processes([pid]).values()
    ran_s, queued_s = sum(one.ran_s for one in shares), sum(one.queued_s for one in shares)
    return min(1 + queued_s / ran_s, SLOWDOWN_MAX) if ran_s else 1


def read_this_thread() -> Shares:
    with suppress(OSError):
        return _read_shares([f"/proc/{_read_link(_THIS_THREAD)}"])
    return {}


def read_this_process() -> Shares:
    return read_processes([_getpid()])


def read_processes(pids: Iterable[int]) -> Shares:
    threads = (f"/proc/{pid}/task/{n}" for pid in pids for n in _list_ids(f"/proc/{pid}/task"))
    return _read_shares(threads)


def read_family() -> Shares:
    """Return the shares of this process and its descendants. O(the machine's processes)."""
    children: dict[int, list[int]] = {}
    for pid in _list_ids("/proc"):
        if fields := _read_file(f"/proc/{pid}/stat").rpartition(b")")[2].split():
            children.setdefault(int(fields[1]), []).append(pid)
    family = [_getpid()]
    for pid in family:  # it grows while it is walked
        family += children.pop(pid, ())
    return read_processes(family)


class Stopwatch:
    """Counts the own time of the threads that `look` finds, from its creation on.

    Read it often, since a thread that has ended counts only as far as it was seen. If `look` takes
    too long for the start, give the shares of the threads that matter most as `first`. The others
    then count from the first reading.
    """

    def __init__(self, look: Callable[[], Shares], first: Shares | None = None) -> None:
        self._look, self._knows_all = look, first is None
        self._first = look() if first is None else first
        self._since: Shares = {}
        self._begun_s = _monotonic()

    def read(self) -> float:
        """Return the seconds so far."""
        since = self._since.copy()  # another thread may read it too
        for thread, now in self._look().items():
            first = self._first.setdefault(thread, Share() if self._knows_all else now)
            since[thread] = Share(now.ran_s - first.ran_s, max(now.queued_s - first.queued_s, 0))
        self._since, self._knows_all = since, True
        return count_own_time(_monotonic() - self._begun_s, since.values())

    def wait(
        self, seconds: float, is_done: Callable[[], bool] = bool, period_s: float = _POLL_S
    ) -> None:
        """Return when it shows so many seconds, or as soon as `is_done`."""
        while not is_done() and (left_s := seconds - self.read()) > 0:
            _sleep(min(max(left_s, period_s / 10), period_s))


def _read_shares(threads: Iterable[str]) -> Shares:
    return {thread: share for thread in threads if (share := _read_share(thread))}


def _read_share(thread: str) -> Share | None:
    fields = _read_file(f"{thread}/schedstat").split()
    return Share(int(fields[0]) / 1e9, int(fields[1]) / 1e9) if fields else None


def _list_ids(folder: str) -> list[int]:
    with suppress(OSError):
        return [int(name) for name in _list_folder(folder) if name.isdigit()]
    return []


def _read_file(path: str) -> bytes:
    """Return nothing if its thread has ended, or the system has no such file."""
    with suppress(OSError):
        descriptor = _open(path, os.O_RDONLY)
        try:
            return _read(descriptor, 1024)
        finally:
            _close(descriptor)
    return b""
