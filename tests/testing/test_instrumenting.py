"""`--spanproof-instrument`, and the warning without it."""

import re
import shutil

import pytest
from tests.support.inner_pytest import run_pytest
from tests.support.paths import ROOT

pytestmark = pytest.mark.integration

WARNING = "warning: spanproof saw no query of sqlite3, so it cannot find N+1 queries there; add"


def test_the_hooks_find_loops_in_requests_and_functions(tmp_path):
    preloaded = "-c", "import flask, pytest, sqlite3, sys; sys.exit(pytest.main())"
    run = run_pytest(tmp_path, "--spanproof-instrument", "instrumented.py", python=preloaded)
    loop = ["spanproof: pattern.n_plus_one", "5 queries in one r", "untraced.py:8"]
    run.expect(
        {"test_request": [*loop, "GET /<int:n>"], "test_function": [*loop, "read: one line"]}
    )
    assert "warning: spanproof saw no" not in run.output


@pytest.mark.extended
def test_a_library_without_a_hook_is_no_pass(tmp_path):
    (tmp_path / "pymongo.py").touch()
    (tmp_path / "conftest.py").write_text("import pymongo")
    run = run_pytest(tmp_path, "--spanproof-instrument", "instrumented.py::test_few")
    run.expect({"test_few": ["unknown: pymongo is loaded, but its queries are not traced"]})


@pytest.mark.extended
def test_without_the_hooks_the_tests_pass_with_a_warning(tmp_path):
    run = run_pytest(tmp_path, "--spanproof", "instrumented.py", "-k", "not few")
    assert (run.status, run.output.count(WARNING)) == (0, 1), run.output


@pytest.mark.extended
def test_the_official_instrumentations_get_no_second_spans(tmp_path):
    shutil.copytree(ROOT / "examples/pytest", tmp_path, dirs_exist_ok=True)
    plain = run_pytest(tmp_path, "--spanproof", "test_books.py")
    hooked = run_pytest(tmp_path, "--spanproof-instrument", "test_books.py")
    assert "saw no query" not in plain.output
    assert (hooked.passed, hooked.problems.keys()) == (plain.passed, plain.problems.keys())
    [text] = hooked.problems.values()
    assert "21 queries, of which 20 load a relation of Book" in text
    assert re.search(r"\n  \+ .*options\(selectinload\(Book.author\)\)", text)


@pytest.mark.extended
@pytest.mark.parametrize("option", ["--spanproof", "--spanproof-instrument"])
def test_a_comment_accepts_a_loop(option, tmp_path):
    shutil.copytree(ROOT / "examples/pytest", tmp_path, dirs_exist_ok=True)
    for file in tmp_path.glob("*.py"):
        comment = r"\g<0>  # spanproof: ignore[pattern.n_plus_one]"
        file.write_text(re.sub(r"book\.author.*", comment, file.read_text()))
    run = run_pytest(tmp_path, option, "test_books.py")
    assert run.status == 0, run.output
    assert "ignored by a comment: 1 finding" in run.output
