"""N+1 at its default thresholds: counts, the roles of clauses, and loops as findings."""

from __future__ import annotations

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, host
from tests.support.parts import differences, plan_of
from tests.support.request_worlds import Script, asks
from tests.support.shared import shared

import spanproof
from spanproof.findings.faults import identify

WEB, DB = host("web"), host("db")


def queries(n, length=10, request=200, statement="SELECT a FROM t WHERE id = {}", on=WEB):
    world = Script()
    entry = world.add(on, "GET /list", SERVER, 0, request)
    for nth in range(n):
        asked = {"db.query.text": statement.format(nth), "server.address": "10.0.0.7"}
        world.add(on, "SELECT", CLIENT, nth * length, length, entry, asked)
    return world


@pytest.mark.parametrize(
    ("n", "length", "request_ms", "is_found"),
    [
        (5, 10, 250, True),
        (4, 20, 100, False),
        (5, 9, 100, False),
        (5, 10, 251, False),
        (10, 1, 9000, True),
        (9, 1, 100, False),
    ],
)
def test_n_plus_one_begins_at_its_thresholds(n, length, request_ms, is_found):
    costs = [one.evidence["cost_ns"] for one in queries(n, length, request_ms).findings("pattern")]
    assert costs == ([n * length * MS] if is_found else [])


@pytest.mark.integration
@pytest.mark.parametrize(
    "statement",
    [
        *("BEGIN", "commit;", "SAVEPOINT s{}", "PING", "SELECT 1", "SET LOCAL a = {}", "SCAN {}"),
        *("SELECT a FROM t LIMIT 9 OFFSET {}", "SELECT a FROM t WHERE id > {} ORDER BY id LIMIT 9"),
        *("SELECT a FROM t WHERE id IN ({}, 2)", "SELECT a FROM t WHERE id = ANY($1)", "MGET a{}"),
        *("INSERT t VALUES ({}),(2),(3),(4)", "SHOW search_path", "SET timeout = {}", "BLPOP q {}"),
        "SELECT a FROM t ORDER BY a LIMIT $1 OFFSET $2",
        "SELECT a FROM t WHERE u = ? ORDER BY a LIMIT ?, ?",
        'SELECT a FROM t WHERE ("t"."b", "t"."c") > (%s, %s) ORDER BY b, c LIMIT 50',
        "SELECT a FROM t ORDER BY a OFFSET @p0 ROWS FETCH NEXT @p1 ROWS ONLY",
        "SELECT a FROM t WHERE id IN (%(id_1_1)s, %(id_1_2)s)",
        "SELECT a FROM t WHERE kind = 1 AND id IN ({}, 99)",
        "SELECT a FROM t WHERE kind = ? AND id IN (?,?,?,?,?,?,?,?,?,?)",
        "SELECT a FROM t WHERE tenant_id = $1 AND id = ANY($2)",
        "SELECT a FROM t WHERE (a, b) IN ((?, ?), (?, ?))",
        "SELECT a FROM t WHERE id IN (?, ?, ?, ?, ?,",
        "DELETE FROM t WHERE expires < now() LIMIT 1000",
        '{{"_id": {{"$in": ["?", "?"]}}}}',
        '{{"find": "t", "sort": {{"a": "?"}}, "skip": "?", "limit": "?"}}',
        '{{"find": "t", "filter": {{"a": {{"$gt": "?"}}}}, "sort": {{"a": 1}}, "limit": 9}}',
        '{{"insert": "t", "documents": [{{"a": "?"}}, {{"a": "?"}}]}}',
        'SELECT a FROM t WHERE (1=1 AND "b" IN ($1,$2,$3)) OFFSET $4',
        "SELECT a FROM t WHERE tenant_id = $1 AND sku = ANY($2::text[])",
        "SELECT TOP(@p1) [a] FROM [t] WHERE [t].[id] > @p0 ORDER BY [t].[id]",
        "SELECT a FROM t WHERE " + " OR ".join(["(id = ?)"] * 10),
        "SET NOCOUNT ON; " + "UPDATE t SET a = @p0 WHERE id = @p1; " * 5,
        "BEGIN BATCH INSERT INTO t VALUES (?); INSERT INTO u VALUES (?); APPLY BATCH",
        *("SELECT set_config('a', $1, true)", "DEL ? ? ?", "DELETE TOP(@p) FROM t WHERE a < @q"),
    ],
)
def test_pages_batches_and_bookkeeping_are_no_n_plus_one(statement):
    assert queries(40, statement=statement).findings("pattern") == ()


