"""`Semaphore`, `BoundedSemaphore`, `Event` and `Barrier` of asyncio, traced.

Decides the numbers that pair those who give a signal with those it frees, as for threads.
"""

from __future__ import annotations

import asyncio
from time import time_ns
from typing import Any, Literal

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.lock_spans import LockSpans
from spanproof.runtime.tracebacks import transparent_methods

__all__ = ["Barrier", "BoundedSemaphore", "Event", "Semaphore"]


@transparent_methods
class Semaphore(asyncio.Semaphore):
    """A traced `asyncio.Semaphore`.

    `name` identifies it in traces. `tracer` defaults to that of the global tracer provider.
    """

    def __init__(
        self, value: int = 1, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        super().__init__(value)
        self.spans = LockSpans("semaphore", name, tracer, permits=value)
        self._n_acquired = self._n_released = 0

    async def acquire(self) -> Literal[True]:
        """Acquire a permit, as `asyncio.Semaphore.acquire` does."""
        wait = None
        if self.locked():
            with self.spans.waiting() as wait:
                await super().acquire()
        else:
            await super().acquire()
        self._n_acquired += 1
        self.spans.acquired(wait, self._n_acquired)
        return True

    def release(self) -> None:
        """Release a permit, as `asyncio.Semaphore.release` does."""
        begun_ns = time_ns()
        super().release()
        self._n_released += 1
        self.spans.released(begun_ns, tasks.current().step(), self._n_released)


@transparent_methods
class BoundedSemaphore(Semaphore, asyncio.BoundedSemaphore):
    """A traced `asyncio.BoundedSemaphore`."""

    def __init__(
        self, value: int = 1, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        super().__init__(value, name=name, tracer=tracer)


@transparent_methods
class Event(asyncio.Event):
    """A traced `asyncio.Event`.

    A `set` is recorded only if the flag was clear, because any other `set` wakes no waiter.
    """

    def __init__(self, *, name: str | None = None, tracer: Tracer | None = None) -> None:
        super().__init__()
        self.spans = LockSpans("event", name, tracer)
        self._n_raised = 0

    def set(self) -> None:
        """Set the flag, as `asyncio.Event.set` does."""
        if self.is_set():
            return
        begun_ns = time_ns()
        super().set()
        self._n_raised += 1
        self.spans.released(begun_ns, tasks.current().step(), self._n_raised)

    async def wait(self) -> Literal[True]:
        """Wait until the flag is set, as `asyncio.Event.wait` does."""
        wait, awaited = None, self._n_raised
        if not self.is_set():
            awaited += 1  # it may be cleared, and set again, before we run
            with self.spans.waiting() as wait:
                await super().wait()
        self.spans.acquired(wait, awaited)
        return True


@transparent_methods
class Barrier(asyncio.Barrier):
    """A traced `asyncio.Barrier`.

    The spans of tasks that pass the barrier together have the same sequence number.
    """

    def __init__(
        self, parties: int, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        super().__init__(parties)
        self.spans = LockSpans("barrier", name, tracer, permits=parties)
        self._generation = 0

    async def wait(self) -> Any:
        """Wait for the other parties, as `asyncio.Barrier.wait` does."""
        with self.spans.waiting() as wait:
            index = await super().wait()
        # The last to arrive is the first to leave, and nobody enters until all have left.
        if index + 1 == self.parties:
            self._generation += 1
        self.spans.acquired(wait, self._generation)
        return index
