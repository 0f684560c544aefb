"""The self-contained reports, and the trace viewer in them."""

from contextlib import closing

import pytest
from playwright.sync_api import expect
from tests.support.browser import open_page, settle
from tests.support.paths import ROOT
from tests.support.viewer import (
    FAILED,
    assert_markup_stays_text,
    audit,
    drag,
    follow,
    log,
    open_report,
    pairs,
    span,
    write_lines,
    write_markup,
)

import spanproof

pytestmark = pytest.mark.integration

SHOP = ROOT / "examples/shop/recorded"
TRACE = "#/trace?id=1"
REQUEST = [  # the clock of cart is a second behind
    span(1, "web", (0, 100), kind=2, name="order"),
    span(2, "web", (5, 30), 1, kind=3, name="ask"),
    span(3, "cart", (-990, -975), 2, kind=2, name="answer", attributes=pairs(user="Ann")),
    span(4, "web", (35, 65), 1, name="pay"),
    span(5, "web", (40, 50), 1, name="aside", **FAILED),
    *(span(10 + n, "web", (70 + 5 * n, 74 + 5 * n), 1, name="save") for n in range(3)),
]
OTHER = [
    span(1, "web", (5000, 5300), trace=2, kind=2, name="order"),
    span(4, "web", (5010, 5240), 1, trace=2, name="pay"),
    span(6, "web", (5250, 5260), 1, trace=2, name="refund"),
]
BOTH = write_lines(REQUEST + OTHER, [log(4, "card accepted"), log(4, "declined", trace=2)])


def list_rows(page, which=""):
    names = page.locator(f"[role=treeitem]{which} .name").all_inner_texts()
    return " ".join(name.split()[-1] for name in names)


def press(page, keys):
    for key in keys.split():
        page.keyboard.press(key)


def measure_bar(page, row):
    """Its start and end, in percent of the axis."""
    bar, axis = (page.locator(f"#row-{row} .{part}").bounding_box() for part in ("bar", "track"))
    return [
        round(100 * (x - axis["x"]) / axis["width"]) for x in (bar["x"], bar["x"] + bar["width"])
    ]


@pytest.mark.extended
def test_the_keyboard_chooses_collapses_and_finds_spans(page, tmp_path):
    open_report(page, tmp_path, BOTH, TRACE)
    assert list_rows(page) == "order ask answer pay aside save"
    press(page, "ArrowDown ArrowDown ArrowLeft End ArrowRight")
    assert list_rows(page) == "order ask pay aside save save save save"
    for query, rows in {"user=ann": "ask answer", "ACCEPTED": "pay", "such host": "aside"}.items():
        page.get_by_role("tree").press("/")
        page.keyboard.insert_text(query)
        press(page, "Enter")
        assert list_rows(page) == f"order {rows}"
        assert list_rows(page, "[aria-selected=true]") == rows.split()[-1]
    page.get_by_label("Find spans").fill("")
    page.get_by_role("button", name="View").click()
    page.get_by_label("Order of siblings").select_option("duration")
    page.get_by_label("Spans to show").select_option("critical")
    page.reload()
    settle(page)
    assert list_rows(page) == "order pay ask answer aside save"  # the chosen span is not hidden


@pytest.mark.extended
def test_one_selection_shows_past_and_future_in_both_pictures(page, tmp_path):
    open_report(page, tmp_path, BOTH, f"{TRACE}&clocks=corrected")
    page.get_by_role("treeitem").get_by_text("pay").click()
    assert (list_rows(page, ".before"), list_rows(page, ".after")) == ("ask answer", "save")
    assert "card accepted" in page.inner_text(".details")
    assert "declined" not in page.inner_text(".details")
    box = page.locator(".space-time .before").last.bounding_box()
    page.mouse.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
    assert list_rows(page, "[aria-selected=true]") == "answer"
    assert (list_rows(page, ".before"), list_rows(page, ".after")) == ("", "pay aside save")


