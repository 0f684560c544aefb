"""Prints from a thread of its own, so that output which nobody reads stops nothing else."""

from __future__ import annotations

import threading
from contextlib import suppress
from queue import Queue
from typing import Final, TextIO

from spanproof.guards.stopwatch import Stopwatch, read_this_process

_WAITING_MAX: Final = 10_000
_CLOSE_SECONDS: Final = 2


class Printer:
    """Keeps the order over all streams. Text is dropped if too much waits or writing fails."""

    def __init__(self) -> None:
        self._waiting: Queue[tuple[TextIO, str] | None] = Queue()
        self._thread = threading.Thread(target=self._print_all, name="printer", daemon=True)
        self._thread.start()

    def print(self, stream: TextIO, text: str) -> None:
        if self._waiting.qsize() < _WAITING_MAX:
            self._waiting.put((stream, text))

    def close(self) -> None:
        """Print what is waiting, for a limited time."""
        self._waiting.put(None)
        stopwatch = Stopwatch(read_this_process)  # a busy machine must not cost the last lines
        stopwatch.wait(_CLOSE_SECONDS, lambda: not self._thread.is_alive(), period_s=0.005)

    def _print_all(self) -> None:
        for stream, text in iter(self._waiting.get, None):
            # Through a second file object: at its exit, Python waits for the lock of the first.
            with (
                suppress(OSError, ValueError),
                open(
                    stream.fileno(), "w", -1, stream.encoding, stream.errors, closefd=False
                ) as file,
            ):
                file.write(text)
