"""In real programs, a finding names the first line that tells its calls apart."""

import json
import shutil

import pytest
from tests.support.fixes import plan_for_dev
from tests.support.node_packages import write_package
from tests.support.node_runs import NodeSpool
from tests.support.parts import check_in_parts
from tests.support.spools import CLIENT

import spanproof
from spanproof.findings import Harm
from spanproof.recording import Recording
from spanproof.report.known import baseline_of
from spanproof.report.run import follow_plan

pytestmark = pytest.mark.integration

needs_node = pytest.mark.skipif(not shutil.which("node"), reason="needs Node")

STORE = """
import sqlite3

database = sqlite3.connect(":memory:")
database.executescript("CREATE TABLE book (id UNIQUE); CREATE TABLE author (id)")

def execute(statement, *values):
    return database.execute(statement, values).fetchall()  # execute

class Repository:
    def __init__(self, table):
        self.table = table

    def load(self, key):
        return execute(f"SELECT id FROM {self.table} WHERE id = ?", key)  # load

    def get(self, key):
        return execute(f"SELECT id FROM {self.table} WHERE id = ?", key)[0]

    def save(self, key):
        execute(f"INSERT INTO {self.table} VALUES (?)", key)

books, authors = Repository("book"), Repository("author")

def show_shelf():
    authors.load(99)
    for key in range(12):
        authors.load(key)  # shelf

def find_owner():
    return books.load(1)  # owner

def show_page():
    find_owner(), find_owner(), find_owner(), find_owner()

def add_book():
    authors.save(1)
    books.save(1)
    books.save(1)  # again

def show_missing():
    books.get(7)  # missing

def show_author():
    authors.save(1)
    authors.get(1)

def show_settings():
    import settings

def serve(environ, respond):
    globals()[environ["PATH_INFO"][1:]]()
    respond("200 OK", [])
    return []
"""
MAIN = """
import io, sys
from wsgiref.handlers import SimpleHandler
from store import serve

for name in sys.argv[1:]:
    environ = {"REQUEST_METHOD": "GET", "PATH_INFO": f"/{name}", "SERVER_PROTOCOL": "HTTP/1.1"}
    SimpleHandler(io.BytesIO(), io.BytesIO(), io.StringIO(), environ).run(serve)
"""
ROUTES = "show_shelf", "show_page", "add_book"


def find_mark(source, mark):
    return next(n for n, line in enumerate(source.splitlines(), 1) if line.endswith(f" {mark}"))


def store_spans(spool):
    lines = (line for line in spool.read_lines() if line.get("state") == "ended")
    parts = [part for line in lines for part in line["resourceSpans"]]
    (file := spool.folder.with_name("spans.json")).write_text(json.dumps({"resourceSpans": parts}))
    return file


def record(probe, *routes, folder=".", source=STORE):
    project = probe.folder.parent
    (project / folder / "store").mkdir(parents=True, exist_ok=True)
    (project / folder / "store/__init__.py").write_text(source)
    (project / "main.py").write_text(MAIN)
    assert probe.run("main.py", *routes, PYTHONPATH=str(project / folder))[0] == 0
    return store_spans(probe)


def check(file, **options):
    report = follow_plan(plan_for_dev(file.parent, **options), Recording(file))
    return {one.code: one for one in report.findings if not one.explained_by}


@pytest.mark.extended
@pytest.mark.parametrize("folder", [".", "site-packages"])
def test_every_rule_names_the_caller_of_a_repository(probe, folder):
    found = check(record(probe, *ROUTES, folder=folder))
    loop, duplicate = found["pattern.n_plus_one"], found["pattern.duplicate_query"]
    assert loop.source.line == find_mark(STORE, "shelf")
    assert loop.message.count("12 queries") == 1
    assert any(f":{find_mark(STORE, 'load')}, as many others" in text for text in loop.details)
    assert duplicate.source.line == find_mark(STORE, "owner")
    assert [one.function for one in duplicate.frames if one.is_caller] == ["show_page", "serve"]


