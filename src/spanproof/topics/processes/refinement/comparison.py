"""Comparison by traces, failures and divergences: a trace for a "no", a relation for a "yes"."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.findings.durations import plural
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.lts.answers import Answer, Question, Related, Side
from spanproof.topics.processes.lts.bounds import DEFAULT, BoundError, Bounds
from spanproof.topics.processes.refinement.audit import audit
from spanproof.topics.processes.refinement.counterexamples import Demand
from spanproof.topics.processes.refinement.deciding import Outcome, bisimilarity, decide
from spanproof.topics.processes.refinement.prefixes import System

DEMANDS: Final = {
    "trace": Demand(weak=False),
    "weak-trace": Demand.of("T"),
    "failures": Demand("refusal", weak=False),
    "weak-failures": Demand.of("F"),
    "failures-divergence": Demand.of("FD"),
}
_SIDES: Final[tuple[Side, Side]] = "left", "right"
_Row = tuple[list[int], list[int]]


def compare(
    left: System,
    right: System,
    relation: str,
    question: Question,
    bounds: Bounds = DEFAULT,
    *,
    explain: bool = True,
) -> Answer:
    """Whether right allows all that left does; for an equivalence, the other way round too.

    Unknown if a bound is reached first. The evidence is sought after the verdict is known.
    """
    answer = Answer(question=question, relation=relation, verdict=Verdict.HOLDS)
    ways = [(right, left), (left, right)] if question == "equivalence" else [(right, left)]
    try:
        outcomes = decide(ways, DEMANDS[relation], bounds)
    except BoundError as error:
        return replace(answer, verdict=Verdict.UNKNOWN, reason=str(error))
    for way, outcome in outcomes.items():
        if outcome.product.offended:
            answer = replace(answer, verdict=Verdict.VIOLATED, side=_SIDES[way])
            return _with_trace(answer, outcome, bounds) if explain else answer
    return replace(answer, related=_related(outcomes)) if explain else answer


def _with_trace(answer: Answer, outcome: Outcome, bounds: Bounds) -> Answer:
    try:
        found = outcome.counterexample(bounds)
    except BoundError as error:
        return replace(answer, reason=str(error))
    refusal = found.refusal if found.kind == "refusal" else None
    return replace(answer, trace=found.trace, refusal=refusal, divergence=bool(found.cycle))


def _related(outcomes: dict[int, Outcome]) -> Related:
    """Rows in which the right states together allow each left one; then those the other way."""
    n_pairs, up_to = 0, ""
    for outcome in outcomes.values():
        audit(outcome)
        n_pairs += outcome.product.n_pairs
        if outcome.classes is not None:
            up_to = f", up to {bisimilarity(outcome.problem.demand)} bisimilarity and inclusion"

    def rows() -> Iterator[_Row]:
        yield from _rows(outcomes[0])
        if 1 in outcomes:
            yield from ((spec, impl) for impl, spec in _rows(outcomes[1]))

    return Related(
        f"a relation between states and sets of states, with {plural(n_pairs, 'pair')}{up_to}", rows
    )


def _rows(outcome: Outcome) -> Iterator[_Row]:
    """For each node: the states of the implementation that it allows, and its members."""
    pairs, n_spec = outcome.product.pairs, outcome.problem.spec.n_states
    of_spec, of_impl = (
        np.arange(p.lts.n_states, dtype=np.int32) for p in (outcome.spec, outcome.impl)
    )
    if outcome.classes is not None:
        of_spec, of_impl = outcome.classes[of_spec], outcome.classes[n_spec + of_impl]
    spec, impl = _places(of_spec), _places(of_impl)
    for node, mine in _places(pairs.node).items():
        states, members = pairs.state[mine].tolist(), outcome.product.normal.members(node).tolist()
        yield (
            sorted(given for state in states for given in impl.get(state, ())),
            sorted(given for state in members for given in spec.get(state, ())),
        )


def _places(column: Int32) -> dict[int, list[int]]:
    """Where each value stands."""
    places: dict[int, list[int]] = {}
    for place, value in enumerate(column.tolist()):
        places.setdefault(value, []).append(place)
    return places
