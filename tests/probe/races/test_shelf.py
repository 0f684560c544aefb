"""Forks hand on their copies. Each copy has one owner, which drops it."""

import fcntl
import gc
import logging
import os
import shutil
import sys
from types import ModuleType

import pytest

from spanproof.probe.races.copies import shelf
from spanproof.probe.races.copies.shelf import Shelf
from spanproof.probe.races.heap import Heap
from spanproof.probe.races.hooks.files import find_aliases

pytestmark = pytest.mark.every_case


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


def test_later_forks_find_the_same_aliases_and_those_of_new_modules(tmp_path, monkeypatch):
    def add_module(name):
        monkeypatch.setitem(sys.modules, name, module := ModuleType(name))
        module.erase = os.remove

    def find(remember=None):
        return [(scope["__name__"], name) for scope, name in find_aliases(Heap([]), remember)]

    remember = Shelf(str(tmp_path)).remember
    add_module("early")
    assert find(remember) == find()
    add_module("late")
    assert find(remember) == find()
    assert find()[-2:] == [("early", "erase"), ("late", "erase")]


def test_later_forks_find_the_first_instance_of_a_class(tmp_path):
    class Unused(logging.StreamHandler):
        pass

    def list_handlers():
        found = Heap.of_server(Shelf(str(tmp_path)).remember).find("logging", "StreamHandler")
        return [id(one) for one in found if type(one).__name__ == "Unused"]

    gc.collect()
    gc.disable()  # as in a fork
    try:
        assert list_handlers() == []
        handler = Unused()
        assert list_handlers() == [id(handler)]
    finally:
        gc.enable()


def test_a_value_is_made_once_for_each_key_and_few_are_kept(tmp_path):
    one, other = Shelf(str(tmp_path)), Shelf(str(tmp_path))
    assert [one.remember(1, list), other.remember(1, dict), other.remember(2, dict)] == [[], [], {}]
    for key in range(100):
        one.remember(key, str)
    assert len([*tmp_path.iterdir()]) <= 20
