"""Each library's spelling of a request and a query gives the same model."""

from __future__ import annotations

import pytest
from tests.support.parts import differences
from tests.support.spelled import BOOT, CLIENT, INTERNAL, MS, OTELSQL, PGX, Spelled

import spanproof
from spanproof.calls.paths import critical_paths
from spanproof.report.groups import first_line

BOOKS = "SELECT title FROM books WHERE author_id = $1"
SOURCE = {"jdbc.datasource.name": "shop"}


def otelsql(world, request, at, length):
    world.add(OTELSQL, "sql.conn.reset_session", CLIENT, at, at + 0.01, request)
    world.query(OTELSQL, BOOKS, at + 0.01, at + length - 0.1, request, "sql.conn.query")
    world.add(OTELSQL, "sql.rows", CLIENT, at + length - 0.11, at + length, request)


def otelsql_on_sqlite(world, request, at, length):
    world.query(OTELSQL, BOOKS, at + 0.01, at + 0.1, request, "sql.conn.query")
    world.add(OTELSQL, "sql.rows", CLIENT, at + 0.09, at + length, request)


def otelpgx(world, request, at, length):
    world.add(PGX, "pool.acquire", CLIENT, at, at + 0.01, request)
    query = world.query(PGX, BOOKS, at + 0.01, at + length, request)
    world.query(PGX, BOOKS, at + 0.02, at + 0.1, query, **{"pgx.prepare_stmt.name": "s1"})


def micrometer(world, request, at, length):
    if at == 1:
        held = world.add(BOOT, "connection", CLIENT, 0.5, 999, request, SOURCE)
        world.note(held, "acquired", 0.6)
    attributes = SOURCE | {"jdbc.query[0]": BOOKS}
    world.add(BOOT, "query", CLIENT, at + 0.01, at + length / 2, request, attributes)
    world.add(BOOT, "result-set", CLIENT, at + length / 2 + 0.1, at + length, request, SOURCE)


def sqlx(world, request, at, length, **more):
    attributes = {"target": "sqlx::query", "summary": "SELECT title FROM books …"}
    attributes |= {"db.statement": f"\n\n{BOOKS}\n", "elapsed_secs": (length - 0.01) / 1000}
    world.note(request, "event", at + length, attributes | {"code.file.path": "logger.rs"} | more)


def by_hand(world, request, at, length):
    world.add("shop", "load", INTERNAL, at + 0.01, at + length, request, {"db.statement": BOOKS})


SPELLINGS = otelsql, otelsql_on_sqlite, otelpgx, micrometer, sqlx, by_hand


def make_loop(spell, n, length=2):
    world = Spelled("go")
    for _ in range(2):
        request = world.serve()
        for nth in range(n):
            spell(world, request, 1 + nth * length, length)
    return world


@pytest.mark.integration
@pytest.mark.parametrize("spell", SPELLINGS)
def test_a_loop_has_its_statement_and_its_whole_cost(spell):
    (found,) = make_loop(spell, 10).findings()
    assert found.evidence["call"] == "SELECT title FROM books WHERE author_id = ?"
    assert found.evidence["calls"] == 10
    assert found.evidence["worst_cost_ns"] == pytest.approx(19.9 * MS, abs=100)
    assert make_loop(spell, 9).findings() == []


@pytest.mark.integration
@pytest.mark.parametrize("spell", SPELLINGS)
def test_a_slow_query_is_found_on_its_first_run(spell):
    assert len(make_loop(spell, 1, 501).findings("pattern.slow_query")) == 1
    assert make_loop(spell, 1, 499).findings("pattern.slow_query") == []


@pytest.mark.extended
@pytest.mark.parametrize("spell", SPELLINGS)
def test_parts_agree_with_the_whole(spell, tmp_path):
    (file := tmp_path / "spans.json").write_bytes(make_loop(spell, 12).data)
    assert differences(str(file), 3) == []


def test_rows_that_start_early_leave_their_query_on_the_critical_path():
    recording = spanproof.Recording(make_loop(otelsql, 1, 900).data)
    longest = max(critical_paths(recording.identity).of(0), key=lambda s: s.end_ns - s.start_ns)
    assert recording.call_attributes.name.at(longest.row) == "sql.conn.query"


