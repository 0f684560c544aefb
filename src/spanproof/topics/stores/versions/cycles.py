"""The shortest cycle of the plainest kind: an anomaly, by Adya's names.

Decides which of the anomalies a graph has, strongest first. Refuses to know why an edge is one.

Whether there is a cycle at all is one walk over the graph, however large its components are; only
then a cycle is looked for, breadth first, within a budget.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.guards.budget import check_deadline
from spanproof.order.graph import sorted_edges
from spanproof.table.components import find_strong
from spanproof.topics.stores.versions.dependencies import (
    DATA,
    RT,
    RW,
    SO,
    WR,
    WW,
    Dependencies,
    Edges,
    Walk,
)
from spanproof.topics.stores.versions.observed import none


class Shape(NamedTuple):
    """Cycles of edges of these kinds with one of kind `closing` at least. `once`: exactly one.
    `snapshots`: no two anti-dependencies in a row."""

    name: str
    kinds: int
    closing: int
    once: bool = False
    snapshots: bool = False


SHAPES: Final = (
    Shape("G0", WW, WW),
    Shape("G1c", WW | WR, WR),
    Shape("G-single", DATA, RW, once=True, snapshots=True),
    Shape("G-nonadjacent", DATA, RW, snapshots=True),
    Shape("G2-item", DATA, RW),
)


class Step(NamedTuple):
    """Transaction `source` comes before `target`; `shown` and `by` are the operations that say
    so, −1 where sessions or time do."""

    source: int
    target: int
    kind: int
    shown: int
    by: int


class Cycle(NamedTuple):
    """The target of each step is the source of the next, that of the last the first's."""

    name: str
    steps: list[Step]


def cycle_of(dependencies: Dependencies, kinds: int, *, snapshots: bool, budget: int) -> Cycle:
    """The strongest anomaly of a graph that has a cycle. Raises LookupError if it has none.

    `budget`: how many edges may be looked at for each name; where it is spent, a weaker name or a
    longer cycle may be told, never a wrong one.
    """
    more = kinds & (SO | RT)
    suffix = "-realtime" if more & RT else "-process" if more else ""
    for shape in SHAPES:
        check_deadline()
        if shape.kinds & ~kinds or (snapshots and shape.name == "G2-item"):
            continue
        edges = dependencies.edges(shape.kinds | more)
        walk = dependencies.walk(edges, snapshots=shape.snapshots)
        found = _shortest(walk, edges, shape, budget)
        if found.size:
            steps = _steps(found, walk, edges, len(dependencies))
            timed = any(step.kind & (SO | RT) for step in steps)
            return Cycle(shape.name + suffix * timed, steps)
    raise LookupError("no cycle")


def _shortest(walk: Walk, edges: Edges, shape: Shape, budget: int) -> Int32:
    """Its edges, by their row in `walk`; none if there is no such cycle."""
    from spanproof.kernels.versions_cycles import shortest_cycle

    member = find_strong(*sorted_edges(walk.nodes, walk.source, walk.target))
    inside = member[walk.source] == member[walk.target]
    kind = np.where(walk.edge >= 0, edges.kind[walk.edge], 0)
    closes = inside & (kind == shape.closing) & (walk.light == 0)
    if not closes.any():
        return none(0)
    if shape.once:
        inside &= (kind != shape.closing) | (walk.light != 0)
    rows = np.flatnonzero(inside).astype(np.int32)
    indptr, edge = sorted_edges(walk.nodes, walk.source[rows], rows)
    scratch = [none(walk.nodes * size) for size in (1, 1, 1, 2, 2)]
    cycle = none(walk.nodes + 1)
    closing = np.flatnonzero(closes).astype(np.int32)
    graph = (indptr, edge, walk.source, walk.target, walk.light)
    length = shortest_cycle(*graph, closing, budget, *scratch, cycle)
    return cycle[: max(length, 0)]


def _steps(cycle: Int32, walk: Walk, edges: Edges, transactions: int) -> list[Step]:
    """Edges that only go on with the one before are one step with it."""
    steps: list[Step] = []
    for row in walk.edge[cycle].tolist():
        if row < 0:
            continue
        source, target = int(edges.source[row]), int(edges.target[row])
        if source >= transactions:
            if target >= transactions:
                continue
            steps[-1] = steps[-1]._replace(target=target, by=int(edges.by[row]))
        else:
            kind, shown, by = (int(c[row]) for c in (edges.kind, edges.shown, edges.by))
            steps.append(Step(source, target, kind, shown, by))
    return steps
