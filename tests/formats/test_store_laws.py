"""A store answers as a plain list of its requests would, however it is divided into files."""

from __future__ import annotations

import itertools
import os
import random
import shutil
import threading

import pytest
from tests.support.paths import ROOT
from tests.support.stores import (
    DEADLINE,
    data_of,
    make_request,
    make_requests,
    open_writer,
    read_data,
    read_files,
    read_segment,
    write_files,
)

from spanproof.errors import TraceError, UsageError
from spanproof.formats.store import segments
from spanproof.formats.store.directory import is_store
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.segments import read_record_sizes

VERSION_1 = ROOT / "tests" / "data" / "released" / "store-1"


def assert_answers(reader, model, trace_ids, draw):
    records = list(reader.records())
    assert [(r.signal, r.data) for r in records] == [(m.signal, m.data) for m in model]
    positions = [record.position for record in records]
    assert positions == sorted(set(positions))
    start, stop = (draw.choice(positions) + draw.choice((-1, 0, 1)) for _ in range(2))
    assert list(reader.records(start, stop)) == [r for r in records if start <= r.position < stop]
    for n in (0, 1, 3, 30):
        wanted = {*draw.sample(trace_ids, n), draw.randbytes(16)}
        expected = [m.data for m in model if wanted & set(m.trace_ids)]
        assert data_of(reader.find(sorted(wanted))) == expected
    since = draw.randrange(1000)
    for low, high in ((since, since + draw.randrange(200)), (-5, 2**70), (since, since - 1)):
        spans = [m for m in reversed(model) if m.starts]
        expected = [m.data for m in spans if max(min(m.starts), low) <= min(max(m.starts), high)]
        assert data_of(reader.newest_spans(low, high)) == expected
    usage = reader.usage()
    assert (usage.first, usage.end) == (positions[0], positions[-1] + 1)
    assert (usage.oldest_arrival, usage.damage) == (records[0].arrival, [])


@pytest.mark.integration
@pytest.mark.parametrize("seal_bytes", [1, 3000, 2**20])
def test_old_and_new_readers_agree_with_a_list(tmp_path, seal_bytes):
    draw, model, reader = random.Random(seal_bytes), [], None
    trace_ids = [draw.randbytes(16) for _ in range(40)] + [bytes(15) + b"\1", b"\1" + bytes(15)]
    for _run in range(3):
        with open_writer(tmp_path, seal_bytes=seal_bytes) as writer:
            reader = reader or StoreReader(tmp_path)
            for _round in range(3):
                signals = draw.choices(("traces", "logs", "metrics"), (4, 1, 1), k=6)
                new = [make_request(draw, s, draw.choices(trace_ids, k=3)) for s in signals]
                for future in [writer.submit(request) for request in new]:
                    future.result(DEADLINE)
                model += new
                assert_answers(reader, model, trace_ids, draw)
        assert_answers(StoreReader(tmp_path), model, trace_ids, draw)
        assert writer.lines == []


def test_a_trace_is_found_across_the_blocks_of_an_index(tmp_path, monkeypatch):
    monkeypatch.setattr(segments, "BLOCK_ENTRIES", 4)
    monkeypatch.setattr(segments, "BLOCK_BYTES", 4 * segments.ENTRY.itemsize)
    draw = random.Random(1)
    trace_ids = [draw.randbytes(16) for _ in range(40)]
    model = [
        make_request(draw, "traces", [trace_ids[0], *draw.sample(trace_ids, 4)]) for _ in range(30)
    ]
    with open_writer(tmp_path) as writer:
        writer.store(*model)
    reader = StoreReader(tmp_path)
    for wanted in (*itertools.combinations(trace_ids, 1), trace_ids[1:9], trace_ids[1:]):
        expected = [m.data for m in model if set(wanted) & set(m.trace_ids)]
        assert data_of(reader.find(wanted)) == expected


def test_an_id_may_lack_its_trailing_zeros(tmp_path):
    request = make_request(random.Random(1), trace_ids=[b"\7" + bytes(15)])
    with open_writer(tmp_path) as writer:
        writer.store(request)
    reader = StoreReader(tmp_path)
    assert data_of(reader.find([b"\7"])) == [request.data]
    assert not list(reader.find([b"", bytes(16), b"\7" + bytes(16)]))


@pytest.mark.integration
@pytest.mark.parametrize("n_filters", [0, 2, 4])
def test_a_lookup_reads_one_block_of_the_segments_without_a_filter(
    tmp_path, monkeypatch, n_filters
):
    monkeypatch.setattr("spanproof.formats.store.files.FILTER_BYTES_MAX", n_filters * 5100)
    draw = random.Random(1)
    counted = [(number + 1).to_bytes(16) for number in range(20_100)]  # the hardest to hash
    requests = [make_request(draw, "logs", counted[i:20_000:4]) for i in range(4)]
    with open_writer(tmp_path, seal_bytes=1) as writer:
        writer.store(*requests)
    reader, sizes, read = StoreReader(tmp_path), [], os.read
    for i, request in enumerate(requests):
        assert data_of(reader.find([counted[i]])) == [request.data]
    assert data_of(reader.find(counted)) == data_of(requests)
    monkeypatch.setattr(os, "read", lambda *at: sizes.append(at[1]) or read(*at))
    absent = [bytes(8) + draw.randbytes(8) for _ in range(100)]
    assert not any(list(reader.find([trace_id])) for trace_id in absent)
    assert 90 * (4 - n_filters) <= len(sizes) <= 100 * (4 - n_filters) + 7 * n_filters
    assert max(sizes) <= segments.BLOCK_BYTES


