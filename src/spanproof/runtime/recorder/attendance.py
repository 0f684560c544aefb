"""A recorder's onlooker: who may have it look, and that it never harms the program.

The recorder's thread looks regularly, a signal handler at any moment. Refuses to know what is seen.
"""

from __future__ import annotations

import sys
from _thread import allocate_lock
from collections.abc import Callable
from types import FrameType
from typing import Final, Protocol

from spanproof.runtime.recorder.settings import tell

LIMIT_S: Final = 1.0  # for which nothing has moved, unless the recorder was given another
_PATIENCE_S: Final = 1.0  # for a look that is under way


class Onlooker(Protocol):
    """What keeps a span open while the program stands still: `runtime.standstill.onlooker`."""

    def look(self, n_spans: int) -> tuple[bool, bool]:
        """(whether such a span has begun, whether it is news that nothing moves at all)."""

    def interrupt(self, n_spans: int, name: str, frame: FrameType | None) -> None:
        """The program was told to end by that signal; a handler gives the frame that it came in."""

    def close(self, *, interrupted: bool) -> None:
        """The program has ended: by itself, or by a KeyboardInterrupt that it did not catch."""


class Attendance:
    """`n_spans()`: how many spans there ever were."""

    def __init__(self, make: Callable[[], Onlooker], n_spans: Callable[[], int]) -> None:
        self._make, self._n_spans = make, n_spans
        self.begin_anew()

    def begin_anew(self) -> None:
        """As in a forked child."""
        self._onlooker, self._lock = self._make(), allocate_lock()
        self._works = True

    def look(self, signal: str = "", frame: FrameType | None = None) -> tuple[bool, bool]:
        """As the onlooker's; a handler names its `signal`, and the frame that it came in."""
        if not self._works or not self._lock.acquire(timeout=_PATIENCE_S):
            return False, False
        try:
            if signal:
                self._onlooker.interrupt(self._n_spans(), signal, frame)
            seen = (False, False) if signal else self._onlooker.look(self._n_spans())
        except Exception as error:  # noqa: BLE001 - the recorded program goes on
            self._works, seen = False, (False, False)
            tell(f"cannot see what threads wait for, so a hang will not be explained: {error!r}")
        finally:
            self._lock.release()
        return seen

    def close(self) -> None:
        """No more looks. Python keeps the error that has ended a program, if one has."""
        works, self._works = self._works, False
        if works and self._lock.acquire(timeout=_PATIENCE_S):
            error = getattr(sys, "last_value", None)
            self._onlooker.close(interrupted=isinstance(error, KeyboardInterrupt))
            self._lock.release()
