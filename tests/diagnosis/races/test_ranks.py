"""The seven steps of "Ranks" in docs/reference/replay-dev.md, and the rows that they leave out."""

import pytest
from tests.support.race_worlds import make_answer
from tests.support.racy_views import ROWS, add_unique_tag, redeem, rename, stage_kind
from tests.support.staged_races import (
    make_change,
    make_outcome,
    make_race,
    make_visit,
    stage,
)

from spanproof.diagnosis.races.kinds import Kind
from spanproof.diagnosis.races.proofs import write_proof
from spanproof.diagnosis.races.ranking import drop_incidental, has_right_rows, list_crashes
from spanproof.findings import races
from spanproof.probe.races.serving.messages import Failure

EARLIER, LATER = "2030-01-01 10:00:00", "2030-01-02 10:00…"


def rank(race, other_route="POST /a", lasting=None):
    return write_proof(race, lasting, (make_visit("POST /a"), make_visit(other_route))).code


@pytest.mark.parametrize("paused", "AB")
@pytest.mark.parametrize(
    ("kind", "code"),
    [
        (Kind.DEADLOCK, races.DEADLOCK),
        (Kind.UNHANDLED_CONFLICT, races.SERVER_ERROR),
        (Kind.CHECK_THEN_UPDATE, races.GUARD_PASSED_TWICE),
        (Kind.WRITE_SKEW, races.GUARD_PASSED_TWICE),
        (Kind.FULL_ROW_SAVE, races.OVERWRITTEN_COLUMN),
        (Kind.LOST_UPDATE, races.WRONG_ROWS),
        (Kind.CHECK_THEN_INSERT, races.WRONG_ROWS),
        (Kind.PARTIAL_WRITE, races.WRONG_ROWS),
    ],
)
def test_lasting_damage_comes_before_each_other_rank(kind, code, paused):
    race = stage_kind(kind, paused=paused)
    assert rank(race) == code
    assert rank(race, lasting=Failure(make_visit().request, None)) == races.LASTING_DAMAGE


def test_a_crash_with_right_rows_is_a_server_error_only_within_one_route():
    race = stage(ROWS, add_unique_tag)
    assert rank(race, "POST /a") == races.SERVER_ERROR
    assert rank(race, "POST /b") == races.HARMLESS


def test_a_check_that_both_pass_is_harmless_if_the_rows_are_right():
    assert rank(stage(ROWS, lambda db: add_unique_tag(db, on_duplicate=201))) == races.HARMLESS


def test_a_second_mail_is_as_bad_as_a_second_row():
    def welcome(db):
        if not db.get("card").used:
            db.update("card", used=True)
            db.send("mail")

    assert rank(stage(ROWS, welcome)) == races.WRONG_ROWS


@pytest.mark.parametrize(("status", "is_right"), [(500, True), (409, True), (200, False)])
@pytest.mark.parametrize("loser", "ab")
def test_the_rows_of_one_request_are_right_if_the_other_gave_up(status, is_right, loser):
    after_both = make_outcome(make_change("card", {"n": 0}, {"n": 2}))
    assert has_right_rows(make_race(make_outcome(**{loser: status}), after_both)) is is_right


@pytest.mark.parametrize(
    ("raced", "a_first", "b_first", "crashes"),
    [(500, 200, 409, ["B"]), (500, 500, 200, []), (500, 200, 500, []), (409, 200, 200, [])],
)
def test_a_crash_counts_only_if_no_serial_order_has_it(raced, a_first, b_first, crashes):
    race = make_race(*(make_outcome(b=status) for status in (raced, a_first, b_first)))
    assert list_crashes(race) == crashes


@pytest.mark.parametrize(
    ("refusal_of_a", "refusal_of_b", "code"),
    [
        (409, 400, races.GUARD_PASSED_TWICE),
        (409, 200, races.WRONG_ROWS),
        (200, 409, races.WRONG_ROWS),
        (200, 200, races.WRONG_ROWS),
    ],
)
def test_a_guard_must_show_in_the_answer_of_each_request(refusal_of_a, refusal_of_b, code):
    race = stage(ROWS, lambda db: redeem(db, refusal_of_a), lambda db: redeem(db, refusal_of_b))
    assert rank(race) == code