@pytest.mark.integration
def test_rows_that_stay_open_do_not_take_the_time_of_the_loop_over_them():
    world = Spelled("go")
    request = world.serve()
    world.query(OTELSQL, "SELECT id FROM authors", 1, 2, request, "sql.conn.query")
    world.add(OTELSQL, "sql.rows", CLIENT, 1.9, 950, request)
    for nth in range(10):
        otelsql(world, request, 3 + 90 * nth, 90)
    assert world.findings()[0].evidence["cost_ns"] == pytest.approx(900 * MS, rel=0.001)
    assert world.findings("pattern.slow_query") == []


@pytest.mark.integration
@pytest.mark.parametrize(("name", "n_loops"), [("batch start", 0), ("import", 1)])
def test_the_statements_of_a_pgx_batch_are_one_call(name, n_loops):
    world = Spelled("go")
    batch = world.add(PGX, name, CLIENT, 1, 30, world.serve())
    for nth in range(20):
        world.query(PGX, "INSERT INTO notes (text) VALUES ($1)", 2 + nth, 3 + nth, batch)
    assert len(world.findings()) == n_loops


def test_an_event_of_sqlx_becomes_a_span_once_and_only_for_the_checks(tmp_path):
    world = Spelled("rust")
    request = world.serve()
    sqlx(world, request, 1, 2, rows_returned="7")
    world.note(request, "kept", 4, {"n": 1})
    sqlx(world, request, 5, 2, **{"db.statement": "", "summary": "SELECT 1", "elapsed_secs": "9"})
    world.add("shop", "render", INTERNAL, 8, 9, request, {"page": "list"})
    recording = spanproof.Recording(world.data)
    recording.spans.validate()
    top, first, second, last = recording.iter_spans()
    assert [event.name for event in top.events] == ["kept"]
    assert (first.parent.span_id, first.end_ns - first.start_ns) == (top.span_id, 1_990_000)
    assert first.attributes["db.query.text"].strip() == BOOKS
    assert first.attributes["db.response.returned_rows"] == "7"
    assert "code.file.path" not in first.attributes
    assert (second.attributes["db.query.text"], second.start_ns) == ("SELECT 1", top.start_ns)
    assert last.attributes == {"page": "list"}
    assert len(spanproof.Recording(recording.spans).spans) == 4
    (file := tmp_path / "spans.json").write_bytes(world.data)
    assert len(spanproof.read(str(file), normalise=True)) == 2


TRACING = {"busy_ns": 1, "method": "GET"}


@pytest.mark.parametrize(
    ("attributes", "has_parent", "name"),
    [
        (
            {"target": "tower_http::trace::make_span", "uri": "/books/7?a=1"},
            True,
            "GET /books/{id}",
        ),
        ({"target": "shop", "matched_path": "/books/{n}"}, False, "GET /books/{n}"),
        ({"target": "shop", "path": "/books"}, True, ""),  # a function's arguments
        ({"target": "shop", "path": "/books", "method": "fast"}, False, ""),
        ({"target": "shop", "uri": "http://other/books"}, False, ""),
    ],
)
def test_a_span_of_tracing_is_a_request_only_if_more_than_its_keys_fit(
    attributes, has_parent, name
):
    from spanproof.calls.operation import Operation

    world = Spelled("rust")
    parent = world.add("shop", "serve", INTERNAL, 0, 9) if has_parent else None
    world.add("shop", "http_request", INTERNAL, 1, 2, parent, TRACING | attributes)
    requests = spanproof.Recording(world.data).requests
    assert (Operation(requests, int(has_parent)).request if requests.is_served[-1] else "") == name


@pytest.mark.parametrize(("status", "has_failed"), [("404", False), ("500", True)])
def test_tower_http_has_the_status_in_an_event(status, has_failed):
    world = Spelled("rust")
    request = world.add("shop", "request", INTERNAL, 1, 2, None, TRACING | {"uri": "/"})
    world.note(request, "finished processing request", 2, {"status": status})
    assert spanproof.Recording(world.data).call_attributes.failed.tolist() == [has_failed]


