"""Networks, refinement and compressions agree with their definitions on random systems."""

from __future__ import annotations

import random
from contextlib import contextmanager
from dataclasses import replace
from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import refinement as twin
from tests.support.properties import examples

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.process import Stored
from spanproof.topics.processes.networks.exploration import Exploration
from spanproof.topics.processes.networks.rules import Network, Rule
from spanproof.topics.processes.refinement import checks, compressions, deciding, subsets
from spanproof.topics.processes.refinement.comparison import compare
from spanproof.topics.processes.refinement.prefixes import Unfolding

pytestmark = pytest.mark.kernels

MODELS = ("T", "F", "FD")
RELATIONS = {
    "trace": ("T", False),
    "failures": ("F", False),
    "weak-trace": ("T", True),
    "weak-failures": ("F", True),
    "failures-divergence": ("FD", True),
}
ALPHABETS = ("a b", "a b tau", "a a b b c tau", "a a b b tau ✓")
some = examples(90)
draws = st.integers(0, 2**32).map(random.Random)


def system(draw, most=7):
    n, labels = draw.randint(1, most), draw.choice(ALPHABETS).split()
    rows = [(draw.randrange(n), draw.choice(labels)) for _ in range(draw.randint(n - 1, 4 * n))]
    moves = [(s, a, n if a == "✓" else draw.randrange(n)) for s, a in rows]
    return Lts.listed(moves, n, draw.randrange(n))


def relatives(draw):
    """Two systems that differ late, if at all."""
    one = system(draw)
    moves = [move for move in one.transitions() if draw.random() < 0.9]
    initial = one.initial if draw.random() < 0.7 else draw.randrange(one.n_states)
    return draw.sample([one, Lts.listed(moves, one.n_states, initial)], 2)


def meaning(lts, *, weak=True):
    return twin.Meaning(lts.transitions(), lts.initial, weak=weak)


def offence(found):
    return found and (found.kind, len(found.trace) - (found.kind in ("trace", "nondeterminism")))


def piecemeal(growing):
    growing.first_instalment = 1
    return growing


def alone(lts):
    return Network([lts], [Rule(((0, label),), label) for label in lts.labels[1:]])


@contextmanager
def route(name):
    """Sends small systems the way that large ones go. Gives what to wrap a system in."""
    with pytest.MonkeyPatch.context() as patch:
        if name == "reduced":
            patch.setattr(deciding, "_budget", lambda _: 0)
        yield {
            "terms": lambda lts: piecemeal(Unfolding(Stored(lts))),
            "packed": lambda lts: piecemeal(Exploration(alone(lts))),
        }.get(name, lambda lts: lts)


routes = st.sampled_from(["direct", "reduced", "terms", "packed"])


@some
@given(draws)
def test_a_network_has_the_transitions_that_its_rules_give(draw):
    n = draw.randint(1, 4)
    components = [system(draw, 3) for _ in range(n)]
    rules = [
        (tuple((c, draw.choice("aabc")) for c in draw.sample(range(n), draw.randint(1, n))), label)
        for label in draw.choices(["x", "y", "tau"], k=6)
    ]
    explored = piecemeal(Exploration(Network(components, [Rule(*rule) for rule in rules])))
    explored.grow()
    explored.grow(n_events=1)
    moves = explored.lts().transitions()
    expected = twin.network([(c.initial, c.transitions()) for c in components], rules)
    vectors = [explored.unpack(explored.words_of(s))[1] for s in range(explored.lts().n_states)]
    assert sorted((vectors[s], a, vectors[t]) for s, a, t in moves) == sorted(expected)


@some
@given(draws, routes)
def test_refinement_finds_the_earliest_offence(draw, way):
    spec, impl = relatives(draw)
    with route(way) as wrap:
        for model in MODELS:
            found = checks.refines(wrap(spec), wrap(impl), model)
            assert offence(found) == twin.refines(meaning(spec), meaning(impl), model)
            assert not found or found.shortest


@some
@given(draws, routes)
def test_properties_find_the_earliest_offence(draw, way):
    lts = system(draw)
    plain = meaning(lts)
    with route(way) as wrap:
        assert offence(checks.divergence_free(wrap(lts))) == twin.free_of(plain, ["divergence"])
        for model, more in (("F", []), ("FD", ["divergence"])):
            found = checks.deadlock_free(wrap(lts), model)
            assert offence(found) == twin.free_of(plain, ["deadlock", *more])
            found = checks.deterministic(wrap(lts), model)
            assert offence(found) == twin.free_of(plain, ["nondeterminism", *more])


@some
@given(draws)
def test_has_trace(draw):
    lts, trace = system(draw), draw.choices("ab", k=draw.randrange(4)) + ["✓"] * draw.randrange(2)
    for model in MODELS:
        found = checks.has_trace(lts, trace, model)
        assert offence(found) == twin.has_trace(meaning(lts), trace, model)
        state = lts.initial
        for step in (*found.path, *found.cycle) if found else ():
            assert step in lts.moves(state)
            state = step[1]


@some
@given(draws, routes)
def test_comparisons_have_the_verdict_of_the_definition_and_evidence(draw, way):
    left, right = relatives(draw)
    question = draw.choice(["preorder", "equivalence"])
    for relation, (model, weak) in RELATIONS.items():
        a, b = meaning(left, weak=weak), meaning(right, weak=weak)
        faults = {"left": twin.refines(b, a, model)}
        if question == "equivalence":
            faults["right"] = twin.refines(a, b, model)
        with route(way) as wrap:
            answer = compare(wrap(left), wrap(right), relation, question)
        assert answer.verdict is (Verdict.VIOLATED if any(faults.values()) else Verdict.HOLDS)
        if answer.verdict is Verdict.VIOLATED:
            assert faults[answer.side]
            assert answer.trace is not None
        elif question == "preorder" and way in ("direct", "reduced"):
            for states, allowing in answer.related.rows():
                a.start, b.start = a.closed(set(states)), b.closed(set(allowing))
                assert twin.refines(b, a, model) is None


@some
@given(draws, st.booleans())
def test_subsets_and_languages(draw, weak):
    def same(one, other):
        a, b = meaning(one, weak=weak), meaning(other, weak=weak)
        return not twin.refines(a, b, "T") and not twin.refines(b, a, "T")

    lts = system(draw, 5)
    whole, least = subsets.determinise(lts, weak=weak), subsets.minimal(lts, weak=weak)
    assert whole.n_transitions == len(meaning(lts, weak=weak).subsets())
    assert same(whole, lts)
    assert same(least, lts)
    assert len(set(subsets.classes(least, weak=weak))) == least.n_states
    classes = subsets.classes(lts, weak=weak)
    for s, t in combinations(range(lts.n_states), 2):
        assert (classes[s] == classes[t]) == same(replace(lts, initial=s), replace(lts, initial=t))


@some
@given(draws)
def test_compressions_keep_failures_and_divergences(draw):
    lts = system(draw)
    for name in ("normal", "diamond", "tau_loop_factor", "model_compress"):
        a, b = meaning(lts), meaning(getattr(compressions, name)(lts))
        for model in ("F", "FD"):
            assert (twin.refines(a, b, model), twin.refines(b, a, model)) == (None, None), name
