"""The short paths of the CSPm evaluator: they save work, and change no value, state or error."""

from __future__ import annotations

import random
import sys
from collections.abc import Callable

import pytest
from tests.support.properties import draw_seeds

from spanproof.topics.processes.csp import semantics, states
from spanproof.topics.processes.csp.checking import Checker
from spanproof.topics.processes.csp.compiler import Compiler
from spanproof.topics.processes.csp.process import CspProcess
from spanproof.topics.processes.csp.terms import STOP, Prefix
from spanproof.topics.processes.cspm import memo
from spanproof.topics.processes.cspm.script import Script
from spanproof.topics.processes.lts.process import explore
from spanproof.topics.processes.lts.sources import ModelError

TEXT = r"""
channel a, b
channel c, d : {0..2}
channel fetch : {0..7}.{0..7}.{0..7}
datatype Message = Ack | Data.{0..2}.Bool | Wrap.Inner
datatype Inner = Empty | Full.{0..2}
transparent chase
Cpu(pc) = fetch?x?y?z -> b -> Cpu((pc + x + 1) % 300)
Count(n) = n < 500 & a -> Count(n + 1) [] n > 0 & b -> Count(n - 1)
Ignore(x, y) = a -> Ignore(x, y) [] x > 0 & c!y -> STOP
Cell = c?x -> d!x -> Cell
Among(s) = c?x:s -> Among(diff(s, {x}))
Either(x) = let endless = forever(0) within c?y:(if x then {0} else endless) -> STOP
Divide(n) = c?x -> Divide(2 / x)
forever(n) = forever(n + 1)
first(x, _) = x
payload(Data.x._) = x
payload(Wrap.x) = x
second(t) = let (_, y) = t within y
multiples(k) = {k * x | x <- {0..99}}
"""
SCRIPT = Script.of(TEXT)


def count_calls(work: Callable[[], object]) -> int:
    """Of functions that are written in Python."""
    events, usual = [], sys.getprofile()
    sys.setprofile(lambda _frame, event, _argument: events.append(event))
    try:
        work()
    finally:
        sys.setprofile(usual)
    return events.count("call")


def n_states(text: str) -> int:
    return explore(CspProcess(SCRIPT.process(text), "P"))[0].n_states


def test_a_wide_input_is_enumerated_once():
    script, start = Script.of(TEXT), Compiler().semantics.states.start
    first, later = start(script.process("Cpu(0)")), script.process("Cpu(1)")
    assert count_calls(lambda: start(start(later).after(100))) < 100
    assert len(first.events) == 512
    assert start(later).events is first.events
    assert first.after(0) == first.after(63) != first.after(64)


def test_a_state_of_a_counter_takes_few_calls():
    assertion = SCRIPT.assertion("Count(0) :[deadlock free]")
    Checker().check(assertion)  # imports
    assert count_calls(lambda: Checker().check(assertion)) < 100 * 500


def test_a_comprehension_is_evaluated_once_for_equal_variables(monkeypatch):
    many = "card(Union({multiples(k % 2) | k <- {0..49}}))"
    assert count_calls(lambda: SCRIPT.evaluate(many)) < 50 * 100
    monkeypatch.setattr(memo, "_WEIGHT_MAX", 0)
    assert Script.of(TEXT).evaluate(many) == "100"


def test_prefixes_are_equal_by_their_branches_however_they_are_written():
    start = Compiler().semantics.states.start
    listed = Prefix((("c.0", STOP), ("c.1", STOP)))
    assert start(SCRIPT.process("c?x:{0, 1} -> STOP")) == listed
    assert start(SCRIPT.process("c?x:{0} -> STOP")) == start(SCRIPT.process("c!0 -> STOP"))
    assert start(SCRIPT.process("c?x:{} -> a -> Cell")) == Prefix(())
    assert listed.branches == (("c.0", STOP), ("c.1", STOP))


@pytest.mark.parametrize(
    ("text", "n"),
    [
        ("Among({0..2})", 8),
        ("Ignore(0, 1 / 0)", 1),
        ("Either(true)", 2),
        ("Divide(1) [|{|c|}|] c.1 -> STOP", 2),
        ("c?x -> c?y -> d!y -> STOP", 6),
        ("c$x -> d!x -> STOP", 8),
    ],
)
def test_only_what_is_used_is_evaluated_and_tells_states_apart(text, n):
    assert n_states(text) == n


