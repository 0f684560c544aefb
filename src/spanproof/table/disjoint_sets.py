"""Union-find, for code that decides in Python what to join. Kernels have `find_root`."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Generic, TypeVar

_Item = TypeVar("_Item", bound=Hashable)


class DisjointSets(Generic[_Item]):
    """Each item is alone until it is joined. Halving paths makes a step O(log n), amortised."""

    def __init__(self) -> None:
        self._above: dict[_Item, _Item] = {}  # roots have no entry

    def find(self, item: _Item) -> _Item:
        """Return the item that stands for its set."""
        above = self._above
        while item in above:
            parent = above[item]
            above[item] = above.get(parent, parent)
            item = above[item]
        return item

    def join(self, kept: _Item, other: _Item) -> None:
        """What stood for the set of `kept` then stands for both."""
        kept, other = self.find(kept), self.find(other)
        if kept != other:
            self._above[other] = kept
