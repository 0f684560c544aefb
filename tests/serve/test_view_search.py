"""The page's search against a plain twin, however it is cut into steps."""

import json
import random
from itertools import count
from typing import NamedTuple
from urllib.parse import parse_qs, urlencode

import pytest
from starlette.datastructures import QueryParams
from tests.support import services
from tests.support.queries import NOW, id_of, join, make_span, open_store
from tests.support.sites import Site

from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.serve.api.parameters import read_view_search
from spanproof.serve.query import examples, selection
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.views.search import route as search
from spanproof.serve.views.search import traces as search_traces

SERVICES = ("web", "web2", None, "line\nbreak")
NAMES = ("get", "", "long\u202e" * 60, "back\\slash")
FAULTY = range(0, 40, 3)


class Faults:
    def find_faults(self, trace_ids):
        return {one: ["f"] for one in trace_ids if int(one, 16) >> 8 in FAULTY}

    def list_traces(self, finding_id, _since_ns, _until_ns):
        return ([id_of(n).hex() for n in FAULTY], "") if finding_id == "f" else ([], "unknown")


class Span(NamedTuple):
    trace: int
    number: int
    is_root: bool
    service: str | None
    name: str
    start_us: int
    lasts: int
    failed: bool
    user: str | None

    def encode(self):
        return make_span(
            self.service, self.trace, self.number, 0 if self.is_root else 999,
            at=self.start_us * 1000, lasts=self.lasts, name=self.name,
            status={"code": 2 if self.failed else 0},
            attributes=[] if self.user is None else [text_attribute("user", self.user)],
        )  # fmt: skip

    def as_hit(self):
        return {
            "trace_id": id_of(self.trace).hex(),
            "span_id": id_of(self.number, 8).hex(),
            "service": printable(self.service or "(no service)"),
            "name": printable(self.name or "(no name)"),
            "start_us": self.start_us,
            "duration_ns": self.lasts,
            "failed": self.failed,
            "findings": ["f"] if self.trace in FAULTY else [],
            "outside": "",
            "summary": None,
        }


def text_attribute(key, value):
    return {"key": key, "value": {"string_value": value}}


def ask(store, query, clock=float):
    route = search.SearchRoute(StoredSpans(store.reader, store.index), Faults(), clock)
    answer = Site(route.list_routes()).ask(
        "GET", "/api/view/search", parse_qs(query, keep_blank_values=True)
    )
    return answer.status, json.loads(answer.body)


def take_steps(store, query="", clock=float):
    steps, cursor = [], ""
    while cursor is not None:
        status, step = ask(store, f"{query}&cursor={cursor}", clock)
        assert status == 200, step
        steps.append(step)
        cursor = step["cursor"]
    return steps


def keep_longest(hits):
    return {hit["trace_id"]: hit for hit in sorted(hits, key=lambda hit: hit["duration_ns"])}


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    """Traces that are spread over a segment and a log. Some lack a root, and some are retried."""
    rng, directory = random.Random(1), tmp_path_factory.mktemp("store")
    spans = [
        Span(
            k // 4 + 1, k + 1, k % 4 == 0 and k % 20 != 0, rng.choice(SERVICES), rng.choice(NAMES),
            rng.randrange(1, 100), lasts, rng.random() < 0.2, rng.choice([None, "", "a=b", "a\t"]),
        )
        for k, lasts in enumerate(rng.sample(range(1, 161), 160))
    ]  # fmt: skip
    sent = [span.encode() for span in rng.sample(spans + spans[:20], 180)]
    requests = [join(*sent[k::8]) for k in range(8)]
    with open_store(directory) as store:
        store.send(*requests[:4])
    with open_store(directory) as store, store.index.kept_current(print):
        store.send(*requests[4:])
        yield store, spans


@pytest.fixture
def store(tmp_path):
    with open_store(tmp_path) as opened:
        yield opened


