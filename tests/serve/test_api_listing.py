"""Services, operations and dependencies are the same whatever part of them the catalog has."""

import sqlite3
from collections import Counter
from contextlib import closing
from dataclasses import replace
from itertools import count

import pytest
from tests.support.queries import NOW, join, list_spans, make_span, open_store, read_shop

from spanproof import Recording
from spanproof.findings.durations import moment
from spanproof.formats.store.reader import StoreReader
from spanproof.serve.api import listing, tables
from spanproof.serve.api.catalog import Catalog, read_catalog
from spanproof.serve.query.traces import decode_requests

KINDS = ["internal", "internal", "server", "client", "producer", "consumer"]
MINUTE = 60 * 10**9


@pytest.fixture
def store(tmp_path):
    with open_store(tmp_path / "store") as opened:
        yield opened


@pytest.fixture
def feed(store):
    """Adds a window to the catalog, at the store's end."""

    def add(*requests, waiting_from=None, names=False):
        table = decode_requests([join(*requests).SerializeToString()])
        catalog.add(Recording(table, names=names), NOW, store.reader.usage().end, waiting_from)

    with closing(Catalog(store.directory)) as catalog:
        yield add


def get_whole(store, key, parameters=()):
    status, body = store.get(f"/api/v3/{key}", parameters)
    assert (status, list(body)) == (200, [key])
    return body[key]


def count_calls(store, parameters=()):
    rows = get_whole(store, "dependencies", parameters)
    return {(each["parent"], each["child"]): int(each["callCount"]) for each in rows}


def make_call(trace, child="db", at=NOW):
    return join(make_span("web", trace, 1, at=at), make_span(child, trace, 2, 1, at=at))


@pytest.mark.parametrize("share", [0, 0.5, 1])
def test_the_lists_of_the_shop_are_those_of_a_twin(store, feed, share):
    requests = read_shop("crash")
    store.send(*requests, requests[3])
    spans = [
        (next(a.value.string_value for a in resource.attributes if a.key == "service.name"), span)
        for resource, _, span in list_spans(*requests)
    ]
    ids = list({span.trace_id: 0 for _, span in spans})
    if seen := ids[: int(len(ids) * share)]:
        feed(*map(store.trace, seen), waiting_from=None if share == 1 else 0)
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


def test_a_fresh_service_is_listed_at_once_and_no_record_is_read_twice(store, feed, monkeypatch):
    decoded = []
    monkeypatch.setattr(
        listing, "decode_requests", lambda r: decoded.extend(r) or decode_requests(r)
    )
    assert get_whole(store, "services") == []
    store.send(make_call(1))
    feed(make_call(1))
    assert (get_whole(store, "services"), decoded) == (["db", "web"], [])
    store.send(make_span("a/b c", 2, 1))
    for _ in range(2):
        assert (get_whole(store, "services"), len(decoded)) == (["a/b c", "db", "web"], 1)
    for spelling in ("a%2Fb%20c", "a/b%20c"):
        assert store.get(f"/api/services/{spelling}/operations")[1]["data"] == ["work"]


def test_windows_that_overlap_count_each_call_once(store, feed):
    late = make_span("mail", 1, 3, 1)
    store.send(make_call(1))
    feed(make_call(1))
    feed(make_call(1))
    feed()
    store.send(make_call(2), late)
    feed(make_call(1), make_call(2), late)
    assert count_calls(store) == {("web", "db"): 2, ("web", "mail"): 1}


def test_the_keys_of_counted_calls_are_bounded(store, feed, monkeypatch):
    monkeypatch.setattr(tables, "KEYS_MIN", 60)
    for trace in range(1, 6):
        store.send(make_call(trace))
        feed(make_call(trace))
    with read_catalog(store.directory) as catalog:
        assert len(catalog.read_counted()) == 2 * 8
    assert count_calls(store) == {("web", "db"): 5}


