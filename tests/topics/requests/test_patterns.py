"""Patterns at their default thresholds: boundaries, costs, and healthy look-alikes."""

from __future__ import annotations

import random

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, host
from tests.support.request_worlds import Script, asks

WEB, DB = host("web"), host("db")


def test_steps_of_a_framework_are_no_retries():
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 900)
    for start in (0, 200, 600):
        call = world.add(WEB, "GET", CLIENT, start, 10, entry, asks("db/x", 503))
        server = world.add(DB, "GET /x", SERVER, start, 9, call, error="")
        world.add(DB, "GET /x http send", INTERNAL, start + 1, 1, server, error="")
        world.add(DB, "GET /x http send", INTERNAL, start + 3, 1, server)
    assert world.findings("pattern") == ()


@pytest.mark.parametrize(
    ("method", "status", "length", "is_found"),
    [
        ("POST", 503, 5, True),
        ("POST", 429, 5, True),
        ("GET", 404, 5, True),
        ("POST", 409, 5, False),  # each for another item
        ("GET", 401, 5, False),
        ("GET", 504, 30_000, False),  # a long poll
    ],
)
def test_not_every_call_after_an_error_is_a_retry(method, status, length, is_found):
    world, asked = Script(), asks("db/x", status) | {"http.request.method": method}
    entry = world.add(WEB, "job", INTERNAL, 0, 8 * length)
    for nth in range(8):
        world.add(WEB, method, CLIENT, nth * length, length, entry, asked, error="")
    assert len(world.findings("pattern")) == is_found


def test_three_layers_of_retries_are_one_finding():
    def retry(parent, at, length):
        for start in range(at, at + length, length // 3):
            attempt = world.add(WEB, f"try {length}", CLIENT, start, length // 3, parent, error="")
            if length > 60:
                retry(attempt, start, length // 3)

    world = Script()
    retry(world.add(WEB, "GET /", SERVER, 0, 540), 0, 540)
    (finding,) = world.findings("pattern")
    assert (finding.evidence["attempts"], finding.evidence["cost_ns"]) == (27, 360 * MS)


@pytest.mark.parametrize(
    ("status", "error", "served", "later", "is_found"),
    [
        (None, "timeout", 400, 0, True),
        (None, "timeout", 399, 0, False),
        (None, None, 800, 0, True),  # cancelled from outside
        (None, "timeout", 295, 700, True),  # the server's span ends when the client hangs up
        (500, "", 800, 0, False),  # answered; then it worked on
        (200, None, 800, 0, False),
        (200, "stream closed", 800, 0, False),
        (504, "", 800, 0, True),
    ],
)
def test_work_is_abandoned_only_if_the_caller_gave_up(status, error, served, later, is_found):
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 310, error="")
    call = world.add(WEB, "GET", CLIENT, 0, 300, entry, asks("db/x", status), error=error)
    server = world.add(DB, "GET /x", SERVER, 1, served, call, asks("db/x", status or 200))
    world.add(DB, "write", INTERNAL, later, 5, server)
    assert len(world.findings("pattern.abandoned_work")) == is_found


def calls(n, servers, draw_length, gap_ms, seed):
    """Arrivals by chance, served first come, first served."""
    world, draw, free, at = Script(), random.Random(seed), [0] * servers, 0
    for _ in range(n):
        at += round(draw.expovariate(1 / gap_ms))
        end = max(min(free), at) + round(draw_length(draw))
        free[free.index(min(free))] = end
        world.add(DB, "SELECT", CLIENT, at, end - at)
    return world


@pytest.mark.parametrize("servers", [1, 2, 5, 20])
def test_the_size_of_a_saturated_pool_is_found(servers):
    world = calls(400, servers, lambda draw: draw.gauss(1000, 30), 900 / servers, servers)
    (finding,) = world.findings("pattern")
    # With 20, the service times vary too much to exclude 19 and 21.
    assert finding.evidence["servers"] == (servers if servers < 20 else None)


@pytest.mark.integration
@pytest.mark.parametrize("gap_ms", [1, 10, 50])
@pytest.mark.parametrize(
    "draw_length",
    [
        lambda draw: draw.uniform(100, 1900),
        lambda draw: draw.lognormvariate(6.5, 0.8),
        lambda draw: draw.expovariate(1 / 1000),
        lambda draw: draw.choice((300, 2000)),
    ],
    ids=["uniform", "lognormal", "exponential", "two kinds"],
)
def test_many_calls_at_once_are_no_queue(draw_length, gap_ms):
    for n, seed in ((30, 1), (100, 2), (600, 3)):
        assert calls(n, n, draw_length, gap_ms, seed).findings("pattern") == ()


@pytest.mark.parametrize(
    ("child", "waits_in"), [("connect", "web · connect"), ("work", None), ("background", None)]
)
def test_a_queue_names_the_child_span_that_holds_the_wait(child, waits_in):
    world = Script()
    for nth in range(40):
        wait = nth // 2 * 100
        request = world.add(WEB, "GET /", SERVER, 0, wait + 100)
        start, length = {"connect": (0, wait), "work": (wait, 100), "background": (0, 9000)}[child]
        if nth >= 38:
            world.add(WEB, child, CLIENT, start, length, request)
    (finding,) = (one for one in world.findings("pattern") if one.code == "pattern.queue")
    assert finding.evidence.get("waits_in") == waits_in
    assert ("do not show" in finding.details[0]) == (waits_in is None)


def test_consumers_that_wait_for_messages_are_no_queue():
    world = calls(60, 1, lambda _draw: 100, 50, 1)
    assert len(world.findings("pattern")) == 1
    for span in world.spans:
        span.attributes["messaging.operation.type"] = "receive"
    assert world.findings("pattern") == ()


def test_a_pool_costs_what_its_tasks_would_save_at_once():
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 700)
    world.add(WEB, "GET", CLIENT, 0, 390, entry)  # of the same name, and before the pool
    for nth in range(12):
        world.add(WEB, "GET", CLIENT, 400 + nth // 3 * 50, 50, entry)
    (finding,) = world.findings("pattern")
    assert (finding.evidence["servers"], finding.evidence["cost_ns"]) == (3, 150 * MS)
    assert finding.message.startswith("12 spans of web · GET")
