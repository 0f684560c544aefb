"""The packed search of CSP against the interpreter: formats, lazy components, and restarts."""

from __future__ import annotations

from random import Random

import pytest
from tests.support.properties import draw_seeds

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.csp import compiler, packed, reduction
from spanproof.topics.processes.csp.checking import Checker
from spanproof.topics.processes.csp.packed import Strategy, TermSearch
from spanproof.topics.processes.csp.process import CspProcess
from spanproof.topics.processes.csp.semantics import Semantics
from spanproof.topics.processes.cspm.script import Script
from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.process import explore
from spanproof.topics.processes.lts.sources import ModelError
from spanproof.topics.processes.refinement import checks

pytestmark = pytest.mark.integration

HEAD = """
channel a, b, c
channel put, get : {0..2}
Var(v) = put?w -> Var(w) [] get!v -> Var(v) [] c -> SKIP
Down(n) = if n == 0 then SKIP else a -> Down(n - 1)
Ring(n) = get?v -> put!((v + n) % 3) -> (b -> Ring(n) |~| c -> SKIP)
"""
SETS = ["{}", "{a}", "{b, c}", "{| put, get |}", "{| put, get, c |}"]
TURNS = [
    compiler._TURNS,
    compiler._TURNS,
    (Strategy(n_formats=2), Strategy(n_terms=5), *compiler._TURNS[2:]),
    (Strategy(),),
]


def write_process(draw: Random, size: int, *, may_recur: bool = False) -> str:
    """An expression in n. It calls P only where no operator would pile up."""

    def part(size: int, *, may_recur: bool = False) -> str:
        return f"({write_process(draw, size, may_recur=may_recur)})"

    if not size:
        again = ["a -> P((n + 1) % 3)", "get?v -> P(v)"] * 3 * may_recur
        return draw.choice(["Var(n)", "Var(0)", "Down(n)", "Ring(n)", "SKIP", "b -> STOP", *again])
    left = draw.randrange(size)
    right, events = size - 1 - left, draw.choice(SETS)
    match draw.choice(["||", "||", "||", "choice", "then", "then", "->", "\\", "[["]):
        case "||":
            sync = draw.choice([f"[| {events} |]", f"[{events} || Events]", "[put <-> get]"])
            return f"{part(left)} {sync} {part(right)}"
        case "choice":
            first, second = part(left, may_recur=may_recur), part(right, may_recur=may_recur)
            return f"{first} {draw.choice(['[]', '|~|', '[>'])} {second}"
        case "then":
            then = part(right, may_recur=may_recur)
            operator = draw.choice(["; a ->", "/\\ c ->", f"[| {events} |>"])
            return f"{part(left)} {operator} {then}"
        case "->":
            return f"{draw.choice(['b', 'put?n'])} -> {part(size - 1, may_recur=may_recur)}"
        case "\\":
            return f"{part(size - 1)} \\ {events}"
        case _:
            return f"{part(size - 1)} [[a <- b, a <- c, put <- get]]"


def compare_with_the_interpreter(seed: int, monkeypatch) -> bool:
    """Returns whether the random process was small enough."""
    draw = Random(seed)
    monkeypatch.setattr(reduction, "_FIRST_WORK", draw.choice([0, 0, 20, 3000]))
    monkeypatch.setattr(reduction, "_STATES_PER_WORK", draw.choice([1, 32]))
    monkeypatch.setattr(compiler, "_TURNS", draw.choice(TURNS))
    text = f"P(n) = {write_process(draw, 5, may_recur=True)}\nS(n) = {write_process(draw, 2)}"
    script = Script.of(HEAD + text)
    try:
        impl, spec = (CspProcess(script.process(name), name) for name in ("P(1)", "S(1)"))
        plain, plain_spec = (explore(each, Bounds(states=1500))[0] for each in (impl, spec))
    except BoundError:
        return False
    whole = impl.lts()
    assert (whole.n_states, whole.n_transitions) == (plain.n_states, plain.n_transitions), text
    model, checker = draw.choice(["T", "F", "FD"]), Checker(compress=draw.random() < 0.8)
    expected = {
        f"S(1) [{model}= P(1)": checks.refines(plain_spec, plain, model),
        f"P(1) [{model}= S(1)": checks.refines(plain, plain_spec, model),
        "P(1) :[deadlock free [F]]": checks.deadlock_free(plain),
        "P(1) :[divergence free]": checks.divergence_free(plain),
        "P(1) :[deterministic [F]]": checks.deterministic(plain, "F"),
    }
    for assertion, wanted in expected.items():
        result = checker.check(script.assertion(assertion))
        assert result.verdict is (Verdict.VIOLATED if wanted else Verdict.HOLDS), (assertion, text)
        if wanted:
            found = result.failure.counterexample
            assert (found.kind, len(found.trace)) == (wanted.kind, len(wanted.trace)), text
    return True


