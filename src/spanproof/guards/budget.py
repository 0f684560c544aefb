"""A limit on time: a deadline that long computations look at between their steps.

Nothing is interrupted from outside, by a signal or another thread. So it works in every thread and
on every system, and a computation ends only where it has said that it can: what it has cached by
then is whole. The price is that it overruns by one step, such as one call of a kernel.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from math import inf
from time import monotonic
from typing import Any, Final, TypeVar

T = TypeVar("T")


class OutOfTimeError(Exception):
    """Internal: the time is up. It is no SpanproofError, since the input is not at fault."""


_DEADLINE: Final[ContextVar[float]] = ContextVar("deadline", default=inf)


@contextmanager
def time_limit(seconds: float | None) -> Iterator[None]:
    """Within it, in this thread, `check_deadline` raises after so many seconds; never for None.

    Of nested limits, the one that ends first counts.
    """
    deadline = inf if seconds is None else monotonic() + seconds
    token = _DEADLINE.set(min(deadline, _DEADLINE.get()))
    try:
        yield
    finally:
        _DEADLINE.reset(token)


def check_deadline() -> None:
    """Raise OutOfTimeError if the time is up. It is cheap enough for every turn of a loop."""
    if monotonic() >= _DEADLINE.get():
        raise OutOfTimeError


class Allowance:
    """Seconds that several calls share; the time between them is free. It can be pickled."""

    def __init__(self, seconds: float) -> None:
        self._left = seconds

    def spend(self, function: Callable[..., T], *arguments: Any) -> T:
        """Call it with what is left as its limit. Raises OutOfTimeError if nothing is."""
        begun = monotonic()
        try:
            with time_limit(self._left):
                check_deadline()
                return function(*arguments)
        finally:
            self._left -= monotonic() - begun
