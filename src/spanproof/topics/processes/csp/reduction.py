"""Automatic compression, by divergence-preserving branching bisimilarity.

- A leaf of a network becomes a machine if exploring it alone is cheap. Otherwise it stays a term,
  which the search explores only as far as its context goes. Exploring it alone goes on at a
  fraction of the search's cost; if that ends, the search starts again with the machine.
- An inner network of machines that hides or links events becomes a machine, up to `NETWORK_MAX`
  states.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from spanproof.topics.processes.csp import terms as t
from spanproof.topics.processes.csp.compression import AUTOMATIC, Compressor
from spanproof.topics.processes.csp.formats import Format, Hole, is_network
from spanproof.topics.processes.csp.machines import At, Machine, OverBudgetError, Restart, Space
from spanproof.topics.processes.csp.packed import Strategy, TermSearch, Toolkit
from spanproof.topics.processes.csp.structure import bottom_up, operands, rebuilt
from spanproof.topics.processes.csp.terms import Term
from spanproof.topics.processes.lts.bounds import BoundError
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.process import Process
from spanproof.topics.processes.lts.sources import ModelError
from spanproof.topics.processes.refinement.prefixes import Unfolding

NETWORK_MAX: Final = 64_000  # states of a network that nobody asked to compress
_FIRST_WORK: Final = 3_000  # transitions and evaluated terms of a leaf, before the search begins
_VARIANTS_MAX: Final = 16  # machines for one place of a network that starts in many states
_STATES_PER_WORK: Final = 32  # packed states that earn one more
_EARLY_FACTOR: Final = 8  # in a small search, they earn so many times as much
_EARLY_WORK: Final = 64_000  # but no more than this for one instalment
_COMPOUND_COST: Final = 4  # work for a transition of a leaf in which a network runs


class _Leaf(Process[Term]):
    """A leaf explored alone, as far as the work that it has been given lasts."""

    def __init__(self, kit: Toolkit, state: Term) -> None:
        self.name, self.initial, self._kit = "a component", state, kit
        self.unfolding = Unfolding(self, kit.bounds)
        self.machine: Machine | None = None
        self.hopeless, self.has_tau, self.work = False, False, 0

    def moves(self, state: Term) -> Sequence[tuple[str, Term]]:
        labels = self._kit.offers.labels(state)
        self.has_tau |= TAU in labels
        cost = len(labels) + 1
        cost *= _COMPOUND_COST if self._kit.shapes.is_compound(state) else 1
        if cost > self.work:
            raise OverBudgetError("its work is spent")
        semantics, n_started = self._kit.semantics, self._kit.semantics.states.n_started
        moves = semantics.moves(state)
        self.work -= cost + semantics.states.n_started - n_started
        return list(dict.fromkeys(moves))


class Machines:
    """Makes machines of spaces, networks and leaves, and keeps them for all searches.

    Without `compress`, a leaf keeps its states and inner networks stay as they are.
    """

    def __init__(self, kit: Toolkit, *, compress: bool) -> None:
        self.kit, self.compress = kit, compress
        self._compressor = Compressor(kit.bounds)
        self._leaves: dict[Term, _Leaf] = {}
        self._networks: dict[Term, Term] = {}

    def of_space(self, function: str, space: Space, budget: int = sys.maxsize) -> Machine:
        """Raises ModelError and BoundError."""
        return Machine(self._compressor.system(function, space.whole(budget)), lambda: space)

    def of_network(
        self, function: str, tree: Term, name: str, budget: int = sys.maxsize
    ) -> Machine:
        """Of a network of machines. Raises BoundError, or Restart if it has too many rules."""
        try:
            holes, contents = self.kit.shapes.split(tree, is_network)
            flat = Format(holes, len(contents))
        except BoundError:
            raise Restart from None
        components = [lts for lts in flat.components if lts]
        for place, at in enumerate(contents):
            if isinstance(at, At) and at.state != components[place].initial:
                components[place] = replace(components[place], initial=at.state)

        def origin() -> Space:
            return TermSearch(self.kit, tree, name, Strategy()).space

        lts = self._compressor.network(
            function, components, flat.rules, lambda: origin().whole(budget)
        )
        return Machine(
            lts, origin, 1 + sum(at.machine.size for at in contents if isinstance(at, At))
        )

    def reduce_network(self, tree: Term) -> Term:
        """A network of machines as one machine, or itself if it is too large."""
        if tree not in self._networks:
            try:
                reduced = self.of_network(AUTOMATIC, tree, "a component", NETWORK_MAX).initial
            except (BoundError, Restart):
                reduced = tree
            self._networks[tree] = reduced
        return self._networks[tree]

    def leaf(self, state: Term) -> _Leaf:
        """With its machine, if the work so far was enough."""
        if state not in self._leaves:
            self._leaves[state] = leaf = _Leaf(self.kit, state)
            self.explore(leaf, _FIRST_WORK)
        return self._leaves[state]

    def explore(self, leaf: _Leaf, work: int) -> bool:
        """Spend more work on a leaf. Returns whether it has a machine now."""
        if not (leaf.machine or leaf.hopeless):
            leaf.work += work
            space = Space(leaf.unfolding, leaf.unfolding.states.__getitem__)
            try:
                leaf.machine = self.of_space(AUTOMATIC if self.compress else "explicate", space)
            except OverBudgetError:
                pass
            except (ModelError, BoundError):  # which its context may never reach
                leaf.hopeless = True
        return leaf.machine is not None


class Starts:
    """The networks that start in one process, and which of their leaves must stay terms.

    `set?x -> (P ||| Memory(x))` starts one network in many states. With a machine for each
    `Memory(x)`, each would have its own copy of all later states.
    """

    def __init__(self, machines: Machines) -> None:
        self._machines = machines
        self._shapes: dict[Term, Term] = {}
        self._first: dict[Term, Term] = {}  # by its shape
        self._variants: dict[tuple[Term, Term], set[Term]] = {}  # by (first network, a leaf of it)
        self._varying: set[tuple[Term, Term]] = set()

    def find_varying(self, network: Term) -> set[Term]:
        """Its leaves that stay terms. Raises Restart if an earlier network had a machine there."""
        shape = bottom_up(network, _in_network, self._anonymise, self._shapes)
        first, n_known = self._first.setdefault(shape, network), len(self._varying)
        pairs = list(_pair_leaves(first, network))
        for old, new in pairs:
            if old is not new and (place := (first, old)) not in self._varying:
                (variants := self._variants.setdefault(place, {old})).add(new)
                if len(variants) > _VARIANTS_MAX or self._overlap(old, new):
                    self._varying.add(place)
        if len(self._varying) > n_known:
            raise Restart(again=True)
        return {new for old, new in pairs if (first, old) in self._varying}

    def _overlap(self, old: Term, new: Term) -> bool:
        if isinstance(old, At) or isinstance(new, At):
            return False
        ours, theirs = (self._machines.leaf(state).unfolding.states for state in (old, new))
        return not (set(ours) - {t.STOP, t.SKIP, t.OMEGA}).isdisjoint(theirs)

    def _anonymise(self, node: Term, parts: list[Term]) -> Term:
        return self._machines.kit.shapes.states.made(rebuilt(node, parts)) if parts else Hole(0)


class Reduction:
    """Reduces the processes that start in one search. With `starts`, also below other operators."""

    def __init__(self, machines: Machines, starts: Starts | None = None) -> None:
        self._machines, self._starts, self._shapes = machines, starts, machines.kit.shapes
        self._reduced: dict[Term, Term] = {}
        self._unreduced: set[Term] = set()  # networks that are too large to compress
        self.waiting: dict[Term, _Leaf] = {}  # leaves that have no machine

    def reduce(self, state: Term) -> Term:
        """The outermost operator is left alone, since a check may not need all of its states.

        Once a network has a lazy leaf, later ones may start inside it, and are reduced whole.
        """
        if state not in self._reduced and self._shapes.is_compound(state):
            terms = self._find_varying(state)
            root = None if self.waiting else state
            below, combine = partial(self._below, terms), partial(self._combine, root)
            self._reduced[state] = bottom_up(state, below, combine, {})
        return self._reduced.get(state, state)

    def catch_up(self, n_states: int) -> None:
        """Raises Restart if the work that so many states earn gives a leaf its machine."""
        work = n_states // _STATES_PER_WORK
        if any(leaf.has_tau for leaf in self.waiting.values()):  # which is what compresses well
            work = max(work, min(_EARLY_FACTOR * work, _EARLY_WORK))
        if self.explore_leaves(work):
            raise Restart(again=True)

    def explore_leaves(self, work: int) -> bool:
        """Share work among the leaves without a machine. Returns whether one has it now."""
        leaves = [leaf for leaf in self.waiting.values() if not leaf.hopeless]
        return sum(self._machines.explore(leaf, work // len(leaves)) for leaf in leaves) > 0

    def _find_varying(self, state: Term) -> set[Term]:
        return self._starts.find_varying(state) if self._starts and is_network(state) else set()

    def _below(self, terms: set[Term], node: Term) -> Sequence[Term]:
        if is_network(node):
            return [self._compile(terms, part) for part in operands(node)]
        if not (self._starts and self._shapes.is_compound(node)):
            return ()
        for operand in operands(node):
            terms |= self._find_varying(operand)
        return operands(node)

    def _compile(self, terms: set[Term], part: Term) -> Term:
        if is_network(part) or part in terms:
            return part
        if machine := (leaf := self._machines.leaf(part)).machine:
            return machine.initial
        self.waiting[part] = leaf
        return part

    def _combine(self, root: Term | None, node: Term, parts: list[Term]) -> Term:
        if not parts:
            return node
        tree = self._shapes.states.made(rebuilt(node, parts))
        if all(is_network(part) and part not in self._unreduced for part in parts):
            if node is root or not (self._machines.compress and _hides(tree)):
                return tree
            if (reduced := self._machines.reduce_network(tree)) is not tree:
                return reduced
        self._unreduced.add(tree)
        return tree


def _in_network(state: Term) -> Sequence[Term]:
    return operands(state) if is_network(state) else ()


def _pair_leaves(one: Term, other: Term) -> Iterator[tuple[Term, Term]]:
    """The leaves in equal places of two networks of one shape, each pair once."""
    pairs = [(one, other)]
    seen = set(pairs)
    for pair in pairs:
        below = list(zip(*map(_in_network, pair), strict=True))
        if not below:
            yield pair
        pairs += [new for new in dict.fromkeys(below) if new not in seen]
        seen.update(below)


def _hides(tree: Term) -> bool:
    return isinstance(tree.sync, t.Links) if isinstance(tree, t.Parallel) else type(tree) is t.Hide
