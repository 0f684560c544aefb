"""A span whose start a log record tells is that span, still open, until it is there itself."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.logs.v1.logs_pb2 import LogRecord, LogsData
from opentelemetry.proto.trace.v1.trace_pb2 import Span, TracesData
from opentelemetry.trace import Link, SpanKind, StatusCode
from tests.support.paths import OURS
from tests.support.properties import examples

import spanproof
from spanproof.errors import TraceError
from spanproof.formats.how import How
from spanproof.formats.otlp.json_reader import to_wire
from spanproof.formats.otlp.protobuf_reader import decode_logs
from spanproof.formats.otlp.start_records import open_spans
from spanproof.formats.otlp.start_records_writer import encode_starts, starts_as_json
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.readers import read_file
from spanproof.recording.rules import normalise, translate
from spanproof.runtime.recorder import Recorder
from spanproof.table import Table

DATA = OURS / "concurrency" / "open-spans"
START = "spanproof.span.start"


def recorded() -> Table:
    """Two open spans with everything that a span can have."""
    recorder = Recorder({"service.name": "shop"})
    tracer = recorder.get_tracer("a", "1", "url", {"scope": 1})
    with tracer.start_as_current_span("outer", kind=SpanKind.SERVER, end_on_exit=False) as outer:
        links = [Link(outer.get_span_context(), {"l": [1, {"a": None}]})]
        inner = tracer.start_span("inner", attributes={"x": 1, "list": [1, "a"]}, links=links)
    inner.add_event("asked", {"k": b"\x00"})
    inner.set_status(StatusCode.ERROR, "bad")
    recorder.get_tracer("b").start_span("other scope")
    return recorder.table(open=True)


def written(path: Path, *parts: bytes) -> str:
    path.write_bytes(b"".join(parts))
    return str(path)


def unmarked(table: Table) -> Table:
    """Without the mark that tells announced spans from others."""
    return table.with_columns("spans", {"dialect": pa.array(np.zeros(len(table), np.uint16))})


def test_nothing_is_lost_on_the_way_through_log_records(tmp_path: Path) -> None:
    table = recorded()
    for name, data in (("a.pb", encode_starts(table)), ("a.jsonl", starts_as_json(table) + b"\n")):
        reading = read_file(written(tmp_path / name, data))
        reading.table.validate()
        assert unmarked(reading.table).equals(table)
        assert not reading.signals
        assert not reading.left_out


def test_the_json_is_what_the_official_classes_read() -> None:
    from google.protobuf import json_format

    table = recorded()
    document = json.loads(starts_as_json(table))
    for group in document["resourceLogs"]:
        for scope in group["scopeLogs"]:
            for record in scope["logRecords"]:
                for key in ("traceId", "spanId"):  # OTLP has hex where proto3 JSON has base64
                    record[key] = _base64(record[key])
    message = json_format.ParseDict(document, LogsData())
    expected = LogsData.FromString(encode_starts(table))
    assert message == expected


def _base64(text: str) -> str:
    from base64 import b64encode

    return b64encode(bytes.fromhex(text)).decode()


# -- records that others wrote


def record(span_id: int, event_name: str = START, **attributes: Any) -> LogRecord:
    made = LogRecord(
        trace_id=bytes(15) + b"\x01",
        span_id=span_id.to_bytes(8),
        event_name=event_name,
        observed_time_unix_nano=1_780_000_000_000_000_000,
    )
    made.body.string_value = "a span has started"
    attributes = {"spanproof__span__name": "a"} | attributes
    for key, value in attributes.items():
        attribute = made.attributes.add(key=key.replace("__", "."))
        setattr(attribute.value, "int_value" if isinstance(value, int) else "string_value", value)
    return made


def logs(*records: LogRecord) -> bytes:
    message = LogsData()
    message.resource_logs.add().scope_logs.add().log_records.extend(records)
    return message.SerializeToString()


def framed(*messages: bytes) -> bytes:
    return b"".join(len(message).to_bytes(4) + message for message in messages)


def test_other_log_records_are_counted_as_before(tmp_path: Path) -> None:
    mine = record(2, spanproof__span__name="a", spanproof__span__parent_id="0000000000000009", x=1)
    path = written(tmp_path / "a.pb", logs(record(1, "something else"), mine, record(3, "")))
    reading = read_file(path)
    [span] = reading.table.spans.to_pylist()
    assert (span["name"], span["parent_span_id"]) == ("a", bytes(7) + b"\x09")
    assert span["start_time_unix_nano"] == 1_780_000_000_000_000_000
    assert reading.table.attribute("spans", "x") == [1]
    assert reading.signals == {"log_records": 2}


def test_a_parent_that_is_no_hex_names_nobody(tmp_path: Path) -> None:
    path = written(tmp_path / "a.pb", logs(record(2, spanproof__span__parent_id="no hex")))
    table, _touched = normalise(spanproof.read(path))
    assert table.spans["parent_span_id"].to_pylist() == [None]


def test_a_broken_rest_is_an_error_or_left_out(tmp_path: Path) -> None:
    broken = record(2)
    broken.attributes.add(key="spanproof.span.rest").value.bytes_value = b"\x5a\x7f"
    path = written(tmp_path / "a.pb", framed(logs(broken), logs(record(3))))
    with pytest.raises(TraceError, match="a record of a span's start is broken"):
        read_file(path)
    reading = read_file(path, How(keep_going=True))
    assert reading.table.spans["span_id"].to_pylist() == [bytes(7) + b"\x03"]
    assert len(reading.left_out) == 1


# -- once the span is there


def traces(*spans: Span) -> bytes:
    message = TracesData()
    message.resource_spans.add().scope_spans.add().spans.extend(spans)
    return message.SerializeToString()


def ended(span_id: int) -> Span:
    start = 1_780_000_000_000_000_000
    return Span(
        trace_id=bytes(15) + b"\x01",
        span_id=span_id.to_bytes(8),
        name="real",
        start_time_unix_nano=start,
        end_time_unix_nano=start + 5,
    )


@pytest.mark.parametrize("rules", [lambda t: normalise(t)[0], translate])
def test_an_announcement_makes_way_for_its_span_and_for_a_later_one(tmp_path: Path, rules) -> None:
    def told(span_id: int, name: str) -> LogRecord:
        return record(span_id, spanproof__span__name=name)

    messages = (
        logs(told(1, "early"), told(2, "first")),
        traces(ended(1), ended(3)),
        logs(told(2, "last"), told(4, "only"), told(1, "late")),
    )
    table = rules(spanproof.read(written(tmp_path / "a.pb", framed(*messages))))
    found = zip(table.spans["span_id"].to_pylist(), table.spans["name"].to_pylist(), strict=True)
    assert {i[-1]: name for i, name in found} == {1: "real", 2: "last", 3: "real", 4: "only"}
    assert len(table) == 4


def test_the_rule_tells_which_spans_it_touched(tmp_path: Path) -> None:
    path = written(
        tmp_path / "a.pb", framed(traces(ended(3), ended(1)), logs(record(1), record(2)))
    )
    table, touched = normalise(spanproof.read(path))
    found = {t.rule: t for t in touched}
    assert found["start_record"].rows.tolist() == [1]
    assert found["start_record"].count == 1
    assert found["no_end"].rows.tolist() == [2]
    assert normalise(table)[0] is table


# -- what is broken on the way


@cache
def hanging() -> bytes:
    """The last request of the file, as protobuf."""
    text = np.frombuffer((DATA / "hanging.jsonl").read_bytes(), np.uint8)
    logs = to_wire(text, "logs", lines=True)
    return logs.data[logs.starts[-1] : logs.ends[-1]].tobytes()


@examples(60)
@given(st.data())
def test_broken_records_are_errors_or_spans(data: st.DataObject) -> None:
    wire = bytearray(hanging())
    for _ in range(data.draw(st.integers(1, 4))):
        wire[data.draw(st.integers(0, len(wire) - 1))] = data.draw(st.integers(0, 255))
    messages = Wire.of([bytes(wire)])
    messages.ours = data.draw(st.booleans())
    try:
        found = open_spans(messages, keep_going=False)
    except TraceError:
        messages.left_out = []
        open_spans(messages, keep_going=True).validate()
        messages.ours = False
        decode_logs(messages, keep_going=True)
        assert messages.left_out or messages.notes["invalid_text"]
    else:
        found.validate()
