"""What is shown of a race: the steps that matter, and the values that differ, without secrets."""

import pytest
from tests.support.race_worlds import make_step
from tests.support.staged_races import make_change, make_new_row, make_outcome, make_race

from spanproof.diagnosis.races.facts import choose_steps, list_facts, name_row
from spanproof.diagnosis.races.kinds import Cause, Kind
from spanproof.probe.races.model import (
    CACHE,
    COMMIT,
    DEADLOCK,
    DJANGO,
    LOCK,
    NEUTRAL,
    POSTGRESQL,
    READ,
    SQLALCHEMY,
    SQLITE,
    WRITE,
    Change,
)

STALE, SAVE = make_step(READ, "card", line=2), make_step(WRITE, "card", line=3)
MISSED = make_step(WRITE, "card", worker="B", line=4)
CAUSE = Cause(Kind.LOST_UPDATE, SAVE, STALE, "card")


def show_steps(*steps, n_max=24, cause=CAUSE):
    shown, _n_hidden = choose_steps(make_race(steps=steps), cause, n_max)
    return [f"{step.worker} {words}" for step, words in shown]


@pytest.mark.parametrize(
    ("n_max", "more"),
    [
        (1, []),
        (3, []),
        (5, ["DELETE card"]),
        (6, ["COMMIT", "SELECT member with a lock", "DELETE card"]),
        (7, ["COMMIT", "SELECT member with a lock", "DELETE card", "INSERT credit"]),
        (8, ["COMMIT", "SELECT member with a lock", "DELETE card", "INSERT credit"]),
    ],
)
def test_a_long_schedule_loses_the_steps_that_matter_least(n_max, more):
    others = [
        make_step(COMMIT),
        make_step(LOCK, "member", verb="SELECT"),
        make_step(WRITE, "card", verb="DELETE"),
        make_step(WRITE, "credit", verb="INSERT"),
        make_step(READ, "credit"),
        make_step(WRITE, "key", verb="set", system=CACHE),
    ]
    shown = show_steps(STALE, MISSED, SAVE, *others, n_max=n_max)
    essential = ["A SELECT card (stale)", "B UPDATE card", "A UPDATE card"]
    assert shown == essential + [f"A {words}" for words in more]
    assert show_steps(STALE, MISSED, SAVE, *others, n_max=9)[-2:] == [
        "A SELECT credit",
        "A cache set",
    ]


def test_of_a_long_loop_the_turn_with_the_race_is_shown():
    turns = [step._replace() for _ in range(50) for step in (STALE, SAVE)]
    shown, n_hidden = choose_steps(make_race(steps=[*turns, STALE, MISSED, SAVE]), CAUSE, 12)
    assert ([step for step, _words in shown], n_hidden) == ([STALE, MISSED, SAVE], 100)
    assert shown[-1][0] is SAVE


def test_reads_of_what_nobody_writes_are_counted_but_savepoints_are_not():
    steps = [make_step(NEUTRAL), make_step(READ, "page"), make_step(READ), STALE, MISSED, SAVE]
    shown, n_hidden = choose_steps(make_race(steps=steps), CAUSE, 24)
    assert ([step for step, _words in shown], n_hidden) == (steps[2:], 1)


@pytest.mark.parametrize(
    ("step", "kind", "words"),
    [
        (make_step(READ, "page", error="DataError"), Kind.LOST_UPDATE, "SELECT page (DataError)"),
        (
            make_step(LOCK, text="SELECT pg_advisory_lock(?)", has_waited=True),
            Kind.LOST_UPDATE,
            "SELECT pg_advisory_lock (after waiting for B)",
        ),
        (
            make_step(WRITE, "page", has_waited=True, error=DEADLOCK),
            Kind.DEADLOCK,
            "UPDATE page (waits for B; deadlock)",
        ),
    ],
)
def test_a_step_that_fails_or_waits_is_always_shown(step, kind, words):
    assert show_steps(step, n_max=0, cause=CAUSE._replace(kind=kind)) == [f"A {words}"]


def test_equal_steps_in_a_row_are_folded_into_the_one_that_is_blamed():
    steps = [SAVE._replace(), SAVE, SAVE._replace(line=9)]
    [(folded, words), (_last, last_words)], _ = choose_steps(make_race(steps=steps), CAUSE, 24)
    assert folded is SAVE
    assert (words, last_words) == ("UPDATE card (2 times)", "UPDATE card")


@pytest.mark.parametrize(("orm", "line"), [(DJANGO, 0), (SQLALCHEMY, 7)])
def test_only_a_commit_that_the_code_spells_out_has_a_line(orm, line):
    shown, _ = choose_steps(make_race(steps=[SAVE, make_step(COMMIT, orm=orm, line=7)]), CAUSE, 24)
    assert [step.line for step, _words in shown] == [SAVE.line, line]


@pytest.mark.parametrize(
    ("system", "kind", "goes_on", "order"),
    [
        (POSTGRESQL, Kind.LOST_UPDATE, True, "BBABA"),
        (SQLITE, Kind.LOST_UPDATE, True, "BBBAA"),
        (SQLITE, Kind.LOST_UPDATE, False, "BBBA"),
        (POSTGRESQL, Kind.DEADLOCK, True, "ABBBA"),
    ],
)
def test_a_blocked_statement_is_shown_where_it_goes_on(system, kind, goes_on, order):
    blocked = make_step(WRITE, "card", system=system, was_blocked=True)
    theirs = [MISSED, make_step(COMMIT, worker="B"), make_step(WRITE, "log", worker="B")]
    steps = [blocked, *theirs, SAVE] if goes_on else [blocked, *theirs]
    shown, _ = choose_steps(make_race(steps=steps), CAUSE._replace(kind=kind), 24)
    assert "".join(step.worker for step, _words in shown) == order
    assert next(step for step, _words in shown if step.worker == "A") is blocked


