"""Which read is blamed in a long request, and what is said of a lock that the code takes."""

import pytest
from tests.support.race_worlds import make_step
from tests.support.racy_views import ROWS
from tests.support.staged_races import make_race, make_run, make_visit, stage

from spanproof.diagnosis.races.blaming import blame
from spanproof.diagnosis.races.fixes import advise
from spanproof.diagnosis.races.kinds import Kind, find_cause
from spanproof.diagnosis.races.proofs import write_proof
from spanproof.diagnosis.races.taken_locks import list_taken_locks
from spanproof.probe.races.model import COMMIT, LOCK, NEUTRAL, READ, WRITE


def lock(db, table="event"):
    db.run(LOCK, table, verb="SELECT", text="SELECT FOR UPDATE", is_in_transaction=True)


def order(db, before_write=lambda _db: None):
    """The search for a free code is stale too, but it has stopped nobody."""
    if db.get("card").used:
        return 409
    db.exists("order", code="x")
    before_write(db)
    db.insert("order", code="x")
    db.update("card", used=True)
    db.run(COMMIT)
    return 201


def test_the_check_is_a_read_that_the_refused_request_makes_too():
    race = stage(ROWS, order, pause=2)
    assert find_cause(race).read.tables == ("order",)
    cause = blame(race)
    assert (cause.kind, cause.read.tables, cause.write.text[:13], cause.lock) == (
        Kind.CHECK_THEN_UPDATE,
        ("card",),
        'UPDATE "card"',
        None,
    )


def test_a_read_that_only_joins_the_table_gives_way_to_that_of_its_rows():
    def view(db):
        if db.get("card").used:
            return 409
        db.run(READ, "note", "card")
        db.update("card", used=True)
        db.insert("credit", amount=1)
        return 200

    assert blame(stage(ROWS, view, pause=2)).read.tables == ("card",)


def test_a_read_from_before_a_lock_is_named_as_such():
    race = stage(ROWS, lambda db: order(db, lock), pause=2)
    proof = write_proof(race, None, (make_visit(), make_visit()))
    assert proof.summary == "A reads card before it takes its lock, and misses a change of B"
    assert [row.text for row in proof.schedule if row.role == "read"] == [
        "SELECT card (stale, from before the lock)"
    ]
    assert proof.advice == (
        "read card again after the lock that lock() in test_blaming.py already takes, as with "
        "refresh_from_db(), and check and use only the new values"
    )
    assert (proof.is_at_read, proof.is_before_lock, proof.notes) == (True, True, [])


def step(action, *tables, worker="A", **fields):
    return make_step(action, *tables, worker=worker, is_in_transaction=True)._replace(**fields)


def test_the_request_that_has_waited_is_to_blame_and_not_the_one_that_held_the_lock():
    def list_steps(worker):
        return [step(action, table, worker=worker) for action, table in own]

    own = (READ, "card"), (LOCK, "event"), (READ, "order"), (WRITE, "order"), (WRITE, "card")
    a, b = list_steps("A"), list_steps("B")
    b[1] = b[1]._replace(has_waited=True)
    race = make_race(steps=[*a[:3], *b[:2], *a[3:], step(COMMIT), *b[2:]])
    race.serial["A"] = race.serial["A"]._replace(steps=(*a, b[0]))
    assert find_cause(race).write.worker == "A"
    cause = blame(race)
    assert (cause.read, cause.lock.step, cause.write) == (b[0], b[1], b[4])
    assert cause.is_read_before_lock


LOAD, SAVE, ROW = step(READ, "card"), step(WRITE, "card"), step(LOCK, "event")
SESSION = step(LOCK, text="SELECT pg_advisory_lock(?)", is_in_transaction=False)
BEGIN = step(LOCK, verb="BEGIN", text="BEGIN IMMEDIATE", is_in_transaction=False)
THEIRS, END = ROW._replace(worker="B"), step(COMMIT)
THEIR_END = step(COMMIT, worker="B")


