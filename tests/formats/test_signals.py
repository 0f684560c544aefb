"""Metrics and logs as columns: what they hold, and that nothing is lost on any way."""

from __future__ import annotations

import base64
import gzip
import json
import random
from io import BytesIO
from pathlib import Path

import numpy as np
import pytest
from google.protobuf import json_format
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from tests.oracles import signals as oracle
from tests.support import fuzz_otlp_protobuf as fuzz
from tests.support.paths import ROOT
from tests.support.properties import count_examples, examples
from tests.support.shared import data_file
from tests.support.signal_tables import EXAMPLES, read, wire_of
from tests.support.strategies import parts

import spanproof
from spanproof.errors import LimitError, TraceError
from spanproof.formats.how import How
from spanproof.formats.otlp import json_reader as otlp_json
from spanproof.formats.otlp.json_writer import write_json
from spanproof.formats.otlp.protobuf_reader import decode_logs, decode_metrics
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.formats.otlp.wire import block, double, fixed64, number, text
from spanproof.formats.parquet.file import read_mixed, write_parquet
from spanproof.formats.readers import read_file
from spanproof.table.batches import Batches
from spanproof.table.mixed import Mixed
from spanproof.table.series import series_of
from spanproof.vocabulary.logs import LOG_FIELDS
from spanproof.vocabulary.metrics import METRIC_FIELDS
from spanproof.vocabulary.otlp import Message, Type

pytestmark = pytest.mark.kernels

COVERAGE = ROOT / "tests" / "data" / "otel" / "synthetic" / "coverage"
DEMO = "otel-demo/otel-demo.jsonl.gz"
OFFICIAL = {"resourceSpans": TracesData, "resourceMetrics": MetricsData, "resourceLogs": LogsData}
CLASSES = {"metrics": MetricsData, "logs": LogsData}
IDS = {"traceId", "spanId", "parentSpanId"}


def canonical(message: object) -> bytes:
    return message.SerializeToString(deterministic=True)


def made(signal: str, seed: int) -> object:
    """A message of that signal, filled at random by the descriptors."""
    message = fuzz.REQUESTS[signal]()
    fuzz._fill(message, random.Random(seed), 0)
    for part in parts(message):
        for field in part.DESCRIPTOR.fields:
            if "strindex" in field.name:  # of profiles alone
                part.ClearField(field.name)
    return message


# -- the vocabulary


@pytest.mark.parametrize(
    ("official", "fields"), [(MetricsData, METRIC_FIELDS), (LogsData, LOG_FIELDS)]
)
def test_every_field_of_the_official_messages_is_known(official, fields):
    waiting, seen = [(official.DESCRIPTOR, Message.TRACES)], set()
    types = {"double": Type.DOUBLE, "sfixed64": Type.SFIXED64, "sint32": Type.SINT32}
    while waiting:
        message, kind = waiting.pop()
        if (message.full_name, kind) in seen:
            continue
        seen.add((message.full_name, kind))
        known = {f.number: f for f in fields[kind]}
        for field in message.fields:
            if "trindex" in field.name:  # profiles alone
                continue
            mine = known.pop(field.number)
            assert (mine.name, mine.repeated) == (field.json_name, field.is_repeated)
            for name, kind_of in types.items():
                is_that = field.type == getattr(field, "TYPE_" + name.upper())
                assert (mine.type == kind_of) == is_that
            if field.message_type is not None:
                waiting.append((field.message_type, mine.message))
        assert not known


# -- columns


@examples(EXAMPLES)
@given(st.integers(0, 2**32), st.integers(0, 2**32))
def test_every_field_stands_in_its_column(one, two):
    for signal, rows_of in (("metrics", oracle.metric_rows), ("logs", oracle.log_rows)):
        messages = [made(signal, one), made(signal, two)]
        table = read(signal, *(m.SerializeToString() for m in messages))
        for batch, rows in rows_of(*messages).items():
            got = getattr(table, batch).to_pylist()
            assert len(got) == len(rows), batch
            for mine, theirs in zip(got, rows, strict=True):
                assert {name: mine[name] for name in theirs} == theirs


def test_the_coverage_file_has_one_of_everything():
    data = (COVERAGE / "metrics.pb").read_bytes()
    table = read("metrics", data)
    rows = oracle.metric_rows(MetricsData.FromString(data))
    assert {name: getattr(table, name).num_rows for name in rows} == {
        name: len(found) for name, found in rows.items()
    }
    assert all(rows.values())


