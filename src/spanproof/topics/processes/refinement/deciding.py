"""Decide a refinement: directly while that is cheap, and otherwise with reduction and antichains.

The specification is normalised on demand: a node is the set of states that one trace leads to.
The search visits pairs of an implementation state and a node, in order of trace length, not
counting τ. Deadlock and divergence are checked against a specification that allows every trace,
and determinism against the normal form of the process itself.

The problem is PSPACE-complete in the specification and linear in the implementation. When the
pairs and nodes outgrow the two systems, the search restarts with three optimisations:

1. Both systems are reduced together, by a bisimilarity that preserves the semantic model.
2. A pair is dropped if its state is a member of its node, because a state refines itself.
3. A pair is dropped if the same state was visited with a subset of its node, because the smaller
   set allows less. The remaining pairs form an antichain. This test is tried less often while it
   rarely succeeds.

None of them changes the verdict or the length of the counterexample. Determinism uses only the
first.

A system that is not fully explored grows breadth-first in stages, each four times the size of the
last, and is searched after each stage. A violation is final, however large the rest is. A search
that meets no unexplored state is a proof. Otherwise the systems whose frontier was met grow again.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import compress
from typing import Final, NamedTuple

from spanproof.arrays import Int32
from spanproof.topics.processes.bisimulation.quotients import quotient
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts, alphabet, united
from spanproof.topics.processes.refinement.counterexamples import Counterexample, Demand
from spanproof.topics.processes.refinement.prefixes import Growing, Prefix, System, known
from spanproof.topics.processes.refinement.product import NEVER, Problem, Product
from spanproof.topics.processes.refinement.replay import replay
from spanproof.topics.processes.refinement.views import tau_restored, tau_shown, ticked

Specification = System | Callable[[Lts], Lts]  # or one that is made to fit the implementation
_BUDGET_MIN: Final = 4096
_BYTES: Final = 24  # that a search starts with, for each state and transition


class Outcome(NamedTuple):
    """A finished search of `problem`, which was posed for `spec` and `impl`.

    If there are `classes`, the product is over a quotient: they give its state for each state
    of the problem's specification, then for each of its implementation.
    """

    spec: Prefix
    impl: Prefix
    problem: Problem
    product: Product
    classes: Int32 | None = None

    def counterexample(self, bounds: Bounds) -> Counterexample:
        """The offence in the implementation as it was given, replayed. Raises BoundError."""
        product = self.product
        events = product.events()
        shortest = min(product.frontier_levels) >= len(events)
        if self.classes is not None:
            product = Product(self.problem, bounds, only=events)
            product.run()
        found, n_given = product.counterexample(), self.impl.lts.n_states
        path = tuple(step for step in found.path if step[1] < n_given)  # `ticked` added the others
        found = replace(found, path=path, shortest=shortest)
        replay(found, self.spec, self.impl, self.problem.demand)
        return found


def decide(
    questions: Sequence[tuple[Specification, System]], demand: Demand, bounds: Bounds
) -> dict[int, Outcome]:
    """By the place of its (specification, implementation): an offence, or else a proof of each.

    Questions take turns, so that an endless one hides no offence in another. Raises BoundError.
    """
    proofs, unknown = {}, ""
    waiting = deque(enumerate(questions))
    growing: dict[int, list[tuple[Growing, int]]] = {}  # whose frontier was met, at which size
    while waiting:
        place, (spec, impl) = turn = waiting.popleft()
        try:
            if place in growing and all(s.n_expanded == n for s, n in growing[place]):
                _grow([system for system, _ in growing[place]])
            outcome = _attempt(spec, impl, demand, bounds)
        except BoundError as error:
            unknown = str(error)  # the error itself would keep the search's memory alive
            continue
        if outcome.product.offended:
            return {place: outcome}
        if met := _met(outcome, spec, impl):
            growing[place] = [(system, system.n_expanded) for system in met]
            waiting.append(turn)
        else:
            proofs[place] = outcome
    if unknown:
        raise BoundError(unknown)
    return proofs


def shortest_offence(
    spec: Specification, impl: System, demand: Demand, bounds: Bounds
) -> Counterexample | None:
    """`decide`; then systems grow on, for a while, where a frontier could hide a better offence."""
    outcome = decide([(spec, impl)], demand, bounds)[0]
    if not outcome.product.offended:
        return None
    enough = {s: s.n_expanded + s.patience for s in (spec, impl) if isinstance(s, Growing)}
    with suppress(BoundError):
        while met := [s for s in _met(outcome, spec, impl) if s.n_expanded < enough[s]]:
            if _unbeatable(outcome.product):
                break
            _grow(met, len(outcome.product.events()))
            outcome = _attempt(spec, impl, demand, bounds)
    return outcome.counterexample(bounds)


def _attempt(spec: Specification, impl: System, demand: Demand, bounds: Bounds) -> Outcome:
    """A search of what is known."""
    while True:
        of_impl = known(impl)
        of_spec = known(spec(of_impl.lts) if callable(spec) else spec)
        n_bytes = _BYTES * _size(of_spec.lts, of_impl.lts)
        bounds.check("checking", min(of_impl.lts.n_states, bounds.limit()), n_bytes)
        problem = _posed(of_spec, of_impl, demand)
        if of_spec.complete and of_impl.complete:
            return Outcome(of_spec, of_impl, problem, *_searched(problem, bounds))
        product = Product(problem, bounds)
        if not product.run(_budget(problem)):  # only whole systems can be reduced
            with suppress(BoundError):
                _grow(_unfinished((spec, impl)))
                continue
            product.run()
        return Outcome(of_spec, of_impl, problem, product)


def _met(outcome: Outcome, spec: Specification, impl: System) -> list[Growing]:
    """The systems whose frontier the search met."""
    met = [level != NEVER for level in outcome.product.frontier_levels]
    return _unfinished(compress((spec, impl), met))


def _unfinished(systems: Iterable[Specification]) -> list[Growing]:
    growing = dict.fromkeys(system for system in systems if isinstance(system, Growing))
    return [system for system in growing if system.n_expanded < system.n_states]


def _grow(systems: list[Growing], n_events: int | None = None) -> None:
    """Raises BoundError if none of them can grow."""
    refusals = []
    for system in systems:
        try:
            system.grow(n_events)
        except BoundError as error:
            refusals.append(str(error))
    if len(refusals) == len(systems):
        raise BoundError(refusals[0])


def _unbeatable(product: Product) -> bool:
    """Whether no frontier can hide an earlier offence, or one as early that takes precedence."""
    demand = product.problem.demand
    foremost = "divergence" if demand.divergence else demand.refusing or "trace"
    lead = min(product.frontier_levels) - len(product.events())
    return lead > 0 or (lead == 0 and product.counterexample().kind == foremost)


def _posed(spec: Prefix, impl: Prefix, demand: Demand) -> Problem:
    labels = alphabet(spec.lts, impl.lts)

    def seen(prefix: Prefix) -> Lts:
        lts = prefix.lts if prefix.lts.labels == labels else prefix.lts.over(labels)
        return tau_shown(lts) if not demand.weak else ticked(lts) if demand.refusing else lts

    return Problem(seen(spec), seen(impl), demand, spec.frontier, impl.frontier)


def _budget(problem: Problem) -> int:
    """Pairs and members of nodes that cost about as much as reducing both systems would."""
    return _BUDGET_MIN + _size(problem.spec, problem.impl)


def _size(*systems: Lts) -> int:
    return sum(lts.n_states + lts.n_transitions for lts in systems)


def _searched(problem: Problem, bounds: Bounds) -> tuple[Product, Int32 | None]:
    """A finished search of two whole systems, and their classes if they had to be reduced."""
    with suppress(BoundError):
        if (direct := Product(problem, bounds)).run(_budget(problem)):
            return direct, None
        del direct
    both, spec, impl = side_by_side(problem)
    reduced, classes = quotient(both, bisimilarity(problem.demand), bounds)
    of_spec, of_impl = (replace(reduced, initial=int(classes[state])) for state in (spec, impl))
    antichains = problem.demand.is_refinement
    product = Product(Problem(of_spec, of_impl, problem.demand), bounds, antichains=antichains)
    product.run()
    return product, classes


def side_by_side(problem: Problem) -> tuple[Lts, int, int]:
    """`united`, with the problem's table of labels."""
    if problem.demand.weak:
        return united(problem.spec, problem.impl)
    both, spec, impl = united(tau_restored(problem.spec), tau_restored(problem.impl))
    return tau_shown(both), spec, impl


def bisimilarity(demand: Demand) -> str:
    """The coarsest one that is quick to compute and keeps what the demand looks at."""
    if not demand.weak:
        return "strong"
    return "dp-branching" if demand.refusing or demand.divergence else "branching"
