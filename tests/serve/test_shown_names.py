"""Any name that is shown finds its traces: on the page, through the API, and in files."""

import gzip
import json
import random
import shutil
from contextlib import contextmanager

import pytest
from tests.support.paths import OURS, ROOT
from tests.support.queries import Traces, open_store, parse_json
from tests.support.shared import shared
from tests.support.shown_names import collect_names, quote, write_odd_names
from tests.support.sites import Site

from spanproof.drawing.names import service_name
from spanproof.order.names import Names
from spanproof.recording import Recording
from spanproof.serve.query.language import Query, parse_query
from spanproof.serve.query.recorded import RecordingSource
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.views.search.route import SearchRoute

pytestmark = pytest.mark.integration

NAMES_MAX = 50


class NoFaults:
    def find_faults(self, _trace_ids):
        return {}


class Searches:
    def __init__(self, store):
        route = SearchRoute(StoredSpans(store.reader, store.index), NoFaults(), float)
        store.site = Site(route.list_routes() + store.api.list_routes())
        self.store, self.recording = store, Recording([store.directory], config=False)
        self.file, self.ids = RecordingSource(self.recording), Names(self.recording.spans)

    def ask_page(self, **query):
        return {hit["trace_id"] for hit in self.store.get("/api/view/search", query)[1]["hits"]}

    def find(self, q):
        """The traces, on which the server and the search of files agree."""
        rows = self.file.select(Query(parse_query(q))).tolist()
        found = self.ask_page(q=q)
        assert found == {self.ids.id_of(row, "trace_id") for row in rows}, q
        return found

    def assert_law(self):
        shown = sorted(collect_names(self.recording).items())
        assert shown
        for name, traces in random.Random(1).sample(shown, min(len(shown), NAMES_MAX)):
            q = f"name={quote(name)}"
            assert traces <= (found := self.find(q)) <= self.find(quote(name)), name
            assert traces <= self.ask_page(operation=name), name
            (newest,) = self.store.get("/api/traces", {"q": q, "limit": 1})[1]["data"]
            assert newest["traceID"].zfill(32) in found, name
        for name in map(service_name, set(self.recording.requests.service.to_list())):
            assert self.find(f"service={quote(name)}") == self.ask_page(service=name) != set()


@contextmanager
def open_searches(directory, data):
    """Its resources take turns in two files, so that calls and answers lie apart."""
    if data.startswith(b"{"):
        documents = map(json.loads, data.splitlines())
        requests = [parse_json(each) for each in documents if "resourceSpans" in each]
    else:
        requests = [Traces.FromString(data)]
    parts = [each for request in requests for each in request.resource_spans]
    with open_store(directory) as store:
        store.send(Traces(resource_spans=parts[::2]))
    with open_store(directory) as store:
        store.send(Traces(resource_spans=parts[1::2]))
        yield Searches(store)


@pytest.fixture(scope="module")
def odd(tmp_path_factory):
    with open_searches(tmp_path_factory.mktemp("odd"), write_odd_names()) as searches:
        yield searches


@pytest.mark.extended
def test_each_kind_of_name_is_found(odd):
    odd.assert_law()


def test_a_name_finds_no_other_spans(odd):
    wanted = {
        'name="GET cart /items/:sku"': {1, 2}, 'name="GET cart /other/:sku"': set(),
        'name="GET /left"': {3}, 'name=handle name!="GET /left"': {4}, 'name="GET /*.js"': set(),
        'name="POST /graphql (Cart)"': {5}, '"PDOStatement::execute: SELECT a FROM caps"': {8},
        'name=GET kind=client name!="GET cart /items/:sku"': set(), 'name="SELECT … @ b"': set(),
        'name="pg.query: SELECT … @ b"': {10}, "web · job-{id}": {*range(11, 16)},
    }  # fmt: skip
    assert {q: {int(one, 16) for one in odd.find(q)} for q in wanted} == wanted
    assert not odd.store.get("/api/traces", {"operation": "GET cart /items/:sku"})[1]["data"]


def test_a_late_answer_renames_its_call(tmp_path):
    call, answer = parse_json(json.loads(write_odd_names())).resource_spans[:2]
    with open_store(tmp_path) as store:
        for part, n in ((call, 0), (answer, 1)):
            store.send(Traces(resource_spans=[part]))
            assert len(Searches(store).find("kind=client name=GET*cart*")) == n


@pytest.mark.extended
@pytest.mark.parametrize("run", ["healthy", "crash"])
def test_each_name_of_the_shop_is_found(tmp_path, run):
    data = gzip.decompress((ROOT / f"examples/shop/recorded/{run}.jsonl.gz").read_bytes())
    with open_searches(tmp_path, data) as searches:
        searches.assert_law()


@pytest.mark.extended
@pytest.mark.parametrize(
    "name",
    [
        "real-systems/axios-loop-slugs.jsonl",
        "real-systems/next-healthy.jsonl",
        "real-systems/pydantic-ai-healthy.jsonl",
        "real-systems/traefik-and-axios-retry.jsonl",
        "real-systems-2/doctrine-healthy.jsonl",
        "real-python/wagtail-6.1-base.pb",
    ],
)
def test_each_name_of_a_real_recording_is_found(tmp_path, name):
    with open_searches(tmp_path, gzip.decompress(shared(f"field/{name}.gz").read_bytes())) as own:
        own.assert_law()


@pytest.mark.extended
@pytest.mark.parametrize("release", ["", "68f2152b", "ed165520"])
def test_each_name_in_a_released_store_is_found(tmp_path, release):
    kept = shared(f"released/{release}/store") if release else OURS / "released/store-1"
    with open_store(shutil.copytree(kept, tmp_path / "store")) as store:
        Searches(store).assert_law()
