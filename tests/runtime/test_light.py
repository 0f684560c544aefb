"""`record --light` writes nothing of libraries' primitives, and still explains their hangs."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.pythons import started, wait_for_report

import spanproof
from spanproof import Verdict

pytestmark = pytest.mark.integration

RECORD = ("-m", "spanproof", "record", "-o", "x.jsonl", "--deadlock-after", "0.2")
LIBRARY = """
import threading
class Part:
    def __init__(self):
        self.outer = threading.Lock()
        self.inner = threading.Lock()
        self.done = threading.Event()
"""
BEGIN = """
import sys, threading
sys.path.append("site-packages")
from library import Part
part = Part()
a, b = threading.Lock(), threading.Lock()
def take(first, second, between=int, before=int, after=int):
    before()
    with first:
        between()
        with second:
            pass
    after()
def start(*locks, **steps):
    threading.Thread(target=take, args=locks, kwargs=steps).start()
"""


def write(folder: Path, program: str) -> None:
    (folder / "site-packages").mkdir()
    (folder / "site-packages/library.py").write_text(LIBRARY)
    (folder / "app.py").write_text(BEGIN + program)


def check(folder: Path, program: str, *options: str) -> spanproof.Report:
    write(folder, program)
    subprocess.run(
        [sys.executable, *RECORD, *options, "app.py"], cwd=folder, check=True, timeout=100
    )
    return spanproof.check(folder / "x.jsonl", only=["deadlock"])


def test_an_order_that_was_left_out_gives_unknown(tmp_path: Path) -> None:
    program = "start(a, b, before=part.done.wait); start(b, a, after=part.done.set)"
    report = check(tmp_path, program, "--light")
    assert report.counts.keys() == {"deadlock.lock_order"}
    rest = spanproof.check(tmp_path / "x.jsonl", only="deadlock", fail_on="never")
    assert rest.verdict is Verdict.UNKNOWN
    text = (tmp_path / "x.jsonl").read_text()
    assert ("app.py:6#" in text, "library.py" in text) == (True, False)


@pytest.mark.extended
def test_a_cycle_through_a_library_s_lock_is_found(tmp_path: Path) -> None:
    write(
        tmp_path, "w = threading.Barrier(2).wait; start(a, part.outer, w); take(part.outer, a, w)"
    )
    with started(sys.executable, tmp_path, *RECORD, "--light", "app.py") as process:
        wait_for_report(process, tmp_path / "x.jsonl", lambda r: "deadlock.actual" in r.counts)


def test_without_it_the_locks_of_one_call_are_not_taken_for_one_class(tmp_path: Path) -> None:
    report = check(tmp_path, "start(part.outer, a); start(a, part.inner)")
    assert (report.verdict, dict(report.counts)) == (Verdict.HOLDS, {})
