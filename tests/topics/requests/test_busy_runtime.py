"""Rust's `busy_ns` as the sign of a blocked runtime."""

import pytest
from tests.support.field_worlds import INTERNAL, MS
from tests.support.rule_scenes import WEB, Scene, at_line


def timed(span, busy_ms):
    span.attributes |= {"busy_ns": busy_ms * MS, "idle_ns": span.end - span.start - busy_ms * MS}
    return span


def serve(busy_ms=400, length=400):
    scene = Scene("pattern.blocked_server")
    return scene, timed(scene.serve(0, length), busy_ms)


@pytest.mark.parametrize(
    ("busy_ms", "length", "is_found"),
    [(100, 100, True), (99, 100, False), (100, 400, True), (100, 401, False), (1, 400, False)],
)
def test_one_request_that_is_busy_for_long_blocks_the_runtime(busy_ms, length, is_found):
    assert serve(busy_ms, length)[0].is_found() == is_found


def test_an_inner_span_may_be_busy_on_another_thread():
    scene, request = serve(1)
    timed(scene.add(WEB, "hash", INTERNAL, 0, 400, request), 400)
    assert not scene.is_found()


@pytest.mark.parametrize(
    ("query_ms", "is_direct", "held_ms"), [(390, True, None), (200, True, 200), (200, False, 400)]
)
def test_a_query_directly_below_the_request_is_no_blocked_time(query_ms, is_direct, held_ms):
    scene, request = serve()
    parent = request if is_direct else scene.add(WEB, "load", INTERNAL, 0, 300, request)
    scene.query(parent, 0, query_ms, "SELECT a FROM t")
    found = [finding.evidence["held_ns"] for finding in scene.find_all()]
    assert found == ([held_ms * MS] if held_ms else [])


@pytest.mark.parametrize(("call_busy_ms", "is_found"), [(1, False), (390, True)])
def test_a_call_blocks_only_if_it_is_busy_itself(call_busy_ms, is_found):
    scene, request = serve()
    timed(scene.get(request, 0, 390), call_busy_ms)
    assert scene.is_found() == is_found


@pytest.mark.parametrize(("n_calls", "is_found"), [(10, True), (11, False)])
def test_each_call_may_take_some_busy_time(n_calls, is_found):
    scene, request = serve(150, 2000)
    for nth in range(n_calls):
        timed(scene.get(request, 160 * nth, 160), 0)
    assert scene.is_found() == is_found


def test_the_place_is_the_innermost_span_that_is_busy_for_that_time():
    scene, parent = serve()
    for line, (name, busy_ms) in enumerate([("handle", 399), ("resize", 350), ("read", 40)], 1):
        parent = timed(scene.add(WEB, name, INTERNAL, 0, busy_ms, parent, at_line(line)), busy_ms)
    finding = scene.find()
    assert finding.message.endswith("blocks a thread of the async runtime for 400 ms, in resize")
    assert str(finding.source) == "views.py:2"
    assert "spawn_blocking" in finding.advice
    assert len(finding.details) == 1


def test_without_such_a_span_the_finding_keeps_its_doubt():
    assert "another thread" in serve()[0].find().details[-1]
