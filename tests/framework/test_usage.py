"""The classes work as the document uses them, and in no second way."""

import asyncio
import copy
import enum
import pickle
import random

import pytest
from tests.support.properties import draw_seeds

import spanproof
from spanproof import LimitError, TraceError, UsageError, runtime
from spanproof.framework import (
    CausalConsistencyTracker,
    ChannelTracer,
    LogEntry,
    PaxosTracer,
    PiCalculusContext,
    RaftTracer,
    TuringMachineTracer,
    VectorClock,
)
from spanproof.framework.turing import STATES_MAX
from spanproof.runtime import Recorder, turing

NODES = ["a", "b", "c"]


@pytest.fixture
def recorder():
    return Recorder({"service.name": "shop"})


@pytest.fixture
def tracer(recorder):
    return recorder.get_tracer("test")


def assert_passes(recorder, check):
    report = spanproof.check(recorder.table(open=True))
    assert [each.verdict.value for each in report.checks if each.check == check] == ["holds"]
    assert not report.findings


def attributes(recorder, key):
    return [value for value in recorder.table().attribute("spans", key) if value is not None]


# -- VectorClock


def test_tick_and_merge_change_a_clock():
    sender, receiver = VectorClock(), VectorClock()
    sender.tick("web")
    receiver.merge(sender)
    receiver.tick("db")
    assert (sender.counts(), receiver.counts()) == ({"web": 1}, {"db": 1, "web": 1})
    assert sender.happens_before(receiver)
    sender.tick("web")
    assert sender.concurrent(receiver)


def test_a_clock_changes_wherever_the_call_stands():
    clock = VectorClock()
    assert [clock.tick(node) for node in ("web", "db")] == [None, None]
    assert list(map(clock.merge, [spanproof.VectorClock({"cache": 2})])) == [None]
    assert clock.counts() == {"cache": 2, "db": 1, "web": 1}


@pytest.mark.parametrize("seed", draw_seeds(5))
def test_clocks_that_change_agree_with_immutable_ones(seed):
    draw = random.Random(seed)
    changing = {node: VectorClock() for node in NODES}
    values = {node: spanproof.VectorClock() for node in NODES}
    for _ in range(60):
        node, other = draw.choices(NODES, k=2)
        if draw.random() < 0.5:
            changing[node].tick(node)
            values[node] = values[node].tick(node)
        else:
            changing[node].merge(changing[other])
            values[node] = values[node].merge(values[other])
        assert changing == values


def test_no_other_clock_changes_with_one():
    clock, merged = VectorClock({"web": 1}), VectorClock()
    merged.merge(clock)
    with runtime.CausalConsistencyTracker("db").receive_operation(clock) as record:
        kept = [merged, copy.copy(clock), pickle.loads(pickle.dumps(clock)), record.remote]
    clock.tick("web")
    assert [each.counts() for each in kept] == [{"web": 1}] * 4


def test_only_the_immutable_clock_is_a_key():
    assert len({spanproof.VectorClock({"web": 1}), spanproof.VectorClock().tick("web")}) == 1
    with pytest.raises(TypeError, match="unhashable"):
        hash(VectorClock())


def test_a_refused_tick_leaves_the_clock_as_it_was():
    clock = VectorClock({"web": 2**63 - 1})
    with pytest.raises(LimitError):
        clock.tick("web")
    with pytest.raises(UsageError):
        clock.tick("")
    assert clock.counts() == {"web": 2**63 - 1}


# -- CausalConsistencyTracker


class Write:
    def __init__(self, node=None):
        self.node = node

    async def execute(self):
        return "written"

    def remote_node(self):
        return self.node

    def data(self):
        return b"stock=3"


def test_a_tracker_runs_an_operation_and_sends_its_clock(recorder, tracer):
    class Tracker(CausalConsistencyTracker):
        async def send_with_metadata(self, node, data, metadata):
            await trackers[node].receive_operation(data, metadata)

    trackers = {"web": Tracker(tracer, "web"), "db": Tracker(tracer=tracer, node_id="db")}
    assert asyncio.run(trackers["web"].trace_operation(Write())) == "written"
    assert not trackers["db"].vector_clock
    assert asyncio.run(trackers["web"].trace_operation(Write("db"))) == "written"
    assert trackers["db"].vector_clock.counts() == {"db": 1, "web": 2}
    assert attributes(recorder, "remote_clock") == ['{"web":2}']
    assert_passes(recorder, "causality")


def test_trackers_without_names_count_apart(tracer):
    assert CausalConsistencyTracker(tracer).node_id != CausalConsistencyTracker(tracer).node_id


def test_a_tracker_refuses_what_it_cannot_do(tracer):
    tracker = CausalConsistencyTracker(tracer, "web")
    with pytest.raises(UsageError, match="cannot send"):
        asyncio.run(tracker.trace_operation(Write("db")))
    with pytest.raises(TraceError):
        asyncio.run(tracker.receive_operation(b"", b"no clock"))
    assert tracker.vector_clock.counts() == {"web": 1}


# -- PiCalculusContext


def test_a_send_can_be_followed_by_its_receive(recorder, tracer):
    async def main():
        context = PiCalculusContext(tracer)
        await context.new_channel("ids")
        await context.send("ids", 17)
        return await context.receive("ids")

    assert asyncio.run(asyncio.wait_for(main(), 60)) == 17
    assert_passes(recorder, "channel")


