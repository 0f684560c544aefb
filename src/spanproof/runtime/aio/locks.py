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
    """`asyncio.Lock`, traced. `Lock(name=None, tracer=None)`; any task may release it.

    A cancelled `acquire` leaves the lock as if it had not been asked for.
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
        """As the plain lock's."""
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
        """As the plain lock's."""
        if not self.locked() or here.writing:
            super().release()
            return
        begun_ns, step, seq, told = time_ns(), tasks.current().step(), self._n_acquired, self._told
        self.suspend()
        self.spans.released(begun_ns, step, seq, told)

    def holding(self) -> tuple[str | None, Span | None]:
        """Who has it, and the span of that acquisition; any thread may ask."""
        return self._holder, self._told

    def suspend(self) -> None:
        """Give it up and write nothing: a condition waits."""
        self._holder = self._told = None
        super().release()

    async def resume(self) -> int:
        """Have it again, written by the caller. The number of this acquisition."""
        await super().acquire()
        return self._count()

    def told(self, span: Span) -> None:
        """The span that tells of the present acquisition."""
        self._told = span

    def _count(self) -> int:
        self._n_acquired += 1
        self._holder = tasks.current().name
        return self._n_acquired
