"""Turing machines: what is no machine, the one-line format, and runs as the definition has them."""

from __future__ import annotations

import pickle
from dataclasses import replace

import pytest
import yaml
from hypothesis import example, given
from hypothesis import strategies as st
from tests.oracles import turing as oracle
from tests.support.properties import examples
from tests.support.turing_worlds import machines, machines_with_inputs, parse_table

from spanproof import TraceError, UsageError
from spanproof.machines.turing import Machine, Transition, parse, run
from spanproof.topics.machines.turing.configuration import initial
from spanproof.topics.machines.turing.engine import resume

pytestmark = pytest.mark.kernels

CHAMPIONS = {  # steps, symbols that are no blank, cells
    "1RB1LB_1LA1RZ": (6, 4, 4),
    "1RB1RZ_1LB0RC_1LC1LA": (21, 5, 5),
    "1RB1LB_1LA0LC_1RZ1LD_1RD0RA": (107, 13, 14),
    "1RB2LB1RZ_2LA2RB1LB": (38, 9, 9),
    "1RB2LA1RA1RA_1LB1LA3RB1RZ": (3_932_964, 2_050, 2_050),
    "1RB1LC_1RC1RB_1RD0LE_1LA1LD_1RZ0LA": (47_176_870, 4_098, 12_289),
}

EVEN = Machine(  # accepts an even number of ones
    states=("even", "odd", "yes", "no"),
    input_alphabet=("1",),
    tape_alphabet=("1", "_"),
    delta={
        ("even", "1"): Transition("odd", "1", "R"),
        ("odd", "1"): Transition("even", "1", "R"),
        ("even", "_"): Transition("yes", "_", "R"),
        ("odd", "_"): Transition("no", "_", "L"),
    },
    start="even",
    accept="yes",
    reject="no",
)


@pytest.mark.integration
@pytest.mark.parametrize(
    "line",
    [
        pytest.param(line, marks=pytest.mark.compiled if steps > 10**5 else ())
        for line, (steps, _, _) in CHAMPIONS.items()
    ],
)
def test_champions(line):
    machine = parse(line)
    found = run(machine, max_steps=50_000_000)
    assert found.result == "halt"
    assert (found.steps, found.nonzeros, found.cells) == CHAMPIONS[line]
    assert run(machine, max_steps=found.steps).result == "halt"
    assert run(machine, max_steps=found.steps - 1).result == "timeout"


@given(machines_with_inputs(), st.integers(0, 60))
def test_a_run_is_what_the_definition_says(world, max_steps):
    machine, symbols = world
    found = run(machine, symbols, max_steps)
    result, steps, tape, head, state, cells = oracle.run(machine, symbols, max_steps)
    assert (found.result, found.steps, found.nonzeros, found.cells) == (
        result,
        steps,
        len(tape),
        cells,
    )
    final = found.final
    assert (machine.state_name(final.state), final.head) == (state, head)
    assert {
        cell: machine.symbols[final.symbol(cell)]
        for cell in range(final.first, final.first + len(final.tape))
        if final.symbol(cell)
    } == tape


@given(machines_with_inputs(), st.integers(0, 700), st.integers(0, 700))
@examples(50)
def test_a_run_in_two_halves_ends_as_one(world, first, second):
    machine, symbols = world
    whole = run(machine, symbols, first + second)
    half = run(machine, symbols, first)
    rest = resume(machine.arrays, half.final, second)
    assert (half.steps + rest.steps, rest.final) == (whole.steps, whole.final)


def test_a_tape_grows_on_either_side():
    for way, sign in (("R", 1), ("L", -1)):
        found = run(parse(f"1{way}A---"), max_steps=5000)
        assert (found.result, found.nonzeros, found.cells) == ("timeout", 5000, 5001)
        assert found.final.head == sign * 5000
        stopped = run(parse(f"1{way}A---"), max_steps=5000, cells_max=2048)
        assert stopped.result == "timeout"
        assert 0 < stopped.steps < 2048


def test_steps_and_inputs_have_to_be_some():
    with pytest.raises(UsageError, match="-1 steps"):
        run(EVEN, "11", -1)
    with pytest.raises(TraceError, match=r"input, symbol 2: '2' is not an input symbol"):
        run(EVEN, "12")
    assert [run(EVEN, "1" * n).result for n in range(3)] == ["accept", "reject", "accept"]


@pytest.mark.parametrize(
    ("wrong", "told"),
    [
        ({"states": ("even", "odd", "yes", "no", "odd")}, "states: 'odd' appears twice"),
        ({"states": ("even", "odd", "yes", "no", "")}, "states: a name is empty"),
        ({"start": "q0"}, "start: 'q0' is not in states"),
        ({"start": "yes"}, "start: 'yes' is a halting state"),
        ({"accept": "oui"}, "accept: 'oui' is not in states"),
        ({"reject": "yes"}, "reject: 'yes' is listed as two kinds"),
        ({"blank": "0"}, "blank: '0' is not in tape_alphabet"),
        ({"input_alphabet": ("1", "_")}, "input_alphabet: the blank '_' is an input symbol"),
        ({"input_alphabet": ("2",)}, "input_alphabet: '2' is not in tape_alphabet"),
        ({"delta": {("even", "0"): ("odd", "1", "R")}}, "delta.even.0: '0' is not in tape"),
        ({"delta": {("evil", "1"): ("odd", "1", "R")}}, "delta.evil.1: 'evil' is not in states"),
        ({"delta": {("even", "1"): ("add", "1", "R")}}, "delta.even.1: 'add' is not in states"),
        ({"delta": {("even", "1"): ("odd", "1", "S")}}, "delta.even.1: 'S' is not a direction"),
        ({"delta": {("yes", "1"): ("odd", "1", "R")}}, "delta.yes.1: 'yes' is a halting state"),
        ({"tape_alphabet": ("_", *map(str, range(128)))}, "tape_alphabet: 129 symbols"),
    ],
)
def test_what_is_wrong_is_named(wrong, told):
    with pytest.raises(TraceError) as caught:
        replace(EVEN, **wrong)
    assert str(caught.value).startswith(told)


