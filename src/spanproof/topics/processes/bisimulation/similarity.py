"""The greatest simulation among all states of a system, as a matrix of bits.

The set of states that may simulate s shrinks to those with an answer to each move of s, and a
set that shrank is passed on to the predecessors (Henzinger, Henzinger & Kopke 1995, without
their counters: states²/8 bytes). Successors go first, so a system without cycles takes one sweep.
"""

from __future__ import annotations

from heapq import heappop, heappush
from itertools import groupby
from operator import itemgetter
from typing import Final

import numpy as np

from spanproof.arrays import Bytes, Int32, Mask, distinct
from spanproof.topics.processes.bisimulation.preimages import Preimages
from spanproof.topics.processes.bisimulation.reduction import Bisimilarity, Reduction
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.walks import in_postorder

SIMULATIONS: Final = {  # each with a bisimilarity that implies it, and reduces a system first
    "simulation": Bisimilarity(silent=False),  # Milner 1971
    "ready-simulation": Bisimilarity(silent=False),  # Bloom, Istrail & Meyer 1995
    "coupled-simulation": Bisimilarity(silent=True, reach="weak"),  # Parrow & Sjödin 1992
}
_WHAT: Final = "computing the simulation"
_CHECK_EVERY: Final = 1024


def offers(base: Reduction, relation: str) -> Int32:
    """Numbers that related classes must share: the first round parts states by their labels."""
    return base.history.at(int(relation == "ready-simulation"), np.arange(base.system.n_states))


class Similarity:
    """The preorder of one of the SIMULATIONS on the classes of its reduction. Raises BoundError."""

    def __init__(self, base: Reduction, relation: str, bounds: Bounds) -> None:
        lts, n = base.system, base.system.n_states
        bounds.check(_WHAT, n, n * n // 4)
        self._lts, self._bounds, self._before = lts, bounds, Preimages(lts)
        self._reach = base.kind.reach
        self._rows: Bytes = np.empty((n, (n + 7) // 8), np.uint8)
        kinds = offers(base, relation)
        for kind in distinct(kinds):
            self._rows[kinds == kind] = np.packbits(kinds == kind)
        self._rank, self._back = _finishing_order(lts), lts.transposed.tidy()
        shrunk = list(range(n))
        while shrunk:
            self._pass_on(shrunk)
            shrunk = self._couple() if relation == "coupled-simulation" else []

    def above(self, state: int) -> Mask:
        """The states that simulate this one."""
        return np.unpackbits(self._rows[state], count=self._lts.n_states).view(np.bool_)

    def simulates(self, upper: int, lower: Int32) -> Mask:
        return self._rows[lower, upper >> 3] & (128 >> (upper & 7)) != 0

    def blocks(self) -> Int32:
        """Equal numbers for states that simulate each other: the same states are above those."""
        seen: dict[bytes, int] = {}
        return np.array([seen.setdefault(row.tobytes(), len(seen)) for row in self._rows], np.int32)

    def little_brothers(self) -> Mask:
        """The transitions beside which their label also leads to a strictly greater state."""
        lts = self._lts
        little = np.zeros(lts.n_transitions, np.bool_)
        ends = np.flatnonzero(np.diff(lts.source) | np.diff(lts.label)) + 1
        for lo, hi in zip([0, *ends.tolist()], [*ends.tolist(), len(little)], strict=True):
            brothers = lts.target[lo:hi]
            for big in brothers.tolist() if hi - lo > 1 else ():
                little[lo:hi] |= self.simulates(big, brothers) & ~self.above(big)[brothers]
        return little

    def _narrow(self, state: int, allowed: Bytes) -> bool:
        """Keep only these states above a state; whether any was lost."""
        row = self._rows[state]
        before = row.tobytes()
        row &= allowed
        return row.tobytes() != before

    def _pass_on(self, shrunk: list[int]) -> None:
        """Sweep over the states whose sets shrank, until none does."""
        queue, queued = sorted((0, self._rank[state], state) for state in shrunk), set(shrunk)
        while queue:
            sweep, rank, state = heappop(queue)
            queued.remove(state)
            above = self.above(state)
            for action, moves in groupby(self._back.moves(state), itemgetter(0)):
                answering = np.packbits(self._before.move(action, above, self._reach))
                for _, source in moves:
                    if self._narrow(source, answering) and source not in queued:
                        queued.add(source)
                        place = self._rank[source]
                        heappush(queue, (sweep + (place <= rank), place, source))
            if (rank + 1) % _CHECK_EVERY == 0:
                self._bounds.check(_WHAT, rank + 1)

    def _couple(self) -> list[int]:
        """A state above s must reach one below s by τ. Returns the states whose sets shrank."""
        states = np.arange(self._lts.n_states, dtype=np.int32)
        return [
            state
            for state in states.tolist()
            if self._narrow(state, np.packbits(self._before.silent(self.simulates(state, states))))
        ]


def _finishing_order(lts: Lts) -> dict[int, int]:
    """The place of each state in the order in which a depth-first search leaves them."""
    left = in_postorder(range(lts.n_states), lambda state: (to for _, to in lts.moves(state)))
    return {state: place for place, state in enumerate(left)}
