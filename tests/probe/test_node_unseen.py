"""Under Node, the traffic of a database is either recorded or reported."""

import pytest
from tests.support.node_packages import write_bundle, write_package
from tests.support.node_runs import APPS, NodeSpool, needs_node
from tests.support.spools import CLIENT

pytestmark = [pytest.mark.integration, needs_node]
REDIS = """require("redis").createClient({ socket: { path: process.env.REDIS_SOCKET } })
    .connect().then((cache) => cache.close())"""
PG = """new (require("pg").Pool)({ host: process.env.DATABASE_FOLDER, user: "test",
    database: "postgres", idleTimeoutMillis: 1 }).query("SELECT 1");"""
REQUIRE = (
    "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);"
)


@pytest.fixture
def spool(tmp_path):
    (tmp_path / "spool").mkdir()
    return NodeSpool(tmp_path / "spool")


@pytest.mark.extended
@pytest.mark.parametrize(
    ("driver", "method", "system"),
    [
        ("pg", "_pulseQueryQueue", "PostgreSQL"),
        ("postgres", "onlyDescribe", "PostgreSQL"),
        ("mysql2", "_resolveNamedPlaceholders", "MySQL"),
    ],
)
def test_a_driver_in_a_bundle_is_traced_or_else_reported(
    node_probe, mysql_socket, driver, method, system
):
    words = f"drivers/{driver}.mjs", "--bundle", "--minify", "--platform=node", "--format=esm"
    words += (
        "--outfile=out.mjs",
        f"--banner:js={REQUIRE}",
        "--external:pg-native",
        "--external:cardinal",
    )
    node_probe.variables["MYSQL_SOCKET"] = mysql_socket
    assert node_probe.run(*words, "--sourcemap", program="esbuild", is_probed=False)[0] == 0
    node_probe.compare("out.mjs")
    node_probe.check_calls(words[0])

    bundle = node_probe.project / "out.mjs"  # as a later release, beside a driver that is traced
    bundle.write_text(f"await import('./pg.cjs');{bundle.read_text().replace(method, 'renamed')}")
    (node_probe.project / "pg.cjs").write_text(PG)
    assert node_probe.run("out.mjs")[0] == 0
    reason = "its driver has no hook, or is in a bundle"
    assert node_probe.read_unseen() == [
        f"a Node process calls {system}, which is not traced: {reason}"
    ]


@pytest.mark.extended
@pytest.mark.parametrize("packages", ["missing", "broken", "installed"])
def test_redis_needs_the_official_packages_only_if_it_is_used(
    spool, redis_socket, tmp_path, packages
):
    write_bundle(tmp_path)
    folder = {"missing": None, "broken": tmp_path, "installed": APPS}[packages]
    assert spool.run("-e", "require('redis')", packages=folder) == (0, "", "")
    assert spool.read_unseen() == []
    assert spool.run("-e", REDIS, packages=folder, REDIS_SOCKET=redis_socket) == (0, "", "")
    endings = {"missing": "--install provides", "broken": "find module '@opentelemetry/api'"}
    assert [one.endswith(endings[packages]) for one in spool.read_unseen()] == [True] * (
        folder != APPS
    )


@pytest.mark.extended
def test_the_first_message_of_mongodb_is_recognised(spool):
    program = """const server = net.createServer((one) => one.on("data", () => process.exit()));
        server.listen(0, "127.0.0.1", () =>
          require("mongoose").connect(`mongodb://127.0.0.1:${server.address().port}`));"""
    assert spool.run("-e", program) == (0, "", "")
    assert ["calls MongoDB" in one for one in spool.read_unseen()] == [True]


def test_databases_without_a_socket_are_reported_when_they_are_loaded(node_probe):
    project = node_probe.project
    write_package(project, "sqlite3")
    write_package(project, "@prisma/client", file="runtime/binary.js")
    write_package(project, "@electric-sql/pglite", file="index.mjs")
    (project / "bundle.cjs").write_text("exports.file = 'sql-wasm.wasm'")
    names = "sqlite3", "@prisma/client", "@electric-sql/pglite", "./bundle.cjs"
    (project / "app.mjs").write_text("".join(f"import '{name}';" for name in names))
    assert node_probe.run("app.mjs") == (0, "", "")
    libraries = sorted(one.partition(" is loaded, but ")[0] for one in node_probe.read_unseen())
    assert libraries == ["@electric-sql/pglite", "Prisma", "sql.js", "sqlite3"]


def test_knex_traces_a_driver_that_has_no_hook(spool, tmp_path):
    driver = """exports.Database = class {
        constructor(_file, _flags, done) { setImmediate(done); }
        all(_text, _values, done) { done(null, [{}, {}]); }
    }"""
    write_package(tmp_path, "sqlite3", driver)
    program = """require("knex")({ client: "sqlite3", connection: { filename: "a" },
        useNullAsDefault: true })("book").then(() => process.exit())"""
    assert spool.run("-e", program, NODE_PATH=str(tmp_path / "node_modules")) == (0, "", "")
    [query] = spool.read_spans(CLIENT)
    assert (query["db.query.text"], query["db.response.returned_rows"]) == (
        "select * from `book`",
        "2",
    )
    assert spool.read_unseen() == []


@pytest.mark.extended
def test_a_query_that_an_own_sdk_misses_is_reported(spool, postgres_folder):
    sdk = """require("@opentelemetry/exporter-trace-otlp-http");
        new (require("@opentelemetry/sdk-trace-node").NodeTracerProvider)().register();"""
    assert spool.run("-e", sdk + PG, DATABASE_FOLDER=postgres_folder) == (0, "", "")
    [sentence] = spool.read_unseen()
    assert sentence.endswith("the application's own OpenTelemetry SDK does not instrument it")


def test_a_hook_that_fails_is_reported_and_changes_nothing(spool, tmp_path):
    client = """exports.Client = class {
        query() { return this._pulseQueryQueue(); }
        _pulseQueryQueue() { return 7; }
    }"""
    write_package(tmp_path, "pg", client)
    assert spool.run("-p", "new (require('pg').Client)().query()", cwd=tmp_path) == (0, "7\n", "")
    assert ["is switched off" in one for one in spool.read_unseen()] == [True]
