"""A rate has one total in every form, and is counted before any list is cut."""

from __future__ import annotations

import json
import re
from itertools import product

import pytest
from tests.support.assistant import open_tools
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.judged_store import STATUS, judged_store
from tests.support.parts import check_in_parts
from tests.support.request_worlds import Script, asks
from tests.support.shop_runs import RECORDED
from tests.support.viewer import read_documents

import spanproof
from spanproof.calls import rates as counting
from spanproof.findings import rates
from spanproof.findings.rates import Rate
from spanproof.report import json_report
from spanproof.report.known import baseline_of
from spanproof.serve.faults.reading import StoredFaults
from spanproof.serve.judge import window

WEB, SHOP = host("web"), host("shop")
LOOP, ORIGIN = "pattern.n_plus_one", "status.origin"
WORDS = ["".join(letters) for letters in product("ghjklm", repeat=3)]


def add_request(world, *tables, route="/report"):
    """It enters at web, which calls shop twice. The second call has a loop over each table."""
    at = 2000 * len(world.spans)
    entry = world.add(WEB, f"GET {route}", SERVER, at, 400)
    for path, start, looped in (("/menu", at + 1, ()), (route, at + 200, tables)):
        call = world.add(WEB, "GET", CLIENT, start, 190, entry, asks(f"shop{path}"))
        served = world.add(SHOP, f"GET {path}", SERVER, start + 1, 188, call)
        for nth, (table, key) in enumerate(product(looped, range(12))):
            asked = {"db.statement": f"SELECT a FROM {table} WHERE id = {key}"}
            asked |= {"code.file.path": f"{table}.py", "code.line.number": 7}
            world.add(SHOP, "SELECT", CLIENT, start + 2 + 5 * nth, 5, served, asked)


def make_world(*requests):
    world = Script()
    for tables in requests:
        add_request(world, *tables)
    return world


def add_failure(world, word, on=WEB, *, is_handled=False):
    at = 2000 * len(world.spans)
    entry = world.add(on, "GET /", SERVER, at, 9, error=None if is_handled else "")
    world.add(on, "GET", CLIENT, at, 5, entry, asks("db/x", 500), error=f"no schema {word}")


def read_first_line(report):
    return report.text().partition("\n")[0]


def read_served_rates(store):
    cards = StoredFaults(store.directory).describe(STATUS).cards
    return {card.code: (card.rate, card.n_affected, card.n_requests) for card in cards}


def send(store, spans):
    store.send(b"".join(span.encoded() for span in spans))
    store.settle(60)


@pytest.mark.parametrize(
    ("rate", "words"),
    [
        ((72, 2400), "3 % of 2,400 requests"), ((2, 5), "2 of 5 requests"), ((1, 1), "1 request"),
        ((999, 1000), "99 % of 1,000 requests"), ((50, 50), "100 % of 50 requests"),
        ((1, 2400), "0.04 % of 2,400 requests"), ((1, 10**6), "1 of 1,000,000 requests"),
        ((1, 19), "1 of 19 requests"), ((1, 20), "5 % of 20 requests"),
        ((2, 5, "delivery", False), "at least 2 of 5 deliveries"),
    ],
)  # fmt: skip
def test_a_rate_is_never_rounded_to_all_or_none(rate, words):
    assert str(Rate(*rate)) == words


@pytest.mark.integration
@pytest.mark.parametrize(
    ("run", "code", "words", "counts"),
    [
        ("demo", LOOP, "25 % of 32 requests", (8, 32)),
        ("demo", ORIGIN, "3 % of 32 requests", (1, 32)),
        ("demo", "pattern.retry_storm", "3 % of 32 requests", (1, 32)),
        ("retry-storm", ORIGIN, "4 % of 24 requests", (1, 24)),
    ],
)
def test_every_form_has_the_same_rate(tmp_path, monkeypatch, run, code, words, counts):
    report = spanproof.check(RECORDED / f"{run}.jsonl.gz")
    (finding,) = (one for one in report.findings if one.code == code)
    assert f"in {words}; trace {finding.trace_id}" in report.text()
    assert re.search(r"affects (.*)", report.markdown().partition(f"`{code}`")[2])[1] == words
    listed = {one["code"]: one for one in json.loads(json_report.render(report))["findings"]}
    assert listed[code]["rate"] == {"affected": counts[0], "requests": counts[1]}
    (card,) = (one for one in read_documents(report.html()).findings.cards if one.code == code)
    assert (card.rate, card.n_affected, card.n_requests) == (words, *counts)
    monkeypatch.chdir(RECORDED)
    answer = open_tools(RECORDED).ask("finding", id=card.id, paths=[f"{run}.jsonl.gz"])
    assert re.search(r"cases?, in (.*)", answer)[1] == words
    with judged_store(tmp_path) as store:
        store.replay(run)
        store.settle(60)
        assert read_served_rates(store)[code] == (words, *counts)