def test_a_guard_can_show_in_the_target_of_a_redirect():
    def view(db):
        return make_answer(302, "/done" if redeem(db) == 200 else "/used")

    assert rank(stage(ROWS, view)) == races.GUARD_PASSED_TWICE


def test_a_guard_is_not_passed_twice_if_one_gets_another_answer_in_the_race():
    def view(db):
        status = redeem(db)
        return 500 if db.count("credit") > 1 else status

    assert rank(stage(ROWS, view)) == races.WRONG_ROWS


@pytest.mark.parametrize(
    ("columns", "code"),
    [
        (["price"], races.OVERWRITTEN_COLUMN),
        (["last_name"], races.OVERWRITTEN_COLUMN),
        (["order_total"], races.OVERWRITTEN_COLUMN),
        (["position", "price"], races.OVERWRITTEN_COLUMN),
        (["last_page"], races.WRONG_ROWS),
        (["order"], races.WRONG_ROWS),
        (["sort", "position"], races.WRONG_ROWS),
    ],
)
def test_an_overwritten_column_ranks_lower_if_it_only_keeps_a_place(columns, code):
    def change(db):
        db.update("member", **dict.fromkeys(columns, 2))

    rows = {"member": {"name": "first"} | dict.fromkeys(columns, 1)}
    assert rank(stage(rows, rename, change)) == code


def test_a_column_counts_as_overwritten_although_one_order_has_the_same_cells():
    def rename_and_mail(db):
        member = db.get("member")
        member.name = "second"
        member.save()
        db.send("mail")

    def discount(db):
        if db.get("member").name == "first":
            db.update("member", price=2)
            db.insert("offer", price=2)

    rows = {"member": {"name": "first", "price": 1}}
    assert rank(stage(rows, rename_and_mail, discount)) == races.OVERWRITTEN_COLUMN


@pytest.mark.parametrize(
    ("table", "is_left_out"),
    [
        *((name, True) for name in ("django_session", "sessions", "cache_table", "order_history")),
        *((name, True) for name in ("audit", "access_log", "admin_logentry", "order_version")),
        *((name, False) for name in ("yoga_session", "catalog", "blog", "dialog", "log_cabin")),
    ],
)
def test_a_race_in_sessions_caches_or_logs_is_harmless(table, is_left_out):
    def count(db):
        db.update(table, n=db.get(table).n + 1)

    code = races.HARMLESS if is_left_out else races.WRONG_ROWS
    assert rank(stage({table: {"n": 0}}, count)) == code


def keep(change):
    return drop_incidental(make_race(make_outcome(change))).run.outcome.changes


@pytest.mark.parametrize(
    ("column", "old", "new", "is_left_out"),
    [
        ("last_ip", "a", "b", True),
        ("current_user_agent", None, "b", True),
        ("last_trip", "a", "b", False),
        ("paid_at", EARLIER, LATER, True),
        ("paid_at", None, LATER, False),
        ("paid_at", EARLIER, None, False),
        ("updated_at", None, LATER, True),
        ("last_seen", EARLIER, None, True),
        ("updated_by", None, "Ada", False),
        ("updated_by", None, "", False),
        ("note", EARLIER, "never", False),
    ],
)
def test_times_of_use_and_addresses_of_clients_are_left_out(column, old, new, is_left_out):
    change = make_change("member", {column: old, "n": 1}, {column: new})
    assert keep(change) == (() if is_left_out else (change,))


def test_the_rest_of_a_row_stays_beside_its_time_of_use():
    [change] = keep(make_change("member", {"seen": EARLIER, "n": 1}, {"seen": LATER, "n": 2}))
    assert change.new == {"n": "2"}


@pytest.mark.parametrize(("old", "new"), [({}, {"last_ip": "a"}), ({"last_ip": "a"}, {})])
def test_a_new_or_deleted_row_counts_whatever_its_columns(old, new):
    assert keep(change := make_change("member", old, new)) == (change,)


@pytest.mark.parametrize(("column", "is_log"), [("issued_at", True), ("amount", False)])
def test_a_table_of_transactions_is_a_log_only_with_the_columns_of_one(column, is_log):
    row = {"id": 1, column: 2}
    for change in (make_change("transaction", {}, row), make_change("transaction", row, {})):
        assert keep(change) == (() if is_log else (change,))
