"""Faults of queries, HTTP calls, agents and telemetry at the default thresholds; look-alikes."""

import json

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, host
from tests.support.request_worlds import Script, asks

import spanproof
from spanproof.probe.otlp import merge_attributes

WEB, STOCK = host("web"), host("stock")
ONE_ROW = "SELECT a FROM t WHERE id = 7"
PLACEHOLDERS = (":ID", "$id", "{id:UInt32}", "%d", "'?'", "@P1")
ONE_DATABASE = {"server.address": "db", "server.port": 5432, "db.namespace": "shop"}


def serve(world, start, length, parent=None, path="/", on=WEB, status=200, **more):
    served = {"http.request.method": "GET", "url.path": path, "http.response.status_code": status}
    return world.add(on, f"GET {path}", SERVER, start, length, parent, served, **more)


def query(world, parent, start, length, statement=ONE_ROW, more=None):
    asked = {"db.system.name": "postgresql", "db.query.text": statement} | (more or {})
    return world.add(WEB, "query", CLIENT, start, length, parent, asked)


def list_codes(world, only="pattern,propagation,convention,status"):
    return [finding.code for finding in world.findings(only) if not finding.explained_by]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("statement", "lengths", "request_ms", "is_found"),
    [
        (ONE_ROW, (500, 500, 1), 2000, True),
        (ONE_ROW, (500, 2), 2000, False),
        ("report", (500,), 600, True),
        ("SUBSCRIBE news", (5000,), 5001, False),
        (ONE_ROW, (499, 499), 600, False),
        (ONE_ROW, (900, 1, 1), 1000, False),
        (ONE_ROW, (500, 500), 2001, False),
        ("BLPOP jobs 5", (5000,), 5001, False),
        ("LISTEN news", (5000,), 5001, False),
    ],
)
def test_a_query_is_slow_if_it_usually_is(statement, lengths, request_ms, is_found):
    world = Script()
    for nth, length in enumerate(lengths):
        query(world, serve(world, 9000 * nth, request_ms), 9000 * nth, length, statement)
    assert list_codes(world) == ["pattern.slow_query"] * is_found


def test_the_wait_for_a_connection_makes_no_slow_query():
    world = Script()
    query(world, query(world, serve(world, 0, 900), 0, 800), 790, 10)
    assert list_codes(world) == []


@pytest.mark.integration
@pytest.mark.parametrize(
    ("statement", "values", "step", "between", "is_found"),
    [
        (ONE_ROW, None, 5, "SELECT b FROM u WHERE c = $1", True),
        (ONE_ROW, None, 5, "UPDATE t SET a = 1", False),
        (ONE_ROW, None, 5, "WITH x AS (DELETE FROM t RETURNING a) SELECT a FROM x", False),
        (ONE_ROW, None, 5, "COMMIT", False),
        (ONE_ROW, None, 5, "-- name: Touch :exec\nUPDATE t SET a = $1", False),
        ("SELECT a::text FROM t WHERE b LIKE '%smith: ?%'", None, 5, "", True),
        *((f"SELECT a FROM t WHERE b = {one}", None, 5, "", False) for one in PLACEHOLDERS),
        ("SELECT a FROM t WHERE id = $1", ("db.query.parameter.0", "???"), 5, "", False),
        (ONE_ROW, None, 200, "SELECT b FROM u WHERE c = $1", False),  # a poll
        (f"{ONE_ROW} FOR UPDATE", None, 5, "", False),
        ("SELECT nextval('ids') FROM t", None, 5, "", False),
        (f"SELECT {'a, ' * 400}b FROM t WHERE c = 1 AND".ljust(2000, "x"), None, 5, "", False),
        ("SELECT a FROM t WHERE id = $1", None, 5, "", False),
        ("SELECT a FROM t WHERE id = $1", ("db.query.parameter.0", "777"), 5, "", True),
        ("SELECT a FROM t WHERE id = $1", ("db.query.parameter.0", "778"), 5, "", False),
        ("SELECT a FROM t WHERE id = $1", ("db.postgresql.values", [["7"]] * 3), 5, "", True),
        (
            "SELECT a FROM t WHERE id = $1",
            ("db.postgresql.values", [["7"], ["8"], ["7"]]),
            5,
            "",
            False,
        ),
        (ONE_ROW, ("db.namespace", "abc"), 5, "", False),
    ],
)
def test_duplicates_have_equal_values_and_nothing_that_changes_them(
    statement, values, step, between, is_found
):
    world = Script()
    request = serve(world, 0, 3 * step)
    for nth in range(3):
        query(world, request, step * nth, 1, statement, values and {values[0]: values[1][nth]})
        if between:
            query(world, request, step * nth + 2, 1, between)
    assert list_codes(world) == ["pattern.duplicate_query"] * is_found


