"""Machines in the YAML of turingmachine.io."""

import textwrap

import pytest

from spanproof.errors import TraceError
from spanproof.topics.machines.turing.answer import answers, machines
from spanproof.topics.machines.turing.machine import Transition
from spanproof.topics.machines.universal.answer import encoded, simulated

PARITY = """\
input: 011
blank: ' '
start state: even
synonyms:
  good: {L: accept}
table:
  even:
    [0, ',']: R
    1: {write: x, R: odd}
    ' ': good
  odd:
    0: {R}
    1: {write: x, R: even}
    ' ': {L: q_reject}
  accept:
  q_reject: {}
"""


@pytest.fixture
def save(tmp_path):
    def save(text):
        (tmp_path / "m.yaml").write_text(text, "utf-8")
        return str(tmp_path / "m.yaml")

    return save


def end(path, tape=None):
    (found,) = answers([path], tape=tape)
    return found.run.result, found.run.steps, found.machine.state_name(found.run.final.state)


def downloaded(text):
    positions = "positions:\n  even: {x: 1, y: 2}\n"
    return f"name: parity\nsource code: |\n{textwrap.indent(text, '  ')}{positions}"


@pytest.mark.parametrize("form", [str, downloaded])
@pytest.mark.parametrize(
    ("tape", "expected"),
    [
        (None, ("accept", 4, "accept")),
        ("", ("accept", 1, "accept")),
        (",10", ("reject", 4, "q_reject")),
        ("1,", ("undefined", 1, "odd")),
        ("0?", ("undefined", 1, "even")),
    ],
)
def test_it_runs_on_its_own_input_or_on_another(save, form, tape, expected):
    assert end(save(form(PARITY)), tape) == expected


def test_an_instruction_keeps_what_it_does_not_name(save):
    ((_name, machine, word),) = machines(save(PARITY))
    assert machine.delta["even", ","] == Transition("even", ",", "R")
    assert machine.delta["odd", "0"] == Transition("odd", "0", "R")
    assert machine.delta["even", " "] == Transition("accept", " ", "L")
    assert (word, machine.input_alphabet) == ("011", (",", "0", "1"))


@pytest.mark.parametrize(("tape", "state"), [("11", "yes"), ("1", "no")])
def test_each_state_without_transitions_halts(save, tape, state):
    text = PARITY.replace("accept", "yes").replace("q_reject", "no")
    assert end(save(text), tape) == ("halt", len(tape) + 1, state)


@pytest.mark.parametrize(
    ("row", "symbol", "move"),
    [
        ("{[a, b]: R, a: L}", "a", "L"),
        ("{a: L, [a, b]: R}", "a", "R"),
        ("{[0, 1]: R, 1: L}", "1", "R"),
        ("{'a,,,b': L}", ",", "L"),
    ],
)
def test_keys_that_overlap_are_resolved_as_on_the_site(save, row, symbol, move):
    (named,) = machines(save(f"blank: _\nstart state: 1\ntable:\n  1: {row}\n"))
    assert named.machine.delta["1", symbol].move == move


def test_the_universal_machine_gets_the_own_input(save):
    path = save(PARITY)
    (found,) = simulated([path])
    assert (found.simulation.result, found.differs, len(found.word)) == ("accept", None, 3)
    assert list(encoded(path)) == list(encoded(path, "011")) != list(encoded(path, ""))


@pytest.mark.parametrize(
    ("old", "new", "line", "told"),
    [
        ("input:", "Input:", 1, "there is no field 'Input'"),
        ("blank: ' '", "blank: ''", 2, "blank is '', not one character"),
        ("state: even", "state: evn", 3, "there is no state 'evn'"),
        ("state: even", "state:\u00a0even", 3, "no-break space"),
        ("[0, ',']: R", "0, 2: R", 8, "not one character"),
        ("[0, ',']: R", "1: R", 9, "'1' appears twice"),
        ("x, R: odd", "xx, R: odd", 9, "write is 'xx'"),
        ("x, R: odd", "x, S: odd", 9, "no key 'S'"),
        ("x, R: odd", "x", 9, "either L or R"),
        ("x, R: odd", "x, L, R", 9, "either L or R"),
        ("' ': good", "' ': accept", 10, "'accept' is not an instruction"),
        ("  accept:\n", "  accept: R\n", 15, "not a mapping"),
    ],
)
def test_a_mistake_is_named_at_its_line(save, old, new, line, told):
    for form, n_before in ((str, 0), (downloaded, 2)):
        with pytest.raises(TraceError, match=told) as caught:
            list(machines(save(form(PARITY.replace(old, new)))))
        assert caught.value.place == f"line {line + n_before}"


@pytest.mark.parametrize(
    ("text", "hint"), [(f"```\n{PARITY}```", "fence"), (PARITY.replace("    0", "\t0"), "not tabs")]
)
def test_what_pasting_has_left_is_named(save, text, hint):
    with pytest.raises(TraceError, match=hint):
        list(machines(save(text)))


def test_a_missing_field_is_named_and_a_foreign_one_ignored(save):
    with pytest.raises(TraceError, match=r"turingmachine\.io needs blank"):
        list(machines(save(PARITY.replace("blank: ' '\n", ""))))
    assert end(save(f"author: me\n{PARITY}")) == end(save(PARITY))
