"""Runs pytest on the projects in tests/testing/projects, and reads its JUnit report."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree as ET

from tests.support.busy import beside_busy_loops
from tests.support.paths import ROOT

PROJECTS = ROOT / "tests/testing/projects"


class Run(NamedTuple):
    """`problems` has the text of each test that did not pass, after its kind: "failure: …"."""

    status: int
    output: str
    passed: set[str]
    problems: dict[str, str]

    def expect(self, expected: dict[str, list[str]]) -> None:
        """Exactly these tests have not passed, and each one's text has these parts."""
        assert self.problems.keys() == expected.keys(), self.output
        for name, parts in expected.items():
            for part in parts:
                assert part in self.problems[name], f"{name}: {self.problems[name]}"


def run_pytest(
    folder: Path,
    *arguments: str,
    python: tuple[str, ...] = (),
    is_busy: bool = False,
    **variables: str,
) -> Run:
    """Only our plugin is loaded, and those that `arguments` name. Warnings are errors."""
    shutil.copytree(PROJECTS, folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__*"))
    report = folder / "junit.xml"
    report.unlink(missing_ok=True)
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST")}
    options = ["-p", "spanproof", "-W", "error", "--strict-markers", f"--junit-xml={report}"]
    command = [sys.executable, *(python or ("-m", "pytest")), *options, *arguments]
    done = subprocess.run(
        beside_busy_loops(command) if is_busy else command,
        start_new_session=is_busy,
        cwd=folder,
        env=inherited | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"} | variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=300,
        check=False,
    )
    passed, problems = set(), dict[str, str]()
    for case in ET.parse(report).iter("testcase") if report.exists() else ():
        name = case.get("name", "")
        for problem in case:
            text = f"{problem.tag}: {problem.text or problem.get('type')}\n"
            problems[name] = problems.get(name, "") + text
        passed.add(name)
    return Run(done.returncode, done.stdout, passed - problems.keys(), problems)