@pytest.mark.parametrize("where", [{}, ONE_DATABASE])
def test_queries_at_once_are_duplicates_only_in_one_database(where):
    world = Script()
    request = serve(world, 0, 20)
    for _ in range(5):
        query(world, request, 1, 10, more=where)
    assert list_codes(world) == ["pattern.duplicate_query"] * bool(where)


@pytest.mark.parametrize(("n", "harm"), [(4, "minor"), (5, "time_lost")])
def test_the_statements_of_one_repeated_load_are_one_finding(n, harm):
    world = Script()
    request = serve(world, 0, 100)
    for nth in range(2 * n):
        query(world, request, 2 * nth, 1, f"SELECT a FROM {'tu'[nth % 2]}")
    (finding,) = world.findings("pattern")
    assert (finding.harm.label, finding.details) == (harm, ("It also repeats SELECT a FROM u",))
    assert finding.impact.cost_ns == 2 * (n - 1) * MS


def test_duplicates_and_slow_queries_of_a_loop_are_its_effects():
    world = Script()
    request = serve(world, 0, 1000)
    for nth in range(12):
        query(world, request, 5 * nth, 2)
    effects = [(one.code, one.explained_by) for one in world.findings("pattern")]
    assert effects == [
        ("pattern.n_plus_one", ""),
        ("pattern.duplicate_query", "pattern.n_plus_one"),
    ]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("system", "steps", "is_found"),
    [
        ("postgresql", "BEGIN|SELECT 1|call|COMMIT", True),
        ("mysql", "START TRANSACTION|call|ROLLBACK", True),
        ("postgresql", "BEGIN|SAVEPOINT a|ROLLBACK TO SAVEPOINT a|call|COMMIT", True),
        ("postgresql", "BEGIN|COMMIT|call|BEGIN|COMMIT", False),
        ("postgresql", "BEGIN|call", False),
        ("postgresql", "/* app */ BEGIN|call|END", True),
        ("oracle", "BEGIN refresh(); END;|call|COMMIT", False),
        ("sqlite", "BEGIN|SELECT 1|call|COMMIT", False),
        ("sqlite", "BEGIN|INSERT INTO t VALUES (?)|call|COMMIT", True),
        ("sqlite", "BEGIN IMMEDIATE|call|COMMIT", True),
        ("sqlite", "begin exclusive transaction|call|COMMIT", True),
        ("sqlite", "BEGIN DEFERRED|call|COMMIT", False),
        ("sqlite", "1:BEGIN|2:INSERT INTO t VALUES (?)|call|1:COMMIT", False),
        ("postgresql", "1:BEGIN|2:BEGIN|2:COMMIT|call|1:COMMIT", True),
        ("postgresql", "1:BEGIN|2:BEGIN|1:COMMIT|call|2:COMMIT", True),
        ("postgresql", "1:BEGIN|call|2:COMMIT", False),
    ],
)
def test_a_call_between_begin_and_commit(system, steps, is_found):
    world = Script()
    request = serve(world, 0, 900)
    for nth, step in enumerate(steps.split("|")):
        if step == "call":
            world.add(WEB, "GET", CLIENT, 110 * nth, 100, request, asks("mail/send"))
        else:
            connection, _, statement = step.rpartition(":")
            more = {"spanproof.db.connection": int(connection)} if connection else {}
            query(world, request, 110 * nth, 1, statement, {"db.system.name": system} | more)
    assert list_codes(world) == ["pattern.call_in_transaction"] * is_found


def find_loops(describe):
    world = Script()
    request = serve(world, 0, 100)
    for nth in range(12):
        query(world, request, 2 * nth, 1, "SELECT a FROM t WHERE id = ?", describe(nth))
    return world.findings("pattern.n_plus_one")


@pytest.mark.integration
@pytest.mark.parametrize("key", ["db.namespace", "server.address", "server.port"])
@pytest.mark.parametrize(("n_databases", "n_loops"), [(2, 1), (6, 0), (12, 0)])
def test_a_query_to_each_database_is_no_loop(key, n_databases, n_loops):
    loops = find_loops(lambda nth: {"spanproof.db.connection": 1, key: str(nth % n_databases)})
    assert len(loops) == n_loops


@pytest.mark.parametrize("of_sdk", [{}, {"server.address": "db"}, {"net.peer.name": "db"}])
def test_a_baseline_knows_a_loop_whatever_host_the_probe_records(of_sdk):
    own = {"spanproof.db.connection": 1, "server.address": "laptop", "db.namespace": "shop"}
    [released], [now] = (
        find_loops(lambda _: of_sdk),
        find_loops(lambda _: merge_attributes(own, of_sdk)),
    )
    assert (now.identity, now.subject) == (released.identity, released.subject)


