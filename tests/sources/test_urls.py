"""A URL in place of a file: limits, retries, redirects, and where credentials go."""

from __future__ import annotations

import gzip
import pickle
import shutil
import socket
import ssl
import subprocess
from base64 import b64encode
from email.utils import formatdate
from time import time

import pytest
from tests.support import stand_ins
from tests.support.commands import RUNS
from tests.support.paths import ROOT
from tests.support.traffic import make_traffic
from tests.support.transcript import Folder
from tests.support.web import serving

import spanproof
from spanproof.guards.http import Client
from spanproof.guards.urls import parse_remote

pytestmark = pytest.mark.integration

ONE = (ROOT / "examples/shop/recorded/one.jsonl.gz").read_bytes()
SECRET = "s3cr3t-Value"


@pytest.fixture(autouse=True)
def pauses(monkeypatch):
    taken = []
    monkeypatch.setattr(Client, "_pause", lambda _self, seconds: taken.append(seconds))
    monkeypatch.setenv("TOKEN", SECRET)
    return taken


@pytest.fixture
def folder(tmp_path):
    return Folder(tmp_path)


def serve_repository(asked):
    return (ROOT / asked.path[1:]).read_bytes()


@pytest.mark.extended
@pytest.mark.parametrize(
    "command",
    [
        *"check info show draw order critical-path skew history consistency scaling".split(),  # noqa: SIM905
        *("metrics", "why", "diff", "convert", "conform", "collector", "refine", "cspm"),
        *("lts info", "run turing"),
        "check --engine local",
    ],
)
@pytest.mark.compiled
def test_a_url_gives_the_answer_of_its_file(command, folder):
    runs = RUNS | {"conform": f"{RUNS['check']} --spec examples/conformance/order.csp"}
    path, _, rest = runs[command.partition(" --")[0]].partition(" ")
    expected = folder.run(f"spanproof {command} {path} {rest}")
    with serving(serve_repository) as site:
        answer = folder.run(f"spanproof {command} '{site.url}/{path}?key={SECRET}' {rest}")
    assert [asked.query for asked in site.requests] == [{"key": SECRET}]
    assert answer.status == expected.status
    assert answer.page.replace(f"{site.url}/", "").split() == expected.page.split()


def test_urls_that_differ_in_their_queries_are_different_files():
    names = ("one", "one-clock")
    with serving(
        lambda a: (ROOT / f"examples/shop/recorded/{a.query['f']}.jsonl.gz").read_bytes()
    ) as s:
        urls = [parse_remote(f"{s.url}/get?f={name}") for name in names]
        assert len(set(urls)) == len(spanproof.Recording(urls).inputs) == 2


@pytest.mark.parametrize(
    ("text", "shown", "login"),
    [
        ("https://u:p/a@ss@Host:1/x?k=v#f", "https://host:1/x", "u:p/a@ss"),
        ("http://host:8080/a@b?mail=c@d", "http://host:8080/a@b", ""),
        ("http://host:8080?mail=c@d", "http://host:8080", ""),
        ("http://[::1]:80/a@b", "http://[::1]:80/a@b", ""),
        ("Tempo=HTTP://token@host", "tempo=http://host", "token"),
    ],
)
def test_the_text_of_a_url_has_no_secrets(text, shown, login):
    remote = parse_remote(text)
    assert (str(remote), remote.url.login) == (shown, login)
    assert type(pickle.loads(pickle.dumps(remote))) is str


def test_retry_after_is_honoured_and_attempts_are_bounded(pauses):
    later = {"Retry-After": formatdate(time() + 50, usegmt=True)}
    answers = iter([(429, b"", {"Retry-After": "7"}), (503, b"", later), (502, b""), ONE])
    with serving(lambda _asked: next(answers)) as site:
        assert len(spanproof.read(site.url)) == 5
    assert (pauses[0], 2 < pauses[1] <= 50, pauses[2]) == (7, True, 2)
    for answer, n, message in (
        ((503, b"down"), 4, r'503: "down" \(4 attempts\)'),
        ((429, b"", {"Retry-After": "3600"}), 1, "asks to wait 3,600 s"),
        ((403, {"message": "who?"}), 1, r'(?s)403: "who\?".*--token-env'),
        ((200, ONE[:99], {"Content-Length": len(ONE)}), 4, "broke off"),
        ((206, ONE), 1, "206"),
        ((302, b"", {"Location": "/again"}), 6, "more than 5 redirects"),
        ((302, b"", {"Location": "file:///etc/passwd"}), 1, "invalid address"),
    ):
        with serving(lambda _a, answer=answer: answer) as site:
            with pytest.raises(spanproof.TraceError, match=message):
                spanproof.read(site.url)
            assert len(site.requests) == n