def test_a_loop_has_its_own_callers_although_its_helper_was_called_before(probe):
    loop = check(record(probe, "show_shelf"))["pattern.n_plus_one"]
    assert loop.source.line == find_mark(STORE, "shelf") - 1
    assert find_mark(STORE, "shelf") in [one.line for one in loop.frames if one.is_caller]


def test_a_failed_query_is_at_the_caller_of_a_repository(probe):
    assert check(record(probe, *ROUTES))["status.origin"].source.line == find_mark(STORE, "again")


def test_an_exception_in_a_repository_is_raised_at_its_caller(probe):
    raised = check(record(probe, "show_author", "show_missing"))["status.origin"].frames[0]
    assert (raised.line, raised.error) == (find_mark(STORE, "missing"), "IndexError")


def test_a_helper_is_a_place_until_other_requests_show_otherwise(probe):
    alone = check(record(probe, "show_page"))["pattern.duplicate_query"]
    assert alone.source.line == find_mark(STORE, "execute")
    (baseline := probe.folder.with_name("known.json")).write_text(baseline_of([alone])[0])
    file = record(probe, *ROUTES)
    assert check(file)["pattern.duplicate_query"].source != alone.source
    assert "pattern.duplicate_query" not in check(file, baseline=baseline)


@pytest.mark.parametrize(("route", "is_minor"), [("show_settings", True), ("show_shelf", False)])
def test_a_loop_is_minor_if_only_an_import_runs_it(probe, route, is_minor):
    probe.folder.with_name("settings.py").write_text("import store\nstore.show_shelf()")
    assert (check(record(probe, route))["pattern.n_plus_one"].harm is Harm.MINOR) == is_minor


@pytest.mark.extended
def test_parts_know_the_funnels_of_the_whole(probe):
    file, only = record(probe, *ROUTES), "pattern.duplicate_query"
    for report in (spanproof.check(file, only=only), check_in_parts(file, 16, only=only)):
        assert [one.source.line for one in report.findings] == [find_mark(STORE, "owner")]


def test_only_the_first_call_of_a_loop_has_the_text_of_its_callers(probe):
    record(probe, "show_shelf")
    other, first, *later = probe.read_calls("/show_shelf")
    assert other["spanproof.code.callers"] != first["spanproof.code.callers"]
    assert not any("spanproof.code.callers" in span for span in later)
    assert {span["spanproof.code.callers_hash"] for span in later} == {
        first["spanproof.code.callers_hash"]
    }


POOLED = """
import sqlalchemy

engine = sqlalchemy.create_engine("sqlite:///db", pool_size=2, max_overflow=0, pool_timeout=0)
kept = []

def execute(statement, keeps=False):
    connection = engine.connect()  # connect
    connection.exec_driver_sql(statement)
    kept.append(connection) if keeps else connection.close()

def create():
    execute("CREATE TABLE IF NOT EXISTS book (id)")
    execute("CREATE TABLE IF NOT EXISTS author (id)")

def nest():
    execute("SELECT id FROM book", keeps=True)  # first
    execute("SELECT id FROM author")  # second
    kept.pop().close()

def nest_alike():
    execute("SELECT 1", keeps=True)  # outer
    execute("SELECT 1")  # inner
    kept.pop().close()

def nest_in_own():
    with engine.connect():
        execute("SELECT 1")

def leak():
    execute("SELECT id FROM author", keeps=True)  # leak

def stream():
    execute("SELECT id FROM book", keeps=True)  # stream
    yield from (b"a", b"b", b"c")
    kept.pop().close()

def serve(environ, respond):
    body = globals()[environ["PATH_INFO"][1:]]()
    respond("200 OK", [])
    return body or []
"""


