"""Waits for a slot, and blocked event loops without traced clients, on simulated servers."""

from __future__ import annotations

import pytest
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.parts import differences
from tests.support.server_worlds import LOADS, SHAPES, Servers, name_service
from tests.support.shared import shared

import spanproof

pytestmark = pytest.mark.compiled

SIZES = (1, 2, 3, 5, 10, 20)
INDEPENDENT = ("open", "paced", "bursts", "closed")
HABITS = (
    "sequential",
    "thinking",
    "catching up",
    "pages",
    "pages of several",
    "pages with a cache",
)


def find(world, rule):
    return spanproof.check(world.table, only=f"pattern.{rule}", limit=None).findings


@pytest.mark.integration
@pytest.mark.parametrize("load", LOADS)
@pytest.mark.parametrize("shape", SHAPES)
def test_each_limit_is_found_with_its_size(shape, load):
    world = Servers()
    for seed, k in enumerate(SIZES):
        world.add_slots(seed, shape, load, k)
    found = [one.evidence for one in find(world, "queue")]
    sizes = {(one.get("callee", one["service"]), one["servers"]) for one in found}
    assert sizes >= {(name_service(seed), k) for seed, k in enumerate(SIZES)}
    by_slots = [one["service"] for one in found if one["how"] == "slot"]
    assert len(by_slots) == len(set(by_slots))


@pytest.mark.integration
@pytest.mark.parametrize("load", LOADS)
@pytest.mark.parametrize("shape", ["span", "gap", "workers"])
def test_a_slow_step_without_a_limit_is_no_queue(shape, load):
    world = Servers()
    for seed in range(30):
        step_ms = (30, 50, 100, 200, 400)[seed % 5]
        world.add_slots(seed, shape, load, SIZES[seed % 6], is_limited=False, step_ms=step_ms, n=60)
    assert not find(world, "queue")


@pytest.mark.integration
def test_parts_give_the_findings_of_the_whole():
    world = Servers()
    for seed, shape in enumerate(SHAPES):
        world.add_slots(seed, shape, "closed", 3)
    world.add_loop(99, "paced", "/slow")
    assert find(world, "blocked_server")
    assert differences(world.table, 3, only="pattern") == []


@pytest.mark.integration
@pytest.mark.parametrize("shape", ["span", "gap", "shared pool"])
def test_why_names_a_limit_that_fell(shape):
    before, during = Servers(1), Servers(2)
    before.add_slots(0, shape, "bursts", 3, is_limited=False)
    during.add_slots(0, shape, "bursts", 3)
    (suspect,) = spanproof.why(before=before.table, during=during.table).suspects
    assert "run 3 at a time, against up to 15 before" in suspect.summary


def test_why_blames_slower_work_for_the_queue_that_it_causes():
    before, during = Servers(1), Servers(2)
    before.add_slots(0, "span", "open", 3, hold_ms=10)
    during.add_slots(0, "span", "open", 3)
    (suspect,) = spanproof.why(before=before.table, during=during.table).suspects
    assert (suspect.operation, "wait for a slot" in str(suspect.consequences)) == ("work", True)


@pytest.mark.integration
@pytest.mark.parametrize("clients", INDEPENDENT)
def test_most_blocked_loops_are_found_without_traced_clients(clients):
    world = Servers()
    for seed in range(10):
        world.add_loop(seed, clients, "/slow")
    routes = [one.evidence["operation"] for one in find(world, "blocked_server")]
    assert (set(routes), len(routes) >= 7) == ({"GET /slow"}, True)


@pytest.mark.integration
@pytest.mark.parametrize("blocker", [None, "timer"])
@pytest.mark.parametrize("clients", INDEPENDENT + HABITS)
def test_a_request_that_only_awaits_blocks_nothing(clients, blocker):
    world = Servers()
    for seed in range(10):
        world.add_loop(seed, clients, blocker)
    assert not find(world, "blocked_server")


@pytest.mark.parametrize("served", [(190, 195), (2, 198)], ids=["slow link", "slow callee"])
def test_a_caller_and_its_callee_with_equal_resources_do_not_block_each_other(served):
    world, on = Servers(), host("twin")
    for at in range(0, 10_000, 1000):
        request = world.add(on, "GET /query", SERVER, at, at + 200)
        call = world.add(on, "POST", CLIENT, at + 1, at + 199, request)
        world.add(on, "POST /read", SERVER, at + served[0], at + served[1], call)
    assert not find(world, "blocked_server")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("prometheus-concurrency", [("promqlExecQueue", 2)]),
        ("prometheus-healthy-dash", []),
        ("prometheus-healthy", []),
        ("deno-block", [("GET /export", 1)]),
        ("deno-healthy", []),
    ],
)
def test_real_servers(name, expected):
    path = shared(f"field/real-systems-2/{name}.jsonl.gz")
    found = spanproof.check(path, only="pattern.queue,pattern.blocked_server").findings
    assert [(one.evidence["operation"], one.evidence["servers"]) for one in found] == expected
