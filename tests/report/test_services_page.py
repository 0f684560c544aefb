"""The document `Services`: its figures against plain counting, and what its graph keeps."""

import math
import random
from collections import defaultdict

import msgspec
import pytest
from tests.support.parts import in_parts
from tests.support.properties import draw_seeds
from tests.support.queries import NOW, id_of, join, make_span
from tests.support.stored import SECOND, SHOP

from spanproof import Recording
from spanproof.page.documents.findings import Location
from spanproof.page.documents.services import Services
from spanproof.page.figures import write_rate
from spanproof.page.graph import NARROW, WIDE
from spanproof.page.services import describe_services
from spanproof.topics.speed.critical import traffic
from spanproof.topics.speed.critical.overview import analyse_overview
from spanproof.vocabulary.otlp import SpanKind


class World:
    """Random requests. `expected` has the (duration, failed) of each service and pair."""

    def __init__(self, seed, services, n_traces):
        self.draw, self.services = random.Random(seed), services
        self.spans, self.expected = [], defaultdict(list)
        for trace in range(1, n_traces + 1):
            root = self.add(services[0], trace, 0, "SERVER", [(services[0],)])
            self.call(services[0], trace, root, 3)

    def add(self, service, trace, parent, kind, flows=(), **fields):
        number, lasts = len(self.spans) + 1, self.draw.randrange(1, SECOND)
        failed, at = self.draw.random() < 0.1, NOW + trace % 1000 * SECOND
        fields |= {"kind": SpanKind[kind], "status": {"code": 2 if failed else 0}}
        self.spans.append(make_span(service, trace, number, parent, at=at, lasts=lasts, **fields))
        for ends in flows:
            self.expected[ends].append((lasts, failed))
        return number

    def call(self, caller, trace, parent, depth):
        callee = self.draw.choice([each for each in self.services if each != caller])
        both = [(caller, callee), (callee,)]
        match self.draw.choice(["client", "direct", "message", "link", "peer"]):
            case "client":
                client = self.add(caller, trace, parent, "CLIENT", both[:1], name=callee)
                self.add(caller, trace, parent, "CLIENT", both[:1], name=callee)  # no answer
                parent = self.add(callee, trace, client, "SERVER", both[1:])
            case "direct":
                parent = self.add(callee, trace, parent, "UNSPECIFIED", both)
            case "peer":
                key, text, peer = self.draw.choice(
                    [("db.system", "redis", "redis"), ("http.url", "http://u:p@h:1/x", "h:1")]
                )
                more = {"attributes": [{"key": key, "value": {"string_value": text}}]}
                outer = self.add(caller, trace, parent, "CLIENT", **more)
                self.add(caller, trace, outer, "CLIENT", [(caller, peer), (peer,)], **more)
                callee = caller
            case how:
                sent = self.add(caller, trace, parent, "PRODUCER")
                links = [{"trace_id": id_of(trace), "span_id": id_of(sent, 8)}]
                trace, parent = (trace, sent) if how == "message" else (trace + 1000, 0)
                parent = self.add(callee, trace, parent, "CONSUMER", both, links=links)
        if depth:
            self.call(callee, trace, parent, depth - 1)


def write(tmp_path, spans):
    (path := tmp_path / "spans.pb").write_bytes(join(*spans).SerializeToString())
    return str(path)


def describe(path, locations=()):
    document = describe_services(Recording(path).run(analyse_overview()), locations)
    return msgspec.json.decode(msgspec.json.encode(document), type=Services)


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(3))
def test_the_figures_are_those_of_plain_counting_also_in_parts(tmp_path, seed):
    world = World(seed, "abcd", 40)
    world.draw.shuffle(world.spans)
    document = describe(path := write(tmp_path, world.spans))
    rows = {(row.service,): row.traffic for row in document.services}
    rows |= {(row.caller, row.callee): row.traffic for row in document.calls}
    assert rows.keys() == world.expected.keys()
    for ends, calls in world.expected.items():
        row, times, n = rows[ends], sorted(ns for ns, _ in calls), len(calls)
        assert (row.calls, row.errors) == (n, sum(failed for _, failed in calls))
        assert [row.p50_ns, row.p99_ns] == [times[math.ceil(q * n) - 1] for q in (0.5, 0.99)]
        assert n / 40 < row.rate < n / 39
    assert {row.service for row in document.services if row.is_inferred} == {"redis", "h:1"}
    assert describe_services(in_parts(path, 3).run(analyse_overview())) == document


