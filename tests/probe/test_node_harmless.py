"""Programs that use Node in ways which could clash with the probe, or mislead it."""

import json

import pytest
from tests.support.node_packages import write_package
from tests.support.node_runs import needs_node
from tests.support.spools import CLIENT, SERVER, get_place

pytestmark = [pytest.mark.integration, needs_node]
LOADER = "data:text/javascript,export const load = (url, context, next) => next(url, context)"
HOOKS = {
    "register": f"module.register({LOADER!r})",
    "registerHooks": "module.registerHooks?.({ load: (url, context, next) => next(url, context) })",
}


def run_in_request(probe, source, **variables):
    """The output of these statements, which must be the same as without the probe."""
    (probe.project / "main.mjs").write_text(
        'import { inRequest, MYSQL, POSTGRES, print } from "./requests.mjs";'
        "const load = async (name) => (await import(name)).default;"
        f'await inRequest("/", async () => {{ {source} }});'
    )
    return probe.compare("main.mjs", **variables)


@pytest.mark.extended
@pytest.mark.parametrize("way", [*HOOKS, "--loader"])
def test_es_modules_are_traced_beside_a_loader_of_the_application(node_probe, way):
    (node_probe.project / "own.mjs").write_text(
        f"import module from 'node:module'; {HOOKS.get(way)}"
    )
    options = ("--import", "./own.mjs") if way in HOOKS else (way, LOADER)
    node_probe.compare("--no-warnings", *options, "drivers/postgres.mjs")
    node_probe.check_calls("drivers/postgres.mjs")


@pytest.mark.extended
def test_a_script_that_runs_too_long_is_still_ended(node_probe):
    source = """const vm = await load("node:vm");
        for (let n = 0; n < 1000; n++)
          try { vm.runInThisContext("for(;;);", { timeout: 2 }); } catch {}
        print("ended");"""
    assert run_in_request(node_probe, source) == '"ended"\n'


@pytest.mark.extended
def test_an_error_that_nobody_handles_stays_unhandled(node_probe, mysql_socket):
    source = """const next = (event) => new Promise((done) => process.once(event, done));
        new (await load("pg")).Pool({ ...POSTGRES, database: "absent" }).connect();
        print((await next("unhandledRejection")).code);
        const connection = (await load("mysql2")).createConnection(MYSQL);
        connection.query("SELECT absent");
        print((await next("uncaughtException")).code);
        connection.destroy();"""
    output = run_in_request(node_probe, source, MYSQL_SOCKET=mysql_socket)
    assert output == '"3D000"\n"ER_BAD_FIELD_ERROR"\n'


@pytest.mark.extended
def test_no_value_is_in_the_message_of_an_error_or_behind_a_comment(node_probe, mysql_socket):
    source = r"""const pool = new (await load("pg")).Pool(POSTGRES);
        await pool.query("SELECT $1::uuid", ["secret"]).catch(print);
        const other = await (await load("mysql2/promise")).createConnection(MYSQL);
        await other.query("SELECT 1-?, ? # it's\n, ?", [-5, "secret", "secret"]);
        await other.query("SELECT FROM ?", ["secret"]).catch(print);
        await Promise.all([pool.end(), other.end()]);"""
    assert run_in_request(node_probe, source, MYSQL_SOCKET=mysql_socket).count("secret") == 2
    assert len(node_probe.read_spans(CLIENT)) == 3
    assert "secret" not in json.dumps(node_probe.read_lines())


@pytest.mark.extended
def test_a_query_that_is_not_awaited_stays_with_its_request(node_probe):
    source = """const sql = (await load("postgres"))(POSTGRES);
        const ask = () => sql`SELECT 2`.then(() => sql.end());
        sql`SELECT 1`.forEach(ask);"""
    run_in_request(node_probe, source)
    [request] = node_probe.read_spans(SERVER)
    calls = [(call["parentSpanId"], get_place(call)[1]) for call in node_probe.read_spans(CLIENT)]
    assert calls == [(request["spanId"], 3), (request["spanId"], 2)]


def test_a_response_that_is_dropped_after_its_client_has_left_ends_its_request(node_probe):
    source = r"""let client;
        const server = http.createServer((_, response) => {
          response.on("close", () => response.writeHead(200) && server.close());
          client.destroy();
        }).listen(0, "127.0.0.1", () => {
          client = net.connect(server.address().port, "127.0.0.1");
          client.write("GET / HTTP/1.0\r\n\r\n");
        });"""
    node_probe.compare("-e", source)
    assert ["spanproof.unfinished" in span for span in node_probe.read_spans(SERVER)] == [False]


@pytest.mark.extended
@pytest.mark.parametrize(("error", "status"), [("TypeError", 2), ("Error", 0)])
def test_a_resolver_fails_its_request_by_a_bug_but_not_by_a_refusal(node_probe, error, status):
    source = """const { buildSchema, graphql } = await import("graphql");
        const rootValue = { a() { throw new globalThis[process.env.ERROR]("no"); } };
        const schema = buildSchema("type Query { a: ID }");
        print(await graphql({ schema, source: "{a}", rootValue }));"""
    run_in_request(node_probe, source, ERROR=error)
    assert [span["status"]["code"] for span in node_probe.read_spans(SERVER)] == [status]


@pytest.mark.extended
def test_the_batch_of_a_library_has_the_line_that_asked_for_it(node_probe):
    library = """module.exports = (pool) =>
        new (require("dataloader"))(async () => (await pool.query("SELECT 1")).rows);"""
    write_package(node_probe.project, "cms", library)
    source = """const pool = new (await load("pg")).Pool(POSTGRES);
        print(await (await load("cms"))(pool).load(1));
        await pool.end();"""
    run_in_request(node_probe, source)
    assert [get_place(call)[1] for call in node_probe.read_spans(CLIENT)] == [2]
