"""The simulated world: its randomness, disks, timing, clocks and faults, each seen from a node."""

import os
import subprocess
import sys
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple
from xml.etree import ElementTree as ET

import pytest

from spanproof.errors import UsageError
from spanproof.experiments.svg import svg
from spanproof.experiments.trials import trial
from spanproof.protocols import TIMEOUT_NS, Node, Protocol
from spanproof.protocols.catalogue import HOMES, protocol
from spanproof.simulation.conditions import MS, SECOND, Weather, weather
from spanproof.simulation.disk import Disk
from spanproof.simulation.faults import PPM, Fault, cut
from spanproof.simulation.host import LOST, SYNC
from spanproof.simulation.plans import plan
from spanproof.simulation.schedules import Replay, Step, for_schedules, steps_of
from spanproof.simulation.streams import Stream, words
from spanproof.simulation.world import World


class Tick(NamedTuple):
    n: int


class Chatter(Node):
    """Sends a number to every other node each 10 ms of its clock; node 3 saves it first."""

    def on_start(self, io):
        self.n, self.heard, self.clock = 0, [], []
        io.set_timer("tick", 10 * MS)

    def on_timer(self, io, _name):
        self.n += 1
        self.clock.append(io.now)
        if self.id == 3:
            io.persist(self.n)
        for other in self.cluster:
            if other != self.id:
                io.send(other, Tick(self.n))
        io.set_timer("tick", 10 * MS)

    def on_Tick(self, _io, source, tick):  # noqa: N802
        self.heard.append((source, tick.n))


CHATTER = Protocol(name="chatter", node=Chatter)


def ran(faults="none", *planned, until=SECOND):
    fixed = Weather({**weather(faults).fixed, "planned": planned}, drawn=False)
    world = World(replace(trial(CHATTER), weather=fixed).setup(0))
    plan(world)
    world.run(until)
    return world


def heard(world, node, source):
    return [n for sender, n in world.hosts[node].node.heard if sender == source]


def delays(world):
    return [
        (at, at - world.steps[cause - 1][0])
        for at, _t, _n, source, _m, cause in world.steps
        if source >= 0
    ]


def test_splitmix64_gives_its_published_numbers_and_streams_are_apart():
    assert words(1234567, 0, 2).tolist() == [6457827717110365317, 3203168211198807973]
    stream = Stream(1, "a")
    drawn = [stream.next() for _ in range(3000)]
    assert len({*drawn, Stream(1, "b").next(), Stream(2, "a").next()}) == 3002
    assert Stream(1, "a").next() == drawn[0]


@pytest.mark.parametrize("survival", ["none", "prefix", "torn", "subset"])
def test_a_crash_keeps_what_was_synced_and_a_prefix_of_the_rest(survival):
    kept = set()
    for draw in range(60):
        disk = Disk()
        disk.tail += ["a"]
        disk.sync()
        disk.tail += ["b"]
        disk.rewrite(["c"])
        disk.tail += ["d"]
        disk.crash(survival, draw)
        kept.add("".join(disk.records))
    assert kept == ({"a"} if survival == "none" else {"a", "ab", "c", "cd"})


def test_a_message_waits_for_the_fsync_before_it_and_dies_with_it():
    world = ran("disk=5ms")
    causes = {world.steps[step[5] - 1][3] for step in world.steps if step[3] == 3}
    assert causes == {SYNC}
    world = ran(
        "none",
        (0, Fault("slow-disk", 3, amount=100 * SECOND)),
        (500 * MS, Fault("crash", 3, "none")),
    )
    assert (heard(world, 1, 3), world.hosts[3].disk.records) == ([], [])


def test_a_lying_disk_loses_what_others_have_heard():
    world = ran("none", (0, Fault("lying-fsync", 3, "on")), (500 * MS, Fault("crash", 3, "none")))
    assert len(heard(world, 1, 3)) == 49
    assert world.hosts[3].disk.records == []


@pytest.mark.integration
def test_timing_models():
    assert MS <= min(d for _at, d in delays(ran())) < max(d for _at, d in delays(ran())) <= 10 * MS
    assert {at % (7 * MS) for at, _d in delays(ran("timing=lock-step,delay=7ms"))} == {0}
    assert (
        max(d for _at, d in delays(ran("timing=asynchronous", until=20 * SECOND))) > 6 * TIMEOUT_NS
    )
    partial = delays(ran("timing=partial,gst=2s", until=4 * SECOND))
    assert max(d for at, d in partial if at <= 2010 * MS) > TIMEOUT_NS
    assert max(d for at, d in partial if at > 2010 * MS) <= 10 * MS


