"""Event loops under `instrument()`: asyncio's own, uvloop's, and any that a program brings.

Decides what stands in the place of a loop's methods, and of the ways to make a task that go
past them: factories, and eager starts. Refuses to know how names are put back.
"""

from __future__ import annotations

import asyncio
import sys
import weakref
from abc import ABCMeta
from collections.abc import Callable, Iterator
from contextlib import nullcontext, suppress
from functools import wraps
from typing import Any, Final

from opentelemetry.trace import Tracer

from spanproof.runtime import aio, tasks
from spanproof.runtime.aio import groups
from spanproof.runtime.handover import calling_soon
from spanproof.runtime.recording import SpanWriter
from spanproof.runtime.task_spans import TaskSpans
from spanproof.runtime.tracebacks import transparent

__all__ = ["ASKED_OF", "FILLED_BY", "trace_loops"]

Method = Callable[..., Any]

# Kept on futures, for whoever looks at a program that stands still.
FILLED_BY: Final = "_spanproof_filled_by"  # a weak reference to the future or task with the result
ASKED_OF: Final = "_spanproof_asked_of"  # (one to the loop, the name of the coroutine)

_TRACED: Final = "_spanproof_traced"  # of a method: it is one of ours
# Where asyncio makes futures that its callers await; those of its own are told by what they do.
_GIVES_FUTURES: Final = frozenset({"shield", "wrap_future"})
_UNNAMES: Final = (3, 13) <= sys.version_info < (3, 13, 4)  # a factory's tasks are called "None"
_CALLER: Final = 2  # frames above a method that is made transparent


def trace_loops(
    tracer: Tracer, replace: Callable[[Any, str, Any], None], is_spared: Callable[[int], bool]
) -> None:
    """Trace every class of event loop, also those that are defined later.

    `is_spared(n)`: whether the n-th caller's objects stay plain.
    """
    spans = TaskSpans(SpanWriter(tracer))
    task = _task_class(spans)
    methods: dict[str, Callable[[Method], Method]] = {
        "create_task": lambda plain: _creating_tasks(plain, task, is_spared),
        "create_future": lambda plain: _creating_futures(plain, tracer),
        "call_soon_threadsafe": lambda plain: calling_soon(plain, tracer),
        "run_until_complete": _running_until,
        "run_forever": _running,
    }

    def trace(cls: type) -> None:
        for name, instead in methods.items():
            plain = getattr(cls, name)
            if plain is not getattr(asyncio.AbstractEventLoop, name) and not hasattr(
                plain, _TRACED
            ):
                method = transparent(wraps(plain)(instead(plain)))
                setattr(method, _TRACED, True)
                with suppress(TypeError):  # a class that is written in C cannot be changed
                    replace(cls, name, method)

    def defined(cls: Any, /, **options: Any) -> None:
        super(asyncio.AbstractEventLoop, cls).__init_subclass__(**options)
        trace(cls)

    for cls in _descendants(asyncio.AbstractEventLoop):
        trace(cls)
    replace(asyncio.AbstractEventLoop, "__init_subclass__", classmethod(defined))
    replace(asyncio, "Task", task)
    if sys.version_info >= (3, 12):
        replace(asyncio, "eager_task_factory", asyncio.create_eager_task_factory(task))
    for owner, name, instead in _others(spans):
        plain = getattr(owner, name)
        replace(owner, name, transparent(wraps(plain)(instead(plain))))


def _descendants(cls: type) -> Iterator[type]:
    children: list[type] = cls.__subclasses__()
    for child in children:
        yield child
        yield from _descendants(child)


def _task_class(spans: TaskSpans) -> Any:
    """What a factory of the program's own finds as `asyncio.Task`; plain tasks are instances."""

    plain = asyncio.Task

    class OrPlain(ABCMeta):
        def __instancecheck__(cls, instance: object) -> bool:
            return cls.__subclasscheck__(type(instance))

        def __subclasscheck__(cls, subclass: type) -> bool:
            return type.__subclasscheck__(plain if cls is Task else cls, subclass)

    class Task(aio.Task[Any], metaclass=OrPlain):
        __doc__, __module__, __qualname__ = asyncio.Task.__doc__, "asyncio", "Task"

        @transparent
        def __init__(self, coro: Any, *, loop: Any = None, **options: Any) -> None:
            super().__init__(spans, coro, loop=loop or asyncio.get_event_loop(), **options)

    return Task


