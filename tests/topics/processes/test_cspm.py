"""The CSPm front end: what expressions mean, how operators group, and how mistakes are reported."""

from __future__ import annotations

import re
import sys
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.shared import rows_in, shared

from spanproof.topics.processes.csp.process import CspProcess
from spanproof.topics.processes.cspm import limits
from spanproof.topics.processes.cspm.parser import Parser
from spanproof.topics.processes.cspm.script import Script, load, parse
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.lts.process import explore
from spanproof.topics.processes.lts.sources import ModelError, Source, read_source

SCRIPT = Script.of(r"""
channel a, b
channel c, d : {0..2}
channel two : {0..1}.{0..1}
channel big : Int
channel msg : Message
channel net : Address.{7}
channel rich : (Bool, {1}).Set({0}).Seq(Char).Map({0}, Bool)
channel low : Low
datatype Message = Ack | Data.{0..1}.Bool
datatype Tree = Leaf | Fork.Tree.Tree | Weight.Int
datatype Key = Root | Derived.keys
keys = {Root, Derived.Root}
subtype Zero = Ack | Data.{0}
subtype Low = Leaf | Fork.Low.{Leaf}
nametype Address = {0..1}.{5}
total :: (Int) -> Int
total(0) = 0
total(n) = n + total(n - 1)
from(n) = <n> ^ from(n + 1)
upto(n) = if n == 0 then <> else upto(n - 1) ^ <n>
add(x)(y) = x + y {- comments {- nest -} -}
(one, <_, second>) = (1, <1 / 0, 2>)
Then(P) = a -> P
Ring(n) = Then(Ring((n + 1) % 3))
module Counter(limit)
  hidden = limit + 1
exports
  channel tick : {0..limit}
  next = hidden
endmodule
instance Small = Counter(1)
""")


def table(text):
    return [tuple(map(str.strip, line.split(" ⇒ "))) for line in text.strip().splitlines()]


