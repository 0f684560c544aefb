"""Proofs that Turing machines never halt: true ones are found and accepted, others refused."""

from __future__ import annotations

from dataclasses import replace
from itertools import product

import pytest
from hypothesis import given
from tests.oracles import deciders as oracle
from tests.support.paths import OURS
from tests.support.properties import examples
from tests.support.shared import rows_in, shared, shared_cases
from tests.support.turing_worlds import machines, machines_with_inputs

from spanproof import UsageError
from spanproof.machines.turing import Result, parse
from spanproof.topics.machines.deciders import Effort, as_fields, decide, find, proves
from spanproof.topics.machines.deciders import search as finding
from spanproof.topics.machines.deciders.census import leaves, take
from spanproof.topics.machines.deciders.certificates import (
    BackwardReasoning,
    Bouncer,
    Cycle,
    Halves,
    Neighbourhoods,
    TranslatedCycle,
)
from spanproof.topics.machines.turing.configuration import initial
from spanproof.topics.machines.turing.engine import resume

pytestmark = pytest.mark.kernels

DATA = OURS / "machines"
LITTLE = Effort(steps=2_000, depth=20, length=3, classes=2, budget=20_000, shapes=20)
BLANK = initial()

CERTIFICATES = {  # a machine for each kind, and what proves it
    "1RB0LA0LB_0RA2LB1RB_1RB1LA1LB": TranslatedCycle(start=1, period=2, shift=2),
    "1RB2LB2RB1RA_2LB1RB0LB1LB": Cycle(start=4, period=4),
    "1RB1RZ_1LC1LA_1LD1RC_1RC1LD": BackwardReasoning(depth=3),
    "1RB0RA0LB0RZ_0LB3LA---2RA": Neighbourhoods(length=2),
    "1RB1LC_0LA0RB_1LA---": Halves(side="right", classes=((0, 1), (0, 0))),
    "1RB---_1LC0RB_1LB1LA": Bouncer(
        start=190, period=41, side="right", walls=("10000000000", "00000000"), repeaters=("00",)
    ),
}


@pytest.mark.parametrize(("machine", "certificate"), CERTIFICATES.items())
def test_each_kind_of_proof_is_found_and_accepted(machine, certificate):
    arrays = parse(machine).arrays
    assert find(arrays, BLANK, LITTLE) == certificate
    assert proves(certificate, arrays)
    assert decide(arrays, BLANK, LITTLE) == certificate
    assert as_fields(certificate)["kind"] == certificate.kind


@pytest.mark.integration
@pytest.mark.parametrize(
    ("machine", "claim"),
    [
        ("1RB2LB2RB1RA_2LB1RB0LB1LB", Cycle(start=0, period=4)),
        ("1RB2LB2RB1RA_2LB1RB0LB1LB", Cycle(start=1, period=3)),
        ("1RB2LB2RB1RA_2LB1RB0LB1LB", Cycle(start=1, period=0)),
        ("1RB2LB2RB1RA_2LB1RB0LB1LB", Cycle(start=-1, period=4)),
        ("1RB2LB2RB1RA_2LB1RB0LB1LB", Cycle(start=10**18, period=4)),
        ("1RB1LB_1LA1RZ", Cycle(start=6, period=4)),
        ("1RB1LB_1LA1RZ", TranslatedCycle(start=6, period=1, shift=1)),
        ("1RB0LA0LB_0RA2LB1RB_1RB1LA1LB", TranslatedCycle(start=1, period=2, shift=1)),
        ("1RB0LA0LB_0RA2LB1RB_1RB1LA1LB", TranslatedCycle(start=1, period=1, shift=1)),
        ("1RB0LA0LB_0RA2LB1RB_1RB1LA1LB", TranslatedCycle(start=1, period=2, shift=0)),
        # The state comes back on new ground, the tape behind does not.
        ("1RB1LB_1RC0RD_1LD1RB_---0LA", TranslatedCycle(start=42, period=60, shift=2)),
        ("1RB1RZ_1LC1LA_1LD1RC_1RC1LD", BackwardReasoning(depth=2)),
        ("1RB1LB_1LA1RZ", BackwardReasoning(depth=100)),
        ("1RB1LB_1LA1RZ", BackwardReasoning(depth=-1)),
        ("1RB0RA0LB0RZ_0LB3LA---2RA", Neighbourhoods(length=1)),
        ("1RB0RA0LB0RZ_0LB3LA---2RA", Neighbourhoods(length=0)),
        ("1RB0RA0LB0RZ_0LB3LA---2RA", Neighbourhoods(length=10**9)),
        ("1RB1LC_0LA0RB_1LA---", Halves(side="left", classes=((0, 1), (0, 0)))),
        ("1RB1LC_0LA0RB_1LA---", Halves(side="right", classes=((0, 0),))),
        ("1RB1LC_0LA0RB_1LA---", Halves(side="right", classes=((1, 1), (1, 1)))),
        ("1RB1LC_0LA0RB_1LA---", Halves(side="right", classes=((0, 1),))),
        ("1RB1LC_0LA0RB_1LA---", Halves(side="right", classes=((0, 1), (0,)))),
        ("1RB1LC_0LA0RB_1LA---", Halves(side="right", classes=())),
    ],
)
def test_what_is_no_proof_is_refused(machine, claim):
    assert not proves(claim, parse(machine).arrays)


