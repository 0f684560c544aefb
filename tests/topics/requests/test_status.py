"""Where errors began: the deepest spans in error, grouped, and joined with counters that fell."""

from __future__ import annotations

import json
import random

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, T0, S, World, host
from tests.support.parts import differences
from tests.support.properties import draw_seeds
from tests.support.shared import shared

import spanproof
from spanproof.calls.reasons import alike, callee_in
from spanproof.findings.faults import identify
from spanproof.formats.otlp import wire
from spanproof.formats.otlp.protobuf_reader import decode_logs
from spanproof.table.mixed import Mixed
from spanproof.topics.requests.origin.search import find_above, find_failures

WEB, PAY = host("web"), host("pay")


def failing(world, caller, error, nth=0, name="GET", **attributes):
    """A request that fails since one call does; the span between them reports nothing."""
    at = T0 + nth * S
    root = world.span(caller, "POST /", SERVER, at, at + 9 * MS, error="upstream failed")
    between = world.span(caller, "handle", INTERNAL, at + MS, at + 8 * MS, root)
    named = {key.replace("_", "."): value for key, value in attributes.items()}
    return world.span(
        caller, name, CLIENT, at + 2 * MS, at + 7 * MS, between, error=error, attributes=named
    )


def found(world):
    return spanproof.check(world.table, only="status").findings


@pytest.mark.parametrize("seed", draw_seeds(6))
def test_origins_are_errors_without_an_error_below(seed):
    world, chance = World(), random.Random(seed)
    for nth in range(400):
        parent = chance.choice([None, *world.spans[-9:]])
        world.span(
            WEB,
            "a",
            INTERNAL,
            T0 + nth,
            T0 + S,
            parent,
            error="" if chance.random() < 0.3 else None,
        )
    above = set()
    for span in world.spans:
        up = span.parent if span.error is not None else None
        while up:
            above.add(up.id)
            up = up.parent
    wanted = [
        n for n, span in enumerate(world.spans) if span.error is not None and span.id not in above
    ]
    requests = spanproof.Recording(world.table).requests
    failed = find_failures(requests)
    assert (failed & ~find_above(requests.identity, failed)).nonzero()[0].tolist() == wanted


def test_messages_that_differ_in_ids_alone_are_one_cause():
    world = World()
    for nth, error in enumerate(
        ["order 17 of /a/b not found", "order 9f3 of /c not found", "no stock"]
    ):
        failing(world, WEB, error, nth)
    assert [finding.message for finding in found(world)] == [
        "2 spans of web · GET fail, the first at 20:26:40 UTC: order 17 of /a/b not found",
        "1 span of web · GET fails at 20:26:42 UTC: no stock",
    ]


def test_numbers_make_no_cause_of_their_own_unless_they_are_a_status():
    world = World()
    for nth in range(4):
        failing(world, WEB, f"user {nth + 10} missing", nth, f"GET /users/{nth}")
        failing(world, PAY, f"status {500 + nth % 2}", nth)
    assert [finding.evidence["spans"] for finding in found(world)] == [4, 2, 2]


def test_a_new_address_is_the_same_fault():
    worlds = World(), World()
    for world, address in zip(worlds, ("10.0.0.7", "10.0.3.9"), strict=True):
        failing(world, WEB, f"dial {address}: connection refused", server_address=address)
    assert len({identify(found(world)[0]) for world in worlds}) == 1


def test_a_callee_that_is_not_reached_is_one_cause_whoever_calls():
    world = World()
    failing(world, WEB, "connect ECONNREFUSED 10.0.0.7:80", 0, url_full="http://cart-service/a?b")
    failing(
        world, PAY, "dial tcp: lookup cart: no such host", 1, "Get", rpc_service="shop.CartService"
    )
    answered = failing(world, PAY, "", 2, server_address="cart-service")
    answered.attributes["http.response.status_code"] = 500
    gone, other = found(world)
    assert gone.message == (
        "2 calls to cart-service fail, the first at 20:26:40 UTC: connection refused, then name "
        "not "
        "resolved"
    )
    assert gone.details[0] == "Called by web, pay · GET, Get."
    assert other.message.endswith("→ cart-service fails at 20:26:42 UTC: HTTP 500")


def test_an_address_gets_the_name_of_the_service_that_answered_there():
    world = World()
    for port, service in ((81, "cart"), (82, "mail")):
        client, _server = world.call(WEB, host(service), T0)
        client.attributes |= {"server.address": "10.0.0.7", "server.port": port}
    failing(world, WEB, "connection refused", 1, url_full="http://10.0.0.7:81/")
    failing(world, WEB, "connection refused", 2, server_address="10.0.0.7", server_port=83)
    assert [finding.evidence["callee"] for finding in found(world)] == ["cart", "10.0.0.7:83"]