@pytest.mark.parametrize(
    ("steps", "states"),
    [
        ([LOAD, THEIRS, THEIR_END, ROW, SAVE], [(True, False, True)]),
        ([LOAD, THEIRS, ROW._replace(has_waited=True), SAVE], [(True, False, True)]),
        ([LOAD, THEIRS, ROW, SAVE], []),  # both hold one, so these are different rows
        ([LOAD, ROW, SAVE], [(True, False, False)]),
        ([LOAD, step(LOCK, "card", worker="B"), ROW, SAVE], [(True, False, False)]),
        ([ROW, LOAD, SAVE], [(False, False, False)]),
        ([ROW, LOAD, END, SAVE], [(False, True, False)]),
        ([ROW, LOAD, THEIR_END, SAVE], [(False, False, False)]),
        ([ROW, LOAD, step(NEUTRAL, text="ROLLBACK"), SAVE], [(False, True, False)]),
        ([ROW, LOAD, step(NEUTRAL, text="ROLLBACK TO s"), SAVE], [(False, False, False)]),
        ([ROW, END, LOAD, SAVE], []),
        ([LOAD, ROW, END, SAVE], []),
        ([LOAD, SAVE, ROW], []),
        ([LOAD, ROW._replace(is_in_transaction=False), SAVE], []),
        ([LOAD, ROW._replace(text="SELECT x FOR SHARE"), SAVE], []),
        ([LOAD, BEGIN, SAVE], [(True, False, False)]),
        ([LOAD, SESSION, END, SAVE], [(True, False, False)]),
        ([LOAD, SESSION, SESSION._replace(text="SELECT pg_advisory_unlock(?)"), SAVE], []),
    ],
)
def test_whether_a_lock_is_late_released_and_shared(steps, states):
    assert [one[1:] for one in list_taken_locks(make_run(steps), LOAD, SAVE)] == states


def lock_and_count(db):
    lock(db)
    return count(db)


def count(db, before_write=lambda _db: None):
    if db.count("seat"):
        return 409
    before_write(db)
    db.insert("seat", row=1)
    db.run(COMMIT)
    return 201


def lock_missing_row(db):
    db.run(LOCK, "seat", verb="SELECT", text="SELECT WHERE a FOR UPDATE", is_in_transaction=True)
    is_taken = db._find("seat", {})
    db.run(COMMIT)
    if not is_taken:
        db.insert("seat", row=1)


def commit_too_early(db):
    lock(db)
    return count(db, lambda db: db.run(COMMIT))


@pytest.mark.parametrize(
    ("functions", "pause", "starts"),
    [
        ([lock_and_count, count], 2, ["in the code of B, before its first read of seat, take the"]),
        ([commit_too_early], 3, ["keep the lock that lock() in test_blaming.py already takes"]),
        ([lambda db: count(db, lock)], 1, ["read seat again after the lock"]),
        ([lambda db: count(db, lock), count], 1, ["read seat again", "take that lock in the code"]),
        ([count, lock_and_count], 1, ["first lock a row that both share", "without such a row"]),
        ([lock_missing_row], 2, ["first lock a row that both share", "without such a row"]),
        ([lock_and_count], 2, ["first lock a row that both share", "without such a row"]),
    ],
)
def test_no_lock_is_advised_that_the_code_takes(functions, pause, starts):
    race = stage(ROWS, *functions, pause=pause)
    helps = advise(blame(race), race).helps
    assert [line[: len(start)] for line, start in zip(helps, starts, strict=True)] == starts


@pytest.mark.parametrize(
    ("is_same", "start"),
    [(True, "lock the row of card"), (False, "in the code of B too, read card only after")],
)
def test_the_code_of_b_is_named_only_if_it_is_other_code(is_same, start):
    def spend(db):
        lock(db)
        is_used = db.get("card").used
        db.update("card", used=True)
        db.run(COMMIT)
        return 409 if is_used else 200

    def redeem(db):
        return spend(db)

    race = stage(ROWS, spend, spend if is_same else redeem, pause=2)
    waiting = [one._replace(has_waited=one.action == LOCK) for one in race.run.steps]
    race = race._replace(run=race.run._replace(steps=tuple(waiting)))
    assert start in advise(blame(race), race).helps[-1]
