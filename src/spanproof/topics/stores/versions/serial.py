"""An order of transactions that explains every answer: what "holds" rests on.

Decides whether the dependencies give one, and replays it. Refuses to say that there is none: a
cycle says that.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.history import Access, Outcome
from spanproof.topics.stores.versions.dependencies import Dependencies
from spanproof.topics.stores.versions.observed import Versions


class Explained(NamedTuple):
    """`order`: transactions as they commit. `seen`: how many of them had committed when each took
    its snapshot; None: all before it."""

    order: Int64
    seen: Int64 | None = None


def by_dependencies(dependencies: Dependencies, kinds: int) -> Explained | None:
    """Transactions so that every edge goes forward; None if there is a cycle. O(edges)."""
    found = dependencies.walk(dependencies.edges(kinds), snapshots=False).order()
    if found is None:
        return None
    return Explained(_counted(dependencies.versions, found).astype(np.int64))


def serial(dependencies: Dependencies, kinds: int) -> Explained | None:
    """The same, and the answers are those of running one after the other."""
    found = by_dependencies(dependencies, kinds)
    if found is None:
        return None
    events = np.repeat(2 * found.order, 2).astype(np.int32)
    events[1::2] += 1
    return found if replayed(dependencies.versions, events) < 0 else None


def replayed(versions: Versions, events: Int32) -> int:
    """−1, or the operation that these events do not explain. O(operations + elements).

    Of histories that are not exact, only whether writers of a key overlap.
    """
    from spanproof.kernels.versions_replay import replay

    h, keys = versions.history, versions.keys
    writes = np.bincount(h.key[(h.f == Access.WRITE) | (h.f == Access.APPEND)], minlength=keys)
    room = np.cumsum([0, *writes.tolist()], dtype=np.int32)
    lists = h.lists if versions.total else np.zeros(0, np.int64)
    outcome = h.outcome if versions.exact else np.full_like(h.outcome, Outcome.FAIL)
    told = (h.first, outcome, h.f, h.key, h.value, h.initial, lists, h.items, room)
    length, own = np.zeros((2, keys), np.int32)
    scratch = (np.empty(room[-1], np.int32), length, own, np.empty(h.f.size, np.int32))
    return replay(events, *told, *scratch)


def _counted(versions: Versions, order: Int32) -> Int32:
    order = order[order < versions.counted.size]
    return order[versions.counted[order] != 0]
