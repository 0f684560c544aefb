"""`Task` of asyncio: who started it, how long it ran, and who learnt of its end.

Decides what a join is among tasks: awaiting one, or seeing by `done()`, `result()` or
`exception()` that it has ended; `asyncio.wait`, `wait_for` and `as_completed` do just that.
`gather` and task groups learn of it in a callback: `groups` has those.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager
from typing import Any, TypeVar

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.recording import Span, SpanWriter, here
from spanproof.runtime.task_spans import Fork, TaskSpans
from spanproof.runtime.tracebacks import transparent

__all__ = ["Task", "task_factory"]

T = TypeVar("T")


class Task(asyncio.Task[T]):
    """A traced `asyncio.Task`. Use `task_factory` to create such tasks.

    `spans` is the object that writes the task's spans.
    """

    _exception: BaseException | None  # as `asyncio` has it
    _made = False  # not where it was given no coroutine

    def __init__(self, spans: TaskSpans, coro: Any, **options: Any) -> None:
        self._spans = spans
        self._known_to: set[str] = set()
        self._run: Span | None = None
        self._fork: Fork | None = spans.forked()
        # It begins with its first operation, or before its first step: by then it has its name.
        eager = options.get("eager_start")
        if not eager:
            options["loop"].call_soon(self._named)
        super().__init__(coro, **options)
        self._made = True
        if eager:
            self._named()
        if eager and super().done():
            self._end()
        else:
            self.add_done_callback(Task._end)

    def _named(self) -> None:
        if self._made:
            tasks.of_task(self)

    def _spanproof_begin(self, proc: tasks.Proc) -> None:
        self._run, self._fork = self._spans.began(proc, self._fork), None

    def _end(self) -> None:
        proc = tasks.of_task(self)
        # Not `exception()`: asyncio would no longer warn that nobody has asked for it.
        error = asyncio.CancelledError if self.cancelled() else self._exception
        if self._run is not None and not proc.has_ended:
            self._spans.ended(self._run, proc, error)

    def joining(self) -> AbstractContextManager[None]:
        """Return a context manager that records the current task's wait for this task."""
        self._known_to.add(tasks.current().name)
        return self._spans.joining(tasks.of_task(self).name, super().done)

    def join(self) -> None:
        """Record that the current task has seen this task end, once for each observing task."""
        if super().done() and not here.writing and tasks.current().name not in self._known_to:
            self._end()  # its loop may stop before it calls back
            with self.joining():
                pass

    @transparent
    def __await__(self) -> Generator[Any, None, T]:
        if super().done():
            self.join()
            return (yield from super().__await__())
        with self.joining():
            return (yield from super().__await__())

    __iter__ = __await__

    def done(self) -> bool:
        """Return whether the task has ended, as `asyncio.Task.done` does."""
        self.join()
        return super().done()

    @transparent
    def result(self) -> T:
        """Return the task's result, as `asyncio.Task.result` does."""
        if not _is_handed_on():
            self.join()
        return super().result()

    @transparent
    def exception(self) -> BaseException | None:
        """Return the task's exception, as `asyncio.Task.exception` does."""
        self.join()
        return super().exception()


def _is_handed_on() -> bool:
    """Whether the event loop asks, on behalf of a task that awaits this one and says so itself."""
    loop = asyncio._get_running_loop()  # noqa: SLF001 - documented for this; the other raises
    return loop is not None and asyncio.current_task(loop) is None


def task_factory(tracer: Tracer | None = None) -> Callable[..., Task[Any]]:
    """Return a factory for `loop.set_task_factory` that traces every task the loop starts."""
    spans = TaskSpans(SpanWriter(tracer))

    def make(loop: asyncio.AbstractEventLoop, coro: Any, **options: Any) -> Task[Any]:
        return Task(spans, coro, loop=loop, **options)

    return make
