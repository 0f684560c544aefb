"""What happened before what within each trace, and the arrows of its space-time diagram.

The order is Lamport's (1978): the points of one process by its own clock, and the messages between
processes. An assumed edge is left out where the times, with corrected clocks, contradict it.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.drawing.spacetime.edges import drop_implied
from spanproof.order.edges import Edges, linked_early
from spanproof.order.event_order import EventOrder
from spanproof.order.relations import ASSUMED, EDGE_KINDS, Relation
from spanproof.page.documents.trace import HappensBefore, Messages

_REDUCED_MAX: Final = 20_000  # edges of vector clocks; reducing them takes quadratic space


def describe_order(events: EventOrder, clock: Int32 | None, shift_ns: Int64) -> HappensBefore:
    """By span: `clock` numbers its resource, if times are real; `shift_ns` corrects its times."""
    points = events.points
    time = points.time + shift_ns[points.span]
    pairs = [] if clock is None else [_chain_points(events, clock)]
    for edges in events.edges:
        cause, effect, keep = edges.cause, edges.effect, _find_inside(events, edges)
        if _is_assumed(edges):
            keep &= ~(points.timed[cause] & points.timed[effect] & (time[effect] < time[cause]))
        pairs.append(np.stack([cause[keep], effect[keep]]))
    return HappensBefore(points.start.tolist(), points.end.tolist(), *np.hstack(pairs).tolist())


def describe_messages(events: EventOrder, process: Int32, time: Int64, timed: Mask) -> Messages:
    """The edges between processes, and those that lead back in time. `time` is by point."""
    points, columns = events.points, []
    after_ns = time - time[points.start[points.span]]
    timed = timed & timed[points.start[points.span]]
    for every in events.edges:
        if every.relation in (Relation.WITHIN, Relation.SEQUENCE):
            continue
        edges = _reduce(every) if every.relation is Relation.CLOCK else every
        cause, effect = edges.cause, edges.effect
        sender, receiver = points.span[cause], points.span[effect]
        keep = _find_inside(events, edges) & timed[cause] & timed[effect]
        keep &= (process[sender] != process[receiver]) | (time[effect] < time[cause])
        if edges.relation is Relation.LINK_END:  # else the arrow to the start says as much
            keep &= ~linked_early(points.table, receiver)
        assumed = np.full(len(edges), _is_assumed(edges))
        rows = np.stack([sender, receiver, after_ns[cause], after_ns[effect], assumed])
        columns.append(rows[:, keep])
    return Messages(*np.hstack(columns).tolist())


def _is_assumed(edges: Edges) -> bool:
    return EDGE_KINDS[edges.relation].grade == ASSUMED


def _find_inside(events: EventOrder, edges: Edges) -> Mask:
    trace = events.identity.trace[events.points.span]
    return np.asarray(trace[edges.cause] == trace[edges.effect])


def _chain_points(events: EventOrder, clock: Int32) -> Int64:
    """From each start or end to the next of its clock and trace. At equal times, starts lead."""
    points = events.points
    is_bound = np.zeros(len(points), np.bool_)
    is_bound[points.start] = is_bound[points.end] = True
    chosen = np.flatnonzero(is_bound & points.timed)
    span = points.span[chosen]
    line = events.identity.trace[span].astype(np.int64) << 32 | clock[span]
    by = np.lexsort((points.what[chosen], points.time[chosen], line))
    chosen, line = chosen[by], line[by]
    return np.stack([chosen[:-1], chosen[1:]])[:, line[:-1] == line[1:]]


def _reduce(edges: Edges) -> Edges:
    if not 0 < len(edges) <= _REDUCED_MAX:
        return edges
    causes = defaultdict(list)
    for cause, effect in zip(edges.cause.tolist(), edges.effect.tolist(), strict=True):
        causes[effect].append(cause)
    pairs = [(cause, effect) for effect, own in drop_implied(causes).items() for cause in own]
    return Edges.sure(edges.relation, *zip(*pairs, strict=True))
