"""Both doors over real sockets: answers, limits and stopping."""

import gzip
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import grpc
import pytest
from google.protobuf import json_format
from google.rpc.status_pb2 import Status
from tests.support.doors import (
    PATIENCE,
    REQUESTS,
    answer_everywhere,
    as_json,
    echo,
    head,
    make_body,
    make_request,
    method_of,
    open_doors,
    raw_call,
    read_answer,
    read_to_end,
    wait_until,
)

from spanproof.serve import batches
from spanproof.serve.replies import JSON, PROTOBUF

pytestmark = pytest.mark.integration

BODY = make_body()
Code = grpc.StatusCode


@pytest.fixture
def doors():
    with open_doors(max_request_bytes=10_000) as opened:
        yield opened


@pytest.fixture
def threads():
    with ThreadPoolExecutor(8) as pool:
        yield pool


@pytest.mark.parametrize("signal", REQUESTS)
def test_each_door_takes_each_signal(doors, signal):
    request, body = make_request(signal), make_body(signal)
    answers = [
        doors.post(body, signal=signal),
        doors.post(iter((body[:9], body[9:])), signal=signal),
        doors.post(gzip.compress(body), signal=signal, Content_Encoding="GZIP"),
        doors.post(as_json(request), "Application/JSON; charset=utf-8", signal),
    ]
    got = [(answer.status, answer.getheader("content-type"), answer.body) for answer in answers]
    assert got == [(200, PROTOBUF, b"")] * 3 + [(200, JSON, b"{}")]
    for compression in grpc.Compression:
        assert doors.call(body, signal, compression=compression) == b""
    assert doors.store.requests(signal) == [request] * 7
    assert doors.call(b"", signal) == b""


def test_http_refuses_with_a_status_in_the_encoding_of_the_request(doors):
    answers = {
        400: doors.post(BODY[:-1]),
        405: doors.ask("GET", "/v1/traces"),
        413: doors.post(iter([bytes(6000)] * 2)),
        415: doors.post(BODY, "text/plain"),
    }
    for status, answer in answers.items():
        assert (answer.status, answer.getheader("content-type")) == (status, PROTOBUF)
        assert Status.FromString(answer.body).message
    assert answers[405].getheader("allow") == "POST"
    answer = doors.post(b"{}", JSON, Content_Encoding="br")
    assert (answer.status, answer.getheader("content-type")) == (415, JSON)
    assert "gzip" in json_format.Parse(answer.body, Status()).message
    assert (doors.store.records, doors.receiver.counts.refused.total()) == ([], 4)  # not the GET


def test_grpc_refuses_with_the_codes_of_the_specification(doors):
    large = make_body(padding=4000)
    assert doors.call(BODY[:-1]).code() is Code.INVALID_ARGUMENT
    for compression in grpc.Compression:
        error = doors.call(large, compression=compression)
        assert (error.code(), error.trailing_metadata()) == (Code.RESOURCE_EXHAUSTED, ())
    with doors.channel() as channel, pytest.raises(grpc.RpcError) as raised:
        channel.unary_unary("/Other/Export")(BODY, timeout=PATIENCE)
    assert raised.value.code() is Code.UNIMPLEMENTED
    assert doors.store.records == []


@pytest.mark.parametrize("compression", ["zstd", "snappy"])
def test_grpc_lacks_two_compressions_and_counts_such_calls(doors, compression):
    """The manual says so. If this fails, grpcio has changed."""
    with doors.connect(doors.grpc) as connection:
        connection.sendall(raw_call(BODY, compression))
        received = b""
        while b"grpc-status" not in received:
            piece = connection.recv(4096)
            assert piece
            received += piece
    assert b"grpc-encoding" in received
    wait_until(lambda: doors.receiver.counts.refused == {"incomplete": 1})
    assert doors.store.records == []


def test_a_large_body_is_refused_before_it_is_sent(doors):
    with doors.connect() as connection:
        connection.sendall(head(10_001, "Expect: 100-continue"))
        assert read_to_end(connection).startswith(b"HTTP/1.1 413")


def test_a_connection_outlives_a_refusal(doors):
    with doors.connect() as connection:
        for body, status in ((bytes(500_000), 413), (BODY, 200)):
            connection.sendall(head(len(body)) + body)
            assert read_answer(connection).status == status


def test_a_body_that_breaks_off_is_not_stored(doors):
    with doors.connect() as connection:
        connection.sendall(head(2 * len(BODY)) + BODY)
        wait_until(lambda: doors.receiver.memory.used)
    wait_until(lambda: not doors.receiver.memory.used)
    assert doors.store.records == []


def test_an_offer_of_http2_does_not_lose_the_body(doors):
    offer = head(len(BODY), "Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c")
    with doors.connect() as connection:
        for _ in range(2):
            connection.sendall(offer + BODY)
            assert read_answer(connection).status == 200
    assert doors.store.records == [("traces", BODY)] * 2


