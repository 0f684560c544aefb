"""How long the spool waits between two readings, each of which has a fixed cost."""

from __future__ import annotations

import math
from typing import Final

PERIOD_S: Final = 0.1
_TESTS_PERIOD_S: Final = 0.8
_CALM_S: Final = 3


class Pace:
    """It is slow while only tests make requests, and their databases stay the same.

    If each test has a database of its own, the catalog must be read before that is gone.
    """

    def __init__(self) -> None:
        self._last_test = self._last_other = -math.inf
        self._n_changes = 0

    def note_root(self, now: float, *, is_test: bool) -> None:
        if is_test:
            self._last_test = now
        else:
            self._last_other = now

    def choose_period(self, now: float, n_changes: int) -> float:
        """`n_changes` is that of `Catalogs`. Times are in seconds."""
        if n_changes != self._n_changes:
            self._n_changes, self._last_other = n_changes, now
        return _TESTS_PERIOD_S if self._last_other < now - _CALM_S < self._last_test else PERIOD_S
