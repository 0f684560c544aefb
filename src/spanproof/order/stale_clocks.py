"""Recorded vector clocks that disagree with the order that parents and links make, or with their
own node's.

A clock must count every event before its own, and its own node's events must rise: none has the
count of another, or knows less than the one before it. Sound and complete for edges that always
hold, between events that carry clocks. Refuses to know words.
Source: Mattern 1989, 4 (a → b iff the clock of b counts a).
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.errors import LimitError
from spanproof.order.event_order import CERTAIN, build_events
from spanproof.order.recorded import has_clocks
from spanproof.order.recorded_clocks import RecordedClocks, recorded_clocks
from spanproof.order.relations import Relation
from spanproof.table.identity import Identity

BUDGET: Final = 4 * 10**9  # edges looked at, once for each node


class How(Enum):
    """How a clock is known to lack something."""

    MISSED = "an event that parents and links put before it"
    FORGOTTEN = "what the event before it, of the same node, knew of"
    REPEATED = "an event of the same node that has the same count"


class Stale(NamedTuple):
    """An event whose clock does not count an event before it.

    event, missed  rows of their spans; node: whose event was missed; its `number`, and how
    many the clock has `counted` instead. What was forgotten is an event that `missed` knew.
    """

    event: int
    missed: int
    node: str
    number: int
    counted: int
    how: How = How.MISSED


class Staleness(NamedTuple):
    """clocks: how many there are; unreadable: values that say none; stale: by event, node."""

    clocks: int
    unreadable: int
    stale: tuple[Stale, ...]


def stale_clocks(identity: Identity) -> Staleness | None:
    """Every disagreement, or None where nothing carries a clock.

    Raises LimitError where there are too many nodes and edges. O(nodes · edges).
    """
    if not has_clocks(identity.table):
        return None
    order = build_events(identity, relations=CERTAIN - {Relation.CLOCK})
    clocks = recorded_clocks(identity, order.points)
    if clocks is None:
        return None
    from spanproof.kernels.heard import greatest_before

    graph = order.graph
    if len(clocks.names) * (len(graph) + graph.cause.size) > BUDGET:
        raise LimitError(f"clocks of {len(clocks.names):,} nodes are too many to check")
    place = graph.node[clocks.point]
    span = order.points.span[clocks.point]
    found: list[Stale] = []
    for node, name in enumerate(clocks.names):
        mine = np.flatnonzero(clocks.node == node)
        if not mine.size:
            continue
        own, known = np.zeros(len(graph), np.int64), np.zeros(len(graph), np.int64)
        np.maximum.at(own, place[mine], clocks.own[mine])
        greatest_before(graph.in_ptr, graph.cause, own, known)
        said = np.array([counts.get(node, 0) for counts in clocks.counts], np.int64)
        said[mine] -= 1  # its own event comes after those before
        for k in np.flatnonzero(known[place] > said).tolist():
            count = int(known[place[k]])
            there = mine[clocks.own[mine] == count]
            before = there[order.happens_before(clocks.point[there], clocks.point[k])]
            counted = int(said[k]) + int(clocks.node[k] == node)
            found.append(Stale(int(span[k]), int(span[before[0]]), name, count, counted))
    known_already = {(frozenset(stale[:2]), stale.node) for stale in found}
    found += [
        stale
        for stale in _falling(clocks, span)
        if (frozenset(stale[:2]), stale.node) not in known_already
    ]
    found.sort(key=lambda stale: stale[:5])
    return Staleness(len(clocks), clocks.unreadable, tuple(found))


def _falling(clocks: RecordedClocks, span: Int32) -> Iterator[Stale]:
    """Events of a node that repeat a count, or know less than the one before. O(clocks · nodes).

    What comes before an event whose count is repeated cannot be told: it may forget.
    """
    for node, (own, events) in clocks.by_node.items():
        shared = {a for a, b in pairwise(own) if a == b}
        for (count, a), (later, b) in pairwise(zip(own, events, strict=True)):
            missed, event = int(span[a]), int(span[b])
            if count == later and event != missed:
                yield Stale(event, missed, clocks.names[node], count, count, How.REPEATED)
            if count in shared or later in shared:
                continue
            told = clocks.counts[b]
            for other, known in clocks.counts[a].items():
                if (counted := told.get(other, 0)) < known:
                    name = clocks.names[other]
                    yield Stale(event, missed, name, known, counted, How.FORGOTTEN)
