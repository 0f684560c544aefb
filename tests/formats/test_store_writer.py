"""What an acknowledgement promises, also when the disk is slow, failing or full."""

from __future__ import annotations

import errno
import os
import random
import shutil
import subprocess
import sys
import threading

import pytest
from tests.support.paths import ROOT
from tests.support.small_disks import on_small_disk
from tests.support.stores import (
    DEADLINE,
    data_of,
    make_request,
    make_requests,
    open_writer,
    read_data,
)

from spanproof.errors import UsageError
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.writer import StoreUnavailableError

posix = pytest.mark.skipif(os.name != "posix", reason="needs POSIX")


class Gate:
    """Holds each fsync of the writer's thread until it is let through."""

    def __init__(self, monkeypatch):
        self.entered, self.permits, self.calls = threading.Semaphore(0), threading.Semaphore(0), 0
        self._fsync = os.fsync
        monkeypatch.setattr(os, "fsync", self)

    def __call__(self, descriptor):
        if threading.current_thread().name == "store-writer":
            self.calls += 1
            self.entered.release()
            assert self.permits.acquire(timeout=DEADLINE)
        self._fsync(descriptor)

    def wait(self):
        assert self.entered.acquire(timeout=DEADLINE)

    def open(self):
        self.permits.release(100)


def fail(_descriptor):
    raise OSError(errno.EIO, "Input/output error")


def test_no_future_is_done_before_its_fsync_and_those_that_wait_share_one(tmp_path, monkeypatch):
    first, *others = make_requests(20)
    with open_writer(tmp_path) as writer:
        gate = Gate(monkeypatch)
        alone = writer.submit(first)
        gate.wait()
        group = [writer.submit(request) for request in others]
        assert not alone.done()
        assert not group[0].cancel()
        gate.permits.release()
        gate.wait()
        assert alone.done()
        assert read_data(tmp_path) == data_of([first, *others])  # written before the fsync
        assert not any(future.done() for future in group)
        gate.open()
        assert [future.result(DEADLINE) for future in group] == [None] * 19
        assert gate.calls == 2


def test_too_much_unwritten_is_refused_until_the_disk_catches_up(tmp_path, monkeypatch):
    monkeypatch.setattr("spanproof.formats.store.writer.UNWRITTEN_BYTES_MAX", 250_000)
    request = make_request(random.Random(1), padding=bytes(100_000))
    with open_writer(tmp_path) as writer:
        gate = Gate(monkeypatch)
        taken = [writer.submit(request), writer.submit(request)]
        with pytest.raises(StoreUnavailableError, match="faster than the disk"):
            writer.submit(request).result(0)
        assert writer.problem is None
        gate.open()
        assert [future.result(DEADLINE) for future in taken] == [None, None]
        writer.store(make_request(random.Random(1), padding=bytes(300_000)))  # alone it may be
    assert len(read_data(tmp_path)) == 3


def test_closing_writes_what_waits_and_refuses_the_rest(tmp_path):
    requests = make_requests(30)
    with open_writer(tmp_path) as writer:
        futures = [writer.submit(request) for request in requests]
    assert [future.result(0) for future in futures] == [None] * 30
    with pytest.raises(StoreUnavailableError, match="closed"):
        writer.store(requests[0])
    writer.close()
    assert read_data(tmp_path) == data_of(requests)


def test_a_failed_fsync_is_not_acknowledged_and_its_file_is_given_up(tmp_path, monkeypatch):
    before, failed, refused, after = make_requests(4)
    seen = []
    with open_writer(tmp_path, tick=0.01) as writer:
        writer.store(before)
        (log,), reader = tmp_path.glob("*.log"), StoreReader(tmp_path)
        with log.open("rb") as pinned, monkeypatch.context() as patch:

            def look_and_fail(descriptor):
                if os.path.sameopenfile(descriptor, pinned.fileno()):
                    seen.append(list(reader.records()))
                fail(descriptor)

            patch.setattr(os, "fsync", look_and_fail)
            for request in (failed, refused):
                with pytest.raises(StoreUnavailableError, match="Input/output error"):
                    writer.store(request)
                assert writer.problem == "cannot write to the store: Input/output error"
        writer.lines.wait_for("can be written again")
        assert writer.problem is None
        writer.store(after)
    (during,) = seen  # the file was not synced a second time
    assert data_of(during) == data_of([before, failed])
    assert data_of(reader.records(during[-1].position + 1)) == [after.data]
    assert data_of(reader.records()) == data_of([before, after])
    assert writer.lines.count_with("cannot write") == 1