VALUES = r"""
(1 + 2 * 3, (-7) / 2, (-1) % 3, -1 % 3) ⇒ (7, -4, 2, -1)
(not 1 == 2 and true, true or 1 / 0 == 1) ⇒ (true, true)
(c.1+1, #<1,2>^<3>, #<1> - 1, <1>==<1>) ⇒ (c.2, 3, 0, true)
<x | x <- <1..4>, x > 2, x > -1> ⇒ <3, 4>
(<1> < <1,2>, <1> < <2>, {1} <= {1}, (1,9) < (2,0), 'b' > 'a') ⇒ (true, false, true, true, true)
{x, y | (x, true) <- {(1,true), (5,false)}, y <- {x..2}} ⇒ {1, 2}
(<1..n | n <- <1,2>>, concat(<<1>, <>, <2>>)) ⇒ (<1, 1, 2>, <1, 2>)
(head(tail(from(3))), elem(900, <0..>), #<1/0>, (\x, y @ x)(1, 1/0)) ⇒ (4, true, 1, 1)
let s = <1> ^ <2 * x | x <- s> within head(tail(tail(s))) ⇒ 4
(add(1)(2), one, second) ⇒ (3, 1, 2)
(\<x>^m^<y>, {z}, p@@(_, q) @ (x, m, y, z, p, q))(<1..3>, {4}, (5,6)) ⇒ (1, <2>, 3, 4, (5, 6), 6)
(\Fork.l.r @ (l, r))(Fork.(Fork.Leaf.Leaf).Weight.3) ⇒ (Fork.Leaf.Leaf, Weight.3)
(\(x@@(_._)).y @ (x, y))(1.2.3.4) ⇒ (1.2, 3.4)
{| msg.Data.1, a |} ⇒ {a, msg.Data.1.false, msg.Data.1.true}
(Zero, extensions(net.1), keys) ⇒ ({Ack, Data.0.false, Data.0.true}, {5.7}, {Root, Derived.Root})
(member(Fork.Leaf.Leaf, Low), member(Weight.1, Low), card(Key)) ⇒ (true, false, 3)
(member(big.9, diff(Events, {a})), member(1, Bool), Tree) ⇒ (true, false, Tree)
(diff({0..}, {0}), card({1..1000000000}), Seq(Int)) ⇒ ({1..}, 1000000000, Seq(Int))
(Set({1, 2}), Inter({{1, 2}, {2}}), seq({2, 1})) ⇒ ({{}, {1}, {1, 2}, {2}}, {2}, <1, 2>)
rich.(true, 1).{0}."a\"".(| 0 => true |) ⇒ rich.(true, 1).{0}."a\"".(| 0 => true |)
(Map({0}, {1}), mapToList(mapDelete((|1 => 2, 3 => 4|), 1))) ⇒ ({(| |), (| 0 => 1 |)}, <(3, 4)>)
mtransclose({(3, 2), (2, 1)}, {1, 3, 4}) ⇒ {(1, 3)}
({Ring(1), Ring(0), STOP}, show(c.1)) ⇒ ({Ring(0), Ring(1), STOP}, "c.1")
({| Small::tick |}, Small::next) ⇒ ({Small::tick.0, Small::tick.1}, 2)
(#upto(3000), <total(n) | n <- <1, 3000, 2>>) ⇒ (3000, <1, 4501500, 3>)
"""
GROUPINGS = r"""
P \ A ||| Q ⇒ (P \ A) ||| Q
P ||| Q \ A ⇒ (P ||| Q) \ A
b & c -> P [] Q ⇒ (b & (c -> P)) [] Q
if b then P else Q [] R ⇒ if b then P else (Q [] R)
P ||| Q [|A|] R |~| S [] T /\ U [> V ; W ⇒ P ||| (Q [|A|] (R |~| (S [] (T /\ (U [> (V ; W))))))
c!a+1 -> P[[a <- b]] ⇒ c!(a+1) -> (P[[a <- b]])
(|~| x:S @ P [] Q) ⇒ |~| x:S @ (P [] Q)
"""
RUNS = r"""
two?x!1-x -> STOP ⇒ two.0.1, two.1.0
two?x?y:{0..x} -> STOP ⇒ two.0.0, two.1.0, two.1.1
msg?Data.n.true -> c!n -> STOP ⇒ msg.Data.0.true c.0, msg.Data.1.true c.1
net?address?_ -> net!address.7 -> STOP ⇒ net.0.5.7 net.0.5.7, net.1.5.7 net.1.5.7
net?host?_?_ -> c!host -> STOP ⇒ net.0.5.7 c.0, net.1.5.7 c.1
big?x:{8} -> c?_:{2..} -> big!x*x -> STOP ⇒ big.8 c.2 big.64
low.Fork?x:{Leaf, Weight.1}!Leaf -> STOP ⇒ low.Fork.Leaf.Leaf
two$x:{1}?y -> STOP ⇒ tau two.1.0, tau two.1.1
(big.1 -> a -> STOP) \ {| big |} ⇒ tau a
(a -> b -> STOP) |\ {a} ⇒ a tau
(c.1 -> STOP)[[c <- d, c.1 <- a]] ⇒ a, d.1
; x:<2, 1> @ c.x -> SKIP ⇒ c.2 tau c.1 ✓
[d <-> c] x:<0, 1> @ c.x -> d.x+1 -> STOP ⇒ c.0 tau d.2
|| x:{0, 1} @ [{a, c.x}] c.x -> a -> STOP ⇒ c.0 c.1 a, c.1 c.0 a
[|{a}|] x:{0, 1} @ a -> STOP ⇒ a
||| x:{} @ STOP ⇒ ✓
a -> a -> STOP [|{a}|> b -> STOP ⇒ a b
let h = head(<>) within a -> (false & c!h -> STOP) ⇒ a
"""
MISTAKES = r"""
channel e : Acks ⇒ 2:13: Acks is not defined
unused = Stop ⇒ did you mean STOP?
Receiver = receive?x -> STOP ⇒ or declare it (channel receive)
P = c.1?x -> STOP ⇒ 2:8: c.1 is complete, but another field follows it
P = c!1!1 -> STOP ⇒ 2:5: c.1 is complete, but another field follows it
P = c!3 -> STOP ⇒ 2:5: c.3 is outside the type of c
P = c!true -> STOP ⇒ c takes {0, 1, 2}
unused = c -> STOP ⇒ 2:10: c is not a complete event
P = STOP \ {c} ⇒ write {| c |}
P = c.1 -> c.2 ⇒ expected a process, found c.2
unused = SKIP -> STOP ⇒ found a process
unused = STOP + 1 ⇒ 2:15: `+` needs a value
unused = card({}, {}) ⇒ card takes 1 argument, not 2
P = 1 == {} & STOP ⇒ cannot compare an integer with a set
channel e : Int ¶P = e?x -> STOP ⇒ 3:6: Int is infinite
P = RUN(Set({1..99})) ⇒ more than 2,000,000 members
x = y ¶y = x + 1 ¶P = c!x -> P ⇒ 2:1: x depends on itself: x → y → x
f(0) = 1 ¶P = c!f(2) -> P ⇒ 3:7: no clause matches f(2)
f(0) = 1 ¶x = 1 ¶f(1) = 1 ⇒ 4:1: the clauses of f are not adjacent
c = 1 ⇒ 2:1: c is defined twice
f(s^t) = 1 ⇒ two parts of unknown length
x = _ ⇒ 2:5: `_` is allowed only in a pattern
x :: Int ⇒ no definition
x = let channel e within 1 ⇒ not allowed inside `let`
x = {-1..1} ⇒ add a space
P = c.1 -> P ∪ P ⇒ write union(A, B)
chanel e ⇒ did you mean channel?
x = (1 ⇒ add the `)` for the `(` on line 2
assert STOP :[deadlock fre] ⇒ did you mean deadlock free?
transparent norml ⇒ did you mean normal?
P = |~| x:{} @ STOP ⇒ internal choice needs at least one process
P = c$x:{} -> STOP ⇒ cannot choose from the empty set
P = STOP [c.0 <-> c.1, c.0 <-> c.2] STOP ⇒ ambiguous
P = BUFFER(1, {(c.0, c.0)}) ⇒ c.0 is ambiguous
P = c!9999999999 * 9999999999 -> P ⇒ more than 64 bits
datatype T = A.{0.0, 1.1} ⇒ not rectangular
module M x = 1 exports endmodule ¶y = M::x ⇒ M::x is not defined
Timed { P = STOP } ⇒ 2:1: a Timed section is not supported
P = prioritise(STOP, <>) ⇒ 2:5: prioritise is not supported
P = STOP [+ {} +] STOP ⇒ 2:10: synchronising external choice
assert STOP [V= STOP ⇒ 2:13: refinement in the model V is not supported
"""