@pytest.mark.integration
@pytest.mark.parametrize(
    "statement",
    [
        "SELECT a FROM t WHERE b <> 1 AND c ->> 'k' = 'x{}' LIMIT 1",
        "INSERT INTO t (a, b) VALUES ({}, 'OFFSET')",
        *("GET user{}", "SET user:{} a", "GetOrderLines"),
        'SELECT "a" FROM "t" WHERE ("id" = $1 AND 1=1) LIMIT $2 OFFSET $3',
        "SELECT a FROM t WHERE b = ? ORDER BY id LIMIT 1 OFFSET ?",
        "SELECT a FROM t WHERE b = ? ORDER BY id LIMIT 5 OFFSET 0",
        "SELECT a FROM t WHERE b = {} ORDER BY id LIMIT ? OFFSET ?",
        "SELECT a FROM t WHERE b = ? AND expires > ? ORDER BY id LIMIT 9",
        "SELECT a FROM t WHERE id IN (?)",
        "SELECT a FROM t WHERE b IN (SELECT c, d FROM u WHERE e = ?)",
        "SELECT a FROM t WHERE b = {} AND state IN ('new', 'old')",
        "SELECT a FROM t WHERE ? = b AND state IN (?, ?)",
        "SELECT a FROM t WHERE b = {0} AND c IN ({0}, 1)",
        "SELECT a FROM t WHERE book_id = $1 AND state = ANY($2)",
        "SELECT a FROM t WHERE b > ? AND id NOT IN (?, ?)",
        "SELECT a FROM t WHERE b = ? AND since <= ? ORDER BY since DESC LIMIT ?",
        *("SET session:{} ?", "UPDATE t SET a = ? WHERE id = ? LIMIT ?"),
        "SET AUTOCOMMIT = 1; INSERT INTO t VALUES (@p0); SELECT LAST_INSERT_ID();",
        "INSERT INTO t VALUES (?, now(), (SELECT a FROM u))",
        '{{"find": "t", "filter": {{"b": "?", "status": {{"$in": ["?", "?"]}}}}}}',
        "-- name: GetAuthor :one\nSELECT a FROM t WHERE id = $1 /* traceparent='{}' */",
    ],
)
def test_their_look_alikes_are(statement):
    assert len(queries(40, statement=statement).findings("pattern")) == 1


def request(world, route, *loops, n=12, on=WEB, step=1, length=1):
    """Each loop is a list of calls, which take turns. A call is a statement, or attributes."""
    entry, at = world.add(on, f"GET {route}", SERVER, 0, 900), 0
    for loop in loops:
        for call in loop * n:
            asked = {"db.statement": call} if isinstance(call, str) else call
            world.add(on, "query", CLIENT, at, length, entry, asked)
            at += step
    return world


def list_loops(world):
    """The identities of each finding's series."""
    found = world.findings("pattern.n_plus_one")
    return sorted(sorted(one.identity for one in f.series or [f]) for f in found)


A, B = "SELECT a FROM t WHERE id = ?", "SELECT b FROM u WHERE id = ?"
JOINED = "SELECT c FROM v JOIN w WHERE id = ?"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("statement", "n", "is_found"),
    [
        (A, 10, True),
        (A, 9, False),
        ("INSERT INTO t VALUES (?)", 10, True),
        ("SELECT a FROM t JOIN u ON u.b = ? AND u.c = t.c", 10, True),
        ('{"_id":"?"}', 10, True),
        ({"db.operation": "GetItem", "db.collection.name": "items"}, 10, True),
        ("SELECT count(*) FROM t", 29, False),  # one for each shard
        ("SELECT count(*) FROM t", 30, True),
    ],
)
def test_queries_at_once_count(statement, n, is_found):
    assert len(list_loops(request(Script(), "/", [statement], n=n, step=0, length=5))) == is_found


