"""The layout of the tests, and CI's lock file."""

from __future__ import annotations

import re
import tomllib

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from tests.support.paths import ROOT, list_python_files

TESTS, SOURCE = ROOT / "tests", ROOT / "src/spanproof"
OF_NO_PACKAGE = {
    "browser",
    "building",
    "clusters",
    "collector",
    "java",
    "languages",
    "platforms",
    "whole",
}


@pytest.mark.integration
def test_tests_lie_as_the_source_does_and_import_no_test():
    files = list_python_files(TESTS)
    tests = [path for path in files if path.name.startswith("test_")]
    folders = {path.parent.relative_to(TESTS).as_posix() for path in tests}
    assert {folder for folder in folders if not (SOURCE / folder).is_dir()} == OF_NO_PACKAGE
    assert {f"topics/{topic.name}" for topic in SOURCE.glob("topics/[a-z]*/")} <= folders
    imported = re.compile(r"^\s*(from|import) tests\b.*\btest_\w", re.MULTILINE)
    assert [path for path in files if imported.search(path.read_text("utf-8"))] == []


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
