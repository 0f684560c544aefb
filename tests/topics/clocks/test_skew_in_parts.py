"""The law of parts for `skew`: condensed constraints give the judgement of the whole."""

from __future__ import annotations

import pickle
import random
import re
from dataclasses import asdict, replace
from functools import partial
from operator import attrgetter

import numpy as np
import pytest
from tests.support import skew_worlds
from tests.support.field_worlds import (
    CONSUMER,
    INTERNAL,
    MS,
    T0,
    US,
    Machine,
    S,
    World,
    calls,
    host,
    planted,
)
from tests.support.notation import table_of
from tests.support.parts import InProcessEngine, compare, in_parts
from tests.support.properties import draw_seeds

from spanproof.errors import LimitError, UsageError
from spanproof.order.clocks import clocks_of
from spanproof.recording import Recording
from spanproof.recording.assumptions import vouched_for
from spanproof.recording.steps import collect, scatter
from spanproof.scale.options import parse_size
from spanproof.table import views
from spanproof.topics.clocks import digest, rounds
from spanproof.topics.clocks.judge import analyse
from spanproof.topics.clocks.narrowing import SPAN_KEYS
from spanproof.topics.clocks.restarts import Restarts, prove_one_run
from spanproof.vocabulary.attributes import SEQ, SKEW_OFFSET_NS

pytestmark = pytest.mark.integration

OPTIONS = (
    {},
    {},
    {"model": "drift"},
    {"trust": ["sync-end", "link-start"]},
    {"trust": ["service-clock"]},
    {"distrust": ["service-clock"]},
    {"distrust": ["sync-end"]},
)


def assuming(source, trust=(), same_clock=(), model="constant", distrust=()):
    return source.assuming(vouched_for(trust, same_clock, model, distrust))


def judge_parts(source, n_parts, limit=3, task_bytes=10**10, **options):
    """With the rows of the whole in place of positions."""
    parted = assuming(in_parts(source, n_parts, engine=InProcessEngine(task_bytes)), **options)
    found = parted.run(analyse(limit))
    positions = np.sort(parted.run(collect(attrgetter("positions"), np.append)))

    def rows(some):
        return tuple(np.searchsorted(positions, some).tolist())

    return replace(
        found,
        findings=tuple(replace(f, rows=rows(f.rows)) for f in found.findings),
        causes={(code, rows(ends), edge): by for (code, ends, edge), by in found.causes.items()},
    )


def assert_law(source, n_parts, limit=3, task_bytes=10**10, **options):
    whole = assuming(Recording(source, config=False), **options).run(analyse(limit))
    parts = judge_parts(source, n_parts, limit, task_bytes, **options)
    assert (
        compare(*({**asdict(j), "findings": [*map(asdict, j.findings)]} for j in (whole, parts)))
        == []
    )
    return whole


def tangled(seed):
    """Several faults at once, of every kind, with many equal times."""
    world = World(seed)
    chance = world.chance
    machines = []
    for service in "abcd"[: chance.randint(2, 4)]:
        named, late_ns = chance.choice(["", "h", service, service]), chance.choice([0, 0, 30 * MS])
        for _ in range(1 if named else chance.randint(1, 2)):
            off = chance.choice([0, 0, 0, -950 * US, 3 * MS, -40 * MS, 2 * S]) * (named != "h")
            attributes = {"host.name": named} if named else {}
            machines.append(Machine(service, attributes, off, chance.random() < 0.2, late_ns))
    browsers = [
        Machine("site", {"telemetry.sdk.language": "webjs", "session.id": f"s{nth}"}, off, True)
        for nth, off in enumerate(chance.choices([0, 700 * US, 1300 * US, S], k=seed % 2 * 6))
    ]
    early, linked, moved = (chance.choice([0, 0, 0.3]) for _ in range(3))
    for nth in range(chance.randint(20, 60)):
        caller, at = chance.choice(machines + browsers), T0 + nth * 50 * MS + chance.randint(0, MS)
        client, server = world.call(caller, chance.choice(machines), at)
        if chance.random() < early:
            above = chance.choice([client, server])
            start = above.start - chance.choice([1, 1, 2, 20]) * MS
            world.span(above.on, "work", INTERNAL, start, start + MS, above)
        if chance.random() < linked:
            start = at + chance.choice([-30, -30, -20, -2, 5]) * MS
            on = chance.choice([caller, *machines])
            world.span(on, "take", CONSUMER, start, start + 4 * MS, link=client)
        if chance.random() < moved and seed % 3 == 0:
            server.attributes[SKEW_OFFSET_NS] = str(chance.choice([5 * MS, -S]))
    chance.shuffle(world.spans)
    return world.table


def seeds(n):
    return pytest.mark.parametrize("seed", draw_seeds(n))