# -- ways through every format


def trips(signal: str, table: Batches) -> dict[str, Batches]:
    """The table written and read again, by format; unknown fields have no place in JSON."""
    document, packed = BytesIO(), BytesIO()
    write_json(table, document)
    wire = otlp_json.to_wire(np.frombuffer(document.getvalue(), np.uint8), signal, lines=False)
    write_parquet(table, packed)
    return {
        "protobuf": read(signal, encode(table)),
        "json": fuzz.DECODERS[signal](wire),
        "parquet": getattr(read_mixed(packed), signal),
    }


@pytest.mark.integration
@examples(EXAMPLES)
@given(st.sampled_from(sorted(CLASSES)), st.integers(0, 2**32))
def test_random_messages_survive_every_format(signal, seed):
    message = made(signal, seed)
    table = read(signal, message.SerializeToString())
    known = made(signal, seed)
    known.DiscardUnknownFields()
    for name, again in trips(signal, table).items():
        wanted = known if name == "json" else message
        got = CLASSES[signal].FromString(encode(again))
        if name == "json":
            got.DiscardUnknownFields()
        assert canonical(got) == canonical(wanted), name


@pytest.mark.integration
@pytest.mark.parametrize("signal", sorted(CLASSES))
def test_the_json_is_the_corpus_own(signal):
    out = BytesIO()
    write_json(read(signal, (COVERAGE / f"{signal}.pb").read_bytes()), out)
    assert json.loads(out.getvalue()) == json.loads((COVERAGE / f"{signal}.json").read_text())


def official_of(line: bytes) -> bytes:
    """An OTLP/JSON request as the official classes have it: they want ids in base64."""

    def spelt(value: object) -> object:
        if isinstance(value, list):
            return [spelt(item) for item in value]
        if not isinstance(value, dict):
            return value
        return {
            key: base64.b64encode(bytes.fromhex(inner)).decode() if key in IDS else spelt(inner)
            for key, inner in value.items()
        }

    request = json.loads(line)
    (key,) = request
    return canonical(json_format.ParseDict(spelt(request), OFFICIAL[key]()))


DELIMITED = "otlp-protobuf-delimited"


def test_one_message_holds_one_signal_and_says_so(tmp_path):
    """What reads traces reads it: the official class of their requests."""
    mixed, told = spanproof.convert(str(COVERAGE / "mixed-signals.jsonl"), str(tmp_path / "a.pb"))
    message = OFFICIAL["resourceSpans"].FromString((tmp_path / "a.pb").read_bytes())
    spans = [s for r in message.resource_spans for scope in r.scope_spans for s in scope.spans]
    assert len(spans) == len(mixed.traces) > 0
    assert not len(mixed.metrics)
    assert "signals after the first" in told[-1]


@pytest.mark.extended
@pytest.mark.parametrize(
    "file",
    [pytest.param(DEMO, marks=pytest.mark.compiled), "synthetic/coverage/mixed-signals.jsonl"],
)
def test_mixed_files_survive_message_by_message(file, tmp_path):
    """Protobuf → JSON → Parquet → protobuf, held against the official classes."""
    path = data_file(f"otel/{file}")
    stages = [str(tmp_path / name) for name in ("a.pb", "b.jsonl", "c.parquet", "d.pb")]
    for source, out in zip([str(path), *stages], stages, strict=False):
        spanproof.convert(source, out, format=DELIMITED if out.endswith(".pb") else None)
    raw = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
    wanted = [official_of(line) for line in raw.splitlines()]
    names = [next(iter(json.loads(line))) for line in raw.splitlines()]
    for stage in (stages[0], stages[3]):
        data, messages = Path(stage).read_bytes(), []
        while data:
            size = int.from_bytes(data[:4])
            messages.append(data[4 : 4 + size])
            data = data[4 + size :]
        got = [
            canonical(OFFICIAL[name].FromString(message))
            for name, message in zip(names, messages, strict=True)
        ]
        assert got == wanted


@pytest.mark.integration
def test_requests_of_several_files_run_on(tmp_path):
    """A file's messages keep together, whatever signals they are of."""
    files = [COVERAGE / name for name in ("mixed-signals.jsonl", "logs.pb", "metrics.pb")]
    mixed, _told = spanproof.convert(files, str(tmp_path / "all.pb"), format=DELIMITED)
    assert mixed.n_requests == 5
    assert sorted(set(mixed.metrics.numbers("resources", "request"))) == [1, 4]
    assert sorted(set(mixed.logs.numbers("resources", "request"))) == [2, 3]
    again = read_file(str(tmp_path / "all.pb")).mixed
    assert all(a.equals(b) for a, b in zip(again.tables, mixed.tables, strict=True))


