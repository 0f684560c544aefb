"""`Condition` of asyncio: who waited, and which notification woke whom.

Decides what `asyncio` leaves open before Python 3.13: a notification whose waiter was
cancelled goes on to the next one, so that none is lost.
"""

from __future__ import annotations

import asyncio
from time import time_ns
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.aio.locks import Lock
from spanproof.runtime.condition_spans import ConditionSpans
from spanproof.runtime.tracebacks import transparent_methods
from spanproof.vocabulary.concurrency import ACQUIRED, CANCELLED

__all__ = ["Condition"]


@transparent_methods
class Condition(asyncio.Condition):
    """A traced `asyncio.Condition`.

    If `lock` is a traced lock, as it is by default, the checks see that it is released during
    `wait`. They see no operations of any other lock.
    """

    _waiters: Any  # futures; the result of each is the number of its notification
    _get_loop: Any

    def __init__(
        self, lock: Any = None, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        lock = Lock(name=name, tracer=tracer) if lock is None else lock
        super().__init__(lock)
        self._mutex = lock if isinstance(lock, Lock) else None
        self.spans = ConditionSpans(name, tracer, self._mutex.spans if self._mutex else None)
        self._n_notified = 0

    async def wait(self) -> Any:
        """Release the lock and wait for a notification, as `asyncio.Condition.wait` does."""
        if not self.locked():
            raise RuntimeError("cannot wait on un-acquired lock")
        waiter = self._get_loop().create_future()
        begun_ns, step = time_ns(), tasks.current().step()
        (self._mutex.suspend if self._mutex else self.release)()
        span, cancelled = self.spans.waits(begun_ns, step), None
        self._waiters.append(waiter)
        try:
            await waiter
        except asyncio.CancelledError as error:
            cancelled = error
        self._waiters.remove(waiter)
        seq, later = await self._take_back()
        cancelled = later or cancelled
        generation = waiter.result() if waiter.done() and not waiter.cancelled() else 0
        if cancelled and generation:
            self._wake(1, generation)
        outcome = CANCELLED if cancelled else ACQUIRED
        told = self.spans.woke(span, seq, 0 if cancelled else generation, outcome)
        if self._mutex:
            self._mutex.told(told)
        if cancelled:
            raise cancelled
        return True

    async def _take_back(self) -> tuple[int | None, asyncio.CancelledError | None]:
        """Have the lock again, whatever happens; the last cancellation meanwhile."""
        cancelled = None
        while True:
            try:
                if self._mutex:
                    return await self._mutex.resume(), cancelled
                await self.acquire()
            except asyncio.CancelledError as error:
                cancelled = error
            else:
                return None, cancelled

    def notify(self, n: int = 1) -> None:
        """Wake up to `n` waiters, as `asyncio.Condition.notify` does."""
        self._notify_some(n, everyone=False)

    def notify_all(self) -> None:
        """Wake all waiters, as `asyncio.Condition.notify_all` does."""
        self._notify_some(len(self._waiters), everyone=True)

    def _notify_some(self, n: int, *, everyone: bool) -> None:
        if not self.locked():
            raise RuntimeError("cannot notify on un-acquired lock")
        self._n_notified += 1
        woken = self._wake(n, self._n_notified)
        self.spans.notified(self._n_notified, woken, everyone=everyone)

    def _wake(self, n: int, generation: int) -> int:
        """Free the first `n` that still wait; how many there were."""
        waiting = [waiter for waiter in self._waiters if not waiter.done()][:n]
        for waiter in waiting:
            waiter.set_result(generation)
        return len(waiting)
