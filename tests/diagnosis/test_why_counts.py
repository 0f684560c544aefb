"""Two releases of an application: its queries and calls for each request, and the gate on them."""

from __future__ import annotations

import json

import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, S, World, host
from tests.support.markdown import read_as_text
from tests.support.shared import shared

import spanproof
from spanproof.calls.tables import read_query
from spanproof.errors import UsageError
from spanproof.report.why import markdown
from spanproof.report.why.text import Inputs

pytestmark = pytest.mark.integration

USERS = 'SELECT "u"."id", "u"."name" FROM "users" "u"'
JOINED = 'SELECT "u"."id", "g"."name" FROM "users" "u" JOIN "groups" "g" ON "g"."id" = "u"."g"'
GROUP = "SELECT name FROM groups WHERE id = %s"
AUDIT = "INSERT INTO audit (who) VALUES (%s)"
LOOP = [USERS, *[GROUP] * 20]


def record(*requests, route="/users", query_ns=MS, failing=(), refused=()):
    """Each request is a list of statements."""
    world, app = World(len(requests)), host("app")
    for nth, statements in enumerate(requests):
        now = T0 + nth * S
        http = {"http.request.method": "GET", "http.route": route}
        root = world.span(app, f"GET {route}", SERVER, now, 0, attributes=http)
        for statement in statements:
            attributes = {"db.system": "postgresql", "db.statement": statement}
            if statement == GROUP:
                attributes |= {"code.file.path": "views.py", "code.line.number": 41}
            end = now + int(query_ns * world.chance.uniform(0.9, 1.1))
            now = world.span(app, "query", CLIENT, now, end, root, attributes=attributes).end
        http["http.response.status_code"] = 404 if nth in refused else 200
        root.end, root.error = now + 20 * MS, "broken" if nth in failing else None
    return world.table


def gate(before, during):
    return spanproof.why(before=before, during=during, counts=True, config=False)


def compare(before, during, **more):
    before, during = record(*[before] * 15), record(*[during] * 15, **more)
    return spanproof.why(before=before, during=during, config=False)


@pytest.mark.parametrize(
    ("statement", "verb", "tables"),
    [
        (JOINED, "SELECT", ("users", "groups")),
        (
            "SELECT (SELECT max(n) FROM b), x FROM a, s.c AS c FOR UPDATE",
            "SELECT",
            ("a", "s.c", "b"),
        ),
        ("SELECT EXTRACT(year FROM born) FROM people, unnest(?)", "SELECT", ("people",)),
        ("WITH last AS (SELECT id FROM orders) SELECT * FROM last", "SELECT", ("orders",)),
        (
            "/* from x */ insert into `t`(a) values (?) on duplicate key update a = ?",
            "INSERT",
            ("t",),
        ),
        ("INSERT INTO t (a) VALUES (?) ON CONFLICT (a) DO UPDATE SET a = ?", "INSERT", ("t",)),
        ("UPDATE [dbo].[Stock] SET n = ?", "UPDATE", ("dbo.stock",)),
        ("ALTER TABLE IF EXISTS seats ADD note text", "ALTER", ("seats",)),
        ("CREATE INDEX by_row ON seats (r)", "CREATE", ("seats",)),
        ("GET ?", "GET", ()),
    ],
)
def test_a_query_s_verb_and_tables(statement, verb, tables):
    assert read_query(statement) == (verb, tables)


def test_a_single_request_fails_the_gate_with_its_line():
    report = gate(record([JOINED]), record(LOOP))
    assert report.exit_status == 1
    assert report.headline.startswith(
        "GET /users: 1 → 21 queries, 20 of them at views.py:41 (SELECT"
    )
    assert [(each.code, each.location) for each in report.appeared] == [
        ("pattern.n_plus_one", "views.py:41")
    ]
    (route,) = json.loads(report.json())["routes"]
    assert (route["before"]["queries"], route["during"]["queries"], route["change"]) == (
        1,
        21,
        "more",
    )


def test_a_repair_passes_the_gate_and_is_reported():
    report = gate(record(LOOP), record([JOINED]))
    assert report.exit_status == 0
    assert report.headline.endswith("GET /users improved from 21 to 1 query")
    assert ([each.code for each in report.vanished], report.appeared) == (
        ["pattern.n_plus_one"],
        (),
    )


