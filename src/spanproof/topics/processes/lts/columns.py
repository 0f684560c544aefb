"""A labelled transition system as columns: no Python object for a state or a transition."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from spanproof.arrays import Int32, Integers, Mask
from spanproof.kernels import lts_graph
from spanproof.kernels.components import strong_components
from spanproof.topics.processes.lts.labels import TAU, TICK


@dataclass(frozen=True, eq=False)
class Lts:
    """State s has the transitions offsets[s]:offsets[s+1] of `label` and `target`.

    `labels` names the labels, each once; label 0 is τ. A state's transitions are in no
    particular order and may repeat, until `tidy`. States need not be reachable.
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
        """From transitions in any order; those of one state keep theirs. O(n + m)."""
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
        """From (source, label, target), with at least `n_states` states."""
        ids = {TAU: 0}
        rows = [(s, ids.setdefault(a, len(ids)), t) for s, a, t in transitions]
        source, label, target = np.array(rows, np.int32).reshape(-1, 3).T
        last = int(max(source.max(initial=initial), target.max(initial=n_states - 1)))
        return Lts.of(tuple(ids), last + 1, source, label, target, initial)

    @property
    def n_states(self) -> int:
        """How many states it has."""
        return len(self.offsets) - 1

    @property
    def n_transitions(self) -> int:
        """How many transitions it has."""
        return len(self.target)

    @cached_property
    def source(self) -> Int32:
        """The state that each transition leaves."""
        return np.repeat(np.arange(self.n_states, dtype=np.int32), np.diff(self.offsets))

    @cached_property
    def ids(self) -> dict[str, int]:
        """The number of each label."""
        return {name: i for i, name in enumerate(self.labels)}

    @cached_property
    def transposed(self) -> Lts:
        """Every transition turned round: `target` holds predecessors."""
        return Lts.of(self.labels, self.n_states, self.target, self.label, self.source)

    @cached_property
    def taus(self) -> Lts:
        """The τ-transitions alone."""
        return self.where(self.label == 0)

    @cached_property
    def stable(self) -> Mask:
        """The states without τ."""
        return np.equal(np.diff(self.taus.offsets), 0)

    @cached_property
    def tau_components(self) -> Int32:
        """Each state's strongly connected component under τ; τ never leads to a higher number."""
        n, taus = self.n_states, self.taus
        component = np.full(n, -1, np.int32)
        scratch = np.zeros(n, np.int32), np.empty(n, np.int32), np.empty(3 * n, np.int32)
        strong_components(taus.offsets, taus.target, component, *scratch)
        return component

    @cached_property
    def on_tau_cycle(self) -> Mask:
        """The states that τ can lead back to."""
        taus, component = self.taus, self.tau_components
        found = np.zeros(self.n_states, np.bool_)
        found[taus.source[component[taus.source] == component[taus.target]]] = True
        return found

    @cached_property
    def divergent(self) -> Mask:
        """The states on or before a τ-cycle."""
        on = self.on_tau_cycle
        return self.taus.transposed.reached(on) if on.any() else on

    @cached_property
    def deadlocked(self) -> Mask:
        """The states without transitions, but for those that ✓ leads to."""
        found: Mask = np.diff(self.offsets) == 0
        found[self.target[self.label == self.ids.get(TICK, -1)]] = False
        return found

    @cached_property
    def deterministic(self) -> bool:
        """Whether no label, τ included, leads from a state to two."""
        tidy = self.tidy()
        return not np.any((np.diff(tidy.source) == 0) & (np.diff(tidy.label) == 0))

    def moves(self, state: int) -> list[tuple[str, int]]:
        """(label, target) of each transition of a state."""
        mine = slice(self.offsets[state], self.offsets[state + 1])
        pairs = zip(self.label[mine].tolist(), self.target[mine].tolist(), strict=True)
        return [(self.labels[a], t) for a, t in pairs]

    def transitions(self) -> list[tuple[int, str, int]]:
        """All of them as Python values, as `listed` takes them."""
        rows = zip(self.source.tolist(), self.label.tolist(), self.target.tolist(), strict=True)
        return [(s, self.labels[a], t) for s, a, t in rows]

    def where(self, kept: Mask) -> Lts:
        """With these transitions only."""
        before = np.zeros(self.n_transitions + 1, np.int32)
        np.cumsum(kept, out=before[1:])
        rows = np.flatnonzero(kept)
        return Lts(
            self.labels, before[self.offsets], self.label[rows], self.target[rows], self.initial
        )

    def hidden(self) -> Lts:
        """With every transition a τ: the bare graph."""
        return Lts((TAU,), self.offsets, np.zeros_like(self.label), self.target, self.initial)

    def breadth_first(self, starts: Sequence[int] | Integers) -> Int32:
        """The states that can be reached from these distinct ones, nearest first."""
        queue, seen = np.empty(self.n_states, np.int32), np.zeros(self.n_states, np.bool_)
        queue[: len(starts)], seen[starts] = starts, True
        return queue[: lts_graph.spread(self.offsets, self.target, len(starts), queue, seen)]

    def reached(self, starts: Mask) -> Mask:
        """The states that can be reached from these."""
        found = np.zeros(self.n_states, np.bool_)
        found[self.breadth_first(np.flatnonzero(starts))] = True
        return found

    def reachable(self) -> Lts:
        """The part that the initial state reaches, numbered breadth-first from 0."""
        order = self.breadth_first([self.initial])
        number = np.full(self.n_states, -1, np.int32)
        number[order] = np.arange(len(order), dtype=np.int32)
        part = self if len(order) == self.n_states else self.where(number[self.source] >= 0)
        return Lts.of(self.labels, len(order), number[part.source], part.label, number[part.target])

    def tidy(self) -> Lts:
        """Each state's transitions once, sorted by the label's number, then by target."""
        offsets, label, target = self.offsets.copy(), self.label.copy(), self.target.copy()
        keys = np.empty(int(np.diff(offsets).max(initial=0)), np.int64)
        m = lts_graph.tidy(offsets, label, target, keys)
        return Lts(self.labels, offsets, label[:m], target[:m], self.initial)

    def over(self, labels: Sequence[str]) -> Lts:
        """The same system with another table of labels, which has τ first and all of its own."""
        ids = {name: i for i, name in enumerate(labels)}
        number = np.array([ids[name] for name in self.labels], np.int32)
        return Lts(tuple(labels), self.offsets, number[self.label], self.target, self.initial)


def alphabet(*systems: Lts) -> tuple[str, ...]:
    """One table of labels for all: τ, then the others sorted."""
    return (TAU, *sorted({name for system in systems for name in system.labels[1:]}))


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
