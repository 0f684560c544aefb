"""Who holds an empty pool in Java, Go and Rust, and queries that share a single connection."""

import random

import pytest
from tests.support.connection_scenes import OTELSQL, PGX, STATEMENTS, Connections
from tests.support.field_worlds import host
from tests.support.parts import differences

import spanproof

CODE = "pattern.pool_timeout"
HIKARI = "HikariPool-1 - Connection is not available, request timed out after 900ms (total=5, )"
DEADLINE = "context deadline exceeded"
READ = {"db.query.text": STATEMENTS["R"]}


def wrap(cause, prefix="Caused by: "):
    stack = f"x.CannotBegin: no\n\tat shop.Pools.get(Pools.java:23)\n{prefix}x.Timeout: {cause}\n"
    return ({"exception.message": "no", "exception.stacktrace": stack},)


def starve(**failure):
    """A victim that waits from 100 to 900 ms."""
    scene = Connections(CODE)
    scene.serve(100, 800, "/victim", status=500, **failure or {"error": HIKARI})
    return scene


def list_shown(scene):
    findings = spanproof.check(scene.table, only="pattern,status").findings
    return [one for one in findings if not one.explained_by and one.code != "pattern.gap"]


@pytest.mark.parametrize(
    ("failure", "is_found"),
    [
        ({"error": "no", "exceptions": wrap(HIKARI)}, True),
        ({"error": "no", "exceptions": wrap(HIKARI, "\tSuppressed: ")}, False),
        ({"error": "no", "exceptions": wrap("read timed out")}, False),
        ({"error": "pool timed out while waiting for an open connection"}, True),
    ],
)
def test_the_error_may_be_wrapped_and_is_then_an_effect(failure, is_found):
    scene = starve(**failure)
    scene.play("BEGIN pause COMMIT", path="/holder")
    (finding,) = list_shown(scene)
    assert (finding.code == CODE, finding.impact.revision) == (is_found, 1)


def test_without_holders_the_advice_is_to_record_them():
    (finding,) = list_shown(starve(error="no", exceptions=wrap(HIKARI)))
    assert finding.advice.startswith("the pool is exhausted")
    assert finding.advice.endswith("leakDetectionThreshold")


def test_a_pool_without_any_connection_is_not_called_exhausted():
    (finding,) = list_shown(starve(error=HIKARI.replace("total=5", "total=0")))
    assert "holders" not in finding.advice


@pytest.mark.parametrize(
    ("steps", "is_holder"),
    [
        ("acquire R pause commit( COMMIT COMMIT )", True),
        ("query( W ) pause commit", True),
        ("R:1000", True),
        ("acquire R pause", False),
        ("acquire R commit( COMMIT COMMIT ) pause", False),
        ("acquire R pause acquire W COMMIT COMMIT", False),
        ("acquire R pause acquire W commit( COMMIT COMMIT )", False),
        ("pause:300 R:400", True),
        ("pause:300 R:399", False),
    ],
)
def test_a_holder_needs_no_begin_but_a_proof(steps, is_holder):
    scene = starve()
    scene.play(steps, path="/holder")
    assert [one.evidence["holder"] for one in scene.find_all()] == ["GET /holder"] * is_holder


def test_a_holder_is_in_the_process_of_the_victim():
    scene = starve()
    scene.play("R:1000", on=host("web", "web-2"))
    assert not scene.is_found()


@pytest.mark.parametrize(
    ("length", "events", "is_holder"),
    [(990, {"acquired": 2}, True), (50, {"acquired": 2}, False), (990, {"acquired": 950}, False)],
)
def test_a_connection_is_held_from_its_event_to_its_end(length, events, is_holder):
    scene = starve()
    scene.hold(scene.serve(0, 1000), 1, length, **events)
    assert scene.is_found() == is_holder


@pytest.mark.parametrize(("between", "asks_again"), [("acquire:1000", True), ("pause", False)])
def test_holders_that_wait_for_a_second_connection_are_told_so(between, asks_again):
    scene = starve()
    scene.play(f"acquire R {between} W commit commit")
    assert ("on the first connection" in scene.find().advice) == asks_again


def wait_in_pgx(scene, length=800, error=DEADLINE, connect_ms=0):
    victim = scene.serve(100, 810, "/victim", status=500)
    wait = scene.step(victim, "pool.acquire", 101, length, PGX, error=error)
    if connect_ms:
        scene.step(wait, "connect", 102, connect_ms, PGX)
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"connect_ms": 20}, True),
        ({"connect_ms": 790}, False),
        ({"length": 9}, False),
        ({"error": "closed pool"}, False),
    ],
)
def test_a_wait_that_runs_out_of_time_shows_an_empty_pool(options, is_found):
    scene = wait_in_pgx(Connections(CODE), **options)
    scene.play("BEGIN pause COMMIT", driver=PGX)
    assert scene.is_found() == is_found


