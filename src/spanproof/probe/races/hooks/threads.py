"""A fork has only one thread. This repairs what counts on the others, and on event loops."""

from __future__ import annotations

import asyncio
import io
import os
import queue
import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future, wait
from contextlib import ExitStack
from functools import cache
from typing import Any, Final

from ...files import USER
from ...places import rank_path
from ..gate import Gate, replace
from ..heap import Heap
from ..held_locks import is_locked
from ..steps import read_stack, waiting
from ..stopwatch import Stopwatch

_LOCKS: Final = (
    *(("_thread", "LockType"), ("_thread", "RLock"), ("threading", "Semaphore")),
    *(("asyncio", "Lock"), ("asyncio", "Semaphore")),
)
_IDLE_FOR_EVER: Final = ("aiosqlite", "anyio", "asgiref", "concurrent")  # by their libraries
_BACKGROUND_SECONDS_MAX: Final = 2  # of the worker's own time
_TICK_SECONDS: Final = 0.002
_portals: Final = ExitStack()
_futures: Final[list[Future[Any]]] = []
_unfinished: Final[set[asyncio.Task[Any]]] = set()


def list_free_locks(heap: Heap) -> list[Any]:
    return [lock for kind in _LOCKS for lock in heap.find(*kind) if not is_locked(lock)]


def detach(heap: Heap) -> None:
    asyncio._set_running_loop(None)
    for executor in heap.find("concurrent.futures.thread", "ThreadPoolExecutor"):
        executor._threads, executor._work_queue = set(), queue.SimpleQueue()
        executor._idle_semaphore = threading.Semaphore(0)
    for handler in heap.find("logging", "StreamHandler"):
        if vars(handler).get("stream") in (sys.__stdout__, sys.__stderr__):
            handler.stream = io.StringIO()  # a thread that is gone may hold the lock of its buffer
    if asgiref := sys.modules.get("asgiref.sync"):
        asgiref.AsyncToSync.executors.current = None
        asgiref.SyncToAsync.threadlocal = threading.local()


def restart(heap: Heap) -> None:
    """Give loops new descriptors, and an entered `TestClient` a new thread."""
    for loop in heap.find("asyncio", "SelectorEventLoop"):
        if not loop.is_closed():
            asyncio.SelectorEventLoop.__init__(loop)
    for client in heap.find("starlette.testclient", "TestClient"):
        if client.portal:
            start = sys.modules["anyio.from_thread"].start_blocking_portal
            client.portal = _portals.enter_context(start(**client.async_backend))


@cache
def make_loop() -> asyncio.AbstractEventLoop:
    """Return the one loop of all that a worker sends, since connections belong to their loop."""
    asyncio.set_event_loop(loop := asyncio.SelectorEventLoop())
    return loop


def finish(started: set[threading.Thread]) -> bool:
    """Wait for the threads of the function, and briefly for daemons that are at work.

    Return whether all that it has started has ended, its tasks too.
    """
    watch = Stopwatch(os.getpid())
    own = [thread for thread in started if not _name_owner(thread).startswith(_IDLE_FOR_EVER)]
    for thread in own:
        thread.join(_TICK_SECONDS if thread.daemon else None)
        while thread.is_alive() and not _is_idle(thread):
            if not watch.pause(_BACKGROUND_SECONDS_MAX, _TICK_SECONDS):
                break
    wait(_futures)
    _futures.clear()
    return not (_unfinished or any(thread.is_alive() for thread in own))


async def finish_tasks() -> None:
    """The same for the tasks that the user's code has created."""
    codes = {task: getattr(task.get_coro(), "cr_code", None) for task in asyncio.all_tasks()}
    own = {task for task, code in codes.items() if code and rank_path(code.co_filename) == USER}
    watch = Stopwatch(os.getpid())
    while own and watch.read_seconds() < _BACKGROUND_SECONDS_MAX:
        _done, own = await asyncio.wait(own, timeout=_TICK_SECONDS)
        watch.note_tick(_TICK_SECONDS)
    _unfinished.update(asyncio.all_tasks() - {asyncio.current_task()})


def _name_owner(thread: threading.Thread) -> str:
    return getattr(getattr(thread, "_target", None) or thread, "__module__", None) or ""


def _is_idle(thread: threading.Thread) -> bool:
    frame = sys._current_frames().get(thread.ident or 0)
    while frame and frame.f_code.co_name == "use_lock":  # our hook
        frame = frame.f_back
    return frame is None or frame.f_code.co_name in ("wait", "select")


def _hook_asgiref(module: Any, _gate: Gate) -> None:
    call = module.SyncToAsync.__call__

    async def hand_over(*args: Any, **kwargs: Any) -> Any:
        token = waiting.set(read_stack())
        try:
            return await call(*args, **kwargs)
        finally:
            waiting.reset(token)

    module.SyncToAsync.__call__ = hand_over


def _hook_executors(module: Any, _gate: Gate) -> None:
    @replace(module.ThreadPoolExecutor, "submit")
    def submit(original: Callable[..., Any], executor: Any, /, *args: Any, **kwargs: Any) -> Any:
        future = original(executor, *args, **kwargs)
        if not sys._getframe(2).f_globals["__name__"].startswith("anyio"):  # an event loop
            _futures.append(future)
        return future


def _hook_pools(module: Any, _gate: Gate) -> None:
    """A `ThreadPool` has such a queue. Its locks would be files in /dev/shm."""

    @replace(module.SimpleQueue, "__init__")
    def make_queue(original: Callable[..., Any], own: Any, **_context: object) -> None:
        original(own, ctx=threading)  # it only calls `Lock()`


HOOKS: Final = {
    "asgiref.sync": _hook_asgiref,
    "concurrent.futures.thread": _hook_executors,
    "multiprocessing.queues": _hook_pools,
}
