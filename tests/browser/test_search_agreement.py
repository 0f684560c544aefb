"""A report and a server give the page the same answers."""

import gzip
import json
from contextlib import closing, contextmanager
from urllib.parse import urlencode

import msgspec
import pytest
from tests.support.browser import open_page
from tests.support.paths import ROOT
from tests.support.server import running_server
from tests.support.shown_names import collect_names, quote, write_odd_names
from tests.support.viewer import FAILED, T0, log, pairs, span, write_lines

import spanproof
from spanproof.page.signals import _OTHER_LEVELS
from spanproof.recording import Recording
from spanproof.serve.query import language, terms
from spanproof.vocabulary.calls import GRPC_CODES

pytestmark = pytest.mark.extended

SHOP = ROOT / "examples/shop/recorded/demo.jsonl.gz"
DAY_MS = 86_400_000
QUANTILES = ("p50_ns", "p99_ns")
CONNECT = """async (json) => {
  const [{ Report }, { Server }] = await Promise.all(
    ["report", "server"].map((name) => import(`/static/data/${name}.js`)));
  const readAll = async (key, step) => {
    const rows = [];
    for (let cursor = ""; cursor !== null; ) {
      const answer = await step(cursor);
      rows.push(...answer[key]);
      cursor = answer.cursor;
    }
    return rows;
  };
  const questions = (source) => ({
    hits: (query) => readAll("hits", (cursor) =>
      source.search(new URLSearchParams(`${query}&cursor=${cursor}`))),
    logs: (values) => readAll("entries", (cursor) => source.readLogs({ ...values, cursor })),
  });
  window.report = new Report(JSON.parse(json));
  window.ask = ([name, ...values]) => Promise.all([report, new Server()].map((source) =>
    (questions(source)[name] ?? source[name]).apply(source, values)
      .catch((error) => error.message)));
}"""
READ_NAMES = """async () => {
  const names = await import("/static/data/vocabulary.js");
  return { ...names, OTHER_FIELDS: [...names.OTHER_FIELDS] };
}"""
# What each finds: the last digits of the traces' ids, or None if it is refused.
PARAMETERS = {
    "": "1234", "status=ok": "134", "status=error": "12", "status=error&max_duration=10ms": "1",
    "max_duration=1,5 ms": "1", "min_duration=1m30s": "3", "service=db&min_duration=1 min": "1",
    "min_duration=100": None, "min_duration=2s&max_duration=1s": None,
    "operation=GET": "123", "operation=GET&match=label": "", "operation=GET /items/{id}": "12",
    "operation=GET /items/7": "1", "operation=SELECT … FROM stock WHERE id = ?": "1",
    "operation=job-{id}": "4",
    f"start={T0 // 1000 + 5000}&end={T0 // 1000 + 10**6}": "23", "service=db&q=stock": "1",
}  # fmt: skip
SEARCHES = {
    "ITEMS": "123", "it*hat": "2", "stock items": "1", "items service=db": "", "*": "1234",
    "stock AND retry": "1", '"such host"': "1", "low": "4", "cpython": "", "web-1": "1234",
    "process.runtime.name=CPython": "4", "503": "2", "50": "2", "4711": "4", "471": "", "2": "4",
    "count=4711.0": "4", "count>4710.5": "4", "count=47*": "4", "big=9007199254740993": "4",
    "big=9007199254740992": "", "sizes=2": "4", "sizes!=2": "", "sizes>1": "4", "ratio=1": "4",
    "inner": "4", "nested": "", "owner=inn*": "4", "cached=TRUE": "4", "true": "", "key=ff": "4",
    "status=5xx": "2", "status>=500": "2", "http.response.status_code!=200": "2",
    "error=true": "12",
    "status!=error kind=server": "13", "kind:internal": "4", "name=get": "123", "name!=GET": "14",
    "name='GET /items/h*'": "2", "duration > 1 min": "13", "duration<=1,5ms": "14",
    "url.path=/jobs": "4", "rpc.status_code=unavailable": "4", "db.query.text=select*7": "1",
    '"http.*"=get': "123", "otel.status_code=ok": "4", "event=retry": "1", "event!=retry": "",
    "otel.scope.name=j*": "4", '"kind"=batch': "4", "trace=3": "3", "trace!=3": "124",
    "00000003": "3", "span=2 service=DB": "1", "localhost:80": "", "<name>": "",
    "/items/{id}": "12", '"GET /*.js"': "", "db · stock": "1", "name!=job-{id} kind=server": "123",
    "a*" * 60 + "b": "", "=1": None, "a=": None, "a= b=1": None, "a=~b": None, "a=>1": None,
    "a>b": None, "a OR b": None, '"open': None, "kind=batch": None, "service>a": None,
    "duration>5": None, "trace=xyz": None, "a " * 21: None, "a" * 2001: None,
    "é😀 status=bad " + "x" * 50: None,
}  # fmt: skip
SHOP_SEARCHES = (
    "reviews", "/reviews", "Cart", "ben-3", "db.query.text=SELECT*",
    "http.response.status_code>=500", "http.response.status_code!=200",
)  # fmt: skip
# The first letters of the records that each finds, newest first.
LOGS = [
    ({}, "{cba"), ({"limit": 1}, "{cba"), ({"level": "warn"}, "cb"), ({"service": "db"}, "b"),
    ({"trace": "1"}, "ba"), ({"start": T0 // 1000 + 3000, "end": T0 // 1000 + 4000}, "b"),
    ({"q": "LOCK"}, "b"), ({"q": "level>=error"}, "c"), ({"q": "level!=error"}, "ba"),
    ({"q": "text=a*"}, "a"), ({"q": "text!=a* service=unknown_service"}, "{c"),
    ({"q": "paid"}, "{"),
    ({"q": "tries>2"}, "b"), ({"q": "severe"}, "c"), ({"q": "trace!=1"}, "{"), ({"q": "info"}, ""),
    ({"q": "otel.scope.name=pool event.name=wait"}, "b"),
    ({"q": "level=loud"}, None), ({"level": "loud"}, None), ({"limit": 5000}, None),
]  # fmt: skip
TYPED = {
    "traces": (
        "", "stat", "process", "a service=", "kind=", "status=e", "name=", "sizes=", "owner=",
        'db.query.text="SELECT n', "http.request.method = ", "password=", "url.full=", "duration>",
    ),
    "logs": ("", "level=", "service=", "tries=", "text="),
}  # fmt: skip


def write_spans():
    def serve(trace, times, values):
        attributes = pairs(**values, **{"http.method": "GET"})
        return span(1, "web", times, trace=trace, name="GET", kind=2, attributes=attributes)

    query = {"name": "SELECT", "kind": 3, "events": [{"name": "retry"}], **FAILED}
    query["attributes"] = pairs(**{"db.statement": "SELECT n FROM stock WHERE id = 7"})
    values = pairs(
        ratio={"doubleValue": 1}, key={"bytesValue": "/w=="}, cached={"boolValue": True},
        sizes={"arrayValue": {"values": [{"intValue": 1}, {"intValue": 2}]}}, kind="batch",
        owner={"kvlistValue": {"values": pairs(nested="inner")}}, count={"intValue": 4711},
        big={"intValue": "9007199254740993"}, password="hunter2", text="a" * 5000,
        **{"http.target": "/jobs?n=1", "rpc.grpc.status_code": {"intValue": 14}},
        **{"http.url": "http://ann:hunter2@queue/"},
    )  # fmt: skip
    fields = {"name": "job-1234", "status": {"code": 1}, "traceState": "a=b", "attributes": values}
    orphan = span(2, "web", (DAY_MS, DAY_MS + 20), 1, 4, **fields)
    orphan["scopeSpans"][0]["scope"] = {"name": "jobs", "attributes": pairs(tier="low")}
    orphan["resource"]["attributes"] += pairs(**{"process.runtime.name": "CPython"})
    return [
        span(2, "db", (1, 100_000), 1, **query),
        serve(1, (0, 1.5), {"url.path": "/items/7"}),
        serve(2, (10, 244), {"url.path": "/items/hat", "http.status_code": "503"}),
        serve(3, (20, 90_020), {"http.route": "/items/all"}),
        span(3, "web", (DAY_MS, DAY_MS + 1), 2, 4),
        orphan,
    ]


def write_logs():
    def at(ms):
        return {"timeUnixNano": str(T0 + ms * 10**6)}

    tries = pairs(tries={"intValue": 3})
    lock = log(2, "blocked", severityNumber=13, attributes=tries, eventName="wait", **at(3))
    lock["resource"] = {"attributes": pairs(**{"service.name": "db"})}
    lock["scopeLogs"][0]["scope"] = {"name": "pool"}
    return [
        log(1, "accepted", severityNumber=9),
        lock,
        log(0, "crashed", severityText="SEVERE", traceId="", spanId="", **at(4)),
        log(1, "", trace=9, body={"kvlistValue": {"values": pairs(state="paid")}}, **at(5)),
    ]


@contextmanager
def open_sources(browser, folder, lines):
    """A page of a server with these lines, in which `ask` also asks their report."""
    documents = spanproof.check(lines, draw=True).documents
    with running_server(folder) as server, closing(open_page(browser)) as page:
        assert server.post("/api/import", lines, "application/octet-stream")[0] == 200
        page.goto(f"http://127.0.0.1:{server.http}")
        page.evaluate(CONNECT, msgspec.json.encode(documents).decode())
        yield lambda *question: page.evaluate("(question) => ask(question)", question), page


@pytest.fixture(scope="module")
def odd(browser, tmp_path_factory):
    lines = write_lines(write_spans(), write_logs())
    with open_sources(browser, tmp_path_factory.mktemp("odd"), lines) as (ask, page):
        yield ask, page


@pytest.fixture(scope="module")
def shop(browser, tmp_path_factory):
    lines = gzip.decompress(SHOP.read_bytes())
    with open_sources(browser, tmp_path_factory.mktemp("shop"), lines) as (ask, page):
        yield ask, page


def without(rows, *keys):
    return [{key: value for key, value in row.items() if key not in keys} for row in rows]


def find_hits(ask, query):
    """The same from both, or None if both refuse."""
    own, live = ask("hits", query)
    if isinstance(live, str):
        assert own == live if query.startswith("q=") else isinstance(own, str), query
        return None
    assert not isinstance(own, str), (query, own)
    own, live = (sorted(hits, key=lambda hit: hit["trace_id"]) for hits in (own, live))
    assert without(own, "summary", "findings") == without(live, "summary", "findings"), query
    return own


def test_they_find_the_same_traces(odd):
    searches = {urlencode({"q": q}): wanted for q, wanted in SEARCHES.items()}
    for query, wanted in (PARAMETERS | searches).items():
        hits = find_hits(odd[0], query)
        found = None if hits is None else "".join(hit["trace_id"][-1] for hit in hits)
        assert found == wanted, query
    assert [hit["summary"]["n_logs"] for hit in find_hits(odd[0], "")] == [2, 0, 0, 0]


def test_everyday_searches_find_the_shops_traces(shop):
    for q in SHOP_SEARCHES:
        hits = find_hits(shop[0], urlencode({"q": q}))
        assert hits, q
    assert len(find_hits(shop[0], f"q={hits[0]['trace_id'][:10]}")) == 1


def assert_names_are_found(ask, source):
    for name in collect_names(Recording(source, config=False)):
        for query in ({"q": f"name={quote(name)}"}, {"q": quote(name)}, {"operation": name}):
            own, live = (
                {hit["trace_id"] for hit in hits} for hits in ask("hits", urlencode(query))
            )
            assert own == live != set(), query


def test_they_find_each_name_that_is_shown(browser, shop, tmp_path):
    with open_sources(browser, tmp_path, write_odd_names()) as (ask, _page):
        assert_names_are_found(ask, write_odd_names())
    assert_names_are_found(shop[0], [SHOP])


def test_they_list_the_same_log_records(odd, shop):
    for values, wanted in LOGS:
        own, live = odd[0]("logs", values)
        if wanted is None:
            assert (type(own), type(live)) == (str, str), values
        else:
            assert without(own, "id") == without(live, "id"), values
            assert "".join(entry["text"][0] for entry in own) == wanted, values
    own, live = (sorted(map(json.dumps, without(rows, "id"))) for rows in shop[0]("logs", {}))
    assert own
    assert own == live


def test_they_suggest_the_same(odd):
    for signal, texts in TYPED.items():
        for text in texts:
            own, live = odd[0]("suggest", text, signal)
            assert own == live, text
            assert "hunter2" not in str(own)


def test_they_know_the_same_names(odd):
    names = odd[1].evaluate(READ_NAMES)
    assert {key: tuple(keys) for keys in names["SPELLINGS"] for key in keys} == language._SPELLINGS
    assert dict(names["OTHER_FIELDS"]) == language._OTHER_FIELDS
    assert {signal: tuple(own) for signal, own in names["FIELDS"].items()} == language.FIELDS
    assert names["KINDS"] == list(language.KINDS)
    assert names["LEVELS"] == [[level, *_OTHER_LEVELS[level]] for level in language.LEVELS]
    assert (tuple(names["GRPC_CODES"]), tuple(names["RUNTIME_KEYS"])) == (
        GRPC_CODES,
        terms.RUNTIME_KEYS,
    )


def test_they_describe_the_same_endpoints(shop):
    def roughly(value):
        """The server's quantiles are within 1 %."""
        if isinstance(value, dict):
            return {
                key: pytest.approx(own, rel=0.01) if own and key in QUANTILES else roughly(own)
                for key, own in value.items()
            }
        return [*map(roughly, value)] if isinstance(value, list) else value

    own, live = shop[0]("readEndpoints", {"start": 1})
    assert own == roughly(live)
    assert len(own["endpoints"]) > 10
    findings = set()
    for row in own["endpoints"]:
        own, live = shop[0](
            "readEndpoint", {"start": 1, "service": row["service"], "operation": row["operation"]}
        )
        findings |= set(own["findings"])  # the server may still be checking
        assert without([own], "findings") == roughly(without([live], "findings")), row
    assert findings


def test_they_draw_the_same_metrics(shop):
    own, live = shop[0]("readMetrics", {})
    assert own == live
    assert own["metrics"]
    for metric in own["metrics"]:
        own, live = shop[0]("readMetric", {"name": metric["name"]})
        assert own["lines"]
        assert without([own], "keys", "notes") == without([live], "keys", "notes"), metric
        assert own["notes"] == [note.partition(";")[0] for note in live["notes"]]
        service = metric["services"][-1]
        own, live = shop[0]("readMetric", {"name": metric["name"], "service": service})
        assert [line["labels"] for line in own["lines"]] == [
            line["labels"] for line in live["lines"]
        ]
    views = ["findings", "requests", "endpoints", "logs", "metrics", "services", "status"]
    assert shop[1].evaluate("() => report.listViews()") == views