BY_ROOT = {
    "": lambda _: True,
    "start=20&end=1970-01-01T00:00:00.000060Z": lambda s: 20 <= s.start_us < 60,
    "finding=f": lambda s: s.trace in FAULTY,
}
BY_TRACE = {
    "min_duration=50 ns&max_duration=0.1µs": lambda root, _: 50 <= root.lasts <= 100,
    "status=ok": lambda root, _: not root.failed,
    "status=error&min_duration=80ns": lambda root, has_error: has_error and root.lasts >= 80,
}
BY_SPAN = {
    "service=web": lambda s: s.service == "web",
    "service=(no service)&status=ok": lambda s: s.service is None and not s.failed,
    "service=unknown_service&operation=(no name)": lambda s: not s.service and not s.name,
    r"service=line\nbreak&finding=f": lambda s: s.service == SERVICES[3] and s.trace in FAULTY,
    r"service=line%0Abreak&operation=back\slash": lambda s: s[3:5] == (SERVICES[3], NAMES[3]),
    f"operation={printable(NAMES[2])}": lambda s: s.name == NAMES[2],
    "service=web&max_duration=60ns": lambda s: s.service == "web" and s.lasts <= 60,
    "status=error&start=50": lambda s: s.failed and s.start_us >= 50,
    "attribute=user&attribute=error": lambda s: s.user is not None and s.failed,
    "attribute=user=": lambda s: s.user == "",
    "attribute=user=a=b&attribute=user": lambda s: s.user == "a=b",
    r"attribute=user=a\t": lambda s: s.user == "a\t",
    "q=EB2 duration>=50ns": lambda s: s.service == "web2" and s.lasts >= 50,
    "q=name!=get user!=a*&status=error": lambda s: s.name != "get" and s.user == "" and s.failed,
    "q=service=unknown* status=ok": lambda s: s.service is None and not s.failed,
    'q="a=b"&service=web': lambda s: s.user == "a=b" and s.service == "web",
}


@pytest.mark.extended
@pytest.mark.parametrize("query", BY_ROOT | BY_SPAN, ids=lambda query: query[:30])
def test_any_steps_find_what_the_twin_finds(world, monkeypatch, query):
    store, spans = world
    if query in BY_ROOT:
        rooted = {span.trace for span in spans if span.is_root}
        spans = [span for span in spans if span.is_root or span.trace not in rooted]
    expected = keep_longest(map(Span.as_hit, filter((BY_ROOT | BY_SPAN)[query], spans)))
    (whole,) = take_steps(store, query)
    assert keep_longest(whole["hits"]) == expected
    assert whole["n_matches"] == len(whole["hits"]) == len(expected) > 0
    assert whole["hits"] == sorted(whole["hits"], key=lambda hit: -hit["start_us"])
    monkeypatch.setattr(selection, "WORK_MAX", 1)
    for seconds_a_batch in (1, 0.12):
        steps = take_steps(store, query, count(0, seconds_a_batch).__next__)
        assert keep_longest(hit for step in steps for hit in step["hits"]) == expected
        progress = [step["progress"] for step in steps]
        assert progress == sorted(set(progress))
        assert 0 < progress[0] < progress[-1] == 1
        assert not any(step["notes"] for step in steps)


@pytest.mark.integration
@pytest.mark.parametrize("query", BY_TRACE)
def test_a_duration_or_status_alone_is_about_the_trace(world, monkeypatch, query):
    store, spans = world
    roots = {s.trace: s for s in sorted(spans, key=lambda s: (s.is_root, s.lasts))}.values()
    failing = {span.trace for span in spans if span.failed}
    expected = keep_longest(s.as_hit() for s in roots if BY_TRACE[query](s, s.trace in failing))
    assert keep_longest(take_steps(store, query)[0]["hits"]) == expected
    monkeypatch.setattr(selection, "WORK_MAX", 1)
    steps = take_steps(store, query, count().__next__)
    assert keep_longest(hit for step in steps for hit in step["hits"]) == expected


