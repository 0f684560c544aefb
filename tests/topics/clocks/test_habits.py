"""Habits of instrumentations are no faults of clocks, and real skew beside them is still found."""

from __future__ import annotations

import pytest
from tests.support.field_worlds import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    MS,
    SERVER,
    T0,
    Machine,
    S,
    World,
    host,
)
from tests.support.parts import differences
from tests.support.properties import draw_seeds
from tests.support.request_worlds import Script

import spanproof
from spanproof import Harm, Severity, Verdict

pytestmark = pytest.mark.integration

CHECKS = "causality,structure,skew"


def check(world, **options):
    assert differences(world.table, 3, only=CHECKS, **options) == []
    return spanproof.check(world.table, only=CHECKS, **options)


def calls(callee, seed=0, caller=None, n=60):
    world, caller = World(seed), caller or host("web")
    for nth in range(n):
        world.call(caller, callee, T0 + nth * 100 * MS)
    return world


@pytest.mark.extended
@pytest.mark.parametrize("late_ms", [3, 200])
@pytest.mark.parametrize("callee", [{"host.name": "api-1"}, {"host.name": "web-1"}, {}])
@pytest.mark.parametrize("seed", draw_seeds(3))
def test_servers_that_end_late_fail_no_build(seed, callee, late_ms):
    world = calls(Machine("api", callee, late_ns=late_ms * MS), seed)
    report = check(world, fail_on=Severity.WARNING)
    assert report.verdict is Verdict.HOLDS
    assert {(one.severity, one.harm) for one in report.findings} == {(Severity.NOTE, Harm.MINOR)}
    assert check(world, fail_on="bug").verdict is Verdict.HOLDS


def test_trust_and_the_skew_command_still_count_late_ends():
    world = calls(host("api", late_ns=200 * MS))
    assert check(world, trust="sync-end").verdict is Verdict.VIOLATED
    assert "skew.contradiction" in {one.code for one in spanproof.skew(world.table).findings}


@pytest.mark.extended
@pytest.mark.parametrize("offset_ms", [-80, 30, 400])
@pytest.mark.parametrize("n", [3, 60])
def test_a_clock_that_is_off_is_found_and_named_by_its_service(offset_ms, n):
    world = calls(host("api", "3d3b8252", offset_ns=offset_ms * MS, late_ns=3 * MS), n=n)
    first = check(world).findings[0]
    assert (first.check, first.severity, first.harm) == (
        "skew",
        Severity.WARNING,
        Harm.BROKEN_TRACE,
    )
    assert " api (3d3b8252)" in first.message


@pytest.mark.parametrize(
    ("name", "n_findings"),
    [
        ("StartActivity:pack", 0),
        ("StartNexusOperation:Billing/charge", 0),
        ("SignalExternalWorkflow:paid", 0),
        ("StartUpdateWithStartWorkflow:Order", 0),
        ("SignalWithStartWorkflow", 0),
        ("QueryWorkflow:state", 1),  # which waits for its answer
        ("GET", 1),
    ],
)
def test_work_that_a_call_only_schedules_says_nothing_of_clocks(name, n_findings):
    world = Script()
    call = world.add(host("web"), name, CLIENT, 0, 20)
    world.add(host("worker"), "RunActivity:pack", SERVER, 1000, 10, call)
    assert len(check(world).findings) == n_findings


@pytest.mark.parametrize(
    ("name", "verdict"),
    [("NextNodeServer.clientComponentLoading", Verdict.HOLDS), ("render", Verdict.VIOLATED)],
)
def test_only_a_span_that_is_known_to_be_backdated_may_start_early(name, verdict):
    world, on = Script(), host("web")
    world.add(on, name, INTERNAL, 10, 2, world.add(on, "GET /", SERVER, 500, 20))
    assert check(world).verdict is verdict


@pytest.mark.parametrize(
    ("name", "harm"),
    [("flagd.Service/EventStream", Harm.MINOR), ("flagd.Service/Get", Harm.BROKEN_TRACE)],
)
def test_a_long_poll_may_lack_its_parent(name, harm):
    world = Script()
    world.add(host("flags"), name, SERVER, 1, 30_000, world.add(host("web"), name, CLIENT, 0, 9))
    del world.spans[0]
    assert [one.harm for one in check(world).findings] == [harm]


