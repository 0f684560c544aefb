"""`/api/view/endpoints` and `/api/view/endpoint`."""

from collections import Counter
from types import SimpleNamespace
from urllib.parse import urlencode

import pytest
from tests.support.queries import NOW, id_of
from tests.support.services import CLIENT, INTERNAL, SERVER, ask, batch, make, open_store, request
from tests.support.stored import SECOND, make_store

from spanproof.page import endpoints as listing
from spanproof.page.documents.endpoints import Endpoint, Endpoints
from spanproof.page.documents.findings import Location
from spanproof.page.requests import RecordedEndpoints
from spanproof.recording import Recording
from spanproof.serve.views.endpoints.route import EndpointRoutes

pytestmark = pytest.mark.integration

MS = 10**6
N_REQUESTS = 300
ITEM = {"service": "web", "operation": "GET /items/:id"}
CASES = {"rare": [7], "of the poll": [1001], "common": [1001, 3, 4]}


def describe_request(trace):
    """(start, duration, whether it fails)."""
    return NOW + trace * SECOND, (100 if trace <= 200 else 400) * MS, trace % 10 == 0


@pytest.fixture(scope="module")
def route(tmp_path_factory):
    served = {"http.request.method": "GET", "http.route": "/items/:id"}
    query, spans = {"db.system": "mysql", "db.statement": "SELECT n FROM stock WHERE id = 5"}, []
    for t in range(1, N_REQUESTS + 1):
        at, lasts, fails = describe_request(t)
        status = {"code": 2 * fails}
        spans += [
            make("web", t, 1, 0, "GET", SERVER, served, at=at, lasts=lasts, status=status),
            make("web", t, 2, 1, "SELECT", CLIENT, query, at=at + MS, lasts=10 * MS),
            make("web", t, 3, 1, "SELECT", CLIENT, query, at=at + 20 * MS, lasts=10 * MS),
            make("web", t, 4, 1, "ask price", CLIENT, at=at + 40 * MS, lasts=30 * MS),
            make("pricing", t, 5, 4, "get price", SERVER, at=at + 40 * MS, lasts=30 * MS),
            make("pricing", t, 6, 5, "SELECT", CLIENT, query, at=at + 50 * MS, lasts=5 * MS),
        ]  # fmt: skip
    for t in range(1001, 1311):
        spans.append(make("web", t, 1, 0, "get news", SERVER, at=NOW + SECOND, lasts=30 * SECOND))
        spans.append(make("mail", t + 1000, 1, 0, "poll", INTERNAL, at=NOW + SECOND))
    spans.append(
        make("web", 5000, 1, 0, "log in as https://ann:secret@host", SERVER, at=NOW + SECOND)
    )
    spans.append(make("pricing", 5001, 5, 4, "get price", SERVER, at=NOW + SECOND))
    directory = tmp_path_factory.mktemp("store")
    make_store(directory, batch([*spans, *spans[:100]], 110), seal_bytes=50_000)
    faults = SimpleNamespace(
        list_locations=lambda *_: [Location(name, "error", [], []) for name in CASES],
        list_traces=lambda name, *_: ([id_of(t).hex() for t in CASES[name]], ""),
    )
    return EndpointRoutes(*open_store(directory), faults)


def ask_one(route, **query):
    return ask(route, urlencode(query), "/api/view/endpoint", Endpoint)


def test_an_endpoint_counts_the_queries_of_its_own_service(route):
    rows = ask(route, "", "/api/view/endpoints", Endpoints).endpoints
    assert [row.queries_per_request for row in rows] == [2, 0, round(300 / 301, 3), 0, 0]


@pytest.mark.parametrize(("n_queries", "is_waiting"), [(4, True), (5, False)])
def test_a_slow_endpoint_with_many_queries_is_no_poll(tmp_path, n_queries, is_waiting):
    query = {"db.system": "sqlite", "db.statement": "SELECT 1"}
    spans = [
        make("web", 1, 1, 0, "report", SERVER, at=NOW, lasts=30 * SECOND),
        make("web", 1, 2, 1, "render", INTERNAL, at=NOW),
        make("web", 1, 3, 1, "PRAGMA", CLIENT, query, at=NOW),
        make("web", 1, 4, 10, "the driver's span of a query", CLIENT, query, at=NOW),
        *(make("web", 1, 10 + n, 2, "SELECT", CLIENT, query, at=NOW) for n in range(n_queries)),
    ]
    make_store(tmp_path, batch(spans, 100))
    routes = EndpointRoutes(*open_store(tmp_path), None)
    [served] = ask(routes, "", "/api/view/endpoints", Endpoints).endpoints
    [reported] = RecordedEndpoints(Recording(tmp_path), ()).describe().endpoints
    for row in (served, reported):
        assert (row.queries_per_request, row.is_waiting) == (n_queries, is_waiting)


