"""A file that is gone is named, unless it was empty or retention deleted it."""

from __future__ import annotations

import shutil
from itertools import product

import pytest
from tests.support.paths import ROOT
from tests.support.stores import make_requests, open_writer, read_files, write_files

from spanproof.formats.store.reader import StoreReader


def list_missing(directory) -> set[int]:
    """The numbers that the reader names."""
    missing = set()
    for line in StoreReader(directory).usage().damage:
        numbers = [int(word) for word in line.split() if word.isdigit()]
        missing.update(range(numbers[0], numbers[-1] + 1))
    return missing


def run_server(directory, n_requests, **options):
    with open_writer(directory, seal_bytes=1, **options) as writer:
        writer.store(*make_requests(n_requests))
    return writer.lines


@pytest.mark.integration
def test_exactly_the_deleted_segments_are_named_across_restarts(tmp_path):
    for n_requests in (3, 0, 0, 2):
        assert run_server(tmp_path, n_requests) == []
    segments = {int(path.name[:10]): path for path in tmp_path.glob("*.segment")}
    assert sorted(segments) == [1, 2, 3, 7, 8]
    for marks in product((False, True), repeat=len(segments)):
        gone = {number for number, mark in zip(segments, marks, strict=True) if mark}
        hidden = {segments[n].rename(tmp_path / f"hidden-{n}"): segments[n] for n in gone}
        assert list_missing(tmp_path) == gone
        for path, name in hidden.items():
            path.rename(name)


@pytest.mark.parametrize("is_emptied", [False, True])
def test_the_last_log_of_a_killed_server_is_missed_also_after_a_restart(tmp_path, is_emptied):
    with open_writer(tmp_path / "running") as writer:
        writer.store(*make_requests(1))
        killed = write_files(tmp_path / "killed", read_files(tmp_path / "running"))
    (log,) = killed.glob("*.log")
    log.write_bytes(b"") if is_emptied else log.unlink()
    assert list_missing(killed) == {1}
    assert run_server(killed, 1).count_with("segment 0000000001 is missing") == 1
    assert list_missing(killed) == {1}


def test_a_gap_is_forgotten_when_retention_passes_it(tmp_path):
    run_server(tmp_path, 3)
    sorted(tmp_path.glob("*.segment"))[1].unlink()
    run_server(tmp_path, 0, max_bytes=1)
    assert (list_missing(tmp_path), list(tmp_path.glob("written-*"))) == (set(), [])


def test_the_user_can_accept_a_gap_and_the_next_one_is_named(tmp_path):
    run_server(tmp_path, 3)
    first, second, _ = sorted(tmp_path.glob("*.segment"))
    for path in (second, *tmp_path.glob("written-*")):
        path.unlink()
    assert run_server(tmp_path, 0) == []
    first.unlink()
    assert list_missing(tmp_path) == {1}


def test_a_released_store_has_no_gap_until_a_file_is_deleted(tmp_path):
    store = shutil.copytree(ROOT / "tests/data/released/store-1", tmp_path / "store")
    assert list_missing(store) == set()
    assert run_server(store, 0) == []
    next(store.glob("0000000004-*")).unlink()
    assert list_missing(store) == {4}
