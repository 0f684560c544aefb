"""The marker, the fixture and `--spanproof`. Each run of pytest holds many cases."""

from __future__ import annotations

import json

import pytest
from tests.support.baselines import read_empty_baseline
from tests.support.inner_pytest import run_pytest

pytestmark = pytest.mark.integration

N_PLUS_ONE = ["failure: spanproof: pattern.n_plus_one", "5 queries in one request", "shelf.py:12"]
SECRETS = ["failure: spanproof: secrets.read", "it reads the secrets", "shelf.py:12"]
WITHOUT_SDK = "import sys, pytest; sys.modules['opentelemetry.sdk'] = None; sys.exit(pytest.main())"


@pytest.mark.extended
def test_the_marker_fails_exactly_the_faulty_tests_even_without_the_sdk(tmp_path):
    files = "marked.py", "asserting.py", "isolation.py"
    run = run_pytest(tmp_path, "-p", "anyio", *files, python=("-c", WITHOUT_SDK))
    run.expect(
        {
            "test_n_plus_one": [*N_PLUS_ONE, 'tracer.start_span("SELECT"', "help: load all rows"],
            "test_own_line": ["app/views.rb:7"],
            "test_error_as_a_note": ["failure: spanproof: status.origin"],
            "test_no_spans": ["failure: spanproof: unknown", "no instrumented code ran"],
            "test_unknown": ["failure: spanproof: unknown", "no lock, signal or thread operation"],
            "test_own_failure": ["KeyError: 'mine'"],
            "test_own_skip": ["skipped: ", "mine"],
            "test_expected_finding": ["skipped: pytest.xfail"],
            "test_unit_finding": N_PLUS_ONE,
            "test_unit_failure": ["AssertionError: mine"],
            "test_n_plus_one_below_a_fixture": N_PLUS_ONE,
            "test_n_plus_one_in_an_open_span": N_PLUS_ONE,
            "test_marked_by_a_fixture": N_PLUS_ONE,
            "test_rule": SECRETS,
            "test_rule_by_name": SECRETS,
            "test_wrong[positional]": ["only keyword arguments"],
            "test_wrong[name]": ["did you mean fail_on?"],
            "test_wrong[severity]": ["choose from error, warning, bug, note"],
            "test_wrong[type]": ["only cannot be 3"],
            "test_wrong[code]": ["did you mean pattern.n_plus_one?"],
            "test_wrong[check]": ["failure: spanproof: "],
            "test_wrong[baseline]": ["failure: spanproof: ", "none.json"],
        }
    )
    assert len(run.passed) == 23
    assert "spanproof:" not in run.problems["test_own_failure"] + run.problems["test_unit_failure"]


@pytest.mark.extended
def test_a_forked_child_does_not_hang_in_the_sdks_fork_hook(tmp_path):
    assert run_pytest(tmp_path, "forking.py").passed == {"test_a_forked_child_ends"}


@pytest.mark.extended
def test_each_test_gets_its_own_spans_from_any_provider(tmp_path):
    run = run_pytest(tmp_path, "-p", "anyio", "providers.py", "isolation.py")
    run.expect({})
    assert (run.status, "test_tasks" in run.passed) == (0, True)


@pytest.mark.extended
def test_an_unused_plugin_loads_and_prints_nothing(tmp_path):
    run = run_pytest(tmp_path, "-q", "unused.py")
    run.expect({})
    assert (len(run.passed), "spanproof" in run.output) == (3, False)


def test_spanproof_may_be_imported_before_pytest(tmp_path):
    python = ("-c", "import sys, spanproof, pytest; sys.exit(pytest.main())")
    run = run_pytest(tmp_path, "unused.py", "-k", "nothing", python=python)
    assert (run.status, len(run.passed)) == (0, 2), run.output


@pytest.mark.extended
def test_a_baseline_from_xdist_leaves_only_new_findings(tmp_path):
    options = ("-p", "xdist", "-n", "2", "--spanproof-write-baseline", "known.json")
    run = run_pytest(tmp_path, *options, "unmarked.py")
    assert run.status == 0, run.output
    assert "3 tests, 8 spans: 1 with findings, 1 passed, 1 not checked\n" in run.output
    assert "wrote known.json: 1 known finding\n" in run.output
    [known] = json.loads((tmp_path / "known.json").read_text())["findings"]
    assert known["code"] == "pattern.n_plus_one"

    options = ("--spanproof-baseline=known.json", "--spanproof-check", "limits:SECRETS")
    run = run_pytest(tmp_path, *options, "--spanproof", "unmarked.py")
    run.expect({"test_secrets": SECRETS})
    assert (
        "3 tests, 8 spans: 1 failed, 1 passed, 1 not checked\n"
        "error secrets.read: it reads the secrets; in unmarked.py::test_secrets\n"
        "not checked: unmarked.py::test_no_spans: no spans: no instrumented code ran; "
        "spans of fixtures and of other processes do not count\n"
        "in the baseline: 1 finding\n"
    ) in run.output


@pytest.mark.extended
def test_a_loop_that_is_newer_than_the_baseline_fails_no_test(tmp_path):
    (tmp_path / "known.json").write_text(json.dumps(read_empty_baseline()))
    run = run_pytest(tmp_path, "--spanproof", "--spanproof-baseline=known.json", "revised.py")
    run.expect({"test_in_turn": ["pattern.n_plus_one"]})
    assert "not failing: 1 finding; renew it with --spanproof-write-baseline" in run.output


@pytest.mark.extended
def test_what_was_not_checked_fails_or_is_in_the_summary(tmp_path):
    options = ("--spanproof-check", "unchecked:BROKEN", "--spanproof-write-baseline=known.json")
    run = run_pytest(tmp_path, *options, "unchecked.py")
    run.expect(
        {
            "test_finding_beside_a_crash": ["ZeroDivisionError"],
            "test_unsampled": ["the sampler dropped 1 span"],
        }
    )
    assert "the baseline may lack the findings of 2 failed tests" in run.output
    assert "1 span of threads or tasks that an earlier test started, during" in run.output


@pytest.mark.extended
def test_an_interrupted_run_keeps_the_baseline(tmp_path):
    (tmp_path / "stop.py").write_text("def test_stop():\n    raise KeyboardInterrupt\n")
    run = run_pytest(tmp_path, "--spanproof-write-baseline=known.json", "unmarked.py", "stop.py")
    assert (run.status, (tmp_path / "known.json").exists()) == (2, False)
    assert "did not write known.json: the tests did not run to their end" in run.output


@pytest.mark.extended
@pytest.mark.parametrize(
    ("option", "message"),
    [
        ("--spanproof-baseline=shelf.py", "shelf.py"),
        ("--spanproof-write-baseline=shelf.py", "exists and is not a spanproof baseline"),
        ("--spanproof-hang=nan", "expected seconds"),
    ],
)
def test_a_wrong_option_is_refused_before_any_test(tmp_path, option, message):
    run = run_pytest(tmp_path, option, "unmarked.py")
    assert (run.status, run.passed, message in run.output) == (4, set(), True), run.output