def test_entry_points_come_first_and_polls_last(route, monkeypatch):
    rows = ask(route, "", "/api/view/endpoints", Endpoints).endpoints
    assert [(row.service, row.traffic.calls, row.roots, row.is_waiting) for row in rows] == [
        ("web", 300, 300, False),
        ("web", 1, 1, False),
        ("pricing", 301, 1, False),
        ("mail", 310, 310, True),
        ("web", 310, 310, True),
    ]
    traffic = rows[0].traffic
    assert (rows[0].operation, rows[0].kind, traffic.errors) == (ITEM["operation"], "server", 30)
    figures = traffic.rate, traffic.p50_ns, traffic.p99_ns
    assert figures == pytest.approx((300 / 299.4, 100 * MS, 400 * MS), rel=0.008)
    assert "secret" not in rows[1].operation
    assert ask_one(route, service="web", operation=rows[1].operation).endpoint == rows[1]
    monkeypatch.setattr(listing, "ROWS_MAX", 2)
    document = ask(route, "", "/api/view/endpoints", Endpoints)
    assert (document.endpoints, "3 endpoints" in document.notes[-1]) == (rows[:2], True)


@pytest.mark.parametrize(("first", "end", "n_steps"), [(1, 301, 61), (151, 251, 100)])
def test_the_steps_count_every_request(route, first, end, n_steps):
    period = {"start": (NOW + first * SECOND) // 1000, "end": (NOW + end * SECOND) // 1000}
    steps = ask_one(route, **ITEM, **(period if first > 1 else {})).steps
    assert len(steps) == n_steps
    assert [step.start_us for step in steps[1:]] == [step.end_us for step in steps[:-1]]
    requests = [*map(describe_request, range(first, end))]
    for step in steps:
        own = [one for one in requests if step.start_us <= one[0] // 1000 < step.end_us]
        traffic, longest = step.traffic, max(one[1] for one in own)
        assert (traffic.calls, traffic.errors) == (len(own), sum(one[2] for one in own))
        assert traffic.rate == pytest.approx(len(own) * 10**6 / (step.end_us - step.start_us))
        assert traffic.p99_ns == pytest.approx(longest, rel=0.008)
    assert sum(step.traffic.calls for step in steps) == len(requests)


def test_a_sample_shows_the_time_and_the_calls_and_all_traces_show_the_findings(route):
    endpoint = ask_one(route, **ITEM, end=(NOW + 200 * SECOND) // 1000)
    assert (endpoint.sampled_requests, "100 of the 199 requests" in endpoint.notes[0]) == (
        100,
        True,
    )
    query = "SELECT n FROM stock WHERE id = ?"
    assert [(row.service, row.operation, row.share) for row in endpoint.time] == [
        ("web", ITEM["operation"], 0.5),
        ("pricing", "get price", 0.25),
        ("web", query, 0.2),
        ("pricing", query, 0.05),
    ]
    calls = Counter(
        {(row.operation, row.is_query): row.calls_per_request for row in endpoint.calls}
    )
    assert calls == {(query, True): 2, ("ask price", False): 1}
    assert endpoint.findings == ["rare", "common"]
    start = (NOW + 2 * SECOND) // 1000
    inner = ask_one(route, service="pricing", operation="get price", start=start)
    assert [(row.operation, row.ns_per_request) for row in inner.time] == [
        ("get price", 25 * MS),
        (query, 5 * MS),
    ]


def test_the_counts_alone_lack_only_what_needs_traces(route):
    whole = ask_one(route, **ITEM)
    expected = Endpoint(whole.endpoint, whole.steps, 0, [], [], [], whole.notes[1:])
    assert ask_one(route, **ITEM, part="counts") == expected


@pytest.mark.parametrize(
    ("query", "status"),
    [("service=web", 400), ("service=web&operation=a&q=b", 400), ("service=web&operation=a", 404)],
)
def test_a_wrong_question_is_refused(route, query, status):
    assert request(route, "/api/view/endpoint", query).status == status


def test_an_empty_period_has_no_endpoints(route):
    assert ask(route, "end=5", "/api/view/endpoints", Endpoints) == Endpoints(None, None, [], [])
