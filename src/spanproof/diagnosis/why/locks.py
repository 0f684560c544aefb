"""Statements that wait for a lock in the database, and the request or task that holds it.

Slow statements on one table waited for a lock if they end together although they began apart, or
end when a writer of that table commits, while other statements go on. A writer holds its locks
until its next COMMIT or ROLLBACK, or else until its request ends.

This compares the timestamps of several processes. If their clocks differ by more than a small part
of a wait, the holder is not found.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.diagnosis.why.changes import DURING, MOST, Change, Split
from spanproof.diagnosis.why.holders import Holds, Resource, find_holder, list_stretches
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.overlaps import Stretches, Waits
from spanproof.diagnosis.why.statistics import find_quantiles
from spanproof.findings.durations import roughly
from spanproof.table.grouping import rows_where

_WAITS_MIN: Final = 4
_FACTOR_MIN: Final = 5  # times a statement's usual time
_WAIT_MIN_NS: Final = 50_000_000
_LAG_SHARE: Final = 0.1  # of a wait, between the holder's end and its own
_FOLLOWERS_MIN: Final = 0.25  # of a statement's slow runs, which began while another was slow
_ENDS: Final = ("COMMIT", "ROLLBACK")
_UNSEEN_ADVICE: Final = (
    "ask the database which session blocks these statements, as with pg_blocking_pids or "
    "sys.innodb_lock_waits; look for a migration, a job or an open transaction"
)


def find_locks(split: Split, changes: list[Change]) -> Iterator[Change]:
    """The changes, with the holder of each lock, or else with the lock in their text."""
    by_table: dict[str, list[Change]] = defaultdict(list)
    for change in changes:
        query = None
        if change.kind is Kind.OWN_TIME:
            added = np.bincount(split.scene.operation[change.rows], change.excess_ns)
            query = split.scene.operations.read_query(int(added.argmax()))
        by_table[query.tables[0] if query and query.tables else ""].append(change)
    yield from by_table.pop("", ())
    for table, slow in by_table.items():
        yield from _find_lock(split, table, slow)


def _find_lock(split: Split, table: str, changes: list[Change]) -> Iterator[Change]:
    """Yield the changes of one table, with a lock's holder or text if they waited for one."""
    scene = split.scene
    rows, n = _list_waits(split, table), len(scene.operations)
    # A statement that waits begins while another is slow; the one that blocks them begins first.
    # `follows` is aligned with `rows`, and the counts and `waiting` are by operation.
    follows = _find_followers(list_stretches(split, rows).pool())
    n_slow, n_following = (np.bincount(scene.operation[rows], each, n) for each in (None, follows))
    waiting = (n_following > 0) & (n_following >= _FOLLOWERS_MIN * n_slow)
    rows = rows[waiting[scene.operation[rows]]]
    victims = [
        change
        for change in changes
        if change.excess_ns[np.isin(change.rows, rows)].sum() > MOST * change.excess_ns.sum()
    ]
    if (
        not victims
        or rows.size < _WAITS_MIN
        or not _others_go_on(split, waits := Waits(list_stretches(split, rows).pool()))
    ):
        yield from changes
        return
    holds = _list_holds(split, table, waiting, rows)
    resource = Resource(
        f"holds a lock on {table}",
        "run it less often or in smaller transactions, and give the others a lock timeout",
        "commit before the slow step, so that the lock is not held during it",
    )
    holder, released = find_holder(split, waits, holds, resource), waits.find_released()
    # Overlapping the waits is no proof of a lock. They must end together, or with the holder.
    is_convoy = released.mean() > MOST
    if holder and (is_convoy or _end_with(waits, holds, holder)):
        yield from (*changes, replace(holder, explains=tuple(victims)))
        return
    if not is_convoy:
        yield from changes
        return
    evidence = (
        f"{released.sum():,} of {rows.size:,} slow statements on {table} end together, "
        f"after {roughly(int(np.median(scene.duration[rows])))} in the median"
    )
    unseen = "has no span" if split.share == 1 else "was not found in the sample"
    for change in changes:
        name = scene.operations.name(change.operation) if change.operation >= 0 else "it"
        text = f"{name} waits for a lock whose holder {unseen}: {evidence}"
        yield replace(change, text=text, advice=_UNSEEN_ADVICE) if change in victims else change