def leak_in_pgx(sign):
    scene = wait_in_pgx(Connections(CODE))
    request = scene.serve(0, 20, "/leak")
    scene.step(request, "pool.acquire", 1, 1, PGX)
    if sign == "another request queries":
        request = scene.serve(30, 20, "/leak")
        scene.step(request, "pool.acquire", 31, 1, PGX)
    if sign:
        query = scene.step(request, "SELECT", 33, 5, PGX, READ)
    if sign == "prepared":
        scene.step(query, "SELECT", 34, 1, PGX, READ | {"pgx.prepare_stmt.name": "a"})
        scene.spans.remove(query)
    return scene


@pytest.mark.parametrize(
    ("sign", "is_found"),
    [("prepared", True), ("another request queries", True), ("queries", False), ("", False)],
)
def test_a_connection_without_a_query_has_open_rows_unless_it_is_a_ping(sign, is_found):
    advice = [one.advice for one in leak_in_pgx(sign).find_all()]
    assert ["defer rows.Close()" in one for one in advice] == [True] * is_found


def leak_in_otelsql(*, name="sql.conn.query", has_rows=True, healthy_at=0, length=800):
    scene = Connections(CODE)
    healthy = scene.serve(healthy_at, 10, "/healthy")
    scene.step(healthy, "sql.conn.query", healthy_at + 1, 2, OTELSQL, READ)
    if has_rows:
        scene.step(healthy, "sql.rows", healthy_at + 3, 2, OTELSQL)
    scene.step(scene.serve(20, 10, "/leak"), name, 21, 2, OTELSQL, READ)
    scene.serve(100, length, "/victim", status=500)
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"length": 499}, False),
        ({"name": "sql.conn.exec"}, False),
        ({"has_rows": False}, False),
        ({"healthy_at": 200}, False),
    ],
)
def test_open_rows_explain_a_failure_after_a_silent_wait(options, is_found):
    (finding,) = list_shown(leak_in_otelsql(**options))
    assert finding.evidence.get("holder") == ("GET /leak" if is_found else None)


@pytest.mark.parametrize(
    ("length", "error", "other_at", "code"),
    [
        (800, None, 3000, CODE),
        (800, None, 600, None),  # the pool had a connection left
        (800, "context deadline exceeded", 3000, "pattern.slow_query"),
        (700, None, 3000, "pattern.slow_query"),
    ],
)
def test_rows_that_only_their_request_closes_hold_their_connection(length, error, other_at, code):
    scene = Connections(CODE)
    request = scene.serve(0, 803, "/share", status=500)
    scene.step(request, "sql.conn.query", 1, 2, OTELSQL, READ)
    scene.step(request, "sql.rows", 3, length, OTELSQL, error=error)
    scene.step(scene.serve(other_at, 10), "sql.conn.query", other_at, 2, OTELSQL, {})
    scene.spans[-1].attributes["db.statement"] = "UPDATE account SET a = 1"
    found = [one for one in scene.findings("pattern") if one.code != "pattern.gap"]
    assert [one.code for one in found] == ([code] if code else [])
    assert code != CODE or "defer rows.Close()" in found[0].advice


@pytest.mark.parametrize(
    ("steps", "is_found"),
    [("query( W )", True), ("query( W ) commit", False), ("query( W! )", False), ("W", False)],
)
def test_an_orm_that_has_written_holds_a_connection_until_it_commits(steps, is_found):
    scene = Connections(CODE)
    scene.play(f"{steps} pause").error = "Connection is not available, request timed out after 1s"
    assert ["asks_again" in one.evidence for one in scene.find_all()] == [True] * is_found


def share(seed, how):
    """Queries of 3 ms. A busy machine delays every third handover."""
    scene, chance, free = Connections("pattern.queue"), random.Random(seed), 0
    for nth in range(200):
        asked = 50 * (nth // 10) * 2 + nth % 10 if how == "one connection" else 6 * nth
        if how == "one connection":
            granted = max(asked, free) + 1 + 9 * (nth % 3 == 0)
        else:
            granted = asked + (60 if how == "steady pause" else chance.randint(30, 90))
        request = scene.serve(asked, (free := granted + 3) - asked + 1)
        scene.step(request, "sql.conn.prepare", granted, 1, OTELSQL, READ)
        scene.step(request, "sql.stmt.query", granted + 1, 1, OTELSQL, READ)
        scene.step(request, "sql.rows", granted + 2, 1, OTELSQL)
    return scene


@pytest.mark.compiled
@pytest.mark.parametrize("how", ["one connection", "steady pause", "random pause"])
def test_queries_that_never_overlap_share_a_connection_unless_they_are_paced(how):
    slots = [one for one in share(1, how).find_all() if one.evidence["how"] == "slot"]
    assert [one.evidence["servers"] for one in slots] == [1] * (how == "one connection")


@pytest.mark.extended
@pytest.mark.compiled
@pytest.mark.parametrize(
    "make",
    [
        leak_in_otelsql,
        lambda: leak_in_pgx("another request queries"),
        lambda: leak_in_pgx("prepared"),
        lambda: share(1, "one connection"),
    ],
)
def test_parts_give_the_findings_of_the_whole(make):
    assert differences(make().table, 5, only="pattern,status") == []
