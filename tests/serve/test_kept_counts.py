"""The kept counts of the services and endpoints give what a new count gives."""

import random
import threading
from types import SimpleNamespace
from urllib.parse import parse_qs

import pytest
from tests.support.queries import NOW, id_of
from tests.support.services import SERVER, InProcess, ask, batch, make, make_odd_traffic, open_route
from tests.support.sites import Site
from tests.support.stored import SECOND, make_store, receiving

from spanproof.formats.store.reader import StoreReader
from spanproof.page.documents.findings import Location
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.views.endpoints.route import EndpointRoutes
from spanproof.serve.views.services import kept, operations, survey
from spanproof.serve.views.services.route import ServicesRoute
from spanproof.serve.why.task import Task

pytestmark = pytest.mark.integration

ALL, LATE = "lookback=all", f"start={(NOW + 12 * SECOND) // 1000}"
FAULTS = SimpleNamespace(
    list_locations=lambda *_: [Location(str(t), "error", [], []) for t in range(1, 41, 4)],
    list_traces=lambda name, *_: ([id_of(int(name)).hex()], ""),
)


def open_site(directory):
    """(its index; a function that gives the answers for a period)."""
    reader = StoreReader(directory, skips_hidden=True)
    opened = Task(directory=directory, items_max=0), reader, SpanIndex(directory, reader)
    services = ServicesRoute(*opened, InProcess(), FAULTS.list_locations)
    site = Site([*services.list_routes(), *EndpointRoutes(*opened, FAULTS).list_routes()])

    def answer(period):
        queries = {"services": period, "endpoint": f"{period}&service=a&operation=x+y"}
        answers = (site.ask("GET", f"/api/view/{v}", parse_qs(q)) for v, q in queries.items())
        return [(one.status, one.body) for one in answers]

    return opened[2], answer


@pytest.fixture
def counted(monkeypatch):
    """Gets an entry for each home that is counted."""
    calls, count = [], survey.count_parts
    monkeypatch.setattr(survey, "count_parts", lambda *given: calls.append(1) or count(*given))
    return calls


@pytest.mark.extended
@pytest.mark.parametrize("is_tight", [False, True])
def test_kept_counts_follow_a_store_that_changes(tmp_path, monkeypatch, is_tight):
    """Traces straddle files, some spans and targets of links come late, and old files go."""
    if is_tight:
        monkeypatch.setattr(kept, "BYTES_MAX", 4000)
        monkeypatch.setattr(operations, "OPERATIONS_MAX", 90)
    draw = random.Random(5)

    def arrive(span):
        trace = int.from_bytes(span.resource_spans[0].scope_spans[0].spans[0].trace_id)
        return trace + draw.choice([0] * 20 + [2] * 5 + [25])

    requests = batch(sorted(make_odd_traffic(draw), key=arrive), 10)
    with receiving(tmp_path, seal_bytes=2000) as writer:
        index, answer = open_site(tmp_path)

        def compare(period=ALL):
            assert answer(period) == open_site(tmp_path)[1](period)

        writer.store(*requests[:9])
        compare()
        writer.store(*requests[9:15])
        compare(LATE)
        writer.store(requests[15])
        compare()
        writer.clear("hide")
        writer.store(*requests[16:])
        compare()
        writer.clear("unhide")
        compare()
    compare()
    counts = kept.find_kept(index).counts.values()
    assert 0 < sum(count.n_bytes for count in counts) <= kept.BYTES_MAX
    assert [status for status, _body in answer(ALL)] == [200, 200]


def make_requests(traces):
    return batch([make("a", t, 1, 0, "x y", SERVER, at=NOW + t * SECOND) for t in traces], 1)


def test_a_late_span_moves_its_trace_and_a_lost_file_takes_its_spans_along(tmp_path):
    answer = open_site(make_store(tmp_path, make_requests(range(1, 6)), seal_bytes=1))[1]
    assert b'"calls":5' in answer(ALL)[1][1]
    late = batch([make("b", 1, 2, 1, "late", SERVER, at=NOW + SECOND)])
    make_store(tmp_path, [*late, *make_requests([6])], seal_bytes=1)
    assert answer(ALL) == open_site(tmp_path)[1](ALL)
    min(tmp_path.glob("*.segment")).unlink()
    assert answer(ALL) == open_site(tmp_path)[1](ALL)
    assert b"Counted without a root span: 1 trace" in answer(ALL)[0][1]


@pytest.mark.extended
def test_a_server_at_rest_counts_the_closed_files_and_an_answer_the_rest(tmp_path, counted):
    with receiving(tmp_path, seal_bytes=1) as writer:
        writer.store(*make_requests(range(1, 9)))
        (index, answer), has_rested = open_site(tmp_path), threading.Event()
        index.call_at_rest(lambda _stopping: has_rested.set())
        with index.kept_current(print):
            assert has_rested.wait(60)
        writer.store(*make_requests([9]))
        counted.clear()
        assert b'"calls":9' in answer(ALL)[1][1]
        assert len(counted) == 3  # the file that was the last, and the last for each view


def test_operations_outside_the_period_do_not_change_its_labels(tmp_path):
    spans = [
        make("a", t, 1, 0, f"job-{t + 1000}", SERVER, at=NOW + t * SECOND) for t in range(1, 41)
    ]
    route = open_route(make_store(tmp_path, batch(spans, 13), seal_bytes=1), items_max=0)
    assert [row.operation for row in ask(route, ALL).operations] == ["job-{id}"]
    assert [row.operation for row in ask(route, "lookback=1s").operations] == ["job-1040"]
