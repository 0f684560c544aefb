"""State spaces that are built in instalments, so that a check can end before they do."""

from __future__ import annotations

import gc
from abc import ABC, abstractmethod
from array import array
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final, Generic, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask, distinct
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.process import Process, State

_GROWTH: Final = 4
_LARGE: Final = 65_536  # states
PATIENCE: Final = 256  # first instalments to spend on a shorter trace, if no bound is given
_CHECK_EVERY: Final = 2048  # transitions
_ALLOCATIONS: Final = 100_000  # of objects, between two garbage collections


class Prefix(NamedTuple):
    """A part of a system. The transitions of the `frontier` are not known: `lts` has none."""

    lts: Lts
    frontier: Mask

    @property
    def complete(self) -> bool:
        return not self.frontier.any()


class Log(NamedTuple):
    """Transitions as found, from row 1 on: state s has first[s]:last[s], or 0:0 so far."""

    first: Int32
    last: Int32
    label: Int32
    target: Int32

    def of(self, states: Int32 | slice) -> tuple[Int32, Int32, Int32]:
        """Offsets, labels and targets of these states' transitions."""
        first, last = self.first[states], self.last[states]
        offsets = np.zeros(len(first) + 1, np.int32)
        np.cumsum(last - first, out=offsets[1:])
        shift = first - offsets[:-1]
        if ((shift == 1) | (first == 0)).all():  # they were found in this order
            return offsets, self.label[1 : offsets[-1] + 1], self.target[1 : offsets[-1] + 1]
        rows = shift.repeat(last - first) + np.arange(offsets[-1], dtype=np.int32)
        return offsets, self.label[rows], self.target[rows]


class Growing(ABC):
    """An exploration from state 0. States keep their numbers, so many checks can share one."""

    first_instalment: int  # states

    def __init__(self, bounds: Bounds) -> None:
        self._bounds, self.n_expanded = bounds, 0
        self._prefix: Prefix | None = None

    @property
    @abstractmethod
    def n_states(self) -> int:
        """How many are known, the frontier included."""

    @property
    @abstractmethod
    def labels(self) -> tuple[str, ...]:
        """Those of the log."""

    @abstractmethod
    def logged(self) -> Log:
        """Valid until the next expansion."""

    @abstractmethod
    def _expand(self, states: Int32) -> None:
        """Expand those that need it, in turn, until one is not known by then. Raises BoundError."""

    @property
    def prefix(self) -> Prefix:
        """What is known so far, each transition once."""
        if self._prefix is None:
            log, states = self.logged(), slice(self.n_states)
            self._prefix = Prefix(Lts(self.labels, *log.of(states)).tidy(), log.first[states] == 0)
        return self._prefix

    @property
    def patience(self) -> int:
        """How many more states it is worth to show that a counterexample is the shortest."""
        return self._bounds.states or PATIENCE * self.first_instalment

    def lts(self) -> Lts:
        """The whole state space. Raises BoundError."""
        while self.n_expanded < self.n_states:
            self.grow()
        return self.prefix.lts

    def grow(self, n_events: int | None = None) -> None:
        """One more instalment, or the part that the bounds allow; BoundError if that is none.

        Breadth-first; or only the states behind at most `n_events` events, the fewest first.
        """
        before, self._prefix = self.n_expanded, None
        goal = min(max(self.first_instalment, _GROWTH * before), self._bounds.limit() + 1)
        try:
            if n_events is None:
                self._expand(np.arange(goal, dtype=np.int32))
                if goal >= _LARGE and 0 < self.n_states - self.n_expanded < goal // 32:
                    # The end may be near, and to reach it costs less than one more check.
                    self._expand(np.arange(goal, goal + goal // 4, dtype=np.int32))
            else:
                self._expand_within(n_events, goal)
        except BoundError:
            if self.n_expanded == before:
                raise

    def _expand_within(self, n_events: int, goal: int) -> None:
        seen, wave = np.zeros(0, np.bool_), np.zeros(1, np.int32)
        for _ in range(n_events + 1):
            after_event = [wave[:0]]
            while wave.size and self.n_expanded < goal:
                if len(seen) < self.n_states:
                    seen = np.pad(seen, (0, self.n_states))
                wave = distinct(wave[~seen[wave]])
                seen[wave] = True
                self._expand(wave[:goal])
                label, target = map(np.copy, self.logged().of(wave)[1:])
                after_event.append(target[label != 0])
                wave = target[label == 0]
            wave = np.concatenate(after_event)


System = Lts | Growing


def known(system: System) -> Prefix:
    """The part of a system that is there, which is at least its first instalment."""
    if isinstance(system, Lts):
        return Prefix(system, np.zeros(system.n_states, np.bool_))
    if not system.n_expanded:
        system.grow()
    return system.prefix


class Unfolding(Growing, Generic[State]):
    """Any process in instalments; `states` holds the term of each number."""

    first_instalment = 256

    def __init__(self, process: Process[State], bounds: Bounds = DEFAULT) -> None:
        super().__init__(bounds)
        self._process, self.states = process, [process.initial]
        self._numbers, self._labels = {process.initial: 0}, {TAU: 0}
        self._columns = [array("i", [0]) for _ in Log._fields]
        self._due = _CHECK_EVERY

    @property
    def n_states(self) -> int:
        return len(self.states)

    @property
    def labels(self) -> tuple[str, ...]:
        return tuple(self._labels)

    def logged(self) -> Log:
        return Log._make(np.frombuffer(column, np.int32) for column in self._columns)

    def _expand(self, states: Int32) -> None:
        first, last, label, target = self._columns
        terms, numbers, labels = self.states, self._numbers, self._labels
        moves, limit = self._process.moves, self._bounds.limit(terms=True)
        with _rare_collections():
            for state in states.data:
                if state >= (n_states := len(terms)):
                    return
                if first[state]:
                    continue
                if (row := len(target)) > self._due or n_states > limit:
                    self._bounds.check(f"exploring {self._process.name}", n_states, terms=True)
                    self._due = row + _CHECK_EVERY
                for name, successor in moves(terms[state]):
                    if (number := numbers.setdefault(successor, n_states)) == n_states:
                        n_states += 1
                        terms.append(successor)
                        first.append(0)
                        last.append(0)
                    label.append(labels.setdefault(name, len(labels)))
                    target.append(number)
                first[state], last[state] = row, len(target)
                self.n_expanded += 1


@contextmanager
def _rare_collections() -> Iterator[None]:
    """States are kept, so Python's search for garbage among them would only take time."""
    usual = gc.get_threshold()
    if not 0 < usual[0] < _ALLOCATIONS:
        yield
        return
    gc.set_threshold(_ALLOCATIONS, *usual[1:])
    try:
        yield
    finally:
        gc.set_threshold(*usual)
