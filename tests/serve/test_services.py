"""`/api/view/services`: the period, the sample and the cache."""

import random
from urllib.parse import parse_qs

import msgspec
import pytest
from tests.support.queries import NOW, join, make_span
from tests.support.stored import SECOND, SHOP, list_requests, make_store, receiving
from tests.support.stores import Request as Stored

from spanproof import Recording
from spanproof.page.documents.findings import Location
from spanproof.page.documents.services import Services
from spanproof.page.services import describe_services
from spanproof.serve.routing import Site
from spanproof.serve.views.services import sample as services_sample
from spanproof.serve.views.services.route import ServicesRoute
from spanproof.serve.views.services.summary import answer_question
from spanproof.serve.web import Request
from spanproof.serve.why.task import Task
from spanproof.serve.workers import Workers
from spanproof.topics.speed.critical.overview import analyse_overview

HOUR = 3600 * SECOND
PAST = 1_600_000_000 * SECOND


class InProcess:
    n_calls = 0

    def run(self, _function, *arguments, **_limits):
        self.n_calls += 1
        return answer_question(*arguments)


def ask(route, query=""):
    answer = Site(route.list_routes()).answer(Request("GET", "/api/view/services", parse_qs(query)))
    assert answer.status == 200, answer.body
    return msgspec.json.decode(answer.body, type=Services)


def open_route(directory, **limits):
    return ServicesRoute(Task(directory=directory, **limits), InProcess(), lambda *_: [])


def count(document):
    return {row.service: row.traffic.calls for row in document.services}


def batch(spans, size=50):
    parts = (join(*spans[at : at + size]) for at in range(0, len(spans), size))
    return [Stored("traces", part.SerializeToString(), [], []) for part in parts]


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
    return make_store(tmp_path_factory.mktemp("busy"), batch(make_traffic(2000)), seal_bytes=10**5)


def test_an_old_file_with_a_wrong_clock_and_retries_gives_the_document_of_its_report(tmp_path):
    requests, locations = list_requests("time-zone"), [Location("f", "error", ["web"], [])]
    make_store(tmp_path, [*requests, *requests[::3]], seal_bytes=200_000)
    route = ServicesRoute(Task(directory=tmp_path), Workers(), lambda *_: locations)
    overview = Recording(str(SHOP / "time-zone.jsonl.gz")).run(analyse_overview())
    ours, whole = ask(route), describe_services(overview, locations)
    assert msgspec.structs.replace(ours, notes=whole.notes) == whole


def test_a_period_has_the_whole_traces_that_began_in_it(busy, monkeypatch):
    query = f"start={(NOW + 100 * SECOND) // 1000}&end=2027-01-15T08:05:00Z"
    whole = ask(open_route(busy), query)
    assert (count(whole), whole.notes, whole.is_estimate) == ({"web": 200, "db": 400}, [], False)
    assert count(ask(open_route(busy))) == {"web": 900, "db": 1800}
    monkeypatch.setattr(
        services_sample, "_divide", lambda rows, _: [(p, p) for p in rows["position"].tolist()]
    )
    assert ask(open_route(busy), query) == whole


@pytest.mark.parametrize(
    "limit", [{"items_max": 900}, {"bytes_max": 10**5}, {"read_bytes_max": 4 << 20}]
)
def test_a_sample_is_scaled_and_says_so(busy, limit):
    document = ask(open_route(busy, **limit), "lookback=all")
    assert count(document) == pytest.approx({"web": 2000, "db": 4000}, rel=0.01)
    assert document.calls[0].traffic.rate == pytest.approx(2, rel=0.03)
    assert document.is_estimate
    assert "about 6,000 spans" in document.notes[0]
    assert ("stretches" in document.notes[-1]) == ("read_bytes_max" in limit)


def test_a_trace_in_every_record_is_left_out_of_a_sample(tmp_path):
    spans = make_traffic(1000)
    for at in range(len(spans), 0, -10):
        spans.insert(at, make_span("loop", 9999, at, 1))
    make_store(tmp_path, batch(spans))
    document = ask(open_route(tmp_path, read_bytes_max=4 << 20), "lookback=all")
    assert count(document) == pytest.approx({"web": 1000, "db": 2000}, rel=0.03)
    assert "Left out: 1 trace too large to read here." in document.notes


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
        route = ServicesRoute(Task(directory=tmp_path), workers, lambda *_: locations)
        assert ask(route) == describe_services(None)
        writer.store(*batch([make_span("web", 1, 1)]))
        assert ask(route).services[0].findings == []
        locations.append(Location("f", "error", ["web"], []))
        assert ask(route).services[0].findings == ["f"]
    assert workers.n_calls == 2


@pytest.mark.parametrize(
    "query",
    [
        *("lookback=0", "lookback=-1m", "lookback=soon", "lookback=1m&end=5", "service=a"),
        *("start=2&end=1", "start=1&end=1", "start=noon"),
    ],
)
def test_bad_parameters_are_refused(busy, query):
    site = Site(open_route(busy).list_routes())
    assert site.answer(Request("GET", "/api/view/services", parse_qs(query))).status == 400
