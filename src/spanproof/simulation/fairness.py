"""A fair run that never reaches a goal: a path that ends, or goes round a cycle for ever.

A cycle is fair if it takes every move that stays possible all the way (Vardi & Wolper 1986).
"""

from __future__ import annotations

from functools import partial
from operator import eq
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from spanproof.kernels.protocol_cycles import first_fair, reach
from spanproof.simulation.rows import Numbers
from spanproof.table.components import find_strong
from spanproof.walks import find_path

Edges = dict[int, list[tuple[int, int]]]


class Graph(NamedTuple):
    """The transitions, in the order of their sources. Moves below `n_faults` are crashes."""

    sources: Numbers
    moves: Numbers
    targets: Numbers
    n_faults: int


def lasso(graph: Graph, is_open: NDArray[np.bool_]) -> tuple[list[int], list[int]] | None:
    """The moves to the nearest fair cycle or end among the open states, and those of the cycle."""
    sources, moves, targets, n_faults = graph
    n = is_open.size
    offsets = np.searchsorted(sources, np.arange(n + 1, dtype=np.int32)).astype(np.int32)
    order, entry = np.empty(n, np.int32), np.full(n, -1, np.int32)
    order = order[: reach(offsets, targets, is_open, order, entry)]
    is_kept = (moves >= n_faults) & (targets >= 0) & is_open[targets]
    labels = find_strong(offsets, np.where(is_kept, targets, sources))
    nearest = np.full(n, n, np.int32)
    np.minimum.at(nearest, labels[order], np.arange(order.size, dtype=np.int32))
    grouped = order[np.argsort(nearest[labels[order]], kind="stable")]
    n_moves = int(moves.max(initial=0)) + 1
    counters = (np.zeros(n_moves, np.int32), np.full(n_moves, -1, np.int32))
    label = first_fair(offsets, moves, targets, n_faults, grouped, labels, *counters)
    if label < 0:
        return None
    edges: Edges = {}
    for state in order[labels[order] == label].tolist():
        own = slice(offsets[state], offsets[state + 1])
        pairs = zip(moves[own].tolist(), targets[own].tolist(), strict=True)
        edges[state] = [(move, to) for move, to in pairs if move >= n_faults]
    stem, at = [], next(iter(edges))
    while at:
        stem.append(int(moves[entry[at]]))
        at = int(sources[entry[at]])
    return stem[::-1], _tour(edges)


def _tour(edges: Edges) -> list[int]:
    """A cycle from the first state through all others, with each move that they all have."""
    taken = {move: (at, to) for at in edges for move, to in edges[at] if to in edges}
    owed = set.intersection(*({move for move, _to in each} for each in edges.values()))
    visits = [(state, list[int](), state) for state in edges]
    detours = [(taken[move][0], [move], taken[move][1]) for move in sorted(owed)]
    at, moves = visits[0][0], list[int]()
    for state, move, after in [*visits, *detours, visits[0]]:
        if at != state:
            moves += find_path(at, lambda one: edges.get(one, ()), partial(eq, state))
        moves += move
        at = after
    return moves
