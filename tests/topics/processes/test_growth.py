"""Infinite CSP processes are given up early and by name; finite ones never are."""

from __future__ import annotations

import random
from itertools import pairwise

import pytest
from tests.support.properties import draw_seeds

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.csp import growth
from spanproof.topics.processes.csp.checking import Checker, Result
from spanproof.topics.processes.csp.process import CspProcess
from spanproof.topics.processes.cspm.script import Script
from spanproof.topics.processes.lts import bounds
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.sources import ModelError
from spanproof.topics.processes.refinement.ancestry import Ancestry
from spanproof.topics.processes.refinement.prefixes import Unfolding

pytestmark = pytest.mark.integration

COMMON = """
channel up, down, a, b
channel put, get : {0..2}
channel big : Int
channel small : {0..600}
channel add : {0..8}
transparent sbisim
Up(n) = up -> Up(n + 1)
Limit(k) = k > 0 & up -> Limit(k - 1) [] b -> Limit(k)
Week(k) = up -> Week((k + 1) % 7) [] a -> Week(k)
"""
ADVICE = "; bound it, or raise --max-states"


@pytest.fixture
def impatient(monkeypatch):
    """The search looks for growth after its first instalment."""
    for name in ("_TERMS_MIN", "_NESTED_MIN"):
        monkeypatch.setattr(growth, name, 100)
    monkeypatch.setattr(bounds, "TERM_STATES", 2_000)


def check(case: str, limits: Bounds = DEFAULT, question: str = "{} :[deadlock free [F]]") -> Result:
    """A case is a process, and then the lines of a script."""
    process, *lines = case.split(" ¶ ")
    script = Script.of(COMMON + "\n".join(lines))
    return Checker(limits).check(script.assertion(question.format(process)))


def test_a_counter_is_given_up_with_the_range_of_its_parameter():
    assert check("Up(0)").reason == "Up's parameter n keeps growing (0 … 16,384)" + ADVICE


INFINITE = r"""
C(0) ¶ C(n) = up -> C(n + 1) [] n > 0 & down -> C(n - 1) ⇒ C's parameter n
C(0) ¶ C(0) = up -> C(1) ¶ C(n) = up -> C(n + 1) [] down -> C(n - 1) ⇒ C's parameter n
C(0) ¶ C(n) = if n == 0 then a -> C(-1) else down -> C(n - 1) ⇒ C's parameter n
C(0) ¶ C(n) = big!n -> C(n + 1) ⇒ C's parameter n
C(0) ¶ C(n) = put!(n % 3) -> C(n + 1) ⇒ C's parameter n
C(0) ¶ C(n) = put?x -> C(n + x) ⇒ C's parameter n
C(0) ¶ C(n) = up -> D(next(n)) ¶ D(m) = down -> C(m) ¶ next(x) = x + 1 ⇒ C's parameter n
C(0) ¶ C(n) = let A = up -> B ¶ B = down -> C(n + 1) within A ⇒ C's parameter n
P ¶ P = let F(x) = up -> G(x) ¶ G(y) = down -> F(y + 1) within F(1) ⇒ F's parameter x
C(0) ¶ C(n) = (up -> SKIP) ; C(n + 1) ⇒ C's parameter n
C((0, true)) ¶ C((n, odd)) = up -> C((n + 1, not odd)) ⇒ C's parameter n
B(<>) ¶ B(s) = put?x -> B(s ^ <x>) [] not null(s) & get!head(s) -> B(tail(s)) ⇒ B's parameter s
B(<0>) ¶ B(<y> ^ s) = put?x -> B(<y> ^ s ^ <x>) [] #s > 0 & get!y -> B(s) ⇒ B's parameter s
S({}) ¶ S(s) = up -> S(union(s, {card(s)})) ⇒ S's parameter s
M(emptyMap, 0) ¶ M(m, n) = put?v -> M(mapUpdate(m, n, v), n + 1) ⇒ as does M's parameter m
(Up(0) [|{up}|] Week(0)) \ {up} ⇒ Up's parameter n
a -> (Week(0) ||| Up(0) ||| Week(0)) ⇒ Up's parameter n
sbisim(Up(0)) ⇒ Up's parameter n
P ¶ P = a -> (P ||| b -> STOP) ⇒ the depth of P's operators
P ¶ P = a -> (P ||| P) ⇒ the depth of P's operators
"""


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("line", INFINITE.strip().splitlines())
def test_an_infinite_process_is_given_up(line):
    case, name = line.split(" ⇒ ")
    result = check(case)
    assert result.verdict is Verdict.UNKNOWN
    assert name in result.reason
    assert result.reason.endswith(ADVICE)


