"""How tasks and threads wait at a channel: the only two things that differ between them."""

from __future__ import annotations

import asyncio
from _thread import allocate_lock
from collections.abc import Coroutine
from time import monotonic
from typing import Any, TypeVar

from spanproof.runtime.channels.rendezvous import End, Party
from spanproof.runtime.own_futures import own_future

T = TypeVar("T")

__all__ = ["Task", "Thread", "run"]


class Task(Party):
    """An asyncio task. Threads and tasks of other loops may wake it."""

    __slots__ = ("_woken",)

    def arm(self) -> None:
        self._woken: asyncio.Future[None] = own_future()

    def wake(self) -> bool:
        woken = self._woken
        loop = woken.get_loop()
        if asyncio._get_running_loop() is loop:  # noqa: SLF001 - get_running_loop raises
            _wake(woken)
            return True
        try:
            loop.call_soon_threadsafe(_wake, woken)
        except RuntimeError:  # its loop was closed around it
            return False
        return True

    def waited(self) -> asyncio.Future[None]:
        return self._woken


def _wake(woken: asyncio.Future[None]) -> None:
    if not woken.done():  # its task may have been cancelled
        woken.set_result(None)


class Thread(Party):
    """A thread. `waited` blocks it, and raises TimeoutError after `timeout_s`."""

    __slots__ = ("_gate", "_until")

    def __init__(self, *ends: End, timeout_s: float | None = None) -> None:
        super().__init__(*ends)
        self._gate: Any = None
        self._until = None if timeout_s is None else monotonic() + timeout_s

    def arm(self) -> None:
        if self._gate is None:
            self._gate = allocate_lock()
            self._gate.acquire()

    def wake(self) -> bool:
        self._gate.release()
        return True

    async def waited(self) -> None:
        left_s = -1 if self._until is None else max(0.0, self._until - monotonic())
        if not self._gate.acquire(timeout=left_s):
            raise TimeoutError


def run(operation: Coroutine[Any, Any, T]) -> T:
    """What an operation of a `Thread` returns: it blocks where it waits, and never suspends."""
    try:
        operation.send(None)
    except StopIteration as done:
        result: T = done.value
        return result
    raise AssertionError("a thread's operation was suspended")
