"""Real libraries under `record`: their pools, Trio and anyio, and the facts that explain a hang."""

from __future__ import annotations

import re
import sys
from functools import partial
from importlib.util import find_spec
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.pythons import SECONDS_MAX, every_python, started, wait_for_report

import spanproof
from spanproof import Report, Verdict

pytestmark = pytest.mark.integration

PROGRAMS = ROOT / "tests/data/libraries"
RECORD = ("-m", "spanproof", "record", "-o", "x.jsonl", "--deadlock-after", "0.2")
ACTUAL, UNKNOWN = "deadlock.actual", "deadlock.standstill"

# The code, and patterns for the text. `@name` is the line with that comment, and `!` negates.
POOLS = {
    "sqlalchemy_cycle": (ACTUAL, "SQLAlchemy at @second", "hold 2 connections, taken at @first"),
    "sqlalchemy_timed": (UNKNOWN, "time-out at @second", "2 connections, taken at @first"),
    "sqlalchemy_leak": (ACTUAL, r"sloppy#\d+ took a connection at @leak, and finished"),
    "sqlalchemy_passed_on": (UNKNOWN, "holds 1 connection", "!every connection"),
    "sqlalchemy_async": (ACTUAL, r"handle#\d+ hold 2 connections, taken at @session"),
    "sqlalchemy_in_workers": (ACTUAL, r"task handle#\d+ holds 1 connection, taken at @worker"),
    "httpx_unclosed": (ACTUAL, "every connection itself", "2 connections, taken at @unclosed"),
    "httpx_async": (ACTUAL, "from httpx at pools.py", "taken at @streamed"),
    "httpx_timed": (UNKNOWN, "from httpx with a time-out"),
    "aiohttp_unread": (ACTUAL, "2 connections, taken at @unread"),
    "aiohttp_timed": (UNKNOWN, "from aiohttp with a time-out"),
    "urllib3_unread": (ACTUAL, "1 connection, taken at @lazy"),
}
PSYCOPG = {
    "psycopg_lost": (UNKNOWN, "psycopg with a time-out", "2 connections, taken at @lost"),
    "psycopg_async": (UNKNOWN, "every connection itself", "taken at @outer"),
}
FACTS = {
    "job_unread": (ACTUAL, r"load\(\) ended with ValueError at @load, in a future", "fix that"),
    "job_read": (UNKNOWN, r"ready.set\(\) at @loaded in load has not run", "!ValueError"),
    "job_unrelated": (ACTUAL, "ValueError at @load", "!fix that"),
    "job_of_loop": (ACTUAL, "ValueError at @load, in a future", "!threading.py"),
    "thread_died": (ACTUAL, r"loader#\d+ ended with ValueError at @load", "in a finally block"),
    "task_unread": (ACTUAL, r"task produce#\d+ ended with \w+ at @produce, and nobody"),
    "task_dropped": (ACTUAL, r"task produce#\d+ ended with \w+ at @produce, and nobody"),
    "swallowed_wait_for": (
        ACTUAL,
        r"swallowed .* wait_for\(\) at @wait_for",
        "cancellation at @caught",
    ),
    "swallowed_timeout": (UNKNOWN, r"swallowed its cancellation by asyncio.timeout\(\)"),
    "swallowed_group": (ACTUAL, "swallowed its cancellation by the task group at @group"),
    "swallowed_shutdown": (UNKNOWN, "swallowed its cancellation by the shutdown"),
    "slow_cleanup": (ACTUAL, r"slow_cleanup#\d+ at @cancel, and waits in its", "!swallowed"),
    "loop_stopped": (ACTUAL, "loop that it needs was stopped"),
    "loop_closed": (ACTUAL, "loop that it needs was closed"),
    "loop_foreign": (ACTUAL, "another event loop, that of other"),
    "signal_handler": (ACTUAL, r"report\(\) handles SIGUSR1, .* at @signal"),
    "graceful_shutdown": (ACTUAL, "handles SIGTERM, .* at @terminated"),
    "abandoned_job": (ACTUAL, r"at @submitted: .* job, Barrier.wait\(\)"),
    "lock_as_signal": (UNKNOWN, "at @handed", "!re-entrant"),
    "finaliser": (ACTUAL, r"finaliser Handle.__del__\(\) .* at @dropped"),
    "error_in_with": (ACTUAL, "got ValueError at @load", "in a finally block"),
    "error_at_exit": (ACTUAL, "got ValueError at @load", "!threading.py"),
    "error_in_finally": (ACTUAL, "got ValueError at @load", "in a finally block"),
    "error_in_variable": (ACTUAL, "!ValueError"),
    "lock_file": (UNKNOWN, "cannot create build.lock", "if no program does, delete it"),
    "lock_file_in_use": (UNKNOWN, "got FileExistsError", "!delete"),
    "event_cleared": (UNKNOWN, "cleared before any wait saw that", "clear the event first"),
    "event_seen": (UNKNOWN, "before this wait", "!cleared"),
    "no_permits": (ACTUAL, "created without permits"),
    "no_consumer": (ACTUAL, "nobody has ever taken an item"),
    "miscounted_pool": (ACTUAL, "anything left to return", "!before the wait began"),
    "callback_failed": (ACTUAL, "callback .* ended with ValueError at @load", "set_exception"),
    "entered_twice": (ACTUAL, "with block of the same HomeMadeLock at @entered"),
    "release_skipped": (ACTUAL, "skipped its release", "!re-entrant"),
    "two_hangs": (ACTUAL, "skipped its release", r"other#\d+: the waiter is already inside"),
    "setter_died": (UNKNOWN, "was cleared", "ended with ValueError at @load"),
    "endless_consumer": (ACTUAL, "only an exception can end this loop"),
}
BUGS_OF_PYTHON = {
    "stop_iteration": (ACTUAL, "StopIteration at @exhausted, which asyncio cannot"),
    "workers_retired": (ACTUAL, "has jobs but no workers"),
}
STRUCTURED = {
    "locks": (ACTUAL, r"buyer#\d+ waits for lock prices at @inner .* nest#\d+ took at @outer"),
    "timed": (UNKNOWN, "lock prices with a time-out"),
    "shielded": (ACTUAL, "cancelled scope, but shielded"),
    "semaphores": (ACTUAL, r"buyer#\d+ holds 1 permit, taken at @outer"),
    "limiter": (ACTUAL, "CapacityLimiter", r"limiter#\d+ holds 1 permit"),
    "condition": (ACTUAL, "on condition changed"),
    "unclosed": (ACTUAL, "the send end sender was not closed"),
    "cancelled_thread": (ACTUAL, "does not stop its worker thread"),
    "error_in_group": (ACTUAL, r"fail\(\) ended with ValueError at @fail, which its task group"),
    "reader_not_started": (UNKNOWN, "waiting in channel Session.replies"),
    "swallows": (UNKNOWN, "swallowed its cancellation by a cancel scope", "at @caught"),
    "never_started": (UNKNOWN, r"until task serve#\d+ calls task_status"),
    "idle": (UNKNOWN, r"in accept\(\)", "!not closed"),
    "portal": (ACTUAL, r"MainThread#1 waits for the result of fetch\(\) from (task )?fetch#"),
}
VARIANTS = {  # of a case that CI runs
    *("sqlalchemy_timed", "aiohttp_timed", "httpx_async", "job_of_loop", "swallowed_group"),
    *("condition", "cancelled_thread", "shielded", "loop_closed", "task_unread"),
    *("swallows", "never_started", "semaphores", "portal", "sqlalchemy_leak", "loop_foreign"),
    *("error_at_exit", "error_in_variable", "event_seen", "lock_file_in_use"),
}


