"""Compressions that are not bisimulations (Roscoe et al., Hierarchical compression, TACAS 1995).

All of them preserve traces, stable failures and divergences, so they are sound in every model.
The paper marks states with their minimal acceptances and with divergence. Here the result is an
ordinary transition system: a marked state has a τ to an extra stable state for each acceptance,
and a τ to itself if it diverges. All functions raise BoundError.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.topics.processes.bisimulation.quotients import partition, quotient
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.process import Process, explore
from spanproof.topics.processes.refinement.normal import NormalForm
from spanproof.topics.processes.refinement.views import ticked


def tau_loop_factor(lts: Lts, bounds: Bounds = DEFAULT) -> Lts:
    """States that reach each other by τ become one, which keeps a τ to itself."""
    bounds.check("compressing", lts.n_states)
    return _mapped(lts, lts.tau_components)


def normal(lts: Lts, bounds: Bounds = DEFAULT) -> Lts:
    """The least normal form: a trace leads to one marked state. Exponential at worst."""
    lts = _reduced(lts, bounds)
    if lts.stable.all() and _is_deterministic(lts):
        return lts
    return quotient(_Marked(lts, bounds).lts(bounds), "strong", bounds)[0].reachable()


def diamond(lts: Lts, bounds: Bounds = DEFAULT) -> Lts:
    """Each state takes over the events and marks of all that it reaches by τ. Of the targets of
    an event, those are dropped that another reaches by τ.
    """
    lts = _reduced(lts, bounds)
    return lts if lts.stable.all() else _Diamond(lts, bounds).lts(bounds)


def model_compress(lts: Lts, bounds: Bounds = DEFAULT) -> Lts:
    """One state for all that have the same traces, failures and divergences."""
    lts = _reduced(lts, bounds)
    forms, places = explore(marked := _FromEveryState(lts, bounds), bounds)
    meaning = dict(zip(places, partition(forms, "strong", bounds).tolist(), strict=True))
    block = np.array([meaning[place] for place in marked.starts], np.int32)
    # The last of a block in the order of τ stands for it, so no new τ-cycle arises.
    order = np.argsort(lts.tau_components, kind="stable")
    chosen = np.zeros(lts.n_states, np.bool_)
    chosen[order[np.unique(block[order], return_index=True)[1]]] = True
    return _mapped(lts.where(chosen[lts.source]), block)


def _reduced(lts: Lts, bounds: Bounds) -> Lts:
    """An equal system, tidy, whose only τ-cycles are loops, and in which ✓ is an event."""
    return quotient(ticked(lts), "dp-branching", bounds)[0].reachable().tidy()


def _is_deterministic(tidy: Lts) -> bool:
    return bool((np.diff(tidy.source) | np.diff(tidy.label)).all())


def _mapped(lts: Lts, image: Int32) -> Lts:
    """The reachable part after each state has been replaced by its image."""
    columns = image[lts.source], lts.label, image[lts.target]
    return Lts.of(lts.labels, int(image.max()) + 1, *columns, image[lts.initial]).tidy().reachable()


class _Place(NamedTuple):
    """A node of the normal form, or the stable state for one of its acceptances."""

    node: int
    acceptance: tuple[str, ...] | None = None


class _Marked(Process[_Place]):
    """The normal form with its marks, as a process."""

    name, initial = "a compression", _Place(0)

    def __init__(self, lts: Lts, bounds: Bounds) -> None:
        self._normal = NormalForm(lts, bounds, lts.on_tau_cycle.astype(np.int64))
        self._after: dict[int, dict[str, int]] = {}

    def moves(self, state: _Place) -> Sequence[tuple[str, _Place]]:
        node, events = state
        taus = []
        if events is None:
            self._after[node] = self._normal.moves(node)
            events = tuple(sorted(self._after[node]))
            acceptances, diverges = self._normal.acceptances(node), self._normal.nodes.marks[node]
            if diverges or acceptances != [events]:
                taus = [_Place(node, each) for each in acceptances] + [state] * bool(diverges)
        visible = [(e, _Place(to)) for e in events for to in self._parts(self._after[node][e])]
        return [(TAU, place) for place in taus] + visible

    def _parts(self, node: int) -> list[int]:
        """The nodes that stand for this one as the target of an event."""
        return [node]


class _Diamond(_Marked):
    """Only closures of single states are nodes, so there are no more nodes than states."""

    def __init__(self, lts: Lts, bounds: Bounds) -> None:
        super().__init__(lts, bounds)
        onward = lts.taus.where(lts.taus.source != lts.taus.target)
        self._offsets, self._target = onward.offsets.tolist(), onward.target.tolist()
        self._known: dict[int, list[int]] = {}

    def _parts(self, node: int) -> list[int]:
        if node not in self._known:
            members, offsets = self._normal.members(node).tolist(), self._offsets
            entered = {t for s in members for t in self._target[offsets[s] : offsets[s + 1]]}
            foremost = np.array([state for state in members if state not in entered])
            self._known[node] = self._normal.closures(foremost).tolist()
        return self._known[node]


class _FromEveryState(_Marked):
    """With a new initial state that leads to `starts`, the normal form of each state."""

    initial = _Place(-1)

    def __init__(self, lts: Lts, bounds: Bounds) -> None:
        super().__init__(lts, bounds)
        self.starts = list(map(_Place, self._normal.closures(np.arange(lts.n_states)).tolist()))

    def moves(self, state: _Place) -> Sequence[tuple[str, _Place]]:
        if state == self.initial:
            return [(TAU, place) for place in self.starts]
        return super().moves(state)
