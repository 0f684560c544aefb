"""What `.ci/run` adds to `./run test`, for the files that changed.

    python -m tests.support.ci_plan [--all]     prints the plan as variables of bash

The changes are those since the *base*, a commit that has passed CI. It is the first of these:

1. `SPANPROOF_CI_BASE`, which the workflow sets for a pull request;
2. the commit at which your work left `origin/main`, if there is such work;
3. the commit in `.ci/passed`. A fresh clone of `main` has nothing else to tell which of its
   commits are new. If that file is out of date, more tests run, never fewer.

Without a base, or for a file that no row here knows, all cases of all tests run.
"""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
import zlib
from pathlib import Path
from typing import NamedTuple

from tests.support.paths import ROOT
from tests.support.selection import (
    changed_files,
    find_tests_naming,
    importers,
    list_python_files,
    tests_of_file,
)

N_SLICES = 40
PYTHONS = ("3.11.2", "3.12", "3.13", "3.14", "3.15")
"""The first is Debian 12's, whose `re` has bugs that later releases of 3.11 do not have."""
N_PYTHON_SLICES = 8
"""Of the files of tests. It shares no factor with the number of Pythons, so every pair occurs."""
EVERYTHING = "tests"
KERNELS = "src/spanproof/kernels/"
ALWAYS = {"tests/whole/test_docs.py", "tests/whole/test_transcripts.py"}
"""Any change can alter what a command prints."""

TESTED_ELSEWHERE = {
    r"calls/|rules/": "topics/requests diagnosis",
    r"calls/|rules/|topics/requests/": "scale/test_requests_in_parts.py",
    r"calls/released": "report serve/test_identities.py",
    r"cli/(command_runs|dev|serve)|serve/dev/": "probe serve",
    r"cli/(interpreters|program|record)|topics/threads/": "runtime",
    r"cli/mcp": "mcp",
    r"diagnosis/\w+\.py|findings/|vocabulary/": "report",
    r"(diagnosis|testing)/races|topics/replays": "probe/races",
    r"diagnosis/|findings/|probe/races/|report/|serve/": "whole/test_rewording.py",
    r"execution/": "topics/threads",
    r"formats/store/": "serve",
    r"history/": "topics/stores",
    r"journal/|formats/journals/": "topics/consensus",
    r"order/": "topics/causality topics/clocks",
    r"page/(?!static/)": "report serve browser",
    r"page/static/|serve/views/": "report browser",
    r"probe/|runtime/": "testing",
    r"probe/writes": "calls topics/requests",
    r"protocols/|simulation/": "protocols simulation experiments",
    r"report/diffs/|topics/requests/n_plus_one/": "probe/test_fixes.py",  # it applies the advice
    r"report/why/": "diagnosis",
    r"runtime/": "topics/threads",
    r"serve/dev/catalogs/": "topics/requests/test_index_planners.py",
}
"""Paths in src/spanproof, and the tests outside their own folder that drive them."""

OUTSIDE_THE_PACKAGE = {
    r"\.ci/requirements\.lock|tests/conftest\.py": EVERYTHING,
    r"tests/support/(databases|steady|tiers)\.py": EVERYTHING,  # they act through conftest.py
    r"building/": "tests/kernels",
    r"tests/clusters/(faults|judging)": "tests/topics/consensus/test_recorded_clusters.py",
    r"docs/": "tests/whole/test_reference.py",
    r"\.ci/\w+-libraries\.lock": "tests/probe",
    r"package\.json": "tests/browser",
    r"examples/": "tests/whole",
    r"tests/data/README\.md": "tests/whole/test_docs.py",
    r"README\.md": "tests/whole/test_readme.py",
    r"README\.md|docs/theory\.md": "tests/whole/test_theory.py",
    r"docs/extending\.md": "tests/whole/test_add_a_check.py",
    r"benchmarks/|\.github/|\.[\w.-]+$|\w+\.json$|LICENSE": "tests/whole/test_tooling.py",
}

_SECRETS = "credential|secret|password"
_MASKING = r"calls/|.*/test_(masks|urls|regression_tests|repeats)\.py"
"""Paths in tests/ that test masking, or the patterns that it needs, under another name."""

_PACKAGING = r"building/|pyproject\.toml|run(\.cmd)?$|running/|\.ci/(run|wheel|requirements)"
STAGES = {
    "workflows": r"\.github/|action|\.ci/(run|arm|wine)",
    "site": r"docs/|[A-Z]+\.md$|tests/whole/test_site|\.ci/requirements",
    "wheel": rf"{_PACKAGING}|examples/pytest/|(src/spanproof|tests)/(kernels|runtime|testing)/",
    "sdk": r"src/spanproof/runtime/recorder/|tests/runtime/test_recorder|\.ci/newest-sdk"
    r"|tests/whole/test_attribute_names",
    "demo": rf"{_PACKAGING}|examples/(shop|races|sections)/",
    "java": r"src/spanproof/(probe|serve/dev)/java/|tests/java/",
}
"""Stages of `.ci/run`, and the paths whose change calls for them."""
USUAL_STAGES = ["lint", "tests", "credentials", "pythons"]
ONLY_WITH_ALL = ["long", "clusters", "collector", "languages", "arm", "wine"]
"""No change calls for these stages, which run long or build other programs."""


class Plan(NamedTuple):
    """The `thorough` tests run with all their cases; `kernel_tests` run twice more."""

    stages: list[str]
    thorough: list[str]
    kernel_tests: list[str]


def _ask_git(root: Path, *arguments: str) -> str:
    """Return git's answer, or "" if it has none."""
    try:
        run = subprocess.run(
            ["git", *arguments], cwd=root, capture_output=True, text=True, check=True
        )
    except (OSError, subprocess.CalledProcessError):
        return ""
    return run.stdout.strip()


