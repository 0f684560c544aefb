"""`--spanproof-batch` in real runs of pytest, beside runs that check each test alone."""

from __future__ import annotations

import re

import pytest
from tests.support.inner_pytest import Run, run_pytest

pytestmark = pytest.mark.integration

BATCH = ("--spanproof-batch", "batched.py")
XDIST = ("-p", "xdist", "-n")
EARLY = {"test_early[2]", "test_early[6]"}
FAULTY = {*EARLY, "test_ending", "test_shared_trace[5]", "test_expected", "test_subtests"}
N_TESTS = 17
COUNTING = """
from spanproof.testing.batches import holding
from spanproof.testing.policy import Policy

events, check = [], Policy.check
Policy.check = lambda *given: events.append("c") or check(*given)
pytest_runtest_call = lambda: events.append("t")
pytest_runtest_logfinish = lambda: events.append("r")
pytest_unconfigure = lambda: print("".join(events[1:]))
"""


def _read_results(run: Run) -> tuple:
    """Durations and times of day differ between any two runs."""
    times = re.compile(r"[\d.]+ [nµm]?s\b|\d\d:\d\d:[\d.]+")
    problems = {name: times.sub("#", text) for name, text in run.problems.items()}
    summary = run.output.partition("= spanproof =")[2].partition("\n=")[0].partition("\n-")[0]
    order = re.findall(r"^(\S+::\S+) (?:PASSED|FAILED)", run.output, re.MULTILINE)
    return (
        run.status,
        run.passed,
        problems,
        times.sub("#", summary),
        [one for one in order if "subtests" not in one],
    )


@pytest.mark.extended
def test_messages_summary_and_order_are_those_of_single_checks(tmp_path):
    files = "-v", "-p", "anyio", "batched.py", "marked.py", "asserting.py", "isolation.py"
    alone, batch = (run_pytest(tmp_path, one, *files) for one in ("--spanproof", BATCH[0]))
    assert _read_results(batch) == _read_results(alone)
    assert "ignored by a comment: 1 finding" in batch.output


@pytest.mark.extended
def test_so_are_those_of_the_probes_spans(tmp_path):
    given = "-v", "--spanproof-instrument", "instrumented.py"
    alone, batch = run_pytest(tmp_path, *given), run_pytest(tmp_path, BATCH[0], *given)
    assert _read_results(batch) == _read_results(alone)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("setting", "events"),
    [
        ("", "tttttttt rrcrrrrcrr"),
        ("holding.TESTS_MAX = 4", "tttt rrcrr tttt rrcrr"),
        ("holding.SPANS_MAX = 12", "tttt rrcrr tttt rrcrr"),
        ("holding.SECONDS_MAX = 0", "tcr" * 8),
        ("def pytest_runtest_protocol(): pass", "tcr" * 8),
    ],
    ids=["one", "tests", "spans", "seconds", "other-plugin"],
)
def test_a_batch_is_bounded_and_only_failures_are_checked_alone(tmp_path, setting, events):
    """The events are a test's call, a single check, and a test's report."""
    (tmp_path / "conftest.py").write_text(f"{COUNTING}holding.SECONDS_MAX = 1e9\n{setting}")
    run = run_pytest(tmp_path, *BATCH, "-k", "early")
    assert (set(run.problems), run.output.split()[-1]) == (EARLY, events.replace(" ", ""))


@pytest.mark.extended
def test_the_baseline_is_the_same_and_its_findings_are_counted(tmp_path):
    run_pytest(tmp_path, "batched.py", "--spanproof-write-baseline=alone.json")
    run_pytest(tmp_path, *BATCH, "--spanproof-write-baseline=batch.json")
    assert (tmp_path / "batch.json").read_text() == (tmp_path / "alone.json").read_text()
    run = run_pytest(tmp_path, *BATCH, "--spanproof-baseline=batch.json", "-k", "not expected")
    assert (run.status, "in the baseline: 6 findings" in run.output) == (0, True), run.output


@pytest.mark.extended
@pytest.mark.parametrize("option", ["-x", "--stepwise"])
def test_a_run_stops_at_its_first_finding(tmp_path, option):
    run = run_pytest(tmp_path, *BATCH, option)
    assert (set(run.problems), len(run.passed)) == ({"test_early[2]"}, 2)
    assert f"checked each test alone, because of {option}" in run.output


@pytest.mark.extended
def test_workers_fail_the_same_tests_and_those_are_remembered(tmp_path):
    run = run_pytest(tmp_path, *BATCH, *XDIST, "2")
    assert (set(run.problems), len(run.passed)) == (FAULTY, N_TESTS - len(FAULTY)), run.output
    again = run_pytest(tmp_path, *BATCH, "--lf")
    assert (set(again.problems), again.passed) == (FAULTY - {"test_expected"}, set())


@pytest.mark.extended
@pytest.mark.parametrize("workers", ["0", "1"])
@pytest.mark.parametrize("ending", ["ctrl-c", "exit", "teardown"])
def test_an_interrupted_run_reports_the_held_tests(tmp_path, ending, workers):
    run = run_pytest(tmp_path, *BATCH, *XDIST, workers, ENDING=ending)
    assert run.problems.keys() - {"test_ending"} == EARLY, run.output
    assert (run.status, len(run.passed - {""})) == (2, 6), run.output
    assert ("n_plus_one" in run.problems.get("test_ending", "")) == (ending == "teardown")


@pytest.mark.extended
def test_the_tests_of_a_crashed_worker_run_again(tmp_path):
    run = run_pytest(tmp_path, *BATCH, *XDIST, "1", ENDING="crash")
    assert (set(run.problems), len(run.passed)) == (FAULTY, N_TESTS - len(FAULTY)), run.output


def test_they_fail_if_they_cannot_run_again(tmp_path):
    (tmp_path / "conftest.py").write_text(f"{COUNTING}holding.SECONDS_MAX = 1e9")
    run = run_pytest(tmp_path, *BATCH, *XDIST, "1", "--max-worker-restart=0", ENDING="crash")
    lost = {f"test_early[{n}]": ["its worker crashed before reporting it"] for n in range(8)}
    run.expect(lost | {"test_ending": ["crashed while running"]})


@pytest.mark.extended
def test_held_tests_are_reported_before_a_hang_ends_the_process(tmp_path):
    run = run_pytest(tmp_path, *BATCH, "--spanproof-hang=2", ENDING="hang")
    run.expect({name: ["n_plus_one"] for name in EARLY} | {"test_ending": ["not be interrupted"]})
    assert len(run.passed) == 6
