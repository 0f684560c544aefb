"""Clocks by evidence: which clock is off, and which assumptions give way."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest
from tests.support.field_worlds import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    MS,
    PRODUCER,
    SERVER,
    T0,
    US,
    Machine,
    S,
    World,
    calls,
    causes,
    codes,
    host,
)

import spanproof
from spanproof import Severity, Verdict
from spanproof.order.vouched import NOTHING
from spanproof.recording.correction import without_skew

pytestmark = pytest.mark.integration

REVERSED = "causality.reversed_edge"


# -- which clock


@pytest.mark.parametrize("offset_ns", [-2 * S, 2 * S])
def test_the_clock_that_disagrees_with_its_neighbours_is_named(offset_ns):
    web, db, hub = host("web"), host("db"), host("hub", offset_ns=offset_ns)
    (found,) = causes(calls((web, hub), (hub, db), (web, db), (web, hub), (hub, db)))
    assert found.evidence["clock"] == "hub-1"
    assert ("behind" if offset_ns < 0 else "ahead of") in found.message


def test_two_clocks_that_are_off_do_not_make_their_caller_so():
    web = host("web")
    world = calls(
        (web, host("a", offset_ns=-S)), (web, host("b", offset_ns=-3 * S)), (web, host("c"))
    )
    assert [found.evidence["clock"] for found in causes(world)] == ["b-1", "a-1"]


@pytest.mark.parametrize(("minutes", "zone"), [(60, True), (-330, True), (50, False), (15, False)])
def test_a_time_zone_is_named(minutes, zone):
    (found,) = causes(calls((host("web"), host("db", offset_ns=minutes * 60 * S))))
    assert ("time zone" in found.message) is zone


def test_rounding_explains_less_than_its_unit_and_no_more():
    world = World()
    _client, server = world.call(host("web"), host("db", rounds=True), T0 + 50 * US)
    server.start = T0 + 900 * US
    assert codes(world) == ["skew.rounded"]
    server.on.offset_ns = -5 * MS
    assert codes(world) == ["skew.explained"]


def test_a_service_may_round_some_of_its_starts():
    world, exact = World(), host("web")
    parent = world.span(exact, "a", SERVER, T0 + 300 * US, T0 + S)
    world.span(replace(exact, rounds=True), "b", INTERNAL, T0 + 400 * US, T0 + MS, parent)
    assert codes(world) == ["skew.rounded"]


@pytest.mark.parametrize("offset_ns", [-3 * S, 3 * S])
def test_a_clock_is_found_behind_replicas_and_they_are_not_blamed_for_it(offset_ns):
    cart, replicas_ = (
        host("cart", offset_ns=offset_ns),
        [Machine("gate", offset_ns=ns * MS) for ns in (-30, 30)],
    )
    off, shared = causes(calls(*((gate, cart) for gate in replicas_)))
    assert re.match(
        r"the clock of cart \(cart-1\) is about [23][.\d]* s .* machines of gate", off.message
    )
    assert shared.code == "skew.shared_name"
    cart.offset_ns = 0
    assert codes(calls(*((gate, cart) for gate in replicas_))) == ["skew.shared_name"]


def test_more_spans_do_not_move_the_blame():
    cart = host("cart", offset_ns=-3 * S)
    world = calls((host("web"), cart))
    for nth in range(20):
        world.span(cart, "tidy", INTERNAL, T0 + nth, T0 + S)
    assert causes(world)[0].evidence["clock"] == "cart-1"


def test_a_clock_that_was_stepped_is_not_corrected():
    web = host("web")
    world = World()
    for nth in range(20):
        world.call(web, host("cart", offset_ns=-2 * S * (nth > 9)), T0 + nth * 5 * S)
    table, told = without_skew(world.table, None, NOTHING)
    assert table.spans.equals(world.table.spans)
    assert told[-1] == "not corrected: no offset fits cart-1"


# -- assumptions


def replicas(**attributes):
    web, db = (Machine(name, dict.fromkeys(attributes, name)) for name in ("web", "db"))
    return calls((web, replace(db, offset_ns=-50 * MS)), (replace(db, offset_ns=50 * MS), web))


def test_a_bare_service_name_is_one_clock_by_assumption_only():
    (found,) = causes(replicas())
    assert (found.code, found.evidence["names"]) == ("skew.shared_name", ["web", "db"])
    assert found.explains == {REVERSED: 8}
    assert codes(replicas(), trust="service-clock")[0] == "skew.impossible"
    assert codes(replicas(**{"host.name": True}))[0] == "skew.impossible"
    assert {f.severity for f in causes(replicas(), distrust="service-clock")} == {Severity.NOTE}
    assert spanproof.skew(replicas().table).verdict is Verdict.HOLDS


def test_nothing_is_corrected_of_a_name_that_no_offset_fits():
    web, late = host("web"), host("late", offset_ns=-S)
    world = calls((web, Machine("db", offset_ns=-50 * MS)), (web, Machine("db")), (web, late))
    table, told = without_skew(world.table, None, NOTHING)
    moved = table.numbers("spans", "start_time_unix_nano") != world.table.numbers(
        "spans", "start_time_unix_nano"
    )
    assert moved.tolist() == [span.on is late for span in world.spans]
    assert told[-1] == "not corrected: no offset fits db"


@pytest.mark.parametrize(
    ("above", "kind", "flags", "code"),
    [
        (SERVER, INTERNAL, False, "skew.impossible"),
        (SERVER, CLIENT, False, "skew.impossible"),
        (CLIENT, SERVER, False, "skew.shared_name"),
        (PRODUCER, CONSUMER, False, "skew.shared_name"),
        (PRODUCER, CONSUMER, True, "skew.impossible"),
    ],
)
def test_one_process_is_one_clock_whatever_its_name(above, kind, flags, code):
    world, web = World(), Machine("web", flags=flags)
    parent = world.span(web, "a", above, T0, T0 + 90 * MS)
    world.span(web, "b", kind, T0 - 30 * MS, T0 + MS, parent)
    assert codes(world) == [code]


def test_a_late_server_is_a_warning_an_error_or_nothing():
    world = calls((host("web"), host("db")))
    world.spans[-1].end += 200 * MS
    (found,) = causes(world)
    assert (found.code, found.evidence["assumes"]) == ("skew.contradiction", ["sync-end"])
    assert spanproof.check(world.table).verdict is Verdict.HOLDS
    assert codes(world, trust="sync-end") == ["skew.impossible"]
    assert codes(world, distrust="sync-end") == []
    with pytest.raises(spanproof.UsageError, match="both trusted and distrusted"):
        codes(world, trust="sync-end", distrust="sync-end")


def test_a_server_that_outlasts_its_call_does_so_on_any_machine():
    world = calls((Machine("web"), Machine("db")))
    world.spans[-1].end += 200 * MS
    assert codes(world) == ["skew.contradiction"]
    assert codes(world, trust="sync-end") == ["skew.impossible"]


def test_servers_that_always_start_a_little_early_read_the_clock_another_way():
    world = calls((host("web", "vm"), host("db", "vm")), times=6)
    for span in world.spans[1::2]:
        span.start = span.parent.start - 40 * US
    (found,) = causes(world)
    assert "read the clock in different ways" in found.message
    assert spanproof.skew(world.table).step is None
    for span in world.spans[5::2]:  # two of six are no habit
        span.start += MS
    assert codes(world) == ["skew.impossible"] * 2


# -- browsers, phones and queues


@pytest.mark.parametrize(
    "says", [{"telemetry.sdk.language": "webjs"}, {"device.manufacturer": "Acme"}]
)
def test_each_visitor_has_a_clock_and_is_corrected_by_it(says):
    web = host("web")
    world = calls(*((Machine("site", says, ns), web) for ns in (9 * S, -70 * S, 0)), times=1)
    (found,) = causes(world)
    assert (found.code, found.evidence["devices"]) == ("skew.explained", 2)
    table, _told = without_skew(world.table, None, NOTHING)
    start = table.numbers("spans", "start_time_unix_nano").tolist()
    assert start[1::2] == [span.start for span in world.spans[1::2]]
    assert all(
        0 <= server - client < 2 * MS
        for client, server in zip(start[::2], start[1::2], strict=True)
    )


def test_a_session_is_one_clock_and_a_server_with_its_id_is_no_device():
    world = calls((Machine("app", offset_ns=9 * S), Machine("web")))
    for span in world.spans:
        span.attributes["session.id"] = "7"
    assert [clock.name for clock in spanproof.skew(world.table).domains] == [
        "web",
        "app in session 7",
    ]


def test_a_page_load_and_a_receive_may_start_before_their_parent():
    world, web, worker = World(), host("web"), host("worker", "web-1")
    served = world.span(web, "GET /", SERVER, T0, T0 + 9 * MS)
    world.span(Machine("site"), "documentLoad", INTERNAL, T0 - 30 * MS, T0 + S, served)
    sent = world.span(web, "send", PRODUCER, T0 + MS, T0 + 2 * MS, served)
    poll = world.span(worker, "poll", CONSUMER, T0 - 9 * S, T0 + 3 * MS, sent)
    poll.attributes["messaging.operation.name"] = "poll"
    assert codes(world) == []
    poll.attributes.clear()
    assert codes(world) == ["skew.impossible"]


# -- moved times


@pytest.mark.parametrize(
    ("said", "by_ns"), [("40.5ms", 40_500 * US), ("1h2m3.5s", 3723 * S + 500 * MS), ("-2s", -2 * S)]
)
def test_times_that_jaeger_moved_are_judged_as_they_were(said, by_ns):
    world = calls((host("web"), host("db")), times=1)
    world.spans[1].attributes["jaeger.warnings"] = f"This span's timestamps were adjusted by {said}"
    moved, off = causes(world)
    assert (moved.code, moved.evidence["most_ns"]) == ("skew.adjusted", abs(by_ns))
    low, high = spanproof.skew(world.table).domains[1].offset_ns
    assert low <= -by_ns <= high
    assert off.code == "skew.explained"


def test_a_move_of_unknown_size_is_unknown_and_one_not_made_is_nothing():
    world = calls((host("web"), host("db")))
    world.spans[1].attributes["jaeger.warnings"] = "This span's timestamps were adjusted by a lot"
    assert spanproof.check(world.table, fail_on="error").verdict is Verdict.UNKNOWN
    world.spans[1].attributes["jaeger.warnings"] = "not applying calculated delta of 40ms"
    assert codes(world) == []
