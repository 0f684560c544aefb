"""A clock that may have been set: its constraints with others, ready to be split in two.

Refuses to decide anything but that the other clocks contradict each other without it.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int64, Integers, Mask
from spanproof.order.skew.affine import Affine
from spanproof.order.skew.constraints import ENDS, Constraints
from spanproof.order.skew.exchanges import FAR, Exchanges
from spanproof.order.skew.offsets import graph_among, offsets_of
from spanproof.order.skew.sides import ACROSS, AFTER, BEFORE, Effort, Split


class Wrong(NamedTuple):
    """What one clock timed in the wrong order: the latest cause, the earliest effect, and the
    rows of the two spans."""

    late_ns: int
    early_ns: int
    rows: tuple[int, ...]


def wrong_order(constraints: Constraints, inner: Integers) -> Wrong:
    cause_ns, effect_ns = constraints.cause_ns[inner], constraints.effect_ns[inner]
    late, early = int(cause_ns.argmax()), int(effect_ns.argmin())
    rows = (int(constraints.cause[inner[late]]), int(constraints.effect[inner[early]]))
    return Wrong(int(cause_ns[late]), int(effect_ns[early]), tuple(dict.fromkeys(rows)))


@dataclass(frozen=True)
class Scene:
    """Constraints between clocks, and those that one clock alone does not meet.

    rows    int64[m]  places in `constraints`, all between clocks; `system`: the same, rough
                      offsets taken off; its domains are meant by numbers here
    inner   int64[i]  of one clock, violated
    slack   int64[m]  loosened
    """

    constraints: Constraints
    rows: Integers
    inner: Integers
    system: Affine
    slack: Int64
    effort: Effort = field(default_factory=Effort)

    def of(self, suspect: int) -> Integers:
        """Which of the constraints are the suspect's."""
        system = self.system
        return np.flatnonzero((system.source == suspect) | (system.target == suspect))

    def split(self, suspect: int, resolution_ns: int) -> Split | None:
        """The suspect as two clocks; None where the others have no offsets without it."""
        system, mine = self.system, self.of(suspect)
        rest = np.delete(np.arange(self.rows.size), mine)
        graph = graph_among(
            system.source[rest], system.target[rest], self.slack[rest], rest, system.d
        )
        if not offsets_of(graph, np.ones(system.d, np.int64), suspect).feasible.all():
            return None
        own, spans = self._own(suspect, mine)
        late, early = -FAR, FAR
        if self.inner.size:
            wrong = wrong_order(self.constraints, self.inner)
            late, early = (
                wrong.late_ns - self.start_of(suspect),
                wrong.early_ns - self.start_of(suspect),
            )
        return Split(
            suspect, own, graph, late, early, self._possible(own, spans), resolution_ns, self.effort
        )

    def start_of(self, clock: int) -> int:
        """What it showed at 0 of the system's times."""
        first, system = int(self.system.source[0]), self.system
        origin_ns = int(self.constraints.cause_ns[self.rows[0]] - system.before[0])
        return origin_ns - int(system.rough[first]) + int(system.rough[clock])

    def nearest(self, split: Split, may: Mask) -> tuple[int, ...]:
        """The suspect's spans that were timed last before it was set, and first after."""
        if self.inner.size:
            return wrong_order(self.constraints, self.inner).rows
        found, own = self.constraints, split.own
        rows = self.rows[self.of(split.domain)]
        spans = np.where(own.into, found.effect[rows], found.cause[rows])
        last, first = split.taken(may)
        near = (
            spans[last][own.shown[last].argmax()],
            spans[first][own.shown[first].argmin()],
        )
        return tuple(dict.fromkeys(map(int, near)))

    def _own(self, suspect: int, at: Integers) -> tuple[Exchanges, Integers]:
        """Its constraints, and the rows of its spans."""
        found, system, rows = self.constraints, self.system, self.rows[at]
        into = system.target[at] == suspect
        # What was recorded, without the resolution that `after` has.
        effect = system.after[at] - (found.slack_ns - found.face_ns)[rows]
        cause = system.before[at]
        spans, number = np.unique(
            np.where(into, found.effect[rows], found.cause[rows]), return_inverse=True
        )
        own = Exchanges(
            into=into,
            other=np.where(into, system.source[at], system.target[at]),
            slack=self.slack[at],
            shown=np.where(into, effect, cause),
            there=np.where(into, cause, effect),
            ends=np.where(into, *(_ends(found.kind[rows], place) for place in (1, 0))),
            span=number,
            k=int(spans.size),
        )
        return own, spans

    def _possible(self, own: Exchanges, spans: Integers) -> Mask:
        """bool[3, k]: what its own wrong order leaves, of the sides that make a difference."""
        start, end = own.timed
        found = np.ones((3, own.k), np.bool_)
        found[ACROSS] = start & end
        kind = self.constraints.kind[self.inner]
        for rows, place in ((self.constraints.cause, 0), (self.constraints.effect, 1)):
            there = np.searchsorted(spans, rows[self.inner])
            same = np.append(spans, -1)[there] == rows[self.inner]
            ends = _ends(kind, place)[same]
            at = there[same]
            if place:  # effects are after; where that is an end, the start is open
                found[BEFORE, at[~ends | end[at]]] = False
                found[ACROSS, at[~ends]] = False
            else:
                found[AFTER, at[ends | start[at]]] = False
                found[ACROSS, at[ends]] = False
        return found


def _ends(kind: Bytes, place: int) -> Mask:
    """bool: whether the cause's point (place 0), or the effect's, is a span's end."""
    table = np.zeros(256, np.bool_)
    for relation, ends in ENDS.items():
        table[relation] = ends[place]
    return table[kind]
