"""How `.ci/run` goes through its stages and sums them up, in a project whose commands are stubs."""

from __future__ import annotations

import os
import re
import shutil
import subprocess

import pytest
import yaml
from tests.support.paths import ROOT

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(not shutil.which("bash"), reason="needs bash"),
]


def run_ci(folder, *arguments, lint="true"):
    """Return the status and output of a run. In it, micromamba fails."""
    stubs = {
        "run": f'echo "ran $1" >&2; if [ "$1" = lint ]; then {lint}; fi',
        ".venv/bin/python": "true",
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
    status, output = run_ci(tmp_path, "lint", "demo")
    assert (status, "passed: lint demo\n" in output) == (0, True)


def test_an_ordinary_run_ends_at_the_first_failure(tmp_path):
    status, output = run_ci(tmp_path, "lint", "demo", lint="false")
    assert (status, "ran demo" in output) == (1, False)


def test_a_full_run_goes_on_and_says_how_to_repeat_what_failed(tmp_path):
    status, output = run_ci(tmp_path, "--all", "lint", "demo", lint="false")
    assert (status, "ran demo" in output) == (1, True)
    assert output.endswith("To repeat: SPANPROOF_SEED=7 .ci/run --all lint\n")


def test_a_stage_without_its_tools_does_not_count_as_passed(tmp_path):
    status, output = run_ci(tmp_path, "--all", "workflows", "demo")
    assert (status, "passed" in output) == (0, False)
    assert output.splitlines()[-1].startswith("not checked: the workflows")


def test_a_python_that_cannot_be_had_does_not_count_as_passed(tmp_path):
    status, output = run_ci(tmp_path, "pythons:3.0")
    assert (status, "passed" in output, "ran test" in output) == (0, False, False)
    assert output.splitlines()[-1].startswith("not checked: ")
    assert "on Python 3.0" in output.splitlines()[-1]


def test_ctrl_c_ends_the_whole_run(tmp_path):
    # Like pytest, the stub catches the signal, which reaches the whole group, and exits with 2.
    status, output = run_ci(
        tmp_path, "--all", "lint", "demo", lint="trap 'exit 2' INT; kill -INT 0"
    )
    assert (status, "ran demo" in output) == (130, False)


def test_an_unknown_stage_is_refused_before_anything_is_installed(tmp_path):
    status, output = run_ci(tmp_path, "--all", "nowhere")
    assert (status, "ran install" in output) == (2, False)
    assert "there is no stage 'nowhere'" in output


def test_each_stage_is_in_a_list_in_the_help_and_in_a_workflow(tmp_path):
    script, usage = (ROOT / ".ci/run").read_text("utf-8"), run_ci(tmp_path, "--help")[1]
    listed = []
    for name, workflow in (("USUAL", "ci"), ("EXTENDED", "everything")):
        listed += re.search(rf"^{name}=\((.*?)\)", script, re.MULTILINE | re.DOTALL)[1].split()
        jobs = yaml.safe_load((ROOT / f".github/workflows/{workflow}.yml").read_bytes())["jobs"]
        assert jobs["stage"]["strategy"]["matrix"]["stage"] == listed
    assert re.findall(r"^  (\w+)", usage, re.MULTILINE) == listed
    assert set(re.findall(r"^stage_(\w+)\(", script, re.MULTILINE)) == set(listed)