@pytest.mark.integration
@pytest.mark.parametrize(
    ("attributes", "call"),
    [
        ({"db.query.summary": "SELECT users"}, "SELECT users"),
        ({"db.stored_procedure.name": "GetItem"}, "GetItem"),
        ({"db.operation.name": "find", "db.collection.name": "scans"}, "find scans"),
        ({"db.statement": "find", "db.mongodb.collection": "users"}, "find users"),
        ({"db.statement": '{"_id":"?"}', "db.mongodb.collection": "users"}, 'users: {"_id":"?"}'),
        ({"db.operation": "BatchGetItem", "db.collection.name": "items"}, None),
        ({"db.operation": "Scan", "db.collection.name": "items"}, None),
        ({"db.operation": "getMore", "db.collection.name": "items"}, None),
        ({"db.query.summary": "INSERT users", "db.operation.batch.size": 50}, None),
        ({"db.operation": "TransactWriteItems", "db.collection.name": "items"}, None),
        ({"db.statement": "GET a GET b", "db.redis.pipeline_length": 2}, None),
        ({"db.statement": "GET a", "db.redis.num_cmd": 1}, "GET a"),
        ({"db.query.text": "", "db.statement": "SELECT total(?, ?)"}, "SELECT total(?, …)"),
        ({"rpc.method": "Builds/GetPipeline"}, "Builds/GetPipeline"),
        ({"rpc.method": "Builds/GetScan"}, "Builds/GetScan"),
        ({"db.operation": "SELECT"}, None),  # these may all differ
        ({"messaging.system": "kafka"}, None),
    ],
)
def test_calls_without_a_query_text_count(attributes, call):
    found = request(Script(), "/", [attributes]).findings("pattern")
    assert [one.evidence["call"] for one in found] == [call] * bool(call)


@pytest.mark.parametrize(
    ("name", "attributes"),
    [
        ("sql.rows", {}),
        ("pool.acquire", {}),
        ("sql.conn.prepare", {"db.statement": A}),
        ("PIPELINED", {"db.statement": "GET ? GET ?"}),
    ],
)
def test_the_steps_of_a_driver_are_no_calls_of_a_loop(name, attributes):
    world = request(Script(), "/", [attributes])
    for call in world.spans[1:]:
        call.name = name
    assert list_loops(world) == []


@pytest.mark.parametrize(("operation", "n_loops"), [("insertMany", 0), ("save", 1)])
def test_an_orm_s_span_tells_whether_the_driver_s_is_a_batch(operation, n_loops):
    world = request(Script(), "/", [{"db.operation": operation, "db.collection.name": "t"}])
    for call in world.spans[1:]:
        inner = world.add(WEB, "insert", CLIENT, 0, 1, call, {"db.statement": '{"a":"?"}'})
        inner.start, inner.end = call.start, call.end
    assert len(list_loops(world)) == n_loops


def test_a_poll_pauses_and_asks_for_the_same():
    assert list_loops(request(Script(), "/", [A], step=101)) == []
    assert len(list_loops(request(Script(), "/", [A], step=100))) == 1
    assert len(list_loops(request(Script(), "/", [A, B], step=60))) == 1  # it is busy meanwhile
    slow = queries(12, length=300, request=9000)
    for call in slow.spans[1:]:
        call.end = call.start + MS
    assert len(list_loops(slow)) == 1


@pytest.mark.parametrize(("silence", "is_found"), [(1000, True), (1001, False)])
def test_the_calls_of_a_timer_belong_to_no_request(silence, is_found):
    world = queries(12)
    for call in world.spans[1:]:
        call.start, call.end = (time + (200 + silence) * MS for time in (call.start, call.end))
    assert len(list_loops(world)) == is_found


