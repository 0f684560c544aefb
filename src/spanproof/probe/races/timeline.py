"""Gives each run the time of the original request, however long that has waited for its replay."""

from __future__ import annotations

from typing import Final

from ..system import Held

TICK_NS: Final = 10**9  # of the slowest clock that a row usually records
_SKIP_NS_MAX: Final = (
    10 * TICK_NS
)  # however slow the runs are, what a request needs must not expire


class Timeline:
    """`shift_ns` is what a worker adds to the wall clock. Without a `start_ns`, that is nothing."""

    def __init__(self, start_ns: int = 0) -> None:
        self.shift_ns = 0
        self._start_ns, self._run_start_ns, self._longest_ns = start_ns, start_ns, 0
        self._skipped_ns = 0

    def rewind(self, repetition: int) -> None:
        """Set the clock for a new run. A repetition is later, to show what depends on that."""
        if self._start_ns:
            self._run_start_ns = self._start_ns + self._skipped_ns + repetition * TICK_NS
            self.shift_ns = self._run_start_ns - Held.wall_clock()

    def note_end(self) -> None:
        """A run has ended."""
        if self._start_ns:
            self._longest_ns = max(self._longest_ns, self._read_ns() - self._run_start_ns)

    def skip(self, _seconds: float) -> None:
        """In place of a sleep: later runs begin after the end of the first repetition."""
        self._skipped_ns = min(2 * TICK_NS + self._longest_ns, _SKIP_NS_MAX)

    def keep(self) -> None:
        """Later runs begin where this one has ended, or its rows would come from the future."""
        if self._start_ns:
            self._start_ns = self._read_ns()

    def _read_ns(self) -> int:
        return Held.wall_clock() + self.shift_ns
