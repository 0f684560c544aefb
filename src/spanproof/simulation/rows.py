"""`Rows`: a growing set of rows of integers, such as packed states."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from spanproof.kernels.protocol_rows import enter, move_slots

Numbers: TypeAlias = NDArray[np.int32]
Offsets: TypeAlias = NDArray[np.int64]
_FIRST_SIZE: Final = 256
_ROWS_MAX: Final = 2**30


def with_room(array: NDArray[Any], size: int) -> NDArray[Any]:
    """The array, or a longer one with its contents if it has fewer than `size` items."""
    if size <= array.size:
        return array
    longer = np.empty(max(size, 2 * array.size), array.dtype)
    longer[: array.size] = array
    return longer


def packed(rows: Sequence[Sequence[int]]) -> tuple[Numbers, Offsets]:
    """The rows end to end, and where each starts."""
    words = np.fromiter(chain.from_iterable(rows), np.int32)
    return words, np.cumsum([0, *map(len, rows)], dtype=np.int64)


class Column:
    """A growing array of int32; `array` has room for more than its `size` items."""

    def __init__(self) -> None:
        self.array: Numbers = np.empty(_FIRST_SIZE, np.int32)
        self.size = 0

    def extend(self, items: Sequence[int] | NDArray[Any]) -> None:
        """Append the items."""
        end = self.size + len(items)
        self.array = with_room(self.array, end)
        self.array[self.size : end] = items
        self.size = end

    @property
    def items(self) -> Numbers:
        """A view of all items."""
        return self.array[: self.size]


class Rows:
    """Row i of `size` rows is words[starts[i]:starts[i + 1]]."""

    def __init__(self) -> None:
        self.words: Numbers = np.empty(_FIRST_SIZE, np.int32)
        self.starts: Offsets = np.zeros(_FIRST_SIZE, np.int64)
        self.size = 0
        self._slots = np.zeros(_FIRST_SIZE, np.int64)

    def enter(
        self,
        words: Numbers,
        starts: Offsets,
        sources: Numbers | None = None,
        flags: Numbers | None = None,
    ) -> Numbers:
        """Add the new rows, and return the number of each, as `protocol_rows.enter` does."""
        numbers = np.empty(starts.size - 1, np.int32)
        most = self.size + numbers.size
        if most > _ROWS_MAX:
            raise MemoryError
        self.words = with_room(self.words, int(self.starts[self.size] + starts[-1]))
        self.starts = with_room(self.starts, most + 1)
        if 3 * most > 2 * self._slots.size:
            old, self._slots = self._slots, np.zeros(1 << (3 * most // 2).bit_length(), np.int64)
            move_slots(old, self._slots)
        if sources is None or flags is None:
            sources = flags = np.zeros(numbers.size, np.int32)
        self.size = enter(
            words, starts, sources, flags, self.size, self.words, self.starts, self._slots, numbers
        )
        assert self.size >= 0
        return numbers

    def heads(self, first: int, last: int, width: int) -> Numbers:
        """The first `width` words of these rows, as a matrix."""
        return self.words[self.starts[first:last, None] + np.arange(width)]


def first_occurrences(numbers: Numbers, n_known: int) -> NDArray[np.intp]:
    """Where each new row is first among the numbers that `Rows.enter` gave to a set of n_known."""
    highest = np.empty(numbers.size + 1, np.int32)
    highest[0], highest[1:] = n_known - 1, numbers
    return (numbers > np.maximum.accumulate(highest)[:-1]).nonzero()[0]
