"""The oldest data goes first, within the limits, and what went is counted."""

from __future__ import annotations

import random

from tests.support.stores import data_of, make_request, make_requests, open_writer, read_data

from spanproof.formats.store.reader import StoreReader

SECOND = 10**9


def count_spans(requests):
    return sum(len(request.starts) for request in requests)


def test_a_small_size_is_kept_and_mostly_used_over_several_runs(tmp_path):
    draw, requests = random.Random(1), []
    for _run in range(2):
        new = [make_request(draw, padding=draw.randbytes(1000)) for _ in range(60)]
        with open_writer(tmp_path, max_bytes=40_000, clock=lambda: len(requests)) as writer:
            for request in new:
                requests.append(request)
                writer.store(request)
        usage, left = StoreReader(tmp_path).usage(), read_data(tmp_path)
        n_gone = len(requests) - len(left)
        assert left == data_of(requests[n_gone:])
        assert 25_000 < usage.bytes <= 40_000
        assert usage.bytes + len("1\n") == sum(path.stat().st_size for path in tmp_path.iterdir())
        assert usage.evicted_spans == count_spans(requests[:n_gone])
        assert usage.evicted_bytes > 1000 * n_gone
        assert (usage.evicted_until, usage.oldest_arrival) == (n_gone, n_gone + 1)
        assert writer.lines.count_with("evicted") == len(writer.lines) == 1


def test_a_quiet_server_evicts_by_age(tmp_path):
    old, young, later = make_requests(3)
    now = [SECOND]
    with open_writer(tmp_path, max_age=80, clock=lambda: now[0], tick=0.01) as writer:
        writer.store(old)
        reader = StoreReader(tmp_path)
        (seen,) = reader.records()
        now[0] = 82 * SECOND
        writer.lines.wait_for("evicted")
        assert list(reader.find(old.trace_ids)) == []
        usage = reader.usage()
        assert (usage.bytes, usage.evicted_spans) == (0, count_spans([old]))
        assert usage.first == usage.end > seen.position
        writer.store(young)
        now[0] += 80 * SECOND
    assert read_data(tmp_path) == [young.data]  # not before its time
    now[0] += 1
    with open_writer(tmp_path, max_age=80, clock=lambda: now[0]) as writer:
        writer.store(later)
    assert data_of(reader.records(seen.position + 1)) == [later.data]
    assert reader.usage().evicted_spans == count_spans([old, young])


def test_a_reader_passes_over_what_is_evicted_ahead_of_it(tmp_path):
    requests = make_requests(3)
    with open_writer(tmp_path, seal_bytes=1) as writer:
        writer.store(*requests)
    reader = StoreReader(tmp_path)
    records = reader.records()
    assert next(records).data == requests[0].data
    with open_writer(tmp_path, max_bytes=1):
        pass
    assert list(records) == []
    assert reader.usage().damage == []


def test_other_files_are_neither_counted_nor_removed(tmp_path):
    with open_writer(tmp_path, max_bytes=20_000) as writer:
        (tmp_path / "findings").mkdir()
        others = [tmp_path / "findings" / "a", tmp_path / "notes.log"]
        for path in others:
            path.write_bytes(bytes(30_000))
        writer.store(*make_requests(3))
    assert len(read_data(tmp_path)) == 3
    assert all(path.exists() for path in others)