def test_series_that_take_turns_are_one_finding():
    world = request(Script(), "/a", [A, JOINED], [B])
    assert list_loops(world) == [[f"web {A} GET /a", f"web {JOINED} GET /a"], [f"web {B} GET /a"]]
    first = world.findings("pattern")[0]
    assert first.message == (
        f"24 queries in one request: web · GET /a repeats {JOINED} (and 1 more statement)"
    )
    assert first.details[1] == f"The loop also repeats {A} (12 times)"
    assert (first.n_cases, first.evidence["all_calls"]) == (1, 24)


def at_line(statement, line):
    return {"db.statement": statement, "code.file.path": "views.py", "code.line.number": line}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("first", "second", "n_findings"),
    [
        ([JOINED, A], [JOINED], 1),
        ([A], [A], 1),
        ([B, A], [B], 2),  # a lookup by id is made in many places
        ([at_line(B, 7), A], [at_line(B, 7)], 1),
        ([at_line(JOINED, 7)], [at_line(JOINED, 8)], 2),
    ],
)
def test_routes_share_a_finding_if_they_run_the_same_code(first, second, n_findings):
    apart = [
        *list_loops(request(Script(), "/a", first)),
        *list_loops(request(Script(), "/b", second)),
    ]
    together = list_loops(request(request(Script(), "/a", first), "/b", second))
    assert len(together) == n_findings
    assert sorted(one for own in together for one in own) == sorted(
        one for own in apart for one in own
    )


def test_the_line_is_that_of_most_calls_or_else_of_a_span_above():
    world = request(Script(), "/", [at_line(A, 3), at_line(A, 9), at_line(A, 9)])
    world.spans[0].attributes = {"code.filepath": "urls.py", "code.lineno": "1"}
    assert world.findings("pattern")[0].source == ("views.py", 9)
    assert world.findings("pattern")[0].details[-1] == "Some of them are made at views.py:3."
    for call in world.spans[1:]:
        call.attributes = {"db.statement": A}
    assert world.findings("pattern")[0].source == ("urls.py", 1)


def test_calls_with_names_in_their_paths_are_joined_by_the_route_behind_a_proxy():
    world, proxy = Script(), host("proxy")
    entry = world.add(WEB, "GET /", SERVER, 0, 100)
    for nth, name in enumerate("abcdefghij"):
        served = {"http.request.method": "GET", "url.path": f"/products/{name}"}
        call = world.add(WEB, "GET", CLIENT, nth, 1, entry, asks(f"stock/products/{name}"))
        passed = world.add(proxy, "handler", SERVER, nth, 1, call, served)
        world.add(DB, "GET", SERVER, nth, 1, passed, served | {"http.route": "/products/:slug"})
    assert list_loops(world) == [["web GET /products/{id} stock GET /"]]
    assert world.findings("pattern")[0].evidence["call"] == "GET stock/products/:slug"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("settings", "n", "step", "is_found"),
    [
        ("n-plus-one-many = 50", 49, 1, False),
        ("n-plus-one-many = 50", 49, 0, False),
        ("n-plus-one-many = 50", 50, 1, True),
        ("n-plus-one-many = 3", 3, 1, True),
        ("n-plus-one-many = 3", 9, 0, False),
        ("n-plus-one-calls = 20", 9, 1, False),
        ("n-plus-one-calls = 20", 10, 1, True),
        ("n-plus-one-calls = 2", 9, 1, False),
        ("n-plus-one-calls = 20\nn-plus-one-many = 20", 19, 1, False),
    ],
)
def test_fast_calls_have_a_threshold_of_their_own(settings, n, step, is_found, tmp_path):
    (path := tmp_path / "a.toml").write_text(f"[check.thresholds]\n{settings}\n")
    table = request(Script(), "/", [A], n=n, step=step).table
    assert len(spanproof.check(table, config=str(path), only="pattern").findings) == is_found


def lookups(ids, length=40, pauses=(1,), place="pricing/price/{}", method="GET", status=200):
    world, at = Script(), 0
    entry = world.add(WEB, "GET /orders", SERVER, 0, len(ids) * (length + max(pauses)))
    for nth, item in enumerate(ids):
        asked = asks(place.format(item), status) | {"http.request.method": method}
        world.add(WEB, method, CLIENT, at, length, entry, asked)
        at += length + pauses[nth % len(pauses)]
    return [one for one in world.findings("pattern") if one.code == "pattern.n_plus_one"]


