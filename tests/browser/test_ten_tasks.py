"""Ten everyday tasks on the page of a running server, each in at most three clicks."""

import gzip
import json
import re
from contextlib import closing, contextmanager

import pytest
from playwright.sync_api import expect
from tests.support.applications import fix_django, running_django
from tests.support.browser import open_page, settle
from tests.support.paths import ROOT
from tests.support.server import running_server
from tests.support.viewer import FAILED, audit, follow, log, search, span, write_lines

pytestmark = pytest.mark.integration

DEMO = ROOT / "examples/shop/recorded/demo.jsonl.gz"
COUNT_CLICKS = """addEventListener("pointerdown", () => {
  sessionStorage.clicks = Number(sessionStorage.clicks ?? 0) + 1;
}, true)"""
REQUESTS = "[aria-label=requests] .virtual [role=row]"
N_PLUS_ONE = "N+1 query in GET /reviews"


@contextmanager
def doing_a_task(page, port):
    """From the first screen, once it shows something."""
    page.add_init_script(COUNT_CLICKS)
    page.goto(f"http://127.0.0.1:{port}")
    settle(page)
    with closing(page):  # before the server ends
        yield page
        assert page.evaluate("Number(sessionStorage.clicks ?? 0)") <= 3


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server(tmp_path_factory.mktemp("shop"), "--quiet-time", "0.5") as server:
        assert server.post("/api/import", DEMO.read_bytes(), "application/octet-stream")[0] == 200
        server.wait_for_line("pattern.n_plus_one")
        yield server


@pytest.fixture
def shop(page, server):
    with doing_a_task(page, server.http):
        expect(page.locator(".finding-row")).to_have_count(4)
        yield page


@pytest.fixture
def fresh(page, tmp_path):
    """(a page, a function that sends spans and log records to its empty server)"""
    with running_server(tmp_path, "--quiet-time", "0.1") as server, doing_a_task(page, server.http):

        def send(spans, logs=()):
            for line in write_lines(spans, logs).splitlines():
                path = "/v1/traces" if b"resourceSpans" in line else "/v1/logs"
                assert server.post(path, line, "application/json")[0] == 200

        yield page, send


def list_texts(page, selector):
    return [" ".join(text.split()) for text in page.locator(selector).all_inner_texts()]


@pytest.mark.extended
def test_find_a_trace_by_a_loose_search_an_attribute_or_its_id(shop):
    requests = map(json.loads, gzip.decompress(DEMO.read_bytes()).splitlines())
    resources = (one for request in requests for one in request.get("resourceSpans", ()))
    spans = [span for one in resources for scope in one["scopeSpans"] for span in scope["spans"]]
    audit(shop)
    shop.keyboard.press("2")
    settle(shop)
    status = r'"http.response.status_code", "value": {"intValue": "?'
    for text, pattern in {
        "reviews": "reviews", "/reviews": "/reviews", "Cart": "cart", "ben-3": "ben-3",
        "db.query.text=SELECT*": '"db.query.text", "value": {"stringValue": "SELECT',
        "http.response.status_code!=200": rf"{status}(?!200)\d",
        "http.response.status_code>=500": f"{status}5",
    }.items():  # fmt: skip
        n = len({one["traceId"] for one in spans if re.search(pattern, json.dumps(one))})
        search(shop, text)
        assert shop.inner_text("h1 + span") == f"{n} request{'s' * (n > 1)}", text
    audit(shop)
    trace_id = shop.locator(f"{REQUESTS} .id").get_attribute("title")
    search(shop, "http.staus_code=500")
    expect(shop.locator("main")).to_contain_text("No recent span has the attribute http.staus_code")
    search(shop, "duration>soon")
    expect(shop.get_by_role("alert")).to_contain_text("expected a duration")
    shop.errors.clear()  # the refusal
    shop.keyboard.press("1")
    settle(shop)
    search(shop, trace_id[:10])  # no finding has it, so the requests are searched
    expect(shop.locator(REQUESTS)).to_have_count(1)
    search(shop, f"00-{trace_id}-{1:016x}-01")
    expect(shop.locator(".about")).to_contain_text(trace_id)
    shop.get_by_role("button", name="error origin").click()
    shop.locator(".details").get_by_role("link", name="503", exact=True).first.click()
    expect(shop.get_by_role("combobox", name="Search")).to_have_value(re.compile("code=503"))
    expect(shop.locator(REQUESTS)).to_have_count(1)


