"""Ctrl-C and SIGTERM are noticed before the program's handlers run, whichever those are.

Decides that the program cannot tell: `signal.getsignal` and `signal.signal` give back what it
set, and the default where the recorder stands in for that. For a process that is ours to the end.
"""

from __future__ import annotations

import signal
from collections.abc import Callable
from functools import wraps
from types import FrameType
from typing import Any, Final

from spanproof.runtime.tracebacks import transparent

__all__ = ["notice_interrupts"]

Notice = Callable[[int, FrameType | None], None]

_INTERRUPTS: Final = (signal.SIGINT, signal.SIGTERM)


class _Noticed:
    """A handler: `shown` is what the program takes it for."""

    def __init__(self, notice: Notice, handler: Any, shown: Any) -> None:
        self._notice, self._handler, self.shown = notice, handler, shown

    @transparent
    def __call__(self, number: int, frame: FrameType | None) -> None:
        self._notice(number, frame)
        self._handler(number, frame)


def _shown(handler: Any) -> Any:
    return handler.shown if isinstance(handler, _Noticed) else handler


def notice_interrupts(notice: Notice) -> None:
    """From now on `notice` is called first. The present handler of SIGTERM is the default."""
    plain_set, plain_get = signal.signal, signal.getsignal
    terminate = plain_get(signal.SIGTERM)

    @transparent
    @wraps(plain_set)
    def set_handler(signalnum: int, handler: Any) -> Any:
        real = terminate if (signalnum, handler) == (signal.SIGTERM, signal.SIG_DFL) else handler
        if signalnum in _INTERRUPTS and callable(real):
            handler = _Noticed(notice, real, handler)
        return _shown(plain_set(signalnum, handler))

    @transparent
    @wraps(plain_get)
    def get_handler(signalnum: int) -> Any:
        return _shown(plain_get(signalnum))

    signal.signal, signal.getsignal = set_handler, get_handler
    if callable(terminate):  # else whoever started us has it ignored
        set_handler(signal.SIGTERM, signal.SIG_DFL)
    if callable(interrupt := plain_get(signal.SIGINT)):
        set_handler(signal.SIGINT, interrupt)
