"""Which pairs of functions race, and when there is no verdict. They run on a world in memory."""

import pytest
from tests.support.race_worlds import (
    World,
    count_rows,
    delete,
    do,
    insert,
    make_answer,
    make_step,
    read,
    update,
    use_key,
)

from spanproof.probe.races import reasons
from spanproof.probe.races.model import (
    CACHE,
    CACHE_KEY,
    CACHE_VALUE,
    COMMIT,
    LOCK,
    NEUTRAL,
    READ,
    WRITE,
    CodeLine,
    NotReplayedError,
    Outcome,
    Raised,
    Run,
    Schedule,
)
from spanproof.probe.races.searching import Search, list_schedules

ACCOUNT = {"account": {"balance": "100"}}


def deposit(_world):
    account = yield read("account")
    yield update("account", balance=str(int(account["balance"]) + 10))
    return 200


def deposit_atomically(_world):
    def add(world):
        row = world.rows["account", 1]
        row["balance"] = str(int(row["balance"]) + 10)

    yield read("account")
    yield do(make_step(WRITE, "account"), add)
    return 200


def look(_world):
    yield read("account")
    return 200


def answer_with(answer, *steps):
    def function(_world):
        for step in steps:  # noqa: UP028 - a step's result is sent back
            yield step
        return answer

    return function


def find_reason(world):
    with pytest.raises(NotReplayedError) as raised:
        world.find_race()
    return raised.value


def list_interleavings(world):
    return [schedule for schedule in world.played if schedule.pause is not None]


def test_a_lost_update_is_a_race_and_an_atomic_one_is_none():
    race = World(ACCOUNT, deposit).find_race()
    assert race.run.schedule == Schedule("A", 1)
    assert [change.new for change in race.run.outcome.changes] == [{"balance": "110"}]
    assert [change.new for change in race.serial["B"].outcome.changes] == [{"balance": "120"}]
    assert World(ACCOUNT, deposit_atomically).find_race() is None


def test_a_race_is_reported_only_after_it_has_happened_twice():
    world = World(ACCOUNT, deposit)
    world.find_race()
    assert list_interleavings(world) == [Schedule("A", 1)] * 2

    def deposit_wrongly_once(world):
        is_first_try = world.played.count(Schedule("A", 1)) == 1
        return (yield from (deposit if is_first_try else deposit_atomically)(world))

    assert find_reason(World(ACCOUNT, deposit_wrongly_once)).kind == reasons.NOT_REPEATED


def test_a_pass_runs_each_serial_order_and_each_schedule_once():
    world = World(ACCOUNT, deposit_atomically)
    world.find_race()
    assert world.played == [Schedule("A"), Schedule("B"), Schedule("A", 1)]


def test_the_second_function_is_paused_too_unless_it_is_the_first():
    world = World(ACCOUNT, deposit_atomically, deposit)
    assert world.find_race().run.schedule == Schedule("B", 1)
    assert list_interleavings(world)[0] == Schedule("A", 1)


def test_a_generated_value_is_no_race_and_hides_none():
    def with_token(function):
        def add_token(world):
            yield insert("log", token=f"t{world.repetition}x{len(world.played)}")
            return (yield from function(world))

        return add_token

    world = World(ACCOUNT, with_token(deposit_atomically))
    assert world.find_race() is None
    assert len(set(list_interleavings(world))) == len(list_interleavings(world))
    assert world.played.count(Schedule("B")) == 2
    assert World(ACCOUNT, with_token(deposit)).find_race()


def test_a_clock_that_ticks_between_the_runs_is_no_race():
    def stamp(world):
        # Only interleavings fall into the next second, until the search waits for it.
        is_later = world.played[-1].pause is not None or world.seconds >= 101
        yield insert("log", second="1001" if is_later else "1000")
        return (yield from deposit_atomically(world))

    assert World(ACCOUNT, stamp).find_race() is None


def test_each_wrong_outcome_is_proven_once():
    def deposit_twice(world):
        yield from deposit(world)
        return (yield from deposit(world))

    races = World(ACCOUNT, deposit_twice).find_races()
    assert sorted(race.run.outcome.changes[0].new["balance"] for race in races) == ["120"]

    races = World(ACCOUNT, deposit, withdraw).find_races()
    assert [race.run.outcome.changes[0].new["balance"] for race in races] == ["110", "70"]


