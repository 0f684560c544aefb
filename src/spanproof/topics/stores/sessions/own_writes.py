"""Weak read your writes: each read of a session comes after the writes that it did before.

Sound and complete where each read is known to have seen one write. A write of the session at a,
read by it for the last time at b, must come before every other that it reads after a: two writes
of one key that must both come first contradict each other, and no longer circle needs a look.
O(n·log n). Definition: Terry et al., PDIS 1994, with a view for each session.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings import Verdict
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.sessions.accesses import INITIAL, Accesses
from spanproof.topics.stores.sessions.result import Shown, accuse

ZONES: Final = "own writes and last reads"


def own_writes(a: Accesses, _budget: Budget) -> Shown:
    """Weak RYW."""
    if (missed := _initial_after_own(a)) is not None:
        return accuse(ZONES, missed)
    begin, end, group = _zones(a)
    forward = begin < end
    order = np.argsort(group * (len(a) + 2) + begin, kind="stable")
    order = order[forward[order]]
    if order.size:
        one, other = order[:-1], order[1:]
        clash = (group[one] == group[other]) & (end[one] > begin[other])
        if clash.any():
            at = int(clash.argmax())
            return accuse(ZONES, [begin[one][at], end[one][at], begin[other][at], end[other][at]])
        back = np.flatnonzero(~forward)  # read by the session only before it wrote it
        place = group * (len(a) + 2)
        found = np.searchsorted((place + begin)[order], (place + end)[back]) - 1
        one = order[np.maximum(found, 0)]
        clash = (found >= 0) & (group[one] == group[back]) & (begin[back] < end[one])
        if clash.any():
            at = int(clash.argmax())
            return accuse(ZONES, [begin[one][at], end[one][at], begin[back][at], end[back][at]])
    older = _older(a)
    note = (
        {"own older writes read": older, "conflicting reads": "monotonic-writes"} if older else {}
    )
    return Shown(Verdict.HOLDS, ZONES, views=OwnViews(a), evidence=note)


def _older(a: Accesses) -> list[int]:
    """Rows of the first reads that see an own write which the session has itself replaced.

    This promise says nothing of the order of writes, which surprises many.
    """
    apart = a.by_key()
    last, source = apart.last((apart.writes > 0) & ~apart.open), apart.source
    own = (source >= 0) & (apart.thread[np.maximum(source, 0)] == apart.thread)
    rows: list[int] = apart.row[own & (source < last)][:10].tolist()
    return rows


def _initial_after_own(a: Accesses) -> list[int] | None:
    """A read of what was there first, after a write by the same session."""
    group = a.thread * np.int64(a.keys) + a.key
    writes = np.flatnonzero((a.writes > 0) & ~a.open)
    known, first = np.unique(group[writes], return_index=True)
    reads = np.flatnonzero(a.source == INITIAL)
    if not (writes.size and reads.size):
        return None
    at = np.minimum(np.searchsorted(known, group[reads]), known.size - 1)
    write = writes[first[at]]
    missed = (known[at] == group[reads]) & (write < reads)
    found = int(missed.argmax())
    return [int(write[found]), int(reads[found])] if missed.any() else None


def _zones(a: Accesses) -> tuple[Int64, Int64, Int64]:
    """Of each own write that a session reads: the write, its last read, and a number for session
    and key."""
    reads = np.flatnonzero(a.source >= 0)
    source = a.source[reads].astype(np.int64)
    own = (a.thread[source] == a.thread[reads]) & ~a.open[source]
    last = np.full(len(a), -1, np.int64)
    np.maximum.at(last, source[own], reads[own])
    writes = np.flatnonzero(last >= 0)
    group = a.thread[writes] * np.int64(a.keys) + a.key[writes]
    return writes, last[writes], np.unique(group, return_inverse=True)[1].astype(np.int64)


class OwnViews(Mapping[int, Int64]):
    """One view a session, worked out when it is asked for."""

    def __init__(self, a: Accesses) -> None:
        self._a = a
        reading = np.flatnonzero(a.source >= INITIAL)
        _threads, first = np.unique(a.thread[reading], return_index=True)
        self._thread = {int(a.session[v]): int(a.thread[v]) for v in reading[first].tolist()}

    def __iter__(self) -> Iterator[int]:
        return iter(self._thread)

    def __len__(self) -> int:
        return len(self._thread)

    def __getitem__(self, session: int) -> Int64:
        """The writes of each key in an order that suits the session's reads; then all together."""
        from spanproof.kernels import causal_past

        a, thread = self._a, self._thread[session]
        n = len(a)
        mine = np.flatnonzero(a.thread == thread)
        reads = mine[a.source[mine] >= INITIAL]
        writes = self._by_key(reads, mine)
        key = a.key[writes]
        follows = np.full(n + a.keys, -1, np.int64)  # what replaces each write, or initial value
        same = key[1:] == key[:-1]
        follows[writes[:-1][same]] = writes[1:][same]
        first = np.append(True, ~same) if writes.size else same
        follows[n + key[first]] = writes[first]
        source = a.source[reads]
        replaced = follows[np.where(source >= 0, source, n + a.key[reads])]
        # A gate an own access: shut until the writes up to there are done.
        gate = n + np.arange(mine.size)
        before = np.full(n + mine.size, -1, np.int32)
        before[gate[1:]] = gate[:-1]
        at = np.searchsorted(mine, reads)
        before[reads] = np.where(at > 0, gate[np.maximum(at - 1, 0)], -1)
        own = (a.writes[mine] > 0) & ~a.open[mine]
        edges = np.concatenate(
            [
                np.column_stack([writes[:-1][same], writes[1:][same]]),
                np.column_stack([reads, replaced])[(replaced >= 0) & (replaced != reads)],
                np.column_stack([mine[own], gate[own]]),
            ]
        ).astype(np.int32)
        reads_from = np.full(before.size, -1, np.int32)
        reads_from[reads] = np.maximum(source, -1)
        head, waits, order = np.empty((3, before.size), np.int32)
        start, to = np.ascontiguousarray(edges.T)
        link = np.empty(2 * before.size + start.size, np.int32)
        placed = causal_past.topological(before, reads_from, start, to, head, link, waits, order)
        assert placed == before.size, "own writes and last reads contradict each other"
        shown = np.zeros(before.size, bool)
        shown[writes], shown[reads] = True, True
        return a.row[order[shown[order]]]

    def _by_key(self, reads: Int64, mine: Int64) -> Int64:
        """All writes by key, each before what the session reads after having written it.

        A point for each write: of an own one that is read later on, its last read; of another the
        same, but outside of what lies between such a write and its last read.
        """
        a = self._a
        n = len(a)
        writes = np.flatnonzero(a.writes)
        last = np.full(n, -1, np.int64)
        read = reads[a.source[reads] >= 0]
        np.maximum.at(last, a.source[read], read)
        done = np.full(n, n, np.int64)
        own = mine[(a.writes[mine] > 0) & ~a.open[mine]]
        done[own] = own
        writes = writes[np.lexsort((done[writes], a.key[writes]))]
        point, key = last[writes], a.key[writes] * np.int64(n + 2)
        forward = np.flatnonzero(done[writes] < point)
        if forward.size:
            at = np.searchsorted((key + done[writes])[forward], key + point) - 1
            zone = forward[np.maximum(at, 0)]
            inside = (at >= 0) & (key[zone] == key) & (point < point[zone])
            point = np.where(inside, point[zone], point)
        late = np.ones(writes.size, bool)
        late[forward] = False
        return writes[np.lexsort((late, point, a.key[writes]))]
