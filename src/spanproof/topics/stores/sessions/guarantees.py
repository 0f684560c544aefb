"""Several session guarantees at once: one view for each session that keeps all of them.

Sound and complete as `views` is, which does the work. That a write comes before the session's later
reads is said in its terms: a mark is written after it, to a key of its own, and read at once.
Terry et al., PDIS 1994, section 3.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.findings import Verdict
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.sessions.accesses import INITIAL, NO_READ, Accesses
from spanproof.topics.stores.sessions.latest_write import latest_write
from spanproof.topics.stores.sessions.result import Shown
from spanproof.topics.stores.sessions.views import Kept, judged

_OWN_WRITES: Final = frozenset({"read-your-writes", "weak-read-your-writes"})


def guaranteed(parts: frozenset[str]) -> Callable[[Accesses, Budget], Shown]:
    """The judge of these guarantees together, one of which keeps a session's reads in order."""

    def judge(a: Accesses, budget: Budget) -> Shown:
        if "read-your-writes" in parts:  # it asks more of each read than the marks do
            alone = latest_write(a, budget)
            if alone.verdict is Verdict.VIOLATED:
                return alone
        marked = (a.writes > 0) & ~a.open & bool(parts & _OWN_WRITES)
        more, of, nth = _with_marks(a, marked)
        shown = judged(more, _kept(more, parts, nth), budget)
        return shown._replace(accused=of[shown.accused], views=_Unmarked(shown.views))

    return judge


def _with_marks(a: Accesses, marked: Mask) -> tuple[Accesses, Int64, Int64]:
    """(the accesses, the one that each stands for, 0 for itself or 1 its mark or 2 that read)."""
    n = np.where(marked, 3, 1)
    place = np.cumsum(n) - n
    of = np.repeat(np.arange(len(a)), n)
    at = np.arange(of.size)
    nth = at - place[of]
    source = np.where(a.source >= 0, place[np.maximum(a.source, 0)], a.source)[of]
    more = Accesses(
        a.row[of],
        a.thread[of],
        a.session[of],
        np.where(nth == 0, a.key[of], a.keys + of).astype(np.int32),
        np.choose(nth, [source, np.full(of.size, NO_READ), at - 1]).astype(np.int32),
        np.where(nth == 0, a.writes[of], nth == 1).astype(np.uint8),
        a.open[of],
        a.invoke,
    )
    return more, of, nth


def _kept(a: Accesses, parts: frozenset[str], nth: Int64) -> Kept:
    """A mark follows its write; the others what each guarantee alone has them follow."""
    own, none = nth == 0, np.full(len(a), -1, np.int32)
    writes, reads = own & (a.writes > 0), own & (a.source >= INITIAL)
    first: Int32 = none.copy()
    second: Int32 = none
    if "writes-follow-reads" in parts:
        first = np.where(own, a.last(reads), none)
        second = np.where(own, a.reads_from, none)
    if "monotonic-writes" in parts:
        second = np.where(writes, a.last(writes & ~a.open), second)
    first[nth == 1] = np.flatnonzero(nth == 1) - 1
    return Kept(first, second, strict=False)


class _Unmarked(Mapping[int, Int64]):
    """Views without the marks: each has the row of its write, and stands after it."""

    def __init__(self, views: Mapping[int, Int64]) -> None:
        self._views = views

    def __iter__(self) -> Iterator[int]:
        return iter(self._views)

    def __len__(self) -> int:
        return len(self._views)

    def __getitem__(self, session: int) -> Int64:
        rows = self._views[session]
        return rows[np.sort(np.unique(rows, return_index=True)[1])]
