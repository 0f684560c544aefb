"""The page of a running server, as a user goes through it."""

import random
import re
import time
import tomllib
from contextlib import closing
from urllib.parse import parse_qsl, urlsplit

import pytest
from playwright.sync_api import expect
from tests.support.applications import run_shop
from tests.support.browser import open_page, settle
from tests.support.paths import ROOT
from tests.support.server import running_server
from tests.support.viewer import (
    assert_markup_stays_text,
    audit,
    drag,
    follow,
    span,
    write_lines,
    write_markup,
)

import spanproof
from spanproof.findings.durations import roughly, ticks

pytestmark = pytest.mark.extended

DROP = """([name, text]) => {
  const dataTransfer = new DataTransfer();
  dataTransfer.items.add(new File([text], name));
  document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));
}"""


def read_address(address):
    return dict(parse_qsl(address.partition("?")[2]))


def test_the_live_shop_leads_to_the_span_at_fault_and_from_a_stretch_to_its_cause(page, tmp_path):
    requests = []
    page.on("request", lambda request: requests.append(request.url))
    with running_server(tmp_path / "store", "--quiet-time", "3") as server, closing(page):
        address = f"http://127.0.0.1:{server.http}"
        page.goto(address)
        expect(page.locator("main")).to_contain_text(f"OTLP_ENDPOINT={address}")
        audit(page)
        run_shop("none", tmp_path / "healthy", address)
        turn_us = time.time_ns() // 1000
        truth = run_shop("slow=0.4,n-plus-one", tmp_path / "faulty", address)

        row = page.locator(".finding-row", has_text="N+1 query")
        expect(row.locator(".cases")).to_have_text(str(len(truth["n-plus-one"])))  # no reload
        follow(page, "N+1 query")
        page.get_by_text("Accept it in CI").click()
        settings = tomllib.loads(page.locator(".folds pre").inner_text())
        assert settings == {"check": {"ignore": ["pattern.n_plus_one:catalogue"]}}
        follow(page, "Show the span")
        expect(page.get_by_role("treeitem", selected=True)).to_contain_text("SELECT stars")
        parent = page.inner_text(".details dt:text-is('parent') + dd")
        struck = [(one["trace_id"], one["span_id"]) for one in truth["n-plus-one"]]
        assert (read_address(page.url)["id"], parent) in struck
        page.go_back()
        follow(page, "Its requests")
        listed = [box.get_attribute("value") for box in page.get_by_role("checkbox").all()]
        assert sorted(listed) == sorted(trace_id for trace_id, _ in struck)

        follow(page, "Requests", "nav")
        drag(page, ".scatter", 0.5, 0.999)
        middle, end = map(int, read_address(page.url)["stretch"].split("_"))
        drag(page, ".scatter", 0.5 + 0.499 * (turn_us - middle) / (end - middle), 0.999)
        audit(page)
        follow(page, "Why?")
        suspect = "article:has-text('suspect 1')"
        assert "catalogue · ask price service" in page.inner_text(f"{suspect} h3")
        assert "UTC" not in page.inner_text(".why-head p")  # the drag's start is not the change's
        audit(page)
        follow(page, "A slow request", suspect)
        expect(page.get_by_role("treeitem", selected=True)).to_contain_text("ask price service")
        assert read_address(page.url)["id"] in [one["trace_id"] for one in truth["slow"]]

        follow(page, "Services", "nav")
        page.get_by_role("table", name="operations").get_by_text("Calls", exact=True).click()
        follow(page, "SELECT stars", "[aria-label=operations]")
        assert page.get_by_role("checkbox").count() == len(struck)
        page.get_by_role("button", name="All time").click()
        page.get_by_role("button", name="Last hour").click()
        for view in ("Logs", "Metrics", "Endpoints", "Findings"):
            follow(page, view, "nav")
            assert read_address(page.url) == {"last": "1h"}
        expect(row).to_be_visible()
        page.goto(f"{address}/#/findings?end={turn_us}")
        expect(page.locator("main")).to_contain_text("filtered out")
        assert not row.count()
        follow(page, "Status", "nav")
        n_spans = server.get_json("/api/status")["received"]["accepted"]["traces"]
        assert page.locator(".figures b").first.inner_text() == f"{n_spans:,}"
        audit(page)

        documented = {*server.get_json("/api/openapi.json")["paths"], "/"}
        assert all(url.startswith(f"{address}/") for url in requests)
        paths = {re.sub("[0-9a-f]{32}", "{trace_id}", urlsplit(url).path) for url in requests}
        assert {path for path in paths if not path.startswith("/static/")} <= documented


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    token = {"SPANPROOF_TOKEN": "sesame"}
    folder = tmp_path_factory.mktemp("guarded")
    with running_server(folder, "--quiet-time", "0.1", environment=token) as server:
        yield server


@pytest.fixture
def admitted(browser, guarded):
    credentials = {"username": "any", "password": "sesame"}
    with closing(open_page(browser, http_credentials=credentials)) as page:
        page.goto(f"http://127.0.0.1:{guarded.http}")
        settle(page)
        yield page


