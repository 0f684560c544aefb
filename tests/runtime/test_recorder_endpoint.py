"""What is sent to a receiver arrives once and in order, and what does not is counted."""

from __future__ import annotations

import logging
import os
import shutil
import ssl
import subprocess
import sys
from email.utils import formatdate

import pytest
import urllib3
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from tests.support.receiver import OK, receiver, record, recording

from spanproof.errors import UsageError
from spanproof.runtime import instrument, uninstrument
from spanproof.runtime.recorder import Recorder, endpoint, posting

pytestmark = pytest.mark.integration

DROPPED = "spanproof.spans.dropped"
KEY = {"X-Key": "secret"}


def taken(got):
    return [name for request in got if request.status == 200 for name in request.names]


def at_most(size):
    return lambda request: OK if len(request.body) <= size else (413, {}, b"")


def moved(status, to):
    return status, {"Location": to}, b""


def test_ended_spans_go_to_traces_and_open_ones_to_logs():
    with receiver() as (url, got), recording(endpoint=url + "/", headers=KEY) as recorder:
        record(recorder, "done")
        recorder.get_tracer("a").start_span("open")
        assert recorder.force_flush()
        assert [(r.path, r.names) for r in got] == [("/v1/traces", ["done"])]
    assert got[1].path == "/v1/logs"
    [log] = LogsData.FromString(got[1].body).resource_logs[0].scope_logs[0].log_records
    assert log.event_name == "spanproof.span.start"
    said = {
        (r.headers["Content-Type"], r.headers["Content-Encoding"], r.headers["X-Key"]) for r in got
    }
    assert said == {("application/x-protobuf", "gzip", "secret")}


def test_what_may_be_tried_again_is(monkeypatch):
    monkeypatch.setattr(posting, "PAUSE_S", 0.001)
    busy = [
        (503, {"Retry-After": "0"}, b""),
        (429, {"Retry-After": formatdate(0, usegmt=True)}, b""),
        (502, {}, b""),
        (408, {}, b""),
    ]
    with receiver(*busy) as (url, got), recording(endpoint=url) as recorder:
        record(recorder, "done")
    assert [request.names for request in got] == [["done"]] * 5
    assert recorder.dropped == 0


def test_what_is_refused_is_counted_until_the_receiver_knows_it(capsys):
    partial = ExportTraceServiceResponse()
    partial.partial_success.rejected_spans = 300
    answers = [(400, {}, b"bad"), (400, {}, b"bad"), (200, {}, partial.SerializeToString())]
    with receiver(*answers) as (url, got), recording(endpoint=url) as recorder:
        record(recorder, "a", "b")
        assert not recorder.force_flush()
        assert recorder.dropped == 2
        assert "2 spans not written" in capsys.readouterr().err
        record(recorder, *"c" * 400)
        recorder.flush()
        assert "300 spans not written" in capsys.readouterr().err
    assert [r.names for r in got] == [["a", "b"], [DROPPED], ["c"] * 400, [DROPPED]]
    assert got[-1].spans[0].attributes[0].value.int_value == recorder.dropped == 302


def test_a_receiver_without_logs_loses_no_span(capsys):
    missing = (404, {}, b"")
    with receiver(OK, missing, missing) as (url, got), recording(endpoint=url) as recorder:
        record(recorder, "done")
        recorder.get_tracer("a").start_span("open")
        recorder.dump()
    assert [request.path for request in got] == ["/v1/traces", "/v1/logs", "/v1/logs"]
    assert recorder.dropped == 0
    assert capsys.readouterr().err.count("HTTP Error 404") == 1  # a port may have those digits


def test_nobody_listens(capsys):
    with receiver() as (url, _got):
        pass
    with recording(endpoint=url, timeout=0.05) as recorder:
        record(recorder, "a")
    assert recorder.dropped == 1
    assert "1 span not written" in capsys.readouterr().err


@pytest.mark.parametrize(("status", "timeout"), [(503, 10), (400, 0)])
def test_one_time_out_is_waited_for_not_one_a_piece(status, timeout, monkeypatch):
    monkeypatch.setattr(endpoint.Endpoint, "at_once", 1)
    with receiver((status, {"Retry-After": "3600"}, b"")) as (url, got):
        with recording(endpoint=url, timeout=timeout) as recorder:
            record(recorder, *"abc")
            recorder.flush()
            assert (len(got), recorder.dropped) == (1, 3)
        assert taken(got) == [DROPPED] * (status == 400)  # the hour is remembered