def test_a_race_is_proven_once_even_if_it_alone_stores_a_time():
    def reserve(world):
        seat = yield read("seat")
        yield update("log", note="tried")
        yield update("log", note="tried")
        if seat["taken"] == "no" and world.rows["seat", 1]["taken"] == "yes":
            yield insert("complaint", at=f"2040-01-01 10:00:{len(world.played):02}")
        yield update("seat", taken="yes")
        return 200

    world = World({"seat": {"taken": "no"}, "log": {"note": ""}}, reserve)
    assert len([*world.find_races(is_symmetric=True)]) == 1
    assert [schedule.pause for schedule in list_interleavings(world)] == [1, 1, 2, 3]


@pytest.mark.parametrize(("is_symmetric", "n_races"), [(True, 1), (False, 2)])
def test_it_is_the_same_race_whichever_of_two_equal_functions_fails(is_symmetric, n_races):
    def claim(world):
        if (yield read("name"))["state"] == "ready":
            return 400
        was_free = yield do(
            make_step(WRITE, "name"), lambda _: world.rows["name", 1]["state"] == ""
        )
        if not was_free:
            return 500
        world.rows["name", 1]["state"] = "taken"
        yield update("name", state="ready")
        return 200

    races = World({"name": {"state": ""}}, claim).find_races(is_symmetric=is_symmetric)
    assert len([*races]) == n_races


def deposit_often(world):
    for _ in range(3):
        yield from deposit_atomically(world)
    return 200


def test_the_limit_on_schedules_gives_no_pass():
    assert list(World(ACCOUNT, deposit_often).find_races(n_max=10)) == []
    with pytest.raises(NotReplayedError, match=r"only 9 of 10 .* without a race") as raised:
        list(World(ACCOUNT, deposit_often).find_races(n_max=9))
    assert raised.value.kind == reasons.TOO_MANY_SCHEDULES


def test_the_limit_on_time_gives_no_pass():
    # The tenth schedule begins after two serial runs and nine others.
    assert list(World(ACCOUNT, deposit_often, seconds_per_run=1).find_races(seconds=11)) == []
    with pytest.raises(NotReplayedError, match="only 9 of 10"):
        list(World(ACCOUNT, deposit_often, seconds_per_run=1).find_races(seconds=10))


def test_a_race_that_is_proven_before_a_limit_is_kept():
    races = World(ACCOUNT, deposit).find_races(n_max=1)
    assert next(races)
    with pytest.raises(NotReplayedError, match="only 1 of 2"):
        next(races)


@pytest.mark.parametrize(
    ("vary", "what"),
    [
        (lambda _world: (yield insert("log", x="1")), "the rows of log"),
        (lambda world: (yield from world.effects.append("mail") or ()), "the mails or tasks"),
        (lambda _world: (yield from ()) or 201, "the answers"),
    ],
)
def test_a_serial_order_without_one_outcome_gives_no_verdict(vary, what):
    def function(world):
        yield from deposit(world)
        return (world.repetition and (yield from vary(world))) or 200

    error = find_reason(World(ACCOUNT, function))
    assert error.kind == reasons.SERIAL_RUNS_DIFFER
    assert error.reason.startswith(what)


WRITES = update("account", balance="0")
ONLY_CACHE = do(make_step(WRITE, "key", system=CACHE))


@pytest.mark.parametrize(
    ("first", "second", "kind", "workers"),
    [
        (answer_with(500, WRITES), deposit, reasons.FAILS_ALONE, ("A",)),
        (deposit, answer_with(500, read("account")), reasons.FAILS_ALONE, ("B",)),
        (deposit, answer_with(403, read("account")), reasons.FAILS_ALONE, ("B",)),
        (deposit, answer_with(200), reasons.NO_QUERY, ("B",)),
        (answer_with(200, ONLY_CACHE), deposit, reasons.NO_QUERY, ("A",)),
        (look, look, reasons.NO_CHANGE, ()),
        (
            deposit_atomically,
            answer_with(make_answer(302, method="POST"), read("account")),
            reasons.NO_WRITE,
            (),
        ),
    ],
)
def test_functions_that_do_not_reach_their_code_do_not_pass(first, second, kind, workers):
    error = find_reason(World(ACCOUNT, first, second))
    assert (error.kind, error.workers) == (kind, workers)


