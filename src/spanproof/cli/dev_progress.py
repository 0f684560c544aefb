"""What `dev --races` shows of its replays, and how it waits for them after the command."""

from __future__ import annotations

import math
import signal
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import Final

from spanproof.findings.durations import plural
from spanproof.report.paragraphs import Line
from spanproof.serve.dev.races.coordinating import Coordinator, Progress

_TICK_S: Final = 0.2
_PERIOD_S: Final = 15  # between two lines, on a terminal
_PIPE_PERIOD_S: Final = 30


class ProgressLines:
    """A line when all jobs are done, and now and then until they are.

    While the application runs, there are lines only if it `lists_requests`.
    """

    def __init__(self, write: Callable[[list[Line]], None], *, lists_requests: bool) -> None:
        self._write, self._is_shown = write, lists_requests
        self._period_s = _PERIOD_S if sys.stderr.isatty() else _PIPE_PERIOD_S
        self._last, self._last_s = Progress(), time.monotonic()

    def show(self, progress: Progress) -> None:
        passed_s = time.monotonic() - self._last_s
        if self._is_shown and is_line_due(self._last, progress, passed_s, self._period_s):
            self._last, self._last_s = progress, time.monotonic()
            done = f"{plural(progress.n_requests, 'request')} in {plural(progress.n_pairs, 'pair')}"
            rest = f"at least {progress.n_left:,} to go{_describe_time(progress)}"
            rest = rest if progress.n_left else "none is left"
            self._write([Line(0, (f"… raced {done}; {rest}", "dim"))])

    def wait(self, coordinator: Coordinator) -> None:
        """Until the jobs are done, or the user skips them. For the main thread."""
        with ExitStack() as restore:
            for number in (signal.SIGINT, signal.SIGTERM):
                if (before := signal.getsignal(number)) != signal.SIG_IGN:
                    restore.callback(signal.signal, number, before)
                    signal.signal(number, lambda _number, _frame: coordinator.skip())
            if not coordinator.wait(_TICK_S) and (progress := coordinator.read_progress()).n_left:
                pairs = f"{plural(progress.n_left, 'pair')} and their partners"
                text = f"racing {pairs}{_describe_time(progress)}; Ctrl-C skips the rest"
                self._write([Line(0, text)])
                self._is_shown, self._last, self._last_s = True, progress, time.monotonic()
            while not coordinator.wait(_TICK_S):
                pass


def is_line_due(last: Progress, progress: Progress, passed_s: float, period_s: float) -> bool:
    """`last` was shown so many seconds ago."""
    if progress == last:
        return False
    if not progress.n_left or passed_s > period_s:
        return True
    # The first jobs make the copies, and run beside the user's requests. So they take far longer.
    return last.seconds_left - passed_s > 2 * progress.seconds_left + period_s


def _describe_time(progress: Progress) -> str:
    """It rounds up, to 5 s or to a minute."""
    if not (seconds := progress.seconds_left):
        return ""
    length = f"{math.ceil(seconds / 5) * 5} s" if seconds < 60 else f"{math.ceil(seconds / 60)} min"
    return f", for about {length}"