@pytest.mark.integration
@pytest.mark.parametrize("items_max", [0, 1000], ids=["counted in the index", "analysed whole"])
def test_each_operation_of_the_services_finds_its_own_traces(store, monkeypatch, items_max):
    """No batch has enough spans to infer their labels, and all start after their roots ended."""
    requests, expected, numbers = [[], [], [], []], {}, count(1)

    def add(label, name, kind, values, route=None):
        def make(service, number, name, kind, values):
            pairs = [text_attribute(*pair) for pair in values.items()]
            fields = {"name": name, "kind": kind, "attributes": pairs}
            return make_span(service, n, number, number - 1, at=NOW + number * 10**9, **fields)

        n = next(numbers)
        expected.setdefault(label, set()).add(id_of(n).hex())
        requests[n % 3] += [make("edge", 1, "root", 1, {}), make("web", 2, name, kind, values)]
        if route:
            requests[3].append(make("cart", 3, "GET", 2, get | {"http.route": route}))

    get = {"http.method": "GET"}
    for user in (a + b for a in "klmnop" for b in "klmnop"):
        add("GET /users/{id}", "GET", 2, get | {"url.path": f"/users/{user}"})
        add("SET seen:?", "SET", 3, {"db.statement": f"SET seen:{user} 1"})
    for n in range(1000, 1005):
        add("job-{id}", f"job-{n}", 1, {})
    for name in ("job-all", "GET", "/order/{key}", "/order/all"):
        add(name, name, 2, {})
    add("GET /users/me", "GET", 2, get | {"http.route": "/users/me"})
    for item, route in (("hat", "/items/:sku"), ("cap", None), ("all", "/items/all")):
        url = {"url.full": f"http://10.0.0.1/items/{item}"}
        add(f"GET cart {route or '/items/:sku'}", "GET", 3, get | url, route)
    for peer in "ab":
        values = {"db.statement": "SELECT n FROM stock", "server.address": peer}
        add(f"SELECT n FROM stock @ {peer}", "SELECT", 3, values)
    store.send(*(join(*spans) for spans in requests))

    monkeypatch.setattr(selection, "WORK_MAX", 1)
    route = services.open_route(store.directory, items_max=items_max)
    found = {}
    for row in services.ask(route, "lookback=all").operations:
        if row.service == "web":
            link = urlencode({"operation": row.operation, "start": row.start_us, "end": row.end_us})
            (step,) = take_steps(store, f"service=web&match=label&{link}")
            found[row.operation] = {hit["trace_id"] for hit in step["hits"]}
    assert found == expected


@pytest.mark.integration
def test_further_words_may_be_in_other_spans_of_the_trace(world):
    store, spans = world
    others = {span.trace for span in spans if span.user == "a=b"}
    own = [span for span in spans if span.service == "web2"]
    expected = keep_longest(span.as_hit() for span in own if span.trace in others)
    assert keep_longest(take_steps(store, 'q="a=b" web2')[0]["hits"]) == expected
    assert len({s.trace for s in own if s.user == "a=b"}) < len(expected) < len({s[0] for s in own})


def test_the_beginning_of_an_id_is_found_without_decoding(store, monkeypatch):
    trace, span, commit = 0x8AE7690AEC << 80, 0xC4DAB6A9CF8AAD, text_attribute("sha", "8ae7690aed")
    store.send(make_span("web", trace, 1), make_span("web", 2, span))
    store.send(make_span("web", 3, 1, attributes=[commit]))

    def find(words):
        return [int(hit["trace_id"], 16) >> 8 for hit in take_steps(store, f"q={words}")[0]["hits"]]

    assert (find("8ae7690aed"), sorted(find("8ae769"))) == ([3], [3, trace])
    monkeypatch.delattr(selection, "decode_requests")
    assert find("8AE7690AEC") == find("trace=8a") == [trace]
    assert find("c4dab6a9c") == find("span=c4") == [2]


