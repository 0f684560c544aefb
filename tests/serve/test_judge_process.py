"""The judge's child process, and what restarts it."""

import os
import pickle
import signal
import sqlite3
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from queue import Queue

import pytest
from tests.support.judged_store import make_chain, make_options

from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.writer import StoreWriter
from spanproof.serve.faults.reading import read_findings
from spanproof.serve.judge import child, process

pytestmark = pytest.mark.integration

PATIENCE_S = 120
OPTIONS = make_options(only="status", quiet=0.01)
DYING = """
import pickle, sys
fatal = pickle.load(sys.stdin.buffer)[2]
if fatal is None:
    print('{"type": "Checking", "window": 5}\\n{"type": "Chec')
    sys.exit(9)
print('{"type": "Notice", "text": "skips %d"}' % fatal, flush=True)
sys.stdin.read()
"""


@pytest.fixture
def send(tmp_path):
    """Stores a trace that fails in the given service."""
    with closing(StoreWriter(tmp_path, Retention(), notify=print)) as writer:

        def send(trace, service):
            (data,) = make_chain(trace, [service], error="failed")
            writer.append("traces", data, read_outline("traces", data)).result(PATIENCE_S)

        yield send


@pytest.mark.extended
@pytest.mark.skipif(os.name != "posix", reason="sends signals")
def test_a_killed_child_is_replaced_and_repeats_nothing(tmp_path, send):
    findings, lines = Queue(), Queue()
    judge = process.JudgeProcess(tmp_path, OPTIONS, findings.put, lines.put)
    judge.start()
    try:
        send(1, "a")
        assert findings.get(timeout=PATIENCE_S).services == ["a"]
        assert os.getpriority(os.PRIO_PROCESS, judge.pid) >= min(os.nice(0) + 10, 19)
        os.kill(judge.pid, signal.SIGINT)
        send(2, "b")
        assert findings.get(timeout=PATIENCE_S).services == ["b"]
        os.kill(judge.pid, signal.SIGKILL)
        send(3, "c")
        assert "signal 9" in lines.get(timeout=PATIENCE_S)
        assert findings.get(timeout=PATIENCE_S).services == ["c"]
        assert (judge.status().running, judge.status().restarts) == (True, 1)
    finally:
        judge.stop()
    assert (judge.status().running, len(read_findings(tmp_path))) == (False, 3)
    assert (findings.empty(), lines.empty()) == (True, True)


def test_only_one_child_has_its_turn(tmp_path):
    with ThreadPoolExecutor(1) as pool:
        with closing(child._wait_for_turn(tmp_path)):
            successor = pool.submit(lambda: child._wait_for_turn(tmp_path).close())
            other = sqlite3.connect(tmp_path / "findings" / "lock", timeout=0)
            with closing(other), pytest.raises(sqlite3.OperationalError, match="locked"):
                other.execute("BEGIN EXCLUSIVE")
            assert not successor.done()
        successor.result(PATIENCE_S)


def test_a_child_that_waits_for_its_predecessor_ends_with_its_pipe(tmp_path, send):
    send(1, "a")
    with closing(child._wait_for_turn(tmp_path)):
        task = pickle.dumps((tmp_path, OPTIONS, None))
        ended = subprocess.run(
            process._COMMAND, input=task, capture_output=True, timeout=PATIENCE_S, check=True
        )
    assert (ended.stdout, ended.stderr, read_findings(tmp_path)) == (b"", b"", [])


@pytest.mark.extended
def test_the_third_death_in_a_window_has_it_skipped(tmp_path, monkeypatch):
    monkeypatch.setattr(process, "_COMMAND", (sys.executable, "-c", DYING))
    monkeypatch.setattr(process, "_PAUSE_S_MIN", 0.001)
    lines = Queue()
    judge = process.JudgeProcess(tmp_path, OPTIONS, print, lines.put)
    judge.start()
    try:
        received = [lines.get(timeout=PATIENCE_S) for _ in range(4)]
    finally:
        judge.stop()
    ending = "the checking process ended with status 9; restarting it in {} s"
    assert received == [*map(ending.format, (0.001, 0.002, 0.004)), "skips 5"]
