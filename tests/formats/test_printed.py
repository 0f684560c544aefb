"""Traces within other text are found, others' lines counted, and what is torn stays an error."""

from __future__ import annotations

import json
import random
import re

import pytest
from tests.support.printed_spans import (
    CHILD,
    DEBUG,
    GIST,
    REQUESTS,
    ROOT,
    TEXTS,
    TRACE,
    gist,
    lines,
    read,
)
from tests.support.properties import count_examples

import spanproof
from spanproof.errors import NotATraceError, TraceError
from spanproof.formats.printed.relaxed import parse
from spanproof.formats.printed.sifting import sift
from spanproof.table.values import python_value

FIRST, SECOND = (json.dumps(request) for request in REQUESTS)
NOISE = [
    '10.0.0.7 - - [01/Jan/2026] "POST / HTTP/1.1" 200 -',
    "function main() {",
    'INFO {"count": 3} {user=7} [',
    '{"level": "info", "traceId": "1", "id": "2"}',
    '{"resourceProfiles": [{}]}',
    '{"a": <object at 0x1>}',
    '{"name": <object at 0x1>}',
    '{"level":"info","msg":"cut of',
    '{"level":',
]


def each_line(text: str, shape: str) -> str:
    return "".join(shape.format(n=n * 7, line=x) + "\n" for n, x in enumerate(text.splitlines()))


def in_parts(text: str) -> str:
    return "".join(
        f"2026-01-01T00:00:00Z stdout P {x[:2]}\n2026-01-01T00:00:00Z stdout F {x[2:]}\n"
        for x in text.splitlines()
    )


CARRIERS = {
    "nothing": lambda text: text,
    "windows": lambda text: "\ufeff" + text.replace("\n", "\r\n"),
    "returns": lambda text: text.replace("\n", "\r"),
    "markdown": lambda text: f"It prints:\n\n```json\n{text}```\nWhy?\n",
    "quoted": lambda text: each_line(text, "> {line}"),
    "compose": lambda text: each_line(text, "\x1b[36mweb-1  | \x1b[0m{line}"),
    "kubectl": lambda text: each_line(text, "[pod/web-5d/app] 2026-01-01T00:00:00.{n}Z {line}"),
    "logger": lambda text: each_line(text, "[main] Jan 1 00:00:{n} web[7]: {line}"),
    "runtime": in_parts,
    "docker": lambda text: lines({"log": x, "stream": "stdout"} for x in text.splitlines(True)),
    "record": lambda text: lines([{"level": "info", "msg": text}]),
}


@pytest.mark.integration
@pytest.mark.parametrize("carrier", CARRIERS)
def test_every_format_is_read_through_every_carrier(carrier):
    for name, text in TEXTS.items():
        reading = read(CARRIERS[carrier](text))
        assert (gist(reading.table), reading.left_out) == (GIST, ()), name
        assert set(reading.table.attribute("resources", "service.name")) == {"shop"}, name


@pytest.mark.integration
@pytest.mark.parametrize("keep_going", [False, True])
@pytest.mark.parametrize("name", ["otlp", "java", "python", "go, indented", "javascript"])
def test_other_lines_are_counted_and_not_left_out(name, keep_going):
    for noise in NOISE:
        text = re.sub(r"(?m)^\{", lambda _, noise=noise: noise + "\n{", TEXTS[name]) + noise
        reading = read(text, keep_going=keep_going)
        assert gist(reading.table) == GIST, noise
        assert (reading.notes["other_lines"], reading.left_out) == (3, ()), noise


def test_containers_that_print_at_once_are_kept_apart():
    dice = random.Random(1)
    logs = [
        each_line(TEXTS[name], name + "-1 | {line}").splitlines() for name in ("python", "debug")
    ]
    mixed = []
    while logs := [log for log in logs if log]:
        mixed.append(dice.choice(logs).pop(0))
    reading = read("\n".join(mixed))
    assert gist(reading.table) == sorted(GIST * 2)
    assert set(reading.format.split("+")) == {"python-console", "collector-debug"}


@pytest.mark.parametrize(
    "torn",
    [
        FIRST[:5],
        FIRST[:19],
        '{"Name":"GET","SpanCo',
        '{"data":[{"tra',
        FIRST[:-1],
        FIRST[40:],
        FIRST[-9:],
        FIRST + " x",
        "app - " + FIRST[:60],
    ],
)
def test_a_torn_line_among_foreign_ones_is_an_error(torn):
    text = "\n".join([FIRST, NOISE[0], torn, SECOND])
    with pytest.raises(TraceError) as caught:
        read(text)
    assert caught.value.place == "line 3"
    reading = read(text, keep_going=True)
    assert (gist(reading.table), [e.place for e in reading.left_out]) == (GIST, ["line 3"])


