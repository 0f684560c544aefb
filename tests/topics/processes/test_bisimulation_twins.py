"""Bisimilarities and simulations against their definitions; their laws; their evidence."""

from dataclasses import replace
from itertools import pairwise, product
from unittest.mock import patch

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import bisimulation as oracle
from tests.support.properties import examples

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.bisimulation import certificates, partitions
from spanproof.topics.processes.bisimulation.comparison import compare
from spanproof.topics.processes.bisimulation.quotients import partition, quotient
from spanproof.topics.processes.bisimulation.reduction import BISIMILARITIES, Reduction
from spanproof.topics.processes.bisimulation.similarity import SIMULATIONS
from spanproof.topics.processes.logic.evaluation import satisfied
from spanproof.topics.processes.logic.formulas import subformulas
from spanproof.topics.processes.logic.parser import parse
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts, united
from spanproof.topics.processes.lts.sources import Source

pytestmark = pytest.mark.kernels

RELATIONS = [*BISIMILARITIES, *SIMULATIONS]
LATTICE = [
    ("strong", "ready-simulation", "simulation"),
    ("strong", "dp-branching", "branching", "delay", "weak", "coupled-simulation"),
    ("dp-branching", "dp-delay", "dp-weak", "weak"),
    ("dp-delay", "delay"),
    ("strong", "observation-congruence", "weak"),
]
SEPARATIONS = [  # equivalent under the first relation and not under the second
    ("0a1 1b2 0a2", "0a1 1b2", "simulation", "ready-simulation"),
    ("0a1 1b2 1b3 2c4 3d4", "0a1 1b2 1b3 2c4 3d4 0a5 5b2", "ready-simulation", "strong"),
    ("0a1 0τ2 2b1 0b1", "0a1 0τ2 2b1", "delay", "branching"),
    ("0a1 1b3 1τ2 2c3 0a2", "0a1 1b3 1τ2 2c3", "weak", "delay"),
    ("0a1 0τ2", "0τ3 3a1 3τ2", "weak", "observation-congruence"),
    ("0τ0 0a1", "0a1", "branching", "dp-weak"),
    ("0τ0 0a1 0τ2 2τ2", "0a1 0τ2 2τ2", "dp-delay", "dp-branching"),
    ("0τ1 0τ2 0τ3 1a4 2b4 3c4", "0τ1 0τ5 5τ2 5τ3 1a4 2b4 3c4", "coupled-simulation", "weak"),
]


def written(text):
    return Lts.listed((int(s), a.replace("τ", "tau"), int(t)) for s, a, t in text.split())


def drawn(n, seed):
    """Often without τ-cycles, which would merge most states."""
    rng = np.random.default_rng(seed)
    m = rng.integers(n - 1, 3 * n)
    ends, label = rng.integers(0, n, (2, m)), rng.integers(0, rng.integers(2, 4), m)
    if seed % 3:
        ends = np.where(label == 0, np.sort(ends, 0), ends)
    return Lts.of(("tau", "a", "b"), n, ends[0], label, ends[1])


def systems(n_max):
    return st.builds(drawn, st.integers(2, n_max), st.integers(0, 10**6))


def plain(lts):
    return [lts.moves(state) for state in range(lts.n_states)]


def pairs(classes):
    return {(s, t) for s, t in product(range(len(classes)), repeat=2) if classes[s] == classes[t]}


def formula_of(answer):
    return parse(Source("formula", answer.formula)).formula


@pytest.mark.integration
@pytest.mark.parametrize("relation", RELATIONS)
@examples(60)
@given(lts=systems(7))
def test_classes_verdicts_and_formulas_follow_the_definition(relation, lts):
    """A formula of the relation's logic holds of every state above one that satisfies it."""
    below = oracle.greatest(plain(lts), relation)
    equal = below & {(t, s) for s, t in below}
    assert pairs(partition(lts, relation)) == equal
    asked = {"equivalence": equal} | ({"preorder": below} if relation in SIMULATIONS else {})
    for question, related in asked.items():
        answer = compare(lts, replace(lts, initial=1), relation, question)
        assert (answer.verdict is Verdict.HOLDS) == ((0, 1) in related)
        if not answer.related:
            formula = formula_of(answer)
            true = [satisfied(lts, formula, state) for state in range(lts.n_states)]
            assert true[:2] == [answer.side == "left", answer.side == "right"]
            assert all(true[t] for s, t in below if true[s])
            if relation == "simulation":
                assert {part.kind for part in subformulas(formula)} <= {"and", "may"}