@pytest.mark.kernels
@pytest.mark.parametrize("seed", [3, 8, 21])
def test_formats_and_lazy_components_run_on_every_engine(seed, monkeypatch):
    assert compare_with_the_interpreter(seed, monkeypatch)


def test_random_processes_have_the_interpreters_sizes_verdicts_and_shortest_traces(monkeypatch):
    seeds = draw_seeds(100)
    n_compared = sum(compare_with_the_interpreter(seed, monkeypatch) for seed in seeds)
    assert n_compared > 0.75 * len(seeds)


SCRIPT = Script.of(r"""
channel step, other : {0..5}.{0..3}
channel go, stop, up, down, left, right
channel fetch : {0..7}.{0..7}.{0..7}
channel at, set : {0..99}
C(i, k) = step.i.k -> C(i, (k + 1) % 4)
NET = ||| i : {0..5} @ C(i, 0)
NET2 = NET [[step <- other]]
Loop = (NET /\ stop -> SKIP) ; Loop
Count(n) = up -> Count(n + 1) [] n > 0 & down -> Count(n - 1)
Twice = up -> up -> down -> down -> Twice
CPU(pc) = fetch?x?y?z -> at.pc -> CPU((pc + 64 * x + 8 * y + z) % 100)
Code(n) = n > 0 & fetch.0.0.1 -> Code(n - 1)
Var(v) = set?w:{0..9} -> Var(w) [] at.v -> Var(v)
Forks(n) = (left -> SKIP ||| right -> SKIP) ; Forks((n + 1) % 300)
Wrong(n) = up -> Wrong(n + 1) [] at.n -> STOP
Halting(n) = n < 1500 & up -> Halting(n + 1)
Idle(n) = if n < 1500 then (up -> Idle(n + 1)) \ {up} else go -> STOP
""")


@pytest.fixture
def evaluated(monkeypatch):
    """Grows with every target of a transition that the semantics evaluates or builds."""
    calls = []
    for name in ("reach", "_advanced"):
        real = getattr(Semantics, name)
        monkeypatch.setattr(Semantics, name, lambda *a, real=real: calls.append(1) or real(*a))
    return calls


@pytest.mark.compiled
@pytest.mark.parametrize(
    ("process", "n_states"),
    [
        ("go -> NET", 4097),
        ("NET [] NET2", 8193),
        (r"NET /\ stop -> NET2", 8192),
        ("NET [> NET2", 8193),
        ("NET [| {step.0.3} |> NET2", 8192),
        ("Loop", 4097),
        ("(go -> NET) [| {go} |] go -> STOP", 4097),
        ("(Count(0) [| {up, down} |] Twice) ||| NET", 4 * 4096),
        ("set?v:{0..9} -> (Var(v) ||| NET)", 10 * 4096 + 1),
    ],
)
def test_no_operator_has_a_network_interpreted(process, n_states, evaluated):
    result = Checker().check(SCRIPT.assertion(f"{process} :[deadlock free [F]]"))
    assert (result.verdict, result.visited[0]) == (Verdict.HOLDS, n_states)
    assert len(evaluated) < 4000


def test_an_input_is_evaluated_only_as_far_as_its_context_allows_even_in_a_counterexample(
    evaluated,
):
    result = Checker().check(SCRIPT.assertion("CPU(0) [| {| fetch |} |] Code(90) :[deadlock free]"))
    assert len(result.failure.steps) == 180
    assert [c.name for c in result.failure.components] == ["CPU(0)", "Code(90)"]
    assert len(evaluated) < 6000  # of 90 * 512


def test_an_error_counts_only_if_the_context_reaches_it():
    allowed = Checker().check(
        SCRIPT.assertion("Wrong(0) [| {up, down} |] Twice :[divergence free]")
    )
    assert allowed.verdict is Verdict.HOLDS
    with pytest.raises(ModelError, match=r"at\.100"):
        Checker().check(SCRIPT.assertion("Wrong(0) [| {up} |] Halting(0) :[divergence free]"))


