"""Who asked for which lock, had it and gave it back: what judges of locks start from.

Decides what one hold is: from the outermost acquisition to the last release, interrupted by a
wait on a condition. Refuses to know what is wrong with it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.execution import Execution, Op
from spanproof.table import views

__all__ = ["Holdings", "Holds", "holdings_of", "holds_of"]


def _table(*ops: Op) -> Mask:
    """By an operation's number: is it one of these?"""
    found = np.zeros(256, np.bool_)
    found[list(ops)] = True
    return found


_SHARED: Final = _table(Op.ACQUIRE_SHARED, Op.RELEASE_SHARED, Op.REQUEST_SHARED)
_ON_CONDITION: Final = _table(Op.WAIT, Op.WAKE)
_BEGINS: Final = _table(Op.ACQUIRE, Op.ACQUIRE_SHARED, Op.REQUEST, Op.REQUEST_SHARED, Op.WAKE)
_ON_LOCKS: Final = _BEGINS | _SHARED | _table(Op.RELEASE, Op.WAIT)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Holds:
    """A row for each hold, in the order in which threads got the lock or gave up.

    thread, lock  int32  rows of the execution's names
    shared        bool   held to read
    asked         int32  event from which the thread waited; `acquired` where it did not
    acquired      int32  event; −1 for a request that was given up or is still open
    ended         int32  event that released it, or gave the request up; −1: neither yet

    `handed`, an entry a lock: another thread than its holder released it, as some use locks to
    give signals. Nobody is then known to owe its release.
    """

    thread: Int32
    lock: Int32
    shared: Mask
    asked: Int32
    acquired: Int32
    ended: Int32
    handed: Mask

    def __len__(self) -> int:
        return int(self.thread.size)


class Holdings(NamedTuple):
    """(Thread, lock, mode) as one number: `of_event`, −1 where an event is on no lock.

    `target` is each event's operand, of WAIT and WAKE the lock instead of the condition.
    """

    of_event: Int32
    target: Int32
    thread: Int32
    lock: Int32
    shared: Mask


def holdings_of(execution: Execution) -> Holdings:
    """Numbers in order of first use. O(events)."""
    op = execution.op
    at = np.flatnonzero(_ON_LOCKS[op])
    n_locks = max(len(execution.locks), 1)
    target = np.where(_ON_CONDITION[op], execution.lock, execution.object)
    key = (execution.thread[at].astype(np.int64) * n_locks + target[at]) * 2 + _SHARED[op[at]]
    coded = views.computed("dictionary_encode", views.column(key))
    of_event = np.full(op.size, -1, np.int32)
    of_event[at] = views.values(coded.indices)
    keys = views.values(coded.dictionary)
    return Holdings(
        of_event=of_event,
        target=target,
        thread=(keys // 2 // n_locks).astype(np.int32),
        lock=(keys // 2 % n_locks).astype(np.int32),
        shared=(keys % 2).astype(np.bool_),
    )


def holds_of(execution: Execution) -> Holds:
    """Every hold of an execution. O(events)."""
    from spanproof.kernels.lock_holds import pair_holds

    holdings = holdings_of(execution)
    n_locks = len(execution.locks)
    room = int(np.count_nonzero(_BEGINS[execution.op]))
    holds = np.empty(4 * room, np.int32)
    handed = np.zeros(n_locks, np.uint8)
    n = pair_holds(
        execution.op,
        execution.thread,
        holdings.of_event,
        np.where(holdings.shared, -1 - holdings.lock, holdings.lock),
        np.full(len(execution.threads), -1, np.int32),
        np.full(3 * holdings.lock.size, -1, np.int32),
        np.full(n_locks, -1, np.int32),
        handed,
        holds,
    )
    holding, asked, acquired, ended = (column[:n].copy() for column in holds.reshape(4, room))
    return Holds(
        thread=holdings.thread[holding],
        lock=holdings.lock[holding],
        shared=holdings.shared[holding],
        asked=asked,
        acquired=acquired,
        ended=ended,
        handed=handed.astype(np.bool_),
    )