def test_a_silent_server_and_a_closed_port_are_errors():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}/x"
        with pytest.raises(spanproof.TraceError, match=r"no answer within 0\.01 s"):
            spanproof.read(spanproof.remote(url, timeout=0.01))
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(spanproof.TraceError, match="cannot connect: Connection refused\n"):
            spanproof.read(f"http://127.0.0.1:{closed.getsockname()[1]}/x")


@pytest.mark.parametrize("headers", [{}, {"Content-Encoding": "gzip"}])
def test_an_answer_is_bounded_after_unpacking(headers):
    body = gzip.compress(b" " * 10**7) if headers else b" " * 10**6
    with serving(lambda _a: (200, body, headers)) as site, pytest.raises(spanproof.LimitError):
        spanproof.read(site.url, max_bytes=10**5)


@pytest.mark.parametrize("host", ["127.0.0.2", "127.0.0.1"])  # the second with another port
def test_credentials_do_not_follow_a_redirect_to_another_host(host, folder):
    def redirect(asked):
        return 307, b"", {"Location": "/moved" if asked.path == "/a" else f"{other.url}/b"}

    with serving(lambda _asked: ONE, host) as other, serving(redirect) as first:
        options = "--token-env TOKEN --header-env X-Scope-OrgID=TOKEN"
        assert folder.run(f"spanproof check {first.url}/a {options}").status == 0
        login = first.url.replace("//", f"//user:{SECRET}@")
        assert folder.run(f"spanproof check {login}/a").status == 0
        query = folder.run(f"spanproof check --from clickhouse={login}")
    basic = "Basic " + b64encode(f"user:{SECRET}".encode()).decode()
    sent = [
        (each.headers["Authorization"], each.headers["X-Scope-OrgID"]) for each in first.requests
    ]
    assert sent[:4] == [(f"Bearer {SECRET}", SECRET)] * 2 + [(basic, None)] * 2
    assert [{"Authorization", "X-Scope-Orgid"} & {*a.headers} for a in other.requests] == [
        set()
    ] * 2
    assert "redirects the query to another host" in query.err


@pytest.mark.parametrize(
    "arguments",
    [
        "URL --token-env TOKEN",
        "URL --token-file token",
        "URL --header-file headers",
        "URL --header-file token",
        "URL --header-env X-Key=TOKEN",
        f"URL --token-env {SECRET}",
        f"URL --header-env 'Authorization: {SECRET}'",
        f"'URL/?api_key={SECRET}'",
        "LOGIN",
        "--from tempo=LOGIN",
        "--from tempi=LOGIN",
        "--from LOGIN",
        "LOGIN:port",
        "--from tempo=URL --token-env TOKEN",
        "--from prod",
        "jager=LOGIN",
        f"user:{SECRET}@host/x",
        f"--from user:{SECRET}@host:1",
        f"{RUNS['check']} --baseline LOGIN",
        f"{RUNS['check']} --config 'URL?key={SECRET}'",
        f"URL --token-file {SECRET}",
    ],
)
def test_no_message_shows_a_secret(arguments, folder):
    """The server repeats the request in its error."""
    (folder.path / "token").write_text(SECRET + "\n")
    (folder.path / "headers").write_text(f"# a key\nX-Key: {SECRET}\r\n")

    def echo(asked):
        names = ("Authorization", "X-Key")
        return 400, f"{[asked.headers[name] for name in names]} {asked.query}".encode()

    with serving(echo) as site:
        (folder.path / "spanproof.toml").write_text(
            f'[sources.prod]\nzipkin = "{site.url}"\nheader-env = {{ X-Key = "TOKEN" }}\n'
        )
        login = site.url.replace("//", f"//user:{SECRET}@")
        line = arguments.replace("URL", site.url).replace("LOGIN", login)
        answer = folder.run(f"spanproof check {line}")
    assert answer.status == 2
    assert SECRET not in answer.page
    assert b64encode(f"user:{SECRET}".encode()).decode() not in answer.page


