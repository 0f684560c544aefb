"""Calls that end with an exception and no response, although their status is unset."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, MS, PRODUCER, SERVER, host
from tests.support.parts import differences
from tests.support.request_worlds import asks, recording_of
from tests.support.rule_scenes import API, WEB, Scene

import spanproof
from spanproof import Harm

HTTP = CLIENT, asks("api/b", None)
RPC = CLIENT, {"rpc.system": "grpc", "rpc.service": "Stock", "rpc.method": "Get"}
QUERY = CLIENT, {"db.system.name": "postgresql", "db.query.text": "UPDATE t SET a = 1"}
SEND = PRODUCER, {"messaging.system": "kafka", "messaging.destination.name": "orders"}
REFUSED = "java.net.ConnectException", "Connection refused"


def add_call(scene, parent, protocol, more=(), *, error=REFUSED, start=0, length=100, left_ms=0):
    """Its exception comes `left_ms` before its end."""
    kind, attributes = protocol
    call = scene.add(WEB, "call", kind, start, length, parent, attributes | dict(more))
    call.exceptions = (dict(zip(("exception.type", "exception.message"), error, strict=True)),)
    call.raised_after_ns = (length - left_ms) * MS
    return call


def has_failed(protocol, more=(), **options):
    scene = Scene("")
    add_call(scene, scene.serve(0, 200), protocol, more, **options)
    return recording_of(scene).call_attributes.failed[1]


def check(scene, only="status"):
    assert differences(scene.table, 3, only=only) == []
    return spanproof.check(scene.table, only=only).findings


@pytest.mark.integration
@pytest.mark.parametrize("protocol", [HTTP, RPC, QUERY, SEND])
@pytest.mark.parametrize(("status", "harm"), [(200, Harm.HYGIENE), (500, Harm.FAILURE)])
def test_the_error_begins_at_the_call(protocol, status, harm):
    scene = Scene("")
    for start in (0, 1000, 2000):
        add_call(scene, scene.serve(start, 200, status=status), protocol, start=start)
    (finding,) = check(scene)
    assert finding.message.endswith("Connection refused")
    assert (finding.spans[0].name, finding.harm) == ("call", harm)


@pytest.mark.parametrize(
    ("protocol", "response", "fails"),
    [
        (HTTP, {"http.response.status_code": 200}, False),
        (HTTP, {"http.status_code": 404}, False),
        (RPC, {"rpc.grpc.status_code": 0}, False),
        (RPC, {"rpc.response.status_code": "NOT_FOUND"}, False),
        (RPC, {"rpc.grpc.status_code": 1}, False),
        (RPC, {"rpc.grpc.status_code": 14}, True),
        (RPC, {"rpc.response.status_code": "DEADLINE_EXCEEDED"}, True),
        (QUERY, {"db.response.returned_rows": 0}, False),
        (QUERY, {"db.response.status_code": "23505"}, False),
        (SEND, {"messaging.kafka.offset": 0}, False),
        (SEND, {"messaging.kafka.offset": -1}, True),
        (SEND, {"messaging.message.id": "m1"}, True),
        (HTTP, {"spanproof.unfinished": True}, False),
        ((INTERNAL, {}), {}, False),
    ],
)
def test_a_call_with_a_response_has_not_failed(protocol, response, fails):
    assert has_failed(protocol, response) == fails


def test_the_status_ok_overrules_the_exception():
    scene = Scene("")
    add_call(scene, None, HTTP).is_ok = True
    assert not recording_of(scene).call_attributes.failed.any()


@pytest.mark.parametrize(
    ("protocol", "length", "left_ms", "fails"),
    [
        (QUERY, 100, 10, True),
        (QUERY, 100, 11, False),
        (SEND, 10, 2, True),
        (SEND, 10, 3, False),
        (HTTP, 100, 90, True),
    ],
)
def test_a_call_that_goes_on_was_tried_again_unless_it_lacks_an_http_status(
    protocol, length, left_ms, fails
):
    assert has_failed(protocol, length=length, left_ms=left_ms) == fails


@pytest.mark.parametrize(
    ("protocol", "error", "fails"),
    [
        (HTTP, ("asyncio.exceptions.CancelledError", ""), False),
        (HTTP, ("AbortError", "This operation was aborted"), False),
        (HTTP, ("*url.Error", 'Get "http://api/b": context canceled'), False),
        (RPC, ("java.util.concurrent.CancellationException", ""), False),
        (HTTP, ("TaskCanceledException", "canceled due to the configured Timeout"), True),
        (HTTP, ("TimeoutError", "The operation was aborted due to timeout"), True),
        (HTTP, ("ConnectionError", "('Connection aborted.', RemoteDisconnected('…'))"), True),
        (HTTP, ("*url.Error", 'Get "http://api/b": EOF'), True),
        (QUERY, ("*errors.errorString", "sql: no rows in result set"), False),
        (QUERY, ("proto.RedisError", "redis: nil"), False),
        (QUERY, ("Error", "getaddrinfo ENOTFOUND db"), True),
        (QUERY, ("QueryCanceled", "canceling statement due to statement timeout"), True),
    ],
)
def test_a_cancellation_or_an_answer_is_no_failure(protocol, error, fails):
    assert has_failed(protocol, error=error) == fails


@pytest.mark.parametrize(
    ("kind", "length", "more", "fails"),
    [
        (SERVER, 100, {}, False),
        (SERVER, 101, {}, True),
        (SERVER, 50, {"error": "boom"}, True),
        (CLIENT, 50, {"attributes": asks("api/b")}, False),
        (CLIENT, 50, {}, True),
        (CONSUMER, 500, {"error": "boom"}, False),
        (INTERNAL, 50, {}, True),
    ],
)
def test_a_span_below_the_call_may_show_its_success(kind, length, more, fails):
    scene = Scene("")
    scene.add(API, "below", kind, 0, length, add_call(scene, None, HTTP), **more)
    assert recording_of(scene).call_attributes.failed[0] == fails


@pytest.mark.integration
def test_a_retry_that_succeeds_is_minor():
    scene = Scene("")
    for start in (0, 1000, 2000):
        request = scene.serve(start, 300)
        add_call(scene, request, HTTP, start=start)
        scene.add(WEB, "call", CLIENT, start + 150, 50, request, asks("api/b"))
    (finding,) = check(scene)
    assert finding.harm is Harm.MINOR
    assert "2 attempts about 50 ms apart, and the last succeeds" in " ".join(finding.details)


@pytest.mark.parametrize("code", ["pattern.retry_storm", "pattern.many_attempts"])
@pytest.mark.parametrize("error", [None, "refused"])
def test_the_retries_of_such_calls_are_found(code, error):
    scene = Scene(code)
    request = scene.serve(0, 300)
    for start in range(0, 200, 10):
        add_call(scene, request, HTTP, start=start, length=9).error = error
    assert scene.find().code == code


@pytest.mark.integration
def test_such_a_timeout_abandons_work_and_says_nothing_of_the_clocks():
    scene = Scene("")
    for start in (0, 5000, 10_000):
        call = add_call(scene, scene.serve(start, 200), HTTP, start=start, error=("Timeout", ""))
        scene.serve(start + 1, 900, "/b", on=host("api"), parent=call)
    found = {one.code for one in spanproof.check(scene.table).findings}
    assert found == {"pattern.abandoned_work", "status.origin"}
    assert differences(scene.table, 3) == []


@pytest.mark.integration
@pytest.mark.parametrize(
    ("system", "has_plan"),
    [("postgresql", True), ("mongodb", True), ("etcd", False), ("redis", False), ("new", False)],
)
def test_only_a_store_with_query_plans_gets_the_advice_to_read_one(system, has_plan):
    scene = Scene("")
    for start in (0, 5000, 10_000):
        request, store = scene.serve(start, 2100, status=500), {"db.system.name": system}
        scene.query(request, start, 1000, "GET a", store)
        scene.query(request, start + 1000, 1000, "SET a", store, error="timed out")
    advice = {one.code: one.advice for one in spanproof.check(scene.table).findings}
    assert ("read its plan" in advice["status.origin"]) == has_plan
    assert advice["pattern.slow_query"].endswith(f"check the load of {system}") != has_plan
