"""`Lock` and `RLock`: the standard library's, with each acquisition and release written down.

Decides when an operation took effect: the count of acquisitions, who holds the lock and how
often are changed only by the task that has it. The plain lock inside does all the locking, so
that semantics and errors are its own.
"""

from __future__ import annotations

import itertools
import sys
from threading import TIMEOUT_MAX
from threading import Lock as PlainLock
from threading import RLock as PlainRLock
from time import time_ns
from typing import Any, ClassVar

from opentelemetry.trace import Tracer

from spanproof.runtime import tasks
from spanproof.runtime.lock_spans import LockSpans, Wait
from spanproof.runtime.recording import Span, here
from spanproof.runtime.tracebacks import leave_us_out

__all__ = ["Lock", "Mutex", "RLock"]

Held = tuple[int, Span | None]  # the acquisition's number, and the span that tells it


class Mutex:
    """The base class of `Lock` and `RLock`: a standard lock, and a record of its holder."""

    __slots__ = ("__weakref__", "_count", "_held", "_holder", "_lock", "spans")

    _kind: ClassVar[str]

    def __init__(self, lock: Any, name: str | None, tracer: Tracer | None) -> None:
        self._lock = lock
        self.spans = LockSpans(self._kind, name, tracer)
        self._count = itertools.count(1)
        self._held: list[Held] = []  # one entry for each time the holder has it
        self._holder: str | None = None

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        """Acquire the lock, as `threading.Lock.acquire` does.

        It first tries without blocking, so a wait is recorded only if the thread has to wait.
        """
        try:
            lock = self._lock
            if here.writing or _is_refused(blocking, timeout):
                return lock.acquire(blocking, timeout)
            wait = None
            if not lock.acquire(False):
                got = False
                if blocking and timeout:
                    with self.spans.waiting(timeout, holder=self._holder) as wait:
                        got = lock.acquire(True, timeout)
                if not got:
                    self.spans.gave_up(wait)
                    return False
            self._took(wait, timeout if blocking else 0)
        except BaseException as error:  # as `transparent`, without the cost of a call
            leave_us_out(error)
            raise
        return True

    __enter__ = acquire

    def _took(self, wait: Wait | None, timeout_s: float) -> None:
        try:
            seq = next(self._count)
            self._holder = tasks.current().name
            depth = len(self._held) + 1
            span = self.spans.acquired(wait, seq, count=depth, timeout_s=timeout_s)
            self._held.append((seq, span))
        except BaseException:  # an interrupt: the caller will not know that it has the lock
            self._lock.release()
            raise

    def release(self) -> None:
        """Release the lock, as `threading.Lock.release` does."""
        try:
            self._release()
        except BaseException as error:
            leave_us_out(error)
            raise

    def __exit__(self, *_error: object) -> None:
        try:
            self._release()
        except BaseException as error:
            leave_us_out(error)
            raise

    def _release(self) -> None:
        if here.writing or not (self._held and self._is_owned()):
            self._lock.release()
            return
        try:
            begun_ns, step = time_ns(), tasks.current().step()
            seq, span = self._held.pop()
            depth = len(self._held)
            if not depth:
                self._holder = None
        finally:
            self._lock.release()
        self.spans.released(begun_ns, step, seq, span, count=depth)

    def holding(self) -> tuple[str | None, Span | None]:
        """Return the holder's name and the span of its acquisition. Any thread may call this."""
        return self._holder, next((span for _seq, span in self._held[:1]), None)

    def suspend(self) -> tuple[Any, list[Held]]:
        """Release the lock completely, without recording a span, and return its state.

        Only the holder may call this. `Condition.wait` uses it together with `resume`.
        """
        held, self._held, self._holder = self._held, [], None
        return self._give_up(), held

    def resume(self, state: tuple[Any, list[Held]]) -> int:
        """Reacquire the lock with the state from `suspend`, and return the acquisition's number.

        The caller records the span.
        """
        plain, held = state
        self._take_back(plain)
        seq = next(self._count)
        self._held = [(seq, None), *held[1:]] if held else []
        self._holder = tasks.current().name
        return seq

    def told(self, span: Span) -> None:
        """Set the span that records the acquisition made by `resume`."""
        if self._held:
            self._held[0] = (self._held[0][0], span)

    def _at_fork_reinit(self) -> None:
        self._lock._at_fork_reinit()  # noqa: SLF001 - what the standard library calls
        self._held, self._holder = [], None

    def _give_up(self) -> Any:
        raise NotImplementedError

    def _take_back(self, plain: Any) -> None:
        raise NotImplementedError

    def _is_owned(self) -> bool:
        raise NotImplementedError

    def _is_locked(self) -> bool:
        raise NotImplementedError

    def __repr__(self) -> str:
        cls, state = type(self), "locked" if self._is_locked() else "unlocked"
        return (
            f"<{state} {cls.__module__}.{cls.__qualname__} object {self.spans.id} at {id(self):#x}>"
        )


