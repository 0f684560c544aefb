"""Programs that hang, under `record`: `check` names the cause while they do, and after Ctrl-C."""

from __future__ import annotations

import re
import shlex
import signal
import sys
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.pythons import (
    SECONDS_MAX,
    every_python,
    interrupt,
    started,
    wait_for_report,
)
from tests.support.transcript import Folder

import spanproof
from spanproof import Report, Verdict

pytestmark = pytest.mark.integration

PROGRAMS = ROOT / "tests/data/hanging"
PROVED, POSSIBLE = "deadlock.actual", "deadlock.standstill"
CASES = {  # code, kind, and what the text says
    "lock_over_socket": (POSSIBLE, "lock_held", r"on a socket in recv\S+ at \S+:13"),
    "polled_join": (POSSIBLE, "open_stdin", r"converter#2 waits for child process python"),
    "empty_pool": (POSSIBLE, "pool_empty", r"ann#2 and bob#3 hold a permit, taken at \S+:10"),
    "waits_for_a_signal": (POSSIBLE, "no_signal", r"waits for event \S+ at \S+:8"),
    "with_time_outs": (POSSIBLE, r"lock_\w*cycle", r"waits .* with a time-out"),
    "dead_consumer": (PROVED, "helper_ended", r"consumer#2 .* with ZeroDivisionError at \S+:11"),
    "nested_jobs": (PROVED, "executor_cycle", r"result of thumbnail\(\) at \S+:13 in gallery"),
    "blocked_loop": (PROVED, "blocked_loop", r"second#4 blocks its event loop.* first#3 took"),
    "own_loop": (PROVED, "blocked_loop", r"reports_0#3 waits for the result of coroutine lookup"),
    "unwoken": (PROVED, "unwoken_loop", r"feeder#3 ended the wait at \S+:13"),
    "early_notify": (PROVED, "lost_wakeup", r"announcer#2 notified at \S+:10, before the wait"),
    "second_connection": (PROVED, "pool_cycle", r"MainThread#1 and other#2 got past that wait"),
    "held_at_fork": (PROVED, "forked_lock", r"rotator#2 held when the process forked .*:11"),
    "beside_work": (POSSIBLE, "no_signal", r"beside_work\S+ was never set"),
    "forgets_task_done": (PROVED, "task_done", r"at \S+:17 in <module>, but the queue is empty"),
    "crossed_sends": (PROVED, "no_signal", r"left#3 waits on a channel at \S+:9 in exchange"),
    "job_in_a_thread": (PROVED, "no_signal", r"result of wait_for_approval\(\) from asyncio_0#3"),
}  # fmt: skip


def says(report: Report, code: str, kind: str, pattern: str) -> bool:
    kinds = " ".join(f.evidence.get("kind", "") for f in report.findings if "kind" in f.evidence)
    told = re.fullmatch(kind, kinds) and re.search(pattern, report.text())
    return report.verdict is Verdict.VIOLATED and code in report.counts and bool(told)


def recording(name: str, *options: str) -> tuple[str, ...]:
    return ("-m", "spanproof", "record", "-o", "x.jsonl", *options, str(PROGRAMS / f"{name}.py"))


def test_every_program_is_a_case() -> None:
    assert {path.stem for path in PROGRAMS.glob("*.py")} == set(CASES)


@pytest.mark.extended
@every_python
@pytest.mark.parametrize("name", CASES)
def test_the_cause_is_named(python: str, name: str, tmp_path: Path) -> None:
    with started(python, tmp_path, *recording(name, "--deadlock-after", "0.2")) as process:
        wait_for_report(process, tmp_path / "x.jsonl", lambda report: says(report, *CASES[name]))
        interrupt(process)
    assert "/spanproof/" not in (tmp_path / "err").read_text().replace(str(ROOT / "tests"), "")
    report = spanproof.check(tmp_path / "x.jsonl", keep_going=True)
    assert says(report, *CASES[name]), report
    assert "joined is missing" not in report.text()  # an interrupted wait is no lost span
    assert report.findings[0].evidence["members"][0] in report.html()


@pytest.mark.extended
def test_it_needs_no_option_and_outlasts_sigterm(tmp_path: Path) -> None:
    with started(sys.executable, tmp_path, *recording("empty_pool")) as process:
        wait_for_report(
            process, tmp_path / "x.jsonl", lambda report: "deadlock.standstill" in report.counts
        )
        process.terminate()
        assert process.wait(SECONDS_MAX) == -15
    assert not (tmp_path / "err").read_text()
    assert "before SIGTERM" in spanproof.check(tmp_path / "x.jsonl").text()
    assured = Folder(tmp_path).run("spanproof check --recording complete x.jsonl")
    assert (assured.status, "when it ended" in assured.out) == (1, False)
    assert (
        spanproof.check(tmp_path / "x.jsonl", ignore="deadlock.standstill").verdict is Verdict.HOLDS
    )


