"""`spanproof serve` as users start it, with and without a command."""

import gzip
import json
import signal
import socket
import subprocess
import sys
from base64 import b64encode
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.support.server import PATIENCE_S, SERVE, clean_environment, running_server

from spanproof import cli
from spanproof.cli.serve import _describe_start
from spanproof.formats.store.retention import Retention
from spanproof.serve.access import Access, parse_address
from spanproof.serve.command import exempt_from_proxy, is_insistent, point_exporters, run_command

pytestmark = pytest.mark.integration

RECORDED = Path(__file__).parents[2] / "examples/shop/recorded"
EXPORTING = """
from importlib import import_module
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor

for protocol in ("http", "grpc"):  # both read the one variable
    exporters = import_module(f"opentelemetry.exporter.otlp.proto.{protocol}.trace_exporter")
    provider = TracerProvider()
    provider.add_span_processor(BatchSpanProcessor(exporters.OTLPSpanExporter()))
    provider.get_tracer("test").start_span(protocol).end()
    provider.shutdown()
"""
POSTING = """
import json, os, signal, sys, urllib.request

def post():
    url = os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"] + "/v1/traces"
    body = json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": json.loads(sys.argv[1])}]}]})
    headers = {"Content-Type": "application/json"}
    urllib.request.urlopen(urllib.request.Request(url, body.encode(), headers))

if sys.argv[2] == "wait":
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    print("waiting", file=sys.stderr, flush=True)
    signal.sigwait([signal.SIGTERM])
post()
sys.exit(int(sys.argv[2].replace("wait", "0")))
"""
SPAN = {
    "traceId": "1" * 32, "spanId": "2" * 16, "name": "work",
    "startTimeUnixNano": "1700000000000000001", "endTimeUnixNano": "1700000000500000002",
}  # fmt: skip
BACKWARDS = SPAN | {"endTimeUnixNano": "1699999999000000003"}


@pytest.fixture(autouse=True)
def _isolate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("SPANPROOF_TOKEN", "SPANPROOF_WEBHOOK"):
        monkeypatch.delenv(name, raising=False)


def post(spans, ending):
    return ["--", sys.executable, "-c", POSTING, json.dumps(spans), str(ending)]


def test_exporters_lose_the_settings_for_another_server():
    before = {
        "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "https://vendor.example",
        "OTEL_EXPORTER_OTLP_HEADERS": "key=1",
        "OTEL_SERVICE_NAME": "cart",
        "NO_PROXY": "db",
    }
    assert point_exporters(before, "http://127.0.0.1:9", "a=b") == {
        "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:9",
        "OTEL_EXPORTER_OTLP_HEADERS": "authorization=Bearer%20a%3Db",
        "OTEL_SERVICE_NAME": "cart",
        "NO_PROXY": "db",
    }


@pytest.mark.parametrize(
    ("before", "changed"),
    [
        ({"http_proxy": ""}, {}),
        ({"http_proxy": "p"}, {"no_proxy": "127.0.0.1"}),
        ({"HTTPS_PROXY": "p"}, {"NO_PROXY": "127.0.0.1"}),
        ({"http_proxy": "p", "NO_PROXY": "db"}, {"NO_PROXY": "db,127.0.0.1"}),
        ({"ALL_PROXY": "p", "NO_PROXY": "*", "no_proxy": "db, 127.0.0.1"}, {}),
    ],
)
def test_only_a_proxy_that_is_set_is_bypassed_and_in_the_spelling_in_use(before, changed):
    assert exempt_from_proxy(before, "127.0.0.1") == changed


@pytest.mark.extended
def test_a_command_exports_by_either_protocol_with_the_token(tmp_path, monkeypatch):
    monkeypatch.setenv("SPANPROOF_TOKEN", "secret")
    monkeypatch.setenv("OTEL_SERVICE_NAME", "shop")
    assert cli.main(["serve", "-o", "report.json", "--", sys.executable, "-c", EXPORTING]) == 0
    report = json.loads((tmp_path / "report.json").read_text())
    assert sum(read["spans"] for read in report["inputs"]) == 2
    assert [path.name for path in tmp_path.iterdir()] == ["report.json"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("spans", "ending", "status", "text"),
    [
        ([SPAN], 7, 7, "ended with status 7"),
        ([BACKWARDS], 0, 1, "structure.end_before_start"),
        ([SPAN, SPAN | {"spanId": "0" * 16}], 0, 3, "rejected 1 item"),
        ([], 0, 2, "sent no telemetry"),
    ],
)
def test_a_run_fails_if_the_command_or_the_check_does(spans, ending, status, text, capsys):
    assert cli.main(["serve", "--fail-on", "warning", *post(spans, ending)]) == status
    assert text in "".join(capsys.readouterr())


