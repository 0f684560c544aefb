"""Hangs from public reports, each rebuilt in our own code. The causes are model-labelled."""

import re
import sys

import pytest
from tests.support.paths import ROOT
from tests.support.pythons import started, wait_for_report

import spanproof

pytestmark = pytest.mark.integration

PROGRAMS = ROOT / "tests/data/reported"
RECORD = ("-m", "spanproof", "record", "-o", "x.jsonl", "--deadlock-after", "0.3")
CAUSES = {
    "batch_dispatcher": r"dispatch#\d+ is in a cancelled scope, but keeps running",
    "flush_at_exit": r"exporter#\d+, the last consumer, has ended",
    "large_result": "waits at exit until its queue is read",
    "load_library": "waits for this waiter before its own signal at load_library.py",
    "run_queries": "put the last item into that queue itself",
    "order_lookup": "hold 2 connections, taken at order_lookup.py",
    "reload_in_handler": r"blocks its caller Session.receive_loop\(\)",
    "shell_command": "waits to write to a full pipe, its stdout",
    "start_together": r"so the queued job job\(\) cannot start",
    "tile_seeding": r"enqueuer#\d+ ended with AssertionError",
    "tool_session": r"read_replies#\d+ has already ended",
    "unclosed_store": r"from a queue at unclosed_store.py:\d+; this blocks MainThread",
}
ORDERED_BY_SLEEPS = {
    "aborted_scan": "its futures were cancelled",
    "limited_snippet": "in the executor's shutdown for the job",
    "replaced_worker": "no living process holds the queue's lock, and process first",
    "restore_backup": r"progress#\d+ held when the process forked",
    "shared_ledger": r"which process peer \S+ \S+ took at shared_ledger.py",
    "shipping_handler": "waits for lock logging.Shipper",
    "task_log": "it is itself the consumer",
}


@pytest.mark.extended
@pytest.mark.parametrize(
    ("name", "cause"),
    [
        *(pytest.param(*case, id=case[0]) for case in CAUSES.items()),
        *(pytest.param(*c, id=c[0], marks=pytest.mark.extended) for c in ORDERED_BY_SLEEPS.items()),
    ],
)
def test_the_reported_cause_is_named(name, cause, tmp_path):
    file = tmp_path / "x.jsonl"
    with started(sys.executable, tmp_path, *RECORD, str(PROGRAMS / f"{name}.py")) as process:
        wait_for_report(process, file, lambda report: re.search(cause, report.text()))
    assert spanproof.check(file, keep_going=True).verdict is not spanproof.Verdict.HOLDS


@pytest.mark.extended
@pytest.mark.parametrize("how", ["replies", "rows", "pages", "records"])
def test_a_suspended_generator_is_named_and_should_be_closed(how, tmp_path):
    program, file = str(PROGRAMS / "suspended_generators.py"), tmp_path / "x.jsonl"
    with started(sys.executable, tmp_path, *RECORD, program, how) as process:
        wait_for_report(process, file, lambda report: "no progress" in report.text())
    text = spanproof.check(file, keep_going=True).text()
    assert re.search(rf"generator {how}\(\) holds it, and is suspended", text)
    assert "help: close the generator" in text


FINALISER = """
import os, signal
class Client:
    def __del__(self): os.kill(os.getpid(), signal.SIGKILL)  # as a user does when this hangs
client = Client()
"""


def test_a_program_that_does_not_get_through_its_teardown_does_not_pass(tmp_path):
    with started(sys.executable, tmp_path, *RECORD, sys.executable, "-c", FINALISER) as process:
        assert process.wait() == -9
    assert "Python was already shutting down" in spanproof.check(tmp_path / "x.jsonl").text()
