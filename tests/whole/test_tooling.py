"""The layout of the tests, what `./run quick` selects, and CI's lock file."""

from __future__ import annotations

import re
import subprocess
import tomllib

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from tests.support import selection
from tests.support.paths import ROOT

TESTS = ROOT / "tests"


def test_tests_lie_as_the_source_does_and_import_no_test():
    files = selection.list_python_files(TESTS)
    tests = [path for path in files if path.name.startswith("test_")]
    folders = {path.parent.relative_to(TESTS).as_posix() for path in tests}
    nested = {folder for folder in folders if (selection.SOURCE / folder).is_dir()}
    assert folders <= {*selection.packages().values(), *nested}
    topics = {path for path in selection.packages().values() if path.startswith("topics/")}
    assert topics <= folders
    imported = re.compile(r"^\s*(from|import) tests\b.*\btest_\w", re.MULTILINE)
    assert [path for path in files if imported.search(path.read_text("utf-8"))] == []


@pytest.mark.parametrize(
    ("file", "expected"),
    [
        (
            "src/spanproof/topics/threads/race/judge.py",
            {"topics/threads", "whole/test_transcripts"},
        ),
        ("src/spanproof/topics/processes/csp/api.py", {"topics/processes"}),
        ("src/spanproof/formats/otlp/wire.py", {"formats"}),
        ("src/spanproof/kernels/refine_product.py", {"kernels", "topics/processes"}),
        ("src/spanproof/kernels/_jit.py", {"kernels"}),
        (
            "src/spanproof/errors.py",
            {f"whole/test_{n}" for n in ("package", "released", "transcripts")},
        ),
        ("tests/order/test_skew.py", {"order/test_skew"}),
        ("tests/order/test_deleted.py", set()),
        ("tests/support/checkouts.py", {"building/test_build", "kernels/test_built"}),
        ("building/call.c", {"building"}),
        ("README.md", {"whole/test_docs"}),
        ("benchmarks/run.py", set()),
    ],
)
def test_a_change_selects_the_tests_of_its_package(file, expected):
    selected = selection.select([], [file])
    assert {re.sub(r"^tests/|\.py.*", "", name) for name in selected} == expected


def test_a_topic_brings_the_transcripts_of_its_own_findings():
    selected = selection.select(["threads"], ["tests/topics/threads/test_races.py"])
    assert selected[0] == "tests/topics/threads"
    assert {re.search(r"\[code-(\w+)", name)[1] for name in selected[1:]} == {
        "race",
        "deadlock",
        "lock",
    }


def test_every_kind_of_change_is_seen(tmp_path):
    def git(*arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
        subprocess.run(
            ["git", *identity, *arguments], cwd=tmp_path, check=True, capture_output=True
        )

    for name in ("same", "edited", "deleted", "moved"):
        (tmp_path / name).write_text(name)
    (tmp_path / ".gitignore").write_text("ignored")
    for command in ("init", "add .", "commit --no-gpg-sign -m first", "mv moved staged"):
        git(*command.split())
    for name in ("edited", "ignored", "néw one"):
        (tmp_path / name).write_text("changed")
    (tmp_path / "deleted").unlink()
    assert selection.changed_files(tmp_path) == ["deleted", "edited", "moved", "néw one", "staged"]


def test_an_unknown_package_is_refused_with_the_choices(capsys):
    with pytest.raises(SystemExit, match="2"):
        selection.main(["tests/topics/threads/", "thread"])
    assert re.search(r"no package 'thread'.* threads", capsys.readouterr().err)


def test_the_lock_files_hold_what_the_project_asks_for():
    """If not: `.ci/lock`."""
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    project, groups = settings["project"], settings["dependency-groups"]
    extras = [
        r
        for name in ("shop", "test", "lint", "docs")
        for r in project["optional-dependencies"][name]
    ]
    main = [*settings["build-system"]["requires"], *project["dependencies"], *extras, *groups["ci"]]
    others = (
        (name, groups[name]) for name in ("newest-sdk", "oldest-libraries", "newest-libraries")
    )
    for file, wanted in (("requirements", main), *others):
        pins = re.findall(
            r"^([\w.-]+)==(\S+)", (ROOT / f".ci/{file}.lock").read_text(), re.MULTILINE
        )
        for each in map(Requirement, wanted):
            if each.marker and not each.marker.evaluate():
                continue  # another system may need another version
            versions = [version for name, version in pins if name == canonicalize_name(each.name)]
            assert versions, each
            assert all(version in each.specifier for version in versions), each
