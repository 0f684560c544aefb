"""`explore` with clocks: right and wrong leases, drift, random numbers, and timed schedules."""

import json
import runpy
from dataclasses import replace

import pytest
from tests.support.paths import ROOT
from tests.support.random_protocols import MS, lights, random_protocol, setup_of
from tests.support.shared import shared

from spanproof import UsageError, Verdict
from spanproof.experiments.explorations import content, replayed, verdict_of
from spanproof.experiments.trials import trial
from spanproof.experiments.verdicts import judged
from spanproof.protocols import Node, Protocol, Space
from spanproof.simulation.clocks import Timing
from spanproof.simulation.exploration import Bounds, explored
from spanproof.simulation.schedule_files import parse, text_of
from spanproof.simulation.schedules import Replay

LEASES = runpy.run_path(str(ROOT / "examples/protocols/leases.py"))
EARLY, LATE = LEASES["EARLY"], LEASES["LATE"]


def explore(protocol, timing, nodes=3, **bounds):
    return explored(setup_of(protocol, nodes), Bounds(timing=timing, **bounds), lambda _n: None)


def read_back(found, protocol, **changes):
    saved = json.loads(text_of(replayed(found))) | changes
    return Replay(*parse(saved, "", protocol, None, []))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("protocol", "timing", "verdict"),
    [
        (EARLY, Timing(10 * MS), Verdict.HOLDS),
        (EARLY, Timing(10 * MS, drift_ppm=10_000), Verdict.HOLDS),
        (EARLY, Timing(10 * MS, drift_ppm=10_000, tick_ns=5 * MS), Verdict.UNKNOWN),
        (EARLY, Timing(10 * MS, drift_ppm=66_000, tick_ns=5 * MS), Verdict.UNKNOWN),
        (EARLY, Timing(10 * MS, drift_ppm=67_000), Verdict.VIOLATED),  # 35 / 0.933 > 40 / 1.067
        (LATE, Timing(10 * MS), Verdict.VIOLATED),
        (LATE, Timing(5 * MS), Verdict.VIOLATED),
        (LATE, Timing(2_500_000), Verdict.HOLDS),
        (LATE, Timing(10 * MS, horizon_ns=35 * MS), Verdict.HOLDS),
        (LATE, Timing(10 * MS, horizon_ns=40 * MS), Verdict.VIOLATED),
    ],
)
def test_a_lease_fails_exactly_when_its_margin_is_too_small(protocol, timing, verdict):
    found = explore(protocol, timing)
    assert verdict_of(found) is verdict
    if verdict is Verdict.VIOLATED:
        assert judged(read_back(found, protocol).world).verdict is Verdict.VIOLATED


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "verdict"), [("lease", Verdict.VIOLATED), ("short_lease", Verdict.HOLDS)]
)
def test_the_shared_leases(name, verdict):
    lock = runpy.run_path(str(shared() / f"field/models/protocols/{name}.py"))["LOCK"]
    assert verdict_of(explore(lock, Timing(10 * MS, horizon_ns=35 * MS))) is verdict


def test_a_timed_schedule_keeps_its_bounds_for_another_protocol_or_delay():
    found = explore(LATE, Timing(10 * MS))
    fixed = read_back(found, EARLY)
    assert [step.what for step in fixed.taken].count("release") == 1
    assert judged(fixed.world).verdict is Verdict.HOLDS
    faster = read_back(found, LATE, conditions={"delay": "4ms"})
    assert faster.skipped
    assert judged(faster.world).verdict is Verdict.HOLDS


def test_without_clocks_only_an_untimely_counterexample_names_the_option():
    assert "--delay 10ms" in content(explore(EARLY, None), None)["notes"][0]
    held = EARLY.space._replace(always={"free": lambda nodes: not LEASES["count_holders"](nodes)})
    assert "notes" not in content(explore(replace(EARLY, space=held), None), None)


class Reader(Node):
    """A lease of 30 ms by clock readings. A client counts from its request, or from the grant."""

    def on_start(self, io):
        self.until, self.holds = 0, False
        if self.id > 1:
            io.set_timer("ask", io.random(30 * MS))

    def on_timer(self, io, name):
        self.holds = False
        if name == "ask":
            io.send(1, io.now)

    def on_message(self, io, source, asked):
        if self.id > 1:
            self.holds = True
            io.set_timer("release", 30 * MS - (0 if self.settings.late else io.now - asked))
        elif io.now > self.until:
            self.until = io.now + 30 * MS
            io.send(source, asked)