def _creating_tasks(plain: Method, task: Any, is_spared: Callable[[int], bool]) -> Method:
    def factory(loop: Any, coro: Any, **options: Any) -> Any:
        made = task(coro, loop=loop, **options)
        if _UNNAMES:
            made.first_name = made.get_name()
        return made

    def create_task(self: Any, coro: Any, **options: Any) -> Any:
        has_none = type(self).get_task_factory is asyncio.AbstractEventLoop.get_task_factory
        if has_none or self.get_task_factory() is not None or is_spared(_CALLER):
            return plain(self, coro, **options)
        self.set_task_factory(factory)
        try:
            made = plain(self, coro, **options)
        finally:
            if self.get_task_factory() is factory:  # an eager task may have set another
                self.set_task_factory(None)
        if _UNNAMES and options.get("name") is None:
            made.set_name(made.first_name)
        return made

    return create_task


def _creating_futures(plain: Method, tracer: Tracer) -> Method:
    def create_future(self: Any) -> Any:
        caller = sys._getframe(_CALLER)  # noqa: SLF001 - as `inspect` does, without its cost
        module = str(caller.f_globals.get("__name__"))
        if module.startswith("asyncio.") and caller.f_code.co_name not in _GIVES_FUTURES:
            return plain(self)
        return aio.Future(loop=self, tracer=tracer)

    return create_future


def _running_until(plain: Method) -> Method:
    def run_until_complete(self: Any, future: Any) -> Any:
        with future.joining() if isinstance(future, aio.Task) else nullcontext():
            return plain(self, future)

    return run_until_complete


def _running(plain: Method) -> Method:
    def run_forever(self: Any) -> Any:
        thread = tasks.of_thread()
        before, thread.loop = thread.loop, self
        try:
            return plain(self)
        finally:
            thread.loop = before

    return run_forever


def _others(spans: TaskSpans) -> Iterator[tuple[Any, str, Callable[[Method], Method]]]:
    """(owner, name, what makes its replacement) of what is no method of a loop."""
    yield asyncio.TaskGroup, "create_task", groups.creating_in_group
    yield asyncio.TaskGroup, "__aexit__", lambda plain: groups.leaving_group(plain, spans)
    yield vars(asyncio.tasks)["_GatheringFuture"], "__await__", groups.awaiting_gathered
    yield asyncio.Timeout, "__aenter__", _entering_limit
    yield asyncio.Timeout, "__aexit__", _leaving_limit
    yield asyncio.futures, "_chain_future", _chaining
    yield asyncio, "run_coroutine_threadsafe", _asking


def _entering_limit(plain: Method) -> Method:
    async def enter(self: asyncio.Timeout) -> Any:
        entered = await plain(self)
        proc = tasks.current()
        proc.limits = (*proc.limits, self)
        return entered

    return enter


def _leaving_limit(plain: Method) -> Method:
    async def leave(self: asyncio.Timeout, *error: Any) -> Any:
        proc = tasks.current()
        proc.limits = tuple(limit for limit in proc.limits if limit is not self)
        return await plain(self, *error)

    return leave


def _chaining(plain: Method) -> Method:
    def chain(source: Any, destination: Any) -> None:
        plain(source, destination)
        with suppress(AttributeError, TypeError):  # a future of another library, with slots
            setattr(destination, FILLED_BY, weakref.ref(source))

    return chain


def _asking(plain: Method) -> Method:
    def run_coroutine_threadsafe(coro: Any, loop: Any) -> Any:
        future = plain(coro, loop)
        setattr(future, ASKED_OF, (weakref.ref(loop), getattr(coro, "__qualname__", "")))
        return future

    return run_coroutine_threadsafe
