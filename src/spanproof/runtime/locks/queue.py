"""Records the items of `queue.Queue` and `SimpleQueue`: a `put` comes before its `get`."""

from __future__ import annotations

import gc
import queue
import sys
from contextlib import suppress
from types import GenericAlias
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.handover import Handing, ItemNumbers
from spanproof.runtime.observation import Observer
from spanproof.runtime.patching import Function
from spanproof.runtime.recording import here
from spanproof.runtime.tracebacks import transparent_methods

__all__ = ["SimpleQueue"]


class QueueObserver(Observer, Handing):
    """Observes a `queue.Queue`. Its waits are recorded by its own conditions."""

    def __init__(self, _queue: Any, name: str | None, tracer: Tracer | None) -> None:
        super().__init__(name, tracer)
        self.done: dict[str, int] = {}  # by task: its last `task_done`
        self.items = ItemNumbers()

    def put(self, _queue: Any, plain: Function, item: Any, *args: Any, **options: Any) -> None:
        number = self.give()
        self.items.add(item, number)
        try:
            plain(item, *args, **options)
        except BaseException:  # full, or an interrupt
            self.items.remove(item, number)
            raise

    def get(
        self, _queue: Any, plain: Function, block: bool = True, timeout: float | None = None
    ) -> Any:
        item = plain(block, timeout)
        self.take(self.items.remove(item))
        return item

    def task_done(self, _queue: Any, plain: Function) -> None:
        self.done[tasks.current().name] = self.give()
        plain()

    def join(self, _queue: Any, plain: Function) -> None:
        plain()
        for number in list(self.done.values()):
            self.take(number)


class SimpleQueueObserver(QueueObserver):
    """Observes a `queue.SimpleQueue`, which waits in C."""

    put_nowait = QueueObserver.put

    def get_nowait(self, _queue: Any, plain: Function) -> Any:
        item = plain()
        self.take(self.items.remove(item))
        return item

    def get(
        self, items: Any, plain: Function, block: bool = True, timeout: float | None = None
    ) -> Any:
        if here.writing or not block or (timeout is not None and timeout <= 0):
            return super().get(items, plain, block, timeout)
        with suppress(queue.Empty):
            return super().get(items, plain, block=False)
        found = []
        with self.spans.waiting(timeout) as wait, suppress(queue.Empty):
            found.append(plain(block, timeout))
        if found and (number := self.items.remove(found[0])):
            self.spans.acquired(wait, number)
        else:
            self.spans.gave_up(wait)
        if not found:
            raise queue.Empty
        return found[0]


@transparent_methods
class SimpleQueue:
    """A traced `queue.SimpleQueue`."""

    def __init__(self, *, name: str | None = None, tracer: Tracer | None = None) -> None:
        self._queue: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._observer = SimpleQueueObserver(self._queue, name, tracer)

    def put(self, item: Any, block: bool = True, timeout: float | None = None) -> None:
        """Add an item. This never blocks: `block` and `timeout` exist to match `queue.Queue`."""
        self._observer.put(self._queue, self._queue.put, item, block, timeout)

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        """Remove and return the oldest item. Raises `queue.Empty` if none arrives in time."""
        return self._observer.get(self._queue, self._queue.get, block, timeout)

    def put_nowait(self, item: Any) -> None:
        """Add an item, as `put` does."""
        self.put(item)

    def get_nowait(self) -> Any:
        """Remove and return the oldest item. Raises `queue.Empty` if there is none."""
        return self.get(block=False)

    def empty(self) -> bool:
        """Return whether the queue is empty. Another thread may change this at any time."""
        return self._queue.empty()

    def qsize(self) -> int:
        """Return the number of items. Another thread may change it at any time."""
        return self._queue.qsize()

    __class_getitem__: Any = classmethod(GenericAlias)


def queued_items(items: Any) -> list[Any]:
    """Return the items of a `queue.SimpleQueue` without removing them."""
    if type(items) is not queue.SimpleQueue:
        return []
    found = [one for one in gc.get_referents(items) if one is not queue.SimpleQueue]
    if sys.version_info < (3, 13):
        found = found[0][len(found[0]) - items.qsize() :]  # a list whose used entries are None
    return found
