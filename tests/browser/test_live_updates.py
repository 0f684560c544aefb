"""Views of a running server stay true while data arrives or is cleared."""

import time
from contextlib import closing

import pytest
from playwright.sync_api import expect
from tests.support.browser import settle
from tests.support.server import running_server
from tests.support.viewer import T0, follow, search, span, write_lines

pytestmark = pytest.mark.extended

REQUESTS = "[aria-label=requests] .virtual [role=row]"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server(tmp_path_factory.mktemp("live"), "--no-check") as server:
        yield server


@pytest.fixture
def live(page, server):
    """(the page of an empty server, a function that sends a span of this moment)"""

    def send(n, trace, parent=0, **more):
        now = (time.time_ns() - T0) // 10**6
        one = span(n, "web", (now, now + 1), parent, trace, **more)
        assert server.post("/v1/traces", write_lines([one]), "application/json")[0] == 200

    server.post("/api/clear?mode=delete", b"", "application/json")
    page.goto(f"http://127.0.0.1:{server.http}/#/requests")
    settle(page)
    with closing(page):
        yield page, send


def test_back_keeps_what_arrived_in_a_pause_and_an_open_trace_grows(live):
    page, send = live
    send(1, trace=1)
    expect(page.locator(REQUESTS)).to_have_count(1)
    page.keyboard.press("p")
    send(1, trace=2)
    expect(page.locator(".live")).to_contain_text("1 new")
    follow(page, "op1")
    send(2, trace=1, parent=1)
    expect(page.get_by_role("treeitem")).to_have_count(2)
    page.go_back()
    page.get_by_role("button", name="Resume").click()
    expect(page.locator(REQUESTS)).to_have_count(2)


def test_services_follow_and_no_list_outlives_a_clearing_from_elsewhere(live, server):
    page, send = live
    send(1, trace=3, kind=2)
    expect(page.locator(REQUESTS)).to_have_count(1)
    follow(page, "Services", "nav")
    server.post("/api/clear?mode=hide", b"", "application/json")
    expect(page.locator("header")).to_contain_text("1 earlier span hidden")
    expect(page.locator("main")).to_contain_text("No spans in this period")
    send(2, trace=4, kind=2)
    expect(page.locator(".if-wide .node")).to_contain_text("web")
    page.go_back()
    expect(page.locator(f"{REQUESTS} .name")).to_have_text(["web · op2"])


def test_odd_searches_and_addresses_lead_somewhere(live):
    page, send = live
    send(1, trace=5, name=f"GET /orders/{'ab' * 16}")
    search(page, f"name=*/orders/{'ab' * 16}")
    expect(page.locator(REQUESTS)).to_have_count(1)
    search(page, "duration>1ms")
    follow(page, "Logs", "nav")
    assert page.url.endswith("#/logs")
    for address, period in {
        "requests?last=soon": "All time", "logs?until=1e99": "All time",
        "services?lookback=1h": "Last hour",
    }.items():  # fmt: skip
        page.evaluate("(address) => { location.hash = '#/' + address }", address)
        settle(page)
        assert page.inner_text(".period") == period
        assert not page.get_by_role("alert").count()


def test_an_endpoint_that_blocks_its_server_is_no_long_poll(page, tmp_path):
    block = {"attributes": [{"key": "spanproof.blocked_loop.ms", "value": {"intValue": 600}}]}
    since = (time.time_ns() - T0) // 10**6 - 20_000
    spans = [
        span(1, "web", (since, since + 17_000), trace=1, kind=2, name="GET /news"),
        span(2, "web", (since, since + 17_000), trace=2, kind=2, name="GET /sum", events=[block]),
    ]
    with running_server(tmp_path) as server, closing(page):
        assert server.post("/v1/traces", write_lines(spans), "application/json")[0] == 200
        page.goto(f"http://127.0.0.1:{server.http}/#/endpoints")
        expect(page.locator("[aria-label='entry points'] .name")).to_have_text(["web · GET /sum"])
        expect(page.locator("[aria-label=waits] .name")).to_have_text(["web · GET /news"])