@pytest.mark.parametrize("is_fed", [False, True])
def test_dependencies_are_those_of_the_time_asked_for(store, feed, is_fed):
    calls = [make_call(1, "early", NOW - 1), make_call(2), make_call(3, "late", NOW + MINUTE)]
    store.send(*calls)
    if is_fed:
        feed(*calls)
    times = {"startTime": moment(NOW), "endTime": moment(NOW + MINUTE)}
    assert count_calls(store, times) == {("web", "db"): 1}
    body = store.get("/api/dependencies", {"endTs": NOW // 10**6 + 5, "lookback": 5})[1]
    assert body["data"] == [{"parent": "web", "child": "db", "callCount": 1}]


def test_operations_are_listed_as_they_were_sent(store, feed, tmp_path):
    (tmp_path / "names.toml").write_text('[map]\n"work" = "lock_acquire"\n')
    store.send(make_call(1))
    feed(make_call(1), names=str(tmp_path / "names.toml"))
    assert store.get("/api/services/web/operations")[1]["data"] == ["work"]


@pytest.mark.parametrize("is_fed", [False, True])
def test_the_lists_follow_retention(store, feed, monkeypatch, is_fed):
    for trace, child in enumerate(("old", "new"), 1):
        first = store.reader.usage().end
        store.send(make_call(trace, child))
        if is_fed:
            feed(make_call(trace, child))
        assert child in get_whole(store, "services")
    usage = StoreReader.usage
    monkeypatch.setattr(StoreReader, "usage", lambda self: replace(usage(self), first=first))
    assert get_whole(store, "services") == ["new", "web"]
    assert get_whole(store, "operations", {"service": "old"}) == []
    if is_fed:
        assert count_calls(store) == {("web", "new"): 1}
        feed()
        with read_catalog(store.directory) as catalog:
            assert catalog.read_services(0) == {"new", "web"}


@pytest.mark.parametrize("is_fed", [False, True])
def test_a_list_beyond_its_bound_says_so_and_spares_the_others(store, feed, monkeypatch, is_fed):
    monkeypatch.setattr(tables, "OPERATIONS_OF_A_SERVICE_MAX", 3)
    sent = [*(make_span("web", 1, n, name=f"GET /{n}") for n in range(1, 9)), make_span("db", 2, 1)]
    store.send(*sent)
    if is_fed:
        feed(*sent)
    body = store.get("/api/v3/operations", {"service": "web"})[1]
    assert (len(body["operations"]), body["error"]["httpCode"]) == (3, 503)
    assert len(get_whole(store, "operations", {"service": "db"})) == 1
    assert get_whole(store, "services") == ["db", "web"]
    store.send(make_span("x" * 1001, 3, 1))
    body = store.get("/api/services")[1]
    assert (body["data"], body["errors"][0]["code"]) == (["db", "web"], 503)


def test_a_backlog_is_read_over_several_queries_and_the_newest_at_once(store, monkeypatch):
    monkeypatch.setattr(listing, "BATCH_BYTES_MAX", 1)
    store.send(*(make_span(name, 1, 1) for name in "abcde"))
    store.reopen(budget=4, clock=count().__next__)
    body = store.get("/api/v3/services")[1]
    assert (body["services"], "ask again" in body["error"]["message"]) == (list("abce"), True)
    assert get_whole(store, "services") == list("abcde")


def test_dependencies_of_too_many_unseen_spans_say_so(store, monkeypatch):
    monkeypatch.setattr(listing, "UNSEEN_BYTES_MAX", 1)
    store.send(make_call(1), make_call(2))
    body = store.get("/api/v3/dependencies")[1]
    assert (body["dependencies"][0]["callCount"], body["error"]["httpCode"]) == ("1", 503)


def test_a_damaged_catalog_is_replaced_and_its_loss_is_reported(store, feed):
    store.send(make_call(1))
    (store.directory / "catalog").mkdir()
    (store.directory / "catalog/catalog.sqlite").write_bytes(b"damaged" * 1000)
    assert get_whole(store, "services") == ["db", "web"]
    feed(make_call(1))
    store.send(make_call(2, "mail"))
    feed(make_call(2, "mail"))
    store.reopen()
    body = store.get("/api/v3/services")[1]
    assert (body["services"], body["error"]["httpCode"]) == (["mail", "web"], 503)


def test_a_window_that_cannot_be_written_is_reported(store, feed, monkeypatch):
    def fail(*_arguments):
        raise sqlite3.OperationalError("database or disk is full")

    store.send(make_call(1))
    with monkeypatch.context() as patch:
        patch.setattr(tables.Tables, "add_counted", fail)
        feed(make_call(1))
    assert count_calls(store) == {("web", "db"): 1}
    feed()
    assert store.get("/api/v3/dependencies")[0] == 503
