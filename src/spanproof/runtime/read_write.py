"""What the read–write locks for threads and for asyncio have in common: turns and spans.

Decides how each acquisition finds its release. `turns` says who may go, the two kinds of lock
know how to wait.
"""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from time import time_ns
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.lock_spans import LockSpans, Wait
from spanproof.runtime.recording import Span, here
from spanproof.runtime.turns import Turns
from spanproof.vocabulary.concurrency import EXCLUSIVE, SHARED

__all__ = ["ReadWrite"]


class ReadWrite:
    """The base class of readers-writer locks: their queue, and the spans of their holders.

    `guard` protects the queue while it changes, and is held only briefly.
    """

    def __init__(
        self, name: str | None, tracer: Tracer | None, guard: AbstractContextManager[Any]
    ) -> None:
        self.spans = LockSpans("rwlock", name, tracer)
        self._turns, self._guard = Turns(), guard
        self._held: dict[tuple[tasks.Proc, bool], list[tuple[int, Span]]] = {}

    def holders(self) -> list[str]:
        """Return the names of the current holders. Any thread may call this."""
        return [proc.name for (proc, _writes), held in list(self._held.items()) if held]

    def _waiting(
        self, writes: bool, timeout_s: float | None = None
    ) -> AbstractContextManager[Wait | None]:
        """Around the running task's wait for its turn."""
        if here.writing:
            return nullcontext()
        with self._guard:
            holder = self._turns.holder()
        name = holder.name if isinstance(holder, tasks.Proc) else None
        return self.spans.waiting(timeout_s, holder=name, mode=mode_of(writes))

    def _gave_up(self, wait: Wait | None, writes: bool) -> None:
        """Its turn did not come in time."""
        if not here.writing:
            self.spans.gave_up(wait, mode=mode_of(writes))

    def _acquired(
        self, wait: Wait | None, seq: int, writes: bool, timeout_s: float | None = None
    ) -> None:
        """The running task has it now."""
        if here.writing:
            return
        proc = tasks.current()
        held = self._held.setdefault((proc, writes), [])
        try:
            span = self.spans.acquired(
                wait, seq, count=len(held) + 1, mode=mode_of(writes), timeout_s=timeout_s
            )
            held.append((seq, span))
        except BaseException:  # an interrupt: the caller will not know that it has the lock
            with self._guard:
                self._turns.release(proc, writes)
            raise

    def _release(self, writes: bool) -> None:
        """The running task gives it back. Raises RuntimeError where it does not have it."""
        proc = tasks.current()
        held = [] if here.writing else self._held.get((proc, writes), [])
        if not held:  # not written, or not had
            with self._guard:
                self._turns.release(proc, writes)
            return
        begun_ns, step, (seq, span) = time_ns(), proc.step(), held.pop()
        if not held:
            del self._held[proc, writes]
        with self._guard:
            self._turns.release(proc, writes)
        self.spans.released(begun_ns, step, seq, span, count=len(held), mode=mode_of(writes))


def mode_of(writes: bool) -> str:
    """How the vocabulary calls it."""
    return EXCLUSIVE if writes else SHARED
