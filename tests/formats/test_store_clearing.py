"""Hiding and deleting concern exactly what came before, also under load and after a crash."""

from __future__ import annotations

import errno
import os
from pathlib import Path

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from tests.support.stores import (
    DEADLINE,
    Request,
    data_of,
    make_requests,
    open_writer,
    read_data,
    read_files,
    write_files,
)

from spanproof.findings.skipped import EVICTED
from spanproof.formats.how import How
from spanproof.formats.store import disk
from spanproof.formats.store.directory import Mark, locate_index, read_marks
from spanproof.formats.store.input import read_stored
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.writer import StoreUnavailableError

SECOND = 10**9


def count_spans(requests):
    return sum(len(request.starts) for request in requests)


def test_hidden_data_stays_on_disk_and_hidden_until_it_is_shown_again(tmp_path):
    old, new = make_requests(2)
    with open_writer(tmp_path) as writer:
        page = StoreReader(tmp_path, skips_hidden=True)
        writer.store(old)
        assert data_of(page.find(old.trace_ids)) == [old.data]
        writer.clear("hide")
        writer.store(new)
    with open_writer(tmp_path) as writer:
        assert data_of(page.records()) == data_of(page.newest_spans(0, 2**62)) == [new.data]
        assert list(page.find(old.trace_ids)) == []
        usage = page.usage()
        assert (usage.spans, usage.damage) == (count_spans([old, new]), [])
        assert (usage.first, usage.evicted_until) == (usage.hidden.end, None)
        assert read_data(tmp_path) == [old.data, new.data]
        writer.clear("unhide")
        assert data_of(page.records()) == [old.data, new.data]
    assert read_marks(tmp_path) == (Mark(), Mark())


def test_deleting_removes_all_files_and_is_no_loss_by_retention(tmp_path):
    hidden, old, new = make_requests(3)
    with open_writer(tmp_path) as writer:
        writer.store(hidden)
        writer.clear("hide")
        writer.store(old)
        name = max(tmp_path.glob("*.log")).name
        write_files(tmp_path, {locate_index(Path(), name): b"x", f"damaged/{name}-0": b"x"})
        end = StoreReader(tmp_path).usage().end
        writer.clear("delete")
        left = [name for name, content in read_files(tmp_path).items() if content]
        assert left == [".gitignore", "FORMAT"]
        writer.store(new)
    usage = StoreReader(tmp_path, skips_hidden=True).usage()
    assert usage.first == usage.deleted.end >= end
    assert (usage.evicted_spans, usage.evicted_until, usage.hidden) == (0, None, Mark())
    assert (usage.spans, usage.damage, writer.lines) == (count_spans([hidden, old, new]), [], [])
    assert EVICTED not in read_stored(str(tmp_path), How()).notes
    with open_writer(tmp_path, max_bytes=1):
        pass
    assert StoreReader(tmp_path, skips_hidden=True).usage().evicted_spans == count_spans([new])


@pytest.mark.parametrize("mode", ["hide", "delete"])
def test_the_mark_divides_waiting_requests_from_later_ones_even_by_a_coarse_clock(tmp_path, mode):
    requests = make_requests(60)
    with open_writer(tmp_path, clock=lambda: SECOND) as writer:
        futures = [writer.submit(request) for request in requests[:30]]
        writer.clear(mode)
        futures += [writer.submit(request) for request in requests[30:]]
        for future in futures:
            future.result(DEADLINE)
    records = list(StoreReader(tmp_path, skips_hidden=True).records())
    assert data_of(records) == data_of(requests[30:])
    assert SECOND <= max(read_marks(tmp_path)).time < min(record.arrival for record in records)


@pytest.mark.integration
def test_a_crash_at_any_step_of_deleting_keeps_all_or_nothing(tmp_path, monkeypatch):
    store, requests, states = tmp_path / "store", make_requests(2), []
    with open_writer(store, seal_bytes=1) as writer:
        writer.store(*requests)

    def watch(change):
        def watched(path, *arguments, **options):
            change(path, *arguments, **options)
            states.append(read_files(store))

        return watched

    with monkeypatch.context() as patch, open_writer(store) as writer:
        patch.setattr("spanproof.formats.store.housekeeping.seal_log", lambda *_: None)
        for name in ("touch", "replace", "unlink"):
            patch.setattr(Path, name, watch(getattr(Path, name)))
        writer.clear("delete")
    assert len(states) >= 4
    for n, files in enumerate(states):
        with open_writer(copy := write_files(tmp_path / str(n), files)) as writer:
            pass
        usage = StoreReader(copy).usage()
        assert read_data(copy) == ([] if usage.deleted.end else data_of(requests))
        assert (usage.spans, usage.damage, writer.lines) == (count_spans(requests), [], [])
        assert len(list(copy.glob("*.segment"))) == usage.segments


def test_a_full_disk_can_be_cleared(tmp_path, monkeypatch):
    def refuse(*_):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    old, refused = make_requests(2)
    with open_writer(tmp_path) as writer:
        writer.store(old)
        monkeypatch.setattr(disk, "write_all", refuse)
        monkeypatch.setattr("spanproof.formats.store.writer.probe_disk", refuse)
        with pytest.raises(StoreUnavailableError):
            writer.store(refused)
        writer.clear("delete")
        assert read_data(tmp_path) == []


@pytest.mark.integration
@pytest.mark.parametrize(
    ("start", "kind", "is_cut"),
    [(101, 2, False), (99, 2, True), (101, 5, True), (103, 2, True)],
    ids=["new", "under way", "consumer", "clock ahead"],
)
def test_only_a_trace_that_deleting_may_have_cut_is_excused(tmp_path, start, kind, is_cut):
    message, now = ExportTraceServiceRequest(), [100 * SECOND]
    message.resource_spans.add().scope_spans.add().spans.add(
        trace_id=b"t" * 16, span_id=b"s" * 8, kind=kind, start_time_unix_nano=start * SECOND
    )
    with open_writer(tmp_path, clock=lambda: now[0]) as writer:
        writer.store(*make_requests(1))
        writer.clear("delete")
        now[0] += 2 * SECOND
        writer.store(Request("traces", message.SerializeToString(), [], []))
    unsettled = read_stored(str(tmp_path), How()).unsettled
    assert (unsettled.has_past, unsettled.cut.size) == (True, is_cut)