def test_ties_go_by_sending_or_by_lot():
    def order(tie):
        return ran(f"timing=lock-step,disk=0,tie={tie}").hosts[1].node.heard

    assert order("fifo") == sorted(order("fifo"), key=lambda each: each[::-1]) != order("random")


def test_loss_duplication_and_reordering():
    assert heard(ran(until=995 * MS), 1, 2)[:98] == list(range(1, 99))
    assert 30 < len(heard(ran("loss=0.5"), 1, 2)) < 70
    twice = heard(ran("duplicate=0.5"), 1, 2)
    assert len(twice) > 1.5 * len(set(twice))
    assert (late := heard(ran("reorder=0.3"), 1, 2)) != sorted(late)


def test_a_node_sees_its_own_clock_and_its_timers_go_by_it():
    world = ran(
        "none", (0, Fault("drift", 1, amount=PPM // 4)), (0, Fault("drift", 2, amount=-PPM // 2))
    )
    assert [world.hosts[node].node.n for node in (1, 2, 3)] == [125, 50, 100]
    assert {b - a for a, b in pairwise(world.hosts[1].node.clock)} == {10 * MS}
    clock = ran("none", (505 * MS, Fault("jump", 1, amount=-SECOND))).hosts[1].node.clock
    assert (len(clock), clock[50] - clock[49]) == (100, 10 * MS - SECOND)


def test_a_paused_node_does_nothing_while_its_clock_runs_and_loses_nothing():
    world = ran("none", (105 * MS, Fault("pause", 1, lasts=500 * MS)))
    assert max(b - a for a, b in pairwise(world.hosts[1].node.clock)) == 505 * MS
    assert sorted(heard(world, 1, 2))[:98] == list(range(1, 99))


def test_shapes_of_partitions():
    ids = (1, 2, 3, 4, 5)
    assert cut("one-way", (1,), (1, 2)) == {(2, 1)}
    assert len(cut("halves", (1, 2), ids)) == 12
    assert cut("bridge", (1, 2), ids) == {
        pair for pair in cut("halves", (1, 2), ids) if 3 not in pair
    }
    assert {b for a, b in cut("ring", (1, 2), ids) if a == 1} == {3, 4}


@pytest.mark.parametrize(
    ("fault", "sent", "received", "why"),
    [
        (Fault("partition", how="halves", group=(2,)), False, False, "partition"),
        (Fault("partition", how="one-way", group=(2,)), True, False, "partition"),
        (Fault("omission", 2, "send"), False, True, "omission"),
        (Fault("omission", 2, "receive"), True, False, "omission"),
        (Fault("lossy", 2, amount=PPM), False, False, "lossy link"),
    ],
)
def test_a_fault_loses_messages_with_its_cause_until_it_ends(fault, sent, received, why):
    world = ran("none", (0, fault._replace(lasts=500 * MS)))
    assert (5 in heard(world, 1, 2), 5 in heard(world, 2, 1)) == (sent, received)
    assert 70 in set(heard(world, 1, 2)) & set(heard(world, 2, 1))
    assert {step[4][1] for step in world.steps if step[3] == LOST} == {why}


@pytest.mark.parametrize(
    ("how", "faults", "at_2", "at_3"),
    [
        ("none", "none", [(1, 1), (1, 2)], [(1, 1), (1, 2)]),
        ("silent", "none", [], []),
        ("corrupt", "none", [(1, 2), (1, 3)], [(1, 2), (1, 3)]),
        ("equivocate", "none", [(1, 4), (1, 5)], [(1, 5), (1, 6)]),
        ("replay", "none", [(1, 1), (1, 1)], [(1, 1), (1, 1)]),
        ("forge", "none", [(3, 1), (3, 2)], [(2, 1), (2, 2)]),
        ("forge", "signatures=true", [], []),
    ],
)
def test_byzantine_nodes(how, faults, at_2, at_3):
    silent = [(0, Fault("byzantine", node, "silent")) for node in (2, 3)]
    world = ran(f"{faults},delay=1ms", (0, Fault("byzantine", 1, how)), *silent, until=25 * MS)
    assert [world.hosts[node].node.heard for node in (2, 3)] == [at_2, at_3]


def test_a_rate_of_one_fault_moves_no_other():
    def jumps(faults):
        return [
            (s[0], s[4].kind)
            for s in ran(faults, until=3 * SECOND).steps
            if isinstance(s[4], Fault) and s[4].kind == "jump"
        ]

    assert jumps("jump=3") == jumps("jump=3,loss=0.1,partition=4") != []


def test_an_exception_is_a_panic_of_that_node_and_a_wrong_address_the_caller_s():
    class Fragile(Chatter):
        def on_Tick(self, io, _source, tick):  # noqa: N802
            io.send(
                1 // (tick.n - 3) * 0 + self.settings.to, "x"
            ) if self.id == 1 and tick.n > 2 else None

    fragile = Protocol(name="fragile", node=Fragile, settings={"to": (2,)})
    (violation,) = trial(fragile, faults="duration=35ms,delay=1ms").run(0).outcome.violations
    assert violation.code == "node.panic"
    assert "node 1 panicked: ZeroDivisionError" in violation.message

    class Lost(Node):
        def on_start(self, io):
            io.send(9, "x")

    with pytest.raises(UsageError, match="node 9"):
        trial(Protocol(name="lost", node=Lost)).run(0)


@pytest.mark.integration
@pytest.mark.parametrize("name", ["raft", "multi-paxos", "two-phase-commit"])
def test_a_run_written_out_as_a_schedule_is_the_same_run(name):
    for seed in range(8):
        world = trial(protocol(name), faults="random,pause=0,duration=1s").run(seed).world
        again = Replay(for_schedules(world.setup), steps_of(world, through_calm=True)).world
        assert [note[:-1] for note in again.notes] == [note[:-1] for note in world.notes]


def test_a_schedule_fires_no_timer_early_and_skips_what_cannot_happen():
    steps = [
        Step("deliver", 2, "Tick", 1),
        Step("timer", 1, "tick"),
        *[Step("deliver", 2, "Tick", 1)] * 2,
    ]
    replay = Replay(
        trial(CHATTER, faults="none").setup(0), [*steps, Step("redeliver", 2, "Tick", 1)]
    )
    assert [step.kind for step in replay.taken] == ["timer", "deliver", "redeliver"]
    assert (replay.world.now, heard(replay.world, 2, 1)) == (12 * MS, [1, 1])


@pytest.mark.integration
@pytest.mark.parametrize("strategy", ["pct:1", "pct:4", "delay:5"])
def test_strategies_give_other_runs_of_a_correct_raft(strategy):
    def run(strategy, seed):
        return trial(protocol("raft"), faults="duration=1s", strategy=strategy).run(seed)

    runs = [run(strategy, seed) for seed in range(5)]
    assert [each.outcome.violations for each in runs] == [[]] * 5
    assert any(each.world.notes != run("random", each.seed).world.notes for each in runs)
    assert runs[0].world.notes == run(strategy, 0).world.notes


def test_an_adversary_sees_the_nodes_and_may_inject_faults():
    def regicide(view, choices):
        leaders = [node.id for node in view.nodes if node.role == "leader"]
        return Fault("crash", leaders[0], "none", lasts=MS) if leaders else choices[0]

    run = trial(protocol("raft"), faults="none", strategy=regicide).run(0)
    assert run.outcome.violations == []
    assert min(node.term for node in run.world.nodes) > 5


def test_the_picture_has_an_arrow_for_each_delivery_and_keeps_text_as_text():
    steps = [Step("request", 1, ("propose", "<b>&")), Step("deliver", 2, "Prepare", 1)]
    replay = Replay(trial(protocol("paxos"), faults="disk=0").setup(0), steps)
    root = ET.fromstring(svg(replay.world))
    assert [mark.get("d") for mark in root if mark.get("class") == "sent"] == ["M80 96L152 118"]
    assert "propose <b>&: prepares 101, promises 101" in [mark.text for mark in root]


_DIGESTS = """
from hashlib import sha256
from spanproof.experiments.trials import smallest, trial
from spanproof.formats.otlp.protobuf_writer import encode
from spanproof.protocols.catalogue import HOMES, protocol
from spanproof.simulation.schedule_files import text_of
from spanproof.simulation.traces import table_of
for name in HOMES:
    for seed, strategy in enumerate(("random", "random", "pct:3", "guided")):
        short = trial(protocol(name), faults="random,duration=1s", strategy=strategy, runs=5)
        run = short.run(seed)
        print(sha256(encode(table_of(run.world, ""))).hexdigest())
run = trial(protocol("raft"), mutant="no-up-to-date-check", strategy="guided").run(0)
print(sha256(text_of(smallest(run.world, run.sought)).encode()).hexdigest())
"""


@pytest.mark.extended
def test_the_same_seed_gives_the_same_bytes_in_any_process_and_another_seed_others():
    first, second = (
        subprocess.check_output(
            [sys.executable, "-c", _DIGESTS], env=os.environ | {"PYTHONHASHSEED": seed}
        ).split()
        for seed in "12"
    )
    assert first == second
    assert len(set(first)) == 4 * len(HOMES) + 1
