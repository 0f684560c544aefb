"""CCS: its rules against a twin, its laws, the lattice of relations, and infinite processes."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import ccs
from tests.support.properties import examples

from spanproof.errors import SpanproofError
from spanproof.findings.verdicts import Verdict
from spanproof.processes import Bounds, equivalent, load, refines, satisfies
from spanproof.topics.processes.ccs.parser import parse_program, parse_term
from spanproof.topics.processes.ccs.process import CcsProcess
from spanproof.topics.processes.logic.playing import play
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.process import Stored, explore
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.relations.catalogue import GAMES, MINIMISED, PREORDERS
from spanproof.topics.processes.relations.comparison import Comparison
from spanproof.topics.processes.relations.duels import Duel, decide

pytestmark = pytest.mark.integration

BODIES = {
    "X": (".", "a", (".", "'b", "X")),
    "Y": ("+", (".", "tau", "Y"), (".", "b", "0")),
    "Z": ("\\", "b", ("|", "X", "Y")),
}
PROGRAM = "".join(f"{name} = {ccs.text(body)};" for name, body in BODIES.items())
RANDOM = st.randoms(use_true_random=True)


def term(rng, depth):
    if not depth:
        return rng.choice("000XYZ")
    p, q = term(rng, depth - 1), term(rng, depth - 1)
    prefixed = ".", rng.choice(["a", "'a", "b", "'b", "tau", "tau"]), p
    return rng.choice([*[prefixed, ("+", p, q)] * 2, ("|", p, q), ("\\", "a", p), ("swap", p)])


def process(text, program=PROGRAM):
    parsed = parse_program(Source("x.ccs", program))
    return CcsProcess(parsed, parse_term(Source("term", text), parsed))


def holds(answer):
    assert answer.verdict is not Verdict.UNKNOWN
    return answer.verdict is Verdict.HOLDS


@examples(120)
@given(RANDOM)
def test_terms_and_packed_networks_have_the_states_of_the_twin(rng):
    body = ("|", term(rng, 2), term(rng, 2))
    made = process("W", f"{PROGRAM} W = {ccs.text(body)}")
    twin = Lts.listed(ccs.transitions("W", BODIES | {"W": body}))
    by_terms, states = explore(made)
    for lts in (by_terms, made.lts()):
        assert (lts.n_states, lts.n_transitions) == (twin.n_states, twin.n_transitions)
        assert holds(equivalent(Stored(lts), Stored(twin), "strong"))
    for state in states[1:4]:
        assert str(process(str(state)).initial) == str(state)
        assert all(len(step.parties) == 1 + bool(step.hidden) for step, _ in made.steps(state))


LAWS = [
    ("P + Q", "strong", "Q + P + P + 0"),
    ("(P | Q) | X", "strong", "Q | (X | 0 | P)"),
    ("a.P | 'a.Q", "strong", "a.(P | 'a.Q) + 'a.(a.P | Q) + tau.(P | Q)"),
    (r"(P + Q) \ {a, b}", "strong", r"P \ {a} \ {b} + Q \ {b, a}"),
    ("(P | Q)[a/b, b/a]", "strong", "P[a/b, b/a] | Q[b/a, a/b]"),
    ("rec R.(a.R + P)", "strong", "a.rec R.(a.R + P) + P"),
    ("a.(tau.(P + Q) + P)", "branching", "a.(P + Q)"),
    ("P + tau.P", "observation-congruence", "tau.P"),
    ("a.(P + tau.Q) + a.Q", "observation-congruence", "a.(P + tau.Q)"),
    ("tau.(tau.P + Q)", "coupled-simulation", "tau.P + Q"),
    ("a.(P + Q) + a.P", "simulation", "a.(P + Q)"),
    ("a.P + a.Q", "trace", "a.(P + Q)"),
]


@examples(21)
@given(RANDOM)
def test_laws(rng):
    program = f"{PROGRAM} P = {ccs.text(term(rng, 2))}; Q = {ccs.text(term(rng, 2))}"
    for left, relation, right in LAWS:
        assert holds(equivalent(process(left, program), process(right, program), relation)), left


LATTICE = [
    "strong ready-simulation simulation trace weak-trace",
    "strong dp-branching branching delay weak coupled-simulation weak-trace",
    "strong observation-congruence weak",
    "dp-branching dp-weak weak",
    "dp-weak weak-failures",
    "dp-weak failures-divergence",
    "ready-simulation failures",
]


@examples(45)
@given(RANDOM)
def test_the_lattice_holds_and_games_agree_with_partitions(rng):
    rows = [
        (rng.randrange(4), rng.choice(["tau", "a", "tau", "b"]), rng.randrange(4)) for _ in range(8)
    ]
    left, right = Stored(Lts.listed(rows[1:])), Stored(Lts.listed(rows[:-1]))
    pair = Comparison(left, right)
    answers = [pair.ask(name, "preorder") for name in PREORDERS]
    answers += [pair.ask(name, "equivalence") for name in MINIMISED]
    truth = {answer.relation: holds(answer) for answer in answers}
    for chain in LATTICE:
        assert (truths := [truth[name] for name in chain.split()]) == sorted(truths), chain
    for answer in answers:
        if answer.trace is not None:
            run = [step.label for step in pair.steps(answer) if step.label != "tau"]
            assert run == [label for label in answer.trace if label != "tau"]
        if answer.relation in GAMES:
            duel, said = Duel(left, right, answer.relation, answer.question), []
            assert decide(duel, Bounds()).verdict is answer.verdict
            play(duel, None, said.append, lambda offers: rng.randrange(len(offers)), Bounds())
            assert said[-1].endswith("you lose.")


COUNTERS = "C = up.(C | down.0); Two = up.One; One = down.Two + up.down.One; Up = up.Up"


@pytest.mark.parametrize("relation", MINIMISED)
def test_a_difference_is_found_among_infinitely_many_states(relation):
    assert not holds(equivalent(process("C", COUNTERS), process("Two", COUNTERS), relation))


def test_infinite_processes_answer_what_a_finite_part_decides():
    counter, few = process("C", COUNTERS), Bounds(states=300)
    assert holds(satisfies(counter, "<up>" * 40 + "<down>tt"))
    assert holds(satisfies(counter, "X min= <down><down><down>tt or <->X"))
    assert holds(refines(process("up.down.0"), counter, "simulation"))
    assert satisfies(counter, "X max= <up>tt and [-]X", few).verdict is Verdict.UNKNOWN
    assert equivalent(counter, process("C | C", COUNTERS), "weak", few).verdict is Verdict.UNKNOWN
    assert "200 deep" in satisfies(process(r"rec P.a.P \ {b}"), "X max= <a>X").reason


def test_a_large_state_space_is_checked_in_columns():
    cells = process(" | ".join(["a.b.0"] * 9))
    assert len(satisfies(cells, "D min= [-]ff or <->D").witness.path) == 18


@pytest.mark.parametrize(
    ("program", "moves"),
    [
        ("P = P + a.0", ["a 0"]),
        ("P = Q; Q = P", []),
        ("P = Q[c/b] + a.0; Q = P + b.0", ["c 0[c/b]", "a 0"]),
        ("agent P = a.P \\ L; * so a stays\nset L = {a};", [r"a P \ {a}"]),
        ("P = set.Dekker-2'; Dekker-2' = 0;", ["set Dekker-2'"]),
        (
            "P = N0;" + "".join(f"N{i} = N{i + 1} + 0;" for i in range(2000)) + "N2000 = a.0",
            ["a 0"],
        ),
    ],
    ids=range(6),
)
def test_moves(program, moves):
    made = process("P", program)
    assert [f"{step.label} {target}" for step, target in made.steps(made.initial)] == moves


def test_a_long_sequence():
    assert load("a." * 3000 + "0", "ccs").lts().n_states == 3001


@pytest.mark.parametrize(
    ("program", "said"),
    [
        ("P = Q | a.0;\nQ = b.0 + P;", "1:1: unguarded recursion through `|`: P → Q → P"),
        ("P = a.Bufer;\nBuffer = 0;", "1:7: Bufer is not defined\n  help: did you mean Buffer?"),
        ("P = 0;\nP = 0;", "2:1: P is defined twice"),
        ("P = a.0\nQ = 0;", "2:1: expected `;`, found `Q`"),
        ("P = a;", "1:6: expected `.`"),
        ("p = 0;", "1:1: expected a name to define"),
        ("P = 'tau.0;", "1:6: expected a label"),
        (r"P = 0 \ L;", "1:9: the set L is not declared"),
        ("P = 0[a/b, c/b];", "1:14: b is relabelled twice"),
        ("P = " + "(" * 200, "1:105: more than 100 nested parentheses"),
        ("P = \x1b", r"1:5: expected a process, found `\x1b`"),
    ],
    ids=range(11),
)
def test_errors_have_a_place(program, said):
    with pytest.raises(SpanproofError, match=re.escape(f"x.ccs:{said}")):
        process("P", program)
