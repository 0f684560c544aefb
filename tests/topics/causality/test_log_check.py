"""Log records against their spans and each other: what their times say, and what nothing says."""

from __future__ import annotations

from itertools import pairwise
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from tests.support.properties import examples

from spanproof.findings import Judgement
from spanproof.formats.otlp.protobuf_reader import decode, decode_logs
from spanproof.formats.otlp.wire import Wire
from spanproof.recording import Recording
from spanproof.table.mixed import Mixed
from spanproof.topics.causality.logs.judge import analyse

T0 = 1_780_000_000_000_000_000
MS = 10**6


class Span(NamedTuple):
    start: int  # milliseconds, and so below
    end: int
    host: str = "a"


class Record(NamedTuple):
    time: int
    span: int = -1  # which of the spans; −1: none
    host: str = "a"


def recording_of(spans: list[Span], logs) -> Recording:
    data = TracesData()
    for i, span in enumerate(spans):
        group = data.resource_spans.add()
        group.resource.attributes.add(key="host.name").value.string_value = span.host
        group.scope_spans.add().spans.add(
            trace_id=bytes(15) + b"\1",
            span_id=(i + 1).to_bytes(8),
            name=f"s{i}",
            start_time_unix_nano=T0 + span.start * MS + 1,  # no whole milliseconds
            end_time_unix_nano=T0 + span.end * MS + 1,
        )
    return Recording(Mixed(traces=decode(Wire.of([data.SerializeToString()])), logs=logs))


def judged(spans: list[Span], *batches: list[Record]) -> Judgement:
    data = LogsData()
    for batch in batches:
        group = data.resource_logs.add()
        host = batch[0].host if batch else "a"
        group.resource.attributes.add(key="host.name").value.string_value = host
        records = group.scope_logs.add().log_records
        for record in batch:
            made = records.add(time_unix_nano=T0 + record.time * MS)
            if record.span >= 0:
                made.trace_id = bytes(15) + b"\1"
                made.span_id = (record.span + 1).to_bytes(8)
    return recording_of(spans, decode_logs(Wire.of([data.SerializeToString()]))).run(analyse(None))


def plain(spans: list[Span], batches: list[list[Record]]) -> dict[str, int]:
    """The definition, record by record and pair by pair."""
    found = dict.fromkeys(("early", "back", "same", "by_spans"), 0)
    for batch in batches:
        for i, record in enumerate(batch):
            span = spans[record.span] if 0 <= record.span < len(spans) else None
            if span and span.host == record.host:
                # A time in whole milliseconds stands for any within it; whole seconds, for more.
                unit = 1000 if record.time % 1000 == 0 else 1
                found["early"] += record.time + unit <= span.start
            found["back"] += any(other.time > record.time for other in batch[:i])
        for time in {record.time for record in batch}:
            own = [
                spans[r.span] if 0 <= r.span < len(spans) else None for r in batch if r.time == time
            ]
            own.sort(key=lambda span: span.start if span else -(10**6))
            found["same"] += len(own) - 1
            found["by_spans"] += sum(bool(a and b and a.end <= b.start) for a, b in pairwise(own))
    return found


hosts = st.sampled_from("ab")
spans_of = st.lists(
    st.builds(lambda s, n, h: Span(s, s + n, h), st.integers(1, 2005), st.integers(0, 9), hosts),
    max_size=4,
)


@examples(60)
@given(spans_of, st.data())
def test_what_is_counted_is_the_definition(spans, data):
    batches = []
    for host in data.draw(st.lists(hosts, max_size=3)):
        times = st.integers(1, 12) | st.sampled_from([1000, 1001, 2000])
        record = st.builds(Record, times, st.integers(-1, 4), st.just(host))
        batches.append(data.draw(st.lists(record, min_size=1, max_size=6)))
    judgement, wanted = judged(spans, *batches), plain(spans, batches)
    assert judgement.counts.get("log.before_span", 0) == wanted["early"]
    assert judgement.figures == {
        "log.out_of_order": wanted["back"],
        "log.same_time": wanted["same"],
        "log.ordered_by_spans": wanted["by_spans"],
    }


def test_a_record_before_its_span_is_found_on_one_clock_alone():
    spans = [Span(50, 90)]
    found = judged(spans, [Record(47, 0)])
    assert found.counts == {"log.before_span": 1}
    (finding,) = found.findings
    assert finding.rows == (0,)
    assert finding.evidence["early_ns"] == 3 * MS + 1
    assert judged(spans, [Record(47, 0, "b")]).counts == {}
    assert judged(spans, [Record(50, 0)]).counts == {}  # cut to the millisecond
    assert judged(spans, [Record(99, 0)]).counts == {}  # a context may outlive its span


def test_batches_are_not_held_against_each_other():
    """A batch may be sent again, or by another way."""
    later, earlier = [Record(5), Record(6)], [Record(1), Record(2)]
    assert judged([], later, earlier).counts == {}
    assert judged([], later + earlier).counts == {"log.out_of_order": 1}


def test_a_batch_is_one_finding_with_its_first_records():
    found = judged([], [Record(9), *[Record(n) for n in range(1, 9)]])
    (finding,) = found.findings
    assert finding.message == (
        "8 records of a service without a name, in a batch of 9: older than earlier records, by up "
        "to 8 ms"
    )
    assert len(finding.evidence["records"]) == 5


@pytest.mark.parametrize("limit", [0, 1, None])
def test_findings_are_bounded_and_counted(limit):
    spans, batch = [Span(50, 90)], [Record(n, 0) for n in (1, 2, 3)]
    data = LogsData()
    records = data.resource_logs.add().scope_logs.add().log_records
    data.resource_logs[0].resource.attributes.add(key="host.name").value.string_value = "a"
    for record in batch:
        records.add(
            time_unix_nano=T0 + record.time * MS,
            trace_id=bytes(15) + b"\1",
            span_id=bytes(7) + b"\1",
        )
    logs = decode_logs(Wire.of([data.SerializeToString()]))
    found = recording_of(spans, logs).run(analyse(limit))
    assert found.counts == {"log.before_span": 3}
    assert len(found.findings) == (3 if limit is None else limit)


def test_no_records_are_no_answer():
    assert judged([Span(1, 2)]).lacking == "there are no log records"
