"""The real server under `kill -9`, a slow or failing fsync, and a full disk."""

from __future__ import annotations

import http.client
import os
import random
import signal
import socket
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from itertools import cycle
from pathlib import Path

import grpc
import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from tests.support.server import PATIENCE_S, SERVE, running_server
from tests.support.small_disks import on_small_disk
from tests.support.stored_spans import assert_found, list_spans
from tests.support.stores import data_of, make_request, make_requests, read_data

import spanproof
from spanproof.formats.store.directory import PARTIAL, list_names, parse_names
from spanproof.formats.store.reader import StoreReader

pytestmark = [pytest.mark.integration, pytest.mark.skipif(os.name != "posix", reason="needs POSIX")]
EXPORT = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
DOORS = ("http", "grpc")
MS = 10**6
SERVER, CLIENT, ERROR = 2, 3, 2
QUERIES = (
    "/api/view/search?service=stock&status=error",
    "/api/findings",
    "/api/traces?service=web&limit=20",
    "/api/services",
    "/metrics",
    "/api/view/services?lookback=all",
)


@contextmanager
def connect(server, door):
    """A function that sends a request and returns 200, "OK", or whatever else came of it."""

    def post(data):
        try:
            return server.post("/v1/traces", data)[0]
        except (OSError, http.client.HTTPException) as error:
            return type(error).__name__

    def call(data):
        try:
            channel.unary_unary(EXPORT)(data, timeout=PATIENCE_S)
        except grpc.RpcError as error:
            return error.code().name
        return "OK"

    if door == "http":
        yield post
    else:
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
        with grpc.insecure_channel(f"127.0.0.1:{server.grpc}", options) as channel:
            yield call


@dataclass
class Sent:
    """A request of whole traces, and what became of it."""

    data: bytes
    trace_id: bytes  # one of them
    n_spans: int
    attempts: int = 0
    last_attempt: int = 0  # ns since the epoch, before it was sent


