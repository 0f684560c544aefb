"""The traces that a report embeds: their contents, their order, and what is left out."""

import gzip
import pickle
import random
import re

import networkx as nx
import pytest
from tests.support import samples
from tests.support.html_page import Page
from tests.support.properties import draw_seeds
from tests.support.viewer import (
    FAILED,
    MS,
    T0,
    log,
    pairs,
    read_documents,
    span,
    write_lines,
    write_markup,
)

import spanproof
from spanproof.order.names import Names
from spanproof.page.trace import excerpt, texts
from spanproof.report import html

pytestmark = pytest.mark.integration


def describe(spans, logs=()):
    return read_documents(spanproof.check(write_lines(spans, logs)).html()).excerpt.traces


def read_attributes(data, attributes, owner):
    own = range(*attributes.offsets[owner : owner + 2])
    return {data.texts[attributes.keys[i]]: data.texts[attributes.values[i]] for i in own}


def list_names(data):
    return {int(t.id): [data.texts[data.spans.name[row]] for row in t.rows] for t in data.traces}


def test_a_span_brings_its_attributes_resource_events_links_and_log_records():
    nested = {"arrayValue": {"values": [{"boolValue": False}, {"stringValue": "ä"}]}}
    attributes = pairs(sql="SELECT\n\t1\u202e", n={"intValue": str(2**63 - 1)}, both=nested)
    attributes += pairs(raw={"bytesValue": "AP8="}, x={"doubleValue": "NaN"}, none={})
    event = {"name": "retry", "timeUnixNano": str(T0 + 3 * MS), "attributes": pairs(why="busy")}
    more = {"events": [event], "links": [{"traceId": "7" * 32, "spanId": "8" * 16}], **FAILED}
    spans = [span(1, "web", (0, 9)), span(2, "db", (1, 5), 1, attributes=attributes, **more)]
    data = describe(spans, [log(2, "slow", severityNumber=13), log(2, "elsewhere", trace=5)])
    assert read_attributes(data, data.spans.attributes, 1) == {
        "sql": "SELECT\n  1\\u202e", "n": "9223372036854775807", "both": '[false, "ä"]',
        "raw": "00ff", "x": "nan", "none": "",
    }  # fmt: skip
    resource = data.scopes.resource[data.spans.scope[1]]
    assert read_attributes(data, data.resources, resource)["host.name"] == "db-1"
    assert (data.events.span, data.events.after_ns) == ([1], [2 * MS])
    assert read_attributes(data, data.events.attributes, 0) == {"why": "busy"}
    numbers = [*data.links.span_id, *data.logs.body, *data.logs.severity]
    assert [data.texts[n] for n in numbers] == ["8" * 16, "slow", "WARN"]
    assert (data.spans.failed, data.spans.duration_ns) == ([0, 1], [9 * MS, 4 * MS])


@pytest.mark.parametrize("seed", draw_seeds(5))
def test_the_order_of_sequential_calls_is_that_of_true_time_whatever_the_clocks(seed):
    draw, spans, times, ticks = random.Random(seed), [], [], iter(range(1000))
    offsets = {service: draw.uniform(-5000, 5000) for service in "abcd"}

    def call(service, kind, parent, depth):
        start = next(ticks)
        for _ in range(1 if kind == 3 else draw.randint(1, 3) if depth else 0):
            call(draw.choice("abcd") if kind == 3 else service, 5 - kind, start + 1, depth - 1)
        times.append((start, next(ticks)))
        spans.append(
            span(start + 1, service, [t + offsets[service] for t in times[-1]], parent, kind=kind)
        )

    call("a", 2, 0, 6)
    order = describe(spans).order
    graph = nx.DiGraph(zip(order.cause, order.effect, strict=True))
    for point, (_, end) in zip(order.end, times, strict=True):
        later = nx.descendants(graph, point)
        assert [one in later for one in order.start] == [end < start for start, _ in times]


def test_a_server_that_outlasts_its_call_is_not_before_the_next_one():
    late = span(3, "db", (2, 50), 2, kind=2)
    calls = [span(n, "web", times, 1, kind=3) for n, times in ((2, (1, 5)), (4, (6, 9)))]
    order = describe([span(1, "web", (0, 10)), *calls, late]).order
    earlier = nx.ancestors(nx.DiGraph(zip(order.cause, order.effect, strict=True)), order.start[2])
    assert [point in earlier for point in order.end] == [False, True, False, False]