@pytest.mark.extended
def test_the_search_box_suggests_keys_and_values(shop):
    shop.keyboard.press("/")
    shop.keyboard.insert_text("http.rou")
    shop.get_by_role("option", name="http.route").click()
    expect(shop.get_by_role("option", name="/reviews")).to_be_visible()
    audit(shop)
    shop.get_by_role("option", name="/reviews").click()
    expect(shop.locator("h1 + span")).to_have_text("8 requests")


@pytest.mark.extended
def test_share_a_link(shop, browser):
    shop.context.grant_permissions(["clipboard-read", "clipboard-write"])
    follow(shop, N_PLUS_ONE)
    audit(shop)
    addresses = {shop.url: N_PLUS_ONE}
    follow(shop, "Show the span")
    assert shop.get_by_role("treeitem").count() < 10  # the 60 queries share a row
    audit(shop)
    shop.get_by_role("button", name="Copy link").click()
    expect(shop.locator(".messages")).to_contain_text("copied")
    addresses[shop.evaluate("navigator.clipboard.readText()")] = "the first of 60"
    for address, text in addresses.items():
        with closing(open_page(browser)) as other:
            other.goto(address)
            expect(other.locator("main")).to_contain_text(text)


@pytest.mark.extended
def test_see_what_is_broken_now(shop):
    assert list_texts(shop, ".finding-row:visible .title") == [
        "GET /cart/<name> fails", "Retry storm in POST checkout /order/<name>", N_PLUS_ONE,
        "Context lost in GET /",
    ]  # fmt: skip
    assert list_texts(shop, ".finding-row.error .gist") == ["HTTP 503", "12 attempts for one call"]
    assert list_texts(shop, ".fold > summary") == []
    follow(shop, "Services", "nav")
    expect(shop.locator(".if-wide .node.error", has_text="cart")).to_contain_text("% failed")
    expect(shop.locator(".if-wide .node.error", has_text="catalogue")).to_have_count(0)
    audit(shop)


@pytest.mark.extended
def test_find_the_slowest_endpoint_and_why(shop):
    follow(shop, "Endpoints", "nav")
    rows = "[aria-label='entry points'] .virtual [role=row]"
    assert list_texts(shop, f"{rows} .name")[:2] == [
        "customers · POST web /order/<name>", "customers · GET web /reviews",
    ]  # fmt: skip
    audit(shop)
    shop.locator(rows).first.click()
    expect(shop.locator("[aria-label=time] [role=cell]").first).to_be_visible()
    assert "Retry storm in POST checkout /order/<name>" in list_texts(shop, ".finding-row .title")
    expect(shop.locator(".lines svg")).to_have_count(3)
    audit(shop)


@pytest.mark.extended
def test_read_the_logs_of_a_request(shop):
    follow(shop, "Requests", "nav")
    search(shop, "name=POST*/order/* status=error")
    shop.locator(f"{REQUESTS} .covering").click()
    follow(shop, "4 logs")
    times = list_texts(shop, ".log-row time")
    assert times == sorted(times)
    assert list_texts(shop, ".log-row .name") == [*["checkout"] * 3, "web"]
    shop.keyboard.press("j")
    shop.keyboard.press("Enter")
    expect(shop.get_by_text("All logs of this request")).to_be_visible()
    audit(shop)


@pytest.mark.extended
def test_mute_a_finding_and_undo_that(shop, server):
    def read_state():
        findings = server.get_json("/api/findings")["findings"]
        return next(one["state"] for one in findings if one["code"] == "pattern.n_plus_one")

    row = shop.locator("#main .finding-row", has_text=N_PLUS_ONE)
    row.get_by_role("button", name="Mute").click()
    expect(shop.locator("#muted")).to_contain_text("1 muted finding")
    assert (row.count(), read_state(), shop.inner_text("nav .count")) == (0, "muted", "3")
    audit(shop)
    shop.get_by_role("button", name="Undo").click()
    expect(row).to_be_visible()
    for key in "jjjjkr":
        shop.keyboard.press(key)
    expect(shop.locator("#resolved")).to_contain_text(N_PLUS_ONE)
    shop.keyboard.press("u")
    expect(row).to_be_visible()
    assert read_state() == "open"


