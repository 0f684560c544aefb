"""`Semaphore`, `BoundedSemaphore`, `Event` and `Barrier`: who went on because of whom.

Decides the numbers that pair those who give a signal with those it frees. They are counted
while the primitive's own internal lock is held. Where that lock is re-entrant, it is so that
the standard library's method can run in between.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from threading import Barrier as PlainBarrier
from threading import BoundedSemaphore as PlainBoundedSemaphore
from threading import Condition as PlainCondition
from threading import Event as PlainEvent
from threading import Lock as PlainLock
from threading import RLock as PlainRLock
from threading import Semaphore as PlainSemaphore
from time import time_ns
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.lock_spans import LockSpans
from spanproof.runtime.locks.mutex import Lock
from spanproof.runtime.recording import here
from spanproof.runtime.tracebacks import transparent_methods

__all__ = ["Barrier", "BoundedSemaphore", "Event", "Semaphore"]


@transparent_methods
class Semaphore(PlainSemaphore):
    """A traced `threading.Semaphore`.

    `name` identifies it in traces. `tracer` defaults to that of the global tracer provider.
    """

    _cond: Any

    def __init__(
        self, value: int = 1, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        PlainSemaphore.__init__(self, value)
        self._cond = PlainCondition(PlainRLock())
        self._n_acquired = self._n_released = 0
        self.spans = LockSpans("semaphore", name, tracer, permits=value)

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """Acquire a permit, as `threading.Semaphore.acquire` does."""
        if here.writing:
            return self._take(blocking, timeout) > 0
        wait = None
        seq = self._take(False, None if blocking else timeout)
        if not seq and blocking and (timeout is None or timeout > 0):
            with self.spans.waiting(timeout) as wait:
                seq = self._take(True, timeout)
        if not seq:
            self.spans.gave_up(wait)
            return False
        try:
            self.spans.acquired(wait, seq)
        except BaseException:  # an interrupt: the caller will not know that it has a permit
            self._put(1)
            raise
        return True

    __enter__ = acquire

    def _take(self, blocking: bool, timeout: float | None) -> int:
        """The number of this acquisition among all; 0 where there was none."""
        with self._cond:
            if not super().acquire(blocking, timeout):
                return 0
            self._n_acquired += 1
            return self._n_acquired

    def release(self, n: int = 1) -> None:
        """Release `n` permits, and record a separate release for each."""
        begun_ns, first = time_ns(), self._put(n)
        if not here.writing:
            for seq in range(first, first + n):
                self.spans.released(begun_ns, tasks.current().step(), seq)

    def _put(self, n: int) -> int:
        """The number of the first of these releases among all."""
        with self._cond:
            super().release(n)
            first = self._n_released + 1
            self._n_released += n
            return first

    def __exit__(self, *_error: object) -> None:
        self.release()


@transparent_methods
class BoundedSemaphore(Semaphore, PlainBoundedSemaphore):
    """A traced `threading.BoundedSemaphore`."""

    def __init__(
        self, value: int = 1, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        super().__init__(value, name=name, tracer=tracer)
        self._initial_value = value


@transparent_methods
class Event(PlainEvent):
    """A traced `threading.Event`.

    A `set` is recorded only if the flag was clear, because any other `set` wakes no waiter.
    """

    _cond: Any
    _flag: bool

    def __init__(self, *, name: str | None = None, tracer: Tracer | None = None) -> None:
        super().__init__()
        self._cond = PlainCondition(PlainLock())
        self._n_raised = 0
        self._seen_by: set[str] = set()  # the tasks that know of the last `set`
        self.spans = LockSpans("event", name, tracer)

    def is_set(self) -> bool:
        """Return whether the flag is set.

        The first time a thread sees the flag set, this is recorded like a successful `wait`,
        because the thread's later actions depend on the `set`.
        """
        if not self._flag or here.writing or (task := tasks.current().name) in self._seen_by:
            return self._flag
        self._seen_by.add(task)
        return self.wait(0)

    def set(self) -> None:
        """Set the flag, as `threading.Event.set` does."""
        begun_ns = time_ns()
        with self._cond:
            if self._flag:
                return
            step = 0 if here.writing else tasks.current().step()
            self._n_raised += 1
            self._seen_by.clear()
            seq, self._flag = self._n_raised, True
            self._cond.notify_all()
        if step:
            self.spans.released(begun_ns, step, seq)

    def wait(self, timeout: float | None = None) -> bool:
        """Wait until the flag is set, as `threading.Event.wait` does."""
        if here.writing:
            return super().wait(timeout)
        wait = None
        is_set, seq = self._look(0)
        if not is_set and (timeout is None or timeout > 0):
            with self.spans.waiting(timeout) as wait:
                is_set, seq = self._look(timeout)
        if is_set:
            self.spans.acquired(wait, seq)
        else:
            self.spans.gave_up(wait)
        return is_set

    def _look(self, timeout: float | None) -> tuple[bool, int]:
        """Whether it is set, after waiting; and the number of the `set` that did it."""
        with self._cond:
            if self._flag:
                return True, self._n_raised
            awaited = self._n_raised + 1  # it may be cleared, and set again, before we run
            return timeout != 0 and self._cond.wait(timeout), awaited


@transparent_methods
class Barrier(PlainBarrier):
    """A traced `threading.Barrier`.

    The spans of threads that pass the barrier together have the same sequence number.
    """

    _cond: Any
    _timeout: float | None

    def __init__(
        self,
        parties: int,
        action: Callable[[], None] | None = None,
        timeout: float | None = None,
        *,
        name: str | None = None,
        tracer: Tracer | None = None,
    ) -> None:
        self._arrival: Any = nullcontext()
        if action is not None:
            self._arrival = Lock(name=name, tracer=tracer)
            action = _behind(self._arrival, action)
        super().__init__(parties, action, timeout)
        self._cond = PlainCondition(PlainRLock())
        self._generation = 0
        self.spans = LockSpans("barrier", name, tracer, permits=parties)

    def wait(self, timeout: float | None = None) -> int:
        """Wait for the other parties, as `threading.Barrier.wait` does."""
        if here.writing:
            return self._pass(timeout)[0]
        with self._arrival:
            pass
        with self.spans.waiting(self._timeout if timeout is None else timeout) as wait:
            index, seq = self._pass(timeout)
        self.spans.acquired(wait, seq)
        return index

    def _pass(self, timeout: float | None) -> tuple[int, int]:
        with self._cond:
            index = super().wait(timeout)
            # The last to arrive is the first to leave, and nobody enters until all have left.
            if index + 1 == self.parties:
                self._generation += 1
            return index, self._generation


def _behind(arrival: Lock, action: Callable[[], None]) -> Callable[[], None]:
    """The action of a barrier, which comes after all arrivals: each has had that lock."""

    def act() -> None:
        with arrival:
            pass
        action()

    return act
