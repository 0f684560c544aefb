"""Values that are derived from an immutable object once, however many checks and threads ask."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from functools import cached_property
from threading import Lock
from typing import Any, TypeVar

T = TypeVar("T")


class Remembering:
    """What it remembers is no field, so the copies and pickles of a table are without it."""

    @cached_property
    def _remembered(self) -> dict[tuple[object, ...], Any]:
        return {}

    def remember(self, compute: Callable[..., T], *arguments: Hashable) -> T:
        """Internal: `compute(self, *arguments)`, once. Nobody may change the result."""
        known = self._remembered
        if (key := (compute, *arguments)) not in known:
            with known.setdefault((Lock, *key), Lock()):
                if key not in known:
                    known[key] = compute(self, *arguments)
        result: T = known[key]
        return result
