"""Files read in pieces give the records, the notes and the errors of reading them whole."""

from __future__ import annotations

import gzip
import io
import json
import os
import random
import sys
from functools import cache
from pathlib import Path
from types import SimpleNamespace

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from tests.support.otel_rows import ROWS
from tests.support.paths import OURS, ROOT
from tests.support.pieces import make_feed, outcome, read_feed, read_in_pieces, read_whole
from tests.support.properties import draw_seeds
from tests.support.shared import shared

from spanproof.errors import LimitError, UsageError
from spanproof.formats.clickhouse import blocks
from spanproof.formats.otlp.protobuf_writer import encode_requests
from spanproof.formats.otlp.wire import block, number
from spanproof.formats.parquet import file as parquet_file
from spanproof.formats.pieces import shares
from spanproof.formats.pieces.content import Content, Room
from spanproof.formats.pieces.outline import outline
from spanproof.formats.readers import read_bytes, read_file
from spanproof.recording.sizes import estimate_table_bytes
from spanproof.vocabulary.concurrency import SPAN_START, SPAN_START_NAME
from spanproof.vocabulary.protobuf import varint

pytestmark = [pytest.mark.integration, pytest.mark.kernels]

PIECE, LIMIT = 1600, 1200
AWKWARD = 'a "quoted], {text\\'


def otlp_span(i):
    ids = {"traceId": f"{i // 3 + 1:032x}", "spanId": f"{i + 1:016x}"}
    return ids | {"name": f"{AWKWARD}{i}", "start_time_unix_nano": str(10**18 + i), "colour": 1}


def otlp_resource(name, *scopes):
    """Each scope is a range of spans."""
    return {
        "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": name}}]},
        "scopeSpans": [
            {"spans": [*map(otlp_span, spans)], "scope": {"name": f"s{spans[0]}", "verison": "1"}}
            for spans in scopes
        ],
        "schema_url": "u",
    }


RESOURCES = [
    otlp_resource("a", range(2)),
    otlp_resource("b", range(2, 4), range(4, 36), range(36, 38)),
    *(otlp_resource(f"c{i}", range(i, i + 2)) for i in range(38, 48, 2)),
]
REQUESTS = [{"resourceSpans": [resource]} for resource in RESOURCES]
LOGS = {"resourceLogs": [{"scopeLogs": [{"logRecords": [{"body": {"stringValue": "x"}}]}]}]}
ANNOUNCEMENT = {
    "eventName": SPAN_START,
    "traceId": "f" * 32,
    "spanId": "e" * 16,
    "attributes": [{"key": SPAN_START_NAME, "value": {"stringValue": "open"}}],
}


def jaeger_trace(spans):
    return {
        "traceID": f"{spans[0] + 1:032x}",
        "spans": [
            {"spanID": f"{i + 1:016x}", "operationName": AWKWARD, "startTime": 10**15 + i}
            | {"duration": 5, "processID": f"p{i % 3}"}
            for i in spans
        ],
        "processes": {f"p{i}": {"serviceName": f"service {i}"} for i in range(3)},
        "warnings": ["late"],
    }


TRACES = [jaeger_trace(range(2)), jaeger_trace(range(2, 20)), jaeger_trace(range(20, 23))]
ZIPKIN = [  # the two halves of a call are far apart
    {"traceId": "1" * 32, "id": f"{i % 14 + 1:016x}", "kind": "SERVER" if i > 9 else "CLIENT"}
    | {"timestamp": 10**15 + i, "localEndpoint": {"serviceName": f"service {i % 3}"}}
    for i in range(24)
]
CLICKHOUSE = [
    {key: ROWS[i % 4][key] for key in ("Timestamp", "TraceId", "ParentSpanId", "Duration")}
    | {"SpanId": f"{i + 1:016x}", "SpanName": "two\nlines", "ServiceName": f"service {i % 3}"}
    for i in range(22)
]