def test_cycles_missing_times_and_odd_ids_are_drawn():
    untimed = {"startTimeUnixNano": "0", "endTimeUnixNano": "0"}
    data = describe([
        span(1, "web", (5, 1), 2), span(2, "web", (1, 2), 1), span(3, "", (1, 2), 9, traceId=""),
        span(4, "web", (0, 0), trace=2, **untimed), span(5, "db", (0, 0), 4, trace=2, **untimed),
    ])  # fmt: skip
    heads = [(head.id.lstrip("0"), head.rows, head.is_logical) for head in data.traces]
    assert heads == [("1", [0, 1], False), ("2", [3, 4], True), ("(no id)", [2], False)]
    assert data.spans.duration_ns[0] is None
    assert data.recorded.start_ns[3] < data.recorded.start_ns[4]


def test_long_values_are_cut_only_as_far_as_needed(monkeypatch):
    spans = [span(1, "web", (1, 2), attributes=pairs(a="x" * 2500, b="y" * 2500))]
    assert "x" * 2500 in describe(spans).texts
    monkeypatch.setattr(texts, "CHARACTERS_MAX", 4500)
    assert "x" * 2000 + "… (500 more characters)" in describe(spans).texts


def test_a_large_example_is_cut_around_its_fault_and_says_so(monkeypatch):
    monkeypatch.setattr(excerpt, "SPANS_MAX", 5)
    monkeypatch.setattr(excerpt, "FILL_MAX", 5)
    large = [span(n, "web", (n, 99), min(n - 1, 1)) for n in range(1, 30)]
    large.append(span(50, "web", (50, 60), 29, **FAILED))
    data = describe([span(9, "web", (1, 2), trace=9), *large, span(7, "mail", (1, 2), 77, trace=6)])
    assert list_names(data) == {1: ["op1", "op2", "op29", "op50"], 6: ["op7"]}
    assert "26 spans" in data.traces[0].notes[0]
    assert not set(data.recorded.critical[0]) & set(data.traces[0].rows)


def test_traces_with_errors_come_before_quiet_ones(monkeypatch):
    monkeypatch.setattr(excerpt, "FILL_MAX", 4)
    spans = [
        span(1, "web", (n, n + 0.5), trace=n, **(FAILED if n > 6 else {})) for n in range(1, 10)
    ]
    assert list(list_names(describe(spans))) == [1, 7, 8, 9]


@pytest.mark.extended
@pytest.mark.parametrize("options", [{}, {"engine": "local", "parts": 2}])
def test_the_embedded_otlp_keeps_each_span_with_its_service(options, tmp_path):
    services = ["web", "db", "web", "db", "web"]
    spans = [span(n, name, (n, 20 - n), n - 1, **FAILED) for n, name in enumerate(services, 1)]
    (path := tmp_path / "spans.json").write_bytes(write_lines(spans))
    packed = read_documents(spanproof.check(path, **options).html()).excerpt.otlp
    names = Names(spanproof.Recording(gzip.decompress(packed)).spans)
    assert [*map(names, range(5))] == [f"{name} · op{n}" for n, name in enumerate(services, 1)]


def test_a_report_without_figures_of_services_says_why():
    (note,) = read_documents(html.render(samples.report())).services.notes
    assert "not counted" in note


def test_no_text_can_leave_its_place_in_the_file():
    for text in (spanproof.check(write_markup()).html(), html.render(samples.report())):
        tags = [tag for tag, _ in Page(text).elements if tag != "meta"]
        assert tags == ["html", "head", "title", "style", "link", "body", "pre", "script", "script"]
        assert not re.search("<!--|unsafe-|[\x00-\x09\x0b-\x1f\u2028\u202e]", text)


def test_a_drawn_report_keeps_its_page_through_pickling():
    drawn = pickle.loads(pickle.dumps(spanproof.check(write_markup(), draw=True)))
    assert drawn.html() == spanproof.check(write_markup()).html()
