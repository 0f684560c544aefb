"""A check over its budget is unknown, the others go on, and nothing half done is kept."""

from __future__ import annotations

import pickle
import traceback
from itertools import count

import pytest
from tests.support.parts import as_data
from tests.support.paths import ROOT

import spanproof
from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.guards import budget
from spanproof.guards.budget import Allowance, OutOfTimeError, check_deadline, time_limit
from spanproof.recording import Recording
from spanproof.report import failures
from spanproof.topics.registry import CHECKS

SHOP = ROOT / "examples/shop/recorded"
STOPPED = "stopped after its budget"


@pytest.fixture
def _ticking(monkeypatch):
    """A second of work passes whenever somebody looks at the wall clock."""
    now = [0]

    def tick():
        now[0] += 1
        return now[0]

    monkeypatch.setattr(budget, "monotonic", tick)
    monkeypatch.setattr(failures, "thread_time", lambda: now[0])


def read_work():
    return failures.thread_time()


def list_stopped(report) -> set[str]:
    return {result.check for result in report.checks if STOPPED in result.reason}


@pytest.mark.usefixtures("_ticking")
def test_the_earlier_of_two_limits_counts_and_none_outlasts_its_block():
    with time_limit(3, read_work), time_limit(100, read_work):
        check_deadline()
        with pytest.raises(OutOfTimeError):
            check_deadline()
    check_deadline()


@pytest.mark.usefixtures("_ticking")
def test_a_limit_on_a_slower_clock_ends_only_by_that_clock():
    worked = [10.0]
    with time_limit(3, lambda: worked[0]):
        worked[0] = 12.9
        for _ in range(100):
            check_deadline()
        worked[0] = 13
        with pytest.raises(OutOfTimeError):
            check_deadline()


@pytest.mark.usefixtures("_ticking")
def test_calls_share_an_allowance_also_in_another_process():
    allowance = Allowance(5, read_work)
    assert [allowance.spend(abs, -1), allowance.spend(abs, -2)] == [1, 2]
    with pytest.raises(OutOfTimeError):
        pickle.loads(pickle.dumps(allowance)).spend(abs, -3)


@pytest.mark.integration
@pytest.mark.usefixtures("_ticking")
@pytest.mark.parametrize(
    ("name", "run", "home"),
    [
        ("consistency", "stale", "topics/stores"),
        ("race", "race", "topics/threads/race"),
        ("deadlock", "deadlock", "topics/threads/deadlock"),
        ("lock", "healthy", "topics/threads/lock"),
    ],
)
def test_a_check_stops_within_its_work_and_leaves_the_recording_usable(name, run, home):
    path = SHOP / f"{run}.jsonl.gz"
    expected = as_data(spanproof.check(path, only=name))
    recording, places = Recording(path), set()
    for seconds in (round(1.5**k) for k in range(1, 40)):
        try:
            with time_limit(seconds, read_work):
                CHECKS[name].judge(recording)
            break
        except OutOfTimeError as error:
            places |= {f.filename for f in traceback.extract_tb(error.__traceback__)}
    assert any(home in place.replace("\\", "/") for place in places)
    assert as_data(spanproof.check(recording, only=name)) == expected


@pytest.mark.integration
@pytest.mark.usefixtures("_ticking")
def test_the_other_checks_give_their_answers():
    path = SHOP / "clock.jsonl.gz"
    report = spanproof.check(
        path, only="consistency,causality,structure", budget=40, fail_on="never"
    )
    assert (list_stopped(report), report.verdict) == ({"consistency"}, Verdict.UNKNOWN)
    assert report.counts == spanproof.check(path, only="causality,structure").counts != {}
    assert "unknown: consistency: stopped after its budget of 40 s" in report.text()


@pytest.mark.parametrize(("step_s", "stopped"), [(0, set()), (60, {"structure"})])
def test_only_processor_time_uses_up_a_budget(monkeypatch, step_s, stopped):
    monkeypatch.setattr(budget, "monotonic", count(step=60).__next__)
    monkeypatch.setattr(failures, "thread_time", count(step=step_s).__next__)
    report = spanproof.check(SHOP / "one.jsonl.gz", only="structure", budget=10)
    assert list_stopped(report) == stopped


@pytest.mark.extended
@pytest.mark.parametrize("engine", ["memory", "local"])
def test_a_large_budget_changes_nothing_and_a_tiny_one_passes_nothing(engine):
    path = SHOP / "one-clock.jsonl.gz"
    expected = as_data(spanproof.check(path, engine=engine))
    assert as_data(spanproof.check(path, engine=engine, budget=1e6)) == expected
    report = spanproof.check(path, engine=engine, budget=1e-12)
    assert list_stopped(report) == {result.check for result in report.checks}
    assert "checks are undecided" in report.text()


@pytest.mark.parametrize("seconds", [0, -1, float("nan"), "5"])
def test_a_budget_is_a_positive_number(seconds):
    with pytest.raises(UsageError, match="the budget cannot be"):
        spanproof.check(SHOP / "one.jsonl.gz", budget=seconds)
