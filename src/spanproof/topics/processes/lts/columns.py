"""A labelled transition system stored as arrays, with no object per state or transition."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.kernels import lts_graph
from spanproof.table.components import find_strong
from spanproof.topics.processes.lts.labels import TAU, TICK


@dataclass(frozen=True, eq=False)
class Lts:
    """A labelled transition system, stored as arrays.

    The transitions of state s are the entries `offsets[s]:offsets[s+1]` of `label` and `target`.
    `labels` lists the name of each label once, and label 0 is the internal action τ. A state's
    transitions are unordered and may repeat, unless you call `tidy`. States need not be reachable.
    """

    labels: tuple[str, ...]
    offsets: Int32
    label: Int32
    target: Int32
    initial: int = 0

    @staticmethod
    def of(
        labels: Sequence[str],
        n_states: int,
        source: Integers,
        label: Integers,
        target: Integers,
        initial: int = 0,
    ) -> Lts:
        """Build a system from arrays of transitions in any order.

        The transitions of each state keep their relative order. O(states + transitions).
        """
        offsets = np.zeros(n_states + 1, np.int32)
        given = [np.ascontiguousarray(column, np.int32) for column in (source, label, target)]
        by_label, by_target = np.empty_like(given[0]), np.empty_like(given[0])
        if lts_graph.by_source(*given, len(labels), offsets, by_label, by_target) >= 0:
            raise ValueError("a transition names a state or a label that does not exist")
        return Lts(tuple(labels), offsets, by_label, by_target, int(initial))

    @staticmethod
    def listed(
        transitions: Iterable[tuple[int, str, int]], n_states: int = 1, initial: int = 0
    ) -> Lts:
        """Build a system of at least `n_states` states from `(source, label, target)` tuples."""
        ids = {TAU: 0}
        rows = [(s, ids.setdefault(a, len(ids)), t) for s, a, t in transitions]
        source, label, target = np.array(rows, np.int32).reshape(-1, 3).T
        last = int(max(source.max(initial=initial), target.max(initial=n_states - 1)))
        return Lts.of(tuple(ids), last + 1, source, label, target, initial)

    @property
    def n_states(self) -> int:
        """The number of states."""
        return len(self.offsets) - 1

    @property
    def n_transitions(self) -> int:
        """The number of transitions."""
        return len(self.target)

    @cached_property
    def source(self) -> Int32:
        """The source state of each transition."""
        return np.repeat(np.arange(self.n_states, dtype=np.int32), np.diff(self.offsets))

    @cached_property
    def ids(self) -> dict[str, int]:
        """A mapping from each label's name to its number."""
        return {name: i for i, name in enumerate(self.labels)}

    @cached_property
    def transposed(self) -> Lts:
        """The system with every transition reversed, so that `target` contains predecessors."""
        return Lts.of(self.labels, self.n_states, self.target, self.label, self.source)

    @cached_property
    def taus(self) -> Lts:
        """The system with only its τ-transitions."""
        return self.where(self.label == 0)

    @cached_property
    def stable(self) -> Mask:
        """A mask of the states that have no outgoing τ-transition."""
        return np.equal(np.diff(self.taus.offsets), 0)

    @cached_property
    def tau_components(self) -> Int32:
        """The strongly connected component of each state, using only τ-transitions.

        A τ-transition never leads to a component with a higher number.
        """
        return find_strong(self.taus.offsets, self.taus.target)

    @cached_property
    def on_tau_cycle(self) -> Mask:
        """A mask of the states that lie on a cycle of τ-transitions."""
        taus, component = self.taus, self.tau_components
        found = np.zeros(self.n_states, np.bool_)
        found[taus.source[component[taus.source] == component[taus.target]]] = True
        return found

    @cached_property
    def divergent(self) -> Mask:
        """A mask of the states that are on a τ-cycle, or can reach one by τ-transitions."""
        on = self.on_tau_cycle
        return self.taus.transposed.reached(on) if on.any() else on

    @cached_property
    def deadlocked(self) -> Mask:
        """A mask of the states with no transitions, except those reached by termination (✓)."""
        found: Mask = np.diff(self.offsets) == 0
        found[self.target[self.label == self.ids.get(TICK, -1)]] = False
        return found

    @cached_property
    def deterministic(self) -> bool:
        """Whether each label, including τ, leads from each state to at most one state."""
        tidy = self.tidy()
        return not np.any((np.diff(tidy.source) == 0) & (np.diff(tidy.label) == 0))

    def moves(self, state: int) -> list[tuple[str, int]]:
        """Return the transitions of a state as `(label, target)` pairs."""
        mine = slice(self.offsets[state], self.offsets[state + 1])
        pairs = zip(self.label[mine].tolist(), self.target[mine].tolist(), strict=True)
        return [(self.labels[a], t) for a, t in pairs]

    def transitions(self) -> list[tuple[int, str, int]]:
        """Return all transitions as `(source, label, target)` tuples, as `listed` accepts them."""
        rows = zip(self.source.tolist(), self.label.tolist(), self.target.tolist(), strict=True)
        return [(s, self.labels[a], t) for s, a, t in rows]

    def where(self, kept: Mask) -> Lts:
        """Return the system with only the transitions that the mask selects."""
        before = np.zeros(self.n_transitions + 1, np.int32)
        np.cumsum(kept, out=before[1:])
        rows = np.flatnonzero(kept)
        return Lts(
            self.labels, before[self.offsets], self.label[rows], self.target[rows], self.initial
        )

    def hidden(self) -> Lts:
        """Return the system with every label replaced by τ, which leaves only its graph."""
        return Lts((TAU,), self.offsets, np.zeros_like(self.label), self.target, self.initial)

    def breadth_first(self, starts: Sequence[int] | Integers) -> Int32:
        """Return the states reachable from `starts`, nearest first. `starts` must be distinct."""
        queue, seen = np.empty(self.n_states, np.int32), np.zeros(self.n_states, np.bool_)
        queue[: len(starts)], seen[starts] = starts, True
        return queue[: lts_graph.spread(self.offsets, self.target, len(starts), queue, seen)]

    def reached(self, starts: Mask) -> Mask:
        """Return a mask of the states that are reachable from those in the mask `starts`."""
        found = np.zeros(self.n_states, np.bool_)
        found[self.breadth_first(np.flatnonzero(starts))] = True
        return found

    def reachable(self) -> Lts:
        """Return the part reachable from the initial state, renumbered breadth-first from 0."""
        order = self.breadth_first([self.initial])
        number = np.full(self.n_states, -1, np.int32)
        number[order] = np.arange(len(order), dtype=np.int32)
        part = self if len(order) == self.n_states else self.where(number[self.source] >= 0)
        return Lts.of(self.labels, len(order), number[part.source], part.label, number[part.target])

    def tidy(self) -> Lts:
        """Return the system with duplicate transitions removed.

        Each state's transitions are sorted by label number, and then by target.
        """
        offsets, label, target = self.offsets.copy(), self.label.copy(), self.target.copy()
        keys = np.empty(int(np.diff(offsets).max(initial=0)), np.int64)
        m = lts_graph.tidy(offsets, label, target, keys)
        return Lts(self.labels, offsets, label[:m], target[:m], self.initial)

    def over(self, labels: Sequence[str]) -> Lts:
        """Return the same system with a different table of labels.

        `labels` must start with τ, and contain all of this system's labels.
        """
        ids = {name: i for i, name in enumerate(labels)}
        number = np.array([ids[name] for name in self.labels], np.int32)
        return Lts(tuple(labels), self.offsets, number[self.label], self.target, self.initial)


def alphabet(*systems: Lts) -> tuple[str, ...]:
    """One table of labels for all: τ, then the others sorted."""
    return (TAU, *sorted({name: None for system in systems for name in system.labels[1:]}))


def united(left: Lts, right: Lts) -> tuple[Lts, int, int]:
    """Both as one system over their `alphabet`, left's states first; and the two initial states."""
    labels = alphabet(left, right)
    left, right = left.over(labels), right.over(labels)
    both = Lts(
        labels,
        np.concatenate([left.offsets, right.offsets[1:] + np.int32(left.n_transitions)]),
        np.concatenate([left.label, right.label]),
        np.concatenate([left.target, right.target + np.int32(left.n_states)]),
        left.initial,
    )
    return both, left.initial, left.n_states + right.initial
