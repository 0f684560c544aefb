"""Services, operations and dependencies, wherever files cut the traces."""

from collections import Counter
from itertools import count

import pytest
from tests.support.queries import NOW, join, list_spans, make_span, open_store, read_shop

from spanproof.findings.durations import moment
from spanproof.serve.api import listing

KINDS = ["internal", "internal", "server", "client", "producer", "consumer"]
MINUTE = 60 * 10**9


@pytest.fixture
def store(tmp_path):
    """Each request gets a file of its own."""
    with open_store(tmp_path / "store", seal_bytes=1) as opened:
        yield opened


def get_whole(store, key, parameters=()):
    status, body = store.get(f"/api/v3/{key}", parameters)
    assert (status, list(body)) == (200, [key])
    return body[key]


def count_calls(store, parameters=()):
    rows = get_whole(store, "dependencies", parameters)
    return {(each["parent"], each["child"]): int(each["callCount"]) for each in rows}


def make_call(trace, child="db", at=NOW):
    return join(make_span("web", trace, 1, at=at), make_span(child, trace, 2, 1, at=at))


@pytest.mark.integration
@pytest.mark.parametrize("n_files", [1, 5])
def test_the_lists_of_the_shop_are_those_of_a_twin(store, n_files):
    requests = read_shop("crash")
    for nth in range(n_files):
        store.send(join(*requests[nth::n_files], requests[3]))
    spans = [
        (next(a.value.string_value for a in resource.attributes if a.key == "service.name"), span)
        for resource, _, span in list_spans(*requests)
    ]
    services = {(span.trace_id, span.span_id): service for service, span in spans}
    pairs = [(services.get((s.trace_id, s.parent_span_id), own), own) for own, s in spans]
    assert count_calls(store) == Counter(pair for pair in pairs if pair[0] != pair[1]) != {}
    assert get_whole(store, "services") == sorted(set(services.values()))
    for service in set(services.values()):
        own = sorted({(span.name, KINDS[span.kind]) for each, span in spans if each == service})
        expected = [{"name": name, "spanKind": kind} for name, kind in own]
        assert get_whole(store, "operations", {"service": service}) == expected
        servers = get_whole(store, "operations", {"service": service, "spanKind": "server"})
        assert servers == [each for each in expected if each["spanKind"] == "server"]
        names = store.get(f"/api/services/{service}/operations")[1]["data"]
        assert names == sorted({name for name, _ in own})


def test_a_fresh_service_is_listed_at_once(store):
    assert (get_whole(store, "services"), count_calls(store)) == ([], {})
    store.send(make_call(1), make_span("a/b c", 2, 1), make_span(None, 3, 1))
    assert get_whole(store, "services") == ["a/b c", "db", "unknown_service", "web"]
    for spelling in ("a%2Fb%20c", "a/b%20c", "unknown_service"):
        assert store.get(f"/api/services/{spelling}/operations")[1]["data"] == ["work"]


def test_a_call_counts_once_and_its_parent_may_be_of_any_time(store):
    early = make_span("web", 3, 1, at=NOW - 99 * MINUTE)
    renamed = make_span("db", 1, 2, 1, name="other")
    for request in (early, make_call(1), make_call(1), renamed, make_span("mail", 3, 2, 1)):
        store.send(request)
    assert count_calls(store, {"startTime": moment(NOW)}) == {("web", "db"): 1, ("web", "mail"): 1}


def test_dependencies_are_those_of_the_minutes_asked_for(store):
    store.send(make_call(1, "early", NOW - 1), make_call(2, at=NOW + MINUTE - 1))
    store.send(make_call(3, "late", NOW + MINUTE))
    times = {"startTime": moment(NOW), "endTime": moment(NOW + MINUTE)}
    assert count_calls(store, times) == {("web", "db"): 1}
    body = store.get("/api/dependencies", {"endTs": NOW // 10**6 + 5, "lookback": 5})[1]
    assert body["data"] == [{"parent": "web", "child": "db", "callCount": 1}]


def test_a_call_without_a_start_counts_at_its_arrival(store):
    store.send(make_call(1, at=0))
    arrival = store.reader.usage().oldest_arrival
    times = {"startTime": moment(arrival), "endTime": moment(arrival + 1)}
    assert count_calls(store, times) == {("web", "db"): 1}
    assert count_calls(store, {"endTime": moment(MINUTE)}) == {}


def test_a_list_beyond_its_bound_says_so_and_spares_the_others(store, monkeypatch):
    monkeypatch.setattr(listing, "OPERATIONS_OF_A_SERVICE_MAX", 3)
    sent = [*(make_span("web", 1, n, name=f"GET /{n}") for n in range(1, 9)), make_call(2)]
    store.send(join(*sent))
    body = store.get("/api/v3/operations", {"service": "web"})[1]
    assert (len(body["operations"]), body["error"]["httpCode"]) == (3, 503)
    assert len(get_whole(store, "operations", {"service": "db"})) == 1
    assert get_whole(store, "services") == ["db", "web"]
    store.send(make_call(3, "x" * 1001))
    body = store.get("/api/services")[1]
    assert (body["data"], body["errors"][0]["code"]) == (["db", "web"], 503)
    body = store.get("/api/v3/dependencies")[1]
    assert (len(body["dependencies"]), body["error"]["httpCode"]) == (1, 503)


@pytest.mark.parametrize("key", ["services", "dependencies"])
def test_a_list_that_runs_out_of_time_has_the_newest_and_says_so(store, key):
    for trace, child in enumerate(("old", "new"), 1):
        store.send(make_call(trace, child))
    store.reopen(budget=1, clock=count().__next__)
    body = store.get(f"/api/v3/{key}")[1]
    assert ("new" in str(body[key]), "old" in str(body[key])) == (True, False)
    assert "ask again" in body["error"]["message"]
