"""Spans in the order in which a person reads a trace: parents first, children by start."""

from __future__ import annotations

import numpy as np

from spanproof.arrays import Int32
from spanproof.order.order import Order
from spanproof.order.pairs import walk_forest
from spanproof.table.facts import parent_cycles


def reading_order(order: Order) -> tuple[Int32, Int32]:
    """(rows in preorder, trace by trace; by row, its depth).

    Traces stand in order of first appearance, spans without a trace id last; roots and
    siblings by start, then row. A cycle of parents is cut above its first row. O(n log n).
    """
    identity = order.identity
    n = len(order.table)
    parent = np.where(identity.parent >= 0, identity.parent, -1).astype(np.int32)
    cycle, _count = parent_cycles(parent)
    on = np.flatnonzero(cycle >= 0)
    _numbers, first = np.unique(cycle[on], return_index=True)
    parent[on[first]] = -1
    trace = np.where(identity.trace < 0, np.iinfo(np.int32).max, identity.trace)
    trace = np.where(parent < 0, trace, 0)
    child = np.lexsort((np.arange(n), order.start, trace, parent)).astype(np.int32)
    walk, _last, depth = walk_forest(parent, child)
    return walk, depth
