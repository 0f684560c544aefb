"""`/api/view/services`: the period, the cache, and the index's figures beside the analysis."""

import random

import msgspec
import pytest
from tests.support.queries import NOW, make_span
from tests.support.services import (
    CLIENT,
    INTERNAL,
    SERVER,
    InProcess,
    ask,
    batch,
    make,
    make_odd_traffic,
    open_route,
    request,
)
from tests.support.stored import SECOND, SHOP, list_requests, make_store, receiving

from spanproof import Recording
from spanproof.page.documents.findings import Location
from spanproof.page.services import describe_services
from spanproof.serve.query import periods
from spanproof.serve.views.services import groups, labels, links, operations, sample
from spanproof.serve.workers import Workers
from spanproof.topics.speed.critical.overview import analyse_overview

pytestmark = pytest.mark.integration

HOUR = 3600 * SECOND
PAST = 1_600_000_000 * SECOND
GET = {"http.request.method": "GET"}
USERS = [a + b for a in "klmnopqr" for b in "klmnopqr"]


def count(document):
    return {row.service: row.traffic.calls for row in document.services}


def count_operations(document):
    return {row.operation: row.traffic.calls for row in document.operations}


def assert_twins(directory, query="lookback=all"):
    """Returns the document that was counted in the index."""
    whole, counted = (ask(open_route(directory, items_max=n), query) for n in (10**6, 0))

    def list_rows(document):
        rows = [*document.services, *document.calls, *document.operations]
        fields = ("service", "is_inferred", "caller", "callee", "operation", "start_us", "end_us")
        return {tuple(getattr(row, f, None) for f in fields): row.traffic for row in rows}

    def list_notes(document):
        return [note for note in document.notes if "critical paths" not in note]

    expected, rows = list_rows(whole), list_rows(counted)
    assert rows.keys() == expected.keys()
    for key, traffic in expected.items():
        own, other = map(msgspec.structs.astuple, (rows[key], traffic))
        assert (key, own[:3], own[3:]) == (key, other[:3], pytest.approx(other[3:], rel=0.008))
    assert (counted.start_us, counted.end_us) == (whole.start_us, whole.end_us)
    assert list_notes(counted) == list_notes(whole)
    assert ("flame graph" in counted.notes[0], counted.is_estimate) == (True, False)
    return counted


def make_traffic(n):
    """A request a second, each with two calls. Their spans arrive slightly mixed."""
    draw = random.Random(1)
    spans = [
        (t + 20 * draw.random(), make_span(name, t, s, int(s > 1), at=NOW + (t + s - 1) * SECOND))
        for t in range(1, n + 1)
        for s, name in enumerate(["web", "db", "db"], 1)
    ]
    return [span for _, span in sorted(spans)]


@pytest.fixture(scope="module")
def busy(tmp_path_factory):
    return make_store(tmp_path_factory.mktemp("busy"), batch(make_traffic(1000)), seal_bytes=50_000)


def test_an_old_file_with_a_wrong_clock_and_retries_gives_the_document_of_its_report(tmp_path):
    requests, locations = list_requests("time-zone"), [Location("f", "error", ["web"], [])]
    make_store(tmp_path, [*requests, *requests[::3]], seal_bytes=200_000)
    overview = Recording(str(SHOP / "time-zone.jsonl.gz")).run(analyse_overview())
    ours = ask(open_route(tmp_path, Workers(), locations))
    whole = describe_services(overview, locations)
    assert msgspec.structs.replace(ours, notes=whole.notes) == whole


def test_the_index_gives_the_figures_of_the_shop(tmp_path):
    requests = list_requests("demo")
    make_store(tmp_path, [*requests, *requests[::3]], seal_bytes=200_000)
    counted = assert_twins(tmp_path)
    assert counted.flame.frames
    assert sum(row.share for row in counted.operations) == pytest.approx(1, abs=1e-3)


@pytest.mark.kernels
@pytest.mark.parametrize("seed", [0, 1, 3])
def test_the_index_gives_the_figures_of_odd_traces(tmp_path, monkeypatch, seed):
    if seed % 2:
        monkeypatch.setattr(periods, "_SORTED_KEYS_MAX", 30)
        monkeypatch.setattr(links, "_WAITING_MAX", 5)
    spans = make_odd_traffic(random.Random(seed))
    make_store(tmp_path, batch(spans, 25), seal_bytes=5000 if seed else 10**6)
    assert_twins(tmp_path)