@pytest.mark.integration
@pytest.mark.parametrize("name", ["python", "go, indented", "javascript"])
def test_a_printed_span_that_breaks_off_is_an_error(name):
    whole = TEXTS[name].splitlines()
    for n in range(whole.index("}") + 3, len(whole), 3):
        reading = read("\n".join(whole[:n]), keep_going=True)
        assert (len(reading.table), len(reading.left_out)) == (1, 1), n


def test_a_wrong_field_is_placed_by_the_line_of_the_file():
    text = "starting\n" + TEXTS["python"].replace('"SpanKind.CLIENT"', "true")
    place = f"line {text.splitlines().index('}') + 2}: kind"
    with pytest.raises(TraceError) as caught:
        read(text)
    assert caught.value.place == place
    reading = read(text, keep_going=True)
    assert (len(reading.table), [error.place for error in reading.left_out]) == (2, [place])


def test_what_node_prints():
    reading = read(TEXTS["javascript"])
    table = reading.table
    assert table.attribute("spans", "text")[0] == 'it\'s "so"\nand\x01 so'
    assert str(table.attribute("spans", "ratio")[0]) == "nan"
    assert table.events.column("name").to_pylist() == ["row"]
    assert table.numbers("spans", "dropped_events_count").tolist() == [1, 0]
    assert reading.notes == {"shortened": 5}


def test_go_keeps_a_whole_double_a_double():
    assert [repr(share) for share in read(TEXTS["go"]).table.attribute("spans", "share")] == [
        "2.0"
    ] * 2


def test_what_the_collector_prints():
    table = read(DEBUG).table
    assert table.attribute("spans", "stack")[1] == "at f(F.java:1)\nName: not a field\n\n"
    assert table.attribute("spans", "rows")[1] == 2
    assert python_value(table.attribute("spans", "list")[1]) == ["a"]
    assert table.attribute("events", "Name") == [True]
    assert table.links.column("span_id").to_pylist() == [bytes.fromhex(ROOT)]
    assert [table.scopes.column(key)[0].as_py() for key in ("name", "version")] == ["my app", "1.2"]
    assert gist(read(DEBUG[DEBUG.index("Span #1") :]).table) == GIST[1:]
    with pytest.raises(TraceError, match="line 16: a span is cut off"):
        read(DEBUG[: DEBUG.rindex("End time")])


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ('{"a": [1, 2,], /* so */ "b": ",]",} // end', {"a": [1, 2], "b": ",]"}),
        ("{'a': [None, True, NaN, -Infinity]}", {"a": [None, True, "NaN", "-Infinity"]}),
        ("[[NaN], 18446744073709551615]", [["NaN"], 2**64 - 1]),
        (r"{ a: '\ud83d\'\\', f: [Function: f] }", {"a": "\ufffd'\\", "f": None}),
        *(
            (text, None)
            for text in ("[1,,2]", "[,]", '{"a":}', '{"a" 1}', "[1}", "[tru]", "[f(1)]")
        ),
    ],
)
def test_what_is_forgiven(text, meant):
    found = parse([text.encode()], 0).json
    assert (found and json.loads(found)) == meant


def test_nan_and_trailing_commas_in_otlp():
    more = '"attributes": [{"key": "x", "value": {"doubleValue": NaN,},},], "name"'
    reading = read(FIRST.replace('"name"', more))
    assert (str(reading.table.attribute("spans", "x")), reading.notes) == (
        "[nan]",
        {"relaxed_json": 1},
    )


def test_a_search_says_how_many_hits_it_does_not_hold():
    span = {"traceID": TRACE, "spanID": ROOT, "operationName": "o", "tag": {"span@kind": "server"}}
    zipkin = {"traceId": TRACE, "id": CHILD, "kind": "CLIENT", "_q": ["x"]}
    hits = [{"_source": source} for source in (span, zipkin, {"serviceName": "shop"})]
    reading = read(json.dumps({"hits": {"total": {"value": 12}, "hits": hits}}))
    assert reading.table.numbers("spans", "kind").tolist() == [2, 3]
    assert reading.table.span_attributes.num_rows == 0
    assert reading.notes == {"envelope": 1, "more_hits": 9, "other_records": 1}


def test_a_parent_of_zero_is_none_unless_a_span_is_called_so():
    root = FIRST.replace('"parentSpanId": ""', '"parentSpanId": "0"')
    assert read(root).table.spans == read(FIRST).table.spans
    assert read(root).table.residue.num_rows == 0
    assert not read(TEXTS["otlp"].replace(ROOT, "0")).notes