def document(value, **options):
    return json.dumps(value, **options).encode()


def lines(values, **options):
    return b"".join(document(value, **options) + b"\n" for value in values)


def around(template, values):
    return b"".join(template % document(value) for value in values)


@cache
def messages():
    """With an unknown field in each resource's message, and a request of logs."""
    table = read_bytes("", lines(REQUESTS)).table
    logs = read_bytes("", document(LOGS)).logs
    unknown = [block(1, m[2 + (m[1] > 127) :] + number(77, 1)) for m in encode_requests(table)]
    return (*unknown[:3], *encode_requests(logs), *unknown[3:])


def zstd(data):
    return pa.compress(data, "zstd", asbytes=True)


def be32(frames):
    return b"".join(len(frame).to_bytes(4) + frame for frame in frames)


def csv(rows):
    cells = [rows[0].keys(), *(row.values() for row in rows)]
    return "".join(",".join(f'"{cell}"' for cell in row) + "\n" for row in cells).encode()


def own_parquet():
    parquet_file.write_parquet(read_bytes("", lines([*REQUESTS, LOGS])).mixed, out := io.BytesIO())
    return out.getvalue()


def clickhouse_parquet():
    pq.write_table(pa.Table.from_pylist(CLICKHOUSE), out := io.BytesIO(), row_group_size=7)
    return out.getvalue()


FILES = {
    "otlp-lines": lambda: lines([REQUESTS[0], LOGS, *REQUESTS[1:]]),
    "otlp-lines-long-first": lambda: lines(REQUESTS[1:]),
    "otlp-lines-among-others": lambda: b"".join(lines([r]) + b"ok\n" for r in REQUESTS[2:] * 2),
    "otlp-lines-after-others": lambda: b"starting\n" + lines(REQUESTS[2:] * 2),
    "otlp-lines-prefixed": lambda: around(b"[main] INFO - %b\n", REQUESTS[2:] * 2),
    "otlp-lines-compose": lambda: around(b"web-1  | %b\ndb-1   | ready\n", REQUESTS[2:] * 2),
    "otlp-lines-wrapped": lambda: around(b'{"result":%b}\n', REQUESTS),
    "otlp-wrapped": lambda: document({"result": {"resourceSpans": RESOURCES}}, indent=1),
    "otlp-lines-bom": lambda: b"\xef\xbb\xbf" + lines(REQUESTS).replace(b"\n", b"\r\n\r\n"),
    "otlp-lines-utf16": lambda: lines(REQUESTS).decode().encode("utf-16"),
    "clickhouse-csv-bom": lambda: b"\xef\xbb\xbf" + csv(CLICKHOUSE),
    "zipkin-utf16": lambda: document(ZIPKIN).decode().encode("utf-16"),
    "otlp-announced": lambda: lines(
        [{"resourceLogs": [{"scopeLogs": [{"logRecords": [ANNOUNCEMENT]}]}]}, *REQUESTS]
    ),
    "otlp-document": lambda: document({"resourceSpans": RESOURCES} | LOGS),
    "otlp-indented": lambda: document({"resourceSpans": RESOURCES}, indent=1),
    "otlp-several-indented": lambda: lines(REQUESTS[2:], indent=1),
    "otlp-several-crlf": lambda: lines(REQUESTS[2:], indent=1).replace(b"\n", b"\r\n"),
    "otlp-list": lambda: document(REQUESTS),
    "tempo": lambda: document({"trace": {"resourceSpans": RESOURCES}, "status": "PARTIAL"}),
    "tempo-lines": lambda: around(b'{"trace":%b,"status":"PARTIAL"}\n', REQUESTS[1:]),
    "be32": lambda: be32(messages() * 2),
    "varint": lambda: b"".join(varint(len(message)) + message for message in messages()),
    "zstd-each": lambda: be32(map(zstd, messages()[2:] * 3)),
    "zstd-each-json": lambda: be32(map(zstd, map(document, [LOGS, *REQUESTS]))),
    "be32-json": lambda: be32(map(document, [REQUESTS[0], LOGS, *REQUESTS[1:]])),
    "be32-zipkin": lambda: be32(document(ZIPKIN[i : i + 3]) for i in range(0, 24, 3)),
    "one-message": lambda: b"".join(messages()[:3] + messages()[4:]) * 2,
    "jaeger": lambda: document({"data": TRACES, "total": 0, "errors": [{"msg": "slow"}]}),
    "jaeger-lines": lambda: lines(TRACES),
    "zipkin": lambda: document(ZIPKIN),
    "zipkin-traces": lambda: document([ZIPKIN[:2], ZIPKIN[2:]]),
    "zipkin-lines": lambda: lines(ZIPKIN),
    "clickhouse-lines": lambda: lines(CLICKHOUSE),
    "clickhouse-compact": lambda: lines([[*CLICKHOUSE[0]], *([*r.values()] for r in CLICKHOUSE)]),
    "clickhouse-document": lambda: document(
        {"meta": [{"name": name} for name in CLICKHOUSE[0]], "data": CLICKHOUSE}
        | {"rows_before_limit_at_least": 30}
    ),
    "clickhouse-csv": lambda: csv(CLICKHOUSE),
    "clickhouse-parquet": clickhouse_parquet,
    "parquet": own_parquet,
}


