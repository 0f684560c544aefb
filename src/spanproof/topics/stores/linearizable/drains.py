"""Drains that ran beside other operations: their removals have one interval, and an order.

A queue gives its elements in the order in which it took them, so none may have been added before
one that the same drain got earlier. O(n).
"""

from __future__ import annotations

from collections import Counter

import numpy as np

from spanproof.history import History, Outcome


def out_of_order(history: History) -> tuple[int, int, int, int] | None:
    """(a removal, an earlier one of its drain, and the additions of both), if they contradict."""
    key, arg, ret = (column.tolist() for column in (history.key, history.arg, history.ret))
    invoke, returned = history.invoke.tolist(), history.returned.tolist()
    adding = (history.f == history.functions.index("enq")) & (history.outcome != Outcome.FAIL)
    adds = [((key[row], arg[row]), row) for row in np.flatnonzero(adding).tolist()]
    times = Counter(element for element, _row in adds)
    added = {element: row for element, row in adds if times[element] == 1}
    latest: dict[tuple[int, int], tuple[int, int]] = {}  # of a drain: what was added last so far
    for row in np.flatnonzero((history.ret >= 0) & (history.process >= 0)).tolist():
        add = added.get((key[row], ret[row]))
        if add is None:
            continue
        drain = (int(history.process[row]), invoke[row])
        earlier, its_add = latest.setdefault(drain, (row, add))
        if returned[add] < invoke[its_add]:
            return row, earlier, add, its_add
        if invoke[add] > invoke[its_add]:
            latest[drain] = row, add
    return None
