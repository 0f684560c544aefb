"""Forks hand on their copies. Each copy has one owner, which drops it."""

import fcntl
import os
import shutil

import pytest

from spanproof.probe.races.copies import shelf
from spanproof.probe.races.copies.shelf import Shelf


@pytest.fixture
def folder(tmp_path):
    """It is locked, as while `dev` has jobs."""
    descriptor = os.open(tmp_path, os.O_RDONLY)
    fcntl.flock(descriptor, fcntl.LOCK_EX)
    yield descriptor
    os.close(descriptor)


def test_an_offer_is_taken_once_and_only_for_its_key(tmp_path, folder):
    owner, dropped = Shelf(str(tmp_path)), []
    owner.offer("schema", "copy", lambda: dropped.append("copy"))
    assert not [*Shelf(str(tmp_path)).list_offers("another schema")]
    [(offer, take)], [(_, take_too)] = ([*Shelf(str(tmp_path)).list_offers("schema")] for _ in "ab")
    assert (offer, take(), take_too()) == ("copy", True, False)
    owner.wait()
    assert dropped == []


@pytest.mark.parametrize("cause", ["the end", "time", "no folder"])
def test_the_owner_drops_what_nobody_takes(tmp_path, folder, monkeypatch, cause):
    owner, dropped, ticks = Shelf(str(tmp_path)), [], []
    owner.offer("schema", "copy", lambda: dropped.append(len(ticks)))

    def tick(*_):
        ticks.append(None)
        if len(ticks) == 3 and cause == "the end":
            fcntl.flock(folder, fcntl.LOCK_UN)
        if len(ticks) == 3 and cause == "no folder":
            shutil.rmtree(tmp_path)

    monkeypatch.setattr(shelf, "wait_for_input", tick)
    monkeypatch.setattr(shelf, "read_seconds", lambda: len(ticks))
    owner.wait()
    assert dropped == [61 if cause == "time" else 3]
    assert not [*owner.list_offers("schema")]


def test_a_copy_that_cannot_be_offered_is_dropped_at_once(tmp_path):
    dropped = []
    Shelf(str(tmp_path / "gone")).offer("schema", "copy", lambda: dropped.append("copy"))
    assert dropped == ["copy"]


def test_a_value_is_made_once_for_each_key_and_few_are_kept(tmp_path):
    one, other = Shelf(str(tmp_path)), Shelf(str(tmp_path))
    assert [one.remember(1, list), other.remember(1, dict), other.remember(2, dict)] == [[], [], {}]
    for key in range(100):
        one.remember(key, str)
    assert len([*tmp_path.iterdir()]) <= 20
