"""ClickHouse's exports give the spans that the same rows give by way of OTLP, a row at a time."""

from __future__ import annotations

import csv
import gzip
import io
import json
import random
import re
from datetime import UTC, datetime
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from tests.support.otel_rows import AWKWARD, ROOT, ROWS
from tests.support.printed_spans import TEXTS, in_full, read
from tests.support.properties import count_examples, draw_seeds

from spanproof.errors import LimitError, TraceError
from spanproof.formats.clickhouse import blocks
from spanproof.formats.clickhouse.slices import Slices
from spanproof.formats.foreign import SPAN_ID_BYTES, TRACE_ID_BYTES, Grouped, Span
from spanproof.formats.how import How
from spanproof.formats.otlp.protobuf_reader import decode
from spanproof.formats.otlp.wire import Wire, attributes
from spanproof.formats.readers import read_bytes
from spanproof.table.identity import raw_ids
from spanproof.vocabulary.dialects import Dialect
from spanproof.vocabulary.otlp import SpanKind, StatusCode

pytestmark = pytest.mark.kernels

FILES = {
    path.stem: gzip.decompress(path.read_bytes())
    for path in sorted((Path(__file__).parents[1] / "data" / "clickhouse").glob("*.gz"))
}
READ = [name for name in FILES if not name.startswith("refused")]
LINES, CSV = FILES["map.JSONEachRow"], FILES["map.CSVWithNames"]


def ns(text: str) -> int:
    second = datetime.fromisoformat(text[:19]).replace(tzinfo=UTC)
    return int(second.timestamp()) * 10**9 + int(text[20:])


def as_text(value):
    return value if isinstance(value, str) else json.dumps(value)


def by_rows(rows, convert=as_text):
    """The plain twin: a span for each row, through OTLP."""

    def pairs(of):
        return [(key, convert(value)) for key, value in of.items()]

    grouped = Grouped()
    for row in rows:
        span = Span(
            name=row["SpanName"],
            kind=SpanKind[row["SpanKind"].upper().split("_")[-1]],
            code=StatusCode[row["StatusCode"].upper().split("_")[-1]],
            message=row["StatusMessage"],
            trace_state=row["TraceState"],
            start_ns=ns(row["Timestamp"]),
            end_ns=ns(row["Timestamp"]) + row["Duration"],
            scope_name=row["ScopeName"],
            scope_version=row["ScopeVersion"],
            attributes=[attributes(9, pairs(row["SpanAttributes"]))],
        )
        span.trace_id = span.id(row["TraceId"], TRACE_ID_BYTES)
        span.span_id = span.id(row["SpanId"], SPAN_ID_BYTES)
        span.parent_span_id = span.id(row["ParentSpanId"], SPAN_ID_BYTES)
        for i, name in enumerate(row["Events.Name"]):
            span.event(ns(row["Events.Timestamp"][i]), name, pairs(row["Events.Attributes"][i]))
        for i, state in enumerate(row["Links.TraceState"]):
            ids = (bytes.fromhex(row[f"Links.{of}Id"][i]) for of in ("Trace", "Span"))
            span.link(*ids, state, pairs(row["Links.Attributes"][i]))
        resource = {"service.name": row["ServiceName"]} | row["ResourceAttributes"]
        grouped.add(attributes(1, pairs(resource)), span.scope(), span.encoded())
    return decode(Wire.of(grouped.messages()))


def lines(rows, **options) -> str:
    return "".join(json.dumps(row, **options) + "\n" for row in rows)


def changed(**columns) -> str:
    """The rows, with other values in the third."""
    return lines([*ROWS[:2], ROWS[2] | columns, ROWS[3]])


def parquet(table: pa.Table) -> bytes:
    pq.write_table(table, sink := io.BytesIO())
    return sink.getvalue()


def saved_again(**dialect) -> str:
    csv.writer(text := io.StringIO(), **dialect).writerows(
        csv.reader(io.StringIO(CSV.decode(), newline=""))
    )
    return text.getvalue()


@pytest.mark.integration
@pytest.mark.parametrize("name", READ)
def test_what_clickhouse_writes_arrives_whole(name):
    reading = read(FILES[name])
    expected = by_rows(ROWS, (lambda value: value) if name.startswith("json") else as_text)
    assert in_full(reading.table) == in_full(expected)
    assert reading.format.startswith("clickhouse-")
    assert not reading.notes
    assert (reading.table.resources.num_rows, reading.table.scopes.num_rows) == (2, 3)


@pytest.mark.parametrize("name", sorted(FILES.keys() - READ))
def test_tables_without_names_or_for_a_terminal_are_named(name):
    with pytest.raises(TraceError, match=r"(?s)ClickHouse.*FORMAT JSONEachRow"):
        read(FILES[name])


