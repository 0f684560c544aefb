"""`spanproof dev` as users start it: the manual's recipes, live findings, signals and verdicts."""

import json
import os
import pty
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path

import pytest
from tests.support.dev_runs import DEV, get, read_until, running
from tests.support.paths import ROOT
from tests.support.ports import reserve_port
from tests.support.server import PATIENCE_S, clean_environment, running_server

import spanproof
from spanproof import cli

pytestmark = pytest.mark.integration

NODE = ROOT / "tests/probe/node"
MANUAL = (ROOT / "docs/dev.md").read_text("utf-8")
LOOP = """import sqlite3
database = sqlite3.connect(":memory:")
for n in range(5):
    database.execute("SELECT name FROM sqlite_master WHERE rootpage = ?", [n])
"""
QUERY = LOOP.replace("range(5)", "range(1)")


@pytest.fixture(autouse=True)
def _isolate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("PATH", f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.delenv("SPANPROOF_TOKEN", raising=False)


def read_recipe(stack):
    return shlex.split(re.search(rf"\| {stack} \| `spanproof dev (.*?)`", MANUAL)[1])


def visit_and_interrupt(words, port, **variables):
    """What is printed up to the first finding, the page's findings, and the report."""
    with running(*words, **variables) as process:
        page = int(re.search(r"at http://127.0.0.1:(\d+)/", read_until(process, "at http"))[1])
        get(process, port, "/books")
        live = read_until(process, "help:")
        findings = json.loads(get(process, page, "/api/findings"))
        os.killpg(process.pid, signal.SIGINT)
        return live, findings, process.communicate()[0]


@pytest.mark.parametrize(
    ("stack", "address", "line", "fix"),
    [
        ("Django", "127.0.0.1:{}", "manage.py:46", 'select_related("author")'),
        ("Flask", "--port={}", "app.py:13", "options(selectinload(Book.author))"),
        ("FastAPI", "--port={}", "main.py:13", "options(selectinload(Book.author))"),
    ],
)
def test_a_recipe_leads_to_the_line_and_its_fix(stack, address, line, fix, tmp_path):
    shutil.copytree(ROOT / "examples/dev", tmp_path, dirs_exist_ok=True)
    port = reserve_port()
    live, findings, report = visit_and_interrupt([*read_recipe(stack), address.format(port)], port)
    for text in (live, report):
        assert "pattern.n_plus_one: GET /books: 21 queries, of which 20 load a relation" in text
        assert f"  fix at {line}, where the Book objects are selected; expect " in text
        assert re.search(rf"\n  - return .*\n  \+ return .*{re.escape(fix)}", text)
    assert "+++ b/" + line.partition(":")[0] in json.dumps(findings)


@pytest.mark.extended
def test_only_dev_shows_the_source_of_its_stored_findings(tmp_path):
    shutil.copytree(ROOT / "examples/dev", tmp_path, dirs_exist_ok=True)
    words = ["--data", "kept", *read_recipe("Flask"), f"--port={(port := reserve_port())}"]
    assert "render_template" in json.dumps(visit_and_interrupt(words, port)[1])
    with running_server(tmp_path / "kept") as server:
        texts = [
            json.dumps(server.get_json(path)) for path in ("/api/findings", "/api/view/findings")
        ]
    for text in (*texts, spanproof.check(tmp_path / "kept").text()):
        assert "app.py:13, where the Book objects are selected" in text
        assert "render_template" not in text


@pytest.mark.extended
def test_the_tutorial_finds_fixes_and_confirms(tmp_path):
    shutil.copytree(ROOT / "examples/dev", tmp_path, dirs_exist_ok=True)
    tutorial = (ROOT / "docs/first-bug.md").read_text("utf-8")
    old, new = re.search(r"```diff\n-(.*)\n\+(.*)\n", tutorial).groups()
    words = shlex.split(re.search(r"\$ spanproof dev (-- .*)", tutorial)[1])
    source, statuses = Path("manage.py").read_text("utf-8"), []
    for text in (source, source.replace(old, new)):
        Path("manage.py").write_text(text, "utf-8")
        with running(*words, f"127.0.0.1:{(port := reserve_port())}") as process:
            assert "Book 20 by Author 20" in get(process, port, "/books")
            os.killpg(process.pid, signal.SIGINT)
            statuses.append((process.communicate()[0].count("N+1"), process.returncode))
    assert statuses == [(1, 1), (0, 0)]


@pytest.mark.extended
@pytest.mark.skipif(
    not (NODE / "node_modules").is_dir(), reason="npm install --prefix " + NODE.name
)
def test_the_recipe_for_express_leads_to_the_line(postgres_folder, tmp_path):
    shutil.copy(NODE / "start.cjs", tmp_path)
    (tmp_path / "node_modules").symlink_to(NODE / "node_modules")
    (tmp_path / "package.json").write_text('{"scripts": {"start": "node start.cjs"}}')
    port = reserve_port()
    variables = {"DATABASE_FOLDER": postgres_folder, "npm_config_update_notifier": "false"}
    live, _, report = visit_and_interrupt(read_recipe("Express"), port, PORT=str(port), **variables)
    for text in (live, report):
        assert "20 queries in one request" in text
        assert "--> start.cjs:10: 20 queries\n" in text


@pytest.mark.extended
def test_the_recipe_for_pytest_fails_on_a_loop_until_it_is_in_the_baseline(capfd):
    Path("shop.py").write_text("def report():\n    " + LOOP.replace("\n", "\n    "))
    Path("test_shop.py").write_text("import shop\ndef test_report(): shop.report()")
    recipe = [*read_recipe("pytest"), "-q", "-W", "ignore"]
    assert cli.main(["dev", *recipe]) == 1
    assert re.search(
        r"1 passed.*report: one line makes 5.*shop\.py:5.*in test_report",
        capfd.readouterr().out,
        re.DOTALL,
    )
    for option in ("--write-baseline", "--baseline"):
        assert cli.main(["dev", option, "known.json", *recipe]) == 0


LAUNCHING = f"import subprocess, sys; subprocess.run([sys.executable, '-c', {LOOP!r}], env={{}})"


@pytest.mark.extended
@pytest.mark.parametrize(
    ("words", "status", "text"),
    [
        (["python", "-c", f"{LOOP}raise SystemExit(7)"], 7, "5 queries in one "),
        (["python", "-I", "-c", LOOP], 3, "unknown: no spans arrived: no probe started"),
        (["python", "-c", LAUNCHING], 3, "no spans arrived: the application had no probe"),
        (["python", "-c", "pass"], 3, "served no request and made no call that is traced"),
        (["python", "-c", f"import pymongo\n{QUERY}"], 3, "pymongo is loaded, but its queries"),
        (["./mvnw"], 3, "agent; to install it, run `spanproof dev --install"),
        (["python", "-c", "raise SystemExit(1)"], 1, "no spans arrived: the command failed"),
        (["nothing"], 2, "cannot run nothing"),
        (["./npm", "start"], 3, "tracing mongodb needs OpenTelemetry's packages; to install"),
        (["./bun"], 3, "Bun and Deno, which `dev` does not trace"),
    ],
)
def test_nothing_passes_that_was_not_seen(words, status, text, capfd):
    Path("pymongo.py").touch()
    Path("mvnw").write_text(
        '#!/bin/sh\ntest "$OTEL_SERVICE_NAME" -a "$OTEL_EXPORTER_OTLP_ENDPOINT"'
    )
    Path("mvnw").chmod(0o700)
    Path("package.json").write_text('{"dependencies": {"mongodb": "6", "pg": "8"}}')
    for name in ("npm", "bun"):
        Path(name).symlink_to(shutil.which("true"))
    assert cli.main(["dev", "--", *words]) == status
    printed = "".join(capfd.readouterr())
    assert text in printed
    assert status == 7 or "passed" not in printed
    assert not Path("cache").exists()


def test_a_report_of_nothing_is_unknown(capfd):
    assert cli.main(["dev", "-o", "report.json", "--", "python", "-c", "print('own')"]) == 3
    assert json.loads(Path("report.json").read_text())["verdict"] == "unknown"
    assert capfd.readouterr().out == "own\n"


@pytest.mark.extended
@pytest.mark.parametrize(
    ("library", "answer", "status"), [("pg", "y", 9), ("redis", "", 9), ("redis", "y", 2)]
)
def test_packages_for_node_are_installed_only_with_need_and_consent(
    library, answer, status, tmp_path
):
    """The status 9 is the command's, and 2 that of a failed installation."""
    (tmp_path / "package.json").write_text(json.dumps({"dependencies": {library: "*"}}))
    (tmp_path / "npm").write_text("#!/bin/sh\nexit 9")
    (tmp_path / "npm").chmod(0o700)
    outer, inner = pty.openpty()
    os.write(outer, f"{answer}\n".encode())
    environment = clean_environment() | {"PATH": str(tmp_path)}
    done = subprocess.run(
        [*DEV, "--", "npm", "start"], stdin=inner, stderr=inner, env=environment, check=False
    )
    os.close(inner)
    text = b""
    with suppress(OSError), open(outer, "rb", buffering=0) as terminal:  # noqa: PTH123 - a number
        while part := terminal.read(1000):
            text += part
    question = re.search(r"redis needs.*80 MB.*Install them\?", " ".join(text.decode().split()))
    assert (done.returncode, bool(question)) == (status, library == "redis")


WAITING = """
import signal, sys
numbers = signal.SIGHUP, signal.SIGINT, signal.SIGUSR1
signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
for _ in numbers:
    print("waiting", file=sys.stderr, flush=True)
    print(signal.sigwait(numbers).name)
"""


@pytest.mark.extended
def test_signals_for_dev_alone_reach_the_application():
    with running("--", "python", "-c", LOOP + WAITING) as process:
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGINT):
            read_until(process, "waiting")
            process.send_signal(number)
        assert process.communicate()[0].startswith("SIGHUP\nSIGUSR1\nSIGINT\nfailed: ")
    assert process.returncode == 1