@pytest.mark.parametrize(
    ("line", "told"),
    [
        ("", "character 1: '' is not a row"),
        ("1RB1LB_1LA", "character 8: '1LA' has 3 characters, the first row 6"),
        ("1RB1LB_1LA1XZ", "character 12: 'X' is not a direction"),
        ("1RB1LB_2LA1RZ", "character 8: '2' is not a symbol"),
        ("1RB1LB_1La1RZ", "character 10: 'a' is not a state"),
        ("_".join(["1RA"] * 26), "character 1: 26 states"),
    ],
)
def test_what_is_no_line_is_told_where(line, told):
    with pytest.raises(TraceError) as caught:
        parse(line)
    assert str(caught.value).startswith(told)


@given(machines())
def test_a_machine_can_be_pickled(machine):
    assert pickle.loads(pickle.dumps(machine)) == machine


def test_a_state_that_nothing_leads_to():
    assert parse("1RA---_1RA1RB").unreachable() == ("B",)
    assert EVEN.unreachable() == ()
    assert initial((0, 1, 0)) == (0, 0, 1, b"\x01")


TABLE = """\
# Accepts an even number of ones.
states: [even, odd, yes, no]
input_alphabet: [1]
tape_alphabet: [1, _]
start: even
accept: yes
reject: no
delta:
  even: {1: [odd, 1, R], _: [yes, _, R]}
  odd: {1: [even, 1, R], _: [no, _, L]}
"""


def test_a_table_of_names():
    assert parse_table(TABLE) == EVEN


NAMES = st.text(st.characters(exclude_categories=["Cs"]), min_size=1, max_size=5)


@given(st.sets(NAMES, min_size=4, max_size=4), st.sets(NAMES, min_size=2, max_size=2))
@example({"no", "null", "~", "-"}, {"- a", "#"})
@example({"a: b", "'", "\U0001f600", "\x85"}, {"1.0", " "})
def test_any_text_is_a_name_in_a_table(states, symbols):
    (start, other, accept, halt), (one, blank) = sorted(states), sorted(symbols)
    machine = Machine(
        states=(accept, start, halt, other),
        input_alphabet=(one,),
        tape_alphabet=(blank, one),
        delta={
            (start, one): Transition(other, blank, "L"),
            (other, blank): Transition(halt, one, "R"),
        },
        start=start,
        accept=accept,
        halt=halt,
        blank=blank,
    )
    fields = {
        "states": list(machine.states),
        "input_alphabet": [one],
        "tape_alphabet": [blank, one],
        "start": start,
        "accept": accept,
        "halt": halt,
        "blank": blank,
    }
    delta = {start: {one: [other, blank, "L"]}, other: {blank: [halt, one, "R"]}}
    assert parse_table(yaml.safe_dump(fields | {"delta": delta})) == machine
    assert parse_table(yaml.safe_dump(fields | {"delta": {}})) == replace(machine, delta={})


@pytest.mark.parametrize(
    ("old", "new", "told"),
    [
        ("start: even", "begin: even", "line 5: there is no field 'begin'"),
        ("start: even", "strat: even", "line 5: there is no field 'strat'\n  help: did you mean s"),
        ("start: even\n", "", "start: it is missing"),
        ("start: even", "start: [even]", "line 5: start is not a name"),
        ("[1, _]", "1", "line 4: tape_alphabet is not a list"),
        ("[odd, 1, R]", "[odd, 1]", "line 9: delta.even.1 has 2 parts"),
        ("odd: {1", "odd: {_", "line 10: '_' appears twice in delta.odd"),
        ("[no, _, L]", "[no, _, S]", "delta.odd._: 'S' is not a direction"),
        ("[no, _, L]", "[no, _, L", "line 10: invalid YAML: "),
        ("[no, _, L]", "\0", "invalid YAML: "),
        ("[1, _]", "[" * 99, "line 4: this structure does not describe"),
        (TABLE, "# nothing", "the table is empty"),
        (TABLE, "- a", "line 1: the table is a list, not a mapping"),
        (TABLE, "&a [*a]", "line 1: this structure does not describe"),
        (TABLE, " " * 2**22, "a table of 4,194,304 characters"),
    ],
)
def test_what_is_no_table_is_told_where(old, new, told):
    with pytest.raises(TraceError) as caught:
        parse_table(TABLE.replace(old, new, 1))
    assert str(caught.value).startswith(told)
