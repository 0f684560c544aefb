"""A read is stale if it has missed a write of the other request to one of its tables."""

import pytest
from tests.support.race_worlds import make_step
from tests.support.staged_races import make_run

from spanproof.diagnosis.races.stale_reads import find_loading, find_stale_read
from spanproof.probe.races.model import COMMIT, LOCK, READ, WRITE

LOAD, SAVE = make_step(READ, "card"), make_step(WRITE, "card")
THEIRS = make_step(WRITE, "card", worker="B")
UNCOMMITTED = THEIRS._replace(is_in_transaction=True)
THEIR_COMMIT = make_step(COMMIT, worker="B")


@pytest.mark.parametrize(
    ("steps", "is_stale"),
    [
        ([LOAD, THEIRS, SAVE], True),
        ([LOAD, SAVE, THEIRS], True),
        ([THEIRS, LOAD, SAVE], False),
        ([UNCOMMITTED, LOAD, THEIR_COMMIT, SAVE], True),
        ([UNCOMMITTED, THEIR_COMMIT, LOAD, SAVE], False),
        ([UNCOMMITTED, make_step(COMMIT), LOAD, SAVE], True),
        ([UNCOMMITTED._replace(action=READ), LOAD, SAVE], False),
        ([LOAD, THEIRS._replace(action=READ), SAVE], False),
        ([LOAD, make_step(WRITE, "credit", "card", worker="B"), SAVE], False),
        ([make_step(WRITE, "card", is_in_transaction=True), LOAD, SAVE], False),
        ([make_step(LOCK, "card"), THEIRS, SAVE], True),
        ([make_step(WRITE, "card"), THEIRS, SAVE], False),
        ([LOAD._replace(worker="B"), SAVE], False),
        ([SAVE, LOAD, THEIRS], False),
    ],
)
def test_which_writes_a_read_misses(steps, is_stale):
    assert bool(find_stale_read(make_run(steps), SAVE)) is is_stale


@pytest.mark.parametrize(("table", "is_stale"), [("", True), ("card", True), ("member", False)])
def test_a_join_is_stale_only_in_the_table_that_changes(table, is_stale):
    run = make_run([make_step(READ, "member", "card"), THEIRS, SAVE])
    assert bool(find_stale_read(run, SAVE, table)) is is_stale


@pytest.mark.parametrize(
    ("later", "loads_rows"),
    [
        (make_step(READ, "card", text="SELECT id FROM card"), True),
        (make_step(LOCK, "member", "card"), True),
        (make_step(READ, "member", "card"), False),
        (make_step(READ, "card", text="SELECT COUNT(*) FROM card"), False),
        (make_step(READ, "card", text="SELECT %s AS a FROM card"), False),
    ],
)
def test_a_row_is_loaded_by_the_last_read_that_returns_rows(later, loads_rows):
    run = make_run([LOAD, later, THEIRS, SAVE])
    assert find_loading(run, SAVE, "card") is (later if loads_rows else LOAD)
    assert find_loading(make_run([later, THEIRS, SAVE]), SAVE, "card") is later


def test_the_read_of_the_saved_object_counts_if_it_is_known():
    save = SAVE._replace(loaded_before=3)
    run = make_run([LOAD, make_step(READ, "card"), THEIRS, save])
    assert find_loading(run, save, "card") is LOAD
