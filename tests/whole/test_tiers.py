"""Which cases and examples each tier runs, seen in a pytest of its own."""

from __future__ import annotations

import os
import subprocess
import sys
import zlib
from collections import defaultdict

import pytest
from tests.support.ci_plan import N_SLICES
from tests.support.paths import ROOT

SUITE = """
import pytest
from hypothesis import given, settings, strategies
from tests.support.steady import draw_seeds
from tests.support.tiers import thin_out
cases = pytest.mark.parametrize("n", range(5))

def ran(name, n=0): print("\\nran", name, n)

@pytest.mark.thorough
def test_slow(): ran("slow")

@pytest.mark.long
def test_long(): ran("long")

@cases
@pytest.mark.thorough(every=2)
def test_every(n): ran("every", n)

@cases
@pytest.mark.thorough("0")
def test_listed(n): ran("listed", n)

@cases
@pytest.mark.every_case
def test_whole(n): ran("whole", n)

@pytest.mark.parametrize("n", [pytest.param(0, marks=pytest.mark.skipif(True, reason="no")), 1])
def test_skipped(n): ran("skipped", n)

@pytest.mark.parametrize("n", draw_seeds(120))
def test_many(n): ran("many", n)

def test_loop():
    for n in thin_out(range(8)): ran("loop", n)

@given(strategies.integers())
@settings(max_examples=100)
def test_drawn(n): ran("drawn", n)
"""
ALL = {
    "slow": 1, "every": 5, "listed": 5, "whole": 5, "skipped": 1, "many": 120, "loop": 8,
    "drawn": 100,
}  # fmt: skip


def run_suite(folder, *arguments, **variables):
    """Return the cases that each test ran."""
    (folder / "test_it.py").write_text(SUITE)
    plain = {"PYTEST_ADDOPTS": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    output = subprocess.check_output(
        [sys.executable, "-m", "pytest", "-qs", "-p", "tests.conftest", "-mnot long", *arguments],
        cwd=folder,
        env=os.environ | plain | {"PYTHONPATH": str(ROOT)} | variables,
        text=True,
    )
    assert ("./run test --thorough" in output) == ("--thorough" not in arguments)
    ran = defaultdict(list)
    for _, name, n in (line.split() for line in output.splitlines() if line.startswith("ran ")):
        ran[name].append(int(n))
    return ran


def test_a_sample_has_a_few_cases_of_every_ordinary_test(tmp_path):
    ran = run_suite(tmp_path)
    assert len(ran.pop("drawn")) == 4
    assert ran == {
        "every": [0], "listed": [1], "whole": [0, 1, 2, 3, 4], "skipped": [1], "many": [0, 40, 80],
        "loop": [0, 2, 4, 6],
    }  # fmt: skip


@pytest.mark.parametrize(
    ("argument", "counts"),
    [
        ("--thorough-in=test_it.py", ALL),
        ("--thorough", ALL),
        ("test_it.py", ALL | {"slow": 0, "every": 3, "listed": 4, "drawn": 20}),
        ("--sample-kernels", ALL | {"every": 3, "drawn": 20}),
        ("test_it.py::test_listed", {"listed": 5}),
        ("-kmany", {"many": 120}),
        ("-mlong", {"long": 1}),
    ],
)
def test_more_runs_when_it_is_asked_for(tmp_path, argument, counts):
    ran = run_suite(tmp_path, argument)
    assert {name: len(ran[name]) for name in {*counts, *ran}} == counts


@pytest.mark.thorough
def test_a_slice_adds_its_cases(tmp_path):
    ran = run_suite(tmp_path, f"--slice={zlib.crc32(b'test_it.py::test_slow') % N_SLICES}")
    assert ran["slow"] == [0]
    assert 3 < len(ran["many"]) < 12


@pytest.mark.thorough
def test_seeds_are_new_only_on_request_and_can_be_repeated(tmp_path):
    first, again, other = (run_suite(tmp_path, "--random", SPANPROOF_SEED=seed) for seed in "112")
    assert first == again
    assert first["drawn"] != other["drawn"]
    assert set(first["many"]).isdisjoint(other["many"])
    assert run_suite(tmp_path, SPANPROOF_SEED="1") == run_suite(tmp_path)
