"""Crashes at every step, torn tails, and damage."""

from __future__ import annotations

import os
import random
import stat
import threading
from contextlib import ExitStack

import pytest
from tests.support.stores import (
    data_of,
    make_killed_store,
    make_request,
    make_requests,
    open_writer,
    read_data,
    read_files,
    read_segment,
    write_files,
)

from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.segments import HEADER_BYTES

pytestmark = pytest.mark.integration


class Crashes:
    """Collects what a crash could leave of a directory, before and after each system call.

    A kill leaves everything. A power failure leaves of each file what was synced, and of the
    directory what was synced and perhaps later changes: here all, none, or only the removals.
    """

    def __init__(self, directory, patch, files: ExitStack):
        self.n_acknowledged = 0
        self.states = {}  # the files → how many requests must have outlasted the crash
        self._directory, self._stack, self._lock = directory, files, threading.RLock()
        self._open, self._synced, self._synced_names, self._removed = {}, {}, {}, set()
        for name in ("writev", "fsync", "replace", "unlink"):
            patch.setattr(os, name, self._watch(name, getattr(os, name)))

    def _watch(self, name, call):
        def watched(target, *arguments):
            with self._lock:
                names = self._collect()
                result = call(target, *arguments)
                if name == "unlink":
                    self._removed.add(target.name)
                elif name == "fsync" and not stat.S_ISDIR((status := os.fstat(target)).st_mode):
                    self._synced[status.st_ino] = self._read(status.st_ino)
                elif name == "fsync" and status.st_ino == self._directory.stat().st_ino:
                    self._synced_names = names
                self._collect()
                return result

        return watched

    def _read(self, inode):
        return os.pread(self._open[inode], 2**20, 0)

    def _collect(self):
        names = {}
        for entry in os.scandir(self._directory):
            names[entry.name] = inode = entry.inode()
            if inode not in self._open:  # which also keeps the number from being used again
                self._open[inode] = os.open(entry.path, os.O_RDONLY)
                self._stack.callback(os.close, self._open[inode])
        old = self._synced_names
        fewer = {name: inode for name, inode in old.items() if name not in self._removed}
        states = [{name: self._read(inode) for name, inode in names.items()}]
        states += [
            {name: self._synced.get(inode, b"") for name, inode in some.items()}
            for some in (names, old, fewer)
        ]
        for state in states:
            state.pop("probe.partial", None)
            self.states[frozenset(state.items())] = self.n_acknowledged
        return names


@pytest.mark.skipif(os.name != "posix", reason="needs POSIX")
def test_no_crash_loses_doubles_or_miscounts_a_request(tmp_path, monkeypatch):
    draw, store = random.Random(1), tmp_path / "store"
    *requests, later = (make_request(draw, padding=draw.randbytes(300)) for _ in range(15))
    store.mkdir()
    with ExitStack() as files, monkeypatch.context() as patch:
        crashes = Crashes(store, patch, files)
        with open_writer(store, max_bytes=8000) as writer:
            for request in requests:
                writer.store(request)
                crashes.n_acknowledged += 1
    assert writer.lines.count_with("evicted") == len(writer.lines) == 1
    positions = {}  # of all records that a reader could have seen
    totals = [sum(len(one.starts) for one in requests[:n]) for n in range(len(requests) + 1)]
    monkeypatch.setattr(os, "fsync", lambda _descriptor: None)  # only for speed
    for i, (state, n_acknowledged) in enumerate(crashes.states.items()):
        crashed = write_files(tmp_path / str(i), dict(state))
        before = list(StoreReader(crashed).records()) if (crashed / "FORMAT").exists() else []
        with open_writer(crashed) as writer:
            writer.store(later)
        reader = StoreReader(crashed)
        *records, last = reader.records()
        n_evicted = totals.index(reader.usage().evicted_spans)
        assert records == before
        assert data_of(records) == data_of(requests[n_evicted : n_evicted + len(records)])
        assert n_evicted + len(records) >= n_acknowledged
        assert (last.data, reader.usage().damage, writer.lines) == (later.data, [], [])
        positions |= {record.data: record.position for record in records}
        assert all(last.position > positions[one.data] for one in requests[:n_acknowledged])
        files = read_files(crashed)
        data_bytes = sum(len(files[name]) for name in files.keys() - {".gitignore", "FORMAT"})
        assert data_bytes == reader.usage().bytes  # nothing is left over
    assert len(crashes.states) > 50


