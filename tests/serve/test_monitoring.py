"""The status of a real store: its backlog, its damage, its failed parts, and clearing it."""

from __future__ import annotations

import errno
import json
import shutil
from dataclasses import replace

import pytest
from tests.support.sites import Site
from tests.support.stores import make_requests, open_writer

from spanproof.errors import UsageError
from spanproof.formats.store import directory, disk
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.writer import StoreUnavailableError
from spanproof.serve.judge.process import JudgeStatus
from spanproof.serve.monitoring import Monitor
from spanproof.serve.site import StateRoutes
from spanproof.serve.status import Received
from spanproof.serve.views.clearing import list_clearing_routes
from spanproof.serve.workers import Workers

SECOND = 10**9
RECEIVED = Received({}, {}, {})
JUDGE = JudgeStatus(
    running=True, restarts=0, lag_seconds=0.0, spans_checked=0, spans_waiting=0, unchecked=[]
)
REQUESTS = make_requests(4)
SPANS = [len(request.starts) for request in REQUESTS]


def damage(path, request):
    """Change a byte of the request, which compression has left as it was."""
    content = bytearray(path.read_bytes())
    content[content.index(request.trace_ids[0])] ^= 1
    path.write_bytes(content)


def make_site(monitor, judge=JUDGE, read_findings=list, writer=None):
    def read_status():
        return monitor.read_status(RECEIVED, None, judge)

    routes = StateRoutes(read_status, read_findings, None).list_routes()
    return Site([*routes, *list_clearing_routes(writer, read_status)])


def test_the_backlog_is_what_is_stored_from_the_position_of_the_checks_on(tmp_path):
    def assert_backlogs():
        positions = [record.position for record in StoreReader(tmp_path).records()]
        for n, position in enumerate([0, *positions[1:], positions[-1] + 1]):
            judge = replace(JUDGE, position=position, spans_waiting=100)
            checking = monitor.read_status(RECEIVED, None, judge).checking
            assert checking.spans_waiting == 100 + sum(SPANS[n:])
            assert round(checking.lag_seconds) == (60 - 7 if SPANS[n:] else 0)

    with open_writer(tmp_path, clock=lambda: SECOND) as writer:
        monitor = Monitor(tmp_path, print, quiet=7, clock=lambda: 61 * SECOND)
        writer.store(*REQUESTS[:2])
        writer.clear("hide")
        writer.store(*REQUESTS[2:])
        assert_backlogs()
    assert_backlogs()  # now in segments


def test_damage_is_printed_once_counted_and_leaves_no_backlog(tmp_path, monkeypatch):
    with open_writer(tmp_path) as writer:
        writer.store(*REQUESTS)
    *_, last = StoreReader(tmp_path).records()
    damage(next(tmp_path.glob("*.segment")), REQUESTS[-1])
    monitor = Monitor(tmp_path, (lines := []).append)
    monkeypatch.setattr(directory, "damage_listeners", [monitor.note_damage])
    for _ in range(2):
        assert len(list(StoreReader(tmp_path).records())) == 3
        assert len(lines) == 1
    site = make_site(monitor, replace(JUDGE, position=last.position))
    text = site.ask("GET", "/metrics").body.decode()
    assert "spanproof_store_damage 1\n" in text
    assert "spanproof_spans_waiting 0\n" in text
    assert len(lines) == 1


@pytest.mark.integration
def test_damage_that_a_worker_meets_reaches_the_server(tmp_path, monkeypatch):
    heard = []
    monkeypatch.setattr(directory, "damage_listeners", [lambda *damage: heard.append(damage)])
    Workers().run(f"{directory.__name__}:announce_damage", tmp_path, "a line", seconds=60)
    assert heard == [(tmp_path, "a line")]