def test_a_store_that_cannot_write_invites_a_retry(doors):
    doors.store.error = OSError("the disk is full")
    answer, error = doors.post(BODY), doors.call(BODY)
    assert (answer.status, answer.getheader("retry-after")) == (503, "1")
    assert (error.code(), error.details()) == (Code.UNAVAILABLE, "not stored: the disk is full")
    status = Status.FromString(dict(error.trailing_metadata())["grpc-status-details-bin"])
    assert (status.code, status.message) == (14, error.details())
    assert status.details[0].TypeName() == "google.rpc.RetryInfo"


def test_answers_wait_for_the_store_also_while_the_doors_stop(doors, threads):
    doors.store.is_holding = True
    answer, reply = threads.submit(doors.post, BODY), threads.submit(doors.call, BODY)
    held = [doors.store.held.get(timeout=PATIENCE) for _ in range(2)]
    with doors.connect() as idle:
        idle.sendall(b"GET / HTTP/1.1\r\n\r\n")
        assert read_answer(idle).status == 200
        stops = [threads.submit(door.stop) for door in (doors.http, doors.grpc)]
        assert read_to_end(idle) == b""
    assert not any(future.done() for future in (answer, reply, *stops))
    for future in held:
        future.set_result(None)
    assert (answer.result().status, reply.result()) == (200, b"")
    assert [stop.result() for stop in stops] == [None, None]


def test_each_waiting_sender_gets_its_own_answer(doors, threads):
    doors.store.is_holding = True
    waiting = [
        (threads.submit(doors.post, BODY), doors.store.held.get(timeout=PATIENCE)) for _ in range(6)
    ]
    for i, (_, held) in reversed(list(enumerate(waiting))):
        if i % 2:
            held.set_exception(OSError("fsync failed"))
        else:
            held.set_result(None)
    assert [answer.result().status for answer, _ in waiting] == [200, 503] * 3


def test_a_stalled_sender_does_not_keep_the_door_from_stopping(doors, monkeypatch):
    monkeypatch.setattr("spanproof.serve.http._STOP_SECONDS", 0.01)
    with doors.connect() as connection:
        connection.sendall(head(100) + b"x")
        wait_until(lambda: doors.receiver.memory.used)
        doors.http.stop()
        assert read_to_end(connection) == b""


def test_the_doors_share_one_budget_of_memory():
    with open_doors(max_memory_bytes=100_000) as doors:
        with doors.connect() as connection:
            connection.sendall(head(10**6, "Expect: 100-continue"))
            assert connection.recv(100).startswith(b"HTTP/1.1 100")
            assert doors.post(BODY).status == 200  # announcing takes nothing
            connection.sendall(bytes(99_999))
            wait_until(lambda: doors.receiver.memory.used == 99_999)
            assert (doors.post(BODY).status, doors.call(BODY).code()) == (503, Code.UNAVAILABLE)
        wait_until(lambda: not doors.receiver.memory.used)
        assert (doors.post(BODY).status, doors.call(BODY)) == (200, b"")


def test_http_limits_connections(monkeypatch):
    with open_doors(max_connections=2) as doors, ExitStack() as stack:
        first, _ = (stack.enter_context(doors.connect()) for _ in range(2))
        answer = doors.post(BODY)
        assert (answer.status, answer.getheader("connection")) == (503, "close")
        assert doors.ask("GET", "/healthz").status == 200
        monkeypatch.setattr("spanproof.serve.http._SPARE_CONNECTIONS", 0)
        assert read_to_end(stack.enter_context(doors.connect())) == b""
        monkeypatch.undo()
        first.close()
        wait_until(lambda: doors.post(BODY).status == 200)


def test_grpc_limits_connections():
    with open_doors(max_connections=1) as doors:
        with doors.channel() as first:
            assert first.unary_unary(method_of("traces"))(BODY, timeout=PATIENCE) == b""
            assert doors.call(BODY).code() is Code.UNAVAILABLE
        wait_until(lambda: doors.call(BODY) == b"")


def test_grpc_refuses_too_many_calls_while_all_threads_wait(monkeypatch, threads):
    monkeypatch.setattr("spanproof.serve.grpc._THREADS", 1)
    monkeypatch.setattr("spanproof.serve.grpc._CALLS_MAX", 1)
    with open_doors() as doors:
        doors.store.is_holding = True
        first = threads.submit(doors.call, BODY)
        held = doors.store.held.get(timeout=PATIENCE)
        assert doors.call(BODY).code() is Code.UNAVAILABLE
        doors.store.is_holding = False
        held.set_result(None)
        assert (first.result(), doors.call(BODY)) == (b"", b"")


