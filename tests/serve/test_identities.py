"""The server tells faults apart by their identities, as a report does."""

import pytest
from tests.support.judged_store import STATUS, judged_store, make_options
from tests.support.loop_worlds import AUTHOR, COVER, loop, storms
from tests.support.request_worlds import Script

import spanproof
from spanproof.findings.faults import identify
from spanproof.report.known import baseline_of
from spanproof.serve.faults.reading import StoredFaults

pytestmark = pytest.mark.integration

WEATHER, PAYMENTS = ("/a", "weather"), ("/a", "payments")


@pytest.fixture
def store(tmp_path):
    with judged_store(tmp_path, make_options(only="pattern")) as opened:
        yield opened


def send_in_new_window(store, world):
    store.send(b"".join(span.encoded() for span in world.spans))
    store.settle(8)
    store.settle(1000)


def test_storms_against_two_hosts_are_two_faults_with_the_ids_of_a_report(store):
    for seed, place in enumerate((WEATHER, PAYMENTS, WEATHER, PAYMENTS)):
        send_in_new_window(store, storms(place, seed=seed))
        store.restart()
    reported = map(identify, storms(WEATHER, PAYMENTS).findings("pattern"))
    assert sorted((one.fingerprint, one.identity) for one in store.findings) == [
        (identity, identity) for identity in sorted(reported)
    ]
    assert store.announced == ["pattern.retry_storm"] * 2


def test_a_loop_stays_one_fault_when_its_lead_changes(store):
    send_in_new_window(store, loop(AUTHOR, AUTHOR, COVER))
    send_in_new_window(store, loop(AUTHOR, COVER, COVER, world=Script(1)))
    (finding,) = store.findings
    assert finding.location == f"app/views.py:{len(COVER)}"
    assert store.announced == ["pattern.n_plus_one"]


def test_a_later_baseline_hides_only_the_fault_that_it_knows(store, tmp_path):
    send_in_new_window(store, storms(WEATHER, PAYMENTS))
    for place in (WEATHER, PAYMENTS):
        known = spanproof.check(storms(place).table, only="pattern").findings
        (baseline := tmp_path / "findings" / "known.json").write_text(baseline_of(known)[0])
        store.options = make_options(only="pattern", baseline=baseline)
        store.restart()
        store.wait(1)
        (card,) = StoredFaults(store.directory).describe(STATUS).cards
        assert place[1] not in card.message
