"""The message with which `assert_no_race` fails."""

import pytest
from tests.support.race_worlds import make_answer, make_step
from tests.support.racy_views import ROWS, add_unique_tag, redeem, stage_kind, visit
from tests.support.staged_races import make_change, make_crash, make_outcome, make_race, stage

from spanproof.diagnosis.races.kinds import Kind
from spanproof.diagnosis.races.text import describe_race, shorten_path
from spanproof.probe.races.model import (
    CACHE,
    EXCEPTION,
    READ,
    RESULT,
    SQLALCHEMY,
    SQLITE,
    WRITE,
    Answer,
    Ending,
    Raised,
)

DONE, DECLINED = (Answer((Ending(RESULT, value),)) for value in ("True", "False"))


def describe(race):
    """Return the heading, the schedule, the outcomes and the fix, as lines with single spaces."""
    parts = describe_race(race).split("\n\n")
    return [[" ".join(line.split()) for line in part.splitlines()] for part in parts]


def compare(raced, a_first, b_first=None):
    steps = [make_step(WRITE, "card")]
    _heading, _schedule, outcomes, _fix = describe(make_race(raced, a_first, b_first, steps=steps))
    return outcomes[1:]


def test_the_gift_card_of_the_manual():
    race = stage(ROWS, redeem, orm=SQLALCHEMY, system=SQLITE, path="/app/cards.py", line=1)
    assert describe_race(race) == (
        """\
race (check, then update): A and B both pass a check of card that should stop one of them

This schedule shows it, on a copy of the SQLite database:
  A  SELECT card (stale)  /app/cards.py:1
  B  SELECT card          /app/cards.py:1
  B  UPDATE card          /app/cards.py:1
  B  INSERT credit        /app/cards.py:1
  A  UPDATE card          /app/cards.py:1
  A  INSERT credit        /app/cards.py:1

It ends as neither serial order does:
                      A, then B    B, then A    this schedule
  new rows of credit  1            1            2
  A                   answers 200  answers 409  answers 200
  B                   answers 409  answers 200  answers 200

help: make the UPDATE the first write, repeat the check in its where(…), and stop if it changes no row
help: or run session.execute(text("BEGIN IMMEDIATE")) before the first read
note: a transaction alone does not cure this, since both can still read first
note: FOR UPDATE (with_for_update()) does nothing on SQLite; if you deploy on PostgreSQL, try it there"""  # noqa: E501 - as it is printed
    )


@pytest.mark.parametrize(
    ("kind", "summary"),
    [
        (Kind.LOST_UPDATE, "B overwrites the change that A made to member.visits"),
        (Kind.FULL_ROW_SAVE, "B writes old values back to member, and undoes a change of A"),
        (Kind.STALE_READ, "B reads card, and A changes it before B is done"),
        (Kind.MIXED_WRITES, "A runs while B has made only a part of its changes"),
        (Kind.PARTIAL_WRITE, "B is refused because of A, but has already changed locker"),
        (Kind.SKIPPED_WORK, "A does nothing while B runs, but answers as usual"),
        (Kind.UNHANDLED_CONFLICT, "B fails because A writes at the same time"),
    ],
)
def test_the_heading_says_who_does_what(kind, summary):
    assert describe(stage_kind(kind, paused="B"))[0] == [f"race ({kind.value}): {summary}"]


def test_a_swallowed_duplicate_has_its_own_heading():
    [heading], *_ = describe(stage(ROWS, lambda db: add_unique_tag(db, on_duplicate=201)))
    assert heading.endswith("but A goes on as if it had added it")


def test_a_key_of_a_cache_is_not_named():
    read = make_step(READ, "session:hunter2", system=CACHE)
    steps = [read, read._replace(worker="B", action=WRITE), make_step(WRITE, "card")]
    message = describe_race(make_race(steps=steps))
    assert "A reads a key of the cache" in message
    assert "a copy of the PostgreSQL database" in message
    assert "hunter2" not in message


def test_an_object_of_the_test_is_a_step_without_a_place():
    def view(db):
        db.update("member", visits=db.peek("member")["visits"] + 1)

    _heading, schedule, *_ = describe(stage(ROWS, view, pause=0))
    assert schedule[1] == "A has the test's object of member (stale)"


@pytest.mark.parametrize(("n_reads", "rest"), [(1, "statement is"), (2, "statements are")])
def test_hidden_steps_are_counted(n_reads, rest):
    steps = [make_step(WRITE), make_step(WRITE, "card"), *[make_step(READ, "page")] * n_reads]
    assert describe(make_race(steps=steps))[1][-1] == f"({n_reads} other {rest} not shown)"


@pytest.mark.parametrize(
    ("source", "shown"),
    [
        ("a = 1\ncard = (\n  Card\n).first()\nb = 2", "card = (Card).first()"),
        ("a = 1\ncard = [\n  1,\n  get()]", "get()]"),
        ("no\nPython\nat all\n).first()", ").first()"),
    ],
)
def test_a_step_has_its_source_and_a_path_from_here(tmp_path, monkeypatch, source, shown):
    (path := tmp_path / "views.py").write_text(source)
    monkeypatch.chdir(tmp_path)
    steps = [make_step(WRITE, "card", path=str(path), line=4)]
    assert describe(make_race(steps=steps))[1][1] == f"A UPDATE card views.py:4 {shown}"


def test_an_installed_file_is_named_within_its_package():
    assert shorten_path("/env/site-packages/shop/views.py") == "shop/views.py"


def test_the_old_value_gets_a_column():
    assert describe(stage(ROWS, visit))[2][1:3] == [
        "before A, then B B, then A this schedule",
        "member.visits (id 1) 3 5 5 4",
    ]


@pytest.mark.parametrize(("n_columns", "last"), [(10, []), (12, ["(and 2 more)"])])
def test_at_most_ten_values_are_shown(n_columns, last):
    old, new = ({f"c{number}": value for number in range(n_columns)} for value in (0, 1))
    raced = make_outcome(make_change("card", old, new), a=DONE, b=DONE)
    assert compare(raced, make_outcome(a=DONE, b=DONE))[11:] == last


def test_a_mask_is_explained():
    raced = make_outcome(make_change("card", {"code": "a"}, {"code": "b…"}))
    assert compare(raced, make_outcome())[-1] == '"…" stands for a part that differs in every run.'


def test_the_results_of_plain_functions_are_shown_if_they_differ():
    assert compare(make_outcome(a=DONE, b=DONE), make_outcome(a=DONE, b=DECLINED))[1:] == [
        "B returns False returns False returns True",
        "The rows are as after a serial order; only the answers are not.",
    ]


@pytest.mark.parametrize(("target", "shown"), [("/done", ""), ("/used", " to /used")])
def test_the_targets_of_redirects_are_shown_if_they_differ(target, shown):
    raced, serial = (make_outcome(a=make_answer(302, path)) for path in (target, "/done"))
    assert compare(raced, serial)[1].endswith(f"answers 302{shown}")


@pytest.mark.parametrize(
    ("answer", "lines"),
    [
        (make_crash("KeyError", message="no card"), ["B raises KeyError: no card"]),
        (make_answer(500), []),
        (Answer((Ending(EXCEPTION, "Used"),), is_refusal=True, error=Raised("Used", "")), []),
    ],
)
def test_only_a_crash_is_quoted(answer, lines):
    assert compare(make_outcome(b=answer, effects=["mail"]), make_outcome())[4:] == lines
