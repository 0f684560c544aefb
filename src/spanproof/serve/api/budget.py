"""The time that one query may take, and answers that may be incomplete."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Generic, TypeVar

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Found(Generic[T]):
    """`gap` says why items may be missing; it is empty only if the list is complete."""

    items: list[T]
    gap: str = ""


class OutOfTimeError(Exception):
    """The deadline has passed before a scan was complete."""


class Deadline:
    def __init__(self, seconds: float, clock: Callable[[], float]) -> None:
        self.seconds, self._clock, self._end = seconds, clock, clock() + seconds

    def seconds_left(self) -> float:
        return max(self._end - self._clock(), 0)

    def has_passed(self) -> bool:
        return not self.seconds_left()
