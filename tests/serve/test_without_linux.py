"""`dev`, `check`, `record` and the plugin on the branches for macOS, run on Linux."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support import dev_runs
from tests.support.dev_runs import read_until, running
from tests.support.paths import ROOT
from tests.support.server import PATIENCE_S
from tests.support.without_linux import make_python

from spanproof.serve.dev.descendants import Descendants, Process, select

pytestmark = pytest.mark.integration

on_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")


@pytest.mark.parametrize(
    ("orphan", "is_ours"),
    [
        (Process(7, 1, "then"), True),
        (Process(7, 1, "later"), False),  # another process has got its id
        (Process(7, 1, "later", is_marked=True), True),
    ],
)
def test_an_orphan_and_its_child_are_found_by_an_earlier_look_or_the_mark(orphan, is_ours):
    table = [Process(3, 7), Process(1, 0), Process(5, 1), Process(6, 5), Process(8, 1), orphan]
    found = [one.pid for one in select(table, 5, {"then"})]
    assert found == ([6, 7, 3] if is_ours else [6])


def test_a_parent_comes_before_its_descendants_however_they_are_found():
    table = [Process(2, 3, is_marked=True), Process(3, 4), Process(4, 5)]
    assert [one.pid for one in select(table, 5, ())] == [4, 3, 2]


@on_linux
def test_under_emulation_an_orphan_is_found_by_its_mark():
    """QEMU lets no process be a subreaper. The orphan lives until its input is closed."""
    descendants = Descendants(is_subreaper=False)
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    script = "exec 3<&0; cat <&3 >/dev/null & echo $!"
    with subprocess.Popen(["sh", "-c", script], env={"RUN": "1f"}, **pipes) as parent:
        orphan = int(parent.stdout.readline())
        parent.wait()
        descendants.mark = "RUN", "1"
        assert orphan not in descendants.find()
        descendants.mark = "RUN", "1f"
        assert orphan in descendants.find()


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    return str(make_python(tmp_path_factory.mktemp("venv")))


@pytest.fixture
def run(python, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(dev_runs, "DEV", [python, *dev_runs.DEV[1:]])
    return lambda *words: subprocess.run(
        [python, "-m", *map(str, words)],
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )


# Each keeps the pipes of `dev` open, so the test ends only when that process has.
ORPHANS = {
    "behind a script": "env -i sleep 300 & echo started >&2; wait",
    "a daemon": "setsid sh -c 'sleep 300 &'; echo started >&2; exec sleep 300",
}


@pytest.mark.extended
@on_linux
@pytest.mark.usefixtures("run")
@pytest.mark.parametrize(
    ("orphan", "number"),
    [
        ("behind a script", signal.SIGTERM),
        ("a daemon", signal.SIGTERM),
        ("a daemon", signal.SIGKILL),
    ],
)
def test_no_process_outlives_dev_and_a_stranger_does(orphan, number):
    with running("--", "sh", "-c", ORPHANS[orphan]) as process:
        read_until(process, "started")
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as stranger:
            os.kill(process.pid, number)
            errors = process.communicate(timeout=PATIENCE_S)[1]
        assert stranger.returncode == 0
    assert ("ended 1 process that the command had left" in errors) == (number == signal.SIGTERM)


LOOP = """
import sqlite3, sys, wsgiref.handlers
assert sys.platform == "darwin"
def application(environ, start):
    for n in range(20):
        database.execute("SELECT name FROM sqlite_master WHERE rootpage = ?", [n])
    start("200 OK", [])
    return []
database = sqlite3.connect(":memory:")
wsgiref.handlers.CGIHandler().run(application)
"""


@pytest.mark.extended
@on_linux
def test_dev_finds_a_loop(run, python, monkeypatch):
    monkeypatch.setenv("REQUEST_METHOD", "GET")
    Path("shop.py").write_text(LOOP)
    ended = run("spanproof", "dev", "--fail-on", "bug", "--", python, "shop.py")
    assert (ended.returncode, "warning" in ended.stderr) == (1, False), ended.stderr
    assert "20 queries" in ended.stdout
    assert "shop.py:6" in ended.stdout


DEADLOCK = """
import os, threading, time
first, second, both = threading.Lock(), threading.Lock(), threading.Barrier(2)
def take(one, other):
    with one:
        both.wait()
        with other:
            pass
threading.Thread(target=take, args=(first, second), name="helper", daemon=True).start()
take(second, first)
"""


@pytest.mark.extended
@on_linux
def test_record_explains_a_deadlock(run, python):
    Path("stuck.py").write_text(DEADLOCK)
    words = [python, "-m", "spanproof", "record", "--deadlock-after", "0.2", "stuck.py"]
    with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as process:
        try:
            read_until(process, "help: run spanproof check")
        finally:
            process.terminate()
    checked = run("spanproof", "check", "stuck.spans.jsonl")
    assert (checked.returncode, "deadlock.actual" in checked.stdout) == (1, True)
    assert "stuck.py:7" in checked.stdout


@pytest.mark.extended
@on_linux
def test_the_plugin_fails_a_test_with_a_loop(run):
    unused = "anyio", "schemathesis", "hypothesispytest", "cacheprovider"  # Trio needs kqueue
    options = [*(f"-pno:{name}" for name in unused), "--spanproof-instrument", "--spanproof-batch"]
    ended = run("pytest", *options, ROOT / "examples/pytest/small.py")
    assert "Seen in 2 tests" in ended.stdout, ended.stdout + ended.stderr