@pytest.fixture(autouse=True)
def small_blocks(monkeypatch):
    monkeypatch.setattr(blocks, "ROWS", 5)
    monkeypatch.setattr(blocks, "_CELLS", 5 * len(CLICKHOUSE[0]))
    monkeypatch.setattr(parquet_file, "_ROW_GROUP", 16)


@pytest.fixture
def write(tmp_path):
    def write(content, name="input"):
        (tmp_path / name).write_bytes(content)
        return str(tmp_path / name)

    return write


@pytest.mark.extended
@pytest.mark.parametrize("name", FILES)
def test_pieces_are_the_whole(name, write):
    path = write(FILES[name]())
    pieces, _files = read = read_feed(make_feed(path, PIECE, LIMIT))
    assert outcome(lambda: read) == read_whole(path)
    assert max(len(piece.table) for piece in pieces) <= sum(len(p.table) for p in pieces) / 2


@pytest.mark.parametrize(
    ("name", "pack"),
    [
        *(("otlp-document", gzip.compress), ("varint", zstd), ("clickhouse-csv", gzip.compress)),
        *(("be32-json", zstd), ("be32-json", bytes), ("zstd-each-json", gzip.compress)),
    ],
)
def test_compressed_files_are_streamed(name, pack, write):
    path = write(pack(FILES[name]()))
    assert len(make_feed(path, PIECE, LIMIT).input_numbers) == 1
    assert read_in_pieces(path, PIECE, LIMIT) == read_whole(path)