@pytest.mark.parametrize("asked", ["0", formatdate(0, usegmt=True), "soon", "2"])
def test_retry_after_never_shortens_a_pause(asked, monkeypatch):
    pauses = []
    monkeypatch.setattr(posting, "sleep", pauses.append)
    busy = (503, {"Retry-After": asked}, b"")
    with receiver(busy, busy) as (url, _got), recording(endpoint=url) as recorder:
        record(recorder, "a")
    least = [1.5, 1.5] if asked == "2" else [0.4, 0.8]
    assert [pause >= each for pause, each in zip(pauses, least, strict=True)] == [True, True]


def test_rejected_open_spans_are_reported(capsys):
    partial = ExportTraceServiceResponse()  # that of logs has the same fields
    partial.partial_success.rejected_spans = 1
    answer = (200, {}, partial.SerializeToString())
    with receiver(answer) as (url, got), recording(endpoint=url) as recorder:
        recorder.get_tracer("a").start_span("open")
    assert "1 open span not written" in capsys.readouterr().err
    assert " Python/3." in got[0].headers["User-Agent"]


# -- the program notices nothing


def test_only_the_program_s_own_requests_are_logged(caplog, monkeypatch):
    monkeypatch.setattr(posting, "PAUSE_S", 0.001)
    caplog.set_level(logging.DEBUG)
    with receiver((503, {}, b""), moved(307, "/new")) as (url, got), urllib3.PoolManager() as pool:
        with recording(endpoint=url) as recorder:
            record(recorder, "a")
        assert (len(got), caplog.records) == (3, [])
        pool.request("POST", f"{url}/own")
    assert "/own" in caplog.text


def test_the_locks_of_a_request_are_not_recorded():
    with receiver() as (url, got), recording(endpoint=url) as recorder:
        instrument(recorder)
        try:
            record(recorder, "a")
            recorder.flush()
        finally:
            uninstrument()
    assert taken(got)[0] == "a"
    assert not [request for request in got if b"urllib3" in request.body]


FORKS = """
import os, sys
from spanproof.runtime import Recorder
recorder = Recorder(endpoint=sys.argv[1], flush_every=3600)
def send(name):
    recorder.get_tracer("a").start_span(name).end()
    assert recorder.force_flush()
send("before")
if not os.fork():
    send("child")
    sys.exit()
os.wait()
send("after")
"""


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_a_forked_child_has_a_connection_of_its_own():
    with receiver(keeps_alive=True) as (url, got):
        subprocess.run([sys.executable, "-c", FORKS, url], check=True, timeout=120)
    assert taken(got) == ["before", "child", "after"]
    assert got[0].port == got[2].port != got[1].port


# -- connections


def test_a_connection_is_kept_and_replaced_when_the_server_has_closed_it():
    last = (200, {"X-Hang-Up": "without a word"}, b"")
    with receiver(OK, last, keeps_alive=True) as (url, got), recording(endpoint=url) as recorder:
        for name in "abcd":
            record(recorder, name)
            assert recorder.force_flush()
    assert taken(got) == list("abcd")
    assert got[0].port == got[1].port != got[2].port == got[3].port


def test_a_proxy_gets_the_whole_address_and_its_own_password(monkeypatch):
    with receiver() as (url, direct), receiver() as (proxy, got):
        monkeypatch.setenv("http_proxy", proxy.replace("//", "//me:pw@"))
        for bypassed in ("", "127.0.0.1"):
            monkeypatch.setenv("no_proxy", bypassed)
            with recording(endpoint=url) as recorder:
                record(recorder, "a")
    assert [(r.path, r.headers["Proxy-Authorization"]) for r in (*got, *direct)] == [
        (f"{url}/v1/traces", "Basic bWU6cHc="),
        ("/v1/traces", None),
    ]


@pytest.fixture(scope="module")
def pem(tmp_path_factory):
    """(a certificate for the loopback address that signs itself, its key)."""
    if not shutil.which("openssl"):
        pytest.skip("openssl makes the certificate")
    folder = tmp_path_factory.mktemp("tls")
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=a"
    )
    command += " -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out own.pem"
    subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
    return str(folder / "own.pem"), str(folder / "key.pem")


def serve_tls(pem):
    server = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=pem[0])
    server.load_cert_chain(*pem)
    return server


