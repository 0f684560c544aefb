"""Which later pauses need no run, and that leaving them out loses no outcome."""

import random

import pytest
from tests.support.race_worlds import World, do, make_answer, make_step

from spanproof.probe.races.access import find_keys, find_tables
from spanproof.probe.races.copies.base import Route
from spanproof.probe.races.equivalence import list_equivalents
from spanproof.probe.races.model import (
    CACHE,
    COMMIT,
    LOCK,
    NEUTRAL,
    POSTGRESQL,
    READ,
    SQLITE,
    WRITE,
    Access,
    ForeignKey,
    Outcome,
    Run,
    Schedule,
)
from spanproof.probe.races.redis_commands import Command
from spanproof.probe.races.searching import Search
from spanproof.probe.races.steps import read_sql

KEYS = frozenset(
    {ForeignKey("item", "cart"), ForeignKey("note", "item"), ForeignKey("log", "shop")}
)
ROUTE = Route(POSTGRESQL, "", None, frozenset({"cart", "item", "note", "log", "shop"}))


def touch(read="", written=""):
    return Access(frozenset(read.split()), frozenset(written.split()))


@pytest.mark.parametrize(
    ("sql", "access"),
    [
        ("SELECT * FROM item JOIN log", touch("item log")),
        ("INSERT INTO log VALUES (1)", touch("shop", "log")),
        ("SELECT * FROM note FOR UPDATE", touch("item", "note")),
        ("DELETE FROM cart", touch("cart item", "cart item note")),
        ("SAVEPOINT s1", touch()),
        ("COMMIT", touch()),
        ("SELECT 1", None),
        ("SELECT pg_advisory_xact_lock(id) FROM log", None),
        ("INSERT INTO log VALUES (nextval('numbers'))", None),
        ("TRUNCATE log", None),
    ],
)
def test_a_statement_reaches_further_tables_by_foreign_keys(sql, access):
    assert find_tables(read_sql(sql, ROUTE), KEYS) == access


def test_a_statement_may_reach_any_table_if_a_trigger_can_lead_there():
    assert find_tables(read_sql("INSERT INTO log VALUES (1)", ROUTE), None) is None


@pytest.mark.parametrize(
    ("commands", "access"),
    [
        ([Command(("a",), True, True)], touch("a")),
        ([Command((b"a", "b"), False, True)], touch(written="a b")),
        ([Command(("a",), True, True), Command(("c",), False, True)], touch("a", written="c")),
        ([Command(("a",), False, True), Command(("a",), False)], None),
    ],
)
def test_a_command_touches_its_keys_or_else_any(commands, access):
    assert find_keys(commands) == access


def reads(name, **fields):
    return make_step(READ, name, access=touch(name), **fields)


def writes(name, **fields):
    return make_step(WRITE, name, access=touch(written=name), **fields)


def make_run(before, passed, after, later=()):
    """A takes the steps `before` and `after` its pause, and B the others."""
    passed, later = ([step._replace(worker="B") for step in own] for own in (passed, later))
    outcome = Outcome({name: make_answer() for name in "AB"}, (), ())
    steps = *before, *passed, *after, *later
    return Run(Schedule("A", len(before)), steps, outcome, outcome, False, 0)


def list_covered(*parts):
    return [schedule.pause for schedule in list_equivalents(make_run(*parts))]


HELD = writes("a", is_in_transaction=True)
BLOCKED = make_step(LOCK, "a", was_blocked=True, has_waited=True)
GET, SET = reads("k", system=CACHE), writes("k", system=CACHE)
END = make_step(COMMIT, is_in_transaction=True, access=touch())


@pytest.mark.parametrize(
    ("step", "passed", "is_covered"),
    [
        (HELD, [BLOCKED], True),
        (HELD, [reads("a"), make_step(NEUTRAL), SET, BLOCKED], True),
        (HELD, [writes("a"), BLOCKED], False),
        (HELD, [BLOCKED._replace(was_blocked=False)], False),
        (HELD._replace(system=SQLITE), [BLOCKED], False),
        (HELD._replace(is_in_transaction=False), [BLOCKED], False),
        (HELD._replace(error="duplicate key"), [BLOCKED], False),
        (END, [BLOCKED], False),
        (HELD._replace(text="SELECT pg_advisory_unlock(?)"), [BLOCKED], False),
        (GET, [GET, BLOCKED], True),
        (SET, [GET, BLOCKED], False),
        (GET, [SET, BLOCKED], False),
        (SET, [writes("other", system=CACHE), reads("k"), BLOCKED], True),
        (SET._replace(access=None), [BLOCKED], True),
        (SET._replace(access=None), [reads("other", system=CACHE), BLOCKED], False),
    ],
)
def test_a_later_pause_is_covered_while_the_other_waits_for_a_lock(step, passed, is_covered):
    assert list_covered([HELD], passed, [step, END]) == ([2] if is_covered else [])


