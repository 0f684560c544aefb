"""Weights on edges that almost balance, made to: as much into each domain as out of it.

Refuses to know what the weights are for.
"""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int64, Integers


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
    out: list[list[int]] = [[] for _ in range(d)]
    for e in np.flatnonzero(weight).tolist():
        out[int(source[e])].append(e)
    for start in np.flatnonzero(balance > 0).tolist():
        while balance[start] > 0:
            path = _path(start, balance, target, out)
            if path is None:
                return None
            end = int(target[path[-1]])
            amount = min(int(balance[start]), -int(balance[end]))
            found[path] += amount
            balance[start] -= amount
            balance[end] += amount
    return found


def _path(start: int, balance: Int64, target: Integers, out: list[list[int]]) -> list[int] | None:
    """Edges of a shortest path to a domain that receives too little."""
    via: dict[int, tuple[int, int]] = {}
    queue = [start]
    for at in queue:  # which grows meanwhile
        if balance[at] < 0:
            path, end = [], at
            while end != start:
                end, edge = via[end]
                path.append(edge)
            return path[::-1]
        for edge in out[at]:
            to = int(target[edge])
            if to != start and to not in via:
                via[to] = (at, edge)
                queue.append(to)
    return None
