"""Weak moves as transitions, so that weak relations become strong ones (Kanellakis & Smolka 1990).

There can be states² · labels of them: reduce by branching bisimilarity first.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Mask
from spanproof.kernels import bisim_signatures
from spanproof.topics.processes.logic.formulas import Reach
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts

_PAUSE: Final = 1 << 25  # moves looked at, between two looks at the bounds
_MOVES_MAX: Final = 2**30
_WHAT: Final = "computing the weak transitions"


class Saturated(NamedTuple):
    """The moves, in which τ is τ*; and the given transitions that a longer path implies."""

    moves: Lts
    implied: Mask


def saturated(lts: Lts, reach: Reach, bounds: Bounds) -> Saturated:
    """Of a tidy system in which τ leads to lower numbers. Raises BoundError."""
    n = lts.n_states
    tails, tail = np.zeros(n + 1, np.int32), np.empty(0, np.int32)
    if reach == "weak":
        closure = saturated(lts.taus, "delay", bounds).moves
        tails, tail = closure.offsets, closure.target
    given = lts.offsets, lts.label, lts.target, tails, tail
    rows, implied = np.zeros(n + 1, np.int32), np.zeros(lts.n_transitions, np.bool_)
    moves = np.empty((2, 4 * (n + lts.n_transitions + len(tail))), np.int32)
    held, counters = np.zeros(1024, np.int64), np.zeros(2, np.int64)
    state = 0
    while True:
        counters[bisim_signatures.WORK] = _PAUSE
        state = bisim_signatures.saturate(*given, state, rows, *moves, implied, held, counters)
        used = int(rows[state])
        if state == n:
            found = Lts(lts.labels, rows, moves[0, :used], moves[1, :used], lts.initial)
            return Saturated(found, implied)
        bounds.check(_WHAT, state, 16 * used)
        if rows[state + 1] - used >= len(held) // 4:
            held = np.zeros(8 * len(held), np.int64)
        elif rows[state + 1] >= moves.shape[1] - 1:
            if moves.shape[1] >= _MOVES_MAX:
                raise BoundError(f"{_WHAT} needs more than {_MOVES_MAX:,} transitions")
            old, moves = moves, np.empty((2, 2 * moves.shape[1]), np.int32)
            moves[:, :used] = old[:, :used]
            del old
