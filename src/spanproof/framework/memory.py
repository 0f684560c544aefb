"""Section 3.3.1, shared memory: `LockTracer` and `DataRace`.

Decides how a lock that the caller made gets the spans of a traced one. Refuses to know what a
deadlock or a race is.
"""

from __future__ import annotations

import _thread
import asyncio
from collections.abc import Callable, Coroutine
from itertools import count
from time import time_ns
from typing import Any, Final, NamedTuple, Self, overload
from weakref import WeakKeyDictionary, proxy

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.findings import Finding, Severity
from spanproof.framework.traces import Trace, recording_of
from spanproof.runtime import aio, tasks
from spanproof.runtime.lock_spans import LockSpans
from spanproof.runtime.locks.mutex import Lock, Mutex, RLock
from spanproof.topics.threads.deadlock import judge as deadlock
from spanproof.topics.threads.race import judge as race

_PlainAsyncLock: Final = aio.Lock.__mro__[1]  # `asyncio.Lock` may be the traced one by now

_twins: Final[WeakKeyDictionary[Any, dict[Tracer | None, Any]]] = WeakKeyDictionary()
"""The traced locks that stand for a plain one, so that all its users write the same lock."""


class Guard:
    """A held lock. `LockTracer.unlock` or the end of a `with` block releases it."""

    def __init__(self, mutex: Any, release: Callable[[], None]) -> None:
        self.mutex = mutex
        self._release: Callable[[], None] | None = release

    def release(self) -> None:
        """Release the lock. Raises RuntimeError if this guard has already released it."""
        if self._release is None:
            raise RuntimeError("this guard has released its lock already")
        self._release()
        self._release = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        if self._release is not None:
            self.release()


class LockTracer:
    """Acquire and release your own locks, recording `lock_acquire` and `lock_release` spans.

    Every use of such a lock must go through this class. A lock that is already traced keeps its own
    name and tracer. This applies to all locks under `spanproof record`.
    """

    def __init__(self, tracer: Tracer | None = None) -> None:
        self._tracer = tracer

    @overload
    def lock(self, mutex: asyncio.Lock, name: str | None = None) -> Coroutine[Any, Any, Guard]: ...
    @overload
    def lock(
        self, mutex: _thread.LockType | _thread.RLock | Mutex, name: str | None = None
    ) -> Guard: ...
    def lock(self, mutex: Any, name: str | None = None) -> Guard | Coroutine[Any, Any, Guard]:
        """Acquire a `threading.Lock` or `RLock`, and return a `Guard`.

        For an `asyncio.Lock`, await the result. A lock keeps the first name that it was given.
        Raises UsageError for any other object.
        """
        traced = self._traced(mutex, name)
        if not isinstance(traced, Mutex):
            return _awaited(mutex, traced)
        traced.acquire()
        return Guard(mutex, traced.release)

    def unlock(self, guard: Guard) -> None:
        """Release a lock that was acquired with `lock`."""
        guard.release()

    def detect_deadlock(self, trace: Trace, *, predicted: bool = False) -> list[Finding]:
        """Return the deadlocks in which the trace ends.

        With `predicted`, also return those that other schedules could reach. If spans were lost, an
        empty list does not prove that there was no deadlock. Use `spanproof.check` to distinguish
        the two cases.
        """
        errors = _errors(deadlock.judge(recording_of(trace)).findings)
        return [error for error in errors if predicted or error.code != "deadlock.predicted"]

    def _traced(self, mutex: Any, name: str | None) -> Any:
        if isinstance(mutex, Mutex | aio.Lock):
            return mutex
        if not isinstance(mutex, (_thread.LockType, _thread.RLock, _PlainAsyncLock)):
            raise UsageError(
                f"LockTracer cannot take a {type(mutex).__name__}",
                "give a Lock or RLock; spanproof.runtime.locks and .aio have the other kinds",
            )
        twins = _twins.setdefault(mutex, {})
        return twins.get(self._tracer) or twins.setdefault(self._tracer, self._twin(mutex, name))

    def _twin(self, mutex: Any, name: str | None) -> Any:
        """It refers to the plain lock weakly, so that both go when the caller drops that."""
        if isinstance(mutex, _PlainAsyncLock):
            return _AsyncTwin(proxy(mutex), LockSpans("mutex", name, self._tracer))
        twin = (RLock if isinstance(mutex, _thread.RLock) else Lock)(name=name, tracer=self._tracer)
        twin._lock = proxy(mutex)  # noqa: SLF001 - the one that does the locking
        return twin


class _AsyncTwin:
    def __init__(self, plain: Any, spans: LockSpans) -> None:
        self._plain, self._spans, self._numbers = plain, spans, count(1)
        self._holder: str | None = None

    async def acquire(self) -> None:
        wait = None
        if self._plain.locked() or self._plain._waiters:  # noqa: SLF001 - it would wait behind them
            with self._spans.waiting(holder=self._holder) as wait:
                await self._plain.acquire()
        else:
            await self._plain.acquire()
        self._holder, self._seq = tasks.current().name, next(self._numbers)
        self._told = self._spans.acquired(wait, self._seq)

    def release(self) -> None:
        begun_ns, self._holder = time_ns(), None
        self._plain.release()
        self._spans.released(begun_ns, tasks.current().step(), self._seq, self._told)


async def _awaited(mutex: Any, traced: Any) -> Guard:
    await traced.acquire()
    return Guard(mutex, traced.release)


class DataRace(NamedTuple):
    """A data race: unordered accesses to `x` by threads `p1` and `p2`, at least one a write."""

    p1: str
    p2: str
    x: str
    finding: Finding

    @classmethod
    def found_in(cls, trace: Trace) -> list[Self]:
        """Return the races among the trace's recorded accesses, such as those to a `TracedCell`."""
        races: dict[tuple[int, int], Self] = {}  # several detectors may see one pair
        for error in _errors(race.judge(recording_of(trace)).findings):
            told = error.evidence
            later, earlier = told["threads"]
            pair = told["earlier_event"], told["event"]
            races.setdefault(pair, cls(earlier, later, told["location"], error))
        return list(races.values())


def _errors(findings: tuple[Finding, ...]) -> list[Finding]:
    return [finding for finding in findings if finding.severity is Severity.ERROR]
