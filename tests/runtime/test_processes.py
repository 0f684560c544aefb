"""Programs of several processes under `record`: `check` names the cause, and proves no more."""

from __future__ import annotations

import fcntl
import re
import sys
from functools import partial
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.pythons import SECONDS_MAX, every_python, interrupt, started, wait_for_report
from tests.support.transcript import Folder

import spanproof
from spanproof import Report, Verdict

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(sys.platform != "linux", reason="needs /proc"),
]

PROGRAM = ROOT / "tests/data/processes/programs.py"
RECORD = ("-m", "spanproof", "record", "-o", "x.jsonl", "--deadlock-after", "0.2", str(PROGRAM))
PLACES = {
    line.partition("  # ")[2]: rf"programs\.py:{number}\b"
    for number, line in enumerate(PROGRAM.read_text().splitlines(), 1)
}
ACTUAL, UNKNOWN = "deadlock.actual", "deadlock.standstill"
CASES = {  # the code, the fact or else the kind, and the text; @name is the line with that comment
    "crossed_locks": (ACTUAL, "lock_cycle", "@second .* process helper .* took at @first"),
    "crossed_in_manager": (ACTUAL, "lock_cycle", "which MainThread#1 took at @first"),
    "lock_with_time_out": (UNKNOWN, "lock_join_cycle", "with a time-out at @take"),
    "killed_holder": (ACTUAL, "holder_died", "helper .* died of SIGKILL"),
    "forgotten_permit": (ACTUAL, "ended_holding", "took a permit at @take"),
    "missing_party": (ACTUAL, "peer_died", "barrier .* KeyError at @fail"),
    "join_before_get": (ACTUAL, "unread_queue", "at exit until its queue is read"),
    "slow_producer": (UNKNOWN, "waiting", "helper .* sleeps at @rest"),
    "unpicklable_item": (ACTUAL, "item_lost", "dropped an item"),
    "unclosed_end": (ACTUAL, "own_write_end", "only its own process"),
    "killed_worker": (ACTUAL, "job_lost", "PoolWorker.* died of SIGKILL"),
    "unreadable_result": (ACTUAL, "handler_failed", "result handler .* KeyError at @fail"),
    "job_needs_lock": (ACTUAL, "lock_join_cycle", "result from a process pool"),
    "lost_executor": (ACTUAL, "thread_lost", "uploads_0#2 did not survive the fork"),
    "full_stdout": (ACTUAL, "unread_pipe", "head .* full pipe, its stdout"),
    "watched_child": (UNKNOWN, "unread_pipe", "no stacks were recorded of process head"),
    "open_stdin": (ACTUAL, "open_stdin", "process tr .* its stdin"),
    "full_in_asyncio": (ACTUAL, "unread_pipe", "task export#2 waits for child process head"),
    "crossed_filelocks": (ACTUAL, "lock_cycle", "lock on a at @second .* took at @first"),
    "two_writers": (UNKNOWN, "transaction", "shop.db .* began a transaction at @insert"),
}  # fmt: skip
VARIANTS = {
    "crossed_beside_work": (ACTUAL, "lock_cycle", "each other at @second"),
    "join_under_lock": (ACTUAL, "lock_join_cycle", "@hold in hold, which MainThread#1 took"),
    "lock_as_signal": (UNKNOWN, "self_deadlock", "sleeps at @rest"),
    "slow_holder": (UNKNOWN, "lock_held", "while MainThread#1 sleeps"),
    "killed_sleeper": (ACTUAL, "sleeper_died", "SIGKILL"),
    "no_sentinel": (ACTUAL, "no_item", "@consume"),
    "no_task_done": (ACTUAL, "task_done", "the queue is empty"),
    "waits_at_exit": (ACTUAL, "no_item", "@consume.* blocks MainThread#1"),
    "empty_managed_queue": (ACTUAL, "no_item", "@consume"),
    "dead_producer": (ACTUAL, "peer_died", "@consume.* SIGKILL"),
    "both_receive": (ACTUAL, "pipe_cycle", "while process helper"),
    "exiting_worker": (ACTUAL, "job_lost", "exited with status 3"),
    "failing_initializer": (UNKNOWN, "initializer_failed", "KeyError at @fail"),
    "unreadable_job": (ACTUAL, "unpickling_failed", "KeyError at @fail"),
    "terminated_pool": (ACTUAL, "pool_terminated", "terminated"),
    "waiting_callback": (ACTUAL, "own_pool", "_handle_results"),
    "nested_thread_pool": (ACTUAL, "own_pool", "<lambda>"),
    "slow_job": (UNKNOWN, "waiting", "PoolWorker.* sleeps at @rest"),
    "slow_futures": (UNKNOWN, "waiting", "sleeps at @rest in rest; this blocks MainThread#1"),
    "lost_consumer": (ACTUAL, "thread_lost", "sender#2 did not survive the fork at @fork"),
    "lost_pool": (ACTUAL, "thread_lost", "did not survive the fork"),
    "unrelated_thread": (ACTUAL, "no_item", "@consume"),
    "full_stderr": (ACTUAL, "unread_pipe", "the stdout of child .* full pipe, its stderr"),
    "full_both_ways": (ACTUAL, "unread_pipe", "the stdin of child .* full pipe, its stdout"),
    "polled_child": (UNKNOWN, "slow_reader", "while process head .* full pipe"),
    "inherited_stdin": (UNKNOWN, "inherited_pipe", "helper .* inherited the write end"),
    "background_grandchild": (UNKNOWN, "inherited_pipe", "sleep .* inherited the write end"),
    "slow_child": (UNKNOWN, "unrecorded", "while process sleep .* sleeps"),
    "stopped_child": (UNKNOWN, "stopped", "stopped by a signal"),
    "crossed_files": (ACTUAL, "lock_cycle", "took at @locked"),
    "join_under_lockf": (ACTUAL, "lock_join_cycle", "took at @locked"),
    "file_locked_twice": (ACTUAL, "file_locked_twice", "which it took"),
    "inherited_file": (UNKNOWN, "inherited_lock", "helper .* inherited the locked file"),
    "open_cursor": (UNKNOWN, "transaction", "cursor unfinished .* @connect"),
}
SPAWNED = {"writer_joins": (UNKNOWN, "transaction", "MainThread#1 began a transaction at @insert")}
EXPECTED = CASES | VARIANTS | SPAWNED


