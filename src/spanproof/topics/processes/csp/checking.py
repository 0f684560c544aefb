"""Assertions decided: a verdict, and for a failure a shortest counterexample, replayed."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import NamedTuple

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.csp.assertions import Assertion, Mistake
from spanproof.topics.processes.csp.behaviours import Behaviour, Replay
from spanproof.topics.processes.csp.compiler import Compiler
from spanproof.topics.processes.csp.components import Names
from spanproof.topics.processes.csp.machines import Space, Walk
from spanproof.topics.processes.csp.terms import Call, Term, Urgent
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.lts.labels import TAU, TICK
from spanproof.topics.processes.lts.runs import Step
from spanproof.topics.processes.lts.sources import ModelError
from spanproof.topics.processes.refinement import checks
from spanproof.topics.processes.refinement.counterexamples import Counterexample


class Component(NamedTuple):
    """A component's own events along a counterexample, and those it offers at the end."""

    name: str
    trace: list[str]
    loop: list[str]
    offers: list[str]


class Failure(NamedTuple):
    """A counterexample with every step, one round of its divergence, and each component's part."""

    process: str
    counterexample: Counterexample
    steps: tuple[Step, ...]
    loop: tuple[Step, ...]
    components: list[Component]


@dataclass(frozen=True, slots=True)
class Result:
    """`failure` is that of the check: an `assert not` has one if it holds.

    `visited` counts states and transitions of the process; `reason` names a bound.
    """

    assertion: Assertion
    verdict: Verdict
    failure: Failure | None = None
    visited: tuple[int, int] | None = None
    reason: str = ""


class Checker:
    """Checks assertions of one script, and shares compiled components between them."""

    def __init__(self, bounds: Bounds = DEFAULT, *, compress: bool = True) -> None:
        self._bounds, self._compress = bounds, compress
        self._compiler = Compiler(bounds, compress=compress)

    def check(self, assertion: Assertion) -> Result:
        """Unknown at a bound. Raises ModelError for an error that evaluation meets."""
        terms = [term for term in (assertion.process, assertion.specification) if term]
        waiting = assertion.tau_priority
        sides = [(p if waiting is None else Urgent(p, waiting), _name(p)) for p in terms]
        try:
            if assertion.check == "has trace":
                return self._followed(assertion, *sides[0])
            return self._compiler.ask(partial(self._searched, assertion), *sides)
        except BoundError as error:
            self._compiler = Compiler(self._bounds, compress=self._compress)  # frees its states
            return Result(assertion, Verdict.UNKNOWN, reason=str(error))

    def answer(self, assertion: Assertion | Mistake) -> Result | Mistake:
        """As `check`, but an error is an answer too."""
        try:
            return assertion if isinstance(assertion, Mistake) else self.check(assertion)
        except ModelError as error:
            self._compiler = Compiler(self._bounds, compress=self._compress)  # it is half built
            return Mistake(assertion.text, assertion.line, error)

    def _followed(self, assertion: Assertion, term: Term, name: str) -> Result:
        process = self._compiler.process(term, name)
        found = checks.has_trace(process, assertion.trace, assertion.model, self._bounds)
        if found is None:
            return _result(assertion, None)
        walk = Walk(process.initial, found.path, found.cycle)
        return _result(assertion, self._explained(name, found, walk))

    def _searched(self, assertion: Assertion, space: Space, *specification: Space) -> Result:
        system, model, bounds = space.system, assertion.model, self._bounds
        match assertion.check:
            case "refines":
                found = checks.refines(specification[0].system, system, model, bounds)
            case "deadlock free":
                found = checks.deadlock_free(system, model, bounds)
            case "deterministic":
                found = checks.deterministic(system, model, bounds)
            case _:
                found = checks.divergence_free(system, bounds)
        visited = system.n_expanded, system.prefix.lts.n_transitions
        if found is None:
            return _result(assertion, None, visited)
        walk = space.walk(found.path, found.cycle)
        return _result(assertion, self._explained(_name(assertion.process), found, walk), visited)

    def _explained(self, name: str, found: Counterexample, walk: Walk) -> Failure:
        behaviour = Replay(self._compiler.offers).behaviour(walk)
        offers = self._offers(walk.last)
        if found.kind not in ("trace", "divergence"):
            assert TICK in offers or offers <= set(found.offered), f"the semantics offers {offers}"
        positions = [s.position for act in behaviour.acts + behaviour.loop for s in act.shares]
        positions += [position for position, _ in behaviour.ends]
        names = Names(name, sorted(positions, key=lambda position: [i for i, _ in position]))
        steps, loop = (tuple(map(names.step, acts)) for acts in (behaviour.acts, behaviour.loop))
        return Failure(name, found, steps, loop, self._components(behaviour, names))

    def _components(self, behaviour: Behaviour, names: Names) -> list[Component]:
        found = {position: Component(name, [], [], []) for position, name in names.given.items()}
        for share in (s for act in behaviour.acts for s in act.shares if s.move.label != TAU):
            found[share.position].trace.append(share.move.label)
        for share in (s for act in behaviour.loop for s in act.shares):
            found[share.position].loop.append(share.move.label)
        for position, state in behaviour.ends:
            offers = found[position].offers
            offers[:] = sorted({*offers, *self._offers(state)})
        return list(found.values())

    def _offers(self, state: Term) -> set[str]:
        return set(self._compiler.offers.labels(state))


def _result(
    assertion: Assertion, failure: Failure | None, visited: tuple[int, int] | None = None
) -> Result:
    holds = (failure is not None) == assertion.negated
    return Result(assertion, Verdict.HOLDS if holds else Verdict.VIOLATED, failure, visited)


def _name(term: Term) -> str:
    return term.name() if isinstance(term, Call) and term.name else "the process"
