"""The judge on metrics and logs, with a clock that the tests move."""

import pytest
from tests.support.judged_store import SECOND, START, judged_store, make_chain, make_options

from spanproof.formats.otlp import wire
from spanproof.serve.judge import window

pytestmark = pytest.mark.integration


def make_counter(seconds, value, name="sold"):
    point = wire.fixed64(2, START) + wire.fixed64(3, START + seconds * SECOND)
    total = wire.block(1, point + wire.fixed64(6, value)) + wire.number(2, 2) + wire.number(3, 1)
    return wire.block(1, wire.block(2, wire.block(2, wire.text(1, name) + wire.block(7, total))))


def test_a_point_is_compared_with_that_of_the_window_before(tmp_path, monkeypatch):
    monkeypatch.setattr(window, "WEIGHT_MAX", 1)
    with judged_store(tmp_path, make_options(only="metric")) as store:
        for seconds, value in ((60, 50), (120, 3), (120, 3), (180, 4)):
            store.send(make_counter(seconds, value), signal="metrics")
            store.wait(60)
        assert store.counts == {"metric.silent_reset": 1}


def test_a_series_that_fails_in_several_windows_counts_once(tmp_path, monkeypatch):
    monkeypatch.setattr(window, "WEIGHT_MAX", 1)
    monkeypatch.setattr(window, "_CONTEXT_WEIGHT", 0)
    with judged_store(tmp_path, make_options(only="metric")) as store:
        for minute, value in enumerate((50, 3, 40, 2), 1):
            store.send(make_counter(60 * minute, value), signal="metrics")
            store.wait(60)
        (finding,) = store.findings
        assert (finding.count, finding.last_seen - finding.first_seen) == (1, 120 * SECOND)


@pytest.mark.parametrize("n_kept", [4, 1])
def test_the_last_point_of_each_series_is_kept_or_the_gap_is_named(tmp_path, monkeypatch, n_kept):
    for name in ("WEIGHT_MAX", "_BURST_WEIGHT_MAX", "_CONTEXT_WEIGHT"):
        monkeypatch.setattr(window, name, 1)
    monkeypatch.setattr(window, "_METRICS_WEIGHT_MAX", 2 * n_kept)
    with judged_store(tmp_path, make_options(only="metric")) as store:
        for seconds, value in ((60, 50), (120, 3)):
            store.send(*(make_counter(seconds, value, name) for name in "wxyz"), signal="metrics")
            store.settle(59)
        gaps = [one.check for one in store.progress.unchecked]
        assert (len(store.findings), gaps) == ((4, []) if n_kept == 4 else (0, ["metric"]))


def test_a_log_record_waits_for_its_trace(tmp_path):
    ids = wire.block(9, (256).to_bytes(16)) + wire.block(10, (101).to_bytes(8))
    resource = wire.block(1, wire.attributes(1, [("service.name", "a"), ("host.name", "a")]))
    record = wire.block(2, wire.block(2, wire.fixed64(1, START - SECOND) + ids))
    with judged_store(tmp_path, make_options(only="log")) as store:
        store.send(*[wire.block(1, resource + record)] * 2, signal="logs")
        store.wait(30)
        store.send(*make_chain(1, "a"))
        store.wait(8)
        assert store.counts == {"log.before_span": 1}