@pytest.mark.extended
def test_clocks_are_corrected_and_the_address_keeps_the_zoom(page, tmp_path):
    open_report(page, tmp_path, BOTH, TRACE)
    assert (measure_bar(page, 2), page.locator(".arrow.wrong").count()) == ([0, 1], 1)
    page.get_by_label("Corrected clocks").check()
    start, end = measure_bar(page, 2)
    assert 5 <= start == end - 15 <= 15
    assert (measure_bar(page, 3), page.locator(".arrow.wrong").count()) == ([35, 65], 0)
    assert list_rows(page, ":has(.critical)") == "order ask answer pay save"
    drag(page, ".minimap", 0.25, 0.75)
    page.wait_for_url("**zoom=*")
    page.reload()
    settle(page)
    assert measure_bar(page, 3) == [20, 80]
    press(page, "0")
    assert measure_bar(page, 3) == [35, 65]


@pytest.mark.extended
def test_a_long_deep_trace_draws_only_the_visible_rows(page, tmp_path):
    n = 12_000
    spans = [span(i, "web", (i, 3 * n - i), i - 1) for i in range(1, n + 1)]
    open_report(page, tmp_path, write_lines(spans), TRACE)
    press(page, "End")
    assert list_rows(page).endswith(f"op{n - 1} op{n}")
    assert page.locator("main *").count() < 1000


def test_a_search_leads_to_a_comparison_and_back(page, tmp_path):
    open_report(page, tmp_path, BOTH)
    for query, wanted in {
        "service=cart": [1], "operation=pay&min_duration=0.1 s": [2], "max_duration=100ms": [1],
        "status=error": [1], 'attributes=user="Ann" host.name': [1], "attributes=user=An": [],
        "start=1700000001000000": [2], "q=ANN": [1], "sort-requests=duration": [1, 2], "": [2, 1],
    }.items():  # fmt: skip
        page.evaluate("(query) => { location.hash = '#/search?' + query }", query)
        settle(page)
        boxes = page.get_by_role("checkbox").all()
        assert [int(box.get_attribute("value")) for box in boxes] == wanted, query
    for box in reversed(boxes):
        box.press("Space")
    follow(page, "Compare the two")
    changes = page.locator("[role=cell]:last-child").all_inner_texts()
    assert changes == ["+200 ms", *["only A"] * 2, "+200 ms", *["only A"] * 2, "only B"]
    audit(page)
    page.go_back()
    expect(page.get_by_role("checkbox", checked=True)).to_have_count(2)
    settle(page)
    page.get_by_label("Start of the stretch").press("PageUp")
    expect(page.get_by_role("checkbox")).to_have_count(1)
    assert "spanproof why FILE --at 2023-11-14T22:13:20.4" in page.inner_text("main")


@pytest.mark.extended
def test_a_trace_is_downloaded_alone_with_its_log_records(page, tmp_path):
    open_report(page, tmp_path, BOTH, "#/trace?id=2")
    page.get_by_label("More about this trace").click()
    with page.expect_download() as download:
        page.get_by_text("Download OTLP").click()
    saved = spanproof.Recording(download.value.path())
    for column in ("name", "span_id", "end_time_unix_nano"):
        wanted = spanproof.Recording(write_lines(OTHER)).spans.spans[column]
        assert saved.spans.spans[column].to_pylist() == wanted.to_pylist()
    assert saved.logs.bodies["str"].to_pylist() == ["declined"]


def test_markup_stays_text_and_nothing_is_requested(page, tmp_path):
    requests = []
    page.on("request", lambda request: requests.append(request.url))
    open_report(page, tmp_path, write_markup())
    assert_markup_stays_text(page)
    assert len(requests) == 1


@pytest.mark.extended
def test_a_deadlock_has_its_graph_and_a_wrong_address_a_message(page, tmp_path):
    open_report(page, tmp_path, SHOP / "deadlock.jsonl.gz")
    follow(page, "Deadlock")
    expect(page.locator("article.error svg.spacetime:visible")).to_have_count(1)
    audit(page)
    for address, message in {
        "constructor": "no view", "trace?id=xyz": "does not hold", "why": "does not have",
        "search?min_duration=soon": "not a duration",
    }.items():  # fmt: skip
        page.evaluate("(address) => { location.hash = '#/' + address }", address)
        expect(page.get_by_role("alert")).to_contain_text(message)


@pytest.mark.extended
def test_the_report_of_why_holds_its_examples(page, tmp_path):
    report = spanproof.why(before=SHOP / "healthy.jsonl.gz", during=SHOP / "slow.jsonl.gz")
    (path := tmp_path / "why.html").write_text(report.html(), "utf-8")
    page.goto(path.as_uri())
    follow(page, "Both side by side")
    expect(page.get_by_role("row").filter(has_text="ask price").first).to_contain_text("+195 ms")


