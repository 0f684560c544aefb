"""Lets threads, jobs and tasks work for the request that starts them, and notes which line did.

Only the probe's own context is passed on; the program's variables stay as they would be.
"""

from __future__ import annotations

import sys
from contextlib import suppress
from contextvars import Context
from typing import Any, Final

from ..files import LIBRARY
from ..guard import Call, Steps, around, attach, guarded
from ..jobs import find_job
from ..objects import Notes, peek
from ..places import Place, caller, find_caller
from ..requests import work_for
from ..sampling import watch
from ..spans import Span, current, find_parent

_origins: Final[Notes[tuple[Span, Place]]] = Notes()  # by thread or job, until that runs


def follow_threads(threading: Any) -> None:
    around(threading.Thread, "start")(_note_origin)
    around(threading.Thread, "_bootstrap_inner")(_run_for_origin)


def _note_origin(call: Call) -> Steps:
    if span := find_parent():
        _origins.put(call.get(0), (span, find_caller({})))
    yield


def _run_for_origin(call: Call) -> Steps:
    if origin := _origins.pop(call.get(0)):
        # Since Python 3.14, a thread runs its function in a context that it has brought along.
        if type(context := peek(call.get(0), "_context")) is Context and sys.version_info >= (
            3,
            14,
        ):
            with suppress(RuntimeError):  # it is in use, which the thread is about to notice
                _prepare_context(context, *origin)
        yield from _run_for(call, *origin)


def _prepare_context(context: Context, span: Span, place: Place) -> None:
    context.run(current.set, span)
    context.run(caller.set, place)


def _run_for(call: Call, span: Span, place: Place) -> Steps:
    with work_for(span, place), watch(call, span):
        yield


def follow_greenlets(gevent: Any) -> None:
    """A new greenlet has an empty context."""

    @guarded
    def start(greenlet: Any) -> None:
        if (span := find_parent()) and greenlet.gr_context is None:
            greenlet.gr_context = Context()
            _prepare_context(greenlet.gr_context, span, find_caller({}))

    gevent.Greenlet.add_spawn_callback(start)


def follow_jobs(module: Any) -> None:
    """The job's function stays as it is: an `InterpreterPoolExecutor` has to serialize it."""
    around(module._WorkItem, "__init__")(_note_origin)
    around(module._WorkItem, "run")(_run_for_origin)

    @around(module.ThreadPoolExecutor, "_adjust_thread_count")
    def start_worker(_call: Call) -> Steps:
        with work_for(None):  # it will serve others too
            yield


def follow_anyio(module: Any) -> None:
    """FastAPI runs handlers that are not `async` in this way."""

    @around(module, "run_sync")
    def run_sync(call: Call) -> Steps:
        if (span := find_parent()) and callable(function := call.get(0, "func")):
            place = find_caller({})
            call.put(0, "func", attach(function, lambda run: _run_for(run, span, place)))
        yield


def follow_asgiref(module: Any) -> None:
    """Django's asynchronous ORM runs each query on another thread, in a copy of the context."""
    around(module.SyncToAsync, "__call__")(_hand_over)


def follow_tasks(asyncio: Any) -> None:
    """A task whose coroutine is a library's has no frame of the user."""
    around(asyncio, "gather", "wait_for")(_hand_over)
    for owner in filter(None, (asyncio, getattr(asyncio, "TaskGroup", None))):
        around(owner, "create_task")(_hand_over)


def _hand_over(call: Call) -> Steps:
    """A task that is only created may outlive its job, and so is a job of its own."""
    parent, place = find_parent(), find_caller({})
    if place.rank < LIBRARY:
        if parent is None and call.name in ("gather", "__call__"):
            parent = find_job(place)
        with work_for(parent, place):
            yield
