"""Accelerated runs end as the engine's do; and where no engine comes to, as is published."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.properties import examples
from tests.support.turing_worlds import machines_with_inputs

from spanproof.machines.turing import parse, run
from spanproof.topics.machines.turing.acceleration import accelerate
from spanproof.topics.machines.turing.answer import machines

# Steps and symbols: H. Marxen's and P. Michel's lists of busy beaver competitions.
PUBLISHED = {
    "1RB2RA2RC_1LC1RZ1LA_1RA2LB1LC": (310_341_163, 36_089),
    "1RB1RZ2LC_1LC2RB1LB_1LA2RC2LA": (4_144_465_135_614, 2_950_149),
    "1RB2RC1LA_2LA1RB1RZ_2RB2RA1LC": (4_345_166_620_336_565, 95_524_079),
    "1RB2LA1LC_0LA2RB1LB_1RZ1RA1RC": (119_112_334_170_342_540, 374_676_383),
}
LATE = (  # halts after many steps, most of them by rules
    "1RB1LB_1LA0LC_1RZ1LD_1RD0RA",
    "1RB3LA1LA1RA_2LA1RZ3RA3RB",
    "1RB3LA1LA1RA_2LA1RZ3LA3RB",
    "1RB1RZ2LC_1LC2RB1LB_1LA2LA2LA",
    "1RB2RC2LC_2LA1RB1RZ_2RB2RA1LC",
    "1RB1RZ2LC_1LC2RB1LB_1LA1LB2LA",
    "1RB3LA1LA1RA_2LA1RZ2RB3RB",
)


def agree(machine, word, max_steps):
    ours, theirs = accelerate(machine, machine.read(word), max_steps), run(machine, word, max_steps)
    assert ours.result == theirs.result
    if theirs.result != "timeout":
        assert (ours.steps, ours.nonzeros) == (theirs.steps, theirs.nonzeros)
        if ours.block == 1 and not word:
            assert ours.cells == theirs.cells
    return ours


@pytest.mark.integration
@pytest.mark.parametrize("line", PUBLISHED)
def test_records_that_no_engine_reaches(line):
    found = accelerate(parse(line))
    assert (found.result, found.steps, found.nonzeros) == ("halt", *PUBLISHED[line])
    assert accelerate(parse(line), max_steps=found.steps).result == "halt"
    assert accelerate(parse(line), max_steps=found.steps - 1).result == "timeout"


@pytest.mark.compiled
@pytest.mark.parametrize("line", LATE)
def test_late_ends(line):
    found = agree(parse(line), "", 10**6)
    assert found.rules
    for less in (1, 2, 10):
        agree(parse(line), "", found.steps - less)


@given(machines_with_inputs(), st.integers(0, 60))
def test_any_machine_ends_alike(world, max_steps):
    agree(*world, max_steps)


@pytest.mark.compiled
@given(st.integers(0, 60), st.integers(0, 60))
@examples(30)
def test_inputs_of_any_length(a, b):
    """Rules hold for some numbers only: each of them comes to its least."""
    folder = "examples/machines"
    for name, word in (("copy", "1" * a), ("addition", "1" * a + "+" + "1" * b)):
        ((_path, machine, _word),) = machines(f"{folder}/{name}.yaml")
        agree(machine, word, 10**6)
    ((_path, machine, _word),) = machines(f"{folder}/palindrome.yaml")
    agree(machine, "a" * a + "b" * b + "a" * a, 10**6)


def test_who_never_halts_is_given_up():
    assert accelerate(parse("1RA1RA")).result == "timeout"
    growing = accelerate(parse("1RB1LA_1LA1RB"))  # a tape that grows on both sides
    assert (growing.result, growing.moves < 100) == ("timeout", True)
