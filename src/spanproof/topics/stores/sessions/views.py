"""A view for each session: all writes and its own reads, in an order that explains the reads.

Decides causal memory (CM), PRAM, monotonic reads, monotonic writes and writes-follow-reads, which
differ only in what a view must keep in order. Sound and complete where each read is known to have
seen one write, since a view's reads are in order: what one of them must have seen is then a set
that only grows, and a fixpoint finds the least. A round takes as long as that set is large, once a
session; few rounds in practice, and no clocks.
After the relation hb of Bouajjani, Enea, Guerraoui & Hamza, POPL 2017, section 5.3.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.findings import Verdict
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.sessions.accesses import INITIAL, Accesses
from spanproof.topics.stores.sessions.budget import Purse
from spanproof.topics.stores.sessions.causal import CIRCLE, ordered
from spanproof.topics.stores.sessions.result import Shown, accuse, lacking

SETS: Final = "what each read must have seen"
NEVER: Final = 2**31 - 1  # as the kernels have it
CALL: Final = 100  # what a session costs beside its accesses, in steps


class Kept(NamedTuple):
    """What each access must follow in every view, at most two others; −1: nothing.

    `strict`: reads of the session are among what others follow.
    """

    first: Int32
    second: Int32
    strict: bool


def _nothing(a: Accesses) -> Int32:
    return np.full(len(a), -1, np.int32)


def _writes(a: Accesses) -> Int32:
    """The write before each write of the session."""
    return np.where(a.writes > 0, a.last((a.writes > 0) & ~a.open), -1).astype(np.int32)


KEPT: Final[dict[str, Callable[[Accesses], Kept]]] = {
    "cm": lambda a: Kept(a.before, a.reads_from, strict=True),
    "pram": lambda a: Kept(a.before, _nothing(a), strict=True),
    "monotonic-reads": lambda a: Kept(_nothing(a), _nothing(a), strict=False),
    "monotonic-writes": lambda a: Kept(_writes(a), _nothing(a), strict=False),
    # A write follows what its session has read; reads only pass that on.
    "writes-follow-reads": lambda a: Kept(a.last(a.source >= INITIAL), a.reads_from, strict=False),
}


def viewed(level: str) -> Callable[[Accesses, Budget], Shown]:
    """The judge of one of KEPT."""

    return lambda a, budget: judged(a, KEPT[level](a), budget)


def judged(a: Accesses, kept: Kept, budget: Budget) -> Shown:
    """Whether each session has a view that keeps this in order."""
    order, waits = ordered(kept.first, kept.second)
    if order.size < len(a):
        return accuse(CIRCLE, a.near(int(waits.argmax())))
    views, purse = Views(a, kept, order), Purse(budget)
    for number in range(len(views)):
        found = views.seen(number, purse)
        if isinstance(found, Shown):
            return found
    return Shown(Verdict.HOLDS, SETS, views=views)


class Views(Mapping[int, Int64]):
    """One view a session (a row of the history's processes), worked out when it is asked for:
    together they are as long as all writes times all sessions.

    `order`: all accesses, as `kept` wants them.
    """

    def __init__(self, a: Accesses, kept: Kept, order: Int32) -> None:
        self._a, self._kept, self._order = a, kept, order
        self._reads = np.flatnonzero(a.source >= INITIAL).astype(np.int32)
        thread = a.thread[self._reads]
        begins = np.flatnonzero(np.diff(thread, prepend=-1))
        self._bounds = np.append(begins, thread.size)
        by_key = np.lexsort((a.key[self._reads], thread))
        self._by_key = (by_key - np.repeat(begins, np.diff(self._bounds))).astype(np.int32)
        self._number = {s: i for i, s in enumerate(a.session[self._reads[begins]].tolist())}
        n = len(a)
        self._level = np.full(n, NEVER, np.int32)
        self._run = np.full(2 * a.keys, -1, np.int32)
        self._seen, self._next, self._sibling, self._cursor, self._placed = np.empty(
            (5, n), np.int32
        )
        self._chief, self._member = np.empty((2, a.keys), np.int32)
        self._stack = np.empty(n + 2, np.int32)

    def __iter__(self) -> Iterator[int]:
        return iter(self._number)

    def __len__(self) -> int:
        return len(self._number)

    def __getitem__(self, session: int) -> Int64:
        """What the session must have seen, then all other writes."""
        seen = self.seen(self._number[session], Purse(Budget(steps=NEVER)))
        assert not isinstance(seen, Shown), "judged before"
        a, order = self._a, self._order
        others = a.writes > 0
        others[seen] = False
        return a.row[np.concatenate([seen, order[others[order]]])]

    def seen(self, number: int, purse: Purse) -> Int32 | Shown:
        """What the n-th session must have seen, and its reads; or why there is no such order."""
        from spanproof.kernels import session_views

        a, (first, second, strict) = self._a, self._kept
        part = slice(self._bounds[number], self._bounds[number + 1])
        mine, by_key = self._reads[part], self._by_key[part]
        scratch, count = np.empty((2, mine.size), np.int32), np.zeros(1, np.int64)
        sunk = session_views.levels(
            first, second, a.source, a.key, strict, a.writes, mine, by_key, purse.steps,
            self._level, self._run, scratch[0], self._stack, self._seen, count,
        )  # fmt: skip
        seen = self._seen[: count[0]]
        placed = sunk
        if sunk >= 0:
            purse.pay(sunk + CALL)
            placed = session_views.view(
                first, second, a.source, a.key, strict, a.writes, mine, self._level, seen,
                scratch[1], self._next, self._chief, self._member, self._sibling, self._cursor,
                self._stack, self._placed,
            )  # fmt: skip
        self._level[seen] = NEVER
        if placed < -1 - mine.size or purse.empty:
            return lacking(SETS, "the search ran out of steps; help: raise consistency --budget")
        if placed < 0:
            return accuse(SETS, a.near(int(mine[-1 - placed])))
        return self._placed[:placed].copy()