@pytest.mark.integration
def test_a_cursor_sees_each_record_once_while_logs_are_sealed(tmp_path):
    requests, seen, cursor = make_requests(80), [], 0
    with open_writer(tmp_path, seal_bytes=1500) as writer:
        sender = threading.Thread(target=writer.store, args=requests)
        sender.start()
        reader, is_last = StoreReader(tmp_path), False
        while not is_last:
            is_last = not sender.is_alive()
            for record in reader.records(cursor):
                seen.append(record.data)
                cursor = record.position + 1
    assert seen == data_of(requests)
    assert reader.usage().damage == []


def test_a_reader_goes_on_when_the_next_log_has_become_a_segment(tmp_path):
    requests = make_requests(4)
    with open_writer(tmp_path) as writer:
        writer.store(*requests[:2])
    with open_writer(tmp_path) as writer:
        writer.store(*requests[2:])
        records = StoreReader(tmp_path).records()
        first = next(records)
    assert data_of([first, *records]) == data_of(requests)


def test_a_segment_stands_alone(tmp_path):
    requests = make_requests(9)
    with open_writer(tmp_path / "store") as writer:
        writer.store(*requests)
    (segment,) = (tmp_path / "store").glob("*.segment")
    alone = segment.rename(tmp_path / "any name")
    assert alone.read_bytes().startswith(segments.MAGIC)
    assert data_of(read_segment(alone)) == data_of(requests)
    assert read_record_sizes(alone) == [len(request.data) for request in requests]


def test_sealing_compresses(tmp_path):
    request = make_request(random.Random(1), padding=b"again and " * 10_000)
    with open_writer(tmp_path) as writer:
        writer.store(request)
    assert StoreReader(tmp_path).usage().bytes < len(request.data) / 20


def test_an_empty_store_has_nothing(tmp_path):
    for _ in range(2):
        with open_writer(tmp_path / "a" / "b"):
            pass
    reader = StoreReader(tmp_path / "a" / "b")
    usage = reader.usage()
    assert (usage.bytes, usage.segments, usage.first, usage.end) == (0, 0, 0, 0)
    assert (usage.oldest_arrival, usage.evicted_until) == (None, None)
    assert list(reader.records()) == list(reader.find([b"\1" * 16])) == []


def test_a_store_of_version_1_opens_whole(tmp_path):
    """It has evicted two requests, and holds a segment and a log. Never write it again."""
    store = shutil.copytree(VERSION_1, tmp_path / "store")
    draw = random.Random(1)
    model = [make_request(draw, signal) for signal in ("traces", "logs", "metrics") * 3][2:]
    trace_ids = [one for request in model for one in request.trace_ids] * 3
    before = read_files(store)
    assert_answers(StoreReader(store), model, trace_ids, draw)
    assert read_files(store) == before
    usage = StoreReader(store).usage()
    assert (usage.segments, usage.evicted_spans, usage.evicted_until) == (1, 2, 2)
    assert [record.arrival for record in StoreReader(store).records()] == list(range(3, 10))
    with open_writer(store) as writer:
        writer.store(model[0])
    assert writer.lines == []
    assert read_data(store) == data_of([*model, model[0]])


def test_a_newer_store_is_refused_untouched(tmp_path):
    files = {"FORMAT": b"2\n", "writing.partial": b"?", f"{1:010}-{0:016}.log": b"?"}
    assert is_store(write_files(tmp_path, files))
    with pytest.raises(TraceError, match="format 2, which is newer"):
        StoreReader(tmp_path)
    with pytest.raises(UsageError, match="format 2, which is newer"), open_writer(tmp_path):
        pass
    assert read_files(tmp_path) == files


@pytest.mark.parametrize("files", [{"notes.txt": b"mine"}, {"FORMAT": b"A4"}, {"FORMAT/a": b""}])
def test_a_foreign_directory_is_refused_untouched(tmp_path, files):
    assert not is_store(write_files(tmp_path, files))
    with pytest.raises(UsageError, match="not a store"), open_writer(tmp_path):
        pass
    with pytest.raises(TraceError, match="not a store"):
        StoreReader(tmp_path)
    assert read_files(tmp_path) == files


def test_a_file_is_refused_as_the_directory(tmp_path):
    (path := tmp_path / "file").touch()
    assert not is_store(path)
    with pytest.raises(UsageError, match="cannot keep a store in"), open_writer(path):
        pass
