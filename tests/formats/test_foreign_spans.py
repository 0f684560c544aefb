"""Zipkin v1, what is packed into Zipkin's texts, SkyWalking, and Jaeger's FOLLOWS_FROM."""

from __future__ import annotations

import io
import json

import pytest
from tests.support.printed_spans import AT_NS, CHILD, REQUESTS, ROOT, TRACE, gist, lines, read

import spanproof
from spanproof.formats.jaeger.writer import write_jaeger
from spanproof.table.identity import NO_PARENT, identify

AT_US, AT_MS = AT_NS // 10**3, AT_NS // 10**6


def said(value, ms, service):
    return {"value": value, "timestamp": AT_US + 1000 * ms, "endpoint": {"serviceName": service}}


def test_both_halves_of_a_call_in_one_span_of_version_1():
    times = [
        ("cs", 0, "web"),
        ("sr", 2, "db"),
        ("slow", 3, "db"),
        ("ss", 5, "db"),
        ("cr", 9, "web"),
    ]
    span = {
        "traceId": TRACE,
        "id": ROOT,
        "name": "get",
        "annotations": [said(*each) for each in times],
        "binaryAnnotations": [
            {"key": "rows", "value": "2", "endpoint": {"serviceName": "db"}},
            {"key": "sa", "value": True, "endpoint": {"serviceName": "db"}},
        ],
    }
    reading = read(json.dumps([span]))
    table = reading.table
    assert reading.format == "zipkin-v1"
    assert gist(table) == [(ROOT, "", "get", 2, 0, 2, 5), (ROOT, "", "get", 3, 0, 0, 9)]
    assert table.attribute("resources", "service.name") == ["web", "db"]
    assert table.attribute("spans", "rows") == [None, "2"]
    assert table.attribute("spans", "peer.service") == ["db", None]
    assert table.numbers("events", "parent_id").tolist() == [1]
    assert identify(table).parent.tolist() == [NO_PARENT, 0]


def test_a_local_span_of_version_1_has_the_service_of_its_marker():
    marker = {"key": "lc", "value": "", "endpoint": {"serviceName": "web"}}
    span = {"traceId": TRACE, "id": ROOT, "timestamp": f"{AT_US}.0", "duration": 9000.0}
    table = read(json.dumps([span | {"binaryAnnotations": [marker]}])).table
    assert gist(table) == [(ROOT, "", "", 0, 0, 0, 9)]
    assert table.attribute("resources", "service.name") == ["web"]


@pytest.mark.parametrize(
    ("value", "name", "n"),
    [
        ('a|b|{"n":1,"x":"|{"}|0', "a|b", 1),
        ('"row":{"n":1}', "row", 1),
        ('{"row": {"n": 1}}', "row", 1),
        ("a|{b}|0", "a|{b}|0", None),
    ],
)
def test_links_and_events_in_zipkins_texts(value, name, n):
    tags = {"otlp.link.0": f'{TRACE}|{CHILD}|k=v|{{"n":2}}|3', "otlp.link.1": "no link"}
    span = {"traceId": TRACE, "id": ROOT, "tags": tags, "annotations": [{"value": value}]}
    table = read(json.dumps([span])).table
    assert (table.events.column("name").to_pylist(), table.attribute("events", "n")) == (
        [name],
        [n],
    )
    (link,) = table.links.to_pylist()
    assert (link["span_id"].hex(), link["trace_state"]) == (CHILD, "k=v")
    assert (link["dropped_attributes_count"], table.attribute("links", "n")) == (3, [2])
    assert table.attribute("spans", "otlp.link.1") == ["no link"]


def test_skywalking_joins_segments():
    def span(segment, number, kind, start, end, refs=()):
        return {
            "traceId": "a1.7.1767",
            "segmentId": segment,
            "spanId": number,
            "parentSpanId": number - 1,
            "refs": [{"traceId": t, "parentSegmentId": "web", "parentSpanId": 1} for t in refs],
            "serviceCode": segment,
            "startTime": AT_MS + start,
            "endTime": AT_MS + end,
            "type": kind,
            "isError": segment == "db",
        }

    spans = [
        span("web", 0, "Entry", 0, 9),
        span("web", 1, "Exit", 1, 8),
        span("db", 0, "Entry", 2, 5, ["other", "a1.7.1767"]),
    ]
    table = read(json.dumps({"data": {"trace": {"spans": spans}}})).table
    assert identify(table).parent.tolist() == [NO_PARENT, 0, 1]
    assert sorted(row[3:] for row in gist(table)) == [(2, 0, 0, 9), (2, 2, 2, 5), (3, 0, 1, 8)]
    assert (table.links.num_rows, table.residue.num_rows) == (1, 0)


def as_jaeger(table):
    out = io.BytesIO()
    write_jaeger(table, out)
    return out.getvalue()


@pytest.mark.parametrize(("kind", "parent"), [("internal", ROOT), ("consumer", None)])
def test_follows_from_is_a_parent_or_a_messages_link_and_is_written_back(kind, parent):
    references = [{"refType": "FOLLOWS_FROM", "traceID": TRACE, "spanID": ROOT}]
    tags = [{"key": "span.kind", "type": "string", "value": kind}]
    span = {"traceID": TRACE, "spanID": CHILD, "operationName": "o", "flags": "1"}
    table = read(json.dumps([span | {"references": references, "tags": tags}])).table
    assert table.spans.column("parent_span_id").to_pylist() == [parent and bytes.fromhex(parent)]
    assert table.attribute("spans", "opentracing.ref_type") == [parent and "follows_from"]
    (written,) = json.loads(as_jaeger(table))["data"][0]["spans"]
    assert (written["references"], written["tags"]) == (references, tags)


def test_a_root_with_a_link_is_a_root_after_a_round_trip():
    link = json.dumps({"links": [{"traceId": TRACE, "spanId": CHILD}]})[1:-1]
    table = read(lines(REQUESTS).replace('"parentSpanId": ""', link)).table
    again = read(as_jaeger(table)).table
    assert (gist(again), again.links.num_rows) == (gist(table), 1)


@pytest.mark.integration
@pytest.mark.parametrize(("reference", "waited"), [("CHILD_OF", True), ("FOLLOWS_FROM", False)])
def test_a_follower_is_not_waited_for(reference, waited):
    def span(span_id, kind, start, **more):
        tags = [{"key": "span.kind", "value": kind}]
        ids = {"traceID": TRACE, "spanID": span_id, "operationName": kind}
        return ids | {"startTime": AT_US + start, "duration": 5000, "tags": tags} | more

    references = [{"refType": reference, "traceID": TRACE, "spanID": ROOT}]
    spans = [span(ROOT, "client", 0), span(CHILD, "server", 1000, references=references)]
    outlives = bool(spanproof.check(spans, ignore=["convention"]).counts)
    spans[1]["duration"] = 3000
    path = {row.operation[1] for row in spanproof.critical_path(spans).by_operation}
    assert ("server" in path, outlives) == (waited, waited)
