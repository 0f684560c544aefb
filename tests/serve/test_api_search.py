"""Search, beside a plain twin on the shop's recordings; its limits; and its parameters."""

import json
import random
from itertools import count
from urllib.parse import parse_qs

import pytest
from tests.support.queries import (
    NOW,
    count_contents,
    id_of,
    join,
    list_spans,
    make_span,
    open_store,
    parse_json,
    read_shop,
)

import spanproof
from spanproof.findings.durations import moment
from spanproof.serve.query import selection

KINDS = ["internal", "internal", "server", "client", "producer", "consumer"]


@pytest.fixture
def store(tmp_path):
    with open_store(tmp_path / "store", seal_bytes=100_000) as opened:
        yield opened


def list_tags(resource, scope, span):
    """(key, text) of all that a search can ask of a span."""
    tags = {
        ("error", str(span.status.code == 2).lower()),
        ("otel.status_code", ["UNSET", "OK", "ERROR"][span.status.code]),
        ("otel.status_description", span.status.message),
        ("span.kind", KINDS[span.kind]),
        ("otel.scope.name", scope.name),
        ("otel.scope.version", scope.version),
        *(("event", event.name) for event in span.events),
    }
    for owner in (resource, scope, span, *span.events, *span.links):
        for each in owner.attributes:
            member = each.value.WhichOneof("value")
            if member == "string_value":
                tags.add((each.key, each.value.string_value))
            elif member in ("int_value", "double_value", "bool_value"):
                tags.add((each.key, json.dumps(getattr(each.value, member))))
    return tags


def search_plainly(records, *, service, name, tags, since, until, shortest, longest, limit):
    """`records` has for each request its spans with their tags."""
    found = {}
    for spans in reversed(records):
        for span, own in sorted(spans, key=lambda each: -each[0].start_time_unix_nano):
            duration = max(span.end_time_unix_nano - span.start_time_unix_nano, 0)
            if (
                (not service or ("service.name", service) in own)
                and name in ("", span.name)
                and set(tags.items()) <= own
                and since <= span.start_time_unix_nano < until
                and shortest <= duration <= longest
            ):
                found.setdefault(span.trace_id.hex())
    return list(found)[:limit]


