"""Which clocks are off: few of them, so that each violated constraint has one at an end.

Offsets are relative, so this is the likeliest reading and no proof. Of the two clocks of the worst
violation, that one is off whose correction would leave fewer violations of that size.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.order.skew.grades import Grade

_SLIGHT: Final = 0.1  # of the worst violation: lesser ones say nothing about its cause


def off_first(grade: Grade) -> Int32:
    """int32[domains]: the turn in which each was blamed; the number of domains if it was not.

    O(pairs that talk · log), however many are blamed.
    """
    graph, setting = grade.graph, grade.setting
    n, slack = graph.n, graph.weight.astype(np.float64)
    turn = np.full(n, n, np.int32)
    # Each edge from both ends: its clock, the other, and what it gains when its clock is moved up.
    own, other = np.append(graph.target, graph.source), np.append(graph.source, graph.target)
    order = np.argsort(own, kind="stable")
    gain, slacks = np.repeat([1.0, -1.0], slack.size)[order], np.tile(slack, 2)[order]
    other, bounds = other[order], np.searchsorted(own[order], np.arange(n + 1))

    def doubt(clock: int, by_ns: float) -> tuple[int, bool, int]:
        """What speaks against moving that clock so far; less is better."""
        mine = slice(bounds[clock], bounds[clock + 1])
        free, least = turn[other[mine]] == n, -_SLIGHT * abs(by_ns)
        before = slacks[mine][free]
        after = before + gain[mine][free] * by_ns
        more = int(np.count_nonzero(after < least) - np.count_nonzero(before < least))
        return more, clock == setting.reference, int(setting.weight[clock])

    wrong = np.flatnonzero(slack < 0)
    wrong, nth = wrong[np.argsort(slack[wrong], kind="stable")], 0
    for edge in wrong.tolist():
        cause, effect = int(graph.source[edge]), int(graph.target[edge])
        if turn[cause] == turn[effect]:  # neither is blamed yet
            behind = doubt(effect, -slack[edge]) <= doubt(cause, slack[edge])
            turn[effect if behind else cause] = nth
            nth += 1
    return turn