def test_a_missing_parent_is_listed_before_any_number_of_minor_ones():
    world = Script()
    for name in (*["etcd.Watch/Watch"] * 5, "GET /"):
        world.add(host("db"), name, SERVER, 1, 9, world.add(host("web"), name, CLIENT, 0, 9))
        del world.spans[-2]
    assert check(world, limit=2, fail_on="bug").verdict is Verdict.VIOLATED
    del world.spans[-1]
    assert check(world, limit=2, fail_on="bug").verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("first", "second", "n_clocks"),
    [
        ({"host.name": "vm"}, {"host.id": "0f1e", "host.name": "vm"}, 1),
        ({"host.name": "a", "k8s.node.name": "n"}, {"host.name": "b", "k8s.node.name": "n"}, 1),
        ({"container.id": "c1"}, {"host.name": "vm", "container.id": "c1"}, 1),
        ({"host.id": "1", "host.name": "vm"}, {"host.id": "2", "host.name": "vm"}, 2),
        ({"host.name": "a", "container.id": "c1"}, {"host.name": "b", "container.id": "c1"}, 2),
        ({"host.name": "localhost"}, {"host.id": "0f1e", "host.name": "localhost"}, 2),
        ({"service.instance.id": "1"}, {"host.name": "vm", "service.instance.id": "1"}, 2),
    ],
)
def test_resources_that_share_a_host_attribute_share_a_clock(first, second, n_clocks):
    report = check(calls(Machine("api", second), caller=Machine("web", first), n=4))
    assert {one.check: one.covered for one in report.checks}["skew"]["clocks"] == n_clocks


def test_each_name_of_a_shared_clock_can_still_be_given():
    node = Machine("api", {"host.id": "0f1e", "host.name": "vm"})
    world = calls(node, caller=host("web", "vm"), n=4)
    world.call(node, host("db", offset_ns=S), T0)
    assert check(world, same_clock="vm,0f1e").counts == {"skew.explained": 1}
    for name in ("vm", "0f1e"):
        assert spanproof.skew(world.table, reference=name).verdict is Verdict.HOLDS


def test_late_ends_do_not_hide_a_clock_that_is_seconds_ahead():
    world, web, api = Script(), host("web"), host("api", offset_ns=5 * S)
    for at in range(0, 3000, 100):
        world.add(api, "GET /", SERVER, at + 1, 21, world.add(web, "GET", CLIENT, at, 20))
    assert check(world, fail_on=Severity.WARNING).verdict is Verdict.VIOLATED


@pytest.mark.extended
@pytest.mark.parametrize(
    ("kind", "lead_us", "length_ms", "is_habit"),
    [
        (SERVER, 633, 40, True),
        (SERVER, 999, 40, True),
        (SERVER, 1001, 40, False),
        (SERVER, 633, 1, False),
        (CONSUMER, 633, 1, True),
        (CONSUMER, 1001, 1, False),
    ],
)
def test_a_tracer_may_start_a_child_slightly_early(kind, lead_us, length_ms, is_habit):
    """Beside many that are harmless, one that is not still fails the check, also in parts."""
    world, on = Script(), host("web")
    for nth, (lead, length) in enumerate([(lead_us, length_ms), *[(700, 50), (20, 50)] * 15]):
        parent = world.add(on, "receive", kind, 100 * nth, length)
        world.add(on, "process", INTERNAL, 100 * nth, length, parent).start -= lead * 1000 + 7
    report = check(world, fail_on="bug", limit=2)
    assert (report.verdict is Verdict.HOLDS) == is_habit
    assert report.counts["skew.explained"] == 1
    assert report.counts.get("skew.impossible", 0) == (not is_habit)


@pytest.mark.parametrize(("early_ms", "verdict"), [(0.9, Verdict.HOLDS), (1.1, Verdict.VIOLATED)])
def test_clocks_that_agree_within_a_millisecond_fail_no_build(early_ms, verdict):
    world, web, api = World(0), host("web"), host("api")
    for start in range(T0 + 1234, T0 + S, 100 * MS + 7):
        call = world.span(web, "GET", CLIENT, start, start + 9 * MS)
        world.span(api, "GET /a", SERVER, start - round(early_ms * MS) + 1, start + 5 * MS, call)
    report = check(world)
    assert (report.findings[0].code, report.verdict) == ("skew.explained", verdict)