@pytest.mark.parametrize("name", ["otlp-lines", "be32", "one-message", "parquet"])
def test_several_tasks_read_one_file(name, write):
    assert len(make_feed(write(FILES[name]()), PIECE // 4, LIMIT).input_numbers) > 1


def replace_last(old, new):
    def damage(content):
        before, found, after = content.rpartition(old)
        assert found
        return before + new + after

    return damage


def cut(content):
    return content[:-25]


DAMAGE = [
    ("otlp-lines", cut),
    ("otlp-lines", replace_last(b'"1000000000000000045"', b"[]")),
    ("otlp-lines", replace_last(b'"1000000000000000030"', b"[]")),  # within a line that is cut
    ("otlp-lines", replace_last(b'"c40"', b"c40")),
    ("otlp-lines", lambda content: gzip.compress(content)[:-4]),
    ("otlp-document", lambda content: content[: len(content) // 2]),
    ("otlp-document", replace_last(b'"1000000000000000030"', b"[]")),
    ("otlp-document", replace_last(b'"1000000000000000030"', b'1000000000000000030"')),
    ("otlp-document", replace_last(b'"stringValue": "b"', b'"stringValue": 5')),
    ("be32", cut),
    ("be32", replace_last(b"c42", b"c\xff2")),
    ("be32", replace_last(b"\x03c42", b"\x7fc42")),
    ("one-message", cut),
    ("one-message", replace_last(b"\x03c42", b"\x7fc42")),
    ("one-message", replace_last(b"c42", b"c\xff2")),
    ("zstd-each", replace_last(b"\x28\xb5\x2f\xfd", b"\x28\xb5\x2f\xfc")),
    ("zstd-each-json", cut),
    ("zstd-each-json", replace_last(b"\x28\xb5\x2f\xfd", b"\x28\xb5\x2f\xfc")),
    ("be32-json", cut),
    ("be32-json", replace_last(b'"c40"', b" c40 ")),
    ("jaeger", cut),
    ("jaeger", replace_last(b"1000000000000015", b"true")),
    ("jaeger-lines", replace_last(b"1000000000000015", b"true")),
    ("zipkin-traces", replace_last(b"1000000000000020", b"true")),
    ("zipkin-lines", replace_last(b"1000000000000020", b"tru")),
    ("clickhouse-lines", replace_last(b'"2026', b'"x')),
    ("clickhouse-document", replace_last(b'"2026', b'"x')),
    ("clickhouse-csv", cut),
]


@pytest.mark.extended
@pytest.mark.parametrize("keep_going", [False, True])
@pytest.mark.parametrize(("name", "damage"), DAMAGE, ids=[name for name, _ in DAMAGE])
def test_errors_are_placed_in_the_file(name, damage, keep_going, write):
    path = write(damage(FILES[name]()))
    whole = read_whole(path, keep_going=keep_going)
    assert whole.get("error") or whole["left_out"] or whole["notes"][0]["invalid_text"]
    assert read_in_pieces(path, PIECE, LIMIT, keep_going=keep_going) == whole


@pytest.mark.parametrize("seed", draw_seeds(4))
def test_the_outline_cuts_between_items(seed):
    rng = random.Random(seed)

    def value(depth):
        items = [value(depth - 1) for _ in range(rng.randrange(4 * bool(depth) + 1))]
        text = "".join(rng.choices('\\"[]{},x', k=rng.randrange(6)))
        return rng.choice([text, items, {f"{text}{i}": item for i, item in enumerate(items)}])

    items = [value(3) for _ in range(60)]
    text = document(items) + b" [1, 2]"
    root = outline(
        Content(io.BytesIO(text), len(text)), 0, len(text), Room(4 + 40 * (seed % 4), 64)
    )
    assert (root.end, root.n_commas, root.is_closed) == (len(text) - 7, 59, True)
    assert len(root.commas) > 5
    for offset, n in root.commas:
        assert json.loads(text[:offset] + b"]") == items[:n]
    large = [item for item in items if not isinstance(item, str) and len(document(item)) > 64]
    assert [json.loads(text[child.begin : child.end]) for child in root.children] == large


def sample(top, step):
    paths = sorted(p for p in top.rglob("*") if p.is_file() and 800 < p.stat().st_size < 12_000)
    return [str(path) for path in paths[::step]]


@pytest.mark.parametrize("top", ["ours", "otel", "field/traces"])
def test_recordings_are_the_same_in_pieces(top):
    for path in sample(OURS / "otel", 12) if top == "ours" else sample(shared(top), 16):
        assert read_in_pieces(path, 4000, keep_going=True) == read_whole(path, keep_going=True)


def test_a_folder_with_other_files_is_read_as_by_read_files(write, tmp_path):
    write(b"# Notes\n" + FILES["otlp-lines"](), "README.md")
    write(b"\x89PNG\0" * 999, "a.png")
    write(FILES["zipkin"](), "b.json")
    write(cut(FILES["jaeger"]()), "c.json")
    warnings, wanted = [], []
    read = read_in_pieces(tmp_path, PIECE, LIMIT, keep_going=True, warn=warnings.append)
    assert read == read_whole(tmp_path, keep_going=True, warn=wanted.append)
    assert warnings == wanted
    assert len(wanted) == 3


HUGE_SPAN = lines(
    [REQUESTS[0], {"resourceSpans": [{"scopeSpans": [{"spans": [{"name": "x" * 9999}]}]}]}]
)


@pytest.mark.parametrize(
    "content",
    [
        b"T1|w(x)|1\n" * 999,
        b"[main] starting\n" + lines(REQUESTS[2:], indent=1),
        around(b"[main] INFO - %b\n", REQUESTS),
        around(b"2026-12-01T10:00:00Z stdout P %b\n2026-12-01T10:00:00Z stdout F\n", REQUESTS[2:]),
        document([{"result": request} for request in REQUESTS[2:]]),
        HUGE_SPAN,
        be32([block(1, block(2, block(2, block(5, b"x" * 9999))))]),
        be32([block(1, block(2, block(2, number(2, 9)) * 999))]),  # one batch of log records
        be32([zstd(block(1, bytes(10**6)))]) * 99,
    ],
    ids=[
        *("std", "indented-in-log", "long-line-in-log", "parts-of-lines", "wrapped"),
        *("json-span", "protobuf-span", "logs", "zstd-frame"),
    ],
)
def test_what_cannot_be_cut_is_refused(content, write):
    with pytest.raises(LimitError, match=r"(?s)cannot be read in pieces.*--memory"):
        read_feed(make_feed(write(content), PIECE, LIMIT))


@pytest.mark.parametrize(
    ("template", "last"),
    [
        (b'{"result":%b}\n', b'{"error":{"message":"late"}}'),
        (b'{"trace":%b}\n', b'{"resourceSpans":[]}\n{"trace":{},"status":"PARTIAL"}'),
    ],
)
def test_an_incomplete_answer_is_noticed_in_any_piece(template, last, write):
    path = write(around(template, [{"resourceSpans": [{}]}] * 2) + b"\n" * PIECE + last)
    whole = read_whole(path)
    assert "incomplete" in whole["left_out"][0]
    assert read_in_pieces(path, PIECE, LIMIT) == whole


def test_a_first_compressed_frame_may_be_longer_than_the_head(write, monkeypatch):
    monkeypatch.setattr(shares, "_HEAD", 64)
    path = write(FILES["zstd-each"]())
    assert read_in_pieces(path, PIECE, LIMIT) == read_whole(path)


@pytest.mark.parametrize("is_json", [False, True])
def test_a_small_file_of_compressed_frames_is_read_in_pieces(is_json, write):
    content = be32([zstd(document(REQUESTS[1]) if is_json else messages()[1])] * 8)
    pieces, _files = read_feed(make_feed(write(content), 2 * len(content)))
    assert max(len(piece.table) for piece in pieces) <= sum(len(p.table) for p in pieces) / 2


@pytest.mark.parametrize(
    ("values", "damage"),
    [(REQUESTS, cut), (TRACES, cut), (TRACES, replace_last(b"1000000000000002", b"tru"))],
)
def test_a_long_broken_line_costs_only_itself(values, damage, write):
    path = write(damage(lines([values[0], values[2], values[1]])))
    read = read_in_pieces(path, PIECE, LIMIT, keep_going=True)
    assert read["table"] == read_whole(path, keep_going=True)["table"]
    assert ":line 3" in read["left_out"][0]


def test_a_file_that_is_truncated_meanwhile_is_not_taken_for_whole(write):
    feed = make_feed(write(FILES["be32"]()), PIECE // 4, LIMIT)
    write(b"")
    with pytest.raises(UsageError, match="changed while it was read"):
        read_feed(feed)


def test_only_an_explicit_limit_applies(write, monkeypatch):
    plain = write(content := FILES["otlp-lines"]())
    monkeypatch.setattr("spanproof.formats.source.MAX_BYTES", 99)
    assert "over the limit" in read_whole(plain)["error"]
    assert "error" not in read_in_pieces(plain, 10**4)
    for path in (plain, write(gzip.compress(content), "packed")):
        refused = read_in_pieces(path, PIECE, max_bytes=5000)
        assert "5,000 bytes" in refused["error"]
        assert refused == read_whole(path, max_bytes=5000)


def test_a_bomb_is_refused(write, monkeypatch):
    monkeypatch.setattr("spanproof.formats.source._RATIO_FROM", 1)
    path = write(gzip.compress(lines(REQUESTS[:1]) * 2 + b"\n" * 2**21))
    assert "unpacks to over" in read_in_pieces(path, 2**20, 2**19)["error"]


def test_a_bomb_within_a_message_of_json_is_refused(write, monkeypatch):
    monkeypatch.setattr("spanproof.formats.source._RATIO_FROM", 1)
    path = write(be32([zstd(document(REQUESTS[0]))] * 2 + [zstd(b"{}" + b" " * 2**22)]))
    assert "unpacks to over" in read_in_pieces(path, 2**20, 2**19)["error"]


def test_a_parent_0_in_another_piece_is_not_taken_for_none(write):
    first, last = (
        {"resourceSpans": [{"scopeSpans": [{"spans": [otlp_span(1) | {key: "0"}]}]}]}
        for key in ("spanId", "parentSpanId")
    )
    path = write(lines([first, *REQUESTS[2:], last]))
    assert 'the id "0"' in read_in_pieces(path, PIECE)["error"]


def test_standard_input_is_spooled(write, tmp_path, monkeypatch):
    content = FILES["be32"]()
    monkeypatch.setattr(sys, "stdin", SimpleNamespace(buffer=io.BytesIO(content)))
    (spool := tmp_path / "spool").mkdir()
    assert read_in_pieces("-", 4000, spool=str(spool)) == read_whole(write(content)) | {
        "path": ["-"]
    }
    assert [path.stat().st_size for path in spool.iterdir()] == [len(content)]
    with pytest.raises(UsageError, match="No such file"):
        make_feed(tmp_path / "missing", PIECE)


def test_the_fingerprint_changes_with_files_and_options(write):
    path = write(FILES["zipkin"]())
    first = make_feed(path, PIECE).fingerprint
    assert make_feed(path, PIECE, warn=print).fingerprint == first
    others = [make_feed(path, PIECE, keep_going=True), make_feed(path, 2 * PIECE)]
    os.utime(path, (1, 1))
    assert first not in {feed.fingerprint for feed in (*others, make_feed(path, PIECE))}


@pytest.mark.parametrize("at", [10, 50_000])
def test_the_fingerprint_changes_with_content_of_the_same_size_and_time(write, at):
    path = Path(write(b" " * 100_000 + FILES["zipkin"]()))
    first, before = make_feed(path, PIECE).fingerprint, path.stat()
    while path.stat().st_ctime_ns == before.st_ctime_ns:  # the file system's clock is coarse
        with path.open("r+b") as file:
            file.seek(at), file.write(b"\n")
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert make_feed(path, PIECE).fingerprint != first


@pytest.mark.parametrize("name", ["healthy.jsonl.gz", "healthy.pb.gz"])
@pytest.mark.compiled
def test_the_estimate_is_near_the_table(name, write, tmp_path):
    path = ROOT / "examples" / "shop" / "recorded" / name
    table_bytes = sum(table.nbytes for table in read_file(str(path)).mixed.tables)
    for i in range(40):
        write(path.read_bytes(), f"{i}-{name}")
    assert 0.7 < estimate_table_bytes([tmp_path, "-"]) / (40 * table_bytes) < 1.4
    assert estimate_table_bytes(tmp_path / "missing") == 0