@pytest.mark.parametrize(
    ("before", "during", "status"),
    [
        ([[USERS]] * 4, [[USERS], [USERS], [USERS, AUDIT], [USERS]], 1),
        ([[USERS]] * 4, [[USERS, AUDIT], [USERS], [USERS], [USERS]], 0),  # it warms up
        ([[USERS]] * 4, [LOOP, [USERS], [USERS], [USERS]], 1),
        ([[USERS]] * 4, [[USERS], [USERS], [USERS, AUDIT], [USERS], [USERS]], 0),  # a new test
        ([[USERS]] * 4, [[USERS, AUDIT]] * 7, 1),
        ([[USERS, AUDIT]] * 4, [LOOP, [USERS], [USERS], [USERS]], 1),
        ([[USERS], [USERS], LOOP], [[USERS], [USERS], [USERS], LOOP * 2], 1),
        ([[USERS] * 4, [USERS], [USERS]], [[USERS], [USERS], [USERS] * 4], 0),  # another order
        ([[USERS], [USERS], [USERS], LOOP, LOOP], [LOOP, LOOP], 0),  # fewer tests
        ([[USERS]], [[]], 3),
        ([[USERS]], [["BEGIN", "SELECT 1", USERS, "COMMIT"]], 0),
        ([[USERS, AUDIT]], [[JOINED]], 0),
        ([[]], [[]], 3),
    ],
)
def test_the_gate_fails_only_if_counts_rise(before, during, status):
    assert gate(record(*before), record(*during, query_ns=50 * MS)).exit_status == status


@pytest.mark.parametrize("during", [{"route": "/people"}, {"failing": (0,)}], ids=str)
def test_without_a_common_route_the_gate_has_no_answer(during):
    report = gate(record([USERS]), record([USERS], **during))
    assert report.exit_status == 3
    reason = "no request was made or succeeded now"
    assert f"not compared, since {reason}: 1 route (GET /users)" in report.notes


def test_added_tests_of_refused_requests_hide_no_rise():
    during = record(*[[USERS] * 4] * 3, *[[]] * 4, refused=range(3, 7))
    assert gate(record(*[[USERS] * 3] * 3), during).headline.startswith("GET /users: 3 → 4 queries")


def test_a_finding_outlasts_a_change_of_its_query():
    renamed = [USERS, *[GROUP.replace("name", "name, colour")] * 20]
    report = gate(record(LOOP), record(renamed))
    assert (report.routes, report.appeared, report.vanished) == ((), (), ())


def test_the_gate_needs_two_periods():
    with pytest.raises(UsageError, match="does not search"):
        spanproof.why(record([USERS]), counts=True, config=False)


def test_in_markdown_a_route_s_name_stays_text():
    route = "/<img src=x>/[a](http://b)/`@you`"
    report = gate(record([JOINED], route=route), record(LOOP, route=route))
    seen = read_as_text(markdown.render(report, top=10, inputs=Inputs()))
    assert f"More queries or calls for a request\napp · GET {route}: 1 → 21 queries" in seen


def test_an_added_loop_is_the_suspect_and_not_the_old_query():
    report = compare([JOINED], LOOP)
    assert "GET /users makes 21 queries instead of 1, 20 of them at views.py:41" in report.headline
    assert "no longer" not in report.text()


@pytest.mark.parametrize(
    ("before", "during"),
    [
        ([USERS], [USERS.replace(', "u"."name"', "")]),
        ([USERS], [JOINED]),
        (LOOP, [JOINED]),
        (LOOP, [USERS]),
    ],
    ids=["a column less", "a join more", "a loop joined", "a loop removed"],
)
def test_a_rewritten_query_and_a_repair_are_no_suspects(before, during):
    report = compare(before, during)
    assert report.exit_status == 0, report
    assert ("improved from 21 to 1 query" in report.headline) == (before is LOOP)


def test_a_rewritten_query_that_is_much_slower_is_a_suspect():
    assert (
        "now calls SELECT … FROM users u JOIN groups"
        in compare([USERS], [JOINED], query_ns=60 * MS).headline
    )


def test_a_new_query_is_not_charged_with_the_time_of_an_old_one():
    slow = [USERS] * 3
    before, during = record(*[slow] * 30), record(*[[*slow, AUDIT]] * 30, query_ns=30 * MS)
    first = spanproof.why(before=before, during=during, config=False).suspects[0]
    assert first.kind == "own_time"


def test_the_gate_says_when_only_the_instrumentation_may_be_new():
    for before, is_noted in (([], True), ([USERS], False)):
        report = gate(record(before), record([USERS, AUDIT]))
        assert report.exit_status == 1
        assert any("instrumentation" in note for note in report.notes) is is_noted


def test_outside_the_gate_a_query_that_vanished_is_a_suspect():
    assert "no longer calls INSERT INTO audit" in compare([USERS, AUDIT], [USERS]).headline


@pytest.mark.extended
@pytest.mark.parametrize(
    ("better", "worse", "words"),
    [
        ("wagtail-6.1-base", "wagtail-6.1-without-select-related", "12 → 32 queries, 20 of them"),
        ("wagtail-7.4-api", "wagtail-7.3-api", "6 → 8 queries"),
        ("mlflow-3.19", "mlflow-3.9", "5 → 107 queries"),
    ],
)
def test_releases_of_real_applications(better, worse, words):
    better, worse = (shared(f"field/real-python/{name}.pb.gz") for name in (better, worse))
    for counts in (False, True):
        report = spanproof.why(before=better, during=worse, counts=counts, config=False)
        assert (report.suspects[0].kind, words in report.routes[0].text) == ("calls", True)
        report = spanproof.why(before=worse, during=better, counts=counts, config=False)
        assert (report.exit_status, "improved" in report.headline) == (0, True)
