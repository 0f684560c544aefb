"""Follows "Add a check" of docs/extending.md in a copy of the repository."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from textwrap import indent

import pytest
from tests.support.paths import ROOT

pytestmark = pytest.mark.extended

STEP = re.compile(r"`([\w./-]+)`:\n\n```\w+\n(.*?)^```$", re.MULTILINE | re.DOTALL)
LINKED = ("benchmarks", "building", "examples", "running", "tests/data", "src/spanproof/kernels")
END_OF_CHECKS = "    )\n}\n"


def copy_into(folder: Path) -> None:
    left_out = shutil.ignore_patterns("__pycache__", "data", "kernels", "node_modules", ".run-*")
    for name in ("src", "docs", "tests"):
        shutil.copytree(ROOT / name, folder / name, ignore=left_out)
    for path in [*ROOT.glob("*.md"), ROOT / "pyproject.toml"]:
        shutil.copy(path, folder)
    for name in LINKED:
        (folder / name).symlink_to(ROOT / name)


def write_package(folder: Path) -> None:
    """The first step, with the example of docs/rules.md and the page of another code."""
    judge, _name, rest = (ROOT / "examples/rules/queries.py").read_text().partition("TOO_MANY = ")
    code = rest.partition("QUERIES = ")[0]
    page = (folder.parents[1] / "requests/pages/pattern.gap.md").read_text("utf-8")
    page = page.replace("`pattern`", "`queries`")
    (folder / "pages").mkdir(parents=True)
    for name, text in {
        "__init__.py": '"""Requests with too many queries."""\n',
        "codes.py": f'from spanproof import Code, Severity\nCODES = {{"queries.too_many": {code}}}',
        "judge.py": judge.replace("def find(", "def judge("),
        "pages/queries.too_many.md": page.replace("pattern.gap", "queries.too_many").replace(
            "| note |", "| error |"
        ),
    }.items():
        (folder / name).write_text(text, "utf-8")


def test_a_check_is_added_as_the_page_says(tmp_path: Path) -> None:
    page = (ROOT / "docs/extending.md").read_text("utf-8").partition("\n## Add a check\n")[2]
    steps = STEP.findall(page)
    assert len(steps) == 2
    copy_into(tmp_path)
    write_package(tmp_path / "src/spanproof/topics/speed/queries")
    for name, text in steps:
        path = tmp_path / name
        path.parent.mkdir(exist_ok=True)
        old = path.read_text("utf-8") if path.exists() else ""
        before, end, after = old.partition(END_OF_CHECKS)
        added = indent(f"{text.rstrip()},\n", " " * 8) if end else text
        path.write_text(before + added + end + after, "utf-8")

    def python(arguments: str, status: int = 0) -> str:
        done = subprocess.run(
            [sys.executable, *shlex.split(arguments)],
            cwd=tmp_path,
            env={**os.environ, "PYTHONPATH": str(tmp_path / "src")},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout

    generate, rewrite = re.findall(r"^\.venv/bin/python (.+)$", page, re.MULTILINE)
    python(generate)
    python(rewrite, status=1)
    transcript = (tmp_path / "tests/transcripts/code-queries.too_many.txt").read_text("utf-8")
    assert "error queries.too_many: GET in customers makes 61 queries" in transcript
    for name in ("reference/checks.md", "reference/findings.md", "findings/queries.too_many.md"):
        assert "queries.too_many" in (tmp_path / "docs" / name).read_text("utf-8"), name
    # What the suite demands of every check and code holds of the new one.
    tests = ("whole/test_transcripts", "topics/causality/test_judges", "report/test_report_forms")
    files = " ".join(f"tests/{name}.py" for name in tests)
    python(f"-m pytest {files} -k 'queries or explain or every_code or every_row'")
