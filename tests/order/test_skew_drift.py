"""Clocks that gain or lose: what is told of them, where the true clocks are known."""

from __future__ import annotations

import random
from fractions import Fraction

import numpy as np
import pytest
from tests.oracles import skew as oracle
from tests.support import skew_worlds as worlds
from tests.support.notation import table_of
from tests.support.properties import draw_seeds
from tests.support.skew import solve
from tests.support.skew_worlds import MILLISECOND, SECOND, Clock, World, world

from spanproof.order.skew import Model, Skew
from spanproof.order.skew.affine import Affine
from spanproof.order.skew.drift import fit

pytestmark = [pytest.mark.integration, pytest.mark.kernels]

SEEDS = 100


def drifting(seed: int) -> tuple[World, Skew]:
    """A world whose clocks drift, many of them as fast as steady clocks may."""
    chance = random.Random(seed)
    clocks = worlds.clocks(chance, chance.randint(2, 5))
    for clock in clocks.values():
        clock.coarse = False
        clock.drift_ppm = chance.choice((clock.drift_ppm, -500.0, 500.0))
    apart = chance.choice((SECOND // 10, 10 * SECOND, 600 * SECOND))
    made = world(seed, clocks, traces=chance.choice((3, 5, 10, 30)), apart_ns=apart)
    return made, solve(table_of(made.spans), resolution=False, model=Model.DRIFT)


def check_truth(seed: int) -> None:
    made, found = drifting(seed)
    assert (found.feasible_definite, found.feasible_all) == (True, True), seed
    reference = made.clocks[found.reference]
    instant = reference.true_ns(found.origin_ns)
    for domain in found.domains:
        clock = made.clocks[domain.name]
        offset = clock.off_ns(instant) - reference.off_ns(instant)
        rate = (10**6 + Fraction(clock.drift_ppm)) / (10**6 + Fraction(reference.drift_ppm))
        for interval in (domain.offset_ns, domain.definite_offset_ns):
            low, high = interval or (None, None)
            assert low is None or low <= offset, (seed, domain)
            assert high is None or offset <= high, (seed, domain)
        slow, fast = domain.drift_ppm or (-np.inf, np.inf)
        assert slow <= (rate - 1) * 10**6 <= fast, (seed, domain)


@pytest.mark.parametrize("seed", draw_seeds(SEEDS))
def test_the_true_clocks_lie_in_every_interval(seed):
    check_truth(seed)


@pytest.mark.extended
def test_the_true_clocks_lie_in_every_interval_of_a_thousand():
    for seed in draw_seeds(1000):
        check_truth(seed)


@pytest.mark.parametrize("seed", draw_seeds(SEEDS // 5))
def test_intervals_are_those_of_all_corners(seed):
    """Of two clocks, far apart and fast: the extremes of a quotient of linear functions lie in
    corners of what the constraints allow."""
    chance = random.Random(seed)
    clocks = {
        name: Clock(chance.randint(-SECOND, SECOND), chance.uniform(-499, 499)) for name in "ab"
    }
    made = world(seed, clocks, traces=5, apart_ns=chance.choice((SECOND, 3600 * SECOND)))
    found = solve(table_of(made.spans), resolution=False, model=Model.DRIFT, reference="a")
    rules = [rule for rule in oracle.rules(made.spans) if rule.a != rule.b]
    origin = found.origin_ns
    assert origin == min(r.before if r.a == "a" else r.after for r in rules)
    rows = [(int(r.a == "b"), int(r.b == "b"), r.before - origin, r.after - origin) for r in rules]
    corners = oracle.corners(rows)
    offsets = [apart / (1 - delta) for apart, _ref, delta in corners]
    rates = [10**6 * (delta - ref) / (1 - delta) for _apart, ref, delta in corners]
    (told,) = [domain for domain in found.domains if domain.name == "b"]
    assert told.offset_ns is not None
    assert told.drift_ppm is not None
    bounded = {ends for _a, ends, *_times in rows} == {0, 1}
    for told_interval, true, near in ((told.offset_ns, offsets, 3), (told.drift_ppm, rates, 1e-5)):
        low, high = told_interval
        if bounded:
            assert min(true) - near <= low <= min(true)
            assert max(true) <= high <= max(true) + near


def test_a_programme_that_loses_its_way_begins_again():
    """Messages between three clocks, in steps of 10 ms: HiGHS, which begins where the programme
    before ended, calls this one unknown."""
    ends = np.array([[1, 2, 2, 0, 0, 0, 0, 0], [0, 0, 0, 1, 1, 2, 2, 2]], np.int32)
    sent = np.array([582984, -135, 559311, 582990, 431775, 4, 559169, 5])
    slack = np.array([4, 141, -140, 4, 8, -140, 141, -133])
    before, after = sent * 10 * MILLISECOND, (sent + slack) * 10 * MILLISECOND
    system = Affine(np.arange(3, dtype=np.int32), *ends, before, after, np.zeros(3, np.int64))
    found = fit(system)
    assert found.feasible
    assert found.point is not None
    offset, drift = found.point.offset.tolist(), found.point.drift.tolist()
    for a, b, x, y in zip(*ends.tolist(), before.tolist(), after.tolist(), strict=True):
        moved = offset[b] - offset[a] + Fraction(drift[b] * y - drift[a] * x, 2**48)
        assert moved <= y - x
    assert all(abs(Fraction(x, 2**48)) <= oracle.DRIFT_MAX for x in drift)
