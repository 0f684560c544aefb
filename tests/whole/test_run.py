"""`./run`, in a checkout whose installers and tools are stubs that note how they were called."""

from __future__ import annotations

import ast
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from running import demos
from tests.support.paths import ROOT

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(sys.platform == "win32", reason="the stubs are scripts for sh"),
]

OLD_FILES = ("run", "running/__init__.py", "running/system.py", "running/usage.py")
STUB = """#!/bin/sh
case "$1 $2" in "-c "* | "-m running") exec {python} "$@" ;; esac
call="${{0##*/}} $*"
echo "$call" >>calls
case $call in {cases} esac
"""


class Checkout:
    def __init__(self, folder):
        self.folder = folder
        for name in (
            "run",
            "pyproject.toml",
            "examples/shop/options.py",
            "examples/shop/faults.py",
        ):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, folder / name)
        shutil.copytree(ROOT / "running", folder / "running")
        (folder / "building").mkdir()
        (folder / ".venv/bin").mkdir(parents=True)
        self.stub()

    def stub(self, cases=""):
        """`cases` are branches of sh's `case`, which say what the tools do."""
        for name in ("python", "pip", "uv", "spanproof", "ruff", "mypy", "lint-imports"):
            path = self.folder / ".venv/bin" / name
            path.write_text(STUB.format(python=shlex.quote(sys.executable), cases=cases))
            path.chmod(0o755)

    def start(self, *arguments, python=sys.executable, **variables):
        (self.folder / "calls").write_text("")
        return subprocess.Popen(
            [python, self.folder / "run", *arguments],
            env={"PATH": ""} | variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            start_new_session=True,
        )

    def run(self, *arguments, **options):
        with self.start(*arguments, **options) as process:
            self.output = process.stdout.read()
        return process.returncode

    def calls(self, pattern=""):
        lines = (self.folder / "calls").read_text().splitlines()
        return [line for line in lines if re.search(pattern, line)]


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path / "a clone")


def test_only_what_has_changed_is_installed_again(checkout):
    assert checkout.run("install", "shop") == 0
    assert len(checkout.calls(r"--no-deps -e \.$")) == 1
    assert len(checkout.calls("^uv pip install .* --compile -r")) == 1
    assert checkout.run("install", "shop") == 0
    assert checkout.calls() == []

    (checkout.folder / "building/call.c").write_text("new")
    assert checkout.run("install", "shop") == 0
    assert checkout.calls() == checkout.calls(r"-e \.$") != []

    assert checkout.run("install", "shop", "docs", PIP_CONSTRAINT="my lock") == 0
    assert checkout.calls("^uv .* --constraints my lock --quiet --no-compile -r")
    assert not checkout.calls(r"-e \.$")
    wanted = (checkout.folder / ".venv/.wanted").read_text()
    assert ("sphinx" in wanted, "flask" in wanted) == (True, False)


@pytest.mark.parametrize(
    ("cases", "by_uv", "by_pip"),
    [
        ("", 1, 0),
        ("uv*) exit 1 ;;", 1, 1),
        ("*config*) echo \"global.index-url='mine'\" ;;", 0, 1),
    ],
)
def test_pip_installs_if_uv_fails_or_would_use_another_index(checkout, cases, by_uv, by_pip):
    checkout.stub(cases)
    assert checkout.run("install", "shop") == 0
    assert len(checkout.calls("^uv .* -r ")) == by_uv
    assert len(checkout.calls("^python -m pip .* -r ")) == by_pip


@pytest.mark.parametrize(("step", "marker"), [("-e", ".built-from"), ("-r", ".has-shop")])
def test_a_failed_step_shows_its_output_and_is_not_noted_as_done(checkout, step, marker):
    checkout.stub(f"*' {step} '*) echo no space; exit 7 ;; *) echo chatter ;;")
    assert checkout.run("install", "shop") == 7
    assert checkout.output.endswith("no space\n")
    assert "chatter" not in checkout.output
    assert not (checkout.folder / ".venv" / marker).exists()


def test_ctrl_c_lets_the_installer_clean_up_and_starts_no_other(checkout):
    waiting = "trap 'echo cleaned >>calls; exit 1' INT; echo compiled 1 of 9; while :; do :; done"
    checkout.stub(f"uv*) {waiting} ;;")
    with checkout.start("demo") as process:
        assert any("compiled 1 of 9" in line for line in process.stdout)
        os.killpg(process.pid, signal.SIGINT)
        assert "Traceback" not in process.stdout.read()
    assert process.returncode == -signal.SIGINT
    assert checkout.calls("cleaned")
    assert not checkout.calls("^python .*( -r |examples)")