def _list_waits(split: Split, table: str) -> Int32:
    """The statements on the table that take far longer than they did."""
    scene, rows = split.scene, rows_where(split.scene.attributes.is_database & split.is_compared)
    uses = np.zeros(len(scene.operations), np.bool_)
    for operation in np.unique(scene.operation[rows]).tolist():
        if query := scene.operations.read_query(operation):
            uses[operation] = table in query.tables
    before, during = split.divide(rows[uses[scene.operation[rows]]])
    _sizes, (usual,) = find_quantiles(
        scene.operation[before], scene.duration[before], uses.size, (0.5,)
    )
    least = np.maximum(_FACTOR_MIN * usual, _WAIT_MIN_NS)
    return during[scene.duration[during] >= least[scene.operation[during]]]


def _find_followers(stretches: Stretches) -> Mask:
    """Return which stretches begin while an earlier one is open."""
    order = np.argsort(stretches.start, kind="stable")
    follows = np.zeros(order.size, np.bool_)
    follows[order[1:]] = (
        stretches.start[order[1:]] < np.maximum.accumulate(stretches.end[order])[:-1]
    )
    return follows


def _others_go_on(split: Split, waits: Waits) -> bool:
    """If no statement ends during the waits, the database or the link to it stands still."""
    scene = split.scene
    rows = rows_where(scene.attributes.is_database & scene.is_timed & (split.side == DURING))
    resource, _start, end = list_stretches(split, rows).pool()
    return bool((waits.count_within(resource, end, 2 * _LAG_SHARE) > 0).mean() > MOST)


def _list_holds(split: Split, table: str, is_victim: Mask, waits: Int32) -> Holds:
    """Return the time for which each transaction that writes to the table holds its lock.

    A statement holds nothing while it waits itself. So the hold begins only at its end if it is one
    of the rows `waits`, or if `is_victim`, which is by operation, marks it.
    """
    scene = split.scene
    rows = rows_where(scene.attributes.is_database & scene.is_timed & (split.side >= 0))
    writes, ends = np.zeros((2, len(scene.operations)), np.bool_)
    for operation in np.unique(scene.operation[rows]).tolist():
        if query := scene.operations.read_query(operation):
            is_write = query.verb != "SELECT" or " FOR " in scene.operations[operation].upper()
            writes[operation] = is_write and table in query.tables
            ends[operation] = query.verb in _ENDS
    commits, rows = rows[ends[scene.operation[rows]]], rows[writes[scene.operation[rows]]]
    resource, start, end = list_stretches(split, rows).pool()
    start = np.where(is_victim[scene.operation[rows]] | np.isin(rows, waits), end, start)
    release = np.maximum(_find_releases(split, rows, commits), end)
    # Of several writes in one transaction, the first takes the lock.
    order = np.lexsort((start, release, scene.entry[rows]))
    owner = scene.entry[rows[order]]
    is_first = np.append(True, (np.diff(owner) != 0) | (np.diff(release[order]) != 0))[: order.size]
    return Holds(owner[is_first], Stretches(resource, start, release).take(order[is_first]))


def _find_releases(split: Split, writes: Int32, commits: Int32) -> Int64:
    """Return, for each write, the end of its request's next commit, or else of that request."""
    scene, rows = split.scene, np.append(writes, commits)
    order = np.lexsort((scene.recorded_start[rows], scene.entry[rows]))
    # In this order, a running minimum from the back finds the position of the next commit.
    is_commit = order >= writes.size
    at = np.where(is_commit, np.arange(order.size), order.size)
    next_commit = np.append(rows[order], -1)[np.minimum.accumulate(at[::-1])[::-1]]
    write_positions = np.argsort(order)[: writes.size]
    commit, entry = next_commit[write_positions], scene.entry[writes]
    last = np.where((commit >= 0) & (scene.entry[commit] == entry), commit, entry)
    return np.asarray(scene.recorded_start[last] + scene.duration[last])


def _end_with(waits: Waits, holds: Holds, holder: Change) -> bool:
    """Whether most waits end just when one of the holder's transactions does."""
    releases = np.sort(holds.stretches.end[np.isin(holds.owner, holder.rows)])
    _resource, start, end = waits.stretches
    lag = _LAG_SHARE * (end - start)
    first, last = np.searchsorted(
        releases, [end - lag.astype(np.int64), end + lag.astype(np.int64)]
    )
    return bool((last > first).mean() > MOST)
