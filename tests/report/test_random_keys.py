"""A random key in a path, a query, a header, a statement or a message reaches no output."""

import json
import re
import time
from urllib.parse import quote

import pytest
from tests.support.field_worlds import CLIENT, SERVER, T0, host
from tests.support.planted_keys import Keys
from tests.support.properties import draw_seeds
from tests.support.request_worlds import Script
from tests.support.server import running_server
from tests.support.web import serving

from spanproof import cli
from spanproof.findings.credentials import hide_credentials, hide_in_message, hide_value

WEB = host("web")
N_SPANS = 29  # of a request
HEX = "4bf92f3577b34da6a3ce929d0e0e4736"
MIXED = "Qt7XkPvB2mWcJnRyLdFh-GsAq7Zt0Xk9w"


def make_world(keys, first=0, slowness=1):
    """Failing requests without a route, each with loops of calls and queries, and retries."""
    world = Script(first)
    for at in range(first, first + 30_000, 1000):
        path, query = f"/reset/{keys['own path']}/confirm", f"next=1&state={keys['own query']}"
        served = {
            "http.request.method": "GET",
            "url.path": path,
            "url.query": query,
            "http.response.status_code": 500 if slowness > 1 or at % 3000 else 200,
            "http.request.header.x-partner": [keys["header"]],
            "http.request.header.referer": f"https://shop/invite/{keys['referer']}",
        }
        error = f"{'failed ' * (at // 1000 % 30)}: Invalid key {keys['message']} provided"
        raised = {
            "exception.message": f"no such code: '{keys['exception']}'",
            "exception.stacktrace": f"KeyError: '{keys['stack']}'\n    at pay (/app/pay.js:3:1)",
        }
        failure = {"error": error, "exceptions": (raised,)}
        more = failure if served["http.response.status_code"] == 500 else {}
        request = world.add(WEB, f"GET {path}", SERVER, at, 450 * slowness, None, served, **more)
        for nth in range(12):
            url = f"https://hooks.example/api/{nth}/{keys['path']}?appid={keys['query']}&q=Oslo"
            asked = {"http.request.method": "GET", "url.full": url}
            world.add(WEB, "GET", CLIENT, at + 15 * slowness * nth, 14 * slowness, request, asked)
            text = f"SELECT a FROM t WHERE id = {nth} AND b = '{keys['statement']}'"
            start = at + (200 + 15 * nth) * slowness
            sent = {"db.system": "sqlite", "db.statement": text}
            world.add(WEB, "SELECT", CLIENT, start, 14 * slowness, request, sent)
        for nth in range(4):
            url = f"https://api.example/v1/{keys['retried']}/now.json"
            asked = {"http.method": "POST", "http.url": url, "http.status_code": 503}
            error = f"Max retries exceeded with url: /v1/{keys['retried']}/now.json"
            start = at + 400 * slowness + 5 * nth
            world.add(WEB, f"POST {url}", CLIENT, start, 4, request, asked, error=error)
    return world


def encode(world):
    return b"".join(span.encoded() for span in world.spans)


def encode_logs(world, keys):
    pair = {"key": "token", "value": {"stringValue": keys["structured log"]}}
    bodies = {"stringValue": keys["log"]}, {"kvlistValue": {"values": [pair | {"key": "a"}]}}
    records = [
        {"timeUnixNano": str(span.start), "severityNumber": 17, "body": body}
        | {"traceId": span.trace.hex(), "spanId": span.id.hex()}
        for span in world.spans[::N_SPANS]
        for body in bodies
    ]
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": "web"}}]}
    logs = {"resource": resource, "scopeLogs": [{"logRecords": records}]}
    return json.dumps({"resourceLogs": [logs]}).encode()


@pytest.fixture(params=draw_seeds(3))
def keys(request):
    return Keys(request.param)