@pytest.mark.parametrize(("attributes", "status"), [({"status": "502 Bad Gateway"}, 502), ({}, 0)])
def test_a_root_of_tracing_with_a_request_as_its_name_needs_a_status(attributes, status):
    world = Spelled("rust")
    world.add("shop", "PROPFIND /books", INTERNAL, 1, 2, None, {"busy_ns": 1} | attributes)
    requests = spanproof.Recording(world.data).requests
    assert (requests.is_served[0], requests.attributes.http_status[0]) == (status > 0, status)


def explain(world, **options):
    """The first line if the verdict is unknown, and else nothing."""
    report = spanproof.check(world.data, **options)
    return "".join(first_line(report)) * (report.verdict is spanproof.Verdict.UNKNOWN)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "n_roots", "is_unknown"), [("books", 4, False), ("books", 5, True), ("job", 5, False)]
)
def test_functions_with_one_query_each_show_no_request(name, n_roots, is_unknown):
    world = Spelled("rust")
    for nth in range(n_roots):
        sqlx(world, world.add("shop", name, INTERNAL, 3 * nth, 3 * nth + 2), 3 * nth, 1)
    assert explain(world).startswith("unknown: 5 queries ran without a request") == is_unknown
    world.serve()
    assert not explain(world)


def test_queries_need_a_request_or_a_script_once_they_could_be_a_loop(tmp_path):
    world = Spelled("go")
    world.query(OTELSQL, BOOKS, 0, 1, None)
    assert not explain(world)
    world.query(OTELSQL, BOOKS, 1, 2, None)
    assert explain(world).startswith("unknown: 2 queries ran without a request, a job or a script")
    assert not explain(world, missing="after")
    (file := tmp_path / "spans.json").write_bytes(world.data)
    assert differences(str(file), 2) == []
    world.query(OTELSQL, BOOKS, 3, 4, world.add("shop", "main", INTERNAL, 3, 4))
    assert not explain(world)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("place", "write"),
    [
        (
            "the attribute orm.sql;",
            lambda w, r: w.add("x", "a", CLIENT, 1, 2, r, {"orm.sql": BOOKS}),
        ),
        ("the attribute stmt of an event", lambda w, r: w.note(r, "ran", 1, {"stmt": BOOKS})),
        ("the name of an event", lambda w, r: w.note(r, BOOKS, 1)),
    ],
)
def test_queries_in_an_unknown_spelling_are_unknown_beside_others_too(place, write, tmp_path):
    world = Spelled("go")
    for _ in range(3):
        write(world, request := world.serve())
        world.query(OTELSQL, "SELECT name FROM authors", 3, 4, request)
    assert explain(world).startswith(
        f"unknown: 3 queries could not be read: their statement is in {place}"
    )
    (file := tmp_path / "spans.json").write_bytes(world.data)
    assert differences(str(file), 3) == []


@pytest.mark.parametrize(("n_events", "is_unknown"), [(3, False), (4, True)])
def test_a_few_events_may_repeat_a_query_of_their_request(n_events, is_unknown):
    world = Spelled("go")
    world.query(OTELSQL, BOOKS, 1, 2, request := world.serve())
    for _ in range(n_events):
        world.note(request, "ran", 1, {"sql": 'select title from "Books" where author_id = 7'})
    assert bool(explain(world)) == is_unknown


def test_sql_that_a_query_below_has_too_is_read():
    world = Spelled("go")
    above = world.add("x", "find", INTERNAL, 1, 4, world.serve(), {"orm.sql": BOOKS})
    world.query("driver", BOOKS, 2, 3, above)
    world.add("x", "search", INTERNAL, 5, 6, world.serve(), {"query": "select a topic"})
    assert not explain(world)


@pytest.mark.parametrize("n", [9, 10])
def test_enough_queries_without_a_statement_for_a_loop_are_not_checked(n):
    world = Spelled("go")
    request = world.serve()
    for nth in range(n):
        world.add(OTELSQL, "sql.conn.query", CLIENT, nth, nth + 1, request)
    assert explain(world).startswith("unknown: 10 queries could not be read") == (n == 10)


def test_sqlx_with_only_slow_queries_has_not_recorded_the_others():
    world = Spelled("rust")
    sqlx(world, request := world.serve(), 1, 2, slow_threshold="1ms")
    assert explain(world, fail_on="error").startswith("unknown: sqlx records only slow queries")
    sqlx(world, request, 4, 1)
    assert not explain(world, fail_on="error")
