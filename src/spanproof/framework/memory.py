"""Section 3.3.1, shared memory: `LockTracer` and `DataRace`.

Decides how a lock that the caller made gets the spans of a traced one. Refuses to know what a
deadlock or a race is.
"""

from __future__ import annotations

import _thread
import asyncio
from collections.abc import Callable, Coroutine
from functools import partial
from typing import Any, Final, NamedTuple, Self, overload
from weakref import WeakKeyDictionary

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.findings import Finding, Harm
from spanproof.framework.traces import Trace, confirm, recording_of
from spanproof.runtime import aio
from spanproof.runtime.locks.lock_observer import LockObserver
from spanproof.runtime.locks.mutex import Mutex, unwrap_lock
from spanproof.runtime.patching import Function
from spanproof.runtime.recorder import Recorder
from spanproof.topics.registry import BUILT_IN
from spanproof.topics.threads.deadlock import judge as deadlock
from spanproof.topics.threads.race import judge as race

_observers: Final[WeakKeyDictionary[Any, dict[Tracer | None, Any]]] = WeakKeyDictionary()
"""The observers of untraced locks, by tracer, so that all users of a lock record the same one."""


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
        self._has_locked = False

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
        if not isinstance(mutex, Mutex | _thread.LockType | _thread.RLock | asyncio.Lock):
            raise UsageError(
                f"LockTracer cannot take a {type(mutex).__name__}",
                "give a Lock or RLock; spanproof.runtime.locks and .aio have the other kinds",
            )
        acquire, release = self._traced_methods(mutex, name)
        self._has_locked = True
        if isinstance(mutex, asyncio.Lock):
            return _acquire_async(acquire, mutex, release)
        acquire()
        return Guard(mutex, release)

    def unlock(self, guard: Guard) -> None:
        """Release a lock that was acquired with `lock`."""
        guard.release()

    def detect_deadlock(self, trace: Trace, *, predicted: bool = False) -> list[Finding]:
        """Return the deadlocks in which the trace ends.

        With `predicted`, also return those that other schedules could reach. An empty list means
        that there is none. Raises TraceError if that is unknown, as when spans were lost.
        """
        judgement = deadlock.judge(recording := recording_of(trace), predicted=predicted)
        errors = _errors(judgement.findings)
        found = [error for error in errors if predicted or error.code != "deadlock.predicted"]
        is_unused = isinstance(trace, Recorder) and not self._has_locked
        if is_unused and deadlock.is_blank(recording):
            return found
        return confirm(found, judgement, recording)

    def _traced_methods(self, mutex: Any, name: str | None) -> tuple[Function, Function]:
        """Return the lock's `acquire` and `release`, both of which record spans."""
        if unwrap_lock(mutex)[1] or aio.locks.observer_of_lock(mutex):
            return mutex.acquire, mutex.release
        is_async = isinstance(mutex, asyncio.Lock)
        kind, known = (
            aio.locks.LockObserver if is_async else LockObserver,
            _observers.setdefault(mutex, {}),
        )
        observer = known.get(self._tracer)
        observer = observer or known.setdefault(self._tracer, kind(mutex, name, self._tracer))
        acquire, release = partial(observer.acquire, mutex), partial(observer.release, mutex)
        if is_async:
            return partial(acquire, mutex.acquire), partial(release, mutex.release)
        return acquire, release


async def _acquire_async(acquire: Function, mutex: Any, release: Function) -> Guard:
    await acquire()
    return Guard(mutex, release)


class DataRace(NamedTuple):
    """A data race: unordered accesses to `x` by threads `p1` and `p2`, at least one a write."""

    p1: str
    p2: str
    x: str
    finding: Finding

    @classmethod
    def found_in(cls, trace: Trace) -> list[Self]:
        """Return the races among the trace's recorded accesses, such as those to a `TracedCell`.

        An empty list means that there is none. Raises TraceError if that is unknown, as when spans
        were lost or no access was recorded.
        """
        judgement = race.judge(recording := recording_of(trace))
        races: dict[tuple[int, int], Self] = {}  # several detectors may see one pair
        for error in _errors(judgement.findings):
            told = error.evidence
            later, earlier = told["threads"]
            pair = told["earlier_event"], told["event"]
            races.setdefault(pair, cls(earlier, later, told["location"], error))
        return confirm(list(races.values()), judgement, recording)


def _errors(findings: tuple[Finding, ...]) -> list[Finding]:
    """The proven ones, without those that are only suspected."""
    return [finding for finding in findings if BUILT_IN.about(finding.code).harm is Harm.ERROR]
