"""Jaeger's JSON as we write it: against pairs of files written without us, and there and back."""

from __future__ import annotations

import json

import pytest
from tests.support.paths import OURS
from tests.support.shared import data_file

import spanproof

SYNTHETIC = OURS / "otel/synthetic"


def written(source, out):
    spanproof.convert(source, str(out), format="jaeger-json")
    return json.loads(out.read_text("utf-8"))


def spans(document):
    """Each with its process, in one order."""

    def tags(listed):
        return sorted(json.dumps(tag, sort_keys=True) for tag in listed or ())

    return sorted(
        (
            *(span[key] for key in ("traceID", "spanID", "operationName", "startTime")),
            span.get("duration", -1),
            [
                (r["refType"], r["traceID"] or span["traceID"], r["spanID"])
                for r in span["references"]
            ],
            tags(span.get("tags")),
            [(log["timestamp"], tags(log["fields"])) for log in span.get("logs", ())],
            trace["processes"][span["processID"]]["serviceName"],
            tags(trace["processes"][span["processID"]].get("tags")),
        )
        for trace in document["data"]
        for span in trace["spans"]
    )


@pytest.mark.parametrize(
    ("otlp", "ui"),
    [("pair2-otlp.json", "pair2-ui.json"), ("pair3-otlp.jsonl", "pair3-ui.json")],
)
def test_the_spans_are_those_of_jaegers_own_conversion(otlp, ui, tmp_path):
    text = data_file(f"otel/jaeger/{ui}").read_text("utf-8")
    expected = json.loads(text.replace("otel.library.", "otel.scope."))  # the tags' old names
    assert spans(written(data_file(f"otel/jaeger/{otlp}"), tmp_path / "a")) == spans(expected)


@pytest.mark.integration
@pytest.mark.parametrize(
    "name",
    [
        "coverage/traces.pb",
        "dialects/renewal.otlp.json",
        "graphs/never-ended.jsonl",
        "graphs/end-before-start.jsonl",
        "graphs/zero-start.jsonl",
        "graphs/link-cycle.jsonl",
    ],
)
def test_what_is_written_reads_back_but_for_nanoseconds(name, tmp_path):
    def fields(path):
        rows = spanproof.read_mixed(path).traces.spans.to_pylist()
        times = [f"{point}_time_unix_nano" for point in ("start", "end")]
        kept = ("trace_id", "span_id", "parent_span_id", "name")
        return sorted(
            repr([row[k] for k in kept] + [row[t] // 1000 for t in times]) for row in rows
        )

    first = written(SYNTHETIC / name, tmp_path / "a")
    assert fields(tmp_path / "a") == fields(SYNTHETIC / name)
    assert spans(written(tmp_path / "a", tmp_path / "b")) == spans(first)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("held", "kind", "value"),
    [
        ({"intValue": "-7"}, "int64", -7),
        ({"intValue": str(2**53 + 1)}, "int64", "9007199254740993"),
        ({"boolValue": False}, "bool", False),
        ({"doubleValue": "NaN"}, "float64", "NaN"),
        ({"bytesValue": "AAE="}, "binary", "AAE="),
        ({"arrayValue": {"values": [{"intValue": "1"}, {}]}}, "string", "[1,null]"),
        ({"kvlistValue": {"values": [{"key": "a"}]}}, "string", '{"a":null}'),
        ({}, "string", ""),
    ],
)
def test_values_keep_their_type_where_jaeger_has_it(held, kind, value, tmp_path):
    span = {"spanId": "ab" * 8, "attributes": [{"key": "k", "value": held}]}
    (tmp_path / "a").write_text(
        json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]})
    )
    (trace,) = written(tmp_path / "a", tmp_path / "b")["data"]
    assert trace["spans"][0]["tags"] == [{"key": "k", "type": kind, "value": value}]


def test_metrics_are_left_out_with_a_note_and_refused_alone(tmp_path):
    metrics, out = SYNTHETIC / "coverage/metrics.pb", str(tmp_path / "a")
    both = [metrics, SYNTHETIC / "graphs/two-roots.jsonl"]
    _, notes = spanproof.convert(both, out, format="jaeger-json")
    assert notes == ["not written: 9 metrics: Jaeger's JSON cannot represent them"]
    with pytest.raises(spanproof.UsageError, match="no spans"):
        spanproof.convert(metrics, out, format="jaeger-json")