def matches(expected: tuple[str, str, str], report: Report) -> bool:
    code, kind, pattern = expected
    assert code == ACTUAL or ACTUAL not in report.counts, report.text()
    found = [one for one in report.findings if one.code in (ACTUAL, UNKNOWN)]
    if [(f.code, f.evidence.get("fact", f.evidence["kind"])) for f in found] != [(code, kind)]:
        return False
    text = "\n".join((found[0].message, *found[0].details))
    is_placed = re.findall(r"(\S+):\d+", found[0].message)[:1] == [PROGRAM.name]
    return is_placed and bool(re.search(re.sub(r"@(\w+)", lambda at: PLACES[at[1]], pattern), text))


def expect(folder: Path, name: str, method: str, python: str = sys.executable) -> None:
    with started(python, folder, *RECORD, name, method) as process:
        wait_for_report(process, folder / "x.jsonl", partial(matches, EXPECTED[name]))


@pytest.mark.extended
@pytest.mark.parametrize(
    "name", [*CASES, *(pytest.param(name, marks=pytest.mark.extended) for name in VARIANTS)]
)
def test_the_cause_is_named(name: str, tmp_path: Path) -> None:
    expect(tmp_path, name, "fork")
    assert "MainThread#1" in spanproof.check(tmp_path / "x.jsonl", keep_going=True).html()


@every_python
@pytest.mark.parametrize(
    ("name", "method"), [("writer_joins", "spawn"), ("dead_producer", "forkserver")]
)
def test_other_start_methods(python: str, name: str, method: str, tmp_path: Path) -> None:
    expect(tmp_path, name, method, python)


@pytest.mark.extended
def test_a_cycle_outlasts_ctrl_c_and_is_drawn(tmp_path: Path) -> None:
    is_found = partial(matches, CASES["crossed_locks"])
    with started(sys.executable, tmp_path, *RECORD, "crossed_locks", "spawn") as process:
        wait_for_report(process, tmp_path / "x.jsonl", is_found)
        interrupt(process)
    assert is_found(spanproof.check(tmp_path / "x.jsonl"))
    assert "spanproof/runtime" not in (tmp_path / "err").read_text()
    assert "programs.py" in Folder(tmp_path).run("spanproof draw --threads x.jsonl").out


@pytest.mark.extended
def test_a_holder_outside_the_program_may_release_its_lock(tmp_path: Path) -> None:
    is_found = partial(matches, (UNKNOWN, "held_outside", "not part of the recording"))
    with (tmp_path / "a").open("w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        with started(sys.executable, tmp_path, *RECORD, "file_locked_twice", "fork") as process:
            wait_for_report(process, tmp_path / "x.jsonl", is_found)


@pytest.mark.parametrize("method", ["fork", pytest.param("forkserver", marks=pytest.mark.extended)])
def test_idle_and_killed_workers_of_a_correct_program_pass(method: str, tmp_path: Path) -> None:
    with started(sys.executable, tmp_path, *RECORD, "correct", method) as process:
        assert process.wait(SECONDS_MAX) == 0
    report = spanproof.check(tmp_path / "x.jsonl")
    assert (report.verdict, report.counts) == (Verdict.HOLDS, {}), report.text()
