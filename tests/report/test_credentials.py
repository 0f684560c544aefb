"""Credentials are found by their names, and no report, page or webhook shows their values."""

import base64
import gzip
import json
import re
import time

import pytest
from tests.support.field_worlds import CLIENT, SERVER, T0, host
from tests.support.request_worlds import Script
from tests.support.server import running_server
from tests.support.web import serving

from spanproof import cli
from spanproof.findings.credentials import hide_credentials, hide_in_data, hide_value

SECRET = "made0up1value2abcdef"
WEB, MAPS = host("web"), host("maps")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("key", "value", "name"),
    [
        ("url.full", f"https://a:{SECRET}@maps/x", "the password"),
        ("url.full", f"redis://:{SECRET}@cache", "the password"),
        ("url.full", f"https://ann@example.com:{SECRET}@maps/x", "the password"),
        ("db.connection_string", f"postgresql://a:{SECRET}@/shop?host=/run", "the password"),
        ("db.connection_string", f"Server=db;Password = {SECRET};", "Password"),
        ("db.connection_string", f"host=db password='a {SECRET}'", "password"),
        ("db.connection_string", f"DSN=db;PWD={{a;{SECRET}}}", "PWD"),
        ("http.request.header.cookie", f"id={SECRET}; banner=hidden", "header"),
        ("http.request.header.cookie", "id=***; theme=***", None),
        ("error.message", f"bad token={SECRET}, PGPASSWORD={SECRET}, bearer {SECRET}", None),
        ("error.message", f"cannot resolve ann:{SECRET}@maps", None),
        ("http.request.headers", json.dumps({"Authorization": [SECRET]}), None),
        ("server.address", f"a:{SECRET}@maps", "the password"),
        ("url.full", f"https://blobs/x?sv=1&sig={SECRET}", None),
        ("url.query", f"a=1&access_token={SECRET}", "access_token"),
        ("http.target", f"/x?apiKey={SECRET}#top", "apiKey"),
        ("http.url", f"https://maps/x?key=AIza{SECRET * 2}", "key"),
        ("url.path", f"/bot1234567:{SECRET * 2}/send", "the bot's token"),
        ("db.connection_string", f"Server=db;Password={SECRET};", "Password"),
        ("http.request.header.authorization", [f"Bearer {SECRET}"], "header"),
        ("http.response.header.set_cookie", f"id={SECRET}", "header"),
        ("http.request.header.x-api-key", [SECRET], "header"),
        ("url.full", "https://REDACTED:REDACTED@maps/x?token=REDACTED", None),
        ("url.full", "https://a:***@maps/x?token=%5BFiltered%5D&api_key=********", None),
        ("url.full", "https://maps:8080/users/ann@example.com?to=bob@example.com", None),
        ("url.full", "https://maps/x?page_token=0123456789&key=0123456789&token=short", None),
        ("http.request.header.authorization", ["[REDACTED]"], None),
        ("http.request.header.accept", ["application/json"], None),
    ],
)
def test_a_credential_is_named_and_hidden(key, value, name):
    world = Script()
    world.add(WEB, "GET", CLIENT, 0, 5, None, {key: value})
    assert [one.evidence["name"] for one in world.findings("convention")] == [name] * bool(name)
    assert SECRET not in hide_value(key, json.dumps(value) if type(value) is list else value)


@pytest.mark.parametrize(
    "text",
    [
        "UPDATE users SET password=%s, token=$1 WHERE pwd=:pwd AND password=?",
        "UPDATE users SET password=?,name=?,email=? WHERE id=?",
        "connect(host, password=None) with page_token=0123456789",
        "docker://nginx:1.25@sha256:0123456789abcdef by ann@example.com at http://db:5432…",
        "Basic authentication-is-required, Bearer tokens-are-accepted-too",
        "give --token-file FILE, or psql --password --host db, with password = '' or token='id'",
    ],
)
def test_other_text_stays(text):
    assert hide_credentials(text) == text


def test_all_cookies_of_a_printed_header_are_hidden():
    assert hide_credentials("Cookie: a=1; sid=hunter2\nHost: x") == "Cookie: REDACTED\nHost: x"


@pytest.mark.integration
@pytest.mark.parametrize(
    "unit",
    [
        *("://a:", "://a:b@", "?token=", "Bearer ", "password=", " a:", '"token":"', "pwd = "),
        *("token='", "password '", "--token-", "cookie: "),
    ],
)
def test_a_credential_is_hidden_after_a_long_text_of_near_matches(unit):
    hidden = hide_credentials(f"{unit * 50_000}…@ https://maps/x?api_key={SECRET}")
    assert hidden.endswith(" https://maps/x?api_key=REDACTED")


