"""Weights on edges that almost balance, made to: as much into each domain as out of it.

Refuses to know what the weights are for.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int64, Integers
from spanproof.walks import find_path


def circulation(source: Integers, target: Integers, weight: Int64, d: int) -> Int64 | None:
    """The weights with what is missing added along shortest paths; None where no path is.

    What a domain receives too much is sent on, over edges that carry weight already, to one
    that receives too little. Nothing is taken away, so no weight becomes negative.
    O(d · edges).
    """
    found = weight.copy()
    balance = np.zeros(d, np.int64)
    np.add.at(balance, target, found)
    np.subtract.at(balance, source, found)
    out: list[list[tuple[int, int]]] = [[] for _ in range(d)]
    for e in np.flatnonzero(weight).tolist():
        out[int(source[e])].append((e, int(target[e])))
    for start in np.flatnonzero(balance > 0).tolist():
        while balance[start] > 0:
            path = find_path(start, out.__getitem__, lambda domain: balance[domain] < 0)
            if not path:
                return None
            end = int(target[path[-1]])
            amount = min(int(balance[start]), -int(balance[end]))
            found[path] += amount
            balance[start] -= amount
            balance[end] += amount
    return found
