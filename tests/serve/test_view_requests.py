"""The live list has each trace once, however its spans arrive between the polls."""

import json
import random
from collections import Counter
from contextlib import closing
from urllib.parse import parse_qs

import pytest
from tests.support.queries import NOW, Store, join, make_span
from tests.support.sites import Site

from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.writer import StoreWriter
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.views.search import live


class Page:
    """A store with a clock, and one cursor for each query."""

    def __init__(self, directory, **options):
        self.seconds, self.cursors = 0, {}
        self.writer = StoreWriter(directory, Retention(), notify=print, clock=self.now, **options)
        self.send, self.close = Store(directory, self.writer).send, self.writer.close
        reader = StoreReader(directory, skips_hidden=True)
        self.index = SpanIndex(directory, reader)
        stored = StoredSpans(reader, self.index)
        self.site = Site(live.LiveRoute(stored, self, self.now).list_routes())

    def now(self):
        return NOW + self.seconds * 10**9

    def find_faults(self, _trace_ids):
        return {}

    def ask(self, query):
        answer = self.site.ask("GET", "/api/view/requests", parse_qs(query))
        return answer.status, json.loads(answer.body)

    def poll(self, query=""):
        """(trace, span) of each new hit."""
        status, self.last = self.ask(f"{query}&after={self.cursors.get(query, '')}")
        assert status == 200, self.last
        self.cursors[query] = self.last["cursor"]
        ids = ((hit["trace_id"], hit["span_id"]) for hit in self.last["hits"])
        return [(int(trace, 16) >> 8, int(span, 16) >> 8) for trace, span in ids]


@pytest.fixture
def page(tmp_path):
    with closing(Page(tmp_path)) as opened:
        yield opened


@pytest.mark.extended
def test_each_trace_is_listed_once_in_any_order_of_arrival(tmp_path):
    chance, traces = random.Random(1), range(1, 31)

    def make(n, span):
        user = {"key": "user", "value": {"string_value": f"ben-{n % 2}"}}
        fields = {"kind": 2 * (n % 4 > 0), "status": {"code": 2 * (n % 3 == 0 and span == 3)}}
        fields |= {"attributes": [user][: span == 2], "lasts": n * 1000 // span}
        return make_span(["web", "cart", "db"][span - 1], n, span, span - 1, **fields)

    spans = [make(n, span) for n in traces for span in (1, 2, 3) if span > 1 or n % 5]
    spans = chance.sample(spans + spans[:10], len(spans) + 10)
    expected = {
        "": set(traces),
        "service=db&status=error": set(traces[2::3]),
        "q=ben-1 db": set(traces[::2]),
        "min_duration=16us": {n for n in traces if n >= 16 and n % 5},
    }
    listed = {query: [] for query in expected}
    with closing(Page(tmp_path, seal_bytes=3000)) as page, page.index.kept_current(print):
        for turn in range(12):
            for query, own in listed.items():
                own.extend(page.poll(query))
                assert (page.last["n_left_out"], page.last["notes"]) == (0, [])
            if turn < 9:
                page.send(join(*spans[turn::9]))
            page.seconds += 3 if turn < 9 else 40
        assert {n for n, _span in page.poll("service=web")} == {n for n in traces if n % 5}
    for query, own in listed.items():
        assert Counter(n for n, _span in own) == Counter(expected[query]), query


def test_a_trace_waits_for_its_root_for_a_while(page):
    page.send(*(make_span("cart", n, 2, 1, kind=2 * (n < 3)) for n in (1, 2, 3)))
    assert page.poll() == []
    page.seconds = live.ENTRY_WAIT_SECONDS - 1
    page.send(make_span("web", 1, 1))
    assert page.poll() == [(1, 1)]
    page.seconds += 1
    assert page.poll() == [(2, 2)]
    page.send(make_span("web", 2, 1))
    page.seconds = -3600  # the clock was set back
    assert page.poll() == []
    page.seconds = live.SPAN_WAIT_SECONDS
    assert page.poll() == [(3, 2)]


def test_what_is_left_out_is_counted(page, monkeypatch):
    def send(numbers):
        page.send(*(make_span("web", n, 1, at=NOW + n * 1000) for n in numbers))

    monkeypatch.setattr(live, "REQUESTS_MAX", 2)
    monkeypatch.setattr(live, "TRACES_MAX", 5)
    send(range(1, 4))
    assert (page.poll(), page.last["n_left_out"]) == ([(3, 1), (2, 1)], 0)
    send(range(4, 9))
    assert (page.poll(), page.last["n_left_out"], page.last["notes"]) == ([(8, 1), (7, 1)], 3, [])
    send(range(9, 15))
    assert (page.poll(), page.last["n_left_out"]) == ([(14, 1), (13, 1)], 3)
    assert page.last["notes"] == ["more requests are left out than could be counted"]
    page.seconds = 100
    assert (page.poll(), page.last["notes"]) == ([], [])


@pytest.mark.integration
@pytest.mark.parametrize("mode", ["hide", "delete"])
def test_the_list_goes_on_after_clearing(page, mode):
    page.send(make_span("web", 1, 1))
    assert page.poll() == [(1, 1)]
    page.send(make_span("web", 2, 1))
    page.writer.clear(mode)
    assert (page.poll(), page.last["notes"], page.poll("service=web")) == ([], [], [])
    page.send(make_span("web", 3, 1))
    assert (page.poll(), page.last["notes"], page.poll("service=web")) == ([(3, 1)], [], [(3, 1)])


def test_the_cursor_of_another_store_begins_the_list_again(page):
    page.send(make_span("web", 1, 1))
    page.cursors[""] = f"{2**40}-0-0"
    assert page.poll() == [(1, 1)]
    assert "begins again" in page.last["notes"][0]


@pytest.mark.parametrize("query", ["after=1", "after=1-2-x", "finding=f", "cursor=1"])
def test_a_bad_parameter_is_named(page, query):
    status, body = page.ask(query)
    assert (status, query.partition("=")[0] in body["error"]["message"]) == (400, True)