def test_a_disk_that_fails_from_the_start_is_not_ready(tmp_path, monkeypatch):
    with open_writer(tmp_path) as writer:
        writer.store(*make_requests(1))
    monkeypatch.setattr(os, "fsync", fail)
    with open_writer(tmp_path, tick=0.01) as writer:
        assert "Input/output error" in writer.problem
        monkeypatch.undo()
        writer.lines.wait_for("can be written again")
        writer.store(*make_requests(1))
    assert len(read_data(tmp_path)) == 2


def test_a_log_stays_until_its_segment_is_durable(tmp_path, monkeypatch):
    requests, fsync = make_requests(1), os.fsync

    def fail_in_housekeeper(descriptor):
        (fail if threading.current_thread().name == "store-housekeeper" else fsync)(descriptor)

    monkeypatch.setattr(os, "fsync", fail_in_housekeeper)
    with open_writer(tmp_path, seal_bytes=1, tick=0.01) as writer:
        writer.store(*requests)
        writer.lines.wait_for("cannot seal")
        assert (StoreReader(tmp_path).usage().segments, writer.problem) == (0, None)
        assert read_data(tmp_path) == data_of(requests)
        monkeypatch.undo()
    assert StoreReader(tmp_path).usage().segments == 1
    assert read_data(tmp_path) == data_of(requests)


@posix
def test_nothing_is_acknowledged_into_a_deleted_directory(tmp_path):
    with open_writer(tmp_path / "store") as writer:
        shutil.rmtree(tmp_path / "store")
        with pytest.raises(StoreUnavailableError, match="deleted"):
            writer.store(*make_requests(1))


def fill_and_empty_the_disk(disk):
    """Runs in a process of its own, in which `disk` is a small file system."""
    draw, now, kept = random.Random(1), [0], []
    (disk / "other").write_bytes(bytes(2**20))

    def fill(writer):
        while True:
            request = make_request(draw, padding=draw.randbytes(30_000))
            if error := writer.submit(request).exception(DEADLINE):
                assert isinstance(error, StoreUnavailableError)
                assert "No space left" in writer.problem
                return
            kept.append(request)

    options = {"max_age": 100, "clock": lambda: now[0], "tick": 0.01}
    with open_writer(disk / "store", **options) as writer:
        fill(writer)
    with open_writer(disk / "store", **options) as writer:
        assert "No space left" in writer.problem
        (disk / "other").unlink()
        writer.lines.wait_for("can be written again")
        fill(writer)
        assert read_data(disk / "store") == data_of(kept)
        now[0] = 101 * 10**9  # eviction itself must need no room
        writer.lines.wait_for("can be written again", times=2)
        writer.store(last := make_request(draw))
    assert read_data(disk / "store") == [last.data]
    usage = StoreReader(disk / "store").usage()
    assert (usage.evicted_spans, usage.damage) == (sum(len(one.starts) for one in kept), [])


@pytest.mark.extended
def test_a_full_disk_loses_nothing_and_recovers_when_room_returns(tmp_path):
    code = (
        "import pathlib, runpy, sys\n"
        "runpy.run_path(sys.argv[1])['fill_and_empty_the_disk'](pathlib.Path(sys.argv[2]))"
    )
    command = [*on_small_disk(tmp_path, 2**21), sys.executable, "-c", code, __file__, tmp_path]
    subprocess.run(command, check=True, cwd=ROOT, timeout=3 * DEADLINE)


@pytest.mark.integration
def test_a_second_writer_is_refused_until_the_first_closes(tmp_path):
    with open_writer(tmp_path) as writer:
        with pytest.raises(UsageError, match="another server"), open_writer(tmp_path):
            pass
        writer.store(*make_requests(1))
    with open_writer(tmp_path):
        assert len(read_data(tmp_path)) == 1


@pytest.mark.integration
@posix
def test_the_lock_ends_with_its_process_though_children_live_on(tmp_path):
    code = """
import os, pathlib, subprocess, sys
from spanproof.formats.store.lock import StoreLock
lock = StoreLock(pathlib.Path(sys.argv[1]))
subprocess.Popen(["cat"], close_fds=False)
if not os.fork():
    print("forked", flush=True)
sys.stdin.read()
"""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", code, tmp_path], **pipes) as parent:
        assert parent.stdout.readline() == b"forked\n"
        with pytest.raises(UsageError, match="another server"), open_writer(tmp_path):
            pass
        parent.kill()
        parent.wait()
        with open_writer(tmp_path) as writer:
            assert writer.problem is None