def test_a_trace_that_a_server_starts_anew_is_below_it():
    world = World()
    outer = world.span(WEB, "GET", SERVER, T0 - MS, T0 + 20 * MS, error="")
    failing(world, WEB, "no stock").parent.parent.link = outer
    assert [finding.message.rpartition(": ")[2] for finding in found(world)] == ["no stock"]


@pytest.mark.parametrize(
    ("place", "name"),
    [
        ("https://user:secret@Cart-Service.shop.svc:8080/x", "cartservice"),
        ("shop.v1.CartService", "cartservice"),
        ("api.example.com:443", "api.example.com"),
        ("[::1]:80", "[::1]:80"),
    ],
)
def test_one_callee_has_one_spelling(place, name):
    assert alike(callee_in(place)) == name


@pytest.mark.integration
@pytest.mark.parametrize(
    ("container", "fell_s", "joined"),
    [
        ("cart-service", -1, True),
        ("mail", -1, False),
        ("cart-service", -300, False),
        ("cart-service", 30, False),
    ],
)
def test_counters_that_fell_just_before_are_part_of_the_cause(container, fell_s, joined, tmp_path):
    world = World()
    failing(world, WEB, "connection refused", server_address="cartservice")
    points = [
        {"startTimeUnixNano": T0 - 900 * S, "timeUnixNano": T0 + at * S, "asInt": value}
        for at, value in ((fell_s - 10, 7000), (fell_s, 0))
    ]
    counter = {"dataPoints": points, "aggregationTemporality": 2, "isMonotonic": True}
    resource = {"attributes": [{"key": "container.name", "value": {"stringValue": container}}]}
    scopes = [{"metrics": [{"name": "container.cpu.time", "sum": counter}]}]
    path = tmp_path / "metrics.json"
    path.write_text(
        json.dumps({"resourceMetrics": [{"resource": resource, "scopeMetrics": scopes}]})
    )
    report = spanproof.check(Mixed(traces=world.table, metrics=spanproof.read_mixed(path).metrics))
    origin = next(finding for finding in report.findings if finding.code == "status.origin")
    assert origin.explains == ({"metric.silent_reset": 1} if joined else {})
    assert origin.message.startswith("cartservice went away") is joined


def test_the_demo_on_one_screen():
    report = spanproof.check(shared("otel/otel-demo/otel-demo.jsonl.gz"))
    lines = report.text().splitlines()
    assert len(lines) <= 25
    assert lines[0].startswith("failed: 29 % of 136 requests fail in calls to cartservice and 2 ")
    assert "cartservice went away: 18 calls to it fail, the first at 12:24:14" in lines[3]
    assert "3 CPU counters of container cart-service fell to 0" in lines[6]
    assert report.explained["causality.reversed_edge"] == {"skew.rounded": 30}


@pytest.mark.parametrize("key", ["asgi.event.type", "type"])
@pytest.mark.parametrize(("calls", "origin"), [(["connect"], "connect"), ([], "GET /")])
def test_the_span_that_sends_an_asgi_response_is_not_an_origin(key, calls, origin):
    world, web = World(), host("web")
    request = world.span(web, "GET /", SERVER, T0, T0 + 9 * MS, error="")
    for name in calls:
        world.span(web, name, CLIENT, T0 + MS, T0 + 2 * MS, request, error="pool is empty")
    sent = {key: "http.response.start", "http.status_code": 500}
    end = T0 + 8 * MS
    world.span(web, "GET / http send", INTERNAL, end, end + MS, request, attributes=sent, error="")
    (finding,) = spanproof.check(world.table, only="status").findings
    assert [span.name for span in finding.spans] == [origin]


@pytest.mark.integration
def test_an_exception_in_a_log_record_counts_as_one_in_an_event():
    stack = 'Traceback (most recent call last):\n  File "/app/prices.py", line 42, in convert\n'
    exception = {"exception.message": "no price", "exception.stacktrace": stack}
    world = World()
    calls = [failing(world, WEB, "", nth) for nth in range(6)]
    records = b"".join(
        wire.block(
            2,
            wire.attributes(6, exception.items())
            + wire.block(9, call.trace)
            + wire.block(10, call.id),
        )
        for call in calls
    )
    logs = decode_logs(wire.Wire.of([wire.block(1, wire.block(2, records))]))
    logged = Mixed(traces=world.table, logs=logs)
    (finding,) = spanproof.check(logged, only="status").findings
    assert differences(logged, 4, only="status") == []
    for call in calls:
        call.exceptions = (exception,)
    assert (finding.message, finding.details) == (found(world)[0].message, found(world)[0].details)
    assert (finding.message[-8:], finding.source) == ("no price", ("/app/prices.py", 42))
