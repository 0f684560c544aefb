"""Values that are derived from an immutable object once, however many checks and threads ask."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from threading import Lock
from typing import Any, TypeVar

T = TypeVar("T")
_ADDING = Lock()


class Remembering:
    """What it remembers is no field, so a dataclass's copies and pickles are without it."""

    _remembered: dict[tuple[object, ...], tuple[Lock, list[Any]]]

    __slots__ = ("_remembered",)

    def remember(self, compute: Callable[..., T], *arguments: Hashable) -> T:
        """Internal: `compute(self, *arguments)`, once. Nobody may change the result."""
        with _ADDING:
            if not hasattr(self, "_remembered"):
                object.__setattr__(self, "_remembered", {})
            computing, results = self._remembered.setdefault((compute, *arguments), (Lock(), []))
        with computing:
            if not results:
                results.append(compute(self, *arguments))
        result: T = results[0]
        return result
