"""A finding follows a fix, a relapse and a user's decision."""

import json

import pytest
from msgspec.structs import replace
from tests.support.judged_store import (
    STATUS,
    judged_store,
    make_chain,
    make_options,
    read_shop_requests,
)
from tests.support.signal_views import make_logs
from tests.support.sites import Site
from tests.support.web_requests import make_requests, visit

import spanproof
from spanproof.errors import UsageError
from spanproof.formats.otlp.outline import read_outline
from spanproof.formats.store.reader import StoreReader
from spanproof.serve.faults.decisions import Decisions
from spanproof.serve.faults.reading import StoredFaults
from spanproof.serve.faults.routes import DecisionRoutes

pytestmark = pytest.mark.integration

BUG, FIXED, NEW_WINDOW = 20, 1, 1000
LOOPS = make_options(only="pattern.n_plus_one")


@pytest.fixture
def store(tmp_path):
    with judged_store(tmp_path / "store", LOOPS) as opened:
        yield opened


def list_states(store):
    return [one.state for one in store.findings]


def ask(store, path, method="GET", **query):
    """(status, document, the states that the server has announced)."""
    changes = []
    faults, reader = StoredFaults(store.directory), StoreReader(store.directory)
    site = Site(DecisionRoutes(faults, reader, lambda one: changes.append(one.state)).list_routes())
    answer = site.ask(method, path, {name: [value] for name, value in query.items()})
    return answer.status, json.loads(answer.body), changes


def decide(store, finding, state):
    return ask(store, f"/api/findings/{finding.fingerprint}/state", "POST", state=state)


@pytest.mark.parametrize("pause", [8, NEW_WINDOW], ids=["one window", "a window each"])
def test_a_finding_follows_its_fix_and_its_relapse(store, pause):
    visit(store, "/books", BUG, BUG, BUG, pause=pause)
    visit(store, "/other", *[FIXED] * 30, pause=pause)
    visit(store, "/books", *[0] * 30, status=500, pause=pause)
    visit(store, "/books", *[FIXED] * 9, pause=pause)
    (finding,) = store.findings
    assert (finding.state, finding.clean_requests, finding.clean_requests_needed) == ("open", 9, 10)
    visit(store, "/books", FIXED, FIXED, pause=pause)
    store.restart()
    (finding,) = store.findings
    assert finding.state_reason == "Not seen in the last 11 requests to web · GET /books."
    page = StoredFaults(store.directory).describe(STATUS)
    assert (page.tone, page.cards[0].state, finding.count) == ("passed", "not_seen", 1)
    visit(store, "/books", BUG, BUG, BUG, pause=pause)
    assert list_states(store) == ["regressed"]
    visit(store, "/books", *[FIXED] * 20, pause=pause)
    assert store.changes == ["not_seen", "regressed", "not_seen"]
    assert store.announced == ["pattern.n_plus_one"]


def test_a_rare_fault_needs_more_clean_requests(store):
    visit(store, "/books", *[BUG, *[FIXED] * 9] * 4, *[FIXED] * 20)
    (finding,) = store.findings
    assert (finding.state, finding.clean_requests, finding.clean_requests_needed) == (
        "open",
        29,
        42,
    )


def test_each_route_of_a_fault_needs_its_own_clean_requests(store):
    visit(store, "/books", BUG, pause=NEW_WINDOW)
    visit(store, "/films", BUG)
    visit(store, "/books", *[FIXED] * 30)
    (finding,) = store.findings  # as in `check`, since the statement is the same
    assert (finding.state, "GET /films" in finding.state_reason) == ("open", True)
    visit(store, "/films", *[FIXED] * 10)
    assert list_states(store) == ["not_seen"]


@pytest.mark.parametrize(
    "options",
    [{"only": "status"}, {"ignore": "pattern.n_plus_one"}, {"only": "pattern", "budget": 0}],
    ids=str,
)
def test_requests_that_were_not_checked_for_it_prove_nothing(store, options):
    visit(store, "/books", BUG, pause=NEW_WINDOW)
    store.options = make_options(**options)
    store.restart()
    visit(store, "/books", *[BUG] * 12)
    assert list_states(store) == ["open"]


def test_an_error_is_not_seen_once_its_requests_succeed(tmp_path):
    with judged_store(tmp_path, make_options(only="status")) as store:
        store.send(*make_chain(1, "aab", error="none left"))
        store.settle(8)
        store.send(*(span for trace in range(2, 12) for span in make_chain(trace, "aab")))
        store.settle(8)
        assert list_states(store) == ["not_seen"]


