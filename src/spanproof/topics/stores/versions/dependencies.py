"""Which transaction comes before which: by versions (Adya 1999, chapter 4), sessions and time.

Decides the edges of a history, and the graph that a level asks for. Refuses to know levels' names.

One node a transaction: a cycle means that no serial order explains the history. Two nodes, begin
and commit: a cycle means that no snapshots do, since there an anti-dependency only says that the
reader began before the writer committed, and two of them in a row close nothing (Cerone &
Gotsman, JACM 2018, theorem 10).
"""

from __future__ import annotations

from copy import copy
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, join_ranges
from spanproof.history import NEVER, Access, Outcome, Transactions
from spanproof.order.graph import sorted_edges, topological
from spanproof.topics.stores.versions.observed import Versions, none

WW: Final = 1  # wrote the version before
WR: Final = 2  # wrote what the other read
RW: Final = 4  # read what the other overwrote
SO: Final = 8  # was before it in its session
RT: Final = 16  # had returned before it began
DATA: Final = WW | WR | RW


class Edges(NamedTuple):
    """Edges over `nodes` nodes, of which the first are transactions: the others stand between
    many sources and many targets. `shown`, `by`: the operation of the source, and of the target."""

    nodes: int
    source: Int32
    target: Int32
    kind: Bytes
    shown: Int32
    by: Int32


class Walk(NamedTuple):
    """The graph of one question. `edge`: the row of each edge in `Edges`, −1 for the way from a
    begin to its commit; `light`: whether it only goes on with the edge before."""

    nodes: int
    source: Int32
    target: Int32
    edge: Int32
    light: Bytes

    def order(self) -> Int32 | None:
        """Nodes so that every edge goes forward; None if there is a cycle. O(edges)."""
        found = topological(*sorted_edges(self.nodes, self.source, self.target), forward=True)
        return found if found.size == self.nodes else None


