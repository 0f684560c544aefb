"""An answer that says it is incomplete does not pass, and every command names what it skipped."""

from __future__ import annotations

import json

import pytest
from tests.support.printed_spans import (
    AT_NS,
    DEBUG,
    GIST,
    REQUESTS,
    ROOT,
    TRACE,
    gist,
    go,
    in_full,
    lines,
    read,
)

import spanproof
from spanproof.cli import main
from spanproof.errors import TraceError
from spanproof.formats.otlp.wire import block, number, text
from spanproof.formats.unknown_keys import meant_by

US = AT_NS // 1000
SPAN = {
    "traceID": TRACE,
    "spanID": ROOT,
    "operationName": "get",
    "startTime": US,
    "duration": 5,
    "process": {"serviceName": "shop"},
}
OBSERVATION = {
    "id": "a",
    "traceId": "t",
    "parentObservationId": None,
    "startTime": "2026-01-01T00:00:00.000Z",
    "endTime": "2026-01-01T00:00:01.000Z",
}
ROW = {
    "Timestamp": "2026-01-01 00:00:00",
    "TraceId": TRACE,
    "SpanId": ROOT,
    "ParentSpanId": "",
    "SpanName": "get",
    "Duration": 5,
}
SEGMENT = {"traceId": "t", "segmentId": "s", "spanId": 0, "startTime": 5, "endTime": 9}


def search(total=1, n=0, **more):
    hit = {"_id": str(n), "_source": SPAN | {"spanID": f"{n + 1:016x}"}}
    return {"took": 1, "hits": {"total": total, "hits": [hit]}} | more


