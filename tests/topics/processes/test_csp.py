"""CSP by example: known traps, infinite processes, compression, and what components did."""

from __future__ import annotations

import pytest
from tests.support.shared import rows_in, shared

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.csp import compression, report
from spanproof.topics.processes.csp.checking import Checker, Result
from spanproof.topics.processes.csp.process import CspProcess
from spanproof.topics.processes.cspm.script import Script, load
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.runs import Party, Step
from spanproof.topics.processes.lts.sources import ModelError

SCRIPT = Script.of(r"""
channel a, b, c, tau
channel put, get : {0, 1}
transparent normal, sbisim, lazynorm
external chase, loop
A = a -> STOP
Twice = a -> a -> b -> b -> Twice
Hidden = (a -> Hidden) \ {a}
Swapped = (a -> Swapped) [[a <- b, b <- a]]
Count(n) = a -> Count(n + 1) [] n > 0 & b -> Count(n - 1)
Overflow(n) = a -> Overflow(n + 1) [] put!n -> Overflow(n)
Cell = put?x -> get!x -> Cell
Piling = a -> (Piling ; SKIP)
Unguarded = A [] Other
Other = Unguarded
Inside = normal(a -> Inside)
Relay(0) = a -> b -> STOP
Relay(n) = Relay(n - 1) [b <-> a] Relay(n - 1)
""")


def checked(text: str, bounds: Bounds = DEFAULT) -> Result:
    return Checker(bounds).check(SCRIPT.assertion(text))


def process(text: str) -> CspProcess:
    return CspProcess(SCRIPT.process(text), "P")


@pytest.mark.integration
@pytest.mark.parametrize(
    "text",
    [
        r"(A \ {a} ||| A) :[has trace]: <a>",
        "not Hidden :[divergence free]",
        "Hidden :[deadlock free [F]]",
        "SKIP |~| A [F= SKIP [] A",
        "not SKIP [] A [F= A",
        "SKIP :[deadlock free]",
        "not sbisim(a -> SKIP [] b -> STOP) ||| SKIP :[deadlock free]",
        "A [F= DIV",
        "not DIV [F= STOP",
        "not STOP [T= tau -> STOP",
        "b -> STOP [] c -> STOP [FD= A [[a <- b, a <- c]]",
        "loop(a -> b -> SKIP) [FD= a -> Swapped",
        "RUN({a}) [FD= Inside",
        "chase(A |~| b -> STOP) :[deterministic]",
        r"c -> STOP [FD= chase(((a -> b -> c -> STOP [] put.0 -> A) [|{b}|] b -> SKIP) \ {a, b})",
        "A [T= A :[symmetry reduce]: One, Other :[partial order reduce]",
        "b -> STOP [T= A [> b -> STOP :[tau priority]: {a}",
        "BUFFER(2, {(put.x, get.x) | x <- {0, 1}}) [FD= Cell [get <-> put] Cell",
        "WEAK_BUFFER(1, c, {(a, b)}) :[has trace]: <a, b, a, a, c>",
        "lazynorm(Count(0)) [T= Twice",
        "Count(0) [|{a, b}|] Twice :[deadlock free]",
        "not Twice [T= Count(0) ||| STOP",
        "Overflow(0) [|{a}|] A :[deadlock free]",
    ],
)
def test_holds(text):
    assert checked(text).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("Unguarded", r"csp:\d+:\d+: unguarded recursion: Unguarded → Other → Unguarded"),
        ("Overflow(0) ||| STOP", r"csp:\d+:\d+: put.2"),
        ("a -> put.0?x -> STOP", "is complete"),
    ],
)
def test_an_error_that_is_reached_is_raised(name, message):
    with pytest.raises(ModelError, match=message):
        checked(f"{name} :[deadlock free]")


@pytest.mark.parametrize(("name", "reason"), [("Count(0)", "500 states"), ("Piling", "nested")])
def test_a_bound_gives_unknown_even_under_not(name, reason):
    result = checked(f"not {name} :[deadlock free]", Bounds(states=500))
    assert result.verdict is Verdict.UNKNOWN
    assert reason in report.text(result)


@pytest.mark.integration
def test_a_doubling_recursion_is_compressed_once_for_each_shape(monkeypatch):
    calls = []
    passes = [*compression.PASSES["dp-branching"], lambda lts, _: calls.append(lts) or lts]
    monkeypatch.setitem(compression.PASSES, "dp-branching", passes)
    assert checked("Relay(1000) :[deadlock free]").failure.counterexample.trace == ("a", "b")
    assert len(calls) == 2


def test_a_counterexample_that_a_compression_invents_is_not_shown(monkeypatch):
    monkeypatch.setitem(compression.PASSES, "normal", [lambda *_: Lts.listed([])])
    with pytest.raises(AssertionError, match="a compression added a behaviour"):
        checked("normal(Cell) :[deadlock free]")


def test_components_are_followed_through_compressions():
    result = checked(
        "a -> normal(Cell [get <-> put] Cell) [|{|get, put.1|}|] STOP :[deadlock free]"
    )
    cells = [c for c in result.failure.components if c.name.startswith("Cell")]
    assert cells == [
        ("Cell", ["put.0", "get.0", "put.0"], [], ["get.0"]),
        ("Cell#2", ["put.0"], [], ["get.0"]),
    ]


def test_a_step_names_the_sender_first():
    system = process(r"(Cell [|{|put|}|] put.1 -> STOP) \ {|put|}")
    [(step, _)] = system.steps(system.initial)
    assert step == Step("tau", (Party("P/2", "put.1"), Party("Cell", "put.1")), "put.1")


@pytest.mark.parametrize(
    ("text", "n"), [("Hidden", 1), ("Cell ||| Cell", 9), ("sbisim(Cell ||| Cell)", 6)]
)
def test_states_are_reduced_only_on_request(text, n):
    assert process(text).lts().n_states == n


@pytest.mark.parametrize(
    "text", [r"(RUN({a}) [| {a} |] SKIP) \ {a}", r"(DIV [a <-> b] STOP) /\ (SKIP [[a <- b]])"]
)
def test_a_state_is_shown_as_it_is_written(text):
    system = process(text)
    assert system.show(system.initial) == text


@pytest.mark.integration
@pytest.mark.parametrize("name", ["abp.csp", "phils.fix.csp", "hanoi.fix.csp", "protocol.fix.csp"])
def test_classic_scripts(name):
    rows, checker = rows_in(shared("algebra/cspm/assertions.csv")), Checker()
    assertions = load(str(shared(f"algebra/cspm/{name}"))).assertions
    words = {Verdict.HOLDS: "pass", Verdict.VIOLATED: "fail"}
    assert {str(a.line): words[checker.check(a).verdict] for a in assertions} == {
        row["line"]: row["verdict"] for row in rows if row["script"] == name
    }
