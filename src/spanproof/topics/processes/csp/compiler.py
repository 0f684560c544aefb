"""Compile a term to its state space: packed states where its shape is fixed, terms elsewhere.

A network is a tree of parallel, hiding and renaming. Its leaves are explored separately and become
machines, the tree becomes a list of synchronisation rules, and a kernel explores states that have
a bit field for each machine. If a leaf is finite, or free of errors, only in its context, the
operational semantics explores the whole term instead.

Automatic compression reduces these by divergence-preserving branching bisimilarity:

- every leaf of a network;
- every inner network that hides or links events, up to `_AUTOMATIC_BUDGET` states;
- the first `_FOLDS_MAX` networks that start inside a sequential process, as in `a -> (P ||| Q)`.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, TypeVar

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.compression import AUTOMATIC, Compressor
from spanproof.topics.processes.csp.flattening import Flat
from spanproof.topics.processes.csp.machines import At, Machine, OverBudgetError, Space, unchanged
from spanproof.topics.processes.csp.semantics import CHASING, Semantics
from spanproof.topics.processes.csp.states import States
from spanproof.topics.processes.csp.structure import bottom_up, is_flat, operands, rebuilt
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.csp.watchdogs import watchdog
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.process import Process
from spanproof.topics.processes.lts.sources import ModelError
from spanproof.topics.processes.refinement.prefixes import Unfolding

_Answer = TypeVar("_Answer")
_LEAF_BUDGETS: Final = (1_000, 16_000, 64_000, 256_000)  # states of a leaf, in successive attempts
_AUTOMATIC_BUDGET: Final = 64_000  # states of a network that nobody asked to compress
_FOLDS_MAX: Final = 64  # networks below one sequential process that become machines
_NESTING_MAX: Final = 12  # compressions that start while another one explores
_LAZY: Final = {"lazynorm": "normal", "lazyenumerate": "explicate"}


class Compiler:
    """With `compress`, leaves and networks that hide events are reduced before they are composed.

    Without it, a space has the states of the semantics. Work is shared between terms.
    """

    def __init__(self, bounds: Bounds = DEFAULT, *, compress: bool = True) -> None:
        self.bounds, self._compress = bounds, compress
        self._states = States(self._applied, bounds)
        self.semantics = Semantics(self._states, bounds)
        self._compressor = Compressor(bounds)
        self._compiled: dict[Term, Term] = {}
        self._too_large: set[Term] = set()
        self._compressing: list[Term] = []

    def ask(self, question: Callable[..., _Answer], *processes: tuple[Term, str]) -> _Answer:
        """Ask a question of the spaces of some (term, name). Raises ModelError and BoundError.

        If it reaches a bound, it is asked again while there is a better space to try.
        """
        attempts = [self._spaces(self._states.start(term), name) for term, name in processes]
        spaces = [next(attempt) for attempt in attempts]
        while True:
            try:
                return question(*spaces)
            except BoundError:
                better = [next(*pair) for pair in zip(attempts, spaces, strict=True)]
                if better == spaces:
                    raise
                spaces = better

    def machine(self, function: str, term: Term, name: str) -> Machine:
        """A whole process, compressed. Raises ModelError and BoundError."""
        state = self._states.start(term)
        if flat := self._small_leaves(state):
            return self._of_network(function, flat, name)
        return self.ask(partial(self._of_space, function), (state, name))

    def process(self, term: Term, name: str) -> Process[Term]:
        """On the fly over compiled components, for a search that follows one trace."""
        state = self._states.start(term)
        flat = self._small_leaves(state)
        return _Folded(self.semantics, flat.tree if flat else state, name, unchanged)

    def _spaces(self, state: Term, name: str) -> Iterator[Space]:
        """Spaces of one process. All but the last are provisional."""
        if not _is_network(state):
            yield self._unfolded(state, name, self._folding() if self._compress else unchanged)
            return
        for budget in _LEAF_BUDGETS:
            try:
                flat = self._flat(state, budget)
            except OverBudgetError:
                yield self._unfolded(state, name, limit=budget // 2)
            except (ModelError, BoundError):
                break
            else:
                yield flat.space(name, self.bounds)
                return
        yield self._unfolded(state, name)

    def _unfolded(
        self, state: Term, name: str, fold: Callable[[Term], Term] = unchanged, limit: int = 0
    ) -> Space:
        bounds = replace(self.bounds, states=limit) if limit else self.bounds
        unfolding = Unfolding(_Folded(self.semantics, state, name, fold), bounds)
        return Space(unfolding, unfolding.states.__getitem__, fold, provisional=limit > 0)

    def _small_leaves(self, state: Term) -> Flat | None:
        """The state as a network, if it is one and its leaves are quickly explored."""
        try:
            return self._flat(state, _LEAF_BUDGETS[0]) if _is_network(state) else None
        except (ModelError, BoundError):
            return None

    def _flat(self, network: Term, budget: int) -> Flat:
        """A network over machines; the root is left alone, since a check may not need all of it."""
        compiled = partial(self._component, budget)
        parts = [bottom_up(p, _in_network, compiled, self._compiled) for p in operands(network)]
        return Flat(self._states.made(rebuilt(network, parts)), self._states)

    def _component(self, budget: int, state: Term, parts: list[Term]) -> Term:
        if isinstance(state, At):
            return state
        if not parts:
            function = AUTOMATIC if self._compress else "explicate"
            return self._of_space(function, self._unfolded(state, "a component"), budget).initial
        tree = self._states.made(rebuilt(state, parts))
        if not self._too_large.isdisjoint(parts):
            self._too_large.add(tree)
        elif self._compress and _hides(tree):
            try:
                flat = Flat(tree, self._states)
                return self._of_network(AUTOMATIC, flat, "a component", _AUTOMATIC_BUDGET).initial
            except BoundError:
                self._too_large.add(tree)
        return tree

    def _of_space(self, function: str, space: Space, budget: int = sys.maxsize) -> Machine:
        return Machine(self._compressor.system(function, space.whole(budget)), lambda: space)

    def _of_network(
        self, function: str, flat: Flat, name: str, budget: int = sys.maxsize
    ) -> Machine:
        origin = partial(flat.space, name, self.bounds)
        lts = self._compressor.network(function, flat, lambda: origin().whole(budget))
        return Machine(lts, origin, 1 + flat.size)

    def _folding(self) -> Callable[[Term], Term]:
        """Puts machines for the networks that start below other operators, as in `a -> (P ||| Q)`.

        It stops at the first that is too large: each of its states would be another network.
        """
        n_left = _FOLDS_MAX

        def folded(state: Term, parts: list[Term]) -> Term:
            nonlocal n_left
            if n_left and isinstance(_core(state), t.Parallel):
                machine = self._if_small(AUTOMATIC, state, self.bounds.limit(terms=True))
                n_left = n_left - 1 if machine else 0
                return machine.initial if machine else state
            return self._states.made(rebuilt(state, parts)) if parts else state

        return partial(bottom_up, below=_above_network, combine=folded, done={})

    def _if_small(self, function: str, state: Term, budget: int) -> Machine | None:
        """A process compressed, unless it is large or has an error that may never be reached."""
        try:
            if not _is_network(state):
                space = self._unfolded(state, "a component")
                return self._of_space(function, space, _LEAF_BUDGETS[0])
            flat = self._flat(state, _LEAF_BUDGETS[0])
            return self._of_network(function, flat, "a component", budget)
        except (ModelError, BoundError):
            return None

    def _applied(self, term: t.Compressed | t.Watchdog) -> Term:
        """The meaning of a function of processes. A compression inside itself is the identity."""
        if isinstance(term, t.Watchdog):
            if term in self._compressing or len(self._compressing) > 2 * _NESTING_MAX:
                raise BoundError("a process calls itself inside a watchdog")
        elif term.function in CHASING:
            return term
        elif term in self._compressing or len(self._compressing) > _NESTING_MAX:
            return term.process
        self._compressing.append(term)
        try:
            if isinstance(term, t.Watchdog):
                return watchdog(term, self.machine("normal", term.process, "a watchdog").lts)
            if term.function in _LAZY:
                machine = self._if_small(_LAZY[term.function], term.process, _AUTOMATIC_BUDGET)
                return machine.initial if machine else term.process
            name = f"the argument of {term.function}"
            return self.machine(term.function, term.process, name).initial
        finally:
            self._compressing.pop()


class _Folded(Process[Term]):
    def __init__(
        self, semantics: Semantics, state: Term, name: str, fold: Callable[[Term], Term]
    ) -> None:
        self.name, self.initial, self._semantics, self._fold = name, fold(state), semantics, fold

    def moves(self, state: Term) -> Sequence[tuple[str, Term]]:
        moves, fold = self._semantics.moves(state), self._fold
        if fold is not unchanged:
            moves = [(label, to if is_flat(to) else fold(to)) for label, to in moves]
        return list(dict.fromkeys(moves)) if len(moves) > 1 else moves


def _core(state: Term) -> Term:
    while isinstance(state, t.Hide | t.Rename):
        state = state.process
    return state


def _is_network(state: Term) -> bool:
    return isinstance(_core(state), t.Parallel | At)


def _in_network(state: Term) -> Sequence[Term]:
    return operands(state) if _is_network(state) else ()


def _above_network(state: Term) -> Sequence[Term]:
    """Stops at chasing and priority too: they see τ, so nothing below them may be reduced."""
    ends = _is_network(state) or isinstance(state, t.Compressed | t.Urgent)
    return () if ends else operands(state)


def _hides(tree: Term) -> bool:
    return isinstance(tree.sync, t.Links) if isinstance(tree, t.Parallel) else type(tree) is t.Hide
