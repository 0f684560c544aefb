"""Each hook of the probe for Node, on the oldest and the newest release of its library."""

import json
import re
from collections import Counter
from contextlib import chdir
from pathlib import Path

import pytest
from tests.support.node_runs import APPS, PATIENCE, needs_node, send
from tests.support.spools import CLIENT, SERVER, flatten, get_place

from spanproof import cli
from spanproof.topics.requests.wording import PAGES

pytestmark = [pytest.mark.integration, needs_node]
KINDS = "select", "count", "insert", "update", "delete"


@pytest.mark.parametrize("driver", ["pg", "postgres", "mysql2", "better-sqlite3", "node:sqlite"])
def test_a_query_has_its_line_its_rows_and_a_hash_of_its_values(node_probe, driver, request):
    if driver == "mysql2":
        node_probe.variables["MYSQL_SOCKET"] = request.getfixturevalue("mysql_socket")
    if driver == "node:sqlite" or ("sqlite" in driver and not node_probe.is_oldest):
        node_probe.require_node_22()
    elif "sqlite" in driver and not [*APPS.glob(f"oldest/node_modules/{driver}/build/*/*.node")]:
        pytest.skip("better-sqlite3 has not been compiled, as .ci/run does it")
    program = f"drivers/{'sqlite' if 'sqlite' in driver else driver}.mjs"
    node_probe.compare(program, driver)
    first, second, third, union, *_ = calls = node_probe.check_calls(program)
    assert {call["parentSpanId"] for call in calls} == {node_probe.read_spans(SERVER)[0]["spanId"]}
    hashes = [call["spanproof.query.values_hash"] for call in (first, second, third)]
    assert hashes[0] == hashes[1] != hashes[2]
    assert first["db.query.text"].endswith(" AS same")
    assert first["spanproof.db.connection"] == union["spanproof.db.connection"]
    assert "sqlite" in driver or first["server.address"].startswith("/tmp/")
    assert (union["db.query.text"], union["db.response.returned_rows"]) == (
        "SELECT ? UNION SELECT ?",
        "2",
    )


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["better-sqlite3", "node:sqlite"])
def test_each_sqlite_database_has_its_own_name(node_probe, driver):
    if node_probe.is_oldest:
        pytest.skip("the first test covers the oldest releases")
    node_probe.require_node_22()
    node_probe.compare("drivers/databases.mjs", driver)
    names = [Path(call["db.namespace"]).name for call in node_probe.read_spans(CLIENT)[:5]]
    assert names == ["a.db", "b.db", "a.db", ":memory:1", ":memory:2"]
    assert node_probe.read_unseen() == []


@pytest.mark.extended
def test_an_http_call_has_its_line_and_continues_in_its_server(node_probe):
    node_probe.compare("drivers/http.mjs")
    calls = node_probe.check_calls("drivers/http.mjs")
    _outer, *served = node_probe.read_spans(SERVER)
    assert sorted(one["parentSpanId"] for one in served) == sorted(one["spanId"] for one in calls)
    assert not any("spanproof.unfinished" in one for one in served)


@pytest.mark.extended
def test_the_official_instrumentations_join_the_request(node_probe, redis_socket):
    node_probe.compare("drivers/official.mjs", packages=APPS, REDIS_SOCKET=redis_socket)
    [request] = node_probe.read_spans(SERVER)
    calls = [one for one in node_probe.read_spans() if one.get("parentSpanId") == request["spanId"]]
    node_probe.check_calls("drivers/official.mjs", calls)


@pytest.mark.extended
def test_requests_that_share_pools_keep_their_answers_and_their_queries(node_probe, mysql_socket):
    assert (
        len(json.loads(node_probe.compare("drivers/stress.mjs", MYSQL_SOCKET=mysql_socket))) == 100
    )
    paths = {span["spanId"]: span["url.path"] for span in node_probe.read_spans(SERVER)}
    file, first = node_probe.find_mark("drivers/stress.mjs", "way 0")
    queries = [span for span in node_probe.read_spans(CLIENT) if span["name"] == "SELECT"]
    for span in queries:
        number, way = re.search(r"request(\d+)_way(\d)", span["db.query.text"]).groups()
        assert (paths[span["parentSpanId"]], get_place(span)) == (
            f"/{number}",
            (file, first + int(way)),
        )
    assert (len(queries), node_probe.read_unseen()) == (2000, [])


def generate_prisma_client(probe):
    schema = probe.project / "orms/schema.prisma"
    if probe.is_oldest:  # which demands a URL that it does not use
        schema.write_text(
            schema.read_text().replace('"postgresql"', '"postgresql"\nurl = env("URL")')
        )
    status, _, errors = probe.run("generate", program="prisma", cwd="orms", is_probed=False)
    assert status == 0, errors


def assert_is_applied(advice, source):
    """Each piece of code in the advice is in the program."""
    pieces = re.split(
        r"(?:^|[,;] |, and )(?:with|call|add) | or | and |; | once| after | in f", advice
    )
    pieces = [piece.rstrip(",") for piece in pieces if re.search(r"\(|: ", piece)]
    assert pieces, advice
    for piece in pieces:
        assert re.search(re.escape(piece).replace("…", ".+").replace(r"\(\)", r"\("), source), piece