@dataclass(eq=False)
class Dependencies:
    """All edges of a history; those of sessions and of time are made when they are needed.

    decided: pairs of writes of one key that are taken to stand in this order.
    """

    versions: Versions
    decided: list[tuple[int, int]] = field(default_factory=list)

    def __len__(self) -> int:
        """How many transactions."""
        return len(self.versions.history)

    def given(self, decided: list[tuple[int, int]]) -> Dependencies:
        """The same with these pairs decided."""
        other = copy(self)
        other.decided = decided
        return other

    def edges(self, kinds: int) -> Edges:
        """Edges of these kinds. O(edges)."""
        parts = [self._by_versions]
        parts += [self._by_decision()] if self.decided else []
        parts += [self._by_session] if kinds & SO else []
        parts += [self._by_time] if kinds & RT and self.versions.history.begin.size else []
        nodes, columns = len(self), []
        for part in parts:
            wanted = (part.kind & kinds) != 0
            source, target = part.source[wanted], part.target[wanted]
            shift = nodes - len(self)
            if shift:
                source = np.where(source < len(self), source, source + shift)
                target = np.where(target < len(self), target, target + shift)
            columns.append((source, target, part.kind[wanted], part.shown[wanted], part.by[wanted]))
            nodes += part.nodes - len(self)
        if len(columns) == 1:
            return Edges(nodes, *columns[0])
        return Edges(nodes, *map(np.concatenate, zip(*columns, strict=True)))

    def walk(self, edges: Edges, *, snapshots: bool) -> Walk:
        """The graph over transactions, or over their begins (2·t) and commits (2·t + 1)."""
        n, rows = len(self), np.arange(edges.source.size, dtype=np.int32)
        light = (edges.source >= n).astype(np.uint8)
        if not snapshots:
            return Walk(edges.nodes, edges.source, edges.target, rows, light)
        anti = edges.kind == RW
        source = np.where(edges.source < n, 2 * edges.source + ~anti, edges.source + n)
        target = np.where(edges.target < n, 2 * edges.target + anti, edges.target + n)
        begin = 2 * np.arange(n, dtype=np.int32)
        return Walk(
            edges.nodes + n,
            np.concatenate([source, begin]).astype(np.int32),
            np.concatenate([target, begin + 1]).astype(np.int32),
            np.concatenate([rows, none(n)]),
            np.concatenate([light, np.ones(n, np.uint8)]),
        )

    @cached_property
    def _by_versions(self) -> Edges:
        from spanproof.kernels.versions_edges import dependencies

        v, history = self.versions, self.versions.history
        m = v.owner.size
        reads = np.count_nonzero((history.f == Access.READ) | (history.f == Access.READ_LIST))
        room = 2 * reads + 3 * (m - reads)
        versions = m + v.keys
        edges, kind, counts = np.empty(4 * room, np.int32), np.empty(room, np.uint8), none(2)
        scratch = (none(versions), none(versions), np.empty(m, np.int32), none(len(self)))
        dependencies(v.total, v.owner, v.parent, v.seen, *scratch, edges, kind, counts)
        n, more = counts.tolist()
        source, target, shown, by = edges.reshape(4, room)[:, :n]
        return Edges(len(self) + more, source, target, kind[:n], shown, by)

    def _by_decision(self) -> Edges:
        """The first writer, and who read from it, come before the second one."""
        owner, seen = self.versions.owner, self.versions.seen
        before, after = np.array(self.decided, np.int32).T
        reads = np.argsort(seen, kind="stable")
        low, high = (np.searchsorted(seen[reads], before, side) for side in ("left", "right"))
        size = high - low
        shown = np.concatenate([before, reads[join_ranges(low, size)]]).astype(np.int32)
        by = np.concatenate([after, np.repeat(after, size)])
        kind = np.full(by.size, RW, np.uint8)
        kind[: before.size] = WW
        apart = owner[shown] != owner[by]
        return Edges(len(self), *(c[apart] for c in (owner[shown], owner[by], kind, shown, by)))

    @cached_property
    def _by_session(self) -> Edges:
        """From the last transaction that is known to have ended to the next."""
        history = self.versions.history
        rows = np.flatnonzero((self.versions.counted != 0) & (history.session >= 0))
        rows = rows[np.argsort(history.session[rows], kind="stable")]
        known = np.where(history.outcome[rows] == Outcome.OK, np.arange(rows.size), -1)
        last = np.maximum.accumulate(known)[:-1]
        source, target = rows[last], rows[1:]
        known = (last >= 0) & (history.session[source] == history.session[target])
        if history.begin.size:  # two at once are no session, and have no order
            known &= ended(history)[source] <= history.begin[target]
        return _plain(len(self), source[known], target[known], SO)

    @cached_property
    def _by_time(self) -> Edges:
        """Through a node for each commit: they stand in a row, each leads to all begins after."""
        history, n = self.versions.history, len(self)
        commit = ended(history)
        rows = np.flatnonzero((history.outcome == Outcome.OK) & (commit != NEVER))
        rows = rows[np.argsort(commit[rows], kind="stable")]
        moment = n + np.arange(rows.size)
        later = np.flatnonzero(self.versions.counted)
        before = np.searchsorted(commit[rows], history.begin[later], "left") - 1
        later, before = later[before >= 0], before[before >= 0]
        source = np.concatenate([rows, moment[:-1], n + before])
        target = np.concatenate([moment, moment[1:], later])
        return _plain(n + rows.size, source, target, RT)


def ended(history: Transactions) -> Int64:
    """int64[t]: when each transaction was answered, never before it was asked for."""
    return np.maximum(history.begin, history.commit)


def _plain(nodes: int, source: Int64, target: Int64, kind: int) -> Edges:
    shown = none(source.size)
    kinds = np.full(source.size, kind, np.uint8)
    return Edges(nodes, source.astype(np.int32), target.astype(np.int32), kinds, shown, shown)
