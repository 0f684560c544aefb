"""A report and a server answer a search alike."""

from contextlib import closing

import pytest
from playwright.sync_api import expect
from tests.support.browser import open_page, settle
from tests.support.server import running_server
from tests.support.viewer import FAILED, open_report, pairs, span, write_lines

pytestmark = pytest.mark.thorough
DAY_MS = 86_400_000
LIST_ROWS = """async (query) => {
  await new Promise((resolve) => {
    addEventListener("hashchange", resolve, { once: true });
    location.hash = "#/search?sort-traces=start&" + query;
  });
  const read = () => [...document.querySelectorAll(".virtual [role=row]")].map((row) =>
    [...row.children].toSpliced(1, 1).map((cell) => cell.innerText.replace(/\\s+/g, " ").trim()));
  const isBusy = () => document.querySelector("[aria-busy], progress:not([hidden])");
  for (let n = 0; isBusy() || read().flat().includes("–"); n++) {
    if (n > 10000) throw new Error("still busy: " + query);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
  return document.querySelector("main [role=alert]") ? null : read();
}"""
QUERIES = {
    "": "1234", "status=ok": "134", "status=error": "12", "status=error&max_duration=10ms": "1",
    "max_duration=1,5 ms": "1", "min_duration=1m30s": "3", "service=db&min_duration=1 min": "1",
    "min_duration=100": None, "min_duration=2s&max_duration=1s": None,
    "operation=GET": "123", "operation=GET&match=label": "", "operation=GET /items/{id}": "12",
    "operation=GET /items/7": "1", "operation=SELECT … FROM stock WHERE id = ?": "1",
    "operation=job-{id}": "4", "attributes=error=true": "12",
    "service=web&attributes=error=false": "134",
    "attributes=span.kind=client event=retry": "1", "attributes=otel.status_code": "14",
    "attributes=otel.status_description": "1", "attributes=ratio=1 sizes=[1,2] key=ff": "4",
    "attributes=otel.status_code=OK w3c.tracestate=a=b otel.scope.name=jobs tier=low": "4",
    "stretch=1_9000000000000000000": "1234",
}  # fmt: skip


def write_spans():
    def serve(trace, times, values):
        attributes = pairs(**values, **{"http.method": "GET"})
        return span(1, "web", times, trace=trace, name="GET", kind=2, attributes=attributes)

    query = {"name": "SELECT", "kind": 3, "events": [{"name": "retry"}], **FAILED}
    query["attributes"] = pairs(**{"db.statement": "SELECT n FROM stock WHERE id = 7"})
    sizes = {"arrayValue": {"values": [{"intValue": 1}, {"intValue": 2}]}}
    values = pairs(ratio={"doubleValue": 1}, sizes=sizes, key={"bytesValue": "/w=="})
    fields = {"name": "job-1234", "status": {"code": 1}, "traceState": "a=b", "attributes": values}
    orphan = span(2, "web", (DAY_MS, DAY_MS + 20), 1, 4, **fields)
    orphan["scopeSpans"][0]["scope"] = {"name": "jobs", "attributes": pairs(tier="low")}
    spans = [
        span(2, "db", (1, 100_000), 1, **query),
        serve(1, (0, 1.5), {"url.path": "/items/7"}),
        serve(2, (10, 244), {"url.path": "/items/hat", "http.status_code": "503"}),
        serve(3, (20, 90_020), {"http.route": "/items/all"}),
        span(3, "web", (DAY_MS, DAY_MS + 1), 2, 4),
        orphan,
    ]
    return write_lines(spans)


def test_a_report_and_a_server_list_the_same_rows(browser, page, tmp_path):
    open_report(page, tmp_path, write_spans())
    with running_server(tmp_path / "store") as server, closing(open_page(browser)) as live:
        server.post("/v1/traces", write_spans(), "application/json")
        live.goto(f"http://127.0.0.1:{server.http}")
        settle(live)
        for query, wanted in QUERIES.items():
            rows = page.evaluate(LIST_ROWS, query)
            assert rows == live.evaluate(LIST_ROWS, query), query
            assert (None if rows is None else "".join(row[-1][-1] for row in rows)) == wanted, query
    assert rows[0] == [
        "web · GET /items/{id} 1 error", "2", "2", "1.5 ms of 1 min 40 s",
        "2023-11-14 22:13:20.000", "00000001",
    ]  # fmt: skip
    page.evaluate(LIST_ROWS, "service=web&stretch=1700000000000000_1700000001000000")
    expect(page.locator("main")).to_contain_text("compares all requests")
