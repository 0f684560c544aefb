"""The thread that writes while the program runs, and notices when the program does not.

Decides when it is time: regularly, when the store is half full, when a signal asks. Signal
handlers run between any two steps of the main thread, perhaps while that holds a lock, so they
take none: they leave a job in a queue that is made for it. Refuses to know what a job does.
"""

from __future__ import annotations

from _thread import allocate_lock, get_ident
from collections.abc import Callable
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import Final

from spanproof.runtime.recorder.lifetime import termination
from spanproof.runtime.system import monotonic, sleep, start_thread

Job = Callable[[], None]

_POLL_S: Final = 0.25  # for a SIGTERM that the main thread does not get to


class Watcher:
    """A thread that does jobs one by one, and `tick` every `every_s` seconds.

    `threading` does not know it: a program that counts its threads finds its own.
    """

    def __init__(self, tick: Job, every_s: float) -> None:
        self._tick, self.every_s = tick, every_s
        self._jobs: SimpleQueue[Job | None] = SimpleQueue()
        self._running = allocate_lock()
        self._running.acquire()
        self._ident = start_thread(self._run)

    def ask(self, job: Job) -> None:
        """Have it done soon. Safe in a signal handler."""
        self._jobs.put(job)

    def stop(self, timeout_s: float) -> None:
        """Let it finish what it is at, for that long."""
        self._jobs.put(None)
        if get_ident() != self._ident:
            self._running.acquire(timeout=timeout_s)

    def _run(self) -> None:
        try:
            while True:
                with suppress(Exception):  # out of memory, or the program has mocked a built-in
                    return self._work()
                sleep(_POLL_S)
        finally:
            self._running.release()

    def _work(self) -> None:
        due = monotonic() + self.every_s
        while True:
            termination.poll()
            try:
                job = self._jobs.get(timeout=min(max(due - monotonic(), 0), _POLL_S))
            except Empty:
                if monotonic() < due:
                    continue
                due = monotonic() + self.every_s
                job = self._tick
            if job is None:
                return
            job()
            due = min(due, monotonic() + self.every_s)


class Stillness:
    """Since when nothing has moved, and whether that was told."""

    def __init__(self) -> None:
        self._last: object = None
        self._since_s = monotonic()
        self._told = False

    def lasts(self, state: object, limit_s: float) -> bool:
        """Whether `state` has been the same for that long; True once, until it changes."""
        now = monotonic()
        if state != self._last:
            self._last, self._since_s, self._told = state, now, False
        if self._told or now - self._since_s < limit_s:
            return False
        self._told = True
        return True