def show_facts(a_first, b_first, raced):
    """Each run is a list of its changes."""
    race = make_race(*(make_outcome(*changes) for changes in (raced, a_first, b_first)))
    return [(fact.label, fact.before, *fact.values) for fact in list_facts(race)]


def show_values(column, old, *new):
    runs = ([make_change("member", {column: old}, {column: value})] for value in new)
    [(_label, *values)] = show_facts(*runs)
    return values


def test_what_no_serial_order_has_comes_first_and_what_is_equal_is_left_out():
    old = {"name": "", "same": 0, "visits": 3}
    runs = ({"name": "Ada", "visits": 5}, {"visits": 5}, {"visits": 4})
    assert show_facts(*([make_change("member", old, new | {"same": 1})] for new in runs)) == [
        ("member.visits (id 1)", "3", "5", "5", "4"),
        ("member.name (id 1)", '""', "Ada", '""', '""'),
    ]


def test_a_row_that_one_run_deletes_is_shown_as_a_whole():
    changed, deleted = (make_change("card", {"n": 1}, new) for new in ({"n": 2}, {}))
    assert show_facts([], [changed], [deleted]) == [
        ("card (id 1)", "", "kept", "changed", "deleted")
    ]


def test_a_value_that_varies_is_shown_only_if_nothing_else_differs():
    def change(**new):
        return [make_change("card", {"code": "a", "n": 1}, new)]

    assert [*map(len, show_facts(change(code="b…"), [], change(code="c…")))] == [5]
    assert show_facts(change(n=3), change(n=3), change(code="c…", n=2)) == [
        ("card.n (id 1)", "1", "3", "3", "2")
    ]


def add_pairs(*pairs):
    return [make_new_row("seat", row=row, guest=guest) for row, guest in pairs]


@pytest.mark.parametrize(
    ("raced", "facts"),
    [
        ([], {"new rows of seat": "0"}),
        (["1a"], {"new rows of seat": "1"}),
        (["1a", "1b"], {"seat.row (new rows)": "1, 1"}),
        (["1b", "2a"], {"seat.guest (new rows)": "b, a"}),
    ],
    ids=["none", "fewer", "another value", "another combination"],
)
def test_new_rows_are_counted_before_their_values_are_compared(raced, facts):
    serial = add_pairs("1a", "2b")
    shown = show_facts(serial, serial, add_pairs(*raced))
    assert {label: values[-1] for label, *values in shown} == facts


def test_the_values_of_new_rows_are_left_out_if_one_order_has_them():
    assert show_facts(add_pairs("1a"), add_pairs("2a"), add_pairs("1a")) == []
    assert show_facts([], add_pairs("1a"), []) == [("new rows of seat", "", "0", "1", "0")]


def test_an_odd_column_of_new_rows_hides_those_that_only_follow_the_order():
    facts = show_facts(add_pairs("1a"), add_pairs("1b"), add_pairs("2a"))
    assert facts == [("seat.row (new rows)", "", "1", "1", "2")]


def test_only_the_new_rows_of_the_table_are_counted():
    others = [make_new_row("guest", name="a"), make_change("seat", {"row": 1}, {"row": 2})]
    assert show_facts(others, others, others + add_pairs("1a")) == [
        ("new rows of seat", "", "0", "0", "1")
    ]


@pytest.mark.parametrize("column", ["password", "api_key", "reset_token", "pin", "iban"])
def test_secrets_are_numbered_to_show_which_are_equal(column):
    shown = show_values(column, "hunter2", "1234", "1234", "hunter2")
    assert shown == [f"REDACTED (value {number})" for number in (1, 2, 2, 1)]


@pytest.mark.parametrize(
    ("column", "values"),
    [
        ("n_tokens", ["999", "-1", "0.5", "true"]),
        ("spin", ["hunter2", "1234", "1234", "hunter2"]),
    ],
)
def test_small_numbers_and_other_columns_are_no_secrets(column, values):
    assert show_values(column, *values) == values


def test_null_is_no_secret():
    assert show_values("token", None, "1", "1", None) == ["NULL", "1", "1", "NULL"]


def test_a_key_is_named_by_two_columns_without_secrets():
    change = Change("login", (("token", "hunter2"), ("day", "1"), ("hour", "2")), {}, {})
    assert name_row(change) == "login (token REDACTED, day 1)"


def shorten(old, serial, raced):
    runs = [
        make_outcome(make_change("note", {"body": old}, {"body": new})) for new in (raced, serial)
    ]
    [fact] = list_facts(make_race(*runs))
    return fact.shorten().before, *fact.shorten().values[1:]


def test_values_of_up_to_40_characters_are_whole():
    values = "a", "a" * 39 + "b", "a" * 39 + "c"
    assert shorten(*values) == values


def test_longer_values_are_cut_around_their_first_difference():
    start = "…" + "a" * 20
    assert shorten("old", "a" * 40 + "b", "a" * 40 + "c") == ("old", f"{start}b", f"{start}c")
    assert shorten("old", "b" * 41, "c") == ("old", "b" * 39 + "…", "c")
