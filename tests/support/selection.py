"""The tests of `./run quick`: of the named packages, or of what differs from the last commit.

    python -m tests.support.selection [NAME …]     prints their paths, one a line

A selection is a first look. Tests of the packages above a changed one are left to `./run test`.
CI begins with the same selection, and widens it (`ci_plan.py`).
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from functools import cache
from pathlib import Path

from tests.support.paths import ROOT

SOURCE = ROOT / "src/spanproof"
TRANSCRIPTS = "tests/whole/test_transcripts.py"
WITHOUT_OWN_TESTS = (TRANSCRIPTS, "tests/whole/test_package.py", "tests/whole/test_released.py")
OUTSIDE_THE_PACKAGE = {
    r"building/": "tests/building",
    r"action[./]|Containerfile$": "tests/whole/test_action.py",
    r"docs/|[A-Z]+\.md$": "tests/whole/test_docs.py",
    r"examples/shop/": "tests/whole/test_shop.py",
    r"examples/": "tests/whole/test_docs.py",
    r"tests/transcripts/": TRANSCRIPTS,
    r"\.ci/(readability|dense-code)": "tests/whole/test_readability.py",
    r"run(\.cmd)?$|running/": "tests/whole/test_run.py",
    r"pyproject\.toml$|run$|\.ci/|tests/conftest\.py$": "tests/whole/test_tooling.py",
}


def changed_files(root: Path = ROOT, base: str = "HEAD") -> list[str]:
    """What differs from that commit: edited, staged, new or deleted."""
    listings = (
        ["diff", "-z", "--name-only", "--no-renames", base, "--"],
        ["ls-files", "-z", "--others", "--exclude-standard"],
    )
    outputs = (subprocess.check_output(["git", *each], cwd=root, text=True) for each in listings)
    return sorted({name for output in outputs for name in output.split("\0") if name})


def packages() -> dict[str, str]:
    """Each name that can be asked for, with its folder below src/spanproof or tests."""
    folders = [*SOURCE.glob("[a-z]*/"), *SOURCE.glob("topics/[a-z]*/")]
    named = {folder.name: folder.relative_to(SOURCE).as_posix() for folder in folders}
    others = ("browser", "building", "clusters", "collector", "java", "languages", "platforms")
    others += ("whole",)
    return named | {path: path for path in (*named.values(), *others)}


def tests_of_package(package: str) -> set[str]:
    """Its folder of tests; of a topic also the transcripts of its findings."""
    if not (ROOT / "tests" / package).is_dir():
        return set(WITHOUT_OWN_TESTS)
    from spanproof.topics.registry import CHECKS

    prefix = f"spanproof.{package.replace('/', '.')}."
    checks = [check for check in CHECKS.values() if f"{check.package}.".startswith(prefix)]
    names = [f"code-{code}" for check in checks for code in check.codes]
    names = [name for name in names if (ROOT / f"tests/transcripts/{name}.txt").exists()]
    transcripts = (f"{TRANSCRIPTS}::test_every_answer_is_what_stands_there[{n}]" for n in names)
    return {f"tests/{package}", *transcripts}


def tests_of_file(name: str) -> set[str]:
    """What a change of this file selects; nothing where no test reads it."""
    if kernel := re.fullmatch(r"src/spanproof/kernels/([a-z]\w*)\.py", name):
        callers = (
            path.relative_to(ROOT).as_posix()
            for path in importers(SOURCE, f"spanproof.kernels.{kernel[1]}")
        )
        return {"tests/kernels"}.union(*map(tests_of_file, callers))
    if package := re.match(r"src/spanproof/((?:topics/)?\w+)/.", name):
        return set(WITHOUT_OWN_TESTS) if package[1] == "topics" else tests_of_package(package[1])
    if name.startswith("src/"):
        return set(WITHOUT_OWN_TESTS)
    if re.fullmatch(r"tests/.*/test_\w+\.py", name):
        return {name} if (ROOT / name).exists() else set()
    if helper := re.fullmatch(r"tests/(support|oracles)/(\w+)\.py", name):
        users = (
            path.relative_to(ROOT).as_posix()
            for path in importers(ROOT / "tests", f"tests.{helper[1]}.{helper[2]}")
        )
        return set().union(*map(tests_of_file, users))
    if data := re.match(r"tests/data/(\w+)/", name):
        return find_tests_naming(rf'["/]{data[1]}["/]')
    if (own := re.match(r"tests/((?:topics/)?\w+)/", name)) and own[1] in packages():
        return {f"tests/{own[1]}"}  # a program or a fixture of that folder
    return {tests for pattern, tests in OUTSIDE_THE_PACKAGE.items() if re.match(pattern, name)}


def find_tests_naming(pattern: str) -> set[str]:
    """The files of tests that match this pattern, or whose helpers do."""
    sources = _read_sources(ROOT / "tests")
    names = (p.relative_to(ROOT).as_posix() for p in sources if re.search(pattern, sources[p]))
    code = (name for name in names if not name.startswith("tests/data/"))
    return set().union(*map(tests_of_file, code))


def importers(folder: Path, dotted_name: str) -> list[Path]:
    """The files in the folder that import this module."""
    package, _, module = map(re.escape, dotted_name.rpartition("."))
    imported = rf"^\s*from {package}(\.{module} import| import (\([^)]*|.*)\b{module}\b)"
    naming = ((path, text) for path, text in _read_sources(folder).items() if module in text)
    return [path for path, text in naming if re.search(imported, text, re.MULTILINE)]


@cache
def _read_sources(folder: Path) -> dict[Path, str]:
    return {path: path.read_text("utf-8") for path in list_python_files(folder)}


def list_python_files(folder: Path) -> list[Path]:
    """Hidden folders are left out: the tests for Node make and remove some while others run."""
    files: list[Path] = []
    for parent, folders, names in os.walk(folder):
        folders[:] = (one for one in folders if one != "node_modules" and not one.startswith("."))
        files += (Path(parent, name) for name in names if name.endswith(".py"))
    return files


def select(names: list[str], files: list[str]) -> list[str]:
    """Arguments for pytest, none of which lies within another."""
    known = packages()
    tests = set().union(
        *(tests_of_package(known[name]) for name in names), *map(tests_of_file, files)
    )
    return sorted(t for t in tests if not any(t.startswith((f"{o}/", f"{o}::")) for o in tests))


def main(names: list[str]) -> None:
    names = [re.sub(r"^(src/spanproof|tests)/|/$", "", name) for name in names]
    if unknown := [name for name in names if name not in packages()]:
        choices = ", ".join(sorted(name for name in packages() if "/" not in name))
        print(f"run: there is no package {unknown[0]!r}; choose from {choices}", file=sys.stderr)
        sys.exit(2)
    try:
        files = [] if names else changed_files()
    except (OSError, subprocess.CalledProcessError):
        print("run: git cannot list the changes; name the packages to test", file=sys.stderr)
        sys.exit(2)
    for name in files:
        if not tests_of_file(name):
            print(f"run: no test is selected for {name}", file=sys.stderr)
    print(*select(names, files), sep="\n")


if __name__ == "__main__":
    main(sys.argv[1:])
