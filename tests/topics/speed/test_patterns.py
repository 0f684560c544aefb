"""Patterns at their default thresholds: boundaries, costs, and healthy look-alikes."""

from __future__ import annotations

import random

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, host
from tests.support.request_worlds import Script, asks

import spanproof
from spanproof.report.known import fingerprint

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
        (30, 1, 9000, True),
        (29, 1, 100, False),
    ],
)
def test_n_plus_one_begins_at_its_thresholds(n, length, request_ms, is_found):
    costs = [one.evidence["cost_ns"] for one in queries(n, length, request_ms).findings("pattern")]
    assert costs == ([n * length * MS] if is_found else [])


@pytest.mark.parametrize(
    "statement",
    [
        *("BEGIN", "commit;", "SAVEPOINT s{}", "PING", "SELECT 1", "SET LOCAL a = {}", "SCAN {}"),
        *("SELECT a FROM t LIMIT 9 OFFSET {}", "SELECT a FROM t WHERE id > {} ORDER BY id LIMIT 9"),
        *("SELECT a FROM t WHERE id IN ({}, 2)", "SELECT a FROM t WHERE id = ANY($1)", "MGET a{}"),
        "INSERT INTO t VALUES ({}), (2)",
    ],
)
def test_pages_batches_and_bookkeeping_are_no_n_plus_one(statement):
    assert queries(40, statement=statement).findings("pattern") == ()


@pytest.mark.parametrize(
    "statement",
    [
        "SELECT a FROM t WHERE b <> 1 AND c ->> 'k' = 'x{}' LIMIT 1",
        "INSERT INTO t (a, b) VALUES ({}, 'OFFSET')",
        "GET user{}",
    ],
)
def test_their_look_alikes_are(statement):
    assert len(queries(40, statement=statement).findings("pattern")) == 1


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
    assert fingerprint(finding) == fingerprint(varied)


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
        pytest.param({"ids": THREE, "method": "POST"}, id="bodies that may differ"),
    ],
)
def test_other_calls_to_few_urls_are_not(loop):
    assert lookups(**loop) == []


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
    (finding,) = world.findings("pattern")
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


@pytest.mark.parametrize(("language", "word"), [("java", "JOIN FETCH"), ("cobol", "IN (…)")])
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
        return fingerprint(world.findings("pattern")[0])

    assert known_as(40001, 6) == known_as(51234, 9)


def test_steps_of_a_framework_are_no_retries():
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 900)
    for start in (0, 200, 600):
        call = world.add(WEB, "GET", CLIENT, start, 10, entry, asks("db/x", 503))
        server = world.add(DB, "GET /x", SERVER, start, 9, call, error="")
        world.add(DB, "GET /x http send", INTERNAL, start + 1, 1, server, error="")
        world.add(DB, "GET /x http send", INTERNAL, start + 3, 1, server)
    assert world.findings("pattern") == ()


@pytest.mark.parametrize(
    ("method", "status", "length", "is_found"),
    [
        ("POST", 503, 5, True),
        ("POST", 429, 5, True),
        ("GET", 404, 5, True),
        ("POST", 409, 5, False),  # each for another item
        ("GET", 401, 5, False),
        ("GET", 504, 30_000, False),  # a long poll
    ],
)
def test_not_every_call_after_an_error_is_a_retry(method, status, length, is_found):
    world, asked = Script(), asks("db/x", status) | {"http.request.method": method}
    entry = world.add(WEB, "job", INTERNAL, 0, 8 * length)
    for nth in range(8):
        world.add(WEB, method, CLIENT, nth * length, length, entry, asked, error="")
    assert len(world.findings("pattern")) == is_found