def list_cases(cases: dict[str, tuple[str, ...]]) -> list[object]:
    return [pytest.param(name, marks=[pytest.mark.extended] * (name in VARIANTS)) for name in cases]


def matches(program: Path, expected: tuple[str, ...], report: Report) -> bool:
    lines = enumerate(program.read_text().splitlines(), 1)
    places = {line.partition("  # ")[2]: rf"{program.name}:{number}\b" for number, line in lines}
    code, *patterns = (re.sub(r"@(\w+)", lambda at: places[at[1]], one) for one in expected)
    text = report.text()
    found = all(bool(re.search(one.lstrip("!"), text)) != one.startswith("!") for one in patterns)
    return found and set(report.counts) == {code}


def assert_reported(
    folder: Path,
    expected: tuple[str, ...],
    name: str,
    *arguments: str,
    python: str = sys.executable,
) -> None:
    program = PROGRAMS / f"{name}.py"
    with started(python, folder, *RECORD, str(program), *arguments) as process:
        wait_for_report(process, folder / "x.jsonl", partial(matches, program, expected))
    assert b"secret" not in (folder / "x.jsonl").read_bytes()


@pytest.mark.extended
@pytest.mark.parametrize("name", list_cases(POOLS))
def test_a_pool_names_its_holders(name: str, tmp_path: Path) -> None:
    assert_reported(tmp_path, POOLS[name], "pools", name)