def test_the_rules_about_pools_name_the_caller_of_a_helper_that_takes_connections(probe):
    routes = "create", "nest", "stream", "leak", "leak", "nest_alike"
    found = check(record(probe, *routes, source=POOLED))
    lines = {
        name: [one.line for one in found[f"pattern.{name}"].frames if one.label]
        for name in ("second_connection", "held_connection", "pool_timeout")
    }
    assert lines == {
        "second_connection": [find_mark(POOLED, "first"), find_mark(POOLED, "second")],
        "held_connection": [find_mark(POOLED, "stream")],
        "pool_timeout": [find_mark(POOLED, "leak")],
    }


def test_two_connections_of_one_helper_are_named_where_their_callers_differ(probe):
    found = check(record(probe, "nest_alike", source=POOLED))["pattern.second_connection"]
    lines = [one.line for one in found.frames if one.label]
    assert lines == [find_mark(POOLED, "outer"), find_mark(POOLED, "inner")]


@pytest.mark.extended
def test_a_second_connection_keeps_its_identity_when_its_helper_turns_out_to_be_a_funnel(probe):
    code = "pattern.second_connection"
    alone = check(record(probe, "nest_in_own", source=POOLED))[code]
    assert alone.source.line == find_mark(POOLED, "connect")
    (baseline := probe.folder.with_name("known.json")).write_text(baseline_of([alone])[0])
    file = record(probe, "create", "stream", "leak", source=POOLED)
    assert check(file)[code].source != alone.source
    assert code not in check(file, baseline=baseline)


SHOP = """const http = require("node:http");
const listen = (serve) => new Promise((done) => {
  const server = http.createServer(serve).listen(0, "127.0.0.1", () => done(server));
});
let backend;
const ask = (server, path) => new Promise((done) =>
  http.get({ port: server.address().port, host: "127.0.0.1", path, agent: false }, // ask
    (response) => response.resume().on("end", done)));
async function load(kind, id) {
  await null;
  return await ask(backend, `/${kind}/${id}`);
}
async function showShelf(_request, response) {
  await load("shelves", 1);
  await load("books", 1);
  for (let id = 0; id < 12; id++) await load("authors", id); // shelf
  response.end();
}
module.exports = async () => {
  backend = await listen((_request, response) => response.end());
  const server = await listen(showShelf);
  await ask(server, "/shelf");
  server.close(), backend.close();
};
"""
LOAD_ALL = 'await load("authors", 12)'


@pytest.mark.extended
@needs_node
@pytest.mark.parametrize("layout", ["project", "started by a script", "installed"])
def test_node_names_the_caller_of_a_client(tmp_path, layout):
    (tmp_path / "spool").mkdir()
    spool, main = NodeSpool(tmp_path / "spool", tmp_path), tmp_path / "main.js"
    if layout == "project":
        main.write_text(f"{SHOP}module.exports();")
    elif layout == "installed":
        main = write_package(tmp_path, "shop", f"{SHOP}module.exports();")
    else:
        write_package(tmp_path, "shop", SHOP)
        main.write_text("require('shop')();")
    assert spool.run(main) == (0, "", "")
    lines = [int(span.get("code.line.number", 0)) for span in spool.read_spans(CLIENT)]
    assert lines.count(find_mark(SHOP, "ask")) >= 14
    loop = check(store_spans(spool))["pattern.n_plus_one"]
    assert loop.source.line == find_mark(SHOP, "shelf")


@pytest.mark.extended
@needs_node
@pytest.mark.parametrize(("variable", "is_shown"), [("id", True), ("attempt", False)])
def test_node_shows_a_loop_within_a_funnel_unless_it_retries(tmp_path, variable, is_shown):
    (tmp_path / "spool").mkdir()
    loop = f"for (let {variable} = 0; {variable} < n; {variable} += 1)"
    source = SHOP.replace("load(kind, id)", "load(kind, n)").replace(
        "return await ask(backend, `/${kind}/${id}`);",
        f"{loop}\n    await ask(backend, `/${{kind}}/${{{variable}}}`); // each",
    )
    source = source.replace('for (let id = 0; id < 12; id++) await load("authors", id)', LOAD_ALL)
    (tmp_path / "main.js").write_text(f"{source}module.exports();")
    spool = NodeSpool(tmp_path / "spool", tmp_path)
    assert spool.run("main.js") == (0, "", "")
    found = check(store_spans(spool))["pattern.n_plus_one"]
    assert found.source.line == find_mark(source, "shelf")
    marked = [one.line for one in found.frames if one.label.endswith("for each item")]
    assert marked == [find_mark(source, "each")] * is_shown


