"""A suite as a gate: small fixtures, the tests' own loads, and findings that name their tests."""

import json
import re
import shutil
import subprocess
import sys

import pytest
from tests.support.dev_runs import DEV
from tests.support.inner_pytest import run_pytest
from tests.support.paths import ROOT

import spanproof
from spanproof.probe.tests import is_test_code
from spanproof.testing.repeats import shorten_repeats

pytestmark = pytest.mark.integration

DJANGO = "-m", "django", "test", "checks.shop_tests"
PYTEST = "-p", "with_django", "checks/shop_tests.py"
ONE_BUG = {
    "helper",
    "own_thread",
    "function",
    "request",
    "other_thread",
    "without_variables",
    "collections",
}
TESTS_BY_FIX = {
    "views.py:8": ONE_BUG,
    "views.py:16": {"collections"},
    "views.py:20": {"template"},
    "views.py:67": {"roles"},
    "models.py:8": {"method"},
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    shutil.copytree(ROOT / "tests/testing/suites", tmp_path, dirs_exist_ok=True)
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "settings")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    return tmp_path


def run_dev(project, command, *options):
    words = *DEV, *options, "--"
    return subprocess.run(
        [*words, sys.executable, *command],
        cwd=project,
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )


@pytest.mark.extended
@pytest.mark.parametrize(
    ("command", "name"),
    [
        (DJANGO, "checks.shop_tests.OtherBugs.test_method"),
        ((*DJANGO, "--parallel", "2"), "checks.shop_tests.OtherBugs.test_method"),
        (("-m", "pytest", *PYTEST), "checks/shop_tests.py::OtherBugs::test_method"),
        (
            ("-m", "pytest", "-p", "xdist", "-n2", *PYTEST),
            "checks/shop_tests.py::OtherBugs::test_method",
        ),
    ],
)
def test_dev_explains_each_bug_once_and_names_its_tests(project, command, name):
    done = run_dev(project, command, "--also", "json=r.json", "--also", "markdown=r.md")
    assert done.returncode == 1, done.stderr
    assert {
        "{path}:{line}".format(**one["fix"]).rpartition("/")[2]: {
            test.rpartition("test_")[2] for test in one["evidence"]["tests"]
        }
        for one in json.loads((project / "r.json").read_text())["findings"]
    } == TESTS_BY_FIX
    assert f"Seen in 1 test: {name}\n" in done.stdout
    assert (done.stdout + done.stderr).count("fix at shop/views.py:8") == 1
    summary = (project / "r.md").read_text()
    assert ", in 10 tests" in summary
    assert "requests" not in done.stdout + summary


@pytest.mark.extended
def test_an_engine_names_the_same_tests(project):
    run_dev(project, DJANGO, "--data", "data")
    options = {"only": "pattern.n_plus_one"}
    whole, parted = (
        {one.key: one.tests for one in spanproof.check(project / "data", **options, **how).findings}
        for how in ({}, {"parts": 3})
    )
    assert whole == parted
    assert sorted(map(len, whole.values())) == [1, 1, 1, 1, 7]


@pytest.mark.extended
def test_two_loads_pass_if_the_threshold_is_off(project):
    (project / "spanproof.toml").write_text("[check.thresholds]\nn-plus-one-in-tests = 0\n")
    assert run_dev(project, DJANGO).returncode == 0
    run_pytest(project, *PYTEST, "--spanproof-instrument").expect({})


@pytest.mark.extended
def test_two_loads_pass_outside_tests(project):
    (project / "script.py").write_text(
        "import with_django; with_django.pytest_configure()\n"
        "from checks.shop_tests import Filled, views\n"
        "Filled().setUp(); assert len(views.list_authors()) == 2"
    )
    done = run_dev(project, ["script.py"])
    assert done.returncode == 0, done.stdout


def test_a_removed_eager_load_fails_after_a_baseline(project):
    assert run_dev(project, DJANGO, "--write-baseline", "known.json").returncode == 0
    assert run_dev(project, DJANGO, "--baseline", "known.json").returncode == 0
    views = project / "shop/views.py"
    views.write_text(re.sub(r'select_related\("\w+"\)', "all()", views.read_text()))
    done = run_dev(project, DJANGO, "--baseline", "known.json")
    assert (done.returncode, done.stdout.count("fix at")) == (1, 2)
    assert "OtherBugs.test_roles" in done.stdout  # the baseline has its statement for the authors
    assert "Seen in 1 test: checks.shop_tests.NoLoops.test_twins" in done.stdout


