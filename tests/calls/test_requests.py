"""Which spans are requests, calls, wrappers and queued work, and what they are called."""

from __future__ import annotations

import numpy as np
import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, Machine, host
from tests.support.parts import differences
from tests.support.request_worlds import Script, asks, recording_of

from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import group_calls
from spanproof.table import views

pytestmark = pytest.mark.kernels

WEB, CART = host("web"), host("cart")
QUERY = {"db.statement": "SELECT a FROM t WHERE id = ?"}


def serves(path, **more):
    return {"http.method": "GET", "http.target": path} | {f"http.{k}": v for k, v in more.items()}


def name(world, span):
    row = next(nth for nth, one in enumerate(world.spans) if one is span)
    return Operation(recording_of(world).requests, row)


def test_a_second_layer_gives_its_route_and_a_leaked_request_is_its_own():
    world = Script()
    first = world.add(WEB, "GET", SERVER, 0, 10, None, serves("/api/2.0/a"))
    layer = world.add(
        WEB, "handle", INTERNAL, 1, 8, first, {"http.method": "GET", "http.route": "/api/<v>/a"}
    )
    own = world.add(WEB, "SELECT", CLIENT, 2, 1, layer, QUERY)
    leaked = world.add(WEB, "GET", INTERNAL, 20, 10, first, serves("/api/2.0/b/17?x=1"))
    other = world.add(WEB, "SELECT", CLIENT, 22, 1, leaked, QUERY)
    assert [name(world, call).request for call in (own, other)] == [
        "GET /api/<v>/a",
        "GET /api/2.0/b/{id}",
    ]
    labels = recording_of(world).labels
    assert labels.of(0) == name(world, first).label == "GET /api/<v>/a"


def test_requests_below_a_span_that_never_ends_stay_apart():
    world = Script()
    main = world.add(WEB, "main", INTERNAL, 0, 900)
    for start in (1, 2):
        world.add(WEB, "GET", SERVER, start, 5, main, serves("/a"))
    assert recording_of(world).requests.entry.tolist() == [0, 1, 2]


def test_a_proxy_without_a_client_span_calls_and_has_the_route_of_its_callee():
    world = Script()
    proxy = world.add(WEB, "handler", SERVER, 0, 900, None, serves("/carts/ann", status_code=502))
    served = serves("/carts/ann", route="/carts/<name>", status_code=200)
    world.add(CART, "GET /carts/<name>", SERVER, 1, 8, proxy, served)
    assert name(world, proxy).request == "GET /carts/<name>"
    assert {one.code for one in world.findings("status.mismatch")} == {"status.mismatch"}


def test_a_graphql_request_is_named_by_its_operation():
    world = Script()
    entry = world.add(WEB, "GET /graphql", SERVER, 0, 9, None, serves("/graphql", route="/graphql"))
    world.add(WEB, "execute", INTERNAL, 1, 7, entry, {"graphql.operation.name": "Shelf"})
    assert name(world, entry).request == "GET /graphql (Shelf)"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("outer", "inner", "counted"),
    [
        (QUERY, QUERY, ["outer"]),
        ({}, QUERY, ["inner"]),
        ({"db.operation": "find", "db.collection.name": "t"}, QUERY, ["inner"]),
        ({"db.operation": "GetItem", "db.collection.name": "t"}, asks("db/"), ["outer"]),
        ({"gen_ai.request.model": "m"}, asks("llm/"), ["outer"]),
        ({"gen_ai.request.model": "m"}, QUERY, ["outer", "inner"]),
        (asks("a/b"), {}, ["outer"]),
    ],
)
def test_of_nested_spans_the_one_that_says_most_is_the_call(outer, inner, counted):
    world = Script()
    call = world.add(WEB, "outer", CLIENT, 1, 5, world.add(WEB, "GET /", SERVER, 0, 9), outer)
    world.add(WEB, "inner", CLIENT, 2, 3, call, inner)
    rows = sorted(group_calls(recording_of(world).requests, 1)[0].rows.tolist())
    assert [world.spans[row].name for row in rows] == counted


@pytest.mark.parametrize(("shift", "n_calls"), [(0, 6), (3, 12)])
def test_a_query_that_two_libraries_record_side_by_side_counts_once(shift, n_calls):
    world = Script()
    entry = world.add(WEB, "GET /", SERVER, 0, 99)
    for start in range(0, 60, 10):
        world.add(WEB, "orm", CLIENT, start, 3, entry, QUERY)
        world.add(WEB, "driver", CLIENT, start + shift, 2, entry, QUERY)
    libraries = views.strings(span.name for span in world.spans).dictionary_encode()
    world = type("Recorded", (), {"table": world.table.with_columns("scopes", {"name": libraries})})
    assert group_calls(recording_of(world).requests, 1)[0].sizes.tolist() == [n_calls]


def test_queued_work_has_the_span_that_scheduled_it():
    world = Script()
    sent, other = (world.add(WEB, "send", PRODUCER, 0, 1) for _ in range(2))
    world.add(CART, "process", CONSUMER, 5, 1, sent, link=sent)
    world.add(CART, "process", CONSUMER, 5, 1, link=other)
    world.add(CART, "batch", CONSUMER, 5, 1, sent, link=other)
    world.add(
        CART, "RunActivity:a", SERVER, 5, 1, world.add(WEB, "StartActivity:a", CLIENT, 0, 900)
    )
    world.add(WEB, "run", SERVER, 5, 1, world.add(WEB, "enqueue", CLIENT, 0, 1))
    world.add(CART, "GET", SERVER, 5, 1, world.add(WEB, "GET", CLIENT, 0, 1, None, asks("a/b")))
    assert recording_of(world).requests.scheduler.tolist() == [
        -1,
        -1,
        0,
        1,
        -1,
        -1,
        5,
        -1,
        7,
        -1,
        -1,
    ]
    assert world.findings("pattern.gap") == ()


@pytest.mark.integration
def test_services_are_qualified_only_where_their_names_collide():
    world = Script()
    for service, namespace, environment in (
        ("api", "shop", "staging"),
        ("api", "shop", "production"),
        ("api", "blog", "production"),
        ("web", "shop", "production"),
    ):
        on = Machine(
            service, {"service.namespace": namespace, "deployment.environment.name": environment}
        )
        world.add(on, "GET /", SERVER, 0, 1, error="out of stock")
    found = world.findings("status")
    names = ["shop/api (staging)", "shop/api (production)", "blog/api", "web"]
    assert [one.evidence["callers"] for one in found] == [[service] for service in names]
    assert len({one.identity for one in found}) == 3  # one fix serves both environments
    assert differences(world.table, 4, only="status") == []
    assert recording_of(world).requests.service.take(np.arange(4)).to_list() == names
