"""What `./run lint` refuses as too dense, and that the list of older places can only shrink."""

import runpy
import subprocess
import sys

import pytest
from tests.support.paths import ROOT

SCRIPT = ROOT / ".ci/readability.py"
list_offences = runpy.run_path(str(SCRIPT))["list_offences"]


def list_rules(source):
    return [offence.rule for offence in list_offences("a.py", source, set())]


@pytest.mark.parametrize(
    ("code", "is_refused"),
    [
        ('"text" * bool(x)', True),
        ('f", {x}" * (n > 1)', True),
        ("(not x) * [item]", True),
        ("size * self.is_open", True),
        ('" (and more)" * n_more', True),
        ("size *= any(parts)", True),
        ('("row", "rows")[n > 1]', True),
        ('"-" * width', False),
        ("size * (n or 1)", False),
        ("rows[n > 1]", False),
        ('"text" if x else ""', False),
        ("import numpy; lengths * (codes >= 0)", False),
        ("import numpy; [item] * (n > 0)", True),
    ],
)
def test_a_condition_is_no_factor(code, is_refused):
    assert list_rules(code) == (["product"] if is_refused else [])


@pytest.mark.parametrize(("n_conditions", "rules"), [(15, []), (16, ["conditions"])])
def test_conditions_within_an_expression_count(n_conditions, rules):
    assert list_rules(f"def decide(x): return x{' and x' * n_conditions}") == rules


@pytest.mark.extended
def test_only_older_places_are_allowed_and_their_list_only_shrinks(tmp_path):
    pytest.importorskip("ruff")

    def run(*command):
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    def lint(*options):
        result = run(sys.executable, SCRIPT, *options)
        assert result.returncode == bool(result.stdout), result.stderr
        return result.stdout

    for folder in ("src", ".ci"):
        (tmp_path / folder).mkdir()
    source, listed = tmp_path / "src/a.py", tmp_path / ".ci/dense-code.txt"
    old = 'def describe(x):\n    return "old" * bool(x)\n'
    source.write_text(old)
    [offence] = list_offences("src/a.py", old, set())
    listed.write_text(f"{offence.entry}\n")
    run("git", "init")
    run("git", "add", ".")
    run("git", "-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "-m", "Begin")

    source.write_text(f"# Lines move, and words change.\n{old.replace('old', 'new')}")
    assert not lint()
    source.write_text(old + "def branch(x):\n" + "    if x: x()\n" * 10)
    assert lint().startswith("src/a.py:3: branch: it has over 10 paths")
    source.write_text(changed := old.replace("bool(x)", "bool(x.y)"))
    assert lint().startswith("src/a.py:2: describe: a condition is used as a number")
    [offence] = list_offences("src/a.py", changed, set())
    listed.write_text(f"{offence.entry}\n")
    assert "this list may only shrink" in lint()
    source.write_text("")
    assert "--prune" in lint()
    assert (lint("--prune"), listed.read_text()) == ("", "")