@pytest.mark.extended
@pytest.mark.parametrize("left_out", ["", "certificate", "client_certificate"])
@pytest.mark.parametrize("by_variables", [False, True])
def test_both_sides_show_their_certificates(pem, left_out, by_variables):
    server = serve_tls(pem)
    server.verify_mode = ssl.CERT_REQUIRED
    files = {"certificate": pem[0], "client_certificate": pem[0], "client_key": pem[1]}
    if left_out:
        files = {
            k: v for k, v in files.items() if k.startswith("client") != (left_out != "certificate")
        }
    if by_variables:
        files = {"environment": {f"OTEL_EXPORTER_OTLP_{k.upper()}": v for k, v in files.items()}}
    with receiver(tls=server) as (url, got), recording(endpoint=url, timeout=0.3, **files) as r:
        record(r, "a")
    assert (taken(got), r.dropped) == (([], 1) if left_out else (["a"], 0))


@pytest.mark.parametrize("option", ["certificate", "client_certificate", "client_key"])
def test_an_unusable_certificate_is_refused_or_reported(option, capsys):
    url = "https://127.0.0.1:1"  # nothing is sent
    with pytest.raises(UsageError, match="certificate"):
        Recorder(endpoint=url, **{option: __file__})
    with recording(endpoint=url, environment={f"OTEL_EXPORTER_OTLP_{option.upper()}": "none.pem"}):
        assert option.upper() in capsys.readouterr().err


# -- sizes


def test_requests_are_divided_by_their_bytes():
    names = [str(i) for i in range(60)]
    with receiver() as (url, got), recording(endpoint=url) as recorder:
        record(recorder, *names[:50])
        record(recorder, *names[50:], size=2**20)
    assert taken(got) == names
    assert max(len(request.body) for request in got) <= 4 * 2**20
    assert len(got) < 10


@pytest.mark.extended
def test_413_divides_again_and_is_remembered():
    names = [str(i) for i in range(64)]
    with receiver(then=at_most(100_000)) as (url, got), recording(endpoint=url) as recorder:
        record(recorder, *names, size=10_000)
        recorder.flush()
        assert taken(got) == names
        got.clear()
        record(recorder, *names, size=10_000)
    assert [name for request in got for name in request.names] == names
    assert recorder.dropped == 0


@pytest.mark.parametrize(("said", "n_lost"), [(b"http: request body too large", 0), (b"bad id", 4)])
def test_a_400_divides_only_where_it_is_about_size(said, n_lost):
    with receiver((400, {}, said)) as (url, got), recording(endpoint=url) as recorder:
        record(recorder, *"abcd")
    assert recorder.dropped == n_lost
    assert n_lost or taken(got) == [*"abcd"]


def test_open_spans_are_divided_too():
    with receiver(then=at_most(25_000)) as (url, got), recording(endpoint=url) as recorder:
        for _ in range(8):
            recorder.get_tracer("a").start_span("open", attributes={"text": "x" * 10_000})
    logs = [LogsData.FromString(request.body) for request in got if request.status == 200]
    assert [len(log.resource_logs[0].scope_logs[0].log_records) for log in logs] == [2] * 4


def test_one_span_that_is_too_large_is_dropped_alone(capsys):
    with receiver(then=at_most(6 * 2**20)) as (url, got), recording(endpoint=url) as recorder:
        record(recorder, "a")
        record(recorder, "large", size=5 * 2**20)
        record(recorder, "too large", size=7 * 2**20)
        record(recorder, "b")
    assert taken(got) == ["a", "large", "b", DROPPED]
    assert recorder.dropped == 1
    assert "a single span is larger than the receiver takes" in capsys.readouterr().err


@pytest.mark.parametrize("has_tls", [False, True])
def test_a_413_is_heard_although_the_receiver_hangs_up(has_tls, pem, monkeypatch):
    monkeypatch.setattr(endpoint, "REQUEST_MAX", 2**30)  # more than sockets hold
    with (
        receiver(reads_max=9 * 2**20, tls=serve_tls(pem) if has_tls else None) as (url, got),
        recording(endpoint=url, compression="none", certificate=pem[0]) as recorder,
    ):
        record(recorder, "a", "b", size=8 * 2**20)
    assert taken(got) == ["a", "b"]