@pytest.mark.parametrize(
    "second",
    [
        look,
        answer_with(make_answer(method="GET"), read("account")),
        answer_with(make_answer(method="POST"), insert("log", x="1")),
        answer_with(403, insert("failed_login", x="1")),
    ],
)
def test_a_reader_and_a_refusal_that_writes_may_pass(second):
    assert World(ACCOUNT, deposit_atomically, second).find_race() is None


GET, SET = use_key("GET", "k"), use_key("SET", "k", lambda _old: "1")
INCR = use_key("INCR", "k", lambda old: str(int(old or 0) + 1))


@pytest.mark.parametrize(
    ("steps", "does_build"),
    [
        ([INCR], True),
        ([GET, SET], True),
        ([SET], False),
        ([SET, SET], False),
        ([use_key("GET", "other"), SET], False),
        ([read("k"), SET], False),
        ([use_key("INCR", "same", lambda old: old)], False),
    ],
)
@pytest.mark.parametrize("status", [200, 429])
def test_only_a_function_that_builds_on_a_key_has_reached_its_code(steps, does_build, status):
    world = World(ACCOUNT, deposit_atomically, answer_with(status, *steps))
    world._rows["same", CACHE_KEY] = {CACHE_VALUE: "1"}
    has_query = any(step.system != CACHE for step, _effect in steps)
    if does_build or (has_query and status == 200):
        assert world.find_race() is None
    else:
        assert find_reason(world).workers == ("B",)


def test_a_key_is_state_if_it_stops_the_second_function_or_that_writes_it_too():
    def fill(status):
        def function(_world):
            if (yield GET):
                return status
            yield SET
            return 200

        return function

    assert find_reason(World({}, fill(200))).kind == reasons.NO_CHANGE
    assert World({}, fill(409)).find_race()
    assert World({}, answer_with(200, INCR)).find_race() is None


def test_a_lost_update_of_a_key_is_a_race():
    def count(_world):
        old = yield GET
        yield use_key("SET", "k", lambda _old: str(int(old or 0) + 1))
        return 200

    assert [change.new for change in World({}, count).find_race().run.outcome.changes] == [
        {CACHE_VALUE: "1"}
    ]


def withdraw(_world):
    account = yield read("account")
    yield update("account", balance=str(int(account["balance"]) - 30))
    return 200


@pytest.mark.parametrize("repeats_first", [False, True])
def test_the_serial_orders_are_repeated_twice_for_all_races(repeats_first):
    world = World(ACCOUNT, deposit, withdraw)
    assert len([*world.find_races(repeats_first=repeats_first)]) == 2
    assert world.played.count(Schedule("A")) == 3


def test_a_race_counts_even_if_a_post_writes_nothing():
    def transfer(_world):
        yield update("account", balance="0")
        yield insert("payout", amount="100")
        return 200

    def audit(_world):
        is_empty = (yield read("account"))["balance"] == "0"
        n_payouts = yield count_rows("payout")
        return make_answer(200 if is_empty == bool(n_payouts) else 409, method="POST")

    assert World(ACCOUNT, transfer, audit).find_race().run.outcome.answers["B"].status == 409


def test_one_function_may_fail_when_it_comes_first_but_not_both():
    def needs(table, other, status):
        def function(_world):
            n_rows = yield count_rows(other)
            yield insert(table, x="1")
            return 200 if n_rows else status

        return function

    def create(_world):
        yield insert("order", x="1")
        return 200

    for status in (500, 404):
        assert World({}, create, needs("item", "order", status)).find_race() is None
    both = World({}, needs("order", "item", 500), needs("item", "order", 500))
    assert find_reason(both).kind == reasons.FAILS_ALONE


def test_a_function_that_is_refused_only_when_it_comes_first_may_pass():
    def cancel(_world):
        if not (yield count_rows("order")):
            return 404
        yield insert("refund", x="1")
        return 200

    assert World({}, answer_with(200, insert("order", x="1")), cancel).find_race() is None


