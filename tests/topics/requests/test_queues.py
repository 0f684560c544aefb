"""`pattern.queue` against chance, and the sizes that it gives."""

from __future__ import annotations

import random

import pytest
from tests.support.field_worlds import CLIENT, MS, SERVER, T0, S, World, host
from tests.support.parts import differences
from tests.support.properties import count_examples
from tests.support.request_worlds import Script
from tests.support.shared import shared

import spanproof

WEB, API = host("web"), host("api")
LENGTHS_MS = (
    lambda draw: draw.uniform(5, 30),
    lambda draw: draw.uniform(18, 22),
    lambda draw: draw.lognormvariate(3, 0.5),
    lambda draw: draw.expovariate(1 / 20),
)


def name_service(seed):
    return "".join(chr(ord("a") + int(digit)) for digit in str(seed))


def list_queues(world):
    return spanproof.check(world.table, only="pattern.queue", limit=None).findings


@pytest.mark.compiled
def test_at_most_one_of_a_thousand_independent_bursts_is_a_queue():
    world = World()
    for seed in range(count_examples(1000)):
        draw = random.Random(seed)
        on, at = host(name_service(seed), rounds=draw.random() < 0.5), 0.0
        entry, length = world.span(on, "GET /", SERVER, T0, T0 + S), draw.choice(LENGTHS_MS)
        gap_ms, is_paced = draw.choice((0, 0.02, 0.2, 1, 3)), draw.random() < 0.3
        for _ in range(draw.choice((20, 30, 50, 150))):
            at += gap_ms if is_paced else gap_ms * draw.expovariate(1)
            start, end = (T0 + int(time * MS) for time in (at, at + length(draw)))
            world.span(on, "call", CLIENT, start, end, entry)
    assert len(list_queues(world)) <= 1


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize("spread", [0.03, 0.1, 0.25])
@pytest.mark.parametrize("load", ["open", "closed"])
def test_most_queues_are_found_and_a_size_is_right_or_not_given(load, spread):
    world, sizes = World(), {}
    for seed in range(100):
        draw, on, at = random.Random(seed), host(name_service(seed)), 0.0
        k = sizes[on.service] = draw.choice((1, 2, 3, 5, 10))
        free, clients = [0.0] * k, [draw.random() for _ in range(4 * k)]
        for _ in range(100):
            at = min(clients) if load == "closed" else at + draw.expovariate(k / 70)
            end = max(min(free), at) + max(draw.gauss(100, 100 * spread), 1)
            free[free.index(min(free))], clients[clients.index(min(clients))] = end, end + 1
            world.span(on, "call", CLIENT, T0 + int(at * MS), T0 + int(end * MS))
    found = {one.evidence["service"]: one.evidence["servers"] for one in list_queues(world)}
    assert len(found) >= 75
    assert sum(k not in (None, sizes[service]) for service, k in found.items()) <= 2


@pytest.mark.integration
@pytest.mark.parametrize(("waits_in_callee", "side"), [(False, "caller"), (True, "inside")])
def test_the_size_is_the_overlap_of_the_queries_and_the_side_is_named(waits_in_callee, side):
    world, draw, free = Script(), random.Random(1), [0] * 3
    for at in range(0, 1800, 20):
        start = max(min(free), at + 1)
        end = free[free.index(min(free))] = start + draw.randint(80, 120)
        call = world.add(WEB, "GET", CLIENT, at, end + 1 - at)
        since = at + 1 if waits_in_callee else start
        served = world.add(API, "GET /", SERVER, since, end - since, call)
        world.add(API, "SELECT", CLIENT, start, end - start, served, {"db.statement": "SELECT 1"})
    (finding,) = list_queues(world)
    assert (finding.evidence["servers"], finding.evidence["side"]) == (3, side)
    assert finding.evidence["service"] == ("api" if waits_in_callee else "web")
    assert differences(world.table, 3, only="pattern") == []


@pytest.mark.parametrize(
    ("name", "servers"),
    [("sequelize-pool-2", 2), ("axios-one-socket", 1), ("sequelize-promise-all", 10)],
)
def test_real_pools_have_their_sizes(name, servers):
    path = shared(f"field/real-systems/{name}.jsonl.gz")
    (finding,) = spanproof.check(path, only="pattern.queue").findings
    assert finding.evidence["servers"] == servers
