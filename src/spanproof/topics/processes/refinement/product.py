"""The search of an implementation against a normal form, and the counterexample it ends with."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.kernels import refine_product as kernel
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.refinement.counterexamples import Counterexample, Demand, Path
from spanproof.topics.processes.refinement.normal import NormalForm
from spanproof.topics.processes.refinement.room import SLICE, Room

NEVER: Final = 1 << 40  # as a level
_NOWHERE: Final = np.zeros(0, np.bool_)
_BATCH: Final = 4096  # pairs whose nodes are expanded in one go
_MUST_OFFER: Final = {
    None: kernel.NOTHING,
    "deadlock": kernel.AN_EVENT,
    "refusal": kernel.AN_ACCEPTANCE,
    "nondeterminism": kernel.EVERY_EVENT,
}


class Problem(NamedTuple):
    """Two systems over one table of labels, and the states of each that are not explored yet."""

    spec: Lts
    impl: Lts
    demand: Demand
    spec_frontier: Mask = _NOWHERE
    impl_frontier: Mask = _NOWHERE


class Pairs(NamedTuple):
    """Columns of `kernels.refine_product`."""

    state: Int32
    node: Int32
    parent: Int32
    via: Int32
    cover: Int32
    acceptor: Int32
    link: Int32


class Product:
    """Breadth-first by the length of the trace; it goes no further where it meets a frontier.

    With `antichains`, the two systems must differ in their initial state alone. `only` confines
    the search to one trace, given as label numbers.
    """

    def __init__(
        self,
        problem: Problem,
        bounds: Bounds,
        *,
        antichains: bool = False,
        only: Sequence[int] = (),
    ) -> None:
        spec, impl, demand, spec_frontier, impl_frontier = problem
        self.problem, self.antichains, self._bounds = problem, antichains, bounds
        marks = _marks(spec, spec_frontier, demand.chaos)
        marks[np.diff(spec.offsets) == 0] |= kernel.STOPS
        if antichains:  # a bit for each state, so that most sets are told apart by their marks
            marks |= 1 << kernel.N_FLAGS + np.arange(spec.n_states, dtype=np.int64) % 59
        self.normal = NormalForm(spec, bounds, marks)
        self.impl = self.normal.system if antichains else impl.tidy()
        self._marks = _marks(impl, impl_frontier, demand.divergence)
        self._only = np.array(only, np.int32)
        room = 1 << (impl.n_states + 256).bit_length()
        self._pairs = Pairs(*np.zeros((len(Pairs._fields), room), np.int32))
        self._pairs.state[0] = impl.initial
        self._by_state = tuple(np.full((2, impl.n_states), -1, np.int32))
        self._slots = np.zeros(2 * room, np.int64)
        self._counts = counts = np.zeros(kernel.N_COUNTS, np.int64)
        counts[kernel.N_PAIRS], counts[kernel.OFFENCE] = 1, kernel.NO_OFFENCE
        counts[kernel.SPEC_OPEN] = counts[kernel.IMPL_OPEN] = NEVER

    @property
    def n_pairs(self) -> int:
        return int(self._counts[kernel.N_PAIRS])

    @property
    def pairs(self) -> Pairs:
        return Pairs._make(column[: self.n_pairs] for column in self._pairs)

    @property
    def offended(self) -> bool:
        return bool(self._counts[kernel.OFFENCE] != kernel.NO_OFFENCE)

    @property
    def frontier_levels(self) -> tuple[int, int]:
        """After how many events each frontier was met, the specification's first; or NEVER."""
        return int(self._counts[kernel.SPEC_OPEN]), int(self._counts[kernel.IMPL_OPEN])

    def run(self, budget: float = inf) -> bool:
        """Whether the search ends within a budget. Raises BoundError.

        A pair costs 1, and a member of a node as much as a state and its transitions.
        """
        cost = 1 + self.problem.spec.n_transitions / self.problem.spec.n_states
        while (status := self._advance()) != kernel.DONE:
            if self.n_pairs + cost * self.normal.n_members > budget:
                return False
            room = Room(self._bounds, "checking", self.n_pairs)
            if status == kernel.UNEXPANDED:
                start = self._counts[kernel.N_JUDGED]
                due = slice(start, min(start + _BATCH, self._counts[kernel.LEVEL_END]))
                self.normal.advance(self._pairs.node[due][self._pairs.cover[due] < 0])
            elif status == kernel.FULL:
                self._pairs = Pairs._make(map(room.doubled, self._pairs))
                self._slots = room.zeros(self._slots, 2 * len(self._slots))
                self._counts[kernel.N_HASHED] = 0
            else:
                room.check()
        return True

    def events(self) -> list[int]:
        """The label numbers of the trace before the offence."""
        return [label for label, _ in self._way() if label]

    def counterexample(self) -> Counterexample:
        """Of a search that ended `offended`."""
        offence, pair = self._counts[kernel.OFFENCE], self._counts[kernel.OFFENDER]
        state, node = int(self._pairs.state[pair]), int(self._pairs.node[pair])
        labels, kind, way = self.impl.labels, self.problem.demand.refusing, self._way()
        path = tuple((labels[label], target) for label, target in way)
        trace = tuple(labels[label] for label, _ in way if label)
        if offence == kernel.DIVERGENCE:
            cycle = _cycle(self.problem.impl, state)
            return Counterexample(kind="divergence", trace=trace, path=path, cycle=cycle)
        moves, allowed = dict(self.impl.moves(state)), tuple(self.normal.moves(node))
        if offence >= kernel.TRACE:
            event = labels[offence - kernel.TRACE]
            path += ((event, moves[event]),)
            return Counterexample(kind="trace", trace=(*trace, event), path=path, allowed=allowed)
        assert kind is not None
        found = Counterexample(kind=kind, trace=trace, path=path, offered=tuple(moves))
        if kind == "nondeterminism":
            event = next(event for event in allowed if event not in moves)
            return replace(found, trace=(*trace, event), refusal=(event,))
        if kind == "refusal":
            acceptances = tuple(self.normal.acceptances(node))
            refusal = sorted({event for each in acceptances for event in each} - moves.keys())
            return replace(found, refusal=tuple(refusal), acceptances=acceptances, allowed=allowed)
        return found

    def _advance(self) -> int:
        impl, normal, nodes = self.impl, self.normal, self.normal.nodes
        return kernel.search(
            impl.offsets, impl.label, impl.target, self._marks,
            normal.system.offsets, normal.system.label,
            nodes.begin, nodes.first, nodes.last, nodes.marks, normal.sets,
            *normal.edges, normal.acceptors,
            _MUST_OFFER[self.problem.demand.refusing], self.antichains, self._only, SLICE,
            *self._pairs, *self._by_state, self._slots, self._counts,
        )  # fmt: skip

    def _way(self) -> list[tuple[int, int]]:
        """(label, state) from the first pair to the offender."""
        way, pairs, pair = [], self._pairs, self._counts[kernel.OFFENDER]
        while pair:
            way.append(pair)
            pair = pairs.parent[pair]
        way.reverse()
        return list(zip(pairs.via[way].tolist(), pairs.state[way].tolist(), strict=True))


def _marks(lts: Lts, frontier: Mask, divergence: bool) -> Int64:
    marks = np.zeros(lts.n_states, np.int64)
    marks[np.flatnonzero(frontier)] = kernel.OPEN
    if divergence:
        marks[lts.on_tau_cycle] = kernel.DIVERGES
    return marks


def _cycle(lts: Lts, start: int) -> Path:
    """A shortest way by τ from a state on a τ-cycle back to it."""
    taus = lts.taus
    order = taus.breadth_first([start])
    rank = np.full(lts.n_states, lts.n_states)
    rank[order] = np.arange(len(order))
    nearest = np.full(lts.n_states, lts.n_states)  # the least rank of a predecessor
    np.minimum.at(nearest, taus.target, rank[taus.source])
    cycle = [start]
    while before := nearest[cycle[-1]]:
        cycle.append(int(order[before]))
    return tuple((TAU, state) for state in reversed(cycle))