@pytest.mark.parametrize(
    ("place", "n", "pause", "codes"),
    [
        ("model/chat", 20, 500, ["pattern.many_attempts"]),
        ("model/chat", 19, 500, []),
        ("model/healthz", 30, 500, []),
        ("model/chat", 30, 0, ["pattern.retry_storm"]),
    ],
)
def test_many_attempts(place, n, pause, codes):
    world = Script()
    job = world.add(WEB, "job", INTERNAL, 0, 60_000)
    for nth in range(n):
        world.add(WEB, "GET", CLIENT, (5 + pause) * nth, 5, job, asks(place, 503))
    assert list_codes(world, "pattern") == codes


@pytest.mark.integration
@pytest.mark.parametrize(
    ("status", "n_moved", "n_all", "follows", "is_found"),
    [
        (301, 5, 6, "span", True),
        (308, 5, 5, "inside", True),
        (308, 5, 5, "port", True),
        (301, 4, 4, "span", False),
        (301, 5, 7, "span", False),
        (302, 9, 9, "span", False),
        (301, 9, 9, "", False),  # a proxy passes it on
    ],
)
def test_a_redirect_on_most_calls(status, n_moved, n_all, follows, is_found):
    world = Script()
    for nth in range(n_all):
        at, got = 1000 * nth, status if nth < n_moved else 200
        request = serve(world, at, 50)
        shown = 200 if follows == "inside" else got
        call = world.add(WEB, "GET", CLIENT, at, 10, request, asks("stock/a", shown))
        serve(world, at + 1, 2, call, "/a", STOCK, got)
        if place := {"span": "stock/a/", "port": "stock:443/a"}.get(follows):
            world.add(WEB, "GET", CLIENT, at + 11, 10, request, asks(place))
    assert list_codes(world) == ["pattern.redirect"] * is_found


@pytest.mark.parametrize(
    ("step", "name", "place", "is_found"),
    [
        (100, "tcp.connect", "below", True),
        (100, "tls.connect", "beside", True),
        (100, "tcp.connect", "root", True),
        (100, "connect", "below", False),  # a pool's
        (1, "tcp.connect", "below", False),  # at once
        (5000, "tcp.connect", "below", False),  # the last one has been closed
    ],
)
def test_a_new_connection_for_each_call(step, name, place, is_found):
    world = Script()
    for at in range(0, 11 * step, step):
        request = serve(world, at, 50)
        call = world.add(WEB, "GET", CLIENT, at + 1, 40, request, asks("stock:8080/a"))
        parent = {"below": call, "beside": request}.get(place)
        address = {"server.address": "stock", "server.port": 8080}
        world.add(WEB, name, INTERNAL, at + 2, 9, parent, address)
    found = [one.evidence["cost_ns"] for one in world.findings("pattern.new_connection")]
    assert found == [90 * MS] * is_found


@pytest.mark.parametrize("has_client", [True, False])
def test_a_connect_span_and_a_proxy_hide_no_mismatch(has_client):
    world = Script()
    call = serve(world, 0, 50, status=502)
    if has_client:
        call = world.add(WEB, "GET", CLIENT, 1, 48, call, asks("stock/", 502))
    world.add(WEB, "tcp.connect", INTERNAL, 2, 3, call)
    serve(world, 6, 30, call, on=STOCK)
    assert list_codes(world, "status.mismatch") == ["status.mismatch"]


def as_traceloop(nth):
    given = json.dumps({"input_str": "{'q': 1}", "metadata": {"langgraph_step": nth}})
    named = {"traceloop.span.kind": "tool", "traceloop.entity.name": "search"}
    return named | {"traceloop.entity.input": given}


def as_gen_ai(arguments, result="none"):
    called = {"gen_ai.tool.name": "search", "gen_ai.tool.call.arguments": arguments}
    return called | {"gen_ai.tool.call.result": result}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("describe", "is_found"),
    [
        (lambda _: as_gen_ai("private"), True),
        (lambda _: as_gen_ai(["private", 1]), True),
        (lambda n: as_gen_ai("private", f"no; id 0000000{n}-1111-2222-3333-444444444444"), True),
        (lambda n: {"tool.name": "search", "input.value": f'{{"id": "call_A{n}"}}'}, True),
        (as_traceloop, True),
        (lambda n: as_gen_ai(["private", n]), False),
        (lambda n: as_gen_ai(f"transcripts/call_{n}.txt"), False),
        (lambda _: as_gen_ai("[Scrubbed due to 'auth']"), False),
        (lambda n: as_gen_ai("private", f"page {n}"), False),
        (lambda n: as_gen_ai(f"0000000{n}-1111-2222-3333-444444444444"), False),
        (lambda _: {"tool.name": "search", "input.value": "__REDACTED__"}, False),
        (lambda _: {"gen_ai.tool.name": "search"}, False),
    ],
)
def test_a_tool_loop_has_equal_arguments_and_results(describe, is_found):
    world = Script()
    run = world.add(WEB, "agent", INTERNAL, 0, 100)
    for nth in range(5):
        world.add(WEB, "tool", INTERNAL, 10 * nth, 5, run, describe(nth))
    report = spanproof.check(world.table, only="pattern")
    assert [one.evidence["tool"] for one in report.findings] == ["search"] * is_found
    assert "private" not in report.text(every=True)