@pytest.mark.parametrize(
    ("text", "name"),
    [
        ('[[{"trace_id": 1, "span_id": 2, "service": "s", "resource": "r"}]]', "Datadog"),
        ('{"Traces": [{"Id": "1-5f000000-%s"}]}' % ("a" * 24), "X-Ray"),
        ('[{"ph": "X", "pid": 1, "ts": 0},', "Chrome"),
        ('{"spans": [{"span_id": "1", "op": "db", "start_timestamp": 1.5}]}', "Sentry"),
        ('{"processor": {"event": "span"}, "trace": {"id": "1"}}', "Elastic APM"),
        ('[{"spans": [{"trace.id": "1", "attributes": {"duration.ms": 1}}]}]', "New Relic"),
        ('{"log": {"creator": {}, "entries": []}}', "HAR"),
        ('{"resourceProfiles": []}', "profiles"),
        ('info\tTraces\t{"resource spans": 1, "spans": 2}', "verbosity: detailed"),
        ("#<struct OpenTelemetry::SDK::Trace::SpanData", "Ruby"),
    ],
)
def test_other_formats_are_named(text, name):
    with pytest.raises(NotATraceError, match=re.escape(name)):
        read(text)


def test_a_torn_request_is_not_named_after_its_attributes():
    with pytest.raises(TraceError, match="cut off"):
        read(FIRST.replace("service.name", "dt.entity.host")[:-9])


def test_prose_beside_traces_is_passed_over(tmp_path):
    (tmp_path / "README.md").write_text(CARRIERS["markdown"](TEXTS["otlp"]))
    (tmp_path / "notes.txt").write_text(f"It began with {FIRST[:40]}")
    (tmp_path / "traces.log").write_text(TEXTS["python"])
    assert gist(spanproof.read(tmp_path)) == gist(spanproof.read(tmp_path / "README.md")) == GIST


@pytest.mark.integration
def test_no_damage_is_a_traceback():
    dice = random.Random(2)
    for text in count_examples(20) * [text.encode() for text in TEXTS.values()]:
        at = dice.randrange(len(text))
        put = dice.choice([b"", b"\n", b"\xff", b"[", b"}", b"'", b"1e999", b"null,"])
        damaged = text[:at] + put + text[at + dice.randrange(9) :]
        try:
            read(damaged, keep_going=dice.random() < 0.5)
        except TraceError as error:
            damaged = error.path
        assert damaged


@pytest.mark.integration
@pytest.mark.parametrize("unit", ["{\n", "[\n", "{a: '", " x {\n", "x Span #1\ny Trace ID :\n"])
def test_repeated_openings_hide_nothing(unit):
    """So many that time which grew with their square would be noticed."""
    assert len(sift(f"{FIRST}\n{unit * 5000}".encode()).pieces) >= 1


CONSOLE_METRICS = {
    "python": json.dumps(
        {"resource_metrics": [{"resource": {"attributes": {"a": "b"}}, "scope_metrics": []}]},
        indent=4,
    ),
    "go, indented": '{"Resource":[{"Key":"a"}],"ScopeMetrics":[{"Scope":{"Name":"m"}}]}',
    "javascript": "{\n  descriptor: { name: 'c', advice: {} },\n  dataPointType: 3,\n"
    "  dataPoints: [ { attributes: {}, startTime: [Array], value: [Object] } ]\n}",
}


@pytest.mark.parametrize("name", CONSOLE_METRICS)
def test_console_metrics_are_skipped_and_counted(name):
    metrics = CONSOLE_METRICS[name] + "\n"
    reading = read(metrics + TEXTS[name] + metrics)
    assert (gist(reading.table), reading.notes["other_lines"]) == (GIST, 2 * metrics.count("\n"))


@pytest.mark.parametrize("keep_going", [False, True])
@pytest.mark.parametrize(
    ("text", "said"),
    [
        ('{"error": {"httpCode": 404, "message": "No traces"}}', 'error: "No traces" (code 404)'),
        ('{"data": null, "total": 0, "errors": [{"code": 404, "msg": "no"}]}', '"no" (code 404)'),
        ('{"error": {"type": "x", "reason": "no index"}, "status": 404}', '"no index" (code 404)'),
        ('{"message": "a\\u001b[2J\\nb", "traceID": ""}', 'error: "a\\x1b[2J\\nb"'),
        ("trace not found\n", 'plain text that begins "trace not found"'),
        ("\n<!doctype html><title>Jaeger UI</title>", 'HTML page with the title "Jaeger UI"'),
        ("<html>\n<b>502", 'HTML page that begins "<html> <b>502"'),
    ],
)
def test_a_servers_answer_is_quoted(text, said, keep_going):
    with pytest.raises(NotATraceError) as caught:
        read(text, keep_going=keep_going)
    assert caught.value.found.endswith(said)