def make_world(first=0, slowness=1):
    """Failing calls in a loop, with the secret wherever instrumentations put one."""
    world, url = Script(first), f"https://ann:{SECRET}@maps/route?access_token={SECRET}"
    asked = {"http.request.method": "GET", "url.full": url, "server.address": f"ann:{SECRET}@maps"}
    served = {"http.request.header.cookie": [f"id={SECRET}{slowness}"], "user.password": SECRET}
    for at in range(first, first + 30_000, 1000):
        request = world.add(WEB, "GET /", SERVER, at, 100 * slowness, None, served)
        error = f"{'failed ' * (at // 1000 % 16)}for {url} with Authorization: Bearer {SECRET}"
        for nth in range(6):
            events = ({"exception.message": error, "exception.stacktrace": f"Error: {error}"},)
            more = {"error": error, "exceptions": events}
            world.add(WEB, f"fetch {url}", CLIENT, at + 9 * nth, 8, request, asked, **more)
        world.add(
            WEB, "query", CLIENT, at + 60, 9, request, {"server.address": asked["server.address"]}
        )
        bot = {"http.request.method": "GET", "url.full": f"https://t.me/bot1234567:{SECRET * 2}/a"}
        world.add(WEB, "GET", CLIENT, at + 70, 20, request, bot)
    return world


def encode(world):
    return b"".join(span.encoded() for span in world.spans)


@pytest.mark.integration
@pytest.mark.parametrize(
    "words",
    [
        *(
            f"check a.pb --all --format {one}"
            for one in ("text", "json", "html", "markdown", "sarif", "junit")
        ),
        *(
            f"{one} a.pb --format {form}"
            for one in ("critical-path", "info")
            for form in ("text", "json")
        ),
        *(f"why a.pb b.pb --format {one}" for one in ("text", "json", "html")),
        "show a.pb TRACE",
        "draw a.pb --trace TRACE --format svg",
        "why a.pb b.pb --json --by user.password",
        "check a.pb -q --write-baseline out",
        "draw a.pb --trace TRACE",
    ],
)
def test_no_command_shows_a_credential(words, tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.pb").write_bytes(encode(world := make_world()))
    (tmp_path / "b.pb").write_bytes(encode(make_world(60_000, 3)))
    cli.main(words.replace("TRACE", world.spans[0].trace.hex()).split())
    out, errors = capfd.readouterr()
    written = out + errors + "".join(file.read_text() for file in tmp_path.glob("out"))
    for packed in re.findall(r'"otlp":"([^"]+)"', written):  # the download inside a page
        written += (unpacked := gzip.decompress(base64.b64decode(packed)).decode())
        assert "access_token=REDACTED" in unpacked
    assert ("resourceSpans" in written) >= words.endswith("html")
    assert len(written) > 100, written
    assert SECRET[:6] not in written


def test_convert_keeps_the_data(tmp_path, capfd):
    (tmp_path / "a.pb").write_bytes(encode(make_world()))
    cli.main(["convert", str(tmp_path / "a.pb"), "-", "--format", "otlp-jsonl"])
    assert f"access_token={SECRET}" in capfd.readouterr().out


@pytest.mark.extended
def test_a_server_shows_no_credential_but_stores_it(tmp_path):
    world = make_world((time.time_ns() - T0) // 10**6 - 40_000)
    trace = world.spans[0].trace.hex()
    with serving(lambda _asked: b"") as hook:
        with running_server(tmp_path, "--webhook", hook.url) as server:
            server.post("/v1/traces", encode(world))
            server.wait_for_line("convention.credentials")
            views = ("findings", "services", "search", f"traces/{trace}")
            answers = [server.get(f"/api/view/{view}") for view in views]
            answers.append(server.get("/api/findings"))
            assert SECRET.encode() in server.get(f"/api/v3/traces/{trace}")[1]
        assert [status for status, _body in answers] == [200] * len(answers)
        shown = b"".join(body for _status, body in answers) + "".join(server.lines).encode()
        assert hook.requests
        assert SECRET[:6].encode() not in shown + b"".join(one.body for one in hook.requests)


@pytest.mark.parametrize(
    "text",
    [
        "login {'password': '%s', 'user': 'ann'}",
        "<QueryDict: {'password': ['%s']}>",
        "{ user: 'ann', password: '%s' }",
        '{"password": "%s"}',
        "{'api_key': 'abcd1234%s'}",
        "Authorization: Token 9944b09199c62bcf%s",
        "Authorization: Bearer\n9944b09199c62bcf%s",
        '    connect(password="%s")',
        "    api_key = 'abcd1234%s'",
        "ALTER USER ann WITH PASSWORD '%s'",
        "CREATE USER ann IDENTIFIED BY '%s'",
        "mysql --password %s shop",
        '["mysql", "--password", "%s"]',
    ],
)
def test_a_credential_in_a_map_a_statement_or_a_command_is_hidden(text):
    hidden = hide_credentials(text % "hunter2")
    assert "hunter2" not in hidden
    assert hidden == re.sub(r"\w*%s", "REDACTED", text)


def test_credentials_are_hidden_in_maps_lists_and_tuples():
    """A finding's details are a tuple."""
    shown, hidden = f"/maps?access_token={SECRET}", "/maps?access_token=REDACTED"
    assert hide_in_data({"a": [shown, (shown, 1)]}) == {"a": [hidden, (hidden, 1)]}


@pytest.mark.parametrize(
    "step",
    ["api · AUTH {}", "ALTER ROLE a PASSWORD $${}$$", "POST hooks.slack.com/services/TA/BB/{}"],
)
def test_the_label_of_a_failing_call_shows_no_secret(step):
    assert hide_credentials(step.format("madeupmadeupmadeup")) == step.format("REDACTED")
