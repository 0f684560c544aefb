"""However `dev` or its command ends, each request is accounted for, and nothing is left behind."""

import json
import os
import signal
import socket
import sys
from pathlib import Path

import pytest
from tests.support.dev_runs import get, read_until, running
from tests.support.ports import reserve_port

from spanproof import cli
from spanproof.cli import check

pytestmark = pytest.mark.integration


@pytest.fixture(autouse=True)
def _isolate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


SLOW = """
import os, select, sqlite3, sys

def application(environ, start):
    database = sqlite3.connect(":memory:")
    if n_queries := int(environ["QUERY_STRING"] or 0):
        for n in range(n_queries):
            database.execute("SELECT name FROM sqlite_master WHERE rootpage = ?", [n])
        print("waiting in", os.getpid(), file=sys.stderr, flush=True)
        while True:
            select.select([], [], [], 0.1)
    start("200 OK", [])
    return []
"""


@pytest.mark.extended
@pytest.mark.parametrize(("n_queries", "status"), [(1, 3), (20, 1)])
@pytest.mark.parametrize("ending", ["Ctrl-C", "a killed worker"])
def test_a_request_that_never_ends_is_checked_and_named(ending, n_queries, status, capfd):
    Path("shop.py").write_text(SLOW)
    port = reserve_port()
    server = sys.executable, "-m", "gunicorn", "--no-control-socket", f"--bind=127.0.0.1:{port}"
    with running("--fail-on", "bug", "--data", "data", "--", *server, "shop") as process:
        get(process, port, "/")
        with socket.create_connection(("127.0.0.1", port)) as browser:
            browser.sendall(f"GET /report/7?{n_queries} HTTP/1.0\r\n\r\n".encode())
            worker = int(read_until(process, "waiting in").split()[-1])
            if ending == "a killed worker":
                os.kill(worker, signal.SIGKILL)
                read_until(process, "warning: GET /report/{id} is unfinished")
                get(process, port, "/")
            os.killpg(process.pid, signal.SIGINT)
            report = process.communicate()[0]
    assert process.returncode == cli.main(["check", "--fail-on", "bug", "data"]) == status
    assert "1 unfinished request could be checked only in part: GET /report/{id}" in report
    for text in (report, capfd.readouterr().out):
        assert "GET /report/{id}" in text
        assert ("20 queries in one request" in text) == (n_queries == 20)


@pytest.mark.extended
@pytest.mark.parametrize(("n_presses", "status"), [(2, 0), (3, 130)])
def test_ctrl_c_after_the_command_does_not_lose_the_report(n_presses, status, monkeypatch, capfd):
    def press_and_check(*arguments, run=check.run):
        for _ in range(n_presses):
            signal.raise_signal(signal.SIGINT)
        return run(*arguments)

    monkeypatch.setattr(check, "run", press_and_check)
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's job ignores it
    source = "import sqlite3; sqlite3.connect(':memory:').execute('SELECT 1')"
    assert cli.main(["dev", "--", sys.executable, "-c", source]) == status
    assert signal.signal(signal.SIGINT, before) is signal.default_int_handler
    out, err = capfd.readouterr()
    assert ("passed" in out) == (status == 0)
    assert "press Ctrl-C once more" in err


UNWRITTEN = """
import resource, sqlite3
database, kind = sqlite3.connect(":memory:"), resource.RLIMIT_{limit}
database.execute("SELECT 1")
limits = resource.getrlimit(kind)
resource.setrlimit(kind, (0, limits[1]))
database.execute("SELECT 2")
resource.setrlimit(kind, limits)
{afterwards}
"""


@pytest.mark.parametrize(
    ("limit", "afterwards", "reason"),
    [
        ("FSIZE", "", "its disk was full, or it had no file descriptor left"),
        ("NOFILE", "database.execute('SELECT 3')", "1 write failed (Too many open files)"),
    ],
)
def test_a_span_that_cannot_be_written_is_no_pass(limit, afterwards, reason, capfd):
    source = UNWRITTEN.format(limit=limit, afterwards=afterwards)
    assert cli.main(["dev", "--json", "--", sys.executable, "-c", source]) == 3
    [loss] = json.loads(capfd.readouterr().out)["inputs"][0]["left_out"]
    assert loss == f"the application could not write some of its spans: {reason}"


DAEMON = """
import os, signal, sys
signal.signal(signal.SIGINT, signal.SIG_DFL)
if not os.fork():
    os.setsid()
    if os.fork():
        os._exit(0)
    signal.signal(signal.SIGTERM, getattr(signal, sys.argv[1]))
    print("daemon", os.getpid(), file=sys.stderr, flush=True)
signal.alarm(300)
signal.pause()
"""


@pytest.mark.extended
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has subreapers")
@pytest.mark.parametrize(
    ("send", "number", "at_sigterm"),
    [
        (os.kill, signal.SIGINT, "SIG_DFL"),
        (os.kill, signal.SIGTERM, "SIG_DFL"),
        (os.kill, signal.SIGKILL, "SIG_IGN"),
        (os.killpg, signal.SIGKILL, "SIG_DFL"),
    ],
)
def test_no_process_and_no_folder_outlives_dev(send, number, at_sigterm, tmp_path):
    command = "sh", "-c", '"$@"; true', "sh", sys.executable, "-c", DAEMON, at_sigterm
    with running("--", *command, TMPDIR=str(tmp_path)) as process:
        daemon = int(read_until(process, "daemon").split()[-1])
        send(process.pid, number)
        errors = process.communicate(timeout=120)[1]  # every process has these pipes
    assert not Path(f"/proc/{daemon}").exists()
    assert list(tmp_path.iterdir()) == []
    assert ("that the command had left running" in errors) == (number != signal.SIGKILL)


@pytest.mark.extended
@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere only the port is known to be taken")
def test_a_second_dev_in_a_folder_says_so(capfd):
    second = ["dev", "--http", "127.0.0.1:0", "--", sys.executable, "-c", "pass"]
    source = "import os, signal; os.write(2, b'waiting\\n'); signal.pause()"
    with running("--", sys.executable, "-c", source) as first:
        assert "second" not in read_until(first, "waiting")
        cli.main(second)
        assert "another one is already running in this folder" in capfd.readouterr().err
    cli.main(second)
    assert "already running" not in capfd.readouterr().err
