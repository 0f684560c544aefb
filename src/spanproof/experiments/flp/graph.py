"""The graph of all configurations, and the valence of each by backward reachability.

The search is breadth first and handles a whole level at a time, so that a process's transitions are
looked up once for all configurations that contain it.

Round numbers grow without bound, so configurations that differ only by a shift of all rounds count
as one. A step that would put two processes more than the window apart is omitted. The valences are
therefore exact for an adversary that stays within the window, and bivalence also holds without it.

Paxos is simplified to keep its graph finite, because old messages would otherwise accumulate:
acceptors reject silently, a proposer abandons its ballot when it sees a higher one, and only the
proposer learns the outcome of its ballot.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import product
from typing import Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, join_ranges
from spanproof.experiments.flp.processes import OUTSIDE, Configuration, Processes

NONE, ZERO, ONE, BOTH = range(4)  # a set of decisions, as bits
VALENCES: Final = {BOTH: "bivalent", ZERO: "0-valent", ONE: "1-valent", NONE: "none"}
_AT_ONCE: Final = 2**16  # configurations


class TooLargeError(Exception):
    pass


@dataclass(frozen=True)
class Graph:
    """`rows`: the configurations; `sources` and `targets`: the steps, by target. `n_cut`: steps
    that the window kept out."""

    processes: Processes
    rows: Int32
    numbers: dict[bytes, int]
    sources: Int32
    targets: Int32
    n_cut: int

    def number(self, configuration: Configuration) -> int:
        """Of its normal form; −1 outside the window."""
        normal = _normal(self.processes, configuration)
        return -1 if normal is None else self.numbers[np.array(normal, np.int32).tobytes()]

    def of_each_process(self, what: Callable[[int], int]) -> Int32:
        return _mapped(what, self.rows.ravel()).reshape(self.rows.shape)

    @cached_property
    def decided(self) -> Int32:
        """The decisions that have been made in each configuration."""
        bits = {None: NONE, 0: ZERO, 1: ONE}
        made = self.of_each_process(lambda process: bits[self.processes.decision(process)])
        return np.bitwise_or.reduce(made, axis=1)

    @cached_property
    def to_decision(self) -> tuple[Int32, Int32]:
        return self.distances(self.decided & ZERO > 0), self.distances(self.decided & ONE > 0)

    @cached_property
    def valence(self) -> Int64:
        return (self.to_decision[0] >= 0) * ZERO + (self.to_decision[1] >= 0) * ONE

    def valence_of(self, configuration: Configuration) -> int | None:
        number = self.number(configuration)
        return None if number < 0 else int(self.valence[number])

    def is_open(self, configuration: Configuration) -> bool:
        """Whether nobody has decided, and both decisions are possible."""
        number = self.number(configuration)
        return number >= 0 and self.valence[number] == BOTH and self.decided[number] == NONE

    def distances(self, goals: npt.NDArray[np.bool_]) -> Int32:
        """The fewest steps from each configuration to one of these, or −1. O(steps)."""
        counts = np.bincount(self.targets, minlength=len(self.rows))
        firsts, found = np.cumsum(counts) - counts, np.where(goals, 0, -1).astype(np.int32)
        level, n = np.flatnonzero(goals), 0
        while level.size:
            before, n = self.sources[join_ranges(firsts[level], counts[level])], n + 1
            found[before[found[before] < 0]] = n
            level = np.flatnonzero(found == n)
        return found


def all_inputs(processes: Processes) -> Iterator[tuple[int, ...]]:
    return product((0, 1), repeat=len(processes.binary.proposers(processes.ids)))


def graph_of(processes: Processes, most: int, progress: Callable[[int], None]) -> Graph:
    """Raises TooLargeError past `most` configurations."""
    numbers: dict[bytes, int] = {}
    waiting: list[Int32] = []

    def numbered(rows: Int32) -> Int32:
        first, inverse = _distinct(rows.T)
        distinct, n = np.ascontiguousarray(rows[first]), len(numbers)
        keys = distinct.view(f"V{distinct.itemsize * distinct.shape[1]}").ravel().tolist()
        found = np.array([numbers.setdefault(key, len(numbers)) for key in keys], np.int32)
        new = distinct[found >= n]
        waiting.extend(new[at : at + _AT_ONCE] for at in range(0, len(new), _AT_ONCE))
        return found[inverse]

    starts = [_normal(processes, processes.initial(inputs)) for inputs in all_inputs(processes)]
    numbered(np.array(starts, np.int32))
    sources, targets, n_done, n_cut = [], [], 0, 0
    for level in waiting:  # it grows
        progress(len(numbers))
        if len(numbers) > most:
            raise TooLargeError
        origins, rows = _successors(processes, level)
        rounds = _mapped(processes.rounds, rows.ravel()).reshape(rows.shape)
        renumbering = _mapped(processes.renumbering, *rounds.T)
        inside = renumbering != OUTSIDE
        columns = [
            _mapped(processes.renumbered, each, renumbering[inside]) for each in rows[inside].T
        ]
        targets.append(numbered(np.stack(columns, axis=1)))
        sources.append((origins[inside] + n_done).astype(np.int32))
        n_done, n_cut = n_done + len(level), n_cut + int((~inside).sum())
    order = np.argsort(ends := np.concatenate(targets), kind="stable")
    rows = np.concatenate(waiting)
    return Graph(processes, rows, numbers, np.concatenate(sources)[order], ends[order], n_cut)


def _normal(processes: Processes, configuration: Configuration) -> Configuration | None:
    renumbering = processes.renumbering(*map(processes.rounds, configuration))
    if renumbering == OUTSIDE:
        return None
    return tuple(processes.renumbered(process, renumbering) for process in configuration)


def _successors(processes: Processes, level: Int32) -> tuple[Int64, Int32]:
    """For every step from these configurations: the row that it starts in, and where it ends."""
    n = level.shape[1]
    distinct, inverse = np.unique(level.ravel(), return_inverse=True)
    steps = [processes.steps(process) for process in distinct.tolist()]
    counts = np.array([len(each) for each in steps])
    table = np.array([(after, *step.sent) for each in steps for step, after in each], np.int32)
    taken = table.reshape(-1, n + 1)[
        join_ranges((np.cumsum(counts) - counts)[inverse], counts[inverse])
    ]
    origins, places = np.divmod(np.repeat(np.arange(level.size), counts[inverse]), n)
    rows = level[origins]
    rows[np.arange(len(rows)), places] = taken[:, 0]
    received = _mapped(processes.received, rows.ravel(), taken[:, 1:].ravel())
    return origins, received.reshape(rows.shape)


def _distinct(columns: Sequence[Int32] | Int32) -> tuple[Int64, Int64]:
    """A place for each distinct row, and for each row which of these it equals."""
    key, room = np.zeros(len(columns[0]), np.int64), 1
    for column in columns:
        n = int(column.max(initial=0)) + 1
        if room * n >= 2**63:
            key, room = np.unique(key, return_inverse=True)[1], key.size
        key, room = key * n + column, room * n
    order = np.argsort(key)
    is_first = np.diff(key[order], prepend=-1) > 0
    inverse = np.empty_like(order)
    inverse[order] = np.cumsum(is_first) - 1
    return order[is_first], inverse


def _mapped(function: Callable[..., int], *columns: Int32) -> Int32:
    first, inverse = _distinct(columns)
    found = map(function, *(column[first].tolist() for column in columns))
    return np.fromiter(found, np.int32, first.size)[inverse]
