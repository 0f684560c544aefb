"""A thread that dies is reported, and the advice for a wait that it should have ended works."""

from __future__ import annotations

from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.pythons import SECONDS_MAX, every_python, started, wait_for_report

import spanproof

pytestmark = pytest.mark.integration

RECORD = ("-m", "spanproof", "record", "-o", "x.jsonl", "--deadlock-after", "0.2")
PROGRAM = str(ROOT / "tests/data/items/dead_workers.py")
ADVICE = {
    **dict.fromkeys(
        ("callback", "one_worker", "two_workers", "executor", "process", "task"),
        "the worker goes on, and call task_done()",
    ),
    "full": "the consumer goes on",
    "event": "set() in a finally block",
    "item": "put a sentinel",
    "future": "set_exception()",
    "barrier": "abort()",
    "semaphore": "release the semaphore",
    "condition": "a flag that the waiter tests",
}


@pytest.mark.extended
@every_python
@pytest.mark.parametrize("case", ADVICE)
def test_the_advice_ends_the_hang(python: str, case: str, tmp_path: Path) -> None:
    file = tmp_path / "x.jsonl"
    with started(python, tmp_path, *RECORD, PROGRAM, case) as process:
        # Until the wait itself is written, the report has general advice for a standstill.
        wait_for_report(
            process,
            file,
            lambda r: any(ADVICE[case] in f.advice for f in r.findings) and "Refused" in r.text(),
        )
    report = spanproof.check(file, keep_going=True, only="deadlock")
    assert [ADVICE[case] in finding.advice for finding in report.findings] == [True], report.text()
    assert "Refused at dead_workers.py:24" in report.text()
    with started(python, tmp_path, PROGRAM, case, "fixed") as process:
        assert process.wait(SECONDS_MAX) == 0


DIES = """
import asyncio, sys, threading
def divide(): 1 / 0
async def fail(): raise KeyError
async def main(): await asyncio.gather(fail(), return_exceptions=True)
for name, target in ("a", divide), ("b", divide), ("c", sys.exit):
    thread = threading.Thread(target=target, name=name)
    thread.start()
    thread.join()
asyncio.run(main())
"""


@every_python
def test_a_death_is_reported_but_no_exit_or_awaited_error(python: str, tmp_path: Path) -> None:
    (tmp_path / "dies.py").write_text(DIES)
    with started(python, tmp_path, *RECORD, "dies.py") as process:
        assert process.wait(SECONDS_MAX) == 0
    report = spanproof.check(tmp_path / "x.jsonl")
    assert [(finding.code, finding.message) for finding in report.findings] == [
        ("deadlock.dead_thread", "a#2 and b#3 died of ZeroDivisionError at dies.py:3")
    ]
    assert report.text().startswith("failed: a thread died in dies")
