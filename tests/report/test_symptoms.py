"""The first line says what happened to the system, and the HTML report is then not green."""

from __future__ import annotations

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, SERVER, host
from tests.support.request_worlds import Script, asks
from tests.support.viewer import read_documents

import spanproof
from spanproof.findings import Severity
from spanproof.report.known import baseline_of

pytestmark = pytest.mark.integration

WEB = host("web")
AMOUNTS = "3 spans, 1 trace, 1 service"


def refused(callee="cart"):
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 900, error="")
    for at in (1, 300):
        world.add(WEB, "GET", CLIENT, at, 5, entry, asks(f"{callee}/x", None), error="ECONNREFUSED")
    return world


def first_line(world, **options):
    return spanproof.check(world.table, **options).text().partition("\n")[0]


REFUSED = "1 request fails in calls to cart: ECONNREFUSED, with 2 attempts for each call"


def test_failed_calls_follow_the_verdict():
    assert first_line(refused()) == f"failed: {REFUSED}; 1 error in {AMOUNTS}"
    page = read_documents(spanproof.check(refused().table).html()).findings
    assert (page.tone, page.title) == ("error", f"Failed: {REFUSED}")


def test_failed_calls_lead_a_run_that_an_option_lets_pass():
    report = spanproof.check(refused().table, fail_on="never")
    assert report.text().startswith(f"{REFUSED}; --fail-on never lets 1 error pass ({AMOUNTS})\n")
    assert read_documents(report.html()).findings.tone == "warning"


def test_warnings_of_other_checks_are_counted():
    world = refused()
    del world.spans[0]
    assert "ECONNREFUSED; 1 error and 1 warning in " in first_line(world)
    assert "ECONNREFUSED; 1 error in " in first_line(world, ignore="structure")


def test_an_error_about_requests_comes_before_a_note_on_rounding():
    world, node = Script(), host("node", rounds=True)
    node.attributes["telemetry.sdk.language"] = "nodejs"
    entry = world.add(WEB, "GET /", SERVER, 0, 90)
    for at in range(0, 60, 10):
        call = world.add(WEB, "GET", CLIENT, at, 9, entry, asks("node/x", 503))
        world.add(node, "GET /x", SERVER, at, 8, call)
    codes = [finding.code for finding in spanproof.check(world.table).findings]
    assert codes[:3] == ["pattern.retry_storm", "status.origin", "skew.rounded"]


def test_a_failed_check_leads():
    assert first_line(refused(), fail_on=Severity.NOTE).startswith("failed: ")


def test_what_is_ignored_or_known_never_leads(tmp_path):
    findings = spanproof.check(refused().table).findings
    (known := tmp_path / "known.json").write_text(baseline_of(findings)[0])
    assert first_line(refused(), ignore="status.origin") == f"passed: no findings in {AMOUNTS}"
    assert first_line(refused(), baseline=known) == f"passed: no new findings in {AMOUNTS}"


def test_a_request_that_fails_for_two_reasons_counts_once():
    world = refused()
    world.add(
        WEB, "GET", CLIENT, 400, 5, world.spans[0], asks("mail/x", None), error="ECONNREFUSED"
    )
    assert first_line(world, only="status").startswith(
        "failed: 1 request fails in calls to cart and mail, for example: ECONNREFUSED"
    )


@pytest.mark.parametrize(
    ("service", "places"), [("pdf", "calls to cart and in pdf"), ("cart", "calls to cart")]
)
def test_a_service_is_named_apart_from_calls_unless_they_go_to_it(service, places):
    world = refused()
    world.add(host(service), "GET /file", SERVER, 1000, 5, error="disk full")
    assert f" fail in {places}, for example" in first_line(world, only="status")


def test_an_unmarked_500_is_an_origin_and_a_cancelled_callee_is_none():
    world, api = Script(), host("api")
    world.add(WEB, "GET /pdf", SERVER, 0, 9, None, asks("web/pdf", 500))
    call = world.add(WEB, "Get", CLIENT, 100, 100, error="deadline exceeded")
    served = world.add(api, "Get", SERVER, 101, 95, call, error="context canceled")
    world.add(api, "load", INTERNAL, 102, 93, served, error="query Cancelled")
    assert {one.spans[0].name for one in world.findings("status")} == {"GET /pdf", "Get"}
    served.end = served.start + 10**6  # cancelled by something else
    assert {one.spans[0].name for one in world.findings("status")} == {"GET /pdf", "load"}


@pytest.mark.parametrize("service", ["<script>x</script>", "{0.__class__}\x1b[2J"])
def test_names_stay_text_and_repeated_calls_share_a_line_of_the_picture(service):
    world, on = Script(), host(service)
    entry = world.add(on, "GET /", SERVER, 0, 100)
    for nth in range(8):
        world.add(on, "SELECT", CLIENT, 10 * nth, 9, entry, {"db.statement": f"GET {service}"})
    report = spanproof.check(world.table)
    assert report.text().startswith("failed: N+1 calls in " + service.replace("\x1b", "\\x1b"))
    assert "\x1b" not in report.text()
    assert "<script>x" not in report.html()
    (sketch,) = read_documents(report.html()).findings.cards[0].sketches
    assert [len(line.bars) for line in sketch.lines] == [1, 8]


def test_spans_without_kinds_are_not_said_to_be_checked():
    world = Script()
    world.add(WEB, "work", 0, 0, 9)
    *_lines, caveat, last = spanproof.check(world.table).text().splitlines()
    assert caveat.startswith("partly checked: propagation, pattern: no span has a kind")
    assert "pattern" not in last


def test_some_spans_without_a_kind_are_counted():
    world = refused()
    world.add(WEB, "work", 0, 1, 1, world.spans[0])
    assert "pattern: 1 span without a kind" in spanproof.check(world.table).text()


def test_spans_without_an_end_are_named_as_skipped():
    world = refused()
    world.add(WEB, "SELECT", CLIENT, 5, 0, world.spans[0])
    world.spans[-1].end = 0
    report = spanproof.check(world.table, ignore="status")
    caveat = "propagation, pattern: 1 span without a usable start or end skipped"
    assert f"partly checked: {caveat}" in report.text().splitlines()
    assert "pattern" not in report.text().splitlines()[-1]
    assert caveat in report.html()