def frames(meta, **more):
    names = [name for name in SPAN if name != "process"]
    schema = {"meta": meta, "fields": [{"name": name} for name in names]}
    frame = {"schema": schema, "data": {"values": [[TRACE], [ROOT], ["get"], [US // 1000], [5]]}}
    return {"results": {"A": {"frames": [frame]}} | more}


def rows(total):
    meta = [{"name": name} for name in ROW]
    return {"meta": meta, "data": [ROW], "rows_before_limit_at_least": total}


def jaeger(span=SPAN, **more):
    return {"data": [{"traceID": TRACE, "spans": [span]}], "total": 0} | more


TRUNCATED = "trace has more than 1 spans, showing first 1 spans only"
FAILURE = {"reason": {"reason": "node left"}}
INCOMPLETE = {
    "timed out": [search(timed_out=True)],
    "terminated early": [search(terminated_early=True)],
    '2 shards.*"node left"': [search(_shards={"failed": 2, "failures": [FAILURE]})],
    "1 shard ": [search(_shards={"total": 2, "successful": 1, "failed": 0})],
    "1 cluster": [search(_clusters={"skipped": 1})],
    "1 of 3 hits": [search({"value": 3, "relation": "eq"})],
    "1 of 2 hits": [search(2), search(2)],
    "track_total_hits": [search({"value": 1, "relation": "gte"})],
    "partial results": [{"id": "x", "is_partial": True, "response": search()}],
    "node left": [{"responses": [search(), {"error": FAILURE["reason"], "status": 500}]}],
    "search timed out": [search(), {"took": 9, "timed_out": True, "hits": {"hits": []}}],
    'partial trace: "big"': [{"trace": REQUESTS[0], "status": "PARTIAL", "message": "big"}],
    'trace: "late"': [*REQUESTS, {"trace": {}, "status": "PARTIAL", "message": "late"}],
    'trace: "m': [{"message": "m" * 300, "status": "PARTIAL", "trace": REQUESTS[0]}],
    "Tempo": [{"message": "big", "status": 1, "trace": REQUESTS[0]}],
    "not found.*404": [jaeger(errors=[{"code": 404, "msg": "trace not found"}])],
    "truncated": [jaeger(SPAN | {"warnings": [TRUNCATED]})],
    "deadline": [{"result": REQUESTS[0]}, {"error": {"httpCode": 500, "message": "deadline"}}],
    "storage": [{"errors": [{"message": "storage"}], "data": {"trace": {"spans": [SEGMENT]}}}],
    "refused": [frames({}, B={"error": "refused", "status": 500})],
    "limited": [frames({"notices": [{"severity": "warning", "text": "limited"}]})],
    "a partial trace": [frames({"custom": {"partial": True}})],
    "1 of 7 rows": [{"data": [OBSERVATION], "meta": {"totalItems": 7}}],
    "cursor": [{"data": [OBSERVATION], "meta": {"cursor": "abc"}}],
    "1 of 9 rows": [rows(9)],
}
WHOLE = {
    "search": [search(timed_out=False, _shards={"total": 2, "successful": 2, "skipped": 1})],
    "scrolled": [search(2, 0), search(2, 1)],
    "tempo": [{"trace": REQUESTS[0], "status": "COMPLETE", "metrics": {}}],
    "jaeger": [jaeger(errors=None, limit=20)],
    "grafana": [frames({"custom": {"partial": False}, "notices": [{"severity": "info"}]})],
    "pages": [
        {"data": [OBSERVATION], "meta": {"totalItems": 2, "cursor": "abc"}},
        {"data": [OBSERVATION | {"id": "b"}], "meta": {"totalItems": 2}},
    ],
    "rows": [rows(1)],
}
FORMS = {
    "lines": lines,
    "indented": lambda answers: lines(answers, 1),
    "in a log": lambda answers: "$ curl\n" + lines(answers),
}


@pytest.mark.integration
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("reason", INCOMPLETE)
def test_an_incomplete_answer_is_unknown_and_says_why(reason, form):
    reading = read(FORMS[form](INCOMPLETE[reason]))
    assert len(reading.table)
    (gap,) = reading.left_out
    with pytest.raises(TraceError, match=f"the answer is incomplete: .*{reason}"):
        raise gap


@pytest.mark.integration
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("name", WHOLE)
def test_a_whole_answer_lacks_nothing(name, form):
    reading = read(FORMS[form](WHOLE[name]))
    assert len(reading.table)
    assert not reading.left_out


@pytest.mark.integration
@pytest.mark.parametrize("status", [0, 1])
def test_tempo_s_protobuf_is_read_with_its_status(status, tmp_path):
    (tmp_path / "a.jsonl").write_text(lines(REQUESTS))
    spanproof.convert(tmp_path / "a.jsonl", str(tmp_path / "a.pb"))
    answer = block(1, (tmp_path / "a.pb").read_bytes()) + block(2, b"")
    answer += (number(3, 1) + text(4, "too large")) * status
    assert gist(read(answer).table) == GIST
    report = spanproof.check(answer, fail_on="error")
    assert (report.verdict.exit_status, "too large" in report.text()) == (3 * status, bool(status))


@pytest.mark.integration
@pytest.mark.parametrize("command", ["check", "skew", "critical-path", "show", "order", "info"])
def test_every_command_names_what_is_missing_or_skipped(command, tmp_path, capfd):
    answer = {"trace": REQUESTS[0], "status": "PARTIAL", "message": "too large"}
    (tmp_path / "a.log").write_text("starting\n" + lines([answer]))
    status = main([command, str(tmp_path / "a.log")])
    output = "".join(capfd.readouterr())
    assert output.count("too large") == 1
    assert "other lines" in output or "1 line of other output skipped" in output
    assert status == 3 or command not in ("check", "skew")


@pytest.mark.integration
def test_an_unknown_key_is_named_and_a_misspelt_one_is_unknown():
    whole = lines(REQUESTS)
    report = spanproof.check(
        whole.replace('"kind"', '"colour": 1, "kind"').encode(), fail_on="error"
    )
    assert report.verdict is spanproof.Verdict.HOLDS
    assert "1 unknown key not interpreted: colour (2)" in report.text()
    typed = whole.replace('"kind"', '"type": "http.server", "kind"')  # of OTLP 1.12
    assert "unknown key" not in spanproof.check(typed.encode()).text()
    typed = whole.replace('"spans"', '"type": "http.server", "spans"')
    assert "1 unknown key not interpreted: type" in spanproof.check(typed.encode()).text()
    report = spanproof.check(
        whole.replace("parentSpanId", "parentSpanID").encode(), fail_on="never"
    )
    assert report.verdict is spanproof.Verdict.UNKNOWN
    assert "'parentSpanID' (2 times): did you mean 'parentSpanId'?" in report.text()
    assert [meant_by(name, ("kind", "id")) for name in ("kidn", "ip", "ID")] == ["kind", "", "id"]


def test_unknown_keys_are_counted_however_many_there_are():
    extra = "".join(f'"extra{n}": 1, ' for n in range(100))
    notes = read(lines(REQUESTS).replace('"kind"', extra + '"kind"')).notes
    assert (len(notes), notes.total()) == (32, 200)


def test_text_behind_nul_bytes_is_read_on_request():
    holed = b"\0" * 5000 + lines(REQUESTS).encode()
    with pytest.raises(TraceError, match="5,000 NUL bytes"):
        read(holed)
    reading = read(holed, keep_going=True)
    assert (gist(reading.table), len(reading.left_out)) == (GIST, 1)


@pytest.mark.parametrize(
    "more",
    ['\n{"error": "no"}', "\n\tinfo\tretry\nName: x", '\n-> a (b)\n{\n  "a": 1\n}\nEvents:x'],
)
def test_the_debug_exporter_s_texts_may_have_any_lines(more):
    changed = DEBUG.replace("GET /", "GET /" + more).replace("Int(2)", f"Str(f(){more})")
    changed = changed.replace(": Unset", ": Unset\n    Status message : no" + more)
    reading = read(changed)
    root, child = in_full(reading.table).values()
    assert (root["name"], root["status_message"]) == ("GET /" + more, "no" + more)
    assert child["attributes"]["rows"] == "f()" + more
    assert (child["resource"], reading.left_out) == ({"service.name": "shop"}, ())


def test_stored_binary_tags_are_hex_and_the_api_s_base64():
    tagged = SPAN | {"tags": [{"key": "k", "type": "binary", "value": "cafe0102"}]}
    for span, size in ((tagged, 4), (tagged | {"processID": "p1"}, 6)):
        assert len(read(json.dumps(span)).table.span_attributes["bytes"][0].as_py()) == size


def test_go_s_nested_values_are_unwrapped():
    items = [{"Type": "BYTESLICE", "Value": "AAH/"}, {"Type": "FLOAT64", "Value": 2}]
    value = {"Type": "MAP", "Value": [{"Key": "a", "Value": {"Type": "SLICE", "Value": items}}]}
    span = go(GIST[0]) | {"Attributes": [{"Key": "k", "Value": value}]}
    found = in_full(read(json.dumps(span)).table)[ROOT]["attributes"]
    assert found == {"k": {"a": [b"\0\1\xff", 2.0]}}


def test_go_s_attributes_may_be_plain_objects():
    span = go(GIST[0]) | {"Attributes": [{"Key": "a"}, {"n": 2}], "Resource": {"service.name": "b"}}
    table = read(json.dumps(span)).table
    assert in_full(table)[ROOT]["attributes"] == {"Key": "a", "n": 2}
    assert table.attribute("resources", "service.name") == ["b"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "end", "is_skewed"),
    [("Kafka/t/Consumer", 1036, False), ("Kafka/t/Consumer", 236, True), ("RabbitMQ", 1036, True)],
)
def test_a_kafka_consumer_of_skywalking_may_start_before_the_send(name, end, is_skewed):
    def span(service, start, end, **more):
        own = {"segmentId": service, "serviceCode": service, "serviceInstanceName": service}
        times = {"startTime": US // 1000 + start, "endTime": US // 1000 + end}
        return SEGMENT | own | times | {"layer": "MQ"} | more

    ref = {"traceId": "t", "parentSegmentId": "p", "parentSpanId": 0}
    consumer = span("c", 200, end, type="Entry", endpointName=name, refs=[ref])
    spans = [span("p", 1020, 1030, type="Exit"), consumer]
    report = spanproof.check({"data": {"trace": {"spans": spans}}})
    assert any(code.startswith("skew.") for code in report.counts) == is_skewed


@pytest.mark.parametrize(
    ("own", "times"),
    [
        ({"timestamp": US}, (5, 9)),
        ({"duration": 1000}, (5, 9)),
        ({"timestamp": US, "duration": 1000}, (0, 1)),
    ],
)
def test_zipkin_v1_s_own_times_count_only_together(own, times):
    annotations = [
        {"timestamp": US + 1000 * at, "value": value, "endpoint": {"serviceName": "shop"}}
        for at, value in ((5, "sr"), (9, "ss"))
    ]
    span = {"traceId": TRACE, "id": ROOT, "annotations": annotations} | own
    assert gist(read(json.dumps([span])).table)[0][-2:] == times


def test_zipkin_v1_s_lone_client_address_is_a_server_s_peer():
    address = {"key": "ca", "value": True, "endpoint": {"serviceName": "web"}}
    span = {"traceId": TRACE, "id": ROOT, "binaryAnnotations": [address]}
    found = in_full(read(json.dumps([span])).table)[ROOT]
    assert (found["kind"], found["resource"]) == (2, {})
    assert found["attributes"] == {"peer.service": "web"}
