"""What CI takes for the change, and which stages and tests that selects."""

from __future__ import annotations

import re
import subprocess
import tomllib
from itertools import product

import pytest
from tests.support import ci_plan
from tests.support.paths import ROOT
from tests.support.selection import changed_files


def git(folder, *arguments):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
    return subprocess.check_output(["git", *identity, *arguments], cwd=folder, text=True).strip()


def commit(folder, name, text="text"):
    (folder / name).write_text(text)
    git(folder, "add", name)
    git(folder, "commit", "--no-gpg-sign", "-m", name)
    return git(folder, "rev-parse", "HEAD")


def test_each_kind_of_clone_knows_its_changes_or_that_it_cannot(tmp_path, monkeypatch):
    def list_changes(folder):
        return (base := ci_plan.find_base(folder)) and changed_files(folder, base)

    monkeypatch.delenv("SPANPROOF_CI_BASE", raising=False)
    origin, fresh = tmp_path / "origin", tmp_path / "fresh"
    (origin / ".ci").mkdir(parents=True)
    git(origin, "init", "-b", "main")
    passed = commit(origin, "old")
    assert list_changes(origin) == ""
    commit(origin, ".ci/passed", passed)
    first, _ = commit(origin, "first"), commit(origin, "second")

    git(tmp_path, "clone", "--depth=1", origin.as_uri(), "shallow")
    assert list_changes(tmp_path / "shallow") == ""
    git(tmp_path, "clone", origin, fresh)
    (fresh / "log").touch()
    assert list_changes(fresh) == [".ci/passed", "first", "log", "second"]
    (fresh / "old").write_text("edited")
    assert list_changes(fresh) == ["log", "old"]
    commit(fresh, "old", "edited")
    assert list_changes(fresh) == ["log", "old"]

    monkeypatch.setenv("SPANPROOF_CI_BASE", first)
    assert list_changes(origin) == ["second"]
    monkeypatch.setenv("SPANPROOF_CI_BASE", "0" * 40)  # the first push of a branch
    assert list_changes(origin) == ""


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("name", "folders", "stages"),
    [
        ("src/spanproof/topics/requests/gap.py", "topics/requests", ""),
        ("src/spanproof/calls/outgoing.py", "calls diagnosis topics/requests", ""),
        ("src/spanproof/page/static/main.js", "browser report", ""),
        ("src/spanproof/kernels/turing.py", "kernels topics/machines", "wheel interpreted bounds"),
        ("tests/probe/programs/with_http.py", "probe", ""),
        ("tests/order/test_deleted.py", "", ""),
        ("tests/languages/programs.py", "languages", ""),
        ("examples/go/tracing.go", "languages whole", ""),
        ("tests/java/shop/pom.xml", "java", "java"),
        ("src/spanproof/probe/java/starter/Starter.java", "probe testing", "java"),
        ("src/spanproof/serve/dev/java/launching.py", "probe serve", "java"),
        ("src/spanproof/serve/dev/node.py", "probe serve", ""),
        ("docs/dev.md", "", "site"),
        (".ci/passed", "", ""),
    ],
)
def test_a_change_selects_its_folders_and_stages(name, folders, stages):
    plan = ci_plan.make_plan([name])
    selected = [path.removeprefix("tests/") for path in plan.thorough if not path.endswith(".py")]
    assert (selected, plan.stages) == (folders.split(), [*ci_plan.USUAL_STAGES, *stages.split()])


@pytest.mark.parametrize(
    ("name", "tests"),
    [
        ("topics/requests/n_plus_one/rewrites.py", "tests/probe/test_fixes.py"),
        ("topics/requests/n_plus_one/advice.py", "tests/probe/test_fixes.py"),
        ("report/diffs/imports.py", "tests/probe/test_fixes.py"),
        ("topics/replays/judge.py", "tests/probe/races"),
    ],
)
def test_a_change_to_advice_or_to_replays_selects_the_tests_that_apply_them(name, tests):
    assert tests in ci_plan.make_plan([f"src/spanproof/{name}"]).thorough


def test_tests_that_import_a_module_or_read_a_file_are_selected_wherever_they_are():
    limits = "src/spanproof/topics/requests/n_plus_one/limits.py"
    assert "tests/testing/test_policy.py" in ci_plan.make_plan([limits]).thorough
    program = "tests/data/hanging/any.py"
    assert "tests/runtime/test_hanging.py" in ci_plan.make_plan([program]).thorough
    stored = "tests/data/released/findings-1.sql"
    assert "tests/serve/test_stored_faults.py" in ci_plan.make_plan([stored]).thorough


def test_all_tests_run_where_the_effect_of_a_change_is_not_known(monkeypatch):
    for changes in (None, ["tests/conftest.py"], [".ci/requirements.lock"]):
        assert ci_plan.make_plan(changes).thorough == ["tests"]
    monkeypatch.setattr(ci_plan, "OUTSIDE_THE_PACKAGE", {})
    assert ci_plan.make_plan(["LICENSE"]).thorough == ["tests"]


def test_only_a_changed_kernel_is_run_again():
    def select(name):
        return ci_plan.make_plan([f"src/spanproof/kernels/{name}"]).kernel_tests

    folders = {path.rpartition("/")[0] for path in select("turing.py")}
    assert folders == {"tests/kernels", "tests/topics/machines"}
    assert select("_steps.py") == ci_plan.list_kernel_tests()


def test_every_file_of_tests_meets_every_python_within_forty_commits(monkeypatch):
    files = ci_plan.list_test_files()
    monkeypatch.setattr(ci_plan, "list_test_files", lambda: files)
    turns = [ci_plan.choose_python(n_commits) for n_commits in range(1003, 1043)]
    tried = [(python, file) for python, outside in turns for file in {*files} - {*outside}]
    assert sorted(tried) == sorted(product(ci_plan.PYTHONS, files))
    assert {python for python, _outside in turns[:5]} == set(ci_plan.PYTHONS)


def test_the_pythons_that_are_tried_are_those_that_the_package_names():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    named = re.findall(r"Python :: (3\.\d+)", " ".join(project["classifiers"]))
    assert named == [".".join(version.split(".")[:2]) for version in ci_plan.PYTHONS]


def test_new_tests_of_credentials_are_selected_by_their_names(tmp_path, monkeypatch):
    functions = "def test_a_password_is_hidden(): ...\ndef test_a_sum(): ...\n"
    for name in ("a/test_secrets_in_sql.py", "a/test_page.py", "a/secrets.py", "calls/test_a.py"):
        (path := tmp_path / "tests" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(functions)
    monkeypatch.setattr(ci_plan, "ROOT", tmp_path)
    assert ci_plan.list_credential_tests() == [
        "tests/a/test_page.py::test_a_password_is_hidden",
        "tests/a/test_secrets_in_sql.py",
        "tests/calls/test_a.py",
    ]


def test_the_plan_names_every_stage_of_the_script_and_only_folders_that_exist(capsys):
    ci_plan.main(["--all"])
    stages = re.findall(r"^stage_(\w+)\(\)", (ROOT / ".ci/run").read_text(), re.MULTILINE)
    assert f"stages=({' '.join(stages)})" in capsys.readouterr().out
    folders = " ".join(ci_plan.TESTED_ELSEWHERE.values()).split()
    paths = [*(f"tests/{folder}" for folder in folders), *ci_plan.OUTSIDE_THE_PACKAGE.values()]
    assert [path for path in paths if not (ROOT / path).exists()] == []