# -- strange and hostile


@pytest.mark.parametrize("signal", sorted(CLASSES))
def test_broken_messages_are_read_as_the_official_parser_reads_them(signal):
    chance = random.Random(7)
    messages = fuzz.corpus(chance, 20, signal)
    for case in range(count_examples(150)):
        data = fuzz.mutated(chance, messages)
        stretch = fuzz.STRETCHES[case % len(fuzz.STRETCHES)]
        assert fuzz.disagreement(data, stretch, signal)[1] == "", data.hex()


def in_metric(*fields: bytes) -> bytes:
    return block(1, block(2, block(2, b"".join(fields))))


POINTS = [block(1, fixed64(3, n) + double(4, n / 2)) for n in range(1, 4)]


@pytest.mark.integration
@pytest.mark.parametrize(
    "fields",
    [
        (block(5, POINTS[0]), block(5, POINTS[1])),  # merge
        (block(5, POINTS[0]), text(1, "m"), block(7, POINTS[1] + number(2, 2))),  # the last wins
        (block(7, POINTS[0]), block(5, POINTS[1]), block(7, POINTS[2])),  # and begins anew
        (block(5, POINTS[0]), block(9, b"")),
    ],
)
def test_data_in_several_parts_is_what_protobuf_says(fields):
    assert fuzz.disagreement(in_metric(*fields), 1, "metrics") == ("accepted", "")


def test_a_body_in_several_parts_merges():
    parts = [block(5, block(6, block(1, text(1, key) + block(2, number(3, 1))))) for key in "ab"]
    data = in_metric(parts[0], text(3, "INFO"), parts[1])
    assert fuzz.disagreement(data, 1, "logs") == ("accepted", "")
    table = read("logs", data)
    assert table.bodies.num_rows == 1


def test_numbers_stand_packed_or_alone():
    packed = block(6, (5).to_bytes(8, "little") + (6).to_bytes(8, "little"))
    alone = fixed64(6, 7)
    table = read("metrics", in_metric(block(9, block(1, packed + alone + packed))))
    assert table.numbers("bucket_counts", "count").tolist() == [5, 6, 7, 5, 6]
    with pytest.raises(TraceError, match="cut off"):
        read("metrics", in_metric(block(9, block(1, block(6, b"123456789")))))


@pytest.mark.integration
@pytest.mark.compiled
def test_counts_of_one_byte_are_bounded_but_read():
    """A histogram of small counts is dense and honest; empty points without end are not."""
    buckets = block(8, block(2, b"\x01" * 3_000_000))
    table = decode_metrics(wire_of(in_metric(block(10, block(1, buckets)))))
    assert table.positive_counts.num_rows == 3_000_000
    points = block(1, b"") * 3_000_000
    with pytest.raises(LimitError, match="rows in"):
        decode_metrics(wire_of(in_metric(block(10, points))))


@pytest.mark.parametrize(
    ("metric", "found"),
    [
        ('{"gauge":{"dataPoints":[{"asInt":"x"}]}}', "text where a whole number"),
        ('{"histogram":{"dataPoints":[{"bucketCounts":5}]}}', "a list of bucketCounts"),
        ('{"exponentialHistogram":{"dataPoints":[{"scale":2147483648}]}}', "out of range"),
        ('{"sum":{"isMonotonic":1}}', "true or false"),
    ],
)
def test_mistakes_in_json_have_their_place(metric, found, tmp_path):
    path = tmp_path / "a.json"
    text_of = '{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m"},%s]}]}]}'
    path.write_text(text_of % metric)
    with pytest.raises(TraceError, match=found) as caught:
        read_file(str(path))
    assert "scopeMetrics[0].metrics[1]" in caught.value.place
    reading = read_file(str(path), How(keep_going=True))
    assert (len(reading.metrics), len(reading.left_out)) == (1, 1)


