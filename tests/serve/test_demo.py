"""`./run demo --live`: the running shop against the server."""

import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.server import clean_environment

from spanproof.serve.faults.reading import read_findings

pytestmark = pytest.mark.extended


def run_shop(store, faults):
    """The codes of the new findings that the server printed."""
    line = [sys.executable, "-m", "examples.shop", "--live", "--data", store, "--faults", faults]
    done = subprocess.run(
        line,
        cwd=Path(__file__).parents[2],
        env=clean_environment(),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    announced = [line.split() for line in done.stdout.splitlines() if line[:1].isdigit()]
    new = [words for words in announced if words[1:3] != ["not", "seen:"]]  # of an earlier run
    return sorted(words[2].removesuffix(":") for words in new)


def test_two_runs_into_one_store_give_the_findings_of_each(tmp_path):
    first = ["pattern.n_plus_one", "pattern.retry_storm", "propagation.lost", "status.origin"]
    assert run_shop(tmp_path, "n-plus-one,lost-context,retry-storm") == first
    assert run_shop(tmp_path, "clock") == ["skew.explained"]
    stored = [finding.code for finding in read_findings(tmp_path) if not finding.explained]
    assert sorted(stored) == sorted([*first, "skew.explained"])