def find_base(root: Path = ROOT) -> str:
    """Return the commit to compare with, or "" if it is not in this clone."""
    if given := os.environ.get("SPANPROOF_CI_BASE"):
        return _ask_git(root, "merge-base", "HEAD", given)
    fork = _ask_git(root, "merge-base", "HEAD", "origin/main")
    if fork and _ask_git(root, "diff", "--name-only", fork, "--"):
        return fork
    passed = _ask_git(root, "show", "HEAD:.ci/passed")
    return passed and _ask_git(root, "merge-base", "HEAD", passed)


def select_thorough(name: str) -> set[str]:
    """Return the folders and files of tests that run in full after a change to this file."""
    tests = tests_of_file(name)
    tests |= {path for pattern, path in OUTSIDE_THE_PACKAGE.items() if re.match(pattern, name)}
    if (inner := name.removeprefix("src/spanproof/")) != name:
        rows = (row for pattern, row in TESTED_ELSEWHERE.items() if re.match(pattern, inner))
        tests |= {f"tests/{folder}" for row in rows for folder in row.split()}
        module = re.sub(r"(/__init__)?\.py$", "", f"spanproof/{inner}").replace("/", ".")
        tests |= _name_tests(importers(ROOT / "tests", module))
    elif folder := re.match(r"examples/(\w+)/", name):
        tests |= find_tests_naming(folder[0].rstrip("/"))
    is_deleted = not (ROOT / name).exists()
    return tests if tests or is_deleted else {EVERYTHING}


def _name_tests(paths: list[Path]) -> set[str]:
    return {path.relative_to(ROOT).as_posix() for path in paths if path.name.startswith("test_")}


def select_kernel_tests(changes: list[str]) -> list[str]:
    """Return the files with the marker `kernels` in the packages that call a changed kernel."""
    kernels = [name for name in changes if name.startswith(KERNELS)]
    if any(name.startswith(f"{KERNELS}_") for name in kernels):  # all kernels are made with these
        return list_kernel_tests()
    folders = tuple(f"{folder}/" for name in kernels for folder in tests_of_file(name))
    return [name for name in list_kernel_tests() if name.startswith(folders)]


def list_kernel_tests() -> list[str]:
    files = list_python_files(ROOT / "tests")
    return sorted(
        _name_tests([file for file in files if "mark.kernels" in file.read_text("utf-8")])
    )


def list_test_files() -> list[str]:
    return sorted(_name_tests(list_python_files(ROOT / "tests")))


def list_credential_tests() -> list[str]:
    """Return the files, and the tests of other files, whose names speak of secrets."""
    tests = []
    for name in list_test_files():
        if re.search(_SECRETS, name) or re.match(_MASKING, name.removeprefix("tests/")):
            tests.append(name)
        elif not name.startswith("tests/browser/"):  # a browser is not always installed
            source = (ROOT / name).read_text("utf-8")
            functions = re.findall(rf"^def (test_\w*(?:{_SECRETS})\w*)", source, re.MULTILINE)
            tests += [f"{name}::{function}" for function in functions]
    return tests


def choose_python(n_commits: int) -> tuple[str, list[str]]:
    """Return the Python whose turn it is, and the files of tests that are outside its slice."""
    nth = n_commits % N_PYTHON_SLICES
    others = [n for n in list_test_files() if zlib.crc32(n.encode()) % N_PYTHON_SLICES != nth]
    return PYTHONS[n_commits % len(PYTHONS)], others


def make_plan(changes: list[str] | None) -> Plan:
    """`changes` is None if they are not known."""
    if changes is None:
        return Plan([*USUAL_STAGES, *STAGES], [EVERYTHING], [])
    tests = ALWAYS.union(*map(select_thorough, changes))
    outermost = [t for t in tests if not any(t.startswith((f"{o}/", f"{o}::")) for o in tests)]
    stages = [stage for stage, paths in STAGES.items() if any(re.match(paths, n) for n in changes)]
    if kernel_tests := select_kernel_tests(changes):
        stages += ["interpreted", "bounds"]
    return Plan([*USUAL_STAGES, *stages], sorted(outermost), kernel_tests)


def main(arguments: list[str]) -> None:
    if arguments == ["--all"]:
        stages = [*USUAL_STAGES, *STAGES, "interpreted", "bounds", *ONLY_WITH_ALL]
        plan, reason = Plan(stages, [EVERYTHING], list_kernel_tests()), "everything"
    elif base := find_base():
        changes = changed_files(base=base)
        plan, reason = make_plan(changes), f"files that changed since {base[:8]}: {len(changes)}"
        if wide := [name for name in changes if EVERYTHING in select_thorough(name)]:
            reason += f"; {wide[0]} can affect any test"
    else:
        plan, reason = make_plan(None), "this clone lacks the commit to compare with"
    # Each commit takes the next slices and Python, and the same commit always the same ones.
    n_commits = int(_ask_git(ROOT, "rev-list", "--count", "HEAD") or 0)
    python, outside_slice = choose_python(n_commits)
    lists = {
        **plan._asdict(),
        "credential_tests": list_credential_tests(),
        "pythons": PYTHONS if arguments else [python],
        "outside_slice": outside_slice,
    }
    for name, words in lists.items():
        print(f"{name}=({shlex.join(words)})")
    print(f"reason={shlex.quote(reason)}")
    print(f"oldest_python={PYTHONS[0]}")
    print(f"slice={n_commits % N_SLICES}")


if __name__ == "__main__":
    main(sys.argv[1:])