@seeds(7)
def test_tangled_worlds(seed):
    chance, table = random.Random(seed), tangled(seed)
    names = clocks_of(Recording(table).identity).names
    joined = [chance.sample(names, 2)] if len(names) > 1 and seed % 5 == 0 else []
    options = chance.choice(OPTIONS) | {"same_clock": joined}
    assert_law(table, 2 + seed % 3, chance.choice([None, 1, 3]), **options)


@seeds(2)
def test_worlds_of_the_field(seed):
    assert_law(planted(seed)[0].table, 3, **OPTIONS[seed % len(OPTIONS)])


def stepped(seed):
    return table_of(skew_worlds.stepped(seed, drift=seed % 2 == 1).world.spans, hosts=True)


@seeds(2)
def test_stepped_clocks(seed):
    assert_law(stepped(seed), 3)


def test_a_step_among_too_many_constraints_is_not_searched(monkeypatch):
    made = {"a": skew_worlds.Clock(), "b": skew_worlds.Clock(0, 0, skew_worlds.MODERN_NS + S, S)}
    table = table_of(skew_worlds.world(1, made, traces=30).spans, hosts=True)
    assert "step" in assert_law(table, 2).findings[0].evidence
    monkeypatch.setattr(rounds, "CONSTRAINT_BYTES", 10**10)
    found = judge_parts(table, 2)
    assert "skew.impossible" in found.counts
    advised = re.fullmatch(
        r"a step of one clock .*raise --memory to ([\d.]+\w+), .*", found.lacking
    )
    assert not assert_law(table, 2, task_bytes=parse_size(advised[1])).lacking


@seeds(2)
def test_drift_is_decided_by_hulls(monkeypatch, seed):
    made = {
        name: skew_worlds.Clock(drift_ppm=ppm)
        for name, ppm in zip("abc", (0, 300, -200), strict=True)
    }
    table = table_of(skew_worlds.world(seed, made, traces=80, apart_ns=S).spans, hosts=True)
    monkeypatch.setattr(rounds, "CONSTRAINT_BYTES", 10**10)
    found = assert_law(table, 3, model=("constant", "drift")[seed % 2])
    assert found.findings
    assert not found.lacking


@pytest.mark.parametrize("off_ns", [-3600 * S, -50 * MS])
def test_a_clock_far_off_the_machines_of_a_shared_name(off_ns):
    one, other, far = (
        Machine("web"),
        Machine("web", offset_ns=12 * MS),
        host("db", offset_ns=off_ns),
    )
    world = calls((one, far), (other, far), (host("gate"), one), (host("gate"), other), times=15)
    assert "the machines of web" in assert_law(world.table, 3).findings[0].message


def test_servers_that_read_the_clock_in_another_way():
    world = calls((host("a", "h"), host("b", "h", offset_ns=-800 * US)), times=40)
    assert "in different ways" in assert_law(world.table, 5).findings[0].message


def test_the_worst_errors_of_one_clock_are_listed():
    world = calls((host("a"), host("b")), times=12)
    for nth, above in enumerate(world.spans[:]):
        start = above.start - (2 + nth % 3) * MS
        world.span(above.on, "take", CONSUMER, start, start + nth % 2 * 9 * MS, link=above)
        world.span(above.on, "work", INTERNAL, start, start + MS, above)
    found = assert_law(world.table, 3, limit=2)
    assert found.counts["skew.impossible"] == 24 + 12
    assert len(found.causes) == 2


def test_links_on_a_circle_through_several_parts_take_no_part():
    world = calls((host("a"), host("b", offset_ns=-S)), times=6)
    for span, target in zip(world.spans[::2], world.spans[3::2] + world.spans[1:2], strict=True):
        span.link = target
    assert assert_law(world.table, 4).covered["took_no_part"] == {"circular": 12}


def test_a_device_is_off_by_what_another_part_shows():
    browser = {"telemetry.sdk.language": "webjs"}
    visitors = (Machine("site", browser | {"session.id": str(nth)}) for nth in range(3))
    world = calls(*((one, host("gate", rounds=True)) for one in visitors), times=9)
    world.spans[1].start -= S
    (finding,) = (f for f in assert_law(world.table, 4).findings if "devices" in f.evidence)
    assert finding.evidence["devices"] == 1
    assert finding.evidence["violations"]["parent_start"] > 1


def restarted(*, joined, padding=0):
    """Two runs with the clock of b set in between; or one, if a process lives through both."""
    world = World()
    for run in range(2):
        a = Machine("a", {"host.name": "a", "process.pid": str(0 if joined else run)})
        b = Machine("b", {"host.name": "b", "process.pid": str(run)}, run * S)
        for nth in range(8):
            world.call(*((a, b) if nth % 2 else (b, a)), T0 + (run * 100 + nth) * S + nth)
    for nth, span in enumerate(world.spans):
        span.attributes["padding"] = f"{nth:x<{padding}}"
    return world.table


