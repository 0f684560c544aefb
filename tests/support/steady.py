"""What makes tests say the same on a slow machine: timers that ignore load, and smaller inputs."""

from __future__ import annotations

import asyncio
import os
import selectors

INTERPRETED = os.environ.get("SPANPROOF_KERNELS") == "python"  # tests make smaller inputs then


class _Waiting(selectors.DefaultSelector):
    """Counts the waits that ran out, and a microsecond for every other turn."""

    now_s = 0.0

    def select(self, timeout=None):
        ready = super().select(timeout)
        self.now_s += timeout if timeout and not ready else 1e-6
        return ready


class PatientLoop(asyncio.SelectorEventLoop):
    """Its clock stands still while tasks run: a timer never overtakes one that is merely slow."""

    def __init__(self) -> None:
        self._waiting = _Waiting()
        super().__init__(self._waiting)

    def time(self) -> float:
        return self._waiting.now_s