@pytest.mark.extended
@pytest.mark.parametrize(("of_check", "of_demo"), [(0, 0), (1, 0), (3, 0), (2, 2)])
def test_the_demo_fails_only_if_the_check_cannot_run(checkout, of_check, of_demo):
    checkout.stub(f"spanproof*) exit {of_check} ;;")
    assert checkout.run("demo", "crash") == of_demo
    assert checkout.calls("^spanproof check .demo/crash.jsonl.gz$")


def test_the_faults_come_first_and_live_may_precede_them():
    choose = demos.choose_shop_options
    assert choose("--visits", "2") == ("--faults", demos.USUAL_FAULTS, "--visits", "2")
    assert choose("--live", "slow") == ("-o", ".demo/slow", "--faults", "slow", "--live")


@pytest.mark.extended
@pytest.mark.parametrize(
    ("arguments", "says"),
    [
        ("demo clok", "unknown fault 'clok'"),
        ("demo race now", "run: ./run demo race takes no further argument"),
        ("install shops", "run: the extras are serve, shop, test, lint, docs, peers and spark"),
        ("docs --serve http", "usage: ./run demo"),
        ("", "usage: ./run demo"),
    ],
)
def test_a_wrong_argument_is_refused_before_anything_is_installed(checkout, arguments, says):
    assert checkout.run(*arguments.split()) == 2
    assert says in checkout.output
    assert checkout.calls() == []


def test_the_tests_get_their_arguments_and_give_the_status(checkout):
    (checkout.folder / ".venv").rename(checkout.folder / "other")
    (checkout.folder / ".venv").symlink_to("other")
    checkout.stub('*pytest*) echo "[$SPANPROOF_VENV] $0"; exit 5 ;;')
    assert checkout.run("test", "-k", "a or b", SPANPROOF_VENV="other") == 5
    assert checkout.calls("pytest") == ["python -m pytest -n auto --dist worksteal -k a or b"]
    assert checkout.output.endswith("[] other/bin/python\n")


@pytest.mark.extended
@pytest.mark.parametrize(
    ("python", "says"), [("/usr/bin/false", "is older than Python 3.11"), ("absent", "cannot run")]
)
def test_an_unfit_python_is_refused_unless_the_environment_exists(checkout, python, says):
    assert checkout.run("build", PYTHON=python) == 0
    shutil.rmtree(checkout.folder / ".venv")
    assert checkout.run("build", PYTHON=python) == 2
    assert says in checkout.output
    assert checkout.run("--help", PYTHON=python, PYTHONIOENCODING="ascii") == 0
    assert "./run demo [FAULT,...]" in checkout.output


@pytest.mark.parametrize("name", OLD_FILES)
def test_what_looks_for_a_newer_python_has_the_syntax_of_3_6(name):
    source = (ROOT / name).read_text("utf-8")
    ast.parse(source, feature_version=(3, 6))
    assert "__future__" not in source


def test_outside_linux_the_race_is_shown_as_a_recording(monkeypatch, capsys):
    commands = []
    monkeypatch.setattr(demos, "prepare", lambda *_: None)
    monkeypatch.setattr(demos, "become", lambda *command: commands.append(command[1]))
    for platform in ("linux", "darwin", "win32"):
        monkeypatch.setattr(sys, "platform", platform)
        demos.demo("race")
        assert ("needs Linux" in capsys.readouterr().out) == (platform != "linux")
    assert commands == ["dev", "check", "check"]


@pytest.mark.extended
@pytest.mark.skipif(sys.platform != "linux", reason="replays need Linux")
def test_the_recorded_race_is_what_the_example_gives_now(tmp_path):
    """If not: `examples/races/record.sh`."""

    def check(path):
        command = [sys.executable, "-m", "spanproof", "check", "--only", "replay", path]
        report = subprocess.check_output([*command, "--fail-on", "never"], cwd=ROOT, text=True)
        return re.sub(r"trace \w+, span \w+", "", report)

    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    script = ROOT / "examples/races/record.sh"
    subprocess.run([script, tmp_path / "new.jsonl"], env=os.environ | {"PATH": path}, check=True)
    shipped = check(demos.RECORDED_RACE)
    assert "POST 127.0.0.1/charges is sent 2 times instead of 1" in shipped
    assert shipped == check(tmp_path / "new.jsonl")
