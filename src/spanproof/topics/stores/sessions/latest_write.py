"""Read your writes, as users mean it: a session reads its own latest write, or somebody else's.

A read of a key that its session has written may see the last of these writes, a write of another
session, or an earlier write of its own that was never answered and so may have come late. It may
not see the initial value, an own write that the session has overwritten, or one that it has not yet
asked for. Each read can be judged alone, so this is sound and complete without a search, also where
values repeat. O(n·log n). It implies the weak form (own_writes.py), whose views may turn a
session's writes around.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.findings import Verdict
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.sessions.accesses import INITIAL, Accesses
from spanproof.topics.stores.sessions.own_writes import OwnViews
from spanproof.topics.stores.sessions.result import Shown, accuse

LATEST: Final = "each read and its session's last write"


def latest_write(a: Accesses, _budget: Budget) -> Shown:
    """RYW."""
    reads = np.flatnonzero(a.source >= INITIAL)
    missed = reads[~may_see(a, reads, a.source[reads])]
    if not missed.size:
        return Shown(Verdict.HOLDS, LATEST, views=_ViewsInOrder(a))
    read = int(missed[0])
    witness = (int(a.source[read]), int(_find_latest(a)[read]), read)
    return accuse(LATEST, [access for access in witness if access >= 0])


def may_see(a: Accesses, read: Integers, source: Integers) -> Mask:
    """Whether each of these reads may have seen that write, or INITIAL."""
    latest, write = _find_latest(a)[read], np.maximum(source, 0)
    is_foreign = a.thread[write] != a.thread[read]
    may_be_late = a.open[write] & (write < read)
    return np.where(source == INITIAL, latest < 0, (write == latest) | is_foreign | may_be_late)


def _find_latest(a: Accesses) -> Int32:
    """For each access, its session's last answered write of its key before it; −1 for none."""
    apart = a.by_key()
    last = apart.last((apart.writes > 0) & ~apart.open)
    found = np.empty(len(a), np.int32)
    found[apart.origin] = np.where(last >= 0, apart.origin[last], -1)
    return found


class _ViewsInOrder(OwnViews):
    """Views in which a session's writes of each key keep their order."""

    def _by_key(self, _reads: Int64, mine: Int64) -> Int64:
        """All writes by key: the session's answered ones, and then the others."""
        a = self._a
        writes = np.flatnonzero(a.writes)
        is_other = ~np.isin(writes, mine) | a.open[writes]
        return writes[np.lexsort((is_other, a.key[writes]))]