@pytest.mark.extended
def test_the_rules_use_what_the_probe_records(capfd):
    shutil.copy(ROOT / "tests/probe/programs/with_faults.py", "shop.py")
    assert cli.main(["dev", "--json", "--", "python", "shop.py"]) == 1
    findings = json.loads(capfd.readouterr().out)["findings"]
    lines = Path("shop.py").read_text("utf-8").splitlines()
    marked = {
        line.partition("# finds: ")[2]: nth
        for nth, line in enumerate(lines, 1)
        if "# finds" in line
    }
    assert {
        one["code"]: one["location"]["line"] for one in findings if one["code"] in marked
    } == marked


@pytest.mark.extended
def test_the_page_keeps_its_port_unless_that_is_taken():
    def visit(*options):
        with running(*options, "--", "python", "-c", "import signal; signal.pause()") as process:
            port = int(re.search(r"127.0.0.1:(\d+)/", read_until(process, "at http"))[1])
            with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as tab:
                tab.request("GET", "/api/findings")
                tab.getresponse().read()
                process.terminate()  # the server closes first, so its side of the port lingers
                process.communicate()
            return port

    port = visit()
    assert port in range(23000, 24000)
    assert visit() == port
    assert visit("--http", "127.0.0.1:0") != port
    with socket.create_server(("127.0.0.1", port)):
        assert visit() != port