@pytest.mark.parametrize(
    ("limit", "sent", "answer"),
    [
        ("header_seconds", b"", b""),
        ("header_seconds", head(10)[:-2], b""),
        ("body_seconds", head(10) + b"x", b"HTTP/1.1 408"),
        ("idle_seconds", head(0), b"HTTP/1.1 200"),
        ("idle_seconds", head(10**9) + b"x", b"HTTP/1.1 413"),
    ],
)
def test_http_hangs_up_on_a_slow_sender(limit, sent, answer):
    limits = {"header_seconds": 3600, "body_seconds": 3600, "idle_seconds": 3600, limit: 0.05}
    with open_doors(**limits) as doors, doors.connect() as connection:
        connection.sendall(sent)
        assert read_to_end(connection)[:12] == answer


def test_grpc_hangs_up_on_a_slow_handshake():
    with open_doors(header_seconds=0.05) as doors, doors.connect(doors.grpc) as connection:
        read_to_end(connection)
        assert connection.recv(1) == b""


def test_grpc_cancels_a_call_whose_message_does_not_come():
    never = threading.Event()
    with open_doors(body_seconds=0.05) as doors, doors.channel() as channel:
        export = channel.stream_unary(method_of("traces"))
        call = export.future(iter(never.wait, True), timeout=PATIENCE)
        code = call.code()
        never.set()
        assert code is Code.CANCELLED  # which senders retry
        wait_until(lambda: doors.receiver.counts.refused == {"too_slow": 1})


@pytest.mark.parametrize(
    "sent",
    [
        head(0)[:-2] + b"Long: " + b"x" * 70_000,
        head(None, "Transfer-Encoding: chunked") + b"0\r\n" + b"Trailer: x\r\n" * 30_000,
        b"GET / HTTP/1.1\r\n\r\n" * 100,
        b"CONNECT 127.0.0.1:1 HTTP/1.1\r\n\r\n",
        raw_call(BODY),
    ],
    ids=["header", "trailers", "pipeline", "proxy", "gRPC"],
)
def test_http_bounds_what_its_parser_holds(doors, sent):
    with doors.connect() as connection:
        connection.sendall(sent)
        read_to_end(connection)
    assert doors.receiver.counts.refused == {"malformed": 1}


@pytest.mark.parametrize(
    "request_", [(as_json(make_request()), JSON), (make_body(padding=400_000), PROTOBUF)], ids=len
)
def test_json_and_large_requests_do_not_stall_the_others(monkeypatch, threads, request_):
    entered, released, read_outline = threading.Event(), threading.Event(), batches.read_outline

    def read_slowly(signal, data):
        if not entered.is_set():
            entered.set()
            assert released.wait(PATIENCE)
        return read_outline(signal, data)

    monkeypatch.setattr(batches, "read_outline", read_slowly)
    with open_doors() as doors:
        slow = threads.submit(doors.post, *request_)
        assert entered.wait(PATIENCE)
        assert doors.post(BODY).status == 200
        released.set()
        assert slow.result().status == 200


def test_slow_queries_stall_neither_exports_nor_probes_nor_the_page(monkeypatch, threads):
    monkeypatch.setattr("spanproof.serve.asgi._QUERIES_MAX", 4)
    entered, released = threading.Semaphore(0), threading.Event()

    def site(request):
        if request["path"] == "/slow":
            entered.release()
            assert released.wait(PATIENCE)
        return echo(request)

    with open_doors(routes=answer_everywhere(site)) as doors:
        slow = [threads.submit(doors.ask, "GET", "/slow") for _ in range(4)]
        assert all(entered.acquire(timeout=PATIENCE) for _ in slow)
        paths = "/readyz", "/", "/static/main.js", "/api/status", "/api/view/findings", "/other"
        answers = doors.post(b"{}", JSON), *(doors.ask("GET", path) for path in paths)
        released.set()
        assert [answer.status for answer in answers] == [200] * 6 + [503]
        assert {one.result().status for one in slow} == {200}


def test_the_site_gets_the_raw_path_and_the_parsed_query(doors):
    answer = doors.ask("GET", "/a%2Fb?x=1&x=%C3%BC+2&y=")
    assert answer.body.decode() == '["GET","/a%2Fb",[["x","1"],["x","ü 2"],["y",""]]]'
    assert doors.ask("HEAD", "/").getheader("content-length") == str(len('["HEAD","/",[]]'))


def test_an_exception_in_the_site_is_a_500():
    with open_doors(routes=answer_everywhere(lambda _: {}["a secret"])) as doors:
        answer = doors.ask("GET", "/")
        assert (answer.status, answer.getheader("x-content-type-options")) == (500, "nosniff")
        assert b"secret" not in answer.body
        assert "KeyError" in doors.lines.pop()
        assert doors.post(BODY).status == 200