@pytest.mark.parametrize(
    ("requests", "words"),
    [
        ([["a"], ["a"], ["b"], ["b"]], "4 of 4"),
        ([["a"], ["a"], ["b"], ["b"], []], "4 of 5"),
        ([["a"], ["a", "b"], ["b"], [], []], "3 of 5"),
        ([["a", "b"], ["a", "b"], [], []], "2 of 4"),
    ],
)
def test_the_first_line_counts_a_request_with_several_findings_once(requests, words):
    table = make_world(*requests).table
    for report in (
        spanproof.check(table, only=LOOP),
        spanproof.check(table, only=LOOP, limit=1),
        check_in_parts(table, 3, only=LOOP),
    ):
        assert report.counts == {LOOP: 2}
        assert f"N+1 calls in shop, in {words} requests" in read_first_line(report)


@pytest.mark.parametrize(
    ("n_listed", "last", "words"),
    [(3, [], "5 of 6"), (2, [], "at least 3 of 6"), (2, ["b"], "at least 3 of 6")],
)
def test_too_many_requests_to_compare_give_a_lower_bound(monkeypatch, n_listed, last, words):
    for module in (rates, counting):
        monkeypatch.setattr(module, "LISTED_MAX", n_listed)
    table = make_world(["a"], ["a"], ["a"], ["b"], ["b"], last).table
    for report in (spanproof.check(table, only=LOOP), check_in_parts(table, 4, only=LOOP)):
        assert f"in shop, in {words} requests" in read_first_line(report)
        assert all(finding.rate.is_exact for finding in report.findings)


def test_all_requests_are_no_lower_bound(monkeypatch):
    monkeypatch.setattr(counting, "LISTED_MAX", 1)
    report = spanproof.check(make_world(["a", "b"], ["a"]).table, only=LOOP)
    assert "in shop, in 2 of 2 requests" in read_first_line(report)


def test_handled_errors_of_different_requests_add_up():
    world = Script()
    for word in (*WORDS[:2], *WORDS[:2]):
        add_failure(world, word, is_handled=True)
    assert "in 4 of 4 requests" in read_first_line(spanproof.check(world.table, only=ORIGIN))


@pytest.mark.parametrize("n_failed", [100, 101, 120])
def test_failures_are_counted_before_their_list_is_cut(n_failed):
    world = Script()
    for word in WORDS[:n_failed]:
        add_failure(world, word)
    for _ in range(200 - n_failed):
        world.add(WEB, "GET /", SERVER, 0, 9)
    for report in (spanproof.check(world.table), check_in_parts(world.table, 3)):
        assert (len(report.findings), report.counts) == (100, {ORIGIN: n_failed})
        percent = round(n_failed / 2)
        assert read_first_line(report).startswith(f"failed: {percent} % of 200 requests fail")


def test_services_are_counted_before_the_list_is_cut():
    world = Script()
    for word in WORDS[:5]:
        world.add(host(word), "GET /", SERVER, 0, 9, error="broken")
    line = read_first_line(spanproof.check(world.table, limit=2))
    assert re.match(r"failed: 5 of 5 requests fail in \w+ and 4 more services", line)


def test_failures_that_the_baseline_knows_are_not_counted(tmp_path):
    world, known = Script(), tmp_path / "known.json"
    add_failure(world, WORDS[0])
    known.write_text(baseline_of(spanproof.check(world.table).findings)[0])
    for word in WORDS[1:4]:
        add_failure(world, word)
    report = spanproof.check(world.table, baseline=known, limit=1)
    assert read_first_line(report).startswith("failed: 3 of 4 requests fail")


@pytest.mark.integration
def test_a_server_counts_the_requests_of_all_its_windows(tmp_path, monkeypatch):
    for name in ("WEIGHT_MAX", "_BURST_WEIGHT_MAX"):
        monkeypatch.setattr(window, name, 8)
    world, shown = Script(), []
    with judged_store(tmp_path) as store:
        for requests in ([["a"], []], [[], [], []], [["a"], ["a"]]):
            n_sent = len(world.spans)
            for tables in requests:
                add_request(world, *tables)
            send(store, world.spans[n_sent:])
            store.restart()
            shown.append(read_served_rates(store)[LOOP][0])
        entry = world.spans[0]
        send(store, [world.add(WEB, "late", CLIENT, 5, 1, entry)])
        shown.append(read_served_rates(store)[LOOP][0])
    assert shown == ["1 of 2 requests", "1 of 5 requests", "3 of 7 requests", "3 of 7 requests"]
    assert str(spanproof.check(world.table, only=LOOP).findings[0].rate) == shown[-1]


@pytest.mark.integration
def test_a_server_does_not_count_the_requests_that_are_hidden(tmp_path):
    world = make_world(["a"], [], [])
    n_hidden = len(world.spans)
    for tables in (["a"], []):
        add_request(world, *tables)
    with judged_store(tmp_path) as store:
        send(store, world.spans[:n_hidden])
        store.writer.clear("hide")
        store.settle(1)
        send(store, world.spans[n_hidden:])
        assert read_served_rates(store)[LOOP][0] == "1 of 2 requests"
        store.writer.clear("unhide")
        store.settle(1)
        assert read_served_rates(store)[LOOP][0] == "2 of 5 requests"