def draw_query(chance, spans):
    """Each condition is absent, or taken from one span, or now and then from another."""
    first = chance.choice(spans)

    def draw(take, absent):
        source = first if chance.random() < 0.85 else chance.choice(spans)
        return take(*source) if chance.random() < 0.4 else absent

    def duration(span):
        return max(span.end_time_unix_nano - span.start_time_unix_nano, 1)

    since = draw(lambda s, _: s.start_time_unix_nano // 1000 * 1000, 0)
    until = draw(lambda s, _: s.start_time_unix_nano // 1000 * 1000 + 1000, 2**62 // 1000 * 1000)
    shortest = draw(lambda s, _: duration(s) + chance.randrange(2), 0)
    return {
        "service": draw(lambda _, tags: dict(tags)["service.name"], ""),
        "name": draw(lambda s, _: s.name, ""),
        "tags": dict(draw(lambda _, tags: chance.sample(sorted(tags), 2), ()))
        | dict(draw(lambda _, tags: chance.sample(sorted(tags), 1), ())),
        "since": since,
        "until": max(until, since + 1000),
        "shortest": shortest,
        "longest": max(draw(lambda s, _: duration(s), 2**62), shortest),
        "limit": chance.choice((1, 3, 25)),
    }


def compare_searches(store, names, n_queries):
    requests = [request for name in names for request in read_shop(name)]
    store.send(*requests)
    records = [[(each[2], list_tags(*each)) for each in list_spans(r)] for r in requests]
    spans, chance, n_empty = [s for each in records for s in each], random.Random(1), 0
    for turn in range(n_queries):
        query = draw_query(chance, spans)
        expected = search_plainly(records, **query)
        n_empty += not expected
        if turn % 2:
            assert ask_older(store, query) == expected, query
            continue
        status, body = ask_v3(store, query)
        assert (status, list(body)) == ((200, ["result"]) if expected else (404, ["error"])), query
        found = parse_json(body.get("result", {}))
        assert list({s.trace_id.hex(): 0 for *_, s in list_spans(found)}) == expected, query
        assert len(count_contents(found)) == sum(s.trace_id.hex() in expected for s, _ in spans)
    assert 0 < n_empty < n_queries / 2


def ask_v3(store, query):
    parameters = {
        "serviceName": query["service"],
        "operationName": query["name"],
        "attributes": json.dumps(query["tags"]),
        "startTimeMin": moment(query["since"]),
        "startTimeMax": moment(query["until"]),
        "durationMin": f"{query['shortest']}ns",
        "durationMax": f"{query['longest']}ns",
        "searchDepth": query["limit"],
    }
    return store.get("/api/v3/traces", {f"query.{k}": v for k, v in parameters.items()})


def ask_older(store, query):
    parameters = {
        "service": query["service"],
        "operation": query["name"],
        "tags": json.dumps(query["tags"]),
        "start": query["since"] // 1000,
        "end": query["until"] // 1000 - 1,
        "minDuration": f"{query['shortest']}ns",
        "maxDuration": f"{query['longest']}ns",
        "limit": query["limit"],
    }
    return find_ids(store, parameters)


def find_ids(store, parameters):
    status, body = store.get("/api/traces", parameters)
    assert (status, body["errors"]) == (200, None)
    return [each["traceID"] for each in body["data"]]


def find_numbers(store, parameters):
    return [int(text, 16) >> 8 for text in find_ids(store, parameters)]


@pytest.mark.integration
def test_search_agrees_with_its_twin(store):
    compare_searches(store, ["crash"], 24)


@pytest.mark.extended
def test_search_agrees_with_its_twin_on_many_queries(store):
    compare_searches(store, ["crash", "clock", "overflow", "n-plus-one", "race"], 600)


@pytest.mark.integration
def test_values_of_every_type_can_be_searched_as_the_older_api_shows_them(store):
    values = [
        {"string_value": "200"},
        {"int_value": 2**63 - 1},
        {"int_value": 2**63 - 2},
        {"double_value": 0.25},
        {"bool_value": False},
        {"bytes_value": b"\0\xff"},
        {"array_value": {"values": [{"string_value": "ü"}, {"int_value": 1}]}},
        {"kvlist_value": {"values": [{"key": "a", "value": {"bool_value": True}}]}},
        {"string_value": ""},
    ]
    for n, value in enumerate(values, 1):
        store.send(make_span("web", n, 1, attributes=[{"key": "k", "value": value}]))
    for trace in store.get("/api/traces")[1]["data"]:
        shown = trace["spans"][0]["tags"][0]["value"]
        text = shown if isinstance(shown, str) else json.dumps(shown)
        assert find_ids(store, {"tag": f"k:{text}"}) == [trace["traceID"]], text


def test_one_span_must_meet_all_conditions(store):
    store.send(make_span("web", 1, 1, status={"code": 2}), make_span("db", 1, 2, 1, name="query"))
    assert find_numbers(store, {"service": "web", "tag": "error:true"}) == [1]
    assert find_numbers(store, {"service": "db", "tag": "error:true"}) == []
    assert find_numbers(store, {"service": "web", "operation": "query"}) == []


def test_a_span_without_a_service_is_found_under_the_name_that_is_listed(store):
    store.send(make_span(None, 1, 1), make_span("web", 2, 1))
    assert store.get("/api/services")[1]["data"] == ["unknown_service", "web"]
    assert find_numbers(store, {"service": "unknown_service"}) == [1]


def test_the_end_of_a_time_range_is_exclusive_only_in_v3(store):
    store.send(make_span("web", 1, 1, at=NOW))
    assert find_numbers(store, {"start": NOW // 1000, "end": NOW // 1000}) == [1]
    assert store.get("/api/v3/traces", {"query.start_time_max": moment(NOW)})[0] == 404
    assert store.get("/api/v3/traces", {"query.start_time_max": moment(NOW + 1)})[0] == 200
    assert store.get("/api/v3/traces", {"query.startTimeMin": "9999-01-01T00:00:00Z"})[0] == 404


@pytest.fixture
def decoded(monkeypatch):
    """The requests that searches have decoded."""
    requests, decode = [], selection.decode_requests
    monkeypatch.setattr(selection, "decode_requests", lambda r: requests.extend(r) or decode(r))
    return requests


@pytest.mark.integration
@pytest.mark.parametrize(
    ("query", "n_decoded"),
    [
        *((query, 0) for query in ("service=rare", "operation=odd", "minDuration=1s")),
        *(
            (f"tag={tag}", 0)
            for tag in ("error:true", "span.kind:client", "otel.status_code:ERROR")
        ),
        *((f"q={q}", 0) for q in ("name=O*", "kind=client", "duration>1ms", "trace=100", "RAR")),
        *((query, 1) for query in ("tag=user:a-1", "q=A-1", "q=user=a*")),
    ],
)
def test_only_what_the_index_leaves_open_is_decoded(store, decoded, query, n_decoded):
    user = [{"key": "user", "value": {"string_value": "a-1"}}]
    fields = {"kind": 3, "status": {"code": 2}, "attributes": user}
    store.send(make_span("rare", 1, 1, name="odd", lasts=10**9, **fields))
    store.send(*(make_span("web", n, 1) for n in range(2, 9)))
    assert (find_numbers(store, parse_qs(query)), len(decoded)) == ([1], n_decoded)


def test_an_attribute_named_error_counts_wherever_it_is(store, decoded):
    error = {"key": "error", "value": {"bool_value": True}}
    level = {"key": "level", "value": {"string_value": "error"}}
    of_resource, of_scope = make_span("web", 4, 1), make_span("web", 5, 1)
    of_resource.resource_spans[0].resource.attributes.add(**error)
    of_scope.resource_spans[0].scope_spans[0].scope.attributes.add(**error)
    store.send(
        join(
            make_span("web", 1, 1),
            make_span("web", 1, 1, attributes=[error]),  # for the index, this is a copy
            make_span("web", 2, 1, name="x" * 20_000, events=[{"attributes": [error]}]),
            make_span("web", 3, 1, attributes=[level]),
        ),
        join(make_span("web", 6, 1), of_resource),
        of_scope,
        make_span("web", 7, 1),
    )
    assert find_numbers(store, {"tag": "error:true"}) == [5, 4, 1, 2]
    assert len(selection.decode_requests(decoded[:])) == 4


def test_a_retry_moves_its_trace_to_the_front(store):
    store.send(*(make_span("web", n, 1) for n in (1, 2, 1, 3)))
    assert find_numbers(store, {}) == [3, 1, 2]


def test_a_search_stops_at_its_limit(store, decoded, monkeypatch):
    monkeypatch.setattr(selection, "WORK_MAX", 1)
    store.send(*(make_span("web", n, 1) for n in range(1, 10)))
    assert (find_numbers(store, {"limit": 2, "tag": "service.name:web"}), len(decoded)) == (
        [9, 8],
        2,
    )


@pytest.mark.integration
def test_an_answer_that_ran_out_of_time_says_so(store, tmp_path, monkeypatch):
    monkeypatch.setattr(selection, "WORK_MAX", 1)
    store.send(*(make_span("old" if n == 1 else "web", n, 1) for n in range(1, 30)))
    store.reopen(budget=10, clock=count().__next__)
    for path, key in (("/api/v3/traces", "query.attributes"), ("/api/traces", "tags")):
        assert store.get(path, {key: '{"service.name":"old"}'})[0] == 503
        answer = store.ask(path, {key: '{"service.name":"web"}'})
        (tmp_path / "answer.json").write_bytes(answer.body)
        recording = spanproof.Recording(tmp_path / "answer.json")
        assert (answer.status, 0 < len(recording.spans) < 28) == (200, True)
        assert "the search stopped after 10 s" in str(recording.left_out[0])


def test_an_answer_that_ran_out_of_room_says_so(store, monkeypatch):
    store.send(join(*(make_span("web", n, 1, at=NOW + n) for n in (1, 2, 3))))
    monkeypatch.setattr("spanproof.serve.api.traces.ANSWER_BYTES_MAX", 1)
    body = store.get("/api/traces")[1]
    assert [each["traceID"] for each in body["data"]] == [id_of(3).hex()]
    assert "lower the limit" in body["errors"][0]["msg"]
    assert find_numbers(store, {"limit": 1}) == [3]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("path", "parameters", "message"),
    [
        (
            "v3/traces",
            {"query.start_time_min": "today"},
            "malformed parameter query.start_time_min",
        ),
        ("v3/traces", {"query.durationMin": "5"}, "malformed parameter query.durationMin"),
        ("v3/traces", {"query.num_traces": "-1"}, "malformed parameter query.num_traces"),
        ("v3/traces", {"query.attributes": '{"a":1}'}, "malformed parameter query.attributes"),
        ("v3/traces", {"query.attributes": '{"a":"\\ud800"}'}, "malformed parameter"),
        ("v3/traces", {"query.filter": "{}"}, "is not supported"),
        ("v3/operations", {}, "service is required"),
        ("v3/operations", {"service": "a", "span_kind": "x"}, "malformed parameter span_kind"),
        ("traces", {"end": ["", "soon"]}, "malformed parameter end"),
        ("traces", {"tag": "error"}, "expected key:value"),
        ("traces", {"start": "2", "end": "1"}, "ends before it starts"),
        ("traces", {"minDuration": "2s", "maxDuration": "1s"}, "greater than the maximum"),
        ("dependencies", {"lookback": "1h"}, "malformed parameter lookback"),
    ],
)
def test_a_bad_parameter_is_named(store, path, parameters, message):
    status, body = store.get(f"/api/{path}", parameters)
    assert status == 400
    assert message in (body["error"]["message"] if "v3" in path else body["errors"][0]["msg"])


def test_summaries_are_what_the_page_of_jaeger_asks_for(store):
    failed = make_span("cart", 1, 2, 1, at=NOW + 5, lasts=2000, status={"code": 2})
    store.send(
        join(make_span("web", 1, 1, name="GET /"), failed, make_span("cart", 1, 4, 3, at=0)),
        failed,  # a retry
        make_span("web", 1, 5, at=NOW + 1, name="a later root"),
        make_span(None, 2, 2, 1),
    )
    asked = {
        "query.serviceName": "cart",
        "query.startTimeMin": "2027-01-15T07:00:00.000Z",
        "query.startTimeMax": "2027-01-15T09:00:00.000Z",
        "query.searchDepth": "20",
        "query.attributes": '{"error":"true"}',
    }
    summary = {
        "traceId": id_of(1).hex(),
        "rootServiceName": "web",
        "rootOperationName": "GET /",
        "minStartTimeUnixNano": str(NOW),
        "maxEndTimeUnixNano": str(NOW + 2005),
        "spanCount": 4,
        "errorSpanCount": 1,
        "orphanSpanCount": 1,
        "services": [
            {"name": "cart", "spanCount": 2, "errorSpanCount": 1},
            {"name": "web", "spanCount": 2, "errorSpanCount": 0},
        ],
    }
    path = "/api/v3/trace-summaries"
    assert store.get(path, asked) == (200, {"summaries": [summary]})
    assert store.get(path, asked | {"query.serviceName": "none"}) == (200, {"summaries": []})
    rootless, _ = store.get(path)[1]["summaries"]
    assert "rootServiceName" not in rootless
    assert rootless["services"][0]["name"] == "unknown_service"