def test_a_resolved_finding_regresses_and_can_be_opened_again(store):
    visit(store, "/books", BUG)
    (finding,) = store.findings
    status, document, changes = decide(store, finding, "resolved")
    assert (status, document["state"], changes) == (200, "resolved", ["resolved"])
    visit(store, "/other", FIXED)  # its window is checked again
    store.restart()
    assert list_states(store) == ["resolved"]
    for _ in range(2):
        visit(store, "/books", BUG)
        assert list_states(store) == ["regressed"]
        decide(store, finding, "resolved")
    assert store.changes == ["regressed"] * 2
    assert decide(store, finding, "open")[2] == ["open"]
    assert decide(store, finding, "fixed")[0] == 400
    assert ask(store, "/api/findings/%ff/state", "POST", state="muted")[0] == 404


def test_a_mute_covers_one_fault_and_is_a_baseline(store, tmp_path):
    first = make_requests(store.now, "/books", BUG)
    store.send(first)
    store.settle(8)
    decide(store, store.findings[0], "muted")
    second = make_requests(store.now, "/books", BUG, table="covers")
    store.send(second)
    visit(store, "/books", BUG)
    states = {"covers" in one.message: one.state for one in store.findings}
    assert (states, store.changes) == ({False: "muted", True: "open"}, [])
    (tmp_path / "known.json").write_text(json.dumps(ask(store, "/api/findings/baseline")[1]))
    (tmp_path / "spans.pb").write_bytes(first + second)
    report = spanproof.check(
        tmp_path / "spans.pb", only="pattern", baseline=tmp_path / "known.json"
    )
    assert ["covers" in one.message for one in report.findings] == [True]
    assert report.known == {"pattern.n_plus_one": 1}
    visit(store, "/films", BUG)
    assert (list_states(store), store.changes) == (["open"] * 2, ["open"])


def test_a_mute_outlives_a_deletion_whichever_route_comes_first(store):
    visit(store, "/books", BUG)
    visit(store, "/films", BUG)
    (before,) = store.findings
    decide(store, before, "muted")
    store.writer.clear("delete")
    visit(store, "/films", BUG)
    (after,) = store.findings
    assert (after.state, after.fingerprint != before.fingerprint) == ("muted", True)
    assert decide(store, after, "open")[2] == ["open"]
    assert Decisions(store.directory).read().faults == {}


def test_the_judge_does_not_repeat_what_an_undo_has_announced(store):
    visit(store, "/books", BUG, *[FIXED] * 10)
    visit(store, "/books", FIXED)
    decide(store, store.findings[0], "muted")
    visit(store, "/books", FIXED)
    assert decide(store, store.findings[0], "open")[2] == ["not_seen"]
    n_changes = len(store.changes)
    visit(store, "/books", FIXED)
    visit(store, "/books", BUG)
    assert store.changes[n_changes:] == ["regressed"]


@pytest.mark.parametrize("pause", [8, NEW_WINDOW], ids=["one window", "a window each"])
def test_a_late_log_record_is_no_relapse(store, pause):
    store.send(data := make_requests(store.now, "/books", BUG))
    store.settle(pause)
    decide(store, store.findings[0], "resolved")
    trace_id = read_outline("traces", data).trace_ids[:1].tobytes()
    logs = make_logs("web", (0, "done", {"trace_id": trace_id})).SerializeToString()
    store.send(logs, signal="logs")
    store.settle(8)
    assert [(one.state, one.cases) for one in store.findings] == [("resolved", 1)]


@pytest.mark.parametrize("fault", ["stale", "lost", "doubled"])
def test_requests_after_the_witness_of_a_history_are_not_clean(tmp_path, fault):
    with judged_store(tmp_path, make_options()) as store:
        for signal, data in read_shop_requests(fault):
            store.send(data, signal=signal)
        store.settle(70)
        errors = [one for one in store.findings if one.harm == "error"]
        assert {(one.state, one.clean_requests) for one in errors} == {("open", 0)}


def test_unreadable_decisions_are_set_aside_and_newer_ones_refused(tmp_path):
    decisions, lines = Decisions(tmp_path), []
    (tmp_path / "decisions.json").write_text('{"version": 3}')
    with pytest.raises(UsageError, match="newer"):
        decisions.prepare(lines.append)
    (tmp_path / "decisions.json").write_text("{")
    decisions.prepare(lines.append)
    assert (decisions.read().faults, len(lines)) == ({}, 1)
    assert (tmp_path / "decisions.unreadable").read_text() == "{"


def test_traffic_to_other_pages_hides_no_rare_fault_from_a_developer_nor_its_relapse(tmp_path):
    with judged_store(tmp_path, make_options(only="pattern.slow_query")) as store:

        def read_harm(mode):
            return StoredFaults(store.directory).describe(replace(STATUS, mode=mode)).cards[0].harm

        visit(store, "/slow", 1, query_ms=1500, table="sales")
        visit(store, "/other", *[FIXED] * 30)
        assert (read_harm("serve"), read_harm("dev")) == ("minor", "time_lost")
        visit(store, "/slow", *[FIXED] * 10)
        visit(store, "/slow", 1, query_ms=1500, table="sales")
        assert (list_states(store), read_harm("serve")) == (["regressed"], "time_lost")
