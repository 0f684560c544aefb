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
    """`asyncio.Semaphore`, traced. `Semaphore(value=1, name=None, tracer=None)`."""

    def __init__(
        self, value: int = 1, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        super().__init__(value)
        self.spans = LockSpans("semaphore", name, tracer, permits=value)
        self._n_acquired = self._n_released = 0

    async def acquire(self) -> Literal[True]:
        """As the plain semaphore's."""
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
        """As the plain semaphore's."""
        begun_ns = time_ns()
        super().release()
        self._n_released += 1
        self.spans.released(begun_ns, tasks.current().step(), self._n_released)


@transparent_methods
class BoundedSemaphore(Semaphore, asyncio.BoundedSemaphore):
    """`asyncio.BoundedSemaphore`, traced."""

    def __init__(
        self, value: int = 1, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        super().__init__(value, name=name, tracer=tracer)


@transparent_methods
class Event(asyncio.Event):
    """`asyncio.Event`, traced. `Event(name=None, tracer=None)`.

    Only a `set` that found the flag down is written: any other frees nobody.
    """

    def __init__(self, *, name: str | None = None, tracer: Tracer | None = None) -> None:
        super().__init__()
        self.spans = LockSpans("event", name, tracer)
        self._n_raised = 0

    def set(self) -> None:
        """As the plain event's."""
        if self.is_set():
            return
        begun_ns = time_ns()
        super().set()
        self._n_raised += 1
        self.spans.released(begun_ns, tasks.current().step(), self._n_raised)

    async def wait(self) -> Literal[True]:
        """As the plain event's."""
        wait, awaited = None, self._n_raised
        if not self.is_set():
            awaited += 1  # it may be cleared, and set again, before we run
            with self.spans.waiting() as wait:
                await super().wait()
        self.spans.acquired(wait, awaited)
        return True


@transparent_methods
class Barrier(asyncio.Barrier):
    """`asyncio.Barrier`, traced; all that leave together have the same number."""

    def __init__(
        self, parties: int, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        super().__init__(parties)
        self.spans = LockSpans("barrier", name, tracer, permits=parties)
        self._generation = 0

    async def wait(self) -> Any:
        """As the plain barrier's."""
        with self.spans.waiting() as wait:
            index = await super().wait()
        # The last to arrive is the first to leave, and nobody enters until all have left.
        if index + 1 == self.parties:
            self._generation += 1
        self.spans.acquired(wait, self._generation)
        return index