LOG = writes("log")
ADD = writes("log", verb="INSERT", is_in_transaction=True)


@pytest.mark.parametrize(
    ("earlier", "later", "is_covered"),
    [
        ([ADD], [ADD], True),
        ([ADD], [reads("b")], True),
        ([ADD], [reads("log")], False),
        ([ADD], [reads("b")._replace(access=None)], False),
        ([ADD], [ADD._replace(text="INSERT INTO log SELECT max(id) FROM log")], False),
        ([ADD], [reads("b", text="SELECT * FROM b FOR UPDATE SKIP LOCKED")], False),
        ([ADD], [ADD._replace(was_blocked=True)], False),
        ([ADD, END], [], False),
        ([ADD._replace(is_in_transaction=False)], [], False),
        ([ADD._replace(verb="UPDATE")], [], False),
    ],
)
def test_the_other_may_have_added_rows_that_nobody_reads(earlier, later, is_covered):
    covered = list_covered([HELD], [*earlier, BLOCKED], [ADD, END], later)
    assert covered == ([2] if is_covered else [])


@pytest.mark.parametrize(
    ("before", "passed", "after", "pauses"),
    [
        ([reads("a")], [writes("a")], [LOG, LOG, LOG, LOG, writes("a")], [2, 3]),
        ([reads("a")], [writes("a")], [LOG, LOG, LOG, reads("b"), SET], [2]),
        ([reads("a")], [writes("a")], [LOG, reads("a"), LOG, LOG], []),
        ([reads("a")], [writes("a")], [LOG, LOG._replace(error="duplicate key"), LOG, LOG], []),
        ([reads("a")], [writes("a"), reads("log")], [LOG, LOG, LOG], []),
        ([reads("a")], [writes("a")._replace(access=None)], [LOG, LOG, LOG], []),
        ([reads("a")], [writes("a", has_waited=True)], [LOG, LOG, LOG], []),
        ([writes("log", is_in_transaction=True)], [reads("a")], [LOG, END, LOG], [2]),
        ([HELD], [reads("a")], [LOG, END, LOG], []),  # the commit shows its earlier write
        ([HELD], [reads("a")], [HELD, HELD, HELD, END], [2]),
        ([HELD], [reads("a"), LOG], [HELD, HELD, HELD, END], []),
        ([HELD], [reads("a")], [HELD, HELD._replace(verb="LOCK"), HELD, END], []),
    ],
)
def test_a_pause_is_covered_amid_unrelated_writes(before, passed, after, pauses):
    assert list_covered(before, passed, after) == pauses


def test_nothing_is_covered_if_the_other_has_waited_for_a_lock_in_memory():
    assert list_covered([reads("a")], [reads("a")], [LOG, LOG, LOG], [writes("a")]) == []


def test_a_search_runs_no_schedule_that_is_covered():
    played = []

    def play(schedule, _repetition, _serial):
        played.append(schedule.pause)
        return make_run([HELD], [BLOCKED], [HELD, END])._replace(schedule=schedule)

    assert not list(Search(play).find_races([Schedule("A", 1), Schedule("A", 2)], 10, 10**6))
    assert played == [None, None, 1]


def make_function(chance, name, n_steps):
    """Each write stores all that the function has read, so that any stale read shows."""
    plan = [(chance.random() < 0.4, chance.choice("abcdefgh")) for _ in range(n_steps)]

    def function(_world):
        seen = name
        for is_read, table in plan:
            if is_read:
                seen += yield do(reads(table), lambda world, t=table: world.rows[t, 1]["x"])
            else:
                yield do(writes(table), lambda world, t=table, x=seen: world.rows[t, 1].update(x=x))
        return make_answer(location=seen)

    return function


@pytest.mark.integration
def test_each_covered_schedule_of_random_programs_ends_as_the_one_that_has_run():
    n_covered = 0
    for chance in map(random.Random, range(200)):
        functions = make_function(chance, "A", 10), make_function(chance, "B", 3)
        world = World({table: {"x": table} for table in "abcdefgh"}, *functions)
        for run in [world.play(Schedule("A", pause)) for pause in range(10)]:
            for later in list_equivalents(run):
                assert world.play(later).outcome == run.outcome
                n_covered += 1
    assert n_covered > 500
