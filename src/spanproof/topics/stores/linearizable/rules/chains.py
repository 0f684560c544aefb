"""Chains: operations whose order among themselves is known, such as a value's write and its reads.

Decides the order of whole chains. Refuses to know what made them.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.topics.stores.linearizable.rules.line import Line

REACH: Final = 64  # how far a chain is moved


class Conflict(NamedTuple):
    """Two chains that must be before each other; or `two` −1, and a place in `order` of what
    returned before something that its chain has earlier was invoked."""

    one: int
    two: int


class Chains(NamedTuple):
    """`order`: operations chain by chain, from `begin` on. `zone`: by chain, its first return and
    its last invocation. `sequence`: the chains, each before those that began after it ended."""

    order: Int32
    begin: Int32
    zone: Int32
    sequence: Int32

    def operations(self) -> Int32:
        """All operations, chain after chain."""
        length = np.diff(self.begin)[self.sequence]
        shift = self.begin[self.sequence] - np.cumsum(length) + length
        return self.order[np.repeat(shift, length) + np.arange(self.order.size, dtype=np.int32)]

    def of(self, place: int) -> int:
        """The chain that a place in `order` belongs to."""
        return int(np.searchsorted(self.begin, place, "right")) - 1

    def part(self, chain: int, before: int, line: Line) -> bool:
        """Bring another chain behind this one, invoked before a position; or this one forward.

        Whether one was moved. An order remains: none passes a chain that must be on its side.
        """
        at, (first, last) = int(np.flatnonzero(self.sequence == chain)[0]), self.zone.T
        behind = self.sequence[at + 1 : at + 1 + REACH]
        ended = np.minimum.accumulate(np.append(2**31 - 1, first[behind]))[:-1]
        begun = line.low[self.order[self.begin[behind]]]
        movable = np.flatnonzero((ended >= last[behind]) & (begun < before))
        if movable.size:
            to = int(movable[0])
            if to == 0:
                return False  # one is there already
            self.sequence[at + 1 : at + 2 + to] = np.roll(behind[: to + 1], 1)
            return True
        if at == 0 or first[self.sequence[at - 1]] < last[chain]:
            return False
        self.sequence[at - 1 : at + 1] = self.sequence[at - 1 : at + 1][::-1].copy()
        return True


def arranged(line: Line, order: Int32, begin: Int32, since: Int32) -> Chains | Conflict:
    """The chains in an order that time allows, if there is one. `since`: see `arrange`."""
    from spanproof.kernels.rules_chains import arrange, zones

    n = begin.size - 1
    zone, mark = np.empty((n, 2), np.int32), np.empty(line.size, np.int32)
    late = zones(line.low, line.high, order, begin, n, zone.reshape(-1), mark)
    if late >= 0:
        return Conflict(late, -1)
    waiting, found = np.empty(n, np.int32), np.empty(max(n, 2), np.int32)
    if arrange(zone.reshape(-1), mark, since, waiting, found) >= 0:
        return Conflict(int(found[0]), int(found[1]))
    return Chains(order, begin, zone, found[:n])
