"""`dev --races` blames nobody for its own waits, and loses no proof if the user will not wait."""

import signal
import subprocess
import sys
from contextlib import suppress

import pytest
from tests.support.dev_runs import read_until

pytestmark = pytest.mark.integration

SCRIPT = sys.executable, "calling_itself.py"


def test_a_slow_fork_is_no_slow_code_and_hides_none(dev):
    """A POST forks before its span, and a GET at its write."""
    requests = "POST /quick", "POST /quick", "GET /quick", "POST /slow", "GET /slow"
    with dev(*SCRIPT, *requests, is_server=False, SLOW_FORKS="1") as session:
        session.read_report()
    found = [one for one in session.report["findings"] if one["code"].startswith("pattern.")]
    assert sorted((one["code"], one["evidence"]["operation"]) for one in found) == [
        ("pattern.gap", "GET /slow"),
        ("pattern.gap", "POST /slow"),
    ]


def has_index_on_trial(folder):
    with suppress(OSError):  # each run replaces the copy
        files = (path for path in folder.glob("spanproof-race-*/*") if path.is_file())
        return any(b"spanproof_cure" in path.read_bytes() for path in files)
    return False


@pytest.mark.extended
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_stop_during_the_trial_of_a_constraint_loses_no_proof(dev, tmp_path_factory, number):
    temporary = tmp_path_factory.mktemp("t")  # short enough to hold the copies
    with dev(*SCRIPT, "POST /once/1", is_server=False, TMPDIR=str(temporary)) as session:
        read_until(session.process, "Ctrl-C skips the rest")
        while not has_index_on_trial(temporary):
            with pytest.raises(subprocess.TimeoutExpired):
                session.process.wait(0.05)
        session.process.send_signal(number)
        [(code, _route)] = session.read_report()
    assert code == "guard_passed_twice"
    assert "constraint" not in session.out
    assert "raced only in part: you skipped it" in session.check["reason"]
