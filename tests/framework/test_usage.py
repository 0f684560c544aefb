"""The classes work as the document uses them, and also as the releases did."""

import asyncio
import copy
import enum
import pickle
import random
import threading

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
from spanproof.runtime.propagation import clock_of, with_clock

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


def test_statements_change_a_clock_in_place():
    sender, receiver = VectorClock(), VectorClock()
    sender.tick("web")
    receiver.merge(sender)
    receiver.tick("db")
    assert (sender.counts(), receiver.counts()) == ({"web": 1}, {"db": 1, "web": 1})
    assert sender.happens_before(receiver)
    sender.tick("web")
    assert sender.concurrent(receiver)


def test_a_clock_whose_result_is_used_stays_as_it_was_released():
    first = VectorClock({"web": 1})
    later = first.tick("db").merge(VectorClock({"cache": 2}))
    assert first.counts() == {"web": 1}
    assert first.happens_before(first.tick("web"))
    assert {first: 1, later: 2}[spanproof.VectorClock({"web": 1, "db": 1, "cache": 2})] == 2
    assert pickle.loads(pickle.dumps(later)) == later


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
    clock = VectorClock({"web": 1})
    with CausalConsistencyTracker("db").receive_operation(clock) as record:
        kept = [clock.merge(VectorClock()), copy.copy(clock), record.remote]
    context = with_clock(clock)
    clock.tick("web")
    assert [each.counts() for each in (*kept, clock_of(context))] == [{"web": 1}] * 4


def test_a_key_refuses_to_change():
    clock = VectorClock({"web": 1})
    seen = {clock}
    with pytest.raises(UsageError, match="cannot change"):
        clock.tick("web")
    assert clock in seen
    assert clock["web"] == 1


def test_the_clocks_of_a_tracker_are_still_instances():
    class Mine(VectorClock):
        pass

    assert isinstance(CausalConsistencyTracker("web").clock, VectorClock)
    assert isinstance(Mine(), VectorClock)
    assert not isinstance(VectorClock(), Mine)
    assert not isinstance({}, VectorClock)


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
    assert asyncio.run(trackers["web"].trace_operation(lambda: 7)) == 7
    assert asyncio.run(trackers["web"].trace_operation(Write())) == "written"
    assert not trackers["db"].records
    assert asyncio.run(trackers["web"].trace_operation(Write("db"))) == "written"
    assert trackers["db"].vector_clock.counts() == {"db": 1, "web": 3}
    assert attributes(recorder, "remote_clock") == ['{"web":3}']
    assert_passes(recorder, "causality")


def test_trackers_without_names_count_apart(tracer):
    assert CausalConsistencyTracker(tracer).node != CausalConsistencyTracker(tracer).node


def test_a_tracker_refuses_what_it_cannot_do(tracer):
    tracker = CausalConsistencyTracker(tracer, "web")
    with pytest.raises(UsageError, match="cannot send"):
        asyncio.run(tracker.trace_operation(Write("db")))
    with pytest.raises(TraceError):
        asyncio.run(tracker.receive_operation(b"", b"no clock"))
    with pytest.warns(RuntimeWarning, match="`with`"):
        tracker.trace_operation("write")
    with pytest.warns(RuntimeWarning, match="`with`"):
        tracker.receive_operation(VectorClock())
    assert tracker.clock.counts() == {"web": 1}


def test_a_tracker_keeps_its_released_usage(recorder, tracer):
    web, db = CausalConsistencyTracker("web", tracer), CausalConsistencyTracker(node="db")
    with web.trace_operation(name="order"):
        stamp = web.carry("db")
    with db.receive_operation(message=stamp, name="store") as record:
        assert (record.name, record.clock.counts()) == ("store", {"db": 1, "web": 2})
    assert len(recorder.table()) == 1


# -- PiCalculusContext


@pytest.mark.parametrize(("is_awaited", "is_named"), [(True, True), (True, False), (False, True)])
def test_a_send_can_be_followed_by_its_receive(recorder, tracer, is_awaited, is_named):
    async def main():
        context = PiCalculusContext(tracer)
        made = await context.new_channel("ids") if is_awaited else context.new_channel("ids")
        await context.send("ids" if is_named else made, 17)
        return await context.receive(made)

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


def test_a_channel_that_is_used_as_released_has_no_buffer_until_it_is_named(recorder, tracer):
    async def main():
        context = PiCalculusContext(tracer)
        channel = context.new_channel("ids")
        send = asyncio.create_task(context.send(channel, 17))
        await asyncio.sleep(0)
        assert (send.done(), channel.depth) == (False, 0)
        return await context.receive("ids"), await send

    assert asyncio.run(asyncio.wait_for(main(), 60)) == (17, None)
    assert_passes(recorder, "channel")


def test_a_send_that_no_task_can_receive_warns(tracer):
    async def main():
        context = PiCalculusContext(tracer)
        await context.send(context.new_channel("ids"), 17)

    with pytest.raises(RuntimeWarning, match="no other task"):  # warnings are errors here
        asyncio.run(main())


def test_a_lone_task_can_send_to_a_thread_or_a_topic_without_a_warning(tracer):
    context, received = PiCalculusContext(tracer), []
    channel, topic = context.new_channel("ids"), runtime.Topic(tracer=tracer)
    view, subscription = channel.for_threads(), topic.subscribe()
    thread = threading.Thread(target=lambda: received.append(view.receive(timeout=60)))
    thread.start()
    asyncio.run(context.send(channel, 17))
    asyncio.run(context.send(topic, 18))
    thread.join()
    assert [*received, asyncio.run(context.receive(subscription))] == [17, 18]


def test_processes_are_replicated_by_count_or_by_message(recorder, tracer):
    context, served = PiCalculusContext(tracer), []

    async def ask():
        await context.send("jobs", "job")
        return "asked"

    async def serve(job):
        served.append(job)

    async def main():
        jobs = await context.new_channel("jobs")
        asked = await context.replicate(ask, 2) + await context.replicate(process=ask, count=1)
        jobs.close()
        await context.replicate(channel="jobs", process=serve)
        return asked

    assert asyncio.run(asyncio.wait_for(main(), 60)) == ["asked"] * 3
    assert served == ["job"] * 3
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
        (RaftTracer, recorder, "a"),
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


def test_a_step_of_a_given_machine_still_returns_its_transition(tracer):
    machine = TuringMachineTracer("1RZ---", tracer=tracer)
    assert [machine.step(), machine.step()] == [("Z", "1", "R"), None]
    with pytest.raises(UsageError, match="has ended"):
        machine.run()


@pytest.mark.integration
def test_a_function_has_finitely_many_states(tracer):
    def count_to(last):
        return lambda state, _: (str(min(int(state) + 1, last)), "_", "R")

    machine = TuringMachineTracer(tracer, "", state="1", transition=count_to(STATES_MAX))
    assert machine.run(2) == "timeout"
    with pytest.raises(LimitError):
        TuringMachineTracer(tracer, "", state="1", transition=count_to(STATES_MAX + 1))
