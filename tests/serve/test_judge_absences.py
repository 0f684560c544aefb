"""Findings that take longer than a window: a timer's trace, and a service that stays silent."""

import pytest
from tests.support.field_worlds import INTERNAL
from tests.support.judged_store import judged_store
from tests.support.rule_scenes import API, WEB, Scene

pytestmark = pytest.mark.integration

SILENT, MINUTE = "propagation.silent_service", 60_000


@pytest.fixture
def store(tmp_path):
    with judged_store(tmp_path) as store:
        yield store


def send(store, spans, wait_s=10):
    store.send(b"".join(span.encoded() for span in spans))
    store.settle(wait_s)


def make_calls(scene, first_s, n):
    """Return the spans of the caller, and those of the callee."""
    own, served = [], []
    for start in range(1000 * first_s, 1000 * (first_s + n), 1000):
        own += [request := scene.serve(start, 50), call := scene.get(request, start, 20)]
        served.append(scene.serve(start + 1, 10, "/b", on=API, parent=call))
    return own, served


def test_a_timer_with_one_run_in_each_window_is_one_finding(store):
    scene = Scene("")
    send(store, [request := scene.serve(0, 25)], 3600)
    for hour in range(1, 14):
        send(store, [scene.add(WEB, "sweep", INTERNAL, 60 * hour * MINUTE, 20, request)], 3600)
    assert store.announced == ["propagation.leaked"]
    assert store.findings[0].message.startswith("13 runs")


def test_spans_that_were_only_late_withdraw_the_finding(store):
    own, served = make_calls(Scene(""), 0, 60)
    send(store, own + served[:30])
    assert store.counts == {SILENT: 1}
    send(store, served[30:], 60)
    assert store.counts == {}


def test_a_service_is_silent_until_its_spans_come_back(store):
    scene = Scene("")
    own, served = make_calls(scene, 0, 60)
    send(store, own + served[:30], 1000)
    for window in (1, 2, 3):
        send(store, make_calls(scene, 1000 * window, 60)[0], 1000)
    assert (store.announced, store.changes) == ([SILENT], [])
    own, served = make_calls(scene, 4000, 150)
    send(store, own + served, 60)
    assert store.changes == ["not_seen"]
