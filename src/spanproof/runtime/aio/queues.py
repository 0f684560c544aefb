"""`Queue`, `LifoQueue` and `PriorityQueue` of asyncio: which put each item came from.

Decides who went on because of whom: who gets an item because of its put, who waits for room
because of a get, who joins because of every `task_done`. A queue is told as three events:
itself, its room, and its work.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict, deque
from time import time_ns
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.lock_spans import LockSpans, Wait
from spanproof.runtime.tracebacks import transparent_methods

__all__ = ["LifoQueue", "PriorityQueue", "Queue"]


@transparent_methods
class _Traced(asyncio.Queue[Any]):
    """A mixin that traces an `asyncio` queue. It must precede the queue in the list of bases."""

    def __init__(
        self, maxsize: int = 0, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        super().__init__(maxsize)
        self.spans = LockSpans("event", name, tracer)
        self._room = LockSpans("event", f"{self.spans.name} room", tracer)
        self._work = LockSpans("event", f"{self.spans.name} work", tracer)
        self._n_put = self._n_got = self._n_done = 0
        self._puts: defaultdict[int, deque[int]] = defaultdict(deque)  # by the item's id
        self._waits: dict[tasks.Proc, Wait] = {}  # of those who wait for an item

    async def put(self, item: Any) -> None:
        """Add an item, waiting for a free slot, as `asyncio.Queue.put` does."""
        if self.full():
            with self._room.waiting() as wait:
                await super().put(item)
            self._room.acquired(wait, self._n_got)
        else:
            await super().put(item)

    def put_nowait(self, item: Any) -> None:
        """Add an item without waiting, as `asyncio.Queue.put_nowait` does."""
        begun_ns = time_ns()
        super().put_nowait(item)
        self._n_put += 1
        self._puts[id(item)].append(self._n_put)
        self.spans.released(begun_ns, tasks.current().step(), self._n_put)

    async def get(self) -> Any:
        """Remove and return an item, waiting for one, as `asyncio.Queue.get` does."""
        if not self.empty():
            return await super().get()
        proc = tasks.current()
        with self.spans.waiting() as self._waits[proc]:
            try:
                return await super().get()
            finally:
                self._waits.pop(proc, None)

    def get_nowait(self) -> Any:
        """Remove and return an item without waiting, as `asyncio.Queue.get_nowait` does."""
        begun_ns = time_ns()
        item = super().get_nowait()
        puts = self._puts[id(item)]
        self.spans.acquired(self._waits.pop(tasks.current(), None), puts.popleft())
        if not puts:
            del self._puts[id(item)]
        self._n_got += 1
        if self.maxsize > 0:
            self._room.released(begun_ns, tasks.current().step(), self._n_got)
        return item

    def task_done(self) -> None:
        """Mark an item as processed, as `asyncio.Queue.task_done` does.

        In the trace, each call is ordered after the earlier calls, so `join` follows them all.
        """
        begun_ns = time_ns()
        super().task_done()
        if self._n_done:
            self._work.acquired(None, self._n_done)
        self._n_done += 1
        self._work.released(begun_ns, tasks.current().step(), self._n_done)

    async def join(self) -> None:
        """Wait until all items are processed, as `asyncio.Queue.join` does."""
        wait = None
        if self._n_done < self._n_put:
            with self._work.waiting() as wait:
                await super().join()
        else:
            await super().join()
        if self._n_done:
            self._work.acquired(wait, self._n_done)


class Queue(_Traced):
    """A traced `asyncio.Queue`.

    `name` identifies it in traces. `tracer` defaults to that of the global tracer provider.
    """


class LifoQueue(_Traced, asyncio.LifoQueue[Any]):
    """A traced `asyncio.LifoQueue`."""


class PriorityQueue(_Traced, asyncio.PriorityQueue[Any]):
    """A traced `asyncio.PriorityQueue`."""