def test_the_buffer_holds_a_hundred_messages(tracer):
    async def main():
        context = PiCalculusContext(tracer)
        await context.new_channel("ids")
        for number in range(100):
            await context.send("ids", number)
        last = asyncio.create_task(context.send("ids", 100))
        await asyncio.sleep(0)
        assert not last.done()
        return [await context.receive("ids") for _ in range(101)]

    assert asyncio.run(asyncio.wait_for(main(), 60)) == list(range(101))


def test_a_process_is_replicated_a_number_of_times(recorder, tracer):
    context = PiCalculusContext(tracer)

    async def ask():
        await context.send("jobs", "job")
        return "asked"

    async def main():
        await context.new_channel("jobs")
        asked = await context.replicate(ask, 2)
        return asked, await context.parallel(context.receive("jobs"), context.receive("jobs"))

    assert asyncio.run(asyncio.wait_for(main(), 60)) == (["asked"] * 2, ["job"] * 2)
    assert_passes(recorder, "channel")


def test_a_wrong_name_is_refused(tracer):
    with pytest.raises(UsageError, match="no channel named 'ids'"):
        asyncio.run(PiCalculusContext(tracer).receive("ids"))
    plain = runtime.PiCalculusContext(tracer)
    for call in (plain.send("ids", 17), plain.receive("ids"), plain.replicate("ids", print)):
        with pytest.raises(UsageError, match="is a name, not a channel"):
            asyncio.run(call)


# -- RaftTracer and PaxosTracer


def test_raft_takes_the_tracer_first_and_sends_with_its_own_methods(recorder, tracer):
    class Node(RaftTracer):
        async def request_vote(self, node, _term):
            return node == "b"

        async def send_append_entries(self, _follower, _entry):
            return True

    node = Node(tracer, "a", NODES)
    assert asyncio.run(node.start_election(1))
    assert asyncio.run(node.replicate_log(LogEntry(index=1, term=1)))
    assert attributes(recorder, "candidate") == ["a"]
    assert_passes(recorder, "raft.election_safety")


def test_paxos_takes_the_tracer_first(recorder, tracer):
    class Node(PaxosTracer):
        def send_prepare(self, acceptor, n):
            return nodes[acceptor].on_prepare(n)

        def send_accept(self, acceptor, n, value):
            return nodes[acceptor].on_accept(n, value)

    nodes = {name: Node(tracer=tracer, node_id=name, voters=NODES) for name in NODES}
    assert len(nodes["a"].prepare(1)) == 3
    assert nodes["a"].accept(1, "blue")
    assert PaxosTracer(tracer, "d").on_prepare(1).n == 1
    assert set(attributes(recorder, "spanproof.consensus.node")) == {*NODES, "d"}


def test_a_round_without_peers_says_what_it_needs(tracer):
    with pytest.raises(UsageError, match="needs the voters"):
        RaftTracer(tracer, "a").start_election(1)


def test_an_argument_in_the_wrong_place_is_refused(recorder, tracer):
    for kind, *arguments in [
        (runtime.RaftTracer, tracer, "a"),
        (runtime.PaxosTracer, tracer, "a"),
        (runtime.CausalConsistencyTracker, tracer, "a"),
        (turing.TuringMachineTracer, tracer, "ab"),
        (runtime.RaftTracer, recorder, "a"),
        (CausalConsistencyTracker, "a", tracer),
        (ChannelTracer, tracer, asyncio.Queue(), "jobs"),
        (TuringMachineTracer, tracer, "ab"),
    ]:
        with pytest.raises(UsageError):
            kind(*arguments)


# -- TuringMachineTracer

Direction = enum.Enum("Direction", "Left Right")


class OnlyOnes(TuringMachineTracer):
    def transition(self, _state, symbol):
        return {
            "1": ("scan", "x", Direction.Right),
            "0": ("reject", "0", "Left"),
            "_": ("accept", "_", "L"),
        }[symbol]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("tape", "head", "limit", "result", "steps"),
    [
        ("111", 0, 4, "accept", 4),
        ("111", 0, 3, "timeout", 3),
        ("101", 0, 9, "reject", 2),
        ("101", 2, 9, "accept", 2),
        (["1", "?"], 0, 9, "undefined", 1),
    ],
)
def test_a_machine_is_a_tape_and_a_method(recorder, tracer, tape, head, limit, result, steps):
    machine = OnlyOnes(tracer, tape, head, "scan")
    assert (machine.run(limit), machine.steps) == (result, steps)
    assert_passes(recorder, "turing")


def test_a_step_says_whether_the_machine_has_halted(tracer):
    machine = OnlyOnes(tracer=tracer, tape="11", state="scan")
    assert [machine.step() for _ in range(3)] == [False, False, True]
    assert (machine.result, machine.state) == ("accept", "accept")
    assert (machine.head, machine.tape) == (1, ["x", "x"])
    with pytest.raises(UsageError, match="has ended"):
        machine.step()


@pytest.mark.integration
def test_a_function_has_finitely_many_states(tracer):
    def count_to(last):
        return lambda state, _: (str(min(int(state) + 1, last)), "_", "R")

    machine = TuringMachineTracer(tracer, "", state="1", transition=count_to(STATES_MAX))
    assert machine.run(2) == "timeout"
    with pytest.raises(LimitError):
        TuringMachineTracer(tracer, "", state="1", transition=count_to(STATES_MAX + 1))