@pytest.mark.parametrize("zeros", [False, True])
@pytest.mark.parametrize("kept", [1, 20, 70, 150])
def test_a_torn_tail_is_cut_and_a_cursor_stays_valid(tmp_path, kept, zeros):
    *whole, torn, later = make_requests(5)
    store = tmp_path / "store"
    log = make_killed_store(store, [*whole, torn])
    follower = StoreReader(store)
    cursor = list(follower.records())[-1].position + 1
    content = log.read_bytes()
    start = content.rindex(content[:8])
    log.write_bytes(content[: start + kept].ljust(len(content) + 99 if zeros else 0, b"\0"))
    n_torn = log.stat().st_size - start
    for reader in (follower, StoreReader(store)):
        assert data_of(reader.records()) == data_of(whole)
        assert (list(reader.find(torn.trace_ids)), reader.usage().damage) == ([], [])
    with open_writer(store) as writer:
        writer.store(later)
    assert writer.lines == [f"cut {n_torn} bytes of an unfinished write off the end of {log.name}"]
    assert data_of(follower.records(cursor)) == [later.data]
    assert read_data(store) == data_of([*whole, later])
    assert follower.usage().damage == []


def flip(path, offset):
    content = bytearray(path.read_bytes())
    content[offset] ^= 0x55
    path.write_bytes(content)


@pytest.mark.parametrize("offset", [0, 9, 53, 60, 70, 150])
def test_damage_in_a_log_is_set_aside_and_the_rest_kept(tmp_path, offset):
    first, damaged, last = make_requests(3)
    store = tmp_path / "store"
    log = make_killed_store(store, [first, damaged, last])
    content = log.read_bytes()
    start, end = content.index(content[:8], 1), content.rindex(content[:8])
    flip(log, start + offset)
    content, reader = log.read_bytes(), StoreReader(store)
    assert data_of(reader.records()) == data_of([first, last])
    assert reader.usage().damage == [f"{log.name} is damaged at byte {start}"]
    with open_writer(store) as writer:
        pass
    assert writer.lines.count_with(f"damaged at byte {start}") == len(writer.lines) == 1
    assert read_files(store / "damaged") == {f"{log.name}-{start}": content[start:end]}
    assert read_data(store) == data_of([first, last])
    assert len(StoreReader(store).usage().damage) == 1


def test_a_log_inside_a_request_is_never_taken_for_records(tmp_path):
    inner = make_killed_store(tmp_path / "inner", make_requests(3)).read_bytes()
    outer, last = make_request(random.Random(2), padding=inner), *make_requests(1, seed=3)
    flip(make_killed_store(tmp_path / "store", [outer, last]), 0)
    assert read_data(tmp_path / "store") == [last.data]


def make_segment(directory, requests):
    with open_writer(directory) as writer:
        writer.store(*requests)
    (segment,) = directory.glob("*.segment")
    return segment


def test_damage_anywhere_in_a_segment_is_reported_and_costs_at_most_one_record(tmp_path):
    requests = make_requests(3)
    segment = make_segment(tmp_path, requests)
    trace_ids = [one for request in requests for one in request.trace_ids]
    for offset in range(0, segment.stat().st_size, 7):
        flip(segment, offset)
        reader = StoreReader(tmp_path)
        for records in (reader.records(), reader.find(trace_ids)):
            found = data_of(records)
            assert len(found) >= 2
            assert found == [data for data in data_of(requests) if data in found]
        assert reader.usage().damage, offset
        flip(segment, offset)


def test_a_lone_segment_reports_damage_and_reads_the_rest(tmp_path):
    requests, lines = make_requests(3), []
    segment = make_segment(tmp_path, requests)
    flip(segment, HEADER_BYTES + 100)
    assert data_of(read_segment(segment, report=lines.append)) == data_of(requests[1:])
    [line] = lines
    assert f"damaged at byte {HEADER_BYTES}" in line


@pytest.mark.parametrize(("length", "n_left"), [(0, 0), (HEADER_BYTES + 9, 0), (-1, 3)])
def test_a_segment_that_was_cut_is_rebuilt_once(tmp_path, length, n_left):
    requests = make_requests(3)
    segment = make_segment(tmp_path, requests)
    segment.write_bytes(segment.read_bytes()[:length])
    for is_first in (True, False):
        with open_writer(tmp_path) as writer:
            assert (writer.problem, bool(writer.lines)) == (None, is_first)
    assert data_of(read_segment(segment)) == read_data(tmp_path) == data_of(requests[:n_left])
    assert StoreReader(tmp_path).usage().damage


def test_empty_files_do_not_prevent_a_start(tmp_path):
    write_files(tmp_path, {"FORMAT": b"", "LOCK": b"", "writing.partial": b""})
    requests = make_requests(2)
    for number, request in zip((7, 20), requests, strict=True):
        with open_writer(tmp_path) as writer:
            writer.store(request)
        assert writer.lines == []
        (tmp_path / f"{number:010}-{0:016}.log").touch()
    assert read_data(tmp_path) == data_of(requests)
