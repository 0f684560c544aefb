"""Shared variables: each access is told, once, with its place and its number."""

from __future__ import annotations

import copy
import dataclasses
import subprocess
import sys
import threading
from collections.abc import Callable

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.support.recorded import execution, lines

from spanproof.errors import UsageError
from spanproof.execution import Op
from spanproof.runtime import locks
from spanproof.runtime.attributes import traced_attributes
from spanproof.runtime.memory import TracedCell, TracedDict, TracedList
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.variables import Globals, asking
from spanproof.vocabulary import concurrency as names


class World:
    def __init__(self) -> None:
        self.recorder = Recorder()
        self.tracer = self.recorder.get_tracer("test")

    def told(self, act: Callable[[], object]) -> list[str]:
        """The accesses that `act` made."""
        before = len(lines(self.recorder))
        act()
        return [line.removeprefix("MainThread ") for line in lines(self.recorder)[before:]]


@pytest.fixture
def world() -> World:
    return World()


def test_a_cell_is_read_and_written(world: World) -> None:
    cell = TracedCell(1, name="x", tracer=world.tracer)

    def increment() -> None:
        cell.value += 1

    assert world.told(increment) == ["read x", "write x"]
    assert cell.update(lambda value: value * 10) == 20
    table = world.recorder.table()
    assert table.attribute("spans", names.MEMORY_OP) == ["read", "write", "atomic"]
    assert table.attribute("spans", names.MEMORY_SEQ) == [1, 2, 3]
    assert set(table.attribute("spans", names.CODE_PATH)) == {__file__}


