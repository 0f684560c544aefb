"""What a report holds of a large input's endpoints, log records and metrics."""

import gzip
import json

import msgspec
import pytest
from tests.support.paths import ROOT
from tests.support.viewer import FAILED, MS, T0, log, pairs, span, write_lines

import spanproof
from spanproof.page import requests
from spanproof.page.documents.embedded import Details
from spanproof.page.metrics import chart
from spanproof.page.metrics import excerpt as charts
from spanproof.page.trace import excerpt, logs

pytestmark = pytest.mark.integration

SHOP = ROOT / "examples/shop/recorded/demo.jsonl.gz"


def describe(source, **options):
    documents = spanproof.check(source, draw=True, **options).documents
    details = gzip.decompress(documents.details) if documents.details else None
    return documents, details and msgspec.json.decode(details, type=Details)


def write_gauge(name, service, values):
    """A series for each value, each a second after the one before."""
    points = [
        {
            "timeUnixNano": str(T0 + n * 1000 * MS),
            "asInt": value,
            "attributes": pairs(n=str(n), password="hunter2"),
        }
        for n, value in enumerate(values)
    ]
    scopes = [{"metrics": [{"name": name, "gauge": {"dataPoints": points}}]}]
    own = {"resource": {"attributes": pairs(**{"service.name": service})}, "scopeMetrics": scopes}
    return json.dumps({"resourceMetrics": [own]}).encode() + b"\n"


def test_endpoints_count_every_request_and_name_their_sample(monkeypatch):
    monkeypatch.setattr(excerpt, "FILL_MAX", 2)
    monkeypatch.setattr(requests, "SPANS_MAX", 4)
    monkeypatch.setattr(requests, "DETAILS_MAX", 2)
    spans = [span(1, "web", (1000 * n, 1000 * n + n), trace=n, name="list") for n in range(1, 21)]
    spans += [span(1, "web", (0, 1), trace=n, name="show") for n in (30, 31)]
    spans += [span(n, "web", (0, 1), n - 1, 40, name="pay", **FAILED) for n in range(1, 6)]
    spans[0]["resource"] = {}
    documents, details = describe(write_lines(spans))
    assert len(documents.excerpt.traces.traces) < 5
    rows = [(row.operation, row.traffic.calls) for row in documents.endpoints.endpoints]
    assert rows == [("list", 19), ("show", 2), ("list", 1), ("pay", 1)]
    first, failing = details.endpoints
    assert (first.endpoint.traffic.p50_ns, first.endpoint.traffic.p99_ns) == (11 * MS, 20 * MS)
    assert sum(step.traffic.calls for step in first.steps) == 19
    assert "come from 2 of the 19 requests" in first.notes[0]
    assert (failing.endpoint.operation, failing.sampled_requests, failing.time) == ("pay", 0, [])


def test_a_trace_that_is_too_large_for_the_sample_is_counted(monkeypatch):
    monkeypatch.setattr(requests, "SPANS_MAX", 1)
    (one,) = describe(write_lines([span(1, "web", (0, 9)), span(2, "web", (1, 2), 1)]))[1].endpoints
    assert (one.endpoint.traffic.calls, one.sampled_requests) == (1, 0)


def test_an_endpoint_has_the_findings_of_its_traces():
    documents, details = describe(SHOP)
    card = next(one for one in documents.findings.cards if one.code == "pattern.n_plus_one")
    names = {one.endpoint.operation for one in details.endpoints if card.id in one.findings}
    assert "GET /reviews" in names
    assert len(names) < len(details.endpoints) / 2
    assert describe(SHOP)[0] == documents


def test_other_log_records_are_the_worst_and_the_newest(monkeypatch):
    monkeypatch.setattr(logs, "OTHERS_MAX", 3)
    records = [
        log(0, f"{n} http://ann:hunter2@db/", 9, severityNumber=level, timeUnixNano=str(T0 + n))
        for n, level in enumerate((17, 13, 9, 9, 5))
    ]
    others = describe(write_lines([span(1, "web", (0, 9))], [log(1, "own"), *records]))[
        0
    ].other_logs
    assert [others.texts[n][0] for n in others.logs.body] == ["0", "1", "4"]
    assert others.notes[0].startswith("This report holds 4 of 6 log records")
    assert "hunter2" not in str(others)


def test_charts_have_the_newest_points_and_the_lines_of_each_service(monkeypatch):
    monkeypatch.setattr(chart, "LINES_MAX", 1)
    monkeypatch.setattr(charts, "POINTS_MAX", 2)
    gauges = ("load", "web", (9, 7)), ("load", "db", (9, 3)), ("old", "db", (1,))
    documents, details = describe(b"".join(write_gauge(*one) for one in gauges))
    assert [one.name for one in documents.metrics.metrics] == ["load", "old"]
    values = [(one.service, one.chart.lines[0].values) for one in details.charts]
    assert values == [("", [7]), ("web", [7]), ("db", [3])]
    cut, smaller = details.charts[0].chart.notes
    assert cut.startswith("not in this report: points before")
    assert smaller == "not shown: 1 smaller line"
    assert "hunter2" not in str(details)


@pytest.mark.extended
def test_an_input_that_is_read_in_parts_has_none_of_them():
    documents, details = describe(SHOP, engine="local", parts=2)
    assert documents.services
    assert not any((documents.endpoints, documents.metrics, documents.other_logs, details))
