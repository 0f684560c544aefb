"""Replays stand still for the user's requests, but never for long. The clock is simulated."""

from types import SimpleNamespace

import pytest

from spanproof.probe import spool
from spanproof.probe.races import monitoring
from spanproof.probe.races.handles import Handle
from spanproof.probe.races.serving import priority, watching
from spanproof.probe.races.serving.priority import CLAIM_NS, are_processors_claimed


@pytest.fixture(autouse=True)
def clock(tmp_path, monkeypatch):
    clock = SimpleNamespace(ns=10**18)

    def wait(_descriptors, seconds):
        clock.ns += int(seconds * 1e9)
        return []

    (tmp_path / "socket").touch()
    monkeypatch.setattr(spool, "races", str(tmp_path / "socket"))
    monkeypatch.setattr(spool, "folder", str(tmp_path))
    for module in (priority, watching):
        monkeypatch.setattr(module, "read_clock", lambda: clock.ns)
    monkeypatch.setattr(monitoring, "read_seconds", lambda: clock.ns / 1e9)
    monkeypatch.setattr(monitoring, "wait_for_input", wait)
    return clock


def serve(view, *, is_test=False):
    def app(_environ, _start_response):
        return view()

    watched = watching.watch_gateway(app, app, is_asgi=False, is_test=is_test)
    return watched({"REQUEST_METHOD": "GET", "PATH_INFO": "/"}, None)


def test_a_request_claims_the_processors_until_it_ends():
    assert serve(are_processors_claimed)
    assert not are_processors_claimed()
    with pytest.raises(ZeroDivisionError):
        serve(lambda: 1 / 0)
    assert not are_processors_claimed()


def test_the_end_of_another_request_leaves_the_claim():
    assert serve(lambda: (serve(str), are_processors_claimed())) == ("", True)


def test_a_request_of_a_test_claims_nothing():
    assert not serve(are_processors_claimed, is_test=True)


def test_the_claim_of_a_long_request_runs_out(clock):
    def stream():
        clock.ns += CLAIM_NS
        return are_processors_claimed()

    assert not serve(stream)


def test_a_request_is_answered_when_dev_is_gone(tmp_path):
    (tmp_path / "socket").unlink()
    assert serve(are_processors_claimed) is False


@pytest.mark.parametrize(("claimed_s", "waited_s"), [(0, 0), (0.2, 0.2), (1, 0.5)])
def test_a_run_waits_up_to_a_limit(clock, claimed_s, waited_s):
    worker = Handle("A", None, None)
    worker.list_readers = dict
    monitor, start = monitoring.Monitor([worker], [], -1, -1, are_processors_claimed), clock.ns
    priority.claim_processors(start + int(claimed_s * 1e9))
    for _ in range(3):
        monitor.serve(worker, 0)
    assert (clock.ns - start) / 1e9 == pytest.approx(waited_s, abs=0.01)
