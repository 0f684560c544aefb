"""Events of transactions and what is known to come before what: a graph that grows by rounds.

Decides whether an order is left, and if not, which transactions leave none. Refuses to know levels.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.kernels.closure import topological_order
from spanproof.kernels.isolation_order import shortest_path
from spanproof.order.graph import sorted_edges
from spanproof.table.components import find_strong

KNOWN: Final = -2  # `why` of an edge that the history itself says
STARTS: Final = 24  # knots, and events of all of them, from which a way round is looked for
TRIED: Final = 8  # circles of which the plainest is told


class Edges(NamedTuple):
    """Edges between events, and `why`: the read that says so, −1 two writers of a key, KNOWN."""

    earlier: Int32
    later: Int32
    why: Int32


@dataclass(slots=True, eq=False)
class Events:
    """A graph of `size` events; edges of one round follow from those of the rounds before."""

    size: int
    rounds: list[Edges] = field(default_factory=list)

    def add(self, earlier: Int32, later: Int32, why: Int32 | int = KNOWN) -> None:
        """One round more."""
        if isinstance(why, int):
            why = np.full(earlier.size, why, np.int32)
        self.rounds.append(Edges(earlier, later, why))

    def edges(self) -> Edges:
        """All of them, in the order of their rounds."""
        return Edges(*map(np.concatenate, zip(*self.rounds, strict=True)))

    def successors(self, edges: Edges) -> tuple[Int32, Int32]:
        """Offsets, and what comes after each event."""
        return sorted_edges(self.size, edges.earlier, edges.later)

    def order(self, indptr: Int32, target: Int32) -> Int32:
        """Events so that every edge leads on; fewer than there are if that cannot be."""
        order = np.empty(self.size, np.int32)
        return order[: topological_order(indptr, target, order, np.zeros(self.size, np.int32))]


class Maze:
    """The same graph with its edges' rounds and reasons, to find ways and circles in."""

    def __init__(self, events: Events) -> None:
        edges = events.edges()
        order = np.argsort(edges.earlier, kind="stable")
        sizes = [one.earlier.size for one in events.rounds]
        self.size = events.size
        self.number = order  # each edge's place among all, in the order of their rounds
        self.earlier, self.later, self.why = (column[order] for column in edges)
        self.since = np.repeat(np.arange(len(sizes), dtype=np.int32), sizes)[order]
        self.indptr = np.searchsorted(self.earlier, np.arange(events.size + 1)).astype(np.int32)

    def path(self, start: int, goal: int, before: int | None = None) -> list[int]:
        """Edges of a shortest way, of rounds before that one; none if there is none."""
        led = np.full(self.size, -1, np.int32)
        limit = self.since.max(initial=0) + 1 if before is None else before
        scratch = np.empty(self.size + 1, np.int32)
        if not shortest_path(self.indptr, self.later, self.since, limit, start, goal, led, scratch):
            return []
        edges = [int(led[goal])]
        while self.earlier[edges[-1]] != start:
            edges.append(int(led[self.earlier[edges[-1]]]))
        return edges[::-1]

    def circles(self) -> list[list[int]]:
        """Edges of short circles, the shortest first: each the shortest through one event."""
        component = find_strong(self.indptr, self.later)
        members = np.bincount(component)[component]
        knotted = np.flatnonzero(members > 1)
        knotted = knotted[np.lexsort((component[knotted], members[knotted]))]
        _knots, first = np.unique(component[knotted], return_index=True)
        some = knotted[:: -(-knotted.size // STARTS)].tolist()
        starts = dict.fromkeys(knotted[np.sort(first)[:STARTS]].tolist() + some)
        return sorted((self.path(start, start) for start in starts), key=len)[:TRIED]
