"""Long work shows life on standard error: what a command is doing, and for how long it has run.

On a terminal one line, from the first second on, which gives way to any output. Elsewhere, as in
CI, a line after two seconds and then one every ten. -q or SPANPROOF_PROGRESS=off hides both.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from threading import Event, RLock, Thread
from time import monotonic
from typing import Any, Final, TextIO

_ON_TERMINAL_S: Final = (1.0, 0.2)  # before the first line, and between two
_IN_LOG_S: Final = (2.0, 10.0)
_OFF: Final = ("off", "0", "no", "false")


def doing(what: str) -> None:
    """Say what the command is at from now on. Costs nothing: it is shown if it is still so then."""
    _Line.what = what


def hide() -> None:
    """Show no progress for the rest of this command."""
    _Line.hidden = True


@contextmanager
def shown(what: str) -> Iterator[None]:
    """Show life while the block runs; `what` until somebody says better."""
    _Line.what, _Line.hidden = what, False
    with ExitStack() as stack:
        if os.environ.get("SPANPROOF_PROGRESS", "").lower() not in _OFF:
            line = _Line()
            for stream in (sys.stdout, sys.stderr):
                stack.enter_context(line.giving_way_to(stream))
            stack.callback(line.end)
            with suppress(RuntimeError):  # a limit on threads is no reason to fail
                Thread(target=line.keep_up, name="progress", daemon=True).start()
        yield


def _in_background() -> bool:
    with suppress(OSError, AttributeError):  # not our controlling terminal; Windows
        return os.tcgetpgrp(2) != os.getpgrp()
    return False


class _Line:
    what, hidden = "", False

    def __init__(self) -> None:
        self._terminal = sys.stderr.isatty() and os.environ.get("TERM") != "dumb"
        self._begun, self._over, self._writing = monotonic(), Event(), RLock()
        self._n_drawn = 0
        self._unfinished: TextIO | None = None  # who has begun a line

    def keep_up(self) -> None:
        wait_s, again_s = _ON_TERMINAL_S if self._terminal else _IN_LOG_S
        while not (self._over.wait(wait_s) or self.hidden):
            wait_s = again_s
            with self._writing, suppress(OSError):
                if not self._over.is_set() and self._unfinished in (None, sys.stderr):
                    self._draw()  # never within a line of the answer

    def end(self) -> None:
        self._over.set()
        with self._writing:
            self._erase()

    @contextmanager
    def giving_way_to(self, stream: TextIO) -> Iterator[None]:
        """Erase the line before the stream's bytes leave, and keep still while a pager waits."""
        raw: Any = getattr(stream.buffer, "raw", stream.buffer)
        write, shared = raw.write, os.path.sameopenfile(stream.fileno(), 2)

        def write_alone(data: bytes) -> int:
            with self._writing:
                self._erase()
                if shared and data:
                    self._unfinished = None if bytes(data[-1:]) == b"\n" else stream
                return write(data)

        raw.write = write_alone
        try:
            yield
        finally:
            del raw.write

    def _draw(self) -> None:
        if self._terminal and (self._unfinished or _in_background()):
            return
        if self._unfinished:
            os.write(2, b"\n")
            self._unfinished = None
        text = f"spanproof: [{monotonic() - self._begun:.0f} s] {self.what}"
        # Names come from the input. As escapes they move no cursor, and a byte is a column.
        line = "".join(c if " " <= c <= "~" else ascii(c)[1:-1] for c in text[:300]).encode()
        if self._terminal:
            line = line.ljust(self._n_drawn)[: (os.get_terminal_size(2).columns or 80) - 1]
            self._n_drawn = len(line)
        os.write(2, b"\r" + line if self._terminal else line + b"\n")

    def _erase(self) -> None:
        if self._n_drawn:
            with suppress(OSError):
                os.write(2, b"\r" + b" " * self._n_drawn + b"\r")
            self._n_drawn = 0