def test_changes_that_undo_each_other_are_changes():
    def toggle(_world):
        flag = yield read("flag")
        yield update("flag", on="no" if flag["on"] == "yes" else "yes")
        return 200

    assert World({"flag": {"on": "no"}}, toggle).find_race()


def test_a_change_that_needs_both_functions_is_a_change():
    def delete_if_second(world):
        yield read("account")
        world.effects.append("seen")
        if len(world.effects) == 2:
            yield delete("account")
        return 200

    assert World(ACCOUNT, delete_if_second).find_race() is None


@pytest.mark.parametrize(
    ("steps", "advice"),
    [
        ([read("account")], "call it once"),
        ([read("account"), ONLY_CACHE], "call it once"),
        ([update("account", balance="100")], "let each function commit"),
    ],
)
def test_the_hint_says_why_no_row_changes(steps, advice):
    assert find_reason(World(ACCOUNT, answer_with(200, *steps))).test_hint.startswith(advice)


def test_a_crash_is_explained_by_its_exception():
    raised = Raised("KeyError", "'x'", (CodeLine("/app/views.py", 3, "data['x']"),))
    error = find_reason(World(ACCOUNT, answer_with(make_answer(500, error=raised))))
    assert (error.error, error.lines, error.test_hint) == (raised, raised.lines, "")
    assert error.reason == "function A answers 500 even without a race"


@pytest.mark.parametrize(("has_request", "n_runs"), [(False, 2), (True, 4)])
def test_the_serial_runs_are_redone_if_only_one_function_sends_a_request(has_request, n_runs):
    world = World(ACCOUNT, deposit, answer_with(make_answer(has_request=has_request), WRITES))
    assert len(Search(world.play, world.clock).serial) == 2
    assert len(world.played) == n_runs


READ_A, WRITE_A, READ_B = make_step(READ, "a"), make_step(WRITE, "a"), make_step(READ, "b")


def list_pauses(steps, other_steps=(WRITE_A,), *, outdated_by=""):
    """Return before which of its steps A is paused, in the order in which that is tried."""
    all_steps = (*steps, *(step._replace(worker="B") for step in other_steps))
    outcome = Outcome({}, (), ())
    serial = [
        Run(Schedule(name), all_steps, outcome, None, name == outdated_by, 0) for name in "AB"
    ]
    return [schedule.pause for schedule in list_schedules(serial, ("A",))]


@pytest.mark.parametrize(
    ("steps", "pauses"),
    [
        ([READ_A, WRITE_A], [1]),
        ([READ_A, READ_A], [1]),
        ([READ_A, READ_B], []),
        ([READ_A, make_step(READ, "a", "b")], [1]),
        ([READ_A, make_step(READ)], [1]),
        ([READ_A, make_step(WRITE, "b")], [1]),
        ([READ_A, make_step(LOCK, "b"), make_step(COMMIT)], [1, 2]),
        ([READ_A, make_step(NEUTRAL)], []),
        ([READ_B, WRITE_A], []),
        ([READ_B._replace(is_in_transaction=True), WRITE_A], [1]),
        ([make_step(NEUTRAL, is_in_transaction=True), WRITE_A], []),
        ([READ_A, READ_A, make_step(WRITE, "k", system=CACHE), WRITE_A], [3, 1, 2]),
    ],
)
def test_a_pause_comes_before_each_step_that_the_other_can_affect(steps, pauses):
    assert list_pauses(steps) == pauses


def test_a_table_that_the_other_only_reads_needs_no_pause():
    assert list_pauses([WRITE_A, READ_B], [READ_B]) == []
    assert list_pauses([WRITE_A, READ_B], [make_step(WRITE, "b")]) == [1]


def test_a_table_that_a_trigger_changes_needs_a_pause():
    def fire(world):
        world.rows["total", 1]["n"] = "1"

    trigger = answer_with(200, do(make_step(WRITE, "account"), fire))
    world = World({"total": {"n": "0"}}, answer_with(200, read("total"), read("total")), trigger)
    world.find_race()
    assert list_interleavings(world) == [Schedule("A", 1)]


def test_an_object_of_the_test_counts_as_read_before_the_first_step():
    assert list_pauses([WRITE_A], outdated_by="B") == [0]
    assert list_pauses([WRITE_A], outdated_by="A") == []