@pytest.mark.integration
@pytest.mark.parametrize("relation", RELATIONS)
@examples(30)
@given(lts=systems(6))
def test_a_quotient_is_equivalent_and_cannot_shrink(relation, lts):
    small = quotient(lts, relation)[0]
    both, left, right = united(lts, small)
    below = oracle.greatest(plain(both), relation)
    assert {(left, right), (right, left)} <= below
    again = quotient(small, relation)[0]
    assert (again.n_states, again.n_transitions) == (small.n_states, small.n_transitions)
    rows = compare(lts, small, relation, "preorder").related.rows()
    shown = {(s, lts.n_states + t) for row in rows for s, t in product(*row)}
    assert (left, right) in shown
    if relation not in ("observation-congruence", "coupled-simulation"):
        assert all(oracle.transfers(plain(both), shown, s, t, relation) for s, t in shown)


@examples(45)
@given(systems(16))
def test_finer_relations_imply_coarser_ones(lts):
    equal = {relation: pairs(partition(lts, relation)) for relation in RELATIONS}
    assert all(equal[fine] <= equal[coarse] for way in LATTICE for fine, coarse in pairwise(way))


@pytest.mark.integration
@pytest.mark.parametrize(("left", "right", "coarse", "fine"), SEPARATIONS)
def test_the_implications_are_strict(left, right, coarse, fine):
    for sides in ((written(left), written(right)), (written(right), written(left))):
        assert compare(*sides, coarse, "equivalence").related
        assert compare(*sides, fine, "equivalence").formula
        bare = compare(*sides, fine, "equivalence", explain=False)
        assert (bare.verdict, bare.formula) == (Verdict.VIOLATED, None)


@examples(150)
@given(systems(60), st.sampled_from(RELATIONS[:3]), st.sampled_from([1, 2, 3, 99]))
def test_splits_finish_what_any_number_of_rounds_began(lts, relation, passes):
    classes = partition(lts, relation)
    with patch.multiple(partitions, _PASSES=passes, _ROUND=0, _PAUSE=50):
        assert partition(lts, relation).tolist() == classes.tolist()
        answer = compare(lts, replace(lts, initial=1), relation, "equivalence")
    assert answer.related if classes[0] == classes[1] else answer.formula


@examples(60)
@given(systems(25))
def test_a_strong_formula_has_the_least_depth(lts):
    rounds = oracle.rounds(plain(lts))
    assert pairs(partition(lts, "strong")) == pairs(rounds[-1])
    for s, t in sorted(pairs(rounds[-2]) - pairs(rounds[-1]))[:1] if rounds[1:] else ():
        answer = compare(replace(lts, initial=s), replace(lts, initial=t), "strong", "equivalence")
        assert formula_of(answer).depth == len(rounds) - 1


@pytest.mark.integration
@pytest.mark.parametrize("relation", [r for r in RELATIONS if r != "observation-congruence"])
def test_a_relation_that_is_too_large_fails_its_check(relation):
    for seed in range(6):
        lts = drawn(6, seed).tidy()
        below = oracle.greatest(plain(lts), relation)
        for s, t in sorted(pairs([0] * 6) - below)[::3]:
            if relation in SIMULATIONS:
                lower, upper = np.array([*below, (s, t)], np.int32).T.copy()
                assert certificates.is_simulation(lts, lower[:-1], upper[:-1], relation)
                assert not certificates.is_simulation(lts, lower, upper, relation)
                continue
            kind, classes = BISIMILARITIES[relation], partition(lts, relation)
            classes[s] = classes[t]
            if kind.reach == "strong":
                system = Reduction(lts, kind, DEFAULT).system
                assert not certificates.is_bisimulation(lts, classes, system, kind)
            else:
                assert not certificates.is_weak_bisimulation(lts, classes, kind)


def chain(n, *labels):
    return Lts.listed((i, a, i + 1) for i in range(n) for a in labels)


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize("relation", ["strong", "branching"])
def test_a_deep_system_with_hubs_is_minimised(relation):
    n = 20_000
    hubs = [(n + hub, "b", i) for hub in (1, 2) for i in range(n)]
    lts = Lts.listed(chain(n, "a", "tau").transitions() + hubs)
    assert quotient(lts, relation)[0].n_states == n + 2


@pytest.mark.compiled
def test_weak_moves_outgrow_their_first_tables():
    steps = [(i, a, i + 1) for i in range(60) for a in ("tau", f"a{i}")]
    assert quotient(Lts.listed([*steps, (0, "a30", 60)]), "weak")[0].n_transitions == len(steps)


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize("relation", ["strong", "branching", "simulation"])
def test_a_formula_may_be_deeper_than_the_stack(relation):
    answer = compare(chain(1100, "a"), chain(1099, "a"), relation, "equivalence")
    assert answer.formula.count("<a>") == 1100


def test_a_bound_gives_unknown_or_takes_only_the_evidence():
    sides, bounds = (chain(100, "a"), chain(99, "a")), Bounds(states=10)
    for relation, verdict in (("simulation", Verdict.UNKNOWN), ("strong", Verdict.VIOLATED)):
        answer = compare(*sides, relation, "equivalence", bounds)
        assert (answer.verdict, answer.formula) == (verdict, None)
        assert "--max-states" in answer.reason
