"""What `record` hides of itself from a program: its handlers of signals, and its threads.

Ctrl-C and SIGTERM are noticed before the program's handlers run, whichever those are, while
`signal.getsignal` and `signal.signal` give back what it set. For a process that is ours to the end.
"""

from __future__ import annotations

import _thread
import os
import signal
import threading
import warnings
from functools import wraps
from types import FrameType
from typing import Any, Final

from spanproof.runtime.locks.lock_observer import finish_release
from spanproof.runtime.recorder.lifetime import notice, termination
from spanproof.runtime.recorder.signal_table import replace_handler
from spanproof.runtime.tracebacks import transparent

__all__ = ["hide_threads", "notice_interrupts"]

_INTERRUPTS: Final = (signal.SIGINT, signal.SIGTERM)
_MANY_THREADS: Final = r"This process .* is multi-threaded"


class _Noticed:
    """A handler of the program's."""

    def __init__(self, handler: Any) -> None:
        self.handler = handler

    @transparent
    def __call__(self, number: int, frame: FrameType | None) -> None:
        try:
            if number in _INTERRUPTS:
                notice(number, frame)
            self.handler(number, frame)
        except BaseException:
            finish_release(frame)
            raise


def _shown(handler: Any) -> Any:
    if handler is termination:
        return signal.SIG_DFL
    return handler.handler if isinstance(handler, _Noticed) else handler


def notice_interrupts() -> None:
    """From now on recorders are told of them first."""
    plain_set, plain_get = signal.signal, signal.getsignal

    @transparent
    @wraps(plain_set)
    def set_handler(signalnum: int, handler: Any) -> Any:
        if callable(handler):
            return _shown(plain_set(signalnum, _Noticed(handler)))
        if signalnum != signal.SIGTERM:
            return _shown(plain_set(signalnum, handler))
        if handler == signal.SIG_DFL:  # never the real default, which would end it unsaved
            return _shown(termination.stand_in())
        return _shown(replace_handler(signalnum, handler))

    @transparent
    @wraps(plain_get)
    def get_handler(signalnum: int) -> Any:
        return _shown(plain_get(signalnum))

    @transparent
    @wraps(plain_simulate := _thread.interrupt_main)
    def interrupt_main(signum: Any = signal.SIGINT, /) -> None:
        """A simulated signal does nothing unless the program has a handler for it."""
        if signum != signal.SIGTERM or not termination.stands_in:
            plain_simulate(signum)

    _thread.interrupt_main = interrupt_main
    signal.signal, signal.getsignal = set_handler, get_handler
    if callable(interrupt := plain_get(signal.SIGINT)):  # else whoever started us has it ignored
        set_handler(signal.SIGINT, interrupt)


def hide_threads() -> None:
    """Since 3.12, Python warns of a fork beside other threads: not if all of those are ours."""

    def before_fork() -> None:
        filters: Any = warnings.filters
        filters[:] = [one for one in filters if getattr(one[1], "pattern", "") != _MANY_THREADS]
        if threading.active_count() == 1:
            warnings.filterwarnings("ignore", _MANY_THREADS, DeprecationWarning)

    if hasattr(os, "register_at_fork"):
        os.register_at_fork(before=before_fork)