@pytest.mark.parametrize("text", ["Ignore(1, 1 / 0)", "c?x -> Count(2 / x)", "a -> Count(1 / 0)"])
def test_an_error_in_an_argument_is_raised_when_it_is_used(text):
    with pytest.raises(ModelError, match="division by zero"):
        n_states(text)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("(\\n @ first(0, n + 1))(9223372036854775807)", "0"),
        ("(\\n @ first(0, n + 1))(true)", "0"),
        ("first(0, (1 / 0, <1 / 0>))", "0"),
        ("#(<1 / 0> ^ <2, 1 / 0>)", "3"),
        ("(\\s @ head(<1> ^ s))(2)", "1"),
        ("(\\t @ <second(t), second(t)>)((1 / 0, 2))", "<2, 2>"),
        ("(payload(Data.1.true), payload(Wrap.Full.2), payload(Wrap.Empty))", "(1, Full.2, Empty)"),
        ("<card({x | x <- {0}, k or y}) | k <- <true>, y <- <1>>", "<1>"),
        ("(\\y @ {x | x <- {}, y})(forever(0))", "{}"),
    ],
)
def test_values_stay_lazy(text, value):
    assert SCRIPT.evaluate(text) == value


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("(\\n @ n + 1)(9223372036854775807)", "1:9: integer overflow"),
        ("(\\n @ n % 0)(1)", "1:9: division by zero"),
        ("(\\n @ n < 1)(true)", "expected a value of an ordered type"),
        ("(\\n @ if n then 1 else 2)(0)", "1:10: expected a boolean, found 0"),
        ("second((1, 2, 3))", r"\(1, 2, 3\) does not match"),
    ],
)
def test_a_short_path_gives_the_usual_error(text, message):
    with pytest.raises(ModelError, match=message):
        SCRIPT.evaluate(text)


def test_names_and_strings_of_a_script_are_only_data():
    script = Script.of("""
        channel eval, exec : {0..1}
        channel open : Seq(Char)
        self(environment, code) = eval?run -> exec!code -> self(run, environment)
        import = open!"__import__('os').abort() {0.__class__} %s" -> self(0, 1)
    """)
    system = explore(CspProcess(script.process("import"), "P"))[0]
    assert system.labels[1] == "open.\"__import__('os').abort() {0.__class__} %s\""
    with pytest.raises(ModelError, match="len is not defined"):
        script.evaluate("len(<>)")


def _random_process(choose: Callable[[list[str]], str], depth: int) -> str:
    if not depth:
        return choose(["Cell", "Among({0, 1})", "STOP", "SKIP", "a -> SKIP", "c$x -> STOP"])
    form = choose([
        "P [] Q", "P [] (false & P [] Q)", "P |~| Q", "P ; Q", "P [> Q", "P /\\ Q", "P [|{a}|> Q",
        "P [|{|c|}|] Q", "P [{|c, a|}||{|c, d|}] Q", "P [d <-> c] Q", "P \\ {|c|}", "P [[c <- d]]",
        "chase(P \\ {a})", "b -> P",
    ])  # fmt: skip
    p, q = (f"({_random_process(choose, depth - 1)})" for _ in "PQ")
    return form.translate({ord("P"): p, ord("Q"): q})


@pytest.mark.parametrize("seed", draw_seeds(40))
def test_recursion_and_the_general_walk_give_the_same_system(seed, monkeypatch):
    text = _random_process(random.Random(seed).choice, 2)

    def system(moves):
        process = CspProcess(SCRIPT.process(text), "P")
        monkeypatch.setattr(process, "moves", moves(process))
        lts = explore(process)[0]
        return [lts.moves(state) for state in range(lts.n_states)]

    quick = system(lambda process: process.moves)
    monkeypatch.setattr(states, "_RECURSION_MAX", 0)
    monkeypatch.setattr(semantics, "_RECURSION_MAX", -1)
    derived = system(
        lambda process: (
            lambda s: list(dict.fromkeys((step.label, to) for step, to in process.steps(s)))
        )
    )
    assert quick == derived