@pytest.mark.parametrize(
    "change",
    [
        {"start": 189},
        {"start": 231},  # there it has grown already
        {"period": 42},
        {"side": "left"},
        {"walls": ("10000000000", "0000000")},
        {"walls": ("1000000000000000000",)},
        {"walls": ("1ö000000000", "00000000")},
        {"repeaters": ("0",)},
        {"repeaters": ("0000",)},
        {"repeaters": ("10",)},
        {"repeaters": ("",)},
        {"repeaters": ("00", "00")},
    ],
)
def test_a_bouncer_that_is_told_wrongly_is_refused(change):
    machine, certificate = list(CERTIFICATES.items())[-1]
    assert not proves(replace(certificate, **change), parse(machine).arrays)


def test_what_a_search_may_find_is_not_too_large_for_the_checker():
    machine = parse("1RB1RA3LA3LB_3LB3LA---0RB")
    for length in range(1, 6):  # the longest that is looked for among four symbols
        assert proves(Neighbourhoods(length=length), machine.arrays)


def test_a_repeater_that_is_left_in_another_state_is_not_passed_by_rule():
    """The next copy would be met in that state, and nothing is known of how it is passed."""
    shape = Bouncer(start=58, period=78, side="right", walls=("1111111", ""), repeaters=("1111",))
    assert not proves(shape, parse("1RB1LA_1LC0LC_---1RA").arrays)


def test_a_bouncer_comes_to_the_tapes_that_its_certificate_tells():
    """Walls with 0, 1, 2, … copies between them, each on new ground and in one state."""
    for machine, mirrored in (("1RB---_1LC0RB_1LB1LA", 1), ("1RB---_0LC0RB_1LC1LA", -1)):
        arrays = parse(machine).arrays
        shape = find(arrays, BLANK, LITTLE)
        assert isinstance(shape, Bouncer)
        assert (shape.side == "right") == (mirrored == 1)
        state, copies = resume(arrays, BLANK, shape.start).final.state, 0
        for step, now in enumerate(oracle.configurations(arrays, 3_000)):
            tape = shape.walls[0] + "".join(
                repeater * copies + wall
                for repeater, wall in zip(shape.repeaters, shape.walls[1:], strict=True)
            )
            first = now[1] - len(tape) if mirrored == 1 else now[1] + 1
            told = {first + i: int(a) for i, a in enumerate(tape) if a != "0"}
            if step >= shape.start and (now[0], now[2]) == (state, told):
                copies += 1
        assert copies > 10


# -- random machines, against the definitions


@given(machines_with_inputs())
def test_whatever_is_found_is_accepted_and_true(drawn):
    machine, symbols = drawn
    begin = initial(machine.read(symbols))
    for search in finding.SEARCHES:
        found = search(machine.arrays, begin, LITTLE)
        if found:
            assert proves(found, machine.arrays, begin)
            assert resume(machine.arrays, begin, 5_000).result is Result.TIMEOUT


@given(machines_with_inputs())
def test_a_configuration_that_comes_back_is_found(drawn):
    machine, symbols = drawn
    begin = initial(machine.read(symbols))
    known = oracle.cycle(machine.arrays, 60, machine.read(symbols))
    found = finding.cycle(machine.arrays, begin, Effort(steps=200))
    if known:
        assert found is not None
        assert (found.start >= known[0], found.period) == (True, known[1])
    elif found:
        assert found.start + found.period > 60


@given(machines())
def test_a_tape_that_comes_back_elsewhere_is_found(machine):
    if oracle.translated_cycle(machine.arrays, 25):
        assert finding.translated_cycle(machine.arrays, BLANK, Effort(steps=20_000))


@examples(40)
@given(machines(n_states=2, n_symbols=2))
def test_the_longest_way_to_a_halt_is_the_longest_on_all_tapes(machine):
    longest = oracle.longest_way_to_halt(machine.arrays, 3)
    found = finding.backward_reasoning(machine.arrays, BLANK, Effort(depth=3))
    halts = resume(machine.arrays, BLANK, 5).result is not Result.TIMEOUT
    assert found == (None if longest is None or halts else BackwardReasoning(depth=longest))


