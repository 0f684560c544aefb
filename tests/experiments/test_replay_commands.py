"""Every replay command that is printed shows the same failure when it is run."""

import json
import re
import shlex
import shutil

import pytest
from tests.support.paths import ROOT

from spanproof.cli import main

pytestmark = pytest.mark.integration

OWN = "my protocols.py"


@pytest.fixture
def run(tmp_path, monkeypatch, capfd):
    """A command line → (its exit status, its output)."""
    monkeypatch.chdir(tmp_path)
    shutil.copy(ROOT / "tests/support/own_protocols.py", OWN)

    def run(line):
        words = shlex.split(line.removeprefix("spanproof ").replace("OWN", shlex.quote(OWN)))
        return main(words), capfd.readouterr().out

    return run


def commands(text):
    return re.findall(r"(?m)^(?:replay: | *)(spanproof run .*)$", text)


def violated(run, command):
    status, output = run(f"{command} --format json")
    assert status == 1, command
    return json.loads(output)["violated"]


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("explore two-phase-commit --stops 1", "commit.termination"),
        ("explore two-phase-commit --nodes 2 --stops 1 --crashes 1", "commit.termination"),
        ("explore two-phase-commit --mutant abort-after-yes --symmetry", "commit.atomicity"),
        ("explore OWN:LOCK", "one, at most"),
        ("explore OWN:BY_CODE", "consensus.agreement"),
        ("explore OWN:GAMBLE", "one, at most"),
        ("explore OWN:SPIN", "2 enters"),
        ("run OWN:LOCK --faults none", "one, at most"),
        ("run OWN:BY_CODE --faults none --strategy pct:2 --save=-a.json", "consensus.agreement"),
        ("run OWN:LOCK --strategy guided", "one, at most"),
        ("run OWN:SHOP --faults none", "one, at most"),  # JSON cannot hold its requests
        ("run paxos --mutant own-value --seed 1", "paxos.agreement"),
        ("run mutants abort-after-yes", "commit.atomicity"),
        ("run failures --protocols OWN:LOCK --models none --runs 1", "one, at most"),
        (
            "run failures --protocols two-phase-commit --models crash-stop --runs 10",
            "commit.termination",
        ),
    ],
)
def test_the_printed_command_fails_alike(run, line, code):
    (command,) = commands(run(line)[1])
    assert code in violated(run, command)


@pytest.mark.extended
def test_each_seed_of_a_sweep_has_a_command_that_fails(run):
    lines = run("run paxos --mutant own-value --seeds 0..5 --format json")[1].splitlines()
    failures = [each for each in map(json.loads, lines) if each["violated"]]
    assert len(failures) > 1
    for each in failures:
        assert set(each["violated"]) & set(violated(run, each["replay"]))


def test_the_certificate_of_flp_is_accepted(run):
    (command,) = commands(run("run flp --protocol paxos --nodes 2 --runs 1")[1])
    assert run(f"{command} --steps 1000")[1].startswith("accepted: no node decides")


def test_a_schedule_that_stops_early_proves_no_blocking(run, tmp_path):
    run("explore two-phase-commit --stops 1 --save blocked.json")
    schedule = json.loads((tmp_path / "blocked.json").read_text())
    del schedule["steps"][-1]
    (tmp_path / "blocked.json").write_text(json.dumps(schedule))
    status, output = run("run two-phase-commit --replay blocked.json")
    assert (status, "unknown commit.termination: not reached" in output) == (3, True)


def test_an_invariant_that_raises_is_unknown_and_one_that_holds_passes(run):
    assert run("run OWN:FIRST --faults none")[1].startswith("passed: 1 property holds")
    status, output = run("run OWN:FIRST --faults crash=5 --seeds 0..1")
    assert (status, "unknown third: the property raised IndexError" in output) == (3, True)
    assert "not checked: eventually 2 enters" in run("run OWN:SPIN --faults duration=10ms")[1]