def states(script, expression):
    return explore(CspProcess(script.process(expression), expression))[1]


def shape(node):
    if isinstance(node, Token):
        return None
    return tuple(map(shape, node)) if isinstance(node, tuple) else node


def runs(process, state):
    moves = process.moves(state)
    return {(label, *rest) for label, target in moves for rest in runs(process, target)} or {()}


def use(script, values=(), processes=("P",)):
    script.check_types()
    return [*map(script.evaluate, values), *(states(script, each) for each in processes)]


@pytest.mark.integration
@pytest.mark.parametrize(("expression", "value"), table(VALUES))
def test_values(expression, value):
    assert SCRIPT.evaluate(expression) == value


@pytest.mark.parametrize("texts", table(GROUPINGS))
def test_grouping(texts):
    plain, bracketed = (shape(Parser(Source("", text)).expression()) for text in texts)
    assert plain == bracketed


@pytest.mark.integration
@pytest.mark.parametrize(("expression", "expected"), table(RUNS))
def test_complete_runs(expression, expected):
    process = CspProcess(SCRIPT.process(expression), "P")
    assert ", ".join(sorted(map(" ".join, runs(process, process.initial)))) == expected


@pytest.mark.integration
@pytest.mark.parametrize(("text", "said"), table(MISTAKES))
def test_a_mistake_has_a_place_and_a_hint(text, said):
    with pytest.raises(ModelError, match=re.escape(said)) as caught:
        use(Script.of("channel c : {0..2}\n" + text.replace("¶", "\n")))
    assert re.fullmatch(r"script\.csp:\d+:\d+: .+\n  help: .+", str(caught.value))


@pytest.mark.parametrize(
    ("expression", "n_states"),
    [
        ("c?x -> a -> b -> STOP", 4),
        ("Ring(0)", 3),
        (r"let P = (a -> P) \ {a} within P", 1),
        ("let P(f) = c!f(0) -> P(add(1)) within P(add(1))", 1),
        (r"let f = \n @ if n == 0 then 0 else f(n - 1) within c!f(2) -> c!f(1) -> STOP", 3),
        ("let P(s) = c!head(s) -> P(s) within P(from(0))", 1),
        ("BUFFER(2, {(a, b)})", 3),
    ],
)
def test_equal_states_are_recognised(expression, n_states):
    assert len(states(SCRIPT, expression)) == n_states


