"""Random processes: the semantics against its twin, compressed against plain, the laws of CSP."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import csp as twin
from tests.support.properties import examples

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.bisimulation.quotients import partition
from spanproof.topics.processes.csp.checking import Checker
from spanproof.topics.processes.csp.process import CspProcess
from spanproof.topics.processes.cspm.script import Script
from spanproof.topics.processes.lts.columns import Lts, united
from spanproof.topics.processes.lts.process import explore
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.refinement import checks

pytestmark = pytest.mark.integration

FUNCTIONS = [
    "normal", "lazynorm", "sbisim", "wbisim", "dbisim", "diamond", "sbdia", "explicate",
    "lazyenumerate", "model_compress", "tau_loop_factor",
]  # fmt: skip
HEAD = f"""{twin.DEFINITIONS}
channel alarm
transparent {", ".join(FUNCTIONS)}
external chase, deter, trace_watchdog, failure_watchdog
"""
DRAWS = st.randoms(use_true_random=True)


def events(draw) -> frozenset:
    return frozenset(x for x in "abc" if draw.random() < 0.45)


def process(draw, size: int, functions=()):
    """With `size` operators."""
    x, y, z = draw.choices("abc", k=3)
    if not size:
        plain = ["STOP", "SKIP", "SKIP", "LOOP", "TWO", "TWO", ("->", x, "SKIP"), ("->", x, "STOP")]
        return draw.choice([*plain * 2, "DIV", ("RUN", events(draw)), ("CHAOS", events(draw))])
    if draw.random() < 0.45:
        p = process(draw, size - 1, functions)
        applied = [("apply", f, p) for f in draw.sample(functions, 2 * bool(functions))]
        renamed = "rename", p, frozenset({(x, y), (z, x)})
        return draw.choice([("->", x, p), ("hide", p, events(draw)), renamed, *applied])
    n = draw.randrange(size)
    p, q = process(draw, n, functions), process(draw, size - 1 - n, functions)
    parallel = [
        ("shared", p, q, events(draw)),
        ("alphabets", p, q, (events(draw) | {x}, events(draw) | {y})),
        ("links", p, q, (x, y)),
    ]
    others = [(operator, p, q) for operator in ("[]", "|~|", "[>", ";", "/\\")]
    return draw.choice([*parallel * 2, *others, ("throw", p, q, events(draw))])


def script(**processes) -> Script:
    lines = [f"{name} = {twin.written(p)}\n" for name, p in processes.items()]
    return Script.of(Source("random.csp", HEAD + "".join(lines)))


def bisimilar(left: Lts, right: Lts, relation: str) -> bool:
    both, one, other = united(left, right)
    classes = partition(both, relation)
    return classes[one] == classes[other]


@examples(120)
@given(DRAWS)
def test_terms_networks_and_the_twin_have_the_same_transitions(draw):
    p = process(draw, 6)
    ours, theirs = CspProcess(script(P=p).process("P"), "P"), Lts.listed(twin.transitions(p))
    (terms, states), packed = explore(ours), ours.lts()
    assert bisimilar(terms, theirs, "strong"), twin.written(p)
    assert bisimilar(packed, theirs, "strong"), twin.written(p)
    assert bisimilar(ours.reduced(), theirs, "dp-branching"), twin.written(p)
    assert (packed.n_states, packed.n_transitions) == (terms.n_states, terms.n_transitions)
    state = draw.choice(states)
    assert {(step.label, to) for step, to in ours.steps(state)} == set(ours.moves(state))


@examples(90)
@given(DRAWS)
def test_compression_changes_neither_verdict_nor_kind_nor_length(draw):
    s, p = process(draw, 2, FUNCTIONS), process(draw, 7, FUNCTIONS)
    spec, impl = Lts.listed(twin.transitions(s)), Lts.listed(twin.transitions(p))
    model = draw.choice(["T", "F", "FD"])
    expected = {
        f"S [{model}= P": checks.refines(spec, impl, model),
        "P :[deadlock free [F]]": checks.deadlock_free(impl),
        "P :[divergence free]": checks.divergence_free(impl),
        "P :[deterministic [F]]": checks.deterministic(impl, "F"),
        f"P :[has trace [{model}]]: <b, a>": checks.has_trace(impl, "ba", model),
    }
    read, checker = script(S=s, P=p), Checker(compress=draw.random() < 0.8)
    for text, plain in expected.items():
        result, about = checker.check(read.assertion(text)), (text, twin.written(p))
        assert result.verdict is (Verdict.VIOLATED if plain else Verdict.HOLDS), about
        if plain:
            found = result.failure.counterexample
            assert (found.kind, len(found.trace)) == (plain.kind, len(plain.trace)), about
            assert can_do(p, result.failure.steps + result.failure.loop), about
            assert bool(result.failure.loop) == (found.kind == "divergence"), about


def can_do(p, steps) -> bool:
    """Whether the twin can do exactly these steps, each τ included."""
    states = {p}
    for step in steps:
        states = {q for state in states for x, q in twin.moves(state) if x == step.label}
    return bool(states)


LAWS = [
    "P [] P = P",
    "P [] (Q |~| R) = (P [] Q) |~| (P [] R)",
    "P |~| (Q [] R) = (P |~| Q) [] (P |~| R)",
    "a -> P [] a -> Q = a -> (P |~| Q)",
    "P [> Q = (P [] Q) |~| Q",
    "P [] SKIP = P [> SKIP",
    "P ; SKIP = SKIP ; P",
    "(P ; Q) ; R = P ; (Q ; R)",
    "P ||| SKIP = P",
    "(P [|{a}|] Q) [|{a}|] R = P [|{a}|] (R [|{a}|] Q)",
    "P [|{a}|] (Q |~| R) = (P [|{a}|] Q) |~| (P [|{a}|] R)",
    "P [Events || Events] Q = P [|Events|] Q",
    "(P [|{a}|] Q) \\ {b} = (P \\ {b}) [|{a}|] (Q \\ {b})",
    "(P ; Q) \\ {a} = (P \\ {a}) ; (Q \\ {a})",
    "P |\\ {a} = (P \\ {b}) \\ {c}",
    "P [a <-> b] Q = (P [[a <- alarm]] [|{alarm}|] Q [[b <- alarm]]) \\ {alarm}",
    "([a <-> b] x : <P, Q, R> @ x) = (P [a <-> b] Q) [a <-> b] R",
    "P [[a <- b, b <- a]] [[a <- b, b <- a]] = P",
    "(P /\\ Q) /\\ R = P /\\ (Q /\\ R)",
    "(a -> P) [|{a}|> Q = a -> Q",
    "P |~| chase(P) |~| deter(P) = P",
    "chase((P [|{a}|] Q) \\ {a, b}) = chase(((P [|{a}|] Q) \\ {a, b}) [[a <- a]])",
]


@pytest.mark.extended
@pytest.mark.parametrize("law", LAWS)
@examples(9)
@given(draw=DRAWS)
def test_law(law, draw):
    processes = {name: process(draw, 1) for name in "PQR"}
    read, checker, model = script(**processes), Checker(), draw.choice(["F", "FD"])
    left, right = law.split(" = ")
    for text in (f"{left} [{model}= {right}", f"{right} [{model}= {left}"):
        assert checker.check(read.assertion(text)).verdict is Verdict.HOLDS, (text, processes)


@examples(30)
@given(DRAWS)
def test_watchdogs_decide_refinement(draw):
    read = script(S=(";", process(draw, 2), "STOP"), P=(";", process(draw, 1), "STOP"))
    checker = Checker()

    def passes(text: str) -> bool:
        return checker.check(read.assertion(text)).verdict is Verdict.HOLDS

    watched = "P [|{a, b, c}|] %s_watchdog(S, {a, b, c}, alarm)"
    quiet = passes("RUN({a, b, c}) [T= " + watched % "trace")
    assert passes("S [T= P") == quiet
    assert passes("S [F= P") == (quiet and passes(watched % "failure" + " :[deadlock free [F]]"))
