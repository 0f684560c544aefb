"""Real Node applications under the probe."""

from __future__ import annotations

import json
import os
import resource
import shutil
import signal
import subprocess
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path

import pytest
from tests.support import spools
from tests.support.node_packages import BUNDLE, write_bundle, write_package
from tests.support.spools import CLIENT, SERVER, flatten, get_place

from spanproof.serve.dev import node

APPS = Path(__file__).resolve().parent / "node"
PATIENCE = 60
STARTED = {"started": "Node"}
LISTEN = "const s = require('node:net').createServer().listen(0, '127.0.0.1', () => s.close());"

needs_node = pytest.mark.skipif(
    not (shutil.which("node") and (APPS / "node_modules").is_dir()),
    reason="needs Node and `npm install --prefix tests/probe/node`",
)


class Spool(spools.Spool):
    def make_environment(self, packages=APPS, **variables):
        variables = {"SPANPROOF_SPOOL": str(self.folder), **variables}
        return node.add_probe({**os.environ, "NODE_OPTIONS": "", **variables}, packages)

    def run(self, *words, cwd=APPS, **options):
        """The exit status, standard output and standard error of `node WORDS`."""
        done = subprocess.run(
            [shutil.which("node"), *words],
            cwd=cwd,
            env=self.make_environment(**options),
            capture_output=True,
            text=True,
            check=False,
            timeout=PATIENCE,
        )
        return done.returncode, done.stdout, done.stderr

    @contextmanager
    def serve(self, *command, **options):
        """A server and its port. It is killed afterwards, with all that it started."""
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        environment = self.make_environment(**options)
        with subprocess.Popen(
            command, cwd=APPS, env=environment, process_group=0, **pipes
        ) as child:
            try:
                yield child, int(child.stdout.readline() or pytest.fail(child.stderr.read()))
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(child.pid, signal.SIGKILL)


def get(port, path):
    with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as client:
        client.request("GET", path)
        response = client.getresponse()
        return response.status, response.read()


def find_mark(name, mark):
    lines = (APPS / name).read_text("utf-8").splitlines()
    (number,) = [n for n, line in enumerate(lines, 1) if line.endswith(f" // {mark}")]
    return str(APPS / name), number


@pytest.fixture
def spool(tmp_path):
    (tmp_path / "spool").mkdir()
    return Spool(tmp_path / "spool")


@pytest.fixture(scope="module")
def shop(postgres_folder, redis_socket, tmp_path_factory):
    """The spool of shop.cjs, which was killed right after its last response."""
    spool = Spool(tmp_path_factory.mktemp("spool"))
    source = "module.exports = (pool) => (_, r) => pool.query('SELECT 4', () => r.end('ok'));"
    middleware = write_package(tmp_path_factory.mktemp("project"), "sessions", source)
    variables = {"DATABASE_FOLDER": postgres_folder, "REDIS_SOCKET": redis_socket}
    with spool.serve("node", "shop.cjs", MIDDLEWARE=str(middleware), **variables) as (_, port):
        for route in ("queue", "knex", "sequelize", "redis", "fetch", "http", "middleware", "pool"):
            assert get(port, f"/{route}") == (200, b"ok")
    return spool


# -- calls and their lines