def test_a_period_has_the_whole_traces_that_began_in_it(busy):
    query = f"start={(NOW + 100 * SECOND) // 1000}&end=2027-01-15T08:05:00Z"
    assert ask(open_route(busy), query).notes == []
    assert count(assert_twins(busy, query)) == {"web": 200, "db": 400}
    assert count(ask(open_route(busy, items_max=0))) == {"web": 900, "db": 1800}


@pytest.mark.parametrize("limit", [{"items_max": 2999}, {"bytes_max": 10**5}])
def test_only_the_critical_paths_of_a_large_period_come_from_a_sample(busy, limit, monkeypatch):
    monkeypatch.setattr(sample, "_RUNS_MAX", 2)
    document = ask(open_route(busy, **limit), "lookback=all")
    assert count(document) == {"web": 1000, "db": 2000}
    assert document.calls[0].traffic.rate == pytest.approx(2, rel=0.002)
    assert "critical paths come from 32 of the 1,000 traces" in document.notes[0]


def test_the_counts_alone_need_no_worker_and_have_no_paths(busy):
    document = ask(open_route(busy, workers := InProcess()), "lookback=all&part=counts")
    counted = ask(open_route(busy, items_max=0), "lookback=all")
    assert (document.graph, document.calls) == (counted.graph, counted.calls)
    rows = {(row.service, row.traffic.calls, row.share) for row in document.operations}
    assert rows == {("web", 1000, 0), ("db", 2000, 0)}
    assert (document.flame, document.notes, workers.n_calls) == (None, [], 0)


@pytest.mark.parametrize("limit", [(sample, "TRACE_SPANS_MAX", 0), (sample, "_BYTES_MAX", 0)])
def test_traces_too_large_for_a_sample_are_counted(busy, limit, monkeypatch):
    monkeypatch.setattr(*limit)
    document = ask(open_route(busy, items_max=0), "lookback=all")
    assert (count(document), document.flame) == ({"web": 1000, "db": 2000}, None)
    assert document.calls[0].traffic.rate == pytest.approx(2, rel=0.002)


@pytest.mark.parametrize("limit", [(labels, "_EXAMPLES_MAX", 40), (operations, "_CROWDED", 50)])
def test_labels_lose_their_ids_also_without_an_example(tmp_path, monkeypatch, limit):
    monkeypatch.setattr(*limit)
    monkeypatch.setattr(sample, "_RUNS_MAX", 1)
    spans = []
    for n, user in enumerate(USERS, 1):
        query = {"db.statement": "SELECT n FROM stock", "db.system": "mysql"}
        spans += [
            make("web", n, 1, 0, f"job-{n + 1000}", INTERNAL),
            make("web", n, 2, 1, "GET", CLIENT, GET | {"url.full": f"http://10.0.0.1/cart/{user}"}),
            make("cart", n, 3, 2, "GET", SERVER, GET | {"http.route": "/cart/:user"}),
            make("cart", n, 4, 3, "SET", CLIENT, {"db.statement": f"SET seen:{user} 1"}),
            make("cart", n, 5, 3, "SELECT", CLIENT, query | {"server.address": "aab"[n % 3]}),
        ]
    make_store(tmp_path, batch(spans))
    assert count_operations(assert_twins(tmp_path)) == {
        **dict.fromkeys(["job-{id}", "GET cart /cart/:user", "GET /cart/:user"], 64),
        "SET seen:?": 64,
        "SELECT n FROM stock @ a": 43,
        "SELECT n FROM stock @ b": 21,
    }


def test_a_call_is_labelled_by_the_tool_that_makes_it(tmp_path):
    tool = {"gen_ai.operation.name": "execute_tool", "gen_ai.tool.name": "find"}
    spans = [make("bot", t, 1, 0, "run", INTERNAL, tool if t > 1 else {}) for t in (1, 2, 3)]
    spans += [
        make("bot", t, 2, 1, "GET", CLIENT, GET | {"url.full": "http://a/b"}) for t in (1, 2, 3)
    ]
    make_store(tmp_path, batch(spans))
    labelled = count_operations(assert_twins(tmp_path))
    assert (labelled["GET a/b"], labelled["GET a/b (find)"]) == (1, 2)


