"""What a node keeps out of sight of a plain snapshot must not hide a failure."""

import builtins
import copy
from collections import OrderedDict, deque
from dataclasses import dataclass, field
from functools import partial
from operator import attrgetter, itemgetter
from random import Random

import pytest
from tests.support.random_protocols import setup_of

from spanproof import UsageError, Verdict
from spanproof.experiments.explorations import content, replayed, verdict_of
from spanproof.experiments.verdicts import judged
from spanproof.protocols import Node, Protocol, Space
from spanproof.simulation.clocks import Timing
from spanproof.simulation.exploration import Bounds, explored
from spanproof.simulation.snapshots import frozen_exactly

MODES = [Bounds(), Bounds(reduce=True), Bounds(timing=Timing(1000))]


def explore(node, is_good, bounds=MODES[0], nodes=1):
    space = Space(
        always={"good": lambda nodes: is_good(nodes[0])},
        requests=lambda _ids: [(1, ("a",)), (1, ("b",))],
    )
    protocol = Protocol(name="model", node=node, space=space)
    return explored(setup_of(protocol, nodes), bounds, lambda _n: None)


def assert_fails(found, n_steps):
    assert len(found.counterexample.steps) == n_steps
    assert judged(replayed(found).world).first_of(["good"])


class Queue(Node):
    def on_start(self, _io):
        self.waiting, self.served = {}, None

    def on_request(self, io, request):
        self.waiting[request[0]] = True
        if len(self.waiting) == 2:
            io.set_timer("serve", 1000)

    def on_timer(self, _io, _name):
        self.served = next(iter(self.waiting))


class Set(Queue):
    def on_timer(self, _io, _name):
        self.served = min(self.waiting)


@pytest.mark.parametrize("bounds", MODES)
def test_the_order_of_a_dictionary_counts_where_it_is_used(bounds):
    assert_fails(explore(Queue, lambda node: node.served != "b", bounds), 3)
    assert_fails(explore(Set, lambda node: list(node.waiting) != ["b", "a"], bounds), 2)


def test_the_order_of_a_dictionary_adds_no_states_where_it_is_not_used():
    found = explore(Set, lambda node: len(node.waiting) < 3)
    assert (found.n_states, verdict_of(found)) == (5, Verdict.HOLDS)


@pytest.mark.parametrize("bounds", MODES)
def test_a_node_may_change_its_cluster(bounds):
    class Evictor(Node):
        def on_request(self, io, _request):
            self.cluster = self.cluster[:-1]
            io.output(("evict",), None)

    assert_fails(explore(Evictor, lambda node: len(node.cluster) > 1, bounds, 3), 2)


def test_a_step_that_changes_only_the_cluster_is_taken():
    class Evictor(Node):
        def on_request(self, _io, _request):
            self.cluster = self.cluster[:-1]

    assert_fails(explore(Evictor, lambda node: len(node.cluster) > 1, nodes=3), 2)


@pytest.mark.parametrize("bounds", MODES)
def test_a_callback_acts_on_its_own_node_with_what_it_captured(bounds):
    class Deferrer(Node):
        def on_start(self, _io):
            self.later, self.done = deque(), []
            self.add = self.done.append

        def on_request(self, io, request):
            self.later.append(lambda: self.add(request[0]) or io.set_timer("run", 1000))
            if len(self.later) == 2:
                io.set_timer("run", 1000)

        def on_timer(self, _io, _name):
            if self.later:
                self.later.popleft()()

    assert_fails(explore(Deferrer, lambda node: node.done != ["b", "a"], bounds), 4)


@dataclass(slots=True)
class Slotted:
    callback: object


class Hooked:
    def __init__(self, callback):
        self.callback = callback

    def __deepcopy__(self, memo):
        return Hooked(copy.deepcopy(self.callback, memo))


HOLDERS = {  # how a node keeps a callback, and how it gets it back
    "tuple": (lambda callback: (1, callback), itemgetter(1)),
    "deque": (lambda callback: deque([callback]), itemgetter(0)),
    "ordered": (lambda callback: OrderedDict(a=callback), itemgetter("a")),
    "set": (lambda callback: {callback}, lambda held: next(iter(held))),
    "partial": (partial, lambda held: held),
    "slots": (Slotted, attrgetter("callback")),
    "hook": (Hooked, attrgetter("callback")),
}
if hasattr(builtins, "frozendict"):
    HOLDERS["frozendict"] = (lambda callback: builtins.frozendict(a=callback), itemgetter("a"))


