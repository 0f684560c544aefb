"""`Lock` of asyncio: the standard library's, with each acquisition and release written down."""

from __future__ import annotations

import asyncio
from time import time_ns
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.lock_spans import LockSpans
from spanproof.runtime.recording import Span, here
from spanproof.runtime.tracebacks import transparent

__all__ = ["Lock"]


class Lock(asyncio.Lock):
    """A traced `asyncio.Lock`.

    Any task may release it. A cancelled `acquire` has no effect on the lock. `name` identifies the
    lock in traces. `tracer` defaults to that of the global tracer provider.
    """

    _waiters: Any  # as `asyncio` has them

    def __init__(self, *, name: str | None = None, tracer: Tracer | None = None) -> None:
        super().__init__()
        self.spans = LockSpans("mutex", name, tracer)
        self._n_acquired = 0
        self._holder: str | None = None
        self._told: Span | None = None  # the span of the present acquisition

    @transparent
    async def acquire(self) -> Any:
        """Acquire the lock, as `asyncio.Lock.acquire` does."""
        wait = None
        if self.locked() or self._waiters:
            with self.spans.waiting(holder=self._holder) as wait:
                await super().acquire()
        else:
            await super().acquire()
        self.told(self.spans.acquired(wait, self._count()))
        return True

    @transparent
    def release(self) -> None:
        """Release the lock, as `asyncio.Lock.release` does."""
        if not self.locked() or here.writing:
            super().release()
            return
        begun_ns, step, seq, told = time_ns(), tasks.current().step(), self._n_acquired, self._told
        self.suspend()
        self.spans.released(begun_ns, step, seq, told)

    def holding(self) -> tuple[str | None, Span | None]:
        """Return the holder's name and the span of its acquisition. Any thread may call this."""
        return self._holder, self._told

    def suspend(self) -> None:
        """Release the lock without recording a span. `Condition.wait` uses this."""
        self._holder = self._told = None
        super().release()

    async def resume(self) -> int:
        """Reacquire the lock, and return the acquisition's number. The caller records the span."""
        await super().acquire()
        return self._count()

    def told(self, span: Span) -> None:
        """Set the span that records the current acquisition."""
        self._told = span

    def _count(self) -> int:
        self._n_acquired += 1
        self._holder = tasks.current().name
        return self._n_acquired
