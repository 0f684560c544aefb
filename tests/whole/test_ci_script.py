"""How `.ci/run` goes through its stages and sums them up, in a project whose commands are stubs."""

from __future__ import annotations

import os
import shutil
import subprocess

import pytest
from tests.support.paths import ROOT

pytestmark = pytest.mark.skipif(not shutil.which("bash"), reason="needs bash")


def run_ci(folder, *arguments, lint="true"):
    """Return the status and output of a run whose plan is lint and demo; micromamba fails."""
    stubs = {
        "run": f'echo "ran $1" >&2; if [ "$1" = lint ]; then {lint}; fi',
        ".venv/bin/python": "echo 'stages=(lint demo) thorough=(tests) reason=test slice=0'"
        " oldest_python=3.0.0",
        ".venv/bin/micromamba": "false",
    }
    shutil.copytree(ROOT / ".ci", folder / ".ci")
    (folder / ".venv/bin").mkdir(parents=True)
    for name, script in stubs.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    path = f"{folder}/.venv/bin:{os.environ['PATH']}"
    run = subprocess.run(
        [folder / ".ci/run", *arguments],
        env=os.environ | {"PATH": path, "SPANPROOF_SEED": "7"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
        check=False,
    )
    return run.returncode, run.stdout


def test_a_run_names_the_stages_that_passed(tmp_path):
    status, output = run_ci(tmp_path)
    assert (status, "passed: lint demo\n" in output) == (0, True)


def test_an_ordinary_run_ends_at_the_first_failure(tmp_path):
    status, output = run_ci(tmp_path, lint="false")
    assert (status, "ran demo" in output) == (1, False)


def test_a_full_run_goes_on_and_says_how_to_repeat_what_failed(tmp_path):
    status, output = run_ci(tmp_path, "--all", lint="false")
    assert (status, "ran demo" in output) == (1, True)
    assert output.endswith("To repeat: SPANPROOF_SEED=7 .ci/run --all lint\n")


def test_a_stage_without_its_tools_does_not_count_as_passed(tmp_path):
    status, output = run_ci(tmp_path, "--all", "workflows", "demo")
    assert (status, "passed" in output) == (0, False)
    assert output.splitlines()[-1].startswith("not checked: the workflows")


@pytest.mark.parametrize("stage", ["credentials", "pythons:3.0"])
def test_a_python_that_cannot_be_had_does_not_count_as_passed(tmp_path, stage):
    status, output = run_ci(tmp_path, "--all", stage)
    assert (status, "passed" in output, "ran test" in output) == (0, False, False)
    assert output.splitlines()[-1].startswith("not checked: ")
    assert "on Python 3.0" in output.splitlines()[-1]


def test_ctrl_c_ends_the_whole_run(tmp_path):
    # Like pytest, the stub catches the signal, which reaches the whole group, and exits with 2.
    status, output = run_ci(tmp_path, "--all", lint="trap 'exit 2' INT; kill -INT 0")
    assert (status, "ran demo" in output) == (130, False)


def test_an_unknown_stage_is_refused_before_anything_is_installed(tmp_path):
    status, output = run_ci(tmp_path, "--all", "long:nowhere")
    assert (status, "ran install" in output) == (2, False)
    assert "there is no stage 'long:nowhere'" in output