@pytest.mark.integration
@pytest.mark.parametrize("is_builtin", [False, True])
@pytest.mark.parametrize("holder", HOLDERS)
def test_a_callback_acts_on_its_own_node_wherever_it_is_kept(holder, is_builtin):
    wrap, unwrap = HOLDERS[holder]

    class Keeper(Node):
        def on_start(self, _io):
            self.done = []
            self.held = wrap(self.done.append if is_builtin else lambda x: self.done.append(x))  # noqa: PLW0108 - a closure

        def on_request(self, _io, request):
            unwrap(self.held)(request[0])

    before = vars(copy).get("_atomic_types")
    assert_fails(explore(Keeper, lambda node: node.done != ["b", "a"]), 2)
    assert vars(copy).get("_atomic_types") is before


def test_callbacks_that_differ_only_in_a_folded_constant_are_told_apart():
    for one, other in [(lambda x: x[:1], lambda x: x[:2]), (lambda: (1, 2), lambda: (1, 3))]:
        assert frozen_exactly(one) != frozen_exactly(other)


def test_a_handler_that_changes_a_message_leaves_other_runs_alone():
    class Taker(Node):
        n_taken = 0

        def on_request(self, io, request):
            self.last = request
            if request == ("a",):
                io.send(2, [1])

        def on_message(self, io, _source, items):
            self.n_taken += items.pop()
            if self.n_taken < 3:
                io.send(3 - self.id, [1])

    found = explore(Taker, lambda node: node.n_taken < 3, nodes=2)
    assert verdict_of(found) is Verdict.HOLDS


class Journal(Node):
    """A restart applies the last record, once a commit follows it."""

    def on_start(self, _io):
        self.n, self.value = 0, None

    def on_request(self, io, request):
        self.n += 1
        io.persist(request[0])
        if self.n == 2:
            io.set_timer("commit", 1000)

    def on_timer(self, io, _name):
        io.persist("commit")

    def on_recover(self, _io, records):
        self.n, self.value = 3, records[-2] if "commit" in records else None


@pytest.mark.parametrize("value", "ab")
def test_disks_that_recover_alike_may_differ_after_an_append(value):
    assert_fails(explore(Journal, lambda node: node.value != value, Bounds(crashes=1)), 5)


def test_a_log_that_grows_for_ever_is_compared_up_to_a_length_that_is_named():
    class Beater(Node):
        def on_start(self, io):
            io.set_timer("beat", 1000)

        def on_timer(self, io, name):
            io.persist("beat")
            io.set_timer(name, 1000)

    found = explore(Beater, lambda _node: True, Bounds(crashes=1))
    assert verdict_of(found) is Verdict.HOLDS
    assert "disks of 100 records or more" in content(found, None)["notes"][0]


class Log(list):
    def __init__(self, start):
        self.start = start


@dataclass(frozen=True, slots=True)
class Ballot:
    value: int = field(compare=False)


@dataclass(frozen=True)
class Join:
    cluster: int


@pytest.mark.parametrize(
    "make",
    [
        Log,
        Ballot,
        Join,
        Random,
        ValueError,
        bytearray,
        lambda n: partial(max, n),
        lambda n: lambda: n,
        lambda n: lambda m=n: m,
        lambda n: [lambda: 1, lambda: 2][n - 1],
        lambda n: Log(n).append,
        lambda n: OrderedDict.fromkeys([n, 3 - n]),
    ],
)
def test_snapshots_differ_exactly_where_values_do(make):
    assert frozen_exactly(make(1)) == frozen_exactly(make(1)) != frozen_exactly(make(2))


def test_a_state_that_cannot_be_copied_is_refused():
    class Lazy(Node):
        def on_start(self, _io):
            self.numbers = (n for n in range(3))

    with pytest.raises(UsageError, match="cannot be copied"):
        explore(Lazy, lambda _node: True)


WINNERS = []


def test_state_outside_the_nodes_is_named_and_nothing_passes():
    class Voter(Node):
        votes = set()  # noqa: RUF012 - the mistake under test

        def on_request(self, _io, request):
            self.votes.add(request)

    class Winner(Node):
        def on_request(self, _io, request):
            WINNERS.append(request)

    for node, is_good, name in (
        (Voter, lambda node: len(node.votes) < 2, "Voter.votes"),
        (Winner, lambda _node: True, ""),
    ):
        found = explore(node, is_good)
        assert found.changed_outside == name
        assert verdict_of(found) is (Verdict.UNKNOWN if name else Verdict.HOLDS)
    space = Space(always={"none": lambda _nodes: not WINNERS}, requests=lambda _ids: [(1, ("a",))])
    WINNERS.clear()
    setup = setup_of(Protocol(name="model", node=Winner, space=space), 1)
    assert "share WINNERS" in content(explored(setup, Bounds(), lambda _n: None), None)["notes"][0]