@needs_node
@pytest.mark.thorough
class TestShop:
    def test_each_call_is_one_span_with_its_line(self, shop):
        marks = {
            "/pool": ["pool"] * 12,
            "/queue": ["held", "first", "second"],
            "/knex": ["knex", "knex"],  # pg's span is inside that of knex
            "/sequelize": ["sequelize"],
            "/redis": ["redis"],
            "/fetch": ["fetch"],
            "/http": ["http"],
        }
        assert {route: list(map(get_place, shop.read_calls(route))) for route in marks} == {
            route: [find_mark("shop.cjs", mark) for mark in marks[route]] for route in marks
        }

    def test_a_query_of_a_library_does_not_get_the_line_of_next(self, shop):
        assert list(map(get_place, shop.read_calls("/middleware"))) == [(None, 0)]

    def test_a_query_has_the_current_conventions(self, shop):
        expected = {
            "db.system.name": "postgresql",
            "db.query.text": "SELECT $1::text AS author",
            "db.response.returned_rows": "1",
            "code.function.name": "listBooks",
        }
        assert expected.items() <= shop.read_calls("/pool")[0].items()

    def test_no_value_is_recorded(self, shop):
        assert "secret" not in json.dumps(shop.read_lines())
        assert shop.read_calls("/sequelize")[0]["db.query.text"].endswith('"typname" = ?;')
        assert shop.read_calls("/redis")[0]["db.query.text"] == "SET ? ?"

    def test_a_call_continues_in_the_server_and_outlasts_it(self, shop):
        for route in ("/fetch", "/http"):
            (call,) = shop.read_calls(route)
            (served,) = [s for s in shop.read_spans() if s.get("parentSpanId") == call["spanId"]]
            assert served["name"] == "GET /nothing"
            assert call["startTimeUnixNano"] < served["startTimeUnixNano"]
            assert served["endTimeUnixNano"] < call["endTimeUnixNano"]

    def test_nothing_is_unseen_and_no_parent_is_missing(self, shop):
        assert shop.read_notices() == [STARTED]
        spans = shop.read_spans()
        assert {s.get("parentSpanId") for s in spans} <= {None, *(s["spanId"] for s in spans)}


@needs_node
@pytest.mark.thorough
def test_an_es_module_and_its_worker_are_traced(spool, postgres_folder):
    assert spool.run("script.mjs", DATABASE_FOLDER=postgres_folder) == (0, "", "")
    place = find_mark("script.mjs", "script")
    assert [(span["db.query.text"], get_place(span)) for span in spool.read_spans(CLIENT)] == [
        ("SELECT ? AS main", place),
        ("SELECT ? AS worker", place),
    ]
    assert spool.read_notices() == [STARTED]


@needs_node
@pytest.mark.thorough
def test_further_libraries_have_lines_under_a_route_of_fastify(spool, postgres_folder):
    assert spool.run("libraries.mjs", DATABASE_FOLDER=postgres_folder) == (0, "ok\n", "")
    marks = ["fetch", "repository", "builder", "mongoose", "mysql", "waiting", "axios"]
    places = list(map(get_place, spool.read_calls("/books/:id")))
    assert places == [find_mark("libraries.mjs", mark) for mark in marks]
    assert "secret" not in json.dumps(spool.read_lines())
    assert spool.read_notices() == [STARTED]


ASK_ITSELF = """const http = require('node:http');
const server = http.createServer((_, response) => response.end()).listen(0, '127.0.0.1', () =>
  http.get(`http://127.0.0.1:${server.address().port}`, { agent: false }, () => server.close()));
"""


@needs_node
def test_an_application_in_node_modules_has_lines(spool, tmp_path):
    script = write_package(tmp_path, "cms", ASK_ITSELF).resolve()
    assert spool.run(script) == (0, "", "")
    assert list(map(get_place, spool.read_spans(CLIENT))) == [(str(script), 3)]


@needs_node
def test_a_line_of_compiled_code_follows_its_source_map(spool, tmp_path):
    mappings = {"version": 3, "sources": ["app.ts"], "names": [], "mappings": ";;AASA"}
    (tmp_path / "app.js.map").write_text(json.dumps(mappings))
    (tmp_path / "app.js").write_text(ASK_ITSELF + "//# sourceMappingURL=app.js.map")
    assert spool.run("--enable-source-maps", "app.js", cwd=tmp_path) == (0, "", "")
    assert list(map(get_place, spool.read_spans(CLIENT))) == [(str(tmp_path / "app.ts"), 10)]


