"""Which locations have no lock in common to all their accesses: the only ones worth a search.

A lock held at every access keeps them apart under every schedule; so what is left out here has
no race of any kind.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.execution import Execution
from spanproof.topics.threads.race.happens_before import Room


def unguarded(execution: Execution, where: Room) -> Int32:
    """For each location the access that left it without a lock, −1 where there is one.

    Only locations that several threads use, one of them writing. O(events · locks held, of which
    eight are looked at).
    """
    from spanproof.kernels.race_guards import DEPTH, guards

    n_threads, n_locations = len(execution.threads), len(execution.variables)
    bare = np.full(n_locations, -1, np.int32)
    guards(
        execution.thread,
        execution.op,
        execution.object,
        execution.lock,
        where.slot,
        np.empty(DEPTH * n_threads, np.int32),
        np.zeros(n_threads, np.int32),
        np.zeros(n_threads, np.int32),
        np.zeros(4 * n_locations, np.int32),
        np.empty(DEPTH * n_locations, np.int32),
        bare,
    )
    return bare


def share_a_lock(execution: Execution, event: Integers, earlier: Integers) -> Mask:
    """Whether a lock keeps the accesses of each pair apart, whatever others do without it.

    O(events + pairs), times the locks held at once, of which eight are looked at.
    """
    from spanproof.kernels.race_guards import DEPTH, guarded

    accesses, pairs = np.unique(np.stack([event, earlier], axis=1), return_inverse=True)
    number = np.full(len(execution), -1, np.int32)
    number[accesses] = np.arange(accesses.size)
    n_threads, common = len(execution.threads), np.zeros(event.size, np.uint8)
    guarded(
        execution.thread,
        execution.op,
        execution.object,
        execution.lock,
        number,
        pairs.reshape(-1).astype(np.int32),
        np.empty(DEPTH * n_threads, np.int32),
        np.zeros(n_threads, np.int32),
        np.zeros(n_threads, np.int32),
        np.full(DEPTH * accesses.size, -1, np.int32),
        common,
    )
    return common.astype(np.bool_)