def test_a_span_that_logfire_announces_counts_once(tmp_path):
    pending = {"logfire.span_type": "pending_span"}
    spans = [make("web", t, 2, 1, "pay", SERVER, pending, lasts=0) for t in (1, 2, 3)]
    spans += [make("web", t, s, s // 3, "pay", SERVER) for t in (1, 2) for s in (1, 3)]
    make_store(tmp_path, batch(spans))
    document = ask(open_route(tmp_path, items_max=0))
    assert (count(document), count_operations(document)) == ({"web": 3}, {"pay": 5})
    assert document.operations[0].traffic.p50_ns == pytest.approx(1000, rel=0.008)


def test_too_many_names_still_count_for_their_service(tmp_path, monkeypatch):
    make_store(tmp_path, batch([make("web", n, 1, 0, u, SERVER) for n, u in enumerate(USERS, 1)]))
    monkeypatch.setattr(operations, "OPERATIONS_MAX", 10)
    document = ask(open_route(tmp_path, items_max=0))
    assert (count(document), len(document.operations)) == ({"web": 64}, 10)
    assert "In no row of operations: 54 spans with too many different names." in document.notes
    monkeypatch.setattr(groups, "GROUPS_MAX", 4)
    assert "too many different operations" in ask(open_route(tmp_path)).notes[0]


def test_renaming_by_the_settings_reaches_the_labels_and_is_noted(tmp_path):
    (names := tmp_path / "names.toml").write_text('[map]\n"work" = "lock_acquire"\n')
    make_store(tmp_path / "store", batch([make_span("web", 1, 1)]))
    document = ask(open_route(tmp_path / "store", items_max=0, config=str(names)))
    assert count_operations(document) == {"lock_acquire": 1}
    assert "The settings rename" in document.notes[1]


@pytest.mark.parametrize(("is_live", "n_wrong"), [(True, 30), (False, 2)])
@pytest.mark.parametrize("ahead", [2 * HOUR, 2**63])
def test_a_clock_far_ahead_does_not_hide_the_traffic(tmp_path, is_live, n_wrong, ahead):
    with receiving(tmp_path) as writer:
        now = writer.clock() if is_live else PAST
        spans = [make_span("web", t, 1, at=now - t * SECOND) for t in range(1, 11)]
        spans += [make_span("odd", 99 + t, 1, at=now + ahead) for t in range(n_wrong)]
        writer.store(*batch([*spans, make_span("zero", 50, 1, at=0)], 7))
    document = ask(open_route(tmp_path))
    assert count(document) == {"web": 10}
    assert "wrong clock" in document.notes[0]


def test_the_newest_file_shows_whatever_the_order_of_imports(tmp_path):
    with receiving(tmp_path) as writer:
        writer.store(*batch([make_span("new", 999, 1, at=PAST + HOUR)]))
        writer.clock.age -= 30
        writer.store(*batch([make_span("old", t, 1, at=PAST) for t in range(1, 99)], 1))
    assert count(ask(open_route(tmp_path))) == {"new": 1}


def test_the_figures_are_cached_until_the_store_changes_but_findings_are_not(tmp_path):
    workers, locations = InProcess(), []
    with receiving(tmp_path) as writer:
        route = open_route(tmp_path, workers, locations)
        assert ask(route) == describe_services(None)
        writer.store(*batch([make_span("web", 1, 1)]))
        assert ask(route).services[0].findings == []
        locations.append(Location("f", "error", ["web"], []))
        assert ask(route).services[0].findings == ["f"]
    assert workers.n_calls == 1


@pytest.mark.parametrize(
    "query",
    [
        *("lookback=0", "lookback=-1m", "lookback=soon", "lookback=1m&end=5", "service=a"),
        *("start=2&end=1", "start=1&end=1", "start=noon", "part=all"),
    ],
)
def test_bad_parameters_are_refused(busy, query):
    assert request(open_route(busy), "/api/view/services", query).status == 400
