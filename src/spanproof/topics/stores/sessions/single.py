"""One order that explains every read: of all accesses (sequential) or of each key's (cache).

NP-complete, also where each read is known to have seen one write. So: write an order down as time
suggests; where that gets stuck, follow what must be, to a fixpoint, and try again; then guess which
of two writes came first, in bulk, halving a guess that leads to a contradiction. Sound; complete
unless the budget is spent. A round takes O(accesses · sessions) time, and 8 bytes an access and
session. Gibbons & Korach, SIAM J. Comput. 1997, section 4.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Numbers
from spanproof.findings import Verdict
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.sessions.accesses import INITIAL, NO_EDGES, Accesses
from spanproof.topics.stores.sessions.budget import Purse
from spanproof.topics.stores.sessions.result import Shown, accuse, lacking

REPLAY: Final = "replay in the order of time"
SATURATION: Final = "saturation"
SEARCH: Final = "saturation and search"
CALL: Final = 2_000  # what a round costs beside its accesses, in steps
SPENT: Final = "the search ran out of steps; help: raise consistency --budget"


class Known(NamedTuple):
    """Edges that must be; for each access the last one of each column that comes before it, and the
    first that comes after it."""

    start: Int32
    to: Int32
    past: Int32
    future: Int32

    def also(self, pairs: Int32, size: int | None = None) -> tuple[Int32, Int32]:
        """The edges, or the first of them, with further ones."""
        return np.append(self.start[:size], pairs[:, 0]), np.append(self.to[:size], pairs[:, 1])


BLANK: Final = Known(NO_EDGES, NO_EDGES, NO_EDGES, NO_EDGES)


def sequential(a: Accesses, budget: Budget) -> Shown:
    """One order of everything, in which each session's stands."""
    return _Search(a, budget).judge()


def cache(a: Accesses, budget: Budget) -> Shown:
    """The same for each key alone: all keys at once, then each of those where that got stuck."""
    apart = a.by_key()
    whole = _Search(apart, budget)
    if whole.explains(BLANK):
        return Shown(Verdict.HOLDS, REPLAY, views=Keys(apart, [whole.order]))
    orders: list[Numbers] = [whole.order]
    algorithm, purse = SATURATION, Purse(budget)
    for key in _unexplained(apart, whole.order):
        begin, end = np.searchsorted(apart.key, [key, key + 1]).tolist()
        found = _Search(apart.part(begin, end), budget, purse).judge()
        if found.order is None:
            return found._replace(accused=apart.origin[found.accused + begin])
        orders.append(found.order + begin)
        algorithm = max(algorithm, found.algorithm)
    return Shown(Verdict.HOLDS, algorithm, views=Keys(apart, orders))


