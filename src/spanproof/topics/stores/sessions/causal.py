"""Causal consistency (CC) and causal convergence (CCv): do causes explain every read?

Sound and complete where each read is known to have seen one write. CC holds with an order of all
accesses that respects causes; CCv with one in which each read sees the last write of its key among
its own causes. Violated with the accesses on a circle, and the paths that close it.
O(accesses · sessions) time, and 4 bytes a write and session.
Bouajjani, Enea, Guerraoui & Hamza, POPL 2017, section 5; Møldrup & Pavlogiannis, PLDI 2025.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.findings import Verdict
from spanproof.guards.budget import check_deadline
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.sessions.accesses import NO_EDGES, Accesses
from spanproof.topics.stores.sessions.result import Shown, accuse, lacking

CIRCLE: Final = "causal cycle"
CLOCKS: Final = "vector clocks"


def causal(a: Accesses, budget: Budget) -> Shown:
    """CC: no read misses what its own causes did."""
    return _causal(a, budget, converge=False)


def convergent(a: Accesses, budget: Budget) -> Shown:
    """CCv: the same, and one order of writes for all."""
    return _causal(a, budget, converge=True)


def _causal(a: Accesses, budget: Budget, *, converge: bool) -> Shown:
    order, waits = topological(a)
    if order.size < len(a):
        return accuse(CIRCLE, _circle(a, waits > 0, NO_EDGES, NO_EDGES, NO_EDGES))
    kept = a.writes > 0
    kept[a.before[a.open & (a.before >= 0)]] = True
    n_bytes = 4 * a.columns * (int(kept.sum()) + a.sessions + 1)
    if n_bytes > budget.bytes:
        return lacking(
            CLOCKS,
            f"the vector clocks of {a.columns:,} sessions need {n_bytes / 1e6:,.0f} MB; help: "
            "raise consistency --budget, or use fewer sessions",
        )
    start, to, reader = _overwritten(a, order, kept, len(a) if converge else 0)
    if reader.size == 0 and start.size:
        read, write = int(start[0]), int(to[0])
        source = int(a.source[read])
        paths = [_path(a, write, read)]
        if source >= 0:
            paths.append(_path(a, source, write))
        return accuse(CLOCKS, np.unique(np.concatenate(paths)))
    if converge:
        order, waits = topological(a, start, to)
        if order.size < len(a):
            return accuse(CLOCKS, _circle(a, waits > 0, start, to, reader))
    return Shown(Verdict.HOLDS, CLOCKS, order=order)


def topological(a: Accesses, start: Int32 = NO_EDGES, to: Int32 = NO_EDGES) -> tuple[Int32, Int32]:
    """Accesses after their causes, and after what further edges say; and what each still waits
    for. Those on a circle, or behind one, are not in the order."""
    return ordered(a.before, a.reads_from, start, to)


def ordered(
    first: Int32, second: Int32, start: Int32 = NO_EDGES, to: Int32 = NO_EDGES
) -> tuple[Int32, Int32]:
    """The same, each access after its `first` and `second`; −1: nothing."""
    from spanproof.kernels import causal_past

    n = first.size
    head, waits, order = np.empty((3, n), np.int32)
    link = np.empty(2 * n + start.size, np.int32)
    placed = causal_past.topological(first, second, start, to, head, link, waits, order)
    return order[:placed], waits


def _overwritten(a: Accesses, order: Int32, kept: Mask, room: int) -> tuple[Int32, Int32, Int32]:
    """Pairs of writes that must be in this order, with the read that says so; or, without any
    reader, one read and the write that it should not have missed."""
    from spanproof.kernels import causal_past

    number = np.where(kept, np.cumsum(kept) - 1, -1).astype(np.int32)
    groups = a.groups
    now = np.empty((a.sessions + 1) * a.columns, np.int32)
    clock = np.empty(int(kept.sum()) * a.columns, np.int32)
    while True:
        check_deadline()
        start, to, reader = np.empty((3, max(room, 1)), np.int32)
        found = causal_past.overwritten(
            order, a.before, a.source, a.key, a.column, number, a.columns, a.sessions, groups.of,
            groups.key_first, groups.group_first, groups.column, groups.written,
            np.empty(groups.column.size, np.int32), now, clock, start, to, reader,
        )  # fmt: skip
        if found < 0:
            return start[:1], to[:1], reader[:0]
        if room == 0:
            return NO_EDGES, NO_EDGES, NO_EDGES
        if found <= room:
            return start[:found], to[:found], reader[:found]
        room = found


def _path(a: Accesses, first: int, last: int) -> Int64:
    """Accesses through which `first` causes `last`; of each session only where it is entered and
    left."""
    from spanproof.kernels import causal_past

    via, queue = np.full(len(a), -1, np.int32), np.empty(len(a), np.int32)
    causal_past.path(a.before, a.reads_from, first, last, via, queue)
    found = [first]
    while found[-1] != last:
        found.append(int(via[found[-1]]))
    path = np.array(found)
    changed = a.before[path[1:]] != path[:-1]
    kept = np.ones(path.size, bool)
    kept[1:-1] = changed[1:] | changed[:-1]
    return path[kept]


def _circle(a: Accesses, left: Mask, start: Int32, to: Int32, reader: Int32) -> Int64:
    """Accesses on a circle among those that are left, with what shows each of its edges."""
    via, edge = np.full(len(a), -1, np.int64), np.full(len(a), -1, np.int64)
    inside = np.flatnonzero(left[start] & left[to])
    via[to[inside]], edge[to[inside]] = start[inside], inside
    for cause in (a.reads_from, a.before):
        known = (cause >= 0) & left[cause] & left
        via[known], edge[known] = cause[known], -1
    seen: dict[int, int] = {}
    at = int(left.argmax())
    while at not in seen:
        seen[at] = len(seen)
        at = int(via[at])
    found = [[v] for v, place in seen.items() if place >= seen[at]]
    readers = [int(edge[v]) for (v,) in found if edge[v] >= 0]
    paths = [_path(a, int(start[e]), int(reader[e])) for e in readers]
    return np.unique(np.concatenate([np.concatenate(found), *paths]).astype(np.int64))