@pytest.mark.parametrize("name", PSYCOPG)
def test_psycopg_names_its_holders(name, postgres_folder, tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("DATABASE", f"host={postgres_folder} user=test dbname=postgres")
    assert_reported(tmp_path, PSYCOPG[name], "pools", name)


@pytest.mark.extended
@every_python
@pytest.mark.parametrize("name", list_cases(FACTS))
def test_a_fact_explains_the_hang(python: str, name: str, tmp_path: Path) -> None:
    assert_reported(tmp_path, FACTS[name], "facts", name, python=python)


@pytest.mark.skipif(sys.version_info >= (3, 12), reason="later versions may not hang")
@pytest.mark.parametrize("name", BUGS_OF_PYTHON)
def test_a_hang_in_the_standard_library_is_explained(name: str, tmp_path: Path) -> None:
    assert_reported(tmp_path, BUGS_OF_PYTHON[name], "facts", name)


@pytest.mark.extended
@pytest.mark.parametrize("backend", ["asyncio", "trio"])
@pytest.mark.parametrize("name", list_cases(STRUCTURED))
def test_anyio_is_in_the_graph(name: str, backend: str, tmp_path: Path) -> None:
    assert_reported(tmp_path, STRUCTURED[name], "structured", name, backend)


ON_GEVENT = """
from gevent import monkey; monkey.patch_all()
import threading
threads = [threading.Thread(target=int) for _ in range(2)]
for step in threading.Thread.start, threading.Thread.join:
    for thread in threads:
        step(thread)
threading.Timer(600, (done := threading.Event()).set).start()
done.wait()  # done
"""


@pytest.mark.extended
@pytest.mark.skipif(not find_spec("gevent"), reason="gevent is not installed")
def test_gevent_is_named_as_not_modelled(tmp_path: Path) -> None:
    (tmp_path / "green.py").write_text(ON_GEVENT)
    expected = UNKNOWN, "at @done", "gevent was not recorded", "!in a cycle"
    assert_reported(tmp_path, expected, str(tmp_path / "green"))


def test_trio_is_in_the_graph(tmp_path: Path) -> None:
    expected = (
        ACTUAL,
        r"send#\d+ waits to send on channel",
        r"lock guard .* send#\d+ took at @guard",
    )
    assert_reported(tmp_path, expected, "structured", "native", "trio")


@pytest.mark.extended
@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_a_race_between_worker_threads_is_found(backend: str, tmp_path: Path) -> None:
    command = (*RECORD, "--memory", "total", str(PROGRAMS / "structured.py"), "racy", backend)
    with started(sys.executable, tmp_path, *command) as process:
        assert process.wait(SECONDS_MAX) == 0
    assert "race.schedulable" in spanproof.check(tmp_path / "x.jsonl").counts


@pytest.mark.extended
@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_a_correct_program_with_worker_threads_passes(backend: str, tmp_path: Path) -> None:
    command = (*RECORD, "--memory", "total", str(PROGRAMS / "structured.py"), "correct", backend)
    with started(sys.executable, tmp_path, *command) as process:
        assert process.wait(SECONDS_MAX) == 0
    assert (tmp_path / "out").read_text() == "78\n"
    report = spanproof.check(tmp_path / "x.jsonl")
    assert (report.verdict, report.counts) == (Verdict.HOLDS, {}), report.text()