WORKS_FOR_EVER = """
import os, signal, sys, threading
for round in range(10**9):
    with threading.Lock():
        if round == 10:
            os.kill(os.getpid(), int(sys.argv[1]))
"""


@pytest.mark.extended
@pytest.mark.parametrize(
    ("number", "said"),
    [
        (signal.SIGINT, "MainThread#1 runs at program.py:6"),
        (signal.SIGKILL, "the program had not ended"),
    ],
)
def test_a_program_that_was_ended_at_work_does_not_pass(
    number: int, said: str, tmp_path: Path
) -> None:
    (tmp_path / "program.py").write_text(WORKS_FOR_EVER)
    command = ("-m", "spanproof", "record", "-o", "x.jsonl", "program.py", str(int(number)))
    with started(sys.executable, tmp_path, *command) as process:
        assert process.wait(SECONDS_MAX) == -number
    report = spanproof.check(tmp_path / "x.jsonl")
    assert (report.verdict, said in report.text()) == (Verdict.UNKNOWN, True), report


GOES_ON = """
import pathlib, threading, time
def slow():
    while b"spanproof.standstill" not in pathlib.Path("x.jsonl").read_bytes():
        time.sleep(0.1)
thread = threading.Thread(target=slow)
thread.start()
threading.Thread(target=threading.Event().wait, daemon=True).start()  # nor is one that is left
thread.join()
"""


@pytest.mark.extended
def test_a_standstill_that_ends_by_itself_is_no_finding(tmp_path: Path) -> None:
    (tmp_path / "slow.py").write_text(GOES_ON)
    command = ("-m", "spanproof", "record", "-o", "x.jsonl", "--deadlock-after", "0.2", "slow.py")
    with started(sys.executable, tmp_path, *command) as process:
        assert process.wait(SECONDS_MAX) == 0
    report = spanproof.check(tmp_path / "x.jsonl")
    assert (report.verdict, report.counts) == (Verdict.HOLDS, {})


@pytest.mark.extended
def test_the_tutorial_leads_to_the_line_in_three_commands(tmp_path: Path) -> None:
    page = (ROOT / "docs/hangs.md").read_text("utf-8")
    steps = re.findall(r"## \d\. .*?```text\n\$ (.*?)\n(.*?)```", page, re.DOTALL)
    (record, said), *others = steps
    folder = Folder(tmp_path)
    with started(sys.executable, tmp_path, "-m", *shlex.split(record)) as process:
        wait_for_report(
            process,
            tmp_path / "hang.jsonl",
            lambda _report: said.strip("…\n") in (tmp_path / "err").read_text(),
        )
        interrupt(process)
    assert len(others) == 2
    for command, shown in others:
        answer = " ".join(re.sub(r"\d+ (span|trace)", r"\1", folder.run(command).out).split())
        for part in re.sub(r"\d+ (span|trace)", r"\1", shown).split("…"):
            assert " ".join(part.split()) in answer


DROPS_OBJECTS = """
import asyncio, gc, os, signal, threading, time, weakref
from concurrent.futures import Future
gc.disable()
class Thing: pass
def wait_until_seen():
    size = os.path.getsize("err")
    while os.path.getsize("err") == size:
        time.sleep(0.5)
def expect_death(reference):  # a look that is under way may still hold it
    while reference() is not None:
        time.sleep(0.01)
async def blocks_loop():
    thing = Thing()
    wait_until_seen()
    return weakref.ref(thing)
async def has_variables_read():
    thing = Thing()
    reference, done = weakref.ref(thing), asyncio.get_running_loop().create_future()
    def wake():
        wait_until_seen()
        done.get_loop().call_soon_threadsafe(done.set_result, None)
    threading.Thread(target=wake).start()
    await done
    try:
        raise ValueError
    except ValueError as error:
        Future().set_exception(error)  # the variables of the failed function are searched
    del thing
    expect_death(reference)
def fails():
    future = Future()
    future.set_exception(ValueError(thing := Thing()))
    return weakref.ref(thing)
def is_interrupted():
    thing = Thing()
    signal.signal(signal.SIGINT, lambda *_: None)
    signal.raise_signal(signal.SIGINT)
    return weakref.ref(thing)
expect_death(asyncio.run(blocks_loop()))
asyncio.run(has_variables_read())
expect_death(fails())
expect_death(is_interrupted())
"""


@every_python
def test_objects_that_were_looked_at_die_without_the_collector(python: str, tmp_path: Path) -> None:
    (tmp_path / "drop.py").write_text(DROPS_OBJECTS)
    command = ("-m", "spanproof", "record", "-o", "x.jsonl", "--deadlock-after", "0.2", "drop.py")
    with started(python, tmp_path, *command) as process:
        assert process.wait(SECONDS_MAX) == 0, (tmp_path / "err").read_text()