@pytest.mark.extended
def test_a_baseline_of_one_run_serves_the_next():
    for option in ("--write-baseline", "--baseline"):
        line = ["serve", "--fail-on", "warning", option, "known.json", *post([BACKWARDS], 0)]
        assert cli.main(line) == 0


@pytest.mark.extended
def test_a_terminated_command_still_gets_its_report():
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    line = [*SERVE, "--json", *post([SPAN], "wait")]
    with subprocess.Popen(line, env=clean_environment(), **pipes) as process:
        assert process.stderr.readline() == "waiting\n"
        process.terminate()
        out, _errors = process.communicate(timeout=PATIENCE_S)
    assert json.loads(out)["inputs"][0]["spans"] == 1


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (["-o", "report.html"], "--output is for the report"),
        (["--max-age", "1d", "--", "true"], "--max-age cannot be used with a command"),
        (["--only", "nothing", "--", "touch", "ran"], "nothing"),
        (["-o", "missing/report.html", "--", "touch", "ran"], "missing"),
        (["--", "./missing"], "cannot run ./missing"),
        (["--token-file", "missing"], "cannot read the token"),
        (["--tls-cert", "cert.pem"], "both --tls-cert and --tls-key"),
        (["--webhook", "file:///x"], "http or https"),
    ],
)
def test_a_mistake_is_refused_before_anything_runs(arguments, text, tmp_path, capsys):
    assert cli.main(["serve", "--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", *arguments]) == 2
    assert text in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


def test_a_port_in_use_leaves_the_directory_untouched(tmp_path, capsys):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        assert cli.main(["serve", "--http", "127.0.0.1:0", "--grpc", address]) == 2
    assert "already in use" in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


def test_a_run_without_spans_does_not_pass_and_a_probe_is_no_loss(capsys):
    script = """
import http.client, os
server = http.client.HTTPConnection(os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"][len("http://"):])
body = '{"resourceLogs": [{"scopeLogs": [{"logRecords": [{"timeUnixNano": "1"}]}]}]}'
server.request("POST", "/v1/logs", body, {"Content-Type": "application/json"})
server.getresponse().read()
server.request("GET", "/v1/traces")
assert server.getresponse().status == 405
"""
    assert cli.main(["serve", "--", sys.executable, "-c", script]) == 3
    report = capsys.readouterr().out
    assert report.startswith("unknown")
    assert ("no span arrived" in report, "refused" in report) == (True, False)


@pytest.mark.extended
@pytest.mark.parametrize("form", ["text", "json", "ndjson", "sarif", "junit", "html"])
def test_every_form_of_the_report_names_a_rejected_span(form, tmp_path, capsys):
    script = """
import http.client, json, os
server = http.client.HTTPConnection(os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"][len("http://"):])
span = {"traceId": "ab" * 16, "name": "work", "startTimeUnixNano": "1", "endTimeUnixNano": "2"}
spans = [span | {"spanId": "cd" * 8}, span | {"spanId": "00" * 8}]
body = json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]})
server.request("POST", "/v1/traces", body, {"Content-Type": "application/json"})
assert server.getresponse().status == 200
"""
    options = ["--format", form, "-o", str(tmp_path / "report")]
    assert cli.main(["serve", *options, "--", sys.executable, "-c", script]) == 3
    assert (
        "the server rejected 1 item with an invalid id or value"
        in (tmp_path / "report").read_text()
    )
    assert "passed" not in "".join(capsys.readouterr())