@needs_node
def test_literals_are_masked_and_names_are_kept(spool):
    cases = {
        ("postgresql", "SELECT t1.a, \"b 2\" FROM t1 WHERE a = 'it''s' AND b > 1.5e3 LIMIT $1"): (
            'SELECT t1.a, "b 2" FROM t1 WHERE a = ? AND b > ? LIMIT $1'
        ),
        ("postgresql", r"SELECT 'a\', E'b\'c', 'cut o"): "SELECT ?, ?, ?",
        (
            "mysql",
            r"SELECT `it's`, 'a\'b' /* it's */ FROM é1",
        ): "SELECT `it's`, ? /* it's */ FROM é1",
    }
    program = f"""const {{ maskLiterals }} = require(process.argv[1]);
        for (const [system, text] of {json.dumps(list(cases))})
          console.log(maskLiterals(text, system));"""
    module = node._START_UP_FILE.with_name("otlp.cjs")
    assert spool.run("-e", program, module, packages=None)[1].splitlines() == list(cases.values())


# -- the process stays as it is


@needs_node
@pytest.mark.thorough(every=4)
@pytest.mark.parametrize(
    "script", ["server.mjs", "server.cjs", "express4/server.mjs", "express4/server.cjs"]
)
def test_routes_survive_sigterm_which_still_ends_the_process(spool, script):
    with spool.serve("node", script) as (child, port):
        assert [get(port, path)[0] for path in ("/books/1", "/broken")] == [200, 503]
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


@needs_node
@pytest.mark.thorough
def test_npm_start_traces_only_the_application_up_to_process_exit(spool):
    command = ["npm", "start", "--silent", "--no-update-notifier"]
    with spool.serve(*command, OTEL_RESOURCE_ATTRIBUTES="a=b,service.name=my%20shop") as served:
        child, port = served
        assert get(port, "/exit") == (200, b"bye")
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


@needs_node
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
            assert get(port, "/answer")[0] == 200
    request = spool.read_spans(SERVER)[0]
    assert request["name"] == "GET /books/:id/slow"
    assert ("spanproof.unfinished" in request) == ending.endswith("killed")
    assert len(spool.read_calls("/books/:id/slow")) == 1


@needs_node
def test_a_write_that_fails_is_reported(spool):
    (spool.folder / "complete").touch()
    with spool.serve("node", "server.cjs") as (child, port):
        for n_bytes in (0, resource.RLIM_INFINITY):
            resource.prlimit(child.pid, resource.RLIMIT_FSIZE, (n_bytes, resource.RLIM_INFINITY))
            assert get(port, "/books/1") == (200, b"a book")
            assert not (spool.folder / "complete").exists()
    assert spool.read_notices()[-1]["cause"] == "EFBIG: file too large"


@needs_node
def test_the_application_outlives_the_spool(spool):
    with spool.serve("node", "server.cjs") as (child, port):
        (file,) = spool.folder.iterdir()
        file.unlink()
        assert get(port, "/books/1")[0] == 200
        assert b'"resourceSpans"' in file.read_bytes()
        shutil.rmtree(spool.folder)
        assert get(port, "/exit") == (200, b"bye")
        assert child.communicate(timeout=PATIENCE) == ("", "")


@needs_node
def test_without_a_spool_nothing_is_loaded(spool):
    program = "Object.keys(require.cache).length"
    assert spool.run("-p", program, SPANPROOF_SPOOL="") == (0, "1\n", "")


@needs_node
@pytest.mark.parametrize(
    "file", ["nodemon/bin/nodemon.js", "pnpm/bin/pnpm.cjs", "yarn/bin/yarn.js"]
)
def test_a_launcher_is_left_alone(spool, tmp_path, file):
    name, _, inside = file.partition("/")
    assert spool.run(write_package(tmp_path, name, LISTEN, inside)) == (0, "", "")
    assert spool.read_lines() == []