@pytest.mark.parametrize("orm", ["prisma", "drizzle", "kysely", "typeorm", "sequelize", "knex"])
def test_an_orm_has_lines_and_its_advice_removes_each_loop(node_probe, orm, tmp_path):
    if orm == "prisma":
        generate_prisma_client(node_probe)
    outcomes = json.loads(node_probe.compare("orms/main.mjs", orm))
    assert outcomes["fixed"] == outcomes["loop"]
    assert (outcomes["relation"], outcomes["page"]) == (63, 50)
    calls = node_probe.read_spans(CLIENT)
    if orm == "prisma" and node_probe.is_oldest:  # it gives each write of many rows a transaction
        own = {s["spanId"] for s in node_probe.read_spans(SERVER) if "fixed" in s["url.path"]}
        calls = [s for s in calls if s["parentSpanId"] not in own or s["name"].lower() in KINDS]
    node_probe.check_calls(f"orms/{orm}.mjs", calls)
    assert {call["spanproof.orm.name"] for call in calls} == {orm}

    lines = [
        {"resourceSpans": one["resourceSpans"]}
        for one in node_probe.read_lines()
        if one.get("state") == "ended"
    ]
    (tmp_path / "spans.jsonl").write_text("\n".join(map(json.dumps, lines)))
    (tmp_path / "spanproof.toml").write_text("[check.thresholds]\nn-plus-one-many = 5")
    with chdir(tmp_path):
        cli.main(["check", "spans.jsonl", "--all", "-o", "report.json"])
    findings = json.loads((tmp_path / "report.json").read_text())["findings"]
    loops = [one for one in findings if one["code"] == "pattern.n_plus_one"]
    routes = [re.search(r"/\w+/\w+", one["message"])[0] for one in loops]
    assert sorted(routes) == sorted(f"/loop/{kind}" for kind in KINDS)
    source = (node_probe.project / f"orms/{orm}.mjs").read_text()
    for advice in (*(one["help"].partition("; this skips")[0] for one in loops), PAGES[orm]):
        assert_is_applied(advice, source)


@pytest.mark.extended
@pytest.mark.parametrize("node_probe", ["newest"], indirect=True)
def test_prisma_8_has_lines(node_probe):
    node_probe.require_node_22()
    node_probe.compare("orms/prisma8.mjs")
    requests = {span["spanId"] for span in node_probe.read_spans(SERVER)}
    calls = [span for span in node_probe.read_spans(CLIENT) if span["parentSpanId"] in requests]
    node_probe.check_calls("orms/prisma8.mjs", calls)


@pytest.mark.parametrize("framework", ["express", "fastify", "hono", "nest", "koa"])
def test_a_request_has_its_route_its_operation_and_its_exception(node_probe, framework):
    program, packages = "servers/frameworks.mjs", APPS if framework == "koa" else None
    with node_probe.serve("node", program, framework, packages=packages) as (_, port):
        for body in ({"query": "secret"}, {"query": 'query Shelf { book(id: "secret") }'}):
            assert send(port, "/shops/north/books/7?code=secret", body)[1] == b'[{"one":1}]'
        assert send(port, "/broken")[0] == 500
    *requests, broken = node_probe.read_spans(SERVER)
    route = "POST /shops/:shop/books/:id"
    assert [one["name"] for one in (*requests, broken)] == [
        route,
        f"{route} (Shelf)",
        "GET /broken",
    ]
    assert [one["traceId"] for one in node_probe.check_calls(program)] == [
        one["traceId"] for one in requests
    ]
    exception = next(
        flatten(event["attributes"])
        for span in node_probe.read_spans()
        for event in span.get("events", ())
        if event["name"] == "exception"
    )
    assert (exception["exception.type"], broken["status"]["code"]) == ("RangeError", 2)
    assert "frameworks.mjs:10" in exception["exception.stacktrace"]


@pytest.mark.extended
def test_only_work_that_stops_the_event_loop_is_named(node_probe):
    program = "servers/blocking.cjs"
    with node_probe.serve("node", program) as (child, port):
        for path in ("/thread", "/steps", "/loop", "/native", "/child", "/import"):
            assert send(port, path)[0] == 200
        with pytest.raises(ConnectionError):
            send(port, "/exit")
        assert (*child.communicate(timeout=PATIENCE), child.returncode) == ("", "", 0)
    assert [
        (span["url.path"], get_place(flatten(event["attributes"])))
        for span in node_probe.read_spans(SERVER)
        for event in span.get("events", ())
    ] == [(f"/{mark}", node_probe.find_mark(program, mark)) for mark in ("loop", "native", "child")]
    excused = [one for one in node_probe.read_spans() if one.get("spanproof.sampled") == "expected"]
    assert Counter(one["name"] for one in excused) == {"hashing a password": 2, "loading code": 1}