@pytest.mark.extended
def test_look_at_a_metric(shop, server):
    follow(shop, "Metrics", "nav")
    names = {one["name"] for one in server.get_json("/api/view/metrics")["metrics"]}
    assert set(list_texts(shop, ".names a")) == names
    follow(shop, "http.client.request.duration")
    chart = shop.get_by_role("img", name=re.compile("^http.client.request.duration, from .* ms$"))
    expect(chart).to_be_visible()
    shop.get_by_label("Measure").select_option("rate")
    shop.reload()
    expect(shop.locator(".lines svg")).to_have_attribute("aria-label", re.compile("client.*/s$"))
    audit(shop)


@pytest.mark.extended
def test_clear_the_data_between_two_tries(fresh):
    page, send = fresh
    send([span(1, "web", (0, 9), kind=2, name="first", **FAILED)])
    expect(page.locator(".finding-row")).to_contain_text("first fails")
    page.get_by_role("button", name="Clear data").click()
    audit(page)
    page.get_by_role("button", name="Start a new try").click()
    expect(page.locator("h1")).to_have_text("Waiting for requests")
    send([span(1, "web", (0, 9), trace=2, kind=2, name="second", **FAILED)])
    expect(page.locator(".finding-row .title")).to_have_text(["second fails"])
    page.get_by_role("button", name="Show all again").click()
    page.keyboard.press("2")
    expect(page.locator(REQUESTS)).to_have_count(2)
    for name in ("Clear data", "Delete all data", "Delete for good"):
        page.get_by_role("button", name=name).press("Enter")
    expect(page.locator("main")).to_contain_text("No requests yet")


@pytest.mark.extended
def test_follow_new_requests_and_logs(fresh):
    page, send = fresh
    follow(page, "Requests", "nav")
    expect(page.locator("main")).to_contain_text("No requests yet")
    expect(page.get_by_role("columnheader")).to_have_count(0)
    audit(page)
    send([span(1, "web", (0, 9), name="first")])
    expect(page.locator(f"{REQUESTS} .name")).to_have_text(["web · first"])
    page.get_by_role("button", name="Pause").click()
    send([span(1, "web", (10, 19), trace=2, kind=2, name="second", **FAILED)])
    expect(page.locator(".live")).to_contain_text("Paused, 1 new")
    assert page.locator(REQUESTS).count() == 1
    page.get_by_role("button", name="Resume").click()
    expect(page.locator(f"{REQUESTS} .name")).to_have_text(["web · second", "web · first"])
    expect(page.locator(REQUESTS).first).to_contain_text("error origin")
    page.keyboard.press("4")
    expect(page.locator("main")).to_contain_text("No log records yet")
    send([], [log(1, "it has arrived")])
    expect(page.locator(".log-row")).to_contain_text("it has arrived")


def test_see_whether_my_fix_worked_in_a_django_application(page, tmp_path):
    with running_django(tmp_path) as (port, open_books), doing_a_task(page, port):
        follow(page, "Requests", "nav")
        assert "Author 20" in open_books()
        expect(page.locator(REQUESTS).first).to_contain_text("GET /books")
        follow(page, "N+1", REQUESTS)
        assert page.inner_text("h1") == "N+1 query in GET /books"
        assert 'all().select_related("author")' in page.inner_text(".diff .added")
        assert page.text_content(".diff pre").startswith("--- a/manage.py\n+++ b/manage.py\n@@ ")
        editor = page.get_by_role("link", name="manage.py:46").first.get_attribute("href")
        assert editor == f"vscode://file{tmp_path}/manage.py:46"
        expect(page.locator(".heading .chip")).to_have_text("new")
        audit(page)

        follow(page, "Findings", "nav")
        fix_django(tmp_path, open_books)
        row = page.locator(".finding-row")
        expect(row.locator(".chip")).to_have_text("fixed")
        expect(page.locator(".finding-row.passed")).to_contain_text("21 → 1")
        expect(page.locator("nav .count")).to_be_hidden()
        audit(page)