@needs_node
@pytest.mark.thorough
@pytest.mark.parametrize("exporter", ["otlp", "other"])
def test_an_own_sdk_keeps_its_spans_and_gets_no_second_ones(spool, exporter):
    assert spool.run("own_sdk.cjs", exporter) == (0, "spans: 2, traces: 1\n", "")
    unseen = {"unseen": "the Node application has its own OpenTelemetry SDK, but no OTLP exporter"}
    assert spool.read_lines() == ([STARTED] if exporter == "otlp" else [STARTED, unseen])


# -- never pass what was not seen


@needs_node
@pytest.mark.thorough
def test_own_instrumentations_without_a_provider_are_reported(spool):
    assert spool.run("own_sdk.cjs", "off") == (0, "spans: 0, traces: 0\n", "")
    unseen = "the Node application has its own instrumentations, but no tracer provider"
    assert spool.read_notices() == [STARTED, {"unseen": unseen}]


@needs_node
@pytest.mark.thorough
def test_untraced_libraries_are_reported(spool, tmp_path):
    write_package(tmp_path, "better-sqlite3")
    write_package(tmp_path, "@prisma/client", file="runtime/library.js")
    write_package(tmp_path, "pg", version="7.0.0")
    connect = "import net from 'node:net'; net.connect('absent.socket').on('error', () => {});"
    write_package(tmp_path, "postgres", connect, "index.mjs")
    write_package(tmp_path, "koa", "module.exports = null;", version="2.0.0")
    names = ["better-sqlite3", "@prisma/client", "pg", "postgres", "koa"]
    (tmp_path / "app.mjs").write_text("".join(f"import '{name}';" for name in names))
    assert spool.run("app.mjs", cwd=tmp_path) == (0, "", "")
    sentences = sorted(notice["unseen"] for notice in spool.read_notices()[1:])
    assert sentences.pop().startswith("tracing koa failed in Node and is switched off: ")
    assert sentences == [
        "Prisma is loaded, but its queries are not traced",
        "better-sqlite3 is loaded, but its queries are not traced",
        (
            "pg is loaded, but its queries are not traced: "
            "the instrumentation does not support its version"
        ),
        "postgres is loaded, but its queries are not traced",
    ]


@needs_node
@pytest.mark.thorough
def test_sqlite_under_knex_is_not_reported(spool, tmp_path):
    write_package(tmp_path, "better-sqlite3")
    program = "require('knex')({client: 'better-sqlite3', connection: {}, useNullAsDefault: true})"
    status, _, errors = spool.run("-e", program, NODE_PATH=str(tmp_path / "node_modules"))
    assert (status, errors, spool.read_notices()) == (0, "", [STARTED])


@needs_node
@pytest.mark.parametrize(
    ("program", "is_reported"),
    [("require('node:http')", False), (LISTEN, True), ("require('pg')", True)],
    ids=["tool", "server", "database"],
)
def test_missing_packages_matter_only_for_an_application(spool, program, is_reported):
    assert spool.run("-e", program, packages=None) == (0, "", "")
    unseen = {"unseen": f"a Node process is not traced: {BUNDLE} is not installed"}
    assert spool.read_lines() == [unseen] * is_reported


@needs_node
def test_broken_packages_do_not_stop_the_application(spool, tmp_path):
    write_bundle(tmp_path)
    assert spool.run("-e", LISTEN, packages=tmp_path) == (0, "", "")
    (notice,) = spool.read_lines()
    assert notice["unseen"].endswith("Cannot find module '@opentelemetry/api'")


@needs_node
def test_the_probe_loads_from_an_odd_path_beside_the_options_of_the_user(spool, monkeypatch):
    file = spool.folder / 'a "b" \\ c.cjs'
    file.write_text("console.log('loaded')")
    monkeypatch.setattr(node, "_START_UP_FILE", file)
    done = spool.run("-p", "process.title", NODE_OPTIONS="--title=mine")
    assert done == (0, "loaded\nmine\n", "")
    environment = spool.make_environment()
    assert node.add_probe(environment, APPS) == environment
