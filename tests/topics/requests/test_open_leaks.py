"""Requests that join an open span of another request, and the shapes that only look like that."""

import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, MS
from tests.support.request_worlds import recording_of
from tests.support.rule_scenes import WEB, Scene
from tests.support.spelled import Spelled

from spanproof import Harm

GRPC = {"rpc.system.name": "grpc", "rpc.method": "Get"}


def join(n=2, length=60, path="/b", *, status=200, busy_ms=None, via=INTERNAL, inner=None, **more):
    """The outer requests take 50 ms, and the inner ones start after 10."""
    scene = Scene("propagation.leaked")
    for start in range(0, 1000 * n, 1000):
        outer = scene.serve(start, 50, status=status)
        parent = scene.add(WEB, "build", via, start + 1, 48, outer) if via else outer
        request = scene.serve(start + 10, length, path, parent=parent, **more)
        vars(request).update(inner or {})
        if busy_ms:
            outer.attributes["busy_ns"], parent.attributes["busy_ns"] = (t * MS for t in busy_ms)
    return scene


@pytest.mark.parametrize(
    ("options", "is_found"),
    [
        ({}, True),
        ({"n": 1}, False),
        ({"length": 43}, True),
        ({"length": 42}, False),
        ({"path": "/a"}, True),
        ({"via": CLIENT}, False),
        ({"status": 504}, False),
        ({"library": "another"}, False),
        ({"inner": {"attributes": GRPC}}, False),
        ({"via": None, "inner": {"kind": INTERNAL}}, True),
        ({"via": None, "inner": {"kind": INTERNAL}, "path": "/a"}, False),
        ({"length": 5, "busy_ms": (1, 48)}, True),
        ({"length": 5, "busy_ms": (48, 48)}, False),
        ({"length": 5, "busy_ms": (1, 1)}, False),
    ],
)
def test_a_request_leaks_if_the_one_above_it_does_not_wait_for_it(options, is_found):
    assert join(**options).is_found() == is_found


@pytest.mark.parametrize(("flags", "is_found"), [(0x101, True), (0x301, False)])
def test_a_parent_that_came_in_a_header_has_not_leaked(flags, is_found):
    world = Spelled("go")
    for start in (0, 1000):
        outer, inner = (
            world.serve("/a", start, start + 50),
            world.serve("/b", start + 9, start + 70),
        )
        inner |= {"traceId": outer["traceId"], "parentSpanId": outer["spanId"], "flags": flags}
    assert bool(world.findings("propagation.leaked")) == is_found


def test_the_leak_has_the_advice_for_tracing():
    finding = join(busy_ms=(1, 48)).find()
    assert finding.message.endswith("web · build, which belongs to another request")
    assert finding.evidence["how"] == "open"
    assert "span.enter() across .await" in finding.advice


@pytest.mark.parametrize(("length", "n_requests"), [(60, 4), (30, 2)])
def test_a_leaked_request_with_the_same_path_is_no_second_layer(length, n_requests):
    assert recording_of(join(length=length, path="/a")).requests.list_entries().size == n_requests


@pytest.mark.parametrize(
    ("start", "length", "fails"), [(10, 60, True), (70, 5, True), (10, 5, False)]
)
def test_a_leaked_request_that_fails_is_not_handled_by_the_one_above(start, length, fails):
    scene = Scene("status.origin")
    parent = scene.add(WEB, "build", INTERNAL, 1, 48, scene.serve(0, 50))
    scene.serve(start, length, "/b", parent=parent, status=500)
    (finding,) = scene.findings("status")
    assert (finding.impact.harm is Harm.FAILURE) == fails


def test_a_leaked_request_that_fails_does_not_hide_the_failure_of_the_one_above():
    scene = Scene("status.origin")
    parent = scene.add(WEB, "build", INTERNAL, 1, 48, scene.serve(0, 50, status=500))
    scene.serve(70, 5, "/b", parent=parent, status=500)
    assert len(scene.findings("status")) == 2
