"""Constraints loosened by all that steady clocks can make up for, seen from one instant.

Of clocks that gain or lose at most `DRIFT_MAX`, however that changes, the offsets *at an instant
q* satisfy every constraint between points at x and y that is given 2·DRIFT_MAX·max(|x − q|,
|y − q|) more. So what contradicts itself thus loosened contradicts itself for every such clock;
and near q little was given. Refuses to know what to make of a contradiction.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, distinct
from spanproof.order.skew.affine import DRIFT_MAX, Affine
from spanproof.order.skew.offsets import graph_among, offsets_of

_NS_A_NS: Final = int(1 / (2 * DRIFT_MAX))  # two clocks drift apart by 1 ns in no fewer
_INSTANTS: Final = (17, 9)  # tried over the whole time, then beside the best of them


class Loosened(NamedTuple):
    """slack: int64[m], of each constraint, from the instant at which most is missing;
    circle: domains that lead round what is missing, empty where nothing is."""

    slack: Int64
    circle: tuple[int, ...]


def loosened(system: Affine, more_ns: Int64) -> Loosened:
    """The constraints with what clocks make up for, and `more_ns` for other reasons.

    The instant is one of a few, near where a constant offset is farthest from possible.
    O(constraints) for each.
    """
    slack = system.slack + more_ns
    instants = np.quantile(system.before, np.linspace(0, 1, _INSTANTS[0]), method="nearest")
    most, best = 0, int(instants[_INSTANTS[0] // 2])
    circle: tuple[int, ...] = ()
    times = np.minimum(system.before, system.after), np.maximum(system.before, system.after)
    for n in (*_INSTANTS[1:], 0):
        tried = distinct(instants)
        for instant in tried.tolist():
            missing, ring = _missing(system, _seen_from(*times, slack, instant))
            if missing > most:
                most, best, circle = missing, instant, ring
        if not n or not most:
            break
        place = int(np.searchsorted(tried, best))
        ends = tried[max(place - 1, 0)], tried[min(place + 1, tried.size - 1)]
        instants = np.linspace(*ends, n).astype(np.int64)
    return Loosened(_seen_from(*times, slack, best), circle)


def _seen_from(first: Int64, last: Int64, slack: Int64, instant: int) -> Int64:
    apart = np.maximum(instant - first, last - instant)
    return slack + apart // _NS_A_NS + 1


def _missing(system: Affine, slack: Int64) -> tuple[int, tuple[int, ...]]:
    """How much is missing on a negative cycle, the most of all components, and its domains."""
    rows = np.arange(slack.size)
    graph = graph_among(system.source, system.target, slack, rows, system.d)
    offsets = offsets_of(graph, np.ones(system.d, np.int64), 0)
    found: tuple[int, tuple[int, ...]] = (0, ())
    for component in np.flatnonzero(~offsets.feasible).tolist():
        edges = offsets.circle(component)
        missing = -sum(graph.weight[edges].tolist())
        if missing > found[0]:
            found = (missing, tuple(sorted(set(graph.source[edges].tolist()))))
    return found
