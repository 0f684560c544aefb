"""Workers that are threads. A task that is given up goes on until it ends: nobody can stop it."""

from __future__ import annotations

import threading
from contextlib import suppress
from contextvars import Context, copy_context
from queue import Empty, SimpleQueue
from time import monotonic
from types import TracebackType
from typing import NamedTuple, Self

from opentelemetry.context import attach

from spanproof.runtime.parallel.doing import do
from spanproof.runtime.parallel.ledger import Ledger
from spanproof.runtime.parallel.outcomes import Task


class _Ticket(NamedTuple):
    """A task that is to be begun, in a copy of its caller's context."""

    number: int
    task: Task
    context: Context


class _Shift(NamedTuple):
    """What one worker is to do: tasks until there are no more.

    Only then does it wake the caller: a thread that wakes takes the interpreter from the others.
    """

    worker: int
    tickets: SimpleQueue[_Ticket]
    ended: SimpleQueue[int]
    ledger: Ledger


class Threads:
    """So many threads, which wait for work until the block ends."""

    def __init__(self, workers: int) -> None:
        self._workers = workers
        self._asked: SimpleQueue[_Shift | None] = SimpleQueue()

    def __enter__(self) -> Self:
        for worker in range(self._workers):
            name = f"parallel-{worker}"
            threading.Thread(target=self._work, name=name, daemon=True).start()
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _e: BaseException | None, _t: TracebackType | None
    ) -> None:
        for _ in range(self._workers):
            self._asked.put(None)

    def run(self, tasks: list[Task], workers: int, ledger: Ledger, timeout_s: float | None) -> bool:
        """Run them all on some of the threads; False if the time was up before."""
        deadline = None if timeout_s is None else monotonic() + timeout_s
        tickets: SimpleQueue[_Ticket] = SimpleQueue()
        ended: SimpleQueue[int] = SimpleQueue()
        for number, task in enumerate(tasks):
            tickets.put(_Ticket(number, task, copy_context()))
        for worker in range(workers):
            self._asked.put(_Shift(worker, tickets, ended, ledger))
        try:
            for _ in range(workers):
                _await(ended, deadline)
        except Empty:
            return False
        finally:
            while _next(tickets):  # nobody begins what was not begun
                pass
        return True

    def _work(self) -> None:
        while (shift := self._asked.get()) is not None:
            while (ticket := _next(shift.tickets)) is not None:
                ticket.context.run(_do, ticket, shift)
            shift.ended.put(shift.worker)


def _await(ended: SimpleQueue[int], deadline: float | None) -> int:
    """The next worker that is done. Raises Empty at the deadline."""
    while deadline is None:
        with suppress(Empty):  # a Ctrl-C just before a wait is handled only when that ends
            return ended.get(timeout=1.0)
    return ended.get(timeout=max(deadline - monotonic(), 0))


def _next(tickets: SimpleQueue[_Ticket]) -> _Ticket | None:
    try:
        return tickets.get_nowait()
    except Empty:
        return None


def _do(ticket: _Ticket, shift: _Shift) -> None:
    attach(shift.ledger.began(ticket.number, shift.worker))  # for this copy of the context alone
    shift.ledger.ended(ticket.number, do(ticket.task))
