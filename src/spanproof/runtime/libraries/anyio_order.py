"""Records the order that anyio's primitives impose on asyncio's tasks, for the race check.

anyio builds them from plain futures, and skips those where nobody has to wait. These hooks are
installed only once the program accesses traced memory, so other programs do not pay for them.
"""

# ruff: noqa: SLF001 - the two ends of a stream share only their private state

from __future__ import annotations

import asyncio
import sys
from itertools import islice
from traceback import walk_stack
from types import ModuleType
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime.handover import Handing
from spanproof.runtime.identity_map import IdentityMap
from spanproof.runtime.import_hooks import call_after_import
from spanproof.runtime.libraries.hooks import call_after, call_before
from spanproof.runtime.libraries.scopes import ANYIO
from spanproof.runtime.patching import Patches
from spanproof.runtime.tracebacks import is_ours


def observe_order(tracer: Tracer | None, patches: Patches) -> None:
    """Record it until the patches are undone."""
    order = _Order(tracer)
    hooks = {
        ANYIO: order.observe_backend,
        "anyio.streams.memory": order.observe_streams,
    }
    call_after_import(hooks, patches)


class _Order:
    """Whoever takes from an object comes after all who have given to it."""

    def __init__(self, tracer: Tracer | None) -> None:
        self._tracer = tracer
        self._last: IdentityMap[tuple[Handing, int]] = IdentityMap()

    def observe_backend(self, module: ModuleType, patches: Patches) -> None:
        call_before(module, "Event.set", self._give, patches)
        call_after(module, "Event.wait", self._take, patches)
        for name, suffix in ("Lock", ""), ("Semaphore", ""), ("CapacityLimiter", "_on_behalf_of"):
            call_before(module, f"{name}.release{suffix}", self._give, patches)
            call_after(module, f"{name}.acquire{suffix}", self._take, patches)
            call_after(module, f"{name}.acquire{suffix}_nowait", self._take, patches)
        for method in "WorkerThread._report_result", "_AsyncioTaskStatus.started":
            call_before(module, method, self._give_to_loop, patches)
        # Once a task has the result of its worker thread, it returns its token; since anyio 4.17
        # it only leaves a scope. That call may be under way, so it cannot be wrapped itself.
        call_before(module, "CapacityLimiter.release", self._take_from_loop, patches)
        call_before(module, "CancelScope._restart_cancellation_in_parent", self._end_job, patches)
        call_after(module, "TaskGroup.start", self._take_from_loop, patches)
        call_after(module, "TaskGroup.__aexit__", self._take, patches)
        call_before(module, "TaskGroup.__aexit__", self._give_ended_tasks, patches)

    def observe_streams(self, module: ModuleType, patches: Patches) -> None:
        def give(end: Any, *_args: object) -> None:
            self._give(end._state)

        def take(end: Any) -> None:
            self._take(None, end._state)

        call_before(module, "MemoryObjectSendStream.send_nowait", give, patches)
        call_before(module, "MemoryObjectSendStream.close", give, patches)
        call_before(module, "MemoryObjectReceiveStream.receive_nowait", take, patches)

    def _give(self, target: object, *_args: object) -> None:
        handing, number = self._last.get(target) or (Handing(None, self._tracer), 0)
        handing.take(number)
        self._last.set(target, (handing, handing.give()))

    def _take(self, _result: object, target: object, *_args: object) -> None:
        if last := self._last.get(target):
            last[0].take(last[1])

    def _give_to_loop(self, *_args: object) -> None:
        self._give(asyncio._get_running_loop())

    def _take_from_loop(self, *_args: object) -> None:
        self._take(None, asyncio._get_running_loop())

    def _end_job(self, _scope: object) -> None:
        callers = (
            f.f_code.co_name for f, _line in walk_stack(sys._getframe()) if not is_ours(f.f_globals)
        )
        if list(islice(callers, 2)) == ["__exit__", "run_sync_in_worker_thread"]:
            self._take_from_loop()

    def _give_ended_tasks(self, group: object, *_args: object) -> None:
        """It was a callback of the loop that saw them end."""
        if loop := asyncio._get_running_loop():
            loop.call_soon(self._give, group)