@pytest.mark.parametrize(
    ("kind", "outer", "inner", "is_found"),
    [
        (CLIENT, asks("stock/a"), asks("stock/a"), True),
        (CLIENT, asks("stock/a"), asks("stock/b"), False),
        (CLIENT, asks("search/a") | {"db.system.name": "elasticsearch"}, asks("search/a"), False),
        (CLIENT, {"db.query.text": ONE_ROW}, {"db.query.text": ONE_ROW}, False),
        (INTERNAL, {"openinference.span.kind": "LLM"}, {"gen_ai.operation.name": "chat"}, True),
        (INTERNAL, {"openinference.span.kind": "AGENT"}, {"gen_ai.operation.name": "chat"}, False),
    ],
)
def test_two_libraries_record_one_call(kind, outer, inner, is_found):
    world = Script()
    for at in (0, 100, 200):
        call = world.add(WEB, "a", kind, at, 50, serve(world, at, 60), outer, library="a")
        call = world.add(WEB, "b", kind, at + 9, 35, call, inner, library="b")
        serve(world, at + 10, 5, call, "/a", STOCK)
    advice = [one.advice for one in world.findings("convention.instrumented_twice")]
    assert advice == ["switch off a, and keep b, which sends the trace context"] * is_found


@pytest.mark.parametrize(
    ("paths", "has_parent", "is_found"),
    [("a", True, True), ("ab", False, True), ("aa", True, False), ("b", True, False)],
)
def test_the_critical_path_follows_the_one_call_that_fits(paths, has_parent, is_found):
    world = Script()
    request = serve(world, 0, 100)
    for path in paths:
        world.add(WEB, "GET", CLIENT, 1, 98 - (path == "b"), request, asks(f"stock/{path}"))
    serve(world, 3, 60, request if has_parent else None, "/a", STOCK).trace = request.trace
    assert list_codes(world) == ["propagation.wrong_parent"] * is_found
    shares = spanproof.critical_path(world.table).by_operation
    assert any("stock" in share.operation for share in shares) == is_found


@pytest.mark.parametrize(
    ("status", "later", "is_found"), [(504, 50, True), (499, 50, True), (504, 1500, False)]
)
def test_work_goes_on_after_a_proxy_has_given_up(status, later, is_found):
    world = Script()
    server = serve(world, 1, 1000, serve(world, 0, 1000, status=status), on=STOCK)
    world.add(STOCK, "save", CLIENT, 1000 + later, 200, server)
    assert list_codes(world, "pattern") == ["pattern.abandoned_work"] * is_found


def test_serial_calls_may_have_different_parents():
    world = Script()
    run = world.add(WEB, "agent", INTERNAL, 0, 5000)
    for nth, place in enumerate("abcd"):
        tool = world.add(WEB, place, INTERNAL, 1200 * nth, 1100, run)
        world.add(WEB, "GET", CLIENT, 1200 * nth + 100, 800, tool, asks(f"api/{place}"))
    assert [one.evidence["calls"] for one in world.findings("pattern.serial_calls")] == [4]


@pytest.mark.parametrize("has_request", [True, False])
def test_calls_without_any_request_are_unknown(has_request):
    world = Script()
    for nth in range(3):
        query(world, serve(world, 10 * nth, 5) if has_request else None, 10 * nth, 1)
    assert (spanproof.check(world.table).verdict.word == "unknown") != has_request


@pytest.mark.parametrize(("language", "is_named"), [("python", True), ("go", False)])
def test_a_parent_that_never_ends_points_to_click(language, is_named):
    world, on = Script(), host("web", flags=True)
    on.attributes["telemetry.sdk.language"] = language
    command = world.add(on, "run", INTERNAL, 0, 10**6)
    for nth in range(3):
        serve(world, 100 * nth, 5, command, on=on)
    world.spans.remove(command)
    (finding,) = world.findings("structure")
    assert ("DISABLED_INSTRUMENTATIONS=click" in finding.advice) == is_named


@pytest.mark.parametrize(("name", "is_named"), [("fastapi", True), ("flask", False)])
def test_a_leak_under_asgi_names_the_option_of_uvicorn(name, is_named):
    world, library = Script(), f"opentelemetry.instrumentation.{name}"
    first = serve(world, 0, 5, library=library)
    for at in (100, 200):
        serve(world, at, 5, first, "/next", library=library)
    (finding,) = world.findings("propagation")
    assert ("--reset-contextvars" in finding.advice) == is_named
