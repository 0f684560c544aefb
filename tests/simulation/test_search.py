"""The packed search, its reduction and its clocks against a plain search, on random protocols."""

from dataclasses import replace

import pytest
from tests.oracles.exploration import Search
from tests.support.random_protocols import MS, lights, random_bounds, random_protocol, setup_of
from tests.support.steady import INTERPRETED

from spanproof import Verdict
from spanproof.experiments.explorations import replayed, verdict_of
from spanproof.experiments.verdicts import judged
from spanproof.simulation import search, successors
from spanproof.simulation.clocks import Timing
from spanproof.simulation.exploration import Bounds, explored

pytestmark = [pytest.mark.integration, pytest.mark.kernels]
STATES_MAX = 150 if INTERPRETED else 1500  # larger models are left out: the plain search is slow


def explore(protocol, bounds):
    return explored(setup_of(protocol), bounds, lambda _n: None)


def with_space(protocol, **fields):
    return replace(protocol, space=protocol.space._replace(**fields))


def small_models(seeds, **fixed):
    """Each protocol with its bounds, and the search for no property."""
    n_small = 0
    for seed in seeds:
        protocol, bounds = random_protocol(seed), Bounds(**random_bounds(seed) | fixed)
        bare = with_space(protocol, always={}, eventually={})
        if (whole := explore(bare, bounds._replace(states=STATES_MAX))).finished:
            n_small += 1
            yield protocol, bounds, whole
    assert 3 * n_small >= len(seeds), "too few protocols were small enough to compare"


def assert_replays(found):
    replay = replayed(found)
    assert not replay.skipped
    assert judged(replay.world).first_of([found.counterexample.name])


def compare_with_plain_search(seeds):
    for protocol, bounds, whole in small_models(seeds):
        plain, space = Search(setup_of(protocol), bounds), protocol.space
        targets = [to for edges in plain.edges.values() for _move, to in edges]
        assert (whole.n_states, whole.n_cut, whole.n_transitions + whole.n_cut, whole.depth) == (
            len(plain.depths), targets.count(None), len(targets), max(plain.depths.values()),
        )  # fmt: skip
        assert bool(whole.reached) == (plain.distance(space.sometimes["that"], True) is not None)
        found = explore(protocol, bounds)
        distances = {plain.distance(test, False) for test in space.always.values()} - {None}
        failed = found.counterexample
        if distances:
            moves = [s for s in failed.steps if s.kind != "fault" or s.what.kind != "restart"]
            assert (failed.kind, len(moves)) == ("always", min(distances))
        else:
            goals = space.eventually.values() if bounds.are_fair else ()
            assert bool(failed) == any(map(plain.can_avoid, goals))
        if failed:
            assert_replays(found)


def seen_by_properties(protocol, bounds):
    """Every combination of lights and memory that the search meets, and what it found."""
    seen = set()
    watching = {"watch": lambda *arguments: not seen.add(lights(*arguments))}
    return seen, explore(with_space(protocol, always=watching, sometimes={}, eventually={}), bounds)


def compare_reduced_with_full(seeds):
    for protocol, bounds, whole in small_models(seeds):
        reducing = bounds._replace(reduce=True)
        seen, reduced = seen_by_properties(protocol, reducing)
        assert seen == seen_by_properties(protocol, bounds)[0]
        assert bounds.depth or bool(reduced.n_cut) == bool(whole.n_cut)
        always = protocol.space.always
        for kept in (*({name: test} for name, test in always.items()), {}):
            single = with_space(protocol, always=kept)
            full, reduced = explore(single, bounds), explore(single, reducing)
            assert bool(reduced.counterexample) == bool(full.counterexample)
            if reduced.counterexample:
                assert_replays(reduced)
            else:
                assert reduced.reached == full.reached


def compare_clocks_with_plain_search(seeds):
    """The plain search has ticks of half the length, which must show nothing new."""
    for protocol, bounds, _ in small_models(seeds, depth=0, messages=0, timing=Timing(2 * MS)):
        plain = Search(setup_of(protocol), bounds, tick_ns=MS // 2)
        expected = {plain.value(lights, state) for state in plain.depths}
        assert seen_by_properties(protocol, bounds)[0] == expected
        found, always = explore(protocol, bounds), protocol.space.always.values()
        assert not found.unconfirmed
        assert bool(found.counterexample) == any(
            plain.distance(test, False) is not None for test in always
        )
        if found.counterexample:
            assert_replays(found)


COMPARISONS = {
    compare_with_plain_search: 12,
    compare_reduced_with_full: 12,
    compare_clocks_with_plain_search: 3,
}


@pytest.mark.extended
@pytest.mark.parametrize(
    "compare",
    [
        compare_with_plain_search,
        pytest.param(compare_reduced_with_full, marks=pytest.mark.compiled),
        compare_clocks_with_plain_search,
    ],
)
@pytest.mark.parametrize("part", [0, pytest.param(1, marks=pytest.mark.compiled)])
def test_random_protocols(compare, part):
    compare(range(part * COMPARISONS[compare], (part + 1) * COMPARISONS[compare]))


@pytest.mark.extended
@pytest.mark.parametrize("compare", COMPARISONS)
def test_many_random_protocols(compare):
    compare(range(100, 100 + 100 * COMPARISONS[compare]))


def test_small_batches_and_tables_change_nothing(monkeypatch):
    def results():
        models = ((random_protocol(seed), Bounds(**random_bounds(seed))) for seed in range(6))
        found = (explore(protocol, bounds._replace(states=150)) for protocol, bounds in models)
        return [(f.n_states, f.n_transitions, f.counterexample, verdict_of(f)) for f in found]

    usual = results()
    monkeypatch.setattr(search, "BATCH_STATES", 3)
    for name in ("_QUESTIONS_MAX", "_BATCH_ROWS", "_BATCH_WORDS", "_SCRATCH_WORDS"):
        monkeypatch.setattr(successors, name, 2)
    assert results() == usual
    assert {each[-1] for each in usual} > {Verdict.VIOLATED}
