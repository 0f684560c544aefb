"""Lost and leaked context at the default thresholds: what chance explains is no finding."""

from __future__ import annotations

import random

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, host
from tests.support.request_worlds import Script, asks

import spanproof

WEB, API = host("web"), host("api")


def lost(world):
    return [(one.evidence["how"], one.evidence["roots"]) for one in world.findings("propagation")]


def serve(world, n, period, length, routes=("/a",), call=None):
    for nth in range(n):
        world.add(WEB, f"GET {routes[nth % len(routes)]}", SERVER, nth * period, length)
        if call:
            world.add(WEB, "GET", CLIENT, nth * period + 1, call, None, asks(f"api/item/{nth}"))
    return world


@pytest.mark.integration
@pytest.mark.parametrize("busy", [50, 85, 90, 98, 100])
def test_the_timer_of_a_busy_server_is_no_finding_however_long_it_runs(busy):
    world, draw = serve(Script(), 1000, 100, busy), random.Random(busy)
    for _ in range(600):
        world.add(WEB, "GET", CLIENT, draw.randrange(100_000), 3, None, asks("config/flags"))
    assert lost(world) == []


@pytest.mark.parametrize(("n", "wanted"), [(2, []), (3, [("process", 3)])])
def test_three_requests_are_needed(n, wanted):
    assert lost(serve(Script(), n, 1000, 20, call=5)) == wanted


def test_calls_that_nearly_fill_their_requests_are_found_in_a_busy_server():
    assert lost(serve(Script(), 6, 100, 95, call=85)) == [("process", 6)]
    assert lost(serve(Script(), 6, 100, 95, call=5)) == []


def test_a_busy_server_stays_busy_after_a_long_silence():
    world = Script()
    world.add(WEB, "migrate", INTERNAL, -60_000, 200)
    assert lost(serve(world, 10, 1000, 980, call=10)) == []
    for nth in range(30):  # it serves another route for longer, and makes no such call meanwhile
        world.add(WEB, "GET /b", SERVER, 10_000 + 1000 * nth, 980)
    assert lost(world) == [("process", 10)]


def test_a_stray_root_among_five_changes_nothing():
    world = serve(Script(), 4, 1000, 100, call=5)
    world.add(WEB, "GET", CLIENT, 500, 5, None, asks("api/item/9"))
    assert lost(world) == [("process", 4)]


def test_several_routes_may_share_the_pool():
    assert lost(serve(Script(), 6, 1000, 20, ("/a", "/b", "/c"), 5)) == [("process", 6)]


def test_other_calls_may_share_the_name():
    world = serve(Script(), 5, 1000, 20, call=5)
    for nth in range(9):
        world.add(WEB, "GET", CLIENT, 500 * nth + 100, 3, None, asks("config/flags"))
    assert lost(world) == [("process", 5)]


@pytest.mark.parametrize(("kind", "wanted"), [(CLIENT, [("process", 4)]), (INTERNAL, [])])
def test_a_task_with_a_span_of_its_own_counts_if_it_makes_calls(kind, wanted):
    world = serve(Script(), 4, 1000, 20)
    for nth in range(4):
        task = world.add(WEB, "task", INTERNAL, nth * 1000 + 2, 9)
        world.add(WEB, "step", kind, nth * 1000 + 3, 5, task)
    assert lost(world) == wanted


def test_a_load_generator_in_the_server_s_process_is_no_finding():
    world = Script()
    world.add(WEB, "start", INTERNAL, 0, 1)
    for nth in range(40):
        call = world.add(WEB, "GET", CLIENT, 9000 + 5 * nth, 22)
        world.add(WEB, "GET /a", SERVER, 9001 + 5 * nth, 20, call)
    assert lost(world) == []


def test_a_few_calls_that_enclose_another_service_s_request_are_chance():
    world = Script()
    for nth in range(20):
        world.add(WEB, "GET", CLIENT, 100 * nth, 20, None, asks("elsewhere/"))
        world.add(API, "GET /", SERVER, 105 * nth + 2, 15, None, asks("api/"))
    assert lost(world) == []
    world.spans = [span for span in world.spans if span.kind == SERVER or span is world.spans[0]]
    assert lost(world) == []
    world.spans = world.spans[:2]
    assert lost(world) == [("call", 1)]


@pytest.mark.parametrize(
    ("path", "wanted"),
    [("/healthcare/plans", [("call", 3)]), ("/healthz", []), ("/actuator/prometheus", [])],
)
def test_probes_in_step_are_no_proxy(path, wanted):
    world = Script()
    for nth in range(3):
        world.add(WEB, "GET", SERVER, 1000 * nth, 10, None, asks(f"web{path}"))
        world.add(API, "GET", SERVER, 1000 * nth + 1, 8, None, asks(f"api{path}"))
    assert lost(world) == wanted


def test_a_link_may_be_on_a_span_that_is_missing():
    world, message = Script(), {"messaging.destination": "q", "messaging.message_id": "m"}
    world.add(WEB, "send", PRODUCER, 0, 1, None, message)
    world.add(API, "process", CONSUMER, 5, 1, world.add(API, "batch", INTERNAL, 4, 3), message)
    assert lost(world) == [("message", 1)]
    del world.spans[1]
    assert lost(world) == []


@pytest.mark.parametrize(("route", "n_findings"), [("/a", 0), ("/b", 1)])
def test_a_framework_s_handler_after_its_middleware_is_no_leak(route, n_findings):
    world, get = Script(), {"http.method": "GET"}
    for at in (0, 100):
        entry = world.add(WEB, "GET /a", SERVER, at, 50, None, get | {"http.route": "/a"})
        guard = world.add(WEB, "guard", INTERNAL, at, 2, entry)
        world.add(WEB, "handler", INTERNAL, at + 9, 30, guard, get | {"http.route": route})
    assert len(world.findings("propagation")) == n_findings


@pytest.mark.parametrize(
    ("n_calls", "caller", "counted"), [(16, WEB, 0), (17, WEB, 1), (17, API, 0)]
)
def test_a_root_among_too_many_calls_is_counted(n_calls, caller, counted):
    world = Script()
    for nth in range(n_calls):
        world.add(caller, "GET", CLIENT, nth, 60, None, asks("api/"))
    world.add(API, "GET /", SERVER, 20, 35, None, asks("api/"))
    caveat = "partly checked: propagation: 1 SERVER root with too many possible callers to pair"
    assert spanproof.check(world.table).text().count(caveat) == counted
