"""What is handed on between tasks: whoever gets it goes on because of what was done before.

Decides how a hand-over is told where the standard library keeps it to itself: as an event that
is set by who gives, with a number of its own, and awaited by who takes.
"""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Callable
from functools import cache, partial
from threading import RLock
from time import time_ns
from types import SimpleNamespace
from typing import Any, Final

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.lock_spans import LockSpans
from spanproof.runtime.recording import here
from spanproof.runtime.tracebacks import transparent

__all__ = ["Handing", "calling_soon", "queueing"]

ITEMS_AT: Final = "_spanproof_items"  # of a queue: its `Handing`


class Handing:
    """`take(give())`: the first by one task, the second by another. 0 stands for nothing."""

    def __init__(self, name: str | None, tracer: Tracer | None) -> None:
        self.spans, self._numbers = LockSpans("event", name, tracer), itertools.count(1)

    def give(self) -> int:
        """The number of what the running task is about to hand on."""
        if here.writing:
            return 0
        number = next(self._numbers)
        self.spans.released(time_ns(), tasks.current().step(), number)
        return number

    def take(self, number: int) -> None:
        """The running task has it now."""
        if number and not here.writing:
            self.spans.acquired(None, number)


def calling_soon(plain: Callable[..., Any], tracer: Tracer | None = None) -> Callable[..., Any]:
    """For `loop.call_soon_threadsafe`, by which also results of executors reach a loop."""
    calls = cache(partial(Handing, "call_soon_threadsafe", tracer))  # made when it is needed

    def call_soon_threadsafe(self: Any, callback: Any, *args: Any, context: Any = None) -> Any:
        """Like call_soon(), but thread-safe."""
        plain(self, calls().take, calls().give())
        return plain(self, callback, *args, context=context)

    return call_soon_threadsafe


class _Items(Handing):
    """Those of one queue; an item is known by its id while it is there."""

    def __init__(self, tracer: Tracer | None) -> None:
        super().__init__(None, tracer)
        self.done: dict[str, int] = {}  # by task: the last item that it was done with
        self._there: dict[int, deque[int]] = {}
        self._lock = RLock()  # a signal handler may come in between

    def put(self, item: object) -> int:
        """Told before anybody can get it."""
        number = self.give()
        with self._lock:
            self._there.setdefault(id(item), deque()).append(number)
        return number

    def remove(self, item: object, number: int = 0) -> int:
        """The number of the item, of equal ones the first; 0 where it was put unseen."""
        with self._lock:
            numbers = self._there.get(id(item))
            if not numbers:
                return 0
            number = number or numbers[0]
            numbers.remove(number)
            if not numbers:
                del self._there[id(item)]
            return number


def queueing(queue: type, tracer: Tracer | None = None) -> dict[str, Callable[..., Any]]:
    """For `queue.Queue` and what is derived from it: methods to stand in the place of its own."""
    plain: Any = SimpleNamespace(**vars(queue))

    def items_of(self: Any) -> _Items:
        kept = vars(self)
        found: _Items = kept.get(ITEMS_AT) or kept.setdefault(ITEMS_AT, _Items(tracer))
        return found

    def put(self: Any, item: Any, block: bool = True, timeout: float | None = None) -> None:
        """Put an item into the queue."""
        number = items_of(self).put(item)
        try:
            plain.put(self, item, block, timeout)
        except BaseException:  # full, or an interrupt
            items_of(self).remove(item, number)
            raise

    def get(self: Any, block: bool = True, timeout: float | None = None) -> Any:
        """Remove and return an item from the queue."""
        item = plain.get(self, block, timeout)
        items = items_of(self)
        items.take(items.remove(item))
        return item

    def task_done(self: Any) -> None:
        """Indicate that a formerly enqueued task is complete."""
        items = items_of(self)
        items.done[tasks.current().name] = items.give()
        plain.task_done(self)

    def join(self: Any) -> None:
        """Block until all items in the queue have been gotten and processed."""
        plain.join(self)
        items = items_of(self)
        for number in list(items.done.values()):
            items.take(number)

    return {method.__name__: transparent(method) for method in (put, get, task_done, join)}