def test_a_receiver_without_gzip_is_sent_plain_requests():
    with receiver((415, {}, b"")) as (url, got), recording(endpoint=url) as recorder:
        for name in "ab":
            record(recorder, name)
            recorder.flush()
    assert [request.headers["Content-Encoding"] for request in got] == ["gzip", None, None]
    assert taken(got) == ["a", "b"]


# -- redirects and keys


@pytest.mark.parametrize("status", [301, 302, 307, 308])
def test_a_redirect_is_followed_with_the_spans_and_keys_stay_at_their_origin(status):
    with (
        receiver() as (other, there),
        receiver(moved(status, "/new"), moved(status, f"{other}/far")) as (url, here),
        recording(endpoint=url.replace("//", "//me:word@"), headers=KEY) as recorder,
    ):
        record(recorder, "a")
    said = [(r.path, r.names, r.headers["X-Key"], r.headers["Authorization"]) for r in here + there]
    assert said == [
        ("/v1/traces", ["a"], "secret", "Basic bWU6d29yZA=="),
        ("/new", ["a"], "secret", "Basic bWU6d29yZA=="),
        ("/far", ["a"], None, None),
    ]
    assert recorder.dropped == 0


@pytest.mark.parametrize(
    ("answers", "why"),
    [
        ([moved(303, "/see")], "HTTP Error 303: See Other"),
        ([(302, {}, b"")], "HTTP Error 302: Found"),
        ([moved(307, "/again")] * 6, "more than 5 redirects"),
        ([moved(307, "nothing:secret")], "the server redirects to an invalid address"),
        ([moved(307, "http://[secret")], "the server redirects to an invalid address"),
        (
            [moved(302, "/login"), (200, {"Content-Type": "text/html"}, b"<p>")],
            "it redirects to a web page, not to an OTLP receiver",
        ),
        *(
            (
                [(status, {"Content-Type": kind}, b"\n<!DOCTYPE html>secret")],
                "it answers with a web page; help: use the OTLP/HTTP port, often 4318",
            )
            for status, kind in ((200, "text/html; charset=utf-8"), (202, "text/plain"))
        ),
        ([(401, {}, b"secret is wrong")], "HTTP Error 401: Unauthorized"),
    ],
)
def test_spans_that_get_nowhere_are_dropped_and_no_key_is_shown(answers, why, capsys):
    with receiver(*answers) as (url, got):
        with_keys = url.replace("//", "//me:secret@") + "?key=secret"
        with recording(endpoint=with_keys, headers=KEY) as recorder:
            record(recorder, "a")
    assert [request.names for request in got] == [["a"]] * len(answers) + [[DROPPED]]
    assert got[0].path == "/v1/traces?key=secret"
    assert capsys.readouterr().err == f"spanproof: 1 span not written; {url}: {why}\n"


def test_no_redirect_leaves_https(pem, capsys):
    with (
        receiver() as (plain, there),
        receiver(then=lambda _request: moved(307, plain), tls=serve_tls(pem)) as (url, _got),
        recording(endpoint=url, certificate=pem[0]) as recorder,
    ):
        record(recorder, "a")
    assert (there, recorder.dropped) == ([], 1)
    assert "from https to http" in capsys.readouterr().err


def test_no_client_certificate_follows_a_redirect(pem, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", pem[0])
    strict = serve_tls(pem)
    strict.verify_mode = ssl.CERT_REQUIRED
    files = {"client_certificate": pem[0], "client_key": pem[1]}
    with (
        receiver(tls=strict) as (other, there),
        receiver(then=lambda _request: moved(307, other), tls=strict) as (url, here),
        recording(endpoint=url, timeout=0.3, **files) as recorder,
    ):
        record(recorder, "a")
    assert (here[0].names, there, recorder.dropped) == (["a"], [], 1)


@pytest.mark.parametrize(
    "headers",
    [{"a": "secret\r\nb: c"}, {"a": "secret\n"}, {"a": "\0secret"}, {"a: secret": "b"}, {"": "b"}],
)
def test_a_header_cannot_bring_another(headers):
    with receiver() as (url, _got), pytest.raises(UsageError, match="header number 1") as refusal:
        Recorder(endpoint=url, headers=headers)
    assert "secret" not in str(refusal.value)


@pytest.mark.parametrize("url", ["me:secret@a", "http://me:secret", "http://", "http://a/\nsecret"])
def test_what_is_no_address_is_refused(url):
    with pytest.raises(UsageError, match="not an HTTP address") as refusal:
        Recorder(endpoint=url)
    assert "secret" not in str(refusal.value)