class Lock(Mutex):
    """A traced `threading.Lock`.

    Any thread may release it. `name` identifies the lock in traces. `tracer` defaults to that of
    the global tracer provider.
    """

    __slots__ = ()

    _kind = "mutex"

    def __init__(self, *, name: str | None = None, tracer: Tracer | None = None) -> None:
        super().__init__(PlainLock(), name, tracer)

    def locked(self) -> bool:
        """Return whether the lock is held."""
        return self._lock.locked()

    _is_locked = _is_owned = locked  # a condition takes a held lock for its caller's
    # The plain lock's old names.
    acquire_lock, release_lock, locked_lock = Mutex.acquire, Mutex.release, locked

    def _give_up(self) -> None:
        self._lock.release()

    def _take_back(self, _plain: None) -> None:
        self._lock.acquire()


class RLock(Mutex):
    """A traced `threading.RLock`.

    `name` identifies it in traces. `tracer` defaults to that of the global tracer provider.
    """

    __slots__ = ()

    _kind = "rlock"

    def __init__(self, *, name: str | None = None, tracer: Tracer | None = None) -> None:
        super().__init__(PlainRLock(), name, tracer)

    def _is_owned(self) -> bool:
        return self._lock._is_owned()  # noqa: SLF001 - what conditions call

    def _recursion_count(self) -> int:
        return self._lock._recursion_count()  # noqa: SLF001 - what the standard library calls

    def _is_locked(self) -> bool:
        return self._holder is not None

    if sys.version_info >= (3, 14):

        def locked(self) -> bool:
            """Return whether any thread holds the lock."""
            return self._lock.locked()

    def _give_up(self) -> Any:
        return self._lock._release_save()  # noqa: SLF001

    def _take_back(self, plain: Any) -> None:
        self._lock._acquire_restore(plain)  # noqa: SLF001

    # What a plain `Condition` calls: it writes nothing, so the lock itself has to.

    def _release_save(self) -> tuple[Any, list[Held]]:
        if not self._is_owned():
            return self._lock._release_save()  # noqa: SLF001 - raises
        if here.writing or not self._held:
            return self.suspend()
        begun_ns, step = time_ns(), tasks.current().step()
        state = self.suspend()
        seq, span = state[1][0]
        self.spans.released(begun_ns, step, seq, span)
        return state

    def _acquire_restore(self, state: tuple[Any, list[Held]]) -> None:
        if here.writing or not state[1]:
            self.resume(state)
            return
        with self.spans.waiting(holder=self._holder) as wait:
            seq = self.resume(state)
        self.told(self.spans.acquired(wait, seq, count=len(self._held)))


def _is_refused(blocking: bool, timeout: float) -> bool:
    """Arguments for which the plain lock raises, free or not."""
    return timeout != -1 and (not blocking or timeout < 0 or timeout > TIMEOUT_MAX)