class _Search:
    """`order`: the last one that was written down."""

    def __init__(self, a: Accesses, budget: Budget, purse: Purse | None = None) -> None:
        self._a, self._budget, self._purse = a, budget, purse or Purse(budget)
        self._bulk = len(a)  # pairs to guess at once
        self._wrong = 0  # an access where a contradiction was seen
        self.order = NO_EDGES

    def judge(self) -> Shown:
        """Holds with an order, violated with what contradicts itself, unknown if spent."""
        if self.explains(BLANK):
            return Shown(Verdict.HOLDS, REPLAY, order=self.order)
        n_bytes = 8 * len(self._a) * self._a.columns
        if n_bytes > self._budget.bytes:
            return lacking(
                SATURATION,
                f"the search needs {n_bytes / 1e6:,.0f} MB; help: raise consistency --budget",
            )
        known = self._follow(NO_EDGES, NO_EDGES)
        if known is not None and self.explains(known):
            return Shown(Verdict.HOLDS, SATURATION, order=self.order)
        guesses: list[tuple[int, Int32]] = []
        algorithm = SATURATION
        while known is not None:
            if self._purse.empty:
                return lacking(algorithm, SPENT)
            algorithm = SEARCH
            known = self._guess(known, self._undecided(known), guesses)
            if known is not None and self.explains(known):
                return Shown(Verdict.HOLDS, SEARCH, order=self.order)
        if guesses:
            return lacking(algorithm, SPENT)
        return accuse(algorithm, self._a.near(self._wrong))

    def _guess(self, known: Known, pairs: Int32, guesses: list[tuple[int, Int32]]) -> Known | None:
        """What is known with as many of these pairs as go together, or with the first reversed.
        None: whatever is guessed, something contradicts it (or the budget is spent).

        `guesses`: pairs, and how many edges were known before each of them.
        """
        pairs = pairs[: self._bulk]
        while len(pairs):
            found = self._follow(*known.also(pairs))
            if found is not None:
                guesses.append((known.start.size, pairs))
                self._bulk = 4 * len(pairs)
                return found
            self._bulk = max(len(pairs) // 2, 1)
            if len(pairs) == 1:
                break
            pairs = pairs[: self._bulk]
        found = self._follow(*known.also(pairs[:, ::-1]))
        while found is None and guesses and not self._purse.empty:
            size, pairs = guesses.pop()  # the last pair of it was wrong, or one before
            if len(pairs) > 1:
                guesses.append((size, pairs[:-1]))
            pairs = np.concatenate([pairs[:-1], pairs[-1:, ::-1]])
            found = self._follow(*known.also(pairs, size))
        return found

    def _follow(self, start: Int32, to: Int32) -> Known | None:
        """Everything that follows from these edges; None if that is a contradiction."""
        from spanproof.kernels import causal_past, one_order

        a, groups = self._a, self._a.groups
        n, columns = len(a), a.columns
        past, future = np.empty((2, n * columns), np.int32)
        head, waits, order = np.empty((3, n), np.int32)
        more = np.empty((2, 2 * n + 16), np.int32)
        while True:
            self._purse.pay(2 * n + start.size + CALL)
            link = np.empty(2 * n + start.size, np.int32)
            placed = causal_past.topological(
                a.before, a.reads_from, start, to, head, link, waits, order
            )
            if placed < n:
                self._wrong = int(waits.argmax())
                return None
            found = one_order.saturate(
                order, a.source, a.key, a.column, columns, groups.key_first, groups.group_first,
                groups.column, groups.written, to, head, link, past, future, more[0], more[1],
            )  # fmt: skip
            if found < 0:
                self._wrong = -1 - found
                return None
            if found == 0 or self._purse.empty:
                return Known(start, to, past, future)
            start, to = np.append(start, more[0, :found]), np.append(to, more[1, :found])

    def explains(self, known: Known) -> bool:
        """Write an order down that contains all edges; does it explain each read?"""
        from spanproof.kernels import causal_past, one_order

        a = self._a
        n, keys = len(a), a.keys
        by_rank = np.argsort(self._time(known), kind="stable").astype(np.int32)
        rank = np.empty(n, np.int32)
        rank[by_rank] = np.arange(n, dtype=np.int32)
        head, waits, order = np.empty((3, n), np.int32)
        link = np.empty(2 * n + known.start.size, np.int32)
        placed = causal_past.topological(
            a.before, a.reads_from, known.start, known.to, head, link, waits, order
        )
        if placed < n:
            self.order = order[:placed]
            return False
        unread, blocked = np.empty((2, n + keys), np.int32)
        stuck = one_order.schedule(
            a.source, a.key, a.writes, rank, by_rank, known.to, head, link, waits,
            unread, np.empty(keys, np.int32), blocked, np.empty(n, np.int32), order,
        )  # fmt: skip
        self.order = order
        return stuck == 0

    def _time(self, known: Known) -> Int64:
        """When each access is likely to have been: by the clocks, or once more is known, by how
        many come before it and how many after."""
        a = self._a
        if known is BLANK:
            return a.invoke[a.row]
        n, columns = len(a), a.columns
        place = np.zeros(n + 1, np.int64)  # in its column, from 1
        by_column = np.argsort(a.column, kind="stable")
        first = np.searchsorted(a.column[by_column], np.arange(columns + 1))
        place[by_column] = np.arange(1, n + 1) - first[a.column[by_column]]
        past, future = known.past.reshape(n, columns), known.future.reshape(n, columns)
        after = np.where(future == n, np.diff(first) + 1, place[future])
        time: Int64 = place[past].sum(1) + after.sum(1)
        return time

    def _undecided(self, known: Known) -> Int32:
        """Neighbours among the writes of each key, in the last order, that nothing puts in it."""
        a, order = self._a, self.order
        writes = order[a.writes[order] > 0]
        writes = writes[np.argsort(a.key[writes], kind="stable")]
        one, other = writes[:-1], writes[1:]
        told = known.past[other * np.int64(a.columns) + a.column[one]] >= one
        free = (a.key[one] == a.key[other]) & ~told
        place = np.empty(len(a), np.int32)
        place[order] = np.arange(len(a))
        pairs = np.column_stack([one[free], other[free]])
        return pairs[np.argsort(place[pairs[:, 0]], kind="stable")]


def _unexplained(a: Accesses, order: Int32) -> list[int]:
    """Keys in which some read does not see the last write of this order, or is not in it."""
    absent = np.ones(len(a), bool)
    absent[order] = False
    order = order[np.argsort(a.key[order], kind="stable")]
    last = np.full(order.size, -1, np.int64)
    wrote = np.where(a.writes[order] > 0, np.arange(order.size), -1)
    np.maximum.accumulate(wrote[:-1], out=last[1:])
    write = order[np.maximum(last, 0)]
    seen = np.where((last >= 0) & (a.key[write] == a.key[order]), write, INITIAL)
    wrong = (a.source[order] >= INITIAL) & (a.source[order] != seen)
    found: list[int] = np.union1d(a.key[order[wrong]], a.key[absent]).tolist()
    return found


class Keys(Mapping[int, Int64]):
    """The order of each key, a row of the history's keys: the last of `orders` that has it."""

    def __init__(self, a: Accesses, orders: list[Numbers]) -> None:
        self._place: dict[int, tuple[Int64, int, int]] = {}
        for order in orders:
            by_key = order[np.argsort(a.key[order], kind="stable")]
            rows, key = a.row[by_key], a.key[by_key]
            first = np.flatnonzero(np.diff(key, prepend=-1))
            for x, (begin, end) in zip(
                key[first].tolist(), pairwise([*first.tolist(), rows.size]), strict=True
            ):
                self._place[x] = rows, begin, end

    def __iter__(self) -> Iterator[int]:
        return iter(self._place)

    def __len__(self) -> int:
        return len(self._place)

    def __getitem__(self, key: int) -> Int64:
        rows, begin, end = self._place[key]
        return rows[begin:end]