def reader(*, late):
    space = Space(always={"one": lambda nodes: sum(node.holds for node in nodes) < 2})
    return Protocol(name="reader", node=Reader, settings={"late": (late,)}, space=space)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("late", "drift_ppm", "verdict"),
    [(False, 0, Verdict.HOLDS), (True, 0, Verdict.VIOLATED), (False, 10_000, Verdict.VIOLATED)],
)
def test_nodes_that_read_their_clocks(late, drift_ppm, verdict):
    found = explore(reader(late=late), Timing(10 * MS, drift_ppm, horizon_ns=60 * MS))
    assert (verdict_of(found), found.grid.reads_clocks) == (verdict, True)
    if found.counterexample:
        assert judged(read_back(found, reader(late=late)).world).first_of(["one"])


def test_nodes_that_read_their_clocks_need_a_horizon():
    with pytest.raises(UsageError, match="read their clocks"):
        explore(reader(late=False), Timing(10 * MS))


def caught(io):
    try:
        return io.random(100) == 37
    except Exception:  # noqa: BLE001 - as a user's handler may
        return False


@pytest.mark.parametrize(
    ("is_bad", "verdict", "is_sample"),
    [
        (lambda io: io.random(2) + io.random(3) == 3, Verdict.VIOLATED, False),
        (lambda io: [*range(100)][io.random(100)] == 37, Verdict.VIOLATED, False),
        (lambda io: f"{io.random(100)}" == "37", Verdict.VIOLATED, False),
        (lambda io: io.random(20) + 1, Verdict.VIOLATED, False),
        (caught, Verdict.VIOLATED, False),
        (lambda io: io.random(100) > 99, Verdict.HOLDS, False),
        (lambda io: io.random(10**6) / 2 > 400_000, Verdict.VIOLATED, True),
        (lambda io: io.random(10**6) == 37, Verdict.UNKNOWN, True),
    ],
)
def test_a_random_number_that_does_more_than_delay_a_timer(is_bad, verdict, is_sample):
    class Gambler(Node):
        def on_start(self, io):
            self.is_bad = is_bad(io)

    space = Space(always={"good": lambda nodes: not nodes[0].is_bad})
    found = explore(Protocol(name="gambler", node=Gambler, space=space), Timing(MS), nodes=1)
    assert (verdict_of(found), "notes" in content(found, None)) == (verdict, is_sample)


@pytest.mark.parametrize(("n_values", "is_named"), [(1, False), (2, True), (10 * MS, False)])
def test_without_clocks_a_choice_that_was_not_tried_is_named(n_values, is_named):
    class Gambler(Node):
        def on_start(self, io):
            io.set_timer("rest", io.random(n_values))

        def on_timer(self, io, name):
            pass

    gambler = Protocol(name="gambler", node=Gambler, space=Space(always={"good": bool}))
    notes = content(explore(gambler, None, nodes=1), None).get("notes", [])
    assert any("always returned 0" in note for note in notes) == is_named


def test_timers_that_share_a_random_number_raise_no_false_alarm():
    class Pair(Node):
        def on_start(self, io):
            self.fired, delay_ns = "", io.random(10 * MS)
            io.set_timer("a", delay_ns)
            io.set_timer("b", delay_ns + MS)

        def on_timer(self, _io, name):
            self.fired += name

    space = Space(
        always={"in order": lambda nodes: nodes[0].fired != "ba"},
        sometimes={"reversed": lambda nodes: nodes[0].fired == "ba"},
    )
    found = explore(Protocol(name="pair", node=Pair, space=space), Timing(MS), nodes=1)
    assert {each["verdict"] for each in content(found, None)["properties"]} == {"unknown"}


def compare_with_simulator(seeds):
    """Returns how many protocols were small enough to compare."""
    n_compared = 0
    for seed in seeds:
        seen, protocol = set(), random_protocol(seed)
        space = Space(always={"watch": lambda nodes, seen=seen: not seen.add(lights(nodes))})
        protocol = replace(protocol, space=space)
        if explore(protocol, Timing(2 * MS, drift_ppm=200_000), states=20_000).finished:
            covered = set(seen)
            runs = trial(protocol, faults="delay=2ms,drift=0.2,loss=0.1,disk=0,duration=20ms")
            for run in range(10):
                next(runs.worlds(run))
            assert seen == covered
            n_compared += 1
    return n_compared


@pytest.mark.integration
def test_the_search_covers_what_the_simulator_does_with_drifting_clocks():
    assert compare_with_simulator(range(8)) >= 4


@pytest.mark.extended
def test_the_search_covers_many_runs_of_the_simulator():
    assert compare_with_simulator(range(100, 400)) >= 100