def test_atomic_updates_are_ordered(world: World) -> None:
    cell = TracedCell(0, name="x", tracer=world.tracer)
    threads = [
        locks.Thread(target=lambda: cell.update(lambda v: v + 1), tracer=world.tracer)
        for _ in range(8)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert cell.value == 8
    told = execution(world.recorder)
    assert not {Op.WRITE} & set(told.op.tolist())
    assert (told.op == Op.TAKE).sum() == 7


@pytest.mark.integration
def test_the_keys_of_a_dictionary_are_places_of_their_own(world: World) -> None:
    shared = TracedDict({"a": 1}, name="d", tracer=world.tracer)
    assert world.told(lambda: shared["a"]) == ["read d['a']"]
    assert world.told(lambda: shared.update(a=2)) == ["write d['a']"]
    assert world.told(lambda: shared.update(b=3)) == ["write d", "write d['b']"]
    assert world.told(lambda: shared.get("c")) == ["read d['c']"]
    assert world.told(lambda: list(iter(shared))) == ["read d"]
    assert world.told(lambda: "a" in shared) == ["read d['a']"]
    assert world.told(lambda: shared.__delitem__("a")) == ["write d", "write d['a']"]
    assert dict(shared) == {"b": 3}
    with pytest.raises(KeyError):
        del shared["a"]
    assert repr(shared) == "TracedDict({'b': 3})"


def test_keys_that_look_alike_are_told_apart(world: World) -> None:
    shared = TracedDict({}, name="d", tracer=world.tracer)
    shared["x" * 100 + "1"] = shared["x" * 100 + "2"] = 0
    told = set(world.recorder.table().attribute("spans", names.MEMORY_LOCATION))
    assert len(told) == 3  # two keys, and which keys there are


def test_a_list_is_as_the_plain_one(world: World) -> None:
    shared, plain = TracedList([3, 1, 2], name="l", tracer=world.tracer), [3, 1, 2]
    for one in (shared, plain):
        one.append(5)
        one.insert(0, 4)
        one[1] = 9
        one[-1] += 1
        one[2:4] = [7]
        one.sort()
        del one[0]
        one.extend([8, 8])
        one.reverse()
        one.remove(8)
    assert list(shared) == plain
    assert shared[1:] == plain[1:]
    assert shared.pop() == plain.pop()
    with pytest.raises(IndexError):
        shared[9]


@pytest.mark.integration
def test_what_moves_items_writes_the_list(world: World) -> None:
    shared = TracedList([0, 1], name="l", tracer=world.tracer)
    assert world.told(lambda: shared[-1]) == ["read l", "read l[1]"]
    assert world.told(lambda: shared.__setitem__(0, 5)) == ["read l", "write l[0]"]
    assert world.told(lambda: shared.append(2)) == ["write l"]
    assert world.told(shared.pop) == ["write l"]
    assert world.told(lambda: len(shared)) == ["read l"]


# -- attributes


def test_attributes_are_places_of_each_object(world: World) -> None:
    @traced_attributes("balance", tracer=world.tracer)
    @dataclasses.dataclass  # equal objects are still two
    class Account:
        balance: int = 0
        owner: str = ""

    one = Account()
    two = copy.copy(one)
    assert one == two

    def pay() -> None:
        two.balance += 1
        two.owner = "me"

    assert [line.split(".")[-1] for line in world.told(pay)] == ["balance", "balance"]
    table = world.recorder.table()
    assert len(set(table.attribute("spans", names.MEMORY_LOCATION))) == 2
    assert (one.balance, two.balance, Account.balance) == (0, 1, 0)
    assert vars(two) == {"balance": 1, "owner": "me"}


def test_an_attribute_that_is_not_there_is_missed_as_ever(world: World) -> None:
    @traced_attributes("x", tracer=world.tracer)
    class Thing:
        pass

    thing = Thing()
    with pytest.raises(AttributeError, match="'Thing' object has no attribute 'x'"):
        thing.x  # noqa: B018
    with pytest.raises(AttributeError, match="'Thing' object has no attribute 'x'"):
        del thing.x
    assert not hasattr(Thing, "x")
    thing.x = 1
    del thing.x
    assert not hasattr(thing, "x")


def test_slots_and_properties_cannot_be_traced() -> None:
    class Slotted:
        __slots__ = ("x",)

    class Computed:
        x = property(lambda _self: 1)

    for cls in (Slotted, Computed):
        with pytest.raises(UsageError, match="is a property or a slot"):
            traced_attributes("x")(cls)


# -- events


def test_an_access_is_an_event_of_the_current_span() -> None:
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    tracer = provider.get_tracer("test")
    cell = TracedCell(0, name="x", tracer=tracer)
    with tracer.start_as_current_span("work"):
        cell.value = 1
    thread = threading.Thread(target=lambda: cell.value)  # where no span is
    thread.start()
    thread.join()
    work, alone = exporter.get_finished_spans()
    (event,) = work.events
    assert event.name == alone.name == names.MEMORY_ACCESS
    assert event.attributes.keys() == alone.attributes.keys()
    assert alone.start_time == alone.end_time


# -- global variables of a program that is run unchanged

PROGRAM = """
x = 1
y = 10

def local(x=x):
    x += 1
    return x

def outer():
    x = 5
    return [x for _ in range(2)], (lambda: x)()

def change():
    global x
    x += 1
    return [x + i for i in range(x) if x], {x: x}, (z := x)

class C:
    x = x
    def get(self): return x, self.x

x: int = 3
told = local(), outer(), change(), C().get(), f"{x}", y
for x in range(2): pass
del x
try: x
except NameError as error: missing = str(error)
"""


def test_the_program_means_the_same_and_its_globals_are_told(world: World) -> None:
    plain: dict[str, object] = {}
    exec(PROGRAM, plain)
    traced: dict[str, object] = {}
    Globals(traced, ["x"], world.tracer)
    exec(compile(asking(PROGRAM, "program.py", ["x"]), "program.py", "exec"), traced)
    assert traced["told"] == plain["told"]
    assert traced["missing"] == plain["missing"]
    assert traced["__annotations__"] == plain["__annotations__"]
    assert set(lines(world.recorder)) == {"MainThread read x", "MainThread write x"}


def test_each_access_to_a_global_is_told_with_its_line(world: World) -> None:
    source = "x = 1\ndef f(a):\n    return a + x\nf(2)\n"
    namespace: dict[str, object] = {}
    Globals(namespace, ["x"], world.tracer)
    exec(compile(asking(source, "program.py", ["x"]), "program.py", "exec"), namespace)
    table = world.recorder.table()
    assert table.attribute("spans", names.CODE_LINE) == [1, 3]
    assert table.attribute("spans", names.MEMORY_OP) == ["write", "read"]


FORK_DURING_UPDATE = """
import os, signal, threading
from spanproof.runtime.memory import TracedCell
cell, entered, forked = TracedCell(1), threading.Event(), threading.Event()
threading.Thread(target=cell.update, args=[lambda _: entered.set() or forked.wait()]).start()
entered.wait()
if not (pid := os.fork()):
    signal.alarm(30)
    os._exit(cell.value + 1)
forked.set()
print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
"""


@pytest.mark.integration
def test_a_forked_child_does_not_wait_for_its_parent_s_threads() -> None:
    assert subprocess.check_output([sys.executable, "-c", FORK_DURING_UPDATE]) == b"2\n"
