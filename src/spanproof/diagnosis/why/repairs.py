"""Lost context that was repaired: spans that began traces of their own are now in their requests.

Their callers then seem to make more calls, and a kind of request seems to stop. Neither is so.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.diagnosis.why.changes import BEFORE, DURING, Split
from spanproof.diagnosis.why.model import Repair, Step
from spanproof.table.grouping import mask_of, rows_where

_SAME_FACTOR: Final = 1.25  # between two rates that count as equal
_OPERATIONS_MAX: Final = 50


class Rejoined(NamedTuple):
    """Rows of the operations whose context is no longer lost."""

    roots: Int32  # of the first period
    children: Int32  # of the second


def find_rejoined(split: Split) -> Rejoined:
    """Find the operations that no longer begin traces, and do the same work below new callers."""
    scene, n = split.scene, len(split.scene.operations)
    before, during = (scene.root[split.requests(side)] for side in (BEFORE, DURING))
    has_stopped = mask_of(scene.operation[before], n) & ~mask_of(scene.operation[during], n)
    roots, children = [before[:0]], [before[:0]]
    if has_stopped.any():
        rows = rows_where(split.is_compared & has_stopped[scene.operation] & (scene.parent >= 0))
        for operation in np.unique(scene.operation[rows])[:_OPERATIONS_MAX]:
            earlier, own = split.divide(rows[scene.operation[rows] == operation])
            known, callers = (scene.operation[scene.parent[each]] for each in (earlier, own))
            former, own = (
                before[scene.operation[before] == operation],
                own[~np.isin(callers, known)],
            )
            if own.size and _is_same_work(split, former, own):
                roots.append(former)
                children.append(own)
    return Rejoined(np.concatenate(roots), np.concatenate(children))


def _is_same_work(split: Split, roots: Int32, children: Int32) -> bool:
    """Return whether the children are the former roots, with their context repaired.

    They must run as often for each caller. If the callers got slower and kept their own time, a job
    that ran by itself has moved into their requests, which is a real change.
    """
    scene, parents = split.scene, split.scene.parent[children]
    is_caller = mask_of(scene.operation[parents], len(scene.operations))
    before, during = split.divide(rows_where(split.is_compared & is_caller[scene.operation]))
    if not before.size:
        return False
    factor = (children.size / during.size) / (roots.size / before.size)
    added_ns, own_added_ns = (
        np.median(times[parents]) - np.median(times[before])
        for times in (scene.duration, scene.own_ns)
    )
    half_ns = np.median(scene.duration[roots]) / 2
    is_added_work = added_ns >= half_ns and own_added_ns > -half_ns
    return bool(1 / _SAME_FACTOR <= factor <= _SAME_FACTOR and not is_added_work)


def mark_rejoined(split: Split) -> Mask:
    """By row: it is a span that is now in its request, or lies below one."""
    marked = level = mask_of(find_rejoined(split).children, len(split.scene))
    while (level := split.scene.requests.under(level) & ~marked).any():
        marked = marked | level
    return marked


def list_repairs(split: Split) -> list[Repair]:
    scene, rows = split.scene, find_rejoined(split).children
    pairs = np.unique([scene.operation[rows], scene.operation[scene.parent[rows]]], axis=1)
    return sorted(
        Repair(*(Step(scene.service_name(each), scene.operations[each]) for each in pair))
        for pair in pairs.T.tolist()
    )