def test_a_segment_that_is_lost_while_the_server_runs_is_printed_once(tmp_path):
    with open_writer(tmp_path) as writer:
        writer.store(*REQUESTS)
    with open_writer(tmp_path, tick=0.01) as writer:
        next(tmp_path.glob("*.segment")).unlink()
        writer.lines.wait_for("is missing")
    assert len(writer.lines) == 1


def test_a_store_that_was_emptied_by_hand_takes_nothing_more(tmp_path):
    with open_writer(tmp_path / "store", tick=0.01) as writer:
        (tmp_path / "store").rename(tmp_path / "moved")
        (tmp_path / "store").mkdir()
        with pytest.raises(StoreUnavailableError, match="deleted or replaced"):
            writer.clear("hide")
        with pytest.raises(StoreUnavailableError):
            writer.store(REQUESTS[0])
    assert list((tmp_path / "store").iterdir()) == []


def test_findings_that_were_set_aside_are_a_failure_of_that_part(tmp_path):
    with open_writer(tmp_path) as writer:
        writer.store(*REQUESTS)
    site = make_site(Monitor(tmp_path, print), replace(JUDGE, findings_problem="set aside"), list)
    assert json.loads(site.ask("GET", "/api/status").body)["failures"] == {"findings": "set aside"}
    assert b'spanproof_faults{state="open"} 0' in site.ask("GET", "/metrics").body


@pytest.mark.integration
@pytest.mark.parametrize("broken", ["", "store", "disk", "findings", "checks"])
def test_each_part_fails_alone(tmp_path, monkeypatch, broken):
    def measure_space(_directory):
        if broken == "disk":
            raise OSError(errno.EIO, "Input/output error")
        return disk.DiskSpace(1, 1)

    def read_findings():
        if broken == "findings":
            raise UsageError("cannot read them")
        return []

    with open_writer(tmp_path / "store") as writer:
        writer.store(*REQUESTS)
    monkeypatch.setattr(disk, "measure_space", measure_space)
    monitor = Monitor(tmp_path / "store", print)
    site = make_site(monitor, replace(JUDGE, running=broken != "checks"), read_findings)
    monitor.read_status(RECEIVED, None, JUDGE)
    if broken == "store":
        shutil.rmtree(tmp_path / "store")
    status, metrics, ready = (
        site.ask("GET", path) for path in ("/api/status", "/metrics", "/readyz")
    )
    assert (status.status, metrics.status) == (200, 200)
    assert ready.status == (503 if broken == "store" else 200)
    assert list(json.loads(status.body)["failures"]) == [broken] * bool(broken)
    text = metrics.body.decode()
    for part in ("store", "disk", "findings", "checks"):
        assert f'spanproof_part_failed{{part="{part}"}} {int(part == broken)}\n' in text
    assert f"spanproof_store_writable {int(broken != 'store')}\n" in text
    assert f"spanproof_spans_waiting {sum(SPANS)}\n" in text
    assert ("spanproof_store_free_bytes" in text) == (broken != "disk")


def test_clearing_answers_with_what_is_shown(tmp_path):
    def clear(**query):
        return site.ask("POST", "/api/clear", query)

    def describe(mode):
        stored = json.loads(clear(mode=[mode]).body)["stored"]
        assert (stored["evicted_spans"], stored["evicted_until"]) == (0, None)
        return stored["shown_since"], stored["hidden_spans"], stored["deleted_spans"]

    now = SECOND
    with open_writer(tmp_path, clock=lambda: now) as writer:
        site = make_site(Monitor(tmp_path, print), writer=writer)
        writer.store(*REQUESTS)
        for wrong in ({}, {"mode": ["all"]}, {"mode": ["hide", "delete"]}):
            assert clear(**wrong).status == 400
        assert describe("hide") == ("1970-01-01T00:00:01Z", sum(SPANS), 0)
        assert describe("unhide") == (None, 0, 0)
        now += SECOND
        assert describe("delete") == ("1970-01-01T00:00:02Z", 0, sum(SPANS))
    assert clear(mode=["hide"]).status == 503