def test_three_layers_of_retries_are_one_finding():
    def retry(parent, at, length):
        for start in range(at, at + length, length // 3):
            attempt = world.add(WEB, f"try {length}", CLIENT, start, length // 3, parent, error="")
            if length > 60:
                retry(attempt, start, length // 3)

    world = Script()
    retry(world.add(WEB, "GET /", SERVER, 0, 540), 0, 540)
    (finding,) = world.findings("pattern")
    assert (finding.evidence["attempts"], finding.evidence["cost_ns"]) == (27, 360 * MS)


@pytest.mark.parametrize(
    ("status", "error", "served", "later", "is_found"),
    [
        (None, "timeout", 400, 0, True),
        (None, "timeout", 399, 0, False),
        (None, None, 800, 0, True),  # cancelled from outside
        (None, "timeout", 295, 700, True),  # the server's span ends when the client hangs up
        (500, "", 800, 0, False),  # answered; then it worked on
        (200, None, 800, 0, False),
        (200, "stream closed", 800, 0, False),
        (504, "", 800, 0, True),
    ],
)
def test_work_is_abandoned_only_if_the_caller_gave_up(status, error, served, later, is_found):
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 310, error="")
    call = world.add(WEB, "GET", CLIENT, 0, 300, entry, asks("db/x", status), error=error)
    server = world.add(DB, "GET /x", SERVER, 1, served, call, asks("db/x", status or 200))
    world.add(DB, "write", INTERNAL, later, 5, server)
    assert len(world.findings("pattern.abandoned_work")) == is_found


def calls(n, servers, draw_length, gap_ms, seed):
    """Arrivals by chance, served first come, first served."""
    world, draw, free, at = Script(), random.Random(seed), [0] * servers, 0
    for _ in range(n):
        at += round(draw.expovariate(1 / gap_ms))
        end = max(min(free), at) + round(draw_length(draw))
        free[free.index(min(free))] = end
        world.add(DB, "SELECT", CLIENT, at, end - at)
    return world


@pytest.mark.parametrize("servers", [1, 2, 5, 20])
def test_the_size_of_a_saturated_pool_is_found(servers):
    world = calls(400, servers, lambda draw: draw.gauss(1000, 30), 900 / servers, servers)
    (finding,) = world.findings("pattern")
    assert finding.evidence["servers"] == servers


@pytest.mark.parametrize("gap_ms", [1, 10, 50])
@pytest.mark.parametrize(
    "draw_length",
    [
        lambda draw: draw.uniform(100, 1900),
        lambda draw: draw.lognormvariate(6.5, 0.8),
        lambda draw: draw.expovariate(1 / 1000),
        lambda draw: draw.choice((300, 2000)),
    ],
    ids=["uniform", "lognormal", "exponential", "two kinds"],
)
def test_many_calls_at_once_are_no_queue(draw_length, gap_ms):
    for n, seed in ((30, 1), (100, 2), (600, 3)):
        assert calls(n, n, draw_length, gap_ms, seed).findings("pattern") == ()


@pytest.mark.parametrize(
    ("child", "waits_in"), [("connect", "web · connect"), ("work", None), ("background", None)]
)
def test_a_queue_names_the_child_span_that_holds_the_wait(child, waits_in):
    world = Script()
    for nth in range(40):
        wait = nth // 2 * 100
        request = world.add(WEB, "GET /", SERVER, 0, wait + 100)
        start, length = {"connect": (0, wait), "work": (wait, 100), "background": (0, 9000)}[child]
        if nth >= 38:
            world.add(WEB, child, CLIENT, start, length, request)
    (finding,) = (one for one in world.findings("pattern") if one.code == "pattern.queue")
    assert finding.evidence.get("waits_in") == waits_in
    assert ("does not show" in finding.details[0]) == (waits_in is None)


def test_consumers_that_wait_for_messages_are_no_queue():
    world = calls(60, 1, lambda _draw: 100, 50, 1)
    assert len(world.findings("pattern")) == 1
    for span in world.spans:
        span.attributes["messaging.operation.type"] = "receive"
    assert world.findings("pattern") == ()


def test_a_pool_costs_what_its_tasks_would_save_at_once():
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 700)
    world.add(WEB, "GET", CLIENT, 0, 390, entry)  # of the same name, and before the pool
    for nth in range(12):
        world.add(WEB, "GET", CLIENT, 400 + nth // 3 * 50, 50, entry)
    (finding,) = world.findings("pattern")
    assert (finding.evidence["servers"], finding.evidence["cost_ns"]) == (3, 150 * MS)
    assert finding.message.startswith("12 spans of web · GET")


def test_thresholds_come_from_the_settings(tmp_path):
    (settings := tmp_path / "a.toml").write_text("[check.thresholds]\nn-plus-one-ms = 12.5\n")
    table = queries(5, 3, 20).table
    assert spanproof.check(table).counts == {}
    assert spanproof.check(table, names=str(settings)).counts == {"pattern.n_plus_one": 1}


@pytest.mark.parametrize("value", ["1", "2.5", "true", '"5"', "nan", "[5]", "9999999999"])
def test_a_threshold_that_cannot_be_is_refused_with_its_line(value, tmp_path):
    text = f"[check]\nonly = []\n[check.thresholds]\ngap-ms = 1\npool-tasks = {value}\n"
    (settings := tmp_path / "a.toml").write_text(text)
    with pytest.raises(spanproof.UsageError, match=r"a\.toml:5: pool-tasks cannot be"):
        spanproof.check(queries(1).table, names=str(settings))
