"""SIGTERM ends the process as by default, once nothing can be lost by it.

Python runs a handler only in the main thread, between two of its steps: a signal that finds it in
C, or just before a wait, would go unheeded. So a recorder's thread looks whether the signal is
pending, and then does the same as the handler.
"""

from __future__ import annotations

import signal
import threading
from _thread import allocate_lock, start_new_thread
from collections.abc import Callable
from contextlib import suppress
from signal import getsignal  # the plain one, whoever replaces it later
from traceback import walk_stack
from types import FrameType
from typing import Any, Final

from spanproof.runtime import system
from spanproof.runtime.recorder.signal_table import Row, find_row, replace_handler, set_action

Notice = Callable[[int, FrameType | None], None]

_PATIENCE_S: Final = 10.0
_WRITES: Final = "Recorder._write"  # with the lock that saving needs


class Termination:
    """`notice` is called first, in whichever thread; `save` then, if possible not in the main."""

    def __init__(self, notice: Notice, save: Callable[[], None]) -> None:
        self._notice, self._save = notice, save
        self._row: Row | None = None
        self._is_ending = False  # the handler was called
        self._is_put_off = False  # and has returned, so that the main thread can finish a write
        self._forking = threading.local()

    @property
    def stands_in(self) -> bool:
        """Whether it is the handler of SIGTERM."""
        return getsignal(signal.SIGTERM) is self

    def stand_in(self) -> Any:
        """Become the handler, and return the last. Raises ValueError outside the main thread."""
        before = replace_handler(signal.SIGTERM, self)
        self._row = self._row or find_row(signal.SIGTERM)
        return before

    def poll(self) -> None:
        """For a recorder's thread: end the process if the signal has come."""
        if (row := self._row) and row.is_pending_for(self) and not self._is_ending:
            self._row = None  # it stays pending in a process that the signal does not end
            self._notice(signal.SIGTERM, None)
            self._end()
        self.catch_up()

    def catch_up(self) -> None:
        """End the process if the handler had to put that off."""
        if self._is_put_off:
            self._end()

    def __call__(self, number: int, frame: FrameType | None) -> None:
        """Another thread saves, and the main thread does no more, unless it is writing itself."""
        if self._is_ending:  # `timeout` signals its child, and then the whole group
            return
        self._is_ending = True
        try:
            self._notice(number, frame)
        finally:
            if frame and any(at.f_code.co_qualname == _WRITES for at, _line in walk_stack(frame)):
                self._is_put_off = True
                with suppress(RuntimeError):  # without a thread, `catch_up` does it
                    start_new_thread(self._end_in_time, ())
            else:
                self._end_in_time()

    def _end_in_time(self) -> None:
        """Have a new thread save, and end the process even if that thread gets stuck."""
        saved = allocate_lock()
        saved.acquire()
        try:
            start_new_thread(self._end, (saved.release,))
            saved.acquire(timeout=_PATIENCE_S)
        except RuntimeError:  # Python 3.12 starts no thread while it exits
            self._save()
        finally:
            self._kill()

    def _end(self, then: Callable[[], None] = lambda: None) -> None:
        try:
            self._save()
        finally:
            self._kill()
            then()

    def _kill(self) -> None:
        """This may return: the first process of a container is not ended by the signal."""
        set_action(signal.SIGTERM, signal.SIG_DFL)
        system.kill(system.getpid(), signal.SIGTERM)
        self._is_ending = self._is_put_off = False

    # Python clears the pending signals of a new child, even one that was sent to that child.

    def before_fork(self) -> None:
        """Keep the signal waiting."""
        if self.stands_in:
            self._forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])

    def begin_anew(self) -> None:
        """In a forked child, forget a signal that was its parent's."""
        self._is_ending = self._is_put_off = False

    def after_fork(self) -> None:
        """Let it come."""
        if (mask := vars(self._forking).pop("mask", None)) is not None:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
