"""The tree of a breadth-first search, read from its log: no parent of a state is stored."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.topics.processes.refinement.prefixes import Log

_BLOCK: Final = 1024  # transitions


class Ancestry:
    """States are numbered as they are found, so the largest target so far marks each discovery.

    It is valid until the search goes on.
    """

    def __init__(self, log: Log, n_expanded: int) -> None:
        self._first, self._last = log.first[:n_expanded], log.last[:n_expanded]
        self._target = log.target[: self._last.max(initial=1)]
        starts = np.arange(0, len(self._target), _BLOCK)
        self._largest = np.maximum.accumulate(np.maximum.reduceat(self._target, starts))

    def ancestors(self, state: int) -> Iterator[int]:
        """The state, the one that led to it first, and so on. Each is an actual predecessor."""
        yield state
        while 0 < state <= self._largest[-1]:
            start = _BLOCK * int(self._largest.searchsorted(np.int32(state)))
            row = start + int((self._target[start : start + _BLOCK] == state).argmax())
            parent = int(self._first.searchsorted(np.int32(row), "right")) - 1
            if (
                self._target[row] != state
                or not 0 < self._first[parent] <= row < self._last[parent]
            ):
                return  # some states were expanded out of turn
            yield (state := parent)

    def find_last_level(self, depth_max: int) -> int:
        """The first of the states that are farthest from the initial one; 0 if they are too far."""
        state = 0
        for _ in range(depth_max):
            if state >= len(self._first):
                return state
            n_blocks, row = divmod(int(self._first[state]), _BLOCK)
            earlier = self._largest[n_blocks - 1] if n_blocks else 0
            following = 1 + int(self._target[n_blocks * _BLOCK :][:row].max(initial=earlier))
            if not state < following <= self._largest[-1]:
                return state
            state = following
        return 0
