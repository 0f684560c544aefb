"""Networks: known sizes, wide states, bounds, and answers that need only a part of the space."""

from __future__ import annotations

import re

import pytest

from spanproof.topics.processes.lts.bounds import BoundError, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.networks import search
from spanproof.topics.processes.networks.exploration import Exploration
from spanproof.topics.processes.networks.rules import Network, Rule
from spanproof.topics.processes.refinement.checks import deadlock_free, refines

pytestmark = pytest.mark.kernels


def cycle(*labels, initial=0):
    moves = [(i, label, (i + 1) % len(labels)) for i, label in enumerate(labels)]
    return Lts.listed(moves, initial=initial)


def philosophers(n):
    rules = [Rule(((i, "eat"),), f"eat{i}") for i in range(n)] + [
        Rule(((i, f"{act}{hand}"), (n + (i + hand) % n, act)), "tau")
        for i in range(n)
        for act in ("up", "down")
        for hand in (0, 1)
    ]
    philosopher = cycle("up0", "up1", "eat", "down0", "down1")
    return Network([philosopher] * n + [cycle("up", "down")] * n, rules, "the table")


def vector(explored, state):
    """The state of each component."""
    return explored.unpack(explored.words_of(state))[1]


def test_the_philosophers_deadlock_when_each_holds_one_fork():
    table = Exploration(philosophers(4))
    assert (table.lts().n_states, table.lts().n_transitions) == (118, 300)
    path = deadlock_free(table).path
    assert (len(path), vector(table, path[-1][1])) == (4, (1,) * 8)


@pytest.mark.compiled
def test_tables_grow():
    lts = Exploration(philosophers(8)).lts()
    assert (lts.n_states, lts.n_transitions) == (14_158, 72_336)


def test_a_state_may_take_many_words():
    n = 70
    stations = [cycle("get", "tau", "put", initial=int(i == n - 1)) for i in range(n)]
    rules = [Rule(((i, "put"), ((i + 1) % n, "get")), f"pass{i}") for i in range(n)]
    ring = Exploration(Network(stations, rules))
    assert {vector(ring, state) for state in range(ring.lts().n_states)} == {
        tuple(phase * (i == holder) for i in range(n)) for holder in range(n) for phase in (1, 2)
    }


@pytest.mark.parametrize("parts", [(), ((0, "a"), (0, "a")), ((1, "a"),), ((-1, "a"),)])
def test_a_rule_names_distinct_components(parts):
    with pytest.raises(ValueError, match="each once"):
        Network([cycle("a")], [Rule(parts, "a")])


def test_the_bound_on_states_is_exact_and_progress_is_reported():
    told = []
    assert Exploration(philosophers(4), Bounds(states=118)).lts().n_states == 118
    with pytest.raises(BoundError, match="exploring the table needs more than 117 states"):
        Exploration(philosophers(4), Bounds(states=117, progress=told.append)).lts()
    assert told[-1].startswith("exploring the table: 118 states")


@pytest.mark.compiled
@pytest.mark.parametrize("bounds", [Bounds(states=5000), Bounds(memory=1)])
def test_one_state_with_too_many_successors_meets_the_bounds(bounds):
    coins = [Lts.listed([(0, "toss", 0), (0, "toss", 1)])] * 80
    together = Rule(tuple((i, "toss") for i in range(80)), "toss")
    with pytest.raises(BoundError):
        Exploration(Network(coins, [together]), bounds).lts()


@pytest.mark.integration
@pytest.mark.compiled
def test_a_short_trace_behind_many_taus_is_found_in_a_huge_space_and_shown_to_be_shortest():
    n = 50
    rules = [Rule(((0, "in"),), "in"), Rule(((n - 1, "out"),), "out")]
    rules += [Rule(((i, "out"), (i + 1, "in")), "tau") for i in range(n - 1)]
    chain = Exploration(Network([cycle("in", "out")] * n, rules))
    of_three = Lts.listed(move for i in range(3) for move in ((i, "in", i + 1), (i + 1, "out", i)))
    found = refines(of_three, chain, "FD")
    assert (found.trace, found.shortest) == (("in",) * 4, True)
    assert chain.n_states < 100_000


@pytest.mark.parametrize("n_cores", [1, 2, 3])
def test_states_have_the_same_numbers_on_any_number_of_cores(n_cores, monkeypatch):
    alone = Exploration(philosophers(4)).lts().transitions()
    monkeypatch.setattr(search, "count_cores", lambda: n_cores)
    monkeypatch.setattr(search, "_SHARE_MIN", 2)
    monkeypatch.setattr(search, "_SHARE_ROWS", 16)
    monkeypatch.setattr(search, "_ALONE", 0)
    entered, enter = [], search.kernel.enter
    monkeypatch.setattr(search.kernel, "enter", lambda *a: entered.append(len(a[1])) or enter(*a))
    assert Exploration(philosophers(4)).lts().transitions() == alone
    assert sum(entered) > 59


@pytest.mark.compiled
def test_progress_has_states_rate_and_memory():
    lines = []
    Exploration(philosophers(8), Bounds(progress=lines.append)).lts()
    pattern = r"exploring the table: [\d,]+ states, [\d,]+/s(, [\d,]+ MB)?"
    assert any(re.fullmatch(pattern, line) for line in lines)