THREE = ("123" * 7)[:20]


@pytest.mark.parametrize("pauses", [(1,), (9,), (1,) * 7 + (30,)])
def test_a_loop_over_few_urls_is_an_n_plus_one(pauses):
    (finding,) = lookups(THREE, pauses=pauses)
    assert finding.message.startswith("20 calls in one request, only 3 distinct: web · GET /orders")
    assert finding.advice.startswith("cache each result")
    assert finding.evidence["distinct_calls"] == 3
    (varied,) = lookups(range(20))
    assert "distinct" not in varied.message
    assert "cache" not in varied.advice
    assert identify(finding) == identify(varied)


@pytest.mark.integration
@pytest.mark.parametrize(
    "loop",
    [
        pytest.param({"ids": "1" * 40}, id="polling one job"),
        pytest.param({"ids": THREE, "pauses": (1, 1, 10)}, id="polling three jobs in rounds"),
        pytest.param(
            {"ids": "123121111", "pauses": (1, 1, 50, 1, 50, 50, 50, 50, 1)}, id="jobs end"
        ),
        pytest.param({"ids": THREE, "length": 10_000}, id="long polls"),
        pytest.param({"ids": "12" * 20, "length": 2, "pauses": (0, 1000)}, id="heartbeats"),
        pytest.param({"ids": "111122223333"}, id="retries after answers with status 200"),
        pytest.param({"ids": THREE, "status": 503}, id="retries across replicas"),
        pytest.param({"ids": THREE, "place": "pricing/list?page={}"}, id="pages"),
        pytest.param({"ids": range(20), "place": "pricing/list?$skip={}"}, id="OData's pages"),
        pytest.param({"ids": THREE, "method": "POST"}, id="bodies that may differ"),
    ],
)
def test_other_calls_to_few_urls_are_not(loop):
    assert lookups(**loop) == []


@pytest.mark.parametrize("place", ["git/users/{}/repos?per_page=100", "cms/comments?page_id={}"])
def test_a_url_for_each_item_is_no_page(place):
    assert len(lookups(range(20), place=place)) == 1


def deployed(world, namespace, environment, address="db"):
    on = host("api")
    on.attributes |= {"service.namespace": namespace, "deployment.environment.name": environment}
    return request(world, "/", [{"db.statement": A, "server.address": address}], on=on)


def test_an_identity_does_not_depend_on_other_services_environments_or_addresses():
    [[shop]], [[blog]] = (list_loops(deployed(Script(), one, "ci")) for one in ("shop", "blog"))
    assert (shop, blog) == (f"shop/api {A} db GET /", f"blog/api {A} db GET /")
    world = deployed(deployed(deployed(Script(), "shop", "a"), "shop", "b"), "blog", "a")
    assert list_loops(world) == [[blog], [shop], [shop]]
    first, *others = (
        list_loops(deployed(Script(), "shop", "a", address))
        for address in ("127.0.0.1", "::1", "fd00:10:244::a3")
    )
    assert others == [first, first]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("statement", "n_distinct"),
    [
        ("SELECT a::text FROM t WHERE id = {}", 3),
        ("GET price:{}", 3),
        ("SELECT a FROM t WHERE id = 7", None),
        ("UPDATE t SET n = n + 1 WHERE id = {}", None),
        *(
            (f"SELECT a FROM t WHERE b = {{}} AND id = {p}", None)
            for p in ("?", "$1", "%s", ":id", "@p")
        ),
    ],
)
def test_queries_are_called_equal_only_if_they_read_and_show_their_values(statement, n_distinct):
    world = queries(12)
    for nth, call in enumerate(world.spans[1:]):
        call.attributes["db.query.text"] = statement.format(nth % 3)
    (finding,) = world.findings("pattern.n_plus_one")
    assert finding.evidence.get("distinct_calls") == n_distinct
    assert ("only 3 distinct" in finding.message) == ("cache" in finding.advice) == bool(n_distinct)


