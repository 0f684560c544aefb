"""Properties and nodes are arbitrary Python: no memo may merge states that they can tell apart."""

import copy
import enum
from collections import defaultdict, deque
from dataclasses import dataclass
from operator import attrgetter

import pytest
from tests.support.random_protocols import setup_of

from spanproof import UsageError
from spanproof.protocols import Node, Protocol, Space
from spanproof.simulation.exploration import Bounds, explored
from spanproof.simulation.snapshots import copied, frozen


class Counter(Node):
    """Counts to 3; the attribute `last` appears only then."""

    last = False

    def on_start(self, io):
        self.n, self.inner = 0, {"n": [0]}
        io.set_timer("count", 1)

    def on_timer(self, io, name):
        self.n = self.inner["n"][0] = self.n + 1
        if self.n < 3:
            io.set_timer(name, 1)
        else:
            self.last = True

    @property
    def is_full(self):
        return self.n == 3


def explore(node, nodes=1, **space):
    protocol = Protocol(name="model", node=node, space=Space(**space))
    return explored(setup_of(protocol, nodes), Bounds(), lambda _n: None)


@pytest.mark.parametrize(
    "is_bad",
    [
        attrgetter("is_full"),
        attrgetter("last"),
        lambda node: node.inner["n"] == [3],
        lambda node: "last" in vars(node),
        lambda node: vars(copy.copy(node))["n"] == 3,
        lambda node: type(node) is Counter and node.n == 3,
    ],
)
def test_a_property_sees_a_change_however_it_looks(is_bad):
    found = explore(Counter, always={"good": lambda nodes: not is_bad(nodes[0])})
    assert len(found.counterexample.steps) == 3
    assert "__getattribute__" not in vars(Counter)


def test_a_property_runs_once_for_states_that_it_cannot_tell_apart():
    calls = []
    found = explore(Counter, 3, always={"any": lambda nodes: not calls.append(nodes[0].last)})
    assert (found.n_states, len(calls)) == (4**3, 1 + 2**3)  # the first call finds the name


@pytest.mark.parametrize("in_handler", [False, True])
def test_an_error_is_raised_unless_a_counterexample_comes_first(in_handler):
    class Fragile(Counter):
        def on_timer(self, io, name):
            if in_handler and (self.id, self.n) == (2, 1):
                raise ZeroDivisionError
            super().on_timer(io, name)

    def is_defined(nodes):
        return in_handler or 1 / (nodes[1].n - 2)

    always = {"defined": is_defined, "small": lambda nodes: nodes[0].n < 2}
    assert explore(Fragile, 2, always=always).counterexample.name == "small"
    with pytest.raises(ZeroDivisionError):
        explore(Fragile, 2, always={"defined": is_defined})


def test_disks_differ_if_a_restart_would_send_other_messages():
    class Writer(Node):
        has_heard = False

        def on_request(self, io, _request):
            io.persist("record")

        def on_recover(self, io, records):
            for record in records:
                io.send(2, record)

        def on_message(self, *_arguments):
            self.has_heard = True

    always = {"silent": lambda nodes: not nodes[1].has_heard}
    space = Space(always=always, requests=lambda _ids: [(1, ("write",))])
    setup = setup_of(Protocol(name="writer", node=Writer, space=space), 2)
    assert explored(setup, Bounds(crashes=1), lambda _n: None).counterexample


class Term(int):
    pass


class Colour(enum.Enum):
    RED, GREEN = range(2)


@dataclass(slots=True)
class Cell:
    value: int


class Slotted(Node):
    __slots__ = ("value",)

    def __init__(self, value):
        super().__init__(1, (1,), None)
        self.value = value

    def up(self):
        pass

    def down(self):
        pass


@pytest.mark.parametrize(
    ("one", "other"),
    [
        (Colour.RED, Colour.GREEN),
        (Term(1), Term(2)),
        (Cell(1), Cell(2)),
        (Slotted(1), Slotted(2)),
        (Slotted(1).up, Slotted(1).down),
        (Slotted.up, Slotted.down),
        (deque([1]), deque([2])),
        (defaultdict(list, a=[1]), defaultdict(list, a=[2])),
        (((), [1]), ((), [2])),
    ],
)
def test_snapshots_differ_where_values_do_and_copies_keep_them(one, other):
    assert len({frozen(one), frozen(copied(one, {})), frozen(other)}) == 2


def test_a_copy_shares_what_the_original_shares_and_nothing_with_it():
    node, shared = Counter(1, (1,), None), [1]
    node.a, node.b = shared, ({"key": shared}, {2})
    new = copied(node, {})
    assert new.a is new.b[0]["key"] is not shared
    assert new.b[1] is not node.b[1]


def test_a_state_that_cannot_be_compared_is_refused():
    class Cyclic(Node):
        def on_start(self, _io):
            self.me = self

    with pytest.raises(UsageError, match="cannot be compared"):
        explore(Cyclic)
