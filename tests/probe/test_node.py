"""Real Node applications under the probe."""

from __future__ import annotations

import json
import os
import resource
import shutil
import signal
from contextlib import closing
from http.client import HTTPConnection

import pytest
from tests.support.node_packages import write_package
from tests.support.node_runs import APPS, PATIENCE, STARTED, NodeSpool, needs_node, send
from tests.support.spools import CLIENT, SERVER, flatten, get_place

from spanproof.serve.dev import node

LISTEN = "const s = require('node:net').createServer().listen(0, '127.0.0.1', () => s.close());"
pytestmark = [pytest.mark.integration, needs_node]


@pytest.fixture
def spool(tmp_path):
    (tmp_path / "spool").mkdir()
    return NodeSpool(tmp_path / "spool")


@pytest.fixture(scope="module")
def shop(postgres_folder, redis_socket, tmp_path_factory):
    """The spool of shop.cjs, which was killed right after its last response."""
    spool = NodeSpool(tmp_path_factory.mktemp("spool"))
    source = "module.exports = (pool) => (_, r) => pool.query('SELECT 4', () => r.end('ok'));"
    middleware = write_package(tmp_path_factory.mktemp("project"), "sessions", source)
    variables = {"DATABASE_FOLDER": postgres_folder, "REDIS_SOCKET": redis_socket}
    with spool.serve(
        "node", "shop.cjs", packages=APPS, MIDDLEWARE=str(middleware), **variables
    ) as (_, port):
        for route in ("queue", "knex", "sequelize", "redis", "fetch", "http", "middleware", "pool"):
            assert send(port, f"/{route}") == (200, b"ok")
    return spool


# -- calls and their lines


class TestShop:
    @pytest.mark.extended
    def test_each_call_is_one_span_with_its_line(self, shop):
        marks = {
            "/pool": ["pool"] * 12,
            "/queue": ["held", "first", "second"],
            "/knex": ["knex"],
            "/sequelize": ["sequelize"],
            "/redis": ["redis"],
            "/fetch": ["fetch"],
            "/http": ["http"],
        }
        assert {route: list(map(get_place, shop.read_calls(route))) for route in marks} == {
            route: [shop.find_mark("shop.cjs", mark) for mark in marks[route]] for route in marks
        }

    @pytest.mark.extended
    def test_a_query_of_a_library_does_not_get_the_line_of_next(self, shop):
        [(file, line)] = map(get_place, shop.read_calls("/middleware"))
        assert (file.rpartition("node_modules/")[2], line) == ("sessions/index.js", 1)

    @pytest.mark.extended
    def test_a_query_has_the_current_conventions(self, shop):
        expected = {
            "db.system.name": "postgresql",
            "db.query.text": "SELECT $1::text AS author",
            "db.response.returned_rows": "1",
            "code.function.name": "listBooks",
        }
        assert expected.items() <= shop.read_calls("/pool")[0].items()

    @pytest.mark.extended
    def test_no_value_is_recorded(self, shop):
        assert "secret" not in json.dumps(shop.read_lines())
        assert shop.read_calls("/sequelize")[0]["db.query.text"].endswith('"typname" = ?;')
        assert shop.read_calls("/redis")[0]["db.query.text"] == "SET ? ?"

    @pytest.mark.extended
    def test_a_call_continues_in_the_server_and_outlasts_it(self, shop):
        for route in ("/fetch", "/http"):
            (call,) = shop.read_calls(route)
            (served,) = [s for s in shop.read_spans() if s.get("parentSpanId") == call["spanId"]]
            assert served["name"] == "GET /nothing"
            assert call["startTimeUnixNano"] < served["startTimeUnixNano"]
            assert served["endTimeUnixNano"] < call["endTimeUnixNano"]

    @pytest.mark.extended
    def test_nothing_is_unseen_and_no_parent_is_missing(self, shop):
        assert shop.read_notices() == [STARTED]
        spans = shop.read_spans()
        assert {s.get("parentSpanId") for s in spans} <= {None, *(s["spanId"] for s in spans)}


@pytest.mark.extended
def test_an_es_module_and_its_worker_are_traced(spool, postgres_folder):
    assert spool.run("script.mjs", DATABASE_FOLDER=postgres_folder) == (0, "", "")
    place = spool.find_mark("script.mjs", "script")
    assert [(span["db.query.text"], get_place(span)) for span in spool.read_spans(CLIENT)] == [
        ("SELECT ? AS main", place),
        ("SELECT ? AS worker", place),
    ]
    assert spool.read_notices() == [STARTED]


ASK_ITSELF = """const http = require('node:http');
const server = http.createServer((_, response) => response.end()).listen(0, '127.0.0.1', () =>
  http.get(`http://127.0.0.1:${server.address().port}`, { agent: false }, () => server.close()));
"""


def test_an_application_in_node_modules_has_lines(spool, tmp_path):
    script = write_package(tmp_path, "cms", ASK_ITSELF).resolve()
    assert spool.run(script) == (0, "", "")
    assert list(map(get_place, spool.read_spans(CLIENT))) == [(str(script), 3)]


