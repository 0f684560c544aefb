"""A clock that was set once: whatever is told of it must be true, where the truth is known."""

from __future__ import annotations

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import order as oracle
from tests.support import skew_worlds as worlds
from tests.support.notation import table_of
from tests.support.properties import draw_seeds, examples
from tests.support.skew import solve
from tests.support.skew_worlds import MILLISECOND, SECOND, stepped, world

from spanproof.order.skew import Step
from spanproof.order.skew.steps import in_order
from spanproof.table.identity import identify

SEEDS = 120


def any_clock(made: worlds.Stepped, seed: int) -> str:
    """A clock that timed a span: that which was set may be the reference too."""
    return random.Random(seed).choice(sorted({span.host for span in made.world.spans}))


def check_told(seed: int) -> Step | None:
    """The clock, the instant and the size lie in what is told, if anything is."""
    made = stepped(seed, drift=seed % 2 == 1)
    step = solve(table_of(made.world.spans), reference=any_clock(made, seed)).step
    if step is None:
        return None
    (step,) = [one for one in (step, *step.also) if one.domain == made.host]
    beside = made.world.clocks[step.beside]
    # What it showed itself just before is compared with the one, just after with the other.
    own = step.beside == made.host
    # A late server that contradicts no edge cannot be seen, and shifts the ranges (steps.py).
    late = 3 * MILLISECOND if made.world.late_ends and step.grade == "all" else 0
    assert step.least_ns - late <= beside.shows(made.at_ns - own) + own, seed
    assert beside.shows(made.at_ns) <= step.most_ns + own + late, seed
    low, high = step.size_ns
    assert low is None or low - late <= made.size_ns, seed
    assert high is None or made.size_ns <= high + late, seed
    return step


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(SEEDS))
def test_what_is_told_of_a_step_is_true(seed):
    check_told(seed)


def test_a_late_server_that_contradicts_nothing_shifts_a_step_only_by_its_delay():
    assert check_told(388_411)


def test_a_rival_clock_also_gets_the_step_that_needs_no_late_server():
    """With a server that ends 10 ms late, a smaller step in the other direction would fit."""
    assert check_told(138_933_463)


@pytest.mark.extended
def test_what_is_told_of_a_thousand_steps_is_true():
    for seed in draw_seeds(1000):
        check_told(seed)


@pytest.mark.parametrize("seed", draw_seeds(SEEDS // 4))
def test_no_step_is_told_of_steady_clocks(seed):
    """Drift and servers that end a little late are no reason to think that a clock was set."""
    chance = random.Random(seed)
    clocks = worlds.clocks(chance, chance.randint(2, 5))
    apart = chance.choice((SECOND // 10, 60 * SECOND))
    made = world(seed, clocks, traces=20, late_ends=0.3, apart_ns=apart)
    assert solve(table_of(made.spans)).step is None


@pytest.mark.integration
def test_of_two_clocks_that_talk_to_a_third_the_set_one_is_named():
    """A hub calls two others in turn; whichever of the three is set is told from the rest."""
    for host in "abh":
        clocks = {name: worlds.Clock() for name in "abh"}
        clocks[host].step_at_ns = worlds.MODERN_NS + 2 * SECOND
        clocks[host].step_ns = -30 * MILLISECOND
        made = worlds.World(random.Random(1), clocks)
        for i in range(60):
            begin = worlds.MODERN_NS + i * SECOND // 15
            path = [["h", "a"], ["h", "b"], ["a", "h"], ["b", "h"]][i % 4]
            made.call(f"t{i}", path, begin, begin + 5 * MILLISECOND, None)
        step = solve(table_of(made.spans), reference="h").step
        assert step is not None
        assert (step.domain, step.also) == (host, ())


# -- a clock that contradicts itself alone


def told(spans: str) -> Step | None:
    return solve(table_of(spans), resolution=False).step


def test_a_child_before_its_parent_on_one_clock():
    """It showed at least 10 before it was set back, and at most 5 after."""
    assert told("a@x 10-20; b@x 5-6 <a") == Step(
        domain="x",
        also=(),
        grade="all",
        least_ns=10,
        most_ns=5,
        beside="x",
        size_ns=(None, -5),
        rows=(0, 1),
    )


def test_one_step_must_come_after_every_cause_and_before_every_effect():
    step = told("a@x 10-11; b@x 5-6 <a; c@x 100-101; d@x 90-91 <c")
    assert step is not None
    assert (step.least_ns, step.most_ns, step.size_ns, step.rows) == (100, 5, (None, -95), (2, 1))


def test_what_others_contradict_is_not_for_a_clock_that_talks_to_none_of_them():
    """A link that was added late explains the others' times; where it does not, two clocks
    would have to be set."""
    early = "a@x 10-20; b@x 5-6 <a; c@y 10-11; d@z 1-12 ~c; e@z 10-11"
    assert told(f"{early}; f@y 1-90 ~e") == told("a@x 10-20; b@x 5-6 <a")
    assert told(f"{early}; f@y 1-2 ~e") is None


@pytest.mark.parametrize(
    "spans",
    [
        "a@x 10-20; b@x 5-9 <a; c@x 2-3 <b",  # b begins after the step, and before it
        "a@x 10-20; b@x 5-9 <a; c@x 8-9 <b; d@x 7-9 <c",  # c follows from b
        "a@x 10-20; b@x 5-6 <a; c@y 10-20; d@y 5-6 <c",  # two clocks
    ],
)
def test_no_single_step_explains_what_takes_two(spans):
    assert told(spans) is None


@examples(150)
@given(st.randoms(use_true_random=False))
def test_causes_and_effects_are_in_order_as_the_closure_has_it(chance):
    n = chance.randint(2, 7)
    names = "abcdefg"[:n]
    parent = [chance.choice(["", *names[:i]]) for i in range(n)]
    link = [chance.choice(["", "", *names[:i]]) for i in range(n)]
    spans = "; ".join(
        f"{name}@x {i + 1}-{i + 9}{up and f' <{up}'}{to and f' ~{to}'}"
        for i, (name, up, to) in enumerate(zip(names, parent, link, strict=True))
    )
    # A span's start is point 2i, its end 2i + 1.
    edges = {(2 * i, 2 * i + 1) for i in range(n)}
    edges |= {(2 * names.index(up), 2 * i) for i, up in enumerate(parent) if up}
    edges |= {(2 * names.index(to), 2 * i + 1) for i, to in enumerate(link) if to}
    after = oracle.closure(2 * n, edges)
    points = [(row, ends) for row in range(n) for ends in (False, True)]
    causes, effects = (chance.sample(points, chance.randint(1, 3)) for _ in range(2))
    number = {point: 2 * point[0] + point[1] for point in points}
    wrong = any(
        cause == effect or (number[effect], number[cause]) in after
        for cause in causes
        for effect in effects
    )
    assert in_order(identify(table_of(spans)), causes, effects) != wrong
