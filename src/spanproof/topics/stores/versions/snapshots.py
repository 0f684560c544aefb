"""Begins and commits that explain every answer: what "holds" rests on for snapshot isolation.

Decides how appends that nobody read may stand: no two of their transactions may overlap, and the
dependencies do not tell which was first. The order found first tells it for all of them at once;
where that fails, a search tries both ways of a pair. Refuses to know how sessions and time count.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import inf
from time import thread_time

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.guards.budget import check_deadline
from spanproof.history import Access
from spanproof.topics.stores.decision import Budget
from spanproof.topics.stores.versions.dependencies import RT, Dependencies
from spanproof.topics.stores.versions.observed import Versions
from spanproof.topics.stores.versions.serial import Explained, replayed


def by_snapshots(
    dependencies: Dependencies, kinds: int, budget: Budget
) -> Explained | list[Dependencies] | None:
    """Begins and commits that explain all answers; or why there are none; or None: nobody knows.

    Where every way that unread appends can stand ends in a cycle, those are returned, as
    dependencies that have one. O(edges) if the order found first tells how they stand, else as
    often as pairs of them have to be tried; None if that takes more than the budget.
    """
    versions = dependencies.versions
    dependencies = dependencies.given([*dependencies.decided, *_read_before(versions)])
    if versions.history.begin.size and not kinds & RT:  # mostly it is what happened
        events, write = _guessed(dependencies, kinds | RT)
        if events is not None and write < 0:
            return _explained(versions, events)
    events, write = _guessed(dependencies, kinds)
    if events is None:
        return [dependencies] if versions.total else None
    if write < 0 or not versions.total:
        return _explained(versions, events) if write < 0 else None
    return _try_both_ways([*_either_way(dependencies, events, write)], versions, kinds, budget)


def _try_both_ways(
    waiting: list[Dependencies], versions: Versions, kinds: int, budget: Budget
) -> Explained | list[Dependencies] | None:
    """As `by_snapshots`, from the cases that wait to be tried."""
    late = thread_time() + (budget.seconds or inf)
    rounds = budget.steps // (10 * versions.owner.size + versions.history.items.size + 1)
    closed: list[Dependencies] = []
    while waiting and rounds and thread_time() < late:
        check_deadline()
        rounds -= 1
        case = waiting.pop()
        events, write = _attempt(case, kinds)
        if events is None:
            closed.append(case)
        elif write < 0:
            return _explained(versions, events)
        else:
            waiting += _either_way(case, events, write)
    return None if waiting else closed


def _guessed(dependencies: Dependencies, kinds: int) -> tuple[Int32 | None, int]:
    """An attempt; if it fails, others with all unread appends as they stood in it, or by row."""
    events, write = _attempt(dependencies, kinds)
    if events is None or write < 0 or not dependencies.versions.total:
        return events, write
    versions = dependencies.versions
    for place in (_places(versions, events)[1::2], np.arange(versions.counted.size)):
        pairs = _in_order(versions, place)
        again, still = _attempt(dependencies.given([*dependencies.decided, *pairs]), kinds)
        if again is not None and still < 0:
            return again, still
    return events, write


def _attempt(dependencies: Dependencies, kinds: int) -> tuple[Int32 | None, int]:
    """Begins and commits in order, None if there is a cycle; the write that they do not explain."""
    walk = dependencies.walk(dependencies.edges(kinds), snapshots=True)
    found, counted = walk.order(), dependencies.versions.counted
    if found is None:
        return None, -1
    found = found[found < 2 * counted.size]
    events = found[counted[found >> 1] != 0]
    return events, replayed(dependencies.versions, events)


def _either_way(case: Dependencies, events: Int32, write: int) -> Iterator[Dependencies]:
    """This write after, and before, the last one that another transaction committed meanwhile."""
    versions = case.versions
    place = _places(versions, events)
    mine = place[2 * versions.owner[write] + 1]
    others = _writes(versions, int(versions.history.key[write]))
    commit = place[2 * versions.owner[others] + 1]
    other = int(others[np.argmax(np.where(commit < mine, commit, -1))])
    yield case.given([*case.decided, (write, other)])
    yield case.given([*case.decided, (other, write)])


def _read_before(versions: Versions) -> list[tuple[int, int]]:
    """Of appends that came after the same version, one by a transaction that had read it, and
    each of the others: no snapshot has them the other way round."""
    if not versions.total:
        return []
    writes = np.flatnonzero(versions.parent >= 0)
    writes = writes[np.argsort(versions.parent[writes], kind="stable")]
    parent, size = versions.parent[writes], versions.counted.size
    alone = np.ones(writes.size + 1, np.bool_)
    alone[1:-1] = parent[1:] != parent[:-1]
    shared = ~(alone[1:] & alone[:-1])
    writes, parent = writes[shared], parent[shared].astype(np.int64)
    reads = np.flatnonzero(versions.seen >= 0)
    known = versions.seen[reads].astype(np.int64) * size + versions.owner[reads]
    had_read = np.isin(parent * size + versions.owner[writes], known)
    first = dict(zip(parent[had_read][::-1].tolist(), writes[had_read][::-1].tolist(), strict=True))
    pairs = zip(parent.tolist(), writes.tolist(), strict=True)
    return [(first[p], w) for p, w in pairs if p in first and first[p] != w]


def _in_order(versions: Versions, place: Int64) -> list[tuple[int, int]]:
    """Writes that came after the same version, by the place of their transactions."""
    writes = np.flatnonzero(versions.parent >= 0)
    parent = versions.parent[writes]
    rows = np.lexsort((place[versions.owner[writes]], parent))
    writes, parent = writes[rows], parent[rows]
    together = parent[1:] == parent[:-1]
    return list(zip(writes[:-1][together].tolist(), writes[1:][together].tolist(), strict=True))


def _places(versions: Versions, events: Int32) -> Int64:
    """int64[2t]: where each begin and commit stands; −1 where it does not."""
    place = np.full(2 * versions.counted.size, -1, np.int64)
    place[events] = np.arange(events.size)
    return place


def _writes(versions: Versions, key: int) -> Int64:
    h = versions.history
    return np.flatnonzero((h.key == key) & ((h.f == Access.WRITE) | (h.f == Access.APPEND)))


def _explained(versions: Versions, events: Int32) -> Explained | None:
    if not versions.exact:
        return None
    commits = (events & 1) == 1
    before = np.cumsum(commits)
    order = (events[commits] >> 1).astype(np.int64)
    seen = np.zeros(int(events.max(initial=0)) // 2 + 1, np.int64)
    seen[events[~commits] >> 1] = before[~commits]
    return Explained(order, seen[order])
