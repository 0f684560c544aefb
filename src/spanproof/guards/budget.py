"""A limit on time: a deadline that long computations look at between their steps.

Our code is not interrupted from outside, by a signal or another thread. So it works in every thread
and on every system, and a computation ends only where it has said that it can: what it has cached
by then is whole. The price is that it overruns by one step, such as one call of a kernel. Users'
code does not look at the deadline, so `interrupting` stops it where signals allow that.

A limit has its own clock, such as a thread's processor time, which must not be faster than the wall
clock.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from math import inf
from time import monotonic
from typing import Any, Final, TypeVar

T = TypeVar("T")
Clock = Callable[[], float]
_TIMER_S_MAX: Final = 1e8  # some systems refuse more
_REPEAT_S: Final = 0.5  # the code may swallow the first alarm, or a slower clock have time left


class OutOfTimeError(Exception):
    """Internal: the time is up. It is no SpanproofError, since the input is not at fault."""


class _Limit:
    """`earliest` is the time on the wall clock before which it cannot be over."""

    def __init__(self, seconds: float, clock: Clock) -> None:
        self.earliest = monotonic() + seconds
        self._clock, self._end = clock, clock() + seconds

    def is_over(self) -> bool:
        """Its own clock takes longer to read, so it is read only when it matters."""
        if (now := monotonic()) >= self.earliest:
            self.earliest = now + self._end - self._clock()
        return now >= self.earliest


_LIMITS: Final[ContextVar[tuple[_Limit, ...]]] = ContextVar("limits", default=())


@contextmanager
def time_limit(seconds: float, clock: Clock) -> Iterator[None]:
    """Within it, in this thread, `check_deadline` raises after so many seconds.

    Of nested limits, the one that ends first counts.
    """
    token = _LIMITS.set((*_LIMITS.get(), _Limit(seconds, clock)))
    try:
        yield
    finally:
        _LIMITS.reset(token)


def check_deadline() -> None:
    """Raise OutOfTimeError if the time is up. It is cheap enough for every turn of a loop."""
    for limit in _LIMITS.get():
        if limit.is_over():
            raise OutOfTimeError


class _Alarm(BaseException):
    """It passes `except Exception`."""


@contextmanager
def interrupting() -> Iterator[None]:
    """Raise OutOfTimeError at the deadline, wherever the block is.

    This takes the main thread of a Unix process, and a timer that nobody else has set.
    """
    import signal
    import threading

    limits = _LIMITS.get()
    left = min((limit.earliest for limit in limits), default=inf) - monotonic()
    is_possible = (
        hasattr(signal, "setitimer") and threading.current_thread() is threading.main_thread()
    )
    if left > _TIMER_S_MAX or not is_possible or signal.getitimer(signal.ITIMER_REAL)[0]:
        yield
        return

    def ring(_number: int, _frame: object) -> None:
        if any(limit.is_over() for limit in limits):
            raise _Alarm

    previous = signal.signal(signal.SIGALRM, ring)
    try:
        try:
            signal.setitimer(signal.ITIMER_REAL, max(left, 0.001), _REPEAT_S)
            yield
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
    except _Alarm:
        raise OutOfTimeError from None
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)  # the alarm may have come just before the first
        signal.signal(signal.SIGALRM, previous or signal.SIG_DFL)


class Allowance:
    """Seconds that several calls share; the time between them is free. It can be pickled."""

    def __init__(self, seconds: float, clock: Clock) -> None:
        self._left, self._clock = seconds, clock

    def spend(self, function: Callable[..., T], *arguments: Any) -> T:
        """Call it with what is left as its limit. Raises OutOfTimeError if nothing is."""
        begun = self._clock()
        try:
            with time_limit(self._left, self._clock):
                check_deadline()
                return function(*arguments)
        finally:
            self._left -= self._clock() - begun
