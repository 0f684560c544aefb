"""No report, page, tool or webhook shows a statement's secret, and a finding names its column."""

import base64
import gzip
import json
import re
import time
from urllib.parse import quote

import pytest
from tests.support.field_worlds import CLIENT, SERVER, T0, host
from tests.support.inner_pytest import run_pytest
from tests.support.parts import differences
from tests.support.request_worlds import Script
from tests.support.server import running_server
from tests.support.web import serving

import spanproof
from spanproof import cli

pytestmark = pytest.mark.integration

WEB = host("web")
TOKEN = "zebraQtXkPvBmWcJnRyLdFhGsAq7Zt0Xk"
SECRETS = "plum|zebra|918273"
COLUMNS = ", ".join(f"column_{letter}" for letter in "abcdefghijklmnop")
LOOPS = (
    'INSERT INTO `users` (`id`,`age`,`password`) VALUES (7,30,"plum-tree")',
    f'SELECT {COLUMNS} FROM "tokens"\nWHERE "api_token"\n= $a$plum-Tree$a$ AND id = 7',
    f"UPDATE t SET a = '{TOKEN}', \"secret\" IN ('plum') WHERE id = 7",
    "HSET user:7 password plum-tree",
)


def make_world(first=0, slowness=1):
    """Queries in loops, some of which fail, with a secret wherever a statement can be."""
    world = Script(first)
    for at in range(first, first + 30_000, 1000):
        request = world.add(WEB, "GET /", SERVER, at, 400 * slowness, None, {"http.route": "/"})
        statement = LOOPS[at // 1000 % len(LOOPS)]
        for nth in range(12):
            text = statement.replace("7", str(nth), 1)
            query = {"db.system": "sqlite", "db.statement": text}
            error = (
                f"{'failed ' * (at // 1000 % 30)}in:\n{text}\nKey (token)=(plum) already exists."
            )
            events = ({"exception.message": error, "exception.stacktrace": f"Error: {error}"},)
            more = {"error": error, "exceptions": events} if nth == 11 else {}
            start = at + 20 * slowness * nth
            world.add(WEB, text, CLIENT, start, 19 * slowness, request, query, **more)
        bound = {
            "db.system": "sqlite",
            "db.query.text": "UPDATE users SET password = ?, pin = ?",
            "db.query.parameter.0": "plum-tree",
            "db.query.parameter.1": 918273,
        }
        world.add(WEB, "UPDATE", CLIENT, at + 300 * slowness, 9, request, bound)
    return world


def encode(world):
    return b"".join(span.encoded() for span in world.spans)


def find_leak(text):
    for packed in re.findall(r'"otlp":"([^"]+)"', text):  # the download inside a page
        text = text.replace(packed, gzip.decompress(base64.b64decode(packed)).decode())
    found = re.search(f"(?<![\\w+/])(?:{SECRETS})", text)
    return found and text[max(found.start() - 150, 0) : found.end() + 30]


@pytest.fixture
def world(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.pb").write_bytes(encode(world := make_world()))
    (tmp_path / "b.pb").write_bytes(encode(make_world(60_000, 2)))
    return world


def list_traces(world):
    return [*dict.fromkeys(span.trace.hex() for span in world.spans)][: len(LOOPS)]


@pytest.mark.parametrize(
    "words",
    [
        *(
            f"check a.pb --all --format {one}"
            for one in ("html", "text", "json", "markdown", "sarif", "junit")
        ),
        *(f"critical-path a.pb --format {form}" for form in ("text", "json")),
        *(f"why a.pb b.pb --format {one}" for one in ("text", "json", "html")),
        "info a.pb",
        "show a.pb TRACE",
        "draw a.pb --trace TRACE --format svg",
        "draw a.pb --trace TRACE",
        "check a.pb -q --write-baseline out",
    ],
)
def test_no_command_shows_a_secret(words, world, tmp_path, capfd):
    for trace in list_traces(world) if "TRACE" in words else [""]:
        assert cli.main(words.replace("TRACE", trace).split()) in (0, 1)
    written = "".join((*capfd.readouterr(), *(file.read_text() for file in tmp_path.glob("out"))))
    assert len(written) > 100, written
    assert not find_leak(written)


def test_parts_give_the_findings_of_the_whole(world, tmp_path):
    names = {one.evidence["name"] for one in world.findings("convention") if "name" in one.evidence}
    assert names == {"password", "api_token"}
    assert differences(tmp_path / "a.pb", 3, only="convention") == []


def test_convert_keeps_the_secrets(world, capfd):
    cli.main(["convert", "a.pb", "-", "--format", "otlp-jsonl"])
    assert {*re.findall(SECRETS, capfd.readouterr().out)} == {*SECRETS.split("|")}


def test_no_tool_shows_a_secret(world, tmp_path):
    pytest.importorskip("mcp")
    from tests.support.assistant import open_tools

    tools, paths = open_tools(tmp_path), ["a.pb"]
    texts = [listed := tools.ask("check", paths=paths), tools.ask("search", paths=paths)]
    ids = re.findall(r"finding ([\da-f]{16})", listed)
    texts += [tools.ask("finding", id=one, paths=paths) for one in ids]
    for span in world.spans[: 14 * len(LOOPS)][12::14] + world.spans[13:14]:
        texts.append(tools.ask("trace", id=span.trace.hex(), paths=paths))
        texts.append(tools.ask("trace", id=span.trace.hex(), span=span.id.hex(), paths=paths))
    assert "REDACTED" in "".join(texts)
    assert not find_leak("".join(texts))


@pytest.mark.extended
def test_a_server_shows_no_secret_but_stores_it(tmp_path):
    world = make_world((time.time_ns() - T0) // 10**6 - 40_000)
    traces = list_traces(world)
    views = ["findings", "services", "search", "endpoints", *(f"traces/{one}" for one in traces)]
    views += (
        f"suggestions?q={quote(key)}%3D" for key in ("db.statement", "db.query.parameter.0", "name")
    )
    with serving(lambda _asked: b"") as hook:
        with running_server(tmp_path, "--webhook", hook.url) as server:
            server.post("/v1/traces", encode(world))
            server.wait_for_line("convention.credentials")
            answers = [server.get(f"/api/view/{view}") for view in views]
            answers.append(server.get("/api/findings"))
            assert b"plum-tree" in server.get(f"/api/v3/traces/{traces[0]}")[1]
        assert [status for status, _body in answers] == [200] * len(answers)
        assert hook.requests
        bodies = (*(body for _status, body in answers), *(one.body for one in hook.requests))
        assert not find_leak(b"".join(bodies).decode() + "".join(server.lines))


@pytest.mark.extended
def test_the_plugin_shows_no_secret(tmp_path):
    (tmp_path / "values.json").write_text(json.dumps(LOOPS))
    (tmp_path / "with_values.py").write_text(
        "import json, pathlib, pytest, shelf\n"
        "@pytest.mark.spanproof(fail_on='note')\n"
        "def test_values():\n"
        "    for text in json.loads(pathlib.Path('values.json').read_text()):\n"
        "        shelf.request(12, attributes={'db.query.text': text})\n"
    )
    run = run_pytest(tmp_path, "with_values.py")
    run.expect({"test_values": ["convention.credentials", "REDACTED"]})
    assert not find_leak(run.output + run.problems["test_values"])


def make_query(attributes):
    world = Script()
    world.add(WEB, "query", CLIENT, 0, 5, None, {"db.system": "sqlite"} | attributes)
    return world


@pytest.mark.parametrize(
    ("statement", "parameter", "name"),
    [
        ("UPDATE users SET \"api_token\"='k3Jd92mQx7'", None, "api_token"),
        ("INSERT INTO users (a, password) VALUES (1, 'plum')", None, "password"),
        ('UPDATE `users` SET `pin`="4321"', None, "pin"),
        (f"SELECT 1 FROM tokens WHERE access = '{TOKEN}'", None, "access"),
        ('{"find": "users", "filter": {"password": "plum"}}', None, "password"),
        ("AUTH plum", None, "AUTH"),
        ("UPDATE users SET password = $1", "plum", "password"),
        ("UPDATE users SET password = $1", "?", None),
        ("UPDATE users SET password = $1", None, None),
        ("UPDATE users SET name = $1", "ann", None),
        ("UPDATE users SET password = '***'", None, None),
        ("AUTH ?", None, None),
        ("AUTH [1 other arguments]", None, None),
        ("SELECT 1 FROM prices WHERE token = 'ethereum'", None, None),
        (f"SELECT 1 FROM files WHERE digest = '{TOKEN}'", None, None),
        (f"SELECT 1 FROM clicks WHERE session_id = '{TOKEN}'", None, None),
        ('UPDATE "users" SET "password" = "chosen"', None, None),
    ],
)
def test_a_finding_names_the_column_of_a_certain_secret(statement, parameter, name):
    more = {"db.query.parameter.0": parameter} if parameter else {}
    findings = make_query({"db.statement": statement} | more).findings("convention")
    assert [one.evidence["name"] for one in findings] == [name] * bool(name)


def test_the_finding_fails_only_a_build_that_asks_for_notes(tmp_path):
    file, baseline = tmp_path / "a.pb", tmp_path / "known.json"
    file.write_bytes(encode(make_query({"db.statement": "UPDATE t SET password = 'plum'"})))

    def check(level, *more):
        return cli.main(["check", "-q", str(file), "--fail-on", level, *map(str, more)])

    assert (check("error"), check("bug"), check("note")) == (0, 0, 1)
    check("note", "--write-baseline", baseline)
    content = json.loads(baseline.read_text()) | {"findings": []}
    baseline.write_text(json.dumps(content))
    assert check("note", "--baseline", baseline) == 1


def test_a_credential_in_a_url_still_fails_a_build_beside_one_in_a_statement():
    world = make_query({"db.statement": "UPDATE t SET password = 'plum'"})
    world.add(WEB, "GET", CLIENT, 9, 5, None, {"url.full": "https://a:plum@maps/x"})
    report = spanproof.check(world.table, only="convention", fail_on="bug")
    assert len(report.findings) == 2
    assert report.verdict is spanproof.Verdict.VIOLATED