@pytest.mark.parametrize("joined", [False, True])
def test_restarts(joined):
    assert ("skew.impossible" in assert_law(restarted(joined=joined), 3).counts) == joined


def _refuse(_part):
    raise LimitError("too large", hint="raise --memory")


def test_runs_that_cannot_be_found_prove_no_error(monkeypatch):
    monkeypatch.setattr(rounds, "_select_all", _refuse)
    assert "skew.impossible" in judge_parts(restarted(joined=True), 3).counts
    found = judge_parts(restarted(joined=False), 3)
    assert "skew.impossible" not in found.counts
    assert "may hold several runs" in found.lacking


@pytest.mark.parametrize("joined", [False, True])
def test_steps_and_runs_are_found_among_spans_whose_attributes_do_not_fit(joined):
    found = assert_law(restarted(joined=joined, padding=10_000), 8, task_bytes=600_000)
    assert ("step" in found.findings[0].evidence) == joined


def test_every_attribute_that_the_check_reads_is_gathered(monkeypatch):
    asked, code_of = set(), views.code_of

    def watch(texts, key):
        if "padding" in texts.to_pylist():
            asked.add(key)
        return code_of(texts, key)

    site = Machine("site", {"telemetry.sdk.language": "webjs"}, S)
    world = calls((site, host("a")), (host("a"), Machine("b", offset_ns=-S)))
    world.spans[0].attributes["padding"], world.spans[-1].link = "x", world.spans[0]
    recording = Recording(world.table)
    _ = recording.order
    monkeypatch.setattr(views, "code_of", watch)
    recording.run(analyse(3))
    assert asked == set(SPAN_KEYS)


@pytest.mark.parametrize("numbered", [False, True])
def test_workers_that_live_at_the_same_time_are_one_run(monkeypatch, numbered):
    world = World()
    for nth in range(12):
        worker = Machine("b", {"host.name": "b", "process.pid": str(nth % 3)}, late_ns=30 * MS)
        world.call(host("a"), worker, T0 + nth * S)
    if numbered:
        world.spans[0].attributes[SEQ] = "0"
    monkeypatch.setattr(rounds, "_select_all", _refuse)
    assert "skew.contradiction" in assert_law(world.table, 3).counts


@pytest.mark.extended
@seeds(4)
def test_one_run_is_proved_only_if_the_whole_has_one(seed):
    for world in map(World, range(10 * seed, 10 * seed + 10)):
        draw = world.chance.randrange
        for nth in range(6):
            ends = (Machine(name, {"process.pid": str((nth + draw(4)) // 4)}) for name in "ab")
            world.call(*ends, T0 + nth * S)
        parted = in_parts(world.table, 3)
        if parted.run(prove_one_run(parted.run(collect(Restarts.of, Restarts.plus)))):
            assert Recording(world.table).runs.n == 1


def test_a_name_that_no_part_has_is_refused():
    table = calls((Machine("site", {"telemetry.sdk.language": "webjs"}), host("a"))).table
    with pytest.raises(UsageError, match="no clock is called 'site in session 1'"):
        judge_parts(table, 2, same_clock=[["a-1", "site in session 1"]])


def test_too_many_classes_are_no_answer(monkeypatch):
    monkeypatch.setattr(digest, "EDGES_MAX", 1)
    found = judge_parts(calls((host("a"), host("b", offset_ns=S))).table, 2)
    assert "distinct constraints" in found.lacking


def busy(n):
    """An offset, late servers, a shared name, and a browser for each request."""
    world, gate = World(), host("gate")
    servers = [
        host("a", offset_ns=-S),
        host("b", late_ns=30 * MS),
        Machine("c"),
        Machine("c", {}, S),
    ]
    for nth in range(n // 4):
        site = Machine("site", {"telemetry.sdk.language": "webjs"}, world.chance.randint(-S, S))
        _asked, served = world.call(site, gate, at := T0 + nth * (MS + 1))
        world.call(gate, servers[nth % 4], at + MS, served)
    return world.table


def test_the_digest_is_small_and_does_not_grow():
    sizes = []
    for n in (2_000, 20_000):
        work = partial(digest.digest_part, digest.Request(100))
        _devices, found = in_parts(busy(n), 1).run(scatter(work, digest.Digest.plus))
        sizes.append(len(pickle.dumps(found)))
    assert np.unique([found.condensed.cause, found.condensed.effect]).size <= 0.02 * n
    assert sizes[1] <= 1.1 * sizes[0]
