"""`dev` does little while a test suite runs, and stays prompt for a person."""

from dataclasses import replace

import pytest
from tests.support.judged_store import MS, SECOND, judged_store, make_options
from tests.support.web_requests import make_requests

from spanproof.serve.dev.pace import PERIOD_S, Pace
from spanproof.serve.judge import window
from spanproof.serve.judge.pending import Entry
from spanproof.serve.judge.schedule import Schedule

pytestmark = pytest.mark.integration

FOUND = ["pattern.n_plus_one"]


def run_tests(store):
    for _ in range(10):
        store.send(make_requests(store.now, "/books", 12, test="test_books"))
        store.wait(1)


@pytest.fixture
def store(tmp_path):
    """A suite is running, and nothing of it has been checked."""
    options = replace(make_options(only="pattern", quiet=0.5), awaits_tests=True)
    with judged_store(tmp_path, options) as store:
        run_tests(store)
        assert (store.announced, store.progress.spans_checked) == ([], 0)
        yield store


def test_a_suite_is_checked_when_it_pauses(store):
    store.wait(5)
    assert (store.announced, store.progress.spans_waiting) == (FOUND, 0)


def test_a_suite_is_checked_when_its_command_has_ended(store):
    store.judge.stop_awaiting_tests()
    store.wait(0)
    assert (store.announced, store.progress.spans_waiting) == (FOUND, 0)


def test_a_long_suite_is_checked_window_by_window(store, monkeypatch):
    monkeypatch.setattr(window, "WEIGHT_MAX", 200)
    run_tests(store)
    assert store.announced == FOUND


def test_another_request_does_not_wait_for_the_suite(store):
    store.send(make_requests(store.now, "/a", 1) + make_requests(store.now, "/a", 1, test="test_a"))
    store.wait(1)
    assert store.progress.spans_waiting == 0


@pytest.mark.parametrize(("gap", "is_prompt"), [(100 * MS, False), (SECOND, True)])
def test_only_a_steady_stream_makes_new_traces_wait(gap, is_prompt):
    schedule, now = Schedule(is_watched=True), 0
    for _ in range(10):
        now += gap + 50 * MS
        schedule.record("new", window.Window(0), now - 50 * MS, now)
    assert schedule.is_over("new", now + 50 * MS) == is_prompt
    assert schedule.is_over("new", now + SECOND)


@pytest.mark.parametrize(
    ("version", "flag", "seconds", "step"),
    [
        (0, "", 2, "new"),
        (0, "", 13, "whole"),
        (1, "", 2, "new"),
        (1, "", 3, "whole"),
        (0, "is_ending", 2, "whole"),
        (0, "is_out_of_date", 2, "whole"),
    ],
)
def test_a_costly_check_of_all_requests_waits_for_a_pause_and_not_for_replays(
    version, flag, seconds, step
):
    entries = [Entry(b"a", 0, 0, 0, version=1), Entry(b"b", 1, 1, 0, version=version)]
    opened = window.Window(0, entries, n_checked=1, n_seen=1, version=1)
    schedule = Schedule(is_watched=True)
    schedule.record("whole", opened, -300 * MS, 0)
    if flag:
        setattr(schedule, flag, True)
    assert schedule.choose(opened, seconds * SECOND, is_waiting=False) == step


def test_the_spool_is_read_seldom_only_for_tests_on_a_steady_database():
    pace = Pace()

    def is_slow(now, n_changes=0, *, is_test=True):
        pace.note_root(now, is_test=is_test)
        return pace.choose_period(now, n_changes) > PERIOD_S

    assert is_slow(0)
    assert [is_slow(1, is_test=False), is_slow(2), is_slow(5)] == [False, False, True]
    assert [is_slow(6, 1), is_slow(7, 1), is_slow(10, 1)] == [False, False, True]
    assert pace.choose_period(14, 1) == PERIOD_S