@pytest.mark.extended
@pytest.mark.parametrize("option", ["--enable-source-maps", "--no-warnings"])
def test_a_line_of_compiled_code_follows_its_source_map(spool, tmp_path, option):
    mappings = {"version": 3, "sources": ["app.ts"], "names": [], "mappings": ";;AASA"}
    (tmp_path / "app.js.map").write_text(json.dumps(mappings))
    (tmp_path / "app.js").write_text(ASK_ITSELF + "//# sourceMappingURL=app.js.map")
    assert spool.run(option, "app.js", cwd=tmp_path) == (0, "", "")
    assert list(map(get_place, spool.read_spans(CLIENT))) == [(str(tmp_path / "app.ts"), 10)]


def call_probe(spool, module, expression):
    """The value of an expression in which `own` is a file of the probe."""
    program = f"const own = require(process.argv[1]); JSON.stringify({expression})"
    status, output, errors = spool.run("-p", program, node._START_UP_FILE.parent / module)
    assert status == 0, errors
    return json.loads(output)


def test_the_stack_of_an_exception_follows_its_source_map(spool, tmp_path):
    mappings = {"version": 3, "sources": ["%5Bid%5D.ts"], "names": [], "mappings": ";;AASA"}
    (tmp_path / "app.js.map").write_text(json.dumps(mappings))
    (tmp_path / "app.js").write_text("//# sourceMappingURL=app.js.map")
    stack = f"Error\n    at run ({tmp_path}/app.js:3:1)\n    at {tmp_path}/other.js:3:1"
    mapped = call_probe(spool, "source_maps.cjs", f"own.mapStack({json.dumps(stack)})")
    assert mapped == stack.replace("app.js:3", "[id].ts:10")


def test_a_list_is_named_by_the_table_that_its_rows_come_from(spool):
    cases = {
        'SELECT EXTRACT(year FROM born), a IS DISTINCT FROM b FROM "s"."t"': "s.t",
        "SELECT (SELECT max(n) FROM b), 'FROM c' /* FROM d */ FROM a FOR UPDATE SKIP LOCKED": "a",
        "SELECT * FROM (SELECT SUBSTRING(x FROM 1) FROM a) s": "a",
        "SELECT SUBSTRING(x FROM y)": None,
    }
    expression = f"{json.dumps([*cases])}.map((one) => own.readStatement(one, '').table)"
    assert call_probe(spool, "statements.cjs", expression) == [*cases.values()]


def test_literals_are_masked_and_names_are_kept(spool):
    cases = [
        (
            "SELECT t1.a, \"b 2\" FROM t1 WHERE a = 'it''s' AND b > 1.5e3 LIMIT $1 OFFSET 5",
            "postgresql",
            'SELECT t1.a, "b 2" FROM t1 WHERE a = ? AND b > ? LIMIT $1 OFFSET 5',
        ),
        (r"SELECT 'a\', E'b\'c', $a$ $$ $a$, 'cut o", "postgresql", "SELECT ?, ?, ?, ?"),
        (r"SELECT `it's`, 'a\'b' /* it's */, é1", "mysql", "SELECT `it's`, ? /* it's */, é1"),
        ('SELECT ?1 FROM t "0a5d67b3_32a3_4abf_7236_d43b0882e38a"', "", 'SELECT ?1 FROM t "alias"'),
    ]
    expression = f"{json.dumps(cases)}.map((one) => own.readStatement(...one).text)"
    assert call_probe(spool, "statements.cjs", expression) == [case[-1] for case in cases]


def test_values_are_compared_without_running_their_code(spool):
    values = """1, "1", [1], { a: 1 }, new Date(1), new Date(2), Buffer.from("1"), null, 1,
        { get a() { throw 1; } }, new Proxy({}, { ownKeys() { throw 1; } }), new (class {})()"""
    hashes = call_probe(spool, "statements.cjs", f"[{values}].map((v) => own.hashValues('', [v]))")
    assert (len({*hashes[:8]}), hashes[8:]) == (8, [hashes[0], None, None, None])


def test_a_graphql_request_is_named_after_its_operation(spool):
    cases = [
        ({"query": "{ books { title } }"}, "books"),
        ({"query": "# query No { a }\nfragment F on B { a } mutation Add($a: ID) { b }"}, "Add"),
        ({"query": "query A { a } query B { b }", "operationName": "B"}, "B"),
        ([{"operationName": "Kept", "extensions": {"persistedQuery": {}}}], "Kept"),
        ({"query": "a search for {this}"}, None),
        ({"query": {"match": 1}}, None),
    ]
    expression = f"{json.dumps(cases)}.map(([b]) => own.readOperation(JSON.stringify(b), '')?.name)"
    assert call_probe(spool, "hooks/graphql.cjs", expression) == [name for _, name in cases]


# -- the process stays as it is