@given(machines_with_inputs())
def test_the_shortest_neighbourhood_that_proves_is_found(drawn):
    machine, symbols = drawn
    begin = initial(machine.read(symbols))
    proofs = (Neighbourhoods(length=n) for n in (1, 2))
    shortest = next((proof for proof in proofs if proves(proof, machine.arrays, begin)), None)
    assert finding.neighbourhoods(machine.arrays, begin, Effort(length=2)) == shortest


@examples(60)
@given(machines_with_inputs())
def test_an_automaton_is_found_if_there_is_one(drawn):
    """Of one or two classes, all tried."""
    machine, symbols = drawn
    begin, s = initial(machine.read(symbols)), len(machine.symbols)
    found = finding.halves(machine.arrays, begin, Effort(classes=2))
    if found is None:
        for side, rest in product(("left", "right"), product((0, 1), repeat=2 * s - 1)):
            classes = (0, *rest[: s - 1]), rest[s - 1 :]
            assert not proves(Halves(side=side, classes=classes), machine.arrays, begin)


# -- whole sizes, and machines with verdicts


@pytest.mark.parametrize("size", [(1, 2), (2, 2), (1, 3)])
def test_all_machines_of_a_size_are_enumerated(size):
    found = {}
    for some in leaves(*size, 30):
        for row, steps in enumerate(some.steps.tolist()):
            arrays = some.arrays(row)
            delta = oracle.table(arrays)
            for entry in (arrays.next == -3).nonzero()[0].tolist():
                delta[divmod(entry, size[1])] = "halt"
            found[frozenset(delta.items())] = steps
    assert found == oracle.leaves(*size, 30)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("size", "halting", "never", "steps", "nonzeros"),
    [
        ((2, 2), 19, 130, 6, 4),
        ((3, 2), 1_772, 19_485, 21, 6),
        ((2, 3), 909, 9_988, 38, 9),
        pytest.param((4, 2), 249_693, 3_745_312, 107, 13, marks=pytest.mark.extended),
    ],
)
@pytest.mark.compiled
def test_every_small_machine_halts_or_is_proved_never_to(size, halting, never, steps, nonzeros):
    census = take(*size)
    assert census.undecided == ()
    assert (census.halting, sum(census.proofs.values())) == (halting, never)
    assert (census.longest.steps, census.fullest.nonzeros) == (steps, nonzeros)
    assert resume(parse(census.longest.machine).arrays, BLANK, steps).result is Result.HALT


@pytest.mark.extended
@pytest.mark.compiled
def test_certificates_of_small_machines_are_accepted():
    """All of 2 states, a tenth of 3."""
    for size, every in (((2, 2), 1), ((3, 2), 10)):
        for some in leaves(*size, 30):
            for row in (some.steps < 0).nonzero()[0][::every].tolist():
                assert decide(some.arrays(row)) is not None


def test_a_machine_that_halts_late_is_not_said_never_to():
    census = take(2, 2, 3)
    assert census.longest.steps <= 4
    assert "1RB1LB_1LA---" in census.undecided


def test_a_size_beyond_reach_is_refused():
    with pytest.raises(UsageError, match="5 states and 2 symbols"):
        take(5, 2)


@pytest.mark.extended
@pytest.mark.compiled
@pytest.mark.parametrize("verdict", ["halts", "undefined", "cycles", "translated_cycle", "unknown"])
def test_random_machines_with_verdicts(verdict):
    kinds, effort = {"cycles": Cycle, "translated_cycle": TranslatedCycle}, Effort(budget=10**6)
    for row in rows_in(DATA / "small_random.csv"):
        if row["verdict"] == verdict:
            found = decide(parse(row["tm"]).arrays, BLANK, effort)
            assert (found is None) == (verdict in ("halts", "undefined")), row
            assert isinstance(found, kinds.get(verdict, object)), row


@pytest.mark.extended
@pytest.mark.compiled
@pytest.mark.parametrize(
    "row",
    shared_cases(lambda: rows_in(shared("machines/machines.csv"))),
    ids=lambda row: row["name"],
)
def test_famous_machines_are_decided_or_open(row):
    """Antihydra, Bigfoot and their like are open problems: who decides them is wrong."""
    found = decide(parse(row["tm"]).arrays)
    if row["verdict"] == "translated_cycle":
        assert isinstance(found, TranslatedCycle)
        assert (found.period, found.shift) == (int(row["period"]), int(row["shift"]))
    else:
        assert found is None