@pytest.mark.extended
def test_a_notebook_navigates_within_its_frame_and_text_stands_in_for_scripts(page, tmp_path):
    report = spanproof.check(BOTH)
    (path := tmp_path / "notebook.html").write_text(report._repr_html_(), "utf-8-sig")
    page.goto(path.as_uri())
    frame = page.frame_locator("iframe")
    frame.locator(".finding-row .title").first.click()
    frame.get_by_text("Show the span").click()
    frame.get_by_role("treeitem").get_by_text("pay").click()
    expect(frame.locator(".details")).to_contain_text("card accepted")
    path.write_text(report.html(), "utf-8")
    with closing(open_page(page.context.browser, java_script_enabled=False)) as plain:
        plain.goto(path.as_uri())
        assert plain.text_content("pre") == report.text()


@pytest.mark.extended
def test_minor_findings_are_folded(page, tmp_path):
    spans = [span(1, "web", (n, n + 1), trace=n, kind=2) for n in range(2, 22)]
    spans += [span(1, "web", (0, 9), kind=2), span(2, "web", (1, 2), 1, kind=1, **FAILED)]
    open_report(page, tmp_path, write_lines(spans))
    expect(page.locator(".finding-row:visible")).to_have_count(0)
    page.get_by_text("1 minor finding").click()
    expect(page.locator(".finding-row:visible")).to_contain_text("op2 fails")


def test_an_exception_comes_first_with_its_libraries_folded(page, tmp_path):
    frames = ["/venv/site-packages/flask/app.py"] * 2 + ["/app/shop.py", "/venv/site-packages/a.py"]
    lines = (f'  File "{path}", line 7, in run\n    call()\n' for path in frames)
    stack = f"Traceback (most recent call last):\n{''.join(lines)}KeyError: 'CHF'\n"
    thrown = {"type": "KeyError", "message": "'CHF'", "stacktrace": stack}
    attributes = pairs(**{f"exception.{key}": value for key, value in thrown.items()})
    events = [{"name": "exception", "attributes": attributes}]
    spans = [span(1, "web", (0, 9), **FAILED), span(2, "web", (1, 8), 1, events=events, **FAILED)]
    open_report(page, tmp_path, write_lines(spans), TRACE)
    box = page.locator(".exception")
    assert box.locator("h2").inner_text() == "KeyError: 'CHF'"
    assert box.locator("summary").all_inner_texts() == [
        "2 frames of libraries", "1 frame of libraries",
    ]  # fmt: skip
    assert "flask" not in box.inner_text()
    links = {link.get_attribute("href") for link in box.get_by_role("link").all()}
    assert links == {"vscode://file/app/shop.py:7"}
    assert box.bounding_box()["y"] < page.get_by_role("tree").bounding_box()["y"]
    audit(page)


@pytest.mark.extended
def test_times_are_local_unless_the_user_chooses_utc(browser, tmp_path):
    with closing(open_page(browser, timezone_id="Asia/Kolkata")) as page:
        open_report(page, tmp_path, BOTH, TRACE)
        assert "2023-11-15 03:43:19 UTC+5:30" in page.inner_text(".about")
        page.get_by_label("Files, settings and keys").click()
        page.get_by_role("combobox", name="Times").select_option("utc")
        expect(page.locator(".about")).to_contain_text("2023-11-14 22:13:19 UTC ")


@pytest.mark.extended
def test_a_report_has_the_other_views_too(page, tmp_path):
    open_report(page, tmp_path, SHOP / "demo.jsonl.gz")
    colours = set()
    for link, selector in {
        "Findings": ".finding-row", "Requests": "[aria-label=requests] [role=cell]",
        "Logs": ".log-row", "Metrics": ".lines svg", "Status": ".sheet", "Services": ".node",
        "Endpoints": ".covering", "catalogue · GET /reviews": "[aria-label=calls] code",
    }.items():  # fmt: skip
        follow(page, link)
        expect(page.locator(selector).first).to_be_visible()
        dots = page.locator(".name[title^=catalogue] .dot").all()
        colours |= {dot.get_attribute("class") for dot in dots}
    assert len(colours) == 1
    assert not page.get_by_role("button", name="Mute").count()
    audit(page)