@pytest.mark.extended
@pytest.mark.parametrize("batch", [[], ["--spanproof-batch"]])
@pytest.mark.parametrize("workers", [[], ["-p", "xdist", "-n2"]])
def test_the_plugin_fails_each_test_and_explains_each_bug_once(project, batch, workers):
    options = "--spanproof-instrument", *batch, *workers
    run = run_pytest(project, *PYTEST, *options, CI="true")
    expected = {}
    for place, tests in TESTS_BY_FIX.items():
        for test in tests:
            expected.setdefault(f"test_{test}", []).append(f"fix at shop/{place}, where")
        assert run.output.count(f"fix at shop/{place}, where") == 1, run.output
    expected["test_helper"].append("Form.save: 3 queries")
    expected["test_template"].append("books.html: 3 queries, of which 2")
    run.expect(expected)
    assert run.output.count("explained above") == len(ONE_BUG) - 1
    assert run.output.count("Seen in 7 tests: checks/shop_tests.py::O") == 1


def test_a_bug_is_explained_again_only_if_a_test_needs_more_of_its_fix():
    def fail(name, loads):
        explanation = {"bug": "books", "loads": [*loads], "text": f"N+1\n  load {loads}"}
        outcome = {"explanations": [explanation]}
        return pytest.TestReport(
            name, ("", 0, ""), {}, "failed", explanation["text"], "call", spanproof=outcome
        )

    reports = [fail("first", "ab"), fail("less", "b"), fail("more", "bc")]
    shorten_repeats(reports, prints_failures=True)
    lines = [report.longreprtext.splitlines()[1].strip() for report in reports]
    assert lines == ["load ab", "explained above, for first", "load bc"]


@pytest.mark.extended
def test_two_loads_are_enough_in_sqlalchemy(project):
    run_pytest(
        project, "checks/catalog_tests.py", "--spanproof-instrument", "--spanproof-batch"
    ).expect(
        {
            "test_lazy_collections": ["fix at catalog.py:21", "selectinload(Shelf.items)"],
            "test_objects_in_the_session": ["fix at catalog.py:21"],
            "test_expired_objects_in_the_session": ["selectinload(Item.shelf)"],
            "test_own_task": ["count_items: 3 queries"],
            "test_lazy_keys": ["3 queries, of which 2 load a relation of Item"],
        }
    )


@pytest.mark.parametrize("suite", ["django", "fastapi"])
@pytest.mark.parametrize(("has_loop", "status"), [(False, 0), (True, 1)])
@pytest.mark.extended
def test_the_plugin_and_dev_pass_provoked_errors_and_fail_a_loop(project, suite, has_loop, status):
    words = ["-p", "with_django", f"checks/provoking_{suite}_tests.py"]
    words += [] if has_loop else ["-k", "not test_loop"]
    run = run_pytest(project, *words, "--spanproof-instrument")
    run.expect({"test_loop": ["pattern.n_plus_one"]} if has_loop else {})
    done = run_dev(project, ["-m", "pytest", *words], "--also", "json=r.json")
    assert (run.status, done.returncode) == (status, status), done.stdout
    findings = json.loads((project / "r.json").read_text())["findings"]
    assert {one["code"] for one in findings if one["harm"] == "minor"} >= {"status.origin"}


def test_a_provoked_error_passes_under_unittest_and_fails_outside_a_test(project):
    tests = "-m", "django", "test", "checks.provoking_django_tests.Healthy"
    done = run_dev(project, tests)
    assert done.returncode == 0, done.stdout
    (project / "script.py").write_text(
        "import with_django; with_django.pytest_configure()\n"
        "from django.test import Client\n"
        "Client(raise_request_exception=False).get('/crash')"
    )
    done = run_dev(project, ["script.py"])
    assert (done.returncode, "GET /crash" in done.stdout) == (1, True), done.stdout


def test_which_files_belong_to_tests():
    tests = "tests.py test_a.py a_test.py conftest.py testutils.py a/tests/unit/factories.py"
    others = "shop/testimonials.py shop/contest.py testruns/models.py /tests/shop/views.py"
    paths = [*tests.split(), *others.split()]
    assert [path for path in paths if is_test_code(str(ROOT / path))] == tests.split()
