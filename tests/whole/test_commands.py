"""One scenario of each command, through a real process. They count as unit tests."""

import json
import re
import shlex
import subprocess
import sys

import pytest
from tests.support.assistant import COMMAND as MCP
from tests.support.commands import RUNS
from tests.support.paths import ROOT
from tests.support.ports import reserve_port
from tests.support.server import PATIENCE_S, clean_environment, running_server
from tests.support.transcript import Folder

import spanproof
from spanproof.cli import COMMANDS

SPANPROOF = [sys.executable, "-m", "spanproof"]
PYTHON = shlex.quote(sys.executable)
N_PLUS_ONE = ROOT / "examples/shop/recorded/n-plus-one.jsonl.gz"
ANSWERS = {  # a command with its arguments from RUNS: its status, and a part of its output
    "check": (0, "passed: no findings in 5 spans"),
    "info": (0, "5 spans, 1 trace, 3 services"),
    "show": (0, "customers · GET web /cart/<name>"),
    "draw": (0, "5 spans, 3 processes"),
    "order": (0, "10 points of 5 spans"),
    "critical-path": (0, "most time goes to cart"),
    "skew": (0, "passed: constant clock offsets"),
    "history": (0, "5 operations by 3 processes"),
    "consistency": (1, "not linearizable, but sequential"),
    "scaling": (0, "on threads: 20 runs"),
    "metrics": (0, "84 points of 6 series"),
    "why": (1, "calls to cart-1"),
    "diff": (0, "the order is the same"),
    "convert": (0, "wrote converted.json: 5 spans"),
    "run paxos": (1, "both 'v1' and 'v2' were chosen"),
    "explore": (1, "paxos.agreement fails after 10 steps"),
    "conform": (1, "SPEC does not allow take.1"),
    "collector": (1, "4 ways to lose data"),
    "refine": (1, "Spec [T= System"),
    "cspm": (0, "passed: examples/processes/transfers.csp"),
    "lts compare": (1, "Hanging can refuse {stored}"),
    "explain": (0, "causality.reversed_edge"),
    "schema": (0, "urn:spanproof:report:1"),
    "completion": (0, "critical-path"),
    "help": (0, "usage: spanproof COMMAND"),
}


@pytest.fixture
def run(tmp_path):
    """Runs a line in a folder that has the examples, and gives its status and all its output."""
    Folder(tmp_path)

    def run(line):
        done = subprocess.run(
            [*SPANPROOF, *shlex.split(line)],
            cwd=tmp_path,
            env=clean_environment() | {"XDG_STATE_HOME": str(tmp_path / "state")},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            timeout=PATIENCE_S,
            check=False,
        )
        return done.returncode, done.stdout + done.stderr

    return run


def test_every_command_has_a_scenario():
    tests = (name.split("_") for name in globals() if name.startswith("test_"))
    named = {word for words in tests for word in words}
    assert COMMANDS.keys() - named <= {command.split()[0] for command in ANSWERS}


@pytest.mark.parametrize("command", ANSWERS)
def test_a_command_answers(run, command):
    status, output = run(f"{command} {RUNS[command]}")
    assert (status, ANSWERS[command][1] in output) == (ANSWERS[command][0], True), output


def test_dev_finds_the_line_of_an_n_plus_one(run):
    visit = "from django.test import Client; Client(HTTP_HOST='localhost').get('/books')"
    _status, output = run(f'dev -- {PYTHON} examples/dev/manage.py shell -c "{visit}"')
    assert re.search(r"pattern\.n_plus_one: .*GET /books", output), output
    assert "books.html:3" in output


def test_record_shows_a_deadlock_that_did_not_happen(run):
    assert run("record -o run.jsonl examples/concurrency/lock_order.py")[0] == 0
    status, output = run("check run.jsonl")
    assert (status, "deadlock.predicted" in output) == (1, True), output


def test_serve_finds_an_n_plus_one(tmp_path):
    spanproof.convert(N_PLUS_ONE, str(tmp_path / "spans.pb"))
    with running_server(tmp_path / "store", "--quiet-time", "0.1") as server:
        assert server.post("/v1/traces", (tmp_path / "spans.pb").read_bytes())[0] == 200
        server.wait_for_line(r"pattern\.n_plus_one")


def test_mcp_checks_a_file():
    client = {"name": "test", "version": "1"}
    start = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "encoding": "utf-8"}
    with subprocess.Popen(MCP, cwd=ROOT, env=clean_environment(), **pipes) as server:

        def send(method, **more):
            message = {"jsonrpc": "2.0", "method": method, **more}
            print(json.dumps(message), file=server.stdin, flush=True)

        send("initialize", id=1, params=start)
        assert "spanproof" in server.stdout.readline()
        send("notifications/initialized")
        send(
            "tools/call", id=2, params={"name": "check", "arguments": {"paths": [str(N_PLUS_ONE)]}}
        )
        assert "pattern.n_plus_one" in server.stdout.readline()


def test_kv_reads_what_a_node_has_stored(run, tmp_path):
    port = reserve_port()
    command = [*SPANPROOF, *f"node raft --id 1 --peers {port} --data data".split()]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True) as node:
        try:
            assert any("listens on" in line for line in node.stderr)
            assert run(f"kv --timeout {PATIENCE_S} {port} write greeting hello")[0] == 0
            assert run(f"kv --timeout {PATIENCE_S} {port} read greeting") == (0, '"hello"\n')
        finally:
            node.kill()


def test_maelstrom_passes_a_correct_echo(run):
    node = f"{PYTHON} examples/maelstrom/node.py"
    status, output = run(f"maelstrom echo --nodes 1 --time-limit 0.5 --timeout 60 -- {node}")
    assert (status, "passed echo" in output) == (0, True), output


def test_workload_passes_sqlite(run):
    status, output = run("workload sqlite --operations 50 --clients 2")
    assert (status, "passed: serializable" in output) == (0, True), output


@pytest.mark.integration
def test_the_benchmarks_load():
    """They import helpers of the tests, which may move."""
    subprocess.run([sys.executable, ROOT / "benchmarks/run.py", "--help"], check=True)
