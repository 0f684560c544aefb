"""How old a store's files are, although the system's clock may jump.

While a writer runs, ages grow by a steady clock, so no jump expires data or keeps it. Only the
system's clock can tell how long the writer was stopped: at a start, a clock that is ahead looks
the same as a long pause, and is believed until it is set back.
"""

from __future__ import annotations

import math
import sys
import time
from collections.abc import Callable, Mapping
from typing import Final

from spanproof.formats.store.records import Summary

# `time.monotonic` stops during a suspend, while these clocks go on: see PEP 418 for Linux, and the
# manual page clock_gettime(3) for macOS.
_STEADY_CLOCK: Final[int | None] = getattr(
    time, "CLOCK_MONOTONIC" if sys.platform == "darwin" else "CLOCK_BOOTTIME", None
)


def read_steady_clock() -> int:
    """Nanoseconds on a clock that nobody sets, and that goes on while the machine sleeps."""
    return time.monotonic_ns() if _STEADY_CLOCK is None else time.clock_gettime_ns(_STEADY_CLOCK)


class Ages:
    """One thread may note writes while another measures. Both clocks give nanoseconds."""

    def __init__(self, clock: Callable[[], int], steady_clock: Callable[[], int]) -> None:
        self._clock, self._steady_clock = clock, steady_clock
        self._start, self._steady_start = clock(), steady_clock()
        self._last_writes: dict[int, int] = {}

    def note_write(self, number: int) -> None:
        """The file of that number gets records now."""
        self._last_writes[number] = self._steady_clock()

    def measure_ns(self, files: Mapping[int, Summary]) -> dict[int, float]:
        """The age of each closed file's newest record. `files` has them all, ascending."""
        for number in list(self._last_writes):
            if number < next(iter(files), 0):
                del self._last_writes[number]
        steady_now = self._steady_clock()
        elapsed = steady_now - self._steady_start
        now = min(self._clock(), self._start + elapsed)
        ages: dict[int, float] = {}
        age = 0
        for number, summary in reversed(list(files.items())):
            if not summary.records:
                ages[number] = math.inf
                continue
            if number in self._last_writes:
                age = steady_now - self._last_writes[number]
            elif summary.newest_arrival > self._start:  # it is at least as old as the next file
                age = max(age, elapsed)
            else:
                age = max(now - summary.newest_arrival, elapsed)
            ages[number] = age
        return ages
