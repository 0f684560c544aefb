"""Spans that programs save with the field names of the Python SDK."""

from __future__ import annotations

import json

import pytest
from tests.support.printed_spans import AT_NS, GIST, TRACE, gist, in_full, lines, read

from spanproof.errors import NotATraceError, TraceError
from spanproof.vocabulary.dialects import Dialect


def plain(row, **more):
    span_id, parent, name, kind, code, start, end = row
    return {
        "trace_id": TRACE,
        "span_id": span_id,
        "parent_span_id": parent or None,
        "name": name,
        "kind": {2: "SERVER", 3: "CLIENT"}[kind],
        "status": "ERROR" if code else "UNSET",
        "start_time": AT_NS + start * 10**6,
        "end_time": AT_NS + end * 10**6,
    } | more


def each_of(keys, change):
    return lambda span: span | {key: span[key] and change(span[key]) for key in keys}


def renamed(old, new, change=lambda value: value):
    return lambda span: {k: v for k, v in span.items() if k != old} | {new: change(span[old])}


IDS, TIMES = ("trace_id", "span_id", "parent_span_id"), ("start_time", "end_time")
SPELLINGS = {
    "as it is": dict,
    "0x": each_of(IDS, "0x{}".format),
    "without leading zeros": each_of(IDS, lambda text: hex(int(text, 16))),
    "integers": each_of(IDS, lambda text: int(text, 16)),
    "parent_id": renamed("parent_span_id", "parent_id"),
    "parent": renamed("parent_span_id", "parent", lambda own: own and {"span_id": own}),
    "None as text": lambda span: span | {"parent_span_id": str(span["parent_span_id"])},
    "digits": each_of(TIMES, str),
    "iso": each_of(TIMES, lambda ns: f"2026-01-01T01:00:00.{ns - AT_NS:09}+01:00"),
    "str of a datetime": each_of(TIMES, lambda ns: f"2026-01-01 00:00:00.{ns - AT_NS:09}+00:00"),
    "seconds": each_of(TIMES, lambda ns: ns / 1e9 if ns > AT_NS else ns // 10**9),
    "SpanKind": each_of(["kind"], "SpanKind.{}".format),
    "lower case": each_of(["kind", "status"], str.lower),
    "StatusCode": each_of(["status"], "StatusCode.{}".format),
    "Status": each_of(["status"], lambda name: {"status_code": name, "description": None}),
    "status_code": renamed("status", "status_code", ["UNSET", "OK", "ERROR"].index),
}


@pytest.mark.integration
@pytest.mark.parametrize("spelling", SPELLINGS)
def test_every_certain_spelling_gives_the_same(spelling):
    reading = read(json.dumps([SPELLINGS[spelling](plain(row)) for row in GIST], indent=1))
    assert (reading.format, gist(reading.table)) == ("python-spans", GIST)
    assert (reading.notes, reading.left_out) == ({}, ())
    assert reading.table.spans.column("trace_id").to_pylist() == [bytes.fromhex(TRACE)] * 2
    is_coarse = reading.table.numbers("spans", "dialect") & Dialect.MICROSECONDS
    assert is_coarse.all() == (spelling == "seconds")


def test_a_span_with_a_message_is_no_log_record():
    spans = [plain(GIST[0]), plain(GIST[1], message="down")]
    assert gist(read("\n".join(map(json.dumps, spans))).table) == GIST


def test_lines_and_a_wrapped_list_are_read_with_all_that_a_span_has():
    more = {
        "attributes": {"rows": 2},
        "status_message": "down",
        "service_name": "shop",
        "instrumentation_scope": {"name": "app", "version": "1"},
        "events": [{"name": "row", "timestamp": AT_NS + 1}],
        "links": [{"trace_id": TRACE, "span_id": "0x7"}],
    }
    spans = [plain(GIST[0]), plain(GIST[1], **more)]
    found = in_full(read(lines(spans)).table)
    assert found == in_full(read(json.dumps({"spans": spans})).table)
    span = found[GIST[1][0]]
    assert (span["attributes"], span["status_message"]) == ({"rows": 2}, "down")
    assert (span["resource"], span["scope"][:2]) == ({"service.name": "shop"}, ("app", "1"))
    assert span["events"][0]["time_unix_nano"] == AT_NS + 1
    assert span["links"][0]["span_id"] == (7).to_bytes(8)


@pytest.mark.parametrize(
    ("more", "sentence"),
    [
        ({"kind": 2}, "1 span of an unknown kind read without a kind"),
        ({"start_time": "2026-01-01T00:00:00"}, "1 span without a time zone read as UTC"),
        ({"caller": "01"}, "1 unknown key not interpreted: caller (1)"),
    ],
)
def test_what_is_not_certain_is_named(more, sentence):
    assert read(json.dumps([plain(GIST[0], **more)])).describe_skipped() == [sentence]


@pytest.mark.parametrize(
    "more",
    [{"status": "success"}, {"end_time": 0.25}, {"span_id": 2**64}, {"parent": "09" * 8}],
    ids=str,
)
def test_what_has_no_certain_meaning_is_refused(more):
    with pytest.raises(TraceError) as caught:
        read(json.dumps([plain(GIST[1], **more)]))
    assert caught.value.place.endswith(f"[0].{next(iter(more))}")


def test_a_misspelt_parent_and_a_line_without_an_end_are_left_out():
    misspelt = renamed("parent_span_id", "parentSpanId")(plain(GIST[1]))
    assert "did you mean 'parent_span_id'" in read(lines([misspelt])).left_out[0].found
    unended = renamed("end_time", "attributes", lambda _end: {})(plain(GIST[1]))
    assert read(lines([plain(GIST[0]), unended])).left_out[0].place == "line 2"


def test_a_log_record_with_these_keys_is_no_span():
    with pytest.raises(NotATraceError):
        read(lines([plain(GIST[0], level="info")]))