LOGGING = """
import logging, flask
from opentelemetry.exporter.otlp.proto.http._log_exporter import OTLPLogExporter
from opentelemetry.instrumentation.logging.handler import LoggingHandler
from opentelemetry.sdk._logs import LoggerProvider, export
provider = LoggerProvider()
provider.add_log_record_processor(export.SimpleLogRecordProcessor(OTLPLogExporter()))
handlers = LoggingHandler(logger_provider=provider), logging.StreamHandler()
logging.basicConfig(handlers=handlers, format="%(message)s")
app = flask.Flask("shop")
app.get("/")(lambda: logging.warning("inside") or {}["b"])
logging.warning("outside")
app.test_client().get("/")
"""


@pytest.mark.extended
def test_a_record_is_stored_once_and_an_error_has_its_type(capfd):
    Path("shop.py").write_text(LOGGING)
    assert cli.main(["dev", "--data", "data", "--json", "--", "python", "shop.py"]) == 1
    [finding] = json.loads(capfd.readouterr().out)["findings"]
    assert finding["message"].endswith(": KeyError: 'b'")
    assert cli.main(["convert", "data", "-", "--format", "otlp-jsonl"]) == 0
    records = [
        (record["body"]["stringValue"], bool(record.get("traceId")))
        for line in capfd.readouterr().out.splitlines()
        for resource in json.loads(line).get("resourceLogs", ())
        for scope in resource["scopeLogs"]
        for record in scope["logRecords"]
    ]
    assert sorted(records) == [("Exception on / [GET]", True), ("inside", True), ("outside", False)]