def make_traces(draw):
    """Calls from `web`: sound ones, failing ones, and some whose client span is missing."""
    request, n_spans = ExportTraceServiceRequest(), 0
    for _ in range(draw.randint(1, 8)):
        trace_id, parent, start = (
            draw.randbytes(16),
            b"",
            1_700_000_000_000 * MS + draw.getrandbits(40),
        )
        fault = draw.choice(("none", "none", "error", "missing"))
        for i, (service, kind) in enumerate((("web", SERVER), ("web", CLIENT), ("stock", SERVER))):
            span_id = draw.randbytes(8)
            if (fault, kind) != ("missing", CLIENT):
                resource = request.resource_spans.add()
                resource.resource.attributes.add(key="service.name").value.string_value = service
                span = resource.scope_spans.add().spans.add(
                    trace_id=trace_id,
                    span_id=span_id,
                    parent_span_id=parent,
                    name="work",
                    kind=kind,
                )
                span.start_time_unix_nano = start + i * MS + draw.randrange(MS // 2)
                span.end_time_unix_nano = start + (20 - i) * MS + draw.randrange(MS // 2)
                span.status.code = ERROR if fault == "error" else 0
                n_spans += 1
            parent = span_id
    return Sent(request.SerializeToString(), trace_id, n_spans)


@dataclass
class Load:
    """Senders that, like exporters, send again only what got no answer."""

    draw: random.Random
    acknowledged: list[Sent] = field(default_factory=list)
    unanswered: list[Sent] = field(default_factory=list)

    def send(self, export, one):
        one.attempts, one.last_attempt = one.attempts + 1, time.time_ns()
        is_acknowledged = export(one.data) in (200, "OK")
        (self.acknowledged if is_acknowledged else self.unanswered).append(one)
        return is_acknowledged

    def send_unanswered(self, server):
        with connect(server, "http") as export:
            while self.unanswered:
                assert self.send(export, self.unanswered.pop())

    def send_until_killed(self, server, is_moment):
        """Kill after some requests, as soon as `is_moment()`, or else after a hundred more."""
        goal, enough = len(self.acknowledged) + self.draw.randrange(30, 60), threading.Event()

        def keep_sending(door, draw):
            with connect(server, door) as export:
                while self.send(export, make_traces(draw)):
                    if len(self.acknowledged) >= goal:
                        enough.set()
            enough.set()

        with ThreadPoolExecutor(4) as pool:
            draws = [random.Random(self.draw.random()) for _ in range(4)]
            senders = pool.map(keep_sending, DOORS * 2, draws)
            enough.wait(PATIENCE_S)
            while len(self.acknowledged) < goal + 100 and not self.unanswered and not is_moment():
                assert server.process.poll() is None
            os.killpg(server.process.pid, signal.SIGKILL)  # with its judge
            list(senders)
        server.process.wait()
        assert len(self.acknowledged) >= goal, "".join(server.lines)

    def assert_kept(self, directory):
        """Return the requests that are still stored. Nothing may be writing."""
        reader = StoreReader(directory)
        copies, usage = Counter(data_of(reader.records())), reader.usage()
        sent = {one.data: one for one in self.acknowledged + self.unanswered}
        assert all(n <= sent[data].attempts for data, n in copies.items())
        gone = [one for one in self.acknowledged if not copies[one.data]]
        assert all(one.last_attempt <= (usage.evicted_until or 0) for one in gone)
        most = sum((one.attempts - copies[one.data]) * one.n_spans for one in sent.values())
        assert sum(one.n_spans for one in gone) <= usage.evicted_spans <= most
        assert usage.damage == []
        return [sent[data] for data in copies]


def is_sealing(directory):
    return (directory / PARTIAL).exists()


def is_evicting(directory):
    return bool(parse_names(list_names(directory)).leftovers)


def ask_until_killed(server, paths):
    with suppress(OSError, http.client.HTTPException):
        for path in cycle(paths):
            status, body = server.get(path)
            assert status == 200, (path, body)


def kill_repeatedly(directory, n_kills, options, is_busy, queries=()):
    """Kills are aimed in turn at a moment when `is_busy(directory)`, and at a judge at work."""
    load, n_busy = Load(random.Random(n_kills)), 0
    for i in range(n_kills):
        with (
            ThreadPoolExecutor(2) as pool,
            running_server(directory, *options, start_new_session=True) as server,
        ):
            askers = [pool.submit(ask_until_killed, server, queries[j::2]) for j in range(2)]
            load.send_unanswered(server)
            if i % 2 and "--no-check" not in options:
                wait_for_judge(server, load)
            load.send_until_killed(server, lambda i=i: i % 2 or is_busy(directory))
        for asker in askers:
            asker.result()
        load.assert_kept(directory)
        n_busy += is_busy(directory)
    print(f"{n_kills} kills, {n_busy} with {is_busy.__name__}, {len(load.acknowledged)} requests")
    return load


def wait_for_judge(server, load):
    """Until it has checked some of what the previous server received."""
    before = sum(one.n_spans for one in load.acknowledged[:-20])
    poll(lambda: count_checked_spans(server) >= before)
    assert count_checked_spans(server) >= before


def count_checked_spans(server):
    return server.get_json("/api/status")["checking"]["spans_checked"]


def count_served_spans(server, trace_id):
    resources = server.get_json(f"/api/v3/traces/{trace_id.hex()}")["result"]["resourceSpans"]
    return sum(len(scope["spans"]) for one in resources for scope in one["scopeSpans"])


def count_findings(server):
    rows = server.get_json("/api/findings")["findings"]
    return sum((Counter({row["code"]: row["count"]}) for row in rows), Counter())


def poll(question):
    """Ask until the answer is true; the server has no way to announce it."""
    end = time.monotonic() + PATIENCE_S
    while not question() and time.monotonic() < end:
        threading.Event().wait(0.1)


def with_kills(n):
    """A few kills for each test in CI, 3 in all; in the long run 200."""
    cases = [
        n,
        pytest.param(100, marks=pytest.mark.extended),
    ]
    return pytest.mark.parametrize("n_kills", cases)


@pytest.mark.extended
@pytest.mark.compiled
@with_kills(2)
def test_kills_while_sealing_change_neither_spans_nor_findings(tmp_path, n_kills):
    store, options = tmp_path / "store", ("--segment-size", "16kB", "--quiet-time", "0.2")
    load = kill_repeatedly(store, n_kills, options, is_sealing)
    with running_server(store, *options) as server:
        load.send_unanswered(server)
        (tmp_path / "sent.pb").write_bytes(b"".join(data_of(load.acknowledged)))
        expected = spanproof.check(tmp_path / "sent.pb").counts
        assert {"status.origin", "structure.missing_parent"} <= set(expected)
        n_spans = sum(one.n_spans for one in load.acknowledged)
        poll(lambda: count_checked_spans(server) >= n_spans)
        poll(lambda: count_findings(server) == expected)
        assert count_findings(server) == expected
        for one in load.acknowledged:
            if one.attempts > 1:
                assert count_served_spans(server, one.trace_id) == one.data.count(one.trace_id)
    assert len(load.assert_kept(store)) == len(load.acknowledged)
    report = spanproof.check(store)
    assert (sum(one.spans for one in report.inputs), report.counts) == (n_spans, expected)


@pytest.mark.extended
@pytest.mark.parametrize("n_kills", [4, 200], ids=["few", "many"])
def test_after_kills_under_queries_each_span_is_found_and_checked_once(tmp_path, n_kills):
    store, options = tmp_path / "store", ("--segment-size", "64kB", "--quiet-time", "0.2")
    load = kill_repeatedly(store, n_kills, options, is_sealing, QUERIES)
    with running_server(store, *options) as server:
        load.send_unanswered(server)
        assert_found(server, list_spans(data_of(load.acknowledged)))
        # A request whose answer was lost is stored again, and both copies count as checked.
        n_stored = len(list_spans(read_data(store)))
        (tmp_path / "sent.pb").write_bytes(b"".join(data_of(load.acknowledged)))
        expected = spanproof.check(tmp_path / "sent.pb").counts
        poll(lambda: count_checked_spans(server) >= n_stored)
        poll(lambda: count_findings(server) == expected)
        assert (count_checked_spans(server), count_findings(server)) == (n_stored, expected)
    assert len(load.assert_kept(store)) == len(load.acknowledged)


@pytest.mark.extended
@pytest.mark.compiled
@with_kills(1)
def test_kills_while_evicting_lose_only_what_is_counted_as_evicted(tmp_path, n_kills):
    options = ("--max-size", "32kB", "--no-check")
    load = kill_repeatedly(tmp_path, n_kills, options, is_evicting)
    with running_server(tmp_path, *options) as server:
        load.send_unanswered(server)  # some are stored already, and would count as kept
    assert 0 < len(load.assert_kept(tmp_path)) < len(load.acknowledged)
    assert not is_evicting(tmp_path)


# The server, with each fsync of a log held until the test says whether it succeeds.
GATED_SERVER = """
import errno, os, runpy, socket
line = socket.socket(fileno=int(os.environ["GATE"]))
writev, fsync, written = os.writev, os.fsync, set()
def note_write(descriptor, pieces):
    written.add(descriptor)
    return writev(descriptor, pieces)
def hold_fsync(descriptor):
    if descriptor in written:
        written.remove(descriptor)
        line.send(b"?")
        if line.recv(1) != b"y":
            raise OSError(errno.EIO, "Input/output error")
    fsync(descriptor)
os.writev, os.fsync = note_write, hold_fsync
runpy.run_module("spanproof", run_name="__main__")
"""


@pytest.mark.extended
def test_no_answer_leaves_before_its_fsync(tmp_path, monkeypatch):
    """An answer that left early could not depend on how the fsync ends."""
    monkeypatch.setattr("tests.support.server.SERVE", [sys.executable, "-c", GATED_SERVER, "serve"])
    cases = [
        ("http", b"y", 200),
        ("http", b"n", 503),
        ("grpc", b"y", "OK"),
        ("grpc", b"n", "UNAVAILABLE"),
    ]
    requests, (gate, other_end) = make_requests(len(cases)), socket.socketpair()
    gate.settimeout(PATIENCE_S)
    options = {"environment": {"GATE": str(other_end.fileno())}, "pass_fds": [other_end.fileno()]}
    with (
        other_end,
        running_server(tmp_path, "--no-check", **options) as server,
        ThreadPoolExecutor(1) as pool,
        gate,
    ):
        for request, (door, outcome, expected) in zip(requests, cases, strict=True):
            if server.get("/readyz")[0] != 200:
                server.wait_for_line("can be written again")
            with connect(server, door) as export:
                answer = pool.submit(export, request.data)
                assert gate.recv(1) == b"?"
                assert server.get("/healthz")[0] == 200
                assert not answer.done()
                gate.send(outcome)
                assert answer.result(PATIENCE_S) == expected
    assert read_data(tmp_path) == data_of(requests[::2])


def test_a_full_disk_is_answered_with_retry_until_room_returns(tmp_path, monkeypatch):
    monkeypatch.setattr("tests.support.server.SERVE", [*on_small_disk(tmp_path, 2**22), *SERVE])
    draw, kept = random.Random(1), []
    with (
        running_server(tmp_path / "store", "--no-check") as server,
        connect(server, "grpc") as call,
    ):
        disk = Path(f"/proc/{server.process.pid}/root{tmp_path}")  # as the server sees it
        (disk / "other").write_bytes(bytes(3 * 2**20))
        while True:
            request = make_request(draw, padding=draw.randbytes(100_000))
            status, headers, _ = server.request(
                "POST", "/v1/traces", request.data, {"Content-Type": "application/x-protobuf"}
            )
            if status != 200:
                break
            kept.append(request)
        assert (status, "Retry-After" in headers) == (503, True)
        assert call(request.data) == "UNAVAILABLE"
        assert (server.get("/readyz")[0], server.get("/healthz")[0]) == (503, 200)
        assert count_served_spans(server, kept[-1].trace_ids[0]) == 1
        (disk / "other").unlink()
        server.wait_for_line("can be written again")
        assert (server.get("/readyz")[0], call(request.data)) == (200, "OK")
        assert read_data(disk / "store") == data_of([*kept, request])
