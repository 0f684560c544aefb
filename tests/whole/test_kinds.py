"""Which tests and how many examples a run includes, in a small suite with our `conftest.py`."""

import os
import re
import shutil
import subprocess
import sys

import pytest
from tests.support.paths import ROOT

pytestmark = pytest.mark.integration

MIXED = """
import pytest
from hypothesis import given, strategies
from tests.support.properties import draw_seeds, examples

@pytest.mark.parametrize("n", [*range(40), pytest.param(40, marks=pytest.mark.extended)])
def test_cases(n): print(f"<case {n}>")

@pytest.mark.integration
def test_server(): print("<server>")

def test_seeds(): print(*(f"<seed {seed}>" for seed in draw_seeds(100)))

@examples(200)
@given(strategies.integers())
def test_drawn(n): print(f"<example {n}>")
"""
WHOLE = """
import pytest
open("imported", "w").close()
pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(False, reason="never"),
]
def test_browser(): print("<browser>")

@pytest.mark.extended
def test_stress(): print("<stress>")
"""


@pytest.fixture
def run(tmp_path):
    """Gives what the tests have printed, by its first word."""
    shutil.copytree(ROOT / "tests/support", tmp_path / "tests/support")
    for name in ("pyproject.toml", "tests/conftest.py"):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "tests/test_mixed.py").write_text(MIXED)
    (tmp_path / "tests/test_whole.py").write_text(WHOLE)

    def run(*arguments):
        command = [sys.executable, "-m", "pytest", "-s", *arguments]
        variables = os.environ | {"SPANPROOF_SEED": "7"}
        output = subprocess.check_output(command, cwd=tmp_path, env=variables, text=True)
        printed = {}
        for word, value in re.findall(r"<(\w+) ?(.*?)>", output):
            printed.setdefault(word, []).append(value)
        return printed

    return run


def count(printed):
    return {word: len(values) for word, values in printed.items()}


def test_by_default_all_cases_of_unit_tests_run_with_few_fixed_examples(run, tmp_path):
    printed = run()
    assert count(printed) == {"case": 40, "seed": 5, "example": 10}
    assert printed["seed"] == [*"01234"]
    assert not (tmp_path / "imported").exists()


def test_a_random_run_has_many_new_examples(run):
    printed = run("--random")
    assert count(printed) == {"case": 40, "seed": 100, "example": 200}
    assert "0" not in printed["seed"]


@pytest.mark.parametrize(
    ("argument", "expected"),
    [
        ("--kind=integration", {"server": 1, "browser": 1}),
        ("--kind=extended", {"case": 1, "stress": 1}),
        ("tests/test_whole.py::test_stress", {"stress": 1}),
    ],
)
def test_a_marker_gives_the_kind_and_a_named_test_runs(run, argument, expected):
    assert count(run(argument)) == expected
