"""Queries that only seem to vanish or appear, because a release changed their text.

A query has not vanished if new ones with its verb still use all its tables. A query is not new if
it took the place of one with the same verb and first table, unless it is much slower. Reads that
come and go with the end of a loop are a repair.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.diagnosis.why.changes import MOST, Split
from spanproof.diagnosis.why.counts import LOOP_MIN
from spanproof.diagnosis.why.marks import Deviation, Marks, Sort
from spanproof.table.grouping import mask_of

READS: Final = ("SELECT", "GET", "MGET", "FIND")
_SLOWER_MIN: Final = 3.0
_SHARE_MIN: Final = 0.1  # of the time of its requests
_RARE: Final = 0.25  # of its frequency in the other period


def is_rewritten(split: Split, deviation: Deviation, calls: Marks, is_repaired: Mask) -> bool:
    """Return whether a call only seems to appear or vanish, by the module's rules.

    `calls` has all calls. `is_repaired` is by row, and marks the entries of routes that lost a
    loop.
    """
    scene, marked = split.scene, deviation.marked
    if deviation.sort is not Sort.CALL:
        return False
    operation = int(marked.mark[0])
    query, others = (
        scene.operations.read_query(operation),
        _list_counterparts(split, deviation, calls),
    )
    in_repair = is_repaired[scene.requests.entry[deviation.rows]].mean() > MOST
    if query is None:  # a batch call to the same service ends a loop of calls
        services = scene.service_of_operation[others.mark]
        return bool(in_repair and (services == scene.service_of_operation[operation]).any())
    queries = {each: scene.operations.read_query(each) for each in np.unique(others.mark).tolist()}
    tables = {each: q.tables for each, q in queries.items() if q and q.verb == query.verb}
    was_loop = not deviation.appears and np.median(marked.n_times) >= LOOP_MIN
    if (in_repair or was_loop) and query.verb in READS:
        return True
    if not deviation.appears:
        return bool(tables) and set(query.tables) <= set().union(*tables.values())
    same = [each for each, own in tables.items() if own[:1] == query.tables[:1]]
    earlier = others.take(np.isin(others.mark, same))
    return bool(earlier.row.size) and not _is_slower(split, marked, earlier)


def _list_counterparts(split: Split, deviation: Deviation, calls: Marks) -> Marks:
    """The calls of the same operation that vanish if it appears, and appear if it vanishes."""
    own = calls.take(mask_of(deviation.peers, len(split.scene))[calls.row])
    sizes = [each.size for each in split.divide(deviation.peers)]
    was, now = (
        np.bincount(own.mark[split.side[own.row] == side], minlength=own.mark.max() + 1) / size
        for side, size in enumerate(sizes)
    )
    is_opposite = now < _RARE * was if deviation.appears else was < _RARE * now
    return own.take(is_opposite[own.mark])


def _is_slower(split: Split, new: Marks, old: Marks) -> bool:
    scene = split.scene

    def measure(marks: Marks) -> float:
        return float(np.median(scene.duration[marks.example] * marks.n_times))

    traces: Int32 = scene.trace[new.row]
    added_min = _SHARE_MIN * np.median(split.usual_request_ns[traces])
    return measure(new) >= max(_SLOWER_MIN * measure(old), measure(old) + added_min)