def test_a_dropped_file_opens_alone_and_stays_text_behind_a_token(guarded, admitted):
    page, home, trace = admitted, admitted.url, f"/api/view/traces/{1:032x}"
    for path in ("/", "/static/page.js", "/api/view/findings", trace, f"{trace}/otlp"):
        assert guarded.get(path)[0] == 401
    page.evaluate(DROP, ["<u>.jsonl", write_markup().decode()])
    expect(page.get_by_label("Data").locator("option:checked")).to_have_text("<u>.jsonl")
    expect(page.locator(".finding-row").first).to_be_visible()
    assert_markup_stays_text(page)
    page.get_by_label("More about this trace").click()
    with page.expect_download() as download:
        page.get_by_text("Download OTLP").click()
    saved, sent = map(spanproof.Recording, (download.value.path(), write_markup()))
    assert saved.spans.equals(sent.spans)
    assert saved.logs.equals(sent.logs)
    assert page.errors == []
    page.get_by_label("Close this file").click()
    page.wait_for_url(home)
    page.errors.clear()  # a last poll may have met the closed file
    expect(page.locator(".welcome")).to_contain_text("Nothing has arrived yet")
    assert not page.get_by_label("Data", exact=True).count()

    partial = write_lines([span(1, "web", (0, 1), trace=7), span(2, "web", (0, 1), traceId="")])
    page.get_by_label("Files, settings and keys").click()
    audit(page)
    with page.expect_file_chooser() as chooser:
        page.get_by_text("Add a file to this data").click()
    chooser.value.set_files({"name": "partial.json", "mimeType": "text/plain", "buffer": partial})
    expect(page.locator(".caveats")).to_contain_text("partly checked partial.json: 1 span without")
    assert page.errors == []

    page.evaluate(DROP, ["notes.txt", "no trace"])
    expect(page.get_by_role("alert")).to_contain_text("Not opened")
    assert "TrustedHTML" in page.evaluate(
        "() => { try { document.body.innerHTML = '<u>' } catch (error) { return error.message } }"
    )


def test_the_empty_page_has_the_tested_recipes_and_a_sample(page, tmp_path):
    manual = (ROOT / "docs/dev.md").read_text("utf-8")
    with running_server(tmp_path) as server, closing(page):
        page.goto(f"http://127.0.0.1:{server.http}")
        for stack in ("Django", "FastAPI", "Flask", "Express"):
            page.get_by_role("button", name=stack).click()
            assert f"| {stack} | `{page.locator('.code pre').first.inner_text()}` |" in manual
        page.get_by_role("button", name="Load the sample").click()
        expect(page.locator(".finding-row", has_text="N+1 query in GET /reviews")).to_be_visible()
        assert server.get_json("/api/findings")["findings"] == []


def test_only_a_path_on_this_machine_leads_to_the_editor(admitted):
    script = """async ([preferences, place]) => {
      (await import("/static/kit/preferences.js")).savePreferences(preferences);
      return (await import("/static/kit/source.js")).drawSource(place).getAttribute("href");
    }"""
    for editor, folder, place, wanted in [
        ("vscode", "", "/srv/a b#?.py:7", "vscode://file/srv/a%20b%23%3F.py:7"),
        ("cursor", "", "C:\\app\\a.py:7", "cursor://file/C:/app/a.py:7"),
        ("pycharm", "/home/me/", "a&b.py:7", "pycharm://open?file=/home/me/a%26b.py&line=7"),
        ("javascript", "", "/a.py", "vscode://file/a.py:1"),
        *(("zed", "", place, None) for place in ("a.py:7", "//host/a.py:7", "\\\\host\\a.py")),
    ]:
        assert admitted.evaluate(script, [{"editor": editor, "folder": folder}, place]) == wanted


def test_durations_and_ticks_are_those_of_the_svg_files(admitted):
    draw = random.Random(35)
    lengths = [int(10 ** draw.uniform(0, 15.5)) for _ in range(500)]
    lengths += [999, 999_500, 59_960_000_000, 3_599_700_000_000]
    answers = admitted.evaluate(
        """async (lengths) => {
          const { formatDuration } = await import("/static/kit/format.js");
          const { listDurationTicks } = await import("/static/kit/charts.js");
          const listTicks = (ns) => listDurationTicks([0, ns], 6).map(([at]) => at);
          return lengths.map((ns) => [formatDuration(ns), listTicks(ns)]);
        }""",
        lengths,
    )
    assert answers == [[roughly(ns), ticks(ns, 6)] for ns in lengths]


def test_sentences_have_durations_of_three_digits(admitted):
    script = 'async (text) => (await import("/static/kit/format.js")).roundDurations(text)'
    text = "344.667 ms, 1.999 s to 2.001 s, 999.951 µs to 1.25 s on 10.0.12.151 s1"
    assert admitted.evaluate(script, text) == "345 ms, 2 s, 1 ms to 1.25 s on 10.0.12.151 s1"


def test_an_update_keeps_what_the_user_opened_and_focused(admitted):
    assert admitted.evaluate(
        """async () => {
          const { h, patch } = await import("/static/kit/dom.js");
          const card = (id, text) => h("details", { id }, h("summary", "", text));
          const old = document.body.appendChild(h("div", "", card("a", "1"), card("b", "2")));
          old.lastChild.open = true;
          old.lastChild.firstChild.focus();
          patch(old, h("div", "", card("c", "3"), card("d", "4"), card("b", "5")));
          return [old.textContent, old.lastChild.open, document.activeElement.textContent];
        }"""
    ) == ["345", True, "5"]