def test_one_trace_is_decoded_for_the_labels_of_equal_calls(tmp_path, monkeypatch):
    """All calls look alike. Their answers are in a later file, and one lies behind a proxy."""

    def make(service, n, span, kind, values, **fields):
        pairs = [text_attribute(*pair) for pair in ({"http.method": "GET"} | values).items()]
        fields |= {"name": "GET", "kind": kind, "attributes": pairs}
        return make_span(service, n, span, span - 1, **fields)

    labels = ["GET 10.0.0.1/a/{id}", "GET cart /a/:sku", "GET proxy /a/{id}", "GET proxy /a/:key"]
    url, path = {"url.full": "http://10.0.0.1/a/12"}, {"url.path": "/a/12"}
    with open_store(tmp_path) as store:
        store.send(join(*(make("web", n, 1, 3, url, status={"code": 2}) for n in range(4, 44))))
    answers = [make("cart", n, 2, 2, {"http.route": "/a/:sku"}) for n in range(5, 44, 4)]
    answers += [make("proxy", n, 2, 2, path) for n in range(4, 44) if n % 4 > 1]
    answers += [make("api", n, 3, 2, path | {"http.route": "/a/:key"}) for n in range(7, 44, 4)]
    fetched, fetch = [], examples.fetch_traces
    monkeypatch.setattr(
        examples, "fetch_traces", lambda *a, **k: fetched.extend(a[1]) or fetch(*a, **k)
    )
    with open_store(tmp_path) as store:
        store.send(join(*answers))
        hits = take_steps(store, "service=web&status=error")[0]["hits"]
    expected = {id_of(n).hex(): labels[n % 4] for n in range(4, 44)}
    assert ({hit["trace_id"]: hit["name"] for hit in hits}, len(fetched)) == (expected, 4)


@pytest.mark.integration
def test_summaries_count_each_span_once_and_admit_a_limit(world, monkeypatch):
    def summarize(*numbers):
        query = {"trace": [id_of(n).hex() for n in numbers]}
        return json.loads(
            Site(search_traces.list_summary_routes(store.reader))
            .ask("GET", "/api/view/summaries", query)
            .body
        )

    store, spans = world
    for n, summary in enumerate(summarize(*range(1, 41)), 1):
        own = [span for span in spans if span.trace == n]
        times = [span.start_us * 1000 + ns for span in own for ns in (0, span.lasts)]
        roots = [span for span in own if span.is_root]
        longest = [span.as_hit() for span in roots if span.lasts == max(r.lasts for r in roots)]
        root = summary.pop("root_id", ""), summary.pop("request", "(no name)")
        assert root in ([(hit["span_id"], hit["name"]) for hit in longest] or [("", "(no name)")])
        assert summary == {
            "n_spans": 4,
            "n_services": len({span.service for span in own}),
            "n_errors": sum(span.failed for span in own),
            "duration_ns": max(times) - min(times),
            "is_partial": False,
        }
    assert summarize(99) == [None]
    assert "at most 50" in summarize(*range(51))["error"]["message"]
    monkeypatch.setattr(selection, "WORK_MAX", 1)
    monkeypatch.setattr(examples, "BYTES_MAX", 1)
    monkeypatch.setattr(examples, "_KEPT", {})
    assert summarize(1)[0]["is_partial"]
    assert "too large" in take_steps(store, "operation=get&match=label")[0]["notes"][0]


def test_limits_are_named(world):
    store, _ = world
    nothing = {"hits": [], "n_matches": 0, "cursor": None, "progress": 1}
    assert take_steps(store, "finding=other") == [nothing | {"notes": ["unknown"]}]


def test_unreadable_findings_stop_only_a_search_by_finding(world, monkeypatch):
    def refuse(*_arguments):
        raise UsageError("damaged")

    monkeypatch.setattr(Faults, "find_faults", refuse)
    monkeypatch.setattr(Faults, "list_traces", refuse)
    (step,) = take_steps(world[0])
    assert (len(step["hits"]), step["notes"]) == (40, ["findings are not marked: damaged"])
    assert ask(world[0], "finding=f")[0] == 500


