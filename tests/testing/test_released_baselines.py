"""A suite runs with the baselines that 7cdb52b9 wrote, with and without `n-plus-one-in-tests`."""

import json
import shutil
import subprocess
import sys
import time

import pytest
from tests.support.dev_runs import DEV
from tests.support.inner_pytest import run_pytest
from tests.support.judged_store import judged_store, make_options
from tests.support.paths import ROOT
from tests.support.server import PATIENCE_S, clean_environment

pytestmark = pytest.mark.integration

LIVE = ROOT / "tests/data/released/live"
COUNT = "len(session.scalars(select(Book)).all())"
LOOP = "[book.editor.id for book in session.scalars(select(Book).limit({}))]"


@pytest.fixture
def project(tmp_path):
    for file in LIVE.glob("shelves*"):
        shutil.copy(file, tmp_path)
    return tmp_path


def run_plugin(project, setting):
    baseline = f"--spanproof-baseline=shelves-plugin-{setting}.7cdb52b9.baseline"
    words = "shelves_tests.py", "--spanproof-instrument", baseline
    return run_pytest(project, *words, OTEL_SERVICE_NAME="shop")


@pytest.mark.parametrize(
    ("setting", "n_known", "spared"),
    [
        ("default", 5, {"find_later", "list_few"}),
        pytest.param("set", 7, set(), marks=pytest.mark.extended),
    ],
)
def test_an_unchanged_suite_passes(project, setting, n_known, spared):
    run = run_plugin(project, setting)
    assert run.status == 0, run.output
    options = "--also=json=r.json", f"--baseline=shelves-dev-{setting}.7cdb52b9.baseline"
    done = subprocess.run(
        [*DEV, *options, "--", sys.executable, "-m", "pytest", "shelves_tests.py"],
        cwd=project,
        env=clean_environment() | {"OTEL_SERVICE_NAME": "shop"},
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    report = json.loads((project / "r.json").read_text())
    assert sum(report["known"].values()) == n_known
    assert {one["evidence"]["operation"] for one in report["findings"]} == spared


@pytest.mark.extended
@pytest.mark.parametrize(
    ("setting", "n_rows", "fails"), [("default", 5, True), ("default", 2, False), ("set", 2, True)]
)
def test_a_new_loop_fails_if_the_release_would_have_found_it(project, setting, n_rows, fails):
    source = project / "shelves.py"
    source.write_text(source.read_text().replace(COUNT, LOOP.format(n_rows)))
    if setting == "set":
        (project / "spanproof.toml").write_text("[check.thresholds]\nn-plus-one-in-tests = 2\n")
    run_plugin(project, setting).expect({"test_count": ["pattern.n_plus_one"]} if fails else {})


def test_the_mutes_of_a_suite_still_match(project):
    """One is of a loop without its relation, and one of a job that was named after a helper."""
    subprocess.run(
        [*DEV, "--data", "data", "--", sys.executable, "-m", "pytest", "shelves_tests.py"],
        cwd=project,
        env=clean_environment() | {"OTEL_SERVICE_NAME": "shop"},
        capture_output=True,
        timeout=PATIENCE_S,
        check=False,
    )
    shutil.copy(project / "shelves.7cdb52b9.mutes", project / "data/decisions.json")
    with judged_store(project / "data", make_options(only="pattern")) as store:
        store.now = time.time_ns()
        store.settle(1000)
        states = [(one.code, one.state) for one in store.findings]
    assert ("pattern.duplicate_query", "muted") in states
    assert states.count(("pattern.n_plus_one", "muted")) == 1
    assert ("pattern.n_plus_one", "open") in states
