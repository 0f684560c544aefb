"""The `debug` exporter's spans are the same in a Collector's log of JSON as in one of text."""

from __future__ import annotations

import json

import pytest
from tests.support.printed_spans import DEBUG, GIST, gist, read

from spanproof.errors import NotATraceError, TraceError

WHOLE = DEBUG[DEBUG.index("ResourceSpans") : DEBUG.rindex("\t{")]
HEADING = WHOLE[: WHOLE.index("Span #0\n    Trace")]
ROOT = WHOLE[: WHOLE.index("Span #1")] + "    Status message : first\nsecond\n"
CHILD = HEADING + WHOLE[WHOLE.index("Span #1") : WHOLE.index("Events:")].replace("#1", "#0")
LOGS = "ResourceLog #0\nScopeLogs #0\nLogRecord #0\nBody: Str(paid)\nTrace ID: \nSpan ID: \n"
METRICS = "ResourceMetrics #0\nScopeMetrics #0\nMetric #0\nDescriptor:\n     -> Name: sales\n"
RELEASES = {  # the end of a summary's message, its fields, and those of every record
    "0.70": ("Exporter", {"#spans": 1}, {"kind": "exporter", "name": "logging"}),
    "0.110": ("Exporter", {"resource spans": 1, "spans": 1}, {"kind": "exporter", "name": "debug"}),
    "0.165": ("", {"resource spans": 1, "spans": 1}, {"resource": {}, "otelcol.signal": "traces"}),
}
CARRIERS = {
    "nothing": lambda line: line,
    "kubectl": lambda line: f"[pod/otel-5d/collector] 2026-01-01T00:00:01.5Z {line}",
    "compose": lambda line: f"collector-1  | {line}db-1         | ready\n",
    "runtime": lambda line: "".join(
        f"2026-01-01T00:00:01Z stderr {part}" for part in (f"P {line[:30]}\n", f"F {line[30:]}")
    ),
    "docker": lambda line: json.dumps({"log": line, "stream": "stderr"}) + "\n",
    "journal": lambda line: f"Jan 01 00:00:01 host otelcol[7]: {line}",
}


def record(message, fields=()):
    members = {"level": "info", "ts": 1767225601.5, "msg": message} | dict(fields)
    return json.dumps(members, separators=(",", ":")) + "\n"


def list_records(release):
    ending, counts, fields = RELEASES[release]
    summary = record(f"Traces{ending}", fields | counts)
    others = [record(text, fields) for text in (f"Logs{ending}", LOGS, f"Metrics{ending}", METRICS)]
    failure = record("Exporting failed (again)", fields | {"error": "no route"})
    root, child = record(ROOT, fields), record(CHILD, fields)
    return [summary, root, failure, summary, child, failure, *others, record("Shutdown complete.")]


def assert_both_spans(reading):
    assert (gist(reading.table), reading.left_out) == (GIST, ())
    assert reading.table.spans["status_message"].to_pylist()[0] == "first\nsecond"
    assert reading.table.attribute("spans", "list") == read(DEBUG).table.attribute("spans", "list")


@pytest.mark.integration
@pytest.mark.parametrize("carrier", CARRIERS)
@pytest.mark.parametrize("release", RELEASES)
def test_a_request_ends_with_its_record(release, carrier):
    assert_both_spans(read("".join(map(CARRIERS[carrier], list_records(release)))))


def test_a_record_may_have_several_resources():
    assert_both_spans(read(record(ROOT + CHILD.replace("ResourceSpans #0", "ResourceSpans #1"))))


def test_a_request_goes_on_over_records_of_single_lines():
    assert gist(read("".join(record(line) for line in WHOLE.splitlines() if line)).table) == GIST


def test_records_between_requests_on_standard_output_are_other_output():
    between = "\n" + record("Exporting failed.") + 'Traces\t{"resource spans": 1, "spans": 1}\n'
    reading = read(between + WHOLE[: WHOLE.index("Span #1")] + between + CHILD)
    assert (gist(reading.table), reading.left_out) == (GIST, ())


def test_a_strange_line_at_the_end_of_a_record_is_reported():
    (error,) = read(record(WHOLE + "strange\n") + record("Traces")).left_out
    assert "line 1: a line among the spans is not understood" in str(error)


@pytest.mark.parametrize("n_kept", [60, 200, 300, -3])
def test_a_record_that_is_cut_off_costs_only_itself(n_kept):
    text = record(ROOT) + record(CHILD) + record(ROOT)[:n_kept]
    with pytest.raises(TraceError, match=r"line 3: .*cut off"):
        read(text)
    reading = read(text, keep_going=True)
    assert (gist(reading.table), len(reading.left_out)) == (GIST, 1)


@pytest.mark.parametrize("release", RELEASES)
def test_summaries_alone_are_refused_with_the_setting_that_is_missing(release):
    with pytest.raises(NotATraceError, match="verbosity: detailed"):
        read(list_records(release)[0] * 2)


@pytest.mark.parametrize("depth", [20, 21, 60])
def test_a_deeply_nested_value_is_kept(depth):
    value = "[" * depth + '"innermost"' + "]" * depth
    reading = read(f"{CHILD}Attributes:\n     -> deep: Slice({value})\n")
    assert "innermost" in str(reading.table.attribute("spans", "deep"))
