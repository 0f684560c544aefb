"""JSON messages behind their lengths, as the `file` exporter writes them, are read as lines."""

from __future__ import annotations

import gzip
import io
import json
import random
import sys
from types import SimpleNamespace

import pyarrow as pa
import pytest
from tests.support.pieces import read_whole
from tests.support.printed_spans import GIST, REQUESTS, gist, read

from spanproof.errors import LimitError, TraceError
from spanproof.formats import framed_json, sampling, source
from spanproof.formats.how import How
from spanproof.formats.readers import read_bytes, read_file

FIRST, SECOND = (json.dumps(request).encode() for request in REQUESTS)
LOGS = b'{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"x"}}]}]}]}'
METRICS = b'{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"gauge":{"dataPoints":[{}]}}]}]}]}'
MESSAGES = [METRICS, FIRST, LOGS, b"{}", SECOND]


def zstd(data):
    return pa.compress(data, "zstd", asbytes=True)


def frame(*messages):
    return b"".join(len(message).to_bytes(4) + message for message in messages)


def compress_each(*messages):
    return frame(*map(zstd, messages))


@pytest.mark.parametrize(
    ("content", "compression"),
    [
        (compress_each(*MESSAGES), "zstd"),
        (frame(*MESSAGES), ""),
        (zstd(frame(*MESSAGES)), "zstd"),
        (gzip.compress(compress_each(*MESSAGES)), "gzip"),
    ],
    ids=["each compressed", "not compressed", "compressed as a whole", "compressed again"],
)
def test_messages_are_read_as_their_lines_are(content, compression):
    reading, plain = read(content), read(b"\n".join(MESSAGES))
    assert (gist(reading.table), len(reading.metrics), len(reading.logs)) == (GIST, 1, 1)
    assert (reading.format, reading.notes, reading.left_out) == (plain.format, plain.notes, ())
    assert (reading.compression, reading.stored_bytes) == (compression, len(content))


def test_rotated_files_and_standard_input_are_read(tmp_path, monkeypatch):
    (tmp_path / "out-2026-01-01T00-00-00.000-size.json").write_bytes(compress_each(LOGS, FIRST))
    (tmp_path / "out.json").write_bytes(compress_each(SECOND))
    assert len(read_whole(tmp_path)["table"]) == len(GIST)
    monkeypatch.setattr(sys, "stdin", SimpleNamespace(buffer=io.BytesIO(compress_each(*MESSAGES))))
    assert gist(read_file("-").table) == GIST


def test_an_error_names_the_message_as_a_line_even_after_indented_ones():
    with pytest.raises(TraceError, match=r"^t:line 3\b"):
        read(compress_each(json.dumps(REQUESTS[0], indent=1).encode(), LOGS, SECOND[:-1]))


@pytest.mark.integration
@pytest.mark.parametrize("write", [frame, compress_each])
@pytest.mark.parametrize("n_kept", [1, 3, 4, 5, 9, -1])
def test_a_last_message_that_is_cut_off_costs_only_itself(write, n_kept):
    whole = write(FIRST, SECOND)
    content, said = whole + write(FIRST)[:n_kept], f"t:byte {len(whole)}: the stream is cut off"
    with pytest.raises(TraceError, match=f"(?s){said}.*--keep-going"):
        read(content)
    reading = read(content, keep_going=True)
    assert gist(reading.table) == GIST
    assert [str(error).startswith(said) for error in reading.left_out] == [True]


@pytest.mark.parametrize("write", [frame, compress_each])
def test_an_only_message_that_is_cut_off_is_no_file_of_another_kind(write):
    with pytest.raises(TraceError, match="byte 0: the stream is cut off"):
        read(write(FIRST)[:-1])


@pytest.mark.parametrize("at", [0, 1, 2])
@pytest.mark.parametrize("measured_from", [1, 2**20])
def test_a_damaged_message_costs_only_itself(at, measured_from, monkeypatch):
    monkeypatch.setattr(source, "_MEASURED_FROM", measured_from)
    messages = [zstd(FIRST), zstd(SECOND)]
    messages.insert(at, zstd(FIRST)[:-3])
    with pytest.raises(TraceError, match=f"byte {len(frame(*messages[:at])) + 4}: broken"):
        read(frame(*messages))
    reading = read(frame(*messages), keep_going=True)
    assert (gist(reading.table), len(reading.left_out)) == (GIST, 1)


def test_a_message_whose_damage_shows_only_at_its_end_is_not_used(monkeypatch):
    monkeypatch.setattr(framed_json, "_CHUNK", len(FIRST))
    content = frame(zstd(FIRST), zstd(SECOND), zstd(FIRST) + b"damage")
    assert gist(read(content, keep_going=True).table) == GIST


def test_protobuf_that_was_appended_is_not_skipped_as_other_output():
    with pytest.raises(TraceError, match="is not JSON"):
        read(compress_each(FIRST, SECOND, b"\n\x02\x12\x00"))


@pytest.mark.parametrize("keep_going", [False, True])
def test_the_limit_holds_for_all_messages_together(keep_going):
    content, size = compress_each(*MESSAGES), len(b"\n".join(MESSAGES)) + 1
    assert gist(read_bytes("t", content, How(max_bytes=size, keep_going=keep_going)).table) == GIST
    with pytest.raises(LimitError, match="unpacks to over"):
        read_bytes("t", content, How(max_bytes=size - 1, keep_going=keep_going))


def test_a_bomb_is_refused(monkeypatch):
    monkeypatch.setattr(source, "_RATIO_FROM", 1)
    with pytest.raises(LimitError, match="unpacks to over"):
        read(compress_each(b"{}" + b" " * 2**22))


@pytest.mark.parametrize(
    "content",
    [b"", b"\t\t\t\t" + FIRST, b"app " + FIRST, bytes(4) + FIRST, compress_each(b"\n\0")],
    ids=["empty", "indented", "prefixed", "hole", "protobuf"],
)
def test_other_content_stays_as_it_is(content):
    assert source.source_of("t", content).data.tobytes() == content


@pytest.mark.integration
@pytest.mark.parametrize("n_messages", [1, 200])
def test_the_estimate_counts_unpacked_bytes_however_long_a_message(n_messages, tmp_path):
    rng = random.Random(1)
    words = [b'{"a":"%b%b"}' % (rng.randbytes(8).hex().encode(), b"x" * 99) for _ in range(60_000)]
    messages = [b"[%b]" % b",".join(words[i::n_messages]) for i in range(n_messages)]
    (framed := tmp_path / "framed").write_bytes(compress_each(*messages))
    (plain := tmp_path / "plain").write_bytes(b"\n".join(messages))
    found, wanted = (
        sampling.estimate_expansion(str(p)) * p.stat().st_size for p in (framed, plain)
    )
    assert 0.6 < found / wanted < 1.2