def test_other_names_of_the_same(tmp_path):
    """Snake case, the old library, enums by name: one table."""
    plain = json.loads((COVERAGE / "metrics.json").read_text())
    told = json.dumps(plain).replace("scopeMetrics", "instrumentationLibraryMetrics")
    told = told.replace("dataPoints", "data_points").replace("bucketCounts", "bucket_counts")
    for n, name in ((1, "DELTA"), (2, "CUMULATIVE")):
        old = f'"aggregationTemporality": {n}'
        told = told.replace(old, f'"aggregationTemporality": "AGGREGATION_TEMPORALITY_{name}"')
    path = tmp_path / "a.json"
    path.write_text(told)
    assert read_file(str(path)).metrics.equals(read_file(str(COVERAGE / "metrics.json")).metrics)


# -- series


@examples(EXAMPLES)
@given(st.integers(0, 2**32))
def test_points_are_of_one_series_where_everything_that_names_it_is_equal(seed):
    message = made("metrics", seed)
    message.DiscardUnknownFields()  # they would be part of a value's encoding
    message.MergeFrom(made("metrics", seed))
    message.DiscardUnknownFields()
    table = decode_metrics(wire_of(message.SerializeToString()))
    numbers: dict[object, int] = {}
    wanted = [numbers.setdefault(key, len(numbers)) for key in oracle.series(message)]
    assert series_of(table).tolist() == wanted


def test_the_order_of_attributes_is_no_part_of_a_series():
    def point(*keys: str) -> bytes:
        return block(1, b"".join(block(7, text(1, k) + block(2, text(1, "x"))) for k in keys))

    points = [point("a", "b"), point("b", "a"), point("a"), point("a", "a", "b")]
    table = decode_metrics(wire_of(in_metric(block(5, b"".join(points)))))
    assert series_of(table).tolist() == [0, 0, 1, 0]


def test_values_are_doubles_whatever_they_came_as():
    points = [
        block(1, body)
        for body in (double(4, 1.5), fixed64(6, -3), b"", double(4, 1.0) + fixed64(6, 2))
    ]
    table = decode_metrics(wire_of(in_metric(block(5, b"".join(points)))))
    values = table.values()
    assert values.dtype == np.float64
    assert np.array_equal(values, [1.5, -3.0, np.nan, 2.0], equal_nan=True)


def test_nothing_is_a_table_too():
    empty = Mixed()
    assert (len(empty.metrics), len(empty.logs), empty.n_requests) == (0, 0, 0)
    assert decode_logs(wire_of()).equals(empty.logs)
    out = BytesIO()
    write_parquet(empty, out)
    assert read_mixed(out).traces.equals(empty.traces)


def one_record(tmp_path: Path, record: bytes) -> Mixed:
    (tmp_path / "a.pb").write_bytes(block(1, block(2, block(2, record))))
    return spanproof.read_mixed(tmp_path / "a.pb")


@pytest.mark.integration
@pytest.mark.parametrize(
    "times",
    [
        number(7, 10**18) + number(8, 10**18 + 1),
        number(7, 10**18),
        text(7, "1") + text(8, "2"),
        text(7, "1"),
        b"\x3d\1\0\0\0\x45\2\0\0\0",
    ],
    ids=["varints", "a varint and no end", "texts", "a text and no end", "32 bits"],
)
def test_a_span_with_times_of_another_wire_type_is_a_span(tmp_path: Path, times: bytes) -> None:
    held = one_record(tmp_path, block(1, b"t" * 16) + block(2, b"s" * 8) + text(5, "get") + times)
    assert (len(held.traces), len(held.metrics), len(held.logs)) == (1, 0, 0)
    assert spanproof.check(tmp_path / "a.pb").inputs[0].notes


def test_other_records_that_resemble_a_span_are_none(tmp_path: Path) -> None:
    assert len(one_record(tmp_path, number(7, 3)).logs) == 1
    assert len(one_record(tmp_path, text(1, "now") + number(2, 9) + fixed64(11, 1)).logs) == 1
    for odd in (text(4, "a name, as once"), number(8, 1), text(2, "INFO")):
        assert len(one_record(tmp_path, fixed64(1, 1) + odd).logs) == 1
    like_ids = text(1, "n" * 16) + text(2, "d" * 8)
    assert len(one_record(tmp_path, like_ids + block(7, number(2, 1))).metrics) == 1


def test_a_note_is_counted_once_in_a_stream_of_several_signals(tmp_path: Path) -> None:
    span, record = fixed64(7, 1) + number(77, 1), number(2, 9)
    messages = [block(1, block(2, block(2, content))) for content in (span, record)]
    (path := tmp_path / "mixed.pb").write_bytes(b"".join(len(m).to_bytes(4) + m for m in messages))
    assert read_file(str(path)).notes == {"unknown_field": 1}
