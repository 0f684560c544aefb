"""One trace of a store, as the page asks for it."""

import msgspec
import pytest
from tests.support.queries import NOW, id_of, join, make_span, open_store
from tests.support.sites import Site

import spanproof
from spanproof.errors import UsageError
from spanproof.page.documents.trace import Traces
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.views import trace
from spanproof.serve.why.task import Task

ID = id_of(1).hex()


@pytest.fixture
def ask(tmp_path):
    """Most spans are on a clock that is behind. One request was sent twice."""
    late = [make_span("db", 1, n, 1, at=NOW - 10**9 + n) for n in (2, 3)]
    with open_store(tmp_path) as store:
        store.send(*late, late[0], join(make_span("web", 1, 1, at=NOW + 1), make_span("web", 2, 1)))

        def answer(path, find_marks=lambda _id: [], quiet=0):
            task = Task(directory=tmp_path, config=False, quiet=quiet)
            route = trace.TraceRoute(StoredSpans(store.reader, store.index), task, None, find_marks)
            return Site(route.list_routes()).ask("GET", f"/api/view/traces/{path}")

        yield answer


def test_a_trace_comes_whole_without_copies_and_is_corrected_towards_its_root(ask):
    data = msgspec.json.decode(ask(ID).body, type=Traces)
    (head,) = data.traces
    assert (head.id, head.notes) == (ID, [])
    moved = [data.corrected.start_ns[row] > data.recorded.start_ns[row] for row in head.rows]
    assert moved == [False, True, True]
    assert spanproof.Recording(ask(f"{ID}/otlp").body).inputs[0].spans == 3


@pytest.mark.integration
def test_it_says_why_findings_may_be_missing(ask):
    def fail(_id):
        raise UsageError("cannot read the stored findings")

    assert b"cannot read the stored findings" in ask(ID, fail).body
    assert b"has just arrived" in ask(ID, quiet=10**6).body


@pytest.mark.integration
def test_first_digits_give_the_one_trace_that_they_begin(tmp_path):
    ids = ["abcdef0123" + "1" * 22, "abcdef0145" + "1" * 22, "12345678" * 4, "12345678".zfill(32)]
    with open_store(tmp_path) as store:
        for each in ids:
            request = make_span("web", 1, 1)
            request.resource_spans[0].scope_spans[0].spans[0].trace_id = bytes.fromhex(each)
            store.send(request)
        stored, task = (
            StoredSpans(store.reader, store.index),
            Task(directory=tmp_path, config=False),
        )
        store.site = Site(trace.TraceRoute(stored, task, None, lambda _id: []).list_routes())
        for digits, whole in (("ABCDEF012", 0), ("123456781", 2), ("12345678", 3)):
            assert store.get(f"/api/view/traces/{digits}")[1]["traces"][0]["id"] == ids[whole]
        assert ids[1].encode() in store.ask("/api/view/traces/abcdef0145/otlp").body
        for digits, status, words in (
            ("abcdef01", 400, b"2 trace ids begin with abcdef01"),
            ("abcdef02", 404, b"begins with abcdef02"),
            ("1234567", 404, b"is not stored"),
        ):
            answer = store.ask(f"/api/view/traces/{digits}")
            assert (answer.status, words in answer.body) == (status, True)


def test_a_wrong_id_and_a_huge_trace_are_refused(ask, monkeypatch):
    statuses = [ask(path).status for path in ("no!", "", "0", "abc", "abc/otlp")]
    assert statuses == [400, 404, 404, 404, 404]
    monkeypatch.setattr(trace, "ITEMS_MAX", 2)
    assert ask(ID).status == 413
