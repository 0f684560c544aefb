"""Which spans belong to one run of a system, where a recording holds several.

Spans are of one run if a trace, a link, an id of a run or one life of a process joins them, or if
one process worked on both at once. What is then still apart is joined, the shortest pause first,
unless that puts two successive lives of a process into one run (Kruskal's algorithm with
constraints). So one pod's restart under load is no new run. Pauses are measured on one process's
clock before clocks are compared. Source: docs/verdicts.md.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, distinct
from spanproof.execution.numbering import dense
from spanproof.execution.records import Records
from spanproof.execution.restarts import NO_PAUSE, measure_pauses
from spanproof.order.clocks import Clocks
from spanproof.table.components import find_weak
from spanproof.table.disjoint_sets import DisjointSets
from spanproof.table.grouping import Groups
from spanproof.table.identity import Identity
from spanproof.table.indexing import rows_where, take

UNCONFIRMED: Final = (
    "it does not continue the previous run, which is correct only if it began empty "
    "(--trust fresh-start; --distrust fresh-start if the state should have been kept)"
)
_IN_RUN: Final = " in run "  # between the name of a clock and the number of a run


class Runs(NamedTuple):
    """`of`: int32[spans], from 0 in the order of time. `simulated`: all are; none left a state."""

    of: Int32
    n: int
    simulated: bool = False

    def split(self, clocks: Clocks) -> Clocks:
        """A domain for each clock in each run, since clocks may be set between runs."""
        keys, of = np.unique(clocks.of.astype(np.int64) * self.n + self.of, return_inverse=True)
        old, run = np.divmod(keys, self.n)
        names = [f"{clocks.names[c]}{_IN_RUN}{r + 1}" for c, r in zip(old, run, strict=True)]
        return Clocks(of.astype(np.int32), names, clocks.assumed[old], clocks.device[old])


def drop_run(clock: str) -> str:
    """Return the name that a clock had before `Runs.split` gave it the number of a run."""
    return re.sub(rf"{_IN_RUN}\d+$", "", clock)


def find_runs(identity: Identity, records: Records) -> Runs:
    """O(spans) where no process has two lives; else O(n log n), and a loop over pauses."""
    one = Runs(np.zeros(len(identity.table), np.int32), 1)
    lives = records.lives
    slot = _number([life.slot for life in lives])
    simulation = _number([life.simulation for life in lives])
    if not len(identity.table) or (slot.max() + 1 == slot.size and not simulation.any()):
        return one
    life = records.process_of(np.arange(len(identity.table)))
    start = identity.table.numbers("spans", "start_time_unix_nano")
    end = np.maximum(start, identity.table.numbers("spans", "end_time_unix_nano"))
    order, pause = measure_pauses(life, start, end)
    whole = np.array([each.one_life or each.simulation is not None for each in lives])
    joined = (pause != NO_PAUSE) & ((pause <= 0) | whole[life[order]])
    part = _connect(identity, records, life, _neighbours(order, joined))
    groups = _Groups(int(part.max()) + 1)
    generation = _number_generations(slot, *_measure_extents(life, start, end, slot.size))
    parts, own = np.divmod(distinct(part.astype(np.int64) * slot.size + life), slot.size)
    columns = parts, slot[own], generation[own], simulation[own]
    for at, its_slot, its_generation, its_simulation in np.transpose(columns).tolist():
        groups.add(at, its_slot, its_generation, its_simulation)
    groups.join(part[order], pause)
    groups.join(
        *measure_pauses(np.zeros(groups.n, np.int32), *_measure_extents(part, start, end, groups.n))
    )
    run = take(dense(groups.roots()).astype(np.int32), part)
    runs = Groups.numbered(np.arange(run.size, dtype=np.int32), run, int(run.max()) + 1)
    starts = np.split(take(start, runs.rows), runs.bounds[1:-1])
    # A wrong clock moves few spans.
    middle = [np.partition(own, own.size // 2)[own.size // 2] for own in starts]
    rank = np.argsort(np.argsort(middle, kind="stable")).astype(np.int32)
    return Runs(take(rank, run), len(runs), all(each.simulation is not None for each in lives))


def has_successive_lives(identity: Identity, records: Records) -> bool:
    """Whether a process began after its predecessor had ended, or there are several simulations.

    If not, there is one run. Only the earliest and the latest span of each life matter.
    """
    lives, table = records.lives, identity.table
    slot = _number([life.slot for life in lives])
    start = table.numbers("spans", "start_time_unix_nano")
    end = np.maximum(start, table.numbers("spans", "end_time_unix_nano"))
    extents = _measure_extents(records.process_of(np.arange(len(table))), start, end, slot.size)
    n_generations = int(_number_generations(slot, *extents).max(initial=0))
    n_slots = int(slot.max(initial=0)) + 1
    return n_generations > n_slots or len({life.simulation for life in lives}) > 1


def _number(values: list[object]) -> Int64:
    numbers: dict[object, int] = {}
    return np.array([numbers.setdefault(value, len(numbers)) for value in values], np.int64)


def _neighbours(order: Int64, where: np.ndarray) -> Int64:
    """int64[2, k]: the chosen entries, each below the one before it."""
    at = np.flatnonzero(where)
    return np.stack([order[at - 1], order[at]])


def _connect(identity: Identity, records: Records, life: Int32, pairs: Int64) -> Int32:
    """int32[spans]: a number for what these pairs, traces, links and ids of runs join."""
    run = _number([None, *(each.run or each.simulation for each in records.lives)])[1:]
    links = np.stack([identity.table.numbers("links", "parent_id"), identity.target])
    edges, rows = [pairs, links[:, identity.target >= 0]], np.arange(life.size, dtype=np.int32)
    for key in (identity.trace + 1, take(run.astype(np.int32), life)):  # 0: it has none
        if (having := rows_where(key > 0)).size:
            example = np.zeros(int(key.max()) + 1, np.int32)
            example[key] = rows
            edges.append(np.stack([take(example, take(key, having)), having]))
    root = find_weak(life.size, *np.hstack(edges, dtype=np.int32))
    return take(np.cumsum(root == rows, dtype=np.int32) - 1, root)


def _measure_extents(group: Int32, start: Int64, end: Int64, n: int) -> tuple[Int64, Int64]:
    """The first start and the last end of each of n groups; spans without times do not count."""
    first, last = np.full(n, NO_PAUSE, np.int64), np.zeros(n, np.int64)
    np.minimum.at(first, group[start > 0], start[start > 0])
    np.maximum.at(last, group, end)
    return np.minimum(first, last), last


def _number_generations(slot: Int64, first: Int64, last: Int64) -> Int64:
    """For each life, a number that the lives of its slot share if they worked at the same time."""
    order, pause = measure_pauses(slot, first, last)
    generation = np.empty(slot.size, np.int64)
    generation[order] = np.cumsum(pause > 0)
    return generation


class _Groups:
    """Disjoint sets of parts, each with the generations that it has of each slot, as bits."""

    def __init__(self, n: int) -> None:
        self.n, self._sets = n, DisjointSets[int]()
        self._held: list[dict[int, int]] = [{} for _ in range(n)]

    def add(self, part: int, slot: int, generation: int, simulation: int) -> None:
        """Simulations count as the generations of the slot −1."""
        held = self._held[part]
        held[slot] = held.get(slot, 0) | 1 << generation
        held[-1] = held.get(-1, 0) | 1 << simulation

    def join(self, parts: Int32 | Int64, pause: Int64) -> None:
        """Join each part with the one before it where that is allowed, the shortest pause first."""
        at = np.flatnonzero((pause != NO_PAUSE) & (parts != np.roll(parts, 1)))
        at = at[np.argsort(pause[at], kind="stable")]
        for before, after in zip(parts[at - 1].tolist(), parts[at].tolist(), strict=True):
            if (small := self._sets.find(before)) == (large := self._sets.find(after)):
                continue
            if len(self._held[small]) > len(self._held[large]):
                small, large = large, small
            few, many = self._held[small], self._held[large]
            if few == many:  # as for most traces, which one process makes
                self._sets.join(large, small)
            elif all(own & many.get(slot, own) for slot, own in few.items()):
                self._sets.join(large, small)
                many.update({slot: own | many.get(slot, 0) for slot, own in few.items()})

    def roots(self) -> Int64:
        return np.array([self._sets.find(part) for part in range(self.n)], np.int64)
