"""Spans to show in the viewer, and ways to inspect what it shows."""

import json
import re

import msgspec
from tests.support.browser import settle
from tests.support.paths import ROOT

import spanproof
from spanproof.page.documents.embedded import Embedded

AXE = ROOT / "node_modules/axe-core/axe.min.js"
T0 = 1_700_000_000_000_123_456
MS = 10**6
MARKUP = "\"'></script><!--<img src=x onerror=alert(1)><u id=planted>{{7*7}}</u>&amp;"
FAILED = {"status": {"code": 2, "message": "no such host"}}


def pairs(**values):
    return [
        {"key": key, "value": {"stringValue": value} if isinstance(value, str) else value}
        for key, value in values.items()
    ]


def span(n, service, times, parent=0, trace=1, **more):
    """Span "op<n>" of a service on a host of its own; times in milliseconds."""
    one = {
        "traceId": f"{trace:032x}",
        "spanId": f"{n:016x}",
        "parentSpanId": f"{parent:016x}" if parent else "",
        "name": f"op{n}",
        "startTimeUnixNano": str(T0 + round(times[0] * MS)),
        "endTimeUnixNano": str(T0 + round(times[1] * MS)),
    }
    resource = pairs(**{"service.name": service, "host.name": f"{service}-1"})
    return {"resource": {"attributes": resource}, "scopeSpans": [{"spans": [one | more]}]}


def log(n, text, trace=1, **more):
    """A log record of span n."""
    ids = {"traceId": f"{trace:032x}", "spanId": f"{n:016x}", "timeUnixNano": str(T0 + 2 * MS)}
    return {"scopeLogs": [{"logRecords": [ids | {"body": {"stringValue": text}} | more]}]}


def write_lines(spans, logs=()):
    requests = [{"resourceSpans": spans}, *({"resourceLogs": [one]} for one in logs)]
    return "".join(json.dumps(request) + "\n" for request in requests).encode()


def write_markup():
    """A failed call with HTML in every place that holds text."""
    carried = {"attributes": pairs(**{MARKUP: MARKUP})}
    link = carried | {"traceId": "2" * 32, "spanId": "2" * 16}
    more = {"name": MARKUP, "events": [carried | {"name": MARKUP}], "links": [link], **carried}
    failed = {"status": {"code": 2, "message": MARKUP}}
    spans = [
        span(1, "web", (0, 9), name=MARKUP),
        span(2, MARKUP, (1, 8), 1, kind=2, **more, **failed),
    ]
    return write_lines(spans, [log(2, f"logged {MARKUP}", severityText=MARKUP, **carried)])


def read_documents(html):
    return msgspec.json.decode(re.search('id="documents">(.*?)</script>', html)[1], type=Embedded)


def open_report(page, folder, source, address=""):
    (path := folder / "report.html").write_text(spanproof.check(source).html(), "utf-8")
    page.goto(path.as_uri() + address)
    settle(page)


def follow(page, name, within="body"):
    """Click the first link with this in its name, and wait for its view."""
    page.locator(within).get_by_role("link", name=name).first.click()
    settle(page)


def drag(page, selector, start, end):
    """From one share of an element's width to another."""
    box = page.locator(selector).bounding_box()
    for share, act in ((start, page.mouse.down), (end, page.mouse.up)):
        page.mouse.move(box["x"] + share * box["width"], box["y"] + box["height"] / 2)
        act()


def audit(page):
    """Axe finds nothing, and nothing is too wide: dark and narrow, then light and wide."""
    if not page.evaluate("() => 'axe' in window"):
        page.evaluate(f"() => {{ {AXE.read_text('utf-8')} }}")
    for scheme, width in (("dark", 500), ("light", 1280)):
        page.emulate_media(color_scheme=scheme)
        page.set_viewport_size({"width": width, "height": 800})
        settle(page)
        violations = page.evaluate(
            "async (options) => (await axe.run(options)).violations",
            {"resultTypes": ["violations"], "preload": False},
        )
        found = [
            (one["id"], node["html"], node["failureSummary"])
            for one in violations
            for node in one["nodes"][:2]
        ]
        assert not found, f"{page.url}, {scheme}: {found}"
        assert page.evaluate("() => document.documentElement.scrollWidth") <= width, page.url


def search(page, text):
    """Type it into the search box, without a click."""
    page.locator("h1").first.evaluate("() => document.activeElement.blur()")
    page.keyboard.press("/")
    page.keyboard.insert_text(text)
    page.keyboard.press("Enter")
    settle(page)


def assert_markup_stays_text(page):
    """Of `write_markup`, in every view. The page must show its findings."""
    views = [(name, "nav") for name in ("Findings", "Services", "Requests", "Logs", "Endpoints")]
    steps = [*views, (MARKUP, "main"), views[0], (MARKUP, "main"), ("Show the span", "main")]
    for link, place in steps:
        follow(page, link, place)
        assert MARKUP in page.inner_text("main"), link
        assert not page.locator("img, u").count(), link
    details = page.locator(".details")
    for place in ("h2", ".notice.error", "dt", "dd", ".items b", ".items .chip"):
        assert any(MARKUP in text for text in details.locator(place).all_inner_texts()), place
    assert f"logged {MARKUP}" in details.inner_text()
