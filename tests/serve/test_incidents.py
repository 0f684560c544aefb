"""A server announces an incident once, unasked, and says when it has ended."""

import re
from collections import defaultdict

import pytest
from tests.support.contended_shop import Shop
from tests.support.field_worlds import MS
from tests.support.judged_store import SECOND, STATUS, judged_store, make_options

from spanproof.serve.faults.reading import StoredFaults
from spanproof.serve.judge import incidents
from spanproof.serve.judge.messages import NewState, Notice

pytestmark = pytest.mark.integration

CODE = "incident.detected"
SLOW = {"orders_ns": 200 * MS}
BEAT = 5  # seconds


def play(store, seconds, unclear_share=0, **setting):
    """The spans arrive when they end. Those that end later are lost."""
    shop, beats = Shop(store.now, store.now, seconds=seconds, **setting), defaultdict(list)
    for span in shop.spans:
        if unclear_share:
            unclear_ms = int(unclear_share * (span.end - span.start) / MS)
            span.attributes = span.attributes | {"spanproof.busy.unclear_ms": unclear_ms}
        beats[min((span.end - store.now) // (BEAT * SECOND), seconds // BEAT - 1)].append(
            span.encoded()
        )
    for beat in range(seconds // BEAT):
        store.now += BEAT * SECOND
        store.send(b"".join(beats[beat]))
        store.wait(0)


def list_incidents(store):
    return [finding for finding in store.findings if finding.code == CODE]


def list_states(store):
    changed = (one.finding for one in store.messages if isinstance(one, NewState))
    return [finding.state for finding in changed if finding.code == CODE]


@pytest.fixture
def store(tmp_path):
    with judged_store(tmp_path, make_options(quiet=2)) as store:
        play(store, 30)
        yield store
        assert not [one for one in store.messages if isinstance(one, Notice)]


@pytest.mark.extended
def test_an_incident_of_the_first_minute_is_one_finding_from_start_to_end(store):
    play(store, 30, pricing="down")
    first, *others = store.findings
    assert (first.code, first.severity, first.count, first.services) == (
        CODE,
        "error",
        0,
        ["pricing"],
    )
    assert (first.state, "status.origin" in [one.code for one in others]) == ("open", True)
    faults = StoredFaults(store.directory)
    card = faults.describe(STATUS).cards[0]
    assert (card.id, card.message) == (first.fingerprint, first.message)
    assert card.culprit.trace_id in faults.list_traces(card.id, None, None)[0]
    store.restart()
    play(store, 20, pricing="down")
    assert list_incidents(store)[0].cases > first.cases
    play(store, 45)
    assert list_states(store) == ["not_seen"]
    play(store, 30, pricing="down")
    assert (list_states(store), store.announced.count(CODE)) == (["not_seen", "regressed"], 1)


@pytest.mark.extended
def test_silence_ends_no_incident_and_another_fault_is_another(store):
    play(store, 30, **SLOW)
    play(store, 45, rates={"/orders": 0})
    assert [one.state for one in list_incidents(store)] == ["open"]
    play(store, 20)
    play(store, 30, has_consumer=False)
    assert [(one.services, one.state) for one in list_incidents(store)] == [
        (["worker"], "open"),
        (["app"], "not_seen"),
    ]
    assert store.announced.count(CODE) == 2


@pytest.mark.extended
def test_a_fault_that_begins_later_is_announced_while_the_first_goes_on(store):
    play(store, 45, **SLOW)
    play(store, 25, pricing="down", **SLOW)
    assert [one.services for one in list_incidents(store)] == [["pricing"], ["app"]]


@pytest.mark.extended
def test_an_incident_that_is_no_longer_followed_blocks_no_later_one(store):
    play(store, 30, **SLOW)
    store.now += 25 * 3600 * SECOND
    play(store, 30)
    play(store, 30, **SLOW)
    assert [(one.harm, one.clean_requests_needed > 0) for one in list_incidents(store)] == [
        ("error", True),
        ("failure", False),
    ]


@pytest.mark.extended
def test_a_hiccup_a_small_slowdown_and_more_traffic_are_no_incidents(store):
    play(store, 5, database_ns=300 * MS)
    play(store, 30, orders_ns=10 * MS)
    play(store, 25, traffic=2)
    assert CODE not in store.announced


@pytest.mark.extended
@pytest.mark.parametrize(
    ("fault", "unclear_share", "is_incident"),
    [(SLOW, 0.4, True), (SLOW, 0.6, False), ({"pricing": "down"}, 0.9, True)],
)
def test_a_busy_machine_is_no_incident_and_hides_no_failure(
    store, fault, unclear_share, is_incident
):
    play(store, 30, unclear_share, **fault)
    assert (CODE in store.announced) is is_incident


@pytest.mark.parametrize("settings", [{"ignore": ["incident"]}, {"only": ["pattern"]}], ids=str)
def test_the_settings_switch_it_off(tmp_path, monkeypatch, settings):
    monkeypatch.delattr(incidents.IncidentWatch, "look")
    with judged_store(tmp_path, make_options(quiet=2, **settings)) as store:
        play(store, 15)
        assert not [one for one in store.messages if isinstance(one, Notice)]


def test_a_failing_comparison_is_reported_once_and_the_checks_go_on(tmp_path, monkeypatch):
    monkeypatch.setattr(incidents.IncidentWatch, "look", lambda *_arguments: 1 / 0)
    with judged_store(tmp_path, make_options(quiet=2)) as store:
        play(store, 25, pricing="down")
        (notice,) = (one.text for one in store.messages if isinstance(one, Notice))
        assert notice.startswith("cannot look for incidents: ZeroDivisionError")
        assert "status.origin" in store.announced


@pytest.mark.extended
def test_the_first_announcement_has_the_figures_since_the_onset(store):
    """Clients that wait send less, so most requests of the last half minute are still healthy."""
    play(store, 40, traffic=4)
    play(store, 20, orders_ns=400 * MS)
    (incident,) = list_incidents(store)
    assert re.match(r"GET /orders went from [\d.]+ ms to 4\d\d ms;", incident.message)


def test_an_incident_that_hurts_a_minority_says_how_slow_those_are(store):
    for _ in range(3):
        play(store, BEAT, orders_ns=400 * MS)
        play(store, BEAT, traffic=4)
    (incident,) = list_incidents(store)
    assert re.search(r"; \d+ of \d+ such requests take about 4\d\d ms$", incident.message)