@pytest.mark.extended
def test_a_browser_is_asked_for_the_token_as_its_password(tmp_path):
    with running_server(tmp_path / "d", "--no-check", environment={"SPANPROOF_TOKEN": "a:b"}) as s:
        assert "Basic" in s.request("GET", "/")[1].get_all("www-authenticate")[1]
        for given, status in ((b"me:a:b", 200), (b":a:b", 200), (b"a:b", 401), (b"\xff", 401)):
            assert s.get("/", {"Authorization": b"Basic " + b64encode(given)})[0] == status


@pytest.mark.extended
def test_a_burst_of_signals_stops_the_server(tmp_path):
    with running_server(tmp_path / "store", "--no-check") as server:
        for number in (signal.SIGTERM, signal.SIGINT) * 20:
            server.process.send_signal(number)
        # A signal that comes after the shutdown ends it like any other command.
        assert server.process.wait(PATIENCE_S) in (0, 130, 143, -signal.SIGINT, -signal.SIGTERM)


def test_without_the_extra_one_line_says_how_to_install_it(monkeypatch, capsys):
    monkeypatch.setitem(sys.modules, "uvicorn", None)
    assert cli.main(["serve", "--", "true"]) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert "uvicorn" in line.partition("serve needs the extra serve: run ")[2]


@pytest.mark.extended
def test_a_new_finding_is_printed_and_listed(tmp_path):
    lines = gzip.decompress((RECORDED / "n-plus-one.jsonl.gz").read_bytes()).splitlines()
    spans = [json.loads(line).get("resourceSpans", []) for line in lines]
    body = json.dumps({"resourceSpans": [resource for batch in spans for resource in batch]})
    with running_server(tmp_path / "store", "--quiet-time", "0.1", "--only", "pattern") as server:
        assert server.post("/v1/traces", body, "application/json")[0] == 200
        server.wait_for_line(r"^\d\d:\d\d:\d\d warning pattern.n_plus_one: 60 .*\(trace \w+\)")
        [finding] = server.get_json("/api/findings")["findings"]
        assert server.get(f"/api/v3/traces/{finding['examples'][0]['trace_id']}")[0] == 200
        assert b"60 queries" in server.get("/api/view/findings")[1]
        assert b'spanproof_findings{code="pattern.n_plus_one"' in server.get("/metrics")[1]
        server.process.send_signal(signal.SIGINT)
        assert server.process.wait(PATIENCE_S) == 0


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_while_the_command_starts_reaches_it(number, monkeypatch):
    start, handler = subprocess.Popen, signal.getsignal(number)

    def start_and_signal(*words, **options):
        process = start(*words, **options)
        signal.raise_signal(number)
        return process

    monkeypatch.setattr(subprocess, "Popen", start_and_signal)
    assert run_command(["sleep", str(PATIENCE_S)], clean_environment()) == 128 + number
    assert signal.getsignal(number) == handler


@pytest.mark.parametrize(
    ("presses", "kills"), [([0, 1], False), ([0, 1, 2], False), ([0, 5, 6, 6.5], True)]
)
def test_reloads_by_ctrl_c_do_not_add_up_to_a_kill(presses, kills):
    assert is_insistent(presses, 1.5) == kills


@pytest.mark.parametrize(
    ("host", "local", "shown"),
    [
        ("0.0.0.0", "127.0.0.1", "THIS_HOST"),
        ("[::]", "[::1]", "THIS_HOST"),
        ("192.0.2.1", "192.0.2.1", "192.0.2.1"),
        ("127.0.0.1", "127.0.0.1", "127.0.0.1"),
    ],
)
def test_senders_are_not_sent_to_loopback_if_the_server_listens_everywhere(host, local, shown):
    doors = {"http": parse_address(f"{host}:0"), "grpc": parse_address("127.0.0.1:0")}
    more = {
        "access": Access(),
        "directory": "data",
        "retention": Retention(10**9, 3600),
        "judging": None,
    }
    urls = {"http_url": f"http://{local}:4318", "grpc_url": "http://127.0.0.1:4317"}
    text = _describe_start(SimpleNamespace(options=SimpleNamespace(**doors, **more), **urls))
    assert f"http://{shown}:4318" in text.splitlines()[2]
    assert f"gRPC:  http://127.0.0.1:4317\npage:  http://{local}:4318/" in text
    assert ("Replace THIS_HOST" in text) == (shown == "THIS_HOST")
