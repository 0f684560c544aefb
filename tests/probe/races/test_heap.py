"""The later forks of a server find what the first has found, without searching again."""

import gc
import logging
import os
import sys
from types import ModuleType

import pytest
from tests.support.pythons import every_python, started

from spanproof.probe.races import heap
from spanproof.probe.races.copies.shelf import Shelf
from spanproof.probe.races.heap import Heap
from spanproof.probe.races.hooks.files import find_aliases

pytestmark = pytest.mark.integration

BY_ADDRESS = """
import ctypes, struct
from spanproof.probe.races.addresses import find_objects

class Seat:
    pass

seats = [Seat() for _ in range(50_000)]
classes = {id(seat): id(Seat) for seat in seats}
assert find_objects(classes) == seats
assert find_objects({id(seats[0]): id(list)}) == []
del seats[::2], seats[1000:]  # so most of their memory goes back to the system
others = [(Seat,) * (number % 9) for number in range(50_000)]
assert find_objects(classes) == seats
fake = ctypes.create_string_buffer(struct.pack("PPPP", id(seats[0]) - 16, 0, 1, id(Seat)))
assert find_objects(dict.fromkeys([ctypes.addressof(fake) + 16, 0, 8, 2**63], id(Seat))) == []
"""


@every_python
def test_an_address_counts_only_while_its_object_lives(python, tmp_path):
    with started(python, tmp_path, "-c", BY_ADDRESS) as process:
        assert process.wait() == 0, (tmp_path / "err").read_text()


class Handler(logging.StreamHandler):
    pass


@pytest.fixture
def look(tmp_path, monkeypatch):
    """It returns the ids of the handlers, and whether it has searched the whole heap for them."""
    searches, search = [], heap._list_instances
    monkeypatch.setattr(heap, "_list_instances", lambda *own: searches.append(1) or search(*own))

    def look():
        searches.clear()
        found = Heap.of_server(Shelf(str(tmp_path)).remember).find("logging", "StreamHandler")
        return {id(one) for one in found if type(one) is Handler}, bool(searches)

    gc.collect()
    gc.disable()  # as in a fork
    yield look
    gc.enable()


def test_the_first_instance_of_a_class_is_found(look):
    assert look() == (set(), True)
    handler = Handler()
    assert look() == ({id(handler)}, True)


@pytest.mark.parametrize("is_young", [False, True])
def test_an_instance_that_has_replaced_another_is_found(look, is_young):
    kept, replaced = Handler(), Handler()
    gc.collect()
    assert look() == ({id(kept), id(replaced)}, True)
    assert look() == ({id(kept), id(replaced)}, False)
    replaced = Handler()
    if not is_young:
        gc.collect()
    assert look() == ({id(kept), id(replaced)}, not is_young)


def test_later_forks_find_the_same_aliases_and_those_of_new_modules(tmp_path, monkeypatch):
    def add_module(name):
        monkeypatch.setitem(sys.modules, name, module := ModuleType(name))
        module.erase = os.remove

    def find(remember=None):
        return {(scope["__name__"], name) for scope, name in find_aliases(Heap([]), remember)}

    remember = Shelf(str(tmp_path)).remember
    add_module("early")
    assert find(remember) == find()
    add_module("late")
    assert find(remember) == find()
    assert find() >= {("early", "erase"), ("late", "erase")}