FINITE = """
C(0) ¶ C(n) = n < 600 & up -> C(n + 1) [] n > 0 & down -> C(n - 1)
C(0) ¶ C(n) = if n == 20 * 30 then a -> C(0) else up -> C(n + 1)
C(0) ¶ C(600) = a -> C(0) ¶ C(n) = up -> C(n + 1)
C(0) ¶ C(n) = up -> C((n + 1) % N) ¶ N = card({1..600})
C(0, 600) ¶ C(n, m) = n < m & up -> C(n + 1, m) [] a -> C(n, m)
C(0, 600) ¶ C(n, m) = m > 0 & up -> C(n + 1, m - 1) [] a -> C(n, m)
C(0, -600) ¶ C(n, m) = n + m < 0 & up -> C(n + 1, m) [] a -> C(n, m)
C(0) ¶ C(n) = a -> D(n - 600) ¶ D(m) = m < 0 & up -> C(m + 601) [] a -> D(m)
C(0) ¶ C(n) = member(n, {0..600}) & up -> C(n + 1) [] a -> C(n)
C(0) ¶ C(n) = (\\x @ x < 600)(n) & up -> C(n + 1) [] a -> C(n)
C(1) ¶ C(n) = (n % 25 != 0 or n % 24 != 0) & up -> C(n + 1) [] a -> C(n)
C(0) ¶ C(n) = copy(n) < 300 & up -> C(n + 1) [] a -> C(n) ¶ copy(0) = 0 ¶ copy(n) = 1 + copy(n - 1)
C(0) [|{|big|}|] R ¶ C(n) = big!n -> C(n + 1) ¶ R = big?x:{0..270} -> R [] a -> R
Up(0) [|{up}|] Limit(600)
Up(0) [|{up}|] sbisim(Limit(600))
S({}) ¶ S(s) = add?x -> S(union(s, {x}))
S({}, 0) ¶ S(s, n) = add?x -> (if member(x, s) then S(s, n) else S(union(s, {x}), n + 1))
B(<>) ¶ B(s) = #s < 280 & up -> B(s ^ <0>) [] a -> B(s)
B(<>) ¶ B(s) = n(s) < 6 & put?x -> B(s ^ <x>) [] a -> B(s) ¶ n(<>) = 0 ¶ n(<_> ^ s) = 1 + n(s)
B(<>) ¶ B(s) = put?x -> B(cut(6, <x> ^ s)) ¶ cut(k, s) = if k == 0 or null(s) then <> else <head(s)> ^ cut(k - 1, tail(s))
S(< -1>) ¶ S(s) = add?x:{head(s) + 1..8} -> S(<x> ^ s) [] a -> S(s)
P(0) ¶ P(n) = n < 9 & up -> (P(n + 1) ||| b -> STOP) [] a -> P(n)
"""  # noqa: E501 - a table


@pytest.mark.extended
@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("case", FINITE.strip().splitlines())
def test_a_bound_that_lies_ahead_is_reached(case):
    assert check(case).verdict is Verdict.HOLDS


@pytest.mark.usefixtures("impatient")
def test_a_violation_or_an_error_behind_a_test_is_still_found():
    late = check("C(0) ¶ C(n) = up -> C(n + 1) [] n == 600 & a -> STOP")
    assert len(late.failure.counterexample.trace) == 601
    assert check("Up(0)", question="Limit(200) [T= {}").verdict is Verdict.VIOLATED
    with pytest.raises(ModelError, match=r"small\.601"):
        check("C(0) ¶ C(n) = small!n -> C(n + 1)")


@pytest.mark.usefixtures("impatient")
def test_a_specification_is_not_given_up():
    assert check(r"Limit(600) \ {b}", question="Up(0) [T= {}").verdict is Verdict.HOLDS


@pytest.mark.usefixtures("impatient")
def test_a_limit_of_the_user_is_used_up_and_names_the_parameter_that_grew_most():
    reason = check("C(0, 0) ¶ C(k, n) = put?x -> C(x, n + 1)", Bounds(states=900)).reason
    assert reason.startswith("exploring C(0, 0) needs more than 900 states (raise --max-states); ")
    assert reason.endswith("C's parameter n grew most (0 … 900)")


def test_a_state_that_holds_an_infinite_sequence_does_not_stop_the_report():
    case = "C(0, <0..>) ¶ C(n, s) = null(s) & STOP [] up -> C(n + 1, s)"
    assert "n grew most" in check(case, Bounds(states=20)).reason


def test_ancestors_are_a_shortest_path():
    script = Script.of(COMMON + "B(s) = put?x -> B(s ^ <x>) [] a -> B(<>)")
    system = Unfolding(CspProcess(script.process("B(<>)"), "B"))
    system.grow()
    system.grow()
    ancestry, lts = Ancestry(system.logged(), system.n_expanded), system.prefix.lts
    first = ancestry.find_last_level(100)
    assert first == sum(3**depth for depth in range(7))
    for end, length in [(first - 1, 7), (first, 8), (system.n_states - 1, 8)]:
        path = list(ancestry.ancestors(end))
        assert (len(path), path[-1]) == (length, 0)
        assert all(s in [to for _, to in lts.moves(p)] for s, p in pairwise(path))


def _random_counters(seed: int) -> str:
    choose = random.Random(seed).choice

    def number() -> str:
        return choose(
            ["n", "n", "m", "#s", "n + 1", "n - 200", "n + m", "n % 7", "m % 300", "f(n)"]
        )

    def option() -> str:
        bound = choose(["0", "2", "150", "290", "m", "#s"])
        guard = choose(["true", f"{number()} {choose(['<', '!=', '>', '<'])} {bound}"] * 2)
        n = choose(["n + 1", "n + 1", "n", "n - 1", "(n + 1) % 290", "m", "f(n)", "0"])
        m = choose(["m", "m", "m", "m + 1", "m - 1", "n", "(m + 1) % 3"])
        s = choose(["s", "s", "s", "s", "<>", "tail(s ^ <0>)", "<#s> ^ s"])
        return f"{guard} & {choose(['up', 'a'])} -> {choose('CD')}({n}, {m}, {s})"

    step = choose(["x + 1", "if x < 280 then x + 1 else x", "if x == 280 then 0 else x + 2"])
    bodies = [f"{name}(n, m, s) = {option()} [] {option()}" for name in "CD"]
    return " ¶ ".join([f"C(0, {choose([0, 270])}, <>)", *bodies, f"f(x) = {step}"])


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("seed", draw_seeds(20))
def test_a_process_that_is_given_up_outgrows_a_far_higher_limit(seed):
    case, question = _random_counters(seed), "{} :[divergence free]"
    if check(case, question=question).reason.endswith(ADVICE):
        assert check(case, Bounds(states=3_000), question).verdict is Verdict.UNKNOWN
