"""`--spanproof-hang`. The inner tests hang for good, so no outcome depends on their speed."""

from __future__ import annotations

import pytest
from tests.support.inner_pytest import run_pytest

pytestmark = pytest.mark.extended

HANGS = "spanproof: deadlock.actual: the test hangs"
OVERDUE = "failure: spanproof: the test did not finish within 2 s\nno deadlock is proved"
LOCK_CYCLE = [f"failure: {HANGS}", "wait for each other at hanging.py:18", "took at hanging.py:16"]
EMPTY_QUEUE = ["error: ", "a fixture's setup", "for an item from a queue at hanging.py:35"]
UNSTOPPABLE = ["could not be interrupted", "in test_unstoppable"]


def test_each_hang_is_explained_and_the_session_ends(tmp_path):
    run = run_pytest(tmp_path, "--spanproof-hang", "2", "hanging.py", "-k", "not unstoppable")
    run.expect(
        {
            "test_lock_cycle": LOCK_CYCLE,
            "test_fixture": EMPTY_QUEUE,
            "test_tasks": [f"failure: {HANGS}", "second#", "hanging.py:46"],
            "test_lock_of_an_earlier_test": [HANGS, "buyer#", "in test_lock_of_an_earlier_test"],
            "test_spinning": [OVERDUE, "in test_spinning"],
            "test_regex": [OVERDUE, "hanging.py:70 in test_regex"],
        }
    )
    assert (run.status, run.passed) == (1, {"test_goes_on"})
    for name in ("test_fixture", "test_tasks", "test_spinning"):
        assert "buyer" not in run.problems[name]
    assert "called from" not in run.problems["test_fixture"]
    assert "spanproof: not waiting for " in run.output


def test_a_test_that_cannot_be_interrupted_is_still_reported(tmp_path):
    run = run_pytest(tmp_path, "--spanproof-hang=2", "hanging.py", "-k", "unstoppable or goes_on")
    run.expect({"test_unstoppable": UNSTOPPABLE})
    assert (run.status, "1 failed, 1 passed" in run.output) == (1, True)


def test_xdist_changes_no_explanation(tmp_path):
    options = ("-p", "xdist", "-n", "1", "--spanproof-hang=2", "-k", "cycle or fixture or goes_on")
    run = run_pytest(tmp_path, *options, "hanging.py")
    run.expect({"test_lock_cycle": LOCK_CYCLE, "test_fixture": [*EMPTY_QUEUE, "deadlock.actual"]})
    assert (run.status, run.passed, "execnet" in run.output) == (1, {"test_goes_on"}, False)


def test_a_starved_test_is_no_hang(tmp_path):
    run = run_pytest(tmp_path, "--spanproof-hang=1", "starved.py", is_busy=True)
    run.expect({"test_waits_for_ever": ["in test_waits_for_ever"]})
    assert len(run.passed) == 3