VARIANTS = {
    "bom": lambda: b"\xef\xbb\xbf" + CSV,
    "bom-json": lambda: b"\xef\xbb\xbf" + LINES,
    "crlf-json": lambda: LINES.replace(b"\n", b"\r\n\r\n"),
    "crlf-tsv": lambda: FILES["map.TSVWithNames"].replace(b"\n", b"\r\n"),
    "spreadsheet": lambda: saved_again(delimiter=";") + ";;;\r\n\r\n",
    "quoted-tabs": lambda: saved_again(delimiter="\t"),
    "spaces": lambda: CSV.replace(b'","Client","', b'", "Client",  "') + b"  \n",
    "bars": lambda: saved_again(delimiter="|"),
    "title": lambda: b"Spans of Sunday\n\n" + CSV.rstrip(),
    "prefix": lambda: b"".join(b"db-1  | " + line + b"\n" for line in LINES.splitlines()),
    "noise": lambda: b"Connected.\n" + LINES + b"4 rows in set.\n",
    "wrapper": lambda: b'{"result": %b}' % FILES["map.JSON"],
    "wrapped-compact": lambda: b'{"result": %b}' % FILES["map.JSONCompact"],
    "answers": lambda: lines({"data": [json.loads(row)]} for row in LINES.splitlines()),
    "lists": lambda: lines([json.loads(row)] for row in LINES.splitlines()),
    "two-exports": lambda: CSV[: CSV.index(b"\n") + 1] + CSV,
    "ascii": lambda: lines(map(json.loads, LINES.splitlines()), sort_keys=True),
}


@pytest.mark.integration
@pytest.mark.parametrize("variant", VARIANTS)
def test_files_as_people_have_them(variant):
    assert in_full(read(VARIANTS[variant]()).table) == in_full(by_rows(ROWS))


@pytest.mark.integration
@pytest.mark.parametrize("name", ["map.JSONEachRow", "json.CSVWithNames", "map.Parquet"])
@pytest.mark.parametrize("n_rows", [1, 3])
def test_the_size_of_blocks_changes_nothing(name, n_rows, monkeypatch):
    whole = in_full(read(FILES[name]).table)
    monkeypatch.setattr(blocks, "ROWS", n_rows)
    monkeypatch.setattr(blocks, "_CELLS", n_rows * len(ROWS[0]))
    assert in_full(read(FILES[name]).table) == whole


@pytest.mark.parametrize("seed", draw_seeds(5))
def test_members_are_those_of_json(seed):
    dice = random.Random(seed)

    def word():
        return "".join(dice.choices(AWKWARD + "u0n", k=dice.randrange(6)))

    objects = [
        {word(): dice.choice([word(), [word(), {word(): 1}], -1.5]) for _ in range(i % 4)}
        for i in range(40)
    ]
    texts = [json.dumps(o, ensure_ascii=seed % 2 == 0, indent=seed % 5 or None) for o in objects]
    members = Slices.of(pa.array(texts)).members()
    keys, values = (part.column().to_pylist() for part in (members.keys, members.values))
    pairs = [pair for each in objects for pair in each.items()]
    assert members.counts.tolist() == list(map(len, objects))
    for key, value, pair in zip(keys, values, pairs, strict=True):
        assert (key.decode(), value.decode() if type(pair[1]) is str else json.loads(value)) == pair
    torn = [text[: dice.randrange(1, len(text))] for text in texts]
    assert Slices.of(pa.array([*torn, "{} x", "[1,]", "{1:2}", "[1}", "1"])).members().broken.all()


def test_odd_ids_are_kept_as_other_readers_keep_them():
    rows = [ROWS[0] | {"SpanId": ROOT.upper(), "TraceId": "7"}, ROWS[3] | {"SpanId": "step-2"}]
    table, expected = read(lines(rows)).table, by_rows(rows, lambda value: value)
    assert in_full(table) == in_full(expected)
    assert raw_ids(table, "spans", "span_id") == {1: b"step-2"}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("spelt", "fraction", "dialect"),
    [
        ("2026-03-01 12:00:00", 0, Dialect.SECONDS),
        ("2026-03-01T13:00:00.250+01:00", 250_000_000, Dialect.MILLISECONDS),
        ("2026-03-01 12:00:00.000001 UTC", 1000, Dialect.MICROSECONDS),
        (1772366400000000007, 7, 0),
    ],
)
def test_times_keep_their_resolution(spelt, fraction, dialect):
    span = in_full(read(lines([ROWS[0] | {"Timestamp": spelt}])).table)[ROOT]
    assert span["start_time_unix_nano"] == 1772366400 * 10**9 + fraction
    assert span["dialect"] == dialect


@pytest.mark.parametrize("duration", [-5, 2**64 - 5])
def test_a_span_may_end_before_it_starts(duration):
    span = in_full(read(lines([ROWS[0] | {"Duration": duration}])).table)[ROOT]
    assert span["end_time_unix_nano"] - span["start_time_unix_nano"] == -5


