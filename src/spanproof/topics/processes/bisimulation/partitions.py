"""The coarsest strong or branching bisimulation of a system, by partition refinement.

Rounds of signatures (Blom & Orzan 2003) are fastest on nearly every system, but quadratic on deep
systems and on states with very many transitions. They therefore get a budget of O(n + m) work, for
n states and m transitions. If it runs out, the partition is finished by splitting: two searches run
in lockstep and split off the lighter half of a block, in O(m log m) expected time in total.
Signatures are compared in full, never by hash alone.
"""

from __future__ import annotations

from itertools import count
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.kernels import bisim_signatures, bisim_splitters
from spanproof.kernels.bisim_signatures import WORK
from spanproof.topics.processes.bisimulation.history import History
from spanproof.topics.processes.bisimulation.rows import packed
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.columns import Lts

# Work is counted in transitions visited.
_PASSES: Final = 48  # over the system, that rounds may make: about the price of the splits
_ROUND: Final = 2000  # the calls of one round
_ROUNDS_MIN: Final = 200  # so that small systems get formulas of the least depth
_PAUSE: Final = 1 << 20  # between two looks at the bounds
_WHAT: Final = "refining the partition"


def refined(lts: Lts, bounds: Bounds, *, branching: bool, apart: Mask | None = None) -> History:
    """The coarsest bisimulation that does not mix the states `apart` with the others.

    With `branching`, τ must lead to lower numbers. Raises BoundError.
    """
    history = History(*(np.zeros(lts.n_states, np.int32) for _ in History._fields))
    if apart is not None:
        history.block[apart != apart[0]] = 1
    silent = 0 if branching else -1
    if not _by_rounds(lts, silent, history, bounds):
        _by_splits(lts, silent, history, bounds)
    return history


def _power_of_two(at_least: int) -> int:
    return 1 << (at_least - 1).bit_length()


def _by_rounds(lts: Lts, silent: int, history: History, bounds: Bounds) -> bool:
    """Refine in place. False if the budget ran out before the partition was stable."""
    n, whole = lts.n_states, lts.n_states + lts.n_transitions
    if whole > _PAUSE:
        bounds.check(_WHAT, n, 20 * whole + 60 * n)
    block, parent, born = history
    size, group = np.zeros(n + 1, np.int32), np.full(n, -1, np.int32)
    size[1] = np.count_nonzero(block)
    size[0] = n - size[1]
    scratch, starts = np.empty(n + 1, np.int32), np.zeros(n + 1, np.int64)
    degree = int((lts.offsets[1:] - lts.offsets[:-1]).max())
    held, pool = np.zeros(_power_of_two(4 * degree + 1024), np.int64), np.empty(whole, np.int64)
    counters = np.array([0, _PASSES * whole + _ROUNDS_MIN * _ROUND], np.int64)
    n_blocks = np.array([2 if size[1] else 1], np.int64)
    graph, states = (lts.offsets, lts.label, lts.target, silent), np.arange(n, dtype=np.int32)
    for time in count(1):
        table = np.full(_power_of_two(2 * len(states)), -1, np.int64)
        room = held, table, pool, starts, counters
        if (n_groups := bisim_signatures.sign(*graph, block, states, group, *room)) < 0:
            return False
        before, groups = n_blocks[0], np.zeros((2, n_groups), np.int32)
        n_moved = bisim_signatures.split(
            states, group, groups[0], groups[1], scratch, block, size, parent, n_blocks
        )
        born[before : n_blocks[0]] = time
        if n_moved == 0 or n_blocks[0] == n:
            break
        if whole < _ROUND or 4 * n_moved > n - n_blocks[0]:  # nearly all would be disturbed
            dirty = size.take(block) > 1
        else:
            back, dirty = lts.transposed, np.zeros(n, np.bool_)
            turned = back.offsets, back.label, back.target, silent
            counters[WORK] -= bisim_signatures.disturb(
                *turned, block, size, states[:n_moved], dirty, scratch
            )
        states = dirty.nonzero()[0].astype(np.int32)
        counters[WORK] -= _ROUND + n // 32
        if whole > _PAUSE:
            bounds.check(_WHAT, int(n_blocks[0]))
    return True


def _by_splits(lts: Lts, silent: int, history: History, bounds: Bounds) -> None:
    """Refine in place until the partition is stable. Each split takes one unit of time."""
    block, parent, born = history
    lts = lts.where((np.bincount(block) > 1)[block][lts.source])  # the others cannot split
    n, m = lts.n_states, lts.n_transitions
    bounds.check(_WHAT, n, 100 * m + 60 * n)
    start, end = block[lts.source], block[lts.target]
    slice_of = _pairs(_pairs(start, end), lts.label)
    inert = (lts.label == silent) & (start == end)
    n_inert = np.bincount(lts.source[inert], minlength=n).astype(np.int32)
    sizes = 2 * m + 1, 2 * m, 2 * n, m + bisim_splitters.STABLE + n
    rings = [np.arange(2 * size, dtype=np.int32) >> 1 for size in sizes]
    bisim_splitters.arrange(lts.source, slice_of, block, n_inert, *rings)
    arriving = np.argsort(lts.target, kind="stable").astype(np.int32)
    arrays = (
        *(lts.offsets, lts.source, lts.label, lts.target, lts.transposed.offsets, arriving),
        *(slice_of, *rings),
        *(block, n_inert, *np.zeros((3, n), np.int32)),
        *(np.full(m + 1, -1, np.int32), *np.zeros((2, m + 1), np.int32)),
        *(np.empty(2 * n, np.int32), parent),
    )
    n_blocks = int(block.max()) + 1
    while (more := bisim_splitters.stabilise(*arrays, silent, n_blocks, _PAUSE)) > n_blocks:
        born[n_blocks:more] = born[n_blocks - 1] + 1 + np.arange(more - n_blocks)
        n_blocks = more
        bounds.check(_WHAT, n_blocks)


def _pairs(first: Integers, second: Integers) -> Int32:
    """Dense numbers for the distinct pairs."""
    return np.unique(packed(first, second), return_inverse=True)[1].astype(np.int32)
