"""U(⟨M⟩, w) = M(w), configuration by configuration, for machines of every kind."""

from __future__ import annotations

from hashlib import sha256
from itertools import islice, product
from random import Random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.paths import ROOT
from tests.support.properties import count_examples, examples
from tests.support.turing_worlds import machines_with_inputs, parse_table

from spanproof import TraceError
from spanproof.machines.turing import parse, run
from spanproof.topics.machines.turing.configuration import initial
from spanproof.topics.machines.turing.engine import resume
from spanproof.topics.machines.turing.machine import Arrays
from spanproof.topics.machines.turing.stepping import Stepper
from spanproof.topics.machines.universal import UNIVERSAL, decode, encode, fetches, simulate, widths
from spanproof.topics.machines.universal.assembler import assemble

EXAMPLES = ROOT / "examples/machines"
NUMBER = {symbol: i for i, symbol in enumerate(UNIVERSAL.symbols)}


def agree(arrays, tape, steps):
    """Every configuration that U fetches is M's own at that step, and both end alike."""
    stepper = Stepper(arrays, initial(tape))
    last = None
    for last in islice(fetches(arrays, tape), steps + 1):
        assert last.configuration == stepper.configuration(), last.steps
        if last.steps < steps:
            stepper.step()
    found, itself = simulate(arrays, tape, last.steps), resume(arrays, initial(tape), last.steps)
    assert (found.steps, found.final) == (itself.steps, itself.final)
    assert found.result == itself.result
    if last.steps < steps:  # M has ended: so does U, by its own table alone
        end = run(UNIVERSAL, encode(arrays, tape), 10**9)
        assert end.result == resume(arrays, initial(tape), steps).result != "timeout"
        assert decode(end.final.tape, widths(arrays), itself.final.head) == itself.final


@given(machines_with_inputs(), st.integers(0, 6))
@examples(25)
def test_the_universal_machine_does_what_a_machine_does(world, steps):
    machine, symbols = world
    agree(machine.arrays, machine.read(symbols), steps)


def any_arrays(random):
    """A small machine by numbers, with all ways to end."""

    def below(n):
        return int(random.random() * n)

    n_states, n_symbols = 1 + below(5), 1 + below(5)
    n = n_states * n_symbols
    ends = [-1, -2, -3, -4]
    following = [ends[below(4)] if below(4) == 0 else below(n_states) for _ in range(n)]
    return Arrays(
        np.array(following, np.int32),
        np.array([below(n_symbols) for _ in range(n)], np.uint8),
        np.array([2 * below(2) - 1 for _ in range(n)], np.int8),
        n_symbols,
    )


@pytest.mark.integration
@pytest.mark.compiled
def test_a_thousand_machines():
    random = Random(1936)
    for _ in range(count_examples(1000)):
        arrays = any_arrays(random)
        agree(arrays, [int(random.random() * arrays.n_symbols) for _ in range(3)], 8)


CHAMPIONS = {  # steps of M and of U, cells of ⟨M⟩
    "1RB1LB_1LA1RZ": (6, 3627, 43),
    "1RB1RZ_1LB0RC_1LC1LA": (21, 25293, 73),
    "1RB1LB_1LA0LC_1RZ1LD_1RD0RA": (107, 162290, 95),
    "1RB2LB1RZ_2LA2RB1LB": (38, 60388, 73),
}


@pytest.mark.parametrize("line", CHAMPIONS)
def test_champions_end_as_they_do_themselves_and_cost_what_is_said(line):
    machine = parse(line)
    found, itself = simulate(machine.arrays), run(machine)
    assert (found.result, found.steps, found.final) == ("halt", itself.steps, itself.final)
    assert (found.steps, found.universal_steps, found.description) == CHAMPIONS[line]


LIBRARY = [path for path in sorted(EXAMPLES.glob("*.yaml")) if path.stem != "universal"]


@pytest.mark.integration
@pytest.mark.parametrize("path", LIBRARY, ids=lambda path: path.stem)
def test_example_machines(path):
    machine = parse_table(path.read_text("utf-8"))
    for n in range(4):
        for word in product(machine.input_alphabet, repeat=n):
            agree(machine.arrays, machine.read(word), 40)


# -- the universal machine on itself


def on_itself(line):
    """What U makes of U that runs a machine: (its result, steps of the inner U)."""
    arrays = parse(line).arrays
    word = [NUMBER[symbol] for symbol in encode(arrays)]
    found = simulate(UNIVERSAL.arrays, word, 10**6)
    itself = run(UNIVERSAL, encode(arrays), 10**6)
    assert (found.result, found.steps, found.final) == (itself.result, itself.steps, itself.final)
    return found.result, found.steps


@pytest.mark.integration
@pytest.mark.compiled
def test_the_universal_machine_runs_itself():
    assert on_itself("1RZ---") == ("halt", 274)


@pytest.mark.extended
def test_the_universal_machine_runs_itself_for_longer():
    assert on_itself("1RB1LB_1LA1RZ") == ("halt", 3627)


# -- the table


def test_the_table_is_an_ordinary_machine_and_the_one_that_is_shipped():
    assert (len(UNIVERSAL.working), len(UNIVERSAL.symbols), len(UNIVERSAL.delta)) == (55, 10, 458)
    assert UNIVERSAL.unreachable() == ()
    text = (EXAMPLES / "universal.yaml").read_text("utf-8")
    assert parse_table(text) == UNIVERSAL
    assert sha256(text.encode()).hexdigest()[:16] == "56ccb795f3d2b72e"


def test_the_notation_says_what_it_reads():
    made = assemble("a{b}  L  {b}/{m} R a1;  {c} L;  m/b R a{b};  _ !", "_01oi", "a0", "01")
    assert made.delta == {
        ("a0", "0"): ("a1", "o", "R"),
        ("a0", "1"): ("a0", "1", "L"),
        ("a0", "o"): ("a0", "0", "R"),
        ("a0", "i"): ("a1", "1", "R"),
        ("a1", "0"): ("a1", "0", "L"),
        ("a1", "1"): ("a1", "i", "R"),
        ("a1", "o"): ("a0", "0", "R"),
        ("a1", "i"): ("a1", "1", "R"),
    }
    with pytest.raises(TraceError, match="'nowhere' is not in states"):
        assemble("a  -  0 R nowhere", "_01oi", "a", "01")
