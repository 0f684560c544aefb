"""Which requests `dev --races` pairs, since they change the same rows. No process runs here."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.race_plans import LATER, Application, delete, insert, update

from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.reasons import TOO_SLOW
from spanproof.probe.races.serving.messages import Result
from spanproof.serve.dev.races.tasks import Purpose

CONFIRM, DOUBLE, ALONE, LIMIT, PAIR, TRIAL = Purpose
FULL_SAVE = ('UPDATE "member" SET "name" = ?, "fee" = ?, "plan" = ?, "last_seen" = ?',)
RENAME, CHARGE, TOUCH = update(name="new"), update(fee="35"), update(last_seen=LATER)


@pytest.fixture
def app():
    return Application()


def test_requests_pair_by_their_rows_in_the_fork_of_the_earlier(app):
    app.send("rename", RENAME)
    app.send("elsewhere", update(2, fee="1"))
    app.send("charge", CHARGE)
    assert app.work() == ["rename/1 charge/1"]


def test_the_earlier_fork_is_used_even_if_its_rows_are_known_last(app):
    app.send("rename", RENAME)
    app.send("charge", CHARGE)
    app.planner.waiting.reverse()
    assert app.work() == ["rename/1 charge/1"]


@pytest.mark.parametrize(
    ("first", "second", "is_paired"),
    [
        (RENAME, RENAME, True),
        (RENAME, delete(), True),
        (RENAME, update(table="guest", name="new"), False),
        (insert(), insert(), False),
        (RENAME, update(), False),
        (RENAME, TOUCH, False),
        (TOUCH, RENAME, False),
        (update(table="django_session", fee="1"), update(table="django_session", fee="2"), False),
    ],
)
def test_partners_update_or_delete_one_row_beyond_sessions_and_times(app, first, second, is_paired):
    app.use("first", first)
    assert app.use("second", second) == (["first/1 second/1"] if is_paired else [])


@pytest.mark.parametrize(
    ("statement", "is_paired"),
    [
        (FULL_SAVE[0], True),
        ("update member set fee=?, last_seen=?", True),
        ("UPDATE member SET late_fee = ?, last_seen = ?", False),
        ("UPDATE members SET fee = ?, last_seen = ?", False),
    ],
)
@pytest.mark.parametrize("order", [list, reversed])
def test_a_time_of_use_pairs_if_it_is_saved_with_the_others_column(
    app, statement, is_paired, order
):
    for route, change, write in order([("charge", CHARGE, "UPDATE"), ("touch", TOUCH, statement)]):
        app.send(route, change, writes=(write,))
    assert len(app.work()) == is_paired


@pytest.mark.parametrize("apart", [{"test": "test_other"}, {"service": "other"}])
def test_each_test_and_each_service_has_its_own_rows(app, apart):
    app.use("rename", RENAME)
    assert app.use("charge", CHARGE, **apart) == []
    assert app.use("rename", key=2, status=409, **apart) == []


def test_the_requests_of_one_test_are_paired(app):
    app.use("rename", RENAME, test="test_both")
    assert app.use("charge", CHARGE, test="test_both") == ["rename/1 charge/1"]


def test_two_more_of_a_kind_look_for_partners(app):
    for key in (1, 2, 3, 4):
        app.use(f"rename{key}", update(key, name="new"))
    pairs = [app.use("charge", update(key, fee="35"), key=key) for key in (1, 2, 3, 4)]
    assert pairs == [["rename1/1 charge/1"], ["rename2/1 charge/2"], ["rename3/1 charge/3"], []]
    assert app.list_purposes()[4:] == [DOUBLE, PAIR, ALONE, PAIR, ALONE, PAIR]


def test_a_repeated_request_is_examined_once_however_soon_it_comes(app):
    app.send("charge", CHARGE)
    assert app.use("charge", CHARGE) == []
    app.use("charge", CHARGE)
    assert app.list_purposes() == [DOUBLE]


@given(st.permutations(range(6)))
def test_the_pairs_do_not_depend_on_the_order_in_which_the_tasks_end(order):
    changes = [update(**{("name", "fee", "plan")[n % 3]: "new"}) for n in range(6)]
    patient, hasty = Application(), Application()
    expected = [pair for n in range(6) for pair in patient.use(f"route{n}", changes[n])]
    for n in range(6):
        hasty.send(f"route{n}", changes[n])
    doubles = [hasty.planner.take(None, []) for _ in range(6)]
    for n in order:
        hasty.planner.finish(doubles[n], Result(changes=(changes[n],)))
        hasty._release()
    assert sorted(hasty.work()) == sorted(expected)
    assert len(expected) == 12


def test_a_killed_fork_does_not_hold_up_the_pairs_of_later_ones(app):
    for route, change in ("lost", RENAME), ("rename", RENAME), ("charge", CHARGE):
        app.send(route, change)
    lost = app.planner.take(None, [])
    assert app.work() == []
    app.planner.drop(lost.host)
    assert app.work() == ["rename/1 charge/1"]


def test_in_a_suite_only_the_first_of_a_kind_looks_for_partners(app):
    for key in (1, 2):
        app.use("charge", update(key, fee="35"), key=key, test=f"test_{key}")
    assert app.list_purposes() == [DOUBLE]


def test_two_kinds_are_paired_once_for_each_version(app):
    app.use("rename", RENAME)
    assert app.use("charge", CHARGE) == ["rename/1 charge/1"]
    assert app.use("charge", CHARGE, key=2) == ["charge/1 charge/2"]
    assert app.use("charge", CHARGE, key=3) == []
    assert "charge/1 rename/1" in app.use("charge", CHARGE, version=2)


def list_chosen(app, **fields):
    """Return the routes that a new request chooses as its partners, the best first."""
    changes = tuple(update(key, name="new") for key in range(9))
    app.send("new", *changes, **fields)
    app.planner.finish(app.planner.take(None, []), Result(changes=changes))
    return [task.first.visit.route for task in app.planner.waiting]


def test_a_request_chooses_three_partners_and_prefers_recent_ones(app):
    for key in range(5):
        app.use(f"r{key}", update(key, fee="35"))
    assert list_chosen(app) == ["r4", "r3", "r2"]


def test_first_come_the_partners_with_which_a_column_can_be_overwritten(app):
    app.use("victim", update(1, fee="35"))
    app.use("overwriter", update(2, plan="gold"), writes=FULL_SAVE)
    app.use("neither", update(3, plan="gold"))
    writes = ("UPDATE member SET name = ?, fee = ?",)
    assert list_chosen(app, writes=writes) == ["victim", "overwriter", "neither"]


def test_then_come_those_with_few_partners_and_those_that_change_more(app):
    app.use("wide", update(1, fee="35", plan="gold"))
    app.use("narrow", update(2, fee="35"))
    app.use("chosen", update(3, fee="35", plan="gold"))
    app.use("chooser", update(3, fee="35", plan="gold"))
    assert list_chosen(app) == ["wide", "narrow", "chooser"]


@pytest.mark.parametrize(
    ("result", "purposes"),
    [
        (Result(error=NotReplayedError("uses MySQL", workers=("A",))), []),
        (Result(changes=(CHARGE,), does_apply=False, error=NotReplayedError("answers 403")), []),
        (Result(changes=(CHARGE,), error=NotReplayedError("only 3 of 9")), [PAIR]),
        (Result(error=NotReplayedError("connects", workers=("B",))), [ALONE, PAIR]),
        (Result(error=NotReplayedError("hangs", workers=("A",), kind=TOO_SLOW)), [ALONE, PAIR]),
    ],
)
def test_a_failed_double_click_costs_its_pairs_only_if_they_would_fail_too(app, result, purposes):
    app.use("rename", RENAME)
    app.send("charge", CHARGE)
    app.planner.finish(app.planner.take(None, []), result)
    app.work()
    assert app.list_purposes() == [DOUBLE, *purposes]


def test_a_pair_that_does_not_apply_moves_to_the_later_fork_once(app):
    app.send("pause", RENAME)
    app.send("resume", CHARGE)
    assert app.work(lambda task: task.purpose is not PAIR) == [
        "pause/1 resume/1",
        "resume/1 pause/1",
    ]


def test_the_later_fork_is_kept_for_that_even_without_memory(app):
    app.send("pause", RENAME)
    app.send("resume", CHARGE)
    app.planner.waiting.reverse()
    for change in (CHARGE, RENAME):
        app.planner.finish(app.planner.take(None, []), Result(changes=(change,)))
    app.has_memory = False
    assert app.planner.list_unneeded() == []


def test_a_pair_does_not_move_to_a_fork_that_was_killed(app):
    def kill_the_later(task):
        return task.purpose is not PAIR or app.planner.drop(task.second)

    app.send("pause", RENAME)
    app.send("resume", CHARGE)
    assert app.work(kill_the_later) == ["pause/1 resume/1"]