def test_calls_to_a_crashed_service_fail_and_a_message_counts_once():
    document = describe(str(SHOP / "crash.jsonl.gz"))
    calls = {(row.caller, row.callee): row.traffic for row in document.calls}
    assert (calls["web", "cart"].calls, calls["web", "cart"].errors) == (8, 4)
    assert calls["checkout", "mail"].calls == calls["checkout", "queue"].calls == 4
    assert [edge.callee for edge in document.graph.wide.edges if edge.is_dashed] == ["mail"]


def test_colour_is_health_also_as_callers_saw_it_and_findings_are_only_counted():
    graph = describe(str(SHOP / "crash.jsonl.gz"), [Location("e", "error", ["mail"], [])]).graph
    nodes = {node.service: node for node in graph.wide.nodes}
    assert (nodes["mail"].tone, nodes["mail"].findings) == ("plain", ["e"])
    assert ", 0 failed" in nodes["cart"].title  # by its own spans
    assert (nodes["cart"].tone, nodes["cart"].lines[1]) == ("error", "50 % failed for callers")
    edges = {(edge.caller, edge.callee): edge for edge in graph.wide.edges}
    assert (edges["web", "cart"].tone, edges["web", "cart"].lines) == (
        "error",
        ["1.53/s", "p99 28.2 ms", "50 % failed"],
    )
    assert edges["web", "catalogue"].tone == "plain"
    assert all(edge.label and edge.lines[0].endswith("/s") for edge in edges.values())
    assert edges["catalogue", "sqlite"].thickness > edges["checkout", "mail"].thickness
    assert graph.wide.width <= 1.2 * WIDE.width  # the page scales it
    assert graph.wide.height <= WIDE.height


@pytest.mark.integration
def test_a_large_graph_keeps_the_findings_and_counts_the_rest(tmp_path):
    path = write(tmp_path, World(1, [f"service-{i}\x1b" for i in range(80)], 80).spans)
    plain = describe(path)
    service, pair = plain.services[-1].service, (plain.calls[-1].caller, plain.calls[-1].callee)
    locations = [Location("n", "note", [service], [pair]), Location("e", "error", [service], [])]
    graph = describe(path, locations).graph
    for layout, room in ((graph.wide, WIDE), (graph.narrow, NARROW)):
        [node] = [node for node in layout.nodes if node.findings]
        assert (node.service, node.findings) == (service, ["e", "n"])
        [edge] = [edge for edge in layout.edges if edge.findings]
        assert (edge.caller, edge.callee) == pair
        assert f"{len(plain.services) - room.services} services" in layout.left_out
        assert f"{len(plain.calls) - len(layout.edges)} links" in layout.left_out
    assert all(edge.lines for edge in graph.wide.edges)
    assert graph.narrow.width <= 1.1 * NARROW.width
    assert rb"\u001b" not in msgspec.json.encode(plain)


@pytest.mark.parametrize(
    ("limit", "words"), [("FLOWS_MAX", "Not listed: 2 services"), ("OPERATIONS_MAX", "too many")]
)
def test_a_limit_is_stated(monkeypatch, limit, words):
    monkeypatch.setattr(traffic, limit, 2)
    assert words in describe(str(SHOP / "one.jsonl.gz")).notes[0]


@pytest.mark.integration
def test_a_span_without_times_service_or_peer_is_counted(tmp_path):
    path = write(tmp_path, [make_span(None, 1, 1, at=0, lasts=0, kind=SpanKind.CLIENT)])
    document = describe(path)
    assert document.graph.wide.nodes[0].lines == ["(no service)", "1 call"]
    assert document.start_us is document.flame is None
    assert [note.split(":")[0] for note in document.notes] == [
        "Not in the graph",
        "Counted but not timed",
    ]
    assert describe_services(in_parts(path, 3).run(analyse_overview())) == document


def test_a_rate_has_at_most_three_digits():
    rates = [write_rate(each) for each in (1_234_567, 1.234, 0.0501, 0.0001)]
    assert rates == ["1,230,000/s", "1.23/s", "0.05/s", "< 0.001/s"]