@pytest.mark.extended
@needs_node
@pytest.mark.parametrize(("padding", "is_named"), [(0, True), (1000, False)])
def test_node_names_a_loop_whose_source_map_leads_to_no_file(tmp_path, padding, is_named):
    """In minified code, a loop on the same line says nothing."""
    (tmp_path / "spool").mkdir()
    source = SHOP.replace('await load("shelves", 1);\n  await load("books", 1);', "")
    source = source.replace("// shelf", "// shelf" + "." * padding)
    lines = {"version": 3, "sources": ["gone.ts"], "names": [], "mappings": "AAAA" + ";AACA" * 40}
    (tmp_path / "main.js.map").write_text(json.dumps(lines))
    (tmp_path / "main.js").write_text(
        f"{source}module.exports();\n//# sourceMappingURL=main.js.map"
    )
    spool = NodeSpool(tmp_path / "spool", tmp_path)
    assert spool.run("main.js") == (0, "", "")
    found = check(store_spans(spool))["pattern.n_plus_one"]
    assert found.source == (str(tmp_path / "gone.ts"), find_mark(source, "ask"))
    loop = f"Such calls are made for each item at gone.ts:{find_mark(SHOP, 'shelf') - 1}."
    assert (loop in found.details) == is_named


@pytest.mark.extended
@needs_node
@pytest.mark.parametrize("is_one_loop", [True, False])
def test_node_joins_the_steps_that_one_promise_all_awaits(tmp_path, is_one_loop):
    (tmp_path / "spool").mkdir()
    steps = """const ids = Array.from({ length: 30 }, (_, id) => id);
    const first = async (id) => { await load("authors", id); };
    const second = async (id) => { await load("covers", id); };
    const both = async (id) => { await first(id); await barrier(); await second(id); };
    let [nWaiting, release] = [0];
    const released = new Promise((done) => { release = done; });
    const barrier = () => (++nWaiting === ids.length && release(), released);
    """
    steps += (
        "await Promise.all(ids.map(both))"
        if is_one_loop
        else "await Promise.all(ids.map(second));\n    await Promise.all(ids.map(first))"
    )
    source = SHOP.replace('for (let id = 0; id < 12; id++) await load("authors", id)', steps)
    (tmp_path / "main.js").write_text(f"{source}module.exports();")
    spool = NodeSpool(tmp_path / "spool", tmp_path)
    assert spool.run("main.js") == (0, "", "")
    plan = plan_for_dev(tmp_path, only="pattern.n_plus_one")
    loops = follow_plan(plan, Recording(store_spans(spool))).findings
    lines = {one.line for loop in loops for one in loop.frames if not one.is_caller}
    assert (len(loops), find_mark(source, "shelf") in lines) == (1 if is_one_loop else 2, True)


@needs_node
def test_a_fork_of_an_orm_counts_as_its_original(tmp_path):
    from spanproof.serve.dev import node

    names = ["@n8n/typeorm", "@tryghost/bookshelf-filter", "@n8n/db", "@acme/typeormish"]
    program = f"""const {{ findPackage, isInfrastructure }} = require(process.argv[1]);
        JSON.stringify({names}.map((name) => findPackage(`/node_modules/${{name}}/a.js`))
          .map((name) => [name, isInfrastructure(name)]))"""
    module = node._START_UP_FILE.with_name("libraries.cjs")
    output = NodeSpool(tmp_path, tmp_path).run("-p", program, module, is_probed=False)[1]
    assert json.loads(output) == [
        ["typeorm", True],
        ["@tryghost/bookshelf-filter", True],
        ["@n8n/db", False],
        ["@acme/typeormish", False],
    ]
