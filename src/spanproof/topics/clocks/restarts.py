"""Whether the parts of an input are certainly of one run, as `order/runs.py` defines runs.

Finding several runs needs all spans together. Only successive lives of one slot keep runs apart. So
there is one run if the lives of each slot overlap in time, as workers do, or traces join them all.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers, distinct
from spanproof.errors import LimitError
from spanproof.execution.restarts import NO_PAUSE, measure_pauses
from spanproof.order.roundness import hash_resources
from spanproof.order.runs import has_successive_lives
from spanproof.recording import Recording
from spanproof.recording.extracts import gather_extract, select_operations
from spanproof.recording.steps import Steps, collect
from spanproof.table.components import find_weak
from spanproof.table.hashes import hash_texts
from spanproof.table.instances import identify_instances
from spanproof.vocabulary.attributes import SEQ


class Restarts(NamedTuple):
    """`lives` has, by the key of a slot, the least and the greatest key of its resources.

    `other_signs`: spans are simulated, or have sequence numbers, which may start again.
    """

    lives: dict[int, tuple[int, int]]
    other_signs: bool

    @staticmethod
    def of(part: Recording) -> Restarts:
        _rows, slot, life, simulated = _find_lives(part)
        order = np.argsort(life)
        pairs = list(zip(slot[order].tolist(), life[order].tolist(), strict=True))
        least, greatest = dict(reversed(pairs)), dict(pairs)
        lives = {key: (low, greatest[key]) for key, low in least.items()}
        return Restarts(lives, simulated or part.mentions(SEQ))

    def plus(self, other: Restarts) -> Restarts:
        both = ((key, (*ends, *self.lives.get(key, ()))) for key, ends in other.lives.items())
        lives = self.lives | {key: (min(ends), max(ends)) for key, ends in both}
        return Restarts(lives, self.other_signs or other.other_signs)


class _Joined(NamedTuple):
    """For each life its key, its slot's, and a key that all lives share that traces join.

    `first_ns` is its first start, or `NO_PAUSE`, and `last_ns` its last end.
    """

    life: Int64
    slot: Int64
    root: Int64
    first_ns: Int64
    last_ns: Int64

    def plus(self, other: _Joined) -> _Joined:
        return _join(*map(np.append, self, other))


def prove_one_run(restarts: Restarts) -> Steps[bool]:
    """False means that there may be several."""
    if restarts.other_signs:
        try:
            return not (yield from gather_extract(select_operations, _has_successive_lives))
        except LimitError:
            return False
    if all(least == greatest for least, greatest in restarts.lives.values()):
        return True
    joined = yield from collect(_join_by_traces, _Joined.plus)
    first_ns = np.minimum(joined.first_ns, joined.last_ns)
    order, pause = measure_pauses(joined.slot, first_ns, joined.last_ns)
    slot, root, follows = joined.slot[order], joined.root[order], pause != NO_PAUSE
    restarted, apart = slot[follows & (pause > 0)], slot[follows & (root != np.roll(root, 1))]
    return not np.isin(restarted, apart).any()


def _has_successive_lives(extract: Recording) -> bool:
    return has_successive_lives(extract.identity, extract.operations)


def _find_lives(part: Recording) -> tuple[Int64, Int64, Int64, bool]:
    """(the resources that identify one life of a process, the keys of their slots, their own keys,
    whether any resource is of a simulation)"""
    of_resource, instances = identify_instances(part.spans)
    rows = np.flatnonzero(np.array([each.one_life for each in instances], np.bool_)[of_resource])
    simulated = any(each.simulation for each in instances)
    if not rows.size:
        return rows, rows, rows, simulated
    slots = hash_texts(repr(each.slot) for each in instances)[of_resource[rows]]
    return rows, slots, hash_resources(part.spans)[rows], simulated


def _join_by_traces(part: Recording) -> _Joined:
    rows, slot, life, _simulated = _find_lives(part)
    place = np.full(part.spans.resources.num_rows, -1)
    place[rows] = np.arange(rows.size)
    own, trace = place[part.identity.resource], part.identity.trace
    start, end = (part.spans.numbers("spans", f"{at}_time_unix_nano") for at in ("start", "end"))
    times = np.where(start > 0, start, NO_PAUSE), np.maximum(start, end)
    first_ns, last_ns = _find_extents(own, *times, rows.size + 1)  # the last is for −1
    traced = (own >= 0) & (trace >= 0)
    own, trace = own[traced], trace[traced]
    one_of_trace = np.zeros(int(trace.max(initial=0)) + 1, np.int64)
    one_of_trace[trace] = own
    one, other = np.divmod(distinct(own * rows.size + one_of_trace[trace]), max(rows.size, 1))
    one, other = (np.append(each, np.arange(rows.size)) for each in (one, other))
    return _join(life[one], slot[one], life[other], first_ns[one], last_ns[one])


def _join(life: Int64, slot: Int64, other: Integers, first_ns: Int64, last_ns: Int64) -> _Joined:
    """Of pairs of lives. Each `other` is among `life` too."""
    keys, first, number = np.unique(life, return_index=True, return_inverse=True)
    root = find_weak(keys.size, number, np.searchsorted(keys, other))
    return _Joined(
        keys, slot[first], keys[root], *_find_extents(number, first_ns, last_ns, keys.size)
    )


def _find_extents(group: Integers, first_ns: Int64, last_ns: Int64, n: int) -> tuple[Int64, Int64]:
    least, greatest = np.full(n, NO_PAUSE), np.zeros(n, np.int64)
    np.minimum.at(least, group, first_ns)
    np.maximum.at(greatest, group, last_ns)
    return least, greatest
