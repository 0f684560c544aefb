"""What partial-order reduction saves, and the cases in which it must save nothing."""

import runpy

import pytest
from tests.support.paths import ROOT
from tests.support.random_protocols import setup_of

from spanproof import Verdict
from spanproof.experiments.explorations import content, replayed, verdict_of
from spanproof.experiments.verdicts import judged
from spanproof.protocols import Node, Protocol, Space
from spanproof.simulation.clocks import Timing
from spanproof.simulation.exploration import Bounds, explored

pytestmark = pytest.mark.kernels
ELECTION = runpy.run_path(str(ROOT / "examples/protocols/election.py"))["ELECTION"]


def explore(node, nodes=2, *, bounds=None, **space):
    protocol = Protocol(name="model", node=node, space=Space(**space))
    return explored(setup_of(protocol, nodes), bounds or Bounds(reduce=True), lambda _n: None)


class Worker(Node):
    """Takes four steps of its own, and shows only the last."""

    def on_start(self, io):
        self.n_steps, self.is_done = 0, False
        io.set_timer("work", 1)

    def on_timer(self, io, name):
        self.n_steps += 1
        self.is_done = self.n_steps == 4
        if not self.is_done:
            io.set_timer(name, 1)


def all_done(nodes):
    return all(node.is_done for node in nodes)


def test_independent_steps_are_taken_in_one_order():
    found = explore(Worker, 4, sometimes={"done": all_done})
    assert (found.n_states, verdict_of(found)) == (4 * 3 + 2**4, Verdict.HOLDS)  # of 5**4


def test_an_attribute_that_is_read_late_is_visible_from_the_start():
    def is_behind(nodes):
        return nodes[1].is_done and nodes[0].n_steps == 1

    assert verdict_of(explore(Worker, sometimes={"behind": is_behind})) is Verdict.HOLDS


def test_a_node_that_spins_does_not_hide_the_others():
    class Spinner(Worker):
        def on_timer(self, io, name):
            super().on_timer(io, name)
            self.n_steps %= 2 if self.id == 1 else 5

    found = explore(Spinner, always={"busy": lambda nodes: not nodes[1].is_done})
    assert verdict_of(found) is Verdict.VIOLATED


def test_a_node_waits_for_a_message_that_another_may_yet_send():
    class Racer(Worker):
        def on_timer(self, io, name):
            super().on_timer(io, name)
            if self.id == 2 and self.is_done:
                io.send(1, "early")

        def on_message(self, _io, _source, _message):
            self.is_late = getattr(self, "is_late", self.n_steps == 0)

    found = explore(Racer, always={"in time": lambda nodes: not getattr(nodes[0], "is_late", 0)})
    assert verdict_of(found) is Verdict.VIOLATED


def test_a_message_that_comes_too_early_is_kept():
    class Listener(Worker):
        def on_timer(self, io, name):
            super().on_timer(io, name)
            if (self.id, self.n_steps) == (1, 1):
                io.send(2, "stop")

        def on_message(self, _io, _source, _message):
            self.n_steps = -1 if self.is_done else self.n_steps

    found = explore(Listener, always={"going": lambda nodes: nodes[1].n_steps >= 0})
    assert verdict_of(found) is Verdict.VIOLATED


def test_an_invisible_crash_does_not_use_up_the_only_one():
    class Sleeper(Node):
        has_crashed = False

        def on_recover(self, _io, _records):
            self.has_crashed = True

    class Idle(Node):
        def on_recover(self, _io, _records):
            self.n_crashes = 1

    def node(number, *others):
        return (Idle if number == 1 else Sleeper)(number, *others)

    always = {"up": lambda nodes: not nodes[1].has_crashed}
    assert explore(node, bounds=Bounds(crashes=1, reduce=True), always=always).counterexample


def test_a_cycle_that_leaves_dead_messages_behind_replays():
    class Caller(Node):
        def on_start(self, io):
            io.set_timer("call", 1)

        def on_timer(self, io, name):
            io.send(3 - self.id, "hello")
            io.set_timer(name, 1)

        def on_message(self, *_arguments):
            pass

    found = explore(Caller, eventually={"never": lambda _nodes: False})
    assert (found.n_states, found.counterexample.cycle) == (1, 2)
    assert judged(replayed(found).world).first_of(["never"])


@pytest.mark.parametrize(
    ("bounds", "space", "note"),
    [
        ({"depth": 9}, {}, "because of the bound on steps"),
        ({"messages": 1}, {}, "because of the bound on messages"),
        ({}, {"eventually": {"done": all_done}}, "because of an eventually property"),
        ({"symmetry": "exact"}, {"symmetric": lambda ids: ids}, "no effect with --symmetry"),
        ({"timing": Timing(1000)}, {}, "no effect with --delay"),
    ],
)
def test_where_order_matters_nothing_is_postponed_and_a_note_says_so(bounds, space, note):
    full, reduced = (
        explore(Worker, bounds=Bounds(reduce=reduce, **bounds), **space) for reduce in (False, True)
    )
    assert full.n_states == reduced.n_states
    assert note in content(reduced, None)["notes"][0]


@pytest.mark.integration
@pytest.mark.compiled
def test_an_election_loses_the_messages_of_past_terms():
    setup = setup_of(ELECTION)
    found = [explored(setup, Bounds(3, reduce=r), lambda _n: None) for r in (False, True)]
    assert [(each.n_states, verdict_of(each)) for each in found] == [
        (37_789, Verdict.HOLDS),
        (1228, Verdict.HOLDS),
    ]
