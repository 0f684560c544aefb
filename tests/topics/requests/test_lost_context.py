"""New traces that belong to a request or a call, and those that only happen to lie within one."""

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER
from tests.support.request_worlds import asks
from tests.support.rule_scenes import API, PYTHON, WEB, Scene


def lose_in_process(
    n=3, n_outside=0, pace_ms=1000, kind=SERVER, root_kind=CLIENT, on=WEB, **served
):
    scene = Scene("propagation.lost")
    for nth in range(n):
        request = scene.serve(pace_ms * nth, 20, **served)
        if kind != SERVER:
            request.kind, request.attributes = kind, {}
        scene.add(on, "put", root_kind, pace_ms * nth + 5, 5)
    for nth in range(n_outside):
        scene.add(on, "put", root_kind, pace_ms * nth + 500, 5)
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n": 2}, False),
        ({"n": 4, "n_outside": 1}, True),
        ({"n": 4, "n_outside": 2, "kind": CONSUMER}, False),
        ({"pace_ms": 25}, False),
        ({"on": API}, False),
        ({"kind": CONSUMER}, True),
        ({"kind": INTERNAL}, True),
        ({"root_kind": PRODUCER}, True),
        ({"root_kind": INTERNAL}, False),
        ({"path": "/healthz"}, False),
        ({"status": 101}, False),
    ],
)
def test_calls_without_a_parent_are_lost_if_chance_does_not_put_them_in_requests(options, is_found):
    assert lose_in_process(**options).is_found() == is_found


def test_a_task_without_a_parent_is_lost_if_it_makes_calls():
    scene = lose_in_process(root_kind=INTERNAL)
    for nth, task in enumerate(scene.spans[1::2]):
        scene.get(task, 1000 * nth + 6, 2)
    assert scene.find().message == "3 spans like put in web · GET /a start a new trace"


def test_internal_spans_stand_for_requests_only_in_a_process_that_serves_none():
    scene = lose_in_process(kind=INTERNAL)
    scene.serve(5000, 1)
    assert not scene.is_found()


def lose_in_call(n=3, n_other=0, begins_ms=1, root_ms=8, path="/b", on=API, called="/b", **more):
    """Each call takes 10 ms. `n_other` more of them hold no root."""
    scene = Scene("propagation.lost")
    for nth in range(n + n_other):
        if more.get("is_proxy"):
            scene.serve(1000 * nth, 10, called, on=PYTHON)
        else:
            scene.add(PYTHON, "GET", CLIENT, 1000 * nth, 10, None, asks(f"api{called}"))
        if nth < n:
            scene.serve(1000 * nth + begins_ms, root_ms, path, on=on)
    return scene


@pytest.mark.integration
@pytest.mark.parametrize(
    ("options", "n_lost"),
    [
        ({}, 3),
        ({"n": 1}, 1),
        ({"n": 1, "n_other": 2}, 1),
        ({"n": 1, "n_other": 3}, None),
        ({"n": 3, "n_other": 20}, 3),
        ({"begins_ms": -1}, None),
        ({"root_ms": 10}, None),
        ({"path": "/c"}, None),
        ({"on": WEB}, None),
        ({"n": 1, "root_ms": 5}, 1),
        ({"n": 1, "root_ms": 4}, None),
        ({"root_ms": 1}, 3),
        ({"root_ms": 1, "n_other": 1}, None),
        ({"root_ms": 1, "path": "/healthz", "called": "/healthz"}, None),
        ({"is_proxy": True}, 3),
        ({"is_proxy": True, "n": 2}, None),
        ({"is_proxy": True, "root_ms": 1}, None),
        ({"is_proxy": True, "path": "/healthz", "called": "/healthz"}, None),
    ],
)
def test_a_root_is_lost_if_it_usually_fits_a_call_to_its_endpoint(options, n_lost):
    found = [finding.evidence["roots"] for finding in lose_in_call(**options).find_all()]
    assert found == ([n_lost] if n_lost else [])


@pytest.mark.parametrize(
    ("is_proxy", "advice"), [(False, "send the headers of"), (True, "make the proxy send")]
)
def test_a_lost_call_has_the_advice_for_its_language_or_for_a_proxy(is_proxy, advice):
    finding = lose_in_call(is_proxy=is_proxy).find()
    assert finding.message.startswith("3 calls start a new trace in the callee, such as web · GET")
    assert finding.advice.startswith(advice)
    assert finding.cases.n == 3


@pytest.mark.parametrize("kind", [CLIENT, SERVER])
def test_a_span_that_has_its_callee_lost_no_context(kind):
    scene = lose_in_call(is_proxy=kind == SERVER)
    for nth, caller in enumerate(scene.spans[::2]):
        scene.serve(1000 * nth + 1, 2, "/other", on=API, parent=caller)
    assert not scene.is_found()


def test_a_request_that_has_its_parent_is_no_root():
    scene = lose_in_call()
    for request in scene.spans[1::2]:
        request.parent = scene.add(API, "accept", INTERNAL, 0, 9000)
        request.trace = request.parent.trace
    assert not scene.is_found()


def test_a_root_that_fits_two_calls_proves_nothing():
    scene = lose_in_call(n=1)
    scene.add(PYTHON, "GET", CLIENT, 0, 11, None, asks("api/b"))
    assert not scene.is_found()
