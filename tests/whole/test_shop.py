"""The shop's recordings against their truths: the fault is named, and nothing else is an error."""

from __future__ import annotations

import gzip
import json
import re
from collections import Counter
from functools import cache

import pytest
from examples.shop.faults import FAULTS
from running.demos import USUAL_FAULTS
from tests.support.shop_runs import (
    CODE,
    FOLDER,
    OF_REQUESTS,
    RECORDED,
    Run,
    assert_named,
    duration_ns,
)

import spanproof


@cache
def run(name):
    return Run(RECORDED / name)


@pytest.mark.extended
@pytest.mark.parametrize("fault", CODE)
def test_the_fault_is_named(fault):
    assert_named(run(fault), fault)
    assert run(fault).report.findings[0].code == CODE[fault]


@pytest.mark.integration
@pytest.mark.parametrize("fault", OF_REQUESTS)
def test_a_fault_of_requests_is_found_once_and_in_no_other_recording(fault):
    codes = [finding.code for finding in run(fault).report.findings]
    assert codes == [CODE[fault]] + ["status.origin"] * (fault in ("retry-storm", "abandoned"))
    others = {
        finding.code for name in FAULTS if name != fault for finding in run(name).report.findings
    }
    assert CODE[fault] not in others


@pytest.mark.integration
def test_the_demo_names_its_three_faults_in_one_screen():
    demo = run("demo")
    assert ",".join(demo.faults) == USUAL_FAULTS
    assert len(demo.faults) == 3
    for fault in demo.faults:
        assert_named(demo, fault)
    assert sum(len(line) // 100 + 1 for line in demo.report.text().splitlines()) <= 29


def test_the_slow_dependency_leads_the_critical_path():
    first = spanproof.critical_path(run("slow").path).by_operation[0]
    assert first.operation == ("catalogue", "ask price service")


@pytest.mark.integration
@pytest.mark.parametrize("fault", FAULTS)
def test_nothing_else_is_an_error(fault):
    assert run(fault).other_errors() == []


@pytest.mark.integration
@pytest.mark.parametrize(
    "name",
    [
        "one.jsonl",
        "healthy.jsonl",
        "healthy.pb",
        "healthy.jaeger.json",
        "healthy.zipkin.json",
        "healthy.python.txt",
    ],
)
def test_the_healthy_shop_passes_in_every_format(name):
    report = spanproof.check(RECORDED / f"{name}.gz")
    assert report.verdict is spanproof.Verdict.HOLDS
    assert all("millisecond" in finding.message for finding in report.findings)


def test_the_javascript_service_alone_lacks_only_its_callers():
    report = spanproof.check(RECORDED / "healthy.javascript.txt.gz")
    found = [(finding.code, finding.evidence["where"]) for finding in report.findings]
    assert found == 8 * [("structure.missing_parent", "elsewhere")]


# -- the recordings show what their truths say, whatever spanproof makes of them


@pytest.mark.integration
@pytest.mark.parametrize("fault", FAULTS)
def test_each_fault_struck_where_its_truth_says(fault):
    (truth,) = run(fault).faults.values()
    assert (truth["fault"], truth["where"]) == (fault, FAULTS[fault].where)
    assert {note["host"].partition("-")[0] for note in truth["when"]} == {truth["where"]}
    assert run(fault).traces(fault) <= {span["traceId"] for span in run(fault).spans}
    assert fault in {*CODE, "slow", "page-load"}


@pytest.mark.parametrize("fault", ["clock", "time-zone"])
def test_the_true_offset_of_every_clock_lies_within_its_bounds(fault):
    seconds = -run(fault).faults[fault]["seconds"] if fault == "clock" else 3600
    clocks = spanproof.skew(run(fault).path, reference="web-1").domains
    assert len(clocks) == 8
    for clock in clocks:
        least, most = clock.offset_ns
        assert least <= seconds * 10**9 * (clock.name == f"{FAULTS[fault].where}-1") <= most


def test_calls_fail_after_the_crash_and_none_before():
    (note,) = run("crash").faults["crash"]["when"]
    failed = [int(s["endTimeUnixNano"]) for s in run("crash").spans if s["status"].get("code") == 2]
    assert min(failed) > note["time_unix_nano"]


def test_the_mails_are_those_that_the_queue_delivered():
    every = Counter(f"{name}-{visit}" for name in ("ada", "ben") for visit in range(1, 5))
    refused = Counter(note["detail"] for note in run("overflow").faults["overflow"]["when"])
    assert Counter(run("healthy").mails) == Counter(run("reordered").mails) == every
    assert Counter(run("lost").mails) == every - Counter(["ben-1"])
    assert Counter(run("doubled").mails) == every + Counter(["ben-2"])
    assert Counter(run("overflow").mails) == every - refused
    assert run("reordered").mails.index("ada-2") < run("reordered").mails.index("ada-1")


def test_each_review_has_a_query_of_its_own():
    shop = run("n-plus-one")
    pages = shop.named("catalogue", "GET /reviews")
    queries = Counter(span["parentSpanId"] for span in shop.named("catalogue", "SELECT"))
    assert [queries[page["spanId"]] for page in pages] == 8 * [1 + 60]


def test_only_a_lost_context_lets_calls_of_web_start_traces():
    for name, roots in [("healthy", 0), ("lost-context", 16)]:
        assert sum("parentSpanId" not in span for span in run(name).named("web", "GET")) == roots


def test_the_attempts_of_web_and_checkout_multiply():
    shop = run("retry-storm")
    failed = [span for span in shop.spans if span["status"].get("code") == 2]
    calls = Counter(span["service"] for span in failed if span["name"] in ("GET", "POST"))
    assert calls == {"customers": 1, "web": 3, "checkout": 3 * 4}
    assert len(shop.faults["retry-storm"]["when"]) == 3 * 4


def test_the_order_that_timed_out_was_placed_twice():
    shop = run("abandoned")
    timeouts = {s["spanId"]: s for s in shop.named("web", "POST") if s["status"].get("code") == 2}
    orders = [
        s for s in shop.named("checkout", "POST /order/<name>") if s["parentSpanId"] in timeouts
    ]
    assert len(orders) == shop.mails.count("ada-1") == 2
    for order in orders:
        assert duration_ns(order) > 1.5 * duration_ns(timeouts[order["parentSpanId"]])


def test_most_of_an_offer_is_the_wait_for_a_connection():
    offers = run("small-pool").named("catalogue", "ask supplier")
    assert len(offers) == 64
    assert sum(map(duration_ns, offers)) > 3 * len(offers) * 10**8  # the supplier takes 0.1 s


def test_only_the_cart_exported_twice():
    copies = Counter((span["service"], span["spanId"]) for span in run("twice").spans)
    assert {(service == "cart", n) for (service, _), n in copies.items()} == {(True, 2), (False, 1)}


def test_only_javascript_rounds_its_starts():
    spans = run("healthy").spans
    exact = {span["service"] for span in spans if int(span["startTimeUnixNano"]) % 10**6}
    assert {span["service"] for span in spans} - exact == {"payment"}


@pytest.mark.integration
def test_every_exporter_wrote_the_same_spans():
    ids = sorted(span["spanId"] for span in run("healthy").spans)
    text = {
        name: gzip.decompress((RECORDED / f"healthy.{name}.gz").read_bytes()).decode()
        for name in ("zipkin.json", "python.txt", "javascript.txt")
    }
    assert sorted(span["id"] for span in json.loads(text["zipkin.json"])) == ids
    printed = re.findall(r'^ {8}"span_id": "0x(\w+)"', text["python.txt"], re.MULTILINE)
    printed += re.findall(r"^  id: '(\w+)'", text["javascript.txt"], re.MULTILINE)
    assert sorted(printed) == ids
    for name in ("pb", "jaeger.json"):
        found = spanproof.diff(run("healthy").path, RECORDED / f"healthy.{name}.gz", causal=True)
        assert found.verdict == "same"


@pytest.mark.integration
def test_recordings_are_small_and_name_no_folder_of_a_machine():
    paths = list(RECORDED.glob("*.gz"))
    assert len(paths) > len(FAULTS)
    for path in paths:
        assert path.stat().st_size < 100_000
        data = gzip.decompress(path.read_bytes())
        assert not re.search(rb"site-packages|/lib/python|/examples/", data), path.name


def test_the_readme_says_what_is_found():
    text = (FOLDER / "README.md").read_text("utf-8")
    found = {name: f"`{code}`" for name, code in CODE.items()} | {"slow": "first in `critical-"}
    for name, fault in FAULTS.items():
        today = found.get(name, "no finding")
        assert re.search(rf"\| `{name}` \| {fault.where} \|.*\| {today}", text), name
