"""Four programs with a planted mistake each, diagnosed from their OTLP alone, and mended ones."""

from __future__ import annotations

import subprocess
import sys
import time
from pathlib import Path

import pytest
from tests.support.paths import ROOT

import spanproof
from spanproof.findings import Verdict
from spanproof.report.model import Report
from spanproof.runtime import locks
from spanproof.runtime.recorder import Recorder

pytestmark = pytest.mark.integration

EXAMPLES = ROOT / "examples" / "concurrency"
SECONDS_MAX = 300
OF_TIMES = {
    "lock.contention",
    "lock.convoy",
    "lock.starvation",
    "actor.starvation",
}  # true of a busy machine


def recorded(out: Path, *command: str, hangs: bool = False) -> Report:
    """The verdict on what `spanproof record` wrote; of a program that hangs, while it does."""
    arguments = ["record", "-o", str(out), *command]
    process = subprocess.Popen(
        [sys.executable, "-m", "spanproof", *arguments],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    )
    assert process.stderr is not None
    try:
        if hangs:
            assert any("7 open" in line for line in process.stderr)  # it may pause before, too
            report = spanproof.check(out)
            assert process.poll() is None
            return report
        assert process.wait(SECONDS_MAX) == 0
    finally:
        process.kill()
        process.communicate()
    return spanproof.check(out)


def test_a_deadlock_is_told_while_the_program_hangs(tmp_path):
    program = str(EXAMPLES / "deadlock.py")
    report = recorded(tmp_path / "x.jsonl", "--deadlock-after", "0.5", program, hangs=True)
    assert report.verdict is Verdict.VIOLATED
    (found,) = (f for f in report.findings if f.code == "deadlock.actual")
    assert [name.partition("#")[0] for name in found.evidence["members"]] == [
        "pay-bob",
        "pay-alice",
    ]
    assert [name.partition("#")[0] for name in found.evidence["victims"]] == ["MainThread"]
    stacks = found.evidence["stacks"]
    assert list(stacks) == [span.span_id for span in found.spans]
    assert all(stack[0] == f"{program}:18 in transfer" for stack in stacks.values())


def test_a_recording_in_memory_is_judged_within_the_program_that_makes_it():
    recorder = Recorder({"service.name": "bank"})
    tracer = recorder.get_tracer("bank")
    lock = locks.Lock(name="till", tracer=tracer)
    stuck = locks.Thread(
        target=lambda: lock.acquire() and lock.acquire(), daemon=True, tracer=tracer
    )
    stuck.start()
    while len(recorder.table(open=True)) < 3:
        time.sleep(0.001)
    report = spanproof.check(recorder.table(open=True), only="deadlock")
    assert report.counts == {"deadlock.actual": 1}
    assert [(i.path, i.format, i.spans) for i in report.inputs] == [("table", "arrow", 3)]
    lock.release()
    stuck.join()
    lock.release()
    assert spanproof.check(recorder.table(), only="deadlock").verdict is Verdict.HOLDS


def test_what_was_dropped_may_have_been_a_deadlock():
    recorder = Recorder(spans_max=4)
    lock = locks.Lock(tracer=recorder.get_tracer("bank"))
    for _ in range(3):
        with lock:
            pass
    assert recorder.dropped == 2
    report = spanproof.check(recorder.table(), only="deadlock,lock")
    assert [check.verdict for check in report.checks] == [Verdict.UNKNOWN] * 2


@pytest.mark.extended
@pytest.mark.parametrize(
    ("program", "options", "codes"),
    [
        ("lock_order.py", (), {"deadlock.predicted", "deadlock.lock_order"}),
        ("race.py", ("--memory", "total"), {"race.schedulable"}),
        (
            "restart_storm.py",
            (),
            {"actor.restart_storm", "actor.never_recovers", "actor.dead_letter"},
        ),
    ],
)
def test_a_planted_mistake_is_found(tmp_path, program, options, codes):
    report = recorded(tmp_path / "x.jsonl", *options, str(EXAMPLES / program))
    assert report.verdict is Verdict.VIOLATED
    assert set(report.counts) - OF_TIMES - {"status.origin"} == codes
    assert not [check for check in report.checks if check.verdict is Verdict.UNKNOWN]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("program", "options"),
    [
        ("deadlock.py", ()),
        ("lock_order.py", ()),
        ("race.py", ("--memory", "total")),
        ("restart_storm.py", ()),
    ],
)
def test_the_mended_program_is_clean(tmp_path, program, options):
    report = recorded(tmp_path / "x.jsonl", *options, str(EXAMPLES / program), "fixed")
    assert report.verdict is Verdict.HOLDS
    assert set(report.counts) <= OF_TIMES