def test_a_library_s_name_in_the_resource_makes_no_other_process():
    world, library = queries(8), host("web")
    library.attributes["otel.library.name"] = "spring"
    entry, *calls = world.spans
    handler = world.add(library, "Controller.list", INTERNAL, 0, 10**4, entry)
    for call in calls:
        call.parent = handler
    assert world.findings("pattern")[0].evidence["operation"] == "GET /list"


def test_calls_beside_the_critical_path_cost_nothing():
    world = queries(8)
    world.add(WEB, "render", INTERNAL, 0, 190, world.spans[0])
    (finding,) = world.findings("pattern")
    assert "cost" not in finding.message
    assert "cost_ns" not in finding.evidence


@pytest.mark.parametrize(("language", "word"), [("ruby", "preload"), ("cobol", "IN (…)")])
def test_the_advice_fits_the_language(language, word):
    on = host("web")
    on.attributes["telemetry.sdk.language"] = language
    assert word in queries(8, on=on).findings("pattern")[0].advice


def test_a_baseline_knows_a_pattern_at_another_port_and_size():
    def known_as(port, n):
        world = Script()
        entry = world.add(WEB, f"GET /cart/{port}", SERVER, 0, 200)
        for nth in range(n):
            world.add(WEB, "GET", CLIENT, nth * 20, 20, entry, asks(f"127.0.0.1:{port}/p/{nth}"))
        (finding,) = world.findings("pattern")
        return identify(finding)

    assert known_as(40001, 6) == known_as(51234, 9)


def test_one_row_is_refused_as_the_threshold_of_tests(tmp_path):
    (settings := tmp_path / "a.toml").write_text("[check.thresholds]\nn-plus-one-in-tests = 0\n")
    assert plan_of(str(settings)).thresholds.given == {"n-plus-one-in-tests": 0}
    settings.write_text("[check.thresholds]\nn-plus-one-in-tests = 1\n")
    with pytest.raises(spanproof.UsageError, match="n-plus-one-in-tests cannot be 1") as refused:
        plan_of(str(settings))
    assert refused.value.hint.endswith("from 2 to 1,000,000,000, or 0 to switch it off")


def test_thresholds_come_from_the_settings(tmp_path):
    (settings := tmp_path / "a.toml").write_text("[check.thresholds]\nn-plus-one-ms = 12.5\n")
    table = queries(5, 3, 20).table
    assert spanproof.check(table).counts == {}
    assert spanproof.check(table, config=str(settings)).counts == {"pattern.n_plus_one": 1}


@pytest.mark.parametrize("value", ["1", "2.5", "true", '"5"', "nan", "[5]", "9999999999"])
def test_a_threshold_that_cannot_be_is_refused_with_its_line(value, tmp_path):
    text = f"[check]\nonly = []\n[check.thresholds]\ngap-ms = 1\npool-tasks = {value}\n"
    (settings := tmp_path / "a.toml").write_text(text)
    with pytest.raises(spanproof.UsageError, match=r"a\.toml:5: pool-tasks cannot be"):
        spanproof.check(queries(1).table, config=str(settings))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("version", "pages"),
    [
        (
            "6.0",
            [
                "",
                "groups/edit/<str:pk>/",
                "pages/<int:page_id>/history/",
                "sites/",
                "workflows/list/",
                "workflows/tasks/index/",
            ],
        ),
        ("6.1", ["groups/edit/<str:pk>/", "workflows/list/"]),
    ],
)
def test_the_slow_pages_of_wagtail_on_sqlite_have_one_loop_each(version, pages):
    path = shared(f"field/real-python/wagtail-{version}-sqlite.pb.gz")
    found = spanproof.check(path, only="pattern.n_plus_one").findings
    assert sorted(one.evidence["operation"] for one in found) == [f"GET admin/{p}" for p in pages]


@pytest.mark.extended
@pytest.mark.parametrize("name", ["mlflow-3.9-keep-alive", "wagtail-5.0-sqlite"])
def test_parts_of_a_real_recording_give_the_report_of_the_whole(name):
    assert differences(shared(f"field/real-python/{name}.pb.gz"), 7, only="pattern") == []
