"""Ctrl-C ends the command with one line and status 130, whatever it was doing.

Libraries that are interrupted while they load may raise another error instead, and Python drops
an exception that falls into a finaliser. The package's `__init__` covers the time before this.
"""

from __future__ import annotations

import os
import signal
import sys
from _thread import interrupt_main
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from threading import Timer
from typing import Any, NoReturn


@contextmanager
def interruptible() -> Iterator[None]:
    """Whatever the block raises after Ctrl-C becomes KeyboardInterrupt. For the main thread."""
    pressed, hook = False, sys.unraisablehook

    def interrupt(_signal: int, _frame: object) -> NoReturn:
        nonlocal pressed
        pressed = True
        raise KeyboardInterrupt

    def repeat(dropped: Any) -> None:
        if dropped.exc_type is KeyboardInterrupt:
            Timer(0.01, interrupt_main).start()  # at once, it would fall into this hook
        else:
            hook(dropped)

    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:  # else it is ignored
        signal.signal(signal.SIGINT, interrupt)
    sys.unraisablehook = repeat
    try:
        yield
    except Exception:
        if pressed:
            raise KeyboardInterrupt from None
        raise


@contextmanager
def protect_report() -> Iterator[None]:
    """Only the third Ctrl-C interrupts the block. For the main thread.

    People press it repeatedly to stop a server that hangs, and the report on that would be lost.
    """
    before = signal.getsignal(signal.SIGINT)
    remaining = ["once", "twice"]

    def interrupt(_signal: int, _frame: object) -> None:
        text = f"spanproof: making the report; to skip it, press Ctrl-C {remaining.pop()} more\n"
        if not remaining:
            signal.signal(signal.SIGINT, before)
        with suppress(OSError):
            os.write(2, text.encode())  # `sys.stderr` may be in the middle of a write

    if before != signal.SIG_IGN:
        signal.signal(signal.SIGINT, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, before)
