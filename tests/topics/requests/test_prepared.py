"""The spans that prepare and execute a statement are one query, in each library's shape."""

from __future__ import annotations

import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, host
from tests.support.parts import differences
from tests.support.request_worlds import Script

from spanproof import Recording

WEB = host("web")
A, B = "SELECT a FROM t WHERE id = ?", "SELECT b FROM u WHERE id = ?"


class Page(Script):
    """One request, whose queries follow each other."""

    def __init__(self):
        super().__init__()
        self.entry, self.now = self.add(WEB, "GET /", SERVER, 0, 1), 0

    def call(self, name, length, statement="", *inner, operation="", **more):
        attributes = {"db.system": "mysql", "db.statement": statement, "db.operation": operation}
        span = outer = self.add(WEB, name, CLIENT, self.now, length, self.entry, attributes, **more)
        for layer in inner:
            span = self.add(WEB, layer, CLIENT, self.now, length, span, attributes)
        self.now, self.entry.end = self.now + length, outer.end
        return outer


def pdo(page, length):
    prepared = page.call("PDO::prepare", 1, A)
    page.call("PDOStatement::execute", length - 1, link=prepared)
    page.call("PDOStatement::fetchAll", 0, link=prepared)


def pdo_with_texts(page, length):
    page.call("PDO::prepare", 1, A)
    page.call("PDOStatement::execute", length - 1, A)
    page.call("PDOStatement::fetchAll", 0, A)


def doctrine(page, length):
    page.call("SELECT t", 1, A, "SELECT t", "PDO::prepare", operation="prepare")
    page.call("Doctrine::execute", length - 1, "", "Doctrine::execute", "PDOStatement::execute")


def otelsql(page, length):
    page.call("sql.conn.query", 0, A)
    page.call("sql.conn.prepare", 1, A)
    page.call("sql.stmt.query", length - 1, A)


def uptrace(page, length):
    page.call("db.Prepare", 1, A)
    page.call("stmt.Query", length - 1, A)


def otelpgx(page, length):
    at = page.now
    query = page.call("query SELECT", length, A)
    page.add(WEB, "prepare SELECT", CLIENT, at, 1, query, query.attributes)


def unexecuted(page, length):
    page.call(r"Doctrine\DBAL\Driver\Connection::prepare", length, A)


shapes = pytest.mark.parametrize(
    "query", [pdo, pdo_with_texts, doctrine, otelsql, uptrace, otelpgx, unexecuted]
)


@shapes
def test_a_slow_query_has_its_statement_and_its_whole_time(query):
    query(page := Page(), 900)
    (found,) = page.findings("pattern")
    assert (found.evidence["call"], found.evidence["query_ns"]) == (A, 900 * MS)


@pytest.mark.integration
@shapes
@pytest.mark.parametrize(
    ("n", "pause", "is_loop"), [(12, 0, True), (9, 0, False), (12, 150, False)]
)
def test_a_loop_counts_each_query_once(query, n, pause, is_loop):
    page = Page()
    for _ in range(n):
        query(page, 4)
        page.now += pause
    found = [(one.evidence["calls"], one.evidence["cost_ns"]) for one in page.findings("pattern")]
    assert found == [(12, 48 * MS)] * is_loop


def test_links_tell_statements_apart_that_were_prepared_before_the_loop():
    page = Page()
    for prepared in [page.call("PDO::prepare", 1, text) for text in (A, B)] * 10:
        page.call("PDOStatement::execute", 1, link=prepared)
    (found,) = page.findings("pattern")
    assert {one.evidence["call"] for one in found.series} == {A, B}
    assert differences(page.table, 3) == []


@pytest.mark.parametrize(
    ("order", "expected"),
    [("A..", "AAA"), ("A.B.", "AABB"), ("AB..", "AB.."), (".A.B..", ".AABB.")],
)
def test_without_links_no_statement_is_guessed_in_doubt(order, expected):
    page = Page()
    for text in order:
        page.call("PDOStatement::execute" if text == "." else "PDO::prepare", 1, text.strip("."))
    requests = Recording(page.table).requests
    rows = sorted(requests.is_call.nonzero()[0], key=requests.start.__getitem__)
    assert "".join(requests.attributes.statement.at(row) or "." for row in rows) == expected


def test_a_statement_is_not_borrowed_from_another_trace():
    page = Page()
    earlier = page.add(WEB, "PDO::prepare", CLIENT, 0, 1, None, {"db.statement": A})
    page.call("PDO::prepare", 1, B)
    page.call("PDOStatement::execute", 900, link=earlier)
    assert page.findings("pattern") == ()