def test_many_small_formats_give_way_to_the_interpreter():
    result = Checker().check(SCRIPT.assertion("Forks(0) :[deadlock free]"))
    assert (result.verdict, result.visited[0]) == (Verdict.HOLDS, 300 * 9)


@pytest.mark.compiled
@pytest.mark.parametrize("bounds", [Bounds(), Bounds(states=9000)])
def test_a_large_component_is_compressed_once_the_search_has_paid_for_it(bounds):
    result = Checker(bounds).check(SCRIPT.assertion("Idle(0) ||| NET :[divergence free]"))
    assert (result.verdict, result.visited[0]) == (Verdict.HOLDS, 2 * 4096)


def test_components_have_the_names_of_the_branch_that_was_taken():
    script = Script.of("""
    channel a, b, x, y
    P = x -> P
    Q = y -> y -> STOP
    R = x -> STOP
    S = y -> STOP
    """)
    assertion = script.assertion("a -> (P ||| Q) [] b -> (R ||| S) :[deadlock free]")
    names = [c.name for c in Checker(compress=False).check(assertion).failure.components]
    assert names[-2:] == ["R", "S"]


def test_a_discarded_process_takes_no_more_steps():
    script = Script.of(r"""
    channel a, b, c
    transparent dbisim, normal
    P = dbisim(normal(b -> STOP /\ (SKIP [{a} || {a, b}] b -> (c -> STOP |~| SKIP))))
    """)
    result = Checker().check(script.assertion("P [| {b} |> STOP :[deadlock free]"))
    assert result.failure.steps[-1].label == "b"


@pytest.mark.compiled
def test_a_network_that_starts_inside_another_is_compressed(monkeypatch):
    monkeypatch.setattr(reduction.Reduction, "catch_up", lambda *_: None)
    worker = r"at.j -> (NET \ {| step.0, step.1, step.2, step.3, step.4 |})"
    assertion = SCRIPT.assertion(f"||| j : {{0, 1}} @ {worker} :[deadlock free [F]]")
    result = Checker(Bounds(states=50_000)).check(assertion)
    assert (result.verdict, result.visited[0]) == (Verdict.HOLDS, 5 * 5)


def test_choices_that_double_are_not_copied_into_a_format():
    script = Script.of(r"""
    channel a, b
    D(n) = if n == 0 then a -> STOP [| {a} |] a -> STOP else (D(n - 1) [] D(n - 1)) \ {b}
    """)
    checker = Checker()
    assertion = script.assertion("D(13) :[divergence free]")
    space = checker._compiler.ask(lambda space: space, (assertion.process, "D"))
    assert not isinstance(space.system, TermSearch)
    assert checker.check(assertion).visited[0] == 2


def test_an_infinite_process_is_searched_until_it_has_outrun_a_finite_specification():
    script = Script.of("""
    channel up
    Bounded(n) = n < 300 & up -> Bounded(n + 1)
    Count(n) = up -> Count(n + 1)
    Queue(s) = up -> Queue(s ^ <1>)
    """)
    result = Checker().check(script.assertion("Bounded(0) [T= Queue(<>)"))
    assert len(result.failure.counterexample.trace) == 301
    for specification in ("Count(0)", "RUN({up})"):
        result = Checker().check(script.assertion(f"{specification} [T= Queue(<>)"))
        assert "Queue's parameter s keeps growing" in result.reason


def test_large_components_are_compressed_before_a_trace_is_followed():
    assertion = SCRIPT.assertion("Idle(0) ||| Idle(1) :[has trace]: <go, go>")
    assert Checker(Bounds(states=9000)).check(assertion).verdict is Verdict.HOLDS


def test_a_recursion_through_a_network_soon_gives_way_to_the_interpreter(monkeypatch):
    built, real = [], packed.Format
    monkeypatch.setattr(packed, "Format", lambda *a, **k: built.append(1) or real(*a, **k))
    script = Script.of("channel a\nP = a -> (P [| {a} |] RUN({a}))")
    result = Checker().check(script.assertion("a -> a -> STOP [T= P"))
    assert len(result.failure.counterexample.trace) == 3
    assert len(built) < 64