@pytest.fixture
def world(keys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.pb").write_bytes(encode(world := make_world(keys)))
    (tmp_path / "b.pb").write_bytes(encode(make_world(keys, 60_000, 2)))
    (tmp_path / "logs.json").write_bytes(encode_logs(world, keys))
    return world


@pytest.mark.integration
@pytest.mark.parametrize(
    "words",
    [
        *(
            f"check a.pb logs.json --all --format {one}"
            for one in ("html", "text", "json", "markdown", "sarif", "junit")
        ),
        *(f"critical-path a.pb --format {form}" for form in ("text", "json", "svg")),
        *(f"why a.pb b.pb --format {one}" for one in ("text", "json", "html", "markdown")),
        "why --before a.pb --during b.pb --counts",
        "show a.pb --list",
        "show a.pb TRACE",
        "draw a.pb --trace TRACE --format svg",
        "order a.pb --trace TRACE --format dot",
        "check a.pb -q --write-baseline out",
    ],
)
def test_no_command_shows_a_key(words, keys, world, tmp_path, capfd):
    trace = world.spans[N_SPANS].trace.hex()
    assert cli.main(words.replace("TRACE", trace).split()) in (0, 1, 3)
    written = "".join((*capfd.readouterr(), *(file.read_text() for file in tmp_path.glob("out"))))
    assert len(written) > 100, written
    assert keys.find_leaks(written) == {}


@pytest.mark.integration
def test_the_search_finds_every_key_in_the_data(keys, world, capfd):
    cli.main(["convert", "a.pb", "logs.json", "-o", "-", "--format", "otlp-jsonl"])
    assert len(keys.find_leaks(capfd.readouterr().out)) == 13


@pytest.mark.integration
def test_no_tool_shows_a_key(keys, world, tmp_path):
    pytest.importorskip("mcp")
    from tests.support.assistant import open_tools

    tools, paths = open_tools(tmp_path), ["a.pb", "logs.json"]
    texts = [listed := tools.ask("check", paths=paths), tools.ask("search", paths=paths)]
    texts.append(tools.ask("search", query="level>=error", logs=True, paths=paths))
    texts.append(tools.ask("compare", before=["a.pb"], after=["b.pb"]))
    ids = re.findall(r"finding ([\da-f]{16})", listed)
    texts += [tools.ask("finding", id=one, paths=paths) for one in ids]
    for span in world.spans[N_SPANS : N_SPANS + 3] + world.spans[-1:]:
        texts.append(tools.ask("trace", id=span.trace.hex(), paths=paths))
        texts.append(tools.ask("trace", id=span.trace.hex(), span=span.id.hex(), paths=paths))
    assert ids
    assert "appid=REDACTED&q=Oslo" in "".join(texts)
    assert keys.find_leaks("".join(texts)) == {}


@pytest.mark.integration
def test_a_server_shows_no_key(keys, tmp_path):
    world = make_world(keys, (time.time_ns() - T0) // 10**6 - 40_000)
    views = ["findings", "services", "search", "endpoints", "logs"]
    views += (f"{one}{world.spans[N_SPANS].trace.hex()}" for one in ("traces/", "summaries?trace="))
    fields = "url.full", "url.path", "url.query", "name", "http.request.header.x-partner"
    views += (f"suggestions?q={quote(key)}%3D" for key in (*fields, "exception.message"))
    with serving(lambda _asked: b"") as hook:
        with running_server(tmp_path, "--webhook", hook.url, "--quiet-time", "0.2") as server:
            server.post("/v1/logs", encode_logs(world, keys), "application/json")
            server.post("/v1/traces", encode(world))
            server.wait_for_line("pattern.n_plus_one")
            answers = [server.get(f"/api/view/{view}") for view in views]
            answers += map(server.get, ("/api/findings", "/api/findings/baseline"))
        assert [status for status, _body in answers] == [200] * len(answers), answers
        assert hook.requests
        bodies = (*(body for _status, body in answers), *(one.body for one in hook.requests))
        assert keys.find_leaks(b"".join(bodies).decode() + "".join(server.lines)) == {}


@pytest.mark.parametrize(
    "text",
    [
        "https://a.example/v1/{}/now.json?q=Oslo",
        "https://a.example/x?appid={}&q=Oslo#top",
        "https://a.example/x#state={}",
        "GET /hooks/{}/call.php",
        "POST billing /hooks/{}",
        "a.example/hooks/{}",
        "/reset/{}",
        "/{}",
    ],
)
@pytest.mark.parametrize("key", [HEX, MIXED])
def test_a_key_in_a_url_is_hidden_in_any_text(text, key):
    assert hide_credentials(text.format(key)) == text.format("REDACTED")
    assert hide_credentials(text.format(key[:31])) == text.format(key[:31])


@pytest.mark.parametrize(
    ("segment", "is_hidden"),
    [
        *(
            (one, True)
            for one in ("TE9vVQW2oNzQ-{id}", "{id}_xKqZpW-{id}-Bv", "QtXkPvBmWcJnRyLdFhGsAqZt")
        ),
        *(
            (one, False)
            for one in ("userProfile-{id}", "{id}-sha256sum", "getAllOrdersOfThisCustomer")
        ),
    ],
)
def test_the_rest_of_a_key_in_a_label_is_hidden(segment, is_hidden):
    shown = "REDACTED" if is_hidden else segment
    assert hide_credentials(f"GET /hooks/{segment}/a") == f"GET /hooks/{shown}/a"


def test_a_key_in_base64_is_hidden_with_its_escapes():
    url = "https://a.example/x?s=Qt7Xk%2FvB2mWcJnRyL%2BFhGsAq7Zt0Xk9w%3D&n=1"
    assert hide_credentials(url) == "https://a.example/x?s=REDACTED&n=1"


@pytest.mark.parametrize(
    "text",
    [
        "https://shop/orders/123e4567-e89b-42d3-a456-426614174000/lines/01ARZ3NDEKTSV4RRFFQ69G5FAV",
        "https://shop/api/users/507f1f77bcf86cd799439011/posts/507f191e810c19729de860ea",
        "https://shop/blog/how-to-find-the-slowest-queries-of-2026-in-ten-minutes",
        f"http://jaeger/api/traces/{HEX}",
        f"no order for trace_id={HEX}",
        f'File "/nix/store/{HEX}-python3/lib/json/decoder.py", line 3',
        f"at pay (/app/node_modules/.pnpm/pg@8_{HEX}/lib/client.js:3:1)",
        "org.springframework.beans.factory.support.AbstractAutowireCapableBeanFactory",
    ],
)
def test_ids_words_and_files_stay_even_in_a_message(text):
    assert hide_in_message(text) == text


@pytest.mark.parametrize(
    "text", [f"version {HEX}ab12cd34", f"/data/{HEX}.json", "1RB1LC_1RC1RB_1RD0LE_1LA1LD_1RZ0LA"]
)
def test_a_sentence_of_ours_keeps_its_ids(text):
    assert hide_credentials(text) == text


@pytest.mark.parametrize(
    ("key", "is_hidden"),
    [
        *(
            (key, True)
            for key in ("http.request.header.x-partner", "exception.message", "url.path")
        ),
        *((key, False) for key in ("http.request.header.x-request-id", "service.version")),
        ("container.id", False),
    ],
)
def test_the_name_of_an_attribute_decides_on_a_random_value(key, is_hidden):
    assert hide_value(key, HEX) == ("REDACTED" if is_hidden else HEX)


@pytest.mark.integration
@pytest.mark.parametrize(
    "unit", ["/a", "?a=", "a.", "/a.b", "GET /", "%2F", "a-", "aB", "-----BEGIN "]
)
def test_a_key_is_hidden_after_a_long_text_of_near_matches(unit):
    assert hide_in_message(f"{unit * 100_000} and {MIXED}").endswith(" and REDACTED")