@pytest.mark.integration
@pytest.mark.parametrize(
    ("column", "value", "found"),
    [
        ("Timestamp", "2026-02-30 12:00:00.1", "where a time"),
        ("Timestamp", "01/03/2026 12:00", "where a time"),
        ("Timestamp", "2026-03-01", "where a time"),
        ("Duration", "1.5ms", '"1.5ms" where a whole number of nanoseconds'),
        ("Duration", 2**63 - 1, "ends between"),
        ("SpanKind", "Sever", '"Sever" where a span\'s kind'),
        ("StatusCode", 7, "a status code"),
        ("SpanAttributes", "{'a':", "a map of attributes"),
        ("SpanAttributes", ["a"], "a map of attributes"),
        ("ResourceAttributes", 3, "a map of attributes"),
        ("Events.Name", ["alone"], "different lengths"),
    ],
)
def test_a_wrong_value_has_its_place_and_costs_only_itself(column, value, found):
    text = changed(**{column: value})
    with pytest.raises(TraceError, match=re.escape(found)) as caught:
        read(text)
    assert caught.value.place == f"line 3, {column.replace('.Name', '.*')}"
    assert "--keep-going" in caught.value.hint
    reading = read(text, keep_going=True)
    assert [error.place for error in reading.left_out] == [caught.value.place]
    assert in_full(reading.table)[ROOT] == in_full(read(changed()).table)[ROOT]
    assert len(reading.table) == 4


@pytest.mark.integration
@pytest.mark.parametrize(
    ("text", "place", "n_left"),
    [
        (LINES[:-40], "line 4", 3),
        (LINES[40:], "line 1", 3),
        (LINES + b'{"exception": "Code: 241. DB::Exception: memory"}', "line 5", 4),
        (CSV[:-2], "line 7", 3),
        (CSV + b"Code: 241. DB::Exception: memory limit exceeded\n", "line 8", 4),
        (FILES["map.JSON"].replace(b'"rows"', b'"exception": "Code: 241", "rows"'), "", 4),
        (FILES["map.JSONCompact"].replace(b'"GET", ', b""), "row 4", 3),
    ],
    ids=range(7),
)
def test_broken_rows_are_left_out_only_on_request(text, place, n_left):
    with pytest.raises(TraceError) as caught:
        read(text)
    assert caught.value.place == place
    reading = read(text, keep_going=True)
    assert (len(reading.table), len(reading.left_out)) == (n_left, 1)


@pytest.mark.integration
def test_many_wrong_rows_are_counted():
    reading = read(lines([ROWS[0] | {"SpanKind": "?"}] * 100), keep_going=True)
    assert len(reading.left_out) == 20
    assert reading.left_out[-1].found.endswith("80 more")


def test_rows_that_a_limit_cut_off_are_counted():
    text = FILES["map.JSON"].replace(b'"rows"', b'"rows_before_limit_at_least": 10, "rows"')
    assert read(text).notes == {"more_rows": 6}


@pytest.mark.parametrize("text", [LINES, CSV], ids=["json", "csv"])
def test_without_parents_nothing_passes(text):
    with pytest.raises(TraceError, match=r"(?s)without ParentSpanId.*SELECT \*"):
        read(text.replace(b"ParentSpanId", b"Parent"), keep_going=True)


def test_records_of_a_log_are_no_rows():
    record = {key: ROWS[0][key] for key in ("TraceId", "SpanId", "ParentSpanId", "Duration")}
    reading = read(lines([record]) + TEXTS["python"])
    assert (reading.format, reading.notes["other_lines"]) == ("python-console", 1)


def test_parquet_of_other_types():
    table = pq.read_table(io.BytesIO(FILES["map.Parquet"]))
    coarse = table.set_column(0, "Timestamp", table[0].cast(pa.timestamp("ms"), safe=False))
    span = in_full(read(parquet(coarse)).table)[ROOT]
    assert (span["start_time_unix_nano"] % 10**9, span["dialect"]) == (10**6, Dialect.MILLISECONDS)
    with pytest.raises(TraceError, match="row 1, Timestamp: a value of type double"):
        read(parquet(table.set_column(0, "Timestamp", pa.array([0.5] * 4))))


@pytest.mark.integration
@pytest.mark.parametrize("name", ["map.Parquet", "json.Parquet"])
def test_a_text_that_parquet_repeats_is_measured_before_it_is_unpacked(name):
    many = parquet(pq.read_table(io.BytesIO(FILES[name])).take([1] * 1000))
    assert len(read_bytes("t", many, How(max_bytes=10**6)).table) == 1000
    with pytest.raises(LimitError, match="unpacks to over"):
        read_bytes("t", many, How(max_bytes=200_000))


@pytest.mark.extended
@pytest.mark.parametrize("name", READ)
def test_no_damage_is_a_traceback(name):
    dice, text = random.Random(name), FILES[name]
    for _ in range(count_examples(25)):
        at = dice.randrange(len(text))
        put = dice.choice([b"", b"\n", b"\xff", b"[", b"}", b"'", b'"', b"\\", b"1e999", b"null,"])
        end = at + (len(put) if "Parquet" in name else dice.randrange(9))
        try:
            outcome = read(text[:at] + put + text[end:], keep_going=dice.random() < 0.5).path
        except TraceError as error:
            outcome = error.path
        assert outcome == "t"
