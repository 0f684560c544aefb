"""Critical sections of an execution: from each outermost acquisition to its release.

Decides what the rules of locks and threads are, which every recording of a real run keeps.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.execution.events import Execution, Op


class Sections(NamedTuple):
    """`ends`: for each event that is an outermost acquisition the row of its release, the number
    of events if none came; −1 for all others. `wrong`: the first event against the rules, −1
    for none; `rule`: which (kernels/sections.py); `ends` is then undefined from there."""

    ends: Int32
    wrong: int
    rule: int


def matched(execution: Execution) -> Sections:
    """O(events); with read-write locks a sort of their events."""
    from spanproof.kernels import sections as k

    op, object_, thread = execution.op, execution.object, execution.thread
    n_threads, n_locks = len(execution.threads), len(execution.locks)
    pair, n_pairs = np.empty(0, np.int32), 0
    shared = (op == Op.ACQUIRE_SHARED) | (op == Op.RELEASE_SHARED)
    if shared.any():
        waits = (op == Op.WAIT) | (op == Op.WAKE)
        locking = np.isin(op, (Op.ACQUIRE, Op.RELEASE, Op.ACQUIRE_SHARED, Op.RELEASE_SHARED))
        locking |= waits
        lock = np.where(waits, execution.lock, object_)[locking].astype(np.int64)
        keys, numbers = np.unique(lock * n_threads + thread[locking], return_inverse=True)
        pair, n_pairs = np.full(op.size, -1, np.int32), keys.size
        pair[locking] = numbers
    ends, why = np.empty(op.size, np.int32), np.zeros(1, np.int64)
    wrong = k.sections(
        thread,
        op,
        object_,
        execution.lock,
        pair,
        np.zeros(4 * n_locks, np.int32),
        np.zeros(2 * n_pairs, np.int32),
        np.zeros(3 * n_threads, np.int32),
        ends,
        why,
    )
    return Sections(ends, wrong, int(why[0]))