def test_damage_is_named(store):
    assert take_steps(store)[0]["hits"] == []
    store.send(make_span("broken", 1, 1), make_span("web", 2, 1))
    (path,) = (p for p in store.directory.iterdir() if p.is_file() and b"broken" in p.read_bytes())
    path.write_bytes(path.read_bytes().replace(b"broken", b"BROKEN"))
    (step,) = take_steps(store)
    assert (step["n_matches"], step["notes"]) == (1, ["not searched: 1 damaged part of the store"])


def test_damage_is_named_after_a_restart_too(tmp_path):
    with open_store(tmp_path) as store:
        store.send(make_span("broken", 1, 1), make_span("web", 2, 1))
    (path,) = tmp_path.glob("*.segment")
    path.write_bytes(path.read_bytes().replace(b"broken", b"BROKEN"))
    with open_store(tmp_path) as store, store.index.kept_current(print):
        store.send(make_span("web", 3, 1))
        take_steps(store)
    with open_store(tmp_path) as store:
        assert take_steps(store)[0]["notes"] == ["not searched: 1 damaged part of the store"]


@pytest.mark.integration
def test_a_sample_is_even_and_keeps_the_outliers(store):
    def make(n):
        status = {"code": 2 if n % 500 == 7 else 0}
        lasts = 10**9 if n % 500 == 9 else n * 7919 % 1000
        return make_span("web", n, 1, at=NOW + n * 1000, lasts=lasts, status=status)

    store.send(join(*map(make, range(1, 4001))))
    (step,) = take_steps(store)
    shown = {int(hit["trace_id"], 16) >> 8 for hit in step["hits"]}
    assert (step["n_matches"], len(shown)) == (4000, search.HITS_MAX)
    assert shown > {*range(7, 4000, 500), *range(9, 4000, 500), *range(3901, 4001)}
    assert all(180 < sum(n // 1000 == part for n in shown) < 280 for part in range(3))


def test_unfinished_spans_have_no_duration_and_are_not_ok(store):
    pending = [text_attribute("logfire.span_type", "pending_span")]
    store.send(make_span("web", 1, 2, 1, lasts=0, attributes=pending))
    store.send(make_span("web", 2, 1, lasts=-NOW), make_span("web", 3, 1, at=0, lasts=0))
    hits = take_steps(store, "service=web")[0]["hits"]
    assert [hit["start_us"] for hit in hits] == [NOW // 1000, NOW // 1000, None]
    assert {(hit["span_id"], hit["duration_ns"]) for hit in hits} == {(id_of(1, 8).hex(), None)}
    for query in ("max_duration=1s", "status=ok", "end=0", f"start={10**16}", "attribute=event"):
        assert take_steps(store, query)[0]["hits"] == []


def test_requests_may_have_more_rows_together_than_one_may(store, monkeypatch):
    monkeypatch.setattr("spanproof.formats.otlp.outline.ROOM_BYTES", 10_000)
    store.send(*(make_span("web", n, 1, events=[{}] * 200) for n in range(1, 21)))
    assert take_steps(store)[0]["n_matches"] == 20


@pytest.mark.parametrize(("text", "ms"), [(" 1.5 S ", 1500), ("2 min 3 s", 123_000), ("0", 0)])
def test_durations_are_read_as_people_type_them(text, ms):
    (term,) = read_view_search(QueryParams(max_duration=text)).query.terms
    assert term.number == ms * 10**6


@pytest.mark.parametrize(
    ("query", "cause"),
    [
        ("servce=web", "servce"),
        ("service=a&service=b", "more than once"),
        ("min_duration=250", "min_duration"),
        ("min_duration=1 5s", "min_duration"),
        ("min_duration=2s&max_duration=1s", "greater"),
        ("status=fine", "error or ok"),
        ("attribute==x", "key"),
        ("start=2&end=1", "ends before"),
        ("match=name", "label"),
        ("cursor=-1", "cursor"),
        ("q=duration>fast", "expected a duration"),
    ],
)
def test_a_bad_parameter_is_named(world, query, cause):
    status, body = ask(world[0], query)
    assert status == 400
    assert cause in body["error"]["message"]
