"""When workers may do further runs, and what a search saves. All runs are made in memory."""

from types import SimpleNamespace

import pytest
from tests.support.race_worlds import World, count_rows, do, insert, make_step, read, update

from spanproof.probe.races.model import COMMIT, READ, Schedule
from spanproof.probe.races.reusing import MemoryMattersError, ReusingPlay
from spanproof.probe.races.searching import Search, list_schedules
from spanproof.probe.races.serving.repeating import may_have_limit

TABLES = {"card": {"used": "no", "euros": "5", "seen": "2030-01-01 10:00:00"}, "kind": {"n": "1"}}


class Stage:
    """Its workers forget `world.memory` unless they are kept, which they are for `n_kept` runs."""

    def __init__(self, world, n_kept=100):
        self.world, self._n_kept = world, n_kept
        self.setting, self.spares, self.n_new = SimpleNamespace(is_kept=False), [], 0

    def keep_workers(self, *, is_kept=True):
        self.setting.is_kept = is_kept
        return self

    def play(self, *arguments):
        if not self.spares:
            self.world.memory, self.n_new = {}, self.n_new + 1
        run = self.world.play(*arguments)
        self.spares = ["A", "B"] * (self.setting.is_kept and len(self.world.played) <= self._n_kept)
        return run


def search(function, **options):
    """Return the number of races, and how often new workers were started."""
    stage = Stage(World(TABLES, function), **options)
    play = ReusingPlay(stage, is_symmetric=True)
    found = Search(play, stage.world.clock, is_symmetric=True, repeats_first=True)
    races = [*found.find_races(list_schedules(found.serial, ("A",)), 60, 120)]
    play.check_last_runs()
    return len(races), stage.n_new


def redeem(_world):
    if (yield read("card"))["used"] == "yes":
        return 409
    yield update("card", used="yes")
    yield insert("credit", amount="10")
    return 200


def remember(table):
    def function(world):
        if table not in world.memory:
            world.memory[table] = yield read(table)
        return (yield from redeem(world))

    return function


def limit(n_calls, status):
    def function(world):
        world.memory["calls"] = world.memory.get("calls", 0) + 1
        if world.memory["calls"] > n_calls:
            yield read("card")
            return status
        return (yield from redeem(world))

    return function


def test_one_pair_of_workers_does_all_runs():
    assert search(redeem) == (1, 1)


def test_they_may_remember_a_table_that_nobody_writes():
    assert search(remember("kind")) == (1, 1)


def test_they_may_not_remember_one_that_is_written():
    with pytest.raises(MemoryMattersError):
        search(remember("card"))


@pytest.mark.parametrize("status", [409, 429])
@pytest.mark.parametrize("n_calls", range(2, 11, 2))
def test_a_limit_in_memory_is_noticed_whenever_it_is_reached(n_calls, status):
    with pytest.raises(MemoryMattersError):
        search(limit(n_calls, status))


def test_a_value_that_only_moves_the_pauses_is_noticed():
    def function(world):
        if len(world.played) > 2:  # a cache in memory has expired
            yield read("kind")
        return (yield from redeem(world))

    with pytest.raises(MemoryMattersError):
        search(function)


def test_workers_that_cannot_stay_at_all_cost_no_run():
    n_races, n_new = search(redeem, n_kept=0)
    assert (n_races, n_new > 2) == (1, True)


def test_workers_that_end_later_void_the_runs():
    with pytest.raises(MemoryMattersError):
        search(redeem, n_kept=2)


# Equal functions


def deposit(_world):
    card = yield read("card")
    yield update("card", euros=str(int(card["euros"]) + 1))
    return 200


@pytest.mark.parametrize("function", [redeem, deposit])
@pytest.mark.parametrize("repeats_first", [False, True])
def test_equal_functions_give_the_same_races_in_fewer_runs(function, repeats_first):
    plain, quick = World(TABLES, function), World(TABLES, function)
    expected = [*plain.find_races()]
    found = [*quick.find_races(is_symmetric=True, repeats_first=repeats_first)]
    assert found == expected[:1]
    assert quick.played.count(Schedule("B")) == 1
    assert len(quick.played) < len(plain.played)


def test_the_data_are_as_the_race_has_left_them_when_it_is_yielded():
    world = World(TABLES, deposit)
    assert next(world.find_races()).run.schedule == world.played[-1]


# The last place


def add_after(check):
    def function(_world):
        yield check
        yield insert("seat", guest="x")
        return 200

    return function


def add_before(text):
    def function(_world):
        yield insert("seat", guest="x")
        yield do(make_step(COMMIT))
        yield do(make_step(READ, "seat", text=text))
        return 200

    return function


def move_time(step):
    def function(_world):
        minute = int((yield read("card"))["seen"][14:16]) + step
        yield update("card", seen=f"2030-01-01 10:{minute:02}:00")
        return 200

    return function


@pytest.mark.parametrize(
    ("function", "is_possible"),
    [
        (add_after(count_rows("seat")), True),
        (add_after(read("card")), False),
        (add_before("SELECT COUNT(*) FROM seat"), True),
        (add_before("SELECT name FROM seat"), False),
        (deposit, True),
        (move_time(1), False),
        (move_time(20), True),
    ],
)
def test_a_request_is_repeated_only_if_it_checks_what_it_adds_to(function, is_possible):
    assert may_have_limit(World(TABLES, function).play(Schedule("A"))) == is_possible