def test_assertions_keep_their_text_line_and_default_model():
    script = Script.of(
        "channel a\nassert not STOP -- why\n  [T= SKIP\nassert STOP :[deadlock-free]"
    )
    found = [*script.assertions, script.assertion("assert STOP :[has trace]: <a>")]
    assert [(a.line, a.text, a.negated, a.model, a.trace) for a in found] == [
        (2, "not STOP [T= SKIP", True, "T", ()),
        (4, "STOP :[deadlock-free]", False, "F", ()),
        (None, "STOP :[has trace]: <a>", False, "FD", ("a",)),
    ]


def test_a_bare_term_declares_its_events():
    assert Script.for_term("[] x:{up, down} @ x -> STOP").evaluate("Events") == "{up, down}"
    with pytest.raises(ModelError, match="Q is not defined"):
        Script.for_term("a -> Q")


def test_includes_start_at_the_including_file(tmp_path):
    (tmp_path / "lib").mkdir()
    (main := tmp_path / "main.csp").write_text('include "lib/one.csp"\nx = y + 1')
    (tmp_path / "lib/one.csp").write_text('include "two.csp"')
    with pytest.raises(ModelError, match=r"one\.csp:1:9: .* no such file"):
        load(str(main))
    (tmp_path / "lib/two.csp").write_bytes(b"-- caf\xe9\r\ny = 1")
    assert load(str(main)).evaluate("x") == "2"
    (tmp_path / "lib/two.csp").write_text('include "../main.csp"')
    with pytest.raises(ModelError, match=r"two\.csp:1:9: .* includes itself"):
        load(str(main))


@pytest.mark.integration
def test_endless_evaluation_is_refused_and_leaves_the_script_usable(monkeypatch):
    monkeypatch.setattr(limits, "FRAMES_MAX", 10_000)
    monkeypatch.setattr(limits, "STEPS_MAX", 20_000)
    usual = sys.getrecursionlimit()
    with pytest.raises(ModelError, match="too deep"):
        SCRIPT.evaluate("total(-1)")
    with pytest.raises(ModelError, match="more than 20,000 steps"):
        SCRIPT.evaluate("<x | x <- <0..>, false>")
    assert (SCRIPT.evaluate("(" * 1000 + "1" + ")" * 1000), sys.getrecursionlimit()) == ("1", usual)


def _combined(parts):
    operators = {"union": set.union, "inter": set.intersection, "diff": set.difference}
    return st.builds(
        lambda name, a, b: (f"{name}({a[0]}, {b[0]})", operators[name](a[1], b[1])),
        st.sampled_from(list(operators)),
        parts,
        parts,
    )


DIGIT = st.integers(0, 8)
RANGES = st.builds(lambda a, b: (f"{{{a}..{b or ''}}}", set(range(a, (b or 9) + 1))), DIGIT, DIGIT)


@given(st.recursive(RANGES, _combined, max_leaves=5))
def test_infinite_sets_agree_with_finite_ones_in_which_9_stands_for_the_rest(case):
    text, members = case
    expected = f"union({{{', '.join(map(str, members))}}}, {'{9..}' if 9 in members else '{}'})"
    assert SCRIPT.evaluate(f"card({{{text}, {expected}}})") == "1"


@given(st.sampled_from(table(VALUES)[:-1] + table(RUNS)), st.randoms(use_true_random=False))
def test_a_damaged_expression_raises_nothing_but_model_errors(row, random):
    words = re.findall(r"\w+|\W", row[0].replace("..>", "..9>").replace("from", "upto"))
    words[random.randrange(len(words))] = random.choice(["", "STOP", "{}", "<>", "a", "add", "."])
    with suppress(ModelError):
        assert SCRIPT.evaluate("".join(words))


def _outcome(row, source):
    try:
        if row["stage"] == "parser":
            parse(source)
        elif row["expected"] == "accept":
            assert set(use(Script.of(source), row["boolean_tests"].split(), ())) <= {"true"}
        else:
            use(
                Script.of(source),
                *(re.findall(rf"(?m)^{word}\w*", source.text) for word in ("test", "procTest")),
            )
    except ModelError as error:
        return (
            row["expected"] if row["tier"] == "3" and "not supported" in error.found else "reject"
        )
    return "accept"


@pytest.mark.integration
def test_the_tests_of_libcspm():
    folder = shared("algebra/cspm/conformance")
    for row in rows_in(folder / "verdicts.csv"):
        assert _outcome(row, read_source(str(folder / row["file"]))) == row["expected"], row["file"]
