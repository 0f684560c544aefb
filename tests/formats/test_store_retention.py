"""The oldest data goes first, within the limits, and what went is counted."""

from __future__ import annotations

import random

import pytest
from tests.support.stores import data_of, make_request, make_requests, open_writer, read_data

from spanproof.formats.store import disk, removal
from spanproof.formats.store.ages import Ages
from spanproof.formats.store.directory import locate_index
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Summary
from spanproof.formats.store.retention import ClosedFile, DiskRoom, DiskSpace

SECOND = 10**9
DAY = 86_400 * SECOND
MB = 2**20


def count_spans(requests):
    return sum(len(request.starts) for request in requests)


@pytest.mark.integration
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
        assert usage.bytes + len("1\n") == sum(
            path.stat().st_size for path in tmp_path.glob("[!.]*")
        )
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


def test_other_files_are_not_removed_and_large_findings_do_not_empty_the_store(tmp_path):
    with open_writer(tmp_path, max_bytes=20_000) as writer:
        (tmp_path / "findings").mkdir()
        others = [tmp_path / "findings" / "a", tmp_path / "notes.log"]
        for path in others:
            path.write_bytes(bytes(30_000))
        writer.store(*make_requests(3))
    assert len(read_data(tmp_path)) == 3
    assert all(path.exists() for path in others)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("index_bytes", "findings_bytes", "n_left"), [(0, 0, 4), (3000, 0, 3), (0, 9000, 3)]
)
def test_indexes_and_findings_count_and_an_index_goes_with_its_segment(
    tmp_path, index_bytes, findings_bytes, n_left
):
    draw = random.Random(1)
    with open_writer(tmp_path, seal_bytes=1) as writer:
        writer.store(*(make_request(draw, padding=draw.randbytes(9000)) for _ in range(4)))
    for folder in ("index", "findings"):
        (tmp_path / folder).mkdir()
    for name in (*(path.name for path in tmp_path.glob("*.segment")), f"{77:010}-{0:016}.log"):
        locate_index(tmp_path, name).write_bytes(bytes(index_bytes))
    (tmp_path / "findings" / "a").write_bytes(bytes(findings_bytes))
    with open_writer(tmp_path, max_bytes=42_000, seal_bytes=1):
        pass
    assert len(read_data(tmp_path)) == n_left
    assert set((tmp_path / "index").iterdir()) == {
        locate_index(tmp_path, path.name) for path in tmp_path.glob("*.segment")
    }


class Clocks:
    """The system's clock is ahead of the true time by `error`."""

    def __init__(self):
        self.true, self.error = 1000 * DAY, 0
        self.options = {"clock": lambda: self.true + self.error, "steady_clock": lambda: self.true}


@pytest.mark.parametrize("error", [DAY, -DAY])
def test_a_clock_that_jumps_evicts_nothing_early(tmp_path, error):
    clocks, requests = Clocks(), make_requests(3)
    with open_writer(tmp_path, max_age=80, seal_bytes=1, **clocks.options) as writer:
        for request, clocks.error in zip(requests, (error, 0, max(error, 0)), strict=True):
            writer.store(request)
    assert read_data(tmp_path) == data_of(requests)


@pytest.mark.parametrize("error", [DAY, -DAY])
def test_an_open_log_with_a_wrong_stamp_expires_in_time(tmp_path, error):
    clocks = Clocks()
    with open_writer(tmp_path, max_age=80, tick=0.01, **clocks.options) as writer:
        clocks.error = error
        writer.store(*make_requests(1))
        clocks.error = 0
        clocks.true += 81 * SECOND
        writer.lines.wait_for("evicted")
    usage = StoreReader(tmp_path).usage()
    assert usage.bytes == 0
    assert usage.evicted_until <= clocks.true  # or later traces would count as partly evicted


@pytest.mark.parametrize(
    ("stamps", "later_error", "expected"),
    [
        ([-9, -5], 0, [10, 6]),
        ([-9, 500, -5], 0, [10, 6, 6]),  # a stamp in the future blocks nothing
        ([-9, 500], 0, [10, 1]),
        ([-9, -5], 500, [10, 6]),
        ([-9, -5], -4, [6, 2]),  # the clock was ahead at the start, and is set right
        ([-9, -5], -500, [1, 1]),
    ],
)
def test_the_days_of_age_a_day_after_a_restart(stamps, later_error, expected):
    clocks = Clocks()
    files = {n: Summary(1, newest_arrival=clocks.true + at * DAY) for n, at in enumerate(stamps)}
    ages = Ages(**clocks.options)
    clocks.true, clocks.error = clocks.true + DAY, later_error * DAY
    assert [age / DAY for _, age in sorted(ages.measure_ns(files).items())] == expected


@pytest.mark.integration
def test_a_disk_smaller_than_the_limit_never_fills(tmp_path, monkeypatch):
    size, draw = MB, random.Random(1)

    def measure(_directory):
        used = sum(removal.measure_folder(tmp_path).values())
        return DiskSpace(used, size - used)

    monkeypatch.setattr(disk, "measure_space", measure)
    requests = [make_request(draw, padding=draw.randbytes(70_000)) for _ in range(20)]
    with open_writer(tmp_path, max_bytes=1000 * MB) as writer:
        writer.store(*requests)
    left = read_data(tmp_path)
    assert left == data_of(requests[-len(left) :])
    assert size / 4 < measure(tmp_path).used < size * 3 / 4
    assert writer.lines.count_with("disk is nearly full") == len(writer.lines) == 1


@pytest.mark.parametrize(
    ("file_bytes", "others", "n_left"),
    [(10 * MB, 10_000 * MB, 10), (1000, 10_000 * MB, 20), (10 * MB, MB, 0)],
    ids=["half is kept", "evicting cannot help", "the store itself fills the disk"],
)
def test_a_disk_that_stays_full_whatever_is_evicted(file_bytes, others, n_left):
    room, files = DiskRoom(64 * MB), [ClosedFile(100, file_bytes, 0)] * 20
    for _ in range(40):
        del files[: room.count_excess(files, 0, DiskSpace(others + len(files) * file_bytes, 0))]
    assert len(files) == n_left