def test_credentials_of_the_command_line_go_to_one_host(folder):
    with serving(lambda _a: ONE) as one, serving(lambda _a: ONE, "127.0.0.2") as two:
        answer = folder.run(f"spanproof check {one.url} {two.url} --token-env TOKEN")
    assert (answer.status, one.requests, two.requests) == (2, [], [])
    assert "credentials need exactly one host" in answer.err


def test_settings_cause_a_request_only_for_a_source_that_is_named(folder):
    spans = make_traffic()[:3]
    (folder.path / "key").write_text(SECRET)
    with serving(stand_ins.Zipkin(spans)) as site:
        (folder.path / "pyproject.toml").write_text(
            f'[tool.spanproof.check]\nbaseline = "{site.url}/known.json"\n'
            f'[tool.spanproof.sources.prod]\nzipkin = "{site.url}"\ntoken-file = "key"\n'
        )
        for line in (f"check {RUNS['check']}", f"why {RUNS['why']}", "check prod", "check", "why"):
            folder.run(f"spanproof {line}")
        assert site.requests == []
        answer = folder.run(f"spanproof info --from prod --trace {spans[0].span['traceId']}")
    assert "3 spans" in answer.out
    assert site.requests[0].headers["Authorization"] == f"Bearer {SECRET}"


@pytest.mark.parametrize(
    ("table", "message"),
    [
        ('[sources.prd]\ntempo = "http://127.0.0.1:1"', "did you mean prd"),
        ('[sources.prod]\ntempo = "tempo:3200"', "toml:1: a source needs one http"),
        ('[sources.prod]\ntoken = "abc"', "toml:2: unknown setting 'token'"),
        ("[sources.prod]\ntimeout = 0", "toml:2: timeout has the wrong kind"),
        ('[sources]\nprod = "x"', "toml:2: a source is a table"),
        ('[sources.prod]\ntempo = "http://127.0.0.1:1"\ntoken-env = "UNSET"', "variable UNSET"),
    ],
)
def test_a_mistake_in_a_source_is_located(table, message, tmp_path):
    (path := tmp_path / "spanproof.toml").write_text(table)
    with pytest.raises(spanproof.UsageError, match=message):
        spanproof.remote("prod", config=str(path))


def test_a_url_that_cannot_be_read_is_left_out_with_keep_going():
    with serving(lambda asked: ONE if asked.path == "/a" else (404, b"")) as site:
        report = spanproof.check([f"{site.url}/a", f"{site.url}/b"], keep_going=True)
    assert (report.verdict, report.n_traces) == (spanproof.Verdict.UNKNOWN, 1)


def test_the_pages_of_zipkin_and_of_our_server_name_a_trace():
    spans = make_traffic()[3:6]
    trace = spans[0].span["traceId"]
    zipkin = stand_ins.Zipkin(spans)
    with serving(lambda a: zipkin(a._replace(path=a.path.removeprefix("/zipkin")))) as site:
        assert len(spanproof.read(f"{site.url}/zipkin/traces/{trace}")) == 3
    with serving(stand_ins.Jaeger(spans)) as site:
        assert len(spanproof.read(f"{site.url}/#/trace?id={trace}&span=1")) == 3
    assert site.requests[-1].path == f"/api/v3/traces/{trace}"


@pytest.mark.skipif(not shutil.which("openssl"), reason="needs openssl to make a certificate")
def test_a_certificate_must_be_trusted(tmp_path, monkeypatch):
    pem = tmp_path / "server.pem"
    options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test"
    names = ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", pem, "-out", pem]
    subprocess.run(["openssl", *options.split(), *names], check=True, capture_output=True)
    (tls := ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)).load_cert_chain(pem)
    down = (302, b"", {"Location": "http://127.0.0.1:1/"})
    with serving(lambda asked: down if asked.path == "/down" else ONE, tls=tls) as site:
        with pytest.raises(spanproof.TraceError, match="TLS failed"):
            spanproof.read(site.url)
        monkeypatch.setenv("SSL_CERT_FILE", str(pem))
        assert len(spanproof.read(site.url)) == 5
        with pytest.raises(spanproof.TraceError, match="from https to http"):
            spanproof.read(f"{site.url}/down")