@pytest.mark.extended
@pytest.mark.parametrize("script", ["server.mjs", "server.cjs"])
def test_routes_survive_sigterm_which_still_ends_the_process(spool, script):
    with spool.serve("node", script) as (child, port):
        assert [send(port, path)[0] for path in ("/books/1", "/broken")] == [200, 503]
        child.terminate()
        assert child.communicate(timeout=PATIENCE) == ("", "")
        assert child.returncode == -signal.SIGTERM
    assert [
        (span["name"], span["http.route"], span["http.response.status_code"], span["status"])
        for span in spool.read_spans(SERVER)
    ] == [
        ("GET /books/:id", "/books/:id", "200", {"code": 0}),
        ("GET /broken", "/broken", "503", {"code": 2}),
    ]


def test_npm_start_traces_only_the_application_up_to_process_exit(spool):
    command = ["npm", "start", "--silent", "--no-update-notifier"]
    with spool.serve(*command, OTEL_RESOURCE_ATTRIBUTES="a=b,service.name=my%20shop") as served:
        child, port = served
        assert send(port, "/exit") == (200, b"bye")
        assert child.communicate(timeout=PATIENCE) == ("", "")
        assert child.returncode == 7
    (file,) = spool.folder.iterdir()
    notice, *_, spans = spool.read_lines()
    assert notice == STARTED
    assert flatten(spans["resourceSpans"][0]["resource"]["attributes"]) == {
        "service.name": "my shop",
        "host.name": os.uname().nodename,
        "process.pid": file.name.partition("-")[0],
        "telemetry.sdk.language": "nodejs",
    }
    assert [span["name"] for span in spool.read_spans(SERVER)] == ["GET /exit"]


@pytest.mark.extended
@pytest.mark.parametrize("ending", ["killed", "given up and killed", "given up and answered"])
def test_a_request_is_kept_as_far_as_it_got(spool, ending):
    with spool.serve("node", "server.cjs") as (child, port):
        with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as client:
            client.request("GET", "/books/7/slow")
            assert child.stdout.readline() == "waiting\n"
            if ending == "killed":
                child.kill()
                child.wait()
        assert child.stdout.readline() == ("" if ending == "killed" else "closed\n")
        if ending.endswith("answered"):
            assert send(port, "/answer")[0] == 200
    request = spool.read_spans(SERVER)[0]
    assert request["name"] == "GET /books/:id/slow"
    assert ("spanproof.unfinished" in request) == ending.endswith("killed")
    assert len(spool.read_calls("/books/:id/slow")) == 1


def test_a_write_that_fails_is_reported(spool):
    (spool.folder / "complete").touch()
    with spool.serve("node", "server.cjs") as (child, port):
        for n_bytes in (0, resource.RLIM_INFINITY):
            resource.prlimit(child.pid, resource.RLIMIT_FSIZE, (n_bytes, resource.RLIM_INFINITY))
            assert send(port, "/books/1") == (200, b"a book")
            assert not (spool.folder / "complete").exists()
    assert spool.read_notices()[-1]["cause"] == "EFBIG: file too large"


@pytest.mark.extended
def test_the_application_outlives_the_spool(spool):
    with spool.serve("node", "server.cjs") as (child, port):
        (file,) = spool.folder.iterdir()
        file.unlink()
        assert send(port, "/books/1")[0] == 200
        assert b'"resourceSpans"' in file.read_bytes()
        shutil.rmtree(spool.folder)
        assert send(port, "/exit") == (200, b"bye")
        assert child.communicate(timeout=PATIENCE) == ("", "")


def test_without_a_spool_nothing_is_loaded(spool):
    program = "Object.keys(require.cache).length"
    assert spool.run("-p", program, SPANPROOF_SPOOL="") == (0, "1\n", "")


@pytest.mark.extended
@pytest.mark.parametrize(
    "file", ["nodemon/bin/nodemon.js", "pnpm/bin/pnpm.cjs", "yarn/bin/yarn.js"]
)
def test_a_launcher_is_left_alone(spool, tmp_path, file):
    name, _, inside = file.partition("/")
    assert spool.run(write_package(tmp_path, name, LISTEN, inside)) == (0, "", "")
    assert spool.read_lines() == []


@pytest.mark.extended
@pytest.mark.parametrize(("exporter", "n_own"), [("otlp", 2), ("other", 2), ("off", 0)])
def test_an_own_sdk_keeps_its_spans_and_no_call_arrives_twice(spool, exporter, n_own):
    assert spool.run("own_sdk.cjs", exporter) == (0, f"spans: {n_own}, traces: {n_own // 2}\n", "")
    assert len(spool.read_spans(SERVER)) == (exporter != "otlp")
    assert spool.read_notices() == [STARTED]


def test_the_probe_loads_from_an_odd_path_beside_the_options_of_the_user(spool, monkeypatch):
    file = spool.folder / 'a "b" \\ c.cjs'
    file.write_text("console.log('loaded')")
    monkeypatch.setattr(node, "_START_UP_FILE", file)
    done = spool.run("-p", "process.title", NODE_OPTIONS="--title=mine")
    assert done == (0, "loaded\nmine\n", "")
    environment = spool.make_environment(APPS)
    assert node.add_probe(environment, APPS) == environment
