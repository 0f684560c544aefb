"""Where the time goes, in the report of `check`: one line, a table and a flame graph."""

from __future__ import annotations

import math
import pickle
import random

import pytest
from tests.support.html_page import Page
from tests.support.paths import ROOT
from tests.support.span_worlds import Span, traced
from tests.support.viewer import read_documents

from spanproof import check, critical_path
from spanproof.report import json_report, junit, sarif
from spanproof.topics.speed.critical import most_time
from spanproof.vocabulary.otlp import SpanKind

pytestmark = pytest.mark.integration

MS = 10**6
REQUEST = [
    Span(0, 10 * MS, {}, "list", SpanKind.SERVER),
    Span(MS, 7 * MS, {"db.query.text": "SELECT 7 FROM books"}, "SELECT", parent=1),
]
LINE = "60.0 % in (no service) · SELECT ? FROM books (6 ms over 1 request)"


def test_a_report_without_findings_says_where_most_time_goes():
    report = check(traced(REQUEST))
    assert report.text().splitlines()[1] == (
        f"most time: {LINE}; details: spanproof critical-path FILE"
    )
    assert read_documents(report.html()).findings.most_time == LINE
    assert pickle.loads(pickle.dumps(check(traced(REQUEST)))).text() == report.text()


def test_findings_and_formats_for_programs_do_not_pay_for_the_line(monkeypatch):
    monkeypatch.setattr(most_time, "find_most_time", lambda *_: pytest.fail("computed"))
    for form in (json_report, sarif, junit):
        assert "most time" not in form.render(check(traced(REQUEST)))
    assert "most time" not in check(traced(REQUEST), only="skew").text()
    orphans = check(traced(REQUEST[1:]))
    assert "most time" not in orphans.text()
    assert not read_documents(orphans.html()).findings.most_time


def test_a_failed_call_does_not_hide_where_most_time_goes():
    failing = check(traced([REQUEST[0], REQUEST[1]._replace(error=True)]))
    assert set(failing.counts) == {"status.origin", "convention.unknown_service"}
    assert failing.text().splitlines()[1].startswith("most time: ")


@pytest.mark.parametrize(
    "spans",
    [
        [Span(5, 5, {})],
        [Span(5, 0, {})],
        [Span(9, 5, {})],
        [Span(1, 9, {}, parent=1)],
        [Span(1, 9, {}, parent=2), Span(1, 9, {}, parent=1)],
        [Span(1, 0, {}), Span(2, 5, {}, parent=1)],
        [Span(1, 2**62, {}, trace=t) for t in range(1, 6)],
    ],
)
def test_odd_spans_are_counted_and_raise_nothing(spans):
    report = check(traced(spans), ignore="structure,causality,skew", draw=True)
    assert sum(row.calls for row in report.overview.rows) == len(spans)
    assert report.overview.total_ns == critical_path(traced(spans)).total_ns
    assert bool(report.most_time()) <= bool(report.overview.total_ns)
    assert read_documents(report.html()).services.operations


def test_the_table_agrees_with_plain_counting():
    draw = random.Random(29)
    spans = [
        Span(0, draw.randrange(1, 999), {}, draw.choice("abc"), error=draw.random() < 0.2, trace=t)
        for t in range(1, 500)
    ]
    for row in check(traced(spans), draw=True).overview.rows:
        own = [span for span in spans if span.name == row.operation[1]]
        lengths = sorted(span.end for span in own)
        assert (row.calls, row.errors) == (len(own), sum(span.error for span in own))
        assert row.quantiles_ns == tuple(lengths[math.ceil(q * len(own)) - 1] for q in (0.5, 0.99))
        assert row.exclusive_ns == sum(lengths)


def test_the_shares_are_those_of_critical_path():
    path = ROOT / "examples/shop/recorded/slow.jsonl.gz"
    rows = check(path, draw=True).overview.rows
    assert {row.operation: row.exclusive_ns for row in rows if row.exclusive_ns} == {
        row.operation: row.exclusive_ns for row in critical_path(path).by_operation
    }


def test_many_operations_are_cut_but_not_the_one_that_fails(monkeypatch):
    monkeypatch.setattr("spanproof.topics.speed.critical.overview.ROWS_MAX", 100)
    spans = [Span(0, t * MS, {}, f"job{t}", error=t == 1, trace=t) for t in range(1, 151)]
    report = check(traced(spans), draw=True)
    rows = report.overview.rows
    assert (len(rows), rows[0].operation[1], rows[-1].operation[1]) == (100, "job150", "job1")
    assert "Not listed: 50 operations." in report.html()


def test_a_label_stays_text():
    hostile = '"><img src=x onerror=alert(1)>\x1b[2J' * 9
    page = check(traced([Span(0, MS, {}, hostile)])).html()
    assert not Page(page).all("img")
    assert "\x1b" not in page
