"""Others' data stays outside, and a run without it says what it left out."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys

import pytest
from tests.support import paths, shared, skipping

CASES = """
import pytest
from tests.support.shared import data_file, rows_in, shared, shared_cases

@pytest.mark.parametrize("name", ["ours.json", "otel/zipkin/a.json", "otel/crisp"])
def test_both(name): data_file(name)

@pytest.mark.parametrize("row", shared_cases(lambda: rows_in(shared("table.csv"))))
def test_listed(row): pass

def test_other_reason(): pytest.skip("no server")
"""


def test_no_folder_and_no_licence_of_others_is_here():
    assert [name for name in shared.OF_OTHERS if (paths.OURS / name).exists()] == []
    assert list(paths.OURS.rglob("LICEN[CS]E*")) == []


def test_what_a_folder_that_is_there_lacks_is_a_failure(tmp_path, monkeypatch):
    monkeypatch.setattr(shared, "SHARED", tmp_path)
    (tmp_path / "table.csv").write_text("file,verdict\n")
    with pytest.raises((pytest.fail.Exception, pytest.skip.Exception), match="holds no gone"):
        shared.shared("gone")
    with pytest.raises(AssertionError, match="no rows"):
        shared.rows_in(shared.shared("table.csv"))
    with pytest.raises(AssertionError, match="no such cases"):
        shared.shared_cases(lambda: tmp_path.glob("*.json"))


@pytest.mark.integration
def test_a_clone_alone_counts_and_names_what_it_skips(tmp_path):
    tests = tmp_path / "clone" / "tests"
    (tests / "support").mkdir(parents=True)
    for module in (paths, shared, skipping):
        shutil.copy(module.__file__, tests / "support")
    (tests / "test_it.py").write_text(CASES)
    (tests / "conftest.py").write_text(
        "from tests.support.skipping import report_skipped\n"
        "def pytest_terminal_summary(terminalreporter): report_skipped(terminalreporter)\n"
    )
    said = subprocess.run(
        [sys.executable, "-m", "pytest", "--color=no"],
        cwd=tests.parent,
        env={**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""},
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    assert f" 3 skipped: {shared.REASON} " in said
    assert "\ntests/test_it.py: test_both×2, test_listed\n" in said
    assert "1 passed, 4 skipped" in said
