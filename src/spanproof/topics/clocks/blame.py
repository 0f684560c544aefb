"""Which clocks are off: few of them, so that each violated constraint has one at an end.

Offsets are relative, so this is the likeliest reading and no proof: first a clock whose own offset
alone fits all its neighbours as they are, and of those the one that most of them disagree with.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32
from spanproof.order.skew.grades import Grade


def off_first(grade: Grade) -> Int32:
    """int32[domains]: the turn in which each was blamed; the number of domains if it was not.

    O(blamed clocks · pairs that talk), less as they are taken out.
    """
    graph, setting = grade.graph, grade.setting
    n = graph.n
    turn = np.full(n, n, np.int32)
    source, target, slack = graph.source, graph.target, graph.weight
    others = np.arange(n) != setting.reference
    far = np.iinfo(np.int64).max
    for nth in range(n):
        wrong = slack < 0
        if not wrong.any():
            break
        disputes = np.bincount(np.concatenate([source[wrong], target[wrong]]), minlength=n)
        near = (disputes[source] > 0) | (disputes[target] > 0)
        source, target, slack = source[near], target[near], slack[near]
        ahead, behind = np.full(n, far), np.full(n, far)  # at most
        np.minimum.at(ahead, target, slack)
        np.minimum.at(behind, source, slack)
        talks = np.bincount(np.concatenate([source, target]), minlength=n)
        among = np.flatnonzero(disputes)
        keys = (-setting.weight, others, disputes - talks, disputes, ahead >= -behind)
        clock = among[np.lexsort([key[among] for key in keys])[-1]]
        turn[clock] = nth
        rest = (source != clock) & (target != clock)
        source, target, slack = source[rest], target[rest], slack[rest]
    return turn
