"""`Condition`: the standard library's, each wait and notification written down.

Decides which notification woke whom: notifications are counted while the lock is held, and
each waiter is given the number of its own.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from threading import Condition as PlainCondition
from threading import Lock as PlainLock
from time import time_ns
from typing import Any

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.condition_spans import ConditionSpans
from spanproof.runtime.locks.mutex import Mutex, RLock
from spanproof.runtime.recording import here
from spanproof.runtime.tracebacks import transparent_methods
from spanproof.vocabulary.concurrency import ACQUIRED, CANCELLED, TIMEOUT

__all__ = ["Condition"]


class _Waiter:
    """What a notification releases: a lock that its waiter is stuck on."""

    __slots__ = ("_condition", "_lock", "generation")

    def __init__(self, condition: Condition) -> None:
        self._condition, self._lock = condition, PlainLock()
        self._lock.acquire()
        self.generation = 0

    def release(self) -> None:
        """Called by `threading.Condition.notify`, while the condition's lock is held."""
        self.generation = self._condition.generation
        self._lock.release()

    def wait(self, timeout: float | None) -> bool:
        if timeout is None:
            return self._lock.acquire()
        return self._lock.acquire(True, timeout) if timeout > 0 else self._lock.acquire(False)


@transparent_methods
class Condition(PlainCondition):
    """A traced `threading.Condition`.

    If `lock` is a traced lock, as it is by default, the checks see that it is released during
    `wait`. They see no operations of any other lock.
    """

    # As `threading` has them, though its stubs do not say so.
    _waiters: Any
    _is_owned: Callable[[], bool]
    _release_save: Callable[[], Any]
    _acquire_restore: Callable[[Any], None]

    def __init__(
        self, lock: Any = None, *, name: str | None = None, tracer: Tracer | None = None
    ) -> None:
        lock = RLock(name=name, tracer=tracer) if lock is None else lock
        super().__init__(lock)
        self._mutex = lock if isinstance(lock, Mutex) else None
        self.spans = ConditionSpans(name, tracer, self._mutex.spans if self._mutex else None)
        self.generation = 0  # how many notifications there were

    def wait(self, timeout: float | None = None) -> bool:
        """Release the lock and wait for a notification, as `threading.Condition.wait` does."""
        if here.writing:
            return super().wait(timeout)
        if not self._is_owned():
            raise RuntimeError("cannot wait on un-acquired lock")
        waiter = _Waiter(self)
        self._waiters.append(waiter)
        begun_ns, step = time_ns(), tasks.current().step()
        state = self._give_up()
        span, outcome, notified = None, CANCELLED, False
        try:
            span = self.spans.waits(begun_ns, step, timeout)
            notified = waiter.wait(timeout)
            outcome = ACQUIRED if notified else TIMEOUT
        finally:  # whatever happened, the lock is the caller's again
            seq = self._take_back(state)
            if not notified:
                with suppress(ValueError):  # notified since then, in vain
                    self._waiters.remove(waiter)
            if span is not None:
                told = self.spans.woke(span, seq, waiter.generation if notified else 0, outcome)
                if self._mutex is not None:
                    self._mutex.told(told)
        return notified

    def notify(self, n: int = 1) -> None:
        """Wake up to `n` waiters, as `threading.Condition.notify` does."""
        self._notify(n, everyone=False)

    def notify_all(self) -> None:
        """Wake all waiters, as `threading.Condition.notify_all` does."""
        self._notify(len(self._waiters), everyone=True)

    def _notify(self, n: int, *, everyone: bool) -> None:
        if not self._is_owned():
            raise RuntimeError("cannot notify on un-acquired lock")
        self.generation += 1
        n_before = len(self._waiters)
        super().notify(n)
        if not here.writing:
            self.spans.notified(self.generation, n_before - len(self._waiters), everyone=everyone)

    def _give_up(self) -> Any:
        return self._mutex.suspend() if self._mutex else self._release_save()

    def _take_back(self, state: Any) -> int | None:
        if self._mutex:
            return self._mutex.resume(state)
        self._acquire_restore(state)
        return None
