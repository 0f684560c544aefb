"""The verdict of `dev` and `serve -- COMMAND` in every format: after edits, and after a failure."""

import json
import signal
import sys
from pathlib import Path

import pytest
from tests.support.helpdesk import running_helpdesk

from spanproof import cli
from spanproof.serve.command import Ending

FORMATS = "json", "junit", "sarif", "markdown", "html"
OUTPUTS = [word for name in FORMATS for word in ("--also", f"{name}=run.{name}")]
JOIN = "manage.py", "Ticket.objects.all()", 'Ticket.objects.select_related("author")'
QUERY = "import os, sqlite3; sqlite3.connect(':memory:').execute('SELECT 1'); "
ORDERS = """
import io, sys
from wsgiref.handlers import SimpleHandler

def app(environ, start):
    len(environ["wsgi.input"].read()) / int(open("divisor.txt").read())
    start("200 OK", [])
    return []

body = sys.argv[1].encode()
head = {"REQUEST_METHOD": "POST", "PATH_INFO": "/orders", "CONTENT_LENGTH": str(len(body))}
head["SERVER_PROTOCOL"] = "HTTP/1.0"
SimpleHandler(io.BytesIO(body), io.BytesIO(), io.StringIO(), head).run(app)
"""


def read_verdicts(folder):
    """Return what each format says, as "passed" or "failed"."""
    texts = {name: (folder / f"run.{name}").read_text("utf-8") for name in FORMATS}
    words = {"holds": "passed", "violated": "failed"}
    return {
        words[json.loads(texts["json"])["verdict"]],
        words[json.loads(texts["sarif"])["runs"][0]["properties"]["verdict"]],
        "failed" if "<failure" in texts["junit"] else "passed",
        texts["markdown"].split()[2],
        texts["html"].partition("<title>")[2][:6].lower(),
    }


@pytest.mark.parametrize(
    ("status", "received", "has_failed"),
    [
        (0, [], False),
        (1, [], True),
        (139, [], True),
        (137, [], True),
        (1, [28], True),
        (130, [], False),
        (143, [], False),
        (1, [signal.SIGINT], False),
        (137, [signal.SIGINT] * 3, False),
        (1, [signal.SIGTERM], False),
    ],
)
def test_a_command_has_failed_unless_it_was_told_to_stop(status, received, has_failed):
    assert Ending(status, received).has_failed == has_failed


@pytest.mark.parametrize(
    ("command", "source", "status"),
    [
        pytest.param("dev", f"{QUERY}os._exit(7)", 7, marks=pytest.mark.integration),
        pytest.param("serve", "raise SystemExit(3)", 3, marks=pytest.mark.integration),
        pytest.param("dev", f"{QUERY}os.kill(os.getpid(), 9)", 137, marks=pytest.mark.extended),
        pytest.param("dev", "raise SystemExit(3)", 3, marks=pytest.mark.extended),
    ],
)
def test_a_failed_command_fails_the_run(command, source, status, tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    words = [command, "--fail-on", "never", *OUTPUTS, "--", sys.executable, "-c", source]
    assert cli.main(words) == status
    sentence = f"{Path(sys.executable).name} ended with status {status}"
    assert capfd.readouterr().out.startswith(f"failed: {sentence}")
    assert read_verdicts(tmp_path) == {"failed"}
    assert all(sentence in Path(f"run.{name}").read_text("utf-8") for name in FORMATS)


@pytest.mark.integration
def test_a_confirmed_fix_leaves_every_format(tmp_path):
    with running_helpdesk(tmp_path, *OUTPUTS) as dev:
        dev.visit("/board")
        dev.edit(*JOIN)
        dev.visit("/board")
        assert "passed: nothing left to fix; 1 fixed\n" in dev.finish()
    assert (dev.process.returncode, read_verdicts(dev.folder)) == (0, {"passed"})
    assert json.loads((dev.folder / "run.json").read_text())["findings"] == []


@pytest.mark.extended
def test_a_baseline_has_only_what_is_left(tmp_path):
    with running_helpdesk(tmp_path, "--write-baseline", "known.json") as dev:
        dev.send("/export")
        dev.visit("/board")
        dev.edit(*JOIN)
        dev.visit("/board")
        dev.finish()
    entries = json.loads((dev.folder / "known.json").read_text())["findings"]
    assert [entry["code"] for entry in entries] == ["status.origin"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("level", "status", "last"),
    [
        ("warning", 1, "failed: 1 finding above fails the run\n"),
        ("error", 0, "passed: --fail-on error did not count 1 finding\n"),
    ],
)
def test_a_finding_that_came_back_counts_as_any_other(level, status, last, tmp_path):
    with running_helpdesk(tmp_path, "--fail-on", level) as dev:
        dev.visit("/board")
        dev.edit(*JOIN)
        assert "fixed" in dev.visit("/board")
        dev.edit(JOIN[0], JOIN[2], JOIN[1])
        dev.visit("/board")
        text = dev.finish()
    assert "1 finding to fix: N+1\n" in text
    assert (dev.process.returncode, text[-len(last) :]) == (status, last)


@pytest.mark.integration
def test_a_crash_is_fixed_only_by_changed_code_and_its_own_body(tmp_path):
    def post(body):
        dev.send(body)
        return dev.read_until(r"^POST /orders .*\n")[0]

    with running_helpdesk(tmp_path) as dev:
        dev.script = "orders.py"
        (dev.folder / "divisor.txt").write_text("0")
        (dev.folder / "orders.py").write_text(ORDERS)
        assert "crash" in post("first")
        dev.read_until("to confirm the fix of a crash")
        (dev.folder / "divisor.txt").write_text("1")
        dev.edit("orders.py", "def app", "# a remark\ndef app")
        assert "fix not confirmed: the edit changed no code" in post("first")
        dev.edit("orders.py", "/ int", "* int")
        assert "fix not confirmed: the body differs; repeat POST /orders" in post("other")
        assert "fixed: status 500 → 200" in post("first")
        assert "passed: nothing left to fix; 1 fixed\n" in dev.finish()
